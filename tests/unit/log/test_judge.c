// What a log lacks at startup, and the table of verdicts.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/log/recover/judge.h"

enum { SEGMENTS = 5, START = 100, OFFSETS = 10, END = START + SEGMENTS * OFFSETS, BYTES = 1000, EPOCH = 3 };
enum { ALL = (1 << SEGMENTS) - 1, FIRST = 1, MIDDLE = 4, LAST = 1 << (SEGMENTS - 1) };

static struct log_expected expected(bool by_journal)
{
    struct log_expected e = LOG_NOTHING_EXPECTED;
    e.start = START;
    e.end = END;
    e.existed = true;
    e.by_journal = by_journal;
    e.bytes = by_journal ? -1 : SEGMENTS * BYTES;
    e.epoch = by_journal ? -1 : EPOCH;
    return e;
}

static struct log_found without(unsigned removed)
{
    struct log_found f = {.exists = true, .epoch = EPOCH, .epochs_start = START};
    for (int64_t i = 0; i < SEGMENTS; i++) {
        int64_t base = START + i * OFFSETS;
        if (removed >> i & 1)
            continue;
        if (f.bytes && f.end < base && !f.gap_upto) {
            f.gap_from = f.end;
            f.gap_upto = base;
        }
        f.start = f.bytes ? f.start : base;
        f.end = base + OFFSETS;
        f.bytes += BYTES;
    }
    return f;
}

static enum log_finding finding(struct log_expected e, struct log_found f)
{
    return log_compare(&e, &f).finding;
}

static void any_segments_removed(void **state)
{
    for (int by_journal = 0; by_journal < 2; by_journal++)
        for (unsigned removed = 0; removed <= ALL; removed++) {
            const struct log_expected e = expected(by_journal);
            const struct log_found f = without(removed);
            struct log_loss loss = log_compare(&e, &f);
            assert_string_equal(log_finding_name(loss.finding), removed & LAST    ? "end-missing"
                                                                : removed & FIRST ? "front-missing"
                                                                : removed         ? "gap"
                                                                                  : "whole");
            assert_int_equal(loss.from < loss.upto, removed != 0);
            for (int64_t offset = loss.from; offset < loss.upto; offset++)
                assert_true(offset >= START && removed >> (offset - START) / OFFSETS & 1);
        }
}

static void absent_or_older(void **state)
{
    struct log_expected e = expected(false);
    assert_int_equal(finding(e, (struct log_found){0}), LOG_ABSENT);
    assert_int_equal(finding(LOG_NOTHING_EXPECTED, (struct log_found){0}), LOG_UNKNOWN);
    e.least_epoch = EPOCH;
    assert_int_equal(finding(e, without(0)), LOG_WHOLE);
    e.least_epoch++;
    assert_int_equal(finding(e, without(0)), LOG_OLDER_COPY);
}

static void compaction_explains_gaps_but_not_sizes(void **state)
{
    struct log_found f = without(MIDDLE);
    f.compaction = LOG_COMPACTED;
    assert_int_equal(finding(expected(true), f), LOG_WHOLE);
    assert_int_equal(finding(expected(false), f), LOG_GAP);
    f.compaction = LOG_POLICY_UNKNOWN;
    assert_int_equal(finding(expected(true), f), LOG_GAP_UNLESS_COMPACTED);
    assert_int_equal(finding(expected(false), f), LOG_GAP);
}

static void another_broker_has_changed_the_log(void **state)
{
    struct log_found f[] = {without(FIRST), without(FIRST), without(FIRST), without(FIRST)};
    f[0].epoch++;
    f[1].end++;
    f[2].first_dirty++;
    f[3].epochs_start = f[3].start;
    for (size_t i = 0; i < sizeof(f) / sizeof(*f); i++) {
        assert_int_equal(finding(expected(false), f[i]), LOG_WHOLE);
        assert_int_equal(finding(expected(true), f[i]), LOG_FRONT_MISSING);
    }
}

static void signs_in_the_files_alone(void **state)
{
    struct log_found f = without(FIRST);
    assert_int_equal(finding(LOG_NOTHING_EXPECTED, f), LOG_UNKNOWN);
    f.has_lone_index = true;
    f.lone_index = START;
    assert_int_equal(finding(LOG_NOTHING_EXPECTED, f), LOG_FRONT_MISSING);
    assert_int_equal(finding(LOG_NOTHING_EXPECTED, without(MIDDLE)), LOG_GAP);
    f = without(LAST);
    f.snapshot_end = END;
    assert_int_equal(finding(LOG_NOTHING_EXPECTED, f), LOG_END_MISSING);
    f.gap_from = f.end;
    f.gap_upto = f.end = END;
    assert_int_equal(finding(LOG_NOTHING_EXPECTED, f), LOG_END_EMPTY);
}

// The copy of an empty log has lost its segment, but no record.
static void a_lone_index_of_an_empty_log(void **state)
{
    struct log_found f = {.exists = true, .epoch = EPOCH, .has_lone_index = true};
    struct log_expected e = expected(false);
    e.start = e.end = e.bytes = 0;
    assert_int_equal(finding(e, f), LOG_WHOLE);
    e.bytes = -1; // Kafka's recovery point is only the least end
    assert_int_equal(finding(e, f), LOG_GAP);
    e.bytes = f.bytes = BYTES; // a segment below the log start may make up for the missing one
    assert_int_equal(finding(e, f), LOG_GAP);
    e.bytes = f.bytes = 0;
    f.epoch++; // another broker has run since
    assert_int_equal(finding(e, f), LOG_GAP);
}

// The rules that the table has to keep, the most important first.
static enum log_verdict by_the_rules(enum log_finding f, enum log_mode mode, bool by_journal)
{
    if (f == LOG_WHOLE || f == LOG_UNKNOWN)
        return LOG_SERVE;
    if (by_journal && (f == LOG_END_MISSING || mode == LOG_DISPLACED)) // S2: its entries cannot be applied
        return LOG_REFUSE;
    if (mode == LOG_DISPLACED)
        return LOG_OFFLINE;
    if (mode == LOG_STANDALONE)
        return f == LOG_OLDER_COPY ? LOG_REFUSE : LOG_WARN;
    if (f == LOG_END_MISSING || f == LOG_ABSENT || f == LOG_OLDER_COPY) // its followers would truncate
        return LOG_REPORT_LOST;
    return f == LOG_GAP_UNLESS_COMPACTED ? LOG_ASK_POLICY : LOG_REPAIR;
}

static void every_verdict(void **state)
{
    for (enum log_finding f = 0; f < LOG_FINDINGS; f++) {
        assert_non_null(log_finding_name(f));
        for (enum log_mode mode = 0; mode < LOG_MODES; mode++)
            for (int by_journal = 0; by_journal < 2; by_journal++)
                assert_int_equal(log_verdict_of(f, mode, by_journal), by_the_rules(f, mode, by_journal));
    }
}

static void generations_name_the_older_directory(void **state)
{
    static const int64_t GENERATIONS[] = {2, 77, INT64_MAX - 2};
    for (size_t i = 0; i < sizeof(GENERATIONS) / sizeof(*GENERATIONS); i++) {
        int64_t g = GENERATIONS[i];
        assert_int_equal(log_compare_generations(g, g), OLDER_NONE);
        assert_int_equal(log_compare_generations(g + 1, g), OLDER_NONE);
        assert_int_equal(log_compare_generations(g + 2, g), OLDER_METADATA_DIR);
        assert_int_equal(log_compare_generations(g - 1, g), OLDER_DATA_DIR);
        assert_int_equal(log_compare_generations(-1, g), OLDER_NONE);
        assert_int_equal(log_compare_generations(g, -1), OLDER_NONE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_segments_removed),
        cmocka_unit_test(generations_name_the_older_directory),
        cmocka_unit_test(absent_or_older),
        cmocka_unit_test(compaction_explains_gaps_but_not_sizes),
        cmocka_unit_test(another_broker_has_changed_the_log),
        cmocka_unit_test(signs_in_the_files_alone),
        cmocka_unit_test(a_lone_index_of_an_empty_log),
        cmocka_unit_test(every_verdict),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
