// With deferred writes (S12), the batches of a topic with write.caching wait in memory, and are then written once.
// Only those in the cache ring are deferred (cached.h).
//
// A deferred batch is appended like any other: it has its offsets, its space in the segment and its effect on the producer state,
// and consumers can read it. Only the journal does not know of it yet. The deferred batches of a log are its *run*. They are the
// last ones of its active segment. A *flush* adds their entries to one commit group, and writes their whole blocks as one range
// (direct.h). So recovery sees nothing but ordinary direct batches. A small run is not worth a request, and goes into the journal.
//
// Each append books the journal space that its flush will need (journal_book). So a flush never waits and never fails, also on a
// full disk, and any code that needs the log's batches in the journal just calls log_flush:
// - before any other batch or a fence of the log, because replay must not meet a hole;
// - before a checkpoint describes the log, and before a roll, because both speak of its appended end;
// - before it waits for the durable end: a response, a move, a truncation, a clean stop.
//
// All other flushes are scheduled here. A run is due shortly before flush.ms has passed, at DEFER_RUN_MAX bytes, and at
// flush.messages records. While runs take too much memory or half of the cache ring, the oldest are flushed early.
// Only a *window* of flushed bytes is in flight, so that other topics' commits find a short queue, and flushes start in waves,
// which share a commit group and a commit of the file system's journal. When producers are faster than the disk, their appends wait.
//
// The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_LOG_DEFER_H
#define SLUICE_ENGINE_LOG_DEFER_H

#include "engine/log/segment/defer_env.h"

struct log_append;
struct log_env;

enum {
    DEFER_RUN_MAX = 4 << 20,
    // Bytes in flight at most: two full runs, so that the disk stays busy while one waits for the file system.
    DEFER_WINDOW = 2 * DEFER_RUN_MAX,
    DEFER_SMALL_RUN = 32 << 10, // below this, writing twice costs a cloud volume less than a request does
};

// What a log has of it.
struct defer {
    struct list_node node, due_node; // on defer_env.runs and .due
    struct timer timer;
    uint64_t deadline; // monotonic ns: flush.ms after the run's first append
    int64_t base;      // the log's end before the run
    uint32_t position; // of the run in its segment
    uint64_t records, booked;
    uint32_t bytes, batches; // 0: there is no run
    uint64_t writing;        // its part of defer_env.writing
};

// `most`: bytes that may be deferred or in the window; 0: nothing is deferred. One batch may exceed it.
void defer_env_init(struct log_env *env, uint64_t most, const struct defer_owner *owner);
void defer_init(struct log *l);
// Memory only: the log is freed.
void defer_forget(struct log *l);

// True: the log's next append has to wait for defer_owner.resume.
bool defer_holds_back(struct log *l);
// For log_append, before it publishes the batch. True: the batch joins the run. False: the run was flushed, and the caller
// journals the batch.
bool defer_take(struct log *l, const struct log_append *a);
// The cache ring has taken a batch, or has changed its file.
void defer_on_cached(struct log_env *env);
// So many bytes of the log have become durable.
void defer_on_durable(struct log *l, uint64_t bytes);
// An append finds no memory: runs are flushed for as long as log_env.short_of_memory says so.
void defer_hurry(struct log_env *env);

// Adds the log's run, if it has one, to the journal now. After a failure of the directory it only forgets the run.
void log_flush(struct log *l);
// The same for all logs of the shard.
void log_env_flush(struct log_env *env);

#endif
