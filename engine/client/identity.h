// An address can come to lead to another node: DNS is stale or fails, and nodes restart with each other's addresses. So a link between
// nodes names the node and cluster that it expects, in an ApiVersions request of its own (KIP-1242). That request follows the
// authentication and precedes the link's other calls, which do not wait for it. One reactor's thread.
//
// Only REBOOTSTRAP_REQUIRED proves a mismatch. Nodes that do not know the version, or do not check, keep their connections.
#ifndef SLUICE_ENGINE_CLIENT_IDENTITY_H
#define SLUICE_ENGINE_CLIENT_IDENTITY_H

#include "engine/client/link.h"

enum { IDENTITY_REQUEST_BYTES = LINK_HEAD_MAX + 160 };

// Zeros to begin with. It must not move, and lives as long as its link.
struct identity_check {
    struct link_call call;
    struct link *link; // NULL: no request is under way
    int32_t node;      // the last that was asked for
    struct iovec iov;
    uint8_t request[IDENTITY_REQUEST_BYTES];
};

// After peer_secure, and again whenever the link is meant for another node. A mismatch breaks the link with -EREMCHG.
// `node` -1: any will do. Nothing is sent either while a request is under way, or before this node knows its cluster id.
void identity_check_send(struct identity_check *c, struct link *l, int32_t node);

#endif
