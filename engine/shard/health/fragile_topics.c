// Keeps the broker's table of *fragile* topics: those written within ten minutes by a producer that loses records when a leader changes
// (fragile_topics.h).
//
// It is one hash table under health.slow_lock, in the order of the last writes, so expired entries are always at its head and are freed
// on each access. To keep the lock off the produce path, a topic's entry is renewed only about once in GRAIN_NS.
#include "engine/shard/health/fragile_topics.h"

#include "engine/base/must.h"
#include "engine/base/table.h"
#include "engine/base/time_units.h"
#include "engine/shard/health/health.h"

#include <stdio.h>

static const uint64_t FRAGILE_NS = 600 * SECOND, GRAIN_NS = 10 * SECOND;

struct fragile_topic {
    UT_hash_handle hh;
    struct sl_uuid id;
    // In ns: the end of being fragile, and of being reported as kept on a slow disk.
    uint64_t until, kept_until;
    struct slow_kept report; // the topic's name and its last such producer
};

void fragile_topics_expire(struct health *h, uint64_t now)
{
    // NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the head of the table moves on
    for (struct fragile_topic *t; (t = h->fragile) && t->until <= now; free(t))
        HASH_DEL(h->fragile, t);
}

void fragile_topics_note(struct health *h, uint64_t now, const struct sl_uuid *id, const char *topic,
                         const char *client, bool no_acks)
{
    // `mark` stands for this topic in this period of GRAIN_NS. If it is stored already, the lock is not needed.
    uint64_t hash = sl_uuid_hash(id), mark = hash + now / GRAIN_NS;
    if (!h || h->fragile_noted[hash % SL_ARRAY_LEN(h->fragile_noted)] == mark)
        return;
    struct fragile_topic *t = NULL;
    pthread_mutex_lock(&h->slow_lock);
    h->fragile_noted[hash % SL_ARRAY_LEN(h->fragile_noted)] = mark;
    HASH_FIND(hh, h->fragile, id, sizeof(*id), t);
    if (t)
        HASH_DEL(h->fragile, t);
    else
        t = must_calloc(1, sizeof(*t));
    *t = (struct fragile_topic){.id = *id,
                                .until = now + GRAIN_NS + FRAGILE_NS,
                                .kept_until = t->kept_until,
                                .report.no_acks = no_acks};
    (void)snprintf(t->report.topic, sizeof(t->report.topic), "%s", topic);
    (void)snprintf(t->report.client, sizeof(t->report.client), "%s", client);
    HASH_ADD(hh, h->fragile, id, sizeof(t->id), t);
    fragile_topics_expire(h, now);
    pthread_mutex_unlock(&h->slow_lock);
}

static bool look_up(struct health *h, uint64_t now, const struct sl_uuid *id, bool keeps)
{
    struct fragile_topic *t = NULL;
    if (!h)
        return false;
    pthread_mutex_lock(&h->slow_lock);
    fragile_topics_expire(h, now);
    HASH_FIND(hh, h->fragile, id, sizeof(*id), t);
    if (t && keeps)
        t->kept_until = now + GRAIN_NS;
    pthread_mutex_unlock(&h->slow_lock);
    return t;
}

bool fragile_topics_have(struct health *h, uint64_t now, const struct sl_uuid *id)
{
    return look_up(h, now, id, false);
}

bool fragile_topics_exist(struct health *h, uint64_t now)
{
    if (!h)
        return false;
    pthread_mutex_lock(&h->slow_lock);
    fragile_topics_expire(h, now);
    bool exist = h->fragile;
    pthread_mutex_unlock(&h->slow_lock);
    return exist;
}

bool fragile_topics_keep(struct health *h, uint64_t now, const struct sl_uuid *id)
{
    return look_up(h, now, id, true);
}

void slow_kept_read(struct health *h, uint64_t now, struct slow_kept *out)
{
    uint32_t topics = 0;
    pthread_mutex_lock(&h->slow_lock);
    for (const struct fragile_topic *t = h->fragile; t; t = t->hh.next)
        if (now < t->kept_until && (!topics++ || strcmp(t->report.topic, out->topic) < 0))
            *out = t->report;
    pthread_mutex_unlock(&h->slow_lock);
    out->topics = topics;
}
