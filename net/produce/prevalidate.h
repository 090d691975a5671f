// A network thread without a shard validates and recompresses the costly batches of its Produce requests, so that the storage threads
// need not (engine/shard/produce/prevalidated.h).
//
// This only saves work, so it never waits and never refuses: a batch that fails here, decompresses to more than 8 MiB or finds no memory
// goes to its shard as it came. A connection's requests keep their order (I5), and connections take turns batch by batch,
// in lanes by size (engine/batch/lane.h). All functions run on the service's thread.
#ifndef SLUICE_NET_PRODUCE_PREVALIDATE_H
#define SLUICE_NET_PRODUCE_PREVALIDATE_H

#include "net/net_private.h"

// NULL if the reactor has a shard: it is then no less busy than the other storage threads.
struct prevalidator *prevalidator_create(struct net *n);
// Does one turn's share of the work. Returns whether there was any.
bool prevalidator_run(struct prevalidator *v);
// Before the service's requests are destroyed. NULL is allowed.
void prevalidator_destroy(struct prevalidator *v);

// Takes a request whose `appends`, one for each shard, are ready to be sent. `recompresses`: one of its topics has a compression.type.
// NULL: the caller sends them now. Otherwise the request is committed, and prevalidator_run calls `send` later.
struct prevalidation *prevalidation_begin(struct req *r, struct shard_append *appends, bool recompresses,
                                          void (*send)(struct req *r));
// Frees the recompressed batches, once all shards have replied.
void prevalidation_end(struct prevalidation *job);

#endif
