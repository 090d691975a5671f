// See maintenance.h.
#include "tests/sim/cluster/latency/maintenance.h"

#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "tests/sim/cluster/latency/trial.h"
#include "tests/sim/cluster/setting.h"
#include "tests/sim/speed.h"
#include "tests/sim/steer.h"

#include <stdio.h>

enum {
    STEP_MS = 50,
    CALM_MS = 1500,
    // The node must come closer than ever within GAIN_MS plus the time of GAIN_WRITES, because its window grows by rounds of writes.
    // The longest waits were 0.85 s in seeds 1 to 16, and 3.5 s in three seeds with writes of 80 ms.
    GAIN_MS = 5000,
    GAIN_WRITES = 125,
    PATIENCE_MS = 120000,
    OLD_PARTITIONS = 128,
    OLD_BATCHES = 4000,
    ORDERED_BYTES = 24 << 20, // of a topic: less is copied within the first rounds
    LOAD_RATE_MAX = 400,
    BOUNDED_PERCENT = 20, // of the disk: the load up to which latency has a bound
    TIMES_CALM = 4,
    AMPLE_BUDGET_MS = 40,
    SLOW_PERCENT = 3, // of a few hundred writes; each partition that joins the ISR delays some
};

enum task { REBUILD, RETURN, MOVE, BELOW_MIN_ISR, TASKS };
static const char *const TASK_NAMES[TASKS] = {"a rebuild", "a return", "a move",
                                              "a rebuild below min.insync.replicas"};

// A topic that is written once. Its leaders are two nodes in turn, and the victim is the last of its replicas.
struct old_topic {
    const char *name;
    int32_t replicas_n;
    int32_t ids[OLD_PARTITIONS][3];
};

struct maintenance {
    struct trial t;
    enum task task;
    void (*configure)(struct cluster *c, struct machine *m, struct config *cfg); // the trial's
    uint64_t distance_ns; // the round trip between the victim and the others
    uint32_t load_percent, partitions, batch_bytes, batches; // the last three of each old topic
    struct old_topic old, needed;
    struct old_topic *topic; // that the operator works on
    bool working;
    uint32_t budget_ms; // to which the operator raises the latency budget; 0: it stays
};

static void configure(struct cluster *c, struct machine *m, struct config *cfg)
{
    const struct maintenance *x = SL_CONTAINER_OF(c, struct maintenance, t.c);
    x->configure(c, m, cfg);
    machine_set(cfg, "auto.leader.rebalance.enable", "false"); // clients would back off for each election
    machine_set(cfg, "sluice.journal.file.bytes", "%u", CHOICE("journal-mb", 8U) << 20);
    machine_set(cfg, "sluice.commit.max.bytes", "%d", 1 << 20);
    machine_set(cfg, "sluice.pool.bytes", "%d", 128 << 20);
    if (x->budget_ms) // with a smaller one, every change of the brokers' settings is refused
        machine_set(cfg, "log.cleaner.dedupe.buffer.size", "%d", 2 << 20);
}

static void draw(struct maintenance *x, struct run *r)
{
    struct trial *t = &x->t;
    trial_draw(t, r);
    x->configure = t->c.configure;
    t->c.configure = configure;
    t->replicas = t->c.n; // so that every disk has the whole load
    t->only_follows = t->spares_controller = true;
    uint64_t disk = CHOICE("disk-mb", 20 + run_below(r, 45)) * 1000000ULL;
    t->world.disk_bytes_per_s = disk;
    t->world.disk_requests_per_s = 3000;
    t->world.first_writes_commit = true;
    // Writes that are late whatever the disk's load, as on a machine whose cores are busy.
    t->world.disk_write.slow_ns = CHOICE("late-write-ms", t->world.disk_write.slow_ns / MS) * MS;
    STEER("late-write-ppm", t->world.disk_write.slow_ppm);
    t->world.recv_buffers = 64;
    t->world.recv_size = 64 << 10;
    t->world.sock_buffer = 1 << 20;
    x->load_percent = CHOICE("load-percent", 1 + run_below(r, 33));
    x->distance_ns =
        CHOICE("distance-ms", r->seed / TASKS % 3 == 2 ? (uint32_t)run_skewed(r, 1, 100) : 0) * MS;
    uint64_t load = disk * x->load_percent / 100;
    if (x->distance_ns) // it could stay in sync: half of replica.fetch.max.bytes arrives in a round
        load = SL_MIN(load, (512 << 10) * SEC / x->distance_ns);
    t->load.rate =
        (uint32_t)SL_MAX(load / LOAD_VALUE_MAX + 1, (uint64_t)(50 + run_below(r, LOAD_RATE_MAX - 50)));
    t->load.value_bytes = (uint32_t)(load / t->load.rate);
    x->partitions = CHOICE("old-partitions", (uint32_t)run_skewed(r, 1, OLD_PARTITIONS));
    x->batch_bytes =
        CHOICE("old-batch-bytes", (LOAD_VALUE_MAX - run_below(r, LOAD_VALUE_MAX / 2)) >> run_below(r, 7));
    x->batches =
        CHOICE("old-batches", (uint32_t)SL_MIN(disk * 3 / 2 / x->batch_bytes, (uint64_t)OLD_BATCHES));
}

// ---- the operator -------------------------------------------------------------------------------------------------------------
static void create(struct maintenance *x, struct visitor *v)
{
    static struct kp_create_topics_request_creatable_replica_assignment assignments[OLD_PARTITIONS];
    struct kp_create_topics_request_creatable_topic topic = {.name = kp_str_of(x->topic->name),
                                                             .num_partitions = -1,
                                                             .replication_factor = -1,
                                                             .assignments = assignments,
                                                             .assignments_n = (int32_t)x->partitions};
    struct kp_create_topics_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = PATIENCE_MS};
    struct kp_create_topics_response m = {0};
    for (uint32_t i = 0; i < x->partitions; i++)
        assignments[i] = (typeof(*assignments)){.partition_index = (int32_t)i,
                                                .broker_ids = x->topic->ids[i],
                                                .broker_ids_n = x->topic->replicas_n - (x->task == MOVE)};
    if (!visitor_ask(v, KEY_CREATE_TOPICS, 7, &request, &m) || m.topics->error_code)
        run_fail(x->t.r, "%s is not created", x->topic->name);
    fiber_sleep(SEC);
}

static void fill(struct maintenance *x, struct visitor *v)
{
    static const uint8_t VALUE[LOAD_VALUE_MAX];
    struct kp_produce_request_partition_produce_data part = {0};
    struct kp_produce_request_topic_produce_data topic = {
        .name = kp_str_of(x->topic->name), .partition_data = &part, .partition_data_n = 1};
    struct kp_produce_request request = {.transactional_id = kp_str_of(NULL),
                                         .acks = -1,
                                         .timeout_ms = PATIENCE_MS,
                                         .topic_data = &topic,
                                         .topic_data_n = 1};
    struct kp_produce_response m;
    size_t size = 0;
    batch_builder_reset(&v->batch);
    SL_ASSERT(!batch_builder_append(&v->batch, sim_wall_ms(x->t.r->w), (struct record_bytes){VALUE, 1},
                                    (struct record_bytes){VALUE, (int32_t)x->batch_bytes}, NULL, 0));
    SL_ASSERT(!batch_builder_finish(&v->batch, &BATCH_OPTIONS_DEFAULT, NULL, &part.records.p, &size));
    part.records.n = (int32_t)size;
    for (uint32_t i = 0; i < x->batches; i++) {
        part.index = (int32_t)((uint64_t)i * x->partitions / x->batches);
        if (v->node != x->topic->ids[part.index][0])
            visitor_move_to(v, x->topic->ids[part.index][0]);
        if (!visitor_ask(v, KEY_PRODUCE, 12, &request, &m) || m.responses->partition_responses->error_code)
            run_fail(x->t.r, "%s-%d takes no record", x->topic->name, part.index);
    }
}

static void move(struct maintenance *x, struct visitor *v)
{
    static struct kp_alter_partition_reassignments_request_reassignable_partition parts[OLD_PARTITIONS];
    struct kp_alter_partition_reassignments_request_reassignable_topic topic = {
        .name = kp_str_of(x->topic->name), .partitions = parts, .partitions_n = (int32_t)x->partitions};
    struct kp_alter_partition_reassignments_request request = {
        .timeout_ms = PATIENCE_MS, .allow_replication_factor_change = true, .topics = &topic, .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    for (uint32_t i = 0; i < x->partitions; i++)
        parts[i] = (typeof(*parts)){
            .partition_index = (int32_t)i, .replicas = x->topic->ids[i], .replicas_n = x->topic->replicas_n};
    if (!visitor_ask(v, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m) || m.error_code)
        run_fail(x->t.r, "%s is not reassigned", x->topic->name);
}

static void raise_budget(struct maintenance *x, struct visitor *v)
{
    struct setting_change c;
    char us[16];
    snprintf(us, sizeof(us), "%u", x->budget_ms * 1000);
    setting_change_init(&c, "", "sluice.disk.latency.budget.us", us);
    c.resource.resource_type = META_RES_BROKER;
    if (!visitor_ask(v, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c.request, &c.response) ||
        c.response.responses->error_code)
        run_fail(x->t.r, "the budget is not raised");
}

struct step {
    struct maintenance *x;
    void (*run)(struct maintenance *x, struct visitor *v);
};

static void run_step(void *arg)
{
    const struct step *s = arg;
    struct visitor v;
    visitor_init(&v, &s->x->t.c);
    v.timeout_ms = PATIENCE_MS;
    s->run(s->x, &v);
    visitor_end(&v);
    s->x->working = false;
}

static void operate(struct maintenance *x, struct old_topic *topic,
                    void (*run)(struct maintenance *x, struct visitor *v))
{
    struct step s = {x, run};
    x->topic = topic;
    x->working = true;
    clients_spawn(&x->t.c, run_step, &s);
    while (x->working)
        trial_pass(&x->t, STEP_MS);
}

static void add_topic(struct maintenance *x, struct old_topic *topic, const char *name, int32_t replicas)
{
    uint32_t victim = (uint32_t)x->t.victim->id, n = x->t.c.n;
    *topic = (struct old_topic){.name = name, .replicas_n = replicas};
    for (uint32_t i = 0; i < x->partitions; i++) {
        topic->ids[i][0] = (int32_t)((victim + i % 2) % n + 1);
        topic->ids[i][1] = (int32_t)((victim + (i + 1) % 2) % n + 1);
        topic->ids[i][replicas - 1] = (int32_t)victim;
    }
    operate(x, topic, create);
}

// ---- catching up --------------------------------------------------------------------------------------------------------------
struct distance {
    uint64_t has, lacks; // bytes
    bool in_sync;
};

static struct distance distance_of(struct maintenance *x, const char *name)
{
    struct distance d = {.in_sync = true};
    const struct machine *victim = x->t.victim;
    const struct meta_topic *topic =
        name ? meta_find_topic(cluster_image(&x->t.c), name, strlen(name)) : NULL;
    for (uint32_t i = 0; topic && i < topic->partitions_n; i++) {
        const struct meta_partition *p = &topic->partitions[i];
        const struct log *own = inside_log(victim, name, (int32_t)i);
        uint64_t has = own ? log_size_bytes(own) : 0;
        uint64_t all = log_size_bytes(inside_log(&x->t.c.nodes[p->leader - 1], name, (int32_t)i));
        d.has += has;
        d.lacks += all - SL_MIN(all, has);
        d.in_sync &= meta_ids_have(p->isr, p->isr_n, victim->id);
    }
    return d;
}

static struct distance whole_distance(struct maintenance *x)
{
    const char *const names[] = {LOAD_TOPIC, x->old.name, x->needed.name};
    struct distance sum = {.in_sync = true};
    for (size_t i = 0; i < SL_ARRAY_LEN(names); i++) {
        struct distance d = distance_of(x, names[i]);
        sum = (struct distance){sum.has + d.has, sum.lacks + d.lacks, sum.in_sync && d.in_sync};
    }
    return sum;
}

static unsigned long long written_kib(const struct maintenance *x, enum metric_id metric)
{
    return machine_metric(x->t.victim, metric) >> 10;
}

// Returns how long it took, in ms.
static uint32_t await_sync(struct maintenance *x)
{
    uint64_t closest = UINT64_MAX;
    uint32_t ms = 0, gained_at = 0;
    bool needed = x->needed.name && (uint64_t)x->batches * x->batch_bytes >= ORDERED_BYTES;
    for (struct distance d; !(d = whole_distance(x)).in_sync; ms += STEP_MS) {
        run_say(x->t.r, "  node %d lacks %llu KiB; commits %llu, write-back %llu, catching up %llu",
                x->t.victim->id, (unsigned long long)d.lacks >> 10, written_kib(x, METRIC_DISK_BYTES_COMMIT),
                written_kib(x, METRIC_DISK_BYTES_WRITEBACK), written_kib(x, METRIC_DISK_BYTES_CATCH_UP));
        if (d.lacks < closest) {
            closest = d.lacks;
            gained_at = ms;
        }
        if (ms - gained_at > GAIN_MS + GAIN_WRITES * x->t.world.disk_write.max_ns / MS)
            run_fail(x->t.r, "%s: node %d does not gain; it lacks %llu bytes after %u ms", x->t.name,
                     x->t.victim->id, (unsigned long long)d.lacks, ms);
        if (needed && distance_of(x, x->needed.name).in_sync) {
            needed = false;
            speed_at_most(x->t.r,
                          100.0 * (double)distance_of(x, x->old.name).has /
                              ((double)x->batches * x->batch_bytes),
                          75, "%s: %% of the other topic that is copied first", x->t.name);
        }
        trial_pass(&x->t, STEP_MS);
    }
    return ms;
}

static void measure(struct maintenance *x)
{
    struct trial *t = &x->t;
    const struct load_gauge *g = &t->load.gauges[LOAD_PRODUCE];
    uint64_t lacked = whole_distance(x).lacks + (x->task == MOVE ? distance_of(x, x->old.name).has : 0);
    t->removable = 0;
    uint32_t ms = await_sync(x);
    // What arrives meanwhile is copied too, until its partition is in sync.
    double copied = (double)SL_MAX(lacked, machine_metric(t->victim, METRIC_DISK_BYTES_CATCH_UP));
    double left = (double)t->world.disk_bytes_per_s * (1 - 0.021 * x->load_percent);
    run_say(t->r, "trial: %llu bytes in %u ms; %llu of %llu writes over %llu us, the longest %llu us",
            (unsigned long long)lacked, ms, (unsigned long long)g->slow, (unsigned long long)g->completed,
            (unsigned long long)g->limit_ns / 1000, (unsigned long long)g->longest_ns / 1000);
    if (x->load_percent <= BOUNDED_PERCENT && g->completed && !x->budget_ms)
        speed_at_most(t->r, 100.0 * (double)g->slow / (double)g->completed, SLOW_PERCENT,
                      "%s: %% of writes that take %d times the calm maximum", t->name, TIMES_CALM);
    // Otherwise the time is that of joining, or of round trips.
    if (lacked >= t->world.disk_bytes_per_s && t->world.disk_write.max_ns <= MS && !x->distance_ns)
        speed_at_least(t->r, 100 * copied / (ms / 1000.0) / left, x->budget_ms >= AMPLE_BUDGET_MS ? 70 : 40,
                       "%s: %% of what the producers leave of the disk", t->name);
    cluster_each_node(m, &t->c)
    {
        if (machine_metric(m, METRIC_SLOW_REMOVALS) || machine_metric(m, METRIC_SLOW_HAND_OVERS))
            run_fail(t->r, "%s: node %d takes a replica for a slow one", t->name, m->id);
    }
}

// ---- the story ----------------------------------------------------------------------------------------------------------------
static void stop_victim(struct trial *t)
{
    t->removable = 1U << t->victim->id;
    t->load.silent = t->victim->id;
    machine_stop(&t->c, t->victim);
    while (t->victim->state != MACHINE_DOWN)
        trial_pass(t, STEP_MS);
}

static void start_victim(struct trial *t)
{
    t->c.closing = false;
    t->victim->due = 0;
    for (uint32_t ms = 0; t->victim->state != MACHINE_UP || !broker_serving(t->victim->b); ms += STEP_MS) {
        if (ms > PATIENCE_MS)
            run_fail(t->r, "%s: node %d does not start", t->name, t->victim->id);
        trial_pass(t, STEP_MS);
    }
}

static void measure_calm(struct trial *t)
{
    struct load_gauge *g = &t->load.gauges[LOAD_PRODUCE];
    trial_mark(t);
    trial_pass(t, CALM_MS);
    // On a small disk, a piece each of reads, copies and write-back takes longer than that.
    uint64_t pieces_ns = 3ULL * IOSCHED_CALM_BYTES * SEC / t->world.disk_bytes_per_s;
    g->limit_ns = SL_MAX(TIMES_CALM * g->longest_ns, g->longest_ns + pieces_ns);
}

// The old records are written beside a light load, so that they are most of the backlog.
static void make_backlog(struct maintenance *x)
{
    struct trial *t = &x->t;
    uint32_t value_bytes = t->load.value_bytes;
    t->load.value_bytes = 1;
    if (x->task == BELOW_MIN_ISR) // while it still takes writes
        operate(x, &x->needed, fill);
    if (x->task != MOVE)
        stop_victim(t);
    operate(x, &x->old, fill);
    t->load.value_bytes = value_bytes;
    trial_pass(t, CHOICE("away-ms", 1000 + run_below(t->r, 1000)));
}

void story_maintenance(struct run *r)
{
    static struct maintenance x;
    struct trial *t = &x.t;
    x.task = (enum task)CHOICE("maintenance", (r->seed - 1) % TASKS);
    SL_ASSERT(x.task < TASKS);
    t->name = TASK_NAMES[x.task];
    if (CHOICE("raises-budget", false)) // from 3 ms to 6 s, with each task in turn
        x.budget_ms = CHOICE("budget-ms", 3U << (r->seed - 1) / TASKS % 12);
    draw(&x, r);
    trial_form(t);
    for (uint32_t id = (uint32_t)t->victim->id, other = id % t->c.n + 1; other != id;
         other = other % t->c.n + 1) {
        sim_link_delay(r->w, id, other, x.distance_ns / 2);
        sim_link_delay(r->w, other, id, x.distance_ns / 2);
    }
    add_topic(&x, &x.old, "old", 3);
    if (x.task == BELOW_MIN_ISR)
        add_topic(&x, &x.needed, "needed", 2);
    trial_warm_up(t);
    measure_calm(t);
    run_say(r, "trial: disk=%llu load=%u%% old_partitions=%u batches=%ux%u",
            (unsigned long long)t->world.disk_bytes_per_s, x.load_percent, x.partitions, x.batches,
            x.batch_bytes);
    if (x.budget_ms)
        operate(&x, NULL, raise_budget);
    make_backlog(&x);
    trial_mark(t);
    if (x.task == REBUILD || x.task == BELOW_MIN_ISR)
        machine_new_disk(&t->c, t->victim);
    if (x.task == MOVE)
        operate(&x, &x.old, move);
    else
        start_victim(t);
    t->load.silent = 0;
    measure(&x);
    trial_end(t);
    r->sum->events = sim_world_stats(r->w)->events;
    r->sum->virtual_ns = sim_now_ns(r->w);
    r->sum->hash = sim_trace_hash(r->w);
}
