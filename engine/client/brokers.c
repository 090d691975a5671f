// See brokers.h.
#include "engine/client/brokers.h"

#include "engine/base/must.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

static int ask_listed(struct client *c, int16_t api, const void *req, struct client_responses *out,
                      struct arena *a)
{
    struct kp_metadata_request no_topics;
    struct kp_metadata_response cluster;
    kp_metadata_request_init(&no_topics);
    int rc = client_ask(c, (struct client_to){0}, KEY_METADATA, &no_topics, &cluster, a);
    if (rc)
        return rc;
    if (cluster.brokers_n <= 0)
        return client_fail(c, -EAGAIN, "the cluster has no broker now");
    client_nodes_take(c, &cluster);
    out->n = (uint32_t)cluster.brokers_n;
    out->v = must_array(a, out->n, sizeof(*out->v));
    for (uint32_t i = 0; i < out->n && !rc; i++) {
        struct client_response *r = &out->v[i];
        r->node = cluster.brokers[i].node_id;
        r->message = must_array(a, 1, kp_message_find(KP_KIND_RESPONSE, api)->struct_size);
        rc = client_ask(c, (struct client_to){.route = CLIENT_LEADER, .node = r->node}, api, req, r->message,
                        a);
    }
    return rc;
}

int client_ask_brokers(struct client *c, int16_t api, const void *req, struct client_responses *out,
                       struct arena *a)
{
    uint64_t deadline = client_deadline(c);
    for (uint32_t tries = 0;; tries++) {
        int rc = ask_listed(c, api, req, out, a);
        if (rc != -EAGAIN || !client_pause(c, tries, deadline))
            return rc == -EAGAIN ? -ETIMEDOUT : rc;
    }
}
