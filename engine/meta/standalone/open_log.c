// At startup a standalone broker loads its metadata, and opens its metadata log (meta_load):
//   1. The *survey* (survey.h) reads the newest intact snapshot and the log after it, and this file applies each batch to the state.
//   2. The metadata log is recovered for further appends, or created if the directory is new.
//   3. The log's leader epoch is raised.
//
// If committed metadata is missing, startup fails, unless the operator has run `sluice log give-up --metadata`. Then give_up.c completes
// what is left from the partitions on the disks.
//
// After such a loss, or if all metadata was loaded but the log's files are corrupt, the log is *replaced*: a snapshot of the loaded state
// becomes durable, the old files go, and an empty log starts at the snapshot. Nothing that was loaded is removed before that snapshot is
// durable, so a start that is interrupted finds the same metadata again.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/log/clean/repair.h"
#include "engine/log/format/textfiles.h"
#include "engine/meta/standalone/survey.h"
#include "engine/raft/format.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

// ---- the directory ----------------------------------------------------------------------------------------
struct survey {
    char other[256]; // the name of a subdirectory that a new log directory would not have; empty: none
};

static int survey_dir(void *arg, const struct io_dirent *e)
{
    struct survey *s = arg;
    if (e->is_dir && strcmp(e->name, META_TOPIC_NAME "-0") != 0 && strcmp(e->name, JOURNAL_DIR) != 0 &&
        strcmp(e->name, "lost+found") != 0)
        snprintf(s->other, sizeof(s->other), "%s", e->name);
    return 0;
}

static void log_settings(const struct config *cfg, struct log_config *out)
{
    int64_t bytes = raft_segment_bytes(cfg);
    *out =
        (struct log_config){.segment_bytes = (uint32_t)SL_MIN(bytes, (int64_t)INT32_MAX),
                            .segment_ms = cfg_int(cfg, CFG_METADATA_LOG_SEGMENT_MS),
                            .retention_ms = -1, // trim.c applies the metadata's retention instead
                            .retention_bytes = -1,
                            .file_delete_delay_ms = cfg_int(cfg, CFG_INTERNAL_METADATA_DELETE_DELAY_MILLIS),
                            .index_interval_bytes = 4096,
                            .segment_index_bytes = 10u << 20,
                            .max_message_bytes = 8u << 20,
                            .timestamp_before_max_ms = INT64_MAX,
                            .timestamp_after_max_ms = INT64_MAX,
                            .producer_expiration_ms = INT64_MAX,
                            .min_insync_replicas = 1};
}

// The metadata log has the same topic id in every cluster, so its partition.metadata can be written again.
static int restore_identity(const struct meta *m)
{
    char path[SL_PATH_BYTES];
    struct sbuf text;
    sbuf_init(&text);
    snprintf(path, sizeof(path), "%s/%s-0/partition.metadata", m->dir, META_TOPIC_NAME);
    int rc = partition_metadata_print(&text, &meta_topic_uuid);
    rc = rc ? rc : fio_write_file(path, text.data, text.len);
    sbuf_free(&text);
    return rc;
}

int meta_restore_dir(const struct meta *m)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    // Without meta.properties the disk is not mounted, or all of it is lost, so nothing may be created here.
    snprintf(path, sizeof(path), "%s/meta.properties", m->dir);
    int rc = fio_stat(path, &st);
    snprintf(path, sizeof(path), "%s/%s-0", m->dir, META_TOPIC_NAME);
    rc = rc ? rc : fio_mkdir(path, 0755);
    rc = rc && rc != -EEXIST ? rc : fio_sync_dir(m->dir);
    return rc ? rc : restore_identity(m);
}

// Whether a snapshot can replace the log. A log without its bootstrap records has nothing to lose, and too little for a snapshot.
static bool is_replaceable(const struct meta *m)
{
    return state_feature(m, "metadata.version") != 0;
}

// Recovers the metadata log. If its partition.metadata is missing or corrupt, this writes the file again and repeats the recovery.
static int recover_log(struct meta *m, struct log_env *env, const struct log_config *lc, char *err,
                       size_t cap)
{
    struct log **out = &m->standalone->log;
    const struct log_left left = {.kind = store_kind(m->store),
                                  .sl = store_find_log(m->store, &meta_topic_uuid, 0),
                                  .refuses_holes = is_replaceable(m) && !SL_CANARY(COVERED_DAMAGE_CUTS)};
    int rc = log_recover(env, m->dir, META_TOPIC_NAME, &meta_topic_uuid, 0, &left, lc, out, err, cap);
    // After a crash the journal may have all records, and the directory then looks like an unfinished one.
    bool unnamed = rc == -ESTALE || (rc == -ENOENT && left.sl && store_log_has_entries(left.sl));
    if (!unnamed)
        return rc;
    if (SL_CANARY(UNNAMED_METADATA_IS_NEW))
        return -ESTALE;
    rc = restore_identity(m);
    if (!rc)
        sl_log(SL_WARN, "meta", "a missing or damaged file was written again file=%s/%s-0/partition.metadata",
               m->dir, META_TOPIC_NAME);
    return rc ? rc : log_recover(env, m->dir, META_TOPIC_NAME, &meta_topic_uuid, 0, &left, lc, out, err, cap);
}

// Checks that the recovered log ends where the loaded metadata does, and reads what the first append will need of the active segment,
// which recovery has not read. Returns -EBADMSG if the log cannot be continued.
static int check_recovered(const struct meta *m)
{
    struct log_ends e;
    int64_t first_ms;
    struct segment *s = log_segment_at(m->standalone->log, INT64_MAX);
    log_get_ends(m->standalone->log, &e);
    int rc = e.appended_end == m->next_offset ? 0 : -EBADMSG;
    if (rc || !s)
        return rc;
    rc = segment_first_ms(s, &first_ms);
    rc = rc ? rc : segment_load_index(s);
    (void)segment_close(s);
    return rc;
}

// Recovers the log, or creates it if the directory was only just formatted. A directory that has other subdirectories but no metadata log
// is refused, since metadata.log.dir is probably wrong.
static int open_log(struct meta *m, struct log_env *env, char *err, size_t cap)
{
    struct log_config lc;
    struct survey s = {0};
    log_settings(m->cfg, &lc);
    int rc = recover_log(m, env, &lc, err, cap);
    if (rc != -ENOENT || m->next_offset)
        return rc ? rc : check_recovered(m);
    rc = fio_listdir(m->dir, survey_dir, &s);
    if (!rc && s.other[0])
        return sl_fail(err, cap, -EUCLEAN,
                       "%s holds %s, but no metadata log: set metadata.log.dir to the directory that "
                       "has " META_TOPIC_NAME "-0",
                       m->dir, s.other);
    m->standalone->log =
        rc ? NULL : log_create(env, m->dir, META_TOPIC_NAME, &meta_topic_uuid, 0, 0, &lc, false, &rc);
    return m->standalone->log ? fio_sync_dir(m->dir) : rc;
}

// ---- replacing the log ------------------------------------------------------------------------------------
// Whether the file belongs to the old log: it is a segment, or any snapshot but the new one.
static bool is_replaced(void *arg, const struct io_dirent *e)
{
    const struct meta *m = arg;
    struct snapshot_id id;
    if (file_parse_snapshot(e->name, &id.offset, &id.epoch))
        return id.offset != m->next_offset || id.epoch != m->epoch;
    return replay_segment_base(e) >= 0;
}

// Removes the old log's files. With `keeps` they are only renamed, since a person may still be able to read lost settings from them.
static int remove_replaced(struct meta *m, const char *dir, bool keeps)
{
    char path[SL_PATH_BYTES], kept[SL_PATH_BYTES + sizeof(GIVEN_UP_SUFFIX)];
    struct sbuf names = {0};
    int rc = fio_names(dir, is_replaced, m, &names);
    for (size_t at = 0; !rc && at < names.len; at += strlen(names.data + at) + 1) {
        snprintf(path, sizeof(path), "%s/%.255s", dir, names.data + at);
        snprintf(kept, sizeof(kept), "%s" GIVEN_UP_SUFFIX, path);
        rc = keeps ? fio_rename(path, kept) : fio_unlink(path, false);
    }
    sbuf_free(&names);
    return rc ? rc : fio_sync_dir(dir);
}

// Discards an open metadata transaction. Its records were never applied, and its end is lost or was never written.
static void drop_transaction(struct meta *m)
{
    m->in_txn = false;
    recs_free(&m->txn_recs);
    recs_init(&m->txn_recs);
}

// Writes a snapshot at m->next_offset, removes the old files, and opens an empty log at that offset.
static int replace_log(struct meta *m, struct log_env *env, bool keeps_files, char *err, size_t cap)
{
    char dir[SL_DIR_BYTES];
    struct log_config lc;
    struct store_log *old = store_find_log(m->store, &meta_topic_uuid, 0);
    struct store_log empty = {.has_checkpoint = true,
                              .ckpt = {.log_start = m->next_offset,
                                       .end_offset = m->next_offset,
                                       .segment_base = -1,
                                       .leader_epoch = -1}};
    if (old)
        old->used = true;
    if (m->standalone->log)
        log_destroy(m->standalone->log);
    m->standalone->log = NULL;
    m->standalone->snapshot_bytes = 0;
    err[0] = 0;
    drop_transaction(m);
    log_settings(m->cfg, &lc);
    snprintf(dir, sizeof(dir), "%s/%s-0", m->dir, META_TOPIC_NAME);
    int rc = meta_restore_dir(m);
    rc = rc ? rc : tombstones_save(m) ? snapshot_store(m) : -EIO;
    rc = rc ? rc : remove_replaced(m, dir, keeps_files);
    return rc ? rc
              : log_recover(env, m->dir, META_TOPIC_NAME, &meta_topic_uuid, 0,
                            &(struct log_left){.kind = STORE_OURS, .sl = &empty}, &lc, &m->standalone->log,
                            err, cap);
}

// All metadata is loaded by now, so whatever recovery finds corrupt is not needed, and the log can be replaced. That is also done if the
// survey has `fell_back` to an older snapshot.
static int open_or_replace(struct meta *m, struct log_env *env, bool fell_back, char *err, size_t cap)
{
    int rc = fell_back && is_replaceable(m)
                 ? sl_fail(err, cap, -EUCLEAN, "the newest snapshot is damaged or missing")
                 : open_log(m, env, err, cap);
    bool damaged = rc == -EUCLEAN || rc == -EBADMSG || rc == -EPROTONOSUPPORT || rc == -ENOENT;
    if (!damaged || !is_replaceable(m) || SL_CANARY(COVERED_DAMAGE_REFUSED))
        return rc;
    reactor_count(m->r, METRIC_SCRUB_FOUND_METADATA, 1);
    sl_log(SL_WARN, "meta", "damaged metadata files are replaced by a snapshot dir=%s offset=%lld: %s",
           m->dir, (long long)m->next_offset, err[0] ? err : "a segment is damaged or missing");
    return replace_log(m, env, false, err, cap);
}

// ---- loading ----------------------------------------------------------------------------------------------
// Reads the epoch from quorum-state, and refuses a directory whose file names other voters.
static int load_quorum(struct meta *m, char *err, size_t cap)
{
    struct quorum_state q;
    int rc = meta_survey_quorum(m->dir, &q, err, cap);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < q.voter_count && q.version == 0; i++)
        if (q.voter_count > 1 || q.voters[i] != m->id.node_id)
            return sl_fail(err, cap, -EPROTONOSUPPORT, META_OF_CLUSTER, m->dir);
    m->epoch = SL_MAX(m->epoch, q.leader_epoch);
    return 0;
}

struct loading {
    struct meta_survey survey;
    struct meta *m;
    char *err;
    size_t cap;
};

// The survey's visitor. A batch that begins above `from` follows lost records, among which an open transaction may have ended. Any batch
// shows that the topic deletions before it were finished (deletions.h).
static int apply_batch(struct meta_survey *s, const uint8_t *p, const struct batch_info *b, int64_t from)
{
    struct loading *x = SL_CONTAINER_OF(s, struct loading, survey);
    if (from == INT64_MIN && !s->snapshot && !batch_info_is_control(b))
        return 0; // a snapshot at offset 0 has bootstrap records, which the log repeats
    if (from >= 0 && b->base_offset > from)
        drop_transaction(x->m);
    deletions_forget(x->m);
    x->m->standalone->snapshot_bytes += from >= 0 ? b->size : 0;
    return replay_batch(x->m, p, b, from, s->gaps > 0, x->err, x->cap);
}

int meta_freeze_at_boot(struct meta *m)
{
    struct image *img = meta_freeze(m);
    if (!img)
        return -ENOMEM;
    image_free(m->image);
    m->image = img;
    return 0;
}

static int load(struct meta *m, struct log_env *env, char *err, size_t cap)
{
    struct loading x = {
        {.store = m->store, .visit = apply_batch, .accepts_loss = meta_is_given_up(m->dir)}, m, err, cap};
    const struct meta_survey *s = &x.survey;
    struct log_ends e;
    int rc = load_quorum(m, err, cap);
    rc = rc ? rc : meta_survey(&x.survey, err, cap);
    if (rc)
        return rc;
    bool lost = s->accepts_loss && meta_survey_may_lack(s);
    m->epoch = SL_MAX(m->epoch, s->epoch);
    m->next_offset = s->end;
    if (lost) {
        sl_log(SL_WARN, "meta",
               "lost metadata was given up: check topics, settings, ACLs, users and quotas dir=%s", m->dir);
        m->next_offset = SL_MAX(s->end, s->committed) + 1; // no other snapshot has this name
        drop_transaction(m);
        deletions_forget(m); // every directory becomes a topic again
        rc = give_up_complete(m, err, cap);
    }
    if (!rc)
        rc = state_feature(m, "metadata.version") ? dirs_check_version(m, err, cap)
                                                  : meta_load_bootstrap(m, err, cap);
    rc = rc ? rc : meta_freeze_at_boot(m);
    rc = rc ? rc : acls_check_enforced(m, err, cap);
    if (!rc)
        rc = lost ? replace_log(m, env, true, err, cap) : open_or_replace(m, env, s->fell_back, err, cap);
    if (!rc && s->accepts_loss)
        rc = give_up_end(m);
    if (rc)
        return err[0] ? rc : sl_fail(err, cap, rc, "%s/%s-0: %s", m->dir, META_TOPIC_NAME, strerror(-rc));
    deletions_resolve(m);
    log_get_ends(m->standalone->log, &e);
    SL_ASSERT(e.appended_end == m->next_offset);
    m->epoch = SL_MAX(m->epoch, e.leader_epoch) + 1; // every start of the broker is an election
    return log_set_leader_epoch(m->standalone->log, m->epoch);
}

int meta_load(struct reactor *r, struct log_env *env, struct store *st, const struct config *cfg,
              const struct meta_identity *id, struct meta **out, struct log **log, char *err, size_t cap)
{
    struct meta *m = meta_new(r, st, cfg, id);
    if (!m || standalone_attach(m)) {
        free(m); // it owns nothing yet
        return sl_fail(err, cap, -ENOMEM, "out of memory for metadata");
    }
    err[0] = 0;
    int rc = load(m, env, err, cap);
    if (rc) {
        meta_destroy(m);
        return rc;
    }
    *out = m;
    *log = m->standalone->adopted = m->standalone->log;
    m->standalone->log = NULL;
    return 0;
}
