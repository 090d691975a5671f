// Connections: the two ways of receiving, starting requests in order, ending and closing.
//
// CONN_MULTI: multishot receive into provided buffers, copied into the assembly buffer: idle and small
// connections hold no buffer of their own. CONN_DIRECT: single receives straight into the assembly buffer, for
// connections that send large frames, and for all that begin a frame while memory is short. A connection moves to
// DIRECT when a frame is larger than what provided buffers are good for, and back after a row of small frames or
// when it is idle. A direct receive is armed only when the multishot receive before it has had its last completion
// and its bytes are in the assembly buffer, so bytes keep their order. With TLS a direct receive fills a small buffer of
// the connection's own, and is used only while memory is short: those who wait for it may hold every provided buffer.
//
//   reading ──eof, bad frame──► eof ──all answered and sent──► closing ──last operation home──► freed
//      └────────────── error, stop, idle ──────────────────────►┘
//
// Nothing is freed under a caller: conn_close and conn_end only mark, and `go` does the rest in this turn or the
// next. Whatever may allow progress ends in conn_wake or conn_read_more: an answer, bytes sent, memory given back.
#include "net/login/login.h"
#include "net/fetch/session_ends.h"
#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/vec.h"
#include "net/net_private.h"
#include "net/share/share.h"
#include "net/produce/unacked.h"

#include "net/cluster/cluster.h"
#include "net/auth/auth.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum {
    DIRECT_FROM = CONN_SMALL_FRAME,
    DIRECT_ROOM = 64 << 10,
    DIRECT_PIECE = 512 << 10,
    SMALL_FRAMES = 16,
    OVERLAP_PART = 4, // of the frame pool: the limit of each sum in struct overlap_bytes
    SEALED_ROOM = 4096,
    SEALED_PIECE = 32 << 10
};
#define HELD_SEALED UINT32_MAX // as the id of a held buffer: it is conn->sealed

// ---- freeing -----------------------------------------------------------------------------------------------------------
struct close_op {
    struct io_op op;
    struct list_node node; // on net->closes
    struct net *net;
};

static void closed(struct io_op *op, int32_t res)
{
    struct close_op *c = SL_CONTAINER_OF(op, struct close_op, op);
    struct net *n = c->net;
    (void)res;
    list_remove(&c->node);
    free(c);
    net_maybe_stopped(n);
}

void conn_discard(struct net *n, io_sock sock)
{
    struct close_op *c = calloc(1, sizeof(*c));
    if (!c)
        sl_panic("out of memory to close a socket");
    c->op.done = closed;
    c->net = n;
    list_push_back(&n->closes, &c->node);
    io_close_sock(reactor_io(n->r), &c->op, sock);
}

void conn_discards_destroy(struct net *n)
{
    struct list_node *node;
    while ((node = list_pop_front(&n->closes)))
        free(list_entry(node, struct close_op, node));
}

static void conn_free(struct conn *c)
{
    struct net *n = c->net;
    out_drop_all(c);
    ready_cancel(n->r, &c->go);
    timer_cancel(n->r, &c->unthrottle);
    frame_drop(c);
    frame_grant_end(n, &c->granted);
    SL_ASSERT(c->held_n == 0 && c->frame_bytes == 0);
    free(c->held);
    free(c->sealed);
    free(c->own_user);
    frame_leave_line(c);
    list_remove(&c->node);
    if (c->flush_queued)
        list_remove(&c->flush_node);
    n->conns_n--;
    n->load.connections--;
    login_free(c);
    tls_free(c->wire.tls);
    net_limits_leave(n->cfg.limits, c->peer, c->listener);
    listeners_room(n);
    reactor_count(n->r, METRIC_NET_CONNECTIONS, UINT64_MAX); // -1
    free(c);
}

void conn_maybe_free(struct conn *c)
{
    struct net *n = c->net;
    if (!c->closing || c->ops || c->requests_n || c->receiving || wire_busy(&c->wire))
        return;
    if (c->wire.tls)
        lockout_check_handshake(c);
    census_closed(c);
    conn_discard(n, c->wire.sock);
    fetch_keep_free(c, true);
    fetch_sessions_on_close(c);
    share_conn_gone(c);
    conn_free(c);
    net_maybe_stopped(n);
}

void conn_destroy(struct conn *c)
{
    struct list_node *n;
    while ((n = list_pop_front(&c->backlog)) || (n = list_pop_front(&c->requests)))
        req_destroy(list_entry(n, struct req, node));
    while ((n = list_pop_front(&c->out)) || (n = list_pop_front(&c->leaving))) {
        struct out_item *it = list_entry(n, struct out_item, node);
        it->refs = 0;
        it->req->answer = NULL;
        req_destroy(it->req);
        it->req = NULL;
        out_item_free(it);
    }
    c->held_n = 0;
    fetch_keep_free(c, false);
    conn_free(c);
}

static void sealed_free(struct conn *c)
{
    free(c->sealed);
    c->sealed = NULL;
}

static void held_pop(struct conn *c)
{
    uint32_t id = c->held[c->held_at++].id;
    if (id == HELD_SEALED)
        sealed_free(c);
    else
        wire_give(&c->wire, id);
    if (c->held_at == c->held_n)
        c->held_at = c->held_n = 0;
}

// Requests that never started are not answered.
static void drop_backlog(struct conn *c)
{
    struct list_node *n;
    while ((n = list_pop_front(&c->backlog))) {
        c->requests_n--;
        req_free(list_entry(n, struct req, node));
    }
}

// What was received and is not a request yet is forgotten.
static void drop_input(struct conn *c)
{
    while (c->held_n)
        held_pop(c);
    if (c->wire.tls)
        tls_drop(c->wire.tls);
    frame_leave_line(c);
    if (conn_fills_assembly(c))
        return;
    frame_drop(c);
    frame_grant_end(c->net, &c->granted);
}

static void cancel_receive(struct conn *c)
{
    if (!c->receiving || c->cancelling)
        return;
    c->cancelling = true;
    wire_recv_cancel(&c->wire, &c->recv_op);
}

void conn_wake(struct conn *c)
{
    ready_push(c->net->r, &c->go);
}

static bool may_pipeline(const struct net *n)
{
    return n->pipelined_bytes < n->pipelined_limit;
}

static bool may_overlap(const struct net *n, uint64_t used)
{
    return used < n->cfg.frame_pool_bytes / OVERLAP_PART || SL_CANARY(COMMITS_UNBOUNDED);
}

// Behind the requests that it has. Producers and groups have separate limits, so that neither makes the other send one at a time.
static bool may_take_more(const struct conn *c)
{
    const struct net *n = c->net;
    const struct list_node *oldest = list_first(list_empty(&c->requests) ? &c->backlog : &c->requests);
    SL_ASSERT(oldest);
    bool overlaps = list_entry(oldest, struct req, node)->api->overlaps;
    return c->frame_bytes < n->frame_share &&
           (overlaps ? may_overlap(n, n->overlapped.frames) : may_pipeline(n));
}

bool conn_may_take(const struct conn *c)
{
    return !c->closing && !c->throttled && !list_linked(&c->mem_wait) &&
           !(c->wire.tls && tls_full(c->wire.tls)) && c->requests_n + c->out_n < CONN_REQUESTS_MAX &&
           !(c->logs_in && c->requests_n) && (!c->requests_n || may_take_more(c));
}

void conn_close(struct conn *c, const char *why)
{
    if (c->closing)
        return;
    c->closing = c->eof = c->muted = true;
    c->closed_at = reactor_now(c->net->r);
    if (why)
        SL_LOG_EVERY(1000, SL_INFO, "net", "connection %llu closed: %s client_id=%s address=%s",
                     (unsigned long long)c->id, why, c->seen.client, c->peer);
    wire_end(&c->wire, false);
    timer_cancel(c->net->r, &c->unthrottle);
    c->throttled = 0;
    cancel_receive(c);
    drop_input(c);
    drop_backlog(c);
    if (c->on_close)
        c->on_close(c);
    if (c->has_heartbeats)
        duty_broker_left(c->net, c->heartbeats_of);
    conn_wake(c);
}

// What its peer has not acknowledged may be held by the kernel for minutes: a socket that closing did not bring home is
// reset, and gives it back.
void conn_abort_overdue(struct conn *c, uint64_t patience_ns)
{
    if (c->closing && c->ops && reactor_now(c->net->r) - c->closed_at >= patience_ns)
        wire_end(&c->wire, true);
}

void conn_end(struct conn *c, const char *why, bool mute)
{
    if (c->closing)
        return;
    if (!c->why)
        c->why = why;
    c->eof = true;
    cancel_receive(c);
    drop_input(c);
    if (mute) {
        c->muted = true;
        drop_backlog(c);
    }
    conn_wake(c);
}

// ---- receiving ---------------------------------------------------------------------------------------------------------
// The peer shut its side down, or the connection broke. What was asked before an orderly end is still
// answered, a waiting request at once.
static void recv_ended(struct conn *c, int32_t res)
{
    c->eof = true;
    // A client that rejects our certificate often resets the connection right behind its alert, which is still read.
    if (res < 0 && (!c->wire.tls || tls_ready(c->wire.tls))) {
        // A client's close is a reset if it left anything unread, such as a TLS session ticket. With acks=0 it sends nothing again.
        conn_read_more(c);
        if (!unacked_is_writer(c)) {
            conn_close(c, NULL);
            return;
        }
    }
    if (c->on_close)
        c->on_close(c);
    conn_wake(c);
}

static bool may_receive(const struct conn *c)
{
    return !c->eof && !c->receiving && conn_may_take(c);
}

// Between frames it is taken to send on as it did. What is sealed has to be copied anyway.
static bool wants_direct(const struct conn *c)
{
    uint32_t need = frame_need(c);
    return !c->wire.tls && (need ? need : c->last_frame) > DIRECT_FROM;
}

// Moves held provided buffers into the assembly buffer, and takes the frames. False: memory is short, or it
// has ended.
static bool held_drain(struct conn *c)
{
    while (c->held_n) {
        struct held_buf *h = &c->held[c->held_at];
        uint32_t have = c->in_len - c->in_at, need = frame_need(c);
        uint32_t want = have + h->n;
        if (!have && h->n >= 4)
            need = frame_need_at(c, h->p);
        if (need > have)
            want = SL_MAX(want, frame_want(c, need, have));
        if (frame_reserve(c, want, need))
            return false;
        if (!have)
            c->frame_since = reactor_now(c->net->r);
        uint32_t n = SL_MIN(h->n, c->in_cap - c->in_len);
        memcpy(c->in + c->in_len, h->p, n);
        c->in_len += n;
        h->p += n;
        h->n -= n;
        if (!h->n)
            held_pop(c);
        if (!frame_take_all(c))
            return false;
    }
    return true;
}

static void secured(struct conn *c)
{
    reactor_count(c->net->r, METRIC_TLS_HANDSHAKES, 1);
    login_secured(c);
    if (tls_user(c->wire.tls)) {
        c->user = tls_user(c->wire.tls);
        c->mechanism = "certificate";
    }
}

static void open_failed(struct conn *c, int32_t rc)
{
    if (rc && rc != -ENOMSG && !tls_ready(c->wire.tls))
        login_failed(c);
    if (rc == 0)
        recv_ended(c, 0);
    else if (rc == -ENOMSG)
        lockout_note_plaintext(c);
    else if (!tls_ready(c->wire.tls))
        lockout_check_handshake(c);
    else
        SL_LOG_EVERY(1000, SL_INFO, "net", "TLS with %s on listener %s failed: %s", c->peer,
                     c->listener->name, tls_why(c->wire.tls));
    if (rc)
        conn_end(c, NULL, true);
}

struct sealed {
    struct tls_in in;
    struct conn *c;
};

// The held buffer that was taken whole goes back; the next one's bytes follow.
static bool sealed_next(struct tls_in *in)
{
    struct conn *c = SL_CONTAINER_OF(in, struct sealed, in)->c;
    if (c->held_n)
        held_pop(c);
    if (!c->held_n)
        return false;
    in->p = c->held[c->held_at].p;
    in->n = c->held[c->held_at].n;
    return true;
}

// As held_drain, with TLS.
static bool sealed_drain(struct conn *c)
{
    while (c->held_n || tls_pending(c->wire.tls)) {
        struct held_buf none = {0}, *h = c->held_n ? &c->held[c->held_at] : &none;
        struct sealed s = {.in = {.p = h->p, .n = h->n, .next = sealed_next}, .c = c};
        uint32_t have = c->in_len - c->in_at, need = frame_need(c);
        uint32_t want = have + SL_MAX(h->n, (uint32_t)SEALED_ROOM);
        if (need > have) // no room beyond its end, for which all of it would be moved: OpenSSL keeps the rest
            want = SL_MIN(need, SL_MAX(want, frame_want(c, need, have)));
        if (frame_reserve(c, want, need))
            return false;
        if (!have)
            c->frame_since = reactor_now(c->net->r);
        int32_t n = tls_open(&c->wire, &s.in, c->in + c->in_len, c->in_cap - c->in_len);
        if (c->held_n) {
            c->held[c->held_at].p = s.in.p;
            c->held[c->held_at].n = s.in.n;
            if (!s.in.n)
                held_pop(c);
        }
        if (n == TLS_READY) {
            secured(c);
        } else if (n <= 0 && n != -EAGAIN) {
            open_failed(c, n);
            return false;
        }
        c->in_len += (uint32_t)SL_MAX(n, 0);
        if (!frame_take_all(c))
            return false;
    }
    if (c->in_len == c->in_at)
        frame_drop(c);
    return true;
}

// Bytes that find no memory stay in their provided buffers, which throttles everyone's receives, until frames
// are freed.
static void held_push(struct conn *c, uint8_t *p, uint32_t id, uint32_t n)
{
    if (!VEC_ROOM(c->held, c->held_n, c->held_cap))
        sl_panic("out of memory for received bytes");
    c->held[c->held_n++] = (struct held_buf){.p = p, .id = id, .n = n};
}

static void multi_done(struct io_op *op, int32_t res)
{
    struct conn *c = SL_CONTAINER_OF(op, struct conn, recv_op);
    struct net *n = c->net;
    bool more = op->flags & IO_OP_MORE, has = op->flags & IO_OP_BUFFER, ours = c->cancelling;
    if (!more)
        c->receiving = c->cancelling = false;
    if (has && res > 0 && !c->eof) {
        reactor_count(n->r, METRIC_NET_BYTES_IN, (uint64_t)res);
        c->last_active = reactor_now(n->r);
        held_push(c, op->buf, op->buf_id, (uint32_t)res);
    } else if (has) {
        wire_give(&c->wire, op->buf_id);
    }
    bool ended = res == 0 || (res < 0 && res != -ENOBUFS && res != -EINTR && !(res == -ECANCELED && ours));
    c->ops++;
    if (!more && ended && !c->eof)
        recv_ended(c, res);
    if (c->wire.tls && more)
        conn_wake(c); // with all that comes in this turn: a record lies in several buffers
    else
        conn_read_more(c); // also after an orderly end: what came before it is served
    if (more && !c->eof && (wants_direct(c) || !conn_may_take(c)))
        cancel_receive(c);
    c->ops--;
    conn_maybe_free(c);
}

static void direct_done(struct io_op *op, int32_t res)
{
    struct conn *c = SL_CONTAINER_OF(op, struct conn, recv_op);
    bool ours = c->cancelling;
    c->receiving = c->cancelling = false;
    c->ops++;
    if (res <= 0)
        sealed_free(c);
    if (c->eof) {
        frame_drop(c);
        frame_grant_end(c->net, &c->granted);
        conn_wake(c);
    } else if (res > 0) {
        reactor_count(c->net->r, METRIC_NET_BYTES_IN, (uint64_t)res);
        c->last_active = reactor_now(c->net->r);
        if (c->in_len == c->in_at)
            c->frame_since = c->last_active;
        if (c->sealed)
            held_push(c, c->sealed, HELD_SEALED, (uint32_t)res);
        else
            c->in_len += (uint32_t)res;
        conn_read_more(c);
    } else if (res == -ECANCELED && ours) { // conn_relax, conn_watch_sender
        c->mode = CONN_MULTI;
        c->last_frame = 0; // it need not send on as it did
        conn_read_more(c);
    } else if (res == -EINTR || res == -EAGAIN) {
        conn_read_more(c);
    } else {
        recv_ended(c, res);
    }
    c->ops--;
    conn_maybe_free(c);
}

static void choose_mode(struct conn *c)
{
    bool between = c->in_len == c->in_at;
    if (frame_pressed(c->net) || (c->mode == CONN_MULTI && wants_direct(c)))
        c->mode = CONN_DIRECT;
    else if (c->wire.tls || (c->small_frames >= SMALL_FRAMES && between))
        c->mode = CONN_MULTI;
    bool scarce = c->mode == CONN_DIRECT && frame_scarce(c->net);
    if (between && (c->mode == CONN_MULTI || scarce || c->in_cap > BUF_POOL_SLAB)) {
        frame_drop(c);
        frame_grant_end(c->net, &c->granted);
    }
    if (between && scarce && !c->wire.tls)
        frame_use_head(c);
}

static void arm_sealed(struct conn *c)
{
    uint32_t n = frame_need(c) > SEALED_PIECE ? SEALED_PIECE : SEALED_ROOM;
    SL_ASSERT(!c->sealed && !c->held_n);
    c->sealed = must_have(malloc(n));
    c->recv_op = (struct io_op){.done = direct_done};
    c->receiving = true;
    wire_recv(&c->wire, &c->recv_op, c->sealed, n, false);
}

// To the end of the frame in assembly; between frames, as much as the last one had.
static void arm_direct(struct conn *c)
{
    uint32_t have = c->in_len - c->in_at, need = frame_need(c);
    uint32_t want = SL_MIN(SL_MAX(c->last_frame, (uint32_t)DIRECT_ROOM), (uint32_t)BUF_POOL_SLAB);
    want = need ? frame_want(c, need, have) : SL_MAX(want, have + 4);
    if (c->mem.kind == FRAME_IN_HEAD && !need) // all of it: earlier frames may have used it up
        want = c->in_cap;
    if (frame_reserve(c, want, need))
        return;
    uint32_t room = c->in_cap - c->in_at;
    uint32_t end = SL_MIN(need ? need : want, room);
    SL_ASSERT(end > have);
    c->recv_op = (struct io_op){.done = direct_done};
    c->receiving = true;
    // In bounded pieces, so that a slow sender is seen to send.
    uint32_t n = need ? SL_MIN(end - have, (uint32_t)DIRECT_PIECE) : end - have;
    wire_recv(&c->wire, &c->recv_op, c->in + c->in_len, n, need && !c->sender.late);
}

void conn_read_more(struct conn *c)
{
    if (c->closing || frame_waits(c) || conn_fills_assembly(c))
        return;
    if (c->sender.paused)
        c->sender.resumed_at = reactor_now(c->net->r);
    // Whole frames go first: they must not wait for the memory of what follows them.
    bool drained = frame_take_all(c) && (c->wire.tls ? sealed_drain(c) : held_drain(c));
    c->sender.paused = !conn_may_take(c);
    if (c->mode == CONN_MULTI && c->sender.paused)
        cancel_receive(c);
    if (!drained || !may_receive(c))
        return; // whatever it waits for wakes it
    choose_mode(c);
    if (c->mode == CONN_DIRECT) {
        (c->wire.tls ? arm_sealed : arm_direct)(c);
        return;
    }
    c->recv_op = (struct io_op){.done = multi_done};
    c->receiving = true;
    wire_recv_multi(&c->wire, &c->recv_op);
}

void conn_watch_sender(struct conn *c)
{
    if (!c->receiving)
        return;
    // A receive that waits for a whole piece hides whether bytes arrive. The next one does not.
    if (sender_check(c) && conn_fills_assembly(c))
        cancel_receive(c);
    if (c->sender.late)
        frame_limit(c);
}

void conn_relax(struct conn *c)
{
    bool pressed = frame_pressed(c->net);
    bool holds = c->in && c->mem.kind != FRAME_IN_HEAD;
    if (c->closing || c->eof)
        return;
    // A multishot receive may be waiting for a provided buffer.
    if (c->mode == CONN_MULTI ? pressed : c->in_len == c->in_at && (holds || !pressed))
        cancel_receive(c);
}

// ---- requests ------------------------------------------------------------------------------------------------------------
static bool may_start(const struct conn *c, const struct req *r)
{
    if (c->closing || c->throttled || c->out_bytes >= OUT_START_MAX || r->budget_state == REQ_STARVED)
        return false;
    if (list_empty(&c->requests))
        return true;
    const struct req *last = list_entry(c->requests.prev, struct req, node);
    if (last->close_why) // it was dropped, and this one would overtake its records or offsets
        return false;
    if (r->api->overlaps)
        return last->api->overlaps && may_overlap(c->net, c->net->overlapped.started) &&
               !SL_CANARY(COMMITS_SERIAL);
    return r->api->pipelined && last->api == r->api && !c->converting && may_pipeline(c->net);
}

// Its time counts for a quota on requests, if there is one. Its records count now, not with its response: by then a whole pipeline
// would have started, and the throttle time for all of it would outlast the client's timeout.
static void start_one(struct net *n, struct req *r)
{
    bool timed = quota_any(n);
    r->t_started = reactor_now(n->r);
    census_request(r);
    if (timed) {
        n->busy = r;
        n->busy_since = io_now_ns(reactor_io(n->r));
    }
    req_attempt(r, req_passes_through(r) ? forward_start : auth_start, true);
    if (timed && n->busy == r) { // it is still there
        r->busy_ns += io_now_ns(reactor_io(n->r)) - n->busy_since;
        if (r->api->pipelined && r->budget_state != REQ_STARVED)
            req_charge_produce(r);
    }
    n->busy = NULL;
}

// The coordinator fills an arena of its own, which is taken to be as large.
static void count_overlap(struct req *r)
{
    SL_ASSERT(!r->overlapped.started);
    r->overlapped.started = sizeof(*r) + 2 * r->arena.reserved + r->arena.beside;
    r->net->overlapped.started += r->overlapped.started;
}

static void start_requests(struct conn *c)
{
    struct list_node *n;
    while ((n = list_first(&c->backlog))) {
        struct req *r = list_entry(n, struct req, node);
        if (SL_CANARY(CALLS_RATIONED) && c->net->calls_n >= 16)
            conn_throttle(c, 100);
        if (!may_start(c, r))
            break;
        bool overlaps = r->api->overlaps && !list_empty(&c->requests); // then its start cannot free it
        list_remove(n);
        list_push_back(&c->requests, n);
        if (!c->login || login_admits(r))
            start_one(c->net, r);
        if (overlaps && r->budget_state != REQ_STARVED)
            count_overlap(r);
    }
}

// A throttled connection has no receive that would report it, and its socket still delivers what came before.
static bool was_reset(const struct conn *c)
{
    char host[sizeof(c->peer)];
    uint16_t port;
    return io_sock_name(c->wire.io, c->wire.sock, true, host, sizeof(host), &port) == -ENOTCONN;
}

static void unthrottle(struct timer *t)
{
    struct conn *c = SL_CONTAINER_OF(t, struct conn, unthrottle);
    c->throttled = 0;
    c->last_active = reactor_now(c->net->r);
    list_foreach(node, &c->backlog)
    {
        list_entry(node, struct req, node)->t[REQ_THROTTLED] = reactor_now(c->net->r);
    }
    if (!unacked_is_writer(c) &&
        was_reset(c)) // its client has given up, and sends the waiting requests again
        conn_close(c, NULL);
    conn_wake(c);
}

// KIP-219: the answer that names the time is on its way, the next request waits.
void conn_throttle(struct conn *c, uint32_t ms)
{
    uint64_t until = reactor_now(c->net->r) + ms * 1000000ull;
    if (c->closing || until <= c->throttled)
        return;
    c->throttled = until;
    timer_set(c->net->r, &c->unthrottle, until);
    if (c->mode == CONN_MULTI)
        cancel_receive(c);
}

// An orderly end is said to a peer that speaks TLS. True: it is on its way, or an alert is.
static bool says_bye(struct conn *c)
{
    if (c->wire.tls)
        tls_bye(&c->wire);
    return wire_busy(&c->wire);
}

static void wire_idle(struct wire *w)
{
    struct conn *c = SL_CONTAINER_OF(w, struct conn, wire);
    conn_wake(c);
    conn_maybe_free(c);
}

static void conn_go(struct ready *w)
{
    struct conn *c = SL_CONTAINER_OF(w, struct conn, go);
    c->ops++;
    start_requests(c);
    conn_read_more(c);
    bool held_back = c->in_len > c->in_at && !conn_may_take(c); // whole frames may wait, as for a quota
    bool nothing = !c->requests_n && !list_linked(&c->mem_wait) && !held_back;
    if (c->eof && !c->closing && list_empty(&c->out) && (c->muted || nothing) && !says_bye(c))
        conn_close(c, c->why);
    c->ops--;
    conn_maybe_free(c);
}

void conn_set_user(struct conn *c, const char *name, size_t n)
{
    char *copy = strndup(name, n);
    if (!copy)
        sl_panic("out of memory for a user's name");
    free(c->own_user);
    c->user = c->own_user = copy;
}

// Where clients are told the address by which they came, that is the socket's own.
static void conn_find_own(struct conn *c)
{
    const struct cfg_listener *l = c->listener;
    uint16_t port;
    if (l->reached && !io_sock_name(c->wire.io, c->wire.sock, false, c->local, sizeof(c->local), &port))
        c->own = (struct meta_endpoint){l->name, c->local, port, (int16_t)l->protocol};
}

void conn_new(struct net *n, struct listener *l, io_sock sock, const char *peer)
{
    struct conn *c = calloc(1, sizeof(*c));
    struct tls *tls = c && l->tls ? tls_new(l->tls, &n->offloaded, reactor_now(n->r)) : NULL;
    if (!c || (l->tls && !tls)) {
        free(c);
        net_limits_leave(n->cfg.limits, peer, l->cfg);
        conn_discard(n, sock);
        return;
    }
    c->net = n;
    c->wire = (struct wire){.io = reactor_io(n->r), .sock = sock, .tls = tls, .idle = wire_idle};
    c->user = USER_ANONYMOUS;
    c->id = n->next_conn++;
    c->listener = l->cfg;
    snprintf(c->peer, sizeof(c->peer), "%s", peer);
    acl_host(peer, c->host);
    conn_find_own(c);
    c->last_active = reactor_now(n->r);
    c->go.run = conn_go;
    timer_init(&c->unthrottle, unthrottle);
    list_init(&c->go.node);
    list_init(&c->mem_wait);
    list_init(&c->backlog);
    list_init(&c->requests);
    list_init(&c->in_txns);
    list_init(&c->validating);
    list_init(&c->out);
    list_init(&c->leaving);
    list_init(&c->flush_node);
    list_push_back(&n->conns, &c->node);
    n->conns_n++;
    n->load.connections++;
    reactor_count(n->r, METRIC_NET_CONNECTIONS, 1);
    login_open(c, l);
    conn_read_more(c);
}
