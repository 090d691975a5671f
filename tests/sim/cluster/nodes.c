// The lives of a cluster's nodes; see cluster.h.
#include "tests/sim/cluster/cluster.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/log.h"
#include "engine/config/memory_plan.h"
#include "engine/shard/health/health.h"
#include "tests/sim/bounds.h"
#include "tests/sim/life.h"
#include "tests/sim/sharers.h"
#include "tests/sim/shortages.h"
#include "tests/sim/index_cache.h"
#include "tests/sim/alarms.h"
#include "tests/sim/reuse.h"
#include "tests/sim/steer.h"
#include "tests/sim/wrong_clocks.h"

void machine_set(struct config *cfg, const char *key, const char *fmt, ...)
{
    char text[256], err[512];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    if (config_set(cfg, key, text, CFG_FROM_FILE, err, sizeof(err)))
        sl_panic("sim: %s", err);
}

static const char *const SETTINGS[][2] = {
    {"sluice.cluster.id", CLUSTER_ID},
    {"leader.imbalance.check.interval.seconds", "2"},
    {"unclean.leader.election.interval.ms", "500"},
    {"replica.high.watermark.checkpoint.interval.ms", "300"},
    {"auto.create.topics.enable", "false"},
    {"log.retention.check.interval.ms", "300"},
    {"log.segment.delete.delay.ms", "100"},
    {"message.max.bytes", "32768"},
    {"log.cleaner.dedupe.buffer.size", "65536"},
    {"group.consumer.assignment.interval.ms", "0"},
    {"offsets.topic.num.partitions", "1"},
    {"transaction.state.log.num.partitions", "2"},
    {"transaction.state.log.min.isr", "2"},
    {"sluice.pool.bytes", "16777216"},
    {"sluice.journal.file.bytes", "131072"},
    {"sluice.journal.files", "3"},
    {"sluice.commit.max.bytes", "65536"},
};

static const char *const SHORT_TIMEOUTS[][2] = {
    {"controller.quorum.election.timeout.ms", "200"},
    {"controller.quorum.election.backoff.max.ms", "200"},
    {"controller.quorum.fetch.timeout.ms", "600"},
    {"controller.quorum.request.timeout.ms", "600"},
    {"controller.quorum.retry.backoff.ms", "40"},
    {"replica.fetch.backoff.ms", "100"},
    {"replica.socket.timeout.ms", "1000"},
};

static void shorten_timeouts(const struct cluster *c, struct config *cfg)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(SHORT_TIMEOUTS); i++)
        machine_set(cfg, SHORT_TIMEOUTS[i][0], "%s", SHORT_TIMEOUTS[i][1]);
    machine_set(cfg, "broker.session.timeout.ms", "%u", c->session_ms);
    machine_set(cfg, "broker.heartbeat.interval.ms", "%u", c->session_ms / 5);
    machine_set(cfg, "replica.fetch.wait.max.ms", "%u", SL_MIN(c->lag_ms / 2, 500u));
    machine_set(cfg, "replica.lag.time.max.ms", "%u", c->lag_ms);
}

static bool joins_zookeeper(const struct cluster *c)
{
    return cluster_has_zookeeper(c) && !c->standalone;
}

static struct config *config_make(struct cluster *c, struct machine *m, const struct bounds *bounds)
{
    struct run *r = c->r;
    struct config *cfg = config_new();
    char err[512];
    for (size_t i = 0; i < SL_ARRAY_LEN(SETTINGS); i++)
        machine_set(cfg, SETTINGS[i][0], "%s", SETTINGS[i][1]);
    if (!c->default_timeouts)
        shorten_timeouts(c, cfg);
    origin_configure(c, m, cfg);
    machine_set(cfg, "node.id", "%d", m->id);
    machine_set(cfg, "sluice.clock.tolerance.ms", "%d", WRONG_CLOCKS_TOLERANCE_MS);
    mistakes_configure(m, cfg);
    if (m->metadata_drive)
        machine_set(cfg, "metadata.log.dir", DISKS_METADATA_PATH);
    if (!c->standalone)
        machine_set(cfg, "min.insync.replicas", "%u", SL_MAX(c->min_isr, 1u));
    machine_set(cfg, "offsets.topic.replication.factor", "%u", SL_MIN(c->n, 3u));
    machine_set(cfg, "transaction.state.log.replication.factor", "%u", SL_MIN(c->n, 3u));
    machine_set(cfg, "replica.fetch.max.bytes", "%u",
                1024u << (cluster_has_rush(r->seed) ? 10 : run_below(r, 10)));
    machine_set(cfg, "num.replica.fetchers", "%u", 1 + run_chance(r, 1, 4));
    machine_set(cfg, "max.incremental.fetch.session.cache.slots", "%u", run_chance(r, 1, 6) ? 1 : 1000);
    machine_set(cfg, "log.index.interval.bytes", "%u", index_knobs_of(r->seed, 4096).interval_bytes);
    machine_set(cfg, "sluice.journal.slots", "%u", r->k.slots);
    machine_set(cfg, "sluice.writeback.age.ms", "%u", r->k.writeback_ms);
    if (c->caches &&
        r->k.direct) // else no deferred run of these small segments would be worth a direct write
        machine_set(cfg, "sluice.direct.min.bytes", "4096");
    if (c->caches)
        machine_set(cfg, "sluice.cache.ring.bytes", "%llu",
                    (unsigned long long)life_ring(r).bytes * bounds->reactors);
    machine_set(cfg, "sluice.placement", "%s", run_chance(r, 1, 4) ? "split" : "fused");
    if (c->racks) {
        machine_set(cfg, "broker.rack", "r%d", m->id);
        machine_set(cfg, "replica.selector.class",
                    "org.apache.kafka.common.replica.RackAwareReplicaSelector");
    }
    if (c->compacts) { // the coordinators' logs
        machine_set(cfg, "log.roll.ms", "1000");
        machine_set(cfg, "log.cleaner.backoff.ms", "500");
    }
    if (r->seed % 2) { // nodes that were away need a snapshot
        machine_set(cfg, "internal.metadata.log.segment.bytes", "4096");
        machine_set(cfg, "metadata.log.max.record.bytes.between.snapshots", "2000");
        machine_set(cfg, "metadata.max.retention.bytes", "1");
    }
    if (r->shares)
        sharers_configure(r, cfg, c->standalone ? 1 : SL_MIN(c->n, 3u));
    bounds_configure(bounds, cfg);
    reuse_configure(r, cfg);
    tiering_configure(r->tiering, m->id, cfg);
    if (c->configure)
        c->configure(c, m, cfg);
    if (config_finish(cfg, err, sizeof(err)) ||
        (joins_zookeeper(c) && config_join_zookeeper(cfg, CLUSTER_ID, err, sizeof(err))))
        sl_panic("sim: %s", err);
    struct memory_plan plan = memory_plan_of(cfg);
    if ((c->r->seed + (uint64_t)m->id) % 2) // too little for its journals
        plan.recovery = 16384;
    bounds_plan(bounds, &plan);
    memory_plan_adopt(cfg, &plan);
    return cfg;
}

// By it a node knows a restart of its process from one of its machine.
#define BOOT_ID "/proc/sys/kernel/random/boot_id"

static void reboot(struct cluster *c, struct machine *m)
{
    char id[16];
    int n = snprintf(id, sizeof(id), "%08x\n", sl_rand_u32(c->r->rng));
    sim_disk_set_capacity(m->host, 0); // a real /proc needs no space
    SL_ASSERT(sim_disk_poke(m->host, BOOT_ID, 0, id, (size_t)n) == 0);
    sim_disk_set_capacity(m->host, m->capacity);
}

void machine_new_disk(struct cluster *c, struct machine *m)
{
    m->host = sim_host_create(c->r->w);
    m->stand_ins = 0;
    static const char *const DIRS[] = {"/proc", "/proc/sys", "/proc/sys/kernel", "/proc/sys/kernel/random"};
    for (size_t i = 0; i < SL_ARRAY_LEN(DIRS); i++)
        SL_ASSERT(sim_disk_mkdir(m->host, DIRS[i]) == 0);
    SL_ASSERT(sim_disk_create(m->host, BOOT_ID) == 0);
    reboot(c, m);
    disks_mount(m);
    sim_disk_settle(m->host);
    sim_host_place(m->host, (uint32_t)m->id);
    sim_host_clock(m->host, (int64_t)run_below(c->r, 1200000) - 600000,
                   (int32_t)run_below(c->r, 20000) - 10000);
}

static void start(struct cluster *c, struct machine *m)
{
    struct run *r = c->r;
    tiering_before_start(r->tiering, m->id, m->host);
    mistakes_before_start(c, m);
    m->state = MACHINE_UP;
    m->ailed = m->ails;
    m->admitted = false;
    m->life = ++r->life_no;
    m->broker_epoch = 0;
    struct bounds bounds = bounds_of_story(r, CHOICE("reactors", 1 + run_below(r, 2)), CLUSTER_REACTORS);
    m->reactors = bounds.reactors;
    m->cfg = config_make(c, m, &bounds);
    m->p = sim_process_create(r->w, m->host);
    for (uint32_t k = 0; k < m->reactors; k++)
        m->ios[k] = sim_io_create(m->p);
    m->metrics = metrics_create(m->reactors);
    m->b = broker_create_with_rings(m->cfg, m->reactors, m->ios, m->metrics, bounds.ring_slots);
    SL_ASSERT(m->b && m->metrics);
    run_say(r, "node %d starts with %u reactors", m->id, m->reactors);
    bounds_say(&bounds, r);
    r->sum->lives++;
    sim_attach(m->p, broker_group(m->b));
    if (joins_zookeeper(c))
        zookeeper_attach(c, m);
    tiering_attach(r->tiering, m->id, m->cfg, m->b, m->metrics, m->reactors);
    SL_ASSERT(broker_boot(m->b) == 0);
}

uint64_t machine_metric(const struct machine *m, enum metric_id metric)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < m->reactors; i++)
        sum += metrics_value(&m->metrics[i], metric);
    return sum;
}

static void ended(struct cluster *c, struct machine *m, uint64_t down_ns)
{
    c->r->sum->cuts += machine_metric(m, METRIC_LOG_CUTS);
    c->r->sum->slow_removals += machine_metric(m, METRIC_SLOW_REMOVALS);
    c->r->sum->slow_hand_overs += machine_metric(m, METRIC_SLOW_HAND_OVERS);
    alarms_check(c->r, m->host, m->metrics, m->reactors);
    reuse_count(c->r, m->metrics, m->reactors);
    if (m->state != MACHINE_UP && (m->ailed || !*broker_finished(m->b)))
        alarms_on_broken_stop(m->host);
    tiering_detach(c->r->tiering, m->id);
    sim_detach(m->p);
    m->state = MACHINE_DOWN;
    m->due = sim_now_ns(c->r->w) + down_ns;
}

void machine_crash(struct cluster *c, struct machine *m, bool power_cut, uint64_t down_ns)
{
    power_cut &= !c->r->k.kills_only;
    run_say(c->r, "node %d: %s", m->id, power_cut ? "power cut" : "killed");
    if (m->state != MACHINE_DOWN)
        caching_node_crashed(c, m);
    if (power_cut) {
        caching_node_harmed(c, m);
        sim_power_cut(m->host);
        reboot(c, m);
    }
    if (m->state == MACHINE_DOWN)
        return;
    if (!power_cut)
        sim_process_kill(m->p);
    ++*(power_cut ? &c->r->sum->power_cuts : &c->r->sum->kills);
    c->r->sum->boots_broken += !broker_serving(m->b);
    ended(c, m, down_ns);
}

void machine_stop(struct cluster *c, struct machine *m)
{
    if (m->state != MACHINE_UP || !*broker_booted(m->b))
        return;
    run_say(c->r, "node %d stops", m->id);
    m->state = MACHINE_STOPS;
    // A stop syncs about a hundred times in a row.
    m->due = sim_now_ns(c->r->w) + 40 * SEC + 100 * m->slow_ns;
    reactor_group_stop(broker_group(m->b));
}

static void destroy(struct cluster *c, struct machine *m)
{
    run_say(c->r, "node %d has stopped", m->id);
    c->r->sum->clean_stops++;
    if (m->ailed) // what it had cached may not have reached the disk
        caching_node_crashed(c, m);
    ended(c, m, run_below(c->r, 300) * MS);
    zookeeper_detach(m);
    broker_destroy(m->b);
    for (uint32_t k = 0; k < m->reactors; k++)
        io_destroy(m->ios[k]);
    sim_process_free(m->p);
    metrics_destroy(m->metrics);
    config_free(m->cfg);
}

static void check_not_full(struct cluster *c, struct machine *m)
{
    for (uint32_t k = 0; k < m->reactors; k++) {
        const struct health *h = health_on(reactor_group_get(broker_group(m->b), k));
        if (h && health_count_dirs(h, DIR_FULL))
            run_fail(c->r, "node %d takes a lack of memory for a full disk", m->id);
    }
}

void machine_tend(struct cluster *c, struct machine *m, bool may_start)
{
    const char *text = "";
    if (m->state == MACHINE_DOWN) {
        if (may_start && sim_now_ns(c->r->w) >= m->due)
            start(c, m);
        return;
    }
    int rc = broker_error(m->b, &text);
    bool corrected = rc == -EUCLEAN && mistakes_put_back(c, m, text);
    bool may_give_up = m->state != MACHINE_UP || !broker_serving(m->b);
    if (rc && !corrected && !(may_give_up && shortage_spell_explains(c->r, &m->shortage, rc)) &&
        !(m->ailed && (rc == -EIO || rc == -ENOSPC || (rc == -ENOTDIR && m->unmountable))))
        run_fail(c->r, "node %d failed: %d %s", m->id, rc, text);
    if (rc && *text) {
        run_say(c->r, "node %d does not start: %s", m->id, text);
        machine_crash(c, m, false, run_below(c->r, 1000) * MS);
        return;
    }
    if (shortages_on(c->r) && !m->ailed)
        check_not_full(c, m);
    if (rc || disks_need_restart(c, m))
        machine_stop(c, m);
    if (m->state == MACHINE_UP && !c->hushed && !c->standalone && tiering_wants_stop(c->r->tiering, m->id))
        machine_stop(c, m);
    if (m->state != MACHINE_UP && sim_now_ns(c->r->w) >= m->due)
        run_fail(c->r, "the stop of node %d does not end", m->id);
    if (m->state == MACHINE_STOPS && reactor_group_stopped(broker_group(m->b))) {
        m->state = MACHINE_FINISHES;
        tiering_detach(c->r->tiering, m->id);
        SL_ASSERT(broker_finish(m->b) == 0);
    } else if (m->state == MACHINE_FINISHES && *broker_finished(m->b)) {
        destroy(c, m);
    }
}

// ---- for whoever reads the story ----------------------------------------------------------------------------------------------
static void say_line(void *cluster, enum sl_log_level level, const char *line, size_t len)
{
    struct cluster *c = cluster;
    const char *text = memchr(line, ' ', len); // behind its time
    int32_t id = 0;
    (void)level;
    alarms_see_line(line);
    cluster_each_node(m, c)
    {
        if (m->state != MACHINE_DOWN && reactor_current() &&
            reactor_get_group(reactor_current()) == broker_group(m->b))
            id = m->id;
    }
    if (text)
        run_say(c->r, "    [%d]%.*s", id, (int)(line + len - text) - (line[len - 1] == '\n'), text);
}

static uint64_t wall_us(void *world)
{
    return (uint64_t)sim_wall_ms(world) * 1000;
}

void machines_say_logs(struct cluster *c)
{
    sl_log_set_sink(say_line, c);
    sl_log_set_clock(wall_us, c->r->w);
}

void machine_say_state(struct cluster *c, struct machine *m)
{
    int64_t offset = inside_metadata_offset(m);
    run_say(c->r, "node %d %s, with the metadata up to %lld of %lld", m->id,
            offset >= 0 && broker_serving(m->b) ? "serves" : "does not serve", (long long)offset,
            (long long)c->metadata_offset);
    const struct meta_image *img =
        offset < 0 ? NULL : meta_image_get(reactor_group_get(broker_group(m->b), 0));
    for (uint32_t t = 0; img && t < img->topics_n; t++)
        for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++) {
            const struct meta_partition *p = &img->topics[t]->partitions[i];
            if (meta_role_of(p, m->id) != META_ABSENT && !meta_ids_have(p->isr, p->isr_n, m->id))
                run_say(c->r, "  it is not in sync in %s-%u, whose leader is %d", img->topics[t]->name, i,
                        p->leader);
        }
}
