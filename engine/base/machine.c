#include "engine/base/machine.h"

#include <errno.h>
#include <inttypes.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/cpu_throttle.h"
#include "engine/base/crc32c.h"

enum { LINE = 4096, CPUS_MAX = 1 << 16 };
#define MIB (UINT64_C(1) << 20)

/* ---- files ----------------------------------------------------------------------------------------------- */

static FILE *open_below(const char *root, const char *path)
{
    char name[2 * LINE];
    int n = snprintf(name, sizeof(name), "%s%s", root, path);
    return n > 0 && (size_t)n < sizeof(name) ? fopen(name, "re") : NULL;
}

/* Up to two numbers of a file's first line; "max" and what is no number is UINT64_MAX. How many there are. */
static int read_numbers(const char *root, const char *dir, const char *file, uint64_t out[2])
{
    char path[2 * LINE], text[2][32];
    snprintf(path, sizeof(path), "%s/%s", dir, file);
    FILE *f = open_below(root, path);
    if (!f)
        return 0;
    int n = fscanf(f, "%31s %31s", text[0], text[1]);
    fclose(f);
    for (int i = 0; i < n; i++) {
        char *end;
        errno = 0;
        out[i] = strtoull(text[i], &end, 10); /* -1 of version 1 becomes UINT64_MAX, too */
        if (errno || *end || end == text[i])
            out[i] = UINT64_MAX;
    }
    return SL_MAX(n, 0);
}

/* The number behind each of `n` labels at the start of a line; UINT64_MAX where there is none. */
static void read_labels(const char *root, const char *dir, const char *file, const char *const *labels,
                        size_t n, uint64_t *values)
{
    char path[2 * LINE], line[256];
    size_t missing = n;
    memset(values, 0xff, n * sizeof(*values));
    snprintf(path, sizeof(path), "%s/%s", dir, file);
    FILE *f = open_below(root, path);
    while (f && missing && fgets(line, sizeof(line), f))
        for (size_t i = 0; i < n; i++) {
            if (values[i] != UINT64_MAX || strncmp(line, labels[i], strlen(labels[i])) != 0)
                continue;
            char *number = line + strlen(labels[i]), *end = NULL;
            uint64_t v = strtoull(number, &end, 10);
            values[i] = end == number ? UINT64_MAX : v;
            missing -= values[i] != UINT64_MAX;
        }
    if (f)
        fclose(f);
}

static uint64_t read_labelled(const char *root, const char *dir, const char *file, const char *label)
{
    uint64_t value = 0;
    read_labels(root, dir, file, &label, 1, &value);
    return value;
}

/* ---- limits on memory -------------------------------------------------------------------------------------- */

/* Of a limit, `fixed` bytes go to libraries and stacks, and one in `parts` of the others is memory. */
static const struct {
    const char *name;
    uint64_t fixed, parts;
} LIMITS[] = {
    [MACHINE_PHYSICAL] = {"physical memory", 0, 1},
    [MACHINE_MAX] = {"memory.max", 0, 1},
    [MACHINE_HIGH] = {"memory.high", 0, 1},
    [MACHINE_V1] = {"memory.limit_in_bytes", 0, 1},
    [MACHINE_V1_INHERITED] = {"hierarchical_memory_limit", 0, 1},
    [MACHINE_ADDRESSES] = {"ulimit -v", 96 * MIB, 3},
    [MACHINE_DATA] = {"ulimit -d", 32 * MIB, 2},
};

const char *machine_limit_name(enum machine_limit limit)
{
    return LIMITS[limit].name;
}

uint64_t machine_limit_for(enum machine_limit limit, uint64_t memory)
{
    return LIMITS[limit].fixed + LIMITS[limit].parts * memory;
}

/* Version 1 writes "no limit" as the largest multiple of a page. */
static bool is_limit(uint64_t bytes)
{
    return bytes && bytes < UINT64_C(1) << 60;
}

/* Returns the memory that this limit allows; 0: any. */
static uint64_t take_memory(struct machine *m, enum machine_limit limit, uint64_t bytes)
{
    if (!is_limit(bytes))
        return 0;
    bytes = SL_MAX((bytes - SL_MIN(bytes, LIMITS[limit].fixed)) / LIMITS[limit].parts, (uint64_t)1);
    if (!m->memory || bytes < m->memory) {
        m->memory = bytes;
        m->limit = limit;
    }
    return bytes;
}

/* ---- one group --------------------------------------------------------------------------------------------- */

/* The group's quota and its period, in microseconds. False: it has none. */
static bool read_quota(const char *root, const char *dir, uint64_t out[2])
{
    uint64_t period[2];
    if (read_numbers(root, dir, "cpu.max", out) != 2) {
        if (read_numbers(root, dir, "cpu.cfs_quota_us", out) < 1 ||
            read_numbers(root, dir, "cpu.cfs_period_us", period) < 1)
            return false;
        out[1] = period[0];
    }
    return out[0] && out[0] != UINT64_MAX && out[1] && out[1] != UINT64_MAX;
}

static void take_quota(struct machine *m, uint64_t quota, uint64_t period)
{
    uint64_t cores = SL_MIN(quota / period + (quota % period != 0), (uint64_t)CPUS_MAX);
    if (!m->quota || cores < m->quota)
        m->quota = (uint32_t)cores;
}

static void take_group(void *machine, const char *root, const char *dir, size_t top)
{
    struct machine *m = machine;
    uint64_t a[2];
    for (enum machine_limit i = MACHINE_MAX; i <= MACHINE_V1; i++) {
        if (read_numbers(root, dir, LIMITS[i].name, a) < 1)
            continue;
        take_memory(m, i, a[0]);
        if (!m->group[0]) {
            snprintf(m->group, sizeof(m->group), "%.*s", (int)sizeof(m->group) - 1, dir);
            m->group_top = top;
        }
    }
    take_memory(m, MACHINE_V1_INHERITED,
                read_labelled(root, dir, "memory.stat", "hierarchical_memory_limit "));
    if (read_quota(root, dir, a))
        take_quota(m, a[0], a[1]);
}

static void take_throttling(void *quotas, const char *root, const char *dir, size_t top)
{
    struct cpu_quotas *all = quotas;
    uint64_t quota[2];
    if (all->n == CPU_QUOTAS_MAX || !read_quota(root, dir, quota))
        return;
    uint64_t throttled = read_labelled(root, dir, "cpu.stat", "nr_throttled ");
    if (throttled != UINT64_MAX)
        all->v[all->n++] = (struct cpu_quota){crc32c(0, dir, strlen(dir)), quota[1], throttled};
}

/* ---- where they are ---------------------------------------------------------------------------------------- */

/* Whether `word` stands in a list with commas. */
static bool listed(const char *list, const char *word)
{
    size_t n = strlen(word);
    for (const char *p = list; (p = strstr(p, word)); p += n)
        if ((p == list || p[-1] == ',') && (p[n] == ',' || !p[n]))
            return true;
    return false;
}

/* The process's group in the hierarchy that has `controller`; "": that of version 2 (/proc/PID/cgroup, cgroups(7)). */
static bool group_of(const char *root, const char *controller, char out[LINE])
{
    char line[LINE + 64];
    bool found = false;
    FILE *f = open_below(root, "/proc/self/cgroup");
    while (f && !found && fgets(line, sizeof(line), f)) {
        char *list = strchr(line, ':'), *path = list ? strchr(list + 1, ':') : NULL;
        if (!path)
            continue;
        *path++ = 0;
        path[strcspn(path, "\n")] = 0;
        found = *controller ? listed(list + 1, controller) : !list[1];
        if (found)
            snprintf(out, LINE, "%.*s", LINE - 1, path);
    }
    if (f)
        fclose(f);
    return found;
}

struct visitor {
    void (*take)(void *arg, const char *root, const char *dir, size_t top);
    void *arg;
};

/* From the group up to where the hierarchy is mounted. `top`: the group that lies there. */
static void take_way_up(struct visitor v, const char *root, const char *mount, const char *top,
                        const char *group)
{
    char dir[2 * LINE];
    size_t n = strcmp(top, "/") ? strlen(top) : 0, base = strlen(mount);
    /* A group that is not below the mounted one cannot be seen: what is mounted is the nearest. */
    bool below = !strncmp(group, top, n) && (group[n] == '/' || !group[n]) && !strstr(group, "/..");
    snprintf(dir, sizeof(dir), "%s%s", mount, below ? group + n : "");
    for (size_t len = strlen(dir); len >= base; len--) {
        if (dir[len] && dir[len] != '/')
            continue;
        dir[len] = 0;
        v.take(v.arg, root, dir, base);
    }
}

/* mountinfo writes white space and backslashes in paths as a backslash and three octal digits. */
static void unescape(char *path)
{
    for (char *p = path; (p = strchr(p, '\\')); p++) {
        if (strspn(p + 1, "01234567") < 3)
            continue;
        *p = (char)((p[1] - '0') << 6 | (p[2] - '0') << 3 | (p[3] - '0'));
        memmove(p + 1, p + 4, strlen(p + 4) + 1);
    }
}

/* One line of /proc/self/mountinfo (proc(5)): id parent device top mount options... - type source super-options */
static void take_mount(struct visitor v, const char *root, char *line)
{
    static const char *const controllers[] = {"memory", "cpu"};
    char top[LINE], mount[LINE], type[32], options[LINE], group[LINE];
    char *rest = strstr(line, " - ");
    if (!rest || sscanf(line, "%*s %*s %*s %4095s %4095s", top, mount) != 2 ||
        sscanf(rest, " - %31s", type) != 1 ||
        sscanf(strrchr(rest, ' '), "%4095s", options) != 1) /* the source may be empty */
        return;
    unescape(top);
    unescape(mount);
    if (!strcmp(type, "cgroup2") && group_of(root, "", group))
        take_way_up(v, root, mount, top, group);
    for (size_t i = 0; !strcmp(type, "cgroup") && i < SL_ARRAY_LEN(controllers); i++)
        if (listed(options, controllers[i]) && group_of(root, controllers[i], group))
            take_way_up(v, root, mount, top, group);
}

static void take_groups(struct visitor v, const char *root)
{
    char line[4 * LINE];
    FILE *f = open_below(root, "/proc/self/mountinfo");
    while (f && fgets(line, sizeof(line), f))
        take_mount(v, root, line);
    if (f)
        fclose(f);
}

/* ---- the machine -------------------------------------------------------------------------------------------- */

void *machine_affinity(size_t *size)
{
    for (int cpus = CPU_SETSIZE; cpus <= CPUS_MAX;
         cpus *= 4) { /* the kernel wants room for all that it may have */
        cpu_set_t *set = CPU_ALLOC((size_t)cpus);
        *size = CPU_ALLOC_SIZE((size_t)cpus);
        if (set && sched_getaffinity(0, *size, set) == 0)
            return set;
        bool small = set && errno == EINVAL;
        CPU_FREE(set);
        if (!small)
            return NULL;
    }
    return NULL;
}

static uint32_t allowed_cores(void)
{
    size_t size;
    cpu_set_t *set = machine_affinity(&size);
    long n = set ? CPU_COUNT_S(size, set) : sysconf(_SC_NPROCESSORS_ONLN);
    CPU_FREE(set);
    return (uint32_t)SL_MAX(n, 1);
}

/* Either of the two keys reads as 0 while the other is in force. If both do, the kernel writes at once. */
static void take_dirty_threshold(struct machine *m, const char *root)
{
    uint64_t bytes[2], percent[2];
    if (read_numbers(root, "/proc/sys/vm", "dirty_background_bytes", bytes) < 1 ||
        read_numbers(root, "/proc/sys/vm", "dirty_background_ratio", percent) < 1 || percent[0] > 100)
        return;
    m->dirty_percent = (uint32_t)percent[0];
    m->dirty_bytes = is_limit(bytes[0]) ? bytes[0] : !percent[0];
}

/* Only groups of version 2 have a threshold of their own, which is the same share of their available memory (mm/page-writeback.c). */
uint64_t machine_dirty_threshold(const struct machine *m, uint64_t used)
{
    enum { LINUX_PERCENT = 10 };
    bool own = m->limit == MACHINE_MAX || m->limit == MACHINE_HIGH;
    uint64_t memory = own || !m->physical ? m->memory : m->physical;
    uint64_t available = memory - SL_MIN(used, memory);
    if (!m->dirty_bytes)
        return memory ? available / 100 * (m->dirty_percent ? m->dirty_percent : LINUX_PERCENT) : UINT64_MAX;
    if (!own || !m->physical)
        return m->dirty_bytes;
    return (uint64_t)((double)m->dirty_bytes * (double)available / (double)m->physical);
}

void machine_read(struct machine *m, const char *root)
{
    *m = (struct machine){.allowed = allowed_cores()};
    m->physical =
        take_memory(m, MACHINE_PHYSICAL, read_labelled(root, "/proc", "meminfo", "MemTotal:") << 10);
    take_dirty_threshold(m, root);
    m->addresses =
        take_memory(m, MACHINE_ADDRESSES, read_labelled(root, "/proc/self", "limits", "Max address space"));
    take_memory(m, MACHINE_DATA, read_labelled(root, "/proc/self", "limits", "Max data size"));
    take_groups((struct visitor){take_group, m}, root);
}

void machine_read_cpu_quotas(struct cpu_quotas *out, const char *root)
{
    out->n = 0;
    take_groups((struct visitor){take_throttling, out}, root);
}

static int64_t headroom_of(uint64_t limit, uint64_t used)
{
    if (!is_limit(limit))
        return INT64_MAX;
    int64_t margin = (int64_t)SL_MIN(limit / 8, 4096 * MIB), available = (int64_t)limit - (int64_t)used;
    if (available < margin)
        return available - margin - margin / 4;
    return SL_MAX(available - margin - margin / 2, INT64_C(0));
}

/* Without the kernel's caches, which it drops before it kills, except for `kept_dirty` bytes of dirty pages. False: not known. */
static bool group_use(const char *root, const char *dir, uint64_t kept_dirty, uint64_t *used)
{
    static const char *const V2[] = {"file_dirty ", "inactive_file ", "active_file ", "slab_reclaimable "};
    static const char *const V1[] = {"total_dirty ", "total_inactive_file ", "total_active_file "};
    uint64_t all[2], cached[SL_ARRAY_LEN(V2)];
    bool v2 = read_numbers(root, dir, "memory.current", all) >= 1;
    if ((!v2 && read_numbers(root, dir, "memory.usage_in_bytes", all) < 1) || !is_limit(all[0]))
        return false;
    *used = all[0];
    size_t n = v2 ? SL_ARRAY_LEN(V2) : SL_ARRAY_LEN(V1);
    read_labels(root, dir, "memory.stat", v2 ? V2 : V1, n, cached);
    for (size_t i = 1; i < n; i++)
        *used -= cached[i] == UINT64_MAX ? 0 : SL_MIN(*used, cached[i]);
    uint64_t dirty = SL_MIN(cached[0], kept_dirty);
    *used += cached[0] == UINT64_MAX ? 0 : SL_MIN(all[0] - *used, dirty);
    return true;
}

static int64_t group_headroom(const char *root, const char *dir, uint64_t limit, uint64_t kept_dirty)
{
    uint64_t own[2], used;
    for (enum machine_limit i = MACHINE_MAX; i <= MACHINE_V1; i++)
        if (read_numbers(root, dir, LIMITS[i].name, own) >= 1 && is_limit(own[0]))
            limit = SL_MIN(limit, own[0]);
    return is_limit(limit) && group_use(root, dir, kept_dirty, &used) ? headroom_of(limit, used) : INT64_MAX;
}

int64_t machine_memory_headroom(const struct machine *m, const char *root, uint64_t kept_dirty)
{
    static const char *const LABELS[] = {"MemTotal:", "MemAvailable:"};
    char dir[sizeof(m->group)];
    uint64_t kib[SL_ARRAY_LEN(LABELS)];
    read_labels(root, "/proc", "meminfo", LABELS, SL_ARRAY_LEN(LABELS), kib);
    uint64_t total = kib[0] << 10, available = kib[1] << 10;
    int64_t least = available <= total ? headroom_of(total, total - available) : INT64_MAX;
    /* Of a group that cannot be seen, only the use of those that can is known. */
    uint64_t inherited = m->limit == MACHINE_V1_INHERITED ? m->memory : UINT64_MAX;
    memcpy(dir, m->group, sizeof(dir));
    for (char *end = strchr(dir, 0); end && end > dir && end >= dir + m->group_top; end = strrchr(dir, '/')) {
        *end = 0;
        int64_t headroom = group_headroom(root, dir, inherited, kept_dirty);
        least = SL_MIN(least, headroom);
    }
    return least;
}
