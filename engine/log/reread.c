// See reread.h.
#include "engine/log/reread.h"

#include "engine/log/log_private.h"
#include "engine/log/segment/cache.h"
#include "engine/log/segment/retained.h"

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

// Returns how many bytes, at most to the end of one extent of the cache.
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
        return -ESTALE;
    for (uint32_t k = 1; k && done < *n; done += k)
        k = copy_some(s, span->pos + done, to + done, *n - done);
    if (!done)
        return -EAGAIN;
    *n = done;
    return 0;
}

static int read_held(struct segment *s, uint32_t pos, uint8_t *to, uint32_t n)
{
    struct iosched *sched = &s->log->env->sched;
    // Not iosched_wait: the cache keeps more reads in flight than that allows, so its turn might never come.
    uint64_t now = reactor_now(sched->r), at = iosched_when(sched, IO_READ);
    if (at > now)
        fiber_sleep(at - now);
    struct io_transfer t = iosched_begin(sched, IO_READ, n);
    int rc = s->retired ? 0 : segment_read_bytes(s, pos, to, n);
    iosched_end(sched, &t);
    return s->retired ? -ESTALE : rc;
}

int log_reread_file(struct log *l, const struct log_span *span, uint8_t *to, uint32_t n)
{
    struct segment *s = segment_of(l, span, n);
    if (!s)
        return -ESTALE;
    if (!gate_enter(&l->gate))
        return -EAGAIN;
    segment_hold(s);
    int rc = segment_open(s, false);
    if (!rc)
        rc = read_held(s, span->pos, to, n);
    segment_release(s);
    gate_leave(&l->gate);
    return rc == -ENOMEM ? -EAGAIN : rc;
}
