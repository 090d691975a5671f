// How full a file system is. It stands beside io.h's table, since simulated directories have no size.
#ifndef SLUICE_ENGINE_IO_SPACE_H
#define SLUICE_ENGINE_IO_SPACE_H

#include <stdbool.h>
#include <stdint.h>

// Bytes of the file system that holds `path`, and those that are left to us (statvfs(3)). At once, cold paths only, any
// thread. 0 or -errno; simulated directories have none.
int io_space(const char *path, uint64_t *total, uint64_t *usable);
// As io_space, but it never waits for the file system: it returns the last measurement, and has a thread take the next if that is
// older than a quarter of a second. -EAGAIN: none has ended within `max_age_ns`.
int io_space_recent(const char *path, uint64_t max_age_ns, uint64_t *total, uint64_t *usable);
// The device number of that file system (stat(2)), under the conditions of io_space.
int io_device(const char *path, uint64_t *device);
// Whether that file system is ext4 or XFS, under the same conditions. A simulated one counts as such.
bool io_is_ext4_or_xfs(const char *path);

#endif
