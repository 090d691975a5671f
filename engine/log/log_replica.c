// The parts of a log that only a replica in a cluster needs. None of these functions suspends; their contracts are in log.h.
// - Roles: a leader records its new epoch at the log end, and a follower keeps only the epochs of which it has batches.
// - The log start: a follower follows its leader's, up to its own high watermark. The new start first goes into the journal as a *fence*,
//   and takes effect in a later call, when that entry is durable (log_fence.c).
// - The high watermark: it is written to the journal when it has moved, and restored at startup. If the journal has no room, the caller
//   tries again later.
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
    // Only one fence is under way at a time: l->floor is above the log start until the last fence has taken effect.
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
