// See cores.h.
#include "tools/broker/cores.h"

#include <errno.h>
#include <sched.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "engine/base/crc32c.h"
#include "engine/base/machine.h"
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

static bool claim_all(struct cores *c, const struct placement *p, const uint32_t *cpus, const char *scope)
{
    for (uint32_t i = 0; i < p->shards; i++)
        if (!claim_core(c, scope, cpus[(c->first + p->shard_reactor[i]) % p->reactors])) {
            cores_release(c);
            return false;
        }
    return true;
}

struct cores cores_claim(const struct placement *p, const uint32_t *cpus, const char *scope,
                         const char *cluster_id, int32_t node_id)
{
    uint32_t choices = p->reactors / p->shards;
    uint64_t preferred = (uint64_t)crc32c(0, cluster_id, strlen(cluster_id)) + (uint32_t)node_id;
    struct cores c = {0};
    for (uint32_t i = 0; i <= choices; i++) { // the last is the preferred one again
        c.first = (uint32_t)((preferred + i) % choices) * p->shards;
        if (claim_all(&c, p, cpus, scope))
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
    if (n < b->reactors)
        return (struct cores){0};
    struct store_identity id = {0};
    (void)store_get_identity(b->dirs[b->meta_dir].store, &id);
    struct cores c = cores_claim(&b->placement, cpus, "sluice", id.cluster_id, id.node_id);
    sl_log(SL_INFO, "broker", "reactors are pinned to cores storage_threads=%u first_storage_cpu=%u",
           b->placement.shards, cpus[(c.first + b->placement.shard_reactor[0]) % n]);
    return c;
}
