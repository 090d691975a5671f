// Plots about static members of the group "g" on a standalone broker; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include "proto/gen/all.h"

#define GROUP KP_STR_LIT("g")
enum { TIMEOUT_MS = 30000, PARTITIONS = 2 };

// A member of the classic protocol.
struct member {
    const char *instance;
    struct kp_join_group_request request;
    struct kp_join_group_response joined;
};

static int16_t heartbeat(struct stage *s, const struct member *m)
{
    struct kp_heartbeat_request request = {GROUP, m->joined.generation_id, m->joined.member_id,
                                           kp_str_of(m->instance)};
    struct kp_heartbeat_response response;
    STAGE_AWAIT(
        s, stage_ask(s, 1, KEY_HEARTBEAT, 4, &request, &response) && !kerr_retriable(response.error_code),
        "the group's coordinator does not load");
    return response.error_code;
}

static void begin(struct stage *s)
{
    static const char *const SETTINGS[] = {"group.initial.rebalance.delay.ms", "0",
                                           "offsets.topic.replication.factor", "1", NULL};
    struct kp_create_topics_request_creatable_topic t = {
        .name = KP_STR_LIT("t"), .num_partitions = PARTITIONS, .replication_factor = 1};
    struct kp_create_topics_response created;
    struct kp_find_coordinator_request find = {.key = GROUP};
    struct kp_find_coordinator_response found;
    s->settings = SETTINGS;
    s->c.standalone = true;
    stage_up(s, "1");
    SL_ASSERT(stage_ask(s, 1, KEY_CREATE_TOPICS, 7,
                        &(struct kp_create_topics_request){&t, 1, TIMEOUT_MS, false}, &created));
    STAGE_AWAIT(s, stage_ask(s, 1, KEY_FIND_COORDINATOR, 3, &find, &found) && !found.error_code,
                "a group gets no coordinator");
    stage_pass(s, SEC);
}

// As a process that has just started: without a member id.
static struct stage_call *begin_join(struct stage *s, struct member *m)
{
    static const uint8_t SUBSCRIPTION[] = {0, 0,   0, 0, 0, 1, 0,
                                           1, 't', 0, 0, 0, 0}; // version 0, one topic, no user data
    static struct kp_join_group_request_join_group_request_protocol range;
    range.name = KP_STR_LIT("range");
    range.metadata = (struct kp_bytes){.p = SUBSCRIPTION, .n = sizeof(SUBSCRIPTION)};
    m->request = (struct kp_join_group_request){.group_id = GROUP,
                                                .session_timeout_ms = TIMEOUT_MS,
                                                .rebalance_timeout_ms = TIMEOUT_MS,
                                                .group_instance_id = kp_str_of(m->instance),
                                                .protocol_type = KP_STR_LIT("consumer"),
                                                .protocols = &range,
                                                .protocols_n = 1};
    return stage_begin_ask(s, 1, KEY_JOIN_GROUP, 7, &m->request, &m->joined);
}

static void join(struct stage *s, struct member *m)
{
    if (!stage_await_answer(begin_join(s, m)) || m->joined.error_code)
        run_fail(s->r, "%s cannot join: %s", m->instance, kerr_name(m->joined.error_code));
}

static void join_and_sync(struct stage *s, struct member *m)
{
    join(s, m);
    struct kp_sync_group_request request = {.group_id = GROUP,
                                            .generation_id = m->joined.generation_id,
                                            .member_id = m->joined.member_id,
                                            .group_instance_id = kp_str_of(m->instance)};
    struct kp_sync_group_response response;
    if (!stage_ask(s, 1, KEY_SYNC_GROUP, 4, &request, &response) || response.error_code)
        run_fail(s->r, "%s gets no assignment", m->instance);
}

static void expect_heartbeat(struct stage *s, const struct member *m, int16_t wanted)
{
    int16_t got = heartbeat(s, m);
    if (got != wanted)
        run_fail(s->r, "the heartbeat of %s gets %s, not %s", m->instance, kerr_name(got), kerr_name(wanted));
}

// A member restarts during a rebalance, and the broker crashes before the assignment stores its new id. It has no rival to fence it.
void plot_static_id_forgotten(struct stage *s)
{
    struct member first = {.instance = "first"}, second = {.instance = "second"};
    begin(s);
    join_and_sync(s, &first);
    struct stage_call *rebalance = begin_join(s, &second);
    STAGE_AWAIT(s, heartbeat(s, &first) == KERR_REBALANCE_IN_PROGRESS, "no rebalance begins");
    join(s, &first);
    SL_ASSERT(stage_await_answer(rebalance));
    stage_kill(s, 1);
    stage_up(s, "1");
    expect_heartbeat(s, &first, KERR_UNKNOWN_MEMBER_ID);
}

// A heartbeat of the consumer protocol. The next one confirms the assignment that this one brings. Returns how many partitions it has.
static int32_t consumer_heartbeat(struct stage *s, struct kp_consumer_group_heartbeat_request *request)
{
    struct kp_consumer_group_heartbeat_response m;
    if (!stage_ask(s, 1, KEY_CONSUMER_GROUP_HEARTBEAT, 1, request, &m) || m.error_code)
        run_fail(s->r, "a consumer's heartbeat fails");
    request->member_epoch = m.member_epoch;
    if (m.assignment && m.assignment->topic_partitions_n) {
        const struct kp_consumer_group_heartbeat_response_topic_partitions *got =
            m.assignment->topic_partitions;
        *request->topic_partitions = (struct kp_consumer_group_heartbeat_request_topic_partitions){
            got->topic_id, got->partitions, got->partitions_n};
        request->topic_partitions_n = 1;
    }
    return request->topic_partitions->partitions_n;
}

// The last member of the consumer protocol releases a partition, and comes back with the classic protocol before the other member has
// asked for it. In a classic group only a rebalance makes that one ask.
void plot_downgrade_while_waiting(struct stage *s)
{
    struct member changes = {.instance = "changes"}, waits = {.instance = "waits"};
    struct kp_consumer_group_heartbeat_request_topic_partitions owned = {0};
    struct kp_str topic = KP_STR_LIT("t");
    struct kp_consumer_group_heartbeat_request request = {.group_id = GROUP,
                                                          .member_id = KP_STR_LIT("m"),
                                                          .instance_id = kp_str_of(changes.instance),
                                                          .rack_id = KP_STR_NULL,
                                                          .rebalance_timeout_ms = TIMEOUT_MS,
                                                          .subscribed_topic_names = &topic,
                                                          .subscribed_topic_names_n = 1,
                                                          .server_assignor = KP_STR_NULL,
                                                          .topic_partitions = &owned};
    begin(s);
    STAGE_AWAIT(s, consumer_heartbeat(s, &request) == PARTITIONS, "the only member lacks partitions");
    join_and_sync(s, &waits);
    STAGE_AWAIT(s, consumer_heartbeat(s, &request) < PARTITIONS, "no partition is revoked");
    (void)consumer_heartbeat(s, &request);
    join(s, &changes);
    expect_heartbeat(s, &waits, KERR_REBALANCE_IN_PROGRESS);
}
