// Reads, at startup after a crash, the files that a shard's cache ring has left. They hold copies of write.caching batches that may not
// have become durable (cache_ring_format.h). A caller lists the files, scans them, syncs what it needs, and then gets single entries. All
// functions run in a fiber.
//
// The reads are buffered, because after a kill the bytes are only in the page cache. After a power failure any block may be missing, stale
// or unreadable. None of that is an error, because nothing that was synced depends on a ring. But if nothing at all can be read, the disk
// may only be away for a while, and the ring may hold acknowledged records. The result is then -EIO (S20).
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_READ_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_READ_H

#include "engine/base/path_sizes.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/cache_ring_format.h"

// Whole blocks of one file.
struct ring_range {
    uint64_t number;   // of the file
    uint32_t from, to; // bytes into the file; `to` is exclusive
};

struct ring_reader {
    // The caller sets the first three fields.
    const char *dir;            // the journal directory
    const struct sl_uuid *life; // the id of the run that wrote the files
    uint32_t shard;
    // The rest is zero at first.
    char path[SL_PATH_BYTES]; // the file or directory that was tried last, for error messages
    uint64_t *numbers;        // of the files, ascending, after ring_reader_list
    uint32_t numbers_n, numbers_cap;
    struct ring_range *needed; // what ring_reader_sync has to make durable
    uint32_t needed_n, needed_cap;
    uint32_t unreadable, rewritten; // totals of blocks that could not be read, and that the sync wrote again
    bool is_open;                   // `handle` is valid
    io_file handle;
    uint64_t number; // of the open file
    uint8_t *buf;    // the bytes that were read last
    size_t buf_cap;
    uint64_t *holes; // the numbers of the unreadable blocks in `buf`, ascending
    uint32_t holes_n, holes_cap;
};

// Called for the entry at byte `at` of the file with rd->number. A result other than 0 ends the scan, which returns that result.
typedef int (*ring_entry_fn)(void *arg, const struct ring_entry *e, uint32_t at);

// Finds the ring's files. This and the following functions return 0 or -errno.
int ring_reader_list(struct ring_reader *rd);
// Calls `fn` with each entry that lies in readable blocks and verifies, file by file. It reads `window` bytes at a time, or a larger entry.
int ring_reader_scan(struct ring_reader *rd, size_t window, ring_entry_fn fn, void *arg);
// Reads an entry again that a scan has found; *e is valid until the next call. Returns -EIO if the entry cannot be read, or does not verify
// any more.
int ring_reader_get(struct ring_reader *rd, uint64_t number, uint32_t at, uint32_t size,
                    struct ring_entry *e);
// Call during a scan, to have ring_reader_sync make the entry durable that the scan has just found.
int ring_reader_need(struct ring_reader *rd, uint32_t at, uint32_t size);
// Makes the needed entries durable, with the names of their files. A sync alone is not enough: after a failed write-back the kernel keeps
// the pages, marks them clean, and reports the error to only one sync, perhaps an earlier start's. So the blocks are compared with the
// disk, in about `window` bytes of memory, and only those that differ are written again. A power failure while rewriting the others could
// tear bytes that an earlier start has relied on (S5).
int ring_reader_sync(struct ring_reader *rd, size_t window);
void ring_reader_close(struct ring_reader *rd);

#endif
