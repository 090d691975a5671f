// Finds the keys that were given, but have no effect on a load. They are no error, because scripts share keys between loads. One thread.
#ifndef SLUICE_BENCH_LOAD_UNUSED_H
#define SLUICE_BENCH_LOAD_UNUSED_H

#include "bench/load/plan.h"

// Appends a line for each reason, with its keys. A recording has none, because it refuses them.
void unused_keys(const struct plan *p, struct sbuf *out);

// Prints those lines as warnings.
void unused_warn(const struct plan *p);

#endif
