// See reuse_pause.h.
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

// A negative limit is none.
static bool is_lower(int64_t next, int64_t limit)
{
    return next >= 0 && (limit < 0 || next < limit);
}

// A purge may take several retention checks. Local retention deletes no record.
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
