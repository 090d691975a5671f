// Exclusive use of a log. Four operations must not overlap with each other or with other work on the log: a truncation, a move to another
// log directory, a deletion and a clean close. This is a lock for them, among the fibers of the log's reactor. An operation:
//
// 1. *Claims* the log (log_claim). A claim is only a flag: from then on the shard starts no request that would conflict with the
//    operation. Several operations may have a claim at once.
// 2. *Acquires* the log (log_acquire), which waits until no other operation has it. A move's claim goes before a truncation's, and both
//    go before a deletion or a close.
// 3. Waits, in its own code, until the *gate* is empty. The gate counts the fibers that are still at work on the log (segment/gate.h).
// 4. Does its work. A truncation or a move then calls log_release. A deletion or a close keeps the log for good.
//
// The state, gate.op, names the operation that has the log. SWITCH is the last phase of a move, in which no fiber may enter the gate:
//
//   NONE <--> TRUNCATE        NONE <--> MOVE --> SWITCH --> NONE        NONE --> DELETE        NONE --> CLOSE
//
// Acquiring fails if its deadline passes, or if the log is deleted or closed first. Every change of state wakes the fibers that wait on
// log_env.changed. docs/internals/storage.md has the table of what waits for what.
#ifndef SLUICE_ENGINE_LOG_EXCLUSIVE_H
#define SLUICE_ENGINE_LOG_EXCLUSIVE_H

#include "engine/log/segment/gate.h"

struct log;

// Sets the claim of `op`, which must not have one yet. The claim lasts until log_release. Does not suspend.
void log_claim(struct log *l, enum log_op op);
// Returns whether `op` has the log or is waiting for it.
bool log_is_claimed(const struct log *l, enum log_op op);
// Fiber. Claims the log unless `op` has done so, and waits for its turn. Returns 0 when `op` has the log; -EAGAIN at `deadline`
// (monotonic ns; UINT64_MAX: none); -ECANCELED if the log is deleted or closed. The claim stays after an error, so a truncation or a move
// must still call log_release.
int log_acquire(struct log *l, enum log_op op, uint64_t deadline);
// Ends the claim of a truncation or a move, and frees the log if that operation has acquired it. Does not suspend.
void log_release(struct log *l, enum log_op op);
// Fiber. Waits until no fiber is inside the log's gate, or until `deadline` (monotonic ns). It claims nothing.
void log_await_idle(struct log *l, uint64_t deadline);

#endif
