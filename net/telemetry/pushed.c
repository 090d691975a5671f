// See pushed.h.
#include "net/telemetry/pushed.h"

#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"
#include "net/monitoring/http_pages.h"

#include <ctype.h>
#include <math.h>
#include <stdlib.h>

#define SWEEP_NS UINT64_C(10000000000)

// The format wants the series of one name together.
struct pushed_family {
    UT_hash_handle hh;
    struct list_node series;
    bool counter;
    char name[];
};
struct pushed_series {
    UT_hash_handle hh;     // in its client's table
    struct list_node node; // in its family
    struct pushed_family *family;
    const struct pushed_client *client;
    uint64_t at;
    double value;
    char key[]; // the line up to the client's labels: name{topic="t",
};

// `size` zeroed bytes and then the text; NULL: no room.
static void *make(struct pushed_store *s, size_t size, const char *text, size_t n)
{
    char *p = s->bytes < s->limit ? calloc(1, size + n + sizeof(void *)) : NULL;
    if (p) {
        memcpy(p + size, text, n);
        s->bytes += size + n;
    }
    return p;
}

static void unmake(struct pushed_store *s, void *p, const char *text)
{
    s->bytes -= (size_t)(text - (char *)p) + strlen(text);
    free(p);
}

struct pushed_client *pushed_client(struct pushed_store *s, const struct sl_uuid *id, const char *client_id,
                                    const char *software)
{
    struct pushed_client *c = NULL;
    struct sbuf labels;
    char text[SERIES_TEXT_MAX + 1];
    HASH_FIND(hh, s->clients, id, sizeof(*id), c);
    if (c)
        return c;
    sbuf_init(&labels);
    snprintf(text, sizeof(text), "%s", client_id);
    http_label(&labels, "client_id", text);
    sl_uuid_to_text(id, text);
    http_label(&labels, ",client_instance_id", text);
    http_label(&labels, ",client_software", software);
    c = labels.failed ? NULL : make(s, sizeof(*c), labels.data, labels.len);
    sbuf_free(&labels);
    if (c) {
        c->id = *id;
        c->labels = (char *)(c + 1);
        HASH_ADD(hh, s->clients, id, sizeof(*id), c);
    }
    return c;
}

// ---- points ----------------------------------------------------------------------------------------------------------------
static void to_name(char out[SERIES_TEXT_MAX + 1], struct kp_str s)
{
    int32_t n = SL_MIN(s.n, (int32_t)SERIES_TEXT_MAX);
    for (int32_t i = 0; i < n; i++)
        out[i] = (char)(isalnum((unsigned char)s.p[i]) ? s.p[i] : '_');
    out[n] = 0;
}

// Prometheus refuses a whole page for one label that is there twice.
static void put_labels(struct sbuf *key, const struct otlp_point *p)
{
    static const char *const taken[] = {"client_id", "client_instance_id", "client_software", "instance",
                                        "job"};
    char names[OTLP_ATTRIBUTES_MAX][SERIES_TEXT_MAX + 1], value[SERIES_TEXT_MAX + 1];
    for (uint32_t i = 0; i < p->attributes_n; i++) {
        struct kp_str v = p->attributes[i].value;
        to_name(names[i], p->attributes[i].key);
        snprintf(value, sizeof(value), "%.*s", SL_MIN(v.n, (int32_t)SERIES_TEXT_MAX), v.p);
        bool good = isalpha((unsigned char)names[i][0]) && value[0];
        for (size_t k = 0; k < SL_ARRAY_LEN(taken); k++)
            good = good && strcmp(names[i], taken[k]) != 0;
        for (uint32_t k = 0; k < i; k++)
            good = good && strcmp(names[i], names[k]) != 0;
        if (good) {
            http_label(key, names[i], value);
            sbuf_putc(key, ',');
        }
    }
}

static struct pushed_series *series_new(struct pushed_store *s, struct pushed_client *c,
                                        const struct sbuf *key, bool counter)
{
    size_t n = strcspn(key->data, "{");
    struct pushed_family *f = NULL;
    struct pushed_series *x = make(s, offsetof(struct pushed_series, key), key->data, key->len);
    if (!x)
        return NULL;
    HASH_FIND(hh, s->families, key->data, n, f);
    if (!f) {
        f = make(s, offsetof(struct pushed_family, name), key->data, n);
        if (!f) {
            unmake(s, x, x->key);
            return NULL;
        }
        f->counter = counter;
        list_init(&f->series);
        HASH_ADD_KEYPTR(hh, s->families, f->name, n, f);
    }
    x->family = f;
    x->client = c;
    list_push_back(&f->series, &x->node);
    HASH_ADD_KEYPTR(hh, c->series, x->key, key->len, x);
    return x;
}

void pushed_put(struct pushed_store *s, struct pushed_client *c, const struct otlp_point *p)
{
    const struct kp_str common = KP_STR_LIT("org.apache.kafka.");
    int32_t skip = p->name.n > common.n && !memcmp(p->name.p, common.p, (size_t)common.n) ? common.n : 0;
    char name[SERIES_TEXT_MAX + 1];
    struct pushed_series *x = NULL;
    struct sbuf key;
    if (!isfinite(p->value)) // Java's averages over nothing
        return;
    to_name(name, (struct kp_str){p->name.p + skip, p->name.n - skip});
    sbuf_init(&key);
    sbuf_printf(&key, "kafka_client_%s{", name);
    put_labels(&key, p);
    if (!key.failed)
        HASH_FIND(hh, c->series, key.data, key.len, x);
    if (!x && !key.failed && HASH_COUNT(c->series) < SERIES_OF_CLIENT_MAX)
        x = series_new(s, c, &key, p->monotonic);
    sbuf_free(&key);
    s->dropped += !x;
    if (x) {
        x->value = p->delta ? x->value + p->value : p->value;
        x->at = c->pushed_at;
    }
}

// ---- expiry and the page ---------------------------------------------------------------------------------------------------
static void series_free(struct pushed_store *s, struct pushed_client *c, struct pushed_series *x)
{
    struct pushed_family *f = x->family;
    HASH_DEL(c->series, x);
    list_remove(&x->node);
    unmake(s, x, x->key);
    if (list_empty(&f->series)) {
        HASH_DEL(s->families, f);
        unmake(s, f, f->name);
    }
}

void pushed_expire(struct pushed_store *s, uint64_t now)
{
    if (s->printing || now - s->swept_at < SWEEP_NS)
        return;
    s->swept_at = now;
    for (struct pushed_client *c = s->clients, *next_client; c; c = next_client) {
        next_client = c->hh.next;
        for (struct pushed_series *x = c->series, *next; x; x = next) {
            next = x->hh.next;
            if (now >= c->expires_at || now - x->at >= c->keep_ns)
                series_free(s, c, x);
        }
        if (now >= c->expires_at) {
            HASH_DEL(s->clients, c);
            unmake(s, c, c->labels);
        }
    }
}

void pushed_print(struct pushed_store *s, struct sbuf *out, void (*breathe)(void *arg), void *arg)
{
    s->printing = true;
    sbuf_printf(
        out,
        "# HELP sluice_client_points_dropped_total Data points of clients that were dropped at a limit.\n# "
        "TYPE sluice_client_points_dropped_total counter\nsluice_client_points_dropped_total %llu\n",
        (unsigned long long)s->dropped);
    for (struct pushed_family *f = s->families; f; f = f->hh.next) {
        sbuf_printf(out, "# TYPE %s %s\n", f->name, f->counter ? "counter" : "gauge");
        for (struct list_node *node = f->series.next; node != &f->series; node = node->next) {
            const struct pushed_series *x = list_entry(node, struct pushed_series, node);
            sbuf_printf(out, "%s%s} %.16g\n", x->key, x->client->labels, x->value);
            breathe(arg);
        }
    }
    s->printing = false;
}

size_t pushed_limit(const struct config *cfg)
{
    struct memory_plan plan = memory_plan_of(cfg);
    return (size_t)state_budget_limit(memory_plan_state(cfg), STATE_CLIENT_METRICS,
                                      memory_plan_client_metrics(&plan), 1);
}
