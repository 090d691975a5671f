// Decides when a partition accepts a gap in an idempotent producer's sequences. There are two causes for which it does.
//
// With write caching a crash can lose batches that were acknowledged, and their producer goes on with later sequences. An error would
// not help: librdkafka survives neither OUT_OF_ORDER_SEQUENCE_NUMBER nor, for a resent batch, UNKNOWN_PRODUCER_ID; and a producer that
// takes a new epoch may write its other partitions' batches twice.
//
// A transaction that the limit of aborted transactions refuses leaves a gap too: librdkafka, kafka-python and aiokafka abort it, but
// neither reuse its sequences nor take a new epoch. So once it has aborted, and for the rest of that leader epoch, a transaction may
// begin with a gap. Until its marker all its batches are refused, even if the limit lifts. Otherwise a later one would be stored without
// the first.
//
// A batch that has overtaken another one during a change of leader looks like a gap too. So a batch after a gap is refused first, with
// an error that clients retry. They retry from their oldest unacknowledged batch: when the lowest sequence comes again, nothing before
// it will.
//
// A partition has at most one entry for each producer in its producer state or in a refused transaction, in memory only. For the
// shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_SEQUENCE_GAPS_H
#define SLUICE_ENGINE_SHARD_PRODUCE_SEQUENCE_GAPS_H

#include "engine/batch/batch.h"

struct part;
struct shard_append_part;

enum gap_verdict {
    GAP_NONE,      // neither cause explains the sequence, so its error stands
    GAP_SUSPECTED, // the producer has to send the batch again
    GAP_ACCEPTED,  // the batch may be appended in spite of its sequence
};

// Decides what happens to a batch that is out of sequence.
enum gap_verdict sequence_gaps_judge(struct part *p, const struct batch_info *b);
// Call it for every batch, before anything can refuse it: a lower sequence shows that the suspected batch was not its producer's oldest.
void sequence_gaps_observe(struct part *p, const uint8_t *batch, size_t bytes);
// For a transactional data batch: whether the limit of aborted transactions refuses it, or has refused its transaction.
bool sequence_gaps_refuse_transaction(struct part *p, const struct shard_append_part *ap);
// Call it after a transaction marker was appended. `marker` is its whole batch.
void sequence_gaps_transaction_ended(struct part *p, const uint8_t *marker, size_t bytes);
// Call it before the topic's settings change. If that turns write caching off, gaps stay allowed after the batches so far, until a restart.
void sequence_gaps_before_config(struct part *p);
void sequence_gaps_free(struct part *p);

#endif
