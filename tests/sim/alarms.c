// See alarms.h.
#include "tests/sim/alarms.h"

enum { HOSTS_MAX = 32 };

static const struct {
    enum metric_id metric;
    uint32_t kind;
    const char *what;
} ALARMS[] = {
    {METRIC_SEGMENTS_DAMAGED, ALARM_SEGMENT, "a damaged segment"},
    {METRIC_SEGMENTS_REPAIRED, ALARM_SEGMENT, "a repaired segment"},
    {METRIC_SEGMENT_READ_ERRORS, ALARM_SEGMENT, "a failed read of a segment"},
    {METRIC_SCRUB_FOUND_SEGMENT, ALARM_SEGMENT, "a scrubber's finding in a segment"},
    {METRIC_SCRUB_FOUND_METADATA, ALARM_SEGMENT, "a scrubber's finding in the metadata log"},
    {METRIC_SCRUB_FOUND_AUXILIARY, ALARM_AUXILIARY, "a scrubber's finding in an auxiliary file"},
    {METRIC_LOGS_INCOMPLETE, ALARM_MISSING, "missing records"},
};

static bool enabled;
static struct {
    const struct sim_host *host;
    uint32_t kinds;
} allowed[HOSTS_MAX];

static uint32_t *allowed_on(const struct sim_host *host)
{
    uint32_t i = 0;
    while (i < HOSTS_MAX && allowed[i].host && allowed[i].host != host)
        i++;
    SL_ASSERT(i < HOSTS_MAX);
    allowed[i].host = host;
    return &allowed[i].kinds;
}

void alarms_enable(void)
{
    enabled = true;
}

void alarms_allow(const struct sim_host *host, uint32_t kinds)
{
    *allowed_on(host) |= kinds;
}

void alarms_check(struct run *r, const struct sim_host *host, struct metrics *metrics, uint32_t reactors)
{
    for (size_t i = 0; enabled && i < SL_ARRAY_LEN(ALARMS); i++)
        for (uint32_t k = 0; k < reactors; k++)
            if (metric_get(metrics_at(metrics, k), ALARMS[i].metric) && !(*allowed_on(host) & ALARMS[i].kind))
                run_fail(r, "a broker has reported %s, which the story did not cause", ALARMS[i].what);
}
