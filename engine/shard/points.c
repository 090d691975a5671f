// The end of a clean stop, with the offset checkpoint files that upstream reads after it.
#include "engine/shard/shard.h"

#include "engine/log/recover/points.h"
#include "engine/log/summary.h"

enum which { ENDS, HIGH_WATERMARKS, LOG_STARTS, FIRST_DIRTY };
static const char *const FILES[] = {RECOVERY_POINTS_FILE, HIGH_WATERMARKS_FILE, LOG_STARTS_FILE,
                                    FIRST_DIRTY_FILE};
struct gather {
    enum which which;
    const struct sl_uuid *skip;
    struct points rows;
};

static int gather_log(void *arg, struct log *l)
{
    struct gather *g = arg;
    struct log_ends e;
    if (g->skip && sl_uuid_eq(log_topic_id(l), g->skip))
        return 0;
    log_get_ends(l, &e);
    const int64_t offsets[] = {e.appended_end, e.high_watermark, e.local_start, log_first_dirty(l)};
    int64_t offset = offsets[g->which];
    if ((g->which == LOG_STARTS || g->which == FIRST_DIRTY) && offset == 0)
        return 0;
    points_set(&g->rows, log_topic(l), log_partition(l), offset);
    return 0;
}

int shards_end_life(struct store *store, struct shard *const *shards, uint32_t n, const struct sl_uuid *skip,
                    int64_t broker_epoch)
{
    int rc = 0;
    for (uint32_t i = 0; i < n && !rc; i++)
        rc = shard_stop_error(shards[i]);
    for (enum which which = ENDS; which <= FIRST_DIRTY && !rc; which++) {
        struct gather g = {.which = which, .skip = skip};
        for (uint32_t i = 0; i < n; i++)
            (void)shard_each_log(shards[i], gather_log, &g);
        rc = points_write(&g.rows, store_dir(store), FILES[which]);
    }
    return rc ? rc : store_end_clean(store, broker_epoch);
}
