// The *keeper* is a fiber on the controller's reactor that checks whether the configured remote store is the right one for this broker,
// and keeps a description of each tiered topic there. It publishes its finding in tier_host.standing, which tells the shards whether they
// may read from the store and write to it. It enforces three rules:
//
//   T17  A changed URL or a missing mount must not pass for an empty store. A broker that has remote records uses a store only if that
//        has the remembered name and the cluster's claim, or shows some of these records.
//   T16  Two clusters with one cluster id must not mix their objects. A broker uploads only after it has written a *claim*, an empty
//        object that names its cluster. It claims a folder only if that has topics of its own metadata, or describes no others.
//   T20  `sluice tier restore` needs each topic's partition count and settings. They are written again after each change.
//
// Every broker does all of this, so none depends on another's release or access to the store. The keys are in catalog.h.
#ifndef SLUICE_ENGINE_META_TIER_KEEPER_H
#define SLUICE_ENGINE_META_TIER_KEEPER_H

#include "engine/log/tier_host.h"

struct meta;

// In the boot fiber, for a broker with a store. `h` outlives `m`. Logs a warning if the store is not the one of the last run.
void tier_keeper_create(struct meta *m, struct tier_host *h);
// At boot, after tier_keeper_create, for each log whose older records are or may be only in the store. The keeper will look for them, and
// no listing counts until it has. `had_remote`: some log directory has data format 5, which says that records have left it.
void tier_keeper_expect(struct meta *m, const struct log *l, bool had_remote);
// At boot, after meta_start. Also starts the removal of deleted topics' objects (engine/meta/tombstones.h). Returns 0 or -ENOMEM.
int tier_keeper_start(struct meta *m);
// Returns the broker's holds, which forbid deletions from the store (engine/log/tier_holds.h); NULL before tier_keeper_create.
struct tier_holds *tier_keeper_holds(const struct meta *m);

#endif
