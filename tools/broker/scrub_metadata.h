// The shards' scrubbers (engine/shard/background/scrub.h) do not know the metadata snapshots or a cluster node's metadata log,
// and a controller has no shard. This service times the passes over those files (engine/meta/scrub.h).
//
// A start reads all of them that it needs, so nothing is stored: the first pass begins after half of sluice.scrub.interval.ms.
#ifndef SLUICE_TOOLS_BROKER_SCRUB_METADATA_H
#define SLUICE_TOOLS_BROKER_SCRUB_METADATA_H

#include "engine/io/reactor.h"

struct broker;

struct metadata_scrubber {
    struct service svc;
    struct broker *b;
    struct reactor *r;
    struct timer timer;
    struct fiber *fiber; // of the pass; NULL between two
    uint64_t began_at;   // the last pass, or the start
    bool stopping;
};

// In the boot fiber. The service runs on `r`, and stops with it.
void metadata_scrubber_start(struct metadata_scrubber *x, struct broker *b, struct reactor *r);
// The present sluice.scrub.interval.ms of a struct broker, on any of its reactors.
int64_t broker_scrub_interval_ms(void *broker, struct reactor *r);

#endif
