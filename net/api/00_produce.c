// Produce (key 0), versions 0-13.
// One message per shard concerned with a vector of its partitions; the answer leaves when every shard
// has answered. Of a partition that is named twice the last data counts, and it is answered once, as upstream does;
// topics without partitions are left out of the answer.
//
// With a transactional id its coordinator is asked first: up to version 11 whether the partitions are part of the transaction,
// from version 12 on to make them so (transaction.version 2). A connection's requests of that kind go to the shards in the order
// in which they came, however long each had to wait.
//
// Some clients commit a transaction although one of its batches has failed. So a transactional batch gets POLICY_VIOLATION only once
// the coordinator has stored that the transaction must abort (engine/coord/txn/entry.h), and a retriable error if that fails.
//
// Versions 0-2 may bring message sets of formats 0 and 1, which become record batches before the shards see them (conversion.h).
// A set without one whole message is CORRUPT_MESSAGE, where Kafka 3.9 stores nothing and reports success.
//
// Deviations from upstream 4.3:
// - Null records are INVALID_RECORD; upstream never answers them.
// - The error message is filled for more errors than upstream's. Of a batch, the first 32 records at fault are named.
#include "net/api/groups.h"

#include "engine/shard/health/fragile_topics.h"
#include "engine/shard/health/health.h"
#include "engine/base/canary.h"
#include "engine/batch/batch.h"
#include "engine/batch/validate.h"
#include "engine/coord/txn/entry.h"
#include "net/conversion.h"
#include "net/memory/detach.h"
#include "net/produce/prevalidate.h"
#include "net/produce/producer_flood.h"
#include "net/produce/rejections.h"
#include "net/produce/unacked.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"

#include <errno.h>
#include <string.h>

typedef struct kp_produce_request_topic_produce_data in_topic;
typedef struct kp_produce_request_partition_produce_data in_part;
typedef struct kp_produce_response_topic_produce_response out_topic;
typedef struct kp_produce_response_partition_produce_response out_part;

struct part {    // a distinct partition of the request, in the order of the response
    in_part *in; // once the request is detached, its records have only their size
    out_part *out;
    struct sl_uuid topic_id;
    bool had_several_records; // when the request was detached
    int16_t withheld;         // shard_append_part.withheld
    uint32_t topic;           // of the response
    uint32_t shard;
    uint32_t records;              // as the batch's header claims, until a shard has accepted it
    struct shard_append_part *ask; // NULL: answered without a shard
};
struct state {
    struct group_asks asks;
    struct kp_produce_request m;
    struct kp_produce_response out;
    const in_topic **topics; // the first of each topic of the answer
    struct part *parts;
    uint32_t parts_n, named_n; // distinct ones, and all
    struct shard_append *appends;
    struct call *calls; // per shard
    uint32_t pending;
    bool recompresses; // one of its topics has a compression.type
    struct prevalidation *prevalidation;
    // of a transaction
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_transaction txn;
    uint32_t txn_parts;
    struct list_node node; // on conn->in_txns
    bool answered;         // its coordinator did
    int32_t coordinator;   // the broker that was asked
};

enum { ASK_ADD, ASK_REFUSAL, ASKS }; // requests to the coordinator
enum { BATCHES_SINCE = 3, ABORTABLE_SINCE = 11, ADDS_SINCE = 12 };

// ---- the answer --------------------------------------------------------------------------------------------------
// Errors that upstream finds before it has a log whose start it could tell.
static bool without_log_start(int16_t e)
{
    return e == KERR_UNKNOWN_TOPIC_OR_PARTITION || e == KERR_NOT_LEADER_OR_FOLLOWER ||
           e == KERR_UNKNOWN_TOPIC_ID || e == KERR_MESSAGE_TOO_LARGE || e == KERR_RECORD_LIST_TOO_LARGE ||
           e == KERR_CORRUPT_MESSAGE || e == KERR_KAFKA_STORAGE_ERROR;
}

static void part_answer(struct req *r, const struct shard_append_part *p, out_part *o)
{
    o->error_code = p->error == KERR_INVALID_TXN_STATE && p->txn_ticket
                        ? txns_record_error(p->error, r->version, ABORTABLE_SINCE)
                        : p->error;
    if (!p->error) {
        o->base_offset = p->base_offset;
        o->log_append_time_ms = p->log_append_time;
        o->log_start_offset = p->log_start;
        return;
    }
    if (!without_log_start(p->error))
        o->log_start_offset = p->log_start;
    if (r->version >= 10 && p->error == KERR_NOT_LEADER_OR_FOLLOWER)
        o->current_leader.leader_epoch = p->leader_epoch;
    if (!p->error_text[0])
        return;
    o->error_message = kp_str_of(p->error_text);
    if (!p->bad_n)
        return;
    o->record_errors = req_alloc_array(r, p->bad_n, sizeof(*o->record_errors));
    o->record_errors_n = (int32_t)p->bad_n;
    for (uint32_t i = 0; i < p->bad_n; i++) {
        o->record_errors[i].batch_index = p->bad_index[i];
        o->record_errors[i].batch_index_error_message =
            i ? kp_str_of(validate_fault_text(p->bad_fault[i])) : o->error_message;
    }
    if (p->error == KERR_INVALID_TIMESTAMP)
        o->error_message = KP_STR_LIT("One or more records have been rejected due to invalid timestamp");
}

static const struct meta_topic *find_topic(const struct req *r, const in_topic *t)
{
    return r->version >= 13 ? api_topic_by_id(r, &t->topic_id) : api_topic(r, t->name);
}

static void endpoint_add(struct req *r, struct kp_produce_response *out, int32_t id)
{
    const struct meta_endpoint *ep;
    const struct meta_broker *b = api_live_broker(r, id, &ep);
    for (int32_t i = 0; i < out->node_endpoints_n; i++)
        if (out->node_endpoints[i].node_id == id)
            return;
    if (!b)
        return;
    if (!out->node_endpoints)
        out->node_endpoints = req_alloc_array(r, net_image(r->net)->brokers_n, sizeof(*out->node_endpoints));
    struct kp_produce_response_node_endpoint *e = &out->node_endpoints[out->node_endpoints_n++];
    kp_produce_response_node_endpoint_init(e);
    *e = (struct kp_produce_response_node_endpoint){
        .node_id = id, .host = kp_str_of(ep->host), .port = ep->port, .rack = kp_str_of(b->rack)};
}

// KIP-951: where the leader is, from the image of this turn, in which the answer is encoded as well.
static void leaders_add(struct req *r, struct state *st)
{
    if (r->version < 10)
        return;
    for (uint32_t k = 0; k < st->parts_n; k++) {
        out_part *o = st->parts[k].out;
        const struct meta_topic *t;
        if (o->error_code != KERR_NOT_LEADER_OR_FOLLOWER)
            continue;
        t = find_topic(r, st->topics[st->parts[k].topic]);
        if (!t || o->index < 0 || (uint32_t)o->index >= t->partitions_n)
            continue;
        const struct meta_partition *mp = &t->partitions[o->index];
        if (health_suspended(r->net->cfg.health)) { // the image is out of date
            o->current_leader.leader_epoch = -1;
            continue;
        }
        o->current_leader.leader_id = mp->leader;
        o->current_leader.leader_epoch = SL_MAX(o->current_leader.leader_epoch, mp->leader_epoch);
        endpoint_add(r, &st->out, mp->leader);
    }
}

// For the log, where the response has no message. NULL: the error's own text says it.
static const char *cause_of(const struct req *r, const struct meta_topic *t, const struct part *p)
{
    switch (p->out->error_code) {
    case KERR_UNKNOWN_TOPIC_OR_PARTITION:
        return !t       ? "the topic does not exist"
               : p->ask ? "the partition is being created or deleted"
                        : "the topic has no such partition";
    case KERR_NOT_LEADER_OR_FOLLOWER:
        return p->ask ? "this broker is handing the partition over, or has not opened its log"
                      : "this broker does not lead the partition now";
    case KERR_KAFKA_STORAGE_ERROR:
        return "the log directory is offline";
    case KERR_REQUEST_TIMED_OUT:
        return p->ask ? "the followers did not replicate the batch within the request's timeout"
                      : "there is no memory to convert the old message format";
    case KERR_INVALID_TOPIC_EXCEPTION:
        return "clients may not write to an internal topic";
    case KERR_INVALID_RECORD:
        return p->in->records.n < 0 ? "the records are null" : NULL;
    case KERR_TOPIC_AUTHORIZATION_FAILED:
        return "the user lacks Write on the topic";
    case KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED:
        return ((const struct state *)r->state)->m.transactional_id.n < 0
                   ? "a transactional batch has no transactional id"
                   : "the user lacks Write on the transactional id";
    default:
        return NULL;
    }
}

static bool has_several_records(const struct part *p)
{
    const struct kp_records *b = &p->in->records;
    if (!b->p && !SL_CANARY(DETACHED_READS_BATCH))
        return p->had_several_records;
    return b->n >= BATCH_HEADER_SIZE && b->p[BATCH_MAGIC] == BATCH_MAGIC_V2 &&
           (int32_t)be32_load(b->p + BATCH_RECORD_COUNT) > 1;
}

static void log_rejections(struct req *r, const struct state *st)
{
    static const char JAVA[] = "apache-kafka-java";
    const in_topic *named = NULL;
    const struct meta_topic *t = NULL;
    for (const struct part *p = st->parts; p < st->parts + st->parts_n; p++) {
        if (!p->out->error_code)
            continue;
        if (named != st->topics[p->topic])
            t = find_topic(r, named = st->topics[p->topic]);
        struct rejection x = {.error = p->out->error_code,
                              .cause = p->out->error_message,
                              .topic = t                 ? kp_str_of(t->name)
                                       : r->version < 13 ? named->name
                                                         : KP_STR_NULL,
                              .topic_id = &named->topic_id,
                              .partition = p->in->index,
                              .bytes = p->in->records.n,
                              .may_be_split = has_several_records(p) &&
                                              !strncmp(r->conn->seen.software, JAVA, strlen(JAVA))};
        if (p->ask && p->ask->error_text[0]) // it has the details of INVALID_TIMESTAMP
            x.cause = kp_str_of(p->ask->error_text);
        else if (x.cause.n <= 0)
            x.cause = kp_str_of(cause_of(r, t, p));
        rejections_note(r, &x);
    }
}

static void finish(struct req *r)
{
    struct state *st = r->state;
    bool failed = false;
    if (st->prevalidation)
        prevalidation_end(st->prevalidation);
    for (uint32_t k = 0; k < st->parts_n; k++) {
        const struct part *p = &st->parts[k];
        if (p->ask) {
            part_answer(r, p->ask, p->out);
            if (sl_unlikely(p->ask->crowds))
                producer_flood_note(r);
            census_records(r, &p->topic_id, p->in->index, (uint32_t)p->in->records.n, 0);
            if (!p->ask->error)
                census_batch(r, p->records);
        }
        failed |= p->out->error_code != 0;
    }
    if (sl_unlikely(failed))
        log_rejections(r, st);
    if (st->m.acks) {
        leaders_add(r, st);
        req_charge_produce(r);
        REQ_RESPOND(r, &st->out, produce_response);
    } else if (failed) {
        req_close(r, "a produce without acks failed");
    } else {
        req_charge_produce(r);
        r->untimed = true;
        (void)req_throttle(r);
        req_respond_none(r);
    }
}

// ---- distinct partitions -------------------------------------------------------------------------------------------
// The topics of the answer: each once, those without partitions not at all. counts: partitions named of each.
static void topics_make(struct req *r, struct state *st, uint32_t *of, uint32_t *counts)
{
    struct api_set seen;
    uint32_t n = (uint32_t)st->m.topic_data_n, k = 0;
    if (n > 1)
        api_set_init(r, &seen, n);
    for (uint32_t i = 0; i < n; i++) {
        const in_topic *t = &st->m.topic_data[i];
        bool by_id = r->version >= 13;
        if (t->partition_data_n == 0)
            continue;
        of[i] = n > 1 ? api_set_put(&seen, by_id ? (const void *)&t->topic_id : t->name.p,
                                    by_id ? sizeof(t->topic_id) : (size_t)t->name.n, k)
                      : 0;
        if (of[i] == k)
            st->topics[k++] = t;
        counts[of[i]] += (uint32_t)t->partition_data_n;
        st->named_n += (uint32_t)t->partition_data_n;
    }
    st->out.responses = req_alloc_array(r, k, sizeof(*st->out.responses));
    st->out.responses_n = (int32_t)k;
    for (uint32_t i = 0; i < k; i++) {
        out_topic *o = &st->out.responses[i];
        kp_produce_response_topic_produce_response_init(o);
        o->name = st->topics[i]->name;
        o->topic_id = st->topics[i]->topic_id;
        o->partition_responses = req_alloc_array(r, counts[i], sizeof(*o->partition_responses));
    }
}

static void part_add(struct state *st, uint32_t topic, in_part *in)
{
    out_topic *o = &st->out.responses[topic];
    struct part *p = &st->parts[st->parts_n++];
    p->in = in;
    p->topic = topic;
    p->out = &o->partition_responses[o->partition_responses_n++];
    kp_produce_response_partition_produce_response_init(p->out);
    p->out->index = in->index;
    p->out->base_offset = -1;
}

// A hash table of the distinct partitions, with linear probing. A slot has a place in state.parts + 1, or 0.
struct part_table {
    uint32_t *slots, mask;
    uint64_t seed; // so that a client cannot choose collisions
};

// The slot of this partition, or else the free one for it.
static uint32_t *part_slot(const struct part_table *t, const struct state *st, uint32_t topic, int32_t index)
{
    uint32_t i = (uint32_t)sl_hash_u64(((uint64_t)topic << 32 | (uint32_t)index) ^ t->seed) & t->mask;
    for (; t->slots[i]; i = (i + 1) & t->mask) {
        const struct part *p = &st->parts[t->slots[i] - 1];
        if (p->topic == topic && p->in->index == index)
            break;
    }
    return &t->slots[i];
}

static void parts_make(struct req *r, struct state *st)
{
    struct part_table seen = {.mask = 1, .seed = sl_hash_u64(r->t_received ^ (uint64_t)(uintptr_t)r)};
    uint32_t n = (uint32_t)st->m.topic_data_n;
    uint32_t *of = req_alloc_array(r, n, sizeof(*of)), *counts = req_alloc_array(r, n, sizeof(*counts));
    st->topics = req_alloc_array(r, n, sizeof(in_topic *));
    kp_produce_response_init(&st->out);
    topics_make(r, st, of, counts);
    st->parts = req_alloc_array(r, st->named_n, sizeof(*st->parts));
    while (seen.mask / 2 < st->named_n)
        seen.mask = seen.mask * 2 + 1;
    seen.slots = req_alloc_array(r, (size_t)seen.mask + 1, sizeof(*seen.slots));
    for (uint32_t i = 0; i < n; i++)
        for (int32_t k = 0; k < st->m.topic_data[i].partition_data_n; k++) {
            in_part *in = &st->m.topic_data[i].partition_data[k];
            uint32_t *slot = part_slot(&seen, st, of[i], in->index);
            if (*slot) {
                st->parts[*slot - 1].in = in; // named again
            } else {
                part_add(st, of[i], in);
                *slot = st->parts_n;
            }
        }
}

// ---- what goes where -------------------------------------------------------------------------------------------------
static bool is_transactional(const struct kp_records *b)
{
    return b->n >= BATCH_HEADER_SIZE && b->p[BATCH_MAGIC] == BATCH_MAGIC_V2 &&
           (be16_load(b->p + BATCH_ATTRIBUTES) & BATCH_ATTR_TRANSACTIONAL);
}

// What is wrong with a partition before any shard is asked; KERR_NONE: nothing.
static int16_t check_part(const struct req *r, const struct state *st, const struct meta_topic *t,
                          const struct part *p)
{
    const struct kp_produce_request *m = &st->m;
    if (!t && r->version >= 13)
        return KERR_UNKNOWN_TOPIC_ID;
    int16_t leader = api_check_leader(r, t, p->in->index);
    if (leader == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        return leader;
    if (p->in->records.n < 0)
        return KERR_INVALID_RECORD;
    if (m->acks != 0 && m->acks != 1 && m->acks != -1)
        return KERR_INVALID_REQUIRED_ACKS;
    if (t->internal && !kp_str_eq(r->client_id, KP_STR_LIT("__admin_client")))
        return KERR_INVALID_TOPIC_EXCEPTION;
    return leader;
}

static void refuse_all(struct state *st, int16_t error)
{
    for (uint32_t k = 0; k < st->parts_n; k++) {
        st->parts[k].out->error_code = error;
        st->parts[k].ask = NULL;
    }
}

// Records of a transaction need a transactional id, and the right to it.
static bool transaction_denied(struct req *r, const struct state *st)
{
    for (uint32_t k = 0; k < st->parts_n; k++)
        if (is_transactional(&st->parts[k].in->records))
            return st->m.transactional_id.n < 0 || auth_txn(r, st->m.transactional_id);
    return false;
}

// As Sarama 1.43 writes its batches. kafkajs always sets both timestamps.
static bool lacks_max_timestamp(const struct kp_records *b)
{
    return b->n >= BATCH_HEADER_SIZE && b->p[BATCH_MAGIC] == BATCH_MAGIC_V2 &&
           batch_max_timestamp(b->p) == -1 && batch_base_timestamp(b->p) >= 0;
}

// kafkajs reports no software name, and its last Produce version is 7. So it is with aiokafka, but that begins each connection with
// ApiVersions 0. A kafkajs that knows Produce 7 sends ApiVersions 2 on its first connection, and none on the others.
static bool may_be_kafkajs(const struct req *r, const struct kp_records *records)
{
    const struct census_seen *seen = &r->conn->seen;
    return !seen->software[0] && (r->version < 7 || (r->version == 7 && !seen->api_versions_v0)) &&
           !lacks_max_timestamp(records);
}

static void note_fragile(const struct req *r, const struct meta_topic *t, int16_t acks,
                         const struct kp_records *records)
{
    if (SL_CANARY(FRAGILE_TOPIC_MOVES))
        return;
    if (!acks || may_be_kafkajs(r, records))
        fragile_topics_note(r->net->cfg.health, reactor_now(r->net->r), &t->id, t->name, r->conn->seen.client,
                            !acks);
}

// What can be said without asking anybody; of the rest, the shards.
static void check_parts(struct req *r, struct state *st)
{
    const struct meta_topic *t = NULL;
    uint32_t topic = UINT32_MAX;
    int16_t denied = KERR_NONE;
    for (uint32_t k = 0; k < st->parts_n; k++) {
        struct part *p = &st->parts[k];
        if (p->topic != topic) {
            t = find_topic(r, st->topics[topic = p->topic]);
            denied = api_check_topic(r, ACL_WRITE, t, r->version >= 13, st->topics[topic]->name);
            if (t && !denied)
                note_fragile(r, t, st->m.acks, &p->in->records);
        }
        p->out->error_code = denied ? denied : check_part(r, st, t, p);
        if (p->out->error_code)
            continue;
        p->topic_id = t->id;
        st->recompresses |= t->config->compression_type != CFG_COMPRESSION_PRODUCER;
        p->shard = net_shard_of(r->net, &t->id, p->in->index);
    }
}

static void plan(struct req *r, struct state *st)
{
    uint32_t shards = net_shards(r->net);
    st->appends = req_alloc_array(r, shards, sizeof(*st->appends));
    st->calls = req_alloc_array(r, shards, sizeof(*st->calls));
    for (uint32_t k = 0; k < st->parts_n; k++)
        st->appends[st->parts[k].shard].n += !st->parts[k].out->error_code;
    for (uint32_t s = 0; s < shards; s++)
        if (st->appends[s].n) {
            st->appends[s].parts = req_alloc_array(r, st->appends[s].n, sizeof(*st->appends[s].parts));
            st->appends[s].n = 0;
        }
    for (uint32_t k = 0; k < st->parts_n; k++) {
        struct part *p = &st->parts[k];
        struct shard_append *a = &st->appends[p->shard];
        if (p->out->error_code)
            continue;
        p->ask = &a->parts[a->n++];
        p->ask->topic_id = p->topic_id;
        p->ask->partition = p->in->index;
        p->ask->records = (uint8_t *)(uintptr_t)p->in->records.p; // the frame is ours to change
        p->ask->bytes = p->in->records.n;
        p->records = p->ask->bytes >= BATCH_HEADER_SIZE ? (uint32_t)batch_record_count(p->ask->records) : 0;
        if (st->txn_parts && is_transactional(&p->in->records))
            p->ask->txn_ticket = groups_answer(r, ASK_ADD)->ticket;
        p->ask->txn_version = r->version >= ADDS_SINCE ? 2 : 0;
        p->ask->withheld = p->withheld;
    }
}

static bool breaks_transaction(const struct part *p)
{
    return p->ask && p->ask->txn_ticket && p->ask->error == KERR_POLICY_VIOLATION;
}

// Any other error is final: the transaction is over, or its coordinator is Kafka's or an older one.
static void refusal_reported(struct req *r)
{
    struct state *st = r->state;
    const struct coord_req *q = groups_answer(r, ASK_REFUSAL);
    const int16_t *errors = q->out;
    int16_t e = txns_record_error(!q->error && errors ? errors[0] : q->error, r->version, ABORTABLE_SINCE);
    for (uint32_t k = 0; k < st->parts_n && e == KERR_NOT_ENOUGH_REPLICAS; k++)
        if (breaks_transaction(&st->parts[k]))
            st->parts[k].ask->error = e;
    finish(r);
}

static void report_refusal(struct req *r, struct state *st)
{
    struct txn_group_part *p = req_alloc(r, sizeof(*p));
    p->partition = TXN_REFUSAL_PARTITION;
    p->topic.name = KP_STR_LIT(TXN_REFUSAL_TOPIC);
    p->topic.partitions = &p->partition;
    p->topic.partitions_n = 1;
    p->txn = st->txn;
    p->txn.verify_only = true;
    p->txn.topics = &p->topic;
    p->txn.topics_n = 1;
    txns_ask(r, ASK_REFUSAL, p->txn.transactional_id, TXNS_ADD, &p->txn);
    groups_send(r, refusal_reported);
}

static void shards_done(struct req *r, struct state *st)
{
    bool broken = false;
    for (uint32_t k = 0; k < st->parts_n && st->txn_parts; k++)
        broken |= breaks_transaction(&st->parts[k]);
    if (broken)
        report_refusal(r, st);
    else
        finish(r);
}

static void appended(struct call *c)
{
    struct state *st = c->req->state;
    if (SL_CANARY_DETACH)
        detach_force_reply(c);
    req_stamps_take(c->req, c->ptr);
    if (--st->pending == 0)
        shards_done(c->req, st);
}

// Whether the client will send more before it has this response: it lately had more requests in flight than it has now. An
// idempotent producer never has more than five.
static bool is_patient(struct conn *c)
{
    enum { WINDOW_MAX = 5, WINDOW_MEMORY = 16 };
    uint8_t n = (uint8_t)SL_MIN(c->requests_n, (uint32_t)WINDOW_MAX);
    if (n >= c->window || ++c->window_age > WINDOW_MEMORY) {
        c->window = n;
        c->window_age = 0;
    }
    return n < c->window;
}

static void send_to_shards(struct req *r)
{
    struct state *st = r->state;
    bool patient = !st->m.acks || is_patient(r->conn);
    st->pending = 1;
    req_stamp(r, REQ_PARSED);
    r->t[REQ_REPLICATED] = r->t[REQ_PARSED]; // no wait counts as 0, as in Kafka's RemoteTimeMs
    for (uint32_t s = 0; s < net_shards(r->net); s++) {
        struct shard_append *a = &st->appends[s];
        if (!a->n)
            continue;
        if (!st->m.acks)
            unacked_note(r, &a->parts->topic_id, a->parts->partition);
        a->acks = st->m.acks;
        a->patient = patient;
        a->api_version = r->version;
        a->timeout_ms = st->m.timeout_ms;
        a->t_received = r->t_received;
        st->pending++;
        call_send(&st->calls[s], r, net_shard_reactor(r->net, s), SHARD_APPEND, a, appended);
    }
    if (--st->pending == 0)
        finish(r);
}

static void send_all(struct req *r, struct state *st)
{
    if (r->net->prevalidator)
        st->prevalidation = prevalidation_begin(r, st->appends, st->recompresses, send_to_shards);
    if (!st->prevalidation)
        send_to_shards(r);
}

// ---- transactions --------------------------------------------------------------------------------------------------
static bool concerned(const struct part *p)
{
    return !p->out->error_code && is_transactional(&p->in->records);
}

// Fills st->txn with the transactional partitions. KERR_NONE, or an error for all.
static int16_t txn_make(struct req *r, struct state *st)
{
    struct kp_add_partitions_to_txn_request_add_partitions_to_txn_topic *t = NULL;
    uint32_t topic = UINT32_MAX;
    int32_t *room = req_alloc_array(r, st->parts_n, sizeof(*room));
    st->txn.topics = req_alloc_array(r, st->parts_n, sizeof(*st->txn.topics));
    for (uint32_t k = 0; k < st->parts_n; k++) {
        const struct part *p = &st->parts[k];
        if (!concerned(p))
            continue;
        const uint8_t *b = p->in->records.p;
        if (st->txn_parts && (batch_producer_id(b) != st->txn.producer_id ||
                              batch_producer_epoch(b) != st->txn.producer_epoch))
            return KERR_INVALID_PRODUCER_ID_MAPPING;
        st->txn.producer_id = batch_producer_id(b);
        st->txn.producer_epoch = batch_producer_epoch(b);
        if (p->topic != topic) {
            const struct meta_topic *mt = find_topic(r, st->topics[topic = p->topic]);
            t = &st->txn.topics[st->txn.topics_n++];
            t->name = api_copy(r, mt->name);
            t->partitions = room + st->txn_parts;
        }
        t->partitions[t->partitions_n++] = p->in->index;
        st->txn_parts++;
    }
    return KERR_NONE;
}

// The coordinator's word for each partition.
static void txn_apply(struct req *r, struct state *st)
{
    const struct coord_req *q = groups_answer(r, ASK_ADD);
    const int16_t *errors = q->out;
    for (uint32_t k = 0, at = 0; k < st->parts_n; k++) {
        if (!concerned(&st->parts[k]))
            continue;
        int16_t e = !q->error && errors ? errors[at] : q->error;
        int16_t cause = e;
        at++;
        out_part *o = st->parts[k].out;
        e = txns_record_error(e, r->version, ABORTABLE_SINCE);
        bool again = e == KERR_NOT_ENOUGH_REPLICAS || e == KERR_CONCURRENT_TRANSACTIONS;
        if (again)
            st->parts[k].withheld = e;
        else
            o->error_code = e;
        if (e == KERR_INVALID_TXN_STATE)
            o->error_message = KP_STR_LIT("Partition was not added to the transaction");
        else if (e == KERR_NOT_ENOUGH_REPLICAS)
            o->error_message = api_text(r,
                                        "Unable to verify the partition has been added to the transaction. "
                                        "Underlying error: %s",
                                        kerr_name(cause));
    }
}

// Those in front that were answered go on.
static void txn_answered(struct req *r)
{
    struct conn *c = r->conn;
    struct list_node *n;
    ((struct state *)r->state)->answered = true;
    while ((n = SL_CANARY(TXN_BATCHES_OVERTAKE) ? list_last(&c->in_txns) : list_first(&c->in_txns))) {
        struct state *st = list_entry(n, struct state, node);
        struct req *first = st->asks.r;
        if (!st->answered)
            break;
        list_remove(n);
        req_waited_for(first, REQ_COORDINATOR, st->coordinator, first->t_started);
        txn_apply(first, st);
        plan(first, st);
        if (list_empty(&c->in_txns)) { // c may go with the last answer
            send_all(first, st);
            break;
        }
        send_all(first, st);
    }
}

static int32_t coordinator_of(struct req *r, const struct coord_req *q)
{
    const struct meta_topic *t = q->error ? NULL : api_topic_by_id(r, &q->topic_id);
    return t ? t->partitions[q->partition].leader : -1;
}

static void txn_ask(struct req *r, struct state *st)
{
    st->txn.transactional_id = st->m.transactional_id;
    st->txn.verify_only = r->version < ADDS_SINCE;
    req_expect(r, st->parts_n * sizeof(struct shard_append_part));
    req_commit(r);
    list_push_back(&r->conn->in_txns, &st->node);
    groups_init(r, ASKS);
    txns_ask(r, ASK_ADD, st->m.transactional_id, TXNS_ADD, &st->txn);
    groups_answer(r, ASK_ADD)->txn_version = 2;
    if (!txns_partitions(r))
        groups_answer(r, ASK_ADD)->error = KERR_COORDINATOR_NOT_AVAILABLE;
    st->coordinator = coordinator_of(r, groups_answer(r, ASK_ADD));
    groups_send(r, txn_answered);
}

// ---- message sets ----------------------------------------------------------------------------------------------------
static int16_t conversion_error(int rc)
{
    switch (rc) {
    case 0:
        return KERR_NONE;
    case -EBADMSG:
        return KERR_CORRUPT_MESSAGE;
    case -EINVAL:
        return KERR_INVALID_RECORD;
    case -ERANGE:
        return KERR_INVALID_TIMESTAMP;
    case -EFBIG:
        return KERR_MESSAGE_TOO_LARGE;
    case -ENOBUFS: // the producer retries
        return KERR_REQUEST_TIMED_OUT;
    default:
        return KERR_UNKNOWN_SERVER_ERROR;
    }
}

static int16_t convert_part(struct conversion *c, struct transcoder *t, struct part *p)
{
    const struct meta_topic *topic = api_topic_by_id(c->r, &p->topic_id);
    const struct kp_records *set = &p->in->records;
    struct log_config log;
    uint8_t *batch = NULL;
    if (set->n > BATCH_MAGIC &&
        batch_magic(set->p) == BATCH_MAGIC_V2) // some clients send that in any version
        return KERR_NONE;
    if (!topic)
        return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    meta_log_config(net_config(c->r->net), topic, p->in->index, &log);
    // For a stream of unknown size, zstd's high levels take hundreds of megabytes.
    bool own_level = log.converts && log.codec != BATCH_CODEC_ZSTD;
    struct transcode_up to = {.max_bytes = log.max_message_bytes,
                              .codec = log.converts ? log.codec : TRANSCODE_SAME_CODEC,
                              .level = own_level ? log.codec_level : COMPRESS_LEVEL_DEFAULT};
    int rc =
        transcode_up(t, &to, (uint8_t *)(uintptr_t)set->p, (size_t)set->n); // the frame is ours to change
    if (!rc)
        rc = conversion_keep(c, t, &batch);
    if (rc) {
        c->wait &= rc != -ENOBUFS; // one wait in vain is enough for a request
        return conversion_error(rc);
    }
    in_part *in = req_alloc(c->r, sizeof(*in));
    *in = (in_part){.index = p->in->index, .records = {.p = batch, .n = (int32_t)t->out.len}};
    p->in = in;
    return KERR_NONE;
}

static void convert_all(struct conversion *c, struct transcoder *t)
{
    struct state *st = c->r->state;
    uint32_t n = 0;
    for (uint32_t k = 0; k < st->parts_n; k++) {
        struct part *p = &st->parts[k];
        if (!p->out->error_code && !p->in->records.n)
            continue; // an empty set succeeds, without a shard
        if (!p->out->error_code)
            p->out->error_code = convert_part(c, t, p);
        st->parts[n++] = *p;
    }
    st->parts_n = n;
}

static void converted(struct conversion *c)
{
    struct req *r = c->r;
    r->conn->converting = false;
    conn_wake(r->conn);
    plan(r, r->state);
    send_all(r, r->state);
}

static void convert(struct req *r, const struct state *st)
{
    struct conversion *c = req_alloc(r, sizeof(*c));
    *c = (struct conversion){.r = r, .run = convert_all, .done = converted, .wait = true};
    req_expect(r, st->parts_n * (sizeof(struct shard_append_part) + sizeof(in_part)));
    conversion_submit(c);
    r->conn->converting = true;
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    reactor_count(r->net->r, METRIC_PRODUCE_REQUESTS, 1);
    if (!REQ_DECODE(r, &st->m, produce_request))
        return;
    r->conn->without_acks = !st->m.acks;
    parts_make(r, st);
    if (transaction_denied(r, st)) {
        refuse_all(st, KERR_TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
        finish(r);
        return;
    }
    check_parts(r, st);
    int16_t error = st->m.transactional_id.n >= 0 ? txn_make(r, st) : (int16_t)KERR_NONE;
    if (error) {
        refuse_all(st, error);
        finish(r);
    } else if (st->txn_parts) {
        txn_ask(r, st);
    } else if (sl_unlikely(r->version < BATCHES_SINCE)) {
        convert(r, st);
    } else {
        plan(r, st);
        send_all(r, st);
    }
}

static bool detach(struct req *r)
{
    struct state *st = r->state;
    if (!st->pending || !detach_appends(r, st->appends))
        return false;
    for (int32_t i = 0; i < st->out.responses_n; i++) {
        in_topic *t = &st->m.topic_data[st->topics[i] - st->m.topic_data];
        st->out.responses[i].name = t->name = req_keep_str(r, t->name);
    }
    for (struct part *p = st->parts; p < st->parts + st->parts_n; p++) {
        p->had_several_records = has_several_records(p);
        p->in->records.p = NULL;
    }
    st->m.topic_data = NULL; // it also has the topics and partitions that were named again
    st->m.topic_data_n = 0;
    st->txn.transactional_id = st->m.transactional_id = req_keep_str(r, st->m.transactional_id);
    return true;
}

const struct api_handler api_produce = {
    .key = 0, .min = 0, .max = 13, .start = start, .pipelined = true, .detach = detach};
