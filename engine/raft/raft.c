// This file opens and stops the KRaft quorum (raft.h), runs its fiber, and publishes its status.
//
// raft_open sets corrupt files aside, opens the log, and loads the voters and quorum-state. The fiber then repeats a *step* under the
// quorum's lock: it handles the responses and requests that have arrived, and lets each part of the protocol do what is due. Between
// steps it sleeps until raft_wake, or until the earliest time that a part has passed to raft_due. At shutdown a leader resigns, and
// waits briefly for the voters to hear of that.
//
// An unrecoverable error, such as a failed write, ends in raft_fail. The node then has no role, responds to no request, and reports the
// error in raft_status, so that its owner stops the process.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority, and a commit needs every voter (arbiter.h).
#include "engine/raft/survey_private.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/raft/format.h"

uint64_t raft_now(const struct raft *q)
{
    return reactor_now(q->r);
}

uint64_t raft_random(struct raft *q, uint64_t below)
{
    uint64_t x;
    io_random(reactor_io(q->r), &x, sizeof(x));
    return below ? x % below : 0;
}

void raft_wake(struct raft *q)
{
    q->woken = true;
    if (q->fiber)
        fiber_wake(q->fiber);
}

bool raft_due(struct raft *q, uint64_t at)
{
    if (at <= raft_now(q))
        return true;
    q->wake_at = SL_MIN(q->wake_at, at);
    return false;
}

void raft_notify(struct raft *q)
{
    if (q->fiber && !q->stopping && q->o.changed)
        q->o.changed(q->o.arg);
}

// Derives raft_status from the internal state, wakes the fibers whose raft_wait is over, and notifies the owner of a change.
void raft_publish(struct raft *q)
{
    struct raft_status *s = &q->status, was = *s;
    s->epoch = q->epoch;
    s->leader_id = raft_leader(q);
    s->leader = s->leader_id < 0 ? (struct raft_address){.port = 0} : q->leader_address;
    if (raft_stall_knows_leader(q) || (s->stalled && q->stall.epoch && q->stall.epoch == q->epoch)) {
        s->epoch = q->stall.epoch;
        s->leader_id = q->stall.leader.id;
        s->leader = q->stall.leader.address;
    }
    s->leading = s->leader_id == q->self.key.id && raft_established(q) && s->read_end > q->epoch_start;
    s->caught_up |= s->leading || (q->catch_up_to >= 0 && s->read_end >= q->catch_up_to);
    s->high_watermark = SL_CANARY(APPLY_UNCOMMITTED) ? q->log.end : q->log.committed;
    // The reader has applied what was committed, and cannot take it back.
    SL_ASSERT(s->high_watermark >= was.high_watermark || SL_CANARY(APPLY_UNCOMMITTED));
    const struct voter_set *agreed = voters_before(q, q->log.committed);
    s->voter = q->controller && !q->rejoin.lost && voters_have(voters_now(q), &q->self.key) &&
               (agreed ? voters_have(agreed, &q->self.key) : q->is_static);
    s->joining = q->rejoin.lost || raft_is_joining(q);
    s->end = q->log.end;
    s->damaged = q->log.damaged;
    s->kraft_version = (int16_t)(q->sets_n > 0);
    raft_release_waiters(q);
    if (s->epoch != was.epoch || s->leader_id != was.leader_id || s->leading != was.leading ||
        s->caught_up != was.caught_up || s->joining != was.joining || s->damaged != was.damaged ||
        s->high_watermark != was.high_watermark || !raft_address_eq(&s->leader, &was.leader))
        raft_notify(q);
}

const struct raft_status *raft_status(const struct raft *q)
{
    return &q->status;
}

void raft_fail(struct raft *q, int rc, const char *fmt, ...)
{
    if (q->status.failed)
        return;
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(q->why, sizeof(q->why), fmt, ap);
    va_end(ap);
    q->status.failed = rc;
    q->role = ROLE_UNATTACHED;
    q->role_generation++;
    sl_log(SL_ERROR, "quorum", "%s", q->why);
    raft_publish(q);
    raft_notify(q);
    raft_wake(q);
}

int raft_check_disk(struct raft *q, int rc)
{
    if (rc)
        raft_fail(q, rc, "%s: %s", q->log.dir,
                  rc == -EUCLEAN ? "the metadata log is damaged" : strerror(-rc));
    return rc;
}

bool raft_free_space(struct raft *q, int rc, size_t bytes)
{
    return rlog_reserve_spend(&q->log, rc, bytes);
}

// ---- steps ----------------------------------------------------------------------------------------------------------------
static void step(struct raft *q)
{
    static void (*const parts[])(struct raft *) = {raft_form_step,     raft_arbiter_step,  raft_lead_step,
                                                   raft_election_step, raft_announce_step, raft_follow_step,
                                                   raft_join_step,     raft_upgrade_step,  raft_rejoin_step};
    q->wake_at = raft_now(q) + q->fetch_ns / 4;
    raft_stall_step(q);
    raft_membership_store(q);
    raft_peers_step(q);
    raft_serve(q);
    raft_repair_step(q);
    for (size_t i = 0; i < SL_ARRAY_LEN(parts) && !q->status.failed; i++)
        parts[i](q);
    SL_ASSERT(q->status.failed || (q->log.committed <= q->log.end && rlog_end(&q->log).epoch <= q->epoch));
    raft_publish(q);
    if (!q->status.failed && !q->stopping)
        rlog_reserve_refill(&q->log, raft_now(q));
}

// Whether the shutdown may go on. A leader that has resigned first tries to notify every voter, for a quarter of the election timeout
// at most.
static bool may_end(struct raft *q)
{
    return q->role != ROLE_RESIGNED || raft_announced(q) || raft_due(q, q->role_since + q->election_ns / 4) ||
           (q->end_by && raft_due(q, q->end_by));
}

// Rejects the pending requests, stores the last high watermark in sluice.tail, and closes connections and files.
static void shut_down(struct raft *q)
{
    timer_cancel(q->r, &q->timer);
    q->closed = true;
    q->role = ROLE_UNATTACHED;
    raft_serve(q);
    raft_publish(q);
    raft_peers_end(q);
    if (!q->status.failed)
        (void)raft_check_disk(q, rlog_tail_write(&q->log));
    (void)rlog_close(&q->log);
    q->fiber = NULL;
}

static void run(void *arg)
{
    struct raft *q = arg;
    raft_lock(q);
    q->led_at = q->snapshot_at = q->stats.since = raft_now(q);
    // A node that was the leader before its restart never leads in that epoch again.
    q->leader_address = voters_address(q, q->leader_id, NULL);
    bool follow = q->leader_id != q->self.key.id && q->leader_address.port;
    raft_become(q, follow ? ROLE_FOLLOWER : ROLE_UNATTACHED, q->epoch, q->leader_id);
    if (!follow) // a short deadline is harmless, because the election begins with a pre-vote
        q->deadline = raft_now(q) + raft_random(q, q->election_ns / 4);
    for (;;) {
        bool last = q->stopping;
        q->woken = false;
        step(q);
        if (last && may_end(q))
            break;
        timer_set(q->r, &q->timer, q->wake_at);
        raft_unlock(q);
        while (!q->woken)
            fiber_park();
        raft_lock(q);
    }
    shut_down(q);
    raft_unlock(q);
    reactor_service_stopped(q->r, &q->svc);
}

void raft_resign(struct raft *q, bool for_good)
{
    q->leaving |= for_good;
    q->resign_asked |= !for_good && q->role == ROLE_LEADER;
    raft_wake(q);
}

void raft_end_by(struct raft *q, uint64_t at)
{
    q->end_by = at;
}

static void on_msg(struct service *s, uint32_t from, const struct spsc_msg *m)
{
    struct raft *q = SL_CONTAINER_OF(s, struct raft, svc);
    if (m->op != RAFT_STATS) {
        raft_on_call(s, from, m);
        return;
    }
    raft_take_stats(q, (struct raft_stats *)(uintptr_t)m->u[0]);
    reactor_reply(q->r, from, RAFT_STATS, (enum service_kind)(m->flags & MSG_ASKER))->u[0] = m->u[0];
}

static void on_stop(struct service *s)
{
    struct raft *q = SL_CONTAINER_OF(s, struct raft, svc);
    q->stopping = true;
    raft_resign(q, true);
}

static void on_timer(struct timer *t)
{
    raft_wake(SL_CONTAINER_OF(t, struct raft, timer));
}

void raft_start(struct raft *q, struct reactor *r)
{
    q->r = r;
    q->svc = (struct service){.kind = SVC_RAFT, .name = "quorum", .on_msg = on_msg, .on_stop = on_stop};
    reactor_add_service(r, &q->svc);
    timer_init(&q->timer, on_timer);
    if (q->o.arbiter) {
        q->o.arbiter->wake = raft_wake;
        q->o.arbiter->q = q;
    }
    q->fiber = fiber_spawn(r, run, q, 256 << 10);
    if (!q->fiber)
        sl_panic("out of memory for the quorum's fiber");
}

// ---- opening --------------------------------------------------------------------------------------------------------------
static uint64_t duration(const struct config *c, enum cfg_key key)
{
    return (uint64_t)SL_MAX(cfg_int(c, key), 1) * MS;
}

// A start reads the whole log, and retention removes only whole segments. Kafka's default segment size is ten times its default
// retention, so a much smaller one is used unless the operator sets the key.
int64_t raft_segment_bytes(const struct config *c)
{
    enum { LEAST_ALLOWED = 8 << 20 };
    if (!cfg_is_null(c, CFG_INTERNAL_METADATA_LOG_SEGMENT_BYTES))
        return cfg_int(c, CFG_INTERNAL_METADATA_LOG_SEGMENT_BYTES);
    return cfg_value_from(c, CFG_METADATA_LOG_SEGMENT_BYTES) == CFG_FROM_DEFAULT
               ? LEAST_ALLOWED
               : cfg_int(c, CFG_METADATA_LOG_SEGMENT_BYTES);
}

static void configure(struct raft *q, const struct raft_options *o)
{
    const struct config *c = o->cfg;
    q->o = *o;
    snprintf(q->dir, sizeof(q->dir), "%s", o->dir);
    snprintf(q->cluster_id, sizeof(q->cluster_id), "%s", o->cluster_id);
    q->election_ns = duration(c, CFG_CONTROLLER_QUORUM_ELECTION_TIMEOUT_MS);
    q->fetch_ns = duration(c, CFG_CONTROLLER_QUORUM_FETCH_TIMEOUT_MS);
    q->request_ns = duration(c, CFG_CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS);
    q->backoff_ns = duration(c, CFG_CONTROLLER_QUORUM_RETRY_BACKOFF_MS);
    snprintf(q->log.dir, sizeof(q->log.dir), "%s/" RAFT_TOPIC "-0", o->dir);
    q->log.segment_bytes = (uint64_t)raft_segment_bytes(c);
    q->log.segment_ms = cfg_int(c, CFG_METADATA_LOG_SEGMENT_MS);
    reserve_init(&q->log.reserve.file, RESERVE_LASTING, o->dir, RESERVE_FILE);
    q->log.reserve.wanted = SL_ALIGN_UP(o->reserve_bytes, (uint64_t)IO_BLOCK);
    q->log.on_control = voters_on_control;
    q->log.file = q->log.tail_file = -1;
}

// Loads the voter set of the newest snapshot, or else that of the snapshot at offset 0, which formatting may have written.
static int load_first_voters(struct raft *q, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    struct voter_set set;
    struct rlog_point id = rlog_newest_snapshot(&q->log);
    int rc = raft_snapshot_load(q, id, &q->bytes, &set);
    sbuf_free(&q->bytes);
    if (rc < 0 && (id.end || rc != -ENOENT)) {
        rlog_snapshot_path(&q->log, id, path);
        snprintf(err, cap, "%s: %s", path, rc == -EUCLEAN ? "it is damaged" : strerror(-rc));
        return rc;
    }
    voters_truncate(q, q->log.end);
    voters_rebase(q, id.end, rc > 0 ? &set : NULL);
    return 0;
}

int raft_open(const struct raft_options *o, struct raft **out, char *err, size_t cap)
{
    struct raft *q = calloc(1, sizeof(*q));
    if (!q) {
        snprintf(err, cap, "out of memory for the metadata log");
        return -ENOMEM;
    }
    q->r = fiber_reactor(fiber_current());
    q->status.why = q->why;
    q->catch_up_to = -1;
    fiber_mutex_init(&q->lock);
    list_init(&q->inbound);
    list_init(&q->unserved);
    raft_stall_init(q);
    list_init(&q->waiters);
    arena_init(&q->arena, 1 << 20);
    configure(q, o);
    bool sole_voter = false;
    int rc = voters_configure(q, err, cap);
    rc = rc ? rc : raft_salvage(q, &sole_voter, err, cap);
    rc = rc ? rc : rlog_open(&q->log, err, cap);
    rc = rc ? rc : load_first_voters(q, err, cap);
    rc = rc ? rc : raft_state_load(q, sole_voter, err, cap);
    if (rc) {
        (void)rlog_close(&q->log);
        raft_destroy(q);
        return rc;
    }
    // If the only voter was the leader, everything on its disk is committed.
    if (voters_only_self(q) && !q->rejoin.lost && q->leader_id == q->self.key.id)
        q->log.committed = q->log.end;
    raft_publish(q);
    *out = q;
    return 0;
}

void raft_destroy(struct raft *q)
{
    if (!q)
        return;
    list_splice_back(&q->inbound, &q->unserved);
    list_foreach_safe(n, &q->inbound) raft_inbound_free(list_entry(n, struct raft_inbound, node));
    raft_peers_destroy(q);
    rlog_destroy(&q->log);
    arena_free(&q->arena);
    batch_builder_destroy(&q->builder);
    sbuf_free(&q->bytes);
    sbuf_free(&q->stored);
    sbuf_free(&q->download);
    sbuf_free(&q->reading);
    sbuf_free(&q->fetched);
    free(q->sets);
    free(q->replicas);
    free(q);
}
