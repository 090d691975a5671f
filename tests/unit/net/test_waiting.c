// Requests that wait, for followers or for records, do not keep others from being read.
#include "tests/rig/net.h"

enum { POOL = 4 << 20, SEEDS = 6 };
static const char TOPIC[] = "logs"; // that of client_produce

static bool all_answered(void *arg)
{
    const struct rig *g = arg;
    for (uint32_t i = 0; i < g->clients_n; i++)
        if (g->clients[i]->frames < g->clients[i]->next_corr)
            return false;
    return true;
}

static void drain(struct rig *g)
{
    rig_release(g);
    assert_true(sim_run(g->w, 15 * SEC, all_answered, g));
    for (uint32_t i = 0; i < REACTORS; i++)
        assert_int_equal(g->nets[i]->pipelined_bytes + g->nets[i]->reserved_bytes, 0);
    rig_down(g);
}

// A fetch whose frame has more than `bytes`, by a list of partitions to forget.
static void fetch_padded(struct client *c, uint32_t bytes, int32_t wait_ms)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic topic = {
        .topic = kp_str_of(TOPIC), .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request_forgotten_topic pad = {
        .topic = topic.topic, .partitions = calloc(1, bytes + 4), .partitions_n = (int32_t)(bytes / 4)};
    struct kp_fetch_request m;
    size_t len;
    kp_fetch_request_fetch_partition_init(&part);
    kp_fetch_request_init(&m);
    m.topics = &topic;
    m.forgotten_topics_data = &pad;
    m.topics_n = m.forgotten_topics_data_n = m.min_bytes = 1;
    m.session_epoch = 0; // its session is made when the wait is over, perhaps without the frame
    m.max_wait_ms = wait_ms;
    uint8_t *frame = FRAME_OF(1, 11, (int32_t)c->next_corr++, &m, fetch_request, &len);
    client_send(c, frame, len);
    free(frame);
    free(pad.partitions);
}

// The followers' connections are older and newer than the flood, and their fetches of any size.
static void fetches_pass_a_flood_of_producers(void **state)
{
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        struct rig g;
        rig_up(&g, &(struct rig_opts){.seed = seed, .pool = POOL / 2, .recv_buffers = 1U << seed});
        struct sl_rand *rand = sim_rand(g.w);
        struct client *old = client_up(&g);
        g.no_followers = true;
        for (int i = 0; i < 60; i++) {
            struct client *c = client_up(&g);
            for (int k = 0; k < 40; k++)
                client_produce(c, -1, 0, (uint32_t)sl_rand_range(rand, 100, 200U << seed));
        }
        sim_run(g.w, 2 * SEC, NULL, NULL);
        for (uint32_t i = 0; i < REACTORS; i++) {
            assert_true(frame_pressed(g.nets[i]) || g.nets[i]->pipelined_bytes >= g.nets[i]->pipelined_limit);
            assert_true(g.nets[i]->pipelined_bytes < POOL / 2);
        }
        struct client *both[] = {old, client_up(&g)};
        for (uint32_t k = 0; k < 20; k++) {
            struct client *c = both[k % 2];
            fetch_padded(c, (uint32_t)sl_rand_below(rand, 256U << k / 2), 0);
            client_ask_versions(c);
            assert_true(client_wait(c, c->next_corr, 300 * MSEC));
        }
        drain(&g);
    }
}

static void check_topic_name(struct client *c)
{
    uint32_t n;
    const uint8_t *response = client_take(c, &n);
    assert_non_null(memmem(response, n, TOPIC, strlen(TOPIC)));
}

static void producers_pass(struct rig *g)
{
    sim_run(g->w, 3 * SEC, NULL, NULL);
    for (int i = 0; i < 6; i++) {
        struct client *c = client_up(g);
        client_produce(c, 1, 1, 900000);
        assert_true(client_wait(c, 1, 500 * MSEC));
    }
    assert_int_equal(g->clients[0]->frames, 0);
    rig_release(g);
    assert_true(client_wait(g->clients[0], 1, 15 * SEC));
    check_topic_name(g->clients[0]);
    drain(g);
}

static void a_lost_follower_holds_up_no_other_producer(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 1, .pool = POOL});
    g.no_followers = true;
    for (int i = 0; i < 20; i++)
        client_produce(client_up(&g), -1, 0, 600000);
    producers_pass(&g);
}

static void long_polls_hold_up_no_producer(void **state)
{
    for (uint32_t bytes = 20000; bytes <= 40000; bytes *= 2) {
        struct rig g;
        rig_up(&g,
               &(struct rig_opts){.seed = 1, .pool = POOL, .budget = 1U << 30}); // for the decoded padding
        for (int i = 0; i < 320; i++)
            fetch_padded(client_up(&g), bytes, 10000);
        producers_pass(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(fetches_pass_a_flood_of_producers),
        cmocka_unit_test(a_lost_follower_holds_up_no_other_producer),
        cmocka_unit_test(long_polls_hold_up_no_producer),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
