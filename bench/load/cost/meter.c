// The run's thread writes a mark's time, and then raises `marks_n`. A source's thread alone writes its results, until it is joined.
// Mark 0 is the trial at the start. It also loads libcurl, and the classes of a JVM's exporter, before a delay matters.
#include "bench/load/cost/meter.h"

#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "bench/load/about.h"
#include "bench/load/cost/limits.h"
#include "bench/load/cost/reading.h"
#include "bench/load/cost/sources.h"
#include "bench/load/load.h"
#include "bench/load/run.h"
#include "engine/base/must.h"
#include "engine/base/text.h"
#include "engine/client/program.h"

enum { ACTIVITY_TIMEOUT_MS = 2000 };
static const double ACTIVITY_DELAY_MAX_S =
    0.5; // Later, the gauges are likely to have a sample of the time after the load.
enum source_kind { SOURCE_PID, SOURCE_ADDRESS, SOURCE_ACTIVITY };

struct source {
    struct meter *meter;
    enum source_kind kind;
    char item[SOURCE_CAP];
    struct sbuf name; // without a password
    pthread_t thread;
    sem_t wake;
    uint32_t served; // marks
    struct reading readings[METER_MARKS_MAX + 1];
    struct scrape *stages; // NULL, or those of the first and of the latest mark
};

struct meter {
    const struct run *run;
    struct source *sources[2 * SOURCES_MAX + 1];
    uint32_t sources_n;
    double marks[METER_MARKS_MAX + 1]; // seconds of the monotonic clock
    _Atomic uint32_t marks_n;
    bool finished;
    _Atomic bool cancel;
    sem_t reports; // Each source posts after its trial, and at its end.
    struct limits limits[METER_MARKS_MAX + 1];
};

static double now_s(void)
{
    struct timespec t;
    clock_gettime(CLOCK_MONOTONIC, &t);
    return (double)t.tv_sec + (double)t.tv_nsec / 1e9;
}

static void await(sem_t *semaphore)
{
    while (sem_wait(semaphore) != 0)
        continue;
}

// ---- a source's thread ----------------------------------------------------------------------------------------------
static struct reading read_address(struct source *s, uint32_t mark)
{
    struct sbuf page = {0};
    struct reading r = {0};
    double sent = now_s();
    int rc = scrape_fetch(s->item, reading_query, &s->meter->cancel, &page, r.error, sizeof(r.error));
    double took_s = now_s() - sent;
    if (!rc)
        r = reading_of_page(sbuf_cstr(&page));
    reading_time(&r, sent - s->meter->marks[mark], took_s);
    if (s->stages && mark)
        scrape_parse(rc ? "" : sbuf_cstr(&page), &s->stages[mark > 1]);
    sbuf_free(&page);
    return r;
}

static struct limits read_activity(struct client *client, double due_s)
{
    struct kp_describe_activity_request request;
    struct limits limits = {0};
    struct activity found;
    struct arena arena;
    kp_describe_activity_request_init(&request);
    arena_init(&arena, 0);
    if (activity_of_cluster(client, &request, &arena, &found) == 0 && now_s() < due_s + ACTIVITY_DELAY_MAX_S)
        limits = limits_of(&found);
    arena_free(&arena);
    return limits;
}

// `client` is NULL unless the source is the cluster's activity, and that can be asked for.
static void serve_marks(struct source *s, struct client *client)
{
    struct meter *m = s->meter;
    for (await(&s->wake); s->served < m->marks_n; await(&s->wake)) {
        uint32_t mark = s->served++;
        struct reading *r = &s->readings[mark];
        if (m->cancel ||
            (mark && s->served + 2 < m->marks_n)) // A silent broker must not hold up the end for each mark.
            snprintf(r->error, sizeof(r->error), "it responded too slowly");
        else if (s->kind == SOURCE_PID)
            *r = reading_of_pid((int)strtol(s->item, NULL, 10));
        else if (s->kind == SOURCE_ADDRESS)
            *r = read_address(s, mark);
        else if (client)
            m->limits[mark] = read_activity(client, m->marks[mark]);
        if (s->kind == SOURCE_PID)
            r->delay_s = now_s() - m->marks[mark];
        if (!mark)
            sem_post(&m->reports);
    }
}

// Its reactor has nothing else to do, so the fiber may block while it waits for a mark.
static int serve_activity(void *arg)
{
    struct source *s = arg;
    struct client_config config = {.brokers = s->meter->run->plan->brokers,
                                   .id = LOAD_CLIENT_ID,
                                   .timeout_ms = ACTIVITY_TIMEOUT_MS,
                                   .security = s->meter->run->security,
                                   .resolve = client_resolve};
    char err[256];
    struct client *client = client_create(reactor_current(), &config, err, sizeof(err));
    serve_marks(s, client);
    if (client)
        client_destroy(client);
    return 0;
}

static void *serve(void *arg)
{
    struct source *s = arg;
    char err[256];
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, NULL); // HTTPS can raise SIGPIPE.
    if (s->kind != SOURCE_ACTIVITY || client_program(serve_activity, s, err, sizeof(err)) < 0)
        serve_marks(s, NULL);
    sem_post(&s->meter->reports);
    return NULL;
}

// ---- the run's thread -----------------------------------------------------------------------------------------------
// After a signal, requests that take long are cancelled.
static void await_reports(struct meter *m)
{
    const long PATIENCE_S = 1;
    for (uint32_t left = m->sources_n; left;) {
        struct timespec until;
        clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec += PATIENCE_S;
        if (sem_timedwait(&m->reports, &until) == 0)
            left--;
        else if (load_interrupted())
            m->cancel = true;
    }
}

static struct source *add_source(struct meter *m, enum source_kind kind, const char *item)
{
    struct source *s = must_calloc(1, sizeof(*s));
    struct sbuf hidden = {0};
    SL_ASSERT(m->sources_n < SL_ARRAY_LEN(m->sources));
    m->sources[m->sources_n++] = s;
    s->meter = m;
    s->kind = kind;
    snprintf(s->item, sizeof(s->item), "%s", item);
    about_hide_secrets(item, &hidden);
    sbuf_puts(&s->name, kind == SOURCE_PID ? "process " : "");
    text_show(&s->name, sbuf_cstr(&hidden), hidden.len, NULL);
    sbuf_free(&hidden);
    SL_ASSERT(sem_init(&s->wake, 0, 0) == 0);
    return s;
}

static void add_sources(struct meter *m)
{
    char item[SOURCE_CAP];
    bool is_sluice = strncmp(m->run->cluster.product, "Sluice", strlen("Sluice")) == 0;
    // Beside process ids, a page only adds Sluice's stages.
    for (const char *list = is_sluice || !m->run->plan->pids[0] ? m->run->plan->metrics : "";
         sources_next(&list, item);)
        add_source(m, SOURCE_ADDRESS, item);
    if (m->sources_n)
        m->sources[0]->stages = must_calloc(2, sizeof(struct scrape));
    for (const char *list = m->run->plan->pids; sources_next(&list, item);)
        add_source(m, SOURCE_PID, item);
    if (is_sluice)
        add_source(m, SOURCE_ACTIVITY, "");
}

struct meter *meter_start(const struct run *run, bool quiet)
{
    if (!run->plan->metrics[0] && !run->plan->pids[0])
        return NULL;
    struct meter *m = must_calloc(1, sizeof(*m));
    m->run = run;
    SL_ASSERT(sem_init(&m->reports, 0, 0) == 0);
    add_sources(m);
    for (uint32_t i = 0; i < m->sources_n; i++)
        SL_ASSERT(pthread_create(&m->sources[i]->thread, NULL, serve, m->sources[i]) == 0);
    meter_mark(m);
    await_reports(m);
    for (uint32_t i = 0; i < m->sources_n && !quiet; i++)
        if (m->sources[i]->readings[0].error[0])
            load_say("no metrics from %s: %s", sbuf_cstr(&m->sources[i]->name),
                     m->sources[i]->readings[0].error);
    return m;
}

uint32_t meter_mark(struct meter *m)
{
    if (!m || m->marks_n > METER_MARKS_MAX)
        return 0;
    SL_ASSERT(!m->finished);
    m->marks[m->marks_n] = now_s();
    uint32_t mark = m->marks_n++;
    for (uint32_t i = 0; i < m->sources_n; i++)
        sem_post(&m->sources[i]->wake);
    return mark;
}

// A source is woken once for each mark. Being woken once more tells it to end.
void meter_finish(struct meter *m)
{
    if (!m || m->finished)
        return;
    m->finished = true;
    for (uint32_t i = 0; i < m->sources_n; i++)
        sem_post(&m->sources[i]->wake);
    await_reports(m);
    for (uint32_t i = 0; i < m->sources_n; i++)
        pthread_join(m->sources[i]->thread, NULL);
}

struct cost meter_cost(const struct meter *m, uint32_t from, uint32_t to, struct cost_work work)
{
    struct cost cost = {0};
    if (!m)
        return cost;
    SL_ASSERT(m->finished && to < m->marks_n);
    if (!from || to <= from) {
        cost_set_unknown(&cost, "the run had no measured time");
        return cost;
    }
    enum source_kind kind = m->run->plan->pids[0] ? SOURCE_PID : SOURCE_ADDRESS;
    struct reading_pair *pairs = must_calloc(m->sources_n, sizeof(*pairs));
    double seconds = m->marks[to] - m->marks[from];
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->sources_n; i++) {
        const struct source *s = m->sources[i];
        if (s->kind == kind)
            pairs[n++] = (struct reading_pair){sbuf_cstr(&s->name), s->readings[from], s->readings[to],
                                               kind == SOURCE_PID};
    }
    reading_cost(pairs, n, m->run->cluster.nodes_n, seconds, work.seconds, &cost);
    cost_divide(&cost, work);
    // A restart also resets the gauges.
    if (cost.state == COST_KNOWN)
        limits_cost(&m->limits[from], &m->limits[to], seconds, &cost);
    free(pairs);
    return cost;
}

void meter_stages(const struct meter *m, struct scrape *before, struct scrape *after)
{
    if (!m || m->marks_n < 3 || !m->sources[0]->stages)
        return;
    const struct source *s = m->sources[0];
    const struct reading *first = &s->readings[1], *last = &s->readings[m->marks_n - 1];
    if (first->error[0] || last->error[0] || first->started_s != last->started_s)
        return;
    *before = s->stages[0];
    *after = s->stages[1];
}

void meter_free(struct meter *m)
{
    if (!m)
        return;
    meter_finish(m);
    for (uint32_t i = 0; i < m->sources_n; i++) {
        sem_destroy(&m->sources[i]->wake);
        sbuf_free(&m->sources[i]->name);
        free(m->sources[i]->stages);
        free(m->sources[i]);
    }
    for (uint32_t mark = 0; mark < m->marks_n; mark++)
        free(m->limits[mark].brokers);
    sem_destroy(&m->reports);
    free(m);
}
