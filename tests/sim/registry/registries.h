// Three schema registries on a simulated cluster, which has all its usual faults meanwhile. They are tools/registry/store's,
// with a parser of the simulator's own.
//
//   nodes.c    their processes, crashes and broken links, and the parser
//   clients.c  those who register, delete and read at them, and a producer that should be refused
//   ledger.c   what was acknowledged, and what has to be true of a registry's store
//
// Every function does nothing if `x` is NULL.
#ifndef SLUICE_TESTS_SIM_REGISTRY_REGISTRIES_H
#define SLUICE_TESTS_SIM_REGISTRY_REGISTRIES_H

struct cluster;
struct registries;

// When the cluster's clients have started.
struct registries *registries_start(struct cluster *c);
// Between runs of the world: processes start and fail.
void registries_tend(struct registries *x);
// When the cluster is calm. Lets time pass until the registries have been checked.
void registries_finish(struct registries *x);

#endif
