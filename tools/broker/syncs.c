#include "tools/broker/syncs.h"

#include <glob.h>
#include <mntent.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "engine/base/log.h"

static const char *of_mount(const struct mntent *m)
{
    if (!strcmp(m->mnt_type, "tmpfs") || !strcmp(m->mnt_type, "ramfs"))
        return "the file system is in memory";
    if (hasmntopt(m, "nobarrier") || hasmntopt(m, "barrier=0") || hasmntopt(m, "fsync_mode=nobarrier"))
        return "it is mounted with nobarrier, so the drive's cache is never flushed";
    if (hasmntopt(m, "volatile") || hasmntopt(m, "fsync=volatile"))
        return "it is a volatile overlay, which ignores syncs; give the container a volume";
    return NULL;
}

// The deepest mount above the path counts, and of two at one place the later.
static const char *of_mounts(const char *path, const char *root)
{
    char name[1024], line[16384];
    const char *why = NULL;
    struct mntent m;
    size_t deepest = 0;
    snprintf(name, sizeof(name), "%.900s/proc/self/mounts", root);
    FILE *f = setmntent(name, "r");
    while (f && getmntent_r(f, &m, line, sizeof(line))) {
        size_t n = strcmp(m.mnt_dir, "/") ? strlen(m.mnt_dir) : 0;
        if (n >= deepest && !strncmp(path, m.mnt_dir, n) && (!path[n] || path[n] == '/')) {
            deepest = n;
            why = of_mount(&m);
        }
    }
    if (f)
        endmntent(f);
    return why;
}

bool syncs_read_device(dev_t device, const char *root, const char *files, char *line, int cap)
{
    char pattern[1200];
    glob_t found;
    snprintf(pattern, sizeof(pattern), "%.900s/sys/dev/block/%u:%u/{.,..}/%.100s", root, major(device),
             minor(device), files);
    line[0] = 0;
    if (glob(pattern, GLOB_BRACE, NULL, &found))
        return false;
    FILE *f = fopen(found.gl_pathv[0], "re");
    bool got = f && fgets(line, cap, f);
    line[got ? strcspn(line, "\n") : 0] = 0;
    if (f)
        fclose(f);
    globfree(&found);
    return got;
}

static bool device_says(dev_t device, const char *root, const char *files, const char *text)
{
    char line[64];
    return syncs_read_device(device, root, files, line, sizeof(line)) && !strncmp(line, text, strlen(text));
}

const char *syncs_doubt(const char *path, dev_t device, const char *root)
{
    if (device_says(device, root, "queue/write_cache", "write through") &&
        device_says(device, root, "{.,device/scsi_disk/*}/cache_type", "write back"))
        return "the drive has a write cache, and queue/write_cache tells the kernel not to flush it";
    return of_mounts(path, root);
}

bool syncs_warn(const char *dir)
{
    struct stat st;
    char *path = realpath(dir, NULL);
    const char *why = path && !stat(path, &st) ? syncs_doubt(path, st.st_dev, "") : NULL;
    if (why)
        sl_log(SL_WARN, "machine", "a power failure can lose acknowledged records of dir=%s: %s", dir, why);
    free(path);
    return why;
}
