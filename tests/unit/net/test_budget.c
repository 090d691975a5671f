// The memory budget of the net services: who waits, who is closed, and who goes on.
#include "tests/rig/net.h"

#include "proto/gen/metadata_request.h"

enum { BUDGET = 8 << 20, NAME = 10000, SOCKET = 16 << 10 };

static void up(struct rig *g, uint64_t seed)
{
    static const char *const cfg[] = {"auto.create.topics.enable=false", NULL};
    rig_up(g, &(struct rig_opts){.seed = seed, .budget = BUDGET, .sock_buffer = SOCKET, .cfg = cfg});
}

static uint64_t metric(const struct rig *g, enum metric_id id)
{
    struct metrics sum;
    metrics_snapshot(g->metrics, REACTORS, &sum);
    return metrics_value(&sum, id);
}

// Metadata of unknown topics, whose response repeats about `bytes` of names.
static void ask_names(struct client *c, size_t bytes)
{
    struct kp_metadata_request m = {.topics_n = (int32_t)(bytes / NAME)};
    char *names = calloc(1, bytes);
    size_t len;
    m.topics = calloc((size_t)m.topics_n, sizeof(*m.topics));
    for (int32_t i = 0; i < m.topics_n; i++) {
        char *name = names + (size_t)i * NAME;
        snprintf(name, NAME, "%d", i);
        m.topics[i].name = (struct kp_str){name, NAME};
    }
    uint8_t *f = FRAME_OF(3, 9, (int32_t)c->next_corr++, &m, metadata_request, &len);
    client_send(c, f, len);
    free(f);
    free(m.topics);
    free(names);
}

// A batch, and many partitions that do not exist.
static void produce_widely(struct client *c, int32_t partitions)
{
    uint8_t batch[64];
    struct kp_produce_request_topic_produce_data topic = {.name = KP_STR_LIT("logs"),
                                                          .partition_data_n = partitions};
    struct kp_produce_request m = {
        .transactional_id = KP_STR_NULL, .acks = -1, .topic_data = &topic, .topic_data_n = 1};
    size_t len;
    topic.partition_data = calloc((size_t)partitions, sizeof(*topic.partition_data));
    for (int32_t i = 1; i < partitions; i++)
        topic.partition_data[i].index = PARTS + i;
    batch_fill(batch, sizeof(batch), c->id, ++c->seq);
    topic.partition_data[0].records = (struct kp_records){.p = batch, .n = sizeof(batch)};
    uint8_t *f = FRAME_OF(0, 9, (int32_t)c->next_corr++, &m, produce_request, &len);
    client_send(c, f, len);
    free(f);
    free(topic.partition_data);
}

static void a_request_that_can_never_fit_is_closed_at_once(void **state)
{
    struct rig g;
    up(&g, 1);
    struct client *c = client_up(&g), *other = client_up(&g);
    client_ask_versions(c);
    ask_names(c, BUDGET / 2);
    assert_true(client_wait_end(c, SEC));
    assert_int_equal(c->frames, 1);
    assert_int_equal(metric(&g, METRIC_RESPONSE_MEMORY_CLOSED), 1);
    ask_names(other, BUDGET / 8);
    assert_true(client_wait(other, 1, SEC));
    rig_down(&g);
}

static void a_crowd_that_reads_is_served_in_turn(void **state)
{
    enum { N = 24 };
    struct rig g;
    up(&g, 2);
    for (int i = 0; i < N; i++)
        client_up(&g);
    for (int i = 0; i < N; i++)
        ask_names(g.clients[i], BUDGET / 8);
    for (int i = 0; i < N; i++)
        assert_true(client_wait(g.clients[i], 1, 10 * SEC));
    assert_true(g.budget.requests.wanted_at); // some did wait
    assert_int_equal(metric(&g, METRIC_RESPONSE_MEMORY_CLOSED), 0);
    rig_down(&g);
}

static struct client *not_reading(struct rig *g, size_t bytes)
{
    struct client *c = client_up(g);
    c->reading = false;
    ask_names(c, bytes);
    return c;
}

static bool within_limit(void *arg)
{
    const struct budget *b = &((struct rig *)arg)->budget.requests;
    assert_true(b->used <= b->limit);
    return false;
}

static void unread_responses_go_when_others_need_the_memory(void **state)
{
    struct rig g;
    up(&g, 3);
    struct client *modest = not_reading(&g, 200000);
    for (int i = 0; i < 3; i++)
        not_reading(&g, BUDGET / 8);
    sim_run(g.w, 30 * SEC, within_limit, &g);
    assert_int_equal(metric(&g, METRIC_RESPONSE_MEMORY_CLOSED), 0); // nobody needs it yet
    assert_in_range(metric(&g, METRIC_RESPONSE_MEMORY), 3 * (BUDGET / 8), 4 * (BUDGET / 8));
    struct client *reader = client_up(&g), *small = client_up(&g);
    ask_names(reader, BUDGET / 5);
    client_produce(small, -1, 0, 100);
    assert_true(client_wait(small, 1, 100 * MSEC));
    assert_true(client_wait(reader, 1, 5 * SEC));
    assert_in_range(metric(&g, METRIC_RESPONSE_MEMORY_CLOSED), 1, 3);
    modest->reading = true;
    client_read(modest);
    assert_true(client_wait(modest, 1, SEC));
    rig_down(&g);
}

// The shard checks the order of each client's batches.
static void no_produce_overtakes_one_that_waits(void **state)
{
    for (int room_comes = 0; room_comes < 2; room_comes++) {
        struct rig g;
        up(&g, 4);
        struct client *c = client_up(&g);
        budget_force(&g.budget.requests, 0, g.budget.requests.limit);
        client_produce(c, -1, 0, 100);
        produce_widely(c, 2000);
        client_produce(c, -1, 0, 100);
        sim_run(g.w, room_comes ? SEC : 20 * SEC, NULL, NULL);
        assert_int_equal(c->frames, 1);
        assert_int_equal(c->ended, !room_comes);
        budget_release(&g.budget.requests, g.budget.requests.limit);
        assert_int_equal(client_wait(c, 3, SEC), room_comes);
        assert_int_equal(g.appends, room_comes ? 3 : 1);
        client_check_order(c, 0);
        rig_down(&g);
    }
}

static void those_who_wait_do_not_keep_frame_memory_for_long(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 7, .budget = BUDGET, .pool = 2 << 20});
    budget_force(&g.budget.requests, 0, g.budget.requests.limit);
    for (int i = 0; i < 16; i++)
        not_reading(&g, 900000);
    sim_run(g.w, 500 * MSEC, NULL, NULL);
    for (int i = 0; i < 8; i++) {
        struct client *small = client_up(&g);
        client_produce(small, -1, 0, 100);
        assert_true(client_wait(small, 1, 500 * MSEC));
    }
    budget_release(&g.budget.requests, g.budget.requests.limit);
    rig_down(&g);
}

static void a_stop_does_not_wait_for_memory(void **state)
{
    struct rig g;
    up(&g, 5);
    for (int i = 0; i < 12; i++)
        not_reading(&g, BUDGET / 8);
    sim_run(g.w, SEC, within_limit, &g);
    assert_false(list_empty(&g.nets[0]->starved) && list_empty(&g.nets[1]->starved));
    rig_down(&g);
}

static bool frames_within_limit(void *arg)
{
    const struct rig *g = arg;
    assert_true(g->nets[0]->large_bytes + g->nets[1]->large_bytes <= g->budget.oversized_max + (8 << 20));
    return g->appends == 8;
}

// Each service may let one frame in beyond its own limits, but not all at once.
static void large_frames_follow_the_memory_limit(void **state)
{
    enum { MEMORY = 48 << 20 };
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 6, .pool = 2 << 20, .memory = MEMORY});
    for (int i = 0; i < 4; i++)
        client_up(&g);
    for (int i = 0; i < 8; i++)
        client_produce(g.clients[i % 4], -1, 0, MEMORY / 4 - 1000);
    assert_true(sim_run(g.w, 20 * SEC, frames_within_limit, &g));
    uint8_t length[4];
    be32_store(length, MEMORY / 4 + 1);
    client_send(g.clients[0], length, sizeof(length));
    assert_true(client_wait_end(g.clients[0], SEC));
    rig_down(&g);
}

// The client's next batch, but for its last `missing` bytes.
static void produce_partly(struct client *c, uint32_t bytes, size_t missing)
{
    size_t len;
    uint8_t *f = client_batch(c, -1, 0, bytes, &len);
    client_send(c, f, len - missing);
    free(f);
}

static struct client *client_of(struct rig *g, uint32_t reactor)
{
    for (;;) {
        uint32_t before = g->nets[reactor]->conns_n;
        struct client *c = client_up(g);
        sim_run(g->w, 10 * MSEC, NULL, NULL);
        if (g->nets[reactor]->conns_n > before)
            return c;
    }
}

static void a_stalled_large_frame_does_not_block_other_reactors(void **state)
{
    enum { MEMORY = 32 << 20, LARGE = 6 << 20 };
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 8, .pool = 2 << 20, .memory = MEMORY});
    struct client *stalled = client_of(&g, 0), *idle = client_of(&g, 0), *other = client_of(&g, 1);
    produce_partly(stalled, LARGE, 1000);
    produce_partly(idle, 100, 10);
    assert_false(client_wait_end(stalled, 30 * SEC)); // nobody needs it yet
    assert_true(g.budget.oversized);
    client_produce(other, -1, 0, LARGE);
    assert_true(client_wait(other, 1, 5 * SEC));
    assert_true(client_wait_end(stalled, SEC));
    assert_false(idle->ended);
    rig_down(&g);
}

// As when malloc fails, which the budget does not see.
static void find_no_memory(struct req *r)
{
    req_no_room(r, true);
}

static void a_request_is_not_retried_for_ever(void **state)
{
    struct rig g;
    up(&g, 9);
    struct client *c = client_of(&g, 0);
    budget_force(&g.budget.requests, 0, g.budget.requests.limit);
    ask_names(c, BUDGET / 8);
    sim_run(g.w, SEC, NULL, NULL);
    assert_false(list_empty(&g.nets[0]->starved));
    struct req *r = list_entry(list_first(&g.nets[0]->starved), struct req, budget_node);
    struct api_handler failing = *r->api;
    failing.start = find_no_memory;
    r->api = &failing;
    budget_release(&g.budget.requests, g.budget.requests.limit);
    assert_false(client_wait_end(c, 5 * SEC));
    assert_true(client_wait_end(c, 10 * SEC));
    rig_down(&g);
}

// What they have written ahead fills the pool, and is served one request at a time: the line is slow, but it moves.
static void clients_that_write_far_ahead_are_not_closed(void **state)
{
    enum { N = 80, REQUESTS = 100 };
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 10, .pool = 2 << 20});
    g.delay_min = g.delay_max = 500 * MSEC;
    for (int i = 0; i < N; i++)
        client_up(&g);
    for (uint32_t i = 0; i < g.clients_n; i++)
        for (int k = 0; k < REQUESTS; k++)
            client_fetch(g.clients[i], 0);
    sim_run(g.w, 60 * SEC, NULL, NULL);
    g.delay_min = g.delay_max = MSEC;
    for (uint32_t i = 0; i < g.clients_n; i++) {
        assert_false(g.clients[i]->ended);
        assert_true(client_wait(g.clients[i], REQUESTS, 600 * SEC));
    }
    rig_down(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_that_can_never_fit_is_closed_at_once),
        cmocka_unit_test(a_crowd_that_reads_is_served_in_turn),
        cmocka_unit_test(unread_responses_go_when_others_need_the_memory),
        cmocka_unit_test(no_produce_overtakes_one_that_waits),
        cmocka_unit_test(large_frames_follow_the_memory_limit),
        cmocka_unit_test(those_who_wait_do_not_keep_frame_memory_for_long),
        cmocka_unit_test(a_stop_does_not_wait_for_memory),
        cmocka_unit_test(a_stalled_large_frame_does_not_block_other_reactors),
        cmocka_unit_test(a_request_is_not_retried_for_ever),
        cmocka_unit_test(clients_that_write_far_ahead_are_not_closed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
