// A view holds a principal's client, its last survey, and the history of earlier ones. Surveys take a small
// share of the time however large the cluster is and however many pages are open: the next is due after a
// multiple of what the last one took.
#include "tools/console/console_private.h"

#include <math.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "proto/gen/metadata_response.h"

enum { TIMEOUT_MS = 8000, PAST_GROUPS_MAX = 5000, WATCHED_SHARE = 50, IDLE_SHARE = 300 };
static const uint32_t STEPS[SPANS] = {10, 600};
// NAMEPartial is above 0 in a step in which NAME was only a lower bound, or not known.
static const char *const TOTALS[] = {"rate", "ratePartial", "lag",  "lagPartial",
                                     "size", "sizePartial", "grown"};
static const char *const LAG[] = {"lag", "lagPartial"};

static uint64_t now_of(const struct console_view *v)
{
    return io_now_ns(reactor_io(v->k->r));
}

// ---- the past -----------------------------------------------------------------------------------------------------------
static void put_lag(struct group_past *p, uint64_t at, float lag, bool partial)
{
    for (int i = 0; i < SPANS; i++)
        series_put(&p->lag[i], at / SECOND, (const float[]){lag, partial});
}

static struct group_past *past_find(const struct console_view *v, struct kp_str id)
{
    struct group_past *p;
    HASH_FIND(hh, v->groups, id.p, (size_t)id.n, p);
    return p;
}

static void note_group(struct console_view *v, const struct survey_group *g, uint64_t at)
{
    struct group_past *p = past_find(v, g->id);
    if (!p && HASH_COUNT(v->groups) < PAST_GROUPS_MAX && (p = calloc(1, sizeof(*p) + (size_t)g->id.n))) {
        memcpy(p->id, g->id.p, (size_t)g->id.n);
        for (enum series_span i = 0; i < SPANS; i++)
            series_init(&p->lag[i], i, STEPS[i], SL_ARRAY_LEN(LAG));
        HASH_ADD_KEYPTR(hh, v->groups, p->id, (size_t)g->id.n, p);
    }
    if (!p)
        return;
    p->seen = at;
    put_lag(p, at, g->offsets_n ? (float)g->lag.known : NAN, g->lag.partial);
}

// Not at once: a group is missing for a while when its coordinator moves.
static void forget_groups(struct console_view *v, uint64_t now)
{
    struct group_past *p, *next;
    HASH_ITER(hh, v->groups, p, next)
    {
        if (now - p->seen < 900 * SECOND)
            continue;
        HASH_DEL(v->groups, p);
        for (int i = 0; i < SPANS; i++)
            series_free(&p->lag[i]);
        free(p);
    }
}

static void put_totals(struct console_view *v, uint64_t at, const float *totals)
{
    for (int i = 0; i < SPANS; i++)
        series_put(&v->totals[i], at / SECOND, totals);
}

// The groups that the survey of that time has not seen.
static void note_absent(struct console_view *v, uint64_t at)
{
    for (struct group_past *p = v->groups; p; p = p->hh.next)
        if (p->seen != at)
            put_lag(p, at, NAN, true);
}

static void note(struct console_view *v, const struct survey *s)
{
    bool first = !s->since_ns; // it has no rate, which is no failure
    const float totals[] = {first ? NAN : (float)survey_rate(s, s->added),
                            s->added.partial && !first,
                            (float)s->lag.known,
                            s->lag.partial,
                            (float)s->size.known,
                            s->size.partial,
                            (float)s->grown};
    put_totals(v, s->at, totals);
    for (uint32_t i = 0; i < s->groups_n; i++)
        note_group(v, &s->groups[i], s->at);
    note_absent(v, s->at);
    forget_groups(v, s->at);
}

static void note_failure(struct console_view *v, uint64_t at)
{
    put_totals(v, at, (const float[]){NAN, true, NAN, true, NAN, true, NAN});
    note_absent(v, at);
}

void view_print_totals(struct exchange *x)
{
    json_put_name(&x->out, "past");
    series_print(&x->view->totals[x_span(x)], now_of(x->view) / SECOND, TOTALS, &x->out);
}

void view_print_lag(struct exchange *x, struct kp_str group)
{
    const struct group_past *p = past_find(x->view, group);
    if (!p)
        return;
    json_put_name(&x->out, "past");
    series_print(&p->lag[x_span(x)], now_of(x->view) / SECOND, LAG, &x->out);
}

// ---- surveys ------------------------------------------------------------------------------------------------------------
static void survey_fiber(void *arg)
{
    struct console_view *v = arg;
    struct console *k = v->k;
    uint64_t began = now_of(v);
    struct survey *s = survey_take(v->client, v->prober, v->survey);
    snprintf(v->error, sizeof(v->error), "%s", s ? "" : client_error(v->client));
    v->began = began;
    v->took = 0;
    if (s) {
        survey_free(v->survey);
        v->survey = s;
        note(v, s);
        // Waiting for a broker that is away is no work of the others.
        v->took = SL_MIN(now_of(v) - began, (s->topics_n + s->groups_n) * MS / 20);
    } else if (v->survey) {
        note_failure(v, now_of(v));
    }
    v->surveying = false;
    view_release(v);
    fiber_wait_done(&k->running);
}

static void begin_survey(struct console_view *v)
{
    if (v->surveying || !console_spawn(v->k, survey_fiber, v))
        return;
    v->surveying = true;
    view_hold(v);
}

void view_tick(struct console_view *v)
{
    if (v->login && !v->survey) // its password may be wrong
        return;
    if (now_of(v) - v->began >= SL_MAX((STEPS[SPAN_RECENT] - 1) * SECOND, IDLE_SHARE * v->took))
        begin_survey(v);
}

const struct survey *view_survey(struct exchange *x)
{
    struct console_view *v = x->view;
    uint64_t now = now_of(v), was = v->began, changed = v->changed;
    bool must = !v->survey || was < changed; // people want to see what they have just done
    bool due = must || now - was >= SL_MAX(SECOND, WATCHED_SHARE * v->took);
    uint64_t until = now + (must ? TIMEOUT_MS : 60) * MS;
    while (due && (v->began == was || v->began < changed) && now_of(v) < until && !v->k->stopping) {
        begin_survey(v);
        fiber_sleep(2 * MS);
    }
    if (v->survey && !*v->error)
        return v->survey;
    x_refuse(x, 502, "The cluster does not respond. %s", v->error);
    return NULL;
}

// ---- life ---------------------------------------------------------------------------------------------------------------
struct console_view *view_open(struct console *k, struct link_security *login, char *err, size_t cap)
{
    struct client_config cfg = {.brokers = k->cfg.brokers,
                                .id = "sluice-console",
                                .timeout_ms = TIMEOUT_MS,
                                .resolve = client_resolve,
                                .security = login ? login : k->cfg.security,
                                .home = k->cfg.home};
    struct client *c = client_create(k->r, &cfg, err, cap);
    if (!c) {
        link_security_free(login);
        return NULL;
    }
    struct console_view *v = malloc(sizeof(*v));
    SL_ASSERT(v);
    struct client *to_controller = must_have(client_create(k->r, &cfg, err, cap));
    cfg.timeout_ms = 0; // the same patience as `sluice status`, for the same verdict
    *v = (struct console_view){.k = k,
                               .client = c,
                               .to_controller = to_controller,
                               .prober = prober_create(c, &cfg),
                               .login = login,
                               .refs = 1};
    for (enum series_span i = 0; i < SPANS; i++)
        series_init(&v->totals[i], i, STEPS[i], SL_ARRAY_LEN(TOTALS));
    list_push_back(&k->views, &v->node);
    return v;
}

// The addresses that the console was started with may all be down by the time of the first such request.
struct client *view_controller_client(struct console_view *v)
{
    uint32_t n = client_nodes_n(v->client);
    struct kp_metadata_response known = {.controller_id = client_controller(v->client),
                                         .brokers = must_calloc(n + 1, sizeof(*known.brokers))};
    for (uint32_t i = 0; i < n; i++) {
        const struct client_address *a = client_node(v->client, i);
        if (a->id >= 0)
            known.brokers[known.brokers_n++] = (struct kp_metadata_response_metadata_response_broker){
                .node_id = a->id, .host = kp_str_of(a->host), .port = a->port};
    }
    if (known.brokers_n)
        client_nodes_take(v->to_controller, &known);
    free(known.brokers);
    return v->to_controller;
}

struct console_view *view_hold(struct console_view *v)
{
    v->refs++;
    return v;
}

static void destroy_fiber(void *arg)
{
    struct console_view *v = arg;
    client_destroy(v->client);
    client_destroy(v->to_controller);
    prober_destroy(v->prober);
    link_security_free(v->login);
    survey_free(v->survey);
    sbuf_free(&v->mirrors);
    forget_groups(v, UINT64_MAX);
    for (int i = 0; i < SPANS; i++)
        series_free(&v->totals[i]);
    fiber_wait_done(&v->k->running);
    free(v);
}

void view_release(struct console_view *v)
{
    if (!v || --v->refs)
        return;
    list_remove(&v->node);
    SL_ASSERT(console_spawn(v->k, destroy_fiber, v));
}
