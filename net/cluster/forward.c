// A broker passes a request on to the active controller, in an Envelope with its client's name and address (KIP-590).
//
//   META_ASK Envelope ──► META_ASK DescribeQuorum ──► META_APPLIED, until that high watermark ──► the client's answer
//
// The last two steps are ours: who has created a topic through a broker finds it there. They take CATCH_UP_MS at most.
#include "net/cluster/cluster.h"

#include "engine/base/time_units.h"
#include "engine/meta/control/control.h"
#include "engine/meta/cordons.h"
#include "net/auth/auth.h"
#include "net/cluster/encoded.h"
#include "proto/gen/default_principal_data.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"
#include "proto/gen/envelope_request.h"
#include "proto/gen/envelope_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/request_header.h"
#include "proto/gen/response_header.h"

#include <arpa/inet.h>

enum { FORWARD_MS = 60000, CATCH_UP_MS = 2000, LOOK_MS = 2 };

struct trip {
    struct forward *f;
    struct call call;
    struct meta_ask ask;
    struct kp_envelope_request envelope;
    struct kp_envelope_response returned;
    uint8_t address[16];
    bool unread; // request and response are struct kp_bytes
    uint64_t since;
    int32_t controller; // at that time: if another one responds, this one has made it wait
    // catching up
    struct kp_describe_quorum_request quorum;
    struct kp_describe_quorum_request_topic_data topic;
    struct kp_describe_quorum_request_partition_data partition;
    struct kp_describe_quorum_response described;
    int64_t committed, applied;
    uint64_t until;
    struct timer again;
};

static void ask(struct trip *t, int16_t api, const void *request, void *response, uint32_t ms,
                void (*done)(struct call *c))
{
    t->ask = (struct meta_ask){
        .api = api, .request = request, .response = response, .arena = t->f->arena, .timeout_ms = ms};
    call_begin(&t->call, t->f->net, net_controller_reactor(t->f->net), META_ASK, &t->ask, done);
}

static void note_wait(const struct trip *t)
{
    if (t->f->req)
        req_waited_for(t->f->req, REQ_CONTROLLER, t->controller, t->since);
}

// ---- catching up --------------------------------------------------------------------------------------------------------
// A cordon works only after one more record, which this broker's heartbeat brings about.
static bool awaits_cordons(const struct forward *f)
{
    return (f->api == KEY_ALTER_CONFIGS || f->api == KEY_INCREMENTAL_ALTER_CONFIGS ||
            f->api == KEY_UPDATE_FEATURES) &&
           !cordons_are_registered(net_image(f->net));
}

static void looked(struct call *c)
{
    struct trip *t = SL_CONTAINER_OF(c, struct trip, call);
    struct net *n = c->net;
    if ((t->applied >= t->committed && !awaits_cordons(t->f)) || reactor_now(n->r) >= t->until ||
        n->stopping) {
        t->f->done(t->f);
        return;
    }
    n->calls_n++; // the service does not stop meanwhile
    timer_set(n->r, &t->again, reactor_now(n->r) + LOOK_MS * MS);
}

static void look(struct trip *t)
{
    call_begin(&t->call, t->f->net, net_controller_reactor(t->f->net), META_APPLIED, &t->applied, looked);
}

static void look_again(struct timer *timer)
{
    struct trip *t = SL_CONTAINER_OF(timer, struct trip, again);
    t->f->net->calls_n--;
    look(t);
}

static void described(struct call *c)
{
    struct trip *t = SL_CONTAINER_OF(c, struct trip, call);
    note_wait(t);
    if (!t->ask.rc && t->described.topics_n > 0 && t->described.topics[0].partitions_n > 0)
        t->committed = t->described.topics[0].partitions[0].high_watermark;
    look(t);
}

static void catch_up(struct trip *t)
{
    t->topic.topic_name = KP_STR_LIT(META_TOPIC_NAME);
    t->topic.partitions = &t->partition;
    t->quorum.topics = &t->topic;
    t->quorum.topics_n = t->topic.partitions_n = 1;
    t->until = reactor_now(t->f->net->r) + CATCH_UP_MS * MS;
    timer_init(&t->again, look_again);
    ask(t, KEY_DESCRIBE_QUORUM, &t->quorum, &t->described, CATCH_UP_MS, described);
}

// ---- the envelope -------------------------------------------------------------------------------------------------------
static int16_t unwrap(struct trip *t)
{
    struct forward *f = t->f;
    struct kp_response_header h;
    struct kp_bytes data = t->returned.response_data;
    if (t->returned.error_code)
        return t->returned.error_code;
    int64_t used = data.n <= 0
                       ? -1
                       : kp_response_header_decode(&h, data.p, (size_t)data.n,
                                                   kp_response_header_version(f->api, f->version), f->arena);
    if (used < 0)
        return KERR_UNKNOWN_SERVER_ERROR;
    struct kp_bytes body = {data.p + used, data.n - (int32_t)used};
    if (t->unread)
        *(struct kp_bytes *)f->response = body;
    else if (kp_message_find(KP_KIND_RESPONSE, f->api)
                 ->decode(f->response, body.p, (size_t)body.n, f->version, f->arena) < 0)
        return KERR_UNKNOWN_SERVER_ERROR;
    return KERR_NONE;
}

static void returned(struct call *c)
{
    struct trip *t = SL_CONTAINER_OF(c, struct trip, call);
    struct forward *f = t->f;
    note_wait(t);
    f->error = t->ask.rc ? KERR_REQUEST_TIMED_OUT : KERR_NONE;
    if (!f->error && f->req)
        f->error = unwrap(t);
    if (f->error && t->ask.rc != -ECANCELED)
        SL_LOG_EVERY(5000, SL_WARN, "net", "%s could not be forwarded to the controller: %s",
                     kp_api_find(f->api)->name, t->ask.rc ? strerror(-t->ask.rc) : kerr_name(f->error));
    if (f->error || f->api == KEY_DESCRIBE_QUORUM || f->api == KEY_LIST_PARTITION_REASSIGNMENTS)
        f->done(f);
    else
        catch_up(t);
}

static void wrap(struct trip *t)
{
    static const uint8_t principal_version[2] = {0, 0};
    struct forward *f = t->f;
    struct req *r = f->req;
    struct acl_who who = auth_who(r);
    struct kp_request_header h = {.request_api_key = f->api,
                                  .request_api_version = f->version,
                                  .correlation_id = r->correlation_id,
                                  .client_id = r->client_id};
    struct kp_default_principal_data principal = {
        .type = KP_STR_LIT("User"), .name = kp_str_of(who.user), .token_authenticated = who.by_token};
    const struct kp_message *k = kp_message_find(KP_KIND_REQUEST, f->api);
    struct kp_bytes head =
        ENCODED(r, ENCODED_NOTHING, &h, kp_request_header_version(f->api, f->version), request_header);
    t->envelope.request_data = encoded(r, head, f->request, f->version, t->unread ? encoded_size : k->size,
                                       t->unread ? encoded_copy : k->encode);
    t->envelope.request_principal =
        ENCODED(r, ((struct kp_bytes){principal_version, 2}), &principal, 0, default_principal_data);
    bool v6 = inet_pton(AF_INET, who.host, t->address) != 1 && inet_pton(AF_INET6, who.host, t->address) == 1;
    t->envelope.client_host_address = (struct kp_bytes){t->address, v6 ? 16 : 4};
}

static void begin(struct forward *f, bool unread)
{
    struct trip *t = arena_zalloc(f->arena, sizeof(*t));
    if (!t)
        sl_panic("out of memory for a request to the controller");
    t->f = f;
    t->unread = unread;
    t->since = reactor_now(f->net->r);
    t->controller = net_image(f->net) ? net_image(f->net)->controller_id : -1;
    if (!f->req) {
        ask(t, f->api, f->request, f->response, f->timeout_ms, returned);
        return;
    }
    wrap(t);
    req_commit(f->req);
    // The controller would close the connection over it, again and again.
    int64_t size = kp_envelope_request_size(&t->envelope, 0);
    if (size < 0 || size + LINK_HEAD_MAX > f->net->frame_max) {
        f->error = KERR_MESSAGE_TOO_LARGE;
        f->done(f);
        return;
    }
    ask(t, KEY_ENVELOPE, &t->envelope, &t->returned, f->timeout_ms, returned);
}

void forward_send(struct forward *f)
{
    begin(f, false);
}

// ---- a client's request as it is ------------------------------------------------------------------------------------------
static void passed(struct forward *f)
{
    if (f->error) { // clients then ask again, another broker perhaps
        req_close(f->req, "its request could not be forwarded to the controller");
        return;
    }
    (void)req_throttle(f->req);
    req_respond(f->req, f->response, encoded_size, encoded_copy);
}

// It is decoded only so that the controller, whose connection all clients share, gets nothing malformed or too large.
void forward_start(struct req *r)
{
    const struct kp_message *k = kp_message_find(KP_KIND_REQUEST, r->key);
    void *decoded = req_alloc(r, k->struct_size);
    if (!req_decode(r, decoded, k->decode))
        return;
    if (r->key == KEY_ALTER_USER_SCRAM_CREDENTIALS && users_refused_by_broker(r, decoded))
        return;
    struct forward *f = req_alloc(r, sizeof(*f));
    struct kp_bytes *bodies = req_alloc_array(r, 2, sizeof(*bodies));
    bodies[0] = (struct kp_bytes){r->body, (int32_t)r->body_len};
    *f = (struct forward){.net = r->net,
                          .req = r,
                          .api = r->key,
                          .version = r->version,
                          .request = &bodies[0],
                          .response = &bodies[1],
                          .arena = &r->arena,
                          .timeout_ms = FORWARD_MS,
                          .done = passed};
    begin(f, true);
}
