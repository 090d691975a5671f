// This file keeps the store's tables. See store.h and store_private.h.
#include "engine/base/sort.h"
#include "tools/registry/store/store_private.h"

#include "engine/base/must.h"
#include "tools/registry/store/names.h"

// What the allocator and the tables take for an object, beyond its size.
enum { OVERHEAD = 32 };

static void *allocate(struct registry_store *s, size_t n)
{
    s->bytes += n + OVERHEAD;
    return must_calloc(1, n);
}

static void discard(struct registry_store *s, void *p, size_t n)
{
    s->bytes -= n + OVERHEAD;
    free(p);
}

// ---- keys ------------------------------------------------------------------------------------------------------------
static void remember_key(struct registry_store *s, struct registry_key **keys, struct record_bytes key)
{
    for (; *keys; keys = &(*keys)->next)
        if ((*keys)->n == (uint32_t)key.len && !memcmp((*keys)->bytes, key.p, (size_t)key.len))
            return;
    *keys = allocate(s, sizeof(**keys) + (size_t)key.len);
    (*keys)->n = (uint32_t)key.len;
    memcpy((*keys)->bytes, key.p, (size_t)key.len);
}

static void forget_keys(struct registry_store *s, struct registry_key **keys)
{
    for (struct registry_key *k; (k = *keys);) {
        *keys = k->next;
        discard(s, k, sizeof(*k) + k->n);
    }
}

// ---- schemas ---------------------------------------------------------------------------------------------------------
// A content as one run of bytes, by which it is looked up: type, metadata, rules, the number of references, each with its name,
// subject and version, and the text. Numbers have four bytes, and the other parts end with a NUL.
static void put_part(struct sbuf *out, const char *text)
{
    sbuf_append(out, text ? text : "", text ? strlen(text) + 1 : 1);
}

static void flatten(const struct registry_content *c, struct sbuf *out)
{
    put_part(out, c->type);
    put_part(out, c->metadata);
    put_part(out, c->rules);
    sbuf_append(out, &c->references_n, sizeof(c->references_n));
    for (uint32_t i = 0; i < c->references_n; i++) {
        put_part(out, c->references[i].name);
        put_part(out, c->references[i].subject);
        sbuf_append(out, &c->references[i].version, sizeof(c->references[i].version));
    }
    sbuf_append(out, c->text, c->text_n);
    must_have(out->failed ? NULL : out->data);
}

static const char *next_part(const char **at)
{
    const char *part = *at;
    *at += strlen(part) + 1;
    return part;
}

// Makes `to`, whose references are allocated, point into the flattened copy of `from`.
static void point_into(struct registry_content *to, const struct registry_content *from, const char *at)
{
    to->type = next_part(&at);
    const char *metadata = next_part(&at), *rules = next_part(&at);
    to->metadata = from->metadata ? metadata : NULL;
    to->rules = from->rules ? rules : NULL;
    to->references_n = from->references_n;
    at += sizeof(to->references_n);
    for (uint32_t i = 0; i < from->references_n; i++) {
        to->references[i].name = next_part(&at);
        to->references[i].subject = next_part(&at);
        to->references[i].version = from->references[i].version;
        at += sizeof(to->references[i].version);
    }
    to->text = at;
    to->text_n = from->text_n;
}

static struct registry_schema *find_flattened(const struct registry_store *s, const struct sbuf *flat)
{
    struct registry_schema *schema;
    HASH_FIND(by_content, s->by_content, flat->data, flat->len, schema);
    return schema;
}

struct registry_schema *registry_find_content(const struct registry_store *s,
                                              const struct registry_content *c)
{
    struct sbuf flat = {0};
    flatten(c, &flat);
    struct registry_schema *schema = find_flattened(s, &flat);
    sbuf_free(&flat);
    return schema;
}

struct registry_schema *registry_find_guid(const struct registry_store *s, const struct sl_uuid *guid)
{
    struct registry_schema *schema;
    struct registry_computed_guid *computed = NULL;
    HASH_FIND(by_guid, s->by_guid, guid, sizeof(*guid), schema);
    if (!schema)
        HASH_FIND(hh, s->by_computed_guid, guid, sizeof(*guid), computed);
    return computed ? computed->schema : schema;
}

struct sl_uuid registry_new_guid(const struct registry_store *s, const struct registry_content *c)
{
    struct sl_uuid guid = registry_content_guid(c);
    return registry_find_guid(s, &guid) ? registry_content_legacy_guid(c) : guid;
}

static void add_computed_guids(struct registry_store *s, struct registry_schema *schema)
{
    struct registry_computed_guid *g = schema->computed = allocate(s, REGISTRY_COMPUTED_GUIDS * sizeof(*g));
    g[0].guid = registry_content_guid(&schema->content);
    g[1].guid = registry_content_legacy_guid(&schema->content);
    for (; g < schema->computed + REGISTRY_COMPUTED_GUIDS; g++) {
        g->schema = schema;
        HASH_ADD(hh, s->by_computed_guid, guid, sizeof(g->guid), g);
    }
}

static void drop_computed_guids(struct registry_store *s, struct registry_schema *schema)
{
    for (int i = 0; i < REGISTRY_COMPUTED_GUIDS; i++) {
        SL_ASSERT(s->by_computed_guid);
        HASH_DELETE(hh, s->by_computed_guid, &schema->computed[i]);
    }
    discard(s, schema->computed, REGISTRY_COMPUTED_GUIDS * sizeof(*schema->computed));
    schema->computed = NULL;
}

static struct registry_schema *add_schema(struct registry_store *s, const struct version_record *r,
                                          const struct sbuf *flat)
{
    size_t head =
        sizeof(struct registry_schema) + r->content.references_n * sizeof(struct registry_reference);
    struct registry_schema *schema = allocate(s, head + flat->len + 1);
    char *bytes = memcpy((char *)schema + head, flat->data, flat->len);
    schema->bytes = head + flat->len + 1;
    schema->content.references = (struct registry_reference *)(schema + 1);
    point_into(&schema->content, &r->content, bytes);
    schema->guid = sl_uuid_is_zero(&r->guid) ? registry_content_guid(&r->content) : r->guid;
    list_init(&schema->versions);
    HASH_ADD_KEYPTR(by_content, s->by_content, bytes, flat->len, schema);
    HASH_ADD(by_guid, s->by_guid, guid, sizeof(schema->guid), schema);
    if (r->content.metadata || r->content.rules)
        add_computed_guids(s, schema);
    return schema;
}

static struct registry_schema *schema_of(struct registry_store *s, const struct version_record *r)
{
    struct sbuf flat = {0};
    flatten(&r->content, &flat);
    struct registry_schema *schema = find_flattened(s, &flat);
    if (!schema)
        schema = add_schema(s, r, &flat);
    sbuf_free(&flat);
    return schema;
}

struct registry_schema *registry_schema_hold(struct registry_schema *schema)
{
    schema->holders++;
    return schema;
}

void registry_schema_release(struct registry_schema *schema)
{
    if (!--schema->holders)
        free(schema);
}

// ---- contexts and ids ------------------------------------------------------------------------------------------------
struct registry_context *registry_find_context(const struct registry_store *s, const char *subject)
{
    struct registry_context *c;
    HASH_FIND(hh, s->contexts, subject, registry_prefix_length(subject), c);
    return c;
}

static struct registry_context *context_of(struct registry_store *s, const char *subject)
{
    struct registry_context *c = registry_find_context(s, subject);
    size_t n = registry_prefix_length(subject);
    if (c)
        return c;
    c = allocate(s, sizeof(*c) + n + 1);
    memcpy(c->prefix, subject, n);
    HASH_ADD_KEYPTR(hh, s->contexts, c->prefix, n, c);
    return c;
}

bool registry_context_exists(const struct registry_context *c)
{
    return c && (!*c->prefix || c->ids || c->keys);
}

void registry_store_put_context(struct registry_store *s, const char *prefix, struct record_bytes key)
{
    struct registry_context *c = context_of(s, prefix);
    if (key.len < 0)
        forget_keys(s, &c->keys);
    else
        remember_key(s, &c->keys, key);
}

void registry_store_take_id(struct registry_store *s, const char *subject, int32_t id)
{
    int32_t *highest = subject ? &context_of(s, subject)->highest : &s->highest_anywhere;
    *highest = SL_MAX(*highest, id);
}

int32_t registry_highest_id(const struct registry_store *s, const char *subject)
{
    const struct registry_context *c = registry_find_context(s, subject);
    return SL_MAX(c ? c->highest : 0, s->highest_anywhere);
}

struct registry_id *registry_find_id(const struct registry_context *c, int32_t id)
{
    struct registry_id *found = NULL;
    if (c)
        HASH_FIND(hh, c->ids, &id, sizeof(id), found);
    return found;
}

// ---- subjects --------------------------------------------------------------------------------------------------------
struct registry_subject *registry_find_subject(const struct registry_store *s, const char *name)
{
    struct registry_subject *subject;
    HASH_FIND(hh, s->subjects, name, strlen(name), subject);
    return subject;
}

static struct registry_subject *subject_of(struct registry_store *s, const char *name)
{
    struct registry_subject *subject = registry_find_subject(s, name);
    size_t n = strlen(name);
    if (subject)
        return subject;
    subject = allocate(s, sizeof(*subject) + n + 1);
    memcpy(subject->name, name, n + 1);
    subject->context = context_of(s, name);
    HASH_ADD_KEYPTR(hh, s->subjects, subject->name, n, subject);
    return subject;
}

static void drop_if_empty(struct registry_store *s, struct registry_subject *subject)
{
    for (int i = 0; i < REGISTRY_SLOTS; i++)
        if (subject->slots[i].keys)
            return;
    if (subject->versions_n)
        return;
    HASH_DELETE(hh, s->subjects, subject);
    free(subject->versions);
    discard(s, subject, sizeof(*subject) + strlen(subject->name) + 1);
}

static void set_text(struct registry_store *s, char **to, const char *text)
{
    if (*to)
        discard(s, *to, strlen(*to) + 1);
    *to = text ? memcpy(allocate(s, strlen(text) + 1), text, strlen(text) + 1) : NULL;
}

void registry_store_put_slot(struct registry_store *s, const char *subject, enum registry_slot slot,
                             const char *text, struct record_bytes key)
{
    struct registry_subject *to = subject_of(s, subject);
    set_text(s, &to->slots[slot].text, text);
    remember_key(s, &to->slots[slot].keys, key);
}

static void empty_slot(struct registry_store *s, struct registry_subject *subject, enum registry_slot slot)
{
    set_text(s, &subject->slots[slot].text, NULL);
    forget_keys(s, &subject->slots[slot].keys);
}

void registry_store_drop_slot(struct registry_store *s, const char *subject, enum registry_slot slot)
{
    struct registry_subject *from = registry_find_subject(s, subject);
    if (!from)
        return;
    empty_slot(s, from, slot);
    drop_if_empty(s, from);
}

// ---- versions --------------------------------------------------------------------------------------------------------
// The index of the first version that is not below `number`.
static uint32_t place_of(const struct registry_subject *subject, int32_t number)
{
    return SL_LOWER_BOUND(uint32_t, i, subject->versions_n, subject->versions[i]->number < number);
}

struct registry_version *registry_find_version(const struct registry_subject *subject, int32_t number,
                                               bool deleted)
{
    if (!subject)
        return NULL;
    if (number != REGISTRY_LATEST) {
        uint32_t at = place_of(subject, number);
        struct registry_version *v = at < subject->versions_n ? subject->versions[at] : NULL;
        return v && v->number == number && (deleted || !v->deleted) ? v : NULL;
    }
    for (uint32_t i = subject->versions_n; i--;)
        if (deleted || !subject->versions[i]->deleted)
            return subject->versions[i];
    return NULL;
}

static void attach(struct registry_store *s, struct registry_version *v, const struct version_record *r)
{
    struct registry_context *c = v->subject->context;
    struct registry_id *id = registry_find_id(c, r->id);
    v->id = r->id;
    v->schema = registry_schema_hold(schema_of(s, r));
    list_push_back(&v->schema->versions, &v->of_schema);
    if (!id) {
        id = allocate(s, sizeof(*id));
        id->id = r->id;
        list_init(&id->versions);
        HASH_ADD(hh, c->ids, id, sizeof(id->id), id);
    }
    list_push_back(&id->versions, &v->of_id);
    s->ambiguous += !registry_contents_alike(&registry_id_schema(id)->content, &v->schema->content);
}

static void detach(struct registry_store *s, struct registry_version *v)
{
    struct registry_id *id = registry_find_id(v->subject->context, v->id);
    list_remove(&v->of_id);
    if (list_empty(&id->versions)) {
        HASH_DELETE(hh, v->subject->context->ids, id);
        discard(s, id, sizeof(*id));
    }
    list_remove(&v->of_schema);
    if (list_empty(&v->schema->versions)) {
        HASH_DELETE(by_content, s->by_content, v->schema);
        HASH_DELETE(by_guid, s->by_guid, v->schema);
        if (v->schema->computed)
            drop_computed_guids(s, v->schema);
        s->bytes -= v->schema->bytes + OVERHEAD;
    }
    registry_schema_release(v->schema);
}

static struct registry_version *add_version(struct registry_store *s, struct registry_subject *subject,
                                            int32_t number)
{
    struct registry_version *v = allocate(s, sizeof(*v));
    uint32_t at = place_of(subject, number);
    *v = (struct registry_version){.subject = subject, .number = number};
    MUST_ROOM(subject->versions, subject->versions_n, subject->versions_cap);
    memmove(subject->versions + at + 1, subject->versions + at, (subject->versions_n++ - at) * sizeof(v));
    s->versions++;
    return subject->versions[at] = v;
}

void registry_store_put_version(struct registry_store *s, const char *subject, const struct version_record *r,
                                struct record_bytes key)
{
    struct registry_subject *to = subject_of(s, subject);
    struct registry_version *v = registry_find_version(to, r->number, true);
    // A soft deletion repeats the content. The version then keeps its place among those of its id.
    if (!v || v->id != r->id || v->schema != registry_find_content(s, &r->content)) {
        if (v) {
            s->ambiguous += v->id == r->id && !registry_contents_alike(&v->schema->content, &r->content);
            detach(s, v);
        } else {
            v = add_version(s, to, r->number);
        }
        attach(s, v, r);
    }
    v->time = r->time;
    v->deleted = r->deleted;
    remember_key(s, &v->keys, key);
    registry_store_take_id(s, subject, r->id);
}

static void remove_version(struct registry_store *s, struct registry_version *v)
{
    struct registry_subject *from = v->subject;
    uint32_t at = place_of(from, v->number);
    memmove(from->versions + at, from->versions + at + 1, (--from->versions_n - at) * sizeof(v));
    detach(s, v);
    forget_keys(s, &v->keys);
    discard(s, v, sizeof(*v));
    s->versions--;
}

void registry_store_drop_version(struct registry_store *s, const char *subject, int32_t number)
{
    struct registry_subject *from = registry_find_subject(s, subject);
    struct registry_version *v = registry_find_version(from, number, true);
    if (!v)
        return;
    remove_version(s, v);
    drop_if_empty(s, from);
}

void registry_each_referrer(const struct registry_store *s, const char *subject,
                            bool (*each)(void *arg, const struct registry_version *referrer, int32_t number),
                            void *arg)
{
    struct arena a;
    bool more = true;
    arena_init(&a, 0);
    for (const struct registry_subject *from = s->subjects; from && more; from = from->hh.next) {
        for (uint32_t i = 0; i < from->versions_n && more; i++) {
            const struct registry_content *c = &from->versions[i]->schema->content;
            for (uint32_t k = 0; k < c->references_n && more; k++)
                if (!strcmp(registry_name_beside(from->name, c->references[k].subject, &a), subject))
                    more = each(arg, from->versions[i], c->references[k].version);
            arena_reset(&a);
        }
    }
    arena_free(&a);
}

// ---- the whole store -------------------------------------------------------------------------------------------------
void registry_store_clear(struct registry_store *s)
{
    for (struct registry_subject *subject; (subject = s->subjects);) {
        while (subject->versions_n)
            remove_version(s, subject->versions[subject->versions_n - 1]);
        for (enum registry_slot i = 0; i < REGISTRY_SLOTS; i++)
            empty_slot(s, subject, i);
        drop_if_empty(s, subject);
    }
    for (struct registry_context *c = s->contexts; c; c = c->hh.next)
        forget_keys(s, &c->keys);
    s->unreadable = s->ignored = s->ambiguous = 0;
}

void registry_store_free(struct registry_store *s)
{
    registry_store_clear(s);
    for (struct registry_context *c; (c = s->contexts);) {
        HASH_DELETE(hh, s->contexts, c);
        discard(s, c, sizeof(*c) + strlen(c->prefix) + 1);
    }
    SL_ASSERT(!s->bytes && !s->versions);
    s->highest_anywhere = 0;
}
