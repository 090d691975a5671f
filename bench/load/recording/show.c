#include "bench/load/recording/show.h"

#include <string.h>
#include <time.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "engine/base/text.h"

enum { LISTED = 8 }; // lines of each kind

static const char *const POLICIES[] = {"unknown", "delete", "compact", "compact,delete"};

static const char *plural(uint32_t n)
{
    return n == 1 ? "" : "s";
}

static double per_second(const struct summary *s, uint64_t n)
{
    return (double)n / s->seconds;
}

static double mean(uint64_t sum, uint64_t n)
{
    return n ? (double)sum / (double)n : 0;
}

void show_warnings(const struct recording *r, struct sbuf *out)
{
    uint32_t skipped = 0, unknown = 0;
    for (uint32_t i = 0; i < r->partitions_n; i++)
        skipped += r->partitions[i].skipped;
    for (uint32_t i = 0; i < r->topics_n; i++)
        unknown += !r->topics[i].min_isr;
    if (r->missed > r->offsets / 100)
        sbuf_printf(out,
                    "Warning: the recording is incomplete: %.1f %% of the offsets have no record in it, "
                    "because of compaction, retention, or a recorder that fell behind.\n",
                    100 * mean(r->missed, r->offsets));
    if (r->trimmed)
        sbuf_printf(
            out, "Warning: the recording is incomplete: the log of %u partition%s began after its start.\n",
            r->trimmed, plural(r->trimmed));
    if (skipped)
        sbuf_printf(out,
                    "Warning: the traffic exceeded --rate, so the recording is a sample of %u of the %u "
                    "partitions.\n",
                    r->partitions_n - skipped, r->partitions_n);
    if (r->retimed > r->events / 100)
        sbuf_printf(out, "Warning: %.0f %% of the batches have timestamps that %s.\n",
                    100 * mean(r->retimed, r->events),
                    r->past ? "contradict the order of their log, and are timed by their neighbours"
                            : "do not follow the clock, and are timed by their arrival");
    if (r->folded)
        sbuf_printf(out, "Warning: there were too many producer ids, so %llu batches count as without one.\n",
                    (unsigned long long)r->folded);
    if (unknown)
        sbuf_printf(out,
                    "Warning: the settings of %u topic%s could not be read (DescribeConfigs), so a replay "
                    "uses the defaults.\n",
                    unknown, plural(unknown));
    if (r->groups_unseen)
        sbuf_printf(out,
                    "Warning: consumer groups may be missing: some could not be described, or there are more "
                    "than %d.\n",
                    RECORDING_GROUPS_MAX);
}

// ---- for a terminal -------------------------------------------------------------------------------------------------
static void name_text(struct sbuf *out, const char *name, uint32_t number)
{
    if (name[0])
        text_show(out, name, strlen(name), NULL);
    else
        sbuf_printf(out, "%u", number);
}

void show_overview(const struct summary *s, struct sbuf *out)
{
    const struct recording *r = s->file;
    time_t start = (time_t)(r->start_ms / 1000);
    struct tm utc;
    char date[64];
    strftime(date, sizeof(date), "%F %T UTC", gmtime_r(&start, &utc));
    sbuf_printf(out, "recording  %g s from %s: %u topic%s, %u partition%s, %u broker%s\n", s->seconds, date,
                r->topics_n, plural(r->topics_n), r->partitions_n, plural(r->partitions_n), r->brokers,
                plural(r->brokers));
    sbuf_printf(out,
                "load       %.2f MB/s, %.0f records/s, %.0f batches/s in about %.0f requests/s; %.2f MB in "
                "the busiest second\n",
                per_second(s, s->all.bytes) / 1e6, per_second(s, s->all.records),
                per_second(s, s->all.batches), per_second(s, s->requests), (double)s->peak_bytes / 1e6);
    sbuf_printf(out, "batches    median %.1f KB, p99 %.1f KB, mean %.1f records",
                (double)hist_percentile(&s->batch_bytes, 50) / 1e3,
                (double)hist_percentile(&s->batch_bytes, 99) / 1e3, mean(s->all.records, s->all.batches));
    const char *separator = "; by bytes ";
    for (unsigned codec = 0; codec < BATCH_CODEC_COUNT; codec++) {
        if (!s->codec_bytes[codec])
            continue;
        sbuf_printf(out, "%s%.0f %% %s", separator, 100 * mean(s->codec_bytes[codec], s->all.bytes),
                    codec ? batch_codec_name(codec) : "uncompressed");
        separator = ", ";
    }
    sbuf_printf(out, "\nproducers  %u idempotent", s->with_id);
    if (s->transactional)
        sbuf_printf(out, ", %u of them transactional (%.1f commits/s, %.1f aborts/s)", s->transactional,
                    per_second(s, s->commits), per_second(s, s->aborts));
    if (s->without_id)
        sbuf_printf(out, "; an unknown number without idempotence in %u topic%s", s->without_id,
                    plural(s->without_id));
    sbuf_putc(out, '\n');
}

static void topic_text(const struct summary *s, uint32_t i, struct sbuf *out)
{
    const struct recording_topic *t = &s->file->topics[i];
    const struct summary_counts *c = &s->topics[i];
    sbuf_puts(out, "topic      ");
    name_text(out, t->name, i);
    sbuf_printf(out, ": %.2f MB/s, %u partition%s, replication %u%s", per_second(s, c->bytes) / 1e6,
                t->partitions, plural(t->partitions), t->replicas,
                t->policy & RECORDING_COMPACT ? ", compacted" : "");
    if (c->batches)
        sbuf_printf(out, "; batches of %.1f KB, records of %u B", mean(c->bytes, c->batches) / 1e3,
                    t->key_bytes + t->value_bytes + t->header_bytes);
    if (t->ratio)
        sbuf_printf(out, ", compressed %.1f to 1", t->ratio / 100.0);
    sbuf_putc(out, '\n');
}

static void broker_text(const struct summary *s, uint32_t i, struct sbuf *out)
{
    sbuf_printf(out, "broker     %u: leads %.2f MB/s, %.0f batches/s in about %.0f requests/s\n", i,
                per_second(s, s->brokers[i].bytes) / 1e6, per_second(s, s->brokers[i].batches),
                per_second(s, s->broker_requests[i]));
}

static void group_text(const struct summary *s, uint32_t i, struct sbuf *out)
{
    const struct recording_group *g = &s->file->groups[i];
    sbuf_puts(out, "group      ");
    name_text(out, g->name, i);
    sbuf_printf(out, ": %u member%s, %u topic%s, %s protocol", g->members, plural(g->members), g->topics_n,
                plural(g->topics_n), g->kip848 ? "consumer" : "classic");
    if (g->commit_ms)
        sbuf_printf(out, ", commits every %u ms", g->commit_ms);
    sbuf_putc(out, '\n');
}

// Prints the lines of those that have the most bytes.
static void largest_text(const struct summary *s, const char *kind, const struct summary_counts *counts,
                         uint32_t n, void (*line)(const struct summary *, uint32_t, struct sbuf *),
                         struct sbuf *out)
{
    bool *listed = must_calloc(n, sizeof(*listed));
    for (uint32_t k = 0; k < SL_MIN(n, (uint32_t)LISTED); k++) {
        uint32_t best = n;
        for (uint32_t i = 0; i < n; i++)
            if (!listed[i] && (best == n || counts[i].bytes > counts[best].bytes))
                best = i;
        listed[best] = true;
        line(s, best, out);
    }
    if (n > LISTED)
        sbuf_printf(out, "%-10s and %u more; --json has all\n", kind, n - LISTED);
    free(listed);
}

void show_text(const struct summary *s, struct sbuf *out)
{
    const struct recording *r = s->file;
    struct summary_cost cost = summary_cost(s);
    struct summary_counts *read = must_calloc(r->groups_n, sizeof(*read));
    for (uint32_t i = 0; i < r->groups_n; i++)
        for (uint32_t k = 0; k < r->groups[i].topics_n; k++)
            read[i].bytes += s->topics[r->groups[i].topics[k]].bytes;
    show_overview(s, out);
    largest_text(s, "topic", s->topics, r->topics_n, topic_text, out);
    largest_text(s, "group", read, r->groups_n, group_text, out);
    if (r->brokers > 1)
        largest_text(s, "broker", s->brokers, r->brokers, broker_text, out);
    sbuf_printf(out,
                "on Sluice  about %.1f MB/s of disk writes, %.0f syncs/s and %.2f cores, all brokers and "
                "replicas together\n",
                cost.disk_bytes / 1e6, cost.syncs, cost.cores);
    show_warnings(r, out);
    free(read);
}

// ---- JSON -----------------------------------------------------------------------------------------------------------
static void counts_json(const struct summary_counts *c, struct sbuf *out)
{
    json_put_uint(out, "batches", c->batches);
    json_put_uint(out, "records", c->records);
    json_put_uint(out, "bytes", c->bytes);
}

static void open_named(const char *name, struct sbuf *out)
{
    json_break(out, "\n  ");
    json_open(out, NULL, '{');
    json_put_text(out, "name", name[0] ? name : NULL);
}

static void open_on_new_line(struct sbuf *out, const char *name, char bracket)
{
    json_break(out, "\n ");
    json_open(out, name, bracket);
}

static void topic_json(const struct summary *s, uint32_t i, struct sbuf *out)
{
    const struct recording_topic *t = &s->file->topics[i];
    open_named(t->name, out);
    json_put_uint(out, "replication", t->replicas);
    json_put_uint(out, "min_insync_replicas", t->min_isr);
    json_put_text(out, "cleanup_policy", POLICIES[t->policy]);
    json_put_text(out, "compression_type", recording_compression_name(t));
    json_put_bool(out, "write_caching", t->write_caching);
    if (t->flush_messages)
        json_put_uint(out, "flush_messages", t->flush_messages - 1);
    if (t->flush_ms)
        json_put_uint(out, "flush_ms", t->flush_ms - 1);
    json_put_uint(out, "key_bytes", t->key_bytes);
    json_put_uint(out, "value_bytes", t->value_bytes);
    json_put_uint(out, "headers", t->headers);
    json_put_uint(out, "header_bytes", t->header_bytes);
    json_put_real(out, "compression_ratio", t->ratio / 100.0, 6);
    json_put_real(out, "repeated_keys", t->repeats / 1000.0, 6);
    counts_json(&s->topics[i], out);
    json_open(out, "partitions", '[');
    for (uint32_t k = t->first_partition; k < t->first_partition + t->partitions; k++) {
        json_open(out, NULL, '{');
        json_put_uint(out, "broker", s->file->partitions[k].broker);
        json_put_bool(out, "recorded", !s->file->partitions[k].skipped);
        counts_json(&s->partitions[k], out);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}

static void group_json(const struct recording_group *g, struct sbuf *out)
{
    open_named(g->name, out);
    json_put_uint(out, "members", g->members);
    json_put_text(out, "protocol", g->kip848 ? "consumer" : "classic");
    json_put_uint(out, "commit_ms", g->commit_ms);
    json_open(out, "topics", '[');
    for (uint32_t k = 0; k < g->topics_n; k++)
        json_put_uint(out, NULL, g->topics[k]);
    sbuf_puts(out, "]}");
}

static void totals_json(const struct summary *s, struct sbuf *out)
{
    struct summary_cost cost = summary_cost(s);
    counts_json(&s->all, out);
    json_put_uint(out, "requests", s->requests);
    json_put_uint(out, "commits", s->commits);
    json_put_uint(out, "aborts", s->aborts);
    json_put_uint(out, "peak_bytes_per_s", s->peak_bytes);
    json_put_uint(out, "missed_offsets", s->file->missed);
    json_put_uint(out, "retimed_batches", s->file->retimed);
    open_on_new_line(out, "bytes_by_codec", '{');
    for (unsigned codec = 0; codec < BATCH_CODEC_COUNT; codec++)
        json_put_uint(out, batch_codec_name(codec), s->codec_bytes[codec]);
    sbuf_putc(out, '}');
    open_on_new_line(out, "producers", '{');
    json_put_uint(out, "idempotent", s->with_id);
    json_put_uint(out, "transactional", s->transactional);
    json_put_uint(out, "topics_with_others", s->without_id);
    json_put_uint(out, "one_batch_a_request", s->single);
    sbuf_putc(out, '}');
    open_on_new_line(out, "cost", '{');
    json_put_fixed(out, "disk_bytes_per_s", cost.disk_bytes, 0);
    json_put_fixed(out, "syncs_per_s", cost.syncs, 1);
    json_put_fixed(out, "cores", cost.cores, 4);
    sbuf_putc(out, '}');
}

void show_json(const struct summary *s, struct sbuf *out)
{
    const struct recording *r = s->file;
    size_t start = out->len;
    sbuf_putc(out, '{');
    json_put_uint(out, "start_ms", r->start_ms);
    json_put_fixed(out, "seconds", s->seconds, 3);
    json_put_bool(out, "incomplete", recording_is_incomplete(r));
    totals_json(s, out);
    open_on_new_line(out, "topics", '[');
    for (uint32_t i = 0; i < r->topics_n; i++)
        topic_json(s, i, out);
    sbuf_putc(out, ']');
    open_on_new_line(out, "groups", '[');
    for (uint32_t i = 0; i < r->groups_n; i++)
        group_json(&r->groups[i], out);
    sbuf_putc(out, ']');
    open_on_new_line(out, "brokers", '[');
    for (uint32_t i = 0; i < r->brokers; i++) {
        json_open(out, NULL, '{');
        json_put_uint(out, "requests", s->broker_requests[i]);
        counts_json(&s->brokers[i], out);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}\n");
    json_space(out, start);
}
