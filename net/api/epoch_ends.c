// See epoch_ends.h. Each shard of this broker and each other broker gets one request.
#include "net/api/epoch_ends.h"

#include "net/api/common.h"
#include "net/cluster/cluster.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_for_leader_epoch_request.h"
#include "proto/gen/offset_for_leader_epoch_response.h"

enum { ASK_MS = 3000 };

typedef struct kp_offset_for_leader_epoch_request_offset_for_leader_topic asked_topic;
typedef struct kp_offset_for_leader_epoch_request_offset_for_leader_partition asked_part;

struct survey {
    struct req *r;
    struct query *queries;
    uint32_t pending;
    uint64_t since;
    void (*done)(struct req *r);
};

struct item {
    struct item *next;
    struct shard_epoch_part *part;
};

struct query {
    struct query *next;
    struct survey *survey;
    int32_t broker;
    uint32_t shard; // 0 on another broker
    struct item *items;
    uint32_t n;
    struct call call;
    struct shard_epochs local;
    struct peer_call peer;
    struct kp_offset_for_leader_epoch_request request;
    struct kp_offset_for_leader_epoch_response response;
};

static void one_done(struct survey *s)
{
    if (--s->pending == 0)
        s->done(s->r);
}

static void shard_responded(struct call *c)
{
    struct query *q = SL_CONTAINER_OF(c, struct query, call);
    const struct shard_epoch_part *got = q->local.parts;
    for (struct item *it = q->items; it; it = it->next)
        *it->part = *got++;
    one_done(q->survey);
}

static void ask_shard(struct req *r, struct query *q)
{
    q->local.parts = req_alloc_array(r, q->n, sizeof(*q->local.parts));
    for (struct item *it = q->items; it; it = it->next)
        q->local.parts[q->local.n++] = *it->part;
    call_send(&q->call, r, net_shard_reactor(r->net, q->shard), SHARD_EPOCH_END, &q->local, shard_responded);
}

// The response has the order of the request. Whatever differs keeps its error.
static void broker_responded(struct peer_call *c)
{
    struct query *q = SL_CONTAINER_OF(c, struct query, peer);
    struct item *it = q->items;
    req_waited_for(q->survey->r, REQ_LEADER, q->broker, q->survey->since);
    for (int32_t i = 0; !c->err && i < SL_MIN(q->response.topics_n, q->request.topics_n); i++) {
        const struct kp_offset_for_leader_epoch_response_offset_for_leader_topic_result *t =
            &q->response.topics[i];
        if (!kp_str_eq(t->topic, q->request.topics[i].topic) ||
            t->partitions_n != q->request.topics[i].partitions_n)
            break;
        for (int32_t k = 0; k < t->partitions_n; k++, it = it->next) {
            if (t->partitions[k].partition != it->part->partition)
                continue;
            it->part->error = t->partitions[k].error_code;
            it->part->end_epoch = t->partitions[k].leader_epoch;
            it->part->end_offset = t->partitions[k].end_offset;
        }
    }
    one_done(q->survey);
}

static void ask_broker(struct req *r, struct query *q)
{
    asked_part *next = req_alloc_array(r, q->n, sizeof(*next));
    const struct sl_uuid *topic = NULL;
    q->request.replica_id = -1;
    q->request.topics = req_alloc_array(r, q->n, sizeof(asked_topic));
    for (struct item *it = q->items; it; it = it->next) {
        const struct shard_epoch_part *p = it->part;
        if (!topic || !sl_uuid_eq(topic, &p->topic_id))
            q->request.topics[q->request.topics_n++] = (asked_topic){
                .topic = api_copy(r, api_topic_by_id(r, &p->topic_id)->name), .partitions = next};
        topic = &p->topic_id;
        q->request.topics[q->request.topics_n - 1].partitions_n++;
        *next++ = (asked_part){.partition = p->partition,
                               .current_leader_epoch = p->current_leader_epoch,
                               .leader_epoch = p->leader_epoch};
    }
    q->peer = (struct peer_call){.node = q->broker,
                                 .api = KEY_OFFSET_FOR_LEADER_EPOCH,
                                 .req = &q->request,
                                 .resp = &q->response,
                                 .arena = &r->arena,
                                 .timeout_ms = ASK_MS,
                                 .done = broker_responded};
    peers_send(net_peers(r->net), &q->peer);
}

static struct query *query_for(struct survey *s, int32_t broker, uint32_t shard)
{
    for (struct query *q = s->queries; q; q = q->next)
        if (q->broker == broker && q->shard == shard)
            return q;
    struct query *q = req_alloc(s->r, sizeof(*q));
    *q = (struct query){.next = s->queries, .survey = s, .broker = broker, .shard = shard};
    s->pending++;
    return s->queries = q;
}

void epoch_ends_ask(struct req *r, struct shard_epoch_part *parts, uint32_t n, void (*done)(struct req *r))
{
    int32_t self = net_image(r->net)->node_id;
    struct item *items = req_alloc_array(r, n, sizeof(*items));
    struct survey *s = req_alloc(r, sizeof(*s));
    *s = (struct survey){.r = r, .pending = 1, .since = reactor_now(r->net->r), .done = done};
    req_expect(r, n * (sizeof(asked_topic) + sizeof(*parts)));
    req_commit(r);
    for (uint32_t i = 0; i < n; i++) {
        struct shard_epoch_part *p = &parts[i];
        const struct meta_partition *mp = &api_topic_by_id(r, &p->topic_id)->partitions[p->partition];
        p->current_leader_epoch = mp->leader_epoch;
        p->error = mp->leader < 0 ? KERR_LEADER_NOT_AVAILABLE : KERR_NETWORK_EXCEPTION;
        if (mp->leader < 0 || r->net->stopping)
            continue;
        struct query *q = query_for(
            s, mp->leader, mp->leader == self ? net_shard_of(r->net, &p->topic_id, p->partition) : 0);
        items[i] = (struct item){.next = q->items, .part = p};
        q->items = &items[i];
        q->n++;
    }
    for (struct query *q = s->queries; q; q = q->next)
        (q->broker == self ? ask_shard : ask_broker)(r, q);
    one_done(s);
}
