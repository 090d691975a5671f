// This file prints a survey as JSON. Nothing here waits once it has the survey.
#include "tools/console/console_private.h"

#include <string.h>

#include "engine/base/kerr.h"
#include "engine/base/lag.h"

enum { TOP = 6 };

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

static void put_topic(struct sbuf *out, const char *name, const struct survey_topic *t)
{
    json_open(out, name, '{');
    put_text(out, "name", t->name);
    json_put_bool(out, "internal", t->internal);
    put_count(out, "partitions", t->parts_n);
    put_count(out, "replicas", t->replicas);
    put_count(out, "offline", t->offline);
    put_count(out, "under", t->under);
    put_count(out, "moving", t->moving);
    put_count(out, "groups", t->groups);
    put_count(out, "records", t->records);
    put_count(out, "size", t->size);
    put_count(out, "remote", t->remote);
    put_count(out, "written", t->written_ms);
    put_real(out, "rate", t->rate);
    sbuf_putc(out, '}');
}

static bool is_beyond_end(const struct survey_offset *o)
{
    return consumer_is_beyond_end(o->offset, o->topic->parts[o->partition].end);
}

static void put_offset(struct sbuf *out, const char *name, const struct survey_offset *o)
{
    json_open(out, name, '{');
    put_text(out, "topic", o->topic->name);
    put_count(out, "partition", o->partition);
    put_count(out, "offset", o->offset);
    put_count(out, "end", o->topic->parts[o->partition].end);
    put_count(out, "lag", survey_lag(o));
    json_put_bool(out, "beyondEnd", is_beyond_end(o));
    sbuf_putc(out, '}');
}

// `only`: with its lag in that topic, and not at all if it has no offset there.
static void put_group(struct sbuf *out, const char *name, const struct survey_group *g,
                      const struct survey_topic *only)
{
    const struct survey_offset *worst = NULL;
    int64_t lag = 0, topics = 0;
    bool beyond_end = false;
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        const struct survey_offset *o = &g->offsets[i];
        topics += !i || o->topic != o[-1].topic;
        if (only && o->topic != only)
            continue;
        lag = consumer_lag_add(lag, survey_lag(o));
        beyond_end |= is_beyond_end(o);
        // Its lag in time is shown, which needs an offset.
        if (!worst || worst->offset < 0 || (o->offset >= 0 && survey_lag(o) > survey_lag(worst)))
            worst = o;
    }
    if (only && !worst)
        return;
    json_open(out, name, '{');
    put_text(out, "id", g->id);
    put_text(out, "state", g->state);
    put_text(out, "type", g->type);
    put_count(out, "node", g->node);
    put_count(out, "topics", topics);
    put_count(out, "lag", worst ? lag : -1);
    json_put_bool(out, "beyondEnd", beyond_end);
    if (worst)
        put_offset(out, "worst", worst);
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
        put_count(out, "size", d->size);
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

static void put_topic_sums(struct sbuf *out, const struct survey *s)
{
    int64_t topics = 0, parts = 0, offline = 0, under = 0;
    struct top busiest = {0};
    for (uint32_t i = 0; i < s->topics_n; i++) {
        const struct survey_topic *t = &s->topics[i];
        offline += t->offline;
        under += t->under;
        if (t->internal)
            continue;
        topics++;
        parts += t->parts_n;
        top_offer(&busiest, i,
                  t->rate > 0 ? t->rate : -1 / ((double)t->records + 2)); // quiet ones by their records
    }
    put_count(out, "topics", topics);
    put_count(out, "partitions", parts);
    put_count(out, "offline", offline);
    put_count(out, "under", under);
    json_open(out, "busiest", '[');
    for (uint32_t i = 0; i < busiest.n; i++)
        put_topic(out, NULL, &s->topics[busiest.row[i]]);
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
    put_count(out, "groups", s->groups_n);
    put_count(out, "lag", s->lag);
    put_count(out, "size", s->size);
    put_real(out, "rate", s->rate);
    put_topic_sums(out, s);
    put_missing(out, s);
    put_waiting(out, s);
    json_put_raw(out, "health", s->health.p);
    view_print_totals(x);
    for (uint32_t i = 0; i < s->groups_n; i++)
        top_offer(&behind, i, (double)s->groups[i].lag);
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
        put_topic(&x->out, NULL, &s->topics[i]);
    sbuf_putc(&x->out, ']');
}

static void put_groups(struct sbuf *out, const struct survey *s, const struct survey_topic *only)
{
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
    put_topic(&x->out, "topic", t);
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
    if (s && !g)
        x_refuse(x, 404, "The group does not exist, or you are not authorized to see it.");
    if (!g)
        return;
    put_group(&x->out, "group", g, NULL);
    view_print_lag(x, g->id);
    json_open(&x->out, "offsets", '[');
    for (uint32_t i = 0; i < g->offsets_n; i++)
        put_offset(&x->out, NULL, &g->offsets[i]);
    sbuf_putc(&x->out, ']');
}
