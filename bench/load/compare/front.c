#include "bench/load/compare/front.h"

#include <math.h>
#include <string.h>

#include "engine/base/text.h"

// ---- names ----------------------------------------------------------------------------------------------------------
struct word front_short_name(const struct comparison *c, uint32_t side)
{
    enum { LONGEST = 48 };
    const struct compare_target *t = &c->targets[side];
    const char *name = t->label && strcspn(t->label, ",") ? t->label
                       : t->product[0]                    ? t->product
                                                          : t->address;
    // The row `product` keeps the doubt about a Kafka release, which would garble a sentence.
    const char *doubt = name == t->product ? strstr(name, " or compatible") : NULL;
    struct sbuf shown = {0};
    struct word w;
    text_show(&shown, name, doubt ? (size_t)(doubt - name) : strcspn(name, ","), NULL);
    const char *text = sbuf_cstr(&shown);
    size_t n = SL_MIN(shown.len, (size_t)LONGEST);
    while ((text[n] & 0xc0) == 0x80) // The cut must not split a character.
        n--;
    snprintf(w.text, sizeof(w.text), "%.*s%s", (int)n, text, text[n] ? "..." : "");
    sbuf_free(&shown);
    return w;
}

struct word front_name(const struct comparison *c, uint32_t side)
{
    struct word w = front_short_name(c, side);
    size_t n = strlen(w.text);
    if (!c->alone && strcmp(w.text, front_short_name(c, !side).text) == 0)
        snprintf(w.text + n, sizeof(w.text) - n, " (%c)", 'A' + side);
    return w;
}

const char *front_letter(const struct comparison *c, uint32_t side)
{
    return c->alone ? "the cluster" : side ? "B" : "A";
}

// ---- sentences ------------------------------------------------------------------------------------------------------
uint32_t front_measured_loads(const struct comparison *c, const struct compare_load **loads)
{
    uint32_t n = 0;
    for (const struct compare_load *load = c->loads; load < c->loads + c->loads_n; load++)
        if (compare_is_measured(c, load))
            loads[n++] = load;
    return n;
}

const struct front_rate *front_rate_of(const struct comparison *c, const struct compare_load *load)
{
    static const struct front_rate RATES[] = {
        {COMPARE_HIGHEST_RATE, "highest rate", "records/s", "records/s, highest"},
        {COMPARE_DRAIN_MB_PER_S, "catch-up rate", "MB/s", "MB/s drained"},
        {COMPARE_TRANSACTIONS_PER_S, "rate", "transactions/s", "transactions/s"},
        {COMPARE_OFFSETS_PER_S, "commit rate", "offsets/s", "offsets/s"},
        {COMPARE_MB_PER_S, "throughput", "MB/s", "MB/s produced"},
        {COMPARE_READ_MB_PER_S, "read throughput", "MB/s", "MB/s consumed"}};
    struct compare_figure f;
    size_t i = 0;
    while (i + 1 < SL_ARRAY_LEN(RATES) && !compare_figure(c, load, RATES[i].metric, &f))
        i++;
    return &RATES[i];
}

// The one figure that a load's sentence is about.
struct lead {
    struct compare_figure figure;
    const char *noun, *unit;
};

// A paced load is about its latency, because its rate is given. Appends the words that begin the sentence.
static bool find_lead(const struct comparison *c, const struct compare_load *load, struct lead *lead,
                      struct sbuf *out)
{
    const struct front_rate *rate = front_rate_of(c, load);
    bool rising = rate->metric == COMPARE_HIGHEST_RATE, paced = !rising && (load->rate > 0 || c->unit);
    if (rising)
        sbuf_printf(out, "With a p99 of at most %g ms", load->bound_ms);
    else if (c->unit)
        sbuf_puts(out, "In the replay");
    else if (paced)
        sbuf_printf(out, "With %s %s offered", words_amount(load->rate).text,
                    rate->metric == COMPARE_OFFSETS_PER_S || rate->metric == COMPARE_TRANSACTIONS_PER_S
                        ? rate->unit
                        : "records/s");
    else
        sbuf_puts(out, "At full speed");
    *lead = (struct lead){.noun = "end-to-end p99", .unit = "ms"};
    if (paced && compare_figure(c, load, COMPARE_E2E_P99_MS, &lead->figure))
        return true;
    lead->noun = "p99 latency";
    if (paced && compare_figure(c, load, COMPARE_P99_MS, &lead->figure))
        return true;
    *lead = (struct lead){.noun = rate->noun, .unit = rate->unit};
    if (!compare_figure(c, load, rate->metric, &lead->figure))
        return false;
    for (int side = 0; side < 2; side++) {
        const char *invalid = load->sides[side].why_invalid;
        lead->figure.at_least[side] |= invalid && strcmp(invalid, checks_reason(CHECK_CPU)) == 0;
    }
    return true;
}

static struct word value_of(const struct lead *lead, uint32_t side)
{
    const struct compare_figure *f = &lead->figure;
    struct word w = {"unknown"};
    if (f->sides[side].high > 0 || strcmp(lead->unit, "ms") != 0) // A time of 0 is one without a sample.
        snprintf(w.text, sizeof(w.text), "%s%.32s %s", f->at_least[side] ? COMPARE_AT_LEAST : "",
                 words_figure(f->sides[side].median).text, lead->unit);
    return w;
}

// Only a figure that has a winner gets a ratio.
static void compare_lead(const struct comparison *c, const struct lead *lead, struct sbuf *out)
{
    const struct compare_figure *f = &lead->figure;
    uint32_t high = f->sides[1].median > f->sides[0].median, low = !high;
    const char *reason = strstr(f->text, ": ");
    if (f->verdict.kind == VERDICT_NONE) {
        sbuf_printf(out, ", the %s of %s and %s is not compared%s.", lead->noun, front_name(c, 0).text,
                    front_name(c, 1).text, reason ? reason : "");
    } else if (f->verdict.kind >= VERDICT_A && f->sides[low].median > 0 && !f->at_least[low]) {
        sbuf_printf(out, ", the %s of %s is %s times that of %s: %s against %s.", lead->noun,
                    front_name(c, high).text,
                    words_ratio(f->sides[high].median / f->sides[low].median, f->at_least[high]).text,
                    front_name(c, low).text, value_of(lead, high).text, value_of(lead, low).text);
    } else {
        sbuf_printf(out, ", the %s is %s on %s and %s on %s%s.", lead->noun, value_of(lead, 0).text,
                    front_name(c, 0).text, value_of(lead, 1).text, front_name(c, 1).text,
                    f->verdict.kind == VERDICT_EQUAL  ? ", which is equal within 2 %"
                    : f->verdict.kind == VERDICT_OPEN ? "; the rounds show no winner"
                                                      : "");
    }
}

static void load_sentence(const struct compare_rows *r, const struct compare_load *load)
{
    struct sbuf text = {0};
    struct lead lead;
    if (find_lead(r->c, load, &lead, &text)) {
        if (r->c->alone)
            sbuf_printf(&text, ", the %s of %s is %s.", lead.noun, front_name(r->c, 0).text,
                        value_of(&lead, 0).text);
        else
            compare_lead(r->c, &lead, &text);
        compare_emit_lines(r, COMPARE_RESULT, &text);
    }
    sbuf_free(&text);
}

void front_sentence_rows(const struct compare_rows *r)
{
    const struct compare_load *loads[COMPARE_LOADS_MAX];
    uint32_t n = front_measured_loads(r->c, loads);
    for (uint32_t i = 0; i < n && n <= FRONT_LOADS_MAX; i++)
        load_sentence(r, loads[i]);
    if (n <= FRONT_LOADS_MAX || r->c->alone)
        return;
    struct compare_tally t = compare_tally(r->c, NULL);
    struct sbuf text = {0};
    sbuf_printf(&text, "Over %u loads, %s is better in %u of %u measures, and %s in %u.", n,
                front_name(r->c, 0).text, t.kinds[VERDICT_A], t.quantities, front_name(r->c, 1).text,
                t.kinds[VERDICT_B]);
    compare_emit_lines(r, COMPARE_RESULT, &text);
    sbuf_free(&text);
}

// ---- the table ------------------------------------------------------------------------------------------------------
// It empties the cells for the next row.
static void emit_cells(const struct compare_rows *r, const char *label, struct sbuf cells[2])
{
    compare_emit(r, COMPARE_FACT, label, sbuf_cstr(&cells[0]), sbuf_cstr(&cells[1]));
    sbuf_free(&cells[0]);
    sbuf_free(&cells[1]);
}

static void replication_text(const struct comparison *c, const struct compare_target *t, struct sbuf *out)
{
    const char *minimum = strstr(t->settings, "min.insync.replicas=");
    sbuf_printf(out, "%s, acks=%s", words_count(t->replicas, "replica").text, c->acks);
    if (minimum && t->replicas > 1 && strcmp(c->acks, "all") == 0)
        sbuf_printf(out, ", %.*s", (int)strcspn(minimum, ","), minimum);
}

void front_guarantee_rows(const struct compare_rows *r)
{
    static const char *const SYNCS[] = {[SYNC_UNKNOWN] = "unknown",
                                        [SYNC_YES] = "before the acknowledgement",
                                        [SYNC_NO] = "later, in the background",
                                        [SYNC_PARTLY] = "partly before the acknowledgement"};
    static const char OFFSETS[] = "Each broker's own settings decide how it syncs and replicates offsets. "
                                  "This report has not read them.";
    const struct compare_target *t = r->c->targets;
    struct sbuf cells[2] = {0};
    for (int side = 0; side < 2; side++)
        sbuf_printf(&cells[side], "%s, %s", t[side].product[0] ? t[side].product : "unknown product",
                    words_count(t[side].brokers, "broker").text);
    emit_cells(r, "cluster", cells);
    if (r->c->loads[0].commits) { // The topic's settings do not apply to offsets.
        compare_emit(r, COMPARE_NOTE, OFFSETS, "", "");
        return;
    }
    compare_emit(r, COMPARE_FACT, "syncs to disk", SYNCS[t[0].sync], SYNCS[t[1].sync]);
    for (int side = 0; side < 2; side++)
        replication_text(r->c, &t[side], &cells[side]);
    emit_cells(r, "replication", cells);
}

static void batch_row(const struct compare_rows *r, const struct compare_batches b[2])
{
    struct sbuf cells[2] = {0};
    if (b[0].wire_bytes + b[1].wire_bytes <= 0)
        return;
    for (int side = 0; side < 2; side++) {
        double n = b[side].batches;
        if (n > 0)
            sbuf_printf(&cells[side], "%s KB, %s", words_figure(b[side].wire_bytes / 1e3 / n).text,
                        words_count(round(10 * b[side].records / n) / 10, "record").text);
    }
    emit_cells(r, "mean batch received", cells);
}

static void same_bytes_row(const struct compare_rows *r, const struct compare_batches b[2])
{
    struct sbuf text = {0};
    if (r->c->alone || b[0].wire_bytes + b[1].wire_bytes <= 0)
        return;
    sbuf_printf(&text, "Both sides get the same bytes, %s. A slower side can get larger batches.",
                b[0].pooled && b[1].pooled ? "from one pool of compressed records"
                                           : "apart from time stamps");
    compare_emit_lines(r, COMPARE_NOTE, &text);
    sbuf_free(&text);
}

static void cost_notes(const struct compare_rows *r, const struct cost costs[2], bool first)
{
    const struct comparison *c = r->c;
    bool none = costs[0].state == COST_NOT_ASKED && costs[!c->alone].state == COST_NOT_ASKED;
    struct sbuf text = {0};
    for (uint32_t side = 0; side < compare_sides(c); side++) {
        if (none ? first && !side : costs[side].state != COST_KNOWN || costs[side].exporter_cores > 0) {
            sbuf_printf(&text, "The cost%s%s is ", none ? "" : " of ", none ? "" : front_letter(c, side));
            cost_text(&costs[side], !c->alone, &text);
            sbuf_puts(&text, text_ends_with(sbuf_cstr(&text), ".") ? "\n" : ".\n");
        }
    }
    compare_emit_lines(r, COMPARE_NOTE, &text);
    sbuf_free(&text);
}

void front_limit_row(const struct compare_rows *r, uint32_t side, const char *when, const struct cost *cost)
{
    struct sbuf text = {0};
    sbuf_printf(&text, "On %s%s, ", front_letter(r->c, side), when);
    if (cost_limit_text(cost, &text)) {
        sbuf_putc(&text, '.');
        compare_emit_lines(r, COMPARE_NOTE, &text);
    }
    sbuf_free(&text);
}

void front_usage_rows(const struct compare_rows *r, const struct compare_batches batches[2],
                      const struct cost costs[2], bool first)
{
    batch_row(r, batches);
    for (enum cost_figure figure = 0; figure <= COST_MEMORY_MB; figure++) { // front_limit_row has the shares.
        struct sbuf cells[2] = {0};
        if (!costs[0].has[figure] && !costs[1].has[figure])
            continue;
        for (int side = 0; side < 2; side++)
            cost_figure_text(&costs[side], figure, &cells[side]);
        bool offset = figure == COST_US_PER_RECORD && r->c->loads[0].commits;
        emit_cells(r, offset ? "CPU us an offset" : cost_figure_name(figure), cells);
    }
    if (first)
        same_bytes_row(r, batches);
    cost_notes(r, costs, first);
}

void front_load_usage_rows(const struct compare_rows *r, const struct compare_load *load)
{
    const struct compare_load *loads[COMPARE_LOADS_MAX];
    const struct compare_side *s = load->sides;
    uint32_t rounds = compare_rounds(r->c, load);
    const struct cost costs[2] = {cost_median(s[0].costs, rounds), cost_median(s[1].costs, rounds)};
    uint32_t n = front_measured_loads(r->c, loads);
    char when[sizeof(load->name) + 16] = "";
    if (!rounds)
        return;
    if (n > 1)
        snprintf(when, sizeof(when), " in the load %s", load->name);
    front_usage_rows(r, (struct compare_batches[]){s[0].batches, s[1].batches}, costs, n && loads[0] == load);
    for (uint32_t side = 0; side < compare_sides(r->c); side++)
        front_limit_row(r, side, when, &costs[side]);
}

void front_load_rows(const struct compare_rows *r, const struct compare_load *load)
{
    char label[32], text[1024];
    for (const char *line = sbuf_cstr(&load->words); *line;) {
        size_t n = strcspn(line, "\n"), head = strcspn(line, ":\n"), rest = SL_MIN(head + 2, n);
        snprintf(label, sizeof(label), "%.*s", (int)head, line);
        snprintf(text, sizeof(text), "%.*s", (int)(n - rest), line + rest);
        compare_emit(r, COMPARE_SECTION, label, text, "");
        line += n + (line[n] == '\n');
    }
}
