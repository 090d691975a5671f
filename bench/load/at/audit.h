// The audit reads back what a load has written, because its consumers cannot tell what vanished after they had read it.
#ifndef SLUICE_BENCH_LOAD_AT_AUDIT_H
#define SLUICE_BENCH_LOAD_AT_AUDIT_H

#include "bench/load/at/ledger.h"

struct run;

// Fiber, after the producers have ended. Gives the ledger each stamped record, from where the run began to the end of the leaders' logs.
// It gives up when interrupted, or after the longer of timeout.ms and drain.s without progress.
// 0, or -errno with `err`: the ledger is incomplete.
int audit_run(const struct run *run, struct ledger *ledger, char *err, size_t cap);

#endif
