// Changes a replica's role between leader, follower and *resting* (no role, serves nobody), as engine/repl, the *owner*, reads it from
// the metadata. replica.h has the interface; leader.c and follower.c do the work of each role.
//
// Every change of role goes through end_role. That fails the waiting appends with NOT_LEADER_OR_FOLLOWER, drops the state of the old
// role, and wakes waiting fetches. Only a leader that continues in a new epoch keeps its appends. A replica cannot begin to lead during a
// truncation, or without memory for the new epoch, and then rests.
//
// The file also creates and frees a replica's state, passes resignations to the owner, and checks the role for each append. A *row* is
// the shards of one reactor, and the *front* is the first of them.
#include "engine/shard/produce/sequence_gaps.h"
#include "engine/log/recover/judge.h"
#include "engine/shard/shard_private.h"

#include <stdlib.h>

// The least time between two resignations in the same role.
static const uint64_t RESIGN_AGAIN_NS = 30ull * 1000 * 1000 * 1000;

struct shard *shard_on(struct reactor *r)
{
    struct service *svc = reactor_service(r, SVC_SHARD);
    return svc ? SL_CONTAINER_OF(svc, struct shard_row, svc)->shards[0] : NULL;
}

struct shard *replica_own(struct reactor *r, struct replica_owner *o)
{
    struct shard *front = shard_on(r);
    SL_ASSERT(front && front->cfg.clustered);
    front->row->owner = o;
    return front;
}

void replica_each(struct shard *front, void (*fn)(void *arg, struct part *p), void *arg)
{
    for (uint32_t i = 0; i < front->row->n; i++)
        for (struct part *p = front->row->shards[i]->parts; p; p = p->hh.next)
            if (!p->closing)
                fn(arg, p);
}

struct log *replica_find_log(struct shard *front, const struct sl_uuid *topic_id, int32_t partition)
{
    const struct part *p = shard_find(front, topic_id, partition);
    return p ? p->log : NULL;
}

bool replica_leads(const struct part *p)
{
    return p->replica->role == REPLICA_LEADS;
}

struct log *replica_log(const struct part *p)
{
    return p->log;
}

const struct shard_use *replica_use(const struct part *p)
{
    return &p->use;
}

void **replica_user(struct part *p)
{
    return &p->replica->user;
}

void replica_open(struct part *p)
{
    struct replica_owner *o = part_owner(p);
    p->replica = calloc(1, sizeof(*p->replica));
    if (!p->replica)
        sl_panic("shard %u: out of memory for a partition", p->s->cfg.shard);
    p->replica->part = p;
    list_init(&p->replica->proposing);
    list_init(&p->replica->held_back);
    list_init(&p->replica->delayed);
    list_init(&p->replica->awaits_slice);
    p->replicated = -1;
    caching_configure(p, log_get_config(p->log));
    if (o)
        o->wants_role(o, p);
}

void replica_close(struct part *p)
{
    struct replica_owner *o = part_owner(p);
    replica_rest(p);
    replica_allow_caching(p, false);
    if (o)
        o->closing(o, p);
}

void replica_free(struct part *p)
{
    list_remove(&p->replica->awaits_slice);
    free(p->replica->lead.peers);
    free(p->replica->follow.kept);
    if (p->replica->cut_after)
        tier_history_free(p->replica->cut_after);
    free(p->replica->cut_after);
    free(p->replica);
}

// ---- roles ------------------------------------------------------------------------------------------------------------------
// Fails all appends that have no response yet. Those that are already in the log may be truncated, and other records may get their
// offsets.
static void fail_appends(struct part *p)
{
    struct list_node *n;
    list_splice_back(&p->held, &p->replica->held_back);
    append_fail_all(p, KERR_NOT_LEADER_OR_FOLLOWER);
    if (SL_CANARY(STALE_ROLE))
        return;
    acks_fail_all(p, KERR_NOT_LEADER_OR_FOLLOWER);
    while ((n = list_pop_front(&p->waiting)))
        append_unsure(p->s, list_entry(n, struct shard_append_part, node), KERR_NOT_LEADER_OR_FOLLOWER);
}

bool replica_may_log(const struct part *p)
{
    return part_owner(p)->changes++ < REPLICA_LOGGED_MAX;
}

static void log_role(const struct part *p, enum replica_role was, enum replica_role is, int32_t epoch)
{
    static const char *const NAMES[] = {
        [REPLICA_RESTS] = "none", [REPLICA_FOLLOWS] = "follower", [REPLICA_LEADS] = "leader"};
    struct log_ends e;
    if (!replica_may_log(p))
        return;
    log_get_ends(p->log, &e);
    sl_log(
        SL_INFO, "repl",
        "replica role changed partition=%s-%d from=%s to=%s leader_epoch=%d log_end=%lld high_watermark=%lld",
        log_topic(p->log), p->key.partition, NAMES[was], NAMES[is], epoch, (long long)e.appended_end,
        (long long)e.high_watermark);
}

// Passes the damage that recovery has found to the repair. That waits for the first role, when the log has its topic's settings.
static void report_findings(struct part *p)
{
    struct log_damage at;
    bool only_replica = replica_leads(p) && !p->replica->lead.peers_n;
    for (uint32_t i = 0; !p->replica->had_role && log_next_finding(p->log, only_replica, &i, &at);)
        damage_report(p, &at);
    p->replica->had_role = true;
}

static void end_role(struct part *p)
{
    struct replica *x = p->replica;
    if (x->role == REPLICA_RESTS)
        return;
    x->resigned_at = 0;
    x->hand_over = (struct hand_over){0};
    x->role = REPLICA_RESTS;
    x->joining = 0;
    p->replicated = -1;
    // Write the batches that write caching has deferred: another replica has probably failed, and a truncation may follow.
    if (!SL_CANARY(DEFER_STALLS_CUT))
        log_flush(p->log);
    tier_lead(p->log, false);
    leader_end(p);
    follower_fail(p, 0);
    catch_up_set(p, false);
    fail_appends(p);
    refusals_free(&p->refusals);
    sequence_gaps_free(p);
    watch_fire_part(p);
}

void replica_rest(struct part *p)
{
    if (p->replica->role != REPLICA_RESTS)
        log_role(p, p->replica->role, REPLICA_RESTS, p->replica->epoch);
    end_role(p);
}

void replica_suspend(struct part *p)
{
    SL_ASSERT(part_owner(p)->suspended);
    if (p->replica->role == REPLICA_LEADS)
        fail_appends(p);
    leader_expect_resends(p);
    watch_fire_part(p);
}

void replica_follow(struct part *p, int32_t leader_epoch)
{
    struct replica *x = p->replica;
    struct log_ends e;
    if (x->role == REPLICA_FOLLOWS && x->epoch == leader_epoch)
        return;
    log_role(p, x->role, REPLICA_FOLLOWS, leader_epoch);
    end_role(p);
    refusals_free(&p->refusals);
    x->role = REPLICA_FOLLOWS;
    x->epoch = leader_epoch;
    x->follow.leader_start = 0;
    log_follow(p->log, leader_epoch);
    report_findings(p);
    log_get_ends(p->log, &e);
    if (SL_CANARY(CUT_TO_HW) && !follower_busy(p) && e.high_watermark < e.appended_end)
        follower_out_of_range(p, 0, e.high_watermark);
}

// If a leader goes from one of its epochs straight to the next, its appends keep waiting, since nothing was truncated in between.
void replica_lead(struct part *p, const struct replica_lead *lead)
{
    struct replica *x = p->replica;
    bool begins = x->role != REPLICA_LEADS || x->epoch != lead->leader_epoch;
    enum replica_role was = x->role;
    SL_ASSERT(lead->leader_epoch >= 0);
    if (x->role == REPLICA_FOLLOWS)
        end_role(p);
    if (part_truncates(p))
        return;
    if (begins && log_lead(p->log, lead->leader_epoch)) {
        replica_rest(p);
        return;
    }
    if (begins)
        log_role(p, was, REPLICA_LEADS, lead->leader_epoch);
    x->role = REPLICA_LEADS;
    x->epoch = lead->leader_epoch;
    tier_lead(p->log, true);
    leader_update(p, lead, begins);
    // Without another in-sync replica, the node has dropped any resignation.
    if (!x->lead.peers_in_sync)
        x->resigned_at = 0;
    hand_over_review(p);
    report_findings(p);
    if (begins)
        watch_fire_part(p);
}

// ---- resigning --------------------------------------------------------------------------------------------------------------
void replica_resign(struct part *p, const char *why)
{
    struct replica *x = p->replica;
    uint64_t now = reactor_now(p->s->r);
    bool alone = x->role == REPLICA_LEADS && !x->lead.peers_in_sync;
    if (x->role == REPLICA_RESTS || alone || (x->resigned_at && now < x->resigned_at + RESIGN_AGAIN_NS))
        return;
    x->resigned_at = SL_MAX(now, UINT64_C(1));
    if (x->role == REPLICA_LEADS)
        hand_over_review(p);
    part_owner(p)->resigns(part_owner(p), p, why);
}

bool replica_disk_is_healthy(const struct part *p)
{
    const struct health *h = p->s->disk.health;
    return !h || h->dirs[p->s->cfg.dir_no].state == DIR_HEALTHY;
}

void replica_learn_start(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                         const struct leader_start *start)
{
    struct part *p = shard_find(front, topic_id, partition);
    if (p && p->replica->role == REPLICA_FOLLOWS && p->replica->epoch == start->leader_epoch &&
        !follower_busy(p) && !p->s->env.failed)
        follower_learn_start(p, start);
}

// ---- appends ----------------------------------------------------------------------------------------------------------------
int16_t replica_check_append(const struct part *p, const struct shard_append *a)
{
    const struct replica *x = p->replica;
    if (x->role != REPLICA_LEADS || part_owner(p)->suspended || (a->fenced && a->leader_epoch != x->epoch))
        return KERR_NOT_LEADER_OR_FOLLOWER;
    return a->acks == -1 && x->lead.too_few ? KERR_NOT_ENOUGH_REPLICAS : KERR_NONE;
}
