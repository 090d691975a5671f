// A second producer with another one's id, as after a restore from a backup. It sends new records with the sequences of a batch that
// is older than the last five, and must get an error. The storage engine's story has it here, and a cluster's in cluster/producer.c.
#ifndef SLUICE_TESTS_SIM_REPEATED_IDS_H
#define SLUICE_TESTS_SIM_REPEATED_IDS_H

#include "tests/sim/run.h"

struct attempt;
struct model;
struct mproducer;
struct traffic;

// Whether it sends a batch now. Only a quarter of the seeds have it; the others draw nothing.
bool repeated_ids_due(struct run *r);
// Fiber. It may send one batch with the id of `owner`, and then waits for the response.
void repeated_ids_step(struct traffic *t, const struct mproducer *owner);
// Whether a batch that was really resent may get this error, because the broker cannot tell it from a second producer's: five later
// ones were sent, or one before a restart, and compaction or retention may have removed it.
bool repeated_ids_explain(const struct model *m, const struct attempt *a, int16_t error);

#endif
