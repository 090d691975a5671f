// The rules of the topic setting sluice.registry (docs/internals/registry.md). While a topic has it, only the schema registry's
// conditional appends write to it, and nothing deletes its records but compaction. Pure.
#ifndef SLUICE_ENGINE_META_REGISTRY_TOPIC_H
#define SLUICE_ENGINE_META_REGISTRY_TOPIC_H

#include "engine/config/config.h"
#include "engine/config/registry_setting.h"

// The message of a refused deletion, or of refused new partitions.
#define REGISTRY_TOPIC_PROTECTED                                                                             \
    "The topic holds the schema registry's data. `sluice registry release` ends this protection."

// Whether a topic with these settings and this number of partitions may exist. If not, `msg` says why.
bool registry_topic_is_valid(const struct topic_config *c, uint32_t partitions, char *msg, size_t cap);

// Checks a change of a topic's settings. `was` is the key's present value, and `*value` what the request would leave; NULL means not
// set. `named`: the request names the key. Sets `*value` to what is to be stored, or returns false, with a message, to refuse.
bool registry_topic_may_alter(const char *was, const char **value, bool named, char *msg, size_t cap);

#endif
