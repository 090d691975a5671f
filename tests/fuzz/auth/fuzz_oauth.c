// What comes from an identity provider. The input is taken as a key set, and as header and claims of a token that
// is signed as it should be, so that its claims are read.
#include "engine/base/base64.h"
#include "engine/auth/sasl/jwt.h"

#include <openssl/evp.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static EVP_PKEY *key;
static struct jwks *known;

static void put_part(struct sbuf *out, const char *before, const void *p, size_t n)
{
    sbuf_puts(out, before);
    size_t at = out->len;
    base64_put(out, p, n);
    for (char *c = out->data + at; (c = strpbrk(c, "+/"));)
        *c = *c == '+' ? '-' : '_';
}

static void make_key(void)
{
    uint8_t x[32] = {0};
    struct sbuf text = {0};
    char err[256];
    key = EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, NULL, x, sizeof(x));
    SL_ASSERT(EVP_PKEY_get_raw_public_key(key, x, &(size_t){sizeof(x)}));
    put_part(&text, "{\"keys\":[{\"crv\":\"Ed25519\",\"x\":\"", x, sizeof(x));
    sbuf_puts(&text, "\"}]}");
    known = jwks_parse(text.data, text.len, err, sizeof(err));
    SL_ASSERT(known);
    sbuf_free(&text);
}

static void sign(struct sbuf *token, const uint8_t *data, size_t size)
{
    uint8_t signature[64];
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    put_part(token, "", data, size);
    put_part(token, ".", data, size);
    SL_ASSERT(
        EVP_DigestSignInit(ctx, NULL, NULL, NULL, key) &&
        EVP_DigestSign(ctx, signature, &(size_t){sizeof(signature)}, (uint8_t *)token->data, token->len));
    put_part(token, ".", signature, sizeof(signature));
    EVP_MD_CTX_free(ctx);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct jwt_rules rules = {.audiences = "a,b", .issuer = "i", .subject = "sub"};
    struct sbuf token = {0}, user = {0};
    int64_t end = 0;
    char err[256];
    if (!key)
        make_key();
    sign(&token, data, size);
    if (!jwt_check(known, &rules, token.data, token.len, 5000, &user, &end))
        SL_ASSERT(user.len == strlen(user.data) && end > 5000 && end == jwt_expiry_ms(token.data, token.len));
    struct jwks *set = jwks_parse((const char *)data, size, err, sizeof(err));
    (void)jwt_check(set, &rules, token.data, token.len, 5000, &user, &end);
    jwks_unref(set);
    sbuf_free(&token);
    sbuf_free(&user);
    return 0;
}
