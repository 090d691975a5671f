// Scrubs the metadata log: reads its files past the page cache, to find corruption while the node can still repair it from memory.
// scrub.h has the interface.
//
// A pass checks quorum-state, sluice.tail, partition.metadata, the segments, and then the snapshots. A file that can change is read
// under the quorum's lock, piece by piece, so any difference from the state in memory is corruption. Snapshots are read without the
// lock, so a finding counts only if the snapshot was not removed or replaced meanwhile.
//
// A read that fails with EIO is tried three times. The first corrupt, unreadable or missing file ends the pass, and marks the log for
// repair (repair.c).
#include "engine/raft/raft_private.h"

#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/format/two_slots.h"

#include <stdlib.h>

enum { PIECE = 64 << 10, TRIES = 3, RETRY_MS = 100 };

void raft_report_damage(int rc, const char *path)
{
    reactor_count(fiber_reactor(fiber_current()), METRIC_SCRUB_FOUND_METADATA, 1);
    sl_log(SL_ERROR, "scrub", "a metadata file is damaged, and will be replaced from memory file=%s: %s",
           path, rc == -EUCLEAN ? "its content is not what was written" : strerror(-rc));
}

// Returns the bytes read, which are fewer than `n` only at the file's end.
static int read_blocks(io_file f, uint8_t *blocks, size_t n, uint64_t pos, uint64_t size)
{
    size_t got = 0;
    for (int tries = 1; got < n && pos + got < size;) {
        int rc = fio_read_once(f, blocks + got, n - got, pos + got);
        if (rc > 0)
            got += (size_t)rc;
        else if (!rc)
            break;
        else if (rc == -EIO && tries++ < TRIES)
            fiber_sleep(RETRY_MS * MS);
        else
            return rc;
    }
    return (int)got;
}

// As rlog_read_file, but past the page cache. Sets *size to the file's size.
static int read_disk(const char *path, uint64_t pos, size_t n, struct sbuf *out, uint64_t *size)
{
    struct io_stat st = {0};
    size_t skip = pos % IO_BLOCK, room = SL_ALIGN_UP(skip + n + 1, (size_t)IO_BLOCK);
    sbuf_reset(out);
    int rc = fio_stat(path, &st);
    io_file f = rc ? rc : fio_open(path, IO_RDONLY | IO_DIRECT, 0);
    if (f < 0)
        return f;
    *size = st.size;
    uint8_t *blocks = aligned_alloc(IO_BLOCK, room);
    rc = blocks ? read_blocks(f, blocks, room, pos - skip, st.size) : -ENOMEM;
    if (rc > (int)skip)
        rc = sbuf_append(out, blocks + skip, SL_MIN((size_t)rc - skip, n));
    free(blocks);
    (void)fio_close(f);
    return SL_MIN(rc, 0);
}

// ---- snapshots ------------------------------------------------------------------------------------------------------------
struct snapshot_check {
    uint64_t pos;           // bytes checked so far
    struct rlog_point next; // the offset and epoch that the next batch must have; no CRC covers them
    size_t wanted;          // bytes of the next read
    bool ended;             // the last batch was the footer
};

// Checks the `n` bytes that were read at c->pos. If they hold only the beginning of a large batch, the next read is made to fit it.
static int check_batches(struct snapshot_check *c, const uint8_t *p, size_t n)
{
    struct batch_info b;
    if (n < BATCH_HEADER_SIZE)
        return -EUCLEAN;
    if (!c->pos)
        c->next.epoch = batch_leader_epoch(p);
    size_t valid = rlog_sound(p, n, c->next, c->next.epoch);
    if (!valid && (n < c->wanted || batch_size(p) <= n || batch_size(p) > RLOG_BATCH_MAX))
        return -EUCLEAN;
    for (size_t at = 0; at < valid && !batch_parse(p + at, valid - at, &b); at += b.size) {
        c->next.end = batch_info_last_offset(&b) + 1;
        c->ended =
            batch_info_is_control(&b) && record_control_of(p + at, &b) == RECORD_CONTROL_SNAPSHOT_FOOTER;
    }
    c->pos += valid;
    c->wanted = valid ? PIECE : batch_size(p);
    return 0;
}

int raft_scrub_snapshot(const char *path, const struct raft_pace *pace)
{
    struct snapshot_check c = {.wanted = PIECE};
    struct sbuf bytes = {0};
    struct io_stat st = {0};
    int rc = fio_stat(path, &st);
    while (!rc && c.pos < st.size) {
        rc = pace ? read_disk(path, c.pos, c.wanted, &bytes, &st.size)
                  : rlog_read_file(path, c.pos, c.wanted, &bytes);
        rc = rc ? rc : check_batches(&c, (const uint8_t *)bytes.data, bytes.len);
        if (!rc && pace && !pace->after_read(pace->arg, bytes.len))
            rc = -ECANCELED;
    }
    sbuf_free(&bytes);
    return rc || c.ended ? rc : -EUCLEAN;
}

// ---- a pass ---------------------------------------------------------------------------------------------------------------
struct pass {
    struct raft *q;
    const struct raft_pace *pace;
    char path[SL_PATH_BYTES];
    struct sbuf bytes;
    uint64_t size;  // bytes of the file at `path`
    int64_t offset; // the log is checked up to here
};

static int read_whole(struct pass *p, const char *name)
{
    rlog_path(&p->q->log, name, p->path);
    return read_disk(p->path, 0, (size_t)2 * RLOG_SLOT, &p->bytes, &p->size);
}

static int check_state(struct pass *p)
{
    const struct sbuf *stored = &p->q->stored;
    int rc = read_whole(p, "quorum-state");
    return rc || (p->size == stored->len && !strcmp(sbuf_cstr(&p->bytes), sbuf_cstr(stored))) ? rc : -EUCLEAN;
}

static int check_topic_id(struct pass *p)
{
    struct sl_uuid id, ours = sl_uuid_make(0, 1);
    int rc = read_whole(p, "partition.metadata");
    if (rc)
        return rc;
    return partition_metadata_parse(sbuf_cstr(&p->bytes), p->bytes.len, &id) || !sl_uuid_eq(&id, &ours)
               ? -EUCLEAN
               : 0;
}

// Checks only the slot that was written last, because a power failure may have torn the other.
static int check_tail(struct pass *p)
{
    struct rlog_tail found;
    uint64_t sequence = p->q->log.tail.sequence;
    int rc = read_whole(p, RLOG_TAIL);
    if (rc || p->size != (uint64_t)2 * RLOG_SLOT || p->bytes.len != p->size)
        return rc ? rc : -EUCLEAN;
    rc = rlog_tail_parse((const uint8_t *)p->bytes.data + two_slots_position(sequence, RLOG_SLOT), &found);
    return rc || found.sequence != sequence ? -EUCLEAN : 0;
}

// Checks about PIECE bytes of a segment, from the index entry (mark) at or before p->offset to a later one, and advances p->offset.
// That becomes INT64_MAX at the log's end. The last segment may be empty.
static int check_piece(struct pass *p)
{
    const struct rlog *l = &p->q->log;
    const struct rlog_segment *last = &l->segments[l->segments_n - 1], *s = last;
    while (s > l->segments && s->base > p->offset)
        s--;
    struct rlog_mark from = {s->base, 0}, to = {s == last ? INT64_MAX : s[1].base, s->size};
    uint32_t i = rlog_mark_before(s, p->offset);
    from = s->marks_n ? s->marks[i] : from;
    while (i < s->marks_n && s->marks[i].pos < from.pos + PIECE)
        i++;
    to = i < s->marks_n ? s->marks[i] : to;
    p->offset = to.offset;
    rlog_segment_path(l, s->base, p->path);
    int rc = read_disk(p->path, from.pos, to.pos - from.pos, &p->bytes, &p->size);
    size_t valid = rlog_verify(l, (const uint8_t *)p->bytes.data, p->bytes.len, from.offset);
    return rc || (p->size == s->size && valid == to.pos - from.pos) ? rc : -EUCLEAN;
}

static bool is_checkable(const struct raft *q)
{
    return q->stored.len && !q->closed && !q->status.failed && !q->log.damaged;
}

// Runs one check under the lock, and then lets the scrubber pause. Returns false if the pass is over.
static bool check_locked(struct pass *p, int (*check)(struct pass *p))
{
    raft_lock(p->q);
    int rc = is_checkable(p->q) ? check(p) : -ECANCELED;
    (void)rlog_note_damage(&p->q->log, rc, p->path);
    raft_unlock(p->q);
    return !rc && p->pace->after_read(p->pace->arg, p->bytes.len);
}

// Returns false if the pass is over.
static bool check_snapshot(struct pass *p, struct rlog_point id)
{
    struct raft *q = p->q;
    uint64_t repairs = q->repair.count;
    rlog_snapshot_path(&q->log, id, p->path);
    int rc = raft_scrub_snapshot(p->path, p->pace);
    // Only some nodes were formatted with a snapshot at offset 0.
    if (!raft_is_damage(rc) || (!id.end && rc == -ENOENT))
        return rc != -ECANCELED;
    raft_lock(q);
    if (is_checkable(q) && repairs == q->repair.count && (!id.end || rlog_has_snapshot(&q->log, id)))
        (void)rlog_note_damage(&p->q->log, rc, p->path);
    raft_unlock(q);
    return is_checkable(q);
}

void raft_scrub(struct raft *q, const struct raft_pace *pace)
{
    struct pass p = {.q = q, .pace = pace};
    bool more =
        check_locked(&p, check_state) && check_locked(&p, check_tail) && check_locked(&p, check_topic_id);
    while (more && p.offset < INT64_MAX)
        more = check_locked(&p, check_piece);
    sbuf_free(&p.bytes);
    // Newest first: retention moves the remaining ones towards the front, so none is skipped.
    for (uint32_t i = q->log.snapshots_n; more && i--;)
        more = i >= q->log.snapshots_n || check_snapshot(&p, q->log.snapshots[i]);
    if (more)
        (void)check_snapshot(&p, (struct rlog_point){0});
}
