// The marker of a segment in a reused file, and the rule that separates its batches from the deleted ones behind them (S19).
//
// The file <base>.reused.deleted lies beside <base>.log for as long as that may hold old bytes. It has 12 bytes, big-endian:
//
//   0  int64   the largest timestamp of the batches that the file held before, in ms
//   8  uint32  CRC32C of the bytes before
//
// Offsets alone prove nothing: they are outside of a batch's CRC, so a write that ends inside a header can join a new offset to an old
// batch. The timestamp is inside.
//
// No I/O of its own; any thread.
#ifndef SLUICE_ENGINE_LOG_FORMAT_REUSE_MARKER_H
#define SLUICE_ENGINE_LOG_FORMAT_REUSE_MARKER_H

#include "engine/batch/batch.h"

enum { REUSE_MARKER_BYTES = 12 };

// `dir`: the partition's directory; `base`: the segment's base offset.
void reuse_marker_path(char *out, size_t cap, const char *dir, int64_t base);
// The base offset in the name of a marker; -1: it is another file.
int64_t reuse_marker_base(const char *name);
void reuse_marker_encode(uint8_t out[REUSE_MARKER_BYTES], int64_t old_ms);
// Returns the timestamp, or INT64_MIN if the marker is damaged. Then only offsets are compared.
int64_t reuse_marker_parse(const uint8_t *p, size_t n);

// Whether a batch that lies where offset `next` is due was written since the file was reused.
bool reuse_batch_is_new(const struct batch_info *b, int64_t next, int64_t old_ms);

struct reused_file {
    int64_t base, old_ms;
    uint64_t bytes;
    int (*read)(void *arg, void *to, uint32_t n, uint64_t position); // all `n` bytes: 0 or -errno
    void *arg;
};
// Reads the file's new batches, one at a time in memory. A wrong CRC among them does not end the search. Returns the position
// behind the last valid one, or -errno.
int64_t reused_file_end(const struct reused_file *f);

#endif
