// How links speak TLS and log in: made once from a client's settings or a node's configuration, then shared by links of any thread
// (link_secure, client_config.security). It outlives them.
//
// Settings have the names of Java's client or of librdkafka: security.protocol; those of engine/auth/tls_client.h; sasl.mechanism;
// sasl.jaas.config, sluice.jaas.file (its section KafkaClient), or sasl.username and sasl.password;
// sasl.oauthbearer.token.endpoint.url with a client's id, secret and scope. Others are passed over.
#ifndef SLUICE_ENGINE_CLIENT_SECURITY_H
#define SLUICE_ENGINE_CLIENT_SECURITY_H

#include "engine/base/config.h"

struct link_security;

// Without settings yet; never NULL.
struct link_security *link_security_new(void);
// Both texts are copied; of one key the last counts.
void link_security_set(struct link_security *s, const char *key, const char *value);
// What was set, or NULL.
const char *link_security_get(const struct link_security *s, const char *key);
// All of a properties file. 0, or -errno with `err`.
int link_security_load(struct link_security *s, const char *path, char *err, size_t cap);
// Checks the settings, reads stores and fetches a first token, so it blocks. 0, or -EINVAL with `err`, which has no secret.
int link_security_finish(struct link_security *s, char *err, size_t cap);
void link_security_free(struct link_security *s); // NULL is allowed

// The protocol and TLS settings of `base`, finished or not, with another user of PLAIN or SCRAM. `mechanism` NULL: that of base.
// Finished; NULL, with `err`.
struct link_security *link_security_as(const struct link_security *base, const char *mechanism,
                                       const char *user, const char *password, char *err, size_t cap);
// What its settings ask for, finished or not; CFG_PLAINTEXT for NULL.
enum cfg_protocol link_security_protocol(const struct link_security *s);

// How a node reaches this listener of the others: with the listener's own stores, and
// as the username of its JAAS options. Failed logins go to the log. *out is NULL for PLAINTEXT. Blocks. 0, or -EINVAL with `err`.
int link_security_of_node(const struct config *cfg, const struct cfg_listener *listener,
                          struct link_security **out, char *err, size_t cap);
// Reads a node's stores again if their files have changed, or its dynamic configs (listener.name.NAME.ssl.*). Stores that are no good
// are logged. `s` may be NULL. Any thread; blocks.
void link_security_renew(struct link_security *s, const struct cfg_pair *dynamic, size_t n);

#endif
