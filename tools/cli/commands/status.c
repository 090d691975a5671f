// `sluice ready` checks whether one broker serves clients.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/time_units.h"
#include "engine/config/config_env.h"
#include "engine/shard/health/health.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/registry.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/when.h"

// What fails /readyz. A broker that cannot be asked, or denies the question, is taken to be healthy.
static bool is_healthy(struct cli *c)
{
    const struct kp_describe_cluster_request req = {.endpoint_type = 1};
    const struct kp_str mark = KP_STR_LIT(HEALTH_NOT_READY);
    struct kp_describe_cluster_response resp;
    struct arena a;
    arena_init(&a, 0);
    int rc = client_ask(c->client, (struct client_to){.once = true}, KEY_DESCRIBE_CLUSTER, &req, &resp, &a);
    bool sick = !rc && resp.error_message.n > mark.n && !memcmp(resp.error_message.p, mark.p, (size_t)mark.n);
    if (sick)
        client_fail(c->client, -EAGAIN, "%.*s", resp.error_message.n, resp.error_message.p);
    arena_free(&a);
    return !sick;
}

// It serves when it answers ApiVersions, knows of a broker, and is healthy.
static bool serves(struct cli *c)
{
    return client_version(c->client, (struct client_to){0}, KEY_METADATA) >= 0 &&
           !client_learn_nodes(c->client) && client_nodes_n(c->client) > 0 && is_healthy(c);
}

// With a client of its own, which has the id that asks for this verdict and knows no broker but the given one.
static bool is_in_sync(struct cli *c)
{
    const struct client_config cfg = {.brokers = c->brokers,
                                      .id = HEALTH_IN_SYNC_CLIENT,
                                      .timeout_ms = c->timeout_ms,
                                      .resolve = client_resolve,
                                      .security = c->security};
    const struct kp_describe_cluster_request req = {.endpoint_type = 1};
    struct kp_describe_cluster_response resp;
    struct arena a;
    char err[256];
    struct client *own = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (!own)
        return !client_fail(c->client, -EINVAL, "%s", err);
    arena_init(&a, 0);
    int rc = client_ask(own, (struct client_to){.once = true}, KEY_DESCRIBE_CLUSTER, &req, &resp, &a);
    if (rc)
        client_fail(c->client, rc, "%s", client_error(own));
    else if (resp.error_message.n <= 0)
        rc = client_fail(c->client, -EPROTONOSUPPORT,
                         "the broker does not support --in-sync: use `sluice cluster`");
    else if (!kp_str_eq(resp.error_message, KP_STR_LIT(HEALTH_IN_SYNC)))
        rc = client_fail(c->client, -EAGAIN, "%.*s", resp.error_message.n, resp.error_message.p);
    arena_free(&a);
    client_destroy(own);
    return !rc;
}

// A broker's listeners open when it serves: that has to do where we cannot log in.
static bool listens(struct cli *c, const struct cfg_listener *l)
{
    struct link link;
    const char *host =
        !l->host[0] || !strcmp(l->host, "0.0.0.0") || !strcmp(l->host, "::") ? "127.0.0.1" : l->host;
    link_open(&link, reactor_current(), "sluice", host, l->port);
    int rc = link_wait(&link);
    link_end(&link);
    return !rc || !client_fail(c->client, rc, "%s:%u: %s", host, l->port, strerror(-rc));
}

// Where this machine reaches a listener. False: out of memory.
static bool go_to(struct cli *c, const struct cfg_listener *l)
{
    char address[300];
    bool any = !l->host[0] || !strcmp(l->host, "0.0.0.0") || !strcmp(l->host, "::");
    snprintf(address, sizeof(address), strchr(l->host, ':') && !any ? "[%s]:%u" : "%s:%u",
             any ? "127.0.0.1" : l->host, l->port);
    c->brokers = arena_strndup(&c->arena, address, strlen(address));
    return c->brokers || !cli_error(c, "out of memory");
}

static int listener_rank(const struct cfg_listener *l)
{
    return l->controller ? 0 : l->protocol == CFG_PLAINTEXT ? 2 : 1;
}

// The first listener that speaks PLAINTEXT with clients, else another one, as the broker beside this program reads them from the same
// variables.
static bool find_beside(struct cli *c, struct cfg_listener *out)
{
    struct config *cfg = config_new();
    char err[1024];
    bool ok = !config_load_container(cfg, "", (const char *const *)environ, err, sizeof(err)) &&
              !config_finish(cfg, err, sizeof(err));
    if (ok) {
        size_t n;
        const struct cfg_listener *l = cfg_listeners(cfg, &n);
        *out = l[0];
        for (size_t i = 1; i < n; i++)
            if (listener_rank(&l[i]) > listener_rank(out))
                *out = l[i];
        ok = go_to(c, out);
    } else {
        cli_error(c, "%s", err);
    }
    config_free(cfg);
    return ok;
}

bool status_await_beside(struct cli *c)
{
    const char *given = c->brokers;
    struct cfg_listener l;
    char err[512];
    if (!find_beside(c, &l) || l.controller)
        return false;
    if (l.protocol == CFG_PLAINTEXT && link_security_protocol(c->security) == CFG_PLAINTEXT)
        given = c->brokers;
    if (link_security_finish(c->security, err, sizeof(err)))
        return !cli_error(c, "%s", err);
    if (l.protocol != CFG_PLAINTEXT && link_security_protocol(c->security) == CFG_PLAINTEXT)
        return !cli_error(c, "the broker has no PLAINTEXT listener, so this needs a current profile with its "
                             "TLS and SASL settings: see `sluice help profile add`");
    c->brokers = given;
    if (!cli_connect(c))
        return false;
    while (!listens(c, &l))
        fiber_sleep(50 * MS);
    return true;
}

// The image's health check also runs in a container of `sluice registry serve --from-env`.
static int registry_ready(struct cli *c, uint64_t until)
{
    char err[512];
    while (!registry_env_is_ready(c, err, sizeof(err))) {
        if (reactor_now(reactor_current()) >= until)
            return c->quiet ? CLI_FAILED : cli_error(c, "%s", err);
        fiber_sleep(50000000);
    }
    if (!c->quiet)
        out_say(&c->out, "ready\n");
    return CLI_OK;
}

int status_ready(struct cli *c)
{
    const char *text = cli_option(c, "wait");
    int64_t ms = 0;
    if (text && !when_duration(text, &ms))
        return cli_wrong(c, "--wait %s: must be a duration such as 30s", text);
    if (!cli_option(c, "timeout"))
        c->timeout_ms = 3000;
    link_security_set_patience(c->timeout_ms);
    uint64_t until = reactor_now(reactor_current()) + (uint64_t)ms * MS;
    if (cli_option(c, "from-env") && registry_env_is_alone())
        return registry_ready(c, until);
    struct cfg_listener beside = {0};
    if ((cli_option(c, "from-env") && !find_beside(c, &beside)) || !cli_connect(c))
        return CLI_FAILED;
    bool closed = beside.controller || beside.protocol != CFG_PLAINTEXT, sync = cli_option(c, "in-sync");
    if (sync && closed)
        return cli_wrong(
            c, "--in-sync --from-env needs a PLAINTEXT listener for clients: use -b and -X, or /insyncz");
    if (sync && strchr(c->brokers, ','))
        return cli_wrong(c, "--in-sync checks one broker, not %s: name it with -b HOST:PORT", c->brokers);
    while (!(sync ? is_in_sync(c) : closed ? listens(c, &beside) : serves(c))) {
        if (reactor_now(reactor_current()) >= until) {
            if (c->quiet)
                return CLI_FAILED;
            return cli_error(c, "%s", client_error(c->client));
        }
        fiber_sleep(50000000);
    }
    if (!c->quiet)
        out_say(&c->out, "ready\n");
    return CLI_OK;
}
