// DescribeActivity (key 19002), version 0: what this broker is doing, for `sluice top`, `slow` and `bundle`, and the console.
// docs/internals/activity.md has the contract.
//
// Traffic and connections belong to the net services. The request visits one after the other, and lends each its arena.
#include "net/api/common.h"

#include "engine/base/must.h"
#include "engine/io/disk.h"
#include "engine/io/space.h"
#include "engine/shard/health/health.h"
#include "net/monitoring/http_pages.h"
#include "net/monitoring/traffic.h"
#include "proto/gen/describe_activity_request.h"
#include "proto/gen/describe_activity_response.h"
#include "proto/gen/keys.h"

enum { METRICS_TEXT_BYTES = 512 << 10 }; // an estimate, for the budget

struct state {
    struct req *r;
    struct kp_describe_activity_request m;
    struct kp_describe_activity_response out;
    struct sl_uuid *topics; // of out.traffic
    uint32_t traffic_cap, connections_cap;
    uint32_t visited;
    uint64_t now;
    struct call call;
};

// ---- on each net service's reactor ----------------------------------------------------------------------------------------
static void add_traffic(void *arg, const struct traffic_row *row)
{
    struct state *st = arg;
    SL_ASSERT((uint32_t)st->out.traffic_n < st->traffic_cap);
    st->topics[st->out.traffic_n] = row->topic;
    st->out.traffic[st->out.traffic_n++] =
        (struct kp_describe_activity_response_traffic){.user = req_keep_str(st->r, row->user),
                                                       .client_id = req_keep_str(st->r, row->client),
                                                       .requests = (int64_t)row->requests,
                                                       .bytes_in = (int64_t)row->bytes_in,
                                                       .bytes_out = (int64_t)row->bytes_out,
                                                       .batches = (int64_t)row->batches,
                                                       .records = (int64_t)row->records};
}

static void add_connection(struct state *st, const struct census_row *c)
{
    st->out.connections[st->out.connections_n++] = (struct kp_describe_activity_response_connection){
        .user = api_copy(st->r, c->authenticated ? c->user : NULL),
        .client_id = api_copy(st->r, c->seen.client),
        .software = api_copy(st->r, c->seen.software),
        .address = api_copy(st->r, c->peer),
        .listener = kp_str_of(c->listener),
        .produces = (int64_t)c->seen.requests[CENSUS_PRODUCE],
        .fetches = (int64_t)c->seen.requests[CENSUS_FETCH],
        .lookups = (int64_t)c->seen.requests[CENSUS_LOOKUP],
        .others = (int64_t)c->seen.requests[CENSUS_OTHER],
        .idle_ms = st->now > c->active ? (int64_t)((st->now - c->active) / 1000000) : 0,
        .open = c->open,
        .throttled = c->throttled,
        .internal = c->internal,
        .not_refused = !c->seen.refused};
}

static void add_connections(struct state *st, const struct net *n)
{
    uint32_t room = st->connections_cap - (uint32_t)st->out.connections_n, open = SL_MIN(n->conns_n, room);
    struct list_node *node = n->conns.next;
    for (uint32_t i = 0; i < open; i++, node = node->next) {
        struct census_row row;
        census_describe(list_entry(node, struct conn, node), &row);
        add_connection(st, &row);
    }
    st->out.unlisted_connections += (int32_t)(n->conns_n - open);
    for (uint32_t i = 0; i < n->closed_n && i < CENSUS_CLOSED && i < room - open; i++)
        add_connection(st, &n->closed[i]);
}

void activity_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m)
{
    struct state *st = (struct state *)(uintptr_t)m->u[0];
    if (st->traffic_cap)
        traffic_each(n->traffic, (enum traffic_by)st->m.traffic_by, st->now, add_traffic, st);
    if (st->connections_cap)
        add_connections(st, n);
    reactor_reply(n->r, from, NET_ACTIVITY, SVC_NET)->u[0] = m->u[0];
}

// ---- on the request's reactor ---------------------------------------------------------------------------------------------
// Null for a topic that was deleted, or that the user may not describe. Valid in this turn.
static struct kp_str visible_name(struct req *r, const struct sl_uuid *id)
{
    const struct meta_topic *t = api_topic_by_id(r, id);
    return t && auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, api_topic_name(t)) ? api_topic_name(t) : KP_STR_NULL;
}

static void fill_slow(struct req *r, const struct slow_request *s,
                      struct kp_describe_activity_response_slow_request *o)
{
    struct kp_str topic = visible_name(r, &s->topic);
    struct named_stage stages[REQ_STAGES];
    *o = (struct kp_describe_activity_response_slow_request){
        .ended_ms = (int64_t)s->wall_ms,
        .api_key = (int16_t)s->api,
        .client_id = api_copy(r, s->client),
        .topic = topic,
        .partition = topic.n < 0 ? -1 : (int32_t)s->partition,
        .follower = (int32_t)s->follower,
        .peer = (int32_t)s->peer,
        .correlation_id = (int32_t)s->correlation_id,
        .request_bytes = (int64_t)s->bytes,
        .total_ns = (int64_t)s->total_ns,
        .stages = req_alloc_array(r, REQ_STAGES, sizeof(*o->stages))};
    for (uint32_t i = 0, n = stages_of(s, stages); i < n; i++)
        o->stages[o->stages_n++] = (struct kp_describe_activity_response_stage){
            .name = kp_str_of(stages[i].name), .ns = (int64_t)stages[i].ns};
}

static void add_slow(struct req *r, struct kp_describe_activity_response *out)
{
    const struct net_config *cfg = &r->net->cfg;
    struct slow_request kept[2 * SLOW_KEEP];
    // An idle reactor still has its last requests, however old they are.
    int64_t oldest_ms = reactor_wall_ms(r->net->r) - (int64_t)(2 * SLOW_WINDOW_NS / 1000000);
    out->slow_requests = req_alloc_array(r, cfg->metrics_n * SL_ARRAY_LEN(kept), sizeof(*out->slow_requests));
    for (uint32_t i = 0; i < cfg->metrics_n; i++)
        for (uint32_t k = 0, n = slow_read(&cfg->metrics[i].slow, kept); k < n; k++)
            if ((int64_t)kept[k].wall_ms >= oldest_ms)
                fill_slow(r, &kept[k], &out->slow_requests[out->slow_requests_n++]);
}

static void add_metrics(struct req *r, struct kp_describe_activity_response *out)
{
    int64_t *words = req_alloc_array(r, METRIC_WORDS, sizeof(*words));
    struct durations *durations = req_alloc_array(r, DURATION_SLOTS, sizeof(*durations));
    struct metrics *sum = must_have(metrics_create(1));
    metrics_snapshot(r->net->cfg.metrics, r->net->cfg.metrics_n, sum);
    memcpy(words, sum->words, sizeof(sum->words));
    memcpy(durations, sum->durations, sizeof(sum->durations));
    metrics_destroy(sum);
    out->metrics = req_alloc_array(r, METRIC_COUNT + DURATION_SLOTS, sizeof(*out->metrics));
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) {
        const struct metric_info *info = metric_describe(id);
        out->metrics[out->metrics_n++] =
            (struct kp_describe_activity_response_metric){.name = kp_str_of(info->name),
                                                          .labels = kp_str_of(info->labels),
                                                          .values = words + info->at,
                                                          .values_n = METRIC_WORDS_(info->kind)};
    }
    for (uint32_t slot = 0; slot < DURATION_SLOTS; slot++) {
        const struct kp_api *api = kp_api_find(duration_key(slot));
        if (api && durations_count(&durations[slot]))
            out->metrics[out->metrics_n++] =
                (struct kp_describe_activity_response_metric){.name = KP_STR_LIT(METRIC_DURATION_NAME),
                                                              .labels = api_text(r, "api=\"%s\"", api->name),
                                                              .values = (int64_t *)durations[slot].words,
                                                              .values_n = DURATION_WORDS};
    }
}

static void add_log_dirs(struct req *r, struct kp_describe_activity_response *out)
{
    const struct meta_image *img = net_image(r->net);
    out->log_dirs = req_alloc_array(r, img->dirs_n, sizeof(*out->log_dirs));
    for (uint32_t i = 0; i < img->dirs_n; i++) {
        const struct meta_dir *d = &img->dirs[i];
        uint64_t device = 0;
        if (d->data && d->online && !io_device(d->path, &device))
            out->log_dirs[out->log_dirs_n++] =
                (struct kp_describe_activity_response_log_dir){api_path(r, d->path), (int64_t)device};
    }
}

// The greatest reading among the reactors. A snapshot would sum all other metrics too.
static int32_t highest(const struct net_config *cfg, enum metric_id id)
{
    int64_t most = -1;
    for (uint32_t i = 0; i < cfg->metrics_n; i++)
        most = SL_MAX(most, metrics_reading(&cfg->metrics[i], id));
    return (int32_t)SL_MIN(most, (int64_t)INT32_MAX);
}

static void add_headroom(struct req *r, struct kp_describe_activity_response *out)
{
    static const enum cfg_key keys[DISK_UNITS] = {CFG_SLUICE_DISK_BYTES_PER_SECOND,
                                                  CFG_SLUICE_DISK_REQUESTS_PER_SECOND};
    const struct net_config *cfg = &r->net->cfg;
    out->storage_thread_percent = highest(cfg, METRIC_BUSIEST_STORAGE);
    out->network_thread_percent = highest(cfg, METRIC_BUSIEST_NETWORK);
    out->disk_limits = req_alloc_array(r, DISK_UNITS, sizeof(*out->disk_limits));
    for (enum disk_unit u = 0; u < DISK_UNITS && cfg->health; u++) {
        const struct kp_describe_activity_response_disk_limit limit = {
            .iops = u == DISK_REQUESTS,
            .stated = cfg_int(cfg->cfg, keys[u]) != 0,
            .per_second = (int64_t)cfg->health->busiest_disk_limits[u],
            .used_percent = highest(cfg, (enum metric_id)(METRIC_DISK_USED_BYTES + u))};
        if (limit.per_second && limit.used_percent >= 0)
            out->disk_limits[out->disk_limits_n++] = limit;
    }
}

static void respond(struct req *r)
{
    struct state *st = r->state;
    struct kp_describe_activity_response *out = &st->out;
    struct sbuf text = {0};
    for (int32_t i = 0; i < out->traffic_n; i++)
        out->traffic[i].topic = visible_name(r, &st->topics[i]);
    add_headroom(r, out);
    if (st->m.slow_requests)
        add_slow(r, out);
    if (st->m.metrics)
        add_metrics(r, out);
    if (st->m.log_dirs)
        add_log_dirs(r, out);
    if (st->m.metrics_text && http_print_metrics(r->net, &text))
        out->error_code = KERR_UNKNOWN_SERVER_ERROR;
    out->metrics_text = (struct kp_bytes){(const uint8_t *)sbuf_cstr(&text), (int32_t)text.len};
    if (st->m.log) {
        char *lines = req_alloc(r, SL_LOG_QUEUE);
        out->log = (struct kp_bytes){(const uint8_t *)lines, (int32_t)sl_log_recent(lines)};
    }
    REQ_RESPOND(r, out, describe_activity_response);
    sbuf_free(&text);
}

static void visit_next(struct call *c)
{
    struct state *st = SL_CONTAINER_OF(c, struct state, call);
    const struct placement *p = st->r->net->cfg.placement;
    if (st->visited < p->nets && (st->traffic_cap || st->connections_cap))
        call_send(c, st->r, p->net_reactor[st->visited++], NET_ACTIVITY, st, visit_next);
    else
        respond(st->r);
}

static uint32_t connections_to_list(const struct net *n)
{
    uint64_t open = 0;
    for (uint32_t i = 0; i < n->cfg.metrics_n; i++)
        open += metric_get(&n->cfg.metrics[i], METRIC_NET_CONNECTIONS);
    return (uint32_t)SL_MIN(open, (uint64_t)CENSUS_ROWS) + n->cfg.placement->nets * CENSUS_CLOSED;
}

// Takes the memory while the request can still wait for it. The rows are not zeroed, because most stay unused.
static void reserve(struct req *r, struct state *st)
{
    if (st->m.traffic_by != TRAFFIC_NONE)
        st->traffic_cap = r->net->cfg.placement->nets * traffic_rows_max(r->net->traffic);
    if (st->m.connections)
        st->connections_cap = connections_to_list(r->net);
    st->topics = must_have(arena_array(&r->arena, st->traffic_cap, sizeof(*st->topics)));
    st->out.traffic = must_have(arena_array(&r->arena, st->traffic_cap, sizeof(*st->out.traffic)));
    st->out.connections = req_alloc_array(r, st->connections_cap, sizeof(*st->out.connections));
    req_expect(r, (size_t)st->traffic_cap * 2 * TRAFFIC_NAME_MAX +
                      st->connections_cap * sizeof(struct census_row) +
                      (st->m.metrics ? sizeof(struct metrics) : 0) +
                      (st->m.metrics_text ? METRICS_TEXT_BYTES : 0) + (st->m.log ? SL_LOG_QUEUE : 0));
    req_commit(r);
}

static void refuse(struct state *st, int16_t error, const char *why)
{
    st->out.error_code = error;
    st->out.error_message = kp_str_of(why);
    REQ_RESPOND(st->r, &st->out, describe_activity_response);
}

static void start(struct req *r)
{
    struct state *st = r->state = req_alloc(r, sizeof(*st));
    if (!REQ_DECODE(r, &st->m, describe_activity_request) || !api_require_image(r))
        return;
    st->r = r;
    st->now = reactor_now(r->net->r);
    kp_describe_activity_response_init(&st->out);
    st->out.window_ms = (int32_t)(traffic_window_ns(st->now) / 1000000);
    if (st->m.traffic_by < TRAFFIC_NONE || st->m.traffic_by >= TRAFFIC_GROUPINGS) {
        refuse(st, KERR_INVALID_REQUEST, "TrafficBy must be from -1 to 3.");
    } else if (st->m.log && !auth_may(r, ACL_ALTER, AUTH_CLUSTER)) { // it names all topics and groups
        refuse(st, KERR_CLUSTER_AUTHORIZATION_FAILED, "The log needs the permission ALTER on the cluster.");
    } else {
        reserve(r, st);
        visit_next(&st->call);
    }
}

const struct api_handler api_describe_activity = {
    .key = KEY_DESCRIBE_ACTIVITY, .min = 0, .max = 0, .start = start};
