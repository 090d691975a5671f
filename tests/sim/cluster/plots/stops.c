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

// ---- the whole cluster, node by node ----------------------------------------------------------------------------------------
enum { LONG_SESSION_MS = 9000 };

// Node 3 is the last in sync, and no controller hears of its stop. The others are back first. Returns the end of its log.
static int64_t stop_all_and_start_two(struct stage *s)
{
    s->c.session_ms = LONG_SESSION_MS;
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    stage_stop(s, 1);
    stage_stop(s, 2);
    stage_await_sets(s, "t", "3", "2");
    for (int i = 0; i < 3; i++)
        STAGE_AWAIT(s, stage_try_write(s, "t", 1), "node 3 takes no record with acks=1");
    int64_t end = stage_ends(s, 3, "t").appended_end;
    stage_stop(s, STAGE_CONTROLLER);
    stage_stop(s, 3);
    stage_up(s, "412");
    stage_pass(s, 3 * SEC);
    return end;
}

static void last_leader_returns(struct stage *s, bool reboots)
{
    int64_t end = stop_all_and_start_two(s);
    if (reboots)
        stage_power_cut(s, 3);
    stage_up(s, "3");
    stage_await_sets(s, "t", "123", "");
    for (int32_t id = 1; id <= 3; id++)
        if (stage_ends(s, id, "t").appended_end != end)
            run_fail(s->r, "node %d lacks records that were acknowledged before a clean stop", id);
    stage_verify(s, "t");
}

void plot_last_leader_restarts(struct stage *s)
{
    last_leader_returns(s, false);
}

void plot_last_leader_reboots(struct stage *s)
{
    last_leader_returns(s, true);
}

// The partition waits for it no longer than if it had never come back.
void plot_last_leader_dies_in_its_start(struct stage *s)
{
    (void)stop_all_and_start_two(s);
    uint64_t session_ends = now(s) + LONG_SESSION_MS * MS - 3 * SEC;
    stage_start(s, 3);
    while (!meta_find_broker(stage_image(s), 3)->fenced && now(s) < session_ends)
        stage_pass(s, MS / 10);
    stage_kill(s, 3);
    STAGE_AWAIT(s, stage_leader(s, "t") == 2, "the partition waits for ever for its last leader");
    if (now(s) > session_ends + 2 * SEC)
        run_fail(s->r, "the partition waits for its last leader beyond its session");
    stage_verify(s, "t");
}

// The original keeps its broker epoch, so the clone has a clean stop in the epoch that is registered.
void plot_clone_of_stopped_broker(struct stage *s)
{
    stage_up(s, "41");
    stage_create(s, "t", "1", "1");
    stage_stop(s, 1);
    stage_restore(s, STAGE_SPARE, stage_snapshot(s, 1));
    stage_up(s, "1");
    stage_write(s, "t");
    int32_t epoch = stage_partition(s, "t")->leader_epoch;
    stage_power_cut(s, STAGE_SPARE);
    stage_start(s, STAGE_SPARE);
    stage_pass(s, 2 * MS * STAGE_SESSION_MS);
    if (stage_partition(s, "t")->leader_epoch != epoch)
        run_fail(s->r, "a clone has fenced its original");
    stage_verify(s, "t");
}
