// The size of a replica's table of remote objects, which must not grow with its history. The log's thread only.
#ifndef SLUICE_ENGINE_LOG_TIER_LISTED_H
#define SLUICE_ENGINE_LOG_TIER_LISTED_H

#include <stdint.h>

struct log;

uint32_t tier_count_listed(const struct log *l);

#endif
