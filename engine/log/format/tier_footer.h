// In tiered storage, an object holds the batches with the offsets [BASE, END) of one partition, followed by this footer. The footer is
// their index, and has the state that a replica needs to continue the log at END. Big-endian:
//
//    0  8  magic "SLUICETF"
//    8  2  version, 1
//   10  2  zero
//   12  4  CRC-32C of everything from byte 16 on
//   16  8  BASE
//   24  8  END
//   32  4  bytes of the batches
//   36  4  partitions of the topic
//   40  8  log start offset at the upload
//   48  4  number of blocks
//   52  4  number of aborted transactions
//   56  4  number of epochs
//   60  4  bytes of the producer snapshot
//   64  4  bytes of the settings
//   68     blocks, 24 bytes each: 8 first offset, 4 position, 4 CRC-32C, 8 newest timestamp (-1: none)
//          aborted transactions that overlap [BASE, END), wherever their markers lie, as in txnindex.h
//          the epochs from the log start to END, as in epoch.h
//          the producer snapshot at END, as in producer_state.h
//          the topic's own settings: key, NUL, value, NUL, and so on
//
// A block is whole batches, and reaches to the next one's offset and position. The first has offset BASE and position 0.
// Pure; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_TIER_FOOTER_H
#define SLUICE_ENGINE_LOG_FORMAT_TIER_FOOTER_H

#include "engine/log/format/epoch.h"
#include "engine/log/format/tier_name.h"
#include "engine/log/format/txnindex.h"

enum {
    TIER_BLOCK_BYTES = 1 << 20, // of a block, unless it is a single larger batch
    TIER_FOOTER_HEADER = 68,
    TIER_FOOTER_MAX = 1 << 30,
};

struct tier_block {
    int64_t offset, newest_ms; // the block's first offset; its newest timestamp, or -1
    uint32_t position, crc;    // bytes into the object; CRC-32C of the block's bytes
};

// A decoded footer. All zeros is an empty one. It owns its arrays, which come from malloc.
struct tier_footer {
    int64_t base, end, log_start; // offsets: the object has [base, end); the log's start at the upload
    uint32_t bytes;               // of the batches
    int32_t partitions;           // of the topic
    struct tier_block *blocks;
    struct aborted_txn *aborted; // in the order of their markers
    uint32_t blocks_n, aborted_n;
    struct epoch_cache epochs; // leader epochs up to `end`
    uint8_t *producers;        // the producer snapshot at `end`
    char *settings;            // the topic's own settings, as NUL-terminated keys and values
    uint32_t producers_bytes, settings_bytes;
};

SL_EXTERN_C_BEGIN

// Appends the encoded footer to `out`. Returns 0, -ENOMEM, or -EFBIG if it exceeds TIER_FOOTER_MAX bytes.
int tier_footer_encode(const struct tier_footer *f, struct sbuf *out);
// `p` holds the o->footer_bytes after the batches of `o`. Returns 0; -EBADMSG if the footer is corrupt or belongs to another object;
// -EPROTONOSUPPORT if a newer release wrote it; or -ENOMEM. After an error `out` is empty.
int tier_footer_decode(const uint8_t *p, const struct tier_object *o, struct tier_footer *out);
void tier_footer_free(struct tier_footer *f);

// Where block `i` ends: as an offset, and as a position.
int64_t tier_block_end(const struct tier_footer *f, uint32_t i);
uint32_t tier_block_end_position(const struct tier_footer *f, uint32_t i);
// Returns the number of the block with `offset`, which is in [BASE, END). The footer must have blocks.
uint32_t tier_block_for(const struct tier_footer *f, int64_t offset);
// Whether the bytes at `p` match the CRC of block `i`.
bool tier_block_is_sound(const struct tier_footer *f, uint32_t i, const uint8_t *p);

SL_EXTERN_C_END

#endif
