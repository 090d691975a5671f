/* memory_plan.h: what must hold of a plan, for any limit and any number of reactors. */
#include "engine/config/memory_plan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/machine.h"
#include "engine/base/rand.h"

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

/* `pairs` ends with NULL. */
static struct config *config_of(const char *const *pairs)
{
    char err[512];
    struct config *c = config_new();
    for (; *pairs; pairs++)
        assert_int_equal(config_set_pair(c, *pairs, CFG_FROM_COMMAND_LINE, err, sizeof(err)), 0);
    assert_int_equal(config_finish(c, err, sizeof(err)), 0);
    return c;
}

static struct memory_plan plan_of(uint64_t memory, uint32_t reactors, const char *pair)
{
    struct config *c = config_of((const char *[]){pair, NULL});
    struct memory_plan p =
        memory_plan_make(&(struct machine){.memory = memory, .limit = MACHINE_MAX}, c, reactors);
    config_free(c);
    return p;
}

static void defaults_fit_any_limit(void **state)
{
    static const char *const dirs[] = {"log.dirs=/a", "log.dirs=/a,/b", "log.dirs=/a,/b,/c,/d,/e,/f"};
    static const char *const roles[] = {NULL, "sluice.placement=fused", "sluice.placement=split",
                                        "sluice.shards=5"};
    struct sl_rand r;
    sl_rand_seed(&r, 1);
    for (size_t k = 0; k < SL_ARRAY_LEN(dirs) * SL_ARRAY_LEN(roles); k++) {
        size_t d = k / SL_ARRAY_LEN(roles);
        struct config *c = config_of((const char *[]){dirs[d], roles[k % SL_ARRAY_LEN(roles)], NULL});
        uint64_t least = memory_plan_of(c).least;
        for (int i = 0; i < 1000; i++) {
            struct machine m = {.memory = least + sl_rand_below(&r, UINT64_C(1) << sl_rand_below(&r, 41))};
            uint32_t wanted = 1 + (uint32_t)sl_rand_below(&r, 64);
            struct memory_plan p = memory_plan_make(&m, c, wanted);
            uint64_t records = p.requests + p.read_cache + p.recent;
            uint64_t serving = p.program + p.indexes + p.reactor_own + records + p.coordinators + p.producers;
            assert_int_equal(p.total, serving + p.responses + p.compaction + p.spare_requests);
            assert_true(p.total <= m.memory && serving + p.recovery <= m.memory);
            assert_in_range(p.reactors, 1, wanted);
            assert_in_range(p.pool, 8 * MIB, 256 * MIB);
            assert_in_range(p.recent, p.pool / 2, m.memory / 4);
            assert_in_range(p.dirty, MIB, p.recent / 4);
            assert_in_range(memory_plan_ring_memory(p.cache_rings), MIB / 2, p.recent / 4);
            assert_in_range(p.compaction, MIB, 128 * MIB);
            assert_true(p.responses >= MIB && p.coordinators >= MIB && p.recovery >= MIB);
            assert_in_range(p.producer_entries, 500, p.limit / 8 / 256);
            assert_int_equal(p.recv_buffers & (p.recv_buffers - 1), 0);
            /* A slab for each pool of each shard, and one for requests. */
            uint64_t slabs = 2 * MIB * p.shards * (d == 2 ? 6 : d + 1);
            assert_true(records >= 2 * slabs + 2 * MIB * p.nets);
            assert_true(p.reactors == 1 || (p.read_cache >= slabs && p.requests >= 2 * MIB * p.nets));
        }
        config_free(c);
    }
}

static void the_schema_registry_takes_its_part_from_the_others(void **state)
{
    assert_int_equal(plan_of(8 * GIB, 2, NULL).registry, 0);
    assert_int_equal(plan_of(8 * GIB, 2, "sluice.registry.listener=:8081").registry, 256 * MIB);
    for (uint64_t memory = 48 * MIB; memory < 8 * GIB; memory += memory / 7) {
        struct memory_plan p = plan_of(memory, 2, "sluice.registry.listener=:8081");
        assert_in_range(p.registry, MIB, memory / 8);
        assert_true(p.total <= memory);
    }
}

static void memory_bounds_the_connections_to_the_store(void **state)
{
    static const char TIERS[] = "remote.log.storage.system.enable=true";
    for (uint64_t memory = 96 * MIB; memory < 4 * GIB; memory += memory / 7) {
        struct memory_plan p = plan_of(memory, 2, TIERS);
        assert_true(p.total <= memory && p.tier_buffers >= p.tier_connections * MIB);
        assert_true(p.total >= p.program + p.pool / 2 + p.recent + p.tier + p.tier_buffers + p.responses);
    }
    assert_in_range(plan_of(128 * MIB, 1, TIERS).tier_connections, 4, 5);
    assert_int_equal(plan_of(2 * GIB, 2, TIERS).tier_connections, 48);
    assert_int_equal(plan_of(128 * MIB, 1, NULL).tier_buffers, 0);
}

static void memory_bounds_the_reactors(void **state)
{
    assert_int_equal(plan_of(64 * MIB, 16, NULL).reactors, 1);
    assert_in_range(plan_of(128 * MIB, 64, NULL).reactors, 2, 4);
    assert_int_equal(plan_of(128 * MIB, 64, "log.dirs=/a,/b,/c").shards, 1);
    assert_int_equal(plan_of(GIB, 16, NULL).reactors, 16);
    assert_int_equal(plan_of(8 * GIB, 64, NULL).reactors, 64);
    assert_in_range(plan_of(MIB, 1, NULL).least, 24 * MIB, 40 * MIB);
}

static void a_large_machine(void **state)
{
    assert_int_equal(plan_of(23 * GIB, 64, NULL).shards, 16);
    assert_int_equal(plan_of(23 * GIB, 64, "sluice.pool.bytes=134217728").shards, 8);
    assert_int_equal(plan_of(23 * GIB, 64, "sluice.pool.bytes=33554432").shards, 4);
    struct memory_plan p = plan_of(23 * GIB, 16, NULL);
    assert_int_equal(p.pool, 256 * MIB);
    assert_int_equal(p.recent, 23 * GIB / 4);
    assert_int_equal(p.requests, 15 * 32 * MIB);
    assert_int_equal(p.spare_requests, 23 * GIB / 32);
    assert_int_equal(plan_of(4 * GIB, 1, NULL).spare_requests, 4 * GIB / 32);
    assert_int_equal(p.read_cache, 23 * GIB / 16);
    assert_int_equal(p.indexes, 23 * GIB / 32);
    assert_int_equal(p.dirty, 512 * MIB);
    assert_int_equal(p.compaction, 128 * MIB);
    assert_int_equal(p.recv_buffers, 256);
    assert_true(plan_of(4 * GIB, 2, NULL).producer_entries > 1000000); /* a tested size of docs/SIZING.md */
    assert_true(p.coordinators >= 2 * GIB && p.responses >= GIB && p.recovery >= 4 * GIB);
}

static void roles_follow_the_keys(void **state)
{
    static const struct {
        const char *pair;
        uint32_t reactors, shards, nets;
    } cases[] = {
        {NULL, 1, 1, 1},
        {NULL, 3, 1, 3},
        {NULL, 4, 1, 3},
        {NULL, 7, 1, 6},
        {NULL, 15, 2, 14}, /* two shards on a fast disk, and 14 network threads on a slow one */
        {NULL, 32, 8, 31},
        {NULL, 64, 16, 63},
        {"sluice.disk.requests.per.second=7999", 64, 1, 63},
        {"sluice.disk.requests.per.second=8000", 64, 2, 63},
        {"sluice.disk.requests.per.second=500000", 64, 16, 63},
        {"sluice.shards=3", 16, 3, 13},
        {"sluice.shards=9", 16, 9, 16},
        {"sluice.shards=9", 4, 4, 4},
        {"sluice.placement=fused", 16, 16, 16},
        {"sluice.placement=split", 5, 3, 2},
        {"sluice.placement=split", 1, 1, 1},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(cases); i++) {
        struct memory_plan p = plan_of(8 * GIB, cases[i].reactors, cases[i].pair);
        assert_int_equal(p.shards, cases[i].shards);
        assert_int_equal(p.nets, cases[i].nets);
    }
}

static void the_fetch_window_follows_shards_and_memory(void **state)
{
    struct memory_plan large = plan_of(23 * GIB, 16, NULL), small = plan_of(128 * MIB, 1, NULL);
    assert_int_equal(memory_plan_fetch_window(&large, 1, 1), 64 * MIB);
    assert_int_equal(memory_plan_fetch_window(&large, 4, 1), 16 * MIB);
    assert_int_equal(memory_plan_fetch_window(&large, 64, 1), 4 * MIB);
    assert_in_range(memory_plan_fetch_window(&large, 1, 12), 5 * MIB, large.read_cache / 12 / 8);
    assert_int_equal(memory_plan_fetch_window(&small, 1, 1), 4 * MIB);
}

static uint64_t ring_of(struct machine m, const char *pair)
{
    struct config *c = config_of((const char *[]){pair, NULL});
    struct memory_plan p = memory_plan_make(&m, c, 1);
    uint32_t dirs = (uint32_t)cfg_list(c, CFG_LOG_DIRS)->count;
    config_free(c);
    return memory_plan_ring_bytes(&p, dirs);
}

static void cache_rings_stay_below_the_threshold_for_dirty_pages(void **state)
{
    const struct machine large = {.memory = 23 * GIB}, tuned = {.memory = 23 * GIB, .dirty_bytes = 48 * MIB};
    assert_int_equal(ring_of(large, NULL), 96 * MIB);
    assert_int_equal(ring_of(tuned, NULL), 32 * MIB);
    assert_int_equal(ring_of(tuned, "log.dirs=/a,/b"), 16 * MIB);
    for (uint64_t limit = 64 * MIB; limit <= 128 * MIB; limit *= 2) {
        const struct machine m = {.memory = 23 * GIB, .dirty_bytes = limit};
        assert_in_range(ring_of(m, NULL) * 3 / 2, limit - MIB, limit);
        assert_in_range(ring_of(m, "log.dirs=/a,/b,/c") * 3 * 3 / 2, limit - MIB, limit);
    }
    assert_int_equal(ring_of((struct machine){.memory = GIB, .dirty_bytes = 1}, NULL), MIB);
    assert_int_equal(ring_of(tuned, "sluice.cache.ring.bytes=67108864"), 64 * MIB);
    assert_int_equal(ring_of(large, "sluice.cache.ring.bytes=1073741824"), 96 * MIB);
    assert_int_equal(ring_of(large, "sluice.cache.ring.bytes=0"), 0);
    for (uint64_t memory = 64 * MIB; memory < 64 * GIB; memory += memory / 7) {
        struct memory_plan p = plan_of(memory, 16, NULL),
                           without = plan_of(memory, 16, "sluice.cache.ring.bytes=0");
        assert_true(p.cache_rings * 3 / 2 <= (memory - p.recent - p.read_cache) / 10);
        assert_true(p.total == without.total && p.recent == without.recent &&
                    p.responses == without.responses);
    }
    struct memory_plan p = plan_of(128 * MIB, 1, "sluice.cache.ring.bytes=67108864");
    assert_true(p.total > p.limit);
}

static void keys_win(void **state)
{
    struct memory_plan p = plan_of(8 * GIB, 4, "sluice.pool.bytes=6442450944");
    assert_int_equal(p.pool, 6 * GIB);
    assert_int_equal(p.recent, 3 * GIB);
    assert_int_equal(p.requests + p.read_cache, 3 * GIB);
    assert_true(p.total <= p.limit); /* the others shrink */
    p = plan_of(128 * MIB, 1, "sluice.pool.bytes=268435456");
    assert_int_equal(p.pool, 256 * MIB);
    assert_true(p.total > p.limit && p.responses >= 4 * MIB && p.compaction >= 2 * MIB);
    p = plan_of(128 * MIB, 1, "log.cleaner.dedupe.buffer.size=134217728");
    assert_int_equal(p.compaction, 128 * MIB);
    assert_true(p.total > p.limit);
    p = plan_of(GIB, 1, "sluice.producer.entries.max=700000");
    assert_true(p.producer_entries == 700000 && p.producers > p.limit / 8 && p.total <= p.limit);
    assert_int_equal(plan_of(8 * GIB, 1, "sluice.writeback.dirty.bytes=65536").dirty, 65536);
}

static void in_force_for_overlays_too(void **state)
{
    struct config *c = config_of((const char *[]){"sluice.memory.plan=mine", NULL});
    assert_int_equal(memory_plan_of(c).limit, 8 * GIB);
    struct memory_plan p =
        memory_plan_make(&(struct machine){.memory = 128 * MIB, .limit = MACHINE_HIGH}, c, 1);
    memory_plan_adopt(c, &p);
    struct config *over = config_overlay(c, NULL, 0, NULL, 0);
    assert_int_equal(memory_plan_of(over).compaction, p.compaction);
    assert_int_equal(cfg_int(over, CFG_SLUICE_POOL_BYTES), p.pool);
    assert_int_equal(cfg_value_from(over, CFG_SLUICE_POOL_BYTES), CFG_FROM_DEFAULT);
    assert_non_null(strstr(cfg_str(over, CFG_SLUICE_MEMORY_PLAN), "limit 128 MiB (memory.high)"));
    assert_null(strstr(cfg_str(over, CFG_SLUICE_MEMORY_PLAN), MEMORY_PLAN_EXCEEDED));
    config_free(over);
    config_free(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(defaults_fit_any_limit),
        cmocka_unit_test(memory_bounds_the_reactors),
        cmocka_unit_test(a_large_machine),
        cmocka_unit_test(roles_follow_the_keys),
        cmocka_unit_test(the_fetch_window_follows_shards_and_memory),
        cmocka_unit_test(keys_win),
        cmocka_unit_test(cache_rings_stay_below_the_threshold_for_dirty_pages),
        cmocka_unit_test(in_force_for_overlays_too),
        cmocka_unit_test(memory_bounds_the_connections_to_the_store),
        cmocka_unit_test(the_schema_registry_takes_its_part_from_the_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
