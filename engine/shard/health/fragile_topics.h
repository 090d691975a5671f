// A topic is fragile for ten minutes after a write of a producer that loses records when a leader changes: one with acks=0, or one that
// may be kafkajs. It is not handed over for slowness, nor given back early to a restarted broker, and its leader does not linger at a stop.
// Any thread; `now` is ns of the reactors' clock, and `h` may be NULL.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_FRAGILE_TOPICS_H
#define SLUICE_ENGINE_SHARD_HEALTH_FRAGILE_TOPICS_H

#include "engine/base/uuid.h"

struct health;

// The strings are copied. Panics on lack of memory.
void fragile_topics_note(struct health *h, uint64_t now, const struct sl_uuid *id, const char *topic,
                         const char *client, bool no_acks);
bool fragile_topics_have(struct health *h, uint64_t now, const struct sl_uuid *id);
bool fragile_topics_exist(struct health *h, uint64_t now);
// As fragile_topics_have, for one that then stays on a slow disk. slow_kept_read (slow_brokers.h) then reports it.
bool fragile_topics_keep(struct health *h, uint64_t now, const struct sl_uuid *id);
// Frees those that have expired. UINT64_MAX: all. The caller has the lock, or is the last thread.
void fragile_topics_expire(struct health *h, uint64_t now);

#endif
