// Between the files of net/tls.
#ifndef SLUICE_NET_TLS_TLS_PRIVATE_H
#define SLUICE_NET_TLS_TLS_PRIVATE_H

#include "engine/auth/principal.h"
#include "engine/io/offload.h"
#include "net/tls/tls.h"

#include <openssl/ssl.h>

struct tls_listener {
    const struct config *cfg;
    const struct cfg_listener *l;
    struct principal_rules *rules; // NULL: a certificate names no user here
    struct offload *handshakes;
    pthread_mutex_t lock; // of ctx, which a renewal replaces. A connection holds a reference to its own
    SSL_CTX *ctx;
    uint64_t in_force,
        refused; // fingerprints of the stores that ctx was made of, and of the last that were no good
};

// ctx.c. The settings of a listener: this broker's dynamic configs over the configuration.
struct tls_settings {
    const struct tls_listener *of;
    const struct cfg_pair *dynamic;
    size_t dynamic_n;
};
const char *tls_setting(const struct tls_settings *s, enum cfg_key key); // NULL: not set, or empty
// Reads the stores. NULL: err names the listener and the key at fault.
SSL_CTX *tls_ctx_make(const struct tls_settings *s, char *err, size_t cap);
void tls_ctx_tell(const struct tls_listener *l, SSL_CTX *ctx); // logs its certificate, and whom it trusts
int64_t tls_ctx_expiry(SSL_CTX *ctx);                          // of its certificate, in seconds since 1970

// A handshake, and what was received during it.
struct tls_shake {
    struct offload_job job;
    struct wire *wire;
    struct offload_inbox *inbox;
    uint64_t since, queued;
    uint32_t rounds;     // jobs so far
    bool gone;           // atomic: the peer is, so nothing has to be computed for it
    int32_t result;      // of the last job, not told yet: TLS_READY or -EPROTO; else 0
    struct sbuf arrived; // for the next job
    struct sbuf taken;   // the job's; what it leaves are the first records
    size_t taken_at;
    char why[320];
};

struct tls {
    // While `working`, the job's thread owns ssl, out, user, and of the shake `taken`, `result` and `why`.
    bool working, ready, dropped;
    SSL *ssl;
    const struct tls_listener *listener;
    struct tls_shake *shake; // NULL once it is over and its bytes are used up
    char *user;
    struct tls_in *in; // while OpenSSL reads
    uint8_t *out;      // sealed, and not on its way yet
    uint32_t out_n, out_cap;
    uint8_t *going; // what the kernel has
    struct iovec left;
    struct io_op op;
    struct wire *owner;
    bool sending;
    struct io_op *asked; // whose bytes these are; it is done when all have left
    int32_t asked_n;
};

// tls.c
void tls_prepare(void);        // what all connections share, before there are threads
void tls_push(struct wire *w); // sends what is sealed
// handshake.c
int32_t tls_shake(struct wire *w, struct tls_in *in); // tls_open until it is ready
void tls_shake_free(struct tls *t);

#endif
