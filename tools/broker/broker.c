#include "tools/broker/broker_private.h"

#include "engine/config/roles.h"
#include "engine/io/offload.h"
#include "engine/shard/health/fragile_topics.h"

#include <errno.h>
#include <stdlib.h>

enum { RING_SLOTS = 1024 };

struct broker *broker_create(const struct config *cfg, uint32_t n, struct io *const *ios,
                             struct metrics *metrics)
{
    return broker_create_with_rings(cfg, n, ios, metrics, 0);
}

struct broker *broker_create_with_rings(const struct config *cfg, uint32_t n, struct io *const *ios,
                                        struct metrics *metrics, uint32_t ring_slots)
{
    struct broker *b = calloc(1, sizeof(*b));
    if (!b)
        return NULL;
    b->cfg = cfg;
    b->reactors = n;
    b->metrics = metrics;
    uint32_t shards = roles_shards_max(cfg, n); // the boot may lower it
    placement_make(&b->placement, n, shards, roles_nets(cfg, n, shards));
    b->group = reactor_group_create(n, ios, ring_slots ? ring_slots : RING_SLOTS, metrics);
    if (!b->group) {
        free(b);
        return NULL;
    }
    health_init(&b->health, b->group, cfg_int(cfg, CFG_BROKER_SESSION_TIMEOUT_MS));
    reactor_group_set_stall(b->group, (uint32_t)cfg_int(cfg, CFG_SLUICE_STALL_WARN_MS));
    return b;
}

void broker_set_tls_borrowers(struct broker *b, const struct tls_borrower *list)
{
    b->tls_borrowers = list;
}

void broker_set_endpoint(struct broker *b, struct endpoint *e)
{
    b->endpoint = e;
}

void broker_set_prefault(struct broker *b, struct prefault *f)
{
    b->prefault = f;
}

int broker_start_cleaner_threads(struct broker *b)
{
    b->cleaner_threads = offload_create("sluice-cleaner", 1);
    return b->cleaner_threads ? 0 : -errno;
}

struct reactor_group *broker_group(struct broker *b)
{
    return b->group;
}

int broker_boot(struct broker *b)
{
    return fiber_spawn(reactor_group_get(b->group, 0), boot_fiber, b, 512 << 10) ? 0 : -ENOMEM;
}

const bool *broker_booted(const struct broker *b)
{
    return &b->booted;
}

int broker_error(const struct broker *b, const char **text)
{
    int failed = b->failed;
    if (text)
        *text = b->text;
    return b->rc ? b->rc : failed;
}

struct meta *broker_meta(const struct broker *b)
{
    return b->meta;
}

bool broker_serving(const struct broker *b)
{
    return b->listening == b->placement.nets;
}

int broker_finish(struct broker *b)
{
    return fiber_spawn(reactor_group_get(b->group, 0), finish_fiber, b, 512 << 10) ? 0 : -ENOMEM;
}

const bool *broker_finished(const struct broker *b)
{
    return &b->finished;
}

void broker_destroy(struct broker *b)
{
    offload_destroy(b->cleaner_threads); // a job uses its shard's memory
    for (uint32_t i = 0; i < REACTOR_MAX; i++)
        if (b->nets[i])
            net_destroy(b->nets[i]);
    for (uint32_t i = 0; i < REACTOR_MAX; i++)
        coord_destroy(b->coords[i]);
    repl_destroy(b->repl);
    net_limits_destroy(b->limits);
    sasl_realms_free(b->realms);
    login_failures_destroy(b->failures);
    tls_listeners_free(b->tls);
    if (b->meta)
        meta_destroy(b->meta);
    dirs_destroy(b);
    tier_host_destroy(b);
    reactor_group_destroy(b->group);
    peer_security_free(&b->security);
    fragile_topics_expire(&b->health, UINT64_MAX);
    free(b);
}
