// A batch above the limit of a fetch comes whole, so a node's many fetchers could each hold one of any size. They take turns instead,
// first come, first served: from the response's length until its records are written. The others leave theirs in the socket.
//
// The budget is as large as that of the pools (engine/log/segment/growth.h), but apart from it, because a holder waits for those to
// grow. The fetcher limits the time of a turn, so no leader or disk that hangs can keep it.
#include "engine/repl/repl_private.h"

#include "engine/config/memory_plan.h"

enum { KAFKA_RESPONSE_BYTES = 10 << 20 }; // the default of replica.fetch.response.max.bytes

// The key itself says nothing, since it is often raised along with message.max.bytes. An eighth is for the partitions' headers.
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
