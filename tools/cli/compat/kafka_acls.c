// This file implements kafka-acls. What scripts read is printed as Kafka prints it; what is wrong with a
// command line is said in our words.
#include "tools/cli/compat/compat.h"

#include <ctype.h>
#include <strings.h>
#include <stdlib.h>

#include "tools/cli/commands/acl.h"

static const struct cli_option OPTIONS[] = {
    {"bootstrap-server", 0, "host:port", "Brokers to connect to.", CLI_WORD},
    {"command-config", 0, "file", "Properties of the client.", CLI_FILE},
    {"add", 0, NULL, "Add ACLs.", CLI_WORD},
    {"remove", 0, NULL, "Remove ACLs.", CLI_WORD},
    {"list", 0, NULL, "List the ACLs of the resources, or all.", CLI_WORD},
    {"topic", 0, "topic", "A topic, or * for all.", CLI_TOPIC},
    {"group", 0, "group", "A group, or * for all.", CLI_GROUP},
    {"cluster", 0, NULL, "The cluster.", CLI_WORD},
    {"transactional-id", 0, "id", "A transactional id, or * for all.", CLI_WORD},
    {"delegation-token", 0, "id", "A delegation token, or * for all.", CLI_WORD},
    {"user-principal", 0, "principal", "The owner of delegation tokens.", CLI_WORD},
    {"resource-pattern-type", 0, "type", "literal (default) or prefixed; in filters also any or match.",
     CLI_WORD},
    {"operation", 0, "operation", "Read, Write, Create, Delete, Alter, Describe and so on (default: All).",
     CLI_WORD},
    {"allow-principal", 0, "principal", "Who is allowed, as User:name.", CLI_WORD},
    {"deny-principal", 0, "principal", "Who is denied.", CLI_WORD},
    {"allow-host", 0, "address", "From where (default: *).", CLI_WORD},
    {"deny-host", 0, "address", "From where (default: *).", CLI_WORD},
    {"principal", 0, "[principal", "List the ACLs of this principal only.", CLI_WORD},
    {"producer", 0, NULL, "Write, Describe and Create on the topics.", CLI_WORD},
    {"consumer", 0, NULL, "Read and Describe on the topics, Read on the groups.", CLI_WORD},
    {"idempotent", 0, NULL, "With --producer: IdempotentWrite on the cluster.", CLI_WORD},
    {"force", 0, NULL, "Do not ask.", CLI_WORD},
    {0}};

// ---- the command line ------------------------------------------------------------------------------------------------
static struct acl_text trimmed(const char *s)
{
    while (isspace((unsigned char)*s))
        s++;
    struct acl_text t = acl_text_of(s);
    while (t.n > 0 && isspace((unsigned char)t.p[t.n - 1]))
        t.n--;
    return t;
}

static const char *shown(struct cli *c, struct acl_text t)
{
    return compat_str(c, (struct kp_str){t.p, t.n});
}

static int8_t pattern_type(const struct cli *c)
{
    const char *word = cli_option(c, "resource-pattern-type");
    return acl_word_find(ACL_KIND_PATTERN, word ? word : "literal");
}

static const char *misuse(const struct cli *c)
{
    if (cli_flag(c, "consumer") && !cli_flag(c, "producer") &&
        (cli_flag(c, "cluster") || cli_flag(c, "transactional-id")))
        return "--consumer without --producer takes no --cluster or --transactional-id.";
    if (pattern_type(c) < (cli_flag(c, "add") ? ACL_LITERAL : ACL_ANY))
        return "--resource-pattern-type is literal or prefixed; with --list and --remove also any or match.";
    for (uint32_t i = 0; i < c->args->given_n; i++) {
        const char *name = c->args->given[i].option->name;
        bool all = strcmp(name, "principal") == 0 && !*c->args->given[i].value;
        if (strstr(name, "principal") && strcmp(name, "user-principal") != 0 && !all &&
            !strchr(c->args->given[i].value, ':'))
            return "A principal is written TYPE:NAME, such as User:alice.";
    }
    return NULL;
}

static void read_resources(struct cli *c, struct acl_list *out)
{
    for (uint32_t i = 0; i < c->args->given_n; i++) {
        const char *option = c->args->given[i].option->name, *value = c->args->given[i].value;
        bool idempotent = strcmp(option, "idempotent") == 0;
        struct acl a = acl_filter_all;
        option = idempotent ? "cluster" : strcmp(option, "user-principal") == 0 ? "user" : option;
        a.resource = acl_word_find(ACL_KIND_RESOURCE, option);
        a.pattern = (int8_t)(idempotent ? ACL_LITERAL : pattern_type(c));
        a.name = a.resource == ACL_TXN_ID ? acl_text_of(value)
                                          : trimmed(a.resource == ACL_CLUSTER ? ACL_CLUSTER_NAME : value);
        if (a.resource && (a.resource != ACL_CLUSTER || a.pattern == ACL_LITERAL))
            acl_list_add(c, out, &a);
        else if (a.resource)
            cli_warn("--cluster has no effect unless --resource-pattern-type is literal");
    }
    acl_list_sort(out);
}

// As bits. Bit 0: one that is unknown.
static uint32_t operations_for(struct cli *c, int8_t resource)
{
    uint32_t bits = 0;
    const char *word;
    if (cli_flag(c, "idempotent") && resource == ACL_CLUSTER)
        return 1u << ACL_IDEMPOTENT_WRITE;
    if (cli_flag(c, "producer") || cli_flag(c, "consumer"))
        return (cli_flag(c, "producer") ? acl_producer_needs(resource) : 0) |
               (cli_flag(c, "consumer") ? acl_consumer_needs(resource) : 0);
    for (uint32_t at = 0; (word = args_next(c->args, "operation", &at));)
        bits |= 1u << (strpbrk(word, "_-") ? 0 : acl_word_find(ACL_KIND_OPERATION, shown(c, trimmed(word))));
    return bits ? bits : 1u << ACL_ALL;
}

static void add_entries(struct cli *c, struct acl a, int8_t permission, struct acl_list *out)
{
    const char *principals = permission == ACL_ALLOW ? "allow-principal" : "deny-principal",
               *hosts = permission == ACL_ALLOW ? "allow-host" : "deny-host", *principal;
    uint32_t bits = operations_for(c, a.resource);
    a.permission = permission;
    for (uint32_t i = 0; (principal = args_next(c->args, principals, &i));) {
        uint32_t k = 0;
        const char *host = args_next(c->args, hosts, &k);
        a.principal = trimmed(principal);
        for (host = host ? host : "*"; host; host = args_next(c->args, hosts, &k)) {
            a.host = trimmed(host);
            for (a.operation = ACL_ALL; a.operation < ACL_OPERATIONS; a.operation++)
                if (bits & 1u << a.operation)
                    acl_list_add(c, out, &a);
        }
    }
    acl_list_sort(out);
}

// ---- printing --------------------------------------------------------------------------------------------------------
static void print_resource(struct cli *c, const char *before, const struct acl *a, const char *after)
{
    printf("%sResourcePattern(resourceType=%s, name=%s, patternType=%s)%s", before,
           acl_word(ACL_KIND_RESOURCE, a->resource), shown(c, a->name),
           acl_word(ACL_KIND_PATTERN, a->pattern), after);
}

static void print_entry(struct cli *c, const char *before, const struct acl *a, const char *after)
{
    printf("%s(principal=%s, host=%s, operation=%s, permissionType=%s)%s", before, shown(c, a->principal),
           shown(c, a->host), acl_word(ACL_KIND_OPERATION, a->operation),
           acl_word(ACL_KIND_PERMISSION, a->permission), after);
}

static void print_current(struct cli *c, const struct acl_list *l, struct acl_text principal)
{
    const struct acl *last = NULL;
    for (uint32_t i = 0; i < l->n; i++) {
        if (principal.n >= 0 && acl_text_cmp(principal, l->v[i].principal) != 0)
            continue;
        if (!last || acl_resource_cmp(last, &l->v[i]) != 0) {
            fputs(last ? "\n" : "", stdout);
            print_resource(c, "Current ACLs for resource `", &l->v[i], "`:\n");
        }
        last = &l->v[i];
        print_entry(c, "\t", last, "\n");
    }
    fputs(last ? "\n" : "", stdout);
}

static int failed(struct cli *c, const struct acl_fault *f)
{
    if (f->error)
        printf("Error while executing ACL command: %s: %s\n", compat_class(c, f->error),
               compat_text(c, f->error, f->message));
    return 1;
}

// ---- the actions -----------------------------------------------------------------------------------------------------
// Whether the same --principal comes again from `at` on.
static bool is_repeated(struct cli *c, const char *principal, uint32_t at)
{
    for (const char *later; (later = args_next(c->args, "principal", &at));)
        if (strcmp(java_trim(&c->arena, later), java_trim(&c->arena, principal)) == 0)
            return true;
    return false;
}

static int list_acls(struct cli *c, const struct acl_list *resources)
{
    struct acl_list found = {0};
    struct acl_fault f;
    const char *principal;
    if (!acl_describe(c, resources->n ? resources->v : &acl_filter_all, SL_MAX(resources->n, 1u), &found, &f))
        return failed(c, &f);
    bool any = false;
    for (uint32_t at = 0; (principal = args_next(c->args, "principal", &at));) {
        if (!*principal || is_repeated(c, principal, at))
            continue;
        any = true;
        printf("ACLs for principal `%s`\n", shown(c, trimmed(principal)));
        print_current(c, &found, trimmed(principal));
    }
    if (!any)
        print_current(c, &found, acl_text_of(NULL));
    return 0;
}

static int add_acls(struct cli *c, const struct acl *resource, const struct acl_list *entries)
{
    struct acl_list there = {0}, fresh = {0};
    struct acl_fault f;
    if (!acl_describe(c, resource, 1, &there, &f))
        return failed(c, &f);
    for (uint32_t i = 0; i < entries->n; i++) {
        if (!there.n || !bsearch(&entries->v[i], there.v, there.n, sizeof(*there.v), acl_cmp)) {
            acl_list_add(c, &fresh, &entries->v[i]);
            continue;
        }
        print_resource(c, "Acl (pattern=", resource, ", ");
        print_entry(c, "entry=", &entries->v[i], ") already exists.\n");
    }
    acl_warn_of_names(c, entries);
    if (!fresh.n)
        return 0;
    print_resource(c, "Adding ACLs for resource `", resource, "`: \n ");
    for (uint32_t i = 0; i < fresh.n; i++)
        print_entry(c, "\t", &fresh.v[i], i + 1 < fresh.n ? "\n" : "\n\n");
    return acl_create(c, fresh.v, fresh.n, &f) ? 0 : failed(c, &f);
}

// Without entries, all of the resource's.
static int remove_acls(struct cli *c, const struct acl *resource, const struct acl_list *entries)
{
    struct acl_list gone = {0};
    struct acl_fault f;
    char answer[80];
    if (!cli_flag(c, "force")) {
        for (uint32_t i = 0; i < entries->n; i++)
            print_entry(c, "\t", &entries->v[i], "\n");
        print_resource(c, entries->n ? "Remove these ACLs of `" : "Remove all ACLs of `", resource,
                       "`? (y/n)\n");
        fflush(stdout);
        if (!fgets(answer, sizeof(answer), stdin))
            return cli_error(c, "no answer: give --force");
        if (strcasecmp(shown(c, trimmed(answer)), "y") != 0)
            return 0;
    }
    return acl_delete(c, entries->n ? entries->v : resource, SL_MAX(entries->n, 1u), &gone, &f)
               ? 0
               : failed(c, &f);
}

static int run(struct cli *c)
{
    struct acl_list resources = {0};
    int status = 0;
    if (misuse(c))
        return compat_usage(c, "%s", misuse(c));
    read_resources(c, &resources);
    if (cli_flag(c, "list"))
        return list_acls(c, &resources);
    if (!resources.n)
        return compat_usage(
            c, "Name a resource: --topic, --group, --cluster, --transactional-id or --delegation-token.");
    for (uint32_t i = 0; i < resources.n; i++) {
        int8_t type = resources.v[i].resource;
        if (operations_for(c, type) & ~(acl_operations_of((enum acl_resource)type) | 1u << ACL_ALL))
            return compat_usage(
                c, "One --operation is not an operation of a %s; write it as in DescribeConfigs.",
                acl_word(ACL_KIND_RESOURCE, type));
    }
    bool principals = cli_flag(c, "allow-principal") || cli_flag(c, "deny-principal");
    if (!principals && cli_flag(c, "operation"))
        cli_warn("--operation has no effect without a principal: all ACLs of the resources are removed");
    if ((cli_flag(c, "allow-host") && !cli_flag(c, "allow-principal")) ||
        (cli_flag(c, "deny-host") && !cli_flag(c, "deny-principal")))
        cli_warn(
            "--allow-host has no effect without --allow-principal, nor --deny-host without --deny-principal");
    for (uint32_t i = 0; i < resources.n && !status; i++) {
        struct acl_list entries = {0};
        if (!operations_for(c, resources.v[i].resource)) {
            cli_warn("the %s resource has no effect with this role",
                     acl_word(ACL_KIND_RESOURCE, resources.v[i].resource));
            continue;
        }
        add_entries(c, resources.v[i], ACL_ALLOW, &entries);
        add_entries(c, resources.v[i], ACL_DENY, &entries);
        status = (cli_flag(c, "add") ? add_acls : remove_acls)(c, &resources.v[i], &entries);
    }
    return status;
}

#define RESOURCES "topic group cluster transactional-id delegation-token user-principal"
#define ENTRIES   "operation allow-principal deny-principal allow-host deny-host"

static const struct script_action ACTIONS[] = {
    {"list", run, .takes = "principal", .ignores = "operation force"},
    {"add", run, .takes = ENTRIES " producer consumer idempotent", .ignores = "force"},
    {"remove", run, .takes = ENTRIES " producer consumer idempotent force"},
    {0}};

static const struct script_rule RULES[] = {
    {RULE_EXCLUDES, "producer consumer", .others = "operation deny-principal deny-host"},
    {RULE_NEEDS, "producer consumer", .others = "topic"},
    {RULE_NEEDS, "consumer", .others = "group"},
    {RULE_NEEDS, "idempotent", .others = "producer"},
    {RULE_NEEDS, "add", .others = "allow-principal deny-principal"},
    {0}};

const struct script kafka_acls = {"kafka-acls",
                                  "Adds, removes and lists ACLs.",
                                  OPTIONS,
                                  ACTIONS,
                                  RULES,
                                  .common = RESOURCES " resource-pattern-type",
                                  .repeats = RESOURCES " " ENTRIES " principal"};
