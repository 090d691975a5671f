// A link is a connection to a broker. Requests are pipelined, and their responses arrive in order.
//
// A call and the bytes it names belong to the link from link_send until its `done` ran. Answers are parsed in
// place in the receive buffer: the body is valid during `done`, or, when `done` calls link_hold, until
// link_resume; nothing further is taken from the connection meanwhile. One reactor's thread.
#ifndef SLUICE_ENGINE_CLIENT_LINK_H
#define SLUICE_ENGINE_CLIENT_LINK_H

#include "engine/base/list.h"
#include "engine/io/reactor.h"
#include "engine/io/sys/names.h"
#include "proto/codec.h"

struct fiber;
struct link;
struct link_security; // security.h

struct link_call {
    struct list_node node;
    // rc: 0, with the answer behind its header (none at acks=0); or -errno: the connection is gone.
    void (*done)(struct link_call *c, int rc, const uint8_t *body, uint32_t n);
    struct iovec *iov; // the request with its length prefix
    uint32_t iov_n;
    uint32_t bytes;
    int32_t correlation;
    int16_t api, version;
    bool no_answer, in_send;
    uint64_t t_send; // when it was handed to the link, or when that began to connect if later
};

enum { LINK_IOV = 64, LINK_SEND_BYTES = 4 << 20, LINK_ID_MAX = 40, LINK_HEAD_MAX = 64, LINK_SAID_MAX = 400 };

struct link {
    struct reactor *r;
    io_sock sock;
    bool connecting, broken, sending, receiving, held, closing, ended;
    bool prepared; // it counts as connecting, but awaits link_connect
    bool met;      // connected and logged in, or broken
    int why;       // broken: -errno
    int32_t node_id;
    struct list_node calls; // sent or to be sent, in order
    uint32_t calls_n;
    struct link_call *at; // the first not yet wholly sent; NULL: none
    uint32_t at_iov;
    size_t at_off;
    struct io_op connect_op, send_op, recv_op, close_op;
    struct fiber *waiter; // in link_wait or link_end
    struct iovec iov[LINK_IOV];
    uint8_t *in;
    uint32_t in_at, in_len, in_cap;
    int32_t next_correlation;
    uint64_t bytes_out, bytes_in;
    void *owner;
    void (*on_broken)(struct link *l); // may be NULL
    char host[256];
    char name[256];                // of the broker, for its Kerberos principal; `host` may be its address
    char address[SYS_ADDRESS_MAX]; // of `host`, being tried; empty: the io resolves it
    int untried;                   // further addresses
    bool refused;                  // by one that was tried
    uint16_t port;
    uint32_t keep_alive_ms;         // for io_keep_alive, set right after link_open; 0: none
    const char *client_id;          // the caller's, at most LINK_ID_MAX bytes
    struct link_security *security; // NULL: plaintext, no login
    struct link_tls *tls;
    size_t sealed;            // bytes of calls that TLS has taken, and the socket not yet
    struct link_login *login; // one that is under way
    struct list_node parked;  // calls that wait for it; they count in calls_n
    uint64_t login_again;     // from then on (ns) the next call begins a login; 0: never
    char said[LINK_SAID_MAX]; // broken by TLS or by the login: why, for a person. Else empty
};

// strerror for the -errno with which a link broke.
const char *link_strerror(int rc);

// Begins to connect, to each address of the name in turn (names.h). Calls may be sent at once.
// `l` is the caller's and lives until link_closed says true. `client_id`: how
// the program names itself in each request.
void link_open(struct link *l, struct reactor *r, const char *client_id, const char *host, uint16_t port);
// link_open in two steps, between which calls may be sent. link_connect does nothing if the link was closed meanwhile.
void link_prepare(struct link *l, struct reactor *r, const char *client_id, const char *host, uint16_t port);
void link_connect(struct link *l);

// Right after link_open: the link speaks TLS and logs in as `security` says (finished; NULL: neither), and logs in again when the
// broker wants that. Calls wait meanwhile. `name`: what the broker's certificate must be for; NULL: the link's host. A refused
// login breaks the link with -EACCES, a refused certificate of either side with -EKEYREJECTED.
void link_secure(struct link *l, struct link_security *security, const char *name);

// Prepares a new connection, after link_closed said true, to where the broker is now; link_connect has to follow. Owner, on_broken,
// node_id, client id, security and the counts of bytes stay.
void link_prepare_again(struct link *l, const char *host, uint16_t port);

// Writes the request's length and header into `out` (LINK_HEAD_MAX bytes); the body of `body` bytes follows.
// Sets the call's api, version and correlation. Returns the bytes written.
uint32_t link_head(struct link *l, struct link_call *c, int16_t api, int16_t version, uint32_t body,
                   uint8_t *out);

// A request in one piece, in memory of its own that is kept for the next one. Zeros to begin with.
struct link_request {
    struct iovec iov;
    uint8_t *buf;
    size_t cap;
};
// Encodes `msg`, the API's request in that version, into `q`, and makes it what the call sends: `done` is left to set. No call
// with `q` may be under way. link_request_free: when none will be.
void link_encode(struct link *l, struct link_call *c, struct link_request *q, int16_t api, int16_t version,
                 const void *msg);
void link_request_free(struct link_request *q);

// Queues a call, whose iov, iov_n, bytes and done are set. On a broken link `done` runs at the end of the turn.
void link_send(struct link *l, struct link_call *c);

// From within `done`: keeps the body.
void link_hold(struct link *l);
void link_resume(struct link *l);

// Shuts down; calls in flight end with -ECANCELED, or with `why` (-errno).
void link_close(struct link *l);
void link_fail(struct link *l, int why);
// Fiber. Waits until it is connected: 0, or -errno when it broke before.
int link_wait(struct link *l);
// Fiber. Closes, and waits until nothing is in flight: every call has ended.
void link_end(struct link *l);
// No operation is in flight any more: the memory is the caller's again.
bool link_closed(const struct link *l);

#endif
