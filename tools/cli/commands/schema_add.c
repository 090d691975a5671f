// `sluice schema add` and `sluice schema check` send a schema file to the registry, which parses it.
#include "tools/cli/commands/schema.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "tools/registry/store/names.h"

const struct cli_option schema_add_options[] = {
    REGISTRY_OPTION,
    {"type", 't', "TYPE", "avro, protobuf or json (default: by the file's name and content)", CLI_WORD},
    {"reference", 'r', "NAME=SUBJECT[:VERSION]",
     "A registered schema that this one uses as a type, import or $ref NAME (repeatable; default version: "
     "the latest)",
     CLI_WORD},
    {"normalize", 0, NULL,
     "Have the registry normalize it, so that formatting and order do not make a new version", CLI_WORD},
    {0}};

// Avro schemas are saved as .json too, and standard input has no name.
static const char *guess_type(struct cli *c, const char *path, const char *text)
{
    char why[100];
    const char *ending = strrchr(path, '.') ? strrchr(path, '.') : "";
    if (!strcasecmp(ending, ".avsc") || !strcasecmp(ending, ".proto"))
        return strcasecmp(ending, ".avsc") ? "PROTOBUF" : "AVRO";
    char *plain = must_have(arena_strndup(&c->arena, text, strlen(text)));
    json_blank_comments(plain);
    const struct json *j = json_parse(plain, strlen(plain), &c->arena, why, sizeof(why));
    if (!j)
        return !strcasecmp(ending, ".json") || strchr("{[\"", text[strspn(text, " \t\r\n")]) ? "JSON"
                                                                                             : "PROTOBUF";
    bool avro = j->type == JSON_STRING || j->type == JSON_ARRAY ||
                (json_member(j, "name") &&
                 (json_member(j, "fields") || json_member(j, "symbols") || json_member(j, "size")));
    return avro ? "AVRO" : "JSON";
}

// NULL: reported.
static const char *type_of(struct cli *c, const char *path, const char *text)
{
    static const char *const types[] = {"AVRO", "PROTOBUF", "JSON"};
    const char *given = cli_option(c, "type");
    for (size_t i = 0; given && i < SL_ARRAY_LEN(types); i++)
        if (!strcasecmp(given, types[i]))
            return types[i];
    if (given)
        cli_wrong(c, "--type %s: must be avro, protobuf or json", given);
    return given ? NULL : guess_type(c, path, text);
}

static int put_reference(struct registry_link *l, const char *given, struct sbuf *body)
{
    struct kp_str name, rest;
    if (!cli_pair(l->c, given, &name, &rest) || !rest.n)
        return cli_wrong(l->c, "--reference %s: must be NAME=SUBJECT or NAME=SUBJECT:VERSION", given);
    char *subject = must_have(arena_strndup(&l->arena, rest.p, (size_t)rest.n)),
         *colon = strrchr(subject, ':');
    size_t digits = colon ? strspn(colon + 1, "0123456789") : 0;
    bool numbered = digits && digits < 10 && !colon[1 + digits];
    if (numbered)
        *colon = 0;
    const struct json *found =
        registry_try(l, "GET", registry_name_beside(l->c->args->rest[0], subject, &l->arena), NULL,
                     "subjects/*/versions/%s", numbered ? colon + 1 : "latest");
    if (!found)
        return registry_failed(l);
    json_open(body, NULL, '{');
    json_put_bytes(body, "name", name.p, name.n);
    json_put_text(body, "subject", subject);
    sbuf_printf(body, ",\"version\":%lld}", (long long)rest_number(found, "version"));
    return CLI_OK;
}

static int make_request(struct registry_link *l, struct sbuf *body)
{
    struct cli *c = l->c;
    char err[1024];
    const char *path = strcmp(c->args->rest[1], "-") ? c->args->rest[1] : "/dev/stdin", *reference;
    char *text = config_read_text(path, err, sizeof(err));
    if (!text)
        return cli_error(c, "%s", err);
    const char *type = type_of(c, path, text);
    int status = type ? CLI_OK : CLI_WRONG;
    sbuf_printf(body, "{\"schemaType\":\"%s\",\"schema\":", type ? type : "");
    text_json(body, text, strlen(text));
    free(text);
    sbuf_puts(body, ",\"references\":[");
    for (uint32_t at = 0; !status && (reference = args_next(c->args, "reference", &at));)
        status = put_reference(l, reference, body);
    sbuf_puts(body, "]}");
    return status;
}

static const char *normalize(const struct cli *c)
{
    return cli_flag(c, "normalize") ? "true" : "false";
}

static int send_new(struct registry_link *l, const char *subject, const char *body)
{
    struct cli *c = l->c;
    const struct json *added =
        registry_try(l, "POST", subject, body, "subjects/*/versions?normalize=%s", normalize(c));
    if (!added)
        return registry_failed(l);
    int64_t version = rest_number(added, "version");
    if (version < 0) // older registries respond with the id alone
        version = rest_number(registry_try(l, "POST", subject, body, "subjects/*?normalize=%s", normalize(c)),
                              "version");
    out_begin(&c->out, c->quiet ? "#id" : "subject #version #id");
    if (!c->quiet) {
        out_text(&c->out, subject);
        out_known(&c->out, version, out_int);
    }
    out_int(&c->out, rest_number(added, "id"));
    out_end(&c->out);
    return CLI_OK;
}

static void print_verdict(struct cli *c, const char *subject, bool compatible, const struct json *reasons)
{
    struct sbuf line = {0};
    if (c->out.form != OUT_JSON) {
        if (compatible && !c->quiet)
            puts("compatible");
        return;
    }
    json_open(&line, NULL, '{');
    json_put_text(&line, "subject", subject);
    json_put_bool(&line, "compatible", compatible);
    json_put_name(&line, "messages");
    schema_put_json(&line, reasons && reasons->type == JSON_ARRAY
                               ? reasons
                               : &(struct json){JSON_ARRAY, .source = "[]", .source_n = 2});
    sbuf_puts(&line, "}\n");
    (void)out_write(&line);
    sbuf_free(&line);
}

// The first path checks as a registration would, with the subject's level. Some registries have only the second.
static int send_check(struct registry_link *l, const char *subject, const char *body)
{
    struct cli *c = l->c;
    const struct json *said =
        registry_try(l, "POST", subject, body, "compatibility/subjects/*/versions?verbose=true&normalize=%s",
                     normalize(c));
    if (!said && (l->status == 404 || l->status == 405))
        said =
            registry_try(l, "POST", subject, body,
                         "compatibility/subjects/*/versions/latest?verbose=true&normalize=%s", normalize(c));
    bool first = !said && (l->error == REST_NO_SUBJECT || l->error == REST_NO_VERSION);
    if (!said && !first)
        return registry_failed(l);
    const struct json *verdict = said ? json_member(said, "is_compatible") : NULL,
                      *reasons = said ? json_member(said, "messages") : NULL;
    bool compatible = first || (verdict && verdict->type == JSON_TRUE);
    // With `verbose`, an invalid schema is reported as incompatible.
    if (!compatible &&
        !registry_try(l, "POST", subject, body, "compatibility/subjects/*/versions?normalize=%s",
                      normalize(c)) &&
        l->error == REST_INVALID_SCHEMA)
        return registry_failed(l);
    print_verdict(c, subject, compatible, reasons);
    if (!compatible)
        cli_error(c, "%s is not compatible with subject %s", c->args->rest[1], subject);
    for (uint32_t i = 0; !compatible && reasons && i < reasons->items_n; i++)
        cli_error(c, "%s", reasons->items[i].text ? reasons->items[i].text : "");
    return cli_status(c);
}

static int send_file(struct registry_link *l)
{
    struct sbuf body = {0};
    int status = make_request(l, &body);
    if (!status)
        status = (l->c->command->run == schema_add ? send_new : send_check)(l, l->c->args->rest[0],
                                                                            sbuf_cstr(&body));
    sbuf_free(&body);
    return status;
}

int schema_add(struct cli *c)
{
    return schema_with_registry(c, send_file);
}

int schema_check(struct cli *c)
{
    return schema_add(c);
}
