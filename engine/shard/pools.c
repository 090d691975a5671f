// Creates a shard's two memory pools, and decides when they grow and shrink. The *tail pool* holds recently appended records, and the
// *read pool* those that were read from disk. Each may borrow beyond its own size from a *lender*, a byte count that the shards share.
//
//   - Free memory goes back to the system gradually, on the timer `decay`.
//   - While a pool is above its *floor*, the size that it may always keep, a timer watches the free memory of the machine and the
//     control groups (engine/base/cache_budget.h). When that is short, cached records are dropped at once.
//   - For a batch above half its size the tail pool grows, out of a budget for all shards (engine/log/segment/growth.h). If that has no
//     room, the partition's appends wait.
//
// A pool that cannot be created stays NULL.
#include "engine/base/cache_budget.h"
#include "engine/log/recent.h"
#include "engine/log/segment/cache.h"
#include "engine/shard/shard_private.h"

enum { SLABS_AHEAD = 2 }; // slabs that are faulted in before their use; perf/BUDGET.md has the reason
enum { SHED_SLABS = 16, SHED_EXTENTS = 4096 };       // the most that one pool gives up in one turn
static const uint64_t READ_MOST = UINT64_C(2) << 30; // the read pool may grow to this; any batch is smaller
static const uint64_t SHED_AGAIN_NS = UINT64_C(1000) * 1000;
// With this much memory left, the check runs less often, since no program takes it all between two checks.
static const uint64_t AMPLE_BYTES = UINT64_C(8) << 30, AMPLE_WATCH_NS = 10 * PREFAULT_WATCH_NS;

static void arm(struct shard *s, struct timer *t, uint64_t after_ns)
{
    if (!t->armed && !s->stopping && !s->env.cache->stopping)
        timer_set(s->r, t, reactor_now(s->r) + after_ns);
}

static void on_surplus(void *ctx)
{
    struct shard *s = ctx;
    arm(s, &s->decay, BUF_POOL_DECAY_NS);
}

static void decay(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, decay);
    bool tail = buf_pool_decay(s->env.tail_pool), read = buf_pool_decay(s->env.read_pool);
    if (log_env_balance(&s->env, s->cfg.tail_lender) || tail || read)
        on_surplus(s);
}

// A pool has grown above its floor, or wants to.
static void on_demand(void *ctx)
{
    struct shard *s = ctx;
    if (s->cfg.cache_budget)
        arm(s, &s->memory_check, PREFAULT_WATCH_NS);
    on_surplus(s); // the decay timer also returns loans that other shards need
}

static uint64_t shed_read(struct log_env *env)
{
    return cache_evict_used(env->cache);
}

// Gives back the memory that the budget asks of the pool, and calls `drop` to evict records until slabs are free. Only whole slabs go
// back, so more may be dropped than is due. Returns true if there may be more to do at once.
static bool shed(struct shard *s, struct buf_pool *pool, uint64_t (*drop)(struct log_env *env))
{
    uint64_t due = cache_budget_due(s->cfg.cache_budget, buf_pool_above_floor(pool));
    uint64_t slabs = SL_MIN(SL_ALIGN_UP(due, BUF_POOL_SLAB) / BUF_POOL_SLAB, (uint64_t)SHED_SLABS);
    for (int i = 0; slabs && i < SHED_EXTENTS; i++) {
        if (buf_pool_shed(pool)) {
            slabs--;
            continue;
        }
        uint64_t bytes = drop(&s->env);
        if (!bytes)
            return false;
        reactor_count(s->r, METRIC_RECLAIMED_BYTES, bytes);
    }
    return due > 0;
}

static void check_memory(struct timer *t)
{
    struct shard *s = SL_CONTAINER_OF(t, struct shard, memory_check);
    bool tail = shed(s, s->env.tail_pool, log_env_shed), read = shed(s, s->env.read_pool, shed_read);
    if (s->cfg.prefault)
        prefault_watch_memory(s->cfg.prefault, reactor_now(s->r));
    if (tail || read)
        arm(s, t, SHED_AGAIN_NS);
    else if (buf_pool_above_floor(s->env.tail_pool) || buf_pool_above_floor(s->env.read_pool))
        arm(s, t, cache_budget_left(s->cfg.cache_budget) >= AMPLE_BYTES ? AMPLE_WATCH_NS : PREFAULT_WATCH_NS);
}

// ---- large batches (growth.h) -------------------------------------------------------------------------------------------
// Retries the waiting appends. Those that have to wait further begin their time limit anew.
static void growth_changed(struct growth *g)
{
    append_on_room(SL_CONTAINER_OF(g, struct shard, growth));
}

static bool evict_for_growth(struct growth *g)
{
    return log_env_reclaim(g->env, 1) > 0;
}

// Called before the tail pool shrinks. Returns false while an admitted large batch still waits. Otherwise it releases the logs'
// reservations: an admitted batch may have reserved its memory, and then have been refused or found to be a duplicate.
static bool finish_admitted(struct growth *g)
{
    struct shard *s = SL_CONTAINER_OF(g, struct shard, growth);
    for (enum hold why = HOLD_ROOM; why <= HOLD_JOURNAL; why++)
        list_foreach(n, &s->holds[why])
        {
            if (list_entry(n, struct part, hold_node)->uses_growth)
                return false;
        }
    for (struct part *p = s->parts; p; p = p->hh.next)
        if (p->hold != HOLD_ROOM)
            log_unreserve(p->log);
    return true;
}

static const struct growth_owner GROWTH_OWNER = {growth_changed, evict_for_growth, finish_admitted};

// The pool grows until it can hold two such batches, or one beside its usual contents, whichever is less.
bool pools_admit(struct part *p, uint32_t bytes)
{
    struct growth *g = &p->s->growth;
    uint64_t two = 2 * (uint64_t)bytes;
    bool large = two > g->base;
    p->uses_growth = large && growth_admit(g, SL_MIN(two - g->base, bytes + BUF_POOL_SLAB), p->uses_growth);
    return !large || p->uses_growth;
}

// ---- creation -----------------------------------------------------------------------------------------------------------
// All sizes are in bytes. `bytes` is the pool's own size, `floor` what it keeps when memory is short (0: all of `bytes`), and `most`
// what it may grow to for a large batch.
static struct buf_pool *pool_make(struct shard *s, uint64_t floor, uint64_t bytes, uint64_t most,
                                  struct lender *lender)
{
    uint64_t with_loans = bytes + (lender ? lender->limit : 0);
    most = SL_MAX(most, with_loans);
    struct buf_pool_config c = {
        .limit = bytes,
        .most = s->cfg.growth_bytes ? SL_MIN(most, s->cfg.growth_bytes) : most,
        .max_large = 128u << 20,
        .keep_free = SL_MIN(SL_MAX(SL_ALIGN_DOWN(with_loans / 32, BUF_POOL_SLAB), 4 * BUF_POOL_SLAB),
                            32 * BUF_POOL_SLAB),
        .keeps_loan = true,
        .budget = s->cfg.cache_budget,
        .floor = SL_ALIGN_UP(floor ? floor : bytes, BUF_POOL_SLAB),
        .on_demand = on_demand,
        .lender = lender,
        .prefault = s->cfg.prefault,
        .ahead = SLABS_AHEAD,
        .on_surplus = on_surplus,
        .ctx = s};
    return buf_pool_create(&c);
}

void pools_create(struct shard *s)
{
    const struct shard_config *cfg = &s->cfg;
    timer_init(&s->decay, decay);
    timer_init(&s->memory_check, check_memory);
    s->env.tail_pool = pool_make(s, cfg->recent_bytes, cfg->tail_pool_bytes,
                                 2 * (uint64_t)cfg->largest_batch + BUF_POOL_SLAB, cfg->tail_lender);
    if (s->env.tail_pool)
        growth_init(&s->growth, &GROWTH_OWNER, cfg->growth, &s->env, s->env.tail_pool);
    // Existing segments may have larger batches than this broker accepts.
    uint64_t most = cfg->largest_batch ? READ_MOST : 0;
    s->env.read_pool = pool_make(s, 0, cfg->read_pool_bytes, most, cfg->read_lender);
}
