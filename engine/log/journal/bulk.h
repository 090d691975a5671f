// Many small changes made durable together: a topic of thousands of partitions, the clean stop of all logs. Each log would
// cost up to six syncs; one syncfs(2) covers them all.
//
// It is for files that nobody relies on before the end: until bulk_end said 0 a crash may leave each of them old, new, or
// damaged. What was written while the bulk was on counts as durable (S9, S11) only from there on.
//
// syncfs also reports any earlier failed write-back on the file system that no syncfs has reported yet, whichever program's it was. So a
// bulk *probes* with one more call before its first write. A failed syncfs may have lost any unsynced bytes (S8), so the probe is made
// only while the directory has none, and its failure counts for nothing only if that was so until its end.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_BULK_H
#define SLUICE_ENGINE_LOG_JOURNAL_BULK_H

#include "engine/io/fiber.h"

struct store;

// As `min`, for tests: partitions are created in bulk even beside commits, as happens when those begin just after the decision.
enum { BULK_ALWAYS = 1 };

struct bulk {
    struct store *store;
    io_file dir;
    bool on;      // files are written without a sync of their own
    bool entered; // bulk_enter has allowed that
};

// Fiber. It is on if `n` logs are `min` or more (0: never), the directory can be opened and its file system is one where syncfs is known
// to hold its promise; else everything is synced as it is written.
void bulk_begin(struct bulk *b, struct store *store, uint32_t n, uint32_t min);

// What bulk_enter does if the directory has unsynced bytes.
enum bulk_probing {
    BULK_PROBE_OR_END, // it waits while they become fewer, and then turns the bulk off
    BULK_PROBE_OR_GO,  // it waits likewise, and then goes on without a probe
    BULK_NO_PROBE,     // there is none in any case
};
// Fiber, before each write that the bulk is to cover, and not beside commits. The first call probes, and turns the bulk off if that fails.
// Returns whether it is on.
bool bulk_enter(struct bulk *b, enum bulk_probing probing);
// Any thread. These enclose writes to the directory that are not synced at once. `store` may be NULL.
void bulk_note_unsynced(struct store *store);
void bulk_note_synced(struct store *store);

// Fiber. If it was entered: makes all of that durable, the directory's entries too. 0 or -errno; it is off afterwards.
int bulk_end(struct bulk *b);
// Fiber. Ends it without making anything durable: what it was for has failed, or was synced file by file.
void bulk_drop(struct bulk *b);
// Fiber. Makes one file that was written in bulk durable, and its name. 0 or -errno.
int bulk_sync_file(const char *path);
// Any thread. Whether bulk_await would wait now. That can take as long as other programs' writes, so no client should depend on it.
bool bulk_is_syncing(const struct store *store);
// Fiber, of any reactor, after a file's own sync has succeeded. A syncfs that fails may have lost that file's bytes and taken the error
// (S8), so this waits for those in flight. 0, or -EIO if the directory has failed.
int bulk_await(const struct store *store);

#endif
