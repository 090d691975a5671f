// See dead_letters.h.
#include "engine/config/dead_letters.h"

#include <string.h>

const char *dead_letters_check_level(int share_version)
{
    if (share_version >= 2)
        return NULL;
    return "dead letters need share.version=2; run `kafka-features.sh --bootstrap-server HOST:PORT upgrade "
           "--feature share.version=2`, or "
           "`sluice api UpdateFeatures "
           "'{\"featureUpdates\":[{\"feature\":\"share.version\",\"maxVersionLevel\":2}]}'`";
}

const char *dead_letters_check_topic(const struct dead_letter_topic *t)
{
    if (!t->name[0] || !strncmp(t->name, "__", 2))
        return DEAD_LETTERS_TOPIC_KEY " must not be empty or start with __";
    if (t->prefix && strncmp(t->name, t->prefix, strlen(t->prefix)) != 0)
        return "the topic's name must start with errors.deadletterqueue.topic.name.prefix";
    if (t->exists && !t->enabled)
        return "the topic needs errors.deadletterqueue.group.enable=true";
    if (!t->exists && !t->auto_create)
        return "the topic does not exist; create it, or set "
               "errors.deadletterqueue.auto.create.topics.enable=true";
    return NULL;
}
