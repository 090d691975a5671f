// A request that waits gives its frame back while others need the memory (I4 of docs/internals/storage.md).
//
// Its handler's `detach` copies what it still needs, and clears every other pointer into the frame that a later step could follow.
// Ordinary loads rarely detach, and more rarely fail afterwards. So builds with canaries have modes that force both (SL_CANARY_DETACH).
// All functions run on the service's thread.
#ifndef SLUICE_NET_MEMORY_DETACH_H
#define SLUICE_NET_MEMORY_DETACH_H

#include "net/net_private.h"

// For a service that is short of frame memory: detaches the connection's requests that have waited long. `now`: monotonic ns.
void detach_waiting(struct conn *c, uint64_t now);
// For a handler's `detach`, with one message for each shard. False: a shard may still read records. Otherwise no part points to any.
bool detach_appends(const struct req *r, struct shard_append *appends);

// Only for the forced modes.
void detach_force_all(struct net *n);       // at the end of a turn
void detach_force_reply(struct call *c);    // before the reply to a SHARD_APPEND is handled
bool detach_must_fail(const struct req *r); // true for a share of the detached requests

#endif
