// The world of a plot; see stage.h.
#include "tests/sim/cluster/plots/stage.h"

#include <stdio.h>

#include "engine/base/file_names.h"
#include "engine/shard/replication/replica.h"
#include "tests/sim/stray.h"

static const uint64_t MOMENT_NS = 10 * MS, PATIENCE_NS = 15 * SEC;

static void set(struct config *cfg, const char *key, const char *value)
{
    char err[512];
    if (config_set(cfg, key, value, CFG_FROM_FILE, err, sizeof(err)))
        sl_panic("sim: %s", err);
}

static void configure_roles(const struct stage *s, const struct machine *m, struct config *cfg)
{
    bool clone = m->id == STAGE_SPARE && !s->two_voters, votes = m->id >= STAGE_CONTROLLER && !clone;
    char listener[64];
    snprintf(listener, sizeof(listener), "%s://10.0.0.%d:%d", votes ? "CONTROLLER" : "PLAINTEXT", m->id,
             CLUSTER_PORT);
    set(cfg, "listeners", listener);
    set(cfg, "process.roles", votes ? "controller" : "broker");
    set(cfg, "controller.quorum.voters",
        s->two_voters ? "4@10.0.0.4:9092,5@10.0.0.5:9092" : "4@10.0.0.4:9092");
    set(cfg, "controller.quorum.fetch.timeout.ms", "2000");
    set(cfg, "controller.quorum.request.timeout.ms", "2000");
    set(cfg, "auto.leader.rebalance.enable", "false");
    set(cfg, "num.replica.fetchers", "1");
    set(cfg, "metadata.log.max.record.bytes.between.snapshots", "1000000");
    if (clone)
        set(cfg, "node.id", "1");
    if (votes && s->combined) {
        machine_set(cfg, "listeners", "PLAINTEXT://10.0.0.%d:9092,CONTROLLER://10.0.0.%d:9093", m->id, m->id);
        set(cfg, "process.roles", "broker,controller");
    }
    if (s->combined)
        set(cfg, "controller.quorum.voters", "4@10.0.0.4:9093,5@10.0.0.5:9093");
}

static void configure(struct cluster *c, struct machine *m, struct config *cfg)
{
    const struct stage *s = SL_CONTAINER_OF(c, struct stage, c);
    if (!c->standalone)
        configure_roles(s, m, cfg);
    for (const char *const *at = s->settings; at && *at; at += 2)
        set(cfg, at[0], at[1]);
    if (s->one_reactor)
        m->reactors = 1;
    if (s->two_shards) {
        m->reactors = 2;
        set(cfg, "sluice.shards", "2");
    }
}

static void on_fail(void *run, const char *what)
{
    run_fail(run, "%s", what);
}

void stage_init(struct stage *s, struct run *r)
{
    struct sim_config world;
    sim_config_default(&world, run_salted_seed(r));
    world.verbose = r->trace;
    world.on_fail = on_fail;
    world.on_fail_arg = r;
    world.let_sleep = true;
    world.late_ns = MS;
    world.recv_buffers = 8;
    r->w = sim_world_create(&world);
    SL_ASSERT(r->w);
    r->rng = sim_rand(r->w);
    r->host = sim_host_create(r->w);
    r->k = (struct knobs){.slots = 2, .writeback_ms = 1000};
    s->r = r;
    sl_canary_old_controller = sl_canary_kafka3_controller = false;
    s->c = (struct cluster){.r = r,
                            .n = STAGE_SPARE,
                            .session_ms = STAGE_SESSION_MS,
                            .lag_ms = STAGE_LAG_MS,
                            .configure = configure};
    arena_init(&s->arena, 64 << 20);
    for (int32_t id = 1; id <= STAGE_SPARE; id++) {
        stage_node(s, id)->id = id;
        machine_new_disk(&s->c, stage_node(s, id));
    }
    clients_init(&s->c);
}

// ---- time -------------------------------------------------------------------------------------------------------------------
void stage_pass(struct stage *s, uint64_t ns)
{
    sim_run(s->r->w, ns, NULL, NULL);
    for (int32_t id = 1; id <= STAGE_SPARE; id++)
        machine_tend(&s->c, stage_node(s, id), false);
}

bool stage_waits(struct stage *s, uint64_t since)
{
    uint64_t waited = sim_now_ns(s->r->w) - since;
    stage_pass(s, MOMENT_NS + waited / 8);
    return waited < PATIENCE_NS;
}

// ---- machines and links -----------------------------------------------------------------------------------------------------
static bool has_booted(void *broker)
{
    return *broker_booted(broker);
}

void stage_start(struct stage *s, int32_t id)
{
    struct machine *m = stage_node(s, id);
    m->due = 0;
    machine_tend(&s->c, m, true);
    SL_ASSERT(sim_run(s->r->w, PATIENCE_NS, has_booted, m->b));
}

void stage_up(struct stage *s, const char *ids)
{
    for (const char *id = ids; *id; id++)
        stage_start(s, *id - '0');
    for (const char *id = ids; *id; id++)
        STAGE_AWAIT(s, broker_serving(stage_node(s, *id - '0')->b), "node %c does not serve", *id);
}

void stage_kill(struct stage *s, int32_t id)
{
    machine_crash(&s->c, stage_node(s, id), false, 0);
}

void stage_power_cut(struct stage *s, int32_t id)
{
    machine_crash(&s->c, stage_node(s, id), true, 0);
    stray_empty_rings(stage_node(s, id)->host);
}

void stage_stop(struct stage *s, int32_t id)
{
    machine_stop(&s->c, stage_node(s, id));
    STAGE_AWAIT(s, stage_node(s, id)->state == MACHINE_DOWN, "node %d does not stop", id);
}

void stage_cut(struct stage *s, int32_t id, const char *others, bool cut)
{
    run_say(s->r, "the links of node %d to %s %s", id, others, cut ? "are cut" : "heal");
    for (; *others; others++) {
        sim_link_cut(s->r->w, (uint32_t)id, (uint32_t)(*others - '0'), cut);
        sim_link_cut(s->r->w, (uint32_t)(*others - '0'), (uint32_t)id, cut);
    }
}

void stage_allow_hangs(struct stage *s)
{
    s->c.lag_ms = 10000;
    for (int32_t id = 1; id < STAGE_CONTROLLER; id++)
        stage_node(s, id)->metadata_drive = true;
}

void stage_slow_commits(struct stage *s)
{
    sim_link_delay(s->r->w, STAGE_CONTROLLER, STAGE_SPARE, 100 * MS);
}

struct sim_host *stage_snapshot(struct stage *s, int32_t id)
{
    STAGE_AWAIT(s, !sim_disk_busy(stage_node(s, id)->host), "the disk of node %d never rests", id);
    return sim_host_clone(stage_node(s, id)->host);
}

void stage_restore(struct stage *s, int32_t id, struct sim_host *snapshot)
{
    run_say(s->r, "node %d gets its disk from a snapshot", id);
    stage_node(s, id)->host = snapshot;
    sim_host_place(snapshot, (uint32_t)id);
}

void stage_spoil_progress(struct sim_host *snapshot, const char *directory)
{
    char path[128];
    snprintf(path, sizeof(path), "%s/" PROGRESS_FILE, directory);
    SL_ASSERT(!sim_disk_poke(snapshot, path, 0, "rot", strlen("rot")));
}

void stage_remove(struct stage *s, int32_t id, const char *directory)
{
    run_say(s->r, "node %d loses %s", id, directory);
    SL_ASSERT(sim_disk_rename(stage_node(s, id)->host, directory, "/removed") == 0);
}

void stage_give_up(struct stage *s, int32_t id)
{
    stage_stop(s, id);
    snprintf(stage_node(s, id)->gives_up, sizeof(stage_node(s, id)->gives_up), "* 0");
    stage_up(s, (char[]){(char)('0' + id), 0});
}

// ---- metadata ---------------------------------------------------------------------------------------------------------------
const struct meta_image *stage_image(struct stage *s)
{
    return meta_image_get(broker_metadata_reactor(stage_node(s, stage_controller(s))->b));
}

const struct meta_topic *stage_topic(struct stage *s, const char *topic)
{
    return meta_find_topic(stage_image(s), topic, strlen(topic));
}

const struct meta_partition *stage_partition(struct stage *s, const char *topic)
{
    STAGE_AWAIT(s, stage_topic(s, topic), "there is no topic %s", topic);
    return stage_topic(s, topic)->partitions;
}

uint64_t stage_metric(struct stage *s, int32_t id, enum metric_id metric)
{
    return machine_metric(stage_node(s, id), metric);
}

struct log_ends stage_ends(struct stage *s, int32_t id, const char *topic)
{
    return inside_ends(stage_node(s, id), topic, 0);
}

static bool is_set(const int32_t *ids, uint32_t n, const char *digits)
{
    for (uint32_t i = 0; i < n; i++)
        if (!strchr(digits, '0' + ids[i]))
            return false;
    return n == strlen(digits);
}

static bool has_sets(const struct meta_partition *p, const char *isr, const char *elr)
{
    return is_set(p->isr, p->isr_n, isr) && is_set(p->elr, p->elr_n, elr);
}

void stage_await_sets(struct stage *s, const char *topic, const char *isr, const char *elr)
{
    STAGE_AWAIT(s, has_sets(stage_partition(s, topic), isr, elr),
                "%s never has {%s} in sync and {%s} eligible", topic, isr, elr);
    run_say(s->r, "  %s: in sync {%s}, eligible {%s}", topic, isr, elr);
}
