// See usage.h.
#include "engine/io/usage.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/time_units.h"

enum { BLOCK_BYTES = 512 };                                                // getrusage(2)
enum { STAT_NAME = 2, STAT_THREADS = 20, STAT_START = 22, STAT_RSS = 24 }; // fields in proc_pid_stat(5)

static uint64_t clock_ns(clockid_t id)
{
    struct timespec t;
    return clock_gettime(id, &t) ? 0 : (uint64_t)t.tv_sec * SECOND + (uint64_t)t.tv_nsec;
}

// The name is in parentheses, and may contain anything.
static uint64_t stat_field(const char *line, int field)
{
    const char *p = strrchr(line, ')');
    for (int i = STAT_NAME; p && i < field; i++)
        p = strchr(p + 1, ' ');
    return p ? strtoull(p, NULL, 10) : 0;
}

static void read_stat(const char *path, struct process_usage *u)
{
    char line[1024];
    FILE *f = fopen(path, "re");
    if (!f)
        return;
    if (fgets(line, sizeof(line), f)) {
        uint64_t booted = clock_ns(CLOCK_REALTIME) - clock_ns(CLOCK_BOOTTIME);
        u->resident_bytes = stat_field(line, STAT_RSS) * (uint64_t)sysconf(_SC_PAGESIZE);
        u->threads = stat_field(line, STAT_THREADS);
        u->started_s =
            (booted + stat_field(line, STAT_START) * (SECOND / (uint64_t)sysconf(_SC_CLK_TCK))) / SECOND;
    }
    (void)fclose(f);
}

struct process_usage process_usage_now(void)
{
    struct process_usage u = {.cpu_ns = clock_ns(CLOCK_PROCESS_CPUTIME_ID)};
    struct rusage r;
    if (!getrusage(RUSAGE_SELF, &r)) {
        u.disk_read_bytes = (uint64_t)r.ru_inblock * BLOCK_BYTES;
        u.disk_written_bytes = (uint64_t)r.ru_oublock * BLOCK_BYTES;
    }
    read_stat("/proc/self/stat", &u);
    return u;
}

struct process_usage process_usage_of(int pid)
{
    struct process_usage u = {0};
    char path[32];
    clockid_t clock;
    if (clock_getcpuclockid(pid, &clock))
        return u;
    u.cpu_ns = clock_ns(clock);
    (void)snprintf(path, sizeof(path), "/proc/%d/stat", pid);
    read_stat(path, &u);
    return u;
}
