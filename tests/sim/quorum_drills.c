// Drills for a quorum that is whole: one fault each, with a bound on how long commits may pause and on whether the leader changes.
#include "tests/sim/quorum.h"

#include "engine/io/fiber.h"
#include "tests/sim/steer.h"

struct drill {
    struct quorum *all;
    struct qnode *leader, *follower;
    int32_t epoch;
};

static const struct raft_status *status_of(const struct qnode *n)
{
    return raft_status(n->life->raft);
}

static void find_leader(struct drill *d)
{
    d->epoch = 0;
    for (struct qnode *n = d->all->nodes; n < d->all->nodes + d->all->controllers; n++)
        if (n->life && status_of(n)->leading && status_of(n)->epoch > d->epoch) {
            d->leader = n;
            d->epoch = status_of(n)->epoch;
        }
    if (!d->epoch)
        run_fail(d->all->run, "the quorum has no leader");
    d->follower = &d->all->nodes[(uint32_t)d->leader->key.id % d->all->controllers];
}

static bool replaced(void *arg)
{
    const struct drill *d = arg;
    for (const struct qnode *n = d->all->nodes; n < d->all->nodes + d->all->controllers; n++)
        if (n != d->leader && n->life && status_of(n)->leading)
            return true;
    return false;
}

// For `seconds` records are committed, and the leader stays.
static void holds(struct drill *d, uint64_t seconds, const char *when)
{
    struct run *r = d->all->run;
    int64_t before = status_of(d->leader)->high_watermark;
    sim_run(r->w, seconds * SEC, NULL, NULL);
    if (!status_of(d->leader)->leading || status_of(d->leader)->epoch != d->epoch)
        run_fail(r, "node %d has lost the lead %s", d->leader->key.id, when);
    if (status_of(d->leader)->high_watermark == before)
        run_fail(r, "nothing is committed %s", when);
}

static void await_successor(struct drill *d, uint64_t seconds, const char *fault)
{
    if (!sim_run(d->all->run->w, seconds * SEC, replaced, d))
        run_fail(d->all->run, "no other voter leads %d s after %s", (int)seconds, fault);
    find_leader(d);
}

static void leader_hangs(struct drill *d)
{
    struct qnode *old = d->leader;
    sim_disk_freeze_drive(old->host, 0, true);
    await_successor(d, 7, "the leader's disk froze");
    holds(d, 3, "while the old leader's disk hangs");
    const struct raft_status *s = status_of(old);
    if (!s->stalled || s->leading || s->leader_id != d->leader->key.id)
        run_fail(d->all->run, "node %d, whose disk hangs, takes node %d for the leader", old->key.id,
                 s->leader_id);
    sim_disk_freeze_drive(old->host, 0, false);
    holds(d, 4, "after the old leader's disk thawed");
}

static void follower_hangs(struct drill *d)
{
    sim_disk_freeze_drive(d->follower->host, 0, true);
    holds(d, 8, "while a follower's disk hangs");
    sim_disk_freeze_drive(d->follower->host, 0, false);
    holds(d, 4, "after a follower's disk thawed");
}

// An append takes longer than the fetch timeout, on the leader or everywhere.
static void disks_are_slow(struct drill *d)
{
    bool everywhere = d->all->kind != QUORUM_ARBITER && run_chance(d->all->run, 1, 2);
    if (!everywhere) // else it would hand over by itself
        d->leader->life->leads_until = UINT64_MAX;
    for (struct qnode *n = d->all->nodes; n < d->all->nodes + d->all->n; n++)
        sim_disk_slow_drive(n->host, 0, everywhere || n == d->leader ? 1200 * MS : 0);
    sim_run(d->all->run->w, 20 * SEC, NULL, NULL);
    for (struct qnode *n = d->all->nodes; n < d->all->nodes + d->all->n; n++)
        sim_disk_slow_drive(n->host, 0, 0);
    holds(d, 4, "over slow disks");
}

// The voter whose disk hangs does not know it yet, and may be the first to stand.
static void election_beside_hanging_disk(struct drill *d)
{
    if (d->all->controllers < (d->all->kind == QUORUM_ARBITER ? 3 : 5))
        return;
    sim_disk_freeze_drive(d->follower->host, 0, true);
    struct qnode *frozen = d->follower;
    qnode_crash(d->leader, false);
    await_successor(d, 8, "the leader ended beside a hanging disk");
    holds(d, 4, "while a voter's disk hangs");
    sim_disk_freeze_drive(frozen->host, 0, false);
    holds(d, 4, "after a voter's disk thawed");
}

static void election_on_slow_disks(struct drill *d)
{
    for (struct qnode *n = d->all->nodes; n < d->all->nodes + d->all->n; n++)
        sim_disk_slow_drive(n->host, 0, 400 * MS);
    qnode_crash(d->leader, false);
    await_successor(d, 60, "the leader ended over slow disks");
    holds(d, 15, "after an election over slow disks");
}

// Nothing reaches the leader, nothing leaves it, or its port is blocked. With an arbiter a tie of two goes to the leader.
static void leader_is_cut_off(struct drill *d)
{
    struct run *r = d->all->run;
    uint32_t id = (uint32_t)d->leader->key.id, way = run_below(r, 3);
    run_say(r, "node %u is cut off, way %u", id, way);
    for (uint32_t other = 1; other <= d->all->n; other++) {
        if (other == id)
            continue;
        sim_link_cut(r->w, other, id, way == 0);
        sim_link_cut(r->w, id, other, way == 1);
        sim_link_block_port(r->w, other, id, way == 2 ? QUORUM_PORT : 0);
    }
    if (d->all->controllers > 2)
        await_successor(d, 10, "the leader was cut off");
    holds(d, 8, "while a node is cut off");
}

static bool successor_is_elected(void *arg)
{
    struct drill *d = arg;
    for (struct qnode *n = d->all->nodes; n < d->all->nodes + d->all->controllers; n++)
        if (n != d->leader && status_of(n)->leader_id == n->key.id) {
            d->follower = n;
            return true;
        }
    return false;
}

// The first to fetch from a new leader is the old one, whose last records nobody else has. The new one crashes at its first commit.
static void diverged_voter_fetches_first(struct drill *d)
{
    struct quorum *all = d->all;
    struct sim_world *w = all->run->w;
    if (all->controllers != 3 || all->kind == QUORUM_ARBITER)
        return;
    quorum_cut_off(d->leader, true);
    if (!sim_run(w, 30 * SEC, successor_is_elected, d))
        run_fail(all->run, "no other voter is elected after the leader was cut off");
    struct qnode *next = d->follower, *third = all->nodes;
    while (third == next || third == d->leader)
        third++;
    quorum_cut_off(d->leader, false);
    quorum_cut_off(third, true);
    sim_link_delay(w, (uint32_t)next->key.id, (uint32_t)d->leader->key.id, 50 * MS);
    sim_run(w, 3 * SEC, replaced, d);
    sim_run(w, MS, NULL, NULL);
    qnode_crash(next, true);
    qnode_crash(d->leader, true);
    qnode_start(d->leader);
    quorum_cut_off(third, false);
    sim_run(w, 8 * SEC, NULL, NULL);
    quorum_await_whole(all);
}

static void crash_all(struct quorum *all)
{
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        qnode_crash(n, true);
}

// Every controller moves, and only controller.quorum.bootstrap.servers says where.
static void all_move(struct drill *d)
{
    struct quorum *all = d->all;
    if ((all->kind == QUORUM_STATIC && !all->upgraded) || all->kind == QUORUM_ARBITER)
        return;
    crash_all(all);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        n->port++;
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        qnode_configure(n, true);
    quorum_await_whole(all);
}

static bool recovered(void *node)
{
    return !((const struct qnode *)node)->recovers;
}

// The power fails during the first attempts. What the survivor lacks never happened.
static void recover(struct qnode *survivor, int64_t end)
{
    struct quorum *all = survivor->all;
    survivor->recovers = true;
    for (uint64_t ns = MS; survivor->recovers; ns += run_below(all->run, 2000000)) {
        qnode_start(survivor);
        sim_run(all->run->w, ns, recovered, survivor);
        qnode_crash(survivor, true);
    }
    for (int64_t offset = end; offset < QUORUM_OFFSETS; offset++)
        all->digests[offset] = all->acked[offset] = 0;
    all->read_end = end;
}

// Told of the new epoch, but not of its leader, a majority of the old voters must elect nobody. Then each must stop.
static void outdated_return(struct quorum *all, struct qnode *survivor)
{
    struct run *r = all->run;
    quorum_cut_off(survivor, true);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++) {
        if (n == survivor)
            continue;
        n->voted_epoch = status_of(survivor)->epoch;
        n->voted_for = QUORUM_TEMPTER;
        qnode_start(n);
    }
    sim_run(r->w, 5 * SEC, NULL, NULL);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        if (status_of(n)->epoch != status_of(survivor)->epoch)
            run_fail(r, "node %d has held an election beside the recovered quorum", n->key.id);
    quorum_cut_off(survivor, false);
    sim_run(r->w, 8 * SEC, NULL, NULL);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        if (n != survivor && !strstr(status_of(n)->why, "recover-quorum"))
            run_fail(r, "node %d does not report that the recovery has dropped its records", n->key.id);
}

// A follower that has missed the last records is made the only voter. The others come back as they were, and then empty.
static void quorum_is_lost(struct drill *d)
{
    struct quorum *all = d->all;
    struct qnode *survivor = d->follower;
    if (all->kind == QUORUM_ARBITER)
        return;
    quorum_cut_off(survivor, true);
    holds(d, 4, "without one follower");
    int64_t end = status_of(survivor)->end;
    crash_all(all);
    quorum_cut_off(survivor, false);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        n->outdated = n != survivor;
    recover(survivor, end);
    qnode_start(survivor);
    sim_run(all->run->w, 2 * SEC, NULL, NULL);
    quorum_lose_sole_voter(survivor);
    if (!status_of(survivor)->leading || survivor->life->read_end < end)
        run_fail(all->run, "node %d does not lead with all its records after the recovery", survivor->key.id);
    outdated_return(all, survivor);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++) {
        if (n == survivor)
            continue;
        qnode_crash(n, true);
        qnode_new_disk(n);
    }
    quorum_await_whole(all);
}

static void loss_beside_stale_voter(struct drill *d)
{
    quorum_lose_beside_stale_voter(d->leader, d->follower);
}

static void loss_beside_silent_voter(struct drill *d)
{
    quorum_lose_beside_silent_voter(d->leader, d->follower);
}

static void crashes_in_repair(struct drill *d)
{
    quorum_drill_repair(d->leader);
}

static void leader_is_damaged(struct drill *d)
{
    quorum_drill_damaged_source(d->leader, d->follower, CHOICE("can-repair", run_chance(d->all->run, 2, 3)));
}

void quorum_resume_appends(struct quorum *all)
{
    all->quiet = false;
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++) {
        n->no_arbiter_until = 0;
        if (!n->life)
            continue;
        fiber_wake(n->life->worker);
        io_doorbell(NULL, reactor_io(n->life->r));
    }
}

void quorum_drill(struct quorum *all)
{
    static void (*const drills[])(struct drill *) = {leader_hangs,
                                                     follower_hangs,
                                                     disks_are_slow,
                                                     leader_is_cut_off,
                                                     all_move,
                                                     quorum_is_lost,
                                                     election_beside_hanging_disk,
                                                     election_on_slow_disks,
                                                     diverged_voter_fetches_first,
                                                     loss_beside_stale_voter,
                                                     loss_beside_silent_voter,
                                                     crashes_in_repair,
                                                     leader_is_damaged};
    struct drill d = {.all = all};
    uint32_t which = (uint32_t)(CHOICE("drill", all->run->seed / QUORUM_KINDS) % SL_ARRAY_LEN(drills));
    run_say(all->run, "drill %u", which);
    quorum_resume_appends(all);
    sim_run(all->run->w, 3 * SEC, NULL, NULL);
    find_leader(&d);
    if (all->upgrades == UPGRADE_IN_DRILL)
        quorum_drill_upgrade(d.leader, d.follower);
    else
        drills[which](&d);
}
