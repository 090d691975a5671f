// What the run says at its end: text for people, JSON for perf/compare.
#include "bench/load/run.h"

#include <math.h>
#include <string.h>

#include "bench/load/bounds.h"
#include "bench/load/load.h"
#include "bench/load/partial.h"
#include "engine/base/json_write.h"
#include "engine/base/text.h"

static const double PERCENTS[] = {50, 75, 90, 95, 99, 99.9, 99.99};

static double ms(uint64_t us)
{
    return (double)us / 1e3;
}

uint64_t report_unacknowledged(const struct conduct *c)
{
    return c->made_all - SL_MIN(c->made_all, c->acked_all) + c->unsent;
}

uint64_t report_throttled(const struct conduct *c)
{
    return c->total.throttled + c->drained.throttled;
}

double report_silence_s(const struct conduct *c, uint64_t ns)
{
    const double NOTABLE_S = 2; // a cold read can take less
    double seconds = (double)ns / 1e9;
    return seconds < NOTABLE_S || plan_writes(c->run->plan) || c->run->effects || report_throttled(c)
               ? 0
               : seconds;
}

bool report_recovered(const struct conduct *c)
{
    bool waiting = c->unsent || c->unread || (c->unacknowledged && report_unacknowledged(c)) ||
                   report_silence_s(c, c->drained.fetch_overdue) > 0;
    return !waiting || c->interrupted || plan_is_ramp(c->run->plan);
}

static void outage_line(const struct conduct *c, struct sbuf *out)
{
    const struct plan *p = c->run->plan;
    uint64_t missing = report_unacknowledged(c);
    if (report_recovered(c))
        return;
    if (report_silence_s(c, c->drained.fetch_overdue) > 0) {
        sbuf_puts(out, "The cluster did not recover: a broker served no fetch at the end of the run.\n");
        return;
    }
    // Without a command, an outage looks the same as an overload.
    if (report_throttled(c))
        sbuf_puts(out, "A quota throttled the load: ");
    else if (c->failed[CHECK_CPU][0] && !c->run->effects)
        sbuf_puts(out, "The generator did not keep up: ");
    else
        sbuf_printf(out, "The cluster did not recover%s: ", c->run->effects ? "" : " or keep up");
    if (missing)
        sbuf_printf(out, "%llu %s (%.1f %%) were not acknowledged%s", (unsigned long long)missing,
                    p->committers ? "offsets" : "records",
                    100 * (double)missing / (double)(c->made_all + c->unsent), c->unread ? ", and " : "");
    if (c->unread)
        sbuf_printf(out, "%llu acknowledged records were not read", (unsigned long long)c->unread);
    sbuf_printf(out, " by the end of the run (drain.s=%g).\n", p->drain_s);
}

// An outage that commands have caused is the result of such a run.
void report_alarms(const struct conduct *c, struct sbuf *out)
{
    if (c->run->effects)
        outage_line(c, out);
    checks_text(c, out);
    if (!c->run->effects)
        outage_line(c, out);
}

// Whether these times of the run would be higher, had it waited for all records.
static bool is_lower_bound(const struct conduct *c, const struct hist *h)
{
    return h != &c->total.late && (report_unacknowledged(c) || (h == &c->total.e2e && c->unread));
}

static void hist_text(const struct conduct *c, const char *name, const struct hist *h, FILE *out)
{
    if (!h->count)
        return;
    fprintf(out, "%-10s %smean %.3f", name, is_lower_bound(c, h) ? "at least: " : "", hist_mean(h) / 1e3);
    for (size_t i = 0; i < SL_ARRAY_LEN(PERCENTS); i++)
        fprintf(out, "  p%g %.3f", PERCENTS[i], ms(hist_percentile(h, PERCENTS[i])));
    fprintf(out, "  max %.3f ms\n", ms(h->max));
}

// Time that the throughput counts: the measured window, or, when records or the end bound the run, to the
// last answer.
double report_seconds(const struct conduct *c, bool producing)
{
    const struct run *run = c->run;
    uint64_t last = producing ? c->total.t_last_ack : c->total.t_last_read;
    if ((run->t_end && !run->plan->records) || last <= run->t_measure)
        return c->seconds;
    return (double)(last - run->t_measure) / 1e9;
}

static double rate(double n, double seconds)
{
    return seconds > 0 ? n / seconds : 0;
}

// Of the data that went through the generator, both ways.
static double cpu_per_gb(const struct conduct *c)
{
    double gb = (double)(c->total.acked_wire + c->total.read_wire + c->total.catchup_bytes) / 1e9;
    return gb > 0 ? c->cpu_s / gb : 0;
}

double report_drain_mb_per_s(const struct conduct *c)
{
    return rate((double)c->total.backlog_bytes / 1e6,
                ((double)c->total.t_last_backlog - (double)c->run->t_measure) / 1e9);
}

bool report_was_late(const struct conduct *c)
{
    return c->total.late.count && ms(hist_percentile(&c->total.late, 99)) > c->run->plan->late_ms;
}

double report_replayed(const struct conduct *c)
{
    uint64_t skipped = c->total.skipped + c->drained.skipped;
    uint64_t missed = skipped + c->total.overdue + c->drained.overdue;
    return missed ? 1 - (double)missed / (double)(c->made_all + skipped) : 1;
}

struct cost_work report_work(const struct conduct *c)
{
    const struct plan *p = c->run->plan;
    bool writes = plan_writes(p);
    struct cost_work work = {.seconds = c->stuck ? c->seconds : report_seconds(c, writes),
                             .of_offsets = p->committers > 0};
    if (p->generators > 1 && !c->generators)
        return work;
    work.records = (double)(writes ? c->total.acked : c->total.read);
    work.bytes = p->committers ? 0 : (double)(writes ? c->total.acked_bytes : c->total.read_wire);
    return work;
}

// Some records are always under way, and a short stall at the end belongs to the latency. So `done` has to lack 3 % of `due`, and also
// half a second's worth beyond `wait_ms`.
static double share_if_behind(const struct conduct *c, double done, double due, double wait_ms)
{
    const struct plan *p = c->run->plan;
    double seconds = report_seconds(c, true);
    if ((p->rate <= 0 && !p->recorded) || c->steps_n || c->run->effects || c->interrupted ||
        c->failed[CHECK_CPU][0] || c->failed[CHECK_SCHEDULE][0] || due <= 0 || seconds <= 0)
        return 1;
    double slack = due * fmax(1 - REPLAYED_ENOUGH, (0.5 + wait_ms / 1e3) / seconds);
    return due - done > slack + (double)(p->committers ? p->commit_offsets : 1) ? done / due : 1;
}

double report_carried(const struct conduct *c)
{
    const struct plan *p = c->run->plan;
    if (p->transactors) { // The rate counts transactions, and chance may have made four deviations fewer of them due.
        double mean = p->rate * report_seconds(c, true);
        return share_if_behind(c, (double)c->total.requests, mean - (p->arrival ? 4 * sqrt(mean) : 0), 0);
    }
    // No record is made while buffer.bytes is used up, so only an even pace says exactly how many were due.
    bool even = !p->recorded && !p->arrival && p->pause_s <= 0 && !p->records && p->generators <= 1;
    double due = even ? p->rate * c->seconds : (double)(c->total.made + c->unsent);
    return share_if_behind(c, (double)c->total.acked, due, p->linger_ms);
}

double report_read_share(const struct conduct *c)
{
    const struct plan *p = c->run->plan;
    if (!p->consumers || !p->producers || p->recorded || p->generators > 1)
        return 1;
    return share_if_behind(c, (double)c->total.read, (double)c->total.acked * (double)p->subscriptions,
                           p->fetch_min > 1 ? (double)p->fetch_wait_ms : 0);
}

static double postponed_ms(const struct conduct *c)
{
    return (double)SL_MAX(c->total.postponed_max_ns, c->drained.postponed_max_ns) / 1e6;
}

static void replay_text(const struct conduct *c, FILE *out)
{
    const struct plan *p = c->run->plan;
    fprintf(out, "replay     scale=%g speed=%g: %lld producers, %lld consumers, %llu transactions\n",
            p->scale, p->speed, (long long)p->producers, (long long)p->consumers,
            (unsigned long long)(c->total.transactions + c->drained.transactions));
    if (postponed_ms(c) > 0)
        fprintf(
            out,
            "postponed  transactions waited up to %.3f ms for earlier ones; latency does not include that\n",
            postponed_ms(c));
    if (report_replayed(c) < REPLAYED_ENOUGH)
        fprintf(out,
                "WARNING: transactions took longer than recorded, so the replay reached only %.0f %% of the "
                "recorded rate\n",
                100 * report_replayed(c));
}

static void faults_text(const struct stats *s, const char *when, FILE *out)
{
    if (!stats_faults(s))
        return;
    fprintf(
        out,
        "WRONG%s: errors %llu, gaps %llu (%llu records), bad CRCs %llu, out of order %llu, malformed %llu\n",
        when, (unsigned long long)s->errors, (unsigned long long)s->gaps, (unsigned long long)s->lost,
        (unsigned long long)s->bad_crc, (unsigned long long)s->bad_order, (unsigned long long)s->malformed);
    if (s->error[0])
        fprintf(out, "  first error: %s\n", s->error);
}

static void produce_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    double t = report_seconds(c, true);
    fprintf(out,
            "produced   %llu records, %.1f MB in %.3f s: %.1f MB/s, %.0f records/s, %.1f KB a batch, %.1f "
            "batches a request; MB %s\n",
            (unsigned long long)s->acked, (double)s->acked_bytes / 1e6, t,
            rate((double)s->acked_bytes / 1e6, t), rate((double)s->acked, t),
            s->batches ? (double)s->acked_wire / 1e3 / (double)s->batches : 0,
            s->requests ? (double)s->batches / (double)s->requests : 0,
            c->run->plan->recorded ? "as on the wire" : "of keys and values");
    if (c->run->plan->compression && s->acked_wire)
        fprintf(out, "compressed to %.1f MB on the wire: %.2f to 1\n", (double)s->acked_wire / 1e6,
                (double)s->acked_bytes / (double)s->acked_wire);
    if (s->pooled)
        fprintf(out,
                "pool       %.0f %% of the batches came from a pool, whose records repeat and are compressed "
                "once\n",
                100 * (double)s->pooled / (double)s->batches);
    hist_text(c, "latency", &s->ack, out);
    hist_text(c, "service", &s->service, out);
    hist_text(c, "late", &s->late, out);
}

static void commit_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    double t = report_seconds(c, true);
    fprintf(out, "committed  %llu offsets in %llu requests in %.3f s: %.0f offsets/s\n",
            (unsigned long long)s->acked, (unsigned long long)s->requests, t, rate((double)s->acked, t));
    hist_text(c, "latency", &s->ack, out);
    hist_text(c, "service", &s->service, out);
    hist_text(c, "late", &s->late, out);
}

static void txn_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    double t = report_seconds(c, true);
    fprintf(out, "committed  %llu transactions of %llu records in %.3f s: %.0f transactions/s\n",
            (unsigned long long)s->requests, (unsigned long long)s->acked, t, rate((double)s->requests, t));
    hist_text(c, "latency", &s->ack, out);
    hist_text(c, "commit", &s->service, out);
}

static void outage_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total, *d = &c->drained;
    uint64_t gap = SL_MAX(s->ack_gap, d->ack_gap);
    if (s->reconnects + s->refused + s->retried + d->reconnects + d->refused + d->retried == 0)
        return;
    fprintf(out,
            "outages    %llu connections made again, %llu answers to try again, %llu batches sent again, "
            "metadata asked "
            "for %llu times",
            (unsigned long long)(s->reconnects + d->reconnects),
            (unsigned long long)(s->refused + d->refused), (unsigned long long)(s->retried + d->retried),
            (unsigned long long)(s->refreshes + d->refreshes));
    if (!c->run->effects) // the commands' table has the pauses of single partitions, which are longer
        fprintf(out, "; %s%.3f s in which no partition acknowledged", c->unacknowledged ? "at least " : "",
                (double)gap / 1e9);
    fputc('\n', out);
}

static void groups_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    fprintf(out,
            "groups     %llu rebalances, %llu partitions given up, %.3f s without an assignment (at most "
            "%.3f s a member), "
            "%llu commits, %llu refused, %llu records read again; the longest commit took %.3f s\n",
            (unsigned long long)s->rebalances, (unsigned long long)s->revoked, (double)s->idle_ns / 1e9,
            (double)s->idle_max_ns / 1e9, (unsigned long long)s->commits,
            (unsigned long long)s->commits_refused, (unsigned long long)s->twice,
            (double)SL_MAX(s->commit_max_ns, c->drained.commit_max_ns) / 1e9);
}

// Only then are the bytes of their keys and values known.
static bool parses_records(const struct run *run)
{
    return (run->plan->stamp && !run->dues) || run->plan->verify == PLAN_VERIFY_RECORDS;
}

static void consume_text(const struct conduct *c, FILE *out)
{
    static const char *const verified[] = {"offsets", "offsets and CRCs", "every record"};
    const struct stats *s = &c->total;
    double t = report_seconds(c, false);
    double mb = (double)s->read_wire / 1e6;
    fprintf(out, "consumed   %llu records, %.1f MB in %.3f s: %.1f MB/s, %.0f records/s; verified %s; ",
            (unsigned long long)s->read, mb, t, rate(mb, t), rate((double)s->read, t),
            verified[c->run->plan->verify]);
    if (parses_records(c->run))
        fprintf(out, "%.1f MB of keys and values, the other ", (double)s->read_bytes / 1e6);
    fputs("MB as on the wire\n", out);
    if (s->catchup)
        fprintf(out, "catch-up   %.1f MB/s on the wire\n", rate((double)s->catchup_bytes / 1e6, c->seconds));
    if (s->backlog_bytes)
        fprintf(out, "backlog    read at %.1f MB/s on the wire\n", report_drain_mb_per_s(c));
    hist_text(c, "end-to-end", &s->e2e, out);
    if (plan_has_groups(c->run->plan))
        groups_text(c, out);
}

static void target_text(const struct conduct *c, FILE *out)
{
    const struct plan *p = c->run->plan;
    const struct cluster *cl = &c->run->cluster;
    const char *id = cl->id[0] ? cl->id : "unknown";
    struct sbuf b;
    sbuf_init(&b);
    sbuf_puts(&b, "target     ");
    text_show(&b, p->brokers, strlen(p->brokers), NULL);
    sbuf_puts(&b, ", cluster id ");
    text_show(&b, id, strlen(id), NULL);
    sbuf_printf(&b, ", %u broker%s\ntopic      ", cl->nodes_n, cl->nodes_n == 1 ? "" : "s");
    text_show(&b, p->topic, strlen(p->topic), NULL);
    if (cl->topics_n > 1)
        sbuf_printf(&b, "-* (%u topics)", cl->topics_n);
    sbuf_printf(&b, ": %u partition%s, replication %u", cl->parts_n, cl->parts_n == 1 ? "" : "s",
                cl->replicas);
    if (p->producers)
        sbuf_printf(&b, ", acks=%s", plan_acks_text(p));
    sbuf_puts(&b, cl->settings[0] ? ", " : "");
    text_show(&b, cl->settings, strlen(cl->settings), NULL);
    fprintf(out, "%s\n", sbuf_cstr(&b));
    sbuf_free(&b);
}

static void load_text(const struct conduct *c, FILE *out)
{
    const struct plan *p = c->run->plan;
    const struct payloads *payloads = &c->run->payloads;
    if (c->generators)
        fprintf(out, "merged     %u generator%s\n", c->generators, c->generators == 1 ? "" : "s");
    else if (p->generators > 1)
        fprintf(out, "share      generator=%lld of %lld; `sluice bench merge` gives the whole result\n",
                (long long)p->generator, (long long)p->generators);
    if (payloads->n)
        fprintf(out, "payloads   %u, with a mean of %.1f bytes\n", payloads->n,
                (double)payloads->bytes / payloads->n);
}

static void brokers_text(const struct conduct *c, FILE *out)
{
    struct sbuf text = {0}, limit = {0};
    cost_text(&c->cost, false, &text);
    fprintf(out, "cost       %s\n", sbuf_cstr(&text));
    if (cost_limit_text(&c->cost, &limit))
        fprintf(out, "limits     %s\n", sbuf_cstr(&limit));
    sbuf_free(&text);
    sbuf_free(&limit);
}

static void report_text(const struct conduct *c, FILE *out)
{
    const struct plan *p = c->run->plan;
    target_text(c, out);
    load_text(c, out);
    if (p->recorded)
        replay_text(c, out);
    if (p->producers)
        produce_text(c, out);
    if (p->committers)
        commit_text(c, out);
    if (p->transactors)
        txn_text(c, out);
    if (p->consumers + p->catchup)
        consume_text(c, out);
    outage_text(c, out);
    for (uint32_t i = 0; i < c->steps_n; i++)
        fprintf(out, "step       %.0f records/s: %.0f, p50 %.3f  p99 %.3f  p99.9 %.3f  max %.3f ms  %s\n",
                c->steps[i].rate, c->steps[i].achieved, ms(c->steps[i].p50), ms(c->steps[i].p99),
                ms(c->steps[i].p999), ms(c->steps[i].max), c->steps[i].good ? "good" : "too much");
    if (c->steps_n)
        fprintf(out, "ramp       %.0f records/s with p99 <= %g ms\n", c->ramp_best, p->ramp_p99_ms);
    scrape_text(&c->before, &c->after, out);
    brokers_text(c, out);
    fprintf(out, "generator  %.2f s of CPU, %.3f s a GB\n", c->cpu_s, cpu_per_gb(c));
    if (c->run->effects)
        effects_text(c->run->effects, out);
    if (report_was_late(c))
        fprintf(
            out,
            "WARNING: the generator itself was late: its p99 is %.3f ms (late.ms=%g); latencies include it\n",
            ms(hist_percentile(&c->total.late, 99)), p->late_ms);
    if (report_unacknowledged(c) && !c->interrupted)
        fprintf(out, "WARNING: %llu records or offsets were not acknowledged within drain.s\n",
                (unsigned long long)report_unacknowledged(c));
    if (c->unread)
        fprintf(out, "WARNING: consumers left a backlog of %llu records after drain.s=%g\n",
                (unsigned long long)c->unread, p->drain_s);
    for (int i = 0; i < WARN_KINDS; i++)
        if (c->warnings[i])
            fprintf(out, "WARNING: %s\n", c->warnings[i]);
    for (const char *line = c->run->effects ? sbuf_cstr(&c->run->effects->warnings) : ""; *line;
         line = strchr(line, '\n') + 1)
        fprintf(out, "WARNING: %.*s\n", (int)strcspn(line, "\n"), line);
    if (c->interrupted)
        fputs("WARNING: the run was interrupted\n", out);
    faults_text(&c->total, "", out);
    faults_text(&c->drained, " after the end", out);
}

// ---- JSON ---------------------------------------------------------------------------------------------------------
// Percentiles, and the curve as [percent, us] pairs, each bucket that has values once.
static void hist_json(const struct conduct *c, const char *name, const struct hist *h, struct sbuf *out)
{
    uint64_t seen = 0;
    char percentile[16];
    json_open(out, name, '{');
    json_put_uint(out, "count", h->count);
    json_put_fixed(out, "mean", hist_mean(h), 3);
    json_put_uint(out, "max", h->max);
    json_put_bool(out, "at_least", is_lower_bound(c, h));
    for (size_t i = 0; i < SL_ARRAY_LEN(PERCENTS); i++) {
        snprintf(percentile, sizeof(percentile), "p%g", PERCENTS[i]);
        json_put_uint(out, percentile, hist_percentile(h, PERCENTS[i]));
    }
    json_open(out, "curve", '[');
    for (uint32_t i = 0; i < HIST_BUCKETS; i++) {
        if (!h->buckets[i])
            continue;
        seen += h->buckets[i];
        json_open(out, NULL, '[');
        json_put_fixed(out, NULL, 100.0 * (double)seen / (double)h->count, 6);
        json_put_uint(out, NULL, SL_MIN(hist_bucket_high(i), h->max));
        sbuf_putc(out, ']');
    }
    sbuf_puts(out, "]}");
}

static void faults_json(const char *name, const struct stats *s, struct sbuf *out)
{
    json_open(out, name, '{');
    json_put_uint(out, "errors", s->errors);
    json_put_uint(out, "gaps", s->gaps);
    json_put_uint(out, "lost", s->lost);
    json_put_uint(out, "bad_crc", s->bad_crc);
    json_put_uint(out, "bad_order", s->bad_order);
    json_put_uint(out, "malformed", s->malformed);
    sbuf_putc(out, '}');
}

// Of the whole run: an outage, or a rebalance, may be anywhere in it.
static void events_json(const struct conduct *c, struct sbuf *out)
{
    const struct stats *s = &c->total, *d = &c->drained;
    json_open(out, "outages", '{');
    json_put_uint(out, "reconnects", s->reconnects + d->reconnects);
    json_put_uint(out, "refused", s->refused + d->refused);
    json_put_uint(out, "retried_batches", s->retried + d->retried);
    json_put_uint(out, "refreshes", s->refreshes + d->refreshes);
    json_put_fixed(out, "ack_gap_s", (double)SL_MAX(s->ack_gap, d->ack_gap) / 1e9, 6);
    sbuf_putc(out, '}');
    json_open(out, "throttled", '{');
    json_put_uint(out, "requests", report_throttled(c));
    json_put_uint(out, "max_ms", SL_MAX(s->throttle_max_ms, d->throttle_max_ms));
    sbuf_putc(out, '}');
    json_put_uint(out, "fetch_request_bytes", s->fetch_asked + d->fetch_asked);
    json_put_uint(out, "fetch_sessions_lost", s->sessions_lost + d->sessions_lost);
    if (!plan_has_groups(c->run->plan))
        return;
    json_open(out, "groups", '{');
    json_put_uint(out, "rebalances", s->rebalances + d->rebalances);
    json_put_uint(out, "assigned", s->assigned + d->assigned);
    json_put_uint(out, "revoked", s->revoked + d->revoked);
    json_put_uint(out, "commits", s->commits + d->commits);
    json_put_uint(out, "commits_refused", s->commits_refused + d->commits_refused);
    json_put_uint(out, "read_twice", s->twice + d->twice);
    json_put_fixed(out, "idle_s", (double)(s->idle_ns + d->idle_ns) / 1e9, 6);
    json_put_fixed(out, "idle_max_s", (double)SL_MAX(s->idle_max_ns, d->idle_max_ns) / 1e9, 6);
    json_put_fixed(out, "commit_max_s", (double)SL_MAX(s->commit_max_ns, d->commit_max_ns) / 1e9, 6);
    sbuf_putc(out, '}');
}

static void due_json(const struct series_row *row, struct sbuf *out)
{
    json_put_uint(out, "due_p50_us", row->due[TIMELINE_ACK].p50);
    json_put_uint(out, "due_p99_us", row->due[TIMELINE_ACK].p99);
    json_put_uint(out, "due_max_us", row->due[TIMELINE_ACK].max);
    json_put_uint(out, "due_e2e_p50_us", row->due[TIMELINE_E2E].p50);
    json_put_uint(out, "due_e2e_p99_us", row->due[TIMELINE_E2E].p99);
    json_put_uint(out, "due_e2e_max_us", row->due[TIMELINE_E2E].max);
}

static void series_json(const struct conduct *c, struct sbuf *out)
{
    json_open(out, "series", '[');
    for (uint32_t i = 0; i < c->rows_n; i++) {
        const struct series_row *row = &c->rows[i];
        double s = row->seconds > 0 ? row->seconds : 1;
        json_break(out, "\n  ");
        json_open(out, NULL, '{');
        json_put_fixed(out, "t", row->t, 3);
        json_put_fixed(out, "made", row->made / s, 0);
        json_put_fixed(out, "acked", row->acked / s, 0);
        json_put_fixed(out, "mb_per_s", row->acked_bytes / 1e6 / s, 3);
        json_put_fixed(out, "read", row->read / s, 0);
        json_put_fixed(out, "read_mb_per_s", row->read_bytes / 1e6 / s, 3);
        json_put_fixed(out, "catchup_mb_per_s", row->catchup_bytes / 1e6 / s, 3);
        json_put_uint(out, "p50_us", row->p50);
        json_put_uint(out, "p99_us", row->p99);
        json_put_uint(out, "max_us", row->max);
        json_put_uint(out, "e2e_p50_us", row->e2e50);
        json_put_uint(out, "e2e_p99_us", row->e2e99);
        json_put_uint(out, "late_p99_us", row->late99);
        json_put_fixed(out, "backlog", row->backlog, 0);
        if (c->run->effects)
            due_json(row, out);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
}

static void steps_json(const struct conduct *c, struct sbuf *out)
{
    json_put_fixed(out, "ramp_records_per_s", c->ramp_best, 1);
    json_open(out, "steps", '[');
    for (uint32_t i = 0; i < c->steps_n; i++) {
        json_open(out, NULL, '{');
        json_put_fixed(out, "rate", c->steps[i].rate, 1);
        json_put_fixed(out, "achieved", c->steps[i].achieved, 1);
        json_put_uint(out, "p50_us", c->steps[i].p50);
        json_put_uint(out, "p99_us", c->steps[i].p99);
        json_put_uint(out, "p999_us", c->steps[i].p999);
        json_put_uint(out, "max_us", c->steps[i].max);
        json_put_bool(out, "good", c->steps[i].good);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
}

static void origin_json(const struct conduct *c, struct sbuf *out)
{
    json_put_text(out, "version", SLUICE_VERSION);
    json_put_text(out, "command", c->command);
    json_put_text(out, "machine", c->machine);
    json_put_int(out, "started_ms", c->started_ms);
    json_put_text(out, "host", c->host);
    if (c->generators)
        json_put_uint(out, "merged", c->generators);
    if (!c->run->payloads.n)
        return;
    json_open(out, "payloads", '{');
    json_put_uint(out, "count", c->run->payloads.n);
    json_put_uint(out, "bytes", c->run->payloads.bytes);
    json_put_uint(out, "checksum", c->run->payloads.crc);
    sbuf_putc(out, '}');
}

static void target_json(const struct conduct *c, struct sbuf *out)
{
    const struct cluster *cl = &c->run->cluster;
    json_open(out, "target", '{');
    json_put_text(out, "address", c->run->plan->brokers);
    json_put_text(out, "product", cl->product);
    json_put_text(out, "cluster_id", cl->id);
    json_put_uint(out, "brokers", cl->nodes_n);
    json_put_uint(out, "partitions", cl->parts_n);
    json_put_uint(out, "replication", cl->replicas);
    json_put_text(out, "topic_config", cl->settings);
    json_put_raw(out, "syncs",
                 cl->syncs.all == SYNC_YES  ? "true"
                 : cl->syncs.all == SYNC_NO ? "false"
                                            : NULL);
    if (cl->syncs.all == SYNC_PARTLY)
        json_put_text(out, "syncs_only", cl->syncs.which);
    sbuf_putc(out, '}');
}

static void rates_json(const struct conduct *c, struct sbuf *out)
{
    const struct stats *s = &c->total;
    double tp = report_seconds(c, true), tc = report_seconds(c, false);
    json_open(out, "produced", '{');
    json_put_uint(out, "records", s->acked);
    json_put_uint(out, "bytes", s->acked_bytes);
    json_put_uint(out, "wire_bytes", s->acked_wire);
    json_put_uint(out, "requests", s->requests);
    json_put_uint(out, "batches", s->batches);
    json_put_uint(out, "pooled_batches", s->pooled);
    json_put_fixed(out, "seconds", tp, 6);
    json_put_fixed(out, "mb_per_s", rate((double)s->acked_bytes / 1e6, tp), 3);
    json_put_fixed(out, "records_per_s", rate((double)s->acked, tp), 1);
    sbuf_putc(out, '}');
    json_open(out, "consumed", '{');
    json_put_uint(out, "records", s->read);
    if (parses_records(c->run))
        json_put_uint(out, "bytes", s->read_bytes);
    json_put_uint(out, "wire_bytes", s->read_wire);
    json_put_uint(out, "fetches", s->fetches);
    json_put_uint(out, "empty_fetches", s->fetches_empty);
    json_put_fixed(out, "seconds", tc, 6);
    json_put_fixed(out, "mb_per_s", rate((double)s->read_wire / 1e6, tc), 3);
    json_put_fixed(out, "records_per_s", rate((double)s->read, tc), 1);
    json_put_fixed(out, "catchup_mb_per_s", rate((double)s->catchup_bytes / 1e6, c->seconds), 3);
    sbuf_putc(out, '}');
    if (s->backlog_bytes)
        json_put_fixed(out, "drain_mb_per_s", report_drain_mb_per_s(c), 3);
}

// What only some loads have.
static void modes_json(const struct conduct *c, struct sbuf *out)
{
    const struct stats *s = &c->total;
    if (c->run->plan->committers) {
        json_open(out, "committed", '{');
        json_put_uint(out, "offsets", s->acked);
        json_put_uint(out, "requests", s->requests);
        json_put_fixed(out, "offsets_per_s", rate((double)s->acked, report_seconds(c, true)), 1);
        sbuf_putc(out, '}');
    }
    if (c->run->plan->transactors) {
        json_open(out, "transactions", '{');
        json_put_uint(out, "committed", s->requests);
        json_put_fixed(out, "per_s", rate((double)s->requests, report_seconds(c, true)), 1);
        sbuf_putc(out, '}');
    }
    if (c->run->plan->recorded) {
        json_open(out, "replay", '{');
        json_put_uint(out, "transactions", s->transactions + c->drained.transactions);
        json_put_fixed(out, "share_in_time", report_replayed(c), 4);
        json_put_fixed(out, "postponed_max_ms", postponed_ms(c), 3);
        sbuf_putc(out, '}');
    }
}

static void outcome_json(const struct conduct *c, struct sbuf *out)
{
    json_open(out, "warnings", '[');
    for (int i = 0; i < CHECKS; i++)
        if (c->failed[i][0])
            json_put_text(out, NULL, c->failed[i]);
    for (int i = 0; i < WARN_KINDS; i++)
        if (c->warnings[i])
            json_put_text(out, NULL, c->warnings[i]);
    for (const char *line = c->run->effects ? sbuf_cstr(&c->run->effects->warnings) : ""; *line;
         line = strchr(line, '\n') + 1)
        json_put_bytes(out, NULL, line, (int64_t)strcspn(line, "\n"));
    sbuf_putc(out, ']');
    json_open(out, "bounds", '[');
    bounds_judge(c, NULL, out);
    sbuf_putc(out, ']');
    if (c->interrupted)
        json_put_bool(out, "interrupted", true);
    if (c->run->effects)
        effects_json(c->run->effects, out);
}

void report_json(const struct conduct *c, struct sbuf *out)
{
    size_t start = out->len;
    sbuf_putc(out, '{');
    checks_json(c, out);
    json_put_name(out, "plan");
    plan_json(c->run->plan, out);
    origin_json(c, out);
    target_json(c, out);
    json_put_fixed(out, "seconds", c->seconds, 6);
    json_put_fixed(out, "generator_cpu_s", c->cpu_s, 6);
    json_put_fixed(out, "generator_cpu_s_per_gb", cpu_per_gb(c), 6);
    json_put_fixed(out, "generator_busy", c->busiest.busy, 3);
    json_put_bool(out, "generator_late", report_was_late(c));
    cost_json(&c->cost, "cost", out);
    rates_json(c, out);
    modes_json(c, out);
    hist_json(c, "latency_us", &c->total.ack, out);
    hist_json(c, "service_us", &c->total.service, out);
    hist_json(c, "e2e_us", &c->total.e2e, out);
    hist_json(c, "late_us", &c->total.late, out);
    faults_json("faults", &c->total, out);
    faults_json("faults_after_end", &c->drained, out);
    json_open(out, "totals", '{');
    json_put_uint(out, "made", c->made_all);
    json_put_uint(out, "acked", c->acked_all);
    json_put_uint(out, "read", c->read_all);
    sbuf_putc(out, '}');
    json_put_uint(out, "unread", c->unread);
    json_put_uint(out, "unsent", c->unsent);
    json_put_raw(out, "recovered", c->interrupted ? NULL : report_recovered(c) ? "true" : "false");
    events_json(c, out);
    scrape_json(&c->before, &c->after, out);
    if (c->steps_n || c->searched)
        steps_json(c, out);
    outcome_json(c, out);
    series_json(c, out);
    if (c->run->plan->start_ms)
        partial_write(c, out);
    sbuf_puts(out, "}\n");
    json_space(out, start);
}

const char *report_fault(const struct conduct *c)
{
    const char *first = c->total.error[0] ? c->total.error : c->drained.error;
    if (!stats_faults(&c->total) && !stats_faults(&c->drained))
        return NULL;
    return first[0] ? first : "records were lost, reordered or corrupt";
}

int report_write(const struct conduct *c, const char *json, const char *notes, bool summary)
{
    int status = 0;
    if (json) {
        struct sbuf text;
        sbuf_init(&text);
        report_json(c, &text);
        status = load_write(json, &text);
        sbuf_free(&text);
    }
    struct sbuf alarms = {0};
    bool stayed_down = c->run->effects && !report_recovered(c);
    // A generator's share is judged by the merge, which must not be kept from running.
    bool spoilt = checks_spoil(c) && (c->run->plan->generators <= 1 || c->generators);
    report_alarms(c, &alarms);
    if (summary || stayed_down || spoilt ||
        !c->quiet) // with -q, a container's log holds nothing but the JSON
        fputs(sbuf_cstr(&alarms), summary ? stdout : stderr);
    sbuf_free(&alarms);
    if (summary) {
        report_text(c, stdout);
        fputs(notes ? notes : "", stdout);
    }
    struct sbuf bounds = {0};
    bool met = bounds_judge(c, &bounds, NULL);
    if (summary || !met)
        fputs(sbuf_cstr(&bounds), summary ? stdout : stderr);
    sbuf_free(&bounds);
    return status || stayed_down || report_fault(c) ? 1 : !met ? BOUNDS_MISSED : spoilt ? CHECKS_FAILED : 0;
}
