#include "engine/client/activity.h"

#include <errno.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/io/fiber.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

enum { STACK_BYTES = 256 << 10 }; // for the resolver and TLS

void activity_of_broker(struct client *c, const struct kp_describe_activity_request *req, struct arena *a,
                        struct broker_activity *b)
{
    const struct client_to to = {.route = CLIENT_NODE, .node = b->id, .no_retry = true};
    struct kp_describe_activity_response *m = &b->response;
    struct kp_str why = KP_STR_NULL;
    int rc = client_ask(c, to, KEY_DESCRIBE_ACTIVITY, req, m, a);
    if (rc) {
        kp_describe_activity_response_init(m);
        why = kp_str_of(rc == -EPROTONOSUPPORT ? "Kafka and older releases of Sluice do not report this"
                                               : client_error(c));
    } else if (m->error_code) {
        why = m->error_message.n > 0 ? m->error_message : kp_str_of(kerr_name(m->error_code));
    }
    b->error = why.n < 0 ? NULL : must_have(arena_strndup(a, why.p, (size_t)why.n));
}

struct round {
    struct client *client;
    const struct kp_describe_activity_request *req;
    struct arena *arena;
    struct activity *out;
    uint32_t started;
    struct fiber_wait all;
};

static void ask_next(void *arg)
{
    struct round *r = arg;
    struct broker_activity *b = &r->out->brokers[r->started++];
    activity_of_broker(r->client, r->req, r->arena, b);
    r->out->reported += !b->error;
    fiber_wait_done(&r->all);
}

int activity_of_cluster(struct client *c, const struct kp_describe_activity_request *req, struct arena *a,
                        struct activity *out)
{
    const struct kp_metadata_request no_topics = {.allow_auto_topic_creation =
                                                      true}; // the only value of old versions
    struct kp_metadata_response m;
    struct round r = {.client = c, .req = req, .arena = a, .out = out};
    *out = (struct activity){0};
    int rc = client_ask(c, (struct client_to){0}, KEY_METADATA, &no_topics, &m, a);
    if (rc)
        return rc;
    if (m.brokers_n <= 0)
        return client_fail(c, -EAGAIN, "the cluster lists no broker");
    client_nodes_take(c, &m);
    out->n = (uint32_t)m.brokers_n;
    out->brokers = must_array(a, out->n, sizeof(*out->brokers));
    for (uint32_t i = 0; i < out->n; i++)
        out->brokers[i].id = m.brokers[i].node_id;
    sl_sort(out->brokers, out->n, sizeof(*out->brokers), sl_compare_i32);
    fiber_wait_add(&r.all, out->n);
    for (uint32_t i = 0; i < out->n; i++)
        must_have(fiber_spawn(reactor_current(), ask_next, &r, STACK_BYTES));
    fiber_wait(&r.all);
    return 0;
}

// ---- headroom -----------------------------------------------------------------------------------------------------------
struct headroom activity_headroom(const struct broker_activity *b)
{
    const struct kp_describe_activity_response *m = &b->response;
    struct headroom h = {.thread_percent = -1, .disk_percent = -1, .disk_per_second = -1};
    int32_t storage = m->storage_thread_percent, network = m->network_thread_percent;
    if (b->error)
        return h;
    if (storage >= 0 || network >= 0) {
        h.thread_percent = SL_MAX(storage, network);
        h.thread_role = storage == network ? "both" : storage > network ? "storage" : "network";
    }
    for (int32_t i = 0; i < m->disk_limits_n; i++) {
        const struct kp_describe_activity_response_disk_limit *limit = &m->disk_limits[i];
        if (limit->used_percent <= h.disk_percent)
            continue;
        h.disk_percent = limit->used_percent;
        h.disk_limit = limit->iops ? "iops" : "throughput";
        h.disk_per_second = limit->per_second;
        h.disk_source = limit->stated ? "stated" : "measured";
    }
    return h;
}

// ---- slow requests ------------------------------------------------------------------------------------------------------
static int slowest_first(const void *x, const void *y)
{
    const struct slow_row *a = x, *b = y;
    return sl_compare_i64(&b->request->total_ns, &a->request->total_ns);
}

int activity_slow(struct client *c, struct arena *a, struct slow_report *out)
{
    const struct kp_describe_activity_request req = {.traffic_by = TRAFFIC_NONE, .slow_requests = true};
    size_t rows = 0;
    int rc = activity_of_cluster(c, &req, a, &out->from);
    for (uint32_t i = 0; i < out->from.n; i++)
        rows += (size_t)out->from.brokers[i].response.slow_requests_n;
    out->rows = must_array(a, rows, sizeof(*out->rows));
    out->n = 0;
    for (uint32_t i = 0; i < out->from.n; i++) {
        const struct broker_activity *b = &out->from.brokers[i];
        for (int32_t k = 0; k < b->response.slow_requests_n; k++)
            out->rows[out->n++] = (struct slow_row){b->id, &b->response.slow_requests[k]};
    }
    sl_sort(out->rows, out->n, sizeof(*out->rows), slowest_first);
    return rc;
}

// ---- traffic ------------------------------------------------------------------------------------------------------------
static int by_names(const void *x, const void *y)
{
    const struct traffic_rate *a = x, *b = y;
    return kp_str_cmp(a->client, b->client) ?: kp_str_cmp(a->user, b->user) ?: kp_str_cmp(a->topic, b->topic);
}

static int by_rank(const void *x, const void *y)
{
    const struct traffic_rate *a = x, *b = y;
    return (a->rank < b->rank) - (a->rank > b->rank) ?: by_names(x, y);
}

static bool is_wanted(const struct traffic_query *q, struct kp_str topic)
{
    for (uint32_t i = 0; i < q->topics_n; i++)
        if (kp_str_eq(topic, kp_str_of(q->topics[i])))
            return true;
    return !q->topics_n;
}

static void add_rates(const struct traffic_query *q, const struct kp_describe_activity_response *m,
                      struct traffic_report *out)
{
    double seconds = SL_MAX(m->window_ms, 1) / 1e3;
    for (int32_t i = 0; i < m->traffic_n; i++) {
        const struct kp_describe_activity_response_traffic *t = &m->traffic[i];
        struct traffic_rate r = {.user = traffic_has_user(q->by) ? t->user : KP_STR_NULL,
                                 .client = traffic_has_client(q->by) ? t->client_id : KP_STR_NULL,
                                 .topic = traffic_has_topic(q->by) ? t->topic : KP_STR_NULL,
                                 .bytes_in = (double)t->bytes_in / seconds,
                                 .bytes_out = (double)t->bytes_out / seconds,
                                 .requests = (double)t->requests / seconds,
                                 .batches = (double)t->batches / seconds,
                                 .records = (double)t->records / seconds,
                                 .batches_unknown = t->batches < 0 || t->records < 0};
        const double ranks[TRAFFIC_ORDERS] = {r.bytes_in + r.bytes_out, r.bytes_in, r.bytes_out, r.requests};
        r.rank = ranks[q->order];
        if (is_wanted(q, t->topic))
            out->rows[out->n++] = r;
    }
}

static void merge_equal_names(struct traffic_report *t)
{
    uint32_t kept = 0;
    sl_sort(t->rows, t->n, sizeof(*t->rows), by_names);
    for (const struct traffic_rate *r = t->rows; r < t->rows + t->n; r++) {
        if (!kept || by_names(&t->rows[kept - 1], r)) {
            t->rows[kept++] = *r;
            continue;
        }
        struct traffic_rate *sum = &t->rows[kept - 1];
        sum->bytes_in += r->bytes_in;
        sum->bytes_out += r->bytes_out;
        sum->requests += r->requests;
        sum->batches += r->batches;
        sum->records += r->records;
        sum->batches_unknown |= r->batches_unknown;
        sum->rank += r->rank;
    }
    t->n = kept;
}

int activity_traffic(struct client *c, const struct traffic_query *q, struct arena *a,
                     struct traffic_report *out)
{
    enum traffic_by table = q->topics_n && !traffic_has_topic(q->by) ? TRAFFIC_BY_CLIENT_TOPIC : q->by;
    const struct kp_describe_activity_request req = {.traffic_by = (int8_t)table};
    size_t rows = 0;
    int rc = activity_of_cluster(c, &req, a, &out->from);
    for (uint32_t i = 0; i < out->from.n; i++)
        rows += (size_t)out->from.brokers[i].response.traffic_n;
    out->rows = must_array(a, rows, sizeof(*out->rows));
    out->n = 0;
    for (uint32_t i = 0; i < out->from.n; i++)
        add_rates(q, &out->from.brokers[i].response, out);
    merge_equal_names(out);
    sl_sort(out->rows, out->n, sizeof(*out->rows), by_rank);
    return rc;
}
