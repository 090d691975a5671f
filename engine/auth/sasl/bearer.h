// A thread keeps a client's OAuth token fresh. It comes from a provider by the client credentials grant (RFC
// 6749, 4.4) or the JWT bearer grant (RFC 7523), or from a file that another program renews.
#ifndef SLUICE_ENGINE_AUTH_SASL_BEARER_H
#define SLUICE_ENGINE_AUTH_SASL_BEARER_H

#include "engine/auth/sasl/web.h"

#define BEARER_JWT_GRANT "urn:ietf:params:oauth:grant-type:jwt-bearer"

struct bearer;

struct bearer_config { // its texts outlive the bearer
    struct web_endpoint endpoint;
    const char *id, *secret, *scope; // not needed for a file; scope may be NULL
    bool urlencode; // id and secret, before they go into the Authorization header (RFC 6749, 2.3.1)
    // A file with a signed JWT, which is read for each request; NULL: none. It replaces the secret (KIP-1258), or with `jwt_grant` it is
    // the grant itself (KIP-1139).
    const char *assertion_file;
    bool jwt_grant;
    // The pause after a failed request doubles from the first of these to the second.
    int64_t backoff_ms, backoff_max_ms;
    int64_t patience_ms; // the first token is retried for this long, but no longer than backoff_max_ms
};

// Blocks for the first token, which may fail: bearer_token tells. NULL, with `err`: the settings are wrong.
struct bearer *bearer_start(const struct bearer_config *cfg, char *err, size_t cap);
void bearer_stop(struct bearer *b); // NULL is allowed
// Any thread. The latest token, the caller's to free; NULL, with `err`, while there never was one.
char *bearer_token(struct bearer *b, char *err, size_t cap);

#endif
