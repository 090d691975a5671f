// Running reactors on chosen cores. reactor.h has the rest of a group.
#ifndef SLUICE_ENGINE_IO_GROUP_H
#define SLUICE_ENGINE_IO_GROUP_H

#include "engine/io/reactor.h"

// As reactor_group_run. Counting the process's cores from 0, reactor i is pinned to number `first_core` + i, which wraps around.
int reactor_group_run_from(struct reactor_group *g, bool pin, uint32_t first_core);

#endif
