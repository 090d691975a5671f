// A peer is a connection from one node of a cluster to another: a link that is secured by the node's
// configuration, and whose API versions are known. One reactor's thread.
#ifndef SLUICE_ENGINE_CLIENT_PEER_H
#define SLUICE_ENGINE_CLIENT_PEER_H

#include "engine/client/ask.h"
#include "engine/client/identity.h"
#include "engine/config/config.h"
#include "engine/io/fiber.h"

// Which of the other node's listeners it goes to.
enum peer_kind {
    PEER_BROKER,     // cfg_inter_broker
    PEER_CONTROLLER, // cfg_controller
};
enum { PEER_KEYS = 128 };

// A node's TLS and logins towards others, by kind; for reactor_group_set_security.
struct peer_security {
    struct link_security *towards[PEER_CONTROLLER + 1];
    uint32_t keep_alive_ms; // a connection is given up when the other host has been silent for so long
    char cluster_id[64];    // for identity.h; set before the reactors start
};
// At a start; blocks. A lone broker needs none. 0, or -EINVAL with `err`; peer_security_free in any case, after the links.
int peer_security_load(struct peer_security *s, const struct config *cfg, char *err, size_t cap);
void peer_security_free(struct peer_security *s);
// Gives a link to another node its TLS, login and keepalive, right after link_open. peer_open does that by itself.
void peer_secure(struct link *l, enum peer_kind kind);

struct peer {
    struct link link; // after peer_open it may be used by itself, too: link_send, ask_send
    struct reactor *r;
    const struct config *cfg;
    enum peer_kind kind;
    char client_id[LINK_ID_MAX + 1];
    bool greeted, shut;
    struct identity_check identity;
    struct fiber_mutex lock;                // of who opens it
    int16_t min[PEER_KEYS], max[PEER_KEYS]; // by API, what the other side serves; max -1: nothing
};

// Connects to nobody yet. `cfg` outlives the peer, which must not move. The client id becomes "<purpose>-<node.id>".
void peer_init(struct peer *p, struct reactor *r, const struct config *cfg, enum peer_kind kind,
               const char *purpose);
// Connected and greeted, and not broken since.
bool peer_up(const struct peer *p);
// Fiber; several at once may. Returns at once if it is up and leads to this node and address; else connects anew, which ends the
// calls that are under way. `host` is read before the first wait. 0 or -errno; -ECANCELED after peer_shut; -EREMCHG: another node is there.
int peer_open(struct peer *p, int32_t node, const char *host, uint16_t port, uint32_t timeout_ms);
// The highest version of an API that both sides know, or -EPROTONOSUPPORT.
int peer_version(const struct peer *p, int16_t api);
// Fiber. One try, in that version: `req` and `resp` are the structs of the API's messages, and the answer lives in `a`. 0 or
// -errno: -ENOTCONN: it is not up; -EINVAL: the version cannot carry the request. A timeout breaks the connection.
int peer_ask(struct peer *p, int16_t api, const void *req, void *resp, struct arena *a, uint32_t timeout_ms);
// Breaks the connection, if there is one: what waits on it ends with -ECANCELED.
void peer_drop(struct peer *p);
// The same for good: it is not opened again.
void peer_shut(struct peer *p);
// Fiber. Shuts, and waits until nothing is in flight: the memory is the caller's again.
void peer_end(struct peer *p);

#endif
