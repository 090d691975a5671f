// Finds the sound batches in a file that may be damaged, short or missing. Fibers.
#ifndef SLUICE_ENGINE_META_STANDALONE_BATCH_SEARCH_PRIVATE_H
#define SLUICE_ENGINE_META_STANDALONE_BATCH_SEARCH_PRIVATE_H

#include "engine/batch/batch.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/store.h"

// Zeroed at first.
struct batch_search {
    int64_t base;                      // the file's first offset
    const struct store_entry *entries; // the bytes of those in this segment replace the file's
    uint32_t entries_n;
    uint64_t size;   // the file's length, unless the caller knows better
    uint64_t pos;    // where the search continues; the caller may set it
    bool unreadable; // some block could not be read, and counted as zeros

    io_file file;
    uint8_t *window;
    uint64_t window_pos;
    size_t window_len;
};

int batch_search_open(struct batch_search *x, const char *path); // 0 or -errno; close it in either case
void batch_search_close(struct batch_search *x);
// 1: the next batch whose CRC matches, valid until the next call; it ends at x->pos. 0: there is none. Or -errno.
int batch_search_next(struct batch_search *x, const uint8_t **p, struct batch_info *b);

#endif
