// `sluice clock show` and `sluice clock accept` (docs/OPERATIONS.md).
#include "engine/io/expiry_clock.h"
#include "tools/access/lookup.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/topic.h"

#define ACCEPTED_KEY "sluice.clock.accepted.ms"
// A node accepts within a second, and learns within six more that the others have.
enum { ACCEPT_TRIES = 30, RETRY_NS = 500 * 1000 * 1000 };
enum { SHOW_PATIENCE_MS = 5000 }; // for a silent broker, without --timeout

struct tally {
    uint32_t known, untrusted;
};

static bool connect_to_all(struct cli *c)
{
    if (!cli_connect(c))
        return false;
    int rc = client_learn_nodes(c->client);
    if (rc)
        cli_lost(c, rc);
    return !rc;
}

// A broker that merely lacks the feature is no failure.
static void report_failure(struct cli *c, const struct broker_clock *b)
{
    const struct kp_describe_configs_response *m = &b->q.response;
    if (b->failure)
        cli_error(c, "the clock of broker %d is not known: %s", b->to.node, b->failure);
    else if (m->results_n == 1 && m->results->error_code)
        cli_refused(c, "broker", b->q.name, m->results->error_code, m->results->error_message);
}

static struct tally survey(struct cli *c, bool print)
{
    struct tally t = {0};
    uint32_t n = 0;
    const struct broker_clock *all = lookup_clocks(c->client, 0, &n, &c->arena);
    if (print)
        out_begin(&c->out, "#node state clock expected");
    for (const struct broker_clock *b = all; b < all + n; b++) {
        report_failure(c, b);
        t.known += b->known;
        t.untrusted += b->untrusted;
        if (!print)
            continue;
        out_int(&c->out, b->to.node);
        out_text(&c->out, cli_text(c, b->clock.state));
        out_time(&c->out, b->clock.wall_ms);
        out_time(&c->out, b->clock.steady_ms);
    }
    if (print)
        out_end(&c->out);
    if (!t.known && !c->failures)
        cli_error(c, "no broker reports its clock: that needs Sluice");
    return t;
}

int clock_show(struct cli *c)
{
    if (!connect_to_all(c))
        return cli_status(c);
    client_set_timeout(c->client, c->timeout_ms ?: SHOW_PATIENCE_MS);
    uint32_t untrusted = survey(c, true).untrusted;
    if (untrusted)
        cli_error(c,
                  "brokers that do not trust their clock: %u. Expiry may wait there: if the clocks are "
                  "right, run `sluice clock accept`. `sluice doctor` says more",
                  untrusted);
    return cli_status(c);
}

static bool set_accepted(struct cli *c, const char *value)
{
    return topic_configure(c, RESOURCE_BROKER, "", &(struct client_setting){ACCEPTED_KEY, value}, 1);
}

// The setting names a time, so it cannot accept a later leap if the command is interrupted and leaves it behind.
int clock_accept(struct cli *c)
{
    char now[32];
    uint32_t untrusted = connect_to_all(c) ? survey(c, true).untrusted : 0;
    if (c->failures || !untrusted)
        return cli_status(c);
    if (!cli_sure(c, "Records and offsets that have expired by this machine's clock will be deleted."))
        return CLI_FAILED;
    (void)snprintf(now, sizeof(now), "%lld", (long long)expiry_clock_read(reactor_current()).wall);
    if (!set_accepted(c, now))
        return CLI_FAILED;
    for (int i = 0; i < ACCEPT_TRIES && untrusted && !c->failures; i++) {
        fiber_sleep(RETRY_NS);
        untrusted = survey(c, false).untrusted;
    }
    (void)set_accepted(c, NULL);
    if (untrusted)
        cli_error(
            c,
            "brokers that still do not trust their clock: %u. It has to agree with this machine's and with "
            "most other nodes': see `sluice clock show`",
            untrusted);
    else if (!c->failures)
        cli_note(c, "all brokers trust their clock now");
    return cli_status(c);
}
