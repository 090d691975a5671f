// `sluice clock show` and `sluice clock accept` (docs/OPERATIONS.md).
#include "engine/client/node_clock.h"
#include "engine/io/expiry_clock.h"
#include "proto/gen/keys.h"
#include "tools/cli/commands.h"
#include "tools/cli/commands/topic.h"

#define ACCEPTED_KEY "sluice.clock.accepted.ms"
// A node accepts within a second, and learns within six more that the others have.
enum { ACCEPT_TRIES = 30, RETRY_NS = 500 * 1000 * 1000 };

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

// False: reported, unless the broker is one that does not report its clock.
static bool ask_clock(struct cli *c, int32_t id, struct node_clock *out)
{
    struct node_clock_query q;
    node_clock_query_init(&q, id);
    if (!cli_ask(c, (struct client_to){.route = CLIENT_NODE, .node = id}, KEY_DESCRIBE_CONFIGS, &q.request,
                 &q.response))
        return false;
    if (q.response.results_n == 1 && q.response.results->error_code)
        cli_refused(c, "broker", q.name, q.response.results->error_code, q.response.results->error_message);
    return node_clock_take(&q.response, out);
}

static struct tally survey(struct cli *c, bool print)
{
    struct tally t = {0};
    if (print)
        out_begin(&c->out, "#node state clock expected");
    for (uint32_t i = 0; i < client_nodes_n(c->client); i++) {
        int32_t id = client_node(c->client, i)->id;
        struct node_clock k = {-1, -1, KP_STR_NULL};
        bool known = ask_clock(c, id, &k);
        t.known += known;
        t.untrusted += known && !kp_str_eq(k.state, kp_str_of(clock_state_name(CLOCK_TRUSTED)));
        if (!print)
            continue;
        out_int(&c->out, id);
        out_text(&c->out, cli_text(c, k.state));
        out_time(&c->out, k.wall_ms);
        out_time(&c->out, k.steady_ms);
    }
    if (print)
        out_end(&c->out);
    if (!t.known && !c->failures)
        cli_error(c, "no broker reports its clock: that needs Sluice 0.4.0 or later");
    return t;
}

int clock_show(struct cli *c)
{
    uint32_t untrusted = connect_to_all(c) ? survey(c, true).untrusted : 0;
    if (untrusted)
        cli_error(c, "brokers that do not trust their clock: %u. `sluice doctor` says what to do", untrusted);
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
