// Bounds on speed: latencies, rates, and times to recover. Any change of timing gives a seed another history, and among thousands of
// histories some are unlucky. So such a bound is a test only on the fixed seeds, and while a canary is searched. On all other seeds the
// story goes on, and the run ends with the distribution of each figure. It fails if more than a tenth of its seeds miss some bound,
// or if one figure's bound is missed by more than one seed plus a tenth of those that measured it.
//
// Checks of data and of progress are not for this file: they call run_fail, on every seed.
#ifndef SLUICE_TESTS_SIM_SPEED_H
#define SLUICE_TESTS_SIM_SPEED_H

#include <stdbool.h>
#include <stdint.h>

struct run;

enum {
    SPEED_FIXED_SEEDS = 48, // the seeds from 1 to this one, without --salt
    SPEED_EXIT = 3,         // the exit status of a seed that fails by such a bound
};

// Records a figure, also in a process that the seed has forked. The format gives its name, with the unit. Figures of one name form one
// distribution, so the name has nothing that the seed drew. Where bounds are tests, a value beyond `bound` ends the process.
__attribute__((format(printf, 4, 5))) void speed_at_most(struct run *r, double value, double bound,
                                                         const char *fmt, ...);
__attribute__((format(printf, 4, 5))) void speed_at_least(struct run *r, double value, double bound,
                                                          const char *fmt, ...);
// Records, once in a seed, whether something has happened that the product allows in rare histories. The run fails if it happens in more
// than one seed, and in more than 1 % of those that recorded it. A single seed fails only while a canary is searched.
__attribute__((format(printf, 3, 4))) void speed_rarely(struct run *r, bool happened, const char *fmt, ...);

// ---- for main.c
// Before the first seed is forked. Without it nothing is recorded.
void speed_collect(void);
// In a seed's process, before its story.
void speed_begin_seed(bool is_fixed, bool for_canary);
// While no seed runs: how many must have run before the misses so far can be judged, 50 at most. Four seeds say nothing of a tenth.
uint64_t speed_seeds_needed(void);
// Prints a line for each name to stdout, when all `ran` seeds have ended. False, with a line that says why: too many have missed.
bool speed_report(uint64_t ran);

#endif
