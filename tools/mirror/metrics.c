// This file prints a mirror's status (status.h) in Prometheus's text format, for `sluice mirror run --metrics`. Every series has the
// label `mirror`, and those about one topic also `topic`. A topic without a copy has no lag series, because 0 would look like a complete
// copy.
#include <math.h>

#include "engine/base/sbuf.h"
#include "tools/mirror/status.h"

static void family(struct sbuf *out, const char *name, const char *type, const char *help)
{
    sbuf_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
}

static void label(struct sbuf *out, char before, const char *name, const char *value)
{
    sbuf_printf(out, "%c%s=\"", before, name);
    for (const char *p = value; *p; p++) {
        if (*p == '\\' || *p == '"' || *p == '\n')
            sbuf_putc(out, '\\');
        sbuf_putc(out, *p == '\n' ? (char)'n' : *p);
    }
    sbuf_putc(out, '"');
}

// Prints a metric with one series for the whole mirror.
static void of_mirror(struct sbuf *out, const struct mirror_status *s, const char *name, const char *type,
                      const char *help, double value)
{
    family(out, name, type, help);
    sbuf_puts(out, name);
    label(out, '{', "mirror", s->name);
    sbuf_printf(out, "} %.15g\n", value);
}

// Prints a metric with one series for each topic. A topic whose value is NAN has no series.
static void of_topics(struct sbuf *out, const struct mirror_status *s, const char *name, const char *type,
                      const char *help, double (*value)(const struct mirror_topic_status *t))
{
    family(out, name, type, help);
    for (uint32_t i = 0; i < s->topics_n; i++) {
        if (isnan(value(&s->topics[i])))
            continue;
        sbuf_puts(out, name);
        label(out, '{', "mirror", s->name);
        label(out, ',', "topic", s->topics[i].name);
        sbuf_printf(out, "} %.15g\n", value(&s->topics[i]));
    }
}

static double lag_records(const struct mirror_topic_status *t)
{
    return mirror_topic_has_lag(t) ? (double)t->lag : NAN;
}

static double lag_seconds(const struct mirror_topic_status *t)
{
    return mirror_topic_has_lag(t) ? (double)t->lag_ms / 1000 : NAN;
}

static double missed(const struct mirror_topic_status *t)
{
    return (double)t->missed;
}

static double late(const struct mirror_topic_status *t)
{
    return (double)t->late;
}

static double promoted(const struct mirror_topic_status *t)
{
    return t->promoted;
}

static double stopped(const struct mirror_topic_status *t)
{
    int32_t n = 0;
    for (int32_t i = 0; i < t->partitions_n; i++)
        n += t->partitions[i].problem >= MIRROR_STALE;
    return n;
}

static void problems(struct sbuf *out, const struct mirror_status *s)
{
    family(out, "sluice_mirror_problem", "gauge", "1 for a topic's most severe problem; absent without one.");
    for (uint32_t i = 0; i < s->topics_n; i++) {
        if (!s->topics[i].problem)
            continue;
        sbuf_puts(out, "sluice_mirror_problem");
        label(out, '{', "mirror", s->name);
        label(out, ',', "topic", s->topics[i].name);
        label(out, ',', "problem", mirror_problem_name(s->topics[i].problem));
        sbuf_puts(out, "} 1\n");
    }
}

void mirror_status_metrics(const struct mirror_status *s, struct sbuf *out)
{
    of_mirror(out, s, "sluice_mirror_source_up", "gauge", "Whether the source responds.", s->source_up);
    of_mirror(out, s, "sluice_mirror_target_up", "gauge", "Whether the target responds.", s->target_up);
    of_mirror(out, s, "sluice_mirror_copied_records_total", "counter",
              "Records that the target acknowledged.", (double)s->records);
    of_mirror(out, s, "sluice_mirror_copied_bytes_total", "counter", "Bytes that the target acknowledged.",
              (double)s->bytes);
    of_mirror(out, s, "sluice_mirror_groups_saved_timestamp_seconds", "gauge",
              "When the offsets of all groups were last saved; 0 if never.", (double)s->groups_ms / 1000);
    of_topics(out, s, "sluice_mirror_lag_records", "gauge",
              "Offsets that are not copied yet; absent for a topic without a copy.", lag_records);
    of_topics(out, s, "sluice_mirror_lag_seconds", "gauge",
              "Everything that the source had this long ago is copied.", lag_seconds);
    of_topics(out, s, "sluice_mirror_missed_offsets_total", "counter",
              "Offsets that the source deleted before they were copied.", missed);
    of_topics(out, s, "sluice_mirror_late_offsets", "gauge",
              "Offsets that the source has gained since the promotion.", late);
    of_topics(out, s, "sluice_mirror_promoted", "gauge", "Whether the topic is promoted.", promoted);
    of_topics(out, s, "sluice_mirror_stopped_partitions", "gauge",
              "Partitions that need `sluice mirror restart`.", stopped);
    problems(out, s);
}
