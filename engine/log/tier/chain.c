// Searches a partition's listed objects, which are sorted by END, for those that one replica may use. An object *fits* if the replica's
// log has the object's leader epoch at the object's last offset. Each search finds its starting point by bisection, and walks on from
// there, because objects may overlap. chain.h has the contracts.
#include "engine/log/tier/chain.h"

#include "engine/base/canary.h"
#include "engine/base/sort.h"

int32_t chain_epoch_at(const struct epoch_cache *epochs, int64_t offset)
{
    uint32_t low = SL_LOWER_BOUND(uint32_t, i, epochs->count, epochs->e[i].start_offset <= offset);
    return low ? epochs->e[low - 1].epoch : 0;
}

bool chain_fits(const struct chain *c, const struct tier_object *o)
{
    return o->end <= c->end &&
           (chain_epoch_at(c->epochs, o->end - 1) == o->epoch || SL_CANARY(TIER_FIT_BY_OFFSET));
}

uint32_t chain_behind(const struct chain *c, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, c->n, c->objects[i].end <= offset);
}

const struct tier_object *chain_find(const struct chain *c, int64_t offset)
{
    for (uint32_t i = chain_behind(c, offset); i < c->n; i++)
        if (c->objects[i].base <= offset && chain_fits(c, &c->objects[i]))
            return &c->objects[i];
    return NULL;
}

int64_t chain_end(const struct chain *c, int64_t from, int64_t limit)
{
    for (uint32_t i = chain_behind(c, from); i < c->n && c->objects[i].end <= limit; i++)
        if (c->objects[i].base <= from && chain_fits(c, &c->objects[i]))
            from = c->objects[i].end;
    return from;
}

// A mark, the object that announces an expiry, covers only epochs up to its own. After an unclean election a later epoch may have used
// the offsets below the mark again, and those records stay.
int64_t chain_expired(const struct epoch_cache *epochs, const struct tier_mark *m)
{
    for (uint32_t i = 0; i < epochs->count && !SL_CANARY(TIER_MARK_NO_EPOCH); i++)
        if (epochs->e[i].epoch > m->epoch)
            return SL_MIN(m->offset, epochs->e[i].start_offset);
    return m->offset;
}
