// See alarms.h. The metrics say whether a broker has reported something, and its log says for which partition.
#include "tests/sim/alarms.h"

#include <stdio.h>
#include <stdlib.h>

#include "engine/base/must.h"
#include "engine/io/reactor.h"

enum { NAME_BYTES = 300 };

static const struct alarm {
    enum metric_id metric;
    uint32_t kind;
    const char *what;
    const char *phrase; // of the line that is logged with each count; NULL: there is no such line
    const char
        *partition; // without a phrase; NULL: any, and "damaged batch" names it if the segment's check agrees
} ALARMS[] = {
    {METRIC_SEGMENTS_DAMAGED, ALARM_SEGMENT, "a damaged segment", "damaged batch partition=", NULL},
    {METRIC_SEGMENTS_REPAIRED, ALARM_SEGMENT, "a repaired segment", "damaged segment repaired", NULL},
    {METRIC_SEGMENT_READ_ERRORS, ALARM_SEGMENT, "a failed read of a segment", NULL, NULL},
    {METRIC_SCRUB_FOUND_SEGMENT, ALARM_SEGMENT, "a scrubber's finding in a segment", NULL, NULL},
    {METRIC_SCRUB_FOUND_METADATA, ALARM_SEGMENT, "a scrubber's finding", NULL, ALARM_METADATA_LOG},
    {METRIC_SCRUB_FOUND_AUXILIARY, ALARM_AUXILIARY, "a damaged auxiliary file", "a damaged or missing file",
     NULL},
    {METRIC_LOGS_INCOMPLETE, ALARM_MISSING, "missing records", "records are missing partition=", NULL},
};

static bool enabled;
static struct excuse {
    struct excuse *next;
    const struct sim_host *host;
    uint32_t kinds;
    char partition[NAME_BYTES]; // empty: all
} * excuses;
static struct report {
    struct report *next;
    const struct metrics *of; // its reactor's
    const struct alarm *alarm;
    char partition[NAME_BYTES];
} * reports;

// TOPIC-N, from that name or from /LOG_DIR/TOPIC-N[.SUFFIX][/FILE]. Empty for any other file.
static void partition_of(const char *text, char out[NAME_BYTES])
{
    if (*text == '/') {
        text += 1 + strcspn(text + 1, "/");
        text += *text == '/';
    }
    size_t length = strcspn(text, "/ \n");
    out[0] = 0;
    for (size_t i = 0; i < length && !out[0]; i++) {
        size_t end = i + 1 + strspn(text + i + 1, "0123456789");
        if (text[i] == '-' && end > i + 1 && (end == length || text[end] == '.'))
            snprintf(out, NAME_BYTES, "%.*s", (int)end, text);
    }
}

// A node whose metadata does not have the topic yet reports its id. Then only the numbers can be compared.
static bool is_same_partition(const char *excused, const char *reported)
{
    enum { TOPIC_ID_LENGTH = 22 };
    const char *number = strrchr(reported, '-');
    if (number && number - reported == TOPIC_ID_LENGTH)
        return !strcmp(strrchr(excused, '-'), number);
    return !strcmp(excused, reported);
}

// `partition` NULL: for any one.
static bool is_excused(const struct sim_host *host, const char *partition, uint32_t kind)
{
    for (const struct excuse *x = excuses; x; x = x->next)
        if (x->host == host && x->kinds & kind &&
            (!partition || !x->partition[0] || is_same_partition(x->partition, partition)))
            return true;
    return false;
}

void alarms_enable(void)
{
    enabled = true;
}

void alarms_allow(const struct sim_host *host, const char *what, uint32_t kinds)
{
    struct excuse *x = must_calloc(1, sizeof(*x));
    *x = (struct excuse){.next = excuses, .host = host, .kinds = kinds};
    partition_of(what, x->partition);
    SL_ASSERT(x->partition[0] || *what == '/');
    excuses = x;
}

void alarms_see_line(const char *line)
{
    if (strstr(line, "a fetch missed a change")) { // no fault excuses that
        fprintf(stderr, "sim: %s\n", line);
        abort(); // sl_panic would log from inside the log's sink
    }
    for (const struct alarm *a = ALARMS; enabled && a < ALARMS + SL_ARRAY_LEN(ALARMS); a++) {
        const char *at = a->phrase ? strstr(line, a->phrase) : NULL;
        if (!at || !strchr(at, '=') || !reactor_current())
            continue;
        struct report *x = must_calloc(1, sizeof(*x));
        *x = (struct report){.next = reports, .of = reactor_metrics(reactor_current()), .alarm = a};
        partition_of(strchr(at, '=') + 1, x->partition);
        reports = x;
    }
}

static void require_excuse(struct run *r, const struct sim_host *host, const struct alarm *a,
                           const char *partition)
{
    if (!is_excused(host, partition, a->kind))
        run_fail(r, "a broker has reported %s of %s, which the story did not cause", a->what,
                 partition && *partition ? partition : "some partition");
}

static void check_alarm(struct run *r, const struct sim_host *host, struct metrics *of, const struct alarm *a)
{
    uint64_t lines = 0;
    for (struct report **at = &reports, *x; (x = *at);) {
        if (x->of != of || x->alarm != a) {
            at = &x->next;
            continue;
        }
        require_excuse(r, host, a, x->partition);
        lines++;
        *at = x->next;
        free(x);
    }
    // A count without its line, as after a change of the wording, is excused only if all partitions are.
    if (metric_get(of, a->metric) > lines)
        require_excuse(r, host, a, a->phrase ? "" : a->partition);
}

void alarms_check(struct run *r, const struct sim_host *host, struct metrics *metrics, uint32_t reactors)
{
    for (size_t i = 0; enabled && i < SL_ARRAY_LEN(ALARMS); i++)
        for (uint32_t k = 0; k < reactors; k++)
            check_alarm(r, host, metrics_at(metrics, k), &ALARMS[i]);
}
