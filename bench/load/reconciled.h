// With KIP-848 an assignment comes in steps, and a heartbeat does not say whether more will come: a new member's first one is empty,
// until the others have given partitions up. Only the group's description shows what each member is meant to have. Pure; any thread.
#ifndef SLUICE_BENCH_LOAD_RECONCILED_H
#define SLUICE_BENCH_LOAD_RECONCILED_H

#include "proto/gen/consumer_group_describe_response.h"

enum { RECONCILED_ID_PREFIX = 5 }; // characters that the member ids of one run share

// Whether the run's `members`, of which one has `own_id`, have their target assignments. Other members do not count.
// Also true if the broker refuses the description for good, since nothing can then be waited for.
bool reconciled(const struct kp_consumer_group_describe_response *r, const char *own_id, uint32_t members);

#endif
