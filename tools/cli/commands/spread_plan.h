// Where replicas go so that brokers have about as many each, and lead as many, while few move. Pure.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_SPREAD_PLAN_H
#define SLUICE_TOOLS_CLI_COMMANDS_SPREAD_PLAN_H

#include <stdint.h>

struct spread_broker {
    int32_t id;
    uint32_t rack;            // equal for brokers of one rack
    uint32_t replicas, leads; // out
};
struct spread_part {
    // in: `n` brokers; out: `wanted` of them, the preferred leader first. Has room for both
    int32_t *replicas;
    uint32_t n, wanted; // wanted: from 1 to the number of brokers
};

// Replicas on other brokers than these move away. A replica that is added goes to a rack with the fewest of its partition, and none
// moves to a rack with more. Without racks the counts of replicas differ by one at most. A plan of a plan changes nothing.
void spread_plan(struct spread_broker *brokers, uint32_t brokers_n, struct spread_part *parts,
                 uint32_t parts_n);

#endif
