// From topic settings to what a log needs.
#include "engine/meta/meta_private.h"

#include "engine/base/canary.h"
#include "engine/config/config_tier.h"
#include "engine/batch/compress.h"
#include "engine/meta/caching.h"
#include "engine/meta/features.h"

#include <string.h>

static bool is_of_tiering(const char *key)
{
    return !strncmp(key, "local.retention.", 16) || !strncmp(key, "remote.", 7);
}

// If the stored value of such a key is not understood, the default in its place could delete records that were to be kept.
static bool limits_deletion(const char *key)
{
    static const char *const keys[] = {"cleanup.policy", "retention.ms", "retention.bytes",
                                       "delete.retention.ms", "min.compaction.lag.ms"};
    for (size_t i = 0; i < SL_ARRAY_LEN(keys); i++)
        if (strcmp(keys[i], key) == 0)
            return true;
    return is_of_tiering(key);
}

void meta_resolve_config(const struct meta *m, const struct meta_config_entry *own, uint32_t n,
                         const char *topic, struct topic_config *out)
{
    char err[256];
    bool unknown_retention = false, unknown_switch = false;
    *out = m->base;
    for (uint32_t i = 0; i < n; i++) {
        struct topic_config probe = *out;
        if (!topic_config_set(&probe, own[i].key, own[i].value, err, sizeof(err))) {
            *out = probe;
            continue;
        }
        sl_log(SL_WARN, "meta", "a setting of topic %s has no effect here: %s", topic, err);
        unknown_retention |= limits_deletion(own[i].key);
        // False would mean that tiering was switched off, which deletes the remote records.
        unknown_switch |= !strcmp(own[i].key, "remote.storage.enable");
    }
    if (unknown_switch)
        out->remote_storage_enable = out->remote_log_copy_disable = true;
    if (meta_topic_is_internal(topic, strlen(topic)) || !strcmp(topic, "__remote_log_metadata"))
        out->remote_storage_enable = false;
    if (unknown_retention) {
        sl_log(SL_WARN, "meta",
               "retention and compaction are suspended until that setting is corrected topic=%s", topic);
        out->cleanup_policy = 0;
        out->local_retention_ms = out->local_retention_bytes = -1;
    }
}

static uint32_t clamp32(int64_t v)
{
    return v < 0 ? 0 : v > UINT32_MAX ? UINT32_MAX : (uint32_t)v;
}

// Upstream's lz4 is the fast one at its default, 9, and the strong one at any other level, which here begins at 3.
static int32_t codec_level(const struct topic_config *c)
{
    switch (c->compression_type) {
    case CFG_COMPRESSION_GZIP:
        return (int32_t)c->gzip_level;
    case CFG_COMPRESSION_LZ4:
        return c->lz4_level == 9 ? COMPRESS_LEVEL_DEFAULT : (int32_t)SL_MAX(c->lz4_level, 3);
    case CFG_COMPRESSION_ZSTD:
        return (int32_t)c->zstd_level;
    default:
        return COMPRESS_LEVEL_DEFAULT;
    }
}

// A partition cannot wait for more replicas than it has (upstream: Partition.effectiveMinIsr).
static uint32_t min_insync(const struct topic_config *c, const struct meta_partition *p)
{
    return SL_MIN(clamp32(c->min_insync_replicas), SL_MAX(p->replicas_n, 1u));
}

// As in Kafka 3.9, message.timestamp.difference.max.ms counts where the key of one direction sets no limit.
static int64_t timestamp_limit(const struct topic_config *c, int64_t own, bool set)
{
    return c->timestamp_difference_max_ms < 0 || (set && own != INT64_MAX) ? own
                                                                           : c->timestamp_difference_max_ms;
}

// Without directories in the metadata, a replica could not report a crash (replica_allow_caching).
// The remote store relies on what was acknowledged: after a crash of all nodes a shorter replica would use archived offsets again.
// So does compaction: a replica that has removed a key's older value would be left with none if the newer one were lost.
static const char *why_cluster_syncs(const struct topic_config *c, int16_t metadata_version)
{
    if (metadata_version < MV_DIRECTORIES)
        return "in a cluster it needs metadata.version 3.7-IV2 or later";
    if (c->remote_storage_enable && !SL_CANARY(TIERED_TOPICS_CACHE))
        return "tiered topics of a cluster are always synced";
    if ((c->cleanup_policy & CFG_CLEANUP_COMPACT) && !SL_CANARY(COMPACTED_TOPICS_CACHE))
        return "compacted topics of a cluster are always synced";
    return NULL;
}

// Groups and transactions rely on what was acknowledged, and so does a topic that asks for an fsync of every record.
// A promotion relies on a mirror's records, and on the gap that it leaves. The schema registry must never issue an id again.
static const char *why_synced(const struct config *cfg, const struct meta_topic *t, int16_t metadata_version)
{
    const struct topic_config *c = t->config;
    if (t->internal && !SL_CANARY(INTERNAL_TOPICS_CACHE))
        return "internal topics are always synced";
    if (c->mirror || c->registry)
        return "mirror topics and the schema registry's are always synced";
    if (c->flush_messages <= 1)
        return "flush.messages=1 turns it off";
    if (c->flush_ms <= 0)
        return "flush.ms=0 turns it off";
    return !t->internal && cfg_clustered(cfg) ? why_cluster_syncs(c, metadata_version) : NULL;
}

// Each replica finds out by itself whether the metadata names its directory.
bool meta_caches_writes(const struct config *cfg, const struct meta_topic *t)
{
    return t->config->write_caching && !why_synced(cfg, t, MV_DIRECTORIES);
}

const char *meta_caching_obstacle(const struct meta_image *img, const struct meta_topic *t)
{
    return why_synced(img->config, t, meta_feature_level(img, "metadata.version"));
}

bool meta_caching_applies(const struct meta_image *img, const struct meta_topic *t)
{
    return t->config->write_caching && !meta_caching_obstacle(img, t);
}

const char *meta_caching_denied(const struct meta_image *img, const struct meta_topic *t)
{
    for (uint32_t i = 0; t->config->write_caching && i < t->configs_n; i++)
        if (!strcmp(t->configs[i].key, topic_key_name(TOPIC_WRITE_CACHING)))
            return meta_caching_obstacle(img, t);
    return NULL;
}

// Kafka's default, the largest value, stands for "not set". Other values count up to a day.
static uint64_t flush_ns(const struct topic_config *c)
{
    const int64_t day_ms = INT64_C(24) * 3600 * 1000;
    const int64_t unset_ms = 200;
    return (uint64_t)(c->flush_ms == INT64_MAX ? unset_ms : SL_MIN(c->flush_ms, day_ms)) * 1000 * 1000;
}

// Without copying, local retention would only ever remove what is in the store already: Kafka applies the total one then.
static int64_t local_retention(const struct topic_config *c, int64_t local, int64_t total)
{
    if (local != -2 && !c->remote_log_copy_disable)
        return local;
    return c->cleanup_policy & CFG_CLEANUP_DELETE ? SL_MAX(total, INT64_C(-1)) : -1;
}

// A broker's default can exceed a topic's local retention. The disk was sized for the retention, so that wins.
static int64_t copy_lag(int64_t lag, int64_t local, int64_t total)
{
    int64_t kept = local == -2 ? total : local;
    return kept >= 0 && (lag < 0 || lag > kept) ? kept : lag;
}

// A broker's default must not stop the coordinators' writes, or their compaction.
static uint32_t max_record_bytes(const struct meta_topic *t)
{
    int64_t limit = t->config->max_record_bytes;
    return t->internal || limit == CFG_RECORD_BYTES_MAX ? 0 : clamp32(limit);
}

// A coordinator that starts or takes over reads its whole log, and the active segment is never compacted. The topics store Kafka's
// default size whether or not anyone chose it, so that size counts only if the broker's key is set too.
static uint32_t segment_bytes(const struct config *cfg, const struct meta_topic *t)
{
    enum { KAFKA_DEFAULT = 100 << 20, QUICK_TO_LOAD = 4 << 20 };
    const struct topic_config *c = t->config;
    if (!t->internal || !(c->cleanup_policy & CFG_CLEANUP_COMPACT) || c->segment_bytes != KAFKA_DEFAULT)
        return clamp32(c->segment_bytes);
    enum cfg_key key = strcmp(t->name, "__consumer_offsets") != 0 ? CFG_TRANSACTION_STATE_LOG_SEGMENT_BYTES
                                                                  : CFG_OFFSETS_TOPIC_SEGMENT_BYTES;
    if (cfg_value_from(cfg, key) != CFG_FROM_DEFAULT)
        return KAFKA_DEFAULT;
    // A batch must fit into a segment.
    return clamp32(SL_MIN(SL_MAX(c->max_message_bytes, (int64_t)QUICK_TO_LOAD), c->segment_bytes));
}

void meta_log_config(const struct config *cfg, const struct meta_topic *t, int32_t partition,
                     struct log_config *out)
{
    const struct topic_config *c = t->config;
    // A broker default may add compaction to a tiered topic. It stays tiered, since the end of tiering deletes records.
    bool tiered = c->remote_storage_enable && cfg_tiers(cfg);
    *out = (struct log_config){
        .segment_bytes = segment_bytes(cfg, t),
        .segment_ms = c->segment_ms,
        .segment_jitter_ms = c->segment_jitter_ms,
        .retention_ms = c->retention_ms,
        .retention_bytes = c->retention_bytes,
        .file_delete_delay_ms = c->file_delete_delay_ms,
        .topic_delete_delay_ms = c->topic_delete_delay_ms,
        .min_cleanable_dirty_ratio = c->min_cleanable_dirty_ratio,
        .min_compaction_lag_ms = c->min_compaction_lag_ms,
        .max_compaction_lag_ms = c->max_compaction_lag_ms,
        .delete_retention_ms = c->delete_retention_ms,
        .index_interval_bytes = clamp32(c->index_interval_bytes),
        .segment_index_bytes = clamp32(c->segment_index_bytes),
        .max_message_bytes = clamp32(c->max_message_bytes),
        .max_record_bytes = max_record_bytes(t),
        .timestamp_before_max_ms = timestamp_limit(c, c->timestamp_before_max_ms, true),
        .timestamp_after_max_ms = timestamp_limit(c, c->timestamp_after_max_ms, c->timestamp_after_set),
        .producer_expiration_ms = c->producer_expiration_ms,
        .min_insync_replicas = min_insync(c, &t->partitions[partition]),
        .flush_ns = meta_caches_writes(cfg, t) ? flush_ns(c) : 0,
        .flush_messages = (uint64_t)c->flush_messages,
        .flush_may_wait = c->flush_ms == INT64_MAX,
        .converts = c->compression_type != CFG_COMPRESSION_PRODUCER,
        .codec = (uint8_t)SL_MAX(c->compression_type, 0),
        .codec_level = codec_level(c),
        .log_append_time = c->timestamp_type == CFG_LOG_APPEND_TIME,
        .deletes = (c->cleanup_policy & CFG_CLEANUP_DELETE) != 0,
        .compacted = (c->cleanup_policy & CFG_CLEANUP_COMPACT) != 0 && !tiered,
        .write_caching = meta_caches_writes(cfg, t),
        .validate_records = !strcmp(cfg_str(cfg, CFG_RECORD_VALIDATION), "full"),
        .mirror = c->mirror,
        .registry = c->registry,
        .give_up = c->give_up,
        .tiered = tiered,
        .was_tiered = !tiered && c->remote_log_delete_on_disable && cfg_tiers(cfg),
        .copy_disabled = c->remote_log_copy_disable,
        .local_retention_ms = local_retention(c, c->local_retention_ms, c->retention_ms),
        .local_retention_bytes = local_retention(c, c->local_retention_bytes, c->retention_bytes),
        .copy_lag_ms = copy_lag(c->remote_copy_lag_ms, c->local_retention_ms, c->retention_ms),
        .copy_lag_bytes = copy_lag(c->remote_copy_lag_bytes, c->local_retention_bytes, c->retention_bytes),
    };
}
