// The state of a cache ring, shared by cache_ring.c (space and writes) and cache_ring_file.c (creating and removing files). The ring keeps
// a copy of write.caching batches in the page cache until they are durable (cache_ring.h). A *position* counts all bytes that the ring has
// ever taken, and a *hold* keeps the space of batches that are not durable yet from being overwritten.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_PRIVATE_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_PRIVATE_H

#include "engine/log/journal/cache_ring.h"

enum { RING_IOV_MAX = 1024 }; // IOV_MAX of Linux

struct ring_file {
    struct cache_ring *ring; // NULL: this slot of cache_ring.files is free
    io_file handle;          // negative: not open yet, or the open has failed
    uint64_t number;         // in the file's name; counts from 0
    uint64_t begin, end;     // the ring positions that the file covers; `end` is set when it is replaced
    uint32_t writes;         // writes to this file that are queued or in flight
    bool broken;             // the open or a write has failed, so the file's queued writes are dropped
};

struct cache_ring {
    struct reactor *r;
    struct cache_ring_config cfg; // with the default filled in, and `bytes` aligned to RING_ALIGN
    // names the directory, the run and the shard, for file names and entries
    const struct journal_config *journal;
    struct store *store;           // the log directory: whether it has failed, or is short of space
    struct cache_ring_owner owner; // the shard's callbacks
    struct fiber_cond changed; // broadcast when space is freed, a write ends, or a file is switched or closed
    struct ring_file files[2]; // the current file, and its predecessor or successor
    struct ring_file *current; // the file that takes new entries; NULL: the next batch creates one
    uint64_t files_made;       // the number for the next file
    uint64_t head;             // ring position of the next entry
    struct list_node holds;    // the holds of all logs, by position; the first is the ring's tail
    uint64_t reported;         // held bytes, as last reported to the gauge
    // `writes`: the queued writes, oldest first; only the first can be in flight. `spare_writes`: up to two, kept for reuse.
    struct list_node writes, spare_writes;
    // `writes_made`: the number of the newest write. `queued_bytes`: the bytes of all entries in `writes`.
    uint64_t writes_made, queued_bytes;
    // bytes of the logs' memory that `writes` keep allocated, because they write batches from there without a copy
    uint64_t pinned;
    uint64_t wanted; // bytes of the largest entry that waits for room; 0: none waits
    // monotonic ns before which the ring takes no batch after an error; UINT64_MAX: never again
    uint64_t rests_until;
    uint64_t waits_since; // monotonic ns at which the first of `writes` became the first
    // `flying`: `op` is in flight. `stalled`: the first write has taken too long, so no batch is taken until it ends. `closing`:
    // cache_ring_close was called.
    bool flying, stalled, closing;
    struct timer stall;             // checks whether the first write has stalled
    struct ready notify;            // runs owner.changed from the event loop
    struct io_op op;                // the write in flight
    struct iovec iov[RING_IOV_MAX]; // the buffers of `op`
};

// Returns the position of the oldest hold, or `head` if nothing is held.
uint64_t cache_ring_tail(const struct cache_ring *ring);
// Handles a file that could not be opened or written; `err` is -errno. After a shortage the ring pauses for cfg.file_ms. Any other error
// stops it for good, and is reported to owner.failed.
void cache_ring_break(struct ring_file *f, int err);
void cache_ring_free_spares(struct cache_ring *ring);

// Whether a slot for a file is free.
bool ring_file_can_begin(const struct cache_ring *ring);
// Starts a fiber that creates the next file. Requires ring_file_can_begin. The file becomes the current one at once if there is none, and
// otherwise when it is open.
void ring_file_begin(struct cache_ring *ring);
// Makes `next`, which may be NULL, the current file, and notifies the owner.
void ring_file_switch(struct cache_ring *ring, struct ring_file *next);

#endif
