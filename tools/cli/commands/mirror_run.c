// This file implements `sluice mirror run`: the copier, its progress, and its metrics endpoint.
#include <signal.h>
#include <stdlib.h>
#include <unistd.h>

#include "engine/base/log.h"
#include "engine/base/time_units.h"
#include "net/httpd/server.h"
#include "tools/cli/commands/mirror.h"

enum { TICKS_PER_SECOND = 5, LOG_SECONDS = 30, SMOOTHING_SECONDS = 10, CONNECTIONS = 16 };

const struct cli_option mirror_run_options[] = {
    {"rate", 0, "BYTES", "Fetch at most this much per second, as in 50MiB (default: no limit)", CLI_WORD},
    {"metrics", 0, "HOST:PORT", "Serve /metrics and /healthz here; :PORT listens on all addresses", CLI_WORD},
    {0}};

static volatile sig_atomic_t asked_to_end;

static void on_signal(int sig)
{
    asked_to_end = 1;
}

// ---- metrics ---------------------------------------------------------------------------------------------------------
// The probe does not depend on the clusters, because restarting the copier would not help them.
static void serve(void *arg, struct httpd_request *q)
{
    struct mirror *const *m = arg;
    struct sbuf body = {0};
    struct httpd_response r = {
        .status = 200, .type = "text/plain; version=0.0.4; charset=utf-8", .body = &body};
    if (q->malformed) {
        r.status = q->malformed;
    } else if (strcmp(q->head.method, "GET") != 0 && strcmp(q->head.method, "HEAD") != 0) {
        r.status = 405;
        r.allow = "GET, HEAD";
    } else if (strcmp(q->head.path, "/metrics") == 0) {
        struct mirror_status status;
        struct arena a;
        arena_init(&a, 0);
        mirror_snapshot(*m, &a, &status);
        mirror_status_metrics(&status, &body);
        arena_free(&a);
    } else if (strcmp(q->head.path, "/healthz") != 0) {
        r.status = 404;
    }
    if (!body.len)
        sbuf_printf(&body, "%s\n", httpd_reason(r.status));
    httpd_respond(q, &r);
    sbuf_free(&body);
}

// `host` must outlive the server. Returns the exit status.
static int open_endpoint(struct cli *c, char host[256], struct mirror **m, struct httpd **out)
{
    const char *address = cli_option(c, "metrics");
    struct httpd_config cfg = {.host = host,
                               .connections = CONNECTIONS,
                               .head_ns = 10 * SECOND,
                               .transfer_ns = 30 * SECOND,
                               .serve = serve,
                               .arg = m};
    if (!address)
        return CLI_OK;
    if (!httpd_address(address, host, &cfg.port) || !cfg.port)
        return cli_wrong(c, "--metrics %s: must be HOST:PORT or :PORT", address);
    int rc = httpd_open(reactor_current(), &cfg, out);
    return rc ? cli_error(c, "--metrics %s: %s", address, strerror(-rc)) : CLI_OK;
}

// ---- progress --------------------------------------------------------------------------------------------------------
struct progress {
    uint64_t at_ns, logged_ns;
    uint64_t bytes;
    int64_t copied, lag; // offsets
    double byte_rate;    // per second, smoothed like the next two
    double copy_rate;    // offsets that are copied
    double catch_rate;   // by which the lag shrinks
    uint32_t samples;
    bool behind, on_terminal;
};

static void smooth(double *rate, double amount, double seconds, uint32_t samples)
{
    *rate += (amount / seconds - *rate) / SL_MIN(samples, (uint32_t)SMOOTHING_SECONDS);
}

// Returns whether the mirror is more than a few seconds behind.
static bool sample(struct progress *p, const struct mirror_status *s, uint64_t now)
{
    int64_t lag = 0, lag_ms = 0;
    double seconds = (double)(now - p->at_ns) / 1e9;
    for (uint32_t i = 0; i < s->topics_n; i++) {
        lag += SL_MIN(s->topics[i].lag, INT64_MAX - lag);
        lag_ms = SL_MAX(lag_ms, s->topics[i].lag ? s->topics[i].lag_ms : 0);
    }
    // A partition that is fetched for the first time adds its whole lag at once, which says nothing about the speed.
    double copied = (double)((int64_t)s->records - p->copied),
           caught = SL_MAX((double)(p->lag - lag), -copied);
    if (p->lag) {
        p->samples++;
        smooth(&p->byte_rate, (double)(s->bytes - p->bytes), seconds, p->samples);
        smooth(&p->copy_rate, copied, seconds, p->samples);
        smooth(&p->catch_rate, caught, seconds, p->samples);
    }
    p->at_ns = now;
    p->bytes = s->bytes;
    p->copied = (int64_t)s->records;
    p->lag = lag;
    return lag_ms > 2000;
}

static void describe(const struct progress *p, char *out, size_t cap)
{
    char left[32] = "unknown";
    double seconds = p->catch_rate > 0 ? (double)p->lag / p->catch_rate : -1;
    if (seconds >= 7200)
        (void)snprintf(left, sizeof(left), "%.1fh", seconds / 3600);
    else if (seconds >= 0)
        (void)snprintf(left, sizeof(left), seconds >= 120 ? "%.0fm" : "%.0fs",
                       seconds >= 120 ? seconds / 60 : seconds);
    (void)snprintf(out, cap, "catching up lag=%lld records_per_second=%.0f mb_per_second=%.1f time_left=%s",
                   (long long)p->lag, p->copy_rate, p->byte_rate / 1e6, left);
}

// A terminal gets one line that is overwritten. The cursor stays at its beginning, so that a line of the log replaces it.
static void show_progress(struct progress *p, struct mirror *m)
{
    uint64_t now = reactor_now(reactor_current());
    struct mirror_status status;
    struct arena a;
    char text[160];
    arena_init(&a, 0);
    mirror_snapshot(m, &a, &status);
    bool behind = sample(p, &status, now);
    arena_free(&a);
    describe(p, text, sizeof(text));
    if (p->on_terminal && (behind || p->behind))
        (void)fprintf(stderr, "\033[K%s\r", behind ? text : "");
    if (behind && !p->on_terminal && (!p->behind || now - p->logged_ns >= LOG_SECONDS * SECOND)) {
        sl_log(SL_INFO, "mirror", "%s", text);
        p->logged_ns = now;
    }
    if (!behind && p->behind)
        sl_log(SL_INFO, "mirror", "caught up records=%lld", (long long)p->copied);
    p->behind = behind;
}

// ---- the command -----------------------------------------------------------------------------------------------------
static bool read_rate(struct cli *c, uint64_t *out)
{
    int64_t rate = 0;
    if (!cli_bytes(c, "rate", &rate))
        return false;
    *out = (uint64_t)rate;
    return true;
}

static void run_until_signal(struct cli *c, struct mirror *m)
{
    struct progress progress = {.at_ns = reactor_now(reactor_current()),
                                .on_terminal = isatty(STDERR_FILENO)};
    (void)signal(SIGINT, on_signal);
    (void)signal(SIGTERM, on_signal);
    (void)signal(SIGPIPE, SIG_IGN);
    for (uint32_t tick = 1; !asked_to_end && !mirror_refusal(m); tick++) {
        fiber_sleep(SECOND / TICKS_PER_SECOND);
        if (tick % TICKS_PER_SECOND == 0 && !c->quiet)
            show_progress(&progress, m);
    }
}

static int run(struct cli *c, struct mirror_config *cfg)
{
    char err[1024], host[256];
    struct httpd *endpoint = NULL;
    struct mirror *m = NULL;
    int status = read_rate(c, &cfg->rate) ? open_endpoint(c, host, &m, &endpoint) : CLI_WRONG;
    if (status)
        return status;
    if (c->quiet)
        sl_log_set_level(SL_WARN);
    m = mirror_start(reactor_current(), cfg, err, sizeof(err));
    if (m) {
        sl_log(SL_INFO, "mirror", "started mirror=%s source=%s target=%s topics=%s", cfg->name,
               cfg->source.brokers, cfg->target.brokers, cfg->topics);
        if (endpoint)
            httpd_start(endpoint);
        run_until_signal(c, m);
    }
    httpd_close(endpoint);
    if (!m)
        return cli_wrong(c, "%s", err);
    if (mirror_refusal(m))
        status = cli_error(c, "%s", mirror_refusal(m));
    mirror_stop(m);
    sl_log(SL_INFO, "mirror", "stopped mirror=%s", cfg->name);
    return status;
}

int mirror_run_command(struct cli *c)
{
    return mirror_with_file(c, true, run);
}
