// Any bytes as a client's regular expression. The scan stays within its buffer, and only adds the P of named groups.
#include <stdlib.h>

#include "engine/coord/modern/regex.h"
#include "engine/coord/modern/regex_scan.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const char *pattern = (const char *)data, *why;
    char *out = malloc(REGEX_SCAN_GROWTH * size + 1);
    ssize_t ascii = regex_scan(pattern, size, true, out), n = regex_scan(pattern, size, false, out);
    SL_ASSERT((ascii < 0) == (n < 0));
    size_t at = 0;
    for (ssize_t i = 0; i < n; i++) {
        bool copied = at < size && out[i] == pattern[at];
        SL_ASSERT(copied || out[i] == 'P');
        at += copied;
    }
    SL_ASSERT(n < 0 || at == size);
    free(out);
    struct cg_regex *re = cg_regex_compile_for_topics(pattern, size, &why);
    if (re)
        cg_regex_matches(re, "orders.eu", 9);
    cg_regex_free(re);
    return 0;
}
