// This file decides when preferred leaders are elected automatically (auto.leader.rebalance.enable). elections.c runs the periodic
// election. Two cases do not wait for it:
//
// - After an outage the first broker to return leads everything. Such a partition is *displaced*, and goes back to its preferred leader
//   as soon as that is in sync, once.
// - A restarted broker is *owed* its leaderships, and gets them once it has been in all its ISRs for SETTLED_NS. A new controller cannot
//   tell who has restarted, so it treats all brokers that way. A broker that restarts within one interval of getting them back is not
//   owed them again. Each such restart begins that interval anew.
//
// A leader that leaves the ISR while its broker keeps running is *distrusted*: automatic elections pass that broker over for one
// interval, doubled with each repetition up to 16 intervals. So leaders do not flap. The interval is
// leader.imbalance.check.interval.seconds. All this state is only in memory.
#include "engine/meta/control/control_private.h"

#include "engine/base/must.h"
#include "engine/base/time_units.h"

// A broker that fetches may still be unreachable for others: DNS caches may keep its old address this long, and clients back off for ten
// seconds.
static const uint64_t SETTLED_NS = 30 * SECOND;

// Notes a leadership that is being returned, a leader that has resigned, and a partition that has become displaced.
void balance_note(const struct change *c)
{
    struct sessions *s = c->d->sessions;
    const struct meta_partition *was = c->was;
    if (!s || !s->balance_interval || c->leader == NO_LEADER || c->d->trial)
        return;
    if (c->returns)
        session_of(s, c->replicas.v[0])->comeback.not_before = c->d->now + s->balance_interval;
    bool left = !c->drained && !ids_have(c->isr, was->leader) && ids_have(c->replicas, was->leader);
    if (left && change_usable(c, was->leader) && balance_trusts(c->d, was->leader)) { // once per incident
        struct session *of = session_of(s, was->leader);
        bool again = of->trusted_at && c->d->now <= of->trusted_at + 2 * s->balance_interval;
        of->distrust = again ? SL_MIN(2 * of->distrust, 16 * s->balance_interval) : s->balance_interval;
        of->trusted_at = c->d->now + of->distrust;
    }
    if (was->leader != NO_LEADER || c->leader == c->replicas.v[0] || SL_CANARY(PREFERRED_WAITS))
        return;
    MUST_ROOM(s->displaced, s->displaced_n, s->displaced_cap);
    s->displaced[s->displaced_n++] =
        (struct displaced){c->topic->id, c->index, c->d->now + s->balance_interval};
}

bool balance_trusts(const struct decision *d, int32_t broker)
{
    return d->now >= session_of(d->sessions, broker)->trusted_at;
}

// Adds to `found` the partition's usable replicas that are out of the ISR, except those that a reassignment is adding.
static struct ids add_outsiders(struct decision *d, const struct meta_topic *t, int32_t index,
                                struct ids found)
{
    struct change c;
    change_begin(&c, d, t, index);
    for (const int32_t *id = c.replicas.v; id < c.replicas.v + c.replicas.n; id++)
        if (!ids_have(c.isr, *id) && !ids_have(c.adding, *id) && !ids_have(found, *id) &&
            change_usable(&c, *id))
            found = ids_join(d, found, (struct ids){id, 1});
    return found;
}

// Returns the running brokers that are out of an ISR: of any partition, or only where they may have been removed for being slow.
static struct ids outsiders(struct decision *d, bool of_any_partition)
{
    struct ids found = {0};
    for (uint32_t i = 0; i < d->img->topics_n; i++) {
        const struct meta_topic *t = d->img->topics[i];
        bool removes = d->elr && t->config->slow_replica_removal && t->config->min_insync_replicas > 1;
        for (uint32_t k = 0; (removes || of_any_partition) && k < t->partitions_n; k++) {
            // The removal of a slow replica never leaves fewer than min.insync.replicas.
            if (of_any_partition || (int32_t)t->partitions[k].isr_n >= t->config->min_insync_replicas)
                found = add_outsiders(d, t, (int32_t)k, found);
        }
    }
    return found;
}

// A slow broker is in sync in its idle partitions, and stays out of the busy ones. The image shows that to a new controller too.
struct ids balance_slow_brokers(struct decision *d)
{
    return outsiders(d, false);
}

// ---- a broker that comes back -------------------------------------------------------------------------------------------
// Whether the broker is still owed its leaderships. Starts a new `comeback` if it has been unfenced since the last call.
static bool is_owed(const struct decision *d, const struct meta_broker *b)
{
    struct session *s = session_of(d->sessions, b->id);
    struct comeback *x = &s->comeback;
    uint64_t interval = d->sessions->balance_interval;
    if (!broker_serves(b))
        return false;
    if (x->of != s->serving_since) {
        bool too_soon = d->now < x->not_before;
        *x = (struct comeback){
            .of = s->serving_since, .not_before = too_soon ? d->now + interval : 0, .owed = !too_soon};
    }
    return x->owed && d->now < x->of + interval; // later the periodic election is as quick
}

struct ids balance_owed_brokers(struct decision *d)
{
    struct ids waiting = {0}, due = {0};
    for (const struct meta_broker *b = d->img->brokers; b < d->img->brokers + d->img->brokers_n; b++)
        if (is_owed(d, b))
            waiting = ids_join(d, waiting, (struct ids){&b->id, 1});
    struct ids behind = waiting.n ? outsiders(d, true) : waiting;
    uint64_t settled = SL_MIN(SETTLED_NS, d->sessions->balance_interval / 2);
    for (uint32_t i = 0; i < waiting.n; i++) {
        int32_t id = waiting.v[i];
        struct comeback *x = &session_of(d->sessions, id)->comeback;
        if (ids_have(behind, id) || !balance_trusts(d, id))
            x->in_sync_since = 0;
        else if (!x->in_sync_since)
            x->in_sync_since = d->now;
        else if (d->now >= x->in_sync_since + settled && broker_heard_lately(d, id))
            due = ids_join(d, due, (struct ids){&id, 1});
    }
    return due;
}

void balance_settle(struct decision *d, struct ids brokers)
{
    for (uint32_t i = 0; i < brokers.n; i++)
        session_of(d->sessions, brokers.v[i])->comeback.owed = false;
}

// ---- after an outage ----------------------------------------------------------------------------------------------------
// Elects the preferred leader of a displaced partition if it is ready. Returns true if the entry can be dropped.
static bool restore(struct decision *d, struct displaced x)
{
    const struct meta_topic *t = meta_find_topic_id(d->img, &x.topic);
    const struct meta_partition *p = decision_partition(d, t, x.index);
    struct change c;
    if (!p || p->leader == NO_LEADER || !p->replicas_n || p->leader == p->replicas[0] || d->now >= x.until)
        return true;
    if (!ids_have(IDS(p, isr), p->replicas[0]) || !balance_trusts(d, p->replicas[0]))
        return false;
    change_begin(&c, d, t, x.index);
    c.preferred = true;
    change_settle(&c);
    change_record(&c);
    return true;
}

void rule_restore_preferred(struct decision *d)
{
    struct sessions *s = d->sessions;
    uint32_t kept = 0;
    for (uint32_t i = 0; i < s->displaced_n; i++)
        if (!restore(d, s->displaced[i]))
            s->displaced[kept++] = s->displaced[i];
    s->displaced_n = kept;
}
