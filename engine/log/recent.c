// Frees the memory of recent records that are already in their segments (recent.h). The unit is the *extent*, a buffer from the shard's
// tail pool. A written extent waits on env->lru. When the pool's use exceeds its budget, the oldest become *retained*: they only serve
// fetches, and are the first to be freed. A later fetch of freed records reads the disk, so nothing is lost.
//
// Extents are freed for three reasons: appends need the memory (log_env_trim, log_env_reclaim), another shard wants its share of the
// memory that all shards borrow from the *lender* (log_env_balance), or the machine is short of memory (log_env_shed).
#include "engine/log/recent.h"

#include "engine/log/log_private.h"
#include "engine/log/segment/retained.h"

enum { EVICT_EXTENTS = 1024, RETURN_SLABS = 32 }; // the most that one call frees or gives back
// A shard whose retained records are all older than this has no claim to a share of the loans.
static const uint64_t IDLE_NS = 600ull * 1000 * 1000 * 1000;

// Takes the extent off the lru, and retains it if it is the first of its segment. An extent behind another one, or one that is being
// written, returns to the lru when that has changed.
static void retain(struct log_env *env, struct extent *e)
{
    list_remove(&e->lru);
    if (list_first(&e->seg->extents) == &e->node && segment_retain_first(e->seg))
        env->retained_at = reactor_now(env->r);
}

// Updates the gauge of retained bytes. Segments cannot do that themselves, because some are freed after the reactor is.
static void report(struct log_env *env)
{
    reactor_count(env->r, METRIC_RETAINED_BYTES, env->retained_bytes - env->retained_reported);
    env->retained_reported = env->retained_bytes;
}

void log_env_trim(struct log_env *env)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(env->tail_pool, &pool);
    // A full pool has only small pieces left, so some of it stays free.
    uint64_t spare = SL_MIN(pool.limit / 8, 2 * BUF_POOL_SLAB), budget = pool.limit - spare;
    budget = env->recent_bytes ? SL_MIN(budget, env->recent_bytes) : budget;
    if (pool.in_use < budget / 4 * 3) // from here on, the pool gets memory ready to grow
        return;
    for (struct list_node *n; pool.in_use - env->retained_bytes > budget && (n = list_first(&env->lru));) {
        struct extent *e = list_entry(n, struct extent, lru);
        if (env->cleaned - e->cleaned_at < budget / 2) // dirty extents may fill the budget by themselves
            break;
        retain(env, e);
    }
    while (env->retained_bytes > env->retained_most)
        (void)retained_evict(env);
    for (int i = 0; i < EVICT_EXTENTS && !buf_pool_has_spare(env->tail_pool, spare) && retained_evict(env);
         i++)
        env->evicted = true;
    report(env);
}

// Returns what the shard reports to the lender. LENDER_REFUSED makes the other shards give back what exceeds their shares. It begins when
// appends displace records although this shard is below its share, and lasts while the shard takes what the others return.
static enum lender_need need_of(const struct log_env *env, const struct lender *l, uint64_t borrowed)
{
    if (reactor_now(env->r) - env->retained_at >= IDLE_NS)
        return LENDER_IDLE;
    bool wants = env->evicted || env->claim.need == LENDER_REFUSED;
    bool refused = wants && lender_left(l) < BUF_POOL_SLAB && borrowed + BUF_POOL_SLAB <= lender_share(l);
    return refused ? LENDER_REFUSED : LENDER_ACTIVE;
}

// Gives free slabs back, evicting extents if there are none, until the pool has borrowed at most `keep` bytes. The work of one call is
// bounded.
static void return_loan(struct log_env *env, uint64_t keep)
{
    for (int i = 0; i < 4 * EVICT_EXTENTS; i++) {
        struct buf_pool_stats pool;
        buf_pool_get_stats(env->tail_pool, &pool);
        if (pool.borrowed <= keep)
            return;
        if (pool.slabs_free)
            (void)buf_pool_trim(env->tail_pool, (pool.slabs_free - 1) * BUF_POOL_SLAB);
        else if (!retained_evict(env))
            return;
    }
}

bool log_env_balance(struct log_env *env, struct lender *lender)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(env->tail_pool, &pool);
    if (lender) {
        lender_set_need(lender, &env->claim, need_of(env, lender, pool.borrowed));
        uint64_t least = pool.borrowed - SL_MIN(pool.borrowed, RETURN_SLABS * BUF_POOL_SLAB);
        return_loan(env, SL_MAX(lender_allowance(lender, &env->claim), least));
    }
    env->evicted = false;
    report(env);
    return env->retained_bytes || pool.borrowed || env->claim.need != LENDER_IDLE;
}

uint64_t log_env_reclaim(struct log_env *env, uint64_t bytes)
{
    uint64_t freed = 0;
    while (freed < bytes && !(list_empty(&env->retained) && list_empty(&env->lru))) {
        if (list_empty(&env->retained))
            retain(env, list_entry(list_first(&env->lru), struct extent, lru));
        freed += retained_evict(env);
    }
    return freed;
}

uint64_t log_env_shed(struct log_env *env)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(env->tail_pool, &pool);
    // The newest extents are freed too if they are scattered over slabs that are mostly empty.
    uint64_t occupied = (pool.slabs - pool.slabs_free) * BUF_POOL_SLAB;
    // The bytes that should stay. pool.in_use is only a fallback: the small extents of many logs take far more than their records, and
    // are retained late.
    uint64_t stay = env->recent_bytes ? env->recent_bytes + env->dirty_bytes : pool.in_use;
    bool scattered = occupied > 2 * (stay + BUF_POOL_SLAB);
    uint64_t freed = scattered ? log_env_reclaim(env, 1) : retained_evict(env);
    report(env);
    return freed;
}
