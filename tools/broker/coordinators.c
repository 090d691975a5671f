// What coordinators see of the metadata image (engine/coord/runtime/topics.h).
#include "tools/broker/broker_private.h"

#include "engine/base/canary.h"
#include "engine/meta/previous_image.h"

static bool fill(const struct meta_image *img, const struct meta_topic *t, struct coord_topic *out)
{
    if (!t)
        return false;
    *out =
        (struct coord_topic){.id = t->id,
                             .name = t->name,
                             .name_len = t->name_len,
                             .partitions = (int32_t)t->partitions_n,
                             .max_message_bytes = (uint32_t)t->config->max_message_bytes,
                             .caches_writes = t->config->write_caching && meta_caches_writes(img->config, t)};
    return true;
}

// A suspension changes what `leads` says, without an image.
static uint64_t version(struct reactor *r)
{
    const struct meta_image *img = meta_image_get(r);
    const struct health *h = health_on(r);
    return img ? img->version + (h ? h->version : 0) : 0;
}

static bool by_name(struct reactor *r, const char *name, size_t len, struct coord_topic *out)
{
    const struct meta_image *img = meta_image_get(r);
    return img && fill(img, meta_find_topic(img, name, len), out);
}

static bool by_id(struct reactor *r, const struct sl_uuid *id, struct coord_topic *out)
{
    const struct meta_image *img = meta_image_get(r);
    return img && fill(img, meta_find_topic_id(img, id), out);
}

static bool at(struct reactor *r, uint32_t i, struct coord_topic *out)
{
    const struct meta_image *img = meta_image_get(r);
    return img && i < img->topics_n && fill(img, img->topics[i], out);
}

static bool may_describe(struct reactor *r, const struct acl_who *who, const struct coord_topic *t)
{
    const struct acl_set *acls = meta_image_get(r)->acls;
    return acls && acl_may(acls, who, ACL_DESCRIBE, ACL_TOPIC,
                           (struct acl_text){t->name, (int32_t)t->name_len}, NULL);
}

static bool leads(struct reactor *r, const struct sl_uuid *id, int32_t partition)
{
    const struct meta_image *img = meta_image_get(r);
    const struct meta_topic *t = img ? meta_find_topic_id(img, id) : NULL;
    return t && partition >= 0 && (uint32_t)partition < t->partitions_n &&
           meta_role_of(&t->partitions[partition], img->node_id) == META_LEADER &&
           (!img->clustered || img->broker_epoch >= 0) &&
           (!health_suspended(health_on(r)) || SL_CANARY(SUSPENDED_COORDINATES));
}

static int32_t leader_epoch(struct reactor *r, const struct sl_uuid *id, int32_t partition)
{
    const struct meta_image *img = meta_image_get(r);
    const struct meta_topic *t = img ? meta_find_topic_id(img, id) : NULL;
    bool there = t && partition >= 0 && (uint32_t)partition < t->partitions_n;
    return there ? t->partitions[partition].leader_epoch : -1;
}

static int32_t leader(struct reactor *r, const struct sl_uuid *id, int32_t partition)
{
    return meta_find_topic_id(meta_image_get(r), id)->partitions[partition].leader;
}

static bool writable(struct reactor *r, const struct sl_uuid *id, int32_t partition)
{
    const struct meta_topic *t = meta_find_topic_id(meta_image_get(r), id);
    const struct meta_partition *p = &t->partitions[partition];
    return p->isr_n == p->replicas_n || p->isr_n >= t->config->min_insync_replicas;
}

static int16_t feature(struct reactor *r, const char *name)
{
    const struct meta_image *img = meta_image_get(r);
    return (int16_t)(img ? meta_feature_level(img, name) : 0);
}

static const char *group_config(struct reactor *r, const char *group, const char *key)
{
    const struct meta_image *img = meta_image_get(r);
    return img ? meta_resource_config(meta_find_resource(img, META_RES_GROUP, group), key) : NULL;
}

static const struct config *config_in_force(struct reactor *r)
{
    const struct meta_image *img = meta_image_get(r);
    return img ? img->config : NULL;
}

// Images share the topics that have not changed, in the same order, so few are looked up.
static void deleted(struct reactor *r, coord_deleted_fn fn, void *arg)
{
    const struct meta_image *was = meta_image_take_previous(r);
    const struct meta_image *is = meta_image_get(r);
    for (uint32_t i = 0, k = 0; was && i < was->topics_n; i++) {
        const struct meta_topic *t = was->topics[i];
        while (k < is->topics_n && is->topics[k] != t && strcmp(is->topics[k]->name, t->name) < 0)
            k++;
        if (k < is->topics_n && is->topics[k] == t)
            k++;
        else if (!meta_find_topic_id(is, &t->id))
            fn(arg,
               &(struct coord_deleted_topic){
                   t->id, t->name, SL_MAX(t->config->file_delete_delay_ms, t->config->topic_delete_delay_ms),
                   is->node_id});
    }
}

const struct coord_topics broker_coord_topics = {.version = version,
                                                 .by_name = by_name,
                                                 .by_id = by_id,
                                                 .at = at,
                                                 .may_describe = may_describe,
                                                 .leads = leads,
                                                 .leader_epoch = leader_epoch,
                                                 .leader = leader,
                                                 .writable = writable,
                                                 .locate = meta_locate,
                                                 .feature = feature,
                                                 .group_config = group_config,
                                                 .config = config_in_force,
                                                 .deleted = deleted};
