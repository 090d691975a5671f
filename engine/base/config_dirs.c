/* cordoned.log.dirs: the entries of log.dirs that get no new partitions (KIP-1066). */
#include "engine/base/config_private.h"

#include <string.h>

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
