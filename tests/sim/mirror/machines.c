// The machines beside the cluster, and their troubles; see mirroring.h.
#include "tests/sim/mirror/mirroring_private.h"

#include <stdlib.h>
#include <string.h>

#include "tests/sim/script.h"
#include "tests/sim/steer.h"
#include "tests/sim/stray.h"

static const char *const SOURCE_SETTINGS[][2] = {
    {"node.id", "1"},
    {"listeners", "PLAINTEXT://10.0.0.6:9092"},
    {"log.dirs", "/data"},
    {"auto.create.topics.enable", "false"},
    {"log.retention.ms", "-1"},
    {"log.cleaner.backoff.ms", "300"},
    {"log.cleaner.dedupe.buffer.size", "65536"},
    {"message.max.bytes", "32768"},
    {"offsets.topic.num.partitions", "1"},
    {"transaction.state.log.num.partitions", "1"},
    {"sluice.pool.bytes", "16777216"},
    {"sluice.journal.file.bytes", "131072"},
    {"sluice.journal.files", "3"},
    {"sluice.commit.max.bytes", "65536"},
};

bool mirroring_owns_topic(const char *name)
{
    return !strcmp(name, PLAIN_TOPIC) || !strcmp(name, KEYED_TOPIC) || !strcmp(name, TAKEN_TOPIC) ||
           !strcmp(name, MIRROR_STATE_TOPIC);
}

static uint64_t now(const struct mirroring *x)
{
    return sim_now_ns(x->r->w);
}

static uint32_t place_of(const struct mirroring *x, const struct station *copier)
{
    return SOURCE_PLACE + 1 + (uint32_t)(copier - x->copiers);
}

void mirroring_start_source(struct mirroring *x)
{
    struct config *cfg = config_new();
    char err[512];
    for (size_t i = 0; i < SL_ARRAY_LEN(SOURCE_SETTINGS); i++)
        machine_set(cfg, SOURCE_SETTINGS[i][0], "%s", SOURCE_SETTINGS[i][1]);
    if (config_finish(cfg, err, sizeof(err)))
        sl_panic("sim: %s", err);
    run_say(x->r, "the source starts");
    x->source.p = sim_process_create(x->r->w, x->source.host);
    struct io **io = malloc(sizeof(struct io *));
    SL_ASSERT(io);
    *io = sim_io_create(x->source.p);
    x->broker = broker_create(cfg, 1, io, metrics_create(1));
    SL_ASSERT(x->broker);
    sim_attach(x->source.p, broker_group(x->broker));
    SL_ASSERT(broker_boot(x->broker) == 0);
}

static void copier_main(void *mirroring)
{
    struct mirroring *x = mirroring;
    char err[200];
    if (!mirror_start(reactor_current(), &x->cfg, err, sizeof(err)))
        run_fail(x->r, "the copier does not start: %s", err);
}

static void start_process(struct mirroring *x, struct station *s, fiber_fn main)
{
    s->p = sim_process_create(x->r->w, s->host);
    struct io *io = sim_io_create(s->p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(g && fiber_spawn(reactor_group_get(g, 0), main, x, 0));
    sim_attach(s->p, g);
}

static void start_copier(struct mirroring *x, struct station *s)
{
    run_say(x->r, "the copier at place %u starts", place_of(x, s));
    start_process(x, s, copier_main);
}

// A process is killed between runs of the world, so it stands still until then.
void mirroring_halt_command(struct mirroring *x)
{
    sim_process_pause(x->command.p, 1000 * SEC);
    x->doomed_is_due = true;
    fiber_sleep(1000 * SEC);
}

static void promoter_has_done(void *mirroring, const char *kind, const char *name, const char *what)
{
    (void)kind;
    (void)name;
    (void)what;
    mirroring_halt_command(mirroring);
}

static void halt_promoter_soon(void *mirroring)
{
    struct mirroring *x = mirroring;
    fiber_sleep(run_skewed(x->r, 1000, 500000) * (MS / 1000));
    mirroring_halt_command(x);
}

// It ends at a drawn moment, or after its first visible step.
static void promoter_main(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct mirror_cutover how = *x->doomed;
    char err[600];
    how.done = promoter_has_done;
    how.note = commands_note;
    how.arg = x;
    SL_ASSERT(fiber_spawn(reactor_current(), halt_promoter_soon, x, 0));
    (void)mirror_promote(reactor_current(), &x->cfg, &how, err, sizeof(err));
}

// It runs on the first copier's machine.
static void tend_command(struct mirroring *x)
{
    if (x->doomed_is_due) {
        run_say(x->r, "the command's process ends");
        sim_process_kill(x->command.p);
        sim_detach(x->command.p);
        x->command.p = NULL;
        x->doomed = NULL;
        x->doomed_is_due = false;
    } else if (x->doomed && !x->command.p) {
        if (!x->transferring)
            run_say(x->r, "a promotion begins, with a gap of %lld", (long long)x->doomed->gap);
        x->command.host = x->copiers->host;
        start_process(x, &x->command, x->transferring ? transfers_command_main : promoter_main);
    }
}

static void crash(struct mirroring *x, struct station *s, bool power_cut)
{
    if (!s->p)
        return;
    if (s == &x->source)
        run_say(x->r, "the source: %s", power_cut ? "power cut" : "killed");
    else
        run_say(x->r, "the copier at place %u is killed", place_of(x, s));
    if (power_cut)
        sim_power_cut(s->host);
    else
        sim_process_kill(s->p);
    sim_detach(s->p);
    s->p = NULL;
    s->due = now(x) + run_skewed(x->r, 1, 1000) * MS;
    x->r->sum->mirror_kills++;
}

static void heal_links(struct mirroring *x)
{
    for (struct station *s = x->copiers; s < x->copiers + x->copiers_n; s++)
        for (uint32_t other = 1; other <= SOURCE_PLACE; other++) {
            bool cut = other == SOURCE_PLACE && x->isolate_source;
            sim_link_cut(x->r->w, place_of(x, s), other, cut);
            sim_link_cut(x->r->w, other, place_of(x, s), cut);
        }
}

static void trouble(struct mirroring *x)
{
    struct run *r = x->r;
    struct station *s = &x->copiers[run_below(r, x->copiers_n)];
    uint32_t what = run_below(r, 10), here = place_of(x, s);
    uint32_t there = run_chance(r, 1, 3) ? SOURCE_PLACE : 1 + run_below(r, x->c->n);
    heal_links(x);
    if (what < 3) {
        crash(x, s, false);
    } else if (what < 5) {
        crash(x, &x->source, what == 3);
    } else if (what == 5 && s->p) {
        run_say(r, "the copier at place %u sleeps", here);
        sim_process_pause(s->p, cluster_a_while(x->c));
    } else if (what < 8) {
        run_say(r, "the connections between places %u and %u break", here, there);
        sim_link_reset(r->w, here, there);
    } else {
        run_say(r, "nothing gets from place %u to place %u", what == 8 ? here : there,
                what == 8 ? there : here);
        sim_link_cut(r->w, what == 8 ? here : there, what == 8 ? there : here, true);
    }
}

void mirroring_tend(struct mirroring *x)
{
    const char *text = "";
    if (!x || (x->done && !x->transferring))
        return;
    if (x->source.p && broker_error(x->broker, &text))
        run_fail(x->r, "the source failed: %s", text);
    x->calm = x->finishing && x->promoting;
    if (x->calm || x->isolate_source)
        heal_links(x);
    if (!x->calm && now(x) >= x->trouble_at) {
        trouble(x);
        x->trouble_at = now(x) + run_below(x->r, 1500) * MS;
    }
    if (x->crash_source) {
        crash(x, &x->source, true);
        stray_empty_rings(x->source.host);
    }
    x->crash_source = false;
    if (script_take(SCRIPT_KILL))
        crash(x, x->copiers, false);
    tend_command(x);
    if (!x->source.p && now(x) >= x->source.due)
        mirroring_start_source(x);
    for (struct station *s = x->copiers; s < x->copiers + x->copiers_n; s++)
        if (now(x) < x->copiers_from)
            crash(x, s, false);
        else if (!s->p && now(x) >= s->due)
            start_copier(x, s);
}

static void configure_target(struct cluster *c, struct machine *m, struct config *cfg)
{
    (void)c;
    (void)m;
    machine_set(cfg, "log.cleaner.backoff.ms", "500");
}

void mirroring_spawn(struct mirroring *x, fiber_fn fn, void *arg)
{
    SL_ASSERT(fiber_spawn(x->c->people, fn, arg, 0));
    io_doorbell(NULL, reactor_io(x->c->people));
}

static struct sim_host *host_at(struct run *r, uint32_t place)
{
    struct sim_host *h = sim_host_create(r->w);
    sim_host_place(h, place);
    return h;
}

struct mirroring *mirroring_start(struct cluster *c)
{
    static const enum scene SCENES[] = {SCENE_PLANNED,   SCENE_PLANNED, SCENE_FORCED,
                                        SCENE_TRUNCATED, SCENE_PLANNED, SCENE_RECREATED,
                                        SCENE_FORCED,    SCENE_STALE,   SCENE_PLANNED};
    struct run *r = c->r;
    struct mirroring *x = calloc(1, sizeof(*x));
    SL_ASSERT(x);
    x->c = c;
    x->r = r;
    x->scene = CHOICE("scene", SCENES[r->seed % SL_ARRAY_LEN(SCENES)]);
    x->namesake = CHOICE("namesake", r->seed % 4 == 0);
    x->append_time = CHOICE("append-time", run_chance(r, 1, 4));
    x->copiers_n = CHOICE("copiers", 1 + run_below(r, COPIERS));
    x->copiers_from = UINT64_MAX;
    x->trouble_at = CHOICE("mirror-troubles", true) ? now(x) + SEC : UINT64_MAX;
    x->cfg = (struct mirror_config){
        .name = MIRROR_NAME,
        .source = {.brokers = "10.0.0.6", .id = "copier", .timeout_ms = CLUSTER_TIMEOUT_MS},
        .target = {.brokers = "10.0.0.1,10.0.0.2,10.0.0.3", .id = "copier", .timeout_ms = CLUSTER_TIMEOUT_MS},
        .topics = "m*",
        .groups = "*",
        .settings_exclude = "max.message.bytes,message.timestamp.before.max.ms",
        .replicas = (int16_t)SL_MIN(c->n, 3u),
        .topics_ms = 1000,
        .groups_ms = 400,
        .report_ms = 500};
    x->cfg.fetch_bytes = 1024u << run_below(r, 8);
    x->source.host = host_at(r, SOURCE_PLACE);
    for (struct station *s = x->copiers; s < x->copiers + x->copiers_n; s++) {
        s->host = host_at(r, place_of(x, s));
        if (CHOICE("wrong-offsets", r->seed % 7 == 0))
            sim_link_alter(r->w, SOURCE_PLACE, place_of(x, s), source_damage_offset, x);
    }
    c->configure = configure_target;
    mirroring_spawn(x, story_direct_mirror, x);
    return x;
}

static bool is_done(struct cluster *c)
{
    return c->mirroring->done && !c->mirroring->transferring;
}

static bool has_resumed(struct cluster *c)
{
    return !c->mirroring->finishing;
}

static void trouble_target(struct cluster *c)
{
    struct machine *m = cluster_victim(c);
    uint32_t what = run_below(c->r, 4);
    cluster_heal(c);
    if (what < 2)
        machine_crash(c, m, what == 0, cluster_a_while(c));
    for (uint32_t other = 1; what == 2 && other <= c->n; other++)
        cluster_cut(c, (uint32_t)m->id, other, true);
}

// The faults begin again, and end before the last transfers. With default timeouts a failover would outlast all the commands.
static void run_transfers(struct mirroring *x)
{
    struct cluster *c = x->c;
    x->transferring = x->target_troubled = true;
    mirroring_spawn(x, transfers_direct, x);
    cluster_await(c, has_resumed, "the transfers begin");
    for (uint32_t n = CHOICE("transfer-troubles", 12u); n && !x->finishing; n--) {
        if (!c->default_timeouts)
            trouble_target(c);
        cluster_pass(c, cluster_a_while(c));
    }
    x->finishing = true;
    cluster_calm(c);
    x->target_troubled = false;
    cluster_await(c, is_done, "the transfers are checked");
}

void mirroring_finish(struct mirroring *x)
{
    if (!x)
        return;
    x->finishing = true;
    cluster_await(x->c, is_done, "the mirror is promoted and checked");
    if (x->scene <= SCENE_FORCED && CHOICE("transfers", true))
        run_transfers(x);
    crash(x, &x->source, false);
    for (struct station *s = x->copiers; s < x->copiers + x->copiers_n; s++)
        crash(x, s, false);
}
