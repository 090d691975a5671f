// This file reads settings for previews, and checks a dead-letter topic. See preview.h.
#include "tools/cli/commands/preview.h"

#include "engine/base/must.h"
#include "engine/config/dead_letters.h"
#include "proto/gen/describe_configs_request.h"

const struct topic_change *preview_find(const struct topic_change *changes, uint32_t n, const char *key)
{
    while (n--)
        if (!strcmp(changes[n].key, key))
            return &changes[n];
    return NULL;
}

const config_list *preview_describe(struct cli *c, int8_t type, const char *name, const char *const *keys)
{
    struct kp_describe_configs_request_describe_configs_resource r = {type, kp_str_of(name), NULL, 0};
    const struct kp_describe_configs_request req = {
        .resources = &r, .resources_n = 1, .include_synonyms = true};
    struct kp_describe_configs_response resp;
    struct client_to to = {0};
    if (type == RESOURCE_BROKER)
        to = (struct client_to){
            .route = CLIENT_NODE, .node = (int32_t)strtol(name, NULL, 10), .no_retry = true};
    while (keys[r.configuration_keys_n])
        r.configuration_keys_n++;
    r.configuration_keys =
        must_array(&c->arena, (size_t)r.configuration_keys_n, sizeof(*r.configuration_keys));
    for (int32_t i = 0; i < r.configuration_keys_n; i++)
        r.configuration_keys[i] = kp_str_of(keys[i]);
    int rc = client_ask(c->client, to, KEY_DESCRIBE_CONFIGS, &req, &resp, &c->arena);
    return !rc && resp.results_n == 1 ? resp.results : NULL;
}

const char *preview_value(struct cli *c, const config_list *list, const char *key)
{
    const config_entry *e = list ? overrides_find(list, key) : NULL;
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

void preview_dead_letters(struct cli *c, const struct topic_change *changes, uint32_t n)
{
    const struct topic_change *topic = preview_find(changes, n, DEAD_LETTERS_TOPIC_KEY);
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
