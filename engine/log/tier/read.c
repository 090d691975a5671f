// Serves fetches and searches by time (ListOffsets) from records that are only in the remote store. Both read *chunks*: ranges of an
// object that download.c has fetched into memory.
//
// tier_read never waits. It returns references to the batches of the chunks that are ready. If the first chunk is not ready, it starts
// the download and returns TIER_READ_PENDING, and the fetch is woken later. If the download has failed, the fetch gets -EIO: missing
// records are never skipped (T9).
//
// A search by time has a fiber of its own. It skips objects by the newest timestamp in their names, and blocks by the one in their index,
// and downloads only the blocks that may have the record. A missing object or a failed download ends it with -EIO. If its caller stops
// waiting, the fiber ends early and frees the search.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

// RETRY_NS: how often a search polls for its chunk. REPORT_NS: for how long after the first report fetches get a download's error.
enum { RETRY_NS = 1000 * 1000, REPORT_NS = 20 * 1000 * 1000 };

// Finds the first batch of a ready chunk that has `offset` or follows it, and its byte position. Returns false if there is none.
static bool seek(const struct chunk *c, int64_t offset, uint32_t *pos, struct batch_info *b)
{
    if (!c->index.blocks_n)
        return false;
    *pos = c->index.blocks[tier_block_for(&c->index, offset)].position;
    for (; *pos < c->index.bytes && !stored_parse(c->ext.mem + *pos, c->index.bytes - *pos, b);
         *pos += b->size)
        if (batch_info_last_offset(b) >= offset)
            return true;
    return false;
}

// ---- fetches ------------------------------------------------------------------------------------------------------------------
// Adds whole batches from byte `pos` on to the read, within its limits. Returns the offset after them: the chunk's end if they reach
// that, and `next` if none was added.
static int64_t add_batches(struct chunk *c, uint32_t pos, struct log_read *rd, int64_t next)
{
    struct batch_info b;
    uint32_t end = pos;
    while (end < c->index.bytes && !stored_parse(c->ext.mem + end, c->index.bytes - end, &b) &&
           batch_info_last_offset(&b) < rd->limit) {
        bool first = rd->min_one && !rd->bytes && end == pos;
        if (!first && (uint64_t)rd->bytes + (end - pos) + b.size > rd->max_bytes)
            break;
        end += b.size;
        next = batch_info_last_offset(&b) + 1;
    }
    if (end > pos) {
        rd->pieces = must_have(reallocarray(rd->pieces, rd->pieces_n + 1, sizeof(*rd->pieces)));
        rd->pieces[rd->pieces_n++] = (struct log_piece){extent_ref(&c->ext), c->ext.mem + pos, end - pos};
        rd->bytes += end - pos;
    }
    return end == c->index.bytes ? c->end : next;
}

struct aborted_set {
    struct aborted_txn *v;
    uint32_t n, cap;
};

// Adds the chunk's aborted transactions that overlap [from, upto). Unless this is the response's `first` chunk, those that began below
// `from` are in the set already.
static void add_aborted(struct aborted_set *set, const struct chunk *c, int64_t from, int64_t upto,
                        bool first)
{
    for (uint32_t i = 0; i < c->index.aborted_n; i++) {
        const struct aborted_txn *a = &c->index.aborted[i];
        if (a->last_offset < from || a->first_offset >= upto || (!first && a->first_offset < from))
            continue;
        MUST_ROOM(set->v, set->n, set->cap);
        set->v[set->n++] = *a;
    }
}

// Whether an aborted transaction reaches across `offset`, where one object ends and the chunk `next` of another begins. The response must
// then end there (T4): after an unclean election the next object may be of a history in which that transaction ended otherwise.
static bool abort_spans(const struct aborted_set *set, const struct chunk *next, int64_t offset)
{
    bool spans = false;
    for (uint32_t i = 0; i < set->n; i++)
        spans |= set->v[i].last_offset >= offset;
    for (const struct aborted_txn *a = next->index.aborted; a < next->index.aborted + next->index.aborted_n;
         a++)
        spans |= a->first_offset < offset && a->last_offset >= offset;
    return spans && !SL_CANARY(TIER_ABORTS_SPAN);
}

// Every fetch that was waiting gets the error. Fetches that come more than REPORT_NS later wait for the next download instead, because a
// consumer would otherwise repeat its fetch in a tight loop.
static enum tier_read report_failure(struct chunk *c, struct log_read *rd)
{
    if (!c->served)
        download_used(c, true);
    if (reactor_now(c->env->r) - c->used_at > REPORT_NS)
        return TIER_READ_PENDING;
    rd->err = -EIO;
    return TIER_READ_DONE;
}

enum tier_read tier_read(struct log *l, struct log_read *rd, struct aborted_txn **aborted,
                         uint32_t *aborted_n)
{
    struct tier *t = tier_of(l);
    struct aborted_set set = {0};
    int64_t offset = rd->offset;
    uint64_t object = 0; // the id of the object that the last chunk came from
    rd->err = 0;
    rd->pieces = NULL;
    rd->pieces_n = rd->bytes = 0;
    if (!t->env->port) {
        rd->err = tier_failed(t, -EIO, "reading from the remote store", "this broker has none");
        return TIER_READ_DONE;
    }
    while (offset < SL_MIN(l->log_start, rd->limit)) {
        struct batch_info b;
        uint32_t pos = 0;
        struct chunk *c = rd->bytes ? download_find(t, offset) : download_chunk(t, offset);
        if (!rd->bytes && c && c->state == CHUNK_FAILED)
            return report_failure(c, rd);
        if (!c || c->state != CHUNK_READY) {
            if (!rd->bytes)
                return TIER_READ_PENDING;
            break;
        }
        bool first = !rd->bytes;
        if (aborted && !first && c->ext.file_id != object && abort_spans(&set, c, offset))
            break;
        object = c->ext.file_id;
        int64_t next = seek(c, offset, &pos, &b) ? add_batches(c, pos, rd, offset) : c->end, end = c->end;
        if (aborted && rd->bytes && next > offset)
            add_aborted(&set, c, offset, next, first);
        extent_ref(&c->ext);
        download_used(c, next == end);
        download_reader_at(c);
        extent_unref(&c->ext);
        offset = next;
        if (next < end)
            break;
    }
    if (aborted) {
        *aborted = set.v;
        *aborted_n = set.n;
    }
    reactor_count(t->env->r, METRIC_TIER_SERVED, rd->bytes);
    if (rd->bytes || offset < l->log_start)
        return TIER_READ_DONE;
    rd->offset = l->log_start;
    return TIER_READ_LOCAL;
}

// The span has a byte position in an object, but chunks are found by offset, and may be divided differently than at the first read. So
// this begins at the offset span->near, and walks from chunk to chunk until one has the position.
int tier_reread(struct log *l, struct log_span *span, uint8_t *to, uint32_t *n)
{
    struct tier *t = tier_of(l);
    if (!t)
        return -ESTALE;
    span->near = SL_MAX(span->near, log_start_offset(l));
    while (span->near >= log_start_offset(l) && span->near < l->log_start) {
        struct chunk *c = download_chunk(t, span->near);
        if (c && c->state == CHUNK_FAILED && !c->served)
            download_used(c, true);
        if (!c || c->state != CHUNK_READY)
            return -EAGAIN;
        if (!c->index.bytes || c->ext.file_id != span->file_id)
            break;
        uint32_t at = span->pos - c->ext.pos;
        if (span->pos >= c->ext.pos && at < c->index.bytes) {
            *n = SL_MIN(*n, c->index.bytes - at);
            memcpy(to, c->ext.mem + at, *n);
            return 0;
        }
        span->near = span->pos < c->ext.pos ? c->index.base - 1 : c->end;
        download_used(c, true);
    }
    return -ESTALE;
}

uint32_t tier_arrivals(const struct log *l)
{
    return tier_of(l) ? tier_of(l)->arrivals : 0;
}

int tier_time_of(struct log *l, int64_t offset, int64_t *timestamp)
{
    const struct chain c = tier_chain(tier_of(l));
    const struct tier_object *o = chain_find(&c, SL_MAX(offset, log_start_offset(l)));
    if (o)
        *timestamp = o->newest_ms;
    return o ? 0 : -ENOENT;
}

// ---- searches by time ---------------------------------------------------------------------------------------------------------
struct tier_lookup {
    struct tier *t;
    struct log_env *logs;      // outlives `t`
    int64_t timestamp;         // what is searched for, in ms; find_newest replaces TIER_NEWEST
    int64_t limit;             // the offset below which find_newest has looked; otherwise INT64_MAX
    uint32_t max_record_bytes; // the log's setting, for log_batch_find_time
    struct tier_found found;
    int rc;               // the result, once `done`
    bool done, abandoned; // `abandoned`: the caller has stopped waiting, so the fiber frees this struct
};

static bool goes_on(const struct tier_lookup *x)
{
    return !x->abandoned && tier_alive(x->t);
}

// Waits until the chunk with `offset` is ready. The caller releases it with extent_unref. Returns -ENOENT if the log start has passed the
// offset by now, and -EIO if the download has failed.
static int await_chunk(struct tier_lookup *x, int64_t offset, struct chunk **out)
{
    struct chunk *c;
    for (;; fiber_sleep(RETRY_NS)) { // a download that is dropped at once must not be begun again at once
        if (!goes_on(x))
            return -ECANCELED;
        if (offset < log_start_offset(x->t->log))
            return -ENOENT;
        if ((c = download_chunk(x->t, offset)) && c->state >= CHUNK_READY)
            break;
    }
    if (!c->served)
        download_used(c, true);
    if (c->state == CHUNK_FAILED)
        return -EIO;
    extent_ref(&c->ext);
    *out = c;
    return 0;
}

// Searches the records from *offset to the end of their chunk, and moves *offset there. Returns 0 with x->found set, -ENOENT if no record
// matches, or another -errno.
static int search_chunk(struct tier_lookup *x, int64_t *offset)
{
    struct chunk *c = NULL;
    struct batch_info b;
    uint32_t pos = 0;
    int rc = await_chunk(x, *offset, &c);
    if (rc)
        return rc;
    rc = -ENOENT;
    for (bool more = seek(c, *offset, &pos, &b); more && rc == -ENOENT;) {
        if (b.max_timestamp >= x->timestamp)
            rc = log_batch_find_time(c->ext.mem + pos, &b, x->max_record_bytes, x->timestamp, *offset,
                                     &x->found.offset, &x->found.timestamp);
        pos += b.size;
        more = !stored_parse(c->ext.mem + pos, c->index.bytes - pos, &b);
    }
    *offset = c->end;
    extent_unref(&c->ext);
    return rc;
}

// Moves *offset to the next block of its object that has a timestamp at or after the one searched for, and sets *worth. Without such a
// block it moves *offset to the object's end.
static int skip_older(struct tier_lookup *x, int64_t *offset, bool *worth)
{
    struct tier_object o;
    const struct tier_footer *f = NULL;
    *worth = false;
    int rc = tier_locate(x->t, *offset, false, &o);
    if (!rc && o.newest_ms >= x->timestamp && o.bytes && (rc = tier_get_index(x->t, &o, &f)) == -ENOENT)
        rc = tier_locate(x->t, *offset, true, &o) == -ERANGE ? -ERANGE : -EIO;
    if (rc)
        return rc == -ERANGE ? 0 : rc == -ENOENT ? -EIO : rc;
    for (uint32_t i = f ? tier_block_for(f, *offset) : 0; f && i < f->blocks_n; i++)
        if (f->blocks[i].newest_ms >= x->timestamp) {
            *offset = SL_MAX(*offset, f->blocks[i].offset);
            *worth = true;
            return 0;
        }
    *offset = o.end;
    return 0;
}

// Raises x->timestamp to the newest timestamp of the object's batches from *offset on, and moves *offset to the object's end. The
// timestamp in the object's name would not do, because it may be that of a record below the log start.
static int newest_from(struct tier_lookup *x, const struct tier_object *o, int64_t *offset)
{
    const struct tier_footer *f = NULL;
    struct chunk *c = NULL;
    struct batch_info b;
    uint32_t pos = 0;
    int rc = await_chunk(x, *offset, &c);
    if (rc)
        return rc == -ENOENT ? -ERANGE : rc;
    for (bool more = seek(c, *offset, &pos, &b); more;) {
        x->timestamp = SL_MAX(x->timestamp, b.max_timestamp);
        pos += b.size;
        more = !stored_parse(c->ext.mem + pos, c->index.bytes - pos, &b);
    }
    int64_t seen = c->end;
    extent_unref(&c->ext);
    rc = tier_get_index(x->t, o, &f);
    for (uint32_t i = 0; !rc && i < f->blocks_n; i++)
        if (tier_block_end(f, i) > seen)
            x->timestamp = SL_MAX(x->timestamp, f->blocks[i].newest_ms);
    *offset = o->end;
    return rc;
}

// Sets x->timestamp to the newest timestamp of the remote records.
static int find_newest(struct tier_lookup *x)
{
    struct tier *t = x->t;
    struct tier_object o;
    for (int64_t offset = 0; goes_on(x);) {
        offset = SL_MAX(offset, log_start_offset(t->log));
        if (offset >= t->log->log_start) {
            x->limit = offset;
            x->timestamp = SL_MAX(x->timestamp, (int64_t)0);
            return 0;
        }
        int rc = tier_locate(t, offset, false, &o);
        if (!rc && o.base < log_start_offset(t->log) && o.bytes) {
            rc = newest_from(x, &o, &offset);
        } else if (!rc) {
            x->timestamp = SL_MAX(x->timestamp, o.newest_ms);
            offset = o.end;
        }
        if (rc && rc != -ERANGE)
            return rc == -ENOENT ? -EIO : rc;
    }
    return -ECANCELED;
}

static int search(struct tier_lookup *x)
{
    struct tier *t = x->t;
    int rc = x->timestamp == TIER_NEWEST ? find_newest(x) : 0;
    for (int64_t offset = 0; !rc;) {
        bool worth;
        if (!goes_on(x))
            return -ECANCELED;
        offset = SL_MAX(offset, log_start_offset(t->log));
        x->found.searched = SL_MIN(offset, x->limit);
        if (offset >= t->log->log_start)
            return -ENOENT;
        rc = skip_older(x, &offset, &worth);
        if (!rc && worth && offset < t->log->log_start && (rc = search_chunk(x, &offset)) != -ENOENT) {
            x->found.searched = x->limit;
            return rc;
        }
        rc = rc == -ENOENT ? 0 : rc;
        if (reactor_turn_spent(x->logs->r))
            fiber_yield();
    }
    return rc;
}

static void lookup_fiber(void *arg)
{
    struct tier_lookup *x = arg;
    struct tier *t = x->t;
    x->rc = t->env->port ? search(x) : -EIO;
    x->done = true;
    if (x->abandoned)
        free(x);
    t->env->lookups--;
    tier_fiber_ends(t->env);
    tier_unref(t);
}

struct tier_lookup *tier_lookup_begin(struct log *l, int64_t timestamp)
{
    struct tier *t = tier_of(l); // NULL while the log is closed or moved
    if (!t || t->env->stopping || t->env->lookups == t->env->host->reads_max)
        return NULL;
    struct tier_lookup *x = must_calloc(1, sizeof(*x));
    *x = (struct tier_lookup){.t = t,
                              .logs = t->env->logs,
                              .timestamp = timestamp,
                              .limit = INT64_MAX,
                              .max_record_bytes = l->cfg.max_record_bytes};
    tier_ref(t);
    t->env->lookups++;
    tier_spawn(t->env, lookup_fiber, x);
    return x;
}

int tier_lookup_end(struct tier_lookup *x, uint64_t until, struct tier_found *out)
{
    const struct reactor_group *group = reactor_get_group(x->logs->r);
    while (!x->done && !reactor_group_stopping(group))
        if (!log_env_wait(x->logs, until))
            break;
    x->abandoned = !x->done;
    if (x->abandoned)
        return -ETIMEDOUT;
    int rc = x->rc;
    *out = x->found;
    free(x);
    return rc;
}
