// Which cores a broker's storage threads are pinned to. They are its busiest threads, so brokers on one host must choose different ones.
// Nor do two of a broker's share a physical core, as SMT siblings, while it has enough of those.
//
// A broker first tries cores that follow from its cluster id and node id. So the nodes of a cluster differ even in containers that share
// nothing. Brokers in one network namespace also see each other's choice: each holds an abstract socket name (unix(7)) for each of these
// cores, which the kernel frees when the process ends. Nothing listens there.
#ifndef SLUICE_TOOLS_BROKER_CORES_H
#define SLUICE_TOOLS_BROKER_CORES_H

#include "engine/shard/placement.h"

struct broker;

struct cores {
    bool chosen;
    uint32_t cpus[REACTOR_MAX]; // by reactor, for reactor_group_run_on
    uint32_t names_n;
    int names[REACTOR_MAX]; // sockets
};

// `cpus` has the numbers of the process's CPUs, one for each reactor. `root` stands before /sys: "" but in tests. `scope` begins the
// socket names. If other brokers hold all cores, the ids alone decide. Any thread; it reads a small file for each CPU.
struct cores cores_claim(const struct placement *p, const uint32_t *cpus, const char *root, const char *scope,
                         const char *cluster_id, int32_t node_id);
// The same for a broker that has booted, and has a reactor for each core. Before any thread is pinned.
struct cores cores_choose(struct broker *b);
void cores_release(struct cores *c);

#endif
