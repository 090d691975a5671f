// This file walks the batch headers that a read has returned, and acquires their records. The response refers
// to those batches of which something was acquired. Markers, aborted batches and offsets that compaction has
// emptied are archived on the way.
#include "net/share/share_private.h"

#include "engine/batch/legacy.h"

// A place in the pieces of a read; a batch, and its header, may lie in several.
struct cursor {
    const struct log_piece *piece;
    uint32_t at, left; // within the piece; of the read
};

struct pieces {
    struct log_piece *v;
    uint32_t n, cap, bytes;
};

// The next contiguous bytes, `most` (> 0) at most.
static struct log_piece take(struct cursor *c, uint32_t most)
{
    for (; c->at == c->piece->len; c->piece++)
        c->at = 0;
    struct log_piece out = {c->piece->ext, c->piece->p + c->at, SL_MIN(most, c->piece->len - c->at)};
    c->at += out.len;
    c->left -= out.len;
    return out;
}

// False: no whole batch follows.
static bool peek(struct cursor c, struct batch_info *info)
{
    uint8_t header[BATCH_HEADER_SIZE];
    uint32_t left = c.left, n = SL_MIN(left, (uint32_t)sizeof(header));
    for (uint32_t have = 0; have < n;) {
        struct log_piece p = take(&c, n - have);
        memcpy(header + have, p.p, p.len);
        have += p.len;
    }
    info->size = 0;
    int rc = n ? stored_parse(header, n, info) : -EBADMSG;
    return (!rc || rc == -EAGAIN) && info->size && info->size <= left &&
           batch_info_last_offset(info) < SHARE_OFFSET_MAX;
}

// Moves on, and keeps the bytes if `keep` is not NULL.
static void pass(struct cursor *c, uint32_t bytes, struct pieces *keep)
{
    while (bytes) {
        struct log_piece p = take(c, bytes);
        bytes -= p.len;
        if (!keep)
            continue;
        struct log_piece *last = keep->n ? &keep->v[keep->n - 1] : NULL;
        keep->bytes += p.len;
        if (last && last->ext == p.ext && last->p + last->len == p.p) {
            last->len += p.len;
        } else {
            MUST_ROOM(keep->v, keep->n, keep->cap);
            keep->v[keep->n++] = p;
        }
    }
}

static bool deliverable(const struct shard_fetch_part *fp, const struct batch_info *b)
{
    if (b->magic < BATCH_MAGIC_V2)
        return true;
    for (uint32_t i = 0; batch_info_is_transactional(b) && i < fp->aborted_n; i++) {
        const struct aborted_txn *t = &fp->aborted[i];
        if (t->producer_id == b->producer_id && t->first_offset <= b->base_offset &&
            b->base_offset <= t->last_offset)
            return false;
    }
    return !batch_info_is_control(b) && b->record_count > 0;
}

// Returns the offset behind the last batch that it has looked at.
static int64_t walk(struct share_part *p, struct share_grant *g, struct pieces *kept)
{
    const struct shard_fetch_part *fp = &p->fetch_part;
    struct share_window *w = &p->window;
    struct cursor c = {.piece = fp->pieces, .left = fp->bytes};
    struct batch_info b;
    int64_t next = fp->fetch_offset;
    while (g->left > 0 && (next < w->end || next - w->start < w->max_locks) && peek(c, &b)) {
        int64_t last = batch_info_last_offset(&b);
        int64_t first =
            b.magic < BATCH_MAGIC_V2 ? next : SL_MAX(b.base_offset, next); // old wrappers do not say
        bool records = first <= last && deliverable(fp, &b);
        share_window_skip(w, next, records ? first - 1 : last);
        pass(&c, b.size, records && share_window_acquire(w, g, first, last) ? kept : NULL);
        next = SL_MAX(next, last + 1);
    }
    share_window_settle(w);
    if (next > fp->fetch_offset)
        p->record_bytes = (uint32_t)((fp->bytes - c.left) / (next - fp->fetch_offset)) + 1;
    return next;
}

bool share_read_acquire(struct share_part *p, struct share_job *j)
{
    enum { UNREADABLE_PAUSE_MS = 1000 };
    struct share_grant *g = &j->grant;
    struct pieces kept = {0};
    int64_t before = g->taken;
    g->expires = share_after_ms(j->home, j->lock_ms);
    if (walk(p, g, &kept) == p->fetch_part.fetch_offset && !p->fetch.has_pins) {
        p->dry_at = p->fetch_part.fetch_offset;
        p->dry_until = share_after_ms(j->home, UNREADABLE_PAUSE_MS);
    }
    if (!kept.n)
        return false;
    struct share_item *it = req_alloc(j->r, sizeof(*it));
    *it = (struct share_item){.key = p->key,
                              .job = j,
                              .next = j->found,
                              .acquired_n = g->got.n,
                              .bytes = kept.bytes,
                              .pins = p->fetch.pins};
    it->records.pieces =
        memcpy(req_alloc_array(j->r, kept.n, sizeof(*kept.v)), kept.v, kept.n * sizeof(*kept.v));
    it->records.n = kept.n;
    it->records.topic_id = p->key.id;
    it->records.partition = p->key.partition;
    pace_note_pins(&j->pins, p->fetch.scarce);
    SHARE_BATCHES_COPY(&j->r->arena, it->acquired, g->got.v, g->got.n);
    shard_fetch_note_sent(&p->fetch_part, kept.bytes);
    p->fetch.pins = NULL;
    j->found = it;
    j->bytes += kept.bytes;
    reactor_count(j->home->r, METRIC_SHARE_ACQUIRED, (uint64_t)(g->taken - before));
    share_batches_free(&g->got);
    free(kept.v);
    return true;
}
