// Sets the start offset of a recovered log; log_start.h lists the places that store one. The journal's start has been applied by the
// replay. log_choose_start raises it to that of log-start-offset-checkpoint, or of sluice.sizes if the partition was moved by hand, and
// removes the segments below; only that removal can fail.
//
// It then decides whether the start is *inferred*, which means that only the first local segment suggests it. In a tiered topic earlier
// records may then be in the remote store, so the start needs the store's confirmation. In doubt a start counts as inferred.
#include "engine/log/recover/log_start.h"

#include "engine/log/recover/recover.h"
#include "engine/log/recover/sizes.h"

// Returns the log start that the last clean shutdown noted, if the log was moved by hand and nobody has written it since. Otherwise -1.
static int64_t start_before_move(struct log *l, const struct start_points *p, const struct store_log *sl)
{
    bool is_journalled =
        sl && !sl->deleted && (store_log_has_entries(sl) || (sl->has_checkpoint && sl->ckpt.end_offset > 0));
    if (!p->sizes || is_journalled || store_lost_journal(l->env->store))
        return -1;
    return log_sizes_moved_start(p->sizes, l, &p->dir);
}

// Returns whether leader-epoch-checkpoint begins at the log start. That is the only way in which Kafka records a start at a segment's
// base. The file is read again, because epochs that recovery has rebuilt in memory would look the same.
static bool epochs_record_start(const struct log *l)
{
    struct epoch_cache stored = {0};
    bool records =
        !recover_read_epochs(l->dir, &stored) && stored.count && stored.e[0].start_offset == l->log_start;
    epoch_cache_destroy(&stored);
    return records;
}

// `recorded` is the highest start that the journal or a file has, and `moved` the result of start_before_move.
static bool is_inferred(const struct log *l, const struct start_points *p, int64_t recorded, int64_t moved)
{
    const struct tier_file file = l->tier ? l->tier->file : (struct tier_file){0};
    if (file.remote || file.log_start >= l->log_start)
        return false;
    if (!l->tier && store_is_tiered(l->env->store)) // what this directory records may be a local start
        return true;
    bool is_recorded = recorded >= l->log_start || (moved < 0 && epochs_record_start(l));
    bool is_inside_segment =
        l->segments_n && l->segments[0]->base_offset < l->log_start; // the files imply no such start
    bool is_listed = (p->inferred_unreadable && !is_inside_segment) ||
                     (p->inferred && points_find(p->inferred, l->topic, l->partition) == l->log_start);
    // The list of inferred starts may not have been written, on a full disk. But a recorded log start trims the leader epochs, so an
    // epoch below the start shows that the start was inferred.
    bool has_earlier_epochs = l->epochs.count && l->epochs.e[0].start_offset < l->log_start;
    return (!is_recorded || is_listed || has_earlier_epochs) && !SL_CANARY(TIER_START_GUESSED);
}

int log_choose_start(struct log *l, const struct start_points *p)
{
    const struct store_log *sl = store_find_log(l->env->store, &l->topic_id, l->partition);
    int64_t journal = sl && !sl->deleted ? store_log_start(sl) : -1; // the replay has applied it
    int64_t checkpoint = points_find(&p->starts, l->topic, l->partition), moved = start_before_move(l, p, sl);
    if (moved > SL_MAX(l->log_start, checkpoint)) {
        if (l->visible.offset < moved) // the move has left the high watermark behind too
            l->visible = (struct log_mark){.offset = l->noted = moved};
        sl_log(SL_INFO, "log",
               "partition was moved by hand, and keeps its log start partition=%s-%d offset=%lld", l->topic,
               l->partition, (long long)moved);
    }
    int64_t by_files = SL_MAX(checkpoint, moved);
    int rc = log_start_at(l, by_files);
    l->start_inferred = is_inferred(l, p, SL_MAX(journal, by_files), moved);
    if (l->tier && !l->start_inferred)
        log_trim_epochs(l);
    return rc;
}

bool log_start_is_inferred(const struct log *l)
{
    return l->start_inferred || (l->tier && l->tier->unknown);
}

void log_note_inferred_start(struct points *inferred, const struct log *l)
{
    if (log_start_is_inferred(l))
        points_set(inferred, l->topic, l->partition, l->log_start);
    else
        (void)points_lower(inferred, l->topic, l->partition, -1);
}

int64_t log_choose_remote_start(const struct log *l, int64_t remote)
{
    SL_ASSERT(l->tier->unknown);
    return SL_MAX(l->tier->file.log_start, SL_MIN(remote, l->log_start));
}
