// Client and server share these computations of SCRAM (RFC 5802, RFC 7677). Passwords are taken as they are,
// without SASLprep, as in Kafka. `m` is SASL_SCRAM_256 or SASL_SCRAM_512; keys, proofs and signatures have
// scram_size(m) bytes. Any thread.
#ifndef SLUICE_ENGINE_AUTH_SASL_SCRAM_H
#define SLUICE_ENGINE_AUTH_SASL_SCRAM_H

#include "engine/auth/sasl/sasl.h"
#include "engine/base/sbuf.h"

enum {
    SCRAM_KEY_MAX = 64,
    SCRAM_SALT_MAX = 1024,
    SCRAM_ITERATIONS_MIN = 4096,
    SCRAM_ITERATIONS_MAX = 16384,
    SCRAM_WORD_SEED = 17, // bytes, of which 130 bits count
    SCRAM_WORD_MAX = 27,  // with its NUL
};

// What a server keeps of a password.
struct scram_keys {
    uint8_t stored[SCRAM_KEY_MAX], server[SCRAM_KEY_MAX];
};

size_t scram_size(enum sasl_mechanism m);
void scram_hmac(enum sasl_mechanism m, const void *key, size_t key_n, const void *p, size_t n, uint8_t *out);
void scram_keys_of(enum sasl_mechanism m, const uint8_t *salted, size_t n, struct scram_keys *out);
// `auth_message`: the messages of the exchange up to the proof, joined by commas (RFC 5802, section 3).
void scram_prove(enum sasl_mechanism m, const uint8_t *salted, const struct sbuf *auth_message,
                 uint8_t *proof);
bool scram_proven(enum sasl_mechanism m, const struct scram_keys *keys, const struct sbuf *auth_message,
                  const uint8_t *proof);

// A number in base 36, as the salts and nonces of Kafka's tools are. `seed` NULL: a random one. Returns its length.
size_t scram_word(const uint8_t *seed, char out[SCRAM_WORD_MAX]);

// Salting a password (PBKDF2) takes milliseconds, which no reactor has in one piece: so it goes in slices of about 0.1 ms.
struct scram_salting {
    struct evp_mac_ctx_st *mac;
    int32_t left; // iterations
    size_t size;
    // the same for the same mechanism, password, salt and iterations: for who remembers results
    uint8_t id[32];
    uint8_t last[SCRAM_KEY_MAX], salted[SCRAM_KEY_MAX];
};
void scram_salting_begin(struct scram_salting *s, enum sasl_mechanism m, const char *password,
                         const uint8_t *salt, size_t salt_n, int32_t iterations);
bool scram_salting_slice(struct scram_salting *s); // true: `salted` is there
void scram_salting_end(struct scram_salting *s);   // at any time, also of one that is all zeros
// All of it at once, for programs that may stand still.
void scram_salt(enum sasl_mechanism m, const char *password, const uint8_t *salt, size_t salt_n,
                int32_t iterations, uint8_t *salted);

#endif
