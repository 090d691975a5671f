// The clients of all brokers: their traffic, their slowest requests and their connections. The brokers decide who may see them.
#include "tools/console/console_private.h"

#include "engine/base/kerr.h"
#include "engine/client/activity.h"
#include "proto/gen/keys.h"

enum { TRAFFIC_ROWS = 500, SLOW_ROWS = 500 };

void x_unreported(struct exchange *x, const struct broker_activity *b)
{
    if (b->response.error_code == KERR_CLUSTER_AUTHORIZATION_FAILED)
        x_refuse(x, 403, CONSOLE_NEEDS_DESCRIBE);
    else
        x_refuse(x, 502, "Broker %d: %s", b->id, b->error);
}

// Lists the brokers that are left out. False: all are, or `rc` is an error, and the request is refused.
static bool put_missing(struct exchange *x, int rc, const struct activity *all)
{
    if (rc)
        x_lost(x);
    else if (!all->reported)
        x_unreported(x, all->brokers);
    if (x->status != 200)
        return false;
    json_open(&x->out, "missing", '[');
    for (const struct broker_activity *b = all->brokers; b < all->brokers + all->n; b++) {
        if (!b->error)
            continue;
        json_open(&x->out, NULL, '{');
        put_count(&x->out, "node", b->id);
        json_put_text(&x->out, "error", b->error);
        sbuf_putc(&x->out, '}');
    }
    sbuf_putc(&x->out, ']');
    return true;
}

void serve_traffic(struct exchange *x)
{
    const char *topic = x_text(x, "topic");
    const struct traffic_query q = {
        .by = (enum traffic_by)x_number(x->in, "by", 0, TRAFFIC_GROUPINGS - 1, TRAFFIC_BY_CLIENT),
        .order = (enum traffic_order)x_number(x->in, "order", 0, TRAFFIC_ORDERS - 1, TRAFFIC_MOST_BYTES),
        .topics = &topic,
        .topics_n = topic != NULL};
    struct traffic_report t;
    if (!put_missing(x, activity_traffic(x->view->client, &q, &x->arena, &t), &t.from))
        return;
    uint32_t listed = SL_MIN(t.n, (uint32_t)TRAFFIC_ROWS);
    json_open(&x->out, "rows", '[');
    for (const struct traffic_rate *r = t.rows; r < t.rows + listed; r++) {
        json_open(&x->out, NULL, '{');
        put_text(&x->out, "client", r->client);
        put_text(&x->out, "user", r->user);
        put_text(&x->out, "topic", r->topic);
        put_real(&x->out, "bytesIn", r->bytes_in);
        put_real(&x->out, "bytesOut", r->bytes_out);
        put_real(&x->out, "requests", r->requests);
        put_real(&x->out, "recordsPerBatch", traffic_records_per_batch(r));
        sbuf_putc(&x->out, '}');
    }
    sbuf_putc(&x->out, ']');
    put_count(&x->out, "unlisted", t.n - listed);
}

void put_slow(struct sbuf *out, const struct slow_row *row)
{
    const struct kp_describe_activity_response_slow_request *s = row->request;
    const struct kp_api *api = kp_api_find(s->api_key);
    json_open(out, NULL, '{');
    put_count(out, "node", row->broker);
    json_put_text(out, "request", api ? api->name : "unknown");
    json_put_bool(out, "fetch", s->api_key == KEY_FETCH);
    put_text(out, "client", s->client_id);
    put_count(out, "correlation", s->correlation_id);
    put_text(out, "topic", s->topic);
    put_count(out, "partition", s->partition);
    put_count(out, "follower", s->follower);
    put_count(out, "peer", s->peer);
    put_count(out, "time", s->ended_ms);
    put_count(out, "took", s->total_ns);
    put_count(out, "bytes", s->request_bytes);
    json_open(out, "stages", '[');
    for (int32_t i = 0; i < s->stages_n; i++) {
        json_open(out, NULL, '{');
        put_text(out, "name", s->stages[i].name);
        put_count(out, "took", s->stages[i].ns);
        sbuf_putc(out, '}');
    }
    sbuf_puts(out, "]}");
}

void serve_slow(struct exchange *x)
{
    struct slow_report slow;
    if (!put_missing(x, activity_slow(x->view->client, &x->arena, &slow), &slow.from))
        return;
    json_open(&x->out, "slow", '[');
    for (uint32_t i = 0; i < slow.n && i < SLOW_ROWS; i++)
        put_slow(&x->out, &slow.rows[i]);
    sbuf_putc(&x->out, ']');
}

static void put_connection(struct sbuf *out, int32_t node,
                           const struct kp_describe_activity_response_connection *c)
{
    json_open(out, NULL, '{');
    put_count(out, "node", node);
    put_text(out, "id", c->client_id);
    put_text(out, "software", c->software);
    put_text(out, "user", c->user);
    put_text(out, "address", c->address);
    put_text(out, "listener", c->listener);
    put_count(out, "produces", c->produces);
    put_count(out, "fetches", c->fetches);
    put_count(out, "lookups", c->lookups);
    put_count(out, "others", c->others);
    put_count(out, "quiet", c->idle_ms);
    json_put_bool(out, "open", c->open);
    json_put_bool(out, "throttled", c->throttled);
    json_put_bool(out, "internal", c->internal);
    json_put_bool(out, "refused", !c->not_refused);
    sbuf_putc(out, '}');
}

void serve_clients(struct exchange *x)
{
    const struct kp_describe_activity_request req = {.traffic_by = TRAFFIC_NONE, .connections = true};
    struct activity all;
    int64_t unlisted = 0;
    if (!put_missing(x, activity_of_cluster(x->view->client, &req, &x->arena, &all), &all))
        return;
    put_count(&x->out, "node", x->k->inside ? x->k->cfg.node : -1);
    json_open(&x->out, "connections", '[');
    for (const struct broker_activity *b = all.brokers; b < all.brokers + all.n; b++) {
        for (int32_t i = 0; i < b->response.connections_n; i++)
            put_connection(&x->out, b->id, &b->response.connections[i]);
        unlisted += b->response.unlisted_connections;
    }
    sbuf_putc(&x->out, ']');
    put_count(&x->out, "unlisted", unlisted);
}
