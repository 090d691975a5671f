// The cluster of the latency story, and the checks that its faults (faults.c) are judged with.
#ifndef SLUICE_TESTS_SIM_CLUSTER_LATENCY_TRIAL_H
#define SLUICE_TESTS_SIM_CLUSTER_LATENCY_TRIAL_H

#include "tests/sim/cluster/latency/load.h"

enum { TRIAL_UNBOUNDED = INT32_MAX };

struct trial {
    struct cluster c;
    struct run *r;
    const char *name; // of the fault
    // These are drawn by trial_draw, and a fault may change them before trial_form.
    struct sim_config world;
    struct load load;
    uint32_t reactors, replicas;
    bool only_follows;         // the victim leads nothing
    bool spares_controller;    // it is not the active controller
    bool txns_cross;           // it coordinates the transactions, and another node leads their partition
    bool to_controller;        // that node is the active controller; otherwise it is not
    uint64_t always_slower_ns; // its disks take so much longer from its first start on

    struct machine *victim;
    int32_t controller;      // the active one, before the fault
    int32_t txn_coordinator; // likewise
    int32_t txn_leader;      // of the partition that transactions write to
    uint32_t removable;      // nodes, by bit `id`: any other that leaves an ISR fails the seed
    uint32_t least_in_sync;  // a smaller ISR fails the seed
    uint32_t removals;       // of any node from any partition
    uint32_t most_removals;  // from one partition
    bool in_sync;            // every replica is
    uint64_t since;          // trial_mark
    struct {
        uint32_t isr, removals;
    } seen[LOAD_PARTITIONS + 2]; // with the two coordinators'
};

void trial_draw(struct trial *t, struct run *r);
// Starts the nodes, and chooses the victim.
void trial_form(struct trial *t);
// Creates the topics, starts the load and measures its healthy latency. Ends with trial_mark.
void trial_warm_up(struct trial *t);
// Fiber. Returns the leader of partition 0. After trial_warm_up that is the victim.
int32_t trial_create_topic(struct trial *t, struct visitor *v, const char *name, uint32_t partitions);
void trial_pass(struct trial *t, uint32_t ms);
// Begins a new measurement.
void trial_mark(struct trial *t);
// Since the mark, no operation took more than `longest_ms`, and none that was slower than on the healthy cluster ended later than
// `recovery_ms` after it. Both are bounds on speed (speed.h), but a wait beyond both `longest_ms` and 20 s fails every seed.
void trial_expect(struct trial *t, enum load_kind kind, uint32_t longest_ms, uint32_t recovery_ms);
// Ends all faults. Every replica must come back in sync; `within_ms` is a bound on speed. 0: all must be in sync already.
void trial_heal(struct trial *t, uint32_t within_ms);
// Every kind of operation must still complete.
void trial_end(struct trial *t);

#endif
