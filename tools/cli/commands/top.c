// `sluice top` shows the cluster's traffic, and how busy its brokers are. Bytes and requests are as the brokers count them. Records per
// second come from the end offsets, so they need neither a Sluice broker nor a right on the cluster.
#include <inttypes.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "engine/client/activity.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/when.h"

enum { TABLE_ROWS = 30, OVERVIEW_TOPICS = 20, OVERVIEW_CLIENTS = 8, TRAFFIC_TIMEOUT_MS = 3000 };
#define CLEAR_SCREEN "\x1b[H\x1b[J"
#define UNKNOWN      "unknown"

struct top {
    struct cli *c;
    struct traffic_query query;
    int64_t rounds, interval_ms;
};

// ---- bytes and requests ---------------------------------------------------------------------------------------------------
// A broker that does not respond holds up the others' figures only briefly. False: reported.
static bool load_traffic(const struct top *t, enum traffic_by by, struct traffic_report *out)
{
    struct cli *c = t->c;
    struct traffic_query q = t->query;
    q.by = by;
    uint32_t usual = client_swap_timeout(c->client, c->timeout_ms ?: TRAFFIC_TIMEOUT_MS);
    int rc = activity_traffic(c->client, &q, &c->arena, out);
    client_set_timeout(c->client, usual);
    if (rc)
        cli_lost(c, rc);
    return !rc;
}

static void warn_of_missing(const struct activity *a)
{
    for (uint32_t i = 0; i < a->n; i++)
        if (a->brokers[i].error)
            cli_warn("bytes and requests of broker %d are not included: %s", a->brokers[i].id,
                     a->brokers[i].error);
}

static void begin_with_rates(struct out *o, const char *first, const char *last)
{
    char columns[160];
    snprintf(columns, sizeof(columns), "%s %s %s", first,
             o->form == OUT_TABLE ? "#in/s #out/s #requests/s"
                                  : "#bytes_in_per_second #bytes_out_per_second #requests_per_second",
             last);
    out_begin(o, columns);
}

static int64_t rounded(double v)
{
    return ((int64_t)(2 * v) + 1) / 2;
}

// `r` is NULL if they are unknown.
static void print_rates(struct out *o, const struct traffic_rate *r)
{
    out_known(o, r ? rounded(r->bytes_in) : -1, out_size);
    out_known(o, r ? rounded(r->bytes_out) : -1, out_size);
    if (r)
        out_double(o, (double)rounded(10 * r->requests) / 10);
    else
        out_text(o, NULL);
}

// On a terminal, a dash means that the row has produced nothing.
static void print_batch_size(struct out *o, const struct traffic_rate *r)
{
    double records = traffic_records_per_batch(r);
    if (records >= 0)
        out_double(o, (double)rounded(10 * records) / 10);
    else
        out_text(o, r->batches_unknown && o->form == OUT_TABLE ? UNKNOWN : NULL);
}

static void print_name(struct out *o, struct kp_str name)
{
    if (name.n < 0 && o->form == OUT_TABLE)
        name = KP_STR_LIT("(other)");
    out_bytes(o, name.p, name.n);
}

static void print_traffic(struct out *o, enum traffic_by by, const struct traffic_report *report,
                          uint32_t table_rows)
{
    static const char *const columns[TRAFFIC_GROUPINGS] = {"user", "client user", "topic",
                                                           "client user topic"};
    begin_with_rates(o, columns[by], o->form == OUT_TABLE ? "#records/batch" : "#records_per_batch");
    for (uint32_t i = 0; i < report->n && (i < table_rows || o->form != OUT_TABLE); i++) {
        if (traffic_has_client(by))
            print_name(o, report->rows[i].client);
        if (traffic_has_user(by))
            print_name(o, report->rows[i].user);
        if (traffic_has_topic(by))
            print_name(o, report->rows[i].topic);
        print_rates(o, &report->rows[i]);
        print_batch_size(o, &report->rows[i]);
    }
    out_end(o);
}

// False: the round that got `from` was the last one.
static bool wait_for_next_round(struct top *t, const struct activity *from)
{
    if (!--t->rounds || !from->reported || out_error())
        return false;
    arena_reset(&t->c->arena);
    fiber_sleep((uint64_t)t->interval_ms * MS);
    return true;
}

static int show_grouped(struct top *t)
{
    struct cli *c = t->c;
    struct traffic_report report;
    struct kp_metadata_response m;
    if (t->query.topics_n && (!topic_existing(c, t->query.topics, t->query.topics_n, &m) || c->failures))
        return CLI_FAILED;
    while (load_traffic(t, t->query.by, &report)) {
        out_say(&c->out, CLEAR_SCREEN "%s", report.n || !report.from.reported ? "" : "no traffic\n");
        print_traffic(&c->out, t->query.by, &report, TABLE_ROWS);
        warn_of_missing(&report.from);
        if (!wait_for_next_round(t, &report.from))
            return report.from.reported == report.from.n ? CLI_OK : CLI_FAILED;
    }
    return CLI_FAILED;
}

// ---- brokers --------------------------------------------------------------------------------------------------------------
static void print_headroom_rows(struct out *o, const struct activity *a)
{
    out_begin(o, "#broker #thread_percent thread_role #disk_percent disk_limit #disk_limit_per_second "
                 "disk_limit_source");
    for (const struct broker_activity *b = a->brokers; b < a->brokers + a->n; b++) {
        const struct headroom h = activity_headroom(b);
        out_int(o, b->id);
        out_known(o, h.thread_percent, out_int);
        out_text(o, h.thread_role);
        out_known(o, h.disk_percent, out_int);
        out_text(o, h.disk_limit);
        out_known(o, h.disk_per_second, out_int);
        out_text(o, h.disk_source);
    }
    out_end(o);
}

static void print_percent(struct out *o, int32_t percent)
{
    char text[16];
    snprintf(text, sizeof(text), "%d %%", percent);
    out_text(o, percent < 0 ? UNKNOWN : text);
}

static void print_disk_limit(struct out *o, const struct headroom *h)
{
    char text[64], size[OUT_SIZE_MAX];
    if (!h->disk_limit)
        snprintf(text, sizeof(text), UNKNOWN);
    else if (!strcmp(h->disk_limit, "iops"))
        snprintf(text, sizeof(text), "%" PRId64 " IOPS, %s", h->disk_per_second, h->disk_source);
    else
        snprintf(text, sizeof(text), "%s/s, %s", out_size_text(h->disk_per_second, size), h->disk_source);
    out_text(o, text);
}

static void print_headroom_table(struct out *o, const struct activity *a)
{
    bool lacks_limit = false;
    out_begin(o, "#broker #busiest_thread role #disk_load disk_limit");
    for (const struct broker_activity *b = a->brokers; b < a->brokers + a->n; b++) {
        const struct headroom h = activity_headroom(b);
        out_int(o, b->id);
        print_percent(o, h.thread_percent);
        out_text(o, h.thread_role);
        print_percent(o, h.disk_percent);
        print_disk_limit(o, &h);
        lacks_limit |= h.thread_percent >= 0 && h.disk_percent < 0;
    }
    out_end(o);
    if (lacks_limit)
        out_say(
            o, "A disk's limit is unknown until it is reached, or stated in sluice.disk.bytes.per.second.\n");
}

static int show_brokers(struct top *t)
{
    struct cli *c = t->c;
    struct traffic_report report;
    while (load_traffic(t, (enum traffic_by)TRAFFIC_NONE, &report)) {
        const struct activity *a = &report.from;
        out_say(&c->out, CLEAR_SCREEN);
        (c->out.form == OUT_TABLE ? print_headroom_table : print_headroom_rows)(&c->out, a);
        for (const struct broker_activity *b = a->brokers; b < a->brokers + a->n; b++)
            if (b->error)
                cli_warn("the headroom of broker %d is unknown: %s", b->id, b->error);
        if (!wait_for_next_round(t, a))
            return a->reported == a->n ? CLI_OK : CLI_FAILED;
    }
    return CLI_FAILED;
}

// ---- the overview: all topics, with their records -------------------------------------------------------------------------
struct flow {
    char *topic;
    int64_t end; // the sum of its partitions' ends; -1: one of them is not known
    double records, rank;
    struct traffic_rate traffic;
};
struct sample {
    struct flow *flows; // by name
    uint32_t n;
    uint64_t at;
};

// False: reported.
static bool sample_take(const struct top *t, struct sample *s)
{
    struct cli *c = t->c;
    struct kp_metadata_response m;
    uint32_t parts_n;
    if (!topic_existing(c, t->query.topics, t->query.topics_n, &m))
        return false;
    struct client_part *p = topic_parts(c, &m, &parts_n);
    for (uint32_t i = 0; i < parts_n; i++)
        p[i].time = CLIENT_LATEST;
    int rc = client_peek_offsets(c->client, p, parts_n);
    if (rc) {
        cli_lost(c, rc);
        return false;
    }
    *s = (struct sample){must_calloc((size_t)m.topics_n, sizeof(*s->flows)), (uint32_t)m.topics_n,
                         reactor_now(reactor_current())};
    for (uint32_t k = 0; k < s->n; k++) {
        s->flows[k].topic = must_have(strdup(cli_text(c, m.topics[k].name)));
        for (int32_t i = 0; i < m.topics[k].partitions_n; i++, p++)
            s->flows[k].end = p->error || s->flows[k].end < 0 ? -1 : s->flows[k].end + p->offset;
    }
    return true;
}

static void sample_free(struct sample *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        free(s->flows[i].topic);
    free(s->flows);
}

static struct flow *sample_find(const struct sample *s, struct kp_str topic)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, s->n, kp_str_cmp(kp_str_of(s->flows[i].topic), topic) < 0);
    return at < s->n && kp_str_eq(kp_str_of(s->flows[at].topic), topic) ? &s->flows[at] : NULL;
}

static int by_rank(const void *x, const void *y)
{
    const struct flow *a = x, *b = y;
    return (a->rank < b->rank) - (a->rank > b->rank) ?: strcmp(a->topic, b->topic);
}

static void print_topics(struct cli *c, struct sample *now, const struct sample *last,
                         const struct traffic_report *traffic)
{
    double sum = 0, seconds = (double)(now->at - last->at) / 1e9;
    bool complete = true;
    struct flow *sorted = must_array(&c->arena, now->n, sizeof(*sorted));
    for (uint32_t i = 0; i < traffic->n; i++) {
        struct flow *f = sample_find(now, traffic->rows[i].topic);
        if (f)
            f->traffic = traffic->rows[i];
    }
    for (uint32_t i = 0; i < now->n; i++) {
        struct flow f = now->flows[i];
        const struct flow *before = sample_find(last, kp_str_of(f.topic));
        f.records = before ? (double)SL_MAX(f.end - before->end, 0) / seconds : 0;
        if (f.end < 0 || (before && before->end < 0))
            f.records = -1;
        complete &= f.records >= 0;
        f.rank = cli_option(c, "sort") ? f.traffic.rank : f.records;
        sum += SL_MAX(f.records, 0.0);
        sorted[i] = f;
    }
    sl_sort(sorted, now->n, sizeof(*sorted), by_rank);
    out_say(&c->out, CLEAR_SCREEN "%s%.0f records/s into %u topic%s\n\n", complete ? "" : "at least ", sum,
            now->n, now->n == 1 ? "" : "s");
    begin_with_rates(&c->out, "topic #records_per_second #end", "");
    for (uint32_t i = 0; i < now->n && (i < OVERVIEW_TOPICS || c->out.form != OUT_TABLE); i++) {
        out_text(&c->out, sorted[i].topic);
        out_known(&c->out, sorted[i].records < 0 ? -1 : rounded(sorted[i].records), out_int);
        out_known(&c->out, sorted[i].end, out_int);
        print_rates(&c->out, traffic->from.reported ? &sorted[i].traffic : NULL);
    }
    out_end(&c->out);
}

static void print_overview(const struct top *t, struct sample *now, const struct sample *last)
{
    struct out *o = &t->c->out;
    struct traffic_report topics, clients;
    bool with_clients = load_traffic(t, TRAFFIC_BY_TOPIC, &topics) && topics.from.reported &&
                        o->form == OUT_TABLE && load_traffic(t, TRAFFIC_BY_CLIENT, &clients);
    print_topics(t->c, now, last, &topics);
    if (with_clients) {
        out_say(o, "\n");
        print_traffic(o, TRAFFIC_BY_CLIENT, &clients, OVERVIEW_CLIENTS);
    }
    if (topics.from.n && o->form == OUT_TABLE) {
        out_say(o, "\n");
        print_headroom_table(o, &topics.from);
    }
    if (topics.from.reported || o->form == OUT_TABLE) // otherwise the nulls tell a script
        warn_of_missing(&topics.from);
}

static int show_overview(struct top *t)
{
    struct sample last, now;
    if (!sample_take(t, &last))
        return CLI_FAILED;
    while (t->rounds-- > 0 && !out_error()) {
        arena_reset(&t->c->arena);
        fiber_sleep((uint64_t)t->interval_ms * MS);
        if (!sample_take(t, &now))
            break;
        print_overview(t, &now, &last);
        sample_free(&last);
        last = now;
    }
    sample_free(&last);
    return cli_status(t->c);
}

// ---- options --------------------------------------------------------------------------------------------------------------
enum { BY_BROKER = TRAFFIC_GROUPINGS };

// The index of the option's value among `words`, which end with NULL; 0 without the option. -1: reported.
static int choice(struct cli *c, const char *option, const char *const *words)
{
    const char *given = cli_option(c, option);
    char all[128] = "";
    for (int i = 0; words[i]; i++) {
        if (!given || !strcmp(given, words[i]))
            return i;
        size_t n = strlen(all);
        snprintf(all + n, sizeof(all) - n, "%s%s", !i ? "" : words[i + 1] ? ", " : " or ", words[i]);
    }
    cli_wrong(c, "--%s %s: must be %s", option, given, all);
    return -1;
}

int top_show(struct cli *c)
{
    static const char *const groupings[] = {"user", "client", "topic", "client,topic", [BY_BROKER] = "broker",
                                            NULL};
    static const char *const orders[TRAFFIC_ORDERS + 1] = {"bytes", "in", "out", "requests"};
    struct top t = {.c = c, .interval_ms = 2000};
    const char *every = cli_option(c, "interval");
    int by = choice(c, "by", groupings), order = choice(c, "sort", orders);
    if (by < 0 || order < 0 ||
        !cli_number(c, "rounds", 1, INT32_MAX, c->out.form == OUT_TABLE ? INT32_MAX : 1, &t.rounds))
        return CLI_WRONG;
    if (every && (!when_duration(every, &t.interval_ms) || t.interval_ms < 100))
        return cli_wrong(c, "--interval %s: must be a duration of at least 100ms", every);
    if (by == BY_BROKER && (c->args->rest_n || cli_option(c, "sort")))
        return cli_wrong(c, "--by broker takes neither a topic nor --sort");
    if (!cli_connect(c) || !topic_expand(c, 0))
        return CLI_FAILED;
    if (by == BY_BROKER)
        return show_brokers(&t);
    t.query = (struct traffic_query){(enum traffic_by)by, (enum traffic_order)order, c->args->rest,
                                     c->args->rest_n};
    // Each round resets the command's arena, which so far holds the names that patterns matched.
    struct arena lasting = c->arena;
    arena_init(&c->arena, 0);
    int status = cli_option(c, "by") ? show_grouped(&t) : show_overview(&t);
    arena_free(&c->arena);
    c->arena = lasting;
    return status;
}
