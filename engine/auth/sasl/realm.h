// A realm says whom a SASL listener authenticates, by the configuration at startup. Afterwards any thread
// reads it.
#ifndef SLUICE_ENGINE_AUTH_SASL_REALM_H
#define SLUICE_ENGINE_AUTH_SASL_REALM_H

#include "engine/auth/sasl/issuer.h"
#include "engine/auth/sasl/sasl.h"
#include "engine/config/config.h"

struct sasl_realm {
    struct sasl_realm *next;
    const char *listener;
    enum sasl_mechanism offered[SASL_MECHANISMS]; // in the configuration's order
    uint32_t offered_n;
    int64_t session_ms[SASL_MECHANISMS]; // connections.max.reauth.ms; 0 or less: no limit
    const struct jaas_option *plain;     // of its PlainLoginModule: user_NAME="password"
    const struct jaas_option *users;     // sluice.users
    const char *token_secret;            // NULL: no delegation tokens
    uint32_t frame_max;                  // before a login, bytes
    struct issuer *issuer;               // with OAUTHBEARER
    struct jwt_rules rules;
    struct kerberos *kerberos; // with GSSAPI
    struct kerberos_rules *kerberos_rules;
    struct arena arena;
};

// One for each listener that speaks SASL; *out is NULL without any. Reads files and asks providers, so it blocks. `cfg` outlives them.
// 0, or -EINVAL with `err` naming the listener and the key, and never a secret.
int sasl_realms_load(const struct config *cfg, struct sasl_realm **out, char *err, size_t cap);
void sasl_realms_free(struct sasl_realm *all);
const struct sasl_realm *sasl_realm_of(const struct sasl_realm *all,
                                       const char *listener); // NULL: it has no SASL

bool sasl_realm_offers(const struct sasl_realm *r, int mechanism);

// The options of a listener's login module for a mechanism, in `a`: from listener.name.L.M.sasl.jaas.config, else from the section
// l.KafkaServer or KafkaServer of sluice.jaas.file. *out is NULL if there are none. 0, or -EINVAL with `err`.
int sasl_listener_options(const struct config *cfg, const char *listener, enum sasl_mechanism m,
                          struct arena *a, const struct jaas_option **out, char *err, size_t cap);
// The same of a sasl.jaas.config, which is called `key` in messages.
int sasl_text_options(const char *key, const char *text, enum sasl_mechanism m, struct arena *a,
                      const struct jaas_option **out, char *err, size_t cap);
// The same of the first of two sections that a file has.
int sasl_file_options(const char *path, const char *const sections[2], enum sasl_mechanism m, struct arena *a,
                      const struct jaas_option **out, char *err, size_t cap);
// -EINVAL with `err` if the JAAS text of `key` still has a placeholder, which would be a password that anybody can read; else 0.
int sasl_check_resolved(const char *key, const char *text, char *err, size_t cap);
// Whether the name is in sluice.users, of the node or of a listener.
bool sasl_is_in_users(const struct config *cfg, const char *name);
// The message of DescribeUserScramCredentials for such a name. Tools of other versions compare it.
#define SASL_IN_USERS                                                                                        \
    "The user has a password in sluice.users, which counts unless there is a SCRAM credential"
// Whether this is the last SCRAM credential of such a name: that password would count again.
struct credentials;
bool sasl_deletion_revives(const struct config *cfg, const struct credentials *c, const char *name,
                           int mechanism);
#define SASL_REVIVES                                                                                         \
    "The user's first password in sluice.users would work again: remove the user from that setting "         \
    "and restart the nodes, or set a new password"
enum { SASL_JAAS_KEY_MAX = 128 };
void sasl_jaas_key(const char *listener, enum sasl_mechanism m, char out[SASL_JAAS_KEY_MAX]);

#endif
