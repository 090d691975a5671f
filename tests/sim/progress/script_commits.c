// Offset commits that a client sends without waiting for their responses (I5: they take effect in the order of their connection).
//
// Commit N of a round stores its number for the partitions N and N + 1. So a partition ends with its own number only if its two commits
// took effect in order, and all partitions together prove the order of all commits.
#include "tests/sim/progress/client.h"
#include "tests/sim/progress/progress.h"
#include "tests/sim/progress/scripts.h"

#include "engine/base/kerr.h"
#include "proto/gen/consumer_group_heartbeat_request.h"
#include "proto/gen/consumer_group_heartbeat_response.h"
#include "proto/gen/heartbeat_request.h"
#include "proto/gen/heartbeat_response.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/gen/offset_commit_response.h"
#include "proto/gen/offset_fetch_request.h"
#include "proto/gen/offset_fetch_response.h"
#include "proto/gen/streams_group_heartbeat_request.h"
#include "proto/gen/streams_group_heartbeat_response.h"

enum { COMMITS = 80, PARTITIONS = COMMITS + 1, WRITE_MS = 10, PARTITION_BYTES = 18 };

struct sent {
    struct ask ask;
    struct crowd_client *client;
    struct fiber_wait *wait;
    uint64_t at;
    union {
        struct kp_offset_commit_response commit;
        struct kp_heartbeat_response classic;
        struct kp_consumer_group_heartbeat_response consumer;
        struct kp_streams_group_heartbeat_response streams;
    } response;
};

static void on_response(struct ask *a)
{
    struct sent *s = SL_CONTAINER_OF(a, struct sent, ask);
    struct run *r = s->client->crowd->r;
    if (a->err)
        run_fail(r, "%s has lost its connection", s->client->name);
    if (a->api == KEY_OFFSET_COMMIT) {
        int16_t error = s->response.commit.topics->partitions->error_code;
        if (error)
            run_fail(r, "an offset commit got %s", kerr_name(error));
        if (sim_now_ns(r->w) - s->at < WRITE_MS * MS)
            run_fail(r, "an offset commit was acknowledged before a write could have ended");
    }
    ask_free(a);
    crowd_advance(s->client);
    fiber_wait_done(s->wait);
}

static void send_request(struct crowd_client *c, struct fiber_wait *wait, int16_t api, int16_t version,
                         const void *request)
{
    struct link *link = crowd_link(c, crowd_coordinator(c, false), api);
    struct sent *s = crowd_alloc(c, sizeof(*s));
    *s = (struct sent){
        .ask = {.done = on_response, .resp = &s->response, .api = api, .version = version, .into = &c->arena},
        .client = c,
        .wait = wait,
        .at = sim_now_ns(c->crowd->r->w)};
    fiber_wait_add(wait, 1);
    ask_send(link, &s->ask, request);
}

// Partitions that do not exist make it about `bytes` larger.
static void send_commit(struct crowd_client *c, struct fiber_wait *wait, int32_t number, uint32_t bytes)
{
    struct kp_offset_commit_request_offset_commit_request_topic topic = {
        .name = kp_str_of(c->is.topic), .partitions_n = 2 + (int32_t)(bytes / PARTITION_BYTES)};
    struct kp_offset_commit_request request;
    topic.partitions = crowd_alloc(c, (size_t)topic.partitions_n * sizeof(*topic.partitions));
    for (int32_t i = 0; i < topic.partitions_n; i++) {
        topic.partitions[i].partition_index = (i < 2 ? number : PARTITIONS) + i;
        topic.partitions[i].committed_offset = number;
    }
    kp_offset_commit_request_init(&request);
    request.group_id = kp_str_of(c->name);
    request.topics = &topic;
    request.topics_n = 1;
    send_request(c, wait, KEY_OFFSET_COMMIT, 8, &request);
}

// Of each protocol in turn. The group has no such member, so the coordinator responds before it does to the commits ahead.
static void send_heartbeat(struct crowd_client *c, struct fiber_wait *wait, int32_t number)
{
    struct kp_heartbeat_request classic;
    struct kp_consumer_group_heartbeat_request consumer;
    struct kp_streams_group_heartbeat_request streams;
    kp_heartbeat_request_init(&classic);
    kp_consumer_group_heartbeat_request_init(&consumer);
    kp_streams_group_heartbeat_request_init(&streams);
    classic.group_id = consumer.group_id = streams.group_id = KP_STR_LIT("other");
    classic.member_id = consumer.member_id = streams.member_id = KP_STR_LIT("member");
    consumer.member_epoch = streams.member_epoch = 1;
    if (number % 3 == 0)
        send_request(c, wait, KEY_HEARTBEAT, 4, &classic);
    else if (number % 3 == 1)
        send_request(c, wait, KEY_CONSUMER_GROUP_HEARTBEAT, 1, &consumer);
    else
        send_request(c, wait, KEY_STREAMS_GROUP_HEARTBEAT, 0, &streams);
}

// It is sent behind the commits, and must see all of them.
static void check_order(struct crowd_client *c)
{
    struct kp_offset_fetch_request request = {.group_id = kp_str_of(c->name), .topics_n = -1};
    struct kp_offset_fetch_response response;
    crowd_ask(c, crowd_coordinator(c, false), KEY_OFFSET_FETCH, 7, &request, &response);
    if (response.topics_n != 1 || response.topics->partitions_n != PARTITIONS)
        run_fail(c->crowd->r, "%s lacks some of its committed offsets", c->name);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        int32_t partition = response.topics->partitions[i].partition_index;
        if (response.topics->partitions[i].committed_offset != SL_MIN(partition, (int32_t)COMMITS - 1))
            run_fail(c->crowd->r, "commit %d of %s has overtaken the one before it", partition, c->name);
    }
}

// On average, one commit in eight has the client's `bytes`.
static void commit_round(struct crowd_client *c)
{
    struct fiber_wait wait = {0};
    for (int32_t i = 0; i < COMMITS; i++) {
        send_commit(c, &wait, i, sl_rand_below(&c->crowd->rng, 8) ? 0 : c->is.bytes);
        if (i % 2)
            send_heartbeat(c, &wait, i);
        fiber_sleep(sl_rand_below(&c->crowd->rng, MS / 2));
    }
    check_order(c);
    fiber_wait(&wait);
}

static const struct crowd_role COMMITTER = {.name = "asynchronous", .round = commit_round};

static void begin(struct progress *p, struct progress_setup setup)
{
    crowd_create_topic(progress_begin(p, setup), "t", PARTITIONS, 0);
    crowd_add(p->crowd,
              (struct crowd_clients){&crowd_committer, "t", .count = 4}); // both coordinators have loaded
    crowd_wait(p->crowd);
    crowd_pass(p->crowd, SEC);
    sim_world_config(p->r->w)->disk_write =
        (struct sim_latency){.min_ns = WRITE_MS * MS, .max_ns = WRITE_MS * MS};
}

static void check_writes(struct progress *p)
{
    uint64_t before = progress_metric(p, 1, METRIC_COMMIT_GROUPS);
    crowd_add(p->crowd, (struct crowd_clients){&COMMITTER, "t"});
    crowd_wait(p->crowd);
    uint64_t writes = progress_metric(p, 1, METRIC_COMMIT_GROUPS) - before;
    run_say(p->r, "%d offset commits took %lu writes", COMMITS, writes);
    if (!writes || writes > COMMITS / 8)
        run_fail(p->r, "%d offset commits of one connection took %lu writes", COMMITS, writes);
}

void script_commits_share_writes(struct progress *p)
{
    begin(p, (struct progress_setup){.cluster = p->r->seed % 2, .bounds.reactors = 1 + p->r->seed % 3});
    check_writes(p);
}

static void little_response_memory(struct memory_plan *plan)
{
    plan->responses = 1 << 20;
}

// Only two or three of the large commits have room at a time.
void script_commits_restarted(struct progress *p)
{
    begin(p, (struct progress_setup){.bounds.reactors = 1 + p->r->seed % 3, .plan = little_response_memory});
    crowd_add(p->crowd, (struct crowd_clients){&COMMITTER, "t", .count = 6, .bytes = 30000});
    crowd_wait(p->crowd);
    check_writes(p);
}

static void little_request_memory(struct memory_plan *plan)
{
    plan->requests = 4 << 20;
}

// While no write ends, the commits would fill the request memory twice. A producer's requests must still all start.
void script_commits_beside_producers(struct progress *p)
{
    enum { IN_FLIGHT = 5 };
    begin(p, (struct progress_setup){.plan = little_request_memory});
    sim_world_faults(p->r->w)->writes_wait_until = sim_now_ns(p->r->w) + SEC;
    crowd_add(p->crowd, (struct crowd_clients){&COMMITTER, "t", .count = 32});
    crowd_pass(p->crowd, 300 * MS);
    uint64_t before = progress_metric(p, 1, METRIC_APPEND_BATCHES);
    crowd_add(p->crowd, (struct crowd_clients){&crowd_producer, CROWD_CONTROL_TOPIC, .in_flight = IN_FLIGHT});
    crowd_pass(p->crowd, 100 * MS);
    uint64_t started = progress_metric(p, 1, METRIC_APPEND_BATCHES) - before;
    if (started != IN_FLIGHT)
        run_fail(p->r, "%lu of a producer's %d requests started beside waiting commits", started, IN_FLIGHT);
    crowd_wait(p->crowd);
    check_writes(p); // all that they held is free again
}
