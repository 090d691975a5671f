// See trial.h.
#include "tests/sim/cluster/latency/trial.h"

#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/keys.h"
#include "tests/sim/speed.h"
#include "tests/sim/steer.h"

enum {
    STEP_MS = 100,
    PATIENCE_MS = 60000,
    STALL_MS = 20000,    // an operation with a bound that takes longer is not slow but stuck
    MARGIN_MS = 15,      // above the healthy maximum; half of the least delay that a fault adds
    HISTORY_WRITES = 12, // to each partition before the fault, on average
};

static const char *const TOPICS[LOAD_KINDS] = {LOAD_TOPIC, "__consumer_offsets", "__transaction_state"};
static const char *const KINDS[LOAD_KINDS] = {"writes", "offset commits", "transactions"};

// Nearer to the defaults than those of nodes.c, whose small files and short intervals would dominate the latency.
static const char *const SETTINGS[][2] = {
    {"replica.high.watermark.checkpoint.interval.ms", "5000"},
    {"log.retention.check.interval.ms", "300000"},
    {"unclean.leader.election.interval.ms", "300000"},
    {"message.max.bytes", "131072"},
    {"replica.fetch.max.bytes", "1048576"},
    {"max.incremental.fetch.session.cache.slots", "1000"},
    {"internal.metadata.log.segment.bytes", "1048576"},
    {"metadata.log.max.record.bytes.between.snapshots", "1000000"},
    {"transaction.state.log.num.partitions", "1"},
    {"transaction.max.timeout.ms", "3600000"},
    {"sluice.pool.bytes", "67108864"},
    {"sluice.journal.file.bytes", "1048576"},
    {"sluice.commit.max.bytes", "262144"},
};

static void configure(struct cluster *c, struct machine *m, struct config *cfg)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(SETTINGS); i++)
        machine_set(cfg, SETTINGS[i][0], "%s", SETTINGS[i][1]);
    if (!CHOICE("slow-removal", 1))
        machine_set(cfg, "sluice.slow.replica.removal", "false");
    m->reactors = SL_CONTAINER_OF(c, struct trial, c)->reactors;
}

static void on_fail(void *run, const char *what)
{
    run_fail(run, "%s", what);
}

void trial_draw(struct trial *t, struct run *r)
{
    static struct sl_rand before_world;
    sl_rand_seed(&before_world, run_salted_seed(r) * 1019);
    r->rng = &before_world;
    r->k = (struct knobs){.writeback_ms = 1000};
    t->r = r;
    t->c = (struct cluster){.r = r, .min_isr = 2, .default_timeouts = true, .configure = configure};
    t->c.n = CLUSTER_VOTERS + CHOICE("extra-nodes", run_chance(r, 1, 2) ? 0 : 1 + run_below(r, 2));
    t->c.racks = run_chance(r, 1, 4);
    t->replicas = run_chance(r, 1, 4) ? t->c.n : 3;
    t->reactors = CHOICE("reactors", (uint32_t)run_skewed(r, 1, CLUSTER_REACTORS));
    t->load = (struct load){.c = &t->c, .producers = 1 + run_below(r, LOAD_PRODUCERS)};
    t->load.partitions = CHOICE("partitions", (uint32_t)run_skewed(r, 1, 32));
    t->load.rate = CHOICE("records-per-s", (20U << run_skewed(r, 0, 3)) + 5 * t->load.partitions);
    t->load.value_bytes = (uint32_t)run_skewed(r, 1, 2000);
    uint64_t write_ns = CHOICE("latency-us", 100 + run_below(r, 900)) * 1000ULL;
    sim_config_default(&t->world, run_salted_seed(r));
    t->world.disk_write = t->world.disk_sync = (struct sim_latency){write_ns / 2, write_ns, MS, 5000};
    t->world.verbose = r->trace;
    t->world.on_fail = on_fail;
    t->world.on_fail_arg = r;
    t->world.let_sleep = true;
    t->world.recv_buffers = 16;
}

// ---- time ---------------------------------------------------------------------------------------------------------------------
static uint32_t ms_since_mark(const struct trial *t, uint64_t at)
{
    return (uint32_t)((SL_MAX(at, t->since) - t->since) / MS);
}

static void see_isrs(struct trial *t, const struct meta_image *img)
{
    typeof(*t->seen) *seen = t->seen;
    t->in_sync = true;
    for (int kind = 0; kind < LOAD_KINDS; kind++) {
        const struct meta_topic *topic = meta_find_topic(img, TOPICS[kind], strlen(TOPICS[kind]));
        for (uint32_t i = 0; i < topic->partitions_n; i++, seen++) {
            const struct meta_partition *p = &topic->partitions[i];
            uint32_t isr = 0;
            for (uint32_t k = 0; k < p->isr_n; k++)
                isr |= 1U << p->isr[k];
            uint32_t left = seen->isr & ~isr;
            if (isr != seen->isr)
                run_say(t->r, "  %s-%u: leader %d, in sync %#x", TOPICS[kind], i, p->leader, isr);
            if (left & ~t->removable)
                run_fail(t->r, "%s: node %d leaves the ISR of %s-%u", t->name,
                         __builtin_ctz(left & ~t->removable), TOPICS[kind], i);
            if (p->isr_n < t->least_in_sync)
                run_fail(t->r, "%s: %s-%u has only %u replicas in sync", t->name, TOPICS[kind], i,
                         (unsigned)p->isr_n);
            seen->isr = isr;
            seen->removals += left != 0;
            t->removals += left != 0;
            t->most_removals = SL_MAX(t->most_removals, seen->removals);
            t->in_sync &= p->isr_n == p->replicas_n;
        }
    }
}

void trial_pass(struct trial *t, uint32_t ms)
{
    struct cluster *c = &t->c;
    for (uint32_t step = 0; ms; ms -= step) {
        step = SL_MIN(ms, (uint32_t)STEP_MS);
        sim_run(t->r->w, step * MS, NULL, NULL);
        cluster_each_node(m, c)
        {
            machine_tend(c, m, !c->closing);
        }
        const struct meta_image *img = cluster_image(c);
        if (t->load.silent && meta_find_broker(img, t->load.silent)->fenced)
            load_abandon(&t->load, t->load.silent);
        if (t->load.clients && img->offset > c->metadata_offset) {
            c->metadata_offset = img->offset;
            see_isrs(t, img);
        }
    }
}

static void await(struct trial *t, bool (*done)(struct trial *t), uint32_t ms, const char *what)
{
    for (uint32_t waited = 0; !done(t); waited += STEP_MS) {
        if (waited >= ms)
            run_fail(t->r, "%s: waited %u ms in vain until %s", t->name, ms, what);
        trial_pass(t, STEP_MS);
    }
    run_say(t->r, "%s", what);
}

// ---- the healthy cluster ------------------------------------------------------------------------------------------------------
static bool all_serve(struct trial *t)
{
    cluster_each_node(m, &t->c)
    {
        if (m->state != MACHINE_UP || !broker_serving(m->b))
            return false;
    }
    return true;
}

void trial_form(struct trial *t)
{
    struct run *r = t->r;
    struct cluster *c = &t->c;
    r->w = sim_world_create(&t->world);
    SL_ASSERT(r->w);
    r->rng = sim_rand(r->w);
    r->host = sim_host_create(r->w);
    if (r->verbose)
        machines_say_logs(c);
    cluster_each_node(m, c)
    {
        m->id = (int32_t)(m - c->nodes) + 1;
        m->second_drive = CHOICE("second-drive", run_chance(r, 1, 5));
        m->metadata_drive = CHOICE("metadata-drive", run_chance(r, 1, 4));
        machine_new_disk(c, m);
    }
    struct machine *slower = t->always_slower_ns ? &c->nodes[run_below(r, c->n)] : NULL;
    if (slower)
        disks_slow(c, slower, DISK_ALL, t->always_slower_ns);
    clients_init(c);
    await(t, all_serve, PATIENCE_MS, "all nodes serve");
    c->closing = true;
    t->controller = cluster_image(c)->controller_id;
    bool controls = CHOICE("victim-controls", run_chance(r, 1, 3)) && !t->spares_controller;
    t->victim = &c->nodes[((uint32_t)t->controller - 1 + (controls ? 0 : 1 + run_below(r, c->n - 1))) % c->n];
    t->victim = slower ? slower : t->victim;
    STEER("only-follows", t->only_follows);
    run_say(r, "trial: %s; victim=%d controller=%d nodes=%u replicas=%u reactors=%u partitions=%u rate=%u",
            t->name, t->victim->id, t->controller, c->n, t->replicas, t->reactors, t->load.partitions,
            t->load.rate);
}

static bool may_lead(const struct trial *t, const char *topic, uint32_t partition, int32_t id)
{
    if (t->load.clients || (t->txns_cross && topic == TOPICS[LOAD_TXNS]))
        return id == t->victim->id;
    if (t->txns_cross && topic == TOPICS[LOAD_PRODUCE] && !partition)
        return id != t->victim->id && (id == t->controller) == t->to_controller;
    return !t->only_follows || id != t->victim->id;
}

// The victim has a replica of each topic's first partition.
static void draw_replicas(struct trial *t, const char *topic, uint32_t partition, int32_t ids[CLUSTER_NODES])
{
    do {
        for (uint32_t i = 0; i < t->c.n; i++) {
            uint32_t at = run_below(t->r, i + 1);
            ids[i] = ids[at];
            ids[at] = (int32_t)i + 1;
        }
    } while (!may_lead(t, topic, partition, ids[0]) ||
             (!partition && !meta_ids_have(ids, t->replicas, t->victim->id)));
}

int32_t trial_create_topic(struct trial *t, struct visitor *v, const char *name, uint32_t partitions)
{
    static int32_t ids[LOAD_PARTITIONS][CLUSTER_NODES];
    static struct kp_create_topics_request_creatable_replica_assignment assignments[LOAD_PARTITIONS];
    struct kp_create_topics_request_creatable_topic topic = {.name = kp_str_of(name),
                                                             .num_partitions = -1,
                                                             .replication_factor = -1,
                                                             .assignments = assignments,
                                                             .assignments_n = (int32_t)partitions};
    struct kp_create_topics_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = PATIENCE_MS};
    struct kp_create_topics_response m = {0};
    SL_ASSERT(partitions <= LOAD_PARTITIONS);
    for (uint32_t i = 0; i < partitions; i++) {
        draw_replicas(t, name, i, ids[i]);
        assignments[i].partition_index = (int32_t)i;
        assignments[i].broker_ids = ids[i];
        assignments[i].broker_ids_n = (int32_t)t->replicas;
    }
    if (!visitor_ask(v, KEY_CREATE_TOPICS, 7, &request, &m) || m.topics->error_code)
        run_fail(t->r, "%s is not created", name);
    return ids[0][0];
}

static void create_topics(void *trial)
{
    struct trial *t = trial;
    struct visitor v;
    visitor_init(&v, &t->c);
    v.timeout_ms = PATIENCE_MS;
    t->txn_leader = trial_create_topic(t, &v, TOPICS[LOAD_PRODUCE], t->load.partitions);
    t->txn_coordinator = trial_create_topic(t, &v, TOPICS[LOAD_TXNS], 1);
    (void)trial_create_topic(t, &v, TOPICS[LOAD_OFFSETS], 1);
    visitor_end(&v);
    fiber_sleep(SEC);
    load_start(&t->load);
}

static bool all_work(struct trial *t)
{
    return t->load.gauges[LOAD_OFFSETS].completed > 1 && t->load.gauges[LOAD_TXNS].completed > 1;
}

static bool has_history(struct trial *t)
{
    for (int kind = 0; kind < LOAD_KINDS; kind++)
        if (t->load.gauges[kind].completed / (kind == LOAD_PRODUCE ? t->load.partitions : 1) < HISTORY_WRITES)
            return false;
    return true;
}

void trial_warm_up(struct trial *t)
{
    clients_spawn(&t->c, create_topics, t);
    await(t, all_work, PATIENCE_MS, "the clients work");
    trial_mark(t);
    await(t, has_history, 5 * PATIENCE_MS, "the healthy latency is known");
    for (int kind = 0; kind < LOAD_KINDS; kind++)
        t->load.gauges[kind].limit_ns = t->load.gauges[kind].longest_ns + MARGIN_MS * MS;
    trial_pass(t, run_below(t->r, 500));
    trial_mark(t);
}

// ---- checks -------------------------------------------------------------------------------------------------------------------
void trial_mark(struct trial *t)
{
    t->since = sim_now_ns(t->r->w);
    for (struct load_gauge *g = t->load.gauges; g < t->load.gauges + LOAD_KINDS; g++)
        *g = (struct load_gauge){.limit_ns = g->limit_ns};
}

void trial_expect(struct trial *t, enum load_kind kind, uint32_t longest_ms, uint32_t recovery_ms)
{
    const struct load_gauge *g = &t->load.gauges[kind];
    load_measure_outstanding(&t->load);
    uint32_t longest = (uint32_t)(g->longest_ns / MS), recovery = ms_since_mark(t, g->slow_until);
    uint32_t limit = (uint32_t)(g->limit_ns / MS), watched = ms_since_mark(t, sim_now_ns(t->r->w));
    run_say(t->r, "trial: %s take up to %u ms, and over %u ms for %u of %u ms", KINDS[kind], longest, limit,
            recovery, watched);
    if (longest > SL_MAX(longest_ms, (uint32_t)STALL_MS))
        run_fail(t->r, "%s: %s take up to %u ms", t->name, KINDS[kind], longest);
    if (longest_ms != TRIAL_UNBOUNDED)
        speed_at_most(t->r, longest, longest_ms, "%s: the longest of the %s, ms of %u", t->name, KINDS[kind],
                      longest_ms);
    if (recovery_ms != TRIAL_UNBOUNDED)
        speed_at_most(t->r, recovery, recovery_ms, "%s: ms until %s recover", t->name, KINDS[kind]);
}

static bool is_in_sync(struct trial *t)
{
    return t->in_sync;
}

void trial_heal(struct trial *t, uint32_t within_ms)
{
    cluster_heal(&t->c);
    t->c.closing = false;
    trial_mark(t);
    await(t, is_in_sync, within_ms ? within_ms + PATIENCE_MS : 0, "every replica is in sync");
    if (within_ms)
        speed_at_most(t->r, ms_since_mark(t, sim_now_ns(t->r->w)), within_ms, "%s: ms until all are in sync",
                      t->name);
    t->load.silent = 0;
}

static bool all_complete(struct trial *t)
{
    return t->load.gauges[LOAD_PRODUCE].completed && all_work(t);
}

void trial_end(struct trial *t)
{
    trial_mark(t);
    await(t, all_complete, PATIENCE_MS, "the clients still work");
}
