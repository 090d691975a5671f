// Keeps a sorted list of notes, each of which says that a log had all offsets below `end` at a time (arrivals.h). A lookup takes the
// first note that covers the offset. Old notes are merged, and a note for which there is no memory is left out; both only make records
// seem younger.
#include "engine/log/arrivals.h"

#include "engine/base/sort.h"
#include "engine/base/vec.h"

#include <stdlib.h>

// Drops the notes at or below the offset `start`, and those whose neighbours are close in time compared with their age. The offsets of a
// dropped note get the next note's time. None of them was noted before the previous note's time, which bounds the error.
static void thin_out(struct arrivals *a, int64_t start)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < a->n; i++) {
        int64_t next = i + 1 < a->n ? a->notes[i + 1].ms : a->last_ms;
        bool close = kept && next - a->notes[kept - 1].ms <= (a->last_ms - next) / ARRIVALS_PRECISION;
        if (a->notes[i].end > start && !close)
            a->notes[kept++] = a->notes[i];
    }
    a->n = kept;
}

void arrivals_note(struct arrivals *a, int64_t start, int64_t end)
{
    SL_ASSERT(!a->n || a->notes[a->n - 1].end <= end);
    thin_out(a, start);
    if (end > (a->n ? a->notes[a->n - 1].end : start) && VEC_ROOM(a->notes, a->n, a->cap))
        a->notes[a->n++] = (struct arrival){end, a->last_ms};
}

static uint32_t first_covering(const struct arrivals *a, int64_t end)
{
    return SL_LOWER_BOUND(uint32_t, i, a->n, a->notes[i].end < end);
}

int64_t arrivals_time(const struct arrivals *a, int64_t end)
{
    uint32_t i = first_covering(a, end);
    return i < a->n ? a->notes[i].ms : a->last_ms;
}

void arrivals_truncate(struct arrivals *a, int64_t end)
{
    uint32_t i = first_covering(a, end);
    if (i == a->n)
        return;
    a->notes[i].end = end;
    a->n = i + 1;
}

void arrivals_clear(struct arrivals *a)
{
    free(a->notes);
    *a = (struct arrivals){.last_ms = a->last_ms};
}
