// Which brokers a controller takes for dead, over a simulated network.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/io/fiber.h"
#include "engine/io/sim/sim.h"
#include "engine/meta/control/probe.h"

enum { PORT = 9000, BROKER = 2 };

static struct reactor *r;
static struct probes *probes;
static struct meta_endpoint endpoint = {.listener = "PLAINTEXT", .host = "127.0.0.1", .port = PORT};
static struct meta_broker broker = {.id = BROKER, .epoch = 5, .endpoints = &endpoint, .endpoints_n = 1};
static struct meta_image image = {.node_id = 1, .brokers = &broker, .brokers_n = 1};
static io_sock door;
static bool over;

static bool gone_within(int steps)
{
    bool gone = false;
    for (int i = 0; i < steps; i++) {
        probes_step(probes, &image);
        gone |= probes_take_gone(probes) == BROKER;
        fiber_sleep(125000000);
    }
    return gone;
}

static bool found_dead(void)
{
    probes_suspect(probes, BROKER);
    return gone_within(40);
}

static void start_broker(void)
{
    door = io_listen(reactor_io(r), endpoint.host, PORT, 64);
    assert_true(door >= 0);
}

static void closed(struct io_op *op, int32_t res)
{
    assert_int_equal(res, 0);
}

static void kill_broker(void)
{
    struct io_op op = {.done = closed};
    io_close_sock(reactor_io(r), &op, door);
    fiber_sleep(1000000000);
}

static void story(void *arg)
{
    assert_false(gone_within(10));
    assert_false(found_dead()); // its address may be one that only clients can reach
    start_broker();
    assert_false(gone_within(100));
    assert_false(found_dead()); // only a connection broke
    kill_broker();
    assert_false(gone_within(40)); // nothing made it a suspect
    probes_suspect(probes, BROKER);
    assert_false(gone_within(2));
    probes_heard(probes, BROKER); // its heartbeats count for more than a firewall's word
    assert_false(gone_within(40));
    assert_true(found_dead());
    broker.epoch++; // a life that was never reached
    assert_false(found_dead());
    probes_end(probes);
    over = true;
}

static bool is_over(void *arg)
{
    return over;
}

static void test_only_a_listener_that_was_reached_can_be_gone(void **state)
{
    struct sim_config sc;
    struct config *cfg = config_new();
    char err[256];
    assert_int_equal(config_finish(cfg, err, sizeof(err)), 0);
    image.config = cfg;
    sim_config_default(&sc, 1);
    struct sim_world *w = sim_world_create(&sc);
    struct sim_process *p = sim_process_create(w, NULL);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 4, NULL);
    sim_attach(p, g);
    r = reactor_group_get(g, 0);
    probes = probes_create(r);
    assert_non_null(fiber_spawn(r, story, NULL, 0));
    assert_true(sim_run(w, 3600ull * 1000000000, is_over, NULL));
    probes_destroy(probes);
    sim_detach(p);
    reactor_group_destroy(g);
    sim_world_destroy(w);
    config_free(cfg);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_only_a_listener_that_was_reached_can_be_gone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
