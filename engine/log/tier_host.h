// What tiered logs need from the broker: the remote store, settings, and callbacks into the cluster metadata. There is one tier_host for
// the process. It is made before the shards, which all share it. tier/tier.h describes tiered storage.
#ifndef SLUICE_ENGINE_LOG_TIER_HOST_H
#define SLUICE_ENGINE_LOG_TIER_HOST_H

#include "engine/log/log.h"

// A leader that has lost its local log continues at the end of the remote records. It first skips this many offsets, because consumers
// may have read further (T11). One *filler*, a batch without user records, spans them all, so no crash leaves only a part.
enum { TIER_GAP = BATCH_SPAN_MAX };
// A partition that is restored from the store gets a leader epoch this far above those in the store, so that no epoch is used twice
// (T12).
enum { TIER_EPOCH_GAP = 1000000 };

struct bucket;
struct tier_holds;

// What the metadata says of a log now.
struct tier_facts {
    int32_t partitions;   // the topic's number of partitions
    int32_t leader_epoch; // the partition's leader epoch
    bool leads;           // this broker is the leader
    bool all_tier;        // the broker of every replica can follow a log that has remote records (T14)
};

enum tier_direction { TIER_UP, TIER_DOWN, TIER_DIRECTIONS };

// What the broker has found out about its store. It uploads nothing before it has *claimed* the cluster's folder there (T16), and trusts
// no listing of a store that may have been exchanged (T17).
enum tier_standing {
    TIER_STORE_UNCHECKED, // the store has yet to show this broker's remote records; no listing counts
    TIER_STORE_CHANGED,   // the store lacks those records
    TIER_STORE_UNCLAIMED, // the store may be read, but is not claimed yet
    TIER_STORE_FOREIGN,   // it may be read, but the folder belongs to another cluster with this id
    TIER_STORE_OWNED,     // the store may be written to
};

// The callbacks are called on a shard's reactor.
struct tier_host {
    struct bucket *bucket;    // the remote store; NULL: this broker tiers nothing
    struct tier_holds *holds; // what forbids deletions in the store; set if there is a bucket
    char cluster_id[64];
    bool clustered; // the broker is a cluster node, not standalone
    bool embedded;  // the store lies in a log directory
    bool read_only; // the broker does not write to the store
    // The broker was restored from the store, and has not taken over yet. Producers are refused.
    bool restored;
    uint64_t memory_bytes; // each shard's memory for remote reads
    // The most downloads, and the most searches by time, that one shard runs at a time. Each has a fiber.
    uint32_t reads_max;
    uint32_t block_bytes;                // TIER_BLOCK_BYTES, or less in tests
    int32_t gap;                         // TIER_GAP, or less in tests
    uint64_t interval_ns;                // between two rounds of tiering work on a log
    _Atomic enum tier_standing standing; // set by engine/meta/tier/keeper.h
    // Fills `out`, or returns false if the metadata has no such partition. `settings`, unless NULL, gets the topic's own settings, in the
    // form of tier_footer.h.
    bool (*facts)(struct reactor *r, const struct log *l, struct tier_facts *out, struct sbuf *settings);
    // Fiber. Returns true once the reactor's metadata, and its logs' settings, have all that was committed before the call.
    bool (*await_present)(struct tier_host *h, struct reactor *r);
    // Returns the broker's limit for uploads or downloads, in bytes a second; 0: no limit.
    uint64_t (*rate)(struct reactor *r, enum tier_direction d);
    // For each direction, the time (monotonic ns) up to which transfers have used up that rate.
    _Atomic uint64_t paid_until[TIER_DIRECTIONS];
};

#endif
