// This file prints docs/METRICS.md: a table for each topic, with one row for each name.
#include <string.h>

#include "engine/base/metrics.h"
#include "engine/base/metrics_kafka.h"

// A metric belongs to the first section that lists a prefix of its name, without sluice_ or kafka_.
struct section {
    const char *title, *prefixes;
};

static const struct section OWN[] = {
    {"Produce and fetch requests", "produce_ prevalidated_ append_ fetch_requests fetches_ fetch_bytes "
                                   "fetch_stage message_ throttled_ unsupported_"},
    {"Replication", "replication_ replica_ isr_ log_cuts slow_follower slow_replica slow_leader "
                    "slow_controller unclean_ broker_"},
    {"Groups and transactions", "groups transactional_ coordinator_ share_"},
    {"Connections and security", "net_ logins_ oauth_ sessions_ denied_ tls_"},
    {"Limits and response memory", "limit_ resource_ stuck response_ fetch_ new_producer_ producer_"},
    {"Clock", "clock_"},
    {"The journal and syncs", "commit_ journal_ dirty_ deferred_ appends_ checkpoint fsyncs_ dsync_ linked_"},
    {"Disks and log directories", "disk log_dir offline_ full_ stalled_ replicas_waiting oldest_write "
                                  "deleted_topic_ log_preallocated_ refusing_"},
    {"Corruption and scrubbing", "logs_incomplete segments_damaged segments_repaired segments_unrepaired "
                                 "segment_read_errors indexes_ scrub_"},
    {"Segments and compaction", "segment open_segments compaction tombstones_"},
    {"Caches", "retained_ cache_ cold_ index_"},
    {"Tiered storage", "tier_"},
    {"The process and its threads",
     "build_ process_ metrics_ file_ io_ ring_ cq_ reactor_ busiest_ doorbells_ messages_"},
    {0}};

static const struct section KAFKA[] = {
    {"Topics and partitions", "topic_ partition_ cluster_partition_ log_log_"},
    {"Consumer groups", "consumergroup_"},
    {"Traffic", "server_brokertopic network_request server_socket_"},
    {"Replicas", "server_replica slow_replica_"},
    {"Brokers and the controller", "broker controller_"},
    {"The KRaft quorum", "server_raft server_brokermetadata quorum_"},
    {"Disks and threads", "log_ server_kafka network_"},
    {0}};

// NULL: no section lists it, which a unit test rules out.
static const struct section *section_of(const struct section *s, const char *name)
{
    if (!strncmp(name, "sluice_", 7) || !strncmp(name, "kafka_", 6))
        name = strchr(name, '_') + 1;
    for (; s->title; s++) {
        for (const char *p = s->prefixes; *p; p += *p == ' ') {
            size_t n = strcspn(p, " ");
            if (!strncmp(name, p, n))
                return s;
            p += n;
        }
    }
    return NULL;
}

static const char *type_name(enum metric_kind kind)
{
    return kind == METRIC_COUNTER ? "counter" : kind == METRIC_HISTOGRAM ? "histogram" : "gauge";
}

static void print_label_value(struct sbuf *out, const char *before, const struct metric_info *m)
{
    const char *quote = strchr(m->labels, '"');
    SL_ASSERT(quote && !strchr(quote, ','));
    sbuf_printf(out, "%s`%.*s`", before, (int)strcspn(quote + 1, "\""), quote + 1);
}

// The series from `first` to before `end` share a name. If their descriptions differ, they do so after a colon.
static void print_row(struct sbuf *out, enum metric_id first, enum metric_id end)
{
    const struct metric_info *m = metric_describe(first);
    bool one_unit = true, one_text = true;
    for (enum metric_id id = first; id < end; id++) {
        one_unit &= !strcmp(metric_describe(id)->unit, m->unit);
        one_text &= !strcmp(metric_describe(id)->prose, m->prose);
    }
    sbuf_printf(out, "| `%s` | ", m->name);
    if (*m->labels)
        sbuf_printf(out, "`%.*s`", (int)strcspn(m->labels, "="), m->labels);
    for (enum metric_id id = first; *m->labels && one_text && id < end; id++)
        print_label_value(out, id == first ? ": " : ", ", metric_describe(id));
    sbuf_printf(out, " | %s | %s | ", type_name(m->kind), one_unit ? m->unit : "by label");
    bool heading = one_text || strchr(m->prose, ':');
    if (heading)
        sbuf_printf(out, "%.*s.", (int)strcspn(m->prose, one_text ? "" : ":"), m->prose);
    for (enum metric_id id = first; !one_text && id < end; id++) {
        m = metric_describe(id);
        const char *colon = strstr(m->prose, ": ");
        print_label_value(out, heading || id > first ? "<br>" : "", m);
        if (!one_unit)
            sbuf_printf(out, " (%s)", m->unit);
        sbuf_printf(out, ": %s.", colon ? colon + 2 : m->prose);
    }
    sbuf_puts(out, " |\n");
}

static void print_own_section(struct sbuf *out, const struct section *s)
{
    sbuf_printf(out, "\n### %s\n\n| Name | Labels | Type | Unit | Meaning |\n|---|---|---|---|---|\n",
                s->title);
    for (enum metric_id first = 0, end = 0; first < METRIC_COUNT; first = end) {
        const char *name = metric_describe(first)->name;
        while (end < METRIC_COUNT && !strcmp(metric_describe(end)->name, name))
            end++;
        if (section_of(OWN, name) == s)
            print_row(out, first, end);
    }
}

static void print_kafka_section(struct sbuf *out, const struct section *s)
{
    static const char *const labels[] = {
#define SCOPE_(id, labels) labels,
        KAFKA_SCOPES(SCOPE_)
#undef SCOPE_
    };
    static const struct {
        const char *name, *prose;
        enum kafka_scope scope;
        enum metric_kind kind;
    } table[] = {
#define ROW_(id, name, scope, kind, prose) {name, prose, KAFKA_OF_##scope, METRIC_##kind},
        KAFKA_METRICS(ROW_)
#undef ROW_
    };
    sbuf_printf(out, "\n### %s\n\n| Name | Labels | Type | Meaning |\n|---|---|---|---|\n", s->title);
    for (size_t i = 0; i < SL_ARRAY_LEN(table); i++)
        if (section_of(KAFKA, table[i].name) == s)
            sbuf_printf(out, "| `%s` | %s | %s | %s. |\n", table[i].name, labels[table[i].scope],
                        type_name(table[i].kind), table[i].prose);
}

int metrics_print_docs(struct sbuf *out)
{
    sbuf_puts(
        out, "# Metrics\n\n"
             "A broker serves Prometheus metrics on `sluice.metrics.listener`, both\n"
             "[by Sluice's names](#by-sluices-names) and [by Kafka's](#by-kafkas-names).\n"
             "[MONITORING](MONITORING.md) says which ones to watch. The\n"
             "[schema registry](REGISTRY.md#monitoring) and the [mirror](MIRROR.md) serve their own.\n"
             "This page is generated by `sluice docs metrics`.\n\n"
             "## By Sluice's names\n\n"
             "`GET /metrics` returns these metrics. A *reactor* is a network thread or a storage thread,\n"
             "and a *shard* is a storage thread with its partitions; the [glossary](internals/words.md)\n"
             "has the other terms. Each value is the sum over all threads, unless its row says otherwise.\n\n"
             "Histograms have four fixed buckets for each doubling, so `histogram_quantile` is within\n"
             "25 % of the true value. The buckets cover times from 1 µs to 34 s, sizes from 4 KiB to\n"
             "128 MiB, and counts up to 65,535.\n");
    sbuf_puts(out, "\n### All requests\n\n| Name | Labels | Type | Unit | Meaning |\n|---|---|---|---|---|\n"
                   "| `" METRIC_DURATION_NAME "` | `api` | histogram | ns | " METRIC_DURATION_PROSE
                   ", such as a join or a long poll. It has one bucket for each doubling from 16 µs on, "
                   "and an API appears with its first request. |\n");
    for (const struct section *s = OWN; s->title; s++)
        print_own_section(out, s);
    sbuf_puts(out,
              "\n## By Kafka's names\n\n"
              "`GET /metrics/kafka` uses the names of kafka_exporter, and those of the JMX exporter with\n"
              "Strimzi's rules. [MONITORING](MONITORING.md#kafkas-dashboards) says which node reports what.\n"
              "Internal topics are left out, except in counts and in the replication state of\n"
              "`kafka_cluster_partition_*`.\n\n"
              "With more partitions than `sluice.metrics.partitions.max`, only sums by topic and group are\n"
              "reported. Committed offsets are also summed if their number exceeds 100 times that limit.\n"
              "`kafka_consumergroup_lag_seconds` then has no `partition` label, and shows the highest lag\n"
              "in the topic.\n");
    for (const struct section *s = KAFKA; s->title; s++)
        print_kafka_section(out, s);
    return sbuf_reserve(out, 0);
}
