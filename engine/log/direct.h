// The direct path: a busy log's batches go straight to the segment file, and the journal only refers to them (S2, S5, S7).
//
// A direct batch at [a, b) of a segment has in its journal entry the bytes up to its first block boundary and those behind its
// last one ("edges", flag JE_EDGES); the whole blocks between are in the segment alone. Batches that follow each other
// make one *range* of blocks, which is written at once out of the extents, and synced:
//
//      journal  ..inline..|edge|                          |edge|.. or the next batch's edge
//      segment            |    |======= range ============|    |
//                         a    from (or the block of a)   to   b
//
// Where the range includes the block of `a`, as it does for all but the first batch of a steady stream, the entry leaves the first
// edge out (JE_HEADLESS). Where the next batch follows in the same commit group and lengthens the same range, the entry leaves
// the last edge out (JE_TAILLESS). So the journal has only the two ends of such a *run*. A batch need not hold a whole block: one
// that lies inside a block of the run's range has both flags and no payload, and one inside the run's last, partial block is inline.
//
// Each range changes the file system's metadata, so its sync costs a commit of that journal, with blocks of all files that are being
// written. So while many ranges are open, small ones start together with the group that has their last batch, unless they are
// behind a slow one of their log. They are synced at the next tick of a clock, and share such a commit. Others are written with RWF_DSYNC.
//
// How an acknowledged record could be lost, and why it is not:
// - Told before it is there. A log's durable end passes a direct batch when its entry's group *and* its range are durable: the
//   end is the lower of what the journal says and where the first unfinished range begins (direct_durable_end). Ranges end
//   in any order and hold up only their own log.
// - A block with acknowledged bytes is torn by a range. The block of `a` is written only if nothing wrote it before: then all it
//   holds is in the journal, which is kept until a checkpoint has written the block, and that counts as written
//   (segment->wb_end). Else the range begins at the next block, and write-back fills the one that was left out.
//   The block of `b` is never written: the next range or write-back does.
// - Recovery lays the edge before a headless batch over the block that they share, and a second power cut tears the head, which the
//   journal does not have. Recovery does not write a last, partial block that already holds the journal's bytes (layer_flush). If it
//   does not hold them, the range never ended, and the headless batch was not acknowledged.
// - A batch is acknowledged while its last block is in memory only. A run has one group and one range, and that range includes the
//   block. When the group is sealed, the range starts or an inline batch comes, the run ends with its edge (journal_run.c).
// - Write-back rewrites a range whose only copy is in the file, or writes an older version of its first block over it: it
//   leaves out the blocks of segment->cov, the ranges opened and not yet passed by `flushed`, whole or in flight.
// - A checkpoint recycles the journal's entries of batches that it did not write because the durable end stood before an
//   unfinished range: it waits for the ranges that were open when it began (direct_wait), and for those that its part tells
//   of before it is in force (direct_drain).
// - After a crash a range is taken for whole that is not. Recovery reads each direct batch that is not confirmed and checks it
//   against its entry; where one does not hold, the log ends. JE_CONFIRMED(log, offset) is added behind the completion of
//   all ranges below `offset`, with the next append of any log of the shard; a checkpoint confirms what it tells of. Confirmed
//   ones are not read but for the header (of headless ones a sample); one that does not fit its entry refuses the start.
//
// Which batches: while the disk has no room to write records twice (engine/io/write_path.h), those of the logs with the largest
// backlogs, whatever the batches' sizes. A log's backlog is its bytes that are not durable yet. With a configured threshold
// (direct_config.min) that alone decides. On a saturated disk ranges queue, and grow while they wait. Never control batches, nor
// those of a segment whose name is not durable yet (ahead.c).
//
// The ranges of a replica that catches up (LOG_BACKGROUND_DIRECT) are no commits. They are written a piece at a time, as the I/O
// scheduler allows, and then synced. They take no slot, and no other log's choice depends on them.
#ifndef SLUICE_ENGINE_LOG_DIRECT_H
#define SLUICE_ENGINE_LOG_DIRECT_H

#include "engine/log/segment/direct_env.h"
#include "engine/base/pool.h"
#include "engine/io/reactor.h"
#include "engine/log/journal/journal.h"

struct log;
struct log_env;
struct segment;

enum {
    DIRECT_RANGE_MAX = POLICY_RANGE_MAX, // a longer one is closed, and another opened
    DIRECT_IOV_MAX = 64,
    DIRECT_OPEN_MAX =
        1024 // ranges of a shard; with more, batches go inline, unless they were deferred before
};

void direct_env_init(struct log_env *env, const struct direct_config *cfg);
void direct_env_destroy(struct direct_env *d);

struct direct_choice {
    uint8_t flags; // of the batch's journal entry; with JE_EDGES, direct_add follows
    enum journal_run_step step;
    uint32_t slack_ns; // see struct jentry
};
enum direct_want {
    DIRECT_IF_FASTER,
    DIRECT_NEVER,
    DIRECT_ALWAYS, // only if direct_is_possible, or was when its deferred run began (defer.h): one range, of any size
};
// Whether a range could be opened in the segment now.
bool direct_is_possible(const struct log *l, const struct segment *s);
// Whether the configuration asks for a range for so few bytes.
bool direct_wants_small_run(struct log *l, uint32_t bytes);
// Counts the published batch at [pos, pos + bytes) and chooses its way; once for every batch.
struct direct_choice direct_choose(struct log *l, struct segment *s, uint32_t pos, uint32_t bytes,
                                   enum direct_want want);
// `before`: an earlier end of the log, at which its durable end waits if the batch opens a range; `end`: behind the batch.
// `sequence`: the group of its entry.
void direct_add(struct log *l, struct segment *s, enum journal_run_step step, uint32_t pos, uint32_t bytes,
                int64_t before, int64_t end, uint64_t sequence);
// Once a turn, after journal_flush: starts what may start. True if something was started.
bool direct_flush(struct log_env *env);
// Up to where the log is durable when the journal is up to `end`.
int64_t direct_durable_end(const struct log *l, int64_t end);
// Below which offset all ranges are whole and synced, for JE_CONFIRMED.
int64_t direct_confirmed(const struct log *l);
// Fibers. Wait for the ranges of a log, or of the shard, that are open now; end early when the directory fails: 0 or its error.
int direct_wait(struct log *l);
int direct_drain(struct log_env *env);

// Moves `flushed` over what is whole in the file up to the durable end. Returns the number of bytes.
uint32_t direct_pass(struct segment *s, uint32_t durable);

#endif
