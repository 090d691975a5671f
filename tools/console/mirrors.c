// This file serves the status of mirrors. Reading it means reading the whole state topic, so a view keeps the response for a while.
#include "tools/console/console_private.h"

#include "tools/mirror/status.h"

enum { FRESH_SHARE = 20 }; // the response is kept for this multiple of the time that it took
enum { LATE_MS = 3000 };   // a report that is later than this is overdue

// `silence_ms`: since the last report if the next is overdue, else 0. A copier counts as stopped only much later.
static void put_topic(struct sbuf *out, const struct mirror_status *s, const struct mirror_topic_status *t,
                      int64_t silence_ms)
{
    const char *state = mirror_topic_state(t);
    bool has_lag = mirror_topic_has_lag(t), stopped = t->problem == MIRROR_NOT_RUNNING;
    bool silent = silence_ms && !stopped && !t->promoted;
    json_open(out, NULL, '{');
    json_put_text(out, "name", t->name);
    json_put_text(out, "state", silent && t->problem < MIRROR_NOT_RUNNING ? "unknown" : state);
    // The source's end is current only while the partition is being fetched.
    put_sum(out, "lag",
            !has_lag || silent || stopped
                ? (struct survey_sum){.partial = true}
                : (struct survey_sum){t->lag, !s->source_up || strcmp(state, "copying") != 0});
    put_count(out, "lagMs",
              !has_lag ? -1
              : silent ? SL_MIN(t->lag_ms, INT64_MAX - silence_ms) + silence_ms
                       : t->lag_ms);
    put_text(out, "problem", t->problem ? kp_str_of(mirror_problem_name(t->problem)) : KP_STR_NULL);
    json_put_text(out, "message", t->message);
    sbuf_putc(out, '}');
}

static void put_mirror(struct sbuf *out, const struct mirror_status *s, int64_t now_ms)
{
    int64_t age_ms = now_ms - s->reported_ms,
            silence_ms = age_ms > (int64_t)s->interval_ms + LATE_MS ? age_ms : 0;
    json_open(out, NULL, '{');
    json_put_text(out, "name", s->name);
    json_put_text(out, "source", s->source);
    json_put_bool(out, "running", s->running);
    put_count(out, "silence", silence_ms);
    json_put_bool(out, "sourceUp", s->source_up);
    put_count(out, "groupsSaved", s->groups_ms ? s->groups_ms : -1);
    json_put_text(out, "error", s->error);
    json_open(out, "topics", '[');
    for (uint32_t i = 0; i < s->topics_n; i++)
        put_topic(out, s, &s->topics[i], silence_ms);
    sbuf_puts(out, "]}");
}

static void read_mirrors(struct console_view *v)
{
    struct mirror_status *all = NULL;
    struct arena a;
    uint32_t n = 0;
    uint64_t began = io_now_ns(reactor_io(v->k->r));
    int64_t now_ms =
        reactor_wall_ms(v->k->r); // before the reading, so that its time does not make a report overdue
    arena_init(&a, 0);
    int rc = mirror_status_read(v->client, &a, &all, &n);
    sbuf_reset(&v->mirrors);
    json_open(&v->mirrors, "mirrors", '[');
    for (uint32_t i = 0; i < n && !rc; i++)
        put_mirror(&v->mirrors, &all[i], now_ms);
    sbuf_putc(&v->mirrors, ']');
    if (rc)
        json_put_text(&v->mirrors, "error", client_error(v->client));
    arena_free(&a);
    uint64_t now = io_now_ns(reactor_io(v->k->r));
    v->mirrors_due = now + SL_MIN(SL_MAX(SECOND, FRESH_SHARE * (now - began)), 30 * SECOND);
}

void serve_mirrors(struct exchange *x)
{
    const struct survey *s = view_survey(x);
    struct console_view *v = x->view;
    if (!s)
        return;
    // Most clusters have no mirror. Asking for the topic anyway would log a denial for every user without rights on it.
    if (!survey_topic(s, KP_STR_LIT(MIRROR_STATE_TOPIC))) {
        sbuf_puts(&x->out, "\"mirrors\":[]");
        return;
    }
    fiber_lock(&x->k->mirroring); // one at a time holds the state in memory
    if (io_now_ns(reactor_io(x->k->r)) >= v->mirrors_due)
        read_mirrors(v);
    sbuf_append(&x->out, v->mirrors.data, v->mirrors.len);
    fiber_unlock(&x->k->mirroring);
}
