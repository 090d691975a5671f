// Damage to the files of a running node. It has to keep running, repair them, and then start from them with all that it had.
#include "tests/sim/quorum.h"

#include "engine/io/fiber.h"
#include "engine/raft/scrub.h"
#include "tests/sim/metadata_loss.h"
#include "tests/sim/steer.h"

#define DIR "/d/__cluster_metadata-0"

static const struct raft_status *status_of(const struct qnode *n)
{
    return raft_status(n->life->raft);
}

static bool go_on(void *life, size_t bytes)
{
    const struct qlife *l = life;
    fiber_sleep(run_below(l->node->all->run, 20) * MS);
    return true;
}

static void scrub_fiber(void *life)
{
    struct qlife *l = life;
    raft_scrub(l->raft, &(struct raft_pace){go_on, l});
    l->scrubbing = false;
}

static void begin_scrub(struct qlife *l)
{
    l->scrubbing = true;
    fiber_spawn(l->r, scrub_fiber, l, 0);
}

static bool is_repaired(void *life)
{
    const struct qlife *l = life;
    return !l->scrubbing && !raft_status(l->raft)->damaged;
}

// A second pass must find nothing.
static void scrub(struct qnode *n)
{
    for (int pass = 0; pass < 2; pass++) {
        begin_scrub(n->life);
        if (!sim_run(n->all->run->w, 60 * SEC, is_repaired, n->life))
            run_fail(n->all->run, "node %d does not repair its files", n->key.id);
        n->damaged = false;
    }
}

static void damage(struct qnode *n, const char *suffix)
{
    struct run *r = n->all->run;
    run_say(r, "node %d gets damage", n->key.id);
    n->damaged = true;
    if (!suffix && run_chance(r, 1, 10))
        metadata_loss_remove(r, n->host, "/d", "");
    else
        metadata_loss_strike(r, n->host, "/d", suffix);
}

void qnode_damage(struct qnode *n)
{
    struct run *r = n->all->run;
    if (!n->life || !n->life->raft || !status_of(n)->caught_up)
        return;
    sim_disk_freeze_drive(n->host, 0, false);
    sim_disk_slow_drive(n->host, 0, 0);
    for (uint32_t i = run_below(r, 3); i < 3; i++)
        damage(n, NULL);
    if (run_chance(r, 1, 2)) // it may have to truncate, or to serve old records
        quorum_cut_off(n, false);
    sim_run(r->w, run_below(r, 3000) * MS, NULL, NULL);
    scrub(n);
    if (run_chance(r, 1, 2))
        qnode_crash(n, true);
}

// ---- crashes --------------------------------------------------------------------------------------------------------------
static void restart_and_compare(struct qnode *n, const struct raft_status *was)
{
    struct run *r = n->all->run;
    qnode_crash(n, run_chance(r, 2, 3));
    qnode_start(n);
    sim_run(r->w, 2 * SEC, NULL, NULL);
    if (!n->life->raft || status_of(n)->end != was->end || status_of(n)->epoch < was->epoch ||
        !status_of(n)->voter)
        run_fail(r, "node %d has lost records or its vote in a repair", n->key.id);
}

static void find_part(void *found, const char *file, uint64_t size)
{
    *(bool *)found |= strstr(file, ".log.part") != NULL;
}

static bool rewrites(void *node)
{
    bool found = false;
    sim_disk_walk(((struct qnode *)node)->host, DIR, find_part, &found);
    return found;
}

void qnode_damage_and_crash(struct qnode *n)
{
    struct run *r = n->all->run;
    bool runs = status_of(n)->caught_up && run_chance(r, 1, 2);
    n->damaged = true; // also what a start does not need, and leaves
    if (!runs)
        qnode_crash(n, true);
    metadata_loss_draw(r, n->host, "/d");
    if (!runs)
        return;
    begin_scrub(n->life);
    sim_run(r->w, run_below(r, 400) * MS, rewrites, n);
    sim_run(r->w, run_below(r, 4000000u << run_below(r, 4)), NULL, NULL);
    qnode_crash(n, true);
}

// The leader is cut off with records that are not committed. Its first repairs are of damage that a start does not
// mind, and it crashes in them.
void quorum_drill_repair(struct qnode *leader)
{
    struct quorum *all = leader->all;
    struct run *r = all->run;
    leader->no_arbiter_until = UINT64_MAX;
    quorum_cut_off(leader, true);
    sim_run(r->w, 2 * SEC, NULL, NULL);
    all->quiet = true;
    sim_run(r->w, 2 * SEC, NULL, NULL);
    struct raft_status was = *status_of(leader);
    restart_and_compare(leader, &was);
    for (int i = 0; i < 12; i++) {
        leader->damaged = true;
        metadata_loss_remove(all->run, leader->host, "/d", "/partition.metadata");
        begin_scrub(leader->life);
        if (!sim_run(r->w, 10 * SEC, rewrites, leader))
            run_fail(r, "node %d does not repair its files", leader->key.id);
        sim_run(r->w, run_below(r, 4000000u << run_below(r, 4)), NULL, NULL);
        restart_and_compare(leader, &was);
    }
    damage(leader, ".log");
    damage(leader, "quorum-state");
    scrub(leader);
    restart_and_compare(leader, &was);
    all->quiet = false;
    leader->no_arbiter_until = 0;
    quorum_cut_off(leader, false);
    qnode_crash(leader, true);
    for (struct qnode *n = all->nodes; n < all->nodes + all->n; n++)
        if (n->life)
            fiber_wake(n->life->worker);
    quorum_await_whole(all);
}

// No scrubber runs: an empty node's fetch meets the damage. A leader that cannot write a snapshot has to hand over.
void quorum_drill_damaged_source(struct qnode *leader, struct qnode *follower, bool can_repair)
{
    struct quorum *all = leader->all;
    struct qnode *empty = all->n > all->controllers ? &all->nodes[all->controllers] : follower;
    int32_t epoch = status_of(leader)->epoch;
    if (!can_repair && empty == follower)
        return;
    leader->damaged = leader->life->only_repairs = true; // so that it has one snapshot
    metadata_loss_remove(all->run, leader->host, "/d", "/partition.metadata");
    scrub(leader);
    sim_run(all->run->w, 2 * SEC, NULL, NULL);
    leader->life->no_snapshots = !can_repair;
    leader->life->busy_ms = CHOICE("reader-busy-ms", run_below(all->run, 800));
    damage(leader, CHOICE("damages-log", run_chance(all->run, 1, 3)) ? ".log" : ".checkpoint");
    qnode_crash(empty, true);
    qnode_new_disk(empty);
    qnode_start(empty);
    sim_run(all->run->w, 20 * SEC, NULL, NULL);
    if (!status_of(empty)->caught_up)
        run_fail(all->run, "node %d cannot join beside a leader with damaged files", empty->key.id);
    if (can_repair && status_of(leader)->epoch != epoch)
        run_fail(all->run, "node %d has lost the lead over damage that it can repair", leader->key.id);
    leader->life->no_snapshots = false;
    scrub(leader);
    quorum_await_whole(all);
}
