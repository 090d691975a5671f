// See keystore.h.
#include "engine/auth/keystore.h"

#include "engine/base/err.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { FILE_MAX = 16 << 20, PEM_LINE = 64 };

static int fail(char *err, size_t cap, const char *key, const char *value, const char *why)
{
    snprintf(err, cap, "%s%s%s: %s", key, value ? "=" : "", value ? value : "", why);
    return -EINVAL;
}

// ---- PEM --------------------------------------------------------------------------------------------------------------
static int give_password(char *buf, int size, int rwflag, void *arg)
{
    const char *pw = arg;
    size_t n = pw ? strlen(pw) : 0;
    (void)rwflag;
    if (!pw || n > (size_t)size)
        return -1;
    memcpy(buf, pw, n); // NOLINT(bugprone-not-null-terminated-result): OpenSSL takes the length
    return (int)n;
}

// The body of one block whose lines were joined, in lines again.
static void put_lines(BIO *out, const char *p, const char *end)
{
    int at = 0;
    for (; p < end; p++) {
        if (strchr(" \t\r\n", *p))
            continue;
        BIO_write(out, p, 1);
        if (++at % PEM_LINE == 0)
            BIO_write(out, "\n", 1);
    }
    if (at % PEM_LINE)
        BIO_write(out, "\n", 1);
}

// Text as PEM that OpenSSL reads: each block begins and ends a line of its own.
static BIO *pem_text(const char *p, size_t n)
{
    static const char dashes[] = "-----";
    const char *end = p + n;
    BIO *out = BIO_new(BIO_s_mem());
    if (!out)
        sl_panic("out of memory for a key store");
    for (;;) {
        const char *begin = memmem(p, (size_t)(end - p), "-----BEGIN ", 11);
        const char *body = begin ? memmem(begin + 11, (size_t)(end - begin - 11), dashes, 5) : NULL;
        const char *tail = body ? memmem(body + 5, (size_t)(end - body - 5), "-----END ", 9) : NULL;
        const char *last = tail ? memmem(tail + 9, (size_t)(end - tail - 9), dashes, 5) : NULL;
        if (!last)
            return out;
        body += 5;
        BIO_write(out, begin, (int)(body - begin));
        BIO_write(out, "\n", 1);
        const char *text = body + strspn(body, " \t\r\n");
        if (text < tail && memchr(text, '\n', (size_t)(tail - text))) // it may have headers: as it is
            BIO_write(out, text, (int)(tail - text));
        else
            put_lines(out, body, tail);
        BIO_write(out, tail, (int)(last + 5 - tail));
        BIO_write(out, "\n", 1);
        p = last + 5;
    }
}

static int pem_key(const char *p, size_t n, const char *password, EVP_PKEY **key)
{
    BIO *b = pem_text(p, n);
    *key = PEM_read_bio_PrivateKey(b, NULL, give_password, (void *)(uintptr_t)password);
    BIO_free(b);
    bool locked = memmem(p, n, "ENCRYPTED", 9);
    return *key ? 0 : locked ? KEYSTORE_KEY_PASSWORD : KEYSTORE_NO_KEY;
}

void keystore_pem_certs(const char *p, size_t n, STACK_OF(X509) * certs)
{
    BIO *b = pem_text(p, n);
    X509 *x;
    while ((x = PEM_read_bio_X509(b, NULL, NULL, NULL)))
        if (!sk_X509_push(certs, x))
            sl_panic("out of memory for a key store");
    BIO_free(b);
}

// ---- PKCS12 -----------------------------------------------------------------------------------------------------------
// What was made under another library context, anew under the default one.
static void adopt(EVP_PKEY **key, STACK_OF(X509) * certs)
{
    uint8_t *der = NULL;
    int n = i2d_PrivateKey(*key, &der);
    const uint8_t *at = der;
    EVP_PKEY *own = n > 0 ? d2i_AutoPrivateKey(NULL, &at, n) : NULL;
    OPENSSL_clear_free(der, n > 0 ? (size_t)n : 0);
    EVP_PKEY_free(*key);
    *key = own;
    for (int i = 0; i < sk_X509_num(certs); i++) {
        X509 *old = sk_X509_value(certs, i);
        der = NULL;
        n = i2d_X509(old, &der);
        at = der;
        (void)sk_X509_set(certs, i, d2i_X509(NULL, &at, n));
        OPENSSL_free(der);
        X509_free(old);
    }
}

static int p12_open(PKCS12 *p12, const char *password, EVP_PKEY **key, STACK_OF(X509) * certs)
{
    X509 *cert = NULL;
    STACK_OF(X509) *ca = NULL, *from;
    if (PKCS12_mac_present(p12) && !PKCS12_verify_mac(p12, password, -1))
        return KEYSTORE_PASSWORD;
    if (!PKCS12_parse(p12, password, key, &cert, &ca))
        return KEYSTORE_DAMAGED;
    from = ca ? ca : sk_X509_new_null();
    if (cert && !sk_X509_unshift(from, cert))
        sl_panic("out of memory for a key store");
    while (sk_X509_num(from) > 0)
        (void)sk_X509_push(certs, sk_X509_shift(from));
    sk_X509_free(from);
    return *key ? 0 : KEYSTORE_NO_KEY;
}

// Java before 8u301 enciphers certificates with RC2 of 40 bits, which only the legacy provider knows. It is loaded for reading
// such a file, and for nothing else.
static int p12_read_old(const uint8_t *p, size_t n, const char *password, EVP_PKEY **key,
                        STACK_OF(X509) * certs)
{
    OSSL_LIB_CTX *x = OSSL_LIB_CTX_new();
    OSSL_PROVIDER *old = x ? OSSL_PROVIDER_load(x, "legacy") : NULL;
    OSSL_PROVIDER *usual = x ? OSSL_PROVIDER_load(x, "default") : NULL;
    PKCS12 *p12 = old && usual ? PKCS12_init_ex(NID_pkcs7_data, x, NULL) : NULL;
    BIO *b = BIO_new_mem_buf(p, (int)n);
    int rc = p12 && b && d2i_PKCS12_bio(b, &p12) ? p12_open(p12, password, key, certs) : KEYSTORE_DAMAGED;
    if (!old)
        rc = KEYSTORE_NO_LEGACY;
    if (!rc)
        adopt(key, certs);
    BIO_free(b);
    PKCS12_free(p12);
    OSSL_PROVIDER_unload(old);
    OSSL_PROVIDER_unload(usual);
    OSSL_LIB_CTX_free(x);
    return rc;
}

static int p12_read(const uint8_t *p, size_t n, const char *password, EVP_PKEY **key, STACK_OF(X509) * certs)
{
    const uint8_t *at = p;
    PKCS12 *p12 = d2i_PKCS12(NULL, &at, (long)n);
    if (!p12)
        return KEYSTORE_DAMAGED;
    int rc = p12_open(p12, password, key, certs);
    PKCS12_free(p12);
    return rc == KEYSTORE_DAMAGED ? p12_read_old(p, n, password, key, certs) : rc;
}

// ---- the store --------------------------------------------------------------------------------------------------------
// The certificate of the key, and behind it each one's issuer. `all` is used up.
static int chain_make(STACK_OF(X509) * all, struct keystore *ks)
{
    for (int i = 0; i < sk_X509_num(all) && !ks->cert; i++)
        if (X509_check_private_key(sk_X509_value(all, i), ks->key) == 1)
            ks->cert = sk_X509_delete(all, i);
    X509 *last = ks->cert;
    for (int i = 0; last && i < sk_X509_num(all);) {
        X509 *x = sk_X509_value(all, i);
        if (X509_check_issued(last, last) == X509_V_OK || X509_check_issued(x, last) != X509_V_OK) {
            i++;
            continue;
        }
        last = sk_X509_delete(all, i);
        if (!sk_X509_push(ks->chain, last))
            sl_panic("out of memory for a key store");
        i = 0;
    }
    return ks->cert ? 0 : -ENOENT;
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
        return "ssl.keystore.password does not fit, or the file is damaged";
    case KEYSTORE_KEY_PASSWORD:
        return "ssl.key.password does not open its private key";
    case KEYSTORE_NO_LEGACY:
        return "it is damaged, or enciphered as old Javas did it, for which OpenSSL's legacy.so is not "
               "installed";
    case KEYSTORE_NO_KEY:
        return "it has no private key";
    default:
        return "it is no JKS, PKCS12 or PEM file, or is damaged";
    }
}

static int load_file(const struct keystore_source *s, struct keystore *out, STACK_OF(X509) * all, char *err,
                     size_t cap)
{
    static const char key[] = "ssl.keystore.location";
    size_t n = 0;
    uint8_t *p = keystore_read_file(s->location, &n);
    int rc;
    if (!p)
        return fail(err, cap, key, s->location, strerror(errno));
    bool pem = memmem(p, n, "-----BEGIN ", 11);
    if (pem) {
        rc = pem_key((const char *)p, n, s->key_password ? s->key_password : s->password, &out->key);
        keystore_pem_certs((const char *)p, n, all);
    } else if (!s->password) {
        rc = fail(err, cap, key, s->location, "its password is not set (ssl.keystore.password)");
    } else if (n > 4 && !memcmp(p, "\xfe\xed\xfe\xed", 4)) {
        rc = jks_read(p, n, s->password, s->key_password ? s->key_password : s->password, &out->key, all);
    } else {
        rc = p12_read(p, n, s->password, &out->key, all);
    }
    OPENSSL_cleanse(p, n);
    free(p);
    return rc && rc != -EINVAL ? fail(err, cap, key, s->location, keystore_fault_text(rc)) : rc;
}

static int load_text(const struct keystore_source *s, struct keystore *out, STACK_OF(X509) * all, char *err,
                     size_t cap)
{
    if (s->location)
        return fail(err, cap, "ssl.keystore.key", NULL,
                    "only one of it and ssl.keystore.location can be set");
    if (!s->key)
        return fail(err, cap, "ssl.keystore.certificate.chain", NULL, "needs ssl.keystore.key beside it");
    if (!s->certificates)
        return fail(err, cap, "ssl.keystore.key", NULL, "needs ssl.keystore.certificate.chain beside it");
    int rc = pem_key(s->key, strlen(s->key), s->key_password, &out->key);
    keystore_pem_certs(s->certificates, strlen(s->certificates), all);
    return rc ? fail(err, cap, "ssl.keystore.key", NULL,
                     rc == KEYSTORE_KEY_PASSWORD ? keystore_fault_text(rc) : "it is no private key in PEM")
              : 0;
}

int keystore_load(const struct keystore_source *s, struct keystore *out, char *err, size_t cap)
{
    STACK_OF(X509) *all = sk_X509_new_null();
    *out = (struct keystore){.chain = sk_X509_new_null()};
    if (!all || !out->chain)
        sl_panic("out of memory for a key store");
    int rc;
    if (s->key || s->certificates)
        rc = load_text(s, out, all, err, cap);
    else if (s->location)
        rc = load_file(s, out, all, err, cap);
    else
        rc = fail(err, cap, "ssl.keystore.location", NULL, "a listener that speaks SSL needs a key store");
    if (!rc && chain_make(all, out))
        rc = fail(err, cap, s->location ? "ssl.keystore.location" : "ssl.keystore.certificate.chain",
                  s->location, "it has no certificate for its private key");
    sk_X509_pop_free(all, X509_free);
    ERR_clear_error();
    if (rc)
        keystore_free(out);
    return rc;
}

void keystore_free(struct keystore *ks)
{
    EVP_PKEY_free(ks->key);
    X509_free(ks->cert);
    sk_X509_pop_free(ks->chain, X509_free);
    *ks = (struct keystore){0};
}
