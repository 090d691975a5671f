#include "bench/load/outstanding.h"

#include <string.h>

#include "engine/base/must.h"

enum { SLOT_US = 100000 };

struct outstanding *outstanding_new(uint64_t begin, uint64_t measure, uint32_t readers)
{
    struct outstanding *o = must_calloc(1, sizeof(*o));
    SL_ASSERT(begin <= measure);
    o->begin = begin;
    o->measure = measure;
    o->readers = readers;
    hist_init(&o->unacknowledged);
    return o;
}

void outstanding_free(struct outstanding *o)
{
    free(o->reads);
    free(o);
}

// How long before the run the first slot begins, so that another begins with the measured time.
static uint64_t lead(const struct outstanding *o)
{
    return SLOT_US - 1 - (o->measure - o->begin + SLOT_US - 1) % SLOT_US;
}

static void add(struct outstanding *o, size_t slot, int64_t reads)
{
    if (slot >= o->reads_n) {
        size_t n = 2 * slot + 1;
        o->reads = must_have(realloc(o->reads, n * sizeof(*o->reads)));
        memset(o->reads + o->reads_n, 0, (n - o->reads_n) * sizeof(*o->reads));
        o->reads_n = n;
    }
    o->reads[slot] += reads;
}

static void add_at(struct outstanding *o, uint64_t due, int64_t reads)
{
    if (o->readers && due >= o->begin)
        add(o, (due - o->begin + lead(o)) / SLOT_US, reads);
}

void outstanding_merge(struct outstanding *o, const struct outstanding *other)
{
    for (size_t slot = 0; slot < other->reads_n; slot++)
        add(o, slot, other->reads[slot]);
    hist_merge(&o->unacknowledged, &other->unacknowledged);
    o->unsent += other->unsent;
}

void outstanding_expect(struct outstanding *o, uint64_t due, uint64_t records)
{
    add_at(o, due, (int64_t)(records * o->readers));
}

void outstanding_read(struct outstanding *o, uint64_t due, uint64_t now, uint64_t records)
{
    if (due <= now)
        add_at(o, due, -(int64_t)records);
}

void outstanding_count_unread(const struct outstanding *o, uint64_t load_end, uint64_t now, struct hist *e2e,
                              struct timeline *timeline)
{
    SL_ASSERT(load_end <= now);
    for (size_t slot = 0; slot < o->reads_n; slot++) {
        if (o->reads[slot] <= 0)
            continue;
        uint64_t due = SL_MIN(o->begin + (slot + 1) * SLOT_US - lead(o), load_end) - 1;
        if (due >= o->measure)
            hist_record_n(e2e, now - due, (uint64_t)o->reads[slot]);
        if (timeline)
            timeline_abandon(timeline, TIMELINE_E2E, due, now, (uint64_t)o->reads[slot]);
    }
}
