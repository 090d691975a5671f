// This file serves GET /metrics/kafka. engine/base/metrics_kafka.h has the names, and overview.h the data.
#include "net/http_pages.h"

#include <errno.h>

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

// ---- values -----------------------------------------------------------------------------------------------------------
static uint32_t count_parts(const struct overview *o, enum kafka_metric id)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < o->parts_n; i++) {
        const struct overview_part *p = &o->parts[i];
        bool ours = p->leader == o->node_id;
        n += id == KAFKA_PARTITIONS           ? p->here
             : id == KAFKA_LEADERS            ? ours
             : id == KAFKA_UNDER_REPLICATED   ? ours && p->isr < p->replicas
             : id == KAFKA_UNDER_MIN_ISR      ? ours && p->isr < p->min_isr
             : id == KAFKA_AT_MIN_ISR         ? ours && p->isr == p->min_isr
             : id == KAFKA_LATE_TRANSACTIONS  ? ours && p->late
             : id == KAFKA_OFFLINE_PARTITIONS ? p->leader < 0
                                              : 1;
    }
    return n;
}

static double of_broker(const struct page *p)
{
    const struct overview *o = p->o;
    switch (p->id) {
    case KAFKA_BROKERS:
        return o->nodes_n;
    case KAFKA_CONTROLLERS:
        return o->controller_id == o->node_id;
    case KAFKA_TOPICS:
        return o->topics_n;
    case KAFKA_OFFLINE_DIRS:
        return o->offline_dirs;
    case KAFKA_CONNECTIONS:
        return (double)metric_get(p->sum, METRIC_NET_CONNECTIONS);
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
        return p->isr < p->replicas;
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
        sbuf_printf(p->out, "%s{id=\"%d\",", ROWS[p->id].name, p->o->nodes[i].id);
        http_label(p->out, "address", p->o->nodes[i].address);
        sbuf_puts(p->out, "} 1\n");
    }
}

static void dirs(struct page *p)
{
    for (uint32_t i = 0; i < p->o->dirs_n; i++) {
        const struct overview_dir *d = &p->o->dirs[i];
        sbuf_printf(p->out, "%s{", ROWS[p->id].name);
        http_label(p->out, "dir", d->path);
        sbuf_printf(p->out, "} %llu\n", (unsigned long long)(p->id == KAFKA_DIR_FREE ? d->free : d->size));
    }
}

static void topics(struct page *p)
{
    if (ROWS[p->id].scope == KAFKA_OF_TOTAL)
        line(p, NULL, NULL, -1, of_all_topics(p));
    for (uint32_t i = 0; i < p->o->topics_n; i++)
        if (!p->o->topics[i].internal)
            line(p, NULL, p->o->topics[i].name, -1, of_topic(&p->o->topics[i], p->id));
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
        bool others = x->leader >= 0 && x->leader != p->o->node_id;
        if (!t->internal && (x->here || !of_shard) && (of_replica || !others))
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

static void broker(struct page *p)
{
    line(p, NULL, NULL, -1, of_broker(p));
}

int http_kafka_print(const struct overview *o, const struct metrics *sum, uint32_t parts_max,
                     struct sbuf *out, bool (*flush)(void *arg), void *arg)
{
    static void (*const lines[])(struct page *) = {[KAFKA_OF_BROKER] = broker,
                                                   [KAFKA_OF_NODE] = nodes,
                                                   [KAFKA_OF_DIR] = dirs,
                                                   [KAFKA_OF_TOPIC] = topics,
                                                   [KAFKA_OF_TOTAL] = topics,
                                                   [KAFKA_OF_PART] = parts,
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
