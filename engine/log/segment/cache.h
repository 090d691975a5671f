// The read cache of a shard (S13): ranges of segments as they were read from disk.
//
// A file is divided into extents of one size. An entry holds whole blocks within one extent, and only those that were wanted,
// so a fetch of a few records from many partitions reads and pins little. File ids are never reused, so a position never means
// other bytes. What an entry holds was final when its read began: only bytes below its segment's mem_start are read.
//
//   absent ──want──► queued ──► reading ──► ready ──► (evicted, or its segment went)
//                      └─ dropped ─┘└─ failed: absent again; who waits is told
//
// Whoever wants what is queued or being read waits for that read: a region is read once however many want it.
//
// Reads in flight are bounded, and those that somebody waits for go first. Beside commits there are fewer, and they
// start when the I/O scheduler allows (engine/io/iosched.h).
//
// Eviction follows enum cache_class, oldest first, so a long scan takes the place of its own past only. An entry that a reader
// holds stays. The tail's memory is another pool's. While the machine is short of memory, the cache exceeds its reserve only
// for entries that are held or read ahead (engine/shard/pools.c).
//
// The cache has a reserve, and borrows more from a lender that all shards share (engine/base/lender.h). A reader that finds no
// memory and holds none may wait in a queue, with a ticket. It needs no fiber and no file meanwhile (cache_memory.c).
//
// One shard's; its reactor's thread only.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_CACHE_H
#define SLUICE_ENGINE_LOG_SEGMENT_CACHE_H

#include "engine/base/lender.h"
#include "engine/base/table.h"
#include "engine/io/iosched.h"
#include "engine/log/segment/extent.h"
#include "engine/log/segment/growth.h"

struct segment;
struct log_env;

struct cache_config {
    struct buf_pool *pool;        // its memory
    struct lender *lender;        // the pool's; may be NULL
    struct growth_budget *growth; // for batches that do not fit; may be NULL
    uint64_t limit;               // bytes of its reserve; 0: the pool's limit
    uint32_t extent_bytes;        // a power of two from 4 KiB to 2 MiB; lowered for a small pool
    uint32_t in_flight;           // reads at a time, at least 1
};

struct cache_key {
    uint64_t file_id, index;
};

// An extent that has entries.
struct cache_slot {
    struct cache_key key;
    UT_hash_handle hh;
    struct list_node entries;
};

enum cache_state { CACHE_QUEUED, CACHE_READING, CACHE_READY, CACHE_FAILED };
// Which eviction list it is, or will be, on.
enum cache_class {
    CACHE_ONCE,  // read through once
    CACHE_FRESH, // read in part
    CACHE_AHEAD, // read ahead, and not yet used
    CACHE_KEPT,  // read through again; half of the cache at most
    CACHE_CLASSES
};

struct cache_entry {
    struct extent e;         // first: who holds it knows this only. refs: holds of readers
    struct cache_slot *slot; // NULL: it is not in the table
    struct list_node of_slot;
    struct segment *seg; // NULL when it is not in the table any more, and not in flight
    struct list_node of_segment;
    struct list_node node; // queued: on its queue; ready and not held: on its class's list
    struct list_node all;
    struct list_node waiters;
    struct io_op op;
    uint32_t want, got; // bytes to read, and read
    uint32_t stuck;     // reads in a row that brought less than a block
    struct io_transfer transfer;
    int err;
    enum cache_state state;
    enum cache_class cls;
};

enum cache_rank {
    CACHE_IN_TURN,
    CACHE_MAY_PASS,  // it may be unable to wait: one such reader passes the queue for each that leaves it
    CACHE_GOES_FIRST // followers and coordinators, on which other requests depend
};
// A reader's claim to memory. It begins as zeros, and its owner sets the first two fields.
struct cache_ticket {
    enum cache_rank rank;
    struct ready resume;       // runs when the wait is over
    struct cache *promised_by; // `need` bytes are set aside there; NULL after a wait: it was given up
    struct list_node node;
    uint64_t need, since; // bytes; monotonic ns
    uint32_t tries;
};

struct cache {
    struct cache_config cfg;
    struct log_env *env;
    struct cache_slot *table;
    struct list_node classes[CACHE_CLASSES];
    struct list_node demand, ahead; // queues
    struct list_node all;
    struct growth growth;
    uint64_t own;               // bytes of its reserve without that growth
    uint64_t reserve, borrowed; // bytes
    uint64_t limit;             // the reserve, and all that it could have on loan when it last looked
    uint64_t fair_limit;        // the reserve and its share of the lender's, which the others give up for it
    uint64_t held;              // bytes of all entries
    uint64_t evictable[CACHE_CLASSES]; // bytes on each list
    uint64_t pinned;      // bytes of entries that readers hold, what is still to be read for them too
    uint64_t ahead_bytes; // bytes read ahead, or about to be, that nobody came for so far
    uint32_t flying;
    struct timer pause, loan_check, queue_check;
    struct lender_claim claim;
    struct list_node waiting;   // struct cache_ticket
    uint64_t promised;          // bytes, to tickets that have left the queue
    uint64_t used_at, moved_at; // monotonic ns: the last read, and when a ticket last got its memory
    uint64_t refused_since; // `since` of the last ticket that gave up; the resource monitor resets it to 0
    bool may_pass, stopping;
};

// NULL on lack of memory. `env` outlives it.
struct cache *cache_create(struct log_env *env, const struct cache_config *cfg);
// The shard stops: all waits are given up.
void cache_stop(struct cache *c);
// Frees all memory, held or in flight, after the io is gone and before the segments are. NULL is allowed.
void cache_destroy(struct cache *c);

// An entry with the byte at `pos` of `s`, held; it may end before `upto` (<= mem_start). If there is none, a read is started that
// ends at the block of `upto` at the latest. The file must be open, and the caller has entered the log. NULL on lack of memory.
struct cache_entry *cache_want(struct cache *c, struct segment *s, uint32_t pos, uint32_t upto);
// Whether a read that is wanted now would start without waiting for others, or for the I/O scheduler.
bool cache_reads_at_once(struct cache *c);
// Fiber. Waits until it was read. 0, or -EIO and others.
int cache_wait(struct cache_entry *e);
// The same entry if it is ready and reaches `upto`, held; NULL otherwise. No I/O.
struct cache_entry *cache_ready(struct cache *c, const struct segment *s, uint32_t pos, uint32_t upto);
// Whether all of the range is ready, in any number of entries.
bool cache_has(const struct cache *c, const struct segment *s, uint32_t pos, uint32_t upto);
// A reader read it through to its end.
void cache_passed(struct cache_entry *e);
// It is freed with its last hold, which the caller has.
void cache_discard(struct cache_entry *e);
// Drops a hold.
void cache_unhold(struct cache_entry *e);
// Starts reading from `pos` (< retained_start) to the end of its extent at most, which nobody waits for yet. Returns the position up to
// which it does, or 0: not now (memory is short, the log is being closed).
uint32_t cache_read_ahead(struct cache *c, struct segment *s, uint32_t pos);
// Whoever the extent of `pos` was read ahead for does not come.
void cache_not_wanted(struct cache *c, const struct segment *s, uint32_t pos);
// Its bytes are not to be found any more: the segment goes, or is cut. Who holds an entry keeps it.
void cache_forget(struct segment *s);
// Evicts an entry that is neither held nor read ahead. Returns its bytes; 0: there is none.
uint32_t cache_evict_used(struct cache *c);
// Sees to it that a batch of `bytes`, which a reader has to get whole, fits now or after a wait for memory. False: it never does.
bool cache_allow(struct cache *c, uint32_t bytes);
// Bytes that are free, or can be evicted or borrowed.
uint64_t cache_room(struct cache *c);
// Whether the reader may take the memory for a batch now, before it next suspends. Ends a promise to the ticket.
bool cache_admit(struct cache *c, struct cache_ticket *t, uint32_t batch_bytes);
// Queues a reader that got no memory, and holds none of any cache. t->resume runs within about two seconds. False: it has tried
// too often, or the shard stops.
bool cache_enqueue(struct cache *c, struct cache_ticket *t);
// Gives up a promise that was not used. The ticket is in no queue.
void cache_ticket_end(struct cache_ticket *t);
uint32_t cache_extent_bytes(const struct cache *c);

// The position behind its bytes, whether or not they have been read yet.
static inline uint32_t cache_entry_end(const struct cache_entry *e)
{
    return e->e.pos + e->want;
}

#endif
