// This HTTP/1.1 server, with or without TLS, serves the metrics endpoint, the console and the schema registry.
// docs/internals/architecture.md says why it is not libmicrohttpd.
//
// A server belongs to one reactor's thread, which its TLS handshakes keep busy: not one of the broker's. Each connection is a fiber.
// Memory is bounded by `connections` heads, by `bodies_max` and one body, and by what the handler allocates.
//
// When all places are taken, new connections wait in the order of their arrival. Meanwhile every response ends its connection, and
// connections that have been idle or stalled for a while are closed, so that they cannot lock a health check out.
#ifndef SLUICE_NET_HTTPD_SERVER_H
#define SLUICE_NET_HTTPD_SERVER_H

#include "engine/base/sbuf.h"
#include "net/httpd/head.h"
#include "engine/io/reactor.h"

enum { HTTPD_SMALL_BODY = 32 << 10 }; // bytes of each body that do not count for `bodies_max`

struct httpd;
struct ssl_ctx_st;

// Valid until the handler returns.
struct httpd_request {
    int malformed; // the status that refuses it, and `head` is incomplete; 0: it is well-formed
    struct httpd_head head;
    const char *peer;     // the address
    uint32_t chunked_max; // bytes of a chunked body: the server's `body_max`, which a handler may lower
};

struct httpd_response {
    int status;
    const char *reason;  // of the status line; NULL: the usual one
    const char *type;    // Content-Type
    const char *allow;   // the methods of the resource; required with 405, and only sent then
    const char *headers; // more lines, each with CR LF; may be NULL
    const struct sbuf *body;
    bool more;  // the body goes on in httpd_respond_more
    bool close; // the connection ends afterwards
};

// Where certificates come from: a reference to the context for a new connection. `context` NULL: no TLS.
struct httpd_tls {
    struct ssl_ctx_st *(*context)(void *arg);
    void *arg;
};

struct httpd_config {
    const char *host; // "": every address; localhost: both loopback addresses
    uint16_t port;
    uint32_t connections;
    uint32_t
        body_max; // bytes of a body, which may be chunked: see httpd_read_all. 0: HTTPD_BODY_MAX, and not chunked
    size_t bodies_max;    // bytes that httpd_read_all holds for all large bodies together
    uint64_t head_ns;     // allowed for a TLS handshake with a request's head
    uint64_t transfer_ns; // allowed for a request's body, and for a response
    struct httpd_tls tls;
    // On the connection's fiber, also for a malformed request. The connection ends unless it calls httpd_respond.
    void (*serve)(void *arg, struct httpd_request *q);
    void *arg;
};

// Fiber. Binds the port, and waits a second for one that is in use. 0 or -errno.
int httpd_open(struct reactor *r, const struct httpd_config *cfg, struct httpd **out);
// Begins to accept connections.
void httpd_start(struct httpd *s);
// Fiber. Closes all connections, waits for their handlers, and frees the server. NULL is allowed.
void httpd_close(struct httpd *s);

// For a handler of a server with `body_max`. Reads the body into the empty buffer. 0, the status that refuses it, or -1: the connection has
// ended. The bytes count from their arrival until httpd_respond; a large body waits while there is no room.
// A body that is left unread ends the connection.
int httpd_read_all(struct httpd_request *q, struct sbuf *body);
// Whether the responses that are being sent have at most so many bytes. While a handler keeps asking in vain, clients that have
// stalled in a response are disconnected.
bool httpd_has_room(struct httpd *s, size_t unsent_max);
// For a handler, once. Returns when the response is sent, or the connection has ended.
void httpd_respond(struct httpd_request *q, const struct httpd_response *a);
// Sends the next piece of a body that was begun with `more`; an empty one ends it. False: no more is wanted, since the connection has
// ended or the method is HEAD. If the handler returns before the end, the connection is closed, or reset in HTTP/1.0.
bool httpd_respond_more(struct httpd_request *q, const struct sbuf *piece);
const char *httpd_reason(int status);

#endif
