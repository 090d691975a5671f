// This is the client's side of one SASL exchange. No I/O; one thread.
#ifndef SLUICE_ENGINE_AUTH_SASL_CLIENT_H
#define SLUICE_ENGINE_AUTH_SASL_CLIENT_H

#include "engine/auth/sasl/jaas.h"
#include "engine/auth/sasl/scram.h"

// Who it is. The texts are the caller's, and outlive the exchange.
struct sasl_identity {
    enum sasl_mechanism mechanism;
    const char *user, *password;       // of PLAIN and SCRAM
    const struct jaas_option *options; // tokenauth of SCRAM, extension_NAME of OAUTHBEARER
};

struct sasl_client {
    const struct sasl_identity *who;
    struct sbuf out;              // the next message, or with SASL_FAILED the reason
    struct scram_salting salting; // with SASL_SALT
    // client.c's
    uint32_t steps;
    struct sbuf auth_message;
    char nonce[SCRAM_WORD_MAX];
    uint8_t signature[SCRAM_KEY_MAX];
};

// Makes the first message. `token`: of OAUTHBEARER, needed during the call only.
void sasl_client_begin(struct sasl_client *c, const struct sasl_identity *who, const char *token);
// Takes the broker's answer.
enum sasl_step sasl_client_step(struct sasl_client *c, const void *p, size_t n);
// After SASL_SALT, when c->salting has its result: the next message is there.
void sasl_client_salted(struct sasl_client *c);
void sasl_client_free(struct sasl_client *c); // also of one that is all zeros

#endif
