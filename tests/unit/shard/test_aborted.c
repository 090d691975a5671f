// What a read_committed reader is told of aborted transactions: with it, it sees the committed records and no others, from
// whatever offset, after any end of the broker, and when parts of the log have gone.
#include "engine/log/aborted.h"
#include "engine/log/clean/compact.h"
#include "engine/log/cut/cut.h"
#include "engine/log/exclusive.h"
#include "tests/rig/log_inside.h"
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"
#include "tests/unit/shard/txn_writer.h"

static void some(struct broker *b, int steps)
{
    for (int i = 0; i < steps; i++) {
        uint32_t p = (uint32_t)sl_rand_below(&b->rand, PIDS);
        if (open_txn[p] && sl_rand_below(&b->rand, 3) == 0)
            marker(b, p, sl_rand_below(&b->rand, 2));
        else
            data(b, p);
    }
}

static void settle(struct broker *b)
{
    for (uint32_t p = 0; p < PIDS; p++)
        if (open_txn[p])
            marker(b, p, p & 1);
}

// ---- a reader -----------------------------------------------------------------------------------------------------------
struct reader {
    struct aborted_txn named[512]; // of the answer, by first offset
    uint32_t n;
    bool skip[PIDS]; // inside an aborted transaction
};

static int by_first(const void *a, const void *b)
{
    const struct aborted_txn *x = a, *y = b;
    return (x->first_offset > y->first_offset) - (x->first_offset < y->first_offset);
}

// As a client reads an answer: what is named is skipped from its first offset to its producer's next abort marker.
static int64_t read_answer(struct reader *x, const uint8_t *bytes, uint32_t n, int64_t from, uint8_t *seen)
{
    struct batch_info i;
    uint32_t k = 0;
    int64_t next = from;
    memset(x->skip, 0, sizeof(x->skip));
    for (uint32_t at = 0; n - at >= BATCH_HEADER_SIZE && batch_size(bytes + at) <= n - at; at += i.size) {
        assert_int_equal(batch_parse(bytes + at, n - at, &i), 0);
        for (; k < x->n && x->named[k].first_offset <= batch_info_last_offset(&i); k++)
            x->skip[x->named[k].producer_id - 100] = true;
        next = batch_info_last_offset(&i) + 1;
        if (batch_info_is_control(&i)) {
            struct producer_marker m;
            if (producer_marker_parse(bytes + at, i.size, &m) == 1 && !m.commit)
                x->skip[m.producer_id - 100] = false;
            continue;
        }
        struct record_iter it;
        struct record r;
        record_iter_init(&it, bytes + at + BATCH_RECORDS, i.size - BATCH_RECORDS, i.record_count);
        while (!x->skip[i.producer_id - 100] && record_iter_next(&it, &r) > 0)
            if (i.base_offset + r.offset_delta >= from)
                seen[i.base_offset + r.offset_delta] = 1;
    }
    return next;
}

static int64_t fetch(struct broker *b, int64_t from, uint32_t max, uint8_t *seen, int64_t *stable)
{
    struct t_call call;
    static struct reader x;
    struct shard_fetch_part fp = {.topic_id = b->topics[0].id,
                                  .fetch_offset = from,
                                  .max_bytes = (int32_t)max,
                                  .current_leader_epoch = -1,
                                  .last_fetched_epoch = -1};
    struct shard_fetch f = {
        .parts = &fp, .n = 1, .max_bytes = max, .min_one = true, .read_committed = true, .owner = &call};
    uint32_t n = 0;
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(fp.error, 0);
    uint8_t *bytes = malloc(fp.bytes + 1);
    for (uint32_t i = 0; i < fp.pieces_n; i++) {
        memcpy(bytes + n, fp.pieces[i].p, fp.pieces[i].len);
        n += fp.pieces[i].len;
    }
    assert_true(fp.aborted_n <= SL_ARRAY_LEN(x.named));
    x.n = fp.aborted_n;
    if (x.n) {
        memcpy(x.named, fp.aborted, x.n * sizeof(x.named[0]));
        qsort(x.named, x.n, sizeof(x.named[0]), by_first);
    }
    if (f.pins) {
        shard_settle(reactor_send(b->r, 0, SHARD_SETTLE), f.pins, 0);
    }
    *stable = fp.last_stable;
    int64_t next = read_answer(&x, bytes, n, from, seen);
    free(bytes);
    return next;
}

// Reads from `from` in answers of at most `max` bytes; `compacted`: committed records may be missing.
static void read_from(struct broker *b, int64_t from, uint32_t max, bool compacted)
{
    uint8_t *seen = calloc(OFFSETS, 1);
    int64_t stable, at = from, next;
    while ((next = fetch(b, at, max, seen, &stable)) > at)
        at = next;
    int64_t undecided = end;
    for (int64_t i = end; i-- > 0;)
        undecided = fate[i] == OPEN ? i : undecided;
    assert_int_equal(stable, undecided);
    assert_true(at >= stable || compacted);
    for (int64_t i = 0; i < end; i++) {
        bool may = fate[i] == COMMITTED && i >= from && i < stable;
        if ((seen[i] && !may) || (!seen[i] && may && !compacted))
            fail_msg("offset %lld, fate %u, %s, read from %lld", (long long)i, fate[i],
                     seen[i] ? "was read" : "is missing", (long long)from);
    }
    free(seen);
}

static void read_everywhere(struct broker *b, bool compacted)
{
    struct log_ends e;
    log_get_ends(t_log(b, 0, 0), &e);
    read_from(b, e.log_start, 1 << 20, compacted);
    for (unsigned i = 0; i < sample_of(3, 8); i++) {
        int64_t from =
            e.log_start + (int64_t)sl_rand_below(&b->rand, (uint64_t)(e.last_stable - e.log_start + 1));
        read_from(b, from, 300u << sl_rand_below(&b->rand, 6), compacted);
    }
}

// ---- over restarts ------------------------------------------------------------------------------------------------------
static void first_part(struct broker *b)
{
    struct log_config c = config();
    assert_int_equal(t_open(b, 0, "txn", 1, &c), 0);
    some(b, 200);
    read_everywhere(b, false);
}

static void more_part(struct broker *b)
{
    read_everywhere(b, false);
    some(b, 120);
    read_everywhere(b, false);
    t_cool(b, 0, 0);
    read_everywhere(b, false);
}

static void flip_files(struct broker *b)
{
    char path[1500];
    uint8_t *p;
    size_t n;
    uint32_t hit = 0;
    for (int64_t base = 0; base < end; base++) {
        snprintf(path, sizeof(path), "%s/txn-0/%020lld.txnindex", b->dir, (long long)base);
        if (fio_read_file(path, 1 << 20, &p, &n))
            continue;
        p[n / 2] ^= 0x80;
        assert_int_equal(fio_write_file(path, p, n), 0);
        free(p);
        hit++;
    }
    assert_true(hit > 1);
}

static void over_restarts(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, first_part);
    for (int i = 0; i < 6; i++) {
        if (i == 3)
            t_run(b, flip_files); // damaged, they are made anew
        if (i == 2 || i == 4)
            assert_int_equal(t_stop(b), 0);
        else
            t_crash(b, i & 1);
        t_boot_ok(b);
        t_run(b, more_part);
    }
    assert_true(aborts > 20);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(over_restarts, 51)

// ---- after upstream ------------------------------------------------------------------------------------------------------
// A transaction over several segments is aborted in the last one, from which on upstream has not synced.
static void long_part(struct broker *b)
{
    struct log_config c = config();
    assert_int_equal(t_open(b, 0, "txn", 1, &c), 0);
    data(b, 0);
    for (int i = 0; i < 120; i++)
        data(b, 1 + (uint32_t)i % 2);
    marker(b, 1, true);
    marker(b, 2, true);
    b->recovery_point = end;
    marker(b, 0, false);
}

static void left_by_upstream(struct broker *b)
{
    t_unlink_clean(b);
    t_drop_snapshots(b);
}

static void read_all(struct broker *b)
{
    read_everywhere(b, false);
}

static void after_upstream(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, long_part);
    assert_int_equal(t_stop(b), 0);
    t_between_lives(b, left_by_upstream);
    t_boot_ok(b);
    assert_int_equal(b->kind, STORE_UPSTREAM);
    t_run(b, read_all);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(after_upstream, 65)

// ---- the front goes -----------------------------------------------------------------------------------------------------
static void trimmed_part(struct broker *b)
{
    struct log_config c = config();
    assert_int_equal(t_open(b, 0, "txn", 1, &c), 0);
    some(b, 200);
    settle(b);
    assert_int_equal(t_delete_records(b, end / 2, NULL), 0);
    assert_true(log_retain(t_log(b, 0, 0)) > 0);
    read_everywhere(b, false);
    struct aborted_txn *list;
    uint32_t n = log_aborted_between(t_log(b, 0, 0), 0, INT64_MAX, &list);
    assert_true(n > 0 && n < aborts && list[0].last_offset >= end / 2);
    free(list);
    some(b, 50);
}

static void leave_only_a_marker(struct broker *b)
{
    struct log_config c = config();
    assert_int_equal(t_open(b, 0, "txn", 1, &c), 0);
    data(b, 0);
    while (log_segment_count(t_log(b, 0, 0)) < 2)
        data(b, 1);
    settle(b);
    assert_int_equal(t_delete_records(b, end - 2, NULL), 0);
    while (log_segment_count(t_log(b, 0, 0)) > 1) {
        fiber_sleep(T_SECOND);
        assert_true(log_retain(t_log(b, 0, 0)) >= 0);
    }
}

static char first_snapshot[512];

static void stop_was_killed(struct broker *b)
{
    t_unlink_clean(b);
    assert_int_equal(fio_unlink(first_snapshot, false), 0);
}

static void go_on(struct broker *b)
{
    data(b, 0);
}

// A segment that began shortly before a crash has no snapshot. Its batches alone do not have the producer's sequence number.
static void marker_without_its_batches(struct broker *b)
{
    struct log_segments segments;
    reset();
    t_boot_ok(b);
    t_run(b, leave_only_a_marker);
    log_get_segments(t_log(b, 0, 0), &segments);
    snprintf(first_snapshot, sizeof(first_snapshot), "%.400s/txn-0/%020lld.snapshot", b->dir,
             (long long)segments.base);
    assert_int_equal(t_stop(b), 0);
    t_between_lives(b, stop_was_killed);
    t_boot_ok(b);
    t_run(b, go_on);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(marker_without_its_batches, 1)

static void front_goes(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, trimmed_part);
    for (int i = 0; i < 3; i++) {
        t_crash(b, i & 1);
        t_boot_ok(b);
        t_run(b, more_part);
    }
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(front_goes, 52)

// ---- compaction ---------------------------------------------------------------------------------------------------------
static void compact_part(struct broker *b)
{
    struct compactor_config cc = {.map_bytes = 1 << 20, .load_factor = 0.9, .bytes_per_second = 1e300};
    struct compactor *c = compactor_create(b->r, &cc);
    if (end == 0) {
        struct log_config lc = config();
        lc.compacted = true;
        lc.max_compaction_lag_ms = INT64_MAX;
        lc.delete_retention_ms = 0; // markers go in the second round
        assert_int_equal(t_open(b, 0, "txn", 1, &lc), 0);
    }
    struct aborted_txn *list;
    for (int round = 0; round < 4; round++) {
        some(b, 80);
        settle(b);
        fiber_sleep(50ull * 1000 * 1000);
        assert_true(log_compact(t_log(b, 0, 0), c) >= 0);
        read_everywhere(b, true);
    }
    uint32_t n = log_aborted_between(t_log(b, 0, 0), 0, INT64_MAX, &list);
    assert_true(n > 0 && n < aborts); // some markers went, and their transactions with them
    free(list);
    compactor_destroy(c);
}

static void compacted(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, compact_part);
    for (int i = 0; i < 4; i++) {
        if (i == 2)
            assert_int_equal(t_stop(b), 0);
        else
            t_crash(b, i & 1);
        t_boot_ok(b);
        t_run(b, compact_part);
    }
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(compacted, 53)

static void uncompacted_part(struct broker *b)
{
    struct log_config lc = config();
    lc.compacted = true;
    lc.max_compaction_lag_ms = lc.delete_retention_ms = INT32_MAX;
    assert_int_equal(t_open(b, 0, "txn", 1, &lc), 0);
    some(b, 200);
    settle(b);
}

// Every other file is removed. The others stay well-formed, and name another producer.
static void falsify_files(struct broker *b)
{
    char path[1500];
    uint8_t *p;
    size_t n;
    uint32_t hit = 0;
    for (int64_t base = 0; base < end; base++) {
        snprintf(path, sizeof(path), "%s/txn-0/%020lld.txnindex", b->dir, (long long)base);
        if (fio_read_file(path, 1 << 20, &p, &n))
            continue;
        p[9] ^= 1;
        assert_int_equal(hit++ % 2 ? fio_unlink(path, false) : fio_write_file(path, p, n), 0);
        free(p);
    }
    assert_true(hit > 2);
}

// As in a log that Kafka or an earlier release wrote.
static void remove_sums(struct broker *b)
{
    char path[1500];
    snprintf(path, sizeof(path), "%s/txn-0/" ABORTED_SUMS_FILE, b->dir);
    assert_int_equal(fio_unlink(path, false), 0);
}

// The second time the checksums are those that a start has added.
static void start_compares_sums(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, uncompacted_part);
    assert_int_equal(t_stop(b), 0);
    for (int i = 0; i < 3; i++) {
        t_between_lives(b, i == 1 ? remove_sums : falsify_files);
        t_boot_ok(b);
        t_run(b, read_all);
        assert_int_equal(t_stop(b), 0);
    }
}
T_SIM(start_compares_sums, 55)

static int compact_once(struct broker *b)
{
    struct compactor_config cc = {.map_bytes = 1 << 20, .load_factor = 0.9, .bytes_per_second = 1e300};
    struct compactor *c = compactor_create(b->r, &cc);
    int rc = log_compact(t_log(b, 0, 0), c);
    compactor_destroy(c);
    return rc;
}

static void compact_falsified(struct broker *b)
{
    int rc = compact_once(b);
    assert_int_equal(rc == -ECANCELED ? compact_once(b) : rc, 1);
    read_everywhere(b, true);
}

static void compaction_verifies(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, uncompacted_part);
    assert_int_equal(t_stop(b), 0);
    t_between_lives(b, falsify_files);
    t_between_lives(b, remove_sums);
    t_boot_ok(b);
    t_run(b, compact_falsified);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(compaction_verifies, 54)

static void close_segment(struct broker *b)
{
    assert_int_equal(t_log_roll(t_log(b, 0, 0)), 0);
    fiber_sleep(T_SECOND / 10);
}

// Producer 0 is in the snapshot of the first segment with an open transaction, whose marker compaction removes.
static void begin_inside_a_transaction(struct broker *b)
{
    struct log_config lc = config();
    lc.compacted = lc.deletes = true;
    lc.max_compaction_lag_ms = INT64_MAX;
    lc.delete_retention_ms = 0;
    assert_int_equal(t_open(b, 0, "txn", 1, &lc), 0);
    data(b, 0);
    close_segment(b);
    marker(b, 0, sl_rand_below(&b->rand, 2));
    assert_int_equal(t_delete_records(b, end - 1, NULL), 0);
    assert_true(log_retain(t_log(b, 0, 0)) >= 0);
    for (int round = 0; round < 3; round++) {
        data(b, 1);
        marker(b, 1, false);
        close_segment(b);
        assert_int_equal(compact_once(b), 1);
    }
}

static void abort_between_rounds(struct broker *b)
{
    for (int round = 0; round < 4; round++) {
        uint32_t p = (uint32_t)sl_rand_below(&b->rand, 3);
        data(b, p);
        marker(b, p, false);
        close_segment(b);
        assert_int_equal(compact_once(b), 1);
        read_everywhere(b, true);
    }
}

// With `damage` every other seed has that between its two runs.
static void over_a_restart(void (*first)(struct broker *b), void (*damage)(struct broker *b),
                           void (*second)(struct broker *b))
{
    for (uint64_t seed = 1; seed <= sample_of(12, 200); seed++) {
        static struct broker b;
        reset();
        t_sim(&b, seed);
        t_boot_ok(&b);
        t_run(&b, first);
        assert_int_equal(t_stop(&b), 0);
        if (seed % 2 == 0)
            t_between_lives(&b, damage);
        t_boot_ok(&b);
        t_run(&b, second);
        assert_int_equal(t_stop(&b), 0);
        t_down(&b);
    }
}

// The start rebuilds them, beginning with a snapshot.
static void remove_indexes(struct broker *b)
{
    char path[1500];
    uint32_t removed = 0;
    for (int64_t base = 0; base < end; base++) {
        snprintf(path, sizeof(path), "%s/txn-0/%020lld.txnindex", b->dir, (long long)base);
        removed += !fio_unlink(path, false);
    }
    assert_true(removed > 0);
}

static void snapshot_older_than_compaction(void **state)
{
    over_a_restart(begin_inside_a_transaction, remove_indexes, abort_between_rounds);
}

// The transaction of producer 2 has records and loses its marker, so it is open again. That of producer 0 has ended for good.
static void truncate_compacted(struct broker *b)
{
    reset();
    begin_inside_a_transaction(b);
    struct log *l = t_log(b, 0, 0);
    int64_t first = end;
    data(b, 2);
    marker(b, 2, true);
    close_segment(b);
    assert_int_equal(compact_once(b), 1);
    assert_int_equal(log_acquire(l, LOG_OP_TRUNCATE, UINT64_MAX), 0);
    assert_int_equal(log_cut(l, --end), 0);
    log_release(l, LOG_OP_TRUNCATE);
    memset(fate + first, OPEN, (size_t)(end - first));
    read_everywhere(b, true);
    marker(b, 2, false);
    abort_between_rounds(b);
}

static void truncation_into_compacted(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, truncate_compacted);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(truncation_into_compacted, 56)

static void rebuild_snapshot(struct broker *b)
{
    char path[1500];
    uint8_t *image = NULL;
    size_t n = 0;
    struct producer_state rebuilt = {0};
    reset();
    begin_inside_a_transaction(b);
    snprintf(path, sizeof(path), "%s/txn-0/%020lld.snapshot", b->dir, (long long)end);
    assert_int_equal(fio_unlink(path, false), 0);
    assert_int_equal(log_ensure_snapshot(t_log(b, 0, 0), end), 0);
    assert_int_equal(fio_read_file(path, 4096, &image, &n), 0);
    assert_int_equal(producer_state_snapshot_load(&rebuilt, image, n, end, 0, INT64_MAX), 0);
    assert_int_equal(rebuilt.ongoing.count, 0);
    producer_state_destroy(&rebuilt);
    free(image);
}

static void snapshot_rebuilt_across_compacted(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, rebuild_snapshot);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(snapshot_rebuilt_across_compacted, 57)

static bool retention_ends, retention_has_ended;

// As on a disk that is short of space. Now and then a segment expires.
static void retain_all_the_time(void *arg)
{
    struct broker *b = arg;
    struct log_config *lc = &b->topics[0].config;
    lc->deletes = true;
    while (!retention_ends) {
        if (sl_rand_chance(&b->rand, 1, 60))
            lc->retention_bytes = SL_MAX((int64_t)log_size_bytes(t_log(b, 0, 0)) - 4096, (int64_t)12000);
        log_set_config(t_log(b, 0, 0), lc);
        b->s->env.short_of_space = true;
        assert_true(log_retain(t_log(b, 0, 0)) >= 0);
        fiber_sleep(50000);
    }
    retention_has_ended = true;
}

static void compact_beside_retention(struct broker *b)
{
    retention_ends = retention_has_ended = false;
    assert_non_null(fiber_spawn(b->r, retain_all_the_time, b, 0));
    int rc = compact_once(b);
    if (rc == -ECANCELED && metric_get(reactor_metrics(b->r), METRIC_INDEXES_REBUILT))
        rc = compact_once(b);
    assert_int_equal(rc, 1);
    for (retention_ends = true; !retention_has_ended;)
        fiber_sleep(50000);
    read_everywhere(b, true);
}

static void falsify_without_sums(struct broker *b)
{
    falsify_files(b);
    remove_sums(b);
}

static void verification_beside_retention(void **state)
{
    over_a_restart(uncompacted_part, falsify_without_sums, compact_beside_retention);
}

// Retention needs life_lock.
static void watch_reads_under_lock(void *arg)
{
    struct broker *b = arg;
    uint64_t read = 0;
    for (; !retention_ends; fiber_sleep(50000)) {
        if (!read || !t_log_life_lock(t_log(b, 0, 0))->held)
            read = sim_world_stats(b->w)->bytes_read;
        assert_in_range(sim_world_stats(b->w)->bytes_read - read, 0, 3 * 4096);
    }
    retention_has_ended = true;
}

static void compact_watched(struct broker *b)
{
    b->topics[0].config.max_compaction_lag_ms =
        INT64_MAX; // or each segment's first batch is read under the lock
    log_set_config(t_log(b, 0, 0), &b->topics[0].config);
    fiber_sleep(T_SECOND);
    retention_ends = retention_has_ended = false;
    assert_non_null(fiber_spawn(b->r, watch_reads_under_lock, b, 0));
    assert_int_equal(compact_once(b), 1);
    for (retention_ends = true; !retention_has_ended;)
        fiber_sleep(50000);
}

static void retention_passes_verification(struct broker *b)
{
    reset();
    t_boot_ok(b);
    t_run(b, uncompacted_part);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, compact_watched);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(retention_passes_verification, 58)

// ---- a large index ------------------------------------------------------------------------------------------------------
#define INDEX_FILE "/data/t-0/00000000000000000000.txnindex"
enum { LARGE = 600 };
static uint32_t rebuilds;

static void count_rebuilds(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    rebuilds += memmem(line, len, "from the batches", 16) != NULL;
}

static void abort_and_sync(struct broker *b, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++) {
        data(b, i % PIDS);
        marker(b, i % PIDS, false);
    }
    assert_int_equal(log_write_back(t_log(b, 0, 0), true), 0);
}

static void abort_many(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    abort_and_sync(b, LARGE);
}

static void abort_few(struct broker *b)
{
    int64_t file = sim_disk_id(b->host, INDEX_FILE);
    abort_and_sync(b, 3);
    assert_int_equal(sim_disk_id(b->host, INDEX_FILE), file);
}

static void assert_index_is_whole(struct broker *b)
{
    uint64_t at = 0;
    for (int64_t offset = 0, first = 0; offset < end; offset++) {
        uint8_t want[TXN_INDEX_ENTRY_SIZE], got[TXN_INDEX_ENTRY_SIZE];
        if (fate[offset] != MARKER)
            continue;
        const struct aborted_txn t = {pid_of[first], first, offset, offset + 1};
        aborted_txn_encode(&t, want);
        assert_int_equal(sim_disk_read(b->host, INDEX_FILE, at, got, sizeof(got)), sizeof(got));
        assert_memory_equal(got, want, sizeof(got));
        assert_memory_equal(log_aborted_at(t_log(b, 0, 0), offset), &t, sizeof(t));
        at += sizeof(got);
        first = offset + 1;
    }
    assert_int_equal(sim_disk_size(b->host, INDEX_FILE), at);
}

// A start takes a torn append from the journal. It reads the batches only if earlier entries are damaged too, or the journal is gone.
static void large_index_is_appended_to(struct broker *b)
{
    static const struct {
        bool crash;
        uint32_t damaged, rebuilds; // damaged: the entry, counted from the end; 0: none
    } cases[] = {{false, 0, 0}, {true, 0, 0}, {true, 1, 0}, {true, 3, 0}, {true, 4, 1}, {false, 1, 1}};
    reset();
    sl_log_set_sink(count_rebuilds, NULL);
    t_boot_ok(b);
    t_run(b, abort_many);
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        t_run(b, abort_few);
        if (cases[i].crash)
            t_crash(b, true);
        else
            assert_int_equal(t_stop(b), 0);
        uint64_t producer_id = (uint64_t)(aborts - cases[i].damaged) * TXN_INDEX_ENTRY_SIZE + 5;
        if (cases[i].damaged)
            assert_int_equal(sim_disk_poke(b->host, INDEX_FILE, producer_id, "!", 1), 0);
        rebuilds = 0;
        t_boot_ok(b);
        assert_int_equal(rebuilds, cases[i].rebuilds);
        assert_index_is_whole(b);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(large_index_is_appended_to, 56)

// ---- given up -----------------------------------------------------------------------------------------------------------
static void write_transactions(struct broker *b)
{
    struct log_config c = config();
    reset();
    assert_int_equal(t_open(b, 0, "txn", 1, &c), 0);
    for (int i = 0; i < 12; i++) {
        some(b, 8);
        marker(b, (uint32_t)sl_rand_below(&b->rand, PIDS), sl_rand_below(&b->rand, 2)); // maybe of no records
    }
}

static bool is_damaged[OFFSETS];

// Flips a bit in drawn batches, or zeroes one run of them, and may remove a snapshot. Returns the next segment's base offset.
static int64_t damage_segment(struct broker *b, int64_t base)
{
    char path[400];
    uint8_t bytes[4096];
    struct batch_info i = {0};
    snprintf(path, sizeof(path), "%s/txn-0/%020lld.log", b->dir, (long long)base);
    size_t n = (size_t)sim_disk_read(b->host, path, 0, bytes, sizeof(bytes));
    uint64_t zeros = sl_rand_below(&b->rand, 2 * n);
    for (size_t at = 0; !batch_parse(bytes + at, n - at, &i); at += i.size) {
        bool hit = zeros < n ? at >= zeros && at < zeros + 600
                             : !sl_rand_below(&b->rand, batch_info_is_control(&i) ? 2 : 6);
        for (; base <= batch_info_last_offset(&i); base++)
            is_damaged[base] = hit;
        if (hit && zeros < n)
            memset(bytes + at, 0, i.size);
        else if (hit)
            bytes[at + BATCH_MAGIC + sl_rand_below(&b->rand, i.size - BATCH_MAGIC)] ^=
                (uint8_t)(1 << sl_rand_below(&b->rand, 8));
    }
    assert_int_equal(sim_disk_poke(b->host, path, 0, bytes, n), 0);
    snprintf(path, sizeof(path), "%s/txn-0/%020lld.snapshot", b->dir, (long long)base);
    if (sl_rand_below(&b->rand, 2))
        (void)fio_unlink(path, false);
    return base;
}

// As a new replica decides: by each producer's next marker.
static void expect_same_fates(struct broker *b)
{
    uint8_t next[PIDS];
    memset(next, OPEN, sizeof(next));
    for (int64_t offset = end; offset-- > 0;) {
        struct shard_fetch_part fp;
        struct producer_marker m;
        uint8_t *got = t_fetch(b, 0, 0, offset, 1, 0, &fp);
        assert_int_equal(fp.error, 0);
        bool is_marker = producer_marker_parse(got, fp.bytes, &m) == 1;
        if (is_marker && m.producer_id < 100 + PIDS)
            next[m.producer_id - 100] = m.commit ? COMMITTED : ABORTED;
        if (is_marker != (is_damaged[offset] || fate[offset] == MARKER))
            fail_msg("offset %lld was sound, and is lost", (long long)offset);
        if (!is_marker && next[pid_of[offset] - 100] != fate[offset])
            fail_msg("offset %lld no longer has fate %u", (long long)offset, fate[offset]);
        free(got);
    }
}

static void give_up_drawn_damage(struct broker *b)
{
    struct log_config c = config();
    log_set_first_dirty(t_log(b, 0, 0), !sl_rand_below(&b->rand, 3)); // as if it had been compacted
    for (int64_t base = 0; base < end;)
        base = damage_segment(b, base);
    c.give_up = (struct offset_range){.upto = end};
    log_set_config(t_log(b, 0, 0), &c);
    int64_t first = (int64_t)sl_rand_below(&b->rand, (uint64_t)end);
    for (int64_t i = 0; i < end; i++) {
        struct shard_fetch_part fp;
        free(t_fetch(b, 0, 0, (first + i) % end, 1, 0, &fp));
        if (fp.error)
            fiber_sleep(T_SECOND);
    }
    expect_same_fates(b);
}

static void outcomes_outlast_their_markers(void **state)
{
    static struct broker b;
    for (uint32_t seed = 1; seed <= sample_of(20, 400); seed++) {
        t_sim(&b, seed);
        b.cfg.compactor.bytes_per_second = 1e300;
        t_boot_ok(&b);
        t_run(&b, write_transactions);
        assert_int_equal(t_stop(&b), 0);
        t_boot_ok(&b);
        t_run(&b, give_up_drawn_damage);
        assert_int_equal(t_stop(&b), 0);
        t_down(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(over_restarts),
        T_SIM_ENTRY(after_upstream),
        T_SIM_ENTRY(marker_without_its_batches),
        T_BOTH_ENTRIES(front_goes),
        T_BOTH_ENTRIES(compacted),
        T_SIM_ENTRY(compaction_verifies),
        cmocka_unit_test(snapshot_older_than_compaction),
        T_SIM_ENTRY(truncation_into_compacted),
        T_SIM_ENTRY(snapshot_rebuilt_across_compacted),
        cmocka_unit_test(verification_beside_retention),
        T_SIM_ENTRY(retention_passes_verification),
        T_SIM_ENTRY(start_compares_sums),
        cmocka_unit_test(outcomes_outlast_their_markers),
        T_SIM_ENTRY(large_index_is_appended_to),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
