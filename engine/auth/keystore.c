// See keystore.h.
#include "engine/auth/keystore_formats.h"

#include "engine/base/err.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { FILE_MAX = 16 << 20 };

static int fail(char *err, size_t cap, const char *key, const char *value, const char *why)
{
    snprintf(err, cap, "%s%s%s: %s", key, value ? "=" : "", value ? value : "", why);
    return -EINVAL;
}

// ---- any format ------------------------------------------------------------------------------------------------------
void keystore_add_key(struct keystore_content *c, EVP_PKEY *key)
{
    c->locked |= !key;
    if (key && c->keys_n < KEYSTORE_KEYS)
        c->keys[c->keys_n++] = key;
    else
        EVP_PKEY_free(key);
}

void keystore_add_cert(struct keystore_content *c, X509 *cert)
{
    c->certs = c->certs ? c->certs : sk_X509_new_null();
    if (!cert || !c->certs || !sk_X509_push(c->certs, cert))
        sl_panic("out of memory for a keystore");
}

void keystore_content_free(struct keystore_content *c)
{
    for (size_t i = 0; i < c->keys_n; i++)
        EVP_PKEY_free(c->keys[i]);
    sk_X509_pop_free(c->certs, X509_free);
    *c = (struct keystore_content){
        .trust = c->trust, .password = c->password, .key_password = c->key_password};
}

static int read_format(const uint8_t *p, size_t n, struct keystore_content *c)
{
    bool java = n > 4 && (!memcmp(p, "\xfe\xed\xfe\xed", 4) || !memcmp(p, "\xce\xce\xce\xce", 4));
    int rc = java ? jks_read(p, n, c) : keystore_is_pem(p, n) ? pem_read(p, n, c) : pkcs12_read(p, n, c);
    return rc || c->trust || c->keys_n ? rc : c->locked ? KEYSTORE_KEY_PASSWORD : KEYSTORE_NO_KEY;
}

// What was made under another library context, anew under the default one.
static void adopt(const struct keystore_content *from, struct keystore_content *to)
{
    for (size_t i = 0; i < from->keys_n; i++) {
        uint8_t *der = NULL;
        int n = i2d_PrivateKey(from->keys[i], &der);
        const uint8_t *at = der;
        keystore_add_key(to, n > 0 ? d2i_AutoPrivateKey(NULL, &at, n) : NULL);
        OPENSSL_clear_free(der, n > 0 ? (size_t)n : 0);
    }
    for (int i = 0; i < sk_X509_num(from->certs); i++) {
        uint8_t *der = NULL;
        int n = i2d_X509(sk_X509_value(from->certs, i), &der);
        const uint8_t *at = der;
        keystore_add_cert(to, n > 0 ? d2i_X509(NULL, &at, n) : NULL);
        OPENSSL_free(der);
    }
    to->damaged = from->damaged;
}

// Old Javas encrypt with RC2 of 40 bits or with DES, which only the legacy provider knows. It is loaded into a library context of
// its own, so that TLS never gets those ciphers. `fault`: of the attempt without it.
static int read_with_legacy(const uint8_t *p, size_t n, struct keystore_content *c, int fault)
{
    OSSL_LIB_CTX *own = OSSL_LIB_CTX_new();
    if (!own)
        sl_panic("out of memory for a keystore");
    OSSL_PROVIDER *usual = OSSL_PROVIDER_load(own, "default"), *old = OSSL_PROVIDER_load(own, "legacy");
    keystore_content_free(c);
    struct keystore_content theirs = *c;
    if (usual && old) {
        OSSL_LIB_CTX *before = OSSL_LIB_CTX_set0_default(own);
        fault = read_format(p, n, &theirs);
        fault = fault == KEYSTORE_NO_LEGACY ? KEYSTORE_DAMAGED : fault;
        OSSL_LIB_CTX_set0_default(before);
    }
    if (!fault)
        adopt(&theirs, c);
    keystore_content_free(&theirs);
    if (old)
        OSSL_PROVIDER_unload(old);
    if (usual)
        OSSL_PROVIDER_unload(usual);
    OSSL_LIB_CTX_free(own);
    return fault;
}

int keystore_read(const uint8_t *p, size_t n, struct keystore_content *c)
{
    int rc = read_format(p, n, c);
    if (rc == KEYSTORE_NO_LEGACY || rc == KEYSTORE_KEY_PASSWORD || rc == KEYSTORE_PASSWORD)
        rc = read_with_legacy(p, n, c, rc);
    ERR_clear_error();
    return rc;
}

void keystore_warn(const struct keystore_content *c, const char *key, const char *path, char *err, size_t cap)
{
    char why[80];
    snprintf(why, sizeof(why), "%u of its certificates cannot be read: damaged PEM", c->damaged);
    *err = 0;
    if (c->damaged)
        (void)fail(err, cap, key, path, why);
}

uint8_t *keystore_read_file(const char *path, size_t *n)
{
    FILE *f = fopen(path, "rbe");
    uint8_t *p = f ? malloc(FILE_MAX) : NULL;
    if (!p) {
        int rc = errno;
        if (f)
            fclose(f);
        errno = rc;
        return NULL;
    }
    *n = fread(p, 1, FILE_MAX, f);
    int rc = ferror(f) ? EIO : *n == FILE_MAX ? EFBIG : 0;
    fclose(f);
    errno = rc;
    if (!rc)
        return p;
    free(p);
    return NULL;
}

const char *keystore_fault_text(int fault)
{
    switch (fault) {
    case KEYSTORE_PASSWORD:
        return "ssl.keystore.password is wrong, or the file is damaged";
    case KEYSTORE_KEY_PASSWORD:
        return "ssl.key.password does not open its private key";
    case KEYSTORE_NO_LEGACY:
        return "it is damaged, or uses the encryption of old Java versions, which needs OpenSSL's legacy.so";
    case KEYSTORE_NO_KEY:
        return "it has no private key";
    case KEYSTORE_SECRET_KEY:
        return "it is a JCEKS file with a secret key: convert it with keytool -importkeystore -deststoretype "
               "PKCS12";
    default:
        return "it is not a JKS, PKCS12 or PEM file, or is damaged";
    }
}

// ---- keys and their chains -------------------------------------------------------------------------------------------
static X509 *certificate_of(const struct keystore_content *c, EVP_PKEY *key)
{
    for (int i = 0; i < sk_X509_num(c->certs); i++)
        if (X509_check_private_key(sk_X509_value(c->certs, i), key) == 1)
            return sk_X509_value(c->certs, i);
    return NULL;
}

// The key with its certificate, and behind it each one's issuer.
static struct keystore entry_make(const struct keystore_content *c, EVP_PKEY *key, X509 *cert)
{
    struct keystore ks = {.key = key, .cert = cert, .chain = sk_X509_new_null()};
    STACK_OF(X509) *left = sk_X509_dup(c->certs);
    if (!ks.chain || !left || !EVP_PKEY_up_ref(key) || !X509_up_ref(cert))
        sl_panic("out of memory for a keystore");
    (void)sk_X509_delete_ptr(left, cert);
    for (int i = 0; i < sk_X509_num(left) && X509_check_issued(cert, cert) != X509_V_OK;) {
        if (X509_check_issued(sk_X509_value(left, i), cert) != X509_V_OK) {
            i++;
            continue;
        }
        cert = sk_X509_delete(left, i);
        if (!X509_add_cert(ks.chain, cert, X509_ADD_FLAG_UP_REF))
            sl_panic("out of memory for a keystore");
        i = 0;
    }
    sk_X509_free(left);
    return ks;
}

// A store may also hold keys for other purposes, such as that of a CA, which no client must be offered.
static bool is_alternative(const struct keystore *first, EVP_PKEY *key, X509 *cert)
{
    for (const struct keystore *ks = first; ks; ks = ks->next)
        if (EVP_PKEY_get_base_id(ks->key) == EVP_PKEY_get_base_id(key))
            return false;
    int a = X509_get_ext_by_NID(first->cert, NID_subject_alt_name, -1),
        b = X509_get_ext_by_NID(cert, NID_subject_alt_name, -1);
    if (a >= 0 && b >= 0 &&
        !ASN1_OCTET_STRING_cmp(X509_EXTENSION_get_data(X509_get_ext(first->cert, a)),
                               X509_EXTENSION_get_data(X509_get_ext(cert, b))))
        return true;
    return (a < 0) == (b < 0) &&
           !X509_NAME_cmp(X509_get_subject_name(first->cert), X509_get_subject_name(cert));
}

static void entries_make(const struct keystore_content *c, struct keystore *out)
{
    struct keystore *last = NULL;
    for (size_t i = 0; i < c->keys_n; i++) {
        X509 *cert = certificate_of(c, c->keys[i]);
        if (!cert || (last && !is_alternative(out, c->keys[i], cert)))
            continue;
        last = last ? (last->next = malloc(sizeof(*last))) : out;
        if (!last)
            sl_panic("out of memory for a keystore");
        *last = entry_make(c, c->keys[i], cert);
    }
}

// ---- the settings ----------------------------------------------------------------------------------------------------
static int load_file(const char *path, struct keystore_content *c, char *err, size_t cap)
{
    static const char key[] = "ssl.keystore.location";
    size_t n = 0;
    uint8_t *p = keystore_read_file(path, &n);
    if (!p)
        return fail(err, cap, key, path, strerror(errno));
    int rc = keystore_read(p, n, c);
    OPENSSL_cleanse(p, n);
    free(p);
    if (rc == KEYSTORE_PASSWORD && !c->password)
        return fail(err, cap, key, path, "its password is not set (ssl.keystore.password)");
    return rc ? fail(err, cap, key, path, keystore_fault_text(rc)) : 0;
}

static int load_text(const struct keystore_source *s, struct keystore_content *c, char *err, size_t cap)
{
    if (s->location)
        return fail(err, cap, "ssl.keystore.key", NULL,
                    "only one of it and ssl.keystore.location can be set");
    if (!s->key)
        return fail(err, cap, "ssl.keystore.certificate.chain", NULL, "needs ssl.keystore.key as well");
    if (!s->certificates)
        return fail(err, cap, "ssl.keystore.key", NULL, "needs ssl.keystore.certificate.chain as well");
    int rc = keystore_read((const uint8_t *)s->key, strlen(s->key), c);
    if (rc)
        return fail(err, cap, "ssl.keystore.key", NULL,
                    rc == KEYSTORE_KEY_PASSWORD ? keystore_fault_text(rc)
                                                : "it is not a private key in PEM format");
    struct keystore_content chain = {.trust = true};
    (void)pem_read((const uint8_t *)s->certificates, strlen(s->certificates), &chain);
    sk_X509_pop_free(c->certs, X509_free);
    c->certs = chain.certs;
    c->damaged = chain.damaged;
    return 0;
}

int keystore_load(const struct keystore_source *s, struct keystore *out, char *err, size_t cap)
{
    struct keystore_content c = {.password = s->password, .key_password = s->key_password};
    const char *key = s->location ? "ssl.keystore.location" : "ssl.keystore.certificate.chain";
    int rc;
    *out = (struct keystore){0};
    if (s->key || s->certificates)
        rc = load_text(s, &c, err, cap);
    else if (s->location)
        rc = load_file(s->location, &c, err, cap);
    else
        rc = fail(err, cap, "ssl.keystore.location", NULL, "an SSL listener needs a keystore");
    if (!rc) {
        entries_make(&c, out);
        keystore_warn(&c, key, s->location, err, cap);
        rc = out->cert ? 0 : fail(err, cap, key, s->location, "it has no certificate for its private key");
    }
    keystore_content_free(&c);
    ERR_clear_error();
    return rc;
}

void keystore_free(struct keystore *ks)
{
    for (struct keystore *one = ks, *next; one; one = next) {
        next = one->next;
        EVP_PKEY_free(one->key);
        X509_free(one->cert);
        sk_X509_pop_free(one->chain, X509_free);
        if (one != ks)
            free(one);
    }
    *ks = (struct keystore){0};
}
