// This is the broker's side of one SASL exchange. It takes and returns messages, and ends with an
// authenticated user. No I/O; one thread.
//
// Nothing that a client is told says whether a user exists: with SCRAM a name that nobody has gets a salt like any other, the same
// on every node and after every start, and fails at the proof.
#ifndef SLUICE_ENGINE_AUTH_SASL_SERVER_H
#define SLUICE_ENGINE_AUTH_SASL_SERVER_H

#include "engine/auth/sasl/credentials.h"
#include "engine/auth/sasl/realm.h"

// What a step looks things up in; needed during the call only.
struct sasl_world {
    const struct credentials *credentials; // may be NULL
    const char *cluster_id;
    int64_t now_ms;
};

struct sasl_server {
    const struct sasl_realm *realm;
    enum sasl_mechanism mechanism;
    struct sbuf out;  // for the client: the next message, or with SASL_FAILED the reason
    const char *why;  // of a failure, for the log alone: lasts as long as the exchange
    struct sbuf user; // proven only with SASL_DONE
    // somebody has this name. Else it may be a password typed in the wrong place, and is not for a log
    bool known;
    struct sbuf token;            // id of the delegation token by which it logs in; empty: none
    int64_t expires_ms;           // when its token ends; 0: never
    struct scram_salting salting; // with SASL_SALT
    // the mechanisms' own
    uint32_t steps;
    const uint8_t *nonce_seed; // for known answers; NULL: random
    struct sbuf auth_message, nonce, binding, salt;
    size_t client_nonce_n;
    int32_t iterations;
    uint8_t proof[SCRAM_KEY_MAX];
    struct kerberos_exchange *kerberos;
};

void sasl_server_init(struct sasl_server *s, const struct sasl_realm *realm, enum sasl_mechanism m);
void sasl_server_free(struct sasl_server *s); // also of one that is all zeros
// Takes the client's next message: the first one, or one after SASL_MORE.
enum sasl_step sasl_server_step(struct sasl_server *s, const struct sasl_world *w, const void *p, size_t n);
// After SASL_SALT, when s->salting has its result.
enum sasl_step sasl_server_salted(struct sasl_server *s);
// After SASL_WAIT, until it returns something else.
enum sasl_step sasl_server_poll(struct sasl_server *s);

#endif
