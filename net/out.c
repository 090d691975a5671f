// Output of a connection: items in order, one send operation at a time, zero-copy where it pays.
//
// A zero-copy send holds its items until the kernel's notification; the next send starts before that.
// That takes the peer's acknowledgement and cannot be cancelled, so only bytes within the peer's receive window go that way.
// Loopback always copies: after a few notifications that say so, the connection goes back to plain sends.
// It also locks what it sends, and the kernel refuses it where a plain send goes through: beyond the limit on locked memory,
// which one reader that stands still can use up for everyone. The same bytes then go plainly, and the whole service does so
// for a while.
//
// How much can wait here is bounded: no request is started while OUT_START_MAX bytes wait (conn.c), and a
// connection whose peer does not read is closed like an idle one (net.c). The shards' memory is given back long before (pace.h).
#include "net/net_private.h"

#include "engine/base/canary.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

enum { IOV_MAX_SEND = 128, SEND_MAX = 1 << 20, ZC_COPIED_MAX = 4, ITEMS_MAX = 64 };
#define ZC_REST_NS (10 * 1000000000ull)
#define ROOM_NS    (10 * 1000000ull)

struct send_op {
    struct io_op op;
    struct list_node node; // on net->in_flight
    struct conn *c;
    struct iovec iov[IOV_MAX_SEND];
    uint32_t iov_n;
    struct out_item *items[ITEMS_MAX]; // each holds one reference
    uint32_t items_n;
    size_t bytes;
    bool zc, refused; // refused: only because it was a zero-copy send
};

size_t out_send_op_size(void)
{
    return sizeof(struct send_op);
}

void out_item_free(struct out_item *it)
{
    SL_ASSERT(it->refs == 0);
    if (it->iov != &it->one)
        free(it->iov);
    free(it->sources);
    if (it->req)
        req_free(it->req);
    free(it);
}

static void item_unref(struct conn *c, struct out_item *it, bool zc)
{
    SL_ASSERT(it->refs > 0);
    it->zero_copies -= zc;
    if (zc)
        pace_release(c, it);
    if (--it->refs || !it->sent)
        return;
    list_remove(&it->node);
    pace_item_gone(c, it);
    out_item_free(it);
}

void out_push(struct conn *c, struct out_item *it)
{
    list_push_back(&c->out, &it->node);
    c->out_n++;
    c->out_bytes += it->bytes;
    it->pins = it->req->pins;
    c->pace.pinning += it->pins != PINS_NONE;
    if (c->out_n == 1)
        c->last_active = reactor_now(c->net->r); // the time it has to be read begins
    if (!c->flush_queued) {
        c->flush_queued = true;
        list_push_back(&c->net->flush, &c->flush_node);
    }
}

// Adds what follows of one item, up to `limit` bytes in all. False: that was not all of it.
static bool gather_item(struct send_op *s, struct out_item *it, size_t limit)
{
    size_t off = it->at_off;
    for (uint32_t i = it->at; i < it->iov_n; i++, off = 0) {
        struct iovec v = {0};
        size_t left = it->iov[i].iov_len - off;
        if (sl_likely(it->iov[i].iov_base))
            v = (struct iovec){.iov_base = (uint8_t *)it->iov[i].iov_base + off, .iov_len = left};
        else if (!s->iov_n)
            v = pace_window(s->c);
        v.iov_len = SL_MIN(v.iov_len, limit - s->bytes);
        if (!v.iov_len || s->iov_n == IOV_MAX_SEND || s->bytes >= SEND_MAX)
            return false;
        if (i == it->at)
            s->items[s->items_n++] = it;
        s->iov[s->iov_n++] = v;
        s->bytes += v.iov_len;
        if (v.iov_len < left)
            return false;
    }
    return true;
}

// Fills the operation with the next bytes of the queue. There are none while the first have to be read again.
static void gather(struct conn *c, struct send_op *s, size_t limit)
{
    s->iov_n = s->items_n = 0;
    s->bytes = 0;
    list_foreach(n, &c->out)
    {
        if (s->items_n == ITEMS_MAX || !gather_item(s, list_entry(n, struct out_item, node), limit))
            return;
    }
}

// Asking takes a system call. A peer does not take back a window that it has offered, so a recent result serves until it is used up.
static uint32_t send_room(struct conn *c, size_t wanted)
{
    uint64_t now = reactor_now(c->net->r);
    if (c->pace.room < wanted || now - c->pace.room_at > ROOM_NS) {
        c->pace.room = io_send_window(c->wire.io, c->wire.sock);
        c->pace.room_at = now;
    }
    return c->pace.room;
}

// Whether it is to be a zero-copy send, for which it may be shortened.
static bool fit_zero_copy(struct conn *c, struct send_op *s)
{
    uint64_t least = c->net->zc_min;
    if (!least || c->wire.tls || c->zc_off || s->bytes < least || c->net->zc_from > reactor_now(c->net->r))
        return false;
    for (uint32_t i = 0; i < s->items_n; i++)
        if (s->items[i]->sources) // its window is freed as soon as the socket has taken it
            return false;
    uint32_t window = SL_CANARY(ZERO_COPY_BEYOND_WINDOW) ? UINT32_MAX : send_room(c, s->bytes);
    if (window >= least && window < s->bytes)
        gather(c, s, window);
    return window >= least;
}

// Moves the queue forward by what the kernel took.
static void advance(struct conn *c, size_t n)
{
    struct list_node *node;
    c->out_bytes -= n;
    while (n && (node = list_first(&c->out))) {
        struct out_item *it = list_entry(node, struct out_item, node);
        size_t left = it->iov[it->at].iov_len - it->at_off;
        size_t k = SL_MIN(n, left);
        if (sl_unlikely(!it->iov[it->at].iov_base))
            pace_window_sent(c, k);
        it->at_off += k;
        n -= k;
        if (k < left)
            return;
        it->at_off = 0;
        if (++it->at < it->iov_n)
            continue;
        SL_ASSERT(it->refs > 0);
        if (it->req)
            req_stages_count(it->req, true);
        it->sent = true; // freed when the last operation lets go of it
        list_remove(&it->node);
        list_push_back(&c->leaving, &it->node);
        c->out_n--;
    }
    SL_ASSERT(n == 0);
}

static void send_release(struct send_op *s)
{
    struct conn *c = s->c;
    for (uint32_t i = 0; i < s->items_n; i++)
        item_unref(c, s->items[i], s->zc);
    c->zc_sends -= s->zc;
    list_remove(&s->node);
    obj_pool_free(&c->net->sends, s);
    c->ops--;
}

// What a zero-copy send may fail with and a plain one of the same bytes not.
static bool zc_refused(int32_t res)
{
    return res == -ENOMEM || res == -ENOBUFS || res == -EOPNOTSUPP;
}

static void zc_rest(struct net *n, int32_t res)
{
    n->zc_from = reactor_now(n->r) + ZC_REST_NS;
    SL_LOG_EVERY(
        600000, SL_WARN, "net",
        "zero-copy sends are refused: %s; answers are copied for a while (a higher ulimit -l avoids it)",
        strerror(-res));
}

static void send_result(struct send_op *s, int32_t res)
{
    struct conn *c = s->c;
    c->sending = NULL;
    s->refused = s->zc && zc_refused(res);
    if (res > 0) {
        reactor_count(c->net->r, METRIC_NET_BYTES_OUT, (uint64_t)res);
        c->last_active = reactor_now(c->net->r);
        pace_sent(c, (uint32_t)res);
        advance(c, (size_t)res);
    } else if (s->refused) {
        zc_rest(c->net, res);
    } else if (res != -EAGAIN && res != -EINTR && !(res == -ECANCELED && c->pace.overdue)) {
        conn_close(c, NULL);
        return;
    }
    out_flush(c);
    // It may start or read what had to wait, or close.
    if (c->eof || !c->receiving || c->sealed || !list_empty(&c->backlog))
        conn_wake(c);
}

static void send_done(struct io_op *op, int32_t res)
{
    struct send_op *s = SL_CONTAINER_OF(op, struct send_op, op);
    struct conn *c = s->c;
    bool more = op->flags & IO_OP_MORE;
    c->ops++; // the connection outlives this call
    if (!(op->flags & IO_OP_NOTIF)) {
        send_result(s, res);
    } else if (!s->refused) { // else it says nothing of the connection
        c->pace.acknowledged_at = reactor_now(c->net->r);
        c->zc_copied = op->flags & IO_OP_ZC_COPIED ? (uint8_t)SL_MIN(c->zc_copied + 1, ZC_COPIED_MAX) : 0;
        c->zc_off |= c->zc_copied >= ZC_COPIED_MAX;
    }
    if (!more)
        send_release(s);
    c->ops--;
    conn_maybe_free(c);
}

void out_flush(struct conn *c)
{
    pace_check(c);
    if (c->sending || c->closing || list_empty(&c->out))
        return;
    struct send_op *s = obj_pool_alloc(&c->net->sends);
    if (!s)
        sl_panic("out of memory for a send");
    s->op = (struct io_op){.done = send_done};
    s->c = c;
    gather(c, s, SIZE_MAX);
    if (!s->bytes) {
        obj_pool_free(&c->net->sends, s);
        return;
    }
    list_push_back(&c->net->in_flight, &s->node);
    s->zc = fit_zero_copy(c, s);
    for (uint32_t i = 0; i < s->items_n; i++) {
        s->items[i]->refs++;
        s->items[i]->zero_copies += s->zc;
    }
    if (s->zc && !c->zc_sends++)
        c->pace.acknowledged_at = reactor_now(c->net->r);
    s->refused = false;
    c->sending = &s->op;
    c->ops++;
    wire_send(&c->wire, &s->op, s->iov, s->iov_n, s->zc ? IO_SEND_ZC : 0);
}

// The connection is gone: what was queued and is not in the kernel's hands is dropped.
void out_drop_all(struct conn *c)
{
    struct list_node *n;
    SL_ASSERT(list_empty(&c->leaving));
    while ((n = list_pop_front(&c->out)))
        out_item_free(list_entry(n, struct out_item, node));
    c->out_n = 0;
    c->out_bytes = 0;
    pace_free(c);
}

void out_destroy(struct net *n)
{
    struct list_node *node;
    while ((node = list_pop_front(&n->in_flight)))
        obj_pool_free(&n->sends, list_entry(node, struct send_op, node));
}
