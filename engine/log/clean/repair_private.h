// What the files that repair a damaged segment share (repair.h). The repair writes the segment anew, and all of it runs in fibers.
// - repair_check.c *walks* the old segment, and divides it into valid batches and damaged ranges.
// - repair_fetch.c fetches copies of a damaged range from other replicas. Offsets that no replica supplies are a *hole*.
// - repair_markers.c makes the *plan* of the transaction markers that lay in holes, which are restored if the operator gives a hole up.
// - repair.c drives these, and writes the new segment.
#ifndef SLUICE_ENGINE_LOG_CLEAN_REPAIR_PRIVATE_H
#define SLUICE_ENGINE_LOG_CLEAN_REPAIR_PRIVATE_H

#include "engine/base/sort.h"
#include "engine/log/check.h"
#include "engine/log/clean/compact_private.h"
#include "engine/log/clean/repair.h"

static inline bool log_was_compacted(const struct log *l)
{
    return l->cfg.compacted || l->was_compacted;
}

// Returns the index of the first aborted transaction whose marker is at or after `offset`.
static inline uint32_t aborted_list_from(const struct aborted_list *list, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, list->n, list->v[i].last_offset < offset);
}

// ---- the walk over a segment that may be damaged (repair_check.c) -------------------------------------------------------------
struct damage_walk {
    struct log *l;
    struct segment *s;
    uint32_t pos, size;  // the byte positions of the next batch, and of the walk's end
    int64_t next, end;   // the offsets [next, end) that are left
    int32_t epoch;       // the leader epoch of the last valid batch; -1: unknown
    uint32_t from_file;  // bytes below this position are read from the file, even if memory has them
    uint64_t file_bytes; // the length of a short file, beyond which no read is tried; else UINT64_MAX
    const char *cause;   // a static text for the first damage; NULL: there was none
    bool doubts_epochs;  // a batch counted as damaged for a leader epoch that may be right after all
    uint8_t *buf;        // holds the bytes [buf_pos, buf_pos + buf_n) of the segment
    size_t buf_cap;
    uint32_t buf_pos, buf_n;
};

// The caller holds the segment, and frees w->buf at the end. 0 or -errno.
int damage_walk_begin(struct damage_walk *w, struct segment *s);
// Returns 1 if the next batch is valid; it is then at *p until the next call. Returns -EBADMSG if *range is damaged or missing. In both
// cases the caller advances w->pos and w->next. Returns 0 at the end, or another -errno.
int damage_walk_next(struct damage_walk *w, uint8_t **p, struct batch_info *b, struct damaged_range *range);
// Whether a valid batch with that base offset lies at `pos`.
bool damage_walk_finds(struct damage_walk *w, uint32_t pos, int64_t offset);
// Points *p to `need` bytes at `pos`, until the next call. Returns 0, -EBADMSG if they cannot be read, or another -errno.
int damage_walk_load(struct damage_walk *w, uint32_t pos, uint32_t need, uint8_t **p);
// Parses the header at `pos`, and checks only its format and length. Returns 0, -EBADMSG or another -errno.
int damage_walk_header(struct damage_walk *w, uint32_t pos, struct batch_info *b);
// Takes the first batch off a damaged range. Returns false if too little of its header is left to say where it ends.
bool damage_walk_skip(struct damage_walk *w, struct damaged_range *r);

// Advances the walk past the valid batch `b`.
static inline void damage_walk_pass(struct damage_walk *w, const struct batch_info *b)
{
    w->pos += b->size;
    w->next = batch_info_last_offset(b) + 1;
    w->epoch = b->leader_epoch;
}

// ---- the markers that lay in lost offsets (repair_markers.c) ------------------------------------------------------------------
struct lost_marker {
    int64_t offset, producer_id;
    int16_t epoch; // the producer epoch
    bool commit;   // false: an abort marker
};
// Functions that return an int return 0 or -errno. The caller holds life_lock, and frees the plan in any case.
struct marker_plan;
int marker_plan_begin(struct marker_plan **out, struct segment *s);
void marker_plan_free(struct marker_plan *m);
// These two take the segment's batches, and the holes that no replica can fill, in order. A hole's bytes are read through `w`.
int marker_plan_add_batch(struct marker_plan *m, const uint8_t *p, const struct batch_info *b);
int marker_plan_add_hole(struct marker_plan *m, struct damage_walk *w, const struct damaged_range *hole);
// Reads on to the plan's end, and gives the markers their offsets.
int marker_plan_finish(struct marker_plan *m);
// Returns whether the plan has exactly the hole [from, upto), and sluice.damage.give.up has not changed since the plan began.
bool marker_plan_has_hole(const struct marker_plan *m, int64_t from, int64_t upto);
// Returns whether a transaction may have ended in [from, upto) whose outcome neither the transaction index nor the operator gives. It
// logs each such transaction.
bool marker_plan_needs_outcome(const struct marker_plan *m, int64_t from, int64_t upto);
// The first marker from `offset` on; NULL: there is none.
const struct lost_marker *marker_plan_next(const struct marker_plan *m, int64_t offset);

// ---- one pass over a segment (repair.c) ---------------------------------------------------------------------------------------
struct repair {
    // The walk over the old segment. Within a damaged range, w.pos is where the next batch lay if the copies have the same sizes.
    struct damage_walk w;
    struct compact_out out;     // the new segment
    struct repair_source *from; // the other replicas
    struct damaged_range range; // the range that is being replaced
    struct marker_plan *plan;   // NULL: nothing is to be given up
    bool planning;              // this pass feeds the plan, and writes nothing
    bool after_hole;            // this range has had a hole
    bool full;                  // the new segment has no room for more of the missing records
    bool mended, diverged;      // some damage is gone; some stays, because the leader has other records there
    bool kept, kept_gap; // some damage stays for lack of a copy; that includes the segment's missing end
    // Numbers of offsets: those that the operator gave up, and missing ones that the leader lacks too.
    int64_t given_up, absent;
};
// Returns the next offset that the new segment needs. Offsets below this log's or the leader's start need no copy.
static inline int64_t repair_first_needed(const struct repair *x)
{
    return SL_MAX(x->w.next, SL_MAX(x->w.l->log_start, x->from->log_start));
}
// Adds a batch to the new segment, or to the plan while `planning`, and advances the walk past it. 0 or -errno.
int repair_put(struct repair *x, const uint8_t *p, const struct batch_info *b);

// ---- copies (repair_fetch.c) --------------------------------------------------------------------------------------------------
// Fetches and adds copies of the rest of x->range. Returns 0 if all are added or the segment is full, and -ENODATA if no replica supplies
// the first needed offset. Returns 1 if none does, but the copies so far have led to a valid batch of this replica at w.pos. Or another
// -errno.
int repair_fetch(struct repair *x);
// After -ENODATA. Returns the next offset that a replica may have, or the end of the range.
int64_t repair_hole_end(const struct repair *x);
// After -ENODATA. Returns whether every replica lacks the first needed offset, and it falls to this replica to give that offset up.
bool repair_decides_loss(const struct repair *x);
// After -ENODATA. Whether the leader's log has none of the records that are left of the range, so that a truncation will remove them.
bool repair_rest_has_diverged(struct repair *x);

#endif
