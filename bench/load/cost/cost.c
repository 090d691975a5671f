#include "bench/load/cost/cost.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"

// From this share on, requests queue for a thread or a disk.
#define RAN_OUT 0.85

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
        put_part(cost, COST_US_PER_RECORD, ", ", " us of CPU a record", out);
        put_part(cost, COST_MS_PER_MB, ", ", " ms a MB", out);
        put_part(cost, COST_MEMORY_MB, ", ", " MB of memory", out);
    }
}

bool cost_limit_text(const struct cost *cost, struct sbuf *out)
{
    bool has_thread = cost->has[COST_THREAD_SHARE], has_disk = cost->has[COST_DISK_SHARE];
    bool thread = has_thread && cost->figures[COST_THREAD_SHARE] >= RAN_OUT;
    bool disk = has_disk && cost->figures[COST_DISK_SHARE] >= RAN_OUT;
    if (!has_thread && !has_disk)
        return false;
    if (thread || disk)
        sbuf_printf(out, "%s ran out: ",
                    thread && disk ? "a thread and the disk"
                    : thread       ? "a thread"
                                   : "the disk");
    if (has_thread) {
        sbuf_printf(out, "the busiest thread, %s, was ", cost->thread);
        put_part(cost, COST_THREAD_SHARE, "", " busy; ", out);
    }
    put_part(cost, COST_DISK_SHARE, "the disk was at ", " of its limit", out);
    if (!has_disk)
        sbuf_puts(out, "the disk's limit is unknown");
    return true;
}

void cost_json(const struct cost *cost, const char *name, struct sbuf *out)
{
    static const char *const STATES[] = {"not_measured", "unknown", "known"};
    json_open(out, name, '{');
    json_put_text(out, "state", STATES[cost->state]);
    json_put_text(out, "reason", cost->state == COST_UNKNOWN ? cost->why : NULL);
    json_put_uint(out, "brokers", cost->brokers);
    for (enum cost_figure figure = 0; figure < COST_FIGURES; figure++)
        json_put_real(out, FIGURES[figure].member, cost->has[figure] ? cost->figures[figure] : (double)NAN,
                      6);
    json_put_text(out, "busiest_thread", cost->has[COST_THREAD_SHARE] ? cost->thread : NULL);
    sbuf_putc(out, '}');
}
