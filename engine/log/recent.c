#include "engine/log/recent.h"

#include "engine/log/log_private.h"

// A consumer's session timeout is 45 s, but one that is so slow gains little from memory.
static const uint64_t READER_NS = 30ull * 1000 * 1000 * 1000;

void log_note_reader(struct log *l, uint64_t id, int64_t offset)
{
    uint64_t now = reactor_now(l->env->r);
    struct log_reader *own = NULL, *gone = NULL, *ahead = NULL;
    for (struct log_reader *x = l->readers; x < l->readers + LOG_READERS && !own; x++) {
        if (x->id == id)
            own = x;
        else if (x->until <= now)
            gone = x;
        else if (x->offset > (ahead ? ahead->offset : offset))
            ahead = x;
    }
    struct log_reader *slot = own ? own : gone ? gone : ahead;
    if (slot)
        *slot = (struct log_reader){.id = id, .offset = offset, .until = now + READER_NS};
}

static bool is_needed(const struct extent *e)
{
    const struct segment *s = e->seg;
    const struct log *l = log_of(s->log);
    uint64_t now = reactor_now(l->env->r);
    int64_t offset = INT64_MAX;
    for (const struct log_reader *x = l->readers; x < l->readers + LOG_READERS; x++)
        if (x->until > now)
            offset = SL_MIN(offset, x->offset);
    int64_t end = log_segment_end(l, s);
    if (s->retired || offset >= (end < 0 ? l->appended.offset : end))
        return false;
    struct offset_position at;
    (void)segment_index_peek(s, offset, &at);
    return at.position < e->pos + e->len;
}

// Takes it off its list. One behind another extent, or one that is being written, comes back when that has changed.
static uint32_t drop(struct extent *e)
{
    uint32_t cap = e->cap;
    list_remove(&e->lru);
    return list_first(&e->seg->extents) == &e->node && segment_drop_first(e->seg) ? cap : 0;
}

// A full pool has only small pieces left, so some of it stays free. Dirty and kept extents may fill the budget by themselves; the
// newest half of it stays all the same.
static bool is_old(const struct log_env *env, const struct extent *e)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(env->tail_pool, &pool);
    uint64_t budget = pool.limit - SL_MIN(pool.limit / 8, 2 * BUF_POOL_SLAB);
    budget = env->recent_bytes ? SL_MIN(budget, env->recent_bytes) : budget;
    return pool.in_use > budget && env->cleaned - e->cleaned_at >= budget / 2;
}

void log_env_trim(struct log_env *env)
{
    struct list_node *n;
    while ((n = list_first(&env->lru))) {
        struct extent *e = list_entry(n, struct extent, lru);
        if (!is_old(env, e))
            return;
        if (list_first(&e->seg->extents) == &e->node && is_needed(e)) {
            list_remove(n);
            list_push_back(&env->kept, n);
        } else {
            (void)drop(e);
        }
    }
}

bool log_env_release_kept(struct log_env *env)
{
    list_foreach_safe(n, &env->kept)
    {
        if (is_needed(list_entry(n, struct extent, lru)))
            continue;
        list_remove(n);
        list_push_front(&env->lru, n);
    }
    log_env_trim(env);
    return !list_empty(&env->kept);
}

// What is kept is older than anything else, so a reader that catches up cannot evict the tail (S13).
void log_env_reclaim(struct log_env *env, uint64_t bytes)
{
    struct list_node *n;
    while (bytes && (n = list_first(list_empty(&env->kept) ? &env->lru : &env->kept))) {
        uint32_t freed = drop(list_entry(n, struct extent, lru));
        bytes -= SL_MIN(bytes, (uint64_t)freed);
    }
}
