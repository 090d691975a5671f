// `sluice tier restore`: creates the directories of a standalone broker from the remote store alone. restore.h lists the files.
//
//   1. open_dirs locks the log directories, which must be empty.
//   2. read_store lists the store and chooses the topics. For each it reads the latest footer of every partition, and the topic's
//      *description*, an object with its partition count and settings (catalog.h).
//   3. The metadata records are built in memory. Leader epochs and producer ids begin far above those in the store, because the lost
//      cluster went on after its last upload. Retention is set to -1, so that nothing expires before the operator has looked (T12).
//   4. write_dirs writes the metadata log, and meta.properties last. No record is downloaded.
//
// Without a usable description the settings come from a footer, and the topic's result has a caveat. The restore never guesses between
// clusters that share a cluster id, each of which is an *owner*: it fails and asks the operator. A failure before step 4 writes no
// metadata. After one in step 4, the operator must empty the directories before the next attempt.
#include "engine/meta/tier/restore.h"

#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/batch/filler.h"
#include "engine/batch/record.h"
#include "engine/log/format/producer_state.h"
#include "engine/log/tier_host.h"
#include "engine/meta/meta_private.h"
#include "proto/gen/config_record.h"
#include "proto/gen/partition_record.h"
#include "proto/gen/producer_ids_record.h"
#include "proto/gen/topic_record.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

// The lost cluster's clients remember producer ids that no footer has. New ids begin PID_GAP above the highest in the footers, and at
// least at the wall-clock time in ms times PIDS_PER_MS.
enum { PIDS_PER_MS = 1024 };
static const int64_t PID_GAP = INT64_C(1) << 32;
enum { PARTITIONS_MAX = 1000000, BATCH_BYTES = 256 << 10, LOCK_WAIT_MS = 1000 };

struct topic {
    struct tier_restored pub;            // what is reported to the caller
    int32_t epoch;                       // the highest leader epoch in the store
    int64_t newest_ms;                   // the newest timestamp of its objects; -1: none
    struct tier_footer settings;         // the footer of the partition with the newest object
    struct tier_description description; // partitions == 0: there is none, or it is not used
    struct sbuf content;                 // the bytes of the description, which `description` points into
    int32_t with_objects;                // the number of partitions that have objects
    bool lacks_start;                    // in some partition, no object has the records at the log start
};

// The state of one restore.
struct run {
    struct tier_restore *x;
    struct reactor *r;
    struct tier_survey survey; // the listing of the store
    struct topic *topics;      // those that the operator has named, or all
    uint32_t topics_n;
    int64_t pid;                              // the highest producer id in the footers
    uint64_t done, total;                     // partitions read so far, and to read in all
    struct store *stores[SHARD_DIRS_MAX + 1]; // locked: log.dirs, then a separate metadata.log.dir
    uint32_t stores_n;
    struct store *meta; // the one of `stores` that gets the metadata log
    struct recs rs;     // the records of the new metadata log
    struct bucket_why why;
};

#define BY_ID            ". Name a deleted topic by its id, which `sluice tier check --quick` lists"
#define FAIL(x, rc, ...) sl_fail((x)->err, sizeof((x)->err), rc, __VA_ARGS__)

// ---- what the store says ------------------------------------------------------------------------------------------------
static void note_producers(struct run *run, const struct tier_footer *f)
{
    struct producer_state s;
    producer_state_init(&s, 0);
    if (f->producers_bytes)
        (void)producer_state_snapshot_load(&s, f->producers, f->producers_bytes, f->end, 0, INT64_MAX);
    for (uint32_t i = 0; i < s.count; i++)
        if (producer_state_at(&s, i)->producer_id != FILLER_PRODUCER_ID)
            run->pid = SL_MAX(run->pid, producer_state_at(&s, i)->producer_id);
    for (uint32_t i = 0; i < f->aborted_n; i++)
        run->pid = SL_MAX(run->pid, f->aborted[i].producer_id);
    producer_state_destroy(&s);
}

// Adds to `t` what the partition's names and its latest footer say: epochs, sizes, producer ids, and the settings of the newest upload.
static int read_partition(struct run *run, struct topic *t, const struct survey_partition *p)
{
    char prefix[TIER_PREFIX_MAX];
    struct tier_footer head;
    int64_t newest = -1;
    int64_t first = INT64_MAX;
    for (uint32_t i = 0; i < p->marks_n; i++)
        t->epoch = SL_MAX(t->epoch, p->marks[i].epoch);
    for (uint32_t i = 0; i < p->objects_n; i++) {
        t->epoch = SL_MAX(t->epoch, p->objects[i].epoch);
        first = SL_MIN(first, p->objects[i].base);
        newest = SL_MAX(newest, p->objects[i].newest_ms);
        t->pub.bytes += survey_expired(p, &p->objects[i]) ? 0 : p->objects[i].bytes;
    }
    tier_prefix_print(prefix, run->x->cluster_id, t->pub.topic->name, &t->pub.topic->id, p->partition);
    int rc = survey_head(run->x->port, prefix, p, &head, &run->why);
    if (rc < 0)
        return FAIL(run->x, rc, "%s", run->why.text);
    t->pub.partitions = SL_MAX(t->pub.partitions, SL_MAX(head.partitions, p->partition + 1));
    int64_t start = survey_log_start(p, &head);
    t->pub.records += SL_MAX(head.end - start, INT64_C(0));
    t->with_objects += p->objects_n > 0;
    t->lacks_start |= rc && first > start;
    note_producers(run, &head);
    if (rc && newest >= t->newest_ms) {
        tier_footer_free(&t->settings);
        t->settings = head;
        t->newest_ms = newest;
    } else {
        tier_footer_free(&head);
    }
    if (run->x->progress)
        run->x->progress(run->x->arg, ++run->done, run->total);
    return 0;
}

// Reads the topic's description, and sets its caveat. The settings in the footers are older. They are used instead if the description is
// missing or corrupt, or says that tiering is off although there are remote records to bring back.
static int read_description(struct run *run, struct topic *t)
{
    const struct catalog_entry *e = t->pub.topic->described;
    struct tier_description *d = &t->description;
    int rc = e ? catalog_get(run->x->port, run->x->cluster_id, e, &t->content, d, &run->why) : -EBADMSG;
    if (rc == -ENOENT)
        return FAIL(run->x, -EAGAIN, "topic %s has changed during the restore: run it again",
                    t->pub.topic->name);
    if (rc && rc != -EBADMSG)
        return FAIL(run->x, rc, "%s", run->why.text);
    t->pub.partitions = SL_MAX(t->pub.partitions, rc ? 1 : d->partitions);
    if (rc)
        t->pub.caveat =
            t->settings.partitions
                ? "its description is missing or damaged: partitions and settings are those of its last "
                  "upload"
                : "its description is missing or damaged: its settings are unknown, and it may have had "
                  "more partitions";
    else if (!d->tiered)
        t->pub.caveat = t->pub.bytes
                            ? "tiering had been switched off: it is on again, with the settings of the last "
                              "upload, for records that had yet to be deleted"
                            : "tiering had been switched off: the topic is empty, and its offsets begin at 0";
    if (t->pub.topic->deleted && t->lacks_start)
        t->pub.caveat =
            "it was deleted, and its cluster has begun to remove the objects: records are missing";
    else if (t->pub.topic->deleted && t->with_objects < t->pub.partitions)
        t->pub.caveat =
            "it was deleted, and a partition has no objects: its cluster may have begun to remove them";
    else if (t->pub.topic->deleted && !t->pub.caveat)
        t->pub.caveat = "it was deleted: copy its records before its cluster removes the objects";
    if (rc || (!d->tiered && t->pub.bytes))
        *d = (struct tier_description){0};
    return 0;
}

static bool takes_all_owners(const struct run *run)
{
    return run->x->owner && !strcmp(run->x->owner, "all");
}

// Of two topics with one name, leaves out the one with the older records. A topic that was deleted while no broker could note that in the
// store leaves two ids under one name. But so do two clusters with one cluster id. So this fails unless the descriptions show one owner
// for both, or the operator has said --owner all.
static int choose_among_namesakes(struct run *run, struct topic *t)
{
    char ids[2][SL_UUID_TEXT_LEN + 1];
    for (struct topic *other = run->topics; other < t && !t->pub.left_out; other++) {
        const struct survey_topic *a = other->pub.topic, *b = t->pub.topic;
        if (other->pub.left_out || strcmp(a->name, b->name) != 0)
            continue;
        sl_uuid_to_text(&a->id, ids[0]);
        sl_uuid_to_text(&b->id, ids[1]);
        if (!takes_all_owners(run) && !(a->described && b->described && sl_uuid_eq(&a->owner, &b->owner)))
            return FAIL(
                run->x, -EEXIST,
                "two topics are named %s, %s and %s, and may be those of two clusters with one cluster id: "
                "name the topics to restore by their ids, or add --owner all to take the one with newer "
                "records",
                a->name, ids[0], ids[1]);
        bool older = other->newest_ms != t->newest_ms
                         ? other->newest_ms < t->newest_ms
                         : a->described && b->described && a->described->offset < b->described->offset;
        (older ? other : t)->pub.left_out =
            "another topic of this name has newer records; name this id to restore it instead";
    }
    return 0;
}

static bool is_named_by_id(const struct run *run, const struct survey_topic *t)
{
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&t->id, id);
    for (size_t i = 0; i < run->x->topics_n; i++)
        if (!strcmp(run->x->topics[i], id))
            return true;
    return false;
}

// A deleted topic is restored only if it is named by its id, because its name may be another topic's by now.
static bool stays_deleted(const struct run *run, const struct survey_topic *t)
{
    return t->deleted && !is_named_by_id(run, t);
}

// Appends each owner to `out` for an error message, with the number of its topics and the first of them. Returns the number of owners.
static uint32_t list_owners(const struct tier_survey *s, struct sbuf *out)
{
    uint32_t owners = 0;
    for (uint32_t i = 0; i < s->topics_n; i++) {
        const struct survey_topic *t = &s->topics[i];
        char owner[CATALOG_OWNER_MAX], id[SL_UUID_TEXT_LEN + 1];
        uint32_t n = 0, k = 0;
        while (k < i && (s->topics[k].deleted || !sl_uuid_eq(&s->topics[k].owner, &t->owner)))
            k++;
        if (t->deleted || k < i)
            continue;
        for (; k < s->topics_n; k++)
            n += !s->topics[k].deleted && sl_uuid_eq(&s->topics[k].owner, &t->owner);
        catalog_owner_print(&t->owner, owner);
        sl_uuid_to_text(&t->id, id);
        (void)sbuf_printf(out, "%s%s (topics: %u, such as %s with id %s)", owners++ ? ", " : "", owner, n,
                          t->name, id);
    }
    return owners;
}

static bool has_chosen_owner(const struct run *run, const struct survey_topic *t)
{
    char owner[CATALOG_OWNER_MAX];
    catalog_owner_print(&t->owner, owner);
    return !run->x->owner || takes_all_owners(run) || !strcmp(run->x->owner, owner);
}

// Fails if --owner matches no topic, or if the store has several owners and the operator has chosen neither one of them nor topics by
// their ids (T16).
static int check_owner(struct run *run)
{
    struct tier_restore *x = run->x;
    const struct tier_survey *s = &run->survey;
    struct sbuf owners = {0};
    bool by_name = false, found = false;
    uint32_t n = list_owners(s, &owners);
    int rc = 0;
    for (uint32_t i = 0; i < s->topics_n; i++) {
        const struct survey_topic *t = &s->topics[i];
        by_name |= !t->deleted && survey_topic_named(t, x->topics, x->topics_n) && !is_named_by_id(run, t);
        found |= !stays_deleted(run, t) && has_chosen_owner(run, t);
    }
    if (n && !found)
        rc = FAIL(x, -ENOENT, "--owner %s: the store has topics only of %s", x->owner, sbuf_cstr(&owners));
    if (n > 1 && by_name && !x->owner)
        rc = FAIL(x, -EEXIST,
                  "the store has topics of several clusters with the id %s. Choose one with --owner, or name "
                  "topics "
                  "by their ids; `sluice tier check --quick` lists them. The owners are %s",
                  x->cluster_id, sbuf_cstr(&owners));
    sbuf_free(&owners);
    return rc;
}

static int choose_topics(struct run *run)
{
    struct tier_restore *x = run->x;
    const struct tier_survey *s = &run->survey;
    bool any = false;
    run->topics = must_calloc(s->topics_n, sizeof(*run->topics));
    for (const struct survey_topic *t = s->topics; t < s->topics + s->topics_n; t++) {
        if (!survey_topic_named(t, x->topics, x->topics_n))
            continue;
        const char *left_out = stays_deleted(run, t)       ? "it was deleted"
                               : !has_chosen_owner(run, t) ? "it has another owner"
                                                           : NULL;
        run->topics[run->topics_n++] =
            (struct topic){.pub = {.topic = t, .left_out = left_out}, .newest_ms = -1};
        run->total += left_out ? 0 : t->parts_n;
        any |= !left_out;
    }
    for (size_t i = 0; i < x->topics_n; i++) {
        bool found = false;
        for (const struct topic *t = run->topics; t < run->topics + run->topics_n; t++)
            found |= !t->pub.left_out && survey_topic_named(t->pub.topic, &x->topics[i], 1);
        if (!found)
            return FAIL(x, -ENOENT, "the store has no topic %s of cluster %s%s, or it was deleted" BY_ID,
                        x->topics[i], x->cluster_id, x->owner ? " and this owner" : "");
    }
    return any ? 0
               : FAIL(x, -ENOENT, "the store has no topics of cluster %s%s", x->cluster_id,
                      run->topics_n ? BY_ID : "");
}

static int read_store(struct run *run)
{
    struct tier_restore *x = run->x;
    int rc = tier_survey_list(x->port, x->cluster_id, NULL, &run->survey, &run->why);
    if (rc)
        return FAIL(x, rc, "%s", run->why.text);
    rc = check_owner(run);
    rc = rc ? rc : choose_topics(run);
    for (struct topic *t = run->topics; t < run->topics + run->topics_n && !rc; t++) {
        for (uint32_t i = 0; i < t->pub.topic->parts_n && !t->pub.left_out && !rc; i++)
            rc = read_partition(run, t, &t->pub.topic->parts[i]);
        if (!rc && !t->pub.left_out)
            rc = read_description(run, t);
        if (!rc && (t->pub.partitions > PARTITIONS_MAX || t->epoch > INT32_MAX - 2 * TIER_EPOCH_GAP))
            rc = FAIL(x, -ERANGE, "topic %s has a partition number or a leader epoch that is too high",
                      t->pub.topic->name);
        rc = rc ? rc : choose_among_namesakes(run, t);
    }
    return rc;
}

// ---- records ------------------------------------------------------------------------------------------------------------
static void add_config(struct run *run, const struct topic *t, const char *key, const char *value)
{
    struct kp_config_record r = {.resource_type = META_RES_TOPIC,
                                 .resource_name = kp_str_of(t->pub.topic->name),
                                 .name = kp_str_of(key),
                                 .value = kp_str_of(value)};
    recs_add(&run->rs, REC_CONFIG, 0, &r);
}

// A local retention of -2 follows the total retention, which becomes -1. So it gets the old total as a value of its own.
static void add_local(struct run *run, const struct topic *t, const char *key, int64_t local, int64_t total)
{
    char text[24];
    snprintf(text, sizeof(text), "%" PRId64, total);
    if (local == -2 && total >= 0)
        add_config(run, t, key, text);
}

// Adds the topic's old settings, and for a tiered topic overrides its retention: of two records for one key, the later counts.
// Replication throttles are left out, since they name the old cluster's replicas, and so is remote.log.copy.disable.
static void add_configs(struct run *run, struct topic *t)
{
    struct topic_config c;
    char err[256];
    const struct tier_description *d = t->description.partitions ? &t->description : NULL;
    const char *first = d ? d->settings : t->settings.settings, *at = first;
    topic_config_init(&c, run->x->cfg);
    t->pub.retention_ms = d ? d->retention_ms : TIER_RETENTION_UNKNOWN;
    t->pub.retention_bytes = d ? d->retention_bytes : TIER_RETENTION_UNKNOWN;
    while (at && at < first + (d ? d->settings_bytes : t->settings.settings_bytes)) {
        const char *key = at, *value = key + strlen(key) + 1;
        at = value + strlen(value) + 1;
        (void)topic_config_set(&c, key, value, err, sizeof(err));
        if (!strstr(key, ".throttled.") && strcmp(key, "remote.log.copy.disable") != 0)
            add_config(run, t, key, value);
        if (!strcmp(key, "retention.ms"))
            t->pub.retention_ms = c.retention_ms;
        if (!strcmp(key, "retention.bytes"))
            t->pub.retention_bytes = c.retention_bytes;
    }
    if (d && !d->tiered)
        return;
    add_local(run, t, "local.retention.ms", c.local_retention_ms, d ? d->retention_ms : c.retention_ms);
    add_local(run, t, "local.retention.bytes", c.local_retention_bytes,
              d ? d->retention_bytes : c.retention_bytes);
    add_config(run, t, "remote.storage.enable", "true");
    add_config(run, t, "retention.ms", "-1");
    add_config(run, t, "retention.bytes", "-1");
}

static void add_topic(struct run *run, struct topic *t)
{
    const struct survey_topic *s = t->pub.topic;
    int32_t self = (int32_t)cfg_int(run->x->cfg, CFG_NODE_ID);
    struct sl_uuid anywhere = sl_uuid_make(0, DIR_UNASSIGNED);
    recs_add(&run->rs, REC_TOPIC, 0,
             &(struct kp_topic_record){.name = kp_str_of(s->name), .topic_id = s->id});
    add_configs(run, t);
    for (int32_t i = 0; i < t->pub.partitions; i++) {
        struct kp_partition_record r;
        kp_partition_record_init(&r);
        r.partition_id = i;
        r.topic_id = s->id;
        r.replicas = r.isr = &self;
        r.replicas_n = r.isr_n = r.directories_n = 1;
        r.directories = &anywhere;
        r.leader = self;
        r.leader_epoch = t->epoch + TIER_EPOCH_GAP;
        r.partition_epoch = 0;
        recs_add(&run->rs, REC_PARTITION, version_partition_at(MV_INITIAL), &r);
    }
}

// Footers forget idle producers, so the clock keeps one restore's ids above those of the restore before it.
static void add_producer_ids(struct run *run)
{
    int64_t next = SL_MAX(SL_MIN(run->pid, INT64_MAX / 2) + PID_GAP, reactor_wall_ms(run->r) * PIDS_PER_MS);
    struct kp_producer_ids_record r = {.broker_id = (int32_t)cfg_int(run->x->cfg, CFG_NODE_ID),
                                       .next_producer_id = next - next % PID_BLOCK};
    if (!SL_CANARY(TIER_IDS_REUSED))
        recs_add(&run->rs, REC_PRODUCER_IDS, 0, &r);
}

static int encode_log(const struct run *run, struct sbuf *out)
{
    const struct recs *rs = &run->rs;
    int rc = rs->rc;
    for (uint32_t i = 0; i < rs->n && !rc;) {
        struct batch_builder b = {0};
        struct batch_options o = BATCH_OPTIONS_DEFAULT;
        const uint8_t *batch;
        size_t n;
        o.base_offset = i;
        o.leader_epoch = 1;
        for (; i < rs->n && !rc && batch_builder_size(&b) < BATCH_BYTES; i++)
            rc = batch_builder_append(&b, reactor_wall_ms(run->r), RECORD_NULL,
                                      record_bytes_make(rs->v[i].p, rs->v[i].n), NULL, 0);
        rc = rc ? rc : batch_builder_finish(&b, &o, NULL, &batch, &n);
        rc = rc ? rc : sbuf_append(out, batch, n);
        batch_builder_destroy(&b);
    }
    return rc;
}

// ---- files --------------------------------------------------------------------------------------------------------------
static int open_empty(struct run *run, const char *dir)
{
    struct tier_restore *x = run->x;
    int rc = 0;
    if (run->stores_n == SL_ARRAY_LEN(run->stores))
        return FAIL(x, -EINVAL, "log.dirs: at most %d directories", SHARD_DIRS_MAX);
    struct store *s = store_open(run->r, dir, LOCK_WAIT_MS, x->err, sizeof(x->err), &rc);
    if (s)
        run->stores[run->stores_n++] = s;
    if (rc == -ENOTEMPTY || (s && store_kind(s) != STORE_EMPTY))
        return FAIL(x, -ENOTEMPTY, "%s is not empty: a restore needs empty log directories", dir);
    return rc;
}

static bool same_dir(const char *a, const char *b)
{
    struct io_stat x, y;
    return !strcmp(a, b) ||
           (!fio_stat(a, &x) && !fio_stat(b, &y) && x.inode && x.inode == y.inode && x.device == y.device);
}

static int open_dirs(struct run *run)
{
    const struct cfg_list *dirs = cfg_list(run->x->cfg, CFG_LOG_DIRS);
    const char *meta = cfg_str(run->x->cfg, CFG_METADATA_LOG_DIR);
    int rc = 0;
    for (size_t i = 0; i < dirs->count && !rc; i++)
        if (!(rc = open_empty(run, dirs->items[i])) && same_dir(dirs->items[i], meta))
            run->meta = run->stores[i];
    if (!rc && !run->meta && !(rc = open_empty(run, meta)))
        run->meta = run->stores[run->stores_n - 1];
    return rc;
}

// Durably writes the file `name` in the log directory, or creates a directory if `bytes` is NULL.
static int put(struct run *run, const struct store *s, const char *name, const struct sbuf *bytes)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/%s", store_dir(s), name);
    int rc = !bytes          ? fio_mkdir(path, 0700)
             : bytes->failed ? -ENOMEM
                             : fio_write_file(path, sbuf_cstr(bytes), bytes->len);
    if (!rc && !bytes)
        rc = fio_sync_parent(path);
    return rc ? FAIL(run->x, rc, "%s: %s; empty the log directories before the next attempt", path,
                     strerror(-rc))
              : 0;
}

static int put_identity(struct run *run, const struct store *s)
{
    struct meta_properties m = {
        .node_id = (int32_t)cfg_int(run->x->cfg, CFG_NODE_ID), .has_directory_id = true, .tiered = true};
    struct sbuf text = {0};
    meta_random_uuid(reactor_io(run->r), &m.directory_id);
    snprintf(m.cluster_id, sizeof(m.cluster_id), "%s", run->x->cluster_id);
    (void)meta_properties_print(&text, &m);
    int rc = put(run, s, "meta.properties", &text);
    sbuf_free(&text);
    return rc;
}

// Records the store's name (binding.h). The restored logs are empty, so only this keeps the broker from beginning them anew at offset 0
// if it is started with another store (T17).
static int put_binding(struct run *run)
{
    struct tier_binding b = {.restored = true};
    snprintf(b.store, sizeof(b.store), "%s", run->x->store);
    int rc = tier_binding_save(run->x->cfg, &b);
    return rc ? FAIL(run->x, rc,
                     "%s/" TIER_BINDING_FILE ": %s; empty the log directories before the next attempt",
                     store_dir(run->meta), strerror(-rc))
              : 0;
}

static int write_dirs(struct run *run)
{
    struct sbuf log = {0}, identity = {0}, version = {0};
    const struct store *first = run->stores[0];
    int rc = encode_log(run, &log);
    (void)partition_metadata_print(&identity, &meta_topic_uuid);
    (void)sbuf_puts(&version, "1\n");
    if (rc)
        FAIL(run->x, rc, "the metadata log cannot be made: %s", strerror(-rc));
    if (!rc && !run->x->take_over && !(rc = put(run, first, TIER_OWN_DIR, NULL)))
        rc = put(run, first, TIER_RESTORED, &version);
    rc = rc ? rc : put(run, run->meta, META_TOPIC_NAME "-0", NULL);
    rc = rc ? rc : put(run, run->meta, META_TOPIC_NAME "-0/partition.metadata", &identity);
    rc = rc ? rc : put(run, run->meta, META_TOPIC_NAME "-0/00000000000000000000.log", &log);
    rc = rc ? rc : put_binding(run);
    if (!rc && first != run->meta)
        rc = put_identity(run, first);
    sbuf_free(&log);
    sbuf_free(&identity);
    sbuf_free(&version);
    return rc ? rc : put_identity(run, run->meta);
}

static int restore(struct run *run)
{
    struct tier_restore *x = run->x;
    int rc = open_dirs(run);
    rc = rc ? rc : read_store(run);
    if (rc)
        return rc;
    meta_add_own_features(&run->rs);
    add_producer_ids(run);
    for (uint32_t i = 0; i < run->topics_n; i++)
        if (!run->topics[i].pub.left_out)
            add_topic(run, &run->topics[i]);
    rc = write_dirs(run);
    for (uint32_t i = 0; i < run->topics_n && !rc && x->report; i++)
        x->report(x->arg, &run->topics[i].pub);
    return rc;
}

int tier_restore(struct tier_restore *x)
{
    struct run run = {.x = x, .r = fiber_reactor(fiber_current())};
    if (cfg_clustered(x->cfg))
        return FAIL(x, -EINVAL,
                    "a restore makes a standalone broker, and this is the configuration of a cluster node: "
                    "restore first, and grow the broker into a cluster afterwards");
    recs_init(&run.rs);
    int rc = restore(&run);
    for (uint32_t i = 0; i < run.stores_n; i++)
        store_close(run.stores[i]);
    for (uint32_t i = 0; i < run.topics_n; i++) {
        tier_footer_free(&run.topics[i].settings);
        sbuf_free(&run.topics[i].content);
    }
    free(run.topics);
    tier_survey_free(&run.survey);
    recs_free(&run.rs);
    return rc;
}

// Removes the file that keeps a restored broker read-only. It locks that file's log directory first, which fails while the broker runs.
int tier_take_over(struct tier_restore *x)
{
    char path[SL_PATH_BYTES], dir[SL_PATH_BYTES];
    int found = tier_own_find(x->cfg, TIER_RESTORED, path), rc = found ? found : -ENOENT;
    if (rc < 0)
        return FAIL(x, rc, "%s: %s", path, strerror(-rc));
    struct io_stat st;
    if (!fio_stat(path, &st) && !st.size)
        return FAIL(
            x, -EINVAL,
            "an earlier release has made this restore, and new records would get the offsets of lost ones: "
            "empty the log directories, and run this again");
    snprintf(dir, sizeof(dir), "%.*s", (int)(strlen(path) - strlen("/" TIER_RESTORED)), path);
    rc = 0;
    struct store *s =
        store_open(fiber_reactor(fiber_current()), dir, LOCK_WAIT_MS, x->err, sizeof(x->err), &rc);
    if (!s)
        return rc;
    rc = fio_unlink(path, false);
    rc = rc ? rc : fio_sync_parent(path);
    store_close(s);
    if (rc)
        return FAIL(x, rc, "%s: %s", path, strerror(-rc));
    *strrchr(path, '/') = 0;
    (void)fio_unlink(path, true); // removes TIER_OWN_DIR if that is empty
    return 0;
}
