// Publishes which brokers are out of ISRs for slowness (slow_brokers.h). Each reactor sums up the partitions that it leads, and stores
// the result in its own slot of the broker's `struct health`. Metrics and health checks add up the slots under a lock, so they never wait
// for a shard.
#include "engine/shard/shard_private.h"
#include "engine/shard/health/slow_brokers.h"
#include "engine/shard/health/slow_replicas.h"

struct slow_scan {
    struct slow_brokers found;
    bool may_change; // an unfenced follower is out of an ISR, so the caller has to publish again
};

static void scan_partition(void *arg, struct part *p)
{
    struct slow_scan *s = arg;
    s->may_change |= leader_add_slow_brokers(p, &s->found);
}

bool slow_brokers_publish(struct shard *front)
{
    struct health *h = front->disk.health;
    struct slow_scan s = {0};
    if (!h)
        return false;
    replica_each(front, scan_partition, &s);
    pthread_mutex_lock(&h->slow_lock);
    h->slow[reactor_id(front->r)] = s.found;
    pthread_mutex_unlock(&h->slow_lock);
    return s.may_change;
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
