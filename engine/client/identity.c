// See identity.h.
#include "engine/client/identity.h"

#include "engine/base/bytes.h"
#include "engine/base/kerr.h"
#include "engine/base/log.h"
#include "engine/client/peer.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/keys.h"

#include <errno.h>

enum { IDENTITY_VERSION = 5 }; // of ApiVersions

// Every version of the response begins with the error.
static void on_response(struct link_call *call, int rc, const uint8_t *body, uint32_t n)
{
    struct identity_check *c = SL_CONTAINER_OF(call, struct identity_check, call);
    struct link *l = c->link;
    c->link = NULL;
    if (rc || n < 2 || (int16_t)be16_load(body) != KERR_REBOOTSTRAP_REQUIRED)
        return;
    SL_LOG_EVERY(10000, SL_WARN, "net",
                 "misrouted connection: an address of node %d leads to another node; if this repeats, check "
                 "DNS and advertised.listeners; host=%s address=%s port=%u",
                 c->node, l->host, l->address[0] ? l->address : l->host, l->port);
    if (l->address[0] && sys_name_cached(l->host, l->address) > 0) // the name's next address
        sys_name_prefer(l->host, l->address);
    link_fail(l, -EREMCHG);
}

void identity_check_send(struct identity_check *c, struct link *l, int32_t node)
{
    const struct peer_security *s = reactor_group_security(reactor_get_group(l->r));
    if (c->link)
        return;
    c->node = node;
    if (node < 0 || !s || !s->cluster_id[0])
        return;
    struct kp_api_versions_request m = {.client_software_name = KP_STR_LIT("sluice"),
                                        .client_software_version = KP_STR_LIT(SLUICE_VERSION),
                                        .cluster_id = kp_str_of(s->cluster_id),
                                        .node_id = node};
    // Not link_encode: nothing is left to free.
    uint32_t bytes = (uint32_t)kp_api_versions_request_size(&m, IDENTITY_VERSION);
    c->call = (struct link_call){.done = on_response, .iov = &c->iov, .iov_n = 1};
    uint32_t head = link_head(l, &c->call, KEY_API_VERSIONS, IDENTITY_VERSION, bytes, c->request);
    struct kp_writer w = {.buf = c->request + head, .cap = sizeof(c->request) - head};
    int rc = kp_api_versions_request_encode(&m, IDENTITY_VERSION, &w);
    SL_ASSERT(rc == 0 && w.len == bytes);
    c->call.bytes = head + bytes;
    c->iov = (struct iovec){c->request, c->call.bytes};
    c->link = l;
    link_send(l, &c->call);
}
