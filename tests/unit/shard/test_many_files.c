// One client gives a checkpoint very many files to sync, on a slow disk. A bulk producer then fills the journal. It and a producer
// of small batches must not be refused, and the latter must not wait long. All times are simulated.
#include "tests/rig/shard.h"

#include "engine/base/time_units.h"

enum { SMALL, BULK, FLOOD }; // topics
enum { SYNC_MS = 40, BULK_BATCHES = 60, PARTITIONS = 3000, ROLLING = 16, ROLLS = 150 };

static struct {
    uint32_t partitions, rounds; // of the flood
    uint32_t running;            // fibers
    bool ending;
    uint32_t refused, most_unfinished;
    uint64_t small_ns, bulk_ns; // the longest wait
} seen;

static void open_flood(struct broker *b, const struct log_config *c)
{
    struct t_call call;
    int32_t *list = calloc(seen.partitions, sizeof(*list));
    for (uint32_t i = 0; i < seen.partitions; i++)
        list[i] = (int32_t)i;
    sl_rand_bytes(&b->rand, b->topics[FLOOD].id.b, sizeof(b->topics[FLOOD].id.b));
    struct shard_open o = {.topic = "flood",
                           .topic_id = b->topics[FLOOD].id,
                           .partitions = list,
                           .n = seen.partitions,
                           .config = *c,
                           .owner = &call};
    t_ask(b, SHARD_OPEN, &o, &call);
    assert_int_equal(o.error, 0);
    free(list);
}

// One request with a tiny batch for each partition.
static void write_to_all(struct broker *b, int64_t timestamp)
{
    struct t_call call;
    struct shard_append_part *parts = calloc(seen.partitions, sizeof(*parts));
    for (uint32_t i = 0; i < seen.partitions; i++) {
        uint32_t n;
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 1, .timestamp = timestamp}, &n);
        parts[i] = (struct shard_append_part){
            .topic_id = b->topics[FLOOD].id, .partition = (int32_t)i, .records = batch, .bytes = (int32_t)n};
    }
    struct shard_append a = {
        .parts = parts, .n = seen.partitions, .acks = -1, .api_version = 9, .owner = &call};
    t_ask(b, SHARD_APPEND, &a, &call);
    for (uint32_t i = 0; i < seen.partitions; i++) {
        struct log_segments s;
        log_get_segments(t_log(b, FLOOD, (int32_t)i), &s);
        seen.most_unfinished = SL_MAX(seen.most_unfinished, s.n - 1 - s.finished);
        seen.refused += parts[i].error != 0;
        free(parts[i].records);
    }
    free(parts);
}

static void produce(struct broker *b, int topic, uint32_t bytes, uint64_t *longest)
{
    uint64_t began = reactor_now(b->r);
    seen.refused +=
        t_produce(b, topic, 0, &(struct t_spec){.records = 1, .value = bytes, .timestamp = 1}, NULL) != 0;
    *longest = SL_MAX(*longest, reactor_now(b->r) - began);
}

static void small_producer(void *arg)
{
    while (!seen.ending) {
        produce(arg, SMALL, 100, &seen.small_ns);
        fiber_sleep(20 * MS);
    }
    seen.running--;
}

static void keep_rolling(void *arg)
{
    for (int64_t round = seen.rounds; !seen.ending; round++)
        write_to_all(arg, 1 + 10 * round);
    seen.running--;
}

static void spawn(struct broker *b, fiber_fn fn)
{
    assert_non_null(fiber_spawn(b->r, fn, b, 0));
    seen.running++;
}

static void flood_then_fill(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, SMALL, "small", 1, &c), 0);
    assert_int_equal(t_open(b, BULK, "bulk", 1, &c), 0);
    c.segment_ms = 1;
    open_flood(b, &c);
    for (int64_t round = 0; round < seen.rounds; round++)
        write_to_all(b, 1 + 10 * round);
    spawn(b, small_producer);
    if (seen.rounds > 1)
        spawn(b, keep_rolling);
    uint64_t began = reactor_now(b->r), syncs = sim_world_stats(b->w)->syncs;
    for (int i = 0; i < BULK_BATCHES; i++)
        produce(b, BULK, 500000, &seen.bulk_ns);
    print_message(
        "%llu ms, %llu syncs, %u refused, %u unfinished; longest waits: small %llu ms, bulk %llu ms\n",
        (unsigned long long)((reactor_now(b->r) - began) / MS),
        (unsigned long long)(sim_world_stats(b->w)->syncs - syncs), seen.refused, seen.most_unfinished,
        (unsigned long long)(seen.small_ns / MS), (unsigned long long)(seen.bulk_ns / MS));
    seen.ending = true;
    while (seen.running)
        fiber_sleep(10 * MS);
    t_verify_all(b, false);
}

static void play(struct broker *b, uint32_t partitions, uint32_t rounds)
{
    struct sim_config c;
    memset(&seen, 0, sizeof(seen));
    seen.partitions = partitions;
    seen.rounds = rounds;
    sim_world_destroy(b->w);
    sim_config_default(&c, partitions);
    c.disk_sync = (struct sim_latency){SYNC_MS * MS, (SYNC_MS + 1) * MS, 0, 0};
    c.disk_requests_per_s = 3000;
    b->w = sim_world_create(&c);
    b->host = sim_host_create(b->w);
    b->cfg.bulk_logs = BULK_ALWAYS;
    b->cfg.tail_pool_bytes = 64 << 20;
    b->cfg.dirty_bytes = 16 << 20;
    b->cfg.writeback_age_ms = 30000;
    t_boot_ok(b);
    t_run(b, flood_then_fill);
    assert_int_equal(seen.refused, 0);
    assert_true(metrics_value(b->metrics, METRIC_CHECKPOINTS) > 0);
    assert_int_equal(t_stop(b), 0);
}

static void many_partitions(struct broker *b)
{
    play(b, PARTITIONS, 1);
    assert_in_range(seen.small_ns, 0, 1000 * MS);
    assert_in_range(seen.bulk_ns, 0, 8000 * MS);
}
T_SIM(many_partitions, 1)

static void many_segments(struct broker *b)
{
    play(b, ROLLING, ROLLS);
    assert_in_range(seen.most_unfinished, 1, 8);
    assert_in_range(seen.small_ns, 0, 3000 * MS);
}
T_SIM(many_segments, 2)

// More logs wait for sealing than can make room at a time.
static void many_rolling_logs(struct broker *b)
{
    b->cfg.files_max = 256;
    play(b, 100, 12);
    assert_in_range(seen.most_unfinished, 1, 8);
    assert_in_range(seen.small_ns, 0, 1000 * MS);
}
T_SIM(many_rolling_logs, 3)

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(many_partitions), T_SIM_ENTRY(many_segments),
                                       T_SIM_ENTRY(many_rolling_logs)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
