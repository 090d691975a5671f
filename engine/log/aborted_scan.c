// This file derives a log's aborted transactions from its batches, in a fiber. The contracts are in aborted.h. A scan has two uses:
// - At startup it rebuilds a damaged or missing .txnindex. It then reads only batch headers and transaction markers.
// - Later it verifies the entries before they go into the remote store or decide what compaction removes. It then checks every batch's
//   CRC. Wrong entries are corrected in memory and on disk, with a warning.
//
// A scan begins at the base of a segment, takes the transactions that are open there from the producer snapshot, and feeds each batch to
// a txn_walk (format/txn_walk.h), which yields an entry for each aborted transaction. The list remembers which offsets are verified.
//
// A damaged batch ends the scan with -EBADMSG, and its segment is reported for a check and repair. A verifying scan ends with -ECANCELED
// when the shard stops, or when a truncation, a move or a deletion takes the log. -ESTALE means that retention has overtaken the scan.
#include "engine/base/vec.h"
#include "engine/batch/filler.h"
#include "engine/log/format/txn_walk.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdlib.h>

struct scan {
    struct log *l;
    struct txn_walk walk;      // the open transactions, and the next offset
    struct aborted_list found; // the entries that the batches have yielded so far
    bool verifies;             // the scan checks every CRC, and gives way to a truncation
    int64_t limit;             // the offset at which the scan ends
    uint8_t *batch;            // buffer for a batch that is not wholly in the window of headers
    uint32_t batch_cap;
    bool over; // the scan has reached `limit`
};

// Points *out to the whole batch at `pos`: into the window of `headers` if the batch lies there, or else to a copy in sc->batch.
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
    // Damage may have cleared a marker's control flag, so any transactional batch of a marker's size is checked too.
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

// Returns -ESTALE if retention removes the segment meanwhile. That cannot happen while the caller holds life_lock.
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

// Starts the walk at the segment `base`, with the transactions that the producer snapshot lists as open there. Their records may be in
// the remote store, and the footers of the next uploaded objects have to list them (T1).
// The snapshot is ignored when a compacted log without tiering is verified: the markers of those transactions may be gone, and they would
// seem open for ever. A rebuild does use the snapshot. That can only make an entry begin too early, among offsets that have no records of
// its producer.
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

// Scans from the segment at `base` on, to the end of the segment in which the last transaction that began below `upto` ends. `at_upto` is
// the producer state at the end of the first segment if that segment ends at `upto`, and otherwise NULL. The caller calls scan_end in any
// case.
static int scan_to_verify(struct scan *sc, struct log *l, int64_t base, int64_t upto,
                          const struct producer_state *at_upto)
{
    *sc = (struct scan){
        .l = l, .verifies = true, .limit = l->aborts_unread ? l->durable.offset : l->visible.offset};
    int rc = scan_begin(sc, base);
    while (!rc) {
        rc = has_expired(l, base) ? -ESTALE : scan_segment(sc, log_segment_for(l, base, NULL));
        if (!rc && has_expired(l, base)) // retention may have removed the next segment too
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

// Replaces the log's entries from `base` on with those that the scan has found, and records the range as verified. The caller holds
// life_lock. Returns 1 if the entries were wrong, 0 if they were right, or -errno.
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

// Only entries that were loaded from files, those below loaded_end, need verifying. Once a scan has passed loaded_end it is not repeated,
// even if a transaction seemed open there.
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
        --*n; // this entry claims that its transaction began earlier than the batches show
    return rc;
}
