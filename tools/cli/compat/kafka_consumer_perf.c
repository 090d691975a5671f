// This file implements kafka-consumer-perf-test.
#include <ctype.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "engine/base/time_units.h"
#include "engine/client/parts.h"
#include "tools/cli/compat/compat.h"
#include "tools/cli/compat/subscription.h"

enum { JOIN_MS = 300000 };

static const struct cli_option OPTIONS[] = {
    {"bootstrap-server", 0, "servers", "REQUIRED: The brokers to connect to.", CLI_WORD},
    {"topic", 0, "topic", "The topic to read.", CLI_TOPIC},
    {"include", 0, "regex", "Read the topics that match.", CLI_WORD},
    {"num-records", 0, "count", "REQUIRED: How many records.", CLI_WORD},
    {"messages", 0, "count", "(DEPRECATED) as --num-records", CLI_WORD},
    {"group", 0, "id", "The consumer group (default: a new one).", CLI_GROUP},
    {"from-latest", 0, NULL, "Without a committed offset, start at the end.", CLI_WORD},
    {"fetch-size", 0, "bytes", "Of one partition in a response (default: 1048576).", CLI_WORD},
    {"timeout", 0, "ms", "End when no record came for this long (default: 10000).", CLI_WORD},
    {"show-detailed-stats", 0, NULL, "A line for each reporting interval, in place of the summary.",
     CLI_WORD},
    {"reporting-interval", 0, "ms", "Default: 5000.", CLI_WORD},
    {"date-format", 0, "format", "Of yyyy, MM, dd, HH, mm, ss, SSS and 'text'.", CLI_WORD},
    {"hide-header", 0, NULL, "Do not print the names of the columns.", CLI_WORD},
    {"command-property", 0, "key=value", "As for kafka-console-consumer.", CLI_WORD},
    {"command-config", 0, "file", "A file with such properties.", CLI_FILE},
    {"consumer.config", 0, "file", "(DEPRECATED) as --command-config", CLI_FILE},
    {"socket-buffer-size", 0, "bytes", "Not supported: the kernel sizes the buffer.", CLI_WORD},
    {"print-metrics", 0, NULL, "Not supported: these are the Java client's metrics.", CLI_WORD},
    {0}};

// How far the test was at one moment.
struct progress {
    uint64_t at, joining_ns;
    int64_t wall_ms, records, bytes;
};

struct test {
    struct cli *c;
    struct subscription s;
    const char *date_format;
    int64_t records, interval_ms;
    struct progress now, reported;
};

// Java's SimpleDateFormat, as far as it is numbers. False: `format` has other letters.
static bool put_date(struct sbuf *out, const char *format, int64_t ms)
{
    static const char letters[] = "yMdHmsS";
    const time_t seconds = ms / 1000;
    struct tm tm = {0};
    bool quoted = false;
    localtime_r(&seconds, &tm);
    const int fields[] = {tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday,      tm.tm_hour,
                          tm.tm_min,         tm.tm_sec,     (int)(ms % 1000)};
    for (const char *p = format; *p; p++) {
        if (*p == '\'' && p[1] != '\'') {
            quoted = !quoted;
        } else if (quoted || !isalpha((unsigned char)*p)) {
            p += *p == '\'';
            sbuf_putc(out, *p);
        } else {
            const char *letter = strchr(letters, *p);
            int n = (int)strspn(p, (char[]){*p, 0});
            if (!letter || (*p == 'M' && n > 2))
                return false;
            sbuf_printf(out, "%0*d", n, *p == 'y' && n == 2 ? fields[0] % 100 : fields[letter - letters]);
            p += n - 1;
        }
    }
    return !quoted;
}

static void stamp(struct test *t)
{
    t->now.at = io_now_ns(reactor_io(reactor_current()));
    t->now.wall_ms = reactor_wall_ms(reactor_current());
    t->now.joining_ns = t->s.r.joining_ns;
}

// From t->reported to t->now: the summary, or one interval's line.
static void report(struct test *t, bool summary)
{
    const struct progress *a = &t->reported, *b = &t->now;
    const uint64_t all_ns = SL_MAX(b->at - a->at, 1u), joining_ns = b->joining_ns - a->joining_ns;
    const double seconds = (double)all_ns / 1e9, fetching = (double)SL_MAX(all_ns - joining_ns, 1u) / 1e9;
    const double mb = (double)(b->bytes - a->bytes) / (1 << 20), records = (double)(b->records - a->records);
    struct sbuf times = {0};
    put_date(&times, t->date_format, summary ? a->wall_ms : b->wall_ms);
    sbuf_puts(&times, summary ? ", " : ", 0");
    if (summary)
        put_date(&times, t->date_format, b->wall_ms);
    printf("%s, %.4f, %.4f, %lld, %.4f, %llu, %llu, %.4f, %.4f\n", sbuf_cstr(&times),
           (double)b->bytes / (1 << 20), mb / seconds, (long long)b->records, records / seconds,
           (unsigned long long)(joining_ns / MS), (unsigned long long)((all_ns - joining_ns) / MS),
           mb / fetching, records / fetching);
    (void)fflush(stdout);
    sbuf_free(&times);
    t->reported = t->now;
}

static bool take(void *arg, const struct reader_record *r)
{
    struct test *t = arg;
    t->now.bytes += SL_MAX(r->r.key.len, 0) + SL_MAX(r->r.value.len, 0);
    t->s.taken++;
    if (++t->now.records == t->records)
        stamp(t); // leaving the group is not measured
    return t->now.records < t->records;
}

static void after_response(void *arg)
{
    struct test *t = arg;
    if (t->now.records == t->reported.records)
        return;
    if (t->now.records < t->records)
        stamp(t);
    if (cli_flag(t->c, "show-detailed-stats") &&
        (t->now.at - t->reported.at) / MS >= (uint64_t)t->interval_ms)
        report(t, false);
}

static bool read_options(struct test *t)
{
    struct cli *c = t->c;
    struct properties p = {.c = c};
    struct sbuf date = {0};
    int64_t part_bytes;
    t->date_format = cli_flag(c, "date-format") ? cli_option(c, "date-format") : "yyyy-MM-dd HH:mm:ss:SSS";
    bool readable = put_date(&date, t->date_format, 0);
    sbuf_free(&date);
    if (!readable)
        return !compat_fail(c, stderr, "--date-format %s: only y, MM, d, H, m, s, S and 'text' are supported",
                            t->date_format);
    if (!compat_range(c, "num-records", 1, INT64_MAX, 0, &t->records) ||
        !compat_range(c, "timeout", 0, INT64_MAX, 10000, &t->s.idle_ms) ||
        !compat_range(c, "reporting-interval", 1, INT64_MAX, 5000, &t->interval_ms) ||
        !properties_load(&p, "command-config", "command-property") ||
        !subscription_configure(&t->s, &p, "earliest") ||
        !compat_range(c, "fetch-size", 1, INT32_MAX, t->s.r.part_bytes, &part_bytes))
        return false;
    t->s.r.part_bytes = (int32_t)part_bytes;
    t->s.r.reset = cli_flag(c, "from-latest") ? CLIENT_LATEST : CLIENT_EARLIEST;
    if (properties_get(&p, "auto.offset.reset", NULL))
        cli_warn("the property auto.offset.reset has no effect in this tool: --from-latest decides");
    properties_warn_unused(&p);
    return true;
}

static int measure(struct cli *c)
{
    struct test t = {.c = c,
                     .s = {.c = c, .r = {.take = take, .pause = after_response, .arg = &t}, .partition = -1}};
    bool detailed = cli_flag(c, "show-detailed-stats");
    char group[64];
    c->timeout_ms = JOIN_MS;
    if (!read_options(&t))
        return 1;
    if (!cli_flag(c, "hide-header"))
        printf("%s, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, "
               "fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec\n",
               detailed ? "time, threadId" : "start.time, end.time");
    stamp(&t);
    t.reported = t.now;
    (void)snprintf(group, sizeof(group), "perf-consumer-%lld-%d", (long long)t.now.wall_ms, getpid());
    t.s.group = cli_flag(c, "group") ? cli_option(c, "group") : group;
    if (!subscription_run(&t.s))
        return 1;
    if (t.now.records < t.records)
        stamp(&t);
    if (t.now.records < t.records && t.s.timed_out)
        printf(
            "WARNING: Exiting before consuming the expected number of records: timeout (%lld ms) exceeded. "
            "You can use the --timeout option to increase the timeout.\n",
            (long long)t.s.idle_ms);
    if (!detailed)
        report(&t, true);
    return 0;
}

static const struct script_action ACTIONS[] = {
    {"", measure, .needs = "bootstrap-server topic|include messages|num-records", .offline = true}, {0}};

static const struct script_rule RULES[] = {
    {RULE_ALIAS, "messages", "num-records",
     .message = "Warning: --messages is deprecated. Use --num-records instead."},
    {RULE_ALIAS, "consumer.config", "command-config",
     .message = "Warning: --consumer.config is deprecated. Use --command-config instead."},
    {0}};

const struct script kafka_consumer_perf_test = {"kafka-consumer-perf-test",
                                                "This tool measures the throughput of a consumer.",
                                                OPTIONS,
                                                ACTIONS,
                                                RULES,
                                                .repeats = "command-property",
                                                .ints = "fetch-size",
                                                .longs = "num-records messages timeout reporting-interval",
                                                .unsupported = "print-metrics socket-buffer-size"};
