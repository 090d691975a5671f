// Decides whether the local log and a block of a remote object have different records at the same offset. That proves that the object is
// of another history, as after a restore from a backup, and must not replace local segments (T21).
//
// Corruption, compaction and the conversion of old messages change the bytes too. So only two intact batches that are still as their
// producers wrote them count as evidence. Pure; any thread.
#ifndef SLUICE_ENGINE_LOG_TIER_DIFFER_H
#define SLUICE_ENGINE_LOG_TIER_DIFFER_H

#include <stdint.h>

// `n` bytes of the local log, from the beginning of a batch on. They may be corrupt, and may end inside a batch.
struct local_batches {
    const uint8_t *p;
    uint32_t n;
    int64_t log_end; // the log end offset if the bytes reach the end of the log; otherwise -1
};

// `block` holds whole batches whose CRC the caller has checked. `breathe` is called between the slices of a decompression, so that the
// caller can yield. Returns 1 if some offset has different records, 0 if no difference is proven, or -ENOMEM.
int batches_differ(const struct local_batches *x, const uint8_t *block, uint32_t bytes,
                   void (*breathe)(void));

#endif
