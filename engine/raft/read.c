// raft_read: delivers the metadata log's committed records to the *reader*, the one fiber that applies them.
//
// A reader that is behind the newest snapshot first gets that snapshot, and then the batches after it up to the high watermark. Bytes
// are loaded under the quorum's lock, from memory if possible, and delivered without it, so that a slow reader holds up neither fetches
// nor votes. Batches that are in memory are even loaded while another fiber holds the lock. Control batches are skipped.
//
// An error from a callback ends the call. An unreadable file, a malformed record or a compressed batch fails the quorum.
#include "engine/raft/raft_private.h"

enum { READ_BYTES = 256 << 10 };

// `offset` is reported for every record, as in a snapshot; with -1 each record has its own. Records below read_end are skipped.
static int deliver_batch(struct raft *q, const struct raft_reader *to, const uint8_t *p, int64_t offset)
{
    struct record_iter it;
    struct record r;
    int rc;
    if (batch_attributes(p) & BATCH_ATTR_CONTROL)
        return 0;
    if (batch_attr_codec(batch_attributes(p)) != BATCH_CODEC_NONE) {
        raft_fail(q, -EPROTONOSUPPORT, "%s holds a compressed batch, which no version of Kafka writes there",
                  q->log.dir);
        return -EPROTONOSUPPORT;
    }
    record_iter_init(&it, p + BATCH_RECORDS, batch_size(p) - BATCH_RECORDS, batch_record_count(p));
    while ((rc = record_iter_next(&it, &r)) > 0) {
        int64_t own = offset < 0 ? batch_base_offset(p) + r.offset_delta : offset;
        rc = own < q->status.read_end ? 0
                                      : to->record(to->arg, own, r.value.p, (size_t)SL_MAX(r.value.len, 0));
        if (rc)
            return rc;
    }
    return raft_check_disk(q, rc ? -EUCLEAN : 0);
}

static int deliver_snapshot(struct raft *q, const struct raft_reader *to, struct rlog_point id)
{
    const uint8_t *p = (const uint8_t *)q->reading.data, *stop = p + q->reading.len;
    int rc = to->reset(to->arg, id.end);
    for (; !rc && p < stop; p += batch_size(p))
        rc = deliver_batch(q, to, p, id.end - 1);
    if (rc)
        return rc;
    q->status.read_end = id.end;
    q->read_epoch = id.epoch;
    q->read_ms = batch_max_timestamp((const uint8_t *)q->reading.data);
    q->snapshot_bytes = 0;
    return 0;
}

static int deliver_log(struct raft *q, const struct raft_reader *to, int64_t committed)
{
    const uint8_t *p = (const uint8_t *)q->reading.data, *stop = p + q->reading.len;
    for (; p < stop && batch_base_offset(p) + batch_last_offset_delta(p) < committed; p += batch_size(p)) {
        int rc = deliver_batch(q, to, p, -1);
        if (rc)
            return rc;
        q->status.read_end = batch_base_offset(p) + batch_last_offset_delta(p) + 1;
        q->read_epoch = batch_leader_epoch(p);
        q->read_ms = batch_max_timestamp(p);
        q->snapshot_bytes += batch_size(p);
    }
    return 0;
}

// A snapshot that was just fetched from the leader is taken from memory.
static int load_snapshot(struct raft *q, struct rlog_point id)
{
    struct voter_set voters;
    q->reading = q->fetched;
    sbuf_init(&q->fetched);
    int rc = q->reading.len ? 0 : raft_snapshot_load(q, id, &q->reading, &voters);
    return SL_MIN(rc, 0);
}

static int load_batches(struct raft *q, int64_t from)
{
    rlog_unread_release(&q->log, from);
    int rc = rlog_unread_copy(&q->log, from, READ_BYTES, &q->reading);
    return rc == -ERANGE ? rlog_read(&q->log, from, READ_BYTES, &q->reading) : rc;
}

// Loads the next batches from memory while another fiber holds the lock, and returns whether that was possible. It is safe because
// committed records do not change, whatever that fiber is writing.
static bool load_beside_write(struct raft *q)
{
    int64_t from = q->status.read_end;
    return q->stall.holder && !q->closed && !q->status.failed && from >= rlog_newest_snapshot(&q->log).end &&
           !rlog_unread_copy(&q->log, from, READ_BYTES, &q->reading);
}

static int read_some(struct raft *q, const struct raft_reader *to)
{
    raft_lock(q);
    struct rlog_point id = rlog_newest_snapshot(&q->log);
    int64_t from = q->status.read_end, committed = q->status.high_watermark;
    int rc = q->closed ? -ESHUTDOWN : q->status.failed;
    if (!rc && from < id.end)
        rc = raft_check_disk(q, load_snapshot(q, id));
    else if (!rc && from < committed)
        rc = raft_check_disk(q, load_batches(q, from));
    raft_unlock(q);
    if (!rc && from < committed)
        rc = from < id.end ? deliver_snapshot(q, to, id) : deliver_log(q, to, committed);
    return rc;
}

int raft_read(struct raft *q, const struct raft_reader *reader)
{
    const struct raft_status *s = &q->status;
    int64_t began = s->read_end, before = -1, goal = s->high_watermark;
    int rc = s->failed;
    while (!rc && s->read_end < goal && s->read_end > before) {
        before = s->read_end;
        rc = load_beside_write(q) ? deliver_log(q, reader, s->high_watermark) : read_some(q, reader);
        sbuf_free(&q->reading);
    }
    raft_publish(q);
    return rc ? rc : s->read_end > began;
}
