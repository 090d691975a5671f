// This file makes the records of records.h. Keys are spelled as by Confluent's registry, so that either's records replace the other's.
#include "tools/registry/store/records.h"

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "tools/registry/store/names.h"

static void add(struct registry_batch *b, struct record_bytes key, struct record_bytes value)
{
    b->too_large |= batch_builder_append(&b->builder, b->time, key, value, NULL, 0) != 0;
}

// Frees both texts.
static void add_texts(struct registry_batch *b, struct sbuf *key, struct sbuf *value)
{
    must_have(key->failed || value->failed ? NULL : b);
    add(b, record_bytes_make(key->data, key->len), record_bytes_make(value->data, value->len));
    sbuf_free(key);
    sbuf_free(value);
}

// The key up to its subject, without the closing brace.
static struct sbuf begin_key(const char *type, const char *subject)
{
    struct sbuf key = {0};
    sbuf_printf(&key, "{\"keytype\":\"%s\"", type);
    json_put_text(&key, "subject", *subject ? subject : NULL);
    return key;
}

static void add_of_subject(struct registry_batch *b, const char *type, const char *subject,
                           struct sbuf *value)
{
    struct sbuf key = begin_key(type, subject);
    sbuf_puts(&key, ",\"magic\":0}");
    add_texts(b, &key, value);
}

void registry_record_version(struct registry_batch *b, const char *subject, int32_t number, int32_t id,
                             const struct registry_content *c, const struct sl_uuid *guid, bool deleted)
{
    char guid_text[REGISTRY_GUID_TEXT + 1];
    struct sbuf key = begin_key("SCHEMA", subject), value = {0};
    sbuf_printf(&key, ",\"version\":%d,\"magic\":1}", number);
    registry_guid_print(guid, guid_text);
    json_open(&value, NULL, '{');
    json_put_text(&value, "subject", subject);
    sbuf_printf(&value, ",\"version\":%d,\"id\":%d,\"guid\":\"%s\"", number, id, guid_text);
    registry_content_put(&value, c, false);
    sbuf_printf(&value, ",\"deleted\":%s}", deleted ? "true" : "false");
    add_texts(b, &key, &value);
}

void registry_record_config(struct registry_batch *b, const char *subject, const char *config)
{
    struct sbuf value = {0};
    sbuf_puts(&value, config);
    add_of_subject(b, "CONFIG", subject, &value);
}

void registry_record_mode(struct registry_batch *b, const char *subject, const char *mode)
{
    struct sbuf value = {0};
    json_open(&value, NULL, '{');
    if (*subject)
        json_put_text(&value, "subject", subject);
    json_put_text(&value, "mode", mode);
    sbuf_putc(&value, '}');
    add_of_subject(b, "MODE", subject, &value);
}

void registry_record_subject_deleted(struct registry_batch *b, const char *subject, int32_t up_to)
{
    struct sbuf value = {0};
    json_open(&value, NULL, '{');
    json_put_text(&value, "subject", subject);
    sbuf_printf(&value, ",\"version\":%d}", up_to);
    add_of_subject(b, "DELETE_SUBJECT", subject, &value);
}

void registry_record_context(struct registry_batch *b, const char *subject)
{
    struct sbuf key = {0}, value = {0};
    size_t n = registry_prefix_length(subject) - 2;
    sbuf_puts(&key, "{\"keytype\":\"CONTEXT\",\"tenant\":\"default\",\"context\":");
    text_json(&key, subject + 1, n);
    sbuf_puts(&key, ",\"magic\":0}");
    sbuf_puts(&value, "{\"tenant\":\"default\",\"context\":");
    text_json(&value, subject + 1, n);
    sbuf_putc(&value, '}');
    add_texts(b, &key, &value);
}

void registry_record_highest_id(struct registry_batch *b, const char *subject, int32_t id)
{
    struct sbuf name = {0}, value = {0};
    sbuf_printf(&name, REGISTRY_HIGHEST_ID "%.*s", (int)registry_prefix_length(subject), subject);
    sbuf_printf(&value, "{\"id\":%d}", id);
    add_of_subject(b, "NOOP", must_have(name.data), &value);
    sbuf_free(&name);
}

void registry_record_tombstones(struct registry_batch *b, const struct registry_key *keys)
{
    for (; keys; keys = keys->next)
        add(b, record_bytes_make(keys->bytes, keys->n), RECORD_NULL);
}
