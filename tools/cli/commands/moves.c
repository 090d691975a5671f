// This file sends reassignments and elections to the controller, and follows their progress. See moves.h.
#include "tools/cli/commands/moves.h"

#include <errno.h>

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"

typedef struct kp_alter_partition_reassignments_request_reassignable_topic move_topic;
typedef struct kp_alter_partition_reassignments_request_reassignable_partition move;

static const struct client_to CONTROLLER = {.route = CLIENT_CONTROLLER};
enum {
    REQUEST_TIMEOUT_MS = 60000,
    PARTS_PER_REQUEST = 1000,
    IDLE_TIMEOUTS = 10,
    CAUSE_MAX = MOVES_CAUSE_MAX
};
enum { HAND_OVER_MS = 5000, ELECTION_TRIES = 3 }; // a leader reports an obstacle within the former
enum {
    NEARLY_COPIED_BYTES = 1 << 20,
    JOIN_MS = 10000
}; // a replica that lacks less usually joins the ISR in that time

// ---- requests -------------------------------------------------------------------------------------------------------------
// Groups the next chosen partitions from *at on by topic, as many as one request takes. Returns the number of topics.
static int32_t next_batch(struct layout *l, uint32_t *at, move_topic **out)
{
    move_topic *topics = *out = must_array(&l->arena, PARTS_PER_REQUEST, sizeof(*topics));
    move *moves = must_array(&l->arena, PARTS_PER_REQUEST, sizeof(*moves));
    int32_t n = 0;
    for (int32_t used = 0; *at < l->parts_n && used < PARTS_PER_REQUEST; (*at)++) {
        const struct layout_part *p = &l->parts[*at];
        if (!p->chosen)
            continue;
        if (!n || topics[n - 1].name.p != p->topic)
            topics[n++] = (move_topic){kp_str_of(p->topic), &moves[used], 0};
        topics[n - 1].partitions_n++;
        moves[used++] = (move){p->index, p->target.v, p->target.n};
    }
    return n;
}

static bool check_results(struct layout *l, const struct kp_alter_partition_reassignments_response *resp,
                          bool *outdated)
{
    struct cli *c = l->c;
    if (resp->error_code)
        return !cli_refused(c, "cluster", c->brokers, resp->error_code, resp->error_message);
    for (int32_t t = 0; t < resp->responses_n; t++) {
        for (int32_t i = 0; i < resp->responses[t].partitions_n; i++) {
            int16_t error = resp->responses[t].partitions[i].error_code;
            struct layout_part *p =
                layout_part(l, resp->responses[t].name, resp->responses[t].partitions[i].partition_index);
            if (p && error && p->target.n > 0)
                p->chosen = false;
            if (error == KERR_INVALID_REPLICATION_FACTOR && outdated)
                *outdated = true;
            else if (error && error != KERR_UNKNOWN_TOPIC_OR_PARTITION &&
                     error != KERR_NO_REASSIGNMENT_IN_PROGRESS)
                return !cli_refused(c, "topic", cli_text(c, resp->responses[t].name), error,
                                    resp->responses[t].partitions[i].error_message);
        }
    }
    return true;
}

bool moves_start(struct layout *l, bool *outdated)
{
    struct kp_alter_partition_reassignments_response resp;
    struct kp_alter_partition_reassignments_request req = {
        .timeout_ms = REQUEST_TIMEOUT_MS,
        .allow_replication_factor_change =
            !outdated || client_version(l->c->client, l->named.n ? l->via : CONTROLLER,
                                        KEY_ALTER_PARTITION_REASSIGNMENTS) == 0};
    for (uint32_t at = 0; (req.topics_n = next_batch(l, &at, &req.topics)) > 0;)
        if (!layout_ask_controller(l, KEY_ALTER_PARTITION_REASSIGNMENTS, &req, &resp, &resp.error_code) ||
            !check_results(l, &resp, outdated))
            return false;
    return true;
}

bool moves_cancel(struct layout *l)
{
    for (uint32_t i = 0; i < l->parts_n; i++)
        l->parts[i].target = (struct id_list){NULL, -1};
    return moves_start(l, NULL);
}

static void take_results(struct layout *l, const struct kp_elect_leaders_response *m,
                         char obstacle[CAUSE_MAX])
{
    for (int32_t i = 0; i < m->replica_election_results_n; i++) {
        const struct kp_elect_leaders_response_replica_election_result *t = &m->replica_election_results[i];
        for (int32_t k = 0; k < t->partition_result_n; k++) {
            struct layout_part *p = layout_part(l, t->topic, t->partition_result[k].partition_id);
            struct kp_str why = t->partition_result[k].error_message;
            int16_t error = t->partition_result[k].error_code;
            if (!p)
                continue;
            p->chosen = error == KERR_REQUEST_TIMED_OUT;
            if (why.n <= 0)
                why = kp_str_of(kerr_name(error));
            if (p->chosen || (error == KERR_POLICY_VIOLATION && !obstacle[0]))
                snprintf(obstacle, CAUSE_MAX, "%s-%d: %.*s", p->topic, p->index, why.n, why.p);
        }
    }
}

static bool elect(struct layout *l, bool force, char obstacle[CAUSE_MAX])
{
    uint64_t timeout_ms = (client_deadline(l->c->client) - reactor_now(reactor_current())) / MS;
    struct kp_elect_leaders_request req = {
        .timeout_ms = (int32_t)SL_MIN(timeout_ms / 2 + 1, (uint64_t)HAND_OVER_MS), .force = force};
    obstacle[0] = 0;
    struct kp_elect_leaders_response resp;
    move_topic *topics = NULL;
    for (uint32_t at = 0; (req.topic_partitions_n = next_batch(l, &at, &topics)) > 0;) {
        req.topic_partitions =
            must_array(&l->arena, (size_t)req.topic_partitions_n, sizeof(*req.topic_partitions));
        for (int32_t t = 0; t < req.topic_partitions_n; t++) {
            int32_t n = topics[t].partitions_n, *indexes = must_array(&l->arena, (size_t)n, sizeof(*indexes));
            for (int32_t i = 0; i < n; i++)
                indexes[i] = topics[t].partitions[i].partition_index;
            req.topic_partitions[t] =
                (struct kp_elect_leaders_request_topic_partitions){topics[t].name, indexes, n};
        }
        if (!layout_ask_controller(l, KEY_ELECT_LEADERS, &req, &resp, &resp.error_code))
            return false;
        if (resp.error_code)
            return !cli_refused(l->c, "cluster", l->c->brokers, resp.error_code, KP_STR_NULL);
        take_results(l, &resp, obstacle);
    }
    return true;
}

static uint32_t count_chosen(const struct layout *l)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < l->parts_n; i++)
        n += l->parts[i].chosen;
    return n;
}

// Of the broker that is queried. One that does not respond counts as Sluice.
static bool is_kafka(struct layout *l)
{
    return client_version(l->c->client, l->via, KEY_APPEND_AT) == -EPROTONOSUPPORT;
}

static bool elect_or_explain(struct layout *l, bool may_force, char obstacle[CAUSE_MAX])
{
    char known[CAUSE_MAX];
    snprintf(known, sizeof(known), "%s", obstacle);
    if (!elect(l, false, obstacle))
        return false;
    if (!count_chosen(l))
        return true;
    if (!may_force || !cli_flag(l->c, "force")) {
        if (strcmp(known, obstacle) != 0)
            cli_warn("%s%s", obstacle,
                     !may_force || is_kafka(l)
                         ? ""
                         : " --force replaces the leader, but may lose records written with acks=1");
        return true;
    }
    cli_warn("%s Forced elections, which may lose records written with acks=1: %u", obstacle,
             count_chosen(l));
    return elect(l, true, obstacle);
}

bool moves_elect(struct layout *l, char obstacle[MOVES_CAUSE_MAX])
{
    return elect_or_explain(l, true, obstacle);
}

bool moves_elect_all(struct layout *l)
{
    char obstacle[CAUSE_MAX] = "";
    for (uint32_t left = count_chosen(l), tries = 0; left && tries < ELECTION_TRIES; left = count_chosen(l)) {
        if (!elect_or_explain(l, false, obstacle))
            return false;
        tries = count_chosen(l) < left ? 1 : tries + 1;
    }
    return true;
}

// ---- waiting --------------------------------------------------------------------------------------------------------------
struct sample {
    uint64_t at;          // ns of the reactor's clock
    int64_t left, copied; // bytes
    uint32_t moving, blocked;
    char cause[CAUSE_MAX]; // of a blocked partition
};

// A reassignment needs its new replicas in sync, and all that stay if it lowers the replication factor.
static struct id_list needed_replicas(const struct layout_part *p)
{
    return p->adding.n < p->removing.n ? p->replicas : p->adding;
}

static bool awaits_hand_over(const struct layout_part *p)
{
    struct id_list needed = needed_replicas(p);
    for (int32_t i = 0; i < needed.n; i++)
        if (!id_list_has(p->removing, needed.v[i]) && !id_list_has(p->isr, needed.v[i]))
            return false;
    return id_list_has(p->removing, p->leader);
}

static bool is_blocked(const struct layout *l, const struct layout_part *p, bool sluice,
                       char cause[CAUSE_MAX])
{
    struct id_list needed = needed_replicas(p);
    for (int32_t i = 0; i < needed.n; i++) {
        const struct layout_broker *b = layout_broker(l, needed.v[i]);
        bool up = b && b->up;
        if (id_list_has(p->removing, needed.v[i]) || (up && !id_list_has(p->offline, b->id)))
            continue;
        snprintf(cause, CAUSE_MAX, "%s-%d waits for broker %d, %s", p->topic, p->index, needed.v[i],
                 up ? "where its log directory is offline" : "which is down");
        return true;
    }
    const struct layout_broker *leader = layout_broker(l, p->leader);
    if (leader && !leader->up && p->adding.n && !p->copied && !awaits_hand_over(p)) {
        char remedy[64] = "";
        if (sluice)
            snprintf(remedy, sizeof(remedy), " (`sluice broker demote %d` replaces it)", p->leader);
        snprintf(cause, CAUSE_MAX, "%s-%d copies from broker %d, which does not respond%s", p->topic,
                 p->index, p->leader, remedy);
        return true;
    }
    if (p->leader < 0)
        snprintf(cause, CAUSE_MAX, "%s-%d has no leader to copy from", p->topic, p->index);
    return p->leader < 0;
}

static struct sample take_sample(const struct layout *l, bool sluice)
{
    struct sample s = {.at = reactor_now(reactor_current()), .moving = l->moving};
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        s.left += p->bytes * p->adding.n - p->copied;
        s.copied += p->copied;
        s.blocked += layout_is_moving(p) && is_blocked(l, p, sluice, s.cause);
    }
    return s;
}

// The estimate uses the net rate, so it accounts for what producers add meanwhile.
static void show_progress(const struct cli *c, const struct sample *first, const struct sample *now)
{
    char size[OUT_SIZE_MAX], estimate[64] = "time left unknown";
    if (now->left < first->left && !now->blocked) {
        double s =
            (double)now->left / (double)(first->left - now->left) * (double)(now->at - first->at) / 1e9;
        if (s < 120)
            snprintf(estimate, sizeof(estimate), "about %.0f s left", s);
        else if (s < 7200)
            snprintf(estimate, sizeof(estimate), "about %.0f min left", s / 60);
        else
            snprintf(estimate, sizeof(estimate), "about %.1f h left", s / 3600);
    }
    cli_note(c, "partitions being reassigned: %u, %s to copy, %s%s%s", now->moving,
             out_size_text(now->left, size), estimate, now->blocked ? "; " : "", now->cause);
}

// Such a move ends with the election of its preferred leader. So a request for that names its obstacle, and can force it.
static bool hasten_hand_overs(struct layout *l, char obstacle[CAUSE_MAX])
{
    for (struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++)
        p->chosen = awaits_hand_over(p);
    return moves_elect(l, obstacle);
}

// A leader keeps a slow replica out of the ISR, also when that has caught up. Returns whether a move waits for one that may be such.
static bool warn_of_outsider(const struct layout *l)
{
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        struct id_list needed = needed_replicas(p);
        for (int32_t i = 0; i < needed.n; i++) {
            if (id_list_has(p->removing, needed.v[i]) || id_list_has(p->isr, needed.v[i]))
                continue;
            cli_warn("%s-%d waits for broker %d to join the ISR; `sluice doctor` shows whether it is kept "
                     "out as slow",
                     p->topic, p->index, needed.v[i]);
            return true;
        }
    }
    return false;
}

static bool follow_copies(struct layout *l)
{
    if (!layout_read(l))
        return false;
    bool sluice = l->moving && !is_kafka(l);
    struct sample first = take_sample(l, sluice), changed = first;
    uint64_t timeout = client_deadline(l->c->client) - first.at, unblocked_at = first.at, show_at = 0;
    char obstacle[CAUSE_MAX] = "";
    uint64_t warn_at = first.at + JOIN_MS * MS;
    while (l->moving) {
        struct sample now = take_sample(l, sluice);
        uint64_t elapsed = now.at - first.at;
        if (now.at >= show_at) {
            show_progress(l->c, &first, &now);
            show_at = now.at + SL_MIN(SECOND + elapsed / 2, 30 * SECOND);
        }
        if (now.moving != changed.moving || now.blocked ||
            now.left > (int64_t)now.moving * NEARLY_COPIED_BYTES)
            warn_at = now.at + JOIN_MS * MS;
        if (sluice && now.at >= warn_at && warn_of_outsider(l))
            warn_at = UINT64_MAX;
        if (now.copied != changed.copied || now.moving != changed.moving)
            changed = now;
        if (now.blocked < now.moving)
            unblocked_at = now.at;
        if (now.at - unblocked_at > timeout)
            return !cli_error(l->c,
                              "%s: repair that and run this command again, or run `sluice spread --cancel`",
                              now.cause);
        if (elapsed > SECOND && !hasten_hand_overs(l, obstacle))
            return false;
        if (now.at - changed.at > IDLE_TIMEOUTS * timeout && obstacle[0])
            return !cli_error(l->c, "a reassignment does not end: %s", obstacle);
        if (now.at - changed.at > IDLE_TIMEOUTS * timeout)
            return !cli_error(l->c,
                              "nothing was copied for %.0f s: check the throttles and `sluice status`, and "
                              "run this command "
                              "again, or run `sluice spread --cancel`",
                              (double)(now.at - changed.at) / 1e9);
        fiber_sleep(SL_MIN(SECOND / 10 + elapsed / 10, 5 * SECOND));
        if (!layout_read(l))
            return false;
    }
    return true;
}

// Copies the name and target of each partition that is being moved, since readings replace the layout.
static uint32_t list_expected(const struct layout *l, struct arena *a, struct layout_part *out)
{
    uint32_t n = 0;
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        struct id_list ids = p->chosen ? p->target : p->replicas;
        if (ids.n <= 0 || !(p->chosen || layout_is_moving(p)))
            continue;
        struct layout_part *x = &out[n++];
        x->topic = must_have(arena_strndup(a, p->topic, strlen(p->topic)));
        x->index = p->index;
        x->target.v = must_array(a, (size_t)ids.n, sizeof(*ids.v));
        for (int32_t i = 0; i < ids.n; i++)
            if (!id_list_has(p->removing, ids.v[i]))
                x->target.v[x->target.n++] = ids.v[i];
    }
    return n;
}

static bool has_arrived(const struct layout *l, const struct layout_part *expected)
{
    const struct layout_part *p = layout_part(l, kp_str_of(expected->topic), expected->index);
    return !p || id_list_equal(p->replicas, expected->target);
}

// The broker's metadata has the timeout to catch up with the controller.
bool moves_await(struct layout *l)
{
    struct arena a;
    arena_init(&a, 0);
    struct layout_part *expected = must_array(&a, l->parts_n, sizeof(*expected));
    uint32_t n = list_expected(l, &a, expected);
    bool ok = follow_copies(l);
    uint64_t deadline = client_deadline(l->c->client);
    for (uint32_t i = 0, tries = 0; ok && i < n;) {
        if (has_arrived(l, &expected[i]))
            i++;
        else if (client_pause(l->c->client, tries++, deadline))
            ok = layout_read(l);
        else
            ok = !cli_error(l->c, "the reassignment of %s-%d was cancelled or replaced", expected[i].topic,
                            expected[i].index);
    }
    arena_free(&a);
    return ok;
}
