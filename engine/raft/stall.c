// Keeps a node of the metadata quorum responsive while its disk is slow or hangs. A fiber holds the quorum's lock while it waits for
// the disk, so no request would be handled. A timer runs for as long as the lock is held, and stands in:
//
//   slow     Operations complete. A leader sends empty fetch responses and a voter keeps in touch with its leader, so that there is
//            no election: another leader would have to write to slow disks too. If slow.c finds that the other disks are far
//            faster, the leader abdicates.
//   stalled  One operation has been outstanding for 1.5 fetch timeouts. A leader abdicates. Other requests get no response, and
//            their connections are closed, as a vote could not be stored. The only voter does neither.
//
// A leader *abdicates* by responding NOT_LEADER_OR_FOLLOWER, which makes the others elect; it resigns properly once the disk returns.
// In both cases the node *probes* other controllers for the leader, so that its broker reaches a new active controller before
// quorum-state is stored.
//
// The timer may run in the middle of any change to the log or the role. So it reads no records, and changes neither.
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "engine/io/fiber_watch.h"
#include "proto/gen/fetch_snapshot_request.h"
#include "proto/gen/fetch_snapshot_response.h"

enum { QUICK_TICK_MS = 25 }; // the timer's longest period, until the disk counts as stalled

static uint64_t tick_ns(const struct raft *q)
{
    return SL_MIN(q->fetch_ns, q->request_ns) / 16;
}

static void set_timer(struct raft *q)
{
    uint64_t ns = q->status.stalled ? tick_ns(q) : SL_MIN(tick_ns(q), QUICK_TICK_MS * MS);
    timer_set(q->r, &q->stall.timer, raft_now(q) + ns);
}

static void set_stalled(struct raft *q, bool stalled)
{
    if (stalled == q->status.stalled)
        return;
    q->status.stalled = stalled;
    if (stalled)
        sl_log(SL_WARN, "quorum", "metadata log disk stalled dir=%s waited.ms=%llu", q->log.dir,
               (unsigned long long)((raft_now(q) - q->status.disk_wait_since) / MS));
    else
        sl_log(SL_INFO, "quorum", "metadata log disk responds again dir=%s", q->log.dir);
    raft_notify(q);
}

// Deals with the queued requests, except the one whose handler is waiting for the disk. Only a leader responds to fetches, because in
// another role the epoch may not be stored yet.
static void serve_meanwhile(struct raft *q, struct list_node *requests)
{
    bool unable = q->status.stalled && !voters_only_self(q);
    list_foreach_safe(n, requests)
    {
        struct raft_inbound *in = list_entry(n, struct raft_inbound, node);
        if (in == q->in_hand)
            continue;
        if (in->call->api != KEY_FETCH || q->role != ROLE_LEADER) {
            if (unable)
                raft_reply(q, in, NULL);
        } else if (raft_leader(q) < 0 || raft_now(q) >= in->since + 4 * tick_ns(q)) {
            raft_on_fetch_without_log(q, in);
        }
    }
}

static void on_probed(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_fetch_snapshot_response *m = response;
    (void)p;
    if (SL_CANARY(QUORUM_SLOW_FINDS_LATE) && !q->status.stalled)
        return;
    q->next_seed++;
    // Without a response, probes alternate between the known leader and a search: a leader whose disk is slow too responds late,
    // and must still hear from its voters.
    q->stall.leader_lost = m || !q->stall.leader_lost;
    if (!m || m->error_code || !RAFT_SINGLE(m))
        return;
    int32_t id = m->topics->partitions->current_leader.leader_id,
            epoch = m->topics->partitions->current_leader.leader_epoch;
    struct raft_address hint = RAFT_HINT(m, id), address = voters_address(q, id, &hint);
    if (id < 0 || id == q->self.key.id || !address.port || epoch < SL_MAX(q->epoch, q->stall.epoch))
        return;
    q->stall.leader_lost = false;
    q->stall.epoch = epoch;
    q->stall.leader = (struct raft_node){id, address};
}

// Sends a FetchSnapshot for a snapshot that does not exist, which unlike a Fetch claims no offset. The response names the leader, and
// the leader counts a sender with a replica id as alive. No id is sent if ZooKeeper is the *arbiter*, which decides who leads in place of
// a majority (arbiter.h): every commit then waits for a slow voter, so it is better dropped.
static void probe(struct raft *q)
{
    bool stalled = q->status.stalled;
    struct raft_peer *p = &q->stall.prober;
    struct arena arena;
    arena_init(&arena, 64 << 10);
    raft_peer_step(q, p, &arena);
    arena_free(&arena);
    if (p->busy || raft_now(q) < q->stall.probe_at || (!stalled && raft_leader(q) == q->self.key.id))
        return;
    bool searches = stalled || q->stall.leader_lost || q->status.leader_id < 0;
    bool counts = !stalled && q->role == ROLE_FOLLOWER && q->status.voter && !q->o.arbiter;
    struct raft_address to = searches ? raft_seed(q) : q->status.leader;
    if (!raft_peer_ready(q, p, searches ? -1 : q->status.leader_id, &to, on_probed))
        return;
    struct kp_fetch_snapshot_request_partition_snapshot part = {.current_leader_epoch = q->epoch,
                                                                .replica_directory_id = q->self.key.dir};
    struct kp_fetch_snapshot_request_topic_snapshot topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_fetch_snapshot_request m = {.cluster_id = kp_str_of(q->cluster_id),
                                          .replica_id = counts ? q->self.key.id : -1,
                                          .max_bytes = 1,
                                          .topics = &topic,
                                          .topics_n = 1};
    q->stall.probe_at = raft_now(q) + (searches && !stalled ? tick_ns(q) / 4 : 2 * tick_ns(q));
    raft_peer_send(p, KEY_FETCH_SNAPSHOT, &m, on_probed);
}

static void on_tick(struct timer *t)
{
    struct raft *q = SL_CONTAINER_OF(t, struct raft, stall.timer);
    uint64_t since = fiber_io_since(q->stall.holder);
    if (!q->fiber || q->closed || q->status.failed || SL_CANARY(QUORUM_SLOW_IS_SILENT))
        return;
    set_timer(q);
    q->status.disk_wait_since = since;
    set_stalled(q, since && raft_now(q) >= since + q->fetch_ns * 3 / 2 && !SL_CANARY(QUORUM_STALL_UNNOTICED));
    if ((q->status.stalled && q->role == ROLE_LEADER && !voters_only_self(q)) || raft_slow_hands_over(q))
        q->stall.abdicated = q->role_generation;
    serve_meanwhile(q, &q->unserved);
    serve_meanwhile(q, &q->inbound);
    if (raft_now(q) < q->stall.locked_at + tick_ns(q))
        return;
    raft_publish(q);
    probe(q);
}

void raft_stall_init(struct raft *q)
{
    timer_init(&q->stall.timer, on_tick);
}

void raft_lock(struct raft *q)
{
    fiber_lock(&q->lock);
    q->stall.holder = fiber_current();
    q->stall.locked_at = raft_now(q);
    set_timer(q);
}

void raft_unlock(struct raft *q)
{
    timer_cancel(q->r, &q->stall.timer);
    q->stall.holder = NULL;
    q->status.disk_wait_since = 0;
    set_stalled(q, false);
    // Any holder of the lock may have found corruption, as when it applies retention.
    if (q->log.damaged && !q->status.damaged) {
        raft_publish(q);
        raft_wake(q);
    }
    fiber_unlock(&q->lock);
}

bool raft_stall_knows_leader(const struct raft *q)
{
    return q->stall.epoch > q->epoch || (q->stall.epoch && q->stall.epoch == q->epoch && q->leader_id < 0);
}

// In the quorum's fiber, once the disk has returned: applies what the timer has decided or learned to the role.
void raft_stall_step(struct raft *q)
{
    if (q->role == ROLE_LEADER && q->stall.abdicated == q->role_generation)
        raft_step_down(q, "its disk is slow or has stalled");
    if (raft_stall_knows_leader(q)) {
        // A copy, because probes may go on while the new role is being stored.
        struct raft_node leader = q->stall.leader;
        (void)raft_observe(q, q->stall.epoch, leader.id, &leader.address);
    }
}
