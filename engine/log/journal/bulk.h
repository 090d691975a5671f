// Many small changes made durable together: a topic of thousands of partitions, the clean stop of all logs. Each log would
// cost up to six syncs; one syncfs(2) covers them all.
//
// It is for files that nobody relies on before the end: until bulk_end said 0 a crash may leave each of them old, new, or
// damaged. What was written while the bulk was on counts as durable (S9, S11) only from there on.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_BULK_H
#define SLUICE_ENGINE_LOG_JOURNAL_BULK_H

#include "engine/io/fiber.h"

struct store;

// As `min`, for tests: partitions are created in bulk even beside commits, as happens when those begin just after the decision.
enum { BULK_ALWAYS = 1 };

struct bulk {
    struct store *store;
    io_file dir;
    bool on; // files are written without a sync of their own
};

// Fiber, before the first write that it is to cover. It is on if `n` logs are `min` or more (0: never), the directory can be opened and
// its file system is one where syncfs is known to hold its promise; else everything is synced as it is written.
void bulk_begin(struct bulk *b, struct store *store, uint32_t n, uint32_t min);
// Fiber. If it is on: makes all of that durable, the directory's entries too. 0 or -errno; it is off afterwards.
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
