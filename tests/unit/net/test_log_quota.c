// The lines that a log quota allows under floods, and who gets them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/base/rand.h"
#include "engine/base/time_units.h"
#include "net/monitoring/log_quota.h"

enum { SEEDS = 20, CONNECTIONS = 40, QUIET = CONNECTIONS, PER_SECOND = 200 };

struct world {
    struct log_quota q;
    uint64_t now, offered, lines, suppressed;
    uint64_t since[CONNECTIONS + 1];
    uint32_t kept, lines_of[CONNECTIONS + 1];
};

static void write_line(struct world *w, uint32_t conn)
{
    w->lines++;
    w->lines_of[conn]++;
    w->suppressed += w->q.suppressed;
    w->q.suppressed = 0;
    w->since[conn] = w->now + LOG_QUOTA_YIELD_S * SECOND;
}

static void offer(struct world *w, uint32_t conn, uint64_t source, uint64_t key)
{
    w->since[conn] = w->since[conn] ? w->since[conn] : w->now;
    w->offered++;
    enum log_quota_result result =
        log_quota_offer(&w->q, &(struct log_event){key, source, w->since[conn]}, w->now);
    if (result == LOG_QUOTA_WRITE)
        write_line(w, conn);
    if (result == LOG_QUOTA_KEEP)
        w->kept = conn;
}

static void tick(struct world *w)
{
    w->now += SECOND;
    if (log_quota_candidate_is_due(&w->q, w->now))
        write_line(w, w->kept);
}

// Source 1 floods with ever new keys. After a minute the quiet connection has one event each second. Returns the seconds until its line.
static uint32_t wait_beside_flood(uint64_t seed, uint32_t connections, bool reconnects, uint64_t quiet_source)
{
    enum { BEFORE_S = 60, LIMIT_S = 600 };
    struct world w = {.now = DAY};
    struct sl_rand r;
    uint32_t s = 0;
    sl_rand_seed(&r, seed);
    for (; s < LIMIT_S && !w.lines_of[QUIET]; s++) {
        for (uint32_t i = 0; i < PER_SECOND; i++) {
            uint32_t conn = (uint32_t)sl_rand_below(&r, connections);
            w.since[conn] = reconnects ? 0 : w.since[conn];
            offer(&w, conn, 1, 1 + sl_rand_below(&r, UINT64_MAX / 2));
            if (s >= BEFORE_S && i == PER_SECOND / 2)
                offer(&w, QUIET, quiet_source, UINT64_MAX - seed);
        }
        tick(&w);
        assert_true(w.lines <= LOG_QUOTA_BURST + (s + 1) / LOG_QUOTA_ROUND_S);
        assert_int_equal(w.offered, w.lines + w.suppressed + w.q.suppressed + w.q.has_candidate);
    }
    return s - BEFORE_S;
}

// It has the flood's source, and no second event. Each run begins at another second of a round.
static void test_one_event_beside_a_flood(void **state)
{
    for (uint32_t at = 0; at < LOG_QUOTA_ROUND_S * LOG_QUOTA_ROUND_S; at++) {
        struct world w = {.now = DAY + at / LOG_QUOTA_ROUND_S * SECOND};
        for (uint32_t s = 0; s < 60; s++) {
            if (s == 30 + at % LOG_QUOTA_ROUND_S)
                offer(&w, QUIET, 1, UINT64_MAX);
            for (uint32_t i = 1; i <= PER_SECOND; i++)
                offer(&w, 0, 1, s * PER_SECOND + i);
            tick(&w);
        }
        assert_int_equal(w.lines_of[QUIET], 1);
    }
}

static void test_floods_hide_nobody(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        assert_in_range(wait_beside_flood(seed, CONNECTIONS, false, 2), 1, LOG_QUOTA_ROUND_S);
        assert_in_range(wait_beside_flood(seed, 1, false, 1), 1, 2 * LOG_QUOTA_ROUND_S);
        assert_in_range(wait_beside_flood(seed, CONNECTIONS, true, 1), 1, 2 * LOG_QUOTA_ROUND_S);
        assert_in_range(wait_beside_flood(seed, CONNECTIONS, false, 1), 1,
                        (CONNECTIONS + 2) * LOG_QUOTA_ROUND_S);
    }
}

static void test_equal_events(void **state)
{
    struct world w = {.now = SECOND};
    for (uint32_t s = 0; s < 10 * LOG_QUOTA_REPEAT_S; s++) {
        for (uint32_t i = 0; i < PER_SECOND; i++)
            offer(&w, 0, 1, 7);
        tick(&w);
    }
    assert_int_equal(w.lines, 10);
    offer(&w, QUIET, 1, 8); // they have left the burst to others
    assert_int_equal(w.lines_of[QUIET], 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_one_event_beside_a_flood),
                                       cmocka_unit_test(test_floods_hide_nobody),
                                       cmocka_unit_test(test_equal_events)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
