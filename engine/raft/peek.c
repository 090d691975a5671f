// Reads the stored metadata log during startup, without moving the position of raft_read (peek.h). It passes the data records of the
// newest snapshot to a callback, and then those of the log after it, whether committed or not. Control batches and compressed batches
// are skipped. A read error ends the walk, and is returned.
#include "engine/raft/peek.h"

#include "engine/raft/raft_private.h"

enum { READ_BYTES = 256 << 10 };

// Passes the batches' data records to `each`, frees the batches, and returns the offset after them.
static int64_t deliver(struct sbuf *batches, bool is_snapshot, raft_peek_fn each, void *arg)
{
    struct record_iter it;
    struct record r;
    int64_t end = 0;
    for (size_t at = 0; at < batches->len;) {
        const uint8_t *p = (const uint8_t *)batches->data + at;
        at += batch_size(p);
        end = batch_base_offset(p) + batch_last_offset_delta(p) + 1;
        if (batch_attributes(p) & BATCH_ATTR_CONTROL ||
            batch_attr_codec(batch_attributes(p)) != BATCH_CODEC_NONE)
            continue;
        record_iter_init(&it, p + BATCH_RECORDS, batch_size(p) - BATCH_RECORDS, batch_record_count(p));
        while (record_iter_next(&it, &r) > 0)
            each(arg, r.value.p, (size_t)SL_MAX(r.value.len, 0), is_snapshot);
    }
    sbuf_free(batches);
    return end;
}

int raft_peek(struct raft *q, raft_peek_fn each, void *arg)
{
    struct voter_set voters;
    struct sbuf batches = {0};
    struct rlog_point snapshot = rlog_newest_snapshot(&q->log);
    int rc = snapshot.end > 0 ? raft_snapshot_load(q, snapshot, &batches, &voters) : 0;
    if (rc >= 0)
        (void)deliver(&batches, true, each, arg);
    for (int64_t at = snapshot.end; rc >= 0 && at < q->log.end;) {
        rc = rlog_read(&q->log, at, READ_BYTES, &batches);
        at = rc ? at : deliver(&batches, false, each, arg);
    }
    sbuf_free(&batches);
    return SL_MIN(rc, 0);
}
