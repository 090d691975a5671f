// The story in which each canary's rule matters. No row names a seed: at least one seed in five must detect the canary.
#ifndef SLUICE_TESTS_SIM_CANARIES_H
#define SLUICE_TESTS_SIM_CANARIES_H

#include "engine/base/canary_table.h"

// Options of sluice-sim, separated by spaces; NULL if the canary has no story.
const char *canary_story(enum sl_canary c);

#endif
