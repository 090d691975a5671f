// See content.h.
#include "tools/registry/store/content.h"

// The GUID is a name and protects nothing. Unlike EVP, these functions also work where OpenSSL is restricted to FIPS algorithms.
#define OPENSSL_SUPPRESS_DEPRECATED
#include <ctype.h>
#include <openssl/md5.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"

static const char HEX[] = "0123456789abcdef";

static const char *read_references(const struct json *list, struct arena *a, struct registry_content *out)
{
    if (list->type != JSON_ARRAY)
        return "references must be an array";
    out->references = must_array(a, list->items_n, sizeof(*out->references));
    out->references_n = list->items_n;
    for (uint32_t i = 0; i < list->items_n; i++) {
        struct registry_reference *r = &out->references[i];
        r->name = registry_member_text(&list->items[i], "name");
        r->subject = registry_member_text(&list->items[i], "subject");
        if (!r->name || !r->subject ||
            !registry_member_int(&list->items[i], "version", REGISTRY_LATEST, &r->version))
            return "a reference needs a name, a subject and a version";
    }
    return NULL;
}

static const char *object_text(const struct json *object, struct arena *a)
{
    const char *text = registry_print(object, a);
    return object && !text ? "{}" : text;
}

const char *registry_unless_empty(const char *object)
{
    return registry_same_text(object, "{}") ? NULL : object;
}

const char *registry_content_read(const struct json *object, struct arena *a, struct registry_content *out)
{
    const struct json *text = registry_member(object, "schema"),
                      *references = registry_member(object, "references"),
                      *metadata = registry_member(object, "metadata"),
                      *rules = registry_member(object, "ruleSet");
    *out = (struct registry_content){.type = registry_member_text(object, "schemaType")};
    if (!text || text->type != JSON_STRING)
        return "the member \"schema\" must be a string that contains the schema";
    if (!out->type && registry_member(object, "schemaType"))
        return "schemaType must be a string";
    if ((metadata && metadata->type != JSON_OBJECT) || (rules && rules->type != JSON_OBJECT))
        return "metadata and ruleSet must be objects";
    if (!out->type || !*out->type)
        out->type = "AVRO";
    out->text = text->text;
    out->text_n = text->text_n;
    out->metadata = object_text(metadata, a);
    out->rules = object_text(rules, a);
    return references ? read_references(references, a, out) : NULL;
}

void registry_content_put(struct sbuf *out, const struct registry_content *c, bool with_type)
{
    if (with_type || strcmp(c->type, "AVRO") != 0)
        json_put_text(out, "schemaType", c->type);
    for (uint32_t i = 0; i < c->references_n; i++) {
        if (!i)
            json_open(out, "references", '[');
        json_open(out, NULL, '{');
        json_put_text(out, "name", c->references[i].name);
        json_put_text(out, "subject", c->references[i].subject);
        json_put_int(out, "version", c->references[i].version);
        sbuf_puts(out, i + 1 == c->references_n ? "}]" : "}");
    }
    if (c->metadata)
        json_put_raw(out, "metadata", c->metadata);
    if (c->rules)
        json_put_raw(out, "ruleSet", c->rules);
    json_put_bytes(out, "schema", c->text, (int64_t)c->text_n);
}

static const char *copy_text(struct arena *a, const char *text)
{
    return text ? must_have(arena_strndup(a, text, strlen(text))) : NULL;
}

struct registry_content registry_content_copy(const struct registry_content *from, struct arena *a)
{
    struct registry_content to = {.type = copy_text(a, from->type),
                                  .text = must_have(arena_strndup(a, from->text, from->text_n)),
                                  .text_n = from->text_n,
                                  .references = must_array(a, from->references_n, sizeof(*to.references)),
                                  .references_n = from->references_n,
                                  .metadata = copy_text(a, from->metadata),
                                  .rules = copy_text(a, from->rules)};
    for (uint32_t i = 0; i < from->references_n; i++) {
        const struct registry_reference *r = &from->references[i];
        to.references[i] =
            (struct registry_reference){copy_text(a, r->name), copy_text(a, r->subject), r->version};
    }
    return to;
}

static bool same_reference(const struct registry_reference *x, const struct registry_reference *y)
{
    return x->version == y->version && !strcmp(x->name, y->name) && !strcmp(x->subject, y->subject);
}

bool registry_same_references(const struct registry_content *a, const struct registry_content *b)
{
    bool same = a->references_n == b->references_n;
    for (uint32_t i = 0; same && i < a->references_n; i++)
        same = same_reference(&a->references[i], &b->references[i]);
    return same;
}

static int by_name_and_place(const void *a, const void *b)
{
    const struct registry_reference *const *x = a, *const *y = b;
    int order = strcmp((*x)->name, (*y)->name);
    return order ? order : (*x > *y) - (*x < *y);
}

// The caller frees the array.
static const struct registry_reference **sorted_references(const struct registry_content *c)
{
    const struct registry_reference **sorted = must_calloc(c->references_n, sizeof(*sorted));
    for (uint32_t i = 0; i < c->references_n; i++)
        sorted[i] = &c->references[i];
    sl_sort(sorted, c->references_n, sizeof(*sorted), by_name_and_place);
    return sorted;
}

bool registry_same_reference_set(const struct registry_content *a, const struct registry_content *b)
{
    if (a->references_n != b->references_n)
        return false;
    const struct registry_reference **x = sorted_references(a), **y = sorted_references(b);
    bool same = true;
    for (uint32_t i = 0; same && i < a->references_n; i++)
        same = same_reference(x[i], y[i]);
    free(x);
    free(y);
    return same;
}

bool registry_contents_alike(const struct registry_content *a, const struct registry_content *b)
{
    return a == b ||
           (!strcmp(a->type, b->type) && a->text_n == b->text_n && !memcmp(a->text, b->text, a->text_n) &&
            registry_same_references(a, b) &&
            registry_same_text(registry_unless_empty(a->metadata), registry_unless_empty(b->metadata)) &&
            registry_same_text(registry_unless_empty(a->rules), registry_unless_empty(b->rules)));
}

bool registry_same_text(const char *a, const char *b)
{
    return a && b ? !strcmp(a, b) : a == b;
}

// ---- GUIDs -----------------------------------------------------------------------------------------------------------
static void digest_text(MD5_CTX *md5, const char *text)
{
    if (text)
        MD5_Update(md5, text, strlen(text));
}

static const char *scalar_text(const struct json *j)
{
    if (j->type == JSON_STRING || j->type == JSON_NUMBER)
        return j->text;
    return j->type == JSON_TRUE ? "true" : j->type == JSON_FALSE ? "false" : "";
}

static int by_text(const void *a, const void *b)
{
    return strcmp(scalar_text(a), scalar_text(b));
}

// An array counts as a sorted set, and is sorted in place. The members of an object are sorted already. `j` may be NULL.
static void digest_strings(MD5_CTX *md5, const struct json *j)
{
    if (!j)
        return;
    digest_text(md5, scalar_text(j));
    if (j->type == JSON_ARRAY)
        sl_sort(j->items, j->items_n, sizeof(*j->items), by_text);
    for (uint32_t i = 0; i < j->items_n; i++) {
        if (j->type == JSON_OBJECT)
            digest_text(md5, j->items[i].name);
        if (j->type == JSON_OBJECT || !i || by_text(&j->items[i - 1], &j->items[i]))
            digest_strings(md5, &j->items[i]);
    }
}

static void digest_metadata(MD5_CTX *md5, const struct json *metadata)
{
    static const char *const members[] = {"tags", "properties", "sensitive"};
    digest_text(md5, metadata ? "\1" : NULL);
    for (size_t i = 0; i < SL_ARRAY_LEN(members); i++)
        digest_strings(md5, registry_member(metadata, members[i]));
}

static void digest_rules(MD5_CTX *md5, const struct json *rules)
{
    static const char *const lists[] = {"migrationRules", "domainRules", "encodingRules"};
    static const char *const members[] = {"name", "doc",    "kind", "mode",      "type",
                                          "tags", "params", "expr", "onSuccess", "onFailure"};
    digest_text(md5, rules ? "\1" : NULL);
    for (size_t i = 0; i < SL_ARRAY_LEN(lists); i++) {
        const struct json *list = registry_member(rules, lists[i]);
        for (uint32_t k = 0; list && k < list->items_n; k++) {
            for (size_t m = 0; m < SL_ARRAY_LEN(members); m++)
                digest_strings(md5, registry_member(&list->items[k], members[m]));
            digest_text(md5, registry_member_is_true(&list->items[k], "disabled") ? "\1" : NULL);
        }
    }
}

static MD5_CTX digest_text_and_references(const struct registry_content *c)
{
    MD5_CTX md5;
    MD5_Init(&md5);
    MD5_Update(&md5, c->text, c->text_n);
    for (uint32_t i = 0; i < c->references_n; i++) {
        uint8_t version[4];
        be32_store(version, (uint32_t)c->references[i].version);
        digest_text(&md5, c->references[i].name);
        digest_text(&md5, c->references[i].subject);
        MD5_Update(&md5, version, sizeof(version));
    }
    return md5;
}

struct sl_uuid registry_content_guid(const struct registry_content *c)
{
    struct sl_uuid guid;
    struct arena a;
    MD5_CTX md5 = digest_text_and_references(c);
    arena_init(&a, 0);
    digest_metadata(&md5, registry_parse(c->metadata, &a));
    digest_rules(&md5, registry_parse(c->rules, &a));
    arena_free(&a);
    MD5_Final(guid.b, &md5);
    return guid;
}

struct sl_uuid registry_content_legacy_guid(const struct registry_content *c)
{
    struct sl_uuid guid;
    MD5_CTX md5 = digest_text_and_references(c);
    digest_text(&md5, registry_unless_empty(c->metadata));
    digest_text(&md5, registry_unless_empty(c->rules));
    MD5_Final(guid.b, &md5);
    return guid;
}

static bool dash_precedes(size_t byte)
{
    return byte == 4 || byte == 6 || byte == 8 || byte == 10;
}

void registry_guid_print(const struct sl_uuid *guid, char out[REGISTRY_GUID_TEXT + 1])
{
    for (size_t i = 0; i < sizeof(guid->b); i++) {
        if (dash_precedes(i))
            *out++ = '-';
        *out++ = HEX[guid->b[i] >> 4];
        *out++ = HEX[guid->b[i] & 15];
    }
    *out = 0;
}

static int digit(char c)
{
    return isxdigit((uint8_t)c) ? (int)(strchr(HEX, tolower((uint8_t)c)) - HEX) : -1;
}

bool registry_guid_read(const char *text, struct sl_uuid *out)
{
    if (!text || strlen(text) != REGISTRY_GUID_TEXT)
        return false;
    for (size_t i = 0; i < sizeof(out->b); i++, text += 2) {
        if (dash_precedes(i) && *text++ != '-')
            return false;
        int high = digit(text[0]), low = digit(text[1]);
        if (high < 0 || low < 0)
            return false;
        out->b[i] = (uint8_t)(high << 4 | low);
    }
    return true;
}
