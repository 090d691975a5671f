/* This file checks the entries of log.dirs and their parents, and cordoned.log.dirs, the directories that get
 * no new partitions (KIP-1066). */
#include "engine/config/config_private.h"

#include "engine/config/config_start.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* log.dirs, then metadata.log.dir; NULL behind it. */
static const char *dir_at(const struct config *c, size_t i)
{
    const struct cfg_list *dirs = cfg_list(c, CFG_LOG_DIRS);
    return i < dirs->count ? dirs->items[i] : i == dirs->count ? cfg_str(c, CFG_METADATA_LOG_DIR) : NULL;
}

static bool is_formatted(const char *dir)
{
    char path[PATH_MAX];
    snprintf(path, sizeof(path), "%s/meta.properties", dir);
    return access(path, F_OK) == 0;
}

bool config_dirs_formatted(const struct config *c)
{
    const char *dir;
    for (size_t i = 0; (dir = dir_at(c, i)); i++)
        if (is_formatted(dir))
            return true;
    return false;
}

int config_check_quoted_dirs(const struct config *c, char *err, size_t err_len)
{
    const char *dir;
    for (size_t i = 0; (dir = dir_at(c, i)); i++)
        if (config_is_quoted(dir) && !is_formatted(dir))
            return config_fail(err, err_len, "%s=%s: remove the quotes, which would be part of the path",
                               i < cfg_list(c, CFG_LOG_DIRS)->count ? "log.dirs" : "metadata.log.dir", dir);
    return 0;
}

/* A directory whose name is not synced may vanish in a power failure, with all that was acknowledged below it. */
static int make_durably(const char *path)
{
    char parent[PATH_MAX + 4];
    if (access(path, F_OK) == 0)
        return 0;
    if (mkdir(path, 0755) && errno != EEXIST)
        return -errno;
    snprintf(parent, sizeof(parent), "%s/..", path);
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 || fsync(fd) ? -errno : 0;
    if (fd >= 0)
        close(fd);
    return rc;
}

int config_make_parents(const struct config *c, char *err, size_t err_len)
{
    char path[PATH_MAX];
    const char *dir;
    int first = 0;
    for (size_t i = 0; (dir = dir_at(c, i)); i++) {
        int rc = 0;
        for (size_t n = 1; *dir && dir[n] && n < sizeof(path) && !rc; n++) {
            if (dir[n] != '/' || !dir[n + strspn(dir + n, "/")])
                continue;
            snprintf(path, sizeof(path), "%.*s", (int)n, dir);
            rc = make_durably(path);
        }
        if (rc && !first) {
            config_fail(err, err_len, "cannot create %s for the log directory %s: %s", path, dir,
                        strerror(-rc));
            first = rc;
        }
    }
    return first;
}

static size_t without_last_slashes(const char *path)
{
    size_t n = strlen(path);
    while (n > 1 && path[n - 1] == '/')
        n--;
    return n;
}

static bool has_path(const struct cfg_list *l, const char *path)
{
    size_t n = without_last_slashes(path);
    for (size_t i = 0; i < l->count; i++)
        if (without_last_slashes(l->items[i]) == n && !memcmp(l->items[i], path, n))
            return true;
    return false;
}

bool cfg_dir_cordoned(const struct config *c, const char *path)
{
    const struct cfg_list *l = cfg_list(c, CFG_CORDONED_LOG_DIRS);
    return has_path(l, "*") || has_path(l, path);
}

bool config_cordons_valid(const struct config *c, char *err, size_t err_len)
{
    const struct cfg_list *l = &c->values[CFG_CORDONED_LOG_DIRS].list;
    if (has_path(l, "*")) {
        if (l->count > 1)
            config_fail(
                err, err_len,
                "requirement failed: When cordoned.log.dirs is set to *, it must not contain other values");
        return l->count == 1;
    }
    for (size_t i = 0; i < l->count; i++) {
        if (has_path(&c->values[CFG_LOG_DIRS].list, l->items[i]))
            continue;
        config_fail(
            err, err_len,
            "requirement failed: All entries in cordoned.log.dirs must be present in log.dirs or log.dir. "
            "Missing entries : %s",
            l->items[i]);
        return false;
    }
    return true;
}
