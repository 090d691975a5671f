// Disks of a cluster's nodes that fill up or break, and their operator; see cluster.h.
//
// A node may end when the directory of its metadata log is full or broken. It is started again and again, as a service manager would.
// One whose second directory broke goes on without it, until it is restarted after the repair.
#include "tests/sim/cluster/cluster.h"

void disks_mount(struct machine *m)
{
    for (uint32_t i = 0; i < CLUSTER_DRIVES; i++)
        SL_ASSERT(sim_disk_mount(m->host, disks_paths[i]) == i + 1);
    SL_ASSERT(sim_disk_mount(m->host, DISKS_METADATA_PATH) == CLUSTER_DRIVES + 1);
}

#define each_drive(d, set)                                                                                   \
    for (uint32_t d = 1; d <= CLUSTER_DRIVES + 1; d++)                                                       \
        if ((set) >> (d - 1) & 1)

void disks_freeze(struct cluster *c, struct machine *m, uint32_t drives, bool frozen)
{
    run_say(c->r, "drives %#x of node %d %s", drives, m->id, frozen ? "freeze" : "thaw");
    c->disks_failed = true;
    each_drive(d, drives) sim_disk_freeze_drive(m->host, d, frozen);
}

void disks_hang(struct cluster *c, struct machine *m, uint32_t drives)
{
    run_say(c->r, "drives %#x of node %d hang", drives, m->id);
    c->disks_failed = true;
    each_drive(d, drives) sim_disk_hang_drive(m->host, d);
}

void disks_slow(struct cluster *c, struct machine *m, uint32_t drives, uint64_t ns)
{
    run_say(c->r, "drives %#x of node %d take %u ms more for each write", drives, m->id, (uint32_t)(ns / MS));
    c->disks_failed = true; // an append that waits five seconds for the journal is refused
    m->slow_ns = ns;
    each_drive(d, drives) sim_disk_slow_drive(m->host, d, ns);
}

void disks_fill(struct cluster *c, struct machine *m, uint32_t drives, bool full)
{
    run_say(c->r, "drives %#x of node %d %s", drives, m->id, full ? "are full" : "have free space again");
    m->ails = full;
    c->disks_failed = true;
    m->ailed |= full;
    each_drive(d, drives) sim_disk_fill_drive(m->host, d, full ? 0 : UINT64_MAX);
}

uint32_t disks_choose(struct cluster *c, const struct machine *m)
{
    uint32_t which = run_below(c->r, 4);
    if (which == 0 && m->metadata_drive)
        return DISK_METADATA;
    if (which == 1 && m->second_drive)
        return DISK_SECOND;
    return which == 3 ? DISK_ALL : DISK_DATA;
}

void disks_trouble(struct cluster *c, struct machine *m)
{
    struct run *r = c->r;
    m->ails = m->ailed = c->disks_failed = true;
    if (run_chance(r, 1, 5)) {
        disks_fill(c, m, disks_choose(c, m), true);
    } else if (run_chance(r, 1, 2)) {
        bool cow = run_chance(r, 1, 3);
        run_say(r, "the disk of node %d fills up%s", m->id, cow ? ", and copies on write" : "");
        sim_disk_set_cow(m->host, cow);
        m->capacity = sim_disk_used(m->host) + 4096 * run_skewed(r, 0, 16);
        sim_disk_set_capacity(m->host, m->capacity);
        r->sum->heals++;
    } else {
        uint32_t drive = run_chance(r, 1, 4) ? 0 : m->second_drive;
        run_say(r, "%s of node %d breaks", disks_paths[drive], m->id);
        sim_disk_break_drive(m->host, drive + 1, true);
        r->sum->drives_broken++;
    }
}

void disks_repair(struct cluster *c, struct machine *m)
{
    m->slow_ns = 0;
    each_drive(d, DISK_ALL)
    {
        sim_disk_freeze_drive(m->host, d, false);
        sim_disk_slow_drive(m->host, d, 0);
        sim_disk_fill_drive(m->host, d, UINT64_MAX);
    }
    if (!m->ails)
        return;
    run_say(c->r, "the disks of node %d are well again", m->id);
    m->ails = false;
    m->capacity = 0;
    sim_disk_set_capacity(m->host, 0);
    for (uint32_t i = 0; i < CLUSTER_DRIVES; i++)
        sim_disk_break_drive(m->host, i + 1, false);
}

bool disks_need_restart(const struct cluster *c, const struct machine *m)
{
    if ((c->errs && !c->erring && mistakes_pending(m)) || m->gives_up[0])
        return true;
    if (m->ails || !m->ailed || m->state != MACHINE_UP || !broker_serving(m->b))
        return false;
    const struct meta_image *img = meta_image_get(reactor_group_get(broker_group(m->b), 0));
    const struct meta_broker *self = meta_find_broker(img, m->id);
    return self && self->dirs_n &&
           self->dirs_n < (uint32_t)__builtin_popcount(machine_dirs(m) & ~m->unmounted);
}
