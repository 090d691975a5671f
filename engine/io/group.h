// Running reactors on chosen cores. reactor.h has the rest of a group.
#ifndef SLUICE_ENGINE_IO_GROUP_H
#define SLUICE_ENGINE_IO_GROUP_H

#include "engine/io/reactor.h"

// As reactor_group_run, with reactor i pinned to CPU number `cpus[i]`, which the process may use. NULL: none is pinned.
int reactor_group_run_on(struct reactor_group *g, const uint32_t *cpus);

#endif
