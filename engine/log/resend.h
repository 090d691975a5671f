// Searches the log for the original of a batch that an idempotent producer has sent again, if the producer state does not list that
// batch. This happens because snapshots, checkpoints and truncations keep only a producer's last batch (Kafka's format), while a producer
// has up to five in flight. If the original is found, the producer gets its offset instead of OUT_OF_ORDER_SEQUENCE_NUMBER.
//
// The search reads batch headers backwards from the oldest batch that the state lists. At the start of a segment the producer snapshot
// names the producer's previous batch, so segments without a batch of that producer are not read.
//
// Equal sequence numbers prove nothing: after a restore from a backup two producers can have one id. So the stored batch is compared, by
// its CRC or else by its records.
#ifndef SLUICE_ENGINE_LOG_RESEND_H
#define SLUICE_ENGINE_LOG_RESEND_H

#include "engine/log/log.h"

enum { RESEND_SEGMENTS_MAX = 8 }; // the most segments with the producer's batches that one search reads

enum resend_result {
    RESEND_FOUND,      // *original is the batch
    RESEND_NOT_STORED, // it was never stored, or some of its records are compacted, deleted or only remote
    RESEND_DIFFERS,    // the stored batch with these sequence numbers has other records
    RESEND_TOO_FAR,    // the search ended after RESEND_SEGMENTS_MAX
    RESEND_TOO_LARGE,  // the CRCs differ, and comparing the records would exceed memory_max
    RESEND_UNFINISHED, // this call has read RESEND_SEGMENTS_MAX segments; another call continues
};

struct resent_batch {
    const uint8_t *bytes; // the whole batch, borrowed; its CRC has been checked
    struct batch_info info;
    int64_t before;      // the base offset of a later batch of the same producer and epoch
    uint64_t memory_max; // the most bytes that the comparison may allocate; 0: no limit
    struct {
        int64_t before;    // the offset below which the search continues
        uint32_t segments; // how many have counted against RESEND_SEGMENTS_MAX
    } so_far;              // zeros at first; RESEND_UNFINISHED sets it
};

// Fiber of the log's shard; the caller keeps truncations away meanwhile. Returns an enum resend_result; -ECANCELED when the log closes,
// a truncation waits or the shard stops; another -errno.
int log_find_resent(struct log *l, struct resent_batch *resent, struct producer_duplicate *original);

#endif
