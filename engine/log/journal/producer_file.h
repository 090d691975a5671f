// A shard with many producers keeps their state beside its checkpoint, in a file to which each checkpoint appends the entries that
// have changed (data format 8, rule S16). The checkpoint names the file, how many of its blocks count, and each log's number of
// producers.
//
// An entry is stored with its index in its log's array (producer_state.h). The last entry stored for an index is the valid one. Indexes
// beyond the log's number of producers are ignored, so removals, truncations and deleted logs need no records. A block that a checkpoint
// counts is never written again. When most of the file is outdated, a checkpoint begins the next file with all entries.
//
// <run>-s<shard>.<number>.producers consists of blocks of 4 KiB. Little-endian:
//   0 u32 crc32c of the rest of the block; 4 u32 shard; 8 16B run id; 24 u32 file number; 28 u32 block number; then sections, each:
//   16B topic id; i32 partition; u16 count, at least 1; then so many times: u32 index, 46 bytes as in Kafka's .snapshot.
//   Zeros fill the block.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_PRODUCER_FILE_H
#define SLUICE_ENGINE_LOG_JOURNAL_PRODUCER_FILE_H

#include "engine/log/format/producer_state.h"
#include "engine/log/journal/store.h"

// ---- writing: on the shard's reactor, for one checkpoint at a time ---------------------------------------------------------------
// After an error nothing is lost: the next checkpoint writes what this one could not.
struct producer_file;

// Returns NULL without memory. The file itself is created by the first write.
struct producer_file *producer_file_create(struct store *store, uint32_t shard);
void producer_file_destroy(struct producer_file *f); // NULL is allowed

// Fiber. Begins a checkpoint of a shard with `logs` logs and `entries` producer entries. Returns 0 or -errno.
int producer_file_begin(struct producer_file *f, uint32_t logs, uint64_t entries);
// Queues those changed entries of a log whose indexes are in [from, to). It does not suspend. Returns 0 or -ENOMEM.
int producer_file_add(struct producer_file *f, const struct store_log_id *log, struct producer_state *state,
                      uint32_t from, uint32_t to);
// How many entries of that state producer_file_add would queue.
uint32_t producer_file_lacks(const struct producer_file *f, const struct producer_state *state);
// Any number of fibers. Writes what is queued, except for the last 256 KiB at most. Returns 0 or -errno.
int producer_file_write(struct producer_file *f);
// Fiber, after the last producer_file_add. Makes everything durable, and names it in the checkpoint's image. 0 or -errno.
int producer_file_sync(struct producer_file *f, struct sbuf *image);
// Fiber. Call when that checkpoint is durable. Removes the previous file, if there is one. Returns 0 or -errno.
int producer_file_commit(struct producer_file *f);

// ---- reading ----------------------------------------------------------------------------------------------------------------------
// `entry` has PRODUCER_SNAPSHOT_ENTRY_SIZE bytes, and is valid only during the call.
typedef void (*producer_entry_fn)(void *arg, const struct store_log_id *log, uint32_t index,
                                  const uint8_t *entry);
// Pure. Verifies one block of IO_BLOCK bytes, and calls `fn` with its entries. 0 or -EBADMSG.
int producer_block_walk(const uint8_t *block, producer_entry_fn fn, void *arg);
// Prints the path of the producer file that the checkpoint `head` names, in the journal directory `dir`.
void producer_file_path(const char *dir, const struct ckpt_head *head, char *out, size_t cap);
// Fiber. Calls `fn` with the entries that count for that checkpoint, oldest first. 0, -EBADMSG or another -errno.
int producer_file_read(const char *path, const struct ckpt_head *head, producer_entry_fn fn, void *arg);

#endif
