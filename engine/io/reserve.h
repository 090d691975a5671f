// A *reserve* is a file without content that keeps disk space for a write that must succeed on a full disk (S8).
//
// Its owner grows it while there is space, and shrinks it just before that write. There are three: for a log directory's next start
// (engine/log/journal/ballast.c), for reused segments (engine/shard/space/reuse_ballast.c), and for a node's metadata log
// (engine/raft/reserve.c). They decide the sizes; this module creates, resizes and locks the files.
//
// Any thread may use a reserve. The functions that change the file run in a fiber that holds the lock, and return 0 or -errno.
#ifndef SLUICE_ENGINE_IO_RESERVE_H
#define SLUICE_ENGINE_IO_RESERVE_H

#include "engine/base/path_sizes.h"

#include <stdbool.h>
#include <stdint.h>

enum reserve_kind {
    RESERVE_OF_RUN, // Each run makes a new file. Every change is synced, since some file systems free blocks only then.
    RESERVE_LASTING, // The file outlives the run, so each change first reads its size. No change is synced.
};

// All zero is a reserve without a path, which has no bytes.
struct reserve {
    char path[SL_PATH_BYTES];
    enum reserve_kind kind;
    // The bytes from the file's start that this run has allocated; they may be read without the lock. The file of an earlier run may be
    // longer, but its size proves nothing: a copy of the directory can leave it sparse.
    _Atomic uint64_t bytes;
    _Atomic bool locked;
};

// Names the file, DIR/NAME, and does not create it yet.
void reserve_init(struct reserve *r, enum reserve_kind kind, const char *dir, const char *name);

// Returns false at once if another fiber holds the lock.
bool reserve_try_lock(struct reserve *r);
// Fiber. Returns false if the lock is not free within `patience_ns`; UINT64_MAX waits without a limit.
bool reserve_lock(struct reserve *r, uint64_t patience_ns);
void reserve_unlock(struct reserve *r);

// Allocates the file's first `bytes`, a multiple of IO_BLOCK. An empty reserve is created; its name is not synced.
// After a failure the file may keep a part of the new space, which reserve_shrink frees.
int reserve_grow(struct reserve *r, uint64_t bytes);
// Frees `bytes`, a multiple of IO_BLOCK, or all that there are. With 0 it frees only what a failed reserve_grow has kept.
// `had` may be NULL; it gets the file's size before the change.
int reserve_shrink(struct reserve *r, uint64_t bytes, uint64_t *had);
// Removes the file. The reserve counts as empty even if that fails: the next reserve_grow then takes the file over.
void reserve_remove(struct reserve *r);

#endif
