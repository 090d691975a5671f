// This file reads and writes dynamic configs. See overrides.h.
#include "tools/cli/commands/overrides.h"

#include "engine/base/must.h"

#define CORDON_KEY "cordoned.log.dirs"

const config_list *overrides_read(struct layout *l, int8_t type, const char *name)
{
    const struct client_to own = client_resource_route(type, name, CLIENT_ANY);
    const bool direct = own.route == CLIENT_NODE;
    struct arena *a = direct ? &l->c->arena : &l->arena;
    config_list *list = must_array(a, 1, sizeof(*list));
    int rc;
    do
        rc = client_describe_configs(l->c->client, (struct config_query){direct ? own : l->via, type, name},
                                     list, a);
    while (!direct && layout_ask_again(l, rc));
    if (rc && direct)
        cli_lost(l->c, rc);
    if (!rc && list->resource_type == RESOURCE_MISSING)
        cli_error(l->c, "the response to DescribeConfigs lacks its result");
    return list->resource_type == RESOURCE_MISSING ? NULL : list;
}

const char *overrides_own_value(struct cli *c, const config_list *list, const char *key)
{
    const config_entry *e = config_list_find(list, key);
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
    const struct client_setting setting = {key, present ? "true" : NULL};
    alter_result *r = must_array(&l->arena, 1, sizeof(*r));
    int rc;
    do
        rc = client_alter_configs(
            l->c->client, (struct config_change){l->via, RESOURCE_BROKER, "", &setting, key != NULL, !key}, r,
            &l->arena);
    while (layout_ask_again(l, rc));
    return rc ? NULL : r;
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
    return config_list_find(all, node_flag_key(node, flag, key)) != NULL;
}

// Sets the key on a broker that does not know the flag, and removes a `*` that does not come from the flag.
static bool cordon_broker(struct layout *l, int32_t id, bool cordoned, uint64_t *heartbeat_ms)
{
    const char *name = overrides_broker_name(l->c, id);
    const config_list *list = overrides_read(l, RESOURCE_BROKER, name);
    if (!list)
        return false;
    const config_entry *dirs = config_list_find(list, CORDON_KEY),
                       *beat = config_list_find(list, "broker.heartbeat.interval.ms");
    if (heartbeat_ms && beat && beat->value.n > 0)
        *heartbeat_ms = SL_MAX(*heartbeat_ms, (uint64_t)strtoull(cli_text(l->c, beat->value), NULL, 10));
    if (!dirs || kp_str_eq(dirs->value, KP_STR_LIT("*")) == cordoned)
        return true;
    const char *none =
        dirs->config_source == SOURCE_BROKER ? NULL : ""; // an empty value overrides the broker's file
    return topic_configure(l->c, RESOURCE_BROKER, name,
                           &(struct client_setting){CORDON_KEY, cordoned ? "*" : none}, 1);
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
