// A log's next segment reuses a file that its own retention has deleted (S19). A synced write into blocks that were written before
// changes no metadata, so it does not wait for the file system's journal. docs/internals/reuse.md has the conditions of each state.
//
//   offered    retention has removed the segment, and its files wait for their delete delay (trash.h)
//   waiting    the .log.deleted file alone stays, within the disk's limit, until its deadline
//   unnamed    a roll has taken it and made its marker (format/reuse_marker.h). Nothing is written yet (ahead.c)
//   named      the marker is durable, and then the name <base>.log. Old bytes lie behind the segment's end
//   finished   the file is truncated and synced, as any other (S9). Only then does the marker go (segment_cut)
//
// The log's reactor only. Functions that may suspend say "Fiber".
#ifndef SLUICE_ENGINE_LOG_REUSE_H
#define SLUICE_ENGINE_LOG_REUSE_H

#include <stdbool.h>
#include <stdint.h>

struct log;
struct log_env;
struct segment;

// ---- deleted files
// Fiber; holds life_lock. Retention is about to remove the log's segment `i`: reads what reuse_is_wanted needs of it.
void reuse_prepare(struct log *l, uint32_t i);
// Whether the file of the log's first segment is to be offered.
bool reuse_is_wanted(const struct log *l);
// That segment, which ended at the offset `end`, has been put in the trash.
void reuse_offer(struct log *l, struct segment *s, int64_t end);
// The log's files go back to the trash. `dir`: what its directory is called by now.
void reuse_drop(struct log *l, const char *dir);
// The log is being freed: frees memory only.
void reuse_forget(struct log *l);

// ---- reused segments
// Fiber; holds space_lock. Gives a file to `s`, the segment for a batch of `bytes` with that timestamp (ms). False: none suits.
bool reuse_take(struct log *l, struct segment *s, uint32_t bytes, int64_t max_timestamp);
// Fiber. There is to be no such segment after all: closes the file, and removes it and its marker.
void reuse_undo(struct log *l, struct segment *s);
// Fiber. Makes the marker of an unnamed segment durable. 0 or -errno.
int reuse_sync_marker(struct segment *s);
// The next batch begins at `offset`. One that leaves a gap may not go into a reused file.
void reuse_expect_offset(struct log *l, int64_t offset);
// Fiber; holds space_lock. Makes an empty active segment an ordinary one, since it cannot roll. Others stay as they are. 0 or -errno.
int reuse_clear_empty(struct log *l);

// What its active segment has behind its end, of a reused file.
uint32_t reuse_old_bytes(const struct log *l);

// ---- deadlines
// The log has got a reused segment, by a roll or from recovery.
void reuse_note_deadline(struct log *l);
// Fiber; holds life_lock. If somebody has removed the marker of the active segment, that segment's deadline is now.
void reuse_check_marker(struct log *l);
// Returns the files whose deadline has passed to the trash.
void reuse_expire_files(struct log_env *env);
// Whether reuse_expire_segments is to be called for each log of the shard. If so, env->reuse.due starts anew.
bool reuse_begin_sweep(struct log_env *env);
// Fiber. Removes the old bytes of the log's segments whose deadline has passed, which rolls the active one. 0 or -errno.
int reuse_expire_segments(struct log *l);

#endif
