#include "bench/load/suite/suite.h"

#include <math.h>

#include "bench/load/load.h"
#include "bench/load/run.h"
#include "bench/load/suite/loads.h"

struct suite {
    struct compare_config config;
    const struct plan *given;
    struct session *session;
    uint32_t sides;
    struct target targets[2];
    double capacity[SUITE_LOADS][2]; // records a second, by side
    struct suite_size size;
    bool no_transactions; // a cluster refused them
    struct deletion {
        uint64_t records;
        uint32_t rounds;
    } deleted[2]; // during the current load
};

static const char *name_of(const struct suite *s, uint32_t side)
{
    return s->config.alone ? "the cluster" : side ? "B" : "A";
}

// ---- sizing ---------------------------------------------------------------------------------------------------------
static int admit(struct suite *s, uint32_t side)
{
    const char *address = s->config.brokers[side];
    struct plan *p = plan_copy(s->given);
    struct target *t = &s->targets[side];
    char err[1024];
    SL_ASSERT(plan_set(p, "brokers", address, err, sizeof(err)) == 0);
    int rc = target_inspect(p, s->config.security[side], t, err, sizeof(err));
    plan_free(p);
    if (rc) {
        load_say("%s: %s", address, err);
        return 1;
    }
    if (t->free_bytes < 0)
        load_say("warning: %s does not report its free space (DescribeLogDirs): check that it has room",
                 address);
    if (suite_fits(t, suite_probes_cost(s->given)))
        return 0;
    load_say("%s has %.3f GB free, too little even to size the suite: lower rate= or duration.s", address,
             t->free_bytes / 1e9);
    return 1;
}

// A record counts once every subscription has read it.
static int keep_capacity(const struct conduct *c, void *arg)
{
    const struct plan *p = c->run->plan;
    double *best = arg;
    uint64_t end = p->consumers ? SL_MAX(c->total.t_last_read, c->drained.t_last_read)
                                : SL_MAX(c->total.t_last_ack, c->drained.t_last_ack);
    double records = p->consumers ? (double)c->read_all / (double)p->subscriptions : (double)c->acked_all;
    if (p->spread == PLAN_RANDOM) // in the rounds, each of these records has a request of its own
        records = fmin(records, (double)(c->total.requests + c->drained.requests));
    if (end > c->run->t_begin)
        *best = fmax(*best, records / ((double)(end - c->run->t_begin) / 1e9));
    return 0;
}

static int probe(struct suite *s, enum suite_load load)
{
    struct plan *p = suite_probe_plan(s->given, load);
    uint32_t index = compare_add(s->session, SUITE[load].name, NULL, p);
    double *found = s->capacity[load];
    int status = 0;
    plan_free(p);
    for (uint32_t i = 0; i < SUITE_PROBE_RUNS * s->sides && !status; i++)
        status = compare_probe(s->session, index, i % s->sides, NULL, keep_capacity, &found[i % s->sides]);
    if (load == SUITE_TRANSACTIONS) {
        s->size.capacity[load] = fmax(found[0], found[1]);
        s->no_transactions = status != 0;
        return load_interrupted();
    }
    s->size.capacity[load] = fmin(found[0], found[s->sides - 1]);
    if (status || s->size.capacity[load] > 0)
        return status;
    load_say("%s delivered no record while the suite was sized: raise duration.s and drain.s",
             name_of(s, found[0] > 0));
    return 1;
}

static int fit_disks(struct suite *s)
{
    double share = 1;
    for (uint32_t side = 0; side < s->sides; side++)
        share *= suite_shrink(s->given, &s->size, &s->targets[side]);
    if (share <= 0) {
        load_say("the suite would write %.3f GB, which could fill the disks: lower duration.s, --rounds, "
                 "rate= or backlog=",
                 suite_loads_cost(s->given, &s->size).bytes / 1e9);
        return 1;
    }
    if (share < 1) {
        char text[160];
        snprintf(text, sizeof(text),
                 "to fit the disks, the loads are sized for %.0f %% of the capacity. Lower duration.s or "
                 "--rounds for higher rates.",
                 100 * share);
        load_say("warning: %s", text);
        compare_note(s->session, COMPARE_WHOLE, "Warning: %s", text);
    }
    return 0;
}

static int size_loads(struct suite *s)
{
    const char *where = s->config.alone ? "" : " to each cluster";
    struct suite_cost cost = suite_probes_cost(s->given);
    int status = 0;
    for (uint32_t side = 0; side < s->sides && !status; side++)
        status = admit(s, side);
    if (!status)
        load_say("sizing the suite takes about %.0f s and writes up to %.3f GB%s", cost.seconds * s->sides,
                 cost.bytes / 1e9, where);
    for (enum suite_load load = 0; load < SUITE_LOADS && !status; load++)
        status = SUITE[load].sized_by == load ? probe(s, load) : 0;
    if (!status)
        status = fit_disks(s);
    if (status)
        return status;
    cost = suite_loads_cost(s->given, &s->size);
    load_say("the suite takes about %.1f minutes and writes about %.3f GB%s", cost.seconds * s->sides / 60,
             cost.bytes / 1e9, where);
    return 0;
}

// ---- running --------------------------------------------------------------------------------------------------------
static void count_deleted(void *arg, uint32_t side, const struct conduct *c)
{
    struct suite *s = arg;
    s->deleted[side].records += c->total.deleted;
    s->deleted[side].rounds += c->total.deleted > 0;
}

static void note_retention(const struct suite *s, uint32_t index, uint32_t side)
{
    const struct deletion *d = &s->deleted[side];
    // The figures are medians, so they show only what happened in most rounds.
    if (2 * d->rounds > s->size.rounds)
        compare_note(s->session, index, "Retention on %s deleted %llu records, in %u of %u rounds.",
                     name_of(s, side), (unsigned long long)d->records, d->rounds, s->size.rounds);
    else
        compare_note(s->session, index,
                     "Warning: retention on %s deleted records in %u of %u rounds, so these figures do not "
                     "show its cost. "
                     "Lower the brokers' log.retention.check.interval.ms, or raise duration.s.",
                     name_of(s, side), d->rounds, s->size.rounds);
}

static void note_sizing(const struct suite *s, uint32_t index, const struct plan *p, const double capacity[2])
{
    double rate = plan_is_ramp(p) ? p->ramp_to : p->rate, cap = s->given->rate;
    bool capped = cap > 0 && rate >= floor(cap);
    char probe[96], share[96];
    if (s->config.alone)
        snprintf(probe, sizeof(probe), "the cluster carried %.0f records/s", capacity[0]);
    else
        snprintf(probe, sizeof(probe), "A carried %.0f records/s and B %.0f", capacity[0], capacity[1]);
    if (capped)
        snprintf(share, sizeof(share), "is capped by rate=%.12g", cap);
    else
        snprintf(share, sizeof(share), "%s %.0f %% of %s", plan_is_ramp(p) ? "rises to" : "is",
                 100 * rate / fmin(capacity[0], capacity[s->sides - 1]),
                 s->config.alone ? "that" : "the lower");
    compare_note(s->session, index, "In a short probe %s. The rate %s.", probe, share);
    for (int i = 0; i < 2 && capped && plan_is_ramp(p); i++)
        compare_note(s->session, i ? COMPARE_WHOLE : index,
                     "Warning: the rising rate ends at the cap rate=%.12g, so a cluster's highest rate may "
                     "lie above it.",
                     cap);
}

static int ignore_result(const struct conduct *c, void *arg)
{
    (void)c;
    (void)arg;
    return 0;
}

// Its topic stays until the session ends, because deleting it would disturb the next load.
static int run_load(struct suite *s, enum suite_load load)
{
    struct plan *p = suite_round_plan(s->given, load, &s->size),
                *fill = suite_fill_plan(s->given, load, &s->size);
    uint32_t index = compare_add(s->session, SUITE[load].name, SUITE[load].question, p);
    int status = 0;
    if (p->producers)
        note_sizing(s, index, p, s->capacity[SUITE[load].sized_by]);
    if (load == SUITE_BACKLOG)
        compare_note(
            s->session, index,
            "A backlog that fits a broker's memory is read from there. For reads from disk, raise backlog=.");
    s->deleted[0] = s->deleted[1] = (struct deletion){0};
    for (uint32_t side = 0; fill && side < s->sides && !status; side++)
        status = compare_probe(s->session, index, side, fill, ignore_result, NULL);
    if (!status)
        status = compare_measure(s->session, index);
    for (uint32_t side = 0; load == SUITE_RETENTION && side < s->sides && !status; side++)
        note_retention(s, index, side);
    plan_free(fill);
    plan_free(p);
    return status;
}

int suite_run(const struct compare_config *config, const struct plan *given, bool estimate)
{
    struct suite s = {.config = *config, .given = given, .sides = config->alone ? 1 : 2};
    char err[1024];
    if (suite_check(given, err, sizeof(err))) {
        load_say("%s", err);
        return 2;
    }
    s.size.rounds = s.config.rounds = config->rounds ? config->rounds : VERDICT_ROUNDS_MANY;
    s.size.warm_s = config->warm_s;
    s.config.on_round = count_deleted;
    s.config.arg = &s;
    s.session = compare_open(&s.config);
    if (!s.session)
        return 2;
    int status = size_loads(&s);
    for (enum suite_load load = 0; load < SUITE_LOADS && !status && !estimate; load++)
        status = load == SUITE_TRANSACTIONS && s.no_transactions ? 0 : run_load(&s, load);
    status = compare_close(s.session, status);
    return status ? status : s.no_transactions;
}
