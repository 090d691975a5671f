// A TLS client, of a broker or of an identity provider, gets its truststore and its own certificate from
// here.
//
// Settings have the names of Java's client (ssl.truststore.*, ssl.keystore.*, ssl.key.password, ssl.enabled.protocols,
// ssl.endpoint.identification.algorithm) or of librdkafka (ssl.ca, ssl.certificate and ssl.key, each with .location or .pem;
// enable.ssl.certificate.verification). Without a truststore the system's CAs are trusted.
#ifndef SLUICE_ENGINE_AUTH_TLS_CLIENT_H
#define SLUICE_ENGINE_AUTH_TLS_CLIENT_H

#include "engine/auth/sasl/jaas.h"

#include <openssl/ssl.h>

// Reads the stores, so it blocks. NULL, with `err` naming the key at fault.
SSL_CTX *tls_client_make(const struct jaas_option *settings, char *err, size_t cap);
// Mixes into *stamp what changes when a store's file is replaced. 0, -errno, or -ESPIPE: it is no regular file, and a read could block.
int tls_store_stamp(const char *path, uint64_t *stamp);
// The same of all files that the settings name. 0: one of them is missing or cannot be read again.
uint64_t tls_client_stamp(const struct jaas_option *settings);
// A connection to the server of this name or address, without a BIO yet. NULL: no memory, or no name.
SSL *tls_client_begin(SSL_CTX *ctx, const struct jaas_option *settings, const char *host);
// Why the last call on `ssl` of this thread failed, and what to do about it.
void tls_client_why(const SSL *ssl, char *out, size_t cap);

#endif
