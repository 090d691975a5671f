// This is the authentication state of one connection; see login.h.
#ifndef SLUICE_NET_LOGIN_LOGIN_PRIVATE_H
#define SLUICE_NET_LOGIN_LOGIN_PRIVATE_H

#include "engine/auth/sasl/server.h"
#include "net/login/login.h"

enum login_phase {
    LOGIN_OPENS,   // ApiVersions or SaslHandshake is due
    LOGIN_FRAMED,  // SaslAuthenticate is due
    LOGIN_BARE,    // a bare message is due
    LOGIN_SESSION, // anything goes, until `ends`
    LOGIN_REFUSED, // nothing goes
};

struct login {
    struct conn *conn;
    struct listener *listener;
    // as a stranger
    struct list_node stranger; // on listener->strangers
    uint64_t since;
    struct timer patience; // its turn, then sluice.login.timeout.ms
    bool waits, has_turn, failed;
    uint32_t large_bytes; // its part of net->stranger_bytes
    // SASL
    enum login_phase phase;
    uint32_t openings; // requests in LOGIN_OPENS
    struct sasl_server sasl;
    struct req *pending;      // is answered after the salting, or after the delay of a refusal
    int16_t refusal;          // Kafka's error
    struct list_node salting; // in the salter's line
    uint64_t asked_at;        // when `pending` began
    struct timer delay;
    struct timer poll;      // for the result of Kerberos
    struct timer name_turn; // until it fires the outcome is withheld
    enum sasl_step outcome;
    // the session
    uint64_t ends, renewed_at; // 0: never
    struct timer expiry;
    bool ends_with_user;   // the deletion of its user's SCRAM credentials ends it
    bool user_was_gone;    // at the last tick
    char *token;           // id of its delegation token, or NULL
    int64_t token_ends_ms; // as it was when the session began; wall clock
};

// preauth_limits.c: it is none any more.
void login_welcome(struct login *g);
// login.c
void login_sasl_init(struct login *g);
void login_sasl_free(struct login *g);
void login_salted(struct login *g); // g->sasl.salting has its result, unless the connection is closing
// salter.c: ends in login_salted, perhaps before it returns.
void login_salt(struct login *g);

#endif
