// See guard_rails.h.
#include "engine/meta/guard_rails.h"

#include "engine/base/log.h"
#include "engine/meta/capacity.h"
#include "engine/meta/node_flags.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdio.h>

#define PROTECTED_KEY   "sluice.protected.topics"
#define PARTITIONS_KEY  "sluice.max.partitions.per.topic"
#define REPLICATION_KEY "sluice.min.replication.factor"

static int16_t refuse(const char *msg)
{
    SL_LOG_EVERY(10000, SL_WARN, "controller", "request refused: %s", msg);
    return KERR_POLICY_VIOLATION;
}

int16_t guard_rails_check_deletion(const struct config *cfg, const char *topic, char *msg, size_t cap)
{
    const struct cfg_list *patterns = cfg_list(cfg, CFG_SLUICE_PROTECTED_TOPICS);
    for (size_t i = 0; i < patterns->count; i++) {
        if (fnmatch(patterns->items[i], topic, 0) != 0)
            continue;
        (void)snprintf(msg, cap, "Topic '%s' cannot be deleted while " PROTECTED_KEY " contains '%s'.", topic,
                       patterns->items[i]);
        return refuse(msg);
    }
    return KERR_NONE;
}

int16_t guard_rails_check_partitions(const struct config *cfg, int64_t count, char *msg, size_t cap)
{
    int64_t most = cfg_int(cfg, CFG_SLUICE_MAX_PARTITIONS_PER_TOPIC);
    if (!most || count <= most)
        return KERR_NONE;
    (void)snprintf(msg, cap, "%" PRId64 " partitions are more than " PARTITIONS_KEY "=%" PRId64 " allows.",
                   count, most);
    return refuse(msg);
}

int16_t guard_rails_check_replication(const struct config *cfg, int64_t factor, char *msg, size_t cap)
{
    int64_t least = cfg_int(cfg, CFG_SLUICE_MIN_REPLICATION_FACTOR);
    if (factor >= least)
        return KERR_NONE;
    (void)snprintf(msg, cap, "Replication factor %" PRId64 " is below " REPLICATION_KEY "=%" PRId64 ".",
                   factor, least);
    return refuse(msg);
}

// ---- gaps ---------------------------------------------------------------------------------------------------------------
// `shared`: it is a dynamic config of all brokers.
static bool has_gap(const struct meta_image *img, const char *key, bool shared, char *msg, size_t cap)
{
    bool has_self = img->controller_id == img->node_id;
    uint32_t controllers = has_self;
    for (const struct meta_broker *b = img->controllers; b < img->controllers + img->controllers_n; b++) {
        if (node_flag_is_set(img, b->id, NODE_FLAG_REMOVED))
            continue;
        controllers++;
        has_self |= b->id == img->node_id;
        if (b->id == img->node_id || capacity_stated(b))
            continue;
        (void)snprintf(msg, cap,
                       "%s is not enforced while controller %d is active, which runs Kafka or an earlier "
                       "release. Upgrade it",
                       key, b->id);
        return true;
    }
    if (!controllers)
        (void)snprintf(msg, cap, "%s may not be enforced: no controller has registered that it does so", key);
    else if (!shared && !has_self)
        (void)snprintf(msg, cap,
                       "%s has no effect on a broker that is not a controller. Set it for all nodes with "
                       "`sluice config set broker default`",
                       key);
    return !controllers || (!shared && !has_self);
}

bool guard_rails_have_gap(const struct meta_image *img, char *msg, size_t cap)
{
    const struct config *cfg = img->config;
    if (!cfg)
        return false;
    const struct {
        enum cfg_key id;
        const char *key;
        bool on;
    } rails[] = {
        {CFG_SLUICE_PROTECTED_TOPICS, PROTECTED_KEY, cfg_list(cfg, CFG_SLUICE_PROTECTED_TOPICS)->count > 0},
        {CFG_SLUICE_MAX_PARTITIONS_PER_TOPIC, PARTITIONS_KEY,
         cfg_int(cfg, CFG_SLUICE_MAX_PARTITIONS_PER_TOPIC) > 0},
        {CFG_SLUICE_MIN_REPLICATION_FACTOR, REPLICATION_KEY,
         cfg_int(cfg, CFG_SLUICE_MIN_REPLICATION_FACTOR) > 1},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(rails); i++)
        if (rails[i].on &&
            has_gap(img, rails[i].key, cfg_value_from(cfg, rails[i].id) == CFG_FROM_CLUSTER, msg, cap))
            return true;
    return false;
}
