// The faults of the latency story, each with its bounds; see latency.h.
#include "tests/sim/cluster/latency/latency.h"

#include "tests/sim/cluster/latency/days.h"
#include "tests/sim/speed.h"
#include "tests/sim/steer.h"

enum {
    COORDINATORS_MS = 5000, // until offset commits and transactions recover
    PROBATION_MAX_MS = 30000,
    RETURN_MS = 3000,       // from the end of a probation until every replica is in sync
    RETURN_WRITE_MS = 1000, // the longest write meanwhile, when leadership moves back too
    SESSION_BOUND_MS = 20000,
    FAULTS_IN_TURN = 12,
    FLAP_MS = 10000,
    FLAP_REMOVALS = 5,
    // The last slow write and its sync, the follower's own verdict, the time for which its report counts, and the leader's verdict.
    FLAP_LATE_MS = 1000 + 2000 + 3000 + 2000,
    STEADY_RATE = 50, // the coordinators get a tenth of it
};

static uint32_t bit_of(const struct machine *m)
{
    return 1U << m->id;
}

static void begin(struct trial *t)
{
    trial_form(t);
    trial_warm_up(t);
    t->removable = bit_of(t->victim);
}

// Neither the victim nor the active controller.
static struct machine *other_node(struct trial *t)
{
    for (;;) {
        struct machine *m = &t->c.nodes[run_below(t->r, t->c.n)];
        if (m != t->victim && m->id != t->controller)
            return m;
    }
}

// Now and then long enough for a probation to end, and for the detectors that take a session.
static void let_fault_last(struct trial *t)
{
    trial_pass(t, CHOICE("fault-ms", run_chance(t->r, 1, 4) ? 20000U : 7000U));
}

static void expect_coordinators(struct trial *t, uint32_t recovery_ms)
{
    trial_expect(t, LOAD_OFFSETS, recovery_ms, recovery_ms);
    trial_expect(t, LOAD_TXNS, recovery_ms, recovery_ms);
}

static void expect_return(struct trial *t)
{
    uint32_t fault_ms = (uint32_t)((sim_now_ns(t->r->w) - t->since) / MS);
    fault_ms += 2 * (uint32_t)(t->victim->slow_ns / MS); // a write under way, and its sync, stay slow
    trial_heal(t, SL_MIN(2 * fault_ms, (uint32_t)PROBATION_MAX_MS) + RETURN_MS);
    t->removable = 0;
    trial_pass(t, 2500);
    trial_expect(t, LOAD_PRODUCE, RETURN_WRITE_MS, TRIAL_UNBOUNDED);
}

// ---- one node is slow ---------------------------------------------------------------------------------------------------------
static void slow_disk(struct trial *t, uint32_t ms, uint32_t recovery_ms)
{
    begin(t);
    disks_slow(&t->c, t->victim, disks_choose(&t->c, t->victim), CHOICE("slow-ms", ms) * MS);
    let_fault_last(t);
    trial_expect(t, LOAD_PRODUCE, recovery_ms, recovery_ms);
    expect_coordinators(t, COORDINATORS_MS);
    expect_return(t);
}

static void slightly_slow_disk(struct trial *t)
{
    slow_disk(t, (uint32_t)run_skewed(t->r, 30, 250), 5000);
}

static void very_slow_disk(struct trial *t)
{
    t->only_follows = CHOICE("only-follows", t->r->seed / FAULTS_IN_TURN % 2);
    slow_disk(t, 500 - (uint32_t)run_skewed(t->r, 0, 250), t->only_follows ? 3000 : 5000);
}

static void paused_follower(struct trial *t)
{
    t->only_follows = t->spares_controller = true;
    begin(t);
    t->load.silent = t->victim->id;
    run_say(t->r, "node %d is paused", t->victim->id);
    sim_process_pause(t->victim->p, 6 * SEC);
    trial_pass(t, 6000);
    trial_expect(t, LOAD_PRODUCE, 500, 3000);
    expect_coordinators(t, COORDINATORS_MS);
    expect_return(t);
}

// How much longer operations take if one end of the link is the active controller. The other end's ISR changes have to cross a slow
// link, or wait for the next controller. A node that is no voter has to search for that one, and may first ask the wrong node.
static uint32_t controller_penalty_ms(const struct trial *t, uint32_t delay_ms)
{
    if (!t->to_controller)
        return 0;
    return delay_ms || t->c.n == CLUSTER_VOTERS ? 2500 : 6000;
}

// `delay_ms` 0 cuts it.
static void bad_link(struct trial *t, uint32_t delay_ms)
{
    t->spares_controller = true;
    t->txns_cross = CHOICE("txns-cross", !delay_ms && run_chance(t->r, 1, 2));
    t->to_controller = CHOICE("to-controller", t->r->seed / 8 % 2); // so that the fixed seeds have both
    begin(t);
    int32_t other = t->txns_cross ? t->txn_leader : t->to_controller ? t->controller : other_node(t)->id;
    uint32_t a = (uint32_t)t->victim->id, b = (uint32_t)other, later = controller_penalty_ms(t, delay_ms);
    // A broker that leads no partition with a replica on the controller's node loses its session, and then its leaderships.
    uint32_t until = t->to_controller && !delay_ms && t->replicas < t->c.n ? SESSION_BOUND_MS : later;
    bool reverse = run_chance(t->r, 1, 2);
    t->removable |= 1U << b;
    if (delay_ms)
        run_say(t->r, "the link between nodes %u and %u takes %u ms one way", a, b, delay_ms);
    else
        cluster_cut(&t->c, reverse ? b : a, reverse ? a : b, run_chance(t->r, 2, 3));
    sim_link_delay(t->r->w, reverse ? b : a, reverse ? a : b, delay_ms * MS);
    trial_pass(t, later);
    let_fault_last(t);
    trial_expect(t, LOAD_PRODUCE, 1000 + later, (delay_ms ? 5000 : 3000) + until);
    trial_expect(t, LOAD_OFFSETS, COORDINATORS_MS + later, COORDINATORS_MS + until);
    if (!delay_ms ||
        (1U << t->txn_leader | 1U << t->txn_coordinator) != t->removable) // else they need the slow link
        trial_expect(t, LOAD_TXNS, COORDINATORS_MS + later, COORDINATORS_MS + until);
    expect_return(t);
}

static void dead_link(struct trial *t)
{
    bad_link(t, 0);
}

static void slow_link(struct trial *t)
{
    bad_link(t, (uint32_t)run_skewed(t->r, 30, 500));
}

// Clients leave it once it is fenced, so that the cluster's time is measured and not their timeout.
static void silent_host(struct trial *t)
{
    begin(t);
    uint32_t id = (uint32_t)t->victim->id, election_ms = t->victim->id == t->controller ? 3000 : 0;
    t->load.silent = t->victim->id;
    for (uint32_t other = 0; other <= t->c.n; other++)
        cluster_cut(&t->c, id, other, true);
    machine_crash(&t->c, t->victim, true, 0);
    trial_pass(t, 13000 + election_ms);
    trial_expect(t, LOAD_PRODUCE, 10000 + election_ms, TRIAL_UNBOUNDED);
    expect_coordinators(t, 12000 + election_ms);
    sim_link_cut(t->r->w, id, 0, false);
    sim_link_cut(t->r->w, 0, id, false);
    expect_return(t);
}

// The slow replica is needed again, whatever its probation.
static void second_node_dies(struct trial *t)
{
    begin(t);
    disks_slow(&t->c, t->victim, DISK_ALL, CHOICE("slow-ms", run_skewed(t->r, 30, 200)) * MS);
    trial_pass(t, run_below(t->r, 5000));
    struct machine *second = &t->c.nodes[((uint32_t)t->victim->id + run_below(t->r, t->c.n - 1)) % t->c.n];
    t->removable |= bit_of(second);
    machine_crash(&t->c, second, false, 0);
    trial_pass(t, SESSION_BOUND_MS + 1000);
    for (enum load_kind kind = 0; kind < LOAD_KINDS; kind++)
        trial_expect(t, kind, SESSION_BOUND_MS, TRIAL_UNBOUNDED);
    trial_heal(t, PROBATION_MAX_MS + RETURN_MS);
}

// It has removed one follower when the others lose it too, and still has to find that the fault is its own.
static void unreachable_leader(struct trial *t)
{
    begin(t);
    uint32_t id = (uint32_t)t->victim->id, first = (uint32_t)other_node(t)->id;
    t->removable = UINT32_MAX; // it cannot know that before
    cluster_block_port(&t->c, first, id, CLUSTER_PORT);
    trial_pass(t, run_below(t->r, 2000));
    for (uint32_t other = 1; other <= t->c.n; other++)
        cluster_block_port(&t->c, other, id, CLUSTER_PORT);
    trial_pass(t, SESSION_BOUND_MS + 1000);
    trial_expect(t, LOAD_PRODUCE, SESSION_BOUND_MS, TRIAL_UNBOUNDED);
    trial_expect(t, LOAD_OFFSETS, SESSION_BOUND_MS, TRIAL_UNBOUNDED);
    trial_heal(t, PROBATION_MAX_MS + RETURN_MS);
}

// A probation follows the slow time that a leader has seen. Only a steady load shows enough of it to outlast the fast periods.
static void flapping_disk(struct trial *t)
{
    uint64_t ns = CHOICE("slow-ms", 30 + run_below(t->r, 470)) * MS;
    bool light = CHOICE("light", run_chance(t->r, 1, 2));
    uint32_t spells = 0, minutes = CHOICE("minutes", light ? 60U : 15U);
    t->reactors = SL_MIN(t->reactors, 2U); // or that time could exceed the CPU limit of a seed
    t->load.partitions = SL_MIN(t->load.partitions, 6U);
    t->load.rate = CHOICE("records-per-s", light ? 1 + run_below(t->r, 2 * t->load.partitions) : STEADY_RATE);
    begin(t);
    for (uint32_t ms = 0; ms < minutes * 60000; ms += 2 * FLAP_MS) {
        uint32_t before = t->removals;
        disks_slow(&t->c, t->victim, DISK_ALL, ns);
        trial_pass(t, FLAP_MS);
        disks_slow(&t->c, t->victim, DISK_ALL, 0);
        trial_pass(t, FLAP_LATE_MS);
        uint32_t while_slow = t->removals;
        trial_pass(t, FLAP_MS - FLAP_LATE_MS);
        if (t->removals != while_slow)
            run_fail(t->r, "%s: it is removed while it is fast, after %u s", t->name, ms / 1000);
        spells += t->removals != before;
        if (!light && SL_MAX(spells, t->most_removals) > FLAP_REMOVALS)
            run_fail(t->r, "%s: it is removed more than %d times in %u s", t->name, FLAP_REMOVALS, ms / 1000);
    }
    run_say(t->r, "trial: removed in %u slow periods, and %u times from one partition", spells,
            t->most_removals);
    if (!spells)
        run_fail(t->r, "%s: it is never removed", t->name);
    trial_heal(t, PROBATION_MAX_MS + RETURN_MS);
}

// ---- no node is an outlier ----------------------------------------------------------------------------------------------------
static void expect_no_hand_over(struct trial *t, uint32_t ms)
{
    trial_pass(t, ms);
    trial_expect(t, LOAD_PRODUCE, TRIAL_UNBOUNDED, TRIAL_UNBOUNDED);
    if (!t->load.gauges[LOAD_PRODUCE].completed)
        run_fail(t->r, "%s: no write completes", t->name);
    bool may_elect = t->always_slower_ns || t->world.disk_bytes_per_s; // other voters can be faster
    cluster_each_node(m, &t->c)
    {
        if (machine_metric(m, METRIC_SLOW_HAND_OVERS) ||
            (!may_elect && machine_metric(m, METRIC_SLOW_CONTROLLER_HAND_OVERS)))
            run_fail(t->r, "%s: node %d hands over", t->name, m->id);
    }
}

static void expect_no_removal(struct trial *t, uint32_t ms)
{
    t->removable = 0;
    expect_no_hand_over(t, ms);
}

static void equally_slow_disks(struct trial *t)
{
    begin(t);
    uint64_t ns = CHOICE("slow-ms", 20 + run_below(t->r, run_chance(t->r, 1, 2) ? 80 : 480)) * MS;
    cluster_each_node(m, &t->c)
    {
        disks_slow(&t->c, m, DISK_ALL, ns);
    }
    expect_no_removal(t, 12000);
    trial_heal(t, 0);
    expect_no_removal(t, 2000);
}

// Every node has every partition, so the disks have the same load. One of them can still fall behind alone, and then looks like a slow
// disk (docs/internals/slow-nodes.md). That must be rare, and min.insync.replicas must remain.
static void overloaded_disks(struct trial *t)
{
    t->replicas = t->c.n;
    t->load.rate = 30;
    t->world.disk_bytes_per_s = (4ULL << 20) << run_below(t->r, 3);
    t->world.disk_requests_per_s = run_chance(t->r, 1, 2) ? 1000 : 3000;
    t->world.disk_burst_ns = run_below(t->r, 100) * MS;
    begin(t);
    t->load.value_bytes = LOAD_VALUE_MAX >> run_below(t->r, 4);
    t->load.rate = 2000;
    t->removable = UINT32_MAX;
    t->least_in_sync = t->c.min_isr;
    expect_no_hand_over(t, 5000);
    t->load.value_bytes = t->load.rate = 30;
    expect_no_hand_over(t, 2000);
    speed_rarely(t->r, t->removals, "%s: a replica leaves an ISR", t->name);
    t->removable = 0;
}

// A hard disk among SSDs, or a far region. A restarted node has no history of it.
static void always_slower(struct trial *t)
{
    uint64_t ns = CHOICE("slow-ms", 10 + run_below(t->r, 140)) * MS;
    bool is_far = run_chance(t->r, 1, 2);
    t->always_slower_ns = is_far ? 0 : ns;
    trial_form(t);
    for (uint32_t id = (uint32_t)t->victim->id, other = 1; is_far && other <= t->c.n; other++) {
        sim_link_delay(t->r->w, id, other, other == id ? 0 : ns / 2);
        sim_link_delay(t->r->w, other, id, other == id ? 0 : ns / 2);
    }
    trial_warm_up(t);
    expect_no_removal(t, 6000);
    struct machine *m = other_node(t);
    t->removable = bit_of(m);
    t->c.closing = false;
    machine_stop(&t->c, m);
    trial_pass(t, 8000);
    expect_no_removal(t, 3000);
}

static void short_stalls(struct trial *t)
{
    begin(t);
    for (int i = 0; i < 5; i++) {
        struct machine *m = run_chance(t->r, 1, 2) ? t->victim : other_node(t);
        expect_no_removal(t, 2000);
        disks_freeze(&t->c, m, DISK_ALL, true);
        trial_pass(t, 100);
        disks_freeze(&t->c, m, DISK_ALL, false);
        expect_no_removal(t, 900);
    }
    trial_expect(t, LOAD_PRODUCE, 150, TRIAL_UNBOUNDED);
}

static const struct {
    const char *name;
    void (*play)(struct trial *t);
} FAULTS[] = {
    {"a flapping disk", flapping_disk}, // it takes long, so only --set chooses it
    {"a slightly slow disk", slightly_slow_disk},
    {"a very slow disk", very_slow_disk},
    {"a paused follower", paused_follower},
    {"a dead link", dead_link},
    {"a slow link", slow_link},
    {"a silent host", silent_host},
    {"a slow disk and a dead node", second_node_dies},
    {"equally slow disks", equally_slow_disks},
    {"overloaded disks", overloaded_disks},
    {"a node that was always slower", always_slower},
    {"short stalls", short_stalls},
    {"an unreachable leader", unreachable_leader},
    {"an ordinary day", ordinary_day}, // these take minutes, so only --set chooses them too
    {"a disk that stays slow", lasting_slow_disk},
    {"recurring pauses", recurring_pauses},
    {"a fault after hiccups", fault_after_hiccups},
};

void story_latency(struct run *r)
{
    static struct trial t;
    uint64_t fault = CHOICE("latency-fault", 1 + (r->seed - 1) % FAULTS_IN_TURN);
    SL_ASSERT(fault < SL_ARRAY_LEN(FAULTS));
    t.name = FAULTS[fault].name;
    trial_draw(&t, r);
    FAULTS[fault].play(&t);
    trial_end(&t);
    r->sum->events = sim_world_stats(r->w)->events;
    r->sum->virtual_ns = sim_now_ns(r->w);
    r->sum->hash = sim_trace_hash(r->w);
}
