// PEM files: whatever they contain is read or counted as damaged, alike in a keystore and a truststore.
#include "engine/auth/keystore_formats.h"
#include "engine/base/err.h"

#include <openssl/err.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct keystore_content keys = {0}, anchors = {.trust = true};
    if (!size)
        return 0;
    (void)pem_read(data, size, &keys);
    (void)pem_read(data, size, &anchors);
    SL_ASSERT(sk_X509_num(keys.certs) == sk_X509_num(anchors.certs) && keys.damaged == anchors.damaged);
    keystore_content_free(&keys);
    keystore_content_free(&anchors);
    ERR_clear_error();
    return 0;
}
