// A walk over a log's batches, in their order, derives the entries that its transaction index (txnindex.h, the list of aborted
// transactions) must have. Call txn_walk_begin, then txn_walk_batch for each batch, then txn_walk_end. One owner thread.
//
// The batches do not always determine an entry: a transaction may have begun before the walk, and compaction keeps the entries of
// transactions whose first batches it removes. Then the index's own entry is accepted if it hides exactly the batches that are left.
#ifndef SLUICE_ENGINE_LOG_FORMAT_TXN_WALK_H
#define SLUICE_ENGINE_LOG_FORMAT_TXN_WALK_H

#include "engine/log/format/producer_state.h"
#include "engine/log/format/txnindex.h"

struct txn_walk {
    struct txn_producer *open, *idle; // producers with and without an open transaction, hashed by id
    int64_t next;                     // the offset after the batches so far
    bool exact;                       // the batches so far determine every entry
};

SL_EXTERN_C_BEGIN

// Begins at `offset`. `producers` is the producer state there, or NULL if that is unknown. Returns 0 or -ENOMEM; call txn_walk_end in
// either case.
int txn_walk_begin(struct txn_walk *w, int64_t offset, const struct producer_state *producers);
void txn_walk_end(struct txn_walk *w);
// Adds the open transactions of `producers`, the state at w->next. 0 or -ENOMEM.
int txn_walk_learn(struct txn_walk *w, const struct producer_state *producers);

// Takes the next batch; `batch` is read only if it is a control batch. `listed` is the index's entry that has this batch as its marker, or
// NULL. Returns 1 if the index must have *entry, which equals *listed if that is right; 0 if it must have no entry here; or -ENOMEM.
int txn_walk_batch(struct txn_walk *w, const uint8_t *batch, const struct batch_info *b,
                   const struct aborted_txn *listed, struct aborted_txn *entry);
// The first offset of the oldest open transaction; w->next if there is none.
int64_t txn_walk_stable(const struct txn_walk *w);

SL_EXTERN_C_END

#endif
