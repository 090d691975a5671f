// The planners compute a reassignment that balances replica counts and preferred leaders, or bytes. Pure.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_SPREAD_PLAN_H
#define SLUICE_TOOLS_CLI_COMMANDS_SPREAD_PLAN_H

#include <stdbool.h>
#include <stdint.h>

struct spread_broker {
    int32_t id;
    uint32_t rack;            // equal for brokers of one rack
    uint32_t replicas, leads; // out; leads only of spread_plan
    bool closed;              // it gets no replica that it does not have
    // Only for spread_plan_bytes:
    int64_t bytes; // in: of partitions outside the plan; out: of all
    int64_t space; // in: bytes that may be copied to it; out: what is left of that
};
struct spread_part {
    // in: `n` brokers; out: `wanted` of them, the preferred leader first. Has room for both
    int32_t *replicas;
    uint32_t n, wanted; // wanted: from 1 to the number of brokers that have it or are not closed
    uint32_t topic;     // equal for partitions of one topic; numbered from 0
    int64_t bytes;      // of one replica
};

// Replicas on other brokers than these move away. The plan is optimal for these goals, each before the next: a partition's replicas
// spread over racks; each topic's replicas even over the brokers; all replicas even; the fewest copies. Leaders are then chosen among
// the replicas: even for each topic, even in total, the fewest changes. Without racks or closed brokers, replica counts differ by one
// at most, for each topic and in total. Planning a plan again changes nothing.
void spread_plan(struct spread_broker *brokers, uint32_t brokers_n, struct spread_part *parts,
                 uint32_t parts_n);

// Replicas on other brokers than these move away, into the racks with the fewest of their partition, and there to the broker with the
// fewest bytes. If `balanced`, all partitions are spread over racks, and each broker ends within 10 % of the mean, or within the size
// of a partition, as far as racks, closed brokers and space allow. A new replica takes the old one's place in the list, and so its
// preferred leadership. Returns NULL, or a partition for which no broker has space; `parts` is then unchanged.
const struct spread_part *spread_plan_bytes(struct spread_broker *brokers, uint32_t brokers_n,
                                            struct spread_part *parts, uint32_t parts_n, bool balanced);

// Returns the index of the broker with this id, or n.
uint32_t spread_index_of(const struct spread_broker *brokers, uint32_t n, int32_t id);

#endif
