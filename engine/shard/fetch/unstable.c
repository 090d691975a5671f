// Estimates how many bytes become visible to read_committed consumers when the last stable offset moves (unstable.h).
//
// While an open transaction holds that offset below the high watermark, each advance of the high watermark is remembered as a range of
// offsets with its bytes. When the last stable offset moves, the bytes of the ranges that it touches are returned. Every shortcut errs
// upwards, so a waiting fetch may be read too early but never too late: beyond 16 ranges the smallest neighbors are merged, and after a
// start, a truncation or a failed allocation the size counts as UNKNOWN_BYTES.
#include "engine/shard/fetch/unstable.h"

#include <stdlib.h>
#include <string.h>

enum { RANGES_MAX = 16, UNKNOWN_BYTES = INT32_MAX };

// Adjacent ranges of offsets. The first contains the last stable offset, and the last ends at the high watermark.
struct unstable {
    uint32_t n;
    struct range {
        int64_t end, bytes; // the offset after the range, and an upper bound of its bytes
    } ranges[RANGES_MAX];
};

static void remove_ranges(struct unstable *u, uint32_t at, uint32_t count)
{
    u->n -= count;
    memmove(&u->ranges[at], &u->ranges[at + count], (u->n - at) * sizeof(u->ranges[0]));
}

static void merge_smallest(struct unstable *u)
{
    struct range *r = u->ranges;
    uint32_t best = 0;
    for (uint32_t i = 1; i + 1 < u->n; i++)
        if (r[i].bytes + r[i + 1].bytes < r[best].bytes + r[best + 1].bytes)
            best = i;
    r[best + 1].bytes = SL_MIN(r[best].bytes + r[best + 1].bytes, (int64_t)UNKNOWN_BYTES);
    remove_ranges(u, best, 1);
}

// Returns the bytes of the ranges that the last stable offset touches on its way from `from` to `to`, and removes those that it has
// passed. A range that is passed in part counts in full, and stays.
static int64_t release(struct unstable *u, int64_t from, int64_t to)
{
    int64_t bytes = 0;
    uint32_t passed = 0;
    for (uint32_t i = 0; i < u->n && from < to; i++) {
        bytes += u->ranges[i].bytes;
        from = u->ranges[i].end;
        passed += from <= to;
    }
    remove_ranges(u, 0, passed);
    return bytes;
}

int64_t unstable_advance(struct unstable **state, const struct log_ends *before, const struct log_ends *after,
                         int64_t bytes)
{
    bool was_stable = before->last_stable >= before->high_watermark;
    struct unstable *u = *state;
    if (!u && was_stable && after->last_stable >= after->high_watermark)
        return bytes;
    if (!u)
        u = *state = calloc(1, sizeof(*u));
    if (!u)
        return UNKNOWN_BYTES;
    if (was_stable) {
        u->n = 0;
    } else if (!u->n || u->ranges[u->n - 1].end != before->high_watermark) { // after a start or a truncation
        u->ranges[0] = (struct range){before->high_watermark, UNKNOWN_BYTES};
        u->n = 1;
    } else if (u->n == RANGES_MAX) {
        merge_smallest(u);
    }
    u->ranges[u->n++] = (struct range){after->high_watermark, bytes};
    int64_t released = release(u, before->last_stable, after->last_stable);
    if (!u->n) {
        free(u);
        *state = NULL;
    }
    return released;
}
