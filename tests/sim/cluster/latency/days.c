// See days.h.
#include "tests/sim/cluster/latency/days.h"

#include "tests/sim/cluster/latency/plain.h"
#include "tests/sim/speed.h"
#include "tests/sim/steer.h"

enum { TROUBLE_MS = 2000, CALM_MS = 5000, RETURN_MS = 35000, STEP_MS = 100, FETCH_WAIT_MS = 500 };

static void begin(struct trial *t)
{
    t->load.partitions = SL_MIN(t->load.partitions, 6U); // these stories are long
    t->load.rate = SL_MIN(t->load.rate, 50U);
    trial_form(t);
    trial_warm_up(t);
    t->removable = UINT32_MAX;
}

static void disturb_links(struct trial *t, uint32_t id, bool all, uint64_t delay_ns)
{
    uint32_t one = (id + run_below(t->r, t->c.n - 1)) % t->c.n + 1;
    for (uint32_t peer = 1; peer <= t->c.n; peer++) {
        if (peer == id || (!all && peer != one))
            continue;
        if (delay_ns)
            sim_link_delay(t->r->w, id, peer, delay_ns);
        else // as TCP shows a loss too
            cluster_cut(&t->c, id, peer, run_chance(t->r, 2, 3));
    }
}

// It lasts `ms`, or until cluster_heal.
static void begin_trouble(struct trial *t, uint32_t ms)
{
    struct machine *m = run_chance(t->r, 1, 2) ? t->victim : &t->c.nodes[run_below(t->r, t->c.n)];
    if (t->only_follows && m == t->victim) // its turn comes later
        m = &t->c.nodes[(uint32_t)m->id % t->c.n];
    uint64_t delay_ns = (20 + run_below(t->r, 280)) * MS;
    uint32_t what = CHOICE("trouble", run_below(t->r, 5));
    run_say(t->r, "trouble %u of node %d for %u ms", what, m->id, ms);
    if (what == 0)
        disks_freeze(&t->c, m, disks_choose(&t->c, m), true);
    else if (what == 1)
        disks_slow(&t->c, m, disks_choose(&t->c, m), delay_ns);
    else if (what == 2)
        sim_process_pause(m->p, ms * MS);
    else
        disturb_links(t, (uint32_t)m->id, run_chance(t->r, 1, 2), what == 3 ? delay_ns : 0);
}

// Up to three overlap, and end together.
static void pass_troubles(struct trial *t)
{
    uint32_t ms = TROUBLE_MS - (uint32_t)run_skewed(t->r, 0, TROUBLE_MS - STEP_MS);
    for (uint32_t n = 1 + run_below(t->r, 3); n--;) {
        uint32_t step = n ? run_below(t->r, ms) : ms;
        begin_trouble(t, ms);
        trial_pass(t, step);
        ms -= step;
    }
    cluster_heal(&t->c);
}

// Returns for how many of these ms every replica was in sync.
static uint32_t pass_calmly(struct trial *t, uint32_t ms)
{
    uint32_t in_sync = 0;
    for (uint32_t at = 0; at < ms; at += STEP_MS) {
        trial_pass(t, STEP_MS);
        in_sync += t->in_sync ? STEP_MS : 0;
    }
    return in_sync;
}

void ordinary_day(struct trial *t)
{
    uint32_t spells = CHOICE("spells", 18U), in_sync = 0;
    begin(t);
    plain_start(t);
    for (uint32_t i = 0; i < spells; i++) {
        pass_troubles(t);
        in_sync += pass_calmly(t, CALM_MS);
    }
    speed_at_most(t->r, CALM_MS - (double)in_sync / spells, 2 * TROUBLE_MS + FETCH_WAIT_MS,
                  "%s: ms out of the ISR after a trouble", t->name);
    plain_end(t, false);
    const struct meta_topic *load = meta_find_topic(cluster_image(&t->c), LOAD_TOPIC, strlen(LOAD_TOPIC));
    for (uint32_t i = 0; i < load->partitions_n; i++)
        if (load->partitions[i].leader_epoch)
            run_fail(t->r, "%s: the leader of partition %u has changed", t->name, i);
    trial_heal(t, CALM_MS);
}

void lasting_slow_disk(struct trial *t)
{
    t->c.racks = false; // the victim may be needed for its rack
    begin(t);
    plain_start(t);
    t->removable = 1U << t->victim->id;
    disks_slow(&t->c, t->victim, DISK_ALL, CHOICE("slow-ms", 30 + run_below(t->r, 970)) * MS);
    trial_pass(t, 15000);
    plain_end(t, true);
    trial_heal(t, RETURN_MS);
}

// They may follow a long fault, whose probation they must not prolong for ever.
void recurring_pauses(struct trial *t)
{
    enum { PAUSES = 8, INTERVAL_MS = 15000 };
    uint32_t in_sync = 0;
    int settling = run_chance(t->r, 1, 2) ? 3 : 0;
    begin(t);
    if (settling) {
        disks_slow(&t->c, t->victim, DISK_ALL, 200 * MS);
        trial_pass(t, 20000);
        cluster_heal(&t->c);
    }
    for (int i = -settling; i < PAUSES; i++) {
        sim_process_pause(t->victim->p, SEC - run_skewed(t->r, 0, 700) * MS);
        in_sync = (i ? in_sync : 0) + pass_calmly(t, INTERVAL_MS);
    }
    speed_at_least(t->r, 100.0 * in_sync / (PAUSES * INTERVAL_MS), 75, "%s: percent of the time in the ISR",
                   t->name);
}

// Whatever the other nodes have just been through, a follower that dies or becomes slow is removed.
void fault_after_hiccups(struct trial *t)
{
    t->only_follows = t->spares_controller = true;
    t->c.racks = false;
    begin(t);
    for (uint32_t n = 1 + run_below(t->r, 4); n--;) {
        pass_troubles(t);
        trial_pass(t, n ? CALM_MS : STEP_MS + run_below(t->r, 3000));
    }
    uint32_t id = (uint32_t)t->victim->id;
    if (run_chance(t->r, 1, 3))
        disks_slow(&t->c, t->victim, DISK_ALL, 200 * MS);
    else
        for (uint32_t other = 1; other <= t->c.n; other++)
            cluster_block_port(&t->c, id, other, CLUSTER_PORT);
    trial_mark(t);
    trial_pass(t, 21000);
    trial_expect(t, LOAD_PRODUCE, 4000, 7000);
    trial_heal(t, RETURN_MS);
}
