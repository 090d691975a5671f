// A static quorum raises kraft.version while its voters crash, or its operator changes the settings too early.
#include "tests/sim/quorum.h"

#include "engine/io/fiber.h"
#include "tests/sim/steer.h"

enum step { REPORTING, WRITING, ON_LEADER, ON_FOLLOWER, COMMITTED, STEPS };

static const struct raft_status *status_of(const struct qnode *n)
{
    return n->life && n->life->raft ? raft_status(n->life->raft) : NULL;
}

static void upgrade(void *life)
{
    struct qlife *l = life;
    int32_t unable = -1;
    l->upgrade_result = raft_upgrade(l->raft, raft_status(l->raft)->epoch, false, &unable);
    run_say(l->node->all->run, "node %d: the upgrade ends with %d", l->node->key.id, l->upgrade_result);
    l->node->all->upgraded |= !l->upgrade_result;
}

static void begin_upgrade(struct qnode *n)
{
    run_say(n->all->run, "node %d is asked to raise kraft.version", n->key.id);
    n->life->upgrade_result = 1;
    fiber_spawn(n->life->r, upgrade, n->life, 256 << 10);
    io_doorbell(NULL, reactor_io(n->life->r));
}

static struct qnode *leader_of(struct quorum *all)
{
    for (struct qnode *n = all->nodes; n < all->nodes + all->controllers; n++)
        if (status_of(n) && status_of(n)->leading)
            return n;
    return NULL;
}

static bool has_leader(void *all)
{
    return leader_of(all);
}

static struct qnode *await_leader(struct quorum *all, const char *when)
{
    if (!sim_run(all->run->w, 30 * SEC, has_leader, all))
        run_fail(all->run, "a majority of the voters elects no leader %s", when);
    return leader_of(all);
}

void quorum_begin_upgrade(struct quorum *all)
{
    if (leader_of(all) && !leader_of(all)->life->stopping)
        begin_upgrade(leader_of(all));
}

void quorum_check_upgrade(const struct quorum *all)
{
    for (const struct qnode *n = all->nodes; n < all->nodes + all->n && all->upgraded; n++)
        if (!n->outdated && !status_of(n)->kraft_version)
            run_fail(all->run, "node %d has kraft.version 0 after an upgrade that succeeded", n->key.id);
}

// ---- drills ---------------------------------------------------------------------------------------------------------------
static bool has_ended(void *life)
{
    return ((const struct qlife *)life)->upgrade_result <= 0;
}

static bool has_batch(void *node)
{
    return status_of(node)->kraft_version;
}

static bool is_writing(void *host)
{
    return sim_disk_busy(host);
}

// Afterwards the voters can change: a new disk takes the place of an old one.
static void finish(struct quorum *all)
{
    struct run *r = all->run;
    quorum_await_whole(all);
    sim_run(r->w, 2 * SEC, NULL, NULL);
    struct qnode *n = await_leader(all, "before the last attempt");
    begin_upgrade(n);
    if (!sim_run(r->w, 10 * SEC, has_ended, n->life) || n->life->upgrade_result)
        run_fail(r, "a whole quorum cannot raise kraft.version");
    quorum_resume_appends(all);
    quorum_await_whole(all);
    n = &all->nodes[run_below(r, all->controllers)];
    qnode_crash(n, true);
    qnode_new_disk(n);
    quorum_resume_appends(all);
    quorum_await_whole(all);
}

static void crash_at_step(struct quorum *all, struct qnode *leader, struct qnode *follower)
{
    struct run *r = all->run;
    enum step step = (enum step)CHOICE("upgrade-step", run_below(r, STEPS));
    uint32_t victim = (uint32_t)CHOICE("upgrade-victim", run_below(r, all->controllers + 1)); // 0: all
    run_say(r, "the upgrade is interrupted at step %d", step);
    if (step == REPORTING) {
        qnode_crash(leader, false);
        qnode_start(leader);
        leader = await_leader(all, "after the leader's restart");
        sim_run(r->w, run_below(r, 3000000), NULL, NULL);
    }
    begin_upgrade(leader);
    if (step == WRITING)
        sim_run(r->w, SEC, is_writing, leader->host);
    else if (step == ON_LEADER || step == ON_FOLLOWER)
        sim_run(r->w, SEC, has_batch, step == ON_LEADER ? leader : follower);
    else if (step == COMMITTED)
        sim_run(r->w, SEC, has_ended, leader->life);
    bool power = run_chance(r, 1, 2);
    for (struct qnode *n = all->nodes; n < all->nodes + all->controllers; n++)
        if (!victim || n->key.id == (int32_t)victim)
            qnode_crash(n, power);
    sim_run(r->w, run_below(r, 6000) * MS, NULL, NULL);
}

// Only the old leader has the batch. After its restart, a candidate without the batch needs its vote.
static void lose_batch(struct quorum *all, struct qnode *old)
{
    struct run *r = all->run;
    quorum_cut_off(old, true);
    begin_upgrade(old);
    sim_run(r->w, 10 * SEC, has_ended, old->life);
    if (!has_batch(old) || all->upgraded)
        run_fail(r, "a leader that is cut off does not append the upgrade, or reports its success");
    for (int starts = 0; starts < 2; starts++) { // the first one rewrites quorum-state
        qnode_crash(old, true);
        qnode_start(old);
        sim_run(r->w, SEC, NULL, NULL);
    }
    qnode_crash(await_leader(all, "without the old one"), false);
    for (uint32_t i = 0, down = 1; down < (all->controllers - 1) / 2; i++)
        if (&all->nodes[i] != old && all->nodes[i].life) {
            qnode_crash(&all->nodes[i], false);
            down++;
        }
    quorum_cut_off(old, false);
    (void)await_leader(all, "if one of them has an upgrade that was not committed");
}

// Reports to an earlier leader, or in an earlier epoch, do not count.
static void ask_without_voter(struct quorum *all, struct qnode *leader, struct qnode *follower)
{
    qnode_crash(follower, false);
    qnode_crash(leader, false);
    qnode_start(leader);
    (void)await_leader(all, "without one follower");
    sim_run(all->run->w, 3 * SEC, NULL, NULL);
    leader = await_leader(all, "without one follower");
    begin_upgrade(leader);
    sim_run(all->run->w, 5 * SEC, has_ended, leader->life);
    if (leader->life->upgrade_result != -EPROTONOSUPPORT || has_batch(leader))
        run_fail(all->run, "kraft.version is raised although voter %d has not reported", follower->key.id);
}

// controller.quorum.bootstrap.servers replaces the voters on one node after the other, and that is undone.
static void undo_settings(struct quorum *all)
{
    for (struct qnode *n = all->nodes; n < all->nodes + all->controllers; n++) {
        qnode_crash(n, false);
        qnode_configure(n, true);
        qnode_start(n);
        sim_run(all->run->w, 3 * SEC, NULL, NULL);
    }
    for (struct qnode *n = all->nodes; n < all->nodes + all->controllers; n++) {
        qnode_crash(n, false);
        qnode_configure(n, false);
    }
}

void quorum_drill_upgrade(struct qnode *leader, struct qnode *follower)
{
    struct quorum *all = leader->all;
    uint32_t which = (uint32_t)CHOICE("upgrade-drill", run_below(all->run, 6));
    if (which == 0)
        lose_batch(all, leader);
    else if (which == 1)
        ask_without_voter(all, leader, follower);
    else if (which == 2)
        undo_settings(all);
    else
        crash_at_step(all, leader, follower);
    finish(all);
}
