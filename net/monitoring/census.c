#include "net/net_private.h"

#include <string.h>

#include "engine/shard/health/health.h"
#include "net/monitoring/traffic.h"
#include "proto/gen/keys.h"

enum { SASL_HANDSHAKE = 17, SASL_AUTHENTICATE = 36, TELEMETRY_SUBSCRIPTIONS = 71 };

static enum census_kind kind_of(int16_t key)
{
    switch (key) {
    case KEY_PRODUCE:
    case KEY_APPEND_AT:
        return CENSUS_PRODUCE;
    case KEY_FETCH:
        return CENSUS_FETCH;
    case KEY_METADATA:
    case KEY_FIND_COORDINATOR:
        return CENSUS_LOOKUP;
    case KEY_API_VERSIONS:
    case SASL_HANDSHAKE:
    case SASL_AUTHENTICATE:
    case TELEMETRY_SUBSCRIPTIONS:
        return CENSUS_GREETING;
    default:
        return CENSUS_OTHER;
    }
}

static void copy_client(char out[SLOW_CLIENT], struct kp_str id)
{
    static const char CUT[] = "...";
    size_t n = (size_t)SL_MAX(id.n, 0), kept = SL_MIN(n, (size_t)SLOW_CLIENT - 1);
    if (kept)
        memcpy(out, id.p, kept);
    out[kept] = '\0';
    if (kept < n)
        memcpy(out + SLOW_CLIENT - sizeof(CUT), CUT, sizeof(CUT));
}

void census_copy_client(struct req *r)
{
    copy_client(r->client, r->client_id);
}

static bool is_client_traffic(const struct req *r)
{
    const struct conn *c = r->conn;
    return !c->listener->controller && !c->logs_in && !(r->key == KEY_FETCH && c->seen.follower);
}

static void count_topic(struct req *r)
{
    struct census_moved *m = &r->moved;
    if ((m->in || m->out) && is_client_traffic(r))
        traffic_count_topic(r->net->traffic, reactor_now(r->net->r),
                            &(struct traffic_row){.user = kp_str_of(r->conn->user),
                                                  .client = r->client_id,
                                                  .topic = m->topic,
                                                  .bytes_in = m->in,
                                                  .bytes_out = m->out,
                                                  .batches = m->batches,
                                                  .records = m->records});
    m->in = m->out = 0;
    m->all_batches += m->batches;
    m->all_records += m->records;
    m->batches = m->records = 0;
}

void census_records(struct req *r, const struct sl_uuid *topic, int32_t partition, uint32_t in, uint32_t out)
{
    struct census_moved *m = &r->moved;
    if (!sl_uuid_eq(topic, &m->topic)) {
        count_topic(r);
        m->topic = *topic;
    }
    m->in += in;
    m->out += out;
    if (!m->awaited && in + out > m->main_bytes) {
        m->main_topic = *topic;
        m->main_partition = partition;
        m->main_bytes = in + out;
    }
}

void census_batch(struct req *r, uint32_t records)
{
    r->moved.batches++;
    r->moved.records += records;
}

void census_finished(struct req *r)
{
    if (!is_client_traffic(r))
        return;
    count_topic(r);
    traffic_count_request(r->net->traffic, reactor_now(r->net->r),
                          &(struct traffic_row){.user = kp_str_of(r->conn->user),
                                                .client = r->client_id,
                                                .bytes_in = r->frame_len,
                                                .bytes_out = r->answer ? r->answer->bytes : 0,
                                                .batches = r->moved.all_batches,
                                                .records = r->moved.all_records});
}

static bool starts_with(const char *text, const char *prefix)
{
    return !strncmp(text, prefix, strlen(prefix));
}

// A client can claim these names. That folds its connection away in the console, but its traffic is still shown.
static bool is_internal(const struct conn *c)
{
    static const char *const ids[] = {"replica-",    "repair-",        "broker-",         "controller-",
                                      "membership-", "sluice-console", "sluice-registry", "sluice-in-sync"};
    const struct census_seen *seen = &c->seen;
    for (size_t i = 0; i < SL_ARRAY_LEN(ids) && starts_with(seen->software, "sluice "); i++)
        if (starts_with(seen->client, ids[i]))
            return true;
    bool probe = !strcmp(seen->client, "probe") && !seen->software[0] && !seen->requests[CENSUS_LOOKUP];
    return probe || seen->follower || c->listener->controller;
}

static void count_client(struct conn *c, bool counts)
{
    if (c->net->cfg.health && counts != c->seen.counted)
        c->net->cfg.health->clients += counts ? 1 : -1;
    c->seen.counted = counts;
}

// Kafka's brokers do not name themselves, and are known by their markers and their fetches.
void census_request(const struct req *r)
{
    struct census_seen *seen = &r->conn->seen;
    enum census_kind kind = kind_of(r->key);
    seen->requests[kind]++;
    if (!seen->client[0])
        copy_client(seen->client, r->client_id);
    if (seen->follower || r->key == KEY_WRITE_TXN_MARKERS)
        count_client(r->conn, false);
    else if (!seen->counted && kind != CENSUS_LOOKUP && kind != CENSUS_GREETING)
        count_client(r->conn, !is_internal(r->conn));
}

void census_describe(const struct conn *c, struct census_row *row)
{
    *row = (struct census_row){.seen = c->seen,
                               .listener = c->listener->name,
                               .active = c->last_active,
                               .open = !c->closing,
                               .throttled = c->throttled != 0,
                               .authenticated = !c->logs_in,
                               .internal = is_internal(c)};
    memcpy(row->user, c->user, strnlen(c->user, sizeof(row->user) - 1));
    memcpy(row->peer, c->peer, SL_MIN(strlen(c->peer), sizeof(row->peer) - 1));
}

void census_closed(struct conn *c)
{
    count_client(c, false);
    if (c->seen.client[0]) // not the probes of load balancers
        census_describe(c, &c->net->closed[c->net->closed_n++ % CENSUS_CLOSED]);
}
