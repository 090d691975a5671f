// This file reads settings for previews, and checks a dead-letter topic and write caching. See preview.h.
#include "tools/cli/commands/preview.h"

#include <strings.h>

#include "engine/base/must.h"
#include "engine/config/dead_letters.h"
#include "proto/checkup.h"

const struct client_setting *preview_find(const struct client_setting *changes, uint32_t n, const char *key)
{
    while (n--)
        if (!strcmp(changes[n].key, key))
            return &changes[n];
    return NULL;
}

const config_list *preview_describe(struct cli *c, int8_t type, const char *name, const char *const *keys)
{
    struct config_query q = {client_resource_route(type, name, CLIENT_ANY), type, name, keys,
                             .synonyms = true};
    config_list *list = must_array(&c->arena, 1, sizeof(*list));
    q.to.no_retry = type == RESOURCE_BROKER;
    return client_describe_configs(c->client, q, list, &c->arena) || list->resource_type == RESOURCE_MISSING
               ? NULL
               : list;
}

const char *preview_value(struct cli *c, const config_list *list, const char *key)
{
    const config_entry *e = list ? config_list_find(list, key) : NULL;
    return e ? cli_text(c, e->value) : NULL;
}

// What cannot be read is taken to be in order.
static const char *check_topic(struct cli *c, const char *name)
{
    static const char *const OF_TOPIC[] = {"errors.deadletterqueue.group.enable", NULL};
    static const char *const OF_BROKER[] = {"errors.deadletterqueue.topic.name.prefix",
                                            "errors.deadletterqueue.auto.create.topics.enable", NULL};
    const config_list *topic = preview_describe(c, RESOURCE_TOPIC, name, OF_TOPIC), *broker = NULL;
    if (!client_learn_nodes(c->client) && client_nodes_n(c->client))
        broker = preview_describe(c, RESOURCE_BROKER, overrides_broker_name(c, client_node(c->client, 0)->id),
                                  OF_BROKER);
    const char *enabled = preview_value(c, topic, OF_TOPIC[0]),
               *creates = preview_value(c, broker, OF_BROKER[1]);
    return dead_letters_check_topic(
        &(struct dead_letter_topic){.name = name,
                                    .prefix = preview_value(c, broker, OF_BROKER[0]),
                                    .exists = !topic || topic->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION,
                                    .enabled = !enabled || !strcmp(enabled, "true"),
                                    .auto_create = !creates || !strcmp(creates, "true")});
}

void preview_dead_letters(struct cli *c, const struct client_setting *changes, uint32_t n)
{
    const struct client_setting *topic = preview_find(changes, n, DEAD_LETTERS_TOPIC_KEY);
    struct kp_api_versions_response versions;
    if (!topic || !topic->value || !topic->value[0] || cli_api_versions(c, (struct client_to){0}, &versions))
        return;
    const char *reasons[] = {
        dead_letters_check_level(cli_feature_level(&versions, KP_STR_LIT("share.version"))),
        check_topic(c, topic->value)};
    for (size_t i = 0; i < SL_ARRAY_LEN(reasons); i++)
        if (reasons[i])
            cli_warn("no dead letters will be written to %s: %s", topic->value, reasons[i]);
}

void preview_write_caching(struct cli *c, const char *topic, const char *value)
{
    if (!value || strcasecmp(value, "true") != 0)
        return;
    const char *why =
        preview_value(c, preview_describe(c, RESOURCE_TOPIC, topic, CONFIG_KEYS(KP_HEALTH)), KP_UNCACHED);
    if (why)
        cli_warn(WRITE_CACHING_KEY " has no effect on topic %s: %s", topic, why);
}
