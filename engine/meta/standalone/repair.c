// Finds corrupt or missing metadata files of a running standalone broker, and repairs them from the metadata in memory.
//
// The log's shard checks the segments. standalone_scrub checks the snapshots and quorum-state, and a shutdown checks that the active
// segment still exists. meta_repair then writes a snapshot at the log's end, moves the log start there so that the old segments go,
// removes the older snapshots, and writes quorum-state again. As in trim.c, the snapshot is durable before anything is removed.
//
// A repair that fails is logged, and tried again after 10 s at the earliest, and once more at shutdown. Until it succeeds, the memory may
// be the only whole copy of the metadata.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/log/clean/repair.h"
#include "engine/log/format/textfiles.h"
#include "engine/meta/scrub.h"
#include "proto/gen/no_op_record.h"

#include <stdio.h>
#include <stdlib.h>

// The least time between two repairs; ten times that after a failure.
static const uint64_t RETRY_NS = 1000000000;

// Returns -EUCLEAN if quorum-state is corrupt, or has another epoch or voter; else 0 or -errno. Sets `path` for the report.
static int check_quorum_state(const struct meta *m, char *path, size_t cap)
{
    struct quorum_state q;
    uint8_t *text = NULL;
    size_t n = 0;
    (void)snprintf(path, cap, "%s/" META_TOPIC_NAME "-0/quorum-state", m->dir);
    int rc = fio_read_file(path, 64 << 10, &text, &n);
    if (!rc && (quorum_state_parse((const char *)text, n, &q) || q.leader_epoch != m->epoch ||
                (q.voter_count && q.voters[0] != m->id.node_id)))
        rc = -EUCLEAN;
    free(text);
    return rc;
}

// Checks that a snapshot reaches the log start, and that all snapshots are whole. After an error `path` names the file.
static int check_snapshots(struct meta *m, const struct raft_pace *pace, char *path, size_t cap)
{
    struct snapshots all;
    struct log_ends e;
    log_get_ends(m->standalone->adopted, &e);
    (void)snprintf(path, cap, "%s/" META_TOPIC_NAME "-0/*.checkpoint", m->dir);
    int rc = snapshots_list(m->dir, &all);
    if (!rc && (all.n ? all.v[all.n - 1].offset : 0) < e.log_start)
        rc = -ENOENT;
    for (uint32_t i = 0; !rc && i < all.n; i++) {
        snapshot_path(m->dir, &all.v[i], path, cap);
        rc = raft_scrub_snapshot(path, pace);
        rc = rc == -ENOENT ? 0 : rc; // it was trimmed meanwhile
    }
    snapshots_free(&all);
    return rc;
}

// Whether the active segment's file was removed. Appends would not notice that, since writes to a removed file succeed.
static bool lacks_active_segment(const struct meta *m, char *path, size_t cap)
{
    struct io_stat st;
    const struct segment *s = log_segment_at(m->standalone->adopted, INT64_MAX);
    if (!s || s->name != SEG_NAMED)
        return false;
    segment_path(s, SEG_LOG, path, cap);
    return fio_stat(path, &st) == -ENOENT;
}

static bool is_running(const struct meta *m)
{
    return m->begun && !m->broken && !store_failed(m->store);
}

void standalone_scrub(struct meta *m, const struct raft_pace *pace)
{
    char path[SL_PATH_BYTES];
    struct standalone *s = m->standalone;
    uint64_t repair_at = s->repair_at;
    if (!is_running(m) || s->damaged)
        return;
    int rc = check_snapshots(m, pace, path, sizeof(path));
    rc = rc ? rc : check_quorum_state(m, path, sizeof(path));
    // If a repair has run meanwhile, the finding may be out of date.
    if (raft_is_damage(rc) && repair_at == s->repair_at && is_running(m)) {
        raft_report_damage(rc, path);
        s->damaged = true;
    }
}

// Whether a segment is corrupt, and the shard has failed to repair it from its cache.
static bool has_damaged_segment(const struct log *l)
{
    const struct segment *s = log_doubted_segment(l, -1);
    while (s && !s->damage.no_copy)
        s = log_doubted_segment(l, s->base_offset);
    return s;
}

bool meta_repair_due(const struct meta *m)
{
    const struct standalone *s = m->standalone;
    return is_running(m) && reactor_now(m->r) >= s->repair_at &&
           (s->damaged || has_damaged_segment(s->adopted)) && !SL_CANARY(META_DAMAGE_STAYS);
}

static int remove_older_snapshots(const struct meta *m)
{
    char path[SL_PATH_BYTES];
    struct snapshots all;
    int rc = snapshots_list(m->dir, &all);
    for (uint32_t i = 0; !rc && i < all.n && all.v[i].offset < m->next_offset; i++) {
        snapshot_path(m->dir, &all.v[i], path, sizeof(path));
        rc = fio_unlink(path, false);
    }
    snapshots_free(&all);
    return rc;
}

// Appends a NoOpRecord if the active segment is empty, because only a segment with a record can be rolled.
static int fill_active_segment(struct meta *m)
{
    struct recs rs;
    recs_init(&rs);
    if (!log_segment_at(m->standalone->adopted, INT64_MAX)->size)
        recs_add(&rs, REC_NO_OP, 0, &(struct kp_no_op_record){0});
    int rc = meta_append(m, &rs, false);
    recs_free(&rs);
    return rc;
}

static int replace_segments(struct meta *m)
{
    char path[SL_PATH_BYTES];
    bool removed = lacks_active_segment(m, path, sizeof(path));
    int rc = meta_restore_dir(m);
    if (!rc && removed)
        rc = fill_active_segment(m);
    rc = rc ? rc : snapshot_write(m);
    if (rc)
        return rc;
    struct segment *active = log_segment_at(m->standalone->adopted, INT64_MAX);
    if (removed && active->size) // flag it as corrupt, so that the move of the log start removes it too
        active->damage.no_copy = true;
    return meta_start_log_at(m, m->next_offset);
}

void meta_repair(struct meta *m)
{
    struct standalone *s = m->standalone;
    s->damaged = true;
    s->repair_at = reactor_now(m->r);
    int rc = replace_segments(m);
    rc = rc ? rc : remove_older_snapshots(m);
    rc = rc ? rc : meta_write_quorum_state(m); // which syncs the directory
    if (!rc && has_damaged_segment(s->adopted))
        rc = -EAGAIN;
    s->damaged = rc != 0;
    s->repair_at = reactor_now(m->r) + (rc ? 10 * RETRY_NS : RETRY_NS);
    if (rc)
        sl_log(SL_ERROR, "meta",
               "the damaged metadata log is not repaired yet; keep the broker running dir=%s: %s", m->dir,
               strerror(-rc));
    else
        sl_log(SL_WARN, "meta", "the damaged metadata log was written again from memory dir=%s start=%lld",
               m->dir, (long long)m->next_offset);
}

// Checks for a removed metadata directory before the broker exits. The memory would be its last copy, and the scrubber's periodic checks
// may not have noticed yet.
void meta_repair_at_stop(struct meta *m)
{
    char path[SL_PATH_BYTES];
    struct standalone *s = m->standalone;
    if (is_running(m) && !s->damaged && lacks_active_segment(m, path, sizeof(path))) {
        raft_report_damage(-ENOENT, path);
        s->damaged = true;
    }
    s->repair_at = 0;
    if (meta_repair_due(m))
        meta_repair(m);
}
