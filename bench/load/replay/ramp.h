// A ramp searches for the largest scale of a replay at which a cluster keeps its p99 under a bound. It doubles or halves the scale until
// one step holds and another fails, and then narrows the gap to a tenth. Pure.
#ifndef SLUICE_BENCH_LOAD_REPLAY_RAMP_H
#define SLUICE_BENCH_LOAD_REPLAY_RAMP_H

#include "engine/base/sbuf.h"

enum { RAMP_STEPS_MAX = 32 };

struct ramp_step {
    double scale, mb_per_s, p50_ms, p99_ms;
    double late_ms;   // the generator's own p99 lateness if that is above late.ms, else 0
    bool fell_behind; // records were not sent, acknowledged or read by the end of drain.s
    bool limited;     // by the generator's CPU
};

// Set the first three fields; the others begin as zeros.
struct ramp {
    double bound_ms, first, highest;        // the last two are scales
    bool no_room;                           // set when the disks have no room for the next step
    struct ramp_step steps[RAMP_STEPS_MAX]; // by scale
    uint32_t steps_n;
};

enum ramp_verdict {
    RAMP_HOLDS,
    RAMP_FAILS,
    RAMP_UNCLEAR, // it fails, but the generator's lateness may be the cause
};
enum ramp_verdict ramp_judge(const struct ramp *r, const struct ramp_step *s);

// The scale of the next step; 0 if the search is over.
double ramp_next(const struct ramp *r);
void ramp_add(struct ramp *r, struct ramp_step step);

// The largest scale that held, or 0. `*exact` says whether the cluster failed above it, or the search ended for another reason.
double ramp_result(const struct ramp *r, bool *exact);

// Appends one sentence about `cluster`; `unit` is what a scale of 1 means.
void ramp_sentence(const struct ramp *r, const char *cluster, const char *unit, struct sbuf *out);
// Appends a few words on a step.
void ramp_step_text(const struct ramp *r, const struct ramp_step *s, struct sbuf *out);
// Appends an object.
void ramp_json(const struct ramp *r, struct sbuf *out);

#endif
