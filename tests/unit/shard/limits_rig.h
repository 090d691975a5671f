// What the tests of a shard's limits share: transactions, and a follower that is fed by hand.
#ifndef SLUICE_TESTS_UNIT_SHARD_LIMITS_RIG_H
#define SLUICE_TESTS_UNIT_SHARD_LIMITS_RIG_H

#include "tests/rig/shard.h"

// A record of a producer's transaction, or with a sequence of -1 the marker that aborts it; malloc'd.
static inline uint8_t *t_txn_batch_at(int64_t pid, int32_t sequence, uint32_t *bytes)
{
    bool marker = sequence < 0;
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *out;
    size_t n;
    o.producer_id = pid;
    o.producer_epoch = 0;
    o.base_sequence = sequence;
    o.transactional = true;
    o.control = marker;
    assert_int_equal(marker ? batch_builder_end_txn(&bb, 1, false, 1)
                            : batch_builder_append(&bb, 1, RECORD_NULL, record_bytes_text("x"), NULL, 0),
                     0);
    assert_int_equal(batch_builder_finish(&bb, &o, NULL, &out, &n), 0);
    uint8_t *copy = memcpy(malloc(n), out, n);
    batch_builder_destroy(&bb);
    *bytes = (uint32_t)n;
    return copy;
}

// Its first record, or the marker.
static inline uint8_t *t_txn_batch(int64_t pid, bool marker, uint32_t *bytes)
{
    return t_txn_batch_at(pid, marker ? -1 : 0, bytes);
}

static inline void t_ignore_part(struct replica_owner *o, struct part *p) {}
static inline void t_ignore_proposal(struct replica_owner *o) {}

static inline void t_own_replicas(struct broker *b)
{
    static struct replica_owner owner = {.wants_role = t_ignore_part,
                                         .closing = t_ignore_part,
                                         .idle = t_ignore_part,
                                         .proposes = t_ignore_proposal};
    (void)replica_own(b->r, &owner);
}

static inline int64_t t_follower_end(struct broker *b, int topic)
{
    struct follower_position at;
    assert_int_equal(follower_position(shard_find(b->s, &b->topics[topic].id, 0), &at), 0);
    return at.offset;
}

// Appends a batch of one record to partition 0, and frees it. `behind`: the leader's high watermark is above it.
static inline int t_replicate(struct broker *b, int topic, uint8_t *batch, uint32_t n, int32_t epoch,
                              bool behind)
{
    struct part *p = shard_find(b->s, &b->topics[topic].id, 0);
    struct follower_position at;
    int64_t end = t_follower_end(b, topic);
    int rc;
    batch_set_base_offset(batch, end);
    batch_set_leader_epoch(batch, epoch);
    follower_append(p, batch, n, end + behind, 0);
    while ((rc = follower_position(p, &at)) == -EBUSY)
        fiber_sleep(T_SECOND / 1000);
    free(batch);
    return rc;
}

#endif
