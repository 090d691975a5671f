// AppendAt (key 19000), version 0: Sluice's conditional append. docs/internals/mirror.md has the contract.
//
// Each entry is one part of a message to its partition's shard, which checks the condition. The response leaves when every shard has
// replied.
#include "net/api/common.h"

#include "engine/base/canary.h"
#include "engine/meta/mirror_topic.h"
#include "net/memory/detach.h"
#include "proto/gen/append_at_request.h"
#include "proto/gen/append_at_response.h"
#include "proto/gen/keys.h"

typedef struct kp_append_at_request_topic in_topic;
typedef struct kp_append_at_request_partition in_part;
typedef struct kp_append_at_request_batch in_entry;
typedef struct kp_append_at_response_topic out_topic;
typedef struct kp_append_at_response_partition out_part;

enum { AS_PRODUCE_VERSION = 13 };

// A partition that passed the checks here.
struct part {
    const in_topic *topic;
    const in_part *in;
    out_part *out;
    uint32_t shard;
    const struct shard_append_part *entries; // in->batches_n of them
};
struct state {
    struct kp_append_at_request m;
    struct kp_append_at_response out;
    struct part *parts;
    struct shard_append *appends; // by shard
    uint32_t parts_n, pending;
};

static void part_answer(struct req *r, const struct part *p)
{
    out_part *o = p->out;
    for (int32_t i = 0; i < p->in->batches_n; i++)
        census_records(r, &p->topic->topic_id, p->in->index, (uint32_t)SL_MAX(p->in->batches[i].records.n, 0),
                       0);
    while (o->acknowledged < p->in->batches_n && !p->entries[o->acknowledged].error)
        o->acknowledged++;
    const struct shard_append_part *last = &p->entries[SL_MIN(o->acknowledged, p->in->batches_n - 1)];
    o->error_code = last->error;
    if (last->error && last->error_text[0])
        o->error_message = kp_str_of(last->error_text);
    if (!last->error || last->error == KERR_OFFSET_OUT_OF_RANGE) {
        o->end_offset = last->at->end;
        o->leader_epoch = last->at->leader_epoch;
    }
}

static void pending_done(struct req *r)
{
    struct state *st = r->state;
    if (--st->pending)
        return;
    for (uint32_t i = 0; i < st->parts_n; i++)
        part_answer(r, &st->parts[i]);
    req_charge_produce(r);
    REQ_RESPOND(r, &st->out, append_at_response);
}

static void appended(struct call *c)
{
    const struct shard_append *a = c->ptr;
    struct req *r = c->req;
    if (SL_CANARY_DETACH)
        detach_force_reply(c);
    req_stamps_take(r, a);
    pending_done(r);
}

// ---- checks --------------------------------------------------------------------------------------------------------------
// An application that may write must not be able to put records into a mirror (M14).
static int16_t check_topic(struct req *r, const in_topic *in, const struct meta_topic *t, const char **why)
{
    if (!t)
        return KERR_UNKNOWN_TOPIC_ID;
    const char *mirror = meta_topic_mirror(t);
    int16_t denied = api_check_topic(r, ACL_WRITE, t, true, KP_STR_NULL);
    if (!denied && mirror && !SL_CANARY(APPEND_AT_WRITE_SUFFICES))
        denied = api_check_topic(r, ACL_ALTER_CONFIGS, t, true, KP_STR_NULL);
    if (denied)
        return denied;
    if (t->internal)
        return KERR_INVALID_TOPIC_EXCEPTION;
    if ((mirror ? kp_str_eq(in->mirror, kp_str_of(mirror)) : in->mirror.n < 0) ||
        SL_CANARY(APPEND_AT_ANY_TOPIC))
        return KERR_NONE;
    *why = mirror ? api_text(r, "the topic belongs to the mirror %s", mirror).p : "the topic is not a mirror";
    return KERR_POLICY_VIOLATION;
}

static bool entry_is_legal(const in_entry *e, bool mirror)
{
    if (e->records.n >= 0)
        return e->skip_to == -1;
    return e->skip_to == e->expected_end || (mirror && e->skip_to > e->expected_end);
}

static int16_t check_entries(const in_part *in, bool mirror, const char **why)
{
    bool legal = in->batches_n > 0;
    for (int32_t i = 0; i < in->batches_n; i++)
        legal &= entry_is_legal(&in->batches[i], mirror);
    if (legal)
        return KERR_NONE;
    *why = "a partition needs entries, each with either Records or SkipTo. SkipTo is ExpectedEnd, or on a "
           "mirror "
           "topic above it";
    return KERR_INVALID_REQUEST;
}

static void topic_add(struct req *r, struct state *st, const in_topic *in, out_topic *out)
{
    const struct meta_topic *t = api_topic_by_id(r, &in->topic_id);
    const char *topic_why = NULL;
    int16_t refused = check_topic(r, in, t, &topic_why);
    kp_append_at_response_topic_init(out);
    out->topic_id = in->topic_id;
    out->partitions = req_alloc_array(r, (size_t)in->partitions_n, sizeof(*out->partitions));
    out->partitions_n = in->partitions_n;
    for (int32_t i = 0; i < in->partitions_n; i++) {
        const in_part *p = &in->partitions[i];
        out_part *o = &out->partitions[i];
        const char *why = topic_why;
        kp_append_at_response_partition_init(o);
        o->index = p->index;
        o->error_code = refused;
        if (!o->error_code)
            o->error_code = api_check_leader(r, t, p->index);
        if (!o->error_code)
            o->error_code = check_entries(p, in->mirror.n >= 0, &why);
        o->error_message = kp_str_of(why);
        if (!o->error_code)
            st->parts[st->parts_n++] = (struct part){
                .topic = in, .in = p, .out = o, .shard = net_shard_of(r->net, &t->id, p->index)};
    }
}

// ---- to the shards -------------------------------------------------------------------------------------------------------
static void part_plan(struct req *r, struct part *p, struct shard_append *a)
{
    struct shard_condition *at = req_alloc_array(r, (size_t)p->in->batches_n, sizeof(*at));
    p->entries = &a->parts[a->n];
    for (int32_t i = 0; i < p->in->batches_n; i++) {
        const in_entry *e = &p->in->batches[i];
        struct shard_append_part *ap = &a->parts[a->n++];
        at[i] = (struct shard_condition){.expected_end = e->expected_end,
                                         .skip_to = e->skip_to,
                                         .skips = e->records.n < 0,
                                         .mirror = p->topic->mirror.n >= 0,
                                         .registry = p->topic->registry,
                                         .after = i ? ap - 1 : NULL};
        ap->topic_id = p->topic->topic_id;
        ap->partition = p->in->index;
        ap->records = (uint8_t *)e->records.p; // the frame is ours to change
        ap->bytes = SL_MAX(e->records.n, 0);
        ap->at = &at[i];
    }
}

static struct shard_append *plan(struct req *r, struct state *st)
{
    struct shard_append *all = req_alloc_array(r, net_shards(r->net), sizeof(*all));
    for (uint32_t i = 0; i < st->parts_n; i++)
        all[st->parts[i].shard].n += (uint32_t)st->parts[i].in->batches_n;
    for (uint32_t s = 0; s < net_shards(r->net); s++)
        all[s] = (struct shard_append){.parts = req_alloc_array(r, all[s].n, sizeof(*all->parts)),
                                       .acks = -1,
                                       .api_version = AS_PRODUCE_VERSION,
                                       .timeout_ms = st->m.timeout_ms,
                                       .t_received = r->t_received};
    for (uint32_t i = 0; i < st->parts_n; i++)
        part_plan(r, &st->parts[i], &all[st->parts[i].shard]);
    return all;
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    size_t named = 0;
    r->state = st;
    if (!REQ_DECODE(r, &st->m, append_at_request))
        return;
    kp_append_at_response_init(&st->out);
    st->out.topics = req_alloc_array(r, (size_t)st->m.topics_n, sizeof(*st->out.topics));
    st->out.topics_n = st->m.topics_n;
    for (int32_t i = 0; i < st->m.topics_n; i++)
        named += (size_t)st->m.topics[i].partitions_n;
    st->parts = req_alloc_array(r, named, sizeof(*st->parts));
    for (int32_t i = 0; i < st->m.topics_n; i++)
        topic_add(r, st, &st->m.topics[i], &st->out.topics[i]);
    struct shard_append *appends = st->appends = plan(r, st);
    struct call *calls = req_alloc_array(r, net_shards(r->net), sizeof(*calls));
    st->pending = 1;
    req_stamp(r, REQ_PARSED);
    for (uint32_t s = 0; s < net_shards(r->net); s++) {
        if (!appends[s].n)
            continue;
        st->pending++;
        call_send(&calls[s], r, net_shard_reactor(r->net, s), SHARD_APPEND, &appends[s], appended);
    }
    pending_done(r);
}

static bool detach(struct req *r)
{
    struct state *st = r->state;
    if (!detach_appends(r, st->appends))
        return false;
    for (in_topic *t = st->m.topics; t < st->m.topics + st->m.topics_n; t++) {
        t->mirror = KP_STR_NULL;
        for (in_part *p = t->partitions; p < t->partitions + t->partitions_n; p++)
            for (int32_t i = 0; i < p->batches_n; i++)
                p->batches[i].records.p = NULL; // the response needs only their size
    }
    return true;
}

const struct api_handler api_append_at = {
    .key = KEY_APPEND_AT, .min = 0, .max = 0, .start = start, .pipelined = true, .detach = detach};
