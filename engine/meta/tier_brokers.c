// See tier_brokers.h.
#include "engine/meta/tier_brokers.h"

#include "engine/base/canary.h"

#include <stdio.h>
#include <string.h>

bool meta_broker_tiers(const struct meta_broker *b)
{
    for (uint32_t i = 0; b && i < b->features_n; i++)
        if (!strcmp(b->features[i].name, META_FEATURE_TIER))
            return b->features[i].max >= 1;
    return false;
}

bool tier_brokers_allow(const struct meta_image *img, const int32_t *ids, uint32_t n, char *msg, size_t cap)
{
    for (uint32_t i = 0; i < n && img->clustered && !SL_CANARY(TIER_MOVE_UNCHECKED); i++)
        if (!meta_broker_tiers(meta_find_broker(img, ids[i]))) {
            snprintf(msg, cap,
                     "Broker %d cannot hold a replica of a tiered topic. It must run Sluice with "
                     "remote.log.storage.system.enable=true and sluice.tier.url.",
                     ids[i]);
            return false;
        }
    return true;
}
