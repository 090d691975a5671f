// Starts and stops a cluster node, plugs it into the metadata module as a backend (engine/meta/backend.h), and has small helpers for the
// node's fibers. node_private.h lists the other parts.
//
// Startup: node_load opens the quorum's log, and node_recovered loads what the last run has stored, once the partitions are recovered.
// `start` starts the quorum. `begin` publishes the first metadata image and spawns the fibers, of which a dedicated controller needs
// fewer.
// Shutdown: the broker gives up its leaderships (lifecycle.c), then the node resigns as the quorum's leader, and waits for its fibers.
//
// An error while loading is returned with a message, and startup fails. Later fatal errors go through node_fail to the program, which
// stops the node.
#include "engine/meta/node/node_private.h"

#include "engine/raft/scrub.h"
#include "engine/io/space.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

// The bytes that are reserved for the metadata log on a full disk: about 200,000 partition changes. The reserve is smaller where the
// journal is configured for a small disk.
static const int64_t RESERVE_MAX = 16 << 20;

// ---- fibers -----------------------------------------------------------------------------------------------
void node_spawn(struct node *n, fiber_fn fn, void *arg)
{
    fiber_wait_add(&n->fibers, 1);
    if (!fiber_spawn(n->m->r, fn, arg, 0))
        sl_panic("node: out of memory for a fiber");
}

void node_fail(struct node *n, int rc, const char *fmt, ...)
{
    char why[600];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(why, sizeof(why), fmt, ap);
    va_end(ap);
    if (!n->failed)
        n->host.failed(n->host.arg, rc, why);
    n->failed = true;
}

uint64_t node_in(const struct node *n, int64_t ms)
{
    return reactor_now(n->m->r) + (uint64_t)SL_MIN(SL_MAX(ms, (int64_t)0), (int64_t)UINT32_MAX) * 1000000;
}

bool node_past(const struct node *n, uint64_t at)
{
    return reactor_now(n->m->r) >= at;
}

uint64_t node_since(const struct node *n, uint64_t then)
{
    return node_past(n, then) ? reactor_now(n->m->r) - then : 0;
}

uint64_t node_setting_ns(const struct node *n, enum cfg_key ms)
{
    return node_in(n, cfg_int(n->m->cfg, ms)) - reactor_now(n->m->r);
}

uint64_t node_session_ns(const struct node *n)
{
    return SL_MAX(node_setting_ns(n, CFG_BROKER_SESSION_TIMEOUT_MS), 100 * NODE_MS);
}

bool node_avoids_slow_nodes(const struct node *n)
{
    return cfg_bool(n->m->image->pub.config, CFG_SLUICE_SLOW_REPLICA_REMOVAL);
}

bool node_removes_slow_replicas(const struct node *n, const struct meta_topic *t)
{
    return t->config->slow_replica_removal && t->config->min_insync_replicas >= 2 &&
           meta_feature_level(&n->m->image->pub, "eligible.leader.replicas.version") > 0;
}

void node_pause(struct node *n, int64_t ms)
{
    for (uint64_t at = node_in(n, ms); !node_leaving(n) && !node_past(n, at);)
        fiber_cond_wait(&n->changed, at);
}

// ---- the stop ---------------------------------------------------------------------------------------------
// Runs while listeners and replication still work. It waits until the broker has given up its leaderships (lifecycle.c), and only then
// gives up the quorum's leadership, because the broker needs a controller for its part.
static void stop_fiber(void *arg)
{
    struct node *n = arg;
    while (n->broker != BROKER_UNREGISTERED)
        fiber_cond_wait(&n->changed, node_in(n, 1000));
    SL_ASSERT(n->phase == NODE_LEAVING);
    n->phase = NODE_CLOSED;
    timer_cancel(n->m->r, &n->retry);
    timer_cancel(n->m->r, &n->monitor.tick);
    contact_stop(n);
    clock_poll_stop(n);
    raft_end_by(n->raft, node_stop_deadline(n) + NODE_RESIGN_MS * NODE_MS);
    raft_resign(n->raft, true);
    loader_changed(n);
    for (int i = 0; i < LANES; i++)
        peer_end(&n->lanes[i]);
    control_stop(n->m);
    fiber_wait(&n->fibers);
    reactor_service_stopped(n->m->r, &n->svc);
}

static void on_stop(struct service *svc)
{
    struct node *n = SL_CONTAINER_OF(svc, struct node, svc);
    SL_ASSERT(n->phase == NODE_RUNNING);
    n->phase = NODE_LEAVING;
    n->leaving_since = reactor_now(n->m->r);
    if (SL_CANARY(RESIGN_BEFORE_HAND_OVER))
        raft_resign(n->raft, true);
    fiber_cond_broadcast(&n->changed);
    if (!fiber_spawn(n->m->r, stop_fiber, n, 0))
        sl_panic("node: out of memory for a fiber");
}

static void destroy(struct meta *m)
{
    struct node *n = m->node;
    raft_destroy(n->raft);
    reconcile_destroy(n);
    strays_forget(n);
    doubts_free(&n->identity.noted);
    resign_destroy(n);
    reach_destroy(n);
    fiber_cond_destroy(&n->changed);
    free(n);
}

// ---- the start --------------------------------------------------------------------------------------------
// Loads sluice.doubt, the list of replicas that may have lost records, opens the quorum's log, and makes a first image.
static int open_log(struct node *n, char *err, size_t cap)
{
    struct meta *m = n->m;
    const struct raft_options o = {
        .cfg = m->cfg,
        .dir = m->dir,
        .cluster_id = m->id.cluster_id,
        .node_id = m->id.node_id,
        .directory_id = m->id.directory_id,
        .reserve_bytes = (uint64_t)SL_MIN(cfg_int(m->cfg, CFG_SLUICE_JOURNAL_FILE_BYTES), RESERVE_MAX),
        .arbiter = n->host.arbiter,
        .check = features_check_record,
        .changed = loader_changed,
        .slow = monitor_slow_metadata,
        .arg = n};
    if (store_find_log(m->store, &meta_topic_uuid, 0))
        return sl_fail(err, cap, -EINVAL,
                       "%s belongs to a standalone broker that was not shut down cleanly: start it "
                       "standalone and stop it before it joins a cluster",
                       m->dir);
    int rc = doubts_load(m->dir, &n->identity.noted);
    if (rc)
        return sl_fail(err, cap, rc, "%s/" DOUBT_FILE_NAME ": %s", m->dir, strerror(-rc));
    rc = raft_open(&o, &n->raft, err, cap);
    if (rc)
        return rc;
    n->status = raft_status(n->raft);
    rc = cfg_is_controller(m->cfg) ? meta_load_bootstrap(m, err, cap) : 0;
    if (rc)
        return rc;
    m->image = meta_freeze(m);
    return m->image ? 0 : sl_fail(err, cap, -ENOMEM, "out of memory for the metadata image");
}

static void start(struct meta *m)
{
    struct node *n = m->node;
    n->host.health->joining = n->status->joining;
    channel_init(n);
    reactor_add_service(m->r, &n->svc);
    raft_start(n->raft, m->r);
}

static int begin(struct meta *m, char *err, size_t cap)
{
    struct node *n = m->node;
    if (node_leaving(n))
        return 0;
    m->beginning = n->stale = true;
    node_work(m);
    m->beginning = false;
    m->begun = n->due = true;
    meta_work(m);
    if (node_leaving(n))
        return 0;
    if (cfg_is_controller(m->cfg))
        control_start(m);
    node_spawn(n, requests_fiber, n);
    monitor_start(n);
    node_spawn(n, clock_poll_fiber, n);
    node_spawn(n, reach_fiber, n);
    if (!cfg_is_broker(m->cfg)) {
        n->host.serving(n->host.arg);
        return 0;
    }
    node_spawn(n, lifecycle_fiber, n);
    node_spawn(n, resign_fiber, n);
    node_spawn(n, contact_fiber, n);
    node_spawn(n, progress_fiber, n);
    node_spawn(n, strays_fiber, n);
    return 0;
}

static uint32_t voters(const struct meta *m, struct raft_node *out)
{
    return raft_voters(m->node->raft, out);
}

static void scrub(struct meta *m, const struct raft_pace *pace)
{
    raft_scrub(m->node->raft, pace);
}

static const struct meta_backend BACKEND = {
    .clustered = true,
    .found = node_found,
    .start = start,
    .begin = begin,
    .clean_epoch = node_clean_epoch,
    .destroy = destroy,
    .next_task = node_next_task,
    .append = node_append,
    .voters = voters,
    .upgrade_quorum = node_upgrade_quorum,
    .heartbeat = reach_heartbeat,
    .fill_image = node_fill_image,
    .reconcile = node_reconcile,
    .topic_removed = node_topic_removed,
    .assign_dir = node_assign_dir,
    .scrub = scrub,
    .dir_offline = node_dir_offline,
    .on_msg = node_on_msg,
};

int node_load(struct reactor *r, struct store *st, const struct config *cfg, const struct meta_identity *id,
              const struct node_host *host, struct meta **out, char *err, size_t cap)
{
    struct node *n = malloc(sizeof(*n));
    struct meta *m = n ? meta_new(r, st, cfg, id) : NULL;
    if (!m) {
        free(n);
        return sl_fail(err, cap, -ENOMEM, "out of memory for metadata");
    }
    *n = (struct node){.svc = {.kind = SVC_NODE, .name = "node", .on_stop = on_stop},
                       .m = m,
                       .host = *host,
                       .published = -1};
    fiber_cond_init(&n->changed);
    reconcile_init(n);
    identity_init(n);
    m->node = n;
    m->backend = &BACKEND;
    m->broker_epoch = -1;
    int rc = open_log(n, err, cap);
    if (rc)
        meta_destroy(m);
    else
        *out = m;
    return rc;
}

void node_log_config(const struct meta *m, struct log_config *out)
{
    const struct meta_partition p = {0};
    const struct meta_topic t = {.partitions = &p, .partitions_n = 1, .config = &m->base};
    meta_log_config(m->cfg, &t, 0, out);
    out->deletes = out->compacted = false;
    out->retention_ms = out->retention_bytes = -1;
    out->local_retention_ms = out->local_retention_bytes = -1;
    out->producer_expiration_ms = INT64_MAX;
    out->provisional = true;
}

int node_store_incarnation(struct node *n)
{
    int rc;
    do
        rc = incarnation_store(n->m->dir, &n->self);
    while (raft_free_space(n->raft, rc, 0));
    return rc;
}

void node_make_room(struct meta *m, uint64_t bytes)
{
    uint64_t total, usable;
    if (!io_space(m->dir, &total, &usable) && usable < bytes)
        (void)raft_free_space(m->node->raft, -ENOSPC, bytes - usable);
}

int node_recovered(struct meta *m, int64_t clean_epoch, char *err, size_t cap)
{
    struct node *n = m->node;
    int rc = incarnation_load(m->dir, &n->self, &n->here);
    progress_load(n);
    history_load(n);
    m->broker_epoch = n->clean_epoch = n->self.whole ? clean_epoch : -1;
    return rc ? sl_fail(err, cap, rc, "%s/sluice.incarnation: %s", m->dir, strerror(-rc)) : 0;
}
