// The broker gives tiered logs (engine/log/tier_host.h) their store, and their metadata.
#include "tools/broker/broker_private.h"

#include "engine/base/path_sizes.h"
#include "engine/config/config_tier.h"
#include "engine/bucket/bucket.h"
#include "engine/log/format/tier_footer.h"
#include "engine/log/recover/log_start.h"
#include "engine/log/tier_holds.h"
#include "engine/meta/node/node.h"
#include "engine/meta/tier/binding.h"
#include "engine/meta/replica_needs.h"
#include "engine/meta/tier/keeper.h"

#include <errno.h>
#include <stdio.h>

static bool facts(struct reactor *r, const struct log *l, struct tier_facts *out, struct sbuf *settings)
{
    const struct meta_image *img = meta_image_get(r);
    const struct meta_topic *t = img ? meta_find_topic_id(img, log_topic_id(l)) : NULL;
    if (!t || (uint32_t)log_partition(l) >= t->partitions_n)
        return false;
    const struct meta_partition *p = &t->partitions[log_partition(l)];
    *out = (struct tier_facts){.partitions = (int32_t)t->partitions_n,
                               .leader_epoch = p->leader_epoch,
                               .leads = p->leader == img->node_id,
                               .all_tier = true};
    for (uint32_t i = 0; i < p->replicas_n; i++) {
        const struct meta_broker *b = meta_find_broker(img, p->replicas[i]);
        out->all_tier &= p->replicas[i] == img->node_id || (b && meta_broker_tiers(b));
    }
    for (uint32_t i = 0; settings && i < t->configs_n; i++) {
        (void)sbuf_append(settings, t->configs[i].key, strlen(t->configs[i].key) + 1);
        (void)sbuf_append(settings, t->configs[i].value, strlen(t->configs[i].value) + 1);
    }
    return true;
}

// A standalone broker's logs have their settings before the change is acknowledged.
static bool await_present(struct tier_host *h, struct reactor *r)
{
    return !reactor_group_stopping(reactor_get_group(r)) && (!h->clustered || node_present_wait(r));
}

static uint64_t rate(struct reactor *r, enum tier_direction d)
{
    const struct meta_image *img = meta_image_get(r);
    if (!img)
        return 0;
    int64_t bytes = d == TIER_UP ? cfg_int(img->config, CFG_REMOTE_LOG_MANAGER_COPY_MAX_BYTES_PER_SECOND)
                                 : cfg_int(img->config, CFG_REMOTE_LOG_MANAGER_FETCH_MAX_BYTES_PER_SECOND);
    return bytes == INT64_MAX ? 0 : (uint64_t)bytes;
}

void broker_set_bucket(struct broker *b, struct bucket *bucket)
{
    b->lent_bucket = bucket;
}

void broker_set_tier_block_bytes(struct broker *b, uint32_t bytes)
{
    b->tier.block_bytes = bytes;
}

void broker_set_tier_gap(struct broker *b, int32_t offsets)
{
    b->tier.gap = offsets;
}

static bool all_dirs_up(const struct broker *b)
{
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (!dir_up(&b->dirs[i]))
            return false;
    return true;
}

static void find_embedded(const struct broker *b, char path[SL_PATH_BYTES])
{
    int found = tier_own_find(b->cfg, TIER_EMBEDDED, path);
    tier_embedded_find(b->cfg, path);
    if (found > 1)
        sl_log(SL_WARN, "tier", "%d log directories have a " TIER_EMBEDDED ", and only %s is used", found,
               path);
}

static int open_store(struct broker *b)
{
    char path[SL_PATH_BYTES], err[600];
    int rc = tier_own_find(b->cfg, TIER_RESTORED, path);
    if (rc < 0 && all_dirs_up(b))
        return boot_fail(b, rc, "cannot look for %s: %s", path, strerror(-rc));
    b->tier.restored = rc > 0;
    b->tier.read_only = b->tier.restored || cfg_bool(b->cfg, CFG_SLUICE_TIER_READ_ONLY);
    b->tier.bucket = b->lent_bucket;
    if (!*cfg_str(b->cfg, CFG_SLUICE_TIER_URL))
        find_embedded(b, path);
    rc = b->lent_bucket ? 0 : bucket_open(b->cfg, path, &b->tier.bucket, err, sizeof(err));
    if (rc)
        return boot_fail(b, rc, "%s", err);
    b->tier.holds = tier_holds_create();
    sl_log(SL_INFO, "tier", "tiered storage is on store=%s read_only=%s", bucket_name(b->tier.bucket),
           b->tier.read_only ? "true" : "false");
    return 0;
}

int tier_host_make(struct broker *b, const char *cluster_id)
{
    struct tier_host *h = &b->tier;
    snprintf(h->cluster_id, sizeof(h->cluster_id), "%s", cluster_id);
    h->clustered = cfg_clustered(b->cfg);
    h->embedded = !*cfg_str(b->cfg, CFG_SLUICE_TIER_URL);
    h->block_bytes = h->block_bytes ? h->block_bytes : TIER_BLOCK_BYTES;
    h->gap = h->gap ? h->gap : TIER_GAP;
    h->interval_ns =
        (uint64_t)SL_MIN(cfg_int(b->cfg, CFG_REMOTE_LOG_MANAGER_TASK_INTERVAL_MS), (int64_t)INT32_MAX) *
        1000000;
    h->facts = facts;
    h->await_present = await_present;
    h->rate = rate;
    return cfg_tiers(b->cfg) ? open_store(b) : 0;
}

static bool has_tiered_dir(struct broker *b)
{
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (dir_up(&b->dirs[i]) && store_is_tiered(b->dirs[i].store))
            return true;
    return false;
}

// A recall cannot come first: it needs the settings too, and a clean shutdown after the start that is refused.
#define TURN_IT_ON                                                                                           \
    "set remote.log.storage.system.enable=true and sluice.tier.url as they were. To do without the store, "  \
    "then follow \"Going back to Kafka\" in TIERED.md"

static int check_log(void *arg, struct log *l)
{
    struct broker *b = arg;
    struct log_ends e;
    log_get_ends(l, &e);
    if (b->tier.bucket && (e.log_start != e.local_start || log_start_is_inferred(l)))
        tier_keeper_expect(b->meta, l, has_tiered_dir(b));
    if (b->tier.bucket || e.log_start == e.local_start)
        return 0;
    return boot_fail(b, -EINVAL,
                     "offsets %lld to %lld of %s-%d exist only in the remote store, and tiered storage is "
                     "off: " TURN_IT_ON,
                     (long long)e.log_start, (long long)e.local_start - 1, log_topic(l), log_partition(l));
}

// The logs of a restored broker are empty until it has listed the store. Without one they would begin at offset 0.
static int check_restored(struct broker *b)
{
    const struct meta_image *img = meta_boot_image(b->meta);
    for (uint32_t i = 0; i < img->topics_n && store_is_tiered(b->dirs[b->meta_dir].store); i++)
        if (img->topics[i]->config->remote_storage_enable)
            return boot_fail(
                b, -EINVAL,
                "topic %s has records in the remote store, and tiered storage is off: " TURN_IT_ON,
                img->topics[i]->name);
    return 0;
}

int tier_check_logs(struct broker *b)
{
    int rc = 0;
    if (b->tier.bucket)
        tier_keeper_create(b->meta, &b->tier);
    for (uint32_t k = 0; k < b->dirs_n; k++)
        for (uint32_t i = 0; dir_up(&b->dirs[k]) && i < b->dirs[k].shards_n && !rc; i++)
            rc = shard_each_log(b->dirs[k].shards[i], check_log, b);
    return rc || b->tier.bucket ? rc : check_restored(b);
}

void tier_host_destroy(struct broker *b)
{
    tier_holds_destroy(b->tier.holds);
    if (!b->lent_bucket)
        bucket_close(b->tier.bucket);
}
