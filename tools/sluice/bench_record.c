#include "tools/sluice/bench_record.h"

#include <stdlib.h>
#include <time.h>

#include "bench/load/load.h"
#include "bench/load/record/recorder.h"
#include "bench/load/recording/show.h"
#include "engine/base/units.h"
#include "tools/cli/when.h"

enum { RATE_MIN = 10000 }; // bytes a second

static int write_shown(const struct summary *s, void (*show)(const struct summary *, struct sbuf *),
                       const char *path)
{
    struct sbuf text;
    sbuf_init(&text);
    show(s, &text);
    int status = load_write(path, &text);
    sbuf_free(&text);
    return status;
}

int bench_show(const char *path, const char *json)
{
    char err[1024];
    struct recording *r = recording_open(path, err, sizeof(err));
    struct summary *s = r ? summary_make(r) : NULL;
    int status = s ? CLI_OK : CLI_FAILED;
    if (!s)
        load_say("%s", r ? "the recording has changed while it was read" : err);
    if (s && json)
        status |= write_shown(s, show_json, json);
    if (s && (!json || strcmp(json, "-") != 0))
        status |= write_shown(s, show_text, "-");
    summary_free(s);
    recording_free(r);
    return status;
}

// False after a message.
static bool read_period(const struct bench_record_options *options, struct recorder_config *config)
{
    struct timespec now;
    int64_t length_ms;
    clock_gettime(CLOCK_REALTIME, &now);
    int64_t now_ms = (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
    const char *length = options->length ? options->length : "5m";
    if (!when_duration(length, &length_ms) || length_ms < 1 || length_ms > RECORDING_LENGTH_MAX) {
        load_say("--for %s: must be a duration of up to 24h, such as 90s or 5m", length);
        return false;
    }
    config->from_ms = -1;
    if (options->from && (!when_moment(options->from, now_ms, &config->from_ms) || config->from_ms < 0 ||
                          config->from_ms >= now_ms)) {
        load_say("--from %s: must be a time in the past, such as 2026-01-31T10:30, or 2h for two hours ago",
                 options->from);
        return false;
    }
    config->length_ms = (uint32_t)(options->from ? SL_MIN(length_ms, now_ms - config->from_ms) : length_ms);
    return true;
}

static bool read_rate(struct cli *c, const char *given, uint64_t *out)
{
    char *end;
    long long rate = strtoll(units_setting("rate.bytes", given, &c->arena), &end, 10);
    *out = (uint64_t)rate;
    if (!*end && rate >= RATE_MIN)
        return true;
    load_say("--rate %s: must be a number of bytes from 10KB on, such as 50MB", given);
    return false;
}

int bench_record(struct cli *c, const struct bench_record_options *options, const char *const *patterns,
                 uint32_t patterns_n)
{
    struct recorder_config config = {.brokers = c->brokers,
                                     .security = c->security,
                                     .patterns = patterns,
                                     .patterns_n = patterns_n,
                                     .path = options->path,
                                     .names = options->names,
                                     .timeout_ms = options->timeout_ms,
                                     .quiet = options->quiet};
    if (!read_period(options, &config) || !read_rate(c, options->rate ? options->rate : "50MB", &config.rate))
        return CLI_WRONG;
    if (strcmp(options->path, "-") == 0) {
        load_say("-o -: a recording must be a regular file");
        return CLI_WRONG;
    }
    return recorder_run(&config) ? CLI_FAILED : bench_show(options->path, options->json);
}
