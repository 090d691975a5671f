// The controller's rule for AlterPartitionReassignments (KIP-455), which begins and cancels reassignments. While one runs, the
// partition's replicas are the target followed by those that will be removed. change.c completes it when the new replicas are in sync.
//
// Each partition gets its own error. A reassignment is refused if its target is malformed or breaks a guard rail (guard_rails.h), or if
// a new broker lacks a feature or the memory for the replica. A cancellation is refused if the original replicas could lead only after
// an unclean election.
#include "engine/meta/control/control_private.h"

#include "engine/meta/capacity.h"
#include "engine/meta/guard_rails.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"

#include <stdio.h>

typedef struct kp_alter_partition_reassignments_request request;
typedef struct kp_alter_partition_reassignments_request_reassignable_partition in_part;
typedef struct kp_alter_partition_reassignments_response_reassignable_partition_response out_part;

static int16_t cancel(struct change *c, char *why, size_t cap)
{
    if (!c->adding.n && !c->removing.n)
        return KERR_NO_REASSIGNMENT_IN_PROGRESS;
    struct ids original = ids_without(c->d, c->replicas, c->adding);
    if (ids_have(c->adding, c->was->leader) && original.n && ids_within(original, c->isr) &&
        change_can_hand_over(c)) {
        // An added replica leads. So this becomes the opposite reassignment, which ends as soon as that leader has let its followers
        // catch up and handed over.
        c->replicas = ids_join(c->d, original, c->adding);
        c->removing = c->adding;
    } else {
        c->replicas = original;
        c->isr = ids_without(c->d, c->isr, c->adding);
        c->adding.n = c->removing.n = 0;
    }
    change_settle(c);
    if (!c->isr.n && !c->recovery_due && (!c->elr.n || c->was->leader != NO_LEADER)) {
        snprintf(why, cap,
                 "Unable to revert partition assignment for %s:%d because it would require an unclean leader "
                 "election.",
                 c->topic->name, c->index);
        return KERR_INVALID_REPLICA_ASSIGNMENT;
    }
    change_record(c);
    return KERR_NONE;
}

// Begins a reassignment to `target`, or redirects one. `any_factor`: the request allows a change of the replication factor.
static int16_t begin(struct change *c, struct ids target, bool any_factor, char *why, size_t cap)
{
    uint32_t factor = c->replicas.n - c->removing.n;
    int16_t error = assignment_form(c->d->img, target.v, (int32_t)target.n, why, cap);
    bool alone = !c->d->img->clustered;
    if (error || (alone && ids_equal(target, c->replicas)))
        return error;
    if (alone) { // a standalone broker, perhaps with the metadata that a cluster left
        snprintf(why, cap, "Replicas on other brokers are not moved.");
        return KERR_INVALID_REPLICA_ASSIGNMENT;
    }
    if (!any_factor && target.n != factor) {
        snprintf(why, cap, "The replication factor is changed from %u to %u", factor, target.n);
        return KERR_INVALID_REPLICATION_FACTOR;
    }
    // A partition that has too few replicas may still move, or get more.
    if (target.n < factor && guard_rails_check_replication(c->d->img->config, target.n, why, cap))
        return KERR_POLICY_VIOLATION;
    // A replica that is out of sync may be dead, and must be replaceable. So some limits apply only if all are in sync.
    bool whole = c->isr.n + c->adding.n >= c->replicas.n;
    if (whole && !ids_equal(target, c->replicas) && epochs_exceed_limit(c, target, why, cap))
        return KERR_POLICY_VIOLATION;
    struct ids fresh = ids_without(c->d, target, c->replicas);
    if (!replica_needs_met(c->d->img, replica_needs(c->topic->config), fresh.v, fresh.n, why, cap))
        return KERR_INVALID_REPLICA_ASSIGNMENT;
    struct capacity_growth growth = {
        .topic_name_len = c->topic->name_len, .replicas = fresh.v, .replicas_n = fresh.n, .repairs = !whole};
    error = capacity_admit(c->d->state, &c->d->rs, growth, why, cap);
    if (error)
        return error;
    // A replica that was being added, and is still wanted, stays in `adding`: it has yet to catch up.
    struct ids original = ids_without(c->d, c->replicas, c->adding);
    c->removing = ids_without(c->d, c->replicas, target);
    c->replicas = ids_join(c->d, target, c->removing);
    // If there is only one original replica, added replicas that are no longer wanted stay in `adding` too. That is how recovery.c
    // recognizes the sole original, which it elects after a crash.
    c->adding = ids_without(c->d, original.n == 1 ? c->replicas : target, original);
    c->unclean = false; // a new replica is empty
    change_settle(c);
    change_record(c);
    return KERR_NONE;
}

static out_part reassign_one(struct decision *d, struct meta_control *ask, struct kp_str name,
                             const in_part *in)
{
    const struct meta_topic *t = meta_find_topic(d->img, name.p, (size_t)name.n);
    bool any_factor = ((const request *)ask->request)->allow_replication_factor_change;
    out_part o = {.partition_index = in->partition_index, .error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION};
    char why[META_MESSAGE_MAX] = "";
    struct change c;
    if (!t) {
        snprintf(why, sizeof(why), "Unable to find a topic named %.*s.", SL_MIN(name.n, META_MESSAGE_MAX),
                 name.p);
    } else if (!decision_partition(d, t, in->partition_index)) {
        snprintf(why, sizeof(why), "Unable to find partition %s:%d.", t->name, in->partition_index);
    } else {
        change_begin(&c, d, t, in->partition_index);
        if (in->replicas_n < 0)
            o.error_code = cancel(&c, why, sizeof(why));
        else
            o.error_code = begin(&c, IDS(in, replicas), any_factor, why, sizeof(why));
    }
    o.error_message = why[0] ? control_text(ask->arena, "%s", why) : KP_STR_NULL;
    return o;
}

int16_t rule_reassign(struct decision *d, struct meta_control *c)
{
    const request *in = c->request;
    struct kp_alter_partition_reassignments_response *out = c->response;
    int64_t count = 0;
    for (int32_t i = 0; i < in->topics_n; i++)
        count += in->topics[i].partitions_n;
    if (count > NAMED_PARTITIONS_MAX)
        return KERR_POLICY_VIOLATION;
    out->allow_replication_factor_change = in->allow_replication_factor_change;
    out->error_message = in->topics_n > 0 ? KP_STR_NULL : KP_STR_LIT("");
    out->responses_n = in->topics_n;
    out->responses = control_array(c->arena, in->topics_n, sizeof(*out->responses));
    for (int32_t i = 0; i < in->topics_n; i++) {
        out_part *parts = control_array(c->arena, in->topics[i].partitions_n, sizeof(*parts));
        out->responses[i].name = in->topics[i].name;
        out->responses[i].partitions = parts;
        out->responses[i].partitions_n = in->topics[i].partitions_n;
        for (int32_t k = 0; k < in->topics[i].partitions_n; k++)
            parts[k] = reassign_one(d, c, in->topics[i].name, &in->topics[i].partitions[k]);
    }
    return KERR_NONE;
}
