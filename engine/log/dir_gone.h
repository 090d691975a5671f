// Tells a log directory that has disappeared from a file that is missing in it. The first is a failed disk: no file will ever be created
// there, so its partitions need other leaders.
#ifndef SLUICE_ENGINE_LOG_DIR_GONE_H
#define SLUICE_ENGINE_LOG_DIR_GONE_H

struct store;

// Fiber. `rc` is the result of creating a file or a partition in that log directory. Returns -EIO if the directory itself is
// gone, and otherwise `rc`. `store` may be NULL.
int dir_gone_error(const struct store *store, int rc);

#endif
