// The files of net/tls share these declarations.
#ifndef SLUICE_NET_TLS_TLS_PRIVATE_H
#define SLUICE_NET_TLS_TLS_PRIVATE_H

#include "engine/auth/principal.h"
#include "engine/auth/tls_keys.h"
#include "engine/io/offload.h"
#include "net/tls/tls.h"

#include <openssl/ssl.h>

// What one reading of a listener's keystore and truststore gave.
struct tls_stores {
    SSL_CTX *server;               // NULL: the listener is only other nodes'
    SSL_CTX *client;               // towards that listener of other nodes; NULL: it is for clients only
    int64_t not_before, not_after; // when all its certificates are valid, in seconds since 1970
    char damage[400];              // empty, or a warning about parts that could not be read
};

struct tls_listener {
    const struct config *cfg;
    const struct cfg_listener *l;
    struct principal_rules *rules; // NULL: a certificate names no user here
    struct offload *handshakes; // its own, so that nodes do not queue behind the clients of another listener
    bool listens;               // else it is the controllers', and this node is only a broker
    struct link_security
        *towards[2]; // who connects to this listener of other nodes; the second with ZooKeeper
    const struct tls_borrower *borrowers; // of all listeners
    const char *host;                     // by which they connect to ours
    bool fixed;                           // its placeholders could be read only once
    pthread_mutex_t
        lock; // of what a renewal changes: the next two. A connection holds a reference to its context
    struct tls_stores stores;
    struct tls_status status;
    uint64_t in_force, refused; // fingerprints of those stores, and of the present ones if they were rejected
    uint64_t keystore;          // fingerprint of the keystore in use
    int64_t retry;              // when these are tried again, in seconds since 1970
};

// stores.c. The settings of a listener's stores at one moment: this broker's dynamic configs over the configuration.
enum { TLS_STORE_KEYS = 8 };
struct tls_settings {
    const struct tls_listener *of;
    struct cfg_pair stores[TLS_STORE_KEYS];
    char *resolved[TLS_STORE_KEYS]; // values that it owns
    uint64_t fingerprint;           // changes with the values, and with the files that they name
    uint64_t keystore;              // the same of the keystore alone
    char fault[600];                // empty, or why they cannot be used by a running broker
};
// Resolves placeholders, so it blocks. `dynamic` as for tls_listeners_renew, and it outlives *s.
void tls_settings_read(struct tls_settings *s, const struct tls_listener *l, const struct cfg_pair *dynamic,
                       size_t n);
void tls_settings_free(struct tls_settings *s);
const char *tls_setting(const struct tls_settings *s,
                        enum cfg_key key); // any ssl. key. NULL: not set, or empty
void tls_settings_lend(const struct tls_settings *s,
                       const struct tls_borrower *to); // reads the stores; logs a failure
// Reads the stores. 0, or -EINVAL with err naming the listener and the key at fault; tls_stores_free in any case.
int tls_stores_make(const struct tls_settings *s, struct tls_stores *out, char *err, size_t cap);
void tls_stores_free(struct tls_stores *stores);
X509 *tls_stores_certificate(const struct tls_stores *stores); // NULL: it has only a truststore
void tls_stores_add_validity(struct tls_stores *stores, const X509 *cert);

// ctx.c. Makes out->server, as tls_stores_make.
int tls_ctx_make(const struct tls_settings *s, struct tls_stores *out, char *err, size_t cap);
void tls_ctx_tell(const struct tls_listener *l, SSL_CTX *ctx); // logs its certificate, and whom it trusts

// vet.c. Whether `next` may replace the stores in use; if not, `why` has the reason and the remedy.
bool tls_vet_renewal(const struct tls_settings *s, const struct tls_stores *next, char *why, size_t cap);
// Logs why other nodes with the same settings would not accept the stores in use, if so.
void tls_vet_in_use(const struct tls_listener *l);

// A handshake, and what was received during it.
struct tls_shake {
    struct offload_job job;
    struct wire *wire;
    struct offload_inbox *inbox;
    uint64_t since, queued;
    uint32_t rounds;     // jobs so far
    bool reported;       // tls_take_failure was called
    bool gone;           // atomic: the peer is, so nothing has to be computed for it
    int32_t result;      // of the last job, not told yet: TLS_READY or -EPROTO; else 0
    struct sbuf arrived; // for the next job
    struct sbuf taken;   // the job's; what it leaves are the first records
    size_t taken_at;
    char why[320];
    const char *cause; // static: `why` without the certificate's subject; NULL: it has none
};

struct tls {
    // While `working`, the job's thread owns ssl, out, user, and of the shake `taken`, `result`, `why` and `cause`.
    bool working, ready, dropped;
    SSL *ssl;
    struct tls_key_use key;
    const struct tls_listener *listener;
    struct tls_shake *shake; // NULL once it is over and its bytes are used up
    char *user;
    struct tls_in *in; // while OpenSSL reads
    uint8_t *out;      // sealed, and not on its way yet
    uint32_t out_n, out_cap;
    uint8_t *going; // what the kernel has
    uint32_t going_cap;
    struct iovec left;
    struct io_op op;
    struct wire *owner;
    bool sending;
    struct io_op *asked; // whose bytes these are; it is done when all have left
    int32_t asked_n;
    bool more; // it had more bytes than one send takes
};

// tls.c
void tls_prepare(void);        // what all connections share, before there are threads
void tls_push(struct wire *w); // sends what is sealed
// handshake.c
int32_t tls_shake(struct wire *w, struct tls_in *in); // tls_open until it is ready
void tls_shake_free(struct tls *t);

#endif
