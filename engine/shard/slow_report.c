// This file publishes a reactor's slow brokers (slow_brokers.h) in the broker's `struct health`.
#include "engine/shard/shard_private.h"
#include "engine/shard/slow_brokers.h"
#include "engine/shard/slow_replicas.h"

struct slow_survey {
    struct slow_brokers found;
    uint64_t now;
    int64_t wall_ms;
    bool may_change;
};

static void survey_partition(void *arg, struct part *p)
{
    static const enum slow_broker_cause CAUSES[] = {[SLOW_DISK] = SLOW_BROKER_DISK,
                                                    [SLOW_ROUNDS] = SLOW_BROKER_REPLICATION,
                                                    [SLOW_SILENT] = SLOW_BROKER_NO_FETCH};
    struct slow_survey *s = arg;
    const struct leading *x = &p->replica->lead;
    struct slow_replica r;
    for (uint32_t i = 0; x->removes_slow && i < x->peers_n; i++)
        s->may_change |= x->peers[i].is.alive && !x->peers[i].is.in_sync;
    for (uint32_t cursor = 0; leader_slow_replica(p, &cursor, &r);) {
        int64_t age_ms = (int64_t)((s->now - SL_MIN(s->now, r.since)) / 1000000);
        slow_brokers_add(
            &s->found, &(struct slow_broker){.id = r.broker,
                                             .cause = r.recovered ? SLOW_BROKER_RECOVERING : CAUSES[r.cause],
                                             .partitions = 1,
                                             .behind = SL_MAX(r.behind, (int64_t)0),
                                             .since_ms = SL_MAX(s->wall_ms - age_ms, (int64_t)0),
                                             .age_ms = age_ms,
                                             .write_us = (int64_t)(r.time / 1000),
                                             .usual_us = (int64_t)(r.usual / 1000)});
    }
}

bool slow_brokers_publish(struct shard *front)
{
    struct health *h = front->disk.health;
    struct slow_survey s = {.now = reactor_now(front->r), .wall_ms = reactor_wall_ms(front->r)};
    if (!h)
        return false;
    replica_each(front, survey_partition, &s);
    pthread_mutex_lock(&h->slow_lock);
    h->slow[reactor_id(front->r)] = s.found;
    pthread_mutex_unlock(&h->slow_lock);
    return s.may_change || s.found.n;
}

void slow_brokers_read(struct health *h, struct slow_brokers *out)
{
    out->n = 0;
    if (!h)
        return;
    pthread_mutex_lock(&h->slow_lock);
    for (const struct slow_brokers *of = h->slow; of < h->slow + REACTOR_MAX; of++)
        for (uint32_t i = 0; i < of->n; i++)
            slow_brokers_add(out, &of->v[i]);
    pthread_mutex_unlock(&h->slow_lock);
}
