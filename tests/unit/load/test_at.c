// The measures of --at against a model cluster whose faults are known, and the option's syntax.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "bench/load/at/ledger.h"
#include "bench/load/at/schedule.h"
#include "bench/load/outstanding.h"
#include "engine/base/must.h"
#include "engine/base/rand.h"
#include "tests/unit/base/sample.h"

enum { MILLI = 1000, SEC = 1000000, MARGIN = 100 * MILLI, GAP = 2 * MILLI, LATENCY = 800, PARTS_MAX = 200 };
#define ZERO (UINT64_C(77) * SEC + 123)

// Times count from ZERO. Records that are due in it wait until its end, or take `delay` longer.
struct fault {
    uint64_t from, to, delay;
    uint32_t parts; // it hits the first so many
    bool reads_only;
};

struct model {
    uint64_t commands[3], end;
    uint32_t commands_n, parts;
    struct fault faults[16];
    struct timeline_starts starts;
};

static uint64_t done_at(const struct model *m, uint32_t part, uint64_t due, bool read)
{
    uint64_t done = due + LATENCY;
    for (const struct fault *f = m->faults; f->to; f++)
        if (part < f->parts && due >= f->from && due < f->to && (read || !f->reads_only))
            done = f->delay ? done + f->delay : f->to + LATENCY;
    return done;
}

// Two threads share the partitions. Commands become known as in a run: when they start.
static struct timeline *play(struct model *m)
{
    const struct timeline_config config = {&m->starts, ZERO - SEC / 4, ZERO, ZERO + m->end, MARGIN, 1};
    struct timeline *threads[] = {timeline_new(&config), timeline_new(&config)};
    uint64_t acked_at[PARTS_MAX] = {0};
    for (uint32_t i = 0; i < m->commands_n; i++)
        timeline_start(&m->starts, ZERO + m->commands[i]);
    for (uint64_t due = 0; due < m->end; due += GAP) {
        uint32_t part = (uint32_t)(due / GAP % m->parts);
        uint64_t acked = SL_MAX(done_at(m, part, due, false), acked_at[part]);
        struct timeline *t = threads[part % 2];
        timeline_record(t, TIMELINE_ACK, ZERO + due, ZERO + acked);
        timeline_record(t, TIMELINE_E2E, ZERO + due, ZERO + SL_MAX(acked, done_at(m, part, due, true)));
        timeline_wait(t, ZERO + SL_MAX(due, acked_at[part]), ZERO + acked, false);
        acked_at[part] = acked;
    }
    timeline_merge(threads[0], threads[1]);
    timeline_free(threads[1]);
    return threads[0];
}

static struct timeline_effect effect_of(struct model m, uint32_t window)
{
    struct timeline *t = play(&m);
    struct timeline_effect e = timeline_effect(t, window, ZERO + m.end);
    timeline_free(t);
    return e;
}

static void a_stall_of_any_partitions_is_measured(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= sample_of(20, 200); seed++) {
        struct sl_rand r;
        sl_rand_seed(&r, seed);
        uint32_t parts = (uint32_t)sl_rand_range(&r, 1, 20);
        uint64_t at = sl_rand_range(&r, 4 * SEC, 5 * SEC), length = sl_rand_range(&r, 300 * MILLI, 4 * SEC);
        uint64_t from = at - sl_rand_below(&r, 50 * MILLI); // records that were under way are hit too
        struct model m = {{2 * SEC, at}, 12 * SEC, 2, parts};
        m.faults[0] = (struct fault){from, from + length, 0, (uint32_t)sl_rand_range(&r, 1, parts)};
        struct timeline_effect calm = effect_of(m, 1), hit = effect_of(m, 2);
        assert_int_equal(calm.longest_pause, LATENCY);
        assert_int_equal(calm.normal_after, 0);
        assert_in_range(hit.longest_pause, length - parts * GAP, length + LATENCY);
        assert_in_range(at + hit.normal_after, from + length - 150 * MILLI, from + length + 100 * MILLI);
    }
}

static void one_partition_of_many_counts(void **state)
{
    struct model m = {{3 * SEC}, 12 * SEC, 1, PARTS_MAX, {{3 * SEC, 8 * SEC, 0, 1}}};
    struct timeline_effect e = effect_of(m, 1);
    (void)state;
    assert_int_equal(e.latency[TIMELINE_ACK].p99, hist_bucket_high(hist_bucket(LATENCY)));
    assert_in_range(e.longest_pause, 4600 * MILLI, 5001 * MILLI);
    assert_in_range(e.normal_after, 4500 * MILLI, 5 * SEC);
}

static void a_pause_goes_on_after_the_next_command(void **state)
{
    struct model m = {{3 * SEC, 5 * SEC}, 12 * SEC, 2, 1, {{3 * SEC, 8 * SEC, 0, 1}}};
    (void)state;
    assert_int_equal(effect_of(m, 1).longest_pause, 5 * SEC + LATENCY);
    assert_int_equal(effect_of(m, 1).latency[TIMELINE_ACK].max, 5 * SEC + LATENCY);
    assert_int_equal(effect_of(m, 1).normal_after, TIMELINE_NEVER);
    assert_int_equal(effect_of(m, 2).longest_pause, 3 * SEC + LATENCY);
    assert_int_equal(effect_of(m, 2).normal_after, 3 * SEC);
}

static void single_noisy_seconds_do_not_count(void **state)
{
    struct model m = {{3 * SEC}, 20 * SEC, 1, 1};
    (void)state;
    m.faults[0] = (struct fault){SEC, 1700 * MILLI, 0, 1}; // it must not raise the baseline
    m.faults[1] = (struct fault){3 * SEC, 5 * SEC, 20 * MILLI, 1};
    m.faults[2] = (struct fault){11700 * MILLI, 12400 * MILLI, 0, 1};
    assert_in_range(effect_of(m, 1).normal_after, 2 * SEC, 2100 * MILLI);
    m.faults[2].to = 13 * SEC;
    assert_int_equal(effect_of(m, 1).normal_after, 10 * SEC);
}

static void what_stays_slow_is_not_normal(void **state)
{
    struct model m = {{3 * SEC}, 20 * SEC, 1, 1, {{6 * SEC, 20 * SEC, 3 * MILLI, 1}}};
    (void)state;
    assert_int_equal(effect_of(m, 1).normal_after, TIMELINE_NEVER);
    m.faults[0].reads_only = true;
    assert_int_equal(effect_of(m, 1).normal_after, TIMELINE_NEVER);
    assert_int_equal(effect_of(m, 1).longest_pause, LATENCY);
    for (uint64_t i = 0; i < 5; i++) // a stall every three seconds
        m.faults[i] = (struct fault){(6 + 3 * i) * SEC, (6 + 3 * i) * SEC + 300 * MILLI, 0, 1};
    assert_int_equal(effect_of(m, 1).normal_after, TIMELINE_NEVER);
}

static void what_is_not_seen_is_not_normal(void **state)
{
    struct model m = {{3 * SEC}, 9 * SEC, 1, 1}, unread = m, early = {{0}, 9 * SEC, 1, 1};
    struct timeline *t = play(&m);
    (void)state;
    assert_int_equal(timeline_effect(t, 1, ZERO + m.end).normal_after, 0);
    timeline_abandon(t, TIMELINE_ACK, ZERO + 7 * SEC, ZERO + m.end, 1);
    assert_int_equal(timeline_effect(t, 1, ZERO + m.end).normal_after, TIMELINE_NEVER);
    timeline_free(t);
    t = play(&unread);
    for (uint64_t due = 7 * SEC; due < m.end; due += MARGIN)
        timeline_record(t, TIMELINE_ACK, ZERO + due, ZERO + due + LATENCY);
    assert_int_equal(timeline_effect(t, 1, ZERO + m.end).normal_after, TIMELINE_NEVER);
    timeline_free(t);
    assert_int_equal(effect_of(early, 1).normal_after, TIMELINE_NEVER);
}

static void a_stall_shows_in_the_seconds_that_it_lasted(void **state)
{
    struct model m = {{3 * SEC}, 9 * SEC, 1, 1, {{3 * SEC, 6 * SEC, 0, 1}}};
    struct timeline *t = play(&m);
    (void)state;
    for (uint64_t s = 0; s < 9; s++) {
        struct timeline_level l =
            timeline_between(t, TIMELINE_ACK, ZERO + s * SEC + 900, ZERO + (s + 1) * SEC - 900);
        assert_int_equal(l.max, LATENCY + (s >= 3 && s < 6 ? (6 - s) * SEC : 0));
    }
    timeline_free(t);
}

// One thread produces, and another reads twice, except for every third record from the command on.
static void unread_records_count_until_the_end(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct sl_rand r;
        struct hist counted, exact;
        sl_rand_seed(&r, seed);
        uint64_t begin = ZERO - sl_rand_below(&r, SEC), end = ZERO + sl_rand_range(&r, 2 * SEC, 4 * SEC);
        uint64_t from = sl_rand_range(&r, begin, ZERO + SEC), now = end + sl_rand_below(&r, SEC);
        struct timeline_starts starts = {{from}, 1};
        const struct timeline_config config = {&starts, begin, ZERO, end, MARGIN, 2};
        struct timeline *t = timeline_new(&config), *merged = timeline_new(&config);
        struct outstanding *writer = outstanding_new(begin, ZERO, 2),
                           *reader = outstanding_new(begin, ZERO, 2);
        hist_init(&counted);
        hist_init(&exact);
        for (uint64_t due = begin, i = 0; due < end; due += GAP, i++) {
            outstanding_expect(writer, due, 1);
            outstanding_read(reader, due, due + LATENCY, 1);
            if (due < from || i % 3)
                outstanding_read(reader, due, due + LATENCY, 1);
            else if (due >= ZERO)
                hist_record(&exact, now - due);
        }
        outstanding_read(reader, begin - 1, now, 1); // the stamps of other runs
        outstanding_read(reader, UINT64_MAX, now, 1);
        outstanding_merge(writer, reader);
        outstanding_count_unread(writer, end, now, &counted, t);
        timeline_merge(merged, t);
        assert_int_equal(counted.count, exact.count);
        assert_in_range(counted.max, exact.max - 100 * MILLI, exact.max);
        assert_in_range(counted.sum, exact.sum - exact.count * 100 * MILLI, exact.sum);
        assert_true(timeline_effect(merged, 1, end).latency[TIMELINE_E2E].at_least);
        assert_false(timeline_effect(merged, 1, end).latency[TIMELINE_ACK].at_least);
        assert_true(timeline_between(merged, TIMELINE_E2E, end - SEC, end).at_least);
        outstanding_free(writer);
        outstanding_free(reader);
        timeline_free(t);
        timeline_free(merged);
    }
}

// ---- the ledger -----------------------------------------------------------------------------------------------------
enum { FIRST = 5000000, RECORDS = 900, EVERY = 10 * MILLI };

// One record of producer 1 every 10 ms, and commands at 3 s and 6 s. The record `unacknowledged` gets no acknowledgement.
static struct ledger *written(struct timeline_starts *starts, uint32_t unacknowledged)
{
    *starts = (struct timeline_starts){{3 * SEC, 6 * SEC}, 2};
    struct ledger *l = ledger_new(&(struct ledger_config){starts, MARGIN, FIRST, 2, 1});
    for (uint32_t i = 0; i < RECORDS; i++)
        if (i != unacknowledged)
            ledger_acknowledged(l, &(struct ledger_batch){1, 0, 1, FIRST + i, 40 + i},
                                (uint64_t)i * EVERY + LATENCY);
    return l;
}

static void store(struct ledger *l, uint32_t from, uint32_t to)
{
    for (uint32_t i = from; i < to; i++)
        ledger_stored(l, 0, 1, FIRST + i, (uint64_t)i * EVERY);
}

static void every_lost_and_doubled_record_is_counted(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 50; seed++) {
        struct timeline_starts starts;
        struct sl_rand r;
        sl_rand_seed(&r, seed);
        uint32_t unacknowledged = (uint32_t)sl_rand_range(&r, 1, RECORDS), lost = 0, twice = 0;
        struct ledger *l = written(&starts, unacknowledged);
        for (uint32_t i = 0; i < RECORDS; i++) {
            uint32_t copies = sl_rand_chance(&r, seed, 100) ? (uint32_t)sl_rand_below(&r, 4) : 1;
            lost += !copies && i != unacknowledged;
            twice += copies ? copies - 1 : 0;
            while (copies--)
                store(l, i, i + 1);
            ledger_stored(l, 0, 1, i, 0); // other runs' records stand in for none
            ledger_stored(l, 0, (uint32_t)sl_rand_below(&r, 2) * 7, FIRST + i, 0);
        }
        struct ledger_balance b = ledger_balance(l);
        assert_int_equal(b.lost[0] + b.lost[1] + b.lost[2], lost);
        assert_int_equal(b.twice[0] + b.twice[1] + b.twice[2], twice);
        assert_int_equal(ledger_lowest_offset(l, 0), 40);
        ledger_free(l);
    }
}

static void a_lost_tail_belongs_to_the_command_that_cut_it(void **state)
{
    struct timeline_starts starts;
    struct ledger *l = written(&starts, RECORDS);
    (void)state;
    store(l, 0, 250);
    store(l, 299, 800);
    struct ledger_balance b = ledger_balance(l);
    assert_true(b.lost[0] == 0 && b.lost[1] == 49 && b.lost[2] == 100 && !b.expired);
    ledger_free(l);
}

static void retention_neither_loses_nor_hides_records(void **state)
{
    struct timeline_starts starts;
    struct ledger *l = written(&starts, RECORDS);
    (void)state;
    ledger_expired(l, 0);
    store(l, 400, 700);
    store(l, 705, RECORDS);
    struct ledger_balance b = ledger_balance(l);
    assert_true(b.expired == 400 && b.expired_window == 1 && b.lost[0] + b.lost[1] == 0 && b.lost[2] == 5);
    ledger_free(l);
}

// ---- the option -----------------------------------------------------------------------------------------------------
static void commands_are_read_and_sorted(void **state)
{
    static const char *const wrong[] = {"",      "5",     "=a",    "5=",    "5:x= ", "-1=a",
                                        "1e3=a", "nan=a", "0x1=a", "1,5=a", "5s=a",  "1.2.3=a"};
    struct schedule *s = must_calloc(1, sizeof(*s));
    char err[256];
    (void)state;
    assert_string_equal(schedule_add(s, "7=ssh a:b x=y", err, sizeof(err)), "ssh a:b x=y");
    assert_string_equal(schedule_add(s, "2.5:stop: 1=PASSWORD=x go", err, sizeof(err)), "PASSWORD=x go");
    assert_string_equal(schedule_add(s, "7:=sync", err, sizeof(err)), "sync");
    for (size_t i = 0; i < SL_ARRAY_LEN(wrong); i++)
        assert_null(schedule_add(s, wrong[i], err, sizeof(err)));
    assert_true(s->n == 3 && s->commands[0].at_s == 2.5);
    assert_string_equal(s->commands[0].label, "stop: 1");
    assert_string_equal(s->commands[0].shown, "PASSWORD ***");
    assert_string_equal(s->commands[1].label, "ssh ***");
    assert_string_equal(s->commands[2].label, "sync");
    while (schedule_add(s, "1=true", err, sizeof(err)))
        ;
    assert_int_equal(s->n, TIMELINE_COMMANDS_MAX);
    free(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stall_of_any_partitions_is_measured),
        cmocka_unit_test(one_partition_of_many_counts),
        cmocka_unit_test(a_pause_goes_on_after_the_next_command),
        cmocka_unit_test(single_noisy_seconds_do_not_count),
        cmocka_unit_test(what_stays_slow_is_not_normal),
        cmocka_unit_test(what_is_not_seen_is_not_normal),
        cmocka_unit_test(a_stall_shows_in_the_seconds_that_it_lasted),
        cmocka_unit_test(unread_records_count_until_the_end),
        cmocka_unit_test(every_lost_and_doubled_record_is_counted),
        cmocka_unit_test(a_lost_tail_belongs_to_the_command_that_cut_it),
        cmocka_unit_test(retention_neither_loses_nor_hides_records),
        cmocka_unit_test(commands_are_read_and_sorted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
