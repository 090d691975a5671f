// The nodes of a script. See progress.h.
#include "tests/sim/progress/progress.h"

#include "tests/sim/cluster/cluster.h"

static const char *const SETTINGS[][2] = {
    {"log.dirs", "/data"},
    {"auto.create.topics.enable", "false"},
    {"offsets.topic.num.partitions", "2"},
    {"transaction.state.log.num.partitions", "2"},
    {"sluice.journal.file.bytes",
     "524288"}, // filling larger files with zeros would take most of a script's time
    {"sluice.placement", "fused"},
    {"sluice.commit.max.bytes", "131072"},
};

static struct config *make_config(const struct progress *p, int32_t id)
{
    const struct progress_setup *s = &p->setup;
    struct config *cfg = config_new();
    char err[512];
    for (size_t i = 0; i < SL_ARRAY_LEN(SETTINGS); i++)
        machine_set(cfg, SETTINGS[i][0], "%s", SETTINGS[i][1]);
    machine_set(cfg, "node.id", "%d", id);
    machine_set(cfg, "sluice.reactors", "%u", s->bounds.reactors);
    machine_set(cfg, "listeners", "PLAINTEXT://10.0.0.%d:9092", id);
    if (s->cluster) {
        machine_set(cfg, "listeners", "PLAINTEXT://10.0.0.%d:9092,CONTROLLER://10.0.0.%d:9093", id, id);
        machine_set(cfg, "controller.listener.names", "CONTROLLER");
        machine_set(cfg, "process.roles", "broker,controller");
        machine_set(cfg, "controller.quorum.voters", "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093");
        machine_set(cfg, "sluice.cluster.id", CLUSTER_ID);
    }
    bounds_configure(&s->bounds, cfg);
    for (size_t i = 0; i < SL_ARRAY_LEN(s->settings) && s->settings[i][0]; i++)
        machine_set(cfg, s->settings[i][0], "%s", s->settings[i][1]);
    if (config_finish(cfg, err, sizeof(err)))
        sl_panic("sim: %s", err);
    struct memory_plan plan = memory_plan_of(cfg);
    bounds_plan(&s->bounds, &plan);
    if (s->plan)
        s->plan(&plan);
    memory_plan_adopt(cfg, &plan);
    return cfg;
}

static void boot(struct progress *p, int32_t id)
{
    struct progress_node *n = &p->nodes[id - 1];
    uint32_t reactors = p->setup.bounds.reactors;
    SL_ASSERT(!n->broker);
    run_say(p->r, "node %d starts with %u reactors", id, reactors);
    bounds_say(&p->setup.bounds, p->r);
    p->r->sum->lives++;
    n->cfg = make_config(p, id);
    n->process = sim_process_create(p->r->w, n->host);
    for (uint32_t k = 0; k < reactors; k++)
        n->ios[k] = sim_io_create(n->process);
    n->metrics = metrics_create(reactors);
    n->broker = broker_create_with_rings(n->cfg, reactors, n->ios, n->metrics, p->setup.bounds.ring_slots);
    SL_ASSERT(n->metrics && n->broker);
    sim_attach(n->process, broker_group(n->broker));
    SL_ASSERT(broker_boot(n->broker) == 0);
}

static void await(struct progress *p, int32_t id, bool (*done)(struct broker *b), uint64_t ns,
                  const char *what)
{
    for (uint64_t until = sim_now_ns(p->r->w) + ns; !done(p->nodes[id - 1].broker);
         crowd_pass(p->crowd, 10 * MS))
        if (sim_now_ns(p->r->w) > until)
            run_fail(p->r, "node %d has not %s after %llu ms", id, what, ns / MS);
}

static bool serves(struct broker *b)
{
    return broker_serving(b);
}

static bool has_stopped(struct broker *b)
{
    return reactor_group_stopped(broker_group(b));
}

static bool has_finished(struct broker *b)
{
    return *broker_finished(b);
}

static const struct meta_image *image_of(struct broker *b)
{
    return meta_image_get(reactor_group_get(broker_group(b), 0));
}

static bool sees_full_isrs(struct broker *b)
{
    const struct meta_image *img = image_of(b);
    for (uint32_t t = 0; t < img->topics_n; t++)
        for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++)
            if (img->topics[t]->partitions[i].isr_n < img->topics[t]->partitions[i].replicas_n)
                return false;
    return true;
}

void progress_start(struct progress *p, int32_t node)
{
    boot(p, node);
    await(p, node, serves, 30 * SEC, "started");
}

void progress_stop(struct progress *p, int32_t node)
{
    struct progress_node *n = &p->nodes[node - 1];
    uint32_t reactors = reactor_group_size(broker_group(n->broker));
    run_say(p->r, "node %d stops", node);
    reactor_group_stop(broker_group(n->broker));
    await(p, node, has_stopped, 30 * SEC, "stopped");
    SL_ASSERT(broker_finish(n->broker) == 0);
    await(p, node, has_finished, 30 * SEC, "closed its log directory");
    p->r->sum->clean_stops++;
    sim_detach(n->process);
    broker_destroy(n->broker);
    for (uint32_t k = 0; k < reactors; k++)
        io_destroy(n->ios[k]);
    sim_process_free(n->process);
    metrics_destroy(n->metrics);
    config_free(n->cfg);
    *n = (struct progress_node){.host = n->host};
}

void progress_await_isr(struct progress *p)
{
    for (int32_t id = 1; id <= p->nodes_n; id++)
        await(p, id, sees_full_isrs, p->setup.patience_ms * MS, "seen all replicas in sync");
}

uint64_t progress_metric(const struct progress *p, int32_t node, enum metric_id id)
{
    const struct progress_node *n = &p->nodes[node - 1];
    uint64_t sum = 0;
    for (uint32_t k = 0; k < reactor_group_size(broker_group(n->broker)); k++)
        sum += metric_get(metrics_at(n->metrics, k), id);
    return sum;
}

static const struct meta_image *any_image(void *progress)
{
    struct progress *p = progress;
    for (struct progress_node *n = p->nodes; n < p->nodes + p->nodes_n; n++)
        if (n->broker && broker_serving(n->broker) && !reactor_group_stopping(broker_group(n->broker)))
            return image_of(n->broker);
    return NULL;
}

static void pass(void *progress, uint64_t ns)
{
    struct progress *p = progress;
    sim_run(p->r->w, ns, NULL, NULL);
    for (int32_t i = 0; i < p->nodes_n; i++) {
        const char *text = "";
        int rc = p->nodes[i].broker ? broker_error(p->nodes[i].broker, &text) : 0;
        if (rc)
            run_fail(p->r, "node %d failed: %d %s", i + 1, rc, text);
    }
}

static void on_fail(void *run, const char *what)
{
    run_fail(run, "%s", what);
}

static void make_world(struct progress *p)
{
    struct run *r = p->r;
    struct sim_config c;
    sim_config_default(&c, run_salted_seed(r));
    c.recv_size = MEMORY_RECV_BUFFER_BYTES;
    c.verbose = r->trace;
    c.let_sleep = true;
    c.on_fail = on_fail;
    c.on_fail_arg = r;
    bounds_world(&p->setup.bounds, &c);
    if (p->setup.world)
        p->setup.world(&c);
    r->w = sim_world_create(&c);
    SL_ASSERT(r->w);
    r->rng = sim_rand(r->w);
    for (int32_t i = 0; i < p->nodes_n; i++) {
        p->nodes[i].host = sim_host_create(r->w);
        sim_host_place(p->nodes[i].host, (uint32_t)i + 1);
    }
    r->host = p->nodes->host;
}

struct crowd *progress_begin(struct progress *p, struct progress_setup setup)
{
    setup.bounds.reactors = SL_MAX(setup.bounds.reactors, 1U);
    setup.patience_ms = setup.patience_ms ? setup.patience_ms : 5000;
    p->setup = setup;
    p->nodes_n = setup.cluster ? PROGRESS_NODES : 1;
    make_world(p);
    p->crowd = crowd_create(p->r, &(struct crowd_target){.arg = p,
                                                         .image = any_image,
                                                         .pass = pass,
                                                         .port = 9092,
                                                         .replicas = (uint32_t)p->nodes_n,
                                                         .patience_ms = setup.patience_ms});
    for (int32_t id = 1; id <= p->nodes_n; id++)
        boot(p, id);
    for (int32_t id = 1; id <= p->nodes_n; id++)
        await(p, id, serves, 30 * SEC, "started");
    crowd_create_topic(p->crowd, CROWD_CONTROL_TOPIC, setup.bounds.reactors * (uint32_t)p->nodes_n, 0);
    crowd_fill(p->crowd, CROWD_CONTROL_TOPIC, 2, 16000);
    crowd_check(p->crowd);
    return p->crowd;
}

void progress_end(struct progress *p)
{
    crowd_check(p->crowd);
    progress_await_isr(p);
    progress_stop(p, 1);
}
