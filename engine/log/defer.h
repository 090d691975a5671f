// Deferred writes: the batches of a topic with write.caching wait in memory, and are then written to the disk once, in large pieces
// (S12). Only batches in the cache ring are deferred; that is their copy in the page cache, which survives a crash of the process
// (cached.h).
//
// A deferred batch is appended like any other: it has its offsets, its space in the segment and its effect on the producer state, and
// consumers can read it. Only the journal does not know of it yet. The deferred batches of a log are its *run*. They are the last batches
// of its active segment. A *flush* adds their entries to one commit group (one journal write), and writes their whole blocks straight to
// the segment as one range (direct.h). So recovery sees nothing but ordinary direct batches. A small run is not worth a disk request of
// its own, and its bytes go into the journal.
//
// Each append reserves the journal space that its flush will need (journal_book). So a flush never waits and never fails, even on a full
// disk, and any code that needs the log's batches in the journal just calls log_flush:
// - before any other batch of the log, or a fence (an entry that invalidates earlier ones), because replay must not meet a hole;
// - before a checkpoint describes the log, and before a roll, because both record the appended end;
// - before it waits for the durable end: a response, a move, a truncation, a clean shutdown.
//
// All other flushes are scheduled here. A run is due shortly before flush.ms has passed, at DEFER_RUN_MAX bytes, and at flush.messages
// records. While runs take too much memory or half of the cache ring, the oldest are flushed early. Only a *window* of flushed bytes is
// in flight, so that other topics' commits find a short queue. Flushes start in waves, which share a commit group and a commit of the
// file system's journal. When producers are faster than the disk, their appends wait.
//
// Only the shard's reactor calls these functions, and none suspends.
#ifndef SLUICE_ENGINE_LOG_DEFER_H
#define SLUICE_ENGINE_LOG_DEFER_H

#include "engine/log/segment/defer_env.h"

struct log_append;
struct log_env;

enum {
    DEFER_RUN_MAX = 4 << 20, // bytes at which a run is full
    // Bytes in flight at most: two full runs, so that the disk stays busy while one waits for the file system.
    DEFER_WINDOW = 2 * DEFER_RUN_MAX,
    // Below this many bytes, writing a run twice costs a cloud volume less than a further request does.
    DEFER_SMALL_RUN = 32 << 10,
};

// The run of one log.
struct defer {
    struct list_node node, due_node; // on defer_env.runs and .due
    struct timer timer;              // makes the run due shortly before its deadline
    uint64_t deadline;               // monotonic ns: flush.ms after the run's first append
    int64_t base;                    // the log end offset before the run
    uint32_t position;               // the byte position of the run in its segment
    uint64_t records, booked;        // the run's records; the journal bytes reserved for its flush
    uint32_t bytes, batches;         // the size of the run; 0: there is no run
    uint64_t writing;                // the log's flushed bytes that are not durable yet
};

// `most` limits the shard's bytes that are deferred or in flight; with 0 nothing is deferred. One batch may exceed the limit.
void defer_env_init(struct log_env *env, uint64_t most, const struct defer_owner *owner);
void defer_init(struct log *l);
// Drops the run of a log that is being freed, without writing it.
void defer_forget(struct log *l);

// Returns true if the log's next append has to wait until defer_owner.resume is called.
bool defer_holds_back(struct log *l);
// For log_append, before it publishes the batch. Returns true if the batch joins the run. Otherwise the run has been flushed, and the
// caller journals the batch.
bool defer_take(struct log *l, const struct log_append *a);
// Call it when the cache ring has taken a batch or changed its file: the oldest run may then have to be flushed.
void defer_on_cached(struct log_env *env);
// Reports that `bytes` of the log have become durable, which frees room in the window.
void defer_on_durable(struct log *l, uint64_t bytes);
// Call it when an append finds no memory. Runs are then flushed for as long as log_env.short_of_memory is set.
void defer_hurry(struct log_env *env);

// Adds the log's run, if it has one, to the journal now. After a failure of the directory it only forgets the run.
void log_flush(struct log *l);
// The same for all logs of the shard.
void log_env_flush(struct log_env *env);

#endif
