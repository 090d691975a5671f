// Computes how much disk space a segment may allocate in one step, ahead of its records (preallocation.h). All logs share a sixteenth of
// the free space equally. That alone would slow one busy log down beside thousands of quiet ones. So a log may instead take what it writes
// in a second, up to a 1,024th of the free space.
#include "engine/log/segment/preallocation.h"

#include "engine/base/err.h"
#include "engine/base/time_units.h"
#include "engine/io/io.h"

enum { ALL_LOGS_SHARE = 16, BUSY_LOG_SHARE = 1024 }; // the free space is divided by these

uint32_t preallocation_limit(const struct preallocation *p)
{
    uint64_t share = p->free_bytes / ALL_LOGS_SHARE / p->logs;
    uint64_t per_second = p->last_bytes * SECOND / SL_MAX(p->last_ns, MS);
    uint64_t bytes = SL_MAX(share, SL_MIN(per_second, p->free_bytes / BUSY_LOG_SHARE));
    bytes = SL_MIN(SL_MAX(bytes, (uint64_t)PREALLOCATION_MIN), (uint64_t)PREALLOCATION_MAX);
    return SL_ALIGN_DOWN((uint32_t)bytes, (uint32_t)IO_BLOCK);
}
