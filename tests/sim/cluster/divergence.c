// See divergence.h.
#include "tests/sim/cluster/divergence.h"

int32_t divergence_epoch_at(const struct machine *m, const char *topic, int32_t partition, int64_t offset)
{
    struct log_ends e = inside_ends(m, topic, partition);
    if (offset < e.log_start || offset >= e.appended_end)
        return -1;
    return epoch_cache_for_offset(log_epochs(inside_log(m, topic, partition)), offset);
}

// Logs that agree at an offset agree below it, so it is enough to look for each one's last record in the others.
bool divergence_exists(struct cluster *c, const struct meta_topic *t, int32_t partition)
{
    const struct meta_partition *p = &t->partitions[partition];
    for (uint32_t i = 0; i < p->replicas_n; i++) {
        const struct machine *m = &c->nodes[p->replicas[i] - 1];
        int64_t last = inside_ends(m, t->name, partition).appended_end - 1;
        int32_t own = divergence_epoch_at(m, t->name, partition, last);
        for (uint32_t k = 0; own >= 0 && k < p->replicas_n; k++) {
            int32_t other = divergence_epoch_at(&c->nodes[p->replicas[k] - 1], t->name, partition, last);
            if (other >= 0 && other != own)
                return true;
        }
    }
    return false;
}
