// This file turns the subschemas that a JSON Schema uses into rules, and refuses keywords of the wrong shape.
#include "tools/schema/json/json_rules_private.h"

#include <math.h>
#include <string.h>

#include "engine/base/must.h"
#include "tools/schema/json_text.h"
#include "tools/schema/lookup.h"

enum shape {
    SHAPE_OTHER,
    SHAPE_NUMBER,
    SHAPE_BOOLEAN,
    SHAPE_NUMBER_OR_BOOLEAN,
    SHAPE_STRING,
    SHAPE_ARRAY,
    SHAPE_NAMES,
    SHAPE_SCHEMA,
    SHAPE_SCHEMAS,
    SHAPE_SCHEMA_OR_SCHEMAS,
    SHAPE_NAMED_SCHEMAS,
    SHAPE_DEPENDENCIES,
};

enum { T_SCHEMA = T_OBJECT | T_BOOLEAN };
static const struct {
    uint32_t types;
    const char *words;
} SHAPES[] = {
    [SHAPE_OTHER] = {T_ANY, ""},
    [SHAPE_NUMBER] = {T_NUMBER, "a number"},
    [SHAPE_BOOLEAN] = {T_BOOLEAN, "true or false"},
    [SHAPE_NUMBER_OR_BOOLEAN] = {T_NUMBER | T_BOOLEAN, "a number"},
    [SHAPE_STRING] = {T_STRING, "a string"},
    [SHAPE_ARRAY] = {T_ARRAY, "an array"},
    [SHAPE_NAMES] = {T_ARRAY, "an array of strings"},
    [SHAPE_SCHEMA] = {T_SCHEMA, "a schema"},
    [SHAPE_SCHEMAS] = {T_ARRAY, "an array of schemas"},
    [SHAPE_SCHEMA_OR_SCHEMAS] = {T_SCHEMA | T_ARRAY, "a schema or an array of schemas"},
    [SHAPE_NAMED_SCHEMAS] = {T_OBJECT, "an object of schemas"},
    [SHAPE_DEPENDENCIES] = {T_OBJECT, "an object of schemas or of arrays of strings"},
};

#define X(constant, name, shape, since) {name, shape, since},
static const struct {
    const char *name;
    enum shape shape;
    enum draft since;
} KEYWORDS[] = {JSON_KEYWORDS(X)};
#undef X

struct compiler {
    struct schema_work *work;
    struct json_rules *schema;
    struct rule_list subschemas; // in the order in which they were found, and are read
    uint32_t mark;
};

// ---- what the comparison asks ---------------------------------------------------------------------------------------------
const char *keyword_name(enum keyword k)
{
    return KEYWORDS[k].name;
}

uint32_t type_of_value(const struct json *value)
{
    static const uint32_t types[] = {
        [JSON_NULL] = T_NULL,     [JSON_FALSE] = T_BOOLEAN, [JSON_TRUE] = T_BOOLEAN,
        [JSON_STRING] = T_STRING, [JSON_ARRAY] = T_ARRAY,   [JSON_OBJECT] = T_OBJECT};
    if (value->type != JSON_NUMBER)
        return types[value->type];
    long double x = strtold(value->text, NULL);
    return x == floorl(x) ? T_INTEGER : T_FRACTION;
}

struct rule *rule_within(const struct rule *leaf, const struct json *subschema)
{
    struct rule *r = subschema ? lookup_get(leaf->schema->lookup, NULL, &subschema, sizeof(subschema)) : NULL;
    return r ? r : leaf->schema->anything;
}

const struct json *rule_find(const struct rule *leaf, const struct json *value, const char *name, size_t n)
{
    return value ? lookup_get(leaf->schema->lookup, value, name, n) : NULL;
}

// The text is equal for equal values. The caller frees it.
static struct sbuf key_of(const struct json *value)
{
    struct sbuf key = {0};
    json_text_put(&key, value, JSON_TEXT_SORTED | JSON_TEXT_VALUES);
    must_have(key.failed ? NULL : key.data);
    return key;
}

bool rule_lists(const struct rule *leaf, const struct json *value)
{
    const struct json *listed = leaf->keywords[K_ENUM], *only = leaf->keywords[K_CONST];
    if (!listed && !only)
        return true;
    struct sbuf key = key_of(value);
    bool ok = (!listed || rule_find(leaf, listed, key.data, key.len)) &&
              (!only || rule_find(leaf, only, key.data, key.len));
    sbuf_free(&key);
    return ok;
}

const struct json *rule_values(const struct rule *leaf, uint32_t *n)
{
    const struct json *listed = leaf->keywords[K_ENUM], *only = leaf->keywords[K_CONST];
    *n = only ? 1 : listed ? listed->items_n : 0;
    return only ? only : listed ? listed->items : NULL;
}

// ---- one subschema ------------------------------------------------------------------------------------------------------
static void append(struct compiler *k, struct rule_list *list, struct rule *r)
{
    MUST_ARENA_ROOM(&k->work->arena, list->at, list->n, list->cap);
    list->at[list->n++] = r;
}

static struct rule *new_rule(struct compiler *k, struct subschema source)
{
    struct rule *r = must_array(&k->work->arena, 1, sizeof(*r));
    *r = (struct rule){.schema = k->schema, .source = source, .types = T_ANY};
    return r;
}

// It is read later, so that a chain of $refs takes no stack.
static struct rule *rule_for(struct compiler *k, const struct json *j, enum draft draft)
{
    if (j->type == JSON_TRUE || (j->type == JSON_OBJECT && !j->items_n))
        return k->schema->anything;
    void **slot = lookup_slot(k->schema->lookup, NULL, &j, sizeof(j));
    if (!*slot)
        append(k, &k->subschemas, *slot = new_rule(k, (struct subschema){j, draft}));
    return *slot;
}

static bool read_shape(struct compiler *k, const struct json *j, enum shape shape, enum draft draft)
{
    bool ok = SHAPES[shape].types & type_of_value(j);
    if (ok && (shape == SHAPE_SCHEMA || (shape == SHAPE_SCHEMA_OR_SCHEMAS && j->type != JSON_ARRAY)))
        return rule_for(k, j, draft);
    for (uint32_t i = 0; ok && shape >= SHAPE_NAMES && i < j->items_n; i++) {
        const struct json *item = &j->items[i];
        if (shape == SHAPE_NAMES)
            ok = item->type == JSON_STRING;
        else
            ok = read_shape(
                k, item, shape == SHAPE_DEPENDENCIES && item->type == JSON_ARRAY ? SHAPE_NAMES : SHAPE_SCHEMA,
                draft);
        if (ok && j->type == JSON_OBJECT)
            *lookup_slot(k->schema->lookup, j, item->name, item->name_n) = (void *)item;
        else if (ok && shape == SHAPE_NAMES)
            *lookup_slot(k->schema->lookup, j, item->text, item->text_n) = (void *)item;
    }
    return ok;
}

// 0: it names no type.
static uint32_t types_named(const struct json *j)
{
    static const struct {
        const char *name;
        uint32_t types;
    } names[] = {{"null", T_NULL},     {"boolean", T_BOOLEAN}, {"integer", T_INTEGER}, {"number", T_NUMBER},
                 {"string", T_STRING}, {"array", T_ARRAY},     {"object", T_OBJECT}};
    for (size_t i = 0; j->type == JSON_STRING && i < SL_ARRAY_LEN(names); i++)
        if (!strcmp(j->text, names[i].name))
            return names[i].types;
    return 0;
}

static bool read_type(struct compiler *k, struct rule *leaf)
{
    const struct json *type = leaf->keywords[K_TYPE];
    bool several = type->type == JSON_ARRAY;
    leaf->types = 0;
    for (uint32_t i = 0; i < (several ? type->items_n : 1); i++) {
        const struct json *name = several ? &type->items[i] : type;
        if (!types_named(name))
            return schema_invalid(
                k->work,
                "\"type\" is %.100s: it must be null, boolean, integer, number, string, array or object",
                name->type == JSON_STRING ? name->text : "not a string");
        leaf->types |= types_named(name);
    }
    return true;
}

static void read_values(struct compiler *k, struct rule *leaf, const struct json *keyword,
                        const struct json *values, uint32_t n)
{
    uint32_t types = 0;
    for (uint32_t i = 0; i < n; i++) {
        struct sbuf key = key_of(&values[i]);
        *lookup_slot(k->schema->lookup, keyword, key.data, key.len) = (void *)&values[i];
        types |= type_of_value(&values[i]);
        sbuf_free(&key);
    }
    leaf->types &= types;
}

static bool read_keywords(struct compiler *k, struct rule *r)
{
    const struct json *j = r->source.json, **found = r->keywords;
    // Before draft 2019-09 a $ref hides the keywords beside it.
    bool only_ref = r->source.draft < DRAFT_2019 && json_member(j, "$ref");
    for (int i = 0; i < K_COUNT; i++) {
        if (r->source.draft < KEYWORDS[i].since || (only_ref && i != K_REF))
            continue;
        found[i] = json_member(j, KEYWORDS[i].name);
        if (found[i] && !read_shape(k, found[i], KEYWORDS[i].shape, r->source.draft))
            return schema_invalid(k->work, "\"%s\"%s%.100s must be %s", KEYWORDS[i].name,
                                  j->name ? " in " : "", j->name ? j->name : "",
                                  SHAPES[KEYWORDS[i].shape].words);
    }
    if (found[K_MULTIPLE_OF] && strtold(found[K_MULTIPLE_OF]->text, NULL) <= 0)
        return schema_invalid(k->work, "\"multipleOf\" must be above 0");
    if (found[K_TYPE] && !read_type(k, r))
        return false;
    if (found[K_ENUM])
        read_values(k, r, found[K_ENUM], found[K_ENUM]->items, found[K_ENUM]->items_n);
    if (found[K_CONST])
        read_values(k, r, found[K_CONST], found[K_CONST], 1);
    return true;
}

static bool add_target(struct compiler *k, struct rule_list *parts, const struct json *ref)
{
    struct subschema target = json_documents_target(k->schema->documents, ref);
    if (target.json && (type_of_value(target.json) & T_SCHEMA))
        append(k, parts, rule_for(k, target.json, target.draft));
    else if (target.json)
        return schema_invalid(k->work, "the $ref %.300s does not point to a schema", ref->text);
    else if (strstr(ref->text, "json-schema.org/draft")) // a meta-schema
        append(k, parts, k->schema->anything);
    else
        return schema_invalid(
            k->work,
            "the $ref %.300s is neither in this schema nor among its references; files and URLs are not read",
            ref->text);
    return true;
}

static bool read_parts(struct compiler *k, struct rule *r, struct rule_list *parts)
{
    for (int i = K_ALL_OF; i < K_COUNT; i++) {
        const struct json *value = r->keywords[i];
        struct rule_list *to = parts;
        if (value && i >= K_REF && !add_target(k, parts, value))
            return false;
        if (value && (i == K_ANY_OF || i == K_ONE_OF)) {
            struct rule *choice = new_rule(k, r->source);
            choice->kind = i == K_ANY_OF ? RULE_ANY : RULE_ONE;
            append(k, parts, choice);
            to = &choice->parts;
        }
        for (uint32_t p = 0; value && p < value->items_n; p++)
            append(k, to, rule_within(r, &value->items[p]));
    }
    return true;
}

static bool read_subschema(struct compiler *k, struct rule *r)
{
    struct rule_list parts = {0};
    if (r->source.json->type == JSON_FALSE) {
        r->types = 0;
        return true;
    }
    if (!read_keywords(k, r) || !read_parts(k, r, &parts))
        return false;
    if (!parts.n)
        return true;
    for (int i = 0; i < K_ALL_OF; i++) {
        if (r->keywords[i]) {
            struct rule *leaf = memcpy(new_rule(k, r->source), r, sizeof(*r));
            leaf->whole = r;
            append(k, &parts, leaf);
            break;
        }
    }
    *r = (struct rule){
        .kind = RULE_ALL, .schema = k->schema, .source = r->source, .parts = parts, .types = T_ANY};
    return true;
}

// ---- the graph ----------------------------------------------------------------------------------------------------------
// Without `choices` it also enters them, and conditions.
static void gather(struct compiler *k, struct rule *r, struct rule_list *leaves, struct rule_list *choices)
{
    if (r->mark == k->mark || !schema_enter(k->work))
        return;
    r->mark = k->mark;
    if (r->kind == RULE_LEAF || (r->kind != RULE_ALL && choices))
        append(k, r->kind == RULE_LEAF ? leaves : choices, r);
    for (uint32_t i = 0; (r->kind == RULE_ALL || !choices) && i < r->parts.n; i++)
        gather(k, r->parts.at[i], leaves, choices);
    for (int i = K_IF; !choices && i <= K_ELSE; i++)
        if (r->keywords[i])
            gather(k, rule_within(r, r->keywords[i]), leaves, NULL);
    schema_leave(k->work, true);
}

// A base type may list its subtypes, each of which includes it. Such a cycle would prove anything, so where it closes only the
// subschema's own keywords remain.
static struct rule *without_cycle(struct rule *part)
{
    if (!part->visiting)
        return part;
    struct rule *last = part->parts.at[part->parts.n - 1];
    return last->whole == part ? last : part->schema->anything;
}

// Sets what follows from a rule's parts, and returns its types.
static uint32_t complete(struct compiler *k, struct rule *r)
{
    if (r->typed || !schema_enter(k->work))
        return r->types;
    uint32_t types = r->kind <= RULE_ALL ? r->types : 0;
    r->typed = r->visiting = true;
    for (uint32_t i = 0; i < r->parts.n; i++) {
        uint32_t of_part = complete(k, r->parts.at[i] = without_cycle(r->parts.at[i]));
        types = r->kind == RULE_ALL ? types & of_part : types | of_part;
    }
    r->types = types;
    r->visiting = false;
    k->mark++;
    gather(k, r, &r->leaves, &r->choices);
    if (r->keywords[K_UNEVALUATED_PROPERTIES]) {
        k->mark++;
        gather(k, r->whole ? r->whole : r, &r->family, NULL);
    }
    schema_leave(k->work, true);
    return types;
}

static void free_documents(void *documents)
{
    json_documents_free(documents);
}

const struct json_rules *json_rules_parse(struct schema_work *w, const struct schema_text *texts, uint32_t n)
{
    struct json_rules *s = must_array(&w->arena, 1, sizeof(*s));
    struct json_document *documents = must_array(&w->arena, n, sizeof(*documents));
    struct compiler k = {.work = w, .schema = s};
    for (uint32_t i = 0; i < n && !w->outcome; i++) {
        w->within = i + 1 < n ? texts[i].name : NULL;
        documents[i] = (struct json_document){texts[i].name, s->json = json_text_parse(w, &texts[i], false)};
        if (s->json && !(type_of_value(s->json) & T_SCHEMA))
            schema_invalid(w, "a JSON Schema must be an object, true or false");
    }
    w->within = NULL;
    if (w->outcome)
        return NULL;
    s->documents = json_documents_new(documents, n);
    schema_work_owns(w, s->documents, free_documents);
    s->lookup = lookup_new(&w->arena);
    s->anything = new_rule(&k, (struct subschema){0});
    s->root = rule_for(&k, s->json, json_documents_root(s->documents).draft);
    for (uint32_t i = 0; i < k.subschemas.n; i++)
        if (!read_subschema(&k, k.subschemas.at[i]))
            return NULL;
    complete(&k, s->anything);
    for (uint32_t i = 0; i < k.subschemas.n; i++)
        complete(&k, k.subschemas.at[i]);
    return w->outcome ? NULL : s;
}

void json_rules_print(const struct json_rules *s, enum schema_form form, struct sbuf *out)
{
    json_text_put(out, s->json,
                  (schema_form_is_normalized(form) ? JSON_TEXT_SORTED : 0) |
                      (schema_form_is_key(form) ? JSON_TEXT_EXACT : 0));
}
