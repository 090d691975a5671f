#include "bench/load/cost/sources.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/text.h"

bool sources_next(const char **list, char item[SOURCE_CAP])
{
    size_t n = strcspn(*list, ",");
    if (!**list)
        return false;
    snprintf(item, SOURCE_CAP, "%.*s", (int)n, *list);
    *list += n + ((*list)[n] == ',');
    return true;
}

// Without a leading zero, each process has only one spelling.
static bool is_pid(const char *item)
{
    size_t n = strlen(item);
    return n && n <= 7 && item[0] != '0' && strspn(item, "0123456789") == n;
}

// A comma in a password leaves an item whose port is no number.
static bool is_address(const char *item)
{
    const char *host = strrchr(item, '@')    ? strrchr(item, '@') + 1
                       : strstr(item, "://") ? strstr(item, "://") + 3
                                             : item;
    size_t n = strcspn(host, "/?");
    const char *colon = memrchr(host, ':', n);
    if (!n || strpbrk(item, " \t\n") || strlen(item) + 1 == SOURCE_CAP)
        return false;
    return !colon || host[n - 1] == ']' ||
           (colon + 1 < host + n && colon + 1 + strspn(colon + 1, "0123456789") == host + n);
}

static uint32_t count_of(const char *list, const char *item)
{
    char other[SOURCE_CAP];
    uint32_t n = 0;
    while (sources_next(&list, other))
        n += strcmp(item, other) == 0;
    return n;
}

int sources_check(const char *list, bool of_pids, char *err, size_t cap)
{
    const char *key = of_pids ? "pids" : "metrics", *rest = list;
    const char *allowed = of_pids ? "a process id" : "HOST:PORT or a URL, with %2C for a comma in it";
    char item[SOURCE_CAP];
    for (uint32_t i = 1; sources_next(&rest, item); i++) {
        if (i > SOURCES_MAX)
            return sl_fail(err, cap, -EINVAL, "%s: can name at most %d brokers", key, SOURCES_MAX);
        if (!(of_pids ? is_pid(item) : is_address(item)))
            return sl_fail(err, cap, -EINVAL, "%s: item %u must be %s", key, i, allowed);
        if (count_of(rest, item))
            return sl_fail(err, cap, -EINVAL, "%s: item %u is there twice; name each broker once", key, i);
    }
    return text_ends_with(list, ",") ? sl_fail(err, cap, -EINVAL, "%s: must not end with a comma", key) : 0;
}
