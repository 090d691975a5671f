// Remembers which topics have producers that lose records when a leader changes: those with acks=0, and those that may be kafkajs. Such a
// topic is *fragile* for ten minutes after a write. Its leadership is not transferred because of a slow disk, nor given back early to a
// restarted broker. Its leader also does not linger at a shutdown, that is, go on responding after it was fenced.
//
// Any thread may call these functions. `now` is ns on the reactors' clock. `h` may be NULL, except in fragile_topics_expire.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_FRAGILE_TOPICS_H
#define SLUICE_ENGINE_SHARD_HEALTH_FRAGILE_TOPICS_H

#include "engine/base/uuid.h"

struct health;

// Notes a write of such a producer. `no_acks`: it used acks=0. The strings are copied. Panics on lack of memory.
void fragile_topics_note(struct health *h, uint64_t now, const struct sl_uuid *id, const char *topic,
                         const char *client, bool no_acks);
// Returns whether that topic is fragile.
bool fragile_topics_have(struct health *h, uint64_t now, const struct sl_uuid *id);
// Returns whether any topic is fragile.
bool fragile_topics_exist(struct health *h, uint64_t now);
// As fragile_topics_have, but also notes that a fragile topic stays on a slow disk, which slow_kept_read (slow_brokers.h) then reports.
bool fragile_topics_keep(struct health *h, uint64_t now, const struct sl_uuid *id);
// Frees the entries that have expired; all of them if `now` is UINT64_MAX. The caller holds health.slow_lock, or is the last thread.
void fragile_topics_expire(struct health *h, uint64_t now);

#endif
