// A line of sluice.tier.holds: whatever is accepted names a topic that is safe in a key of the store.
#include <stdlib.h>
#include <string.h>

#include "engine/log/tier_holds.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    struct tier_hold hold;
    char *line = strndup((const char *)data, n);
    if (line && tier_hold_parse(line, &hold))
        SL_ASSERT(*hold.topic && !strchr(hold.topic, '/') && hold.partition >= -1 && hold.epoch >= -1 &&
                  !hold.open);
    free(line);
    return 0;
}
