// The direct path (engine/log/direct.h): large batches in the segment alone, through every kind of end; what is damaged there
// and not confirmed ends the log, what is confirmed refuses the start.
#include "tests/rig/shard.h"

enum { BIG = 100 * 1000 };

static void direct_on(struct broker *b)
{
    b->cfg.direct = (struct direct_config){.min = 64 << 10, .flying = 2};
}

static int16_t append_to(struct broker *b, int32_t partition, uint32_t bytes, int64_t timestamp)
{
    struct t_append x;
    struct t_spec s = {.records = 1, .value = bytes, .timestamp = timestamp};
    uint32_t n;
    uint8_t *batch = t_batch(b, &s, &n);
    t_append_start(b, &x, 0, partition, batch, n, 1, -1);
    return t_append_end(b, &x);
}

static int16_t append(struct broker *b, uint32_t bytes, int64_t timestamp)
{
    return append_to(b, 0, bytes, timestamp);
}

// Several in flight, so that they come in one range.
static void burst(struct broker *b, uint32_t n, uint32_t bytes)
{
    struct t_append x[16];
    for (uint32_t i = 0; i < n; i++) {
        struct t_spec s = {.records = 3, .value = bytes / 3, .timestamp = 1 + i};
        uint32_t size;
        uint8_t *batch = t_batch(b, &s, &size);
        t_append_start(b, &x[i], 0, 0, batch, size, 3, -1);
    }
    for (uint32_t i = 0; i < n; i++)
        assert_int_equal(t_append_end(b, &x[i]), 0);
}

static void large_and_small(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 4 << 20; // a roll, behind which batches go inline for a moment
    assert_int_equal(t_open(b, 0, "big", 1, &c), 0);
    for (int i = 0; i < 12; i++) {
        burst(b, 1 + (uint32_t)i, i % 4 == 3 ? 700 : BIG);
        assert_int_equal(append(b, 500, 100 + i), 0);
    }
    t_verify_all(b, true);
}

static void verify(struct broker *b)
{
    t_verify_all(b, true);
    burst(b, 3, BIG);
    t_verify_all(b, true);
}

// Most bytes go around the journal, are served, and are there after each kind of end.
static void around_the_journal(struct broker *b)
{
    direct_on(b);
    t_boot_ok(b);
    t_run(b, large_and_small);
    const struct journal_stats *st = journal_get_stats(b->s->journal);
    assert_true(st->direct_bytes > 35 * BIG && st->inline_bytes < st->direct_bytes / 2);
    for (int i = 0; i < 3; i++) {
        if (i == 1)
            assert_int_equal(t_stop(b), 0);
        else
            t_crash(b, i == 2);
        t_boot_ok(b);
        t_run(b, verify);
    }
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(around_the_journal, 7)

// ---- batches of Java's default size ----------------------------------------------------------------------------------------
enum { DEFAULT_BATCH = 16 * 1000, BURSTS = 40 };

static const struct journal_stats *stats_of(const struct broker *b)
{
    return journal_get_stats(b->s->journal);
}

static void one_at_a_time(struct broker *b)
{
    for (int i = 0; i < 30; i++)
        assert_int_equal(append(b, DEFAULT_BATCH, 1), 0);
}

static void backlog_comes_and_goes(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    assert_int_equal(t_open(b, 0, "big", 1, &c), 0);
    one_at_a_time(b);
    assert_int_equal(stats_of(b)->direct_bytes, 0);
    uint64_t before = stats_of(b)->inline_bytes;
    for (int i = 0; i < BURSTS; i++)
        burst(b, 16, DEFAULT_BATCH);
    assert_in_range(stats_of(b)->inline_bytes - before, 0, BURSTS * 16 * DEFAULT_BATCH / 6);
    one_at_a_time(b);
    before = stats_of(b)->direct_bytes;
    one_at_a_time(b);
    assert_int_equal(stats_of(b)->direct_bytes, before);
}

// After the load and a power failure every batch is there, and recovery has not gone to the disk for each of them.
static void recovers_in_few_requests(struct broker *b, void (*load)(struct broker *))
{
    b->cfg.journal.file_bytes = b->cfg.journal.first_file_bytes = 8 << 20; // no checkpoint
    t_boot_ok(b);
    t_run(b, load);
    t_crash(b, true);
    const struct sim_stats *st = sim_world_stats(b->w);
    uint64_t requests = st->reads + st->writes;
    t_boot_ok(b);
    assert_in_range(st->reads + st->writes - requests, 0, BURSTS * 16 / 4);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}

// They are written once while they queue for the disk, and go through the journal while they do not.
static void default_batches(struct broker *b)
{
    direct_on(b);
    recovers_in_few_requests(b, backlog_comes_and_goes);
}
T_SIM(default_batches, 8)

// ---- batches that are smaller than a block ---------------------------------------------------------------------------------
enum { SMALL_BATCH = 1500 };

static void small_bursts(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    assert_int_equal(t_open(b, 0, "big", 1, &c), 0);
    for (int i = 0; i < BURSTS; i++)
        burst(b, 16, SMALL_BATCH);
    assert_in_range(stats_of(b)->inline_bytes, 0, BURSTS * 16 * SMALL_BATCH / 4);
    t_verify_all(b, true);
}

// Together they are written once too.
static void small_batches(struct broker *b)
{
    b->cfg.direct = (struct direct_config){.min = 1, .flying = 2};
    recovers_in_few_requests(b, small_bursts);
}
T_SIM(small_batches, 9)

enum { TOPICS = 3, LOGS = TOPICS * T_PARTS };

// Appends to so many logs while two slow groups hold the journal's slots. Returns how many ranges have started by then.
static uint32_t started_behind_slow_groups(struct broker *b, uint32_t logs)
{
    struct t_append x[LOGS];
    fiber_sleep(T_SECOND);
    sim_disk_slow_drive(b->host, 0, T_SECOND / 10);
    for (uint32_t i = 0; i < logs; i++) {
        uint32_t size;
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 3 * IO_BLOCK}, &size);
        t_append_start(b, &x[i], (int)(i % TOPICS), (int32_t)(i % T_PARTS), batch, size, 1, -1);
        if (i < 2 || i == logs - 1)
            fiber_sleep(T_SECOND / 40);
    }
    uint32_t started = b->s->env.direct.flying;
    sim_disk_slow_drive(b->host, 0, 0);
    for (uint32_t i = 0; i < logs; i++)
        assert_int_equal(t_append_end(b, &x[i]), 0);
    return started;
}

static void few_and_many_logs(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    for (int t = 0; t < TOPICS; t++)
        assert_int_equal(t_open(b, t, (const char *[]){"a", "b", "c"}[t], T_PARTS, &c), 0);
    (void)started_behind_slow_groups(b, LOGS); // allocates the segments
    assert_int_equal(started_behind_slow_groups(b, 5), 5);
    assert_int_equal(started_behind_slow_groups(b, LOGS), 2);
    t_verify_all(b, true);
}

// Only while many are open: a few would lose more time than they save bytes.
static void small_ranges_start_with_their_group(struct broker *b)
{
    b->cfg.direct = (struct direct_config){.min = 1, .flying = 64};
    t_boot_ok(b);
    t_run(b, few_and_many_logs);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(small_ranges_start_with_their_group, 10)

static void two_halves(struct broker *b)
{
    struct t_append x[2];
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    assert_int_equal(t_open(b, 0, "big", 1, &c), 0);
    for (int i = 0; i < 12; i++) // until space is allocated well ahead
        assert_int_equal(append(b, BIG, 1), 0);
    fiber_sleep(T_SECOND);
    sim_disk_slow_drive(b->host, 0, T_SECOND / 10);
    for (uint32_t i = 0; i < 2; i++) {
        uint32_t size;
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = BIG}, &size);
        t_append_start(b, &x[i], 0, 0, batch, size, 1, -1);
        fiber_sleep(T_SECOND / 40);
    }
    assert_int_equal(b->s->env.direct.flying, 2);
    sim_disk_slow_drive(b->host, 0, 0);
    for (uint32_t i = 0; i < 2; i++)
        assert_int_equal(t_append_end(b, &x[i]), 0);
    t_verify_all(b, true);
}

// If the second waited, it could not grow, and the two would take turns for good.
static void the_halves_of_a_window_are_written_together(struct broker *b)
{
    b->cfg.direct = (struct direct_config){.min = 1, .flying = 64};
    t_boot_ok(b);
    t_run(b, two_halves);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(the_halves_of_a_window_are_written_together, 4)

static uint64_t timed_appends(struct broker *b, int32_t partition, int count)
{
    uint64_t began = reactor_now(b->r);
    for (int i = 0; i < count; i++)
        assert_int_equal(append_to(b, partition, BIG, 1), 0);
    return reactor_now(b->r) - began;
}

static void after_a_slow_write(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 64 << 20;
    assert_int_equal(t_open(b, 0, "big", 2, &c), 0);
    (void)timed_appends(b, 0, 10);
    uint64_t usual = timed_appends(b, 1, 10);
    sim_disk_slow_drive(b->host, 0, T_SECOND);
    (void)timed_appends(b, 0, 1);
    sim_disk_slow_drive(b->host, 0, 0);
    assert_in_range(timed_appends(b, 1, 10), 0, 2 * usual);
}

// S7. Commit groups stay open for as long as a range takes, which must be a range of the same log.
static void a_slow_write_delays_no_other_log(struct broker *b)
{
    direct_on(b);
    t_boot_ok(b);
    t_run(b, after_a_slow_write);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_slow_write_delays_no_other_log, 4)

// ---- damage --------------------------------------------------------------------------------------------------------------
static const char damaged_path[] = "/data/big-0/00000000000000000000.log";

static void three(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "big", 1, &c), 0);
    for (int i = 0; i < 3; i++)
        assert_int_equal(append(b, BIG, i + 1), 0);
}

static void count(struct broker *b)
{
    struct log_ends e;
    log_get_ends(shard_find(b->s, &b->topics[0].id, 0)->log, &e);
    assert_int_equal(e.appended_end, 2);
    b->topics[0].parts[0].n = 2;
    t_verify_all(b, true);
    assert_int_equal(append(b, BIG, 9), 0);
    assert_int_equal(append(b, 10, 10), 0);
    t_verify_all(b, true);
}

// The last batch, which nothing confirmed, is torn: the log ends before it, and goes on from there.
static void torn_at(struct broker *b, uint32_t position)
{
    uint8_t junk[512];
    direct_on(b);
    t_boot_ok(b);
    t_run(b, three);
    t_crash(b, true);
    memset(junk, 0xa5, sizeof(junk));
    assert_int_equal(sim_disk_poke(b->host, damaged_path, position, junk, sizeof(junk)), 0);
    t_boot_ok(b);
    t_run(b, count);
    t_crash(b, false);
    t_boot_ok(b);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}

static void torn_is_the_end(struct broker *b)
{
    torn_at(b, 2 * BIG + BIG / 2);
}
T_SIM(torn_is_the_end, 3)

// The block that it shares with the batch before it is torn: the journal restores that one's part, and has none of this one's.
static void torn_shared_block(struct broker *b)
{
    torn_at(b, 2 * BIG);
}
T_SIM(torn_shared_block, 3)

enum { PRODUCER = 7, IN_FLIGHT = 3, NEW_START = 2 };

static void delete_unconfirmed(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_append x[IN_FLIGHT];
    assert_int_equal(t_open(b, 0, "big", 1, &c), 0);
    for (int i = 0; i < IN_FLIGHT; i++) {
        struct t_spec s = {.records = 1, .value = BIG, .timestamp = 1, .pid = PRODUCER, .sequence = i};
        uint32_t size;
        uint8_t *batch = t_batch(b, &s, &size);
        t_append_start(b, &x[i], 0, 0, batch, size, 1, -1);
    }
    for (int i = 0; i < IN_FLIGHT; i++)
        assert_int_equal(t_append_end(b, &x[i]), 0);
    assert_int_equal(t_delete_records(b, NEW_START, NULL), 0);
    b->topics[0].parts[0].n = 0;
    t_forget(b, 0, 0, NEW_START);
}

static void is_empty_at_its_start(struct broker *b)
{
    struct log_ends e;
    log_get_ends(t_log(b, 0, 0), &e);
    assert_int_equal(e.log_start, NEW_START);
    assert_int_equal(e.appended_end, NEW_START);
    assert_int_equal(sim_disk_size(b->host, damaged_path), -ENOENT);
    // All that a later truncation would know of the producer.
    assert_true(sim_disk_size(b->host, "/data/big-0/00000000000000000002.snapshot") > 0);
    const struct producer_entry *p = producer_state_find(log_producers(t_log(b, 0, 0)), PRODUCER);
    assert_non_null(p);
    assert_int_equal(p->batches[(p->batch_first + p->batch_count - 1) % PRODUCER_BATCHES_KEPT].last_sequence,
                     NEW_START - 1);
}

// With write caching, and on a follower, the log start may pass batches whose direct write a power failure then tears.
static void torn_below_the_start(struct broker *b)
{
    uint8_t junk[512];
    direct_on(b);
    t_boot_ok(b);
    t_run(b, delete_unconfirmed);
    t_crash(b, true);
    memset(junk, 0xa5, sizeof(junk));
    assert_int_equal(sim_disk_poke(b->host, damaged_path, BIG + BIG / 2, junk, sizeof(junk)), 0);
    t_boot_ok(b);
    t_run(b, is_empty_at_its_start);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, is_empty_at_its_start);
    t_run(b, verify);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(torn_below_the_start, 3)

// The first batch was confirmed when the second came.
static void confirmed_must_hold(struct broker *b)
{
    uint8_t junk[512];
    direct_on(b);
    t_boot_ok(b);
    t_run(b, three);
    t_crash(b, true);
    memset(junk, 0xa5, sizeof(junk));
    assert_int_equal(sim_disk_poke(b->host, damaged_path, 0, junk, sizeof(junk)), 0);
    assert_int_equal(t_boot(b), -EUCLEAN);
    assert_non_null(strstr(b->err, "00000000000000000000.log"));
    assert_non_null(strstr(b->err, "position 0"));
    t_crash(b, false);
}
T_SIM(confirmed_must_hold, 4)

static void another(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 10, .timestamp = 1};
    assert_int_equal(t_open(b, 1, "another", 1, &c), 0);
    assert_int_equal(t_produce(b, 1, 0, &s, NULL), 0);
}

static void three_and_another(struct broker *b)
{
    three(b);
    another(b);
}

static void three_that_go(struct broker *b)
{
    three(b);
    assert_int_equal(t_delete(b, 0), 0);
    another(b);
}

static void verify_another(struct broker *b)
{
    t_verify(b, 1, 0, 1 << 20, true);
}

static void all_three(struct broker *b)
{
    struct log_ends e;
    log_get_ends(t_log(b, 0, 0), &e);
    assert_int_equal(e.appended_end, 3);
}

// The last batch was confirmed with an append to another log, so a start does not read all of it, and does not see
// that it was damaged since. A log that is gone is not confirmed any more.
static void confirmed_by_another(struct broker *b)
{
    uint8_t junk[512];
    memset(junk, 0xa5, sizeof(junk));
    direct_on(b);
    t_boot_ok(b);
    t_run(b, three_and_another);
    t_crash(b, true);
    assert_int_equal(sim_disk_poke(b->host, damaged_path, 2 * BIG + BIG / 2, junk, sizeof(junk)), 0);
    t_boot_ok(b);
    t_run(b, all_three);
    t_crash(b, true);
    t_down(b);

    t_sim(b, 7);
    direct_on(b);
    t_boot_ok(b);
    t_run(b, three_that_go);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, verify_another);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(confirmed_by_another, 5)

// ---- cold reads ------------------------------------------------------------------------------------------------------------
static uint64_t cold_read, cold_served, log_bytes;

// In pieces that end inside batches, from the file.
static void read_in_order(struct broker *b)
{
    struct shard_fetch_part fp;
    uint64_t before = sim_world_stats(b->w)->bytes_read;
    int64_t next = 0;
    cold_served = 0;
    for (uint32_t at = 1; at;) {
        uint8_t *bytes = t_fetch(b, 0, 0, next, 150 * 1000, 0, &fp);
        for (at = 0; fp.bytes - at >= BATCH_HEADER_SIZE && batch_size(bytes + at) <= fp.bytes - at;
             at += batch_size(bytes + at))
            next = batch_base_offset(bytes + at) + batch_last_offset_delta(bytes + at) + 1;
        cold_served += fp.bytes;
        free(bytes);
    }
    cold_read = sim_world_stats(b->w)->bytes_read - before;
    log_bytes = log_size_bytes(t_log(b, 0, 0));
}

// A sequential reader costs the log's bytes once, although its pieces overlap, and no look around in the file for each.
static void readers_in_order(struct broker *b)
{
    direct_on(b);
    t_boot_ok(b);
    t_run(b, large_and_small);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, read_in_order);
    assert_true(cold_served > 40 * BIG);
    assert_in_range(cold_read, log_bytes, log_bytes + log_bytes / 50);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(readers_in_order, 5)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(around_the_journal),
        T_SIM_ENTRY(torn_is_the_end),
        T_SIM_ENTRY(torn_below_the_start),
        T_SIM_ENTRY(confirmed_must_hold),
        T_SIM_ENTRY(confirmed_by_another),
        T_SIM_ENTRY(readers_in_order),
        T_SIM_ENTRY(default_batches),
        T_SIM_ENTRY(torn_shared_block),
        T_SIM_ENTRY(small_batches),
        T_SIM_ENTRY(small_ranges_start_with_their_group),
        T_SIM_ENTRY(the_halves_of_a_window_are_written_together),
        T_SIM_ENTRY(a_slow_write_delays_no_other_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
