// The net service of one reactor: listeners, connections, frames, request dispatch (net/api/NN_name.c: a file
// per API).
#ifndef SLUICE_NET_NET_H
#define SLUICE_NET_NET_H

#include "engine/base/budget.h"
#include "engine/base/lender.h"
#include "engine/config/config.h"
#include "engine/meta/meta.h"
#include "engine/shard/placement.h"
#include "net/limits.h"
#include "net/tls/tls.h"

struct net;

// The memory that clients can make the broker use beyond its pools (budget.c).
struct net_budget {
    struct budget requests; // what is decoded and built for requests, and responses that are not sent yet
    struct budget sessions; // fetch sessions
    // Frames beyond their service's limits (frame.c): bytes now, and at most. Also the default's cap on one frame.
    uint64_t oversized, oversized_max;
    uint64_t oversized_wanted_at; // when a frame had last waited long for that, monotonic ns; 0: never
    struct lender spare; // for frames while slow senders crowd a pool; net_budget_init leaves it empty
};
// Divides `responses` bytes between requests and sessions. `memory`: the broker's limit, in bytes.
void net_budget_init(struct net_budget *b, uint64_t responses, uint64_t memory);

struct net_config {
    const struct config *cfg; // outlives the service
    const struct placement *placement;
    struct net_limits *limits;   // one for all services; outlives them
    struct net_budget *budget;   // one for all services; outlives them; NULL: no limit
    uint64_t frame_pool_bytes;   // frames in flight of this service
    struct lender *frame_lender; // lends more for frames; outlives the service; NULL: nobody does
    struct prefault *prefault;   // gets memory for frames ready; outlives the service; NULL: nobody does
    struct tls_listeners *tls;   // of listeners that speak SSL; outlives the service; NULL: none does
    struct metrics *metrics;     // of all reactors, for the metrics endpoint; NULL: there is none
    uint32_t metrics_n;
    const struct sasl_realm *realms; // of listeners that speak SASL; outlive the service
    struct login_failures *failures; // one for all services; outlives them; NULL: no limit
    struct health *health;           // engine/shard/health/health.h; outlives the service; NULL: all is well
};
// Makes the service of reactor `r`. It opens no port before net_listen. NULL on lack of memory.
struct net *net_create(struct reactor *r, const struct net_config *cfg);
struct service *net_service(struct net *n);
// Opens every client listener of the configuration (each reactor listens) and starts to accept.
// This reactor's thread or before it runs. 0, or -errno with err naming the listener.
int net_listen(struct net *n, char *err, size_t cap);
// The same for the controller listeners of a node in a cluster, which open first.
int net_listen_controller(struct net *n, char *err, size_t cap);
// On its running reactor, before it listens: the first service makes the pages of the endpoint (net/monitoring/endpoint.h) from now on.
// `e` outlives the service, and may be NULL.
struct endpoint;
void net_attach_endpoint(struct net *n, struct endpoint *e);
// Fills in its own of the BOUNDED_COUNT zeroed samples (engine/shard/health/resources.h). On its reactor.
struct resource_sample;
void net_sample_resources(struct net *n, struct resource_sample *out);
void net_destroy(struct net *n);

#endif
