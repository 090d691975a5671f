// What cache_ring.c (space and writes) and cache_ring_file.c (making and removing files) share.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_PRIVATE_H
#define SLUICE_ENGINE_LOG_JOURNAL_CACHE_RING_PRIVATE_H

#include "engine/log/journal/cache_ring.h"

enum { RING_IOV_MAX = 1024 }; // IOV_MAX of Linux

struct ring_file {
    struct cache_ring *ring; // NULL: the slot is free
    io_file handle;          // -1: not open yet
    uint64_t number;
    uint64_t begin, end; // positions; `end` is set when it is replaced
    uint32_t writes;     // that are queued or in flight
    bool broken;         // they are dropped
};

struct cache_ring {
    struct reactor *r;
    struct cache_ring_config cfg;
    const struct journal_config *journal;
    struct store *store;
    struct cache_ring_owner owner;
    struct fiber_cond changed;
    struct ring_file files[2];
    struct ring_file *current; // takes new entries; NULL: the next batch makes one
    uint64_t files_made;
    uint64_t head;          // position of the next entry
    struct list_node holds; // of all streams, by position
    uint64_t reported;      // held bytes, as the gauge has them
    struct list_node writes, spare_writes;
    uint64_t writes_made, queued_bytes;
    uint64_t pinned;      // bytes of memory that the loans of all `writes` keep allocated
    uint64_t wanted;      // bytes of the largest entry that waits for room; 0: none does
    uint64_t rests_until; // monotonic ns: after a shortage it takes no batch before
    uint64_t waits_since; // monotonic ns: since when the first of `writes` has been that
    bool flying, stalled, closing;
    struct timer stall;
    struct ready notify;
    struct io_op op;
    struct iovec iov[RING_IOV_MAX]; // of `op`
};

// The position of the oldest hold, or `head`.
uint64_t cache_ring_tail(const struct cache_ring *ring);
// The file could not be opened or written. After a shortage the ring rests; any other error is the owner's.
void cache_ring_break(struct ring_file *f, int err);
void cache_ring_free_spares(struct cache_ring *ring);

// Whether a slot for a file is free.
bool ring_file_can_begin(const struct cache_ring *ring);
// Requires that. The file is opened in a fiber. It is the current one at once if there is none, and otherwise when it is open.
void ring_file_begin(struct cache_ring *ring);
// New entries go to `next`, which may be NULL.
void ring_file_switch(struct cache_ring *ring, struct ring_file *next);

#endif
