// The lists of the keys `metrics` and `pids`, whose items have commas between them. Pure; any thread.
#ifndef SLUICE_BENCH_LOAD_COST_SOURCES_H
#define SLUICE_BENCH_LOAD_COST_SOURCES_H

#include "engine/base/err.h"

enum { SOURCES_MAX = 200, SOURCE_CAP = 512 };

// Copies the first item, and moves `*list` behind it. False at the end of the list.
bool sources_next(const char **list, char item[SOURCE_CAP]);

// An empty list is valid. 0, or -EINVAL with `err` filled; that never shows a password.
int sources_check(const char *list, bool of_pids, char *err, size_t cap);

#endif
