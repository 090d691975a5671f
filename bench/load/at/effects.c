#include "bench/load/at/effects.h"

#include <math.h>
#include <string.h>

#include "bench/load/at/audit.h"
#include "bench/load/load.h"
#include "bench/load/run.h"
#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"

enum { MARGIN_US = 100000, WAIT_NS = 10 * MS };
SL_STATIC_ASSERT(SL_ARRAY_LEN(((struct effects *)0)->timelines) == RUN_THREADS_MAX, "one for each worker");

static uint64_t now_ns(void)
{
    return io_now_ns(reactor_io(reactor_current()));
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
    *out = (struct effect){command->label, command->shown, NAN, NAN, NAN, NAN, NAN, NAN, NAN};
    if (index >= s->starts.n)
        return;
    struct timeline_effect seen = timeline_effect(e->timelines[0], index + 1, e->end);
    out->at_s = (double)(s->starts.at[index] - s->zero) / 1e6;
    out->longest_pause_ms = (double)seen.longest_pause / 1e3;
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
    if (e->schedule->starts.n && !timeline_has_baseline(e->timelines[0]))
        sbuf_puts(&e->warnings,
                  "No load ran before the first command, so normal latency is unknown: set warmup.s.\n");
}

// ---- printing -------------------------------------------------------------------------------------------------------
const char *const effect_titles[EFFECT_CELLS] = {"command",
                                                 "at s",
                                                 "took s",
                                                 "status",
                                                 "longest pause ms",
                                                 "normal after s",
                                                 "lost",
                                                 "repeated",
                                                 "latency p50/p99/max ms",
                                                 "end-to-end p50/p99/max ms"};

void effect_cells(const struct effect *e, char cells[EFFECT_CELLS][EFFECT_CELL_MAX])
{
    const struct {
        double value;
        int decimals;
        const char *unknown;
    } numbers[] = {
        {e->at_s, 2, "not run"},         {e->took_s, 2, "not ended"},          {e->status, 0, "-"},
        {e->longest_pause_ms, 1, "-"},   {e->normal_after_s, 1, "not normal"}, {e->lost, 0, "not verified"},
        {e->repeated, 0, "not verified"}};
    struct sbuf label = {0};
    text_show(&label, e->label, strlen(e->label), NULL);
    snprintf(cells[0], EFFECT_CELL_MAX, "%s", sbuf_cstr(&label));
    sbuf_free(&label);
    for (size_t i = 0; i < SL_ARRAY_LEN(numbers); i++) {
        if (isnan(numbers[i].value))
            snprintf(cells[1 + i], EFFECT_CELL_MAX, "%s", i && isnan(e->at_s) ? "-" : numbers[i].unknown);
        else
            snprintf(cells[1 + i], EFFECT_CELL_MAX, "%.*f", numbers[i].decimals, numbers[i].value);
    }
    for (int kind = 0; kind < TIMELINE_KINDS; kind++) {
        const struct timeline_level *l = &e->latency[kind];
        char *cell = cells[1 + SL_ARRAY_LEN(numbers) + kind];
        if (l->max)
            snprintf(cell, EFFECT_CELL_MAX, "%.2f / %.1f / %.0f", (double)l->p50 / 1e3, (double)l->p99 / 1e3,
                     (double)l->max / 1e3);
        else
            snprintf(cell, EFFECT_CELL_MAX, "-");
    }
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

void effects_text(const struct effects *e, FILE *out)
{
    char cells[EFFECT_CELLS][EFFECT_CELL_MAX];
    const char *row[EFFECT_CELLS];
    uint32_t widths[EFFECT_CELLS] = {0};
    struct sbuf text = {0};
    for (int i = 0; i < EFFECT_CELLS; i++)
        row[i] = cells[i];
    for (int pass = 0; pass < 2; pass++) {
        sbuf_reset(&text);
        row_text(effect_titles, widths, &text);
        for (uint32_t i = 0; i < e->n; i++) {
            effect_cells(&e->commands[i], cells);
            row_text(row, widths, &text);
        }
    }
    fprintf(out, "\n%s\n", sbuf_cstr(&text));
    sbuf_free(&text);
}

static void level_json(struct sbuf *out, const char *name, const struct timeline_level *l)
{
    json_open(out, name, '{');
    json_put_fixed(out, "p50", l->max ? (double)l->p50 : NAN, 0);
    json_put_fixed(out, "p99", l->max ? (double)l->p99 : NAN, 0);
    json_put_fixed(out, "max", l->max ? (double)l->max : NAN, 0);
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
        json_put_fixed(out, "longest_pause_ms", c->longest_pause_ms, 3);
        json_put_fixed(out, "normal_after_s", c->normal_after_s, 3);
        json_put_fixed(out, "lost", c->lost, 0);
        json_put_fixed(out, "repeated", c->repeated, 0);
        level_json(out, "latency_us", &c->latency[TIMELINE_ACK]);
        level_json(out, "e2e_us", &c->latency[TIMELINE_E2E]);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
}
