// This file appends to the quorum's metadata log, reads it, and truncates it at either end. log_private.h has the contract.
//
// An append is two synced writes: the batches go to the last segment, and then the new end goes to sluice.tail (the *tail*, tail.c). A
// read finds its batch by the segment's *marks*, a sparse index, and verifies what it has read. Indexes and epochs are kept in memory
// only; Kafka rebuilds its files for them when it opens the directory. A truncation writes the tail first, so that a start can finish
// it. Files are removed one by one, each durably, so that no crash leaves a gap.
//
// A read that meets a corrupt or missing file marks the log for repair, and uses the batches in memory (unread.c) if they are there. A
// write to a full disk is repeated with space from the reserve (reserve.c). Other errors are returned.
#include "engine/raft/log_private.h"

#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/log/format/textfiles.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

void rlog_path(const struct rlog *l, const char *name, char out[SL_PATH_BYTES])
{
    snprintf(out, SL_PATH_BYTES, "%s/%s", l->dir, name);
}

void rlog_segment_path(const struct rlog *l, int64_t base, char out[SL_PATH_BYTES])
{
    text_segment_path(out, SL_PATH_BYTES, l->dir, base, "log");
}

void rlog_snapshot_path(const struct rlog *l, struct rlog_point id, char out[SL_PATH_BYTES])
{
    file_snapshot_path(out, SL_PATH_BYTES, l->dir, id.end, id.epoch);
}

static struct rlog_segment *last(struct rlog *l)
{
    return &l->segments[l->segments_n - 1];
}

struct rlog_point rlog_end(const struct rlog *l)
{
    return (struct rlog_point){l->end, SL_MAX(epoch_cache_latest(&l->epochs), 0)};
}

struct rlog_point rlog_newest_snapshot(const struct rlog *l)
{
    return l->snapshots_n ? l->snapshots[l->snapshots_n - 1] : (struct rlog_point){0};
}

bool rlog_has_snapshot(const struct rlog *l, struct rlog_point id)
{
    for (uint32_t i = 0; i < l->snapshots_n; i++)
        if (l->snapshots[i].end == id.end && l->snapshots[i].epoch == id.epoch)
            return true;
    return false;
}

struct rlog_point rlog_epoch_end(const struct rlog *l, int32_t epoch)
{
    int64_t end = l->end;
    for (uint32_t i = l->epochs.count; i--; end = l->epochs.e[i].start_offset)
        if (l->epochs.e[i].epoch <= epoch)
            return (struct rlog_point){end, l->epochs.e[i].epoch};
    return (struct rlog_point){0};
}

// ---- appending ------------------------------------------------------------------------------------------------------------
size_t rlog_sound(const uint8_t *p, size_t n, struct rlog_point after, int32_t epoch)
{
    struct batch_info b;
    size_t at = 0;
    while (at < n && !batch_parse(p + at, n - at, &b) && b.size <= RLOG_BATCH_MAX &&
           b.base_offset == after.end && b.base_offset < INT64_MAX / 2 && b.last_offset_delta >= 0 &&
           b.leader_epoch >= after.epoch && b.leader_epoch <= epoch && batch_crc_ok(p + at)) {
        after = (struct rlog_point){batch_info_last_offset(&b) + 1, b.leader_epoch};
        at += b.size;
    }
    return at;
}

size_t rlog_verify(const struct rlog *l, const uint8_t *p, size_t n, int64_t offset)
{
    size_t at = 0, valid = rlog_sound(p, n, (struct rlog_point){offset, 0}, INT32_MAX);
    while (at < valid &&
           batch_leader_epoch(p + at) == epoch_cache_for_offset(&l->epochs, batch_base_offset(p + at)))
        at += batch_size(p + at);
    return at;
}

void rlog_index_batch(struct rlog_segment *s, const uint8_t *batch)
{
    if (!s->size)
        s->first_ms = batch_max_timestamp(batch);
    if (!s->marks_n || s->size - s->marks[s->marks_n - 1].pos >= IO_BLOCK) {
        MUST_ROOM(s->marks, s->marks_n, s->marks_cap);
        s->marks[s->marks_n++] = (struct rlog_mark){batch_base_offset(batch), s->size};
    }
    s->size += batch_size(batch);
}

int rlog_note(struct rlog *l, struct rlog_segment *s, const uint8_t *p, size_t n)
{
    int rc = 0;
    for (const uint8_t *stop = p + n; p < stop && rc >= 0; p += batch_size(p)) {
        rlog_index_batch(s, p);
        rlog_unread_add(l, p);
        rc = epoch_cache_assign(&l->epochs, batch_leader_epoch(p), l->end);
        if (rc >= 0 && (batch_attributes(p) & BATCH_ATTR_CONTROL) && l->end >= rlog_newest_snapshot(l).end)
            rc = l->on_control(l, p);
        l->end += (int64_t)batch_last_offset_delta(p) + 1;
    }
    return SL_MIN(rc, 0);
}

int rlog_open_last(struct rlog *l, uint32_t flags)
{
    char path[SL_PATH_BYTES];
    if (l->file >= 0)
        (void)fio_close(l->file);
    rlog_segment_path(l, last(l)->base, path);
    do
        l->file = fio_open(path, IO_RDWR | flags, 0600);
    while (rlog_reserve_spend(l, l->file, 0) || rlog_restore_dir(l, l->file));
    return SL_MIN(l->file, 0);
}

static int sync_dir(struct rlog *l)
{
    int rc = fio_sync_dir(l->dir);
    return rlog_restore_dir(l, rc) ? 0 : rc;
}

static int roll(struct rlog *l)
{
    MUST_ROOM(l->segments, l->segments_n, l->segments_cap);
    l->segments[l->segments_n++] = (struct rlog_segment){.base = l->end};
    l->tail.base = l->end;
    l->tail.size = 0;
    int rc = rlog_open_last(l, IO_CREATE | IO_EXCL);
    return rc ? rc : sync_dir(l);
}

static bool roll_due(struct rlog *l, const uint8_t *p, size_t n)
{
    const struct rlog_segment *s = last(l);
    int64_t age = SL_MAX(batch_max_timestamp(p), 0) - SL_MAX(s->first_ms, 0);
    return s->size && (s->size + n > l->segment_bytes || age > l->segment_ms);
}

int rlog_append(struct rlog *l, const uint8_t *p, size_t n)
{
    SL_ASSERT(batch_base_offset(p) == l->end && batch_leader_epoch(p) >= rlog_end(l).epoch);
    int rc = roll_due(l, p, n) ? roll(l) : 0;
    rc = rc ? rc : rlog_write(l, l->file, p, n, last(l)->size, 0);
    rc = rc ? rc : fio_fsync(l->file, true);
    if (rc)
        return rc;
    l->tail.size += n;
    size_t filled = l->tail.size % IO_BLOCK, fresh = SL_MIN(filled, n);
    memcpy(l->tail.block + filled - fresh, p + n - fresh, fresh);
    rc = rlog_tail_write(l);
    if (!rc && l->tail.size == n) // both slots must name a new segment, so that either reveals its loss
        rc = rlog_tail_write(l);
    return rc ? rc : rlog_note(l, last(l), p, n);
}

// ---- reading --------------------------------------------------------------------------------------------------------------
static int read_into(io_file f, uint64_t pos, size_t n, struct sbuf *out)
{
    sbuf_reset(out);
    int rc = sbuf_reserve(out, n);
    rc = rc ? rc : fio_read(f, out->data, n, pos);
    out->len = (size_t)SL_MAX(rc, 0);
    return SL_MIN(rc, 0);
}

int rlog_read_file(const char *path, uint64_t pos, size_t n, struct sbuf *out)
{
    io_file f = fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return f;
    int rc = read_into(f, pos, n, out);
    (void)fio_close(f);
    return rc;
}

static int read_segment(struct rlog *l, const struct rlog_segment *s, uint64_t pos, size_t n,
                        struct sbuf *out)
{
    char path[SL_PATH_BYTES];
    n = SL_MIN(n, s->size - pos);
    // Followers that keep up ask for the last block, of which the tail has a copy in memory.
    if (s == last(l) && pos >= SL_ALIGN_DOWN(s->size, IO_BLOCK)) {
        sbuf_reset(out);
        return sbuf_append(out, l->tail.block + pos % IO_BLOCK, n);
    }
    if (s == last(l))
        return read_into(l->file, pos, n, out);
    rlog_segment_path(l, s->base, path);
    return rlog_read_file(path, pos, n, out);
}

// Where a batch lies.
struct place {
    struct rlog_segment *segment;
    uint64_t pos;  // byte position in the segment
    int64_t base;  // the batch's base offset
    uint32_t size; // the batch's bytes
};

uint32_t rlog_mark_before(const struct rlog_segment *s, int64_t offset)
{
    uint32_t low = 0, high = s->marks_n;
    while (high - low > 1) {
        uint32_t mid = low + (high - low) / 2;
        *(s->marks[mid].offset <= offset ? &low : &high) = mid;
    }
    return low;
}

// Finds the batch that holds `offset`: without I/O if it is in memory, else by reading headers from the nearest mark on. Sets
// out->segment even after an error.
static int locate(struct rlog *l, int64_t offset, struct place *out)
{
    SL_ASSERT(offset >= l->segments[0].base && offset < l->end);
    struct rlog_segment *s = last(l);
    size_t behind = 0;
    const uint8_t *held = rlog_unread_from(l, offset, &behind);
    for (; s->base > offset; s--)
        behind -= held ? s->size : 0;
    out->segment = s;
    if (held) {
        *out = (struct place){s, s->size - behind, batch_base_offset(held), batch_size(held)};
        return 0;
    }
    struct rlog_mark mark = s->marks[rlog_mark_before(s, offset)];
    int rc = read_segment(l, s, mark.pos, IO_BLOCK + BATCH_HEADER_SIZE, &l->scratch);
    struct batch_info b;
    for (size_t at = 0; !rc && at + BATCH_HEADER_SIZE <= l->scratch.len; at += b.size) {
        if (batch_parse((const uint8_t *)l->scratch.data + at, l->scratch.len - at, &b) == -EBADMSG ||
            b.base_offset != mark.offset || b.size > RLOG_BATCH_MAX)
            break;
        if (batch_info_holds(&b, offset)) {
            *out = (struct place){s, mark.pos + at, b.base_offset, b.size};
            return 0;
        }
        mark.offset = batch_info_last_offset(&b) + 1;
    }
    return rc ? rc : -EUCLEAN;
}

static bool note_damage(struct rlog *l, int rc, const struct rlog_segment *s)
{
    char path[SL_PATH_BYTES];
    if (!rc)
        return false;
    rlog_segment_path(l, s->base, path);
    return rlog_note_damage(l, rc, path);
}

int rlog_read(struct rlog *l, int64_t offset, size_t most, struct sbuf *out)
{
    struct place at = {0};
    int rc = locate(l, offset, &at);
    rc = rc ? rc : read_segment(l, at.segment, at.pos, SL_MAX(most, (size_t)at.size), out);
    if (!rc) {
        out->len = rlog_verify(l, (const uint8_t *)out->data, out->len, at.base);
        rc = out->len ? 0 : -EUCLEAN;
    }
    return note_damage(l, rc, at.segment) && !rlog_unread_copy(l, offset, most, out) ? 0 : rc;
}

// ---- truncating -----------------------------------------------------------------------------------------------------------
static int remove_file(struct rlog *l, const char *path)
{
    int rc = fio_unlink(path, false);
    return rc && rc != -ENOENT ? rc : sync_dir(l);
}

static int drop_segment(struct rlog *l, uint32_t i)
{
    char path[SL_PATH_BYTES];
    rlog_segment_path(l, l->segments[i].base, path);
    free(l->segments[i].marks);
    memmove(l->segments + i, l->segments + i + 1, (--l->segments_n - i) * sizeof(*l->segments));
    return remove_file(l, path);
}

int rlog_drop_last(struct rlog *l)
{
    return drop_segment(l, l->segments_n - 1);
}

int rlog_truncate(struct rlog *l, int64_t offset)
{
    struct place at = {0};
    int rc = locate(l, offset, &at);
    if (rc || at.base < l->committed)
        return rc ? rc : -EUCLEAN;
    struct rlog_segment *s = at.segment;
    rc = rlog_tail_move(l, s->base, at.pos);
    // An unreadable last block does not stop the truncation, because the repair may have to wait for the records that follow.
    if (note_damage(l, rc, s)) {
        memset(l->tail.block, 0, sizeof(l->tail.block));
        rc = 0;
    }
    rc = rc ? rc : rlog_tail_write(l);
    while (!rc && last(l) != s)
        rc = rlog_drop_last(l);
    s->size = at.pos;
    while (s->marks_n && s->marks[s->marks_n - 1].pos >= at.pos)
        s->marks_n--;
    l->end = at.base;
    epoch_cache_truncate_end(&l->epochs, l->end);
    rlog_unread_truncate(l);
    rc = rc ? rc : rlog_open_last(l, 0);
    if (rc == -ENOENT && note_damage(l, rc, s))
        rc = rlog_open_last(l, IO_CREATE);
    rc = rc ? rc : fio_ftruncate(l->file, at.pos);
    return rc ? rc : fio_fsync(l->file, false);
}

int rlog_drop_snapshot(struct rlog *l)
{
    char path[SL_PATH_BYTES];
    rlog_snapshot_path(l, l->snapshots[0], path);
    memmove(l->snapshots, l->snapshots + 1, --l->snapshots_n * sizeof(*l->snapshots));
    return remove_file(l, path);
}

int rlog_reset(struct rlog *l)
{
    struct rlog_point id = rlog_newest_snapshot(l);
    // The tail is written first: after a crash it shows that the segments were removed on purpose.
    l->tail.base = l->committed = id.end;
    l->tail.size = 0;
    int rc = l->tail_file < 0 ? rlog_tail_create(l) : rlog_tail_write(l);
    while (!rc && l->segments_n)
        rc = rlog_drop_last(l);
    while (!rc && l->snapshots_n > 1)
        rc = rlog_drop_snapshot(l);
    epoch_cache_truncate_end(&l->epochs, 0);
    rlog_unread_release(l, INT64_MAX);
    if (!rc && id.end)
        rc = SL_MIN(epoch_cache_assign(&l->epochs, id.epoch, id.end - 1), 0);
    l->end = id.end;
    rc = rc ? rc : rlog_tail_write(l); // so that neither slot describes the old log
    return rc ? rc : roll(l);
}

int rlog_add_snapshot(struct rlog *l, struct rlog_point id, const void *p, size_t n, bool needed)
{
    char path[SL_PATH_BYTES];
    SL_ASSERT(id.end > rlog_newest_snapshot(l).end || rlog_has_snapshot(l, id));
    rlog_snapshot_path(l, id, path);
    int rc = needed ? rlog_write_file(l, path, p, n) : fio_write_file(path, p, n);
    if (rc || rlog_has_snapshot(l, id))
        return rc;
    MUST_ROOM(l->snapshots, l->snapshots_n, l->snapshots_cap);
    l->snapshots[l->snapshots_n++] = id;
    return 0;
}

// A snapshot whose file cannot be examined counts as empty and old.
static struct io_stat stat_snapshot(struct rlog *l, uint32_t i)
{
    char path[SL_PATH_BYTES];
    struct io_stat st = {0};
    rlog_snapshot_path(l, l->snapshots[i], path);
    (void)rlog_note_damage(l, fio_stat(path, &st), path);
    return st;
}

int rlog_trim(struct rlog *l, int64_t bytes, int64_t before_ms)
{
    uint64_t total = 0;
    int rc = 0;
    for (uint32_t i = 0; i < l->segments_n; i++)
        total += l->segments[i].size;
    for (uint32_t i = 0; i < l->snapshots_n; i++)
        total += stat_snapshot(l, i).size;
    while (!rc && l->snapshots_n > 1) {
        struct io_stat st = stat_snapshot(l, 0);
        if ((bytes < 0 || total <= (uint64_t)bytes) && st.modified_ms >= before_ms)
            break;
        total -= st.size;
        rc = rlog_drop_snapshot(l);
        while (!rc && l->segments_n > 1 && l->segments[1].base <= l->snapshots[0].end) {
            total -= l->segments[0].size;
            rc = drop_segment(l, 0);
        }
    }
    return rc;
}
