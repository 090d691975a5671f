// `sluice slow` lists the slowest recent requests of all brokers.
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/activity.h"
#include "tools/cli/cli.h"
#include "tools/cli/commands.h"

enum { TABLE_ROWS = 20, TIMEOUT_MS = 5000 };

struct row {
    int32_t broker;
    const struct kp_describe_activity_response_slow_request *request;
};

static int slowest_first(const void *x, const void *y)
{
    const struct row *a = x, *b = y;
    return sl_compare_i64(&b->request->total_ns, &a->request->total_ns);
}

static void print_ms(struct out *o, int64_t ns)
{
    int64_t tenths = ns / 100000;
    out_double(o, (double)tenths / 10);
}

static void print_row(struct out *o, const struct row *row)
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
}

int slow_show(struct cli *c)
{
    const struct kp_describe_activity_request req = {.traffic_by = TRAFFIC_NONE, .slow_requests = true};
    struct activity all;
    struct row *rows = NULL;
    size_t n = 0, cap = 0;
    c->timeout_ms = c->timeout_ms ?: TIMEOUT_MS;
    if (!cli_connect(c))
        return CLI_FAILED;
    int rc = activity_of_cluster(c->client, &req, &c->arena, &all);
    if (rc)
        cli_lost(c, rc);
    for (uint32_t k = 0; k < all.n; k++) {
        const struct broker_activity *b = &all.brokers[k];
        if (b->error)
            cli_error(c, "broker %d is not included: %s", b->id, b->error);
        for (int32_t i = 0; i < b->response.slow_requests_n; i++) {
            MUST_ROOM(rows, n, cap);
            rows[n++] = (struct row){b->id, &b->response.slow_requests[i]};
        }
    }
    sl_sort(rows, n, sizeof(*rows), slowest_first);
    out_begin(&c->out,
              "ended #broker request client topic #partition #total_ms longest_stage #stage_ms #follower");
    for (size_t i = 0; i < n && (i < TABLE_ROWS || c->out.form != OUT_TABLE); i++)
        print_row(&c->out, &rows[i]);
    out_end(&c->out);
    if (!n && all.reported)
        out_say(&c->out, "no Produce or Fetch requests in the last two minutes\n");
    free(rows);
    return cli_status(c);
}
