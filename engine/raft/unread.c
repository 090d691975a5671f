// Keeps the metadata log's last batches in memory, until the *reader*, the fiber that applies committed records, has passed them. With
// the reader's state they are a whole copy of the log. So corrupt files take nothing from a running node, not even records that it has
// acknowledged and that are not committed yet.
//
// The batches lie back to back in one buffer, and always reach to the log's end. Beyond RLOG_UNREAD_MAX bytes the oldest are dropped,
// and after a failed allocation all are. Reads of those then need the files, and a repair has to wait until the reader has passed them.
#include "engine/raft/log_private.h"

#include <errno.h>

static const uint8_t *byte_at(const struct rlog_unread *u, size_t at)
{
    return (const uint8_t *)u->bytes.data + at;
}

static int64_t end_of(const uint8_t *batch)
{
    return batch_base_offset(batch) + batch_last_offset_delta(batch) + 1;
}

// Returns the position of the first batch that holds `offset` or a later one, or else the buffer's length.
static size_t seek(const struct rlog_unread *u, int64_t offset)
{
    size_t at = u->head;
    while (at < u->bytes.len && end_of(byte_at(u, at)) <= offset)
        at += batch_size(byte_at(u, at));
    return at;
}

// Frees the bytes before `head`, once they are at least half of the buffer.
static void shrink(struct rlog_unread *u)
{
    struct sbuf rest = {0};
    size_t n = u->bytes.len - u->head;
    if (u->head < n || (n && sbuf_append(&rest, byte_at(u, u->head), n)))
        return;
    sbuf_free(&u->bytes);
    u->bytes = rest;
    u->head = 0;
}

void rlog_unread_release(struct rlog *l, int64_t end)
{
    l->unread.head = seek(&l->unread, end);
    shrink(&l->unread);
}

void rlog_unread_add(struct rlog *l, const uint8_t *batch)
{
    struct rlog_unread *u = &l->unread;
    // Batches that a start finds already committed are not kept: there may be many, and the reader takes them at once.
    bool wanted = l->end >= SL_MAX(l->committed, rlog_newest_snapshot(l).end);
    if (!wanted || sbuf_append(&u->bytes, batch, batch_size(batch)))
        u->head = u->bytes.len;
    while (u->bytes.len - u->head > RLOG_UNREAD_MAX)
        u->head += batch_size(byte_at(u, u->head));
    shrink(u);
}

void rlog_unread_truncate(struct rlog *l)
{
    l->unread.bytes.len = seek(&l->unread, l->end);
}

const uint8_t *rlog_unread_from(const struct rlog *l, int64_t offset, size_t *n)
{
    const struct rlog_unread *u = &l->unread;
    size_t at = seek(u, offset);
    bool held = at < u->bytes.len && batch_base_offset(byte_at(u, at)) <= offset;
    *n = held ? u->bytes.len - at : 0;
    return held ? byte_at(u, at) : NULL;
}

int rlog_unread_copy(const struct rlog *l, int64_t offset, size_t most, struct sbuf *out)
{
    size_t held = 0, n = 0;
    const uint8_t *p = rlog_unread_from(l, offset, &held);
    if (!p)
        return -ERANGE;
    do
        n += batch_size(p + n);
    while (n < held && n + batch_size(p + n) <= most);
    sbuf_reset(out);
    return sbuf_append(out, p, n);
}
