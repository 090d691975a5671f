// Rounds of compaction: what is dirty, the map, the groups of segments. See compact.h.
#include "engine/log/clean/compact_private.h"

#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { WINDOW = 512 << 10, WINDOW_LEAST = 16 << 10 };
enum { MAP_GROWTH = 8, GROUP_SHRINK = 4 };

struct compactor *compactor_create(struct reactor *r, const struct compactor_config *cfg)
{
    struct compactor *c = calloc(1, sizeof(*c));
    if (!c)
        return NULL;
    c->r = r;
    c->cfg = *cfg;
    cleaner_budget_init(&c->alone, 1);
    c->budget = cfg->budget ? cfg->budget : &c->alone;
    c->keep_deletes = INT64_MAX;
    return c;
}

static void buffers_free(struct compactor *c)
{
    free(c->in);
    c->in = NULL;
    c->in_cap = 0;
    compact_job_free(&c->job);
}

void compactor_set_owner(struct compactor *c, const struct compactor_owner *owner)
{
    c->owner = *owner;
}

// A side compactor's buffers take a quarter of its memory, and its map the rest.
uint32_t compactor_window(const struct compactor *c)
{
    uint64_t part = c->owner.side ? cleaner_budget_side(c->budget, c->cfg.map_bytes) / 16 : WINDOW;
    return (uint32_t)SL_ALIGN_DOWN(SL_MIN(SL_MAX(part, (uint64_t)WINDOW_LEAST), (uint64_t)WINDOW),
                                   (uint64_t)IO_BLOCK);
}

void compactor_set(struct compactor *c, const struct compactor_config *cfg)
{
    c->cfg = *cfg;
}

void compactor_keep_deletes(struct compactor *c, int64_t offset)
{
    c->keep_deletes = offset;
}

static void count_waiting(struct compactor *c)
{
    reactor_count(c->r, METRIC_COMPACTIONS_WAITING, (uint64_t)c->share.queued - c->counted_waiting);
    c->counted_waiting = c->share.queued;
}

enum cleaner_turn compactor_turn(struct compactor *c)
{
    return cleaner_budget_turn(c->budget, &c->share, c->cfg.map_bytes, reactor_now(c->r));
}

void compactor_leave_queue(struct compactor *c)
{
    cleaner_budget_leave(c->budget, &c->share);
    count_waiting(c);
}

void compactor_destroy(struct compactor *c)
{
    if (!c)
        return;
    cleaner_budget_leave(c->budget, &c->share);
    buffers_free(c);
    free(c);
}

int compactor_grow(uint8_t **buf, size_t *cap, size_t want)
{
    if (want <= *cap)
        return 0;
    want = SL_MAX(want, *cap * 2);
    uint8_t *p = realloc(*buf, want);
    if (!p)
        return -ENOMEM;
    *buf = p;
    *cap = want;
    return 0;
}

void compactor_pace(struct compactor *c, uint64_t n)
{
    uint64_t now = reactor_now(c->r);
    c->paced_bytes += n * cleaner_budget_progress(c->budget, &c->share, now);
    double due = (double)c->paced_bytes / SL_MAX(c->cfg.bytes_per_second, 1.0) * (double)SECOND;
    double gone = (double)(now - c->paced_since);
    if (gone > (double)SECOND && gone > due) { // what was not used is not saved up
        c->paced_since = now;
        c->paced_bytes = 0;
    }
    if (due > gone)
        fiber_sleep((uint64_t)SL_MIN(due - gone, (double)SECOND));
    else
        fiber_yield();
}

// An append takes several turns, and all partitions and the quorum may share this reactor, so a slice is short. It counts from its own
// beginning, or appends that fill the turns would leave compaction nothing.
void compactor_end_slice(struct compactor *c)
{
    enum { SLICE_NS = 100000 };
    uint64_t turn = reactor_now(c->r), now = io_now_ns(reactor_io(c->r));
    if (turn != c->slice_turn) {
        c->slice_turn = turn;
        c->slice_began = now;
    }
    if (now - c->slice_began >= SLICE_NS)
        fiber_yield();
}

// ---- what is dirty ------------------------------------------------------------------------------------------------------------
// The index of the first segment that must not be compacted: finished ones below the last stable offset, old enough.
static int first_untouchable(struct log *l, int64_t first_dirty, uint32_t *out)
{
    int64_t stable = producer_state_last_stable(&l->producers, l->visible.offset, l->log_start);
    stable = SL_MIN(stable, log_aborted_first_unreplicated(l));
    uint32_t i = 0;
    for (; i < l->finished_n && i + 1 < l->segments_n && l->segments[i + 1]->base_offset <= stable; i++) {
        struct segment *s = l->segments[i];
        if (l->cfg.min_compaction_lag_ms <= 0 || l->segments[i + 1]->base_offset <= first_dirty)
            continue;
        int64_t newest;
        int rc = segment_newest_ms(s, &newest);
        if (rc)
            return rc;
        if (newest >= 0 &&
            log_age_ms(l, newest, l->segments[i + 1]->base_offset) < l->cfg.min_compaction_lag_ms)
            break;
    }
    *out = i;
    return 0;
}

// Holds life_lock, so that no segment goes meanwhile.
static int look(struct log *l, struct compactable *out, uint32_t *segments)
{
    int64_t time;
    *out = (struct compactable){.first_dirty = SL_MAX(l->first_dirty, l->log_start)};
    int rc = first_untouchable(l, out->first_dirty, segments);
    if (rc || !*segments)
        return rc;
    out->end = l->segments[*segments]->base_offset;
    for (uint32_t i = 0; i < *segments && !rc; i++) {
        struct segment *s = l->segments[i];
        bool dirty = l->segments[i + 1]->base_offset > out->first_dirty;
        *(dirty ? &out->dirty_bytes : &out->clean_bytes) += s->size;
        if (!dirty || out->must || l->cfg.max_compaction_lag_ms == INT64_MAX) // or it reads every segment
            continue;
        rc = segment_first_ms(s, &time);
        out->must =
            !rc && time >= 0 && log_age_ms(l, time, s->base_offset + 1) > l->cfg.max_compaction_lag_ms;
    }
    return rc;
}

int log_compactable(struct log *l, struct compactable *out)
{
    uint32_t n = 0;
    *out = (struct compactable){0};
    if (l->life_lock.held)
        return -EBUSY;
    if (!gate_enter(&l->gate))
        return 0;
    fiber_lock(&l->life_lock);
    int rc = l->env->failed ? l->env->failed : look(l, out, &n);
    fiber_unlock(&l->life_lock);
    gate_leave(&l->gate);
    return rc;
}

// ---- the map --------------------------------------------------------------------------------------------------------------------
struct round {
    struct log *l;
    struct compactor *c;
    struct compactable what;
    uint64_t rewrites; // of the log, when the round began
    struct compact_map map;
    struct compact_txns txns;
    struct compact_rules rules;
    struct aborted_txn *aborted;
    uint32_t aborted_n;
    uint64_t map_bytes;   // taken from the budget
    uint64_t group_bytes; // of a group of several segments, at most
    bool may_grow;        // a larger map could be had, and filled
    bool again;           // the round ended for the sake of such a map
    bool full;
    bool has_transactions; // among the batches of the map
};

// Whether retention has removed the segment with that base offset.
static bool is_gone(const struct round *r, int64_t base)
{
    return !r->l->segments_n || r->l->segments[0]->base_offset > base;
}

// Whether the work on the segments from `base` on may go on. -ECANCELED: the round ends. -ESTALE: the first of them is gone.
static int check_round(const struct round *r, int64_t base)
{
    const struct log *l = r->l;
    bool gives_way = gate_is_closed(&l->gate) || (gate_is_taken(&l->gate) && !SL_CANARY(SWAP_AFTER_CUT)) ||
                     !list_empty(&l->rewrite_lock.waiters) || l->rewrites != r->rewrites;
    if (gives_way || l->env->stopping || l->env->failed)
        return -ECANCELED;
    return is_gone(r, base) ? -ESTALE : 0;
}

// Transactions are followed anew from `offset`, or from the first segment if that is later. Returns where.
static int64_t walk_from(struct round *r, int64_t offset)
{
    offset = r->l->segments_n ? SL_MAX(offset, r->l->segments[0]->base_offset) : INT64_MAX;
    compact_txns_end(&r->txns);
    compact_txns_begin(&r->txns, r->aborted, r->aborted_n, offset);
    return offset;
}

// From here on the output is written, beginning with the unchanged batches that it has had.
static int start_writing(struct round *r, struct compact_out *o)
{
    int rc = 0;
    while (o->same && !rc) {
        rc = compact_out_copy_some(o);
        if (!rc || is_gone(r, o->s->base_offset))
            rc = check_round(r, o->s->base_offset);
    }
    return rc;
}

// Writes what the last run of the job has left of the items from `first` on.
static int put_results(struct round *r, uint32_t first, struct compact_out *o)
{
    const struct compact_job *j = &r->c->job;
    const uint8_t *next = j->out;
    int rc = 0;
    for (const struct compact_item *x = j->items + first; x < j->items + j->done && !rc; x++) {
        struct batch_info written;
        rc = x->unchanged ? 0 : start_writing(r, o);
        if (x->unchanged) {
            rc = compact_out_put(o, x->batch, &x->info);
        } else if (!rc && x->size) {
            (void)stored_parse(next, x->size, &written);
            rc = compact_out_put(o, next, &written);
            next += x->size;
        }
        compactor_end_slice(r->c);
    }
    return rc;
}

static void prepare_for_map(struct round *r, struct compact_item *x)
{
    x->skipped = true;
    if (batch_info_last_offset(&x->info) < r->what.first_dirty)
        return;
    r->has_transactions |= batch_info_is_transactional(&x->info);
    if (batch_info_is_control(&x->info))
        (void)compact_txns_marker(&r->txns, &x->info, record_control_of(x->batch, &x->info));
    else
        x->skipped = compact_txns_batch(&r->txns, &x->info);
}

// The batches that were just read go into `o`, or without it into the map.
static int run_job(struct round *r, int64_t base, struct compact_out *o)
{
    struct compactor *c = r->c;
    struct compact_job *j = &c->job;
    void (*work)(void *job) = o ? compact_job_filter : compact_job_map;
    int rc = 0;
    for (struct compact_item *x = j->items; x < j->items + j->n; x++)
        if (o)
            compact_item_prepare(&r->rules, x);
        else
            prepare_for_map(r, x);
    j->rules = &r->rules;
    j->scratch_kept = c->owner.side ? 0 : SL_MAX(c->cfg.map_bytes / 4, (uint64_t)4 * WINDOW);
    for (j->done = 0; j->done < j->n && !rc && !(r->full && !o);) {
        uint32_t first = j->done;
        if (c->owner.run)
            c->owner.run(c->owner.ctx, work, j);
        else
            work(j);
        r->full |= j->full;
        rc = j->rc ? j->rc : check_round(r, base);
        if (!rc && o)
            rc = put_results(r, first, o);
    }
    return rc;
}

// Reads the segment that holds *at, and moves *at to its end. 0 only if all of it went into `o`, or without it into the map, or that
// is full. Errors are also those of check_round.
static int read_segment(struct round *r, int64_t *at, struct compact_out *o)
{
    int rc = check_round(r, o ? o->s->base_offset : *at);
    if (rc)
        return rc;
    struct compact_reader rd = {.c = r->c, .s = log_segment_for(r->l, *at, NULL)};
    int64_t base = o ? o->s->base_offset : rd.s->base_offset, end = log_segment_end(r->l, rd.s);
    SL_ASSERT(rd.s->finished && end > *at);
    segment_hold(rd.s);
    do {
        rc = compact_read(&rd);
        if (rc && is_gone(r, rd.s->base_offset)) // its file may have gone too
            rc = -ESTALE;
        rc = rc ? rc : run_job(r, base, o);
    } while (!rc && r->c->job.n && !(r->full && !o));
    segment_release(rd.s);
    if (!rc)
        *at = end;
    return rc;
}

static uint64_t map_reserve(const struct compactor *c)
{
    return c->owner.side ? cleaner_budget_side(c->budget, c->cfg.map_bytes) / 4 * 3
                         : cleaner_budget_reserve(c->budget, c->cfg.map_bytes);
}

// For as many keys as the dirty part can hold.
static uint64_t map_bytes_for(const struct compactor *c, const struct compactable *w)
{
    return compact_map_slots(w->dirty_bytes, w->first_dirty, w->end, c->cfg.load_factor) *
           sizeof(struct compact_slot);
}

// The same, or the memory that is allowed.
static uint64_t map_most(const struct compactor *c, const struct compactable *w)
{
    return SL_MIN(map_bytes_for(c, w),
                  c->owner.side ? map_reserve(c) : cleaner_budget_most(c->budget, c->cfg.map_bytes));
}

// More than half of the most is not worth the risk of another attempt.
static uint64_t map_wanted(const struct log *l, const struct compactor *c, const struct compactable *w)
{
    uint64_t most = map_most(c, w);
    if (l->map_bytes <= map_reserve(c))
        return SL_MIN(map_reserve(c), most);
    return l->map_bytes > most / 2 ? most : l->map_bytes;
}

bool log_compaction_borrows(const struct log *l, const struct compactor *c, const struct compactable *w)
{
    return map_wanted(l, c, w) > map_reserve(c);
}

double log_compaction_cost(const struct log *l, const struct compactor *c, const struct compactable *w)
{
    double rounds =
        (double)SL_MIN(l->map_bytes, map_bytes_for(c, w)) / (double)SL_MAX(map_most(c, w), UINT64_C(1));
    return (double)(w->clean_bytes + w->dirty_bytes) * SL_MAX(rounds, 1.0);
}

static int map_begin(struct round *r)
{
    struct compactor *c = r->c;
    uint64_t seed[2], bytes = map_wanted(r->l, c, &r->what);
    bool stalled = compactor_turn(c) == CLEANER_STALLED;
    if (stalled)
        bytes = SL_MIN(bytes, map_reserve(c));
    bool begun = cleaner_budget_begin(c->budget, &c->share, c->cfg.map_bytes, bytes, reactor_now(c->r));
    count_waiting(c);
    if (!begun)
        return -EINPROGRESS;
    r->map_bytes = bytes;
    r->may_grow = !stalled && bytes < map_most(c, &r->what);
    reactor_count(c->r, METRIC_COMPACTION_MAP_BYTES, bytes);
    io_random(reactor_io(c->r), seed, sizeof(seed));
    return compact_map_init(&r->map, bytes / sizeof(struct compact_slot), c->cfg.load_factor, seed);
}

static void map_end(struct round *r)
{
    while (compact_map_drop_some(&r->map))
        fiber_yield();
    cleaner_budget_end(r->c->budget, &r->c->share, reactor_now(r->c->r));
    reactor_count(r->c->r, METRIC_COMPACTION_MAP_BYTES, -r->map_bytes);
}

// Reading the dirty part again is far cheaper than another round, which rewrites the whole log.
static void map_learn(struct round *r)
{
    double bytes = (double)(r->map.n * sizeof(struct compact_slot));
    if (r->full) // it goes on growing while a side compactor, whose map cannot, fills that
        r->l->map_bytes =
            SL_MIN(SL_MAX(r->l->map_bytes, (uint64_t)bytes) * MAP_GROWTH, map_bytes_for(r->c, &r->what));
    else // for twice as many keys
        r->l->map_bytes =
            SL_MIN(r->map_bytes, (uint64_t)(bytes * 2 * (double)r->map.used / (double)r->map.most));
    r->again = r->full && r->may_grow;
}

static int map_make(struct round *r)
{
    int rc = 0;
    for (int64_t at = walk_from(r, r->what.first_dirty); at < r->what.end && !rc && !r->full;) {
        rc = read_segment(r, &at, NULL);
        if (!rc && !r->full)
            r->map.latest = at - 1; // whatever gap there is behind its last batch
        if (rc == -ESTALE && is_gone(r, at)) {
            at = walk_from(r, at);
            rc = 0;
        }
    }
    return rc;
}

// ---- the groups -----------------------------------------------------------------------------------------------------------------
// Segments that make one together.
struct group {
    int64_t base, end;
    uint64_t bytes;
    uint64_t clean_bytes; // of those after the first
    bool several;
};

static struct group group_at(const struct round *r, int64_t base)
{
    const struct log *l = r->l;
    uint32_t first = 0;
    struct group g = {.base = base, .bytes = log_segment_for(l, base, &first)->size};
    uint32_t i = first + 1;
    SL_ASSERT(l->segments[first]->base_offset == base && i < l->segments_n);
    for (; r->group_bytes && l->segments[i]->base_offset <= r->map.latest; i++) {
        uint32_t size = l->segments[i]->size;
        int64_t end = l->segments[i + 1]->base_offset;
        if (g.bytes + size > SL_MIN(r->group_bytes, (uint64_t)l->cfg.segment_bytes) || end - base > INT32_MAX)
            break;
        g.bytes += size;
        g.clean_bytes += end <= r->what.first_dirty ? size : 0;
        g.several = true;
    }
    g.end = l->segments[i]->base_offset;
    return g;
}

// Whether an unchanged first segment is copied to merge the others into it: if it is small, or would about double.
// Dirty bytes may all go, so they do not count.
static bool is_worth_merging(const struct round *r, const struct group *g, uint32_t first_bytes)
{
    uint64_t small = SL_MIN(r->l->cfg.segment_bytes / 16, 1U << 20);
    return g->several && first_bytes <= g->clean_bytes + small;
}

// *end: where the segments end that were read. If o->same is still set, that is only the first one, which stays.
static int write_group(struct round *r, const struct group *g, struct compact_out *o, int64_t *end)
{
    struct segment *first = log_segment_for(r->l, g->base, NULL);
    *end = g->base;
    segment_hold(first);
    int rc = compact_out_begin_same(o, r->c, first, g->end);
    rc = rc ? rc : read_segment(r, end, o);
    if (!rc && is_worth_merging(r, g, first->size))
        rc = start_writing(r, o);
    segment_release(first);
    if (o->same)
        return rc;
    while (*end < g->end && !rc)
        rc = read_segment(r, end, o);
    return rc ? rc : compact_out_finish(o);
}

// Takes `o`.
static int swap(struct round *r, struct compact_out *o)
{
    struct log *l = r->l;
    fiber_lock(&l->life_lock);
    int refused = check_round(r, o->s->base_offset), rc = refused;
    if (!refused) {
        log_note_compaction(l);
        rc = compact_swap(o);
    }
    fiber_unlock(&l->life_lock);
    if (refused)
        compact_out_drop(o);
    else if (r->c->owner.swapped)
        r->c->owner.swapped(r->c->owner.ctx);
    return rc;
}

// Writes the group at *at anew, puts it in its place, and moves *at to where the round goes on.
static int clean_group(struct round *r, int64_t *at)
{
    struct compact_out o;
    int64_t end = 0;
    int rc = check_round(r, *at);
    if (rc)
        return rc;
    const struct group g = group_at(r, *at);
    rc = write_group(r, &g, &o, &end);
    bool stays = o.same, too_large = g.several && (rc == -ENOSPC || rc == -EDQUOT);
    if (rc || stays)
        compact_out_drop(&o);
    else
        rc = swap(r, &o);
    if (rc == -ESTALE && g.several)
        r->group_bytes = g.bytes / GROUP_SHRINK;
    if (too_large) {
        r->group_bytes = 0;
        *at = walk_from(r, 0); // a marker stays only if the walk has seen its records
        return 0;
    }
    if (rc)
        return rc;
    *at = end;
    if (stays && SL_CANARY(COMPACT_UNCHANGED_DIRTY))
        return 0;
    // The map has every dirty key below that offset, and no older record of such a key is left.
    int64_t mark = SL_MIN(end, r->map.latest + 1);
    return log_raise_first_dirty(r->l, mark, r->rewrites) ? 0 : -ECANCELED;
}

static int clean_all(struct round *r)
{
    struct log *l = r->l;
    struct compact_rules *k = &r->rules;
    k->now_ms = expiry_now_ms(l->env->r);
    // The horizon, and the records' distances from it, must not overflow.
    k->delete_retention_ms = SL_MIN(l->cfg.delete_retention_ms, INT64_MAX / 2);
    k->defers_horizons = k->now_ms != expiry_stamp_ms(l->env->r) && !SL_CANARY(CLOCK_SETS_HORIZON);
    int rc = 0;
    // A producer whose id has expired may not go on: nothing is kept for it, as upstream forgets it when it loads a log.
    log_expire_producers(l, k->now_ms);
    for (int64_t at = walk_from(r, 0); at <= r->map.latest && !rc;) {
        rc = clean_group(r, &at);
        if (rc == -ESTALE && is_gone(r, at)) {
            at = walk_from(r, at);
            rc = 0;
        }
    }
    return rc;
}

static int begin_round(struct round *r)
{
    struct log *l = r->l;
    uint32_t segments = 0;
    // No work that could not be put in place again.
    if (journal_durable_sequence(l->env->journal) < l->swap_sequence)
        return -ETIMEDOUT;
    fiber_lock(&l->life_lock);
    r->rewrites = l->rewrites;
    int rc = l->env->failed ? l->env->failed : look(l, &r->what, &segments);
    fiber_unlock(&l->life_lock);
    r->rules = (struct compact_rules){.map = &r->map,
                                      .txns = &r->txns,
                                      .producers = &l->producers,
                                      .first_dirty = r->what.first_dirty,
                                      .end = r->what.end,
                                      .keep_deletes = r->c->keep_deletes,
                                      .batch_bytes = r->c->cfg.batch_bytes,
                                      .max_record_bytes = l->cfg.max_record_bytes};
    return rc;
}

// A wrong entry would remove committed records, or let an aborted one replace them. The next round has the right ones.
static int verify_aborted(struct round *r)
{
    struct log *l = r->l;
    int rc = l->segments_n ? log_aborted_verify_below(l, r->what.end) : 0;
    return rc > 0 || SL_CANARY(COMPACT_ALWAYS_CANCELLED) ? -ECANCELED : rc;
}

// Each round rewrites the log, so one with a small map does so many times.
static bool waits_for_larger_map(const struct round *r)
{
    const struct compactor *c = r->c;
    return r->full && c->owner.side && r->map_bytes < map_bytes_for(c, &r->what) &&
           !c->owner.may_split(c->owner.ctx);
}

static int run_round(struct round *r)
{
    int rc = begin_round(r);
    if (rc || !r->what.dirty_bytes)
        return rc;
    rc = map_begin(r);
    if (!rc)
        rc = log_aborted_begun(r->l, r->what.end, &r->aborted, &r->aborted_n);
    if (!rc)
        rc = map_make(r);
    if (!rc)
        map_learn(r);
    if (r->again)
        return 0;
    if (!rc && waits_for_larger_map(r))
        return -EINPROGRESS;
    if (!rc && (r->has_transactions || r->aborted_n))
        rc = verify_aborted(r);
    if (!rc)
        rc = clean_all(r);
    return rc ? rc : 1;
}

static const char *interruption_of(const struct round *r)
{
    const struct log *l = r->l;
    if (gate_is_closed(&l->gate) || l->env->stopping || l->env->failed)
        return NULL;
    if (l->gate.op == LOG_OP_TRUNCATE)
        return "the log is truncated, or skips offsets, to follow its leader";
    if (!list_empty(&l->rewrite_lock.waiters))
        return "a damaged segment is being repaired";
    return l->rewrites != r->rewrites ? "the transaction index had to be corrected"
                                      : "a move to another log directory or a truncation needed the log";
}

const char *compactor_interruption(const struct compactor *c)
{
    return c->interruption;
}

int log_compact(struct log *l, struct compactor *c)
{
    int rc = 0;
    if (!gate_enter(&l->gate))
        return 0;
    fiber_lock(&l->rewrite_lock);
    for (bool again = true; again;) {
        struct round r = {.l = l, .c = c, .group_bytes = UINT64_MAX};
        rc = run_round(&r);
        c->interruption = rc == -ECANCELED ? interruption_of(&r) : NULL;
        compact_txns_end(&r.txns);
        map_end(&r);
        free(r.aborted);
        again = r.again;
    }
    fiber_unlock(&l->rewrite_lock);
    buffers_free(c);
    gate_leave(&l->gate);
    return rc;
}
