// A standalone broker is its own controller, without a quorum. Its metadata log is a partition of a shard, so
// a record is committed when the journal has it. Everything here runs on the controller's reactor.
#ifndef SLUICE_ENGINE_META_STANDALONE_STANDALONE_PRIVATE_H
#define SLUICE_ENGINE_META_STANDALONE_STANDALONE_PRIVATE_H

#include "engine/meta/meta_private.h"

// Recovery found this partition in another directory than the one that the metadata names.
struct found_part {
    struct sl_uuid topic;
    int32_t partition;
    int dir;    // -1: LOST
    bool alone; // it has one replica
};

struct standalone {
    struct meta *m;
    struct log *log;            // the metadata log, until meta_load hands it over
    struct log *adopted;        // the same from then on: it belongs to a shard of this reactor
    struct deletion *deletions; // deletions.c: a list, until the start has finished them
    bool has_deleted;           // a request has, and no record shows yet that it has ended
    // reopen.c
    struct sl_uuid *unopened; // topics with partitions that could not be opened yet
    uint32_t unopened_n, unopened_cap;
    struct timer reopen;
    uint64_t reopen_delay; // ns
    bool reopen_due;
    // write_snapshot.c, trim.c
    int64_t snapshot_bytes; // appended since the last snapshot
    int64_t snapshot_ms;    // when that was written
    struct timer trim;
    bool trim_due;
    // repair.c
    bool damaged;
    uint64_t repair_at; // the earliest time of the next try
    // log_dirs.c
    struct placing boot_placing;
    bool boot_counted;
    struct found_part *found; // sorted once the start appends them
    uint32_t found_n, found_cap;
    uint64_t dirs_due; // a bit for each directory that went offline and has no record yet
    bool dirs_waiting; // the record could not be appended, and the reopen timer retries
};

// ---- standalone.c
int standalone_attach(struct meta *m); // gives a new `m` this backend; 0 or -ENOMEM
// Fiber. Appends an encoded batch of `count` records, and returns when it is durable. 0 or -errno.
int meta_append_batch(struct meta *m, const uint8_t *batch, size_t n, uint32_t count);

// ---- open_log.c, give_up.c: the boot fiber. 0 or -errno.
int meta_freeze_at_boot(struct meta *m);    // replaces m->image, which nobody has seen yet
int meta_restore_dir(const struct meta *m); // the log's directory and partition.metadata; also in a repair
// Completes metadata of which a part is lost, from the log directories.
int give_up_complete(struct meta *m, char *err, size_t cap);
int give_up_end(const struct meta *m); // a later loss needs a new decision
int snapshot_store(struct meta *m);    // write_snapshot.c: the file alone, of m->image

// ---- deletions.c, in this order
void deletions_note(struct meta *m, const struct sl_uuid *topic); // a record is about to remove it
void deletions_forget(struct meta *m);                            // those that were noted had ended
void deletions_resolve(struct meta *m);                           // their settings, once the state is frozen
void deletions_finish(struct meta *m);                            // Fiber. The shards serve
void deletions_mark_end(struct meta *m);                          // the worker's fiber, after each request

// ---- begin.c
int standalone_begin(struct meta *m, char *err, size_t cap);
int meta_write_quorum_state(struct meta *m);
int meta_append_fence(struct meta *m); // the record of a clean shutdown

// ---- reopen.c: fibers, except for the first
void meta_reopen_init(struct meta *m);
void meta_open_topic(struct meta_open *run, const struct meta_topic *t, uint32_t from, int16_t *error);
void meta_open_all(struct meta *m); // every topic; those that fail are retried
void meta_configure_topics(struct meta *m);
void meta_drop_topic(struct meta_drop *run, const struct sl_uuid *id, uint32_t n, int16_t *error);
void meta_reopen_later(struct meta *m, const struct sl_uuid *id);
void meta_reopen(struct meta *m);

// ---- write_snapshot.c, trim.c: the worker's fiber, between requests
int snapshot_write(struct meta *m);  // 0 or -errno
void snapshot_maybe(struct meta *m); // writes one if it is due
void meta_trim_init(struct meta *m);
void meta_trim(struct meta *m);
void meta_trim_later(struct meta *m);
int meta_start_log_at(struct meta *m, int64_t offset); // 0 once that is durable; -EIO

// ---- repair.c
void standalone_scrub(struct meta *m, const struct raft_pace *pace);
bool meta_repair_due(const struct meta *m);
void meta_repair(struct meta *m); // a task
void meta_repair_at_stop(struct meta *m);

// ---- log_dirs.c
void dirs_add_choice(struct meta *m, struct recs *rs, struct placing *pl, const struct sl_uuid *topic,
                     struct kp_str name, int32_t partition);
void dirs_note_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir);
// Adds the records for the partitions that recovery did not find (`lost`), or for those that it found.
void dirs_add_found(struct meta *m, struct recs *rs, bool lost);
// As dirs_of, once those records are applied.
int dirs_at_start(struct meta *m, const struct meta_topic *t, uint32_t partition);
void dirs_note_offline(struct meta *m, uint32_t dir);
void dirs_offline(struct meta *m); // the task that appends the records for it
int dirs_assign(struct meta *m, const struct move_assignment *a);

// Fiber. Pauses and returns true if a write at startup, first tried at `since`, found no space and should be tried again. The shards
// are allocating journal files and the ballast then. They can take exactly what the last run has freed, so this borrows from the
// ballast; and one that does not fit holds all free space until it is removed.
bool meta_start_awaits_space(struct meta *m, int rc, uint64_t since);

#endif
