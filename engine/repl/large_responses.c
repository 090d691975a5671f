// Bounds the memory that a node's replica fetchers take for large Fetch responses. A batch above a fetch's size limit comes whole, so each
// of the many fetchers could hold one of any size. Instead they take *turns* in one budget, first come, first served. A turn lasts from
// when the response's length is known until its records are written. A fetcher that waits leaves its response in the socket. A response
// larger than the whole budget gets its turn when no other has one. Any thread may call these functions.
//
// The budget is as large as that for growing the pools (engine/log/segment/growth.h), but separate, because a fetcher waits for the pools
// to grow during its turn. The fetcher limits the time of a turn, so a leader or disk that hangs cannot keep it.
#include "engine/repl/repl_private.h"

#include "engine/config/memory_plan.h"

enum { KAFKA_RESPONSE_BYTES = 10 << 20 }; // the default of replica.fetch.response.max.bytes

// A response is large if it exceeds both Kafka's default and the fetch window of the memory plan, plus an eighth for the partitions'
// headers. The configured replica.fetch.response.max.bytes is no guide, since it is often raised along with message.max.bytes.
void large_responses_init(struct large_responses *all, const struct config *cfg, uint32_t shards)
{
    const struct memory_plan plan = memory_plan_of(cfg);
    uint32_t records = SL_MAX(memory_plan_fetch_window(&plan, shards, 1), (uint32_t)KAFKA_RESPONSE_BYTES);
    *all = (struct large_responses){.lock = PTHREAD_MUTEX_INITIALIZER,
                                    .limit = memory_plan_large_batches(&plan),
                                    .ordinary = records + records / 8};
    list_init(&all->queue);
}

bool large_turn_take(struct large_responses *all, struct large_turn *t, uint32_t bytes)
{
    pthread_mutex_lock(&all->lock);
    if (!list_linked(&t->node))
        list_push_back(&all->queue, &t->node);
    bool takes = list_first(&all->queue) == &t->node && (!all->taken || all->taken + bytes <= all->limit);
    if (takes) {
        list_remove(&t->node);
        all->taken += bytes;
        t->bytes = bytes;
    }
    pthread_mutex_unlock(&all->lock);
    return takes;
}

void large_turn_end(struct large_responses *all, struct large_turn *t)
{
    pthread_mutex_lock(&all->lock);
    list_remove(&t->node);
    all->taken -= t->bytes;
    t->bytes = 0;
    pthread_mutex_unlock(&all->lock);
}
