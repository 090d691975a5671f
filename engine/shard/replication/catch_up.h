// Paces the appends of a follower that is far behind its leader, as after a restart or a reassignment. They are background work, so that
// producers of other partitions do not wait for them.
//
// - The records go straight to their segments, in pieces that the I/O scheduler admits (IO_CATCH_UP, engine/log/direct.h).
// - Their journal entries, and responses that are too small for a write of their own, share commit groups with the producers' records. So
//   only a *slice*, a limited number of bytes, is appended at a time. The next slice begins when the commit groups of the last are
//   durable.
// - Such replicas still have to gain on their leaders, whatever else the disk does. So for each byte that arrives at their leaders, the
//   disk *owes* them 1.5 bytes. While it owes any, a *window* of bytes that grows with the debt may be in flight.
//
// engine/repl/catch_up.c decides which replicas are behind. Call these functions only on the shard's reactor. None suspends or fails.
#ifndef SLUICE_ENGINE_SHARD_REPLICATION_CATCH_UP_H
#define SLUICE_ENGINE_SHARD_REPLICATION_CATCH_UP_H

#include "engine/base/list.h"
#include "engine/io/iosched.h"

struct part;
struct shard;

// The RackId in the Fetch requests of such replicas. It tells the leader that their pace says nothing about their speed, and that no
// producer is to wait for them.
#define CATCH_UP_RACK "sluice.catch.up"
enum {
    // The size of a Fetch response, unless the network is the limit. It is large enough to hide the round trip between two responses, and
    // small enough that a partition gets its turn before much more has arrived than the ordinary fetcher takes at once.
    CATCH_UP_RESPONSE_BYTES = 4 << 20,
    CATCH_UP_WINDOW_MAX = IOSCHED_URGENT_BYTES, // bytes; bounds what the debt adds to the window
    // The window grows by the debt divided by this, so that one late round does not put a long queue in front of the commits.
    CATCH_UP_WINDOW_PART = 16,
};

// The state of one shard.
struct catch_up {
    struct list_node waiting; // the replicas (struct replica) that have records for a later slice
    uint64_t spent, sequence; // the cost of the present slice in bytes, and its last commit group
    uint64_t counted_at;      // when `owed` last changed, in ns on the reactor's clock
    int64_t owed;             // bytes; negative while the replicas gain faster than they must
};

// Returns the window in bytes; 0 while nothing is owed.
static inline uint64_t catch_up_window(const struct catch_up *c)
{
    return c->owed > 0 ? IOSCHED_CALM_BYTES + (uint64_t)c->owed / CATCH_UP_WINDOW_PART : 0;
}

// Sets whether the follower's appends are background work. They are not at first, nor after a change of its role.
void catch_up_set(struct part *p, bool background);
// Updates the debt: `arrived` bytes have arrived at the follower's leader while the follower has received `copied`. Returns the new
// window.
uint64_t catch_up_account(struct part *p, uint64_t arrived, uint64_t copied);

// The rest is called by the shard itself.
void catch_up_init(struct shard *s);
// Call before the follower appends a response of that many bytes.
void catch_up_begin(struct part *p, uint32_t bytes);
// Call before each batch. Returns false if the slice is used up; append_resume is then called for the partition when a new one begins.
bool catch_up_admit(struct part *p);
// Call after each batch, with the commit group that has it. `direct` is what log_writes_in_background returned before the append.
void catch_up_count(struct part *p, uint32_t bytes, uint64_t sequence, bool direct);
// Call when the commit groups up to `sequence` are durable.
void catch_up_on_durable(struct shard *s, uint64_t sequence);

#endif
