// Reading what left memory: through the cold cache (cache.h), for sequential readers ahead of them (stream.h). What is there
// is handed out at once; what is not, a fiber waits for. Nothing here waits for memory: a read that gets none ends with -ENOMEM.
// All batches are checked (check.h): a read ends before a damaged one, or with -EBADMSG if that is its first.
#include "engine/base/sort.h"
#include "engine/log/check.h"
#include "engine/log/segment/cache.h"
#include "engine/log/segment/retained.h"
#include "engine/log/stream.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct cold {
    struct files_job job;
    struct log *l;
    struct log_read *rd;
};

// How many of `n` bytes from `pos` the entry has.
static uint32_t within(const struct cache_entry *e, uint32_t pos, uint32_t n)
{
    return SL_MIN(n, cache_entry_end(e) - pos);
}

// ---- headers --------------------------------------------------------------------------------------------------------------
// A header costs one block. A walk over small batches, where the index is sparse, reads twice as much each time.
static uint32_t header_read_end(const struct segment *s, uint32_t pos, uint32_t n)
{
    const struct cache *c = s->log->env->cache;
    uint32_t block = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK), end = pos + n;
    uint32_t most =
        segment_is_doubted(s) || cache_has(c, s, pos, pos + 1) ? 0 : SL_MIN(block, cache_extent_bytes(c) / 4);
    for (uint32_t span = 2 * IO_BLOCK; span <= most && cache_has(c, s, block - span, block); span *= 2)
        end = block + span;
    return SL_MIN(end, s->mem_start);
}

// Copies [pos, pos + n) out of cache and memory. With `reads` it runs in a fiber; without, -EAGAIN: it is not all there.
static int copy_cached(struct segment *s, uint32_t pos, uint8_t *dst, uint32_t n, bool reads)
{
    struct cache *c = s->log->env->cache;
    int rc = reads ? segment_open(s, false) : 0;
    while (n && !rc && !retained_peek(s, pos, dst, n)) {
        struct cache_entry *e =
            reads ? cache_want(c, s, pos, header_read_end(s, pos, n)) : cache_ready(c, s, pos, pos + 1);
        if (!e)
            return reads ? -ENOMEM : -EAGAIN;
        uint32_t k = within(e, pos, n);
        rc = reads ? cache_wait(e) : 0;
        if (!rc)
            memcpy(dst, e->e.mem + (pos - e->e.pos), k);
        cache_unhold(e);
        pos += k;
        dst += k;
        n -= k;
    }
    return rc;
}

static int header_cached(struct segment *s, uint32_t pos, struct batch_info *out)
{
    uint8_t head[BATCH_HEADER_SIZE];
    uint32_t n = segment_header_bytes(s, pos);
    int rc = n ? copy_cached(s, pos, head, n, true) : -EBADMSG;
    return rc ? rc : segment_header_check(s, pos, head, out);
}

// ---- searches -------------------------------------------------------------------------------------------------------------
// Fiber. Has the cache read what it lacks of [pos, pos + n), and what a search may want next. Failures show when the bytes are copied.
static void cache_for_search(struct segment *s, uint32_t pos, uint32_t n)
{
    enum { LEAST = 48 << 10 }; // two of Java's batches and the next header
    struct cache *c = s->log->env->cache;
    uint32_t upto = pos + SL_MIN(SL_MAX(n + BATCH_HEADER_SIZE, (uint32_t)LEAST), s->size - pos);
    if (segment_open(s, false))
        return;
    for (uint32_t at = pos; at < SL_MIN(pos + n, retained_start(s)) && !gate_is_closed(&s->log->gate);) {
        struct cache_entry *e = cache_want(c, s, at, SL_MIN(upto, s->mem_start));
        if (!e)
            return;
        at = cache_wait(e) ? UINT32_MAX : cache_entry_end(e);
        cache_unhold(e);
    }
}

int log_read_bytes(struct segment *s, uint32_t pos, uint8_t *dst, uint32_t n)
{
    if (segment_is_doubted(s))
        return segment_read_bytes(s, pos, dst, n);
    if (!copy_cached(s, pos, dst, n, false))
        return 0;
    // A long walk would evict what fetches need, and a search is too small to wait behind them.
    if (n < SEGMENT_SCAN_WINDOW && cache_reads_at_once(s->log->env->cache))
        cache_for_search(s, pos, n);
    return copy_cached(s, pos, dst, n, false) ? segment_read_bytes(s, pos, dst, n) : 0;
}

// ---- finding --------------------------------------------------------------------------------------------------------------
// The batches after known damage can be read, although no header leads to them.
static void pass_damage(const struct segment *s, int64_t offset, struct offset_position *hit)
{
    const struct segment_damage *d = &s->damage;
    uint32_t n = SL_LOWER_BOUND(uint32_t, i, d->ranges_n, d->ranges[i].upto <= offset);
    if (n && d->ranges[n - 1].end > hit->position && !SL_CANARY(DAMAGE_HIDES_SOUND))
        *hit = (struct offset_position){.offset = -1, .position = d->ranges[n - 1].end};
}

// Where known damage begins after `pos`.
static uint32_t next_damage(const struct segment *s, uint32_t pos)
{
    const struct segment_damage *d = &s->damage;
    uint32_t n = SL_LOWER_BOUND(uint32_t, i, d->ranges_n, d->ranges[i].position <= pos);
    return n < d->ranges_n && !SL_CANARY(DAMAGE_HIDES_SOUND) ? d->ranges[n].position : UINT32_MAX;
}

// From a position that the index names on. `sc`: how headers are read; NULL: through the cache.
static int find_from(struct segment *s, int64_t offset, struct segment_scan *sc, uint32_t *pos,
                     struct batch_info *b)
{
    struct offset_position hit;
    int64_t last = -1;
    int rc = segment_index_find(s, offset, &hit);
    if (rc)
        return rc;
    rc = -ENOENT;
    if (!hit.position)
        hit.offset = -1;
    pass_damage(s, offset, &hit);
    for (uint32_t at = hit.position; at < s->size; at += b->size) {
        rc = sc ? segment_scan_header(sc, at, b) : header_cached(s, at, b);
        if (!rc && at == hit.position && !log_hit_holds(&hit, b))
            rc = -EBADMSG;
        if (!rc && !batch_is_within(b, last + 1, INT64_MAX)) // passed over, it would look compacted
            rc = -EBADMSG;
        last = rc ? last : batch_info_last_offset(b);
        if (rc || last >= offset) {
            *pos = at;
            break;
        }
        rc = -ENOENT;
    }
    return rc;
}

static int find_batch(struct segment *s, int64_t offset, struct segment_scan *sc, uint32_t *pos,
                      struct batch_info *b)
{
    int rc = segment_load_index(s);
    if (rc)
        return rc;
    log_index_write_if_due(log_of(s->log), s); // an earlier attempt may have failed, or given way
    rc = find_from(s, offset, sc, pos, b);
    if (rc != -EBADMSG || s->damage.cause)
        return rc;
    rc = segment_rebuild_index(s);
    if (!rc) {
        sl_log(SL_WARN, "log", "%s-%d: the index of segment %lld does not fit it, and was rebuilt",
               log_of(s->log)->topic, log_of(s->log)->partition, (long long)s->base_offset);
        rc = find_from(s, offset, sc, pos, b);
    }
    return rc == -EBADMSG ? segment_suspect(s) : rc;
}

int log_find_batch(struct segment *s, int64_t offset, uint32_t *pos, struct batch_info *b)
{
    struct segment_scan sc = {.seg = s};
    int rc = find_batch(s, offset, &sc, pos, b);
    free(sc.buf);
    return rc;
}

int log_find_scanning(struct segment_scan *sc, int64_t offset, uint32_t *pos, struct batch_info *b)
{
    return find_batch(sc->seg, offset, sc, pos, b);
}

int log_find_cached(struct segment *s, int64_t offset, uint32_t *pos, struct batch_info *b)
{
    return find_batch(s, offset, NULL, pos, b);
}

// Compaction may have removed the stream's offset. A base offset that is too high looks the same, and the batch's check finds it.
static bool continues(const struct stream *st, const struct batch_info *b)
{
    return b->base_offset >= st->offset || (!st->advanced && batch_info_holds(b, st->offset));
}

// Fiber. Where the batch of rd->offset begins: where its stream says, verified there, else by the index.
static int find_first(struct log *l, struct segment *s, const struct log_read *rd, struct stream *st,
                      uint32_t *pos, struct batch_info *b)
{
    if (stream_take(l, s->file_id, rd->offset, st)) {
        *pos = st->pos;
        int rc = header_cached(s, *pos, b);
        if (!rc && continues(st, b)) {
            stream_widen(l, st);
            return 0;
        }
        if (rc && rc != -EBADMSG)
            return rc;
    }
    *st = (struct stream){.file_id = s->file_id, .offset = rd->offset, .began = rd->offset};
    int rc = log_find_cached(s, rd->offset, pos, b);
    if (rc)
        return rc;
    st->pos = st->passed = *pos;
    st->advanced = *pos == 0; // whoever begins at the beginning goes on
    if (!stream_take_over(l, st, rd->max_bytes))
        stream_widen(l, st);
    return 0;
}

// ---- where a reader goes on -------------------------------------------------------------------------------------------------
// Copies `n` bytes from `at` in what was read. False: they are not all there.
static bool read_peek(const struct log_read *rd, uint32_t at, uint8_t *dst, uint32_t n)
{
    for (uint32_t i = 0; i < rd->pieces_n && n; i++) {
        const struct log_piece *p = &rd->pieces[i];
        if (at >= p->len) {
            at -= p->len;
            continue;
        }
        uint32_t k = SL_MIN(n, p->len - at);
        memcpy(dst, p->p + at, k);
        dst += k;
        n -= k;
        at = 0;
    }
    return n == 0;
}

static bool read_header(const struct log_read *rd, uint32_t at, struct batch_info *b)
{
    uint8_t head[BATCH_HEADER_SIZE];
    uint32_t n = SL_MIN((uint32_t)BATCH_HEADER_SIZE, rd->bytes - at);
    if (!read_peek(rd, at, head, n))
        return false;
    int rc = stored_parse(head, n, b);
    return !rc || (rc == -EAGAIN && n == BATCH_HEADER_SIZE);
}

// The last index entry within [pos, end), if it is in memory.
static struct offset_position last_entry(const struct segment *s, uint32_t pos, uint32_t end)
{
    struct offset_position hit;
    bool cached = segment_index_peek_position(s, end, &hit);
    return cached && hit.position > pos ? hit : (struct offset_position){.offset = -1, .position = pos};
}

int64_t log_read_end(const struct log_read *rd)
{
    struct batch_info b;
    int64_t next = rd->offset;
    const uint8_t *p = rd->pieces_n && rd->pieces[0].len >= BATCH_HEADER_SIZE ? rd->pieces[0].p : NULL;
    if (p && batch_magic(p) == BATCH_MAGIC_V2 &&
        batch_size(p) == rd->bytes) // one batch, as is usual at the tail
        return (int64_t)((uint64_t)batch_base_offset(p) + (uint64_t)batch_last_offset_delta(p) + 1);
    for (uint32_t at = 0; read_header(rd, at, &b) && b.size <= rd->bytes - at; at += b.size)
        next = batch_info_last_offset(&b) + 1;
    return next;
}

// `rd` has [pos, pos + rd->bytes) of `s`: its reader will go on behind the last whole batch, where the check has ended.
static void stream_goes_on(struct log *l, struct segment *s, uint32_t pos, const struct log_read *rd,
                           const struct batch_check *check, struct stream *st)
{
    st->began = rd->offset;
    st->offset = check->next;
    st->pos = check->pos;
    st->advanced = true;
    st->passed = SL_MAX(st->passed, pos + rd->bytes);
    if (st->pos == s->size && s->sealed) {
        const struct segment *next = log_segment_behind(l, s->base_offset);
        if (!next)
            return;
        st->file_id = next->file_id;
        st->began = st->offset;
        st->pos = st->passed = st->ahead = 0;
    }
    if (!s->sealed && st->pos >= retained_start(s)) // it has caught up, and needs no share of the read-ahead
        st->window = 0;
    stream_put(l, st);
}

// ---- pieces -----------------------------------------------------------------------------------------------------------------
static int piece_add(struct log_read *rd, struct cache_entry *e, uint32_t pos, uint32_t n,
                     const struct stream *st)
{
    struct log_piece *p = realloc(rd->pieces, (rd->pieces_n + 1) * sizeof(*p));
    if (!p)
        return -ENOMEM;
    uint32_t end = cache_entry_end(e);
    if (pos + n == end && e->slot && e->seg->log->cfg.registry) // its readers keep what they have read
        cache_discard(e);
    else if (pos + n == end && end > st->passed)
        cache_passed(e);
    p[rd->pieces_n++] = (struct log_piece){.ext = &e->e, .p = e->e.mem + (pos - e->e.pos), .len = n};
    rd->pieces = p;
    rd->bytes += n;
    return 0;
}

static void pieces_drop(struct log *l, struct log_read *rd)
{
    log_pieces_free(l->env, rd->pieces, rd->pieces_n);
    rd->pieces = NULL;
    rd->pieces_n = rd->bytes = 0;
}

// NULL: it is of the tail.
static struct cache_entry *entry_of(const struct log_piece *p)
{
    return p->ext->cache ? SL_CONTAINER_OF(p->ext, struct cache_entry, e) : NULL;
}

// Adds [pos, pos + n) and starts the reads that it needs. A shortage of memory ends it early, but less than the first batch is
// nothing (KIP-74): -ENOMEM.
static int collect(struct segment *s, uint32_t pos, uint32_t n, uint32_t first, struct log_read *rd,
                   const struct stream *st)
{
    struct cache *c = s->log->env->cache;
    uint32_t in_memory = retained_start(s);
    int rc = rd->ticket && !cache_admit(c, rd->ticket, first) ? -ENOMEM : 0;
    while (!rc && rd->bytes < n && pos + rd->bytes < in_memory) {
        uint32_t at = pos + rd->bytes, upto = SL_MIN(pos + n, in_memory);
        struct cache_entry *e = cache_want(c, s, at, upto);
        rc = e ? piece_add(rd, e, at, within(e, at, upto - at), st) : -ENOMEM;
        if (rc && e)
            cache_unhold(e);
    }
    if (!rc && rd->bytes < n)
        rc = log_add_pieces(s, pos + rd->bytes, n - rd->bytes, rd);
    if (rd->bytes >= SL_MIN(first, n))
        return 0;
    for (uint32_t i = 0; i < rd->pieces_n;
         i++) // many small entries may take more memory than the batch would
        if (entry_of(&rd->pieces[i]) && rd->pieces[i].ext->refs == 1)
            cache_discard(entry_of(&rd->pieces[i]));
    pieces_drop(log_of(s->log), rd);
    return -ENOMEM;
}

static uint32_t within_window(const struct log_read *rd, uint32_t n, const struct batch_info *first)
{
    return rd->window ? SL_MIN(n, SL_MAX(rd->window, first->size)) : n;
}

// How much of [pos, end) to read. A client drops an incomplete last batch and fetches it again, so little of that is read: whole
// batches end within one interval of the last index entry. A wrong entry only shortens the read.
static uint32_t read_size(struct segment *s, const struct log_read *rd, uint32_t pos, uint32_t end,
                          const struct batch_info *first)
{
    uint32_t allowed = log_want_bytes(rd, pos, end, first);
    uint64_t n = SL_MIN(within_window(rd, allowed, first), next_damage(s, pos) - pos);
    if (n > first->size && n < end - pos) {
        uint32_t last = last_entry(s, pos, pos + (uint32_t)n + 1).position - pos;
        if (last >= first->size)
            n = SL_MIN(n, (uint64_t)last + s->log->cfg.index_interval_bytes);
    }
    return (uint32_t)n;
}

// ---- checking -----------------------------------------------------------------------------------------------------------------
static void pieces_keep(struct log_read *rd, uint32_t bytes)
{
    SL_ASSERT(bytes);
    while (rd->bytes > bytes) {
        struct log_piece *p = &rd->pieces[rd->pieces_n - 1];
        uint32_t n = SL_MIN(p->len, rd->bytes - bytes);
        rd->bytes -= n;
        p->len -= n;
        if (!p->len)
            extent_unref(rd->pieces[--rd->pieces_n].ext);
    }
}

int batch_check_overlap(struct segment *s, uint32_t pos, int64_t next, bool reads)
{
    uint8_t head[BATCH_HEADER_SIZE];
    struct batch_info b;
    uint32_t n = segment_header_bytes(s, pos);
    if (!n || next_damage(s, pos - 1) == pos)
        return 0;
    int rc = copy_cached(s, pos, head, n, false);
    if (rc && reads) // not through the cache, of which this reader may hold all
        rc = segment_read_bytes(s, pos, head, n);
    if (rc)
        return rc == -EBADMSG ? 0 : rc;
    return !segment_header_check(s, pos, head, &b) && b.base_offset < next ? -EBADMSG : 0;
}

// Checks the pieces, which begin at c->pos; with `reads` it waits for them. 0: all are valid. 1: `rd` now ends before damage.
// Or -errno, for the first batch.
static int check_pieces(struct segment *s, struct log_read *rd, struct batch_check *c, bool reads)
{
    uint32_t pos = c->pos;
    int rc = 0;
    for (const struct log_piece *p = rd->pieces; p < rd->pieces + rd->pieces_n && !rc; p++) {
        rc = reads && entry_of(p) ? cache_wait(entry_of(p)) : 0;
        if (!rc && !batch_check_feed(c, s, p->p, p->len))
            rc = -EBADMSG;
    }
    if (rc == -EBADMSG && SL_CANARY(READ_UNCHECKED))
        return 1;
    int overlap = c->unconfirmed ? batch_check_overlap(s, c->pos, c->next, reads) : 0;
    uint32_t valid = c->pos - pos - (overlap ? c->unconfirmed : 0);
    if (!rc)
        rc = overlap || valid ? overlap : -EBADMSG; // a first batch is incomplete only if its length is wrong
    if (rc == -EBADMSG)
        (void)segment_suspect(s);
    if (!rc || !valid || !reads)
        return rc;
    pieces_keep(rd, valid);
    return 1;
}

// ---- in a fiber ---------------------------------------------------------------------------------------------------------------
// Where a read ends that begins with `first`, at `pos`; or -errno.
static int64_t find_limit(struct segment *s, const struct log_read *rd, uint32_t pos,
                          const struct batch_info *first)
{
    struct batch_info b;
    uint32_t at = 0;
    int64_t end = log_limit_position(log_of(s->log), s, rd->limit);
    if (!batch_is_within(first, 0, segment_end_offset(s)))
        return -EBADMSG;
    if (batch_info_last_offset(first) >=
        rd->limit) // nothing is read, so a wrong offset would stall the reader unnoticed
        return batch_check_overlap(s, pos + first->size, batch_info_last_offset(first) + 1, true);
    if (end >= 0)
        return end;
    int rc = log_find_cached(s, rd->limit, &at, &b);
    if (rc == -EBADMSG || rc == -EIO)
        return (int64_t)pos + first->size;
    if (rc == -ENOENT)
        return s->size;
    return rc ? rc : (int64_t)at;
}

static int cold_segment(struct log *l, struct segment *s, struct log_read *rd)
{
    struct batch_info b;
    struct stream st;
    uint32_t pos;
    if (s->base_offset >= rd->limit)
        return 0;
    int rc = find_first(l, s, rd, &st, &pos, &b);
    if (rc)
        return rc == -ENOENT && s->damage.lacks_end ? -EBADMSG : rc;
    int64_t end = find_limit(s, rd, pos, &b);
    if (end <= pos)
        return (int)SL_MIN(end, (int64_t)0);
    uint32_t most = within_window(rd, log_want_bytes(rd, pos, (uint32_t)end, &b), &b);
    if (most > b.size)
        segment_index_prefetch(s, pos + most + 1); // for read_size
    rc = segment_open(s, false);
    if (rc)
        return rc;
    uint32_t n = read_size(s, rd, pos, (uint32_t)end, &b);
    if (n && !cache_allow(l->env->cache, b.size))
        return -E2BIG;
    if (!n || (rc = collect(s, pos, n, b.size, rd, &st))) {
        st.advanced = false;
        stream_put(l, &st); // its reader comes back for the same batch
        return rc;
    }
    stream_read_ahead(l, s, &st, pos + rd->bytes);
    // Only a stream knows where the batch before ended.
    struct batch_check check = batch_check_at(s, pos, pos && st.advanced ? rd->offset : 0);
    rc = check_pieces(s, rd, &check, true);
    if (!rc)
        stream_goes_on(l, s, pos, rd, &check, &st);
    return SL_MIN(rc, 0);
}

// A bad sector fails a whole entry of the cache, although the first batch may lie before it. Altered bytes do not stay cached.
static int read_around_damage(struct log *l, struct segment *s, struct log_read *rd)
{
    int rc = cold_segment(l, s, rd);
    if (rc == -EIO && !SL_CANARY(DAMAGE_HIDES_SOUND)) {
        pieces_drop(l, rd);
        rd->window = 1;
        rc = cold_segment(l, s, rd);
    }
    if (rc == -EBADMSG) {
        cache_forget(s);
        (void)segment_suspect(s);
    }
    return rc == -EIO ? -EBADMSG : rc;
}

static int cold_read(struct log *l, struct log_read *rd)
{
    struct segment *s = log_segment_for(l, rd->offset, NULL), *next;
    int rc = -ENOENT;
    for (; s && rc == -ENOENT; s = next) {
        int64_t end = log_segment_end(l, s);
        segment_hold(s);
        rc = read_around_damage(l, s, rd);
        next = log_segment_next(l, s, end);
    }
    return rc;
}

static void cold_job(struct files_job *job)
{
    struct cold *c = SL_CONTAINER_OF(job, struct cold, job);
    struct log *l = c->l;
    struct log_read *rd = c->rd;
    int rc = cold_read(l, rd);
    if (rd->offset < l->log_start || (rc && rc != -ENOENT))
        pieces_drop(l, rd);
    if (rd->offset < l->log_start) // it was deleted meanwhile
        rc = -ERANGE;
    rd->err = rc == -ENOENT ? 0 : rc;
    free(c);
    gate_leave(&l->gate);
    rd->done(rd);
}

int log_read_cold(struct log *l, struct log_read *rd)
{
    struct cold *c = malloc(sizeof(*c));
    if (!c || !gate_enter(&l->gate)) {
        free(c);
        rd->err = -ENOMEM;
        return 0;
    }
    *c = (struct cold){.l = l, .rd = rd};
    files_submit(l->env, FILES_FETCHES, &c->job, cold_job);
    if (rd->ticket && rd->ticket->rank == CACHE_GOES_FIRST)
        files_put_first(&c->job);
    return -EINPROGRESS;
}

// ---- at once ----------------------------------------------------------------------------------------------------------------
bool log_read_cached(struct log *l, struct segment *s, struct log_read *rd)
{
    uint8_t head[BATCH_HEADER_SIZE];
    struct batch_info b;
    struct stream st;
    int64_t end = log_limit_position(l, s, rd->limit);
    if (end < 0 || !stream_look(l, s->file_id, rd->offset, &st) || end <= st.pos)
        return false;
    uint32_t head_n = segment_header_bytes(s, st.pos);
    if (!head_n || copy_cached(s, st.pos, head, head_n, false) || segment_header_check(s, st.pos, head, &b) ||
        !continues(&st, &b))
        return false;
    uint32_t pos = st.pos, n = read_size(s, rd, pos, (uint32_t)end, &b);
    if (!n)
        return true;
    if (!cache_has(l->env->cache, s, pos, SL_MIN(pos + n, retained_start(s))) ||
        !cache_allow(l->env->cache, b.size))
        return false;
    rd->err = collect(s, pos, n, b.size, rd, &st);
    if (rd->err)
        return true;
    struct batch_check check = batch_check_at(s, pos, st.advanced ? rd->offset : 0);
    if (check_pieces(s, rd, &check, false)) {
        pieces_drop(l, rd);
        return false;
    }
    (void)stream_take(l, s->file_id, rd->offset, &st);
    stream_widen(l, &st);
    stream_read_ahead(l, s, &st, pos + rd->bytes);
    stream_goes_on(l, s, pos, rd, &check, &st);
    return true;
}
