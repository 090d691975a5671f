// Waits until a cluster is fit for a round, so that no round inherits the faults of an earlier one.
#ifndef SLUICE_BENCH_LOAD_COMPARE_HEALTH_H
#define SLUICE_BENCH_LOAD_COMPARE_HEALTH_H

#include "bench/load/plan.h"

struct link_security;

enum { HEALTH_PROBLEM_MAX = 384 };

struct health_wait {
    const struct plan *plan; // names the brokers and the topics
    struct link_security *security;
    const char *label; // of the cluster, in a message when the wait begins; NULL: no message
    double seconds;
    bool preferred; // the topics also need their preferred leaders, which it has elected
    // HEALTH_PROBLEM_MAX bytes. In: what the last wait ended with, which is not waited for again. Out: what is wrong, or empty.
    char *problem;
};

// Whether no broker is fenced, all respond, and each says that the plan's partitions have a leader and all replicas in sync.
// Call it from a thread without a reactor. A signal ends the wait.
bool health_await(struct health_wait *w);

#endif
