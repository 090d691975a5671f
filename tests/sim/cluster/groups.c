// Clients of a group coordinator that moves; see cluster.h. What it has acknowledged never goes back: not an offset, not a member,
// not a member's epoch.
//
// A coordinator that has not heard yet that it was deposed still answers reads, as upstream's does. So an answer is judged only if
// its node had, before it was asked, all the metadata that there was at the last acknowledgement.
#include "tests/sim/cluster/cluster.h"

#include <inttypes.h>
#include <string.h>

#include "proto/gen/consumer_group_heartbeat_request.h"
#include "proto/gen/consumer_group_heartbeat_response.h"
#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"

enum { COMMITS_MAX = 8192, OFFSETS = 2 };

struct consumer {
    struct visitor v;
    int64_t metadata_offset; // at the last acknowledgement
    int64_t sent;            // offsets count up, over all partitions
    int64_t floor[OFFSETS];
    uint64_t floor_sent_at[OFFSETS];
    bool unanswered[COMMITS_MAX]; // these may reach a coordinator at any later time
    uint64_t ending_since;
    int32_t member_epoch;
    bool has_joined;
};

// A new controller's first record changes no metadata, so a node's image may stay below it for good. In the calm at
// the end every node counts as current after a while.
static bool is_current(const struct consumer *k)
{
    if (k->ending_since && sim_now_ns(k->v.c->r->w) > k->ending_since + 10 * SEC)
        return true;
    return inside_metadata_offset(&k->v.c->nodes[k->v.node - 1]) >= k->metadata_offset;
}

// Returns whether there was no error. Only one that says to look for the coordinator may come.
static bool went_well(struct consumer *k, int16_t error)
{
    struct visitor *v = &k->v;
    struct kp_find_coordinator_request request = {.key = KP_STR_LIT("offsets")};
    struct kp_find_coordinator_response m;
    if (!error)
        return true;
    if (error != KERR_NOT_COORDINATOR && error != KERR_COORDINATOR_NOT_AVAILABLE &&
        error != KERR_COORDINATOR_LOAD_IN_PROGRESS && error != KERR_UNKNOWN_TOPIC_OR_PARTITION)
        run_fail(v->c->r, "node %d tells a group's client %s", v->node, kerr_name(error));
    visitor_move_on(v);
    if (visitor_ask(v, KEY_FIND_COORDINATOR, 3, &request, &m) && !m.error_code)
        visitor_move_to(v, m.node_id);
    return false;
}

static bool commit(struct consumer *k)
{
    struct cluster *c = k->v.c;
    // One offset is seldom written: it has to outlive compactions.
    struct kp_offset_commit_request_offset_commit_request_partition part = {.partition_index =
                                                                                run_chance(c->r, 1, 10),
                                                                            .committed_offset = ++k->sent,
                                                                            .committed_leader_epoch = -1};
    struct kp_offset_commit_request_offset_commit_request_topic topic = {
        .name = KP_STR_LIT("t0"), .partitions = &part, .partitions_n = 1};
    struct kp_offset_commit_request request;
    struct kp_offset_commit_response m;
    SL_ASSERT(k->sent < COMMITS_MAX);
    kp_offset_commit_request_init(&request);
    request.group_id = KP_STR_LIT("offsets");
    request.topics = &topic;
    request.topics_n = 1;
    uint64_t sent_at = sim_now_ns(c->r->w);
    k->unanswered[k->sent] = !visitor_ask(&k->v, KEY_OFFSET_COMMIT, 8, &request, &m);
    if (k->unanswered[k->sent] || !went_well(k, m.topics[0].partitions[0].error_code))
        return false;
    k->floor[part.partition_index] = k->sent;
    k->floor_sent_at[part.partition_index] = sent_at;
    k->metadata_offset = c->metadata_offset;
    c->r->sum->offsets++;
    return true;
}

// With write caching, an offset beyond the end of its leader epoch is lowered to that end, so that no new record is skipped.
// That holds for such a commit after caching has ended too.
static bool ends_a_caching_epoch(const struct consumer *k, int32_t partition, int64_t offset)
{
    cluster_each_part(h, k->v.c)
    {
        bool cached = h->cache.possible || h->cache.ended_at > k->floor_sent_at[partition];
        if (strcmp(h->topic, "t0") != 0 || h->partition != partition || !cached)
            continue;
        for (int32_t epoch = 1; epoch <= h->cache.last_led; epoch++)
            if (h->cache.epochs[epoch].start == offset + 1)
                return true;
    }
    return false;
}

// Returns whether an answer was judged.
static bool check_offsets(struct consumer *k)
{
    struct cluster *c = k->v.c;
    int32_t partitions[OFFSETS] = {0, 1};
    struct kp_offset_fetch_request_offset_fetch_request_topic topic = {
        .name = KP_STR_LIT("t0"), .partition_indexes = partitions, .partition_indexes_n = OFFSETS};
    struct kp_offset_fetch_request request = {
        .group_id = KP_STR_LIT("offsets"), .topics = &topic, .topics_n = 1};
    struct kp_offset_fetch_response m;
    bool current = is_current(k);
    if (!visitor_ask(&k->v, KEY_OFFSET_FETCH, 7, &request, &m) || !went_well(k, m.error_code))
        return false;
    if (!current)
        return went_well(k, KERR_NOT_COORDINATOR);
    for (int32_t i = 0; i < OFFSETS; i++) {
        int64_t is = m.topics[0].partitions[i].committed_offset;
        if (is > k->sent ||
            (is < k->floor[i] && (is < 0 || !(k->unanswered[is] || ends_a_caching_epoch(k, i, is)))))
            run_fail(c->r, "node %d says that offset %" PRId64 " is committed, after %" PRId64 " was",
                     k->v.node, is, k->floor[i]);
        // What was read stays too, unless coordinators may serve below min.insync.replicas.
        if (is > k->floor[i] && c->min_isr == 1) {
            k->floor[i] = is;
            k->metadata_offset = c->metadata_offset;
        }
    }
    return true;
}

// Each change of its subscription gives the member a new epoch. It owns nothing, so it never has to revoke.
static bool heartbeat(struct consumer *k)
{
    struct cluster *c = k->v.c;
    struct kp_str topics[] = {KP_STR_LIT("t0"), KP_STR_LIT("t1")};
    struct kp_consumer_group_heartbeat_request request;
    struct kp_consumer_group_heartbeat_response m;
    bool current = is_current(k);
    kp_consumer_group_heartbeat_request_init(&request);
    request.group_id = KP_STR_LIT("members");
    request.member_id = KP_STR_LIT("the-member");
    request.member_epoch = k->has_joined ? k->member_epoch : 0;
    request.rebalance_timeout_ms = 300000;
    request.subscribed_topic_names = topics;
    request.subscribed_topic_names_n = 1 + (int32_t)run_below(c->r, 2);
    request.topic_partitions_n = 0;
    if (!current || !visitor_ask(&k->v, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &request, &m))
        return false;
    if (m.error_code == KERR_FENCED_MEMBER_EPOCH) { // it has missed answers
        k->has_joined = false;
        return false;
    }
    if (!went_well(k, m.error_code))
        return false;
    if (m.member_epoch < k->member_epoch)
        run_fail(c->r, "node %d gives a member epoch %d after %d", k->v.node, m.member_epoch,
                 k->member_epoch);
    k->has_joined = true;
    k->member_epoch = m.member_epoch;
    k->metadata_offset = c->metadata_offset;
    return true;
}

void groups_client(void *cluster)
{
    struct cluster *c = cluster;
    struct consumer k = {.floor = {-1, -1}};
    visitor_init(&k.v, c);
    for (bool last = false; !last;) {
        last = c->ending;
        if (last && !k.ending_since)
            k.ending_since = sim_now_ns(c->r->w);
        if (!check_offsets(&k) ||
            !(c->min_isr == 1 && !c->kafka_3_9 && run_chance(c->r, 1, 4) ? heartbeat(&k) : commit(&k)))
            last = false;
        else
            visitor_pause(&k.v);
    }
    visitor_end(&k.v);
    c->clients--;
}
