// The quorum's story: two to five controllers and a broker, whose processes, disks, links and clocks go wrong. Then all heals, and
// the quorum must commit again, with every controller a voter and every node at the same end.
#include "tests/sim/quorum.h"

#include "engine/base/log.h"
#include "tests/sim/steer.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

enum { FAULTS = 40 };

__attribute__((format(printf, 2, 3))) static void set(struct config *c, const char *fmt, ...)
{
    char pair[256], err[512];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(pair, sizeof(pair), fmt, ap);
    va_end(ap);
    SL_ASSERT(!config_set_pair(c, pair, CFG_FROM_FILE, err, sizeof(err)));
}

void qnode_configure(struct qnode *n, bool bootstrap_servers)
{
    const struct quorum *all = n->all;
    uint32_t id = (uint32_t)n->key.id;
    struct run *r = all->run;
    struct config *c = config_new();
    char voters[200] = "", err[512];
    bool controller = id <= all->controllers;
    for (uint32_t i = 1; i <= all->controllers; i++) {
        char name[16] = "";
        if (!bootstrap_servers)
            snprintf(name, sizeof(name), "%u@", i);
        snprintf(voters + strlen(voters), sizeof(voters) - strlen(voters), ",%s10.0.0.%u:%u", name, i,
                 all->nodes[i - 1].port);
    }
    set(c, "node.id=%u", id);
    set(c, "process.roles=%s", controller ? "controller" : "broker");
    set(c, "controller.listener.names=CONTROLLER");
    set(c, "listeners=%s://10.0.0.%u:%d", controller ? "CONTROLLER" : "PLAINTEXT", id, n->port);
    set(c, "controller.quorum.%s=%s", bootstrap_servers ? "bootstrap.servers" : "voters", voters + 1);
    set(c, "controller.quorum.fetch.max.bytes=%d", run_chance(r, 1, 2) ? 1 : 20000);
    set(c, "controller.quorum.fetch.snapshot.max.bytes=%d", 500 << run_below(r, 4));
    set(c, "controller.quorum.retry.backoff.ms=50");
    set(c, "internal.metadata.log.segment.bytes=%d", 1024 << run_below(r, 7));
    set(c, "metadata.log.max.record.bytes.between.snapshots=%d", 1024 << run_below(r, 8));
    set(c, "metadata.max.retention.bytes=%d", 4096 << run_below(r, 5));
    if (config_finish(c, err, sizeof(err)))
        run_fail(r, "%s", err);
    n->cfg = c;
}

void qnode_new_disk(struct qnode *n)
{
    struct run *r = n->all->run;
    n->host = sim_host_create(r->w);
    sim_host_place(n->host, (uint32_t)n->key.id);
    sim_host_clock(n->host, (int64_t)run_below(r, 1200000) - 600000, (int32_t)run_below(r, 20000) - 10000);
    n->key.dir = sl_uuid_make((uint64_t)n->key.id, sl_uuid_lsb(&n->key.dir) + 1);
    n->was_voter = n->outdated = n->rejoins = false;
    n->voted_epoch = 0;
}

// ---- faults ---------------------------------------------------------------------------------------------------------------
static void heal_disk(const struct qnode *n)
{
    sim_disk_freeze_drive(n->host, 0, false);
    sim_disk_slow_drive(n->host, 0, 0);
}

static void hinder_disk(const struct qnode *n)
{
    struct run *r = n->all->run;
    uint64_t ms = run_chance(r, 1, 2) ? run_skewed(r, 50, 4000) : 0;
    run_say(r, "node %d: its disk %s", n->key.id, ms ? "is slow" : "hangs");
    sim_disk_freeze_drive(n->host, 0, !ms);
    sim_disk_slow_drive(n->host, 0, ms * MS);
}

void qnode_crash(struct qnode *n, bool power)
{
    struct run *r = n->all->run;
    run_say(r, "node %d: %s", n->key.id, power ? "power cut" : "ends");
    r->sum->power_cuts += power;
    if (power)
        sim_power_cut(n->host);
    if (!n->life)
        return;
    if (!power)
        sim_process_kill(n->life->process);
    r->sum->kills += !power && !n->life->stopping;
    r->sum->boots_broken += !n->life->raft;
    sim_detach(n->life->process);
    n->life->dead = true;
    n->life = NULL;
}

static bool stopped(void *group)
{
    return reactor_group_stopped(group);
}

static void stop(struct qnode *n)
{
    if (!n->life || !n->life->raft)
        return;
    heal_disk(n);
    n->life->stopping = true;
    reactor_group_stop(n->life->group);
    if (!sim_run(n->all->run->w, 30 * SEC, stopped, n->life->group))
        run_fail(n->all->run, "node %d does not stop", n->key.id);
    n->all->run->sum->clean_stops++;
    qnode_crash(n, false);
}

static void start_all(struct quorum *all)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (!all->nodes[i].life)
            qnode_start(&all->nodes[i]);
}

static void heal(struct quorum *all)
{
    run_say(all->run, "the links and disks heal");
    for (uint32_t a = 1; a <= all->n; a++) {
        heal_disk(&all->nodes[a - 1]);
        for (uint32_t b = 1; b <= all->n; b++) {
            sim_link_cut(all->run->w, a, b, false);
            sim_link_delay(all->run->w, a, b, 0);
        }
    }
}

void quorum_cut_off(const struct qnode *n, bool cut)
{
    for (uint32_t own = (uint32_t)n->key.id, other = 1; other <= n->all->n; other++) {
        sim_link_cut(n->all->run->w, own, other, cut && other != own);
        sim_link_cut(n->all->run->w, other, own, cut && other != own);
    }
}

// Off all others or off some, in both directions or in one.
static void cut(const struct qnode *n)
{
    struct run *r = n->all->run;
    uint32_t own = (uint32_t)n->key.id, others = run_chance(r, 1, 2) ? ~0u : run_below(r, 128),
             ways = SL_MIN(1 + run_below(r, 5), 3u);
    run_say(r, "node %u is cut off %x, ways %u", own, others, ways);
    for (uint32_t other = 1; other <= n->all->n; other++) {
        if (other == own || !(others >> other & 1))
            continue;
        sim_link_cut(r->w, own, other, ways & 1);
        sim_link_cut(r->w, other, own, ways & 2);
    }
}

// One disk or metadata log at a time, and never the only one with a record. Voters of kraft.version 0 look like their
// successors on a new disk.
static bool may_lose(const struct qnode *n, bool disk)
{
    const struct quorum *all = n->all;
    uint32_t others = 0, writes = 0;
    for (uint32_t i = 0; i < all->controllers; i++) {
        if (all->nodes[i].rejoins && &all->nodes[i] != n)
            return false;
        writes += all->nodes[i].writes;
        others += all->nodes[i].was_voter;
    }
    if (all->kind != QUORUM_ARBITER)
        return (uint32_t)n->key.id > all->controllers ||
               ((all->kind != QUORUM_STATIC || all->upgraded || !disk) && others == all->controllers);
    for (uint32_t i = 0; i < all->ruling.ruling.members_n && !writes; i++) {
        const struct raft_key *key = &all->ruling.ruling.members[i];
        if (key->id != n->key.id && sl_uuid_eq(&key->dir, &all->nodes[key->id - 1].key.dir))
            return true;
    }
    return false;
}

// A sole voter would refuse to start.
static bool ran_with_others(const struct qnode *n)
{
    char first = 0;
    return n->life && n->life->raft &&
           raft_voters(n->life->raft, (struct raft_node[RAFT_VOTERS_MAX]){0}) > 1 &&
           sim_disk_read(n->host, "/d/sluice.quorum", 0, &first, 1) == 1 && first == 'w';
}

static void lose_something(struct qnode *n)
{
    struct quorum *all = n->all;
    if (all->loses_disks && CHOICE("loses-metadata", run_chance(all->run, 1, 2)) && may_lose(n, false) &&
        ran_with_others(n)) {
        qnode_damage_and_crash(n);
        n->rejoins = true;
        qnode_start(n);
    } else if (all->loses_disks && may_lose(n, true)) {
        run_say(all->run, "node %d loses its disk", n->key.id);
        all->run->sum->quorum_wipes++;
        qnode_crash(n, true);
        qnode_new_disk(n);
        qnode_start(n);
    } else if (!all->loses_disks && all->kind == QUORUM_ARBITER) {
        quorum_arbiter_wipe(all);
    } else if (!all->loses_disks && n->life && n->life->raft) {
        qnode_remove_voter(n->life);
    }
}

static bool acted(void *arg)
{
    return ((const struct quorum *)arg)->just_acted;
}

static bool writing(void *host)
{
    return sim_disk_busy(host);
}

// Lets time pass, and picks whom the next fault hits: often the leader, often in the middle of something.
static struct qnode *victim(struct quorum *all)
{
    struct run *r = all->run;
    struct qnode *n = &all->nodes[run_below(r, all->n)];
    all->just_acted = NULL;
    if (sim_run(r->w, run_below(r, 4000) * MS, run_chance(r, 1, 2) ? acted : NULL, all)) {
        n = all->just_acted;
    } else {
        for (struct qnode *k = all->nodes; k < all->nodes + all->n; k++)
            if (k->life && k->life->raft && raft_status(k->life->raft)->leading && run_chance(r, 1, 2))
                n = k;
        sim_run(r->w, run_below(r, 500) * MS, writing, n->host);
    }
    if (all->upgrades == UPGRADE_AMID_FAULTS && !all->upgraded)
        quorum_begin_upgrade(all);
    sim_run(r->w, run_below(r, 100000u << run_below(r, 7)), NULL, NULL);
    return n;
}

static void fault(struct quorum *all)
{
    struct run *r = all->run;
    struct qnode *n = victim(all);
    uint32_t id = (uint32_t)n->key.id, dice = CHOICE("quorum-fault", run_below(r, 22));
    if (dice < 5) {
        qnode_crash(n, dice < 3);
    } else if (dice < 6) {
        for (uint32_t i = 0; i < all->n; i++)
            qnode_crash(&all->nodes[i], true);
    } else if (dice < 7) {
        stop(n);
    } else if (dice < 11) {
        cut(n);
    } else if (dice < 12 && n->life) {
        run_say(r, "node %u pauses", id);
        sim_process_pause(n->life->process, run_skewed(r, 500, 20000) * MS);
    } else if (dice < 13) {
        sim_link_reset(r->w, id, 1 + run_below(r, all->n));
        sim_link_delay(r->w, id, 1 + run_below(r, all->n), run_below(r, 1500) * MS);
    } else if (dice < 14) {
        n->no_arbiter_until = sim_now_ns(r->w) + run_below(r, 10000) * MS;
    } else if (dice < 16) {
        lose_something(n);
    } else if (dice < 18) {
        hinder_disk(n);
    } else {
        heal(all);
    }
    if (CHOICE("quorum-damage", run_chance(r, 1, 10)))
        qnode_damage(victim(all));
    if (run_chance(r, 1, 2))
        start_all(all);
}

// ---- the end --------------------------------------------------------------------------------------------------------------
static bool acknowledges(void *arg)
{
    return ((const struct quorum *)arg)->acked_end > 0;
}

static bool whole(void *arg)
{
    const struct quorum *all = arg;
    for (uint32_t i = 0; i < all->n; i++) {
        const struct qlife *l = all->nodes[i].life;
        if (all->nodes[i].outdated)
            continue;
        if (!l->raft || l->read_end < SL_MAX(all->read_end, all->acked_end) ||
            l->read_end != raft_status(l->raft)->end || !raft_status(l->raft)->caught_up ||
            raft_status(l->raft)->voter != (i < all->controllers))
            return false;
    }
    return true;
}

void quorum_await_whole(struct quorum *all)
{
    struct run *r = all->run;
    start_all(all);
    all->acked_end = 0;
    if (!sim_run(r->w, 60 * SEC, acknowledges, all))
        run_fail(r, "nothing is committed a minute after the last fault");
    all->quiet = true;
    if (!sim_run(r->w, 40 * SEC, whole, all)) {
        for (uint32_t i = 0; i < all->n && !all->loses_disks && all->kind != QUORUM_ARBITER; i++)
            stop(&all->nodes[i]); // those that were removed join at their next start
        start_all(all);
        if (!sim_run(r->w, 20 * SEC, whole, all))
            run_fail(r, "not all nodes are at the end of the log and in their roles");
    }
    quorum_check_upgrade(all);
}

// Empty voters must wait for the last one, which may be the one that has the cluster's records.
static void form(struct quorum *all)
{
    for (uint32_t i = 0; i + 1 < all->controllers; i++)
        qnode_start(&all->nodes[i]);
    if (sim_run(all->run->w, 2 * SEC, acted, all))
        run_fail(all->run, "a cluster forms without one of its voters");
}

static void on_fail(void *run, const char *what)
{
    run_fail(run, "%s", what);
}

static void say(void *arg, enum sl_log_level level, const char *line, size_t len)
{
    const struct quorum *all = arg;
    for (uint32_t i = 0; i < all->n; i++)
        if (all->nodes[i].life && all->nodes[i].life->r == reactor_current())
            run_say(all->run, "  [%u] %.*s", i + 1, (int)len - 1, line);
}

void story_quorum(struct run *r)
{
    static struct quorum all;
    struct sim_config c;
    sim_config_default(&c, run_salted_seed(r));
    c.verbose = r->trace;
    c.on_fail = on_fail;
    c.on_fail_arg = r;
    c.let_sleep = true;
    c.recv_buffers = 1;
    c.sock_buffer = 8192;
    c.faults.unreadable = 0;
    c.faults.garbage_unsynced = 300000;
    c.faults.short_send = c.faults.short_recv = 20000;
    r->w = sim_world_create(&c);
    SL_ASSERT(r->w);
    r->rng = sim_rand(r->w);
    r->host = sim_host_create(r->w);
    all.run = r;
    all.kind = (enum quorum_kind)(CHOICE("quorum-kind", r->seed % QUORUM_KINDS));
    all.controllers = (all.kind == QUORUM_ARBITER ? 2 : 3) +
                      (CHOICE("extra-nodes", run_chance(r, 1, 2) ? 0 : 1 + run_below(r, 2)));
    all.n = all.controllers + (all.kind != QUORUM_ARBITER);
    all.loses_disks = CHOICE("loses-disks", run_chance(r, 1, 2));
    if (all.kind == QUORUM_STATIC)
        all.upgrades = (enum quorum_upgrade)CHOICE("upgrades", run_below(r, UPGRADE_KINDS));
    sl_log_set_sink(say, &all);
    run_say(r, "kind %d, %u controllers", all.kind, all.controllers);
    for (uint32_t i = 0; i < all.n; i++)
        all.nodes[i] = (struct qnode){.all = &all, .key.id = (int32_t)i + 1, .port = QUORUM_PORT};
    for (uint32_t i = 0; i < all.n; i++) {
        qnode_configure(&all.nodes[i], false);
        qnode_new_disk(&all.nodes[i]);
    }
    if (all.kind == QUORUM_FORMED)
        form(&all);
    start_all(&all);
    for (int i = 0; i < CHOICE("troubles", FAULTS); i++)
        fault(&all);
    r->calm = true;
    heal(&all);
    sim_run(r->w, 2 * SEC, NULL, NULL); // a request to remove a voter may still wait
    quorum_await_whole(&all);
    quorum_drill(&all);
    r->sum->events = sim_world_stats(r->w)->events;
    r->sum->garbage_sectors = sim_world_stats(r->w)->garbage_sectors;
    r->sum->virtual_ns = sim_now_ns(r->w);
    r->sum->hash = sim_trace_hash(r->w);
}
