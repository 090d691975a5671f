// StreamsGroupHeartbeat (key 88), versions 0 and 1, maintains membership in a streams group (KIP-1071). Served when
// streams.version is finalized and group.coordinator.rebalance.protocols names "streams".
//
// The coordinator's answer names the internal topics that are missing, and they are created here, with the client's rights. Unlike
// upstream's, the answer waits for that, so that it can say at once why one could not be created.
#include "net/api/groups.h"

#include "engine/coord/streams/streams.h"
#include "net/cluster/cluster.h"

struct state {
    struct group_asks asks;
    struct kp_streams_group_heartbeat_request m;
    struct streams_answer *out;
    struct meta_create create;
    struct call call;
};

// Returns false.
static bool refuse(struct req *r, int16_t error, struct kp_str message)
{
    struct kp_streams_group_heartbeat_response out;
    kp_streams_group_heartbeat_response_init(&out);
    out.error_code = error;
    out.error_message = message;
    REQ_RESPOND(r, &out, streams_group_heartbeat_response);
    return false;
}

static void created(struct call *c)
{
    const struct state *st = c->req->state;
    struct kp_str *detail = st->out->missing_detail;
    for (uint32_t i = 0; i < st->create.n; i++) {
        const struct meta_create_topic *t = &st->create.topics[i];
        if (t->error && t->error != KERR_TOPIC_ALREADY_EXISTS) {
            *detail = api_text(c->req, "%.*s; Creation failed: %s (%s).", detail->n, detail->p, t->name,
                               t->message[0] ? t->message : kerr_text(t->error));
            break;
        }
    }
    REQ_RESPOND(c->req, &st->out->response, streams_group_heartbeat_response);
}

// False if the client may not.
static bool create_missing(struct req *r, struct state *st)
{
    struct kp_str *detail = st->out->missing_detail;
    st->create.topics = req_alloc_array(r, st->out->missing_n, sizeof(*st->create.topics));
    for (uint32_t i = 0; i < st->out->missing_n; i++) {
        const internal_topic *t = &st->out->missing[i];
        if (!auth_may_create(r, t->name)) {
            *detail =
                api_text(r, "%.*s; Unauthorized to CREATE on topics %s.", detail->n, detail->p, t->name.p);
            return false;
        }
        struct meta_config_entry *configs = req_alloc_array(r, (size_t)t->topic_configs_n, sizeof(*configs));
        for (int32_t k = 0; k < t->topic_configs_n; k++)
            configs[k] = (struct meta_config_entry){.key = t->topic_configs[k].key.p,
                                                    .value = t->topic_configs[k].value.p};
        st->create.topics[st->create.n++] = (struct meta_create_topic){
            .name = t->name.p,
            .name_len = t->name.n,
            .partitions = t->partitions,
            .replication_factor = (int16_t)(t->replication_factor ? t->replication_factor : -1),
            .configs = configs,
            .configs_n = (uint32_t)t->topic_configs_n,
        };
    }
    net_create_topics(&st->call, r->net, r, &st->create, created);
    return true;
}

static void answered(struct req *r)
{
    struct state *st = r->state;
    const struct coord_req *q = groups_answer(r, 0);
    st->out = q->out;
    if (q->error)
        refuse(r, q->error, kp_str_of(q->message));
    else if (!st->out->missing_n || !create_missing(r, st))
        REQ_RESPOND(r, &st->out->response, streams_group_heartbeat_response);
}

static bool check_topic(struct req *r, struct kp_str name)
{
    int shown = SL_MIN(name.n, 256);
    if (api_is_internal(name))
        return refuse(r, KERR_STREAMS_INVALID_TOPOLOGY,
                      api_text(r,
                               "Use of Kafka internal topics %.*s in a Kafka Streams topology is prohibited.",
                               shown, name.p));
    if (api_topic_name_error(r, name))
        return refuse(r, KERR_STREAMS_INVALID_TOPOLOGY,
                      api_text(r, "Topic names %.*s are not valid topic names.", shown, name.p));
    return auth_may(r, ACL_DESCRIBE, ACL_TOPIC, name) ||
           refuse(r, KERR_TOPIC_AUTHORIZATION_FAILED, KP_STR_NULL);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, streams_group_heartbeat_request))
        return;
    int16_t error = KERR_UNSUPPORTED_VERSION;
    if (groups_protocol(r, "streams", "streams.version"))
        error = auth_group(r, st->m.group_id);
    bool good = !error || refuse(r, error, KP_STR_NULL);
    STREAMS_ALL_TOPICS(good, st->m.topology, check_topic, r);
    if (!good)
        return;
    groups_init(r, 1);
    groups_ask(r, 0, st->m.group_id, &st->m);
    groups_answer(r, 0)->client_host = groups_client_host(r);
    groups_send(r, answered);
}

const struct api_handler api_streams_group_heartbeat = {
    .key = 88, .min = 0, .max = 1, .start = start, .overlaps = true};
