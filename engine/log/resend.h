// The log is searched for the original of a resent batch if the producer state does not list it. Snapshots,
// checkpoints and truncations keep only a producer's last batch (Kafka's format), while a producer has five
// in flight.
//
// The search reads batch headers backwards from the oldest batch that the state lists. At the start of a segment the producer
// snapshot names the producer's previous batch, so segments without one of its batches are not read.
//
// Equal sequences prove nothing: after a restore from a backup two producers can have one id. So the stored batch is compared, by its
// CRC or else by its records.
#ifndef SLUICE_ENGINE_LOG_RESEND_H
#define SLUICE_ENGINE_LOG_RESEND_H

#include "engine/log/log.h"

enum { RESEND_SEGMENTS_MAX = 8 }; // with batches of the producer, that one search reads

enum resend_result {
    RESEND_FOUND,      // *original is the batch
    RESEND_NOT_STORED, // it never was, or some of its records are compacted, deleted or only remote
    RESEND_DIFFERS,    // the batch with its sequences has other records
    RESEND_TOO_FAR,    // the search ended after RESEND_SEGMENTS_MAX
    RESEND_TOO_LARGE,  // the CRCs differ, and comparing the records would exceed memory_max
    RESEND_UNFINISHED, // it has read RESEND_SEGMENTS_MAX segments; another call goes on from there
};

struct resent_batch {
    const uint8_t *bytes; // borrowed; its CRC has been checked
    struct batch_info info;
    int64_t before;      // the base offset of a later batch of the same producer and epoch
    uint64_t memory_max; // bytes for the comparison; 0: any
    struct {
        int64_t before;
        uint32_t segments;
    } so_far; // zeros at first; RESEND_UNFINISHED sets it
};

// Fiber of the log's shard; the caller keeps truncations away meanwhile. Returns an enum resend_result; -ECANCELED when the log closes,
// a truncation waits or the shard stops; another -errno.
int log_find_resent(struct log *l, struct resent_batch *resent, struct producer_duplicate *original);

#endif
