// The disk probe on simulated disks.
#include "tools/broker/disk_probe.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/base/file_names.h"
#include "engine/io/fiber.h"
#include "engine/io/sim/sim.h"

static const uint64_t MS = 1000000;

static struct sim_world *world;
static struct sim_host *host;
static void (*script)(void);

static void run_script(void *arg)
{
    script();
    script = NULL;
}

static bool script_ended(void *arg)
{
    return !script;
}

static void on_disk(uint64_t write_us, uint64_t iops, void (*fn)(void))
{
    struct sim_config c;
    sim_config_default(&c, 1);
    c.disk_write = (struct sim_latency){.min_ns = write_us * 1000, .max_ns = write_us * 1000};
    c.disk_sync = c.meta = (struct sim_latency){.min_ns = 1000, .max_ns = 1000};
    c.disk_requests_per_s = iops;
    world = sim_world_create(&c);
    host = sim_host_create(world);
    assert_int_equal(sim_disk_mkdir(host, "/a"), 0);
    struct sim_process *process = sim_process_create(world, host);
    struct io *io = sim_io_create(process);
    struct reactor_group *group = reactor_group_create(1, &io, 16, NULL);
    sim_attach(process, group);
    script = fn;
    assert_non_null(fiber_spawn(reactor_group_get(group, 0), run_script, NULL, 0));
    assert_true(sim_run(world, 30000 * MS, script_ended, NULL));
    assert_int_equal(sim_disk_size(host, "/a/" PROBE_FILE), -ENOENT);
    sim_detach(process);
    reactor_group_destroy(group);
    sim_world_destroy(world);
}

// As a start does, with cores for `shards`.
static int probe(uint32_t shards)
{
    return disk_probe_run("/a", disk_probe_load("/a"), (struct disk_probe_goal){8000, shards * 4000});
}

static void passes(void)
{
    assert_int_equal(probe(4), 16000);
    assert_true(sim_world_stats(world)->writes >= 16000);
    assert_int_equal(disk_probe_load("/a"), 16000);
}

static void fails_quickly(void)
{
    uint64_t began = sim_now_ns(world);
    assert_int_equal(disk_probe_load("/a"), -ENOENT);
    assert_int_equal(probe(4), 0);
    assert_in_range(sim_now_ns(world) - began, 500 * MS, 2000 * MS);
    assert_int_equal(disk_probe_load("/a"), 0);
}

static void measures_requests_and_not_latency(void **state)
{
    on_disk(50, 200000, passes);
    on_disk(1000, 64000, passes);
    on_disk(3000, 20000, passes);
    on_disk(50, 3000, fails_quickly);
    on_disk(1000, 12000, fails_quickly);
    on_disk(4000, 250, fails_quickly);
}

static int expected;

static void finds_expected(void)
{
    assert_int_equal(probe(16), expected);
    assert_int_equal(disk_probe_load("/a"), expected);
}

static void only_a_local_disk_counts_as_measured(void **state)
{
    static const struct {
        uint32_t write_us, iops, counts;
    } disks[] = {{50, 7000, 0},       {50, 8000, 8000},     {150, 15000, 15000}, {50, 32000, 32000},
                 {50, 500000, 64000}, {300, 256000, 16000}, {300, 15000, 0},     {1000, 3000, 0}};
    for (size_t i = 0; i < SL_ARRAY_LEN(disks); i++) {
        expected = (int)disks[i].counts;
        on_disk(disks[i].write_us, disks[i].iops, finds_expected);
    }
}

static void is_busy_at_every_other_start(void)
{
    for (int start = 0; start < 3; start++) {
        sim_disk_slow_drive(host, 0, start % 2 ? 0 : 10 * MS);
        assert_int_equal(probe(start < 2 ? 8 : 16), start ? 32000 : 0);
    }
    uint64_t writes = sim_world_stats(world)->writes;
    assert_int_equal(probe(8), 32000);
    assert_int_equal(sim_world_stats(world)->writes, writes);
}

static void a_busy_disk_neither_binds_nor_lowers(void **state)
{
    on_disk(50, 200000, is_busy_at_every_other_start);
}

static void starts_twice(void)
{
    int first = probe(16);
    uint64_t began = sim_now_ns(world), writes = sim_world_stats(world)->writes;
    assert_int_equal(probe(16), first);
    assert_true(sim_now_ns(world) - began < 250 * MS && sim_world_stats(world)->writes - writes < 500);
}

static void later_starts_cost_a_volume_little(void **state)
{
    on_disk(1000, 3000, starts_twice);
    on_disk(1000, 64000, starts_twice);
}

static void end_burst(void *arg)
{
    sim_disk_slow_drive(host, 0, 20 * MS); // about 3,000 writes a second
}

static void bursts(void)
{
    sim_at(world, 50 * MS, end_burst, NULL);
    assert_int_equal(probe(4), 0);
}

static void a_short_burst_does_not_pass(void **state)
{
    on_disk(50, 30000, bursts);
}

static void pause_disk(void *arg)
{
    sim_world_faults(world)->writes_wait_until = sim_now_ns(world) + 100 * MS;
}

static void passes_despite_a_pause(void)
{
    sim_at(world, 2 * MS, pause_disk, NULL);
    passes();
}

static void one_pause_does_not_decide(void **state)
{
    on_disk(50, 200000, passes_despite_a_pause);
}

static void begin_competing(void *arg)
{
    sim_disk_slow_drive(host, 0, 10 * MS);
}

static void end_competing(void *arg)
{
    sim_disk_slow_drive(host, 0, 0);
}

static void passes_despite_competition(void)
{
    sim_at(world, 2 * MS, begin_competing, NULL);
    sim_at(world, 302 * MS, end_competing, NULL);
    passes();
}

static void competing_writes_do_not_decide(void **state)
{
    on_disk(50, 200000, passes_despite_competition);
}

// As releases 0.3.0 to 0.5.0 wrote them.
static void loads_stored_results(void)
{
    char text[256];
    struct io_stat st;
    assert_int_equal(fio_stat("/a", &st), 0);
    for (int iops = 0; iops <= 16000; iops += 16000) {
        int n = snprintf(text, sizeof(text), "iops=%d\ndevice=%llu inode=%llu serial=\n", iops,
                         (unsigned long long)st.device, (unsigned long long)st.inode);
        assert_int_equal(fio_write_file("/a/" IOPS_FILE, text, (size_t)n), 0);
        assert_int_equal(disk_probe_load("/a"), iops);
        assert_int_equal(probe(8), 32000);
    }
}

static void earlier_results_are_lower_bounds(void **state)
{
    on_disk(50, 0, loads_stored_results);
}

static void damages_each_byte(void)
{
    char text[256];
    fails_quickly();
    int64_t n = sim_disk_read(host, "/a/" IOPS_FILE, 0, text, sizeof(text));
    for (int64_t i = 0; i < n; i++) {
        text[i] ^= 1;
        assert_int_equal(fio_write_file("/a/" IOPS_FILE, text, (size_t)n), 0);
        assert_int_equal(disk_probe_load("/a"), -ENOENT);
        text[i] ^= 1;
        assert_int_equal(fio_write_file("/a/" IOPS_FILE, text, (size_t)i), 0);
        assert_int_equal(disk_probe_load("/a"), -ENOENT);
    }
}

static void a_damaged_or_foreign_result_is_ignored(void **state)
{
    on_disk(1000, 3000, damages_each_byte);
}

static void fail_writes(void *arg)
{
    sim_world_faults(world)->eio_write = 1000000;
}

static void meets_errors(void)
{
    sim_disk_set_capacity(host, 512 << 10);
    assert_int_equal(probe(4), -ENOSPC);
    sim_disk_set_capacity(host, 0);
    sim_at(world, 5 * MS, fail_writes, NULL);
    assert_int_equal(probe(4), -EIO);
    assert_int_equal(disk_probe_load("/a"), -ENOENT);
}

static void an_error_leaves_nothing(void **state)
{
    on_disk(50, 200000, meets_errors);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(measures_requests_and_not_latency),
        cmocka_unit_test(a_short_burst_does_not_pass),
        cmocka_unit_test(one_pause_does_not_decide),
        cmocka_unit_test(competing_writes_do_not_decide),
        cmocka_unit_test(earlier_results_are_lower_bounds),
        cmocka_unit_test(only_a_local_disk_counts_as_measured),
        cmocka_unit_test(a_busy_disk_neither_binds_nor_lowers),
        cmocka_unit_test(later_starts_cost_a_volume_little),
        cmocka_unit_test(a_damaged_or_foreign_result_is_ignored),
        cmocka_unit_test(an_error_leaves_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
