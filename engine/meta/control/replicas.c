// The controller's rules for what brokers report about their replicas.
//
// With AlterPartition a leader *proposes* a new ISR. The proposal is accepted only if it names the partition's current leader epoch and
// partition epoch, and all its members are usable. Sluice adds two uses: a replica *resigns* by proposing the ISR without itself, and a
// leader reports that it is ready for a planned change of leader (a *hand-over*).
//
// With AssignReplicasToDirs a broker says which log directory has a replica. The directory LOST means that the replica may lack
// records, and removes it from the ISR and the eligible leader replicas (ELR).
//
// change.c carries both out. Each partition gets its own error code; a wrong broker epoch fails the whole request.
#include "engine/meta/control/control_private.h"

#include "proto/gen/alter_partition_request.h"
#include "proto/gen/alter_partition_response.h"
#include "proto/gen/assign_replicas_to_dirs_request.h"
#include "proto/gen/assign_replicas_to_dirs_response.h"

typedef struct kp_alter_partition_request_partition_data proposal;
typedef struct kp_alter_partition_response_partition_data partition_result;

// The cap on the age of a recent heartbeat. Brokers may have a shorter broker.session.timeout.ms than their controller, and judge
// silence by their own.
static const uint64_t LATELY_NS = 5000ull * 1000 * 1000;

// ---- the ISR ------------------------------------------------------------------------------------------------------------
static int16_t check_epochs(const struct meta_partition *p, int32_t sender, const proposal *in, bool resigns)
{
    if (in->leader_epoch > p->leader_epoch || in->partition_epoch > p->partition_epoch)
        return KERR_NOT_CONTROLLER; // the sender has these epochs from a newer controller
    if (SL_CANARY(PROPOSAL_NOT_JOURNALED) && sender == p->leader)
        return KERR_NONE;
    if (in->leader_epoch < p->leader_epoch)
        return KERR_FENCED_LEADER_EPOCH;
    if (sender != p->leader && !resigns)
        return KERR_INVALID_REQUEST;
    return in->partition_epoch < p->partition_epoch ? KERR_INVALID_UPDATE_VERSION : KERR_NONE;
}

static struct ids proposed(struct decision *d, const proposal *in)
{
    int32_t *v = control_array(&d->rs.arena, in->new_isr_with_epochs_n, sizeof(*v));
    for (int32_t i = 0; i < in->new_isr_with_epochs_n; i++)
        v[i] = in->new_isr_with_epochs[i].broker_id;
    return in->new_isr_n > 0 ? IDS(in, new_isr) : (struct ids){v, (uint32_t)in->new_isr_with_epochs_n};
}

static int16_t check_members(const struct change *c, const proposal *in)
{
    if (!ids_within(c->isr, c->replicas) || !ids_have(c->isr, c->was->leader))
        return KERR_INVALID_REQUEST;
    for (uint32_t i = 0; i < c->isr.n; i++)
        if (meta_ids_have(c->isr.v, i, c->isr.v[i]))
            return KERR_INVALID_REQUEST;
    if (c->recovering && (in->leader_recovery_state != 1 || c->isr.n > 1 || !c->was->recovering))
        return KERR_INVALID_REQUEST;
    for (uint32_t i = 0; i < c->isr.n; i++) {
        // KIP-903: what a broker fetched in an earlier broker epoch says nothing about its log now.
        int64_t epoch = in->new_isr_n > 0 ? -1 : in->new_isr_with_epochs[i].broker_epoch;
        if (!change_usable(c, c->isr.v[i]) || (epoch != -1 && !decision_knows(c->d, c->isr.v[i], epoch)))
            return KERR_INELIGIBLE_REPLICA;
    }
    return KERR_NONE;
}

// A new controller gives every broker a session without having heard it; `applied` is -1 until the first heartbeat.
bool broker_heard_lately(struct decision *d, int32_t broker)
{
    const struct session *s = d->sessions ? session_of(d->sessions, broker) : NULL;
    return s && s->applied >= 0 &&
           s->deadline + SL_MIN(d->sessions->term / 2, LATELY_NS) > d->now + d->sessions->term;
}

// A leader or a follower proposes the ISR without itself. It leaves as if it were fenced, into the ELR if too few remain. If
// min.insync.replicas remain it could not be elected again, so a leader may resign only to a successor that sends heartbeats.
static int16_t resign(struct change *c, int32_t sender)
{
    struct ids rest = ids_without(c->d, IDS(c->was, isr), (struct ids){&sender, 1});
    if (!rest.n || rest.n == c->was->isr_n || !ids_equal(c->isr, rest) || c->recovering)
        return KERR_INVALID_REQUEST;
    change_settle(c);
    bool stays = c->leader == c->was->leader;
    if (c->leader == NO_LEADER || c->leader == sender || c->went_unclean ||
        (!stays && !broker_heard_lately(c->d, c->leader) && !SL_CANARY(RESIGN_TO_THE_DEAD)))
        return KERR_ELIGIBLE_LEADERS_NOT_AVAILABLE;
    change_record(c);
    return stays ? KERR_NONE : KERR_NEW_LEADER_ELECTED;
}

// After INELIGIBLE_REPLICA the leader withdraws its proposal, and stops waiting for the replicas that it added. A delayed copy of the
// request must not succeed once they are eligible again. So this raises the partition epoch, which invalidates every copy.
static void void_copies(struct decision *d, const struct meta_topic *t, int32_t index)
{
    struct change c;
    change_begin(&c, d, t, index);
    c.touch = !SL_CANARY(REFUSAL_KEEPS_EPOCH);
    change_settle(&c);
    change_record(&c);
}

static int16_t alter_one(struct decision *d, const struct meta_topic *t, int32_t sender, const proposal *in)
{
    struct change c;
    if (!decision_partition(d, t, in->partition_index))
        return t ? KERR_UNKNOWN_TOPIC_OR_PARTITION : KERR_UNKNOWN_TOPIC_ID;
    change_begin(&c, d, t, in->partition_index);
    c.isr = proposed(d, in);
    c.recovering = in->leader_recovery_state != 0;
    bool resigns = !ids_have(c.isr, sender) && !SL_CANARY_OLD_CONTROLLER;
    int16_t error = check_epochs(c.was, sender, in, resigns);
    if (error)
        return error;
    // In a resignation this flag means that the broker is shutting down, and not unhealthy.
    c.drained = in->hand_over && !SL_CANARY_OLD_CONTROLLER;
    if (resigns)
        return resign(&c, sender);
    error = check_members(&c, in);
    if (error == KERR_INELIGIBLE_REPLICA)
        void_copies(d, t, in->partition_index);
    if (error)
        return error;
    // A leader that has handed over waits for a new partition epoch, even if the election is no longer wanted.
    c.touch = c.drained;
    change_settle(&c);
    change_record(&c);
    return c.leader == sender ? KERR_NONE : KERR_NEW_LEADER_ELECTED;
}

// Whether the response includes the partition's state. Unlike Kafka's controller, this one also gives it to a replaced leader: one with
// a slow disk can then send its clients to the successor before it has the metadata record. That broker also acknowledges records that
// its own disk lacks. So it gets no state while it is in the ELR, which the response cannot show.
static bool reports_state(int16_t error, const struct meta_partition *p, int32_t sender)
{
    bool deposed = error == KERR_NEW_LEADER_ELECTED || error == KERR_FENCED_LEADER_EPOCH;
    return !error || (deposed && !meta_ids_have(p->elr, p->elr_n, sender) && !SL_CANARY(SUCCESSOR_UNNAMED));
}

static void fill_state(struct arena *a, const struct meta_partition *p, partition_result *out)
{
    out->leader_id = p->leader;
    out->leader_epoch = p->leader_epoch;
    out->partition_epoch = p->partition_epoch;
    out->leader_recovery_state = (int8_t)p->recovering;
    out->isr_n = (int32_t)p->isr_n;
    out->isr = memcpy(control_array(a, p->isr_n, sizeof(*p->isr)), p->isr, p->isr_n * sizeof(*p->isr));
}

int16_t rule_alter_partition(struct decision *d, struct meta_control *c)
{
    const struct kp_alter_partition_request *in = c->request;
    struct kp_alter_partition_response *out = c->response;
    if (!decision_knows(d, in->broker_id, in->broker_epoch))
        return KERR_STALE_BROKER_EPOCH;
    asked_take_report(d, in);
    out->topics_n = in->topics_n;
    out->topics = control_array(c->arena, in->topics_n, sizeof(*out->topics));
    for (int32_t i = 0; i < in->topics_n; i++) {
        const struct meta_topic *t = meta_find_topic_id(d->img, &in->topics[i].topic_id);
        partition_result *v = control_array(c->arena, in->topics[i].partitions_n, sizeof(*v));
        out->topics[i].topic_id = in->topics[i].topic_id;
        out->topics[i].partitions = v;
        out->topics[i].partitions_n = in->topics[i].partitions_n;
        for (int32_t k = 0; k < in->topics[i].partitions_n; k++) {
            v[k].partition_index = in->topics[i].partitions[k].partition_index;
            v[k].error_code = alter_one(d, t, in->broker_id, &in->topics[i].partitions[k]);
            if (reports_state(v[k].error_code, decision_partition(d, t, v[k].partition_index), in->broker_id))
                fill_state(c->arena, decision_partition(d, t, v[k].partition_index), &v[k]);
        }
    }
    return KERR_NONE;
}

// ---- directories --------------------------------------------------------------------------------------------------------
static int16_t assign_one(struct decision *d, const struct meta_topic *t, int32_t index, int32_t broker,
                          const struct sl_uuid *dir)
{
    const struct meta_partition *p = decision_partition(d, t, index);
    struct change c;
    if (!p)
        return t ? KERR_UNKNOWN_TOPIC_OR_PARTITION : KERR_UNKNOWN_TOPIC_ID;
    if (meta_role_of(p, broker) == META_ABSENT)
        return KERR_NOT_LEADER_OR_FOLLOWER;
    change_begin(&c, d, t, index);
    c.moved = broker;
    c.dir = *dir;
    if (dir_is(dir, DIR_LOST) && !SL_CANARY_OLD_CONTROLLER && !SL_CANARY(LOST_DIR_ELIGIBLE))
        c.lost = broker;
    change_settle(&c);
    change_record(&c);
    return KERR_NONE;
}

static void assign_dir(struct decision *d, struct arena *a, int32_t broker,
                       const struct kp_assign_replicas_to_dirs_request_directory_data *in,
                       struct kp_assign_replicas_to_dirs_response_directory_data *out)
{
    out->id = in->id;
    out->topics_n = in->topics_n;
    out->topics = control_array(a, in->topics_n, sizeof(*out->topics));
    for (int32_t i = 0; i < in->topics_n; i++) {
        struct kp_assign_replicas_to_dirs_response_topic_data *o = &out->topics[i];
        const struct meta_topic *t = meta_find_topic_id(d->img, &in->topics[i].topic_id);
        o->topic_id = in->topics[i].topic_id;
        o->partitions_n = in->topics[i].partitions_n;
        o->partitions = control_array(a, o->partitions_n, sizeof(*o->partitions));
        for (int32_t k = 0; k < o->partitions_n; k++) {
            o->partitions[k].partition_index = in->topics[i].partitions[k].partition_index;
            o->partitions[k].error_code = assign_one(d, t, o->partitions[k].partition_index, broker, &in->id);
        }
    }
}

int16_t rule_assign_dirs(struct decision *d, struct meta_control *c)
{
    const struct kp_assign_replicas_to_dirs_request *in = c->request;
    struct kp_assign_replicas_to_dirs_response *out = c->response;
    if (d->level < MV_DIRECTORIES)
        return KERR_UNSUPPORTED_VERSION;
    if (!decision_knows(d, in->broker_id, in->broker_epoch))
        return KERR_STALE_BROKER_EPOCH;
    out->directories_n = in->directories_n;
    out->directories = control_array(c->arena, in->directories_n, sizeof(*out->directories));
    for (int32_t i = 0; i < in->directories_n; i++)
        assign_dir(d, c->arena, in->broker_id, &in->directories[i], &out->directories[i]);
    return KERR_NONE;
}
