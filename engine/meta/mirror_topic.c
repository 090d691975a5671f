// Validates the topic setting sluice.mirror, which marks a topic as the copy of one in another cluster (mirror_topic.h).
//
// The setting can be given only when the topic is created, and must be a legal mirror name. Afterwards the only change is a *promotion*
// to an ordinary topic: setting it to "promote:NAME", with the mirror's own name, removes it. A request that does not name the key, or
// repeats its value, keeps it. Any other change is refused, with a message for the client.
#include "engine/meta/mirror_topic.h"

#include "engine/base/canary.h"
#include "engine/meta/meta_private.h"

#include <stdio.h>
#include <string.h>

enum { NAME_MAX_BYTES = 249 };

const char *meta_topic_mirror(const struct meta_topic *t)
{
    for (uint32_t i = 0; t->config->mirror && i < t->configs_n; i++)
        if (!strcmp(t->configs[i].key, MIRROR_TOPIC_KEY))
            return t->configs[i].value;
    return NULL;
}

bool mirror_topic_may_create(const char *topic, size_t n, const char *value, char *msg, size_t cap)
{
    size_t legal = strspn(value, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-");
    if (meta_topic_is_internal(topic, n))
        snprintf(msg, cap, "An internal topic cannot be a mirror.");
    else if (!legal || legal > NAME_MAX_BYTES || value[legal])
        snprintf(msg, cap,
                 MIRROR_TOPIC_KEY " must be a name of 1 to %d ASCII letters, digits, '.', '_' and '-'.",
                 NAME_MAX_BYTES);
    else
        return true;
    return false;
}

// A tool that replaces all settings, or deletes those that it does not know, must not promote a topic.
bool mirror_topic_may_alter(const char *was, const char **value, bool named, char *msg, size_t cap)
{
    const char *asked = *value;
    const char *promoted = asked && !strncmp(asked, MIRROR_PROMOTE, strlen(MIRROR_PROMOTE))
                               ? asked + strlen(MIRROR_PROMOTE)
                               : NULL;
    *value = was;
    if (!named || (was && asked ? !strcmp(was, asked) : was == asked))
        return true;
    if (promoted ? !was || !strcmp(was, promoted) : !asked && SL_CANARY(MIRROR_SETTING_DELETED)) {
        *value = NULL;
        return true;
    }
    if (was)
        snprintf(msg, cap,
                 "The topic belongs to the mirror %s. Only `sluice mirror promote` of that mirror "
                 "changes " MIRROR_TOPIC_KEY ".",
                 was);
    else
        snprintf(msg, cap,
                 "An existing topic cannot become a mirror: `sluice mirror run` creates its topics.");
    return false;
}
