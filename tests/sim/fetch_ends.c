// See fetch_ends.h.
#include "tests/sim/fetch_ends.h"

#include <inttypes.h>

#include "engine/shard/replication/replica.h"
#include "net/fetch/fetch_observer.h"

static struct run *run;

// A truncation lowers both offsets. It comes with a new epoch, unless the replica has not caught up with that yet.
static void check(const struct log *l, const struct shard_fetch_part *p, const struct fetch_observed *began,
                  const struct log_ends *now)
{
    if (p->error || p->diverging || began->leader_epoch != now->leader_epoch ||
        began->high_watermark > now->high_watermark || began->last_stable > now->last_stable)
        return;
    if (p->high_watermark < began->high_watermark || p->last_stable < began->last_stable)
        run_fail(run,
                 "%s-%d: a fetch response has the high watermark %" PRId64
                 " and the last stable offset %" PRId64 ", but its request began at %" PRId64 " and %" PRId64,
                 log_topic(l), p->partition, p->high_watermark, p->last_stable, began->high_watermark,
                 began->last_stable);
}

static void observe(struct reactor *shard, enum fetch_moment moment, const struct shard_fetch *f,
                    struct fetch_observed *notes)
{
    for (uint32_t i = 0; shard_on(shard) && i < f->n; i++) {
        const struct log *l = replica_find_log(shard_on(shard), &f->parts[i].topic_id, f->parts[i].partition);
        struct log_ends e;
        if (!l)
            continue;
        log_get_ends(l, &e);
        if (moment == FETCH_BEGINS)
            notes[i] = (struct fetch_observed){e.high_watermark, e.last_stable, e.leader_epoch};
        else
            check(l, &f->parts[i], &notes[i], &e);
    }
}

void fetch_ends_watch(struct run *r)
{
    run = r;
    fetch_observer = observe;
}
