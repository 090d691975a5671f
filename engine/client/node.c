// This file keeps each broker's address, connection and supported API versions.
#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "engine/base/time_units.h"
#include "engine/client/client_private.h"
#include "engine/client/pipeline.h"
#include "engine/client/security.h"
#include "engine/base/kerr.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/metadata_response.h"

// ---- addresses ----------------------------------------------------------------------------------------------------
struct client_node *client_node_add(struct client *c, int32_t id, const char *host, size_t host_n,
                                    uint16_t port)
{
    struct client_node **grown = realloc(c->nodes, (c->nodes_n + 1) * sizeof(struct client_node *));
    struct client_node *n = calloc(1, sizeof(*n));
    SL_ASSERT(grown && n);
    c->nodes = grown;
    c->nodes[c->nodes_n++] = n;
    n->c = c;
    n->at.id = id;
    n->at.port = port;
    snprintf(n->at.host, sizeof(n->at.host), "%.*s", (int)host_n, host);
    fiber_mutex_init(&n->lock);
    return n;
}

// The bootstrap address that this broker has, so that its connection goes on being used.
static struct client_node *find_nameless(struct client *c, struct kp_str host, int32_t port)
{
    for (uint32_t i = 0; i < c->nodes_n; i++) {
        struct client_address *at = &c->nodes[i]->at;
        if (at->id < 0 && at->port == port && kp_str_eq(kp_str_of(at->host), host))
            return c->nodes[i];
    }
    return NULL;
}

// One of a list's addresses: [protocol://]host[:port]. The protocol is there when somebody took it from `listeners`.
static int parse_one(struct client *c, const char *one)
{
    const char *sep = strstr(one, "://"), *host = sep ? sep + 3 : one;
    if (sep && link_security_protocol(c->security) == CFG_PLAINTEXT &&
        (strncasecmp(one, "SSL", 3) == 0 || strncasecmp(one, "SASL", 4) == 0))
        return client_fail(
            c, -EINVAL, "%s: the client's settings (-X FILE) need a security.protocol other than PLAINTEXT",
            one);
    const char *end = host + strlen(host), *colon = strrchr(host, ':');
    long port = CLIENT_PORT;
    if (*host == '[') {
        const char *close = strchr(host, ']');
        colon = close && close[1] == ':' ? close + 1 : NULL;
        if (!close || (close[1] && !colon))
            return client_fail(c, -EINVAL, "%s: must be host:port or [address]:port", one);
        host++;
        end = close;
    } else if (colon && strchr(host, ':') == colon) {
        end = colon;
    } else if (colon) {
        colon = NULL; // an IPv6 address without brackets
    }
    if (colon) {
        char *rest;
        port = strtol(colon + 1, &rest, 10);
        if (!isdigit((unsigned char)colon[1]) || *rest || port < 1 || port > 65535)
            return client_fail(c, -EINVAL, "%s: the port must be between 1 and 65535", one);
    }
    if (host == colon) { // ":9092", as Java resolves an empty name
        host = "localhost";
        end = host + strlen(host);
    }
    if (end == host || end - host > 255)
        return client_fail(c, -EINVAL, "%s: must be host:port", *one ? one : "an empty address");
    if (!find_nameless(c, (struct kp_str){host, (int32_t)(end - host)}, (int32_t)port))
        client_node_add(c, -1, host, (size_t)(end - host), (uint16_t)port);
    return 0;
}

int client_nodes_bootstrap(struct client *c)
{
    char *copy = strdup(c->bootstrap), *save = NULL;
    int rc = 0;
    SL_ASSERT(copy);
    for (char *one = strtok_r(copy, ", \t\r\n", &save); one && !rc; one = strtok_r(NULL, ", \t\r\n", &save))
        rc = parse_one(c, one);
    if (!rc && !c->nodes_n)
        rc = client_fail(c, -EINVAL, "no broker is named: must be host:port,...");
    free(copy);
    return rc;
}

struct client_node *client_node_find(struct client *c, int32_t id)
{
    for (uint32_t i = 0; i < c->nodes_n; i++)
        if (c->nodes[i]->at.id == id)
            return c->nodes[i];
    return NULL;
}

void client_nodes_take(struct client *c, const struct kp_metadata_response *m)
{
    for (int32_t i = 0; i < m->brokers_n; i++) {
        struct kp_metadata_response_metadata_response_broker told = m->brokers[i], *b = &told;
        if (c->home && c->home->id == b->node_id) {
            b->host = kp_str_of(c->home->host);
            b->port = c->home->port;
        }
        struct client_node *n = client_node_find(c, b->node_id);
        if (b->host.n <= 0 || b->host.n > 255 || b->port < 1 || b->port > 65535 || b->node_id < 0)
            continue;
        if (!n)
            n = find_nameless(c, b->host, b->port);
        if (!n)
            n = client_node_add(c, b->node_id, b->host.p, (size_t)b->host.n, (uint16_t)b->port);
        n->at.id = b->node_id;
        if (n->at.port == b->port && kp_str_eq(kp_str_of(n->at.host), b->host))
            continue;
        snprintf(n->at.host, sizeof(n->at.host), "%.*s", b->host.n, b->host.p);
        n->at.port = (uint16_t)b->port;
        n->reached[0] = 0;
        if (n->link.r && !n->link.broken)
            link_close(&n->link);
    }
    c->cluster_id[0] = 0;
    if (m->cluster_id.n > 0 && (size_t)m->cluster_id.n < sizeof(c->cluster_id))
        snprintf(c->cluster_id, sizeof(c->cluster_id), "%.*s", m->cluster_id.n, m->cluster_id.p);
    c->controller = m->controller_id;
    c->learnt = m->brokers_n > 0;
}

// ---- connecting ---------------------------------------------------------------------------------------------------
static uint32_t left_ms(const struct client *c, uint64_t deadline)
{
    uint64_t now = io_now_ns(reactor_io(c->r));
    return deadline > now ? (uint32_t)((deadline - now) / MS) + 1 : 1;
}

// A broker says nothing to a client of the wrong protocol: how far the connection came tells which one is missing.
static const char *why_closed(const struct client_node *n)
{
    enum cfg_protocol ours = link_security_protocol(n->c->security);
    if (n->c->served)
        return "the connection was closed";
    if (n->greeted && !cfg_protocol_sasl(ours))
        return "the connection was closed; if this listener requires authentication, the client's settings "
               "(-X FILE) need security.protocol=SASL_PLAINTEXT or SASL_SSL";
    if (n->link.bytes_in)
        return "the connection was closed";
    if (ours == CFG_SSL || ours == CFG_SASL_SSL)
        return "the connection was closed; if this listener has no TLS, security.protocol must be PLAINTEXT "
               "or SASL_PLAINTEXT";
    return "the connection was closed; if this listener uses TLS, the client's settings (-X FILE) need "
           "security.protocol=SSL or SASL_SSL";
}

int client_node_failed(struct client_node *n, int rc)
{
    const char *said = n->link.said[0]     ? n->link.said
                       : rc == -ECONNRESET ? why_closed(n)
                       : rc == -ETIMEDOUT  ? "no response in time"
                       : rc == -ENOLINK    ? "no response, and the broker has left the cluster"
                       : rc == -EBADMSG    ? "that port does not use the Kafka protocol, or requires TLS"
                       : rc == -EADDRNOTAVAIL || rc == -ENOENT || rc == -ENXIO ? "the name cannot be resolved"
                                                                               : strerror(-rc);
    return client_fail(n->c, rc, "%s:%u: %s", n->at.host, n->at.port, said);
}

// Where client_node keeps an API's versions: Kafka's keys have their own numbers, and ours the last places. -1: nowhere.
static int slot_of(int16_t key)
{
    enum { OWN_KEYS = 8, KAFKA_KEYS = CLIENT_KEYS - OWN_KEYS };
    if (key >= KEY_APPEND_AT && key < KEY_APPEND_AT + OWN_KEYS)
        return KAFKA_KEYS + key - KEY_APPEND_AT;
    return key >= 0 && key < KAFKA_KEYS ? key : -1;
}

static void versions_take(struct client_node *n, const struct kp_api_versions_response *m)
{
    memset(n->max, 0xff, sizeof(n->max));
    for (int32_t i = 0; i < m->api_keys_n; i++) {
        int k = slot_of(m->api_keys[i].api_key);
        if (k < 0)
            continue;
        n->min[k] = m->api_keys[i].min_version;
        n->max[k] = m->api_keys[i].max_version;
    }
}

static bool checks_identity(const struct client_node *n)
{
    const char *enabled =
        n->c->security ? link_security_get(n->c->security, "metadata.cluster.check.enable") : NULL;
    return n->at.id >= 0 && n->c->cluster_id[0] && !(enabled && strcasecmp(enabled, "false") == 0);
}

// A bootstrap address may have become a broker's, which is checked. It has to serve again if the whole cluster was replaced.
static int on_misrouted(struct client_node *n)
{
    n->misrouted = true;
    if (!n->link.broken)
        link_close(&n->link);
    client_nodes_bootstrap(n->c);
    return client_fail(
        n->c, -EHOSTUNREACH,
        "%s:%u does not lead to broker %d of cluster %s: check advertised.listeners, DNS and load "
        "balancers, or set metadata.cluster.check.enable=false behind a proxy that changes these ids",
        n->at.host, n->at.port, n->at.id, n->c->cluster_id);
}

// The first words on a connection. A broker that does not know our version of ApiVersions names its own.
static int greet(struct client_node *n, uint64_t deadline)
{
    bool check = checks_identity(n);
    struct kp_api_versions_request req = {.client_software_name = KP_STR_LIT("sluice"),
                                          .client_software_version = KP_STR_LIT(SLUICE_VERSION),
                                          .cluster_id = check ? kp_str_of(n->c->cluster_id) : KP_STR_NULL,
                                          .node_id = check ? n->at.id : -1};
    int16_t version = kp_api_find(KEY_API_VERSIONS)->max;
    int rc = 0;
    for (int tries = 0; tries < 2; tries++) {
        struct kp_api_versions_response resp;
        struct ask a;
        rc = ask_wait(&n->link, &a, KEY_API_VERSIONS, version, &req, &resp, left_ms(n->c, deadline));
        int16_t error = rc ? 0 : resp.error_code;
        if (!rc)
            versions_take(n, &resp);
        ask_free(&a);
        if (rc || !error)
            return rc ? client_node_failed(n, rc) : 0;
        if (error == KERR_REBOOTSTRAP_REQUIRED)
            return on_misrouted(n);
        if (error != KERR_UNSUPPORTED_VERSION)
            return client_fail(n->c, -EPROTO, "%s:%u: ApiVersions: %s", n->at.host, n->at.port,
                               kerr_name(error));
        version = SL_MAX(SL_MIN(n->max[KEY_API_VERSIONS], version), (int16_t)0);
    }
    return client_fail(n->c, -EPROTO, "%s:%u: no version of ApiVersions is supported", n->at.host,
                       n->at.port);
}

// False: the address has neither accepted nor refused within its share of the time that is left.
static bool responds(struct client_node *n, uint64_t deadline, int addresses)
{
    uint64_t until = io_now_ns(reactor_io(n->c->r)) + left_ms(n->c, deadline) * MS / (uint64_t)addresses;
    while (n->link.connecting && io_now_ns(reactor_io(n->c->r)) < until)
        fiber_sleep(MS);
    return !n->link.connecting;
}

// Tries the addresses that the name has, one after the other.
static int dial(struct client_node *n, uint64_t deadline)
{
    char hosts[CLIENT_ADDRESSES][CLIENT_HOST_MAX];
    int count = n->c->resolve ? n->c->resolve(n->at.host, hosts) : 1, rc = -EHOSTUNREACH;
    if (!n->c->resolve)
        snprintf(hosts[0], sizeof(hosts[0]), "%s", n->at.host);
    if (count <= 0 && n->reached[0]) { // a mirror or a registry outlasts a failure of DNS
        memcpy(hosts[0], n->reached, sizeof(hosts[0]));
        count = 1;
    }
    if (count <= 0)
        return client_fail(n->c, -EHOSTUNREACH, "%s:%u: this machine cannot resolve the name", n->at.host,
                           n->at.port);
    n->c->resolved = true;
    for (int i = 0; i < count && rc; i++) {
        if (n->link.r)
            link_end(&n->link);
        link_open(&n->link, n->c->r, n->c->id, hosts[i], n->at.port);
        link_secure(&n->link, n->c->security, n->at.host);
        if (i + 1 < count && !responds(n, deadline, count - i))
            continue;
        rc = greet(n, deadline);
        if (!rc)
            memcpy(n->reached, hosts[i], sizeof(n->reached));
        if (rc == -ETIMEDOUT || rc == -ENOLINK || rc == -ECONNRESET || n->link.said[0] || n->misrouted)
            break; // somebody is there
    }
    return rc;
}

int client_node_open(struct client_node *n, uint64_t deadline)
{
    int rc = 0;
    fiber_lock(&n->lock);
    if (!n->link.r || n->link.broken || !n->greeted) {
        n->greeted = n->misrouted = false;
        rc = n->c->given_up ? client_node_failed(n, -ECANCELED) : dial(n, deadline);
        n->greeted = !rc;
        n->c->worked |= !rc;
    }
    fiber_unlock(&n->lock);
    return rc;
}

void client_node_free(struct client_node *n)
{
    if (n->link.r)
        link_end(&n->link);
    free(n);
}

// ---- asking -------------------------------------------------------------------------------------------------------
int client_node_version(struct client_node *n, int16_t api, int16_t below)
{
    const struct kp_api *ours = kp_api_find(api);
    int k = slot_of(api);
    SL_ASSERT(ours && k >= 0);
    int16_t v = SL_MIN(ours->max, n->max[k]);
    if (below)
        v = SL_MIN(v, (int16_t)(below - 1));
    bool lists_segments =
        api == KEY_LIST_OFFSETS && below == 1; // only version 0 does, and the caller has named it
    if ((lists_segments ? v == 0 : v >= ask_oldest_version(ours)) && v >= n->min[k])
        return v;
    if (n->max[k] < 0 && n->max[KEY_METADATA] < 0 && n->max[KEY_VOTE] >= 0)
        return client_fail(n->c, -EPROTONOSUPPORT,
                           "%s:%u is a controller listener, which does not serve %s: use the address of a "
                           "broker's client listener",
                           n->at.host, n->at.port, ours->name);
    if (n->max[k] < 0)
        return client_fail(n->c, -EPROTONOSUPPORT, "%s:%u does not support %s", n->at.host, n->at.port,
                           ours->name);
    return client_fail(n->c, -EPROTONOSUPPORT,
                       "%s:%u supports %s in versions %d to %d, and this client supports none of them",
                       n->at.host, n->at.port, ours->name, n->min[k], n->max[k]);
}

int client_node_ask(struct client_node *n, int16_t api, int16_t version, const void *req, void *resp,
                    struct arena *a, uint64_t deadline)
{
    struct ask k;
    struct idle_limit limit;
    bool idle = n->c->limits_idle_time;
    if (kp_message_find(KP_KIND_REQUEST, api)->size(req, version) < 0)
        return client_fail(n->c, -EINVAL, "%s:%u: its version %d of %s cannot carry this request", n->at.host,
                           n->at.port, version, kp_api_find(api)->name);
    if (idle)
        idle_limit_begin(&limit, &n->link, left_ms(n->c, deadline));
    int rc = ask_into(&n->link, &k, api, version, req, resp, a, idle ? 0 : left_ms(n->c, deadline));
    if (idle)
        idle_limit_end(&limit);
    ask_free(&k);
    n->c->served |= !rc;
    n->c->shut_out += rc == -ECONNRESET && !n->c->served;
    return rc ? client_node_failed(n, rc) : 0;
}
