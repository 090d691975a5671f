// `sluice slow` lists the slowest recent requests of all brokers.
#include "engine/client/activity.h"
#include "tools/cli/cli.h"
#include "tools/cli/commands.h"

enum { TABLE_ROWS = 20, TIMEOUT_MS = 5000 };

static void print_ms(struct out *o, int64_t ns)
{
    int64_t tenths = ns / 100000;
    out_double(o, (double)tenths / 10);
}

static void print_row(struct out *o, const struct slow_row *row)
{
    const struct kp_describe_activity_response_slow_request *s = row->request;
    const struct kp_api *api = kp_api_find(s->api_key);
    struct kp_describe_activity_response_stage longest = {.name = KP_STR_NULL};
    for (int32_t i = 0; i < s->stages_n; i++)
        if (s->stages[i].ns > longest.ns)
            longest = s->stages[i];
    out_time(o, s->ended_ms);
    out_int(o, row->broker);
    out_text(o, api ? api->name : NULL);
    out_bytes(o, s->client_id.p, s->client_id.n);
    out_bytes(o, s->topic.p, s->topic.n);
    out_known(o, s->partition, out_int);
    print_ms(o, s->total_ns);
    out_bytes(o, longest.name.p, longest.name.n);
    print_ms(o, longest.ns);
    out_known(o, s->follower, out_int);
    out_known(o, s->peer, out_int);
    out_known(o, s->correlation_id, out_int);
}

int slow_show(struct cli *c)
{
    struct slow_report slow;
    c->timeout_ms = c->timeout_ms ?: TIMEOUT_MS;
    if (!cli_connect(c))
        return CLI_FAILED;
    int rc = activity_slow(c->client, &c->arena, &slow);
    if (rc)
        cli_lost(c, rc);
    for (uint32_t k = 0; k < slow.from.n; k++) {
        const struct broker_activity *b = &slow.from.brokers[k];
        if (b->error)
            cli_error(c, "broker %d is not included: %s", b->id, b->error);
    }
    out_begin(&c->out, "ended #broker request client topic #partition #total_ms longest_stage #stage_ms "
                       "#follower #peer #correlation_id");
    for (size_t i = 0; i < slow.n && (i < TABLE_ROWS || c->out.form != OUT_TABLE); i++)
        print_row(&c->out, &slow.rows[i]);
    out_end(&c->out);
    if (!slow.n && slow.from.reported)
        out_say(&c->out, "no requests in the last two minutes\n");
    return cli_status(c);
}
