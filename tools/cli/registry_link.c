#include "tools/cli/registry_link.h"

#include <signal.h>
#include <stdarg.h>
#include <string.h>

#include "engine/auth/acl.h"
#include "engine/auth/sasl/jaas.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/admin.h"
#include "engine/http/client.h"
#include "net/httpd/head.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/keys.h"
#include "tools/cli/commands/topic.h"

enum { TIMEOUT_MS = 30000, PROBE_MS = 5000, PAUSE_MS = 100, URL_MAX = 300 };

// ---- requests -----------------------------------------------------------------------------------------------------------
bool registry_link_open(struct registry_link *l, struct cli *c, struct link_security *settings,
                        const char *url)
{
    *l = (struct registry_link){
        .c = c, .client = {.session = &l->session, .timeout_ms = c->timeout_ms ? c->timeout_ms : TIMEOUT_MS}};
    arena_init(&l->arena, 0);
    return rest_settings(settings, url, &c->arena, &l->client.settings, l->why, sizeof(l->why)) ||
           !registry_failed(l);
}

void registry_link_close(struct registry_link *l)
{
    sighandler_t on_pipe = signal(SIGPIPE, SIG_IGN);
    http_session_close(&l->session);
    (void)signal(SIGPIPE, on_pipe);
    arena_free(&l->arena);
}

static const struct json *exchange(struct registry_link *l, const struct rest_request *q)
{
    char syntax[100];
    struct sbuf body = {0};
    sighandler_t on_pipe = signal(SIGPIPE, SIG_IGN);
    l->status = rest_send(&l->client, q, &body, l->why, sizeof(l->why));
    (void)signal(SIGPIPE, on_pipe);
    const char *text = must_have(arena_strndup(&l->arena, sbuf_cstr(&body), body.len));
    const struct json *response =
        l->status < 0 ? NULL : json_parse(text, body.len, &l->arena, syntax, sizeof(syntax));
    sbuf_free(&body);
    l->error = rest_number(response, "error_code");
    if (l->status == 200 && !response)
        (void)snprintf(l->why, sizeof(l->why), "schema registry: the response to %.300s is not JSON",
                       q->path);
    else if (l->status > 0 && l->status != 200)
        rest_explain(l->status, response, q->path, l->why, sizeof(l->why));
    return l->status == 200 ? response : NULL;
}

const struct json *registry_try(struct registry_link *l, const char *method, const char *subject,
                                const char *body, const char *path, ...)
{
    char filled[200];
    struct sbuf whole = {0};
    va_list ap;
    if (subject && !rest_subject_ok(subject)) {
        l->error = l->status =
            sl_fail(l->why, sizeof(l->why), -1, "\"%s\" cannot be the name of a subject", subject);
        return NULL;
    }
    va_start(ap, path);
    (void)vsnprintf(filled, sizeof(filled), path, ap);
    va_end(ap);
    for (const char *p = filled; *p; p++)
        if (*p == '*' && subject)
            rest_put_name(&whole, subject, strlen(subject));
        else
            sbuf_putc(&whole, *p);
    const struct json *response =
        exchange(l, &(struct rest_request){.method = method, .path = sbuf_cstr(&whole), .body = body});
    sbuf_free(&whole);
    return response;
}

int registry_failed(struct registry_link *l)
{
    return cli_error(l->c, "%s%s", l->why,
                     l->error == REST_NO_SUBJECT ? "; `sluice schema list` lists the subjects" : "");
}

// ---- the cluster's own registry -----------------------------------------------------------------------------------------
struct advertised {
    const char *listener; // NULL: the broker is not a Sluice that has the setting, or does not respond
    bool tls;
};

static struct advertised ask_broker(struct cli *c, int32_t node)
{
    const struct config_query q = {{.route = CLIENT_NODE, .node = node, .no_retry = true},
                                   RESOURCE_BROKER,
                                   .keys =
                                       CONFIG_KEYS("sluice.registry.listener", "sluice.registry.ssl.enable")};
    config_list list;
    if (client_describe_configs(c->client, q, &list, &c->arena))
        return (struct advertised){.listener = ""};
    return (struct advertised){.listener = cli_text(c, config_list_value(&list, q.keys[0])),
                               .tls = kp_str_eq(config_list_value(&list, q.keys[1]), KP_STR_LIT("true"))};
}

static bool is_local(const char *address)
{
    char host[256];
    uint16_t port;
    return httpd_address(address, host, &port) && (!*host || httpd_is_loopback(host));
}

// The client's settings, whose placeholders are resolved already, for the registry at `url`. It has the brokers' users, and usually their
// certificate. Unless that is asked for, a password never crosses a network in clear text.
static struct link_security *settings_for(const struct link_security *client, const char *url, bool tls,
                                          bool local)
{
    char key[300];
    struct link_security *s = link_security_new();
    const struct jaas_option *all = link_security_settings(client);
    bool own_stores = false;
    link_security_set(s, REST_PREFIX "url", url);
    for (const struct jaas_option *o = all; o; o = o->next) {
        if (!link_security_get(s, o->key) && strcmp(o->key, "config.providers") != 0)
            link_security_set(s, o->key, o->value);
        own_stores |= !strncmp(o->key, REST_PREFIX "ssl.", strlen(REST_PREFIX "ssl."));
    }
    for (const struct jaas_option *o = all; tls && !own_stores && o; o = o->next) {
        (void)snprintf(key, sizeof(key), REST_PREFIX "%s", o->key);
        if (!strncmp(o->key, "ssl.", strlen("ssl.")) && !link_security_get(s, key))
            link_security_set(s, key, o->value);
    }
    if ((tls || local) && !link_security_get(s, REST_LOGIN_SOURCE))
        link_security_set(s, REST_LOGIN_SOURCE, REST_LOGIN_INHERITED);
    return s;
}

// With containers the same port of this machine may be another cluster's registry, whose ids would make records unreadable.
static const char *probe(struct cli *c, const char *url, struct kp_str cluster, bool patient)
{
    struct registry_link l;
    struct sbuf why = {0};
    bool open = registry_link_open(&l, c, c->registry, NULL);
    const struct jaas_option anonymous = {l.client.settings, "basic.auth.user.info",
                                          ""}; // until it is known whose port that is
    l.client.settings = &anonymous;
    l.client.timeout_ms = SL_MIN(l.client.timeout_ms, patient ? UINT32_MAX : PROBE_MS);
    const struct json *j = NULL;
    for (uint32_t waited = 0; open; waited += PAUSE_MS) {
        j = registry_try(&l, "GET", NULL, NULL, "v1/metadata/id");
        if (l.status != 503 || !patient || waited >= l.client.timeout_ms) // it is still starting
            break;
        fiber_sleep(PAUSE_MS * MS);
    }
    j = j ? json_member(j, "scope") : NULL;
    const char *id = rest_text(j ? json_member(j, "clusters") : NULL, "kafka-cluster");
    if (!id || !kp_str_eq(kp_str_of(id), cluster))
        sbuf_printf(&why, "the cluster's registry is not usable at %s (%s)", url,
                    l.status == 200 ? "that is another cluster's" : l.why);
    const char *kept = why.len ? must_have(arena_strndup(&c->arena, why.data, why.len)) : NULL;
    sbuf_free(&why);
    registry_link_close(&l);
    return kept;
}

static const char *try_brokers(struct cli *c, const struct kp_describe_cluster_response *m, int32_t only)
{
    char host[256], url[URL_MAX];
    uint16_t port;
    const char *why = "the cluster has no registry (sluice.registry.listener)";
    for (int32_t i = 0; i < m->brokers_n; i++) {
        if (only >= 0 && only != m->brokers[i].broker_id)
            continue;
        const struct advertised found = ask_broker(c, m->brokers[i].broker_id);
        const char *at = cli_text(c, m->brokers[i].host);
        if (!found.listener) // Kafka lacks the key, so it is no remedy
            return i ? why : "the cluster has no registry";
        if (!httpd_address(found.listener, host, &port) || !port)
            continue;
        if (httpd_is_loopback(host) && !httpd_is_loopback(at) && !is_local(c->brokers)) {
            why = "the cluster's registry listens only on loopback";
            continue;
        }
        at = !*host || !strcmp(host, "0.0.0.0") || !strcmp(host, "::") ||
                     (found.tls && httpd_is_loopback(host) == httpd_is_loopback(at))
                 ? at
                 : host;
        (void)snprintf(url, sizeof(url), strchr(at, ':') ? "%s://[%.255s]:%u" : "%s://%.255s:%u",
                       found.tls ? "https" : "http", at, port);
        c->registry = settings_for(c->security, url, found.tls, httpd_is_loopback(at));
        if (!(why = probe(c, url, m->cluster_id, only < 0)))
            break;
        link_security_free(c->registry);
        c->registry = NULL;
    }
    return why;
}

struct link_security *registry_settings(const struct cli *c)
{
    return c->registry ? c->registry : c->security;
}

const char *registry_discover(struct cli *c, int32_t only)
{
    struct kp_describe_cluster_request q;
    struct kp_describe_cluster_response m;
    const char *named = link_security_get(registry_settings(c), REST_PREFIX "url");
    if (cli_option(c, "registry") || (named && *named))
        return NULL;
    if (!cli_connect(c))
        return "the cluster cannot be asked";
    kp_describe_cluster_request_init(&q);
    q.include_cluster_authorized_operations = true;
    if (client_learn_nodes(c->client) ||
        client_ask(c->client, (struct client_to){0}, KEY_DESCRIBE_CLUSTER, &q, &m, &c->arena))
        return cli_text(c, kp_str_of(client_error(c->client)));
    // Asking anyway would log a denial.
    if (m.error_code || !(m.cluster_authorized_operations & 1 << ACL_DESCRIBE_CONFIGS))
        return "finding the cluster's registry needs Describe and DescribeConfigs on the cluster";
    return try_brokers(c, &m, only);
}

int registry_require(struct cli *c)
{
    const char *url = cli_option(c, "registry");
    if (url && !http_url_ok(url))
        return cli_wrong(c, "--registry: must be a URL that begins with http:// or https://");
    const char *why = registry_discover(c, -1);
    return why ? cli_error(c, "no schema registry: %s; name one with --registry URL", why) : CLI_OK;
}
