// This file reports ACLs whose names cannot mean what was wanted, for the commands that add ACLs and for `sluice doctor`.
#include "tools/cli/commands/acl.h"

#include "tools/cli/commands/health.h"
#include "tools/cli/vetting.h"

enum { DOCTOR_ROWS_MAX = 10 };

// Whether the resource differs from that of *last, which then becomes `a`.
static bool is_next_resource(struct acl *last, const struct acl *a)
{
    bool differs =
        last->resource != a->resource || last->pattern != a->pattern || acl_text_cmp(last->name, a->name);
    *last = *a;
    return differs;
}

void acl_warn_of_names(struct cli *c, const struct acl_list *l)
{
    struct vet v = {.arena = &c->arena};
    for (uint32_t i = 0; i < l->n; i++)
        vet_acl(&v, &l->v[i]);
    vetting_warn(c, &v);
}

void acl_drop_useless_denials(struct cli *c, struct acl_list *l)
{
    struct acl last = {0};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < l->n; i++) {
        struct vet v = {.arena = &c->arena};
        vet_acl(&v, &l->v[i]);
        if (v.worst != VET_REFUSAL)
            l->v[kept++] = l->v[i];
        else if (is_next_resource(&last, &l->v[i]))
            cli_error(c, "a denial is not added: %s", v.first->text);
    }
    l->n = kept;
}

// ---- sluice doctor --------------------------------------------------------------------------------------------------------
// `sluice acl remove` would take a literal name that ends with * for a prefix.
static void report_stored(struct cli *c, const struct checkup *k, const struct acl_list *all,
                          int8_t permission)
{
    const char *kind = permission == ACL_DENY ? "denial" : "grant";
    struct acl last = {0};
    uint32_t names = 0;
    for (uint32_t i = 0; i < all->n; i++) {
        const struct acl *a = &all->v[i];
        if (a->permission != permission || !vet_acl_is_useless(a) || !is_next_resource(&last, a) ||
            ++names > DOCTOR_ROWS_MAX)
            continue;
        doctor_row(
            c, "ACLs", "cluster", CHECKUP_WARNING,
            checkup_text(
                k,
                "no topic can have the %s '%.*s', which a %s for %.*s has. Add ACLs for whole names or "
                "prefixes, and remove that one with kafka-acls or the console",
                a->pattern == ACL_PREFIXED ? "prefix" : "literal name", a->name.n, a->name.p, kind,
                a->principal.n, a->principal.p));
    }
    if (names > DOCTOR_ROWS_MAX)
        doctor_row(c, "ACLs", "cluster", CHECKUP_WARNING,
                   checkup_text(k, "%ss have %u more such names: see `sluice acl list`", kind,
                                names - DOCTOR_ROWS_MAX));
}

void doctor_acls(struct cli *c, const struct checkup *k)
{
    struct acl filter = acl_filter_all;
    struct acl_list all = {0};
    uint32_t i = 0;
    filter.resource = ACL_TOPIC;
    while (i < k->nodes_n && (!k->nodes[i].broker || k->nodes[i].fenced || k->nodes[i].no_response))
        i++;
    if (i == k->nodes_n || !acl_describe_quietly(c, k->nodes[i].id, &filter, &all))
        return;
    report_stored(c, k, &all, ACL_DENY);
    report_stored(c, k, &all, ACL_ALLOW);
}
