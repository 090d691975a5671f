// Adds a log's batches to the shard's *cache ring*, the files in the page cache that let a topic with write caching acknowledge a batch
// before it is synced. It also computes the *safe end*, the offset up to which a kill loses nothing. The contracts are in cached.h.
//
// log_append first calls cached_admits, and after the append cached_append. Small batches are copied into the ring's write buffer. Larger
// ones are *lent*: the ring takes references to the log's extents (its buffers of records), and writes from there.
//
// If a batch cannot enter the ring, or the ring loses a write, uncached_end is raised. The safe end then equals the durable end until
// that reaches uncached_end, so producers wait for the disk and no acknowledged record is at risk.
#include "engine/log/cached.h"

#include "engine/base/canary.h"
#include "engine/log/log_private.h"

// A batch below LOAN_MIN bytes, or in more than LOANS_MAX extents, is copied to the ring, since lending it would save nothing.
enum { LOAN_MIN = 4 << 10, LOANS_MAX = 8 };

int64_t log_safe_end(const struct log *l)
{
    const struct cached *c = &l->cached;
    if (l->durable.offset < c->uncached_end && !SL_CANARY(RING_HOLE_IGNORED))
        return l->durable.offset;
    if (SL_CANARY(RING_NOT_AWAITED) && l->cfg.write_caching)
        return l->appended.offset;
    return SL_MAX(l->durable.offset, c->stream.written);
}

// Returns whether the log's next batch may enter the ring, now or after a wait for room. A follower's background writes may not: they can
// take long, and would hold the ring for all other logs. Nor may a segment's first batch: only the journal has the last block of the
// previous segment (S5), and knows of a new log or of a roll over a gap of offsets.
static bool may_enter(const struct log *l, uint32_t bytes)
{
    return l->cfg.write_caching && l->env->ring && l->priority == LOG_AWAITED && log_active(l) &&
           (log_active(l)->size || (SL_CANARY(DEFER_OVER_ROLL) && l->defer.bytes)) &&
           cache_ring_takes(l->env->ring, bytes);
}

bool log_awaits_ring(struct log *l, uint32_t bytes)
{
    return may_enter(l, bytes) && !cache_ring_has_room(l->env->ring, bytes);
}

struct log *log_of_stream(struct ring_stream *s)
{
    return SL_CONTAINER_OF(s, struct log, cached.stream);
}

void log_on_ring_lost(struct log *l)
{
    if (!SL_CANARY(RING_LOSS_IGNORED))
        l->cached.uncached_end = l->appended.offset;
    l->cached.headed = 0;
    log_flush(l);
}

bool cached_admits(struct log *l, const struct log_append *a)
{
    if (a->must_sync || batch_info_is_control(&a->info))
        return false;
    bool enters = may_enter(l, a->bytes) && cache_ring_has_room(l->env->ring, a->bytes);
    reactor_count(l->env->r, METRIC_CACHE_RING_BYPASSED, !enters);
    return enters;
}

// Lends the ring the extents of a batch that was just published, unless it is to be copied. Returns the number of loans.
static uint32_t lend(struct log *l, const struct log_mark *at, uint32_t bytes,
                     struct ring_loan loans[LOANS_MAX])
{
    struct log_piece pieces[LOANS_MAX];
    uint64_t holder_bytes = 0;
    if (bytes < LOAN_MIN || segment_count_pieces(at->seg, at->pos, bytes) > LOANS_MAX)
        return 0;
    uint32_t n = segment_pieces(at->seg, at->pos, bytes, pieces, LOANS_MAX);
    for (uint32_t i = 0; i < n; i++) {
        loans[i] = (struct ring_loan){pieces[i].p, pieces[i].len, pieces[i].ext->cap, pieces[i].ext};
        holder_bytes += loans[i].holder_bytes;
    }
    bool borrows = cache_ring_borrows(l->env->ring, holder_bytes);
    for (uint32_t i = 0; i < n && (!borrows || SL_CANARY(RING_LOAN_FREED)); i++)
        extent_unref(pieces[i].ext);
    return borrows ? n : 0;
}

void log_on_ring_release(void *holder)
{
    if (!SL_CANARY(RING_LOAN_FREED))
        extent_unref(holder);
}

void cached_append(struct log *l, const struct log_mark *at, const struct log_append *a, bool joins)
{
    struct cached *c = &l->cached;
    if (!a->cached) {
        c->uncached_end = a->last_offset + 1;
        return;
    }
    // The log's first entry in each journal generation also carries the earlier bytes of its block, for recovery of a torn block (S5).
    uint8_t head[IO_BLOCK];
    uint64_t generation = journal_open_generation(l->env->journal);
    const struct ring_entry e = {
        .topic_id = l->topic_id,
        .partition = l->partition,
        .incarnation = l->incarnation,
        .segment_base = at->seg->base_offset,
        .previous_end = at->offset,
        .position = at->pos,
        .generation = (uint32_t)generation,
        .resets = journal_resets(l->env->journal),
        .head_bytes = c->headed == generation || SL_CANARY(RING_NO_HEAD) ? 0 : at->pos % IO_BLOCK,
        .bytes = a->bytes,
        .head = head,
        .batch = a->batch};
    bool has_head = !e.head_bytes || segment_peek(at->seg, at->pos - e.head_bytes, head, e.head_bytes);
    SL_ASSERT(has_head);
    c->headed = generation;
    struct ring_loan loans[LOANS_MAX];
    uint32_t loans_n = lend(l, at, a->bytes, loans);
    cache_ring_add(l->env->ring, &c->stream, &e, loans, loans_n, a->last_offset + 1, joins);
}

void cached_forget(struct log *l)
{
    if (l->cached.stream.write)
        cache_ring_forget(l->env->ring, &l->cached.stream);
    l->cached = (struct cached){0};
    ring_stream_init(&l->cached.stream);
}
