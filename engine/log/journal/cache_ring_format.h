// The file format of a cache ring, which keeps a copy of write.caching batches in the page cache (cache_ring.h). No I/O; any thread. The
// *run id* (`life`) is the random id that the broker chose for this log directory at its start.
//
// A file <life8>-s<shard>-r<n>.ring in the journal directory has no header. Entries begin at multiples of 8, and overwrite those of
// the ring's previous lap, so each is found by its marker and verified alone. Little-endian:
//   0  8B   marker: the last 8 bytes of the run id, which no client knows
//   8  u32  crc32c, seeded with the run id: over bytes 12 to 72, the head, and the batch up to where its own CRC begins to count
//   12 u32  bytes of the batch
//   16 16B  topic id
//   32 i32  partition
//   36 u32  incarnation of the log
//   40 i64  segment base offset
//   48 u32  position in the segment
//   52 u32  bytes of the head: position % 4096, or 0 if it is left out
//   56 i64  the log's end offset before this batch
//   64 u32  the journal's open generation
//   68 u32  the journal's resets so far (journal_resets)
//   72      the head, which is what the segment's block has before the batch; the batch; zeros up to a multiple of 8
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_FORMAT_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_FORMAT_H

#include "engine/base/uuid.h"

#include <stddef.h>
#include <stdint.h>

enum { RING_ENTRY_HEADER = 72, RING_ALIGN = 8, RING_MARKER_BYTES = 8 };
#define RING_FILE_SUFFIX ".ring"

// One entry, decoded. It describes one batch and the place of that batch in its log.
struct ring_entry {
    struct sl_uuid topic_id;
    int32_t partition;
    uint32_t incarnation;               // of the log: the number of its fences (journal.h)
    int64_t segment_base, previous_end; // the segment's base offset; the log's end offset before this batch
    // The batch's position in the segment, in bytes; the generation of the journal file then in use; and the number of truncations,
    // deletions and moves that the shard had journalled. Replay uses the last two to drop outdated entries.
    uint32_t position, generation, resets;
    uint32_t head_bytes, bytes;  // lengths of `head` and `batch`
    const uint8_t *head, *batch; // `head`: the bytes before the batch in its 4 KiB block of the segment
};

static inline const uint8_t *ring_marker(const struct sl_uuid *life)
{
    return life->b + sizeof(life->b) - RING_MARKER_BYTES;
}

static inline uint64_t ring_entry_size(uint32_t head_bytes, uint32_t bytes)
{
    return ((uint64_t)RING_ENTRY_HEADER + head_bytes + bytes + RING_ALIGN - 1) / RING_ALIGN * RING_ALIGN;
}

// Writes the whole entry to `out`, which must have room for ring_entry_size bytes.
void ring_entry_encode(const struct ring_entry *e, const struct sl_uuid *life, uint8_t *out);
// Writes only the header and the head, for a caller that supplies the batch and the padding itself. Returns the bytes written.
size_t ring_entry_encode_front(const struct ring_entry *e, const struct sl_uuid *life, uint8_t *out);
// Looks for an entry of the run `life` in the `n` bytes at `p`. Returns:
//   - 0 if no valid entry begins there;
//   - up to `n`: the size of the entry, which is verified with its batch; `e` then points into `p`;
//   - more than `n`: the caller has to try again with at least so many bytes.
uint64_t ring_entry_decode(struct ring_entry *e, const struct sl_uuid *life, const uint8_t *p, size_t n);

// The path of a ring's file in the journal directory `dir`.
void ring_file_path(const char *dir, const struct sl_uuid *life, uint32_t shard, uint64_t number, char *out,
                    size_t cap);

#endif
