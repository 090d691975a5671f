// Faults of the latency story that are judged by what they cost ordinary clients; see latency.h. Each takes a drawn trial.
#ifndef SLUICE_TESTS_SIM_CLUSTER_LATENCY_DAYS_H
#define SLUICE_TESTS_SIM_CLUSTER_LATENCY_DAYS_H

#include "tests/sim/cluster/latency/trial.h"

void ordinary_day(struct trial *t);
void lasting_slow_disk(struct trial *t);
void recurring_pauses(struct trial *t);
void fault_after_hiccups(struct trial *t);

#endif
