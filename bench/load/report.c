// What the run says at its end: text for people, JSON for perf/compare.
#include "bench/load/run.h"

#include <string.h>

#include "bench/load/bounds.h"
#include "bench/load/load.h"
#include "bench/load/share.h"
#include "engine/base/json_write.h"
#include "engine/base/text.h"

static const double PERCENTS[] = {50, 75, 90, 95, 99, 99.9, 99.99};

static double ms(uint64_t us)
{
    return (double)us / 1e3;
}

static void hist_text(const char *name, const struct hist *h, FILE *out)
{
    if (!h->count)
        return;
    fprintf(out, "%-10s mean %.3f", name, hist_mean(h) / 1e3);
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
            "batches a request\n",
            (unsigned long long)s->acked, (double)s->acked_bytes / 1e6, t,
            rate((double)s->acked_bytes / 1e6, t), rate((double)s->acked, t),
            s->batches ? (double)s->acked_wire / 1e3 / (double)s->batches : 0,
            s->requests ? (double)s->batches / (double)s->requests : 0);
    hist_text("latency", &s->ack, out);
    hist_text("service", &s->service, out);
    hist_text("late", &s->late, out);
}

static void commit_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    double t = report_seconds(c, true);
    fprintf(out, "committed  %llu offsets in %llu requests in %.3f s: %.0f offsets/s\n",
            (unsigned long long)s->acked, (unsigned long long)s->requests, t, rate((double)s->acked, t));
    hist_text("latency", &s->ack, out);
    hist_text("service", &s->service, out);
    hist_text("late", &s->late, out);
}

static void txn_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    double t = report_seconds(c, true);
    fprintf(out, "committed  %llu transactions of %llu records in %.3f s: %.0f transactions/s\n",
            (unsigned long long)s->requests, (unsigned long long)s->acked, t, rate((double)s->requests, t));
    hist_text("latency", &s->ack, out);
    hist_text("commit", &s->service, out);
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
            "for %llu times; %.3f s without an acknowledgement\n",
            (unsigned long long)(s->reconnects + d->reconnects),
            (unsigned long long)(s->refused + d->refused), (unsigned long long)(s->retried + d->retried),
            (unsigned long long)(s->refreshes + d->refreshes), (double)gap / 1e9);
}

static void groups_text(const struct conduct *c, FILE *out)
{
    const struct stats *s = &c->total;
    fprintf(out,
            "groups     %llu rebalances, %llu partitions given up, %.3f s without an assignment (at most "
            "%.3f s a member), "
            "%llu commits, %llu refused, %llu records read again\n",
            (unsigned long long)s->rebalances, (unsigned long long)s->revoked, (double)s->idle_ns / 1e9,
            (double)s->idle_max_ns / 1e9, (unsigned long long)s->commits,
            (unsigned long long)s->commits_refused, (unsigned long long)s->twice);
}

static void consume_text(const struct conduct *c, FILE *out)
{
    static const char *const verified[] = {"offsets", "offsets and CRCs", "every record"};
    const struct stats *s = &c->total;
    double t = report_seconds(c, false);
    fprintf(out, "consumed   %llu records, %.1f MB in %.3f s: %.1f MB/s, %.0f records/s; verified %s\n",
            (unsigned long long)s->read, (double)s->read_wire / 1e6, t, rate((double)s->read_wire / 1e6, t),
            rate((double)s->read, t), verified[c->run->plan->verify]);
    if (s->catchup)
        fprintf(out, "catch-up   %.1f MB/s\n", rate((double)s->catchup_bytes / 1e6, c->seconds));
    if (s->backlog_bytes)
        fprintf(out, "backlog    read at %.1f MB/s\n", report_drain_mb_per_s(c));
    hist_text("end-to-end", &s->e2e, out);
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
    fprintf(out, "generator  %.2f s of CPU, %.3f s a GB\n", c->cpu_s, cpu_per_gb(c));
    if (c->run->effects)
        effects_text(c->run->effects, out);
    if (report_was_late(c))
        fprintf(
            out,
            "WARNING: the generator itself was late: its p99 is %.3f ms (late.ms=%g); latencies include it\n",
            ms(hist_percentile(&c->total.late, 99)), p->late_ms);
    if (plan_writes(p) && c->made_all > c->acked_all && !c->interrupted)
        fprintf(out, "WARNING: %llu records or offsets were not acknowledged within drain.s\n",
                (unsigned long long)(c->made_all - c->acked_all));
    if (c->unread)
        fprintf(out,
                "WARNING: consumers left a backlog of %llu records after drain.s=%g; end-to-end times omit "
                "them\n",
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
static void hist_json(const char *name, const struct hist *h, struct sbuf *out)
{
    uint64_t seen = 0;
    sbuf_printf(out, ", \"%s_us\": {\"count\": %llu, \"mean\": %.3f, \"max\": %llu", name,
                (unsigned long long)h->count, hist_mean(h), (unsigned long long)h->max);
    for (size_t i = 0; i < SL_ARRAY_LEN(PERCENTS); i++)
        sbuf_printf(out, ", \"p%g\": %llu", PERCENTS[i], (unsigned long long)hist_percentile(h, PERCENTS[i]));
    sbuf_puts(out, ", \"curve\": [");
    for (uint32_t i = 0; i < HIST_BUCKETS; i++) {
        if (!h->buckets[i])
            continue;
        sbuf_printf(out, "%s[%.6f, %llu]", seen ? ", " : "",
                    100.0 * (double)(seen + h->buckets[i]) / (double)h->count,
                    (unsigned long long)SL_MIN(hist_bucket_high(i), h->max));
        seen += h->buckets[i];
    }
    sbuf_puts(out, "]}");
}

static void faults_json(const struct stats *s, struct sbuf *out)
{
    sbuf_printf(out,
                "{\"errors\": %llu, \"gaps\": %llu, \"lost\": %llu, \"bad_crc\": %llu, \"bad_order\": %llu, "
                "\"malformed\": %llu}",
                (unsigned long long)s->errors, (unsigned long long)s->gaps, (unsigned long long)s->lost,
                (unsigned long long)s->bad_crc, (unsigned long long)s->bad_order,
                (unsigned long long)s->malformed);
}

// Of the whole run: an outage, or a rebalance, may be anywhere in it.
static void events_json(const struct conduct *c, struct sbuf *out)
{
    const struct stats *s = &c->total, *d = &c->drained;
    sbuf_printf(out,
                ", \"outages\": {\"reconnects\": %llu, \"refused\": %llu, \"retried_batches\": %llu, "
                "\"refreshes\": %llu, "
                "\"ack_gap_s\": %.6f}",
                (unsigned long long)(s->reconnects + d->reconnects),
                (unsigned long long)(s->refused + d->refused), (unsigned long long)(s->retried + d->retried),
                (unsigned long long)(s->refreshes + d->refreshes),
                (double)SL_MAX(s->ack_gap, d->ack_gap) / 1e9);
    sbuf_printf(out, ", \"fetch_request_bytes\": %llu, \"fetch_sessions_lost\": %llu",
                (unsigned long long)(s->fetch_asked + d->fetch_asked),
                (unsigned long long)(s->sessions_lost + d->sessions_lost));
    if (!plan_has_groups(c->run->plan))
        return;
    sbuf_printf(
        out,
        ", \"groups\": {\"rebalances\": %llu, \"assigned\": %llu, \"revoked\": %llu, \"commits\": %llu, "
        "\"commits_refused\": %llu, \"read_twice\": %llu, \"idle_s\": %.6f, \"idle_max_s\": %.6f}",
        (unsigned long long)(s->rebalances + d->rebalances), (unsigned long long)(s->assigned + d->assigned),
        (unsigned long long)(s->revoked + d->revoked), (unsigned long long)(s->commits + d->commits),
        (unsigned long long)(s->commits_refused + d->commits_refused),
        (unsigned long long)(s->twice + d->twice), (double)(s->idle_ns + d->idle_ns) / 1e9,
        (double)SL_MAX(s->idle_max_ns, d->idle_max_ns) / 1e9);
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
    sbuf_puts(out, ", \"series\": [");
    for (uint32_t i = 0; i < c->rows_n; i++) {
        double s = c->rows[i].seconds > 0 ? c->rows[i].seconds : 1;
        sbuf_printf(
            out,
            "%s\n  {\"t\": %.3f, \"made\": %.0f, \"acked\": %.0f, \"mb_per_s\": %.3f, \"read\": %.0f, "
            "\"read_mb_per_s\": %.3f, \"catchup_mb_per_s\": %.3f, \"p50_us\": %llu, \"p99_us\": %llu, "
            "\"max_us\": %llu, "
            "\"e2e_p50_us\": %llu, \"e2e_p99_us\": %llu, \"late_p99_us\": %llu, \"backlog\": %.0f",
            i ? "," : "", c->rows[i].t, c->rows[i].made / s, c->rows[i].acked / s,
            c->rows[i].acked_bytes / 1e6 / s, c->rows[i].read / s, c->rows[i].read_bytes / 1e6 / s,
            c->rows[i].catchup_bytes / 1e6 / s, (unsigned long long)c->rows[i].p50,
            (unsigned long long)c->rows[i].p99, (unsigned long long)c->rows[i].max,
            (unsigned long long)c->rows[i].e2e50, (unsigned long long)c->rows[i].e2e99,
            (unsigned long long)c->rows[i].late99, c->rows[i].backlog);
        if (c->run->effects)
            due_json(&c->rows[i], out);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]");
}

static void steps_json(const struct conduct *c, struct sbuf *out)
{
    sbuf_printf(out, ", \"ramp_records_per_s\": %.1f, \"steps\": [", c->ramp_best);
    for (uint32_t i = 0; i < c->steps_n; i++)
        sbuf_printf(
            out,
            "%s{\"rate\": %.1f, \"achieved\": %.1f, \"p50_us\": %llu, \"p99_us\": %llu, \"p999_us\": %llu, "
            "\"max_us\": %llu, \"good\": %s}",
            i ? ", " : "", c->steps[i].rate, c->steps[i].achieved, (unsigned long long)c->steps[i].p50,
            (unsigned long long)c->steps[i].p99, (unsigned long long)c->steps[i].p999,
            (unsigned long long)c->steps[i].max, c->steps[i].good ? "true" : "false");
    sbuf_puts(out, "]");
}

static void origin_json(const struct conduct *c, struct sbuf *out)
{
    sbuf_puts(out, ", \"version\": \"" SLUICE_VERSION "\", \"command\": ");
    text_json(out, c->command, strlen(c->command));
    sbuf_puts(out, ", \"machine\": ");
    text_json(out, c->machine, strlen(c->machine));
    sbuf_printf(out, ", \"started_ms\": %lld, \"host\": ", (long long)c->started_ms);
    text_json(out, c->host, strlen(c->host));
    if (c->generators)
        sbuf_printf(out, ", \"merged\": %u", c->generators);
    if (c->run->payloads.n)
        sbuf_printf(out, ", \"payloads\": {\"count\": %u, \"bytes\": %u, \"checksum\": %u}",
                    c->run->payloads.n, c->run->payloads.bytes, c->run->payloads.crc);
}

static void target_json(const struct conduct *c, struct sbuf *out)
{
    const struct cluster *cl = &c->run->cluster;
    sbuf_puts(out, ", \"target\": {\"address\": ");
    text_json(out, c->run->plan->brokers, strlen(c->run->plan->brokers));
    sbuf_puts(out, ", \"product\": ");
    text_json(out, cl->product, strlen(cl->product));
    sbuf_puts(out, ", \"cluster_id\": ");
    text_json(out, cl->id, strlen(cl->id));
    sbuf_printf(out,
                ", \"brokers\": %u, \"partitions\": %u, \"replication\": %u, \"topic_config\": ", cl->nodes_n,
                cl->parts_n, cl->replicas);
    text_json(out, cl->settings, strlen(cl->settings));
    sbuf_printf(out, ", \"syncs\": %s}",
                cl->sync == SYNC_UNKNOWN ? "null"
                : cl->sync == SYNC_YES   ? "true"
                                         : "false");
}

static void outcome_json(const struct conduct *c, struct sbuf *out)
{
    sbuf_puts(out, ", \"warnings\": [");
    for (int i = 0, n = 0; i < WARN_KINDS; i++)
        if (c->warnings[i])
            sbuf_printf(out, "%s\"%s\"", n++ ? ", " : "", c->warnings[i]);
    for (const char *line = c->run->effects ? sbuf_cstr(&c->run->effects->warnings) : ""; *line;
         line = strchr(line, '\n') + 1)
        json_put_bytes(out, NULL, line, (int64_t)strcspn(line, "\n"));
    sbuf_puts(out, "], \"bounds\": [");
    bounds_judge(c, NULL, out);
    sbuf_putc(out, ']');
}

void report_json(const struct conduct *c, struct sbuf *out)
{
    const struct stats *s = &c->total;
    double tp = report_seconds(c, true), tc = report_seconds(c, false);
    sbuf_puts(out, "{\"plan\": ");
    plan_json(c->run->plan, out);
    origin_json(c, out);
    target_json(c, out);
    sbuf_printf(out,
                ", \"seconds\": %.6f, \"generator_cpu_s\": %.6f, \"generator_cpu_s_per_gb\": %.6f, "
                "\"generator_late\": %s",
                c->seconds, c->cpu_s, cpu_per_gb(c), report_was_late(c) ? "true" : "false");
    sbuf_printf(out,
                ", \"produced\": {\"records\": %llu, \"bytes\": %llu, \"wire_bytes\": %llu, \"requests\": "
                "%llu, \"batches\": %llu, "
                "\"seconds\": %.6f, \"mb_per_s\": %.3f, \"records_per_s\": %.1f}",
                (unsigned long long)s->acked, (unsigned long long)s->acked_bytes,
                (unsigned long long)s->acked_wire, (unsigned long long)s->requests,
                (unsigned long long)s->batches, tp, rate((double)s->acked_bytes / 1e6, tp),
                rate((double)s->acked, tp));
    sbuf_printf(out,
                ", \"consumed\": {\"records\": %llu, \"wire_bytes\": %llu, \"fetches\": %llu, "
                "\"empty_fetches\": %llu, "
                "\"seconds\": %.6f, \"mb_per_s\": %.3f, \"records_per_s\": %.1f, \"catchup_mb_per_s\": %.3f}",
                (unsigned long long)s->read, (unsigned long long)s->read_wire, (unsigned long long)s->fetches,
                (unsigned long long)s->fetches_empty, tc, rate((double)s->read_wire / 1e6, tc),
                rate((double)s->read, tc), rate((double)s->catchup_bytes / 1e6, c->seconds));
    if (s->backlog_bytes)
        sbuf_printf(out, ", \"drain_mb_per_s\": %.3f", report_drain_mb_per_s(c));
    if (c->run->plan->committers)
        sbuf_printf(out, ", \"committed\": {\"offsets\": %llu, \"requests\": %llu, \"offsets_per_s\": %.1f}",
                    (unsigned long long)s->acked, (unsigned long long)s->requests,
                    rate((double)s->acked, tp));
    if (c->run->plan->transactors)
        sbuf_printf(out, ", \"transactions\": {\"committed\": %llu, \"per_s\": %.1f}",
                    (unsigned long long)s->requests, rate((double)s->requests, tp));
    if (c->run->plan->recorded)
        sbuf_printf(
            out,
            ", \"replay\": {\"transactions\": %llu, \"share_in_time\": %.4f, \"postponed_max_ms\": %.3f}",
            (unsigned long long)(s->transactions + c->drained.transactions), report_replayed(c),
            postponed_ms(c));
    hist_json("latency", &s->ack, out);
    hist_json("service", &s->service, out);
    hist_json("e2e", &s->e2e, out);
    hist_json("late", &s->late, out);
    sbuf_puts(out, ", \"faults\": ");
    faults_json(s, out);
    sbuf_puts(out, ", \"faults_after_end\": ");
    faults_json(&c->drained, out);
    sbuf_printf(out, ", \"totals\": {\"made\": %llu, \"acked\": %llu, \"read\": %llu}",
                (unsigned long long)c->made_all, (unsigned long long)c->acked_all,
                (unsigned long long)c->read_all);
    sbuf_printf(out, ", \"unread\": %llu", (unsigned long long)c->unread);
    events_json(c, out);
    sbuf_puts(out, ", ");
    scrape_json(&c->before, &c->after, out);
    if (c->steps_n)
        steps_json(c, out);
    outcome_json(c, out);
    if (c->interrupted)
        json_put_bool(out, "interrupted", true);
    if (c->run->effects)
        effects_json(c->run->effects, out);
    series_json(c, out);
    if (c->run->plan->start_ms)
        share_write(c, out);
    sbuf_puts(out, "}\n");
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
    if (summary) {
        report_text(c, stdout);
        fputs(notes ? notes : "", stdout);
    }
    struct sbuf bounds = {0};
    bool met = bounds_judge(c, &bounds, NULL);
    if (summary || !met)
        fputs(sbuf_cstr(&bounds), summary ? stdout : stderr);
    sbuf_free(&bounds);
    return status || report_fault(c) ? 1 : met ? 0 : BOUNDS_MISSED;
}
