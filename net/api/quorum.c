#include "net/api/quorum.h"

#include "engine/raft/raft.h"
#include "net/auth/auth.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/fetch_request.h"

struct quorum_call {
    struct call call;
    struct raft_call raft;
};

static int64_t answer_size(const void *answer, int16_t version)
{
    return (int64_t)((const struct sbuf *)answer)->len;
}

static int answer_encode(const void *answer, int16_t version, struct kp_writer *w)
{
    const struct sbuf *b = answer;
    if (w->cap - w->len < b->len)
        return -ENOBUFS;
    memcpy(w->buf + w->len, b->data, b->len);
    w->len += b->len;
    return 0;
}

static void answered(struct call *c)
{
    struct raft_call done = SL_CONTAINER_OF(c, struct quorum_call, call)->raft;
    if (c->req->api == &api_fetch) // a long poll
        req_waited_as_asked(c->req, c->since);
    if (done.rc)
        req_close(c->req,
                  done.rc == -EBADMSG ? "a malformed request to the quorum" : "the quorum has stopped");
    else
        req_respond(c->req, &done.answer, answer_size, answer_encode);
    sbuf_free(&done.answer);
}

void quorum_start(struct req *r)
{
    if (!cfg_clustered(r->net->cfg.cfg)) {
        req_close(r, "a standalone broker has no quorum");
        return;
    }
    struct quorum_call *c = req_alloc(r, sizeof(*c));
    req_keep_body(r);
    c->raft = (struct raft_call){.api = r->key,
                                 .version = r->version,
                                 .listener = r->conn->listener->name,
                                 .body = r->body,
                                 .n = r->body_len};
    call_send(&c->call, r, net_controller_reactor(r->net), RAFT_CALL, &c->raft, answered);
}

bool quorum_fetch(struct req *r, const struct kp_fetch_request *m)
{
    const struct cfg_listener *l = r->conn->listener;
    struct kp_fetch_response refusal = {.error_code = KERR_CLUSTER_AUTHORIZATION_FAILED};
    if (l->controller ||
        (l->shared && m->topics_n == 1 && sl_uuid_eq(&m->topics->topic_id, &meta_topic_uuid))) {
        if (auth_is_node(r))
            quorum_start(r);
        else
            REQ_RESPOND(r, &refusal, fetch_response);
        return true;
    }
    if (!l->shared || r->net->admitted)
        return false;
    req_close(r, "the broker is still starting");
    return true;
}
