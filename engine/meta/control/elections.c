// The controller's elections that no change of a broker's state causes: ElectLeaders requests, and the periodic passes over all
// partitions. This file selects the partitions and builds the responses; change.c chooses each leader.
//
// A preferred election usually only asks the present leader to *hand over*, that is, to let its followers catch up first. The
// partition's result is then REQUEST_TIMED_OUT for now, and awaited.c replaces it when the leader has changed. A forced election skips
// the hand-over, and may lose records written with acks=1.
//
// Each partition gets its own error code. A request that names too many partitions gets POLICY_VIOLATION, and so does a preferred
// election while one of the partition's brokers is at its limit of leader epochs.
#include "engine/meta/control/control_private.h"

#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"

#include <stdio.h>

typedef struct kp_elect_leaders_response_replica_election_result out_topic;
typedef struct kp_elect_leaders_response_partition_result out_part;

// PREFERRED and UNCLEAN are the types of ElectLeaders. The others are internal:
//   AS_CONFIGURED          periodic, for a leaderless partition; unclean if the topic allows that
//   PREFERRED_IF_TRUSTED   periodic; passes over brokers that have resigned lately or may be slow (balance.c)
//   PREFERRED_BY_FORCE     requested with the Force flag; does not wait for a hand-over
//   RETURN                 gives a restarted broker its leaderships back
enum election { PREFERRED = 0, UNCLEAN = 1, AS_CONFIGURED, PREFERRED_IF_TRUSTED, PREFERRED_BY_FORCE, RETURN };
enum { ELECTIONS_AT_ONCE = 1000 }; // records of one periodic decision

// Runs one election, and returns the partition's error code. `slow`: the brokers that PREFERRED_IF_TRUSTED passes over.
static int16_t elect(struct decision *d, const struct meta_topic *t, int32_t index, enum election type,
                     struct ids slow)
{
    struct change c;
    change_begin(&c, d, t, index);
    bool requested = type == PREFERRED || type == PREFERRED_BY_FORCE;
    c.drained = type == PREFERRED_BY_FORCE;
    c.laggard = c.drained ? asked_laggard(&c) : -1;
    c.preferred = (requested || type == PREFERRED_IF_TRUSTED) && d->img->clustered && c.replicas.n;
    bool ends_move = c.drained && c.was->hand_over == META_HAND_OVER_MOVE;
    if (c.preferred ? c.was->leader == change_preferred(&c) && !ends_move : c.was->leader != NO_LEADER)
        return KERR_ELECTION_NOT_NEEDED;
    if (type == PREFERRED_IF_TRUSTED && c.preferred &&
        (!balance_trusts(d, change_preferred(&c)) || ids_have(slow, change_preferred(&c))))
        return KERR_PREFERRED_LEADER_NOT_AVAILABLE;
    if (type != AS_CONFIGURED)
        c.unclean = c.forced = type == UNCLEAN;
    change_settle(&c);
    if (c.hand_over) { // awaited.c sets the final result
        change_record(&c);
        if (requested)
            asked_note_request(&c);
        return KERR_REQUEST_TIMED_OUT;
    }
    if (c.drained && c.leader != c.was->leader)
        SL_LOG_EVERY(1000, SL_WARN, "controller",
                     "forced election, which may lose records written with acks=1 partition=%s-%d leader=%d",
                     t->name, index, c.was->leader);
    if (d->img->clustered && c.leader != c.was->leader && change_record(&c))
        return KERR_NONE;
    return requested ? KERR_PREFERRED_LEADER_NOT_AVAILABLE : KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
}

// Asks the leader to hand over to the first replica, if that is among the restarted brokers in `owed`.
static void give_back(struct decision *d, const struct meta_topic *t, int32_t index, struct ids owed)
{
    struct change c;
    change_begin(&c, d, t, index);
    if (c.was->hand_over || !change_may_return(&c) || !ids_have(owed, c.replicas.v[0]))
        return;
    c.returns = true;
    change_settle(&c);
    change_record(&c);
}

// Runs elections over all partitions. Returns true if it stopped at ELECTIONS_AT_ONCE. `brokers`: for RETURN those that get their
// leaderships back, otherwise the slow ones.
static bool elect_some(struct decision *d, enum election type, struct ids brokers)
{
    for (uint32_t i = 0; i < d->img->topics_n; i++)
        for (uint32_t k = 0; k < d->img->topics[i]->partitions_n; k++) {
            if (d->rs.n >= ELECTIONS_AT_ONCE)
                return true;
            if (type == RETURN)
                give_back(d, d->img->topics[i], (int32_t)k, brokers);
            else
                elect(d, d->img->topics[i], (int32_t)k, type, brokers);
        }
    return false;
}

bool rule_balance(struct decision *d)
{
    return elect_some(d, PREFERRED_IF_TRUSTED, balance_slow_brokers(d));
}

bool rule_return_leaderships(struct decision *d)
{
    struct ids owed = balance_owed_brokers(d);
    bool more = owed.n && elect_some(d, RETURN, owed);
    if (!more)
        balance_settle(d, owed);
    return more;
}

bool rule_leaderless(struct decision *d)
{
    return elect_some(d, AS_CONFIGURED, (struct ids){0});
}

void rule_repeat_hand_overs(struct decision *d)
{
    struct change c;
    for (uint32_t i = 0; i < d->img->topics_n; i++)
        for (uint32_t k = 0; k < d->img->topics[i]->partitions_n; k++) {
            const struct meta_partition *p = &d->img->topics[i]->partitions[k];
            if (!p->hand_over && !ids_have(IDS(p, removing), p->leader))
                continue;
            change_begin(&c, d, d->img->topics[i], (int32_t)k);
            c.repeats = true;
            c.touch = p->hand_over != META_HAND_OVER_NONE;
            change_settle(&c);
            change_record(&c);
        }
}

// ---- ElectLeaders -------------------------------------------------------------------------------------------------------
// A log has at most one entry for each leader epoch so far, so the partition's epoch is an upper bound of their number.
bool epochs_exceed_limit(const struct change *c, struct ids brokers, char *why, size_t cap)
{
    const struct sessions *all = c->d->sessions;
    for (uint32_t i = 0; all && c->was->leader != NO_LEADER && i < all->n; i++) {
        const struct session *s = &all->v[i];
        if (s->excess_epoch <= 0 || c->was->leader_epoch < s->excess_epoch || !ids_have(brokers, s->id))
            continue;
        (void)snprintf(
            why, cap,
            "Broker %d is at its limit of segments and leader epochs, and this partition has had %d "
            "elections. Delete old records, or raise sluice.segments.max.",
            s->id, c->was->leader_epoch);
        return true;
    }
    return false;
}

// Whether a preferred election would add a leader epoch beyond a broker's limit.
static bool is_refused(struct decision *d, const struct meta_topic *t, int32_t index, char *why, size_t cap)
{
    struct change c;
    change_begin(&c, d, t, index);
    return !c.was->hand_over && epochs_exceed_limit(&c, c.replicas, why, cap) &&
           c.was->leader != change_preferred(&c);
}

static const char *message_of(int16_t error, enum election type)
{
    if (error == KERR_REQUEST_TIMED_OUT)
        return "The leader has not handed over yet.";
    if (error == KERR_ELECTION_NOT_NEEDED)
        return "Leader election not needed for topic partition.";
    return !error              ? NULL
           : type == PREFERRED ? NO_PREFERRED_REPLICA
                               : "The partition has no replica that can lead.";
}

static out_part elect_requested(struct decision *d, struct meta_control *c, struct kp_str name, int32_t index)
{
    int8_t type = ((const struct kp_elect_leaders_request *)c->request)->election_type;
    const struct meta_topic *t = meta_find_topic(d->img, name.p, (size_t)name.n);
    out_part o = {.partition_id = index, .error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION};
    char why[META_MESSAGE_MAX];
    if (type != PREFERRED && type != UNCLEAN) {
        o.error_code = KERR_INVALID_REQUEST;
        o.error_message = control_text(c->arena, "Unknown election type %d", type);
    } else if (!t) {
        o.error_message =
            control_text(c->arena, "No such topic as %.*s", SL_MIN(name.n, META_MESSAGE_MAX), name.p);
    } else if (!decision_partition(d, t, index)) {
        o.error_message = control_text(c->arena, "No such partition as %s-%d", t->name, index);
    } else if (type == PREFERRED && is_refused(d, t, index, why, sizeof(why))) {
        o.error_code = KERR_POLICY_VIOLATION;
        o.error_message = control_text(c->arena, "%s", why);
    } else {
        bool forced = type == PREFERRED && ((const struct kp_elect_leaders_request *)c->request)->force;
        o.error_code = elect(d, t, index, forced ? PREFERRED_BY_FORCE : (enum election)type, (struct ids){0});
        o.error_message = kp_str_of(message_of(o.error_code, (enum election)type));
    }
    return o;
}

// For a request that names no partitions. Those that need no election are left out of the response.
static void whole_topic(struct decision *d, struct meta_control *c, const struct meta_topic *t, out_topic *o)
{
    o->topic = control_text(c->arena, "%s", t->name);
    o->partition_result = control_array(c->arena, t->partitions_n, sizeof(out_part));
    for (uint32_t k = 0; k < t->partitions_n; k++) {
        out_part p = elect_requested(d, c, o->topic, (int32_t)k);
        if (p.error_code != KERR_ELECTION_NOT_NEEDED)
            o->partition_result[o->partition_result_n++] = p;
    }
}

static void named(struct decision *d, struct meta_control *c,
                  const struct kp_elect_leaders_request_topic_partitions *in, out_topic *o)
{
    o->topic = in->topic;
    o->partition_result_n = in->partitions_n;
    o->partition_result = control_array(c->arena, in->partitions_n, sizeof(out_part));
    for (int32_t k = 0; k < in->partitions_n; k++)
        o->partition_result[k] = elect_requested(d, c, in->topic, in->partitions[k]);
}

int16_t rule_elect_leaders(struct decision *d, struct meta_control *c)
{
    const struct kp_elect_leaders_request *in = c->request;
    struct kp_elect_leaders_response *out = c->response;
    bool all = in->topic_partitions_n < 0;
    int64_t count = 0;
    for (int32_t i = 0; i < in->topic_partitions_n; i++)
        count += in->topic_partitions[i].partitions_n;
    if (count > NAMED_PARTITIONS_MAX)
        return KERR_POLICY_VIOLATION;
    if (in->election_type != PREFERRED && in->election_type != UNCLEAN)
        out->error_code = KERR_INVALID_REQUEST;
    if (all && out->error_code)
        return out->error_code;
    out->replica_election_results_n = all ? (int32_t)d->img->topics_n : in->topic_partitions_n;
    out->replica_election_results =
        control_array(c->arena, out->replica_election_results_n, sizeof(out_topic));
    for (int32_t i = 0; i < out->replica_election_results_n; i++) {
        if (all)
            whole_topic(d, c, d->img->topics[i], &out->replica_election_results[i]);
        else
            named(d, c, &in->topic_partitions[i], &out->replica_election_results[i]);
    }
    return KERR_NONE;
}
