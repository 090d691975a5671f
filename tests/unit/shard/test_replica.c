// The rules of replication, for a leader and a follower.
#include "tests/rig/shard.h"

#include "tests/unit/shard/three_replicas.h"

static void waits_for_all_in_sync(struct broker *b)
{
    struct t_append x;
    assert_int_equal(produce(b, 1), KERR_NOT_LEADER_OR_FOLLOWER); // it has no role yet
    in_sync(b, true, true);
    start(b, &x, -1);
    assert_true(report(b, 2, 0) > 1000);
    assert_int_equal(fetch_as(b, (struct shard_reader){0}, 0, -1).bytes, 0);
    report(b, 2, 1);
    assert_true(fetch_as(b, follower(3), 1, 4).diverging); // its record 0 is another leader's
    struct shard_reader old = follower(3);
    old.broker_epoch--;
    assert_int_equal(fetch_as(b, old, 1, 5).error, KERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(fetch_as(b, follower(4), 1, 5).error, KERR_UNKNOWN_LEADER_EPOCH);
    assert_int_equal(fetch_as(b, follower(3), 2, -1).error, KERR_OFFSET_OUT_OF_RANGE);
    assert_false(x.call.done);
    report(b, 3, 1);
    assert_int_equal(t_append_end(b, &x), 0);

    start(b, &x, -1);
    replica_follow(part_of(b), 6);
    assert_int_equal(t_append_end(b, &x), KERR_NOT_LEADER_OR_FOLLOWER);
    assert_false(x.part.refused);
    assert_int_equal(fetch_as(b, follower(2), 1, 5).error, KERR_FENCED_LEADER_EPOCH);
}

// The last follower ends the wait by fetching, or by leaving the ISR.
static void names_the_slowest_follower(struct broker *b)
{
    struct t_append x;
    in_sync(b, true, true);
    for (int32_t i = 0; i < 3; i++) {
        int32_t slow = 3 - i % 2, quick = 2 + i % 2;
        start(b, &x, -1);
        report(b, quick, i + 1);
        fiber_sleep(i ? 600ull * MS : 0);
        if (i < 2)
            report(b, slow, i + 1);
        else
            in_sync(b, true, false);
        assert_int_equal(t_append_end(b, &x), 0);
        assert_int_equal(x.a.follower, slow);
        assert_ptr_equal(x.a.awaited, &x.part);
        assert_int_equal(x.a.t_replicated - x.a.t_durable >= 600ull * MS, i > 0);
        assert_int_equal(metric_get(b->metrics, METRIC_SLOW_FOLLOWER_WAITS), i);
    }
    start(b, &x, 1);
    assert_int_equal(t_append_end(b, &x), 0);
    assert_int_equal(x.a.t_replicated, 0);
}

static int16_t produce_sequence(struct broker *b, int32_t sequence)
{
    struct t_spec s = {.records = 1, .value = 10, .timestamp = 1, .pid = 77, .sequence = sequence};
    return t_produce(b, 0, 0, &s, NULL);
}

// Of two batches in flight the first was refused.
static void second_comes_again(struct broker *b, int32_t first)
{
    role.min_in_sync = 1;
    in_sync(b, false, false);
    assert_int_equal(produce_sequence(b, first + 1), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce_sequence(b, first), 0);
    assert_int_equal(produce_sequence(b, first + 1), 0);
    fiber_sleep(10000ull * MS);
    assert_int_equal(produce_sequence(b, first + 3), KERR_OUT_OF_ORDER_SEQUENCE_NUMBER);
}

static void tells_no_gap_of_its_own_making(struct broker *b)
{
    in_sync(b, false, false);
    assert_int_equal(produce_sequence(b, 0), 0);
    replica_follow(part_of(b), 6);
    assert_int_equal(produce_sequence(b, 1), KERR_NOT_LEADER_OR_FOLLOWER);
    role.leader_epoch = 7;
    second_comes_again(b, 1);
    role.min_in_sync = 2;
    in_sync(b, false, false);
    assert_int_equal(produce_sequence(b, 3), KERR_NOT_ENOUGH_REPLICAS);
    second_comes_again(b, 3);
}

// The first batch of a new producer was refused by another broker, or before the log was there. The second is in flight too.
static void first_batch_is_not_overtaken(struct broker *b)
{
    in_sync(b, false, false);
    assert_int_equal(produce_sequence(b, 1), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce_sequence(b, 0), 0);
    assert_int_equal(produce_sequence(b, 1), 0);
}

// As one whose state has expired.
static void unknown_producer_waits_briefly(struct broker *b)
{
    in_sync(b, false, false);
    fiber_sleep(3000ull * MS);
    assert_int_equal(produce_sequence(b, 7), 0);
}

static uint32_t resignations;

static void count_resignation(struct replica_owner *o, struct part *p, const char *why)
{
    resignations++;
}

// No controller acts on it.
static void serves_on_after_a_resignation(struct broker *b)
{
    struct t_append x;
    resignations = 0;
    owner.resigns = count_resignation;
    in_sync(b, false, false);
    replica_resign(part_of(b), "alone");
    assert_int_equal(produce_sequence(b, 0), 0);
    fiber_sleep(11000ull * MS);
    in_sync(b, true, false);
    replica_resign(part_of(b), "damage");
    replica_resign(part_of(b), "damage");
    assert_int_equal(resignations, 1);
    (void)hand_over_step(part_of(b)); // it has drained
    start(b, &x, 1);
    assert_int_equal(ends_of(b).appended_end, 1);
    fiber_sleep(3000ull * MS);
    replica_resign(part_of(b), "damage");
    (void)hand_over_step(part_of(b));
    fiber_sleep(100ull * MS);
    assert_true(ends_of(b).durable_end == 2 && x.a.pending); // the resignation may still be carried out
    report(b, 2, 2);
    assert_int_equal(t_append_end(b, &x), 0);
}

static void serves_nothing_while_suspended(struct broker *b)
{
    struct t_append x;
    in_sync(b, true, false);
    start(b, &x, -1);
    report(b, 3, 1);
    assert_int_equal(proposal(b), 123);
    owner.suspended = true;
    replica_suspend(part_of(b));
    assert_int_equal(t_append_end(b, &x), KERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(produce(b, 1), KERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(fetch_as(b, (struct shard_reader){0}, 0, -1).error, KERR_NOT_LEADER_OR_FOLLOWER);
    owner.suspended = false;
    assert_int_equal(proposal(b), 123); // the controller may still carry it out
    assert_int_equal(produce(b, 1), 0);
}

static void only_replica_is_read_while_suspended(struct broker *b)
{
    role.peers_n = 0;
    in_sync(b, false, false);
    assert_int_equal(produce(b, -1), 0);
    owner.suspended = true;
    replica_suspend(part_of(b));
    assert_true(fetch_as(b, (struct shard_reader){0}, 0, -1).bytes > 0);
    assert_int_equal(produce(b, 1), KERR_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(t_delete_records(b, 1, NULL), KERR_NOT_LEADER_OR_FOLLOWER);
    role.peers_n = 2; // an eligible leader replica or an unclean election may take this one
    in_sync(b, false, false);
    assert_int_equal(fetch_as(b, (struct shard_reader){0}, 0, -1).error, KERR_NOT_LEADER_OR_FOLLOWER);
}

static void shrinks_by_the_metadata(struct broker *b)
{
    struct t_append x;
    role.min_in_sync = 2;
    in_sync(b, true, true);
    start(b, &x, -1);
    leader_check_lag(part_of(b));
    assert_int_equal(proposal(b), 0);
    fiber_sleep((uint64_t)LAG_MS * MS);
    report(b, 2, 1);
    report(b, 3, 0);
    leader_check_lag(part_of(b));
    assert_int_equal(proposal(b), 12);
    assert_int_equal(ends_of(b).high_watermark, 0);
    in_sync(b, true, false);
    assert_int_equal(proposal(b), 0);
    assert_int_equal(t_append_end(b, &x), 0);

    in_sync(b, false, false);
    assert_int_equal(produce(b, -1), KERR_NOT_ENOUGH_REPLICAS);
    assert_int_equal(produce(b, 1), 0);
    assert_int_equal(ends_of(b).high_watermark, 1);
    role.peers_n = 0; // no more can be asked than there are replicas
    in_sync(b, false, false);
    assert_int_equal(produce(b, -1), 0);
}

static void joins_with_all_that_was_acknowledged(struct broker *b)
{
    in_sync(b, true, false);
    assert_int_equal(produce(b, 1), 0);
    role.leader_epoch++;
    in_sync(b, true, false);
    report(b, 3, 0); // the high watermark, but not the start of the epoch
    assert_int_equal(produce(b, 1), 0);
    fiber_sleep((uint64_t)LAG_MS * MS);
    report(b, 2, 2);
    report(b, 3, 1); // the other way round
    peers[1].eligible = false;
    replica_lead(part_of(b), &role);
    report(b, 3, 2);
    assert_int_equal(proposal(b), 0);
    peers[1].eligible = true;
    replica_lead(part_of(b), &role);
    assert_int_equal(proposal(b), 123);

    assert_int_equal(produce(b, 1), 0);
    fiber_sleep((uint64_t)LAG_MS * MS);
    report(b, 2, 3);
    assert_int_equal(ends_of(b).high_watermark, 2); // the controller may have taken it
    leader_withdraw(b->s, &part_of(b)->replica->lead.proposal);
    assert_int_equal(ends_of(b).high_watermark, 3);
}

static void throttles_those_out_of_sync(struct broker *b)
{
    owner.leader_throttle.rate = 500;
    role.throttled = true;
    in_sync(b, true, false);
    assert_int_equal(produce(b, 1), 0);
    report(b, 2, 1);
    discards = true;
    for (int i = 0; i < 5; i++) // what is not sent does not count
        assert_true(report(b, 3, 0) > 0);
    discards = false;
    assert_true(report(b, 3, 0) > 0);
    assert_int_equal(report(b, 3, 0), 0);
    assert_true(report(b, 2, 0) > 0);
    fiber_sleep(3 * T_SECOND);
    assert_int_equal(report(b, 3, 0), 0); // those bytes counted too
    fiber_sleep(2 * T_SECOND);
    assert_true(report(b, 3, 0) > 0);
}

// As a Kafka follower with replica.fetch.min.bytes, whose limit holds one batch and a part of the next.
static bool is_due_with_minimum(struct broker *b, int64_t offset)
{
    struct t_call call;
    struct shard_fetch_part fp = {.topic_id = b->topics[0].id,
                                  .fetch_offset = offset,
                                  .max_bytes = 1500,
                                  .current_leader_epoch = role.leader_epoch,
                                  .last_fetched_epoch = -1,
                                  .told_start = INT64_MAX};
    struct shard_fetch f = {
        .parts = &fp, .n = 1, .max_bytes = 1 << 20, .min_bytes = 1 << 20, .who = follower(3), .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    shard_fetch_note_sent(&fp, fp.bytes);
    t_settle(b, f.pins, 0);
    return shard_fetch_is_due(&f, f.total);
}

static void backlog_ends_a_followers_wait(struct broker *b)
{
    paid_until = 0;
    owner.leader_throttle.rate = 500;
    role.throttled = true;
    in_sync(b, true, false);
    for (int i = 0; i < 3; i++)
        assert_int_equal(produce(b, 1), 0);
    report(b, 2, 3);
    assert_true(is_due_with_minimum(b, 0));
    assert_false(is_due_with_minimum(b, 1)); // throttled
    fiber_sleep(4 * T_SECOND);
    assert_true(is_due_with_minimum(b, 1));
    fiber_sleep(4 * T_SECOND);
    assert_false(is_due_with_minimum(b, 2)); // the last batch
}

static void sends_readers_to_their_rack(struct broker *b)
{
    owner.followers_serve = true;
    in_sync(b, true, false);
    assert_int_equal(produce(b, 1), 0);
    report(b, 2, 1);
    report(b, 3, 1);
    static const int32_t PREFERRED[] = {-1, -1, 2, -1, -1};
    for (uint64_t rack = 0; rack < SL_ARRAY_LEN(PREFERRED); rack++) {
        struct shard_fetch_part fp =
            fetch_as(b, (struct shard_reader){.any_replica = true, .rack = rack}, 0, -1);
        assert_int_equal(fp.preferred, PREFERRED[rack]);
        assert_int_equal(fp.bytes > 0, fp.preferred < 0);
    }
    replica_follow(part_of(b), ++role.leader_epoch);
    assert_true(fetch_as(b, (struct shard_reader){.any_replica = true}, 0, -1).bytes > 0);
    assert_int_equal(fetch_as(b, (struct shard_reader){0}, 0, -1).error, KERR_NOT_LEADER_OR_FOLLOWER);
}

static void deletes_on_all_that_live(struct broker *b)
{
    int64_t low;
    peers[1].alive = peers[1].eligible = false;
    in_sync(b, true, false);
    assert_int_equal(produce(b, 1), 0);
    assert_int_equal(t_delete_records(b, 1, &low), KERR_OFFSET_OUT_OF_RANGE);
    report(b, 2, 1);
    assert_int_equal(t_delete_records(b, 1, &low), KERR_REQUEST_TIMED_OUT);
    report(b, 2, 1);
    assert_int_equal(t_delete_records(b, 1, &low), 0);
    assert_int_equal(low, 1);
}

static int feed(struct broker *b, const uint8_t *bytes, uint32_t n, struct follower_position *at)
{
    int rc;
    follower_append(part_of(b), bytes, n, 0, 0);
    while ((rc = follower_position(part_of(b), at)) == -EBUSY)
        fiber_sleep(MS);
    return rc;
}

// Headers of any content under a sound CRC, and damage under none.
static void survives_any_bytes(struct broker *b)
{
    struct follower_position at = {0};
    uint32_t n, taken = 0;
    replica_follow(part_of(b), 5);
    for (uint32_t i = 0; i < 1500; i++) {
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 2, .value = 20, .pid = i % 3}, &n);
        int64_t end = ends_of(b).appended_end;
        batch_set_base_offset(batch, end);
        batch_set_leader_epoch(batch, 5);
        uint64_t byte = sl_rand_range(&b->rand, 3, BATCH_HEADER_SIZE);
        batch[byte] ^= (uint8_t)(1u << sl_rand_below(&b->rand, 8));
        if (i % 2 && batch_size(batch) == n)
            batch_seal(batch);
        int rc = feed(b, batch, n, &at);
        if (rc || (i % 2 == 0 && byte >= BATCH_ATTRIBUTES))
            assert_int_equal(ends_of(b).appended_end, end);
        taken += ends_of(b).appended_end > end;
        free(batch);
    }
    assert_in_range(taken, 300, 1200);
}

// The CRC does not cover the base offset. Taken, the batch would leave a gap, and the one behind it would be skipped.
static void refuses_a_displaced_batch(struct broker *b)
{
    struct follower_position at = {0};
    uint8_t two[512];
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 2, .value = 20}, &n);
    batch_set_leader_epoch(batch, 5);
    memcpy(two, batch, n);
    memcpy(two + n, batch, n);
    free(batch);
    replica_follow(part_of(b), 5);
    batch_set_base_offset(two, 2);
    batch_set_base_offset(two + n, 2);
    assert_int_equal(feed(b, two, 2 * n, &at), -EBADMSG);
    assert_int_equal(ends_of(b).appended_end, 0);
    batch_set_base_offset(two + n, 4); // as after compaction
    assert_int_equal(feed(b, two, 2 * n, &at), 0);
    assert_int_equal(at.offset, 6);
}

static void two_of_three_replicated(struct broker *b)
{
    in_sync(b, true, false);
    for (int i = 0; i < 3; i++)
        assert_int_equal(produce(b, 1), 0);
    report(b, 2, 2);
    assert_true(log_note_high_watermark(part_of(b)->log));
    fiber_sleep(T_SECOND);
}

static void leaves_and_comes_back(struct broker *b)
{
    assert_int_equal(t_delete(b, 0), 0);
    b->topics[0].parts_n = 1; // under the same id
    begin(b);
}

static void comes_back_and_writes(struct broker *b)
{
    leaves_and_comes_back(b);
    in_sync(b, false, false);
    assert_int_equal(produce(b, -1), 0);
}

static void across_lives(struct broker *b)
{
    live(b, two_of_three_replicated);
    for (int i = 0; i < 2; i++) { // from the journal, then from a checkpoint
        t_crash(b, true);
        t_boot_ok(b);
        assert_int_equal(ends_of(b).appended_end, 3);
        assert_int_equal(ends_of(b).high_watermark, 2);
    }
    for (int writes = 1; writes >= 0; writes--) {
        t_run(b, writes ? comes_back_and_writes : leaves_and_comes_back);
        t_crash(b, true);
        t_boot_ok(b);
        assert_int_equal(ends_of(b).log_start, 0);
        assert_int_equal(ends_of(b).appended_end, writes);
    }
    assert_int_equal(t_stop(b), 0);
}
T_SIM(across_lives, 2)

// Compaction at the leader may leave gaps that are wider than a segment's index can say.
static const int64_t FAR_APART[] = {3LL << 30, (3LL << 30) + 9, 6LL << 30, (6LL << 30) + 1, 11LL << 30};

static void fits_kafkas_index(void *arg, const char *path, uint64_t size)
{
    struct broker *b = arg;
    uint8_t head[BATCH_HEADER_SIZE];
    int64_t base = strtoll(strrchr(path, '/') + 1, NULL, 10);
    for (uint64_t at = 0; strstr(path, ".log") && at < size; at += batch_size(head)) {
        assert_int_equal(sim_disk_read(b->host, path, at, head, sizeof(head)), sizeof(head));
        assert_in_range(batch_base_offset(head) + batch_last_offset_delta(head) - base, 0, INT32_MAX);
    }
}

static void reads_over_gaps(struct broker *b)
{
    struct shard_fetch_part fp;
    (void)replica_own(b->r, &owner);
    role.leader_epoch++;
    in_sync(b, false, false);
    for (size_t i = 0; i < SL_ARRAY_LEN(FAR_APART); i++) {
        uint8_t *got = t_fetch(b, 0, 0, i ? FAR_APART[i - 1] + 1 : FAR_APART[0], 1 << 20, 0, &fp);
        assert_true(fp.bytes > 0);
        assert_int_equal(batch_base_offset(got), FAR_APART[i]);
        free(got);
    }
}

static void follows_over_gaps(struct broker *b)
{
    struct follower_position at = {0};
    uint32_t n;
    replica_follow(part_of(b), 5);
    for (size_t i = 0; i < SL_ARRAY_LEN(FAR_APART); i++) {
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 5000, .timestamp = 1}, &n);
        batch_set_base_offset(batch, FAR_APART[i]);
        batch_set_leader_epoch(batch, 5);
        assert_int_equal(feed(b, batch, n, &at), 0);
        assert_int_equal(at.offset, FAR_APART[i] + 1);
        free(batch);
    }
    reads_over_gaps(b);
}

static void wide_gaps(struct broker *b)
{
    live(b, follows_over_gaps);
    t_crash(b, true);
    for (int i = 0; i < 2; i++) { // from the journal, then from the files
        t_boot_ok(b);
        t_run(b, reads_over_gaps);
        assert_int_equal(t_stop(b), 0);
        sim_disk_walk(b->host, b->dir, fits_kafkas_index, b);
    }
}
T_SIM(wide_gaps, 3)

// The batch fits an index that begins at the log's end, as in a mirror topic. So the end never lies beyond the records.
static void rolls_at_its_end(struct broker *b)
{
    static const int64_t OFFSETS[] = {0, 2000000000, 3LL << 30};
    struct follower_position at = {0};
    uint32_t n;
    replica_follow(part_of(b), 5);
    for (size_t i = 0; i < SL_ARRAY_LEN(OFFSETS); i++) {
        uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 10, .timestamp = 1}, &n);
        batch_set_base_offset(batch, OFFSETS[i]);
        batch_set_leader_epoch(batch, 5);
        assert_int_equal(feed(b, batch, n, &at), 0);
        free(batch);
    }
    int64_t bounds[2];
    assert_int_equal(log_segment_bounds(part_of(b)->log, at.offset, bounds, 2), 2);
    assert_int_equal(bounds[1], OFFSETS[1] + 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE_LIFE(rolls_at_its_end),
        ONE_LIFE(waits_for_all_in_sync),
        ONE_LIFE(names_the_slowest_follower),
        ONE_LIFE(tells_no_gap_of_its_own_making),
        ONE_LIFE(first_batch_is_not_overtaken),
        ONE_LIFE(unknown_producer_waits_briefly),
        ONE_LIFE(serves_on_after_a_resignation),
        ONE_LIFE(serves_nothing_while_suspended),
        ONE_LIFE(only_replica_is_read_while_suspended),
        ONE_LIFE(shrinks_by_the_metadata),
        ONE_LIFE(joins_with_all_that_was_acknowledged),
        ONE_LIFE(throttles_those_out_of_sync),
        ONE_LIFE(backlog_ends_a_followers_wait),
        ONE_LIFE(sends_readers_to_their_rack),
        ONE_LIFE(deletes_on_all_that_live),
        ONE_LIFE(survives_any_bytes),
        ONE_LIFE(refuses_a_displaced_batch),
        T_SIM_ENTRY(across_lives),
        T_SIM_ENTRY(wide_gaps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
