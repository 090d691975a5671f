// This file implements `sluice acl` list, allow, deny, remove, declare and check. All but declare take USER and OPERATION...,
// and resources by options.
#include "engine/base/arena_text.h"
#include "engine/base/json.h"
#include "engine/base/must.h"
#include "engine/client/acl_policy.h"
#include "tools/cli/commands/acl.h"
#include "tools/cli/lines.h"
#include "tools/cli/vetting.h"

#include <stdlib.h>
#include <strings.h>

// clang-format off
#define RESOURCE_OPTIONS \
    {"topic", 't', "NAME", "A topic; NAME* is a prefix and * is all topics (repeatable)", CLI_TOPIC}, \
    {"group", 'g', "NAME", "A group (repeatable)", CLI_GROUP}, \
    {"transactional-id", 0, "NAME", "A transactional id (repeatable)", CLI_WORD}, \
    {"cluster", 0, NULL, "The cluster", CLI_WORD}, \
    {"delegation-token", 0, "ID", "A delegation token (repeatable)", CLI_WORD}, \
    {"user", 0, "PRINCIPAL", "The owner of delegation tokens, as User:NAME (repeatable)", CLI_WORD}, \
    {"host", 0, "ADDRESS", "From this IP address or CIDR range only (repeatable)", CLI_WORD}
// clang-format on
const struct cli_option acl_options[] = {RESOURCE_OPTIONS, {0}};
const struct cli_option acl_remove_options[] = {
    RESOURCE_OPTIONS, {"yes", 'y', NULL, "Do not ask for confirmation", CLI_WORD}, {0}};
const struct cli_option acl_declare_options[] = {
    {"allow-empty", 0, NULL, "Accept an empty list, which revokes all declared grants", CLI_WORD},
    {"yes", 'y', NULL, "Do not ask for confirmation", CLI_WORD},
    {0}};

// ---- what the command line names -------------------------------------------------------------------------------------
// The options are called as the types of resources are.
static void read_resources(struct cli *c, const struct acl *base, struct acl_list *out)
{
    for (uint32_t i = 0; i < c->args->given_n; i++) {
        struct acl a = *base;
        vet_read_resource(&a, acl_word_find(ACL_KIND_RESOURCE, c->args->given[i].option->name),
                          c->args->given[i].value);
        if (a.resource)
            acl_list_add(c, out, &a);
    }
}

// What a word means for a type of resource, as bits; 0: nothing.
static uint32_t operations_of(const char *word, int8_t resource)
{
    int8_t op = acl_word_find(ACL_KIND_OPERATION, word);
    if (strcasecmp(word, "produce") == 0)
        return acl_producer_needs(resource) & ~(1u << ACL_CREATE);
    if (strcasecmp(word, "consume") == 0)
        return acl_consumer_needs(resource);
    return op >= ACL_ALL && (resource == ACL_ANY || vet_operation_applies(op, resource)) ? 1u << op : 0;
}

static int by_operations(struct cli *c, const struct acl_list *in, struct acl_list *out)
{
    for (uint32_t w = 1; w < c->args->rest_n; w++) {
        uint32_t any = 0;
        for (uint32_t i = 0; i < in->n; i++)
            any |= operations_of(c->args->rest[w], in->v[i].resource);
        if (!any)
            return cli_wrong(c, "operation %s does not apply to these resources", c->args->rest[w]);
    }
    for (uint32_t i = 0; i < in->n; i++) {
        struct acl a = in->v[i];
        uint32_t bits = c->args->rest_n > 1 ? 0 : 1u << ACL_ANY;
        for (uint32_t w = 1; w < c->args->rest_n; w++)
            bits |= operations_of(c->args->rest[w], a.resource);
        if (!bits)
            return cli_wrong(c, "none of these operations applies to a %s",
                             acl_word(ACL_KIND_RESOURCE, a.resource));
        for (a.operation = ACL_ANY; a.operation < ACL_OPERATIONS; a.operation++)
            if (bits & 1u << a.operation)
                acl_list_add(c, out, &a);
    }
    return CLI_OK;
}

static void by_host(struct cli *c, struct acl_text host, const struct acl_list *in, struct acl_list *out)
{
    for (uint32_t i = 0; i < in->n; i++) {
        acl_list_add(c, out, &in->v[i]);
        out->v[out->n - 1].host = host;
    }
}

// ACLs of that permission; with ACL_ANY filters, in which what was left out matches anything.
static int read_all(struct cli *c, int8_t permission, struct acl_list *out)
{
    struct acl base = acl_filter_all;
    struct acl_list resources = {0}, operations = {0};
    struct vet v = {.arena = &c->arena};
    bool filter = permission == ACL_ANY;
    const char *host;
    base.permission = permission;
    if (c->args->rest_n)
        base.principal = vet_read_principal(&v, c->args->rest[0]);
    base.host = filter ? base.host : ACL_WILDCARD;
    read_resources(c, &base, &resources);
    if (!resources.n && !filter)
        return cli_wrong(c, "specify a resource: --topic, --group, --transactional-id or --cluster");
    if (!resources.n)
        acl_list_add(c, &resources, &base);
    int rc = by_operations(c, &resources, cli_option(c, "host") ? &operations : out);
    for (uint32_t at = 0; !rc && (host = args_next(c->args, "host", &at));)
        by_host(c, vet_read_host(&v, host), &operations, out);
    acl_list_sort(out);
    return rc || filter ? rc : vetting_report(c, &v, 0); // a filter may have anything, to find such ACLs
}

// ---- telling ---------------------------------------------------------------------------------------------------------
int acl_report_fault(struct cli *c, const struct acl_fault *f)
{
    if (f->error == KERR_SECURITY_DISABLED)
        return cli_error(c, "the cluster has no authorizer: its brokers need "
                            "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    return f->error ? cli_refused(c, "the", "ACLs", f->error, f->message) : CLI_FAILED;
}

static void print(struct cli *c, const struct acl_list *l)
{
    out_begin(&c->out, "permission principal host operation resource pattern name");
    for (uint32_t i = 0; i < l->n; i++) {
        const struct acl *a = &l->v[i];
        out_text(&c->out, acl_word(ACL_KIND_PERMISSION, a->permission));
        out_bytes(&c->out, a->principal.p, a->principal.n);
        out_bytes(&c->out, a->host.p, a->host.n);
        out_text(&c->out, acl_word(ACL_KIND_OPERATION, a->operation));
        out_text(&c->out, acl_word(ACL_KIND_RESOURCE, a->resource));
        out_text(&c->out, acl_word(ACL_KIND_PATTERN, a->pattern));
        out_bytes(&c->out, a->name.p, a->name.n);
    }
    out_end(&c->out);
}

// ---- the commands ----------------------------------------------------------------------------------------------------
int acl_show(struct cli *c)
{
    struct acl_list filters = {0}, found = {0};
    struct acl_fault f;
    if (read_all(c, ACL_ANY, &filters))
        return CLI_WRONG;
    for (uint32_t i = 0; i < filters.n; i++)
        if (filters.v[i].pattern == ACL_LITERAL)
            filters.v[i].pattern = ACL_MATCH;
    if (!acl_describe(c, filters.v, filters.n, &found, &f))
        return acl_report_fault(c, &f);
    print(c, &found);
    if (!found.n)
        out_say(&c->out, "no matching ACLs\n");
    return CLI_OK;
}

static int create(struct cli *c, int8_t permission)
{
    struct acl_list acls = {0};
    struct acl_fault f;
    if (read_all(c, permission, &acls))
        return CLI_WRONG;
    acl_drop_useless_denials(c, &acls); // the other denials must hold, even if a script ignores the status
    acl_warn_of_names(c, &acls);
    if (acls.n && !acl_create(c, acls.v, acls.n, &f))
        return acl_report_fault(c, &f);
    if (!c->quiet)
        print(c, &acls);
    return cli_status(c);
}

int acl_allow(struct cli *c)
{
    return create(c, ACL_ALLOW);
}

int acl_deny(struct cli *c)
{
    for (uint32_t w = 1; w < c->args->rest_n; w++)
        if (strcasecmp(c->args->rest[w], "produce") == 0 || strcasecmp(c->args->rest[w], "consume") == 0)
            return cli_wrong(c,
                             "%s would also deny describe, which every client needs: specify write or read",
                             c->args->rest[w]);
    return create(c, ACL_DENY);
}

int acl_remove(struct cli *c)
{
    struct acl_list filters = {0}, found = {0}, gone = {0};
    struct acl_fault f;
    uint32_t denials = 0;
    if (read_all(c, ACL_ANY, &filters))
        return CLI_WRONG;
    if (!acl_describe(c, filters.v, filters.n, &found, &f))
        return acl_report_fault(c, &f);
    if (!found.n)
        return cli_error(c, "no such ACL; `sluice acl list` lists the ACLs");
    for (uint32_t i = 0; i < found.n; i++)
        denials += found.v[i].permission == ACL_DENY;
    if (!cli_sure(c, "ACLs of %s will be deleted: %u allow, %u deny", c->args->rest[0], found.n - denials,
                  denials))
        return CLI_FAILED;
    if (!acl_delete(c, found.v, found.n, &gone, &f))
        return acl_report_fault(c, &f);
    if (!c->quiet)
        print(c, &gone);
    return CLI_OK;
}

// ---- declared grants -------------------------------------------------------------------------------------------------
// They are remembered as ACLs, because only those who may change ACLs can change these. Any writer could forge a topic's records.
enum { DECLARED_LEN = sizeof(ACL_DECLARED) - 1 };

bool acl_is_declaration(const struct acl *a)
{
    return a->permission == ACL_ALLOW && a->principal.n > DECLARED_LEN &&
           memcmp(a->principal.p, ACL_DECLARED, DECLARED_LEN) == 0;
}

struct acl_text acl_declared_user(const struct acl *a)
{
    const int32_t n = sizeof(ACL_DECLARED_USER) - 1;
    bool is = acl_is_declaration(a) && a->principal.n > n &&
              memcmp(a->principal.p, ACL_DECLARED_USER, (size_t)n) == 0;
    return is ? (struct acl_text){a->principal.p + n, a->principal.n - n} : acl_text_of(NULL);
}

static struct acl grant_of(const struct acl *declaration)
{
    struct acl a = *declaration;
    a.principal = (struct acl_text){a.principal.p + DECLARED_LEN, a.principal.n - DECLARED_LEN};
    return a;
}

static const char *text_in(const struct json *row, const char *name)
{
    const struct json *j = json_member(row, name);
    return j && j->type == JSON_STRING && j->text_n && strlen(j->text) == j->text_n ? j->text : NULL;
}

static int8_t word_in(const struct json *row, const char *name, enum acl_kind kind)
{
    return acl_word_find(kind, text_in(row, name) ?: "");
}

// Reads a grant as `print` writes it in JSON. Returns NULL, or what is wrong with the line.
static const char *read_declaration(struct cli *c, const char *line, size_t n, struct acl *out)
{
    static const char *const members[] = {"permission", "operation", "resource", "pattern",
                                          "name",       "principal", "host"};
    char err[128];
    const struct json *row = json_parse(line, n, &c->arena, err, sizeof(err));
    if (!row)
        return arena_text(&c->arena, "it is not one JSON value: %s", err);
    if (row->type != JSON_OBJECT)
        return "it is not a JSON object";
    for (size_t i = 0; i < SL_ARRAY_LEN(members); i++)
        if (!text_in(row, members[i]))
            return arena_text(&c->arena,
                              json_member(row, members[i]) ? "\"%s\" must be a string, and not empty"
                                                           : "\"%s\" is missing",
                              members[i]);
    *out = (struct acl){.permission = word_in(row, "permission", ACL_KIND_PERMISSION),
                        .operation = word_in(row, "operation", ACL_KIND_OPERATION),
                        .resource = word_in(row, "resource", ACL_KIND_RESOURCE),
                        .pattern = word_in(row, "pattern", ACL_KIND_PATTERN),
                        .name = acl_text_of(text_in(row, "name")),
                        .principal =
                            acl_text_of(arena_text(&c->arena, ACL_DECLARED "%s", text_in(row, "principal"))),
                        .host = acl_text_of(text_in(row, "host"))};
    if (out->permission != ACL_ALLOW)
        return "\"permission\" must be ALLOW; add a denial with `sluice acl deny`";
    if (out->operation <= ACL_ANY)
        return "\"operation\" must name one operation, such as READ, or ALL";
    if (out->resource <= ACL_ANY)
        return "\"resource\" must name one type of resource, such as TOPIC";
    return acl_concrete(out) ? NULL : "\"pattern\" must be LITERAL or PREFIXED";
}

static int read_declarations(struct cli *c, const char *path, struct acl_list *out)
{
    struct lines in;
    const char *line, *shown = path ?: "standard input";
    size_t n;
    int rc = lines_open(&in, path, false);
    if (rc)
        return cli_error(c, "%s: %s", shown, strerror(-rc));
    for (uint32_t number = 1; !rc && lines_next(&in, &line, &n); number++) {
        struct acl a;
        size_t blanks = 0;
        while (blanks < n && (line[blanks] == ' ' || line[blanks] == '\t'))
            blanks++;
        const char *wrong = blanks < n ? read_declaration(c, line, n, &a) : NULL;
        if (wrong)
            rc = cli_error(
                c, "%s, line %u: %s. Each line must be a grant as `sluice acl allow --json` prints it", shown,
                number, wrong);
        else if (blanks < n)
            acl_list_add(c, out, &a);
    }
    if (!rc && in.error)
        rc = cli_error(c, "%s: %s", shown, in.error);
    lines_close(&in);
    acl_list_sort(out);
    return rc;
}

static bool is_in(const struct acl_list *sorted, const struct acl *a)
{
    return sorted->n && bsearch(a, sorted->v, sorted->n, sizeof(*a), acl_cmp);
}

int acl_declare(struct cli *c)
{
    struct acl_list wanted = {0}, all = {0}, added = {0}, stale = {0}, revoked = {0}, gone = {0};
    struct acl_fault f;
    if (read_declarations(c, c->args->rest_n ? c->args->rest[0] : NULL, &wanted))
        return CLI_FAILED;
    if (!wanted.n && !cli_flag(c, "allow-empty")) // as from a command that has failed
        return cli_error(c, "the list is empty: to revoke all declared grants, pass --allow-empty");
    if (!acl_describe(c, &acl_filter_all, 1, &all, &f))
        return acl_report_fault(c, &f);
    for (uint32_t i = 0; i < wanted.n; i++) {
        struct acl grant = grant_of(&wanted.v[i]);
        acl_list_add(c, &added, &wanted.v[i]);
        acl_list_add(c, &added, &grant);
    }
    for (uint32_t i = 0; i < all.n; i++) {
        if (!acl_is_declaration(&all.v[i]) || acl_declared_user(&all.v[i]).n >= 0 ||
            is_in(&wanted, &all.v[i]))
            continue;
        struct acl grant = grant_of(&all.v[i]);
        acl_list_add(c, &stale, &all.v[i]);
        acl_list_add(c, &revoked, &grant);
    }
    if (stale.n && !cli_sure(c, "grants that are no longer declared will be deleted: %u", stale.n))
        return CLI_FAILED;
    if (added.n && !acl_create(c, added.v, added.n, &f))
        return acl_report_fault(c, &f);
    // The twins go last, so that a run that fails half-way leaves the rest to the next one.
    if (stale.n && (!acl_delete(c, revoked.v, revoked.n, &gone, &f) ||
                    !acl_delete(c, stale.v, stale.n, &(struct acl_list){0}, &f)))
        return acl_report_fault(c, &f);
    if (!c->quiet && gone.n)
        print(c, &gone);
    return CLI_OK;
}

// ---- checking --------------------------------------------------------------------------------------------------------
// `doubt`: why the brokers' settings are not known, or NULL. Without them an ACL that allows is still certain, and a denial is not.
static bool check_one(struct cli *c, const struct acl_set *set, const struct acl *q, const char *doubt)
{
    struct acl_who who = {.user = q->principal.p + strlen("User:"), .host = q->host.p};
    const struct acl *by;
    struct sbuf why = {0};
    bool may =
        acl_may(set, &who, (enum acl_operation)q->operation, (enum acl_resource)q->resource, q->name, &by);
    if (by)
        sbuf_printf(&why, "%s %s from %s %s on %s%s", acl_word(ACL_KIND_PERMISSION, by->permission),
                    by->principal.p, by->host.p, acl_word(ACL_KIND_OPERATION, by->operation), by->name.p,
                    by->pattern == ACL_PREFIXED ? "*" : "");
    else
        sbuf_puts(&why, !may ? "no ACL allows it"
                        : acl_is_super(set, who.user)
                            ? "the user is in super.users"
                            : "the resource has no ACL, and allow.everyone.if.no.acl.found is true");
    out_text(&c->out, acl_word(ACL_KIND_OPERATION, q->operation));
    out_text(&c->out, acl_word(ACL_KIND_RESOURCE, q->resource));
    out_bytes(&c->out, q->name.p, q->name.n);
    if (may || !doubt) {
        out_bool(&c->out, may);
    } else {
        out_text(&c->out, NULL);
        sbuf_printf(&why, ", but super.users%s may overrule that: %s",
                    by ? "" : " or allow.everyone.if.no.acl.found", doubt);
    }
    out_text(&c->out, sbuf_cstr(&why));
    sbuf_free(&why);
    return may;
}

// Returns why it is not known, or NULL.
static const char *read_policy(struct cli *c, struct client_acl_policy *out)
{
    if (client_read_acl_policy(c->client, out, &c->arena))
        return "no broker has reported its settings";
    if (out->error)
        return "reading the brokers' settings needs DescribeConfigs on the cluster";
    return out->hidden ? "the brokers hide their settings" : NULL;
}

int acl_check(struct cli *c)
{
    struct acl_list questions = {0}, all = {0}, known = {0};
    struct acl_fault f;
    bool may = true;
    if (read_all(c, ACL_ALLOW, &questions))
        return CLI_WRONG;
    for (uint32_t i = 0; i < questions.n; i++)
        if (questions.v[i].pattern == ACL_PREFIXED || questions.v[i].operation == ACL_ALL)
            return cli_wrong(c, "acl check takes literal names and single operations, not a prefix or all");
    acl_warn_of_names(c, &questions);
    if (!acl_describe(c, &acl_filter_all, 1, &all, &f))
        return acl_report_fault(c, &f);
    for (uint32_t i = 0; i < all.n; i++)
        if (acl_concrete(&all.v[i]))
            acl_list_add(c, &known, &all.v[i]);
    struct client_acl_policy settings;
    const char *doubt = read_policy(c, &settings);
    struct acl_set *set = acl_set_make(known.v, known.n, &settings.policy);
    if (!set)
        return cli_error(c, "out of memory for %u ACLs", known.n);
    out_begin(&c->out, "operation resource name allowed because");
    for (uint32_t i = 0; i < questions.n; i++)
        may &= check_one(c, set, &questions.v[i], doubt);
    out_end(&c->out);
    acl_set_free(set);
    return may ? CLI_OK : CLI_FAILED;
}
