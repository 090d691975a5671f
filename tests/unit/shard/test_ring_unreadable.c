// A start that cannot read a cache ring (S20), or whose write-back had failed.
// The canary ring-unreadable-skipped has the disk that is away for a while.
#include "tests/rig/shard.h"

#include "engine/base/text.h"

enum { SYNCED, CACHED }; // topics

static void write_both(struct broker *b)
{
    struct log_config c = t_log_config();
    const struct t_spec spec = {.records = 1, .value = 3000, .timestamp = 1};
    assert_int_equal(t_open(b, SYNCED, "synced", 1, &c), 0);
    t_set_caching(&c, true);
    assert_int_equal(t_open(b, CACHED, "cached", 1, &c), 0);
    for (int i = 0; i < 40; i++)
        assert_int_equal(t_produce(b, i < 20 ? SYNCED : CACHED, 0, &spec, NULL), 0);
}

static int broken;

static void break_ring(void *broker, const char *path, uint64_t size)
{
    struct broker *b = broker;
    broken += text_ends_with(path, ".ring") && !sim_disk_break(b->host, path, IO_BLOCK);
}

static void verify_synced(struct broker *b)
{
    t_verify(b, SYNCED, 0, 1 << 20, false);
}

// Nothing that was synced depends on the ring, so no operator is needed.
static void bad_sector_of_the_ring_stops_no_start(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, write_both);
    t_crash(b, false);
    sim_disk_walk(b->host, b->dir, break_ring, b);
    assert_int_equal(broken, 1);
    t_boot_ok(b);
    assert_true(sim_world_stats(b->w)->unreadable_reads > 0);
    t_run(b, verify_synced);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(bad_sector_of_the_ring_stops_no_start, 1)

static void verify_both(struct broker *b)
{
    t_verify_all(b, false);
}

static void failed_write_back_stops_no_start(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, write_both);
    t_crash(b, false);
    sim_disk_fail_write_back(b->host);
    t_boot_ok(b);
    t_run(b, verify_both);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(failed_write_back_stops_no_start, 2)

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(bad_sector_of_the_ring_stops_no_start),
                                       T_SIM_ENTRY(failed_write_back_stops_no_start)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
