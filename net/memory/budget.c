// This file decides what happens when the memory budget for requests and responses is exhausted.
//
// A request's arena draws on the budget, for what is decoded, what its handler builds, the encoded response, and an
// estimate of what other services copy. So do the arenas that coordinators fill for it. A request that stays below
// ARENA_UNCOUNTED never touches the budget, and is served whatever others hold.
//
// A step of a handler that finds no room is abandoned (req_attempt). Then:
// - A request that needs more than one holder may have closes its connection.
// - Any other goes back to its connection's backlog, holds nothing but its frame, and starts again when there is room,
//   the smallest first. If it cannot start again, or has waited too long, it closes its connection.
// - While requests wait, every net service closes the connections that have held more than the average for HOLD_MAX_NS,
//   in responses that their clients do not read or in fetches that wait. The average is the whole broker's, so that the
//   largest go first without any message between reactors.
#include "net/net_private.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"

#include <errno.h>

#define RETRY_NS        (10 * MS) // memory comes back on other reactors too, which send no notice
#define WAIT_MAX_NS     (10000 * MS)
#define WAIT_PRESSED_NS (3500 * MS) // long enough for those who do not read to be closed
#define HOLD_MAX_NS     (2000 * MS)
#define WANTED_NS       (1500 * MS) // longer than a tick, so that every net service sees it

enum { SESSIONS_PART = 8, OVERSIZED_PART = 4 };

static const char EXHAUSTED[] = "response memory exhausted";
static const char WAITED[] = "the request waited too long for it;";

void net_budget_init(struct net_budget *b, uint64_t responses, uint64_t memory)
{
    *b = (struct net_budget){.requests.limit = responses - responses / SESSIONS_PART,
                             .sessions.limit = responses / SESSIONS_PART,
                             .oversized_max = memory / OVERSIZED_PART};
}

static void report(const struct req *r, uint64_t bytes, const char *reason)
{
    const struct budget *b = r->arena.budget;
    reactor_count(r->net->r, METRIC_RESPONSE_MEMORY_CLOSED, 1);
    SL_LOG_EVERY(1000, SL_WARN, "net",
                 "%s, closing the connection: %s api=%s version=%d user=%s address=%s bytes=%llu used=%llu "
                 "limit=%llu client=%s",
                 EXHAUSTED, reason, kp_api_find(r->key)->name, r->version,
                 r->who ? r->who->user : r->conn->user, r->who ? r->who->host : r->conn->peer,
                 (unsigned long long)bytes, (unsigned long long)(b ? budget_used(b) : 0),
                 (unsigned long long)(b ? b->limit : 0), r->client);
}

static void note_wanted(struct net *n)
{
    __atomic_store_n(&n->cfg.budget->requests.wanted_at, reactor_now(n->r), __ATOMIC_RELAXED);
}

// It does not stay to repeat its wish, so that lasts until those who hold the memory now have had their time.
void net_budget_wanted(struct net *n)
{
    __atomic_store_n(&n->cfg.budget->requests.wanted_at, reactor_now(n->r) + HOLD_MAX_NS, __ATOMIC_RELAXED);
}

// ---- requests that find no room ------------------------------------------------------------------------------------------
static void wait_for_room(struct req *r, uint64_t bytes)
{
    struct net *n = r->net;
    struct list_node *before = n->starved.prev;
    SL_ASSERT(list_last(&r->conn->requests) == &r->node); // I5: no later request has started
    req_release(r);
    list_remove(&r->node);
    if (SL_CANARY(RESTART_OVERTAKEN))
        list_push_back(&r->conn->backlog, &r->node);
    else
        list_push_front(&r->conn->backlog, &r->node);
    // It stopped before its end. With a quarter more each time, the attempts cost a few times the last one.
    r->wants = SL_MIN(SL_MAX(bytes + bytes / 4, r->wants), budget_holder_max(r->arena.budget));
    if (!r->starved_since)
        r->starved_since = reactor_now(n->r);
    while (before != &n->starved && list_entry(before, struct req, budget_node)->wants > r->wants)
        before = before->prev;
    list_push_front(before, &r->budget_node);
    r->budget_state = REQ_STARVED;
    if (!n->starved_retry.armed)
        timer_set(n->r, &n->starved_retry, reactor_now(n->r) + RETRY_NS);
}

void req_no_room(struct req *r, bool repeatable)
{
    const struct budget *b = r->arena.budget;
    uint64_t bytes = SL_MAX(r->arena.charged, r->arena.refused) + r->lent_bytes;
    bool too_large = !b || bytes > budget_holder_max(b);
    if (!too_large)
        note_wanted(r->net);
    // The budget may admit it again and again, while malloc fails or others take the room first.
    bool overdue = r->starved_since && reactor_now(r->net->r) - r->starved_since >= WAIT_MAX_NS;
    // Without its frame it has no body to start from, and an envelope has become the request inside it.
    if (!too_large && !overdue && repeatable && r->frame.p && !r->who && !r->conn->muted) {
        wait_for_room(r, bytes);
        return;
    }
    report(r, bytes,
           too_large ? "the request needs more than one request may have;"
           : overdue ? WAITED
                     : "other requests hold it;");
    req_close(r, EXHAUSTED);
}

struct step {
    struct req *r;
    void (*run)(struct req *r);
};

static void step_run(void *arg)
{
    const struct step *s = arg;
    s->run(s->r);
}

void req_attempt(struct req *r, void (*step)(struct req *r), bool repeatable)
{
    if (!arena_try(&r->arena, step_run, &(struct step){r, step}))
        req_no_room(r, repeatable);
}

void req_expect(struct req *r, size_t bytes)
{
    size_t beside = r->arena.beside;
    arena_count(&r->arena, beside + bytes);
    r->arena.beside = beside;
}

static void unlist(struct req *r)
{
    list_remove(&r->budget_node);
    r->budget_state = REQ_UNLISTED;
}

static void give_up(struct req *r)
{
    unlist(r);
    list_remove(&r->node);
    list_push_back(&r->conn->requests, &r->node);
    report(r, r->wants, WAITED);
    req_close(r, EXHAUSTED);
}

// While it waits it keeps its frame, and perhaps the grant (frame.c), for which others may be waiting. Smaller ones go first.
static uint64_t patience(const struct req *r)
{
    if ((r->granted || r->frame.kind == FRAME_IS_LARGE) &&
        (frame_awaited(r->net, FRAME_IS_SMALL) || frame_awaited(r->net, FRAME_IS_BIG)))
        return 0;
    return frame_pressed(r->net) && r->frame.kind != FRAME_IS_SMALL && r->frame.kind != FRAME_IS_PRIVATE
               ? WAIT_PRESSED_NS
               : WAIT_MAX_NS;
}

// Room is taken only to find out how many fit together: a request's memory lies in several arenas, which take it again.
static void retry(struct timer *t)
{
    struct net *n = SL_CONTAINER_OF(t, struct net, starved_retry);
    struct budget *b = &n->cfg.budget->requests;
    int64_t taken = 0, admitted = 0;
    list_foreach_safe(node, &n->starved)
    {
        struct req *r = list_entry(node, struct req, budget_node);
        if (budget_take(b, 0, r->wants)) {
            taken += (int64_t)r->wants;
            admitted++;
            unlist(r);
            conn_wake(r->conn);
        } else if (reactor_now(n->r) - r->starved_since >= patience(r)) {
            give_up(r); // a connection has one that waits, so no other leaves the list
        }
    }
    budget_adjust(b, -taken, -admitted);
    if (list_empty(&n->starved))
        return;
    note_wanted(n);
    timer_set(n->r, t, reactor_now(n->r) + RETRY_NS);
}

int req_reserve(struct req *r, struct arena *a, size_t bytes, bool wait)
{
    uint64_t since = reactor_now(r->net->r);
    while (!arena_reserve(a, bytes)) {
        bool too_large = bytes > budget_holder_max(a->budget);
        if (wait && !too_large && !r->conn->closing && reactor_now(r->net->r) - since < patience(r)) {
            note_wanted(r->net);
            fiber_sleep(RETRY_NS);
            continue;
        }
        if (wait && !r->conn->closing)
            SL_LOG_EVERY(1000, SL_WARN, "net",
                         "%s, records cannot be converted for an old client: api=%s version=%d address=%s "
                         "bytes=%zu used=%llu limit=%llu client=%s",
                         EXHAUSTED, kp_api_find(r->key)->name, r->version, r->conn->peer, bytes,
                         (unsigned long long)budget_used(a->budget), (unsigned long long)a->budget->limit,
                         r->client);
        return too_large ? -EFBIG : -ENOBUFS;
    }
    return 0;
}

// ---- responses -----------------------------------------------------------------------------------------------------------
void req_shrink_later(struct req *r)
{
    if (!r->arena.budget)
        return;
    r->budget_state = REQ_SHRINKS;
    list_push_back(&r->net->shrinking, &r->budget_node);
}

// A response may stay unread for long. Unless records are spliced into it, it needs nothing of what it was made from.
void net_budget_flush(struct net *n)
{
    struct list_node *node;
    while ((node = list_first(&n->shrinking))) {
        struct req *r = list_entry(node, struct req, budget_node);
        const struct out_item *it = r->answer;
        unlist(r);
        if (it && it->iov != &it->one)
            continue;
        req_release(r);
        arena_count(&r->arena, it ? it->bytes : 0);
    }
}

// ---- connections that hold memory ----------------------------------------------------------------------------------------
struct holding {
    uint64_t charged, uncounted;
    const struct req *oldest;
    uint64_t since;
};

static void add_responses(struct holding *h, const struct list_node *items)
{
    list_foreach(node, items)
    {
        const struct req *r = list_entry(node, struct out_item, node)->req;
        h->charged += r->arena.charged;
        h->uncounted += sizeof(*r) + SL_MIN(r->arena.reserved + r->arena.beside, (size_t)ARENA_UNCOUNTED);
        if (!h->oldest) {
            h->oldest = r;
            h->since = r->t[REQ_ANSWERED];
        }
    }
}

// Only what closing it would set free. A request that waits without `on_close` waits for the broker, not for its client.
static struct holding holding_of(const struct conn *c)
{
    struct holding h = {0};
    add_responses(&h, &c->leaving);
    add_responses(&h, &c->out);
    h.uncounted += pace_window_bytes(c) + (c->wire.tls ? tls_unsent(c->wire.tls) : 0);
    if (c->on_close && !list_empty(&c->requests)) {
        const struct req *r = list_entry(c->requests.next, struct req, node);
        h.charged += arena_charged(&r->arena);
        if (!h.oldest && h.charged) {
            h.oldest = r;
            h.since = r->t_received;
        }
    }
    return h;
}

void net_budget_tick(struct net *n)
{
    if (!n->cfg.budget)
        return;
    struct budget *b = &n->cfg.budget->requests;
    uint64_t now = reactor_now(n->r), wanted = __atomic_load_n(&b->wanted_at, __ATOMIC_RELAXED);
    uint64_t average = budget_average(b), large = SL_MAX(average - average / 4, (uint64_t)ARENA_UNCOUNTED);
    bool pressed = (wanted && wanted + WANTED_NS > now) || budget_used(b) > b->limit;
    int64_t bytes = 0, holders = 0;
    list_foreach(node, &n->conns)
    {
        struct conn *c = list_entry(node, struct conn, node);
        struct holding h = holding_of(c);
        if (!h.oldest || c->closing)
            continue;
        uint64_t all = h.charged + h.uncounted;
        if (pressed && all >= large && h.since + HOLD_MAX_NS < now && !c->listener->controller) {
            report(h.oldest, all,
                   h.oldest->done ? "the client does not read its responses;"
                                  : "a waiting request holds it;");
            conn_close(c, EXHAUSTED);
            continue;
        }
        bytes += (int64_t)h.uncounted;
        holders += !h.charged;
    }
    // Small responses are counted here, once a tick, and not on the path of every request.
    budget_adjust(b, bytes - n->unsent_bytes, holders - n->unsent_holders);
    n->unsent_bytes = bytes;
    n->unsent_holders = holders;
    struct metrics *m = reactor_metrics(n->r);
    if (m && reactor_id(n->r) == n->cfg.placement->net_reactor[0]) {
        metric_set(m, METRIC_RESPONSE_MEMORY, budget_used(b));
        metric_set(m, METRIC_RESPONSE_MEMORY_LIMIT, b->limit);
    }
}

void net_budget_start(struct net *n)
{
    list_init(&n->starved);
    list_init(&n->shrinking);
    timer_init(&n->starved_retry, retry);
}

void net_budget_stop(struct net *n)
{
    timer_cancel(n->r, &n->starved_retry);
    if (n->cfg.budget)
        budget_adjust(&n->cfg.budget->requests, -n->unsent_bytes, -n->unsent_holders);
    n->unsent_bytes = n->unsent_holders = 0;
}
