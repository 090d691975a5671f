// Requests to a leader of the metadata log, one after the other. Each is a sound request of some API and version in which the input
// overwrites a few bytes. None may end the log, and every answer must decode.
#include "tests/unit/raft/rig.h"

#include "proto/gen/all.h"

enum { STEP = 8, STEPS = 8 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static const uint8_t *input;
static size_t input_n;

#define TOPIC(api, ...)                                                                                      \
    .topics =                                                                                                \
        &(struct kp_##api##_request_topic_data){                                                             \
            KP_STR_LIT(RAFT_TOPIC), &(struct kp_##api##_request_partition_data){__VA_ARGS__}, 1},            \
    .topics_n = 1

static void one(struct rig *g, const uint8_t step[STEP])
{
    struct kp_str c = KP_STR_LIT("c"), name = KP_STR_LIT("C"), topic = KP_STR_LIT(RAFT_TOPIC);
    struct sl_uuid dir = sl_uuid_make(2, 1);
    int32_t epoch = g->q->epoch;
    struct kp_fetch_request_fetch_partition at = {0, epoch, g->q->log.end, rlog_end(&g->q->log).epoch,
                                                  .replica_directory_id = dir};
    struct kp_fetch_snapshot_request_partition_snapshot piece = {0, epoch, {3, 1}, 0, dir};
    const struct {
        int16_t api;
        const void *request;
    } all[] =
        {
            {KEY_FETCH,
             &(struct kp_fetch_request){
                 c,
                 -1,
                 {2, -1},
                 .topics = &(struct kp_fetch_request_fetch_topic){topic, sl_uuid_make(0, 1), &at, 1},
                 .topics_n = 1}},
            {KEY_FETCH_SNAPSHOT,
             &(struct kp_fetch_snapshot_request){
                 c, 2, 9, &(struct kp_fetch_snapshot_request_topic_snapshot){topic, &piece, 1}, 1}},
            {KEY_VOTE,
             &(struct kp_vote_request){c, 1, TOPIC(vote, 0, epoch, 2, dir, g->q->self.key.dir, 1, 9, false)}},
            {KEY_BEGIN_QUORUM_EPOCH,
             &(struct kp_begin_quorum_epoch_request){
                 c, 1, TOPIC(begin_quorum_epoch, 0, dir, 2, epoch),
                 &(struct kp_begin_quorum_epoch_request_leader_endpoint){name, name, 2}, 1}},
            {KEY_END_QUORUM_EPOCH,
             &(struct kp_end_quorum_epoch_request){
                 c, TOPIC(end_quorum_epoch, .leader_id = 2, .leader_epoch = epoch)}},
            {KEY_DESCRIBE_QUORUM, &(struct kp_describe_quorum_request){TOPIC(describe_quorum, 0)}},
            {KEY_ADD_RAFT_VOTER,
             &(struct kp_add_raft_voter_request){
                 c, 0, 2, dir, &(struct kp_add_raft_voter_request_listener){name, name, 2}, 1, true}},
            {KEY_REMOVE_RAFT_VOTER, &(struct kp_remove_raft_voter_request){c, 2, dir}},
            {KEY_UPDATE_RAFT_VOTER,
             &(struct kp_update_raft_voter_request){
                 c,
                 epoch,
                 2,
                 dir,
                 &(struct kp_update_raft_voter_request_listener){name, name, 3},
                 1,
                 {0, 1}}},
        },
      *pick = &all[step[0] % SL_ARRAY_LEN(all)];
    const struct kp_message *k = kp_message_find(KP_KIND_REQUEST, pick->api);
    int16_t version = (int16_t)SL_MAX(k->max - step[1] % 4, 0);
    uint8_t body[512];
    struct kp_writer w = {.buf = body, .cap = sizeof(body)};
    SL_ASSERT(!k->encode(pick->request, version, &w));
    memcpy(body + step[2], step + 4, step[3] % 5);
    (void)rig_call(g, pick->api, version, body, w.len);
    SL_ASSERT(!raft_status(g->q)->failed);
}

static void body(struct rig *g)
{
    rig_start(g);
    SL_ASSERT(raft_read(g->q, NULL) == 1 && !raft_snapshot(g->q, NULL, 0));
    for (size_t i = 0; i < input_n / STEP && i < STEPS; i++)
        one(g, input + i * STEP);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    input = data;
    input_n = n;
    rig_run("controller.quorum.voters=1@h:1", body);
    return 0;
}
