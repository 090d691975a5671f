// Reads bytes of a segment again, for a fetch response that has given its memory back because its client is slow (reread.h).
//
// The segment is looked up by its file id, which changes whenever existing bytes are removed or replaced. log_reread_memory copies from
// the recent records and the read cache. log_reread_file reads the disk, in a fiber. If the log no longer has the file, it is looked for
// in the *trash*, where the files of removed segments wait for their deletion. -ESTALE means that the bytes are gone for good. -EAGAIN
// means that the caller should try again, as during a truncation, while the files are being renamed, or when memory is short.
#include "engine/log/reread.h"

#include "engine/log/log_private.h"
#include "engine/log/segment/cache.h"
#include "engine/log/segment/retained.h"
#include "engine/log/segment/trash_read.h"

#include <errno.h>
#include <string.h>

static struct segment *segment_of(const struct log *l, const struct log_span *span, uint32_t n)
{
    for (uint32_t i = l->segments_n; i--;) {
        struct segment *s = l->segments[i];
        if (s->file_id == span->file_id)
            return (uint64_t)span->pos + n <= s->size ? s : NULL;
    }
    return NULL;
}

// For a file that is no longer the log's. Returns 0 if it is in the trash, -EAGAIN if that is not settled yet, and -ESTALE if it is gone.
static int find_removed(const struct log *l, const struct log_span *span, uint32_t n)
{
    if (l->gate.op == LOG_OP_TRUNCATE)
        return -EAGAIN;
    if (trash_has(&l->home, span->file_id, (uint64_t)span->pos + n))
        return 0;
    // Retention and compaction hold both locks while a segment has left the log, and its files are being renamed.
    return l->life_lock.held && l->io_lock.held ? -EAGAIN : -ESTALE;
}

// Copies from the recent records, or else from one buffer of the read cache. Returns the number of bytes, which is 0 if `pos` is not in
// memory.
static uint32_t copy_some(struct segment *s, uint32_t pos, uint8_t *to, uint32_t n)
{
    if (retained_peek(s, pos, to, n))
        return n;
    struct cache_entry *e = cache_ready(s->log->env->cache, s, pos, pos + 1);
    if (!e)
        return 0;
    n = SL_MIN(n, e->e.pos + e->e.len - pos);
    memcpy(to, e->e.mem + (pos - e->e.pos), n);
    cache_unhold(e);
    return n;
}

int log_reread_memory(struct log *l, const struct log_span *span, uint8_t *to, uint32_t *n)
{
    struct segment *s = segment_of(l, span, *n);
    uint32_t done = 0;
    if (!s)
        return find_removed(l, span, *n) == -ESTALE ? -ESTALE : -EAGAIN;
    for (uint32_t k = 1; k && done < *n; done += k)
        k = copy_some(s, span->pos + done, to + done, *n - done);
    if (!done)
        return -EAGAIN;
    *n = done;
    return 0;
}

// If the segment leaves the log meanwhile, the next attempt looks for it in the trash.
static int read_segment(struct segment *s, uint32_t pos, uint8_t *to, uint32_t n)
{
    struct iosched *sched = &s->log->env->sched;
    segment_hold(s);
    int rc = segment_open(s, false);
    if (!rc) {
        struct io_transfer t = iosched_wait(sched, IO_READ, n);
        rc = s->retired ? 0 : segment_read_bytes(s, pos, to, n);
        iosched_end(sched, &t);
    }
    rc = s->retired ? -EAGAIN : rc;
    segment_release(s);
    return rc;
}

static int read_removed(struct log *l, const struct log_span *span, uint8_t *to, uint32_t n)
{
    struct io_transfer t = iosched_wait(&l->env->sched, IO_READ, n);
    int rc = trash_read(&l->home, span->file_id, span->pos, to, n);
    iosched_end(&l->env->sched, &t);
    return rc;
}

int log_reread_file(struct log *l, const struct log_span *span, uint8_t *to, uint32_t n)
{
    struct segment *s = segment_of(l, span, n);
    int rc = s ? 0 : find_removed(l, span, n);
    if (rc)
        return rc;
    if (!gate_enter(&l->gate))
        return -EAGAIN;
    rc = s ? read_segment(s, span->pos, to, n) : read_removed(l, span, to, n);
    gate_leave(&l->gate);
    return rc == -ENOMEM ? -EAGAIN : rc;
}
