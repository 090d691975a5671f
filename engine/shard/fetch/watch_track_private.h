// A *watch* is a fetch's registration at its partitions. A tracking watch (shard_fetch.track_key) stays between requests, and notes
// which partitions the next read has to visit. A read is for a request, or for a *push*: records that the shard sends unasked when the
// watch fires. For engine/shard/watch.c, on the shard's thread.
//
// The watch has its own copy of the request. A partition that is in neither `changed` nor `pushed` has the watch linked to it, has
// nothing to read and no error, and has the same offset and result in that copy as in the sender's. A read may yield, so it takes its
// partitions out of `changed` before it begins.
#ifndef SLUICE_ENGINE_SHARD_FETCH_WATCH_TRACK_PRIVATE_H
#define SLUICE_ENGINE_SHARD_FETCH_WATCH_TRACK_PRIVATE_H

#include "engine/shard/shard_private.h"

// The bitmaps have one bit for each partition of the request.
struct watch_track {
    bool signalled;    // a partition has changed since the last read began
    uint32_t fetches;  // fetches that have yet to be added to each partition's metric
    uint64_t *changed; // the next read of either kind visits these
    uint64_t *pushed;  // the next request visits these, since the sender may have discarded their push
    uint64_t words[];  // the memory of both bitmaps, and of watch.f->visited
};

// Allocates w->track, which the caller releases with free(). All partitions begin as changed.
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

// The first completes f->visited before a request is read. The second copies the results into w->f afterwards.
void watch_track_begin_request(struct shard *s, struct watch *w, struct shard_fetch *f);
void watch_track_end_request(struct watch *w, const struct shard_fetch *f);
// Adds the pending fetches to the metrics of all linked partitions. A full pass does so too.
void watch_track_count_fetches(struct watch *w);
// Sets w->f->visited before a read for a push.
void watch_track_begin_push(struct shard *s, struct watch *w);
// Moves the results of that read, and its references to the records (pins), into k->push. The caller releases that with free().
void watch_track_end_push(struct watch *w, struct shard_fired_key *k);

#endif
