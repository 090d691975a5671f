#include "engine/client/acl_policy.h"

#include "engine/base/must.h"
#include "engine/client/admin.h"

static bool is_hidden(const config_list *list, const char *key)
{
    const config_entry *e = config_list_find(list, key);
    return e && e->value.n < 0;
}

static int read_at(struct client *c, int32_t node, struct client_acl_policy *out, struct arena *a)
{
    const struct config_query q = {{.route = CLIENT_NODE, .node = node, .no_retry = true},
                                   RESOURCE_BROKER,
                                   .keys = CONFIG_KEYS("super.users", "allow.everyone.if.no.acl.found")};
    config_list list;
    int rc = client_describe_configs(c, q, &list, a);
    if (rc)
        return rc;
    out->error = list.error_code;
    if (out->error)
        return 0;
    struct kp_str users = config_list_value(&list, q.keys[0]);
    if (users.n > 0)
        out->policy.super_users = must_have(arena_strndup(a, users.p, (size_t)users.n));
    out->policy.allow_if_none = kp_str_eq(config_list_value(&list, q.keys[1]), KP_STR_LIT("true"));
    out->hidden = is_hidden(&list, q.keys[0]) || is_hidden(&list, q.keys[1]);
    return 0;
}

int client_read_acl_policy(struct client *c, struct client_acl_policy *out, struct arena *a)
{
    *out = (struct client_acl_policy){0};
    int rc = client_learn_nodes(c);
    for (uint32_t i = 0; !rc && i < client_nodes_n(c); i++) {
        int failed = read_at(c, client_node(c, i)->id, out, a);
        if (!failed || i + 1 >= client_nodes_n(c))
            return failed;
    }
    return rc;
}
