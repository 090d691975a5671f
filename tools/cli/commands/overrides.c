// This file reads and writes dynamic configs. See overrides.h.
#include "tools/cli/commands/overrides.h"

#include "engine/base/must.h"
#include "proto/gen/describe_configs_request.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/incremental_alter_configs_response.h"

typedef struct kp_incremental_alter_configs_response_alter_configs_resource_response alter_result;

#define CORDON_KEY "cordoned.log.dirs"
enum { SOURCE_TOPIC = 1, SOURCE_BROKER = 2 };
enum { SET = 0, DELETE = 1 };

const config_list *overrides_read(struct layout *l, int8_t type, const char *name)
{
    struct kp_describe_configs_request_describe_configs_resource resource = {type, kp_str_of(name), NULL, -1};
    const struct kp_describe_configs_request req = {.resources = &resource, .resources_n = 1};
    struct kp_describe_configs_response resp;
    if (type == RESOURCE_BROKER && *name) {
        const struct client_to to = {.route = CLIENT_NODE, .node = (int32_t)strtol(name, NULL, 10)};
        if (!cli_ask(l->c, to, KEY_DESCRIBE_CONFIGS, &req, &resp))
            return NULL;
    } else if (!layout_ask(l, KEY_DESCRIBE_CONFIGS, &req, &resp)) {
        return NULL;
    }
    if (resp.results_n != 1)
        cli_error(l->c, "the response to DescribeConfigs has %d results for one resource", resp.results_n);
    return resp.results_n == 1 ? resp.results : NULL;
}

const config_entry *overrides_find(const config_list *list, const char *key)
{
    for (int32_t i = 0; i < list->configs_n; i++)
        if (kp_str_eq(list->configs[i].name, kp_str_of(key)))
            return &list->configs[i];
    return NULL;
}

const char *overrides_own_value(struct cli *c, const config_list *list, const char *key)
{
    const config_entry *e = overrides_find(list, key);
    bool own =
        e && e->config_source == (list->resource_type == RESOURCE_TOPIC ? SOURCE_TOPIC : SOURCE_BROKER);
    return own ? cli_text(c, e->value) : NULL;
}

const char *overrides_broker_name(struct cli *c, int32_t id)
{
    char name[16];
    snprintf(name, sizeof(name), "%d", id);
    return cli_text(c, kp_str_of(name));
}

// Without a key it only checks the permission. NULL: reported.
static const alter_result *alter(struct layout *l, const char *key, bool present)
{
    struct kp_incremental_alter_configs_request_alterable_config change = {
        kp_str_of(key), present ? SET : DELETE, kp_str_of(present ? "true" : NULL)};
    struct kp_incremental_alter_configs_request_alter_configs_resource all = {RESOURCE_BROKER, KP_STR_LIT(""),
                                                                              &change, key != NULL};
    const struct kp_incremental_alter_configs_request req = {
        .resources = &all, .resources_n = 1, .validate_only = !key};
    struct kp_incremental_alter_configs_response resp;
    if (!layout_ask(l, KEY_INCREMENTAL_ALTER_CONFIGS, &req, &resp))
        return NULL;
    if (resp.responses_n != 1)
        cli_error(l->c, "the response to IncrementalAlterConfigs has %d results for one resource",
                  resp.responses_n);
    return resp.responses_n == 1 ? resp.responses : NULL;
}

bool overrides_put_key(struct layout *l, const char *key, bool present)
{
    const alter_result *r = alter(l, key, present);
    if (r && r->error_code)
        cli_refused(l->c, "AlterConfigs on the cluster, for", key, r->error_code, r->error_message);
    return r && !r->error_code;
}

bool overrides_are_denied(struct layout *l)
{
    const alter_result *r = alter(l, NULL, false);
    return r && r->error_code == KERR_CLUSTER_AUTHORIZATION_FAILED;
}

bool overrides_put_flag(struct layout *l, enum node_flag flag, bool present)
{
    char key[NODE_FLAG_KEY_MAX];
    for (int32_t i = 0; i < l->named.n; i++)
        if (!overrides_put_key(l, node_flag_key(l->named.v[i], flag, key), present))
            return false;
    return true;
}

bool overrides_have_flag(const config_list *all, int32_t node, enum node_flag flag)
{
    char key[NODE_FLAG_KEY_MAX];
    return overrides_find(all, node_flag_key(node, flag, key)) != NULL;
}

// Sets the key on a broker that does not know the flag, and removes a `*` that does not come from the flag.
static bool cordon_broker(struct layout *l, int32_t id, bool cordoned, uint64_t *heartbeat_ms)
{
    const char *name = overrides_broker_name(l->c, id);
    const config_list *list = overrides_read(l, RESOURCE_BROKER, name);
    if (!list)
        return false;
    const config_entry *dirs = overrides_find(list, CORDON_KEY),
                       *beat = overrides_find(list, "broker.heartbeat.interval.ms");
    if (heartbeat_ms && beat && beat->value.n > 0)
        *heartbeat_ms = SL_MAX(*heartbeat_ms, (uint64_t)strtoull(cli_text(l->c, beat->value), NULL, 10));
    if (!dirs || kp_str_eq(dirs->value, KP_STR_LIT("*")) == cordoned)
        return true;
    const char *none =
        dirs->config_source == SOURCE_BROKER ? NULL : ""; // an empty value overrides the broker's file
    return topic_configure(l->c, RESOURCE_BROKER, name,
                           &(struct topic_change){CORDON_KEY, cordoned ? "*" : none}, 1);
}

// The flag is written through the broker that it concerns, which has applied it when it responds.
bool overrides_cordon(struct layout *l, bool cordoned, uint64_t *heartbeat_ms)
{
    const struct client_to via = l->via;
    char key[NODE_FLAG_KEY_MAX];
    bool ok = true;
    for (int32_t i = 0; ok && i < l->named.n; i++) {
        const struct layout_broker *b = layout_broker(l, l->named.v[i]);
        if (b && b->up)
            l->via = (struct client_to){.route = CLIENT_NODE, .node = b->id, .no_retry = true};
        ok = overrides_put_key(l, node_flag_key(l->named.v[i], NODE_FLAG_LEAVING, key), cordoned) &&
             (!b || !b->up || cordon_broker(l, b->id, cordoned, heartbeat_ms));
        l->via = via;
    }
    return ok;
}
