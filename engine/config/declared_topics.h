// The topics that a container declares in KAFKA_CREATE_TOPICS. `sluice topic create --from-env` creates them, and the broker uses
// them for automatic creation, because a client may be faster than that command.
//
// An entry is NAME[:PARTITIONS[:REPLICAS[:CLEANUP_POLICY [--config KEY=VALUE]...]]].
#ifndef SLUICE_ENGINE_CONFIG_DECLARED_TOPICS_H
#define SLUICE_ENGINE_CONFIG_DECLARED_TOPICS_H

#include "engine/base/arena.h"
#include "engine/config/config.h"

#define DECLARED_TOPICS_VARIABLE "KAFKA_CREATE_TOPICS"
enum { DECLARED_PARTITIONS_MAX = 1000000 };

// The controller judges the name and the settings.
struct declared_topic {
    const char *entry;   // as it was written
    const char *problem; // NULL, or why the entry is unusable; then only `entry` and `next` are valid
    const char *name;
    int32_t partitions;        // -1: the default
    int16_t replicas;          // likewise
    struct cfg_pair *settings; // each key once
    uint32_t settings_n;
    struct declared_topic *next;
};

// The entries in their order, in the arena; NULL: none. Line ends separate them, and so does each character of `separators`, by
// default the comma. Either text may be NULL. Pure.
const struct declared_topic *declared_topics_read(const char *text, const char *separators, struct arena *a);
// The usable entry with this name of `n` bytes, or NULL. Pure.
const struct declared_topic *declared_topics_find(const struct declared_topic *list, const char *name,
                                                  size_t n);
// The entries that config_load_env has read into `c`, which owns them. Any thread, after config_finish.
const struct declared_topic *declared_topics_of(const struct config *c);

#endif
