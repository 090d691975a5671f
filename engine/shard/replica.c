// The roles of a replica, and what ends when one does. See replica.h.
#include "engine/shard/shard_private.h"

#include <stdlib.h>

struct shard *shard_on(struct reactor *r)
{
    struct service *svc = reactor_service(r, SVC_SHARD);
    return svc ? SL_CONTAINER_OF(svc, struct shard, svc) : NULL;
}

struct shard *replica_own(struct reactor *r, struct replica_owner *o)
{
    struct shard *front = shard_on(r);
    SL_ASSERT(front && front->cfg.clustered);
    front->owner = o;
    return front;
}

void replica_each(struct shard *front, void (*fn)(void *arg, struct part *p), void *arg)
{
    for (uint32_t i = 0; i < front->row_n; i++)
        for (struct part *p = front->row[i]->parts; p; p = p->hh.next)
            if (!p->closing)
                fn(arg, p);
}

bool replica_leads(const struct part *p)
{
    return p->replica->role == REPLICA_LEADS;
}

struct log *replica_log(const struct part *p)
{
    return p->log;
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
    p->replicated = -1;
    if (o)
        o->wants_role(o, p);
}

void replica_close(struct part *p)
{
    struct replica_owner *o = part_owner(p);
    replica_rest(p);
    if (o)
        o->closing(o, p);
}

void replica_free(struct part *p)
{
    free(p->replica->lead.peers);
    free(p->replica->follow.kept);
    free(p->replica);
}

// ---- roles ------------------------------------------------------------------------------------------------------------------
// What was appended and not answered may be cut off, and other records may get its offsets.
static void answer_all(struct part *p)
{
    struct list_node *n;
    append_fail_all(p, KERR_NOT_LEADER_OR_FOLLOWER);
    if (SL_CANARY(STALE_ROLE))
        return;
    acks_fail_all(p, KERR_NOT_LEADER_OR_FOLLOWER);
    while ((n = list_pop_front(&p->waiting)))
        append_unsure(p->s, list_entry(n, struct shard_append_part, node), KERR_NOT_LEADER_OR_FOLLOWER);
}

void replica_rest(struct part *p)
{
    struct replica *x = p->replica;
    if (x->role == REPLICA_RESTS)
        return;
    x->role = REPLICA_RESTS;
    p->replicated = -1;
    leader_end(p);
    follower_fail(p, 0);
    answer_all(p);
    refusals_free(&p->refusals);
    watch_fire_part(p);
}

void replica_follow(struct part *p, int32_t leader_epoch)
{
    struct replica *x = p->replica;
    struct log_ends e;
    if (x->role == REPLICA_FOLLOWS && x->epoch == leader_epoch)
        return;
    replica_rest(p);
    refusals_free(&p->refusals);
    x->role = REPLICA_FOLLOWS;
    x->epoch = leader_epoch;
    x->follow.leader_start = 0;
    log_follow(p->log, leader_epoch);
    log_get_ends(p->log, &e);
    if (SL_CANARY(CUT_TO_HW) && !follower_busy(p) && e.high_watermark < e.appended_end)
        follower_out_of_range(p, 0, e.high_watermark);
}

// From one epoch of its own to the next, appends wait on: nothing was cut in between.
void replica_lead(struct part *p, const struct replica_lead *lead)
{
    struct replica *x = p->replica;
    bool begins = x->role != REPLICA_LEADS || x->epoch != lead->leader_epoch;
    if (x->role == REPLICA_FOLLOWS)
        replica_rest(p);
    if (x->cutting)
        return;
    if (begins && log_lead(p->log, lead->leader_epoch)) {
        replica_rest(p);
        return;
    }
    x->role = REPLICA_LEADS;
    x->epoch = lead->leader_epoch;
    leader_update(p, lead, begins);
    if (begins)
        watch_fire_part(p);
}

int16_t replica_check_append(const struct part *p, const struct shard_append *a)
{
    const struct replica *x = p->replica;
    if (x->role != REPLICA_LEADS || (a->fenced && a->leader_epoch != x->epoch))
        return KERR_NOT_LEADER_OR_FOLLOWER;
    if (part_owner(p)->handing_over && x->lead.peers_in_sync && !a->internal)
        return KERR_NOT_LEADER_OR_FOLLOWER;
    return a->acks == -1 && x->lead.too_few ? KERR_NOT_ENOUGH_REPLICAS : KERR_NONE;
}

void replica_on_durable(struct part *p, uint64_t bytes)
{
    if (p->replica->role == REPLICA_LEADS)
        watch_durable(p, (int64_t)bytes);
    else
        follower_tell_idle(p);
}
