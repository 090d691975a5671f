// What happens to a simulated cluster; see cluster.h.
//
//   its origin - troubles, one upon the other - calm: every replica comes back in sync, every partition takes writes -
//   perhaps a lasting fault of one node, an outlier, a lost disk, or all lose power - calm - the clients go - all stop -
//   the files are read
#include "tests/sim/cluster/cluster.h"

#include <stdlib.h>

#include "engine/base/canary.h"
#include "proto/gen/keys.h"
#include "tests/sim/compactions.h"
#include "tests/sim/mirror/mirroring.h"
#include "tests/sim/progress/drawn.h"
#include "tests/sim/registry/registries.h"
#include "tests/sim/sharers.h"
#include "tests/sim/shortages.h"
#include "tests/sim/steer.h"
#include "tests/sim/wrong_clocks.h"

static const uint64_t TEND_NS = 40 * MS, PATIENCE_NS = 45 * SEC;
static const uint64_t SHORTAGE_NS = 4 * SEC; // several sessions; a few in a row outlast a start or a stop

bool cluster_has(const struct cluster *c, uint32_t part)
{
    return !(c->r->without & part);
}

bool cluster_has_rush(uint64_t seed)
{
    return CHOICE("rush", seed % 64 == 1);
}

// In one of so many seeds, or as --with and --without say.
static bool sometimes(struct cluster *c, uint32_t part, uint32_t one_in)
{
    return (run_chance(c->r, 1, one_in) && !(c->r->without & part)) || c->r->with & part;
}

static bool checked(void *arg)
{
    struct cluster *c = arg;
    if (c->muted && !sim_hold_pending(c->r->w)) {
        c->holds++;
        sim_hold_request(c->r->w, (uint32_t)c->muted, SIM_PLACES, KEY_ALTER_PARTITION);
    }
    inside_check(c);
    return false;
}

void cluster_pass(struct cluster *c, uint64_t ns)
{
    for (uint64_t step; ns; ns -= step) {
        step = SL_MIN(ns, TEND_NS);
        cluster_each_node(m, c)
        {
            if (m->state == MACHINE_DOWN && m->due > sim_now_ns(c->r->w))
                step = SL_MIN(step, m->due - sim_now_ns(c->r->w));
        }
        sim_run(c->r->w, step, checked, c);
        cluster_each_node(m, c)
        {
            machine_tend(c, m, !c->closing);
            if (m->state == MACHINE_UP)
                wrong_clocks_check(c->r, m->b, m->id);
        }
        mirroring_tend(c->mirroring);
        registries_tend(c->registries);
        cluster_each_part(h, c)
        {
            h->deleted = SL_MAX(h->deleted, tiering_log_start(c->r->tiering, h->topic, h->partition));
        }
    }
}

void cluster_await(struct cluster *c, bool (*done)(struct cluster *c), const char *what)
{
    for (uint64_t until = sim_now_ns(c->r->w) + PATIENCE_NS; !done(c); cluster_pass(c, TEND_NS))
        if (sim_now_ns(c->r->w) > until) {
            cluster_each_node(m, c)
            {
                machine_say_state(c, m);
            }
            run_fail(c->r, "waited in vain until %s %s", what, tiering_awaited(c->r->tiering));
        }
}

// ---- troubles ---------------------------------------------------------------------------------------------------------------
struct machine *cluster_victim(struct cluster *c)
{
    uint32_t who = run_below(c->r, 6);
    int32_t id = who < 3    ? c->parts[run_below(c->r, SL_ARRAY_LEN(c->parts))].leader
                 : who == 3 ? c->controller
                            : 0;
    return &c->nodes[id > 0 ? (uint32_t)id - 1 : run_below(c->r, c->n)];
}

uint64_t cluster_a_while(struct cluster *c)
{
    return MS * run_below(c->r, run_chance(c->r, 1, 2) ? 100 : SL_MIN(2 * c->session_ms, 2000u)) +
           run_below(c->r, MS);
}

void cluster_heal(struct cluster *c)
{
    run_say(c->r, "the network heals");
    cluster_each_node(m, c)
    {
        disks_repair(c, m);
        shortages_end(m->host);
        m->without_zookeeper = false;
    }
    for (uint32_t a = 1; a <= c->n; a++)
        for (uint32_t b = 1; b <= c->n; b++) {
            sim_link_cut(c->r->w, a, b, false);
            sim_link_block_port(c->r->w, a, b, 0);
            sim_link_delay(c->r->w, a, b, 0);
        }
}

void cluster_cut(struct cluster *c, uint32_t a, uint32_t b, bool both)
{
    if (a == b)
        return;
    run_say(c->r, "nothing gets from node %u to node %u%s", a, b, both ? ", or back" : "");
    sim_link_cut(c->r->w, a, b, true);
    if (both)
        sim_link_cut(c->r->w, b, a, true);
}

uint16_t cluster_any_port(struct cluster *c)
{
    return cluster_has_zookeeper(c) || run_chance(c->r, 1, 2) ? CLUSTER_PORT : CLUSTER_CONTROLLER_PORT;
}

void cluster_block_port(struct cluster *c, uint32_t from, uint32_t to, uint16_t port)
{
    if (from == to)
        return;
    run_say(c->r, "node %u does not reach port %u of node %u", from, port, to);
    sim_link_block_port(c->r->w, from, to, port);
}

// Cuts that leave a node half connected: one direction of all its links, one port, or its way to ZooKeeper.
static void partial_cut(struct cluster *c)
{
    struct machine *m = cluster_victim(c);
    uint32_t id = (uint32_t)m->id, what = run_below(c->r, cluster_has_zookeeper(c) ? 4 : 3);
    uint16_t port = cluster_any_port(c);
    bool inbound = run_chance(c->r, 1, 2), all = run_chance(c->r, 2, 3);
    if (what == 3) {
        run_say(c->r, "node %u does not reach ZooKeeper", id);
        m->without_zookeeper = true;
    }
    for (uint32_t other = 1; what < 3 && other <= c->n; other++) {
        uint32_t from = inbound ? other : id, to = inbound ? id : other;
        if (what == 0)
            cluster_cut(c, from, to, false);
        else if (all || run_chance(c->r, 1, 2))
            cluster_block_port(c, from, to, port);
    }
}

static void release_requests(struct cluster *c)
{
    if (c->holds)
        run_say(c->r, "held requests arrive");
    c->r->sum->requests_held += c->holds - sim_hold_pending(c->r->w);
    c->holds = 0;
    c->muted = 0;
    sim_release_requests(c->r->w);
}

static void mute(struct cluster *c, int32_t id)
{
    run_say(c->r, "no AlterPartition of node %d reaches the controller", id);
    c->muted = id;
}

// A request stays held over several troubles, and over the healing of links.
static void hold_request(struct cluster *c)
{
    static const int16_t KEYS[] = {KEY_ALTER_PARTITION, KEY_ALTER_PARTITION, KEY_BROKER_HEARTBEAT,
                                   KEY_PRODUCE};
    int16_t key = KEYS[run_below(c->r, SL_ARRAY_LEN(KEYS))];
    if (cluster_is_backdrop(c->r) && run_chance(c->r, 1, 2))
        key = KEY_APPEND_AT;
    if (c->holds && run_chance(c->r, 1, 2)) {
        release_requests(c);
        return;
    }
    if (run_chance(c->r, 1, 4)) {
        mute(c, cluster_victim(c)->id);
        return;
    }
    run_say(c->r, "the next request of API %d is held", key);
    c->holds += !sim_hold_pending(c->r->w);
    sim_hold_request(c->r->w, SIM_PLACES, SIM_PLACES, key);
}

static void network_trouble(struct cluster *c)
{
    struct run *r = c->r;
    uint32_t a = (uint32_t)cluster_victim(c)->id, b = (a + run_below(r, c->n - 1)) % c->n + 1,
             what = run_below(r, 8);
    if (what < 2) {
        cluster_heal(c);
        for (b = 1; b <= c->n; b++)
            cluster_cut(c, a, b, true);
    } else if (what < 5) {
        cluster_cut(c, a, b, what > 2);
    } else if (what < 7) {
        run_say(r, "the link from node %u to node %u is slow", b, a);
        sim_link_delay(r->w, b, a, run_below(r, 150) * MS);
    } else {
        run_say(r, "connections of nodes %u and %u break", a, b);
        sim_link_reset(r->w, a, b);
    }
}

static void power_cut(struct cluster *c, bool all)
{
    cluster_each_node(m, c)
    {
        if (all || run_chance(c->r, 1, 2))
            machine_crash(c, m, true, cluster_a_while(c));
    }
}

static void correct_clocks(struct cluster *c)
{
    cluster_each_node(m, c)
    {
        wrong_clocks_set(c->r, m->host, m->id, 0);
    }
}

// One at a time. It stays wrong during the next troubles.
static void clock_trouble(struct cluster *c)
{
    struct machine *m = cluster_victim(c);
    correct_clocks(c);
    if (m->state == MACHINE_UP && broker_serving(m->b))
        wrong_clocks_draw(c->r, m->host, m->id);
}

static void trouble(struct cluster *c)
{
    struct run *r = c->r;
    struct machine *m = cluster_victim(c);
    uint32_t what = run_below(r, c->bad_disks ? 36 : 27);
    if (run_chance(r, 1, 12))
        origin_upgrade(c);
    if (wrong_clocks_on(r) && run_chance(r, 1, 3))
        clock_trouble(c);
    if (c->erring && run_chance(r, 1, 4)) // mistakes happen at starts
        what = run_below(r, 8);
    if (shortages_on(r) && run_chance(r, 1, 2)) {
        uint64_t ns = shortages_strike(r, m->host, 1, SHORTAGE_NS);
        shortage_spell_add(r, &m->shortage, ns);
        cluster_pass(c, ns / (1 + run_below(r, 2)));
    } else if (what >= 27) {
        disks_trouble(c, m);
    } else if (what == 26 && c->caches && run_chance(r, 1, 2)) {
        disks_hang(c, m, disks_choose(c, m));
    } else if (what == 26) {
        disks_freeze(c, m, disks_choose(c, m), true);
    } else if (what == 25) {
        disks_slow(c, m, disks_choose(c, m), run_skewed(r, 1, 300) * MS);
    } else if (what >= 23) {
        partial_cut(c);
    } else if (what >= 21 && cluster_has(c, WITHOUT_HELD_REQUESTS)) {
        hold_request(c);
    } else if (what == 20) {
        outage_of_all(c);
    } else if (what < 5) {
        machine_crash(c, m, what < 2, cluster_a_while(c));
    } else if (what < 6) {
        power_cut(c, run_chance(r, 1, 2));
    } else if (what < 8) {
        machine_stop(c, m);
    } else if (what < 10 && m->state != MACHINE_DOWN) {
        run_say(r, "node %d sleeps", m->id);
        sim_process_pause(m->p, cluster_a_while(c));
    } else if (what < 16) {
        network_trouble(c);
    } else {
        cluster_heal(c);
    }
}

static void blackout(struct cluster *c)
{
    power_cut(c, true);
}

// The clients know the times beforehand.
static void troubles(struct cluster *c, uint32_t n, void (*happen)(struct cluster *c))
{
    uint64_t at = sim_now_ns(c->r->w);
    for (uint32_t i = 0; i < n; i++)
        c->troubles_at[i] = at += cluster_a_while(c) + 1;
    c->troubles_at[n] = 0;
    for (uint32_t i = 0; i < n; i++) {
        cluster_pass(c, c->troubles_at[i] - SL_MIN(c->troubles_at[i], sim_now_ns(c->r->w)));
        happen(c);
    }
}

// ---- calm -------------------------------------------------------------------------------------------------------------------
static bool created(struct cluster *c)
{
    return c->created;
}

static bool whole(struct cluster *c)
{
    cluster_each_node(m, c)
    {
        if (m->state != MACHINE_UP || !broker_serving(m->b) || mistakes_pending(m))
            return false;
        const struct meta_image *img = meta_image_get(reactor_group_get(broker_group(m->b), 0));
        for (uint32_t t = 0; t < img->topics_n; t++)
            for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++)
                if (img->topics[t]->partitions[i].isr_n <
                    SL_MAX(img->topics[t]->partitions[i].replicas_n, 2u))
                    return false;
    }
    cluster_each_part(h, c)
    {
        if (h->acks < CLUSTER_CALM_ACKS)
            return false;
    }
    return true;
}

void cluster_calm(struct cluster *c)
{
    correct_clocks(c);
    release_requests(c);
    cluster_heal(c);
    cluster_each_part(h, c)
    {
        h->acks = 0;
    }
    c->calms++;
    cluster_await(c, whole, "all replicas are in sync and take writes");
}

static bool whole_with_voters(struct cluster *c)
{
    return whole(c) && !c->awaits_voters &&
           (!cluster_has_zookeeper(c) || zookeeper_members(c) == (2u << c->n) - 2);
}

void cluster_calm_with_voters(struct cluster *c)
{
    cluster_calm(c);
    c->awaits_voters = true;
    cluster_await(c, whole_with_voters, "every controller votes");
}

// The leader's end is ahead of every fetch.
static void rush(struct cluster *c)
{
    const struct history *h = c->parts;
    c->hushed = true;
    cluster_await(c, created, "the cluster has formed");
    cluster_calm(c);
    for (uint32_t to = 1; to <= c->n; to++)
        sim_link_delay(c->r->w, (uint32_t)h->leader, to, 20 * MS);
    clients_rush(c);
    for (uint64_t ns = 0; ns < 2ull * c->lag_ms * MS; ns += TEND_NS) {
        cluster_pass(c, TEND_NS);
        if (h->isr != h->replicas)
            HISTORY_FAIL(h, "only %#x are in sync, though all are well", h->isr);
    }
    c->rush = c->hushed = false;
    cluster_heal(c);
}

static void troubles_beside_outlier(struct cluster *c)
{
    outage_raise_min_isr(c);
    outlier_begin(c);
    if (run_chance(c->r, 2, 3))
        machine_crash(c, cluster_victim(c), run_chance(c->r, 1, 2), cluster_a_while(c));
    troubles(c, run_below(c->r, 3), trouble);
    cluster_pass(c, cluster_a_while(c));
    cluster_calm(c);
}

static bool planned_work_is_done(struct cluster *c)
{
    const struct meta_image *img = cluster_image(c);
    for (uint32_t t = 0; img && t < img->topics_n; t++)
        for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++) {
            const struct meta_partition *p = &img->topics[t]->partitions[i];
            if (p->hand_over || p->adding_n || p->removing_n)
                return false;
        }
    return img != NULL;
}

// A follower that has just left the ISR cannot return without its leader.
static bool is_relieved(struct cluster *c)
{
    return c->parts->leader != c->muted || c->parts->isr != c->parts->replicas;
}

static void relieve_muted_leader(struct cluster *c)
{
    mute(c, c->parts->leader);
    c->relieves = true;
    cluster_await(c, is_relieved, "a leader that does not reach the controller is replaced");
    c->relieves = false;
    cluster_calm(c);
}

static bool deserted(struct cluster *c)
{
    return !c->clients;
}

static bool level(struct cluster *c)
{
    return whole(c) && inside_level(c);
}

bool cluster_is_down(struct cluster *c)
{
    cluster_each_node(m, c)
    {
        if (m->state != MACHINE_DOWN)
            return false;
    }
    return true;
}

static bool is_expendable(const char *topic)
{
    return strcmp(topic, "t0") != 0;
}

static bool is_probed(struct cluster *c)
{
    return tiering_probed(c->r->tiering);
}

static bool is_compacted(struct cluster *c)
{
    cluster_each_node(m, c)
    {
        if (m->state == MACHINE_UP && !compactions_are_finished(m->metrics, m->reactors))
            return false;
    }
    return true;
}

static bool store_rests(struct cluster *c)
{
    return tiering_finished(c->r->tiering);
}

static void freeze_store(struct cluster *c)
{
    tiering_calm(c->r->tiering);
    cluster_calm(c);
    tiering_freeze(c->r->tiering, true);
    cluster_await(c, is_probed, "fetches end, with a frozen store");
    cluster_calm(c);
    tiering_freeze(c->r->tiering, false);
}

static bool sharers_are_done(struct cluster *c)
{
    return sharers_verified(c->r->sharers);
}

static void end(struct cluster *c)
{
    struct sim_faults *f = sim_world_faults(c->r->w);
    f->stall = f->reset = 0;
    sl_canary_detach = SL_MIN(sl_canary_detach, (enum sl_detach)SL_DETACH_AT_ONCE);
    c->hushed = true;
    c->restless = false; // on slow disks followers could not keep up
    if (run_chance(c->r, 1, 2))
        origin_upgrade(c);
    if (c->fault)
        tiering_calm(c->r->tiering);
    c->erring = false;
    cluster_calm(c);
    c->robbed = NULL;
    c->elects_unclean = c->two_disks = false;
    cluster_await(c, planned_work_is_done, "every move and election has finished");
    if (c->fault)
        progress_check(c);
    else if (CHOICE("relief", run_chance(c->r, 1, 16)) && cluster_has(c, WITHOUT_HELD_REQUESTS) &&
             c->parts->leader > 0 && !cluster_is_backdrop(c->r) && !c->r->tiering)
        relieve_muted_leader(c);
    if (sometimes(c, c->r->with & WITHOUT_WIPES, 3) && !c->default_timeouts)
        outage_lose_disk(c);
    else if (c->has_outlier)
        troubles_beside_outlier(c);
    if (cluster_has(c, WITHOUT_WIPES) && !c->default_timeouts)
        outage_lose_metadata(c);
    if (run_chance(c->r, 1, 3) && !c->default_timeouts) {
        troubles(c, 1, blackout);
        cluster_calm(c);
    }
    if (c->r->tiering && run_chance(c->r, 1, 4))
        freeze_store(c);
    tiering_calm(c->r->tiering);
    mirroring_finish(c->mirroring);
    registries_finish(c->registries);
    if (c->r->sharers) {
        sharers_verify(c->r->sharers);
        cluster_await(c, sharers_are_done, "the share groups have done their work");
    }
    run_say(c->r, "the clients go");
    c->ending = true;
    drawn_idlers_stop(c->r);
    cluster_await(c, deserted, "the clients are through");
    cluster_await(c, is_compacted, "every compaction has finished");
    cluster_await(c, level, "the replicas are level and no transaction is open");
    if (c->r->tiering) {
        tiering_finish(c->r->tiering);
        cluster_await(c, store_rests, "the remote store is at rest:");
    }
    c->closing = true;
    bool apart =
        run_chance(c->r, 7, 8); // else they ask each other for a controller all the while, which is dear
    cluster_each_node(m, c)
    {
        for (uint32_t to = 1; apart && to <= c->n; to++)
            sim_link_cut(c->r->w, (uint32_t)m->id, to, true);
        machine_stop(c, m);
    }
    cluster_await(c, cluster_is_down, "all have stopped");
    tiering_mend(c->r->tiering);
    history_check_files(c);
    if (!c->mirroring) // its oracle knows nothing of mirror topics
        tiering_restore(c->r->tiering);
}

static void choose_settings(struct cluster *c)
{
    struct run *r = c->r;
    c->n = CLUSTER_VOTERS + CHOICE("extra-nodes", run_below(r, CLUSTER_NODES - CLUSTER_VOTERS + 1));
    if (r->tiered && run_chance(r, 3, 4))
        c->n = CLUSTER_VOTERS;
    c->session_ms = 500u << run_below(r, 2);
    c->lag_ms = cluster_has_rush(r->seed) ? 400 : 200u << run_below(r, 4);
    c->pause_us = (r->k.reuses_often && !r->tiered ? 12000u : 50000u) << run_below(r, 3);
    c->min_isr = CHOICE("min-isr", 1u + run_chance(r, 1, 3));
    c->restless = run_chance(r, 1, 32) && !r->tiered;
    c->remakes = run_chance(r, 1, 5) && cluster_has(c, WITHOUT_DELETES);
    c->compacts = run_chance(r, 1, 4);
    c->bad_disks = run_chance(r, 1, 4) || r->with & WITHOUT_TIGHT_DISK;
    c->bad_disks &= !(r->without & WITHOUT_TIGHT_DISK) && !shortages_on(r);
    c->racks = run_chance(r, 1, 4);
    c->default_timeouts = sometimes(c, WITHOUT_DEFAULT_TIMEOUTS, 40) && !cluster_has_rush(r->seed) &&
                          !r->tiered && !cluster_is_backdrop(r);
    if (c->default_timeouts) {
        c->session_ms = 9000;
        c->lag_ms = 30000;
        c->pause_us = 400000;
        c->restless = false;
    }
    if (sometimes(c, r->with & WITHOUT_PROGRESS,
                  c->default_timeouts ? 1
                  : r->tiered         ? 16
                                      : 4) &&
        !cluster_has_rush(r->seed))
        progress_choose(c);
    c->has_outlier = CHOICE("outlier", run_chance(r, 1, 3)) && !c->fault && !c->default_timeouts &&
                     !cluster_has_rush(r->seed) && !cluster_is_backdrop(r) && CHOICE("troubles", 1);
    if (c->has_outlier) // else the lag limit would come first
        c->lag_ms = 1600;
    c->errs = sometimes(c, WITHOUT_MISTAKES, 3) && !c->default_timeouts;
    c->caches = sometimes(c, WITHOUT_CACHING, 2) && !r->tiered && !cluster_has_rush(r->seed);
    r->k.kills_only |= c->caches && r->seed / 4 % 3 == 0;
    sl_canary_old_controller = (c->errs || c->caches) && !c->fault && run_chance(r, 1, 4);
    origin_choose(c);
}

static const struct meta_image *image_of(void *cluster)
{
    return cluster_image(cluster);
}

void story_cluster(struct run *r)
{
    struct cluster *c = calloc(1, sizeof(*c));
    struct sim_faults *f = sim_world_faults(r->w);
    SL_ASSERT(c);
    c->r = r;
    choose_settings(c);
    cluster_each_node(m, c)
    {
        m->id = (int32_t)(m - c->nodes) + 1;
        m->second_drive = (c->bad_disks || c->errs) && run_chance(r, 1, 2);
        m->metadata_drive = CHOICE("metadata-drive", run_chance(r, 1, 4));
        machine_new_disk(c, m);
    }
    cluster_each_part(h, c)
    {
        int32_t k = (int32_t)(h - c->parts);
        *h = (struct history){.c = c,
                              .topic = {'t', (char)('0' + k / CLUSTER_PARTS)},
                              .partition = k % CLUSTER_PARTS,
                              .retained = INT64_MAX,
                              .unclean = k >= CLUSTER_PARTS && r->seed % (r->tiered ? 2 : 5) == 0};
        h->cache.toggled = h->partition ? h[-1].cache.toggled : c->caches && run_chance(r, 2, 3);
    }
    f->unreadable = 0; // such sectors need an operator
    if (r->verbose)
        machines_say_logs(c);
    if (r->tiered)
        r->tiering = tiering_create(r, 4 * CLUSTER_TIERED_VALUE, true);
    tiering_start(r->tiering, is_expendable);
    origin_begin(c);
    struct crowd_target target = {.arg = c, .image = image_of, .port = CLUSTER_PORT};
    drawn_idlers_start(r, &target);
    if (r->mirror)
        c->mirroring = mirroring_start(c);
    else if (r->registry)
        c->registries = registries_start(c);
    else if (r->shares)
        r->sharers = sharers_start(r, &target);
    else if (cluster_has_rush(r->seed) && !r->tiered)
        rush(c);
    if (r->k.faults) {
        f->short_read = f->short_write = f->short_send = f->short_recv = 30000;
        f->stall = 500;
        f->reset = 200;
    }
    if (run_chance(r, 9, 10))
        cluster_await(c, created, "the cluster has formed");
    if (!c->default_timeouts) { // with those it would take minutes: such a story is for the progress oracle
        c->erring = c->errs;
        if (sl_canary_detach)
            sl_canary_detach = SL_DETACH_AND_FAIL;
        uint32_t n = 4 + run_below(r, r->tiered ? 8 : CLUSTER_TROUBLES - 4);
        troubles(c, CHOICE("troubles", c->has_outlier ? n / 4 : n), trouble);
        cluster_pass(c, cluster_a_while(c));
    }
    end(c);
}
