// Finds the object in the remote store that holds an offset, and caches the objects' indexes. An index is the part of an object's footer
// that reads need: the blocks and the aborted transactions.
//
// tier_locate searches the log's table of objects, and lists the store if that has none for the offset. If the object is still missing,
// that is logged and returned as -ENOENT; a read never skips to the next object (T9).
//
// tier_get_index downloads one footer at a time for each log. If the store fails, the fibers that waited behind that download get the
// same error. Indexes may take a quarter of the shard's memory for remote reads, and the least recently used are dropped first.
#include "engine/log/tier/tier_private.h"

#include <errno.h>

struct index {
    struct list_node of_log, by_use; // in tier.indexes and tier_env.indexes
    struct tier_object of;           // the object that it describes
    struct tier_footer footer;       // without epochs, producers and settings
    uint64_t bytes, used_at;         // its memory, and its last use in ns on the reactor's clock
};

static void index_free(struct tier_env *env, struct index *x)
{
    list_remove(&x->of_log);
    list_remove(&x->by_use);
    env->index_bytes -= x->bytes;
    reactor_count(env->r, METRIC_TIER_CACHE_BYTES, -x->bytes);
    tier_footer_free(&x->footer);
    free(x);
}

void index_drop_all(struct tier *t)
{
    list_foreach_safe(n, &t->indexes)
    {
        index_free(t->env, list_entry(n, struct index, of_log));
    }
}

void index_age(struct tier_env *env, uint64_t unused_since)
{
    list_foreach_safe(n, &env->indexes)
    {
        struct index *x = list_entry(n, struct index, by_use);
        if (x->used_at >= unused_since && env->index_bytes <= env->host->memory_bytes / 4)
            break;
        index_free(env, x);
    }
}

static const struct tier_footer *find_index(struct tier *t, const struct tier_object *o)
{
    list_foreach(n, &t->indexes)
    {
        struct index *x = list_entry(n, struct index, of_log);
        if (x->of.end != o->end || memcmp(x->of.md5, o->md5, sizeof(o->md5)) != 0)
            continue;
        x->used_at = reactor_now(t->env->r);
        list_remove(&x->by_use);
        list_push_back(&t->env->indexes, &x->by_use);
        return &x->footer;
    }
    return NULL;
}

static int load_index(struct tier *t, const struct tier_object *o)
{
    struct tier_env *env = t->env;
    struct tier_footer f;
    int rc = tier_get_footer(t, o, &f);
    if (rc)
        return rc;
    struct index *x = must_calloc(1, sizeof(*x));
    x->of = *o;
    x->footer = (struct tier_footer){.base = f.base,
                                     .end = f.end,
                                     .bytes = f.bytes,
                                     .blocks = f.blocks,
                                     .blocks_n = f.blocks_n,
                                     .aborted = f.aborted,
                                     .aborted_n = f.aborted_n};
    x->bytes = sizeof(*x) + f.blocks_n * sizeof(*f.blocks) + f.aborted_n * sizeof(*f.aborted);
    f.blocks = NULL;
    f.aborted = NULL;
    tier_footer_free(&f);
    env->index_bytes += x->bytes;
    reactor_count(env->r, METRIC_TIER_CACHE_BYTES, x->bytes);
    index_age(env, 0);
    list_push_front(&t->indexes, &x->of_log);
    list_push_back(&env->indexes, &x->by_use);
    return 0;
}

int tier_get_index(struct tier *t, const struct tier_object *o, const struct tier_footer **out)
{
    if ((*out = find_index(t, o)))
        return 0;
    uint32_t failures = t->index_failure.count;
    fiber_lock(&t->indexing);
    int rc = tier_alive(t) ? 0 : -ECANCELED;
    if (!rc && !find_index(t, o)) {
        if (t->index_failure.count != failures)
            rc = t->index_failure.rc;
        else if ((rc = load_index(t, o)) == -EIO || rc == -EACCES)
            t->index_failure = (struct shared_failure){failures + 1, rc};
    }
    fiber_unlock(&t->indexing);
    *out = rc ? NULL : find_index(t, o);
    return rc;
}

static const struct tier_object *find_object(const struct tier *t, int64_t offset)
{
    const struct chain c = tier_chain(t);
    const struct tier_object *o = chain_find(&c, offset);
    uint32_t next = chain_behind(&c, offset);
    return !o && SL_CANARY(TIER_HOLE_SKIPPED) && next < c.n ? &c.objects[next] : o;
}

int tier_locate(struct tier *t, int64_t offset, bool relist, struct tier_object *out)
{
    const struct tier_object *o = relist || tier_awaits_epochs(t) ? NULL : find_object(t, offset);
    if (!o) {
        // Only a full listing restores a lost log start, or lost epochs.
        const struct log *l = t->log;
        bool whole = l->tier->unknown || !t->surveyed || tier_awaits_epochs(t) ||
                     epoch_cache_for_offset(&l->epochs, offset) < 0;
        int rc = tier_list(t, whole ? 0 : offset + 1);
        if (rc)
            return rc;
        o = find_object(t, offset);
    }
    if (offset < log_start_offset(t->log) || offset >= t->log->log_start)
        return -ERANGE;
    if (o) {
        *out = *o;
        return 0;
    }
    if (tier_count_hole(t))
        sl_log(SL_ERROR, "tier",
               "a remote object is missing: put it back, or delete the records up to the next one "
               "(`sluice tier check` names it) partition=%s offset=%lld store=%s",
               t->name, (long long)offset, bucket_name(t->env->host->bucket));
    return -ENOENT;
}
