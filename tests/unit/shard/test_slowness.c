// When a replica is an outlier (engine/shard/health/slowness.h). Replica 0 of three or five is judged.
#include "engine/shard/health/slowness.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/rand.h"

#define MS UINT64_C(1000000)

static struct slowness all[5], *const judged = all;
static uint64_t now, round_bytes;

static void begin(uint32_t replicas)
{
    memset(all, 0, sizeof(all));
    now = MS;
    round_bytes = 0;
    for (uint32_t i = 0; i < replicas; i++)
        all[i].heard_at = UINT64_MAX;
    for (uint32_t i = 1; i < replicas; i++)
        judged->others.v[judged->others.n++] = &all[i];
    judged->others.remaining = replicas / 2 + 1;
}

// Each replica writes without a rest, in rounds of so many ms. Returns after how many ms replica 0 was first an outlier; 0: never.
static uint64_t run(uint64_t ms, uint64_t first, uint64_t second, uint64_t others)
{
    uint64_t found = 0;
    for (uint64_t t = 1; t <= ms; t++, now += MS) {
        for (uint32_t i = 0; i <= judged->others.n; i++) {
            if (all[i].since && now - all[i].since >= (i == 0 ? first : i == 1 ? second : others) * MS)
                slowness_end(&all[i], now);
            if (!all[i].since)
                slowness_begin(&all[i], now);
        }
        judged->bytes = round_bytes;
        if (t % 25 == 0)
            slowness_check(judged, now);
        found = !found && slowness_is_outlier(judged, now) ? t : found;
    }
    return found;
}

static void begin_healthy(uint32_t replicas)
{
    begin(replicas);
    assert_int_equal(run(5000, 1, 1, 1), 0);
}

static void outliers_are_found_in_time(void **state)
{
    begin_healthy(3);
    assert_in_range(run(1000, 500, 1, 1), 250, 275);
    begin_healthy(3);
    assert_in_range(run(5000, 30, 1, 1), 1000, 2000);
    assert_int_equal(run(600000, 30, 1, 1), 1); // it never becomes usual
    assert_true(slowness_is_outlier(judged, now));
    begin_healthy(5);
    assert_in_range(run(1000, 500, 500, 1), 250, 275);
}

static void short_stalls_are_tolerated(void **state)
{
    begin_healthy(3);
    for (int i = 0; i < 100; i++)
        assert_int_equal(run(120, 120, 1, 1) + run(2900, 1, 1, 1), 0);
    assert_int_equal(run(10000, 19, 1, 1), 0);
}

// Producers that wait for a silent replica write nothing more, so the others get no further sample that would end their strain.
static void strain_fades_without_writes(void **state)
{
    begin_healthy(3);
    assert_int_equal(run(4000, 300, 300, 300) + run(1000, 1, 1, 1), 0);
    all[1].since = all[2].since = 0;
    for (uint64_t silent_since = now; !slowness_is_outlier(judged, now); now += 25 * MS) {
        assert_in_range(now - silent_since, 0, 6500 * MS);
        slowness_check(judged, now);
        if (now - judged->since >= 3000 * MS) { // as slow_replicas.c does
            slowness_end(judged, now);
            slowness_begin(judged, now);
        }
    }
}

static void strain_ends_under_load(void **state)
{
    begin_healthy(3);
    run(2001, 1, 2000, 1);
    assert_in_range(run(20000, 200, 1, 1), 1, 6000);
}

static void equals_and_the_always_slower_stay(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (int i = 0; i < 30; i++) {
        uint64_t slow = 20 + sl_rand_below(&r, 900), load = 1 + sl_rand_below(&r, 8);
        begin_healthy(3);
        assert_int_equal(run(10000, slow, slow, slow) + run(5000, slow, slow, 1) + run(1000, 1, 1, 1), 0);
        begin(3);
        assert_int_equal(run(15000, slow, 1, 1) + run(15000, slow * load, load, load), 0);
    }
}

static void overloaded_disks_take_turns(void **state)
{
    begin_healthy(3);
    for (int i = 0; i < 10; i++)
        assert_int_equal(run(600, 1, 300, 1) + run(2000, 1, 1, 1) + run(600, 600, 1, 1), 0);
    assert_int_equal(run(30000, 1, 1, 1), 0);
    assert_in_range(run(1000, 500, 1, 1), 250, 275);
}

static void a_report_replaces_the_history(void **state)
{
    begin(3);
    judged->admits_slow = true;
    assert_in_range(run(1000, 500, 1, 1), 250, 275);
}

static void a_suspect_needs_less_evidence(void **state)
{
    begin_healthy(3);
    judged->suspect_until = now + 3000 * MS;
    assert_int_equal(run(5000, 1, 1, 1), 0);
    judged->suspect_until = now + 3000 * MS;
    assert_in_range(run(1000, 500, 1, 1), 20, 50);
}

static void large_rounds_take_longer(void **state)
{
    begin_healthy(3);
    round_bytes = 10 << 20;
    assert_int_equal(run(20000, 300, 1, 1), 0);
}

// Such a delay never becomes usual, so a disk that fails afterwards is still found, and a silent follower as soon as ever.
static void a_tolerated_delay_is_not_slowness(void **state)
{
    for (uint64_t ms = 25; ms <= 2000; ms += ms / 2) {
        for (int ending = 0; ending < 3; ending++) {
            begin_healthy(3);
            judged->tolerated = ms * MS;
            assert_int_equal(run(600000, ms, 1, 1) + run(10, 1, 1, 1), 0);
            if (ending == 0) {
                assert_in_range(run(10000, 2 * ms, 1, 1), 1, 2200);
            } else if (ending == 1) {
                judged->heard_at = now;
                assert_in_range(run(2900, 9000, 1, 1), 1, 2050);
            } else {
                judged->tolerated = 0;
                assert_in_range(run(5000, 30, 1, 1), 1000, 2000);
            }
        }
    }
}

// Earlier probations make no difference.
static void probation_is_twice_the_slow_time(void **state)
{
    struct sl_rand r;
    sl_rand_seed(&r, 2);
    begin_healthy(3);
    for (int i = 0; i < 40; i++) {
        uint64_t ms = 400 * (1 + sl_rand_below(&r, i % 2 ? 5 : 60));
        assert_int_not_equal(run(ms, 400, 1, 1), 0);
        run(SL_MIN(SL_MAX(2 * ms, UINT64_C(2000)), UINT64_C(30000)) - 50, 1, 1, 1);
        assert_true(slowness_on_probation(judged, now) && slowness_is_fast(judged, now));
        run(100, 1, 1, 1);
        assert_false(slowness_on_probation(judged, now));
    }
}

static void hiccups_do_not_add_up(void **state)
{
    begin_healthy(3);
    for (int i = 0; i < 20; i++) {
        run(2000, 2000, 1, 1);
        assert_in_range(slowness_lasted(judged->clear_at, now), 1950 * MS, 2050 * MS);
        assert_false(slowness_is_fast(judged, now));
        run(5000, 1, 1, 1);
    }
}

// Without a history, or with one in which the others were slow. It is no outlier if they stand still too.
static void a_silent_follower_is_always_found(void **state)
{
    for (int history = 0; history < 3; history++) {
        begin(3);
        run(history ? 5000 : 0, 1, 1, 1);
        run(history == 1 ? 4001 : 0, 1, 2000, 1);
        judged->heard_at = now;
        if (history == 2)
            assert_int_equal(run(2900, 9000, 9000, 1), 0);
        else
            assert_in_range(run(2900, 9000, 1, 1), 2000, 2050);
    }
}

// Another storage thread has waited for it already. One that still fetches gets the whole time.
static void a_silent_suspect_is_not_awaited_again(void **state)
{
    for (int fetches = 0; fetches < 2; fetches++) {
        begin(3);
        run(5000, 1, 1, 1);
        run(4001, 1, 2000, 1);
        judged->heard_at = fetches ? now : now - 2000 * MS;
        judged->is_missed = true;
        judged->suspect_until = now + 4000 * MS;
        uint64_t due = fetches ? 2000 : 100;
        assert_in_range(run(2900, 9000, 1, 1), due, due + 50);
    }
}

static void a_suspicion_never_delays_the_verdict_on_silence(void **state)
{
    for (uint64_t others = 100; others <= 1000; others += 100) {
        uint64_t found[2];
        for (int suspect = 0; suspect < 2; suspect++) {
            begin(3);
            run(5000, 1, 1, 1);
            run(4001, 1, 2000, 1);
            judged->heard_at = now - 2000 * MS;
            judged->is_missed = true;
            judged->suspect_until = suspect ? now + 30000 * MS : 0;
            found[suspect] = run(2900, 9000, others, others);
        }
        assert_in_range(found[1], 1, found[0]);
    }
}

static void a_suspect_gets_the_tolerated_time(void **state)
{
    begin(3);
    run(5000, 1, 1, 1);
    run(4001, 1, 2000, 1);
    judged->heard_at = now - 2000 * MS;
    judged->suspect_until = now + 4000 * MS;
    judged->is_missed = true;
    judged->tolerated = 500 * MS;
    assert_in_range(run(2900, 9000, 1, 1), 500, 550);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(outliers_are_found_in_time),
        cmocka_unit_test(short_stalls_are_tolerated),
        cmocka_unit_test(overloaded_disks_take_turns),
        cmocka_unit_test(strain_fades_without_writes),
        cmocka_unit_test(strain_ends_under_load),
        cmocka_unit_test(equals_and_the_always_slower_stay),
        cmocka_unit_test(a_report_replaces_the_history),
        cmocka_unit_test(a_suspect_needs_less_evidence),
        cmocka_unit_test(large_rounds_take_longer),
        cmocka_unit_test(probation_is_twice_the_slow_time),
        cmocka_unit_test(a_tolerated_delay_is_not_slowness),
        cmocka_unit_test(hiccups_do_not_add_up),
        cmocka_unit_test(a_silent_follower_is_always_found),
        cmocka_unit_test(a_silent_suspect_is_not_awaited_again),
        cmocka_unit_test(a_suspicion_never_delays_the_verdict_on_silence),
        cmocka_unit_test(a_suspect_gets_the_tolerated_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
