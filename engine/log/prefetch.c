// Prefetches into the CPU cache what a group of appends will touch (prefetch.h). It changes nothing, and cannot fail.
//
// Each stage reads pointers that the stage before has prefetched: the log, its tables, the active segment and the producer's entry, the
// last extent (the buffer that takes new records), and that extent's free bytes. All appends pass one stage before the next begins, so
// their cache misses overlap.
#include "engine/log/prefetch.h"

#include "engine/base/prefetch.h"
#include "engine/log/format/producer_prefetch.h"
#include "engine/log/log_private.h"

// These ranges have the fields that an append uses. Another order of the fields would only cost speed.
static void prefetch_log(const struct log *l)
{
    prefetch_range(l, offsetof(struct log, swap));
    prefetch_between(&l->appended, &l->aborted);
    prefetch_range(&l->epochs, sizeof(l->epochs));
    prefetch_between(&l->directs, &l->io_lock);
}

static void prefetch_tables(const struct log_prefetch *a)
{
    const struct log *l = a->log;
    if (l->segments_n)
        __builtin_prefetch(&l->segments[l->segments_n - 1]);
    if (l->epochs.count)
        __builtin_prefetch(&l->epochs.e[l->epochs.count - 1]);
    if (a->producer_id >= 0)
        producer_state_prefetch_slot(&l->producers, a->producer_id);
}

static void prefetch_entries(const struct log_prefetch *a)
{
    const struct segment *s = log_active(a->log);
    if (s)
        prefetch_range(s, sizeof(*s));
    if (a->producer_id >= 0)
        producer_state_prefetch_entry(&a->log->producers, a->producer_id);
}

static const struct extent *tail_of(const struct log *l)
{
    const struct segment *s = log_active(l);
    return s && !list_empty(&s->extents) ? list_entry(s->extents.prev, struct extent, node) : NULL;
}

static void prefetch_extent(const struct log *l)
{
    const struct extent *e = tail_of(l);
    if (e)
        prefetch_range(e, sizeof(*e));
}

static void prefetch_tail(const struct log_prefetch *a)
{
    const struct extent *e = tail_of(a->log);
    if (e)
        prefetch_range(e->mem + e->len,
                       SL_MIN(SL_MIN(a->bytes, (uint32_t)LOG_PREFETCH_BYTES), e->cap - e->len));
}

void log_prefetch(const struct log_prefetch *appends, uint32_t n)
{
    const struct log_prefetch *a, *end = appends + n;
    for (a = appends; a < end; a++)
        prefetch_log(a->log);
    for (a = appends; a < end; a++)
        prefetch_tables(a);
    for (a = appends; a < end; a++)
        prefetch_entries(a);
    for (a = appends; a < end; a++)
        prefetch_extent(a->log);
    for (a = appends; a < end; a++)
        prefetch_tail(a);
}
