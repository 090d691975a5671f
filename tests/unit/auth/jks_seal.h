// Seals the bytes of a JKS file anew, so that what is in them is looked at.
#ifndef SLUICE_TESTS_UNIT_AUTH_JKS_SEAL_H
#define SLUICE_TESTS_UNIT_AUTH_JKS_SEAL_H

#include <openssl/evp.h>
#include <stdint.h>

enum { JKS_SEAL = 20 };

// Writes the seal behind the `n` bytes at p, for an empty password.
static inline void jks_seal(uint8_t *p, size_t n)
{
    static const char white[] = "Mighty Aphrodite";
    EVP_MD_CTX *x = EVP_MD_CTX_new();
    (void)EVP_DigestInit_ex(x, EVP_sha1(), NULL);
    (void)EVP_DigestUpdate(x, white, sizeof(white) - 1);
    (void)EVP_DigestUpdate(x, p, n);
    (void)EVP_DigestFinal_ex(x, p + n, NULL);
    EVP_MD_CTX_free(x);
}

#endif
