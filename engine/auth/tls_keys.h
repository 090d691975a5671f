// A TLS 1.3 key may encrypt only so much: with AES-GCM, 2^24.5 full records (RFC 8446, 5.5). OpenSSL leaves the counting to its
// caller. Each side of a connection updates its own sending key, and does not ask the peer to do the same: Java's clients
// before 3.0.2 close the connection at such a request (KAFKA-13418). TLS 1.2 has no key updates.
#ifndef SLUICE_ENGINE_AUTH_TLS_KEYS_H
#define SLUICE_ENGINE_AUTH_TLS_KEYS_H

#include <openssl/ssl.h>
#include <stdbool.h>
#include <stdint.h>

// The default of sluice.tls.key.update.bytes, and Java's: 2^23 full records.
#define TLS_KEY_UPDATE_BYTES (UINT64_C(1) << 37)

// Of one connection, on its thread. In bytes.
struct tls_key_use {
    uint64_t limit, used;
};

// SSL_write of all `n` bytes, with a new key first if the present one has reached its limit. False: OpenSSL has failed.
bool tls_keys_write(SSL *ssl, struct tls_key_use *key, const void *p, size_t n);

// Before a call whose failure goes to SSL_get_error. Cheaper than ERR_clear_error, which visits all slots of an empty queue.
void tls_clear_errors(void);

#endif
