// The keeper ties a broker to its remote store. A fiber on the controller's reactor decides
// tier_host.standing:
//
//   T17  A broker with remote records uses a store only if it has the remembered name and claim, or shows some of these records.
//   T16  It writes only to a folder that has topics of its metadata, or describes no others. It claims the folder first.
//   T20  It then describes each tiered topic there, and again after each change.
//
// Every broker does all of this, so none depends on another's release or access to the store. The keys are in catalog.h.
#ifndef SLUICE_ENGINE_META_TIER_KEEPER_H
#define SLUICE_ENGINE_META_TIER_KEEPER_H

#include "engine/log/tier_host.h"

struct meta;

// Boot, in a fiber, for a broker with a store. `h` outlives `m`. Warns if the store is not the one of the last run.
void tier_keeper_create(struct meta *m, struct tier_host *h);
// Boot, after that: the log has records that are only in the store, or an inferred start. `had_remote`: some log directory has
// data format 5.
void tier_keeper_expect(struct meta *m, const struct log *l, bool had_remote);
// Boot, after meta_start. Starts the work on tombstones too. 0 or -ENOMEM.
int tier_keeper_start(struct meta *m);
// NULL before tier_keeper_create.
struct tier_holds *tier_keeper_holds(const struct meta *m);

#endif
