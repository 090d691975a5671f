// This file has the findings of `sluice doctor` about the schema registry.
#include "engine/base/must.h"
#include "engine/config/registry_setting.h"
#include "tools/cli/commands/acl.h"
#include "tools/cli/commands/health.h"
#include "tools/cli/commands/registry.h"
#include "tools/cli/commands/topic.h"

// NULL: there is no such resource, or the user may not describe it. "": the key has no value.
static const char *setting(struct cli *c, int32_t node, int8_t type, const char *name, const char *key)
{
    const struct config_query q = {{.route = CLIENT_NODE, .node = node}, type, name, CONFIG_KEYS(key)};
    config_list list;
    if (client_describe_configs(c->client, q, &list, &c->arena) || list.error_code)
        return NULL;
    return list.configs_n && list.configs->value.n > 0 ? cli_text(c, list.configs->value) : "";
}

static const char *text_of(struct cli *c, struct acl_text text)
{
    return must_have(arena_strndup(&c->arena, text.p, (size_t)text.n));
}

// Each ACL that allows something is asked about as its own principal and host, so wildcards, prefixes and denials count as at the broker.
static void list_writers(struct cli *c, const char *topic, const struct acl_list *acls, struct sbuf *out)
{
    struct acl_set *set = must_have(acl_set_make(acls->v, acls->n, &(struct acl_policy){0}));
    const char **listed = must_array(&c->arena, acls->n, sizeof(*listed));
    uint32_t n = 0;
    for (const struct acl *a = acls->v; a < acls->v + acls->n; a++) {
        const char *principal = text_of(c, a->principal);
        bool known = a->permission != ACL_ALLOW || strncmp(principal, "User:", 5) != 0;
        for (uint32_t i = 0; i < n && !known; i++)
            known = !strcmp(listed[i], principal);
        if (known || !acl_may(set, &(struct acl_who){principal + 5, text_of(c, a->host)}, ACL_WRITE,
                              ACL_TOPIC, acl_text_of(topic), NULL))
            continue;
        sbuf_printf(out, "%s%s", n ? ", " : "", principal);
        listed[n++] = principal;
    }
    acl_set_free(set);
}

// Whoever may write to the topic can change any subject, whatever the ACLs of that subject say.
static void check_writers(struct cli *c, int32_t node, const char *id, const char *topic)
{
    const char *open = setting(c, node, RESOURCE_BROKER, id, "allow.everyone.if.no.acl.found");
    struct acl filter = acl_filter_all;
    struct acl_list acls = {0};
    struct acl_fault fault;
    struct sbuf writers = {0};
    filter.resource = ACL_TOPIC;
    filter.pattern = ACL_MATCH;
    filter.name = acl_text_of(topic);
    if (!acl_describe(c, &filter, 1, &acls, &fault))
        return;
    if (!acls.n && open && !strcmp(open, "true"))
        sbuf_puts(&writers, "all users (allow.everyone.if.no.acl.found)");
    list_writers(c, topic, &acls, &writers);
    if (writers.len) {
        sbuf_puts(
            &writers,
            " may write to this topic, and so change every schema. Only the registry's own user should");
        doctor_row(c, "schema registry", topic, CHECKUP_WARNING, sbuf_cstr(&writers));
    }
    sbuf_free(&writers);
}

void registry_doctor(struct cli *c, int32_t node)
{
    char id[16];
    (void)snprintf(id, sizeof(id), "%d", node);
    const char *listener = setting(c, node, RESOURCE_BROKER, id, "sluice.registry.listener");
    const char *topic = listener ? setting(c, node, RESOURCE_BROKER, id, "sluice.registry.topic") : NULL;
    if (!topic || !*topic)
        return;
    const char *owned = setting(c, node, RESOURCE_TOPIC, topic, REGISTRY_TOPIC_KEY);
    if (owned && !*owned && *listener)
        doctor_row(
            c, "schema registry", topic, CHECKUP_WARNING,
            "the registry is read-only, since another may write to its topic: see `sluice registry status`");
    if (*listener || (owned && *owned))
        check_writers(c, node, id, topic);
}
