// The follower's side of the metadata quorum, for voters and observers alike.
//
// A node without a leader sends Fetch to the controllers in turn, until a response names the leader. It then fetches from the leader,
// one request at a time. A fetch is sent only when the previous response is on the disk, so its offset acknowledges the durable end. A
// response brings one of three things:
//   - Records and the high watermark. The records are checked and appended.
//   - A diverging epoch. The follower truncates its log, and fetches again.
//   - A snapshot id. The follower downloads the snapshot piece by piece, and replaces its whole log with it.
//
// After an error or an invalid response it backs off and tries again. If the leader stays silent until the deadline, election.c takes
// over; a closed port or NOT_LEADER_OR_FOLLOWER brings the deadline forward. The quorum fails for good if a write fails, if the leader
// lacks committed records, if a record cannot be applied by this release, or if a node without a log reaches another cluster.
// A node that has a log only warns of another cluster, and tries again; on_refusal has two more exceptions.
//
// The *arbiter*, if there is one, is ZooKeeper. It decides who leads in place of a majority, and a commit needs every voter (arbiter.h).
#include "engine/raft/raft_private.h"

#include "engine/base/time_units.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/fetch_snapshot_request.h"
#include "proto/gen/fetch_snapshot_response.h"

enum { WAIT_MS = 500, WARN_MS = 10000 };

void raft_leader_gone(struct raft *q, uint64_t delay)
{
    if (!q->leader_gone || !raft_may_stand(q))
        q->deadline = SL_MIN(q->deadline, raft_now(q) + (raft_may_stand(q) ? delay : 0));
    q->heard = false;
    q->leader_gone = true;
}

// Returns this voter's delay before it stands for election, in ns. Voters stand in the order of their ids, so that they seldom split
// the vote.
static uint64_t turn_to_stand(struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    uint64_t rank = 0;
    for (uint32_t i = 0; i < s->n; i++)
        rank += s->v[i].key.id < q->self.key.id && s->v[i].key.id != q->leader_id;
    return q->backoff_ns + rank * q->election_ns / 10;
}

// A request or a connection attempt has ended without a response.
static void on_silence(struct raft *q, struct raft_peer *p, const void *none)
{
    (void)none;
    q->next_seed++;
    q->heard = false;
    if (q->role == ROLE_FOLLOWER && p->rc == -ECONNREFUSED)
        raft_leader_gone(q, turn_to_stand(q));
}

static void on_refusal(struct raft *q, struct raft_peer *p, int16_t error)
{
    q->next_seed++;
    raft_peer_rest(p);
    // Another cluster is fatal only for a node without a log: one misconfigured controller must not stop nodes that have found their
    // cluster before. A voter that waits to form a new cluster also only warns, as does any node with an arbiter.
    if (error == KERR_INCONSISTENT_CLUSTER_ID && !q->log.end && !raft_unformed(q) && !q->o.arbiter)
        raft_fail(q, -EXDEV,
                  "the controller at %s:%u belongs to another cluster than this node, whose cluster.id is %s",
                  p->address.host, p->address.port, q->cluster_id);
    else if (error == KERR_NOT_LEADER_OR_FOLLOWER && q->role == ROLE_FOLLOWER)
        raft_leader_gone(q, turn_to_stand(q));
    else if (error && error != KERR_NOT_LEADER_OR_FOLLOWER && error != KERR_UNKNOWN_LEADER_EPOCH)
        SL_LOG_EVERY(WARN_MS, SL_WARN, "quorum", "%s:%u refuses to give the metadata log of cluster %s: %s",
                     p->address.host, p->address.port, q->cluster_id, kerr_name(error));
}

// Takes note of the epoch and leader that a response names. Returns true if the response is the present leader's and has no error.
static bool from_leader(struct raft *q, struct raft_peer *p, int16_t error, int32_t epoch, int32_t leader,
                        struct raft_address hint)
{
    if (raft_observe(q, epoch, leader, error ? &hint : &p->address)) {
        q->next_seed++;
        return false;
    }
    if (error || q->role != ROLE_FOLLOWER) {
        on_refusal(q, p, error);
        return false;
    }
    p->failures = 0;
    return true;
}

// The leader has responded, so the fetch timeout begins anew.
static void heard(struct raft *q)
{
    q->heard = true;
    q->idle_changes = 0;
    for (uint32_t i = 0; i < RAFT_VOTERS_MAX; i++)
        q->detours[i].server = 0;
    q->leader_gone = false;
    q->led_at = raft_now(q);
    q->deadline = q->led_at + q->fetch_ns + turn_to_stand(q);
}

static void fail_history(struct raft *q, int64_t offset)
{
    raft_fail(q, -EUCLEAN,
              "%s is committed up to offset %lld, but the log of its leader, node %d, differs from offset "
              "%lld on: the controllers have lost records. Keep this node's files. Stop all nodes, run "
              "`sluice recover-quorum -c FILE` here, and start the voters that lost records with empty log "
              "directories; see \"The controllers have lost records\" in RECOVERY.md",
              q->log.dir, (long long)q->log.committed, q->leader_id, (long long)offset);
}

// `sluice recover-quorum` may have dropped committed records, and this node's partitions may depend on those.
static void fail_recovered(struct raft *q)
{
    raft_fail(
        q, -EUCLEAN,
        "%s is from before the quorum was recovered (sluice recover-quorum), and may hold records that "
        "its leader, node %d, lacks: start this node with empty log directories; see \"Recovering a lost "
        "quorum\" in RECOVERY.md",
        q->log.dir, q->leader_id);
}

// Passes the data records of valid batches to raft_options.check, and fails the quorum if one is refused. A record that this release
// cannot apply must not be stored, because it would make every later start fail too.
static bool may_store(struct raft *q, const uint8_t *batches, size_t n)
{
    char why[512];
    struct record_iter it;
    struct record r;
    int rc = 0;
    for (const uint8_t *p = batches; q->o.check && !rc && p < batches + n; p += batch_size(p)) {
        if (batch_attributes(p) & BATCH_ATTR_CONTROL ||
            batch_attr_codec(batch_attributes(p)) != BATCH_CODEC_NONE)
            continue;
        record_iter_init(&it, p + BATCH_RECORDS, batch_size(p) - BATCH_RECORDS, batch_record_count(p));
        while (!rc && record_iter_next(&it, &r) > 0)
            rc = q->o.check(r.value.p, (size_t)SL_MAX(r.value.len, 0), why, sizeof(why));
    }
    if (rc)
        raft_fail(q, rc, "cannot join the cluster: %s", why);
    return !rc;
}

// ---- snapshots ------------------------------------------------------------------------------------------------------------
// Replaces the log by the downloaded snapshot. A corrupt download is discarded, and a later fetch asks for it again.
static void install(struct raft *q)
{
    struct voter_set set;
    struct rlog_point id = q->wanted;
    SL_ASSERT(q->role == ROLE_FOLLOWER && id.end > q->log.committed); // the snapshot replaces the whole log
    int found =
        raft_snapshot_check((const uint8_t *)q->download.data, q->download.len, q->self.listener, &set);
    if (found < 0) {
        SL_LOG_EVERY(WARN_MS, SL_WARN, "quorum", "the snapshot of node %d cannot be read offset=%lld",
                     q->leader_id, (long long)id.end);
        raft_peer_rest(&q->fetcher);
        return;
    }
    if (!may_store(q, (const uint8_t *)q->download.data, q->download.len))
        return;
    int rc = raft_rejoin_before_store(q, id, INT64_MAX);
    rc = rc ? rc : rlog_add_snapshot(&q->log, id, q->download.data, q->download.len, true);
    if (raft_check_disk(q, rc ? rc : rlog_reset(&q->log)))
        return;
    q->sets_n = 0;
    voters_rebase(q, id.end, found ? &set : NULL);
    sl_log(SL_INFO, "quorum", "fetched a snapshot offset=%lld bytes=%zu", (long long)id.end, q->download.len);
    sbuf_free(&q->fetched);
    q->fetched = q->download;
    sbuf_init(&q->download);
}

// Handles a FetchSnapshot response. Returns true if the download goes on, and false if it is complete or abandoned.
static bool take_piece(struct raft *q, struct raft_peer *p, const struct kp_fetch_snapshot_response *m)
{
    if (m->error_code || !RAFT_SINGLE(m)) {
        on_refusal(q, p, m->error_code);
        return false;
    }
    const struct kp_fetch_snapshot_response_partition_snapshot *s = m->topics->partitions;
    int32_t leader = s->current_leader.leader_id, n = s->unaligned_records.n;
    if (!from_leader(q, p, s->error_code, s->current_leader.leader_epoch, leader, RAFT_HINT(m, leader)))
        return false;
    if (s->snapshot_id.end_offset != q->wanted.end || s->position != (int64_t)q->download.len || n <= 0 ||
        s->size > RLOG_SNAPSHOT_MAX || sbuf_append(&q->download, s->unaligned_records.p, (size_t)n)) {
        on_refusal(q, p, KERR_CORRUPT_MESSAGE);
        return false;
    }
    bool more = (int64_t)q->download.len < s->size;
    if (!more)
        install(q);
    heard(q);
    return more;
}

static void on_piece(struct raft *q, struct raft_peer *p, const void *response)
{
    if (!response) {
        on_silence(q, p, NULL);
    } else if (!take_piece(q, p, response)) {
        q->wanted.end = 0;
        sbuf_free(&q->download);
    }
}

static void fetch_piece(struct raft *q)
{
    struct kp_fetch_snapshot_request_partition_snapshot part = {
        .current_leader_epoch = q->epoch,
        .snapshot_id = {.end_offset = q->wanted.end, .epoch = q->wanted.epoch},
        .position = (int64_t)q->download.len,
        .replica_directory_id = q->self.key.dir};
    struct kp_fetch_snapshot_request_topic_snapshot topic = {KP_STR_LIT(RAFT_TOPIC), &part, 1};
    struct kp_fetch_snapshot_request m = {
        .cluster_id = kp_str_of(q->cluster_id),
        .replica_id = q->self.key.id,
        .max_bytes = (int32_t)cfg_int(q->o.cfg, CFG_CONTROLLER_QUORUM_FETCH_SNAPSHOT_MAX_BYTES),
        .topics = &topic,
        .topics_n = 1};
    raft_peer_send(&q->fetcher, KEY_FETCH_SNAPSHOT, &m, on_piece);
}

// ---- the log --------------------------------------------------------------------------------------------------------------
// Truncates the log to where `epoch` ends in both logs. The next fetch may find that they diverge earlier still (KIP-279).
static void diverge(struct raft *q, int32_t epoch, int64_t end)
{
    SL_ASSERT(raft_holds_lock(q) && q->role == ROLE_FOLLOWER); // a leader never truncates its log
    end = SL_MIN(end, rlog_epoch_end(&q->log, epoch).end);
    if (end < q->log.committed) {
        fail_history(q, end);
    } else if (end == q->log.end) {
        raft_peer_rest(&q->fetcher);
    } else if (!raft_check_disk(q, rlog_truncate(&q->log, end))) {
        voters_truncate(q, q->log.end);
        sl_log(SL_INFO, "quorum", "dropped records that were never committed offset=%lld", (long long)end);
    }
}

static int append(struct raft *q, const uint8_t *batches, size_t n, int64_t committed)
{
    struct rlog_point end = rlog_end(&q->log);
    for (const uint8_t *p = batches; p < batches + n; p += batch_size(p))
        end = (struct rlog_point){end.end + batch_last_offset_delta(p) + 1, batch_leader_epoch(p)};
    int rc = raft_rejoin_before_store(q, end, committed);
    return rc ? rc : raft_timed_append(q, batches, n);
}

static void take_records(struct raft *q, struct kp_records records, int64_t committed)
{
    SL_ASSERT(raft_holds_lock(q) && q->role == ROLE_FOLLOWER);
    // A response may end in the middle of a batch, or hold batches of an epoch that began while it was being sent.
    size_t n = rlog_sound(records.p, (size_t)SL_MAX(records.n, 0), rlog_end(&q->log), q->epoch);
    if (!n && records.n > 0)
        on_refusal(q, &q->fetcher, KERR_CORRUPT_MESSAGE);
    q->log.committed = SL_MAX(q->log.committed, SL_MIN(committed, q->log.end));
    int64_t from = q->log.end;
    if (n && (!may_store(q, records.p, n) || raft_check_disk(q, append(q, records.p, n, committed))))
        return;
    raft_window(q)->fetched += (uint64_t)(q->log.end - from);
    q->log.committed = SL_MAX(q->log.committed, SL_MIN(committed, q->log.end));
    q->leader_committed = SL_MAX(committed, -1);
    if (q->catch_up_to < 0 && committed > 0)
        q->catch_up_to = committed;
    raft_rejoin_fetched(q);
}

static void on_fetched(struct raft *q, struct raft_peer *p, const void *response)
{
    const struct kp_fetch_response *m = response;
    if (!m) {
        on_silence(q, p, NULL);
        return;
    }
    if (m->error_code || m->responses_n != 1 || m->responses->partitions_n != 1) {
        on_refusal(q, p, m->error_code);
        return;
    }
    const struct kp_fetch_response_partition_data *d = m->responses->partitions;
    int32_t leader = d->current_leader.leader_id;
    if (!from_leader(q, p, d->error_code, d->current_leader.leader_epoch, leader, RAFT_HINT(m, leader)))
        return;
    if (!q->log.end || (d->diverging_epoch.epoch < 0 && d->snapshot_id.end_offset < 0))
        q->matched_epoch = q->epoch;
    if (raft_leapt_since(q, SL_MAX(rlog_end(&q->log).epoch, q->matched_epoch)) &&
        !SL_CANARY(QUORUM_OLD_LOG_REPLACED))
        fail_recovered(q);
    else if (d->diverging_epoch.epoch >= 0)
        diverge(q, d->diverging_epoch.epoch, d->diverging_epoch.end_offset);
    else if (d->snapshot_id.end_offset < 0)
        take_records(q, d->records, d->high_watermark);
    else if (d->snapshot_id.end_offset <= q->log.committed)
        fail_history(q, d->snapshot_id.end_offset);
    else if (d->snapshot_id.epoch < 0 || d->snapshot_id.epoch > q->epoch)
        on_refusal(q, p, KERR_CORRUPT_MESSAGE);
    else
        q->wanted = (struct rlog_point){d->snapshot_id.end_offset, d->snapshot_id.epoch};
    heard(q);
}

static void fetch(struct raft *q)
{
    int32_t most = (int32_t)cfg_int(q->o.cfg, CFG_CONTROLLER_QUORUM_FETCH_MAX_BYTES);
    uint64_t wait_ms = SL_MIN(SL_MIN(q->fetch_ns, q->request_ns) / 4 / MS, (uint64_t)WAIT_MS);
    struct kp_fetch_request_fetch_partition part = {.current_leader_epoch = q->epoch,
                                                    .fetch_offset = q->log.end,
                                                    .last_fetched_epoch = rlog_end(&q->log).epoch,
                                                    .log_start_offset = -1,
                                                    .partition_max_bytes = most,
                                                    .replica_directory_id = q->self.key.dir,
                                                    .high_watermark = q->leader_committed};
    struct kp_fetch_request_fetch_topic topic = {.topic = KP_STR_LIT(RAFT_TOPIC),
                                                 .topic_id = sl_uuid_make(0, 1),
                                                 .partitions = &part,
                                                 .partitions_n = 1};
    // A node that has lost metadata may have to hide its id (rejoin.c). But while it searches for the leader it sends the id, so that a
    // leader of an earlier epoch resigns. Its offset is then one that no log has, so it counts neither towards a commit nor as an empty
    // voter of a new cluster.
    bool searches = q->rejoin.lost && q->role != ROLE_FOLLOWER;
    int32_t id = searches ? q->self.key.id : raft_fetcher_id(q);
    if (searches)
        part.fetch_offset = INT64_MAX / 2;
    q->rejoin.fetch_counts = !searches && id >= 0;
    struct kp_fetch_request m;
    kp_fetch_request_init(&m);
    m.cluster_id = kp_str_of(q->cluster_id);
    *(q->fetcher.versions[KEY_FETCH] >= 15 ? &m.replica_state.replica_id : &m.replica_id) = id;
    m.max_wait_ms = q->heard ? (int32_t)wait_ms : 0;
    m.max_bytes = most;
    m.topics = &topic;
    m.topics_n = 1;
    raft_peer_send(&q->fetcher, KEY_FETCH, &m, on_fetched);
}

struct raft_address raft_seed(struct raft *q)
{
    const struct voter_set *s = voters_now(q);
    uint32_t listed = q->named.n + s->n, n = listed + (q->o.arbiter ? q->o.arbiter->nodes_n : 0);
    for (uint32_t tries = 0; tries < n; tries++, q->next_seed++) {
        uint32_t i = q->next_seed % n;
        struct raft_address a = i < q->named.n ? q->named.v[i].address
                                : i < listed   ? voters_address(q, s->v[i - q->named.n].key.id, NULL)
                                               : q->o.arbiter->nodes[i - listed].address;
        if (a.port && !raft_address_eq(&a, &q->self.address))
            return a;
    }
    return (struct raft_address){.port = 0};
}

static void warn_if_leaderless(struct raft *q)
{
    const struct raft_peer *p = &q->fetcher;
    if (q->role != ROLE_LEADER && raft_now(q) < q->led_at + WARN_MS * MS)
        return;
    q->led_at = raft_now(q);
    if (q->role != ROLE_LEADER && !raft_arbiter_explain(q))
        sl_log(
            SL_WARN, "quorum", "the metadata log has no leader%s; last asked %s:%u: %s",
            raft_unformed(q) ? ": a new cluster forms when all of controller.quorum.voters are up and empty"
            : q->rejoin.lost ? ": this node has lost metadata and does not vote. Start the other voters; if "
                               "they are no majority, see \"Recovering a lost quorum\" in RECOVERY.md"
                             : "",
            p->address.host, p->address.port, p->rc ? link_strerror(p->rc) : "it does not lead");
}

void raft_follow_step(struct raft *q)
{
    warn_if_leaderless(q);
    if (q->stopping || (q->role != ROLE_FOLLOWER && q->role != ROLE_UNATTACHED))
        return;
    struct raft_address to = q->role == ROLE_FOLLOWER ? q->leader_address : raft_seed(q);
    if (!raft_peer_ready(q, &q->fetcher, q->role == ROLE_FOLLOWER ? q->leader_id : -1, &to, on_silence))
        return;
    if (q->wanted.end)
        fetch_piece(q);
    else
        fetch(q);
}
