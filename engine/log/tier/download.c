// A shard's cache of downloaded remote records. Its unit is the *chunk*: consecutive blocks of one object, which one GET fetches.
//
// A read that misses makes a chunk for its offset, and returns without waiting. The chunk's fiber finds the object and the blocks
// (index.c), waits for memory, makes the GET, checks the blocks' CRCs, and wakes the waiting fetches. For a sequential reader further
// chunks are read ahead.
//
// Chunks may take three quarters of the shard's memory for remote reads, and get it in the order of their arrival. A chunk that was read
// to its end gives way as soon as its memory is needed. While others wait, any other downloaded chunk gives way UNUSED_MS after its
// download or PAUSED_MS after its last use, whichever is first. An idle chunk is dropped after UNUSED_MS without use.
//
// If the object is missing or corrupt, the fiber lists the partition again and makes a second attempt. A chunk that has failed stays in
// the cache without its memory, so that fetches get the error. It is dropped FAILED_MS after the first reader got the error, and the next
// read tries again.
#include "engine/log/tier/tier_private.h"

#include "engine/base/bytes.h"
#include "engine/base/time_units.h"

#include <errno.h>

enum {
    UNUSED_MS = 10000,
    PAUSED_MS = 500,
    INDEX_UNUSED_MS = 60000, // a block index that is unused for so long is dropped
    FAILED_MS = 1000,        // a failed download is tried again so long after its error was reported
    AGING_MS = 250,          // the interval of the timer that drops unused chunks and indexes
    // The bytes of one GET at most. From 8 MiB on jemalloc returns memory at once, and each GET would fault it in again.
    GET_MAX = 4 << 20,
    AHEAD_MAX = 64 << 20, // bytes that are read ahead for one reader at most
    CHUNKS_MAX = 256,     // for each log
};

// ---- memory -------------------------------------------------------------------------------------------------------------------
static uint64_t memory_of(const struct tier_env *env)
{
    return env->host->memory_bytes / 4 * 3;
}

// Removes the chunk from the cache. Its memory is freed when its fiber and all responses have released it.
static void drop(struct chunk *c)
{
    struct tier *t = c->t;
    bool starves = list_linked(&c->starving);
    list_remove(&c->of_log);
    list_remove(&c->by_use);
    list_remove(&c->starving);
    c->env->readers -= --t->chunks_n == 0;
    c->t = NULL;
    if (starves)
        fiber_wake(c->fiber);
    extent_unref(&c->ext);
}

// Drops chunks that were served, or that have kept others waiting for long, until `bytes` more fit within `limit`. Returns whether they
// fit. An empty cache takes a chunk of any size.
static bool make_room(struct tier_env *env, uint64_t bytes, uint64_t limit)
{
    list_foreach_safe(n, &env->chunks)
    {
        struct chunk *c = list_entry(n, struct chunk, by_use);
        if (env->chunk_bytes + bytes <= limit)
            break;
        uint64_t due = SL_MIN(c->ready_at + UNUSED_MS * MS, c->used_at + PAUSED_MS * MS);
        bool overdue = !list_empty(&env->starved) && reactor_now(env->r) >= due;
        if (c->state == CHUNK_READY && (c->served || overdue))
            drop(c);
    }
    return env->chunk_bytes + bytes <= limit || !env->chunk_bytes;
}

// Grants memory to the waiting chunks, in the order of their arrival, and wakes their fibers.
static void admit(struct tier_env *env)
{
    struct list_node *n;
    while ((n = list_first(&env->starved))) {
        struct chunk *c = list_entry(n, struct chunk, starving);
        if (!make_room(env, c->index.bytes, memory_of(env)))
            break;
        list_remove(n);
        c->admitted = true;
        c->used_at = reactor_now(env->r);
        env->chunk_bytes += c->index.bytes;
        reactor_count(env->r, METRIC_TIER_CACHE_BYTES, c->index.bytes);
        fiber_wake(c->fiber);
    }
}

// Frees the chunk's bytes and its index, and returns its memory to the budget.
static void free_memory(struct chunk *c)
{
    if (c->admitted) {
        c->env->chunk_bytes -= c->index.bytes;
        reactor_count(c->env->r, METRIC_TIER_CACHE_BYTES, -(uint64_t)c->index.bytes);
    }
    c->admitted = false;
    free(c->ext.mem);
    c->ext.mem = NULL;
    tier_footer_free(&c->index);
}

// Called when the chunk's last reference goes. A caller may be walking the lists of chunks, so waiting chunks are admitted later.
static void release(struct extent *e)
{
    struct chunk *c = SL_CONTAINER_OF(e, struct chunk, ext);
    free_memory(c);
    if (!list_empty(&c->env->starved))
        ready_push(c->env->r, &c->env->admission);
    free(c);
}

static void admit_later(struct ready *w)
{
    admit(SL_CONTAINER_OF(w, struct tier_env, admission));
}

// The timer that drops unused chunks and indexes. A chunk whose fiber is at work stays, unless it only waits for memory. Fetches that
// wait for a dropped chunk are woken, so that they ask again.
static void age(struct timer *timer)
{
    struct tier_env *env = SL_CONTAINER_OF(timer, struct tier_env, aging);
    uint64_t now = reactor_now(env->r);
    list_foreach_safe(n, &env->chunks)
    {
        struct chunk *c = list_entry(n, struct chunk, by_use);
        struct tier *t = c->t;
        bool reported = c->state == CHUNK_FAILED && c->served, waited_for = c->state != CHUNK_READY;
        if (now - c->used_at < (reported ? FAILED_MS : UNUSED_MS) * MS ||
            (c->fiber && !list_linked(&c->starving)))
            continue;
        drop(c);
        t->arrivals += waited_for;
        if (waited_for)
            tier_changed(t);
    }
    admit(env);
    index_age(env, now > INDEX_UNUSED_MS * MS ? now - INDEX_UNUSED_MS * MS : 0);
    if (!env->stopping && (!list_empty(&env->chunks) || !list_empty(&env->indexes)))
        timer_set(env->r, timer, now + AGING_MS * MS);
}

// ---- one chunk ----------------------------------------------------------------------------------------------------------------
static void read_ahead(struct chunk *c);

static struct chunk *find_chunk(struct tier *t, int64_t offset, const struct chunk *except)
{
    struct chunk *found = NULL;
    list_foreach(n, &t->chunks)
    {
        struct chunk *c = list_entry(n, struct chunk, of_log);
        if (c != except && c->first <= offset && offset < c->end && c->cuts == tier_cuts(t) &&
            (!found || c->state == CHUNK_READY))
            found = c;
    }
    return found;
}

// Chooses the chunk's blocks, up to c->want bytes, and copies their part of the object's index, with the aborted transactions that
// overlap them. Returns the byte position of the first block in the object.
static uint32_t take_blocks(struct chunk *c, const struct tier_footer *f)
{
    uint32_t first = tier_block_for(f, c->first), last = first, pos = f->blocks[first].position;
    while (last + 1 < f->blocks_n && tier_block_end_position(f, last + 1) - pos <= c->want)
        last++;
    struct tier_footer *x = &c->index;
    *x = (struct tier_footer){.base = f->blocks[first].offset,
                              .end = tier_block_end(f, last),
                              .bytes = tier_block_end_position(f, last) - pos,
                              .blocks = must_calloc(last - first + 1, sizeof(*x->blocks))};
    for (uint32_t i = first; i <= last; i++) {
        x->blocks[x->blocks_n] = f->blocks[i];
        x->blocks[x->blocks_n++].position -= pos;
    }
    for (uint32_t i = 0, cap = 0; i < f->aborted_n; i++)
        if (f->aborted[i].last_offset >= x->base && f->aborted[i].first_offset < x->end) {
            MUST_ROOM(x->aborted, x->aborted_n, cap);
            x->aborted[x->aborted_n++] = f->aborted[i];
        }
    c->first = SL_MIN(c->first, x->base);
    c->end = x->end;
    return pos;
}

static int await_memory(struct chunk *c)
{
    list_push_back(&c->env->starved, &c->starving);
    admit(c->env);
    while (c->t && !c->admitted)
        fiber_park();
    if (!c->t)
        return -ECANCELED;
    return (c->ext.mem = malloc(c->index.bytes))
               ? 0
               : tier_failed(c->t, -ENOMEM, "reading from the remote store", NULL);
}

static int check_blocks(struct tier *t, const struct chunk *c, const struct tier_object *o)
{
    for (uint32_t i = 0; i < c->index.blocks_n && !SL_CANARY(TIER_NO_SUM); i++) {
        if (!tier_block_is_sound(&c->index, i, c->ext.mem + c->index.blocks[i].position))
            return tier_damaged(t, o, "a block does not match its CRC");
        if (reactor_turn_spent(t->env->r))
            fiber_yield();
    }
    return 0;
}

// One attempt to download the chunk. Returns -EALREADY if another chunk holds the offset by now, -ERANGE if the offset is no longer
// remote, or else 0 or -errno.
static int load(struct tier *t, struct chunk *c, int64_t offset, bool relist)
{
    struct tier_object o;
    const struct tier_footer *f = NULL;
    int rc = tier_locate(t, offset, relist, &o);
    if (!rc && o.bytes)
        rc = tier_get_index(t, &o, &f);
    if (rc || !c->t || !tier_same(t, c->cuts))
        return rc ? rc : -ECANCELED;
    const struct chunk *other = find_chunk(t, offset, c);
    if (other && other->state != CHUNK_PLANNED && other->state != CHUNK_FAILED)
        return -EALREADY;
    c->state = CHUNK_LOADING;
    c->first = offset;
    c->end = o.end;
    if (!f)
        return 0;
    uint32_t pos = take_blocks(c, f);
    c->ext.file_id = be64_load(o.md5);
    c->ext.first_offset = c->index.base;
    c->ext.pos = pos;
    c->ext.cap = c->index.bytes;
    rc = await_memory(c);
    if (rc)
        return rc;
    read_ahead(c);
    rc = tier_get(t, &o, pos, c->ext.mem, c->index.bytes);
    return rc ? rc : check_blocks(t, c, &o);
}

// A missing or corrupt object counts as an error only after a new listing, because it may have expired meanwhile (T9).
static void chunk_fiber(void *arg)
{
    struct chunk *c = arg;
    struct tier *t = c->owner;
    int64_t offset = c->first;
    c->fiber = fiber_current();
    int rc = c->t && tier_alive(t) ? load(t, c, offset, false) : -ECANCELED;
    if ((rc == -ENOENT || rc == -EBADMSG) && c->t && tier_alive(t)) {
        free_memory(c);
        rc = load(t, c, offset, true);
    }
    c->fiber = NULL;
    c->state = rc ? CHUNK_FAILED : CHUNK_READY;
    c->ready_at = c->used_at = reactor_now(t->env->r);
    if (rc) {
        free_memory(c);
        c->first = offset;
        c->end = offset + 1;
        admit(t->env);
    }
    if (c->t && (rc == -ECANCELED || rc == -EALREADY || rc == -ERANGE))
        drop(c);
    extent_unref(&c->ext);
    t->arrivals++;
    tier_changed(t);
    t->env->reads--;
    tier_fiber_ends(t->env);
    tier_unref(t);
}

// Makes a chunk for `offset`, and starts its fiber. Returns NULL if the shard or the log has too many, or the log is closed.
static struct chunk *begin(struct tier *t, int64_t offset)
{
    struct tier_env *env = t->env;
    if (t->chunks_n == CHUNKS_MAX) {
        list_foreach_safe(n, &t->chunks)
        {
            struct chunk *old = list_entry(n, struct chunk, of_log);
            if (old->served && old->state == CHUNK_READY)
                drop(old);
        }
    }
    if (env->reads == env->host->reads_max || t->chunks_n == CHUNKS_MAX || !tier_alive(t))
        return NULL;
    struct chunk *c = must_calloc(1, sizeof(*c));
    *c = (struct chunk){.ext = {.refs = 2, .release = release}, // the second is its fiber's
                        .env = env,
                        .t = t,
                        .owner = t,
                        .cuts = tier_cuts(t),
                        .first = offset,
                        .end = offset + 1,
                        .used_at = reactor_now(env->r)};
    list_init(&c->starving);
    list_push_back(&t->chunks, &c->of_log);
    list_push_back(&env->chunks, &c->by_use);
    env->readers += t->chunks_n++ == 0;
    env->reads++;
    tier_ref(t);
    tier_spawn(env, chunk_fiber, c);
    if (!env->aging.armed)
        timer_set(env->r, &env->aging, reactor_now(env->r) + AGING_MS * MS);
    return c;
}

struct chunk *download_find(struct tier *t, int64_t offset)
{
    return find_chunk(t, offset, NULL);
}

struct chunk *download_chunk(struct tier *t, int64_t offset)
{
    struct chunk *c = find_chunk(t, offset, NULL);
    if (c && c->state != CHUNK_FAILED)
        download_used(c, false);
    return c ? c : begin(t, offset);
}

void download_used(struct chunk *c, bool to_end)
{
    c->used_at = reactor_now(c->env->r);
    c->served |= to_end;
    list_remove(&c->by_use);
    list_push_back(&c->env->chunks, &c->by_use);
    if (to_end && !list_empty(&c->env->starved))
        ready_push(c->env->r, &c->env->admission);
}

// ---- reading ahead ------------------------------------------------------------------------------------------------------------
// The read-ahead is four times what the reader has had in sequence, within AHEAD_MAX and the log's share of the memory.
void download_reader_at(struct chunk *c)
{
    const struct tier_env *env = c->env;
    uint64_t share = memory_of(env) / 4 * 3 / SL_MAX(env->readers, 1u), had = c->run + c->index.bytes;
    if (!c->t)
        return;
    if (c->run || c->served) // otherwise this may be a single fetch, which needs no read-ahead
        c->ahead = SL_MIN(SL_MIN(4 * had, (uint64_t)AHEAD_MAX), share);
    read_ahead(c);
}

// Walks the chunks that follow `c`, within c->ahead bytes and below the first local offset, and begins the first one that is missing.
// That chunk's fiber continues from there once it knows its own end. Read-ahead leaves a quarter of the memory free, and begins nothing
// while a chunk waits for memory.
static void read_ahead(struct chunk *c)
{
    struct tier *t = c->t;
    struct tier_env *env = c->env;
    uint64_t left = c->ahead, run = c->run, block = env->host->block_bytes;
    uint64_t want = SL_MIN(SL_MAX(SL_MAX(c->ahead / 8, (uint64_t)c->want), block), (uint64_t)GET_MAX);
    while (c && (c->state == CHUNK_LOADING || c->state == CHUNK_READY)) {
        int64_t next = c->end;
        run += c->index.bytes;
        if (left < c->index.bytes + block || next >= t->log->log_start)
            return;
        left -= c->index.bytes;
        want = SL_MIN(want, left);
        if ((c = find_chunk(t, next, NULL))) {
            c->used_at = c->state == CHUNK_FAILED ? c->used_at : reactor_now(env->r);
            c->run = SL_MAX(c->run, run);
        } else if (list_empty(&env->starved) && make_room(env, want, memory_of(env) / 4 * 3) &&
                   (c = begin(t, next))) {
            c->want = (uint32_t)want;
            c->run = run;
            c->ahead = left;
        }
    }
}

// ---- beginning and end --------------------------------------------------------------------------------------------------------
void download_init(struct tier_env *env)
{
    list_init(&env->chunks);
    list_init(&env->starved);
    list_init(&env->indexes);
    list_init(&env->admission.node);
    env->admission.run = admit_later;
    timer_init(&env->aging, age);
}

void download_drop_all(struct tier *t)
{
    list_foreach_safe(n, &t->chunks)
    {
        drop(list_entry(n, struct chunk, of_log));
    }
    index_drop_all(t);
}

void download_destroy(struct tier_env *env)
{
    timer_cancel(env->r, &env->aging);
    ready_cancel(env->r, &env->admission);
}
