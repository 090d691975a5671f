// sluice.scrub: whatever its slots hold, a position that is accepted is usable, and is stored without a change.
#include "engine/log/format/scrub_file.h"

#include <string.h>

enum { SLOTS = 4 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static uint8_t file[SLOTS * SCRUB_SLOT];
    struct scrub_mark m, again;
    size_t slots = SL_MIN(size / sizeof(m), (size_t)SLOTS);
    (void)scrub_file_resume(data, size, 0, 1, &m);
    for (size_t i = 0; i < slots; i++) {
        memcpy(&m, data + i * sizeof(m), sizeof(m));
        scrub_file_encode(&m, file + i * SCRUB_SLOT);
    }
    if (!scrub_file_resume(file, slots * SCRUB_SLOT, 1, 2, &m))
        return 0;
    SL_ASSERT(m.shards == 2 && m.covered_ms <= m.began_ms && m.at.pos >= 0);
    scrub_file_encode(&m, file);
    SL_ASSERT(scrub_file_resume(file, SCRUB_SLOT, 0, 2, &again) && !memcmp(&m, &again, sizeof(m)));
    return 0;
}
