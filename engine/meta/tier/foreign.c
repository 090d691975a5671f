// Fails the startup if Apache Kafka has moved records of a partition to its own remote storage, which Sluice cannot read (foreign.h).
//
//   1. The metadata log is scanned for the topics with remote.storage.enable=true.
//   2. For each partition of those, the first local segment is compared with the log start offset in log-start-offset-checkpoint.
//   3. If the segment begins later, the records between are remote, and startup fails with advice on how to save them.
//
// A partition passes if Sluice itself has tiered it, or if its topic was deleted. Where the files leave doubt, traces of Kafka's tiered
// storage decide: the topic __remote_log_metadata, or the directory remote-log-index-cache. Nothing is written, and files that cannot be
// read are left to recovery.
#include "engine/meta/tier/foreign.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/base/vec.h"
#include "engine/log/format/tier_file.h"
#include "engine/log/move.h"
#include "engine/log/recover/points.h"
#include "engine/meta/meta_private.h"
#include "proto/gen/config_record.h"
#include "proto/gen/remove_topic_record.h"
#include "proto/gen/topic_record.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// ---- topics with remote.storage.enable=true ---------------------------------------------------------------------------------
// What the metadata log says. `v` has the names of the tiered topics.
struct topics {
    struct {
        char name[TEXT_TOPIC_MAX + 1];
    } * v;
    uint32_t n, cap;
    struct sl_uuid *ids; // of all topics that exist
    uint32_t ids_n, ids_cap;
    bool kafka_tiers; // there are traces of Kafka's tiered storage
    struct arena decode;
};

// Returns the index of the tiered topic `name`, or t->n.
static uint32_t find(const struct topics *t, struct kp_str name)
{
    uint32_t i = 0;
    while (i < t->n && !kp_str_eq(kp_str_of(t->v[i].name), name))
        i++;
    return i;
}

// Adds the topic to the tiered ones, or removes it.
static int set_tiered(struct topics *t, struct kp_str name, bool tiered)
{
    uint32_t i = find(t, name);
    if (!tiered && i < t->n)
        t->v[i] = t->v[--t->n];
    if (!tiered || i < t->n || name.n <= 0)
        return 0;
    if (!VEC_ROOM(t->v, t->n, t->cap))
        return -ENOMEM;
    snprintf(t->v[t->n++].name, sizeof(t->v[0].name), "%.*s", name.n, name.p);
    return 0;
}

static uint32_t find_id(const struct topics *t, const struct sl_uuid *id)
{
    uint32_t i = 0;
    while (i < t->ids_n && !sl_uuid_eq(&t->ids[i], id))
        i++;
    return i;
}

static int add_topic(struct topics *t, const struct kp_topic_record *topic)
{
    if (!VEC_ROOM(t->ids, t->ids_n, t->ids_cap))
        return -ENOMEM;
    t->ids[t->ids_n++] = topic->topic_id;
    t->kafka_tiers |= kp_str_eq(topic->name, KP_STR_LIT("__remote_log_metadata"));
    return set_tiered(t, topic->name, false); // a recreated topic does not inherit settings
}

// A record begins with its frame version, type and version, one byte each for these types.
static int on_record(void *arg, const uint8_t *p, size_t n)
{
    struct topics *t = arg;
    struct kp_topic_record topic;
    struct kp_remove_topic_record removal;
    struct kp_config_record c;
    if (n <= 3)
        return 0;
    arena_reset(&t->decode);
    if (p[1] == REC_TOPIC && kp_topic_record_decode(&topic, p + 3, n - 3, p[2], &t->decode) >= 0)
        return add_topic(t, &topic);
    if (p[1] == REC_REMOVE_TOPIC &&
        kp_remove_topic_record_decode(&removal, p + 3, n - 3, p[2], &t->decode) >= 0) {
        for (uint32_t i; (i = find_id(t, &removal.topic_id)) < t->ids_n;)
            t->ids[i] = t->ids[--t->ids_n];
    }
    if (p[1] != REC_CONFIG || kp_config_record_decode(&c, p + 3, n - 3, p[2], &t->decode) < 0 ||
        c.resource_type != META_RES_TOPIC || !kp_str_eq(c.name, KP_STR_LIT("remote.storage.enable")))
        return 0;
    // Kafka accepts only true and false, in any case and with blanks around them.
    bool on = c.value.n > 0 &&
              (memchr(c.value.p, 't', (size_t)c.value.n) || memchr(c.value.p, 'T', (size_t)c.value.n));
    return set_tiered(t, c.resource_name, on);
}

// ---- their partitions -------------------------------------------------------------------------------------------------------
struct scan {
    const struct topics *topics;
    // The tiered topics' partitions in one log directory; `offset`: the first segment's base, or -1.
    struct offset_checkpoint *v;
    uint32_t n, cap;
};

static int on_partition(void *arg, const struct io_dirent *e)
{
    struct scan *s = arg;
    size_t topic_len;
    int32_t partition = text_parse_partition(e->name, &topic_len);
    if (partition < 0)
        return 0;
    uint32_t i = find(s->topics, (struct kp_str){.p = e->name, .n = (int32_t)topic_len});
    if (i == s->topics->n)
        return 0;
    if (!VEC_ROOM(s->v, s->n, s->cap))
        return -ENOMEM;
    s->v[s->n] = (struct offset_checkpoint){.partition = partition, .offset = -1};
    memcpy(s->v[s->n++].topic, s->topics->v[i].name, sizeof(s->v[0].topic));
    return 0;
}

static int on_segment(void *arg, const struct io_dirent *e)
{
    int64_t *first = arg, base = replay_segment_base(e);
    if (base >= 0 && (*first < 0 || base < *first))
        *first = base;
    return 0;
}

// Whether the partition directory `dir` belongs to a deleted topic. A crash may leave such directories, which no checkpoint file names.
static bool is_deleted(const struct topics *t, const char *dir)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    struct sl_uuid id;
    snprintf(path, sizeof(path), "%s/partition.metadata", dir);
    bool known =
        !fio_read_file(path, 4096, &text, &n) && !partition_metadata_parse((const char *)text, n, &id);
    free(text);
    return known && find_id(t, &id) == t->ids_n;
}

// Whether Sluice has tiered the partition in `dir`, as its file sluice.tier shows. That file then holds the log start, whatever the
// checkpoint file says. But while all records were local, Kafka may have run on the directory since. So with traces of Kafka's tiering,
// the file counts only if it says that records are remote.
static bool is_ours(const struct topics *t, const char *dir)
{
    char path[SL_PATH_BYTES];
    uint8_t *image = NULL;
    size_t n = 0;
    struct tier_file file;
    snprintf(path, sizeof(path), "%s/" TIER_FILE_NAME, dir);
    bool ours = !fio_read_file(path, TIER_FILE_BYTES, &image, &n) &&
                (!t->kafka_tiers || (!tier_file_decode(image, n, &file) && file.remote));
    free(image);
    return ours && !SL_CANARY(TIER_TAKEN_FOR_KAFKAS);
}

static bool has_entry(const char *dir, const char *name)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    return !fio_stat(path, &st);
}

// Whether Sluice ran here last, and its journal was removed. The checkpoint files are then older than the segments, and prove nothing.
static bool has_lost_journal(const struct topics *t, const char *dir)
{
    return !t->kafka_tiers && has_entry(dir, JOURNAL_FLAG) && !SL_CANARY(TIER_CRASH_IS_KAFKAS);
}

// Whether the log directory has data format 5, which Sluice sets when records leave it. Kafka refuses that, so it has not run here since.
static bool has_tiered_format(const char *dir)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    struct meta_properties m;
    snprintf(path, sizeof(path), "%s/meta.properties", dir);
    bool known =
        !fio_read_file(path, 64 << 10, &text, &n) && !meta_properties_parse((const char *)text, n, &m);
    free(text);
    return known && m.tiered && !SL_CANARY(TIER_TAKEN_FOR_KAFKAS);
}

// Steps 2 and 3, for one log directory. Kafka checkpoints the log start offset of every tiered partition, and assumes 0 where it has not
// done so yet.
static int check_dir(const struct topics *topics, const char *dir, char *err, size_t cap)
{
    struct scan s = {.topics = topics};
    struct points starts = {0};
    char path[SL_DIR_BYTES];
    int rc = fio_listdir(dir, on_partition, &s) == -ENOMEM ? -ENOMEM : 0;
    (void)points_load(&starts, dir, LOG_STARTS_FILE);
    for (uint32_t i = 0; i < s.n && !rc; i++) {
        struct offset_checkpoint *p = &s.v[i];
        int64_t start = points_find(&starts, p->topic, p->partition);
        if (start < 0 && !topics->kafka_tiers && !SL_CANARY(TIER_TAKEN_FOR_KAFKAS) &&
            !SL_CANARY(TIER_CRASH_IS_KAFKAS))
            continue; // the partition was recalled and then moved by hand, or the checkpoint file was removed
        if (start < 0 && log_is_marked(dir, p->topic, p->partition) > 0)
            continue; // Sluice left this copy in a move between log directories, and did not serve it
        start = SL_MAX(start, (int64_t)0);
        snprintf(path, sizeof(path), "%s/%s-%d", dir, p->topic, p->partition);
        (void)fio_listdir(path, on_segment, &p->offset);
        if (p->offset > start && !is_ours(topics, path) && !is_deleted(topics, path))
            rc = sl_fail(
                err, cap, -EINVAL,
                "topic %s is tiered: offsets %lld to %lld of partition %d exist only in remote storage, "
                "where Sluice cannot read what Kafka's plugin wrote. Nothing was changed. Start Apache Kafka "
                "on this directory, create a topic without tiering but with the same partitions and "
                "retention, and save the records that you need there (`sluice copy`), then delete the tiered "
                "topic or set remote.storage.enable=false and remote.log.delete.on.disable=true on it, which "
                "deletes its remote segments. dir=%s",
                p->topic, (long long)start, (long long)p->offset - 1, p->partition, dir);
    }
    points_free(&starts);
    free(s.v);
    return rc;
}

int tiered_check(const char *meta_dir, const char *const *dirs, size_t dirs_n, char *err, size_t cap)
{
    struct topics t = {0};
    arena_init(&t.decode, 0);
    struct replay_peek peek = {.visit = on_record, .arg = &t};
    int rc = dirs_n && replay_peek(meta_dir, &peek) == -ENOMEM ? -ENOMEM : 0;
    // Kafka makes that directory when it starts with remote.log.storage.system.enable=true.
    for (size_t i = 0; i < dirs_n && t.n; i++)
        t.kafka_tiers |= has_entry(dirs[i], "remote-log-index-cache");
    for (size_t i = 0; i < dirs_n && t.n && !rc; i++)
        rc = has_tiered_format(dirs[i]) || has_lost_journal(&t, dirs[i]) ? 0
                                                                         : check_dir(&t, dirs[i], err, cap);
    arena_free(&t.decode);
    free(t.v);
    free(t.ids);
    return rc == -ENOMEM ? sl_fail(err, cap, rc, "out of memory for metadata") : rc;
}
