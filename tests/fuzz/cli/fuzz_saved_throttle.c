// The key of a dynamic config in which a throttle is saved.
#include <string.h>

#include "engine/base/must.h"
#include "tools/cli/commands/throttle.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct saved_throttle s;
    char *key = must_calloc(size + 1, 1);
    if (size)
        memcpy(key, data, size);
    if (throttle_parse_saved(key, &s))
        SL_ASSERT(*s.name && !strchr(s.name, '/') && strlen(s.name) + strlen(s.value) < size);
    free(key);
    return 0;
}
