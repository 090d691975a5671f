#include "engine/auth/sasl/scram.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>
#include <string.h>

enum { SLICE = 128 };

// With sound arguments OpenSSL fails for lack of memory only, and no login may be decided on a hash that was not made.
static void must(bool done)
{
    if (!done)
        sl_panic("OpenSSL could not make a hash or a random number");
}

static const EVP_MD *hash_of(enum sasl_mechanism m)
{
    return m == SASL_SCRAM_256 ? EVP_sha256() : EVP_sha512();
}

size_t scram_size(enum sasl_mechanism m)
{
    return m == SASL_SCRAM_256 ? 32 : 64;
}

void scram_hmac(enum sasl_mechanism m, const void *key, size_t key_n, const void *p, size_t n, uint8_t *out)
{
    must(HMAC(hash_of(m), key_n ? key : "", (int)key_n, p, n, out, NULL));
}

static void xor_into(uint8_t *to, const uint8_t *with, size_t n)
{
    for (size_t i = 0; i < n; i++)
        to[i] ^= with[i];
}

static void client_key(enum sasl_mechanism m, const uint8_t *salted, size_t n, uint8_t *key, uint8_t *stored)
{
    scram_hmac(m, salted, n, "Client Key", strlen("Client Key"), key);
    must(EVP_Digest(key, scram_size(m), stored, NULL, hash_of(m), NULL));
}

void scram_keys_of(enum sasl_mechanism m, const uint8_t *salted, size_t n, struct scram_keys *out)
{
    uint8_t key[SCRAM_KEY_MAX];
    *out = (struct scram_keys){0};
    client_key(m, salted, n, key, out->stored);
    scram_hmac(m, salted, n, "Server Key", strlen("Server Key"), out->server);
}

void scram_prove(enum sasl_mechanism m, const uint8_t *salted, const struct sbuf *auth_message,
                 uint8_t *proof)
{
    uint8_t key[SCRAM_KEY_MAX], stored[SCRAM_KEY_MAX];
    client_key(m, salted, scram_size(m), key, stored);
    scram_hmac(m, stored, scram_size(m), auth_message->data, auth_message->len, proof);
    xor_into(proof, key, scram_size(m));
}

bool scram_proven(enum sasl_mechanism m, const struct scram_keys *keys, const struct sbuf *auth_message,
                  const uint8_t *proof)
{
    uint8_t key[SCRAM_KEY_MAX], stored[SCRAM_KEY_MAX];
    size_t n = scram_size(m);
    scram_hmac(m, keys->stored, n, auth_message->data, auth_message->len, key);
    xor_into(key, proof, n);
    must(EVP_Digest(key, n, stored, NULL, hash_of(m), NULL));
    return !auth_message->failed && !CRYPTO_memcmp(stored, keys->stored, n);
}

size_t scram_word(const uint8_t *seed, char out[SCRAM_WORD_MAX])
{
    uint8_t number[SCRAM_WORD_SEED];
    char digits[SCRAM_WORD_MAX] = "";
    if (seed)
        memcpy(number, seed, sizeof(number));
    else
        must(RAND_bytes(number, sizeof(number)) == 1);
    number[0] &= 3;
    for (int at = SCRAM_WORD_MAX - 2; at >= 0; at--) {
        unsigned rest = 0;
        for (size_t i = 0; i < sizeof(number); i++) {
            rest = rest << 8 | number[i];
            number[i] = (uint8_t)(rest / 36);
            rest %= 36;
        }
        digits[at] = "0123456789abcdefghijklmnopqrstuvwxyz"[rest];
    }
    size_t zeros = SL_MIN(strspn(digits, "0"), sizeof(digits) - 2);
    memcpy(out, digits + zeros, sizeof(digits) - zeros);
    return sizeof(digits) - zeros - 1;
}

// ---- salting -----------------------------------------------------------------------------------------------------------
void scram_salting_begin(struct scram_salting *s, enum sasl_mechanism m, const char *password,
                         const uint8_t *salt, size_t salt_n, int32_t iterations)
{
    static const uint8_t first_block[] = {0, 0, 0, 1};
    EVP_MAC *hmac = EVP_MAC_fetch(NULL, OSSL_MAC_NAME_HMAC, NULL);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, (char *)EVP_MD_get0_name(hash_of(m)), 0),
        OSSL_PARAM_END};
    *s = (struct scram_salting){
        .mac = hmac ? EVP_MAC_CTX_new(hmac) : NULL, .left = iterations - 1, .size = scram_size(m)};
    EVP_MAC_free(hmac);
    must(s->mac && EVP_MAC_init(s->mac, (const uint8_t *)password, strlen(password), params) &&
         EVP_MAC_update(s->mac, salt, salt_n) && EVP_MAC_update(s->mac, first_block, sizeof(first_block)) &&
         EVP_MAC_final(s->mac, s->last, NULL, sizeof(s->last)));
    memcpy(s->salted, s->last, s->size);
    scram_hmac(SASL_SCRAM_256, s->last, s->size, &iterations, sizeof(iterations), s->id);
}

bool scram_salting_slice(struct scram_salting *s)
{
    for (int i = 0; i < SLICE && s->left > 0; i++, s->left--) {
        must(EVP_MAC_init(s->mac, NULL, 0, NULL) && EVP_MAC_update(s->mac, s->last, s->size) &&
             EVP_MAC_final(s->mac, s->last, NULL, sizeof(s->last)));
        xor_into(s->salted, s->last, s->size);
    }
    return s->left <= 0;
}

void scram_salting_end(struct scram_salting *s)
{
    EVP_MAC_CTX_free(s->mac);
    explicit_bzero(s, sizeof(*s));
}

void scram_salt(enum sasl_mechanism m, const char *password, const uint8_t *salt, size_t salt_n,
                int32_t iterations, uint8_t *salted)
{
    must(PKCS5_PBKDF2_HMAC(password, -1, salt, (int)salt_n, iterations, hash_of(m), (int)scram_size(m),
                           salted));
}
