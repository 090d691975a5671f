// The log's own structure; see log.h.
#ifndef SLUICE_ENGINE_LOG_LOG_PRIVATE_H
#define SLUICE_ENGINE_LOG_LOG_PRIVATE_H

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/log/aborted.h"
#include "engine/log/ahead.h"
#include "engine/log/arrivals.h"
#include "engine/batch/legacy.h"
#include "engine/log/log.h"
#include "engine/log/segment/segment.h"
#include "engine/log/segment/trash.h"
#include "engine/log/summary.h"
#include "engine/log/tier_state.h"

// Space ahead of the writer below which more is allocated, at most; a small segment's is half of what it has.

// An end of the log and where it lies.
struct log_mark {
    int64_t offset;
    struct segment *seg;
    uint32_t pos;
};

struct log {
    union {
        struct log_home home; // what its segments see
        struct {
            LOG_HOME
        };
    };
    void *user;
    struct sl_uuid topic_id;
    char *topic;
    int32_t partition;
    uint32_t incarnation;
    int32_t leader_epoch;
    int64_t log_start;       // of a tiered log: the local start
    struct tier_state *tier; // NULL: it never was tiered
    // of the last fence that was asked for: the log start once it is durable, and of checkpoints
    int64_t floor;
    uint64_t floor_sequence; // the group of that fence
    int64_t first_dirty;     // what lies below was compacted; only summary.c changes it
    bool start_inferred;     // until the settings say whether to ask the store (recover/log_start.h)
    bool was_compacted;      // gaps in its offsets may be compaction's; never cleared
    // Changes whenever first_dirty is lowered, or anything but compaction and retention replaces records: a round's map is void then.
    uint64_t rewrites;
    struct log_swap swap;
    // At a start: the closed segments below this offset have the size that the journal noted, or so many bytes less.
    int64_t sized_end, bytes_missing;
    uint64_t swap_sequence; // the group of a fence that compaction did not wait for to its end
    struct log_mark appended, durable, visible; // visible: the high watermark
    struct log_mark *marks;                     // ring: in the journal and not yet durable
    uint32_t marks_head, marks_n, marks_cap;
    uint64_t last_sequence; // journal group of the last append
    uint64_t touched;       // last journal generation with an entry of it
    struct arrivals arrivals;
    uint64_t future_quiet_until; // log_warn_of_future
    struct segment **segments;
    uint32_t segments_n, segments_cap;
    struct producer_state producers;
    struct aborted_list aborted;
    struct {
        struct log_limits *in; // NULL: it is not counted yet
        uint32_t segments, aborted;
    } counted; // log_limits.c
    struct epoch_cache epochs;
    bool epochs_differ;       // valid batches contradict `epochs`, so reads do not compare the two
    bool aborts_unread;       // the log has markers that `aborted` may lack
    struct log_mark hint;     // where the last read ended
    struct list_node streams; // sequential readers of its files (stream.h)
    uint32_t streams_n;
    struct list_node directs; // ranges of direct writes, in order (direct.h)
    struct journal_run run;
    int64_t direct_end;            // all ranges below are whole and synced...
    int64_t confirmed;             // ...and the journal was told so
    struct list_node confirm_node; // on direct_env.unconfirmed, where it was not
    uint64_t backlog;              // bytes that were not durable at its recent appends: a moving average
    uint64_t range_ns;             // that a range of it takes: a moving average
    bool direct;                   // its batches go direct now
    enum log_priority priority;
    struct defer defer;
    struct cached cached;
    struct dirty dirty;
    struct fiber_mutex io_lock; // one write-back, checkpoint, seal or close at a time
    // One roll, opening or growth of the active segment at a time, beside a write-back: appends wait for this one only.
    // Nobody waits for memory while holding either.
    struct fiber_mutex space_lock;
    // one retention or swap at a time: who removes segments, or puts others in their place
    struct fiber_mutex life_lock;
    // One compaction or repair at a time, before life_lock. Compaction ends when somebody waits for it.
    struct fiber_mutex rewrite_lock;
    // one naming of segments at a time (ahead.c); beside the others, under none or io_lock
    struct fiber_mutex name_lock;
    struct ahead ahead;
    uint32_t preallocated;       // bytes, as the gauge has them
    struct list_node old_files;  // for reuse (reuse.c)
    uint64_t reuse_paused_until; // monotonic ns; see reuse_pause.h
    int64_t noted;               // the high watermark that a start would find
    // The base offset of a segment that recovery found torn below the log start, and whose files wait for log_drop_torn. -1: none.
    int64_t torn_segment;
    int64_t old_end;    // before its last records were lost (old_end.h); 0: none were
    bool clustered;     // log_left
    bool rolling;       // log_roll: appends wait
    uint64_t map_bytes; // that its next compaction begins with, at least
    struct later_work index_work;
    uint64_t index_retry_at; // reactor_now from which appends may ask for index_work again
    struct later_work grow;
    bool allocating;     // it allocates space ahead of the writer, or waits for its turn
    uint32_t finished_n; // segments before this one are finished
    bool linked;         // its directory is a symbolic link (log_left)
};

static inline struct log *log_of(struct log_home *home)
{
    return SL_CONTAINER_OF(home, struct log, home);
}
struct segment *log_active(const struct log *l);
// The first segment behind the one that starts at `base`, which need not be there any more. NULL: none.
struct segment *log_segment_behind(const struct log *l, int64_t base);
// For a walk over segments that is suspended: where what follows `s` begins, asked before; -1: nothing does yet. And where to go
// on afterwards: the segment that holds `end` by then, which may be a larger one that compaction made of `s` and others, and
// has to be looked through from its start. NULL: none.
int64_t log_segment_end(const struct log *l, const struct segment *s);
struct segment *log_segment_next(const struct log *l, struct segment *s, int64_t end); // fiber; releases `s`
int log_push_segment(struct log *l, struct segment *s);
// The segment that holds `offset`: the last whose base is at or below it. NULL: none.
struct segment *log_segment_for(const struct log *l, int64_t offset, uint32_t *index);
// Takes what direct writes brought into the file as written back, as far as it is durable.
void log_pass_direct(struct log *l, struct segment *s);
// Space ahead of the appends got short: more is allocated in the background.
void log_allocate_ahead(struct log *l);
void log_room_init(struct log *l);
// Adds the published batch at the position of `at` to the journal, and to a range if it goes direct. The durable end waits for a
// new range at the offset of `at`. `a`: its append, or NULL if that is over. Returns its group.
uint64_t log_journal_batch(struct log *l, const struct log_mark *at, const struct batch_info *b,
                           const struct log_append *a, enum direct_want want);
// The last `bytes` in front of the appended end were added so, and are durable with that group.
void log_note_journalled(struct log *l, uint32_t bytes, uint64_t sequence);
// Confirms the direct writes of a few logs. Not between a prefix and its batch.
void log_confirm_others(struct log_env *env);
void log_journal_head(struct log *l, struct segment *s, uint32_t pos, const uint8_t *head);
// Fiber. Before its file is cut: the block that holds the end of `s` is in the open journal file from its first byte (S5).
int log_hold_tail(struct log *l, struct segment *s, bool wait);
int log_wait_durable(struct log *l, int64_t offset);       // until what lies below is
int log_wait_tail(struct log *l, const struct segment *s); // until that is durable
// Fiber: until the journal has the group `sequence` durably. 0, or the error of a directory that failed.
int log_wait_journal(struct log *l, uint64_t sequence);
// Fiber. Until the journal of `env` has room for an entry of `bytes`. 0, the error of a directory that failed, or -EAGAIN after `ns`.
int log_env_await_room(struct log_env *env, uint32_t bytes, uint64_t ns);
// Where the durable bytes of a segment end.
uint32_t log_durable_position(const struct log *l, const struct segment *s);
// Work on it that nobody waits for failed. A broken disk takes the directory offline (S8); what else it was is tried again.
void log_broken(struct log *l, int err);
// Its files do not match its memory any more: nothing more is written in this directory, and the next start recovers.
// A shortage in a log that is being deleted is ignored.
void log_fail(struct log *l, int err);
// Fiber. For work that cannot be taken back and ended with `rc`. True: that is a shortage, it was reported as `what`, and some
// time has passed. A stop has only a few seconds for this, and a deletion does not wait. *tries: 0 at first.
bool log_must_retry(struct log *l, int rc, uint32_t *tries, const char *what);
// The only writer of gate.op; asserts that the transition is legal (exclusive.c).
void log_become(struct log *l, enum log_op op);
// Fiber; holds io_lock. Writes what is durable back; `sync`: makes it durable there. Sealed segments are waited for, until
// their last byte is durable in the journal, and finished (S9), if `finish`.
int log_write_locked(struct log *l, bool sync, bool finish);
// Directory of a partition. `out` of 1400 bytes.
void log_dir_path(const char *dir, const char *topic, int32_t partition, char *out, size_t cap);
// The path a directory gets when it is put aside; `id` NULL: unknown.
void log_aside_path(const struct log *l, const struct sl_uuid *id, const char *what, char *out, size_t cap);
struct log *log_alloc(struct log_env *env, const char *dir, const char *topic, const struct sl_uuid *topic_id,
                      int32_t partition, const struct log_config *cfg);
// A journal entry of the log that tells of no batch.
struct jentry log_entry(const struct log *l, enum jentry_type type);
// What a checkpoint says of a log.
struct log_state {
    int64_t start, end, high_watermark;
    const struct segment *active; // NULL: it has none
    const struct producer_state *producers;
    bool producers_in_file; // so only their number is encoded
    const struct epoch_cache *epochs;
};
// `put`: ckpt_add or ckpt_part_encode. 0 or -ENOMEM.
int log_encode_state(const struct log *l, const struct log_state *st,
                     int (*put)(struct sbuf *out, const struct ckpt_log *c), struct sbuf *out);
int log_write_small(struct log *l, const char *name, const struct sbuf *b);
// Writes the producer snapshot of `offset` from an encoded image.
int log_write_snapshot(struct log *l, int64_t offset, const uint8_t *image, size_t n);
// Fiber. The log has no segment: writes the snapshot at its end, which is all that a later truncation would know of its producers (T10).
int log_keep_producers(struct log *l);
// Fiber. Replaces `out` by the producer snapshot of `offset`, expired producers included. 0, -ENOENT, -EBADMSG or another -errno.
int log_read_snapshot(const struct log *l, int64_t offset, struct producer_state *out);
int log_encode_snapshot(const struct log *l, uint8_t **image, size_t *n);
// Starts a fiber that reads from the file: rd->done will run. -EINPROGRESS, or 0 with rd->err.
int log_read_cold(struct log *l, struct log_read *rd);
// Serves `rd` from what is in memory of `s`, in the cold cache or not, without suspension; where its reader goes on is known.
// False: that needs the file.
bool log_read_cached(struct log *l, struct segment *s, struct log_read *rd);
// Pieces of extents for [pos, pos + n) of a segment, all of it in memory and secured (retained.h). 0 or -ENOMEM.
int log_add_pieces(struct segment *s, uint32_t pos, uint32_t n, struct log_read *rd);
// Where reading below `limit` ends in segment `s`. Only ends that the log knows are exact positions; another limit (the
// last stable offset) is found by walking. Returns the position or -EAGAIN when that needs the file.
int64_t log_limit_position(const struct log *l, const struct segment *s, int64_t limit);
// How many bytes from `pos`, where batch `b` starts, the reader gets: upstream's rule of LogSegment.read, and its rule that
// a first batch that does not fit is left out rather than cut.
uint32_t log_want_bytes(const struct log_read *rd, uint32_t pos, uint32_t end, const struct batch_info *b);
// Whether the batch at the position of an index entry is the one that the entry tells of; offset -1: it tells of none.
static inline bool log_hit_holds(const struct offset_position *hit, const struct batch_info *b)
{
    return hit->offset < 0 || SL_CANARY(INDEX_BELIEVED) ||
           b->base_offset + b->last_offset_delta == hit->offset;
}
// Position and header of the batch that holds `offset`, or the first behind it. -ENOENT: behind the end of the segment.
int log_find_batch(struct segment *s, int64_t offset, uint32_t *pos, struct batch_info *b);
// The same within a walk.
int log_find_scanning(struct segment_scan *sc, int64_t offset, uint32_t *pos, struct batch_info *b);
// The same through the cold cache: for readers.
int log_find_cached(struct segment *s, int64_t offset, uint32_t *pos, struct batch_info *b);
// Fiber. As segment_read_bytes, from memory or through the cold cache if that can help. The caller checks the bytes.
int log_read_bytes(struct segment *s, uint32_t pos, uint8_t *dst, uint32_t n);
// A segment that was rolled is written, cut and synced in the background. Takes `snapshot`, which may be NULL.
void log_seal_later(struct log *l, struct segment *s, uint8_t *snapshot, size_t snapshot_len);
// Fiber. A new active segment, though the present one has room.
int log_roll(struct log *l);
void log_report_preallocated(struct log *l); // updates the gauge; no suspension
// How many segments from the first on lie below the log start or are beyond these limits (-1: none), as retention.c counts; the active
// one may be among them. `local`: a time in the future counts as that of the file. Fiber; holds life_lock. 0 or -errno.
struct retention_rule {
    int64_t ms, bytes;
    bool local;
    bool follows; // log_retain_following
};
int log_count_expired(struct log *l, const struct retention_rule *rule, uint32_t *n);
// Fiber; holds life_lock. Removes the segments below the start. Returns how many, or -errno.
int log_remove_below_start(struct log *l);
// Fiber. The first record of the whole stored batch at `raw` that is at or after `ts` and at or behind offset `start`. 0, -ENOENT, -errno.
// -E2BIG: that record, or one before it, exceeds `max_record_bytes`, which is as in log_config.
int log_batch_find_time(const uint8_t *raw, const struct batch_info *b, uint32_t max_record_bytes, int64_t ts,
                        int64_t start, int64_t *offset, int64_t *timestamp);
// The log starts at `offset`, in memory: its fence is durable.
void log_move_start(struct log *l, int64_t offset);
// The local or the remote start has moved: see log_env.stable_moved.
void log_report_start(struct log *l);
// Moves the start to where a durable fence says that it is: whoever asked for it may have waited no longer.
void log_settle_start(struct log *l);
// How long what cannot go on without a fence waits for it: on a full disk the journal may have no room.
static const uint64_t LOG_FENCE_WAIT_NS = 5000ull * 1000 * 1000;
// Fiber. Waits until the fence of that group is durable. 0; -errno of a failed directory; -ECANCELED: the log was closed, or the
// shard stops; -ETIMEDOUT at `until` (monotonic ns): the fence waits on, for the journal has no room.
int log_fence_wait(struct log *l, uint64_t sequence, uint64_t until);
// Fiber. Nothing of the log remains: durable, or the journal has no room for it. -errno of a failed directory.
int log_fence_all(struct log *l);
// Marks that stand at the end of a segment that goes move to the one that follows.
void log_move_marks(struct log *l, const struct segment *gone, struct segment *next);
// Adds the fence entry: entries of earlier groups in segments below `settled` lay no bytes any more.
uint64_t log_add_fence(struct log *l, int64_t floor, int64_t settled);
bool log_wants_roll(const struct log *l, uint32_t bytes, int64_t max_timestamp);
void log_index_batch(struct log *l, struct segment *s, uint32_t pos, const struct batch_info *b);

// log_age.c. Neither suspends.
// At each roll and each retention check: later appends then do not make the present records younger.
void log_note_arrivals(struct log *l);
// The age of records below the offset `end` with that timestamp (0 or more). It is their age by the expiry clock, or by the wall clock
// as far as this process has known them for so long. 0 or less: they may be new.
int64_t log_age_ms(const struct log *l, int64_t timestamp, int64_t end);
// Retention has stopped at the segment or object that begins at `base`, whose newest record has `timestamp`. Warns of a future one.
void log_warn_of_future(struct log *l, int64_t base, int64_t timestamp);

// log_index.c. None of these suspends.
void log_index_init(struct log *l);
void log_index_write_later(struct log_home *home);
void log_index_write_if_due(struct log *l, const struct segment *s);
// The log's indexes count in the cache of `to` from now on.
void log_index_move(struct log *l, struct log_env *to);

#endif
