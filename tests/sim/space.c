// Takes the place of engine/io/space.c: a simulated path names nothing on this machine, whose disks must not decide a seed.
#include "engine/io/space.h"

#include <errno.h>

int io_space(const char *path, uint64_t *total, uint64_t *usable)
{
    *total = *usable = 0;
    return -ENOENT;
}

int io_space_recent(const char *path, uint64_t max_age_ns, uint64_t *total, uint64_t *usable)
{
    return io_space(path, total, usable);
}

int io_device(const char *path, uint64_t *device)
{
    *device = 0;
    return -ENOENT;
}

bool io_is_ext4_or_xfs(const char *path)
{
    return true;
}
