// Recovery has one loop (recover.c) and two ways to find the logs: a standalone broker goes by its metadata
// (recover_standalone.c), and a cluster node by what is on its disks (recover_node.c).
// Everything runs in fibers of the first reactor, and returns 0 or an error with its text.
#ifndef SLUICE_TOOLS_BROKER_RECOVER_PRIVATE_H
#define SLUICE_TOOLS_BROKER_RECOVER_PRIVATE_H

#include "engine/log/recover/sizes.h"
#include "engine/meta/node/doubt_file.h"
#include "engine/shard/start.h"
#include "tools/broker/broker_private.h"

struct job {
    const struct meta_topic *topic;
    int32_t partition;
    bool due;              // this broker has a replica, which is still to be recovered
    uint32_t found;        // bits: directories with an entry of its name
    uint32_t linked;       // bits: those where that is a symbolic link
    uint32_t own, unnamed; // bits, standalone: those whose partition.metadata has the topic's id, and none
    uint32_t twins;        // bits: those whose copy has a job of its own
    uint32_t origins;      // bits: those that it may have been moved from by hand
    struct log *log;       // once it is recovered
    bool deleted;          // standalone: it is a copy of a topic whose deletion is unfinished
    bool marked;           // by a move, in a cluster
    bool noted;            // it has no id, and its loss is noted under that of the last topic with its name
    int waits_in;          // 1 + the directory for whose journal it waits; 0: it does not
};
_Static_assert(SHARD_DIRS_MAX <= 32, "a bit for each directory");

struct recovery {
    struct broker *b;
    struct job *jobs; // from malloc
    uint32_t n, cap, here, offline, next, done;
    struct start dirs[SHARD_DIRS_MAX];
    enum log_mode mode;
    bool last_pass; // all logs that exist are recovered
    struct points sizes, inferred;
    int inferred_error; // of reading that
    // The logs of each directory's last clean shutdown. They are listed by name, so the list ends with the next journal.
    struct points ends[SHARD_DIRS_MAX];
    uint32_t ends_unread;        // bits: that list is damaged
    struct doubts stored, noted; // sluice.doubt as a standalone broker found it; what this start has for it
    int (*recover)(struct recovery *run, struct job *j); // called for several jobs at a time
    uint64_t said_ns;                                    // when the progress was last logged
    int rc;
    char why[sizeof(((struct broker *)0)->text)]; // of rc; fibers that fail later overwrite the broker's text
    struct fiber_wait wait;
};

int recover_standalone(struct recovery *run);
int recover_node(struct recovery *run);

// Returns `out`: the partition's directory in `dir`, followed by `suffix`.
char *job_path(const struct recovery *run, const struct job *j, int dir, const char *suffix, char *out);

int recover_all(struct recovery *run);
// Refuses a log in `dir` of which another directory's journal has records. `assigned`: the directory that the
// metadata names, or -1.
int recover_check_journals(struct recovery *run, const struct job *j, uint32_t dir, int assigned);
// -ENOENT: there is no log.
int recover_in(struct recovery *run, struct job *j, uint32_t dir, const struct log_config *lc);
// `e`: of the log that was there before, if any.
int recover_create_in(struct recovery *run, const struct job *j, uint32_t dir, const struct log_config *lc,
                      const struct log_expected *e);
// For a `deleted` job that has failed. Its directory stays, and only an I/O error affects the start (S8). `err` may be empty.
int recover_leave_deleted(struct recovery *run, const struct job *j, uint32_t dir, int rc, const char *err);
// The partition stays offline, and the metadata learns its directory so that it is not created elsewhere.
void recover_leave_offline(struct recovery *run, const struct job *j, uint32_t dir);

// recover_judge.c. `dir` may be -1, for none.
struct log_expected judge_expected(const struct recovery *run, const struct job *j, int dir);
// These two report what is missing. The first changes nothing, and the second carries the verdict out: 0 or -errno.
enum log_verdict judge_files(struct recovery *run, const struct job *j, enum log_mode mode,
                             const struct log_expected *e, int dir, bool compacted);
int judge_recovered(struct recovery *run, const struct job *j, uint32_t dir, struct log *l);
// Of a standalone broker's log, which had this end: no lost offset is given out again. 0 or -errno.
int judge_continue(struct log *l, int64_t end);
void judge_note(struct recovery *run, const struct job *j, enum doubt_kind kind, const struct sl_uuid *dir);

#endif
