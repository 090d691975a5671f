// `sluice status`, `cluster` and `may-stop` each print one side of a checkup.
#include "tools/cli/commands/health.h"

#include <stdlib.h>

#include "engine/base/text.h"
#include "engine/base/time_units.h"
#include "tools/cli/commands.h"
#include "tools/cli/when.h"

enum { RETRY_NS = 1000 * 1000 * 1000 };

// NULL: the failure was reported.
static struct prober *open_prober(struct cli *c)
{
    const struct client_config cfg = {
        .id = "sluice", .timeout_ms = c->timeout_ms, .resolve = client_resolve, .security = c->security};
    return cli_connect(c) ? prober_create(c->client, &cfg) : NULL;
}

// Reports the failure of its last run, if `rc` is one.
static void close_prober(struct cli *c, struct prober *prober, int rc)
{
    if (rc)
        cli_lost(c, client_fail(c->client, rc, "%s", prober_error(prober)));
    prober_destroy(prober);
}

bool health_check(struct cli *c, bool thorough, struct checkup *k)
{
    struct prober *prober = open_prober(c);
    if (!prober)
        return false;
    int rc = prober_run(prober, thorough, &c->arena, k);
    close_prober(c, prober, rc);
    return !rc;
}

// They go to standard error, so that the rows of a pipe stay as they are.
static void print_findings(struct cli *c, const struct checkup *k)
{
    struct sbuf line = {0};
    (void)fflush(c->out.to);
    for (const struct checkup_finding *f = k->findings; f && f->level > CHECKUP_OK; f = f->next) {
        sbuf_reset(&line);
        text_show(&line, f->text, strlen(f->text), NULL);
        (void)fprintf(stderr, "sluice: %s: %s\n", checkup_level_name(f->level), sbuf_cstr(&line));
    }
    sbuf_free(&line);
}

// ---- status -----------------------------------------------------------------------------------------------------------
#define SUMMARY_COLUMNS                                                                                      \
    "cluster #brokers #controller #topics #partitions #offline #under_replicated health #unwritable"

static void print_summary(struct cli *c, const struct checkup *k)
{
    const char *id = cli_text(c, k->metadata.cluster_id);
    struct out *o = &c->out;
    out_say(o, "cluster %s: %s\n%d topic%s, %u partition%s\n\n", id ? id : "-",
            checkup_level_name(k->verdict), k->metadata.topics_n, k->metadata.topics_n == 1 ? "" : "s",
            k->partitions, k->partitions == 1 ? "" : "s");
    out_begin(o, "broker address state #leads #replicas controller");
    for (uint32_t i = 0; i < k->nodes_n; i++) {
        const struct checkup_node *n = &k->nodes[i];
        if (!n->broker)
            continue;
        out_int(o, n->id);
        out_text(o, n->address);
        out_text(o, checkup_state_name(n->state));
        out_int(o, n->leads);
        out_int(o, n->replicas);
        out_bool(o, n->id == k->quorum.leader);
    }
    out_end(o);
}

static void print_summary_row(struct cli *c, const struct checkup *k)
{
    struct out *o = &c->out;
    struct sbuf reasons = {0};
    for (const struct checkup_finding *f = k->findings; f && f->level > CHECKUP_OK; f = f->next)
        sbuf_printf(&reasons, "%s%s", reasons.len ? "; " : "", f->text);
    out_begin(o, o->form == OUT_JSON ? SUMMARY_COLUMNS " reason" : SUMMARY_COLUMNS);
    out_text(o, cli_text(c, k->metadata.cluster_id));
    out_int(o, k->metadata.brokers_n);
    out_int(o, k->quorum.state == QUORUM_UNKNOWN ? k->metadata.controller_id : k->quorum.leader);
    out_int(o, k->metadata.topics_n);
    out_int(o, k->partitions);
    out_int(o, k->offline.count);
    out_int(o, k->under_replicated.count);
    out_text(o, checkup_level_name(k->verdict));
    out_int(o, k->unwritable);
    if (o->form == OUT_JSON)
        out_text(o, reasons.data);
    out_end(o);
    sbuf_free(&reasons);
}

int status_show(struct cli *c)
{
    struct checkup k;
    if (!health_check(c, false, &k))
        return CLI_FAILED;
    (c->out.form == OUT_TABLE ? print_summary : print_summary_row)(c, &k);
    print_findings(c, &k);
    return k.writable ? CLI_OK : CLI_FAILED;
}

// ---- cluster ----------------------------------------------------------------------------------------------------------
#define NODE_COLUMNS "#node roles address rack state quorum #lag #leads #replicas #in_sync version"

// NULL: there is none.
static const char *describe_maintenance(const struct checkup *k, const struct checkup_node *n)
{
    const char *text =
        checkup_text(k, "%s%s%s%s", n->demoted ? ", demoted" : "", n->cordoned ? ", cordoned" : "",
                     n->adding ? checkup_text(k, ", adding %u", n->adding) : "",
                     n->removing ? checkup_text(k, ", removing %u", n->removing) : "");
    return *text ? text + 2 : NULL;
}

static void print_node(struct out *o, const struct checkup *k, const struct checkup_node *n)
{
    static const char *const ROLES[2][2] = {{NULL, "controller"}, {"broker", "broker,controller"}};
    out_int(o, n->id);
    out_text(o, ROLES[n->broker][n->voter]);
    out_text(o, n->address);
    out_text(o, n->rack);
    out_text(o, checkup_state_name(n->state));
    out_text(o, n->voter      ? (n->id == k->quorum.leader ? "leader" : "voter")
                : n->observer ? "observer"
                              : NULL);
    out_known(o, n->lag, out_int);
    out_int(o, n->leads);
    out_int(o, n->replicas);
    out_int(o, n->in_sync);
    out_text(o, n->version);
    if (o->form != OUT_JSON)
        return;
    out_text(o, n->sickness ? n->sickness : n->slowness);
    out_bool(o, n->demoted);
    out_bool(o, n->cordoned);
    out_int(o, n->adding);
    out_int(o, n->removing);
}

int cluster_nodes(struct cli *c)
{
    struct checkup k;
    if (!health_check(c, false, &k))
        return CLI_FAILED;
    bool well = k.verdict < CHECKUP_UNKNOWN, maintenance = false;
    for (uint32_t i = 0; i < k.nodes_n && c->out.form == OUT_TABLE;
         i++) // scripts rely on the fields of a pipe
        maintenance |= describe_maintenance(&k, &k.nodes[i]) != NULL;
    if (k.quorum.leader >= 0 && k.quorum.end)
        out_say(&c->out, "active controller %d in epoch %d, metadata up to offset %lld\n\n", k.quorum.leader,
                k.quorum.epoch, (long long)k.quorum.end);
    out_begin(&c->out, c->out.form == OUT_JSON ? NODE_COLUMNS " reason demoted cordoned #adding #removing"
                       : maintenance           ? NODE_COLUMNS " maintenance"
                                               : NODE_COLUMNS);
    for (uint32_t i = 0; i < k.nodes_n; i++) {
        const struct checkup_node *n = &k.nodes[i];
        print_node(&c->out, &k, n);
        if (maintenance)
            out_text(&c->out, describe_maintenance(&k, n));
        well &= n->state == NODE_UP || (!n->broker && !n->voter);
    }
    out_end(&c->out);
    print_findings(c, &k);
    return well ? CLI_OK : CLI_FAILED;
}

// ---- may-stop ---------------------------------------------------------------------------------------------------------
static const char *first_blocker(const struct checkup *k, const struct checkup_risk *r)
{
    while (r && !r->blocks)
        r = r->next;
    SL_ASSERT(r);
    return r->topic.n < 0 ? r->why
                          : checkup_text(k, "%.*s-%d: %s", r->topic.n, r->topic.p, r->partition, r->why);
}

static void print_risks(struct cli *c, const struct checkup_risk *risks)
{
    out_begin(&c->out, "topic #partition blocks reason");
    for (const struct checkup_risk *r = risks; r; r = r->next) {
        out_text(&c->out, cli_text(c, r->topic));
        out_known(&c->out, r->partition, out_int);
        out_bool(&c->out, r->blocks);
        out_text(&c->out, r->why);
    }
    out_end(&c->out);
}

// Waiting brings no permission, and no node that the cluster does not know.
static bool is_final(const struct checkup *k, int32_t id)
{
    return k->quorum.state == QUORUM_UNKNOWN || (k->quorum.state == QUORUM_ACTIVE && !checkup_node(k, id));
}

static void await_may_stop(struct cli *c, struct prober *prober, int32_t id, uint64_t until)
{
    struct checkup_risk *risks = NULL;
    struct checkup k;
    struct arena a;
    bool may;
    int rc;
    arena_init(&a, 0);
    for (bool first = true;; first = false) {
        rc = prober_run(prober, true, &a, &k);
        may = !rc && checkup_may_stop(&k, id, &risks);
        if (may || (!rc && is_final(&k, id)) || reactor_now(reactor_current()) >= until)
            break;
        if (first && !c->quiet)
            cli_warn("waiting until node %d may stop: %s", id,
                     rc ? prober_error(prober) : first_blocker(&k, risks));
        arena_reset(&a);
        fiber_sleep(RETRY_NS);
    }
    close_prober(c, prober, rc);
    if (!rc && risks)
        print_risks(c, risks);
    if (!rc && !may)
        cli_error(c, "node %d must not stop now: %s", id, first_blocker(&k, risks));
    else if (may && !c->quiet)
        out_say(&c->out, "node %d may stop%s\n", id,
                risks ? "; no waiting can protect what is listed above" : "");
    arena_free(&a);
}

int health_may_stop(struct cli *c)
{
    const char *node = c->args->rest[0], *wait = cli_option(c, "wait");
    char *end;
    long long id = strtoll(node, &end, 10);
    int64_t ms = 0;
    if (end == node || *end || id < 0 || id > INT32_MAX)
        return cli_wrong(c, "%s: must be a node.id, as `sluice cluster` lists them", node);
    if (wait && !when_duration(wait, &ms))
        return cli_wrong(c, "--wait %s: must be a duration such as 30s", wait);
    struct prober *prober = open_prober(c);
    if (prober)
        await_may_stop(c, prober, (int32_t)id, reactor_now(reactor_current()) + (uint64_t)ms * MS);
    return cli_status(c);
}
