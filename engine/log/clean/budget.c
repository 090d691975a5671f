// Divides the memory for compaction's key maps among the shards, and counts the *passes* (compactions of one log) that share its I/O
// rate. budget.h has the proportions.
//
// A pass whose map fits its shard's *reserve* begins at once. A larger one borrows the difference, and waits in a first-come queue until
// it is first and enough memory is free. Nothing here blocks: the compactor polls cleaner_budget_turn. If those that it waits for make no
// progress for STALL_NS, as on a frozen disk, it gets CLEANER_STALLED and can go on with its reserve. One mutex protects the shared
// state.
#include "engine/log/clean/budget.h"

static const uint64_t STALL_NS = UINT64_C(60) * 1000 * 1000 * 1000;

void cleaner_budget_init(struct cleaner_budget *b, uint32_t shards)
{
    SL_ASSERT(shards > 0);
    *b = (struct cleaner_budget){.shards = shards, .lock = PTHREAD_MUTEX_INITIALIZER};
    list_init(&b->queue);
}

uint64_t cleaner_budget_side(const struct cleaner_budget *b, uint64_t total)
{
    return total / 16 / CLEANER_SIDES / b->shards;
}

uint64_t cleaner_budget_reserve(const struct cleaner_budget *b, uint64_t total)
{
    return b->shards == 1 ? total - total / 16 : total / 8 / b->shards;
}

static uint64_t lendable(const struct cleaner_budget *b, uint64_t total)
{
    return total - total / 16 - b->shards * cleaner_budget_reserve(b, total);
}

uint64_t cleaner_budget_most(const struct cleaner_budget *b, uint64_t total)
{
    return cleaner_budget_reserve(b, total) + lendable(b, total);
}

static bool is_first(const struct cleaner_budget *b, const struct cleaner_share *s)
{
    return list_first(&b->queue) == &s->node;
}

// The first in the queue is always ready while nothing is lent, because the total may have been lowered below what it asked for. It then
// asks again, for less.
static bool is_ready(const struct cleaner_budget *b, const struct cleaner_share *s, uint64_t total)
{
    return is_first(b, s) && (!b->lent || b->lent + s->wanted <= lendable(b, total));
}

static void dequeue(struct cleaner_share *s)
{
    if (s->queued)
        list_remove(&s->node);
    s->queued = false;
}

// Queues the share unless it is queued, and grants the loan if its turn has come. The caller holds the lock.
static bool borrow(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total, uint64_t bytes,
                   uint64_t now)
{
    if (!s->queued) {
        list_init(&s->node);
        list_push_back(&b->queue, &s->node);
    }
    s->queued = true;
    s->wanted = bytes;
    if (!is_ready(b, s, total))
        return false;
    dequeue(s);
    s->loan = bytes;
    b->lent += bytes;
    b->moved_at = now;
    return true;
}

bool cleaner_budget_begin(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total, uint64_t bytes,
                          uint64_t now)
{
    uint64_t reserve = cleaner_budget_reserve(b, total);
    SL_ASSERT(!s->running && bytes <= cleaner_budget_most(b, total));
    pthread_mutex_lock(&b->lock);
    s->running = bytes <= reserve || borrow(b, s, total, bytes - reserve, now);
    b->running += s->running;
    pthread_mutex_unlock(&b->lock);
    return s->running;
}

void cleaner_budget_end(struct cleaner_budget *b, struct cleaner_share *s, uint64_t now)
{
    pthread_mutex_lock(&b->lock);
    if (s->loan)
        b->moved_at = now;
    b->lent -= s->loan;
    b->running -= s->running;
    pthread_mutex_unlock(&b->lock);
    s->loan = 0;
    s->running = false;
}

uint32_t cleaner_budget_progress(struct cleaner_budget *b, struct cleaner_share *s, uint64_t now)
{
    pthread_mutex_lock(&b->lock);
    if (s->loan || (!b->lent && is_first(b, s)))
        b->moved_at = now;
    uint32_t sharing = b->running + !s->running;
    pthread_mutex_unlock(&b->lock);
    return sharing;
}

enum cleaner_turn cleaner_budget_turn(struct cleaner_budget *b, struct cleaner_share *s, uint64_t total,
                                      uint64_t now)
{
    if (!s->queued)
        return CLEANER_IDLE;
    pthread_mutex_lock(&b->lock);
    bool ready = is_ready(b, s, total), stalled = now > b->moved_at + STALL_NS;
    pthread_mutex_unlock(&b->lock);
    return ready ? CLEANER_READY : stalled ? CLEANER_STALLED : CLEANER_WAITS;
}

void cleaner_budget_leave(struct cleaner_budget *b, struct cleaner_share *s)
{
    pthread_mutex_lock(&b->lock);
    dequeue(s);
    pthread_mutex_unlock(&b->lock);
}
