// ListOffsets (key 2), versions 0-11: offsets by time, earliest (-2), latest (-1), of the largest timestamp (-3, from
// version 7), earliest local (-4, from 8), and of tiered storage (-5 from 9, -6 from 11).
// Responses never pass the high watermark, or the last stable offset for read_committed.
//
// Version 0 returns a list: offsets at which segments start, downwards from the end, or from the last segment before a time.
//
// Deviations from upstream 4.3: -3 sees remote records too.
// From Kafka 3.9, in version 0: a segment's time is that of its newest record, as for retention, and not its file's; the list has
// at most BOUNDS_MAX offsets; a partition that is named twice is refused, as in later versions.
#include "net/api/common.h"
#include "net/api/fanout.h"

#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

typedef struct kp_list_offsets_request_list_offsets_topic in_topic;
typedef struct kp_list_offsets_request_list_offsets_partition in_part;
typedef struct kp_list_offsets_response_list_offsets_topic_response out_topic;
typedef struct kp_list_offsets_response_list_offsets_partition_response out_part;

enum { BOUNDS_MAX = 1024 };

struct part { // a distinct partition of the request, in the order of the answer
    const in_part *in;
    out_part *out;
    uint32_t topic; // of the answer
};
struct state {
    struct kp_list_offsets_request m;
    struct kp_list_offsets_response out;
    struct part *parts;
    uint32_t parts_n;
    struct shard_offsets *asks; // per shard
    struct fanout fanout;
};

// From which version on each special timestamp may be asked for; -1: never.
static int timestamp_since(int64_t ts)
{
    static const int8_t SINCE[] = {[1] = 0, [2] = 0, [3] = 7, [4] = 8, [5] = 9, [6] = 11};
    if (ts >= 0)
        return 0;
    return ts >= -6 ? SINCE[-ts] : INT16_MAX;
}

static void finish(struct req *r)
{
    struct state *st = r->state;
    for (uint32_t s = 0; s < net_shards(r->net); s++) {
        for (uint32_t i = 0; i < st->asks[s].n; i++) {
            const struct shard_offset_part *p = &st->asks[s].parts[i];
            out_part *o = st->fanout.shards[s].outs[i];
            o->error_code = p->error;
            if (p->error == KERR_OFFSET_NOT_AVAILABLE && r->version < 5)
                o->error_code = KERR_LEADER_NOT_AVAILABLE;
            if (p->error)
                continue;
            o->old_style_offsets = p->bounds;
            o->old_style_offsets_n = (int32_t)p->bounds_n;
            o->timestamp = p->found_timestamp;
            o->offset = p->offset;
            o->leader_epoch = r->version >= 4 ? p->leader_epoch : -1;
        }
    }
    REQ_RESPOND(r, &st->out, list_offsets_response);
}

static void add_part(struct req *r, struct state *st, const struct meta_topic *t, const in_part *in,
                     out_part *o)
{
    uint32_t shard = net_shard_of(r->net, &t->id, in->partition_index);
    struct shard_offset_part *p = FANOUT_ADD(&st->fanout, r, st->asks, shard, o);
    *p = (struct shard_offset_part){.topic_id = t->id,
                                    .partition = in->partition_index,
                                    .timestamp = in->timestamp,
                                    .current_leader_epoch = in->current_leader_epoch};
    if (r->version == 0) {
        p->bounds_max = (uint32_t)SL_MIN(SL_MAX(in->max_num_offsets, 0), (int32_t)BOUNDS_MAX);
        p->bounds = req_alloc_array(r, p->bounds_max + 1, sizeof(*p->bounds));
    }
}

static int16_t check_part(const struct req *r, const struct meta_topic *t, const in_part *in)
{
    if (r->version < timestamp_since(in->timestamp))
        return KERR_UNSUPPORTED_VERSION;
    return api_check_replica(r, t, in->partition_index);
}

// The answer's topics and partitions, each once; what is named twice is refused.
static void parts_make(struct req *r, struct state *st)
{
    uint32_t n = (uint32_t)SL_MAX(st->m.topics_n, 0);
    struct api_named *named = req_alloc_array(r, n, sizeof(*named));
    struct api_places places;
    for (uint32_t i = 0; i < n; i++) {
        const in_topic *t = &st->m.topics[i];
        named[i] = (struct api_named){t->name, t->partitions, t->partitions_n};
    }
    api_places_make(r, &places, named, n, sizeof(in_part), offsetof(in_part, partition_index));
    kp_list_offsets_response_init(&st->out);
    st->out.topics_n = (int32_t)places.topics_n;
    st->out.topics = req_alloc_array(r, places.topics_n, sizeof(*st->out.topics));
    bool *allowed = req_alloc_array(r, places.topics_n, sizeof(*allowed));
    for (uint32_t k = 0; k < places.topics_n; k++) {
        allowed[k] = auth_may(r, ACL_DESCRIBE, ACL_TOPIC, places.names[k]);
        st->out.topics[k].name = places.names[k];
        st->out.topics[k].partitions = req_alloc_array(r, places.room[k], sizeof(out_part));
    }
    st->parts = req_alloc_array(r, places.parts_n, sizeof(*st->parts));
    st->parts_n = places.parts_n;
    for (uint32_t k = 0; k < places.parts_n; k++) {
        const struct api_place *p = &places.parts[k];
        out_topic *t = &st->out.topics[p->topic];
        out_part *o = &t->partitions[t->partitions_n++];
        kp_list_offsets_response_list_offsets_partition_response_init(o);
        o->partition_index = p->partition;
        o->error_code = p->times > 1 ? KERR_INVALID_REQUEST : KERR_NONE;
        if (!allowed[p->topic])
            o->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
        st->parts[k] = (struct part){.in = p->in, .out = o, .topic = p->topic};
    }
}

static void plan(struct req *r, struct state *st)
{
    const struct meta_topic *t = NULL;
    st->asks = req_alloc_array(r, net_shards(r->net), sizeof(*st->asks));
    fanout_init(&st->fanout, r, finish);
    parts_make(r, st);
    for (uint32_t k = 0; k < st->parts_n; k++) {
        struct part *p = &st->parts[k];
        if (!k || p->topic != p[-1].topic)
            t = api_topic(r, st->out.topics[p->topic].name);
        if (!p->out->error_code)
            p->out->error_code = check_part(r, t, p->in);
        if (!p->out->error_code)
            st->fanout.shards[net_shard_of(r->net, &t->id, p->in->partition_index)].count++;
    }
    for (uint32_t k = 0; k < st->parts_n; k++) {
        struct part *p = &st->parts[k];
        if (!k || p->topic != p[-1].topic)
            t = api_topic(r, st->out.topics[p->topic].name);
        if (!p->out->error_code)
            add_part(r, st, t, p->in, p->out);
    }
}

// A level that does not exist: all that is named has the error.
static void refuse(struct req *r, struct state *st, int16_t error)
{
    parts_make(r, st);
    for (uint32_t k = 0; k < st->parts_n; k++)
        st->parts[k].out->error_code = error;
    REQ_RESPOND(r, &st->out, list_offsets_response);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, list_offsets_request))
        return;
    if (r->version >= 2 && st->m.isolation_level != API_READ_UNCOMMITTED &&
        st->m.isolation_level != API_READ_COMMITTED) {
        refuse(r, st, KERR_UNKNOWN_SERVER_ERROR);
        return;
    }
    plan(r, st);
    int64_t remote_ms = r->version >= 10 && st->m.timeout_ms > 0
                            ? st->m.timeout_ms
                            : cfg_int(net_config(r->net), CFG_REMOTE_LIST_OFFSETS_REQUEST_TIMEOUT_MS);
    // As in Kafka, anybody may ask as a follower. Only a broker's request has an effect on retention.
    bool is_broker = st->m.replica_id >= 0 && auth_sees(r, ACL_CLUSTER_ACTION, AUTH_CLUSTER);
    for (uint32_t s = 0; s < net_shards(r->net); s++) {
        if (!st->asks[s].n)
            continue;
        st->asks[s].remote_until =
            reactor_now(r->net->r) + (uint64_t)SL_MIN(remote_ms, (int64_t)INT32_MAX) * 1000000;
        st->asks[s].read_committed = st->m.isolation_level == API_READ_COMMITTED;
        if (net_image(r->net)->clustered)
            st->asks[s].who = (struct shard_reader){.follower = st->m.replica_id >= 0,
                                                    .broker = is_broker ? st->m.replica_id : -1,
                                                    .any_replica = st->m.replica_id == API_DEBUGGING_REPLICA};
    }
    fanout_send(&st->fanout, r, SHARD_LIST_OFFSETS, st->asks, sizeof(*st->asks));
}

const struct api_handler api_list_offsets = {.key = 2, .min = 0, .max = 11, .start = start};
