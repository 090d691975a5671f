// The quorum's outgoing connections to other controllers: one for each voter, and one each for fetching, joining and probing.
//
// raft_peer_ready connects on demand, and negotiates versions with ApiVersions. A connection then carries one request at a time. The
// completion callback only stores the response and wakes the quorum's fiber, whose next step decodes it and calls the sender's
// function. A response is discarded if this node's role or the peer's address has changed meanwhile.
//
// After a timeout, a broken connection or an undecodable response, that function gets NULL. The peer then backs off, and reconnects
// when it is next needed.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "engine/client/peer.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"

#include <stdlib.h>

enum { PEERS = RAFT_VOTERS_MAX + 3, KEEP_BYTES = 64 << 10 };
enum { RESPONSE_HEAD = 8 }; // bytes of a response's length and correlation id

static struct raft_peer *peer_at(struct raft *q, uint32_t i)
{
    return i == 0 ? &q->fetcher : i == 1 ? &q->joiner : i == 2 ? &q->stall.prober : &q->peers[i - 3];
}

static void on_done(struct link_call *c, int rc, const uint8_t *body, uint32_t n)
{
    struct raft_peer *p = SL_CONTAINER_OF(c, struct raft_peer, call);
    sbuf_reset(&p->answer);
    p->rc = rc ? rc : n ? sbuf_append(&p->answer, body, n) : -EBADMSG;
    p->answered = true;
    p->q->stats.traffic.responses += !rc;
    p->q->stats.traffic.bytes_in += rc ? 0 : RESPONSE_HEAD + n;
    raft_wake(p->q);
}

void raft_peer_send(struct raft_peer *p, int16_t api, const void *request, raft_answer_fn *fn)
{
    struct raft *q = p->q;
    int16_t version = (int16_t)(api == KEY_API_VERSIONS ? 0 : p->versions[api]);
    p->busy = true;
    p->on_answer = fn;
    p->role_generation = q->role_generation;
    p->deadline = raft_now(q) + q->request_ns + (q->role == ROLE_CANDIDATE ? q->slack : 0);
    (void)raft_due(q, p->deadline);
    if (kp_message_find(KP_KIND_REQUEST, api)->size(request, version) < 0) {
        on_done(&p->call, -EPROTONOSUPPORT, NULL, 0);
        return;
    }
    link_encode(&p->link, &p->call, &p->request, api, version, request);
    p->call.done = on_done;
    q->stats.traffic.requests++;
    q->stats.traffic.bytes_out += p->call.bytes;
    link_send(&p->link, &p->call);
}

static void dial(struct raft *q, struct raft_peer *p, int32_t node, raft_answer_fn *failed)
{
    struct kp_api_versions_request m;
    kp_api_versions_request_init(&m);
    p->q = q;
    p->open = true;
    p->greeted = false;
    link_open(&p->link, q->r, "sluice-quorum", p->address.host, p->address.port);
    peer_secure(&p->link, PEER_CONTROLLER);
    identity_check_send(&p->identity, &p->link, node);
    raft_peer_send(p, KEY_API_VERSIONS, &m, failed);
}

bool raft_peer_ready(struct raft *q, struct raft_peer *p, int32_t node, const struct raft_address *to,
                     raft_answer_fn *failed)
{
    if (q->status.failed || !to->port)
        return false;
    if (!raft_address_eq(&p->address, to)) {
        p->address = *to;
        p->on_answer = NULL;
        if (p->open)
            link_close(&p->link);
    }
    if (p->busy || !raft_due(q, p->rest_until))
        return false;
    if (p->open && !p->link.broken) {
        if (node >= 0 && node != p->identity.node) // a bootstrap server has become the leader
            identity_check_send(&p->identity, &p->link, node);
        return true;
    }
    if (!p->open || link_closed(&p->link))
        dial(q, p, node, failed);
    else
        (void)raft_due(q, raft_now(q) + MS);
    return false;
}

void raft_peer_rest(struct raft_peer *p)
{
    p->failures = SL_MIN(p->failures + 1, 30u);
    p->rest_until = raft_now(p->q) + p->q->backoff_ns * (1 + p->failures / 4);
}

// Picks the highest common version of each API from the ApiVersions response, or -1.
static void greet(struct raft_peer *p, const struct kp_api_versions_response *m)
{
    memset(p->versions, 0xff, sizeof(p->versions));
    for (int32_t i = 0; i < m->api_keys_n; i++) {
        const struct kp_api *ours = kp_api_find(m->api_keys[i].api_key);
        if (ours && ours->key < RAFT_APIS && m->api_keys[i].min_version <= ours->max)
            p->versions[ours->key] = (int16_t)SL_MIN(ours->max, m->api_keys[i].max_version);
    }
    p->greeted = true;
}

static const void *decode(struct raft_peer *p, struct arena *a)
{
    const struct kp_message *k = kp_message_find(KP_KIND_RESPONSE, p->call.api);
    arena_reset(a);
    void *m = arena_alloc(a, k->struct_size);
    if (m && k->decode(m, (const uint8_t *)p->answer.data, p->answer.len, p->call.version, a) >= 0)
        return m;
    p->rc = -EBADMSG;
    link_close(&p->link);
    return NULL;
}

static void take_response(struct raft *q, struct raft_peer *p, struct arena *a)
{
    const void *m = p->rc ? NULL : decode(p, a);
    bool wanted = p->on_answer && p->role_generation == q->role_generation && !q->status.failed;
    p->busy = p->answered = false;
    if (!m && wanted)
        raft_peer_rest(p);
    if (m && !p->greeted)
        greet(p, m);
    else if (wanted)
        p->on_answer(q, p, m);
    if (p->answer.cap > KEEP_BYTES)
        sbuf_free(&p->answer);
}

void raft_peer_step(struct raft *q, struct raft_peer *p, struct arena *a)
{
    if (p->answered)
        take_response(q, p, a);
    else if (p->busy && raft_due(q, p->deadline))
        link_fail(&p->link, -ETIMEDOUT);
}

void raft_peers_step(struct raft *q)
{
    for (uint32_t i = 0; i < PEERS; i++)
        raft_peer_step(q, peer_at(q, i), &q->arena);
}

void raft_peers_end(struct raft *q)
{
    for (uint32_t i = 0; i < PEERS; i++)
        if (peer_at(q, i)->open)
            link_end(&peer_at(q, i)->link);
}

void raft_peers_destroy(struct raft *q)
{
    for (uint32_t i = 0; i < PEERS; i++) {
        struct raft_peer *p = peer_at(q, i);
        free(p->link.in); // still allocated if the simulator has killed the process
        link_request_free(&p->request);
        sbuf_free(&p->answer);
    }
}
