// Checks whether a broker may hold a replica of a topic. A tiered topic needs a broker with a remote store, and a mirror or schema
// registry topic one with conditional appends (AppendAt). The topic's settings give these needs as bits, which are compared with the
// features in the broker's registration. replica_needs_met names the first broker that lacks one, for the client's error message. See
// replica_needs.h.
#include "engine/meta/replica_needs.h"

#include "engine/base/canary.h"

#include <stdio.h>
#include <string.h>

unsigned replica_needs(const struct topic_config *c)
{
    return (c->remote_storage_enable ? NEEDS_TIER : 0u) |
           ((c->mirror || c->registry) && !SL_CANARY(MIRROR_ANY_REPLICA) ? NEEDS_APPEND_AT : 0u);
}

int16_t meta_broker_feature_version(const struct meta_broker *b, const char *name)
{
    for (uint32_t i = 0; b && i < b->features_n; i++)
        if (!strcmp(b->features[i].name, name))
            return b->features[i].max;
    return 0;
}

bool meta_broker_has_feature(const struct meta_broker *b, const char *name)
{
    return meta_broker_feature_version(b, name) >= 1;
}

unsigned meta_broker_lacks(const struct meta_broker *b, unsigned needs)
{
    if ((needs & NEEDS_TIER) && meta_broker_has_feature(b, META_FEATURE_TIER))
        needs &= ~(unsigned)NEEDS_TIER;
    if ((needs & NEEDS_APPEND_AT) && meta_broker_has_feature(b, META_FEATURE_MIRROR))
        needs &= ~(unsigned)NEEDS_APPEND_AT;
    return needs;
}

bool replica_needs_met(const struct meta_image *img, unsigned needs, const int32_t *ids, uint32_t n,
                       char *msg, size_t cap)
{
    for (uint32_t i = 0; i < n && img->clustered && !SL_CANARY(TIER_MOVE_UNCHECKED); i++) {
        unsigned lacks = meta_broker_lacks(meta_find_broker(img, ids[i]), needs);
        if (!lacks)
            continue;
        snprintf(msg, cap, "Broker %d cannot hold a replica of a %s", ids[i],
                 lacks & NEEDS_TIER
                     ? "tiered topic. It must run Sluice with remote.log.storage.system.enable=true and "
                       "sluice.tier.url."
                     : "mirror or schema registry topic. It must run Sluice.");
        return false;
    }
    return true;
}
