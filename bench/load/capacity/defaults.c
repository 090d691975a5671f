#include "bench/load/capacity/defaults.h"

#include <math.h>

#include "bench/load/plan.h"
#include "engine/base/machine.h"

static const double UNMEASURED = 0.2; // of a step, unless warmup.s is given
static const double ROUND_STEPS = 1.5, LIMIT_S = 900, LIMIT_STEPS = 90;
static const double FEWEST_SAMPLES = 20; // in a step at the lowest rate
static const double LOWEST_SCALE = 0.1, REPLAY_WARM_S = 10;
enum { WARM_STEPS_MAX = 12, THREADS_MAX = 4, REPLICAS = 3 };

// Events with keys, which three applications read. Batches and linger are the defaults of Kafka's Java producer.
static const char *const APPLICATION[][2] = {
    {"partitions", "48"},   {"producers", "4"},       {"consumers", "1"},   {"subscriptions", "3"},
    {"own.groups", "1"},    {"key.bytes", "16"},      {"spread", "random"}, {"record.bytes", "300-2000"},
    {"compression", "lz4"}, {"batch.bytes", "16384"}, {"linger.ms", "5"}};

static void default_number(struct plan *p, const char *key, double value)
{
    char text[32];
    snprintf(text, sizeof(text), "%.15g", value);
    plan_default(p, key, text);
}

static void default_application(struct plan *p)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(APPLICATION); i++)
        plan_default(p, APPLICATION[i][0], APPLICATION[i][1]);
    if (!p->payload_file[0] && !plan_given(p, "compressible") && !p->record_repeat)
        plan_default(p, "record.format", "json");
    if (!p->consumers)
        plan_default(p, "subscriptions", "1");
}

void defaults_load(struct plan *p, uint32_t brokers)
{
    struct machine machine;
    if (p->recorded)
        return;
    if (p->committers || p->transactors)
        plan_default(p, "producers", "0");
    else if (!p->from_workload && !plan_has_other_mode(p))
        default_application(p);
    if (p->transactors) // each waits for its commit, so a few of them would measure the latency
        plan_default(p, "transactors", "64");
    if (p->producers && p->consumers)
        plan_default(p, "stamp", "1");
    machine_read(&machine, "");
    uint32_t clients = (uint32_t)SL_MAX(p->producers + p->committers + p->transactors, 1);
    uint32_t threads = SL_MIN(machine_cores(&machine) / 2, clients);
    default_number(p, "threads", fmax(fmin(threads, THREADS_MAX), 1));
    default_number(p, "replication", SL_MIN(brokers, (uint32_t)REPLICAS));
    // What is still outstanding by then has missed the bound, and a longer wait only costs time.
    default_number(p, "drain.s", fmin(fmax(2 * p->ramp_p99_ms / 1e3, 2), 10));
    default_number(p, "ramp.round.s", fmin(ROUND_STEPS * p->ramp_step_s, 3600));
    plan_complete(p);
}

static double whole_s(const struct plan *p, double nominal_s)
{
    return plan_given(p, "warmup.s") ? p->warmup_s + (1 - UNMEASURED) * nominal_s : nominal_s;
}

// A replay's steps take minutes, so it strides further, ends sooner, and has no limit of time.
static struct search_rules rules_of_replay(const struct plan *p, struct capacity *result)
{
    result->step_s = result->round_s = p->warmup_s + p->duration_s;
    return (struct search_rules){.first = p->scale,
                                 .lowest = fmin(LOWEST_SCALE, fmin(p->scale, p->ramp_to)),
                                 .highest = p->ramp_to,
                                 .stride = 2,
                                 .grid = 24,
                                 .warm_s = fmin(REPLAY_WARM_S, result->step_s),
                                 .limit_s = INFINITY};
}

static struct search_rules rules_of_keys(const struct plan *p, struct capacity *result)
{
    double first = plan_given(p, "ramp.from") ? p->ramp_from : 0;
    double lowest = ceil(FEWEST_SAMPLES / ((1 - UNMEASURED) * p->ramp_step_s));
    result->step_s = whole_s(p, p->ramp_step_s);
    result->round_s = whole_s(p, p->ramp_round_s);
    double longest = fmax(result->step_s, result->round_s / ROUND_STEPS);
    return (struct search_rules){
        .first = first,
        .lowest = fmin(lowest, first > 0 ? first : p->ramp_to),
        .highest = p->ramp_to,
        .stride = 1.2,
        .grid = 48,
        .overloads = true,
        .warm_least = 1,
        .warm_s = result->step_s,
        .limit_s = fmax(LIMIT_S, LIMIT_STEPS * longest * fmax((double)result->rounds / DEFAULTS_ROUNDS, 1))};
}

struct search_rules defaults_rules(const struct plan *p, double warm_s, struct capacity *result)
{
    struct search_rules rules = p->recorded ? rules_of_replay(p, result) : rules_of_keys(p, result);
    rules.warm_most = WARM_STEPS_MAX;
    if (warm_s >= 0) {
        double steps = fmin(ceil(warm_s / rules.warm_s), CAPACITY_STEPS_MAX / 4.0);
        rules.warm_least = rules.warm_most = SL_MAX(rules.warm_least, (uint32_t)steps);
        rules.warm_s = fmax(rules.warm_s, warm_s / fmax(steps, 1));
        rules.limit_s += warm_s * result->sides_n;
    }
    if (plan_given(p, "ramp.limit.s"))
        rules.limit_s = p->ramp_limit_s;
    return rules;
}

void defaults_step(struct plan *p, const struct search_order *order)
{
    p->ramp = false;
    *(p->recorded ? &p->scale : &p->rate) = order->rate;
    if (p->recorded && order->phase != CAPACITY_WARM)
        return;
    p->warmup_s = p->recorded ? 0 : plan_given(p, "warmup.s") ? p->warmup_s : UNMEASURED * order->seconds;
    p->duration_s = order->seconds - p->warmup_s;
}
