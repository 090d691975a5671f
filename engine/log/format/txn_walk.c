// Derives the entries of a transaction index (Kafka's .txnindex, the list of aborted transactions) from a log's batches, in order to check
// or rebuild that index. txn_walk.h has the contract.
//
// A producer's first transactional batch puts it into the table `open`, and its commit or abort marker moves it to `idle`. An abort marker
// yields an entry if the transaction has records. If the walk has not seen everything (it is not `exact`), the index's existing entry is
// kept where it hides the same batches. The only failure is -ENOMEM.
#include "engine/log/format/txn_walk.h"

#include "engine/base/table.h"
#include "engine/batch/filler.h"
#include "engine/batch/record.h"

#include <errno.h>
#include <stdlib.h>

struct txn_producer {
    UT_hash_handle hh;
    int64_t id;
    int64_t first;       // first offset of its open transaction; -1: it has none
    int64_t last_marker; // offset of its last marker; -1: none was seen
    // The open transaction has records. Compaction may leave only an empty batch, for its sequence number.
    bool has_records;
};

static struct txn_producer *find(struct txn_producer *table, int64_t id)
{
    struct txn_producer *p = NULL;
    HASH_FIND(hh, table, &id, sizeof(id), p);
    return p;
}

// Removes the producer from w->idle, or allocates it if it is not there. Returns NULL without memory.
static struct txn_producer *take_idle(struct txn_walk *w, int64_t id)
{
    struct txn_producer *p = find(w->idle, id);
    if (p)
        HASH_DEL(w->idle, p);
    else if ((p = malloc(sizeof(*p))))
        *p = (struct txn_producer){.id = id, .first = -1, .last_marker = -1};
    return p;
}

static int open_txn(struct txn_walk *w, int64_t id, int64_t offset, bool has_records)
{
    struct txn_producer *p = find(w->open, id);
    if (!p) {
        if (!(p = take_idle(w, id)))
            return -ENOMEM;
        p->first = offset;
        HASH_ADD(hh, w->open, id, sizeof(p->id), p);
    }
    p->first = SL_MIN(p->first, offset);
    p->has_records |= has_records;
    return 0;
}

int txn_walk_learn(struct txn_walk *w, const struct producer_state *producers)
{
    int rc = 0;
    for (uint32_t i = 0; i < producers->ongoing.count && !rc; i++)
        rc = open_txn(w, producers->ongoing.t[i].producer_id, producers->ongoing.t[i].first_offset, true);
    return rc;
}

int txn_walk_begin(struct txn_walk *w, int64_t offset, const struct producer_state *producers)
{
    *w = (struct txn_walk){.next = offset, .exact = producers || !offset};
    return producers ? txn_walk_learn(w, producers) : 0;
}

static void free_table(struct txn_producer **table)
{
    struct txn_producer *p = *table;
    HASH_CLEAR(hh, *table);
    while (p) {
        struct txn_producer *next = p->hh.next;
        free(p);
        p = next;
    }
}

void txn_walk_end(struct txn_walk *w)
{
    free_table(&w->open);
    free_table(&w->idle);
}

int64_t txn_walk_stable(const struct txn_walk *w)
{
    int64_t stable = w->next;
    for (const struct txn_producer *p = w->open; p; p = p->hh.next)
        stable = SL_MIN(stable, p->first);
    return stable;
}

// Whether the index's entry `listed` hides exactly the batches of p's transaction that the walk has seen. Its last stable offset may be too
// low, since that only makes a reader look at more entries.
static bool hides_the_same(const struct txn_producer *p, const struct aborted_txn *listed, int64_t stable)
{
    return listed->producer_id == p->id && listed->first_offset > p->last_marker &&
           (p->first < 0 || listed->first_offset <= p->first) && listed->last_stable_offset <= stable;
}

// Ends a producer's transaction at the marker just seen. Returns 1 if the index needs *entry, 0 if it needs none, or -ENOMEM.
static int end_txn(struct txn_walk *w, int64_t id, bool aborts, const struct aborted_txn *listed,
                   struct aborted_txn *entry)
{
    struct txn_producer *p = find(w->open, id);
    if (p)
        HASH_DEL(w->open, p);
    else if (!(p = take_idle(w, id)))
        return -ENOMEM;
    int64_t marker = w->next - 1, stable = aborts ? txn_walk_stable(w) : 0;
    bool stands = aborts && listed && !w->exact && hides_the_same(p, listed, stable);
    bool needed = stands || (aborts && p->has_records);
    *entry = stands ? *listed
                    : (struct aborted_txn){.producer_id = id,
                                           .first_offset = p->first,
                                           .last_offset = marker,
                                           .last_stable_offset = stable};
    p->first = -1;
    p->last_marker = marker;
    p->has_records = false;
    HASH_ADD(hh, w->idle, id, sizeof(p->id), p);
    return needed;
}

int txn_walk_batch(struct txn_walk *w, const uint8_t *batch, const struct batch_info *b,
                   const struct aborted_txn *listed, struct aborted_txn *entry)
{
    bool transactional = b->magic >= BATCH_MAGIC_V2 && batch_info_is_transactional(b) && b->producer_id >= 0;
    // A gap in the offsets, a compacted batch or a filler (a placeholder for missing offsets) means that records may be gone.
    w->exact &=
        b->base_offset == w->next && b->record_count == b->last_offset_delta + 1 && !batch_info_is_filler(b);
    w->next = batch_info_last_offset(b) + 1;
    if (!transactional)
        return 0;
    if (!batch_info_is_control(b))
        return open_txn(w, b->producer_id, b->base_offset, b->record_count > 0);
    int type = record_control_of(batch, b);
    // Compaction empties a marker once its transaction's records are gone.
    bool ends = type == RECORD_CONTROL_ABORT || type == RECORD_CONTROL_COMMIT || !b->record_count;
    return ends ? end_txn(w, b->producer_id, type == RECORD_CONTROL_ABORT, listed, entry) : 0;
}
