// Watches a cluster node for faults that its heartbeats do not show. The checks run every 250 ms in a timer, since the fibers that they
// watch may hang. Time in which the whole process was paused does not count against the metadata log or a follower.
//
// - If no metadata can be applied because a disk is stalled, the broker reports that in its health and asks to be fenced. An active
//   controller that waits for a stalled log directory resigns.
// - If at least two followers stop fetching while the controller responds, the fault is probably this broker's. resign.c then gives up
//   the partitions whose followers are all silent.
//
// The file also decides whether an active controller with a slow disk or a dead link hands the quorum over, at most once a minute. See
// docs/internals/health.md.
#include "engine/meta/node/node_private.h"

// A gap of STOOD_STILL_MS between ticks means that the process was paused. Once followers cannot reach the broker, its health says so for
// UNREACHABLE_SESSIONS session timeouts.
enum { TICK_MS = 250, STOOD_STILL_MS = 1000, UNREACHABLE_SESSIONS = 4 };
// How long a report of a slow log directory counts, and the least time between two hand-overs of the quorum.
enum { SLOW_DISK_MS = 2000, HAND_OVER_INTERVAL_MS = 60000 };

// ---- the metadata log -------------------------------------------------------------------------------------------------------
// Returns when a write last completed in the log directory that holds the metadata log, or 0.
static uint64_t metadata_progress_at(const struct node *n)
{
    for (uint32_t i = 0; i < n->m->id.dirs_n; i++)
        if (sl_uuid_eq(&n->m->id.dirs[i].id, &n->m->id.directory_id))
            return n->host.health->dirs[i].progress_at;
    return 0;
}

// Returns for how long a disk has kept images from being published: the metadata log's disk, or a stalled directory in which a log has to
// be created or removed.
static uint64_t metadata_stuck_ns(struct node *n, bool dir_stalled)
{
    struct monitor *x = &n->monitor;
    uint64_t waiting = n->status->disk_wait_since;
    n->host.health->metadata_waiting_since = waiting;
    if (!dir_stalled || !n->m->next_image || x->image != n->m->version)
        x->image_since = reactor_now(n->m->r);
    x->image = n->m->version;
    uint64_t log =
        waiting ? node_since(n, SL_MAX(waiting, SL_MAX(x->awake_since, metadata_progress_at(n)))) : 0;
    return SL_MAX(log, node_since(n, x->image_since));
}

static void watch_metadata(struct node *n)
{
    struct health *h = n->host.health;
    bool dir_stalled = health_count_dirs(h, DIR_STALLED) > 0;
    uint64_t stuck = metadata_stuck_ns(n, dir_stalled);
    // The limit is shorter beside a stalled log directory, which is most likely on the same disk, and while a stall lasts.
    bool stalled = stuck >= (dir_stalled || h->metadata_stalled ? h->stall_ns / 3 : h->stall_ns);
    if (stalled)
        n->monitor.stalled_at = reactor_now(n->m->r);
    else if (h->metadata_stalled)
        stalled = node_since(n, n->monitor.stalled_at) < h->stall_ns / 3;
    if (stalled == h->metadata_stalled || SL_CANARY(STALLED_METADATA_SERVES))
        return;
    if (stalled)
        sl_log(SL_ERROR, "node", "metadata log is stalled, no write completes dir=%s oldest_write_ms=%llu",
               n->m->dir, (unsigned long long)(stuck / NODE_MS));
    else
        sl_log(SL_INFO, "node", "metadata log has recovered dir=%s", n->m->dir);
    h->metadata_stalled = stalled;
    n->beat_due = true;
    fiber_cond_broadcast(&n->changed);
}

// The active controller decides nothing while its image waits for a stalled log directory. The quorum does not notice that if the
// metadata log has a disk of its own. The pause between resignations is for the case that every voter is in this state.
static void watch_controller(struct node *n)
{
    struct monitor *x = &n->monitor;
    struct raft_node voters[RAFT_VOTERS_MAX];
    uint64_t stall_ns = n->host.health->stall_ns;
    if (n->status->leader_id != n->m->id.node_id || node_since(n, x->image_since) < stall_ns / 3 ||
        (x->resigned_at && node_since(n, x->resigned_at) < stall_ns) || raft_voters(n->raft, voters) < 2 ||
        SL_CANARY(STALLED_CONTROLLER_LEADS))
        return;
    sl_log(SL_WARN, "node", "resigning as the active controller, because a log directory is stalled");
    x->resigned_at = reactor_now(n->m->r);
    raft_resign(n->raft, false);
}

bool monitor_leaves_quorum(struct node *n, enum symptom symptom, uint64_t lasted_ns, unsigned facts)
{
    if (node_past(n, n->monitor.leads_until))
        facts |= FACT_NO_RECENT_HAND_OVER;
    if (!node_avoids_slow_nodes(n) || remedy_for(symptom, lasted_ns, facts) != REMEDY_HAND_OVER)
        return false;
    if (SL_CANARY(CONTROLLER_LEAVES_OFTEN))
        return true;
    n->monitor.leads_until = node_in(n, HAND_OVER_INTERVAL_MS);
    return true;
}

bool monitor_slow_metadata(void *node, uint64_t lasted_ns, bool compared)
{
    struct node *n = node;
    if (SL_CANARY(QUORUM_SLOW_LEADS))
        return false;
    unsigned facts =
        (compared ? FACT_SAME_BATCH : 0) | (node_past(n, n->monitor.slow_until) ? 0 : FACT_SLOW_LOG_DIR);
    return n->m->image && monitor_leaves_quorum(n, SYMPTOM_SLOW_CONTROLLER, lasted_ns, facts);
}

void monitor_found_slow_disk(struct node *n)
{
    if (SL_CANARY(QUORUM_SLOW_UNCONFIRMED))
        return;
    n->monitor.slow_until = node_in(n, SLOW_DISK_MS);
}

// A broker asks to be fenced only if another one can take over. The active controller does not ask: it would carry out its own request
// only when the stall is over.
bool monitor_wants_fence(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    if (!n->host.health->metadata_stalled || n->status->leader_id == img->node_id)
        return false;
    for (uint32_t i = 0; i < img->brokers_n; i++)
        if (img->brokers[i].id != img->node_id && !img->brokers[i].fenced)
            return true;
    return false;
}

// ---- followers --------------------------------------------------------------------------------------------------------------
// Returns after how many ns without a fetch a follower counts as silent. That is before the ISR shrinks, if the timeouts allow, but not
// before the controller can tell that a follower has died (engine/meta/control/replicas.c).
static uint64_t silence_limit(const struct node *n)
{
    uint64_t session = node_session_ns(n), lag = node_setting_ns(n, CFG_REPLICA_LAG_TIME_MAX_MS);
    uint64_t least = session / 2 + 2 * node_setting_ns(n, CFG_REPLICA_FETCH_WAIT_MAX_MS);
    return SL_MAX(SL_MIN(session, lag / 4 * 3), least);
}

// Returns whether broker `id` is expected to fetch the partition. The follower that falls silent first may be removed from the ISR as
// slow. It still has to count, or the second would seem to be the only silent one.
static bool should_fetch(const struct meta_image *img, const struct meta_topic *t,
                         const struct meta_partition *p, int32_t id)
{
    if (meta_ids_have(p->isr, p->isr_n, id))
        return id != img->node_id;
    const struct meta_broker *b = meta_find_broker(img, id);
    return b && !b->fenced && p->isr_n >= 2 && t->config->slow_replica_removal &&
           t->config->min_insync_replicas >= 2;
}

// Notes which brokers should be fetching from this one, and since when.
static void expect_followers(struct node *n)
{
    struct monitor *x = &n->monitor;
    // The reactor's image, unlike m->image, already omits the leaderships that this broker has handed over.
    const struct meta_image *img = meta_image_get(n->m->r);
    bool expected[HEALTH_FOLLOWERS] = {0};
    if (!img || x->expected_by == img->version)
        return;
    x->expected_by = img->version;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++) {
            const struct meta_partition *p = &img->topics[i]->partitions[k];
            for (uint32_t j = 0; p->leader == img->node_id && j < p->replicas_n; j++)
                expected[health_follower(p->replicas[j])] |=
                    should_fetch(img, img->topics[i], p, p->replicas[j]);
        }
    for (uint32_t i = 0; i < HEALTH_FOLLOWERS; i++)
        if (!expected[i] || !x->expected_since[i])
            x->expected_since[i] = expected[i] ? reactor_now(n->m->r) : 0;
}

// Silence counts only while the controller responds, because without a controller dead brokers are not fenced.
static bool is_silent(const struct node *n, uint32_t slot)
{
    const struct monitor *x = &n->monitor;
    if (!x->expected_since[slot] || !n->contact.since)
        return false;
    uint64_t fetched_at = n->host.health->fetched_at[slot];
    uint64_t from =
        SL_MAX(SL_MAX(x->expected_since[slot], fetched_at), SL_MAX(n->contact.since, x->awake_since));
    return node_since(n, from) >= silence_limit(n);
}

// A single silent follower may itself be at fault, and is dropped from the ISR as usual. It takes two to blame this broker.
static void watch_followers(struct node *n)
{
    struct monitor *x = &n->monitor;
    uint32_t silent = 0;
    expect_followers(n);
    for (uint32_t i = 0; i < HEALTH_FOLLOWERS; i++)
        silent += is_silent(n, i);
    if (silent < 2 || SL_CANARY(UNREACHABLE_LEADS))
        x->silent_since = 0;
    else if (!x->silent_since)
        x->silent_since = reactor_now(n->m->r);
    if (node_past(n, x->unreachable_until))
        n->host.health->unreachable = false;
}

bool monitor_all_silent(const struct node *n, const struct meta_partition *p)
{
    bool all = n->monitor.silent_since && p->leader == n->m->id.node_id;
    for (uint32_t i = 0; all && i < p->isr_n; i++)
        all = p->isr[i] == p->leader || is_silent(n, health_follower(p->isr[i]));
    return all;
}

// Once the broker leads nothing, no follower tries to reach it, and the evidence is gone. So its health keeps the finding for a while.
void monitor_found_unreachable(struct node *n)
{
    if (!n->host.health->unreachable)
        sl_log(SL_ERROR, "node", "followers cannot reach this broker: check its inter-broker listener");
    n->host.health->unreachable = true;
    n->monitor.unreachable_until = reactor_now(n->m->r) + UNREACHABLE_SESSIONS * node_session_ns(n);
}

// ---- the timer --------------------------------------------------------------------------------------------------------------
static void tick(struct timer *t)
{
    struct node *n = SL_CONTAINER_OF(t, struct node, monitor.tick);
    struct monitor *x = &n->monitor;
    if (node_leaving(n))
        return;
    if (node_since(n, x->ticked_at) >= STOOD_STILL_MS * NODE_MS)
        x->awake_since = reactor_now(n->m->r);
    x->ticked_at = reactor_now(n->m->r);
    watch_metadata(n);
    watch_controller(n);
    watch_followers(n);
    if (resign_is_due(n) || progress_is_due(n))
        fiber_cond_broadcast(&n->changed);
    timer_set(n->m->r, t, node_in(n, TICK_MS));
}

void monitor_start(struct node *n)
{
    timer_init(&n->monitor.tick, tick);
    timer_set(n->m->r, &n->monitor.tick, node_in(n, TICK_MS));
}
