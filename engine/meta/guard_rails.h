// Guard rails are an operator's rules for topics, in place of Kafka's policy classes. The active controller applies them to every client.
//
// `cfg` is the configuration in force. Each check returns KERR_NONE, or POLICY_VIOLATION with a message that names the key, and logs a
// refusal: a client whose topic is created automatically gets no message. Any thread.
#ifndef SLUICE_ENGINE_META_GUARD_RAILS_H
#define SLUICE_ENGINE_META_GUARD_RAILS_H

#include "engine/meta/meta.h"

int16_t guard_rails_check_deletion(const struct config *cfg, const char *topic, char *msg, size_t cap);
// For a topic that is to have so many partitions, or for partitions that are to have so many replicas.
int16_t guard_rails_check_partitions(const struct config *cfg, int64_t count, char *msg, size_t cap);
int16_t guard_rails_check_replication(const struct config *cfg, int64_t factor, char *msg, size_t cap);

// Whether the image's node has a guard rail that a controller may not enforce. True comes with the key and the reason.
bool guard_rails_have_gap(const struct meta_image *img, char *msg, size_t cap);

// No client can ask a dedicated controller for its file, so each states its guard rails in the name of a feature that it registers.
// Four decimal numbers follow, each after a dot: protected_topics_digest, the most partitions, the least replication factor, and 1 if
// a protected entry can match nothing.
#define META_FEATURE_GUARD_RAILS "sluice.guard.rails"
enum { GUARD_RAILS_FEATURE_MAX = sizeof(META_FEATURE_GUARD_RAILS) + 4 * 21 };
// `file` is the static configuration. Returns `out`.
const char *guard_rails_feature(const struct config *file, char out[GUARD_RAILS_FEATURE_MAX]);

// Calls `found` for each key whose value differs between controllers, and for each that protects nothing or cannot be met. The text is
// lent. The files of controllers without that feature are not known, and are left out.
void guard_rails_review(const struct meta_image *img, void (*found)(void *arg, const char *text), void *arg);

#endif
