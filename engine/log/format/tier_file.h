// A partition that is or was tiered has the file sluice.tier in its directory. It has two slots of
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
    uint64_t sequence;
    int64_t log_start;
    // Names in the store with a higher one are not of this log's history (T13). In a cluster that holds only when `halted`.
    // Otherwise it is the last epoch of records that marks may expire without further evidence (T22).
    int32_t epoch;
    bool remote; // the local start may lie above the log start. Until then, the higher of the two is both
    bool halted;
    bool gap_due; // it continues from the store, and the filler for the lost offsets is not durable yet (T11)
};

SL_EXTERN_C_BEGIN

void tier_file_encode(const struct tier_file *f, uint8_t slot[TIER_FILE_SLOT]);
// Of the whole file. 0; -EBADMSG: no slot is sound; -EPROTONOSUPPORT: a newer version wrote one.
int tier_file_decode(const uint8_t *p, size_t n, struct tier_file *out);

SL_EXTERN_C_END

#endif
