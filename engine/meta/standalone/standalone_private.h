// The state and the functions that the files of the standalone backend share (engine/meta/backend.h). A standalone broker is its own
// controller, without a quorum. Its metadata log is a partition of a shard, so a record is committed when the journal has it.
//
// At boot open_log.c loads the metadata, and begin.c registers the broker. From then on one fiber, the *worker*, runs the requests that
// change the metadata, and between them this backend's *tasks*. Everything here runs on the controller's reactor.
#ifndef SLUICE_ENGINE_META_STANDALONE_STANDALONE_PRIVATE_H
#define SLUICE_ENGINE_META_STANDALONE_STANDALONE_PRIVATE_H

#include "engine/meta/meta_private.h"

// A partition that recovery found in another log directory than the metadata names, or did not find.
struct found_part {
    struct sl_uuid topic;
    int32_t partition;
    int dir;    // the index of that directory; -1: the partition is lost
    bool alone; // the partition has only one replica
};

struct standalone {
    struct meta *m;
    struct log *log;            // the metadata log while it is loaded; NULL once meta_load hands it over
    struct log *adopted;        // the same log from then on, when a shard of this reactor owns it
    struct deletion *deletions; // deletions.c: the unfinished topic deletions that were found at boot
    bool has_deleted;           // a request has deleted a topic, and no record shows yet that it has finished
    // reopen.c
    struct sl_uuid *unopened; // topics with partitions that could not be opened yet
    uint32_t unopened_n, unopened_cap;
    struct timer reopen;   // the retry of `unopened`, and of the records for `dirs_due`
    uint64_t reopen_delay; // the present backoff, in ns
    bool reopen_due;       // the timer has fired, so the worker is to run meta_reopen
    // write_snapshot.c, trim.c
    int64_t snapshot_bytes; // bytes appended since the last snapshot
    int64_t snapshot_ms;    // when the last snapshot was attempted, or the broker started, in wall-clock ms
    struct timer trim;      // the periodic check of the metadata's retention
    bool trim_due;          // that timer has fired, so the worker is to run meta_trim
    // repair.c
    bool damaged;       // a metadata file is corrupt or missing, and not repaired yet
    uint64_t repair_at; // the earliest time of the next repair, in ns on the reactor's clock
    // log_dirs.c
    struct placing boot_placing; // the partitions in each directory, for placing those that the boot creates
    bool boot_counted;           // boot_placing is filled in
    struct found_part *found;    // sorted by dirs_add_found
    uint32_t found_n, found_cap;
    uint64_t dirs_due; // a bit for each directory that went offline and has no record yet
    bool dirs_waiting; // their records could not be appended, and wait for the `reopen` timer
};

// ---- standalone.c
int standalone_attach(struct meta *m); // gives a new `m` this backend; 0 or -ENOMEM
// Fiber. Appends an encoded batch of `count` records, and returns when it is durable. 0 or -errno.
int meta_append_batch(struct meta *m, const uint8_t *batch, size_t n, uint32_t count);

// ---- open_log.c, give_up.c: in the boot fiber. They return 0 or -errno.
int meta_freeze_at_boot(struct meta *m); // replaces m->image, which nobody has seen yet, by the present state
// Creates the metadata log's directory if it is missing, and writes its partition.metadata. A repair uses this too.
int meta_restore_dir(const struct meta *m);
// Completes metadata of which a part is lost, from the partitions in the log directories.
int give_up_complete(struct meta *m, char *err, size_t cap);
int give_up_end(const struct meta *m); // removes the operator's consent, so that a later loss needs a new one
int snapshot_store(struct meta *m);    // write_snapshot.c: writes the snapshot of m->image, without checks

// ---- deletions.c, in the order of their calls
void deletions_note(struct meta *m, const struct sl_uuid *topic); // call before a record removes the topic
void deletions_forget(struct meta *m);  // the noted deletions turn out to be finished
void deletions_resolve(struct meta *m); // computes the noted topics' settings, once the metadata is loaded
void deletions_finish(struct meta *m);  // Fiber. Deletes their logs, once the shards are running
// In the worker, after each request: appends the NoOpRecord if one is due.
void deletions_mark_end(struct meta *m);

// ---- begin.c
int standalone_begin(struct meta *m, char *err, size_t cap);
int meta_write_quorum_state(struct meta *m);
int meta_append_fence(struct meta *m); // appends the record that fences the broker at a clean shutdown

// ---- reopen.c: fibers, except for the first
void meta_reopen_init(struct meta *m);
void meta_open_topic(struct meta_open *run, const struct meta_topic *t, uint32_t from, int16_t *error);
void meta_open_all(struct meta *m); // every topic; those that fail are retried
void meta_configure_topics(struct meta *m);
void meta_drop_topic(struct meta_drop *run, const struct sl_uuid *id, uint32_t n, int16_t *error);
void meta_reopen_later(struct meta *m, const struct sl_uuid *id);
void meta_reopen(struct meta *m);

// ---- write_snapshot.c, trim.c: the worker's fiber, between requests
int snapshot_write(struct meta *m);  // 0; -EAGAIN if no snapshot may be written now; another -errno
void snapshot_maybe(struct meta *m); // writes one if it is due
void meta_trim_init(struct meta *m);
void meta_trim(struct meta *m);
void meta_trim_later(struct meta *m);
int meta_start_log_at(struct meta *m, int64_t offset); // moves the log start; 0 once that is durable, or -EIO

// ---- repair.c
void standalone_scrub(struct meta *m, const struct raft_pace *pace); // in the scrubber's fiber
bool meta_repair_due(const struct meta *m);
void meta_repair(struct meta *m); // a task
void meta_repair_at_stop(struct meta *m);

// ---- log_dirs.c
// Chooses the log directory of a new partition, and adds the record that assigns it, unless only one directory is usable.
void dirs_add_choice(struct meta *m, struct recs *rs, struct placing *pl, const struct sl_uuid *topic,
                     struct kp_str name, int32_t partition);
void dirs_note_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);
// Adds the records for the partitions that recovery did not find (`lost`), or for those that it found in another directory.
void dirs_add_found(struct meta *m, struct recs *rs, bool lost);
// Returns the directory that the partition will have once those records are applied, or -1 if that is offline or gone.
int dirs_at_start(struct meta *m, const struct meta_topic *t, uint32_t partition);
void dirs_note_offline(struct meta *m, uint32_t dir);
void dirs_offline(struct meta *m); // the task that appends the records for directories that went offline
// Records a partition's move to another log directory. Returns 0 once that is durable; -EAGAIN if it was not recorded; -EIO if that is
// unknown.
int dirs_assign(struct meta *m, const struct move_assignment *a);

// Fiber. If a write during startup has found no space, this pauses, frees some of the ballast file, and returns true: the caller
// should try again. It gives up 3 s after `since`, the time of the first attempt in ns. The shortage may pass, because the shards are
// allocating their journal files and the ballast just then. These can take all that the last run has freed, and a file that does not fit
// holds all free space until it is removed.
bool meta_start_awaits_space(struct meta *m, int rc, uint64_t since);

#endif
