// Snapshots of the metadata: a start replays the newest one and what the log has after it, instead of everything.
//
// __cluster_metadata-0/OOOOOOOOOOOOOOOOOOOO-EEEEEEEEEE.checkpoint, as KRaft has it (KIP-630): O the offset that follows the
// last record in it, E the epoch of that record, both in decimal. It holds record batches, offsets from 0 on:
//   control batch   SnapshotHeader; with kraft.version 1 also KRaftVersion and KRaftVoters
//   data batches    the records that make the state: FeatureLevel (metadata.version first), RegisterController,
//                   RegisterBroker, Topic and Partition, Config, AccessControlEntry, ClientQuota, ProducerIds
//   control batch   SnapshotFooter
// The file appears whole, by a rename, when it is synced. Older ones, and the log before the oldest, go as
// standalone/trim.c says. What the state cannot give back exactly (credentials: a directory that
// a larger cluster left) makes no snapshot: the log keeps it.
#include "engine/meta/logins_private.h"
#include "engine/meta/meta_private.h"

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/vec.h"
#include "proto/gen/client_quota_record.h"
#include "proto/gen/config_record.h"
#include "proto/gen/feature_level_record.h"
#include "proto/gen/partition_record.h"
#include "proto/gen/producer_ids_record.h"
#include "proto/gen/register_broker_record.h"
#include "proto/gen/topic_record.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

// ---- records ------------------------------------------------------------------------------------------------------------
static void add_feature(struct recs *rs, const char *name, int16_t level)
{
    struct kp_feature_level_record r = {.name = kp_str_of(name), .feature_level = level};
    recs_add(rs, REC_FEATURE_LEVEL, 0, &r);
}

static void add_features(const struct meta *m, struct recs *rs)
{
    add_feature(rs, "metadata.version", state_feature(m, "metadata.version"));
    for (uint32_t i = 0; i < m->features_n; i++)
        if (strcmp(m->features[i].name, "metadata.version") != 0)
            add_feature(rs, m->features[i].name, m->features[i].level);
    if (m->elr_declined)
        add_feature(rs, FEATURE_ELR, 0);
}

// Registrations as they were appended, but for what happened to them since.
static void add_registration(struct meta *m, struct recs *rs, const struct kept_record *k)
{
    struct kp_register_broker_record r;
    if (k->id[0] == REC_REGISTER_CONTROLLER) {
        if (!rs->rc)
            rs->rc = recs_add_raw(rs, k->rec, k->rec_n);
        return;
    }
    SL_ASSERT(k->id[0] == REC_REGISTER_BROKER && k->rec_n > 3);
    arena_reset(&m->decode);
    if (kp_register_broker_record_decode(&r, k->rec + 3, k->rec_n - 3, k->rec[2], &m->decode) < 0) {
        rs->rc = -EUCLEAN;
        return;
    }
    struct broker_state *b = state_broker(m, r.broker_id);
    if (!b)
        return;
    r.fenced = b->b.fenced;
    int16_t version = SL_MAX((int16_t)k->rec[2], version_register_broker(m));
    r.in_controlled_shutdown = b->b.shutting_down;
    r.log_dirs = (struct sl_uuid *)b->b.dirs;
    r.log_dirs_n = (int32_t)b->b.dirs_n;
    r.cordoned_log_dirs = (struct sl_uuid *)b->b.cordoned;
    r.cordoned_log_dirs_n = b->b.cordoned_known ? (int32_t)b->b.cordoned_n : -1;
    recs_add(rs, REC_REGISTER_BROKER, version, &r);
}

static void add_registrations(struct meta *m, struct recs *rs)
{
    struct kept_record *k, *tmp;
    for (int pass = 0; pass < 2; pass++)
        HASH_ITER(hh, m->kept, k, tmp)
        {
            if ((k->id[0] == REC_REGISTER_BROKER) == (pass == 0))
                add_registration(m, rs, k);
        }
}

static void add_partition(struct meta *m, struct recs *rs, const struct meta_topic *t, uint32_t i)
{
    const struct meta_partition *p = &t->partitions[i];
    struct kp_partition_record r;
    kp_partition_record_init(&r);
    r.partition_id = (int32_t)i;
    r.topic_id = t->id;
    r.replicas = (int32_t *)p->replicas;
    r.replicas_n = (int32_t)p->replicas_n;
    r.isr = (int32_t *)p->isr;
    r.isr_n = (int32_t)p->isr_n;
    r.leader = p->leader;
    r.leader_epoch = p->leader_epoch;
    r.partition_epoch = p->partition_epoch;
    r.leader_recovery_state = p->recovering;
    r.adding_replicas = (int32_t *)p->adding;
    r.adding_replicas_n = (int32_t)p->adding_n;
    r.removing_replicas = (int32_t *)p->removing;
    r.removing_replicas_n = (int32_t)p->removing_n;
    if (version_partition(m) >= 1) {
        r.directories = (struct sl_uuid *)p->directories;
        r.directories_n = (int32_t)p->replicas_n;
    }
    if (version_partition(m) >= 2) {
        r.eligible_leader_replicas = (int32_t *)p->elr;
        r.eligible_leader_replicas_n = p->elr_n ? (int32_t)p->elr_n : -1;
        r.last_known_elr = (int32_t *)p->last_known_elr;
        r.last_known_elr_n = p->last_known_elr_n ? (int32_t)p->last_known_elr_n : -1;
    }
    recs_add(rs, REC_PARTITION, version_partition(m), &r);
}

static void add_config(struct recs *rs, int8_t type, const char *name, const struct meta_config_entry *e)
{
    struct kp_config_record r = {.resource_type = type,
                                 .resource_name = kp_str_of(name),
                                 .name = kp_str_of(e->key),
                                 .value = kp_str_of(e->value)};
    recs_add(rs, REC_CONFIG, 0, &r);
}

static void add_topics(struct meta *m, struct recs *rs)
{
    const struct meta_image *img = &m->image->pub;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        struct kp_topic_record r = {.name = {t->name, t->name_len}, .topic_id = t->id};
        recs_add(rs, REC_TOPIC, 0, &r);
        for (uint32_t p = 0; p < t->partitions_n; p++)
            add_partition(m, rs, t, p);
    }
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->configs_n; k++)
            add_config(rs, META_RES_TOPIC, img->topics[i]->name, &img->topics[i]->configs[k]);
    for (uint32_t i = 0; i < img->resources_n; i++)
        for (uint32_t k = 0; k < img->resources[i].configs_n; k++)
            add_config(rs, img->resources[i].type, img->resources[i].name, &img->resources[i].configs[k]);
}

static void add_quota(struct recs *rs, const struct meta_quota *q)
{
    struct kp_client_quota_record_entity_data e[META_QUOTA_TYPES];
    struct kp_client_quota_record r = {.entity = e};
    for (int t = 0; t < META_QUOTA_TYPES; t++)
        if (q->has[t])
            e[r.entity_n++] = (struct kp_client_quota_record_entity_data){kp_str_of(meta_quota_types[t]),
                                                                          kp_str_of(q->names[t])};
    for (int k = 0; k < META_QUOTA_KEYS; k++) {
        r.key = kp_str_of(meta_quota_keys[k]);
        r.value = q->values[k];
        if (q->set & 1u << k)
            recs_add(rs, REC_CLIENT_QUOTA, 0, &r);
    }
}

void snapshot_records(struct meta *m, struct recs *rs)
{
    add_features(m, rs);
    add_registrations(m, rs);
    logins_snapshot(m, rs);
    add_topics(m, rs);
    acls_snapshot(m, rs);
    for (uint32_t i = 0; i < m->image->pub.quotas_n; i++)
        add_quota(rs, &m->image->pub.quotas[i]);
    if (m->next_pid > 0) {
        struct kp_producer_ids_record r = {
            .broker_id = m->id.node_id, .broker_epoch = m->broker_epoch, .next_producer_id = m->next_pid};
        recs_add(rs, REC_PRODUCER_IDS, 0, &r);
    }
}

// ---- which there are ------------------------------------------------------------------------------------------------------
static int add_one(void *arg, const struct io_dirent *e)
{
    struct snapshots *s = arg;
    struct snapshot_id id;
    if (e->is_dir || !file_parse_snapshot(e->name, &id.offset, &id.epoch))
        return 0;
    if (!VEC_ROOM(s->v, s->n, s->cap))
        return -ENOMEM;
    s->v[s->n++] = id;
    return 0;
}

static int id_cmp(const void *a, const void *b)
{
    const struct snapshot_id *x = a, *y = b;
    if (x->offset != y->offset)
        return x->offset < y->offset ? -1 : 1;
    return x->epoch < y->epoch ? -1 : x->epoch > y->epoch;
}

int snapshots_list(const char *log_dir, struct snapshots *out)
{
    char dir[SL_DIR_BYTES];
    *out = (struct snapshots){0};
    snprintf(dir, sizeof(dir), "%s/%s-0", log_dir, META_TOPIC_NAME);
    int rc = fio_listdir(dir, add_one, out);
    if (out->n)
        qsort(out->v, out->n, sizeof(*out->v), id_cmp);
    return rc;
}

void snapshots_free(struct snapshots *s)
{
    free(s->v);
    *s = (struct snapshots){0};
}

void snapshot_path(const char *log_dir, const struct snapshot_id *id, char *out, size_t cap)
{
    char dir[SL_DIR_BYTES];
    snprintf(dir, sizeof(dir), "%s/%s-0", log_dir, META_TOPIC_NAME);
    file_snapshot_path(out, cap, dir, id->offset, id->epoch);
}
