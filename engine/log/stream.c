#include "engine/log/stream.h"

#include "engine/log/segment/cache.h"
#include "engine/log/segment/retained.h"

#include <stdlib.h>

enum { STREAMS_LEAST = 4096, CACHE_PER_STREAM = 128 << 10, STREAMS_PER_LOG = 64 };
// A fetch may begin inside the responses of so many of a log's newest streams, and is sequential after so many steps. On a log of
// 100 responses a random reader gets that far once in 25,000 fetches.
enum { OVERLAP_STREAMS = 8, OVERLAP_STEPS = 4 };
static const uint64_t IDLE_NS = 10ull * 1000 * 1000 * 1000;

static void unlink_stream(struct stream *st)
{
    list_remove(&st->of_log);
    list_remove(&st->of_env);
    st->log->streams_n--;
    st->log->env->streams_n--;
    st->log->env->streams_ahead -= st->window > 0;
    free(st);
}

// Nobody came back.
static void give_up(struct stream *st)
{
    struct log *l = st->log;
    uint32_t step = cache_extent_bytes(l->env->cache);
    for (uint32_t i = 0; i < l->segments_n && st->ahead > st->pos; i++) {
        const struct segment *s = l->segments[i];
        if (s->file_id != st->file_id)
            continue;
        for (uint32_t at = SL_ALIGN_DOWN(st->pos, step); at < st->ahead; at += step)
            cache_not_wanted(l->env->cache, s, at);
        break;
    }
    unlink_stream(st);
}

// A reader that repeats a fetch leaves a second stream, which must not hide its first one. `best` may be NULL.
static struct stream *longer(struct stream *best, struct stream *st)
{
    return best && best->steps >= st->steps ? best : st;
}

static struct stream *find(const struct log *l, uint64_t file_id, int64_t offset)
{
    struct stream *best = NULL;
    list_foreach(n, &l->streams)
    {
        struct stream *st = list_entry(n, struct stream, of_log);
        if (st->offset == offset && st->file_id == file_id)
            best = longer(best, st);
    }
    return best;
}

bool stream_look(const struct log *l, uint64_t file_id, int64_t offset, struct stream *out)
{
    const struct stream *st = find(l, file_id, offset);
    if (st)
        *out = *st;
    return st != NULL;
}

bool stream_take(struct log *l, uint64_t file_id, int64_t offset, struct stream *out)
{
    struct stream *st = find(l, file_id, offset);
    if (!st)
        return false;
    *out = *st;
    unlink_stream(st);
    return true;
}

static void drop_old(struct log_env *env)
{
    uint64_t most = SL_MAX(env->cache->limit / CACHE_PER_STREAM, (uint64_t)STREAMS_LEAST);
    struct list_node *n;
    while ((n = list_first(&env->streams))) {
        struct stream *st = list_entry(n, struct stream, of_env);
        if (env->streams_n < most && reactor_now(env->r) - st->used < IDLE_NS)
            return;
        give_up(st);
    }
}

void stream_put(struct log *l, const struct stream *st)
{
    struct stream *own = malloc(sizeof(*own));
    if (!own)
        return; // its next fetch goes through the index
    drop_old(l->env);
    if (l->streams_n >= STREAMS_PER_LOG)
        give_up(list_entry(list_last(&l->streams), struct stream, of_log));
    *own = *st;
    own->log = l;
    own->used = reactor_now(l->env->r);
    list_push_front(&l->streams, &own->of_log);
    list_push_back(&l->env->streams, &own->of_env);
    l->streams_n++;
    l->env->streams_n++;
    l->env->streams_ahead += st->window > 0;
}

static void widen(const struct log *l, struct stream *st)
{
    uint32_t first = 2 * cache_extent_bytes(l->env->cache);
    // A schema registry reads its topic once, more slowly than any disk, and the cache does not return memory.
    st->window = SL_MIN(st->window && !l->cfg.registry ? 2 * st->window : first, l->env->read_ahead);
}

void stream_widen(struct log *l, struct stream *st)
{
    if (!st->advanced)
        return;
    st->steps++;
    widen(l, st);
}

bool stream_take_over(struct log *l, struct stream *st, uint32_t max_bytes)
{
    struct stream *best = NULL;
    uint32_t seen = 0;
    list_foreach(n, &l->streams)
    {
        struct stream *old = list_entry(n, struct stream, of_log);
        if (old->file_id == st->file_id && old->began < st->offset && st->offset < old->offset &&
            (uint64_t)st->pos + max_bytes > old->pos)
            best = longer(best, old);
        if (++seen == OVERLAP_STREAMS)
            break;
    }
    if (!best)
        return false;
    st->steps = best->steps + 1;
    st->passed = best->passed;
    st->window = best->window;
    st->ahead = best->ahead;
    unlink_stream(best);
    if (st->window || st->advanced || st->steps >= OVERLAP_STEPS)
        widen(l, st);
    return true;
}

void stream_read_ahead(struct log *l, struct segment *s, struct stream *st, uint32_t from)
{
    struct cache *c = l->env->cache;
    uint32_t step = cache_extent_bytes(c);
    // What does not stay in memory until its reader comes back would be read twice.
    uint64_t share = SL_MIN(c->limit, c->fair_limit) / 2 / (l->env->streams_ahead + 1);
    if (share < 2 * (uint64_t)step)
        return;
    uint64_t to = SL_MIN(from + SL_MIN((uint64_t)st->window, share), (uint64_t)retained_start(s));
    for (uint32_t at = SL_MAX(from, st->ahead); at < to; st->ahead = at) {
        // Where appends go on an extent is read when it is whole, or asked for.
        bool there = s->sealed || SL_ALIGN_DOWN(at, step) + step <= s->mem_start;
        if (!there || !(at = cache_read_ahead(c, s, at)))
            return;
    }
}

void stream_drop_all(struct log *l)
{
    struct list_node *n;
    while ((n = list_first(&l->streams)))
        unlink_stream(list_entry(n, struct stream, of_log));
}
