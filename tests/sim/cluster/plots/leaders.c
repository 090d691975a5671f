// Plots about leaders, followers and coordinators; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "proto/gen/find_coordinator_request.h"
#include "proto/gen/find_coordinator_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"

#define OFFSETS "__consumer_offsets"

// The controller answers that the follower is out. That min.insync.replicas has risen, which leaves it eligible, never arrives.
void plot_answer_before_image(struct stage *s)
{
    stage_up(s, "412");
    stage_create(s, "t", "12", "1");
    stage_create(s, "other", "1", "1");
    stage_stop(s, 2); // so that the leader has its connection for proposals
    stage_up(s, "2");
    stage_await_sets(s, "t", "12", "");
    stage_pass(s, 100 * MS);
    sim_link_cut(s->r->w, STAGE_CONTROLLER, 1, true);
    stage_set_min_isr(s, "other", "2"); // uses up the fetch of metadata that waits
    stage_set_min_isr(s, "t", "2");
    stage_outrun(s, "t");
    stage_await_sets(s, "t", "1", "2");
    sim_link_cut(s->r->w, 1, STAGE_CONTROLLER, true);
    sim_link_cut(s->r->w, STAGE_CONTROLLER, 1, false);
    (void)stage_try_write(s, "t", -1);
    stage_fail_over(s, "t");
}

// A batch has rotted on the leader's disk, so a new follower never gets it. Another topic shares that fetcher.
void plot_damaged_batch(struct stage *s)
{
    static const char *const SETTINGS[] = {"replica.fetch.max.bytes", "1", NULL}; // a batch in each round
    s->settings = SETTINGS;
    s->one_reactor = true;
    stage_up(s, "412");
    stage_create(s, "rotten", "1", "1");
    stage_write(s, "rotten");
    stage_stop(s, 1);
    SL_ASSERT(!sim_disk_poke(stage_node(s, 1)->host, "/data/rotten-0/00000000000000000000.log",
                             BATCH_RECORDS + 8, "rot", 3));
    stage_up(s, "1");
    stage_create(s, "t", "12", "2");
    stage_create(s, "sound", "1", "1");
    for (int i = 0; i < 8; i++)
        stage_write(s, "sound");
    stage_move(s, "rotten", "12");
    stage_pass(s, STAGE_LAG_MS * MS);
    sim_link_delay(s->r->w, 2, 1, 30 * MS); // so that the copy outlasts a backoff
    stage_move(s, "sound", "12");
    stage_await_sets(s, "sound", "12", "");
    sim_link_delay(s->r->w, 2, 1, 0);
    stage_write(s, "t");
    stage_verify(s, "t");
    stage_await_sets(s, "rotten", "1", "");
}

// ---- coordinators -----------------------------------------------------------------------------------------------------------
bool stage_commit(struct stage *s, int64_t offset, int32_t leader_epoch)
{
    struct kp_offset_commit_request_offset_commit_request_partition part = {
        .committed_offset = offset, .committed_leader_epoch = leader_epoch};
    struct kp_offset_commit_request_offset_commit_request_topic topic = {
        .name = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_offset_commit_request request;
    struct kp_offset_commit_response m;
    kp_offset_commit_request_init(&request);
    request.group_id = KP_STR_LIT("g");
    request.topics = &topic;
    request.topics_n = 1;
    return stage_ask(s, stage_leader(s, OFFSETS), KEY_OFFSET_COMMIT, 8, &request, &m) &&
           !m.topics[0].partitions[0].error_code;
}

void stage_verify_offset(struct stage *s, int64_t offset)
{
    struct kp_offset_fetch_request_offset_fetch_request_topic topic = {
        .name = KP_STR_LIT("t"), .partition_indexes = (int32_t[]){0}, .partition_indexes_n = 1};
    struct kp_offset_fetch_request request = {.group_id = KP_STR_LIT("g"), .topics = &topic, .topics_n = 1};
    struct kp_offset_fetch_response m;
    STAGE_AWAIT(s, stage_ask(s, stage_leader(s, OFFSETS), KEY_OFFSET_FETCH, 7, &request, &m) && !m.error_code,
                "a group cannot read its offsets");
    if (m.topics[0].partitions[0].committed_offset != offset)
        run_fail(s->r, "a group has to resume at offset %lld, and reads %lld", (long long)offset,
                 (long long)m.topics[0].partitions[0].committed_offset);
}

// The coordinator dies right after a commit, before its followers hear of that high watermark. `others`: its successor first.
static void lose_coordinator(struct stage *s, int64_t offset, int32_t others[2])
{
    struct kp_find_coordinator_request find = {.key = KP_STR_LIT("g")};
    struct kp_find_coordinator_response found;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    STAGE_AWAIT(s, stage_ask(s, 1, KEY_FIND_COORDINATOR, 3, &find, &found) && !found.error_code,
                "a group gets no coordinator");
    stage_set_min_isr(s, OFFSETS, "2");
    for (int64_t next = offset - 1; next <= offset; next++)
        STAGE_AWAIT(s, stage_commit(s, next, 0), "a group cannot commit");
    memcpy(others, stage_partition(s, OFFSETS)->replicas + 1, 2 * sizeof(*others));
    stage_kill(s, found.node_id);
}

// The successor has loaded before its follower's first fetch arrives.
void plot_next_coordinator(struct stage *s)
{
    int32_t others[2];
    lose_coordinator(s, 7, others);
    sim_link_delay(s->r->w, (uint32_t)others[1], (uint32_t)others[0], 50 * MS);
    stage_verify_offset(s, 7);
}

// The successor is alone, so its high watermark stands.
void plot_last_coordinator(struct stage *s)
{
    int32_t others[2];
    lose_coordinator(s, 7, others);
    stage_kill(s, others[1]);
    stage_verify_offset(s, 7);
}

// The internal topics ask for write caching, and all brokers lose power right after a commit, on slow disks.
void plot_cached_offsets(struct stage *s)
{
    static const char *const SETTINGS[] = {"write.caching.default", "true", NULL};
    struct kp_find_coordinator_request find = {.key = KP_STR_LIT("g")};
    struct kp_find_coordinator_response found;
    s->settings = SETTINGS;
    stage_allow_hangs(s);
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    stage_set_config(s, "t", "write.caching", "false"); // or an offset beyond its end would be lowered
    STAGE_AWAIT(s, stage_ask(s, 1, KEY_FIND_COORDINATOR, 3, &find, &found) && !found.error_code,
                "a group gets no coordinator");
    STAGE_AWAIT(s, stage_commit(s, 6, 0), "a group cannot commit");
    stage_pass(s, 500 * MS);
    for (int32_t id = 1; id <= 3; id++)
        disks_slow(&s->c, stage_node(s, id), DISK_DATA, 100 * MS);
    for (int64_t offset = 7; offset <= 10; offset++) // more than the journal has writes in flight
        STAGE_AWAIT(s, stage_commit(s, offset, 0), "a group cannot commit");
    for (int32_t id = 1; id <= 3; id++) {
        stage_power_cut(s, id);
        disks_repair(&s->c, stage_node(s, id));
    }
    stage_up(s, "123");
    stage_verify_offset(s, 10);
}
