// A mirror into a simulated cluster, which has all its usual faults meanwhile. The copiers and the promotion are tools/mirror's.
//
//   machines.c  the source, a standalone broker; one or two copiers; their crashes and broken links
//   source.c    its topics, and those who write, delete and commit there
//   target.c    readers of the mirror topics, an operator, and a producer that comes too early
//   story.c     the course of a seed up to the promotion, and what has to be true afterwards
//   commands.c  the mirror's commands in a drawn order, and what they have to print
//   transfers.c fetch-late and failback after that, under new faults
//   reading.c   partitions as a read_committed consumer sees them, and their comparison
//   cut_plots.c scripted promotions, outside of the story
//
// Every function does nothing if `x` is NULL.
#ifndef SLUICE_TESTS_SIM_MIRROR_MIRRORING_H
#define SLUICE_TESTS_SIM_MIRROR_MIRRORING_H

#include <stdbool.h>

struct cluster;
struct mirroring;

// When the cluster's clients have started.
struct mirroring *mirroring_start(struct cluster *c);
// Between runs of the world: machines start and fail.
void mirroring_tend(struct mirroring *x);
// When the cluster is calm. Lets time pass until the topics are promoted and checked, and the transfers too. It is calm again then.
void mirroring_finish(struct mirroring *x);

// The oracles of tiered storage leave these topics to the mirror's.
bool mirroring_owns_topic(const char *name);

#endif
