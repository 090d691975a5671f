#include "tools/sluiced/sandbox.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "engine/base/log.h"

// The real path of `dir`, or of its nearest parent that can be resolved: where it would be created.
static bool resolve(const char *dir, char out[PATH_MAX])
{
    char path[PATH_MAX];
    (void)snprintf(path, sizeof(path), "%s", dir);
    while (!realpath(path, out)) {
        char *slash = strrchr(path, '/');
        if (!slash || slash == path)
            return realpath(slash ? "/" : ".", out) != NULL;
        *slash = 0;
    }
    return true;
}

static bool is_below(const char *path, const char *top)
{
    size_t n = strlen(top);
    return !strncmp(path, top, n) && (!path[n] || path[n] == '/');
}

// PrivateTmp= mounts a directory named systemd-private-* there. The last mount over a path is the one in effect.
static bool is_private_tmp(const char *path)
{
    FILE *f = fopen("/proc/self/mountinfo", "re");
    char *line = NULL, root[256], point[256];
    size_t cap = 0;
    bool found = false;
    if (!f)
        return false;
    while (getline(&line, &cap, f) > 0)
        if (sscanf(line, "%*s %*s %*s %255s %255s", root, point) == 2 && is_below(path, point))
            found = strstr(root, "/systemd-private-") != NULL;
    free(line);
    (void)fclose(f);
    return found;
}

static void warn_of(const char *dir)
{
    char path[PATH_MAX];
    struct statvfs fs;
    if (!resolve(dir, path))
        return;
    bool read_only = !statvfs(path, &fs) && (fs.f_flag & ST_RDONLY);
    bool home = is_below(path, "/home") || is_below(path, "/root") || is_below(path, "/run/user");
    if (home && read_only && access(path, X_OK) && errno == EACCES)
        sl_log(SL_WARN, "broker",
               "dir=%s is hidden by systemd's ProtectHome=: run `systemctl edit sluice`, and add "
               "ProtectHome=read-only and ReadWritePaths=%s under [Service]",
               dir, dir);
    else if (read_only)
        sl_log(SL_WARN, "broker",
               "dir=%s is on a read-only file system: mount it writable, or under systemd create it, run "
               "`systemctl edit sluice`, and add ReadWritePaths=%s under [Service]",
               dir, dir);
    else if (is_private_tmp(path))
        sl_log(SL_WARN, "broker",
               "dir=%s will be deleted with all its records when the service stops (systemd's PrivateTmp=): "
               "set log.dirs to /var/lib/sluice",
               dir);
}

void sandbox_warn(const struct config *cfg)
{
    const struct cfg_list *dirs = cfg_list(cfg, CFG_LOG_DIRS);
    const char *metadata = cfg_str(cfg, CFG_METADATA_LOG_DIR);
    bool separate = true;
    for (size_t i = 0; i < dirs->count; i++) {
        warn_of(dirs->items[i]);
        separate = separate && strcmp(dirs->items[i], metadata) != 0;
    }
    if (separate)
        warn_of(metadata);
}
