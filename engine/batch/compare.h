// Whether a stored batch has the records of one that a producer sent: the same keys, values and headers at the same offset deltas.
// Timestamps and codecs may differ, because clients, brokers and compaction change them. Pure; any thread.
#ifndef SLUICE_ENGINE_BATCH_COMPARE_H
#define SLUICE_ENGINE_BATCH_COMPARE_H

#include "engine/batch/batch.h"

enum batch_match {
    BATCH_DIFFERS, // also if a record is malformed
    BATCH_SUBSET,  // some records or all are missing, as after compaction; the others are equal
    BATCH_EQUAL,
};

struct batch_comparison {
    const uint8_t *stored, *sent; // whole v2 batches, borrowed
    uint64_t memory_max;          // bytes that the decompression of each may take; 0: any
    int (*pause)(void *arg);      // called for every 64 KiB of records; a negative result ends the comparison
    void *arg;
};

// Returns an enum batch_match; -EFBIG beyond memory_max; -ENOMEM; or the error of `pause`.
int batch_compare(const struct batch_comparison *c);

#endif
