// Lets the simulator check that a replica's table of remote objects does not keep growing as objects expire. Call this only on the log's
// reactor.
#ifndef SLUICE_ENGINE_LOG_TIER_LISTED_H
#define SLUICE_ENGINE_LOG_TIER_LISTED_H

#include <stdint.h>

struct log;

// Returns the number of objects in the table that list.c keeps for the log; 0 if the log is not tiered.
uint32_t tier_count_listed(const struct log *l);

#endif
