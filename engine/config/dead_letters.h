// This decides whether a share group's dead letters can go to the topic that it names (KIP-1191). The broker acts on the result, and
// the command line warns of it. Pure.
#ifndef SLUICE_ENGINE_CONFIG_DEAD_LETTERS_H
#define SLUICE_ENGINE_CONFIG_DEAD_LETTERS_H

#include <stdbool.h>

#define DEAD_LETTERS_TOPIC_KEY "errors.deadletterqueue.topic.name"

struct dead_letter_topic {
    const char *name;
    const char *prefix; // errors.deadletterqueue.topic.name.prefix; NULL: none
    bool exists;
    bool enabled;     // errors.deadletterqueue.group.enable
    bool auto_create; // errors.deadletterqueue.auto.create.topics.enable
};

// These return the reason why no dead letters are written, as static text that names the setting, or NULL.
const char *dead_letters_check_level(int share_version);
const char *dead_letters_check_topic(const struct dead_letter_topic *t);

#endif
