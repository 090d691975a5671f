// A replica that is far behind its leader appends as background work, so that producers of other partitions do not wait for it.
//
// - Its records go straight to their segments, in pieces that the I/O scheduler admits (IO_CATCH_UP, engine/log/direct.h).
// - Their journal entries, and records that are too few for a write of their own, share commit groups with the producers'. So only a
//   *slice* of them is appended at a time, and the next when that one's groups are durable.
// - The floor: for each byte that arrives at their leaders the disk *owes* such replicas more than a byte. While it owes any,
//   a *window* that grows with the debt may be in flight. So they gain on their leaders whatever else the disk does.
//
// engine/repl/catch_up.c decides which replicas those are. The shard's reactor only; no function suspends.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_CATCH_UP_H
#define SLUICE_ENGINE_SHARD_REPLICATION_CATCH_UP_H

#include "engine/base/list.h"
#include "engine/io/iosched.h"

struct part;
struct shard;

// The RackId in the Fetch requests of such replicas. Their pace says nothing of their speed, and no producer is to wait for it.
#define CATCH_UP_RACK "sluice.catch.up"
enum {
    // Unless the link is the limit. Long enough to hide the round trips between two responses, and short enough that a partition gets
    // its turn before much more has arrived than the ordinary fetcher takes at once.
    CATCH_UP_RESPONSE_BYTES = 4 << 20,
    CATCH_UP_WINDOW_MAX = IOSCHED_URGENT_BYTES,
    // Of the debt: one late round must not put a long queue in front of the commits.
    CATCH_UP_WINDOW_PART = 16,
};

// Of one shard.
struct catch_up {
    struct list_node waiting; // struct replica: they have records for a later slice
    uint64_t spent, sequence; // the cost of the present slice in bytes, and its last commit group
    uint64_t counted_at;      // when `owed` last changed
    int64_t owed;             // bytes; negative while the replicas gain faster than they must
};

static inline uint64_t catch_up_window(const struct catch_up *c)
{
    return c->owed > 0 ? IOSCHED_CALM_BYTES + (uint64_t)c->owed / CATCH_UP_WINDOW_PART : 0;
}

// Whether the follower's appends are background work from now on. They are not at first, nor after a change of its role.
void catch_up_set(struct part *p, bool background);
// So many bytes have arrived at the follower's leader, while it has received `copied`. Returns its disk's window.
uint64_t catch_up_account(struct part *p, uint64_t arrived, uint64_t copied);

// For the shard itself.
void catch_up_init(struct shard *s);
// The follower is about to append a response of so many bytes.
void catch_up_begin(struct part *p, uint32_t bytes);
// Before each batch. False: it has to wait, until append_resume.
bool catch_up_admit(struct part *p);
// After it. `direct`: log_writes_in_background before the append.
void catch_up_count(struct part *p, uint32_t bytes, uint64_t sequence, bool direct);
void catch_up_on_durable(struct shard *s, uint64_t sequence);

#endif
