// This file finds a topic's start and end offsets, and reads and searches its records. A read
// does a bounded piece of work and tells where it got to; the page asks for the next piece. So a search can
// be stopped, and a live tail goes on where it was after any break.
#include "tools/console/console_private.h"

#include <string.h>

#include "engine/base/base64.h"
#include "engine/client/parts.h"
#include "engine/base/kerr.h"
#include "engine/client/reader.h"
#include "tools/console/search.h"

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

void serve_offsets(struct exchange *x)
{
    const struct client_topic *t = x_topic(x);
    if (!t)
        return;
    int64_t time = x_number(x->in, "time", CLIENT_EARLIEST, INT64_MAX, CLIENT_LATEST);
    int32_t all = t->parts_n;
    uint32_t n = 0, at = 0;
    struct client_part *parts = arena_array(&x->arena, (size_t)all + 1, sizeof(*parts));
    SL_ASSERT(parts);
    for (int32_t i = 0; i < all; i++)
        if (t->leaders[i] >= 0)
            parts[n++] = (struct client_part){.topic = x_text(x, "topic"), .partition = i, .time = time};
    if (client_list_offsets(x->view->client, parts, n, x_number(x->in, "committed", 0, 1, 0))) {
        x_lost(x);
        return;
    }
    json_open(&x->out, "offsets", '[');
    for (int32_t i = 0; i < all; i++) {
        const struct client_part *p = at < n && parts[at].partition == i ? &parts[at++] : NULL;
        put_count(&x->out, NULL, p && !p->error ? p->offset : -1);
    }
    sbuf_putc(&x->out, ']');
}

// ---- reading ------------------------------------------------------------------------------------------------------------
struct reading {
    struct exchange *x;
    struct reader reader;
    struct search *search;
    int64_t left, shown, scanned, bytes;
    int64_t unread; // records that did not match, but whose fields could not be read
    uint64_t until;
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

static void put_record(struct sbuf *out, const struct reader_record *r, const struct decoded *key,
                       const struct decoded *value, int64_t shown)
{
    struct record_header h;
    const uint8_t *at = r->r.headers;
    int64_t most = SL_MIN(shown, (int64_t)SHOWN_MAX / CONSOLE_HEADERS_MAX);
    json_open(out, NULL, '{');
    put_count(out, "partition", r->part->partition);
    put_count(out, "offset", r->offset);
    put_count(out, "time", r->timestamp);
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
    enum search_verdict verdict = search_judge(g->search, &shown);
    g->scanned++;
    g->bytes += r->r.size;
    g->unread += verdict == SEARCH_TOO_LARGE || (verdict == SEARCH_NO && *value.problem && !value.json.len);
    if (verdict == SEARCH_YES) {
        put_record(&g->x->out, r, &key, &value, g->shown);
        g->left--;
    }
    sbuf_free(&key.json);
    sbuf_free(&value.json);
    return g->left > 0 && g->bytes < SCAN_BYTES && g->x->out.len < ANSWER_BYTES &&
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

static void read_records(struct exchange *x, struct search *search)
{
    struct reading g = {.x = x,
                        .search = search,
                        .left = x_number(x->in, "limit", 1, RECORDS_MAX, RECORDS_MAX),
                        .shown = x_number(x->in, "bytes", 0, SHOWN_MAX, SHOWN)};
    g.reader = (struct reader){.client = x->view->client,
                               .committed = x_number(x->in, "committed", 0, 1, 0),
                               .take = take,
                               .pause = after_answer,
                               .arg = &g,
                               .plain_max = PLAIN_MAX,
                               .fetch_bytes = g.left == 1 && search_takes_all(search)
                                                  ? 1
                                                  : FETCH_BYTES}; // a first batch comes whole
    const struct client_topic *t = x_topic(x);
    if (!t)
        return;
    if (!take_parts(x, &g.reader, t->parts_n)) {
        x_refuse(
            x, 400,
            "parts: must be a list of {partition, at, until}, each partition of the topic at most once.");
        return;
    }
    json_open(&x->out, "records", '[');
    fiber_lock(&x->k->reading); // one at a time holds unpacked batches
    g.until = reactor_now(x->k->r) + 400 * MS;
    int rc = reader_run(&g.reader);
    fiber_unlock(&x->k->reading);
    if (rc) {
        x_lost(x);
        return;
    }
    sbuf_putc(&x->out, ']');
    put_count(&x->out, "scanned", g.scanned);
    put_count(&x->out, "bytes", g.bytes);
    put_count(&x->out, "unread", g.unread);
    json_open(&x->out, "next", '[');
    for (uint32_t i = 0; i < g.reader.parts_n; i++)
        put_count(&x->out, NULL, g.reader.parts[i].at);
    sbuf_putc(&x->out, ']');
}

void serve_records(struct exchange *x)
{
    char err[256];
    struct search *search =
        search_new(x_string(x->in, "search"), x_string(x->in, "filter"), err, sizeof(err));
    if (!search) {
        x_refuse(x, 400, "%s", err);
        return;
    }
    read_records(x, search);
    search_free(search);
}
