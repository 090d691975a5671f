// What a log says of its closed segments is compared with their files (rules S17 and S18).
#ifndef SLUICE_TESTS_SIM_SUMMARIES_H
#define SLUICE_TESTS_SIM_SUMMARIES_H

#include "engine/log/log.h"
#include "tests/sim/run.h"

// No key has two records between the log's start and `first_dirty`: compaction would never remove the older one, and a deleted key
// would return with the end of its tombstone. `dir` is the log directory. Files that cannot be read are left out.
void summaries_check_first_dirty(struct run *r, struct sim_host *host, const char *dir, const struct log *l,
                                 int64_t first_dirty);
// Of a log that was just recovered from files which nobody has touched: that, and no bytes count as missing.
void summaries_check_recovered(struct run *r, struct sim_host *host, const char *dir, const struct log *l);

#endif
