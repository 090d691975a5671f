// `sluice produce` turns lines, JSON or a whole file into records.
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tools/access/retention.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/schema.h"
#include "tools/cli/encoding.h"
#include "tools/cli/format.h"
#include "engine/base/json.h"
#include "engine/base/must.h"
#include "tools/cli/lines.h"
#include "proto/message_json.h"
#include "tools/cli/progress.h"
#include "tools/cli/commands/topic.h"
#include "engine/client/writer.h"
#include "tools/schema/client/decoder.h"
#include "tools/schema/client/frame.h"
#include "tools/schema/client/sample.h"

enum { HEADERS_MAX = 256, SAMPLE_MS = 5000, DOCUMENT_LINE_MAX = 1 << 16 };

struct producing {
    struct cli *c;
    struct writer w;
    struct lines in;
    const char *file, *separator;
    struct record_bytes key;
    struct record_header headers[HEADERS_MAX];
    size_t headers_n;
    int64_t partition;
    bool null;   // an empty value is none
    bool warned; // of a field that is ignored
    bool begun;  // a line that is not blank was read
    bool split;  // a line had the separator
    bool sampled, repartitions;
    struct schema_use encoded;  // what the topic has schema ids in, until that was reported
    struct schema_use declared; // what it has a subject or a schema file for
    struct encoding encoding;
    bool has_age_limit; // it was read
    int64_t age_limit_ms;
    uint64_t line;
    struct arena arena; // of a line
};

static int64_t now(void)
{
    return reactor_wall_ms(reactor_current());
}

// ---- topics with a schema -----------------------------------------------------------------------------------------------
static bool has_schema(struct decoder *d, const char *topic, bool key)
{
    char subject[DECODER_SUBJECT_MAX], why[256];
    decoder_subject(topic, key, subject);
    enum decoder_found found =
        decoder_find(d, &(struct writing_schema){.subject = subject}, why, sizeof(why));
    return decoder_has_file(d, topic, key) || found == DECODER_FOUND || found == DECODER_UNUSABLE;
}

static void sample(struct producing *p)
{
    struct client *k = p->c->client;
    if (p->sampled || cli_flag(p->c, "yes"))
        return;
    p->sampled = true;
    uint32_t timeout = client_swap_timeout(k, SAMPLE_MS);
    client_swap_timeout(k, SL_MIN(timeout, (uint32_t)SAMPLE_MS));
    p->encoded = schema_use_sample(k, p->w.topic, (int32_t)p->partition);
    const struct client_topic *t = client_topic(k, p->w.topic);
    int32_t leader =
        t && p->partition < t->parts_n && t->parts_n ? t->leaders[SL_MAX(p->partition, (int64_t)0)] : -1;
    if (leader >= 0) // a warning is not worth waiting for brokers that the records do not need
        (void)registry_discover(p->c, leader);
    client_swap_timeout(k, timeout);
    char err[256];
    struct decoder *d =
        decoder_new(&(struct decoder_config){.settings = registry_settings(p->c)}, err, sizeof(err));
    if (!d) {
        cli_warn("the schema registry is not asked: %s", err);
        return;
    }
    p->encoded.values |= p->declared.values = has_schema(d, p->w.topic, false);
    p->encoded.keys |= p->declared.keys = has_schema(d, p->w.topic, true);
    decoder_free(d);
}

static bool is_plain(struct record_bytes b, bool key, const struct record_header *headers, size_t n)
{
    for (size_t i = 0; i < n; i++)
        if (decoder_is_id_header(headers[i].key, key))
            return false;
    return b.len >= 0 && !frame_has_id(b.p, (size_t)b.len);
}

// A topic or an input may have records of both kinds on purpose. That gets a warning, and needs no confirmation.
static bool may_be_plain(struct producing *p, bool key, bool value)
{
    char text[600];
    if (key || value)
        sample(p);
    value &= p->encoded.values;
    if (!value && !(key && p->encoded.keys))
        return true;
    bool mixed = p->w.records || p->w.waiting || (value ? p->encoded.plain_values : p->encoded.plain_keys);
    p->encoded = (struct schema_use){0};
    snprintf(
        text, sizeof(text),
        "the %s in topic %s have schema ids (Avro, Protobuf or JSON Schema), but the input is written "
        "as it is, without one: "
        "consumers that expect the schema will fail at these records; --encode writes JSON with the schema",
        value ? "values" : "keys", p->w.topic);
    // Other binary data, such as a long, may begin like a schema id. That guess is worth a person's time, but fails no script.
    bool declared = value ? p->declared.values : p->declared.keys;
    if (!mixed && (declared || (isatty(STDIN_FILENO) && isatty(STDERR_FILENO))))
        return cli_sure(p->c, "%s", text);
    cli_warn("%s", text);
    return true;
}

static const struct writing_schema *schema_of(const struct producing *p, bool key)
{
    const struct writing_schema *s = key ? &p->encoding.key.schema : &p->encoding.value.schema;
    return s->id ? s : NULL;
}

static int wrong_line(struct producing *p, const char *what)
{
    if (p->line)
        cli_error(p->c, "%s: line %llu: %s", p->file, (unsigned long long)p->line, what);
    else
        cli_error(p->c, "%s: %s", p->file, what);
    return -EINVAL;
}

// A header with the id of the schema that a record had before would override the new one.
static size_t drop_old_ids(const struct producing *p, const struct record_header *headers, size_t n,
                           struct record_header *kept)
{
    size_t kept_n = 0;
    for (size_t i = 0; i < n; i++)
        if (!(schema_of(p, true) && decoder_is_id_header(headers[i].key, true)) &&
            !(schema_of(p, false) && decoder_is_id_header(headers[i].key, false)))
            kept[kept_n++] = headers[i];
    return kept_n;
}

static int add(struct producing *p, int64_t partition, int64_t time, struct record_bytes key,
               struct record_bytes value, const struct record_header *headers, size_t n)
{
    char why[1024];
    struct record_header kept[HEADERS_MAX];
    if (!encoding_run(&p->encoding, true, &key, why, sizeof(why)) ||
        !encoding_run(&p->encoding, false, &value, why, sizeof(why)))
        return wrong_line(p, why);
    n = drop_old_ids(p, headers, n, kept);
    if (!may_be_plain(p, is_plain(key, true, kept, n), is_plain(value, false, kept, n)))
        return -ECANCELED;
    return writer_add(&p->w, (int32_t)partition, time, key, value, kept, n);
}

// ---- one line -----------------------------------------------------------------------------------------------------------
static bool is_blank(const char *s, size_t n)
{
    while (n && (s[n - 1] == ' ' || s[n - 1] == '\t' || s[n - 1] == '\r'))
        n--;
    return n == 0;
}

// -K '\t' is a tab, unless the first line has a backslash and a t before any tab.
static void choose_separator(struct producing *p, const char *s, size_t n)
{
    char *plain = arena_alloc(&p->c->arena, strlen(p->separator) + 1);
    const char *literal = memmem(s, n, p->separator, strlen(p->separator));
    if (format_unescape(p->separator, plain) &&
        memmem(s, literal ? (size_t)(literal - s) : n, plain, strlen(plain)))
        p->separator = plain;
}

static int add_text(struct producing *p, const char *s, size_t n)
{
    struct record_bytes key = p->key, value;
    if (p->separator && !p->split)
        choose_separator(p, s, n);
    const char *cut = p->separator ? memmem(s, n, p->separator, strlen(p->separator)) : NULL;
    if (p->separator && !cut && is_blank(s, n))
        return 0;
    if (p->separator && !cut) {
        cli_error(p->c, "%s: line %llu has no \"%s\" between key and value", p->file,
                  (unsigned long long)p->line, p->separator);
        return -EINVAL;
    }
    if (cut) {
        p->split = true;
        key = record_bytes_make(s, (size_t)(cut - s));
        n -= (size_t)(cut - s) + strlen(p->separator);
        s = cut + strlen(p->separator);
    }
    value = p->null && !n ? RECORD_NULL : record_bytes_make(s, n);
    return add(p, p->partition, now(), key, value, p->headers, p->headers_n);
}

// A member's text, an object or array as it is written, or its bytes from NAME_base64; null without either. False: it is of another type.
static bool json_bytes(struct producing *p, const struct json *j, const char *name, struct record_bytes *out)
{
    char base64[32];
    const struct json *m = json_member(j, name);
    *out = RECORD_NULL;
    if (m && m->type == JSON_STRING) {
        *out = record_bytes_make(m->text, m->text_n);
        return true;
    }
    if (m && (m->type == JSON_OBJECT || m->type == JSON_ARRAY)) {
        *out = record_bytes_make(m->source, m->source_n);
        return true;
    }
    if (m && m->type != JSON_NULL)
        return false;
    snprintf(base64, sizeof(base64), "%s_base64", name);
    m = json_member(j, base64);
    return !m || m->type == JSON_NULL || message_read_base64(m, &p->arena, &out->p, &out->len);
}

// For a key or value that is encoded, what `sluice consume --decode` has printed counts before its bytes. Any JSON value will do.
static bool json_part(struct producing *p, const struct json *j, bool key, struct record_bytes *out)
{
    const struct json *decoded = json_member(j, key ? "key_decoded" : "value_decoded"),
                      *m = json_member(j, key ? "key" : "value");
    struct sbuf text = {0};
    if (!schema_of(p, key) || (!decoded && (!m || m->type == JSON_NULL || m->type == JSON_STRING)))
        return json_bytes(p, j, key ? "key" : "value", out);
    schema_put_json(&text, decoded ? decoded : m);
    *out = record_bytes_make(must_have(arena_strndup(&p->arena, sbuf_cstr(&text), text.len)), text.len);
    sbuf_free(&text);
    return true;
}

static int json_headers(struct producing *p, const struct json *j, struct record_header *h, size_t *n)
{
    const struct json *list = json_member(j, "headers");
    memcpy(h, p->headers, p->headers_n * sizeof(*h));
    *n = p->headers_n;
    if (!list || list->type == JSON_NULL)
        return 0;
    if (list->type != JSON_ARRAY && list->type != JSON_OBJECT)
        return wrong_line(p, "headers must be an array of {\"key\":..,\"value\":..}, or an object");
    if (*n + list->items_n > HEADERS_MAX)
        return wrong_line(p, "at most 256 headers per record are supported");
    for (uint32_t i = 0; i < list->items_n; i++) {
        const struct json *one = &list->items[i];
        bool ok = true;
        if (list->type == JSON_OBJECT) {
            h[*n].key = record_bytes_make(one->name, one->name_n);
            h[*n].value = one->type == JSON_STRING ? record_bytes_make(one->text, one->text_n) : RECORD_NULL;
            ok = one->type == JSON_STRING || one->type == JSON_NULL;
        } else {
            ok = one->type == JSON_OBJECT && json_bytes(p, one, "key", &h[*n].key) &&
                 json_bytes(p, one, "value", &h[*n].value) && h[*n].key.len >= 0;
        }
        if (!ok)
            return wrong_line(p, "a header must have a key, and a string or null as its value");
        ++*n;
    }
    return 0;
}

// What `sluice consume --decode` and the console's export print beside a key's or value's bytes. Without those it would be lost.
static bool describes_bytes(const struct json *j, const char *name)
{
    if (!strcmp(name, "key_decoded") || !strcmp(name, "key_error"))
        return json_member(j, "key") || json_member(j, "key_base64");
    if (!strcmp(name, "value_decoded") || !strcmp(name, "value_error"))
        return json_member(j, "value") || json_member(j, "value_base64");
    return false;
}

// The first field that has no meaning here; NULL: none.
static const char *unknown_field(const struct producing *p, const struct json *j)
{
    static const char *const known[] = {"topic",      "partition", "offset",       "timestamp", "key",
                                        "key_base64", "value",     "value_base64", "headers"};
    for (uint32_t i = 0; i < j->items_n; i++) {
        size_t k = 0;
        while (k < SL_ARRAY_LEN(known) && strcmp(known[k], j->items[i].name) != 0)
            k++;
        bool key = !strcmp(j->items[i].name, "key_decoded"),
             decoded = key || !strcmp(j->items[i].name, "value_decoded");
        if (k == SL_ARRAY_LEN(known) && !(decoded && schema_of(p, key)) &&
            !describes_bytes(j, j->items[i].name))
            return j->items[i].name;
    }
    return NULL;
}

// Other JSON has no value, and would become a tombstone.
static int check_fields(struct producing *p, const struct json *j)
{
    char text[400];
    const char *unknown = unknown_field(p, j);
    if (!unknown)
        return 0;
    if (json_member(j, "value") || json_member(j, "value_base64") ||
        (schema_of(p, false) && json_member(j, "value_decoded"))) {
        if (!p->warned)
            cli_warn("%s: line %llu: unknown fields such as \"%s\" are ignored; without --jsonl each line is "
                     "sent unchanged",
                     p->file, (unsigned long long)p->line, unknown);
        p->warned = true;
        return 0;
    }
    snprintf(text, sizeof(text), "has no \"value\", and the unknown field \"%.60s\": %s", unknown,
             json_member(j, "payload")
                 ? "convert kcat's output with jq -c '{key, value: .payload, timestamp: .ts}'"
                 : "omit --jsonl to send each line unchanged as a value");
    return wrong_line(p, text);
}

static int wrong_partition(struct producing *p, int64_t partition)
{
    char text[500];
    (void)snprintf(text, sizeof(text),
                   "topic %s has no partition %lld, only %d: pass --repartition to place the records by "
                   "their keys, or add partitions",
                   p->w.topic, (long long)partition, p->w.parts_n);
    return wrong_line(p, text);
}

// The broker would acknowledge such a record, and then delete it with its segment.
static int check_age(struct producing *p, int64_t time)
{
    static const int64_t SECONDS_MAX = INT64_C(10000000000); // in the year 2286, and as milliseconds in 1970
    char text[1200];
    if (cli_flag(p->c, "yes"))
        return 0;
    if (!p->has_age_limit)
        p->age_limit_ms = retention_read_age_limit(p->c->client, p->w.topic, &p->c->arena);
    p->has_age_limit = true;
    if (!retention_has_expired(p->age_limit_ms, time, now()))
        return 0;
    (void)snprintf(
        text, sizeof(text),
        "timestamp %lld%s is older than retention.ms=%lld of topic %s, so the record may be deleted "
        "at once. To keep it, first run `sluice topic alter %s retention.ms=-1`, or use `sluice "
        "copy`, which creates a topic with its source's settings; --yes accepts the loss",
        (long long)time, time < SECONDS_MAX ? " (it must be in milliseconds, not seconds)" : "",
        (long long)p->age_limit_ms, p->w.topic, p->w.topic);
    return wrong_line(p, text);
}

// As `sluice consume --json` prints them; the offset is not kept.
static int add_json(struct producing *p, const char *s, size_t n)
{
    char err[256];
    struct record_header headers[HEADERS_MAX];
    struct record_bytes key, value;
    size_t headers_n;
    int64_t partition = p->partition, time = -1;
    arena_reset(&p->arena);
    const struct json *j = json_parse(s, n, &p->arena, err, sizeof(err)), *m;
    if (!j || j->type != JSON_OBJECT)
        return wrong_line(
            p,
            j ? "must be an object with value, and optionally key, headers, partition and timestamp" : err);
    if (check_fields(p, j))
        return -EINVAL;
    if (!json_part(p, j, true, &key) || !json_part(p, j, false, &value))
        return wrong_line(p, "key and value must be strings, objects, arrays or null; use key_base64 and "
                             "value_base64 for bytes");
    if ((m = json_member(j, "partition")) && m->type != JSON_NULL && p->partition < 0 &&
        !json_int(m, 0, INT32_MAX, &partition))
        return wrong_line(p, "partition must be a number");
    if ((m = json_member(j, "timestamp")) && m->type != JSON_NULL && !json_int(m, -1, INT64_MAX, &time))
        return wrong_line(p, "timestamp must be a number of milliseconds since the epoch");
    key = key.len < 0 ? p->key : key;
    if (p->partition < 0 && partition >= 0 &&
        p->repartitions) // without a key, the records of a partition stay in order
        partition = key.len < 0 ? partition % p->w.parts_n : -1;
    if (p->partition < 0 && partition >= p->w.parts_n)
        return wrong_partition(p, partition);
    int rc = time < 0 ? 0 : check_age(p, time);
    rc = rc ? rc : json_headers(p, j, headers, &headers_n);
    return rc ? rc : add(p, partition, time < 0 ? now() : time, key, value, headers, headers_n);
}

// A file can be read twice, so one that is for a topic with more partitions or a longer retention is refused before any record is
// written.
static int check_file(struct producing *p)
{
    bool any_partition = p->partition >= 0 || p->repartitions;
    struct stat st;
    struct lines in;
    const char *s;
    size_t n;
    int rc = 0;
    if ((any_partition && cli_flag(p->c, "yes")) || p->in.fd == STDIN_FILENO || fstat(p->in.fd, &st) ||
        !S_ISREG(st.st_mode) || lines_open(&in, p->file, p->in.exact))
        return 0;
    while (!rc && lines_next(&in, &s, &n)) {
        char err[64];
        int64_t partition, time;
        p->line++;
        arena_reset(&p->arena);
        const struct json *j = json_parse(s, n, &p->arena, err, sizeof(err));
        if (!j || j->type != JSON_OBJECT)
            continue;
        const struct json *m = json_member(j, "partition");
        if (!any_partition && m && json_int(m, p->w.parts_n, INT32_MAX, &partition))
            rc = wrong_partition(p, partition);
        m = json_member(j, "timestamp");
        if (!rc && m && json_int(m, 0, INT64_MAX, &time))
            rc = check_age(p, time);
    }
    p->line = 0;
    lines_close(&in);
    return rc;
}

// ---- all of it ------------------------------------------------------------------------------------------------------------
// A line that opens a JSON document and does not end it.
static bool begins_document(struct producing *p, const char *s, size_t n)
{
    char err[64], start[3] = "";
    for (size_t i = 0, k = 0; i < n && k < 2; i++)
        if (!is_blank(s + i, 1))
            start[k++] = s[i];
    bool opens = !strcmp(start, "[") || !strcmp(start, "{") || !strcmp(start, "[{") || !strcmp(start, "{\"");
    return opens && n < DOCUMENT_LINE_MAX && !json_parse(s, n, &p->arena, err, sizeof(err));
}

// The first line shows whether the file has a record on each line.
static void check_first(struct producing *p, const char *s, size_t n)
{
    p->begun = true;
    if (begins_document(p, s, n))
        cli_warn("%s: line %llu is not a whole JSON document, but each line is a record: convert formatted "
                 "JSON with jq -c . "
                 "(an array: jq -c '.[]'), or send it as one record with --whole",
                 p->file, (unsigned long long)p->line);
    else if (p->separator && strpbrk(p->separator, ",;") && *s == '"')
        cli_warn("%s: line %llu begins with a quote, but -K does not read CSV's quoting: quotes stay in the "
                 "key and value",
                 p->file, (unsigned long long)p->line);
    else if (!p->in.exact && p->in.over && p->in.at == p->in.len && memchr(s, '\r', n - 1))
        cli_warn("%s: its lines end with carriage returns alone, so all of them are one record: convert it "
                 "with tr '\\r' '\\n'",
                 p->file);
}

static int add_lines(struct producing *p)
{
    bool json = cli_flag(p->c, "jsonl"), typed = p->c->args->rest_n < 2 && isatty(STDIN_FILENO);
    const char *s;
    size_t n;
    int rc = json ? check_file(p) : 0;
    while (!rc) {
        if (!typed)
            progress_show(p->c, p->w.records, 0);
        if (p->w.waiting && lines_waits(&p->in))
            rc = writer_flush(&p->w); // what was typed is there before more is
        if (rc || !lines_next(&p->in, &s, &n))
            return rc;
        p->line++;
        if (!p->begun && !is_blank(s, n))
            check_first(p, s, n);
        if ((json || (schema_of(p, false) && !p->null)) && is_blank(s, n))
            continue;
        rc = json ? add_json(p, s, n) : add_text(p, s, n);
    }
    return rc;
}

static int add_whole(struct producing *p)
{
    const char *s;
    size_t n;
    if (!lines_all(&p->in, &s, &n))
        return 0;
    return add(p, p->partition, now(), p->key, record_bytes_make(s, n), p->headers, p->headers_n);
}

static void warn_of_unused_options(const struct cli *c)
{
    static const char *const pairs[][2] = {{"whole", "jsonl"},
                                           {"whole", "key-separator"},
                                           {"whole", "null"},
                                           {"jsonl", "key-separator"},
                                           {"jsonl", "null"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(pairs); i++)
        if (cli_flag(c, pairs[i][0]) && cli_flag(c, pairs[i][1]))
            cli_warn("--%s has no effect with --%s", pairs[i][1], pairs[i][0]);
}

static bool prepare(struct producing *p, unsigned *codec, int16_t *acks)
{
    struct cli *c = p->c;
    const char *text = cli_option(c, "compress"), *h;
    uint32_t at = 0;
    int found = text ? batch_codec_from_name(text, strlen(text)) : BATCH_CODEC_NONE;
    p->separator = cli_option(c, "key-separator");
    p->null = cli_flag(c, "null");
    p->repartitions = cli_flag(c, "repartition");
    p->key = cli_option(c, "key") ? record_bytes_text(cli_option(c, "key")) : RECORD_NULL;
    *codec = (unsigned)found;
    *acks = -1;
    if (found < 0)
        return !cli_wrong(c, "--compress %s: must be none, gzip, snappy, lz4 or zstd", text);
    text = cli_option(c, "acks");
    if (text && strcmp(text, "all") != 0 && strcmp(text, "1") != 0)
        return !cli_wrong(c, "--acks %s: must be all or 1", text);
    if (text && *text == '1')
        *acks = 1;
    if (p->separator && !*p->separator)
        return !cli_wrong(c, "--key-separator is empty");
    if (!cli_number(c, "partition", 0, INT32_MAX, -1, &p->partition))
        return false;
    while ((h = args_next(c->args, "header", &at))) {
        struct kp_str key, value;
        if (p->headers_n == HEADERS_MAX)
            return !cli_wrong(c, "--header %s: at most %d headers per record are supported", h, HEADERS_MAX);
        if (!cli_pair(c, h, &key, &value))
            return !cli_wrong(c, "--header %s: must be KEY=VALUE", h);
        p->headers[p->headers_n++] = (struct record_header){record_bytes_make(key.p, (size_t)key.n),
                                                            record_bytes_make(value.p, (size_t)value.n)};
    }
    return true;
}

static void finish(struct producing *p, int rc)
{
    struct cli *c = p->c;
    progress_end();
    // What stands before a line that cannot be read is written.
    if (!rc || c->failures)
        rc = writer_flush(&p->w);
    if (p->in.error)
        cli_error(c, "%s: %s", p->file, p->in.error);
    else if (rc)
        cli_error(c, "%s", client_error(c->client));
    if (c->failures && p->w.records)
        cli_error(c, "%llu record%s before the error %s in the topic", (unsigned long long)p->w.records,
                  p->w.records == 1 ? "" : "s", p->w.records == 1 ? "is" : "are");
    if (!c->failures && !c->quiet)
        out_say(&c->out, "%llu record%s written to %s\n", (unsigned long long)p->w.records,
                p->w.records == 1 ? "" : "s", p->w.topic);
}

int produce(struct cli *c)
{
    struct producing p = {.c = c, .file = c->args->rest_n > 1 ? c->args->rest[1] : "standard input"};
    const char *topic = c->args->rest[0];
    unsigned codec;
    int16_t acks;
    if (!prepare(&p, &codec, &acks))
        return CLI_WRONG;
    warn_of_unused_options(c);
    int rc = lines_open(&p.in, c->args->rest[1],
                        cli_flag(c, "exact") || (cli_flag(c, "whole") && !encoding_is_asked_for(c)));
    if (rc)
        return cli_error(c, "%s: %s", p.file, strerror(-rc));
    arena_init(&p.arena, 0);
    int status = encoding_open(&p.encoding, c, topic);
    if (!status && cli_connect(c)) {
        rc = writer_open(&p.w, c->client, topic, codec, acks);
        if (rc == -ENOENT)
            topic_missing(c, topic);
        else if (rc)
            cli_lost(c, rc);
        else
            finish(&p, cli_flag(c, "whole") ? add_whole(&p) : add_lines(&p));
        writer_close(&p.w);
    }
    lines_close(&p.in);
    encoding_close(&p.encoding);
    arena_free(&p.arena);
    return status ? status : cli_status(c);
}
