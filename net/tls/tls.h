// Client connections use TLS by OpenSSL 3. This header has what each listener offers, and the state of one
// connection.
//
// OpenSSL never sees the socket. What was received is handed to it piece by piece, and what it wants to send gathers in a buffer
// that leaves by an ordinary send: so handshakes, alerts and key updates go on by themselves while a connection reads.
#ifndef SLUICE_NET_TLS_TLS_H
#define SLUICE_NET_TLS_TLS_H

#include "engine/config/config.h"

#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/uio.h>

struct io_op;
struct link_security;
struct offload;
struct offload_inbox;
struct peer_security;
struct tls;
struct wire;

// ---- listeners (listeners.c) -------------------------------------------------------------------------------------------
struct tls_listener;
struct tls_listeners;
enum { TLS_WARN_DAYS = 30 }; // before a certificate expires
// Reads the stores of all listeners that speak SSL, and takes over those of `peers` (NULL: none), which must outlive the last renewal.
// Before the reactors run. *out is NULL when the node has no TLS. 0, or -EINVAL with err naming the listener and the key at fault.
int tls_listeners_load(const struct config *cfg, const struct peer_security *peers,
                       struct tls_listeners **out, char *err, size_t cap);
// A client in this process that connects with the stores of a listener.
struct tls_borrower {
    const struct tls_borrower *next;
    const char *listener;
    struct link_security *security; // marked with link_security_borrow_tls
    bool with_key;                  // else it has only the truststore
};
// Gives each in the list its listener's stores, now and at every renewal, which they must outlive. Before the reactors run; blocks.
// Both may be NULL.
void tls_listeners_lend(struct tls_listeners *all, const struct tls_borrower *list);
// As tls_listeners_load, for one port that is no Kafka listener and does its own handshakes (https.h), so without threads. `l` outlives it.
int tls_listeners_load_one(const struct config *cfg, const struct cfg_listener *l, struct tls_listeners **out,
                           char *err, size_t cap);
// A reference to the context that new connections get. Any thread.
struct ssl_ctx_st *tls_listener_context(struct tls_listener *l);
void tls_listeners_free(struct tls_listeners *all); // after the connections
// NULL: the listener speaks plaintext. Any thread.
struct tls_listener *tls_listener(struct tls_listeners *all, const char *name);
struct tls_status {
    int64_t expiry;             // of the first certificate, in seconds since 1970; or INT64_MAX
    uint64_t renewed, rejected; // changes of stores so far
    uint32_t stale;             // listeners whose present stores are rejected
};
struct tls_status tls_listeners_status(struct tls_listeners *all); // any thread

enum tls_renewal {
    TLS_CHECK, // changes nothing. Returns 0, or -EINVAL with err
    TLS_APPLY, // stores that are no good are logged, and the listener keeps the old ones. Returns 0
    TLS_FIRST, // the same before the first client, when the certificate may be for other names than the old one
};
// Reads the stores again whose settings, placeholders or files have changed, with one verdict for incoming and outgoing
// connections. Open connections keep what they began with. `dynamic`: this broker's
// dynamic configs, of which the first of a key counts, and a NULL value as not set. It blocks: for tls_listeners_thread.
int tls_listeners_renew(struct tls_listeners *all, const struct cfg_pair *dynamic, size_t n,
                        enum tls_renewal how, char *err, size_t cap);
struct offload *tls_listeners_thread(struct tls_listeners *all);

// ---- connections (tls.c), on their own reactor -----------------------------------------------------------------------------
// Its handshake runs on another thread and comes back by `inbox`; with NULL it runs in tls_open. NULL: no memory.
struct tls *tls_new(struct tls_listener *l, struct offload_inbox *inbox, uint64_t now);
void tls_free(struct tls *t);
// Received bytes, to be taken. A record may lie in several pieces: `next` puts the following one here when all `n` bytes at p were
// taken, or says that there is none.
struct tls_in {
    uint8_t *p;
    uint32_t n;
    bool (*next)(struct tls_in *in);
};
// Takes received bytes and gives plaintext. Returns how many bytes; 0: the peer has said
// that it ends; -EAGAIN: all were taken, and more are needed; -ENOMSG: it does not speak TLS; -EPROTO: it ends in an error.
// Once, before any plaintext, TLS_READY: the handshake is over.
enum { TLS_READY = -EISCONN };
int32_t tls_open(struct wire *w, struct tls_in *in, uint8_t *out, uint32_t cap);
const char *tls_why(const struct tls *t); // in words, why tls_open has just returned -EPROTO
// The reason why its handshake has ended in an error, which lives as long as t. NULL: it has not, or that was returned before.
// Not while it is computing.
const char *tls_take_failure(struct tls *t);
bool tls_pending(const struct tls *t); // tls_open has work, without receiving more
void tls_drop(struct tls *t);          // nobody wants it any more
// As io_send: the result is how many bytes of plaintext have left, perhaps fewer than there are.
void tls_send(struct wire *w, struct io_op *op, const struct iovec *iov, uint32_t n);
void tls_bye(struct wire *w); // says that nothing more will come
// Something of its own is being sent or computed; wire.idle is called when that has ended.
bool tls_busy(const struct tls *t);
bool tls_full(const struct tls *t); // it is busy, and has enough received bytes waiting
bool tls_ready(const struct tls *t);
size_t tls_unsent(const struct tls *t); // bytes of encrypted output that it holds
const char *
tls_user(const struct tls *t); // whom the peer's certificate names; NULL: nobody. Lives as long as t
// While the handshake waits for the peer: when it began, moved on by the time that it waited for us. Else 0.
uint64_t tls_shakes_since(const struct tls *t);

#endif
