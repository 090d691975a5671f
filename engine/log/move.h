// Moves a log to another log directory of the same reactor while it serves clients (AlterReplicaLogDirs).
//
// The log's files are first copied in *rounds*, each of which catches up with the changes since the last. When little is left, the
// *switch* follows: the log is *frozen*, so that nothing reads or changes it, the rest is copied, and the caller has the metadata assign
// the partition to the target. That assignment is the one durable step which decides between the two copies (S15). A switch that fails
// before it is undone. engine/shard/background/move.c drives the steps; docs/internals/dirs.md says what startup does after a crash in
// each.
//
//   <target>/<topic>-<partition>.<topic id>-future   the copy, until it is complete. Never recovered: startup copies anew
//   00000000000000000000.moving[.deleted]            the *mark*, an empty file (segment/aside.h), in both copies while both may have
//                                                    the partition's name. Recovery removes it, unless log_left.keeps_mark is set
//
// The functions run in fibers of the log's reactor and return 0 or -errno, unless they say otherwise. An I/O error of a write takes the
// directory that was written offline (S8).
#ifndef SLUICE_ENGINE_LOG_MOVE_H
#define SLUICE_ENGINE_LOG_MOVE_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/log/log.h"

// ---- what a start finds -------------------------------------------------------------------------------------------------------
// No suspension. Makes the path of the copy in the log directory `dir`.
void log_future_path(const char *dir, const char *topic, const struct sl_uuid *topic_id, int32_t partition,
                     char out[SL_PATH_BYTES]);
// No suspension. Reads topic id and partition from the name of a copy. Returns false for any other name.
bool log_future_parse(const char *name, struct sl_uuid *topic_id, int32_t *partition);
// Whether the partition's directory in `dir` has the mark: 1, 0 or -errno.
int log_is_marked(const char *dir, const char *topic, int32_t partition);
// Durably removes the mark that recovery has kept.
int log_remove_mark(const struct log *l);
// Durably gives the directory `path` a name that ends in -delete, and adds it to the trash of `env`, if that is not NULL.
int log_discard_copy(struct log_env *env, const char *path);

// ---- copying ------------------------------------------------------------------------------------------------------------------
struct log_move;
// The owner's callbacks, mostly for throttling.
struct log_move_pace {
    // Called before `bytes` are copied. It may suspend unless the log is frozen. If it returns false, the round ends with -ECANCELED.
    bool (*pay)(void *arg, uint32_t bytes);
    uint32_t (*most)(void *arg); // returns the most bytes to copy at once
    void *arg;
    // Rewrites a file of the log that cannot be read, as log_scrub_unreadable does.
    int (*replace)(struct log *l, const char *name);
};
// No suspension. `to` is the target's shard, and `to_dir` its log directory. Both, and the log, must stay valid until log_move_free.
struct log_move *log_move_new(struct log *l, struct log_env *to, const char *to_dir,
                              const struct log_move_pace *pace);
void log_move_free(struct log_move *m); // memory only
// No suspension. Returns how many bytes of the log's present segments the copy has.
uint64_t log_move_copied(const struct log_move *m);
// No suspension. Returns whether a write to the target has failed or a file of the log is unreadable, so that trying again has no point.
bool log_move_is_hopeless(const struct log_move *m);
// Makes the directory of the copy durably, unless it is there.
int log_move_begin(struct log_move *m);
// Runs one round, which brings the copy up to the log's durable records. The log may change in any way meanwhile.
int log_move_copy(struct log_move *m);
// Removes the copy.
int log_move_discard(struct log_move *m);

// No suspension. Whether the log is or was tiered.
bool log_has_tier_state(const struct log *l);

// ---- the switch, in this order -------------------------------------------------------------------------------------------------
// The caller has claimed LOG_OP_MOVE (exclusive.h). It ensures that no append, read or change of the log start is under way or begins
// until its log_release, which is due whatever these functions return.
//
// Acquires the log, waits until its background work has ended, and lets none begin. Returns -EAGAIN at `until` (monotonic ns).
int log_move_freeze(struct log_move *m, uint64_t until);
// Copies the rest.
int log_move_complete(struct log_move *m);
// Writes the log's state to the target's journal, marks both copies, and gives the new copy the partition's name. No checkpoint of the
// target may begin from here until the target's shard owns the log, or log_move_revoke has returned.
int log_move_offer(struct log_move *m);
// Undoes as much of log_move_offer as was done. If the new copy cannot be withdrawn, it loses against the old copy at the next startup.
void log_move_revoke(struct log_move *m);
// No suspension. Call it once the metadata names the target. The log belongs to the target from now on, and the old journal gets an entry
// that voids the log there. The log's tiering work must be closed.
void log_move_commit(struct log_move *m);
// After log_move_commit: removes the old copy. After an error the next startup removes it.
int log_move_leave(struct log_move *m);

#endif
