// A test may send its first request to any node. So `sluice dev` waits until each node knows all brokers, and a leader for every
// partition.
#include "tools/sluice/dev.h"

#include <string.h>

#include "engine/base/clock.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/admin.h"
#include "engine/client/program.h"
#include "engine/io/fiber.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

enum { READY_LIMIT_S = 120, POLL_MS = 2 };

struct startup {
    struct dev *dev;
    struct client *client;
    int64_t deadline_ms; // of the monotonic clock
};

// Sleeps before the next attempt. False: the wait is over, since a signal has come, a node has ended, or the time is up.
static bool pause_for(struct startup *s, int node, const char *what)
{
    struct dev *d = s->dev;
    sigset_t pending;
    fiber_sleep(POLL_MS * MS);
    sigpending(&pending);
    sigandset(&pending, &pending, &d->stop_signals);
    if (!sigisemptyset(&pending))
        return false;
    for (int i = 0; i < d->nodes_n; i++) {
        if (!launcher_check(&d->nodes[i].process)) {
            dev_report_end(d, i);
            return false;
        }
    }
    return sl_monotonic_ms() < s->deadline_ms ||
           dev_error("node %d %s after %d s; --dir keeps its log", node + 1, what, READY_LIMIT_S);
}

static bool await_listeners(struct startup *s)
{
    for (int i = 0; i < s->dev->nodes_n; i++)
        while (!s->dev->nodes[i].process.serving)
            if (!pause_for(s, i, "does not serve"))
                return false;
    return true;
}

static bool has_leaders(const struct kp_metadata_response *m, const struct declared_topic *wanted)
{
    const struct kp_metadata_response_metadata_response_topic *t = m->topics, *end = t + m->topics_n;
    while (t < end && !kp_str_eq(t->name, kp_str_of(wanted->name)))
        t++;
    bool all = t < end && !t->error_code;
    for (int32_t i = 0; all && i < t->partitions_n; i++)
        all = t->partitions[i].leader_id >= 0;
    return all;
}

static bool knows_cluster(struct startup *s, int node, const struct declared_topic *topics)
{
    struct kp_metadata_request req;
    struct kp_metadata_response resp;
    struct arena a;
    arena_init(&a, SIZE_MAX);
    kp_metadata_request_init(&req);
    req.topics_n = -1; // all topics
    struct client_to to = {.route = CLIENT_NODE, .node = node + 1, .no_retry = true};
    bool known =
        !client_ask(s->client, to, KEY_METADATA, &req, &resp, &a) && resp.brokers_n == s->dev->nodes_n;
    for (const struct declared_topic *t = topics; known && t; t = t->next)
        known = has_leaders(&resp, t);
    arena_free(&a);
    return known;
}

static bool await_metadata(struct startup *s, const struct declared_topic *topics)
{
    for (int i = 0; i < s->dev->nodes_n; i++)
        while (!knows_cluster(s, i, topics))
            if (!pause_for(s, i, topics ? "has partitions without a leader" : "does not know all brokers"))
                return false;
    return true;
}

// A topic that a kept directory has already is left as it is.
static bool create_topic(struct startup *s, const struct declared_topic *t)
{
    struct arena *a = &s->dev->arena;
    struct client_setting *settings = must_array(a, t->settings_n, sizeof(*settings));
    created_topic result;
    for (uint32_t i = 0; i < t->settings_n; i++)
        settings[i] = (struct client_setting){t->settings[i].key, t->settings[i].value};
    new_topic topic = client_new_topic(t->name, t->partitions, t->replicas, settings, t->settings_n, a);
    if (client_create_topic(s->client, topic, CLIENT_CREATE_TIMEOUT_MS, false, &result, a))
        return dev_error("--topic %s: %s", t->entry, client_error(s->client));
    if (!result.error_code || result.error_code == KERR_TOPIC_ALREADY_EXISTS)
        return true;
    struct kp_str why =
        result.error_message.n > 0 ? result.error_message : kp_str_of(kerr_text(result.error_code));
    return dev_error("--topic %s: %.*s", t->entry, why.n, why.p);
}

static int start_fiber(void *arg)
{
    struct startup s = {.dev = arg, .deadline_ms = sl_monotonic_ms() + READY_LIMIT_S * 1000L};
    struct client_config cfg = {.brokers = s.dev->brokers, .id = "sluice-dev"};
    char err[256];
    if (!await_listeners(&s))
        return false;
    s.client = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (!s.client)
        return dev_error("%s", err);
    bool ok = await_metadata(&s, NULL);
    for (const struct declared_topic *t = s.dev->topics; ok && t; t = t->next)
        ok = create_topic(&s, t);
    ok = ok && (!s.dev->topics || await_metadata(&s, s.dev->topics));
    client_destroy(s.client);
    return ok;
}

bool dev_await_ready(struct dev *d)
{
    char err[512];
    int result = client_program(start_fiber, d, err, sizeof(err));
    return result < 0 ? dev_error("%s", err) : result;
}
