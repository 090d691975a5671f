// `sluice bench suite` sizes the loads of loads.h from short probes, says what they cost, and runs them in one session of compare.h.
#ifndef SLUICE_BENCH_LOAD_SUITE_SUITE_H
#define SLUICE_BENCH_LOAD_SUITE_SUITE_H

#include "bench/load/compare/compare.h"

// With `estimate` it ends after the probes. Threads, signals and the exit status are as with compare_run.
int suite_run(const struct compare_config *config, const struct plan *given, bool estimate);

#endif
