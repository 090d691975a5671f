// Validates the topic setting sluice.registry, which reserves a topic for the schema registry (registry_topic.h). Such a topic must be
// compacted, have one partition, and not be a mirror.
//
// Only the special value "release" removes the setting. A request that does not name the key keeps it, and one that deletes the key is
// refused, with a message for the client.
#include "engine/meta/registry_topic.h"

#include <stdio.h>
#include <string.h>

bool registry_topic_is_valid(const struct topic_config *c, uint32_t partitions, char *msg, size_t cap)
{
    if (!c->registry || (c->cleanup_policy == CFG_CLEANUP_COMPACT && !c->mirror && partitions == 1))
        return true;
    snprintf(msg, cap,
             "A topic with " REGISTRY_TOPIC_KEY
             " needs one partition and cleanup.policy=compact, and cannot be a mirror.");
    return false;
}

// A tool that replaces all settings, or deletes those that it does not know, must not open the topic to another writer.
bool registry_topic_may_alter(const char *was, const char **value, bool named, char *msg, size_t cap)
{
    if (!named) {
        *value = was;
    } else if (*value && !strcmp(*value, REGISTRY_RELEASE)) {
        *value = NULL;
    } else if (was && !*value) {
        snprintf(msg, cap, REGISTRY_TOPIC_PROTECTED);
        return false;
    }
    return true;
}
