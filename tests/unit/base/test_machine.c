/* machine.h: limits of control groups as containers and systemd leave them, read below a root of our own. */
#include "engine/base/machine.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/base/cpu_throttle.h"

#define MIB (UINT64_C(1) << 20)

struct file {
    const char *path, *text;
};
static char root[64];

static void put(const struct file *f)
{
    char path[512];
    snprintf(path, sizeof(path), "%s%s", root, f->path);
    for (char *p = path + strlen(root) + 1; (p = strchr(p, '/')); p++) {
        *p = 0;
        mkdir(path, 0777);
        *p = '/';
    }
    FILE *out = fopen(path, "w");
    assert_non_null(out);
    fputs(f->text, out);
    fclose(out);
}

enum { RING_BYTES = 1000 };
static uint64_t now_ns;
static int64_t headroom; /* in the last call of `with` */

static struct machine with(const struct file *files)
{
    char cmd[128];
    struct machine m;
    const char *tmp = getenv("SLUICE_TEST_DIR");
    snprintf(root, sizeof(root), "%s/sluice-machine-XXXXXX", tmp && strlen(tmp) < 30 ? tmp : "/tmp");
    assert_non_null(mkdtemp(root));
    put(&(struct file){"/proc/meminfo", "MemTotal:        8388608 kB\nMemFree: 1 kB\n"});
    for (; files->path; files++)
        put(files);
    machine_read(&m, root);
    headroom = machine_memory_headroom(&m, root, RING_BYTES);
    cpu_throttle_watch(root, now_ns += UINT64_C(1000000000) * CPU_THROTTLE_EVERY_S);
    snprintf(cmd, sizeof(cmd), "rm -rf '%s'", root);
    assert_int_equal(system(cmd), 0);
    assert_true(m.allowed >= 1);
    return m;
}

/* docker run --memory 512m --cpus 1.5 with groups of version 2: the container sees its own group as the root. */
static void test_container(void **state)
{
    struct machine m = with((const struct file[]){
        {"/proc/self/cgroup", "0::/\n"},
        {"/proc/self/mountinfo",
         "30 20 0:26 / /proc rw - proc proc rw\n"
         "31 30 0:27 / /sys/fs/cgroup ro,nosuid shared:9 - cgroup2 cgroup rw,nsdelegate\n"},
        {"/sys/fs/cgroup/memory.max", "536870912\n"},
        {"/sys/fs/cgroup/cpu.max", "150000 100000\n"},
        {0}});
    assert_int_equal(m.memory, 512 * MIB);
    assert_int_equal(m.limit, MACHINE_MAX);
    assert_int_equal(m.quota, 2);
    m.allowed = 64;
    assert_int_equal(machine_cores(&m), 2);
    assert_int_equal(machine_reactors(&m), 2);
    static const uint32_t reactors[] = {0, 1, 1, 2, 3, 5};
    for (uint32_t cores = 1; cores <= 5; cores++)
        assert_int_equal(machine_reactors(&(struct machine){.allowed = cores}), reactors[cores]);
    m.allowed = 1;
    assert_int_equal(machine_cores(&m), 1);
}

/* A service in a slice: the smallest limit on the way up counts, whichever group has it. */
static void test_slices(void **state)
{
    struct machine m = with((const struct file[]){
        {"/proc/self/cgroup", "0::/a.slice/b.slice/sluice.service\n"},
        {"/proc/self/mountinfo", "31 30 0:27 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"},
        {"/sys/fs/cgroup/a.slice/memory.max", "max\n"},
        {"/sys/fs/cgroup/a.slice/cpu.max", "400000 100000\n"},
        {"/sys/fs/cgroup/a.slice/b.slice/memory.max", "104857600\n"},
        {"/sys/fs/cgroup/a.slice/b.slice/cpu.max", "max 100000\n"},
        {"/sys/fs/cgroup/a.slice/b.slice/sluice.service/memory.max", "209715200\n"},
        {"/sys/fs/cgroup/a.slice/b.slice/sluice.service/cpu.max", "max 100000\n"},
        {"/sys/fs/cgroup/a.slice/other/memory.max", "1048576\n"},
        {0}});
    assert_int_equal(m.memory, 100 * MIB);
    assert_int_equal(m.quota, 4);
}

/* Version 1 without a namespace: the path names the group on the host, of which the container has that part mounted. */
static void test_version_1(void **state)
{
    struct machine m = with((const struct file[]){
        {"/proc/self/cgroup", "9:name=systemd:/x\n8:cpu,cpuacct:/docker/f00\n4:memory:/docker/f00\n0::/\n"},
        {"/proc/self/mountinfo",
         "41 40 0:30 /docker/f00 /sys/fs/cgroup/memory ro,nosuid master:1 - cgroup cgroup rw,memory\n"
         "42 40 0:31 /docker/f00 /sys/fs/cgroup/cpu,cpuacct ro - cgroup cgroup rw,cpu,cpuacct\n"
         "43 40 0:32 /docker/f00 /sys/fs/cgroup/cpuset ro - cgroup cgroup rw,cpuset\n"
         "44 40 0:33 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n"},
        {"/sys/fs/cgroup/memory/memory.limit_in_bytes", "67108864\n"},
        {"/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "50000\n"},
        {"/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n"},
        {0}});
    assert_int_equal(m.memory, 64 * MIB);
    assert_int_equal(m.quota, 1);
}

/* systemd advises MemoryHigh= as the main limit. */
static void test_memory_high(void **state)
{
    struct machine m = with((const struct file[]){
        {"/proc/self/cgroup", "0::/a.slice/sluice.service\n"},
        {"/proc/self/mountinfo", "31 30 0:27 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"},
        {"/sys/fs/cgroup/a.slice/memory.high", "134217728\n"},
        {"/sys/fs/cgroup/a.slice/sluice.service/memory.high", "max\n"},
        {"/sys/fs/cgroup/a.slice/sluice.service/memory.max", "536870912\n"},
        {0}});
    assert_int_equal(m.memory, 128 * MIB);
    assert_string_equal(machine_limit_name(m.limit), "memory.high");
}

/* The limit is a pod's, whose group the container does not see. */
static void test_inherited_limit(void **state)
{
    struct machine m = with((const struct file[]){
        {"/proc/self/cgroup", "4:memory:/pod/f00\n"},
        {"/proc/self/mountinfo", "41 40 0:30 /pod/f00 /sys/fs/cgroup/memory ro - cgroup cgroup rw,memory\n"},
        {"/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"},
        {"/sys/fs/cgroup/memory/memory.stat",
         "cache 4096\nhierarchical_memory_limit 134217728\nhierarchical_memsw_limit 4096\n"},
        {0}});
    assert_int_equal(m.memory, 128 * MIB);
    assert_int_equal(m.limit, MACHINE_V1_INHERITED);
}

static struct machine with_rlimits(const char *data, const char *addresses)
{
    char text[512];
    snprintf(text, sizeof(text),
             "Limit                     Soft Limit           Hard Limit           Units     \n"
             "Max data size             %-20s unlimited            bytes     \n"
             "Max stack size            8388608              unlimited            bytes     \n"
             "Max address space         %-20s unlimited            bytes     \n",
             data, addresses);
    return with((const struct file[]){{"/proc/self/limits", text}, {0}});
}

static void test_resource_limits(void **state)
{
    struct machine m = with_rlimits("unlimited", "unlimited");
    assert_int_equal(m.memory, 8192 * MIB);
    assert_int_equal(m.addresses, 0);
    m = with_rlimits("301989888", "unlimited");
    assert_int_equal(m.memory, 128 * MIB);
    assert_int_equal(machine_limit_for(m.limit, m.memory), 301989888);
    m = with_rlimits("1073741824", "503316480");
    assert_int_equal(m.memory, 128 * MIB);
    assert_int_equal(machine_limit_for(m.limit, m.memory), 503316480);
    m = with_rlimits("unlimited", "68719476736"); /* it bounds reservations, but not memory */
    assert_int_equal(m.limit, MACHINE_PHYSICAL);
    assert_in_range(m.addresses, 16384 * MIB, 32768 * MIB);
    assert_in_range(with_rlimits("4096", "unlimited").memory, 1, 4096);
}

static void test_no_limits(void **state)
{
    struct machine m = with((const struct file[]){
        {"/proc/self/cgroup", "4:memory:/\n3:cpu:/\n0::/\n"},
        {"/proc/self/mountinfo", "41 40 0:30 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n"
                                 "42 40 0:30 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n"},
        {"/sys/fs/cgroup/memory/memory.limit_in_bytes", "9223372036854771712\n"},
        {"/sys/fs/cgroup/cpu/cpu.cfs_quota_us", "-1\n"},
        {"/sys/fs/cgroup/cpu/cpu.cfs_period_us", "100000\n"},
        {0}});
    assert_int_equal(m.memory, 8192 * MIB);
    assert_int_equal(m.limit, MACHINE_PHYSICAL);
    assert_int_equal(m.quota, 0);
    assert_int_equal(machine_cores(&m), m.allowed);
}

/* Nothing there, or nonsense: no limit, and no crash. */
static void test_nonsense(void **state)
{
    struct machine m = with((const struct file[]){{0}});
    assert_int_equal(m.memory, 8192 * MIB);
    m = with((const struct file[]){
        {"/proc/self/cgroup", "\n::\n0::/../../elsewhere\n0:"},
        {"/proc/self/mountinfo",
         "\n - \n1 2 3 - cgroup2\n31 30 0:27 / /sys/fs/cgroup rw - cgroup2 cgroup2 rw\n"},
        {"/sys/fs/cgroup/memory.max", "\n"},
        {"/sys/fs/cgroup/cpu.max", "0 0\n"},
        {0}});
    assert_int_equal(m.memory, 8192 * MIB);
    assert_int_equal(m.quota, 0);
}

static void test_unusual_mounts(void **state)
{
    static const struct {
        const char *groups, *mount, *file;
    } cases[] = {
        {"0::/\n", "31 30 0:27 / /cg rw - cgroup2  rw\n", "/cg/memory.max"},
        {"4:memory:/\n", "31 30 0:27 / /cg rw - cgroup  rw,memory\n", "/cg/memory.limit_in_bytes"},
        {"0::/\n", "31 30 0:27 / /c\\040g rw - cgroup2 none rw\n", "/c g/memory.max"},
        {"0::/a\\x2db/c\n", "31 30 0:27 /a\\134x2db /cg rw - cgroup2 none rw\n", "/cg/c/memory.max"},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        const struct file files[] = {{"/proc/self/cgroup", cases[i].groups},
                                     {"/proc/self/mountinfo", cases[i].mount},
                                     {cases[i].file, "536870912\n"},
                                     {0}};
        assert_int_equal(with(files).memory, 512 * MIB);
    }
}

static int64_t machine_headroom_mib(int total_mib, int available_mib)
{
    char meminfo[80];
    snprintf(meminfo, sizeof(meminfo), "MemTotal: %d kB\nMemAvailable: %d kB\n", total_mib << 10,
             available_mib << 10);
    (void)with((const struct file[]){{"/proc/meminfo", meminfo}, {0}});
    return headroom / (int64_t)MIB;
}

static void test_headroom_follows_mem_available(void **state)
{
    assert_int_equal(machine_headroom_mib(8000, 5000), 3500);
    assert_int_equal(machine_headroom_mib(8000, 1500), 0);
    assert_int_equal(machine_headroom_mib(8000, 1000), 0);
    assert_int_equal(machine_headroom_mib(8000, 999), -251);
    assert_int_equal(machine_headroom_mib(8000, 0), -1250);
    assert_int_equal(machine_headroom_mib(512000, 7144), 1000);
    (void)with((const struct file[]){{0}});
    assert_int_equal(headroom, INT64_MAX);
}

/* Of the parent group, with a limit of 8,000 bytes. */
static int64_t group_headroom(const char *limit_file, const char *use_file, const char *use, const char *stat)
{
    const struct file files[] = {{"/proc/meminfo", "MemTotal: 8000 kB\nMemAvailable: 8000 kB\n"},
                                 {"/proc/self/cgroup", "0::/a/b\n"},
                                 {"/proc/self/mountinfo", "31 30 0:27 / /cg rw - cgroup2 cgroup2 rw\n"},
                                 {"/cg/a/b/memory.max", "max"},
                                 {limit_file, "8000"},
                                 {use_file, use},
                                 {"/cg/a/memory.stat", stat},
                                 {0}};
    (void)with(files);
    return headroom;
}

static void test_headroom_of_groups(void **state)
{
    const char *max = "/cg/a/memory.max", *current = "/cg/a/memory.current",
               *usage = "/cg/a/memory.usage_in_bytes";
    assert_int_equal(group_headroom(max, current, "3000", ""), 3500);
    assert_int_equal(group_headroom(max, current, "8000", "shmem 5000\n"), -1250);
    assert_int_equal(group_headroom(max, current, "8000", "inactive_file 4000\nactive_file 1000\n"), 3500);
    assert_int_equal(group_headroom(max, current, "8000", "file_dirty 500\ninactive_file 5000\n"), 3000);
    assert_int_equal(group_headroom(max, current, "8000", "file_dirty 5000\ninactive_file 5000\n"), 2500);
    assert_int_equal(group_headroom("/cg/a/memory.high", current, "9000", ""), -2250);
    assert_int_equal(group_headroom("/cg/a/memory.limit_in_bytes", usage, "8000",
                                    "inactive_file 1\ntotal_inactive_file 5000\n"),
                     3500);
    assert_int_equal(group_headroom("/unseen", usage, "3000", "hierarchical_memory_limit 8000\n"), 3500);
    assert_int_equal(group_headroom(max, current, "", ""), 6500 << 10);
}

/* On a machine of 8 GiB, for a process that holds 24 MiB. */
static uint64_t dirty_threshold(const char *bytes, const char *ratio, const char *limit)
{
    struct machine m =
        with((const struct file[]){{"/proc/sys/vm/dirty_background_bytes", bytes},
                                   {"/proc/sys/vm/dirty_background_ratio", ratio},
                                   {"/proc/self/cgroup", "0::/\n"},
                                   {"/proc/self/mountinfo", "31 30 0:27 / /cg rw - cgroup2 cgroup rw\n"},
                                   {limit, "1073741824\n"},
                                   {0}});
    return machine_dirty_threshold(&m, 24 * MIB);
}

static void test_dirty_threshold(void **state)
{
    const char *none = "/unseen", *v1 = "/cg/memory.limit_in_bytes", *v2 = "/cg/memory.max";
    assert_int_equal(dirty_threshold("0", "5", none) / MIB, 408);
    assert_int_equal(dirty_threshold("0", "5", v1) / MIB, 408);
    assert_int_equal(dirty_threshold("0", "5", v2), 50 * MIB);
    assert_int_equal(dirty_threshold("", "", v2), 100 * MIB);
    assert_int_equal(dirty_threshold("67108864", "0", none), 64 * MIB);
    assert_int_equal(dirty_threshold("67108864", "0", v2), 64 * MIB * 1000 / 8192);
    assert_in_range(dirty_threshold("0", "0", none), 0, 1);
}

/* The next sample, 50 periods later. The quota is that of the parent group. */
static uint32_t throttled(bool v2, int periods)
{
    char stat[128];
    snprintf(stat, sizeof(stat), "nr_periods %d\nnr_throttled %d\n", periods, periods);
    with((const struct file[]){
        {"/proc/self/cgroup", v2 ? "0::/pod/own\n" : "3:cpu,cpuacct:/pod/own\n"},
        {"/proc/self/mountinfo", v2 ? "31 30 0:27 / /two rw - cgroup2 cgroup rw\n"
                                    : "31 30 0:27 / /one rw - cgroup cgroup rw,cpu,cpuacct\n"},
        {"/two/pod/own/cpu.max", "400000 100000\n"},
        {"/two/pod/own/cpu.stat", "nr_throttled 0\n"},
        {"/two/pod/cpu.max", "20000 100000\n"},
        {"/two/pod/cpu.stat", stat},
        {"/one/pod/cpu.cfs_quota_us", "20000\n"},
        {"/one/pod/cpu.cfs_period_us", "100000\n"},
        {"/one/pod/cpu.stat", stat},
        {0}});
    return cpu_throttle_percent();
}

static void test_throttling(void **state)
{
    static const int STEPS[][2] = {{7000, 0},  {7045, 90}, {7090, 90}, {7090, 60},
                                   {7090, 30}, {7090, 0},  {7003, 0},  {9999, 100}};
    for (int v2 = 0; v2 < 2; v2++)
        for (size_t i = 0; i < SL_ARRAY_LEN(STEPS); i++)
            assert_int_equal(throttled(v2, STEPS[i][0]), STEPS[i][1]);
    with((const struct file[]){{0}});
    assert_int_equal(cpu_throttle_percent(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_container),          cmocka_unit_test(test_slices),
        cmocka_unit_test(test_version_1),          cmocka_unit_test(test_no_limits),
        cmocka_unit_test(test_nonsense),           cmocka_unit_test(test_memory_high),
        cmocka_unit_test(test_inherited_limit),    cmocka_unit_test(test_resource_limits),
        cmocka_unit_test(test_unusual_mounts),     cmocka_unit_test(test_headroom_follows_mem_available),
        cmocka_unit_test(test_headroom_of_groups), cmocka_unit_test(test_throttling),
        cmocka_unit_test(test_dirty_threshold),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
