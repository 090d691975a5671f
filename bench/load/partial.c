#include "bench/load/partial.h"

#include <ctype.h>
#include <errno.h>
#include <stdlib.h>

#include "engine/base/json_write.h"
#include "engine/base/text.h"

static const struct {
    const char *name;
    size_t at;
} HISTS[] = {
    {"latency", offsetof(struct stats, ack)},
    {"service", offsetof(struct stats, service)},
    {"e2e", offsetof(struct stats, e2e)},
    {"late", offsetof(struct stats, late)},
};

// ---- writing --------------------------------------------------------------------------------------------------------
void partial_write_hist(const struct hist *h, struct sbuf *out)
{
    if (!h->count)
        return;
    sbuf_printf(out, "%llu %llu %llu", (unsigned long long)h->sum, (unsigned long long)h->min,
                (unsigned long long)h->max);
    for (uint32_t i = hist_bucket(h->min), next = 0; i <= hist_bucket(h->max); i++) {
        if (!h->buckets[i])
            continue;
        if (i > next)
            sbuf_printf(out, " +%u", i - next);
        sbuf_printf(out, " %llu", (unsigned long long)h->buckets[i]);
        next = i + 1;
    }
}

static void put_hist(const char *name, const struct hist *h, struct sbuf *out)
{
    json_put_raw(out, name, "\"");
    partial_write_hist(h, out);
    sbuf_putc(out, '"');
}

void partial_write_row(const struct series_row *row, const struct stats *s, struct sbuf *out)
{
    const double counts[] = {row->made, row->acked,      row->acked_bytes,
                             row->read, row->read_bytes, row->catchup_bytes};
    json_break(out, "\n  ");
    json_open(out, NULL, '[');
    json_put_fixed(out, NULL, row->t, 6);
    json_put_fixed(out, NULL, row->seconds, 6);
    for (size_t i = 0; i < SL_ARRAY_LEN(counts); i++)
        json_put_fixed(out, NULL, counts[i], 0);
    json_put_uint(out, NULL, row->late99);
    put_hist(NULL, &s->ack, out);
    put_hist(NULL, &s->e2e, out);
    sbuf_putc(out, ']');
}

static void write_counters(const char *name, const struct stats *s, uint64_t zero, struct sbuf *out)
{
    json_open(out, name, '{');
    for (const struct stats_counter *k = stats_counters; k->name; k++) {
        uint64_t value = stats_get(s, k);
        if (k->kind == STATS_TIME)
            value -= SL_MIN(value, zero);
        json_put_uint(out, k->name, value);
    }
    json_put_text(out, "error", s->error);
    sbuf_putc(out, '}');
}

void partial_write(const struct conduct *c, struct sbuf *out)
{
    json_open(out, "share", '{');
    json_put_int(out, "format", PARTIAL_FORMAT);
    json_put_int(out, "unacknowledged", c->unacknowledged);
    write_counters("total", &c->total, c->run->t_measure, out);
    write_counters("drained", &c->drained, c->run->t_measure, out);
    for (size_t i = 0; i < SL_ARRAY_LEN(HISTS); i++)
        put_hist(HISTS[i].name, (const struct hist *)((const char *)&c->total + HISTS[i].at), out);
    json_open(out, "rows", '[');
    sbuf_printf(out, "%s]}", sbuf_cstr(&c->partial_rows));
}

// ---- reading --------------------------------------------------------------------------------------------------------
const struct json *partial_member(const struct json *object, const char *name)
{
    static const struct json missing = {.type = JSON_NULL};
    const struct json *j = json_member(object, name);
    return j ? j : &missing;
}

const char *partial_text(const struct json *j)
{
    return j->type == JSON_STRING ? j->text : NULL;
}

bool partial_read_number(const struct json *j, double *out)
{
    *out = j->type == JSON_NUMBER ? strtod(j->text, NULL) : -1;
    return *out == 0 || (*out >= 1e-6 && *out <= (double)PARTIAL_COUNT_MAX);
}

static bool take_number(const char **at, uint64_t *out)
{
    char *end;
    if (!isdigit((unsigned char)**at))
        return false;
    errno = 0;
    *out = strtoull(*at, &end, 10);
    *at = end + (*end == ' ');
    return !errno;
}

bool partial_read_hist(const char *text, struct hist *h)
{
    hist_init(h);
    if (!text || !*text)
        return text != NULL;
    if (!take_number(&text, &h->sum) || !take_number(&text, &h->min) || !take_number(&text, &h->max))
        return false;
    uint32_t first = hist_bucket(h->min), last = hist_bucket(h->max);
    for (uint64_t i = 0, n; *text;) {
        bool skips = *text == '+';
        text += skips;
        if (!take_number(&text, &n) || n > PARTIAL_COUNT_MAX - h->count || i > last || (!skips && i < first))
            return false;
        if (!skips) {
            h->buckets[i] = n;
            h->count += n;
        }
        i += skips ? n : 1;
    }
    return h->min <= h->max && h->buckets[first] && h->buckets[last];
}

bool partial_read_row(const struct json *j, struct series_row *row, struct hist *latency, struct hist *e2e)
{
    double late = 0;
    double *numbers[] = {&row->t,    &row->seconds,    &row->made,          &row->acked, &row->acked_bytes,
                         &row->read, &row->read_bytes, &row->catchup_bytes, &late};
    size_t n = sizeof(numbers) / sizeof(double *);
    *row = (struct series_row){0};
    if (j->type != JSON_ARRAY || j->items_n != n + 2)
        return false;
    for (size_t i = 0; i < n; i++)
        if (!partial_read_number(&j->items[i], numbers[i]))
            return false;
    row->late99 = (uint64_t)late;
    return partial_read_hist(partial_text(&j->items[n]), latency) &&
           partial_read_hist(partial_text(&j->items[n + 1]), e2e);
}

static bool read_counters(const struct json *j, struct stats *s)
{
    const char *error = partial_text(partial_member(j, "error"));
    struct sbuf shown = {0};
    stats_init(s);
    for (const struct stats_counter *k = stats_counters; k->name; k++) {
        int64_t value;
        if (k->optional && !json_member(j, k->name))
            continue;
        if (!json_int(partial_member(j, k->name), 0, PARTIAL_COUNT_MAX, &value))
            return false;
        stats_set(s, k, (uint64_t)value);
    }
    if (!error)
        return false;
    text_show(&shown, error, strlen(error), NULL);
    snprintf(s->error, sizeof(s->error), "%s", sbuf_cstr(&shown));
    sbuf_free(&shown);
    return true;
}

bool partial_read_stats(const struct json *share, struct stats *total, struct stats *drained)
{
    bool ok = read_counters(partial_member(share, "total"), total) &&
              read_counters(partial_member(share, "drained"), drained);
    for (size_t i = 0; ok && i < SL_ARRAY_LEN(HISTS); i++)
        ok = partial_read_hist(partial_text(partial_member(share, HISTS[i].name)),
                               (struct hist *)((char *)total + HISTS[i].at));
    return ok;
}
