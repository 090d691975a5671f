// Guard rails are an operator's rules for topics, in place of Kafka's policy classes. The active controller applies them to every client.
//
// `cfg` is the configuration in force. Each check returns KERR_NONE, or POLICY_VIOLATION with a message that names the key. A refusal is
// also logged, because a client whose topic is created automatically does not get the message. Any thread.
#ifndef SLUICE_ENGINE_META_GUARD_RAILS_H
#define SLUICE_ENGINE_META_GUARD_RAILS_H

#include "engine/meta/meta.h"

// Refuses to delete a topic that matches sluice.protected.topics.
int16_t guard_rails_check_deletion(const struct config *cfg, const char *topic, char *msg, size_t cap);
// Refuses a topic with more partitions than sluice.max.partitions.per.topic.
int16_t guard_rails_check_partitions(const struct config *cfg, int64_t count, char *msg, size_t cap);
// Refuses fewer replicas than sluice.min.replication.factor.
int16_t guard_rails_check_replication(const struct config *cfg, int64_t factor, char *msg, size_t cap);

// Whether this node has a guard rail that some controller may not enforce. If so, `msg` has the key and the reason.
bool guard_rails_have_gap(const struct meta_image *img, char *msg, size_t cap);

// No client can ask a dedicated controller for its configuration, so each states its guard rails in the name of a feature.
// Four decimal numbers follow, each after a dot: protected_topics_digest, the most partitions, the least replication factor, and 1 if
// a protected entry can match nothing.
#define META_FEATURE_GUARD_RAILS "sluice.guard.rails"
enum { GUARD_RAILS_FEATURE_MAX = sizeof(META_FEATURE_GUARD_RAILS) + 4 * 21 };
// `file` is the static configuration. Returns `out`.
const char *guard_rails_feature(const struct config *file, char out[GUARD_RAILS_FEATURE_MAX]);

// Calls `found` with a text for each key whose value differs between controllers, protects nothing, or cannot be met. The text is valid
// during the call. The file values of a controller without that feature are not known, and are left out.
void guard_rails_review(const struct meta_image *img, void (*found)(void *arg, const char *text), void *arg);

#endif
