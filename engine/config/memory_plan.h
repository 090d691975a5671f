/* The memory plan divides the smallest memory limit that applies (machine.h) among everything that grows.
 *
 * It is made once, at startup. Every figure is a ceiling in bytes, taken only when it is used, and is for the whole
 * process unless it says otherwise: a module that runs on each reactor divides it by their number.
 *
 * After the program, its reactors, the indexes and the schema registry, half of the limit is for records, a quarter for responses,
 * an eighth for coordinators and a sixteenth for compaction. Producer entries get what is left, up to an eighth of the limit.
 * Recovery runs before responses and compaction do, and has their memory. A key that is set explicitly wins; the other parts shrink
 * around it, and `total` may then exceed `limit`.
 */
#ifndef SLUICE_ENGINE_CONFIG_MEMORY_PLAN_H
#define SLUICE_ENGINE_CONFIG_MEMORY_PLAN_H

#include "engine/config/config.h"

struct machine;
struct state_budget;

enum { MEMORY_RECV_BUFFER_BYTES = 16384 };

struct memory_plan {
    uint64_t limit;            /* what was divided */
    uint64_t least;            /* the smallest limit that serves this configuration */
    uint64_t total;            /* the sum of the parts, without `recovery` */
    const char *source;        /* of `limit`: machine_limit_name */
    uint32_t reactors_wanted;  /* by sluice.reactors, or by the cores */
    uint32_t reactors;         /* as many of these as memory allows; at least 1 */
    uint32_t shards, nets;     /* the most of them that do storage, and that serve connections (roles.h) */
    uint32_t recv_buffers;     /* of each reactor, MEMORY_RECV_BUFFER_BYTES each; a power of two */
    uint32_t tier_connections; /* sluice.tier.connections, or fewer if that is not set */

    uint64_t program;     /* code, metadata, the state of partitions and connections, the kernel's share */
    uint64_t metadata;    /* the part of `program` for metadata, partitions and segments */
    uint64_t reactor_own; /* rings, receive buffers and stacks */
    uint64_t indexes;     /* offset and time indexes of segments */
    uint64_t pool;     /* sluice.pool.bytes. Unless it is set, the next three may exceed their parts of it */
    uint64_t requests; /* frames that were received: a quarter of the pool */
    uint64_t read_cache;  /* records that were read from disk: a quarter */
    uint64_t recent;      /* recent records: half */
    uint64_t dirty;       /* the part of `recent` that may await write-back; as much again may be deferred */
    uint64_t cache_rings; /* the sizes of all cache rings (write caching); see memory_plan_ring_memory */
    uint64_t tier;        /* records from the remote store; 0 without tiered storage */
    uint64_t spare_requests; /* beside `requests`, while slow senders crowd those */
    uint64_t tier_buffers;   /* of its connections; likewise */
    uint64_t registry;       /* the schema registry's schemas and requests; 0 without its listener */
    uint64_t responses;      /* what handlers build, and responses that are not sent yet */
    uint64_t coordinators;   /* groups, offsets and transactional ids together */
    uint64_t producers;      /* producer entries, with their copies for snapshots and checkpoints */
    uint64_t compaction;     /* the cleaner's maps */
    uint64_t recovery;       /* replay of the journals */
    uint64_t growth;         /* address space that the pools may reserve, to grow for large batches; 0: any */

    /* Where growth ends. Beyond `metadata`, `coordinators` and `producers` it uses what the caches give back. */
    uint64_t state;        /* all that clients can make grow, together (engine/base/state_budget.h) */
    uint64_t metadata_max; /* the cluster's metadata and this node's replicas (engine/meta/capacity.h) */
    uint64_t segments_max; /* a number of closed segments (engine/log/log_limits.h) */
    uint64_t aborted_max;  /* a number of aborted transactions; likewise */

    /* Not bytes, but entries (engine/log/format/producer_budget.h). */
    uint64_t producer_entries; /* sluice.producer.entries.max, or what `producers` holds */
};

SL_EXTERN_C_BEGIN

/* A pure function. `cfg` is finished; `reactors` >= 1. A machine whose memory is not known counts as one of 8 GiB. */
struct memory_plan memory_plan_make(const struct machine *m, const struct config *cfg, uint32_t reactors);

/* Puts `plan` in force for `cfg` and its overlays, and makes plan->pool the default of sluice.pool.bytes, and describes it in
 * sluice.memory.plan. After
 * config_finish, before other threads read `cfg`. A test may change the plan's figures first. */
void memory_plan_adopt(struct config *cfg, const struct memory_plan *plan);

/* Returns the bytes that one fetch may take from one of `shards` storage threads, which serve `dirs` log directories. */
uint32_t memory_plan_fetch_window(const struct memory_plan *plan, uint32_t shards, uint32_t dirs);

/* Returns the size of each of `rings` cache rings; 0: there are none. */
uint64_t memory_plan_ring_bytes(const struct memory_plan *plan, uint32_t rings);
/* What cache rings of so many bytes take while they are in use. It is a part of `recent`, which has it otherwise. */
uint64_t memory_plan_ring_memory(uint64_t bytes);

/* sluice.memory.plan ends so where `total` exceeds `limit`. */
#define MEMORY_PLAN_EXCEEDED "exceeds the limit"

/* The plan in force. Where none was adopted (the simulator, unit tests): that of a machine whose memory is not known.
 * Any thread. */
struct memory_plan memory_plan_of(const struct config *cfg);

/* The budget of plan->state, which lives as long as the configuration that adopted the plan. NULL: none was adopted. Any thread. */
struct state_budget *memory_plan_state(const struct config *cfg);

/* The bytes by which the pools of all shards together may grow for large batches (engine/log/segment/growth.h). Like a large request,
 * that uses the memory that the other parts leave idle. */
uint64_t memory_plan_large_batches(const struct memory_plan *plan);

/* The default limit of sockets, and of the bytes of metrics that clients push. */
uint64_t memory_plan_sockets(const struct memory_plan *plan);
uint64_t memory_plan_client_metrics(const struct memory_plan *plan);

SL_EXTERN_C_END

#endif
