// Works out the result of a truncation ("cut") in a struct cut, without changing the log; cut.c then applies it. In a fiber:
// 1. find_end finds the last batch that lies wholly below the offset. The offset index leads near it, and headers are read from there.
// 2. find_producers computes the producer state at the new end. Usually the present state can be rewound. If a transaction marker is
//    removed, or the state does not reach back far enough, the batches are replayed from the newest sound snapshot.
// 3. If no local record stays, plan_empty decides where the empty log begins.
//
// A damaged snapshot is skipped for an older one, and damage among the removed batches only forces the replay. Other errors fail the
// plan, and a shutdown gives -ECANCELED. log_ensure_snapshot uses the same replay to rebuild a missing snapshot file.
#include "engine/log/compacted_txns.h"
#include "engine/log/cut/cut_private.h"
#include "engine/log/format/producer_budget.h"

#include <errno.h>
#include <stdlib.h>

// Called for each batch of a walk. Returns 0 to go on, 1 to end the walk, or -errno to fail it.
typedef int (*batch_fn)(struct cut *c, struct segment *s, uint32_t pos, const struct batch_info *b);

static int walk_segment(struct cut *c, struct segment *s, int64_t from, batch_fn fn)
{
    struct segment_scan scan = {.seg = s};
    struct batch_info b = {0};
    uint32_t pos = 0;
    segment_hold(s);
    int rc = from > s->base_offset ? log_find_batch(s, from, &pos, &b) : 0;
    for (; !rc && pos < s->size; pos += b.size) {
        rc = c->l->env->stopping || gate_is_closed(&c->l->gate) ? -ECANCELED
                                                                : segment_scan_header(&scan, pos, &b);
        if (!rc)
            rc = fn(c, s, pos, &b);
        if (reactor_turn_spent(c->l->env->r))
            fiber_yield();
    }
    free(scan.buf);
    segment_release(s);
    return rc == -ENOENT ? 0 : rc;
}

// Calls `fn` for each batch of the log from the offset `from` on. Returns 0 at the log's end, or else the result that ended the walk.
static int walk(struct cut *c, int64_t from, batch_fn fn)
{
    uint32_t i = 0;
    int rc = 0;
    (void)log_segment_for(c->l, from, &i);
    for (; i < c->l->segments_n && !rc; i++)
        rc = walk_segment(c, c->l->segments[i], from, fn);
    return rc;
}

// ---- the end ------------------------------------------------------------------------------------------------------------------
// Adds a batch that stays to c->last. During this walk c->end is still the offset that was asked for, and c->producers.end_offset is the
// end of the batches that stay so far.
static int keep_batch(struct cut *c, struct segment *s, uint32_t pos, const struct batch_info *b)
{
    int64_t last = batch_info_last_offset(b);
    if (last >= c->end)
        return 1;
    segment_set_on_disk(c->last, pos + b->size);
    c->producers.end_offset = last + 1;
    if (b->max_timestamp > c->last->max_timestamp) {
        c->last->max_timestamp = b->max_timestamp;
        c->last->max_timestamp_offset = last;
    }
    return last + 1 == c->end; // the first removed batch is not read, because it may be damaged
}

static int keep_from(struct cut *c, struct segment *s, int64_t from)
{
    int rc = walk_segment(c, s, from, keep_batch);
    return SL_MIN(rc, 0);
}

// Makes c->last the part of `s` that stays, and lowers c->end to the end of its last batch. Only the batches after the nearest entry of
// the offset index are read, because the time index has the newest timestamp up to that entry.
static int find_end(struct cut *c, struct segment *s)
{
    c->last = segment_new(&c->l->home, s->base_offset);
    if (!c->last)
        return -ENOMEM;
    c->producers.end_offset = s->base_offset;
    struct offset_position near;
    struct timestamp_offset t = {.timestamp = -1};
    segment_hold(s);
    int rc = segment_index_find(s, c->end - 1, &near);
    if (!rc && c->end > s->base_offset)
        rc = keep_from(c, s, near.offset);
    if (!rc && !c->last->size && c->end > s->base_offset) // the index may have been wrong
        rc = keep_from(c, s, s->base_offset);
    c->end = c->producers.end_offset;
    if (!rc)
        rc = segment_index_newest_below(s, c->end, &t);
    segment_release(s);
    if (t.timestamp >= 0 && t.timestamp >= c->last->max_timestamp) {
        c->last->max_timestamp = t.timestamp;
        c->last->max_timestamp_offset = t.offset;
    }
    return rc;
}

// ---- producers ----------------------------------------------------------------------------------------------------------------
static int is_marker(struct cut *c, struct segment *s, uint32_t pos, const struct batch_info *b)
{
    return batch_info_is_control(b);
}

// Applies a batch below c->end to c->producers. Only a transaction marker is read beyond its header.
static int apply_batch(struct cut *c, struct segment *s, uint32_t pos, const struct batch_info *b)
{
    struct producer_completed done;
    if (batch_info_last_offset(b) >= c->end)
        return 1;
    producer_state_prune(&c->producers, &c->l->producers);
    if (!batch_info_is_control(b))
        return producer_state_apply(&c->producers, b);
    uint8_t *raw = malloc(b->size);
    int rc = raw ? segment_read_bytes(s, pos, raw, b->size) : -ENOMEM;
    if (!rc)
        rc = producer_state_apply_batch(&c->producers, raw, b->size, &done);
    producer_state_on_high_watermark(&c->producers, c->l->visible.offset);
    free(raw);
    return rc;
}

// As apply_batch, but ends the walk before the header at c->end is read, which may be damaged.
static int apply_up_to_end(struct cut *c, struct segment *s, uint32_t pos, const struct batch_info *b)
{
    int rc = apply_batch(c, s, pos, b);
    return rc ? rc : batch_info_last_offset(b) + 1 == c->end;
}

// Loads the newest sound snapshot that is not above c->end, and after which the log still has all batches. Sets *at to its offset.
// Without such a snapshot the state is empty, and *at is the base offset of the first segment.
static int load_snapshot(struct cut *c, int64_t *at)
{
    int64_t first = c->l->segments[0]->base_offset;
    for (uint32_t i = c->dir.snapshots.n; i-- > 0;) {
        *at = c->dir.snapshots.v[i];
        if (*at > c->end || *at < first)
            continue;
        int rc = log_read_snapshot(c->l, *at, &c->producers);
        if (rc != -EBADMSG)
            return rc;
    }
    *at = first;
    producer_state_clear(&c->producers, first);
    return 0;
}

static int end_compacted_txns(struct cut *c, int64_t snapshot)
{
    return c->l->cfg.compacted || c->l->was_compacted
               ? log_end_compacted_txns(c->l, &c->producers, snapshot, c->end)
               : 0;
}

// Sets c->producers to the state at c->end. As a rule a truncation removes a few batches that their producers' entries still list, so the
// state is rewound. Otherwise up to a segment has to be replayed.
static int find_producers(struct cut *c)
{
    int64_t from;
    if (SL_CANARY(CUT_KEEPS_PRODUCERS))
        return producer_state_rewind(&c->producers, &c->l->producers, c->l->appended.offset);
    int rc = walk(c, c->end, is_marker);
    if (rc == -EBADMSG) // a damaged batch may have been a marker
        rc = 1;
    if (rc < 0 || (!rc && !producer_state_rewind(&c->producers, &c->l->producers, c->end)))
        return rc;
    rc = load_snapshot(c, &from);
    if (!rc && from < c->end)
        rc = walk(c, from, apply_up_to_end);
    return rc < 0 ? rc : end_compacted_txns(c, from);
}

// Plans a truncation that leaves no local record. A tiered log keeps its remote records and its producers, unless `offset` lies below its
// local records.
static int plan_empty(struct cut *c, int64_t offset)
{
    bool remote = c->log_start < c->start;
    if (remote && offset >= c->start && !SL_CANARY(TIER_CUT_FORGETS)) {
        c->end = c->start;
        return find_producers(c);
    }
    // If the truncation reaches below a tiered log's local records, its log start may belong to records that the leader does not have.
    // The log then begins at 0, and the leader will say where it starts.
    bool below = c->l->tier && (remote || offset < c->log_start) && !SL_CANARY(TIER_START_BY_LOCAL) &&
                 !SL_CANARY(TIER_CUT_FORGETS);
    c->log_start = c->start = c->end = below ? 0 : SL_MIN(offset, c->start);
    return 0;
}

int cut_plan(struct cut *c, int64_t offset)
{
    struct log *l = c->l;
    uint32_t at = 0;
    c->start = SL_MAX(l->log_start, l->floor);
    c->log_start =
        l->tier && l->tier->file.remote ? log_start_offset(l) : SL_MAX(log_start_offset(l), c->start);
    c->end = offset;
    struct segment *s = offset > c->start ? log_segment_for(l, offset, &at) : NULL;
    int rc = s ? find_end(c, s) : 0;
    if (rc)
        return rc;
    if (s && c->end > c->start && c->end >= c->log_start) {
        c->keep = at + 1;
        return find_producers(c);
    }
    if (c->last)
        segment_free(c->last);
    c->last = NULL;
    return plan_empty(c, offset);
}

int log_ensure_snapshot(struct log *l, int64_t base)
{
    struct cut c = {.l = l, .end = base};
    int64_t from = 0;
    int rc = log_read_snapshot(l, base, &c.producers);
    if (rc != -ENOENT && rc != -EBADMSG) {
        producer_state_destroy(&c.producers);
        return rc;
    }
    rc = recover_list(l->dir, &c.dir);
    rc = rc ? rc : load_snapshot(&c, &from);
    rc = rc ? rc : walk(&c, from, apply_batch);
    rc = rc < 0 ? rc : end_compacted_txns(&c, from);
    size_t n = producer_state_snapshot_size(&c.producers);
    uint8_t *image = rc < 0 ? NULL : malloc(n);
    if (image)
        producer_state_snapshot_encode(&c.producers, image);
    fiber_lock(&l->io_lock); // the segment's seal may be writing the same file
    if (rc >= 0)
        rc = image ? log_write_snapshot(l, base, image, n) : -ENOMEM;
    fiber_unlock(&l->io_lock);
    free(image);
    producer_state_destroy(&c.producers);
    recover_dir_free(&c.dir);
    return rc;
}
