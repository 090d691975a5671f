// These functions send requests to the share coordinator (engine/coord/share/state.h), on this broker or
// another one. A net service's reactor.
#ifndef SLUICE_NET_SHARE_STATE_CALL_H
#define SLUICE_NET_SHARE_STATE_CALL_H

#include "engine/client/peers.h"
#include "engine/coord/share/share.h"
#include "engine/coord/share/state.h"
#include "net/net_private.h"
#include "proto/gen/keys.h"

// One request on one share partition. With KEY_LIST_OFFSETS the partition's own leader is asked for its end, as out.start.
struct share_ask {
    int16_t api; // 0: nothing is to be asked
    struct kp_str group;
    struct share_state in, out;
    int16_t error;
    const char *message; // static; NULL: none
};

// Finds the coordinator, has its topic created, and asks again while it is away or loads, for
// share.coordinator.write.timeout.ms: then the error is COORDINATOR_NOT_AVAILABLE, and a change may or may not have been made.
struct share_call {
    struct share_ask *ask;
    bool here_only; // on behalf of another broker: one try, here
    void (*done)(
        struct share_call *c); // never from within share_call_send; out.batches are valid while it runs
    void *owner;
    int32_t broker; // out: the other broker that the last try asked; -1: none
    uint64_t since; // out: ns, when it was sent
    // state_call.c's
    struct net *net;
    uint64_t deadline;
    uint32_t pause_ms;
    struct timer again;
    struct call call;
    struct coord_req q; // its arena has all that a try needs
    struct peer_call peer;
};
void share_call_send(struct net *n, struct share_call *c);
void share_call_destroy(struct share_call *c); // tear-down of one that is under way

// Many on behalf of a request, a few at a time. done(r) may run at once; out.batches lie in the request's arena.
void share_ask_all(struct req *r, struct share_ask *v, uint32_t n, bool here_only,
                   void (*done)(struct req *r));

// Does the work that the coordinators' answers to the request (net/api/groups.h) have named, and reports it. Then each of these
// answers has the outcome as its error, and done(r) runs; at once if there is no work.
void share_work_do(struct req *r, void (*done)(struct req *r));

// state_wire.c: the request for another broker, and what its response says.
void share_wire_request(const struct share_ask *a, const char *topic, struct peer_call *c);
void share_wire_response(struct share_ask *a, const struct peer_call *c);

#endif
