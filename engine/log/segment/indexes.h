// The offset index and the time index of one segment. Their files are read piecemeal, through the shard's cache (index_table.h).
// Entries are hints, which the caller verifies at the batch that they point to (S10). A missing or corrupt file is rebuilt from the
// batches. A *finished* segment is sealed, completely written and synced. The cache is *crowded* while unwritten entries take more than
// half of it.
//
// Invariants:
//   - The time index has the newest timestamp of all batches up to the last entry of the offset index. That holds for the entries
//     in the files too, unless a crash came between their writes (enum index_trust).
//   - The files have no entry at or above the log's durable end, so none turns out wrong after a crash.
//   - While the broker serves, only the holder of the log's io_lock writes the files. Segments lose their names under that lock.
//
// All functions run on the log's reactor. Those marked "Fiber" return 0 or -errno, and their caller keeps the segment alive.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_INDEXES_H
#define SLUICE_ENGINE_LOG_SEGMENT_INDEXES_H

#include "engine/batch/batch.h"
#include "engine/log/format/index.h"
#include "engine/log/format/timeindex.h"
#include "engine/log/segment/index_table.h"

struct segment;

// How far the files can be trusted when they are loaded.
enum index_trust {
    INDEX_TRUSTED,
    INDEX_DOUBTED,  // there was a crash: the time index may lack its end
    INDEX_UNSYNCED, // the files were being written at that crash, so any part of them may be lost
};

struct index_pair {
    struct index_table of[INDEX_KINDS];
    uint32_t bytes_since; // bytes of batches from the last entry of the offset index on
    bool stale; // the files may have other bytes after the written entries; the next write truncates them
};

struct segment_index {
    struct index_pair tables; // empty unless it is loaded
    struct fiber_mutex lock;  // held while the files are read or written, and during a rebuild
    bool loaded;              // `tables` covers the segment; otherwise the next use loads the files
    // A truncation, which may have given up since, has removed the files. So their absence is no sign of corruption.
    bool removed;
    enum index_trust trust;       // applies to the next load
    uint32_t usable[INDEX_KINDS]; // the next load takes at most so many entries of each file
    uint32_t rebuilds;            // counts rebuilds, so that waiting readers do not repeat one
};

// The indexes begin loaded and empty.
void segment_index_init(struct segment *s);
// Frees the indexes' memory. The next load finds unwritten entries again in the batches.
void segment_index_unload(struct segment *s);
// Moves the indexes to another shard's cache, when the log moves there.
void segment_index_move(struct segment *s, struct index_cache *to);
// Fiber. Reads the last entries of the files and walks the batches after them, which also sets the segment's max_timestamp. If such a batch
// is corrupt, it returns -EBADMSG during recovery. After recovery the indexes end there instead (segment_damage.unindexed).
int segment_load_index(struct segment *s);
// Fiber. Makes the indexes from the batches alone. On failure they stay as they were.
int segment_rebuild_index(struct segment *s);
// Fiber. The same as background work: -ECANCELED as soon as an operation takes the log, or the shard stops.
int segment_rebuild_index_yielding(struct segment *s);
// Fiber; the caller holds io_lock. Durably removes the files, which may have unreadable sectors. Their next user rebuilds them.
int segment_remove_indexes(struct segment *s);

// Indexes the batch at `pos`, which the segment's max_timestamp already covers. The indexes must be loaded.
void segment_index_add(struct segment *s, uint32_t pos, const struct batch_info *b);
// Whether the segment must roll, because of segment.index.bytes.
bool segment_index_is_full(const struct segment *s);

// This and segment_index_find give the last entry at or below `offset`, or else position 0 at the base offset. This one looks in memory
// only, and returns false if *out may be an earlier entry, perhaps a far earlier one.
bool segment_index_peek(const struct segment *s, int64_t offset, struct offset_position *out);
// Fiber. It loads the indexes, and rebuilds them if their files turn out to be damaged or missing. So do the next three.
int segment_index_find(struct segment *s, int64_t offset, struct offset_position *out);
// Fiber. The last time entry at or below the timestamp; without one, timestamp -1.
int segment_index_find_time(struct segment *s, int64_t timestamp, struct timestamp_offset *out);
// Fiber. The last time entry below the offset `end`; without one, timestamp -1.
int segment_index_newest_below(struct segment *s, int64_t end, struct timestamp_offset *out);
// Fiber. Moves *pos to the next position that has an entry. -ENOENT: there is none.
int segment_index_next_position(struct segment *s, uint32_t *pos);
// As segment_index_peek, for the last entry below a position.
bool segment_index_peek_position(const struct segment *s, uint32_t end, struct offset_position *out);
// Fiber. Tries to bring that entry into memory. It neither rebuilds nor waits for a rebuild.
void segment_index_prefetch(struct segment *s, uint32_t end);

// Whether entries should be written before the next checkpoint: the cache is crowded, or a finished segment's files lack some.
bool segment_index_wants_write(const struct segment *s);
// Fiber. Writes the new entries below the log's durable end, unless they are few or the files are in use.
int segment_write_indexes(struct segment *s, int64_t durable_end);
// Fiber. Completes the files, and syncs them if `sync` is set. All batches must be durable.
int segment_put_indexes(struct segment *s, bool sync);
// Fiber. The same for a finished segment, whose files a crash must leave consistent at any moment.
int segment_repair_indexes(struct segment *s);
// Fiber. Durably removes the entries from offset `end` on from the files. `heir`, the new segment with the batches below `end`, will load
// the remaining entries. `s` stays usable, in case the truncation gives up. All its batches must be durable. A finished segment's files are
// removed instead, and the next load rebuilds them.
int segment_truncate_indexes(struct segment *s, int64_t end, struct segment *heir);

#endif
