// The broker's side of its membership in the cluster (KIP-631). One fiber runs these steps:
//
// 1. await_metadata: wait until the node has caught up with the quorum, then check that it can serve what the metadata asks for.
// 2. choose_incarnation: keep the last run's incarnation id, or draw a new one (incarnation.h).
// 3. register_broker: send BrokerRegistration until it is accepted.
// 4. catch_up: stay fenced until the metadata image has that registration. The broker is then *admitted*, and opens its logs.
// 5. serve: send heartbeats, ask to be unfenced once the logs are open and their losses are reported, and let clients in.
// 6. hand_over, at a controlled shutdown: let the leaders drain, ask to be fenced, and *linger* so that clients learn of the new leaders.
//
// A run never continues a leader epoch of an earlier run. So a broker that keeps its incarnation first has itself fenced, which takes all
// its leaderships away, and acts only on images that hold its new registration. The shutdown also asks to be fenced, never to be shut
// down, because that state would stick to the incarnation. Registrations also carry the *progress*, a counter that reveals a disk that
// was rolled back (progress.c).
//
// An unreachable controller is waited for without limit. The node stops if its registration is refused for
// initial.broker.registration.timeout.ms, if another broker takes its node.id, or if it cannot report an offline directory in time. If
// its disk turns out to have been rolled back, it goes back to step 2.
#include "engine/meta/node/node_private.h"

#include "engine/config/config_tier.h"
#include "engine/log/log_limits.h"
#include "engine/meta/capacity.h"
#include "engine/meta/cordons.h"
#include "engine/meta/node_flags.h"
#include "engine/meta/replica_needs.h"
#include "engine/shard/health/fragile_topics.h"
#include "proto/gen/broker_heartbeat_request.h"
#include "proto/gen/broker_heartbeat_response.h"
#include "proto/gen/broker_registration_request.h"
#include "proto/gen/broker_registration_response.h"
#include "proto/gen/keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    ASK_MS = 4000,          // the wait for a response, before another connection is tried
    AGAIN_MS = 100,         // between two attempts while the broker does not serve
    WARN_MS = 10000,        // between two warnings that say what the broker waits for
    ROLLBACK_WAIT_MS = 500, // before an election from the ELR, for other leaders to reveal a rollback
    LEAVE_MS = 3000,        // how long a shutdown waits to be fenced
    REPORT_MS = 500,        // how long it waits for the response to its last report of progress
    LAST_MS = 100,          // how long the broker still responds once Metadata no longer lists it
};

static bool goes_on(const struct node *n)
{
    return !node_leaving(n) && !n->failed;
}

static const struct meta_broker *registration(const struct node *n)
{
    return meta_find_broker(&n->m->image->pub, n->m->id.node_id);
}

// Returns whether the image has this broker's current registration.
static bool in_image(const struct node *n)
{
    const struct meta_broker *b = registration(n);
    return b && b->epoch == n->m->broker_epoch;
}

// Returns `ms`, or the ms that are left until the shutdown's deadline if that is less.
static int64_t within_stop(const struct node *n, int64_t ms)
{
    uint64_t now = reactor_now(n->m->r);
    return SL_MIN(ms, (int64_t)((SL_MAX(node_stop_deadline(n), now) - now) / NODE_MS));
}

// Describes the result of a request. In this file that is 0, -errno, or a positive Kafka error code.
static const char *reason(int rc)
{
    return rc == -ETIMEDOUT ? "no active controller responds"
           : rc < 0         ? strerror(-rc)
                            : kerr_name((int16_t)rc);
}

// ---- requests ---------------------------------------------------------------------------------------------
// Fiber. Sends one heartbeat under the broker epoch `epoch`. It also reports offline and cordoned directories, and unreachable brokers.
static int send_heartbeat(struct node *n, int64_t epoch, bool want_fence,
                          struct kp_broker_heartbeat_response *out)
{
    const struct meta *m = n->m;
    const struct meta_image *img = &m->image->pub;
    int16_t level = meta_feature_level(img, "metadata.version");
    struct sl_uuid offline[SHARD_DIRS_MAX], cordoned[SHARD_DIRS_MAX];
    struct kp_broker_heartbeat_request r = {.broker_id = m->id.node_id,
                                            .broker_epoch = epoch,
                                            .current_metadata_offset = n->published,
                                            .want_fence = want_fence && !SL_CANARY(SAME_EPOCH_NEW_LIFE),
                                            .offline_log_dirs = offline,
                                            .cordoned_log_dirs = cordoned};
    n->cordons_sent = node_admitted(n) ? cordons_reported(img) : 0;
    for (uint32_t i = 0; i < m->id.dirs_n && level >= MV_DIRECTORIES; i++) {
        const struct meta_dir *d = &m->id.dirs[i];
        if (d->data && !d->online && !sl_uuid_is_zero(&d->id))
            offline[r.offline_log_dirs_n++] = d->id;
        if (d->online && n->cordons_sent >> i & 1)
            cordoned[r.cordoned_log_dirs_n++] = d->id;
    }
    if (level < MV_CORDONS || !node_admitted(n))
        r.cordoned_log_dirs_n = -1;
    int32_t unreachable[REACH_HOSTS_MAX];
    r.unreachable_brokers = unreachable;
    r.unreachable_brokers_n = reach_unreachable(n, unreachable);
    r.excess_leader_epoch = log_limits_excess_epoch(n->host.limits);
    r.lowered_metadata_bytes = (int64_t)capacity_own_lowered(img->config);
    r.lingers = n->lingers;
    n->beat_due = false;
    struct arena arena;
    arena_init(&arena, 0);
    int rc = channel_call(
        n, &(struct meta_ask){.api = KEY_BROKER_HEARTBEAT,
                              .request = &r,
                              .response = out,
                              .arena = &arena,
                              .timeout_ms = node_leaving(n) ? within_stop(n, LEAVE_MS) : ASK_MS});
    if (!rc && !out->error_code && !node_leaving(n))
        reach_take_response(n, out);
    arena_free(&arena);
    return rc ? rc : out->error_code;
}

// Returns the registration's PreviousBrokerEpoch, which claims that no record of that epoch is lost. A predecessor's registration may
// have been committed since this run began, and Kafka's controllers compare only the epoch.
static int64_t previous_epoch(const struct node *n)
{
    const struct meta_broker *b = registration(n);
    if (node_admitted(n))
        return n->m->broker_epoch;
    // This disk is a clone, whose original has gone on while this broker waited.
    if (progress_went_back(n))
        return -1;
    return b && incarnation_descends(&n->self.id, &b->incarnation) ? b->epoch : n->self.previous_epoch;
}

// Fiber. Sends one BrokerRegistration, and takes the broker epoch from the response. Sluice's extensions travel as feature names.
static int send_registration(struct node *n, int64_t timeout_ms)
{
    struct meta *m = n->m;
    char progress[sizeof(META_FEATURE_PROGRESS) + FILE_OFFSET_DIGITS], capacity[CAPACITY_FEATURE_MAX];
    struct kp_broker_registration_request_feature features[NODE_FEATURES_MAX];
    struct kp_broker_registration_response out;
    struct sl_uuid dirs[SHARD_DIRS_MAX];
    size_t count;
    const struct cfg_listener *l = cfg_advertised(m->cfg, &count);
    struct kp_broker_registration_request_listener *listeners = calloc(count, sizeof(*listeners));
    if (!listeners)
        return -ENOMEM;
    struct kp_broker_registration_request r = {.broker_id = m->id.node_id,
                                               .cluster_id = kp_str_of(m->id.cluster_id),
                                               .incarnation_id = n->self.id,
                                               .listeners = listeners,
                                               .listeners_n = (int32_t)count,
                                               .rack = kp_str_of(cfg_str(m->cfg, CFG_BROKER_RACK)),
                                               .log_dirs = dirs,
                                               .log_dirs_n = (int32_t)dirs_online(m, dirs),
                                               .previous_broker_epoch = previous_epoch(n)};
    for (size_t i = 0; i < count; i++)
        listeners[i] =
            (struct kp_broker_registration_request_listener){.name = kp_str_of(l[i].name),
                                                             .host = kp_str_of(l[i].host),
                                                             .port = l[i].port,
                                                             .security_protocol = (int16_t)l[i].protocol};
    NODE_FILL_FEATURES(&r, features);
    features[r.features_n++] = (struct kp_broker_registration_request_feature){
        .name = KP_STR_LIT(META_FEATURE_MIRROR), .max_supported_version = 1};
    features[r.features_n++] = (struct kp_broker_registration_request_feature){
        .name = KP_STR_LIT(META_FEATURE_HAND_OVER), .max_supported_version = META_HAND_OVER_DECLINES};
    if (cfg_bool(m->cfg, CFG_SLUICE_SLOW_REPLICA_REMOVAL))
        features[r.features_n++] = (struct kp_broker_registration_request_feature){
            .name = KP_STR_LIT(META_FEATURE_LINKS), .max_supported_version = 1};
    if (cfg_tiers(m->cfg))
        features[r.features_n++] = (struct kp_broker_registration_request_feature){
            .name = KP_STR_LIT(META_FEATURE_TIER), .max_supported_version = 1};
    features[r.features_n++] = (struct kp_broker_registration_request_feature){
        .name = kp_str_of(capacity_feature(m->cfg, capacity)), .max_supported_version = 1};
    features[r.features_n++] = (struct kp_broker_registration_request_feature){
        .name = KP_STR_LIT(META_FEATURE_BORROWS), .max_supported_version = 1};
    snprintf(progress, sizeof(progress), META_FEATURE_PROGRESS "%lld", (long long)history_report_to_send(n));
    n->progress.sent = n->progress.stored;
    features[r.features_n++] = (struct kp_broker_registration_request_feature){.name = kp_str_of(progress),
                                                                               .max_supported_version = 1};
    int rc = channel_ask(n, KEY_BROKER_REGISTRATION, &r, &out, timeout_ms);
    free(listeners);
    if (rc || out.error_code)
        return rc ? rc : out.error_code;
    m->broker_epoch = out.broker_epoch;
    n->progress.reported = n->progress.sent;
    return 0;
}

// Reports a raised progress by registering again. It waits at most a quarter of the session timeout, so as not to hold up the next
// heartbeat. Controllers other than Sluice's forget the cordoned directories at a registration, so they get that heartbeat at once.
static void report_progress(struct node *n, int64_t timeout_ms)
{
    // Kafka's controller moves the leaders of a failed directory only if it first learns of the failure from a heartbeat.
    if (!in_image(n) || n->dir_failed_at || !progress_is_unreported(n))
        return;
    uint64_t began = reactor_now(n->m->r);
    uint64_t deadline = node_in(n, SL_MIN((int64_t)(node_session_ns(n) / 4 / NODE_MS) + 1, timeout_ms));
    int rc = -ESTALE; // means that the connection is new, so the request has to be built again
    for (uint64_t at = began; rc == -ESTALE && at < deadline; at = reactor_now(n->m->r))
        rc = send_registration(n, (int64_t)((deadline - at + NODE_MS - 1) / NODE_MS));
    // The controller commits one request at a time, even those that have timed out. So that all brokers together leave it time for other
    // work, each pauses for as long as its report took, times the number of brokers.
    uint64_t now = reactor_now(n->m->r);
    if (!SL_CANARY(PROGRESS_UNPACED))
        n->progress.quiet_until = now + (now - began) * n->m->image->pub.brokers_n;
    n->beat_due |= !rc && !progress_has_own_controller(n);
}

// ---- joining the cluster ----------------------------------------------------------------------------------
static bool knows_one_voter(const struct config *cfg)
{
    size_t voters = cfg_list(cfg, CFG_CONTROLLER_QUORUM_VOTERS)->count;
    return (voters ? voters : cfg_list(cfg, CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS)->count) == 1;
}

static void await_metadata(struct node *n)
{
    int64_t end = -1;
    for (uint64_t warn = node_in(n, WARN_MS); goes_on(n); fiber_cond_wait(&n->changed, warn)) {
        if (end < 0 && n->status->caught_up)
            end = n->status->read_end;
        const struct meta_image *img = &n->m->image->pub;
        if (end >= 0 && n->published >= end - 1 && img->acls && meta_feature_level(img, "metadata.version"))
            return;
        if (!node_past(n, warn))
            continue;
        sl_log(SL_WARN, "node", "waiting for the metadata: %s%s",
               n->status->leader_id < 0 ? "no active controller is known; a majority of the voters must be "
                                          "running and reach each other"
                                        : "it is being fetched",
               n->status->leader_id < 0 && knows_one_voter(n->m->cfg)
                   ? "; if the only voter is also a broker, it needs sluice.cluster.enable=true"
                   : "");
        warn = node_in(n, WARN_MS);
    }
}

static bool is_tiered_here(const struct meta_topic *t, int32_t broker)
{
    for (uint32_t i = 0; t->config->remote_storage_enable && i < t->partitions_n; i++)
        if (meta_role_of(&t->partitions[i], broker) != META_ABSENT)
            return true;
    return false;
}

// Stops the node if the metadata needs something that this broker is not configured for.
static void check_metadata(struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    char err[400];
    for (uint32_t i = 0; i < img->topics_n && !cfg_tiers(n->m->cfg); i++)
        if (is_tiered_here(img->topics[i], img->node_id))
            node_fail(n, -EINVAL,
                      "topic %s is tiered, and its older records could not be read here: move it off this "
                      "broker first or, if Sluice has tiered it, set remote.log.storage.system.enable=true "
                      "and sluice.tier.url",
                      img->topics[i]->name);
    if (dirs_check_version(n->m, err, sizeof(err)) || acls_check_enforced(n->m, err, sizeof(err)))
        node_fail(n, -EINVAL, "%s", err);
}

// Fiber. Has the last run's registration fenced, retrying while no controller responds. Returns false if the controller refuses, as when
// it no longer knows that registration.
static bool fence_last_run(struct node *n)
{
    struct kp_broker_heartbeat_response out;
    while (goes_on(n)) {
        int rc = send_heartbeat(n, n->self.previous_epoch, true, &out);
        if (rc >= 0 && rc != KERR_REQUEST_TIMED_OUT)
            return rc == 0 && out.is_fenced;
        node_pause(n, AGAIN_MS);
    }
    return true;
}

static void store_incarnation(struct node *n)
{
    int rc = node_store_incarnation(n);
    if (rc)
        node_fail(n, rc, "%s/sluice.incarnation: %s", n->m->dir, strerror(-rc));
}

// Returns whether the last run shut down cleanly but could not tell a controller, as when the whole cluster stops. Unlike a crash, that
// proves on any machine that the run is over. If this disk is a copy whose original has started since, the progress has already voided
// the previous epoch.
static bool stopped_unfenced(const struct node *n)
{
    const struct meta_broker *b = registration(n);
    return b && !b->fenced && b->epoch == n->clean_epoch && b->epoch == n->self.previous_epoch &&
           n->progress.found >= 0 && !SL_CANARY(CLEAN_STOP_AWAITS_SESSION);
}

static void choose_incarnation(struct node *n)
{
    struct meta *m = n->m;
    bool in_doubt = identity_before_registration(n, registration(n));
    if (progress_went_back(n)) {
        sl_log(SL_ERROR, "node",
               "the disk went back in time: the metadata has a later state of this broker dir=%s", m->dir);
        n->self.whole = false;
    }
    const struct incarnation last = n->self;
    n->self = incarnation_next(&last, &n->here, registration(n), n->clean_epoch);
    m->broker_epoch = n->self.previous_epoch;
    if (registration(n) && registration(n)->epoch != n->self.previous_epoch)
        sl_log(SL_WARN, "node",
               "this broker may have lost records: its replicas count again when they have caught up");
    if (sl_uuid_is_zero(&n->self.id) && stopped_unfenced(n))
        (void)fence_last_run(n);
    bool keeps_id = !sl_uuid_is_zero(&n->self.id) && (SL_CANARY(SAME_EPOCH_NEW_LIFE) || fence_last_run(n));
    // If a replica may be reported as lost, the broker needs a new incarnation, and so a new broker epoch. That voids the last run's
    // directory assignments, and what leaders remember of its fetches.
    if ((keeps_id && (!in_doubt || SL_CANARY(DOUBT_KEEPS_EPOCH))) || n->failed)
        return;
    meta_random_id(m, &n->self.id);
    incarnation_inherit(&n->self, &last);
    store_incarnation(n);
}

static const char *refusal(int error)
{
    switch (error) {
    case KERR_DUPLICATE_BROKER_REGISTRATION:
        return "another broker with this node.id runs, or its session is not over yet";
    case KERR_UNSUPPORTED_VERSION:
        return "the cluster has finalized a feature that this broker does not support";
    case KERR_INVALID_REGISTRATION:
        return "the registration is invalid, as it is when a log directory is a copy of another broker's";
    case KERR_CLUSTER_AUTHORIZATION_FAILED:
        return "this broker's principal lacks ClusterAction on the cluster";
    default:
        return reason(error);
    }
}

// The pause is 100 ms while a restarted broker waits out its old session. Only after 10 s does it grow, up to a second.
static int64_t registration_pause_ms(const struct node *n, uint64_t began)
{
    int64_t waited_ms = (int64_t)((reactor_now(n->m->r) - began) / NODE_MS);
    return SL_MIN(SL_MAX(waited_ms / 100, (int64_t)AGAIN_MS), (int64_t)10 * AGAIN_MS);
}

// An unreachable quorum is waited for without limit. Only refusals count towards the registration's timeout.
static void register_broker(struct node *n)
{
    uint64_t give_up = 0, warn = 0, began = reactor_now(n->m->r);
    SL_ASSERT(!node_admitted(n));
    // Not earlier: the stored incarnation must first record any loss that the old value has revealed.
    progress_raise_at_start(n);
    for (; goes_on(n); node_pause(n, registration_pause_ms(n, began))) {
        int rc = send_registration(n, ASK_MS);
        n->broker = rc ? BROKER_UNREGISTERED : BROKER_REGISTERED;
        if (!rc || node_leaving(n))
            return;
        if (rc < 0 || !give_up)
            give_up = node_in(n, cfg_int(n->m->cfg, CFG_INITIAL_BROKER_REGISTRATION_TIMEOUT_MS));
        if (node_past(n, give_up))
            node_fail(n, -EPERM, "broker registration failed node.id=%d: %s", n->m->id.node_id, refusal(rc));
        if (node_past(n, warn)) {
            sl_log(SL_WARN, "node", "broker registration failed, retrying node.id=%d: %s", n->m->id.node_id,
                   refusal(rc));
            warn = node_in(n, WARN_MS);
        }
    }
}

static bool is_named_leader(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++)
            if (img->topics[i]->partitions[k].leader == img->node_id)
                // NOLINTNEXTLINE(misc-redundant-expression): canaries are constants outside the simulator
                return !SL_CANARY(LEADS_ON_AFTER_RESTART) && !SL_CANARY(SAME_EPOCH_NEW_LIFE);
    return false;
}

// Kafka 3's controllers register a new incarnation without changing its partitions, and followers may have records of the last run's
// leader epoch that this disk lacks. Only fencing ends that epoch, and only an unfenced broker can be fenced.
static void unfence_to_be_fenced(struct node *n)
{
    struct kp_broker_heartbeat_response out;
    sl_log(SL_INFO, "node", "the last run's leaderships have outlasted the registration: giving them up");
    if (send_heartbeat(n, n->m->broker_epoch, false, &out))
        return;
    uint64_t until = node_in(n, ASK_MS);
    while (goes_on(n) && in_image(n) && registration(n)->fenced && !node_past(n, until))
        fiber_cond_wait(&n->changed, until);
}

// Sends heartbeats that ask to stay fenced, until the image has the registration and names this broker as leader of nothing.
static void catch_up(struct node *n)
{
    struct kp_broker_heartbeat_response out;
    while (goes_on(n)) {
        int64_t offset_sent = n->published;
        int rc = send_heartbeat(n, n->m->broker_epoch, true, &out);
        bool is_current = !rc && out.is_caught_up && in_image(n) &&
                          (registration(n)->fenced || SL_CANARY(SAME_EPOCH_NEW_LIFE));
        if (is_current && is_named_leader(n)) {
            unfence_to_be_fenced(n);
        } else if (is_current) {
            SL_ASSERT(n->broker == BROKER_REGISTERED && n->m->broker_epoch >= 0);
            n->broker = BROKER_ADMITTED;
            loader_republish(n);
            return;
        }
        if (rc == KERR_STALE_BROKER_EPOCH)
            node_fail(n, -EPERM, "node.id=%d was unregistered, or another broker has taken it",
                      n->m->id.node_id);
        if (offset_sent == n->published)
            fiber_cond_wait(&n->changed, node_in(n, AGAIN_MS));
    }
}

// ---- serving ----------------------------------------------------------------------------------------------
void node_dir_offline(struct meta *m, uint32_t dir)
{
    struct node *n = m->node;
    n->m->id.dirs[dir].online = false;
    n->beat_due = true;
    if (!n->dir_failed_at)
        n->dir_failed_at = reactor_now(n->m->r);
    loader_republish(n);
}

// Sends a changed cordon in a heartbeat at once, because until then the controller places partitions as before.
void lifecycle_check_cordons(struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    if (!node_admitted(n))
        return;
    n->beat_due |= cordons_reported(img) != n->cordons_sent;
    bool need_level = cordons_need_level(img, img->config);
    if (need_level && !n->cordons_need_level)
        sl_log(SL_WARN, "config", CORDONS_KEY ": " CORDONS_NEED_LEVEL, img->node_id);
    n->cordons_need_level = need_level;
}

// Stops the node if the controller cannot be notified of a failed directory in time. Until it knows, the partitions there keep their
// leader.
static void check_dirs_reported(struct node *n, bool responded)
{
    int64_t limit = cfg_int(n->m->cfg, CFG_LOG_DIR_FAILURE_TIMEOUT_MS);
    if (responded && !n->beat_due)
        n->dir_failed_at = 0;
    if (n->dir_failed_at && (int64_t)((reactor_now(n->m->r) - n->dir_failed_at) / 1000000) > limit)
        node_fail(n, -EIO,
                  "a log directory is offline, and no controller could be notified within "
                  "log.dir.failure.timeout.ms");
}

static bool logs_open(const struct node *n)
{
    return n->m->image->pub.broker_epoch >= 0 && !n->m->publishing.pending;
}

// Stops the node if its registration is gone. Lets clients in when the broker is first unfenced.
static void look_at_image(struct node *n)
{
    const struct meta *m = n->m;
    if (!in_image(n)) {
        node_fail(n, -EPERM, "node.id=%d was unregistered, or another broker has taken it", m->id.node_id);
    } else if (!n->listening && logs_open(n) && !registration(n)->fenced) {
        n->listening = true;
        sl_log(SL_INFO, "node", "registered node.id=%d broker.epoch=%lld controller=%d topics=%u",
               m->id.node_id, (long long)m->broker_epoch, n->status->leader_id, m->image->pub.topics_n);
        n->host.serving(n->host.arg);
    }
}

// The heartbeat loop. It returns at shutdown, after a fatal error, or when the disk turns out to have been rolled back.
static void serve(struct node *n)
{
    struct kp_broker_heartbeat_response out;
    const struct meta *m = n->m;
    bool ready = false;
    SL_ASSERT(node_admitted(n));
    uint64_t trusted_at = rollback_is_worth_waiting(n) ? node_in(n, ROLLBACK_WAIT_MS) : 0;
    for (uint64_t next = node_in(n, AGAIN_MS); goes_on(n) && !n->went_back; look_at_image(n)) {
        bool may_lead = logs_open(n) && node_past(n, trusted_at) && !n->doubts &&
                        (!n->identity.unreported || SL_CANARY(UNFENCED_BEFORE_LOST));
        if (!node_past(n, next) && !n->beat_due && (ready || !may_lead)) {
            fiber_cond_wait(&n->changed, next);
            continue;
        }
        ready |= may_lead;
        // A registration from before metadata.version supported directories is repeated, now with the directories.
        if (in_image(n) && !registration(n)->dirs_n && version_partition(m) >= 1)
            (void)send_registration(n, ASK_MS);
        bool steps_aside = n->resign.bounce || monitor_wants_fence(n);
        int rc = send_heartbeat(n, m->broker_epoch, !ready || steps_aside, &out);
        contact_heartbeat(n, !rc, !rc && out.is_fenced);
        n->resign.bounce &= rc || !out.is_fenced;
        if (rc)
            SL_LOG_EVERY(WARN_MS, SL_WARN, "node", "a heartbeat failed: %s", refusal(rc));
        check_dirs_reported(n, !rc);
        if (!rc && goes_on(n) &&
            (node_past(n, n->progress.quiet_until) || n->progress.sent < n->progress.urgent))
            report_progress(n, ASK_MS);
        next = node_in(n, rc || out.is_fenced
                              ? AGAIN_MS
                              : SL_MAX(cfg_int(m->cfg, CFG_BROKER_HEARTBEAT_INTERVAL_MS), (int64_t)1));
        if (progress_is_unreported(n) && !node_past(n, n->progress.quiet_until))
            next = SL_MIN(next, n->progress.quiet_until);
    }
}

// ---- leaving ----------------------------------------------------------------------------------------------
// Gives up an incarnation whose disk was rolled back. The loss is stored first, because a restart would not detect it again.
static void disown(struct node *n)
{
    n->broker = BROKER_REGISTERED;
    n->went_back = n->self.whole = false;
    n->self.previous_epoch = n->m->broker_epoch;
    n->m->broker_epoch = -1;
    loader_republish(n);
    store_incarnation(n);
    (void)fence_last_run(n);
}

static bool another_broker_serves(const struct node *n)
{
    const struct meta_image *img = &n->m->image->pub;
    for (const struct meta_broker *b = img->brokers; b < img->brokers + img->brokers_n; b++)
        if (!b->fenced && b->id != img->node_id)
            return true;
    return SL_CANARY(LAST_BROKER_LINGERS);
}

// Some clients hang if they find a closed port where they expect their coordinator, instead of an error that says it has moved. But
// producers of *fragile* topics (acks=0 or kafkajs) lose records through such errors, which is worse.
static bool is_worth_lingering(const struct node *n)
{
    return (n->host.health->clients > 0 || SL_CANARY(IDLE_BROKER_LINGERS)) && !n->failed && in_image(n) &&
           !registration(n)->fenced && another_broker_serves(n) &&
           !fragile_topics_exist(n->host.health, reactor_now(n->m->r));
}

// Keeps responding to clients for a while after the broker was fenced. That ends early if no other broker is unfenced, as when the whole
// cluster stops, because there is nowhere to send them.
static void linger(struct node *n, uint64_t fenced_at)
{
    uint64_t latest = SL_CANARY(LINGER_UNBOUNDED) ? UINT64_MAX : node_stop_deadline(n);
    uint64_t until = SL_MIN(fenced_at + META_LISTED_MS * NODE_MS, latest),
             end = fenced_at + LAST_MS * NODE_MS;
    while (n->lingers && !n->failed && another_broker_serves(n) && !node_past(n, until) &&
           !SL_CANARY(STOP_CLOSES_EARLY)) {
        fiber_cond_wait(&n->changed, until);
        end = node_in(n, LAST_MS);
    }
    if (n->lingers && node_past(n, until))
        sl_log(SL_INFO, "node", "lingered for clients connections=%d", n->host.health->clients);
    if (!node_past(n, end))
        fiber_sleep(end - reactor_now(n->m->r));
}

// The controlled shutdown. If the controller does not respond, the broker stops anyway, and its leaderships move when its session ends.
static void hand_over(struct node *n)
{
    struct kp_broker_heartbeat_response out;
    n->host.hand_over(n->host.arg, n->leaving_since);
    n->lingers = is_worth_lingering(n);
    uint64_t deadline = node_in(n, within_stop(n, LEAVE_MS));
    int rc = send_heartbeat(n, n->m->broker_epoch, true, &out);
    if (rc) {
        sl_log(SL_WARN, "node", "leaderships move only when this broker's session ends: %s", reason(rc));
        return;
    }
    while (in_image(n) && !registration(n)->fenced && !n->m->broken && !node_past(n, deadline))
        fiber_cond_wait(&n->changed, deadline);
    uint64_t fenced_at = reactor_now(n->m->r);
    progress_raise_at_stop(n);
    report_progress(n, within_stop(n, REPORT_MS));
    linger(n, fenced_at);
}

// Unregistering a broker stops it, but a supervisor may start it again. Such a decommissioned broker waits here instead of registering.
static void await_recommission(struct node *n)
{
    int32_t id = n->m->id.node_id;
    while (goes_on(n) && !registration(n) && node_flag_is_set(&n->m->image->pub, id, NODE_FLAG_REMOVED)) {
        SL_LOG_EVERY(WARN_MS, SL_WARN, "node",
                     "node.id=%d was decommissioned: stop this node, or run `sluice broker recommission %d`",
                     id, id);
        node_pause(n, AGAIN_MS);
    }
}

void lifecycle_fiber(void *node)
{
    static void (*const steps[])(struct node *) = {choose_incarnation, register_broker, catch_up, serve};
    struct node *n = node;
    await_metadata(n);
    await_recommission(n);
    if (goes_on(n))
        check_metadata(n);
    for (size_t i = 0; goes_on(n); i++) {
        steps[i % SL_ARRAY_LEN(steps)](n);
        if (n->went_back)
            disown(n);
    }
    if (node_admitted(n) && cfg_bool(n->m->cfg, CFG_CONTROLLED_SHUTDOWN_ENABLE))
        hand_over(n);
    n->broker = BROKER_UNREGISTERED; // nothing leads any more, so no request waits for followers
    loader_republish(n);
    fiber_cond_broadcast(&n->changed);
    fiber_wait_done(&n->fibers);
}
