// The search for the highest rate that each of one or two clusters sustains. It is a pure state machine: it orders one step after
// another, and its owner runs them. perf/METHOD.md has the method. One thread.
//
// All sides warm up, then all search, and then all confirm. Within a phase they take turns as A B, B A.
#ifndef SLUICE_BENCH_LOAD_CAPACITY_SEARCH_H
#define SLUICE_BENCH_LOAD_CAPACITY_SEARCH_H

#include "bench/load/capacity/result.h"

// Rates are in the result's unit, and times in seconds.
struct search_rules {
    double first;           // 0: a share of what the warm-up carried, which needs `overloads`
    double lowest, highest; // above 0
    double room[2];         // the highest rate for which each side's disks have room
    double stride;  // the factor from the first rate to the second; each further one is its square, up to 4
    uint32_t grid;  // rates in a decade; the search ends between two neighbours
    bool overloads; // the warm-up offers more than a side carries, and not `first`
    uint32_t warm_least, warm_most; // steps
    double warm_s;                  // of one of them
    double limit_s;                 // no step is ordered that is expected to end later; may be INFINITY
};

struct search_order {
    uint32_t side;
    enum capacity_phase phase;
    double rate, seconds;
};

struct search_side {
    enum capacity_phase phase;
    bool done;
    double rate;          // of its next step
    double good;          // the highest rate that held, or 0
    double stride;        // to the next rate, while it is not between two known ones
    uint32_t failures[2]; // at `rate`: those of the cluster, and those that the generator may have caused
    uint32_t held;        // in a search, steps since a rate was too much; in a confirmation, rounds
    double overhead_s;    // the time that all its steps took beyond their length
    struct search_ceiling {
        const struct capacity_step *step;
        enum capacity_limit limit;
        bool checked_again;
    } ceilings[CAPACITY_STEPS_MAX]; // the rates that were too much, falling
    uint32_t ceilings_n;
};

struct search {
    struct search_rules rules;
    struct capacity *result;
    struct search_side sides[2];
    struct search_order order; // the latest
    double ordered_at;
    uint32_t turn;
};

// `result` has its sides_n, rounds, step_s and round_s, and must outlive the search, which fills in the rest.
void search_init(struct search *s, const struct search_rules *rules, struct capacity *result);

// Orders the next step. False if the search is over. `now` counts from the beginning, as limit_s does.
bool search_next(struct search *s, double now, struct search_order *out);

// Takes the outcome of the latest order, and sets its phase and offered rate. A side's `rate` is set by the round that confirms it.
void search_add(struct search *s, double now, struct capacity_step step);

// Says that the latest order cannot be run. True: its side confirms the lower rate that has held. False: its search has ended.
bool search_refuse(struct search *s, enum capacity_limit why);

// Ends a side's search early, unless it is over.
void search_stop(struct search *s, uint32_t side, enum capacity_limit why);

// Stops what is still going on, and sets the rates without a bound, the ratio and the winner.
void search_finish(struct search *s);

#endif
