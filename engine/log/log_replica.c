// The log of a cluster node also has epochs in which it does not lead, and a high watermark that is kept
// across restarts.
#include "engine/log/log_private.h"

#include "engine/log/log_limits.h"

int log_lead(struct log *l, int32_t epoch)
{
    if (l->env->journal)
        log_settle_start(l);
    int rc = epoch_cache_assign(&l->epochs, epoch, l->appended.offset);
    if (rc >= 0)
        l->leader_epoch = epoch;
    log_limits_count(l);
    return SL_MIN(rc, 0);
}

void log_follow(struct log *l, int32_t epoch)
{
    l->leader_epoch = epoch;
    if (SL_CANARY(EPOCH_BY_FOLLOWER))
        (void)epoch_cache_assign(&l->epochs, epoch, l->appended.offset);
    else
        (void)epoch_cache_truncate_end(&l->epochs, l->appended.offset);
}

void log_follow_start(struct log *l, int64_t offset)
{
    uint64_t sequence;
    log_settle_start(l);
    offset = SL_MIN(offset, l->visible.offset);
    if (offset > l->log_start && l->floor <= l->log_start)
        (void)log_fence_start(l, offset, &sequence);
}

bool log_note_high_watermark(struct log *l)
{
    if (l->noted == l->visible.offset || gate_is_taken(&l->gate) || l->env->failed)
        return true;
    if (!journal_room(l->env->journal, 0))
        return false;
    struct jentry e = log_entry(l, JE_WATERMARK);
    e.last_offset = l->noted = l->visible.offset;
    (void)journal_add(l->env->journal, &e, NULL, 0);
    return true;
}

void log_restore_high_watermark(struct log *l, int64_t offset)
{
    offset = SL_MAX(offset, log_local_start(l));
    if (l->clustered && offset < l->visible.offset)
        l->visible = (struct log_mark){.offset = offset};
    l->noted = l->visible.offset;
}
