// Replay: what the journals and checkpoints of one life say, read and verified (storage rules S3 and S4).
//
// Used by store.c at a start; nothing else includes this but its tests. Replay never writes.
//
// Per shard, the groups of its files form one chain: generations in order, in each file from position 0 on, sequence +1
// and the previous group's crc from group to group. The chain starts at the checkpoint's first needed generation and ends
// at the first group that does not verify (the break). What follows a break is dropped, but every 4 KiB behind it is
// looked at for a group header of this life: if one says that the group at the break was durable, acknowledged records
// are lost, and the start is refused. (A group's sequence is at most JOURNAL_SLOTS_MAX beyond its durable-through; a block
// that claims more is somebody's payload.) That is the rest of the file in which the chain ends, and the first MiB of every
// other: a group that lies deeper in a file than that has its predecessor there, or was preceded by a durable one that is
// larger than that and that the drive never wrote.
//
// So a start reads what the last life wrote since its last checkpoint, that rest, and little more.
//
// The chain of a file whose generation is below the needed one only tells which sequence the needed one begins with.
//
// Memory does not depend on the journal's size. The first pass verifies everything, sums up each log (fences, confirmations, its
// last cut), and keeps the entries while they fit. If they do not, the logs are *streamed*: a second pass walks the same chain,
// verifies it again, and hands the entries out in *windows*, each as large as memory allows.
//
// Behind a shard's chain come the batches that only its cache ring has (S20). Each pass reads them from the ring's files, by an index.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_REPLAY_H
#define SLUICE_ENGINE_LOG_JOURNAL_REPLAY_H

#include "engine/log/journal/store.h"

// ---- one shard's chain, pure (replay_chain.c) -----------------------------------------------------------------------
struct replay_file {
    char name[80];
    uint8_t *data; // its bytes [from, loaded); unreadable blocks are zeros
    bool *unread;  // a flag for each block of the file; NULL: there is none
    uint64_t len;  // a multiple of JOURNAL_BLOCK
    uint64_t from, loaded;
    // found by replay_chain
    uint64_t generation; // that the header at position 0 claims; 0: none of this life and shard
    uint64_t walked;     // bytes of the chain, from position 0
};

struct replay_chain {
    // in
    struct sl_uuid life;
    uint32_t shard;
    uint64_t first_generation;
    struct replay_file *files;
    uint32_t n;
    jentry_fn fn; // called for every entry of the chain, in order; its non-zero result ends the walk
    void *arg;
    // Makes [at, upto) of a file be there, or more of it up to `most`; what was there of any file may go. 0 or -errno.
    // NULL: all files are there, whole.
    int (*load)(void *load_arg, struct replay_file *f, uint64_t at, uint64_t upto, uint64_t most);
    void *load_arg;
    // out
    uint64_t groups, last_sequence, last_generation;
    uint64_t durable_through; // the highest that was seen anywhere
    char break_file[80];
    uint64_t break_position;
    int failed; // what load said
};
// 0; -EUCLEAN with the break set when a group that was durable is broken or missing; -EIO with the break set where the chain would
// go on in a block that cannot be read: nobody knows what is in it; or what load or fn said.
int replay_chain(struct replay_chain *c);

// ---- what is known of every log (replay.c) ----------------------------------------------------------------------------
struct replay;

// `limit`: bytes of entries that it holds at a time, give or take one entry; 0: any. Those of topic `first` (may be NULL) are the
// last to be given up. NULL: out of memory.
struct replay *replay_create(uint64_t limit, const struct sl_uuid *first);
void replay_destroy(struct replay *r);
uint64_t replay_peak(const struct replay *r); // the most that it has held

// Takes a checkpoint image (malloc'd; owned from here on, even on failure). *first_generation is what it says.
// 0, -EBADMSG (also for another life or shard), -EUCLEAN (a log in two shards), -ENOMEM.
int replay_add_checkpoint(struct replay *r, uint8_t *image, size_t n, const struct sl_uuid *life,
                          uint32_t shard, uint64_t *first_generation);
// Fiber, next, if that checkpoint names a producer file: gives its logs their snapshots. 0, -EBADMSG or another -errno.
int replay_add_producers(struct replay *r, const char *path, const struct ckpt_head *head);
// A jentry_fn, `arg` the replay: adds the entry to its log. 0, -EUCLEAN (a log in two shards), -ENOMEM.
int replay_add_entry(void *arg, const struct jgroup *g, const struct jentry *e, const uint8_t *payload);
// After all were added: drops every entry that a later fence of its log does not keep. Fences stay.
//   - a BATCH is void if its last offset lies at or above the end;
//   - a fence's segment base says which segments are settled: those below it were finished, and perhaps rewritten since, or lie
//     wholly below the floor. A BATCH there counts for the end, producers and epochs only (state_only); a PREFIX there is void;
//   - the floor is where the log starts; it voids nothing by itself: a segment that it lies in keeps all its bytes;
//   - a CONFIRMED beyond the end confirms up to the end; an EPOCH at or above the end is void;
//   - a last fence with floor INT64_MAX deletes the log.
void replay_apply_fences(struct replay *r);
struct store_log *replay_find(struct replay *r, const struct sl_uuid *topic_id, int32_t partition);
// The i-th log in no order; NULL beyond the last.
struct store_log *replay_log_at(struct replay *r, uint32_t i);
uint32_t replay_logs_unused(const struct replay *r, store_log_fn each, void *arg);

// A further pass over a shard's chain, for its streamed logs that have a consumer. False: it has none.
bool replay_pass_begin(struct replay *r, uint32_t shard);
// For each entry of the chain. 0, -ENOMEM, or one of these, after which the window is handed out and cleared.
enum { REPLAY_WINDOW_FULL = 1, REPLAY_PASS_DONE };
int replay_pass_entry(struct replay *r, const struct jentry *e, const uint8_t *payload);
// Each log that has entries in the window, once; then NULL.
struct store_log *replay_window_next(struct replay *r);
void replay_window_clear(struct replay *r);

// After replay_apply_fences: the offset behind the last record that the checkpoint or an entry has of the log.
int64_t replay_log_end(const struct store_log *log);

// ---- files (replay_read.c), fibers ------------------------------------------------------------------------------------
struct replay_source {
    const char *dir; // the journal directory
    const struct sl_uuid *life;
    uint32_t shards;
    bool unreadable_is_torn; // store_take_unreadable
    const struct store_memory *memory;
    uint64_t *first_generations; // of each shard: replay_read_life fills them in
};
// Reads and verifies everything of a life. 0; -EUCLEAN and -EIO with err naming file and position; -errno.
int replay_read_life(struct replay *r, const struct replay_source *from, char *err, size_t cap);
// After it: store_stream.
int replay_stream(struct replay *r, const struct replay_source *from, store_feed_fn feed, char *err,
                  size_t cap);
// Reads [from, to) of an open file, multiples of a block, to its place in f->data; blocks that cannot be read are zeros and marked in
// f->unread, *bad counts them. 0, -ENOMEM, -errno.
int replay_read_blocks(io_file h, struct replay_file *f, uint64_t from, uint64_t to, uint32_t *bad);

// ---- cache rings (replay_ring.c), fibers ------------------------------------------------------------------------------
// After the shard's chain: adds the batches that continue its logs, as inline entries. Syncs the files if anything in them may be used.
// 0 or -errno; what cannot be read is no error.
int replay_ring_read(struct replay *r, const struct replay_source *from, uint32_t shard, char *err,
                     size_t cap);
// After the chain of a further pass: calls `fn` with the same entries, for the logs that the pass is for. 0, what `fn` said, or -errno.
int replay_ring_stream(struct replay *r, const struct replay_source *from, uint32_t shard, jentry_fn fn,
                       void *arg, char *err, size_t cap);
// store_read_cached.
int replay_ring_batch(struct replay *r, const struct replay_source *from, const struct jentry *e,
                      uint8_t **batch);

#endif
