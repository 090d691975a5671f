// With zookeeper.connect, the keeper does a broker's part in ZooKeeper (docs/CLUSTER.md,
// docs/internals/quorum.md). The truth stays in the metadata log. ZooKeeper is where brokers find each other,
// the arbiter of their quorum, and a copy of topics and leaders for old tools.
//
// These calls are the main thread's, in this order; `k` may be NULL. A thread of its own talks to ZooKeeper.
#ifndef SLUICE_TOOLS_ZOOKEEPER_KEEPER_H
#define SLUICE_TOOLS_ZOOKEEPER_KEEPER_H

#include "engine/raft/arbiter.h"

struct keeper;

// Finds out whether this broker is alone or one of several, and changes `cfg` to match. May wait for ZooKeeper, and calls `waiting`
// every few seconds meanwhile. *out is NULL when the configuration does not use it. 0, or -errno with a sentence: the broker must not
// start.
int keeper_open(struct config *cfg, void (*waiting)(void), struct keeper **out, char *err, size_t cap);
// For the metadata log; NULL for a lone broker.
struct raft_arbiter *keeper_arbiter(struct keeper *k);
// After the broker has booted, before its reactors run. `r`: that of the metadata log. 0, or -errno with a sentence.
int keeper_start(struct keeper *k, struct reactor *r, char *err, size_t cap);
// Ends the session and frees `k`, after the reactors have stopped. `clean`: the broker has closed its directories. True: it was
// stopped because a second broker has come, and is to start again, now as a node of a cluster.
bool keeper_close(struct keeper *k, bool clean);

#endif
