// Limits of connections: the counting itself, then connections in the simulated world.
#include "tests/rig/net.h"

#include "engine/base/machine.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"

static struct net_limits *limits_of(struct config **cfg, const char *const *pairs)
{
    char err[256] = "";
    *cfg = rig_config(pairs);
    struct net_limits *l = net_limits_create(*cfg, err, sizeof(err));
    if (!l)
        fail_msg("%s", err);
    return l;
}

static enum net_admit enter(struct net_limits *l, struct config *cfg, const char *peer, uint64_t now)
{
    size_t n;
    bool counted = false;
    uint64_t until;
    return net_limits_enter(l, cfg, peer, &cfg_listeners(cfg, &n)[0], now, &counted, &until);
}

static void an_address_has_its_share(void **state)
{
    struct config *cfg;
    struct net_limits *l =
        limits_of(&cfg, (const char *const[]){"max.connections.per.ip=2",
                                              "max.connections.per.ip.overrides=10.0.0.1:3,::1:0", NULL});
    for (int i = 0; i < 2; i++)
        assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_ADMIT);
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_REFUSE);
    for (int i = 0; i < 3; i++)
        assert_int_equal(enter(l, cfg, "10.0.0.1", 0), NET_ADMIT);
    assert_int_equal(enter(l, cfg, "10.0.0.1", 0), NET_REFUSE);
    assert_int_equal(enter(l, cfg, "::1", 0), NET_REFUSE);
    assert_int_equal(net_limits_total(l), 5);
    net_limits_leave(l, "10.0.0.9", cfg_listeners(cfg, &(size_t){0}));
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_ADMIT);
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_REFUSE);
    config_free(cfg);
    // Another configuration comes into force: who is in stays, the next is measured by it.
    cfg = rig_config((const char *const[]){"max.connections.per.ip=3",
                                           "max.connections.per.ip.overrides=10.0.0.1:1", NULL});
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_ADMIT);
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_REFUSE);
    assert_int_equal(enter(l, cfg, "10.0.0.1", 0), NET_REFUSE);
    assert_int_equal(enter(l, cfg, "::1", 0), NET_ADMIT);
    net_limits_destroy(l);
    config_free(cfg);
}

static void a_host_that_is_none_is_named(void **state)
{
    char err[256] = "";
    struct config *cfg = rig_config(
        (const char *const[]){"max.connections.per.ip.overrides=127.0.0.1:3,300.1.2.3.4.5:1", NULL});
    assert_null(net_limits_create(cfg, err, sizeof(err)));
    assert_non_null(strstr(err, "max.connections.per.ip.overrides"));
    assert_non_null(strstr(err, "300.1.2.3.4.5"));
    config_free(cfg);
}

static void a_name_in_a_change_leaves_the_addresses_in_force(void **state)
{
    struct config *cfg;
    struct net_limits *l = limits_of(&cfg, (const char *const[]){NULL});
    struct config *changed =
        rig_config((const char *const[]){"max.connections.per.ip.overrides=a.invalid:5,10.0.0.1:1", NULL});
    assert_int_equal(enter(l, changed, "10.0.0.1", 0), NET_ADMIT);
    assert_int_equal(enter(l, changed, "10.0.0.1", 0), NET_REFUSE);
    net_limits_destroy(l);
    config_free(changed);
    config_free(cfg);
}

static void a_name_of_the_file_survives_a_change(void **state)
{
    struct config *cfg;
    struct net_limits *l =
        limits_of(&cfg, (const char *const[]){"max.connections.per.ip=1",
                                              "max.connections.per.ip.overrides=localhost:30", NULL});
    struct config *changed = rig_config((const char *const[]){
        "max.connections.per.ip=1", "max.connections.per.ip.overrides=localhost:2,10.0.0.1:5", NULL});
    struct config *removed = rig_config((const char *const[]){
        "max.connections.per.ip=1", "max.connections.per.ip.overrides=10.0.0.1:5", NULL});
    assert_int_equal(enter(l, changed, "127.0.0.1", 0), NET_ADMIT);
    assert_int_equal(enter(l, changed, "127.0.0.1", 0), NET_ADMIT);
    assert_int_equal(enter(l, changed, "127.0.0.1", 0), NET_REFUSE);
    assert_int_equal(enter(l, removed, "127.0.0.1", 0), NET_REFUSE);
    assert_int_equal(enter(l, cfg, "127.0.0.1", 0), NET_ADMIT); // the change is deleted
    net_limits_destroy(l);
    config_free(removed);
    config_free(changed);
    config_free(cfg);
}

static void the_rate_holds_back(void **state)
{
    struct config *cfg;
    struct net_limits *l = limits_of(&cfg, (const char *const[]){"max.connection.creation.rate=5", NULL});
    size_t n;
    uint64_t until = 0;
    const struct cfg_listener *cl = &cfg_listeners(cfg, &n)[0];
    for (int i = 0; i < 50; i++) // what ten seconds allow comes at once
        assert_int_equal(enter(l, cfg, "10.0.0.9", SEC), NET_ADMIT);
    bool counted = false;
    assert_int_equal(net_limits_enter(l, cfg, "10.0.0.9", cl, SEC, &counted, &until), NET_WAIT);
    assert_true(counted && until > SEC && until <= 2 * SEC);
    assert_int_equal(net_limits_enter(l, cfg, "10.0.0.9", cl, until, &counted, &until),
                     NET_ADMIT); // counts once
    assert_int_equal(enter(l, cfg, "10.0.0.9", 30 * SEC), NET_ADMIT);
    net_limits_destroy(l);
    config_free(cfg);
}

static void descriptors_are_for_files_too(void **state)
{
    struct config *cfg;
    struct net_limits *l = limits_of(&cfg, NULL);
    net_limits_set_sockets(l, 16);
    for (int i = 0; i < 14; i++)
        assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_ADMIT);
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_WAIT);
    assert_false(net_limits_over(l, cfg));
    assert_true(net_limits_hold(l) && net_limits_hold(l)); // those that wait have some, too
    assert_false(net_limits_hold(l));
    net_limits_unhold(l);
    assert_true(net_limits_hold(l));
    net_limits_leave(l, "10.0.0.9", cfg_listeners(cfg, &(size_t){0}));
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_ADMIT);
    net_limits_destroy(l);
    config_free(cfg);
}

static void a_dynamic_key_lifts_the_limit_of_memory(void **state)
{
    struct config *cfg;
    struct net_limits *l = limits_of(&cfg, NULL);
    const struct memory_plan plan = memory_plan_of(cfg);
    net_limits_set_sockets(l, 800000);
    assert_int_equal(net_limits_max(l, cfg), memory_plan_sockets(&plan) / 8 * 7);
    struct config *raised = rig_config((const char *const[]){"max.connections=500000", NULL});
    assert_int_equal(net_limits_max(l, raised), 500000);
    config_free(raised);
    net_limits_destroy(l);
    config_free(cfg);
}

static void a_full_budget_makes_connections_wait(void **state)
{
    struct config *cfg;
    struct net_limits *l = limits_of(
        &cfg, (const char *const[]){"listeners=PLAINTEXT://:9092,OTHER://:9094",
                                    "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OTHER:PLAINTEXT",
                                    "inter.broker.listener.name=OTHER", NULL});
    const struct memory_plan plan = memory_plan_make(&(struct machine){.memory = 256 << 20}, cfg, 2);
    memory_plan_adopt(cfg, &plan);
    struct state_budget *b = memory_plan_state(cfg);
    net_limits_set_sockets(l, 800000);
    uint64_t usual = net_limits_max(l, cfg);
    state_budget_set(b, STATE_METADATA, plan.metadata_max);
    assert_int_equal(net_limits_max(l, cfg), usual);

    state_budget_set(b, STATE_GROUPS, plan.coordinators);
    state_budget_set(b, STATE_SEGMENTS, plan.segments_max * STATE_SEGMENT_BYTES);
    uint64_t lowered = net_limits_max(l, cfg);
    assert_in_range(lowered, usual / 4 + 1, usual - 1);
    assert_true(state_budget_used(b) + lowered * STATE_CONNECTION_BYTES <= b->max / 3 * 4);
    for (uint64_t i = 0; i < lowered; i++)
        assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_ADMIT);
    assert_int_equal(enter(l, cfg, "10.0.0.9", 0), NET_WAIT);

    for (enum state_kind kind = 0; kind < STATE_KINDS; kind++)
        state_budget_set(b, kind, b->defaults[kind]);
    assert_int_equal(net_limits_max(l, cfg), usual / 4);
    assert_false(net_limits_over(l, cfg));
    const struct cfg_listener *brokers = &cfg_listeners(cfg, &(size_t){0})[1];
    for (uint64_t i = 0; i < usual / 7; i++)
        assert_int_equal(net_limits_enter(l, cfg, "10.0.0.2", brokers, 0, &(bool){0}, &(uint64_t){0}),
                         NET_ADMIT);
    struct config *set = rig_config((const char *const[]){"max.connections=3584", NULL});
    assert_int_equal(enter(l, set, "10.0.0.9", 0), NET_ADMIT);
    config_free(set);
    net_limits_destroy(l);
    config_free(cfg);
}

// An address with a quota of its own: what its windows allow comes in, others are not held up, and it comes in again later.
static void an_address_has_its_rate(void **state)
{
    struct config *cfg;
    struct net_limits *l = limits_of(&cfg, (const char *const[]){NULL});
    for (int i = 0; i < 50; i++)
        assert_int_equal(net_limits_turn_away(l, "10.0.0.9", 5, SEC), 0);
    uint64_t wait = net_limits_turn_away(l, "10.0.0.9", 5, SEC);
    assert_true(wait > 0 && wait <= SEC);
    for (int i = 0; i < 100; i++) // those that are turned away do not count
        assert_int_equal(net_limits_turn_away(l, "10.0.0.9", 5, SEC), wait);
    assert_int_equal(net_limits_turn_away(l, "10.0.0.8", 5, SEC), 0);
    assert_int_equal(net_limits_turn_away(l, "10.0.0.9", 5, SEC + wait + MSEC), 0);
    assert_int_equal(net_limits_turn_away(l, "10.0.0.7", 0, SEC), SEC);
    net_limits_destroy(l);
    config_free(cfg);
}

static uint32_t conns_of(const struct rig *g)
{
    return g->nets[0]->conns_n + g->nets[1]->conns_n;
}

static uint32_t served_of(const struct rig *g)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < g->clients_n; i++)
        n += g->clients[i]->frames > 0;
    return n;
}

// Over both services together; those who wait are served when others leave, and a stop finds some waiting.
static void connections_wait_for_room(void **state)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        struct rig g;
        rig_up(&g, &(struct rig_opts){.seed = seed, .cfg = (const char *const[]){"max.connections=5", NULL}});
        for (int i = 0; i < 20; i++)
            client_ask_versions(client_up(&g));
        sim_run(g.w, SEC, NULL, NULL);
        assert_int_equal(conns_of(&g), 5);
        assert_int_equal(served_of(&g), 5);
        for (uint32_t i = 0, closed = 0; closed < 10; i = (i + 1) % g.clients_n) {
            struct client *c = g.clients[i];
            if (!c->frames || c->closed)
                continue;
            client_close(c);
            closed++;
            sim_run(g.w, SEC, NULL, NULL);
            assert_int_equal(conns_of(&g), 5);
            assert_int_equal(served_of(&g), 5 + closed);
        }
        for (uint32_t i = 0; i < g.clients_n; i++)
            assert_true(g.clients[i]->closed || !g.clients[i]->ended);
        if (seed % 2) { // or with connections still waiting
            for (uint32_t i = 0; i < g.clients_n; i++)
                client_close(g.clients[i]);
            sim_run(g.w, SEC, NULL, NULL);
            assert_int_equal(conns_of(&g), 0);
            client_ask_versions(client_up(&g));
            sim_run(g.w, SEC, NULL, NULL);
            assert_int_equal(served_of(&g), 16);
        }
        rig_down(&g);
    }
}

static void an_address_beyond_its_share_is_closed(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 1, .cfg = (const char *const[]){"max.connections.per.ip=3", NULL}});
    for (int i = 0; i < 6; i++) {
        client_up(&g);
        sim_run(g.w, 100 * MSEC, NULL, NULL);
    }
    assert_int_equal(conns_of(&g), 3);
    for (uint32_t i = 0; i < 6; i++)
        assert_int_equal(g.clients[i]->ended, i >= 3);
    rig_down(&g);
}

static void connections_come_at_their_rate(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 1,
                                  .cfg = (const char *const[]){"max.connection.creation.rate=2", NULL}});
    for (int i = 0; i < 60; i++)
        client_ask_versions(client_up(&g));
    sim_run(g.w, SEC, NULL, NULL);
    assert_in_range(served_of(&g), 20, 26);
    sim_run(g.w, 60 * SEC, NULL, NULL);
    assert_int_equal(served_of(&g), 60);
    rig_down(&g);
}

// Two listeners: that of the brokers is let in, and the quietest connection of the other makes room.
static void the_brokers_listener_is_let_in(void **state)
{
    struct rig g;
    rig_up(&g, &(struct rig_opts){.seed = 1,
                                  .cfg = (const char *const[]){
                                      "listeners=PLAINTEXT://127.0.0.1:19092,INTERNAL://"
                                      "127.0.0.1:19094,CONTROLLER://127.0.0.1:19093",
                                      "listener.security.protocol.map="
                                      "PLAINTEXT:PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT",
                                      "inter.broker.listener.name=INTERNAL", "max.connections=3", NULL}});
    for (int i = 0; i < 3; i++)
        client_ask_versions(client_up(&g));
    sim_run(g.w, SEC, NULL, NULL);
    for (int i = 1; i < 3; i++)
        client_ask_versions(g.clients[i]);
    sim_run(g.w, SEC, NULL, NULL);
    struct client *broker = client_new_at(&g, 19094);
    assert_true(sim_run(g.w, SEC, client_is_up, broker));
    client_ask_versions(broker);
    sim_run(g.w, 3 * SEC, NULL, NULL);
    assert_int_equal(broker->frames, 1);
    assert_int_equal(conns_of(&g), 3);
    uint32_t left = 0;
    for (uint32_t i = 0; i < 3; i++)
        left += !g.clients[i]->ended;
    assert_int_equal(left, 2);
    rig_down(&g);
}

static void new_connections_go_to_the_thread_with_the_fewest(void **state)
{
    static struct rig g;
    struct client *of_first[20];
    uint32_t n = 0;
    rig_up(&g, &(struct rig_opts){.seed = 7});
    for (uint32_t i = 1; i <= 40; i++) {
        uint32_t before = g.nets[0]->conns_n;
        struct client *c = client_up(&g);
        client_ask_versions(c);
        assert_true(client_wait(c, 1, SEC));
        assert_in_range(g.nets[0]->conns_n, i / 2, (i + 1) / 2);
        if (g.nets[0]->conns_n > before)
            of_first[n++] = c;
    }
    while (n)
        client_close(of_first[--n]);
    sim_run(g.w, SEC, NULL, NULL);
    assert_int_equal(g.nets[0]->conns_n, 0);
    for (uint32_t i = 0; i < 60; i++)
        client_new(&g);
    sim_run(g.w, SEC, NULL, NULL);
    assert_int_equal(g.nets[0]->conns_n, 40);
    assert_int_equal(g.nets[1]->conns_n, 40);
    rig_down(&g);
}

static bool hands_over(void *rig)
{
    const struct rig *g = rig;
    return g->nets[0]->load.connections > g->nets[0]->conns_n;
}

static void a_shutdown_closes_sockets_that_are_being_handed_over(void **state)
{
    static struct rig g;
    for (uint64_t seed = 1; seed <= 10; seed++) {
        rig_up(&g, &(struct rig_opts){.seed = seed});
        do
            client_new(&g);
        while (!sim_run(g.w, 10 * MSEC, hands_over, &g));
        reactor_group_stop(g.g);
        g.nets[0]->stopping = true; // it sees the shutdown before the message
        assert_true(sim_run(g.w, SEC, rig_stopped, &g));
        assert_int_equal(g.nets[0]->load.connections + g.nets[1]->handovers, 0);
        for (uint32_t i = 0; i < g.clients_n; i++)
            assert_true(client_wait_end(g.clients[i], SEC));
        rig_down(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_address_has_its_share),
        cmocka_unit_test(a_host_that_is_none_is_named),
        cmocka_unit_test(a_name_in_a_change_leaves_the_addresses_in_force),
        cmocka_unit_test(a_name_of_the_file_survives_a_change),
        cmocka_unit_test(the_rate_holds_back),
        cmocka_unit_test(descriptors_are_for_files_too),
        cmocka_unit_test(a_dynamic_key_lifts_the_limit_of_memory),
        cmocka_unit_test(a_full_budget_makes_connections_wait),
        cmocka_unit_test(an_address_has_its_rate),
        cmocka_unit_test(connections_wait_for_room),
        cmocka_unit_test(an_address_beyond_its_share_is_closed),
        cmocka_unit_test(connections_come_at_their_rate),
        cmocka_unit_test(the_brokers_listener_is_let_in),
        cmocka_unit_test(new_connections_go_to_the_thread_with_the_fewest),
        cmocka_unit_test(a_shutdown_closes_sockets_that_are_being_handed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
