// An answer of ZooKeeper's: the first byte says what was asked for, the rest is the message.
#include "tools/zookeeper/import/wire.h"

#include <stdint.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { XID = 1 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena a;
    struct zk_names names;
    const char *text;
    size_t n, sum = 0;
    arena_init(&a, 0);
    if (size && data[0] % 2) {
        if (!zk_read_data(data + 1, size - 1, XID, &a, &text, &n))
            SL_ASSERT(n < size && text[n] == '\0');
    } else if (size && !zk_read_children(data + 1, size - 1, XID, &a, &names)) {
        for (uint32_t i = 0; i < names.n; i++)
            sum += strlen(names.v[i]);
        SL_ASSERT(sum < size);
    }
    arena_free(&a);
    return 0;
}
