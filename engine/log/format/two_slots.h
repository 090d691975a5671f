// A two-slot file is overwritten in place, one slot at a time, so a torn write leaves the previous state and
// a full disk does not prevent the write. Each state has a sequence number, which selects its slot.
// sluice.tier (tier_file.h) and sluice.tail (engine/raft/tail.c) are such files.
#ifndef SLUICE_ENGINE_LOG_FORMAT_TWO_SLOTS_H
#define SLUICE_ENGINE_LOG_FORMAT_TWO_SLOTS_H

#include <errno.h>
#include <stddef.h>
#include <stdint.h>

// Returns the position in the file, in bytes, of the slot for a state.
static inline size_t two_slots_position(uint64_t sequence, size_t slot_bytes)
{
    return (size_t)(sequence % 2) * slot_bytes;
}

// Returns the slot with the current state, 0 or 1, from the results of decoding both. A slot's sequence number counts only if its result is
// 0. Returns -EBADMSG if neither slot is valid, and -EPROTONOSUPPORT if a newer release wrote either.
static inline int two_slots_current(int rc0, uint64_t sequence0, int rc1, uint64_t sequence1)
{
    if (rc0 == -EPROTONOSUPPORT || rc1 == -EPROTONOSUPPORT)
        return -EPROTONOSUPPORT;
    if (rc0 && rc1)
        return -EBADMSG;
    return !rc1 && (rc0 || sequence1 > sequence0);
}

#endif
