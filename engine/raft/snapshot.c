// Encodes, checks and writes snapshots of the metadata log (KIP-630). A snapshot has a control batch with SnapshotHeader and, from
// kraft.version 1 on, KRaftVersion and KRaftVoters; then batches of data records; then a control batch with SnapshotFooter. Its offsets
// count from 0.
//
// The records come from the *reader*, the fiber that applies the log. It calls raft_snapshot when raft_snapshot_due says so. That
// writes the file under the quorum's lock, and then applies retention, or replaces the files of a corrupt log (repair.c).
//
// A snapshot that cannot be written is only logged, and the next one is tried when it is due. A failure of retention or of the repair
// fails the quorum.
#include "engine/raft/raft_private.h"

#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/io/expiry_clock.h"
#include "engine/raft/format.h"

#include <stdio.h>

enum { BATCH_BYTES = 512 << 10 };

int raft_snapshot_check(const uint8_t *p, size_t n, const char *listener, struct voter_set *voters)
{
    struct batch_info b;
    int found = 0, last = -1;
    for (size_t at = 0; at < n; at += b.size) {
        if (batch_parse(p + at, n - at, &b) || !batch_crc_ok(p + at))
            return -EUCLEAN;
        int rc = batch_info_is_control(&b) ? voters_parse(p + at, listener, voters) : 0;
        if (rc < 0)
            return rc;
        found |= rc;
        last = batch_info_is_control(&b) ? record_control_of(p + at, &b) : -1;
        if (!at && last != RECORD_CONTROL_SNAPSHOT_HEADER)
            return -EUCLEAN;
    }
    return last == RECORD_CONTROL_SNAPSHOT_FOOTER ? found : -EUCLEAN;
}

int raft_snapshot_load(struct raft *q, struct rlog_point id, struct sbuf *out, struct voter_set *voters)
{
    char path[SL_PATH_BYTES];
    struct io_stat st = {0};
    rlog_snapshot_path(&q->log, id, path);
    int rc = fio_stat(path, &st);
    rc = rc ? rc : st.size > RLOG_SNAPSHOT_MAX ? -EFBIG : rlog_read_file(path, 0, st.size, out);
    return rc ? rc : raft_snapshot_check((const uint8_t *)out->data, out->len, q->self.listener, voters);
}

// Appends the builder's records to `out` as one batch, and empties the builder.
static int put_batch(struct sbuf *out, struct batch_builder *b, struct batch_options *o, bool control)
{
    const uint8_t *p = NULL;
    size_t n = 0;
    o->control = control;
    int rc = batch_builder_finish(b, o, NULL, &p, &n);
    rc = rc ? rc : sbuf_append(out, p, n);
    o->base_offset += b->count;
    batch_builder_reset(b);
    return rc;
}

int raft_snapshot_encode(struct sbuf *out, int32_t epoch, int64_t last_ms, const struct voter_set *voters,
                         const struct raft_record *v, uint32_t n)
{
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    o.leader_epoch = epoch;
    int rc = batch_builder_snapshot_header(&b, last_ms, last_ms);
    if (!rc && voters)
        rc = voters_put(&b, last_ms, voters, true);
    rc = rc ? rc : put_batch(out, &b, &o, true);
    for (uint32_t i = 0; i < n && !rc; i++) {
        rc = batch_builder_append(&b, last_ms, RECORD_NULL, record_bytes_make(v[i].p, v[i].n), NULL, 0);
        if (!rc && (i + 1 == n || batch_builder_size(&b) + v[i + 1].n > BATCH_BYTES))
            rc = put_batch(out, &b, &o, false);
    }
    rc = rc ? rc : batch_builder_snapshot_footer(&b, last_ms);
    rc = rc ? rc : put_batch(out, &b, &o, true);
    batch_builder_destroy(&b);
    return !rc && out->len > RLOG_SNAPSHOT_MAX ? -EFBIG : rc;
}

int raft_format_snapshot(const struct raft_format *f, struct sbuf *out)
{
    struct voter_set s = {.n = f->voters_n};
    for (uint32_t i = 0; i < s.n; i++) {
        s.v[i] = (struct voter){.key = {f->voters[i].id, f->directories[i]}, .address = f->voters[i].address};
        snprintf(s.v[i].listener, sizeof(s.v[i].listener), "%s", f->listener);
    }
    return raft_snapshot_encode(out, f->epoch, f->last_ms, s.n ? &s : NULL, f->records, f->records_n);
}

bool raft_snapshot_due(const struct raft *q)
{
    int64_t most = cfg_int(q->o.cfg, CFG_METADATA_LOG_MAX_RECORD_BYTES_BETWEEN_SNAPSHOTS);
    int64_t interval = cfg_int(q->o.cfg, CFG_METADATA_LOG_MAX_SNAPSHOT_INTERVAL_MS);
    bool old = interval > 0 && q->snapshot_at && (int64_t)((raft_now(q) - q->snapshot_at) / MS) >= interval;
    return raft_repair_due(q) || (q->snapshot_bytes && (old || q->snapshot_bytes >= (uint64_t)most));
}

static int write_snapshot(struct raft *q, struct rlog_point id, const struct raft_record *v, uint32_t n)
{
    SL_ASSERT(id.end <= q->log.committed || SL_CANARY(APPLY_UNCOMMITTED)); // the log below it may be deleted
    const struct voter_set *then = voters_before(q, id.end);
    sbuf_reset(&q->bytes);
    int rc = raft_snapshot_encode(&q->bytes, id.epoch, q->read_ms, then, v, n);
    rc = rc ? rc : rlog_add_snapshot(&q->log, id, q->bytes.data, q->bytes.len, false);
    sbuf_free(&q->bytes);
    if (rc) {
        SL_LOG_EVERY(10000, SL_WARN, "quorum", "no snapshot was written dir=%s: %s", q->log.dir,
                     strerror(-rc));
        return rc;
    }
    sl_log(SL_INFO, "quorum", "snapshot offset=%lld records=%u", (long long)id.end, n);
    if (then) {
        struct voter_set copy = *then;
        voters_rebase(q, id.end, &copy);
    }
    return 0;
}

static int trim(struct raft *q)
{
    int64_t keep_ms = cfg_int(q->o.cfg, CFG_METADATA_MAX_RETENTION_MS);
    return raft_check_disk(q, rlog_trim(&q->log, cfg_int(q->o.cfg, CFG_METADATA_MAX_RETENTION_BYTES),
                                        keep_ms < 0 ? INT64_MIN : expiry_now_ms(q->r) - keep_ms));
}

int raft_snapshot(struct raft *q, const struct raft_record *v, uint32_t n)
{
    raft_lock(q);
    struct rlog_point id = {q->status.read_end, q->read_epoch};
    int rc = q->closed ? -ESHUTDOWN : q->status.failed;
    q->snapshot_bytes = 0;
    q->snapshot_at = raft_now(q);
    bool repairs = !rc && raft_repair_begin(q, id.end);
    if (repairs || (!rc && id.end > rlog_newest_snapshot(&q->log).end)) {
        rc = write_snapshot(q, id, v, n);
        rc = rc ? rc : repairs ? raft_repair_finish(q) : trim(q);
    }
    raft_unlock(q);
    return rc;
}
