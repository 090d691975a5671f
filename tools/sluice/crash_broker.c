/* The broker that crash-check kills: a child process with its log in a file beside its data. */
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/io/sys/ports.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/keys.h"
#include "tools/sluice/crash_check.h"

enum { START_LIMIT_MS = 60000, LOOK_NS = 2 * 1000 * 1000 };

static int launch(struct crash_run *run)
{
    const struct crash_options *o = run->o;
    char listeners[64], dirs[CRASH_DIRS_MAX * SL_DIR_BYTES], log[SL_DIR_BYTES];
    size_t n = (size_t)o->sets_n;
    const char **settings = must_calloc(n + 2, sizeof(*settings));
    snprintf(listeners, sizeof(listeners), "listeners=PLAINTEXT://127.0.0.1:%u", run->port);
    int at = snprintf(dirs, sizeof(dirs), "log.dirs=%s/data", run->data);
    for (int i = 1; i < o->dirs; i++)
        at += snprintf(dirs + at, sizeof(dirs) - (size_t)at, ",%s/data%d", run->data, i + 1);
    snprintf(log, sizeof(log), "%s/broker.log", run->data);
    memcpy(settings, o->sets, n * sizeof(*settings));
    settings[n++] = listeners;
    settings[n++] = dirs;
    int rc = launcher_start(&run->broker, o->sluiced, settings, n, log);
    free(settings);
    return rc;
}

int64_t crash_broker_start(struct crash_run *run)
{
    int64_t begin = sl_monotonic_ms();
    int rc = run->port ? 0 : sys_reserve_port(&run->port);
    if (!rc)
        rc = launch(run);
    if (rc)
        return rc;
    while (!run->broker.serving) {
        fiber_sleep(LOOK_NS);
        if (!launcher_check(&run->broker))
            return -ECHILD;
        if (sl_monotonic_ms() > begin + START_LIMIT_MS)
            return -ETIMEDOUT;
    }
    return sl_monotonic_ms() - begin;
}

void crash_broker_kill(struct crash_run *run)
{
    launcher_signal(&run->broker, SIGKILL);
    launcher_wait(&run->broker);
}

int crash_broker_stop(struct crash_run *run)
{
    if (!run->broker.pid)
        return 0;
    launcher_signal(&run->broker, SIGTERM);
    launcher_wait(&run->broker);
    return run->broker.status;
}

int crash_create_topic(struct crash_run *run)
{
    struct link l = {0};
    struct ask a;
    struct kp_create_topics_request_creatable_topic topic;
    struct kp_create_topics_request req;
    struct kp_create_topics_response resp;
    kp_create_topics_request_creatable_topic_init(&topic);
    topic.name = KP_STR_LIT(CRASH_TOPIC);
    topic.num_partitions = run->o->partitions;
    topic.replication_factor = 1;
    kp_create_topics_request_init(&req);
    req.topics = &topic;
    req.topics_n = 1;
    int rc = crash_open(run, &l);
    if (rc)
        return rc;
    rc = crash_ask(&l, &a, KEY_CREATE_TOPICS, 5, &req, &resp);
    if (!rc && (resp.topics_n != 1 || resp.topics[0].error_code)) {
        fprintf(stderr, "sluice crash-check: the topic could not be created: %s\n",
                resp.topics_n == 1 ? kerr_name(resp.topics[0].error_code) : "no answer for it");
        rc = -EPROTO;
    }
    ask_free(&a);
    crash_close(&l);
    return rc;
}
