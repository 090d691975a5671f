// What the files of the repair share; see repair.h. Fibers only.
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

// The first entry whose marker is at or after `offset`.
static inline uint32_t aborted_list_from(const struct aborted_list *list, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, list->n, list->v[i].last_offset < offset);
}

// ---- the walk over a segment that may be damaged (repair_check.c) -------------------------------------------------------------
struct damage_walk {
    struct log *l;
    struct segment *s;
    uint32_t pos, size;  // the next batch; where the walk ends
    int64_t next, end;   // the offsets that are left
    int32_t epoch;       // of the last batch; -1: unknown
    uint32_t from_file;  // bytes below are read from the file, even if memory has them
    uint64_t file_bytes; // reads beyond are not tried
    const char *cause;   // of the first damage
    bool doubts_epochs;  // a batch counted as damaged for a leader epoch that may be right after all
    uint8_t *buf;        // [buf_pos, buf_pos + buf_n) of the segment
    size_t buf_cap;
    uint32_t buf_pos, buf_n;
};

// The caller holds the segment, and frees w->buf at the end. 0 or -errno.
int damage_walk_begin(struct damage_walk *w, struct segment *s);
// 1: the next batch is valid, and at *p until the next call. 0: the end. -EBADMSG: *range is damaged or missing. The caller moves on
// in either case. Or another -errno.
int damage_walk_next(struct damage_walk *w, uint8_t **p, struct batch_info *b, struct damaged_range *range);
// Whether a valid batch with that base offset lies at `pos`.
bool damage_walk_finds(struct damage_walk *w, uint32_t pos, int64_t offset);
// `need` bytes at *p, until the next call. 0; -EBADMSG: they cannot be read; another -errno.
int damage_walk_load(struct damage_walk *w, uint32_t pos, uint32_t need, uint8_t **p);
// Only its format and length are checked. Results as above.
int damage_walk_header(struct damage_walk *w, uint32_t pos, struct batch_info *b);
// Takes the first batch off a damaged range. False: too little of its header is left to say where it ends.
bool damage_walk_skip(struct damage_walk *w, struct damaged_range *r);

static inline void damage_walk_pass(struct damage_walk *w, const struct batch_info *b)
{
    w->pos += b->size;
    w->next = batch_info_last_offset(b) + 1;
    w->epoch = b->leader_epoch;
}

// ---- the markers that lay in lost offsets (repair_markers.c) ------------------------------------------------------------------
struct lost_marker {
    int64_t offset, producer_id;
    int16_t epoch;
    bool commit;
};
// Functions that return an int return 0 or -errno. The caller holds life_lock, and frees the plan in any case.
struct marker_plan;
int marker_plan_begin(struct marker_plan **out, struct segment *s);
void marker_plan_free(struct marker_plan *m);
// The segment's batches, and the holes that no replica can fill, in order. A hole's bytes are read through `w`.
int marker_plan_add_batch(struct marker_plan *m, const uint8_t *p, const struct batch_info *b);
int marker_plan_add_hole(struct marker_plan *m, struct damage_walk *w, const struct damaged_range *hole);
int marker_plan_finish(struct marker_plan *m);
// Whether it was made for such a hole.
bool marker_plan_has_hole(const struct marker_plan *m, int64_t from, int64_t upto);
// Whether a transaction may have ended in [from, upto) whose outcome neither the index nor the operator gives. That is logged.
bool marker_plan_needs_outcome(const struct marker_plan *m, int64_t from, int64_t upto);
// The first marker from `offset` on; NULL: there is none.
const struct lost_marker *marker_plan_next(const struct marker_plan *m, int64_t offset);

// ---- one pass over a segment (repair.c) ---------------------------------------------------------------------------------------
struct repair {
    // Within a damaged range, w.pos is where the next batch lay if the source has the same bytes.
    struct damage_walk w;
    struct compact_out out;
    struct repair_source *from;
    struct damaged_range range;
    struct marker_plan *plan; // NULL: nothing is to be given up
    bool planning;            // this pass feeds the plan, and writes nothing
    bool after_hole;          // in this range
    bool full;                // the segment takes no more of its missing records
    bool mended, diverged;    // some damage is gone; some stays, because the leader has other records there
    bool kept, kept_gap;      // some stays for lack of a copy; so does the missing end
    int64_t given_up, absent; // offsets that the operator gave up; missing ones that the leader lacks too
};
static inline int64_t repair_first_needed(const struct repair *x)
{
    return SL_MAX(x->w.next, SL_MAX(x->w.l->log_start, x->from->log_start));
}
int repair_put(struct repair *x, const uint8_t *p, const struct batch_info *b);

// ---- copies (repair_fetch.c) --------------------------------------------------------------------------------------------------
// Puts copies of the rest of the range. 0: of all, or the segment is full. -ENODATA: no replica supplies the first needed offset.
// 1: none does, but their batches have led to a valid one of this replica at w.pos. Or another -errno.
int repair_fetch(struct repair *x);
// After -ENODATA. The next offset that a replica may have, or the end of the range.
int64_t repair_hole_end(const struct repair *x);
// After -ENODATA. Whether every replica lacks that offset, and it falls to this one to give it up.
bool repair_decides_loss(const struct repair *x);
// After -ENODATA. Whether the leader's log has none of the records that are left of the range, so that a truncation will remove them.
bool repair_rest_has_diverged(struct repair *x);

#endif
