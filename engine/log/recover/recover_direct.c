// Checks a *direct* batch during recovery after a crash. Such a batch was written straight to its segment (engine/log/direct.h). Its
// journal entry has only a description and at most its *edges*, the bytes in its first and last partial block.
//
// direct_check joins the edges with the bytes from the segment, and compares the result with the entry: the header alone, or the whole
// batch with its CRC. The segment is read through a window, which reads ahead for the next batches. The contract is in recover.h.
//
// -EBADMSG means that the file is missing, is too short or has other bytes, as after a torn write. A read error stays -EIO, because an
// acknowledged batch may lie there, unless the operator has set sluice.unreadable.is.torn.
#include "engine/log/recover/recover.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { READ_AHEAD = 128 << 10 };

void direct_window_free(struct direct_window *w)
{
    free(w->mem);
    w->mem = NULL;
    w->seg = NULL;
}

// Makes the window hold the bytes [from, to) of the file, and reads further if `ahead`. The bytes after `to` may be unreadable after a
// power failure. So if reading ahead fails, this read and all later ones take only what they need.
static int window_fill(struct direct_window *w, struct segment *s, uint32_t from, uint32_t to, bool ahead)
{
    if (w->seg == s && from >= w->from && to - w->from <= w->bytes)
        return 0;
    direct_window_free(w);
    uint32_t want = ahead && !w->exact ? SL_MAX(to - from, (uint32_t)READ_AHEAD) : to - from;
    w->mem = aligned_alloc(IO_BLOCK, want);
    if (!w->mem)
        return -ENOMEM;
    int rc = fio_read(s->file, w->mem, want, from);
    if (rc == -EIO && want > to - from) {
        w->exact = true;
        rc = fio_read(s->file, w->mem, to - from, from);
    }
    if (rc < 0)
        return rc;
    w->seg = s;
    w->from = from;
    w->bytes = (uint32_t)rc;
    return w->bytes < to - from ? -EBADMSG : 0;
}

// Reads the batch's bytes [from, to) into the same place of `batch`.
static int read_part(struct direct_window *w, struct segment *s, const struct jentry *e, uint8_t *batch,
                     uint32_t from, uint32_t to, bool ahead)
{
    int rc = segment_try_open(s);
    if (rc == -ENOENT)
        return -EBADMSG;
    if (!rc && from < to)
        rc = window_fill(w, s, SL_ALIGN_DOWN(e->position + from, (uint32_t)IO_BLOCK),
                         SL_ALIGN_UP(e->position + to, (uint32_t)IO_BLOCK), ahead);
    if (!rc && from < to)
        memcpy(batch + from, w->mem + (e->position + from - w->from), to - from);
    return rc == -EIO && store_takes_unreadable(s->log->env->store) ? -EBADMSG : rc;
}

int direct_check(struct direct_window *w, struct segment *s, const struct store_entry *se, bool whole)
{
    const struct jentry *e = &se->e;
    uint32_t head, tail;
    if (!jentry_held_edges(e, &head, &tail))
        return -EBADMSG;
    uint8_t *batch = malloc(e->bytes);
    if (!batch)
        return -ENOMEM;
    // The batch is read in pieces, so that the window stays small beside a large batch.
    uint32_t end = SL_MIN(whole ? e->bytes : (uint32_t)BATCH_HEADER_SIZE, e->bytes - tail), at = head;
    int rc = 0;
    do {
        uint32_t to = SL_MIN(end, at + 8 * READ_AHEAD);
        rc = read_part(w, s, e, batch, at, to, whole);
        at = to;
    } while (!rc && at < end);
    memcpy(batch, se->payload, head);
    memcpy(batch + e->bytes - tail, se->payload + head, tail);
    if (!rc && !(whole ? jentry_batch_ok(e, batch) : jentry_header_ok(e, batch)))
        rc = -EBADMSG;
    free(batch);
    return rc;
}
