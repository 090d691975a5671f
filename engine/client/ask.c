#include "engine/client/ask.h"

#include "engine/base/bytes.h"
#include "engine/base/kerr.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"
#include "proto/gen/keys.h"

// The version of an answer's body. A broker that does not know the version of an ApiVersions request answers with an error in
// version 0 (KIP-511).
static int16_t version_of_answer(const struct ask *a, const uint8_t *body, uint32_t n)
{
    bool refused = a->api == KEY_API_VERSIONS && n >= 2 && be16_load(body) == KERR_UNSUPPORTED_VERSION;
    return refused ? 0 : a->version;
}

// The body, where it lasts as long as the decoded response. NULL: no memory.
static const uint8_t *keep(struct ask *a, const uint8_t *body, uint32_t n)
{
    if (a->borrows) {
        link_hold(a->link);
        a->holds = true;
        return body;
    }
    uint8_t *copy = arena_alloc(a->into, n);
    return copy ? memcpy(copy, body, n) : NULL;
}

static void answered(struct link_call *call, int rc, const uint8_t *body, uint32_t n)
{
    struct ask *a = SL_CONTAINER_OF(call, struct ask, call);
    a->err = rc;
    if (!rc) {
        const struct kp_message *m = kp_message_find(KP_KIND_RESPONSE, a->api);
        const uint8_t *kept = keep(a, body, n);
        int64_t got = kept ? m->decode(a->resp, kept, n, version_of_answer(a, body, n), a->into) : -ENOMEM;
        a->err = got == (int64_t)n ? 0 : got == -ENOMEM ? -ENOMEM : -EBADMSG;
        if (a->err == -EBADMSG)
            link_fail(a->link, -EBADMSG);
    }
    a->done(a);
}

void ask_send(struct link *l, struct ask *a, const void *req)
{
    a->link = l;
    a->request = (struct link_request){0};
    arena_init(&a->arena, 0);
    if (!a->into)
        a->into = &a->arena;
    link_encode(l, &a->call, &a->request, a->api, a->version, req);
    a->call.done = answered;
    link_send(l, &a->call);
}

// ---- waiting ------------------------------------------------------------------------------------------------------
static void wake(struct ask *a)
{
    a->over = true;
    if (a->waiter != fiber_current())
        fiber_wake(a->waiter);
}

struct limit {
    struct timer timer;
    struct link *link;
};

static void too_late(struct timer *t)
{
    link_fail(SL_CONTAINER_OF(t, struct limit, timer)->link, -ETIMEDOUT);
}

int ask_wait(struct link *l, struct ask *a, int16_t api, int16_t version, const void *req, void *resp,
             uint32_t timeout_ms)
{
    return ask_into(l, a, api, version, req, resp, NULL, timeout_ms);
}

static int send_and_wait(struct link *l, struct ask *a, const void *req, uint32_t timeout_ms)
{
    struct limit limit = {.link = l};
    struct reactor *r = l->r; // the link may be gone at the end
    a->done = wake;
    a->waiter = fiber_current();
    timer_init(&limit.timer, too_late);
    if (timeout_ms)
        timer_set(r, &limit.timer, io_now_ns(reactor_io(r)) + timeout_ms * MS);
    ask_send(l, a, req);
    fiber_park_until(&a->over);
    timer_cancel(r, &limit.timer);
    return a->err;
}

int ask_into(struct link *l, struct ask *a, int16_t api, int16_t version, const void *req, void *resp,
             struct arena *into, uint32_t timeout_ms)
{
    *a = (struct ask){.api = api, .version = version, .resp = resp, .into = into};
    return send_and_wait(l, a, req, timeout_ms);
}

int ask_borrow(struct link *l, struct ask *a, int16_t api, int16_t version, const void *req, void *resp,
               struct arena *into, uint32_t timeout_ms)
{
    *a = (struct ask){.api = api, .version = version, .resp = resp, .into = into, .borrows = true};
    return send_and_wait(l, a, req, timeout_ms);
}

void ask_free(struct ask *a)
{
    arena_free(&a->arena);
    link_request_free(&a->request);
    if (a->holds) {
        a->holds = false;
        link_resume(a->link);
    }
}

int16_t ask_oldest_version(const struct kp_api *api)
{
    static const int16_t OLDEST[] = {
        [KEY_PRODUCE] = 3,
        [KEY_FETCH] = 4,
        [KEY_LIST_OFFSETS] = 1,
        [KEY_OFFSET_COMMIT] = 2,
        [KEY_OFFSET_FETCH] = 1,
        [KEY_CREATE_TOPICS] = 2,
        [KEY_OFFSET_FOR_LEADER_EPOCH] = 2,
        [KEY_DESCRIBE_ACLS] = 1,
        [KEY_CREATE_ACLS] = 1,
        [KEY_DELETE_ACLS] = 1,
        [KEY_DESCRIBE_CONFIGS] = 1,
    };
    return (size_t)api->key < SL_ARRAY_LEN(OLDEST) ? SL_MAX(OLDEST[api->key], api->min) : api->min;
}
