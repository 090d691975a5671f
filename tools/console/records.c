// This file finds a topic's start and end offsets, and reads and searches its records. A read
// does a bounded piece of work and tells where it got to; the page asks for the next piece. So a search can
// be stopped, a live tail goes on where it was after any break, and an export of any size needs the memory of one piece.
#include "tools/console/console_private.h"

#include <errno.h>
#include <string.h>

#include "engine/base/base64.h"
#include "engine/base/must.h"
#include "engine/client/parts.h"
#include "engine/base/kerr.h"
#include "engine/client/reader.h"
#include "tools/console/search.h"
#include "tools/schema/client/record_json.h"

enum {
    RECORDS_MAX = 5000,
    SHOWN = 1024, // bytes of a key, value or header, unless the request says otherwise
    SHOWN_MAX = 1 << 20,
    ANSWER_BYTES = 1 << 20, // no further record beyond it
    SCAN_BYTES = 32 << 20,
    FETCH_BYTES = 1 << 20,
    PLAIN_MAX = 16 << 20,
};

// NULL: refused.
static const char *topic_named(struct exchange *x)
{
    const char *name = x_text(x, "topic");
    if (name && *name && strlen(name) < 256)
        return name;
    x_refuse(x, 400, "topic: must be the name of a topic.");
    return NULL;
}

const struct client_topic *x_topic(struct exchange *x)
{
    const char *name = topic_named(x);
    if (!name)
        return NULL;
    if (client_learn_topics(x->view->client, &name, 1)) {
        x_lost(x);
        return NULL;
    }
    const struct client_topic *t = client_topic(x->view->client, name);
    int16_t error = t ? t->error : KERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (!error)
        return t;
    client_forget_topic(x->view->client, name); // invented names must not add up
    x_refuse(x, error == KERR_TOPIC_AUTHORIZATION_FAILED ? 403 : 404, "%s: %s", kerr_name(error),
             kerr_text(error));
    return NULL;
}

// It tells a topic from an earlier one of the same name.
static void put_id(struct exchange *x, const struct client_topic *t)
{
    json_put_name(&x->out, "id");
    sbuf_putc(&x->out, '"');
    base64_put(&x->out, (const uint8_t *)&t->id, sizeof(t->id));
    sbuf_putc(&x->out, '"');
}

// Replaces each part's error and offset. Partitions without a leader are not waited for. 0 or -errno.
static int list_offsets(struct exchange *x, const struct client_topic *t, struct client_part *parts,
                        uint32_t n, bool committed)
{
    struct client_part *led = must_array(&x->arena, n, sizeof(*led));
    uint32_t led_n = 0;
    for (uint32_t i = 0; i < n; i++) {
        parts[i].error = t->leaders[parts[i].partition] < 0 ? KERR_LEADER_NOT_AVAILABLE : 0;
        if (!parts[i].error)
            led[led_n++] = parts[i];
    }
    int rc = client_list_offsets(x->view->client, led, led_n, committed);
    for (uint32_t i = 0, at = 0; i < n; i++)
        if (!parts[i].error)
            parts[i] = led[at++];
    return rc;
}

void serve_offsets(struct exchange *x)
{
    const struct client_topic *t = x_topic(x);
    if (!t)
        return;
    int64_t time = x_number(x->in, "time", CLIENT_EARLIEST, INT64_MAX, CLIENT_LATEST);
    int32_t n = t->parts_n;
    struct client_part *parts = must_array(&x->arena, (size_t)n, sizeof(*parts));
    for (int32_t i = 0; i < n; i++)
        parts[i] = (struct client_part){.topic = x_text(x, "topic"), .partition = i, .time = time};
    put_id(x, t);
    if (list_offsets(x, t, parts, (uint32_t)n, x_number(x->in, "committed", 0, 1, 0))) {
        x_lost(x);
        return;
    }
    json_open(&x->out, "offsets", '[');
    for (int32_t i = 0; i < n; i++)
        put_count(&x->out, NULL, parts[i].error ? -1 : parts[i].offset);
    sbuf_putc(&x->out, ']');
    json_open(&x->out, "unavailable", '['); // null may also mean that all records are older than `time`
    for (int32_t i = 0; i < n; i++)
        if (parts[i].error)
            put_count(&x->out, NULL, i);
    sbuf_putc(&x->out, ']');
}

// ---- reading ------------------------------------------------------------------------------------------------------------
struct reading {
    struct exchange *x;
    struct reader reader;
    struct search *search;
    int64_t left, shown, scanned, bytes;
    int64_t unread; // records that may match, but whose fields could not be read
    uint64_t until;
    bool exports;
    struct sbuf lines;      // of an export
    int64_t saved, aborted; // its matches: those in `lines`, and those left out
};

// null, or its size and at most `most` bytes of it.
static void put_bytes(struct sbuf *out, const char *name, struct record_bytes b, int64_t most)
{
    json_put_name(out, name);
    if (b.len < 0) {
        sbuf_puts(out, "null");
        return;
    }
    sbuf_printf(out, "{\"size\":%d,\"base64\":\"", b.len);
    base64_put(out, b.p, (size_t)SL_MIN((int64_t)b.len, most));
    sbuf_puts(out, "\"}");
}

static struct record_bytes json_or(const struct decoded *d, struct record_bytes b)
{
    return d->json.len ? record_bytes_make(d->json.data, d->json.len) : b;
}

// Its bytes, and what they decode to or why they do not.
static void put_field(struct sbuf *out, const char *name, struct record_bytes b, const struct decoded *d,
                      int64_t most)
{
    put_bytes(out, name, b, most);
    if (b.len < 0 || out->failed)
        return;
    out->len--; // opens the object again
    if (d->json.len) {
        put_bytes(out, "decoded", json_or(d, b), most);
        json_put_text(out, "format", d->format);
    }
    if (*d->problem)
        json_put_text(out, "problem", d->problem);
    sbuf_putc(out, '}');
}

static void put_record(struct reading *g, const struct reader_record *r, const struct decoded *key,
                       const struct decoded *value)
{
    struct sbuf *out = &g->x->out;
    int64_t shown = g->shown;
    struct record_header h;
    const uint8_t *at = r->r.headers;
    int64_t most = SL_MIN(shown, (int64_t)SHOWN_MAX / CONSOLE_HEADERS_MAX);
    json_open(out, NULL, '{');
    put_count(out, "partition", r->part->partition);
    put_count(out, "offset", r->offset);
    put_count(out, "time", r->timestamp);
    if (r->aborted || (r->transactional && !g->reader.committed))
        json_put_text(out, "transaction", r->aborted ? "aborted" : "pending");
    put_field(out, "key", r->r.key, key, shown);
    put_field(out, "value", r->r.value, value, shown);
    put_count(out, "headerCount", r->r.header_count);
    json_open(out, "headers", '[');
    for (int i = 0; i < CONSOLE_HEADERS_MAX && record_header_next(&r->r, &at, &h); i++) {
        json_open(out, NULL, '{');
        put_bytes(out, "key", h.key, most);
        put_bytes(out, "value", h.value, most);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}

// It may wait for the decoder, and meanwhile be called for another leader's records.
static bool take(void *arg, const struct reader_record *r)
{
    struct reading *g = arg;
    struct console *k = g->x->k;
    struct decoded key = {0}, value = {0};
    struct record shown = r->r;
    decoder_run(k->decoder, x_registry_login(g->x), r->part->topic, &r->r, true, &key);
    decoder_run(k->decoder, x_registry_login(g->x), r->part->topic, &r->r, false, &value);
    shown.key = json_or(&key, r->r.key);
    shown.value = json_or(&value, r->r.value);
    const struct search_undecoded undecoded = {.key = *key.problem && !key.json.len,
                                               .value = *value.problem && !value.json.len};
    enum search_verdict verdict = search_judge(g->search, &shown, undecoded);
    g->scanned++;
    g->bytes += r->r.size;
    g->unread += verdict == SEARCH_UNKNOWN;
    if (verdict == SEARCH_YES && !g->exports) {
        put_record(g, r, &key, &value);
        g->left--;
    } else if (verdict == SEARCH_YES && r->aborted) {
        g->aborted++; // `sluice produce --jsonl` would make it a committed one
    } else if (verdict == SEARCH_YES) {
        record_json(&g->lines, r, &key, &value);
        g->saved++;
    }
    sbuf_free(&key.json);
    sbuf_free(&value.json);
    return g->left > 0 && g->bytes < SCAN_BYTES && g->x->out.len + g->lines.len < ANSWER_BYTES &&
           io_now_ns(reactor_io(k->r)) < g->until + SECOND;
}

static void after_answer(void *arg)
{
    struct reading *g = arg;
    g->reader.stop |= reactor_now(g->x->k->r) >= g->until;
}

static bool take_parts(struct exchange *x, struct reader *r, int32_t partitions)
{
    const struct json *list = json_member(x->in, "parts");
    if (!list || list->type != JSON_ARRAY)
        return false;
    bool *named = arena_zalloc(&x->arena, (size_t)partitions + 1);
    r->parts = arena_array(&x->arena, (size_t)partitions + 1, sizeof(*r->parts));
    SL_ASSERT(named && r->parts);
    for (uint32_t i = 0; i < list->items_n; i++) {
        struct reader_part p = {.topic = x_text(x, "topic"),
                                .partition =
                                    (int32_t)x_number(&list->items[i], "partition", 0, partitions - 1, -1),
                                .at = x_number(&list->items[i], "at", 0, INT64_MAX, -1),
                                .until = x_number(&list->items[i], "until", 0, INT64_MAX, -1)};
        if (p.partition < 0 || p.at < 0 || p.until < 0 || named[p.partition])
            return false;
        named[p.partition] = true;
        r->parts[r->parts_n++] = p;
    }
    return true;
}

// One read at a time holds unpacked batches.
static int run(struct reading *g)
{
    fiber_lock(&g->x->k->reading);
    g->until = reactor_now(g->x->k->r) + 400 * MS;
    int rc = reader_run(&g->reader);
    fiber_unlock(&g->x->k->reading);
    return rc;
}

// A broker names the aborted transactions only to a reader of committed records, whom it serves up to the last stable offset. So that
// much is read first, and then the rest, whose transactions may still be open.
static int run_marking(struct reading *g, const struct client_topic *t)
{
    struct reader *r = &g->reader;
    struct client_part *stable = must_array(&g->x->arena, r->parts_n, sizeof(*stable));
    int64_t *ends = must_array(&g->x->arena, r->parts_n, sizeof(*ends));
    for (uint32_t i = 0; i < r->parts_n; i++)
        stable[i] = (struct client_part){
            .topic = r->parts[i].topic, .partition = r->parts[i].partition, .time = CLIENT_LATEST};
    int rc = list_offsets(g->x, t, stable, r->parts_n, true);
    for (uint32_t i = 0; i < r->parts_n; i++) {
        ends[i] = r->parts[i].until;
        r->parts[i].until = stable[i].error ? 0 : SL_MIN(ends[i], stable[i].offset);
    }
    r->committed = r->takes_aborted = true;
    rc = rc ? rc : run(g);
    for (uint32_t i = 0; i < r->parts_n; i++)
        r->parts[i].until = ends[i];
    r->committed = false;
    return rc ? rc : run(g);
}

static int list_records(struct reading *g, const struct client_topic *t)
{
    struct exchange *x = g->x;
    g->left = x_number(x->in, "limit", 1, RECORDS_MAX, RECORDS_MAX);
    g->shown = x_number(x->in, "bytes", 0, SHOWN_MAX, SHOWN);
    g->reader.committed = x_number(x->in, "committed", 0, 1, 0);
    if (g->left == 1 && search_takes_all(g->search))
        g->reader.fetch_bytes = 1; // a first batch comes whole
    json_open(&x->out, "records", '[');
    int rc = g->reader.committed || !g->shown ? run(g)
                                              : run_marking(g, t); // who asks for no bytes wants only a time
    sbuf_putc(&x->out, ']');
    return rc;
}

static int export_records(struct reading *g)
{
    struct exchange *x = g->x;
    g->left = 1;
    g->reader.committed = g->reader.takes_aborted = true;
    g->reader.reset = READER_NO_RESET;
    int rc = run(g);
    if (rc == -ERANGE)
        (void)client_fail(
            x->view->client, rc,
            "Records were deleted before they could be read. Try again, or start from a later time.");
    if (g->lines.failed)
        rc = client_fail(x->view->client, -ENOMEM, "The console is out of memory.");
    json_put_bytes(&x->out, "lines", sbuf_cstr(&g->lines), (int64_t)g->lines.len);
    put_count(&x->out, "saved", g->saved);
    put_count(&x->out, "aborted", g->aborted);
    sbuf_free(&g->lines);
    return rc;
}

static void read_piece(struct reading *g)
{
    struct exchange *x = g->x;
    g->reader = (struct reader){.client = x->view->client,
                                .take = take,
                                .pause = after_answer,
                                .arg = g,
                                .plain_max = PLAIN_MAX,
                                .fetch_bytes = FETCH_BYTES};
    const struct client_topic *t = x_topic(x);
    if (!t)
        return;
    if (!take_parts(x, &g->reader, t->parts_n)) {
        x_refuse(
            x, 400,
            "parts: must be a list of {partition, at, until}, each partition of the topic at most once.");
        return;
    }
    put_id(x, t);
    if (g->exports ? export_records(g) : list_records(g, t)) {
        x_lost(x);
        return;
    }
    put_count(&x->out, "scanned", g->scanned);
    put_count(&x->out, "bytes", g->bytes);
    put_count(&x->out, "unread", g->unread);
    json_open(&x->out, "next", '[');
    for (uint32_t i = 0; i < g->reader.parts_n; i++)
        put_count(&x->out, NULL, g->reader.parts[i].at);
    sbuf_putc(&x->out, ']');
}

static void serve_piece(struct exchange *x, bool exports)
{
    char err[256];
    struct reading g = {
        .x = x,
        .exports = exports,
        .search = search_new(x_string(x->in, "search"), x_string(x->in, "filter"), err, sizeof(err))};
    if (!g.search) {
        x_refuse(x, 400, "%s", err);
        return;
    }
    read_piece(&g);
    search_free(g.search);
}

void serve_records(struct exchange *x)
{
    serve_piece(x, false);
}

void serve_export(struct exchange *x)
{
    serve_piece(x, true);
}
