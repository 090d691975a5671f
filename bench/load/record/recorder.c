#include "bench/load/record/recorder.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "bench/load/load.h"
#include "bench/load/record/follow.h"
#include "bench/load/record/source.h"
#include "engine/client/program.h"

struct recorder {
    const struct recorder_config *config;
    struct recording *r;
    struct capture *capture;
};

// 0, or -errno with the client_error of `control`.
static int read_cluster(struct recorder *recorder, struct client *control, struct client *fetcher)
{
    const struct recorder_config *config = recorder->config;
    int rc = source_describe(control, config->patterns, config->patterns_n, recorder->r);
    if (rc)
        return rc;
    recorder->capture = capture_new(recorder->r, config->path);
    if (!recorder->capture)
        return client_fail(control, -errno, "%s: %s", config->path, strerror(errno));
    struct groups *groups = groups_new(control, recorder->r);
    groups_find(groups);
    load_catch_signals();
    rc =
        follow_run(&(struct follow_config){config, fetcher, control, recorder->r, recorder->capture, groups});
    if (!rc) {
        groups_find(groups); // one that was rebalancing had no assignment the first time
        groups_describe(groups);
    }
    groups_free(groups);
    return rc;
}

static int read_fiber(void *arg)
{
    struct recorder *recorder = arg;
    struct client_config config = {.brokers = recorder->config->brokers,
                                   .id = "sluice-bench-record",
                                   .timeout_ms = recorder->config->timeout_ms,
                                   .security = recorder->config->security,
                                   .resolve = client_resolve};
    char err[256];
    struct client *control = client_create(reactor_current(), &config, err, sizeof(err));
    if (!control) {
        load_say("%s: %s", config.brokers, err);
        return 1;
    }
    struct client *fetcher = client_create(reactor_current(), &config, err, sizeof(err));
    SL_ASSERT(fetcher);
    int rc = read_cluster(recorder, control, fetcher);
    if (rc)
        load_say("%s", client_error(control));
    client_destroy(fetcher);
    client_destroy(control);
    return rc != 0;
}

static void drop_names(struct recording *r)
{
    for (uint32_t i = 0; i < r->topics_n; i++)
        r->topics[i].name = "";
    for (uint32_t i = 0; i < r->groups_n; i++)
        r->groups[i].name = "";
}

// 0 or -errno.
static int save(struct capture *capture, const char *path)
{
    struct sbuf temporary;
    sbuf_init(&temporary);
    sbuf_printf(&temporary, "%s.%d", path, (int)getpid());
    int fd = open(sbuf_cstr(&temporary), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    int rc = fd < 0 ? -errno : capture_write(capture, fd);
    if (fd >= 0 && close(fd) && !rc)
        rc = -errno;
    if (!rc && rename(sbuf_cstr(&temporary), path))
        rc = -errno;
    if (rc && fd >= 0)
        unlink(sbuf_cstr(&temporary));
    sbuf_free(&temporary);
    return rc;
}

int recorder_run(const struct recorder_config *config)
{
    struct stat st;
    char err[256];
    if (stat(config->path, &st) == 0 && !S_ISREG(st.st_mode)) {
        load_say("%s: a recording must be a regular file", config->path);
        return 1;
    }
    if (config->from_ms >= 0)
        load_say("warning: --from reads old records, which the brokers may have to load from disk or from "
                 "the remote store; --rate limits that");
    struct recorder recorder = {.config = config, .r = recording_new()};
    int status = client_program(read_fiber, &recorder, err, sizeof(err));
    if (status < 0)
        load_say("%s", err);
    if (!status) {
        if (capture_status(recorder.capture) == -EFBIG)
            load_say("warning: the recording ends early, because it can hold no more batches");
        if (!config->names)
            drop_names(recorder.r);
        status = save(recorder.capture, config->path);
        if (status)
            load_say("%s: %s", config->path, strerror(-status));
    }
    capture_free(recorder.capture);
    recording_free(recorder.r);
    return status != 0;
}
