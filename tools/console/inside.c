// A broker's metrics over time, its slowest requests and its headroom, for principals that may describe the cluster. The broker that the
// console runs in is sampled from memory, all the time. Another is sampled whenever a page asks for it.
#include "tools/console/console_private.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/client/activity.h"
#include "engine/client/admin.h"

enum measure { RATE, LEVEL, MEAN, P50, P99 };

static const struct column {
    const char *name;
    enum metric_id id;
    enum measure measure;
} COLUMNS[] = {
    {"bytesIn", METRIC_APPEND_BYTES, RATE},
    {"bytesOut", METRIC_FETCH_BYTES, RATE},
    {"connections", METRIC_NET_CONNECTIONS, LEVEL},
    {"produces", METRIC_PRODUCE_REQUESTS, RATE},
    {"fetches", METRIC_FETCH_REQUESTS, RATE},
    {"produce50", METRIC_PRODUCE_TOTAL, P50},
    {"produce99", METRIC_PRODUCE_TOTAL, P99},
    {"replicated99", METRIC_PRODUCE_REPLICATED, P99},
    {"read50", METRIC_FETCH_READ, P50},
    {"read99", METRIC_FETCH_READ, P99},
    {"commits", METRIC_COMMIT_GROUPS, RATE},
    {"commitBytes", METRIC_COMMIT_GROUP_BYTES, MEAN},
    {"commit50", METRIC_COMMIT_NS, P50},
    {"commit99", METRIC_COMMIT_NS, P99},
    {"coldBytes", METRIC_COLD_READ_BYTES, RATE},
};
enum { COLUMNS_N = SL_ARRAY_LEN(COLUMNS) };
static const uint32_t STEPS[SPANS] = {2, 120};

// Sums of all reactors: now, a difference, at each series' last row, and one and two rows of the day ago.
enum { NOW, DIFFERENCE, MARKS, BEFORE = MARKS + SPANS, SUMS };

struct inside {
    struct metrics *sums;
    uint64_t marked[SPANS];
    struct series series[SPANS];
    int32_t node;     // of another broker,
    uint64_t sampled; // and when it was last asked
};

struct inside *inside_create(void)
{
    struct inside *in = calloc(1, sizeof(*in));
    SL_ASSERT(in);
    in->sums = metrics_create(SUMS);
    SL_ASSERT(in->sums);
    for (enum series_span i = 0; i < SPANS; i++) {
        series_init(&in->series[i], i, STEPS[i], COLUMNS_N);
        in->marked[i] = reactor_now(reactor_current());
    }
    return in;
}

void inside_destroy(struct inside *in)
{
    if (!in)
        return;
    for (int i = 0; i < SPANS; i++)
        series_free(&in->series[i]);
    metrics_destroy(in->sums);
    free(in);
}

// What happened since a mark.
static const struct metrics *since(struct inside *in, int mark)
{
    struct metrics *sums = in->sums;
    for (uint32_t i = 0; i < METRIC_WORDS; i++)
        sums[DIFFERENCE].words[i] = sums[NOW].words[i] - sums[mark].words[i];
    for (uint32_t i = 0; i < DURATION_SLOTS; i++)
        for (uint32_t k = 0; k < DURATION_WORDS; k++)
            sums[DIFFERENCE].durations[i].words[k] =
                sums[NOW].durations[i].words[k] - sums[mark].durations[i].words[k];
    return &sums[DIFFERENCE];
}

// Of a histogram; -1: it is empty.
static double typical(const struct metrics *m, enum metric_id id, enum measure what)
{
    uint64_t n = metrics_value(m, id);
    if (!n)
        return -1;
    return what == MEAN ? (double)metrics_hist_sum(m, id) / (double)n
                        : (double)metrics_hist_percentile(m, id, what == P50 ? 50 : 99);
}

// Adds sums[NOW] to the series that are due.
static void record(struct inside *in, uint64_t now)
{
    for (int s = 0; s < SPANS; s++) {
        float row[COLUMNS_N];
        if (now / SECOND / STEPS[s] == in->marked[s] / SECOND / STEPS[s])
            continue;
        const struct metrics *m = since(in, MARKS + s);
        for (int i = 0; i < COLUMNS_N; i++) {
            const struct column *c = &COLUMNS[i];
            double v = c->measure == LEVEL ? (double)metrics_value(&in->sums[NOW], c->id)
                       : c->measure == RATE
                           ? (double)metrics_value(m, c->id) * 1e9 / (double)(now - in->marked[s])
                           : typical(m, c->id, c->measure);
            row[i] = v < 0 ? NAN : (float)v;
        }
        series_put(&in->series[s], now / SECOND, row);
        if (s == SPAN_DAY)
            in->sums[BEFORE] = in->sums[MARKS + s];
        in->sums[MARKS + s] = in->sums[NOW];
        in->marked[s] = now;
    }
}

void inside_tick(struct console *k)
{
    metrics_snapshot(k->cfg.metrics, k->cfg.reactors, &k->inside->sums[NOW]);
    record(k->inside, reactor_now(k->r));
}

// Another broker's history. A new one replaces the least recently used.
static struct inside *history_of(struct console *k, int32_t node)
{
    struct inside **oldest = k->others;
    for (struct inside **at = k->others; at < k->others + CONSOLE_HISTORIES; at++) {
        if (*at && (*at)->node == node)
            return *at;
        if (*oldest && (!*at || (*at)->sampled < (*oldest)->sampled))
            oldest = at;
    }
    inside_destroy(*oldest);
    *oldest = inside_create();
    (*oldest)->node = node;
    return *oldest;
}

static void take_durations(struct metrics *to, const struct kp_describe_activity_response_metric *m)
{
    for (uint32_t slot = 0; slot < DURATION_SLOTS; slot++) {
        const struct kp_api *api = kp_api_find(duration_key(slot));
        char labels[96];
        (void)snprintf(labels, sizeof(labels), "api=\"%s\"", api ? api->name : "");
        if (kp_str_eq(m->labels, kp_str_of(labels)))
            memcpy(&to->durations[slot], m->values, sizeof(struct durations));
    }
}

// By name, since the broker may run another release. True: a counter has fallen, so it has restarted.
static bool take_metric(struct metrics *to, const struct kp_describe_activity_response_metric *m)
{
    if (m->values_n == DURATION_WORDS && kp_str_eq(m->name, KP_STR_LIT(METRIC_DURATION_NAME)))
        take_durations(to, m);
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) {
        const struct metric_info *info = metric_describe(id);
        if (m->values_n != METRIC_WORDS_(info->kind) || !kp_str_eq(m->name, kp_str_of(info->name)) ||
            !kp_str_eq(m->labels, kp_str_of(info->labels)))
            continue;
        bool fell = info->kind == METRIC_COUNTER && (uint64_t)m->values[0] < to->words[info->at];
        memcpy(&to->words[info->at], m->values, (size_t)m->values_n * sizeof(*m->values));
        return fell;
    }
    return false;
}

static struct inside *sample_other(struct console *k, const struct broker_activity *b)
{
    struct inside *in = history_of(k, b->id);
    uint64_t now = reactor_now(k->r);
    bool gap = !in->sampled || now - in->sampled > STEPS[SPAN_DAY] * SECOND;
    memset(in->sums[NOW].durations, 0,
           sizeof(in->sums[NOW].durations)); // after a restart it lists fewer APIs
    for (int32_t i = 0; i < b->response.metrics_n; i++)
        gap |= take_metric(&in->sums[NOW], &b->response.metrics[i]);
    for (int s = 0; s < SPANS && gap; s++) {
        in->sums[BEFORE] = in->sums[MARKS + s] = in->sums[NOW];
        in->marked[s] = now;
    }
    in->sampled = now;
    record(in, now);
    return in;
}

// The broker decides: it names its directories to who may describe the cluster.
static bool may_look(struct exchange *x)
{
    log_dirs m;
    if (!x->k->inside)
        x_refuse(
            x, 404,
            "This page requires the console that is embedded in a Sluice broker (sluice.console.listener).");
    else if (client_describe_log_dirs(x->view->client, (struct client_to){0}, false, &m, &x->arena))
        x_lost(x);
    else if (m.error_code)
        x_refuse(x, 403, CONSOLE_NEEDS_DESCRIBE);
    return x->status == 200;
}

static void put_metric(struct sbuf *out, enum metric_id id, const struct metrics *all,
                       const struct metrics *lately)
{
    const struct metric_info *info = metric_describe(id);
    json_open(out, NULL, '{');
    json_put_text(out, "name", info->name);
    json_put_text(out, "labels", info->labels);
    json_put_text(out, "about", info->prose);
    put_count(out, "value", metrics_reading(all, id));
    if (info->kind == METRIC_HISTOGRAM) {
        put_real(out, "mean", typical(lately, id, MEAN));
        put_real(out, "p50", typical(lately, id, P50));
        put_real(out, "p99", typical(lately, id, P99));
    }
    sbuf_putc(out, '}');
}

// The APIs that have had requests, with their recent latency.
static void put_apis(struct sbuf *out, const struct metrics *all, const struct metrics *lately)
{
    json_open(out, "apis", '[');
    for (uint32_t slot = 0; slot < DURATION_SLOTS; slot++) {
        const struct kp_api *api = kp_api_find(duration_key(slot));
        const struct durations *d = &lately->durations[slot];
        uint64_t n = durations_count(d), p99 = durations_percentile(d, 99);
        if (!api || !durations_count(&all->durations[slot]))
            continue;
        json_open(out, NULL, '{');
        json_put_text(out, "name", api->name);
        put_count(out, "requests", (int64_t)n);
        put_real(out, "mean", n ? (double)d->words[DURATION_BUCKETS] / (double)n : -1);
        put_real(out, "p99", n && p99 != UINT64_MAX ? (double)p99 : -1);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
}

static void put_history(struct exchange *x, struct inside *in)
{
    const char *names[COLUMNS_N];
    for (int i = 0; i < COLUMNS_N; i++)
        names[i] = COLUMNS[i].name;
    json_put_name(&x->out, "past");
    series_print(&in->series[x_span(x)], reactor_now(x->k->r) / SECOND, names, &x->out);
    const struct metrics *lately = since(in, BEFORE);
    json_open(&x->out, "metrics", '[');
    for (enum metric_id id = 0; id < METRIC_COUNT; id++)
        put_metric(&x->out, id, &in->sums[NOW], lately);
    sbuf_putc(&x->out, ']');
    put_apis(&x->out, &in->sums[NOW], lately);
}

void serve_broker(struct exchange *x)
{
    struct console *k = x->k;
    int32_t node = (int32_t)x_number(x->in, "node", 0, INT32_MAX, -1);
    bool own = node < 0 || (k->inside && node == k->cfg.node);
    const struct kp_describe_activity_request req = {
        .traffic_by = TRAFFIC_NONE, .slow_requests = true, .metrics = !own};
    struct broker_activity b = {.id = own ? k->cfg.node : node};
    if (own && !may_look(x))
        return;
    activity_of_broker(x->view->client, &req, &x->arena, &b);
    if (b.error && !own) { // the console's own node has its history even while it serves no clients
        x_unreported(x, &b);
        return;
    }
    if (own)
        inside_tick(k);
    put_count(&x->out, "node", b.id);
    put_count(&x->out, "reactors", own ? (int64_t)k->cfg.reactors : -1);
    put_history(x, own ? k->inside : sample_other(k, &b));
    json_open(&x->out, "slow", '[');
    for (int32_t i = 0; i < b.response.slow_requests_n; i++)
        put_slow(&x->out, &(struct slow_row){b.id, &b.response.slow_requests[i]});
    sbuf_putc(&x->out, ']');
}

// A broker that does not report has its reason in place of figures, so the page is never refused for it.
void serve_headroom(struct exchange *x)
{
    const struct kp_describe_activity_request req = {.traffic_by = TRAFFIC_NONE};
    struct activity all;
    if (activity_of_cluster(x->view->client, &req, &x->arena, &all)) {
        x_lost(x);
        return;
    }
    json_open(&x->out, "brokers", '[');
    for (const struct broker_activity *b = all.brokers; b < all.brokers + all.n; b++) {
        const struct headroom h = activity_headroom(b);
        json_open(&x->out, NULL, '{');
        put_count(&x->out, "node", b->id);
        put_text(&x->out, "error", kp_str_of(b->error));
        put_count(&x->out, "thread", h.thread_percent);
        put_text(&x->out, "role", kp_str_of(h.thread_role));
        put_count(&x->out, "disk", h.disk_percent);
        put_text(&x->out, "limit", kp_str_of(h.disk_limit));
        put_count(&x->out, "perSecond", h.disk_per_second);
        put_text(&x->out, "source", kp_str_of(h.disk_source));
        sbuf_putc(&x->out, '}');
    }
    sbuf_putc(&x->out, ']');
}
