// The leader of the metadata quorum: it appends, tracks each replica's progress, advances the high watermark, and decides when to resign.
//
// A new leader first appends a LeaderChange record. Each batch is on the leader's disk before followers can fetch it. Their fetch
// offsets (serve.c) say what they hold, and the high watermark rises to the highest offset that a majority has. If ZooKeeper is the
// *arbiter*, which decides who leads in place of a majority (arbiter.h), all voters must have it. Fibers in raft_wait are then woken.
//
// The leader resigns if it is asked to, stops, or is no longer a voter. Without ZooKeeper it also does if its disk is far slower than the
// others', or it has not heard from a majority for 1.5 fetch timeouts. Waiting fibers then get -EPERM. A failed write fails the quorum.
#include "engine/raft/raft_private.h"

#include "engine/base/must.h"
#include "engine/base/time_units.h"

// Beyond REPLICAS_MAX entries no further observers are tracked. An observer is forgotten after OBSERVER_MS without a fetch.
enum { REPLICAS_MAX = 4096, OBSERVER_MS = 300000 };

bool raft_established(const struct raft *q)
{
    return q->role == ROLE_LEADER && (q->log.committed > q->epoch_start || SL_CANARY(COMMIT_OLD_EPOCH));
}

// ---- replicas -------------------------------------------------------------------------------------------------------------
// A key without a directory id can match several entries. Then the one that fetched last is returned.
struct raft_replica *raft_replica_find(const struct raft *q, const struct raft_key *voter)
{
    struct raft_replica *found = NULL;
    for (uint32_t i = 0; i < q->replicas_n; i++)
        if (raft_key_fits(voter, &q->replicas[i].key) &&
            (!found || q->replicas[i].fetched_at > found->fetched_at))
            found = &q->replicas[i];
    return found;
}

struct raft_replica *raft_replica_heard(struct raft *q, const struct raft_key *node)
{
    if (node->id < 0 || node->id == q->self.key.id)
        return NULL;
    uint32_t i = 0;
    while (i < q->replicas_n &&
           !(q->replicas[i].key.id == node->id && sl_uuid_eq(&q->replicas[i].key.dir, &node->dir)))
        i++;
    if (i == q->replicas_n) {
        if (i >= REPLICAS_MAX && (!voters_have(voters_now(q), node) ||
                                  raft_replica_find(q, &voters_by_id(voters_now(q), node->id)->key)))
            return NULL;
        MUST_ROOM(q->replicas, q->replicas_n, q->replicas_cap);
        q->replicas[q->replicas_n++] =
            (struct raft_replica){.key = *node, .end = -1, .leader_end = INT64_MAX, .told = -1};
    }
    q->replicas[i].fetched_at = raft_now(q);
    return &q->replicas[i];
}

// Returns when the voter last fetched, but no earlier than the start of this node's role.
uint64_t raft_heard_at(const struct raft *q, const struct raft_key *voter)
{
    const struct raft_replica *r = raft_replica_find(q, voter);
    return voter->id == q->self.key.id ? raft_now(q) : SL_MAX(r ? r->fetched_at : 0, q->role_since);
}

uint64_t raft_fetched_at(const struct raft *q, int32_t node)
{
    const struct raft_replica *r = raft_replica_find(q, &(struct raft_key){.id = node});
    return r && q->role == ROLE_LEADER ? r->fetched_at : 0;
}

int64_t raft_voter_end(const struct raft *q, struct raft_key voter)
{
    const struct raft_replica *r = raft_replica_find(q, &voter);
    return raft_key_fits(&voter, &q->self.key) ? q->log.end : r ? r->end : -1;
}

// Advances the high watermark. Records of earlier epochs are committed only together with one of this epoch, because until then another
// leader may still replace them.
static void commit(struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    int64_t ends[RAFT_VOTERS_MAX];
    SL_ASSERT(raft_holds_lock(q) && (q->role == ROLE_LEADER || q->status.failed));
    for (uint32_t i = 0; i < s->n; i++)
        ends[i] = raft_voter_end(q, s->v[i].key);
    for (uint32_t i = 0; i < s->n; i++) {
        uint32_t holders = 0;
        for (uint32_t k = 0; k < s->n; k++)
            holders += ends[k] >= ends[i];
        if (holders >= voters_needed(q) && ends[i] > q->log.committed &&
            (ends[i] > q->epoch_start || SL_CANARY(COMMIT_OLD_EPOCH))) {
            SL_ASSERT(ends[i] <= q->log.end);
            q->log.committed = ends[i];
            raft_count_commit(q);
            raft_wake(q);
        }
    }
    raft_publish(q);
}

// A replica counts as caught up if it has everything that the leader had at its previous fetch.
void raft_replica_reached(struct raft *q, struct raft_replica *r, int64_t end)
{
    if (end >= SL_MIN(r->leader_end, q->log.end))
        r->caught_up_at = raft_now(q);
    r->leader_end = q->log.end;
    r->end = end;
    commit(q);
}

// ---- appending ------------------------------------------------------------------------------------------------------------
// Appends the batch in q->builder, unless `rc` says that filling it has failed, and empties the builder. A control batch that cannot be
// built fails the quorum; for a data batch the error is only returned.
static int append_built(struct raft *q, int rc, bool control)
{
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *batch = NULL;
    size_t n = 0;
    uint64_t began = raft_now(q);
    o.base_offset = q->log.end;
    o.leader_epoch = q->epoch;
    o.control = control;
    rc = rc ? rc : q->status.failed;
    SL_ASSERT(raft_holds_lock(q) && (rc || q->role == ROLE_LEADER));
    rc = rc ? rc : batch_builder_finish(&q->builder, &o, NULL, &batch, &n);
    if (!rc || control)
        rc = raft_check_disk(q, rc ? rc : raft_timed_append(q, batch, n));
    batch_builder_destroy(&q->builder);
    q->builder = (struct batch_builder){0};
    if (!rc) {
        raft_count_append(q, o.base_offset, began);
        commit(q);
    }
    raft_wake(q);
    return rc;
}

void raft_append_voters(struct raft *q, const struct voter_set *s)
{
    voters_log("the quorum is now", s);
    (void)append_built(q, voters_put(&q->builder, reactor_wall_ms(q->r), s, !q->sets_n), true);
}

int64_t raft_append(struct raft *q, int32_t epoch, int64_t at, const struct raft_record *v, uint32_t n)
{
    SL_ASSERT(n > 0);
    raft_lock(q);
    int rc = raft_leader(q) != q->self.key.id || q->epoch != epoch ? -EPERM
             : at >= 0 && at != q->log.end                         ? -EAGAIN
                                                                   : 0;
    q->builder.limit = RAFT_BATCH_MAX;
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = batch_builder_append(&q->builder, reactor_wall_ms(q->r), RECORD_NULL,
                                  record_bytes_make(v[i].p, v[i].n), NULL, 0);
    rc = append_built(q, rc, false);
    int64_t end = q->log.end;
    raft_unlock(q);
    return !rc ? end : q->status.failed ? -EPERM : rc;
}

// A fiber in raft_wait, which waits for the commit of everything before the offset `end`.
struct waiter {
    struct list_node node;
    struct fiber *fiber;
    int32_t epoch;
    int64_t end;
    int rc;
    bool done;
};

// Returns whether the wait is over, and sets its result.
static bool settle(const struct raft *q, struct waiter *w)
{
    w->rc = q->role == ROLE_LEADER && q->epoch == w->epoch ? 0 : -EPERM;
    w->done = w->rc || q->log.committed >= w->end;
    return w->done;
}

int raft_wait(struct raft *q, int32_t epoch, int64_t end)
{
    struct waiter w = {.fiber = fiber_current(), .epoch = epoch, .end = end};
    if (!settle(q, &w)) {
        list_push_back(&q->waiters, &w.node);
        fiber_park_until(&w.done);
    }
    return w.rc;
}

void raft_release_waiters(struct raft *q)
{
    list_foreach_safe(n, &q->waiters)
    {
        struct waiter *w = list_entry(n, struct waiter, node);
        if (settle(q, w)) {
            list_remove(n);
            fiber_wake(w->fiber);
        }
    }
}

// ---- an epoch -------------------------------------------------------------------------------------------------------------
// The epoch's first batch also has the voter set if the log has none yet, if this node's endpoints have changed, or if `with` is given.
// No set is written if the voters have no directory ids, as with kraft.version 0.
void raft_lead(struct raft *q, const struct voter_set *with)
{
    struct voter_set s = with ? *with : *voters_now(q);
    struct record_voter all[RAFT_VOTERS_MAX] = {0}, granting[RAFT_VOTERS_MAX] = {0};
    uint32_t granted = 0;
    bool has_dirs = !sl_uuid_is_zero(&s.v[0].key.dir), first = voters_now(q)->offset < 0, moved = false;
    for (uint32_t i = 0; i < s.n; i++) {
        all[i].id = s.v[i].key.id;
        if (q->ballots[i] == BALLOT_YES)
            granting[granted++] = all[i];
        else
            q->detours[i].server = 0;
        if (all[i].id == q->self.key.id) {
            moved = !voter_endpoints_eq(&s.v[i], &q->self);
            s.v[i] = q->self;
        }
    }
    q->epoch_start = q->log.end;
    q->replicas_n = q->upgrade.able.n = 0;
    q->leader_address = q->self.address;
    q->joined = true;
    raft_become(q, ROLE_LEADER, q->epoch, q->self.key.id);
    int64_t now = reactor_wall_ms(q->r);
    int rc = batch_builder_leader_change(&q->builder, now, q->self.key.id, all, s.n, granting, granted);
    if (!rc && has_dirs && (first || moved || with))
        rc = voters_put(&q->builder, now, &s, first);
    (void)append_built(q, rc, true);
}

static const char *reason_to_resign(struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    uint32_t fetching = 0;
    if (q->resign_asked)
        return "it was asked to";
    if (q->leaving && !voters_only_self(q))
        return "it stops";
    if (voters_committed(q) && !voters_have(s, &q->self.key))
        return "it is no longer a voter";
    if (raft_slow_hands_over(q))
        return "its disk is slow";
    for (uint32_t i = 0; i < s->n; i++)
        fetching += !raft_due(q, raft_heard_at(q, &s->v[i].key) + q->fetch_ns * 3 / 2);
    return q->o.arbiter || fetching >= voters_needed(q) ? NULL : "a majority of the voters is not fetching";
}

void raft_step_down(struct raft *q, const char *why)
{
    sl_log(SL_INFO, "quorum", "this node resigns as leader of the metadata log: %s epoch=%d", why, q->epoch);
    raft_become(q, ROLE_RESIGNED, q->epoch, q->leader_id);
}

void raft_lead_step(struct raft *q)
{
    for (uint32_t i = q->replicas_n; i--;)
        if (raft_now(q) > q->replicas[i].fetched_at + OBSERVER_MS * MS &&
            !voters_have(voters_now(q), &q->replicas[i].key))
            q->replicas[i] = q->replicas[--q->replicas_n];
    const char *why = q->role == ROLE_LEADER ? reason_to_resign(q) : NULL;
    if (why)
        raft_step_down(q, why);
}
