// A partition that is or was tiered keeps its local state of tiered storage in the file sluice.tier. That has two slots of
// TIER_FILE_SLOT bytes, which are overwritten in turn: a torn write leaves the other, and a full disk does
// not stop retention. A slot, big-endian, with zeros behind it:
//
//    0  8  magic "SLUICETS"
//    8  2  version, 1
//   10  2  1 if a gap is due, else 0. Releases up to 0.9.0 ignore it, so the CRC leaves it out
//   12  4  CRC-32C of bytes 16 to 39
//   16  8  sequence; the slot is number sequence mod 2, and the higher one counts
//   24  8  log start offset
//   32  4  epoch
//   36  4  flags: 1 remote, 2 halted
//
// Pure; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_TIER_FILE_H
#define SLUICE_ENGINE_LOG_FORMAT_TIER_FILE_H

#include "engine/base/err.h"
#include "engine/base/file_names.h"

enum { TIER_FILE_SLOT = 4096, TIER_FILE_BYTES = 2 * TIER_FILE_SLOT };

struct tier_file {
    uint64_t sequence; // rises with each write, and selects the slot
    int64_t log_start; // the log start offset, including records that are only in the remote store
    // A leader epoch. Keys in the remote store with a higher epoch are not of this log's history, as after a restore from a backup
    // (T13). In a cluster that holds only when `halted`. Otherwise this is the last epoch whose records a *mark*, which is the store's note
    // of a log start, may expire without further evidence (T22).
    int32_t epoch;
    // The first local offset may lie above the log start. While this is false, the higher of the two counts as both.
    bool remote;
    bool halted; // only in a cluster: a key above `epoch` was found, so nothing is uploaded or deleted
    // The log was empty and continues from the remote store, and the filler batch that skips the lost offsets is not durable yet (T11).
    bool gap_due;
};

SL_EXTERN_C_BEGIN

void tier_file_encode(const struct tier_file *f, uint8_t slot[TIER_FILE_SLOT]);
// Decodes the `n` bytes of the whole file. Returns 0, -EBADMSG if no slot is valid, or -EPROTONOSUPPORT if a newer release wrote one.
int tier_file_decode(const uint8_t *p, size_t n, struct tier_file *out);

SL_EXTERN_C_END

#endif
