// Startup recovers one log directory's logs and gives them to its shards. The order, whose reasons stand in
// engine/log/journal/store.h:
//
//   start_open, store_mark_dirty, shard_create for each shard,
//   start_begin, start_recover or start_create for each log,
//   start_stream and start_resume for the logs that wait for it, start_end,
//   shards_begin_life, shard_start for each shard; and after a clean stop shards_end_life.
//
// The caller knows which logs there are. Fibers, before the shards' first turn; several logs may be under way at a time.
#ifndef SLUICE_ENGINE_SHARD_START_H
#define SLUICE_ENGINE_SHARD_START_H

#include "engine/log/journal/bulk.h"
#include "engine/log/recover/judge.h"
#include "engine/log/recover/points.h"
#include "engine/shard/shard.h"

struct start_options {
    bool unreadable_is_torn;     // store_take_unreadable
    uint64_t memory;             // bytes for its recovery; 0: no limit
    const struct sl_uuid *first; // store_limit_memory
};
// Locks the directory and reads the journals of its last life. 0, or -errno with a text. *out is the caller's to close, also
// after an error; NULL: it could not be opened.
int start_open(const char *dir, const struct start_options *o, struct store **out, char *err, size_t cap);

struct start {
    struct store *store; // NULL: not begun
    struct start_points points;
    struct bulk bulk;              // what is laid, and creations that a crash cut short
    uint32_t written;              // logs that may be
    struct start_waiting *waiting; // for start_stream
    uint32_t waiting_n, waiting_cap;
};

struct start_log {
    struct shard *shard; // that gets it
    const char *topic;
    const struct sl_uuid *topic_id;
    int32_t partition;
    const struct log_config *config;
    const struct log_expected *repairable; // as in log_left
    bool linked;                           // its directory is a symbolic link
    bool keeps_mark;                       // as in log_left
    void *tag;                             // the caller's, for start_resume
    // Unless NULL, start_create stores the log there, and makes it durable at once so that the caller may add files.
    struct log **created;
};

// `logs`: how many are expected. From `bulk_logs` on (0: never) they are made durable together, by start_end.
void start_begin(struct start *st, struct store *store, uint32_t logs, uint32_t bulk_logs);
// 0, and the log, now its shard's, in *out (may be NULL). -ENOENT: it is not here; what had its name under another topic id was
// set aside. Another -errno; `err` may be empty. START_WAITS: its entries did not fit in memory, and it waits for start_stream.
enum { START_WAITS = 1 };
int start_recover(struct start *st, const struct start_log *x, struct log **out, char *err, size_t cap);
// Once, after all of these: reads the journals again for the logs that wait. 0, or -errno with a text: then none waits any more.
int start_stream(struct start *st, char *err, size_t cap);
// After it, while waiting_n > 0: finishes one of them, whose tag is *tag. Results as of start_recover.
int start_resume(struct start *st, void **tag, struct log **out, char *err, size_t cap);
// An empty log. 0 or -errno.
int start_create(struct start *st, const struct start_log *x, int32_t leader_epoch);
// Makes all of it durable, unless the start has `failed`. 0 or -errno.
int start_end(struct start *st, bool failed);

// Keeps a partition's directory that belongs to another topic id aside, as upstream does. 0 or -errno.
int start_set_aside(const char *dir, const char *topic, int32_t partition);

#endif
