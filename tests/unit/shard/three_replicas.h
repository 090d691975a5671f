// A partition as one replica of three. The others, and the controller, are played here.
#ifndef SLUICE_TESTS_UNIT_SHARD_THREE_REPLICAS_H
#define SLUICE_TESTS_UNIT_SHARD_THREE_REPLICAS_H

#include "tests/rig/shard.h"

#include "engine/shard/health/slow_replicas.h"

enum { MS = 1000000, LAG_MS = 1000, BROKER_EPOCH = 70 };

static struct replica_owner owner;
static struct replica_peer peers[4]; // mostly two are in use
static struct replica_lead role;
static uint64_t paid_until;

static inline void ignore(struct replica_owner *o, struct part *p) {}
static inline void ignore_proposal(struct replica_owner *o) {}

static inline struct part *part_of(struct broker *b)
{
    return shard_find(b->s, &b->topics[0].id, 0);
}

static inline struct log_ends ends_of(struct broker *b)
{
    struct log_ends e;
    log_get_ends(part_of(b)->log, &e);
    return e;
}

// The metadata says so of brokers 2 and 3.
static inline void in_sync(struct broker *b, bool two, bool three)
{
    peers[0].in_sync = two;
    peers[1].in_sync = three;
    role.partition_epoch++;
    replica_lead(part_of(b), &role);
}

static inline void begin(struct broker *b)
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

static inline void start(struct broker *b, struct t_append *x, int16_t acks)
{
    uint32_t n;
    uint8_t *batch = t_batch(b, &(struct t_spec){.records = 1, .value = 1000, .timestamp = 1}, &n);
    t_append_start(b, x, 0, 0, batch, n, 1, acks);
    x->a.timeout_ms = 60000;
    fiber_sleep(100ull * MS);
}

static inline int16_t produce(struct broker *b, int16_t acks)
{
    struct t_append x;
    start(b, &x, acks);
    return t_append_end(b, &x);
}

static bool discards; // what a fetch has read is not sent

static inline struct shard_fetch_part fetch_as(struct broker *b, struct shard_reader who, int64_t offset,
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
    t_settle(b, f.pins, 0);
    return fp;
}

static inline struct shard_reader follower(int32_t id)
{
    return (struct shard_reader){.follower = true, .broker = id, .broker_epoch = BROKER_EPOCH};
}

static inline uint32_t report(struct broker *b, int32_t id, int64_t offset)
{
    struct shard_fetch_part fp = fetch_as(b, follower(id), offset, -1);
    assert_int_equal(fp.error, 0);
    return fp.bytes;
}

static inline void note_proposal(void *arg, struct part *p, struct leader_proposal *q)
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
static inline int proposal(struct broker *b)
{
    int digits = 0;
    leader_each_proposal(b->s, note_proposal, &digits);
    return digits;
}

static void (*body)(struct broker *b);

static inline void begin_and_go(struct broker *b)
{
    begin(b);
    body(b);
}

static inline void live(struct broker *b, void (*fn)(struct broker *b))
{
    b->cfg.clustered = b->cfg.journal.clustered = true;
    body = fn;
    t_boot_ok(b);
    t_run(b, begin_and_go);
}

static inline void one_life(void **state)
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
#define ONE_LIFE(fn)                                                                                         \
    ((struct CMUnitTest){.name = #fn, .test_func = one_life, .initial_state = (void *)(uintptr_t)(fn)})

#endif
