// The rules of the topic setting sluice.mirror, which marks a topic as the copy of one in another cluster (docs/internals/mirror.md). A
// topic is created with it, and only `sluice mirror promote` removes it. The functions are pure.
#ifndef SLUICE_ENGINE_META_MIRROR_TOPIC_H
#define SLUICE_ENGINE_META_MIRROR_TOPIC_H

#include "engine/config/mirror_setting.h"
#include "engine/meta/meta.h"

// The name of the topic's mirror, which lives as long as the topic; NULL: it is an ordinary topic.
const char *meta_topic_mirror(const struct meta_topic *t);

// Whether a topic of that name (n bytes) may be created with this value. If not, `msg` says why.
bool mirror_topic_may_create(const char *topic, size_t n, const char *value, char *msg, size_t cap);

// Checks a change of a topic's settings. `was` is the key's present value, and `*value` what the request would leave; NULL means not
// set. `named`: the request names the key. Sets `*value` to what is to be stored, or returns false, with a message, to refuse.
bool mirror_topic_may_alter(const char *was, const char **value, bool named, char *msg, size_t cap);

#endif
