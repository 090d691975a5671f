// Finds the intact batches in a metadata segment or snapshot that may be corrupt, short or missing. It skips whatever is not a batch with
// a valid CRC; the caller sees from `pos` that bytes were skipped. The functions run in fibers, and change no file.
#ifndef SLUICE_ENGINE_META_STANDALONE_BATCH_SEARCH_PRIVATE_H
#define SLUICE_ENGINE_META_STANDALONE_BATCH_SEARCH_PRIVATE_H

#include "engine/batch/batch.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/store.h"

// The caller zeroes it, and may set `base` and the entries before batch_search_open.
struct batch_search {
    int64_t base;                      // the file's base offset; batches below it are skipped
    const struct store_entry *entries; // journal entries; those of this segment replace the file's bytes
    uint32_t entries_n;
    uint64_t size;   // the file's length in bytes; the caller may set it after opening
    uint64_t pos;    // the byte at which the search continues; the caller may set it
    bool unreadable; // some block could not be read, and was taken as zeros

    io_file file;    // negative if the file is missing
    uint8_t *window; // window_len bytes of the file, from byte window_pos on
    uint64_t window_pos;
    size_t window_len;
};

// Returns 0 or -errno; a missing file counts as empty. Call batch_search_close in either case.
int batch_search_open(struct batch_search *x, const char *path);
void batch_search_close(struct batch_search *x);
// Finds the next batch whose CRC matches. Returns 1, and the batch at *p ends at x->pos and is valid until the next call; 0 if there is
// none; or -errno.
int batch_search_next(struct batch_search *x, const uint8_t **p, struct batch_info *b);

#endif
