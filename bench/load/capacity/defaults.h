// What a search takes where the user has given nothing: its load, and its rules. One thread.
#ifndef SLUICE_BENCH_LOAD_CAPACITY_DEFAULTS_H
#define SLUICE_BENCH_LOAD_CAPACITY_DEFAULTS_H

#include "bench/load/capacity/search.h"

enum { DEFAULTS_ROUNDS = 3 };

// Completes the load for clusters with at least so many brokers. Without another mode or a workload it is a typical application's.
void defaults_load(struct plan *p, uint32_t brokers);

// The rules for a complete load, apart from `room`. `warm_s` below 0: until the speed is steady. It sets the lengths in `result`,
// which has its sides_n and rounds. `limit_s` is then that of the whole command.
struct search_rules defaults_rules(const struct plan *p, double warm_s, struct capacity *result);

// Makes a copy of the load that of one step.
void defaults_step(struct plan *p, const struct search_order *order);

#endif
