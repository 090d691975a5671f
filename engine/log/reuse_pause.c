// Pauses a log's reuse of deleted segment files, so that records which an operator purges by lowering the retention do not linger in a
// kept file (reuse_pause.h). The only state is log.reuse_paused_until, in monotonic ns. A lowered retention pauses for
// sluice.segment.reuse.ms. Startup, which does not know the earlier retention, pauses until the log's first removal of segments.
#include "engine/log/reuse_pause.h"

#include "engine/log/log_private.h"

static const uint64_t UNTIL_REMOVAL = UINT64_MAX;

bool reuse_is_paused(const struct log *l)
{
    return reactor_now(l->env->r) < l->reuse_paused_until;
}

void reuse_pause(struct log *l)
{
    l->reuse_paused_until = reactor_now(l->env->r) + l->env->reuse.cfg.ns;
    reuse_drop(l, l->dir);
}

// Compares two retention limits. A negative value means unlimited.
static bool is_lower(int64_t next, int64_t limit)
{
    return next >= 0 && (limit < 0 || next < limit);
}

// This pause outlasts the next removal, because a purge may take several retention checks. Local retention is ignored: it deletes no
// record from the topic. Provisional settings are the placeholders from before the topic's own are known, so replacing them is no purge.
void reuse_pause_if_lowered(struct log *l, const struct log_config *next)
{
    const struct log_config *c = &l->cfg;
    bool lowers = !c->deletes || is_lower(next->retention_ms, c->retention_ms) ||
                  is_lower(next->retention_bytes, c->retention_bytes);
    if (next->deletes && lowers && !c->provisional && (log_size_bytes(l) || !list_empty(&l->old_files)))
        reuse_pause(l);
}

void reuse_pause_after_start(struct log *l)
{
    if (log_size_bytes(l))
        l->reuse_paused_until = UNTIL_REMOVAL;
}

void reuse_note_removal(struct log *l)
{
    if (l->reuse_paused_until == UNTIL_REMOVAL && !l->cfg.provisional)
        l->reuse_paused_until = 0;
}
