// This file has a loss of records confirmed, and checks a dead-letter topic and write caching. See preview.h.
#include "tools/cli/commands/preview.h"

#include <strings.h>

#include "engine/config/dead_letters.h"
#include "proto/checkup.h"
#include "tools/access/retention.h"
#include "tools/cli/vetting.h"

// A shorter retention is the remedy for a full disk, whose partitions may not tell their offsets.
// Without --yes a count that fails needs a confirmation, so a slow cluster gets more time.
enum { PATIENCE_MS = 2000, PATIENCE_UNCONFIRMED_MS = 10000 };

bool preview_confirm(struct cli *c, int8_t type, const char *name, const struct client_setting *changes,
                     uint32_t n, bool adds_partitions)
{
    struct vet v = {.arena = &c->arena};
    const struct config_change change = {.type = type, .name = name, .settings = changes, .settings_n = n};
    uint32_t count_ms = cli_flag(c, "yes") ? PATIENCE_MS : PATIENCE_UNCONFIRMED_MS;
    const struct vet_patience patience = {c->timeout_ms ?: count_ms, c->timeout_ms ?: PATIENCE_MS};
    if (!cli_connect(c))
        return false;
    int rc = vet_settings(&v, c->client, change, patience);
    if (adds_partitions)
        vet_more_partitions(&v, kp_str_of(name));
    if (!rc && v.worst == VET_LOSS && type == RESOURCE_TOPIC && !cli_flag(c, "yes") && !topic_pin(c, name))
        return false;
    return vetting_report(c, &v, rc) == CLI_OK;
}

// What cannot be read is taken to be in order.
static const char *check_topic(struct cli *c, const char *name)
{
    static const char *const OF_TOPIC[] = {"errors.deadletterqueue.group.enable", NULL};
    static const char *const OF_BROKER[] = {"errors.deadletterqueue.topic.name.prefix",
                                            "errors.deadletterqueue.auto.create.topics.enable", NULL};
    const config_list *topic = lookup_topic_configs(c->client, name, OF_TOPIC, &c->arena), *broker = NULL;
    if (!client_learn_nodes(c->client) && client_nodes_n(c->client))
        broker = lookup_broker_configs(c->client, client_node(c->client, 0)->id, OF_BROKER, &c->arena);
    const char *enabled = lookup_value(topic, OF_TOPIC[0], &c->arena),
               *creates = lookup_value(broker, OF_BROKER[1], &c->arena);
    return dead_letters_check_topic(
        &(struct dead_letter_topic){.name = name,
                                    .prefix = lookup_value(broker, OF_BROKER[0], &c->arena),
                                    .exists = !topic || topic->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION,
                                    .enabled = !enabled || !strcmp(enabled, "true"),
                                    .auto_create = !creates || !strcmp(creates, "true")});
}

void preview_dead_letters(struct cli *c, const struct client_setting *changes, uint32_t n)
{
    const struct client_setting *topic = lookup_change(changes, n, DEAD_LETTERS_TOPIC_KEY);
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
    const config_list *health = lookup_topic_configs(c->client, topic, CONFIG_KEYS(KP_HEALTH), &c->arena);
    const char *why = lookup_value(health, KP_UNCACHED, &c->arena);
    if (why)
        cli_warn(WRITE_CACHING_KEY " has no effect on topic %s: %s", topic, why);
}
