#include "bench/load/cost/reading.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/io/usage.h"

#define CPU      "process_cpu_seconds_total"
#define RESIDENT "process_resident_memory_bytes"
#define STARTED  "process_start_time_seconds"
// These exporters are processes of their own, so their process_* metrics are not a broker's.
#define KAFKA_EXPORTER "kafka_exporter_build_info"
#define NODE_EXPORTER  "node_exporter_build_info"
#define KMINION        "kminion_exporter_up"
#define JMX_EXPORTER   "jmx_exporter_build"
#define AND            "&name%5B%5D="

const char reading_query[] = "?name%5B%5D=" CPU AND RESIDENT AND STARTED AND KAFKA_EXPORTER AND NODE_EXPORTER
    AND KMINION AND JMX_EXPORTER AND JMX_EXPORTER "_info";

static const double VALUE_MAX = 1e18; // Sums of such values are still finite.
// Each reading is taken to be from the middle of its delay, so the error is at most half of this share of the measured time.
static const double DELAY_SHARE_MAX = 0.1;
static const double WALK_SHARE_NOTED = 0.02;

// ---- a page ---------------------------------------------------------------------------------------------------------
// Returns what follows the labels that begin at `p`, or NULL if they do not end in their line.
static const char *skip_labels(const char *p)
{
    bool quoted = false;
    for (; *p && *p != '\n'; p++) {
        if (*p == '}' && !quoted)
            return p + 1;
        quoted ^= *p == '"';
        p += quoted && *p == '\\' && (p[1] == '"' || p[1] == '\\');
    }
    return NULL;
}

// `p` is behind a metric's name. A line without its end may have lost digits.
static double value_at(const char *p)
{
    char *end;
    p += strspn(p, " \t");
    p = *p == '{' ? skip_labels(p) : p;
    if (!p)
        return NAN;
    p += strspn(p, " \t");
    if (*p < '0' || *p > '9' || !strchr(p, '\n'))
        return NAN;
    double value = strtod(p, &end);
    return strchr(" \t\r\n", *end) && value <= VALUE_MAX ? value : (double)NAN;
}

// Returns how many samples the metric has, and the last one's value, or NAN.
static uint32_t find_samples(const char *page, const char *name, double *value)
{
    size_t length = strlen(name);
    uint32_t n = 0;
    for (const char *line = page; *line; line += strcspn(line, "\n")) {
        line += strspn(line, " \t\n");
        if (strncmp(line, name, length) == 0 && line[length] && strchr(" \t{", line[length])) {
            *value = value_at(line + length);
            n++;
        }
    }
    return n;
}

static void take_metric(const char *page, const char *name, double *value, struct reading *r)
{
    if (r->error[0])
        return;
    uint32_t n = find_samples(page, name, value);
    if (!n)
        snprintf(r->error, sizeof(r->error), "its page has no %s", name);
    else if (n > 1)
        snprintf(r->error, sizeof(r->error), "its page has %s of several processes", name);
    else if (isnan(*value))
        snprintf(r->error, sizeof(r->error), "its page has no valid number for %s", name);
}

static bool is_jmx_exporter_since_1(const char *page)
{
    const char *line = strstr(page, "\n" JMX_EXPORTER "_info{");
    const char *version =
        line ? memmem(line, 1 + strcspn(line + 1, "\n"), "version=\"", strlen("version=\"")) : NULL;
    return version && version[strlen("version=\"")] != '0';
}

struct reading reading_of_page(const char *page)
{
    static const char *const STRANGERS[] = {KAFKA_EXPORTER, NODE_EXPORTER, KMINION};
    struct reading r = {.walks = is_jmx_exporter_since_1(page)};
    double unused;
    for (size_t i = 0; i < SL_ARRAY_LEN(STRANGERS); i++)
        if (find_samples(page, STRANGERS[i], &unused))
            snprintf(
                r.error, sizeof(r.error),
                "it is a separate exporter, which reports its own CPU; use the JMX exporter's Java agent");
    find_samples(page, "sluice_reactor_cpu_ns_total", &r.thread_ns);
    take_metric(page, CPU, &r.cpu_s, &r);
    take_metric(page, RESIDENT, &r.resident, &r);
    take_metric(page, STARTED, &r.started_s, &r);
    return r;
}

void reading_time(struct reading *r, double sent_s, double took_s)
{
    const double BEFORE_WALK_S =
        0.05; // A JVM that stalls for longer uses no CPU meanwhile, unless it collects garbage.
    r->walk_s = r->walks ? took_s : 0;
    r->delay_s = sent_s + (r->walks ? fmin(took_s, BEFORE_WALK_S) : took_s);
}

struct reading reading_of_pid(int pid)
{
    struct process_usage u = process_usage_of(pid);
    if (!u.resident_bytes ||
        !u.cpu_ns) // A process that has ended, but has not been waited for, has no memory.
        return (struct reading){.error = "no such process runs on this machine"};
    return (struct reading){.cpu_s = (double)u.cpu_ns / 1e9,
                            .resident = (double)u.resident_bytes,
                            .started_s = (double)u.started_s};
}

// ---- two readings ---------------------------------------------------------------------------------------------------
// Returns whether the pair can be used. Otherwise the cost becomes unknown.
static bool check_pair(const struct reading_pair *p, double seconds, struct cost *out)
{
    double delay = p->from.delay_s + p->to.delay_s;
    if (p->from.error[0] || p->to.error[0])
        cost_set_unknown(out, "%s could not be read: %s", p->name,
                         p->from.error[0] ? p->from.error : p->to.error);
    else if (p->to.started_s != p->from.started_s || p->to.cpu_s < p->from.cpu_s)
        cost_set_unknown(out, "%s restarted during the measured time", p->name);
    else if (p->is_local && p->to.cpu_s == p->from.cpu_s)
        cost_set_unknown(out, "%s did not run at all; it may be the script that started the broker", p->name);
    else if (!(delay < DELAY_SHARE_MAX * seconds))
        cost_set_unknown(out, "reading %s took %.0f ms, which is too long for a measured time of %.3g s",
                         p->name, delay * 1e3, seconds);
    return out->state != COST_UNKNOWN;
}

// Two addresses may lead to one broker. Sluice's start has whole seconds, and its brokers can do just the same work, but not to the
// nanosecond. A JVM's start has milliseconds.
static bool are_one_process(const struct reading_pair *a, const struct reading_pair *b)
{
    double near_s = 0.02 + 0.02 * (a->to.cpu_s - a->from.cpu_s);
    if (a->is_local || a->from.started_s != b->from.started_s)
        return false;
    if (a->to.thread_ns > 0)
        return a->to.thread_ns == b->to.thread_ns ||
               (a->from.thread_ns > 0 && a->from.thread_ns == b->from.thread_ns);
    return a->from.started_s != floor(a->from.started_s) && fabs(a->from.cpu_s - b->from.cpu_s) <= near_s &&
           fabs(a->to.cpu_s - b->to.cpu_s) <= near_s;
}

void reading_cost(const struct reading_pair *pairs, uint32_t n, uint32_t brokers, double seconds,
                  double busy_s, struct cost *out)
{
    double cpu_s = 0, resident = 0, walk_s = 0;
    out->state = COST_KNOWN;
    out->brokers = n;
    if (n < brokers)
        cost_set_unknown(out, "only %u of the cluster's %u brokers %s named", n, brokers,
                         n == 1 ? "is" : "are");
    else if (!(busy_s > 0))
        cost_set_unknown(out, "the run had no measured time");
    for (const struct reading_pair *p = pairs; p < pairs + n && out->state == COST_KNOWN; p++) {
        if (!check_pair(p, seconds, out))
            return;
        for (const struct reading_pair *earlier = pairs; earlier < p; earlier++)
            if (are_one_process(earlier, p))
                cost_set_unknown(out, "%s and %s seem to be the same process", earlier->name, p->name);
        cpu_s += (p->to.cpu_s - p->from.cpu_s) * seconds / (seconds + (p->to.delay_s - p->from.delay_s) / 2);
        walk_s += fmin(p->from.walk_s, p->to.cpu_s - p->from.cpu_s);
        resident += fmax(p->from.resident, p->to.resident);
    }
    if (out->state != COST_KNOWN)
        return;
    out->exporter_cores = walk_s > WALK_SHARE_NOTED * cpu_s ? walk_s / busy_s : 0;
    cost_set(out, COST_CORES, cpu_s / busy_s);
    cost_set(out, COST_MEMORY_MB, resident / 1e6);
}
