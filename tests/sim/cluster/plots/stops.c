// See stops.h.
#include "tests/sim/cluster/plots/stops.h"

#include <stdio.h>

#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

enum { ANSWER_MS = 3000 };

// It makes one request, and stays connected for as long as its node runs.
struct idle_client {
    struct stage *s;
    int32_t node;
    bool connected;
};

static uint64_t now(const struct stage *s)
{
    return sim_now_ns(s->r->w);
}

static bool is_down(struct stage *s, int32_t id)
{
    return stage_node(s, id)->state == MACHINE_DOWN;
}

static void client_fiber(void *arg)
{
    struct idle_client *c = arg;
    const struct kp_list_groups_request request = {0};
    struct kp_list_groups_response m;
    struct link link;
    struct ask a;
    char host[32];
    snprintf(host, sizeof(host), "10.0.0.%d", c->node);
    link_open(&link, c->s->c.people, "plot", host, CLUSTER_PORT);
    c->connected = !ask_into(&link, &a, KEY_LIST_GROUPS, 0, &request, &m, &c->s->arena, ANSWER_MS);
    ask_free(&a);
    while (!is_down(c->s, c->node))
        fiber_sleep(10 * MS);
    link_end(&link);
}

static void connect_client(struct stage *s, int32_t node)
{
    struct idle_client *c = arena_alloc(&s->arena, sizeof(*c));
    *c = (struct idle_client){.s = s, .node = node};
    SL_ASSERT(fiber_spawn(s->c.people, client_fiber, c, 0));
    io_doorbell(NULL, reactor_io(s->c.people));
    STAGE_AWAIT(s, c->connected, "a client cannot connect to node %d", node);
}

static void begin(struct stage *s)
{
    s->c.lag_ms = s->c.session_ms = 20000;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
}

static bool lists_first(struct stage *s, int32_t asked)
{
    const struct kp_metadata_request request = {0};
    struct kp_metadata_response m;
    bool listed = false;
    if (!stage_ask(s, asked, KEY_METADATA, 12, &request, &m))
        run_fail(s->r, "node %d does not respond", asked);
    for (int32_t i = 0; i < m.brokers_n; i++)
        listed |= m.brokers[i].node_id == 1;
    return listed;
}

static void stop_first(struct stage *s)
{
    connect_client(s, 1);
    machine_stop(&s->c, stage_node(s, 1));
    STAGE_AWAIT(s, meta_find_broker(stage_image(s), 1)->fenced, "node 1 is never fenced");
}

static void expect_down_within(struct stage *s, int32_t id, uint64_t since, uint64_t ns)
{
    STAGE_AWAIT(s, is_down(s, id), "node %d does not stop", id);
    if (now(s) - since > ns)
        run_fail(s->r, "the stop of node %d has taken %llu ms", id,
                 (unsigned long long)((now(s) - since) / MS));
}

static void expect_return(struct stage *s)
{
    stage_up(s, "1");
    stage_await_sets(s, "t", "123", "");
    stage_verify(s, "t");
}

static void lingers(struct stage *s, bool listed)
{
    begin(s);
    stop_first(s);
    uint64_t since = now(s);
    stage_write(s, "t");
    for (stage_pass(s, 100 * MS); now(s) - since < 1700 * MS; stage_pass(s, 100 * MS))
        for (int32_t id = 1; id <= 3; id++)
            if (lists_first(s, id) != listed)
                run_fail(s->r, "node %d %s the one that lingers", id, listed ? "omits" : "lists");
    if (stage_try_write_at(s, 1, "t", 1))
        run_fail(s->r, "a broker that lingers acknowledges a record");
    expect_down_within(s, 1, since, 3 * SEC);
    if (lists_first(s, 2))
        run_fail(s->r, "a broker that has stopped is listed");
    expect_return(s);
}

void plot_stop_lingers(struct stage *s)
{
    lingers(s, true);
}

void plot_stop_lingers_under_kafka(struct stage *s)
{
    sl_canary_old_controller = true;
    lingers(s, false);
    sl_canary_old_controller = false;
}

// Neither the broker nor the controller is needed to end the listing.
void plot_killed_while_lingering(struct stage *s)
{
    begin(s);
    stop_first(s);
    stage_pass(s, 200 * MS);
    stage_kill(s, 1);
    stage_kill(s, STAGE_CONTROLLER);
    stage_pass(s, 2 * SEC);
    if (lists_first(s, 2))
        run_fail(s->r, "a broker that was killed while it lingered stays listed");
    stage_up(s, "4");
    expect_return(s);
    stage_move(s, "t", "1");
    STAGE_AWAIT(s, stage_leader(s, "t") == 1, "node 1 never leads again");
}

void plot_stop_is_replayed(struct stage *s)
{
    begin(s);
    stage_stop(s, 2);
    stop_first(s);
    expect_down_within(s, 1, now(s), 3 * SEC);
    stage_up(s, "2");
    if (lists_first(s, 2))
        run_fail(s->r, "a node lists a broker that had stopped before it started");
}

// Followers are no clients, and neither are those that have left.
void plot_stop_without_clients(struct stage *s)
{
    begin(s);
    stage_pass(s, 100 * MS);
    machine_stop(&s->c, stage_node(s, 1));
    expect_down_within(s, 1, now(s), 1500 * MS);
    if (lists_first(s, 2))
        run_fail(s->r, "a broker that has stopped is listed");
}

void plot_whole_cluster_stops(struct stage *s)
{
    begin(s);
    for (int32_t id = 1; id <= 3; id++)
        connect_client(s, id);
    uint64_t since = now(s);
    for (int32_t id = 1; id <= 3; id++) {
        machine_stop(&s->c, stage_node(s, id));
        stage_pass(s, 50 * MS);
    }
    for (int32_t id = 1; id <= 3; id++)
        expect_down_within(s, id, since, 1500 * MS);
    stage_pass(s, 20 * MS); // for the clients to end
}

// A follower takes the 3 s of the drain, and the controller 2 s more.
void plot_late_stop(struct stage *s)
{
    begin(s);
    stage_create(s, "pair", "13", "2");
    connect_client(s, 1);
    stage_cut(s, 1, "3", true);
    stage_begin_write(s, "pair");
    stage_pass(s, 50 * MS);
    uint64_t since = now(s);
    machine_stop(&s->c, stage_node(s, 1));
    stage_pass(s, 2950 * MS);
    sim_link_delay(s->r->w, 1, STAGE_CONTROLLER, 2 * SEC);
    stage_pass(s, 200 * MS);
    sim_link_delay(s->r->w, 1, STAGE_CONTROLLER, 0);
    expect_down_within(s, 1, since, 7 * SEC);
    stage_cut(s, 1, "3", false);
    expect_return(s);
}

// In one of the rounds the signal comes just after a heartbeat has left, whose 4 s must count for the stop's deadline.
void plot_stop_under_silence(struct stage *s)
{
    begin(s);
    for (uint64_t silent_ms = 200; silent_ms <= 2000; silent_ms += 200) {
        stage_cut(s, 1, "4", true);
        stage_pass(s, silent_ms * MS);
        machine_stop(&s->c, stage_node(s, 1));
        expect_down_within(s, 1, now(s), 7 * SEC);
        stage_cut(s, 1, "4", false);
        expect_return(s);
    }
}
