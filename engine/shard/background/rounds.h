// Creating or deleting a partition takes a few file operations, and clients can ask for thousands at once. While the disk also has
// journal commits, that work is done in small *rounds*, each when the I/O scheduler has room. So a commit queues behind one round at
// most.
//
// The node applies no later metadata meanwhile, such as a change of leader. So the size of a round doubles with every second that the
// work has taken, and it ends soon even on a saturated disk. The shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_BACKGROUND_ROUNDS_H
#define SLUICE_ENGINE_SHARD_BACKGROUND_ROUNDS_H

#include "engine/log/segment/env.h"

struct rounds {
    enum io_class cls; // the class under which the I/O scheduler counts the work
    uint32_t first;    // steps in the first round, if the disk has commits
    uint64_t began;    // reactor_now at the beginning of the work
    void *arg;         // passed to each step
};

// Whether the disk of that log directory has commits, so that the next round would be a small one.
bool rounds_meet_commits(const struct log_env *env);
// Fiber. One round: calls `step` at least once and at most `left` times, in several fibers, and waits for all calls to end.
void rounds_run(const struct rounds *r, struct log_env *env, uint32_t left, void (*step)(void *arg));

#endif
