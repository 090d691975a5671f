// `sluice schema list | show | delete | compatibility | mode | alias`.
#include "tools/cli/commands/schema.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/settings.h"

enum { INDENT = 2 };

const struct cli_option schema_registry_options[] = {REGISTRY_OPTION, {0}};
const struct cli_option schema_list_options[] = {
    REGISTRY_OPTION, {"deleted", 0, NULL, "Include what is soft-deleted", CLI_WORD}, {0}};
const struct cli_option schema_show_options[] = {
    REGISTRY_OPTION, {"id", 0, "N", "Show the schema with this id, as a record names it", CLI_WORD}, {0}};
const struct cli_option schema_delete_options[] = {
    REGISTRY_OPTION,
    {"permanent", 0, NULL,
     "Also remove the schemas, so that records written with them may no longer be readable", CLI_WORD},
    {"yes", 'y', NULL, "Do not ask for confirmation", CLI_WORD},
    {0}};
const struct cli_option schema_compatibility_options[] = {
    REGISTRY_OPTION,
    {"set", 0, "LEVEL", "NONE, BACKWARD, FORWARD or FULL; the last three also with _TRANSITIVE", CLI_WORD},
    {"unset", 0, NULL, "Return to the default", CLI_WORD},
    {0}};
const struct cli_option schema_mode_options[] = {
    REGISTRY_OPTION,
    {"set", 0, "MODE", "READWRITE, READONLY or IMPORT", CLI_WORD},
    {"unset", 0, NULL, "Return to the default", CLI_WORD},
    {0}};
const struct cli_option schema_alias_options[] = {
    REGISTRY_OPTION,
    {"set", 0, "SUBJECT", "Make NAME stand for this subject", CLI_WORD},
    {"unset", 0, NULL, "Remove the alias; its subject stays", CLI_WORD},
    {0}};

int schema_with_registry(struct cli *c, int (*work)(struct registry_link *l))
{
    struct registry_link l;
    int status = registry_require(c);
    if (status)
        return status;
    status =
        registry_link_open(&l, c, registry_settings(c), cli_option(c, "registry")) ? work(&l) : CLI_FAILED;
    registry_link_close(&l);
    return status;
}

void schema_put_json(struct sbuf *out, const struct json *value)
{
    if (value->type == JSON_STRING)
        text_json(out, value->text, value->text_n);
    else if (value->type == JSON_NUMBER)
        sbuf_puts(out, value->text);
    else if (!value->source)
        sbuf_puts(out, value->type == JSON_NULL ? "null" : value->type == JSON_TRUE ? "true" : "false");
    for (size_t i = 0; i < value->source_n; i++) // in JSON a line can end only between tokens
        sbuf_append(out, value->source + i, value->source[i] != '\n' && value->source[i] != '\r');
}

const char *schema_config_request(const struct json *config, bool with_level, struct arena *a)
{
    if (!config || config->type != JSON_OBJECT)
        return NULL;
    struct json request = {.type = JSON_OBJECT,
                           .items = must_array(a, config->items_n, sizeof(*request.items))};
    for (uint32_t i = 0; i < config->items_n; i++) {
        struct json member = config->items[i];
        if (!strcmp(member.name, "compatibilityLevel")) { // a PUT has another name for it
            member.name = "compatibility";
            member.name_n = strlen(member.name);
        }
        if (registry_is_setting(&member) && (with_level || strcmp(member.name, "compatibility") != 0))
            request.items[request.items_n++] = member;
    }
    return registry_print(&request, a);
}

// NULL: the name is no alias, or the request has failed.
static const char *alias_target(struct registry_link *l, const char *name)
{
    const char *target = rest_text(registry_try(l, "GET", name, NULL, "config/*"), "alias");
    return target && *target ? registry_name_beside(name, target, &l->arena) : NULL;
}

// The second argument, as a path has it. NULL: reported.
static const char *version_argument(struct cli *c, const char *otherwise)
{
    const char *text = c->args->rest_n > 1 ? c->args->rest[1] : otherwise;
    size_t digits = strspn(text, "0123456789");
    if (text == otherwise || !strcmp(text, "latest") ||
        (digits && digits < 10 && !text[digits] && *text != '0'))
        return text;
    cli_wrong(c, "%s: a version must be a number from 1, or latest", text);
    return NULL;
}

// ---- list ---------------------------------------------------------------------------------------------------------------
static bool has_version(const struct json *versions, const struct json *version)
{
    for (uint32_t i = 0; versions && i < versions->items_n; i++)
        if (versions->items[i].text && !strcmp(versions->items[i].text, version->text))
            return true;
    return false;
}

static void list_versions(struct registry_link *l, const char *subject)
{
    struct cli *c = l->c;
    bool deleted = cli_flag(c, "deleted");
    const struct json *live = registry_try(l, "GET", subject, NULL, "subjects/*/versions"), *all = live;
    if (deleted && (live || l->error == REST_NO_SUBJECT))
        all = registry_try(l, "GET", subject, NULL, "subjects/*/versions?deleted=true");
    for (uint32_t i = 0; all && i < all->items_n; i++) {
        int64_t n = 0;
        if (!json_int(&all->items[i], 1, INT32_MAX, &n))
            continue;
        const struct json *v = registry_try(l, "GET", subject, NULL, "subjects/*/versions/%d%s", (int)n,
                                            deleted ? "?deleted=true" : "");
        if (!v) {
            registry_failed(l);
            return;
        }
        out_text(&c->out, subject);
        out_int(&c->out, n);
        out_int(&c->out, rest_number(v, "id"));
        out_text(&c->out, rest_text(v, "schemaType") ? rest_text(v, "schemaType") : "AVRO");
        out_bool(&c->out, !has_version(live, &all->items[i]));
    }
    if (!all)
        registry_failed(l);
}

static int list(struct registry_link *l)
{
    struct cli *c = l->c;
    out_begin(&c->out, c->args->rest_n ? "subject #version #id type deleted" : "subject");
    for (uint32_t i = 0; i < c->args->rest_n; i++)
        list_versions(l, c->args->rest[i]);
    if (!c->args->rest_n) {
        const struct json *all =
            registry_try(l, "GET", NULL, NULL, "subjects%s", cli_flag(c, "deleted") ? "?deleted=true" : "");
        if (!all)
            registry_failed(l);
        for (uint32_t i = 0; all && i < all->items_n; i++)
            out_text(&c->out, all->items[i].text);
    }
    out_end(&c->out);
    return cli_status(c);
}

int schema_list(struct cli *c)
{
    return schema_with_registry(c, list);
}

// ---- show ---------------------------------------------------------------------------------------------------------------
// Registries store JSON without white space. This is for a person.
static void indent_json(struct sbuf *out, const char *p)
{
    bool quoted = false;
    for (int depth = 0; *p; p++) {
        if (!quoted && isspace((unsigned char)*p))
            continue;
        size_t n =
            (quoted ? *p == '\\' : strchr("{[", *p) && p[1] == *p + 2) && p[1] ? 2 : 1; // an escape, {} or []
        bool opens = !quoted && n == 1 && strchr("{[", *p);
        if (!quoted && strchr("}]", *p) && depth)
            sbuf_printf(out, "\n%*s", --depth * INDENT, "");
        sbuf_append(out, p, n);
        if (opens || (!quoted && *p == ','))
            sbuf_printf(out, "\n%*s", (depth += opens) * INDENT, "");
        sbuf_puts(out, !quoted && *p == ':' ? " " : "");
        quoted ^= *p == '"';
        p += n - 1;
    }
}

static void put_for_terminal(struct sbuf *out, const char *schema, bool is_json)
{
    struct sbuf indented = {0};
    if (is_json)
        indent_json(&indented, schema);
    for (const char *p = is_json ? sbuf_cstr(&indented) : schema; *p; p += *p == '\n') {
        size_t n = strcspn(p, "\n");
        text_show(out, p, n, NULL);
        sbuf_putc(out, '\n');
        p += n;
    }
    sbuf_free(&indented);
}

static int show(struct registry_link *l)
{
    struct cli *c = l->c;
    struct sbuf text = {0};
    const char *id = cli_option(c, "id");
    const struct json *found = id ? registry_try(l, "GET", NULL, NULL, "schemas/ids/%s", id)
                                  : registry_try(l, "GET", c->args->rest[0], NULL, "subjects/*/versions/%s",
                                                 version_argument(c, "latest"));
    const char *schema = rest_text(found, "schema"), *type = rest_text(found, "schemaType");
    if (!schema)
        return found ? cli_error(c, "schema registry: the response holds no schema") : registry_failed(l);
    if (c->out.form == OUT_JSON)
        schema_put_json(&text, found);
    else if (c->out.form == OUT_TABLE)
        put_for_terminal(&text, schema, !type || strcmp(type, "PROTOBUF") != 0);
    else
        sbuf_puts(&text, schema);
    sbuf_puts(&text, text_ends_with(sbuf_cstr(&text), "\n") ? "" : "\n");
    (void)out_write(&text);
    sbuf_free(&text);
    return CLI_OK;
}

int schema_show(struct cli *c)
{
    int64_t id;
    if (!cli_number(c, "id", 1, INT32_MAX, 0, &id) || !version_argument(c, "latest"))
        return CLI_WRONG;
    if (!id == !c->args->rest_n)
        return cli_wrong(c, "schema show needs either SUBJECT or --id");
    return schema_with_registry(c, show);
}

// ---- delete -------------------------------------------------------------------------------------------------------------
// A registry removes only what is soft-deleted already.
static int delete_versions(struct registry_link *l)
{
    struct cli *c = l->c;
    char version[32] = "";
    const char *subject = c->args->rest[0], *given = version_argument(c, "");
    bool permanent = cli_flag(c, "permanent");
    if (*given)
        (void)snprintf(version, sizeof(version), "/versions/%s", given);
    if (!strcmp(given, "latest")) { // that word means another version after the first request
        const struct json *latest = registry_try(l, "GET", subject, NULL, "subjects/*/versions/latest");
        if (!latest)
            return registry_failed(l);
        (void)snprintf(version, sizeof(version), "/versions/%lld", (long long)rest_number(latest, "version"));
    }
    const char *number = *version ? strrchr(version, '/') + 1 : NULL;
    const char *target = alias_target(l, subject);
    if (target)
        cli_warn(
            "%s is an alias, so this deletes from subject %s; `sluice schema alias --unset` removes an alias",
            subject, target);
    if (!cli_sure(c, "%s%s of subject %s will be deleted%s", number ? "version " : "all versions",
                  number ? number : "", subject,
                  permanent ? " permanently, and records written with them may no longer be readable" : ""))
        return CLI_FAILED;
    bool done = registry_try(l, "DELETE", subject, NULL, "subjects/*%s", version);
    if (permanent && (done || l->status == 404))
        done = registry_try(l, "DELETE", subject, NULL, "subjects/*%s?permanent=true", version);
    if (!done)
        return registry_failed(l);
    if (!c->quiet) {
        out_begin(&c->out, "subject #version done");
        out_text(&c->out, subject);
        if (number)
            out_int(&c->out, strtoll(number, NULL, 10));
        else
            out_text(&c->out, NULL);
        out_text(&c->out, permanent ? "deleted permanently" : "deleted");
        out_end(&c->out);
    }
    return CLI_OK;
}

int schema_delete(struct cli *c)
{
    return version_argument(c, "") ? schema_with_registry(c, delete_versions) : CLI_WRONG;
}

// ---- settings -----------------------------------------------------------------------------------------------------------
struct setting {
    const char *path, *subject_path;
    const char *name, *name_in_response;
};

// The API deletes only a whole configuration, so the settings besides the level are stored again.
static bool unset(struct registry_link *l, const struct setting *s, const char *subject)
{
    const char *path = subject ? s->subject_path : s->path;
    const struct json *was = registry_try(l, "DELETE", subject, NULL, "%s", path);
    if (!was)
        return l->status == 404;
    const char *others = strcmp(s->path, "config") != 0 ? NULL : schema_config_request(was, false, &l->arena);
    return !others || registry_try(l, "PUT", subject, others, "%s", path) ||
           !cli_error(l->c, "these settings were deleted with the level, and cannot be stored again: %s",
                      others);
}

static bool change(struct registry_link *l, const struct setting *s, const char *subject)
{
    const char *value = cli_option(l->c, "set"), *path = subject ? s->subject_path : s->path;
    struct sbuf body = {0};
    if (!value)
        return !cli_flag(l->c, "unset") || unset(l, s, subject);
    char *word = must_have(arena_strndup(&l->arena, value, strlen(value)));
    for (char *p = word; *p; p++)
        *p = (char)(*p == '-' ? '_' : toupper((unsigned char)*p));
    json_open(&body, NULL, '{');
    json_put_text(&body, s->name, word);
    sbuf_putc(&body, '}');
    bool done = registry_try(l, "PUT", subject, sbuf_cstr(&body), "%s", path);
    sbuf_free(&body);
    return done;
}

// The value that applies to a subject, which may be NULL, and where it is set. NULL: the last request says why there is none.
static const char *find_setting(struct registry_link *l, const struct setting *s, const char *subject,
                                const char **source)
{
    size_t n = rest_context_length(subject);
    const char *context = n ? must_have(arena_strndup(&l->arena, subject, n)) : NULL;
    const struct {
        const char *name, *query, *source;
    } scopes[] = {
        {subject, "", "subject"}, {context, "", "context"}, {context, "?defaultToGlobal=true", "global"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(scopes) && scopes[i].name; i++) {
        const char *value =
            rest_text(registry_try(l, "GET", scopes[i].name, NULL, "%s%s", s->subject_path, scopes[i].query),
                      s->name_in_response);
        *source = scopes[i].source;
        if (value || (l->status != 200 && l->status != 404))
            return value;
    }
    *source = "global";
    return rest_text(registry_try(l, "GET", NULL, NULL, "%s", s->path), s->name_in_response);
}

// Changes it if that is asked for, and shows what applies now.
static int apply_setting(struct registry_link *l, const struct setting *s)
{
    struct cli *c = l->c;
    char columns[64];
    const char *subject = c->args->rest[0], *source;
    if (cli_flag(c, "set") && cli_flag(c, "unset"))
        return cli_wrong(c, "--set and --unset exclude each other");
    if (!change(l, s, subject))
        return registry_failed(l);
    const char *target = subject ? alias_target(l, subject) : NULL;
    if (target)
        cli_warn("%s is an alias, so the %s of subject %s applies instead", subject, s->name, target);
    const char *value = find_setting(l, s, subject, &source);
    if (!value)
        return l->status == 200 ? cli_error(c, "schema registry: the response holds no %s", s->name)
                                : registry_failed(l);
    (void)snprintf(columns, sizeof(columns), "subject %s source", s->name);
    out_begin(&c->out, c->quiet ? s->name : columns);
    if (!c->quiet)
        out_text(&c->out, subject);
    out_text(&c->out, value);
    if (!c->quiet)
        out_text(&c->out, source);
    out_end(&c->out);
    return CLI_OK;
}

static int compatibility(struct registry_link *l)
{
    return apply_setting(l, &(struct setting){"config", "config/*", "compatibility", "compatibilityLevel"});
}

static int mode(struct registry_link *l)
{
    return apply_setting(l, &(struct setting){"mode", "mode/*", "mode", "mode"});
}

int schema_compatibility(struct cli *c)
{
    return schema_with_registry(c, compatibility);
}

int schema_mode(struct cli *c)
{
    return schema_with_registry(c, mode);
}

// ---- aliases ------------------------------------------------------------------------------------------------------------
static bool put_alias(struct registry_link *l, const char *name, const char *target)
{
    struct sbuf body = {0};
    json_open(&body, NULL, '{');
    json_put_text(&body, "alias", target);
    sbuf_putc(&body, '}');
    bool done = registry_try(l, "PUT", name, sbuf_cstr(&body), "config/*");
    sbuf_free(&body);
    return done;
}

static int alias(struct registry_link *l)
{
    struct cli *c = l->c;
    const char *name = c->args->rest[0], *wanted = cli_flag(c, "unset") ? "" : cli_option(c, "set");
    if (wanted && !put_alias(l, name, wanted))
        return registry_failed(l);
    const char *target = alias_target(l, name);
    if (l->status != 200 && l->status != 404)
        return registry_failed(l);
    if (wanted && *wanted && !target)
        return cli_error(c, "schema registry: aliases are not supported");
    out_begin(&c->out, c->quiet ? "subject" : "alias subject");
    if (!c->quiet)
        out_text(&c->out, name);
    out_text(&c->out, target);
    out_end(&c->out);
    return CLI_OK;
}

int schema_alias(struct cli *c)
{
    if (cli_flag(c, "set") && cli_flag(c, "unset"))
        return cli_wrong(c, "--set and --unset exclude each other");
    if (registry_name_is_context(c->args->rest[0]))
        return cli_wrong(c, "%s: must be the name of a subject, not of a context", c->args->rest[0]);
    return schema_with_registry(c, alias);
}
