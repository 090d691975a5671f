// See load.h.
#include "tests/sim/cluster/latency/load.h"

#include <stdlib.h>

#include "proto/gen/end_txn_request.h"
#include "proto/gen/end_txn_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/init_producer_id_request.h"
#include "proto/gen/init_producer_id_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

#define CLIENT_ID "steady" // of the group and of the transactions
enum { TIMEOUT_MS = 30000, BACKOFF_MS = 100, REQUEST_BYTES = 1 << 20, GROUP_KEY = 0, TXN_KEY = 1 };

enum { TXN_TIMEOUT_MS = 3600000 }; // a new coordinator judges by its own clock, which may be 20 minutes ahead

// A producer's records for one partition.
struct queue {
    int32_t leader, leader_epoch;
    uint64_t due, sent_due; // of the oldest record that waits, and that is in flight; 0: none
    int64_t acked_end;
};

// A producer's connection to one node, with one request in flight.
struct sender {
    struct load *l;
    struct queue *queues;
    struct visitor v;
    struct fiber *idle;
    int32_t node;
    uint32_t next; // the partition that comes first in the next request
};

struct load_clients {
    struct queue queues[LOAD_PRODUCERS][LOAD_PARTITIONS];
    struct sender senders[LOAD_PRODUCERS][CLUSTER_NODES];
    struct visitor group, coordinator, leader; // the last two are of the transactions
    uint64_t began[LOAD_KINDS];                // the outstanding commit and transaction; 0: none
};

static uint64_t now(const struct load *l)
{
    return sim_now_ns(l->c->r->w);
}

static void measure(struct load *l, enum load_kind kind, uint64_t since)
{
    struct load_gauge *g = &l->gauges[kind];
    uint64_t ns = since ? now(l) - since : 0;
    g->longest_ns = SL_MAX(g->longest_ns, ns);
    if (ns > g->limit_ns)
        g->slow_until = now(l);
}

static void complete(struct load *l, enum load_kind kind, uint64_t *since)
{
    if (l->gauges[kind].limit_ns && now(l) - *since > l->gauges[kind].limit_ns)
        run_say(l->c->r, "  an operation of kind %d took %u ms", kind, (uint32_t)((now(l) - *since) / MS));
    measure(l, kind, *since);
    l->gauges[kind].completed++;
    l->gauges[kind].slow += now(l) - *since > l->gauges[kind].limit_ns;
    *since = 0;
}

// So that `rate` operations take a second on average.
static void pause_for(struct load *l, uint32_t rate)
{
    fiber_sleep(sl_rand_below(l->c->r->rng, 2 * SEC / rate));
}

// ---- finding leaders and coordinators -------------------------------------------------------------------------------------------
static void back_off(struct load *l, struct visitor *v)
{
    int32_t node = 1 + (int32_t)run_below(l->c->r, l->c->n);
    fiber_sleep(BACKOFF_MS * MS);
    visitor_move_to(v, node == l->silent ? node % (int32_t)l->c->n + 1 : node);
    v->failures = 0;
}

static void find_leaders(struct load *l, struct visitor *v, struct queue *queues, uint32_t n)
{
    struct kp_metadata_request_metadata_request_topic topic = {.name = KP_STR_LIT(LOAD_TOPIC)};
    struct kp_metadata_request request = {.topics = &topic, .topics_n = 1};
    struct kp_metadata_response m;
    back_off(l, v);
    if (!visitor_ask(v, KEY_METADATA, 9, &request, &m))
        return;
    for (int32_t i = 0; i < m.topics->partitions_n; i++) {
        const struct kp_metadata_response_metadata_response_partition *p = &m.topics->partitions[i];
        if ((uint32_t)p->partition_index >= n || p->leader_id < 0 ||
            p->leader_epoch < queues[p->partition_index].leader_epoch)
            continue;
        queues[p->partition_index].leader = p->leader_id;
        queues[p->partition_index].leader_epoch = p->leader_epoch;
    }
}

static void find_coordinator(struct load *l, struct visitor *v, int8_t key_type)
{
    struct kp_find_coordinator_request request = {.key = KP_STR_LIT(CLIENT_ID), .key_type = key_type};
    struct kp_find_coordinator_response m;
    back_off(l, v);
    if (visitor_ask(v, KEY_FIND_COORDINATOR, 3, &request, &m) && !m.error_code)
        visitor_move_to(v, m.node_id);
}

// ---- producers ----------------------------------------------------------------------------------------------------------------
// Sends the same batch to each of the partitions. NULL: no response came.
static const struct kp_produce_response_partition_produce_response *
produce(struct load *l, struct visitor *v, const struct batch_options *o,
        struct kp_produce_request_partition_produce_data *parts, int32_t n)
{
    static const uint8_t VALUE[LOAD_VALUE_MAX];
    struct kp_produce_request_topic_produce_data topic = {
        .name = KP_STR_LIT(LOAD_TOPIC), .partition_data = parts, .partition_data_n = n};
    struct kp_produce_request request = {.transactional_id = kp_str_of(o->transactional ? CLIENT_ID : NULL),
                                         .acks = -1,
                                         .timeout_ms = TIMEOUT_MS,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    struct kp_produce_response m;
    const uint8_t *bytes = NULL;
    size_t size = 0;
    batch_builder_reset(&v->batch);
    SL_ASSERT(!batch_builder_append(&v->batch, sim_wall_ms(l->c->r->w), (struct record_bytes){VALUE, 1},
                                    (struct record_bytes){VALUE, (int32_t)l->value_bytes}, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&v->batch, o, NULL, &bytes, &size));
    for (int32_t i = 0; i < n; i++) {
        parts[i].records.p = bytes;
        parts[i].records.n = (int32_t)size;
    }
    return visitor_ask(v, KEY_PRODUCE, 12, &request, &m) ? m.responses->partition_responses : NULL;
}

static void wake(struct sender *s)
{
    if (s->idle)
        fiber_wake(s->idle);
    s->idle = NULL;
}

static int32_t take_due(struct sender *s, struct kp_produce_request_partition_produce_data *parts)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->l->partitions && n * s->l->value_bytes < REQUEST_BYTES; i++) {
        uint32_t partition = s->next++ % s->l->partitions;
        struct queue *q = &s->queues[partition];
        if (q->leader != s->node || !q->due || q->sent_due)
            continue;
        q->sent_due = q->due;
        q->due = 0;
        parts[n++] = (struct kp_produce_request_partition_produce_data){.index = (int32_t)partition};
    }
    return (int32_t)n;
}

// Returns whether all were acknowledged.
static bool send_due(struct sender *s, struct kp_produce_request_partition_produce_data *parts, int32_t n)
{
    struct run *r = s->l->c->r;
    const struct kp_produce_response_partition_produce_response *in =
        produce(s->l, &s->v, &BATCH_OPTIONS_DEFAULT, parts, n);
    bool all = true;
    for (int32_t i = 0; i < n; i++) {
        struct queue *q = &s->queues[in ? in[i].index : parts[i].index];
        if (!in || in[i].error_code) {
            if (all)
                run_say(r, "  Produce to partition %d on node %d: %s", parts[i].index, s->node,
                        in ? kerr_name(in[i].error_code) : "no response");
            q->due = q->sent_due;
            q->sent_due = 0;
            all = false;
            continue;
        }
        if (in[i].base_offset < q->acked_end)
            run_fail(r, "partition %d has lost acknowledged records", in[i].index);
        q->acked_end = in[i].base_offset + 1;
        r->sum->batches_acked++;
        complete(s->l, LOAD_PRODUCE, &q->sent_due);
    }
    return all;
}

static void run_sender(void *sender)
{
    struct sender *s = sender, *first = s - (s->node - 1);
    struct kp_produce_request_partition_produce_data parts[LOAD_PARTITIONS];
    for (;;) {
        if (s->v.node != s->node)
            visitor_move_to(&s->v, s->node);
        int32_t n = take_due(s, parts);
        if (!n) {
            s->idle = fiber_current();
            fiber_park();
            continue;
        }
        if (!send_due(s, parts, n))
            find_leaders(s->l, &s->v, s->queues, s->l->partitions);
        for (uint32_t i = 0; i < s->l->partitions; i++)
            if (s->queues[i].due)
                wake(&first[s->queues[i].leader - 1]);
    }
}

static void make_records(void *load)
{
    for (struct load *l = load;; pause_for(l, l->rate)) {
        uint32_t producer = run_below(l->c->r, l->producers);
        struct queue *q = &l->clients->queues[producer][run_below(l->c->r, l->partitions)];
        q->due = q->due ? q->due : now(l);
        wake(&l->clients->senders[producer][q->leader - 1]);
    }
}

// ---- offsets and transactions -------------------------------------------------------------------------------------------------
static void pause_between_commits(struct load *l)
{
    for (int i = 0; i < 10; i++)
        pause_for(l, SL_MIN(l->rate, 50U));
}

static void commit_offsets(void *load)
{
    struct load *l = load;
    struct visitor *v = &l->clients->group;
    struct kp_offset_commit_request_offset_commit_request_partition part = {.committed_leader_epoch = -1};
    struct kp_offset_commit_request_offset_commit_request_topic topic = {
        .name = KP_STR_LIT(LOAD_TOPIC), .partitions = &part, .partitions_n = 1};
    struct kp_offset_commit_request request;
    struct kp_offset_commit_response m;
    kp_offset_commit_request_init(&request);
    request.group_id = KP_STR_LIT(CLIENT_ID);
    request.topics = &topic;
    request.topics_n = 1;
    for (;; pause_between_commits(l)) {
        l->clients->began[LOAD_OFFSETS] = now(l);
        part.committed_offset++;
        while (!visitor_ask(v, KEY_OFFSET_COMMIT, 8, &request, &m) || m.topics->partitions->error_code)
            find_coordinator(l, v, GROUP_KEY);
        complete(l, LOAD_OFFSETS, &l->clients->began[LOAD_OFFSETS]);
    }
}

static struct batch_options init_producer(struct load *l, struct visitor *v)
{
    struct kp_init_producer_id_request request = {.transactional_id = KP_STR_LIT(CLIENT_ID),
                                                  .transaction_timeout_ms = TXN_TIMEOUT_MS,
                                                  .producer_id = -1,
                                                  .producer_epoch = -1};
    struct kp_init_producer_id_response m;
    while (!visitor_ask(v, KEY_INIT_PRODUCER_ID, 5, &request, &m) || m.error_code)
        find_coordinator(l, v, TXN_KEY);
    return (struct batch_options){.producer_id = m.producer_id,
                                  .producer_epoch = m.producer_epoch,
                                  .leader_epoch = -1,
                                  .transactional = true};
}

static void end_transaction(struct load *l, struct visitor *v, struct batch_options *o)
{
    struct kp_end_txn_request request = {.transactional_id = KP_STR_LIT(CLIENT_ID),
                                         .producer_id = o->producer_id,
                                         .producer_epoch = o->producer_epoch,
                                         .committed = true};
    struct kp_end_txn_response m = {0};
    while (!visitor_ask(v, KEY_END_TXN, 5, &request, &m) || m.error_code) {
        run_say(l->c->r, "  EndTxn on node %d: %s", v->node, kerr_name(m.error_code));
        find_coordinator(l, v, TXN_KEY);
    }
    o->producer_id = m.producer_id;
    o->producer_epoch = m.producer_epoch;
}

static void commit_transactions(void *load)
{
    struct load *l = load;
    struct load_clients *k = l->clients;
    struct queue q = k->queues[0][0];
    struct kp_produce_request_partition_produce_data part = {0};
    const struct kp_produce_response_partition_produce_response *in = NULL;
    for (struct batch_options o = init_producer(l, &k->coordinator);; pause_between_commits(l)) {
        k->began[LOAD_TXNS] = now(l);
        while (!(in = produce(l, &k->leader, &o, &part, 1)) || in->error_code) {
            run_say(l->c->r, "  transactional Produce on node %d: %s", q.leader,
                    in ? kerr_name(in->error_code) : "no response");
            find_leaders(l, &k->leader, &q, 1);
            visitor_move_to(&k->leader, q.leader);
        }
        end_transaction(l, &k->coordinator, &o);
        complete(l, LOAD_TXNS, &k->began[LOAD_TXNS]);
    }
}

// ---- all of them --------------------------------------------------------------------------------------------------------------
static void prepare(struct load *l, struct visitor *v)
{
    visitor_init(v, l->c);
    v->timeout_ms = TIMEOUT_MS;
}

void load_start(struct load *l)
{
    const struct meta_topic *t = meta_find_topic(cluster_image(l->c), LOAD_TOPIC, strlen(LOAD_TOPIC));
    struct load_clients *k = l->clients = calloc(1, sizeof(*k));
    SL_ASSERT(k && l->partitions <= LOAD_PARTITIONS && l->producers <= LOAD_PRODUCERS);
    for (uint32_t p = 0; p < l->producers; p++) {
        for (uint32_t i = 0; i < l->partitions; i++)
            k->queues[p][i].leader = t->partitions[i].replicas[0];
        for (uint32_t i = 0; i < l->c->n; i++) {
            struct sender *s = &k->senders[p][i];
            *s = (struct sender){.l = l, .queues = k->queues[p], .node = (int32_t)i + 1};
            prepare(l, &s->v);
            clients_spawn(l->c, run_sender, s);
        }
    }
    prepare(l, &k->group);
    prepare(l, &k->coordinator);
    prepare(l, &k->leader);
    clients_spawn(l->c, make_records, l);
    clients_spawn(l->c, commit_offsets, l);
    clients_spawn(l->c, commit_transactions, l);
}

void load_measure_outstanding(struct load *l)
{
    measure(l, LOAD_OFFSETS, l->clients->began[LOAD_OFFSETS]);
    measure(l, LOAD_TXNS, l->clients->began[LOAD_TXNS]);
    for (uint32_t p = 0; p < l->producers; p++)
        for (uint32_t i = 0; i < l->partitions; i++) {
            measure(l, LOAD_PRODUCE, l->clients->queues[p][i].due);
            measure(l, LOAD_PRODUCE, l->clients->queues[p][i].sent_due);
        }
}

static void abandon(struct visitor *v, int32_t node)
{
    if (v->node == node && v->link.r && v->link.calls_n && !v->link.broken)
        link_fail(&v->link, -ETIMEDOUT);
}

void load_abandon(struct load *l, int32_t node)
{
    abandon(&l->clients->group, node);
    abandon(&l->clients->coordinator, node);
    abandon(&l->clients->leader, node);
    for (uint32_t p = 0; p < l->producers; p++)
        for (uint32_t i = 0; i < l->c->n; i++)
            abandon(&l->clients->senders[p][i].v, node);
}
