// kafka-configs manages the settings of topics, brokers, groups and client metrics, the quotas of users,
// clients and addresses, and SCRAM credentials.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "proto/gen/list_config_resources_request.h"
#include "proto/gen/list_config_resources_response.h"
#include "engine/config/config.h"
#include "engine/base/sort.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/commands/quota.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/commands/user.h"

enum { ENTITIES_MAX = 2, CHANGES_MAX = 256 };

static const struct cli_option OPTIONS[] = {
    {"bootstrap-server", 0, "server to connect to", "The Kafka servers to connect to.", CLI_WORD},
    {"command-config", 0, "file", "A client's properties file.", CLI_FILE},
    {"alter", 0, NULL, "Alter the configuration for the entity.", CLI_WORD},
    {"describe", 0, NULL, "List configs for the given entity.", CLI_WORD},
    {"all", 0, NULL, "List all configs, not only those that were set.", CLI_WORD},
    {"entity-type", 0, "type", "topics/clients/users/brokers/broker-loggers/ips/client-metrics/groups",
     CLI_WORD},
    {"entity-name", 0, "name", "Name of the entity.", CLI_WORD},
    {"entity-default", 0, NULL, "The defaults of clients/users/brokers/ips.", CLI_WORD},
    {"add-config", 0, "k1=v1,k2=[v1,v2]", "What to set; brackets keep commas together.", CLI_WORD},
    {"add-config-file", 0, "file", "A properties file with what to set.", CLI_FILE},
    {"delete-config", 0, "k1,k2", "What to remove.", CLI_WORD},
    {"topic", 0, "name", "The topic's name.", CLI_TOPIC},
    {"client", 0, "id", "The client's ID.", CLI_WORD},
    {"client-defaults", 0, NULL, "The config defaults for all clients.", CLI_WORD},
    {"user", 0, "name", "The user's principal name.", CLI_WORD},
    {"user-defaults", 0, NULL, "The config defaults for all users.", CLI_WORD},
    {"broker", 0, "id", "The broker's ID.", CLI_WORD},
    {"broker-defaults", 0, NULL, "The config defaults for all brokers.", CLI_WORD},
    {"broker-logger", 0, "id", "The broker's ID for its logger config.", CLI_WORD},
    {"ip", 0, "address", "The IP address.", CLI_WORD},
    {"ip-defaults", 0, NULL, "The config defaults for all IPs.", CLI_WORD},
    {"group", 0, "id", "The group's ID.", CLI_GROUP},
    {"client-metrics", 0, "name", "The client metrics config resource name.", CLI_WORD},
    {0}};

static const struct {
    const char *type, *one;
    const char *option, *defaults; // that stand for the type; NULL: none
    int8_t resource;               // 0: a quota
    const char *quota;
} TYPES[] = {{"topics", "topic", "topic", NULL, RESOURCE_TOPIC, NULL},
             {"brokers", "broker", "broker", "broker-defaults", RESOURCE_BROKER, NULL},
             {"broker-loggers", "broker-logger", "broker-logger", NULL, RESOURCE_LOGGER, NULL},
             {"client-metrics", "client-metric", "client-metrics", NULL, RESOURCE_CLIENT_METRICS, NULL},
             {"groups", "group", "group", NULL, RESOURCE_GROUP, NULL},
             {"clients", "client", "client", "client-defaults", 0, "client-id"},
             {"users", "user", "user", "user-defaults", 0, "user"},
             {"ips", "ip", "ip", "ip-defaults", 0, "ip"}};

enum { CLIENTS = 5, USERS = 6 }; // in TYPES

struct entity {
    size_t type;      // place in TYPES
    const char *name; // "": the defaults; NULL: all
};

struct configs {
    struct cli *c;
    struct entity all[ENTITIES_MAX];
    uint32_t n;
};

static int wrong(struct cli *c, const char *text, const char *value)
{
    fprintf(stderr, "%s%s\n", text, value ? compat_safe(c, value) : "");
    return 1;
}

// ---- whose ----------------------------------------------------------------------------------------------------------------
static bool add(struct configs *x, size_t type, const char *name)
{
    bool user_and_client =
        x->n == 1 && SL_MIN(type, x->all[0].type) == CLIENTS && SL_MAX(type, x->all[0].type) == USERS;
    if (x->n && !user_and_client)
        return !wrong(x->c, "Only 'users' and 'clients' entity types may be specified together, each once",
                      NULL);
    x->all[x->n++] = (struct entity){type, name};
    return true;
}

// --entity-type, with the names in the order of the command line. False: reported.
static bool read_typed(struct configs *x)
{
    const struct args *a = x->c->args;
    const char *type;
    for (uint32_t at = 0; (type = args_next(a, "entity-type", &at));) {
        size_t t = 0;
        while (t < SL_ARRAY_LEN(TYPES) && strcmp(type, TYPES[t].type) != 0)
            t++;
        if (t == SL_ARRAY_LEN(TYPES))
            return !wrong(x->c, "Invalid entity type ", type);
        if (!add(x, t, NULL))
            return false;
    }
    for (uint32_t i = 0, named = 0; i < a->given_n; i++) {
        const char *option = a->given[i].option->name;
        if (strcmp(option, "entity-name") != 0 && strcmp(option, "entity-default") != 0)
            continue;
        if (named == x->n)
            return !wrong(x->c, "More entity names specified than entity types", NULL);
        x->all[named++].name = a->given[i].value;
    }
    return true;
}

static bool check_name(struct cli *c, const struct entity *e)
{
    int8_t resource = TYPES[e->type].resource;
    int64_t id;
    if (e->name ? !*e->name && !TYPES[e->type].defaults : cli_flag(c, "alter") || resource == RESOURCE_LOGGER)
        return !wrong(c, "An entity name must be specified for ", TYPES[e->type].type);
    if (!e->name || !*e->name)
        return true;
    if ((resource == RESOURCE_BROKER || resource == RESOURCE_LOGGER) &&
        !java_integer(e->name, INT32_MAX, &id))
        return !wrong(c, "The entity name must be a valid integer broker id, but it is: ", e->name);
    return resource != RESOURCE_TOPIC || compat_is_topic_name(e->name) ||
           !wrong(c, "Topic name is invalid: ", e->name);
}

// The order is Kafka's, whose messages name the first entity. False: reported.
static bool read_entities(struct configs *x)
{
    struct cli *c = x->c;
    bool ok = read_typed(x);
    for (size_t t = 0; ok && t < SL_ARRAY_LEN(TYPES); t++)
        ok = !cli_flag(c, TYPES[t].option) || add(x, t, cli_option(c, TYPES[t].option));
    for (size_t t = 0; ok && t < SL_ARRAY_LEN(TYPES); t++)
        ok = !TYPES[t].defaults || !cli_flag(c, TYPES[t].defaults) || add(x, t, "");
    for (uint32_t i = 0; ok && i < x->n; i++)
        ok = check_name(c, &x->all[i]);
    return ok && (x->n || !wrong(c, "At least one entity type must be specified", NULL));
}

// ---- settings ---------------------------------------------------------------------------------------------------------------
static const char *const SOURCES[] = {"UNKNOWN",
                                      "DYNAMIC_TOPIC_CONFIG",
                                      "DYNAMIC_BROKER_CONFIG",
                                      "DYNAMIC_DEFAULT_BROKER_CONFIG",
                                      "STATIC_BROKER_CONFIG",
                                      "DEFAULT_CONFIG",
                                      "DYNAMIC_BROKER_LOGGER_CONFIG",
                                      "DYNAMIC_CLIENT_METRICS_CONFIG",
                                      "DYNAMIC_GROUP_CONFIG"};

static const char *source_name(int8_t source)
{
    return source >= 0 && (size_t)source < SL_ARRAY_LEN(SOURCES) ? SOURCES[source] : SOURCES[0];
}

static int by_name(const void *x, const void *y)
{
    const config_entry *a = x, *b = y;
    return kp_str_cmp(a->name, b->name);
}

// The source of what was set for this very thing.
static int8_t own_source(int8_t resource, const char *name)
{
    return resource == RESOURCE_TOPIC            ? 1
           : resource == RESOURCE_BROKER         ? (*name ? 2 : 3)
           : resource == RESOURCE_CLIENT_METRICS ? 7
           : resource == RESOURCE_GROUP          ? 8
                                                 : -1;
}

static bool print_settings(struct cli *c, int8_t resource, const char *name)
{
    const struct config_query q = {client_resource_route(resource, name, CLIENT_ANY), resource, name,
                                   .synonyms = true};
    config_list list;
    int8_t own = own_source(resource, name);
    if (!topic_responded(c, client_describe_configs(c->client, q, &list, &c->arena)))
        return false;
    if (list.error_code)
        return !wrong(c,
                      list.resource_type == RESOURCE_MISSING
                          ? "no response"
                          : compat_text(c, list.error_code, list.error_message),
                      NULL);
    sl_sort(list.configs, (size_t)list.configs_n, sizeof(config_entry), by_name);
    for (int32_t i = 0; i < list.configs_n; i++) {
        const config_entry *s = &list.configs[i];
        if (!cli_flag(c, "all") && own >= 0 && s->config_source != own)
            continue;
        printf("  %s=%s sensitive=%s synonyms={", compat_str(c, s->name), compat_str(c, s->value),
               s->is_sensitive ? "true" : "false");
        for (int32_t k = 0; k < s->synonyms_n; k++)
            printf("%s%s:%s=%s", k ? ", " : "", source_name(s->synonyms[k].source),
                   compat_str(c, s->synonyms[k].name), compat_str(c, s->synonyms[k].value));
        puts("}");
    }
    return true;
}

static bool describe_one(struct cli *c, const struct entity *e, const char *name)
{
    if (*name)
        printf("%s configs for %s %s are:\n", cli_flag(c, "all") ? "All" : "Dynamic", TYPES[e->type].one,
               compat_safe(c, name));
    else
        printf("Default configs for %s in the cluster are:\n", TYPES[e->type].type);
    return print_settings(c, TYPES[e->type].resource, name);
}

// All names that there are of a kind. False: told.
static bool all_names(struct cli *c, int8_t resource, const char ***out, uint32_t *n)
{
    struct kp_metadata_response m;
    *n = 0;
    if (resource == RESOURCE_TOPIC || resource == RESOURCE_BROKER || resource == RESOURCE_LOGGER) {
        if (!topic_metadata(c, NULL, 0, &m))
            return false;
        *out = arena_array(&c->arena, (size_t)m.topics_n + (size_t)m.brokers_n + 1, sizeof(**out));
        for (int32_t i = 0; resource == RESOURCE_TOPIC && i < m.topics_n; i++)
            (*out)[(*n)++] = cli_text(c, m.topics[i].name);
        for (int32_t i = 0; resource != RESOURCE_TOPIC && i < m.brokers_n; i++) {
            char id[16];
            int len = snprintf(id, sizeof(id), "%d", m.brokers[i].node_id);
            (*out)[(*n)++] = arena_strndup(&c->arena, id, (size_t)len);
        }
        return true;
    }
    int8_t type = resource;
    struct kp_list_config_resources_request req = {.resource_types = &type, .resource_types_n = 1};
    struct kp_list_config_resources_response resp;
    struct group_name *g = NULL;
    uint32_t groups = 0;
    if (!compat_ask(c, (struct client_to){0}, KEY_LIST_CONFIG_RESOURCES, &req, &resp) ||
        (resource == RESOURCE_GROUP && !group_names(c, &g, &groups)))
        return false;
    *out = arena_array(&c->arena, (size_t)SL_MAX(resp.config_resources_n, 0) + groups + 1, sizeof(**out));
    for (uint32_t i = 0; i < groups; i++)
        (*out)[(*n)++] = g[i].name;
    for (int32_t i = 0; i < resp.config_resources_n; i++) {
        const char *name = cli_text(c, resp.config_resources[i].resource_name);
        bool known = false;
        for (uint32_t k = 0; k < *n; k++)
            known |= strcmp((*out)[k], name) == 0;
        if (!known)
            (*out)[(*n)++] = name;
    }
    return true;
}

static int describe_settings(struct cli *c, const struct entity *e)
{
    const char **names;
    uint32_t n;
    int8_t resource = TYPES[e->type].resource;
    if (!all_names(c, resource, &names, &n))
        return 1;
    bool known = !e->name || !*e->name || cli_flag(c, "all");
    for (uint32_t i = 0; i < n && !known; i++)
        known = strcmp(names[i], e->name) == 0;
    if (!known) {
        printf("The %s '%s' doesn't exist and doesn't have dynamic config.\n", TYPES[e->type].one,
               compat_safe(c, e->name));
        return 0;
    }
    if (e->name)
        return !describe_one(c, e, e->name);
    for (uint32_t i = 0; i < n; i++)
        if (!describe_one(c, e, names[i]))
            return 1;
    return resource == RESOURCE_BROKER ? !describe_one(c, e, "") : 0;
}

// ---- what to change -----------------------------------------------------------------------------------------------------------
struct changes {
    struct cli *c;
    struct client_setting all[CHANGES_MAX];
    uint32_t n;
};

// The last value of a key counts.
static int take_pair(void *arg, char *key, char *value, unsigned line)
{
    struct changes *x = arg;
    uint32_t i = 0;
    (void)line;
    while (i < x->n && (!x->all[i].value || strcmp(x->all[i].key, key) != 0))
        i++;
    x->n += i == x->n && x->n < CHANGES_MAX;
    if (i < x->n)
        x->all[i] = (struct client_setting){arena_strndup(&x->c->arena, key, strlen(key)),
                                            arena_strndup(&x->c->arena, value, strlen(value))};
    return 0;
}

// Cuts `text` at the first `separator` that is not within brackets. Returns what follows it, or NULL.
static char *cut_outside(char *text, char separator)
{
    for (char *p = text; (p = strchr(p, separator)); p++) {
        if (p[strcspn(p, "[]")] == ']')
            continue;
        *p = 0;
        return p + 1;
    }
    return NULL;
}

// "k1=v1,k2=[v1,v2]". False: reported.
static bool read_added(struct changes *x, const char *text)
{
    struct arena *a = &x->c->arena;
    char *rest = arena_strndup(a, text, strlen(text));
    do {
        char *key = rest;
        rest = cut_outside(key, ',');
        char *value = cut_outside(key, '=');
        if (!value || cut_outside(value, '='))
            return !wrong(x->c,
                          "Invalid entity config: all configs to be added must be in the "
                          "format \"key=val\" or  "
                          "\"key=[val1,val2]\" to group values which contain commas.",
                          NULL);
        value = java_trim(a, value);
        size_t len = strlen(value);
        if (len > 1 && value[0] == '[' && value[len - 1] == ']') {
            value[len - 1] = 0;
            value++;
        }
        if (strpbrk(value, "[]")) // Kafka's script drops them, also from a password
            return !wrong(x->c, "Brackets may only enclose a whole value; use --add-config-file for ", key);
        take_pair(x, java_trim(a, key), java_trim(a, value), 0);
    } while (rest && rest[strspn(rest, ",")]);
    return true;
}

static bool read_changes(struct changes *x)
{
    struct cli *c = x->c;
    const char *file = cli_option(c, "add-config-file"), *added = cli_option(c, "add-config"), *gone;
    char err[1024];
    for (uint32_t at = 0, n; (gone = args_next(c->args, "delete-config", &at));)
        for (char **key = java_split(&c->arena, gone, ',', &n); *key && x->n < CHANGES_MAX; key++)
            if (**key)
                x->all[x->n++] = (struct client_setting){java_trim(&c->arena, *key), NULL};
    if (file && config_each_pair(file, take_pair, x, err, sizeof(err)))
        return !wrong(c, err, NULL);
    if (added && !read_added(x, added))
        return false;
    return x->n < CHANGES_MAX || !wrong(c, "Too many configs at once.", NULL);
}

static int refused(struct cli *c, int16_t error, struct kp_str message)
{
    fputs("Error while executing config command with args '", stderr);
    for (int i = 0; i < c->argc; i++)
        fprintf(stderr, "%s%s", i ? " " : "",
                strstr(c->argv[i], "password") ? "[hidden]" : compat_safe(c, c->argv[i]));
    fprintf(stderr, "'\njava.util.concurrent.ExecutionException: %s: %s\n", compat_class(c, error),
            compat_text(c, error, message));
    return 1;
}

static int alter_settings(struct cli *c, const struct entity *e, const struct changes *x)
{
    int8_t resource = TYPES[e->type].resource;
    const struct config_change change = {client_resource_route(resource, e->name, CLIENT_CONTROLLER),
                                         resource, e->name, x->all, x->n};
    alter_result r;
    if (!topic_responded(c, client_alter_configs(c->client, change, &r, &c->arena)))
        return 1;
    return r.error_code ? refused(c, r.error_code, r.error_message) : 0;
}

// ---- quotas ---------------------------------------------------------------------------------------------------------------------
static struct quota_entity quota_entity_of(const struct configs *x)
{
    struct quota_entity who = {.n = x->n};
    for (uint32_t i = 0; i < x->n; i++) {
        who.parts[i].type = TYPES[x->all[i].type].quota;
        who.parts[i].name = x->all[i].name;
    }
    return who;
}

// As in Kafka's script, removing a quota that is not set is an error.
static int check_removed(struct cli *c, const struct quota_entity *who, const struct changes *ch)
{
    struct kp_describe_client_quotas_response now;
    struct kp_str message;
    if (!ch->n || ch->all[0].value) // removals come first
        return 0;
    int rc = quota_find(c, who, true, &now, &message);
    if (rc)
        return rc > 0 ? refused(c, (int16_t)rc, message) : 1;
    for (uint32_t i = 0; i < ch->n && !ch->all[i].value; i++) {
        bool set = false;
        for (int32_t k = 0; now.entries_n > 0 && k < now.entries[0].values_n; k++)
            set |= kp_str_eq(now.entries[0].values[k].key, kp_str_of(ch->all[i].key));
        if (!set)
            return wrong(c, "Invalid config(s): ", ch->all[i].key);
    }
    return 0;
}

static int alter_quotas(struct configs *x, const struct changes *ch)
{
    struct cli *c = x->c;
    const struct quota_entity who = quota_entity_of(x);
    quota_change *ops = compat_array(c, ch->n, sizeof(*ops));
    struct kp_str message;
    for (uint32_t i = 0; i < ch->n; i++) {
        char *end = NULL;
        ops[i].key = kp_str_of(ch->all[i].key);
        ops[i].remove = !ch->all[i].value;
        ops[i].value = ch->all[i].value ? strtod(ch->all[i].value, &end) : 0;
        if (ch->all[i].value && (*end || end == ch->all[i].value || strpbrk(ch->all[i].value, "xXnN")))
            return wrong(c, "Cannot parse quota configuration value for ", ch->all[i].key);
    }
    if (check_removed(c, &who, ch))
        return 1;
    int rc = quota_alter(c, &who, ops, ch->n, &message);
    if (!rc)
        quota_warn(c, &who, ops, ch->n);
    return rc > 0 ? refused(c, (int16_t)rc, message) : rc < 0;
}

static int describe_quotas(struct configs *x)
{
    struct cli *c = x->c;
    const struct quota_entity who = quota_entity_of(x);
    struct kp_describe_client_quotas_response resp;
    struct kp_str message;
    int rc = quota_find(c, &who, true, &resp, &message);
    if (rc)
        return rc > 0 ? refused(c, (int16_t)rc, message) : 1;
    for (int32_t i = 0; i < resp.entries_n; i++) {
        fputs("Quota configs for ", stdout);
        for (int32_t k = 0; k < resp.entries[i].entity_n; k++) {
            const struct kp_describe_client_quotas_response_entity_data *e = &resp.entries[i].entity[k];
            const char *type = kp_str_eq(e->entity_type, KP_STR_LIT("user")) ? "user-principal"
                                                                             : compat_str(c, e->entity_type);
            printf(e->entity_name.n <= 0 ? "%sthe default %s" : "%s%s '%s'", k ? ", " : "", type,
                   compat_str(c, e->entity_name));
        }
        fputs(" are ", stdout);
        for (int32_t k = 0; k < resp.entries[i].values_n; k++) {
            printf("%s%s=", k ? ", " : "", compat_str(c, resp.entries[i].values[k].key));
            char text[COMPAT_DOUBLE_MAX];
            fputs(compat_double(text, resp.entries[i].values[k].value), stdout);
        }
        putchar('\n');
    }
    return 0;
}

// ---- credentials ----------------------------------------------------------------------------------------------------------------
static int mechanism_of(const struct client_setting *one)
{
    return sasl_find(one->key, strlen(one->key));
}

static int alter_credentials(struct configs *x, const struct changes *ch)
{
    struct cli *c = x->c;
    if (x->n != 1 || x->all[0].type != USERS || !*x->all[0].name)
        return wrong(
            c, "SCRAM credentials can be altered for one user only, with --entity-type users and a name",
            NULL);
    struct user_credential *all = arena_zalloc(&c->arena, ch->n * sizeof(*all));
    for (uint32_t i = 0; i < ch->n; i++) {
        if (!sasl_is_scram(mechanism_of(&ch->all[i])))
            return wrong(c,
                         "Cannot alter both quota and SCRAM credential configs simultaneously for 'users' "
                         "using --bootstrap-server.",
                         NULL);
        all[i] = (struct user_credential){.name = x->all[0].name,
                                          .mechanism = (enum sasl_mechanism)mechanism_of(&ch->all[i])};
        if (ch->all[i].value && !user_read_config(ch->all[i].value, &all[i]))
            return wrong(
                c, "Invalid credential property, which must be [iterations=4096..16384,password=PASSWORD]: ",
                ch->all[i].key);
    }
    for (uint32_t i = 0; i < ch->n; i++) {
        struct kp_str message;
        int error = user_alter(c, &all[i], &message);
        if (error)
            return error < 0 ? 1 : refused(c, (int16_t)error, message);
    }
    return 0;
}

static bool has_credentials(const struct changes *ch)
{
    for (uint32_t i = 0; i < ch->n; i++)
        if (sasl_is_scram(mechanism_of(&ch->all[i])))
            return true;
    return false;
}

static int describe_credentials(struct configs *x)
{
    struct kp_describe_user_scram_credentials_response m;
    const char *name = x->all[0].name;
    if (x->n != 1 || x->all[0].type != USERS || (name && !*name))
        return 0;
    if (!user_describe(x->c, name, &m))
        return 1;
    for (int32_t i = 0; i < m.results_n; i++) {
        int32_t n = m.results[i].credential_infos_n;
        if (n > 0)
            printf("SCRAM credential configs for user-principal '%s' are ",
                   compat_str(x->c, m.results[i].user));
        for (int32_t k = 0; k < n; k++)
            printf("%s=iterations=%d%s", user_mechanism_name(m.results[i].credential_infos[k].mechanism),
                   m.results[i].credential_infos[k].iterations, k + 1 < n ? ", " : "\n");
    }
    return 0;
}

// ---- the command ------------------------------------------------------------------------------------------------------------------
static int alter(struct cli *c)
{
    struct configs entities = {.c = c}, *x = &entities;
    struct changes *ch = compat_array(c, 0, sizeof(*ch));
    const struct entity *e = &x->all[0];
    ch->c = c;
    if (!read_entities(x) || !read_changes(ch))
        return 1;
    int status = TYPES[e->type].resource ? alter_settings(c, e, ch)
                 : has_credentials(ch)   ? alter_credentials(x, ch)
                                         : alter_quotas(x, ch);
    if (status)
        return status;
    if (*e->name)
        printf("Completed updating config for %s %s.\n", TYPES[e->type].one, compat_safe(c, e->name));
    else
        printf("Completed updating default config for %s in the cluster.\n", TYPES[e->type].type);
    return 0;
}

static int describe(struct cli *c)
{
    struct configs x = {.c = c};
    if (!read_entities(&x))
        return 1;
    return TYPES[x.all[0].type].resource ? describe_settings(c, &x.all[0])
                                         : describe_quotas(&x) || describe_credentials(&x);
}

#define TYPED "entity-type entity-name entity-default"
#define NAMED                                                                                                \
    "topic client client-defaults user user-defaults broker broker-defaults broker-logger ip ip-defaults "   \
    "group client-metrics"
#define CHANGES "add-config add-config-file delete-config"

static const struct script_action ACTIONS[] = {
    {"describe", describe, .takes = "all", .ignores = "add-config-file"},
    {"alter", alter, .takes = CHANGES, .ignores = "all"},
    {0}};

static const struct script_rule RULES[] = {{RULE_EXCLUDES, TYPED, .others = NAMED},
                                           {RULE_ONE_OF, "add-config add-config-file", .action = "alter"},
                                           {RULE_NEEDS, "alter", CHANGES,
                                            .message = "At least one of --add-config, --add-config-file, or "
                                                       "--delete-config must be specified with --alter"},
                                           {0}};

const struct script kafka_configs = {"kafka-configs",
                                     "This tool helps to manipulate and describe entity config for a topic, "
                                     "client, user, broker, ip, client-metrics or group",
                                     OPTIONS,
                                     ACTIONS,
                                     RULES,
                                     .common = TYPED " " NAMED,
                                     .repeats = "entity-type entity-name delete-config"};
