// Times requests: histograms by API and by stage, the slowest requests whole, and a log line for slow ones. See enum req_stage.
//
// A request is counted after its frame, and perhaps its arena, were freed. So this file reads only struct req and struct conn themselves.
//
// Cost: at most six reads of the clock for a request with records, and one for any other.
#include "net/net_private.h"

#include <string.h>

#include "engine/base/time_units.h"
#include "proto/gen/keys.h"

SL_STATIC_ASSERT((int)REQ_STAGES == (int)SLOW_STAGES, "a kept request has every stage");
SL_STATIC_ASSERT((int)KEY_APPEND_AT == (int)DURATION_OWN_KEY, "the first of our own keys");

enum { API_PRODUCE = 0, API_FETCH = 1, NO_ROW = METRIC_COUNT, LOG_EVERY_MS = 10000 };

static const uint16_t rows[2][REQ_STAMPS] = {
    [API_PRODUCE] = {[REQ_RECEIVED] = METRIC_PRODUCE_TOTAL,
                     [REQ_THROTTLED] = METRIC_PRODUCE_THROTTLED,
                     [REQ_PARSED] = METRIC_PRODUCE_PARSED,
                     [REQ_QUEUED] = METRIC_PRODUCE_QUEUED,
                     [REQ_STORED] = METRIC_PRODUCE_APPENDED,
                     [REQ_WRITTEN] = METRIC_PRODUCE_WRITTEN,
                     [REQ_DURABLE] = METRIC_PRODUCE_DURABLE,
                     [REQ_REPLICATED] = METRIC_PRODUCE_REPLICATED,
                     [REQ_ANSWERED] = METRIC_PRODUCE_ANSWERED,
                     [REQ_SENT] = METRIC_PRODUCE_SENT},
    [API_FETCH] = {[REQ_RECEIVED] = METRIC_FETCH_TOTAL,
                   [REQ_THROTTLED] = METRIC_FETCH_THROTTLED,
                   [REQ_PARSED] = METRIC_FETCH_PARSED,
                   [REQ_QUEUED] = METRIC_FETCH_WAITED,
                   [REQ_STORED] = METRIC_FETCH_READ,
                   [REQ_WRITTEN] = NO_ROW,
                   [REQ_DURABLE] = NO_ROW,
                   [REQ_REPLICATED] = NO_ROW,
                   [REQ_ANSWERED] = METRIC_FETCH_ANSWERED,
                   [REQ_SENT] = METRIC_FETCH_SENT},
};

// ---- noting ---------------------------------------------------------------------------------------------------------------
void req_stamp(struct req *r, enum req_stage s)
{
    r->t[s] = io_now_ns(reactor_io(r->net->r));
}

void req_stamps_take(struct req *r, const struct shard_append *a)
{
    r->t[REQ_QUEUED] = SL_MAX(r->t[REQ_QUEUED], a->t_taken);
    r->t[REQ_STORED] = SL_MAX(r->t[REQ_STORED], a->t_appended);
    r->t[REQ_WRITTEN] = SL_MAX(r->t[REQ_WRITTEN], a->t_written);
    r->t[REQ_DURABLE] = SL_MAX(r->t[REQ_DURABLE], a->t_durable);
    if (a->t_replicated <= r->t[REQ_REPLICATED])
        return;
    r->t[REQ_REPLICATED] = a->t_replicated;
    r->moved.awaited = true;
    r->moved.main_topic = a->awaited->topic_id;
    r->moved.main_partition = a->awaited->partition;
    r->moved.follower = a->follower;
}

// Stamps of the turn's clock and of the real one are mixed, so a later one may be lower.
static uint64_t elapsed(uint64_t from, uint64_t to)
{
    return to > from ? to - from : 0;
}

void req_waited_for(struct req *r, enum req_stage role, int32_t node, uint64_t since)
{
    uint64_t ns = elapsed(since, reactor_now(r->net->r));
    if (ns <= r->waits.peer_ns)
        return;
    r->waits.peer_ns = ns;
    r->waits.peer = node;
    r->waits.role = role;
}

void req_waited_as_asked(struct req *r, uint64_t since)
{
    r->waits.asked_ns = elapsed(since, reactor_now(r->net->r));
}

void stages_configure(struct net *n, const struct config *cfg)
{
    n->slow_ns = (uint64_t)cfg_int(cfg, CFG_SLUICE_SLOW_REQUEST_MS) * MS ?: UINT64_MAX;
}

// ---- showing --------------------------------------------------------------------------------------------------------------
uint32_t stages_of(const struct slow_request *s, struct named_stage out[REQ_STAGES])
{
    static const struct {
        enum req_stage stage;
        const char *name;
    } all[] = {{REQ_THROTTLED, "throttled"},
               {REQ_COORDINATOR, "coordinator"},
               {REQ_PARSED, "parsed"},
               {REQ_QUEUED, "queued"},
               {REQ_HANDLED, "handled"},
               {REQ_CONTROLLER, "controller"},
               {REQ_LEADER, "leader"},
               {REQ_STORED, "appended"},
               {REQ_WRITTEN, "written"},
               {REQ_DURABLE, "durable"},
               {REQ_REPLICATED, "replicated"},
               {REQ_ANSWERED, "answered"},
               {REQ_SENT, "sent"}};
    uint32_t n = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(all); i++) {
        bool reads = s->api == KEY_FETCH && all[i].stage == REQ_STORED;
        if (s->stage_ns[all[i].stage])
            out[n++] = (struct named_stage){reads ? "read" : all[i].name, s->stage_ns[all[i].stage]};
    }
    return n;
}

void stages_print(const struct net *n, const struct slow_request *s, struct sbuf *out)
{
    const struct kp_api *api = kp_api_find((int16_t)s->api);
    struct named_stage stages[REQ_STAGES];
    sbuf_printf(out, "api=%s version=%llu bytes=%llu total_us=%.1f", api ? api->name : "?",
                (unsigned long long)s->version, (unsigned long long)s->bytes, (double)s->total_ns / 1e3);
    for (uint32_t i = 0, count = stages_of(s, stages); i < count; i++)
        sbuf_printf(out, " %s_us=%.1f", stages[i].name, (double)stages[i].ns / 1e3);
    if (s->asked_ns)
        sbuf_printf(out, " waited_us=%.1f", (double)s->asked_ns / 1e3);
    sbuf_printf(out, " correlation_id=%d", (int)s->correlation_id);
    if (s->peer >= 0)
        sbuf_printf(out, " peer=%d", (int)s->peer);
    const struct meta_topic *t = net_image(n) ? meta_find_topic_id(net_image(n), &s->topic) : NULL;
    if (t)
        sbuf_printf(out, " partition=%s-%d", t->name, (int)s->partition);
    if (s->follower >= 0)
        sbuf_printf(out, " follower=%d", (int)s->follower);
    sbuf_puts(out, " client=");
    for (const char *p = s->client; *p; p++)
        sbuf_putc(out, *p > ' ' && *p < 127 ? *p : '_');
}

// Each API has its own rate, so that slow writes do not hide a slow commit.
static void log_slow(const struct conn *c, const struct slow_request *s)
{
    static struct sl_log_every every[DURATION_SLOTS];
    struct sbuf text = {0};
    uint64_t suppressed;
    if (!sl_log_every_due(&every[duration_slot((int16_t)s->api)], LOG_EVERY_MS, &suppressed))
        return;
    stages_print(c->net, s, &text);
    sl_log(SL_INFO, "net", "slow request %s address=%s suppressed=%llu", sbuf_cstr(&text), c->peer,
           (unsigned long long)suppressed);
    sbuf_free(&text);
}

// ---- counting -------------------------------------------------------------------------------------------------------------
// Takes up to `ns` from a stage.
static uint64_t carve(uint64_t *stage, uint64_t ns)
{
    ns = SL_MIN(ns, *stage);
    *stage -= ns;
    return ns;
}

// Fills in took[], which is zeroed. With `m` the stages go to the histograms of a Produce or Fetch.
static inline void split_with_records(const struct req *r, uint64_t begin, uint64_t *took, struct metrics *m)
{
    uint64_t last = begin;
    for (int s = REQ_THROTTLED; s < REQ_STAMPS; s++) {
        if (!r->t[s])
            continue;
        took[s] = elapsed(last, r->t[s]);
        last += took[s];
        if (s == REQ_PARSED && r->waits.peer_ns) {
            took[REQ_COORDINATOR] = carve(&took[s], r->waits.peer_ns);
            if (m)
                metric_observe(m, METRIC_PRODUCE_COORDINATOR, took[REQ_COORDINATOR]);
        }
        if (m)
            metric_observe(m, (enum metric_id)rows[r->key][s], took[s]);
    }
    if (m)
        metric_observe(m, (enum metric_id)rows[r->key][REQ_RECEIVED], last - begin);
}

static void split_without_records(const struct req *r, uint64_t begin, uint64_t *took)
{
    uint64_t unthrottled = SL_MAX(begin, r->t[REQ_THROTTLED]), started = SL_MAX(unthrottled, r->t_started);
    took[REQ_THROTTLED] = unthrottled - begin;
    took[REQ_QUEUED] = started - unthrottled;
    took[REQ_HANDLED] = elapsed(started, r->t[REQ_ANSWERED]);
    took[REQ_SENT] = elapsed(r->t[REQ_ANSWERED], r->t[REQ_SENT]);
    (void)carve(&took[REQ_HANDLED], r->waits.asked_ns);
    took[REQ_REPLICATED] = carve(&took[REQ_HANDLED], r->waits.replicating_ns);
    if (r->waits.peer_ns)
        took[r->waits.role] = carve(&took[REQ_HANDLED], r->waits.peer_ns);
}

static bool is_throttled(const struct slow_request *s)
{
    return s->stage_ns[REQ_THROTTLED] > s->total_ns / 2;
}

// A client that exceeds its quota would take all places. One of its requests shows that, unless another is twice as slow.
static bool repeats_throttled(const struct slow *kept, uint64_t now, const struct slow_request *s)
{
    for (uint64_t i = 0; i < kept->n && now < kept->window_end && is_throttled(s); i++)
        if (is_throttled(&kept->now[i]) && kept->now[i].total_ns > s->total_ns / 2)
            return true;
    return false;
}

__attribute__((noinline)) static void report(struct req *r, struct metrics *m, uint64_t begin, uint64_t total)
{
    struct slow_request s = {.wall_ms = (uint64_t)reactor_wall_ms(r->net->r),
                             .total_ns = total,
                             .asked_ns = r->waits.asked_ns,
                             .bytes = r->frame_len,
                             .api = (uint64_t)r->key,
                             .version = (uint64_t)r->version,
                             .correlation_id = r->correlation_id,
                             .topic = r->moved.main_topic,
                             .partition = r->moved.main_partition,
                             .follower = r->moved.awaited ? r->moved.follower : -1,
                             .peer = r->waits.peer_ns ? r->waits.peer : -1};
    if (r->t[REQ_PARSED]) {
        split_with_records(r, begin, s.stage_ns, NULL);
        (void)carve(&s.stage_ns[REQ_QUEUED], s.asked_ns);
    } else {
        split_without_records(r, begin, s.stage_ns);
    }
    memcpy(s.client, r->client, sizeof(s.client));
    if (slow_wants(&m->slow, r->t[REQ_SENT], total) && !repeats_throttled(&m->slow, r->t[REQ_SENT], &s))
        slow_keep(&m->slow, r->t[REQ_SENT], &s);
    if (elapsed(s.stage_ns[REQ_THROTTLED], total) >= r->net->slow_ns)
        log_slow(r->conn, &s);
}

__attribute__((noinline)) static void count_stages(struct req *r, struct metrics *m, uint64_t begin,
                                                   bool sent)
{
    uint64_t took[REQ_STAGES] = {0};
    if (sent)
        req_stamp(r, REQ_SENT);
    split_with_records(r, begin, took, sent && r->key <= API_FETCH ? m : NULL);
    if (r->key == API_FETCH)
        r->waits.asked_ns = took[REQ_QUEUED];
}

void req_stages_count(struct req *r, bool sent)
{
    struct net *n = r->net;
    struct metrics *m = reactor_metrics(n->r);
    if (!m)
        return;
    // Who sends a request behind a join or a long poll has asked for that wait too.
    uint64_t begin = SL_MAX(r->t[REQ_RECEIVED], r->conn->asked_until);
    r->t[REQ_SENT] = SL_MAX(r->t[REQ_ANSWERED], reactor_now(n->r));
    if (r->t[REQ_PARSED])
        count_stages(r, m, begin, sent);
    if (r->waits.asked_ns)
        r->conn->asked_until = r->t[REQ_ANSWERED];
    uint64_t total = elapsed(begin + r->waits.asked_ns, r->t[REQ_SENT]);
    metric_observe_request(m, r->key, total);
    if (sl_unlikely(slow_wants(&m->slow, r->t[REQ_SENT], total) || total >= n->slow_ns))
        report(r, m, begin, total);
}
