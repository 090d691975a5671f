// Crowds that a seed draws, for the stories of a whole broker and of a cluster. `--without crowds` leaves them out.
#ifndef SLUICE_TESTS_SIM_PROGRESS_DRAWN_H
#define SLUICE_TESTS_SIM_PROGRESS_DRAWN_H

#include "tests/sim/progress/crowd.h"

// Adds consumers of any topic that pause, read slowly or vanish throughout the story's faults. The story's own oracles require the
// progress of its other clients. `target` needs only the image and the addresses.
void drawn_idlers_start(struct run *r, const struct crowd_target *target);
// They send no further request.
void drawn_idlers_stop(struct run *r);

// Follows a story of --broker or --cluster alone, whose few clients exhaust no pool. Plays the script drawn-broker or drawn-cluster with
// the same seed, in a new world.
void drawn_epilogue(const struct run *story);

#endif
