// Resent batches of idempotent producers that the producer state does not list any more.
#include "engine/log/clean/compact.h"
#include "engine/log/recover/recover.h"
#include "tests/rig/shard.h"

enum { PID = 77, RECORDS = 3, BATCHES = 9, MS = 1000000 };

static int64_t offsets[BATCHES]; // of the producer's batches
static uint32_t filler;          // batches of others behind each

// How the producer's batches deviate from the usual ones.
static struct variant {
    uint32_t other_values; // a bit for each record
    int64_t step_ms;       // between the records' times
    bool own_key;          // of each batch's last record, which compaction then keeps
} variant;

struct sent {
    struct batch_builder bb;
    struct t_append x;
};

// Usually all records have the same key, so compaction leaves the newest only.
static void start_as(struct broker *b, struct sent *s, int64_t pid, int32_t sequence, uint32_t records)
{
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    s->bb = (struct batch_builder){.limit = 0};
    const uint8_t *out;
    size_t n;
    for (uint32_t i = 0; i < records; i++) {
        bool own = pid && variant.own_key && i == records - 1, other = pid && variant.other_values >> i & 1;
        struct record_bytes key =
            own ? record_bytes_make(&sequence, sizeof(sequence)) : record_bytes_text("key");
        assert_int_equal(batch_builder_append(&s->bb, 1000 + i * variant.step_ms, key,
                                              record_bytes_text(other ? "other" : "value"), NULL, 0),
                         0);
    }
    if (pid)
        o = (struct batch_options){.producer_id = pid, .base_sequence = sequence, .leader_epoch = -1};
    assert_int_equal(batch_builder_finish(&s->bb, &o, NULL, &out, &n), 0);
    t_append_start(b, &s->x, 0, 0, s->bb.buf, (uint32_t)n, records, -1);
    s->x.call.f = fiber_current();
}

static struct shard_append_part await_sent(struct sent *s)
{
    fiber_park_until(&s->x.call.done);
    batch_builder_destroy(&s->bb);
    return s->x.part;
}

static struct shard_append_part send_as(struct broker *b, int64_t pid, int32_t sequence, uint32_t records)
{
    struct sent s;
    start_as(b, &s, pid, sequence, records);
    return await_sent(&s);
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

static struct log_config usual_config(void)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 16384;
    c.index_interval_bytes = 512;
    c.retention_ms = c.retention_bytes = -1;
    c.compacted = c.deletes = true;
    c.max_compaction_lag_ms = INT64_MAX;
    return c;
}

static void create(struct broker *b)
{
    struct log_config c = usual_config();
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

static void expect_rejected(struct broker *b, int32_t to, uint32_t other_values)
{
    variant.other_values = other_values;
    for (int32_t i = 0; i < to; i++)
        assert_int_equal(send_batch(b, i).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    variant.other_values = 0;
}

static void last_five(struct broker *b)
{
    expect_rejected(b, BATCHES - 5, 2);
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

// Nothing shows that they are retries, and not another producer's records.
static void expect_unproven(struct broker *b)
{
    for (int32_t i = BATCHES - 5; i < BATCHES - 1; i++)
        expect_rejected(b, i, 0);
    expect_originals(b, BATCHES - 1, BATCHES);
}

static void compact(struct broker *b)
{
    struct compactor *c = compactor_create(
        b->r,
        &(struct compactor_config){.map_bytes = 1 << 20, .load_factor = 0.9, .bytes_per_second = 1e300});
    assert_int_equal(log_compact(t_log(b, 0, 0), c), 1);
    compactor_destroy(c);
}

static void delete_all(struct broker *b)
{
    assert_int_equal(t_delete_records(b, -1, NULL), 0);
    assert_true(log_retain(t_log(b, 0, 0)) >= 0);
}

static void compacted_or_deleted(struct broker *b)
{
    filler = 8;
    t_boot_ok(b);
    t_run(b, write_all);
    restart(b);
    t_run(b, compact);
    t_run(b, expect_unproven);
    t_run(b, delete_all);
    t_run(b, expect_unproven);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(compacted_or_deleted, 5)

static void only_listed_ones_succeed(struct broker *b)
{
    expect_rejected(b, BATCHES - 5, 0);
    expect_originals(b, BATCHES - 5, BATCHES);
}

static void no_proof_beyond_five(struct broker *b)
{
    filler = 8;
    t_boot_ok(b);
    t_run(b, write_all);
    t_run(b, compact);
    t_run(b, only_listed_ones_succeed);
    t_run(b, delete_all);
    t_run(b, only_listed_ones_succeed);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(no_proof_beyond_five, 9)

// The records that are left do not prove a batch.
static void partly_compacted(struct broker *b)
{
    filler = 20;
    variant = (struct variant){.own_key = true, .step_ms = 100};
    t_boot_ok(b);
    t_run(b, write_all);
    t_run(b, compact);
    t_run(b, only_listed_ones_succeed);
    restart(b);
    t_run(b, expect_unproven);
    variant = (struct variant){0};
    assert_int_equal(t_stop(b), 0);
}
T_SIM(partly_compacted, 10)

static struct log_config drawn_config;

static void resend_with_other_times(struct broker *b)
{
    assert_int_equal(t_open(b, 0, "resent", 1, &drawn_config), 0);
    write_from(b, 0);
    variant.step_ms = 5000;
    expect_originals(b, 0, BATCHES);
    expect_rejected(b, BATCHES - 5, 1);
    b->s->cfg.compactor.batch_bytes = 64; // too little to compare records, which equal CRCs do not need
    expect_rejected(b, BATCHES - 5, 0);
    variant.step_ms = 0;
    expect_originals(b, 0, BATCHES);
}

static void times_and_codecs_may_differ(void **state)
{
    static struct broker b;
    filler = 3;
    for (uint32_t i = 0; i < 2 * (BATCH_CODEC_ZSTD + 1); i++) {
        drawn_config = usual_config();
        drawn_config.log_append_time = i % 2;
        drawn_config.converts = true;
        drawn_config.codec = (uint8_t)(i / 2);
        drawn_config.codec_level = COMPRESS_LEVEL_DEFAULT;
        t_sim(&b, 20 + i);
        t_boot_ok(&b);
        t_run(&b, resend_with_other_times);
        assert_int_equal(t_stop(&b), 0);
        t_down(&b);
    }
}

static void write_many_segments(struct broker *b)
{
    create(b);
    for (int32_t i = 0; i < 400; i++)
        assert_int_equal(send_as(b, PID, i * 30, 30).error, 0);
}

static void second_is_too_far(struct broker *b)
{
    assert_int_equal(send_as(b, PID, 30, 30).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(send_as(b, PID, 9000, 30).base_offset, 9000);
}

static void beyond_eight_segments(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, write_many_segments);
    t_run(b, second_is_too_far);
    restart(b);
    t_run(b, second_is_too_far);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(beyond_eight_segments, 11)

// A crash soon after a roll leaves the segment without a snapshot.
static void remove_snapshots(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    for (uint32_t i = 1; i < l->segments_n; i++)
        assert_int_equal(recover_unlink(l, l->segments[i]->base_offset, "snapshot"), 0);
}

static void five_without_snapshots(struct broker *b)
{
    filler = 80;
    t_boot_ok(b);
    t_run(b, write_all);
    restart(b);
    t_run(b, remove_snapshots);
    t_run(b, last_five);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(five_without_snapshots, 12)

static void near_behind_far(struct broker *b)
{
    enum { SEARCHERS = 4, FAR = BATCHES - 5, NEAR = BATCHES - 2 };
    struct sent far[SEARCHERS];
    for (int i = 0; i < SEARCHERS; i++)
        start_as(b, &far[i], PID, FAR * RECORDS, RECORDS);
    expect_originals(b, NEAR, NEAR + 1);
    for (int i = 0; i < SEARCHERS; i++)
        assert_false(far[i].x.call.done);
    for (int i = 0; i < SEARCHERS; i++)
        assert_int_equal(await_sent(&far[i]).base_offset, offsets[FAR]);
}

static void long_searches_give_way(struct broker *b)
{
    filler = 160;
    t_boot_ok(b);
    t_run(b, write_all);
    restart(b);
    t_run(b, remove_snapshots);
    t_run(b, near_behind_far);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(long_searches_give_way, 13)

// A leader whose log lacks some batches lists those around them, as one does that has rebuilt its state from a compacted log.
static void follow_with_a_gap(struct broker *b)
{
    create(b);
    struct part *p = shard_find(b->s, &b->topics[0].id, 0);
    lead(b, 5);
    replica_follow(p, 6);
    for (int32_t i = 0; i < 8; i += i ? 1 : 4) {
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
    assert_int_equal(send_batch(b, 3).error, KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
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
        T_SIM_ENTRY(no_proof_beyond_five),
        T_SIM_ENTRY(partly_compacted),
        cmocka_unit_test(times_and_codecs_may_differ),
        T_SIM_ENTRY(beyond_eight_segments),
        T_SIM_ENTRY(five_without_snapshots),
        T_SIM_ENTRY(long_searches_give_way),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
