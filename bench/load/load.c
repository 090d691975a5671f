#include "bench/load/load.h"

#include "bench/load/run.h"

#include <errno.h>
#include <signal.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <sys/resource.h>

#include "bench/load/about.h"
#include "bench/load/cost/meter.h"
#include "bench/load/replay/target.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/io/fiber.h"
#include "engine/io/make.h"

enum { PREP_MEMORY = 4 << 20 };

static atomic_uint signals;
static atomic_int last_signal;

static void on_signal(int number)
{
    last_signal = number;
    signals++;
}

void load_catch_signals(void)
{
    struct sigaction action = {.sa_handler = on_signal, .sa_flags = SA_RESTART}, hangup;
    sigaction(SIGINT, &action, NULL);
    sigaction(SIGTERM, &action, NULL);
    if (sigaction(SIGHUP, NULL, &hangup) == 0 && hangup.sa_handler != SIG_IGN) // nohup
        sigaction(SIGHUP, &action, NULL);
    signal(SIGPIPE, SIG_IGN); // a closed pipe must not end the program before it has cleaned up
}

bool load_interrupted(void)
{
    return signals > 0;
}

uint32_t load_signals(void)
{
    return signals;
}

int load_last_signal(void)
{
    return last_signal;
}

void load_say(const char *fmt, ...)
{
    char text[4096];
    struct sbuf shown;
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    sbuf_init(&shown);
    text_show(&shown, text, strlen(text), NULL);
    fprintf(stderr, "sluice bench: %s\n", sbuf_cstr(&shown));
    sbuf_free(&shown);
}

int load_write(const char *path, const struct sbuf *text)
{
    FILE *f = strcmp(path, "-") ? fopen(path, "w") : stdout;
    bool ok = f && fputs(sbuf_cstr(text), f) >= 0;
    if (f && (f == stdout ? fflush(f) : fclose(f)))
        ok = false;
    if (!ok)
        load_say("%s: %s", path, strerror(errno));
    return !ok;
}

// ---- preparing ----------------------------------------------------------------------------------------------------
static int spec_make(struct run *run, char *err, size_t cap)
{
    const struct plan *p = run->plan;
    struct prep_spec *spec = &run->spec;
    *spec = (struct prep_spec){.batch_bytes = (uint32_t)p->batch_bytes,
                               .compressible = (uint32_t)p->compressible,
                               .seed = (uint64_t)p->seed * 1000,
                               .json = p->record_format == PLAN_JSON,
                               .repeat = p->record_repeat};
    if (prep_parse_sizes(p->record_bytes, &spec->values) || prep_parse_sizes(p->key_bytes, &spec->keys))
        return sl_fail(err, cap, -EINVAL,
                       "record.bytes=%s key.bytes=%s: must be N, N-M, or N:weight,N-M:weight,... up to 16m",
                       p->record_bytes, p->key_bytes);
    if (plan_given(p, "keys") && spec->keys.largest &&
        (uint64_t)p->keys > prep_keys_that_fit(spec->keys.largest))
        return sl_fail(err, cap, -EINVAL,
                       "keys=%lld do not fit into %u bytes: raise key.bytes, or lower keys",
                       (long long)p->keys, spec->keys.largest);
    spec->key_space = SL_MIN((uint64_t)p->keys, prep_keys_that_fit(spec->keys.largest));
    spec->keys_repeat = p->transactors && spec->key_space < (uint64_t)p->txn_partitions;
    // Batches that are not full would have only the first few of the prepared sizes.
    spec->growing = p->payload_file[0] || spec->keys.largest || p->pool == PLAN_POOL_OFF ||
                    (spec->values.smallest < spec->values.largest && (p->rate > 0 || p->transactors));
    spec->stamp_header = p->stamp && (p->payload_file[0] || spec->json);
    if (p->payload_file[0]) {
        spec->payloads = &run->payloads;
        return payloads_read(&run->payloads, p->payload_file, p->payload_delimiter, err, cap);
    }
    if (p->stamp && !spec->json && spec->values.smallest < PREP_STAMP_SIZE)
        return sl_fail(err, cap, -EINVAL, "stamp=1 needs record.bytes of at least %d", PREP_STAMP_SIZE);
    return 0;
}

static void preps_make(struct run *run)
{
    const struct plan *p = run->plan;
    struct prep_feed feed;
    if (run->spec.growing || p->producers + p->transactors == 0)
        return;
    run->preps_n = (uint32_t)SL_MIN(SL_MAX((int64_t)PREP_MEMORY / p->batch_bytes, 2), (int64_t)RUN_PREPS_MAX);
    prep_feed_init(&feed, &run->spec, 0, 1);
    for (uint32_t i = 0; i < run->preps_n; i++) {
        run->preps[i] = prep_reset(NULL, 0, 1);
        prep_fill(run->preps[i], &feed, UINT64_MAX);
    }
    prep_feed_destroy(&feed);
}

static void pools_make(struct run *run)
{
    const struct plan *p = run->plan;
    struct pool_config config = {.spec = &run->spec,
                                 .codec = (unsigned)p->compression,
                                 .partitions = run->cluster.topics[0].parts_n,
                                 .full_rate = p->rate == 0,
                                 .memory = POOL_MEMORY / 2};
    run->stamped = run->spec.stamp_header = false;
    run->spec.growing = true; // for the batches that a pool has no memory for
    run->dues = p->stamp ? dues_new() : NULL;
    for (int64_t i = 0; i < p->threads && p->generator + i * p->generators < p->producers; i++) {
        config.number = (uint32_t)(p->generator + i * p->generators);
        run->pools[i] = pool_new(&config);
    }
}

// Where records come from depends on the topics as they are.
static void records_prepare(struct run *run, const struct load *l)
{
    struct pool_facts facts = run->cluster.facts;
    facts.commands = l->schedule != NULL;
    facts.shared = !run->created && !l->created;
    for (uint32_t i = 1; i < run->cluster.topics_n; i++)
        facts.uneven |= run->cluster.topics[i].parts_n != run->cluster.topics[0].parts_n;
    const char *obstacle = pool_obstacle(run->plan, &run->spec, facts);
    run->stamped = run->plan->stamp;
    if (!obstacle)
        pools_make(run);
    else if (run->plan->pool == PLAN_POOL_ON && run->plan->compression && run->plan->producers)
        snprintf(run->error, sizeof(run->error), "pool=1, but %s: remove pool", obstacle);
    else
        preps_make(run);
}

static int make_ios(struct io **ios, uint32_t n, char *err, size_t cap)
{
    struct io_made made;
    if (!io_make(&(struct io_config){.entries = 1024, .sockets = 16384}, ios, n, &made))
        return 0;
    snprintf(err, cap, "%s", made.err);
    return 1;
}

static void raise_limits(void)
{
    struct rlimit rl;
    if (getrlimit(RLIMIT_NOFILE, &rl) == 0 && rl.rlim_cur < rl.rlim_max) {
        rl.rlim_cur = rl.rlim_max;
        setrlimit(RLIMIT_NOFILE, &rl);
    }
    prctl(PR_SET_TIMERSLACK, 1000); // 1 us instead of 50: records come due by the clock
}

// ---- running ------------------------------------------------------------------------------------------------------
// The report states the topic as it is. Keys that depend on its size are checked again.
static void plan_follow_topic(struct plan *p, struct run *run)
{
    char why[256];
    p->partitions = run->cluster.topics[0].parts_n;
    p->replication = run->cluster.replicas;
    if (plan_check(p, why, sizeof(why)))
        snprintf(run->error, sizeof(run->error),
                 "topic %s exists with partitions=%lld, but %s: choose another topic=NAME",
                 run->cluster.topics[0].name, (long long)p->partitions, why);
}

static int run_load(struct run *run, struct load *l)
{
    struct reactor *first = reactor_group_get(run->group, 0);
    uint32_t threads = (uint32_t)run->plan->threads;
    SL_ASSERT(fiber_spawn(first, control_fiber, run, 512 << 10));
    reactor_run_until(first, &run->ready);
    l->created |= run->created;
    if (!run->error[0])
        plan_follow_topic(l->plan, run);
    struct meter *meter = !run->error[0] && l->done ? meter_start(run, l->quiet) : NULL;
    if (!run->error[0] && !run->replay && l->done)
        records_prepare(run, l);
    if (!run->error[0] && run->plan->start_ms)
        conduct_await_start(run, l->quiet);
    if (run->error[0] || load_interrupted()) {
        meter_free(meter);
        snprintf(l->err, sizeof(l->err), "%s", load_interrupted() ? "interrupted" : run->error);
        return 1;
    }
    if (!l->done)
        return 0;
    uint32_t used = prep_partitions_used(&run->spec, run->cluster.topics[0].parts_n);
    if (used < run->cluster.topics[0].parts_n && !l->quiet)
        load_say("there are %u keys, so only as many partitions of a topic get records", used);
    if (plan_given(run->plan, "keys") && run->spec.key_space > prep_keys_that_fit(run->spec.keys.smallest))
        load_say("the shortest keys can coincide, so there may be fewer than keys=%lld",
                 (long long)run->plan->keys);
    struct conduct *c = calloc(1, sizeof(*c));
    SL_ASSERT(c);
    c->run = run;
    c->meter = meter;
    c->schedule = l->schedule;
    c->quiet = l->quiet;
    c->allow_backlog = l->allow_backlog || run->plan->generators > 1; // the merge counts it
    snprintf(c->command, sizeof(c->command), "%s", l->command ? l->command : "");
    about_machine(c->machine, sizeof(c->machine));
    for (uint32_t i = 0; i < threads; i++)
        run->workers[i] = worker_create(run, i);
    if (l->catch_signals)
        load_catch_signals();
    SL_ASSERT(fiber_spawn(first, conduct_fiber, c, 512 << 10));
    int rc = reactor_group_run(run->group, false);
    if (rc)
        snprintf(l->err, sizeof(l->err), "the generator's threads failed");
    if (!rc && plan_has_own_groups(run->plan) && !c->unacknowledged) // else the cluster may be gone
        run->groups_to_delete = run->cluster.subscriptions_n;
    rc = rc ? 1 : l->done(c, l->arg);
    for (uint32_t i = 0; i < threads; i++)
        worker_destroy(run->workers[i]);
    meter_free(meter);
    effects_free(run->effects);
    free(c->rows);
    sbuf_free(&c->partial_rows);
    free(c);
    return rc;
}

int load_run(struct load *l)
{
    struct io *ios[RUN_THREADS_MAX] = {0};
    struct run run = {.plan = l->plan, .security = l->security, .replay = l->replay};
    uint32_t n = (uint32_t)l->plan->threads;
    int rc = 0;
    if (plan_is_ramp(l->plan) && l->plan->rate == 0)
        l->plan->rate = l->plan->ramp_from;
    plan_complete(l->plan);
    raise_limits();
    SL_ASSERT(getrandom(&l->plan->run_id, sizeof(l->plan->run_id), 0) == sizeof(l->plan->run_id));
    if (plan_check(l->plan, l->err, sizeof(l->err)) ||
        (!run.replay && spec_make(&run, l->err, sizeof(l->err))))
        rc = 2;
    if (run.replay && l->plan->consumers)
        run.dues = dues_new();
    if (!rc)
        rc = make_ios(ios, n, l->err, sizeof(l->err));
    if (!rc) {
        run.group = reactor_group_create(n, ios, 64, NULL);
        SL_ASSERT(run.group);
        rc = run_load(&run, l);
        reactor_group_destroy(run.group);
    }
    for (uint32_t i = 0; i < n; i++)
        if (ios[i])
            io_destroy(ios[i]);
    target_delete_groups(l->plan, l->security, run.groups_to_delete, member_group);
    for (uint32_t i = 0; i < run.preps_n; i++)
        prep_free(run.preps[i]);
    for (uint32_t i = 0; i < n; i++)
        pool_free(run.pools[i]);
    payloads_free(&run.payloads);
    dues_free(run.dues);
    cluster_free(&run.cluster);
    return rc;
}
