// Resent batches of idempotent producers that the producer state does not list any more.
#include "engine/log/clean/compact.h"
#include "tests/rig/shard.h"

enum { PID = 77, RECORDS = 3, BATCHES = 9, MS = 1000000 };

static int64_t offsets[BATCHES]; // of the producer's batches
static uint32_t filler;          // batches of others behind each

// All records have the same key, so compaction leaves the newest only.
static struct shard_append_part send_as(struct broker *b, int64_t pid, int32_t sequence, uint32_t records)
{
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    struct t_append x;
    const uint8_t *out;
    size_t n;
    for (uint32_t i = 0; i < records; i++)
        assert_int_equal(
            batch_builder_append(&bb, 1000, record_bytes_text("key"), record_bytes_text("value"), NULL, 0),
            0);
    if (pid)
        o = (struct batch_options){.producer_id = pid, .base_sequence = sequence, .leader_epoch = -1};
    assert_int_equal(batch_builder_finish(&bb, &o, NULL, &out, &n), 0);
    t_append_start(b, &x, 0, 0, bb.buf, (uint32_t)n, records, -1);
    x.call.f = fiber_current();
    fiber_park_until(&x.call.done);
    batch_builder_destroy(&bb);
    return x.part;
}

static struct shard_append_part send_batch(struct broker *b, int32_t i)
{
    return send_as(b, PID, i * RECORDS, RECORDS);
}

static int64_t end_of(struct broker *b)
{
    struct log_ends e;
    log_get_ends(t_log(b, 0, 0), &e);
    return e.appended_end;
}

static void create(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 16384;
    c.index_interval_bytes = 512;
    c.retention_ms = c.retention_bytes = -1;
    c.compacted = c.deletes = true;
    c.max_compaction_lag_ms = INT64_MAX;
    assert_int_equal(t_open(b, 0, "resent", 1, &c), 0);
}

static void write_from(struct broker *b, int32_t first)
{
    for (int32_t i = first; i < BATCHES; i++) {
        struct shard_append_part r = send_batch(b, i);
        assert_int_equal(r.error, 0);
        offsets[i] = r.base_offset;
        for (uint32_t k = 0; k < filler; k++)
            assert_int_equal(send_as(b, 0, 0, 40).error, 0);
    }
}

static void write_all(struct broker *b)
{
    create(b);
    write_from(b, 0);
}

static void expect_originals(struct broker *b, int32_t from, int32_t to)
{
    int64_t end = end_of(b);
    for (int32_t i = from; i < to; i++) {
        struct shard_append_part r = send_batch(b, i);
        assert_int_equal(r.error, 0);
        assert_int_equal(r.base_offset, offsets[i]);
    }
    assert_int_equal(end_of(b), end);
}

static void last_five(struct broker *b)
{
    expect_originals(b, BATCHES - 5, BATCHES);
    // Other bounds than any stored batch has.
    assert_int_equal(send_as(b, PID, 5 * RECORDS, RECORDS - 1).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(send_as(b, PID, 5 * RECORDS + 1, RECORDS).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(send_batch(b, BATCHES + 1).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

// A full disk can refuse a resent batch again and again, while later ones are acknowledged.
static void more_than_five(struct broker *b)
{
    expect_originals(b, BATCHES - 7, BATCHES);
}

static void restart(struct broker *b)
{
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
}

// Next to each other, spread over one segment, and with several segments between two of them.
static void five_after_any_restart(void **state)
{
    static const uint32_t FILLERS[] = {0, 3, 80};
    static struct broker b;
    for (size_t i = 0; i < SL_ARRAY_LEN(FILLERS); i++) {
        filler = FILLERS[i];
        t_sim(&b, 1 + i);
        t_boot_ok(&b);
        t_run(&b, write_all);
        t_run(&b, more_than_five);
        for (int crashes = 0; crashes < 2; crashes++) { // from the journal, then from a checkpoint
            t_crash(&b, crashes);
            t_boot_ok(&b);
            t_run(&b, last_five);
        }
        restart(&b);
        t_run(&b, last_five);
        assert_int_equal(t_stop(&b), 0);
        t_down(&b);
    }
}

static void no_role(struct replica_owner *o, struct part *p) {}

static void lead(struct broker *b, int32_t epoch)
{
    static struct replica_owner owner = {.wants_role = no_role, .closing = no_role, .idle = no_role};
    (void)replica_own(b->r, &owner);
    replica_lead(shard_find(b->s, &b->topics[0].id, 0),
                 &(struct replica_lead){.leader_epoch = epoch, .min_in_sync = 1});
}

static void truncate_and_lead(struct broker *b)
{
    create(b);
    lead(b, 5);
    write_from(b, 0);
    expect_originals(b, 0, BATCHES);
    struct part *p = shard_find(b->s, &b->topics[0].id, 0);
    replica_follow(p, 6);
    follower_diverged(p, 5, offsets[BATCHES - 3]);
    while (follower_busy(p))
        fiber_sleep(MS);
    lead(b, 7);
    expect_originals(b, 1, BATCHES - 3);
    assert_int_equal(send_batch(b, BATCHES - 2).error, KERR_NOT_ENOUGH_REPLICAS); // ahead
    assert_int_equal(send_as(b, PID, 1, RECORDS).error,
                     KERR_OUT_OF_ORDER_SEQUENCE_NUMBER); // behind: no waiting helps
    assert_int_equal(send_batch(b, BATCHES - 3).base_offset, offsets[BATCHES - 3]);
}

static void after_truncation(struct broker *b)
{
    filler = 3;
    b->cfg.clustered = b->cfg.journal.clustered = true;
    t_boot_ok(b);
    t_run(b, truncate_and_lead);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(after_truncation, 4)

static void expect_stored(struct broker *b)
{
    int64_t end = end_of(b);
    uint32_t unplaced = 0;
    for (int32_t i = BATCHES - 5; i < BATCHES; i++) {
        struct shard_append_part r = send_batch(b, i);
        assert_int_equal(r.base_offset, r.error ? -1 : offsets[i]);
        assert_true(!r.error || r.error == KERR_DUPLICATE_SEQUENCE_NUMBER);
        unplaced += r.error != 0;
    }
    assert_true(unplaced > 0);
    assert_int_equal(end_of(b), end);
}

static void compact(struct broker *b)
{
    struct compactor *c = compactor_create(
        b->r,
        &(struct compactor_config){.map_bytes = 1 << 20, .load_factor = 0.9, .bytes_per_second = 1e300});
    assert_int_equal(log_compact(t_log(b, 0, 0), c), 1);
    compactor_destroy(c);
    expect_stored(b);
}

static void delete_all(struct broker *b)
{
    assert_int_equal(t_delete_records(b, -1, NULL), 0);
    assert_true(log_retain(t_log(b, 0, 0)) >= 0);
    expect_stored(b);
}

static void compacted_or_deleted(struct broker *b)
{
    filler = 8;
    t_boot_ok(b);
    t_run(b, write_all);
    restart(b);
    t_run(b, compact);
    t_run(b, delete_all);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(compacted_or_deleted, 5)

// A leader whose log lacks some batches lists those around them, as one does that has rebuilt its state from a compacted log.
static void follow_with_a_gap(struct broker *b)
{
    create(b);
    struct part *p = shard_find(b->s, &b->topics[0].id, 0);
    lead(b, 5);
    replica_follow(p, 6);
    for (int32_t i = 0; i < 5; i += 4) {
        uint32_t n;
        uint8_t *batch =
            t_batch(b,
                    &(struct t_spec){
                        .records = RECORDS, .value = 10, .timestamp = 1, .pid = PID, .sequence = i * RECORDS},
                    &n);
        batch_set_base_offset(batch, (int64_t)i * RECORDS);
        batch_set_leader_epoch(batch, 6);
        follower_append(p, batch, n, 0, 0);
        while (follower_busy(p))
            fiber_sleep(MS);
        free(batch);
    }
    lead(b, 7);
    assert_int_equal(send_batch(b, 2).error, KERR_DUPLICATE_SEQUENCE_NUMBER);
}

static void between_listed_batches(struct broker *b)
{
    b->cfg.clustered = b->cfg.journal.clustered = true;
    t_boot_ok(b);
    t_run(b, follow_with_a_gap);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(between_listed_batches, 8)

// A log takes any sequence from a producer that it does not know. Older segments are gone, which proves nothing.
static void begin_in_the_middle(struct broker *b)
{
    create(b);
    for (int i = 0; i < 80; i++)
        assert_int_equal(send_as(b, 0, 0, 40).error, 0);
    assert_int_equal(t_delete_records(b, 2000, NULL), 0);
    assert_true(log_retain(t_log(b, 0, 0)) > 0);
    write_from(b, BATCHES - 3);
}

static void first_is_refused(struct broker *b)
{
    assert_int_equal(send_batch(b, BATCHES - 4).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    expect_originals(b, BATCHES - 3, BATCHES);
}

static void never_stored(struct broker *b)
{
    filler = 20;
    t_boot_ok(b);
    t_run(b, begin_in_the_middle);
    t_run(b, first_is_refused);
    restart(b);
    t_run(b, first_is_refused);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(never_stored, 6)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(five_after_any_restart),
        T_SIM_ENTRY(after_truncation),
        T_SIM_ENTRY(compacted_or_deleted),
        T_SIM_ENTRY(between_listed_batches),
        T_SIM_ENTRY(never_stored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
