// Tells a stuck resource from a busy one. Requests may wait for any of the bounded resources below, which each reactor samples once a
// second. A resource is *stuck* if requests have waited through 30 samples and none was served. The broker then reports itself as not
// ready (health.h). docs/internals/resources.md describes each resource.
#ifndef SLUICE_ENGINE_SHARD_HEALTH_RESOURCES_H
#define SLUICE_ENGINE_SHARD_HEALTH_RESOURCES_H

#include "engine/io/reactor.h"

// In the order of their metrics.
enum bounded_resource {
    BOUNDED_REQUEST_MEMORY,
    BOUNDED_RESPONSE_MEMORY,
    BOUNDED_RECEIVE_BUFFERS,
    BOUNDED_APPEND_MEMORY,
    BOUNDED_JOURNAL,
    BOUNDED_READ_CACHE,
    BOUNDED_SEGMENT_FILES,
    BOUNDED_INTERNAL_REQUESTS,
    BOUNDED_COUNT
};

// Counting samples instead of time leaves out the time in which the process was paused.
enum { RESOURCE_STUCK_SAMPLES = 30 };

// One resource on one reactor, at one moment.
struct resource_sample {
    uint64_t used;          // in the unit of its metric
    uint64_t waiting_since; // when the oldest waiter began to wait, in monotonic ns; 0: nobody waits
    uint64_t progress;      // any number that changes when a waiter is served
    bool excused;           // the wait does not count: its cause is reported elsewhere, or it ends by itself
};

// What is remembered between samples. It begins as zeros.
struct resource_history {
    uint64_t progress;      // that of the last sample
    uint32_t blocked, calm; // samples with waiters since the last progress; samples in a row without any
};

// Returns the label of the resource's metrics. Any thread.
const char *resource_name(enum bounded_resource which);
// Adds a waiter that has waited since `since`, in monotonic ns.
void resource_note_waiter(struct resource_sample *s, uint64_t since);
// Adds the next sample to `h`. Returns true if requests have waited through RESOURCE_STUCK_SAMPLES samples without any progress.
bool resource_is_stuck(struct resource_history *h, const struct resource_sample *s);
// Adds the resources of the reactor's shards to `out`, if it has shards. Call it on that reactor, before the shards stop.
void resources_sample_shards(struct reactor *r, struct resource_sample out[BOUNDED_COUNT]);

#endif
