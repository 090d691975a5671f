// Writes the snapshots of a standalone broker's metadata. They use the quorum's encoder, and name the broker as the only voter.
//
// The worker calls snapshot_maybe after each request. A snapshot is due after metadata.log.max.record.bytes.between.snapshots, or after
// metadata.log.max.snapshot.interval.ms if anything was appended. Then trim.c may remove older snapshots and segments.
//
// If the write fails, that is logged, and the log still holds everything. The next attempt comes when a snapshot is due again.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/base/canary.h"
#include "engine/base/path_sizes.h"
#include "engine/base/point.h"
#include "engine/raft/format.h"

#include <errno.h>
#include <stdio.h>

static int encode(const struct meta *m, const struct recs *rs, int64_t now, struct sbuf *out)
{
    struct meta_endpoint self;
    meta_controller_endpoint(m->cfg, &self);
    struct raft_format f = {.listener = self.listener,
                            .voters = {{.id = m->id.node_id, .address = {.port = self.port}}},
                            .directories = {m->id.directory_id},
                            .voters_n = m->kraft_version == 1,
                            .records = rs->v,
                            .records_n = rs->n,
                            .epoch = m->epoch,
                            .last_ms = now};
    snprintf(f.voters[0].address.host, sizeof(f.voters[0].address.host), "%s", self.host);
    return raft_format_snapshot(&f, out);
}

int snapshot_store(struct meta *m)
{
    struct recs rs;
    struct sbuf bytes;
    char path[SL_PATH_BYTES];
    int64_t now = reactor_wall_ms(m->r);
    struct snapshot_id id = {m->next_offset, m->epoch};
    SL_ASSERT(list_empty(&m->changed) && id.offset > 0);
    recs_init(&rs);
    sbuf_init(&bytes);
    snapshot_path(m->dir, &id, path, sizeof(path));
    snapshot_records(m, &rs);
    int rc = rs.rc ? rs.rc : encode(m, &rs, now, &bytes);
    if (SL_CANARY(META_CUT_EARLY) && m->standalone->adopted)
        (void)meta_start_log_at(m, id.offset);
    SL_POINT("metadata-snapshot-writing");
    rc = rc ? rc : fio_write_file(path, bytes.data, bytes.len);
    if (rc)
        sl_log(SL_WARN, "meta", "no snapshot was written path=%s: %s", path, strerror(-rc));
    else
        sl_log(SL_INFO, "meta", "snapshot path=%s records=%u bytes=%zu", path, rs.n, bytes.len);
    sbuf_free(&bytes);
    recs_free(&rs);
    return rc;
}

// No snapshot is written inside a metadata transaction, or if the log has had records that a snapshot cannot represent. The notes of
// deleted topics must be durable first (engine/meta/tombstones.h), since a snapshot drops their removal records.
int snapshot_write(struct meta *m)
{
    m->standalone->snapshot_bytes = 0;
    m->standalone->snapshot_ms = reactor_wall_ms(m->r);
    return m->beyond_snapshots || m->in_txn || !tombstones_save(m) ? -EAGAIN : snapshot_store(m);
}

void snapshot_maybe(struct meta *m)
{
    int64_t most = cfg_int(m->cfg, CFG_METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS),
            interval = cfg_int(m->cfg, CFG_METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS);
    bool old = interval > 0 && reactor_wall_ms(m->r) - m->standalone->snapshot_ms >= interval;
    if (m->broken || !m->standalone->snapshot_bytes || (m->standalone->snapshot_bytes < most && !old))
        return;
    if (!snapshot_write(m)) // after a failure the log still holds everything
        meta_trim(m);
}
