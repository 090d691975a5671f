// Races of transactions that chance hardly ever makes, played step by step on a broker without faults. While the disk takes no
// writes a transaction stays undecided, and the requests of the next one are held.
//
// What must be true:
//  - A marker of an earlier transaction ends no later one, and the group coordinator that refuses it serves on.
//  - Offsets of a member that left its group while its commit was held are refused.
//  - A held InitProducerId whose client has gone fences nobody.
//  - Held batches reach their log in their order; behind one that was refused no later one is taken.
//  - A batch counts as a duplicate only while the transaction of its original is open.
//  - Markers of each life of the broker have a higher coordinator epoch than those before.
#ifndef SLUICE_TESTS_SIM_PLOTS_H
#define SLUICE_TESTS_SIM_PLOTS_H

#include "tests/sim/run.h"

// Runs the world until all are played. Once in a life, when the coordinators' topics are there.
void plots_play(struct run *r);

#endif
