// See cores.h.
#include "tools/broker/cores.h"

#include <errno.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "engine/base/crc32c.h"
#include "engine/base/machine.h"
#include "engine/base/path_sizes.h"
#include "tools/broker/broker_private.h"

// False only if another process has it: where sockets are refused, the ids alone decide.
static bool claim_core(struct cores *c, const char *scope, uint32_t cpu)
{
    struct sockaddr_un a = {.sun_family = AF_UNIX};
    int n = snprintf(a.sun_path + 1, sizeof(a.sun_path) - 1, "%.64s/storage-core/%u", scope, cpu);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return true;
    c->names[c->names_n++] = fd;
    socklen_t bytes = (socklen_t)(offsetof(struct sockaddr_un, sun_path) + 1 + (size_t)n);
    return bind(fd, (const struct sockaddr *)&a, bytes) == 0 || errno != EADDRINUSE;
}

void cores_release(struct cores *c)
{
    while (c->names_n)
        close(c->names[--c->names_n]);
}

struct cpu {
    uint32_t number;
    uint32_t core;    // the lowest CPU of its physical core
    uint32_t sibling; // how many of the process's CPUs come before it on that core
};

// Where the kernel does not say, each CPU counts as a core.
static uint32_t core_of(const char *root, uint32_t cpu)
{
    char path[SL_PATH_BYTES], list[32], *end = list;
    (void)snprintf(path, sizeof(path), "%s/sys/devices/system/cpu/cpu%u/topology/thread_siblings_list", root,
                   cpu);
    FILE *f = fopen(path, "re");
    if (!f)
        return cpu;
    unsigned long lowest = fgets(list, sizeof(list), f) ? strtoul(list, &end, 10) : 0;
    (void)fclose(f);
    return end == list ? cpu : (uint32_t)lowest;
}

// One CPU of each core, then the second of each, and so on.
static void order_cpus(const uint32_t *cpus, uint32_t n, const char *root, struct cpu *order)
{
    for (uint32_t i = 0; i < n; i++) {
        struct cpu c = {.number = cpus[i], .core = core_of(root, cpus[i])};
        uint32_t at = i;
        for (uint32_t k = 0; k < i; k++)
            c.sibling += order[k].core == c.core;
        for (; at && order[at - 1].sibling > c.sibling; at--)
            order[at] = order[at - 1];
        order[at] = c;
    }
}

static bool share_a_core(const struct cpu *cpus, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        for (uint32_t k = 0; k < i; k++)
            if (cpus[i].core == cpus[k].core)
                return true;
    return false;
}

static bool claim_all(struct cores *c, const struct placement *p, const char *scope)
{
    for (uint32_t i = 0; i < p->shards; i++)
        if (!claim_core(c, scope, c->cpus[p->shard_reactor[i]])) {
            cores_release(c);
            return false;
        }
    return true;
}

struct cores cores_claim(const struct placement *p, const uint32_t *cpus, const char *root, const char *scope,
                         const char *cluster_id, int32_t node_id)
{
    struct cpu order[REACTOR_MAX] = {0};
    order_cpus(cpus, p->reactors, root, order);
    // Where the storage threads may begin in that order. At 0 they have as many cores as there can be.
    uint32_t starts[REACTOR_MAX] = {0}, choices = 1;
    for (uint32_t at = p->shards; at + p->shards <= p->reactors; at += p->shards)
        if (!share_a_core(order + at, p->shards) || share_a_core(order, p->shards))
            starts[choices++] = at;
    uint64_t preferred = (uint64_t)crc32c(0, cluster_id, strlen(cluster_id)) + (uint32_t)node_id;
    struct cores c = {.chosen = true};
    for (uint32_t i = 0; i <= choices; i++) { // the last is the preferred one again
        uint32_t start = starts[(preferred + i) % choices];
        for (uint32_t k = 0; k < p->reactors; k++)
            c.cpus[(p->shard_reactor[0] + k) % p->reactors] = order[(start + k) % p->reactors].number;
        if (claim_all(&c, p, scope))
            break;
    }
    return c;
}

struct cores cores_choose(struct broker *b)
{
    uint32_t cpus[REACTOR_MAX] = {0}, n = 0;
    size_t size = 0;
    cpu_set_t *set = machine_affinity(&size);
    for (uint32_t cpu = 0; set && cpu < size * 8 && n < b->reactors; cpu++)
        if (CPU_ISSET_S(cpu, size, set))
            cpus[n++] = cpu;
    CPU_FREE(set);
    if (n < b->reactors) {
        sl_log(SL_WARN, "broker", "reactors are not pinned: too few CPUs are known cpus=%u", n);
        return (struct cores){0};
    }
    struct store_identity id = {0};
    (void)store_get_identity(b->dirs[b->meta_dir].store, &id);
    struct cores c = cores_claim(&b->placement, cpus, "", "sluice", id.cluster_id, id.node_id);
    sl_log(SL_INFO, "broker", "reactors are pinned to cores storage_threads=%u first_storage_cpu=%u",
           b->placement.shards, c.cpus[b->placement.shard_reactor[0]]);
    return c;
}
