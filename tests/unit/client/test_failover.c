// Broker 2 dies or falls silent, and broker 3 takes over its partition and its groups later.
#include "script.h"

#include "engine/client/brokers.h"
#include "engine/client/parts.h"
#include "engine/client/reader.h"
#include "engine/client/writer.h"
#include "proto/gen/keys.h"

#define SECOND UINT64_C(1000000000)
enum { SEEDS = 24, VICTIM = 1, HEIR = 2, MOVING = 1, TIMEOUT_MS = 30000 };

static struct {
    int fate;    // SCRIPT_HANG_UP or SCRIPT_SILENCE
    bool greets; // it fails only after ApiVersions
    uint64_t fenced_at, elected_at, ids_at;
    struct reader *reader;
} story;

static void answer_metadata(struct script_call *c, uint64_t now)
{
    struct kp_metadata_response *m = c->resp;
    script_metadata(c);
    if (now < story.fenced_at)
        return;
    m->brokers[VICTIM] = m->brokers[--m->brokers_n];
    if (m->topics_n)
        m->topics->partitions[MOVING].leader_id = now < story.elected_at ? -1 : HEIR + 1;
}

static int cluster(struct script *s, struct script_call *c)
{
    static struct kp_list_offsets_response_list_offsets_partition_response offset = {
        .partition_index = MOVING, .offset = 7};
    static struct kp_list_offsets_response_list_offsets_topic_response offsets = {{"t", 1}, &offset, 1};
    static struct kp_produce_response_partition_produce_response ack = {.index = MOVING,
                                                                        .current_leader = {-1, -1}};
    static struct kp_produce_response_topic_produce_response acks = {
        .name = {"t", 1}, .partition_responses = &ack, .partition_responses_n = 1};
    uint64_t now = io_now_ns(s->sio);
    if (c->broker == VICTIM && !(story.greets && c->api == KEY_API_VERSIONS))
        return story.fate;
    if (c->api == KEY_METADATA)
        answer_metadata(c, now);
    if (c->api == KEY_FIND_COORDINATOR)
        ((struct kp_find_coordinator_response *)c->resp)->node_id =
            (now < story.fenced_at ? VICTIM : HEIR) + 1;
    if (c->api == KEY_INIT_PRODUCER_ID)
        ((struct kp_init_producer_id_response *)c->resp)->producer_id = 1;
    if (c->api == KEY_LIST_GROUPS && c->broker == HEIR && now < story.elected_at)
        ((struct kp_list_groups_response *)c->resp)->error_code = KERR_COORDINATOR_LOAD_IN_PROGRESS;
    if (c->api == KEY_LIST_OFFSETS)
        *(struct kp_list_offsets_response *)c->resp =
            (struct kp_list_offsets_response){.topics = &offsets, .topics_n = 1};
    if (c->api == KEY_PRODUCE)
        *(struct kp_produce_response *)c->resp =
            (struct kp_produce_response){.responses = &acks, .responses_n = 1};
    if (c->api == KEY_FETCH && c->broker == HEIR)
        story.reader->stop = true;
    return SCRIPT_ANSWER;
}

// Every third story has no failover, and must end at the deadline with the address of the broker.
static void with_stories(int (*test)(struct script *s), int16_t api)
{
    for (uint64_t seed = 0; seed < SEEDS; seed++) {
        struct script s;
        bool moves = seed % 3;
        script_init(&s, seed + 1);
        uint64_t began = io_now_ns(s.sio);
        s.fn = cluster;
        story.fate = seed & 1 ? SCRIPT_SILENCE : SCRIPT_HANG_UP;
        story.greets = seed & 2;
        story.fenced_at = moves ? began + seed * SECOND / 2 : UINT64_MAX;
        story.elected_at = moves ? story.fenced_at + seed % 5 * SECOND : UINT64_MAX;
        assert_int_equal(script_run(&s, test, TIMEOUT_MS) == 0, moves);
        assert_int_equal(s.asked[HEIR][api] > 0, moves);
        assert_true(io_now_ns(s.sio) < (moves ? story.elected_at + 4 * SECOND : began + 32 * SECOND));
        script_free(&s);
    }
}

static int checked(const struct script *s, int rc)
{
    assert_true(!rc || strstr(client_error(s->client), "127.0.0.1:9001"));
    return rc;
}

static int list_offsets(struct script *s)
{
    struct client_part p = {.topic = "t", .partition = MOVING, .time = CLIENT_LATEST};
    int rc = client_list_offsets(s->client, &p, 1, false);
    assert_true(rc || (!p.error && p.offset == 7));
    return checked(s, rc);
}

static int produce(struct script *s)
{
    struct writer w;
    assert_int_equal(writer_open(&w, s->client, "t", 0, -1), 0);
    assert_int_equal(writer_add(&w, MOVING, 1, RECORD_NULL, RECORD_NULL, NULL, 0), 0);
    int rc = writer_flush(&w);
    assert_int_equal(w.records, !rc);
    writer_close(&w);
    return checked(s, rc);
}

static void wait_as_a_fetch(void *arg)
{
    fiber_sleep(SECOND / 2);
}

// The other partition keeps the reader busy while this one has no leader.
static int consume(struct script *s)
{
    struct reader_part parts[] = {{.topic = "t", .until = INT64_MAX},
                                  {.topic = "t", .partition = MOVING, .until = INT64_MAX}};
    struct reader r = {.client = s->client, .parts = parts, .parts_n = 2, .pause = wait_as_a_fetch};
    story.reader = &r;
    int rc = reader_run(&r);
    story.reader = NULL;
    return checked(s, rc);
}

static int heartbeat(struct script *s)
{
    struct kp_heartbeat_request req;
    struct kp_heartbeat_response resp;
    struct arena a;
    kp_heartbeat_request_init(&req);
    arena_init(&a, 0);
    int rc = client_ask(s->client, (struct client_to){.route = CLIENT_GROUP, .key = "g"}, KEY_HEARTBEAT, &req,
                        &resp, &a);
    arena_free(&a);
    return checked(s, rc);
}

static int list_groups(struct script *s)
{
    struct client_responses all;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_ask_brokers(s->client, KEY_LIST_GROUPS, &(struct kp_list_groups_request){0}, &all, &a);
    assert_true(rc || (all.n == 2 && !((struct kp_list_groups_response *)all.v[1].message)->error_code));
    arena_free(&a);
    return checked(s, rc);
}

// Kafka's broker fetches its first block of producer ids only when it is asked for one.
static int starting_broker(struct script *s, struct script_call *c)
{
    struct kp_init_producer_id_response *r = c->resp;
    if (c->api == KEY_METADATA)
        script_metadata(c);
    if (c->api == KEY_INIT_PRODUCER_ID && io_now_ns(s->sio) < story.ids_at)
        r->error_code = KERR_COORDINATOR_LOAD_IN_PROGRESS;
    else if (c->api == KEY_INIT_PRODUCER_ID)
        r->producer_id = 1;
    return SCRIPT_ANSWER;
}

static int get_producer_id(struct script *s)
{
    struct writer w;
    assert_int_equal(writer_open(&w, s->client, "t", 0, -1), 0);
    writer_close(&w);
    return (int)w.producer_id;
}

// Without a controller no id comes, and the writer does without one.
static void test_producer_id(void **state)
{
    for (int comes = 0; comes < 2; comes++) {
        struct script s;
        script_init(&s, 1);
        uint64_t began = io_now_ns(s.sio);
        s.fn = starting_broker;
        story.ids_at = comes ? began + SECOND / 2 : UINT64_MAX;
        assert_int_equal(script_run(&s, get_producer_id, TIMEOUT_MS), comes ? 1 : BATCH_NO_PRODUCER_ID);
        assert_true(io_now_ns(s.sio) < began + 3 * SECOND);
        script_free(&s);
    }
}

// Without a controller, Sluice holds each request for an id for 5 s.
static int waiting_broker(struct script *s, struct script_call *c)
{
    sim_link_delay(s->w, 0, 0, c->api == KEY_INIT_PRODUCER_ID ? 5 * SECOND : 0);
    return starting_broker(s, c);
}

static void test_slow_refusal(void **state)
{
    struct script s;
    script_init(&s, 1);
    uint64_t began = io_now_ns(s.sio);
    s.fn = waiting_broker;
    story.ids_at = UINT64_MAX;
    assert_int_equal(script_run(&s, get_producer_id, TIMEOUT_MS), BATCH_NO_PRODUCER_ID);
    assert_in_range(io_now_ns(s.sio) - began, 5 * SECOND, 7 * SECOND);
    script_free(&s);
}

static void test_leader(void **state)
{
    with_stories(list_offsets, KEY_LIST_OFFSETS);
    with_stories(produce, KEY_PRODUCE);
    with_stories(consume, KEY_FETCH);
}

static void test_coordinator(void **state)
{
    with_stories(heartbeat, KEY_HEARTBEAT);
    with_stories(list_groups, KEY_LIST_GROUPS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_leader), cmocka_unit_test(test_coordinator),
                                       cmocka_unit_test(test_producer_id),
                                       cmocka_unit_test(test_slow_refusal)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
