// The cores of storage threads, with several brokers on one host.
#include "tools/broker/cores.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include <cmocka.h>

// Brokers with different values of `space` do not see each other, as in separate containers.
static struct cores claim(const struct placement *p, uint32_t space, int32_t node_id)
{
    uint32_t cpus[REACTOR_MAX];
    char scope[64];
    for (uint32_t i = 0; i < p->reactors; i++)
        cpus[i] = 2 * i;
    (void)snprintf(scope, sizeof(scope), "test-cores-%d-%u", getpid(), space);
    return cores_claim(p, cpus, scope, "c2x1aWNlLWNvbXBvc2UtMQ", node_id);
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
            uint32_t core = (all[b].first + p.shard_reactor[i]) % reactors;
            assert_false(used[core]);
            used[core] = true;
        }
    }
    struct cores extra = claim(&p, 0, 1);
    assert_true(extra.first < reactors);
    cores_release(&extra);
    cores_release(&all[n - 1]);
    extra = claim(&p, 0, 1);
    assert_true(containers || extra.first == all[n - 1].first);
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(nodes_in_containers_differ),
                                       cmocka_unit_test(brokers_with_one_id_differ)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
