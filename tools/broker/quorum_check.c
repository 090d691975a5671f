#include "tools/broker/quorum_check.h"

#include "engine/base/file_names.h"
#include "engine/base/time_units.h"
#include "engine/base/version.h"
#include "engine/client/peer.h"
#include "engine/meta/standalone/survey.h"
#include "engine/raft/format.h"
#include "engine/raft/probe.h"
#include "engine/raft/survey.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "tools/broker/notify.h"

#include <stdio.h>

enum { PAUSE_MS = 100, REMIND_MS = 10000, RESPONSE_BYTES = 1 << 20 };

#define METADATA_DIR META_TOPIC_NAME "-0/"

// A file that cannot be examined counts as there: the start reports that error later.
static bool has_file(const struct broker *b, const char *name)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    (void)snprintf(path, sizeof(path), "%s/%s", b->dirs[b->meta_dir].path, name);
    return fio_stat(path, &st) != -ENOENT;
}

static bool was_cluster_node(const struct broker *b)
{
    return has_file(b, MEMBERSHIP_FILE) || has_file(b, RESERVE_FILE) || has_file(b, METADATA_DIR RLOG_TAIL);
}

// Also if the directory does not tell who votes, or cannot be read.
static bool is_sole_voter(const struct broker *b)
{
    struct raft_survey found;
    int rc = raft_survey(b->dirs[b->meta_dir].path, (int32_t)cfg_int(b->cfg, CFG_NODE_ID), RAFT_COMPANY_NONE,
                         &found);
    return rc || found.sole_voter;
}

static const struct cfg_list *named_controllers(const struct config *cfg)
{
    const struct cfg_list *voters = cfg_list(cfg, CFG_CONTROLLER_QUORUM_VOTERS);
    return voters->count ? voters : cfg_list(cfg, CFG_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS);
}

// ---- a configuration without a quorum -------------------------------------------------------------------------------------
int quorum_check_named(struct broker *b)
{
    const struct config *cfg = b->cfg;
    if (cfg_value_from(cfg, CFG_PROCESS_ROLES) == CFG_FROM_DEFAULT ||
        !cfg_list(cfg, CFG_CONTROLLER_LISTENER_NAMES)->count || named_controllers(cfg)->count ||
        cfg_uses_zookeeper(cfg))
        return 0;
    const char *dir = b->dirs[b->meta_dir].path;
    bool has_run = has_file(b, METADATA_DIR "quorum-state") ||
                   (!was_cluster_node(b) && (has_file(b, CLOCK_FILE) || meta_is_given_up(dir)));
    if (has_run && is_sole_voter(b))
        return 0;
    return boot_fail(
        b, -EINVAL,
        "process.roles and controller.listener.names are set, but neither controller.quorum.voters "
        "nor controller.quorum.bootstrap.servers is: set one of them, and check its spelling%s",
        has_run || was_cluster_node(b) ? ". The log directory belongs to a node of a cluster"
                                       : ". For a standalone broker, remove process.roles");
}

// ---- a standalone broker that becomes a cluster node ----------------------------------------------------------------------
// Every start of Sluice leaves CLOCK_FILE. Kafka's only voter may have controllers as observers, which know its epoch.
// After a crash, opening the metadata log asks for a clean shutdown as a standalone broker first.
static bool has_standalone_history(const struct broker *b)
{
    return store_kind(b->dirs[b->meta_dir].store) != STORE_OURS && has_file(b, CLOCK_FILE) &&
           has_file(b, METADATA_DIR "quorum-state") && !was_cluster_node(b) && is_sole_voter(b);
}

// A new controller has no ACLs, so it tells its epoch only to super users. But anybody may ask whether it has metadata.
// 1: it has; 0: it has none; -1: it does not tell.
static int32_t ask_for_metadata(struct peer *peer, struct arena *arena, uint32_t timeout_ms)
{
    const struct kp_api_versions_request request = {.client_software_name = KP_STR_LIT("sluice"),
                                                    .client_software_version = KP_STR_LIT(SLUICE_VERSION),
                                                    .cluster_id = KP_STR_NULL,
                                                    .node_id = -1};
    struct kp_api_versions_response m = {0};
    if (peer_ask(peer, KEY_API_VERSIONS, &request, &m, arena, timeout_ms) || m.error_code)
        return -1;
    return m.finalized_features_n > 0;
}

// The controller's epoch, which is 0 until it has met a quorum. -1: it does not tell, and `why` has the reason.
static int32_t ask_epoch(const struct config *cfg, const struct raft_address *at, char *why, size_t cap)
{
    uint32_t timeout_ms = (uint32_t)SL_MAX(cfg_int(cfg, CFG_CONTROLLER_QUORUM_REQUEST_TIMEOUT_MS), 1);
    struct raft_probe probe;
    struct kp_fetch_response m = {0};
    struct peer peer;
    struct arena arena;
    raft_probe_init(&probe, KP_STR_NULL); // a broker that began by mistake may have made up its cluster id
    arena_init(&arena, RESPONSE_BYTES);
    peer_init(&peer, reactor_current(), cfg, PEER_CONTROLLER, "sluice-quorum");
    int rc = peer_open(&peer, -1, at->host, at->port, timeout_ms);
    rc = rc ? rc : peer_ask(&peer, KEY_FETCH, &probe.request, &m, &arena, timeout_ms);
    bool told = !rc && !m.error_code && m.responses_n == 1 && m.responses->partitions_n == 1;
    int32_t epoch = told ? SL_MAX(m.responses->partitions->current_leader.leader_epoch, -1) : -1;
    if (!rc && m.error_code == KERR_CLUSTER_AUTHORIZATION_FAILED)
        epoch = ask_for_metadata(&peer, &arena, timeout_ms);
    if (epoch < 0)
        (void)snprintf(why, cap, "%s:%u: %s", at->host, at->port,
                       peer.link.said[0] ? peer.link.said
                       : rc              ? link_strerror(rc)
                       : m.error_code    ? kerr_name(m.error_code)
                                         : "it names no epoch");
    peer_end(&peer);
    arena_free(&arena);
    return epoch;
}

// Asks each of the other controllers once. Returns how many have no quorum, or -errno with b->text.
static int count_new_controllers(struct broker *b, const struct cfg_list *named, char *why, size_t cap)
{
    int count = 0;
    for (size_t i = 0; i < named->count; i++) {
        struct raft_node other;
        if (!raft_parse_node(named->items[i], &other))
            return boot_fail(b, -EINVAL, "%s is not the address of a controller", named->items[i]);
        if (other.id == cfg_int(b->cfg, CFG_NODE_ID))
            continue;
        int32_t epoch = ask_epoch(b->cfg, &other.address, why, cap);
        if (epoch > 0)
            return boot_fail(
                b, -EEXIST,
                "%s has the metadata of a standalone broker, but the controller at %s:%u already "
                "belongs to a quorum. To join it, move this node's log directories aside and start "
                "with empty ones; see \"A node ran standalone by mistake\" in RECOVERY.md",
                b->dirs[b->meta_dir].path, other.address.host, other.address.port);
        count += epoch == 0;
    }
    return count;
}

int quorum_check_history(struct broker *b)
{
    const struct cfg_list *named = named_controllers(b->cfg);
    if (!named->count || !cfg_is_controller(b->cfg) || !has_standalone_history(b))
        return 0;
    for (;; fiber_sleep(PAUSE_MS * MS)) {
        char why[LINK_SAID_MAX + 300] = "";
        int count = count_new_controllers(b, named, why, sizeof(why));
        if (count < 0 || (size_t)count >= named->count / 2)
            return SL_MIN(count, 0);
        notify_waiting("Waiting for the other controllers, to grow a standalone broker into a cluster");
        SL_LOG_EVERY(REMIND_MS, SL_INFO, "quorum",
                     "a standalone broker becomes a cluster node when a majority of the controllers is up: "
                     "start the others; last asked %s",
                     why);
    }
}
