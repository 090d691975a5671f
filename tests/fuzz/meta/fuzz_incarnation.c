// sluice.incarnation: whatever is taken for one fits its line.
#include <stdlib.h>
#include <string.h>

#include "engine/meta/node/incarnation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct incarnation x;
    char again[INCARNATION_TEXT_MAX], *text = strndup((const char *)data, n);
    if (text && !incarnation_parse(text, &x))
        SL_ASSERT(incarnation_print(&x, again) == strlen(text));
    free(text);
    return 0;
}
