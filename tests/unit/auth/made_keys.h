// A new private key with its certificate and two issuers, CN=leaf, CN=middle and CN=root, for tests that need a keystore.
#ifndef SLUICE_TESTS_UNIT_AUTH_MADE_KEYS_H
#define SLUICE_TESTS_UNIT_AUTH_MADE_KEYS_H

#include "engine/auth/keystore.h"
#include "engine/base/err.h"

#include <openssl/pem.h>
#include <stdio.h>
#include <sys/mman.h>

// Signed by `issuer`, or by itself if that has no key.
static inline struct keystore made_certificate(const char *name, const struct keystore *issuer)
{
    struct keystore ks = {.key = EVP_EC_gen("P-256"), .cert = X509_new()};
    X509_NAME *subject = X509_get_subject_name(ks.cert);
    issuer = issuer->key ? issuer : &ks;
    bool ok = X509_NAME_add_entry_by_txt(subject, "CN", MBSTRING_ASC, (const uint8_t *)name, -1, -1, 0) &&
              X509_set_issuer_name(ks.cert, X509_get_subject_name(issuer->cert)) &&
              X509_gmtime_adj(X509_getm_notBefore(ks.cert), 0) &&
              X509_gmtime_adj(X509_getm_notAfter(ks.cert), 90L * 86400) && X509_set_pubkey(ks.cert, ks.key) &&
              X509_sign(ks.cert, issuer->key, EVP_sha256());
    SL_ASSERT(ok);
    return ks;
}

// For keystore_free. Its chain is in the wrong order, as in many files.
static inline struct keystore made_keystore(void)
{
    struct keystore root = made_certificate("root", &(struct keystore){0}),
                    middle = made_certificate("middle", &root);
    struct keystore leaf = made_certificate("leaf", &middle);
    leaf.chain = sk_X509_new_null();
    bool ok = X509_add_cert(leaf.chain, root.cert, X509_ADD_FLAG_UP_REF) &&
              X509_add_cert(leaf.chain, middle.cert, X509_ADD_FLAG_UP_REF);
    SL_ASSERT(ok);
    keystore_free(&root);
    keystore_free(&middle);
    return leaf;
}

enum { MADE_PATH = 32 };

// A file in memory that lasts as long as the process.
static inline BIO *made_file(char path[MADE_PATH])
{
    int fd = memfd_create("keystore", MFD_CLOEXEC);
    SL_ASSERT(fd >= 0);
    snprintf(path, MADE_PATH, "/proc/self/fd/%d", fd);
    return BIO_new_fd(fd, BIO_NOCLOSE);
}

// `password` NULL: the key is not encrypted.
static inline void made_pem(const struct keystore *ks, const char *password, char path[MADE_PATH])
{
    BIO *out = made_file(path);
    bool ok = PEM_write_bio_PrivateKey(out, ks->key, password ? EVP_aes_256_cbc() : NULL, NULL, 0, NULL,
                                       (void *)(uintptr_t)password);
    for (int i = 0; i < sk_X509_num(ks->chain); i++)
        ok = ok && PEM_write_bio_X509(out, sk_X509_value(ks->chain, i));
    ok = ok && PEM_write_bio_X509(out, ks->cert);
    SL_ASSERT(ok);
    BIO_free(out);
}

#endif
