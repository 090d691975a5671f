// With sluice.segment.reuse.bytes, a log's next segment overwrites a file that the log's own retention has deleted. A synced write into
// blocks that were written before changes no metadata, so it does not wait for the file system's journal.
//
// Such a file has *old bytes*, deleted batches with good CRCs, behind the segment's end. They must never be taken for records (S19). So a
// small *marker* file beside the segment holds their newest timestamp, and every new batch must be newer. The old bytes are removed at a
// *deadline*, sluice.segment.reuse.ms after their deletion. A file has these states; docs/internals/reuse.md has their conditions:
//
//   offered    retention has removed the segment, and its files wait in the trash for their delete delay (segment/trash.h)
//   waiting    the .log.deleted file alone stays, within the disk's limit, until its deadline
//   unnamed    a roll has taken the file and made its marker (format/reuse_marker.h). Nothing is written yet (ahead.c)
//   named      the marker is durable, and then the name <base>.log. Old bytes lie behind the segment's end
//   finished   the file is truncated and synced, as any other (S9). Only then is the marker removed (segment_cut)
//
// A file that does not suit is deleted as usual, and the roll creates a new one. The functions run on the log's reactor. Those that may
// suspend say "Fiber".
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
// Returns whether the file of the log's first segment, which retention is removing, is to be offered for reuse.
bool reuse_is_wanted(const struct log *l);
// Offers the file of `s`, which ended at the offset `end` and has just been put in the trash.
void reuse_offer(struct log *l, struct segment *s, int64_t end);
// Gives the log's offered and waiting files back to the trash. `dir` is the present path of the log's directory.
void reuse_drop(struct log *l, const char *dir);
// The log is being freed: frees memory only.
void reuse_forget(struct log *l);

// ---- reused segments
// Fiber; holds space_lock. Gives a waiting file to `s`, the new segment for a batch of `bytes` with that timestamp (ms). Returns false if
// no file suits.
bool reuse_take(struct log *l, struct segment *s, uint32_t bytes, int64_t max_timestamp);
// Fiber. Undoes reuse_take after a roll has failed: closes the file, and removes it and its marker.
void reuse_undo(struct log *l, struct segment *s);
// Fiber. Makes the marker of an unnamed segment durable. 0 or -errno.
int reuse_sync_marker(struct segment *s);
// Announces that the next batch begins at `offset`. If that leaves a gap of offsets, a reused active segment takes no more batches.
void reuse_expect_offset(struct log *l, int64_t offset);
// Fiber; holds space_lock. If the active segment is reused and empty, it cannot roll, so this removes its old bytes and its marker. Any
// other segment stays as it is. 0 or -errno.
int reuse_clear_empty(struct log *l);

// Returns how many old bytes the active segment's file has behind the segment's end; 0 if the file is not reused.
uint32_t reuse_old_bytes(const struct log *l);

// ---- deadlines
// Call it when the log has got a reused segment, by a roll or from recovery. It schedules the shard's sweep for that segment's deadline.
void reuse_note_deadline(struct log *l);
// Fiber; holds life_lock. If somebody has removed the marker of the active segment, that segment's deadline is now.
void reuse_check_marker(struct log *l);
// Returns the files whose deadline has passed to the trash.
void reuse_expire_files(struct log_env *env);
// Returns whether a deadline may have passed, so that reuse_expire_segments is to be called for each log of the shard. If so, it resets
// env->reuse.due, which those calls set again.
bool reuse_begin_sweep(struct log_env *env);
// Fiber. Removes the old bytes of the log's segments whose deadline has passed, which rolls the active one. 0 or -errno.
int reuse_expire_segments(struct log *l);

#endif
