// Reads the files that a shard's cache ring has left (cache_ring_format.h). Fibers.
//
// The reads are buffered: after a kill the bytes are only in the page cache. After a power failure any of their blocks may be missing, of
// an earlier lap, or unreadable. None of that is an error, because nothing that was synced depends on a ring.
// But a disk of which nothing can be read may only be away for a while,
// and after a kill the ring holds acknowledged records: that is -EIO (S20).
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_READ_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_READ_H

#include "engine/base/path_sizes.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/cache_ring_format.h"

// Whole blocks of one file.
struct ring_range {
    uint64_t number;
    uint32_t from, to;
};

struct ring_reader {
    // in
    const char *dir; // the journal directory
    const struct sl_uuid *life;
    uint32_t shard;
    // The rest is zero at first.
    char path[SL_PATH_BYTES]; // of the last file that was tried
    uint64_t *numbers;        // of the files, ascending, after ring_reader_list
    uint32_t numbers_n, numbers_cap;
    struct ring_range *needed; // ring_reader_need
    uint32_t needed_n, needed_cap;
    uint32_t unreadable, rewritten; // blocks
    bool is_open;
    io_file handle;
    uint64_t number; // of the open file
    uint8_t *buf;
    size_t buf_cap;
    uint64_t *holes; // the numbers of the unreadable blocks in `buf`, ascending
    uint32_t holes_n, holes_cap;
};

// The entry lies at byte `at` of the file `rd->number`. A result other than 0 ends the scan.
typedef int (*ring_entry_fn)(void *arg, const struct ring_entry *e, uint32_t at);

// Each returns 0 or -errno.
int ring_reader_list(struct ring_reader *rd);
// Calls `fn` with each entry that lies in readable blocks and verifies, file by file. It reads `window` bytes at a time, or a larger entry.
int ring_reader_scan(struct ring_reader *rd, size_t window, ring_entry_fn fn, void *arg);
// An entry that a scan has found; it is valid until the next call. -EIO: it cannot be read, or does not verify any more.
int ring_reader_get(struct ring_reader *rd, uint64_t number, uint32_t at, uint32_t size,
                    struct ring_entry *e);
// During a scan: the entry of `size` bytes that it has just found is to be made durable.
int ring_reader_need(struct ring_reader *rd, uint32_t at, uint32_t size);
// Makes the needed entries durable, with the names of their files. After a failed write-back the kernel keeps the pages, takes them for
// clean, and reports that to one sync, perhaps an earlier start's. So the blocks are compared with the disk, `window` bytes at a time, and
// those that differ are written again. The others are not: a power failure could tear what an earlier start has relied on (S5).
int ring_reader_sync(struct ring_reader *rd, size_t window);
void ring_reader_close(struct ring_reader *rd);

#endif
