#include "bench/load/compare/compare_private.h"

#include <math.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <sys/wait.h>
#include <unistd.h>

#include "bench/load/load.h"
#include "bench/load/replay/replay.h"
#include "bench/load/replay/target.h"
#include "bench/load/unused.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/client/client.h"
#include "engine/client/program.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/keys.h"

// ---- the loads ------------------------------------------------------------------------------------------------------
const char *compare_unsuitable_topic(const struct plan *given, bool may_exist)
{
    if (strlen(given->topic) > 200)
        return "topic, a prefix here, is longer than 200 bytes";
    if (given->recorded && strlen(given->topic) > 150)
        return "topic, a prefix here, is longer than 150 bytes";
    return given->create || may_exist ? NULL : "compare creates topics of its own: remove create=0";
}

static const char *unsuitable(const struct session *s, const struct plan *given)
{
    const struct plan *p = s->contenders[0][0].plan;
    if (!(p->producers + p->transactors))
        return "compare needs a load with producers: the modes produce, e2e, mixed or txn, or else `commit "
               "ramp`";
    return compare_unsuitable_topic(given, false);
}

static bool names_a_load(const struct plan *p)
{
    return p->set_by_mode || p->from_workload || p->recorded;
}

static struct plan *plan_of_load(const struct plan *given, uint32_t load)
{
    struct plan *p = plan_copy(given);
    if (p->recorded || plan_is_ramp(p))
        return p;
    plan_default(p, "duration.s", p->records ? "0" : "5");
    plan_default(p, "warmup.s", p->records ? "0" : "1");
    if (names_a_load(given))
        return p;
    plan_default(p, "partitions", "12");
    plan_default(p, "batch.bytes", "16000"); // as Java's producer fills them by default
    plan_default(p, "producers", load ? "4" : "1");
    if (load) {
        p->rate = 0;
    } else {
        plan_default(p, "rate", "10000");
        plan_default(p, "consumers", "1");
        plan_default(p, "stamp", "1");
    }
    return p;
}

// A copy of `given` that runs on the contender's cluster, in its topics.
static struct plan *plan_on(const struct contender *k, const struct plan *given)
{
    const struct compare_config *config = k->session->config;
    struct plan *p = plan_copy(given);
    char topic[256], err[64];
    snprintf(topic, sizeof(topic), "%.200s-%s-%016llx-%c%u", given->topic,
             given->recorded ? "replay" : "compare", (unsigned long long)k->session->tag, 'a' + k->side,
             k->load + 1);
    if (given->create)
        SL_ASSERT(plan_set(p, "topic", k->plan ? k->plan->topic : topic, err, sizeof(err)) == 0);
    SL_ASSERT(plan_set(p, "brokers", config->brokers[k->side], err, sizeof(err)) == 0);
    if (config->metrics[k->side])
        SL_ASSERT(plan_set(p, "metrics", config->metrics[k->side], err, sizeof(err)) == 0);
    if (config->pids[k->side])
        SL_ASSERT(plan_set(p, "pids", config->pids[k->side], err, sizeof(err)) == 0);
    if (given->recorded)
        replay_size_plan(config->replay, p, 0);
    if (config->topic_config[k->side]) {
        struct sbuf merged = {0};
        existing_merge(given->topic_config, config->topic_config[k->side], &merged);
        SL_ASSERT(plan_set(p, "topic.config", sbuf_cstr(&merged), err, sizeof(err)) == 0);
        sbuf_free(&merged);
    }
    return p;
}

uint32_t compare_add(struct session *s, const char *name, const char *purpose, const struct plan *plan)
{
    uint32_t index = s->result.loads_n;
    struct compare_load *load = compare_new_load(&s->result, name, plan);
    snprintf(load->purpose, sizeof(load->purpose), "%s", purpose ? purpose : "");
    for (uint32_t side = 0; side < compare_sides(&s->result); side++) {
        struct contender *k = &s->contenders[index][side];
        *k = (struct contender){.session = s,
                                .result = &s->result,
                                .load = index,
                                .side = side,
                                .security = s->config->security[side]};
        k->plan = plan_on(k, plan);
        if (s->config->alone)
            snprintf(k->label, sizeof(k->label), "%s", k->plan->brokers);
        else
            snprintf(k->label, sizeof(k->label), "%c (%.150s)", 'A' + side, k->plan->brokers);
    }
    return index;
}

void compare_note(struct session *s, uint32_t load, const char *fmt, ...)
{
    char text[1024];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    sbuf_printf(load == COMPARE_WHOLE ? &s->result.notes : &s->result.loads[load].notes, "%s\n", text);
}

// ---- one run --------------------------------------------------------------------------------------------------------
int compare_fail(const struct contender *k, const char *why)
{
    load_say("%s: %s", k->label, why);
    compare_note(k->session, COMPARE_WHOLE, "Warning: the load %s failed on %s: %s.",
                 k->result->loads[k->load].name, k->label, why);
    return 1;
}

int compare_check_faults(const struct conduct *c, void *arg)
{
    if (load_interrupted())
        return 1;
    return report_fault(c) ? compare_fail(arg, report_fault(c)) : 0;
}

void compare_warn_once(const struct contender *k, const char *what, const char *line)
{
    struct sbuf text = {0};
    int n = (int)strcspn(line, "\n");
    sbuf_printf(&text, "Warning: %s%s: %.*s.\n",
                k->result->alone ? "the cluster"
                : k->side        ? "B"
                                 : "A",
                what, n - (n && line[n - 1] == '.'), line);
    if (!strstr(sbuf_cstr(&k->result->notes), sbuf_cstr(&text)))
        sbuf_puts(&k->result->notes, sbuf_cstr(&text));
    sbuf_free(&text);
}

// What the commands did to the cluster is the result, however bad. Only a command that failed spoils the comparison.
static int check_commands(const struct conduct *c, struct contender *k)
{
    const struct effects *e = c->run->effects;
    char why[256];
    if (load_interrupted())
        return 1;
    for (const struct effect *command = e->commands; command < e->commands + e->n; command++) {
        if (isnan(command->at_s))
            return compare_fail(k, report_fault(c) ? report_fault(c) : "a command did not run");
        if (command->status > 0) {
            snprintf(why, sizeof(why), "the command %s ended with status %d", command->label,
                     (int)command->status);
            return compare_fail(k, why);
        }
    }
    for (const char *line = sbuf_cstr(&e->warnings); *line; line = strchr(line, '\n') + 1)
        compare_warn_once(k, "", line);
    if (report_fault(c))
        compare_warn_once(k, " had errors", report_fault(c));
    k->session->harmed |= report_fault(c) || !report_recovered(c);
    return 0;
}

static int keep_round(const struct conduct *c, void *arg)
{
    struct contender *k = arg;
    struct compare_side *side = &k->result->loads[k->load].sides[k->side];
    if (c->run->effects ? check_commands(c, k) : compare_check_faults(c, arg))
        return 1;
    // A cluster that stalls for a whole round has records under way at its end.
    if (!c->total.acked && !c->drained.acked && !c->unacknowledged)
        return compare_fail(k, "no record was due in the measured time: raise duration.s or records");
    compare_keep_round(k->result, k->load, k->side, c);
    side->flaws[COMPARE_UNHEALTHY][side->rounds - 1] = k->session->problems[k->side][0] != 0;
    side->flaws[COMPARE_FAULTY][side->rounds - 1] = report_fault(c) != NULL;
    if (k->session->config->on_round)
        k->session->config->on_round(k->session->config->arg, k->side, c);
    return 0;
}

// The command's output goes to standard error, because standard output may carry the JSON.
static bool run_shell(const char *command)
{
    char *words[] = {"sh", "-c", "eval \"$1\" >&2", "sh", (char *)(uintptr_t)command, NULL};
    pid_t pid;
    int status;
    return posix_spawn(&pid, "/bin/sh", NULL, NULL, words, environ) == 0 && waitpid(pid, &status, 0) == pid &&
           status == 0;
}

// It also names the side to the commands of --at, which inherit the environment too.
static int run_between(const struct contender *k)
{
    const char *between = k->session->config->between;
    SL_ASSERT(setenv("SLUICE_BENCH_SIDE", k->side ? "b" : "a", 1) == 0);
    if (!between || run_shell(between))
        return 0;
    return load_interrupted() ? 1 : compare_fail(k, "the command of --between failed");
}

static int run_load(struct contender *k, struct plan *plan, struct schedule *schedule,
                    int (*done)(const struct conduct *, void *))
{
    const struct compare_config *config = k->session->config;
    struct load l = {.plan = plan,
                     .security = k->security,
                     .replay = config->replay,
                     .command = config->command,
                     .schedule = schedule,
                     .allow_backlog = !config->alone || !config->replay || k->session->ramp,
                     .quiet = config->quiet || (!(config->alone && config->replay && !k->session->ramp) &&
                                                !isatty(STDERR_FILENO)),
                     .done = done,
                     .arg = k,
                     .created = k->created};
    if (l.replay)
        replay_size_plan(l.replay, plan, ++k->session->runs);
    int status = load_run(&l);
    k->created |= l.created;
    if (l.err[0] && status == 2)
        load_say("%s", l.err);
    else if (l.err[0] && !load_interrupted())
        compare_fail(k, l.err);
    if (l.replay && done && !l.err[0]) // else the run did not begin, and no member has joined
        target_delete_groups(plan, k->security, l.replay->groups_n, member_group);
    return status;
}

int compare_run_once(struct contender *k, struct plan *plan, int (*done)(const struct conduct *, void *))
{
    return done && run_between(k) ? 1 : run_load(k, plan, NULL, done);
}

static int warm(struct contender *k)
{
    const struct compare_config *config = k->session->config;
    if (config->warm_s <= 0)
        return 0;
    struct plan *p = plan_copy(k->plan);
    p->warmup_s = 0;
    char seconds[32], err[128];
    snprintf(seconds, sizeof(seconds), "%.15g", config->warm_s);
    SL_ASSERT(plan_set(p, "duration.s", seconds, err, sizeof(err)) ==
              0); // as given, so that it also ends a load with records
    if (!config->quiet)
        load_say("%s: warming %s for %g s", k->result->loads[k->load].name, k->label, p->duration_s);
    int status = compare_run_once(k, p, compare_check_faults);
    plan_free(p);
    return status;
}

struct probe {
    struct contender contender; // first, because that is what a run's `done` gets
    int (*done)(const struct conduct *, void *);
    void *arg;
};

static int probe_done(const struct conduct *c, void *arg)
{
    struct probe *p = arg;
    return compare_check_faults(c, &p->contender) ? 1 : p->done(c, p->arg);
}

int compare_probe(struct session *s, uint32_t load, uint32_t side, const struct plan *other,
                  int (*done)(const struct conduct *, void *), void *arg)
{
    struct contender *k = &s->contenders[load][side];
    struct probe probe = {*k, done, arg};
    struct plan *plan = other ? plan_on(k, other) : plan_copy(k->plan);
    int status = compare_run_once(&probe.contender, plan, done ? probe_done : NULL);
    k->created = probe.contender.created;
    plan_free(plan);
    return status;
}

void compare_await_health(const struct contender *k, double seconds)
{
    struct session *s = k->session;
    struct health_wait wait = {.plan = k->plan,
                               .security = k->security,
                               .label = s->config->quiet ? NULL : k->label,
                               .seconds = seconds,
                               .preferred = s->config->schedules != NULL,
                               .problem = s->problems[k->side]};
    if (!health_await(&wait) && !load_interrupted())
        compare_warn_once(k, " was not healthy before a round", wait.problem);
}

static int run_round(struct session *s, struct contender *k)
{
    const struct compare_load *load = &s->result.loads[k->load];
    const struct compare_side *side = &load->sides[k->side];
    uint32_t round = side->rounds;
    struct schedule *schedule = NULL;
    if (run_between(k)) // first, because it may be what repairs the cluster
        return 1;
    compare_await_health(k, s->config->settle_s);
    if (load_interrupted())
        return 1;
    if (s->config->schedules)
        schedule =
            memcpy(must_calloc(1, sizeof(*schedule)), &s->config->schedules[k->side], sizeof(*schedule));
    int status = run_load(k, k->plan, schedule, keep_round);
    free(schedule);
    if (!status && !s->config->quiet)
        load_say("%s: round %u of %u, %c: %.1f MB/s, p99 %s%.2f ms", load->name, round + 1, s->rounds,
                 'A' + k->side, side->values[COMPARE_MB_PER_S][round],
                 side->flaws[COMPARE_UNACKNOWLEDGED][round] > 0 ? COMPARE_AT_LEAST : "",
                 side->values[COMPARE_P99_MS][round]);
    return status;
}

int compare_measure(struct session *s, uint32_t load)
{
    uint32_t sides = compare_sides(&s->result);
    int status = 0;
    for (uint32_t side = 0; side < sides && !status; side++)
        status = warm(&s->contenders[load][side]);
    // A B, B A, A B: neither always runs in the wake of the other.
    for (uint32_t i = 0; i < sides * s->rounds && !status; i++)
        status = run_round(s, &s->contenders[load][(i + i / 2) % sides]);
    return status;
}

// ---- afterwards -----------------------------------------------------------------------------------------------------
// NULL, or why the topic is still there.
static const char *delete_topic(struct client *client, const char *name, int32_t timeout_ms,
                                struct arena *arena)
{
    struct kp_delete_topics_request_delete_topic_state topic = {.name = kp_str_of(name)};
    struct kp_delete_topics_request req = {.topics = &topic,
                                           .topics_n = 1,
                                           .topic_names = &topic.name,
                                           .topic_names_n = 1,
                                           .timeout_ms = timeout_ms};
    struct kp_delete_topics_response resp;
    arena_reset(arena);
    if (client_ask(client, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_DELETE_TOPICS, &req, &resp,
                   arena))
        return client_error(client);
    int16_t error = resp.responses_n == 1 ? resp.responses[0].error_code : KERR_UNKNOWN_SERVER_ERROR;
    return error && error != KERR_UNKNOWN_TOPIC_OR_PARTITION ? kerr_name(error) : NULL;
}

static int delete_topics(void *arg)
{
    const struct contender *k = arg;
    const struct plan *p = k->plan;
    struct client_config config = {.brokers = p->brokers,
                                   .id = LOAD_CLIENT_ID,
                                   .timeout_ms = (uint32_t)p->timeout_ms,
                                   .security = k->security,
                                   .resolve = client_resolve};
    char name[256], err[256];
    struct arena arena;
    struct client *client = client_create(reactor_current(), &config, err, sizeof(err));
    const char *why = client ? NULL : err;
    arena_init(&arena, 0);
    for (uint32_t i = 0; i < (uint32_t)p->topics && !why; i++) {
        plan_topic_name(p, i, name, sizeof(name));
        why = delete_topic(client, name, (int32_t)p->timeout_ms, &arena);
    }
    if (why)
        load_say("topic %s%s is left on %s (%s): remove it with `sluice topic delete`", p->topic,
                 p->topics > 1 ? "-*" : "", p->brokers, why);
    if (client)
        client_destroy(client);
    arena_free(&arena);
    return why != NULL;
}

int compare_drop(struct session *s, uint32_t load)
{
    int status = 0;
    for (struct contender *k = s->contenders[load]; k < s->contenders[load] + 2; k++) {
        char err[256];
        int rc = 0;
        if (k->created && s->config->keep_topics)
            load_say("%s: keeping the topics %s*", k->label, k->plan->topic);
        else if (k->created)
            rc = client_program(delete_topics, k, err, sizeof(err));
        if (rc < 0)
            load_say("topic %s is left on %s: %s", k->plan->topic, k->plan->brokers, err);
        k->created = false;
        status |= rc != 0;
    }
    return status;
}

// ---- the session ----------------------------------------------------------------------------------------------------
struct session *compare_open(const struct compare_config *config)
{
    if (!compare_can_write(config))
        return NULL;
    struct session *s = must_calloc(1, sizeof(*s));
    s->config = config;
    s->rounds = config->rounds ? config->rounds : VERDICT_ROUNDS;
    s->result.alone = config->alone;
    SL_ASSERT(getrandom(&s->tag, sizeof(s->tag), 0) == sizeof(s->tag));
    load_catch_signals();
    return s;
}

int compare_close(struct session *s, int status)
{
    struct comparison *result = &s->result;
    bool measured = false;
    for (uint32_t load = 0; load < result->loads_n; load++)
        measured |= compare_is_measured(result, &result->loads[load]);
    result->failed = status != 0;
    if (result->failed)
        compare_note(s, COMPARE_WHOLE,
                     "Warning: the benchmark ended early. This report has the rounds that were finished.");
    int failed = measured ? compare_present(s->config, result) : 0;
    failed |= s->harmed;
    if (load_interrupted() && !s->config->keep_topics)
        load_say("interrupted: deleting the topics");
    if (s->clean_up)
        s->clean_up(s);
    for (uint32_t load = 0; load < result->loads_n; load++) {
        failed |= compare_drop(s, load);
        for (uint32_t side = 0; side < compare_sides(result); side++)
            plan_free(s->contenders[load][side].plan);
    }
    compare_free(result);
    free(s);
    return load_interrupted() ? 128 + load_last_signal() : status ? status : failed;
}

static int run_all(struct session *s)
{
    int status = s->config->replay ? compare_replay_admit(s) : 0;
    if (!status && s->config->alone)
        return compare_replay_alone(s);
    // All topics first: a cluster that cannot take the load shows at once.
    for (uint32_t i = 0; i < 2 * s->result.loads_n && !status; i++)
        status = compare_probe(s, i / 2, i % 2, NULL, NULL, NULL);
    for (uint32_t load = 0; load < s->result.loads_n && !status; load++)
        status = compare_measure(s, load);
    return status;
}

int compare_run(const struct compare_config *config, const struct plan *plan)
{
    struct session *s = compare_open(config);
    if (!s)
        return 2;
    if (plan_is_search(plan))
        return compare_ramp(s, plan);
    char err[256] = "";
    // Commands need a rate, which the default load for throughput lacks.
    for (uint32_t load = 0; load < (names_a_load(plan) || config->schedules ? 1 : 2); load++) {
        struct plan *p = plan_of_load(plan, load);
        if (config->schedules)
            schedule_fit(config->schedules, p, err, sizeof(err));
        if (!load) // the first default load has all kinds of clients that the second has
            unused_warn(p);
        compare_add(s, names_a_load(plan) ? NULL : load ? "throughput" : "latency", NULL, p);
        plan_free(p);
    }
    const char *why = err[0] ? err : unsuitable(s, plan);
    if (why)
        load_say("%s", why);
    return compare_close(s, why ? 2 : run_all(s));
}
