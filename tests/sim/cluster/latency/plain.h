// Producers without idempotence, beside the load of a trial: with acks=all, acks=1, acks=0, and with the requests of kafkajs. Each has
// a topic whose one partition the victim leads, and one record in flight. So every offset shows a lost or a repeated record.
#ifndef SLUICE_TESTS_SIM_CLUSTER_LATENCY_PLAIN_H
#define SLUICE_TESTS_SIM_CLUSTER_LATENCY_PLAIN_H

#include "tests/sim/cluster/latency/trial.h"

// After trial_warm_up.
void plain_start(struct trial *t);
// Stops them, and checks their logs. No leader may have changed and no request failed, but with `handed_over` the topics that tolerate
// a hand-over must have had one.
void plain_end(struct trial *t, bool handed_over);

#endif
