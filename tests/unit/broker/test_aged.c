// An aged node: what its work costs must not grow with what it stores, and short work must not wait for long work.
//
// A seed draws a node with N segments in each log, and one with 10 N. Each is taken through the same steps, alone and beside each kind of
// long work, which is throttled so that it outlasts them. A test bounds the growth of one step. SLUICE_TEST_VERBOSE prints all costs.
#include "aged_node.h"
#include "memory_store.h"

#include "engine/shard/background/move.h"
#include "tests/rig/meta.h"
#include "tests/unit/base/sample.h"

enum {
    SEGMENT_BYTES = 8192,
    VALUE_MAX = 3000,
    LARGE_VALUE_MAX = 60000,
    TICK_MS = 10,
    CHECK_MS = 1000,
    SEEDS_MAX = 6
};
#define THROTTLE "2000" // bytes a second

// `events` is searched by time; `table` is compacted; `ledger` and `tiered` expire; `archive` is what the long work is done on.
enum { EVENTS = 4, TABLE = EVENTS, LEDGER, ARCHIVE, TIERED, LOGS };
static const char *const TOPIC_OF[LOGS] = {"events", "events", "events",  "events",
                                           "table",  "ledger", "archive", "tiered"};

enum step {
    CLEAN_START,
    LOOKUP,
    NEXT_LOOKUP,
    PRODUCE,
    TIERED_EXPIRY,
    EXPIRY,
    QUIET,
    CRASH_START,
    AFTER_CRASH,
    STOP,
    STEPS
};
static const char *const STEP_NAMES[STEPS] = {"clean start",   "first lookup", "next lookup", "produce",
                                              "tiered expiry", "expiry",       "quiet time",  "crash start",
                                              "after crash",   "stop"};
enum work { NOTHING, COMPACTION, REPAIR, SCRUB, UPLOAD, MOVE, WORKS };

struct node {
    struct rig r;
    struct sl_rand rand;
    uint32_t segments; // of each log
    int64_t first_ms;  // a record's timestamp is TICK_MS for each offset after that
    uint32_t value_max;
    int64_t ends[LOGS];
    int64_t stored; // bytes
    enum work work;
};

// ---- records ------------------------------------------------------------------------------------------------------------------
static int32_t partition_of(int log)
{
    return log < EVENTS ? log : 0;
}

static int64_t time_at(const struct node *n, int64_t offset)
{
    return n->first_ms + offset * TICK_MS;
}

// Returns about the bytes that it wrote. Some records are in a transaction that is aborted.
static int64_t produce(struct node *n, int log)
{
    static const uint8_t VALUE[LARGE_VALUE_MAX];
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    uint64_t key = sl_rand_below(&n->rand, 40 * (uint64_t)n->segments);
    size_t bytes = sl_rand_range(&n->rand, n->value_max / 3, n->value_max);
    if (!n->ends[log] || sl_rand_chance(&n->rand, 1, 24)) {
        o.transactional = true;
        o.producer_id = 1;
        o.producer_epoch = 0;
        o.base_sequence = 0;
    }
    assert_int_equal(batch_builder_append(&b, time_at(n, n->ends[log]), record_bytes_make(&key, sizeof(key)),
                                          record_bytes_make(VALUE, bytes), NULL, 0),
                     0);
    n->ends[log] = node_append(&n->r, TOPIC_OF[log], partition_of(log), &b, &o) + 1;
    if (o.transactional) {
        b = (struct batch_builder){0};
        o.control = true;
        o.base_sequence = -1;
        assert_int_equal(batch_builder_end_txn(&b, time_at(n, n->ends[log]), false, 1), 0);
        n->ends[log] = node_append(&n->r, TOPIC_OF[log], partition_of(log), &b, &o) + 1;
    }
    return (int64_t)bytes + BATCH_HEADER_SIZE;
}

static int64_t fill(struct node *n, int log, uint32_t segments)
{
    int64_t bytes = 0;
    while (bytes < (int64_t)segments * SEGMENT_BYTES)
        bytes += produce(n, log);
    return bytes;
}

static uint64_t metric(const struct node *n, enum metric_id id)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < RIG_REACTORS; i++)
        sum += metrics_value(reactor_metrics(reactor_group_get(n->r.g, i)), id);
    return sum;
}

// ---- ageing -------------------------------------------------------------------------------------------------------------------
static const char *const SETTINGS[] = {"log.segment.bytes",
                                       "8192",
                                       "log.index.interval.bytes",
                                       "2048",
                                       "log.retention.check.interval.ms",
                                       "1000",
                                       "log.cleaner.backoff.ms",
                                       "1000",
                                       "log.cleaner.dedupe.buffer.size",
                                       "1048576",
                                       "remote.log.manager.task.interval.ms",
                                       "1000",
                                       "sluice.scrub.interval.ms",
                                       "0",
                                       NULL};

static void age(struct rig *r, void *node)
{
    struct node *n = node;
    char kept[24];
    n->first_ms = sim_wall_ms(r->w) - 3600000;
    for (int log = EVENTS - 1; log < LOGS; log++)
        assert_int_equal(rig_create(r, TOPIC_OF[log], log < EVENTS ? EVENTS : 1, NULL), KERR_NONE);
    node_alter(r, "archive", PAIRS("segment.bytes", "33554432")); // a repair works on one segment
    n->value_max = LARGE_VALUE_MAX;
    (void)fill(n, ARCHIVE, (16 << 20) / SEGMENT_BYTES);
    n->value_max = VALUE_MAX;
    node_alter(r, "archive", PAIRS("segment.bytes", "8192"));
    for (int log = 0; log < LOGS; log++)
        n->stored += fill(n, log, log == TIERED ? 2 : n->segments);
    (void)snprintf(kept, sizeof(kept), "%u", (n->segments - 1) * SEGMENT_BYTES);
    node_alter(r, "ledger", PAIRS("retention.bytes", kept));
    node_alter(r, "table", PAIRS("cleanup.policy", "compact"));
    assert_true(NODE_AWAIT(r, metric(n, METRIC_COMPACTIONS) > 0));
}

static void count_segment(void *count, const char *path, uint64_t size)
{
    *(int64_t *)count += !strcmp(path + strlen(path) - 4, ".log");
}

// ---- long work ----------------------------------------------------------------------------------------------------------------
static void await_metric(struct node *n, enum metric_id id)
{
    assert_true(NODE_AWAIT(&n->r, metric(n, id) > 0));
}

static void begin_compaction(struct node *n)
{
    node_alter(&n->r, "archive", PAIRS("cleanup.policy", "compact"));
    await_metric(n, METRIC_DISK_BYTES_COMPACTION);
}

static void begin_upload(struct node *n)
{
    node_alter(&n->r, "archive", PAIRS("remote.storage.enable", "true"));
    node_alter(&n->r, "tiered", PAIRS("remote.storage.enable", "true", "retention.bytes", "8192"));
    await_metric(n, METRIC_DISK_BYTES_UPLOAD);
    fiber_sleep(2 * RIG_SEC); // its first pass over a segment is not throttled
}

// The upload meets a damaged record, which the operator has given up.
static void begin_repair(struct node *n)
{
    assert_int_equal(sim_disk_poke(n->r.h, "/data/archive-0/00000000000000000000.log", 500, "rot", 3), 0);
    node_alter(&n->r, "archive", PAIRS("sluice.damage.give.up", "0:0-100"));
    begin_upload(n);
    await_metric(n, METRIC_SEGMENTS_DAMAGED);
}

static void begin_scrub(struct node *n)
{
    await_metric(n, METRIC_DISK_BYTES_SCRUB);
}

static void begin_move(struct node *n)
{
    struct shard_move_part part = {.topic_id = node_topic_id(&n->r, "archive"), .dir = 1};
    rig_ask(&n->r, SHARD_MOVE, &(struct shard_move){.parts = &part, .n = 1});
    assert_int_equal(part.error, KERR_NONE);
    await_metric(n, METRIC_DISK_BYTES_MOVE);
}

static const struct {
    const char *name;
    void (*begin)(struct node *n); // returns when it is under way; it goes on by itself after a restart
    const char *const *settings;
} WORK[WORKS] = {
    [NOTHING] = {"nothing"},
    [COMPACTION] = {"a compaction", begin_compaction, PAIRS("log.cleaner.io.max.bytes.per.second", THROTTLE)},
    [REPAIR] = {"a repair", begin_repair,
                PAIRS("log.cleaner.io.max.bytes.per.second", "1",
                      "remote.log.manager.copy.max.bytes.per.second", THROTTLE,
                      "remote.log.storage.system.enable", "true")},
    [SCRUB] = {"a scrub", begin_scrub, PAIRS("sluice.scrub.interval.ms", "1200000")},
    [UPLOAD] = {"an upload", begin_upload,
                PAIRS("remote.log.storage.system.enable", "true",
                      "remote.log.manager.copy.max.bytes.per.second", THROTTLE)},
    [MOVE] = {"a move", begin_move,
              PAIRS("log.dirs", "/data,/more", "replica.alter.log.dirs.io.max.bytes.per.second", THROTTLE)},
};

static void begin_work(struct rig *r, void *node)
{
    struct node *n = node;
    if (WORK[n->work].begin)
        WORK[n->work].begin(n);
}

// ---- short work ---------------------------------------------------------------------------------------------------------------
// One request for all partitions, each near its end.
static void look_up(struct rig *r, void *node)
{
    struct node *n = node;
    struct shard_offset_part parts[EVENTS];
    int64_t wanted[EVENTS];
    for (int i = 0; i < EVENTS; i++) {
        wanted[i] = n->ends[i] - (int64_t)sl_rand_range(&n->rand, 1, 20);
        parts[i] = (struct shard_offset_part){.topic_id = node_topic_id(r, "events"),
                                              .partition = i,
                                              .timestamp = time_at(n, wanted[i]) - 1,
                                              .current_leader_epoch = -1};
    }
    rig_ask(r, SHARD_LIST_OFFSETS, &(struct shard_offsets){.parts = parts, .n = EVENTS});
    for (int i = 0; i < EVENTS; i++) {
        assert_int_equal(parts[i].error, KERR_NONE);
        assert_int_equal(parts[i].offset, wanted[i]);
    }
}

static void produce_to_all(struct rig *r, void *node)
{
    for (int log = 0; log < LOGS; log++)
        (void)produce(node, log);
}

// Their files are pending deletions afterwards.
static void expire_segments(struct node *n, int log)
{
    int64_t end = n->ends[log], start = node_ends(&n->r, TOPIC_OF[log], 0).log_start;
    (void)fill(n, log, 4);
    (void)NODE_AWAIT(&n->r, node_ends(&n->r, TOPIC_OF[log], 0).log_start > (log == TIERED ? end : start));
}

static void expire_ledger(struct rig *r, void *node)
{
    expire_segments(node, LEDGER);
}

static void expire_tiered(struct rig *r, void *node)
{
    if (r->bucket)
        expire_segments(node, TIERED);
}

static void rest(struct rig *r, void *node)
{
    fiber_sleep(4 * CHECK_MS * MS);
}

static void keep_producing(struct rig *r, void *node)
{
    struct node *n = node;
    for (;;) {
        (void)produce(n, (int)sl_rand_below(&n->rand, LOGS));
        fiber_sleep(sl_rand_below(&n->rand, 50 * MS));
    }
}

static void check_ends(struct rig *r, void *node)
{
    struct node *n = node;
    for (int log = 0; log < LOGS; log++)
        assert_in_range(node_ends(r, TOPIC_OF[log], partition_of(log)).durable_end - n->ends[log], 0, 1);
}

// ---- measuring ----------------------------------------------------------------------------------------------------------------
struct measured {
    int64_t segments, bytes;
    struct cost of[WORKS][STEPS];
};

static void start_and_work(struct node *n, struct cost *of)
{
    struct rig *r = &n->r;
    of[CLEAN_START] = node_start(r);
    (void)node_run(r, begin_work, n);
    of[LOOKUP] = node_run(r, look_up, n);
    of[NEXT_LOOKUP] = node_run(r, look_up, n);
    of[PRODUCE] = node_run(r, produce_to_all, n);
    of[QUIET] = node_run(r, rest, n); // periodic work has met the long work by then
    of[TIERED_EXPIRY] = node_run(r, expire_tiered, n);
    of[EXPIRY] = node_run(r, expire_ledger, n);
}

static void work_and_stop(struct node *n, struct cost *of)
{
    start_and_work(n, of);
    rig_stop(&n->r);
}

static void take_steps(struct node *n, struct cost *of)
{
    struct rig *r = &n->r;
    rig_ignore_leaks(true);
    start_and_work(n, of);
    rig_launch(r, keep_producing, n);
    (void)sim_run(r->w, sl_rand_below(&n->rand, 2 * CHECK_MS * MS), NULL, NULL);
    rig_kill(r, sl_rand_chance(&n->rand, 1, 2));
    rig_ignore_leaks(false);
    of[CRASH_START] = node_start(r);
    of[AFTER_CRASH] = node_run(r, rest, n);
    (void)node_run(r, check_ends, n);
    struct cost before = cost_now(r);
    rig_stop(r);
    of[STOP] = cost_since(r, before);
}

static void measure(uint64_t seed, uint32_t times, void (*steps)(struct node *, struct cost *),
                    struct measured *out)
{
    struct node aged = {0};
    sl_rand_seed(&aged.rand, seed);
    aged.segments = times * (uint32_t)sl_rand_range(&aged.rand, 12, 18);
    node_new(&aged.r, seed);
    node_configure(&aged.r, SETTINGS, NULL);
    (void)node_start(&aged.r);
    (void)node_run(&aged.r, age, &aged);
    rig_stop(&aged.r);
    sim_disk_walk(aged.r.h, "/data", count_segment, &out->segments);
    out->bytes = aged.stored;
    node_slow_disk(&aged.r);
    for (enum work w = 0; w < WORKS; w++) {
        struct node n = aged;
        n.work = w;
        sl_rand_seed(&n.rand, seed * WORKS + w);
        n.r.h = sim_host_clone(aged.r.h);
        n.r.cfg = NULL;
        n.r.bucket = w == UPLOAD || w == REPAIR ? memory_store_open() : NULL;
        node_configure(&n.r, SETTINGS, WORK[w].settings);
        steps(&n, out->of[w]);
        if (n.r.bucket)
            bucket_close(n.r.bucket);
        config_free(n.r.cfg);
        sim_host_destroy(n.r.h);
    }
    rig_end(&aged.r);
}

static struct measured young[SEEDS_MAX], old[SEEDS_MAX];
static unsigned seeds;

static void print_costs(unsigned i)
{
    printf("seed %u: %lld and %lld segments; reads, KiB and ms of each\n", i + 1,
           (long long)young[i].segments, (long long)old[i].segments);
    for (enum step s = 0; s < STEPS; s++)
        for (enum work w = 0; w < WORKS; w++) {
            struct cost a = young[i].of[w][s], b = old[i].of[w][s];
            printf("  %-13s beside %-12s %5lld %5lld  %6lld %6lld  %6lld %6lld\n", STEP_NAMES[s],
                   WORK[w].name, (long long)a.reads, (long long)b.reads, (long long)a.bytes >> 10,
                   (long long)b.bytes >> 10, (long long)a.ms, (long long)b.ms);
        }
}

static void takes_all_steps(void **state)
{
    for (unsigned i = 0; i < sample_of(1, SEEDS_MAX); i++) {
        measure(i + 1, 1, take_steps, &young[i]);
        measure(i + 1, 10, take_steps, &old[i]);
        if (getenv("SLUICE_TEST_VERBOSE"))
            print_costs(i);
    }
    seeds = sample_of(1, SEEDS_MAX);
}

// Only a run that is not killed shows what its long work leaks.
static void stops_during_long_work(void **state)
{
    struct measured unused = {0};
    measure(1, 1, work_and_stop, &unused);
}

// ---- bounds -------------------------------------------------------------------------------------------------------------------
struct bound {
    enum step step;
    double reads, ms; // more for each added segment
    double bytes;     // more for each added byte
    int64_t most_ms;  // of the older node
    unsigned beside;  // bits of enum work; 0: all
};

static bool exceeds(const char *what, unsigned i, const struct bound *b, enum work w, double is, double most)
{
    if (is > most)
        print_error("seed %u: %s beside %s: %.3f %s, and the bound is %.3f\n", i + 1, STEP_NAMES[b->step],
                    WORK[w].name, is, what, most);
    return is > most;
}

static void check_bound(void **bound)
{
    const struct bound *b = *bound;
    unsigned broken = 0;
    assert_true(seeds > 0);
    for (unsigned i = 0; i < seeds; i++) {
        double segments = (double)(old[i].segments - young[i].segments);
        double bytes = (double)(old[i].bytes - young[i].bytes);
        for (enum work w = 0; w < WORKS; w++) {
            struct cost x = young[i].of[w][b->step], y = old[i].of[w][b->step];
            if (b->beside && !(b->beside & 1u << w))
                continue;
            broken += exceeds("reads a segment", i, b, w, (double)(y.reads - x.reads) / segments, b->reads);
            if (w != COMPACTION && w != REPAIR && w != UPLOAD) // these read megabytes at a time
                broken += exceeds("bytes a byte", i, b, w, (double)(y.bytes - x.bytes) / bytes, b->bytes);
            broken += exceeds("ms a segment", i, b, w, (double)(y.ms - x.ms) / segments, b->ms);
            broken += exceeds("ms", i, b, w, (double)y.ms, (double)b->most_ms);
        }
    }
    assert_int_equal(broken, 0);
}

#define BOUND(name, ...)                                                                                     \
    {                                                                                                        \
#name, check_bound, NULL, NULL, &(struct bound)                                                      \
        {                                                                                                    \
            __VA_ARGS__                                                                                      \
        }                                                                                                    \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(takes_all_steps),
        cmocka_unit_test(stops_during_long_work),
        BOUND(clean_start, CLEAN_START, .reads = 0.5, .ms = 0.5, .bytes = 0.05, .most_ms = 2000),
        // Four segments in seven are searched, and each costs a few reads, since its time entry is verified (S10). Several are in flight.
        BOUND(first_lookup, LOOKUP, .reads = 3, .ms = 0.7, .bytes = 0.5, .most_ms = 1000),
        BOUND(next_lookup, NEXT_LOOKUP, .reads = 0.1, .ms = 0.05, .bytes = 0.02, .most_ms = 50),
        BOUND(produce, PRODUCE, .reads = 0.05, .ms = 0.05, .bytes = 0.01, .most_ms = 200),
        BOUND(tiered_expiry, TIERED_EXPIRY, .reads = 0.25, .ms = 2, .bytes = 0.25, .most_ms = 3 * CHECK_MS),
        BOUND(expiry, EXPIRY, .reads = 0.25, .ms = 2, .bytes = 0.05, .most_ms = 5 * CHECK_MS),
        BOUND(checks, QUIET, .reads = 0.01, .ms = 0.01, .bytes = 0.01, .most_ms = 5 * CHECK_MS,
              .beside = 1u << NOTHING),
        BOUND(crash_start, CRASH_START, .reads = 0.5, .ms = 0.6, .bytes = 0.05, .most_ms = 2000),
        BOUND(after_crash, AFTER_CRASH, .reads = 0.05, .ms = 0.01, .bytes = 0.01, .most_ms = 5 * CHECK_MS,
              .beside = 1u << NOTHING),
        BOUND(stop, STOP, .reads = 0.05, .ms = 1.5, .bytes = 0.01, .most_ms = 3000),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
