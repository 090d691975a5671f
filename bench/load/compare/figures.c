// This file turns rounds into figures, verdicts and warnings.
#include "bench/load/compare/result.h"

#include <math.h>
#include <string.h>

#include "bench/load/run.h"
#include "engine/base/sort.h"

enum quantity {
    HIGHEST_RATE,
    THROUGHPUT,
    MEDIAN,
    TAIL,
    PAUSE,
    E2E_MEDIAN,
    E2E_TAIL,
    CATCHUP,
    DRAIN,
    QUANTITIES
};

static const struct {
    const char *name;
    bool higher_is_better;
    enum quantity quantity;
} METRICS[COMPARE_METRICS] = {
    [COMPARE_HIGHEST_RATE] = {"highest records/s within the bound", true, HIGHEST_RATE},
    [COMPARE_MB_PER_S] = {"produced MB/s", true, THROUGHPUT},
    [COMPARE_RECORDS_PER_S] = {"produced records/s", true, THROUGHPUT},
    [COMPARE_OFFSETS_PER_S] = {"committed offsets/s", true, THROUGHPUT},
    [COMPARE_TRANSACTIONS_PER_S] = {"transactions/s", true, THROUGHPUT},
    [COMPARE_P50_MS] = {"latency p50 ms", false, MEDIAN},
    [COMPARE_P99_MS] = {"latency p99 ms", false, TAIL},
    [COMPARE_P999_MS] = {"latency p99.9 ms", false, TAIL},
    [COMPARE_P9999_MS] = {"latency p99.99 ms", false, TAIL},
    [COMPARE_SERVICE_P99_MS] = {"service p99 ms", false, TAIL},
    [COMPARE_COMMIT_P99_MS] = {"commit p99 ms", false, TAIL},
    [COMPARE_PAUSE_MS] = {"longest pause ms", false, PAUSE},
    [COMPARE_E2E_P50_MS] = {"end-to-end p50 ms", false, E2E_MEDIAN},
    [COMPARE_E2E_P99_MS] = {"end-to-end p99 ms", false, E2E_TAIL},
    [COMPARE_E2E_P999_MS] = {"end-to-end p99.9 ms", false, E2E_TAIL},
    [COMPARE_E2E_P9999_MS] = {"end-to-end p99.99 ms", false, E2E_TAIL},
    [COMPARE_READ_MB_PER_S] = {"consumed MB/s", true, THROUGHPUT},
    [COMPARE_CATCHUP_MB_PER_S] = {"catch-up MB/s", true, CATCHUP},
    [COMPARE_DRAIN_MB_PER_S] = {"backlog drained MB/s", true, DRAIN},
};

static const struct {
    const char *tag, *before, *after; // the last two surround the largest amount, if there is an `after`
    enum compare_metric first, last;  // that it weakens
    const char *flatters;             // why the side's times cannot win, or NULL
    bool outstanding;                 // times are lower bounds, and a longer drain.s may help
} FLAWS[COMPARE_FLAWS] = {
    [COMPARE_LATE] = {"generator late", "the generator itself was late, with a p99 of up to",
                      "ms, and latencies include that. Give it more threads, or a machine of its own",
                      COMPARE_P50_MS, COMPARE_E2E_P9999_MS},
    [COMPARE_OUTAGE] = {"retries", "connections were lost or requests retried, up to", "times",
                        COMPARE_MB_PER_S, COMPARE_E2E_P9999_MS},
    [COMPARE_UNACKNOWLEDGED] = {"unacknowledged records", "up to",
                                "records were never acknowledged, so latencies are lower bounds",
                                COMPARE_MB_PER_S, COMPARE_E2E_P9999_MS, "times are lower bounds", true},
    [COMPARE_UNREAD] = {"backlog", "consumers left a backlog of up to",
                        "records, so end-to-end times are lower bounds", COMPARE_E2E_P50_MS,
                        COMPARE_DRAIN_MB_PER_S, "times are lower bounds", true},
    [COMPARE_HELD_BACK] = {"lower rate", "transactions waited for the previous ones, so up to",
                           "% of the recorded load was not sent in time", COMPARE_MB_PER_S,
                           COMPARE_E2E_P9999_MS, "times omit records"},
    [COMPARE_NOT_CARRIED] = {"fell behind", "up to",
                             "% of the offered records were not acknowledged in the measured time, so "
                             "latencies are those of a growing queue",
                             COMPARE_P50_MS, COMPARE_E2E_P9999_MS},
    [COMPARE_NOT_READ] = {"consumers behind", "up to",
                          "% of the acknowledged records were not read in the measured time, so end-to-end "
                          "times are those of a growing backlog",
                          COMPARE_E2E_P50_MS, COMPARE_E2E_P9999_MS},
    [COMPARE_UNHEALTHY] = {"not healthy", "the cluster was not healthy when the round began", NULL,
                           COMPARE_MB_PER_S, COMPARE_DRAIN_MB_PER_S},
    [COMPARE_FAULTY] = {"errors", "the run had errors, or lost records", NULL, COMPARE_MB_PER_S,
                        COMPARE_DRAIN_MB_PER_S, "runs had errors"},
    [COMPARE_THROTTLED] = {"throttled", "a quota throttled up to", "requests, " LOAD_QUOTA_ADVICE,
                           COMPARE_MB_PER_S, COMPARE_DRAIN_MB_PER_S},
    [COMPARE_FEW_SAMPLES] = {"few samples", "with", "samples, p99.99 is just the slowest one",
                             COMPARE_P9999_MS, COMPARE_P9999_MS},
    [COMPARE_FEW_E2E_SAMPLES] = {"few samples", "with", "samples, p99.99 is just the slowest one",
                                 COMPARE_E2E_P9999_MS, COMPARE_E2E_P9999_MS},
};

uint32_t compare_rounds(const struct comparison *c, const struct compare_load *load)
{
    return SL_MIN(load->sides[0].rounds, load->sides[!c->alone].rounds);
}

bool compare_is_measured(const struct comparison *c, const struct compare_load *load)
{
    return c->capacity ? load->sides[0].runs.len + load->sides[1].runs.len > 0 : compare_rounds(c, load) > 0;
}

static int ascending(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

struct compare_spread compare_spread_of(const double *values, uint32_t n)
{
    double sorted[COMPARE_ROUNDS_MAX];
    SL_ASSERT(n <= COMPARE_ROUNDS_MAX);
    if (!n)
        return (struct compare_spread){0};
    memcpy(sorted, values, n * sizeof(*values));
    sl_sort(sorted, n, sizeof(*sorted), ascending);
    return (struct compare_spread){(sorted[(n - 1) / 2] + sorted[n / 2]) / 2, sorted[0], sorted[n - 1]};
}

struct compare_spread compare_spread_of_times(const double *values, uint32_t n)
{
    double times[COMPARE_ROUNDS_MAX] = {0};
    uint32_t kept = 0;
    SL_ASSERT(n <= COMPARE_ROUNDS_MAX);
    for (uint32_t i = 0; i < n; i++)
        if (values[i] > 0)
            times[kept++] = values[i];
    return compare_spread_of(times, kept);
}

static bool has_figure(const struct comparison *c, const struct compare_load *load, int metric)
{
    uint32_t rounds = compare_rounds(c, load);
    if (load->sides[0].steps_n) // the other figures would mix all rates
        return rounds && metric == COMPARE_HIGHEST_RATE;
    for (uint32_t i = 0; i < rounds; i++)
        if (load->sides[0].values[metric][i] > 0 || load->sides[1].values[metric][i] > 0)
            return true;
    // Consumers that got nothing at all are a result too.
    return rounds && metric == COMPARE_READ_MB_PER_S && load->sides[0].flaws[COMPARE_UNREAD][0] > 0;
}

// ---- flaws ----------------------------------------------------------------------------------------------------------
struct extent {
    uint32_t rounds;
    double most;
};

static struct extent extent_of(const struct comparison *c, const struct compare_load *load, uint32_t side,
                               int flaw)
{
    struct extent e = {0};
    for (uint32_t i = 0; i < compare_rounds(c, load); i++) {
        e.rounds += load->sides[side].flaws[flaw][i] > 0;
        e.most = fmax(e.most, load->sides[side].flaws[flaw][i]);
    }
    return e;
}

// Both runs of a round stay out of the verdicts if one failed a check. So they do if a replay's generator was late: its batches have
// fixed times, so it has played another load.
static bool is_judged(const struct comparison *c, const struct compare_load *load, uint32_t round)
{
    if (load->sides[0].invalid[round] || load->sides[1].invalid[round])
        return false;
    return !c->unit ||
           load->sides[0].flaws[COMPARE_LATE][round] + load->sides[1].flaws[COMPARE_LATE][round] <= 0;
}

// 0 unless they are the majority: the table's medians are of all rounds.
static uint32_t judged_rounds(const struct comparison *c, const struct compare_load *load)
{
    uint32_t n = 0, rounds = compare_rounds(c, load);
    for (uint32_t i = 0; i < rounds; i++)
        n += is_judged(c, load, i);
    return 2 * n > rounds ? n : 0;
}

static bool weakens(int flaw, enum compare_metric metric)
{
    if (metric == COMPARE_HIGHEST_RATE) // the p99 decides it
        metric = COMPARE_P99_MS;
    return metric >= FLAWS[flaw].first && metric <= FLAWS[flaw].last;
}

void compare_flaws(const struct comparison *c, const struct compare_load *load, enum compare_metric metric,
                   uint32_t side, struct sbuf *out)
{
    size_t start = out->len;
    for (int flaw = 0; flaw < COMPARE_FLAWS; flaw++)
        if (weakens(flaw, metric) && extent_of(c, load, side, flaw).rounds)
            sbuf_printf(out, "%s%s", out->len > start ? ", " : "", FLAWS[flaw].tag);
}

static bool is_last_up_to(const struct comparison *c, const struct compare_load *load,
                          enum compare_metric metric, enum compare_metric last)
{
    while (last > metric && !has_figure(c, load, (int)last))
        last--;
    return last == metric;
}

static void warn_of(const struct comparison *c, const struct compare_load *load, int flaw, struct sbuf *out)
{
    struct extent sides[2] = {extent_of(c, load, 0, flaw), extent_of(c, load, 1, flaw)};
    uint32_t rounds = compare_rounds(c, load);
    double most = fmax(sides[0].most, sides[1].most);
    if (most <= 0)
        return;
    sbuf_puts(out, "Warning: ");
    if (sides[0].rounds == sides[1].rounds)
        sbuf_printf(out, "A and B in %u ", sides[0].rounds);
    else if (sides[0].rounds && sides[1].rounds)
        sbuf_printf(out, "A in %u and B in %u ", sides[0].rounds, sides[1].rounds);
    else if (!c->alone)
        sbuf_printf(out, "%c in %u ", sides[0].rounds ? 'A' : 'B', sides[0].rounds + sides[1].rounds);
    if (!c->alone)
        sbuf_printf(out, "of %u round%s: ", rounds, rounds == 1 ? "" : "s");
    else if (rounds > 1)
        sbuf_printf(out, "in %u of %u rounds: ", sides[0].rounds, rounds);
    if (!FLAWS[flaw].after)
        sbuf_printf(out, "%s.", FLAWS[flaw].before);
    else
        sbuf_printf(out, "%s %.*f %s.", FLAWS[flaw].before, flaw == COMPARE_LATE ? 2 : 0, most,
                    FLAWS[flaw].after);
    if (flaw == COMPARE_LATE && c->unit && judged_rounds(c, load))
        sbuf_printf(out, " The verdicts use the %u rounds in which it was on time.", judged_rounds(c, load));
    if (FLAWS[flaw].outstanding)
        sbuf_printf(out, " Raise drain.s=%g to wait longer.", load->drain_s);
    sbuf_putc(out, '\n');
}

void compare_warnings(const struct comparison *c, const struct compare_load *load, enum compare_metric metric,
                      struct sbuf *out)
{
    for (int flaw = 0; flaw < COMPARE_FLAWS; flaw++)
        if (weakens(flaw, metric) && is_last_up_to(c, load, metric, FLAWS[flaw].last))
            warn_of(c, load, flaw, out);
    if (load->load_warning && is_last_up_to(c, load, metric,
                                            has_figure(c, load, COMPARE_P50_MS) ? COMPARE_TRANSACTIONS_PER_S
                                                                                : COMPARE_READ_MB_PER_S))
        sbuf_printf(out, "Warning: %s\n", load->load_warning);
    if (load->e2e_warning && is_last_up_to(c, load, metric, COMPARE_E2E_P9999_MS))
        sbuf_printf(out, "Warning: %s\n", load->e2e_warning);
}

// ---- verdicts -------------------------------------------------------------------------------------------------------
static uint32_t count_figures(const struct comparison *c)
{
    uint32_t n = 0;
    for (uint32_t load = 0; load < c->loads_n; load++)
        for (int metric = 0; metric < COMPARE_METRICS; metric++)
            n += has_figure(c, &c->loads[load], metric);
    return n;
}

static struct verdict judge(const struct comparison *c, const struct compare_load *load,
                            enum compare_metric metric)
{
    double a[COMPARE_ROUNDS_MAX] = {0}, b[COMPARE_ROUNDS_MAX] = {0};
    uint32_t n = 0;
    for (uint32_t i = 0; i < compare_rounds(c, load); i++) {
        if (!is_judged(c, load, i))
            continue;
        a[n] = load->sides[0].values[metric][i];
        b[n++] = load->sides[1].values[metric][i];
    }
    return verdict_of(a, b, n, METRICS[metric].higher_is_better, count_figures(c));
}

// The sides that did not carry the load on which this figure depends, or NULL. Their times only say how long the round was.
static const char *overloaded(const struct comparison *c, const struct compare_load *load,
                              enum compare_metric metric)
{
    static const char *const NAMES[] = {NULL, "A", "B", "A and B"};
    uint32_t sides = 0;
    for (int flaw = COMPARE_NOT_CARRIED; flaw <= COMPARE_NOT_READ && !METRICS[metric].higher_is_better;
         flaw++)
        for (uint32_t side = 0; side < 2 && weakens(flaw, metric); side++)
            sides |= extent_of(c, load, side, flaw).rounds ? 1U << side : 0;
    return NAMES[sides];
}

// Sets the text if the statistics must not decide.
static bool is_withheld(const struct comparison *c, const struct compare_load *load,
                        enum compare_metric metric, struct compare_figure *f)
{
    uint32_t winner = f->verdict.kind == VERDICT_B;
    double late = fmax(extent_of(c, load, 0, COMPARE_LATE).most, extent_of(c, load, 1, COMPARE_LATE).most);
    const char *invalid = load->sides[!load->sides[0].why_invalid].why_invalid;
    if (c->failed)
        snprintf(f->text, sizeof(f->text), "no winner: ended early");
    else if (load->sides[0].throttled || load->sides[1].throttled)
        snprintf(f->text, sizeof(f->text), "no winner: a quota throttled %s",
                 !load->sides[1].throttled  ? "A"
                 : load->sides[0].throttled ? "both"
                                            : "B");
    else if (f->incomparable)
        snprintf(f->text, sizeof(f->text), "no winner: %s did not carry the load",
                 overloaded(c, load, metric));
    else if (!judged_rounds(c, load) && invalid)
        snprintf(f->text, sizeof(f->text), "no winner: %s", invalid);
    else if (!judged_rounds(c, load))
        snprintf(f->text, sizeof(f->text), "no winner: generator late by %.2f ms", late);
    else if (f->verdict.kind == VERDICT_EQUAL && (f->at_least[0] || f->at_least[1]))
        snprintf(f->text, sizeof(f->text), "no winner: times are lower bounds");
    for (int flaw = 0; flaw < COMPARE_FLAWS && !f->text[0] && f->verdict.kind >= VERDICT_A; flaw++)
        if (FLAWS[flaw].flatters && !METRICS[metric].higher_is_better && weakens(flaw, metric) &&
            extent_of(c, load, winner, flaw).rounds)
            snprintf(f->text, sizeof(f->text), "no winner: %c's %s", 'A' + winner, FLAWS[flaw].flatters);
    return f->text[0] != 0;
}

static void put_in_words(struct compare_figure *f, enum compare_metric metric)
{
    const struct verdict *v = &f->verdict;
    if (v->kind >= VERDICT_A)
        snprintf(f->text, sizeof(f->text), "%c is better", v->kind == VERDICT_A ? 'A' : 'B');
    else if (v->kind == VERDICT_EQUAL)
        snprintf(f->text, sizeof(f->text), "%s",
                 metric == COMPARE_HIGHEST_RATE ? "the same step" : "equal within 2 %");
    else if (v->kind == VERDICT_NONE)
        snprintf(f->text, sizeof(f->text), "no winner: nothing to compare");
    else if (v->more_rounds)
        snprintf(f->text, sizeof(f->text), "undecided: about %u more round%s", v->more_rounds,
                 v->more_rounds == 1 ? "" : "s");
    else
        snprintf(f->text, sizeof(f->text), "undecided: needs over %d rounds", COMPARE_ROUNDS_MAX);
}

static bool is_lower_bound(const struct comparison *c, const struct compare_load *load,
                           enum compare_metric metric, uint32_t side)
{
    for (int flaw = 0; flaw < COMPARE_FLAWS && !METRICS[metric].higher_is_better; flaw++)
        if (FLAWS[flaw].outstanding && weakens(flaw, metric) && extent_of(c, load, side, flaw).rounds)
            return true;
    return false;
}

bool compare_figure(const struct comparison *c, const struct compare_load *load, enum compare_metric metric,
                    struct compare_figure *out)
{
    const double *values[2] = {load->sides[0].values[metric], load->sides[1].values[metric]};
    uint32_t rounds = compare_rounds(c, load);
    bool rate = METRICS[metric].higher_is_better;
    if (!has_figure(c, load, (int)metric))
        return false;
    *out = (struct compare_figure){
        .name = METRICS[metric].name,
        .at_least = {is_lower_bound(c, load, metric, 0), is_lower_bound(c, load, metric, 1)}};
    for (int side = 0; side < 2; side++)
        out->sides[side] =
            rate ? compare_spread_of(values[side], rounds) : compare_spread_of_times(values[side], rounds);
    if (c->alone)
        return true;
    out->incomparable = overloaded(c, load, metric) != NULL;
    out->ratio =
        out->sides[0].median > 0 && !out->incomparable ? out->sides[1].median / out->sides[0].median : 0;
    out->verdict = judge(c, load, metric);
    if (is_withheld(c, load, metric, out))
        out->verdict = (struct verdict){.kind = VERDICT_NONE};
    else
        put_in_words(out, metric);
    return true;
}

static enum quantity quantity_of(const struct comparison *c, const struct compare_load *load,
                                 enum compare_metric metric)
{
    // Consumers read what is produced, unless they drain a backlog.
    return metric == COMPARE_READ_MB_PER_S && has_figure(c, load, COMPARE_DRAIN_MB_PER_S)
               ? DRAIN
               : METRICS[metric].quantity;
}

static bool is_weakened(const struct comparison *c, const struct compare_load *load,
                        enum compare_metric metric)
{
    for (int flaw = 0; flaw < COMPARE_FLAWS; flaw++)
        if (weakens(flaw, metric) && extent_of(c, load, 0, flaw).rounds + extent_of(c, load, 1, flaw).rounds)
            return true;
    return false;
}

static void tally_quantity(const struct comparison *c, const struct compare_load *load,
                           enum quantity quantity, struct compare_tally *t)
{
    uint32_t figures = 0, kinds[VERDICT_B + 1] = {0}, sound_wins = 0, more_rounds = t->more_rounds;
    struct compare_figure f;
    for (enum compare_metric metric = 0; metric < COMPARE_METRICS; metric++) {
        if (quantity_of(c, load, metric) != quantity || !compare_figure(c, load, metric, &f))
            continue;
        figures++;
        kinds[f.verdict.kind]++;
        sound_wins += f.verdict.kind >= VERDICT_A && !is_weakened(c, load, metric);
        if (f.verdict.differs && f.verdict.more_rounds &&
            (!more_rounds || f.verdict.more_rounds < more_rounds))
            more_rounds = f.verdict.more_rounds;
    }
    if (!figures)
        return;
    t->quantities++;
    t->figures += figures;
    if (kinds[VERDICT_A] && kinds[VERDICT_B]) {
        t->kinds[VERDICT_OPEN]++;
        t->split++;
    } else if (kinds[VERDICT_A] || kinds[VERDICT_B]) {
        t->kinds[kinds[VERDICT_A] ? VERDICT_A : VERDICT_B]++;
        t->weakened += !sound_wins;
    } else {
        t->kinds[kinds[VERDICT_OPEN] ? VERDICT_OPEN : kinds[VERDICT_NONE] ? VERDICT_NONE : VERDICT_EQUAL]++;
        t->more_rounds = more_rounds;
    }
}

struct compare_tally compare_tally(const struct comparison *c, const struct compare_load *load)
{
    struct compare_tally t = {0};
    for (const struct compare_load *l = c->loads; l < c->loads + c->loads_n; l++)
        for (enum quantity quantity = 0; quantity < QUANTITIES && (!load || l == load); quantity++)
            tally_quantity(c, l, quantity, &t);
    return t;
}

void compare_summary(const struct comparison *c, struct sbuf *out)
{
    struct compare_tally t = compare_tally(c, NULL);
    bool named = t.kinds[VERDICT_A] + t.kinds[VERDICT_B] > 0;
    const char *noun = t.quantities == 1 ? "quantity" : "quantities";
    if (c->alone || !t.quantities)
        return;
    if (named)
        sbuf_printf(out, "Of %u %s, A wins %u and B wins %u, with %d %% confidence for all of them together.",
                    t.quantities, noun, t.kinds[VERDICT_A], t.kinds[VERDICT_B], VERDICT_CONFIDENCE);
    else
        sbuf_printf(out, "No winner in any of %u %s, at %d %% confidence for all of them together.",
                    t.quantities, noun, VERDICT_CONFIDENCE);
    if (t.weakened)
        sbuf_printf(out, " A warning weakens %u of the wins.", t.weakened);
    if (t.split)
        sbuf_printf(out, " In %u, each side wins a figure.", t.split);
    if (t.kinds[VERDICT_NONE])
        sbuf_printf(out, " %u could not be judged; the table says why.", t.kinds[VERDICT_NONE]);
    if (t.more_rounds)
        sbuf_printf(out, " To name %s would take about %u more round%s (--rounds).",
                    named ? "another" : "one", t.more_rounds, t.more_rounds == 1 ? "" : "s");
    else if (t.kinds[VERDICT_OPEN] > t.split)
        sbuf_printf(out, " The undecided ones differ by less than 2 %%, or would take over %d rounds.",
                    COMPARE_ROUNDS_MAX);
}

// ---- notes on the whole ---------------------------------------------------------------------------------------------
static void say_invalid(const struct comparison *c, const struct compare_load *load, uint32_t side,
                        struct sbuf *out)
{
    const struct compare_side *s = &load->sides[side];
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->rounds; i++)
        n += s->invalid[i];
    if (n)
        sbuf_printf(out, "NOT VALID%s: %u of %u round%s of the load %s%s. %s\n",
                    c->alone ? ""
                    : side   ? " on B"
                             : " on A",
                    n, s->rounds, s->rounds == 1 ? "" : "s", load->name,
                    c->alone ? "" : ", from which no verdict is drawn", s->failed_check);
    if (n && !c->alone && strcmp(s->why_invalid, checks_reason(CHECK_CPU)) == 0)
        sbuf_printf(out, "The throughput of %c in that load is therefore a lower bound.\n", side ? 'B' : 'A');
}

static void say_overloaded(const struct comparison *c, const struct compare_load *load, uint32_t side,
                           struct sbuf *out)
{
    struct extent written = extent_of(c, load, side, COMPARE_NOT_CARRIED);
    struct extent e = written.rounds ? written : extent_of(c, load, side, COMPARE_NOT_READ);
    uint32_t rounds = compare_rounds(c, load);
    if (!e.rounds)
        return;
    sbuf_printf(
        out,
        "%s did not carry the offered load in %u of %u round%s of the load %s: %s %.0f %% of the records%s.",
        c->alone ? "The cluster"
        : side   ? "B"
                 : "A",
        e.rounds, rounds, rounds == 1 ? "" : "s", load->name,
        written.rounds ? "it acknowledged only" : "its consumers read only", floor(100 - e.most),
        e.rounds > 1 ? " in the worst" : "");
    if (!c->alone)
        sbuf_printf(out, " No %s is compared. %s", written.rounds ? "latency" : "end-to-end time",
                    load->sides[side].throttled ? "A quota throttled it."
                                                : "Lower the load, or give a cold JVM a longer --warm.");
    sbuf_putc(out, '\n');
}

void compare_outages(const struct comparison *c, struct sbuf *out)
{
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n && !c->outage.len; load++)
        for (uint32_t side = 0; side < compare_sides(c); side++)
            say_overloaded(c, load, side, out);
    sbuf_puts(out, sbuf_cstr(&c->outage));
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n && !c->outage.len; load++) {
        for (uint32_t side = 0; side < compare_sides(c); side++) {
            const struct compare_side *s = &load->sides[side];
            const char *name = side ? "B" : "A";
            const char *what = s->throttled       ? "was throttled by a quota, and fell behind"
                               : load->commands_n ? "did not recover"
                               : s->why_invalid   ? "or the generator fell behind"
                                                  : "did not recover or keep up";
            say_invalid(c, load, side, out);
            if (s->unrecovered)
                sbuf_printf(out,
                            "%s %s in %u of %u round%s of the load %s: records were not "
                            "acknowledged or not read within drain.s=%g.\n",
                            c->alone ? "The cluster" : name, what, s->unrecovered, s->rounds,
                            s->rounds == 1 ? "" : "s", load->name, load->drain_s);
        }
    }
}

char compare_only_synced(const struct comparison *c)
{
    enum existing_sync a = c->targets[0].sync, b = c->targets[1].sync;
    return a == SYNC_YES && b == SYNC_NO ? 'A' : a == SYNC_NO && b == SYNC_YES ? 'B' : 0;
}

// The table's row is about the first load, and has room for one word.
static void sync_notes(const struct comparison *c, uint32_t side, const char *name, struct sbuf *out)
{
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++) {
        const struct existing_syncs *s = &load->sides[side].syncs;
        enum existing_sync other = load->sides[!side].syncs.all;
        const char *start =
            other != SYNC_UNKNOWN && other != s->all ? "Warning: the sides sync differently. In" : "In";
        if (s->all == SYNC_PARTLY)
            sbuf_printf(out, "%s the load %s, %s syncs only these before it acknowledges: %s.\n", start,
                        load->name, name, s->which);
        else if (s->all == SYNC_YES && c->targets[side].sync != SYNC_YES)
            sbuf_printf(out, "%s the load %s, %s syncs before it acknowledges.\n", start, load->name, name);
    }
}

static void side_notes(const struct comparison *c, uint32_t side, struct sbuf *out)
{
    const struct compare_target *t = &c->targets[side];
    const char *name = c->alone ? "the cluster" : side ? "B" : "A";
    sync_notes(c, side, name, out);
    if (t->default_replicas > t->replicas)
        sbuf_printf(
            out,
            "Warning: the load ran with replication=%u, but %s has default.replication.factor=%u. Add "
            "replication=%u to measure what applications get.\n",
            t->replicas, name, t->default_replicas, t->default_replicas);
}

void compare_notes(const struct comparison *c, struct sbuf *out)
{
    const struct compare_target *a = &c->targets[0], *b = &c->targets[1];
    char synced = compare_only_synced(c);
    if (synced)
        sbuf_printf(out,
                    "Warning: only %c syncs to disk before it acknowledges. For equal terms add --%c-config "
                    "flush.messages=1, or, if "
                    "%c is Sluice, --%c-config write.caching=true, which does not apply to transactions or a "
                    "cluster's compacted topics.\n",
                    synced, synced == 'A' ? 'b' : 'a', synced, synced == 'A' ? 'a' : 'b');
    for (uint32_t side = 0; side < compare_sides(c); side++)
        side_notes(c, side, out);
    if (a->cluster_id[0] && strcmp(a->cluster_id, b->cluster_id) == 0)
        sbuf_puts(out, "Warning: A and B have the same cluster id, so they may be the same cluster.\n");
    if (!c->alone && (a->sync == SYNC_UNKNOWN || b->sync == SYNC_UNKNOWN))
        sbuf_puts(out, "Brokers differ in what they acknowledge: by default Sluice syncs to disk first, and "
                       "Apache Kafka does not.\n");
    sbuf_puts(out, sbuf_cstr(&c->notes));
}
