// Sends the ISR changes that this reactor's leaders propose to the controller, by AlterPartition. A timer starts one fiber, which collects
// the proposals that are due and sends them, one request at a time. The ISR itself changes only when the metadata image says so.
//
// So the response matters only where it refuses a proposal for good; the leader then withdraws it. After any other response, or none, the
// proposal stands and is sent again every 500 ms, until an image has a new partition epoch. The controller compares that epoch, so a
// proposal is carried out at most once. Sluice's controller raises the epoch before it refuses for good, so that no delayed copy of the
// request is carried out later.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "proto/gen/alter_partition_request.h"
#include "proto/gen/alter_partition_response.h"
#include "proto/gen/keys.h"

typedef struct kp_alter_partition_request_topic_data out_topic;
typedef struct kp_alter_partition_request_partition_data out_part;
typedef struct kp_alter_partition_request_broker_state out_member;

// PARTS_MAX bounds a request, because its changes become one batch of the metadata log.
enum { PARTS_MAX = 1000, AGAIN_MS = 500, TIMEOUT_MS = 5000 };

// One request, while it is built and sent.
struct alter {
    struct replicator *x;
    struct arena arena; // memory of the request and its response
    struct kp_alter_partition_request request;
    struct leader_proposal *sent; // copies of the proposals in the request
    out_part *parts;              // the request's partitions, in the same order
    uint32_t n;                   // length of both arrays
    uint64_t due; // monotonic ns at which the first proposal that was left out is due; UINT64_MAX: none
};

// Adds a proposal to the request, unless it was sent lately or the request is full.
static void add(void *arg, struct part *p, struct leader_proposal *q)
{
    struct alter *a = arg;
    struct kp_alter_partition_request *m = &a->request;
    uint64_t now = reactor_now(a->x->r), due = q->sent_at ? q->sent_at + AGAIN_MS * REPL_MS : now;
    if (due > now || a->n == PARTS_MAX) {
        a->due = SL_MIN(a->due, due);
        return;
    }
    SL_ASSERT(replica_leads(p));
    q->sent_at = now;
    a->sent[a->n] = *q;
    out_part *o = &a->parts[a->n++];
    if (!m->topics_n || !sl_uuid_eq(&m->topics[m->topics_n - 1].topic_id, &q->topic_id))
        m->topics[m->topics_n++] = (out_topic){.topic_id = q->topic_id, .partitions = o};
    m->topics[m->topics_n - 1].partitions_n++;
    out_member *members = must_array(&a->arena, q->peers_n + 1, sizeof(*members)), *next = members;
    *next++ = (out_member){.broker_id = m->broker_id, .broker_epoch = m->broker_epoch};
    for (uint32_t i = 0; i < q->peers_n; i++)
        next += leader_proposed(p, i, &next->broker_id, &next->broker_epoch);
    // LeaderRecoveryState stays RECOVERED: a leader that was elected uncleanly has nothing to repair.
    *o = (out_part){.partition_index = q->partition,
                    .leader_epoch = q->leader_epoch,
                    .partition_epoch = q->partition_epoch,
                    .new_isr_with_epochs = members,
                    .new_isr_with_epochs_n = (int32_t)(next - members)};
}

// Handles a partition's error. Only the two errors named here are final, and withdraw the proposal.
static void refused(struct alter *a, const struct sl_uuid *topic_id, int32_t partition, int16_t error)
{
    reactor_count(a->x->r, METRIC_ISR_REFUSED, 1);
    if (error != KERR_INELIGIBLE_REPLICA && error != KERR_OPERATION_NOT_ATTEMPTED &&
        !SL_CANARY(SHRINK_BY_ANSWER))
        return;
    for (uint32_t i = 0; i < a->n; i++)
        if (a->sent[i].partition == partition && sl_uuid_eq(&a->sent[i].topic_id, topic_id))
            leader_withdraw(a->x->shard, &a->sent[i]);
}

static void ask(struct alter *a)
{
    struct kp_alter_partition_response m;
    struct meta_ask q = {.api = KEY_ALTER_PARTITION,
                         .request = &a->request,
                         .response = &m,
                         .arena = &a->arena,
                         .timeout_ms = TIMEOUT_MS};
    int rc = meta_ask_wait(a->x->r, &q);
    if (rc || m.error_code) {
        if (rc != -ECANCELED)
            SL_LOG_EVERY(10000, SL_WARN, "repl", "AlterPartition failed, retrying error=%s",
                         rc ? strerror(-rc) : kerr_name(m.error_code));
        return;
    }
    for (int32_t t = 0; t < m.topics_n; t++)
        for (int32_t i = 0; i < m.topics[t].partitions_n; i++)
            if (m.topics[t].partitions[i].error_code || SL_CANARY(SHRINK_BY_ANSWER))
                refused(a, &m.topics[t].topic_id, m.topics[t].partitions[i].partition_index,
                        m.topics[t].partitions[i].error_code);
}

// Sends one request, if any proposal is due. Returns the monotonic ns at which to go on: 0 for at once, UINT64_MAX if none is left.
static uint64_t alter_once(struct replicator *x)
{
    const struct meta_image *img = meta_image_get(x->r);
    struct alter a = {
        .x = x, .request = {.broker_id = img->node_id, .broker_epoch = img->broker_epoch}, .due = UINT64_MAX};
    arena_init(&a.arena, REPL_ARENA_MAX);
    a.sent = must_array(&a.arena, PARTS_MAX, sizeof(*a.sent));
    a.parts = must_array(&a.arena, PARTS_MAX, sizeof(*a.parts));
    a.request.topics = must_array(&a.arena, PARTS_MAX, sizeof(out_topic));
    leader_each_proposal(x->shard, add, &a);
    if (a.n)
        ask(&a);
    arena_free(&a.arena);
    return a.n ? 0 : a.due;
}

static void alter_fiber(void *arg)
{
    struct replicator *x = arg;
    uint64_t due = 0;
    while (!due && !x->leaving)
        due = alter_once(x);
    if (due != UINT64_MAX && !x->leaving)
        timer_set(x->r, &x->alter, due);
    x->altering = false;
    repl_fiber_ends(x);
}

void alter_due(struct timer *t)
{
    struct replicator *x = SL_CONTAINER_OF(t, struct replicator, alter);
    if (x->altering)
        return;
    x->altering = true;
    repl_spawn(x, alter_fiber, x);
}
