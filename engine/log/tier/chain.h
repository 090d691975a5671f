// A chain tells one replica which of a partition's objects in the remote store it may use, and how far they reach without a gap.
//
// An object holds the records [BASE, END), and its name has the leader epoch of the last record (engine/log/format/tier_name.h). The
// object *fits* a replica whose log has that epoch at END-1; otherwise it may be of a history that an unclean election has replaced. A
// *mark* is an empty object which says that the records below its offset, of epochs up to its own, have expired.
//
// All functions are pure, and may be called on any thread.
#ifndef SLUICE_ENGINE_LOG_TIER_CHAIN_H
#define SLUICE_ENGINE_LOG_TIER_CHAIN_H

#include "engine/log/format/epoch.h"
#include "engine/log/format/tier_name.h"

// A view of a listing and of the replica's log. It owns nothing.
struct chain {
    const struct tier_object *objects; // by END, ascending
    uint32_t n;
    const struct epoch_cache *epochs; // the replica's leader epochs
    int64_t end;                      // the replica's log end offset
};

// Returns the leader epoch of the record at `offset` as the names of objects have it: 0 where no epoch is known.
int32_t chain_epoch_at(const struct epoch_cache *epochs, int64_t offset);
// Whether the object fits, which means that the replica has the same records up to the object's end (T4).
bool chain_fits(const struct chain *c, const struct tier_object *o);
// Returns the index of the first object whose END is above `offset`, or c->n.
uint32_t chain_behind(const struct chain *c, int64_t offset);
// Returns the fitting object that holds `offset`, or NULL. Of several such objects it returns the one that ends first.
const struct tier_object *chain_find(const struct chain *c, int64_t offset);
// Returns the highest END up to `limit` that fitting objects reach from `from` without a gap, or `from` if there is none.
int64_t chain_end(const struct chain *c, int64_t from, int64_t limit);
// Returns the offset below which the mark has expired all records of a log with these epochs.
int64_t chain_expired(const struct epoch_cache *epochs, const struct tier_mark *m);

#endif
