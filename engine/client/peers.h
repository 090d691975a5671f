// A broker's services use these functions to send requests to other brokers, by node id.
//
// A broker answers one request of a connection at a time, and some answers wait for replicas. So each call has a connection
// to itself: they are opened as needed, up to PEER_LINKS to a node, used again, and closed when idle. Further calls wait in
// order. Nothing is sent twice: the caller knows what may be repeated. One reactor's thread.
#ifndef SLUICE_ENGINE_CLIENT_PEERS_H
#define SLUICE_ENGINE_CLIENT_PEERS_H

#include "engine/client/peer.h"

enum { PEER_LINKS = 32 };

struct peers;
struct peer_address {
    const char *host; // valid for this turn
    uint16_t port;
};
// Where a node is now: its listener for brokers. False: it is not registered, or fenced.
typedef bool (*peers_locate_fn)(struct reactor *r, int32_t node, struct peer_address *out);

struct peer_call {
    int32_t node;
    int16_t api;
    const void *req;     // the struct of the API's request: sent in the highest version that both sides know
    void *resp;          // of its response, which points into `arena`
    struct arena *arena; // initialised
    uint32_t timeout_ms; // from peers_send on
    // Runs once, never from within a function of this header.
    void (*done)(struct peer_call *c);
    // May be NULL. Asked now and then until `done`; if it returns true the call ends with -ECANCELED.
    bool (*is_obsolete)(const struct peer_call *c);
    // 0, or -errno: -EHOSTUNREACH: the node is nowhere; -ECANCELED: also when it is fenced meanwhile; those of peer_ask.
    int err;
    bool sent; // with err: the node may have done it
    // peers.c's
    struct list_node list;
    uint64_t deadline;
};

// `cfg` outlives it. NULL: no memory.
struct peers *peers_create(struct reactor *r, const struct config *cfg, peers_locate_fn locate);
// The call and all that it points to are lent until `done`.
void peers_send(struct peers *p, struct peer_call *c);
// A call that has not left yet does not leave, and ends with -ECANCELED. Any other takes its course.
void peers_withdraw(struct peer_call *c);
// All calls end, and later ones too, with -ECANCELED. `stopped` runs once, when no connection is left.
void peers_stop(struct peers *p, void (*stopped)(void *arg), void *arg);
// After `stopped`, or as a tear-down without I/O. `p` may be NULL.
void peers_destroy(struct peers *p);

#endif
