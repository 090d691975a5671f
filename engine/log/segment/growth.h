// A batch is appended and read as a whole, and may be larger than a shard's pools. A pool then grows, out of one budget for all shards.
//
// A pool for which the budget has no room waits in a queue, first come, first served. While any waits, the others take no further large
// batch, and shrink: that needs only write-back and the end of pins, which wait for nothing here. A pool that is not used shrinks too.
// The first in the queue exceeds the budget if it is almost alone, so any batch fits. It also does if nobody has had a turn
// for GROWTH_PATIENCE_NS, so that holders on a disk that hangs do not stop the large batches of the others.
//
// A budget is for all threads. Its lock is taken only when a pool grows, waits or shrinks. A `struct growth` is for its shard's reactor.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_GROWTH_H
#define SLUICE_ENGINE_LOG_SEGMENT_GROWTH_H

#include "engine/base/pool.h"
#include "engine/io/reactor.h"

#include <pthread.h>

#define GROWTH_PATIENCE_NS (UINT64_C(5) * 1000 * 1000 * 1000)

struct growth;
struct log_env;

struct growth_budget {
    pthread_mutex_t lock;
    uint64_t limit, taken; // bytes
    struct list_node queue;
    uint64_t first_since; // monotonic ns at which the first in the queue became that
    uint32_t waiting;     // the queue's length, which is also read without the lock
};

struct growth_owner {
    void (*changed)(struct growth *g); // growth_usable has changed, or the queue in which it waits has moved
    bool (*evict)(struct growth *g);   // frees a buffer of the pool. False: there is none to free now
    // Before the pool shrinks. False: batches that were admitted still need it. May be NULL.
    bool (*finish)(struct growth *g);
};

enum growth_state {
    GROWTH_OPEN,      // large batches are admitted
    GROWTH_CLOSING,   // only those that have been admitted before
    GROWTH_SHRINKING, // none are
};

struct growth {
    const struct growth_owner *owner;
    struct growth_budget *budget; // NULL: there is no limit
    struct log_env *env;
    struct buf_pool *pool;
    uint64_t base, most; // bytes: the pool's own limit, and what it has addresses to grow by
    uint64_t bytes;      // by which it has grown
    uint64_t wanted;     // bytes; not 0 while it is in the queue
    uint64_t turn_at;    // monotonic ns at which it last grew
    uint64_t used_at;    // and at which it last admitted a batch; 0: none since then
    uint64_t moved_at;   // the first_since that it last saw
    enum growth_state state;
    struct list_node node;
    struct timer check;
};

void growth_budget_init(struct growth_budget *b, uint64_t limit);

// All arguments outlive it.
void growth_init(struct growth *g, const struct growth_owner *owner, struct growth_budget *budget,
                 struct log_env *env, struct buf_pool *pool);
// Leaves the budget, before it is freed. It may be all zeros.
void growth_destroy(struct growth *g);
// Whether a batch may use a pool that has grown by `bytes` now, or by as much as it can. `again`: this batch has been admitted before.
// After false the pool is in the queue, and owner->changed runs at its turn.
bool growth_admit(struct growth *g, uint64_t bytes, bool again);

// The bytes beyond the pool's own limit that are there for new batches.
static inline uint64_t growth_usable(const struct growth *g)
{
    return g->state == GROWTH_OPEN ? g->bytes : 0;
}

#endif
