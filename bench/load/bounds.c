#include "bench/load/bounds.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>

#include "bench/load/run.h"
#include "engine/base/json_write.h"

// The times come first.
enum figure {
    LATENCY,
    SERVICE,
    E2E,
    LATE,
    PRODUCED,
    PRODUCED_MB,
    CONSUMED,
    CONSUMED_MB,
    TRANSACTIONS,
    OFFSETS,
    RAMP,
    FIGURES
};

static const char *const NAMES[FIGURES] = {
    [LATENCY] = "latency.",
    [SERVICE] = "service.",
    [E2E] = "e2e.",
    [LATE] = "late.",
    [PRODUCED] = "produced.records_per_s",
    [PRODUCED_MB] = "produced.mb_per_s",
    [CONSUMED] = "consumed.records_per_s",
    [CONSUMED_MB] = "consumed.mb_per_s",
    [TRANSACTIONS] = "transactions.per_s",
    [OFFSETS] = "committed.offsets_per_s",
    [RAMP] = "ramp.records_per_s",
};

struct bound {
    const char *text;
    int text_n;
    enum figure figure;
    double percent; // of a time; 0: its mean
    bool upper, inclusive;
    double limit;
};

// ---- parsing --------------------------------------------------------------------------------------------------------
static bool take(const char **at, const char *word)
{
    *at += strspn(*at, " ");
    if (strncmp(*at, word, strlen(word)) != 0)
        return false;
    *at += strlen(word);
    return true;
}

static bool take_number(const char **at, double *out)
{
    char *end;
    *at += strspn(*at, " ");
    if (!isdigit((unsigned char)**at))
        return false;
    *out = strtod(*at, &end);
    *at = end;
    return isfinite(*out);
}

static bool take_statistic(const char **at, struct bound *b)
{
    if (take(at, "p"))
        return take_number(at, &b->percent) && b->percent > 0 && b->percent <= 100;
    if (take(at, "mean"))
        return true;
    b->percent = 100;
    return take(at, "max");
}

// Moves `*at` behind the bound and its comma.
static bool take_bound(const char **at, struct bound *b)
{
    *at += strspn(*at, " ");
    *b = (struct bound){.text = *at, .text_n = (int)strcspn(*at, ",")};
    while (b->figure < FIGURES && !take(at, NAMES[b->figure]))
        b->figure++;
    if (b->figure == FIGURES || (b->figure <= LATE && !take_statistic(at, b)))
        return false;
    b->upper = take(at, "<");
    if (!b->upper && !take(at, ">"))
        return false;
    b->inclusive = take(at, "=");
    if (!take_number(at, &b->limit))
        return false;
    if (b->figure <= LATE && !take(at, "ms"))
        b->limit = take(at, "us") ? b->limit / 1e3 : take(at, "s") ? b->limit * 1e3 : b->limit;
    return take(at, ",") ? **at != 0 : **at == 0;
}

int bounds_validate(const char *list, char *err, size_t cap)
{
    struct bound b;
    while (take_bound(&list, &b))
        if (!*list)
            return 0;
    size_t n = (size_t)snprintf(
        err, cap,
        "require '%.*s': must be like 'latency.p99<=20' or 'produced.mb_per_s>=100', in quotes for the "
        "shell. The figures are latency, service, e2e and late, each with .pN, .mean or .max (in ms)",
        SL_MIN(b.text_n, 100), b.text);
    for (int i = PRODUCED; i < FIGURES && n < cap; i++)
        n += (size_t)snprintf(err + n, cap - n, ", %s", NAMES[i]);
    return -EINVAL;
}

// ---- judging --------------------------------------------------------------------------------------------------------
// These two return NULL, or why there is no value.
static const char *measure_time(const struct conduct *c, const struct bound *b, double *ms)
{
    const struct stats *s = &c->total;
    const struct hist *all[] = {
        [LATENCY] = &s->ack, [SERVICE] = &s->service, [E2E] = &s->e2e, [LATE] = &s->late};
    const struct hist *h = all[b->figure];
    if (!h->count)
        return b->figure == E2E ? "no record with a stamp was consumed; use the mode e2e"
                                : "the run has no such times";
    if (b->figure != LATE && (c->unacknowledged || report_unacknowledged(c)))
        return "the slowest records were not acknowledged within drain.s";
    if (report_replayed(c) < REPLAYED_ENOUGH)
        return "the replay did not reach the recorded rate";
    if (b->figure == E2E && c->unread)
        return "the slowest records were not read within drain.s";
    if (b->figure == E2E && s->early + c->drained.early)
        return "the clocks of producers and consumers differ";
    if (b->percent < 100 && (double)h->count * (100 - b->percent) < 100 - 1e-6)
        return "there are too few samples for this percentile";
    *ms = (b->percent > 0 ? (double)hist_percentile(h, b->percent) : hist_mean(h)) / 1e3;
    return NULL;
}

static const char *measure_rate(const struct conduct *c, const struct bound *b, double *rate)
{
    const struct plan *p = c->run->plan;
    const struct stats *s = &c->total;
    double writing = report_seconds(c, true), reading = report_seconds(c, false);
    const struct {
        int64_t sources;
        double amount, seconds;
    } all[FIGURES] = {
        [PRODUCED] = {p->producers + p->transactors, (double)s->acked, writing},
        [PRODUCED_MB] = {p->producers + p->transactors, (double)s->acked_bytes / 1e6, writing},
        [CONSUMED] = {p->consumers, (double)s->read, reading},
        [CONSUMED_MB] = {p->consumers, (double)s->read_wire / 1e6, reading},
        [TRANSACTIONS] = {p->transactors, (double)s->requests, writing},
        [OFFSETS] = {p->committers, (double)s->acked, writing},
        [RAMP] = {c->steps_n, c->ramp_best, 1},
    };
    if (!all[b->figure].sources || all[b->figure].seconds <= 0)
        return "the run has no such rate";
    *rate = all[b->figure].amount / all[b->figure].seconds;
    return NULL;
}

static bool judge(const struct conduct *c, const struct bound *b, struct sbuf *text, struct sbuf *json)
{
    double value = 0;
    const char *why = report_fault(c)     ? "the run had errors"
                      : b->figure <= LATE ? measure_time(c, b, &value)
                                          : measure_rate(c, b, &value);
    bool met = !why && (value == b->limit ? b->inclusive : b->upper == (value < b->limit));
    if (text && why)
        sbuf_printf(text, "FAILED     %.*s: not measured: %s\n", b->text_n, b->text, why);
    else if (text)
        sbuf_printf(text, "%s     %.*s: %.3f%s\n", met ? "passed" : "FAILED", b->text_n, b->text, value,
                    b->figure <= LATE ? " ms" : "");
    if (!json)
        return met;
    json_open(json, NULL, '{');
    json_put_bytes(json, "bound", b->text, b->text_n);
    json_put_bool(json, "passed", met);
    json_put_fixed(json, "value", why ? NAN : value, 3);
    if (why)
        json_put_text(json, "reason", why);
    sbuf_putc(json, '}');
    return met;
}

bool bounds_judge(const struct conduct *c, struct sbuf *text, struct sbuf *json)
{
    bool met = true;
    for (const char *at = c->run->plan->require; *at;) {
        struct bound b;
        SL_ASSERT(take_bound(&at, &b));
        met &= judge(c, &b, text, json);
    }
    return met;
}
