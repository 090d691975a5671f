// All nodes of a simulated cluster go down, and disks are lost; see cluster.h.
//
// A cluster bears the loss of min.insync.replicas - 1 disks. So a disk is lost only when all is in sync, and nodes go down one after the
// other, or one is slow meanwhile, only if every topic needs two replicas. Otherwise they all fail in one instant.
#include "tests/sim/cluster/cluster.h"
#include "tests/sim/alarms.h"
#include "tests/sim/metadata_loss.h"
#include "tests/sim/steer.h"

static const uint64_t NEVER = 1000 * SEC;

static void take_down(struct cluster *c, struct machine *m, bool may_stop)
{
    uint32_t how = run_below(c->r, may_stop ? 4 : 2);
    if (how >= 2)
        machine_stop(c, m);
    if (m->state == MACHINE_UP || how < 2)
        machine_crash(c, m, how == 0, NEVER);
}

// In any order, each by a clean stop, a kill or a power cut. Returns the last.
static struct machine *take_all_down(struct cluster *c, bool staggered)
{
    struct machine *order[CLUSTER_NODES] = {c->nodes};
    for (uint32_t i = 1; i < c->n; i++) {
        uint32_t at = run_below(c->r, i + 1);
        order[i] = order[at];
        order[at] = &c->nodes[i];
    }
    run_say(c->r, "all nodes go down%s", staggered ? ", one after the other" : " at once");
    c->closing = true;
    for (uint32_t i = 0; i < c->n; i++) {
        take_down(c, order[i], staggered);
        if (staggered && i + 1 < c->n)
            cluster_pass(c, run_chance(c->r, 1, 2) ? run_below(c->r, 20) * MS : cluster_a_while(c));
    }
    return order[c->n - 1];
}

static void start_all(struct cluster *c)
{
    c->closing = false;
    cluster_each_node(m, c)
    {
        if (m->state == MACHINE_DOWN)
            m->due = sim_now_ns(c->r->w) + cluster_a_while(c);
    }
}

void outage_of_all(struct cluster *c)
{
    (void)take_all_down(c, true);
    start_all(c);
}

static void replace_disk(struct cluster *c, struct machine *m)
{
    bool second_only = m->second_drive && run_chance(c->r, 2, 3);
    run_say(c->r, "node %d loses its %s", m->id, second_only ? "second drive" : "disk");
    machine_crash(c, m, true, cluster_a_while(c));
    caching_node_harmed(c, m);
    if (second_only)
        m->second_drive++;
    else
        machine_new_disk(c, m);
    m->wiped = c->disks_failed = true;
}

static bool all_need_two_replicas(struct cluster *c)
{
    const struct meta_image *img = cluster_image(c);
    for (uint32_t t = 0; t < img->topics_n; t++)
        if (img->topics[t]->config->min_insync_replicas < 2)
            return false;
    return true;
}

void outage_raise_min_isr(struct cluster *c)
{
    c->raises_min_isr = true;
    c->min_isr = 2;
    cluster_await(c, all_need_two_replicas, "every topic has min.insync.replicas=2");
}

// The last node to go down is the most dangerous one to lose. But a cluster with ZooKeeper needs one of the members that ran last.
static struct machine *lose_disk_in_outage(struct cluster *c, bool staggered)
{
    struct machine *m = take_all_down(c, staggered);
    cluster_each_node(stopping, c)
    {
        while (stopping->slow_ns && (stopping->state == MACHINE_STOPS || stopping->state == MACHINE_FINISHES))
            cluster_pass(c, 10 * MS); // machine_stop has set the limit
    }
    cluster_await(c, cluster_is_down, "all have stopped");
    if (cluster_has_zookeeper(c))
        cluster_pass(c, 2ull * c->session_ms * MS); // until no write to it can land
    if (run_chance(c->r, 1, 3))
        m = &c->nodes[run_below(c->r, c->n)];
    if (zookeeper_members(c) == 1u << m->id)
        m = &c->nodes[(uint32_t)m->id % c->n];
    replace_disk(c, m);
    start_all(c);
    c->r->sum->outage_wipes++;
    return m;
}

static void note_replicated(struct cluster *c)
{
    const struct meta_image *img = cluster_image(c);
    SL_ASSERT(img->topics_n <= SL_ARRAY_LEN(c->replicated));
    for (c->replicated_n = 0; c->replicated_n < img->topics_n; c->replicated_n++)
        c->replicated[c->replicated_n] = img->topics[c->replicated_n]->id;
}

void outage_lose_metadata(struct cluster *c)
{
    if (!CHOICE("loses-metadata", run_chance(c->r, 1, 3)))
        return;
    cluster_calm_with_voters(c);
    struct machine *m = &c->nodes[run_below(c->r, c->n)];
    run_say(c->r, "node %d loses metadata", m->id);
    alarms_allow(m->host, ALARM_METADATA_LOG, ALARM_SEGMENT);
    bool runs = CHOICE("damaged-node-runs", run_chance(c->r, 1, 2));
    if (!runs)
        machine_crash(c, m, true, cluster_a_while(c));
    metadata_loss_draw(c->r, m->host, m->metadata_drive ? DISKS_METADATA_PATH : "/data");
    if (runs) { // its scrubber may find the damage in time
        cluster_pass(c, run_below(c->r, 3000) * MS);
        machine_crash(c, m, true, cluster_a_while(c));
    }
    cluster_calm_with_voters(c);
}

void outage_lose_disk(struct cluster *c)
{
    bool all_down = cluster_has(c, WITHOUT_WIPES) && run_chance(c->r, c->has_outlier ? 1 : 2, 3);
    if (c->has_outlier || (all_down && run_chance(c->r, 2, 3)))
        outage_raise_min_isr(c);
    cluster_pass(c, 2ull * c->session_ms * MS);
    cluster_calm_with_voters(c);
    note_replicated(c);
    // With ZooKeeper an outlier may leave a single member with all metadata, which only lose_disk_in_outage spares.
    bool slows = c->has_outlier && all_need_two_replicas(c) && (all_down || !cluster_has_zookeeper(c));
    if (slows)
        outlier_begin(c);
    struct machine *m = &c->nodes[run_below(c->r, c->n)];
    if (all_down)
        m = lose_disk_in_outage(c, c->raises_min_isr && all_need_two_replicas(c));
    else
        replace_disk(c, m);
    if (slows)
        cluster_pass(c, cluster_a_while(c));
    c->elects_unclean = all_down || slows;
    cluster_calm_with_voters(c);
    m->wiped = c->elects_unclean = false;
    c->replicated_n = 0;
}
