// Manages the memory of a shard's read cache, which holds records read from disk (cache.h; the entries are in cache.c).
//
//   - The cache has a *reserve* of its own, and takes *loans* beyond that from a *lender*, a count of bytes that all shards share. A timer
//     returns loans when another shard needs its share, or when this cache is unused.
//   - A new entry gets free memory, or else older entries are evicted for it.
//   - For a batch that is too large for the cache, the pool grows for a while (growth.h).
//   - A reader that finds no memory waits in a queue, with a *ticket*. When there is room, the memory is *promised* to that ticket, which
//     means set aside, and the reader resumes. Followers and coordinators go first.
//
// A reader gives up if the queue has not moved for 0.3 s, after 2 s in all, or after three tries. Its fetch then gets no records from the
// disk, and no error.
#include "engine/log/segment/cache_private.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"
#include "engine/log/segment/env.h"

// The extent size is halved until so many extents fit the cache with all loans, and so many fit its reserve.
enum { EXTENTS_MIN = 32, EXTENTS_RESERVED = 16 };
// The most slabs that one check of the loan returns, and the most steps that it takes for that.
enum { RETURN_SLABS = 16, RETURN_ENTRIES = 4096 };
// The most entries that are evicted for one new entry in order to avoid a page fault.
enum { REUSE_ENTRIES = 16 };
// How often a ticket may queue. It may need several tries, because another shard can borrow the promised memory first.
enum { TRIES_MAX = 3 };

static const uint64_t LOAN_CHECK_NS = 100 * MS;
// A cache returns its loan after IDLE_NS without use if another cache needs the memory, and after UNUSED_NS in any case.
static const uint64_t IDLE_NS = 1000 * MS, UNUSED_NS = 30000 * MS;
// A waiting reader gives up when the queue has not moved for STALL_NS, and after WAIT_MAX_NS in any case.
static const uint64_t STALL_NS = 300 * MS, WAIT_MAX_NS = 2000 * MS;
// The queue is served at each release of memory. It is also polled, because this reactor is not woken when another shard returns a loan, or
// by a release that was sent lazily.
static const uint64_t QUEUE_CHECK_NS = 10 * MS;

static uint64_t now_of(const struct cache *c)
{
    return reactor_now(c->env->r);
}

// ---- loans --------------------------------------------------------------------------------------------------------------
// Recomputes c->reserve, c->limit (with all that could be borrowed now) and c->fair_limit (with an equal share of the lender).
static void update_limits(struct cache *c)
{
    const struct lender *l = c->cfg.lender;
    struct buf_pool_stats pool;
    uint64_t grown = growth_usable(&c->growth);
    c->reserve = SL_MAX(c->own, grown ? (c->growth.base + grown) / 5 * 4 : 0);
    c->limit = c->fair_limit = c->reserve;
    if (!l)
        return;
    buf_pool_get_stats(c->cfg.pool, &pool);
    reactor_count(c->env->r, METRIC_COLD_BORROWED, pool.borrowed - c->borrowed);
    c->borrowed = pool.borrowed;
    uint64_t addresses = pool.most - pool.limit;
    uint64_t loan = SL_MIN(lender_allowance(l, &c->claim), pool.borrowed + lender_left(l));
    c->limit += SL_ALIGN_DOWN(SL_MIN(loan, addresses), BUF_POOL_SLAB);
    c->fair_limit += SL_ALIGN_DOWN(SL_MIN(lender_share(l), addresses), BUF_POOL_SLAB);
}

// Records that the cache is in use, so that it counts for the lender's division, and arms the check of its loan.
static void note_use(struct cache *c)
{
    if (!c->cfg.lender || c->stopping)
        return;
    c->used_at = now_of(c);
    if (c->claim.need == LENDER_IDLE)
        lender_set_need(c->cfg.lender, &c->claim, LENDER_ACTIVE);
    if (!c->loan_check.armed)
        timer_set(c->env->r, &c->loan_check, c->used_at + LOAN_CHECK_NS);
    update_limits(c);
}

// Returns what to report to the lender. LENDER_REFUSED, which makes the other caches return their excess, stands until this cache has its
// share or is idle. Otherwise the others would at once borrow again what they returned.
static enum lender_need need_of(const struct cache *c)
{
    if (now_of(c) - c->used_at >= IDLE_NS && list_empty(&c->waiting))
        return LENDER_IDLE;
    if (c->reserve + c->borrowed >= c->fair_limit)
        return LENDER_ACTIVE;
    bool wants = c->held > c->limit / 2 || !list_empty(&c->waiting);
    return wants && c->limit < c->fair_limit ? LENDER_REFUSED : c->claim.need;
}

// Evicts entries and frees slabs, to reduce the loan towards `keep` bytes. Only whole slabs go back, so more may have to be evicted than is
// returned. A busy cache evicts no read-ahead for that, unless it holds more than it may keep.
static void return_loan(struct cache *c, uint64_t keep)
{
    uint64_t returned = 0, due = SL_MIN(c->borrowed - keep, RETURN_SLABS * BUF_POOL_SLAB);
    for (uint32_t i = 0; i < RETURN_ENTRIES; i++) {
        struct buf_pool_stats pool;
        buf_pool_get_stats(c->cfg.pool, &pool);
        bool any = c->claim.need == LENDER_IDLE || c->held > c->reserve + keep;
        if (pool.slabs_free)
            returned += buf_pool_trim(c->cfg.pool, (pool.slabs_free - 1) * BUF_POOL_SLAB);
        else if (!cache_evict(c, any ? CACHE_KEPT : CACHE_FRESH))
            break;
        if (returned >= due)
            break;
    }
}

static void check_loan(struct timer *t)
{
    struct cache *c = SL_CONTAINER_OF(t, struct cache, loan_check);
    update_limits(c);
    lender_set_need(c->cfg.lender, &c->claim, need_of(c));
    uint64_t keep = lender_allowance(c->cfg.lender, &c->claim);
    if (now_of(c) - c->used_at >= UNUSED_NS) // nobody waits for the memory, so one slab at a time
        keep = SL_MIN(keep, c->borrowed - SL_MIN(c->borrowed, BUF_POOL_SLAB));
    if (c->borrowed > keep && !SL_CANARY(CACHE_KEEPS_LOAN))
        return_loan(c, keep);
    update_limits(c);
    if (c->borrowed || c->claim.need != LENDER_IDLE)
        timer_set(c->env->r, t, now_of(c) + LOAN_CHECK_NS);
}

// Whether the pool has no memory ready, while the helper thread is still faulting more in.
static bool awaits_prefault(struct cache *c)
{
    struct buf_pool_stats pool;
    if (buf_pool_has_spare(c->cfg.pool, BUF_POOL_SLAB))
        return false;
    buf_pool_get_stats(c->cfg.pool, &pool);
    return pool.slabs_pending > 0;
}

uint8_t *cache_memory_take(struct cache *c, uint32_t bytes, enum cache_class last)
{
    note_use(c);
    // What one consumer group has read stays for the others, unless the reactor would have to fault in new memory for that.
    for (int i = 0; i < REUSE_ENTRIES && c->evictable[CACHE_ONCE] > c->reserve / 2 && awaits_prefault(c); i++)
        (void)cache_evict(c, CACHE_ONCE);
    // While the machine is short of memory, reuse the memory of old entries instead of borrowing more.
    while (c->held + bytes > c->reserve + c->borrowed && !buf_pool_may_grow(c->cfg.pool) &&
           c->limit > c->reserve && cache_evict_used(c))
        continue;
    do {
        uint8_t *mem = c->held + bytes <= c->limit ? buf_pool_alloc(c->cfg.pool, bytes) : NULL;
        if (mem)
            return mem;
    } while (cache_evict(c, last));
    return NULL;
}

// ---- large batches ------------------------------------------------------------------------------------------------------
// The pool grows to a quarter more than the batch needs, because some of its free pieces may be too small to use.
bool cache_allow(struct cache *c, uint32_t bytes)
{
    uint64_t need = (uint64_t)bytes + 4 * (uint64_t)c->cfg.extent_bytes;
    uint64_t pool = (need / 4 + 1) * 5;
    note_use(c);
    if (need <= c->fair_limit - c->reserve + c->own)
        return true;
    if (pool > c->growth.base + c->growth.most)
        return false;
    if (pool <= c->growth.base)
        c->own = need;
    else
        (void)growth_admit(&c->growth, pool - c->growth.base, false); // until it grows, cache_admit refuses
    update_limits(c);
    return true;
}

static void growth_changed(struct growth *g)
{
    struct cache *c = SL_CONTAINER_OF(g, struct cache, growth);
    update_limits(c);
    cache_memory_released(c);
}

static bool evict_for_growth(struct growth *g)
{
    return cache_evict(SL_CONTAINER_OF(g, struct cache, growth), CACHE_KEPT);
}

// Runs before the pool shrinks. What the pool borrows as it shrinks has to be returned like any loan, so this arms the check.
static bool watch_loan(struct growth *g)
{
    note_use(SL_CONTAINER_OF(g, struct cache, growth));
    return true;
}

static const struct growth_owner GROWTH_OWNER = {growth_changed, evict_for_growth, watch_loan};

// ---- readers that wait --------------------------------------------------------------------------------------------------
uint64_t cache_room(struct cache *c)
{
    uint64_t taken = c->held + c->promised;
    update_limits(c);
    for (int i = 0; i < CACHE_CLASSES; i++)
        taken -= c->evictable[i];
    return c->limit - SL_MIN(taken, c->limit);
}

// Whether `need` bytes are available. With `leaves_some`, as for consumers, up to an eighth of the cache must remain for followers and for
// readers that pass the queue.
static bool fits(struct cache *c, uint64_t need, bool leaves_some)
{
    uint64_t room = cache_room(c);
    return room >= need && (!leaves_some || room - need >= SL_MIN(c->limit / 8, (c->limit - need) / 2));
}

void cache_ticket_end(struct cache_ticket *t)
{
    struct cache *c = t->promised_by;
    if (!c)
        return;
    t->promised_by = NULL;
    c->promised -= t->need;
    cache_memory_released(c);
}

bool cache_admit(struct cache *c, struct cache_ticket *t, uint32_t batch_bytes)
{
    bool promised = t->promised_by == c;
    note_use(c);
    cache_ticket_end(t);
    t->need = (uint64_t)batch_bytes + 2 * (uint64_t)c->cfg.extent_bytes; // plus a partial entry at each end
    if (promised || t->rank == CACHE_GOES_FIRST)
        return fits(c, t->need, false);
    if (list_empty(&c->waiting))
        return fits(c, t->need, t->rank == CACHE_IN_TURN);
    if (t->rank != CACHE_MAY_PASS || !c->may_pass || !fits(c, t->need, false))
        return false;
    c->may_pass = false;
    return true;
}

static bool gives_up(const struct cache *c, const struct cache_ticket *t)
{
    uint64_t now = now_of(c);
    return c->stopping || now - t->since >= WAIT_MAX_NS || now - SL_MAX(t->since, c->moved_at) >= STALL_NS;
}

// Resumes waiting readers in their order, each with a promise of memory, or without one if it gives up. Stops at the first that has to wait
// on.
static void serve_queue(struct timer *timer)
{
    struct cache *c = SL_CONTAINER_OF(timer, struct cache, queue_check);
    struct list_node *n;
    while ((n = list_first(&c->waiting))) {
        struct cache_ticket *t = list_entry(n, struct cache_ticket, node);
        if (!c->stopping && fits(c, t->need, t->rank != CACHE_GOES_FIRST)) {
            t->promised_by = c;
            c->promised += t->need;
            c->moved_at = now_of(c);
            c->may_pass = true;
        } else if (!gives_up(c, t)) {
            timer_set(c->env->r, timer, now_of(c) + QUEUE_CHECK_NS);
            return;
        } else {
            c->refused_since = t->since;
        }
        list_remove(n);
        ready_push(c->env->r, &t->resume);
    }
}

void cache_memory_released(struct cache *c)
{
    if (!list_empty(&c->waiting) && !c->stopping)
        timer_set(c->env->r, &c->queue_check, now_of(c));
}

static bool goes_first(const struct cache_ticket *t)
{
    return t->rank == CACHE_GOES_FIRST || t->tries > 1; // a reader that tries again has queued already
}

bool cache_enqueue(struct cache *c, struct cache_ticket *t)
{
    cache_ticket_end(t);
    if (c->stopping || t->tries == TRIES_MAX)
        return false;
    if (!t->tries++) {
        t->since = now_of(c);
        reactor_count(c->env->r, METRIC_COLD_WAITS, 1);
    }
    t->need = SL_MAX(t->need, (uint64_t)c->cfg.extent_bytes); // the reader may not know its batch's size yet
    struct list_node *before = goes_first(t) ? c->waiting.next : &c->waiting;
    while (before != &c->waiting && goes_first(list_entry(before, struct cache_ticket, node)))
        before = before->next;
    list_insert_before(before, &t->node);
    cache_memory_released(c);
    return true;
}

// ---- beginning and end --------------------------------------------------------------------------------------------------
void cache_memory_init(struct cache *c)
{
    struct buf_pool_stats pool;
    buf_pool_get_stats(c->cfg.pool, &pool);
    c->own = c->cfg.limit ? SL_MIN(c->cfg.limit, (uint64_t)pool.limit) : pool.limit;
    growth_init(&c->growth, &GROWTH_OWNER, c->cfg.growth, c->env, c->cfg.pool);
    list_init(&c->waiting);
    timer_init(&c->loan_check, check_loan);
    timer_init(&c->queue_check, serve_queue);
    update_limits(c);
    uint64_t most = SL_MIN(c->limit / EXTENTS_MIN, c->reserve / EXTENTS_RESERVED);
    while (c->cfg.extent_bytes > IO_BLOCK && c->cfg.extent_bytes > most)
        c->cfg.extent_bytes /= 2;
}

void cache_stop(struct cache *c)
{
    c->stopping = true;
    serve_queue(&c->queue_check);
    timer_cancel(c->env->r, &c->queue_check);
    timer_cancel(c->env->r, &c->loan_check);
}
