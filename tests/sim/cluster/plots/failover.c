// See failover.h.
#include "tests/sim/cluster/plots/failover.h"

#include <stdio.h>

#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"
#include "tests/sim/cluster/setting.h"

static const uint64_t SLOW = 500 * MS;

struct cast {
    int32_t active, a, b; // the controller at first, and the two other nodes
};

static uint64_t now(const struct stage *s)
{
    return sim_now_ns(s->r->w);
}

static const struct meta_image *image_of(struct stage *s, int32_t id)
{
    return meta_image_get(broker_metadata_reactor(stage_node(s, id)->b));
}

static struct cast cast_of(struct stage *s)
{
    int32_t active = image_of(s, 1)->controller_id;
    return (struct cast){active, active % 3 + 1, (active + 1) % 3 + 1};
}

static struct cast begin_with(struct stage *s,
                              void (*configure)(struct cluster *, struct machine *, struct config *))
{
    s->c.configure = configure;
    s->c.default_timeouts = true;
    stage_up(s, "123");
    stage_pass(s, SEC + run_below(s->r, 2000) * MS);
    return cast_of(s);
}

static struct cast begin(struct stage *s)
{
    return begin_with(s, NULL);
}

#define IDS(...) digits((const int32_t[]){__VA_ARGS__, 0}, (char[STAGE_SPARE + 1]){0})
static const char *digits(const int32_t *ids, char *out)
{
    for (size_t i = 0; ids[i]; i++)
        out[i] = (char)('0' + ids[i]);
    return out;
}

static void create_idle(struct stage *s, const char *topic, const char *replicas, const char *min_isr)
{
    if (!stage_create_at(s, "1", topic, replicas, min_isr))
        run_fail(s->r, "%s is not created", topic);
}

static void create(struct stage *s, const char *replicas)
{
    create_idle(s, "t", replicas, "2");
    STAGE_AWAIT(s, stage_try_write_at(s, replicas[0] - '0', "t", -1), "t takes no writes");
    stage_pass(s, 3 * SEC + run_below(s->r, 500) * MS);
}

#define WITHIN(s, deadline, condition, ...)                                                                  \
    for (uint64_t until_ = (deadline); !(condition); stage_pass(s, 10 * MS))                                 \
        if (now(s) > until_)                                                                                 \
    run_fail((s)->r, __VA_ARGS__)

// ---- a slow controller ------------------------------------------------------------------------------------------------------
// Has the controller append a record, through a broker. Nobody need wait for the response.
static struct stage_call *decide(struct stage *s, int32_t broker)
{
    struct setting_change *c = arena_zalloc(&s->arena, sizeof(*c));
    char *value = arena_zalloc(&s->arena, 32);
    snprintf(value, 32, "%llu", (unsigned long long)now(s));
    setting_change_init(c, "t", "retention.ms", value);
    return stage_begin_ask(s, broker, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c->request, &c->response);
}

static void slow(struct stage *s, int32_t id, uint64_t ns)
{
    disks_slow(&s->c, stage_node(s, id), DISK_ALL, ns);
}

static void keeps_lead(struct stage *s, struct cast c, uint64_t ns, const char *although)
{
    for (uint64_t until = now(s) + ns; now(s) < until; stage_pass(s, SEC))
        decide(s, c.a);
    if (stage_metric(s, c.active, METRIC_SLOW_CONTROLLER_HAND_OVERS) ||
        image_of(s, c.a)->controller_id != c.active)
        run_fail(s->r, "the controller has handed over although %s", although);
}

static bool has_successor(struct stage *s, struct cast c)
{
    return image_of(s, c.a)->controller_id == c.a || image_of(s, c.a)->controller_id == c.b;
}

// One append is three operations here. The second one must not hold the hand-over up.
void plot_slow_controller(struct stage *s)
{
    struct cast c = begin(s);
    create(s, "123");
    slow(s, c.active, SLOW);
    decide(s, c.a);
    stage_pass(s, MS);
    decide(s, c.b);
    WITHIN(s, now(s) + 5 * SLOW, has_successor(s, c), "a controller with a slow disk stays active");
}

// Only appends are timed, and one that waits for a snapshot begins later.
static void with_rare_snapshots(struct cluster *c, struct machine *m, struct config *cfg)
{
    machine_set(cfg, "metadata.log.max.record.bytes.between.snapshots", "1000000");
}

// Another leader's writes are fast again before the controller could have completed one append. Its own partition moves later.
void plot_slow_controller_leads_partition(struct stage *s)
{
    struct cast c = begin_with(s, with_rare_snapshots);
    create_idle(s, "u", IDS(c.a, c.b, c.active), "2");
    create(s, IDS(c.active, c.a, c.b));
    for (int i = 0; i < 20; i++) {
        (void)stage_try_write_at(s, c.active, "t", -1);
        (void)stage_try_write_at(s, c.a, "u", -1);
    }
    uint64_t began = now(s);
    slow(s, c.active, SLOW);
    (void)stage_try_write_at(s, c.active, "t", -1);
    (void)stage_try_write_at(s, c.a, "u", -1);
    WITHIN(s, began + 2 * SLOW, meta_find_topic(image_of(s, c.a), "u", 1)->partitions->isr_n == 2,
           "producers wait for the disk of the controller");
    WITHIN(s, began + 5 * SEC,
           !stage_try_write_at(s, c.active, "t", -1) && stage_try_write_at(s, c.a, "t", -1),
           "the slow controller keeps its partition");
    if (!stage_serves_all(s, c.a, "t"))
        run_fail(s->r, "acknowledged records are lost");
}

// The broker on node 4 is in the middle of an append when the controller changes.
void plot_slow_node_finds_controller(struct stage *s)
{
    struct cast c = begin(s);
    create(s, "123");
    stage_up(s, "4");
    stage_pass(s, SEC);
    slow(s, 4, 4 * SLOW);
    decide(s, c.a);
    stage_pass(s, 200 * MS);
    stage_kill(s, c.active);
    STAGE_AWAIT(s, has_successor(s, c), "no other controller takes over");
    WITHIN(s, now(s) + 3 * SLOW, image_of(s, 4)->controller_id == image_of(s, c.a)->controller_id,
           "a broker waits for its disk before it finds the controller");
}

void plot_all_voters_slow(struct stage *s)
{
    struct cast c = begin(s);
    create(s, "123");
    for (int spell = 0; spell < 4; spell++) {
        for (int32_t id = 1; id <= 3; id++)
            slow(s, id, spell % 2 ? 0 : SLOW);
        keeps_lead(s, c, spell % 2 ? 2 * SEC : 5 * SEC, "all disks are equally slow");
        stage_pass(s, run_below(s->r, 3000) * MS);
    }
}

void plot_slow_controller_is_needed(struct stage *s)
{
    struct cast c = begin(s);
    create(s, "123");
    stage_kill(s, c.b);
    slow(s, c.active, SLOW);
    keeps_lead(s, c, 6 * SEC, "every commit needs its disk");
}

void plot_slowness_follows_controller(struct stage *s)
{
    begin(s);
    create(s, "123");
    for (int round = 0; round < 4; round++) {
        struct cast c = cast_of(s);
        slow(s, c.active, SLOW);
        decide(s, c.a);
        stage_pass(s, MS);
        decide(s, c.b);
        stage_pass(s, 5 * SLOW);
        slow(s, c.active, 0);
        stage_pass(s, 2 * SEC);
        if (stage_metric(s, c.active, METRIC_SLOW_CONTROLLER_HAND_OVERS) > 1)
            run_fail(s->r, "a controller hands over twice within a minute");
    }
}

// ---- a dead host ------------------------------------------------------------------------------------------------------------
static bool is_fenced(struct stage *s, int32_t seen_by, int32_t id)
{
    return meta_find_broker(image_of(s, seen_by), id)->fenced;
}

static void nobody_is_fenced(struct stage *s, int32_t seen_by, uint64_t ns, const char *when)
{
    for (uint64_t until = now(s) + ns; now(s) < until; stage_pass(s, 20 * MS))
        for (int32_t id = 1; id <= 3; id++)
            if (is_fenced(s, seen_by, id))
                run_fail(s->r, "node %d is fenced within its session %s", id, when);
}

static const char *const COORDINATORS[] = {"__transaction_state", "__share_group_state"};

static const struct meta_partition *partition_of(struct stage *s, int32_t seen_by, const char *topic)
{
    return meta_find_topic(image_of(s, seen_by), topic, strlen(topic))->partitions;
}

// The host leads the idle topic "t". Its heir is a coordinator, and has to remain one.
static void cut_leader_off(struct stage *s, int32_t id, int32_t heir, int32_t third, uint64_t limit)
{
    create_idle(s, COORDINATORS[0], IDS(heir, third, id), "2");
    create(s, IDS(id, heir, third));
    int32_t epoch = partition_of(s, heir, COORDINATORS[0])->leader_epoch;
    uint64_t deadline = now(s) + limit;
    stage_cut(s, id, IDS(heir, third), true);
    nobody_is_fenced(s, heir, 6500 * MS, "when its host is silent");
    WITHIN(s, deadline, is_fenced(s, heir, id), "a host that nobody reaches is not fenced in time");
    stage_pass(s, 4 * SEC); // it may have to ask the other brokers twice
    if (stage_try_write_at(s, id, "t", 1))
        run_fail(s->r, "a fenced broker acknowledges a record");
    WITHIN(s, now(s) + SEC, stage_try_write_at(s, heir, "t", -1), "the successor takes no writes");
    stage_cut(s, id, IDS(heir, third), false);
    STAGE_AWAIT(s, partition_of(s, heir, "t")->isr_n == 3, "node %d does not return", id);
    if (!stage_serves_all(s, heir, "t"))
        run_fail(s->r, "acknowledged records are lost");
    if (partition_of(s, heir, COORDINATORS[0])->leader_epoch != epoch)
        run_fail(s->r, "a dead host moves a healthy broker's coordinator");
}

void plot_dead_host(struct stage *s)
{
    struct cast c = begin(s);
    cut_leader_off(s, c.a, c.b, c.active, 9500 * MS);
    if (has_successor(s, c))
        run_fail(s->r, "the controller takes a dead host for a dead link");
}

void plot_dead_controller_host(struct stage *s)
{
    struct cast c = begin(s);
    cut_leader_off(s, c.active, c.a, c.b, 14 * SEC);
}

// It still reaches node 4, one of its followers, so it is not isolated.
void plot_host_reaches_one_broker(struct stage *s)
{
    struct cast c = begin(s);
    stage_up(s, "4");
    create_idle(s, "u", IDS(c.a, 4), "1");
    cut_leader_off(s, c.a, c.b, c.active, 9500 * MS);
}

// The host may be the controller. All that it acknowledges with acks=1 meanwhile has to stay.
void plot_host_is_cut_off_briefly(struct stage *s)
{
    begin(s);
    int32_t id = 1 + (int32_t)run_below(s->r, 3), next = id % 3 + 1, third = next % 3 + 1;
    create_idle(s, COORDINATORS[0], IDS(next, third, id), "2");
    create(s, IDS(id, next, third));
    stage_cut(s, id, IDS(next, third), true);
    for (uint32_t left = 4 + run_below(s->r, 13); left; left--, stage_pass(s, 250 * MS))
        if (!stage_try_write_at(s, id, "t", 1))
            run_fail(s->r, "a broker suspends itself within its session");
    int64_t end = stage_ends(s, id, "t").appended_end;
    stage_cut(s, id, IDS(next, third), false);
    nobody_is_fenced(s, next, 10 * SEC, "after a short cut");
    if (partition_of(s, next, "t")->leader_epoch || partition_of(s, next, COORDINATORS[0])->leader_epoch)
        run_fail(s->r, "a short cut changes a leader");
    if (stage_ends(s, next, "t").appended_end != end)
        run_fail(s->r, "a short cut loses records");
}

static void crash(struct stage *s, int32_t id, int32_t seen_by, uint64_t limit)
{
    stage_kill(s, id);
    WITHIN(s, now(s) + limit, is_fenced(s, seen_by, id), "crashed node %d is not fenced at once", id);
}

void plot_second_crash(struct stage *s)
{
    struct cast c = begin(s);
    create(s, "123");
    for (int round = 0; round < 3; round++) {
        crash(s, run_chance(s->r, 1, 2) ? c.a : c.b, c.active, SEC);
        stage_up(s, "123");
        stage_pass(s, SEC);
    }
    crash(s, c.active, c.a, 3 * SEC);
}

// To the controller this looks like a firewall on its own side, until one of the two is back.
void plot_two_crashes_at_once(struct stage *s)
{
    struct cast c = begin(s);
    stage_up(s, "4");
    create(s, "123");
    crash(s, 4, c.active, SEC);
    stage_kill(s, c.a);
    nobody_is_fenced(s, c.active, 2500 * MS, "right after another one");
    stage_up(s, "4");
    WITHIN(s, now(s) + SEC, is_fenced(s, c.active, c.a), "the second crash is forgotten");
}

static void cut_one_link(struct stage *s, struct cast c, int32_t to)
{
    create(s, IDS(c.a, c.b, c.active));
    stage_cut(s, c.a, IDS(to), true);
    nobody_is_fenced(s, c.active, 6 * SEC, "for one dead link");
    if (!stage_try_write_at(s, c.a, "t", 1))
        run_fail(s->r, "a broker suspends itself for one dead link");
}

void plot_dead_link_to_controller(struct stage *s)
{
    struct cast c = begin(s);
    create_idle(s, "u", IDS(c.a, c.b, c.active), "1"); // so that the controller stays
    cut_one_link(s, c, c.active);
}

void plot_dead_link_between_brokers(struct stage *s)
{
    struct cast c = begin(s);
    cut_one_link(s, c, c.b);
}

void plot_busy_host(struct stage *s)
{
    struct cast c = begin(s);
    create(s, IDS(c.a, c.b, c.active));
    sim_process_pause(stage_node(s, c.a)->p, 6 * SEC);
    nobody_is_fenced(s, c.active, 6 * SEC + 200 * MS, "although its host responds");
    if (!stage_try_write_at(s, c.a, "t", 1))
        run_fail(s->r, "a broker suspends itself after a pause");
}

// Each broker has reported the others, and those heartbeats arrive when the links heal.
void plot_all_links_fail_briefly(struct stage *s)
{
    struct cast c = begin(s);
    create(s, "123");
    for (int cut = 1; cut >= 0; cut--) {
        stage_cut(s, 1, "23", cut);
        stage_cut(s, 2, "3", cut);
        nobody_is_fenced(s, c.active, cut ? SEC + run_below(s->r, 3000) * MS : 4 * SEC,
                         "when all links fail");
    }
    WITHIN(s, now(s) + SEC, stage_try_write_at(s, 1, "t", -1), "a broker stays suspended after the outage");
}

// ---- a dead link ------------------------------------------------------------------------------------------------------------
// Node `a` leads "t", and knows how fast its followers usually are.
static void cut_from_controller(struct stage *s, struct cast c)
{
    create(s, IDS(c.a, c.b, c.active));
    for (int i = 0; i < 20; i++)
        (void)stage_try_write_at(s, c.a, "t", -1);
    stage_pass(s, run_below(s->r, 1000) * MS);
    stage_cut(s, c.a, IDS(c.active), true);
}

void plot_controller_leaves_dead_link(struct stage *s)
{
    struct cast c = begin(s);
    cut_from_controller(s, c);
    uint64_t deadline = now(s) + 3 * SEC;
    WITHIN(s, deadline, stage_try_write_at(s, c.a, "t", -1) && now(s) < deadline,
           "writes wait for a broker's dead link to the controller");
    nobody_is_fenced(s, c.b, 12 * SEC, "for one dead link");
    if (image_of(s, c.b)->controller_id != c.b || !stage_serves_all(s, c.a, "t"))
        run_fail(s->r, "the third node is not the controller, or acknowledged records are lost");
}

// Neither end of the link knows how fast its followers usually are.
void plot_dead_link_before_writes(struct stage *s)
{
    struct cast c = begin(s);
    create_idle(s, "t", IDS(c.a, c.b, c.active), "2");
    create_idle(s, "u", IDS(c.active, c.a, c.b), "2");
    stage_pass(s, SEC + run_below(s->r, 3000) * MS);
    stage_cut(s, c.a, IDS(c.active), true);
    stage_pass(s, run_below(s->r, 4000) * MS);
    for (int end = 0; end < 2; end++) {
        uint64_t deadline = now(s) + 5 * SEC;
        WITHIN(s, deadline,
               stage_try_write_at(s, end ? c.active : c.a, end ? "u" : "t", -1) && now(s) < deadline,
               "the first writes wait for a dead link to the controller");
    }
}

// Only fencing helps a topic that removes no slow replica.
void plot_dead_link_needs_fencing(struct stage *s)
{
    struct cast c = begin(s);
    create_idle(s, "u", IDS(c.a, c.b, c.active), "1");
    cut_from_controller(s, c);
    WITHIN(s, now(s) + 10 * SEC, is_fenced(s, c.b, c.a), "writes wait for replica.lag.time.max.ms");
}

// Node `a` misses a record in each round, so it cannot be elected.
void plot_dead_link_follows_controller(struct stage *s)
{
    struct cast c = begin(s);
    create(s, IDS(c.a, c.b, c.active));
    const int32_t controllers[] = {c.active, c.b, c.active, c.active};
    for (int round = 0; round < 3; round++) {
        stage_cut(s, c.a, IDS(controllers[round]), true);
        decide(s, controllers[round]);
        stage_pass(s, 4 * SEC);
        if (image_of(s, c.b)->controller_id != controllers[round + 1])
            run_fail(s->r, "node %d is the controller after %d dead links", image_of(s, c.b)->controller_id,
                     round + 1);
        stage_cut(s, c.a, IDS(controllers[round]), false);
        stage_pass(s, 6 * SEC);
    }
}

static void without_periodic_elections(struct cluster *c, struct machine *m, struct config *cfg)
{
    machine_set(cfg, "auto.leader.rebalance.enable", "false");
}

static bool coordinates(struct stage *s, int32_t id)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(COORDINATORS); i++)
        if (partition_of(s, id, COORDINATORS[i])->leader != id)
            return false;
    return true;
}

void plot_coordinators_elected_back(struct stage *s)
{
    struct kp_elect_leaders_request elect = {.topic_partitions_n = -1, .timeout_ms = 3000};
    struct kp_elect_leaders_response m;
    struct cast c = begin_with(s, without_periodic_elections);
    for (size_t i = 0; i < SL_ARRAY_LEN(COORDINATORS); i++)
        create_idle(s, COORDINATORS[i], IDS(c.a, c.b, c.active), "2");
    create(s, IDS(c.a, c.b, c.active));
    stage_cut(s, c.a, IDS(c.b), true);
    WITHIN(s, now(s) + 4 * SEC, coordinates(s, c.active), "coordinators stay beside a dead link");
    for (int round = 0; round < 3; round++) { // the last is after more than a session
        stage_pass(s, 3 * SEC + run_below(s->r, 2000) * MS);
        int32_t epoch = partition_of(s, c.active, COORDINATORS[0])->leader_epoch;
        if (!stage_ask(s, c.active, KEY_ELECT_LEADERS, 2, &elect, &m) || m.error_code)
            run_fail(s->r, "there is no preferred election");
        WITHIN(s, now(s) + SEC,
               partition_of(s, c.active, COORDINATORS[0])->leader_epoch > epoch && coordinates(s, c.active),
               "coordinators that were elected back stay beside a dead link");
    }
}

// Only the controller reaches node 4, so neither replica is a better coordinator than the other.
void plot_coordinators_miss_same_broker(struct stage *s)
{
    struct cast c = begin_with(s, without_periodic_elections);
    stage_up(s, "4");
    create_idle(s, COORDINATORS[0], IDS(c.a, c.b), "2");
    create(s, IDS(4, c.a, c.b));
    int32_t epoch = partition_of(s, c.active, COORDINATORS[0])->leader_epoch;
    stage_cut(s, 4, IDS(c.a, c.b), true);
    stage_pass(s, 15 * SEC);
    int32_t moves = partition_of(s, c.active, COORDINATORS[0])->leader_epoch - epoch;
    if (moves < 1 || moves > 3)
        run_fail(s->r, "a coordinator moves %d times between brokers that miss the same one", moves);
}
