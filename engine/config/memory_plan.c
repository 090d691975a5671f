#include "engine/config/memory_plan.h"

#include "engine/config/config_private.h"
#include "engine/config/config_tier.h"
#include "engine/config/roles.h"
#include "engine/base/machine.h"
#include "engine/base/must.h"
#include "engine/base/state_budget.h"

#include <inttypes.h>
#include <string.h>

#define KIB (UINT64_C(1) << 10)
#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)

static const uint64_t UNKNOWN_MEMORY = 8 * GIB;
static const uint64_t PROGRAM = 10 * MIB;    /* and, with the indexes, an eighth of the limit */
static const uint64_t REACTOR = 3 * MIB / 2; /* io_uring's rings, stacks, the allocator's caches */
static const uint64_t RING = 64 * KIB;       /* messages from one reactor to another */
static const uint64_t POOL_LEAST = 8 * MIB, POOL_MOST = 256 * MIB;
/* Pools grow by slabs of 2 MiB, and a batch of the default size takes one. With two of each kind, work goes on meanwhile. */
static const uint64_t REQUESTS_LEAST = 4 * MIB, SHARD_LEAST = 8 * MIB;
/* Where the limit allows: of each network thread, and of each shard. */
static const uint64_t REQUESTS_WANTED = 32 * MIB, READ_CACHE_WANTED = 16 * MIB;
static const uint64_t DIRTY_MOST = 512 * MIB, RESPONSES_MOST = 2 * GIB;
/* A response's size over the round trip limits the rate of a distant reader. All shards together, and the least of one. */
static const uint64_t FETCH_WINDOWS = 64 * MIB, FETCH_WINDOW_LEAST = 4 * MIB;
/* Of each. The least holds against a threshold for dirty pages that no ring could stay below. */
static const uint64_t CACHE_RING_LEAST = MIB, CACHE_RING_MOST = 96 * MIB;
/* In eighths of its size a cache ring takes its file, half of the next one while that drains, and its buffers. */
enum { CACHE_RING_PAGES = 12, CACHE_RING_MEMORY = CACHE_RING_PAGES + 1 };
enum { RECV_BUFFERS_LEAST = 32, RECV_BUFFERS_MOST = 256 };

static bool is_set(const struct config *cfg, enum cfg_key key)
{
    return cfg_value_from(cfg, key) != CFG_FROM_DEFAULT;
}

static uint64_t bytes_of(const struct config *cfg, enum cfg_key key)
{
    return (uint64_t)SL_MAX(cfg_int(cfg, key), 0);
}

static uint64_t less(uint64_t a, uint64_t b)
{
    return a > b ? a - b : 0;
}

/* Sets what `n` reactors cost whatever they do, and returns what is left of the limit. */
static uint64_t plan_fixed(struct memory_plan *p, const struct config *cfg, uint32_t n)
{
    p->reactors = n;
    p->shards = roles_shards_max(cfg, n);
    p->nets = roles_nets(cfg, n, roles_shards(cfg, n, 0));
    p->recv_buffers = RECV_BUFFERS_MOST;
    while (p->recv_buffers > RECV_BUFFERS_LEAST &&
           (uint64_t)n * p->recv_buffers * MEMORY_RECV_BUFFER_BYTES > p->limit / 32)
        p->recv_buffers /= 2;
    uint64_t indexes = bytes_of(cfg, CFG_SLUICE_INDEX_CACHE_BYTES);
    p->indexes = indexes ? indexes : p->limit / 32;
    p->metadata = p->limit / 8 - p->limit / 32;
    p->program = PROGRAM + p->metadata;
    p->reactor_own = n * (REACTOR + (uint64_t)p->recv_buffers * MEMORY_RECV_BUFFER_BYTES + n * RING);
    return less(p->limit, p->program + p->indexes + p->reactor_own);
}

/* Each log directory has a shard on each storage thread. */
static uint64_t shards_of_reactor(const struct config *cfg)
{
    return cfg_is_broker(cfg) ? cfg_list(cfg, CFG_LOG_DIRS)->count : 0;
}

static uint64_t pool_of_reactor(const struct config *cfg)
{
    return REQUESTS_LEAST + SHARD_LEAST * shards_of_reactor(cfg);
}

/* Requests get a fixed part of the records' memory, so a network thread needs as much of it as a reactor with one shard. */
static uint64_t pool_of_roles(const struct memory_plan *p, const struct config *cfg)
{
    uint64_t net = SL_MIN(pool_of_reactor(cfg), REQUESTS_LEAST + SHARD_LEAST);
    return SL_MAX(p->nets * net, p->shards * pool_of_reactor(cfg));
}

/* With one slab for each pool of a shard, and as much again for everything else. */
static uint64_t least_limit(const struct config *cfg)
{
    uint64_t need = SL_MAX(pool_of_reactor(cfg), 2 * POOL_LEAST - MIB);
    struct memory_plan p = {.limit = PROGRAM};
    while (plan_fixed(&p, cfg, 1) < need)
        p.limit += MIB;
    return p.limit;
}

/* libcurl's two buffers, and a quarter of an upload's three MiB. */
#define TIER_CONNECTION (1280 * KIB)

/* Raises the parts of the pool to what this machine can use, within `share`. */
static void plan_beyond_pool(struct memory_plan *p, const struct config *cfg, uint64_t share)
{
    uint64_t quarter = SL_ALIGN_DOWN(share / 4, MIB);
    uint64_t cache = SL_MAX(p->limit / 16, p->shards * shards_of_reactor(cfg) * READ_CACHE_WANTED);
    p->requests = SL_MAX(p->requests, SL_MIN(quarter, p->nets * REQUESTS_WANTED));
    p->read_cache = SL_MAX(p->read_cache, SL_MIN(quarter, cache));
    uint64_t left = SL_ALIGN_DOWN(less(share, p->requests + p->read_cache), MIB);
    p->recent = SL_MAX(p->recent, SL_MIN(p->limit / 4, left));
}

/* Returns what the records take in all. */
static uint64_t plan_records(struct memory_plan *p, const struct config *cfg, uint64_t share)
{
    bool set = is_set(cfg, CFG_SLUICE_POOL_BYTES);
    p->pool = set ? bytes_of(cfg, CFG_SLUICE_POOL_BYTES)
                  : SL_MIN(SL_MAX(SL_ALIGN_DOWN(share, MIB), POOL_LEAST), POOL_MOST);
    p->tier_connections = (uint32_t)cfg_int(cfg, CFG_SLUICE_TIER_CONNECTIONS);
    if (cfg_tiers(cfg)) {
        uint64_t asked = bytes_of(cfg, CFG_SLUICE_TIER_MEMORY_BYTES);
        p->tier = asked ? asked : SL_MIN(p->pool / 2, share / 4);
        if (!is_set(cfg, CFG_SLUICE_TIER_CONNECTIONS))
            p->tier_connections = (uint32_t)SL_MIN(SL_MAX(share / 8 / TIER_CONNECTION, UINT64_C(4)),
                                                   (uint64_t)p->tier_connections);
        p->tier_buffers = p->tier_connections * TIER_CONNECTION;
        share = less(share, p->tier + p->tier_buffers);
        p->pool = set ? p->pool : SL_MIN(p->pool, SL_MAX(SL_ALIGN_DOWN(share, MIB), POOL_LEAST));
    }
    p->recent = p->pool / 2;
    p->requests = p->read_cache = p->pool / 4;
    if (!set)
        plan_beyond_pool(p, cfg, share);
    p->dirty = SL_MIN(p->recent / 4, is_set(cfg, CFG_SLUICE_WRITEBACK_DIRTY_BYTES)
                                         ? bytes_of(cfg, CFG_SLUICE_WRITEBACK_DIRTY_BYTES)
                                         : DIRTY_MOST);
    return p->requests + p->read_cache + p->recent + p->tier + p->tier_buffers;
}

/* Rings take memory only while topics use them, and the caches give it back then. Returns what a key takes beyond that. */
static uint64_t plan_cache_rings(struct memory_plan *p, const struct machine *m, const struct config *cfg,
                                 uint64_t records)
{
    uint64_t rings = p->shards * shards_of_reactor(cfg), share = p->recent / 4;
    uint64_t threshold = machine_dirty_threshold(m, p->program + p->indexes + p->reactor_own + records);
    uint64_t unwritten = SL_MAX(threshold / CACHE_RING_PAGES * 8, rings * CACHE_RING_LEAST);
    int64_t asked = cfg_int(cfg, CFG_SLUICE_CACHE_RING_BYTES);
    uint64_t bytes = asked >= 0 ? (uint64_t)asked : SL_MIN(unwritten, share / CACHE_RING_MEMORY * 8);
    p->cache_rings = SL_MIN(bytes, rings * CACHE_RING_MOST);
    return less(memory_plan_ring_memory(p->cache_rings), share);
}

uint64_t memory_plan_ring_memory(uint64_t bytes)
{
    return bytes / 8 * CACHE_RING_MEMORY;
}

uint64_t memory_plan_ring_bytes(const struct memory_plan *plan, uint32_t rings)
{
    return SL_MIN(plan->cache_rings / rings, CACHE_RING_MOST);
}

static uint64_t plan_registry(const struct config *cfg, uint64_t rest)
{
    uint64_t asked = bytes_of(cfg, CFG_SLUICE_REGISTRY_MEMORY_BYTES);
    if (!*cfg_str(cfg, CFG_SLUICE_REGISTRY_LISTENER))
        return 0;
    return is_set(cfg, CFG_SLUICE_REGISTRY_MEMORY_BYTES) ? asked : SL_MIN(asked, SL_MAX(rest / 8, MIB));
}

/* A start holds these beside the recovery, while the memory for records is still unused. */
static void plan_limits(struct memory_plan *p)
{
    static const uint64_t METADATA_MOST = 4 * GIB; /* its snapshot stays below the quorum's limit of 1 GiB */
    uint64_t left = less(p->limit, PROGRAM + p->reactor_own + p->registry);
    p->metadata_max = SL_MIN(SL_MAX(left / 5 * 2, MIB), METADATA_MOST);
    p->segments_max = p->limit / 16 / STATE_SEGMENT_BYTES;
    p->aborted_max = p->limit / 32 / STATE_ABORTED_BYTES;
    /* A little over half, so that metadata reaches its limit beside the others' reserves. */
    p->state = SL_MAX(left / 32 * 17, 2 * MIB);
}

/* Of `left` bytes. It has at least p->producers already. */
static void plan_producers(struct memory_plan *p, const struct config *cfg, uint64_t left)
{
    uint64_t asked = bytes_of(cfg, CFG_SLUICE_PRODUCER_ENTRIES_MAX);
    if (!asked)
        p->producers = SL_MAX(p->producers, SL_MIN(left, p->limit / 8));
    p->producer_entries =
        asked ? asked : SL_MIN(SL_MAX(p->producers / STATE_PRODUCER_BYTES, UINT64_C(1)), (uint64_t)INT32_MAX);
}

struct memory_plan memory_plan_make(const struct machine *m, const struct config *cfg, uint32_t reactors)
{
    struct memory_plan p = {.limit = m->memory ? m->memory : UNKNOWN_MEMORY,
                            .least = least_limit(cfg),
                            .source = m->memory ? machine_limit_name(m->limit) : "assumed",
                            .growth = m->addresses,
                            .reactors_wanted = reactors};
    uint64_t rest = plan_fixed(&p, cfg, reactors);
    while (p.reactors > 1 && pool_of_roles(&p, cfg) > rest / 2)
        rest = plan_fixed(&p, cfg, p.reactors - 1);
    p.registry = plan_registry(cfg, rest);
    plan_limits(&p);
    rest = less(rest, p.registry);
    uint64_t records = plan_records(&p, cfg, rest / 2);
    records += plan_cache_rings(&p, m, cfg, records);
    uint64_t map = bytes_of(cfg, CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE);

    /* What keys take beyond their share comes out of the others', down to a quarter of those. */
    uint64_t others = SL_MIN(less(rest, records), rest / 2), floor = SL_MAX(rest / 32, MIB);
    p.compaction =
        is_set(cfg, CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE) ? map : SL_MIN(map, SL_MAX(others / 8, floor));
    uint64_t entries = bytes_of(cfg, CFG_SLUICE_PRODUCER_ENTRIES_MAX);
    p.producers = entries ? entries * STATE_PRODUCER_BYTES : rest / 64;
    p.coordinators = SL_MAX(SL_MIN(others / 4, less(rest, records + p.compaction + p.producers) / 3), floor);
    p.responses = SL_MIN(2 * p.coordinators, RESPONSES_MOST);
    plan_producers(&p, cfg, less(rest, records + p.compaction + p.coordinators + p.responses));
    p.recovery =
        SL_MAX(SL_MIN(3 * p.coordinators, less(rest, records + p.coordinators + p.producers)), p.responses);
    p.total = p.program + p.indexes + p.reactor_own + p.registry + records + p.responses + p.coordinators +
              p.producers + p.compaction;
    if (!is_set(cfg, CFG_SLUICE_POOL_BYTES))
        p.spare_requests = SL_ALIGN_DOWN(SL_MIN(less(p.limit, p.total), p.limit / 32), MIB);
    p.total += p.spare_requests;
    return p;
}

/* Two responses together pin no more than the quarter of a shard's memory from which pins count as scarce. */
uint32_t memory_plan_fetch_window(const struct memory_plan *plan, uint32_t shards, uint32_t dirs)
{
    uint64_t all = SL_MIN(SL_MIN(plan->recent, plan->read_cache) / dirs / 8, FETCH_WINDOWS);
    return (uint32_t)SL_MAX(all / shards, FETCH_WINDOW_LEAST);
}

static void set_default(struct config *cfg, enum cfg_key key, const char *text, uint64_t number)
{
    struct cfg_value *v = &cfg->values[key];
    config_value_clear(v);
    *v = (struct cfg_value){
        .text = config_strndup(text, strlen(text)), .number = (int64_t)number, .from = CFG_FROM_DEFAULT};
}

static unsigned long long mib(uint64_t bytes)
{
    return (bytes + MIB / 2) / MIB;
}

static void describe(const struct memory_plan *p, char *text, size_t cap)
{
    char tier[64] = "", registry[48] = "";
    if (p->registry)
        snprintf(registry, sizeof(registry), "schema registry %llu, ", mib(p->registry));
    if (p->tier_buffers)
        snprintf(tier, sizeof(tier), "tiered storage %llu (%u connections), ", mib(p->tier + p->tier_buffers),
                 p->tier_connections);
    snprintf(
        text, cap,
        "limit %llu MiB (%s): program %llu, reactors %llu (%u of %u), requests %llu, read cache %llu, "
        "recent records %llu (cache rings %llu), indexes %llu, "
        "%s%sresponses %llu, coordinators %llu, producers %llu, compaction %llu; recovery %llu at startup; "
        "total %llu%s",
        mib(p->limit), p->source, mib(p->program), mib(p->reactor_own), p->reactors, p->reactors_wanted,
        mib(p->requests + p->spare_requests), mib(p->read_cache), mib(p->recent),
        mib(memory_plan_ring_memory(p->cache_rings)), mib(p->indexes), tier, registry, mib(p->responses),
        mib(p->coordinators), mib(p->producers), mib(p->compaction), mib(p->recovery), mib(p->total),
        p->total > p->limit ? " " MEMORY_PLAN_EXCEEDED : "");
}

uint64_t memory_plan_large_batches(const struct memory_plan *plan)
{
    return plan->limit / 8;
}

uint64_t memory_plan_sockets(const struct memory_plan *plan)
{
    return plan->limit / (64 * KIB);
}

uint64_t memory_plan_client_metrics(const struct memory_plan *plan)
{
    return SL_MAX(plan->pool / 16, plan->limit / 64);
}

/* Keys can make a part of any size, so each counts only up to the most that it has by default. */
static void init_state(struct state_budget *b, const struct memory_plan *p)
{
    const uint64_t defaults[STATE_KINDS] = {
        [STATE_METADATA] = p->metadata_max,
        [STATE_GROUPS] = p->coordinators,
        [STATE_TRANSACTIONAL_IDS] = p->coordinators / 3,
        [STATE_PRODUCERS] = SL_MIN(p->producers, p->limit / 8),
        [STATE_ABORTED] = p->aborted_max * STATE_ABORTED_BYTES,
        [STATE_SHARE_PARTITIONS] = p->limit / 16,
        [STATE_QUOTA_ENTITIES] = p->limit / 32,
        [STATE_CLIENT_METRICS] = SL_MIN(memory_plan_client_metrics(p), p->limit / 32),
        [STATE_SEGMENTS] = 2 * p->segments_max * STATE_SEGMENT_BYTES,
        [STATE_CONNECTIONS] = memory_plan_sockets(p) * STATE_CONNECTION_BYTES,
    };
    state_budget_init(b, p->state, defaults);
}

void memory_plan_adopt(struct config *cfg, const struct memory_plan *plan)
{
    char text[640];
    SL_ASSERT(cfg->finished && !cfg->below);
    cfg->memory_plan = *plan;
    if (!cfg->state)
        cfg->state = must_calloc(1, sizeof(*cfg->state));
    init_state(cfg->state, plan);
    snprintf(text, sizeof(text), "%" PRIu64, plan->pool);
    if (!is_set(cfg, CFG_SLUICE_POOL_BYTES))
        set_default(cfg, CFG_SLUICE_POOL_BYTES, text, plan->pool);
    describe(plan, text, sizeof(text));
    set_default(cfg, CFG_SLUICE_MEMORY_PLAN, text, 0);
}

struct memory_plan memory_plan_of(const struct config *cfg)
{
    const struct config *base = cfg->below ? cfg->below : cfg;
    if (base->memory_plan.limit)
        return base->memory_plan;
    return memory_plan_make(&(struct machine){0}, base,
                            (uint32_t)SL_MAX(cfg_int(base, CFG_SLUICE_REACTORS), 1));
}

struct state_budget *memory_plan_state(const struct config *cfg)
{
    return (cfg->below ? cfg->below : cfg)->state;
}
