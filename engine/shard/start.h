// Startup recovers the logs of one log directory, and gives them to its shards. The caller knows which logs there are, and calls these
// functions in the following order. engine/log/journal/store.h has the reasons for it.
//
//   start_open, store_mark_dirty, shard_create for each shard,
//   start_begin, start_recover or start_create for each log,
//   start_stream and start_resume for the logs whose journal entries did not fit in memory, start_end,
//   shards_begin_life, shard_start for each shard; and after a clean stop shards_end_life.
//
// The start_ functions run in fibers during the boot, before the shards begin their work. Several logs may be under way at a time. After
// an error the caller still calls start_end, with `failed`, to free the state. A `struct store` is an open, locked log directory.
#ifndef SLUICE_ENGINE_SHARD_START_H
#define SLUICE_ENGINE_SHARD_START_H

#include "engine/log/journal/bulk.h"
#include "engine/log/recover/judge.h"
#include "engine/log/recover/points.h"
#include "engine/shard/shard.h"

struct start_options {
    bool unreadable_is_torn; // the operator declares unreadable blocks to be torn writes
    uint64_t memory;         // bytes for the directory's recovery; 0: no limit
    // A topic that is recovered first, and preferred for that memory; may be NULL.
    const struct sl_uuid *first;
};
// Locks the directory and reads the journals of its previous run. Returns 0, or -errno with a message in `err`. The caller must close
// *out, also after an error. It is NULL if the directory could not be opened.
int start_open(const char *dir, const struct start_options *o, struct store **out, char *err, size_t cap);

struct start {
    struct store *store;           // NULL: start_begin was not called
    struct start_points points;    // the contents of Kafka's offset checkpoint files
    struct bulk bulk;              // makes replayed and newly created files durable with one syncfs
    uint32_t written;              // logs whose files may have been written
    struct start_waiting *waiting; // the logs that wait for start_stream
    uint32_t waiting_n, waiting_cap;
};

// A log to recover or create.
struct start_log {
    struct shard *shard; // the shard that gets the log
    const char *topic;
    const struct sl_uuid *topic_id;
    int32_t partition;
    const struct log_config *config;
    // Passed on to recovery after a clean stop; see log_left in log.h.
    const struct log_expected *repairable;
    bool linked;     // its directory is a symbolic link
    bool keeps_mark; // recovery leaves the marker file of a move, for the caller to remove
    void *tag;       // any value of the caller, which start_resume returns
    // Unless NULL, start_create stores the log there, and makes it durable at once so that the caller may add files.
    struct log **created;
};

// `logs` is how many are expected. If they are at least `bulk_logs` (0: never), start_end makes them durable together.
void start_begin(struct start *st, struct store *store, uint32_t logs, uint32_t bulk_logs);
// start_recover recovers one log and gives it to its shard. It returns:
//   0            done; the log is in *out, unless `out` is NULL
//   START_WAITS  the log's journal entries did not fit in memory, and it waits for start_stream
//   -ENOENT      the log is not here; a directory with its name but another topic id has been renamed (start_set_aside)
//   other        -errno; `err` has a message, or is empty
enum { START_WAITS = 1 };
int start_recover(struct start *st, const struct start_log *x, struct log **out, char *err, size_t cap);
// Call it once, after all calls of start_recover. Reads the journals again for the logs that wait. Returns 0, or -errno with a message;
// then their recovery is abandoned.
int start_stream(struct start *st, char *err, size_t cap);
// Call it after start_stream, while waiting_n > 0. Finishes one waiting log, and sets *tag to its tag. Returns 0 or -errno.
int start_resume(struct start *st, void **tag, struct log **out, char *err, size_t cap);
// Creates an empty log and gives it to its shard. Returns 0 or -errno.
int start_create(struct start *st, const struct start_log *x, int32_t leader_epoch);
// Makes everything durable, unless the start has `failed`, and frees the state. Returns 0 or -errno.
int start_end(struct start *st, bool failed);

// Renames a partition's directory that belongs to another topic id to NAME.ID-stray, as Kafka does. Returns 0 or -errno.
int start_set_aside(const char *dir, const char *topic, int32_t partition);

#endif
