// This file reads records into the store. See records.h; records_write.c makes them.
#include "tools/registry/store/records.h"

#include <ctype.h>
#include <stdio.h>

#include "engine/base/must.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/store_private.h"

struct reading {
    struct registry_store *store;
    int64_t time;
    struct record_bytes key_bytes;
    const struct json *key, *value; // `value` NULL: a tombstone
    const char *subject;            // the key's; "" if it has none
    struct arena *arena;
};

static bool read_schema(const struct reading *r)
{
    struct version_record v = {.time = r->time, .deleted = registry_member_is_true(r->value, "deleted")};
    if (registry_name_is_context(r->subject) || !registry_member_int(r->key, "version", 1, &v.number))
        return false;
    if (!r->value) {
        registry_store_drop_version(r->store, r->subject, v.number);
        return true;
    }
    if (!registry_member_int(r->value, "id", 0, &v.id) ||
        registry_content_read(r->value, r->arena, &v.content))
        return false;
    if (!registry_guid_read(registry_member_text(r->value, "guid"), &v.guid))
        v.guid = (struct sl_uuid){0};
    registry_store_put_version(r->store, r->subject, &v, r->key_bytes);
    return true;
}

static void set_slot(const struct reading *r, enum registry_slot slot, const char *text)
{
    if (r->value)
        registry_store_put_slot(r->store, r->subject, slot, text, r->key_bytes);
    else
        registry_store_drop_slot(r->store, r->subject, slot);
}

static bool read_config(const struct reading *r)
{
    const char *text = registry_print(r->value, r->arena);
    set_slot(r, REGISTRY_CONFIG, text ? text : "{}");
    return true;
}

static bool read_mode(const struct reading *r)
{
    const char *mode = registry_member_text(r->value, "mode");
    if (r->value && !mode)
        return false;
    set_slot(r, REGISTRY_MODE, mode);
    return true;
}

static bool read_deletion(const struct reading *r)
{
    int32_t up_to = 0;
    if (r->value && !registry_member_int(r->value, "version", 0, &up_to))
        return false;
    const struct registry_subject *subject = registry_find_subject(r->store, r->subject);
    for (uint32_t i = 0; subject && i < subject->versions_n; i++)
        subject->versions[i]->deleted |= subject->versions[i]->number <= up_to;
    set_slot(r, REGISTRY_DELETION, NULL);
    return true;
}

// The name is a copy, because the subject goes with its last version.
static void drop_deleted(struct registry_store *s, const char *name)
{
    const struct registry_subject *subject = registry_find_subject(s, name);
    for (uint32_t i = subject ? subject->versions_n : 0; i--;)
        if (subject->versions[i]->deleted)
            registry_store_drop_version(s, name, subject->versions[i]->number);
}

static bool read_clearing(const struct reading *r)
{
    size_t n = strlen(r->subject);
    bool whole_context = n == registry_prefix_length(r->subject);
    for (struct registry_subject *s = r->value ? r->store->subjects : NULL, *next; s; s = next) {
        next = s->hh.next;
        if (whole_context ? !strcmp(s->context->prefix, r->subject) : !strcmp(s->name, r->subject))
            drop_deleted(r->store, must_have(arena_strndup(r->arena, s->name, strlen(s->name))));
    }
    return true;
}

static bool read_context(const struct reading *r)
{
    const char *name = registry_member_text(r->key, "context");
    if (!name || *name != '.' || strchr(name, ':'))
        return false;
    char *prefix = must_array(r->arena, strlen(name) + 3, 1);
    (void)sprintf(prefix, ":%s:", name);
    registry_store_put_context(r->store, registry_name_normalize(prefix, r->arena),
                               r->value ? r->key_bytes : RECORD_NULL);
    return true;
}

static bool read_noop(const struct reading *r)
{
    int32_t id;
    size_t n = strlen(REGISTRY_HIGHEST_ID);
    if (!r->value || strncmp(r->subject, REGISTRY_HIGHEST_ID, n) != 0)
        return true;
    if (!registry_member_int(r->value, "id", 0, &id))
        return false;
    registry_store_take_id(r->store, r->subject + n, id);
    return true;
}

static bool read_by_type(const struct reading *r)
{
    static const struct {
        const char *type;
        bool (*read)(const struct reading *r);
    } readers[] = {{"SCHEMA", read_schema},
                   {"CONFIG", read_config},
                   {"MODE", read_mode},
                   {"DELETE_SUBJECT", read_deletion},
                   {"CLEAR_SUBJECT", read_clearing},
                   {"CONTEXT", read_context},
                   {"NOOP", read_noop}};
    const char *type = registry_member_text(r->key, "keytype");
    for (size_t i = 0; type && i < SL_ARRAY_LEN(readers); i++)
        if (!strcmp(type, readers[i].type))
            return readers[i].read(r);
    return false;
}

// Records may have been written with an id that another registry could read (R9). A schema's own text does not match, since its
// quotes are escaped.
static void take_ids(struct registry_store *s, const char *subject, struct record_bytes value)
{
    static const char name[] = "\"id\"";
    if (value.len <= 0)
        return;
    const uint8_t *at = value.p, *end = at + value.len;
    while ((at = memmem(at, (size_t)(end - at), name, strlen(name)))) {
        int64_t id = 0;
        for (at += strlen(name); at < end && (*at == ':' || isspace(*at));)
            at++;
        for (; at < end && isdigit(*at) && id <= INT32_MAX; at++)
            id = id * 10 + (*at - '0');
        if (id <= INT32_MAX)
            registry_store_take_id(s, subject, (int32_t)id);
    }
}

static const struct json *parse_object(struct record_bytes bytes, struct arena *a)
{
    char err[128];
    const struct json *j =
        bytes.len > 0 ? json_parse((const char *)bytes.p, (size_t)bytes.len, a, err, sizeof(err)) : NULL;
    return j && j->type == JSON_OBJECT ? j : NULL;
}

// Redpanda's writers race by writing. The record that is not at the offset in its key has lost. Tombstones repeat an older key.
static bool has_lost_race(const struct reading *r, int64_t offset)
{
    const struct json *seq = registry_member(r->key, "seq");
    int64_t expected;
    return r->value && seq && json_int(seq, 0, INT64_MAX, &expected) && expected != offset;
}

void registry_record_apply(struct registry_store *s, int64_t offset, int64_t time, struct record_bytes key,
                           struct record_bytes value)
{
    struct arena parsed, work;
    arena_init(&parsed, registry_parse_limit((size_t)SL_MAX(key.len, 0) + (size_t)SL_MAX(value.len, 0)));
    arena_init(&work, 0);
    struct reading r = {.store = s, .time = time, .key_bytes = key, .arena = &work};
    r.key = parse_object(key, &parsed);
    r.value = parse_object(value, &parsed);
    const char *subject = registry_member_text(r.key, "subject");
    r.subject = subject ? registry_name_normalize(subject, &work) : "";
    bool sound = r.key && (r.value || value.len < 0) && (subject || !registry_member(r.key, "subject"));
    bool lost = sound && has_lost_race(&r, offset);
    if (lost || !sound || !read_by_type(&r)) {
        ++*(lost ? &s->ignored : &s->unreadable);
        take_ids(s, subject ? r.subject : NULL, value);
    }
    arena_free(&parsed);
    arena_free(&work);
}
