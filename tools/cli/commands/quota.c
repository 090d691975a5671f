#include "tools/cli/commands/quota.h"

#include <string.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/units.h"
#include "proto/gen/alter_client_quotas_response.h"
#include "proto/gen/describe_client_quotas_request.h"
#include "proto/gen/keys.h"
#include "tools/cli/vetting.h"

typedef struct kp_describe_client_quotas_response_entry_data entry;
enum { MATCH_NAME, MATCH_DEFAULT, MATCH_ANY };

static const char *const TYPES[] = {"user", "client-id", "ip"};

const struct cli_option quota_options[] = {
    {"user", 'u', "NAME", "The quota of this user", CLI_WORD},
    {"client-id", 'c', "ID", "The quota of this client id, alone or for a user", CLI_WORD},
    {"ip", 0, "ADDRESS", "The quota of this IP address", CLI_WORD},
    {"default", 0, "user|client-id|ip", "The default for all that have no quota of their own (repeatable)",
     CLI_WORD},
    {0}};

static int by_key(const void *x, const void *y)
{
    const struct kp_describe_client_quotas_response_value_data *a = x, *b = y;
    return kp_str_cmp(a->key, b->key);
}

int quota_find(struct cli *c, const struct quota_entity *who, bool strict,
               struct kp_describe_client_quotas_response *out, struct kp_str *message)
{
    struct kp_describe_client_quotas_request_component_data parts[QUOTA_PARTS_MAX];
    const struct kp_describe_client_quotas_request req = {
        .components = parts, .components_n = (int32_t)who->n, .strict = strict};
    for (uint32_t i = 0; i < who->n; i++) {
        const char *name = who->parts[i].name;
        parts[i] = (struct kp_describe_client_quotas_request_component_data){
            .entity_type = kp_str_of(who->parts[i].type),
            .match_type = !name   ? MATCH_ANY
                          : *name ? MATCH_NAME
                                  : MATCH_DEFAULT,
            .match = name && *name ? kp_str_of(name) : KP_STR_NULL};
    }
    if (!cli_ask(c, (struct client_to){0}, KEY_DESCRIBE_CLIENT_QUOTAS, &req, out))
        return -1;
    for (int32_t i = 0; i < out->entries_n; i++)
        sl_sort(out->entries[i].values, (size_t)out->entries[i].values_n, sizeof(*out->entries[i].values),
                by_key);
    *message = out->error_message;
    return out->error_code;
}

static struct kp_alter_client_quotas_request_entry_data
entry_of(struct cli *c, const struct quota_entity *who, quota_change *changes, uint32_t n)
{
    struct kp_alter_client_quotas_request_entity_data *parts = must_array(&c->arena, who->n, sizeof(*parts));
    for (uint32_t i = 0; i < who->n; i++)
        parts[i] = (struct kp_alter_client_quotas_request_entity_data){
            .entity_type = kp_str_of(who->parts[i].type),
            .entity_name = *who->parts[i].name ? kp_str_of(who->parts[i].name) : KP_STR_NULL};
    return (struct kp_alter_client_quotas_request_entry_data){
        .entity = parts, .entity_n = (int32_t)who->n, .ops = changes, .ops_n = (int32_t)n};
}

void quota_warn(struct cli *c, const struct quota_entity *who, quota_change *changes, uint32_t n)
{
    const struct kp_alter_client_quotas_request_entry_data one = entry_of(c, who, changes, n);
    struct vet v = {.arena = &c->arena};
    (void)vet_quota(&v, c->client, &one, false);
    vetting_warn(c, &v);
}

int quota_alter(struct cli *c, const struct quota_entity *who, quota_change *changes, uint32_t n,
                struct kp_str *message)
{
    struct kp_alter_client_quotas_request_entry_data one = entry_of(c, who, changes, n);
    const struct kp_alter_client_quotas_request req = {.entries = &one, .entries_n = 1};
    struct kp_alter_client_quotas_response r;
    if (!cli_ask(c, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_ALTER_CLIENT_QUOTAS, &req, &r))
        return -1;
    *message = r.entries_n == 1 ? r.entries->error_message : KP_STR_NULL;
    return r.entries_n == 1 ? r.entries->error_code : KERR_UNKNOWN_SERVER_ERROR;
}

// ---- sluice quota -----------------------------------------------------------------------------------------------------
// False: reported with cli_wrong.
static bool read_entity(struct cli *c, bool required, struct quota_entity *who)
{
    const char *names[SL_ARRAY_LEN(TYPES)], *type;
    for (size_t i = 0; i < SL_ARRAY_LEN(TYPES); i++) {
        names[i] = cli_option(c, TYPES[i]);
        if (names[i] && !*names[i]) // an unset variable of a script must not limit everybody
            return !cli_wrong(c, "--%s is empty: for the default, use --default %s", TYPES[i], TYPES[i]);
    }
    for (uint32_t at = 0; (type = args_next(c->args, "default", &at));) {
        size_t i = 0;
        while (i < SL_ARRAY_LEN(TYPES) && strcmp(type, TYPES[i]) != 0)
            i++;
        if (i == SL_ARRAY_LEN(TYPES) || names[i])
            return !cli_wrong(c, "--default %s: must be user, client-id or ip, and each can be given once",
                              type);
        names[i] = "";
    }
    who->n = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(TYPES); i++) {
        who->parts[who->n].type = TYPES[i];
        who->parts[who->n].name = names[i];
        who->n += names[i] != NULL;
    }
    return who->n || !required || !cli_wrong(c, "specify --user, --client-id, --ip or --default");
}

static int finish(struct cli *c, const struct quota_entity *who, int rc, struct kp_str message,
                  const char *done)
{
    struct sbuf name = {0};
    for (uint32_t i = 0; i < who->n; i++)
        sbuf_printf(&name, "%s%s=%s", i ? "," : "", who->parts[i].type,
                    *who->parts[i].name ? who->parts[i].name : "<default>");
    if (rc > 0)
        cli_refused(c, "quota", sbuf_cstr(&name), (int16_t)rc, message);
    else if (!rc)
        cli_done(c, "quota", sbuf_cstr(&name), done);
    sbuf_free(&name);
    return cli_status(c);
}

// Null if the entity has no such part.
static struct kp_str part_of(const entry *e, const char *type)
{
    for (int32_t i = 0; i < e->entity_n; i++)
        if (kp_str_eq(e->entity[i].entity_type, kp_str_of(type)))
            return e->entity[i].entity_name.n < 0 ? KP_STR_LIT("<default>") : e->entity[i].entity_name;
    return KP_STR_NULL;
}

static int by_entity(const void *a, const void *b)
{
    int order = 0;
    for (size_t i = 0; !order && i < SL_ARRAY_LEN(TYPES); i++)
        order = kp_str_cmp(part_of(a, TYPES[i]), part_of(b, TYPES[i]));
    return order;
}

int quota_list(struct cli *c)
{
    struct kp_describe_client_quotas_response r;
    struct quota_entity who;
    struct kp_str message;
    if (!read_entity(c, false, &who))
        return CLI_WRONG;
    int rc = quota_find(c, &who, false, &r, &message);
    if (rc)
        return finish(c, &who, rc, message, NULL);
    sl_sort(r.entries, (size_t)SL_MAX(r.entries_n, 0), sizeof(entry), by_entity);
    out_begin(&c->out, "user client_id ip key #value");
    for (int32_t i = 0; i < r.entries_n; i++) {
        for (int32_t k = 0; k < r.entries[i].values_n; k++) {
            for (size_t t = 0; t < SL_ARRAY_LEN(TYPES); t++)
                out_text(&c->out, cli_text(c, part_of(&r.entries[i], TYPES[t])));
            out_text(&c->out, cli_text(c, r.entries[i].values[k].key));
            out_double(&c->out, r.entries[i].values[k].value);
        }
    }
    out_end(&c->out);
    if (r.entries_n <= 0)
        out_say(&c->out, "no quotas\n");
    return cli_status(c);
}

int quota_set(struct cli *c)
{
    quota_change *changes = arena_zalloc(&c->arena, c->args->rest_n * sizeof(*changes));
    struct quota_entity who;
    struct kp_str message = KP_STR_NULL, value;
    if (!read_entity(c, true, &who))
        return CLI_WRONG;
    for (uint32_t i = 0; i < c->args->rest_n; i++) {
        if (!cli_pair(c, c->args->rest[i], &changes[i].key, &value) ||
            !units_quota(changes[i].key.p, value.p, &c->arena, &changes[i].value))
            return cli_wrong(c, "%s: must be KEY=NUMBER, for example producer_byte_rate=10MiB",
                             c->args->rest[i]);
    }
    const struct kp_alter_client_quotas_request_entry_data one = entry_of(c, &who, changes, c->args->rest_n);
    struct vet v = {.arena = &c->arena};
    if (!cli_connect(c) || vetting_report(c, &v, vet_quota(&v, c->client, &one, false)))
        return CLI_FAILED;
    int rc = quota_alter(c, &who, changes, c->args->rest_n, &message);
    return finish(c, &who, rc, message, "set");
}

int quota_delete(struct cli *c)
{
    struct kp_describe_client_quotas_response r;
    struct quota_entity who;
    struct kp_str message = KP_STR_NULL;
    uint32_t n = c->args->rest_n;
    if (!read_entity(c, true, &who))
        return CLI_WRONG;
    int rc = n ? 0 : quota_find(c, &who, true, &r, &message);
    if (rc)
        return finish(c, &who, rc, message, NULL);
    if (!n && r.entries_n != 1)
        return cli_error(c, "there is no such quota: `sluice quota list` lists the quotas");
    uint32_t count = n ? n : (uint32_t)r.entries->values_n;
    quota_change *changes = arena_array(&c->arena, count, sizeof(*changes));
    for (uint32_t i = 0; i < count; i++)
        changes[i] =
            (quota_change){.key = n ? kp_str_of(c->args->rest[i]) : r.entries->values[i].key, .remove = true};
    rc = quota_alter(c, &who, changes, count, &message);
    return finish(c, &who, rc, message, "deleted");
}
