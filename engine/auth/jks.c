// Java's own key store format, as `keytool -storetype JKS` writes it. Big-endian:
//
//   u32 0xfeedfeed, u32 version (1, 2), u32 entries, then for each:
//     u32 tag (1: a key, 2: a trusted certificate), string alias, u64 time
//     1: u32 length, PKCS8 key in an EncryptedPrivateKeyInfo; u32 n, n certificates
//     2: a certificate
//   20 bytes: SHA-1 of the password, "Mighty Aphrodite" and all before
//
// string: u16 length, bytes. Certificate: string type (from version 2 on), u32 length, DER. Passwords count as UTF-16, big-endian.
// A key is 20 bytes of salt, the key XORed with SHA-1(password, salt), SHA-1(password, that) and so on, and SHA-1(password, key).
#include "engine/auth/keystore.h"

#include "engine/base/bytes.h"
#include "engine/base/err.h"
#include "engine/base/utf8.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/objects.h>
#include <stdlib.h>
#include <string.h>

enum { SHA = 20, MAGIC = (int)0xfeedfeed, PASSWORD_MAX = 1024, TAG_KEY = 1, TAG_TRUSTED = 2 };
#define PROTECTOR "1.3.6.1.4.1.42.2.17.1.1"

struct in {
    const uint8_t *p;
    size_t n;
    bool bad;
};
struct utf16 {
    uint8_t b[2 * PASSWORD_MAX];
    size_t n;
};

static const uint8_t *take(struct in *in, size_t n)
{
    const uint8_t *p = in->p;
    if (in->bad || n > in->n) {
        in->bad = true;
        return NULL;
    }
    in->p += n;
    in->n -= n;
    return p;
}

static uint32_t take_u32(struct in *in)
{
    const uint8_t *p = take(in, 4);
    return p ? be32_load(p) : 0;
}

static void skip_string(struct in *in)
{
    const uint8_t *p = take(in, 2);
    (void)take(in, p ? be16_load(p) : 0);
}

static bool to_utf16(const char *s, struct utf16 *out)
{
    size_t n = strlen(s);
    out->n = 0;
    if (n > PASSWORD_MAX)
        return false;
    for (size_t i = 0; i < n;) {
        uint32_t c;
        i += sl_utf8_next((const uint8_t *)s + i, n - i, &c);
        if (c > 0xffff) {
            be16_store(out->b + out->n, (uint16_t)(0xd800 + ((c - 0x10000) >> 10)));
            out->n += 2;
            c = 0xdc00 + ((c - 0x10000) & 0x3ff);
        }
        be16_store(out->b + out->n, (uint16_t)c);
        out->n += 2;
    }
    return true;
}

// Of the password, then `a`, then `b`.
static void digest(const struct utf16 *pw, const void *a, size_t a_n, const void *b, size_t b_n,
                   uint8_t out[SHA])
{
    EVP_MD_CTX *x = EVP_MD_CTX_new();
    if (!x || EVP_DigestInit_ex(x, EVP_sha1(), NULL) != 1 || EVP_DigestUpdate(x, pw->b, pw->n) != 1 ||
        EVP_DigestUpdate(x, a, a_n) != 1 || EVP_DigestUpdate(x, b, b_n) != 1 ||
        EVP_DigestFinal_ex(x, out, NULL) != 1)
        sl_panic("SHA-1 is not to be had from this OpenSSL");
    EVP_MD_CTX_free(x);
}

// `p`: salt, key, check.
static int unlock(const struct utf16 *pw, const uint8_t *p, size_t n, EVP_PKEY **key)
{
    uint8_t d[SHA];
    if (n <= 2 * (size_t)SHA)
        return KEYSTORE_DAMAGED;
    size_t len = n - 2 * (size_t)SHA;
    uint8_t *plain = malloc(len);
    if (!plain)
        sl_panic("out of memory for a key store");
    memcpy(d, p, SHA);
    for (size_t i = 0; i < len; i++) {
        if (i % SHA == 0)
            digest(pw, d, SHA, NULL, 0, d);
        plain[i] = p[SHA + i] ^ d[i % SHA];
    }
    digest(pw, plain, len, NULL, 0, d);
    int rc = CRYPTO_memcmp(d, p + SHA + len, SHA) ? KEYSTORE_KEY_PASSWORD : 0;
    const uint8_t *at = plain;
    if (!rc && !(*key = d2i_AutoPrivateKey(NULL, &at, (long)len)))
        rc = KEYSTORE_DAMAGED;
    OPENSSL_cleanse(plain, len);
    free(plain);
    return rc;
}

static int read_key(struct in *in, const struct utf16 *pw, EVP_PKEY **key)
{
    uint32_t n = take_u32(in);
    const uint8_t *p = take(in, n);
    const X509_ALGOR *how;
    const ASN1_OCTET_STRING *box;
    const ASN1_OBJECT *oid;
    char name[64] = "";
    if (!p || !key || *key) // the first one counts
        return p ? 0 : KEYSTORE_DAMAGED;
    X509_SIG *sig = d2i_X509_SIG(NULL, &p, (long)n);
    if (!sig)
        return KEYSTORE_DAMAGED;
    X509_SIG_get0(sig, &how, &box);
    X509_ALGOR_get0(&oid, NULL, NULL, how);
    OBJ_obj2txt(name, sizeof(name), oid, 1);
    int rc = strcmp(name, PROTECTOR)
                 ? KEYSTORE_DAMAGED
                 : unlock(pw, ASN1_STRING_get0_data(box), (size_t)ASN1_STRING_length(box), key);
    X509_SIG_free(sig);
    return rc;
}

// `keep` NULL: passed over.
static int read_cert(struct in *in, uint32_t version, STACK_OF(X509) * keep)
{
    if (version == 2)
        skip_string(in);
    uint32_t n = take_u32(in);
    const uint8_t *p = take(in, n);
    if (!p)
        return KEYSTORE_DAMAGED;
    X509 *x = keep ? d2i_X509(NULL, &p, (long)n) : NULL;
    if (!keep)
        return 0;
    if (!x || !sk_X509_push(keep, x)) {
        X509_free(x);
        return KEYSTORE_DAMAGED;
    }
    return 0;
}

// With `key` NULL, `certs` gets the first certificate of each entry; else all of the first key.
static int read_entry(struct in *in, uint32_t version, const struct utf16 *pw, EVP_PKEY **key,
                      STACK_OF(X509) * certs)
{
    uint32_t tag = take_u32(in), n = 1;
    bool first = key && !*key;
    skip_string(in);
    (void)take(in, 8);
    if (in->bad || (tag != TAG_KEY && tag != TAG_TRUSTED))
        return KEYSTORE_DAMAGED;
    int rc = tag == TAG_KEY ? read_key(in, pw, key) : 0;
    if (!rc && tag == TAG_KEY)
        n = take_u32(in);
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = read_cert(in, version, (key ? tag == TAG_KEY && first : i == 0) ? certs : NULL);
    return rc;
}

int jks_read(const uint8_t *p, size_t n, const char *password, const char *key_password, EVP_PKEY **key,
             STACK_OF(X509) * certs)
{
    static const char white[] = "Mighty Aphrodite";
    struct utf16 pw, key_pw;
    uint8_t d[SHA];
    if (n < 12 + SHA || be32_load(p) != (uint32_t)MAGIC)
        return KEYSTORE_DAMAGED;
    if (!to_utf16(password ? password : "", &pw) || !to_utf16(key_password, &key_pw))
        return KEYSTORE_PASSWORD;
    struct in in = {.p = p + 4, .n = n - 4 - SHA};
    digest(&pw, white, sizeof(white) - 1, p, n - SHA, d);
    int rc = password && CRYPTO_memcmp(d, p + n - SHA, SHA) ? KEYSTORE_PASSWORD : 0;
    uint32_t version = take_u32(&in), entries = take_u32(&in);
    for (uint32_t i = 0; i < entries && !rc; i++)
        rc = read_entry(&in, version, &key_pw, key, certs);
    OPENSSL_cleanse(&pw, sizeof(pw));
    OPENSSL_cleanse(&key_pw, sizeof(key_pw));
    ERR_clear_error();
    return !rc && key && !*key ? KEYSTORE_NO_KEY : rc;
}

int jks_anchors(const uint8_t *p, size_t n, const char *password, STACK_OF(X509) * anchors)
{
    return jks_read(p, n, password, "", NULL, anchors);
}
