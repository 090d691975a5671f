// The bounded resources that requests wait for, and how a stuck one differs from a busy one: docs/internals/resources.md.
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

// Resources are sampled once a second. Counting samples leaves out the time in which the process stood still.
enum { RESOURCE_STUCK_SAMPLES = 30 };

// One resource on one reactor, at one moment.
struct resource_sample {
    uint64_t used;          // in the unit of its metric
    uint64_t waiting_since; // of the oldest waiter, monotonic ns; 0: nobody waits
    uint64_t progress;      // any number that changes when a waiter is served
    bool excused;           // the cause is known and reported otherwise, or the wait ends by itself
};

// What is remembered between samples. It begins as zeros.
struct resource_history {
    uint64_t progress;
    uint32_t blocked, calm; // samples with waiters since the last progress; samples in a row without any
};

// The label of its metrics. Any thread.
const char *resource_name(enum bounded_resource which);
// Adds one who has waited since then (monotonic ns).
void resource_note_waiter(struct resource_sample *s, uint64_t since);
// Takes the next sample into `h`. True: requests have waited through RESOURCE_STUCK_SAMPLES of them without any progress.
bool resource_is_stuck(struct resource_history *h, const struct resource_sample *s);
// Adds the resources of the reactor's shards, if it has any. On its thread, before they stop.
void resources_sample_shards(struct reactor *r, struct resource_sample out[BOUNDED_COUNT]);

#endif
