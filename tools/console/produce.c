// This file writes one record. Its key and value are JSON if the registry has a schema for them. One that cannot be encoded is written
// as plain text only if the request says "plain", or repeats the refusal's "accept" in "accepted".
#include "tools/console/console_private.h"

#include <errno.h>
#include <string.h>

#include "engine/client/writer.h"
#include "tools/schema/client/sample.h"

struct new_record {
    int32_t partition;
    struct record_bytes key, value;
    struct record_header headers[CONSOLE_HEADERS_MAX];
    uint32_t headers_n;
    struct decoded encoded_key, encoded_value;
    const char *plain; // the parts that could not be encoded, in words; NULL: none
};

// False: it is neither text nor null. Taken for null, a value would delete its key.
static bool bytes_of(const struct json *object, const char *name, struct record_bytes *out)
{
    const struct json *j = json_member(object, name);
    *out = j && j->type == JSON_STRING ? record_bytes_make(j->text, j->text_n) : RECORD_NULL;
    return !j || j->type == JSON_STRING || j->type == JSON_NULL;
}

// False: refused.
static bool read_record(struct exchange *x, int32_t partitions, struct new_record *r)
{
    const struct json *list = json_member(x->in, "headers");
    r->partition = (int32_t)x_number(x->in, "partition", 0, partitions - 1, -1);
    r->headers_n = list ? list->items_n : 0;
    bool ok = bytes_of(x->in, "key", &r->key) && bytes_of(x->in, "value", &r->value) &&
              r->headers_n <= CONSOLE_HEADERS_MAX && (!list || list->type == JSON_ARRAY) &&
              (r->partition >= 0 || !json_member(x->in, "partition"));
    for (uint32_t i = 0; i < r->headers_n && ok; i++)
        ok = bytes_of(&list->items[i], "key", &r->headers[i].key) && r->headers[i].key.len >= 0 &&
             bytes_of(&list->items[i], "value", &r->headers[i].value);
    if (!ok)
        x_refuse(x, 400,
                 "A record has key and value (text or null), up to %d headers {key, value}, and may name a "
                 "partition below %d.",
                 CONSOLE_HEADERS_MAX, partitions);
    return ok;
}

// `has_ids`: the topic's last records have schema ids there. False: it stays plain text, and `objections` has a line that says why.
static bool encode(struct exchange *x, bool key, bool has_ids, struct record_bytes *b,
                   struct decoded *encoded, struct sbuf *objections)
{
    char subject[DECODER_SUBJECT_MAX], why[512];
    struct decoder *d = x->k->decoder;
    const char *topic = x_text(x, "topic"), *what = key ? "keys" : "values",
               *named = key ? NULL : x_text(x, "subject");
    decoder_subject(topic, key, subject);
    struct writing_schema s = {.subject = rest_subject_ok(named) ? named : subject,
                               .login = x_registry_login(x),
                               .message = key ? NULL : x_text(x, "message")};
    if (b->len < 0)
        return true;
    enum decoder_found found = decoder_find(d, &s, why, sizeof(why));
    if (found == DECODER_FOUND && decoder_encode(d, &s, *b, encoded)) {
        *b = record_bytes_make(encoded->json.data, encoded->json.len);
        return true;
    }
    const char *between = objections->len ? "\n" : "";
    if (found == DECODER_FOUND)
        sbuf_printf(
            objections,
            "%sThe %s of this topic have a schema (%.200s, version %d), which this one does not fit: %s",
            between, what, s.subject, s.version, encoded->problem);
    else if (found == DECODER_UNUSABLE || has_ids || s.subject == named || decoder_has_file(d, topic, key))
        sbuf_printf(objections,
                    "%sThe %s of this topic are encoded with a schema, but the console cannot use it: %s. "
                    "Consumers that expect the schema would fail at plain text.",
                    between, what, why);
    else if (found == DECODER_UNKNOWN)
        sbuf_printf(
            objections,
            "%sThe console cannot find out whether the %s of this topic have a schema: %s. Consumers that "
            "expect one would fail at plain text.",
            between, what, why);
    else
        return true;
    sbuf_reset(&encoded->json);
    *encoded->problem = 0;
    return false;
}

// A header with another schema's id would override the one in front of the data.
static void drop_old_ids(struct new_record *r)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < r->headers_n; i++)
        if (!(r->encoded_key.json.len && decoder_is_id_header(r->headers[i].key, true)) &&
            !(r->encoded_value.json.len && decoder_is_id_header(r->headers[i].key, false)))
            r->headers[kept++] = r->headers[i];
    r->headers_n = kept;
}

static bool encode_record(struct exchange *x, struct new_record *r)
{
    struct sbuf objections = {0};
    const char *accepted = x_text(x, "accepted");
    fiber_lock(&x->k->reading);
    struct schema_use use = schema_use_sample(x->view->client, x_text(x, "topic"), r->partition);
    fiber_unlock(&x->k->reading);
    bool value = encode(x, false, use.values, &r->value, &r->encoded_value, &objections),
         key = encode(x, true, use.keys, &r->key, &r->encoded_key, &objections);
    r->plain = key && value ? NULL : key ? "value" : value ? "key" : "key and value";
    if (r->plain && !x_flag(x, "plain") && (!accepted || strcmp(accepted, r->plain) != 0))
        x_ask(x, sbuf_cstr(&objections), r->plain);
    sbuf_free(&objections);
    drop_old_ids(r);
    return x->status == 200;
}

static void put_written(struct sbuf *out, const struct writer *w, const struct new_record *r)
{
    const char *warning = *r->encoded_value.problem ? r->encoded_value.problem : r->encoded_key.problem;
    put_count(out, "partition", w->last_offset < 0 ? -1 : w->last_partition);
    put_count(out, "offset", w->last_offset);
    if (*warning)
        put_text(out, "warning", kp_str_of(warning));
    if (r->plain)
        json_put_text(out, "plain", r->plain);
}

static void write_record(struct exchange *x, const struct new_record *r)
{
    struct writer w;
    int rc = writer_open(&w, x->view->client, x_text(x, "topic"), BATCH_CODEC_NONE, -1);
    bool opened = !rc;
    rc = rc ? rc
            : writer_add(&w, r->partition, reactor_wall_ms(x->k->r), r->key, r->value, r->headers,
                         r->headers_n);
    rc = rc ? rc : writer_flush(&w);
    if (!rc)
        put_written(&x->out, &w, r);
    else if (!opened || rc == -EPROTO || rc == -EMSGSIZE) // it was never sent, or the broker has rejected it
        x_lost(x);
    else
        x_lost_change(x);
    writer_close(&w);
    x_changed(x, "Produce");
}

void serve_produce(struct exchange *x)
{
    struct new_record r = {0};
    const struct client_topic *t = guard_topic(x, x_string(x->in, "topic")) ? x_topic(x) : NULL;
    if (t && read_record(x, t->parts_n, &r) && encode_record(x, &r))
        write_record(x, &r);
    sbuf_free(&r.encoded_key.json);
    sbuf_free(&r.encoded_value.json);
}
