#include "bench/load/cost/cost.h"

#include <math.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/json.h"
#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"

static const char *const STATES[] = {"not_measured", "unknown", "known"};

static const struct {
    const char *name, *member;
} FIGURES[COST_FIGURES] = {
    [COST_CORES] = {"broker cores", "cores"},
    [COST_US_PER_RECORD] = {"CPU us a record", "cpu_us_per_record"},
    [COST_MS_PER_MB] = {"CPU ms a MB", "cpu_ms_per_mb"},
    [COST_MEMORY_MB] = {"broker memory MB", "memory_mb"},
    [COST_THREAD_SHARE] = {"busiest thread", "busiest_thread_share"},
    [COST_DISK_SHARE] = {"disk, of its limit", "disk_share"},
};

static bool is_share(enum cost_figure figure)
{
    return figure == COST_THREAD_SHARE || figure == COST_DISK_SHARE;
}

void cost_set(struct cost *cost, enum cost_figure figure, double value)
{
    cost->has[figure] = true;
    cost->figures[figure] = value;
}

void cost_set_unknown(struct cost *cost, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(cost->why, sizeof(cost->why), fmt, ap);
    va_end(ap);
    cost->state = COST_UNKNOWN;
    memset(cost->has, 0, sizeof(cost->has));
}

void cost_divide(struct cost *cost, struct cost_work work)
{
    double cpu_s = cost->figures[COST_CORES] * work.seconds;
    cost->of_offsets = work.of_offsets;
    cost->has[COST_US_PER_RECORD] = cost->has[COST_MS_PER_MB] = false;
    if (cost->has[COST_CORES] && work.records > 0)
        cost_set(cost, COST_US_PER_RECORD, cpu_s * 1e6 / work.records);
    if (cost->has[COST_CORES] && work.bytes > 0)
        cost_set(cost, COST_MS_PER_MB, cpu_s * 1e3 / (work.bytes / 1e6));
}

static int by_value(const void *a, const void *b)
{
    double x = *(const double *)a, y = *(const double *)b;
    return (x > y) - (x < y);
}

// Sets one figure of `out`, if more than half of the rounds have it.
static void take_median(const struct cost *rounds, uint32_t n, enum cost_figure figure, struct cost *out)
{
    double *values = must_calloc(n, sizeof(*values));
    uint32_t known = 0;
    for (uint32_t i = 0; i < n; i++)
        if (rounds[i].has[figure])
            values[known++] = rounds[i].figures[figure];
    qsort(values, known, sizeof(*values), by_value);
    out->has[figure] = 2 * known > n;
    if (out->has[figure])
        out->figures[figure] = (values[(known - 1) / 2] + values[known / 2]) / 2;
    free(values);
}

struct cost cost_median(const struct cost *rounds, uint32_t n)
{
    struct cost out = {0};
    double nearest = INFINITY;
    for (enum cost_figure figure = 0; figure < COST_FIGURES && n; figure++)
        take_median(rounds, n, figure, &out);
    for (const struct cost *round = rounds; round < rounds + n; round++) {
        double distance = fabs(round->figures[COST_THREAD_SHARE] - out.figures[COST_THREAD_SHARE]);
        out.brokers = SL_MAX(out.brokers, round->brokers);
        out.exporter_cores = fmax(out.exporter_cores, out.has[COST_CORES] ? round->exporter_cores : 0);
        out.of_offsets |= round->of_offsets;
        if (round->state == COST_UNKNOWN && !out.has[COST_CORES] && out.state != COST_UNKNOWN) {
            out.state = COST_UNKNOWN;
            memcpy(out.why, round->why, sizeof(out.why));
        }
        if (out.has[COST_THREAD_SHARE] && round->has[COST_THREAD_SHARE] && distance < nearest) {
            nearest = distance;
            memcpy(out.thread, round->thread, sizeof(out.thread));
        }
    }
    if (out.has[COST_CORES])
        out.state = COST_KNOWN;
    return out;
}

const char *cost_figure_name(enum cost_figure figure)
{
    return FIGURES[figure].name;
}

void cost_figure_text(const struct cost *cost, enum cost_figure figure, struct sbuf *out)
{
    double value = cost->figures[figure];
    if (!cost->has[figure])
        sbuf_puts(out, "unknown");
    else if (is_share(figure))
        sbuf_printf(out, "%.0f %%", 100 * value);
    else
        sbuf_printf(out, "%.*f", value >= 100 ? 0 : value >= 10 ? 1 : value >= 0.1 ? 2 : 3, value);
}

static void put_part(const struct cost *cost, enum cost_figure figure, const char *before, const char *after,
                     struct sbuf *out)
{
    if (!cost->has[figure])
        return;
    sbuf_puts(out, before);
    cost_figure_text(cost, figure, out);
    sbuf_puts(out, after);
}

void cost_text(const struct cost *cost, bool compared, struct sbuf *out)
{
    if (cost->state == COST_UNKNOWN) {
        sbuf_printf(out, "unknown: %s", cost->why);
    } else if (cost->state == COST_NOT_ASKED) {
        sbuf_printf(
            out, "not measured: name each broker's Prometheus endpoint with %s, or its local process with %s",
            compared ? "--a-metrics and --b-metrics HOST:PORT,..." : "metrics=HOST:PORT,...",
            compared ? "--a-pids and --b-pids PID,..." : "pids=PID,...");
    } else {
        put_part(cost, COST_CORES, "", " cores", out);
        if (cost->brokers > 1)
            sbuf_printf(out, " on %u brokers", cost->brokers);
        put_part(cost, COST_US_PER_RECORD, ", ",
                 cost->of_offsets ? " us of CPU an offset" : " us of CPU a record", out);
        put_part(cost, COST_MS_PER_MB, ", ", " ms a MB", out);
        put_part(cost, COST_MEMORY_MB, ", ", " MB of memory", out);
        if (cost->exporter_cores > 0)
            sbuf_printf(out,
                        "; up to %.2f of those cores ran the JMX exporter for this report, which %s avoids",
                        cost->exporter_cores, compared ? "--a-pids or --b-pids" : "pids=");
    }
}

bool cost_limit_text(const struct cost *cost, struct sbuf *out)
{
    bool has_thread = cost->has[COST_THREAD_SHARE], has_disk = cost->has[COST_DISK_SHARE];
    bool thread = has_thread && cost->figures[COST_THREAD_SHARE] >= COST_RAN_OUT;
    bool disk = has_disk && cost->figures[COST_DISK_SHARE] >= COST_RAN_OUT;
    if (!has_thread && !has_disk)
        return false;
    if (thread || disk)
        sbuf_printf(out, "%s ran out: ",
                    thread && disk ? "a thread and disk throughput"
                    : thread       ? "a thread"
                                   : "disk throughput");
    if (has_thread) {
        sbuf_printf(out, "the busiest thread (%s) was ", cost->thread);
        put_part(cost, COST_THREAD_SHARE, "", " busy; ", out);
    }
    put_part(cost, COST_DISK_SHARE, "the disk was at ", " of its limit", out);
    if (!has_disk)
        sbuf_puts(out, "the disk's limit is unknown");
    return true;
}

void cost_json(const struct cost *cost, const char *name, struct sbuf *out)
{
    json_open(out, name, '{');
    json_put_text(out, "state", STATES[cost->state]);
    json_put_text(out, "reason", cost->state == COST_UNKNOWN ? cost->why : NULL);
    json_put_uint(out, "brokers", cost->brokers);
    for (enum cost_figure figure = 0; figure < COST_FIGURES; figure++)
        json_put_real(out, FIGURES[figure].member, cost->has[figure] ? cost->figures[figure] : (double)NAN,
                      6);
    json_put_real(out, "exporter_cores_at_most", cost->exporter_cores, 6);
    json_put_text(out, "busiest_thread", cost->has[COST_THREAD_SHARE] ? cost->thread : NULL);
    sbuf_putc(out, '}');
}

static void read_text(const struct json *object, const char *name, char *out, size_t cap)
{
    const struct json *j = json_member(object, name);
    struct sbuf shown = {0};
    if (j && j->type == JSON_STRING)
        text_show(&shown, j->text, j->text_n, NULL);
    snprintf(out, cap, "%s", sbuf_cstr(&shown));
    sbuf_free(&shown);
}

// Returns a value below 0 if the member is no amount.
static double read_amount(const struct json *object, const char *name)
{
    const double VALUE_MAX = 1e30;
    const struct json *j = json_member(object, name);
    double value = j && j->type == JSON_NUMBER ? strtod(j->text, NULL) : -1;
    return value <= VALUE_MAX ? value : -1;
}

struct cost cost_read_json(const struct json *j)
{
    struct cost cost = {0};
    char state[16], why[sizeof(cost.why)];
    int64_t brokers;
    if (!j)
        return cost;
    read_text(j, "state", state, sizeof(state));
    read_text(j, "reason", why, sizeof(why));
    read_text(j, "busiest_thread", cost.thread, sizeof(cost.thread));
    if (strcmp(state, STATES[COST_NOT_ASKED]) == 0)
        return cost;
    for (enum cost_figure figure = 0; figure < COST_FIGURES; figure++)
        if (read_amount(j, FIGURES[figure].member) >= 0)
            cost_set(&cost, figure, read_amount(j, FIGURES[figure].member));
    cost.exporter_cores = fmax(read_amount(j, "exporter_cores_at_most"), 0);
    cost.state = COST_KNOWN;
    if (json_member(j, "brokers") && json_int(json_member(j, "brokers"), 0, UINT32_MAX, &brokers))
        cost.brokers = (uint32_t)brokers;
    if (strcmp(state, STATES[COST_KNOWN]) != 0 || !cost.has[COST_CORES])
        cost_set_unknown(&cost, "%s", why[0] ? why : "a generator's result is damaged");
    return cost;
}
