// This file prints a survey as JSON. Nothing here waits once it has the survey.
#include "tools/console/console_private.h"

#include <string.h>

#include "engine/base/kerr.h"

enum { TOP = 6, TROUBLED_ROWS = 5000 };

static const char *const TROUBLE_NAMES[TROUBLES] = {[TROUBLE_OFFLINE] = "offline",
                                                    [TROUBLE_BELOW_MIN_ISR] = "below-min-isr",
                                                    [TROUBLE_STALLED] = "stalled",
                                                    [TROUBLE_DOUBTFUL] = "doubtful",
                                                    [TROUBLE_UNDER_REPLICATED] = "under-replicated",
                                                    [TROUBLE_MOVING] = "moving"};

// The rows with the highest scores, in order.
struct top {
    uint32_t n, row[TOP + 1];
    double score[TOP + 1];
};

static void top_offer(struct top *t, uint32_t row, double score)
{
    uint32_t at = t->n;
    for (; at && t->score[at - 1] < score; at--) {
        t->row[at] = t->row[at - 1];
        t->score[at] = t->score[at - 1];
    }
    t->row[at] = row;
    t->score[at] = score;
    t->n += t->n < TOP;
}

// False: it is printed as null, because a lower bound of 0 says nothing.
static bool open_sum(struct sbuf *out, const char *name, struct survey_sum sum)
{
    if (sum.partial && sum.known)
        json_open(out, name, '{');
    else if (sum.partial)
        json_put_raw(out, name, NULL);
    return !sum.partial || sum.known;
}

void put_sum(struct sbuf *out, const char *name, struct survey_sum sum)
{
    if (!open_sum(out, name, sum))
        return;
    put_count(out, sum.partial ? "atLeast" : name, sum.known);
    sbuf_puts(out, sum.partial ? "}" : "");
}

static void put_rate(struct sbuf *out, const struct survey *s, struct survey_sum added)
{
    if (!open_sum(out, "rate", added))
        return;
    put_real(out, added.partial ? "atLeast" : "rate", survey_rate(s, added));
    sbuf_puts(out, added.partial ? "}" : "");
}

static void put_topic(struct sbuf *out, const char *name, const struct survey *s,
                      const struct survey_topic *t)
{
    json_open(out, name, '{');
    put_text(out, "name", t->name);
    json_put_uuid(out, "id", &t->id);
    json_put_bool(out, "internal", t->internal);
    put_count(out, "partitions", t->parts_n);
    put_count(out, "replicas", t->replicas);
    put_count(out, "offline", t->offline);
    put_count(out, "under", t->under);
    put_count(out, "moving", t->moving);
    put_sum(out, "groups", (struct survey_sum){t->groups, s->readers_missing});
    put_sum(out, "records", t->records);
    put_sum(out, "size", t->size);
    put_sum(out, "remote", t->tiered ? t->remote : (struct survey_sum){.partial = true});
    put_count(out, "written", t->written_ms);
    put_rate(out, s, t->added);
    sbuf_putc(out, '}');
}

static void put_offset(struct sbuf *out, const struct survey_offset *o)
{
    json_open(out, NULL, '{');
    put_text(out, "topic", o->topic->name);
    json_put_uuid(out, "topicId", &o->topic->id);
    put_count(out, "partition", o->partition);
    put_count(out, "offset", o->offset);
    put_count(out, "begin", o->topic->parts[o->partition].begin);
    put_count(out, "end", o->topic->parts[o->partition].end);
    put_count(out, "lag", o->lag);
    json_put_bool(out, "beyondEnd", o->beyond_end);
    sbuf_putc(out, '}');
}

// The partitions of a group's topics that its lag leaves out, because it has neither an offset nor an assignment there.
struct uncounted {
    int64_t partitions, unknown; // unknown: those whose offsets are not known
    int64_t records;             // of the others
};

// `first`: of its topic.
static void count_offset(struct uncounted *u, const struct survey_offset *o, bool first)
{
    const struct survey_part *p = &o->topic->parts[o->partition];
    if (first) {
        u->partitions += o->topic->parts_n;
        u->unknown += o->topic->unknown;
        u->records += SL_MIN(o->topic->records.known, INT64_MAX - u->records);
    }
    if (o->idle)
        return;
    u->partitions--;
    if (survey_records(p) < 0)
        u->unknown--;
    else
        u->records -= SL_MIN(survey_records(p), u->records);
}

// `only`: with its lag in that topic, and not at all if it has no offset there.
static void put_group(struct sbuf *out, const char *name, const struct survey_group *g,
                      const struct survey_topic *only)
{
    struct survey_sum lag = {0};
    struct uncounted u = {0};
    int64_t topics = 0;
    bool beyond_end = false, reads = false, has_lag = false;
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        const struct survey_offset *o = &g->offsets[i];
        bool first = !i || o->topic != o[-1].topic;
        topics += first;
        if (only && o->topic != only)
            continue;
        reads = true;
        has_lag |= !o->idle;
        survey_add(&lag, o->idle ? 0 : o->lag);
        count_offset(&u, o, first);
        beyond_end |= o->beyond_end;
    }
    if (only && !reads)
        return;
    json_open(out, name, '{');
    put_text(out, "id", g->id);
    put_text(out, "state", g->state);
    put_text(out, "type", g->type);
    put_count(out, "node", g->node);
    put_count(out, "topics", g->fetched ? topics : -1);
    put_sum(out, "lag", !has_lag ? (struct survey_sum){.partial = true} : only ? lag : g->lag);
    json_put_bool(out, "beyondEnd", beyond_end);
    if (u.records || u.unknown) {
        json_open(out, "uncounted", '{');
        put_count(out, "partitions", u.partitions);
        put_sum(out, "records", (struct survey_sum){u.records, u.unknown > 0});
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, '}');
}

static void put_node(struct sbuf *out, const struct survey_node *n)
{
    json_open(out, NULL, '{');
    put_count(out, "id", n->id);
    put_text(out, "host", n->host);
    put_count(out, "port", n->port);
    put_text(out, "rack", n->rack);
    put_count(out, "leaders", n->leaders);
    put_count(out, "replicas", n->replicas);
    put_count(out, "behind", n->behind);
    put_text(out, "error", n->error ? kp_str_of(n->error) : KP_STR_NULL);
    json_open(out, "dirs", '[');
    for (const struct survey_dir *d = n->dirs; d; d = d->next) {
        json_open(out, NULL, '{');
        put_text(out, "path", d->path);
        put_text(out, "error", d->error ? kp_str_of(kerr_name(d->error)) : KP_STR_NULL);
        put_count(out, "total", d->total);
        put_count(out, "usable", d->usable);
        put_count(out, "size", d->error ? -1 : d->size);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}

// Brokers that have replicas and are not among the living.
static void put_missing(struct sbuf *out, const struct survey *s)
{
    int32_t ids[64];
    uint32_t n = 0;
    json_open(out, "missing", '[');
    for (const struct survey_topic *t = s->topics; t < s->topics + s->topics_n; t++) {
        for (int32_t p = 0; (t->under || t->offline || t->moving) && p < t->parts_n; p++) {
            for (int32_t r = 0; r < t->parts[p].replicas_n && n < SL_ARRAY_LEN(ids); r++) {
                int32_t id = t->parts[p].replicas[r];
                bool met = false;
                for (uint32_t i = 0; i < s->nodes_n + n; i++)
                    met |= id == (i < n ? ids[i] : s->nodes[i - n].id);
                if (!met)
                    put_count(out, NULL, ids[n++] = id);
            }
        }
    }
    sbuf_putc(out, ']');
}

static void put_waiting(struct sbuf *out, const struct survey *s)
{
    if (!s->waiting.count)
        return;
    json_open(out, "waiting", '{');
    put_count(out, "count", s->waiting.count);
    put_text(out, "topic", s->waiting.topic);
    put_count(out, "partition", s->waiting.partition);
    put_count(out, "broker", s->waiting.node);
    sbuf_putc(out, '}');
}

void put_checkup(struct sbuf *out, const struct checkup *k)
{
    sbuf_putc(out, '{');
    json_put_text(out, "verdict", checkup_level_name(k->verdict));
    json_open(out, "findings", '[');
    for (const struct checkup_finding *f = k->findings; f && f->level > CHECKUP_OK; f = f->next) {
        json_open(out, NULL, '{');
        json_put_text(out, "level", checkup_level_name(f->level));
        json_put_text(out, "text", f->text);
        put_count(out, "node", f->node);
        json_put_text(out, "trouble", TROUBLE_NAMES[f->trouble]);
        sbuf_putc(out, '}');
    }
    sbuf_putc(out, ']');
    json_open(out, "nodes", '[');
    for (uint32_t i = 0; i < k->nodes_n; i++) {
        const struct checkup_node *n = &k->nodes[i];
        const char *voter = n->id == k->quorum.leader ? "active controller"
                            : n->joining              ? "joining with a new disk"
                                                      : "voter";
        json_open(out, NULL, '{');
        put_count(out, "id", n->id);
        json_put_bool(out, "broker", n->broker);
        json_put_text(out, "state", checkup_state_name(n->state));
        json_put_text(out, "address", n->address);
        json_put_text(out, "rack", n->rack);
        json_put_text(out, "version", n->version);
        json_put_text(out, "role", n->voter ? voter : n->observer ? "observer" : NULL);
        put_count(out, "end", n->lag < 0 ? -1 : k->quorum.end - n->lag);
        put_count(out, "lag", n->lag);
        put_count(out, "leaders", n->leads);
        put_count(out, "replicas", n->replicas);
        put_count(out, "behind", n->replicas - n->in_sync);
        json_put_bool(out, "demoted", n->demoted);
        json_put_bool(out, "cordoned", n->cordoned);
        put_count(out, "adding", n->adding);
        put_count(out, "removing", n->removing);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}

static void put_ids(struct sbuf *out, const char *name, const int32_t *ids, int32_t n)
{
    json_open(out, name, '[');
    for (int32_t i = 0; i < n; i++)
        put_count(out, NULL, ids[i]);
    sbuf_putc(out, ']');
}

static void put_troubled_row(struct sbuf *out, const struct survey_troubled *p)
{
    json_open(out, NULL, '{');
    put_text(out, "topic", p->topic);
    json_put_bool(out, "internal", p->internal);
    put_count(out, "partition", p->partition);
    put_count(out, "leader", p->leader);
    put_ids(out, "replicas", p->replicas, p->replicas_n);
    put_ids(out, "inSync", p->isr, p->isr_n);
    json_open(out, "troubles", '[');
    for (enum checkup_trouble t = TROUBLE_OFFLINE; t < TROUBLES; t++)
        if (p->troubles >> t & 1)
            json_put_text(out, NULL, TROUBLE_NAMES[t]);
    sbuf_puts(out, "]}");
}

// `wanted` may name a trouble, and a broker that has a replica. Internal topics come last.
static void put_troubled(struct sbuf *out, const struct survey *s, const struct json *wanted)
{
    int64_t broker = x_number(wanted, "broker", 0, INT32_MAX, -1), found = 0;
    uint32_t troubles = UINT32_MAX;
    for (enum checkup_trouble t = TROUBLE_OFFLINE; t < TROUBLES; t++)
        if (kp_str_eq(x_string(wanted, "trouble"), kp_str_of(TROUBLE_NAMES[t])))
            troubles = 1u << t;
    json_open(out, "troubled", '[');
    for (int internal = 0; internal < 2; internal++) {
        for (uint32_t i = 0; i < s->troubled_n; i++) {
            const struct survey_troubled *p = &s->troubled[i];
            bool there = broker < 0;
            for (int32_t r = 0; r < p->replicas_n; r++)
                there |= p->replicas[r] == broker;
            if (there && p->internal == internal && p->troubles & troubles && found++ < TROUBLED_ROWS)
                put_troubled_row(out, p);
        }
    }
    sbuf_putc(out, ']');
    put_count(out, "unlisted", SL_MAX(found - TROUBLED_ROWS, (int64_t)0));
}

static void put_topic_sums(struct sbuf *out, const struct survey *s)
{
    int64_t topics = 0, parts = 0, offline = 0, under = 0, unknown = 0;
    struct top busiest = {0};
    for (uint32_t i = 0; i < s->topics_n; i++) {
        const struct survey_topic *t = &s->topics[i];
        offline += t->offline;
        under += t->under;
        if (t->internal)
            continue;
        topics++;
        parts += t->parts_n;
        unknown += t->unknown;
        top_offer(&busiest, i,
                  t->added.known ? (double)t->added.known
                                 : -1 / ((double)t->records.known + 2)); // quiet ones by their records
    }
    put_count(out, "topics", topics);
    put_count(out, "partitions", parts);
    put_count(out, "offline", offline);
    put_count(out, "under", under);
    put_count(out, "unknown", unknown);
    json_open(out, "busiest", '[');
    for (uint32_t i = 0; i < busiest.n; i++)
        put_topic(out, NULL, s, &s->topics[busiest.row[i]]);
    sbuf_putc(out, ']');
}

void serve_cluster(struct exchange *x)
{
    const struct survey *s = view_survey(x);
    struct sbuf *out = &x->out;
    struct top behind = {0};
    if (!s)
        return;
    put_text(out, "id", s->cluster);
    put_sum(out, "groups", (struct survey_sum){s->groups_n, s->groups_missing});
    json_put_bool(out, "groupsMissing", s->readers_missing);
    put_sum(out, "lag", s->lag);
    put_sum(out, "size", s->size);
    put_rate(out, s, s->added);
    if (json_member(x->in, "troubled"))
        put_troubled(out, s, json_member(x->in, "troubled"));
    put_topic_sums(out, s);
    put_missing(out, s);
    put_waiting(out, s);
    json_put_raw(out, "health", s->health.p);
    view_print_totals(x);
    for (uint32_t i = 0; i < s->groups_n; i++)
        top_offer(&behind, i, (double)s->groups[i].lag.known + (s->groups[i].lag.partial ? 0.5 : 0));
    json_open(out, "behind", '[');
    for (uint32_t i = 0; i < behind.n; i++)
        put_group(out, NULL, &s->groups[behind.row[i]], NULL);
    sbuf_putc(out, ']');
    json_open(out, "brokers", '[');
    for (uint32_t i = 0; i < s->nodes_n; i++)
        put_node(out, &s->nodes[i]);
    sbuf_putc(out, ']');
}

void serve_topics(struct exchange *x)
{
    const struct survey *s = view_survey(x);
    if (!s)
        return;
    json_open(&x->out, "topics", '[');
    for (uint32_t i = 0; i < s->topics_n; i++)
        put_topic(&x->out, NULL, s, &s->topics[i]);
    sbuf_putc(&x->out, ']');
}

static void put_groups(struct sbuf *out, const struct survey *s, const struct survey_topic *only)
{
    json_put_bool(out, "groupsMissing", only ? s->readers_missing : s->groups_missing);
    json_open(out, "groups", '[');
    for (uint32_t i = 0; i < s->groups_n; i++)
        put_group(out, NULL, &s->groups[i], only);
    sbuf_putc(out, ']');
}

void serve_topic(struct exchange *x)
{
    const struct survey *s = view_survey(x);
    const struct survey_topic *t = s ? survey_topic(s, x_string(x->in, "topic")) : NULL;
    if (s && !t)
        x_refuse(x, 404, "The topic does not exist, or you are not authorized to see it.");
    if (!t)
        return;
    put_topic(&x->out, "topic", s, t);
    put_groups(&x->out, s, t);
    json_open(&x->out, "parts", '[');
    for (const struct survey_part *p = t->parts; p < t->parts + t->parts_n; p++) {
        json_open(&x->out, NULL, '{');
        put_count(&x->out, "begin", p->begin);
        put_count(&x->out, "end", p->end);
        put_count(&x->out, "size", p->size);
        put_count(&x->out, "remote", p->remote);
        sbuf_putc(&x->out, '}');
    }
    sbuf_putc(&x->out, ']');
}

void serve_groups(struct exchange *x)
{
    const struct survey *s = view_survey(x);
    if (s)
        put_groups(&x->out, s, NULL);
}

void serve_group(struct exchange *x)
{
    const struct survey *s = view_survey(x);
    const struct survey_group *g = s ? survey_group(s, x_string(x->in, "group")) : NULL;
    if (s && !g && s->groups_missing)
        x_refuse(x, 502, SURVEY_GROUP_AWAY);
    else if (s && !g)
        x_refuse(x, 404, "The group does not exist, or you are not authorized to see it.");
    if (!g)
        return;
    put_group(&x->out, "group", g, NULL);
    view_print_lag(x, g->id);
    json_open(&x->out, "offsets", '[');
    for (uint32_t i = 0; i < g->offsets_n; i++)
        put_offset(&x->out, &g->offsets[i]);
    sbuf_putc(&x->out, ']');
}
