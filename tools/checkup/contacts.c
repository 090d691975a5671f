// This file keeps a prober's connections, and asks each broker about itself.
#include "tools/checkup/prober_private.h"

#include <stdio.h>

#include "engine/base/must.h"
#include "proto/checkup.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/metadata_request.h"

enum { TIMEOUT_MS = 5000, FENCED_TIMEOUT_MS = 2000 }; // a fenced broker can only add the reason
enum { VISIT_STACK = 1 << 20 };                       // the resolver and TLS run on it

static void set_address(struct contact *to, const struct client_address *home, const listed_broker *b)
{
    bool at_home = home && home->id == b->broker_id;
    struct kp_str host = at_home ? kp_str_of(home->host) : b->host;
    bool v6 = host.n > 0 && memchr(host.p, ':', (size_t)host.n);
    (void)snprintf(to->address, sizeof(to->address), "%s%.*s%s:%d", v6 ? "[" : "", SL_MIN(host.n, 255),
                   host.p, v6 ? "]" : "", at_home ? home->port : b->port);
}

struct contact *contact_of(const struct prober *c, const listed_broker *b)
{
    struct contact wanted, *to = c->contacts;
    set_address(&wanted, c->cfg.home, b);
    while (to && strcmp(to->address, wanted.address) != 0)
        to = to->next;
    return to;
}

static struct contact *add_contact(struct prober *c, const listed_broker *b)
{
    struct contact **last = &c->contacts, *to = must_calloc(1, sizeof(*to));
    *to = (struct contact){.prober = c, .id = -1};
    set_address(to, c->cfg.home, b);
    while (*last)
        last = &(*last)->next;
    return *last = to;
}

static void drop_contact(struct contact **at)
{
    struct contact *gone = *at;
    *at = gone->next;
    if (gone->client)
        client_destroy(gone->client);
    free(gone);
}

struct prober *prober_create(const struct client *bootstrap, const struct client_config *cfg)
{
    struct prober *c = must_calloc(1, sizeof(*c));
    c->cfg = *cfg;
    c->cfg.timeout_ms = cfg->timeout_ms ? cfg->timeout_ms : TIMEOUT_MS;
    for (uint32_t i = 0; i < client_nodes_n(bootstrap); i++) {
        const struct client_address *a = client_node(bootstrap, i);
        add_contact(c, &(listed_broker){.broker_id = a->id, .host = kp_str_of(a->host), .port = a->port})
            ->bootstrap = true;
    }
    return c;
}

void prober_destroy(struct prober *c)
{
    while (c->contacts)
        drop_contact(&c->contacts);
    free(c);
}

void prober_give_up(struct prober *c)
{
    c->given_up = true;
    for (struct contact *to = c->contacts; to; to = to->next)
        if (to->client)
            client_give_up(to->client);
}

void contacts_prune(struct prober *c)
{
    for (struct contact **at = &c->contacts; *at;) {
        if ((*at)->bootstrap || (*at)->visit.listed)
            at = &(*at)->next;
        else
            drop_contact(at);
    }
}

int contact_ask(struct contact *to, int16_t api, const void *req, void *resp)
{
    return client_ask(to->client, (struct client_to){.no_retry = true}, api, req, resp, to->prober->k->arena);
}

// ---- visits -----------------------------------------------------------------------------------------------------------
static void spawn(struct contact *to, fiber_fn fn)
{
    must_have(fiber_spawn(reactor_current(), fn, to, VISIT_STACK));
    fiber_wait_add(&to->prober->visits, 1);
}

static void fail(struct contact *to, int rc, const char *why)
{
    to->visit.rc = rc;
    to->visit.error = checkup_text(to->prober->k, "%s", why);
}

// Kafka before 2.8 has no DescribeCluster.
static int describe_by_metadata(struct contact *to, struct kp_describe_cluster_response *out)
{
    struct kp_metadata_request req;
    struct kp_metadata_response m;
    kp_metadata_request_init(&req);
    int rc = contact_ask(to, KEY_METADATA, &req, &m);
    if (rc)
        return rc;
    *out = (struct kp_describe_cluster_response){
        .cluster_id = m.cluster_id, .controller_id = m.controller_id, .brokers_n = m.brokers_n};
    out->brokers = must_array(to->prober->k->arena, (size_t)m.brokers_n, sizeof(*out->brokers));
    for (int32_t i = 0; i < m.brokers_n; i++)
        out->brokers[i] = (listed_broker){.broker_id = m.brokers[i].node_id,
                                          .host = m.brokers[i].host,
                                          .port = m.brokers[i].port,
                                          .rack = m.brokers[i].rack};
    return 0;
}

static int describe_cluster(struct contact *to)
{
    struct kp_describe_cluster_response *out = &to->visit.cluster;
    uint32_t timeout = to->prober->cfg.timeout_ms;
    client_set_timeout(to->client, to->fenced ? SL_MIN(timeout, (uint32_t)FENCED_TIMEOUT_MS) : timeout);
    int version = client_version(to->client, (struct client_to){.no_retry = true}, KEY_DESCRIBE_CLUSTER);
    const struct kp_describe_cluster_request req = {.endpoint_type = 1,
                                                    .include_fenced_brokers = version >= 2};
    int rc = version < 0 ? version : contact_ask(to, KEY_DESCRIBE_CLUSTER, &req, out);
    client_set_timeout(to->client, timeout);
    return rc == -EPROTONOSUPPORT || (!rc && out->error_code) ? describe_by_metadata(to, out) : rc;
}

static void discover_fiber(void *arg)
{
    struct contact *to = arg;
    struct prober *c = to->prober;
    struct client_config cfg = c->cfg;
    char err[512] = "the check was cancelled";
    cfg.brokers = to->address;
    if (!to->client && !c->given_up)
        to->client = client_create(reactor_current(), &cfg, err, sizeof(err));
    int rc = to->client ? describe_cluster(to) : -EINVAL;
    if (rc)
        fail(to, rc, to->client ? client_error(to->client) : err);
    for (int32_t i = 0; !rc && i < to->visit.cluster.brokers_n; i++) {
        const listed_broker *b = &to->visit.cluster.brokers[i];
        struct contact *other = contact_of(c, b);
        if (!other) {
            other = add_contact(c, b);
            spawn(other, discover_fiber);
        }
        if (!other->visit.listed || !b->is_fenced) { // a new broker may have the address of a fenced one
            other->id = b->broker_id;
            other->fenced = b->is_fenced;
        }
        other->visit.listed = true;
    }
    fiber_wait_done(&c->visits);
}

static void take_report(const struct checkup *k, struct visit *v)
{
    v->version = "Kafka";
    for (int32_t i = 0; i < v->report.configs_n; i++) {
        struct kp_str name = v->report.configs[i].name, value = v->report.configs[i].value;
        if (value.n <= 0)
            continue;
        const char *text = checkup_text(k, "%.*s", value.n, value.p);
        if (kp_str_eq(name, KP_STR_LIT(KP_VERSION)))
            v->version = text;
        else if (kp_str_eq(name, KP_STR_LIT(KP_METADATA_END)))
            v->metadata_end = strtoll(text, NULL, 10);
    }
}

static void report_fiber(void *arg)
{
    struct contact *to = arg;
    const struct checkup *k = to->prober->k;
    const struct config_query q = {
        {.node = to->id, .no_retry = true}, RESOURCE_BROKER, .keys = CONFIG_KEYS(KP_HEALTH)};
    config_list report;
    int rc = client_describe_configs(to->client, q, &report, k->arena);
    if (rc && rc != -EPROTONOSUPPORT) {
        fail(to, rc, client_error(to->client));
    } else if (!report.error_code) {
        to->visit.report = report;
        take_report(k, &to->visit);
    }
    fiber_wait_done(&to->prober->visits);
}

void contacts_visit(struct prober *c)
{
    const struct contact *first = NULL;
    for (struct contact *to = c->contacts; to; to = to->next) {
        to->visit = (struct visit){0};
        spawn(to, discover_fiber);
    }
    fiber_wait(&c->visits);
    for (struct contact *to = c->contacts; to; to = to->next) {
        if (to->visit.error)
            continue;
        first = first ? first : to;
        if (!kp_str_eq(to->visit.cluster.cluster_id, first->visit.cluster.cluster_id))
            fail(to, -EPROTO, checkup_text(c->k, "%s: another cluster responds there", to->address));
        else if (to->visit.listed)
            spawn(to, report_fiber);
    }
    fiber_wait(&c->visits);
}
