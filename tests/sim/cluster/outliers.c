// One node of a healthy cluster becomes an outlier, so that the next faults meet its removal, hand-over and return; see cluster.h.
//
// The story's other faults seldom get there: removal needs min.insync.replicas=2, a full ISR and a history of fast writes.
#include "tests/sim/cluster/cluster.h"

enum { HISTORY_WRITES = 12 };

static void write_history(void *history)
{
    struct history *h = history;
    struct visitor v;
    visitor_init(&v, h->c);
    v.node = h->leader > 0 ? h->leader : v.node;
    for (int i = 0; i < HISTORY_WRITES; i++) {
        (void)visitor_fill(&v, (struct stamp){0}, &BATCH_OPTIONS_DEFAULT);
        (void)visitor_produce(&v, h, -1, NULL);
    }
    visitor_end(&v);
    h->c->clients--;
}

static void slow_down(struct cluster *c, struct machine *m)
{
    struct run *r = c->r;
    uint32_t id = (uint32_t)m->id, peer = (id + run_below(r, c->n - 1)) % c->n + 1, what = run_below(r, 8);
    uint64_t ns = (30 + run_below(r, 470)) * MS;
    if (what < 4) {
        disks_slow(c, m, disks_choose(c, m), ns);
    } else if (what == 4) {
        run_say(r, "the link from node %u to node %u is slow", id, peer);
        sim_link_delay(r->w, id, peer, ns);
    } else if (what == 5) {
        cluster_cut(c, id, peer, run_chance(r, 1, 2));
    } else if (what == 6) {
        for (peer = 1; peer <= c->n; peer++)
            cluster_cut(c, id, peer, true);
    } else if (m->state != MACHINE_DOWN) {
        run_say(r, "node %u sleeps", id);
        sim_process_pause(m->p, 8 * ns);
    }
}

void outlier_begin(struct cluster *c)
{
    cluster_each_part(h, c)
    {
        clients_spawn(c, write_history, h);
    }
    cluster_pass(c, 300 * MS);
    struct machine *m = cluster_victim(c);
    slow_down(c, m);
    for (int i = m->slow_ns && run_chance(c->r, 3, 4) ? 9 : 0; i--;) { // until shortly before its hand-over
        c->calms++;
        cluster_pass(c, 300 * MS);
    }
    c->calms++; // wakes the clients
    cluster_pass(c, (300 + run_below(c->r, run_chance(c->r, 1, 2) ? 500 : 2500)) * MS);
}
