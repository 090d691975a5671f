#include "bench/load/merge.h"

#include <errno.h>

#include "bench/load/input.h"
#include "bench/load/partial.h"
#include "engine/base/must.h"
#include "engine/base/text.h"

// These may differ between generators. The start, the cluster and the payloads are compared by what they turned out to be.
static const char OWN_KEYS[] =
    "generator|name|brokers|threads|metrics|pids|create|start|payload.file|payload.delimiter";

// One generator's result, or the sum of several.
struct result {
    struct plan *plan;
    struct run run;
    struct conduct conduct;
};

// A row's histograms so far, as partial.h writes them: that takes a thirtieth of the memory.
struct row_hists {
    struct sbuf latency, e2e;
};

struct merge {
    struct result *sum;
    struct row_hists *hists;
    const char *first, *names[PLAN_GENERATORS_MAX]; // of the files; by generator
    bool hosts_differ, seconds_differ;
    struct cost cost;                  // as one generator saw it
    double cost_seconds;               // for how long
    struct hist latency, e2e, earlier; // scratch
};

struct merge *merge_new(void)
{
    return must_calloc(1, sizeof(struct merge));
}

static void result_free(struct result *r)
{
    if (!r)
        return;
    plan_free(r->plan);
    free(r->conduct.rows);
    free(r);
}

void merge_free(struct merge *m)
{
    for (uint32_t i = 0; m->sum && i < m->sum->conduct.rows_n; i++) {
        sbuf_free(&m->hists[i].latency);
        sbuf_free(&m->hists[i].e2e);
    }
    result_free(m->sum);
    free(m->hists);
    free(m);
}

// ---- one result -----------------------------------------------------------------------------------------------------
struct reading {
    const char *bad; // a member that is missing or invalid
};

static uint64_t read_count(struct reading *r, const struct json *object, const char *name, int64_t max)
{
    int64_t value;
    if (json_int(partial_member(object, name), 0, max, &value))
        return (uint64_t)value;
    r->bad = name;
    return 0;
}

static void read_number(struct reading *r, const struct json *object, const char *name, double *out)
{
    if (!partial_read_number(partial_member(object, name), out))
        r->bad = name;
}

static void read_text(struct reading *r, const struct json *object, const char *name, char *out, size_t cap)
{
    const char *text = partial_text(partial_member(object, name));
    if (text)
        snprintf(out, cap, "%s", text);
    else
        r->bad = name;
}

static bool read_plan(const struct json *j, struct plan *p)
{
    char err[256];
    if (j->type != JSON_OBJECT)
        return false;
    for (uint32_t i = 0; i < j->items_n; i++) {
        const struct json *key = &j->items[i];
        if (key->type != JSON_STRING && key->type != JSON_NUMBER)
            return false;
        if (strcmp(key->name, "require") != 0 && plan_set(p, key->name, key->text, err, sizeof(err)))
            return false;
    }
    return p->generator < p->generators;
}

static void read_target(struct reading *r, const struct json *j, struct cluster *cl)
{
    const struct json *syncs = partial_member(j, "syncs");
    read_text(r, j, "cluster_id", cl->id, sizeof(cl->id));
    read_text(r, j, "product", cl->product, sizeof(cl->product));
    read_text(r, j, "topic_config", cl->settings, sizeof(cl->settings));
    cl->nodes_n = (uint32_t)read_count(r, j, "brokers", UINT32_MAX);
    cl->parts_n = (uint32_t)read_count(r, j, "partitions", UINT32_MAX);
    cl->replicas = (uint32_t)read_count(r, j, "replication", UINT32_MAX);
    cl->syncs.all = syncs->type == JSON_NULL ? SYNC_UNKNOWN : syncs->type == JSON_TRUE ? SYNC_YES : SYNC_NO;
}

// Reads all but the rows. Returns NULL, or a member that is missing or invalid.
static const char *read_result(const struct json *j, struct result *out)
{
    const struct json *share = partial_member(j, "share"), *totals = partial_member(j, "totals");
    const struct json *payloads = json_member(j, "payloads");
    struct conduct *c = &out->conduct;
    struct reading r = {0};
    c->run = &out->run;
    out->run.plan = out->plan = plan_new();
    if (read_count(&r, share, "format", INT32_MAX) != PARTIAL_FORMAT)
        return "format";
    if (!read_plan(partial_member(j, "plan"), out->plan))
        return "plan";
    if (!partial_read_stats(share, &c->total, &c->drained))
        return "share";
    out->run.t_end = (uint64_t)(out->plan->duration_s * 1e9);
    out->run.cluster.topics_n = (uint32_t)out->plan->topics;
    read_target(&r, partial_member(j, "target"), &out->run.cluster);
    read_text(&r, j, "host", c->host, sizeof(c->host));
    read_text(&r, j, "machine", c->machine, sizeof(c->machine));
    read_text(&r, j, "command", c->command, sizeof(c->command));
    read_number(&r, j, "seconds", &c->seconds);
    read_number(&r, j, "generator_cpu_s", &c->cpu_s);
    read_number(&r, j, "generator_busy", &c->busiest.busy);
    c->started_ms = (int64_t)read_count(&r, j, "started_ms", PARTIAL_COUNT_MAX);
    c->unacknowledged = read_count(&r, share, "unacknowledged", 1);
    c->made_all = read_count(&r, totals, "made", PARTIAL_COUNT_MAX);
    c->unsent = read_count(&r, j, "unsent", PARTIAL_COUNT_MAX);
    c->acked_all = read_count(&r, totals, "acked", PARTIAL_COUNT_MAX);
    c->read_all = read_count(&r, totals, "read", PARTIAL_COUNT_MAX);
    c->cost = cost_read_json(json_member(j, "cost"));
    if (payloads) {
        out->run.payloads.n = (uint32_t)read_count(&r, payloads, "count", UINT32_MAX);
        out->run.payloads.bytes = (uint32_t)read_count(&r, payloads, "bytes", UINT32_MAX);
        out->run.payloads.crc = (uint32_t)read_count(&r, payloads, "checksum", UINT32_MAX);
    }
    return r.bad;
}

// ---- adding ---------------------------------------------------------------------------------------------------------
static int check_share(struct merge *m, struct result *r, const char *name, char *err, size_t cap)
{
    struct result *sum = m->sum;
    const char *differs = plan_difference(sum->plan, r->plan, OWN_KEYS);
    if (sum->conduct.started_ms != r->conduct.started_ms)
        differs = "their start";
    if (strcmp(sum->run.cluster.id, r->run.cluster.id) != 0)
        differs = "their cluster id";
    if (sum->run.payloads.n != r->run.payloads.n || sum->run.payloads.crc != r->run.payloads.crc)
        differs = "their payloads";
    if (differs)
        return sl_fail(err, cap, -EINVAL, "%s and %s are not shares of one load: they differ in %s", m->first,
                       name, differs);
    if (m->names[r->plan->generator])
        return sl_fail(err, cap, -EINVAL, "%s and %s are both of generator=%lld: each share counts once",
                       m->names[r->plan->generator], name, (long long)r->plan->generator);
    return 0;
}

// Adds to a list with semicolons, unless the item is in it. A list that is full ends with dots.
static void list_once(char *list, size_t cap, const char *item)
{
    size_t n = strlen(list), len = strlen(item);
    for (const char *at = list; *at && (at = strstr(at, item)); at++)
        if ((at == list || at[-1] == ' ') && (!at[len] || at[len] == ';'))
            return;
    if (!text_ends_with(list, "..."))
        snprintf(list + n, cap - n, "; %s", n + len + sizeof("; ; ...") <= cap ? item : "...");
}

static void add_totals(struct merge *m, const struct conduct *c)
{
    struct conduct *sum = &m->sum->conduct;
    m->hosts_differ |= strcmp(sum->host, c->host) != 0;
    m->seconds_differ |= SL_MIN(sum->seconds, c->seconds) < 0.95 * SL_MAX(sum->seconds, c->seconds);
    list_once(sum->host, sizeof(sum->host), c->host);
    list_once(sum->machine, sizeof(sum->machine), c->machine);
    stats_merge(&sum->total, &c->total);
    stats_merge(&sum->drained, &c->drained);
    sum->seconds = SL_MAX(sum->seconds, c->seconds);
    sum->cpu_s += c->cpu_s;
    sum->busiest.busy = SL_MAX(sum->busiest.busy, c->busiest.busy);
    sum->made_all += c->made_all;
    sum->unsent += c->unsent;
    sum->acked_all += c->acked_all;
    sum->read_all += c->read_all;
    sum->unacknowledged |= c->unacknowledged;
}

// Every generator reads the same brokers, so their costs must not be added. The one that measured for longest counts.
static void choose_cost(struct merge *m, const struct conduct *c)
{
    double seconds = report_work(c).seconds;
    if (c->cost.state < m->cost.state || (c->cost.state == m->cost.state && seconds <= m->cost_seconds))
        return;
    m->cost = c->cost;
    m->cost_seconds = seconds;
}

// Makes both `h` and `kept` the sum of the two.
static bool pool(struct merge *m, struct hist *h, struct sbuf *kept)
{
    if (!partial_read_hist(sbuf_cstr(kept), &m->earlier))
        return false;
    hist_merge(h, &m->earlier);
    sbuf_reset(kept);
    partial_write_hist(h, kept);
    return true;
}

// All generators of a load end their rows at the same times.
static bool add_row(struct merge *m, const struct json *j, uint32_t i)
{
    struct series_row row, *sum = &m->sum->conduct.rows[i];
    if (!partial_read_row(j, &row, &m->latency, &m->e2e) || !pool(m, &m->latency, &m->hists[i].latency) ||
        !pool(m, &m->e2e, &m->hists[i].e2e))
        return false;
    sum->t = SL_MAX(sum->t, row.t);
    sum->seconds = SL_MAX(sum->seconds, row.seconds);
    sum->made += row.made;
    sum->acked += row.acked;
    sum->acked_bytes += row.acked_bytes;
    sum->read += row.read;
    sum->read_bytes += row.read_bytes;
    sum->catchup_bytes += row.catchup_bytes;
    sum->late99 = SL_MAX(sum->late99, row.late99);
    conduct_row_times(sum, &m->latency, &m->e2e);
    return true;
}

static bool add_rows(struct merge *m, const struct json *rows)
{
    struct conduct *sum = &m->sum->conduct;
    if (rows->type != JSON_ARRAY)
        return false;
    if (rows->items_n > sum->rows_n) {
        sum->rows = must_have(realloc(sum->rows, rows->items_n * sizeof(*sum->rows)));
        m->hists = must_have(realloc(m->hists, rows->items_n * sizeof(*m->hists)));
    }
    for (; sum->rows_n < rows->items_n; sum->rows_n++) {
        sum->rows[sum->rows_n] = (struct series_row){0};
        m->hists[sum->rows_n] = (struct row_hists){0};
    }
    for (uint32_t i = 0; i < rows->items_n; i++)
        if (!add_row(m, &rows->items[i], i))
            return false;
    return true;
}

static int invalid(const char *name, const char *member, char *err, size_t cap)
{
    return sl_fail(err, cap, -EINVAL,
                   "%s: is damaged, or of another version of sluice: \"%s\" is missing or invalid", name,
                   member);
}

static int add_result(struct merge *m, const char *name, const struct json *j, char *err, size_t cap)
{
    const struct json *share = json_member(j, "share");
    if (!share)
        return sl_fail(err, cap, -EINVAL,
                       "%s: is not a generator's share of a load: run each with generators=N generator=I "
                       "start=TIME --json FILE",
                       name);
    struct result *r = must_calloc(1, sizeof(*r));
    const char *bad = read_result(j, r);
    int rc = bad ? invalid(name, bad, err, cap) : m->sum ? check_share(m, r, name, err, cap) : 0;
    if (bad || rc) {
        result_free(r);
        return rc;
    }
    int64_t generator = r->plan->generator;
    m->names[generator] = name;
    choose_cost(m, &r->conduct);
    if (m->sum) {
        add_totals(m, &r->conduct);
        result_free(r);
    } else {
        m->sum = r;
        m->first = name;
    }
    m->sum->conduct.generators++;
    checks_merge(&m->sum->conduct, j, generator);
    return add_rows(m, partial_member(share, "rows")) ? 0 : invalid(name, "rows", err, cap);
}

int merge_add(struct merge *m, const char *name, struct sbuf *text, char *err, size_t cap)
{
    char why[256];
    struct arena arena;
    if (!text->len)
        return sl_fail(err, cap, -EINVAL, "%s: is empty; its generator may have failed", name);
    const char *fault = input_decode(text);
    if (fault)
        return sl_fail(err, cap, -EINVAL, "%s: %s", name, fault);
    arena_init(&arena, 0);
    const struct json *j = json_parse(text->data, text->len, &arena, why, sizeof(why));
    int rc = j ? add_result(m, name, j, err, cap)
               : sl_fail(err, cap, -EINVAL, "%s: is not a whole result of --json: %s", name, why);
    arena_free(&arena);
    return rc;
}

// ---- the sum --------------------------------------------------------------------------------------------------------
// No single generator knows this: its consumers read the records of all.
static void count_backlog(struct conduct *c)
{
    const struct plan *p = c->run->plan;
    double readers = p->consumers && p->producers + p->transactors ? (double)p->subscriptions : 0;
    double before = (double)p->backlog * (double)p->subscriptions, backlog = before;
    for (uint32_t i = 0; i < c->rows_n; i++) {
        backlog += c->rows[i].acked * readers - c->rows[i].read;
        c->rows[i].backlog = SL_MAX(backlog, 0.0);
    }
    backlog = before + (double)c->acked_all * readers - (double)c->read_all +
              (double)(c->total.twice + c->drained.twice);
    c->unread = (uint64_t)SL_MIN(SL_MAX(backlog, 0.0), (double)PARTIAL_COUNT_MAX);
}

static void finish_cost(const struct merge *m, struct conduct *c)
{
    struct cost_work work = report_work(c);
    c->cost = m->cost;
    if (c->cost.state == COST_KNOWN && m->cost_seconds < 0.95 * work.seconds)
        cost_set_unknown(&c->cost, "the generator that read the brokers ended before the others");
    cost_divide(&c->cost, work);
}

const struct conduct *merge_finish(struct merge *m, const char *require, char *err, size_t cap)
{
    struct conduct *c = &m->sum->conduct;
    struct plan *p = m->sum->plan;
    if (c->generators < p->generators) {
        size_t n = (size_t)snprintf(err, cap, "only %u of %lld results were given; missing:", c->generators,
                                    (long long)p->generators);
        for (int i = 0; i < p->generators && n < cap; i++)
            if (!m->names[i])
                n += (size_t)snprintf(err + n, cap - n, " generator=%d", i);
        return NULL;
    }
    p->generator = 0;
    SL_ASSERT(!require[0] || plan_set(p, "require", require, err, cap) == 0);
    count_backlog(c);
    finish_cost(m, c);
    conduct_warn(c);
    checks_run(c);
    if (m->seconds_differ && !p->records && c->run->t_end != 0)
        c->warnings[WARN_LOAD] =
            "The generators measured for different times, so the load was not complete throughout.";
    if (m->hosts_differ && c->total.e2e.count && !c->warnings[WARN_E2E])
        c->warnings[WARN_E2E] = "End-to-end times include the differences between the generators' clocks.";
    return c;
}
