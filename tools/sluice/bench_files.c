#include "tools/sluice/bench_files.h"

#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "bench/load/load.h"

bool bench_file_is_meant(const char *option, const char *path)
{
    if (!path || ((path[0] != '-' || !path[1]) && !plan_is_argument(path)))
        return true;
    // What follows the = may be a secret.
    int n = (int)strcspn(path, "=");
    load_say("%s takes a file name, but got the argument %.*s%s: write `%s FILE`, or ./ before a file of "
             "that name",
             option, n, path, path[n] ? "=..." : "", option);
    return false;
}

static bool is_file(const char *path, const struct stat *file)
{
    struct stat st;
    return stat(path, &st) == 0 && st.st_dev == file->st_dev && st.st_ino == file->st_ino;
}

// Whether `path` would be one of the files of that directory that count as payloads.
static bool is_within(const char *path, const struct stat *directory)
{
    char parent[PATH_MAX];
    const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
    snprintf(parent, sizeof(parent), "%.*s.", (int)(name - path), path);
    return name[0] != '.' && is_file(parent, directory);
}

bool bench_file_spares(const char *option, const char *path, const char *other)
{
    struct stat st;
    if (!path || !other || strcmp(path, "-") == 0)
        return true;
    bool exists = stat(other, &st) == 0;
    if (exists && S_ISDIR(st.st_mode) && is_within(path, &st))
        load_say("%s %s: is among the payloads in %s: choose another directory", option, path, other);
    else if (exists ? S_ISREG(st.st_mode) && is_file(path, &st) : strcmp(path, other) == 0)
        load_say("%s %s: would overwrite %s, which this command also uses: choose another file", option, path,
                 other);
    else
        return true;
    return false;
}
