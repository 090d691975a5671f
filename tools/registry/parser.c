// This file connects the registry to the checker, which parses schemas in a confined process (R10, R11).
#include "tools/registry/server_private.h"

#include "engine/base/must.h"
#include "tools/schema/client/checker.h"

// False: the checker does not know the type.
static bool convert(const struct registry_source *from, struct arena *a, struct checker_schema *to,
                    struct sbuf *out)
{
    static const char *const types[] = {
        [CHECKER_AVRO] = "AVRO", [CHECKER_PROTOBUF] = "PROTOBUF", [CHECKER_JSON] = "JSON"};
    struct checker_reference *references = must_array(a, from->imports_n, sizeof(*references));
    for (uint32_t i = 0; i < from->imports_n; i++) {
        const struct registry_import *import = &from->imports[i];
        references[i] = (struct checker_reference){import->name, import->content->text, strlen(import->name),
                                                   import->content->text_n};
    }
    *to = (struct checker_schema){.text = from->content->text,
                                  .text_n = from->content->text_n,
                                  .references = references,
                                  .references_n = from->imports_n,
                                  .version = from->version};
    for (to->type = 0; to->type < SL_ARRAY_LEN(types); to->type++)
        if (!strcmp(from->content->type, types[to->type]))
            return true;
    sbuf_reset(out);
    sbuf_printf(out, "schemaType is %.100s, and must be AVRO, PROTOBUF or JSON", from->content->type);
    return false;
}

static int code_of(enum checker_result result, struct sbuf *out)
{
    if (result == CHECKER_OK || result == CHECKER_INCOMPATIBLE)
        return result == CHECKER_OK ? REGISTRY_OK : REGISTRY_INCOMPATIBLE;
    char *reason = must_have(sbuf_steal(out));
    sbuf_printf(out, "%s: %s",
                result == CHECKER_UNAVAILABLE ? "The registry cannot parse schemas" : "Invalid schema",
                reason);
    free(reason);
    return result == CHECKER_UNAVAILABLE ? REGISTRY_UNAVAILABLE : REGISTRY_INVALID_SCHEMA;
}

static int print(void *server, const struct registry_source *schema, enum registry_form form,
                 struct sbuf *out)
{
    static const enum checker_form forms[] = {[REGISTRY_CANONICAL] = CHECKER_CANONICAL,
                                              [REGISTRY_NORMALIZED] = CHECKER_NORMALIZED,
                                              [REGISTRY_KEY] = CHECKER_KEY,
                                              [REGISTRY_NORMALIZED_KEY] = CHECKER_NORMALIZED_KEY,
                                              [REGISTRY_UNIFORM] = CHECKER_UNIFORM,
                                              [REGISTRY_STRIPPED] = CHECKER_STRIPPED,
                                              [REGISTRY_VALIDATED] = CHECKER_VALIDATED,
                                              [REGISTRY_SERIALIZED] = CHECKER_SERIALIZED,
                                              [REGISTRY_RESOLVED] = CHECKER_RESOLVED};
    const struct registry_server *s = server;
    struct checker *checker =
        form == REGISTRY_SERIALIZED || form == REGISTRY_RESOLVED ? s->formatter : s->checker;
    struct checker_schema converted;
    struct arena a;
    arena_init(&a, 0);
    enum checker_result result = convert(schema, &a, &converted, out)
                                     ? checker_print(checker, &converted, forms[form], out)
                                     : CHECKER_INVALID;
    arena_free(&a);
    return code_of(result, out);
}

static int compare(void *server, const struct registry_source *schema, const struct registry_source *earlier,
                   uint32_t n, unsigned directions, bool lenient, struct sbuf *out)
{
    const struct registry_server *s = server;
    enum checker_direction direction = directions == REGISTRY_BACKWARD  ? CHECKER_BACKWARD
                                       : directions == REGISTRY_FORWARD ? CHECKER_FORWARD
                                                                        : CHECKER_FULL;
    struct arena a;
    arena_init(&a, 0);
    struct checker_schema converted, *versions = must_array(&a, n, sizeof(*versions));
    enum checker_result result = convert(schema, &a, &converted, out) ? CHECKER_OK : CHECKER_INVALID;
    for (uint32_t i = 0; i < n && !result; i++)
        result = convert(&earlier[i], &a, &versions[i], out) ? CHECKER_OK : CHECKER_INCOMPATIBLE;
    if (!result)
        result = checker_compare(s->checker, &converted, versions, n, direction, lenient, out);
    arena_free(&a);
    return code_of(result, out);
}

struct registry_parser registry_parser_of(struct registry_server *s)
{
    return (struct registry_parser){print, compare, s};
}
