// `sluice broker decommission` cordons nodes, moves their replicas, removes them from the quorum and unregisters them. `recommission`
// lets them back in. Every step may be repeated.
//
// The controller assigns nothing to a broker that is not registered. So success is reported only from metadata that shows the
// unregistration, and no replica.
#include "engine/meta/features.h"
#include "proto/checkup.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"
#include "proto/gen/remove_raft_voter_request.h"
#include "proto/gen/remove_raft_voter_response.h"
#include "proto/gen/unregister_broker_request.h"
#include "proto/gen/unregister_broker_response.h"
#include "proto/gen/unregister_controller_request.h"
#include "proto/gen/unregister_controller_response.h"
#include "tools/checkup/checkup.h"
#include "tools/access/lookup.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/moves.h"
#include "tools/cli/commands/overrides.h"
#include "tools/cli/commands/rebalance.h"
#include "tools/cli/commands/throttle.h"

typedef struct kp_describe_quorum_response_partition_data quorum;
typedef struct kp_describe_quorum_response_replica_state voter;

enum { SAFE_VOTERS = 3, UNREGISTER_TRIES = 10 };
enum { SILENT_MS = 5000 }; // a voter that runs fetches twice a second
#define NO_MAJORITY "the quorum would have no majority: add or start a controller"

// ---- the quorum -----------------------------------------------------------------------------------------------------------
// The result lives until the layout's next reading. NULL: reported.
static const quorum *read_quorum(struct layout *l)
{
    struct kp_describe_quorum_request_partition_data part = {0};
    struct kp_describe_quorum_request_topic_data topic = {KP_STR_LIT("__cluster_metadata"), &part, 1};
    const struct kp_describe_quorum_request req = {&topic, 1};
    struct kp_describe_quorum_response resp;
    uint64_t deadline = client_deadline(l->c->client);
    for (uint32_t tries = 0; layout_ask(l, KEY_DESCRIBE_QUORUM, &req, &resp); tries++) {
        const quorum *q =
            resp.topics_n > 0 && resp.topics[0].partitions_n > 0 ? resp.topics[0].partitions : NULL;
        int16_t error = (int16_t)(q ? q->error_code : resp.error_code);
        if (q && !error)
            return q;
        if (!kerr_retriable(error) || !client_pause(l->c->client, tries, deadline)) {
            cli_refused(l->c, "quorum of", l->c->brokers, error, resp.error_message);
            break;
        }
    }
    return NULL;
}

static const voter *find_voter(const quorum *q, int32_t id)
{
    for (int32_t i = 0; i < q->current_voters_n; i++)
        if (q->current_voters[i].replica_id == id)
            return &q->current_voters[i];
    return NULL;
}

// Returns the voter to remove next, or NULL. Dead ones go first, which keeps a majority, and the leader last, which saves elections.
static const voter *next_voter(const struct layout *l, const quorum *q)
{
    const voter *next = NULL;
    for (const voter *v = q->current_voters; v < q->current_voters + q->current_voters_n; v++)
        if (id_list_has(l->named, v->replica_id) &&
            (!next || v->last_fetch_timestamp < next->last_fetch_timestamp))
            next = v;
    return next;
}

// Counts the voters that stay, and returns whether a majority of them runs.
static bool keeps_majority(const struct layout *l, const quorum *q, int *staying)
{
    const voter *leader = find_voter(q, q->leader_id);
    int running = 0;
    *staying = 0;
    for (const voter *v = q->current_voters; v < q->current_voters + q->current_voters_n; v++) {
        if (id_list_has(l->named, v->replica_id))
            continue;
        ++*staying;
        running += !leader || leader->last_fetch_timestamp - v->last_fetch_timestamp < SILENT_MS;
    }
    return running > *staying / 2;
}

static bool has_value(const config_list *list, const char *key)
{
    const config_entry *e = config_list_find(list, key);
    return e && e->value.n > 0;
}

// With ZooKeeper, a voter leaves the quorum by stopping, and any one voter can continue alone. False: reported.
static bool read_uses_zookeeper(struct layout *l, bool *out)
{
    if (l->via.route != CLIENT_NODE)
        return true;
    const config_list *list = overrides_read(l, RESOURCE_BROKER, overrides_broker_name(l->c, l->via.node));
    *out = list && has_value(list, "zookeeper.connect") && !has_value(list, "controller.quorum.voters") &&
           !has_value(list, "controller.quorum.bootstrap.servers");
    return list != NULL;
}

static bool check_quorum(struct layout *l, const quorum *q, bool zookeeper)
{
    const voter *leaving = next_voter(l, q);
    int staying = 0;
    if (!leaving)
        return true;
    if (!keeps_majority(l, q, &staying))
        return !cli_error(l->c, NO_MAJORITY " first (voters left: %d)", staying);
    if (sl_uuid_is_zero(&leaving->replica_directory_id))
        return !cli_error(l->c,
                          "node %d is a voter of a static quorum: raise kraft.version first; see \"Making a "
                          "static quorum dynamic\" in "
                          "MIGRATION.md. Or move its replicas with `sluice spread --without %d`, and keep it "
                          "as a controller",
                          leaving->replica_id, leaving->replica_id);
    cli_note(l->c, "voters: %d -> %d", q->current_voters_n, staying);
    if (staying >= SAFE_VOTERS || zookeeper)
        return true;
    cli_warn("with fewer than %d voters, the failure of one stops the quorum: add another controller first",
             SAFE_VOTERS);
    return cli_flag(l->c, "dry-run") || cli_sure(l->c, "The quorum will tolerate no failure.");
}

// False: it was refused for good, which is reported.
static bool ask_removal(struct layout *l, const voter *v)
{
    const struct kp_remove_raft_voter_request req = {KP_STR_NULL, v->replica_id, v->replica_directory_id};
    struct kp_remove_raft_voter_response resp;
    if (!layout_ask(l, KEY_REMOVE_RAFT_VOTER, &req, &resp))
        return false;
    if (!resp.error_code)
        cli_note(l->c, "node %d is no longer a voter", req.voter_id);
    else if (resp.error_code != KERR_VOTER_NOT_FOUND && !kerr_retriable(resp.error_code))
        return !cli_refused(l->c, "voter", overrides_broker_name(l->c, req.voter_id), resp.error_code,
                            resp.error_message);
    return true;
}

// The moves may have taken hours, so the majority is checked again. DescribeQuorum shows a change that is not committed yet, and that
// the next leader may undo, so the high watermark must reach the log end at which the voters were first seen to be gone.
static bool remove_voters(struct layout *l, bool zookeeper)
{
    uint64_t deadline = client_deadline(l->c->client);
    int32_t epoch = -1;
    int64_t end = 0;
    for (uint32_t tries = 0;; tries++) {
        const quorum *q = read_quorum(l);
        if (!q)
            return false;
        const voter *v = next_voter(l, q), *leader = find_voter(q, q->leader_id);
        const char *obstacle =
            "the quorum has not committed the change of its voters: check `sluice cluster`";
        int staying = 0;
        if (!v && leader) {
            end = epoch == q->leader_epoch ? end : leader->log_end_offset;
            epoch = q->leader_epoch;
            if (q->high_watermark >= end)
                return true;
        } else if (v && zookeeper) {
            obstacle = "with ZooKeeper a node is a voter while it runs: stop the nodes that leave";
        } else if (v && !keeps_majority(l, q, &staying)) {
            obstacle = NO_MAJORITY;
        } else if (v && !ask_removal(l, v)) {
            return false;
        }
        if (!client_pause(l->c->client, tries, deadline))
            return !cli_error(l->c, "%s, and run this command again", obstacle);
    }
}

// ---- registrations --------------------------------------------------------------------------------------------------------
// Brokers of Kafka 3 do not list fenced brokers, so each id is tried.
static bool unregister_all(struct layout *l)
{
    for (int32_t i = 0; i < l->named.n; i++) {
        const struct kp_unregister_broker_request req = {l->named.v[i]};
        struct kp_unregister_broker_response resp;
        if (!layout_ask(l, KEY_UNREGISTER_BROKER, &req, &resp))
            return false;
        if (!resp.error_code)
            cli_note(l->c, "broker %d is unregistered", req.broker_id);
        else if (resp.error_code != KERR_BROKER_ID_NOT_REGISTERED && !kerr_retriable(resp.error_code))
            return !cli_refused(l->c, "broker", overrides_broker_name(l->c, req.broker_id), resp.error_code,
                                resp.error_message);
    }
    return true;
}

static bool are_gone(const struct layout *l)
{
    for (int32_t i = 0; i < l->named.n; i++)
        if (layout_broker(l, l->named.v[i]))
            return false;
    return l->ordered && !l->hidden;
}

// A replica may be assigned by hand at any moment before the unregistration, so the brokers are checked before and after it.
static bool unregister(struct rebalance *r)
{
    struct layout *l = &r->layout;
    for (uint32_t tries = 0; tries < UNREGISTER_TRIES; tries++) {
        if (!layout_read(l) || !rebalance_finish(r) || !unregister_all(l) || !layout_read(l))
            return false;
        if (are_gone(l))
            return true;
        client_pause(l->c->client, tries, UINT64_MAX);
    }
    return !cli_error(
        l->c, "a broker is still registered, or has registered again: stop it, and run this command again");
}

static bool unregister_controller(struct layout *l, int32_t id)
{
    const struct kp_unregister_controller_request req = {id};
    struct kp_unregister_controller_response resp;
    uint64_t deadline = client_deadline(l->c->client);
    for (uint32_t tries = 0; layout_ask(l, KEY_UNREGISTER_CONTROLLER, &req, &resp); tries++) {
        if (!resp.error_code)
            cli_note(l->c, "controller %d is unregistered", id);
        if (!resp.error_code || resp.error_code == KERR_CONTROLLER_ID_NOT_REGISTERED)
            return true;
        if (!kerr_retriable(resp.error_code) || !client_pause(l->c->client, tries, deadline))
            return !cli_refused(l->c, "controller", overrides_broker_name(l->c, id), resp.error_code,
                                resp.error_message);
    }
    return false;
}

// Brokers do not list the registered controllers, so each id is tried. Below that level the active controller may lack the API.
static bool unregister_controllers(struct layout *l)
{
    struct kp_api_versions_response versions;
    int rc = cli_api_versions(l->c, l->via, &versions);
    if (rc) {
        cli_lost(l->c, rc);
        return false;
    }
    int level = cli_feature_level(&versions, KP_STR_LIT("metadata.version"));
    for (int32_t i = 0; i < l->named.n && level >= MV_UNREGISTRATION; i++)
        if (!unregister_controller(l, l->named.v[i]))
            return false;
    return true;
}

// ---- the commands ---------------------------------------------------------------------------------------------------------
// A flag distinguishes a node that an earlier run has removed from a mistyped id.
static bool check_nodes(struct layout *l)
{
    const quorum *q = read_quorum(l);
    const config_list *flags = q ? overrides_read(l, RESOURCE_BROKER, "") : NULL;
    for (int32_t i = 0; flags && i < l->named.n; i++) {
        int32_t id = l->named.v[i];
        if (!find_voter(q, id) && !overrides_have_flag(flags, id, NODE_FLAG_LEAVING) &&
            !layout_require_broker(l, id))
            return false;
    }
    return flags != NULL;
}

static void decommission(struct rebalance *r)
{
    struct layout *l = &r->layout;
    if (!layout_read(l) || !layout_require_all_topics(l) || !check_nodes(l) || !rebalance_plan(r))
        return;
    const quorum *q = read_quorum(l);
    bool zookeeper = false;
    if (!q || !read_uses_zookeeper(l, &zookeeper) || !check_quorum(l, q, zookeeper))
        return;
    if (cli_flag(l->c, "dry-run")) {
        rebalance_print(r);
        rebalance_confirm_writes(r);
        return;
    }
    if (!rebalance_confirm_writes(r) || !rebalance_cordon(r) || !rebalance_run(r) || !rebalance_finish(r) ||
        !overrides_put_flag(l, NODE_FLAG_REMOVED, true) || !overrides_put_flag(l, NODE_FLAG_DEMOTED, false))
        return;
    // The unregistration stops a broker. A KRaft voter must have left the quorum by then.
    if (zookeeper ? !unregister(r) || !remove_voters(l, true) : !remove_voters(l, false) || !unregister(r))
        return;
    if (!unregister_controllers(l))
        return;
    for (int32_t i = 0; i < l->named.n; i++)
        cli_done(l->c, "node", overrides_broker_name(l->c, l->named.v[i]), "decommissioned");
}

int broker_decommission(struct cli *c)
{
    struct rebalance r = {.goal = REBALANCE_EVACUATE};
    struct id_list nodes = {0};
    if (!id_list_of_arguments(c, &nodes) || !cli_bytes(c, "throttle", &r.rate))
        return CLI_WRONG;
    layout_init(&r.layout, c, nodes);
    decommission(&r);
    layout_free(&r.layout);
    return cli_status(c);
}

// Returns a running node of the command that some broker still takes for cordoned, or -1. Sets *reported if any broker can tell.
static int32_t find_cordoned(struct layout *l, bool *reported)
{
    static const char *const KEYS[] = {KP_HEALTH, NULL};
    for (const struct layout_broker *b = l->brokers; b < l->brokers + l->brokers_n; b++) {
        const config_list *report =
            b->up ? lookup_broker_configs(l->c->client, b->id, KEYS, &l->c->arena) : NULL;
        const config_entry *cordoned = report ? config_list_find(report, KP_CORDONED) : NULL;
        *reported |= cordoned != NULL;
        for (int32_t i = 0; cordoned && i < l->named.n; i++) {
            const struct layout_broker *named = layout_broker(l, l->named.v[i]);
            if (named && named->up && checkup_list_has(cordoned->value, named->id))
                return named->id;
        }
    }
    return -1;
}

// For brokers that do not report what the controller knows: a node of the command without an open log directory, or -1.
static int32_t find_closed(const struct layout *l)
{
    for (const struct layout_broker *b = l->brokers; b < l->brokers + l->brokers_n; b++)
        if (b->up && b->cordoned && id_list_has(l->named, b->id))
            return b->id;
    return -1;
}

// The controller learns that a cordon has ended from the broker's next heartbeat, and until then places nothing there. False: reported.
static bool await_open(struct layout *l, uint64_t heartbeat_ms)
{
    uint64_t deadline = client_deadline(l->c->client);
    bool reported = false;
    int32_t id = find_cordoned(l, &reported);
    for (uint32_t tries = 0; id >= 0 && client_pause(l->c->client, tries, deadline); tries++)
        id = find_cordoned(l, &reported);
    for (uint32_t tries = 0;
         !reported && (id = find_closed(l)) >= 0 && client_pause(l->c->client, tries, deadline); tries++)
        if (!layout_read(l))
            return false;
    if (id >= 0)
        return !cli_error(l->c,
                          "broker %d still gets no new partitions. If cordoned.log.dirs lists its "
                          "directories, empty it: `sluice config set broker %d cordoned.log.dirs=`",
                          id, id);
    if (!reported)
        fiber_sleep(2 * heartbeat_ms * 1000000);
    return true;
}

static void choose_moves_away(struct layout *l)
{
    for (struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++)
        p->chosen = layout_first_named(l, p->removing) >= 0;
}

static void recommission(struct layout *l)
{
    uint64_t heartbeat_ms = 0;
    if (!layout_read(l) || !check_nodes(l))
        return;
    choose_moves_away(l);
    if (!rebalance_confirm_cancel(l) || !overrides_put_flag(l, NODE_FLAG_REMOVED, false) ||
        !overrides_cordon(l, false, &heartbeat_ms))
        return;
    choose_moves_away(l);
    if (!moves_cancel(l) || !layout_read(l) || !throttle_restore(l) || !await_open(l, heartbeat_ms))
        return;
    for (int32_t i = 0; i < l->named.n; i++)
        cli_done(l->c, "node", overrides_broker_name(l->c, l->named.v[i]), "recommissioned");
}

int broker_recommission(struct cli *c)
{
    return layout_run_on_nodes(c, recommission);
}
