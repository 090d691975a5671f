// Reads a closed segment for compaction, in a fiber, and validates its batches (engine/log/check.h). The structs are in
// compact_private.h.
//
// The file is read through a *window*, the compactor's input buffer, which grows if a batch is larger. Each compact_read fills the
// compactor's *job* with the whole batches in the window. The job's items point into the buffer, so the window moves only while the job
// is empty. Reads wait for the I/O scheduler, and count against the cleaner's rate limit.
//
// A read error, a short file or a bad batch gives -EBADMSG, and the segment is reported for a check and repair. A segment whose last
// records are known to be missing gives -EBADMSG at its end.
#include "engine/log/clean/compact_private.h"

#include "engine/base/vec.h"

#include <errno.h>
#include <string.h>

enum { ITEMS_MAX = 1024 }; // bounds the job's memory, and the reactor's work for it in one turn

// Returns whether the window holds the first `need` bytes of the next batch.
static bool has(const struct compact_reader *rd, uint32_t need)
{
    return rd->check.pos + need <= rd->pos + rd->len;
}

// Makes the window begin with the block of the next batch, and keeps what was read from there on. The buffer grows to `bytes` if it is
// smaller.
static int shift_window(struct compact_reader *rd, uint32_t bytes)
{
    struct compactor *c = rd->c;
    uint32_t from = SL_ALIGN_DOWN(rd->check.pos, (uint32_t)IO_BLOCK);
    uint32_t kept = SL_ALIGN_DOWN(rd->pos + rd->len - from, (uint32_t)IO_BLOCK);
    uint8_t *to = bytes > c->in_cap ? aligned_alloc(IO_BLOCK, bytes) : c->in;
    if (!to)
        return -ENOMEM;
    if (kept)
        memmove(to, c->in + (from - rd->pos), kept);
    if (to != c->in) {
        free(c->in);
        c->in = to;
        c->in_cap = bytes;
    }
    rd->pos = from;
    rd->len = kept;
    return 0;
}

// Brings `need` bytes of the next batch into the window. The read also covers the following header, even if the batch is large.
static int load(struct compact_reader *rd, uint32_t need)
{
    struct segment *s = rd->s;
    struct iosched *sched = &s->log->env->sched;
    if (has(rd, need))
        return 0;
    uint32_t window = SL_MIN(iosched_piece_max(sched), compactor_window(rd->c));
    uint32_t least = rd->check.pos % IO_BLOCK + need + BATCH_HEADER_SIZE;
    uint32_t bytes = SL_ALIGN_UP(SL_MAX(least, window), (uint32_t)IO_BLOCK);
    int rc = shift_window(rd, bytes);
    if (rc)
        return rc;
    uint32_t from = rd->pos + rd->len;
    SL_ASSERT(rd->len < bytes && from < s->size);
    struct io_transfer t = iosched_wait(sched, IO_COMPACTION, SL_MIN(bytes - rd->len, s->size - from));
    rc = segment_open(s, false);
    if (!rc)
        rc = segment_read_result(s, from, fio_read(s->file, rd->c->in + rd->len, bytes - rd->len, from));
    iosched_end(sched, &t);
    if (rc < 0)
        return rc;
    uint32_t got = SL_MIN((uint32_t)rc, s->size - from);
    rd->len += got;
    compactor_pace(rd->c, got);
    return has(rd, need) ? 0 : segment_read_result(s, rd->check.pos, -EBADMSG);
}

// Validates the next batch, and adds it to the job. Returns 1 if it did; 0 if the batch needs another window, which would move the job's
// earlier batches; or -errno.
static int take_batch(struct compact_reader *rd)
{
    struct compact_job *j = &rd->c->job;
    struct batch_info b = {0};
    uint32_t pos = rd->check.pos, head = segment_header_bytes(rd->s, pos);
    if (j->n && !has(rd, head))
        return 0;
    int rc = head ? load(rd, head) : -EBADMSG;
    if (!rc)
        rc = segment_header_check(rd->s, pos, rd->c->in + (pos - rd->pos), &b);
    if (!rc && j->n && !has(rd, b.size))
        return 0;
    if (!rc)
        rc = load(rd, b.size);
    if (rc)
        return rc == -EBADMSG ? segment_suspect(rd->s) : rc;
    const uint8_t *batch = rd->c->in + (pos - rd->pos);
    if (!batch_check_feed(&rd->check, rd->s, batch, b.size))
        return segment_suspect(rd->s);
    if (!VEC_ROOM(j->items, j->n, j->cap))
        return -ENOMEM;
    j->items[j->n++] = (struct compact_item){.batch = batch, .info = b};
    return 1;
}

int compact_read(struct compact_reader *rd)
{
    struct compact_job *j = &rd->c->job;
    int rc = 1;
    j->n = 0;
    if (!rd->check.pos)
        rd->check = batch_check_at(rd->s, 0, 0);
    if (rd->check.pos >= rd->s->size)
        return rd->s->damage.lacks_end ? -EBADMSG : 0;
    while (rc > 0 && j->n < ITEMS_MAX && rd->check.pos < rd->s->size) {
        rc = take_batch(rd);
        compactor_end_slice(rd->c);
    }
    return SL_MIN(rc, 0);
}
