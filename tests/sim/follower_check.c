// What has to be true of a follower's log; see follower.h.
#include "tests/sim/follower.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "engine/log/reread.h"
#include "engine/log/summary.h"

#define FAIL(c, fmt, ...) run_fail((c)->r, "%s-%d: " fmt, (c)->of->topic->name, (c)->of->n, __VA_ARGS__)

static void keep(struct copy *c, uint32_t n)
{
    while (c->n > n)
        free(c->v[--c->n].bytes);
    c->sure = c->reported = n;
    c->power_cuts = c->r->sum->power_cuts;
    c->cut = c->anew = -1;
    c->inside = false;
}

static uint32_t below(const struct copy *c, int64_t offset)
{
    uint32_t n = c->n;
    while (n && copy_end(c, n) > offset)
        n--;
    return n;
}

void copy_settle(struct copy *c, bool done)
{
    struct log_ends e;
    log_get_ends(replica_log(c->part), &e);
    uint32_t n = below(c, e.appended_end), left = below(c, c->cut);
    if (c->power_cuts == c->r->sum->power_cuts)
        c->sure = SL_MAX(c->sure, c->reported);
    bool at_batch = copy_end(c, n) == e.appended_end, empty = e.log_start == e.appended_end;
    bool emptied = c->cut >= e.appended_end && (!left || copy_end(c, left) <= c->told_start);
    if (empty &&
        (emptied || e.appended_end == c->anew || (c->inside && !done && e.appended_end == c->origin + 1))) {
        keep(c, 0);
        c->origin = c->told_start = c->told_watermark = e.appended_end;
    } else if (at_batch && ((c->cut >= 0 && n == left) ||
                            (done ? c->cut < 0 && c->anew < 0 && n == c->n : n >= c->sure))) {
        keep(c, n);
        if (c->of->topic->caching)
            c->sure = below(c, e.durable_end);
    } else {
        FAIL(c,
             "it ends at %" PRId64 "; it was given %" PRId64 ", had reported %" PRId64
             ", was cut to %" PRId64,
             e.appended_end, copy_end(c, c->n), copy_end(c, c->sure), c->cut);
    }
    struct log_segments segments;
    log_get_segments(replica_log(c->part), &segments);
    if (log_first_dirty(replica_log(c->part)) > SL_MAX(segments.n ? segments.base : e.appended_end, 1))
        FAIL(c, "it counts as compacted up to %" PRId64 ", beyond its closed segments",
             log_first_dirty(replica_log(c->part)));
    c->told_watermark = SL_MIN(c->told_watermark, e.appended_end);
    if (e.log_start > c->told_start || e.high_watermark > c->told_watermark || e.high_watermark < e.log_start)
        FAIL(c, "start %" PRId64 " and high watermark %" PRId64 " were never told", e.log_start,
             e.high_watermark);
}

// ---- bytes ------------------------------------------------------------------------------------------------------------------
struct reading {
    struct log_read rd;
    struct fiber *f;
    bool done;
};

static void read_done(struct log_read *rd)
{
    struct reading *x = SL_CONTAINER_OF(rd, struct reading, rd);
    x->done = true;
    fiber_wake(x->f);
}

static void verify_batch(struct copy *c, struct log *l, const struct copy_batch *b)
{
    int64_t last = batch_info_last_offset(&b->info);
    struct reading x = {
        .rd = {.offset = last, .limit = copy_end(c, c->n), .min_one = true, .done = read_done},
        .f = fiber_current()};
    if (epoch_cache_for_offset(log_epochs(l), last) != b->info.leader_epoch)
        FAIL(c, "offset %" PRId64 " is not known to be of epoch %d", last, b->info.leader_epoch);
    if (log_read_start(l, &x.rd) == -EINPROGRESS)
        fiber_park_until(&x.done);
    if (x.rd.err == -ERANGE || x.rd.err == -ENOMEM) // the start has moved; a fault
        return;
    bool same = x.rd.bytes == b->info.size;
    for (uint32_t i = 0, at = 0; same && i < x.rd.pieces_n; at += x.rd.pieces[i++].len)
        same = memcmp(x.rd.pieces[i].p, b->bytes + at, x.rd.pieces[i].len) == 0;
    if (!same)
        FAIL(c, "offset %" PRId64 " has other bytes than it was given (%u, error %d)", last, x.rd.bytes,
             x.rd.err);
    log_pieces_free(NULL, x.rd.pieces, x.rd.pieces_n);
}

bool copy_find_span(struct copy *c, int64_t offset, struct log_span *out)
{
    struct reading x = {
        .rd = {.offset = offset, .limit = copy_end(c, c->n), .min_one = true, .done = read_done},
        .f = fiber_current()};
    if (log_read_start(replica_log(c->part), &x.rd) == -EINPROGRESS)
        fiber_park_until(&x.done);
    if (x.rd.err || !x.rd.pieces_n)
        return false;
    *out = log_span_of(x.rd.pieces);
    log_pieces_free(NULL, x.rd.pieces, x.rd.pieces_n);
    return true;
}

void copy_verify_gone(struct copy *c, const struct log_span *span)
{
    uint8_t byte = 0;
    if (log_reread_file(replica_log(c->part), span, &byte, 1) == 0)
        FAIL(c, "a response can be finished with bytes from position %u, which were truncated", span->pos);
}

static uint32_t first_left(const struct copy *c, struct log *l)
{
    struct log_ends e;
    log_get_ends(l, &e);
    return below(c, e.log_start);
}

static void verify_time(struct copy *c, struct log *l)
{
    uint32_t first = first_left(c, l), k = first;
    int64_t offset = -1, found;
    int32_t epoch;
    if (first == c->n)
        return;
    int64_t time = c->v[first + run_below(c->r, c->n - first)].info.max_timestamp;
    while (c->v[k].info.max_timestamp < time)
        k++;
    int rc = log_offset_for_time(l, time, copy_end(c, c->n), &offset, &found, &epoch);
    if (rc != -ENOMEM && first == first_left(c, l) && !batch_info_holds(&c->v[k].info, offset))
        FAIL(c, "a time leads to offset %" PRId64 " (%d), not to %" PRId64, offset, rc,
             c->v[k].info.base_offset);
}

// ---- producers; of what lies below the log start it may know nothing -----------------------------------------------------------
static bool lists(const struct aborted_txn *v, uint32_t n, int64_t first, int64_t last)
{
    for (uint32_t i = 0; i < n; i++)
        if (v[i].first_offset == first && v[i].last_offset == last)
            return true;
    return false;
}

static void verify_producer(struct copy *c, struct log *l, int64_t id, const struct aborted_txn *v,
                            uint32_t n)
{
    struct log_ends ends;
    int64_t open = -1, last = -1;
    log_get_ends(l, &ends);
    for (uint32_t i = 0; i < c->n; i++) {
        const struct batch_info *b = &c->v[i].info;
        if (b->producer_id != id)
            continue;
        if (c->v[i].aborts && open >= ends.log_start && !lists(v, n, open, b->base_offset))
            FAIL(c, "the transaction from %" PRId64 " on is not known to be aborted", open);
        if (batch_info_is_control(b)) {
            open = -1;
            continue;
        }
        last = batch_info_last_offset(b);
        if (open < 0 && batch_info_is_transactional(b))
            open = b->base_offset;
    }
    const struct producer_entry *e = producer_state_find(log_producers(l), id);
    int64_t known =
        e && e->batch_count
            ? e->batches[(e->batch_first + e->batch_count - 1) % PRODUCER_BATCHES_KEPT].last_offset
            : -1;
    if (known != last && (known >= 0 || last >= ends.log_start))
        FAIL(c, "producer %" PRId64 " wrote offset %" PRId64 " last, not %" PRId64, id, last, known);
    if ((open < 0 || open >= ends.log_start) && open != (e ? e->txn_first_offset : -1))
        FAIL(c, "producer %" PRId64 " is not known to have its transaction at %" PRId64, id, open);
}

void copy_verify(struct copy *c)
{
    struct log *l = replica_log(c->part);
    struct aborted_txn *v;
    uint32_t n = log_aborted_between(l, 0, INT64_MAX, &v);
    for (uint32_t i = 0; i < n; i++) {
        uint32_t k = below(c, v[i].last_offset);
        if (k == c->n || !c->v[k].aborts || c->v[k].info.producer_id != v[i].producer_id)
            FAIL(c, "no transaction was aborted at offset %" PRId64, v[i].last_offset);
    }
    for (int64_t id = 0; id < COPY_PRODUCERS; id++)
        verify_producer(c, l, id, v, n);
    free(v);
    if (first_left(c, l) < c->n && epoch_cache_latest(log_epochs(l)) != c->v[c->n - 1].info.leader_epoch)
        FAIL(c, "it has no batch of epoch %d", epoch_cache_latest(log_epochs(l)));
    for (uint32_t i = 0; i < c->n; i++)
        if (i >= first_left(c, l))
            verify_batch(c, l, &c->v[i]);
    verify_time(c, l);
}
