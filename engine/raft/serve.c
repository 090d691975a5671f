// Responds to Fetch and FetchSnapshot for the metadata log.
//
// The leader compares a fetch's offset and epoch with its own log. If the fetcher's log is a prefix, the offset counts towards the
// commit (lead.c), and the response has the following records. Otherwise it names a diverging epoch or a snapshot. A fetch at the end
// of the log waits, for up to a second, for records or a new high watermark: its handler runs again in each step of the quorum's fiber.
//
// A node that does not lead in the request's epoch responds with an error, and with the leader that it knows. A failed read gives
// UNKNOWN_SERVER_ERROR or SNAPSHOT_NOT_FOUND, and a corrupt file is marked for repair (repair.c). While the disk is slow, stall.c sends
// empty responses through raft_on_fetch_without_log.
#include "engine/raft/raft_private.h"

#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/fetch_snapshot_request.h"
#include "proto/gen/fetch_snapshot_response.h"

enum { WAIT_MAX_MS = 1000, KEEP_BYTES = 64 << 10 };

typedef struct kp_fetch_request_fetch_partition fetch_in;
typedef struct kp_fetch_response_partition_data fetch_out;

static int16_t leader_refusal(const struct raft *q, int32_t epoch)
{
    if (epoch != q->epoch)
        return epoch < q->epoch ? KERR_FENCED_LEADER_EPOCH : KERR_UNKNOWN_LEADER_EPOCH;
    return raft_leader(q) == q->self.key.id ? 0 : KERR_NOT_LEADER_OR_FOLLOWER;
}

static size_t bounded(int32_t max_bytes)
{
    return (size_t)SL_MIN(SL_MAX(max_bytes, 1), RAFT_BATCH_MAX);
}

// Points `out` at the bytes that were read into q->bytes. If that read has failed with `rc`, returns the Kafka error instead.
static int16_t give_bytes(struct raft *q, int rc, struct kp_records *out)
{
    if (!rc)
        *out = (struct kp_records){.p = (const uint8_t *)q->bytes.data, .n = (int32_t)q->bytes.len};
    else if (raft_is_damage(rc))
        raft_cannot_serve(q);
    return rc ? KERR_UNKNOWN_SERVER_ERROR : 0;
}

static void release_bytes(struct raft *q)
{
    if (q->bytes.cap > KEEP_BYTES)
        sbuf_free(&q->bytes);
}

// ---- Fetch ----------------------------------------------------------------------------------------------------------------
// Whether the fetcher's log is a prefix of this one. If not, `out` tells the fetcher to truncate, or to take a snapshot.
static bool continues(const struct rlog *l, const fetch_in *p, fetch_out *out)
{
    struct rlog_point newest = rlog_newest_snapshot(l),
                      floor = l->segments[0].base ? l->snapshots[0] : (struct rlog_point){0};
    int64_t offset = p->fetch_offset;
    int32_t epoch = p->last_fetched_epoch;
    out->log_start_offset = floor.end;
    if (newest.end && (!offset || offset < floor.end || epoch < floor.epoch ||
                       (offset == floor.end && epoch != floor.epoch))) {
        out->snapshot_id.end_offset = newest.end;
        out->snapshot_id.epoch = newest.epoch;
        return false;
    }
    struct rlog_point ours = rlog_epoch_end(l, epoch);
    if (!offset || (ours.epoch == epoch && ours.end >= offset))
        return true;
    out->diverging_epoch.epoch = ours.epoch;
    out->diverging_epoch.end_offset = ours.end;
    return false;
}

static int read_log(struct raft *q, int64_t offset, size_t most)
{
    return raft_avoids_disk(q) ? rlog_unread_copy(&q->log, offset, most, &q->bytes)
                               : rlog_read(&q->log, offset, most, &q->bytes);
}

// Fills the leader's response. Returns false if the fetch has to wait. The replica's progress is counted only in the first call.
static bool fetch_from_leader(struct raft *q, struct raft_inbound *in, const struct raft_key *who,
                              fetch_out *out)
{
    const struct kp_fetch_request *m = in->request;
    const fetch_in *p = m->topics->partitions;
    struct raft_replica *r = in->seen ? raft_replica_find(q, who) : raft_replica_heard(q, who);
    bool valid = continues(&q->log, p, out);
    if (r && !in->seen && (valid || SL_CANARY(QUORUM_COUNTS_DIVERGING)))
        raft_replica_reached(q, r, SL_MIN(p->fetch_offset, q->log.end));
    in->seen = true;
    out->high_watermark = raft_established(q) ? q->log.committed : -1;
    bool news = !valid || p->high_watermark < out->high_watermark || (r && r->told != out->high_watermark);
    if (valid && p->fetch_offset < q->log.end)
        out->error_code = give_bytes(q, read_log(q, p->fetch_offset, bounded(m->max_bytes)), &out->records);
    else if (!news && !q->leaving &&
             !raft_due(q, in->since + (uint64_t)SL_MIN(m->max_wait_ms, WAIT_MAX_MS) * MS))
        return false;
    if (r)
        r->told = out->high_watermark;
    if (r && out->records.n > 0) {
        r->rounds.offset = p->fetch_offset;
        r->rounds.sent_at = raft_now(q);
    }
    return true;
}

static struct raft_key fetcher_of(const struct raft_inbound *in)
{
    const struct kp_fetch_request *m = in->request;
    return (struct raft_key){in->call->version >= 15 ? m->replica_state.replica_id : m->replica_id,
                             m->topics->partitions->replica_directory_id};
}

// Checks the request, and fills the response. Returns false if the fetch has to wait.
static bool fetch_partition(struct raft *q, struct raft_inbound *in, fetch_out *out)
{
    const struct kp_fetch_request *m = in->request;
    const fetch_in *p = m->topics->partitions;
    struct raft_key who = fetcher_of(in);
    if (m->max_wait_ms < 0 || p->fetch_offset < 0 || p->last_fetched_epoch < 0 ||
        p->last_fetched_epoch > p->current_leader_epoch) {
        out->error_code = KERR_INVALID_REQUEST;
        return true;
    }
    // An observer may have learned a later epoch from a candidate that is gone. It could never follow this leader, so the leader resigns.
    if (q->role == ROLE_LEADER && who.id >= 0 && m->cluster_id.n > 0 && p->current_leader_epoch > q->epoch &&
        p->last_fetched_epoch <= q->epoch)
        raft_resign(q, false);
    // Before a cluster has formed, fetches show which voters are up and empty (join.c).
    struct raft_replica *r = raft_unformed(q) ? raft_replica_heard(q, &who) : NULL;
    if (r)
        r->end = p->fetch_offset;
    out->error_code = leader_refusal(q, p->current_leader_epoch);
    return out->error_code || fetch_from_leader(q, in, &who, out);
}

static bool names_log(const struct kp_fetch_request *m, int16_t version)
{
    struct sl_uuid id = sl_uuid_make(0, 1);
    if (version < 12 || !RAFT_SINGLE(m) || m->topics->partitions->partition)
        return false;
    return version == 12 ? kp_str_eq(m->topics->topic, KP_STR_LIT(RAFT_TOPIC))
                         : sl_uuid_eq(&m->topics->topic_id, &id);
}

// Fills an empty response, which only keeps the follower from starting an election. The fetch offset is not checked against the log, so
// it counts for no commit.
static bool fetch_nothing(struct raft *q, struct raft_inbound *in, fetch_out *out)
{
    const struct kp_fetch_request *m = in->request;
    struct raft_key who = fetcher_of(in);
    // No entry is added: that could move the array while a suspended handler points into it.
    struct raft_replica *r = raft_replica_find(q, &who);
    out->error_code = leader_refusal(q, m->topics->partitions->current_leader_epoch);
    if (r && !out->error_code)
        r->fetched_at = raft_now(q);
    return true;
}

// Returns true if the response was sent, and false if `fill` lets the fetch wait.
static bool respond(struct raft *q, struct raft_inbound *in,
                    bool (*fill)(struct raft *q, struct raft_inbound *in, fetch_out *out))
{
    const struct kp_fetch_request *m = in->request;
    fetch_out part;
    kp_fetch_response_partition_data_init(&part);
    part.high_watermark = -1;
    part.records = (struct kp_records){.p = (const uint8_t *)""};
    int16_t refusal = raft_refusal(q, m->cluster_id, names_log(m, in->call->version));
    if (!refusal && !fill(q, in, &part))
        return false;
    // A voter that has lost its epoch asks without a replica id, and takes a named leader as proof that this node's epoch is reliable
    // (rejoin.c). So only a voter that has lost nothing names one.
    bool unsure = part.error_code && fetcher_of(in).id < 0 && !q->status.voter;
    part.current_leader.leader_id = unsure ? -1 : raft_leader(q);
    part.current_leader.leader_epoch = q->epoch;
    struct kp_fetch_response_fetchable_topic_response topic = {.topic = KP_STR_LIT(RAFT_TOPIC),
                                                               .topic_id = sl_uuid_make(0, 1),
                                                               .partitions = &part,
                                                               .partitions_n = 1};
    struct kp_fetch_response_node_endpoint leader = {RAFT_LEADER_ENDPOINT(q, in), .rack = KP_STR_NULL};
    struct kp_fetch_response out = {.error_code = refusal,
                                    .responses = &topic,
                                    .responses_n = !refusal,
                                    .node_endpoints = &leader,
                                    .node_endpoints_n =
                                        !refusal && in->call->version >= 17 && raft_leader(q) >= 0};
    raft_reply(q, in, &out);
    return true;
}

void raft_on_fetch(struct raft *q, struct raft_inbound *in)
{
    if (respond(q, in, fetch_partition))
        release_bytes(q);
}

// Notes the time of a fetch as soon as it arrives, since its handler may have to wait for this node's disk.
void raft_on_fetch_arrival(struct raft *q, const struct raft_inbound *in)
{
    const struct kp_fetch_request *m = in->request;
    if (raft_refusal(q, m->cluster_id, names_log(m, in->call->version)) ||
        leader_refusal(q, m->topics->partitions->current_leader_epoch))
        return;
    struct raft_key who = fetcher_of(in);
    struct raft_replica *r = raft_replica_find(q, &who);
    if (!r)
        return;
    r->fetched_at = raft_now(q);
    raft_slow_fetched(q, &r->rounds, m->topics->partitions->fetch_offset);
}

void raft_on_fetch_without_log(struct raft *q, struct raft_inbound *in)
{
    (void)respond(q, in, fetch_nothing);
}

// ---- FetchSnapshot --------------------------------------------------------------------------------------------------------
static int16_t read_piece(struct raft *q, const struct kp_fetch_snapshot_request *m,
                          struct kp_fetch_snapshot_response_partition_snapshot *out)
{
    const struct kp_fetch_snapshot_request_partition_snapshot *p = m->topics->partitions;
    char path[SL_PATH_BYTES];
    struct io_stat st = {0};
    out->index = p->partition;
    if (p->partition || !kp_str_eq(m->topics->name, KP_STR_LIT(RAFT_TOPIC)))
        return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    int16_t error = leader_refusal(q, p->current_leader_epoch);
    if (error)
        return error;
    (void)raft_replica_heard(q, &(struct raft_key){m->replica_id, p->replica_directory_id});
    struct rlog_point id = {p->snapshot_id.end_offset, p->snapshot_id.epoch};
    if (!rlog_has_snapshot(&q->log, id) || raft_avoids_disk(q))
        return KERR_SNAPSHOT_NOT_FOUND;
    rlog_snapshot_path(&q->log, id, path);
    // A single piece cannot be checked, so the whole file is checked before the first piece is sent. A follower that finds later
    // corruption begins again.
    int rc = p->position || SL_CANARY(QUORUM_SNAPSHOT_UNCHECKED) ? 0 : raft_scrub_snapshot(path, NULL);
    rc = rc ? rc : fio_stat(path, &st);
    if (rlog_note_damage(&q->log, rc, path))
        raft_cannot_serve(q);
    if (rc)
        return KERR_SNAPSHOT_NOT_FOUND;
    if (p->position < 0 || (uint64_t)p->position >= st.size)
        return KERR_POSITION_OUT_OF_RANGE;
    out->snapshot_id.end_offset = p->snapshot_id.end_offset;
    out->snapshot_id.epoch = p->snapshot_id.epoch;
    out->size = (int64_t)st.size;
    out->position = p->position;
    size_t n = SL_MIN(bounded(m->max_bytes), st.size - (uint64_t)p->position);
    rc = rlog_read_file(path, (uint64_t)p->position, n, &q->bytes);
    (void)rlog_note_damage(&q->log, rc, path);
    return give_bytes(q, rc, &out->unaligned_records);
}

void raft_on_fetch_snapshot(struct raft *q, struct raft_inbound *in)
{
    const struct kp_fetch_snapshot_request *m = in->request;
    struct kp_fetch_snapshot_response_partition_snapshot part = {
        .current_leader = {.leader_id = raft_leader(q), .leader_epoch = q->epoch},
        .unaligned_records.p = (const uint8_t *)""};
    struct kp_fetch_snapshot_response_topic_snapshot topic = {.partitions = &part, .partitions_n = 1};
    struct kp_fetch_snapshot_response_node_endpoint leader = {RAFT_LEADER_ENDPOINT(q, in)};
    struct kp_fetch_snapshot_response out = {.error_code = raft_refusal(q, m->cluster_id, RAFT_SINGLE(m)),
                                             .topics = &topic,
                                             .node_endpoints = &leader};
    if (!out.error_code) {
        topic.name = m->topics->name;
        part.error_code = read_piece(q, m, &part);
        out.topics_n = 1;
        out.node_endpoints_n = in->call->version >= 1 && raft_leader(q) >= 0;
    }
    raft_reply(q, in, &out);
    release_bytes(q);
}
