// The clients of the latency story: producers, a consumer that commits offsets, and a transactional producer.
//
// As real clients do, they keep a leader or coordinator until it refuses, and then wait 100 ms and ask any broker. A record's
// latency runs from when it was due, so that time in the producer's queue counts.
#ifndef SLUICE_TESTS_SIM_CLUSTER_LATENCY_LOAD_H
#define SLUICE_TESTS_SIM_CLUSTER_LATENCY_LOAD_H

#include "tests/sim/cluster/cluster.h"

#define LOAD_TOPIC "load" // transactions write to its partition 0
enum { LOAD_PARTITIONS = 256, LOAD_PRODUCERS = 3, LOAD_VALUE_MAX = 100000 };
enum load_kind { LOAD_PRODUCE, LOAD_OFFSETS, LOAD_TXNS, LOAD_KINDS };

// The story resets it at will. Times are those of sim_now_ns.
struct load_gauge {
    uint64_t limit_ns;                    // a longer operation is slow
    uint64_t slow_until;                  // when the last such one ended
    uint64_t longest_ns, completed, slow; // slow: of the completed ones
};

struct load {
    struct cluster *c;
    uint32_t partitions, producers;
    uint32_t rate;        // records a second, of all producers; may change, as may the next
    uint32_t value_bytes; // of a batch, which stands for all records that are due in its partition
    int32_t silent;       // a node that clients do not ask for metadata; 0: none
    struct load_gauge gauges[LOAD_KINDS];
    struct load_clients *clients;
};

// The clients run until the process ends. The topic and the coordinators' topics must exist.
void load_start(struct load *l);
// Enters the operations that are still outstanding into the gauges, as if they ended now.
void load_measure_outstanding(struct load *l);
// Breaks the clients' connections to a node, in place of their request timeout.
void load_abandon(struct load *l, int32_t node);

#endif
