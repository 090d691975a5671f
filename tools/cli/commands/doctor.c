// `sluice doctor` finds out, from the client's side, why a client cannot work with a cluster. The usual
// reason: the address that a broker tells its clients (advertised.listeners) is not one that this machine
// reaches, or it leads to another cluster. It also lists the settings that a Sluice broker accepts without
// doing what they ask for, the findings of a checkup, and those of the production checklist.
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/config/config.h"
#include "engine/config/config_start.h"
#include "engine/config/memory_plan.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/health.h"
#include "tools/cli/commands/registry.h"
#include "tools/cli/commands/topic.h"

enum { LOOK_MS = 5000 };

struct look {
    bool answers;
    double ms;
    struct kp_metadata_response m;
    char error[512], resolved[CLIENT_HOST_MAX];
};

// What is said at host:port, by a client that knows nothing else.
static void look_at(struct cli *c, const char *host, uint16_t port, struct look *out)
{
    char at[CLIENT_HOST_MAX + 16], hosts[CLIENT_ADDRESSES][CLIENT_HOST_MAX];
    struct client_config cfg = {.brokers = at,
                                .id = "sluice",
                                .timeout_ms = c->timeout_ms ? c->timeout_ms : LOOK_MS,
                                .resolve = client_resolve,
                                .security = c->security};
    struct kp_metadata_request req;
    *out = (struct look){0};
    snprintf(at, sizeof(at), strchr(host, ':') ? "[%s]:%u" : "%s:%u", host, port);
    if (client_resolve(host, hosts) > 0)
        snprintf(out->resolved, sizeof(out->resolved), "%s", hosts[0]);
    struct client *k = client_create(reactor_current(), &cfg, out->error, sizeof(out->error));
    if (!k)
        return;
    struct io *io = reactor_io(reactor_current());
    uint64_t begin = io_now_ns(io);
    kp_metadata_request_init(&req);
    out->answers = client_ask(k, (struct client_to){0}, KEY_METADATA, &req, &out->m, &c->arena) == 0;
    out->ms = (double)(io_now_ns(io) - begin) / 1e6;
    if (!out->answers)
        snprintf(out->error, sizeof(out->error), "%s", client_error(k));
    client_destroy(k);
}

void doctor_row(struct cli *c, const char *check, const char *where, enum checkup_level level,
                const char *text)
{
    bool problem = level == CHECKUP_DEGRADED || level == CHECKUP_UNAVAILABLE;
    out_text(&c->out, check);
    out_text(&c->out, where);
    out_text(&c->out, problem ? "problem" : level == CHECKUP_OK ? "ok" : checkup_level_name(level));
    out_text(&c->out, text);
    c->failures += problem || (level != CHECKUP_OK && cli_flag(c, "production"));
}

static void finding(struct cli *c, const char *check, const char *where, bool ok, const char *said)
{
    doctor_row(c, check, where, ok ? CHECKUP_OK : CHECKUP_DEGRADED, said);
}

// What to do about an advertised address that does not work, while the one of the command line does.
static void advise(struct sbuf *b, const struct look *there, const struct client_address *first)
{
    if (!there->resolved[0])
        sbuf_puts(b, "this machine cannot resolve the name");
    else
        sbuf_puts(b, there->error);
    sbuf_printf(b,
                ". The broker advertises this address: set advertised.listeners to one that clients can "
                "reach (you connected to %s:%u), or add a listener for this network",
                first->host, first->port);
}

// A warning does not change the exit status: clients can work.
static void warn_of_setting(struct cli *c, const char *where, const config_entry *s)
{
    if (s->value.n < 0 || s->config_source == CFG_ORIGIN_DEFAULT)
        return;
    const char *key = cli_text(c, s->name), *value = cli_text(c, s->value);
    const char *lost = s->config_source == CFG_ORIGIN_STATIC_BROKER ? config_unsupported(key, value)
                                                                    : config_unsupported_dynamic(key, value);
    char said[400];
    if (!lost)
        return;
    snprintf(said, sizeof(said), "%s: %s", key, lost);
    doctor_row(c, "setting", where, CHECKUP_WARNING, said);
}

static void show_memory_plan(struct cli *c, const char *where, const config_entry *s)
{
    if (!kp_str_eq(s->name, KP_STR_LIT("sluice.memory.plan")) || s->value.n <= 0)
        return;
    const char *plan = cli_text(c, s->value);
    doctor_row(c, "memory", where, strstr(plan, MEMORY_PLAN_EXCEEDED) ? CHECKUP_WARNING : CHECKUP_OK, plan);
}

const config_list *doctor_describe(struct cli *c, int32_t node, const char *key)
{
    const struct config_query q = {
        {.route = CLIENT_NODE, .node = node}, RESOURCE_BROKER, .keys = key ? CONFIG_KEYS(key) : NULL};
    config_list *list = must_array(&c->arena, 1, sizeof(*list));
    return client_describe_configs(c->client, q, list, &c->arena) || list->resource_type == RESOURCE_MISSING
               ? NULL
               : list;
}

// Reports nothing about Apache Kafka.
static void check_settings(struct cli *c, int32_t node, const char *where)
{
    const config_list *all = doctor_describe(c, node, NULL);
    bool sluice = all && config_list_find(all, "sluice.placement");
    for (int32_t i = 0; sluice && i < all->configs_n; i++) {
        show_memory_plan(c, where, &all->configs[i]);
        warn_of_setting(c, where, &all->configs[i]);
    }
}

// A warning with the value of the broker's state `key` between two texts, unless that value is empty.
static void warn_of_disk(struct cli *c, int32_t node, const char *where, const char *key, const char *before,
                         const char *after)
{
    const config_list *r = doctor_describe(c, node, key);
    struct sbuf said;
    if (!r || r->configs_n != 1 || r->configs[0].value.n <= 0)
        return;
    sbuf_init(&said);
    sbuf_printf(&said, "%s%s: %s", before, cli_text(c, r->configs[0].value), after);
    doctor_row(c, "disk", where, CHECKUP_WARNING, sbuf_cstr(&said));
    sbuf_free(&said);
}

static void check_disk(struct cli *c, int32_t node, const char *where)
{
    warn_of_disk(c, node, where, "sluice.disk.limit.reached", "a data volume is at its ",
                 "producers wait for the disk");
    warn_of_disk(c, node, where, "sluice.disk.shared.folders", "",
                 "after a kill, a write that the file system delays can damage acknowledged records, and a "
                 "broker outside this mount may not see the lock. For data that matters use a local file "
                 "system or a named volume");
}

static void check_shards(struct cli *c, int32_t node, const char *where)
{
    const config_list *r = doctor_describe(c, node, "sluice.shards.advice");
    if (!r || r->configs_n != 1 || r->configs[0].value.n <= 0)
        return;
    doctor_row(c, "shards", where, CHECKUP_WARNING, cli_text(c, r->configs[0].value));
}

static void check_store(struct cli *c, int32_t node, const char *where)
{
    const config_list *r = doctor_describe(c, node, "sluice.tier.store.problem");
    char said[300];
    if (!r || r->configs_n != 1 || r->configs[0].value.n <= 0)
        return;
    snprintf(said, sizeof(said), "the remote store %s. The log of broker %d names the cause and the remedy",
             cli_text(c, r->configs[0].value), node);
    finding(c, "tiered storage", where, false, said);
}

// A cluster of which only one broker is up still has partitions with several replicas, which the checkup reports.
static void check_single_replica(struct cli *c, const struct kp_metadata_response *m, const char *where)
{
    bool single = m->brokers_n == 1;
    for (int32_t t = 0; t < m->topics_n; t++)
        for (int32_t i = 0; i < m->topics[t].partitions_n; i++)
            single &= m->topics[t].partitions[i].replica_nodes_n <= 1;
    const config_list *all = single ? doctor_describe(c, m->brokers[0].node_id, NULL) : NULL;
    bool sluice = all && config_list_find(all, "sluice.placement");
    for (int32_t i = 0; sluice && i < all->configs_n; i++) {
        if (all->configs[i].value.n <= 0 || all->configs[i].config_source == CFG_ORIGIN_DEFAULT)
            continue;
        const char *key = cli_text(c, all->configs[i].name), *value = cli_text(c, all->configs[i].value);
        const char *lost = config_single_replica(key, value);
        char said[400];
        if (!lost)
            continue;
        snprintf(said, sizeof(said), "there is only one broker: %s=%s %s", key, value, lost);
        doctor_row(c, "replication", where, CHECKUP_WARNING, said);
    }
}

static void check_broker(struct cli *c, const struct kp_metadata_response *m, int32_t i,
                         const struct client_address *first)
{
    const struct kp_metadata_response_metadata_response_broker *b = &m->brokers[i];
    const char *host = cli_text(c, b->host);
    char where[CLIENT_HOST_MAX + 64];
    struct look there;
    struct sbuf said;
    sbuf_init(&said);
    snprintf(where, sizeof(where), "%s:%d", host, b->port);
    look_at(c, host, (uint16_t)b->port, &there);
    bool same = there.answers && kp_str_eq(there.m.cluster_id, m->cluster_id);
    if (!there.answers)
        advise(&said, &there, first);
    else if (!same)
        sbuf_puts(&said, "another cluster responds there, and would receive the records. Set "
                         "advertised.listeners to an address of this broker that every client can reach");
    else
        sbuf_printf(&said, "broker %d responds in %.1f ms", b->node_id, there.ms);
    finding(c, "advertised address", where, same, sbuf_cstr(&said));
    sbuf_free(&said);
    if (!same)
        return;
    check_settings(c, b->node_id, where);
    check_disk(c, b->node_id, where);
    check_shards(c, b->node_id, where);
    check_store(c, b->node_id, where);
    check_single_replica(c, m, where);
    if (!i)
        registry_doctor(c, b->node_id);
}

static void check_health(struct cli *c, const struct checkup *k)
{
    if (k->writable && !k->under_replicated.count)
        finding(c, "partitions", "cluster", true,
                checkup_text(k, "%u in %d topics: 0 without a leader, 0 under-replicated", k->partitions,
                             k->metadata.topics_n));
    for (const struct checkup_finding *f = k->findings; f; f = f->next) {
        const struct checkup_node *n = checkup_node(k, f->node);
        doctor_row(c, f->check, n && n->address ? n->address : "cluster", f->level, f->text);
    }
    c->failures += k->verdict != CHECKUP_OK;
}

// Returns whether a broker is known to be Sluice.
static bool check_cluster(struct cli *c, const struct client_address *first)
{
    struct checkup k;
    if (!health_check(c, true, &k))
        return false;
    client_nodes_take(c->client, &k.metadata); // or it would ask a bootstrap broker, which may hang
    for (int32_t i = 0; i < k.metadata.brokers_n; i++)
        check_broker(c, &k.metadata, i, first);
    check_health(c, &k);
    doctor_offsets(c, &k);
    doctor_acls(c, &k);
    doctor_checklist(c, &k);
    for (const struct checkup_node *n = k.nodes; n < k.nodes + k.nodes_n; n++)
        if (n->version && strcmp(n->version, "Kafka") != 0)
            return true;
    return false;
}

int doctor(struct cli *c)
{
    const struct client_address *at = NULL;
    if (!cli_connect(c))
        return CLI_FAILED;
    out_begin(&c->out, "check where result finding");
    uint32_t n = client_nodes_n(c->client);
    for (uint32_t i = 0; i < n; i++) {
        const struct client_address *a = client_node(c->client, i);
        char where[CLIENT_HOST_MAX + 16];
        struct look l;
        struct sbuf said;
        sbuf_init(&said);
        snprintf(where, sizeof(where), "%s:%u", a->host, a->port);
        look_at(c, a->host, a->port, &l);
        if (l.answers)
            sbuf_printf(&said, "responds in %.1f ms", l.ms);
        else
            sbuf_printf(&said,
                        "%s. Is the broker running there, and do the firewall and the container's port "
                        "mapping allow the connection?",
                        l.resolved[0] ? l.error : "this machine cannot resolve the name");
        finding(c, "bootstrap address", where, l.answers, sbuf_cstr(&said));
        sbuf_free(&said);
        if (l.answers && !at)
            at = a;
    }
    bool sluice = at && check_cluster(c, at);
    out_end(&c->out);
    if (at)
        out_say(&c->out,
                "\nCheck the rest of the production checklist yourself: %scapacity, a "
                "private metrics port,\nalerts, acks=all in producers, and a rehearsed recovery.\n",
                sluice ? "`sluice crash-check`, " : "");
    return cli_status(c);
}
