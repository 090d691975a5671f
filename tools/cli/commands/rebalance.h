// `sluice spread` and `sluice broker decommission` plan and move replicas through these functions. The brokers in layout.named are the
// ones that leave. False: reported. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_REBALANCE_H
#define SLUICE_TOOLS_CLI_COMMANDS_REBALANCE_H

#include "tools/cli/commands/layout.h"

enum rebalance_goal {
    REBALANCE_COUNTS,
    REBALANCE_BYTES,
    REBALANCE_EVACUATE, // only the replicas of the brokers that leave move
};

struct rebalance {
    struct layout layout;
    enum rebalance_goal goal;
    const char *const *topics; // none: all
    uint32_t topics_n;
    int64_t factor;       // 0: each partition keeps its replication factor
    int64_t rate;         // bytes per second; 0: no throttle
    uint64_t cordoned_at; // from then on any controller knows of the cordons: ns of the reactor's clock
    // Of the last plan:
    uint32_t planned; // partitions that change
    uint32_t shrunk;  // those that end with fewer replicas
};

// ---- rebalance_plan.c
bool rebalance_covers(const struct rebalance *r, const struct layout_part *p);
// Returns a copy of the partition's replicas after its running reassignment, with space for the new replication factor.
struct id_list rebalance_settled(struct rebalance *r, const struct layout_part *p);
// Plans from the layout as it will be after the running reassignments, and sets `chosen` and `target` of its partitions. It changes
// nothing in the cluster, but may read the layout again.
bool rebalance_plan(struct rebalance *r);
// Prints the planned moves, and on standard error their effect on each broker.
void rebalance_print(struct rebalance *r);

// ---- rebalance_writes.c
// Warns of the planned moves during which a partition refuses acks=all. Without --dry-run, it then asks (cli_sure).
bool rebalance_confirm_writes(struct rebalance *r);
// The same for the chosen partitions that refuse acks=all once their moves are cancelled.
bool rebalance_confirm_cancel(struct layout *l);

// ---- rebalance.c
// Keeps new partitions off the brokers that leave.
bool rebalance_cordon(struct rebalance *r);
// Carries the plan out, and waits for that. Running reassignments end first; those onto a broker that leaves are cancelled.
bool rebalance_run(struct rebalance *r);
// Moves replicas until the layout shows none on the brokers that leave, and then restores the throttles.
bool rebalance_finish(struct rebalance *r);

#endif
