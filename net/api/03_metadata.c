// Metadata (key 3), versions 0-13: brokers, cluster id, controller, topics by name, by id (from 12) or all.
//
// Deviations from upstream 4.3: an automatically created topic is waited for and answered as it then is, where upstream
// answers UNKNOWN_TOPIC_OR_PARTITION and lets the client ask again; internal topics are not created from here; the
// controller id is the controller's own where it is a reachable broker, where upstream names a random live broker.
// A broker that is fenced by its controlled shutdown is listed while it lingers.
// KP_ALL_TOPICS asks for all topics or none (proto/checkup.h).
#include "net/api/common.h"

#include "engine/config/declared_topics.h"
#include "net/cluster/cluster.h"
#include "proto/checkup.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

#include <string.h>

typedef struct kp_metadata_request_metadata_request_topic in_topic;
typedef struct kp_metadata_response_metadata_response_topic out_topic;
typedef struct kp_metadata_response_metadata_response_partition out_part;

enum { AUTO_CREATE_MAX = 1000 }; // topics created by one request
// The controller refuses a whole request with too many partitions, which would cost all its topics their declarations.
enum { DECLARED_PARTITIONS_AT_ONCE = 5000 };

struct state {
    struct kp_metadata_request m;
    bool all, unfiltered;
    const in_topic **wanted; // without repetitions
    uint32_t wanted_n;
    struct meta_create create;
    struct call call;
};

// ---- building ----------------------------------------------------------------------------------------------------------
static bool names_leader(const struct kp_metadata_response *out, int32_t id)
{
    for (int32_t t = 0; t < out->topics_n; t++)
        for (int32_t i = 0; i < out->topics[t].partitions_n; i++)
            if (out->topics[t].partitions[i].leader_id == id)
                return true;
    return false;
}

// Some clients hang if their coordinator leaves the list before they have learned that it has moved (docs/internals/node.md).
static bool lingers(const struct req *r, const struct meta_broker *b)
{
    return reactor_now(r->net->r) < b->listed_until && conn_endpoint(r->conn, b);
}

// After the topics: a suspended broker lists itself only if it is one of their leaders.
static void add_brokers(struct req *r, struct kp_metadata_response *out)
{
    const struct meta_image *img = net_image(r->net);
    out->brokers = req_alloc_array(r, img->brokers_n, sizeof(*out->brokers));
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        const struct meta_endpoint *ep;
        const struct meta_broker *b = api_live_broker(r, img->brokers[i].id, &ep);
        if (!b && (lingers(r, &img->brokers[i]) ||
                   (img->brokers[i].id == img->node_id && names_leader(out, img->node_id)))) {
            b = &img->brokers[i];
            ep = conn_endpoint(r->conn, b);
        }
        if (!b)
            continue;
        out->brokers[out->brokers_n++] = (struct kp_metadata_response_metadata_response_broker){
            .node_id = b->id, .host = kp_str_of(ep->host), .port = ep->port, .rack = kp_str_of(b->rack)};
    }
}

static void add_partition(struct req *r, const struct meta_partition *p, int32_t index, out_part *o)
{
    const struct meta_endpoint *ep;
    bool live = api_live_leader(r, p, &ep);
    o->partition_index = index;
    o->error_code = live ? KERR_NONE : KERR_LEADER_NOT_AVAILABLE;
    o->leader_id = live ? p->leader : -1;
    o->leader_epoch = p->leader_epoch;
    o->replica_nodes = (int32_t *)p->replicas; // encoded within this turn
    o->replica_nodes_n = (int32_t)p->replicas_n;
    o->isr_nodes = (int32_t *)p->isr;
    o->isr_nodes_n = (int32_t)p->isr_n;
    o->offline_replicas = req_alloc_array(r, p->replicas_n, sizeof(int32_t));
    o->offline_replicas_n = api_offline_replicas(r, p, o->offline_replicas);
}

static void add_topic(struct req *r, const struct meta_topic *t, out_topic *o)
{
    o->name = kp_str_of(t->name);
    o->topic_id = t->id;
    o->is_internal = t->internal;
    o->partitions_n = (int32_t)t->partitions_n;
    o->partitions = req_alloc_array(r, t->partitions_n, sizeof(*o->partitions));
    for (uint32_t i = 0; i < t->partitions_n; i++)
        add_partition(r, &t->partitions[i], (int32_t)i, &o->partitions[i]);
}

static const struct meta_topic *find(const struct req *r, const in_topic *w)
{
    return sl_uuid_is_zero(&w->topic_id) ? api_topic(r, w->name) : api_topic_by_id(r, &w->topic_id);
}

// Also of a topic whose creation was refused. After any other error kafkajs keeps asking for the name, and fails for all topics.
static int16_t missing_error(struct req *r, const in_topic *w)
{
    if (!sl_uuid_is_zero(&w->topic_id))
        return KERR_UNKNOWN_TOPIC_ID;
    return api_topic_name_error(r, w->name) ? KERR_INVALID_TOPIC_EXCEPTION : KERR_UNKNOWN_TOPIC_OR_PARTITION;
}

static bool may_create(const struct req *r, const struct state *st)
{
    return !st->all && cfg_bool(r->net->cfg.cfg, CFG_AUTO_CREATE_TOPICS_ENABLE) &&
           (r->version < 4 || st->m.allow_auto_topic_creation);
}

// Who may not describe a topic gets back what he gave, its name or its id, whether it exists or not.
static void add_wanted(struct req *r, struct state *st, const in_topic *w, out_topic *o)
{
    const struct meta_topic *t = find(r, w);
    bool by_id = !sl_uuid_is_zero(&w->topic_id);
    o->name = by_id ? KP_STR_NULL : w->name;
    o->topic_id = w->topic_id;
    o->error_code = api_check_topic(r, ACL_DESCRIBE, t, by_id, w->name);
    if (o->error_code)
        return;
    o->is_internal = api_is_internal(w->name);
    if (t)
        add_topic(r, t, o);
    else if (!by_id && may_create(r, st) && !auth_may_create(r, w->name))
        o->error_code = KERR_TOPIC_AUTHORIZATION_FAILED;
    else
        o->error_code = missing_error(r, w);
}

static void add_topics(struct req *r, struct state *st, struct kp_metadata_response *out)
{
    const struct meta_image *img = net_image(r->net);
    uint32_t n = st->all ? img->topics_n : st->wanted_n;
    out->topics = req_alloc_array(r, n, sizeof(*out->topics));
    for (uint32_t i = 0; i < n; i++) {
        if (st->all && !st->unfiltered &&
            !auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, api_topic_name(img->topics[i])))
            continue;
        out_topic *o = &out->topics[out->topics_n++];
        kp_metadata_response_metadata_response_topic_init(o);
        if (st->all)
            add_topic(r, img->topics[i], o);
        else
            add_wanted(r, st, st->wanted[i], o);
        if (st->m.include_topic_authorized_operations && o->error_code != KERR_UNKNOWN_TOPIC_ID &&
            o->error_code != KERR_TOPIC_AUTHORIZATION_FAILED)
            o->topic_authorized_operations = auth_operations(r, ACL_TOPIC, o->name);
    }
}

static void answer(struct req *r)
{
    struct state *st = r->state;
    struct kp_metadata_response out;
    const struct meta_image *img = net_image(r->net);
    kp_metadata_response_init(&out);
    out.cluster_id = kp_str_of(img->cluster_id);
    out.controller_id = api_controller_id(r);
    add_topics(r, st, &out);
    add_brokers(r, &out);
    if (st->m.include_cluster_authorized_operations)
        out.cluster_authorized_operations = auth_operations(r, AUTH_CLUSTER);
    REQ_RESPOND(r, &out, metadata_response);
}

// ---- asking ------------------------------------------------------------------------------------------------------------
// The request contradicts itself: every topic is answered with the error, as upstream does.
static void answer_invalid(struct req *r)
{
    struct state *st = r->state;
    struct kp_metadata_response out;
    kp_metadata_response_init(&out);
    out.topics_n = st->m.topics_n;
    out.topics = req_alloc_array(r, (size_t)st->m.topics_n, sizeof(*out.topics));
    for (int32_t i = 0; i < st->m.topics_n; i++) {
        kp_metadata_response_metadata_response_topic_init(&out.topics[i]);
        out.topics[i].error_code = KERR_INVALID_REQUEST;
        out.topics[i].name = st->m.topics[i].name.n < 0 ? KP_STR_LIT("") : st->m.topics[i].name;
        out.topics[i].topic_id = st->m.topics[i].topic_id;
    }
    out.error_code = KERR_INVALID_REQUEST;
    REQ_RESPOND(r, &out, metadata_response);
}

static bool contradictory(const struct req *r, const struct state *st)
{
    if (r->version >= 12)
        return false;
    for (int32_t i = 0; i < st->m.topics_n; i++)
        if (st->m.topics[i].name.n < 0 || (r->version >= 10 && !sl_uuid_is_zero(&st->m.topics[i].topic_id)))
            return true;
    return false;
}

// When ids are given, names count for nothing, as upstream does.
static void collect_wanted(struct req *r, struct state *st)
{
    struct api_set seen;
    bool ids = false;
    for (int32_t i = 0; i < st->m.topics_n; i++)
        ids |= r->version >= 12 && !sl_uuid_is_zero(&st->m.topics[i].topic_id);
    api_set_init(r, &seen, (uint32_t)st->m.topics_n);
    st->wanted = req_alloc_array(r, (size_t)st->m.topics_n, sizeof(*st->wanted));
    for (int32_t i = 0; i < st->m.topics_n; i++) {
        in_topic *t = &st->m.topics[i];
        if (ids && sl_uuid_is_zero(&t->topic_id))
            continue;
        if (!ids)
            memset(&t->topic_id, 0, sizeof(t->topic_id));
        const void *key = ids ? (const void *)t->topic_id.b : t->name.p;
        size_t n = ids ? sizeof(t->topic_id) : (size_t)SL_MAX(t->name.n, 0);
        if (api_set_put(&seen, key, n, st->wanted_n) == st->wanted_n)
            st->wanted[st->wanted_n++] = t;
    }
}

// ---- automatic creation ------------------------------------------------------------------------------------------------
static const struct declared_topic *declaration_of(const struct req *r, const struct meta_create_topic *t)
{
    return declared_topics_find(declared_topics_of(r->net->cfg.cfg), t->name, (size_t)t->name_len);
}

static void use_declaration(struct req *r, struct meta_create_topic *t)
{
    const struct declared_topic *d = declaration_of(r, t);
    if (!d)
        return;
    struct meta_config_entry *configs = req_alloc_array(r, d->settings_n, sizeof(*configs));
    for (uint32_t i = 0; i < d->settings_n; i++)
        configs[i] = (struct meta_config_entry){d->settings[i].key, d->settings[i].value};
    t->partitions = d->partitions;
    t->replication_factor = d->replicas;
    t->configs = configs;
    t->configs_n = d->settings_n;
}

// A bad declaration must not keep a client from a topic that it would get without one. So this gives up one part that the error
// may be about. False: there is none, as after a timeout.
static bool fall_back(const struct req *r, struct meta_create_topic *t)
{
    bool any = t->error == KERR_POLICY_VIOLATION;
    if (t->replication_factor != -1 && (any || t->error == KERR_INVALID_REPLICATION_FACTOR)) {
        t->replication_factor = -1;
    } else if (t->partitions != -1 && any) {
        t->partitions = -1;
        t->replication_factor = declaration_of(r, t)->replicas; // they may not have been the cause
    } else if (t->configs_n && (any || t->error == KERR_INVALID_CONFIG)) {
        t->configs_n = t->configs_n > 1 ? 1 : 0; // the cleanup policy goes last, or a table would expire
    } else {
        return false;
    }
    return true;
}

// A standalone broker lowers the replicas by itself, and reports that in out_replication.
static void warn_of_fallback(const struct req *r, const struct meta_create_topic *t)
{
    const struct declared_topic *d = declaration_of(r, t);
    if (!d)
        return;
    bool partitions = t->partitions != d->partitions, settings = t->configs_n != d->settings_n;
    bool replicas = d->replicas != -1 && d->replicas != (t->out_replication ?: t->replication_factor);
    if (partitions || replicas || settings)
        sl_log(SL_WARN, "net",
               "automatic topic creation uses defaults, because the entry in " DECLARED_TOPICS_VARIABLE
               " was refused topic=%s%s%s%s",
               d->name, partitions ? " partitions=default" : "", replicas ? " replicas=default" : "",
               settings ? " settings=default" : "");
}

// The response has no place for the reason of a refusal. In another attempt, the topics that were just created merely exist.
static void created(struct call *c)
{
    struct req *r = c->req;
    struct state *st = r->state;
    bool again = false;
    for (struct meta_create_topic *t = st->create.topics; t < st->create.topics + st->create.n; t++) {
        if (!t->error || t->error == KERR_REQUEST_TIMED_OUT) // then it may still be created
            warn_of_fallback(r, t);
        if (t->error && t->error != KERR_TOPIC_ALREADY_EXISTS)
            SL_LOG_EVERY(10000, SL_WARN, "net", "automatic topic creation failed topic=%.*s error=%s: %s",
                         t->name_len, t->name, kerr_name(t->error),
                         t->message[0] ? t->message : kerr_text(t->error));
        again |= fall_back(r, t);
    }
    if (again && !r->conn->closing)
        net_create_topics(c, r->net, r, &st->create, created);
    else
        req_attempt(r, answer, true);
}

// Topics to be created: named, missing, valid, allowed. The rest of a longer list is created when the client asks again.
static void collect_missing(struct req *r, struct state *st)
{
    st->create.topics =
        req_alloc_array(r, SL_MIN(st->wanted_n, (uint32_t)AUTO_CREATE_MAX), sizeof(*st->create.topics));
    st->create.auto_create = true;
    int64_t declared = 0;
    for (uint32_t i = 0; i < st->wanted_n && st->create.n < AUTO_CREATE_MAX; i++) {
        const in_topic *w = st->wanted[i];
        if (!sl_uuid_is_zero(&w->topic_id) || find(r, w) || api_is_internal(w->name) ||
            api_topic_name_error(r, w->name))
            continue;
        if (!auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, w->name) || !auth_may_create(r, w->name))
            continue;
        struct meta_create_topic t = {
            .name = w->name.p, .name_len = w->name.n, .partitions = -1, .replication_factor = -1};
        use_declaration(r, &t);
        if (declared && declared + SL_MAX(t.partitions, 0) > DECLARED_PARTITIONS_AT_ONCE)
            break;
        declared += SL_MAX(t.partitions, 0);
        st->create.topics[st->create.n++] = t;
    }
}

// ---- the request -------------------------------------------------------------------------------------------------------
static bool may_see_all(struct req *r)
{
    const struct meta_image *img = net_image(r->net);
    if (auth_sees(r, ACL_DESCRIBE, AUTH_CLUSTER))
        return true;
    for (uint32_t i = 0; i < img->topics_n; i++)
        if (!auth_sees(r, ACL_DESCRIBE, ACL_TOPIC, api_topic_name(img->topics[i])))
            return false;
    return true;
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, metadata_request))
        return;
    if (!api_require_image(r))
        return;
    st->unfiltered =
        st->m.topics_n == 1 && kp_str_eq(st->m.topics->name, KP_STR_LIT(KP_ALL_TOPICS)) && may_see_all(r);
    st->all = st->unfiltered || st->m.topics_n < 0 || (r->version == 0 && st->m.topics_n == 0);
    if (!st->all && contradictory(r, st)) {
        answer_invalid(r);
        return;
    }
    if (!st->all)
        collect_wanted(r, st);
    if (may_create(r, st))
        collect_missing(r, st);
    if (st->create.n)
        net_create_topics(&st->call, r->net, r, &st->create, created);
    else
        answer(r);
}

const struct api_handler api_metadata = {.key = 3, .min = 0, .max = 13, .start = start};
