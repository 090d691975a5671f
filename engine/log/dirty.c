// Keeps the counts of *dirty* bytes, which are in memory and in the journal but not yet in a segment file, for each log and for the
// shard. A log joins the shard's `dirty` queue with its first dirty byte, and leaves it with its last. It also joins the `ripe` queue
// once waiting would not make its write cheaper. The shard's write-back takes logs from both. There is no I/O here; the contracts are in
// dirty.h.
#include "engine/log/dirty.h"

#include "engine/log/log_private.h"

void dirty_init(struct dirty *d)
{
    list_init(&d->node);
    list_init(&d->ripe_node);
}

// Puts the log at the end of the dirty queue, with the present as its age, and takes it off the ripe queue.
static void queue_last(struct log *l)
{
    const struct journal *j = l->env->journal;
    l->dirty.age = (struct dirty_age){.ns = reactor_now(l->env->r),
                                      .journal_bytes = j ? journal_get_stats(j)->bytes : 0,
                                      .sequence = j ? journal_durable_sequence(j) : 0};
    list_remove(&l->dirty.node);
    list_remove(&l->dirty.ripe_node);
    list_push_back(&l->env->dirty, &l->dirty.node);
}

void log_mark_dirty(struct log *l, uint32_t bytes, uint64_t sequence)
{
    if (!l->dirty.bytes) {
        l->dirty.written_through = sequence - 1;
        l->env->dirty_logs++;
        queue_last(l);
    }
    l->env->dirty_bytes += bytes;
    l->dirty.bytes += bytes;
    reactor_count(l->env->r, METRIC_DIRTY_BYTES, bytes);
}

void log_mark_written(struct log *l, uint64_t bytes)
{
    if (!bytes)
        return;
    SL_ASSERT(l->env->dirty_bytes >= l->dirty.bytes && l->dirty.bytes >= bytes);
    l->env->dirty_bytes -= bytes;
    l->dirty.bytes -= bytes;
    reactor_count(l->env->r, METRIC_DIRTY_BYTES, -bytes);
    if (l->dirty.bytes)
        return;
    l->env->dirty_logs--;
    list_remove(&l->dirty.node);
    list_remove(&l->dirty.ripe_node);
}

void log_dirty_later(struct log *l)
{
    if (l->dirty.bytes)
        queue_last(l);
}

void log_check_ripe(struct log *l)
{
    const struct segment *s = l->durable.seg;
    if (!l->dirty.bytes || s->writing || list_linked(&l->dirty.ripe_node))
        return;
    // s->cov lists the ranges that direct writes cover. The gap is the unwritten bytes before the first of them.
    bool gap = s->cov_n && s->flushed < s->cov[0].from && s->cov[0].from <= l->durable.pos;
    if (gap || (!s->cov_n && l->durable.pos >= s->flushed + DIRTY_RIPE_BYTES))
        list_push_back(&l->env->ripe, &l->dirty.ripe_node);
}

struct log *log_env_oldest(const struct log_env *env)
{
    list_foreach(n, &env->dirty)
    {
        struct log *l = list_entry(n, struct log, dirty.node);
        if (!l->io_lock.held && !gate_is_closed(&l->gate))
            return l;
    }
    return NULL;
}

struct log *log_env_ripest(const struct log_env *env)
{
    list_foreach(n, &env->ripe)
    {
        struct log *l = list_entry(n, struct log, dirty.ripe_node);
        if (!l->io_lock.held && !gate_is_closed(&l->gate))
            return l;
    }
    return NULL;
}

const struct dirty_age *log_dirty_age(const struct log *l)
{
    return &l->dirty.age;
}

uint64_t log_unwritten_bytes(const struct log *l)
{
    const struct segment *s = log_active(l);
    uint64_t direct = 0;
    for (uint32_t i = 0; s && i < s->cov_n; i++)
        direct += s->cov[i].to - SL_MAX(s->cov[i].from, SL_MIN(s->flushed, s->cov[i].to));
    return l->dirty.bytes - SL_MIN(direct, l->dirty.bytes);
}
