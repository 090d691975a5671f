// This file decides when a client may ask and push, and passes its metrics to the store. See telemetry.h.
#include "net/telemetry/telemetry.h"

#include "engine/base/time_units.h"
#include "engine/batch/compress.h"

#define KEEP_MIN_NS (60000 * MS)

bool telemetry_served(const struct net *n)
{
    const char *listener = cfg_str(n->cfg.cfg, CFG_SLUICE_METRICS_LISTENER);
    return listener && listener[0];
}

// ---- on the request's reactor ----------------------------------------------------------------------------------------------
// telemetry.max.bytes holds before and after.
static int16_t decompress(struct req *r, struct telemetry_ask *ask, uint64_t limit)
{
    const struct kp_push_telemetry_request *m = ask->push;
    struct decompress_ctx ctx = {0};
    struct decompressor d;
    struct sbuf plain;
    sbuf_init(&plain);
    ssize_t n =
        decompressor_init(&d, &ctx, (unsigned)m->compression_type, m->metrics.p, (size_t)m->metrics.n, limit);
    if (!n) {
        do {
            plain.len += (size_t)n;
            n = sbuf_reserve(&plain, COMPRESS_WINDOW)
                    ?: decompressor_next(&d, (uint8_t *)plain.data + plain.len, COMPRESS_WINDOW);
        } while (n > 0);
        decompressor_destroy(&d);
    }
    if (!n && plain.len)
        ask->metrics =
            (struct kp_bytes){memcpy(req_alloc(r, plain.len), plain.data, plain.len), (int32_t)plain.len};
    sbuf_free(&plain);
    decompress_ctx_destroy(&ctx);
    if (n == -EFBIG)
        return KERR_TELEMETRY_TOO_LARGE;
    return n || otlp_read(ask->metrics.p, (size_t)ask->metrics.n, NULL, NULL) ? KERR_INVALID_RECORD
                                                                              : KERR_NONE;
}

static int16_t check_push(struct req *r, struct telemetry_ask *ask)
{
    const struct kp_push_telemetry_request *m = ask->push;
    int64_t limit = cfg_int(r->net->cfg.cfg, CFG_TELEMETRY_MAX_BYTES);
    if (m->subscription_id != ask->wanted.id)
        return KERR_UNKNOWN_SUBSCRIPTION_ID;
    if (m->compression_type < BATCH_CODEC_NONE || m->compression_type > BATCH_CODEC_ZSTD)
        return KERR_UNSUPPORTED_COMPRESSION_TYPE;
    if (m->metrics.n > limit)
        return KERR_TELEMETRY_TOO_LARGE;
    if (m->metrics.n <= 0 || !ask->wanted.prefixes_n)
        return KERR_NONE;
    return decompress(r, ask, (uint64_t)limit);
}

void telemetry_ask(struct req *r, struct telemetry_ask *ask, void (*done)(struct call *c))
{
    telemetry_subscription(r, &ask->instance, &ask->wanted);
    req_commit(r); // telemetry.max.bytes bounds the rest
    if (ask->push)
        ask->error = check_push(r, ask);
    if (!ask->wanted.prefixes_n) { // nothing is kept of a client of whom nothing is wanted
        ask->call.req = r;
        done(&ask->call);
        return;
    }
    ask->client_id = api_cstr(r, r->client_id) ?: "";
    ask->software = api_copy(r, r->conn->seen.software).p;
    call_send(&ask->call, r, r->net->cfg.placement->net_reactor[0], NET_TELEMETRY, ask, done);
}

// ---- on the endpoint's reactor ---------------------------------------------------------------------------------------------
struct intake {
    struct pushed_store *store;
    struct pushed_client *client;
    const struct telemetry_subscription *wanted;
    uint32_t points;
};

static void take(void *arg, const struct otlp_point *p)
{
    struct intake *in = arg;
    if (++in->points > SERIES_OF_CLIENT_MAX) {
        in->store->dropped++;
        return;
    }
    for (int32_t i = 0; i < in->wanted->prefixes_n; i++) {
        struct kp_str prefix = in->wanted->prefixes[i];
        if (kp_str_eq(prefix, KP_STR_LIT("*")) ||
            kp_str_eq(prefix, (struct kp_str){p->name.p, SL_MIN(p->name.n, prefix.n)})) {
            pushed_put(in->store, in->client, p);
            return;
        }
    }
}

// A tenth is allowed for: a refused push loses its deltas, and the one before it may have been held up on the way.
static bool too_early(const struct telemetry_ask *ask, uint64_t last, uint64_t now)
{
    return last && now - last < (uint64_t)ask->wanted.interval_ms * MS / 10 * 9;
}

static int16_t on_question(struct pushed_client *c, const struct telemetry_ask *ask, uint64_t now)
{
    if (!c->ask_again && too_early(ask, SL_MAX(c->asked_at, c->pushed_at), now))
        return KERR_THROTTLING_QUOTA_EXCEEDED;
    c->asked_at = now;
    c->pushed_at = 0; // the first push comes at a random time
    c->ask_again = false;
    return KERR_NONE;
}

static int16_t on_push(struct pushed_store *s, struct pushed_client *c, const struct telemetry_ask *ask,
                       uint64_t now)
{
    struct intake in = {s, c, &ask->wanted};
    if (c->terminating)
        return KERR_INVALID_REQUEST;
    c->terminating = ask->push->terminating;
    if (c->terminating)
        c->expires_at = now + KEEP_MIN_NS;
    else if (too_early(ask, c->pushed_at, now))
        return KERR_THROTTLING_QUOTA_EXCEEDED;
    c->pushed_at = now;
    c->ask_again =
        ask->error == KERR_UNKNOWN_SUBSCRIPTION_ID || ask->error == KERR_UNSUPPORTED_COMPRESSION_TYPE;
    if (!ask->error)
        otlp_read(ask->metrics.p, (size_t)ask->metrics.n, take, &in);
    return ask->error;
}

static int16_t serve(struct pushed_store *s, const struct telemetry_ask *ask, uint64_t now)
{
    struct pushed_client *c = s ? pushed_client(s, &ask->instance, ask->client_id, ask->software) : NULL;
    if (!c) // clients come again after this error, and give up after most others
        return KERR_THROTTLING_QUOTA_EXCEEDED;
    if (c->subscription != ask->wanted.id)
        c->asked_at = c->pushed_at = 0;
    c->subscription = ask->wanted.id;
    c->keep_ns = SL_MAX(3 * MS * (uint64_t)ask->wanted.interval_ms, KEEP_MIN_NS);
    c->expires_at = now + c->keep_ns;
    if (ask->push)
        return on_push(s, c, ask, now);
    return on_question(c, ask, now);
}

void telemetry_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m)
{
    struct telemetry_ask *ask = (struct telemetry_ask *)(uintptr_t)m->u[0];
    ask->error = serve(http_series(n), ask, reactor_now(n->r));
    reactor_reply(n->r, from, NET_TELEMETRY, SVC_NET)->u[0] = m->u[0];
}
