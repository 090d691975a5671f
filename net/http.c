// The pages of the metrics endpoint (endpoint.h), made on the first net service's reactor for all.
#include "net/monitoring/checkup_report.h"
#include "net/monitoring/endpoint.h"
#include "net/monitoring/http_pages.h"
#include "engine/io/descriptors.h"
#include "engine/io/usage.h"
#include "net/telemetry/telemetry.h"
#include "proto/gen/keys.h"

#include <errno.h>
#include <stdlib.h>

#include "engine/auth/sasl/realm.h"
#include "engine/io/fiber.h"
#include "engine/shard/health/health.h"

enum { POLL_MIN_NS = 100 * 1000, POLL_MAX_NS = 50 * 1000 * 1000 };

struct http {
    struct net *net;
    struct endpoint *endpoint; // NULL: none is attached
    bool serving;              // the service's listeners are open
    uint32_t fibers;
    struct fiber_mutex looking; // at topics and groups, one page at a time
    struct overview_times times;
    struct overview_counters counters;
    struct pushed_store series;
};

// ---- the pages ---------------------------------------------------------------------------------------------------------
// These are no sums over reactors.
static void add_health(const struct net *n, struct metrics *sum)
{
    const struct health *h = n->cfg.health;
    struct refused_writes refused;
    report_sum_refused_writes(n, &refused);
    metric_set(sum, METRIC_OLDEST_WRITE, health_oldest_write(h, reactor_now(n->r)) / 1000000);
    metric_set(sum, METRIC_REFUSING_PARTITIONS, refused.partitions);
    metric_set(sum, METRIC_FULL_DIRS, health_count_dirs(h, DIR_FULL));
    metric_set(sum, METRIC_STALLED_DIRS, health_count_dirs(h, DIR_STALLED));
    metric_set(sum, METRIC_SUSPENDED, health_suspended(h));
}

static void add_process(struct metrics *sum)
{
    struct process_usage u = process_usage_now();
    metric_set(sum, METRIC_PROCESS_CPU_NS, u.cpu_ns);
    metric_set(sum, METRIC_PROCESS_RESIDENT, u.resident_bytes);
    metric_set(sum, METRIC_PROCESS_THREADS, u.threads);
    metric_set(sum, METRIC_PROCESS_START, u.started_s);
    metric_set(sum, METRIC_PROCESS_OPEN_FDS, descriptors_open());
    metric_set(sum, METRIC_PROCESS_MAX_FDS, descriptors_limit());
}

static void add_oauth(const struct net *n, struct metrics *sum)
{
    for (const struct sasl_realm *r = n->cfg.realms; r; r = r->next) {
        if (!r->issuer)
            continue;
        metric_add(sum, METRIC_OAUTH_WITHOUT_KEYS, !issuer_has_keys(r->issuer));
        metric_add(sum, METRIC_OAUTH_REFRESH_FAILURES, issuer_failures(r->issuer));
    }
}

static const char *api_name(int16_t key)
{
    const struct kp_api *api = kp_api_find(key);
    return api ? api->name : "unknown";
}

int http_print_metrics(const struct net *n, struct sbuf *out)
{
    struct metrics *sum = metrics_create(1);
    if (!sum)
        return -ENOMEM;
    metrics_snapshot(n->cfg.metrics, n->cfg.metrics_n, sum);
    if (n->cfg.health)
        add_health(n, sum);
    add_process(sum);
    add_oauth(n, sum);
    int rc = metrics_print_reactors(sum, n->cfg.metrics, n->cfg.metrics_n, out);
    if (!rc)
        rc = metrics_print_durations(sum, api_name, out);
    metrics_destroy(sum);
    return rc;
}

static int page_slow(const struct net *n, struct sbuf *out)
{
    struct slow_request kept[2 * SLOW_KEEP];
    for (uint32_t i = 0; i < n->cfg.metrics_n; i++) {
        uint32_t k = slow_read(&n->cfg.metrics[i].slow, kept);
        for (uint32_t j = 0; j < k; j++) {
            sbuf_printf(out, "ended_ms=%llu reactor=%u ", (unsigned long long)kept[j].wall_ms, i);
            stages_print(n, &kept[j], out);
            sbuf_putc(out, '\n');
        }
    }
    return sbuf_reserve(out, 0);
}

// Why clients are not served now, or NULL.
static const char *unready(const struct net *n)
{
    const struct meta_image *img = net_image(n);
    bool online = false;
    if (!img)
        return "the metadata is not loaded yet";
    const struct meta_broker *self = meta_find_broker(img, img->node_id);
    if (img->clustered && cfg_is_broker(n->cfg.cfg) && (!self || self->fenced))
        return HEALTH_FENCED;
    for (uint32_t i = 0; i < img->dirs_n; i++)
        online |= img->dirs[i].data && img->dirs[i].online;
    return online || !img->dirs_n ? NULL : "every log directory is offline";
}

// Appends the listeners that reject every token. True: one of them offers nothing else, so it serves nobody.
static bool note_missing_keys(const struct net *n, struct sbuf *out)
{
    bool useless = false;
    for (const struct sasl_realm *r = n->cfg.realms; r; r = r->next) {
        if (!r->issuer || issuer_has_keys(r->issuer))
            continue;
        sbuf_printf(out, "%slistener %s has no signing keys from its OAuth provider", out->len ? "; " : "",
                    r->listener);
        useless |= r->offered_n == 1;
    }
    return useless;
}

bool http_not_ready(const struct net *n, struct sbuf *why)
{
    const char *reason = unready(n);
    if (reason)
        sbuf_puts(why, reason);
    return reason || note_missing_keys(n, why);
}

// A replica that a reassignment adds stands in for none yet. One without a leader cannot catch up: to wait for it would take the
// remaining brokers out of service over one offline partition, so it counts only when it has a leader again.
bool http_not_in_sync(const struct net *n, struct sbuf *why)
{
    const struct meta_image *img = net_image(n);
    struct health *h = n->cfg.health;
    uint32_t behind = 0, leaderless = 0;
    if (!img->clustered || (h && h->was_in_sync))
        return false;
    if (h && h->joining) // health_describe has the reason
        return true;
    for (uint32_t t = 0; t < img->topics_n; t++) {
        for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++) {
            const struct meta_partition *p = &img->topics[t]->partitions[i];
            if (meta_role_of(p, img->node_id) != META_FOLLOWER ||
                meta_ids_have(p->isr, p->isr_n, img->node_id) ||
                meta_ids_have(p->adding, p->adding_n, img->node_id))
                continue;
            behind += p->leader >= 0;
            leaderless += p->leader < 0;
        }
    }
    if (behind)
        sbuf_printf(why, "%sreplicas that are not in sync yet: %u", why->len ? "; " : "", behind);
    else if (h && !leaderless)
        h->was_in_sync = true;
    return behind;
}

static void page_ready(const struct net *n, struct endpoint_call *c)
{
    char text[HEALTH_TEXT_MAX];
    struct sbuf trouble = {0};
    enum health_verdict verdict = health_describe(n->cfg.health, true, text);
    sbuf_puts(&trouble, text);
    bool useless = note_missing_keys(n, &trouble);
    c->why = unready(n);
    c->status = c->why || useless || verdict == HEALTH_UNREADY ? 503 : 200;
    if (c->status == 200 && c->page == PAGE_IN_SYNC && http_not_in_sync(n, &trouble))
        c->status = 503;
    if (c->status == 200)
        sbuf_puts(&c->body, "200 OK");
    else
        sbuf_printf(&c->body, "503 Service Unavailable%s%s", c->why ? ": " : "", c->why ? c->why : "");
    sbuf_printf(&c->body, "%s%s\n", trouble.len ? ": " : "", sbuf_cstr(&trouble));
    sbuf_free(&trouble);
}

static void breathe(void *arg)
{
    const struct http *h = arg;
    overview_breathe(h->net);
}

void kafka_snapshot_free(struct kafka_snapshot *s)
{
    if (!s)
        return;
    overview_free(&s->overview);
    metrics_destroy(s->sum);
    free(s);
}

static int kafka_page(struct http *h, struct endpoint_call *c)
{
    struct net *n = h->net;
    struct kafka_snapshot *s = c->snapshot = calloc(1, sizeof(*s));
    if (!s || !(s->sum = metrics_create(1)))
        return -ENOMEM;
    int rc = overview_gather(n, &h->times, &h->counters, &s->overview);
    metrics_snapshot(n->cfg.metrics, n->cfg.metrics_n, s->sum);
    s->parts_max = (uint32_t)cfg_int(n->cfg.cfg, CFG_SLUICE_METRICS_PARTITIONS_MAX);
    return rc;
}

static int clients_page(struct http *h, struct sbuf *body)
{
    pushed_print(&h->series, body, breathe, h);
    return body->failed ? -ENOMEM : 0;
}

// ---- calls -------------------------------------------------------------------------------------------------------------
static void reply(struct http *h, struct endpoint_call *c, int rc)
{
    if (rc)
        sbuf_reset(&c->body);
    c->status = rc ? 503 : 200;
    endpoint_reply(h->endpoint, c);
}

// For pages that are long, or ask other reactors.
static void page_fiber(void *arg)
{
    struct endpoint_call *c = arg;
    struct http *h = c->owner;
    int rc = -ECANCELED;
    fiber_lock(&h->looking);
    if (!c->abandoned && !h->net->stopping)
        rc = c->page == PAGE_KAFKA ? kafka_page(h, c) : clients_page(h, &c->body);
    fiber_unlock(&h->looking);
    reply(h, c, rc);
    h->fibers--;
    net_maybe_stopped(h->net);
}

// Returns when reactor `id` has begun a turn, or nobody waits for that any more.
static void await_turn(const struct endpoint_call *c, const struct net *n, uint32_t id)
{
    struct reactor *r = reactor_group_get(reactor_get_group(n->r), id);
    uint64_t turns = metric_get(reactor_metrics(r), METRIC_TURNS), began = reactor_now(n->r);
    io_doorbell(NULL, reactor_io(r));
    while (metric_get(reactor_metrics(r), METRIC_TURNS) == turns && !n->stopping) {
        uint64_t waited = reactor_now(n->r) - began;
        if (c->abandoned) {
            SL_LOG_EVERY(10000, SL_ERROR, "net", "reactor is stuck, /healthz fails reactor=%u", id);
            return;
        }
        fiber_sleep(SL_MIN(POLL_MIN_NS + waited / 8, (uint64_t)POLL_MAX_NS));
    }
}

static void health_fiber(void *arg)
{
    struct endpoint_call *c = arg;
    struct http *h = c->owner;
    const struct net *n = h->net;
    uint32_t reactors = h->serving ? reactor_group_size(reactor_get_group(n->r)) : 0;
    for (uint32_t i = 0; i < reactors && !c->abandoned; i++)
        if (i != reactor_id(n->r))
            await_turn(c, n, i);
    reply(h, c, 0);
    h->fibers--;
    net_maybe_stopped(h->net);
}

static void spawn_page(struct http *h, struct endpoint_call *c, fiber_fn fn)
{
    if (fiber_spawn(h->net->r, fn, c, 0))
        h->fibers++;
    else
        reply(h, c, -ENOMEM);
}

static void serve(struct http *h, struct endpoint_call *c)
{
    struct net *n = h->net;
    c->owner = h;
    if (c->page == PAGE_HEALTH) {
        spawn_page(h, c, health_fiber);
    } else if (!h->serving) { // metrics too: a scrape that succeeds means a node that serves
        c->why = cfg_clustered(n->cfg.cfg) ? "the node is waiting for the controller quorum to register it, "
                                             "or is catching up with the metadata"
                                           : "the broker is starting";
        reply(h, c, -EAGAIN);
    } else if (c->page == PAGE_READY || c->page == PAGE_IN_SYNC) {
        page_ready(n, c);
        endpoint_reply(h->endpoint, c);
    } else if (c->page == PAGE_METRICS || c->page == PAGE_SLOW) {
        if (c->page == PAGE_METRICS && reactor_metrics(n->r))
            metric_add(reactor_metrics(n->r), METRIC_SCRAPES, 1);
        reply(h, c, c->page == PAGE_SLOW ? page_slow(n, &c->body) : http_print_metrics(n, &c->body));
    } else {
        spawn_page(h, c, page_fiber);
    }
}

bool http_flush(struct net *n)
{
    struct endpoint_call *c = n->http->endpoint ? endpoint_take(n->http->endpoint) : NULL;
    if (c)
        serve(n->http, c);
    return c;
}

// ---- life --------------------------------------------------------------------------------------------------------------
static bool create(struct net *n)
{
    if (n->http || n->stopping || reactor_id(n->r) != n->cfg.placement->net_reactor[0] ||
        !telemetry_served(n))
        return n->http;
    struct http *h = calloc(1, sizeof(*h));
    if (!h)
        sl_panic("out of memory for the metrics endpoint");
    h->net = n;
    h->series.limit = pushed_limit(n->cfg.cfg);
    fiber_mutex_init(&h->looking);
    n->http = h;
    return true;
}

void net_attach_endpoint(struct net *n, struct endpoint *e)
{
    if (!e || !create(n))
        return;
    n->http->endpoint = e;
    endpoint_attach(e, reactor_io(n->r));
}

void http_serve(struct net *n)
{
    if (create(n))
        n->http->serving = true;
}

struct pushed_store *http_series(struct net *n)
{
    return n->http ? &n->http->series : NULL;
}

void http_tick(struct net *n)
{
    if (n->http)
        pushed_expire(&n->http->series, reactor_now(n->r));
}

void http_stop(struct net *n)
{
    if (n->http && n->http->endpoint)
        endpoint_detach(n->http->endpoint);
}

bool http_stopped(const struct net *n)
{
    return !n->http || !n->http->fibers;
}

void http_destroy(struct net *n)
{
    if (!n->http)
        return;
    http_stop(n);
    pushed_expire(&n->http->series, UINT64_MAX);
    overview_times_free(&n->http->times);
    free(n->http->counters.v);
    free(n->http);
    n->http = NULL;
}
