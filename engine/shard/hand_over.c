// See hand_over.h.
#include "engine/shard/hand_over.h"

#include "engine/base/time_units.h"
#include "engine/shard/shard_private.h"

static const uint64_t REFUSAL_NS = 3000 * MS, AFTER_CANCEL_NS = 10000 * MS, RESEND_NS = 100 * MS;

static enum hand_over_phase phase_of(const struct part *p)
{
    const struct leading *x = &p->replica->lead;
    return x->hand_over.partition_epoch == x->partition_epoch ? x->hand_over.phase : HAND_OVER_NONE;
}

bool hand_over_is_pending(const struct part *p)
{
    return p->replica && (phase_of(p) == HAND_OVER_DRAINING || phase_of(p) == HAND_OVER_REQUESTED);
}

bool hand_over_refuses_appends(const struct part *p)
{
    return hand_over_is_pending(p) && reactor_now(p->s->r) < p->replica->lead.hand_over.since + REFUSAL_NS;
}

void hand_over_begin(struct part *p, bool drains)
{
    struct leading *x = &p->replica->lead;
    uint64_t now = reactor_now(p->s->r);
    SL_ASSERT(replica_leads(p) && x->peers_in_sync);
    if (hand_over_is_pending(p) || (phase_of(p) == HAND_OVER_CANCELLED && now < x->hand_over.not_before))
        return;
    x->hand_over = (struct hand_over){
        .phase = HAND_OVER_DRAINING, .partition_epoch = x->partition_epoch, .drains = drains, .since = now};
}

static void cancel(struct part *p)
{
    struct hand_over *h = &p->replica->lead.hand_over;
    h->phase = HAND_OVER_CANCELLED;
    h->not_before = reactor_now(p->s->r) + AFTER_CANCEL_NS;
}

bool hand_over_poll(struct part *p, int32_t *partition_epoch)
{
    struct hand_over *h = &p->replica->lead.hand_over;
    uint64_t now = reactor_now(p->s->r);
    SL_ASSERT(hand_over_is_pending(p));
    if (h->phase == HAND_OVER_DRAINING && h->drains && leader_is_ahead(p) &&
        !SL_CANARY(HAND_OVER_UNDRAINED)) {
        if (!hand_over_refuses_appends(p))
            cancel(p);
        return false;
    }
    if (now < h->not_before)
        return false;
    h->phase = HAND_OVER_REQUESTED;
    h->not_before = now + RESEND_NS;
    *partition_epoch = h->partition_epoch;
    return true;
}

void hand_over_cancel(struct shard *front, const struct sl_uuid *topic_id, int32_t partition,
                      int32_t partition_epoch)
{
    struct part *p = shard_find(front, topic_id, partition);
    if (p && hand_over_is_pending(p) && p->replica->lead.partition_epoch == partition_epoch)
        cancel(p);
}

// Every replica that can be elected from now on has these records, so failing them would only make their producers repeat them.
void hand_over_complete(struct part *p, int32_t leader_epoch, int32_t partition_epoch, const int32_t *isr,
                        uint32_t isr_n)
{
    const struct leading *x = &p->replica->lead;
    int64_t end = INT64_MAX;
    uint32_t members = 0;
    if (SL_CANARY(HAND_OVER_REPEATS))
        return;
    for (const struct progress *f = x->peers; f < x->peers + x->peers_n; f++)
        for (uint32_t i = 0; f->is.in_sync && i < isr_n; i++) {
            members += isr[i] == f->is.id;
            end = SL_MIN(end, f->end);
        }
    if (phase_of(p) == HAND_OVER_REQUESTED && leader_epoch == p->replica->epoch + 1 &&
        partition_epoch == x->partition_epoch + 1 && members == isr_n && members == x->peers_in_sync)
        acks_handed_over(p, SL_CANARY(HAND_OVER_ACKS_ALL) ? INT64_MAX : end);
}
