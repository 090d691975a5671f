// Temporary credentials, as XML and as JSON. What is accepted cannot add a line to a request.
#include "engine/bucket/s3.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct s3_keys k;
    struct bucket_why why;
    int64_t expires;
    SL_ASSERT(!xml_load(&why));
    for (int xml = 0; xml < 2; xml++)
        if (s3_parse_keys((const char *)data, size, xml, &k, &expires))
            SL_ASSERT(*k.id && *k.secret && !strpbrk(k.id, "\r\n") && !strpbrk(k.token, "\r\n") &&
                      expires >= 0 && expires < INT64_MAX / 2000);
    return 0;
}
