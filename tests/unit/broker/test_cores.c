// The cores of storage threads, with several brokers on one host.
#include "tools/broker/cores.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

static char root[] = "/tmp/sluice-cores-XXXXXX"; // of the mock topology

// Brokers with different values of `space` do not see each other, as in separate containers.
static struct cores claim(const struct placement *p, uint32_t space, int32_t node_id)
{
    uint32_t cpus[REACTOR_MAX];
    char scope[64];
    for (uint32_t i = 0; i < p->reactors; i++)
        cpus[i] = i;
    (void)snprintf(scope, sizeof(scope), "test-cores-%d-%u", getpid(), space);
    return cores_claim(p, cpus, root, scope, "c2x1aWNlLWNvbXBvc2UtMQ", node_id);
}

// As many brokers as there is room for, and one more.
static void fill_host(uint32_t reactors, uint32_t shards, bool containers)
{
    struct placement p;
    struct cores all[REACTOR_MAX];
    bool used[REACTOR_MAX] = {0};
    uint32_t n = reactors / shards;
    placement_make(&p, reactors, shards, reactors);
    for (uint32_t b = 0; b < n; b++) {
        all[b] = containers ? claim(&p, b, (int32_t)b + 1) : claim(&p, 0, 1);
        for (uint32_t i = 0; i < shards; i++) {
            uint32_t core = all[b].cpus[p.shard_reactor[i]];
            assert_false(used[core]);
            used[core] = true;
        }
    }
    struct cores extra = claim(&p, 0, 1);
    assert_true(extra.chosen);
    cores_release(&extra);
    cores_release(&all[n - 1]);
    extra = claim(&p, 0, 1);
    assert_true(containers || extra.cpus[0] == all[n - 1].cpus[0]);
    cores_release(&extra);
    for (uint32_t b = 0; b < n; b++)
        cores_release(&all[b]);
}

static void fill_hosts(bool containers)
{
    for (uint32_t reactors = 1; reactors <= REACTOR_MAX; reactors += 1 + reactors / 8)
        for (uint32_t shards = 1; shards <= reactors; shards *= 2)
            fill_host(reactors, shards, containers);
}

static void nodes_in_containers_differ(void **state)
{
    fill_hosts(true);
}

static void brokers_with_one_id_differ(void **state)
{
    fill_hosts(false);
}

static void in_root(const char *script)
{
    char command[512];
    (void)snprintf(command, sizeof(command), "cd %s && %s", root, script);
    assert_int_equal(system(command), 0);
}

// `cores` has a letter for each CPU, which names its physical core.
static void mock_topology(const char *cores)
{
    char path[256];
    (void)snprintf(path, sizeof(path), "mkdir -p $(seq -f sys/devices/system/cpu/cpu%%g/topology 0 %zu)",
                   strlen(cores));
    in_root(path);
    for (size_t cpu = 0; cores[cpu]; cpu++) {
        (void)snprintf(path, sizeof(path), "%s/sys/devices/system/cpu/cpu%zu/topology/thread_siblings_list",
                       root, cpu);
        FILE *f = fopen(path, "we");
        assert_non_null(f);
        for (const char *at = strchr(cores, cores[cpu]); at;) {
            (void)fprintf(f, "%td", at - cores);
            at = strchr(at + 1, cores[cpu]);
            (void)fputc(at ? ',' : '\n', f);
        }
        assert_int_equal(fclose(f), 0);
    }
}

// Returns the physical cores of the storage threads, as bits.
static uint32_t storage_cores(const char *cores, uint32_t shards, int32_t node_id)
{
    struct placement p;
    uint32_t n = (uint32_t)strlen(cores), cpus = 0, physical = 0;
    placement_make(&p, n, shards, n);
    struct cores c = claim(&p, 0, node_id);
    cores_release(&c);
    for (uint32_t i = 0; i < n; i++)
        cpus |= 1U << c.cpus[i];
    assert_int_equal(cpus, (1U << n) - 1);
    for (uint32_t i = 0; i < shards; i++)
        physical |= 1U << (cores[c.cpus[p.shard_reactor[i]]] - 'a');
    return physical;
}

static void storage_threads_share_no_physical_core(void **state)
{
    // Adjacent and distant siblings; four threads on a core; cores of two kinds; a cpuset that cuts through cores.
    static const char *const machines[] = {"aabbccddeeffgghh", "abcdefghabcdefgh", "aaaabbbbccccdddd",
                                           "aabbccddefghijkl", "abbccddeef",       "aaaabcde"};
    for (size_t i = 0; i < SL_ARRAY_LEN(machines); i++) {
        uint32_t n = (uint32_t)strlen(machines[i]), cores = (uint32_t)(machines[i][n - 1] - 'a') + 1;
        mock_topology(machines[i]);
        for (uint32_t shards = 1; shards <= n; shards++)
            for (int32_t node = 0; node < (int32_t)n; node++)
                assert_int_equal(__builtin_popcount(storage_cores(machines[i], shards, node)),
                                 SL_MIN(shards, cores));
    }
    mock_topology(machines[0]);
    for (int32_t node = 0; node < 8; node++)
        assert_int_equal(storage_cores(machines[0], 4, node) & storage_cores(machines[0], 4, node + 1), 0);
}

static int make_root(void **state)
{
    return mkdtemp(root) ? 0 : -1;
}

static int remove_root(void **state)
{
    in_root("rm -rf sys");
    return remove(root);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nodes_in_containers_differ),
                                       cmocka_unit_test(brokers_with_one_id_differ),
                                       cmocka_unit_test(storage_threads_share_no_physical_core)};
    return cmocka_run_group_tests(tests, make_root, remove_root);
}
