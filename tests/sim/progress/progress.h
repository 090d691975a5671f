// Scripts in which a crowd (crowd.h) exhausts one bounded resource of a standalone broker or of three nodes. There are no faults, and
// time-outs have their defaults. The seed changes only the timing. scripts.c lists the scripts.
#ifndef SLUICE_TESTS_SIM_PROGRESS_PROGRESS_H
#define SLUICE_TESTS_SIM_PROGRESS_PROGRESS_H

#include "tests/sim/bounds.h"
#include "tests/sim/progress/crowd.h"
#include "tools/broker/broker.h"

enum { PROGRESS_NODES = 3 };

// Zero selects the default.
struct progress_setup {
    bool cluster;                        // three nodes, each with a replica of every partition
    struct bounds bounds;                // default: one reactor, and the plan for 8 GiB
    uint32_t patience_ms;                // of the oracle; default 5,000
    const char *settings[8][2];          // keys and values
    void (*plan)(struct memory_plan *p); // has the last word on the memory plan
    void (*world)(struct sim_config *c); // changes latencies, receive buffers or socket buffers (64 KiB)
};

struct progress_node {
    struct sim_host *host;
    struct sim_process *process;
    struct io *ios[REACTOR_MAX];
    struct config *cfg;
    struct metrics *metrics;
    struct broker *broker; // NULL while the node is down
};

struct progress {
    struct run *r;
    struct progress_setup setup; // a change takes effect at a node's next start
    struct crowd *crowd;
    int32_t nodes_n;
    struct progress_node nodes[PROGRESS_NODES]; // node ids begin at 1
};

// A script's first step. Starts the nodes, creates and fills the control topic, and loads the coordinators.
struct crowd *progress_begin(struct progress *p, struct progress_setup setup);
// A clean shutdown, which must end within 30 s. No worker may be using the node.
void progress_stop(struct progress *p, int32_t node);
// Returns when the node serves. Its records are then on disk only.
void progress_start(struct progress *p, int32_t node);
// Fails unless all replicas are in sync within the oracle's patience.
void progress_await_isr(struct progress *p);
// The sum over the node's reactors, since its start.
uint64_t progress_metric(const struct progress *p, int32_t node, enum metric_id id);
// Follows every script: crowd_check, progress_await_isr, and a clean shutdown beside the remaining idlers.
void progress_end(struct progress *p);

#endif
