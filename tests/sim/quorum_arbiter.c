// A model of ZooKeeper: views come late, writes land late, answers are lost, and it may be away or come back empty.
#include "tests/sim/quorum.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

struct write {
    struct qlife *life;
    struct raft_ruling ruling;
    int64_t version;
    bool answered;
};

static bool connected(const struct qnode *n)
{
    return n->life && sim_now_ns(n->all->run->w) >= n->no_arbiter_until;
}

static void wake(struct qlife *l)
{
    if (!l->dead && l->arbiter.wake)
        l->arbiter.wake(l->arbiter.q);
    io_doorbell(NULL, reactor_io(l->r));
}

static struct raft_address address_of(const struct qnode *n)
{
    struct raft_address a = {.port = QUORUM_PORT};
    snprintf(a.host, sizeof(a.host), "10.0.0.%d", n->key.id);
    return a;
}

static void look(void *arg)
{
    struct qlife *l = arg;
    struct quorum *all = l->node->all;
    struct raft_arbiter *a = &l->arbiter;
    if (l->dead)
        return;
    if (all->ruling.seated > 0 && (all->seated->dead || !connected(all->seated->node)) &&
        run_chance(all->run, 1, 40))
        all->ruling.seated = -1; // its session has expired
    a->view = all->ruling;
    a->view.known = connected(l->node);
    if (a->view.known)
        a->nodes_n = 0;
    for (uint32_t i = 0; a->view.known && i < all->n; i++)
        if (connected(&all->nodes[i]))
            a->nodes[a->nodes_n++] = (struct raft_node){all->nodes[i].key.id, address_of(&all->nodes[i])};
    wake(l);
    sim_at(all->run->w, run_below(all->run, 600) * MS, look, l);
}

static void land(void *arg)
{
    struct write *w = arg;
    struct qnode *n = w->life->node;
    struct raft_view *v = &n->all->ruling;
    bool done = w->version == v->version && sim_now_ns(n->all->run->w) >= n->no_arbiter_until;
    if (done) {
        *v = (struct raft_view){
            .exists = true, .version = v->version + 1, .ruling = w->ruling, .seated = n->key.id};
        n->all->seated = w->life;
        run_say(n->all->run, "arbiter: node %d in epoch %d with %u members", n->key.id, w->ruling.epoch,
                w->ruling.members_n);
    }
    if (!w->answered)
        w->life->arbiter.result = done ? 0 : -EAGAIN;
    n->writes--;
    wake(w->life);
    free(w);
}

static void write_ruling(struct raft_arbiter *a, const struct raft_ruling *ruling, int64_t version)
{
    struct qlife *l = SL_CONTAINER_OF(a, struct qlife, arbiter);
    struct run *r = l->node->all->run;
    struct write *w = malloc(sizeof(*w));
    SL_ASSERT(w);
    *w = (struct write){l, *ruling, version, .answered = !r->calm && run_chance(r, 1, 4)};
    if (w->answered) {
        a->result = -ECONNRESET;
        wake(l);
    }
    l->node->writes++;
    sim_at(r->w, run_skewed(r, 1, r->calm ? 10 : 2000) * MS, land, w);
}

void quorum_arbiter_attach(struct qlife *l)
{
    l->arbiter = (struct raft_arbiter){.write = write_ruling};
    look(l);
}

void quorum_arbiter_wipe(struct quorum *all)
{
    run_say(all->run, "the arbiter is wiped");
    all->ruling = (struct raft_view){.version = all->ruling.version + 1, .seated = -1};
}
