// A new segment can *reuse* the file of a deleted one, whose old batches then lie behind the new ones. This header has the *marker* that
// identifies such a segment, and the rule that keeps an old batch from being taken for a new one (S19).
//
// The file <base>.reused.deleted lies beside <base>.log for as long as that may hold old bytes. It has 12 bytes, big-endian:
//
//   0  int64   the largest timestamp of the batches that the file held before, in ms
//   8  uint32  CRC32C of the bytes before
//
// Offsets alone prove nothing: they are outside of a batch's CRC, so a write that ends inside a header can join a new offset to an old
// batch. The timestamp is inside the CRC.
//
// No I/O of its own; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_REUSE_MARKER_H
#define SLUICE_ENGINE_LOG_FORMAT_REUSE_MARKER_H

#include "engine/batch/batch.h"

enum { REUSE_MARKER_BYTES = 12 };

// `dir`: the partition's directory; `base`: the segment's base offset.
void reuse_marker_path(char *out, size_t cap, const char *dir, int64_t base);
// Returns the base offset in a marker's file name, or -1 if `name` is not that of a marker.
int64_t reuse_marker_base(const char *name);
void reuse_marker_encode(uint8_t out[REUSE_MARKER_BYTES], int64_t old_ms);
// Returns the timestamp, or INT64_MIN if the marker is damaged. Then only offsets are compared.
int64_t reuse_marker_parse(const uint8_t *p, size_t n);

// Whether a batch that lies where offset `next` is due was written since the file was reused. `old_ms` is the marker's timestamp.
bool reuse_batch_is_new(const struct batch_info *b, int64_t next, int64_t old_ms);

struct reused_file {
    int64_t base, old_ms; // the segment's base offset; the marker's timestamp
    uint64_t bytes;       // the file's length
    // Reads all `n` bytes at `position`, and returns 0 or -errno.
    int (*read)(void *arg, void *to, uint32_t n, uint64_t position);
    void *arg;
};
// Reads the file's new batches, with one at a time in memory. A wrong CRC among them does not end the search. Returns the position after
// the last valid batch, or -errno.
int64_t reused_file_end(const struct reused_file *f);

#endif
