// Which partitions of a tracking watch (shard_fetch.track_key) the next read has to visit. For watch.c, on the shard's thread.
//
// The watch has its own copy of the request. A partition in neither set is linked, has nothing to read and no error, and has the same
// offset and result there as in the sender's copy. Each read takes its partitions out of `changed` before it begins, since it may yield.
#ifndef SLUICE_ENGINE_SHARD_FETCH_WATCH_TRACK_PRIVATE_H
#define SLUICE_ENGINE_SHARD_FETCH_WATCH_TRACK_PRIVATE_H

#include "engine/shard/shard_private.h"

struct watch_track {
    bool signalled;    // a partition has changed since the last read began
    uint32_t fetches;  // that have yet to be added to each partition's metric
    uint64_t *changed; // for any read
    uint64_t *pushed; // for the next request: they were read for responses that the sender may have discarded
    uint64_t words[]; // of those two, and of watch.f->visited
};

// Sets w->track, which is freed with free. All partitions begin as changed.
void watch_track_start(struct watch *w);
// Notes a change of the node's partition, if its watch tracks them.
static inline void watch_track_mark(const struct watch_node *n)
{
    struct watch *w = n->w;
    if (!w->track || (SL_CANARY(FETCH_CHANGE_UNMARKED) && w->state == WATCH_IDLE))
        return;
    bitmap_set(w->track->changed, (uint32_t)(n - w->nodes));
    w->track->signalled = true;
}

// Completes f->visited before a request is read, and copies its results into w->f afterwards.
void watch_track_begin_request(struct shard *s, struct watch *w, struct shard_fetch *f);
void watch_track_end_request(struct watch *w, const struct shard_fetch *f);
// Adds the pending fetches to the metrics of all linked partitions. A full pass does so too.
void watch_track_count_fetches(struct watch *w);
// Sets w->f->visited before a read for a push.
void watch_track_begin_push(struct shard *s, struct watch *w);
// Moves what that has read, with its pins, into the response of `k`, which is freed with free.
void watch_track_end_push(struct watch *w, struct shard_fired_key *k);

#endif
