// Counts recent failures for the broker's health report (recent_failures.h). Each kind has a ring with one counter for each of the last
// RECENT_MINUTES minutes, under one lock. There is no timer: adding or reading first clears the counters of the minutes that have passed.
#include "engine/shard/health/recent_failures.h"

#include <stdio.h>

#include "engine/base/time_units.h"
#include "engine/shard/health/health.h"

// Moves the ring to the minute of `now`. Another reactor's clock may be slightly behind, so the ring never turns back.
static void advance(struct recent_counts *c, uint64_t now)
{
    uint64_t minute = SL_MAX(now / MINUTE, c->minute);
    for (uint64_t i = 0; i < SL_MIN(minute - c->minute, (uint64_t)RECENT_MINUTES); i++)
        c->by_minute[(minute - i) % RECENT_MINUTES] = 0;
    c->minute = minute;
}

void recent_failures_add(struct health *h, enum recent_kind kind, uint64_t now, uint64_t count,
                         const char *cause)
{
    if (!h || !count)
        return;
    struct recent_counts *c = &h->recent.kinds[kind];
    pthread_mutex_lock(&h->recent.lock);
    advance(c, now);
    c->by_minute[c->minute % RECENT_MINUTES] += count;
    (void)snprintf(c->cause, sizeof(c->cause), "%s", cause);
    pthread_mutex_unlock(&h->recent.lock);
}

uint64_t recent_failures_read(struct health *h, enum recent_kind kind, uint64_t now,
                              char cause[RECENT_CAUSE_MAX])
{
    struct recent_counts c = {0};
    uint64_t sum = 0;
    if (h) {
        pthread_mutex_lock(&h->recent.lock);
        c = h->recent.kinds[kind];
        pthread_mutex_unlock(&h->recent.lock);
    }
    advance(&c, now);
    for (uint32_t i = 0; i < RECENT_MINUTES; i++)
        sum += c.by_minute[i];
    (void)snprintf(cause, RECENT_CAUSE_MAX, "%s", c.cause);
    return sum;
}
