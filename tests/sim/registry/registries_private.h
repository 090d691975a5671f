// The parts of registries.h share these declarations. Nothing is freed: a seed has a process of its own.
//
// A schema's text is a serial number. It is compatible with the schemas that have lower ones, so the live versions of a subject ascend.
#ifndef SLUICE_TESTS_SIM_REGISTRY_REGISTRIES_PRIVATE_H
#define SLUICE_TESTS_SIM_REGISTRY_REGISTRIES_PRIVATE_H

#include "tools/registry/store/registry.h"
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/registry/registries.h"

#define SCHEMAS_TOPIC "_schemas"
enum { REGISTRIES = 3, REGISTRY_CLIENTS = 2, SUBJECT_TEXT = 16 };

// A process with a machine of its own. Its clients run in it, and die with it.
struct registry_node {
    struct registries *x;
    uint32_t place;
    struct sim_host *host;
    struct sim_process *p; // NULL: it is down
    uint64_t due;          // when it starts again
    struct registry *registry;
};

// An acknowledged version of a subject that is never deleted.
struct kept {
    char subject[SUBJECT_TEXT];
    int32_t version, id;
    uint32_t serial;
    int32_t leader_epoch; // a leader of this epoch or a later one has it; INT32_MAX: not known
};

// What the clients do.
enum registry_phase {
    PHASE_RACING,
    PHASE_PURGING,  // one deletes the highest id permanently, and waits for compaction
    PHASE_RESTART,  // it has done so
    PHASE_CHECKING, // each checks its store, and issues one more id
};

struct registries {
    struct cluster *c;
    struct run *r;
    struct registry_config cfg;
    struct registry_node nodes[REGISTRIES];
    bool marathon; // the race goes on for ten thousand registrations and fifty kills
    uint64_t trouble_at;
    uint32_t kills;
    enum registry_phase phase;
    uint32_t checked; // nodes, in the last phase
    uint32_t serial;
    // ledger.c
    uint32_t *serial_of; // by id; 0: not issued
    uint32_t ids_cap, registered;
    struct kept *kept;
    uint32_t kept_n, kept_cap;
};

// clients.c; fibers
void registry_client(void *node);
void registry_outsider(void *registries);

// ledger.c
uint32_t registry_serial_of(const struct registry_content *content);
void registry_ledger_issue(struct registries *x, int32_t id, uint32_t serial);
void registry_ledger_keep(struct registries *x, const struct kept *k);
void registry_ledger_check_kept(const struct registry_node *n, const struct kept *k);
// What holds at every offset of the topic.
void registry_ledger_check_store(const struct registry_node *n);

#endif
