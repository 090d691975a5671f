// A peer's pace pins little (S13). A fetch response is sent from the shards' memory, which others need. If its socket does not take
// it soon, it is *unpinned*: it notes where its records lie in their files, and gives that memory back. The records are then read
// again as the socket drains, one window at a time. All functions: the connection's reactor.
#ifndef SLUICE_NET_MEMORY_PACE_H
#define SLUICE_NET_MEMORY_PACE_H

#include "engine/io/reactor.h"

struct conn;
struct out_item;

enum pace_pins {
    PINS_NONE,
    PINS_AMPLE,
    PINS_SCARCE, // some shard has said so: shard_fetch.scarce
};
// Adds the pins of one shard's reply.
static inline void pace_note_pins(enum pace_pins *all, bool scarce)
{
    *all = scarce || *all == PINS_SCARCE ? PINS_SCARCE : PINS_AMPLE;
}
// For so long scarce pins wait for a peer.
#define PACE_STALL_NS (UINT64_C(20) * 1000 * 1000)

// Part of a connection. Zeroed is idle.
struct pace {
    struct timer timer;
    uint32_t pinning;           // its responses that hold pins
    uint32_t moved;             // bytes sent since moved_at
    uint64_t moved_at;          // when the socket last completed a stride (pace.c)
    uint64_t acknowledged_at;   // when a zero-copy send last ended, or the only one began
    uint64_t room_at;           // when the socket was last asked for its peer's receive window
    uint32_t room;              // what has not been sent of that
    uint32_t fetch_max;         // bytes that its next fetch should return at most; 0: any number
    bool overdue;               // its send is being cancelled, and then it gives back all that it holds
    struct pace_window *window; // NULL unless an unpinned response is being sent
};

// Before a send is made, and after a response was queued. A connection that is not sending gives back what is overdue.
void pace_check(struct conn *c);
void pace_sent(struct conn *c, uint32_t bytes); // the socket has taken them
// The next records of the first response, which is unpinned. Empty: they are being read, and out_flush follows.
struct iovec pace_window(struct conn *c);
void pace_window_sent(struct conn *c, size_t bytes);
// Gives the pins of an unpinned response back, unless a zero-copy send still uses them.
void pace_release(struct conn *c, struct out_item *it);
void pace_item_gone(struct conn *c, struct out_item *it); // it was sent, and is about to be freed
uint64_t pace_window_bytes(const struct conn *c);
void pace_free(struct conn *c);

#endif
