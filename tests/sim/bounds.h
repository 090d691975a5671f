// The limits of a simulated broker's bounded resources. A script chooses them (progress/progress.h), and a story draws them.
#ifndef SLUICE_TESTS_SIM_BOUNDS_H
#define SLUICE_TESTS_SIM_BOUNDS_H

#include "engine/config/memory_plan.h"
#include "tests/sim/run.h"

// Zero leaves a limit as it is.
struct bounds {
    uint32_t reactors;
    bool auto_placement;                              // in place of a story's or script's placement
    uint32_t shards;                                  // sluice.shards
    uint32_t ring_slots;                              // for messages from one reactor to another
    uint64_t requests, read_cache, recent, responses; // bytes for the whole broker, as in the memory plan
    uint32_t index_cache;                             // bytes
    uint32_t journal_bytes;                           // of one file
    uint32_t segment_files;                           // descriptors; a shard has at least 8
    uint32_t fetch_sessions;
    uint32_t scrub_ms;                 // sluice.scrub.interval.ms
    uint32_t recv_buffers, recv_bytes; // of each reactor: their number, and the size of one
    uint32_t socket_bytes;             // that a connection holds in each direction
};

// Bounds for the run of a broker that has the number r->life_no. They come from a generator of their own. Each is at its least in
// about a third of the runs.
struct bounds bounds_draw(const struct run *r, uint32_t reactors);
// The same for a story, which now and then gets up to `most` reactors instead. Unless r->bounded, it sets only `reactors`.
struct bounds bounds_of_story(const struct run *r, uint32_t reactors, uint32_t most);
// Describes them, with --verbose.
void bounds_say(const struct bounds *b, struct run *r);

// Sets the buffers of a world that is not created yet.
void bounds_world(const struct bounds *b, struct sim_config *world);
// Sets keys of a configuration that is not finished yet.
void bounds_configure(const struct bounds *b, struct config *cfg);
// Changes a plan that is not adopted yet.
void bounds_plan(const struct bounds *b, struct memory_plan *plan);

#endif
