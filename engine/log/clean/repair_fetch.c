// Fetches copies of a segment's damaged range from other replicas, for the repair (repair.c). The contracts are in repair_private.h.
//
// repair_fetch asks for the first offset that is still needed: the leader first, and then each replica that may have it. It takes batches
// from a response for as long as they have a good CRC, the expected offsets and this log's leader epochs, and repeats that until the
// range is filled.
//
// A replica that lacks an offset says from where on it may have records, and is not asked again below that. One that cannot say yet is
// asked up to FETCH_TRIES times; one that does not respond is skipped. If the fetch from the leader fails in that way, the repair fails.
// If nobody supplies the offset, the result is -ENODATA. The last three functions then tell the caller how far this *hole* reaches,
// whether this replica may give it up, and whether the records have diverged from the leader's.
#include "engine/log/clean/repair_private.h"

#include <errno.h>

// A replica that finds its own copy damaged needs a moment to learn where that ends.
enum { FETCH_TRIES = 6, FETCH_PAUSE_NS = 200 * 1000 * 1000 };

// Returns whether a response's batches have exactly as many bytes as are damaged. Then the gaps in their offsets were this log's too,
// although the log may no longer know that it, or the log that it copies, was once compacted. A gap at the end of the segment is not
// accepted, since no later batch bounds it.
static bool replaces_all(const struct repair *x, const uint8_t *p, uint32_t n)
{
    struct batch_info b;
    int64_t pos = x->w.pos, next = x->w.next, to = x->range.upto;
    for (; !stored_parse(p, n, &b) && b.base_offset < to; p += b.size, n -= b.size) {
        pos += b.size;
        next = batch_info_last_offset(&b) + 1;
    }
    return pos == x->range.end && (next == to || to < x->w.end);
}

// Returns whether the batch no longer fits in the new segment. That happens only with missing records, which may have filled many
// segments.
static bool is_full(const struct repair *x, const struct batch_info *b)
{
    const struct damage_walk *w = &x->w;
    return !x->planning && w->s->damage.lacks_end && x->range.end == w->size && w->pos >= w->size &&
           x->out.s->size &&
           ((uint64_t)x->out.s->size + b->size > w->l->cfg.segment_bytes ||
            batch_info_last_offset(b) - w->s->base_offset > INT32_MAX);
}

// Returns whether the replica's batch belongs to this log's history: equal offsets in equal leader epochs are the same records. A replica
// that is out of sync may have diverged, so for its batches this log must know the epoch.
static bool is_of_this_log(const struct repair *x, const struct batch_info *b, const struct repair_replica *r)
{
    if (r->in_sync || b->leader_epoch == BATCH_NO_LEADER_EPOCH)
        return batch_epoch_matches(x->w.s, b);
    return b->leader_epoch == epoch_cache_for_offset(&x->w.l->epochs, batch_info_last_offset(b));
}

// Adds the batches of one response to the new segment, as long as they are valid. `r` is the sender, or NULL for a follower fetch from
// the leader, which has found no divergence. A gap of offsets is accepted only if the log was compacted, if the leader too lacks records
// that are missing here, or if replaces_all holds.
static int take_batches(struct repair *x, const uint8_t *p, uint32_t n, const struct repair_replica *r)
{
    struct damage_walk *w = &x->w;
    struct batch_info b;
    int64_t to = x->range.upto;
    bool compacted = log_was_compacted(w->l);
    bool missing = !r && x->range.position == x->range.end; // so a gap replaces no byte of this replica
    bool gaps = compacted || missing || (x->range.position < x->range.end && replaces_all(x, p, n));
    int rc = 0;
    for (; !rc && w->next < to && !stored_parse(p, n, &b) && stored_crc_ok(p); p += b.size, n -= b.size) {
        if (r && !is_of_this_log(x, &b, r))
            break;
        bool skips = b.magic >= BATCH_MAGIC_V2 && b.base_offset > repair_first_needed(x),
             beyond = b.base_offset >= to;
        if (skips && compacted) // the gap holds even if the logs diverge after it
            w->next = SL_MIN(b.base_offset, to);
        if ((skips && !gaps) ||
            (!beyond && !(batch_is_within(&b, w->next, to) && batch_epoch_matches(w->s, &b))))
            break;
        x->full = !beyond && is_full(x, &b);
        if (x->full)
            break;
        if (skips && missing && !compacted)
            x->absent += SL_MIN(b.base_offset, to) - repair_first_needed(x);
        x->mended |= !beyond;
        if (beyond)
            w->next = to;
        else
            rc = repair_put(x, p, &b);
    }
    return rc;
}

// Sends a follower fetch to the leader, with the leader epoch of the record before `offset`.
static int ask(struct repair *x, int64_t offset, const uint8_t **p, uint32_t *n)
{
    return x->from->fetch(x->from, offset, epoch_cache_for_offset(&x->w.l->epochs, offset - 1), p, n);
}

// Asks one replica for `offset`. Afterwards the repair has advanced, or the replica is known to lack the offset, or it has one more
// failure.
static int ask_replica(struct repair *x, struct repair_replica *r, int64_t offset)
{
    struct repair_copy copy = {0};
    struct batch_info b;
    int rc = x->from->fetch_copy(x->from, r->broker, offset, &copy);
    if (rc) {
        r->failures = rc == -EAGAIN ? r->failures + 1 : FETCH_TRIES;
        return x->from->cancelled ? -ECANCELED : 0;
    }
    r->failures = 0;
    rc = copy.n ? take_batches(x, copy.p, copy.n, r) : 0;
    if (rc || x->full || repair_first_needed(x) > offset)
        return rc;
    if (copy.n && !stored_parse(copy.p, copy.n, &b) && stored_crc_ok(copy.p))
        copy.lacks_until = b.base_offset > offset ? b.base_offset : batch_info_last_offset(&b) + 1;
    r->lacks_until = SL_MAX(copy.lacks_until, offset + 1);
    r->damaged = copy.damaged;
    return 0;
}

static bool may_have(const struct repair_replica *r, int64_t offset)
{
    return r->lacks_until <= offset && r->failures < FETCH_TRIES &&
           (r->leads || !SL_CANARY(REPAIR_LEADER_ONLY));
}

// Asks the leader and then the replicas, until one supplies `offset`. Returns 0; -ENODATA if none does; -EAGAIN if one cannot say yet; or
// another -errno.
static int ask_all(struct repair *x, int64_t offset)
{
    struct repair_source *from = x->from;
    const uint8_t *p = NULL;
    uint32_t n = 0;
    bool again = false;
    // The leader takes a follower fetch as a sign that the follower has the offset before. So none is sent after a hole.
    int rc = from->fetch && !x->after_hole ? ask(x, offset, &p, &n) : 0;
    if (!rc && n)
        rc = take_batches(x, p, n, NULL);
    if (rc == -ENODATA || rc == -ESTALE)
        rc = 0;
    for (uint32_t i = 0; !rc && !x->full && repair_first_needed(x) == offset; i++) {
        if (i == from->replicas_n)
            return again ? -EAGAIN : -ENODATA;
        if (may_have(&from->replicas[i], offset))
            rc = ask_replica(x, &from->replicas[i], offset);
        again |= may_have(&from->replicas[i], offset);
    }
    return rc;
}

int repair_fetch(struct repair *x)
{
    struct damage_walk *w = &x->w;
    while (repair_first_needed(x) < x->range.upto && !x->full) {
        int rc = ask_all(x, repair_first_needed(x));
        if ((rc == -ENODATA || rc == -EAGAIN) && w->pos > x->range.position &&
            damage_walk_finds(w, w->pos, w->next))
            return 1;
        if (rc == -EAGAIN)
            fiber_sleep(FETCH_PAUSE_NS);
        else if (rc)
            return rc;
    }
    return 0;
}

int64_t repair_hole_end(const struct repair *x)
{
    int64_t end = x->range.upto;
    for (uint32_t i = 0; i < x->from->replicas_n && !SL_CANARY(GIVE_UP_WHOLE_RANGE); i++)
        if (x->from->replicas[i].lacks_until > repair_first_needed(x))
            end = SL_MIN(end, x->from->replicas[i].lacks_until);
    return end;
}

// If the leader is damaged too, the leader gives the records up, and the followers copy what it writes. So all replicas get the same
// batches.
bool repair_decides_loss(const struct repair *x)
{
    const struct log *l = x->w.l;
    for (uint32_t i = 0; i < x->from->replicas_n; i++) {
        const struct repair_replica *r = &x->from->replicas[i];
        if (r->lacks_until <= repair_first_needed(x) && !SL_CANARY(GIVE_UP_UNASKED)) {
            sl_log(SL_WARN, "log",
                   "damaged records are not given up yet: a replica may have them partition=%s-%d "
                   "offset=%lld broker=%d; "
                   "start or upgrade that broker, or reassign the partition without it",
                   l->topic, l->partition, (long long)repair_first_needed(x), r->broker);
            return false;
        }
        if (r->leads && r->damaged && !SL_CANARY(FOLLOWER_GIVES_UP))
            return false;
    }
    return true;
}

// Fetches the first needed offset and then the next. -ESTALE for either means that the leader's log diverges before it. A leader that
// cannot serve the first offset is not asked for the next, for the reason in ask_all.
bool repair_rest_has_diverged(struct repair *x)
{
    const uint8_t *p = NULL;
    uint32_t n = 0;
    int rc = x->from->fetch && !x->after_hole ? ask(x, repair_first_needed(x), &p, &n) : -ENODATA;
    return (rc ? rc : ask(x, repair_first_needed(x) + 1, &p, &n)) == -ESTALE;
}
