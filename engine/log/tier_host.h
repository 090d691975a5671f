// Tiered logs need these services from the broker. One for the process, made before its shards; see
// tier/tier.h.
#ifndef SLUICE_ENGINE_LOG_TIER_HOST_H
#define SLUICE_ENGINE_LOG_TIER_HOST_H

#include "engine/log/log.h"

// Offsets that a leader leaves unused when it continues from the store (T11). One filler spans them, so no crash leaves a part.
enum { TIER_GAP = BATCH_SPAN_MAX };
// A restored partition's leader epoch lies so far above those in the store (T12).
enum { TIER_EPOCH_GAP = 1000000 };

struct bucket;
struct tier_holds;

// What the metadata says of a log now.
struct tier_facts {
    int32_t partitions;   // of its topic
    int32_t leader_epoch; // of the partition
    bool leads;           // this broker does
    bool all_tier;        // the broker of every replica can follow a log that has remote records (T14)
};

enum tier_direction { TIER_UP, TIER_DOWN, TIER_DIRECTIONS };

// What the broker has found out about its store (T16, T17).
enum tier_standing {
    TIER_STORE_UNCHECKED, // it has yet to show this broker's remote records: no listing counts until then
    TIER_STORE_CHANGED,   // it lacks them
    TIER_STORE_UNCLAIMED, // it may be read
    TIER_STORE_FOREIGN,   // the same, and the cluster's folder belongs to another cluster with this id
    TIER_STORE_OWNED,     // it may be written to
};

// The functions are called on a shard's reactor.
struct tier_host {
    struct bucket *bucket;    // NULL: this broker tiers nothing
    struct tier_holds *holds; // with a bucket
    char cluster_id[64];
    bool clustered;
    bool embedded;         // the store lies in a log directory
    bool read_only;        // towards the store
    bool restored;         // from the store, and not taken over: producers are refused
    uint64_t memory_bytes; // for remote reads, of each shard
    uint32_t reads_max;    // downloads of each shard at a time, and searches by time: each has a fiber
    uint32_t block_bytes;  // TIER_BLOCK_BYTES, or less in tests
    int32_t gap;           // TIER_GAP, or less in tests
    uint64_t interval_ns;  // between two looks at a log
    _Atomic enum tier_standing standing; // set by engine/meta/tier/keeper.h
    // False: the metadata has no such partition. `settings`, unless NULL, gets the topic's own, as in tier_footer.h.
    bool (*facts)(struct reactor *r, const struct log *l, struct tier_facts *out, struct sbuf *settings);
    // Fiber. True: the reactor's metadata, and its logs' settings, have all that was committed before the call.
    bool (*await_present)(struct tier_host *h, struct reactor *r);
    uint64_t (*rate)(struct reactor *r, enum tier_direction d); // bytes a second of the broker; 0: no limit
    _Atomic uint64_t paid_until[TIER_DIRECTIONS];               // monotonic ns, for these rates
};

#endif
