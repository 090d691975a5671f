// What a topic with write caching may lose, and when; see cluster.h.
//
// Committed records may be lost only if every member of the ISR and the ELR has crashed or lacks its disk, and one of them has lost its
// power or its files: kills alone lose nothing (S20). And only those may be lost that were
// committed since the topic last was a synced one. The next leader decides how many. history.c checks transactions as ever.
#include "tests/sim/cluster/cluster.h"

#include <inttypes.h>

void caching_see_topic(struct history *h, const struct meta_topic *t)
{
    if (h->cache.configured && !t->config->write_caching)
        h->cache.off_since = h->c->metadata_offset;
    h->cache.configured = t->config->write_caching;
    h->cache.possible |= h->cache.configured;
}

void caching_node_crashed(struct cluster *c, const struct machine *m)
{
    cluster_each_part(h, c)
    {
        h->cache.crashed |= 1u << m->id;
    }
}

void caching_node_harmed(struct cluster *c, const struct machine *m)
{
    cluster_each_part(h, c)
    {
        h->cache.harmed |= h->cache.crashed & 1u << m->id;
    }
}

static void lose_from(struct history *h, int32_t new_epoch, int64_t offset)
{
    run_say(h->c->r, "  %s-%d loses the cached records from %" PRId64 " to %" PRId64, h->topic, h->partition,
            offset, h->committed);
    for (int32_t epoch = 0; epoch < new_epoch; epoch++) {
        int64_t *from = &h->cache.epochs[epoch].lost_from;
        *from = *from ? SL_MIN(*from, offset + 1) : offset + 1;
    }
    for (int64_t at = offset; at < h->told_n; at++)
        h->told[at].is = false;
    h->committed = offset;
    h->retained = h->retained == INT64_MAX ? INT64_MAX : SL_MIN(h->retained, offset);
    h->cache.losses++;
    h->c->r->sum->cache_losses++;
}

void caching_leader_begins(struct history *h, const struct epoch_cache *epochs, const struct log_ends *ends)
{
    int32_t epoch = ends->leader_epoch;
    int64_t start = epochs->e[epochs->count - 1].start_offset, common = start;
    h->cache.epochs[epoch].start = start + 1;
    if (epoch < h->cache.last_led)
        return;
    bool may_lose = h->cache.forfeit && !h->unclean;
    h->cache.last_led = epoch;
    h->cache.forfeit = false;
    int32_t last = epoch_cache_for_offset(epochs, SL_MIN(start, h->committed) - 1);
    if (!may_lose ||
        (start >= h->committed && (last == h->committed_epoch || last < 0 || h->committed_epoch < 0)))
        return;
    for (int32_t later = last + 1; last >= 0 && later < epoch; later++)
        if (h->cache.epochs[later].start)
            common = SL_MIN(common, h->cache.epochs[later].start - 1);
    if (start < h->cache.synced)
        HISTORY_FAIL(
            h, "it ends at %" PRId64 ", though %" PRId64 " records were committed without write caching",
            start, h->cache.synced);
    lose_from(h, epoch, SL_MAX(SL_MIN(common, h->committed), h->cache.synced));
    h->committed_epoch = epoch_cache_for_offset(epochs, h->committed - 1);
}

bool caching_is_lost(const struct history *h, int32_t epoch, int64_t offset)
{
    if (epoch < 0)
        return h->cache.losses > 0;
    return h->cache.epochs[epoch].lost_from && offset >= h->cache.epochs[epoch].lost_from - 1;
}

bool caching_renews(struct history *h, uint32_t *losses, struct batch_options *o)
{
    if (*losses == h->cache.losses)
        return false;
    *losses = h->cache.losses;
    o->producer_epoch++;
    o->base_sequence = 0;
    return true;
}
