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
    pthread_mutex_t lock; // of what follows
    SSL_CTX *ctx;
    uint8_t salted_id[32],
        salted[SCRAM_KEY_MAX]; // the last salting, which all brokers of a cluster ask for alike
};

#endif
