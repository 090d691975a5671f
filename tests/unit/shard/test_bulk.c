// Many logs made, and closed, under one sync of their file system (engine/log/journal/bulk.h).
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"

static uint64_t syncs(struct broker *b)
{
    return io_counter(b->io, IO_CTR_FSYNCS);
}

static void produce_some(struct broker *b, uint32_t parts)
{
    for (uint32_t i = 0; i < parts; i++) {
        struct t_spec s = {.records = 3, .value = 200 + 700 * i};
        assert_int_equal(t_produce(b, 0, (int)i, &s, NULL), 0);
    }
}

static struct log_config small(void)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 16384;
    return c;
}

static void made_part(struct broker *b)
{
    struct log_config c = small();
    uint64_t before = syncs(b);
    assert_int_equal(t_open(b, 0, "many", T_PARTS, &c), 0);
    // The file system, what empties the drive's cache, and the journal's files, which are made meanwhile: not two each.
    assert_in_range(syncs(b) - before, 2, 2 * T_PARTS - 1);
    before = syncs(b);
    assert_int_equal(t_open(b, 1, "few", 3, &c), 0);
    assert_in_range(syncs(b) - before, 7, 12); // each file and its directory, and the parent
    produce_some(b, T_PARTS);
    t_verify_all(b, false);
}

static void verify_part(struct broker *b)
{
    t_verify_all(b, false);
}

static void made_and_closed(struct broker *b)
{
    b->cfg.bulk_logs = 4;
    t_boot_ok(b);
    t_run(b, made_part);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    assert_int_equal(b->kind, STORE_CLEAN);
    t_run(b, verify_part);
    assert_int_equal(t_stop(b), 0);
}

T_BOTH(made_and_closed, 1)

static void open_part(struct broker *b)
{
    struct log_config c = small();
    assert_int_equal(t_open(b, 0, "many", T_PARTS, &c), 0);
}

static void fill_part(struct broker *b)
{
    produce_some(b, T_PARTS);
}

// The power goes as soon as the topic was made, or the stop was clean: both hold.
static void power_goes_behind(void **state)
{
    for (uint64_t seed = 1; seed <= sample_of(4, 20); seed++) {
        struct broker *b = malloc(sizeof(*b));
        t_sim(b, seed);
        b->cfg.bulk_logs = 1;
        t_boot_ok(b);
        t_run(b, open_part);
        t_crash(b, true);
        t_boot_ok(b);
        for (int i = 0; i < T_PARTS; i++)
            assert_non_null(t_log(b, 0, i));
        t_run(b, fill_part);
        assert_int_equal(t_stop(b), 0);
        sim_power_cut(b->host);
        t_boot_ok(b);
        assert_int_equal(b->kind, STORE_CLEAN);
        t_run(b, verify_part);
        assert_int_equal(t_stop(b), 0);
        t_down(b);
        free(b);
    }
}

// A sync that fails is not tried again: the directory is offline (S8).
static void refused_part(struct broker *b)
{
    struct log_config c = small();
    sim_world_faults(b->w)->eio_sync = 1000000;
    assert_int_equal(t_open(b, 0, "many", T_PARTS, &c), KERR_KAFKA_STORAGE_ERROR);
    sim_world_faults(b->w)->eio_sync = 0;
    assert_int_equal(t_open(b, 1, "again", T_PARTS, &c), KERR_KAFKA_STORAGE_ERROR);
}

static void a_failed_sync_is_the_end(struct broker *b)
{
    b->cfg.bulk_logs = 1;
    t_boot_ok(b);
    t_run(b, refused_part);
    assert_int_equal(t_stop(b), -EIO);
}
T_SIM(a_failed_sync_is_the_end, 3)

// ---- another program's write error ------------------------------------------------------------------------------------------
static void write_back_unsynced(struct broker *b)
{
    produce_some(b, T_PARTS);
    for (int i = 0; i < T_PARTS; i++)
        assert_int_equal(log_write_back(t_log(b, 0, i), false), 0);
    assert_true(log_has_unsynced(t_log(b, 0, 0)));
    fiber_sleep(T_SECOND / 10); // until the disk counts as one without commits
}

static void create_second(struct broker *b)
{
    struct log_config c = small();
    assert_int_equal(t_open(b, 1, "second", T_PARTS, &c), 0);
}

// It comes before a creation, a start and a clean shutdown. The power fails after each, so what was synced singly has to last.
static void old_error_ends_nothing(struct broker *b)
{
    b->cfg.bulk_logs = 1;
    t_boot_ok(b);
    t_run(b, open_part);
    t_run(b, write_back_unsynced);
    sim_disk_fail_other_write(b->host);
    t_run(b, create_second);
    t_crash(b, true);
    sim_disk_fail_other_write(b->host);
    t_boot_ok(b);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, write_back_unsynced);
    sim_disk_fail_other_write(b->host);
    assert_int_equal(t_stop(b), 0);
    sim_power_cut(b->host);
    t_boot_ok(b);
    assert_int_equal(b->kind, STORE_CLEAN);
    t_run(b, verify_part);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(old_error_ends_nothing, 8)

static void write_during_probe(void *store)
{
    while (!bulk_is_syncing(store))
        fiber_sleep(1000);
    bulk_note_unsynced(store);
    bulk_note_synced(store);
}

static void probe_beside_writers(struct broker *b)
{
    struct bulk bulk;
    fiber_sleep(T_SECOND);
    sim_disk_fail_other_write(b->host);
    bulk_note_unsynced(b->store);
    bulk_begin(&bulk, b->store, 1, 1);
    uint64_t before = syncs(b);
    assert_false(bulk_enter(&bulk, BULK_PROBE_OR_END));
    assert_int_equal(syncs(b), before);
    bulk_note_synced(b->store);
    bulk_begin(&bulk, b->store, 1, 1);
    assert_non_null(fiber_spawn(b->r, write_during_probe, b->store, 0));
    assert_false(bulk_enter(&bulk, BULK_PROBE_OR_END));
    assert_int_equal(store_failed(b->store), -EIO);
}

// There is no probe beside unsynced bytes, and one that fails is fatal if any were written meanwhile (S8).
static void probe_passes_over_no_loss(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, probe_beside_writers);
    t_crash(b, false);
}
T_SIM(probe_passes_over_no_loss, 9)

// ---- beside commits ---------------------------------------------------------------------------------------------------------
enum { WIDE = 600, MS = 1000 * 1000 };
static const struct sl_uuid WIDE_ID = {{9}};

struct producer {
    struct broker *b;
    uint64_t after_ns;
    bool stops, stopped;
};

static void producer(void *arg)
{
    struct producer *x = arg;
    fiber_sleep(x->after_ns);
    while (!x->stops)
        assert_int_equal(t_produce(x->b, 0, 0, &(struct t_spec){.records = 1, .value = 100}, NULL), 0);
    x->stopped = true;
}

// Creates or deletes a wide topic, beside a producer that begins after `after_ns`. Returns how long that took.
static uint64_t manage_wide(struct broker *b, uint16_t op, uint64_t after_ns)
{
    int32_t list[WIDE];
    struct t_call call;
    struct producer x = {.b = b, .after_ns = after_ns};
    for (int32_t i = 0; i < WIDE; i++)
        list[i] = i;
    struct shard_open o = {.topic = "wide",
                           .topic_id = WIDE_ID,
                           .partitions = list,
                           .n = WIDE,
                           .config = small(),
                           .owner = &call};
    struct shard_delete d = {.topic_id = WIDE_ID, .partitions = list, .n = WIDE, .owner = &call};
    assert_non_null(fiber_spawn(b->r, producer, &x, 0));
    fiber_sleep(100 * MS);
    uint64_t began = reactor_now(b->r);
    t_ask(b, op, op == SHARD_OPEN ? (void *)&o : &d, &call);
    uint64_t took = reactor_now(b->r) - began;
    assert_int_equal(o.error | d.error, 0);
    for (x.stops = true; !x.stopped;)
        fiber_sleep(MS);
    return took;
}

static void create_on_idle_disk(struct broker *b)
{
    open_part(b);
    uint64_t before = syncs(b);
    manage_wide(b, SHARD_OPEN, T_SECOND);
    assert_in_range(syncs(b) - before, 2, 20);
}

static void one_sync_without_commits(struct broker *b)
{
    b->cfg.bulk_logs = 64;
    t_boot_ok(b);
    t_run(b, create_on_idle_disk);
    t_crash(b, false);
}
T_SIM(one_sync_without_commits, 4)

// The producer alone takes more requests than the disk is said to have, so only the floor is left.
static void manage_on_saturated_disk(struct broker *b)
{
    open_part(b);
    while (b->s->env.sched.disk->flying) // the next line forgets those transfers
        fiber_sleep(MS / 10);
    disk_init(b->s->env.sched.disk, 0, 200);
    uint64_t before = syncs(b);
    assert_in_range(manage_wide(b, SHARD_OPEN, 0), 300 * MS, 4 * T_SECOND);
    assert_true(syncs(b) - before >= 2 * WIDE); // none was left to a syncfs
    assert_in_range(manage_wide(b, SHARD_DELETE, 0), 100 * MS, 4 * T_SECOND);
    assert_true(metric_get(b->metrics, METRIC_DISK_REQUESTS_DELETION) >= WIDE);
}

static void commits_go_first(struct broker *b)
{
    b->cfg.bulk_logs = 64;
    t_boot_ok(b);
    t_run(b, manage_on_saturated_disk);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(commits_go_first, 5)

static void create_until_commits_begin(struct broker *b)
{
    open_part(b);
    uint64_t before = syncs(b);
    manage_wide(b, SHARD_OPEN, 101 * MS + sl_rand_below(&b->rand, MS));
    assert_true(syncs(b) - before >= 2 * WIDE);
}

// Those that were made in bulk before the commits began are as durable as the rest.
static void commits_begin_meanwhile(struct broker *b)
{
    char path[64], text[64];
    b->cfg.bulk_logs = 64;
    t_boot_ok(b);
    t_run(b, create_until_commits_begin);
    t_crash(b, true);
    for (int i = 0; i < WIDE; i++) {
        snprintf(path, sizeof(path), "/data/wide-%d/partition.metadata", i);
        assert_true(sim_disk_read(b->host, path, 0, text, sizeof(text)) > 20);
        assert_memory_equal(text, "version: 0", strlen("version: 0"));
    }
}
T_SIM(commits_begin_meanwhile, 6)

static void end_bulk(void *bulk)
{
    assert_int_equal(bulk_end(bulk), 0);
}

// As if another program had left gigabytes to write.
static void produce_beside_long_syncfs(struct broker *b)
{
    struct bulk bulk;
    const struct t_spec spec = {.records = 1, .value = 6000};
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    for (int i = 0; i < 3; i++)
        assert_int_equal(t_produce(b, 0, 0, &spec, NULL), 0);
    fiber_sleep(T_SECOND);
    bulk_begin(&bulk, b->store, 1, 1);
    assert_true(bulk_enter(&bulk, BULK_NO_PROBE));
    sim_disk_slow_drive(b->host, 0, 10 * T_SECOND);
    assert_non_null(fiber_spawn(b->r, end_bulk, &bulk, 0));
    fiber_sleep(MS);
    sim_disk_slow_drive(b->host, 0, 0);
    uint64_t began = reactor_now(b->r);
    for (int i = 0; i < 20; i++)
        assert_int_equal(t_produce(b, 0, 0, &spec, NULL), 0);
    assert_in_range(reactor_now(b->r) - began, 0, T_SECOND);
    assert_true(bulk.on);
    while (bulk.on)
        fiber_sleep(100 * MS);
}

static void no_response_waits_for_syncfs(struct broker *b)
{
    b->cfg.direct = (struct direct_config){.min = 1, .flying = 64};
    t_boot_ok(b);
    t_run(b, produce_beside_long_syncfs);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(no_response_waits_for_syncfs, 7)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(made_and_closed),
        cmocka_unit_test(power_goes_behind),
        T_SIM_ENTRY(a_failed_sync_is_the_end),
        T_SIM_ENTRY(old_error_ends_nothing),
        T_SIM_ENTRY(probe_passes_over_no_loss),
        T_SIM_ENTRY(one_sync_without_commits),
        T_SIM_ENTRY(commits_go_first),
        T_SIM_ENTRY(commits_begin_meanwhile),
        T_SIM_ENTRY(no_response_waits_for_syncfs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
