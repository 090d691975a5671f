// A whole write moves all of its blocks, however many attempts that takes: a sync may follow only complete writes (storage rule S7).
//
// A short write goes on at once. One that finds no space may wait for it: its blocks were allocated, but a file system that copies on
// write needs space for them all the same (btrfs, and XFS where a copy shares them). Nothing is lost by that (S8).
//
// The owner submits each attempt. All functions: the reactor's thread.
#ifndef SLUICE_ENGINE_IO_WHOLE_WRITE_H
#define SLUICE_ENGINE_IO_WHOLE_WRITE_H

#include "engine/io/reactor.h"

// Zeroed but for `at` before the first attempt.
struct whole_write {
    uint32_t at;    // written up to here, in bytes: where the next attempt begins
    uint32_t stuck; // attempts in a row that moved less than a block
    // The rest is for space_wait.
    bool waits;           // its next attempt comes from space_wait_next
    uint64_t short_since; // when it first found no space; 0: it did
    uint64_t order;
    struct list_node node;
};

// Takes note of an attempt's result. 0: it is written up to `end`; -EAGAIN: there is more to write; or the error.
int whole_write_advance(struct whole_write *w, uint32_t end, int32_t res);

// One owner's writes that have found no space and have not ended since.
struct space_wait {
    struct list_node writes; // by their order
    struct timer again;
    int error; // what the last one was short of, as -errno
};

// `again` runs when it is time for further attempts, and takes them from space_wait_next.
void space_wait_init(struct space_wait *s, void (*again)(struct timer *t));
// An attempt has failed with the shortage `err`. Writes of a lower `order` are tried first.
void space_wait_add(struct space_wait *s, struct reactor *r, struct whole_write *w, uint64_t order, int err);
// The first one that waits, which then no longer does; NULL: none.
struct whole_write *space_wait_next(struct space_wait *s);
// The write has ended, well or not. Returns whether it had been short of space.
bool space_wait_remove(struct whole_write *w);
// When the first of them found no space, in monotonic ns; 0: there is none. Later ones, which need less, may find some meanwhile.
uint64_t space_wait_since(const struct space_wait *s);
// Whether to give up: after ten seconds, if the owner is `ending` or the reactors were asked to stop.
bool space_wait_is_over(const struct space_wait *s, struct reactor *r, bool ending);

#endif
