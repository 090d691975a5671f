// Creating or deleting partitions takes a few file operations for each, and clients can ask for thousands at once. Beside commits that
// work is done in small rounds, each when the I/O scheduler has room, so that a commit queues behind one round at most.
//
// A node applies no later metadata meanwhile, such as a change of leader. So the rounds double with every second that the work has
// taken, and it ends soon even on a saturated disk. The shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_BACKGROUND_ROUNDS_H
#define SLUICE_ENGINE_SHARD_BACKGROUND_ROUNDS_H

#include "engine/log/segment/env.h"

struct rounds {
    enum io_class cls;
    uint32_t first; // steps of the first round beside commits
    uint64_t began; // reactor_now at the beginning of the work
    void *arg;      // of each step
};

// Whether the next round on that log directory would be one beside commits.
bool rounds_meet_commits(const struct log_env *env);
// Fiber. One round: calls `step` at least once and at most `left` times, in several fibers, and returns when all calls have.
void rounds_run(const struct rounds *r, struct log_env *env, uint32_t left, void (*step)(void *arg));

#endif
