/* What is written, in this order, each durable before the next:
 *   TOPIC-N/partition.metadata                     where a broker before 2.8 wrote none
 *   __cluster_metadata-0/00000000000000000000.log  FeatureLevel and ProducerIds, then Topic, Config and Partition of each topic
 *   meta.properties.zookeeper                      the old meta.properties
 *   meta.properties                                of version 1, by a rename
 * Until the last step the directory is what it was, but for files that Kafka passes over. */
#include "tools/zookeeper/import/import.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/path_sizes.h"
#include "engine/batch/record.h"
#include "engine/log/format/textfiles.h"
#include "proto/codec.h"
#include "proto/gen/config_record.h"
#include "proto/gen/feature_level_record.h"
#include "proto/gen/partition_record.h"
#include "proto/gen/producer_ids_record.h"
#include "proto/gen/topic_record.h"

enum { FEATURE_LEVEL = 12, TOPIC = 2, PARTITION = 3, CONFIG = 4, PRODUCER_IDS = 15, OF_TOPIC = 2 };
enum { BATCH_BYTES = 256 << 10, EPOCH = 1 };

struct writer {
    struct import *im;
    struct sl_uuid dir_id;
    struct batch_builder batch;
    struct sbuf log;
    int64_t offset, now;
    uint32_t in_batch;
    int rc;
};

static void random_id(struct sl_uuid *id)
{
    char text[SL_UUID_TEXT_LEN + 1];
    do {
        if (getrandom(id->b, sizeof(id->b), 0) != sizeof(id->b))
            sl_panic("getrandom: %s", strerror(errno));
        id->b[6] = (uint8_t)((id->b[6] & 0x0f) | 0x40);
        id->b[8] = (uint8_t)((id->b[8] & 0x3f) | 0x80);
        sl_uuid_to_text(id, text);
    } while (text[0] == '-'); /* which tools take for an option */
}

/* ---- the metadata log ------------------------------------------------------------------------------------- */
static void end_batch(struct writer *w)
{
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const uint8_t *bytes;
    size_t n;
    o.base_offset = w->offset;
    o.leader_epoch = EPOCH;
    if (w->rc || !w->in_batch)
        return;
    w->rc = batch_builder_finish(&w->batch, &o, NULL, &bytes, &n);
    w->rc = w->rc ? w->rc : sbuf_append(&w->log, bytes, n);
    w->offset += w->in_batch;
    w->in_batch = 0;
    batch_builder_reset(&w->batch);
}

/* A value is frame version 1, type and version, one byte each, then the message. */
static void add(struct writer *w, int16_t type, int16_t version, const void *message)
{
    const struct kp_message *k = kp_message_find(KP_KIND_METADATA, type);
    int64_t size = w->rc ? 0 : k->size(message, version);
    uint8_t *p = size > 0 ? arena_alloc(&w->im->a, (size_t)size + 3) : NULL;
    if (w->rc)
        return;
    if (!p) {
        w->rc = size < 0 ? (int)size : -ENOMEM;
        return;
    }
    p[0] = 1;
    p[1] = (uint8_t)type;
    p[2] = (uint8_t)version;
    struct kp_writer out = {.buf = p + 3, .cap = (size_t)size};
    w->rc = k->encode(message, version, &out);
    if (!w->rc)
        w->rc = batch_builder_append(&w->batch, w->now, RECORD_NULL, record_bytes_make(p, (size_t)size + 3),
                                     NULL, 0);
    w->in_batch++;
    if (batch_builder_size(&w->batch) > BATCH_BYTES)
        end_batch(w);
}

/* Of Kafka 4.3, metadata.version first: it says how what follows is to be read. */
static void add_features(struct writer *w)
{
    static const struct {
        const char *name;
        int16_t level;
    } features[] = {{"metadata.version", 30}, {"group.version", 1}, {"transaction.version", 2}};
    for (size_t i = 0; i < SL_ARRAY_LEN(features); i++) {
        struct kp_feature_level_record r = {.name = kp_str_of(features[i].name),
                                            .feature_level = features[i].level};
        add(w, FEATURE_LEVEL, 0, &r);
    }
}

/* A producer that got one of Kafka's ids would have its first batches taken for retries. Kafka gave them out from 0, in blocks of
 * 1,000. Each took a write of one znode, whose version has 32 bits, so this bound needs no ZooKeeper. */
static void add_producer_ids(struct writer *w)
{
    const struct kp_producer_ids_record r = {.broker_id = w->im->node,
                                             .next_producer_id = INT64_C(1000) << 32};
    add(w, PRODUCER_IDS, 0, &r);
}

static void add_topic(struct writer *w, const struct import_topic *t)
{
    const struct kp_topic_record topic = {.name = kp_str_of(t->name), .topic_id = t->id};
    add(w, TOPIC, 0, &topic);
    for (uint32_t i = 0; i < t->settings_n; i++) {
        const struct kp_config_record r = {.resource_type = OF_TOPIC,
                                           .resource_name = topic.name,
                                           .name = kp_str_of(t->settings[i].key),
                                           .value = kp_str_of(t->settings[i].value)};
        add(w, CONFIG, 0, &r);
    }
    for (int32_t p = 0; p < t->partitions; p++) {
        struct kp_partition_record r;
        kp_partition_record_init(&r);
        r.partition_id = p;
        r.topic_id = t->id;
        r.replicas = r.isr = &w->im->node;
        r.replicas_n = r.isr_n = 1;
        r.leader = w->im->node;
        r.leader_epoch = t->epochs[p];
        r.partition_epoch = 0;
        r.directories = &w->dir_id;
        r.directories_n = 1;
        add(w, PARTITION, 1, &r);
    }
}

/* ---- files ------------------------------------------------------------------------------------------------ */
/* Started by root, as in a container, it leaves nothing that the broker's user cannot write to. */
static bool give_owner(const struct import *im, int f)
{
    struct stat st;
    return geteuid() != 0 || (stat(im->dir, &st) == 0 && fchown(f, st.st_uid, st.st_gid) == 0);
}

static bool sync_dir(struct import *im, const char *path)
{
    int f = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool ok = f >= 0 && give_owner(im, f) && fsync(f) == 0;
    if (!ok)
        import_refuse(im, "%s: %s", path, strerror(errno));
    if (f >= 0)
        close(f);
    return ok;
}

/* A whole file below the directory, durable but for its name. */
static bool put_file(struct import *im, const char *name, const void *bytes, size_t n)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%.1000s/%s", im->dir, name);
    int f = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    bool ok = f >= 0;
    for (size_t at = 0; at < n && ok;) {
        ssize_t k = write(f, (const char *)bytes + at, n - at);
        ok = k > 0;
        at += ok ? (size_t)k : 0;
    }
    ok = ok && give_owner(im, f) && fsync(f) == 0;
    if (!ok)
        import_refuse(im, "%s: %s", path, strerror(errno));
    if (f >= 0)
        close(f);
    return ok;
}

static bool give_id(struct import *im, struct import_topic *t)
{
    char name[400], path[SL_PATH_BYTES];
    struct sbuf text;
    bool ok = true;
    if (!sl_uuid_is_zero(&t->id))
        return true;
    random_id(&t->id);
    sbuf_init(&text);
    if (partition_metadata_print(&text, &t->id))
        ok = import_refuse(im, "out of memory");
    for (int32_t p = 0; p < t->partitions && ok; p++) {
        snprintf(name, sizeof(name), "%s-%d/partition.metadata", t->name, p);
        snprintf(path, sizeof(path), "%.1000s/%s-%d", im->dir, t->name, p);
        ok = put_file(im, name, text.data, text.len) && sync_dir(im, path);
    }
    sbuf_free(&text);
    return ok;
}

static bool put_log(struct import *im, const struct sbuf *log)
{
    static const char metadata[] = "version: 0\ntopic_id: AAAAAAAAAAAAAAAAAAAAAQ";
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%.1000s/__cluster_metadata-0", im->dir);
    if (mkdir(path, 0755) && errno != EEXIST)
        return import_refuse(im, "%s: %s", path, strerror(errno));
    return put_file(im, "__cluster_metadata-0/00000000000000000000.log", log->data, log->len) &&
           put_file(im, "__cluster_metadata-0/partition.metadata", metadata, sizeof(metadata) - 1) &&
           sync_dir(im, path) && sync_dir(im, im->dir);
}

static bool put_identity(struct import *im, const struct sl_uuid *dir_id)
{
    struct meta_properties m = {.node_id = im->node, .has_directory_id = true, .directory_id = *dir_id};
    char now[SL_PATH_BYTES], old[SL_PATH_BYTES], next[SL_PATH_BYTES];
    struct sbuf text;
    snprintf(m.cluster_id, sizeof(m.cluster_id), "%s", im->cluster);
    snprintf(now, sizeof(now), "%.1000s/meta.properties", im->dir);
    snprintf(old, sizeof(old), "%.1000s/meta.properties.zookeeper", im->dir);
    snprintf(next, sizeof(next), "%.1000s/meta.properties.tmp", im->dir);
    sbuf_init(&text);
    bool ok = meta_properties_print(&text, &m) ? import_refuse(im, "out of memory")
                                               : put_file(im, "meta.properties.tmp", text.data, text.len);
    sbuf_free(&text);
    if (ok && ((link(now, old) && errno != EEXIST) || rename(next, now)))
        return import_refuse(im, "%s: %s", now, strerror(errno));
    return ok && sync_dir(im, im->dir);
}

bool import_write(struct import *im)
{
    struct writer w = {.im = im, .now = (int64_t)time(NULL) * 1000};
    bool ok = true;
    random_id(&w.dir_id);
    sbuf_init(&w.log);
    add_features(&w);
    add_producer_ids(&w);
    for (uint32_t i = 0; i < im->topics_n && ok; i++) {
        if (im->topics[i].gone)
            continue;
        ok = give_id(im, &im->topics[i]);
        add_topic(&w, &im->topics[i]);
    }
    end_batch(&w);
    if (ok && w.rc)
        ok = import_refuse(im, "the metadata log cannot be made: %s", strerror(-w.rc));
    ok = ok && put_log(im, &w.log) && put_identity(im, &w.dir_id);
    batch_builder_destroy(&w.batch);
    sbuf_free(&w.log);
    return ok;
}
