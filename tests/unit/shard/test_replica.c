// A partition as one replica of three. The others, and the controller, are played here.
#include "tests/rig/shard.h"

#include "engine/shard/slow_replicas.h"

enum { MS = 1000000, LAG_MS = 1000, BROKER_EPOCH = 70 };

static struct replica_owner owner;
static struct replica_peer peers[4]; // mostly two are in use
static struct replica_lead role;
static uint64_t paid_until;

static void ignore(struct replica_owner *o, struct part *p) {}
static void ignore_proposal(struct replica_owner *o) {}

static struct part *part_of(struct broker *b)
{
    return shard_find(b->s, &b->topics[0].id, 0);
}

static struct log_ends ends_of(struct broker *b)
{
    struct log_ends e;
    log_get_ends(part_of(b)->log, &e);
    return e;
}

// The metadata says so of brokers 2 and 3.
static void in_sync(struct broker *b, bool two, bool three)
{
    peers[0].in_sync = two;
    peers[1].in_sync = three;
    role.partition_epoch++;
    replica_lead(part_of(b), &role);
}

static void begin(struct broker *b)
{
    struct log_config c = t_log_config();
    owner = (struct replica_owner){.wants_role = ignore,
                                   .closing = ignore,
                                   .idle = ignore,
                                   .proposes = ignore_proposal,
                                   .lag_ns = (uint64_t)LAG_MS * MS,
                                   .leader_throttle.paid_until = &paid_until};
    (void)replica_own(b->r, &owner);
    for (int32_t i = 0; i < 4; i++)
        peers[i] = (struct replica_peer){.id = 2 + i,
                                         .broker_epoch = BROKER_EPOCH,
                                         .rack = 2 + (uint64_t)i,
                                         .alive = true,
                                         .eligible = true};
    role =
        (struct replica_lead){.leader_epoch = 5, .min_in_sync = 1, .rack = 1, .peers = peers, .peers_n = 2};
    assert_int_equal(t_open(b, 0, "replica", 1, &c), 0);
}

static void start(struct broker *b, struct t_append *x, int16_t acks)
{
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 1000, .timestamp = 1}, &n);
    t_append_start(b, x, 0, 0, batch, n, 1, acks);
    x->a.timeout_ms = 60000;
    fiber_sleep(100ull * MS);
}

static int16_t produce(struct broker *b, int16_t acks)
{
    struct t_append x;
    start(b, &x, acks);
    return t_append_end(b, &x);
}

static bool discards; // what a fetch has read is not sent

static struct shard_fetch_part fetch_as(struct broker *b, struct shard_reader who, int64_t offset,
                                        int32_t last_epoch)
{
    struct t_call call;
    struct shard_fetch_part fp = {.topic_id = b->topics[0].id,
                                  .fetch_offset = offset,
                                  .max_bytes = 1 << 20,
                                  .current_leader_epoch = role.leader_epoch,
                                  .last_fetched_epoch = last_epoch,
                                  .follower_start = ends_of(b).log_start};
    struct shard_fetch f = {.parts = &fp, .n = 1, .max_bytes = 1 << 20, .who = who, .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    shard_fetch_note_sent(&fp, discards ? 0 : fp.bytes);
    t_settle(b, f.pins, 0, 0);
    return fp;
}

static struct shard_reader follower(int32_t id)
{
    return (struct shard_reader){.follower = true, .broker = id, .broker_epoch = BROKER_EPOCH};
}

static uint32_t report(struct broker *b, int32_t id, int64_t offset)
{
    struct shard_fetch_part fp = fetch_as(b, follower(id), offset, -1);
    assert_int_equal(fp.error, 0);
    return fp.bytes;
}

static void note_proposal(void *arg, struct part *p, struct leader_proposal *q)
{
    int *digits = arg;
    int32_t id;
    int64_t epoch;
    *digits = 1;
    for (uint32_t i = 0; i < q->peers_n; i++)
        if (leader_proposed(p, i, &id, &epoch))
            *digits = *digits * 10 + id;
}

// Its brokers as digits: 13 for this one and broker 3. 0: there is none.
static int proposal(struct broker *b)
{
    int digits = 0;
    leader_each_proposal(b->s, note_proposal, &digits);
    return digits;
}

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
    t_settle(b, f.pins, 0, 0);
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

static void (*body)(struct broker *b);

static void begin_and_go(struct broker *b)
{
    begin(b);
    body(b);
}

static void live(struct broker *b, void (*fn)(struct broker *b))
{
    b->cfg.clustered = b->cfg.journal.clustered = true;
    body = fn;
    t_boot_ok(b);
    t_run(b, begin_and_go);
}

static void one_life(void **state)
{
    static struct broker b;
    t_sim(&b, 1);
    live(&b, (void (*)(struct broker *))(uintptr_t)*state);
    int64_t end = ends_of(&b).appended_end;
    t_crash(&b, true);
    t_boot_ok(&b);
    assert_int_equal(ends_of(&b).appended_end, end);
    assert_int_equal(t_stop(&b), 0);
    t_down(&b);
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

// ---- slow followers: docs/internals/slow-nodes.md ----------------------------------------------------------------------------
// Broker 2 copies a new record at once, and so does 3 if it is fast.
static void write_and_copy(struct broker *b, bool three)
{
    int64_t end = ends_of(b).appended_end;
    struct t_append x;
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 10, .timestamp = 1}, &n);
    t_append_start(b, &x, 0, 0, batch, n, 1, 1);
    assert_int_equal(t_append_end(b, &x), 0);
    for (int32_t id = 2; id <= 2 + three; id++) {
        report(b, id, end);
        report(b, id, end + 1);
    }
}

static void lead_with_history(struct broker *b)
{
    owner.lag_ns = 60 * T_SECOND;
    role.removes_slow = peers[0].syncs = peers[1].syncs = true;
    role.min_in_sync = 2;
    in_sync(b, true, true);
    for (int i = 0; i < 100; i++)
        write_and_copy(b, true);
}

static int proposal_after_stall(struct broker *b)
{
    write_and_copy(b, false);
    fiber_sleep(350ull * MS);
    return proposal(b);
}

static bool all_is_committed(struct broker *b)
{
    return ends_of(b).high_watermark == ends_of(b).appended_end;
}

static void an_outlier_leaves_and_returns(struct broker *b)
{
    struct slow_brokers slow = {0};
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    assert_false(all_is_committed(b));
    assert_int_equal(leader_disk_remedy(part_of(b)), REMEDY_NONE);
    in_sync(b, true, false);
    assert_true(all_is_committed(b) && leader_add_slow_brokers(part_of(b), &slow));
    assert_true(slow.n == 1 && slow.v->id == 3 && slow.v->behind == 1);
    assert_int_equal(metric_get(b->metrics, METRIC_SLOW_REMOVALS), 1);
    write_and_copy(b, true);
    write_and_copy(b, false);
    assert_true(all_is_committed(b) && !proposal(b));
    write_and_copy(b, true);
    fiber_sleep(2 * T_SECOND);
    write_and_copy(b, true);
    assert_int_equal(proposal(b), 123);
    in_sync(b, true, true);
    assert_false(leader_add_slow_brokers(part_of(b), &slow));
}

static void enough_replicas_remain(struct broker *b)
{
    for (int rule = 0; rule <= 7; rule++) {
        peers[1].broker_epoch++;
        in_sync(b, true, true);
        peers[1].broker_epoch--;
        lead_with_history(b);
        role.removes_slow = rule != 0;
        role.min_in_sync = rule == 1 ? 1 : rule == 2 ? 3 : 2;
        peers[0].rack = rule == 3 ? role.rack : 2;
        peers[0].syncs = rule != 4;
        peers[0].eligible = rule != 5;
        role.peers_n = rule == 6 ? 4 : 2; // two of five are no majority
        in_sync(b, rule != 5, true);
        assert_int_equal(proposal_after_stall(b), rule == 7 ? 12 : 0);
    }
}

static void probation_ends_in_an_outage(struct broker *b)
{
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    for (int lack = 0; lack < 3; lack++) { // a second rack, Sluice replica or replica
        peers[0].rack = lack == 0 ? role.rack : 2;
        peers[0].syncs = lack != 1;
        in_sync(b, lack != 2, false);
        report(b, 3, ends_of(b).appended_end);
        assert_int_equal(proposal(b), lack == 2 ? 13 : 123);
    }
}

// A killed broker keeps its epoch.
static void a_new_process_has_no_probation(struct broker *b)
{
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    for (int alive = 0; alive < 2; alive++) {
        peers[1].alive = peers[1].eligible = alive;
        in_sync(b, true, false);
    }
    report(b, 3, ends_of(b).appended_end);
    assert_int_equal(proposal(b), 123);
}

// It is sent records after it was fenced, and never reports them. Another storage thread has called it slow by then.
static void a_clean_stop_is_not_slowness(struct broker *b)
{
    static struct health health;
    health_init(&health, reactor_get_group(b->r), 9000);
    shard_watch_disk(b->s, &health);
    lead_with_history(b);
    peers[1].alive = peers[1].eligible = false;
    in_sync(b, true, false);
    int64_t end = ends_of(b).appended_end;
    write_and_copy(b, false);
    assert_true(report(b, 3, end) > 0);
    for (int i = 0; i < 50; i++, fiber_sleep(100ull * MS))
        write_and_copy(b, false);
    for (size_t i = 0; i < SL_ARRAY_LEN(health.slow_until); i++)
        assert_int_equal(health.slow_until[i], 0);
    for (size_t i = 0; i < SL_ARRAY_LEN(health.slow_until); i++)
        health.slow_until[i] = reactor_now(b->r) + 20 * T_SECOND;
    peers[1].alive = peers[1].eligible = true;
    in_sync(b, true, false);
    report(b, 3, ends_of(b).appended_end);
    in_sync(b, true, true);
    write_and_copy(b, false);
    fiber_sleep(60ull * MS);
    report(b, 3, ends_of(b).appended_end);
    write_and_copy(b, true);
    fiber_sleep(100ull * MS);
    assert_int_equal(proposal(b), 0);
}

// This thread has no history of it, and no fetch for long: its partition is parked, or a fetch waits. Another thread has called it slow.
static void a_suspect_that_fetches_is_not_silent(struct broker *b)
{
    static const struct {
        uint64_t fetch_wait_ms, fetched_ms_ago;
        int proposed;
    } CASES[] = {{500, 0, 0}, {500, 1500, 0}, {5000, 6000, 0}, {500, 2000, 12}, {5000, 6500, 12}};
    static struct health health;
    health_init(&health, reactor_get_group(b->r), 9000);
    shard_watch_disk(b->s, &health);
    owner.lag_ns = 60 * T_SECOND;
    role.removes_slow = peers[0].syncs = peers[1].syncs = true;
    role.min_in_sync = 2;
    for (size_t i = 0; i < SL_ARRAY_LEN(CASES); i++) {
        peers[1].broker_epoch++; // this forgets the last verdict
        in_sync(b, true, true);
        peers[1].broker_epoch--;
        in_sync(b, true, true);
        report(b, 3, ends_of(b).appended_end);
        fiber_sleep(10 * T_SECOND);
        owner.fetch_wait_ns = CASES[i].fetch_wait_ms * MS;
        health_note_fetch(&health, 3, reactor_now(b->r) - CASES[i].fetched_ms_ago * MS);
        for (size_t k = SHARD_DIRS_MAX; k < SL_ARRAY_LEN(health.slow_until); k++)
            health.slow_until[k] = reactor_now(b->r) + 5 * T_SECOND;
        assert_int_equal(proposal_after_stall(b), CASES[i].proposed);
    }
}

static void probation_ends_when_a_member_fails(struct broker *b)
{
    struct t_append x;
    for (int stops = 0; stops < 2; stops++) {
        lead_with_history(b);
        assert_int_equal(proposal_after_stall(b), 12);
        fiber_sleep(8 * T_SECOND);
        in_sync(b, true, false);
        for (int i = 0; i < 60; i++, fiber_sleep(100ull * MS))
            write_and_copy(b, true);
        assert_int_equal(proposal(b), 0);
        owner.handing_over = stops;
        if (!stops) { // broker 2 does not fetch this one
            start(b, &x, 1);
            assert_int_equal(t_append_end(b, &x), 0);
        }
        report(b, 3, ends_of(b).appended_end);
        fiber_sleep(350ull * MS);
        assert_int_equal(proposal(b), 123);
        in_sync(b, true, true);
        fiber_sleep(100ull * MS);
        assert_int_equal(proposal(b), stops ? 0 : 13);
        report(b, 2, ends_of(b).appended_end);
        fiber_sleep(10 * T_SECOND);
    }
}

static void only_this_resignation_acknowledges(struct broker *b)
{
    enum { UNSENT, LEADER_EPOCH, PARTITION_EPOCH, SMALLER_ISR, OTHER_ISR, UNREPORTED, EXACT };
    for (int how = UNSENT; how <= EXACT; how++) {
        struct t_append x;
        int32_t isr[] = {2, how == OTHER_ISR ? 4 : 3};
        role.leader_epoch += 3;
        in_sync(b, true, true);
        assert_int_equal(produce(b, 1), 0);
        sim_world_faults(b->w)->writes_wait_until = sim_now_ns(b->w) + 4 * T_SECOND;
        start(b, &x, -1);
        report(b, 2, ends_of(b).appended_end);
        report(b, 3, ends_of(b).appended_end - (how == UNREPORTED));
        hand_over_begin(part_of(b), HAND_OVER_SLOW_DISK);
        if (how == UNREPORTED) { // a failing disk goes ahead
            hand_over_begin(part_of(b), HAND_OVER_FAILURE);
            fiber_sleep(3 * T_SECOND);
        }
        if (how != UNSENT)
            (void)hand_over_step(part_of(b));
        assert_int_equal(hand_over_of(part_of(b))->phase,
                         how == UNSENT ? HAND_OVER_DRAINING : HAND_OVER_READY);
        hand_over_complete(part_of(b), role.leader_epoch + 1 + (how == LEADER_EPOCH),
                           role.partition_epoch + 1 + (how == PARTITION_EPOCH), isr,
                           2 - (how == SMALLER_ISR));
        replica_follow(part_of(b), role.leader_epoch + 2);
        assert_int_equal(t_append_end(b, &x), how == EXACT ? 0 : KERR_NOT_LEADER_OR_FOLLOWER);
        assert_true(ends_of(b).durable_end < ends_of(b).appended_end);
        fiber_sleep(5 * T_SECOND);
    }
}

// A new drain could time out, and acks=1 would stop waiting while the resignation is still valid.
static void an_ended_failure_does_not_drain_anew(struct broker *b)
{
    in_sync(b, true, false);
    hand_over_begin(part_of(b), HAND_OVER_FAILURE);
    (void)hand_over_step(part_of(b));
    hand_over_review(part_of(b));
    assert_true(hand_over_request_is_due(part_of(b)));
}

static void an_overtaken_election_begins_again(struct broker *b)
{
    role.hand_over_asked = true;
    in_sync(b, true, false);
    hand_over_begin(part_of(b), HAND_OVER_ELECTION);
    hand_over_cancel(b->s, &b->topics[0].id, 0, role.partition_epoch);
    assert_false(hand_over_is_asked(part_of(b)));
    in_sync(b, true, true);
    assert_true(hand_over_is_asked(part_of(b)) && hand_over_may_begin(part_of(b), HAND_OVER_ELECTION));
}

// In its first turn, and although the only follower is just joining.
static void a_stop_holds_appends_at_once(struct broker *b)
{
    struct shard_append_part ap = {.req = &(struct shard_append){.acks = 1}};
    list_init(&ap.node);
    in_sync(b, false, false);
    report(b, 2, 0);
    assert_int_equal(proposal(b), 12);
    reactor_group_stop(reactor_get_group(b->r));
    assert_true(hand_over_holds_back(part_of(b), &ap));
    list_remove(&ap.node);
}

static void own_disk_is_compared_with_disks(struct broker *b)
{
    for (int syncs = 0; syncs < 2; syncs++) {
        struct t_append x;
        lead_with_history(b);
        peers[0].syncs = peers[1].syncs = syncs;
        in_sync(b, true, true);
        sim_world_faults(b->w)->writes_wait_until = sim_now_ns(b->w) + 2 * T_SECOND;
        start(b, &x, 1);
        report(b, 2, ends_of(b).appended_end);
        report(b, 3, ends_of(b).appended_end);
        assert_int_equal(t_append_end(b, &x), 0);
        assert_int_equal(replica_reports_slow_disk(b->s), syncs);
        assert_int_equal(leader_disk_remedy(part_of(b)), syncs ? REMEDY_ALERT_QUORUM : REMEDY_NONE);
    }
}

static void a_backlog_is_not_slowness(struct broker *b)
{
    lead_with_history(b);
    for (int64_t at = ends_of(b).appended_end, last = at + 200; at < last; at++) {
        write_and_copy(b, false);
        write_and_copy(b, false);
        report(b, 3, at);
        fiber_sleep(5ull * MS);
    }
    assert_int_equal(proposal(b), 0);
}

static void own_pauses_do_not_count(struct broker *b)
{
    lead_with_history(b);
    write_and_copy(b, false);
    sim_process_pause(b->p, T_SECOND);
    fiber_sleep(T_SECOND + 100ull * MS);
    assert_int_equal(proposal(b), 0);
    role.leader_epoch++;
    in_sync(b, true, true);
    assert_int_equal(proposal_after_stall(b), 0);
    fiber_sleep(3 * T_SECOND);
    assert_int_equal(proposal(b), 12);
}

// A new epoch has had no write, and shares the account with the last.
static void idle_partitions_shrink_when_written(struct broker *b)
{
    lead_with_history(b);
    assert_int_equal(proposal_after_stall(b), 12);
    role.leader_epoch++;
    in_sync(b, true, true);
    fiber_sleep(T_SECOND);
    assert_int_equal(proposal(b), 0);
    write_and_copy(b, false);
    fiber_sleep(55ull * MS);
    assert_int_equal(proposal(b), 12);
}

static void an_outsider_is_awaited_briefly(struct broker *b)
{
    lead_with_history(b);
    in_sync(b, true, false);
    int64_t end = ends_of(b).appended_end;
    report(b, 3, end - 1);
    write_and_copy(b, false);
    report(b, 3, end); // it keeps up, but is below the high watermark
    write_and_copy(b, false);
    assert_false(all_is_committed(b));
    fiber_sleep(350ull * MS); // as long as a member
    assert_true(all_is_committed(b) && !proposal(b));
}

#define ONE_LIFE(fn)                                                                                         \
    ((struct CMUnitTest){.name = #fn, .test_func = one_life, .initial_state = (void *)(uintptr_t)(fn)})

int main(void)
{
    const struct CMUnitTest tests[] = {
        ONE_LIFE(rolls_at_its_end),
        ONE_LIFE(waits_for_all_in_sync),
        ONE_LIFE(names_the_slowest_follower),
        ONE_LIFE(an_outlier_leaves_and_returns),
        ONE_LIFE(enough_replicas_remain),
        ONE_LIFE(probation_ends_in_an_outage),
        ONE_LIFE(a_new_process_has_no_probation),
        ONE_LIFE(a_clean_stop_is_not_slowness),
        ONE_LIFE(a_suspect_that_fetches_is_not_silent),
        ONE_LIFE(probation_ends_when_a_member_fails),
        ONE_LIFE(only_this_resignation_acknowledges),
        ONE_LIFE(an_ended_failure_does_not_drain_anew),
        ONE_LIFE(an_overtaken_election_begins_again),
        ONE_LIFE(a_stop_holds_appends_at_once),
        ONE_LIFE(own_disk_is_compared_with_disks),
        ONE_LIFE(a_backlog_is_not_slowness),
        ONE_LIFE(own_pauses_do_not_count),
        ONE_LIFE(idle_partitions_shrink_when_written),
        ONE_LIFE(an_outsider_is_awaited_briefly),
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
