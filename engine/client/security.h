// The TLS and SASL settings of links are built once, from a client's or a node's configuration. Links of any
// thread then share them (link_secure, client_config.security). It outlives them.
//
// Settings have the names of Java's client or of librdkafka: security.protocol; those of engine/auth/tls_client.h; sasl.mechanism;
// sasl.jaas.config, sluice.jaas.file (its section KafkaClient), or sasl.username and sasl.password;
// sasl.oauthbearer.token.endpoint.url with a client's id, secret and scope; sasl.kerberos.service.name, .principal and .keytab;
// config.providers. Others are passed over.
//
// A node's renewed stores come from its listener (net/tls). A program reads the files of its settings again when a link has failed in
// TLS, or its certificate has expired.
#ifndef SLUICE_ENGINE_CLIENT_SECURITY_H
#define SLUICE_ENGINE_CLIENT_SECURITY_H

#include "engine/config/config.h"

struct jaas_option;
struct link_security;

// Without settings yet; never NULL.
struct link_security *link_security_new(void);
// Both texts are copied; of one key the last counts.
void link_security_set(struct link_security *s, const char *key, const char *value);
// What was set, or NULL.
const char *link_security_get(const struct link_security *s, const char *key);
// All that was set, the latest first.
const struct jaas_option *link_security_settings(const struct link_security *s);
// All of a properties file. 0, or -errno with `err`.
int link_security_load(struct link_security *s, const char *path, char *err, size_t cap);
// Resolves the placeholders of the settings so far by their config.providers, once. Blocks. 0, or -EINVAL with `err`.
int link_security_resolve(struct link_security *s, char *err, size_t cap);
// Resolves and checks the settings, reads stores and fetches a first token: it blocks. 0, or -EINVAL with `err`, without a secret.
int link_security_finish(struct link_security *s, char *err, size_t cap);
// For the whole process, before other threads run: link_security_finish may retry an OAuth provider for this long. The default is 0, since
// a broker's start must not wait for one.
void link_security_set_patience(uint32_t ms);
void link_security_free(struct link_security *s); // NULL is allowed

// The protocol and TLS settings of `base`, finished or not, with another user of PLAIN or SCRAM. `mechanism` NULL: that of base.
// Finished; NULL, with `err`. It shares the stores of `base`, which must outlive it.
struct link_security *link_security_as(const struct link_security *base, const char *mechanism,
                                       const char *user, const char *password, char *err, size_t cap);
// What its settings ask for, finished or not; CFG_PLAINTEXT for NULL.
enum cfg_protocol link_security_protocol(const struct link_security *s);

// How a node reaches this listener of the others: with the listener's own stores, and
// as the username of its JAAS options. Failed logins go to the log. *out is NULL for PLAINTEXT. Blocks. 0, or -EINVAL with `err`.
int link_security_of_node(const struct config *cfg, const struct cfg_listener *listener,
                          struct link_security **out, char *err, size_t cap);

// Before its first link: link_security_use_tls gives it a listener's stores, which replace those of its own settings.
void link_security_borrow_tls(struct link_security *s);

// Renewal of a node's or a borrower's stores; `s` speaks TLS. Any thread.
struct ssl_ctx_st;
struct ssl_st;
// A TLS context from the settings of `s` with these over them; a NULL value unsets its key. Blocks. The caller frees it; NULL with `err`.
struct ssl_ctx_st *link_security_make_tls(const struct link_security *s, const struct cfg_pair *stores,
                                          size_t n, char *err, size_t cap);
// New links use this context, to which `s` takes a reference.
void link_security_use_tls(struct link_security *s, struct ssl_ctx_st *ctx);
// The client's end of a connection as a link to `host` would make it with that context, without a BIO. NULL: no memory, or no host.
struct ssl_st *link_security_begin_tls(const struct link_security *s, struct ssl_ctx_st *ctx,
                                       const char *host);

#endif
