#include "bench/load/at/effects.h"

#include <math.h>
#include <string.h>

#include "bench/load/at/audit.h"
#include "bench/load/load.h"
#include "bench/load/run.h"
#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"

enum { MARGIN_US = 100000, WAIT_NS = 10 * MS };
SL_STATIC_ASSERT(SL_ARRAY_LEN(((struct effects *)0)->timelines) == RUN_THREADS_MAX, "one for each worker");

static uint64_t now_ns(void)
{
    return io_now_ns(reactor_io(reactor_current()));
}

static void leaders_add(struct leaders *l, int32_t id, uint32_t partitions)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, l->n, l->brokers[i].id < id);
    if (at == l->n || l->brokers[at].id != id) {
        if (id < 0 || l->n == SL_ARRAY_LEN(l->brokers))
            return;
        memmove(&l->brokers[at + 1], &l->brokers[at], (l->n++ - at) * sizeof(l->brokers[0]));
        l->brokers[at].id = id;
        l->brokers[at].partitions = 0;
    }
    l->brokers[at].partitions += partitions;
}

// Without a view, as the run found them.
static void leaders_count(struct leaders *l, const struct cluster *cl, const struct view *view)
{
    l->n = 0;
    for (uint32_t i = 0; i < cl->nodes_n; i++)
        leaders_add(l, cl->nodes[i].id, 0);
    for (uint32_t i = 0; i < cl->parts_n; i++)
        leaders_add(l, view ? view_leader(view, i) : cl->parts[i].leader, 1);
}

void effects_note_leaders(const struct run *run, const struct view *view)
{
    struct effects *e = run->effects;
    uint32_t next = timeline_window(&e->schedule->starts, UINT64_MAX);
    if (next < e->schedule->n)
        leaders_count(&e->leaders[next], &run->cluster, view);
}

struct effects *effects_begin(const struct run *run, struct schedule *schedule)
{
    const struct plan *p = run->plan;
    struct effects *e = must_calloc(1, sizeof(*e));
    const struct timeline_config config = {.starts = &schedule->starts,
                                           .begin = run->t_begin / US,
                                           .measure = run->t_measure / US,
                                           .end = run->t_end / US,
                                           .margin = MARGIN_US + (uint64_t)(p->linger_ms * 1e3),
                                           .readers = p->consumers ? (uint32_t)p->subscriptions : 0};
    e->schedule = schedule;
    e->end = config.end;
    for (int64_t i = 0; i < p->threads; i++)
        e->timelines[i] = timeline_new(&config);
    e->first_sequence = (config.begin + (uint64_t)run->wall_offset_us) * US;
    e->ledger = ledger_new(&(struct ledger_config){config.starts, config.margin, e->first_sequence,
                                                   (uint32_t)p->producers, run->cluster.parts_n});
    e->newest_offset = must_calloc(run->cluster.parts_n, sizeof(*e->newest_offset));
    for (uint32_t i = 0; i < run->cluster.parts_n; i++)
        e->newest_offset[i] = run->cluster.parts[i].end;
    leaders_count(&e->leaders[0], &run->cluster, NULL);
    schedule_begin(schedule, config.measure);
    return e;
}

void effects_close(struct effects *e)
{
    uint64_t now = now_ns() / US;
    if (now < e->end) // otherwise every command is due, and only its thread is late
        schedule_close(e->schedule);
    e->end = SL_MIN(e->end, now);
}

void effects_free(struct effects *e)
{
    if (!e)
        return;
    for (size_t i = 0; i < SL_ARRAY_LEN(e->timelines); i++)
        timeline_free(e->timelines[i]);
    ledger_free(e->ledger);
    free((void *)e->newest_offset);
    sbuf_free(&e->warnings);
    free(e);
}

// ---- the result -----------------------------------------------------------------------------------------------------
static void take_command(struct conduct *c, uint32_t index)
{
    struct effects *e = c->run->effects;
    const struct schedule *s = e->schedule;
    const struct scheduled *command = &s->commands[index];
    struct effect *out = &e->commands[e->n++];
    *out = (struct effect){"", "", NAN, NAN, NAN, NAN, NAN, NAN, NAN};
    memcpy(out->label, command->label, sizeof(out->label));
    memcpy(out->command, command->shown, sizeof(out->command));
    if (index >= s->starts.n)
        return;
    struct timeline_effect seen = timeline_effect(e->timelines[0], index + 1, e->end);
    out->at_s = (double)(s->starts.at[index] - s->zero) / 1e6;
    out->longest_pause_ms = (double)seen.longest_pause / 1e3;
    out->pause_at_least = seen.pause_at_least;
    // Commands that start together have one count.
    out->leaders = index && !e->leaders[index].n ? out[-1].leaders : e->leaders[index];
    out->normal_after_s = seen.normal_after == TIMELINE_NEVER ? NAN : (double)seen.normal_after / 1e6;
    out->repeated = (double)seen.repeated;
    memcpy(out->latency, seen.latency, sizeof(out->latency));
    if (!command->ended) {
        sbuf_printf(&e->warnings, "The command at %g s was still running at the end, and was terminated.\n",
                    command->at_s);
        return;
    }
    out->took_s = (double)(command->ended - s->starts.at[index]) / 1e6;
    out->status = command->status;
    if (command->status)
        stats_error(&c->drained, "the command at %g s ended with status %d", command->at_s, command->status);
}

// A count of 0 is stated only where the log was read. What was lost before the first command counts for it too.
static void take_balance(struct conduct *c, const struct ledger_balance *balance, bool verified)
{
    struct effects *e = c->run->effects;
    uint64_t all_lost = 0, all_twice = 0;
    for (uint32_t window = 1; window <= e->schedule->starts.n; window++) {
        struct effect *out = &e->commands[window - 1];
        uint64_t lost = balance->lost[window] + (window == 1 ? balance->lost[0] : 0);
        uint64_t twice = balance->twice[window] + (window == 1 ? balance->twice[0] : 0);
        bool complete = verified && window > balance->expired_window;
        out->lost = complete || lost ? (double)lost : NAN;
        out->repeated = complete || out->repeated + (double)twice > 0 ? out->repeated + (double)twice : NAN;
        all_lost += lost;
        all_twice += twice;
    }
    if (all_lost)
        stats_error(&c->drained, "%llu acknowledged records are not in the log",
                    (unsigned long long)all_lost);
    if (all_twice && c->run->plan->idempotence)
        stats_error(&c->drained, "%llu records are in the log twice, despite idempotence",
                    (unsigned long long)all_twice);
    if (balance->expired)
        sbuf_printf(&e->warnings,
                    "%llu records are not verified, because the topic's retention or compaction may have "
                    "removed them.\n",
                    (unsigned long long)balance->expired);
}

static void take_rows(struct conduct *c)
{
    for (struct series_row *row = c->rows; row < c->rows + c->rows_n; row++) {
        double end = (double)c->run->t_begin / 1e3 + row->t * 1e6;
        for (enum timeline_kind kind = 0; kind < TIMELINE_KINDS; kind++)
            row->due[kind] = timeline_between(c->run->effects->timelines[0], kind,
                                              (uint64_t)(end - row->seconds * 1e6), (uint64_t)end);
    }
}

// False: the log was not read.
static bool audit(struct conduct *c, struct ledger_balance *balance)
{
    struct effects *e = c->run->effects;
    char why[512];
    if (load_interrupted() || !e->schedule->starts.n)
        return false;
    if (!c->quiet)
        load_say("reading the log back, to find lost and repeated records");
    int rc = audit_run(c->run, e->ledger, why, sizeof(why));
    if (!rc)
        *balance = ledger_balance(e->ledger);
    else if (!load_interrupted())
        stats_error(&c->drained, "losses are not verified: %s", why);
    return !rc;
}

// An earlier run's fault leaves such a broker behind, and the same fault then seems harmless.
static void warn_of_idle_broker(struct effects *e, uint32_t partitions)
{
    const struct leaders *l = &e->commands[0].leaders;
    for (uint32_t i = 0; i < l->n && partitions >= l->n; i++) {
        if (l->brokers[i].partitions)
            continue;
        sbuf_printf(
            &e->warnings,
            "Broker %d led no partition before the first command, so its failure would move no leader.\n",
            l->brokers[i].id);
        return;
    }
}

void effects_finish(struct conduct *c)
{
    struct effects *e = c->run->effects;
    struct ledger_balance balance = {0};
    while (schedule_has_pending(e->schedule) && !load_interrupted()) // all are due: see effects_close
        fiber_sleep(WAIT_NS);
    schedule_close(e->schedule);
    for (uint64_t limit = now_ns() + (uint64_t)(c->run->plan->drain_s * 1e9);
         schedule_is_busy(e->schedule) && now_ns() < limit && !load_interrupted();)
        fiber_sleep(WAIT_NS);
    bool verified = audit(c, &balance); // a command may be the broker that it reads from
    schedule_end(e->schedule);
    for (int64_t i = 1; i < c->run->plan->threads; i++)
        timeline_merge(e->timelines[0], e->timelines[i]);
    for (uint32_t i = 0; i < e->schedule->n; i++)
        take_command(c, i);
    take_balance(c, &balance, verified);
    take_rows(c);
    warn_of_idle_broker(e, c->run->cluster.parts_n);
    if (e->schedule->starts.n && !timeline_has_baseline(e->timelines[0]))
        sbuf_puts(&e->warnings,
                  "No load ran before the first command, so normal latency is unknown: set warmup.s.\n");
}

// ---- printing -------------------------------------------------------------------------------------------------------
const char *const effect_titles[EFFECT_CELLS] = {"command",
                                                 "at s",
                                                 "took s",
                                                 "status",
                                                 "leaders before",
                                                 "longest pause ms",
                                                 "normal after s",
                                                 "lost",
                                                 "repeated",
                                                 "latency p50/p99/max ms",
                                                 "end-to-end p50/p99/max ms"};

#define AT_LEAST(is) ((is) ? "at least " : "")

static void number_cell(char *cell, double value, int decimals, bool at_least, const char *unknown)
{
    if (isnan(value))
        snprintf(cell, EFFECT_CELL_MAX, "%s", unknown);
    else
        snprintf(cell, EFFECT_CELL_MAX, "%s%.*f", AT_LEAST(at_least), decimals, value);
}

static void leaders_cell(char *cell, const struct leaders *l)
{
    for (size_t i = 0, n = 0; i < l->n && n < EFFECT_CELL_MAX; i++)
        n += (size_t)snprintf(cell + n, EFFECT_CELL_MAX - n, "%s%d:%u", i ? " " : "", l->brokers[i].id,
                              l->brokers[i].partitions);
}

static void level_cell(char *cell, const struct timeline_level *l)
{
    if (l->max)
        snprintf(cell, EFFECT_CELL_MAX, "%s%.2f / %.1f / %.0f", AT_LEAST(l->at_least), (double)l->p50 / 1e3,
                 (double)l->p99 / 1e3, (double)l->max / 1e3);
}

void effect_cells(const struct effect *e, char cells[EFFECT_CELLS][EFFECT_CELL_MAX])
{
    struct sbuf label = {0};
    text_show(&label, e->label, strlen(e->label), NULL);
    for (int i = 0; i < EFFECT_CELLS; i++)
        snprintf(cells[i], EFFECT_CELL_MAX, "%s", i ? "-" : sbuf_cstr(&label));
    sbuf_free(&label);
    number_cell(cells[1], e->at_s, 2, false, "not run");
    if (isnan(e->at_s))
        return;
    number_cell(cells[2], e->took_s, 2, false, "not ended");
    number_cell(cells[3], e->status, 0, false, "-");
    leaders_cell(cells[4], &e->leaders);
    number_cell(cells[5], e->longest_pause_ms, 1, e->pause_at_least, "-");
    number_cell(cells[6], e->normal_after_s, 1, false, "not normal");
    number_cell(cells[7], e->lost, 0, false, "not verified");
    number_cell(cells[8], e->repeated, 0, false, "not verified");
    level_cell(cells[9], &e->latency[TIMELINE_ACK]);
    level_cell(cells[10], &e->latency[TIMELINE_E2E]);
}

// It widens the columns as needed, so a second pass is aligned.
static void row_text(const char *const *cells, uint32_t *widths, struct sbuf *out)
{
    for (int i = 0; i < EFFECT_CELLS; i++) {
        uint32_t width = 0;
        text_show(out, cells[i], strlen(cells[i]), &width);
        widths[i] = SL_MAX(widths[i], width);
        if (i + 1 < EFFECT_CELLS)
            sbuf_printf(out, "%*s", (int)(widths[i] - width + 2), "");
    }
    sbuf_putc(out, '\n');
}

void effect_table(const struct effect_row *rows, uint32_t n, struct sbuf *out)
{
    char cells[EFFECT_CELLS][EFFECT_CELL_MAX];
    const char *row[EFFECT_CELLS];
    uint32_t widths[EFFECT_CELLS] = {0};
    int head = 0;
    struct sbuf scratch = {0};
    for (int i = 0; i < EFFECT_CELLS; i++)
        row[i] = cells[i];
    for (int pass = 0; pass < 2; pass++) {
        struct sbuf *text = pass ? out : &scratch;
        sbuf_printf(text, "%*s", head, "");
        row_text(effect_titles, widths, text);
        for (uint32_t i = 0; i < n; i++) {
            head = SL_MAX(head, rows[i].head[0] ? (int)strlen(rows[i].head) + 2 : 0);
            sbuf_printf(text, "%-*s", head, rows[i].head);
            effect_cells(rows[i].effect, cells);
            row_text(row, widths, text);
        }
    }
    sbuf_free(&scratch);
}

void effects_text(const struct effects *e, FILE *out)
{
    struct effect_row rows[TIMELINE_COMMANDS_MAX] = {0};
    struct sbuf text = {0};
    for (uint32_t i = 0; i < e->n; i++)
        rows[i].effect = &e->commands[i];
    effect_table(rows, e->n, &text);
    fprintf(out, "\n%s\n", sbuf_cstr(&text));
    sbuf_free(&text);
}

static void level_json(struct sbuf *out, const char *name, const struct timeline_level *l)
{
    json_open(out, name, '{');
    json_put_fixed(out, "p50", l->max ? (double)l->p50 : NAN, 0);
    json_put_fixed(out, "p99", l->max ? (double)l->p99 : NAN, 0);
    json_put_fixed(out, "max", l->max ? (double)l->max : NAN, 0);
    json_put_bool(out, "at_least", l->at_least);
    sbuf_putc(out, '}');
}

static void leaders_json(struct sbuf *out, const struct leaders *l)
{
    char id[16];
    json_open(out, "leaders", '{');
    for (uint32_t i = 0; i < l->n; i++) {
        snprintf(id, sizeof(id), "%d", l->brokers[i].id);
        json_put_uint(out, id, l->brokers[i].partitions);
    }
    sbuf_putc(out, '}');
}

void effects_json(const struct effects *e, struct sbuf *out)
{
    json_open(out, "commands", '[');
    for (const struct effect *c = e->commands; c < e->commands + e->n; c++) {
        json_break(out, "\n  ");
        json_open(out, NULL, '{');
        json_put_text(out, "label", c->label);
        json_put_text(out, "command", c->command);
        json_put_fixed(out, "at_s", c->at_s, 3);
        json_put_fixed(out, "took_s", c->took_s, 3);
        json_put_fixed(out, "status", c->status, 0);
        leaders_json(out, &c->leaders);
        json_put_fixed(out, "longest_pause_ms", c->longest_pause_ms, 3);
        json_put_bool(out, "pause_at_least", c->pause_at_least);
        json_put_fixed(out, "normal_after_s", c->normal_after_s, 3);
        json_put_fixed(out, "lost", c->lost, 0);
        json_put_fixed(out, "repeated", c->repeated, 0);
        level_json(out, "latency_us", &c->latency[TIMELINE_ACK]);
        level_json(out, "e2e_us", &c->latency[TIMELINE_E2E]);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
}
