// Boot: formatting an empty directory, and the empty state that a backend loads the metadata log into.
#include "engine/log/format/textfiles.h"
#include "engine/meta/logins.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/future_dirs.h"
#include "engine/meta/successors.h"
#include "engine/raft/format.h"

#include "engine/base/path_sizes.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

const struct sl_uuid meta_topic_uuid = {.b = {[15] = 1}};

enum { BATCH_LIMIT_MIN = 8 << 10, BATCH_LIMIT_MAX = 512 << 10, PARTITIONS_MAX = 1 << 20 };
SL_STATIC_ASSERT(SL_LOG_DIR_MAX < sizeof((struct meta){0}.dir), "the longest log directory fits");

// Version 4, variant 2, as Java's UUID.randomUUID, which is never one of Kafka's reserved ids; and none whose text
// starts with a dash, which upstream avoids for command lines' sake.
void meta_random_uuid(struct io *io, struct sl_uuid *out)
{
    char text[SL_UUID_TEXT_LEN + 1];
    do {
        io_random(io, out->b, sizeof(out->b));
        out->b[6] = (uint8_t)((out->b[6] & 0x0f) | 0x40);
        out->b[8] = (uint8_t)((out->b[8] & 0x3f) | 0x80);
        sl_uuid_to_text(out, text);
    } while (text[0] == '-');
}

void meta_random_id(struct meta *m, struct sl_uuid *out)
{
    do {
        meta_random_uuid(reactor_io(m->r), out);
    } while (state_find_id(m, out));
}

int meta_format_more(struct store *st, const struct meta_identity *id, struct sl_uuid *dir, char *err,
                     size_t cap)
{
    struct store_identity si = {.node_id = id->node_id};
    meta_random_uuid(reactor_io(fiber_reactor(fiber_current())), &si.directory_id);
    _Static_assert(sizeof(si.cluster_id) == sizeof(id->cluster_id), "copied whole");
    memcpy(si.cluster_id, id->cluster_id, sizeof(si.cluster_id));
    int rc = store_write_identity(st, &si);
    if (rc)
        return sl_fail(err, cap, rc, "%s/meta.properties: %s", store_dir(st), strerror(-rc));
    *dir = si.directory_id;
    sl_log(SL_INFO, "meta", "formatted dir=%s cluster.id=%s node.id=%d", store_dir(st), id->cluster_id,
           id->node_id);
    return 0;
}

int meta_format(struct store *st, const struct config *cfg, struct meta_identity *out, char *err, size_t cap)
{
    struct io *io = reactor_io(fiber_reactor(fiber_current()));
    struct store_identity si = {.node_id = (int32_t)cfg_int(cfg, CFG_NODE_ID)};
    struct sl_uuid cluster;
    meta_random_uuid(io, &cluster);
    meta_random_uuid(io, &si.directory_id);
    sl_uuid_to_text(&cluster, si.cluster_id);
    if (*cfg_str(cfg, CFG_SLUICE_CLUSTER_ID))
        snprintf(si.cluster_id, sizeof(si.cluster_id), "%s", cfg_str(cfg, CFG_SLUICE_CLUSTER_ID));
    int rc = store_write_identity(st, &si);
    if (rc)
        return sl_fail(err, cap, rc, "%s/meta.properties: %s", store_dir(st), strerror(-rc));
    *out = (struct meta_identity){.node_id = si.node_id, .directory_id = si.directory_id};
    snprintf(out->cluster_id, sizeof(out->cluster_id), "%s", si.cluster_id);
    sl_log(SL_INFO, "meta", "formatted dir=%s cluster.id=%s node.id=%d", store_dir(st), out->cluster_id,
           out->node_id);
    return 0;
}

int32_t meta_parse_partition_dir(const struct io_dirent *e, size_t *topic_len)
{
    int32_t n = e->is_dir || e->is_link ? text_parse_partition(e->name, topic_len) : -1;
    if (n < 0 || n >= PARTITIONS_MAX || !strcmp(e->name, META_TOPIC_NAME "-0"))
        return -1;
    const char *number = e->name + *topic_len + 1;
    return isdigit((unsigned char)number[0]) && (number[0] != '0' || !number[1]) ? n : -1;
}

static int load_bootstrap_file(struct meta *m, const char *name, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/%s", m->dir, name);
    return m->bootstrap.n || fio_stat(path, &st) == -ENOENT ? 0 : replay_bootstrap(m, path, err, cap);
}

// The first file that has records counts.
int meta_load_bootstrap(struct meta *m, char *err, size_t cap)
{
    int rc = load_bootstrap_file(m, RAFT_FIRST_SNAPSHOT, err, cap);
    if (!rc)
        rc = load_bootstrap_file(m, RAFT_BOOTSTRAP_FILE, err, cap);
    m->has_bootstrap = m->bootstrap.n > 0;
    return rc ? rc : load_bootstrap_file(m, META_FIRST_USERS, err, cap);
}

struct meta *meta_new(struct reactor *r, struct store *st, const struct config *cfg,
                      const struct meta_identity *id)
{
    struct meta *m = calloc(1, sizeof(*m));
    if (!m)
        return NULL;
    int64_t room = cfg_int(cfg, CFG_SLUICE_JOURNAL_FILE_BYTES) / 8;
    m->cfg = cfg;
    m->store = st;
    m->id = *id;
    m->r = r;
    m->kraft_version = -1;
    m->ids.by_id = true;
    m->batch_limit = (uint32_t)SL_MIN(SL_MAX(room, (int64_t)BATCH_LIMIT_MIN), (int64_t)BATCH_LIMIT_MAX);
    if (!cfg_is_null(cfg, CFG_INTERNAL_METADATA_LOG_SEGMENT_BYTES)) // a batch fits a segment
        room = cfg_int(cfg, CFG_INTERNAL_METADATA_LOG_SEGMENT_BYTES) / 2;
    m->batch_limit = (uint32_t)SL_MIN((int64_t)m->batch_limit, SL_MAX(room, (int64_t)1024));
    snprintf(m->dir, sizeof(m->dir), "%s", store_dir(st));
    dirs_init(m);
    topic_config_init(&m->base, cfg);
    list_init(&m->changed);
    list_init(&m->jobs);
    fiber_mutex_init(&m->distributing);
    arena_init(&m->drafts, 0);
    arena_init(&m->decode, 0);
    recs_init(&m->txn_recs);
    recs_init(&m->bootstrap);
    return m;
}

const struct meta_image *meta_boot_image(const struct meta *m)
{
    return &m->image->pub;
}

int64_t meta_broker_epoch(const struct meta *m)
{
    return m->backend->clean_epoch(m);
}

void meta_destroy(struct meta *m)
{
    struct list_node *n;
    while ((n = list_pop_front(&m->jobs)))
        free(list_entry(n, struct meta_job, node));
    tombstones_destroy(m);
    tier_keeper_destroy(m);
    m->backend->destroy(m);
    image_free(m->image);
    image_free(m->next_image);
    image_free(m->amended);
    successors_free(m->successors);
    control_destroy(m);
    state_destroy(m);
    mutations_free(m);
    future_dirs_free(m);
    image_free_topics(m);
    free(m->agents);
    free(m);
}
