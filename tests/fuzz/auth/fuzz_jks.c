// Java key stores with a seal that holds: whatever they contain is read, or refused.
#include "tests/unit/auth/jks_seal.h"

#include "engine/auth/keystore.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t magic[] = {0xfe, 0xed, 0xfe, 0xed};
    size_t n = sizeof(magic) + size;
    uint8_t *p = malloc(n + JKS_SEAL);
    EVP_PKEY *key = NULL;
    STACK_OF(X509) *certs = sk_X509_new_null();
    if (!p || !certs)
        abort();
    memcpy(p, magic, sizeof(magic));
    if (size)
        memcpy(p + sizeof(magic), data, size);
    jks_seal(p, n);
    (void)jks_read(p, n + JKS_SEAL, "", "key-password", &key, certs);
    (void)truststore_read(p, n + JKS_SEAL, NULL, certs);
    EVP_PKEY_free(key);
    sk_X509_pop_free(certs, X509_free);
    free(p);
    return 0;
}
