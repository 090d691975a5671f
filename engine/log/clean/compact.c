// Rounds of compaction: what is dirty, the map, the groups of segments. See compact.h.
#include "engine/log/clean/compact_private.h"

#include "engine/base/time_units.h"
#include "engine/base/varint.h"
#include "engine/io/expiry_clock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { WINDOW = 512 << 10, UNPACKED_MAX = 256 << 20, SLICE = 64 << 10 };
enum { MAP_GROWTH = 8 };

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
    free(c->plain);
    free(c->out);
    free(c->keep);
    free(c->legacy);
    c->in = c->plain = c->out = c->keep = c->legacy = NULL;
    c->in_cap = 0;
    c->plain_cap = c->out_cap = c->keep_cap = c->legacy_cap = 0;
    decompress_ctx_destroy(&c->unpack);
    compress_ctx_destroy(&c->pack);
    c->unpack = (struct decompress_ctx){0};
    c->pack = (struct compress_ctx){0};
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

// ---- reading ------------------------------------------------------------------------------------------------------------------
static int load(struct compact_reader *rd, uint32_t pos, uint32_t need)
{
    struct compactor *c = rd->c;
    struct segment *s = rd->s;
    uint32_t from = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK);
    uint32_t window = SL_MIN(iosched_piece_max(&s->log->env->sched), (uint32_t)WINDOW);
    uint32_t want = SL_ALIGN_UP(SL_MAX(pos - from + need, window), (uint32_t)IO_BLOCK);
    if (want > c->in_cap) {
        free(c->in);
        c->in = aligned_alloc(IO_BLOCK, want);
        c->in_cap = c->in ? want : 0;
        if (!c->in)
            return -ENOMEM;
    }
    struct io_transfer t = iosched_wait(&s->log->env->sched, IO_COMPACTION, SL_MIN(want, s->size - from));
    int rc = segment_open(s, false);
    if (!rc)
        rc = segment_read_result(s, from, fio_read(s->file, c->in, want, from));
    iosched_end(&s->log->env->sched, &t);
    if (rc < 0)
        return rc;
    rd->pos = from;
    rd->len = SL_MIN((uint32_t)rc, s->size - from);
    compactor_pace(c, rd->len);
    return rd->len < pos - from + need ? segment_read_result(s, pos, -EBADMSG) : 0;
}

static int at_hand(struct compact_reader *rd, uint32_t pos, uint32_t need)
{
    if (pos >= rd->pos && pos + need <= rd->pos + rd->len)
        return 0;
    return load(rd, pos, need);
}

static void breathe(void *arg)
{
    compactor_end_slice(arg);
}

static int read_legacy(struct compactor *c, const uint8_t **p, struct batch_info *b)
{
    const struct legacy_unpack u = {.ctx = &c->unpack, .limit = UNPACKED_MAX, .pause = breathe, .arg = c};
    int rc = legacy_to_batch(&u, *p, &c->legacy, &c->legacy_cap);
    if (rc)
        return rc == -EFBIG ? 0 : rc;
    c->is_legacy = true;
    c->legacy_codec = (uint16_t)batch_attr_codec(b->attributes);
    *p = c->legacy;
    return batch_parse(*p, batch_size(*p), b);
}

int compact_read(struct compact_reader *rd, uint32_t pos, const uint8_t **p, struct batch_info *b)
{
    if (pos >= rd->s->size)
        return rd->s->damage.lacks_end ? -EBADMSG : 0;
    if (!pos)
        rd->check = batch_check_at(rd->s, 0, 0);
    SL_ASSERT(pos == rd->check.pos);
    uint32_t head = segment_header_bytes(rd->s, pos);
    int rc = head ? at_hand(rd, pos, head) : -EBADMSG;
    if (!rc)
        rc = segment_header_check(rd->s, pos, rd->c->in + (pos - rd->pos), b);
    if (!rc)
        rc = at_hand(rd, pos, b->size);
    if (rc)
        return rc == -EBADMSG ? segment_suspect(rd->s) : rc;
    *p = rd->c->in + (pos - rd->pos);
    rd->next = pos + b->size;
    rd->c->is_legacy = false;
    rd->c->legacy_codec = 0;
    if (!batch_check_feed(&rd->check, rd->s, *p, b->size))
        return segment_suspect(rd->s);
    rc = b->magic < BATCH_MAGIC_V2 ? read_legacy(rd->c, p, b) : 0;
    return rc ? rc : 1;
}

// Checks the lengths of the records that begin in [*at, n), and moves *at past them. A malformed length is left to the parser.
static int check_lengths(const struct compactor *c, const uint8_t *records, size_t n, size_t *at)
{
    while (c->max_record_bytes && *at < n) {
        const uint8_t *p = records + *at;
        int32_t len = 0;
        if (sl_varint32_get(&p, records + n, &len) < 0 || len < 0)
            break;
        if ((uint32_t)len > c->max_record_bytes)
            return -E2BIG;
        *at = (size_t)(p - records) + (size_t)len;
    }
    return 0;
}

int compact_records(struct compactor *c, const uint8_t *batch, const struct batch_info *b, const uint8_t **p,
                    size_t *n)
{
    struct decompressor d;
    size_t checked = 0;
    unsigned codec = batch_attr_codec(b->attributes);
    if (b->magic < BATCH_MAGIC_V2)
        return -EFBIG; // or it would have come as a record batch
    *p = batch + BATCH_RECORDS;
    *n = b->size - BATCH_RECORDS;
    if (codec == BATCH_CODEC_NONE)
        return c->legacy_codec ? check_lengths(c, *p, *n, &checked) : 0;
    int rc = decompressor_init(&d, &c->unpack, codec, *p, *n, UNPACKED_MAX);
    if (rc)
        return rc;
    ssize_t k = 1;
    for (*n = 0; !rc && k > 0; *n += (size_t)SL_MAX(k, (ssize_t)0)) {
        bool fits = !c->cfg.batch_bytes || *n <= c->cfg.batch_bytes;
        rc = fits ? compactor_grow(&c->plain, &c->plain_cap, *n + SLICE) : -EMSGSIZE;
        rc = rc ? rc : check_lengths(c, c->plain, *n, &checked);
        k = rc ? 0 : decompressor_next(&d, c->plain + *n, SLICE);
        compactor_end_slice(c);
    }
    decompressor_destroy(&d);
    *p = c->plain;
    return rc ? rc : k < 0 ? (int)k : 0;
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
        if (!dirty || out->must)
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
    uint32_t segments_n; // that may be compacted
    struct compact_map map;
    struct aborted_txn *aborted;
    uint32_t aborted_n;
    uint64_t map_bytes; // taken from the budget
    bool may_grow;      // a larger map could be had, and filled
    bool again;         // the round ended for the sake of such a map
    bool full;
    bool has_transactions; // among the batches of the map
};

static bool stops(const struct round *r)
{
    return gate_is_closed(&r->l->gate) || (gate_is_taken(&r->l->gate) && !SL_CANARY(SWAP_AFTER_CUT)) ||
           r->l->env->stopping || r->l->env->failed;
}

static int map_records(struct round *r, const uint8_t *batch, const struct batch_info *b)
{
    struct record_iter it;
    struct record rec;
    const uint8_t *p;
    size_t n;
    int rc = compact_records(r->c, batch, b, &p, &n);
    if (rc)
        return rc == -EFBIG ? 0 : rc;
    record_iter_init(&it, p, n, b->record_count);
    while ((rc = record_iter_next(&it, &rec)) > 0) {
        int64_t offset = b->base_offset + rec.offset_delta;
        if (rec.key.len >= 0 && offset >= r->what.first_dirty &&
            !compact_map_put(&r->map, rec.key.p, (uint32_t)rec.key.len, offset)) {
            r->full = true;
            if (r->map.latest < r->what.first_dirty) // not even one batch fits: the round ends within it
                r->map.latest = offset - 1;
            return 0;
        }
        compactor_end_slice(r->c);
    }
    return rc;
}

static int map_segment(struct round *r, struct segment *s, struct compact_txns *txns)
{
    struct compact_reader rd = {.c = r->c, .s = s};
    struct batch_info b = {0};
    const uint8_t *p;
    int rc = 1;
    for (uint32_t pos = 0; rc > 0 && !r->full && !stops(r); pos = rd.next) {
        rc = compact_read(&rd, pos, &p, &b);
        if (rc <= 0 || batch_info_last_offset(&b) < r->what.first_dirty)
            continue;
        int e = 0;
        r->has_transactions |= batch_info_is_transactional(&b);
        if (batch_info_is_control(&b))
            (void)compact_txns_marker(txns, &b, record_control_of(p, &b));
        else if (!compact_txns_batch(txns, &b))
            e = map_records(r, p, &b);
        if (e)
            rc = e;
        else if (!r->full)
            r->map.latest = batch_info_last_offset(&b);
    }
    return SL_MIN(rc, 0);
}

// Bytes for as many keys as the dirty part can hold, or the memory that is allowed.
static uint64_t map_most(const struct compactor *c, const struct compactable *w)
{
    uint64_t slots = compact_map_slots(w->dirty_bytes, w->first_dirty, w->end, c->cfg.load_factor);
    return SL_MIN(slots * sizeof(struct compact_slot), cleaner_budget_most(c->budget, c->cfg.map_bytes));
}

static uint64_t map_reserve(const struct compactor *c)
{
    return cleaner_budget_reserve(c->budget, c->cfg.map_bytes);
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
    if (r->full)
        r->l->map_bytes = SL_MAX(r->l->map_bytes, (uint64_t)bytes * MAP_GROWTH);
    else // for twice as many keys
        r->l->map_bytes =
            SL_MIN(r->map_bytes, (uint64_t)(bytes * 2 * (double)r->map.used / (double)r->map.most));
    r->again = r->full && r->may_grow;
}

static int map_make(struct round *r)
{
    struct compact_txns txns;
    int rc = 0;
    compact_txns_begin(&txns, r->aborted, r->aborted_n, r->what.first_dirty);
    for (uint32_t i = 0; i < r->segments_n && !rc && !r->full; i++) {
        struct segment *s = r->l->segments[i];
        int64_t end = r->l->segments[i + 1]->base_offset;
        if (end <= r->what.first_dirty)
            continue;
        segment_hold(s);
        rc = map_segment(r, s, &txns);
        segment_release(s);
        if (!rc && !r->full && !stops(r))
            r->map.latest = end - 1; // whatever gap there is behind its last batch
    }
    compact_txns_end(&txns);
    return rc;
}

// ---- the groups -----------------------------------------------------------------------------------------------------------------
static int clean_segment(struct round *r, struct segment *s, const struct compact_rules *k,
                         struct compact_out *o, bool *changed)
{
    struct compact_reader rd = {.c = r->c, .s = s};
    struct batch_info b = {0};
    const uint8_t *p, *out;
    uint32_t n;
    int rc = 1;
    for (uint32_t pos = 0; rc > 0 && !stops(r); pos = rd.next) {
        rc = compact_read(&rd, pos, &p, &b);
        if (rc <= 0)
            break;
        int e = compact_batch(r->c, k, p, &b, &out, &n);
        *changed |= out != p;
        if (!e && n) {
            struct batch_info w;
            (void)stored_parse(out, n, &w);
            e = compact_out_put(o, out, &w);
        }
        rc = e ? e : rc;
    }
    return rc < 0 ? rc : stops(r) ? -ECANCELED : 0;
}

// As many segments from `first` on as make one segment together.
static uint32_t group_size(const struct round *r, uint32_t first)
{
    const struct log *l = r->l;
    uint64_t bytes = l->segments[first]->size;
    uint32_t n = 1;
    for (; first + n < r->segments_n; n++) {
        const struct segment *s = l->segments[first + n];
        if (s->base_offset > r->map.latest || bytes + s->size > l->cfg.segment_bytes ||
            l->segments[first + n + 1]->base_offset - l->segments[first]->base_offset > INT32_MAX)
            break;
        bytes += s->size;
    }
    return n;
}

// Writes the group anew and puts it in its place. A lone segment that keeps all it has stays.
static int clean_group(struct round *r, uint32_t first, uint32_t n, const struct compact_rules *k)
{
    struct log *l = r->l;
    struct compact_out o;
    bool changed = n > 1;
    int rc =
        compact_out_begin(&o, r->c, l, l->segments[first]->base_offset, l->segments[first + n]->base_offset);
    for (uint32_t i = 0; i < n && !rc; i++) {
        struct segment *s = l->segments[first + i];
        segment_hold(s);
        rc = clean_segment(r, s, k, &o, &changed);
        segment_release(s);
    }
    if (!rc && changed)
        rc = compact_out_finish(&o);
    if (!rc && changed) {
        log_note_compaction(l);
        return compact_swap(&o);
    }
    compact_out_drop(&o);
    return rc;
}

static int clean_all(struct round *r)
{
    struct log *l = r->l;
    struct compact_txns txns;
    struct compact_rules k = {.map = &r->map,
                              .txns = &txns,
                              .producers = &l->producers,
                              .now_ms = expiry_now_ms(l->env->r),
                              // The horizon, and the records' distances from it, must not overflow.
                              .delete_retention_ms = SL_MIN(l->cfg.delete_retention_ms, INT64_MAX / 2),
                              .end = r->what.end,
                              .keep_deletes = r->c->keep_deletes};
    k.defers_horizons = k.now_ms != expiry_stamp_ms(l->env->r) && !SL_CANARY(CLOCK_SETS_HORIZON);
    int rc = 0;
    // A producer whose id has expired may not go on: nothing is kept for it, as upstream forgets it when it loads a log.
    log_expire_producers(l, k.now_ms);
    compact_txns_begin(&txns, r->aborted, r->aborted_n, l->segments[0]->base_offset);
    for (uint32_t i = 0; i < r->segments_n && !rc && l->segments[i]->base_offset <= r->map.latest; i++) {
        uint32_t n = group_size(r, i);
        rc = clean_group(r, i, n, &k); // n segments have become one
        if (!rc)
            r->segments_n -= n - 1;
    }
    compact_txns_end(&txns);
    return rc;
}

static int round_locked(struct round *r)
{
    struct log *l = r->l;
    // No work that could not be put in place again.
    if (journal_durable_sequence(l->env->journal) < l->swap_sequence)
        return -ETIMEDOUT;
    uint64_t rewrites = l->rewrites;
    int rc = look(l, &r->what, &r->segments_n);
    if (rc || !r->what.dirty_bytes)
        return rc;
    rc = map_begin(r);
    if (!rc)
        rc = log_aborted_begun(l, r->what.end, &r->aborted, &r->aborted_n);
    if (!rc)
        rc = map_make(r);
    if (!rc && !stops(r))
        map_learn(r);
    if (r->again)
        return 0;
    // A wrong entry would remove committed records, or let an aborted one replace them. The next round has the right ones.
    if (!rc && (r->has_transactions || r->aborted_n) && (rc = log_aborted_verify_below(l, r->what.end)) > 0)
        rc = -ECANCELED;
    if (!rc && stops(r))
        rc = -ECANCELED;
    if (!rc)
        rc = clean_all(r);
    if (rc)
        return rc;
    return log_raise_first_dirty(l, r->map.latest + 1, rewrites) ? 1 : -ECANCELED;
}

int log_compact(struct log *l, struct compactor *c)
{
    int rc = 0;
    if (!gate_enter(&l->gate))
        return 0;
    c->max_record_bytes = l->cfg.max_record_bytes;
    for (bool again = true; again;) {
        struct round r = {.l = l, .c = c};
        fiber_lock(&l->life_lock);
        rc = l->env->failed ? l->env->failed : round_locked(&r);
        fiber_unlock(&l->life_lock);
        map_end(&r);
        free(r.aborted);
        again = r.again;
    }
    buffers_free(c);
    gate_leave(&l->gate);
    return rc;
}
