// This file finds ACLs whose names cannot mean what was wanted, such as *.pii, for the commands that add ACLs and for `sluice doctor`.
// The console's access.js has the same rule.
#include "tools/cli/commands/acl.h"

#include "engine/log/format/textfiles.h"
#include "tools/cli/commands/health.h"

#define NO_PATTERNS "An ACL takes one whole name or one prefix, and no other pattern or list"
// A name as `sluice acl` takes it, for "%.*s%s".
#define NAME_OF(a) (a)->name.n, (a)->name.p, (a)->pattern == ACL_PREFIXED ? "*" : ""

enum { DOCTOR_ROWS_MAX = 10 };

static bool is_wildcard(const struct acl *a)
{
    return a->pattern == ACL_LITERAL && !acl_text_cmp(a->name, ACL_WILDCARD);
}

static bool name_has(const struct acl *a, const char *characters)
{
    for (int32_t i = 0; i < a->name.n; i++)
        if (strchr(characters, a->name.p[i]))
            return true;
    return false;
}

static bool is_prefix(const struct acl *a, const char *name)
{
    return a->pattern == ACL_PREFIXED && !acl_text_cmp(a->name, acl_text_of(name));
}

// Brokers refuse an empty name themselves.
static bool matches_no_topic(const struct acl *a)
{
    return a->resource == ACL_TOPIC && a->name.n > 0 && !is_wildcard(a) && !is_prefix(a, ".") &&
           !is_prefix(a, "..") && !topic_name_ok(a->name.p, (size_t)a->name.n);
}

// The schema registry applies topic ACLs to changes of subjects such as shop/money.proto. `produce` allows Describe beside Write.
static bool may_be_for_subjects(const struct acl *a)
{
    uint32_t operations = 1u << ACL_ALL | 1u << ACL_WRITE | 1u << ACL_DELETE | 1u << ACL_ALTER_CONFIGS |
                          (a->permission == ACL_ALLOW ? 1u << ACL_DESCRIBE : 0);
    return (operations & 1u << a->operation) && !name_has(a, "*?^|[]\\,;\"'\t\r\n") && *a->name.p != ' ' &&
           !strchr("$ ", a->name.p[a->name.n - 1]);
}

static bool is_useless(const struct acl *a)
{
    return acl_concrete(a) && matches_no_topic(a) && !may_be_for_subjects(a);
}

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
    struct acl warned = {0}, noted = {0};
    for (uint32_t i = 0; i < l->n; i++) {
        const struct acl *a = &l->v[i];
        if (is_useless(a)) {
            if (is_next_resource(&warned, a))
                cli_warn("no topic can match '%.*s%s'. " NO_PATTERNS, NAME_OF(a));
        } else if (!is_next_resource(&noted, a)) {
            continue;
        } else if (matches_no_topic(a)) {
            cli_note(c, "'%.*s%s' can match only subjects of the schema registry, and no topic", NAME_OF(a));
        } else if (is_prefix(a, ".") || (name_has(a, "*^") && !is_wildcard(a))) {
            cli_warn("'%.*s%s' matches only names that %s '%.*s'. " NO_PATTERNS, NAME_OF(a),
                     a->pattern == ACL_PREFIXED ? "begin with" : "are exactly", a->name.n, a->name.p);
        }
    }
}

void acl_drop_useless_denials(struct cli *c, struct acl_list *l)
{
    struct acl last = {0};
    uint32_t kept = 0;
    for (uint32_t i = 0; i < l->n; i++) {
        const struct acl *a = &l->v[i];
        if (a->permission != ACL_DENY || !is_useless(a))
            l->v[kept++] = *a;
        else if (is_next_resource(&last, a))
            cli_error(c,
                      "no topic can match '%.*s%s', so that denial is not added: repeat --topic for each "
                      "whole name, "
                      "or give a prefix, as in --topic 'eu.*'",
                      NAME_OF(a));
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
        if (a->permission != permission || !is_useless(a) || !is_next_resource(&last, a) ||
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
