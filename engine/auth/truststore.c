// Trust stores. See keystore.h.
#include "engine/auth/keystore.h"

#include "engine/base/err.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/provider.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define TRUSTED_KEY_USAGE "2.16.840.1.113894.746875.1.1" // what keytool -importcert marks a certificate with

// ---- PKCS12 ----------------------------------------------------------------------------------------------------------
static bool same_attribute(const PKCS12_SAFEBAG *a, const PKCS12_SAFEBAG *b, int nid)
{
    const ASN1_TYPE *x = PKCS12_SAFEBAG_get0_attr(a, nid), *y = PKCS12_SAFEBAG_get0_attr(b, nid);
    return x && y && ASN1_TYPE_cmp(x, y) == 0;
}

static bool is_anchor(const PKCS12_SAFEBAG *cert, const STACK_OF(PKCS12_SAFEBAG) * all)
{
    ASN1_OBJECT *mark = OBJ_txt2obj(TRUSTED_KEY_USAGE, 1);
    bool anchor = mark && X509at_get_attr_by_OBJ(PKCS12_SAFEBAG_get0_attrs(cert), mark, -1) >= 0;
    ASN1_OBJECT_free(mark);
    for (int i = 0; i < sk_PKCS12_SAFEBAG_num(all) && !anchor; i++) {
        const PKCS12_SAFEBAG *key = sk_PKCS12_SAFEBAG_value(all, i);
        anchor = PKCS12_SAFEBAG_get_nid(key) == NID_pkcs8ShroudedKeyBag &&
                 same_attribute(key, cert, NID_localKeyID);
    }
    return anchor;
}

static int gather_bags(PKCS12 *p12, const char *password, STACK_OF(PKCS12_SAFEBAG) * all)
{
    STACK_OF(PKCS7) *safes = PKCS12_unpack_authsafes(p12);
    int rc = safes ? 0 : KEYSTORE_DAMAGED;
    for (int i = 0; i < sk_PKCS7_num(safes) && !rc; i++) {
        PKCS7 *safe = sk_PKCS7_value(safes, i);
        STACK_OF(PKCS12_SAFEBAG) *bags = PKCS7_type_is_data(safe)
                                             ? PKCS12_unpack_p7data(safe)
                                             : PKCS12_unpack_p7encdata(safe, password ? password : "", -1);
        if (!bags)
            rc = password ? KEYSTORE_NO_LEGACY : KEYSTORE_PASSWORD;
        while (sk_PKCS12_SAFEBAG_num(bags) > 0)
            if (!sk_PKCS12_SAFEBAG_push(all, sk_PKCS12_SAFEBAG_shift(bags)))
                sl_panic("out of memory for a trust store");
        sk_PKCS12_SAFEBAG_free(bags);
    }
    sk_PKCS7_pop_free(safes, PKCS7_free);
    return rc;
}

static int p12_to_pem(const uint8_t *p, size_t n, const char *password, BIO *pem)
{
    PKCS12 *p12 = d2i_PKCS12(NULL, &p, (long)n);
    STACK_OF(PKCS12_SAFEBAG) *all = sk_PKCS12_SAFEBAG_new_null();
    int rc = p12 && all ? 0 : KEYSTORE_DAMAGED;
    if (!rc && password && PKCS12_mac_present(p12) && !PKCS12_verify_mac(p12, password, -1))
        rc = KEYSTORE_PASSWORD;
    rc = rc ? rc : gather_bags(p12, password, all);
    for (int i = 0; i < sk_PKCS12_SAFEBAG_num(all) && !rc; i++) {
        const PKCS12_SAFEBAG *bag = sk_PKCS12_SAFEBAG_value(all, i);
        X509 *x = PKCS12_SAFEBAG_get1_cert(bag);
        if (x && is_anchor(bag, all) && !PEM_write_bio_X509(pem, x))
            rc = KEYSTORE_DAMAGED;
        X509_free(x);
    }
    sk_PKCS12_SAFEBAG_pop_free(all, PKCS12_SAFEBAG_free);
    PKCS12_free(p12);
    return rc;
}

// The file is read in a library context of its own, which has the ciphers of old Javas. Only text leaves that context.
static int p12_anchors(const uint8_t *p, size_t n, const char *password, STACK_OF(X509) * anchors)
{
    BIO *pem = BIO_new(BIO_s_mem());
    OSSL_LIB_CTX *own = OSSL_LIB_CTX_new();
    char *text = NULL;
    if (!pem || !own)
        sl_panic("out of memory for a trust store");
    OSSL_PROVIDER *usual = OSSL_PROVIDER_load(own, "default"), *old = NULL;
    OSSL_LIB_CTX *before = OSSL_LIB_CTX_set0_default(own);
    int rc = p12_to_pem(p, n, password, pem);
    if (rc == KEYSTORE_NO_LEGACY && (old = OSSL_PROVIDER_load(own, "legacy")))
        rc = p12_to_pem(p, n, password, pem) ? KEYSTORE_DAMAGED : 0;
    OSSL_LIB_CTX_set0_default(before);
    if (old)
        OSSL_PROVIDER_unload(old);
    OSSL_PROVIDER_unload(usual);
    OSSL_LIB_CTX_free(own);
    long len = BIO_get_mem_data(pem, &text);
    if (!rc && len > 0)
        keystore_pem_certs(text, (size_t)len, anchors);
    BIO_free(pem);
    return rc;
}

// ---- the store -------------------------------------------------------------------------------------------------------
const char *truststore_read(const uint8_t *p, size_t n, const char *password, STACK_OF(X509) * anchors)
{
    bool pem = memmem(p, n, "-----BEGIN ", 11);
    int rc = 0;
    if (n > 4 && memcmp(p, "\xfe\xed\xfe\xed", 4) == 0)
        rc = jks_anchors(p, n, password, anchors);
    else if (pem)
        keystore_pem_certs((const char *)p, n, anchors);
    else
        rc = p12_anchors(p, n, password, anchors);
    ERR_clear_error();
    if (rc == KEYSTORE_PASSWORD)
        return password ? "ssl.truststore.password does not fit, or the file is damaged"
                        : "its password is not set (ssl.truststore.password)";
    if (rc)
        return keystore_fault_text(rc);
    if (sk_X509_num(anchors) > 0)
        return NULL;
    return pem ? "it has no certificate"
               : "it has no certificate that is marked as trusted: add one with keytool -importcert, or use "
                 "a PEM file";
}

static const char *load_file(const char *path, const char *password, STACK_OF(X509) * anchors)
{
    size_t n = 0;
    uint8_t *p = keystore_read_file(path, &n);
    if (!p)
        return strerror(errno);
    const char *why = truststore_read(p, n, password, anchors);
    OPENSSL_cleanse(p, n);
    free(p);
    return why;
}

int truststore_load(const char *location, const char *password, const char *inline_pem,
                    STACK_OF(X509) * *anchors, char *err, size_t cap)
{
    const char *why = "must be set, or ssl.truststore.certificates: certificates are checked against it";
    *anchors = sk_X509_new_null();
    if (!*anchors)
        sl_panic("out of memory for a trust store");
    if (location && inline_pem)
        why = "only one of it and ssl.truststore.certificates can be set";
    else if (location)
        why = load_file(location, password, *anchors);
    else if (inline_pem)
        why = truststore_read((const uint8_t *)inline_pem, strlen(inline_pem), NULL, *anchors)
                  ? "it has no certificate in PEM"
                  : NULL;
    if (!why)
        return 0;
    snprintf(err, cap, "ssl.truststore.%s%s: %s",
             location     ? "location="
             : inline_pem ? "certificates"
                          : "location",
             location ? location : "", why);
    sk_X509_pop_free(*anchors, X509_free);
    *anchors = NULL;
    return -EINVAL;
}
