// This file serves GET /metrics/kafka. engine/base/metrics_kafka.h has the names, and overview.h the data.
#include "net/monitoring/http_pages.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/metrics_kafka.h"
#include "engine/base/utf8.h"

static const struct {
    const char *name, *kind, *prose;
    enum kafka_scope scope;
} ROWS[KAFKA_METRICS_N] = {
#define GAUGE_                             "gauge"
#define COUNTER_                           "counter"
#define ROW_(id, name, scope, kind, prose) {name, kind##_, prose, KAFKA_OF_##scope},
    KAFKA_METRICS(ROW_)
#undef ROW_
};

struct page {
    const struct overview *o;
    const struct metrics *sum; // of all reactors
    struct sbuf *out;
    enum kafka_metric id;
    bool parts;               // what there is a value of for each partition is printed
    bool stopped;             // nobody reads the rest
    bool (*flush)(void *arg); // between lines
    void *arg;
};

// ---- labels -----------------------------------------------------------------------------------------------------------
// The bytes of a well-formed character at p, or 0. Prometheus takes no page with another one.
static size_t character(const char *p)
{
    static const uint32_t least[] = {0, 0, 0x80, 0x800, 0x10000};
    uint32_t c;
    size_t n = sl_utf8_next((const uint8_t *)p, strnlen(p, 4), &c);
    for (size_t i = 1; i < n; i++)
        if (((uint8_t)p[i] & 0xc0) != 0x80)
            return 0;
    if (n == 1)
        return c < 0x80;
    return c < least[n] || c > 0x10ffff || (c >= 0xd800 && c <= 0xdfff) ? 0 : n;
}

// How many bytes at the beginning are ASCII that needs no escape.
static size_t plain_prefix(const char *text)
{
    const uint8_t *p = (const uint8_t *)text;
    while (*p >= ' ' && *p < 0x80 && *p != '"' && *p != '\\')
        p++;
    return (size_t)(p - (const uint8_t *)text);
}

void http_label(struct sbuf *out, const char *name, const char *text)
{
    sbuf_puts(out, name);
    sbuf_puts(out, "=\"");
    while (*text) {
        size_t plain = plain_prefix(text), n = plain ? plain : character(text);
        if (*text == '"' || *text == '\\')
            sbuf_printf(out, "\\%c", *text);
        else if (*text == '\n')
            sbuf_puts(out, "\\n");
        else if (n)
            sbuf_append(out, text, n);
        else
            sbuf_puts(out, "\xef\xbf\xbd"); // U+FFFD
        text += n ? n : 1;
    }
    sbuf_putc(out, '"');
}

// As %.16g, which is slow for the whole numbers that most values are.
static void put_number(struct sbuf *out, double value)
{
    char digits[16];
    size_t at = sizeof(digits);
    if (!(value >= 0 && value < 1e15) || value != (double)(uint64_t)value) {
        sbuf_printf(out, "%.16g", value);
        return;
    }
    for (uint64_t n = (uint64_t)value; n || at == sizeof(digits); n /= 10)
        digits[--at] = (char)('0' + n % 10);
    sbuf_append(out, digits + at, sizeof(digits) - at);
}

// One line: the labels that are not NULL, then the value.
static void line(struct page *p, const char *group, const char *topic, int32_t partition, double value)
{
    if (p->stopped)
        return;
    sbuf_puts(p->out, ROWS[p->id].name);
    if (group || topic)
        sbuf_putc(p->out, '{');
    if (group)
        http_label(p->out, "consumergroup", group);
    if (topic) {
        sbuf_puts(p->out, group ? "," : "");
        http_label(p->out, "topic", topic);
    }
    if (partition >= 0) {
        sbuf_puts(p->out, ",partition=\"");
        put_number(p->out, partition);
        sbuf_putc(p->out, '"');
    }
    sbuf_puts(p->out, group || topic ? "} " : " ");
    put_number(p->out, value);
    sbuf_putc(p->out, '\n');
    p->stopped = !p->flush(p->arg);
}

static void labelled_line(struct page *p, const char *label, const char *text, double value)
{
    sbuf_printf(p->out, "%s{", ROWS[p->id].name);
    http_label(p->out, label, text);
    sbuf_puts(p->out, "} ");
    put_number(p->out, value);
    sbuf_putc(p->out, '\n');
}

// ---- values -----------------------------------------------------------------------------------------------------------
static bool is_active_controller(const struct overview *o)
{
    return o->controller_id == o->node_id;
}

// What has no leader is the active controller's to report.
static bool reports_for(const struct overview *o, int32_t leader)
{
    return leader < 0 ? is_active_controller(o) : leader == o->node_id;
}

static bool is_under_replicated(const struct overview_part *p)
{
    return p->isr + p->adding < p->replicas;
}

static uint32_t count_parts(const struct overview *o, enum kafka_metric id)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < o->parts_n; i++) {
        const struct overview_part *p = &o->parts[i];
        bool ours = p->leader == o->node_id;
        n += id == KAFKA_PARTITIONS           ? p->here
             : id == KAFKA_LEADERS            ? ours
             : id == KAFKA_UNDER_REPLICATED   ? ours && is_under_replicated(p)
             : id == KAFKA_REASSIGNING        ? ours && p->reassigning
             : id == KAFKA_NOT_PREFERRED      ? !p->preferred
             : id == KAFKA_UNDER_MIN_ISR      ? ours && p->isr < p->min_isr
             : id == KAFKA_AT_MIN_ISR         ? ours && p->isr == p->min_isr
             : id == KAFKA_LATE_TRANSACTIONS  ? ours && p->late
             : id == KAFKA_OFFLINE_PARTITIONS ? p->leader < 0 && is_active_controller(o)
                                              : 1;
    }
    return n;
}

static double of_node(const struct page *p)
{
    const struct overview *o = p->o;
    switch (p->id) {
    case KAFKA_BROKERS:
    case KAFKA_ACTIVE_BROKERS:
        return o->nodes_n;
    case KAFKA_FENCED_BROKERS:
        return o->fenced_brokers;
    case KAFKA_CONTROLLERS:
        return is_active_controller(o);
    case KAFKA_TOPICS:
        return o->topics_n;
    case KAFKA_OFFLINE_DIRS:
        return o->offline_dirs;
    case KAFKA_DISK_READ:
        return (double)o->usage.disk_read_bytes;
    case KAFKA_DISK_WRITTEN:
        return (double)o->usage.disk_written_bytes;
    case KAFKA_NETWORK_IDLE:
        return o->network_idle;
    case KAFKA_STORAGE_IDLE:
        return o->storage_idle;
    case KAFKA_UNCLEAN_ELECTIONS:
        return (double)metric_get(p->sum, METRIC_UNCLEAN_ELECTIONS);
    case KAFKA_ISR_SHRINKS:
        return (double)metric_get(p->sum, METRIC_ISR_SHRINKS);
    case KAFKA_ISR_EXPANDS:
        return (double)metric_get(p->sum, METRIC_ISR_EXPANDS);
    case KAFKA_ISR_REFUSED:
        return (double)metric_get(p->sum, METRIC_ISR_REFUSED);
    case KAFKA_REPLICATED_IN:
        return (double)metric_get(p->sum, METRIC_REPLICATION_IN_BYTES);
    case KAFKA_REPLICATED_OUT:
        return (double)metric_get(p->sum, METRIC_REPLICATION_OUT_BYTES);
    case KAFKA_MAX_LAG:
        return (double)o->max_lag;
    default:
        return count_parts(o, p->id);
    }
}

static double of_quorum(const struct raft_stats *s, enum kafka_metric id)
{
    switch (id) {
    case KAFKA_RAFT_LEADER:
        return s->leader_id;
    case KAFKA_RAFT_VOTE:
        return s->voted_id;
    case KAFKA_RAFT_EPOCH:
        return s->epoch;
    case KAFKA_RAFT_VOTERS:
        return s->voters;
    case KAFKA_RAFT_COMMITTED:
        return (double)s->high_watermark;
    case KAFKA_RAFT_END:
        return (double)s->end;
    case KAFKA_RAFT_APPLIED:
        return (double)(s->read_end - 1);
    case KAFKA_RAFT_APPEND_RATE:
        return s->append_rate;
    case KAFKA_RAFT_FETCH_RATE:
        return s->fetch_rate;
    case KAFKA_RAFT_COMMIT_MS:
        return s->commit_ms;
    case KAFKA_RAFT_REQUESTS:
        return (double)s->traffic.requests;
    case KAFKA_RAFT_RESPONSES:
        return (double)s->traffic.responses;
    case KAFKA_RAFT_OUT_BYTES:
        return (double)s->traffic.bytes_out;
    default:
        return (double)s->traffic.bytes_in;
    }
}

// Over all topics, those that are gone too: what has been counted never falls.
static double of_all_topics(const struct page *p)
{
    return (double)metric_get(p->sum, p->id == KAFKA_IN_BYTES    ? METRIC_APPEND_BYTES
                                      : p->id == KAFKA_OUT_BYTES ? METRIC_FETCH_BYTES
                                                                 : METRIC_APPEND_RECORDS);
}

static double of_topic(const struct overview_topic *t, enum kafka_metric id)
{
    switch (id) {
    case KAFKA_IN_BYTES:
        return (double)t->use.bytes_in;
    case KAFKA_OUT_BYTES:
        return (double)t->use.bytes_out;
    case KAFKA_IN_RECORDS:
        return (double)t->use.records_in;
    case KAFKA_PRODUCES:
        return (double)t->use.appends;
    case KAFKA_FETCHES:
        return (double)t->use.fetches;
    case KAFKA_PRODUCES_FAILED:
        return (double)t->use.appends_failed;
    case KAFKA_REJECTED_BYTES:
        return (double)t->use.bytes_rejected;
    case KAFKA_FETCHES_FAILED:
        return (double)t->use.fetches_failed;
    default:
        return t->n;
    }
}

static double of_part(const struct overview_part *p, enum kafka_metric id)
{
    switch (id) {
    case KAFKA_PART_END:
        return (double)p->high_watermark;
    case KAFKA_PART_BEGIN:
        return (double)p->log_start;
    case KAFKA_PART_DURABLE:
        return (double)p->durable_end;
    case KAFKA_PART_AT_RISK:
        return (double)p->at_risk;
    case KAFKA_PART_STABLE_LAG:
        return (double)(p->high_watermark - p->last_stable);
    case KAFKA_PART_LEADER:
        return p->leader;
    case KAFKA_PART_PREFERRED:
        return p->preferred;
    case KAFKA_PART_REPLICAS:
        return p->replicas;
    case KAFKA_PART_ISR:
        return p->isr;
    case KAFKA_PART_UNDER:
        return is_under_replicated(p);
    case KAFKA_PART_FACTOR:
        return p->replicas - p->adding;
    case KAFKA_PART_UNDER_MIN_ISR:
        return p->isr < p->min_isr;
    case KAFKA_PART_AT_MIN_ISR:
        return p->isr == p->min_isr;
    default:
        return (double)p->size;
    }
}

static double of_offset(const struct overview *o, const struct overview_offset *f, enum kafka_metric id)
{
    if (id == KAFKA_GROUP_LAG_S)
        return f->since_ms < 0 ? 0 : (double)SL_MAX(o->now_ms - f->since_ms, (int64_t)0) / 1000;
    return (double)(id == KAFKA_GROUP_LAG || id == KAFKA_GROUP_LAG_SUM ? f->lag
                                                                       : SL_MAX(f->offset, (int64_t)0));
}

// ---- lines of one metric ------------------------------------------------------------------------------------------------
static void nodes(struct page *p)
{
    for (uint32_t i = 0; i < p->o->nodes_n; i++) {
        if (p->o->nodes[i].id != p->o->node_id)
            continue;
        sbuf_printf(p->out, "%s{id=\"%d\",", ROWS[p->id].name, p->o->nodes[i].id);
        http_label(p->out, "address", p->o->nodes[i].address);
        sbuf_puts(p->out, "} 1\n");
    }
}

static void dirs(struct page *p)
{
    for (uint32_t i = 0; i < p->o->dirs_n; i++) {
        const struct overview_dir *d = &p->o->dirs[i];
        labelled_line(p, "dir", d->path, (double)(p->id == KAFKA_DIR_FREE ? d->free : d->size));
    }
}

static void listeners(struct page *p)
{
    for (uint32_t i = 0; i < p->o->listeners_n; i++)
        labelled_line(p, "listener", p->o->listeners[i].name, p->o->listeners[i].connections);
}

static void requests(struct page *p)
{
    for (int key = 0; key < METRIC_API_KEYS; key++) {
        const struct kp_api *api = kp_api_find((int16_t)key);
        if (api && p->sum->requests[key])
            labelled_line(p, "request", api->name, (double)p->sum->requests[key]);
    }
}

static void quorum(struct page *p)
{
    const struct raft_stats *s = &p->o->quorum;
    if (s->state && p->id == KAFKA_RAFT_STATE)
        labelled_line(p, "current_state", s->state, 1);
    else if (s->state)
        line(p, NULL, NULL, -1, of_quorum(s, p->id));
}

static void voters(struct page *p)
{
    for (uint32_t i = 0; i < p->o->quorum.lags_n; i++) {
        const struct raft_voter_lag *v = &p->o->quorum.lags[i];
        char id[16];
        snprintf(id, sizeof(id), "%d", v->id);
        labelled_line(p, "voter", id, p->id == KAFKA_VOTER_LAG ? (double)v->records : (double)v->ns / 1e9);
    }
}

static void slow_followers(struct page *p)
{
    for (uint32_t i = 0; i < p->o->slow.n; i++) {
        const struct slow_broker *b = &p->o->slow.v[i];
        sbuf_printf(p->out, "%s{follower=\"%d\"", ROWS[p->id].name, b->id);
        if (p->id == KAFKA_SLOW_SECONDS)
            sbuf_printf(p->out, ",cause=\"%s\"} %.3f\n", slow_broker_cause_name(b->cause),
                        (double)b->age_ms / 1000);
        else
            sbuf_printf(p->out, "} %lld\n", (long long)(p->id == KAFKA_SLOW_LAG ? b->behind : b->partitions));
    }
}

static void topics(struct page *p)
{
    const struct overview *o = p->o;
    if (ROWS[p->id].scope == KAFKA_OF_TOTAL && o->is_broker)
        line(p, NULL, NULL, -1, of_all_topics(p));
    for (uint32_t i = 0; i < o->topics_n; i++) {
        const struct overview_topic *t = &o->topics[i];
        bool ours = p->id == KAFKA_TOPIC_PARTITIONS ? t->n && reports_for(o, o->parts[t->first].leader)
                                                    : o->is_broker;
        if (ours && !t->internal)
            line(p, NULL, t->name, -1, of_topic(t, p->id));
    }
}

static void led_parts(struct page *p)
{
    for (uint32_t i = 0; i < p->o->parts_n && p->parts; i++) {
        const struct overview_part *x = &p->o->parts[i];
        if (x->leader == p->o->node_id)
            line(p, NULL, p->o->topics[x->topic].name, x->index, of_part(x, p->id));
    }
}

static void parts(struct page *p)
{
    // Dashboards add up what all brokers say: the rest is its leader's to tell.
    bool of_replica = p->id == KAFKA_PART_SIZE || p->id == KAFKA_PART_DURABLE || p->id == KAFKA_PART_AT_RISK;
    // Only a shard knows ends and sizes: nothing is said of what is offline.
    bool of_shard =
        of_replica || p->id == KAFKA_PART_END || p->id == KAFKA_PART_BEGIN || p->id == KAFKA_PART_STABLE_LAG;
    for (uint32_t i = 0; i < p->o->parts_n && p->parts; i++) {
        const struct overview_part *x = &p->o->parts[i];
        const struct overview_topic *t = &p->o->topics[x->topic];
        if (!t->internal && (x->here || !of_shard) && (of_replica || reports_for(p->o, x->leader)))
            line(p, NULL, t->name, x->index, of_part(x, p->id));
    }
}

static void groups(struct page *p)
{
    for (uint32_t i = 0; i < p->o->groups_n; i++)
        line(p, p->o->groups[i].id, NULL, -1, p->o->groups[i].members);
}

// Offsets of one topic follow each other.
static void group_topics(struct page *p)
{
    const struct overview *o = p->o;
    for (uint32_t i = 0; i < o->groups_n; i++) {
        const struct overview_group *g = &o->groups[i];
        for (uint32_t k = 0; k < g->n;) {
            uint32_t topic = o->parts[g->offsets[k].part].topic;
            double sum = 0;
            for (; k < g->n && o->parts[g->offsets[k].part].topic == topic; k++)
                sum += of_offset(o, &g->offsets[k], p->id);
            line(p, g->id, o->topics[topic].name, -1, sum);
        }
    }
}

// In place of a line for each partition: the greatest value of each topic. Only partitions that are here have one.
static void group_maxima(struct page *p)
{
    const struct overview *o = p->o;
    for (uint32_t i = 0; i < o->groups_n; i++) {
        const struct overview_group *g = &o->groups[i];
        for (uint32_t k = 0; k < g->n;) {
            uint32_t topic = o->parts[g->offsets[k].part].topic;
            double most = -1;
            for (; k < g->n && o->parts[g->offsets[k].part].topic == topic; k++)
                if (overview_has_time(o, &g->offsets[k]))
                    most = SL_MAX(most, of_offset(o, &g->offsets[k], p->id));
            if (most >= 0)
                line(p, g->id, o->topics[topic].name, -1, most);
        }
    }
}

static void group_parts(struct page *p)
{
    const struct overview *o = p->o;
    bool each = p->parts && !o->offsets_summed;
    if (!each && p->id == KAFKA_GROUP_LAG_S)
        group_maxima(p);
    for (uint32_t i = 0; i < o->groups_n && each; i++) {
        const struct overview_group *g = &o->groups[i];
        for (uint32_t k = 0; k < g->n; k++) {
            const struct overview_part *x = &o->parts[g->offsets[k].part];
            if (p->id == KAFKA_GROUP_LAG_S
                    ? overview_has_time(o, &g->offsets[k])
                    : x->end_known && (p->id == KAFKA_GROUP_LAG || g->offsets[k].offset >= 0))
                line(p, g->id, o->topics[x->topic].name, x->index, of_offset(o, &g->offsets[k], p->id));
        }
    }
}

static void unlabelled(struct page *p)
{
    enum kafka_scope scope = ROWS[p->id].scope;
    if (scope == KAFKA_OF_PROCESS ||
        (scope == KAFKA_OF_BROKER ? p->o->is_broker : is_active_controller(p->o)))
        line(p, NULL, NULL, -1, of_node(p));
}

int http_kafka_print(const struct overview *o, const struct metrics *sum, uint32_t parts_max,
                     struct sbuf *out, bool (*flush)(void *arg), void *arg)
{
    static void (*const lines[])(struct page *) = {[KAFKA_OF_PROCESS] = unlabelled,
                                                   [KAFKA_OF_BROKER] = unlabelled,
                                                   [KAFKA_OF_CLUSTER] = unlabelled,
                                                   [KAFKA_OF_QUORUM] = quorum,
                                                   [KAFKA_OF_QUORUM_STATE] = quorum,
                                                   [KAFKA_OF_VOTER] = voters,
                                                   [KAFKA_OF_FOLLOWER] = slow_followers,
                                                   [KAFKA_OF_FOLLOWER_CAUSE] = slow_followers,
                                                   [KAFKA_OF_LISTENER] = listeners,
                                                   [KAFKA_OF_REQUEST] = requests,
                                                   [KAFKA_OF_NODE] = nodes,
                                                   [KAFKA_OF_DIR] = dirs,
                                                   [KAFKA_OF_TOPIC] = topics,
                                                   [KAFKA_OF_TOTAL] = topics,
                                                   [KAFKA_OF_PART] = parts,
                                                   [KAFKA_OF_LED_PART] = led_parts,
                                                   [KAFKA_OF_GROUP] = groups,
                                                   [KAFKA_OF_GROUP_TOPIC] = group_topics,
                                                   [KAFKA_OF_GROUP_PART] = group_parts};
    struct page p = {
        .o = o, .sum = sum, .out = out, .parts = o->parts_n <= parts_max, .flush = flush, .arg = arg};
    for (p.id = 0; p.id < KAFKA_METRICS_N && !p.stopped; p.id++) {
        sbuf_printf(out, "# HELP %s %s.\n# TYPE %s %s\n", ROWS[p.id].name, ROWS[p.id].prose, ROWS[p.id].name,
                    ROWS[p.id].kind);
        lines[ROWS[p.id].scope](&p);
    }
    return out->failed ? -ENOMEM : 0;
}
