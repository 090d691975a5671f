// Judges whether a cluster sustained the rate of one run. Pure; any thread.
#ifndef SLUICE_BENCH_LOAD_CAPACITY_STEP_H
#define SLUICE_BENCH_LOAD_CAPACITY_STEP_H

#include "bench/load/capacity/result.h"

struct conduct;
struct stats;

enum capacity_unit step_unit(const struct plan *p);

// Whether the plan's bound applies until a consumer has a record.
bool step_is_end_to_end(const struct plan *p);

// Who fell behind in the measured `seconds` at `rate`: CAPACITY_UNACKNOWLEDGED, CAPACITY_UNREAD, or nobody. Not for a replay.
enum capacity_failure step_backlog(const struct plan *p, double rate, const struct stats *s, double seconds);

// A finished run at its plan's rate or scale, against the plan's ramp.p99.ms. The phase is left to the search.
struct capacity_step step_of(const struct conduct *c);

// "sustained", or why not, in a few words.
const char *step_verdict(const struct capacity_step *step);

#endif
