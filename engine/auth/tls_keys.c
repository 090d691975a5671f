// See tls_keys.h.
#include "engine/auth/tls_keys.h"

#include <openssl/err.h>

// The limit is on cipher blocks. A record takes up to two beyond its bytes: its last one, and that of its tag.
enum { RECORD_EXTRA = 32 };

bool tls_keys_write(SSL *ssl, struct tls_key_use *key, const void *p, size_t n)
{
    size_t written = 0;
    // It is refused while a part of the peer's own update has arrived. Then the next write tries again.
    if (key->used >= key->limit &&
        (SSL_version(ssl) < TLS1_3_VERSION || SSL_key_update(ssl, SSL_KEY_UPDATE_NOT_REQUESTED) == 1))
        key->used = 0;
    key->used += n + (n / SSL3_RT_MAX_PLAIN_LENGTH + 1) * RECORD_EXTRA;
    return SSL_write_ex(ssl, p, n, &written) == 1 && written == n;
}

void tls_clear_errors(void)
{
    if (ERR_peek_error())
        ERR_clear_error();
}
