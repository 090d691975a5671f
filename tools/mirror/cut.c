// This file finds a promoted partition's *cut*, the offset at which its copied records end, if the source was written to during the
// promotion.
//
// The copier appends until the leader hears of the promotion, and producers append from then on. Only the source's records tell the two
// apart. So both logs are read from the provisional cut on, a window of offsets at a time, and the cut advances while the records' hashes
// are equal. If a read fails, the error is returned, and the promotion does not save its cut as final.
#include "engine/base/must.h"
#include "engine/client/reader.h"
#include "tools/mirror/batches.h"
#include "tools/mirror/cutover_private.h"

enum { WINDOW = 8192 }; // offsets that are compared at once

// One cluster's records in a range of offsets.
struct window {
    int64_t from;            // the first offset
    struct batch_info batch; // the header of the batch that is being read
    uint64_t hashes[WINDOW]; // by offset, from `from` on; 0: there is no record
};

static bool take_batch(void *arg, const struct reader_part *p, const uint8_t *batch,
                       const struct batch_info *b)
{
    ((struct window *)arg)->batch = *b;
    return true;
}

static bool take(void *arg, const struct reader_record *r)
{
    struct window *w = arg;
    if (r->offset >= w->from && r->offset - w->from < WINDOW)
        w->hashes[r->offset - w->from] = mirror_record_hash(&w->batch, &r->r) | 1;
    return true;
}

static int read_window(struct client *client, const struct compared_part *p, int64_t until, bool committed,
                       struct window *w)
{
    struct reader_part part = {
        .topic = p->topic->name, .partition = p->index, .at = p->copied_end, .until = until};
    struct reader r = {.client = client,
                       .parts = &part,
                       .parts_n = 1,
                       .committed = committed,
                       .checks_offsets = true,
                       .take = take,
                       .take_batch = take_batch,
                       .arg = w};
    memset(w, 0, sizeof(*w));
    w->from = p->copied_end;
    return reader_run(&r);
}

// Returns for how many of the first `n` offsets the windows agree. A record that only one side has may have been compacted away on the
// other, so it counts as equal once a later record is equal. Sets `differs` if the two have different records at one offset.
static int64_t equal_prefix(const struct window *theirs, const struct window *ours, int64_t n, bool *differs)
{
    int64_t equal = 0;
    for (int64_t i = 0; i < n; i++) {
        uint64_t x = theirs->hashes[i], y = ours->hashes[i];
        *differs = x && y && x != y;
        if (*differs)
            break;
        if (x == y && (x || equal == i))
            equal = i + 1;
    }
    return equal;
}

int mirror_cut_settle(struct session *s, struct compared_part *p, bool *differs)
{
    int64_t end = SL_MIN(p->source_stable, p->log_end);
    int rc = 0;
    *differs = false;
    if (p->copied_end >= end)
        return 0;
    struct window *both = must_calloc(2, sizeof(*both));
    for (int64_t equal = 1; equal && p->copied_end < end; p->copied_end += equal) {
        int64_t n = SL_MIN(end - p->copied_end, (int64_t)WINDOW);
        rc = mirror_of_source(s, read_window(s->source, p, p->copied_end + n, true, &both[0]));
        if (!rc)
            rc = mirror_of_target(s, read_window(s->target, p, p->copied_end + n, false, &both[1]));
        equal = rc ? 0 : equal_prefix(&both[0], &both[1], n, differs);
    }
    free(both);
    return rc;
}
