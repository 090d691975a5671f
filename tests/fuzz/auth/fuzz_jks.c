// Java key stores with a seal that holds: whatever they contain is read, or refused.
#include "tests/unit/auth/jks_seal.h"

#include "engine/auth/keystore_formats.h"

#include <openssl/err.h>
#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const uint8_t magic[] = {0xfe, 0xed, 0xfe, 0xed};
    size_t n = sizeof(magic) + size;
    uint8_t *p = malloc(n + JKS_SEAL);
    struct keystore_content keys = {.key_password = "key-password"}, anchors = {.trust = true};
    if (!p)
        abort();
    memcpy(p, magic, sizeof(magic));
    if (size)
        memcpy(p + sizeof(magic), data, size);
    jks_seal(p, n);
    (void)jks_read(p, n + JKS_SEAL, &keys);
    (void)jks_read(p, n + JKS_SEAL, &anchors);
    keystore_content_free(&keys);
    keystore_content_free(&anchors);
    ERR_clear_error();
    free(p);
    return 0;
}
