// WriteTxnMarkers (key 27), versions 1-2, ends transactions in partitions, for other brokers' coordinators
// and `kafka-transactions abort`. Markers of groups' partitions go to their coordinators, and are confirmed
// when the offsets are applied.
//
// Deviations from Kafka 4.4: none known.
#include "net/api/groups.h"

#include "engine/coord/runtime/ctx.h"
#include "engine/batch/record.h"
#include "engine/io/expiry_clock.h"
#include "proto/gen/write_txn_markers_request.h"
#include "proto/gen/write_txn_markers_response.h"

#include <stdlib.h>
#include <string.h>

enum { MARKER_BYTES = 128, MARKERS_MAX = 1 << 16 };

typedef struct kp_write_txn_markers_response_writable_txn_marker_partition_result out_part;
typedef struct kp_write_txn_markers_request_writable_txn_marker in_marker;
typedef struct kp_write_txn_markers_response_writable_txn_marker_result out_marker;
typedef struct kp_write_txn_markers_response_writable_txn_marker_topic_result out_topic;

struct log_marker { // for a partition that is not a group's
    struct shard_append a;
    struct shard_append_part part;
    uint8_t bytes[MARKER_BYTES];
    struct call call;
    out_part *out;
};
struct state {
    struct group_asks asks;
    struct kp_write_txn_markers_request m;
    struct kp_write_txn_markers_response out;
    struct coord_txn *txns; // of each marker
    struct log_marker *logs;
    out_part **groups; // answers of `asks`
    uint32_t logs_n, groups_n, pending;
};

static void finish(struct req *r)
{
    struct state *st = r->state;
    r->untimed = true; // they end the transactions of all users
    if (--st->pending == 0)
        REQ_RESPOND(r, &st->out, write_txn_markers_response);
}

static void appended(struct call *c)
{
    struct log_marker *l = SL_CONTAINER_OF(c, struct log_marker, call);
    l->out->error_code = l->part.error;
    finish(c->req);
}

// Coordinators that are not ready are, to the one who asks, leaders that are not.
static void groups_ended(struct req *r)
{
    struct state *st = r->state;
    for (uint32_t i = 0; i < st->groups_n; i++) {
        int16_t e = groups_answer(r, i)->error;
        bool away = e == KERR_COORDINATOR_NOT_AVAILABLE || e == KERR_COORDINATOR_LOAD_IN_PROGRESS ||
                    e == KERR_NOT_COORDINATOR;
        st->groups[i]->error_code = away ? KERR_NOT_LEADER_OR_FOLLOWER : e;
    }
    finish(r);
}

static void to_log(struct req *r, const struct coord_txn *t, const struct meta_topic *topic, out_part *o)
{
    struct state *st = r->state;
    struct log_marker *l = &st->logs[st->logs_n++];
    struct batch_builder b = {.limit = 0};
    struct batch_options opt = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    opt.producer_id = t->producer_id;
    opt.producer_epoch = t->epoch;
    opt.transactional = opt.control = true;
    if (batch_builder_end_txn(&b, expiry_stamp_ms(r->net->r), t->kind == COORD_TXN_COMMIT,
                              t->coordinator_epoch) ||
        batch_builder_finish(&b, &opt, NULL, &bytes, &n))
        sl_panic("out of memory for a marker");
    SL_ASSERT(n <= MARKER_BYTES);
    memcpy(l->bytes, bytes, n);
    batch_builder_destroy(&b);
    l->out = o;
    l->part = (struct shard_append_part){.topic_id = topic->id,
                                         .partition = o->partition_index,
                                         .records = l->bytes,
                                         .bytes = (int32_t)n,
                                         .txn_ticket = t->ticket,
                                         .txn_version = t->version};
    l->a = (struct shard_append){.parts = &l->part, .n = 1, .acks = -1, .api_version = 13, .internal = true};
    st->pending++;
    call_send(&l->call, r, net_shard_reactor(r->net, net_shard_of(r->net, &topic->id, o->partition_index)),
              SHARD_APPEND, &l->a, appended);
}

static void end_part(struct req *r, const struct coord_txn *t, const struct meta_topic *topic, out_part *o)
{
    struct state *st = r->state;
    o->error_code = api_check_leader(r, topic, o->partition_index);
    if (o->error_code) {
        o->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION; // as upstream: no leader here, none known
    } else if (t->producer_id < 0 || t->epoch < 0) {
        o->error_code = KERR_UNKNOWN_SERVER_ERROR; // as upstream: nobody's marker cannot be written
    } else if (!strcmp(topic->name, COORD_GROUP_TOPIC)) {
        st->groups[st->groups_n] = o;
        groups_ask_partition(r, st->groups_n, o->partition_index, NULL);
        groups_answer(r, st->groups_n++)->txn = t;
    } else {
        to_log(r, t, topic, o);
    }
}

static void end_one(struct req *r, int32_t i)
{
    struct state *st = r->state;
    const in_marker *in = &st->m.markers[i];
    out_marker *o = &st->out.markers[i];
    st->txns[i] = (struct coord_txn){.kind = in->transaction_result ? COORD_TXN_COMMIT : COORD_TXN_ABORT,
                                     .producer_id = in->producer_id,
                                     .epoch = in->producer_epoch,
                                     .version = in->transaction_version,
                                     .coordinator_epoch = in->coordinator_epoch,
                                     .ticket = io_now_ns(reactor_io(r->net->r))};
    o->producer_id = in->producer_id;
    o->topics_n = SL_MAX(in->topics_n, 0);
    o->topics = req_alloc_array(r, (size_t)o->topics_n, sizeof(*o->topics));
    for (int32_t k = 0; k < o->topics_n; k++) {
        int32_t n = SL_MAX(in->topics[k].partition_indexes_n, 0);
        o->topics[k].name = in->topics[k].name;
        o->topics[k].partitions_n = n;
        o->topics[k].partitions = req_alloc_array(r, (size_t)n, sizeof(*o->topics[k].partitions));
        for (int32_t p = 0; p < n; p++) {
            o->topics[k].partitions[p].partition_index = in->topics[k].partition_indexes[p];
            end_part(r, &st->txns[i], api_topic(r, in->topics[k].name), &o->topics[k].partitions[p]);
        }
    }
}

static int by_producer(const void *a, const void *b)
{
    const out_marker *x = a, *y = b;
    return (x->producer_id > y->producer_id) - (x->producer_id < y->producer_id);
}

// After leaders have moved, Kafka's coordinator may send several markers of one producer in a request. It reads only one result
// for each producer, and would wait forever for the partitions of the others. The partitions' results stay where they are.
static void merge_results(struct kp_write_txn_markers_response *out, out_topic *topics)
{
    int32_t n = 0;
    if (out->markers_n < 2)
        return;
    qsort(out->markers, (size_t)out->markers_n, sizeof(*out->markers), by_producer);
    for (int32_t i = 0; i < out->markers_n; i++) {
        out_marker one = out->markers[i];
        if (!n || out->markers[n - 1].producer_id != one.producer_id)
            out->markers[n++] = (out_marker){.producer_id = one.producer_id, .topics = topics};
        for (int32_t k = 0; k < one.topics_n; k++)
            *topics++ = one.topics[k];
        out->markers[n - 1].topics_n += one.topics_n;
    }
    out->markers_n = n;
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    size_t topics = 0, parts = 0, groups = 0;
    r->state = st;
    if (!REQ_DECODE(r, &st->m, write_txn_markers_request))
        return;
    kp_write_txn_markers_response_init(&st->out);
    st->out.markers_n = SL_MAX(st->m.markers_n, 0);
    for (int32_t i = 0; i < st->out.markers_n; i++)
        for (int32_t k = 0; k < st->m.markers[i].topics_n; k++) {
            size_t n = (size_t)SL_MAX(st->m.markers[i].topics[k].partition_indexes_n, 0);
            topics++;
            parts += n;
            groups += kp_str_eq(st->m.markers[i].topics[k].name, KP_STR_LIT(COORD_GROUP_TOPIC)) ? n : 0;
        }
    if (parts > MARKERS_MAX) {
        req_close(r, "too many transaction markers in a request");
        return;
    }
    st->out.markers = req_alloc_array(r, (size_t)st->out.markers_n, sizeof(*st->out.markers));
    st->txns = req_alloc_array(r, (size_t)st->out.markers_n, sizeof(*st->txns));
    st->logs = req_alloc_array(r, parts - groups, sizeof(*st->logs));
    st->groups = req_alloc_array(r, groups, sizeof(out_part *));
    out_topic *merged = req_alloc_array(r, topics, sizeof(*merged));
    st->pending = 2; // the groups', and ours
    groups_init(r, (uint32_t)groups);
    for (int32_t i = 0; i < st->out.markers_n; i++)
        end_one(r, i);
    merge_results(&st->out, merged);
    groups_send(r, groups_ended);
    finish(r);
}

const struct api_handler api_write_txn_markers = {.key = 27, .min = 1, .max = 2, .start = start};
