// This file reads the aborted transactions of a log from its batches. That replaces a damaged or missing
// .txnindex, and verifies the entries that go into the remote store or decide what compaction removes.
#include "engine/base/vec.h"
#include "engine/batch/filler.h"
#include "engine/log/format/txn_walk.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdlib.h>

struct scan {
    struct log *l;
    struct txn_walk walk;
    struct aborted_list found;
    bool verifies; // it checks every CRC, and gives way to a truncation
    int64_t limit; // the offset at which it ends
    uint8_t *batch;
    uint32_t batch_cap;
    bool over;
};

static int read_batch(struct scan *sc, const struct segment_scan *headers, uint32_t pos, uint32_t size,
                      const uint8_t **out)
{
    if (pos >= headers->pos && pos + size <= headers->pos + headers->len) {
        *out = headers->buf + (pos - headers->pos);
        return 0;
    }
    if (size > sc->batch_cap) {
        free(sc->batch);
        sc->batch = malloc(size);
        sc->batch_cap = sc->batch ? size : 0;
    }
    *out = sc->batch;
    return sc->batch ? segment_read_bytes(headers->seg, pos, sc->batch, size) : -ENOMEM;
}

static int scan_batch(struct scan *sc, const struct segment_scan *headers, uint32_t pos,
                      const struct batch_info *b)
{
    struct aborted_list *found = &sc->found;
    struct aborted_txn entry;
    const uint8_t *batch = NULL;
    // Damage may have taken a marker's control flag.
    bool may_be_marker =
        batch_info_is_control(b) || (batch_info_is_transactional(b) && b->size <= FILLER_BYTES_MAX);
    int rc = sc->verifies || may_be_marker ? read_batch(sc, headers, pos, b->size, &batch) : 0;
    if (rc)
        return rc;
    if (sc->verifies ? !stored_crc_ok(batch) || b->base_offset < sc->walk.next
                     : may_be_marker && !stored_crc_ok(batch) && !SL_CANARY(DAMAGED_MARKER_BELIEVED))
        return segment_suspect(headers->seg);
    const struct aborted_txn *listed = log_aborted_at(sc->l, batch_info_last_offset(b));
    rc = txn_walk_batch(&sc->walk, batch, b, listed, &entry);
    if (rc <= 0)
        return rc;
    if (!VEC_ROOM(found->v, found->n, found->cap))
        return -ENOMEM;
    found->v[found->n++] = entry;
    return 0;
}

static bool has_expired(const struct log *l, int64_t base)
{
    return base < l->segments[0]->base_offset;
}

// -ESTALE: retention has removed the segment, which needs life_lock.
static int scan_segment(struct scan *sc, struct segment *s)
{
    const struct log *l = sc->l;
    struct segment_scan headers = {.seg = s};
    struct batch_info b = {0};
    int rc = 0;
    segment_hold(s);
    for (uint32_t pos = 0; pos < s->size && !rc && !sc->over; pos += b.size) {
        bool gives_way = sc->verifies && (gate_is_taken(&l->gate) || l->env->stopping);
        rc = gives_way ? -ECANCELED : segment_scan_header(&headers, pos, &b);
        sc->over = !rc && b.base_offset >= sc->limit;
        if (!rc && !sc->over)
            rc = scan_batch(sc, &headers, pos, &b);
        if (reactor_turn_spent(l->env->r))
            fiber_yield();
        if (has_expired(l, s->base_offset))
            rc = -ESTALE;
    }
    segment_release(s);
    free(headers.buf);
    return rc;
}

// Transactions that began earlier may have their records in the remote store, and the next footers have to list them (T1).
// Without a store, a compacted log's index is not judged by them: their markers may be gone, and they would seem open for ever.
// A rebuild does take them, which can only make its entries begin too early, among offsets that have no records of that producer.
static int scan_begin(struct scan *sc, int64_t base)
{
    struct producer_state state;
    producer_state_init(&state, 0);
    int rc = base && !SL_CANARY(TIER_SCAN_FORGETS) ? log_read_snapshot(sc->l, base, &state) : -ENOENT;
    if (!rc && state.ongoing.count && sc->verifies && !sc->l->tier &&
        (sc->l->cfg.compacted || sc->l->was_compacted))
        rc = -ENOENT;
    if (!rc || rc == -ENOENT || rc == -EBADMSG)
        rc = txn_walk_begin(&sc->walk, base, rc ? NULL : &state);
    producer_state_destroy(&state);
    return rc;
}

static void scan_end(struct scan *sc)
{
    txn_walk_end(&sc->walk);
    aborted_list_free(&sc->found);
    free(sc->batch);
}

// Only a producer snapshot says which transactions are open at a segment's base, so the walk begins at the nearest one.
static uint32_t nearest_snapshot(const struct log *l, uint32_t i)
{
    struct producer_state state;
    producer_state_init(&state, 0);
    while (i && log_read_snapshot(l, l->segments[i]->base_offset, &state))
        i--;
    producer_state_destroy(&state);
    return i;
}

int log_aborted_scan_segments(struct log *l, uint32_t first, uint32_t end, struct aborted_list *out)
{
    struct scan sc = {.l = l, .limit = l->visible.offset};
    uint32_t i = nearest_snapshot(l, first);
    int rc = scan_begin(&sc, l->segments[i]->base_offset);
    for (; i < end && !rc && !sc.over; i++) {
        if (i == first)
            sc.found.n = 0;
        rc = scan_segment(&sc, l->segments[i]);
    }
    *out = sc.found;
    sc.found = (struct aborted_list){0};
    scan_end(&sc);
    return rc;
}

// From the segment at `base` on, to the end of the one in which all that began below `upto` is decided. `at_upto`: the
// producers at the end of that first segment, if it ends at `upto`; else NULL. scan_end follows in any case.
static int scan_to_verify(struct scan *sc, struct log *l, int64_t base, int64_t upto,
                          const struct producer_state *at_upto)
{
    *sc = (struct scan){
        .l = l, .verifies = true, .limit = l->aborts_unread ? l->durable.offset : l->visible.offset};
    int rc = scan_begin(sc, base);
    while (!rc) {
        rc = has_expired(l, base) ? -ESTALE : scan_segment(sc, log_segment_for(l, base, NULL));
        if (!rc && has_expired(l, base)) // and perhaps the next one too
            rc = -ESTALE;
        if (!rc && at_upto) {
            rc = SL_CANARY(TIER_SCAN_FORGETS) ? 0 : txn_walk_learn(&sc->walk, at_upto);
            sc->walk.next = SL_MAX(sc->walk.next, upto);
            at_upto = NULL;
        }
        const struct segment *next = log_segment_behind(l, base);
        if (sc->over || !next || txn_walk_stable(&sc->walk) >= upto)
            break;
        base = next->base_offset;
    }
    return rc;
}

// Holds life_lock. Makes what the scan has found the entries from `base` on. 1: they were wrong.
static int apply_scan(const struct scan *sc, int64_t base)
{
    struct log *l = sc->l;
    int64_t end = SL_MAX(sc->walk.next, base);
    int rc = log_aborted_replace(l, base, end, sc->found.v, sc->found.n);
    if (rc > 0)
        sl_log(SL_WARN, "log",
               "the transaction index did not match the abort markers, and is corrected partition=%s-%d "
               "from=%lld to=%lld",
               l->topic, l->partition, (long long)base, (long long)end - 1);
    reactor_count(l->env->r, METRIC_INDEXES_REBUILT, rc > 0);
    if (rc >= 0) {
        l->aborted.verified_from = base;
        l->aborted.verified_end = end;
        l->aborted.verified_stable = txn_walk_stable(&sc->walk);
    }
    return rc;
}

static int verify(struct log *l, int64_t from, int64_t upto, const struct producer_state *at_upto)
{
    struct scan sc;
    int64_t base = log_segment_for(l, from, NULL)->base_offset;
    int rc = scan_to_verify(&sc, l, base, upto, at_upto);
    rc = rc ? rc : apply_scan(&sc, base);
    scan_end(&sc);
    return rc;
}

int log_aborted_verify_all(struct log *l)
{
    return verify(l, l->segments[0]->base_offset, l->durable.offset, NULL);
}

// Once the scan has passed loaded_end it is not repeated, even if a transaction seemed open there.
static bool is_verified_below(const struct log *l, int64_t end)
{
    const struct aborted_list *x = &l->aborted;
    int64_t from = l->segments[0]->base_offset;
    end = SL_MIN(end, x->loaded_end);
    return end <= from ||
           (from >= x->verified_from && (end <= x->verified_stable || x->loaded_end <= x->verified_end));
}

// Retention that overtakes the scan has removed all that was read, so beginning again loses nothing.
int log_aborted_verify_below(struct log *l, int64_t end)
{
    while (!is_verified_below(l, end)) {
        struct scan sc;
        int64_t base = l->segments[0]->base_offset;
        int rc = scan_to_verify(&sc, l, base, l->aborted.loaded_end, NULL);
        if (!rc) {
            fiber_lock(&l->life_lock);
            rc = apply_scan(&sc, l->segments[0]->base_offset);
            fiber_unlock(&l->life_lock);
        }
        scan_end(&sc);
        if (rc != -ESTALE || !has_expired(l, base))
            return rc;
    }
    return 0;
}

int log_aborted_verify(struct log *l, int64_t from, int64_t upto, const struct producer_state *at_upto,
                       struct aborted_txn **out, uint32_t *n)
{
    const struct aborted_list *x = &l->aborted;
    bool loaded = from < x->loaded_end && !SL_CANARY(TIER_ABORTS_UNCHECKED);
    int rc =
        loaded && (from < x->verified_from || upto > x->verified_stable) ? verify(l, from, upto, at_upto) : 0;
    rc = SL_MIN(rc, 0);
    *out = NULL;
    *n = rc ? 0 : log_aborted_between(l, from, upto, out);
    while (loaded && *n && (*out)[*n - 1].last_offset >= x->verified_end)
        --*n; // it claims to have begun earlier than it did
    return rc;
}
