// A log moves to another log directory on the same reactor while it serves clients. Rule S15;
// docs/internals/dirs.md has the steps, and what a start does after each of them.
//
//   <target>/<topic>-<partition>.<topic id>-future   the copy, until it is complete. Never recovered: a start copies anew
//   00000000000000000000.moving[.deleted]            the *mark* (aside.h), in both copies while both may have the partition's
//                                                    name. Recovery removes it, unless log_left.keeps_mark
//
// Fibers of the log's reactor, unless a function says otherwise. Results are 0 or -errno. An I/O error of a write takes the directory
// that it was in offline (S8).
#ifndef SLUICE_ENGINE_LOG_MOVE_H
#define SLUICE_ENGINE_LOG_MOVE_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/log/log.h"

// ---- what a start finds -------------------------------------------------------------------------------------------------------
// No suspension. The path of the copy in log directory `dir`, and the partition that the name of one stands for.
void log_future_path(const char *dir, const char *topic, const struct sl_uuid *topic_id, int32_t partition,
                     char out[SL_PATH_BYTES]);
bool log_future_parse(const char *name, struct sl_uuid *topic_id, int32_t *partition);
// Whether the partition's directory in `dir` has the mark: 1, 0 or -errno.
int log_is_marked(const char *dir, const char *topic, int32_t partition);
// Durably removes the mark that recovery has kept.
int log_remove_mark(const struct log *l);
// Durably gives the directory `path` a name that ends in -delete, and adds it to the trash of `env`, if that is not NULL.
int log_discard_copy(struct log_env *env, const char *path);

// ---- copying ------------------------------------------------------------------------------------------------------------------
struct log_move;
struct log_move_pace {
    // Before `bytes` are copied; may suspend unless the log is frozen. False: the round ends with -ECANCELED.
    bool (*pay)(void *arg, uint32_t bytes);
    uint32_t (*most)(void *arg); // bytes to copy at once
    void *arg;
    int (*replace)(struct log *l, const char *name); // an unreadable file, as log_scrub_unreadable
};
// No suspension. `to` and `to_dir` outlive it; the log does until log_move_free.
struct log_move *log_move_new(struct log *l, struct log_env *to, const char *to_dir,
                              const struct log_move_pace *pace);
void log_move_free(struct log_move *m); // memory only
// No suspension. Bytes of the log's present segments that the copy has.
uint64_t log_move_copied(const struct log_move *m);
// No suspension. Whether the last error was the target's or an unreadable segment's, so that trying again has no point.
bool log_move_is_hopeless(const struct log_move *m);
// Makes the directory of the copy durably, unless it is there.
int log_move_begin(struct log_move *m);
// One round: makes the copy what the log is now, as far as that is durable. The log may change in any way meanwhile.
int log_move_copy(struct log_move *m);
// Removes the copy.
int log_move_discard(struct log_move *m);

// No suspension. Whether the log is or was tiered.
bool log_has_tier_state(const struct log *l);

// ---- the switch, in this order -------------------------------------------------------------------------------------------------
// The caller has claimed LOG_OP_MOVE, and sees to it that no append, read or move of the log start is under way or begins until
// its log_release, which is due whatever these return.
// Acquires the log, waits until its background work has ended, and lets none begin. -EAGAIN at `until` (monotonic ns).
int log_move_freeze(struct log_move *m, uint64_t until);
// Copies the rest.
int log_move_complete(struct log_move *m);
// Gives the target's journal the log's state, marks both copies, and gives the new one the partition's name. No checkpoint of the target
// may begin from here until the log is among that shard's, or log_move_revoke has returned.
int log_move_offer(struct log_move *m);
// Undoes as much of log_move_offer as was done. What it cannot undo loses against the old copy at the next start.
void log_move_revoke(struct log_move *m);
// No suspension. The log belongs to the target from now on, and the old journal gets its fence. Tiering must be closed.
void log_move_commit(struct log_move *m);
// After log_move_commit: removes the old copy. After an error the next start does.
int log_move_leave(struct log_move *m);

#endif
