// A batch is appended and read as a whole, and may be larger than a shard's memory pools. A pool then grows for a while, its *turn*, out of
// one budget for all shards.
//
// A pool for which the budget has no room waits in a queue, first come, first served. While any pool waits, the others take no further
// large batch, and shrink. That cannot deadlock: shrinking needs only write-back and the sending of responses, which wait for nothing here.
// A pool that is not used shrinks too. The first pool in the queue exceeds the budget if the others have almost nothing, so that any batch
// fits. It also does so if nobody has had a turn for GROWTH_PATIENCE_NS, so that a disk that hangs does not stop the large batches of the
// other disks.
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
    uint64_t limit, taken;  // bytes that all pools together may grow by, and have grown by
    struct list_node queue; // struct growth: the pools that wait
    uint64_t first_since;   // monotonic ns at which the queue last moved, or stopped being empty
    uint32_t waiting;       // the queue's length, which is also read without the lock
};

// The callbacks of the pool's user.
struct growth_owner {
    // Called when growth_usable has changed, or the queue in which the pool waits has moved.
    void (*changed)(struct growth *g);
    // Frees one buffer of the pool. Returns false if there is none to free now.
    bool (*evict)(struct growth *g);
    // Called before the pool shrinks. Returns false while batches that were admitted still need the memory. May be NULL.
    bool (*finish)(struct growth *g);
};

enum growth_state {
    GROWTH_OPEN,      // large batches are admitted
    GROWTH_CLOSING,   // only batches that were admitted before are admitted again
    GROWTH_SHRINKING, // no large batch is admitted, and the pool returns its memory
};

// The growth of one pool.
struct growth {
    const struct growth_owner *owner;
    struct growth_budget *budget; // NULL: there is no limit
    struct log_env *env;
    struct buf_pool *pool;
    uint64_t base, most; // bytes: the pool's own limit; the most that its address space lets it grow by
    uint64_t bytes;      // by how much the pool has grown
    uint64_t wanted;     // bytes of growth that it waits for; 0: it is not in the queue
    uint64_t turn_at;    // monotonic ns at which it last grew
    uint64_t used_at;    // monotonic ns at which it last admitted a batch; 0: none in this turn
    uint64_t moved_at;   // the budget's first_since as last seen, to notice that the queue has moved
    enum growth_state state;
    struct list_node node; // on growth_budget.queue
    struct timer check;    // runs while the pool has grown or waits
};

void growth_budget_init(struct growth_budget *b, uint64_t limit);

// All arguments must outlive `g`.
void growth_init(struct growth *g, const struct growth_owner *owner, struct growth_budget *budget,
                 struct log_env *env, struct buf_pool *pool);
// Leaves the queue and returns all bytes to the budget. Call it before `g` is freed. `g` may be all zeros.
void growth_destroy(struct growth *g);
// Whether a batch that needs `bytes` beyond the pool's own limit may go ahead now; `bytes` is capped at g->most. The pool grows if it can.
// `again` says that this batch has been admitted before. After false the pool is in the queue, and owner->changed runs at its turn.
bool growth_admit(struct growth *g, uint64_t bytes, bool again);

// Returns the bytes beyond the pool's own limit that new batches may use.
static inline uint64_t growth_usable(const struct growth *g)
{
    return g->state == GROWTH_OPEN ? g->bytes : 0;
}

#endif
