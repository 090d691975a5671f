// This file runs the registries' processes, and troubles them. See registries.h.
#include "tests/sim/registry/registries_private.h"

#include "engine/base/must.h"

enum { MARATHON_SCHEMAS = 10000, MARATHON_KILLS = 50, MARATHON_SEEDS = 100 };

// ---- the parser ------------------------------------------------------------------------------------------------------
// It takes its time, during which the topic grows.
static int print(void *registries, const struct registry_source *schema, enum registry_form form,
                 struct sbuf *out)
{
    struct registries *x = registries;
    fiber_sleep(run_below(x->r, 300) * (MS / 1000));
    sbuf_reset(out);
    sbuf_append(out, schema->content->text, schema->content->text_n);
    return REGISTRY_OK;
}

static int compare(void *registries, const struct registry_source *schema,
                   const struct registry_source *earlier, uint32_t n, unsigned directions, bool lenient,
                   struct sbuf *out)
{
    struct registries *x = registries;
    fiber_sleep(run_skewed(x->r, 1, x->marathon ? 5 : 200) * MS);
    sbuf_reset(out);
    return registry_serial_of(schema->content) > registry_serial_of(earlier->content) ? REGISTRY_OK
                                                                                      : REGISTRY_INCOMPATIBLE;
}

// ---- processes -------------------------------------------------------------------------------------------------------
static uint64_t now(const struct registries *x)
{
    return sim_now_ns(x->r->w);
}

static void node_main(void *node)
{
    struct registry_node *n = node;
    char err[200];
    n->registry = must_have(registry_start(reactor_current(), &n->x->cfg, err, sizeof(err)));
    for (uint32_t i = 0; i < (n->x->phase == PHASE_RACING ? REGISTRY_CLIENTS : 1); i++)
        must_have(fiber_spawn(reactor_current(), registry_client, n, 0));
}

static void start(struct registry_node *n)
{
    run_say(n->x->r, "the registry at place %u starts", n->place);
    n->p = sim_process_create(n->x->r->w, n->host);
    struct io *io = sim_io_create(n->p);
    struct reactor_group *g = must_have(reactor_group_create(1, &io, 16, NULL));
    must_have(fiber_spawn(reactor_group_get(g, 0), node_main, n, 0));
    sim_attach(n->p, g);
}

static void kill_node(struct registry_node *n)
{
    struct registries *x = n->x;
    if (!n->p)
        return;
    run_say(x->r, "the registry at place %u is killed", n->place);
    sim_process_kill(n->p);
    sim_detach(n->p);
    n->p = NULL;
    n->due = now(x) + run_skewed(x->r, 1, 1000) * MS;
}

static void heal_links(struct registries *x)
{
    for (const struct registry_node *n = x->nodes; n < x->nodes + REGISTRIES; n++) {
        for (uint32_t broker = 1; broker <= x->c->n; broker++) {
            sim_link_cut(x->r->w, n->place, broker, false);
            sim_link_cut(x->r->w, broker, n->place, false);
        }
    }
}

static void trouble(struct registries *x)
{
    struct run *r = x->r;
    struct registry_node *n = &x->nodes[run_below(r, REGISTRIES)];
    uint32_t what = run_below(r, 8), broker = 1 + run_below(r, x->c->n);
    heal_links(x);
    if (what < 3) {
        x->kills += n->p != NULL;
        r->sum->registry_kills += n->p != NULL;
        kill_node(n);
    } else if (what == 3 && n->p) { // at times for longer than tombstones last
        run_say(r, "the registry at place %u sleeps", n->place);
        sim_process_pause(n->p, run_chance(r, 1, 3) ? 5 * SEC : cluster_a_while(x->c));
    } else if (what < 6) {
        run_say(r, "the connections between places %u and %u break", n->place, broker);
        sim_link_reset(r->w, n->place, broker);
    } else {
        uint32_t from = what == 6 ? n->place : broker, to = what == 6 ? broker : n->place;
        run_say(r, "nothing gets from place %u to place %u", from, to);
        sim_link_cut(r->w, from, to, true);
    }
}

void registries_tend(struct registries *x)
{
    if (!x || x->phase != PHASE_RACING)
        return;
    if (now(x) >= x->trouble_at) {
        trouble(x);
        x->trouble_at = now(x) + run_below(x->r, 1000) * MS;
    }
    for (struct registry_node *n = x->nodes; n < x->nodes + REGISTRIES; n++)
        if (!n->p && now(x) >= n->due)
            start(n);
}

// ---- the story -------------------------------------------------------------------------------------------------------
static void configure_broker(struct cluster *c, struct machine *m, struct config *cfg)
{
    machine_set(cfg, "log.cleaner.backoff.ms", "500");
}

struct registries *registries_start(struct cluster *c)
{
    struct registries *x = must_calloc(1, sizeof(*x));
    *x = (struct registries){.c = c, .r = c->r, .marathon = c->r->seed % MARATHON_SEEDS == 0};
    x->trouble_at = now(x) + SEC;
    x->cfg = (struct registry_config){.client = {.brokers = "10.0.0.1,10.0.0.2,10.0.0.3",
                                                 .id = "registry",
                                                 .timeout_ms = CLUSTER_TIMEOUT_MS},
                                      .topic = SCHEMAS_TOPIC,
                                      .replicas = (int16_t)SL_MIN(c->n, 3u),
                                      .level = registry_level_named("BACKWARD"),
                                      .memory = 64 << 20,
                                      .parser = {print, compare, x}};
    for (uint32_t i = 0; i < REGISTRIES; i++) {
        x->nodes[i] =
            (struct registry_node){.x = x, .place = CLUSTER_NODES + 1 + i, .host = sim_host_create(c->r->w)};
        sim_host_place(x->nodes[i].host, x->nodes[i].place);
    }
    c->configure = configure_broker;
    clients_spawn(c, registry_outsider, x);
    io_doorbell(NULL, reactor_io(c->people));
    return x;
}

// A broker is killed with every fifth registry.
static void run_marathon(struct registries *x)
{
    uint64_t progress_at = now(x);
    for (uint32_t brokers = x->kills / 5; x->registered < MARATHON_SCHEMAS || x->kills < MARATHON_KILLS;) {
        uint32_t before = x->registered;
        cluster_pass(x->c, 200 * MS);
        progress_at = x->registered > before ? now(x) : progress_at;
        if (now(x) - progress_at > 60 * SEC)
            run_fail(x->r, "registry: nothing was registered for a minute");
        if (brokers < x->kills / 5) {
            machine_crash(x->c, &x->c->nodes[run_below(x->r, x->c->n)], run_chance(x->r, 1, 2),
                          cluster_a_while(x->c));
            brokers++;
        }
    }
    cluster_calm(x->c);
}

static void restart(struct registries *x, enum registry_phase phase, uint32_t nodes)
{
    x->phase = phase;
    heal_links(x);
    for (struct registry_node *n = x->nodes; n < x->nodes + REGISTRIES; n++)
        kill_node(n);
    for (uint32_t i = 0; i < nodes; i++)
        start(&x->nodes[i]);
}

static bool is_purged(struct cluster *c)
{
    return c->registries->phase == PHASE_RESTART;
}

static bool is_checked(struct cluster *c)
{
    return c->registries->checked == REGISTRIES;
}

void registries_finish(struct registries *x)
{
    if (!x)
        return;
    if (x->marathon)
        run_marathon(x);
    restart(x, PHASE_PURGING, 1);
    cluster_await(x->c, is_purged, "the schema with the highest id is deleted and compacted away");
    restart(x, PHASE_CHECKING, REGISTRIES);
    cluster_await(x->c, is_checked, "every registry has loaded the topic and issued an id");
    restart(x, PHASE_CHECKING, 0);
}
