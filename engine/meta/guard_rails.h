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

#endif
