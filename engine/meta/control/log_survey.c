// A *survey* asks the replicas of leaderless partitions how far their logs reach, for an unclean election. log_survey.h has the
// contract, and says which brokers support which request.
//
// Each broker gets a *visit*: a fiber with a connection of its own. It sends DescribeLogDirs, two ListOffsets, and then one Fetch for
// each leader epoch, and fills in that broker's reports (log_report.h). The last visit to end calls the survey's `done`.
//
// After a transient error a visit starts over, every RETRY_MS until the survey's deadline. Then, or after a permanent error, it logs a
// warning. What the broker has reported so far is kept, and the rest stays unknown.
#include "engine/meta/control/log_survey.h"

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/ask.h"
#include "engine/client/peer.h"
#include "proto/gen/describe_log_dirs_request.h"
#include "proto/gen/describe_log_dirs_response.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

// ANY_REPLICA and ANY_REPLICA_AS_NODE are replica ids with which a broker responds although it does not lead. LATEST and MAX_TIMESTAMP
// are the special timestamps of ListOffsets.
enum { RETRY_MS = 100, ANY_REPLICA = -2, ANY_REPLICA_AS_NODE = -3, LATEST = -1, MAX_TIMESTAMP = -3 };
enum { FETCH_VERSION = 12 }; // the only one with both topic names and diverging epochs

struct visit {
    struct visit *next;
    struct log_survey *of;
    int32_t broker;
    bool as_node; // the controller's principal lacks Read, so it fetches with ClusterAction
    struct peer peer;
    struct arena arena; // for one attempt's requests and responses
};
struct log_survey {
    struct list_node node;
    struct log_surveys *all;
    struct log_queries queries; // the partitions, and the reports that the visits fill in
    struct visit *visits;
    uint32_t running;  // visits that have not ended
    uint64_t deadline; // ns of the reactor's clock; 0: the survey was aborted
    void (*done)(struct meta *m, void *owner);
    void *owner;
};
struct log_surveys {
    struct meta *m;
    struct list_node list;
    struct fiber_wait fibers; // counts the visits of all surveys
};

// ---- requests -----------------------------------------------------------------------------------------------------------
static uint32_t ms_left(const struct log_survey *s)
{
    uint64_t now = reactor_now(s->all->m->r);
    return s->deadline > now ? (uint32_t)((s->deadline - now) / MS) : 0;
}

static int ask(struct visit *v, int16_t api, const void *request, void *response)
{
    return ms_left(v->of) ? peer_ask(&v->peer, api, request, response, &v->arena, ms_left(v->of))
                          : -ETIMEDOUT;
}

static struct log_report *report_of(const struct visit *v, struct kp_str topic, int32_t index)
{
    return log_queries_report(&v->of->queries, topic, index, v->broker);
}

static struct kp_list_offsets_request offsets_request(struct visit *v, int64_t timestamp)
{
    const struct log_query *all = v->of->queries.all;
    struct kp_list_offsets_request q = {.replica_id = ANY_REPLICA, .timeout_ms = SURVEY_MS};
    struct kp_list_offsets_request_list_offsets_partition *p =
        must_array(&v->arena, HASH_COUNT(all), sizeof(*p));
    q.topics = must_array(&v->arena, HASH_COUNT(all), sizeof(*q.topics));
    for (const struct log_query *x = all; x; x = x->hh.next) {
        struct kp_str name = kp_str_of(x->topic);
        if (!report_of(v, name, x->index))
            continue;
        if (!q.topics_n || !kp_str_eq(q.topics[q.topics_n - 1].name, name))
            q.topics[q.topics_n++] =
                (struct kp_list_offsets_request_list_offsets_topic){.name = name, .partitions = p};
        *p++ = (struct kp_list_offsets_request_list_offsets_partition){
            .partition_index = x->index, .current_leader_epoch = x->leader_epoch, .timestamp = timestamp};
        q.topics[q.topics_n - 1].partitions_n++;
    }
    return q;
}

// No record has the epoch of a partition without a leader. A broker that returns that epoch, as Kafka does, has not looked at its log,
// so its last epoch stays unknown.
static void take_offset(struct log_report *r, int64_t timestamp,
                        const struct kp_list_offsets_response_list_offsets_partition_response *in)
{
    if (timestamp == MAX_TIMESTAMP) {
        r->by[BY_TIMESTAMP_EPOCH] =
            (struct log_position){r->has_end, in->leader_epoch, r->by[BY_LAST_EPOCH].end};
    } else if (in->offset >= 0) {
        r->has_end = true;
        r->by[BY_LAST_EPOCH] =
            (struct log_position){in->leader_epoch < r->leader_epoch, in->leader_epoch, in->offset};
    }
}

// Returns 0 or -errno; -EAGAIN if the broker's metadata is behind.
static int query_offsets(struct visit *v, int64_t timestamp)
{
    struct kp_list_offsets_request q = offsets_request(v, timestamp);
    struct kp_list_offsets_response in;
    bool behind = false;
    int rc = ask(v, KEY_LIST_OFFSETS, &q, &in);
    for (int32_t i = 0; !rc && i < in.topics_n; i++)
        for (int32_t k = 0; k < in.topics[i].partitions_n; k++) {
            const struct kp_list_offsets_response_list_offsets_partition_response *p =
                &in.topics[i].partitions[k];
            struct log_report *r = report_of(v, in.topics[i].name, p->partition_index);
            behind |= p->error_code == KERR_UNKNOWN_LEADER_EPOCH;
            if (r && !p->error_code)
                take_offset(r, timestamp, p);
        }
    return !rc && behind ? -EAGAIN : rc;
}

static void take_sizes(struct visit *v,
                       const struct kp_describe_log_dirs_response_describe_log_dirs_topic *in)
{
    for (int32_t i = 0; i < in->partitions_n; i++) {
        struct log_report *r = report_of(v, in->name, in->partitions[i].partition_index);
        if (r && !in->partitions[i].is_future_key && in->partitions[i].partition_size >= 0)
            r->by[BY_SIZE] = (struct log_position){true, -1, in->partitions[i].partition_size};
    }
}

static int query_sizes(struct visit *v)
{
    struct kp_list_offsets_request like = offsets_request(v, LATEST);
    struct kp_describe_log_dirs_request q = {.topics_n = like.topics_n};
    struct kp_describe_log_dirs_response in;
    q.topics = must_array(&v->arena, (size_t)q.topics_n, sizeof(*q.topics));
    for (int32_t i = 0; i < q.topics_n; i++) {
        q.topics[i].topic = like.topics[i].name;
        q.topics[i].partitions_n = like.topics[i].partitions_n;
        q.topics[i].partitions = must_array(&v->arena, (size_t)q.topics[i].partitions_n, sizeof(int32_t));
        for (int32_t k = 0; k < q.topics[i].partitions_n; k++)
            q.topics[i].partitions[k] = like.topics[i].partitions[k].partition_index;
    }
    int rc = ask(v, KEY_DESCRIBE_LOG_DIRS, &q, &in);
    for (int32_t i = 0; !rc && i < in.results_n; i++)
        for (int32_t k = 0; k < in.results[i].topics_n; k++)
            take_sizes(v, &in.results[i].topics[k]);
    return rc;
}

// Only a leader responds to OffsetForLeaderEpoch. But if a Fetch claims to have more of an epoch than exists, any replica reports where
// that epoch ends, as the diverging epoch.
static struct kp_fetch_request epochs_request(struct visit *v)
{
    const struct log_query *all = v->of->queries.all;
    struct kp_fetch_request_fetch_partition *p = must_array(&v->arena, HASH_COUNT(all), sizeof(*p));
    struct kp_fetch_request q;
    kp_fetch_request_init(&q);
    q.replica_id = v->as_node ? ANY_REPLICA_AS_NODE : ANY_REPLICA;
    q.topics = must_array(&v->arena, HASH_COUNT(all), sizeof(*q.topics));
    for (const struct log_query *x = all; x; x = x->hh.next) {
        struct kp_str name = kp_str_of(x->topic);
        const struct log_report *r = report_of(v, name, x->index);
        if (!r || r->next_epoch < 0)
            continue;
        if (!q.topics_n || !kp_str_eq(q.topics[q.topics_n - 1].topic, name))
            q.topics[q.topics_n++] = (struct kp_fetch_request_fetch_topic){.topic = name, .partitions = p};
        kp_fetch_request_fetch_partition_init(p);
        p->partition = x->index;
        p->current_leader_epoch = x->leader_epoch;
        p->fetch_offset = INT64_MAX;
        p->last_fetched_epoch = r->next_epoch;
        p++;
        q.topics[q.topics_n - 1].partitions_n++;
    }
    return q;
}

// Takes the epochs from a Fetch response. Returns false if it has none of the partitions that were asked for.
static bool take_epochs(struct visit *v, const struct kp_fetch_response *in)
{
    bool any = false, denied = false;
    for (int32_t i = 0; i < in->responses_n; i++)
        for (int32_t k = 0; k < in->responses[i].partitions_n; k++) {
            const struct kp_fetch_response_partition_data *p = &in->responses[i].partitions[k];
            struct log_report *r = report_of(v, in->responses[i].topic, p->partition_index);
            struct log_epoch_reply reply = {p->diverging_epoch.epoch, p->diverging_epoch.end_offset,
                                            p->log_start_offset, p->high_watermark};
            if (!r || r->next_epoch < 0)
                continue;
            if (p->error_code == KERR_TOPIC_AUTHORIZATION_FAILED && !v->as_node) {
                denied = true;
                continue;
            }
            any = true;
            if (p->error_code ? p->error_code == KERR_OFFSET_OUT_OF_RANGE : reply.epoch >= 0)
                log_report_take_epoch(r, &reply);
            else
                r->next_epoch = -1;
        }
    v->as_node |= denied && !any; // switch only once the topics that the principal may read are done
    return any || denied;
}

static int query_epochs(struct visit *v)
{
    for (const struct log_query *x = v->of->queries.all; x; x = x->hh.next) {
        struct log_report *r = report_of(v, kp_str_of(x->topic), x->index);
        if (r)
            log_report_begin_epochs(r);
    }
    while (ms_left(v->of) && peer_up(&v->peer)) {
        struct kp_fetch_response in;
        struct ask call;
        arena_reset(&v->arena);
        struct kp_fetch_request q = epochs_request(v);
        if (!q.topics_n)
            return 0;
        int rc = ask_into(&v->peer.link, &call, KEY_FETCH, FETCH_VERSION, &q, &in, &v->arena, ms_left(v->of));
        ask_free(&call);
        if (rc || !take_epochs(v, &in))
            return rc;
    }
    return ms_left(v->of) ? -ENOTCONN : -ETIMEDOUT;
}

// ---- one broker ---------------------------------------------------------------------------------------------------------
static const struct meta_endpoint *endpoint_with(const struct meta_broker *b, int16_t protocol)
{
    for (uint32_t i = 0; i < b->endpoints_n; i++)
        if (b->endpoints[i].security_protocol == protocol)
            return &b->endpoints[i];
    return NULL;
}

// Connects to the broker's inter-broker listener. A node that is only a controller does not know that listener. It takes the first one
// with the security protocol of its controller listener, or else a plaintext one.
static int open_connection(struct visit *v)
{
    const struct meta *m = v->of->all->m;
    const struct meta_broker *b = meta_find_broker(&m->image->pub, v->broker);
    const struct cfg_listener *among = cfg_inter_broker(m->cfg);
    if (!b || b->fenced)
        return -ENOENT;
    const struct meta_endpoint *ep = among ? meta_find_endpoint(b, among->name)
                                           : endpoint_with(b, (int16_t)cfg_controller(m->cfg)->protocol);
    v->peer.kind = ep && !among ? PEER_CONTROLLER : PEER_BROKER;
    if (!ep && !among)
        ep = endpoint_with(b, CFG_PLAINTEXT);
    return ep ? peer_open(&v->peer, v->broker, ep->host, ep->port, ms_left(v->of) + 1) : -ENOPROTOOPT;
}

static int attempt(struct visit *v)
{
    arena_reset(&v->arena);
    int rc = open_connection(v);
    if (!rc)
        rc = query_sizes(v);
    if (!rc)
        rc = query_offsets(v, LATEST);
    if (!rc)
        rc = query_offsets(v, MAX_TIMESTAMP);
    return rc ? rc : query_epochs(v);
}

// Whether another attempt may succeed. A refused connection may: a broker opens its listeners only after it is unfenced.
static bool is_transient(int rc)
{
    return rc && rc != -ENOENT && rc != -ENOPROTOOPT && rc != -EPROTONOSUPPORT && rc != -EINVAL &&
           rc != -EACCES && rc != -EKEYREJECTED;
}

static void visit_run(void *arg)
{
    struct visit *v = arg;
    struct log_survey *s = v->of;
    struct log_surveys *all = s->all;
    int rc = attempt(v);
    while (is_transient(rc) && ms_left(s) > RETRY_MS) {
        fiber_sleep(RETRY_MS * MS);
        rc = attempt(v);
    }
    if (rc && s->deadline)
        SL_LOG_EVERY(5000, SL_WARN, "controller",
                     "querying replica logs for an election failed broker=%d error=%s", v->broker,
                     rc == -ENOENT        ? "it is fenced"
                     : rc == -ENOPROTOOPT ? "it has no listener that this controller can use"
                                          : link_strerror(rc));
    peer_end(&v->peer);
    if (!--s->running)
        s->done(all->m, s->owner);
    fiber_wait_done(&all->fibers);
}

static void visit_start(struct log_survey *s, int32_t broker)
{
    struct meta *m = s->all->m;
    for (const struct visit *v = s->visits; v; v = v->next)
        if (v->broker == broker)
            return;
    struct visit *v = must_calloc(1, sizeof(*v));
    v->next = s->visits;
    v->of = s;
    v->broker = broker;
    arena_init(&v->arena, 0);
    peer_init(&v->peer, m->r, m->cfg, PEER_BROKER, "controller");
    s->visits = v;
    s->running++;
    fiber_wait_add(&s->all->fibers, 1);
    must_have(fiber_spawn(m->r, visit_run, v, 0));
}

// ---- surveys ------------------------------------------------------------------------------------------------------------
struct log_surveys *log_surveys_create(struct meta *m)
{
    struct log_surveys *all = must_calloc(1, sizeof(*all));
    all->m = m;
    list_init(&all->list);
    return all;
}

struct log_survey *log_survey_start(struct log_surveys *all, const struct decision *d,
                                    void (*done)(struct meta *m, void *owner), void *owner)
{
    struct log_survey *s = must_calloc(1, sizeof(*s));
    *s = (struct log_survey){.all = all, .deadline = d->now + SURVEY_MS * MS, .done = done, .owner = owner};
    list_init(&s->node);
    list_push_back(&all->list, &s->node);
    log_queries_init(&s->queries, d);
    for (const struct log_query *x = s->queries.all; x; x = x->hh.next)
        for (uint32_t i = 0; i < x->reports_n; i++)
            visit_start(s, x->reports[i].broker);
    SL_ASSERT(s->running);
    return s;
}

struct log_survey *log_surveys_find(struct log_surveys *all, const void *owner)
{
    list_foreach(n, &all->list)
    {
        if (list_entry(n, struct log_survey, node)->owner == owner)
            return list_entry(n, struct log_survey, node);
    }
    return NULL;
}

const struct log_queries *log_survey_results(const struct log_survey *s)
{
    return s && !s->running ? &s->queries : NULL;
}

void log_survey_free(struct log_survey *s)
{
    if (!s)
        return;
    for (struct visit *v = s->visits, *next; v; v = next) {
        next = v->next;
        arena_free(&v->arena);
        free(v);
    }
    log_queries_free(&s->queries);
    list_remove(&s->node);
    free(s);
}

void log_surveys_end(struct log_surveys *all)
{
    list_foreach(n, &all->list)
    {
        struct log_survey *s = list_entry(n, struct log_survey, node);
        s->deadline = 0;
        for (struct visit *v = s->visits; v; v = v->next)
            peer_shut(&v->peer);
    }
    fiber_wait(&all->fibers);
}

void log_surveys_destroy(struct log_surveys *all)
{
    list_foreach_safe(n, &all->list) log_survey_free(list_entry(n, struct log_survey, node));
    free(all);
}
