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
    bool borrows;                 // its context comes from link_security_use_tls
    struct link_security *lender; // whose context it uses, if that has one; or NULL
    pthread_mutex_t lock;         // of what follows
    SSL_CTX *ctx;
    uint64_t stamp; // of the files from which it has made ctx; 0: it does not read them again
    uint8_t salted_id[32],
        salted[SCRAM_KEY_MAX]; // the last salting, which all brokers of a cluster ask for alike
};

// A reference to the context for a new link, from the stores as they are now. It blocks if their files have changed.
SSL_CTX *link_security_tls(struct link_security *s);

#endif
