// Ends the transactions that an old producer snapshot lists as open, but whose batches and markers compaction has removed. They would
// otherwise hold back the last stable offset for ever (compacted_txns.h).
//
// For each such transaction the batch headers are read from its first offset on. If no batch of its producer is found, a made-up marker
// is applied to the state in memory; nothing is written. After a read error, or in a segment that may be damaged, the transaction stays
// open.
#include "engine/log/compacted_txns.h"

#include "engine/log/log_private.h"

#include <errno.h>
#include <stdlib.h>

// Returns false only if the segment certainly has no batch of the transaction below the offset `end`.
static bool segment_may_have(struct segment *s, const struct producer_txn *t, int64_t end)
{
    struct segment_scan scan = {.seg = s};
    struct batch_info b = {0};
    uint32_t pos = 0;
    segment_hold(s);
    int rc = t->first_offset > s->base_offset ? log_find_batch(s, t->first_offset, &pos, &b) : 0;
    bool found = segment_is_doubted(s);
    for (; !rc && !found && pos < s->size; pos += b.size) {
        rc = segment_scan_header(&scan, pos, &b);
        if (rc || b.base_offset >= end)
            break;
        // No CRC is checked, so the producer id may be damaged. The first batch is therefore recognized by its offset too.
        found = b.base_offset == t->first_offset ||
                (b.producer_id == t->producer_id && !batch_info_is_control(&b));
        if (reactor_turn_spent(s->log->env->r))
            fiber_yield();
    }
    free(scan.buf);
    segment_release(s);
    return found || (rc && rc != -ENOENT);
}

static bool may_have_batch(struct log *l, const struct producer_txn *t, int64_t end)
{
    uint32_t i = 0;
    bool found = l->tier && t->first_offset < l->segments[0]->base_offset;
    (void)log_segment_for(l, t->first_offset, &i);
    for (; !found && i < l->segments_n && l->segments[i]->base_offset < end; i++)
        found = segment_may_have(l->segments[i], t, end);
    return found;
}

// Ends the producer's open transaction with a marker at offset -1. That lies below any high watermark, so nothing else of the state
// changes.
static int end_txn(struct producer_state *state, int64_t producer_id)
{
    const struct producer_entry *e = producer_state_find(state, producer_id);
    const struct producer_marker marker = {.producer_id = producer_id,
                                           .offset = -1,
                                           .timestamp = e->last_timestamp,
                                           .coordinator_epoch = e->coordinator_epoch,
                                           .epoch = e->epoch};
    struct producer_completed done;
    int64_t end = state->end_offset;
    int rc = producer_state_apply_marker(state, &marker, &done);
    producer_state_on_high_watermark(state, 0);
    state->end_offset = end;
    return rc;
}

int log_end_compacted_txns(struct log *l, struct producer_state *rebuilt, int64_t snapshot, int64_t end)
{
    int rc = 0;
    for (uint32_t i = rebuilt->ongoing.count; !rc && i-- > 0;) {
        const struct producer_txn t = rebuilt->ongoing.t[i];
        const struct producer_entry *now = producer_state_find(&l->producers, t.producer_id);
        bool is_open = rebuilt != &l->producers && now && now->txn_first_offset == t.first_offset;
        if (t.first_offset < snapshot && !is_open && !may_have_batch(l, &t, end))
            rc = end_txn(rebuilt, t.producer_id);
    }
    return rc;
}
