// See growth.h.
#include "engine/log/segment/growth.h"

#include "engine/base/allocator.h"
#include "engine/base/log.h"
#include "engine/base/time_units.h"
#include "engine/log/segment/env.h"

enum { ALMOST_ALONE_PART = 8 }; // of the budget, for the others
enum { EVICTIONS = 4096 };      // at most, in one turn of the reactor

// Other reactors send no notice.
static const uint64_t CHECK_NS = 10 * MS;
// While others wait, a turn lasts so long, or the second time if its batch has not come: a consumer may have to fetch again.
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

// Holds the lock.
static void leave_queue(struct growth *g)
{
    if (!list_linked(&g->node))
        return;
    list_remove(&g->node);
    __atomic_sub_fetch(&g->budget->waiting, 1, __ATOMIC_RELAXED);
}

// Joins the queue, and leaves it with g->wanted bytes if it is this pool's turn.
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

// It keeps `bytes`, and its place in the queue if it still wants more.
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

static void shrink(struct growth *g)
{
    uint64_t limit = buf_pool_lower(g->pool, g->base);
    for (int i = 0; i < EVICTIONS && limit > g->base && g->owner->evict(g); i++)
        limit = buf_pool_lower(g->pool, g->base);
    if (limit - g->base >= g->bytes)
        return;
    allocator_purge(); // the journal has had a copy of the batch
    give_back(g, limit - g->base);
}

// A pool that waits for more gives back what it has too, or two could wait for each other.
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

// What a failed directory has not written back stays in memory, and the others cannot wait for that.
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
        bool waited = g->wanted > 0; // then others may wait for owner->changed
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
