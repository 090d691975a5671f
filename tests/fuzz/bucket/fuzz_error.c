// Error responses. Only a 404 with NoSuchKey means that an object is absent, and a message is one printable line without the secret.
#include "engine/bucket/s3.h"

#include <errno.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct s3_address address = {.region = "us-east-1"};
    static const int statuses[] = {301, 307, 400, 403, 404, 407, 416, 500, 503};
    struct bucket_why why;
    struct s3_error e;
    SL_ASSERT(!xml_load(&why));
    s3_parse_error((const char *)data, size, &e);
    s3_error_hide(&e, "the-s3cret");
    for (size_t i = 0; i < SL_ARRAY_LEN(statuses); i++) {
        enum s3_verdict verdict;
        int rc = s3_judge(&address, JOB_GET, statuses[i], &e, &verdict, &why);
        SL_ASSERT(rc < 0 && (rc == -ENOENT) == (statuses[i] == 404 && !strcmp(e.code, "NoSuchKey")));
        SL_ASSERT(*why.text && !strstr(why.text, "the-s3cret"));
        for (const char *c = why.text; *c; c++)
            SL_ASSERT(*c >= ' ' && *c <= '~');
    }
    return 0;
}
