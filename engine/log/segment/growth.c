// Lets a shard's memory pool grow for a batch that is too large for it, out of one budget for all shards. growth.h has the rules.
//
//   1. growth_admit takes the bytes from the budget and raises the pool's limit. If the budget has no room, the pool joins a queue, which a
//      timer polls, and the batch waits.
//   2. The pool's *turn* lasts while it is GROWTH_OPEN. It ends after 10 s without a large batch, or soon if another pool waits.
//   3. In GROWTH_CLOSING the batches that were admitted finish.
//   4. In GROWTH_SHRINKING the pool's owner evicts buffers, and the bytes go back to the budget.
//
// If the queue has not moved for 5 s, as when a disk hangs, its first pool exceeds the budget, with a warning. A pool whose directory
// fails, or whose shard stops, leaves the budget at once.
#include "engine/log/segment/growth.h"

#include "engine/base/allocator.h"
#include "engine/base/log.h"
#include "engine/base/time_units.h"
#include "engine/log/segment/env.h"

// A pool may exceed the budget if all other pools together have at most this fraction (an eighth) of it.
enum { ALMOST_ALONE_PART = 8 };
// The most buffers that one run of the timer evicts.
enum { EVICTIONS = 4096 };

// The timer's interval. A pool has to poll, because other reactors do not notify it.
static const uint64_t CHECK_NS = 10 * MS;
// While others wait, a turn lasts for TURN_NS. It lasts for UNUSED_TURN_NS if its batch has not come yet, since a consumer may have to
// fetch again.
static const uint64_t TURN_NS = 50 * MS, UNUSED_TURN_NS = SECOND;
static const uint64_t IDLE_NS = 10 * SECOND;

static uint64_t now_of(const struct growth *g)
{
    return reactor_now(g->env->r);
}

// ---- the budget ---------------------------------------------------------------------------------------------------------
void growth_budget_init(struct growth_budget *b, uint64_t limit)
{
    *b = (struct growth_budget){.lock = PTHREAD_MUTEX_INITIALIZER, .limit = limit};
    list_init(&b->queue);
}

// The caller holds the budget's lock.
static void leave_queue(struct growth *g)
{
    if (!list_linked(&g->node))
        return;
    list_remove(&g->node);
    __atomic_sub_fetch(&g->budget->waiting, 1, __ATOMIC_RELAXED);
}

// Joins the queue. If this pool is the first and may grow, it leaves the queue with g->wanted bytes of the budget, and true is returned.
static bool take_turn(struct growth *g)
{
    struct growth_budget *b = g->budget;
    uint64_t now = now_of(g);
    if (!b)
        return true;
    pthread_mutex_lock(&b->lock);
    if (list_empty(&b->queue))
        b->first_since = now;
    if (!list_linked(&g->node)) {
        list_push_back(&b->queue, &g->node);
        __atomic_add_fetch(&b->waiting, 1, __ATOMIC_RELAXED);
    }
    uint64_t others = b->taken - g->bytes;
    bool fits = others + g->wanted <= b->limit || others <= b->limit / ALMOST_ALONE_PART;
    bool overdue = now >= b->first_since + GROWTH_PATIENCE_NS;
    bool takes = list_first(&b->queue) == &g->node && (fits || overdue);
    g->moved_at = b->first_since;
    if (takes) {
        b->taken = others + SL_MAX(g->wanted, g->bytes);
        b->first_since = now;
        leave_queue(g);
    }
    pthread_mutex_unlock(&b->lock);
    if (takes && !fits)
        SL_LOG_EVERY(60000, SL_WARN, "log",
                     "large batches exceed their memory, because others do not return it: a disk is slow or "
                     "hangs bytes=%llu limit=%llu",
                     (unsigned long long)(others + g->wanted), (unsigned long long)b->limit);
    return takes;
}

// Returns all but `bytes` to the budget. The pool keeps its place in the queue if it still wants more.
static void give_back(struct growth *g, uint64_t bytes)
{
    struct growth_budget *b = g->budget;
    if (b) {
        pthread_mutex_lock(&b->lock);
        b->taken -= g->bytes - bytes;
        if (!g->wanted)
            leave_queue(g);
        pthread_mutex_unlock(&b->lock);
    }
    g->bytes = bytes;
}

static bool others_wait(const struct growth *g)
{
    return g->budget && __atomic_load_n(&g->budget->waiting, __ATOMIC_RELAXED) > 0;
}

// ---- one pool -----------------------------------------------------------------------------------------------------------
static bool grow(struct growth *g)
{
    if (!take_turn(g))
        return false;
    g->bytes = SL_MAX(g->wanted, g->bytes);
    g->wanted = g->used_at = 0;
    g->turn_at = now_of(g);
    g->state = GROWTH_OPEN;
    (void)buf_pool_allow(g->pool, g->base + g->bytes);
    return true;
}

// Lowers the pool's limit towards g->base, as far as its owner can evict buffers now, and returns the difference to the budget.
static void shrink(struct growth *g)
{
    uint64_t limit = buf_pool_lower(g->pool, g->base);
    for (int i = 0; i < EVICTIONS && limit > g->base && g->owner->evict(g); i++)
        limit = buf_pool_lower(g->pool, g->base);
    if (limit - g->base >= g->bytes)
        return;
    allocator_purge(); // the allocator may still have the memory of the journal's copy of the batch
    give_back(g, limit - g->base);
}

// A pool that waits for more counts as a waiter itself, and so gives back what it has. Otherwise two pools could wait for each other.
static bool turn_is_over(const struct growth *g)
{
    uint64_t now = now_of(g);
    if (others_wait(g))
        return now >= g->turn_at + (g->used_at ? TURN_NS : UNUSED_TURN_NS);
    return now >= SL_MAX(g->turn_at, g->used_at) + IDLE_NS;
}

static void arm(struct growth *g)
{
    if (!g->check.armed && (g->bytes || g->wanted))
        timer_set(g->env->r, &g->check, now_of(g) + CHECK_NS);
}

// The timer: tries to grow, and advances the state. A failed directory leaves the budget without shrinking, because what it has not written
// back stays in memory, and the other pools cannot wait for that.
static void check(struct timer *t)
{
    struct growth *g = SL_CONTAINER_OF(t, struct growth, check);
    if (g->env->failed || g->env->stopping) {
        growth_destroy(g);
        return;
    }
    uint64_t moved_at = g->moved_at;
    bool changed = g->wanted && (grow(g) || g->moved_at != moved_at);
    if (g->state == GROWTH_OPEN && g->bytes && turn_is_over(g)) {
        g->state = GROWTH_CLOSING;
        changed = true;
    }
    if (changed)
        g->owner->changed(g);
    if (g->state == GROWTH_CLOSING && (!g->owner->finish || g->owner->finish(g)))
        g->state = GROWTH_SHRINKING;
    if (g->state == GROWTH_SHRINKING)
        shrink(g);
    arm(g);
}

bool growth_admit(struct growth *g, uint64_t bytes, bool again)
{
    bytes = SL_MIN(SL_ALIGN_UP(bytes, (uint64_t)BUF_POOL_SLAB), g->most);
    bool admits = bytes <= (again && g->state == GROWTH_CLOSING ? g->bytes : growth_usable(g));
    if (!admits) {
        // A pool that is already in the queue grows only from its timer, because earlier batches may wait for owner->changed.
        bool waited = g->wanted > 0;
        g->wanted = SL_MAX(g->wanted, bytes);
        admits = !waited && grow(g);
        arm(g);
    }
    if (admits)
        g->used_at = now_of(g);
    return admits;
}

void growth_init(struct growth *g, const struct growth_owner *owner, struct growth_budget *budget,
                 struct log_env *env, struct buf_pool *pool)
{
    struct buf_pool_stats stats;
    buf_pool_get_stats(pool, &stats);
    *g = (struct growth){.owner = owner,
                         .budget = budget,
                         .env = env,
                         .pool = pool,
                         .base = stats.limit,
                         .most = stats.most - stats.limit};
    list_init(&g->node);
    timer_init(&g->check, check);
}

void growth_destroy(struct growth *g)
{
    g->wanted = 0;
    give_back(g, 0);
}
