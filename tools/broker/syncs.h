// This check finds directories in which, according to the kernel, a sync makes nothing durable. Only cutting
// the power shows a drive that lies by itself.
#ifndef SLUICE_TOOLS_BROKER_SYNCS_H
#define SLUICE_TOOLS_BROKER_SYNCS_H

#include <stdbool.h>
#include <sys/types.h>

// The reason, static text, or NULL. `path`: without links; `device`: its st_dev; `root` stands before /proc and /sys: "" but in tests.
// Blocks; any thread.
const char *syncs_doubt(const char *path, dev_t device, const char *root);
// Reads a line from the first of `files` (a glob) that sysfs has for the block device, or for the one that it is a partition of.
// If there is none, it returns false and an empty line.
bool syncs_read_device(dev_t device, const char *root, const char *files, char *line, int cap);
// Logs a warning if there is one, and then returns true.
bool syncs_warn(const char *dir);

#endif
