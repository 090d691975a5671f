// Boot, in one fiber on reactor 0 before the other reactors run: see store.h for the order and why.
#include "tools/broker/broker_private.h"
#include "engine/io/expiry_clock.h"
#include "tools/broker/notify.h"

#include "engine/base/cache_budget.h"
#include "engine/base/canary.h"
#include "engine/base/err.h"
#include "engine/config/config_env.h"
#include "engine/config/memory_plan.h"
#include "engine/shard/produce/producer_limit.h"
#include "engine/io/offload.h"
#include "engine/io/shortage.h"
#include "engine/io/space.h"
#include "engine/meta/tier/keeper.h"

#include <errno.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { JOURNAL_PART = 8 }; // of a volume, one in so many
enum { WRITEBACK_GAP_MS = 20 };
enum { TIER_READS = 4096 }; // a fiber takes two of the 65,530 mappings that a process may have

// Where no size is configured, the journals of a volume take an eighth of it at most; but a file holds a largest batch.
static uint64_t journal_file_bytes(const struct broker *b, uint64_t least)
{
    uint64_t bytes = (uint64_t)cfg_int(b->cfg, CFG_SLUICE_JOURNAL_FILE_BYTES), total, usable;
    uint64_t files = (uint64_t)cfg_int(b->cfg, CFG_SLUICE_JOURNAL_FILES) * b->placement.shards;
    if (cfg_value_from(b->cfg, CFG_SLUICE_JOURNAL_FILE_BYTES) != CFG_FROM_DEFAULT)
        return bytes;
    least = SL_MIN(least, bytes); // files grow when a larger batch really comes
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (!io_space(b->dirs[i].path, &total, &usable) && total / JOURNAL_PART / files < bytes)
            bytes = SL_MAX(SL_ALIGN_DOWN(total / JOURNAL_PART / files, (uint64_t)IO_BLOCK), least);
    return bytes;
}

static bool is_default(const struct config *c, enum cfg_key key)
{
    return cfg_value_from(c, key) == CFG_FROM_DEFAULT;
}

// The files that are added on demand stay within the same part of the volume.
static uint64_t journal_bytes_most(const struct broker *b)
{
    uint64_t most = UINT64_MAX, total, usable;
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (!io_space(b->dirs[i].path, &total, &usable))
            most = SL_MIN(most, total / JOURNAL_PART / b->placement.shards);
    return is_default(b->cfg, CFG_SLUICE_JOURNAL_FILES) ? most : 0;
}

static struct journal_config journal_settings(const struct broker *b)
{
    const struct config *c = b->cfg;
    int64_t interval = cfg_int(c, CFG_SLUICE_COMMIT_INTERVAL_US);
    struct journal_config j = {.files = (uint32_t)cfg_int(c, CFG_SLUICE_JOURNAL_FILES),
                               .slots = (uint32_t)cfg_int(c, CFG_SLUICE_JOURNAL_SLOTS),
                               .interval_us = interval < 0 ? JOURNAL_INTERVAL_US : (uint32_t)interval,
                               .max_group = (uint32_t)cfg_int(c, CFG_SLUICE_COMMIT_MAX_BYTES),
                               .clustered = cfg_clustered(c),
                               .large_group = 256 << 10};
    // A small first file keeps the start short; the others are zero-filled in the background. It must hold a largest batch.
    uint64_t largest = SL_MIN((uint64_t)cfg_int(c, CFG_MESSAGE_MAX_BYTES), journal_most_bytes());
    uint64_t first = SL_ALIGN_UP(largest * 2 + (4u << 20), (uint64_t)4096);
    j.file_bytes = journal_file_bytes(b, first);
    j.first_file_bytes = SL_MIN(first, j.file_bytes);
    j.bytes_most = journal_bytes_most(b);
    return j;
}

// Direct writes of a shard at a time. Each spends half of its time waiting for the file system's journal, with no bytes to move.
enum { DIRECT_FLYING = 64 };

// The cleaner's keys are the cluster's to change (kafka-configs), too: what is set in the metadata holds after a start as well.
static void cleaner_settings(struct broker *b, const struct config *c, struct shard_config *sc)
{
    uint64_t maps = cfg_value_from(c, CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE) == CFG_FROM_DEFAULT
                        ? memory_plan_of(c).compaction
                        : (uint64_t)SL_MAX(cfg_int(c, CFG_LOG_CLEANER_DEDUPE_BUFFER_SIZE), 0);
    sc->cleaner_backoff_ms =
        cfg_bool(c, CFG_LOG_CLEANER_ENABLE) ? SL_MAX(cfg_int(c, CFG_LOG_CLEANER_BACKOFF_MS), 1) : 0;
    sc->compactor =
        (struct compactor_config){.map_bytes = maps,
                                  .budget = &b->cleaner_budget,
                                  .batch_bytes = memory_plan_of(c).limit / 4,
                                  .load_factor = cfg_double(c, CFG_LOG_CLEANER_IO_BUFFER_LOAD_FACTOR),
                                  .bytes_per_second = cfg_double(c, CFG_LOG_CLEANER_IO_MAX_BYTES_PER_SECOND)};
}

static void cleaner_now(void *arg, struct reactor *r, struct shard_config *sc)
{
    struct broker *b = arg;
    const struct meta_image *img = meta_image_get(r);
    const struct config *c = img ? img->config : b->cfg;
    cleaner_settings(b, c, sc);
    // Kafka's default of one would give a large node less than its storage threads could do themselves.
    if (b->cleaner_threads)
        offload_set_threads(b->cleaner_threads, is_default(c, CFG_LOG_CLEANER_THREADS)
                                                    ? b->cleaner_budget.shards
                                                    : (uint32_t)cfg_int(c, CFG_LOG_CLEANER_THREADS));
}

// The most that each of the two caches keeps when memory is short. What they give back makes room for what clients can make grow
// beyond the plan.
static uint64_t kept_most(const struct memory_plan *plan)
{
    return SL_MAX(plan->limit / 32, UINT64_C(8) << 20);
}

// Returns the read cache that each of `n` shards has for itself. About half, or more of a large one, is left for them to borrow.
static uint64_t divide_read_cache(struct broker *b, const struct memory_plan *plan, uint32_t n)
{
    uint64_t reserves = SL_MIN(n > 1 ? plan->read_cache / 2 : plan->read_cache, plan->pool / 4);
    reserves = SL_MIN(reserves, kept_most(plan));
    uint64_t reserve = SL_MAX(SL_ALIGN_DOWN(reserves / n, BUF_POOL_SLAB), BUF_POOL_SLAB);
    b->read_lender.limit = plan->read_cache - SL_MIN(n * reserve, plan->read_cache);
    return reserve;
}

// Of all shards' recent records, those that stay when memory is short.
static uint64_t newest_bytes(const struct memory_plan *plan)
{
    return SL_MIN(SL_MIN(plan->pool / 2, kept_most(plan)), UINT64_C(128) << 20);
}

// Returns the memory for recent records that each of `n` shards has for itself. That covers all that appends need, so none waits
// for a loan.
static uint64_t divide_recent(struct broker *b, const struct memory_plan *plan, uint32_t n)
{
    uint64_t reserves = SL_MAX(2 * plan->dirty + newest_bytes(plan), plan->recent / 4);
    b->tail_lender.limit = n > 1 ? plan->recent - SL_MIN(reserves, plan->recent) : 0;
    return (plan->recent - b->tail_lender.limit) / n;
}

// A connection has one, or two in passing.
static uint32_t watches_max(const struct broker *b)
{
    return SL_MAX(net_limits_sockets(b->limits), 50000u) * 2;
}

// What the shards of all directories have in common. Each directory has its share of the memory, so that one that fails keeps
// no other's.
static int shards_make(struct broker *b, void (*ready)(void *, int))
{
    const struct config *c = b->cfg;
    uint32_t n = 0;
    for (uint32_t i = 0; i < b->dirs_n; i++)
        n += dir_up(&b->dirs[i]) ? b->dirs[i].shards_n : 0;
    const struct memory_plan plan = memory_plan_of(c);
    if (b->prefault)
        cache_budget_keep_dirty(prefault_budget(b->prefault), memory_plan_ring_memory(plan.cache_rings));
    growth_budget_init(&b->growth, memory_plan_large_batches(&plan));
    struct shard_config sc = {
        .tail_pool_bytes = divide_recent(b, &plan, n),
        .tail_lender = &b->tail_lender,
        .recent_bytes = newest_bytes(&plan) / n,
        .retain_bytes = plan.recent - newest_bytes(&plan),
        .read_pool_bytes = divide_read_cache(b, &plan, n),
        .read_lender = &b->read_lender,
        .cache_budget = b->prefault ? prefault_budget(b->prefault) : NULL,
        .largest_batch = (uint32_t)cfg_int(c, CFG_SOCKET_REQUEST_MAX_BYTES), // none comes in a larger request
        .growth = &b->growth,
        .growth_bytes = plan.growth / 2 / n,
        .prefault = b->prefault,
        .read_ahead = (uint32_t)cfg_int(c, CFG_SLUICE_READ_AHEAD_BYTES),
        .index_bytes = SL_MAX(plan.indexes / n, UINT64_C(1)),
        .producers = &b->producers,
        .ring = {.bytes = memory_plan_ring_bytes(&plan, n)},
        .dirty_bytes = plan.dirty / n,
        .writeback_age_ms = (uint32_t)cfg_int(c, CFG_SLUICE_WRITEBACK_AGE_MS),
        .writeback_gap_ms = is_default(c, CFG_SLUICE_WRITEBACK_AGE_MS) ? WRITEBACK_GAP_MS : 0,
        .producer_check_ms = cfg_int(c, CFG_PRODUCER_ID_EXPIRATION_CHECK_INTERVAL_MS),
        .retention_check_ms = cfg_int(c, CFG_LOG_RETENTION_CHECK_INTERVAL_MS),
        .cleaner_now = cleaner_now,
        .cleaner_threads = b->cleaner_threads,
        .scrub_interval_ms = broker_scrub_interval_ms,
        .coalesce_ns = (uint32_t)cfg_int(c, CFG_SLUICE_COALESCE_US) * 1000,
        .clustered = cfg_clustered(c),
        .max_watches = watches_max(b),
        .fetch_window = memory_plan_fetch_window(&plan, b->placement.shards, n / b->placement.shards),
        .bulk_logs = BROKER_BULK_LOGS,
        .files_max = broker_segment_files(b, n),
        .tier = &b->tier,
        .limits = &b->limit_watch.logs,
        .journal = journal_settings(b),
        .reuse = {.bytes = (uint64_t)cfg_int(c, CFG_SLUICE_SEGMENT_REUSE_BYTES),
                  .ns = (uint64_t)cfg_int(c, CFG_SLUICE_SEGMENT_REUSE_MS) * 1000 * 1000},
        .direct = {.min = (uint32_t)cfg_int(c, CFG_SLUICE_DIRECT_MIN_BYTES),
                   .flying = DIRECT_FLYING,
                   .adaptive = is_default(c, CFG_SLUICE_DIRECT_MIN_BYTES)}};
    limit_watch_init(b);
    b->tier.memory_bytes = plan.tier / n;
    b->tier.reads_max = SL_MAX(TIER_READS / n, 2u);
    cleaner_budget_init(&b->cleaner_budget, n);
    cleaner_settings(b, c, &sc);
    return dirs_make_shards(b, &sc, ready);
}

// ---- after boot: every reactor runs ---------------------------------------------------------------------------------------
static void shard_ready(void *arg, int err)
{
    struct broker *b = arg;
    if (err) // its directory is offline, and the broker may go on without it
        sl_log(SL_ERROR, "broker", "a shard could not open its journal: %s", strerror(-err));
    b->shards_ready++;
}

// The controller's reactor also writes to directories in which it has no shard, such as a metadata.log.dir of its own (S1).
// Reactor 0 has all locks already.
static int hold_locks(struct broker *b, char *err, size_t cap)
{
    struct reactor *r = reactor_current();
    if (reactor_id(r) == 0 || SL_CANARY(METADATA_RING_UNLOCKED))
        return 0;
    for (const struct bdir *d = b->dirs; d < b->dirs + b->dirs_n; d++) {
        int rc = dir_up(d) ? reactor_hold_lock(r, store_lock(d->store)) : 0;
        if (rc)
            return sl_fail(err, cap, rc, "cannot register the lock of %s: %s", d->path, strerror(-rc));
    }
    return 0;
}

// On the controller's reactor: waits for the shards, then registers the broker.
static void register_fiber(void *arg)
{
    struct broker *b = arg;
    char err[512] = "";
    int rc = hold_locks(b, err, sizeof(err));
    while (b->shards_ready < b->shards_started && !b->failed)
        fiber_sleep(200 * 1000);
    if (!rc)
        rc = b->failed ? b->failed : meta_begin(b->meta, err, sizeof(err));
    if (rc == -ECANCELED && reactor_group_stopping(b->group))
        return;
    if (rc) {
        b->failed = rc;
        sl_log(SL_ERROR, "broker", "registration failed: %s", err);
        reactor_group_stop(b->group);
        return;
    }
    b->registered = true;
    if (!cfg_clustered(b->cfg))
        b->admitted = true;
}

struct listen_run {
    struct broker *b;
    struct net *net;
};

// False: the broker ends first. In a cluster it may take any time.
static bool await(struct broker *b, const _Atomic bool *flag)
{
    for (uint64_t waited = 0; !b->failed && !reactor_group_stopping(b->group);) {
        uint64_t ns = SL_MIN(200 * 1000 + waited / 64, (uint64_t)20 * 1000 * 1000);
        if (*flag)
            return true;
        if (b->registered && cfg_clustered(b->cfg))
            notify_waiting("Waiting for the controller quorum");
        fiber_sleep(ns);
        waited += ns;
    }
    return false;
}

// The key `listeners` does not show the port that a listener with port 0 has got.
static void log_serving(const struct broker *b)
{
    size_t n;
    const struct cfg_listener *l = cfg_listeners(b->cfg, &n);
    struct sbuf addresses;
    sbuf_init(&addresses);
    for (size_t i = 0; i < n; i++)
        sbuf_printf(&addresses, strchr(l[i].host, ':') ? "%s%s://[%s]:%u" : "%s%s://%s:%u", i ? "," : "",
                    l[i].name, l[i].host, l[i].port);
    sl_log(SL_INFO, "broker", "serving dir=%s reactors=%u shards=%u dirs=%u pool_mib=%lld listeners=%s",
           b->dirs[b->meta_dir].path, b->reactors, b->placement.shards, b->dirs_n,
           (long long)cfg_int(b->cfg, CFG_SLUICE_POOL_BYTES) >> 20, sbuf_cstr(&addresses));
    sbuf_free(&addresses);
}

static void listen_fiber(void *arg)
{
    struct listen_run run = *(struct listen_run *)arg;
    struct broker *b = run.b;
    char err[512];
    free(arg);
    net_attach_endpoint(run.net, b->endpoint);
    int rc = cfg_clustered(b->cfg) && await(b, &b->registered)
                 ? net_listen_controller(run.net, err, sizeof(err))
                 : 0;
    // The first net service makes the pages of the metrics endpoint, which must not say "starting" once a client has been served.
    if (!rc && !(await(b, &b->admitted) && (run.net == b->nets[0] || await(b, &b->first_listens))))
        return;
    if (!rc && !(rc = net_listen(run.net, err, sizeof(err))))
        b->first_listens = true;
    if (rc) {
        b->failed = rc;
        sl_log(SL_ERROR, "broker", "%s", err);
        reactor_group_stop(b->group);
    } else if (!b->failed && ++b->listening == b->placement.nets) {
        log_serving(b);
        notify_manager("READY=1");
        notify_status("Serving");
        // Test libraries that start containers wait for one of these phrases of upstream's log.
        if (config_has_env(b->cfg))
            sl_log(SL_INFO, "broker", "Kafka Server started: Transitioning from RECOVERY to RUNNING");
    }
}

static int place_coordinators(struct broker *b)
{
    for (uint32_t i = 0; i < b->placement.shards; i++) {
        struct reactor *r = reactor_group_get(b->group, b->placement.shard_reactor[i]);
        b->coords[i] = coord_create(r, b->cfg, &b->placement, &broker_coord_topics, &b->coord_totals);
        if (!b->coords[i])
            return boot_fail(b, -ENOMEM, "out of memory for a coordinator");
        reactor_add_service(r, coord_service(b->coords[i]));
    }
    return 0;
}

// What only a broker has.
static int place_storage(struct broker *b)
{
    int rc = dirs_place_shards(b);
    if (!rc && cfg_clustered(b->cfg) && !(b->repl = repl_start(b->group, &b->placement, b->cfg, &b->health)))
        rc = boot_fail(b, -ENOMEM, "out of memory for replication");
    return rc ? rc : place_coordinators(b);
}

// Returns what each net service has for itself; the rest is lent. Loans need spare address space.
static uint64_t divide_request_memory(struct broker *b)
{
    struct memory_plan plan = memory_plan_of(b->cfg);
    uint64_t share = plan.requests / b->placement.nets;
    if (b->placement.nets == 1 || plan.growth)
        return share;
    uint64_t own = SL_MIN(share, SL_MAX(SL_ALIGN_DOWN(share / 2, BUF_POOL_SLAB), 2 * BUF_POOL_SLAB));
    b->request_memory.limit = (share - own) * b->placement.nets;
    return own;
}

static int place_services(struct broker *b)
{
    uint32_t controller = b->placement.shard_reactor[shard_of(&meta_topic_uuid, 0, b->placement.shards)];
    uint64_t frames = divide_request_memory(b);
    clock_watch_start(&b->clock_watch, reactor_group_get(b->group, controller));
    int rc = cfg_is_broker(b->cfg) ? place_storage(b) : 0;
    if (rc)
        return rc;
    rc = meta_start(b->meta, b->group, &b->placement);
    if (!rc && b->tier.bucket)
        rc = tier_keeper_start(b->meta);
    if (rc)
        return boot_fail(b, rc, "the controller could not start: %s", strerror(-rc));
    net_budget_init(&b->budget, memory_plan_of(b->cfg).responses, memory_plan_of(b->cfg).limit);
    b->budget.spare.limit = memory_plan_of(b->cfg).spare_requests;
    for (uint32_t i = 0; i < b->placement.nets; i++) {
        struct reactor *r = reactor_group_get(b->group, b->placement.net_reactor[i]);
        struct net_config nc = {.cfg = b->cfg,
                                .placement = &b->placement,
                                .limits = b->limits,
                                .budget = &b->budget,
                                .realms = b->realms,
                                .failures = b->failures,
                                .frame_pool_bytes = frames,
                                .frame_lender = &b->request_memory,
                                .prefault = b->prefault,
                                .health = &b->health,
                                .tls = b->tls,
                                .metrics = b->metrics,
                                .metrics_n = b->metrics ? b->placement.reactors : 0};
        struct listen_run *run = malloc(sizeof(*run));
        b->nets[i] = net_create(r, &nc);
        if (!run || !b->nets[i])
            return boot_fail(b, -ENOMEM, "out of memory for a net service");
        reactor_add_service(r, net_service(b->nets[i]));
        *run = (struct listen_run){.b = b, .net = b->nets[i]};
        fiber_spawn(r, listen_fiber, run, 0);
    }
    stuck_monitors_start(b);
    metadata_scrubber_start(&b->metadata_scrubber, b, reactor_group_get(b->group, controller));
    fiber_spawn(reactor_group_get(b->group, controller), register_fiber, b, 0);
    return 0;
}

static int load_alone(struct broker *b, const struct meta_identity *id)
{
    struct shard *owner = dir_shard(b, b->meta_dir, &meta_topic_uuid, 0);
    struct log *log;
    int rc = meta_load(reactor_group_get(b->group, 0), shard_env(owner), b->dirs[b->meta_dir].store, b->cfg,
                       id, &b->meta, &log, b->text, sizeof(b->text));
    return rc ? rc : shard_adopt(owner, log);
}

static int boot(struct broker *b)
{
    struct meta_identity id = {0};
    char err[900];
    int rc = 0;
    if (!(b->limits = net_limits_create(b->cfg, err, sizeof(err))))
        return boot_fail(b, -EINVAL, "%s", err);
    acl_warn_of_listeners(b->cfg);
    b->failures = login_failures_create((uint32_t)cfg_int(b->cfg, CFG_SLUICE_LOGIN_FAILURES_PER_IP));
    reactor_group_set_security(b->group, &b->security);
    if (!rc && (sasl_realms_load(b->cfg, &b->realms, err, sizeof(err)) ||
                peer_security_load(&b->security, b->cfg, err, sizeof(err))))
        return boot_fail(b, -EINVAL, "%s", err);
    if (!rc && tls_listeners_load(b->cfg, &b->security, &b->tls, err, sizeof(err)))
        return boot_fail(b, -EINVAL, "%s", err);
    tls_listeners_lend(b->tls, b->tls_borrowers);
    if (!rc && b->checks_levels)
        rc = levels_check(b);
    if (!rc) {
        net_limits_set_sockets(b->limits, broker_sockets(b));
        rc = dirs_open(b, &id);
        memcpy(b->security.cluster_id, id.cluster_id, sizeof(b->security.cluster_id));
    }
    if (!rc && cfg_is_broker(b->cfg))
        shard_count_choose(b, journal_settings(b).first_file_bytes);
    if (!rc && cfg_is_broker(b->cfg))
        rc = tier_host_make(b, id.cluster_id);
    if (!rc && cfg_is_broker(b->cfg))
        rc = shards_make(b, shard_ready);
    if (rc)
        return rc;
    rc = cfg_clustered(b->cfg) ? cluster_load(b, &id) : load_alone(b, &id);
    struct journal_config jc = journal_settings(b);
    bool used_sizes = false;
    if (!rc && cfg_is_broker(b->cfg)) {
        limit_watch_configure(b, meta_boot_image(b->meta));
        rc = recover_partitions(b, &used_sizes);
    }
    if (!rc && cfg_is_broker(b->cfg))
        producer_limit_loaded(reactor_current(), &b->producers);
    rc = rc ? rc : tier_check_logs(b);
    if (!rc)
        clock_watch_load(&b->clock_watch, b->cfg, b->dirs[b->meta_dir].path);
    if (!rc && cfg_clustered(b->cfg)) {
        steady_await_check(expiry_clock_rules(reactor_current()));
        cluster_make_room(b, &jc);
    }
    if (!rc)
        rc = dirs_begin_life(b, &jc, used_sizes);
    return rc ? rc : place_services(b);
}

void boot_fiber(void *arg)
{
    struct broker *b = arg;
    struct reactor *first = reactor_group_get(b->group, 0);
    shortage_set_starting(first);
    notify_status("Recovering the log directories");
    b->rc = boot(b);
    int err = shortage_given_up(first);
    if (err) // the cause, whatever its consequences were taken for
        b->rc = boot_fail(b, err, "the log directories cannot be opened: %s%s", strerror(-err),
                          shortage_hint(err));
    for (uint32_t i = 0; i < b->reactors; i++)
        shortage_set_serving(reactor_group_get(b->group, i));
    b->booted = true;
}
