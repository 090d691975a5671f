// steady_clock.h: how long leaps wait, what other nodes decide, and that drawn faults never make data expire early.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/base/steady_clock.h"

static const int64_t MINUTE = 60000, HOUR = 3600000, DAY = 86400000, YEAR = 31536000000;
static const int64_t EPOCH = 1800000000000, TICK = 5000;

struct machine {
    struct steady_clock c;
    int64_t time, booted_at, error; // the true time, and the wall clock's error
};

static struct clock_reading reading(const struct machine *m)
{
    return (struct clock_reading){m->time - m->booted_at, m->time + m->error};
}

static struct machine start(int64_t time, int64_t error)
{
    struct machine m = {.time = time, .booted_at = time - MINUTE, .error = error};
    steady_init(&m.c, reading(&m), MINUTE, DAY);
    return m;
}

static void reboot(struct machine *m, int64_t downtime)
{
    uint8_t file[STEADY_FILE_BYTES];
    steady_encode(&m->c, file);
    *m = start(m->time + downtime, m->error);
    assert_true(steady_resume(&m->c, file, sizeof(file)));
}

static void pass(struct machine *m, int64_t ms)
{
    for (int64_t until = m->time + ms; m->time < until;) {
        m->time += TICK;
        steady_tick(&m->c, reading(m));
    }
}

// Both relative to the true time.
static int64_t expiry(const struct machine *m)
{
    return clock_range_expiry(steady_range(&m->c), reading(m)) - m->time;
}

static int64_t stamp(const struct machine *m)
{
    return clock_range_stamp(steady_range(&m->c), reading(m)) - m->time;
}

static enum clock_state state_of(const struct machine *m)
{
    return steady_state(&m->c, reading(m));
}

static void compare(struct machine *all, uint32_t n, uint32_t self)
{
    struct clock_peer peers[STEADY_PEERS_MAX] = {0};
    int64_t now = reading(&all[self]).monotonic;
    for (uint32_t i = 1; i < n; i++) {
        const struct machine *m = &all[(self + i) % n];
        peers[i - 1] = (struct clock_peer){reading(m).monotonic + m->c.offset - now, reading(m).wall - now};
    }
    steady_compare(&all[self].c, peers, n - 1, n - 1);
}

static void test_a_leap_waits_a_tenth_of_its_size_or_a_day(void **state)
{
    const int64_t cases[][2] = {{HOUR, 6 * MINUTE}, {-HOUR, 6 * MINUTE}, {YEAR, DAY}, {-YEAR, DAY}};
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct machine m = start(EPOCH, 0);
        m.error = cases[i][0];
        assert_true(expiry(&m) <= 0 && stamp(&m) >= 0); // before any tick
        pass(&m, cases[i][1]);
        assert_true(expiry(&m) <= 0 && stamp(&m) >= 0 && state_of(&m) == CLOCK_LEAPED);
        pass(&m, TICK);
        assert_true(expiry(&m) == m.error && stamp(&m) == m.error && state_of(&m) == CLOCK_TRUSTED);
    }
}

static void test_a_second_leap_waits_anew(void **state)
{
    struct machine m = start(EPOCH, 0);
    m.error = HOUR;
    pass(&m, 5 * MINUTE);
    m.error = YEAR;
    pass(&m, DAY);
    assert_int_equal(expiry(&m), HOUR);
}

static void test_small_steps_add_up(void **state)
{
    struct machine m = start(EPOCH, 0);
    for (int i = 0; i < 3; i++) {
        m.error += MINUTE / 2;
        pass(&m, TICK);
    }
    assert_int_equal(state_of(&m), CLOCK_LEAPED);
}

static void test_downtime(void **state)
{
    struct machine m = start(EPOCH, 0);
    reboot(&m, 5 * MINUTE);
    assert_int_equal(state_of(&m), CLOCK_TRUSTED);
    reboot(&m, 10 * HOUR);
    pass(&m, 40 * MINUTE);
    assert_true(expiry(&m) == -10 * HOUR && state_of(&m) == CLOCK_RESUMED);
    reboot(&m, 0); // the wait goes on
    pass(&m, 21 * MINUTE);
    assert_int_equal(state_of(&m), CLOCK_TRUSTED);
}

static void test_other_nodes_confirm_a_downtime(void **state)
{
    struct machine all[] = {start(EPOCH - YEAR, 0), start(EPOCH, 0), start(EPOCH, 0)};
    reboot(all, YEAR);
    compare(all, 3, 0);
    pass(all, TICK);
    assert_int_equal(state_of(all), CLOCK_TRUSTED);
}

static void test_accept(void **state)
{
    struct machine all[] = {start(EPOCH, 0), start(EPOCH, 0)};
    all->error = YEAR;
    steady_accept(&all->c, reading(all), EPOCH);
    assert_int_equal(expiry(all), 0);
    steady_accept(&all->c, reading(all), EPOCH + YEAR);
    assert_int_equal(expiry(all), YEAR);
    compare(all, 2, 0);
    assert_true(expiry(all) == 0 && state_of(all) == CLOCK_DISAGREES);
}

static void test_nodes_without_a_report_do_not_end_a_disagreement(void **state)
{
    struct machine all[] = {start(EPOCH, YEAR), start(EPOCH, 0)};
    compare(all, 2, 0);
    steady_compare(&all->c, NULL, 0, 1);
    assert_int_equal(expiry(all), 0);
    steady_accept(&all->c, reading(all), EPOCH + YEAR);
    assert_int_equal(expiry(all), YEAR);
}

static void test_an_unchecked_clock_pauses_for_an_hour(void **state)
{
    struct machine m = start(EPOCH, 0);
    steady_await_check(&m.c);
    pass(&m, HOUR - TICK);
    assert_int_equal(expiry(&m), -m.time);
    pass(&m, TICK);
    assert_int_equal(expiry(&m), 0);
}

static void test_a_damaged_file_is_rejected(void **state)
{
    struct machine m = start(EPOCH, 0);
    uint8_t file[STEADY_FILE_BYTES];
    for (size_t bit = 0; bit < 8 * sizeof(file); bit++) {
        steady_encode(&m.c, file);
        assert_false(steady_resume(&m.c, file, bit / 8));
        file[bit / 8] ^= 1 << bit % 8;
        assert_false(steady_resume(&m.c, file, sizeof(file)));
    }
}

// Up to half of the nodes have any clock for any time, restart, lose their file and accept their own time.
static void test_no_minority_moves_the_time(void **state)
{
    for (uint64_t seed = 1; seed <= 64; seed++) {
        struct machine all[STEADY_PEERS_MAX + 1];
        struct sl_rand g;
        uint32_t n = 2 + seed % STEADY_PEERS_MAX;
        sl_rand_seed(&g, seed);
        for (uint32_t i = 0; i < n; i++)
            all[i] = start(EPOCH, 0);
        for (int round = 0; round < 60; round++) {
            struct machine *m = &all[sl_rand_below(&g, n / 2)];
            m->error = (YEAR >> sl_rand_below(&g, 20)) * ((int64_t)sl_rand_below(&g, 3) - 1);
            if (sl_rand_chance(&g, 1, 4))
                reboot(m, 0);
            if (sl_rand_chance(&g, 1, 4))
                *m = start(m->time, m->error);
            if (sl_rand_chance(&g, 1, 4))
                steady_accept(&m->c, reading(m), reading(m).wall);
            for (uint32_t i = 0; i < n; i++)
                compare(all, n, i);
            for (m = all; m < all + n; m++) {
                pass(m, MINUTE);
                assert_true(expiry(m) <= MINUTE && stamp(m) >= -MINUTE);
            }
            assert_true(n % 2 == 0 || state_of(&all[n - 1]) == CLOCK_TRUSTED);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_leap_waits_a_tenth_of_its_size_or_a_day),
        cmocka_unit_test(test_a_second_leap_waits_anew),
        cmocka_unit_test(test_small_steps_add_up),
        cmocka_unit_test(test_downtime),
        cmocka_unit_test(test_other_nodes_confirm_a_downtime),
        cmocka_unit_test(test_accept),
        cmocka_unit_test(test_nodes_without_a_report_do_not_end_a_disagreement),
        cmocka_unit_test(test_an_unchecked_clock_pauses_for_an_hour),
        cmocka_unit_test(test_a_damaged_file_is_rejected),
        cmocka_unit_test(test_no_minority_moves_the_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
