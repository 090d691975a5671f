// `sluice cluster` shows every node as the brokers' metadata and the quorum's leader know it, and the health
// that each broker reports.
#include "engine/base/sort.h"
#include "engine/io/fiber.h"
#include "engine/shard/health.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/commands/waiting.h"

#include <stdlib.h>

enum { SILENT_MS = 5000 };                          // a voter that runs fetches twice a second
enum { HEALTH_MS = 2000, CHECKUP_STACK = 1 << 20 }; // the resolver and TLS run on it

#define COLUMNS "#node roles address rack state quorum #lag #leads #replicas #in_sync"

struct row {
    int32_t id;
    bool broker, serves, voter, silent;
    bool joining;              // it is to vote, and does not yet
    int64_t observed_at;       // its last fetch as an observer, in ms of the leader's clock; 0: none
    const char *quorum, *rack; // NULL: not known
    char address[280];
    const char *sickness;                  // NULL: it reports none, or does not respond
    int64_t lag, leads, replicas, in_sync; // lag: records of the metadata; -1: not known
};
struct rows {
    struct row *v;
    uint32_t n;
};

// Valid until the next call.
static struct row *row_of(struct rows *all, int32_t id)
{
    for (uint32_t i = 0; i < all->n; i++)
        if (all->v[i].id == id)
            return &all->v[i];
    struct row *v = realloc(all->v, (all->n + 1) * sizeof(*v));
    SL_ASSERT(v);
    all->v = v;
    v[all->n] = (struct row){.id = id, .lag = -1};
    return &v[all->n++];
}

static void set_address(struct row *r, struct kp_str host, int32_t port)
{
    if (!r->address[0] && host.n > 0)
        snprintf(r->address, sizeof(r->address), "%.*s:%d", SL_MIN(host.n, 255), host.p, port);
}

static void add_brokers(struct cli *c, struct rows *all)
{
    const struct client_to any = {0};
    const struct kp_describe_cluster_request req = {
        .endpoint_type = 1,
        .include_fenced_brokers = client_version(c->client, any, KEY_DESCRIBE_CLUSTER) >= 2};
    struct kp_describe_cluster_response resp;
    if (!cli_ask(c, any, KEY_DESCRIBE_CLUSTER, &req, &resp))
        return;
    for (int32_t i = 0; i < resp.brokers_n; i++) {
        struct row *r = row_of(all, resp.brokers[i].broker_id);
        r->broker = true;
        r->serves = !resp.brokers[i].is_fenced;
        r->rack = cli_text(c, resp.brokers[i].rack);
        set_address(r, resp.brokers[i].host, resp.brokers[i].port);
    }
}

struct checkup {
    struct cli *c;
    struct row *row;
    struct fiber_wait *all;
};

static void take_verdict(const struct checkup *k, struct kp_str text)
{
    if (kp_str_eq(text, KP_STR_LIT(HEALTH_JOINING)) ||
        kp_str_eq(text, KP_STR_LIT(HEALTH_NOT_READY HEALTH_JOINING "; " HEALTH_FENCED)))
        k->row->joining = true;
    else if (!kp_str_eq(text, KP_STR_LIT(HEALTH_NOT_READY HEALTH_FENCED)))
        k->row->sickness = cli_text(k->c, text);
}

// With a client of its own: that of the command knows no fenced broker, and is too patient with one that is down.
static void checkup_fiber(void *arg)
{
    const struct checkup *k = arg;
    char address[sizeof(k->row->address) + 2], err[256];
    const char *at = k->row->address, *port = strrchr(at, ':');
    bool v6 = strchr(at, ':') != port;
    snprintf(address, sizeof(address), "%s%.*s%s%s", v6 ? "[" : "", (int)(port - at), at, v6 ? "]" : "",
             port);
    const struct client_config cfg = {.brokers = address,
                                      .id = "sluice",
                                      .timeout_ms = HEALTH_MS,
                                      .resolve = client_resolve,
                                      .security = k->c->security};
    const struct kp_describe_cluster_request req = {.endpoint_type = 1};
    struct kp_describe_cluster_response resp;
    struct client *client = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (client &&
        !client_ask(client, (struct client_to){.once = true}, KEY_DESCRIBE_CLUSTER, &req, &resp,
                    &k->c->arena) &&
        !resp.error_code && resp.error_message.n > 0)
        take_verdict(k, resp.error_message);
    if (client)
        client_destroy(client);
    fiber_wait_done(k->all);
}

// A broker that is not healthy says why in the ErrorMessage of a DescribeCluster that has no error.
static void add_health(struct cli *c, struct rows *all)
{
    struct fiber_wait wait = {0};
    struct checkup *v = calloc(all->n + 1, sizeof(*v));
    SL_ASSERT(v);
    for (uint32_t i = 0; i < all->n; i++) {
        v[i] = (struct checkup){c, &all->v[i], &wait};
        if (all->v[i].address[0] && fiber_spawn(reactor_current(), checkup_fiber, &v[i], CHECKUP_STACK))
            fiber_wait_add(&wait, 1);
    }
    fiber_wait(&wait);
    free(v);
}

static void add_partition(struct rows *all, const struct kp_metadata_response_metadata_response_partition *p)
{
    for (int32_t i = 0; i < p->replica_nodes_n; i++) {
        struct row *r = row_of(all, p->replica_nodes[i]);
        r->broker = true;
        r->replicas++;
        r->leads += r->id == p->leader_id;
    }
    for (int32_t i = 0; i < p->isr_nodes_n; i++)
        row_of(all, p->isr_nodes[i])->in_sync++;
}

static void add_members(struct rows *all, const struct kp_describe_quorum_response_partition_data *q)
{
    int64_t now = -1; // by the leader's clock
    for (int32_t i = 0; i < q->current_voters_n; i++)
        now = SL_MAX(now, q->current_voters[i].last_fetch_timestamp);
    for (int32_t i = 0; i < q->observers_n + q->current_voters_n; i++) {
        bool voter = i >= q->observers_n;
        const struct kp_describe_quorum_response_replica_state *x =
            voter ? &q->current_voters[i - q->observers_n] : &q->observers[i];
        struct row *r = row_of(all, x->replica_id);
        r->voter = voter;
        if (voter) // a node with a new disk observes, while the voter with its id is the old disk
            r->joining |= r->observed_at > 0 && r->observed_at > x->last_fetch_timestamp;
        else
            r->observed_at = SL_MAX(r->observed_at, x->last_fetch_timestamp);
        r->quorum = !voter ? "observer" : r->id == q->leader_id ? "leader" : "voter";
        r->lag = x->log_end_offset < 0 ? -1 : SL_MAX(q->high_watermark - x->log_end_offset, (int64_t)0);
        r->silent = r->id != q->leader_id && now - x->last_fetch_timestamp > SILENT_MS;
    }
}

static void add_quorum(struct cli *c, struct rows *all)
{
    struct kp_describe_quorum_request_partition_data part = {0};
    struct kp_describe_quorum_request_topic_data topic = {KP_STR_LIT("__cluster_metadata"), &part, 1};
    const struct kp_describe_quorum_request req = {&topic, 1};
    struct kp_describe_quorum_response resp;
    int rc = client_ask(c->client, (struct client_to){0}, KEY_DESCRIBE_QUORUM, &req, &resp, &c->arena);
    if (rc) {
        if (rc != -EPROTONOSUPPORT) // Kafka with ZooKeeper has no quorum
            cli_error(c, "no active controller responds: %s", client_error(c->client));
        return;
    }
    const struct kp_describe_quorum_response_partition_data *q =
        resp.topics_n > 0 && resp.topics[0].partitions_n > 0 ? resp.topics[0].partitions : NULL;
    if (!q || q->error_code) {
        cli_refused(c, "quorum of", c->brokers, q ? q->error_code : resp.error_code, resp.error_message);
        return;
    }
    out_say(&c->out, "active controller %d in epoch %d, metadata up to offset %lld\n\n", q->leader_id,
            q->leader_epoch, (long long)q->high_watermark);
    add_members(all, q);
    for (int32_t i = 0; i < resp.nodes_n; i++)
        if (resp.nodes[i].listeners_n > 0)
            set_address(row_of(all, resp.nodes[i].node_id), resp.nodes[i].listeners[0].host,
                        resp.nodes[i].listeners[0].port);
}

// Returns whether all is well with it.
static bool print_row(struct out *o, const struct row *r)
{
    const char *trouble = r->sickness                              ? "sick"
                          : r->broker && !r->serves                ? "fenced"
                          : r->silent                              ? "silent"
                          : r->in_sync < r->replicas || r->joining ? "behind"
                                                                   : NULL;
    out_int(o, r->id);
    out_text(o, r->broker && r->voter ? "broker,controller"
                : r->broker           ? "broker"
                : r->voter            ? "controller"
                                      : NULL);
    out_text(o, r->address[0] ? r->address : NULL);
    out_text(o, r->rack);
    out_text(o, trouble ? trouble : "up");
    out_text(o, r->quorum);
    out_known(o, r->lag, out_int);
    out_int(o, r->leads);
    out_int(o, r->replicas);
    out_int(o, r->in_sync);
    if (o->form == OUT_JSON)
        out_text(o, r->sickness);
    return !trouble || (!r->broker && !r->voter);
}

static int by_id(const void *a, const void *b)
{
    const struct row *x = a, *y = b;
    return (x->id > y->id) - (x->id < y->id);
}

int cluster_nodes(struct cli *c)
{
    struct kp_metadata_response m;
    struct rows all = {0};
    bool well = true;
    if (!topic_metadata(c, NULL, 0, &m))
        return CLI_FAILED;
    for (int32_t t = 0; t < m.topics_n; t++)
        for (int32_t i = 0; i < m.topics[t].partitions_n; i++)
            add_partition(&all, &m.topics[t].partitions[i]);
    add_brokers(c, &all);
    add_health(c, &all);
    add_quorum(c, &all);
    sl_sort(all.v, all.n, sizeof(*all.v), by_id);
    out_begin(&c->out, c->out.form == OUT_JSON ? COLUMNS " reason" : COLUMNS);
    for (uint32_t i = 0; i < all.n; i++)
        well &= print_row(&c->out, &all.v[i]);
    out_end(&c->out);
    for (uint32_t i = 0; i < all.n && c->out.form != OUT_JSON; i++)
        if (all.v[i].sickness)
            cli_error(c, "node %d is sick: %s", all.v[i].id, all.v[i].sickness);
    char waiting[WAITING_TEXT_MAX];
    if (waiting_describe(&m, waiting))
        cli_error(c, "%s", waiting);
    free(all.v);
    return well ? cli_status(c) : CLI_FAILED;
}
