// The state of one move of a log to another log directory (move.h). move_copy.c copies the files in rounds while the log serves clients.
// move_switch.c then does the *switch*: it freezes the log, and hands it to the target's shard.
#ifndef SLUICE_ENGINE_LOG_MOVE_PRIVATE_H
#define SLUICE_ENGINE_LOG_MOVE_PRIVATE_H

#include "engine/log/log_private.h"
#include "engine/log/move.h"

struct copied_file;

struct log_move {
    struct log *l;
    struct log_env *from, *to; // the shards of the old and the new log directory
    const char *to_dir;        // the target log directory, borrowed
    struct log_move_pace pace; // the owner's callbacks
    char *future;              // the path of the copy, a -future directory in to_dir
    bool hopeless;             // the target has failed or a file is unreadable, so a retry has no point
    // move_copy.c
    struct copied_file *files; // what the copy has; a hash table by file name
    uint32_t round;            // the number of rounds that have begun
    bool reads_all;            // a file was unreadable, so each round also tries the files that still change
    uint8_t *buf;              // the copy buffer; NULL between rounds
    // move_switch.c
    bool journalled, named; // the target's journal has the log's state; the copy has the partition's name
    int64_t high_watermark; // the high watermark in that journal entry
    uint64_t fence;         // the old journal's commit group with the entry that voids the log there
    char *old_dir;          // the partition's former directory; NULL before log_move_commit
};

static inline bool move_is_switching(const struct log_move *m)
{
    return m->l->gate.op == LOG_OP_SWITCH;
}

// Takes the result of a write in the log directory of `env`; -EIO takes that directory offline. Returns `rc`, or for 0 the directory's
// error if it has failed.
int move_wrote(struct log_env *env, int rc);
// The same for the target. Any error also sets `hopeless`.
int move_wrote_target(struct log_move *m, int rc);

#endif
