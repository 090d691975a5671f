// The index cache: with room for a few entries, reads and searches by time agree with a model, memory stays bounded, and the
// index files are those that Kafka's rule gives.
#include "engine/log/cut/cut.h"
#include "engine/log/format/index.h"
#include "engine/log/format/timeindex.h"
#include "engine/log/recover/recover.h"
#include "tests/rig/shard.h"

enum { BATCHES = 1500, CACHE_BYTES = 8192, SEGMENT_BYTES = 100000 };

// The model. Each batch has one record.
static int64_t times[2 * BATCHES];
static int64_t end;

static uint64_t counted(struct broker *b, enum metric_id id)
{
    return metric_get(reactor_metrics(b->r), id);
}

static void check_bound(struct broker *b)
{
    assert_in_range(b->s->env.indexes.bytes, 0,
                    CACHE_BYTES * 3 / 2); // appends go on while entries are written
    assert_int_equal(counted(b, METRIC_INDEX_CACHE_BYTES), b->s->env.indexes.bytes);
}

static void append(struct broker *b, int n)
{
    for (int i = 0; i < n; i++) {
        int64_t offset = -1;
        times[end] = 1000 + end * 10 + (int64_t)sl_rand_below(&b->rand, 40);
        struct t_spec s = {.records = 1, .value = 100, .timestamp = times[end]};
        assert_int_equal(t_produce(b, 0, 0, &s, &offset), 0);
        assert_int_equal(offset, end++);
        check_bound(b);
    }
    fiber_sleep(T_SECOND);
}

static void fill(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = SEGMENT_BYTES;
    c.index_interval_bytes = 0;
    end = 0;
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    append(b, BATCHES);
    assert_int_equal(log_segment_count(t_log(b, 0, 0)), 3);
    assert_true(counted(b, METRIC_INDEX_EVICTED_BYTES) > CACHE_BYTES);
}

static void look_up(struct broker *b)
{
    for (int i = 0; i < 150; i++) {
        struct shard_fetch_part part;
        int64_t offset = (int64_t)sl_rand_below(&b->rand, (uint64_t)end), first = 0, found = -1, time = -1;
        int32_t epoch = 0;
        uint8_t *got = t_fetch(b, 0, 0, offset, 200, 0, &part);
        assert_int_equal(part.error, 0);
        assert_int_equal(batch_base_offset(got), offset);
        free(got);
        while (times[first] < times[offset])
            first++;
        assert_int_equal(log_offset_for_time(t_log(b, 0, 0), times[offset], end, &found, &time, &epoch), 0);
        assert_int_equal(found, first);
    }
    fiber_sleep(T_SECOND);
    check_bound(b);
}

static void check_file(struct broker *b, int64_t base, const char *suffix, const uint8_t *expected, size_t n)
{
    static uint8_t got[BATCHES * TIME_INDEX_ENTRY_SIZE];
    char path[100];
    snprintf(path, sizeof(path), "/data/t-0/%020lld.%s", (long long)base, suffix);
    assert_int_equal(sim_disk_read(b->host, path, 0, got, sizeof(got)), n);
    assert_memory_equal(got, expected, n);
}

// Compares the files of a stopped broker with indexes that are built whole.
static void check_files(struct broker *b)
{
    static uint8_t image[BATCHES * TIME_INDEX_ENTRY_SIZE];
    uint32_t size = b->topics[0].parts[0].claims[0].bytes, each = SEGMENT_BYTES / size;
    for (int64_t base = 0; base < end; base += each) {
        struct offset_index x;
        struct time_index t;
        offset_index_init(&x, base, 1 << 20);
        time_index_init(&t, base, 1 << 20);
        for (int64_t i = base, newest = base; i < SL_MIN(base + each, end); i++) {
            newest = times[i] > times[newest] ? i : newest;
            if (offset_index_on_batch(&x, 0, i, (uint32_t)(i - base) * size, size) == 1)
                assert_true(time_index_append(&t, times[newest], newest, false) >= 0);
        }
        offset_index_encode(&x, 0, x.count, image);
        check_file(b, base, "index", image, (size_t)x.count * OFFSET_INDEX_ENTRY_SIZE);
        time_index_encode(&t, 0, t.count, image);
        check_file(b, base, "timeindex", image, (size_t)t.count * TIME_INDEX_ENTRY_SIZE);
        offset_index_destroy(&x);
        time_index_destroy(&t);
    }
}

static void start_filled(struct broker *b)
{
    b->cfg.index_bytes = CACHE_BYTES;
    t_boot_ok(b);
    t_run(b, fill);
}

static void look_up_and_stop(struct broker *b)
{
    t_run(b, look_up);
    assert_int_equal(t_stop(b), 0);
    check_files(b);
}

static void append_more(struct broker *b)
{
    append(b, 150);
}

static void indexes_leave_memory(struct broker *b)
{
    start_filled(b);
    look_up_and_stop(b);
    t_boot_ok(b);
    assert_int_equal(b->s->env.indexes.bytes, 0);
    for (int i = 0; i < 2; i++) {
        t_run(b, append_more);
        t_crash(b, i);
        t_boot_ok(b);
        t_run(b, look_up);
    }
    look_up_and_stop(b);
}
T_SIM(indexes_leave_memory, 1)

static void make_hole(void *arg, const char *path, uint64_t size)
{
    static const uint8_t zeros[480];
    struct broker *b = arg;
    if (strstr(path, ".index") || strstr(path, ".timeindex"))
        assert_int_equal(sim_disk_poke(b->host, path, size / 4, zeros, sizeof(zeros)), 0);
}

static void remove_index_files(struct broker *b)
{
    char path[100];
    for (int64_t base = 0; base < end; base += SEGMENT_BYTES / b->topics[0].parts[0].claims[0].bytes) {
        snprintf(path, sizeof(path), "/data/t-0/%020lld.index", (long long)base);
        assert_int_equal(fio_unlink(path, false), 0);
        snprintf(path, sizeof(path), "/data/t-0/%020lld.timeindex", (long long)base);
        assert_int_equal(fio_unlink(path, false), 0);
    }
}

// The last entries are sound, so only a search finds the damage.
static void rebuilt_indexes_are_written(struct broker *b)
{
    start_filled(b);
    assert_int_equal(t_stop(b), 0);
    sim_disk_walk(b->host, "/data/t-0", make_hole, b);
    t_boot_ok(b);
    look_up_and_stop(b);
    t_boot_ok(b);
    t_run(b, look_up);
    t_run(b, remove_index_files);
    look_up_and_stop(b);
}
T_SIM(rebuilt_indexes_are_written, 2)

// Into a finished segment whose entries were evicted, and then into the active one.
static void truncate_twice(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    for (int i = 0; i < 2; i++) {
        end = i ? end - 30 : 300;
        assert_int_equal(log_acquire(l, LOG_OP_TRUNCATE, UINT64_MAX), 0);
        assert_int_equal(log_cut(l, end), 0);
        log_release(l, LOG_OP_TRUNCATE);
        b->topics[0].parts[0].n = (uint32_t)end;
        int64_t newest = 0;
        for (int64_t k = 0; k < end; k++)
            newest = SL_MAX(newest, times[k]);
        assert_int_equal(log_newest_time(l), newest);
        append(b, 100);
    }
}

static void evicted_indexes_are_truncated(struct broker *b)
{
    start_filled(b);
    t_run(b, truncate_twice);
    look_up_and_stop(b);
}
T_SIM(evicted_indexes_are_truncated, 3)

// This fiber stands for a reader that rebuilds a long index of another log.
static void append_during_rebuild(struct broker *b)
{
    remove_index_files(b);
    fiber_lock(&b->s->env.indexes.walk);
    append(b, 1);
    fiber_unlock(&b->s->env.indexes.walk);
}

static void appends_do_not_wait_for_other_rebuilds(struct broker *b)
{
    start_filled(b);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_crash(b, false);
    t_boot_ok(b);
    t_run(b, append_during_rebuild);
    look_up_and_stop(b);
}
T_SIM(appends_do_not_wait_for_other_rebuilds, 4)

static const char FIRST_INDEX[] = "/data/t-0/00000000000000000000.index";

static void truncate_first_segment(void *log)
{
    assert_int_equal(log_acquire(log, LOG_OP_TRUNCATE, UINT64_MAX), 0);
    fail_msg("the truncation ended before the crash, with %d", log_cut(log, 300));
}

// Returns when the index has lost its end, which is before the truncation is in the journal.
static void begin_truncation(struct broker *b)
{
    uint8_t byte;
    assert_non_null(fiber_spawn(b->r, truncate_first_segment, t_log(b, 0, 0), 0));
    while (sim_disk_read(b->host, FIRST_INDEX, (uint64_t)400 * OFFSET_INDEX_ENTRY_SIZE, &byte, 1) == 1)
        fiber_sleep(1000);
}

// Kafka rebuilds the indexes of a segment that has no .index file, and believes them otherwise.
static void abandoned_truncation_leaves_no_short_index(struct broker *b)
{
    uint8_t byte;
    start_filled(b);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, begin_truncation);
    t_crash(b, false);
    t_boot_ok(b);
    assert_int_equal(t_stop(b), 0);
    if (sim_disk_read(b->host, FIRST_INDEX, 0, &byte, 1) != -ENOENT)
        check_files(b);
    t_boot_ok(b);
    look_up_and_stop(b);
}
T_SIM(abandoned_truncation_leaves_no_short_index, 5)

// What a truncation leaves that has found no room in the journal.
static void give_up_truncation(struct broker *b)
{
    struct segment heir = {0};
    uint8_t byte;
    assert_int_equal(segment_truncate_indexes(t_log(b, 0, 0)->segments[0], 300, &heir), 0);
    assert_int_equal(sim_disk_read(b->host, FIRST_INDEX, 0, &byte, 1), -ENOENT);
}

static void shutdown_restores_what_a_truncation_removed(struct broker *b)
{
    start_filled(b);
    t_run(b, give_up_truncation);
    assert_int_equal(t_stop(b), 0);
    check_files(b);
}
T_SIM(shutdown_restores_what_a_truncation_removed, 2)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_SIM_ENTRY(indexes_leave_memory),
        T_SIM_ENTRY(rebuilt_indexes_are_written),
        T_SIM_ENTRY(evicted_indexes_are_truncated),
        T_SIM_ENTRY(appends_do_not_wait_for_other_rebuilds),
        T_SIM_ENTRY(abandoned_truncation_leaves_no_short_index),
        T_SIM_ENTRY(shutdown_restores_what_a_truncation_removed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
