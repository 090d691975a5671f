#include "engine/client/peer.h"

#include "engine/base/time_units.h"
#include "engine/client/security.h"
#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/keys.h"

#include <stdio.h>

enum { GREETING_VERSION = 3 };     // of ApiVersions: every release with KRaft has it
enum { KEEP_ALIVE_MIN_MS = 2000 }; // the kernel probes at most once a second

int peer_security_load(struct peer_security *s, const struct config *cfg, char *err, size_t cap)
{
    *s = (struct peer_security){0};
    if (!cfg_clustered(cfg))
        return 0;
    // Half a session leaves time to connect again before a broker is fenced, or its leader resigns.
    s->keep_alive_ms =
        (uint32_t)SL_MAX(cfg_int(cfg, CFG_BROKER_SESSION_TIMEOUT_MS) / 2, (int64_t)KEEP_ALIVE_MIN_MS);
    int rc = link_security_of_node(cfg, cfg_controller(cfg), &s->towards[PEER_CONTROLLER], err, cap);
    return rc || !cfg_inter_broker(cfg)
               ? rc
               : link_security_of_node(cfg, cfg_inter_broker(cfg), &s->towards[PEER_BROKER], err, cap);
}

void peer_security_free(struct peer_security *s)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(s->towards); i++)
        link_security_free(s->towards[i]);
}

void peer_secure(struct link *l, enum peer_kind kind)
{
    const struct peer_security *s = reactor_group_security(reactor_get_group(l->r));
    l->keep_alive_ms = s && !SL_CANARY(DEAD_LINK_KEPT) ? s->keep_alive_ms : 0;
    link_secure(l, s ? s->towards[kind] : NULL, NULL);
}

void peer_init(struct peer *p, struct reactor *r, const struct config *cfg, enum peer_kind kind,
               const char *purpose)
{
    *p = (struct peer){.r = r, .cfg = cfg, .kind = kind};
    snprintf(p->client_id, sizeof(p->client_id), "%.28s-%d", purpose, (int)cfg_int(cfg, CFG_NODE_ID));
    memset(p->max, 0xff, sizeof(p->max));
    fiber_mutex_init(&p->lock);
}

bool peer_up(const struct peer *p)
{
    return p->greeted && !p->link.broken;
}

static int greet(struct peer *p, uint32_t timeout_ms)
{
    struct kp_api_versions_request req = {.client_software_name = KP_STR_LIT("sluice"),
                                          .client_software_version = KP_STR_LIT(SLUICE_VERSION)};
    struct kp_api_versions_response resp;
    struct ask a;
    int rc = ask_wait(&p->link, &a, KEY_API_VERSIONS, GREETING_VERSION, &req, &resp, timeout_ms);
    if (!rc && resp.error_code)
        rc = -EPROTO;
    memset(p->max, 0xff, sizeof(p->max));
    for (int32_t i = 0; !rc && i < resp.api_keys_n; i++) {
        int16_t key = resp.api_keys[i].api_key;
        if (key < 0 || key >= PEER_KEYS)
            continue;
        p->min[key] = resp.api_keys[i].min_version;
        p->max[key] = resp.api_keys[i].max_version;
    }
    ask_free(&a);
    return rc;
}

// The kernel repeats a SYN ever more rarely, so an old attempt would be slow to notice that the link has healed.
struct connect_limit {
    struct timer timer;
    struct link *link;
};

static void connect_overdue(struct timer *t)
{
    struct link *l = SL_CONTAINER_OF(t, struct connect_limit, timer)->link;
    if (l->connecting)
        link_fail(l, -ETIMEDOUT);
}

static int dial(struct peer *p, int32_t node, const char *host, uint16_t port, uint32_t timeout_ms)
{
    p->greeted = false;
    if (p->link.r)
        link_end(&p->link);
    if (p->shut)
        return -ECANCELED;
    link_open(&p->link, p->r, p->client_id, host, port);
    peer_secure(&p->link, p->kind);
    identity_check_send(&p->identity, &p->link, node);
    struct connect_limit limit = {.link = &p->link};
    timer_init(&limit.timer, connect_overdue);
    if (p->link.keep_alive_ms)
        timer_set(p->r, &limit.timer, io_now_ns(reactor_io(p->r)) + p->link.keep_alive_ms * MS);
    int rc = greet(p, timeout_ms);
    timer_cancel(p->r, &limit.timer);
    p->greeted = !rc;
    if (rc)
        peer_drop(p);
    return rc;
}

int peer_open(struct peer *p, int32_t node, const char *host, uint16_t port, uint32_t timeout_ms)
{
    char name[sizeof(p->link.host)];
    snprintf(name, sizeof(name), "%s", host);
    fiber_lock(&p->lock);
    bool there =
        peer_up(p) && p->identity.node == node && p->link.port == port && !strcmp(p->link.host, name);
    int rc = there ? 0 : dial(p, node, name, port, timeout_ms);
    fiber_unlock(&p->lock);
    return rc;
}

int peer_version(const struct peer *p, int16_t api)
{
    const struct kp_api *ours = kp_api_find(api);
    SL_ASSERT(ours && api < PEER_KEYS);
    int16_t v = SL_MIN(ours->max, p->max[api]);
    return v >= ask_oldest_version(ours) && v >= p->min[api] ? v : -EPROTONOSUPPORT;
}

int peer_ask(struct peer *p, int16_t api, const void *req, void *resp, struct arena *a, uint32_t timeout_ms)
{
    struct ask k;
    int version = peer_up(p) ? peer_version(p, api) : -ENOTCONN;
    if (version < 0)
        return version;
    if (kp_message_find(KP_KIND_REQUEST, api)->size(req, (int16_t)version) < 0)
        return -EINVAL;
    int rc = ask_into(&p->link, &k, api, (int16_t)version, req, resp, a, timeout_ms);
    ask_free(&k);
    return rc;
}

void peer_drop(struct peer *p)
{
    if (p->link.r && !p->link.broken)
        link_close(&p->link);
}

void peer_shut(struct peer *p)
{
    p->shut = true;
    peer_drop(p);
}

void peer_end(struct peer *p)
{
    peer_shut(p);
    fiber_lock(&p->lock);
    if (p->link.r)
        link_end(&p->link);
    fiber_unlock(&p->lock);
}
