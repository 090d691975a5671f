// This file keeps what a report needs of each run.
#include "bench/load/compare/result.h"

#include <math.h>
#include <string.h>
#include <time.h>

#include "bench/load/about.h"
#include "bench/load/compare/words.h"
#include "bench/load/run.h"
#include "engine/base/json.h"
#include "engine/base/must.h"
#include "engine/batch/batch.h"

enum { P9999_SAMPLES = 10000 };

static void describe(const struct plan *p, char *out, size_t cap)
{
    const struct {
        const char *key;
        double value;
    } keys[] = {{"partitions", (double)p->partitions},
                {"producers", (double)p->producers},
                {"transactors", (double)p->transactors},
                {"committers", (double)p->committers},
                {"consumers", (double)p->consumers},
                {"subscriptions", p->subscriptions > 1 ? (double)p->subscriptions : 0},
                {"catchup", (double)p->catchup},
                {"backlog", (double)p->backlog},
                {"ramp.p99.ms", plan_is_ramp(p) ? p->ramp_p99_ms : 0},
                {"duration.s", plan_is_ramp(p) ? 0 : p->duration_s},
                {"records", (double)p->records}};
    struct sbuf text = {0};
    if (plan_is_scale_ramp(p) || plan_is_ramp(p))
        sbuf_puts(&text, "ramp,");
    else if (p->recorded)
        sbuf_printf(&text, "scale=%g", p->scale);
    else if (p->rate > 0)
        sbuf_printf(&text, "%.0f %s/s,", p->rate, p->committers ? "offsets" : "records");
    else
        sbuf_puts(&text, "as fast as possible,");
    if (p->recorded)
        sbuf_printf(&text, " speed=%g duration.s=%g seed=%lld", p->speed, p->duration_s, (long long)p->seed);
    else if (p->producers + p->transactors)
        sbuf_printf(&text, " %s=%.60s batch.bytes=%lld linger.ms=%g",
                    p->payload_file[0] ? "payload.file" : "record.bytes",
                    p->payload_file[0] ? p->payload_file : p->record_bytes, (long long)p->batch_bytes,
                    p->linger_ms);
    if (!p->recorded && strcmp(p->key_bytes, "0") != 0)
        sbuf_printf(&text, " key.bytes=%.30s", p->key_bytes);
    if (!p->recorded && p->compression)
        sbuf_printf(&text, " compression=%s", batch_codec_name((unsigned)p->compression));
    for (size_t i = 0; i < SL_ARRAY_LEN(keys) && !p->recorded; i++)
        if (keys[i].value > 0)
            sbuf_printf(&text, " %s=%.12g", keys[i].key, keys[i].value);
    snprintf(out, cap, "%s", sbuf_cstr(&text));
    sbuf_free(&text);
}

static void list_keys(const struct plan *plan, struct sbuf *out)
{
    struct sbuf text = {0};
    struct arena arena;
    char err[128];
    arena_init(&arena, 0);
    plan_json(plan, &text);
    const struct json *keys = json_parse(sbuf_cstr(&text), text.len, &arena, err, sizeof(err));
    for (uint32_t i = 0; keys && i < keys->items_n; i++) {
        const struct json *key = &keys->items[i];
        if (!key->text_n || strcmp(key->name, "brokers") == 0)
            continue;
        sbuf_printf(out, "%s%s=", out->len ? " " : "", key->name);
        about_hide_secrets(key->text, out);
    }
    arena_free(&arena);
    sbuf_free(&text);
}

struct compare_load *compare_new_load(struct comparison *c, const char *name, const struct plan *plan)
{
    SL_ASSERT(c->loads_n < COMPARE_LOADS_MAX);
    struct compare_load *load = &c->loads[c->loads_n++];
    if (!name)
        name = plan->name[0] ? plan->name : plan->recorded ? "replay" : plan->set_by_mode;
    snprintf(load->name, sizeof(load->name), "%s", name ? name : "unnamed");
    struct plan *complete = plan_copy(plan);
    plan_complete(complete);
    describe(complete, load->description, sizeof(load->description));
    words_load(complete, &load->words);
    if (!plan->recorded) // most keys have no effect on a replay
        list_keys(complete, &load->keys);
    plan_free(complete);
    load->rate = plan->rate;
    load->commits = plan->committers > 0;
    load->drain_s = plan->drain_s;
    load->bound_ms = plan->ramp_p99_ms;
    return load;
}

static void keep_origin(struct comparison *c, const struct conduct *run)
{
    time_t started = (time_t)(run->started_ms / 1000);
    struct tm utc = {0};
    gmtime_r(&started, &utc);
    strftime(c->date, sizeof(c->date), "%F %R UTC", &utc);
    sbuf_puts(&c->command, run->command);
    sbuf_printf(&c->machine, "%s: %s", run->host, run->machine);
    c->acks = plan_acks_text(run->run->plan);
}

void compare_keep_run(struct comparison *c, uint32_t load, uint32_t side, const struct conduct *run)
{
    struct compare_target *t = &c->targets[side];
    const struct cluster *found = &run->run->cluster;
    struct sbuf *runs = &c->loads[load].sides[side].runs;
    sbuf_puts(runs, runs->len ? ", " : "");
    report_json(run, runs);
    c->loads[load].sides[side].syncs = found->syncs;
    c->loads[load].load_warning = run->warnings[WARN_LOAD];
    c->loads[load].sides[side].throttled |= report_throttled(run) > 0;
    if (!c->acks)
        keep_origin(c, run);
    if (t->brokers)
        return;
    snprintf(t->cluster_id, sizeof(t->cluster_id), "%s", found->id);
    snprintf(t->settings, sizeof(t->settings), "%s", found->settings);
    snprintf(t->product, sizeof(t->product), "%s", found->product);
    t->brokers = found->nodes_n;
    t->partitions = found->parts_n;
    t->replicas = found->replicas;
    t->default_replicas = found->default_replicas;
    t->sync = found->syncs.all;
}

static double ms_at(const struct hist *h, double percent)
{
    return (double)hist_percentile(h, percent) / 1e3;
}

static double per_second(uint64_t n, double seconds)
{
    return seconds > 0 ? (double)n / seconds : 0;
}

// Consumers count bytes on the wire, by which the side with smaller batches would win. So their records get the producers' mean size.
static double consumed_mb(const struct conduct *run, double records, double wire_bytes)
{
    const struct stats *total = &run->total;
    const struct plan *p = run->run->plan;
    // A replay and transactions have the same batches on both sides.
    bool sized = !p->recorded && !p->transactors && total->acked && total->acked_bytes;
    return (sized ? records * (double)total->acked_bytes / (double)total->acked : wire_bytes) / 1e6;
}

static void keep_values(struct compare_side *side, const struct conduct *run)
{
    static const double PERCENTS[] = {50, 99, 99.9, 99.99};
    const struct plan *p = run->run->plan;
    const struct stats *s = &run->total;
    double seconds = report_seconds(run, true), reading = report_seconds(run, false);
    double values[COMPARE_METRICS] = {0};
    values[COMPARE_HIGHEST_RATE] = run->ramp_best;
    values[COMPARE_MB_PER_S] = per_second(s->acked_bytes, seconds) / 1e6;
    values[p->committers ? COMPARE_OFFSETS_PER_S : COMPARE_RECORDS_PER_S] = per_second(s->acked, seconds);
    values[COMPARE_TRANSACTIONS_PER_S] = // a replay counts those of the warm-up too
        p->transactors ? per_second(s->requests, seconds)
                       : per_second(s->transactions, p->warmup_s + seconds);
    values[COMPARE_READ_MB_PER_S] =
        consumed_mb(run, per_second(s->read, reading), per_second(s->read_wire, reading));
    values[COMPARE_CATCHUP_MB_PER_S] = per_second(s->catchup_bytes, run->seconds) / 1e6;
    values[COMPARE_DRAIN_MB_PER_S] = report_drain_mb_per_s(run);
    if (p->recorded || p->transactors)
        values[p->recorded ? COMPARE_SERVICE_P99_MS : COMPARE_COMMIT_P99_MS] = ms_at(&s->service, 99);
    for (size_t i = 0; i < SL_ARRAY_LEN(PERCENTS); i++) {
        values[COMPARE_P50_MS + i] = ms_at(&s->ack, PERCENTS[i]);
        values[COMPARE_E2E_P50_MS + i] = ms_at(&s->e2e, PERCENTS[i]);
    }
    for (uint32_t i = 0; run->run->effects && i < run->run->effects->n; i++)
        values[COMPARE_PAUSE_MS] =
            fmax(values[COMPARE_PAUSE_MS], run->run->effects->commands[i].longest_pause_ms);
    for (int metric = 0; metric < COMPARE_METRICS; metric++)
        side->values[metric][side->rounds] = values[metric];
}

double compare_nines(uint32_t i)
{
    return i ? (i + 3) / 10.0 : log10(2);
}

static void keep_curves(struct compare_side *side, const struct stats *s)
{
    for (uint32_t i = 0; i < COMPARE_CURVE; i++) {
        double percent =
            round(1e8 * (1 - pow(10, -compare_nines(i)))) / 1e6; // exactly the table's, where it has one
        side->curves[0][i][side->rounds] = ms_at(&s->ack, percent);
        side->curves[1][i][side->rounds] = ms_at(&s->e2e, percent);
    }
}

static void keep_flaws(struct compare_side *side, const struct conduct *run)
{
    const struct stats *s = &run->total;
    double replayed = report_replayed(run);
    const double amounts[COMPARE_FLAWS] = {
        [COMPARE_LATE] = report_was_late(run) ? ms_at(&s->late, 99) : 0,
        [COMPARE_OUTAGE] = run->run->effects ? 0 : (double)(s->reconnects + s->refused),
        [COMPARE_UNACKNOWLEDGED] = (double)report_unacknowledged(run),
        [COMPARE_UNREAD] = (double)run->unread,
        [COMPARE_HELD_BACK] = replayed < REPLAYED_ENOUGH ? 100 * (1 - replayed) : 0,
        [COMPARE_NOT_CARRIED] = 100 * (1 - report_carried(run)),
        [COMPARE_NOT_READ] = 100 * (1 - report_read_share(run)),
        [COMPARE_THROTTLED] = (double)report_throttled(run),
        [COMPARE_FEW_SAMPLES] = s->ack.count < P9999_SAMPLES ? (double)s->ack.count : 0,
        [COMPARE_FEW_E2E_SAMPLES] = s->e2e.count < P9999_SAMPLES ? (double)s->e2e.count : 0,
    };
    for (int flaw = 0; flaw < COMPARE_FLAWS; flaw++)
        side->flaws[flaw][side->rounds] = amounts[flaw];
}

static void keep_checks(struct compare_side *side, const struct conduct *run)
{
    enum check failed = checks_first_failed(run);
    side->invalid[side->rounds] = failed != CHECKS;
    if (failed == CHECKS || side->why_invalid)
        return;
    side->why_invalid = checks_reason(failed);
    memcpy(side->failed_check, run->failed[failed], sizeof(side->failed_check));
}

static void keep_points(struct compare_load *load, struct compare_side *side, const struct conduct *run)
{
    const struct plan *p = run->run->plan;
    double warmup = plan_writes(p) ? p->warmup_s : 0, measured = report_seconds(run, plan_writes(p));
    bool by_due = run->run->effects != NULL;
    load->seconds = fmax(load->seconds, measured);
    for (uint32_t i = 0; i < run->rows_n; i++) {
        const struct series_row *row = &run->rows[i];
        // A run that `records` ends is over before its last interval is.
        double to = row->t - warmup, from = to - row->seconds, end = fmin(to, measured), seconds = end - from;
        if (from + to <= 0 || seconds <= 0)
            continue;
        MUST_ROOM(side->points, side->points_n, side->points_cap);
        side->points[side->points_n++] = (struct compare_point){
            .round = side->rounds,
            .t = fmax(from + end, 0) / 2,
            .at_least = {row->due[TIMELINE_ACK].at_least, row->due[TIMELINE_E2E].at_least},
            .values = {
                [SERIES_PRODUCED] = row->acked_bytes / 1e6 / seconds,
                [SERIES_CONSUMED] =
                    (consumed_mb(run, row->read, row->read_bytes) + row->catchup_bytes / 1e6) / seconds,
                [SERIES_P99_MS] = (double)(by_due ? row->due[TIMELINE_ACK].p99 : row->p99) / 1e3,
                [SERIES_E2E_P99_MS] = (double)(by_due ? row->due[TIMELINE_E2E].p99 : row->e2e99) / 1e3,
                [SERIES_MAX_MS] = (double)row->due[TIMELINE_ACK].max / 1e3,
                [SERIES_BACKLOG] = row->backlog,
                [SERIES_RECORDS] = row->acked / seconds,
            }};
    }
}

static void keep_step(struct compare_side *side, double rate, double p99_ms, bool held)
{
    uint32_t i = 0;
    while (i < side->steps_n && side->steps[i].rate < rate)
        i++;
    if (i == side->steps_n || side->steps[i].rate > rate) {
        MUST_ROOM(side->steps, side->steps_n, side->steps_cap);
        memmove(&side->steps[i + 1], &side->steps[i], (side->steps_n++ - i) * sizeof(*side->steps));
        side->steps[i] = (struct compare_step){.rate = rate};
    }
    struct compare_step *step = &side->steps[i];
    if (step->runs == COMPARE_ROUNDS_MAX) // a run may repeat a rate
        return;
    step->p99_ms[step->runs++] = p99_ms;
    step->held += held;
}

static void keep_commands(struct compare_load *load, struct compare_side *side, const struct effects *e)
{
    SL_ASSERT(!load->commands_n || load->commands_n == e->n);
    load->commands_n = e->n;
    side->commands[side->rounds] =
        memcpy(must_calloc(e->n, sizeof(*e->commands)), e->commands, e->n * sizeof(*e->commands));
}

void compare_keep_round(struct comparison *c, uint32_t load, uint32_t side, const struct conduct *run)
{
    struct compare_side *s = &c->loads[load].sides[side];
    SL_ASSERT(s->rounds < COMPARE_ROUNDS_MAX);
    keep_values(s, run);
    keep_curves(s, &run->total);
    keep_flaws(s, run);
    keep_checks(s, run);
    s->costs[s->rounds] = run->cost;
    s->batches.batches += (double)run->total.batches;
    s->batches.pooled |= run->total.pooled > 0;
    s->batches.records += (double)run->total.acked;
    s->batches.wire_bytes += (double)run->total.acked_wire;
    s->unrecovered += !report_recovered(run);
    if (run->run->effects)
        keep_commands(&c->loads[load], s, run->run->effects);
    keep_points(&c->loads[load], s, run);
    for (uint32_t i = 0; i < run->steps_n; i++)
        keep_step(s, run->steps[i].rate, (double)run->steps[i].p99 / 1e3, run->steps[i].good);
    compare_keep_run(c, load, side, run);
    s->rounds++;
}

void compare_free(struct comparison *c)
{
    for (struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++) {
        for (int side = 0; side < 2; side++) {
            for (uint32_t round = 0; round < load->sides[side].rounds; round++)
                free(load->sides[side].commands[round]);
            free(load->sides[side].points);
            free(load->sides[side].steps);
            sbuf_free(&load->sides[side].runs);
        }
        sbuf_free(&load->keys);
        sbuf_free(&load->words);
        sbuf_free(&load->notes);
    }
    sbuf_free(&c->command);
    sbuf_free(&c->machine);
    sbuf_free(&c->notes);
    sbuf_free(&c->outage);
    sbuf_free(&c->recording);
    sbuf_free(&c->run_json);
}
