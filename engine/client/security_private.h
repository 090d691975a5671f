// A link needs these parts of its security settings; see security.h.
#ifndef SLUICE_ENGINE_CLIENT_SECURITY_PRIVATE_H
#define SLUICE_ENGINE_CLIENT_SECURITY_PRIVATE_H

#include "engine/client/security.h"
#include "engine/auth/sasl/bearer.h"
#include "engine/auth/sasl/client.h"
#include "engine/auth/sasl/kerberos.h"
#include "engine/auth/tls_client.h"
#include "engine/auth/tls_keys.h"

#include <pthread.h>

struct link_security {
    struct arena arena;
    const struct jaas_option *settings;
    bool resolved, finished, tls, sasl;
    bool bad_extension;   // an item of sasl.oauthbearer.extensions is not NAME=VALUE, and was left out
    const char *listener; // of a node; NULL: a program's
    uint64_t key_update_bytes;
    struct sasl_identity who;
    struct bearer *bearer;
    struct kerberos *kerberos;
    bool borrows;                 // link_security_use_tls sets `lent`, and not `ctx`
    struct link_security *lender; // whose `lent` it uses; NULL: its own
    struct link_security *base;   // whose `ctx` it uses and renews; NULL: its own
    pthread_mutex_t lock;         // of what follows
    SSL_CTX *ctx, *lent;
    uint64_t stamp; // of the files from which it has made ctx; 0: it does not read them again
    uint8_t salted_id[32],
        salted[SCRAM_KEY_MAX]; // the last salting, which all brokers of a cluster ask for alike
};

// tls_client_begin for a new link. It blocks if its certificate has expired, and the files have changed.
SSL *link_security_new_tls(struct link_security *s, const char *name);
// That link has failed in TLS: later ones get the files as they are now. It blocks if those have changed.
// True: they get other stores than it had, so another try is worthwhile.
bool link_security_tls_failed(struct link_security *s, const SSL *ssl);

#endif
