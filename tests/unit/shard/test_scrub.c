// The scrubber: what it finds and replaces, its pace, and that it stays out of the way.
#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/base/file_names.h"
#include "engine/log/clean/repair.h"
#include "engine/log/scrub/scrub.h"
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"

enum { INTERVAL_S = 40, BATCHES = 60, SEGMENT_BATCHES = 24, FILE_MAX = 1 << 16 };

static int64_t interval_ms;
static uint32_t value_bytes, batch_bytes;

static int64_t setting(void *arg, struct reactor *r)
{
    return interval_ms;
}

static uint64_t metric(const struct broker *b, enum metric_id id)
{
    return metrics_value(b->metrics, id);
}

static void produce(struct broker *b, int topic, uint32_t value)
{
    static int64_t timestamp = 1000;
    struct t_spec s = {.records = 1, .value = value, .timestamp = timestamp++};
    assert_int_equal(t_produce(b, topic, 0, &s, NULL), 0);
}

static void write_log(struct broker *b)
{
    struct log_config c = t_log_config();
    free(t_batch(b, &(struct t_spec){.records = 1, .value = value_bytes, .timestamp = 1}, &batch_bytes));
    c.segment_bytes = SEGMENT_BATCHES * batch_bytes;
    c.index_interval_bytes = 3 * batch_bytes;
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    assert_int_equal(t_open(b, 1, "busy", 1, &c), 0);
    for (int i = 0; i < BATCHES; i++)
        produce(b, 0, value_bytes);
}

// A broker with three segments, whose first pass has just begun.
static struct broker *begin(uint64_t seed, uint32_t value)
{
    static struct broker b;
    t_sim(&b, seed);
    b.cfg.scrub_interval_ms = setting;
    interval_ms = 0;
    value_bytes = value;
    t_boot_ok(&b);
    t_run(&b, write_log);
    assert_int_equal(t_stop(&b), 0);
    interval_ms = INTERVAL_S * INT64_C(1000);
    t_boot_ok(&b);
    return &b;
}

static void end(struct broker *b)
{
    assert_int_equal(t_stop(b), 0);
    t_down(b);
}

static void await_pass(struct broker *b)
{
    uint64_t passes = metric(b, METRIC_SCRUB_PASSES), deadline = reactor_now(b->r) + INTERVAL_S * T_SECOND;
    while (metric(b, METRIC_SCRUB_PASSES) == passes) {
        assert_true(reactor_now(b->r) < deadline);
        fiber_sleep(T_SECOND / 10);
    }
}

// ---- findings -----------------------------------------------------------------------------------------------------------------
static enum harm { FLIPPED, ZEROED, CUT, REMOVED, UNREADABLE, HARMS } harm;
static const char *victim;
static char path[400];
static uint8_t before[FILE_MAX], after[FILE_MAX];

// Returns the file's former size.
static int64_t damage(struct broker *b)
{
    static const uint8_t ZEROS[FILE_MAX];
    (void)snprintf(path, sizeof(path), "%s/t-0/%s", b->dir, victim);
    int64_t size = sim_disk_read(b->host, path, 0, before, sizeof(before));
    assert_in_range(size, 10, FILE_MAX - 1);
    uint64_t at = sl_rand_below(&b->rand, (uint64_t)size - 8);
    uint8_t flipped = before[at] ^ 0x80;
    if (harm == FLIPPED)
        assert_int_equal(sim_disk_poke(b->host, path, at, &flipped, 1), 0);
    else if (harm == ZEROED)
        assert_int_equal(sim_disk_poke(b->host, path, at, ZEROS, (size_t)size - at), 0);
    else if (harm == CUT)
        assert_int_equal(fio_write_file(path, before, at), 0);
    else if (harm == REMOVED)
        assert_int_equal(fio_unlink(path, false), 0);
    else
        assert_int_equal(sim_disk_break(b->host, path, at), 0);
    return size;
}

// All records are in the read cache, and the files are open.
static void expect_segment_found(struct broker *b)
{
    await_pass(b);
    t_verify_all(b, false);
    damage(b);
    await_pass(b);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_SEGMENT), 1);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
    fiber_sleep(10 * T_SECOND);
    assert_int_equal(metric(b, METRIC_SEGMENTS_DAMAGED), 1);
}

static void expect_file_restored(struct broker *b)
{
    await_pass(b);
    int64_t size = damage(b);
    await_pass(b);
    assert_int_equal(sim_disk_read(b->host, path, 0, after, sizeof(after)), size);
    assert_memory_equal(before, after, (size_t)size);
    await_pass(b);
    assert_in_range(metric(b, METRIC_SCRUB_FOUND_AUXILIARY), harm != CUT, 1); // a shorter index may be valid
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_SEGMENT), 0);
}

static void each_harm(const char *file, bool optional, void (*expect)(struct broker *b))
{
    victim = file;
    for (uint64_t seed = 0; seed < (uint64_t)HARMS * sample_of(1, 8); seed++) {
        harm = (enum harm)(seed % HARMS);
        if (harm == REMOVED && optional)
            continue;
        struct broker *b = begin(seed + 1, 500);
        t_run(b, expect);
        end(b);
    }
}

static void finds_damaged_segments(void **state)
{
    each_harm("00000000000000000024.log", false, expect_segment_found);
    each_harm("00000000000000000048.log", false, expect_segment_found); // the active one
}

static void restores_auxiliary_files(void **state)
{
    each_harm("00000000000000000024.index", false, expect_file_restored);
    each_harm("00000000000000000024.timeindex", false, expect_file_restored);
    each_harm("00000000000000000024.snapshot", true, expect_file_restored);
    each_harm("partition.metadata", false, expect_file_restored);
}

// The first entry gets the last offset of the next batch, as if both had come in one append.
static void expect_quiet_rebuild(struct broker *b)
{
    (void)snprintf(path, sizeof(path), "%s/t-0/00000000000000000024.index", b->dir);
    int64_t size = sim_disk_read(b->host, path, 0, before, sizeof(before));
    assert_int_equal(sim_disk_poke(b->host, path, 3, &(uint8_t){before[3] + 1}, 1), 0);
    await_pass(b);
    assert_int_equal(sim_disk_read(b->host, path, 0, after, sizeof(after)), size);
    assert_memory_equal(before, after, (size_t)size);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
}

static void an_entry_for_several_batches_is_no_finding(void **state)
{
    struct broker *b = begin(1, 500);
    t_run(b, expect_quiet_rebuild);
    end(b);
}

static void load_then_scrub(struct broker *b)
{
    int64_t offset, timestamp;
    int32_t epoch;
    assert_int_equal(log_offset_of_max_time(t_log(b, 0, 0), &offset, &timestamp, &epoch), -ENOENT);
    await_pass(b);
    assert_int_equal(log_offset_of_max_time(t_log(b, 0, 0), &offset, &timestamp, &epoch), 0);
    assert_int_equal(offset, BATCHES - 1);
}

// The last time entry is the segment's age. One in the far future would keep the segment from expiring.
static void corrects_a_loaded_timestamp(void **state)
{
    struct broker *b = begin(1, 500);
    assert_int_equal(t_stop(b), 0);
    (void)snprintf(path, sizeof(path), "%s/t-0/00000000000000000024.timeindex", b->dir);
    int64_t size = sim_disk_read(b->host, path, 0, before, sizeof(before));
    assert_int_equal(sim_disk_poke(b->host, path, (uint64_t)size - TIME_INDEX_ENTRY_SIZE, "\x10", 1), 0);
    t_boot_ok(b);
    t_run(b, load_then_scrub);
    assert_int_equal(sim_disk_read(b->host, path, 0, after, sizeof(after)), size);
    assert_memory_equal(before, after, (size_t)size);
    end(b);
}

static void begin_truncation_then_scrub(struct broker *b)
{
    struct segment heir = {0};
    assert_int_equal(
        segment_truncate_indexes(log_segment_at(t_log(b, 0, 0), SEGMENT_BATCHES), SEGMENT_BATCHES + 1, &heir),
        0);
    assert_true(sim_disk_size(b->host, path) < 0);
    await_pass(b);
}

// A truncation removes them first, and may then find no space in the journal.
static void indexes_of_an_abandoned_truncation_are_no_finding(void **state)
{
    struct broker *b = begin(1, 500);
    (void)snprintf(path, sizeof(path), "%s/t-0/00000000000000000024.index", b->dir);
    t_run(b, begin_truncation_then_scrub);
    assert_true(sim_disk_size(b->host, path) > 0);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
    end(b);
}

static void delete_records_then_scrub(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    uint64_t sequence;
    await_pass(b);
    assert_int_equal(log_fence_start(l, SEGMENT_BATCHES, &sequence), 0);
    assert_int_equal(log_start_fenced(l, SEGMENT_BATCHES, sequence, UINT64_MAX), 0);
    assert_int_equal(segment_remove_indexes(log_segment_at(l, 0)), 0);
    await_pass(b);
    assert_int_equal(log_segment_at(l, 0)->base_offset, 0);
}

// On a full disk it is finished without them, so that it can be removed.
static void indexes_of_a_segment_below_the_log_start_are_no_finding(void **state)
{
    struct broker *b = begin(1, 500);
    t_run(b, delete_records_then_scrub);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
    end(b);
}

// ---- pace ---------------------------------------------------------------------------------------------------------------------
static void expect_read_once(struct broker *b)
{
    uint64_t bytes = (uint64_t)BATCHES * batch_bytes;
    assert_in_range(metric(b, METRIC_DISK_BYTES_SCRUB), bytes, bytes + bytes / 10);
    assert_int_equal(metric(b, METRIC_DISK_BYTES_READ) + metric(b, METRIC_COLD_MISSES), 0);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_SEGMENT) + metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
    assert_int_equal(metric(b, METRIC_SCRUB_REMAINING) + metric(b, METRIC_SCRUB_OVERDUE), 0);
}

static void idle_pass(struct broker *b)
{
    uint64_t began = reactor_now(b->r);
    await_pass(b);
    assert_in_range(reactor_now(b->r) - began, INTERVAL_S * T_SECOND / 10, INTERVAL_S * T_SECOND / 6);
    expect_read_once(b);
}

static void busy_pass(struct broker *b)
{
    uint64_t began = reactor_now(b->r);
    while (!metric(b, METRIC_SCRUB_PASSES)) {
        assert_true(reactor_now(b->r) - began < INTERVAL_S * T_SECOND / 2);
        produce(b, 1, 10);
        fiber_sleep(T_SECOND / 50);
    }
    assert_true(reactor_now(b->r) - began > INTERVAL_S * T_SECOND / 3);
    expect_read_once(b);
}

static void prefers_idle_time_and_keeps_its_deadline(void **state)
{
    struct broker *b = begin(1, 70000);
    t_run(b, idle_pass);
    end(b);
    b = begin(2, 70000);
    t_run(b, busy_pass);
    end(b);
}

static void await_half(struct broker *b)
{
    while (metric(b, METRIC_DISK_BYTES_SCRUB) < (uint64_t)BATCHES * batch_bytes * 6 / 10)
        fiber_sleep(T_SECOND / 100);
}

static void goes_on_after_a_restart(void **state)
{
    for (int killed = 0; killed < 2; killed++) {
        struct broker *b = begin(3, 70000);
        t_run(b, await_half);
        if (killed)
            t_crash(b, false);
        else
            assert_int_equal(t_stop(b), 0);
        t_boot_ok(b);
        t_run(b, await_pass);
        assert_in_range(100 * metric(b, METRIC_DISK_BYTES_SCRUB) / BATCHES / batch_bytes, 30,
                        killed ? 75 : 50);
        assert_int_equal(metric(b, METRIC_SCRUB_FOUND_SEGMENT) + metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
        end(b);
    }
}

static void delete_during_read(struct broker *b)
{
    await_half(b);
    while (!b->s->env.sched.queues[IO_SCRUB].transfers)
        fiber_sleep(T_SECOND / 100000);
    uint64_t requests = metric(b, METRIC_DISK_REQUESTS_SCRUB);
    assert_int_equal(t_delete(b, 0), 0);
    assert_in_range(metric(b, METRIC_DISK_REQUESTS_SCRUB) - requests, 0, 1);
    await_pass(b);
    assert_int_equal(metric(b, METRIC_SCRUB_FOUND_SEGMENT) + metric(b, METRIC_SCRUB_FOUND_AUXILIARY), 0);
}

static void deletion_waits_for_one_read(void **state)
{
    struct broker *b = begin(4, 70000);
    t_run(b, delete_during_read);
    end(b);
}

static void pause_for_long(struct broker *b)
{
    interval_ms = 0;
    fiber_sleep(T_SECOND * 2 * INTERVAL_S);
    assert_int_equal(metric(b, METRIC_DISK_BYTES_SCRUB) + metric(b, METRIC_SCRUB_OVERDUE), 0);
    interval_ms = INTERVAL_S * INT64_C(1000);
    await_half(b);
    assert_int_equal(metric(b, METRIC_SCRUB_OVERDUE), 1);
    await_pass(b);
    await_pass(b); // the first one lacked what was written during the pause
    assert_int_equal(metric(b, METRIC_SCRUB_OVERDUE), 0);
}

static void is_overdue_until_it_has_caught_up(void **state)
{
    struct broker *b = begin(5, 70000);
    t_run(b, pause_for_long);
    end(b);
}

static void other_shard_counts_skip_nothing(void **state)
{
    static uint8_t file[3][SCRUB_SLOT];
    const struct scrub_mark marks[] = {
        {.shards = 3, .partition = 1, .began_ms = 70, .covered_ms = 70, .complete = 1},
        {.shards = 3, .partition = 9, .began_ms = 50, .covered_ms = 20},
        {.shards = 3, .partition = 5, .began_ms = 60, .covered_ms = 30, .at.pos = 7}};
    const struct scrub_mark merged = {
        .shards = 2, .partition = 5, .began_ms = 50, .covered_ms = 20, .at.pos = 7};
    const uint8_t *p = (const uint8_t *)file;
    struct scrub_mark m;
    for (size_t i = 0; i < 3; i++)
        scrub_file_encode(&marks[i], file[i]);
    assert_true(scrub_file_resume(p, sizeof(file), 1, 3, &m));
    assert_memory_equal(&m, &marks[1], sizeof(m));
    assert_true(scrub_file_resume(p, sizeof(file), 1, 2, &m));
    assert_memory_equal(&m, &merged, sizeof(m));
    file[2][30] ^= 1;
    assert_false(scrub_file_resume(p, sizeof(file), 1, 2, &m));
}

// Release 0.5.0 had partitions on other shards, also with the same number of them.
static void marks_of_version_1_skip_nothing(void **state)
{
    static uint8_t file[2][SCRUB_SLOT];
    const struct scrub_mark marks[] = {{.shards = 2, .partition = 41}, {.shards = 2, .partition = 90}};
    struct scrub_mark m;
    for (size_t i = 0; i < 2; i++) {
        scrub_file_encode(&marks[i], file[i]);
        be32_store(file[i] + 4, 1);
        be32_store(file[i], crc32c(0, file[i] + 4, 132));
    }
    assert_true(scrub_file_resume((const uint8_t *)file, sizeof(file), 1, 2, &m));
    assert_memory_equal(&m, &marks[0], sizeof(m));
    scrub_file_encode(&marks[0], file[0]); // only one shard has stored a new mark
    assert_false(scrub_file_resume((const uint8_t *)file, sizeof(file), 1, 2, &m));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(finds_damaged_segments),
        cmocka_unit_test(restores_auxiliary_files),
        cmocka_unit_test(an_entry_for_several_batches_is_no_finding),
        cmocka_unit_test(corrects_a_loaded_timestamp),
        cmocka_unit_test(indexes_of_an_abandoned_truncation_are_no_finding),
        cmocka_unit_test(indexes_of_a_segment_below_the_log_start_are_no_finding),
        cmocka_unit_test(prefers_idle_time_and_keeps_its_deadline),
        cmocka_unit_test(goes_on_after_a_restart),
        cmocka_unit_test(deletion_waits_for_one_read),
        cmocka_unit_test(is_overdue_until_it_has_caught_up),
        cmocka_unit_test(other_shard_counts_skip_nothing),
        cmocka_unit_test(marks_of_version_1_skip_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
