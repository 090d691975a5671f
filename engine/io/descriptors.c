// See descriptors.h.
#include "engine/io/descriptors.h"

#include "engine/base/err.h"

#include <dirent.h>
#include <errno.h>
#include <sys/resource.h>
#include <sys/stat.h>

enum { USUAL_LIMIT = 1024 };
static const char LIST[] = "/proc/self/fd";

uint32_t descriptors_limit(void)
{
    struct rlimit rl;
    return getrlimit(RLIMIT_NOFILE, &rl) ? USUAL_LIMIT : (uint32_t)SL_MIN(rl.rlim_cur, (rlim_t)INT32_MAX);
}

uint32_t descriptors_open(void)
{
    struct stat st;
    if (stat(LIST, &st) == 0 && st.st_size > 0) // their number, from Linux 6.2 on
        return (uint32_t)st.st_size;
    DIR *d = opendir(LIST);
    if (!d)
        return errno == EMFILE ? descriptors_limit() : 0;
    uint32_t n = 0;
    for (const struct dirent *e; (e = readdir(d));)
        n += e->d_name[0] != '.';
    closedir(d);
    return n ? n - 1 : 0; // less the listing's own
}
