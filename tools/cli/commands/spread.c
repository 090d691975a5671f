// `sluice spread` balances replicas over the brokers (rebalance.h), or cancels running reassignments.
#include "tools/cli/commands.h"
#include "tools/cli/commands/moves.h"
#include "tools/cli/commands/overrides.h"
#include "tools/cli/commands/rebalance.h"
#include "tools/cli/commands/throttle.h"

static bool read_options(struct cli *c, struct rebalance *r, struct id_list *without)
{
    const char *by = cli_option(c, "by"), *text = NULL;
    for (uint32_t at = 0; (text = args_next(c->args, "without", &at));)
        if (!id_list_parse(c, text, without))
            return false;
    if (!cli_bytes(c, "throttle", &r->rate) || !cli_number(c, "replicas", 1, INT16_MAX, 0, &r->factor))
        return false;
    if (by && !strcmp(by, "bytes"))
        r->goal = REBALANCE_BYTES;
    else if (by && strcmp(by, "count") != 0)
        return !cli_wrong(c, "--by %s: must be count or bytes", by);
    if (cli_flag(c, "cancel") && (by || without->n || r->rate || r->factor || cli_flag(c, "force")))
        return !cli_wrong(c, "--cancel takes only topics and --dry-run");
    return true;
}

// Brokers that were started a moment ago have until the timeout.
static bool await_brokers(struct rebalance *r)
{
    struct cli *c = r->layout.c;
    struct kp_metadata_response m;
    uint64_t deadline = client_deadline(c->client);
    for (uint32_t tries = 0; client_learn_nodes(c->client) && client_pause(c->client, tries, deadline);)
        tries++;
    for (uint32_t tries = 0; topic_existing(c, r->topics, r->topics_n, &m); tries++)
        if (c->failures || m.brokers_n >= r->factor || !client_pause(c->client, tries, deadline))
            return !c->failures;
    return false;
}

static void cancel(struct rebalance *r)
{
    struct layout *l = &r->layout;
    struct out *o = &l->c->out;
    uint32_t n = 0;
    out_begin(o, "topic #partition adding removing");
    for (struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        p->chosen = layout_is_moving(p) && rebalance_covers(r, p);
        if (!p->chosen)
            continue;
        n++;
        out_text(o, p->topic);
        out_int(o, p->index);
        out_ints(o, p->adding.v, p->adding.n);
        out_ints(o, p->removing.v, p->removing.n);
    }
    out_end(o);
    if (rebalance_confirm_cancel(l) && !cli_flag(l->c, "dry-run") && moves_cancel(l) && layout_read(l) &&
        throttle_restore(l))
        cli_note(l->c, "reassignments cancelled: %u", n);
}

static bool confirm_deletion(const struct rebalance *r)
{
    if (!r->shrunk)
        return true;
    cli_warn("--replicas %lld deletes replicas of %u partitions%s", (long long)r->factor, r->shrunk,
             r->topics_n ? "" : ": no topic is named, so it covers all, the internal ones too");
    return cli_sure(r->layout.c, "They will survive fewer failures.");
}

static bool cordon(struct rebalance *r)
{
    if (!r->layout.named.n || r->topics_n)
        return true;
    if (!overrides_are_denied(&r->layout))
        return rebalance_cordon(r);
    cli_warn("without AlterConfigs on the cluster no broker can be cordoned, so new partitions may land on "
             "those of --without");
    return true;
}

// --without leaves a broker cordoned, which a user may not expect when spreading again.
static void warn_of_cordons(const struct layout *l)
{
    for (const struct layout_broker *b = l->brokers; b < l->brokers + l->brokers_n; b++)
        if (b->up && b->cordoned && !id_list_has(l->named, b->id))
            cli_warn("broker %d is cordoned, and gets no replicas until `sluice broker recommission %d`. If "
                     "cordoned.log.dirs lists directories, empty it: `sluice config set broker %d "
                     "cordoned.log.dirs=`",
                     b->id, b->id, b->id);
}

static void spread(struct rebalance *r)
{
    struct layout *l = &r->layout;
    for (int32_t i = 0; i < l->named.n; i++)
        if (!layout_require_broker(l, l->named.v[i]))
            return;
    if (l->hidden && !r->topics_n)
        cli_warn("topics that ACLs hide from this user are left out");
    bool planned = rebalance_plan(r);
    warn_of_cordons(l);
    if (!planned)
        return;
    if (cli_flag(l->c, "dry-run")) {
        rebalance_print(r);
        rebalance_confirm_writes(r);
    } else if (confirm_deletion(r) && rebalance_confirm_writes(r) && cordon(r) && rebalance_run(r) &&
               rebalance_finish(r)) {
        for (struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++)
            p->chosen = rebalance_covers(r, p);
        moves_elect_all(l);
    }
}

int spread_run(struct cli *c)
{
    struct rebalance r = {.goal = REBALANCE_COUNTS};
    struct id_list without = {0};
    if (!read_options(c, &r, &without))
        return CLI_WRONG;
    if (!cli_connect(c) || !topic_expand(c, 0))
        return CLI_FAILED;
    r.topics = c->args->rest;
    r.topics_n = c->args->rest_n;
    bool cancels = cli_flag(c, "cancel"), needs_all = !r.topics_n && (without.n || cancels);
    layout_init(&r.layout, c, without);
    if (await_brokers(&r) && layout_read(&r.layout) && (!needs_all || layout_require_all_topics(&r.layout))) {
        if (cancels)
            cancel(&r);
        else
            spread(&r);
    }
    layout_free(&r.layout);
    return cli_status(c);
}
