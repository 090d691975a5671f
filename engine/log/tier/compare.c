// Compares an object in the remote store with the local log (T21). A cluster that is restored from a backup repeats leader epochs and
// offsets. So an object from before the restore can match the log by its name, and hold other records.
//
// The object's footer is fetched, and its blocks are compared from the last one backwards. For each block the same range is read from the
// local log. Usually those bytes match the block's CRC in the footer, and nothing more is downloaded. Otherwise the block is downloaded,
// and differ.h compares the two batch by batch.
//
// Corrupt local bytes count as no difference. A corrupt block or a failed read is returned as an error, and a truncation of the log as
// -ECANCELED. Each local read is made inside the log's gate, which makes a truncation or a deletion wait for it.
#include "engine/log/tier/differ.h"
#include "engine/log/tier/tier_private.h"

#include <errno.h>

// A copy of local bytes, from the beginning of a batch on. It may span segments.
struct excerpt {
    struct tier *t;
    uint32_t cuts; // the log's count of truncations when the comparison began
    uint8_t *p;
    uint32_t n, cap; // the bytes that were read to `p`, and that are to be read
    int64_t log_end; // the log end offset if the bytes reach the end of the log; otherwise -1
    // The segment, its file, and the byte position at which reading continues.
    int64_t segment_base;
    uint64_t file_id;
    uint32_t position;
};

// ---- the local log ------------------------------------------------------------------------------------------------------------
// Finds the batch with `offset`, and allocates the excerpt: `bytes`, or that whole batch if it is larger, and one more batch header.
static int begin_excerpt(struct excerpt *x, int64_t offset, uint32_t bytes)
{
    struct batch_info first = {0};
    if (!tier_same(x->t, x->cuts))
        return -ECANCELED;
    struct log *l = x->t->log;
    struct segment *s = log_segment_for(l, SL_MAX(offset, l->log_start), NULL);
    if (!s)
        return -ECANCELED;
    x->segment_base = s->base_offset;
    x->file_id = s->file_id;
    gate_join(&l->gate);
    segment_hold(s);
    int rc = log_find_batch(s, SL_MAX(offset, s->base_offset), &x->position, &first);
    if (rc == -ENOENT) { // compaction left nothing there
        x->position = s->size;
        first.size = rc = 0;
    }
    segment_release(s);
    gate_leave(&l->gate);
    if (rc)
        return rc;
    x->cap = SL_MAX(bytes, first.size) + BATCH_HEADER_SIZE;
    x->p = malloc(x->cap);
    return x->p ? 0 : -ENOMEM;
}

// Appends at most `most` bytes, and moves on to the next segment if need be. Sets log_end if no bytes are left.
static int extend_excerpt(struct excerpt *x, uint32_t most)
{
    uint32_t at = 0;
    struct log *l = x->t->log;
    struct segment *s = tier_same(x->t, x->cuts) ? log_segment_for(l, x->segment_base, &at) : NULL;
    if (!s || s->file_id != x->file_id)
        return -ECANCELED;
    while (x->position == s->size && ++at < l->segments_n) {
        s = l->segments[at];
        x->segment_base = s->base_offset;
        x->file_id = s->file_id;
        x->position = 0;
    }
    uint32_t n = SL_MIN(most, s->size - x->position);
    if (!n) {
        x->log_end = l->appended.offset;
        return 0;
    }
    gate_join(&l->gate);
    segment_hold(s);
    int rc = segment_read_bytes(s, x->position, x->p + x->n, n);
    segment_release(s);
    gate_leave(&l->gate);
    x->position += n;
    x->n += n;
    return rc;
}

// Fills the excerpt in pieces, each when the I/O scheduler allows it.
static int read_excerpt(struct excerpt *x, int64_t offset, uint32_t bytes)
{
    struct iosched *sched = &x->t->env->logs->sched;
    int rc = begin_excerpt(x, offset, bytes);
    while (!rc && x->n < x->cap && x->log_end < 0) {
        uint32_t most = SL_MIN(x->cap - x->n, IOSCHED_CALM_BYTES - x->position % IO_BLOCK);
        struct io_transfer transfer = iosched_wait(sched, IO_UPLOAD, most);
        rc = extend_excerpt(x, most);
        iosched_end(sched, &transfer);
    }
    return rc;
}

// ---- objects ------------------------------------------------------------------------------------------------------------------
static void yield_if_due(void)
{
    if (reactor_turn_spent(reactor_current()))
        fiber_yield();
}

// Downloads block `i`, and compares it with the excerpt. Returns 1 if the records differ, 0, or -errno.
static int compare_download(const struct excerpt *x, const struct tier_object *o, const struct tier_footer *f,
                            uint32_t i)
{
    uint32_t bytes = tier_block_end_position(f, i) - f->blocks[i].position;
    uint8_t *block = malloc(bytes);
    int rc = block ? tier_get(x->t, o, f->blocks[i].position, block, bytes) : -ENOMEM;
    if (!rc && !tier_block_is_sound(f, i, block))
        rc = tier_damaged(x->t, o, "a block does not match its CRC");
    rc =
        rc ? rc : batches_differ(&(struct local_batches){x->p, x->n, x->log_end}, block, bytes, yield_if_due);
    free(block);
    return rc;
}

static int compare_block(struct tier *t, uint32_t cuts, const struct tier_object *o,
                         const struct tier_footer *f, uint32_t i)
{
    struct excerpt x = {.t = t, .cuts = cuts, .log_end = -1};
    uint32_t bytes = tier_block_end_position(f, i) - f->blocks[i].position;
    int rc = read_excerpt(&x, f->blocks[i].offset, bytes);
    if (rc == -EBADMSG) // the local segment is corrupt, so the object is the better copy
        rc = 0;
    else if (rc)
        rc = tier_failed(t, rc, "reading a local segment", NULL);
    else if (x.n < bytes || !tier_block_is_sound(f, i, x.p))
        rc = compare_download(&x, o, f, i);
    free(x.p);
    return rc;
}

int tier_compare(struct tier *t, const struct tier_object *o, bool whole)
{
    struct tier_footer f;
    uint32_t cuts = tier_cuts(t);
    int rc = tier_get_footer(t, o, &f);
    for (uint32_t i = f.blocks_n; !rc && i-- > 0;) {
        if (!tier_same(t, cuts) || tier_block_end(&f, i) <= log_local_start(t->log))
            break;
        rc = compare_block(t, cuts, o, &f, i);
        if (!whole)
            break;
    }
    tier_footer_free(&f);
    return tier_same(t, cuts) ? rc : -ECANCELED;
}
