// A model of ZooKeeper and of a node's client of it; see cluster.h. Views come late, writes land late, responses are lost, sessions expire.
//
// The client is a timer on the node's metadata reactor, as in tools/zookeeper/bridge.c, so it stands still when its process does.
#include "tests/sim/cluster/cluster.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "engine/raft/arbiter.h"

static const uint64_t IDLE_NS = 100 * MS, BUSY_NS = 2 * MS;

// Of one run of a node.
struct zookeeper_client {
    struct raft_arbiter arbiter;
    struct cluster *c;
    struct machine *m;
    struct reactor *r;
    struct timer timer;
    uint64_t expires; // its session
    uint32_t writes;  // so far
    int result;       // of the last one
};

struct zookeeper {
    struct raft_view view;
    const struct zookeeper_client *seated;
};

struct write {
    struct zookeeper_client *client;
    struct raft_ruling ruling;
    int64_t version;
    uint32_t number;
};

static bool has_session(const struct zookeeper_client *k)
{
    return k && sim_now_ns(k->c->r->w) < k->expires;
}

static void expire_seat(struct zookeeper *z)
{
    if (has_session(z->seated))
        return;
    z->seated = NULL;
    z->view.seated = -1;
}

static bool is_member(const struct raft_ruling *ruling, int32_t id)
{
    for (uint32_t i = 0; i < ruling->members_n; i++)
        if (ruling->members[i].id == id)
            return true;
    return false;
}

static void list_nodes(struct cluster *c, struct raft_arbiter *a, bool members)
{
    cluster_each_node(m, c)
    {
        if (!has_session(m->zookeeper) || is_member(&a->view.ruling, m->id) != members)
            continue;
        struct raft_node *node = &a->nodes[a->nodes_n++];
        *node = (struct raft_node){.id = m->id, .address.port = CLUSTER_PORT};
        snprintf(node->address.host, sizeof(node->address.host), "10.0.0.%d", m->id);
    }
}

// A boot that fails frees the quorum.
static bool has_booted(const struct machine *m)
{
    const char *text = "";
    return *broker_booted(m->b) && !(broker_error(m->b, &text) && *text);
}

static void tick(struct timer *t)
{
    struct zookeeper_client *k = SL_CONTAINER_OF(t, struct zookeeper_client, timer);
    struct cluster *c = k->c;
    struct raft_arbiter *a = &k->arbiter;
    bool connected = !k->m->without_zookeeper;
    expire_seat(c->zookeeper);
    a->view = c->zookeeper->view;
    a->view.known = connected;
    if (a->view.seated == k->m->id && c->zookeeper->seated != k)
        a->view.seated = -1;
    a->result = k->result;
    a->nodes_n = 0;
    if (connected) {
        k->expires = sim_now_ns(c->r->w) + 2ull * c->session_ms * MS; // as 18 s are to 9 s
        list_nodes(c, a, true);
        list_nodes(c, a, false);
    }
    if (has_booted(k->m))
        a->wake(a->q);
    timer_set(k->r, t, reactor_now(k->r) + (a->result == -EINPROGRESS ? BUSY_NS : IDLE_NS));
}

static void land(void *arg)
{
    struct write *w = arg;
    struct zookeeper_client *k = w->client;
    struct zookeeper *z = k->c->zookeeper;
    bool done = w->version == z->view.version && has_session(k);
    if (done) {
        z->view = (struct raft_view){
            .exists = true, .version = w->version + 1, .ruling = w->ruling, .seated = k->m->id};
        z->seated = k;
        run_say(k->c->r, "  ZooKeeper: node %d leads in epoch %d, members %#x", k->m->id, w->ruling.epoch,
                zookeeper_members(k->c));
    }
    if (w->number == k->writes && k->result == -EINPROGRESS)
        k->result = k->m->without_zookeeper ? -ECONNRESET : done ? 0 : -EAGAIN;
    free(w);
}

static void write_ruling(struct raft_arbiter *a, const struct raft_ruling *ruling, int64_t version)
{
    struct zookeeper_client *k = SL_CONTAINER_OF(a, struct zookeeper_client, arbiter);
    struct run *r = k->c->r;
    struct write *w = malloc(sizeof(*w));
    SL_ASSERT(w);
    *w = (struct write){k, *ruling, version, ++k->writes};
    bool lost = !k->c->hushed && run_chance(r, 1, 8);
    k->result = lost ? -ECONNRESET : -EINPROGRESS;
    sim_at(r->w, run_skewed(r, 1, lost ? 500 : 20) * MS, land, w);
    timer_set(k->r, &k->timer, reactor_now(k->r) + BUSY_NS);
}

void zookeeper_attach(struct cluster *c, struct machine *m)
{
    if (!c->zookeeper)
        c->zookeeper = calloc(1, sizeof(*c->zookeeper));
    struct zookeeper_client *k =
        calloc(1, sizeof(*k)); // it is never freed: its writes may land after its node has ended
    SL_ASSERT(c->zookeeper && k);
    *k = (struct zookeeper_client){
        .arbiter.write = write_ruling, .c = c, .m = m, .r = broker_metadata_reactor(m->b)};
    m->zookeeper = k;
    broker_set_arbiter(m->b, &k->arbiter);
    timer_init(&k->timer, tick);
    timer_set(k->r, &k->timer, reactor_now(k->r));
}

void zookeeper_detach(struct machine *m)
{
    struct zookeeper_client *k = m->zookeeper;
    if (!k)
        return;
    timer_cancel(k->r, &k->timer);
    if (!m->without_zookeeper)
        k->expires = 0;
}

uint32_t zookeeper_members(const struct cluster *c)
{
    uint32_t set = 0;
    for (uint32_t i = 0; c->zookeeper && i < c->zookeeper->view.ruling.members_n; i++)
        set |= 1u << c->zookeeper->view.ruling.members[i].id;
    return set;
}
