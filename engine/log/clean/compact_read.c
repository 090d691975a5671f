// This file reads a finished segment for compaction, a window at a time, and checks its batches.
#include "engine/log/clean/compact_private.h"

#include "engine/base/vec.h"

#include <errno.h>
#include <string.h>

enum { ITEMS_MAX = 1024 }; // bounds the job's memory, and the reactor's work for it in one turn

static bool has(const struct compact_reader *rd, uint32_t need)
{
    return rd->check.pos + need <= rd->pos + rd->len;
}

// Makes the window begin with the block of the next batch, and keeps what it has read from there on.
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

// Brings `need` bytes of the next batch into the window, and if it is large, the header after it.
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

// 1: the job has one more item. 0: the next batch needs another window, which would move those that it has.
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
