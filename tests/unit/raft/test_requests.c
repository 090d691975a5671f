// What a controller answers other nodes, in the versions that Kafka 3.3 to 4.3 ask in.
#include <setjmp.h>
#include <stdarg.h>

#include "rig.h"

#include <cmocka.h>

#include "proto/gen/add_raft_voter_request.h"
#include "proto/gen/add_raft_voter_response.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/fetch_snapshot_request.h"
#include "proto/gen/fetch_snapshot_response.h"
#include "proto/gen/remove_raft_voter_request.h"
#include "proto/gen/remove_raft_voter_response.h"
#include "proto/gen/update_raft_voter_request.h"
#include "proto/gen/update_raft_voter_response.h"
#include "proto/gen/vote_request.h"
#include "proto/gen/vote_response.h"

static const struct raft_record RECORD = {(const uint8_t *)"record", 6};

// As node 2.
static const struct kp_fetch_response_partition_data *fetch(struct rig *g, int16_t version, int32_t epoch,
                                                            int64_t offset, int32_t last)
{
    struct kp_fetch_request_fetch_partition p = {.current_leader_epoch = epoch,
                                                 .fetch_offset = offset,
                                                 .last_fetched_epoch = last,
                                                 .replica_directory_id = sl_uuid_make(2, 1)};
    struct kp_fetch_request_fetch_topic t = {KP_STR_LIT(RAFT_TOPIC), sl_uuid_make(0, 1), &p, 1};
    struct kp_fetch_request m;
    kp_fetch_request_init(&m);
    *(version < 15 ? &m.replica_id : &m.replica_state.replica_id) = 2;
    m.topics = &t;
    m.topics_n = 1;
    return ((const struct kp_fetch_response *)rig_ask(g, KEY_FETCH, version, &m))->responses->partitions;
}

static int16_t fetch_snapshot(struct rig *g, int16_t version, int64_t end, int64_t position)
{
    struct kp_fetch_snapshot_request_partition_snapshot p = {
        .current_leader_epoch = 1, .snapshot_id = {end, 1}, .position = position};
    struct kp_fetch_snapshot_request_topic_snapshot t = {KP_STR_LIT(RAFT_TOPIC), &p, 1};
    const struct kp_fetch_snapshot_response *m = rig_ask(
        g, KEY_FETCH_SNAPSHOT, version, &(struct kp_fetch_snapshot_request){KP_STR_NULL, 2, 100, &t, 1});
    return m->topics->partitions->error_code;
}

static void fetches(struct rig *g)
{
    rig_start(g);
    for (int16_t v = 12; v <= 18; v++) {
        assert_int_equal(fetch(g, v, 0, 0, 0)->error_code, KERR_FENCED_LEADER_EPOCH);
        assert_int_equal(fetch(g, v, 0, 0, 0)->current_leader.leader_id, 1);
        assert_int_equal(fetch(g, v, 2, 0, 0)->error_code, KERR_UNKNOWN_LEADER_EPOCH);
        assert_int_equal(fetch(g, v, 1, 0, 2)->error_code, KERR_INVALID_REQUEST);
        assert_int_equal(batch_record_count(fetch(g, v, 1, 0, 0)->records.p), 3);
        assert_int_equal(fetch(g, v, 1, 3, 1)->high_watermark, 3);
        assert_int_equal(fetch(g, v, 1, 9, 1)->diverging_epoch.end_offset, 3);
    }
    assert_int_equal(raft_read(g->q, NULL), 1); // control records only
    assert_int_equal(raft_snapshot(g->q, &RECORD, 1), 0);
    assert_int_equal(fetch(g, 18, 1, 0, 0)->snapshot_id.end_offset, 3);
    for (int16_t v = 0; v <= 1; v++) {
        assert_int_equal(fetch_snapshot(g, v, 3, 0), 0);
        assert_int_equal(fetch_snapshot(g, v, 2, 0), KERR_SNAPSHOT_NOT_FOUND);
        assert_int_equal(fetch_snapshot(g, v, 3, 9999), KERR_POSITION_OUT_OF_RANGE);
    }
}

static int16_t add(struct rig *g, const char *cluster, const char *listener)
{
    struct kp_add_raft_voter_request_listener l = {kp_str_of(listener), KP_STR_LIT("h"), 2};
    struct kp_add_raft_voter_request m = {kp_str_of(cluster), 10, 2, sl_uuid_make(2, 1), &l, 1, false};
    return ((const struct kp_add_raft_voter_response *)rig_ask(g, KEY_ADD_RAFT_VOTER, 1, &m))->error_code;
}

static int16_t take_out(struct rig *g, int32_t id, uint64_t disk)
{
    struct kp_remove_raft_voter_request m = {KP_STR_NULL, id, sl_uuid_make((uint64_t)id, disk)};
    return ((const struct kp_remove_raft_voter_response *)rig_ask(g, KEY_REMOVE_RAFT_VOTER, 0, &m))
        ->error_code;
}

static void changes(struct rig *g)
{
    rig_start(g);
    assert_int_equal(take_out(g, 1, 1), KERR_VOTER_NOT_FOUND);
    assert_int_equal(add(g, "other", "C"), KERR_INCONSISTENT_CLUSTER_ID);
    assert_int_equal(add(g, "c", "OTHER"), KERR_INVALID_REQUEST);
    fetch(g, 18, 1, 0, 0);
    assert_int_equal(add(g, "c", "C"), KERR_REQUEST_TIMED_OUT);
    fetch(g, 18, 1, 3, 1);
    assert_int_equal(add(g, "c", "C"), 0);
    assert_int_equal(raft_append(g->q, 1, 3, &RECORD, 1), -EAGAIN);
    assert_int_equal(raft_append(g->q, 1, 4, &RECORD, 1), 5);
    assert_int_equal(raft_status(g->q)->high_watermark, 3); // the new voter counts at once
    assert_int_equal(take_out(g, 2, 1), KERR_REQUEST_TIMED_OUT);
    assert_int_equal(fetch(g, 18, 1, 5, 1)->high_watermark, 5);
    assert_int_equal(add(g, "c", "C"), KERR_DUPLICATE_VOTER);
    assert_int_equal(take_out(g, 2, 2), KERR_VOTER_NOT_FOUND);
    assert_int_equal(raft_wait(g->q, 1, raft_append(g->q, 1, -1, &RECORD, 1)),
                     -EPERM); // nobody fetches: it resigns
}

// 1: granted; 0: not; or the error, negated. `disk` 0: the request names none.
static int vote(struct rig *g, int16_t version, int32_t candidate, int32_t epoch, uint64_t disk, bool pre)
{
    struct kp_vote_request_partition_data p = {.replica_epoch = epoch,
                                               .replica_id = candidate,
                                               .voter_directory_id = sl_uuid_make(disk != 0, disk),
                                               .pre_vote = pre};
    struct kp_vote_request_topic_data t = {KP_STR_LIT(RAFT_TOPIC), &p, 1};
    const struct kp_vote_response *m =
        rig_ask(g, KEY_VOTE, version, &(struct kp_vote_request){KP_STR_LIT("c"), 1, &t, 1});
    return m->topics->partitions->vote_granted - m->topics->partitions->error_code;
}

static void votes(struct rig *g)
{
    rig_start(g);
    assert_int_equal(vote(g, 2, 2, 0, 1, true), 1);
    assert_int_equal(raft_status(g->q)->epoch, 0);
    assert_int_equal(vote(g, 2, 2, 0, 1, false), -KERR_INVALID_REQUEST);
    assert_int_equal(vote(g, 2, 2, 5, 2, false), -KERR_INVALID_VOTER_KEY);
    assert_int_equal(vote(g, 0, 2, 5, 0, false),
                     0); // an empty directory may have voted before it was emptied
    assert_int_equal(vote(g, 1, 2, 5, 1, false), 1);
    assert_int_equal(vote(g, 2, 2, 5, 1, false), 1);
    assert_int_equal(vote(g, 2, 3, 5, 1, false), 0);
    assert_int_equal(vote(g, 2, 3, 4, 1, false), -KERR_FENCED_LEADER_EPOCH);
}

// A lone broker's directory of kraft.version 0, whose configuration now names three.
static void grows(struct rig *g)
{
    static const char state[] =
        "{\"clusterId\":\"\",\"leaderId\":1,\"leaderEpoch\":4,\"votedId\":-1,\"appliedOffset\":0,"
        "\"currentVoters\":[{\"voterId\":1}],\"data_version\":0}";
    struct raft_node voters[RAFT_VOTERS_MAX];
    assert_int_equal(fio_mkdir(RIG_DIR, 0700), 0);
    assert_int_equal(fio_write_file(RIG_DIR "/quorum-state", state, sizeof(state) - 1), 0);
    rig_start(g);
    assert_int_equal(raft_status(g->q)->epoch, 5);
    assert_int_equal(raft_status(g->q)->kraft_version, 1);
    assert_int_equal(raft_voters(g->q, voters), 1);
}

static int16_t report(struct rig *g, int32_t id, uint64_t disk, const char *listener, int16_t max_version)
{
    struct kp_update_raft_voter_request_listener l = {kp_str_of(listener), KP_STR_LIT("h"), 2};
    struct kp_update_raft_voter_request m = {.cluster_id = KP_STR_LIT("c"),
                                             .current_leader_epoch = 1,
                                             .voter_id = id,
                                             .voter_directory_id = sl_uuid_make((uint64_t)id, disk),
                                             .listeners = &l,
                                             .listeners_n = 1,
                                             .kraft_version_feature.max_supported_version = max_version};
    return ((const struct kp_update_raft_voter_response *)rig_ask(g, KEY_UPDATE_RAFT_VOTER, 0, &m))
        ->error_code;
}

// The voter that keeps kraft.version from being raised; 0: none.
static int32_t blocker(struct rig *g)
{
    int32_t unable = 0;
    int rc = raft_upgrade(g->q, 1, true, &unable);
    assert_int_equal(rc, unable ? -EPROTONOSUPPORT : 0);
    assert_int_equal(raft_status(g->q)->kraft_version, 0);
    return unable;
}

static void reports(struct rig *g)
{
    assert_int_equal(fio_write_file("/d/bootstrap.checkpoint", "x", 1), 0);
    rig_start(g);
    assert_int_equal(blocker(g), 0);
    g->q->unlogged.v[g->q->unlogged.n++] = (struct voter){.key.id = 2}; // as if it had given its vote
    assert_int_equal(report(g, 3, 1, "C", 1), KERR_VOTER_NOT_FOUND);
    assert_int_equal(report(g, 2, 1, "OTHER", 1), KERR_INVALID_REQUEST);
    assert_int_equal(report(g, 2, 1, "C", -1), KERR_INVALID_REQUEST);
    assert_int_equal(blocker(g), 2);
    assert_int_equal(report(g, 2, 7, "C", 1), 0);
    assert_int_equal(blocker(g), 0);
    fetch(g, 18, 1, 0, 0); // with another disk
    assert_int_equal(blocker(g), 2);
    assert_int_equal(report(g, 2, 1, "C", 1), 0);
    assert_int_equal(blocker(g), 0);
    assert_int_equal(report(g, 2, 1, "C", 0), 0);
    assert_int_equal(blocker(g), 2);
    assert_int_equal(raft_upgrade(g->q, 0, true, &(int32_t){0}), -EPERM);
}

static void blocks_itself(struct rig *g)
{
    assert_int_equal(fio_write_file("/d/bootstrap.checkpoint", "x", 1), 0);
    rig_start(g);
    assert_int_equal(blocker(g), 1);
}

// It advertises another host, so its brokers may be elsewhere.
static void an_only_voter_does_not_log_localhost(void **state)
{
    rig_run("controller.quorum.voters=1@localhost:1", blocks_itself);
    rig_run("controller.quorum.voters=1@0.0.0.0:1", blocks_itself);
}

static void alone(void **body)
{
    rig_run("controller.quorum.voters=1@h:1", (void (*)(struct rig *)) * body);
}

static void of_three(void **body)
{
    rig_run("controller.quorum.voters=1@h:1,2@h:2,3@h:3", (void (*)(struct rig *)) * body);
}

#define CASE(f, run)                                                                                         \
    {                                                                                                        \
#f, run, NULL, NULL, (void *)(f)                                                                     \
    }

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(fetches, alone),  CASE(changes, alone), CASE(votes, of_three),
        CASE(grows, of_three), CASE(reports, alone), cmocka_unit_test(an_only_voter_does_not_log_localhost)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
