// See pace.h. One timer runs while a connection holds pins or a large window. A peer that keeps up never makes it fire.
//
//   pinned ──too slow──► overdue ──its send has returned──► unpinned ──its zero-copy sends are acknowledged──► released
//
// In an unpinned response the iovecs of records have no base, and `sources` says where their bytes lie. The window grows while the
// socket takes it, and is dropped like pins when it does not. The smallest window is never dropped or refused: its send is how the
// connection learns that the peer reads again. So nothing here waits for memory.
//
// The length of a response is sent first. If its records are gone when they are needed (engine/log/reread.h), the connection is closed.
// So it is if they have changed on disk: the last window is held back, and clients discard an incomplete response.
#include "net/net_private.h"

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/shard/fetch/pins.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SCARCE_NS        (250 * MS) // the longest that scarce pins are held, by a peer that never stalls
#define AMPLE_NS         (1000 * MS)
#define SILENT_SCARCE_NS (2000 * MS) // three retransmissions
#define SILENT_AMPLE_NS  (20000 * MS)
#define RETRY_NS         (10 * MS)
#define RETRY_MAX_NS     (30000 * MS)

enum {
    STRIDE = 512 << 10, // a socket that takes less in PACE_STALL_NS stalls
    WINDOW_MIN = 16 << 10,
    WINDOW_MAX = 512 << 10,
    WINDOWS_PART = 8,    // of the memory for responses, for windows above the smallest
    FETCH_MIN = 2 << 20, // pace.fetch_max does not go below what min_bytes may ask for
};

struct out_source {
    struct sl_uuid topic_id;
    int32_t partition;
    struct log_span span;
    uint32_t crc;       // of what was unsent when it was unpinned
    uint32_t sum, done; // the same of the windows so far; the bytes of the iovec up to their end
};

enum window_state { WINDOW_EMPTY, WINDOW_READING, WINDOW_FULL };
struct pace_window {
    struct conn *conn;
    enum window_state state;
    struct call call;
    struct shard_reread q; // q.to is the buffer
    struct timer retry;
    uint32_t cap, at; // bytes of the buffer, and how many of them are sent
    uint32_t next;    // size of the next buffer
    uint64_t taken;   // bytes of the response that its socket took before the first window
    uint64_t since;   // of the state
};

static struct out_item *first_item(const struct conn *c)
{
    SL_ASSERT(!list_empty(&c->out));
    return list_entry(c->out.next, struct out_item, node);
}

// ---- the window --------------------------------------------------------------------------------------------------------
static void window_empty(struct pace_window *w)
{
    w->conn->net->window_bytes -= w->cap > WINDOW_MIN ? w->cap : 0;
    free(w->q.to);
    w->q.to = NULL;
    w->cap = w->at = 0;
    w->state = WINDOW_EMPTY;
}

static bool window_is_large(const struct pace_window *w)
{
    return w && w->state == WINDOW_FULL && w->cap > WINDOW_MIN;
}

static void window_free(struct conn *c)
{
    struct pace_window *w = c->pace.window;
    if (!w)
        return;
    timer_cancel(c->net->r, &w->retry);
    window_empty(w);
    free(w);
    c->pace.window = NULL;
}

static void window_failed(const struct pace_window *w)
{
    struct conn *c = w->conn;
    const struct meta_topic *t = meta_find_topic_id(net_image(c->net), &w->q.topic_id);
    reactor_count(c->net->r, METRIC_PAUSED_CLOSED, 1);
    SL_LOG_EVERY(1000, SL_WARN, "net",
                 "closing the connection of a paused or slow client: the records of its fetch response %s%s "
                 "partition=%s-%d user=%s address=%s client=%s",
                 w->q.err == -ESTALE ? "were deleted, compacted, truncated or moved meanwhile"
                                     : "cannot be read: ",
                 w->q.err == -ESTALE ? "" : strerror(-w->q.err), t ? t->name : "(deleted)", w->q.partition,
                 c->user, c->peer, first_item(c)->req->client);
    conn_close(c, NULL);
}

static void window_arrived(struct pace_window *w)
{
    struct conn *c = w->conn;
    struct reactor *r = c->net->r;
    struct out_item *it = first_item(c);
    struct out_source *s = &it->sources[it->at];
    if (!w->q.err && s->done + w->q.bytes == it->iov[it->at].iov_len &&
        crc32c(s->sum, w->q.to, w->q.bytes) != s->crc)
        w->q.err = -EBADMSG;
    // Reading twice costs the disk, so the next response is only as large as what this peer took in time.
    if (w->q.missed)
        c->pace.fetch_max = (uint32_t)SL_MAX(w->taken, (uint64_t)FETCH_MIN);
    if (w->q.err == -EAGAIN && reactor_now(r) - w->since < RETRY_MAX_NS) {
        timer_set(r, &w->retry, reactor_now(r) + RETRY_NS);
    } else if (w->q.err) {
        window_failed(w);
    } else {
        SL_ASSERT(w->q.bytes > 0 && w->q.bytes <= w->cap);
        s->span.near = w->q.span.near;
        w->state = WINDOW_FULL;
        w->since = reactor_now(r);
        reactor_count(r, METRIC_REREAD_BYTES, w->q.bytes);
        pace_window_sent(
            c, SL_MIN(it->at_off - s->done, (size_t)w->q.bytes)); // TLS has sent those from its own copy
        out_flush(c);
    }
}

static void window_replied(struct call *call)
{
    struct pace_window *w = SL_CONTAINER_OF(call, struct pace_window, call);
    struct conn *c = w->conn;
    if (!c->closing)
        window_arrived(w);
    c->ops--;
    conn_maybe_free(c);
}

static void window_ask(struct timer *t)
{
    struct pace_window *w = SL_CONTAINER_OF(t, struct pace_window, retry);
    struct net *n = w->conn->net;
    if (w->conn->closing)
        return;
    w->conn->ops++;
    w->q.bytes = w->cap;
    call_begin(&w->call, n, net_shard_reactor(n, net_shard_of(n, &w->q.topic_id, w->q.partition)),
               SHARD_REREAD, &w->q, window_replied);
}

// At most half of what is left, so that latecomers get large windows too.
static uint32_t window_allowed(const struct net *n, uint32_t want)
{
    const struct net_budget *b = n->cfg.budget;
    uint64_t limit = b ? b->requests.limit / WINDOWS_PART / n->cfg.placement->nets : UINT64_MAX;
    return (uint32_t)SL_MAX(SL_MIN((limit - n->window_bytes) / 2, (uint64_t)want), (uint64_t)WINDOW_MIN);
}

static void window_read(struct pace_window *w)
{
    struct net *n = w->conn->net;
    const struct out_item *it = first_item(w->conn);
    const struct out_source *s = &it->sources[it->at];
    w->cap = (uint32_t)SL_MIN(it->iov[it->at].iov_len - s->done, (size_t)window_allowed(n, w->next));
    w->next = SL_MIN(2 * w->next, (uint32_t)WINDOW_MAX);
    n->window_bytes += w->cap > WINDOW_MIN ? w->cap : 0;
    w->q = (struct shard_reread){
        .topic_id = s->topic_id, .partition = s->partition, .span = s->span, .to = must_have(malloc(w->cap))};
    w->q.span.pos += s->done;
    w->state = WINDOW_READING;
    w->since = reactor_now(n->r);
    window_ask(&w->retry);
}

struct iovec pace_window(struct conn *c)
{
    struct pace_window *w = c->pace.window;
    if (!w) {
        const struct out_item *it = first_item(c);
        w = c->pace.window = must_calloc(1, sizeof(*w));
        *w = (struct pace_window){.conn = c, .next = WINDOW_MIN, .taken = it->bytes + it->at_off};
        for (uint32_t i = it->at; i < it->iov_n; i++)
            w->taken -= it->iov[i].iov_len;
        timer_init(&w->retry, window_ask);
    }
    if (w->state == WINDOW_EMPTY)
        window_read(w);
    return w->state == WINDOW_FULL ? (struct iovec){w->q.to + w->at, w->q.bytes - w->at} : (struct iovec){0};
}

void pace_window_sent(struct conn *c, size_t bytes)
{
    struct pace_window *w = c->pace.window;
    if (!w || w->state != WINDOW_FULL) // TLS had its own copy when they were given back
        return;
    struct out_source *s = &first_item(c)->sources[first_item(c)->at];
    s->sum = crc32c(s->sum, w->q.to + w->at, bytes);
    s->done += (uint32_t)bytes;
    w->at += (uint32_t)bytes;
    SL_ASSERT(w->at <= w->q.bytes);
    if (w->at == w->q.bytes)
        window_empty(w);
}

uint64_t pace_window_bytes(const struct conn *c)
{
    return c->pace.window ? c->pace.window->cap : 0;
}

// ---- unpinning ---------------------------------------------------------------------------------------------------------
// Neighbours in one file become one iovec, so that a window is not limited to an extent. Two partitions always have a header
// between them. What is sent is left out.
static void merge_unsent(struct out_item *it)
{
    uint32_t n = 0;
    for (uint32_t i = it->at; i < it->iov_n; i++) {
        const struct log_span *span = &it->sources[i].span;
        if (n && !it->iov[i].iov_base && !it->iov[n - 1].iov_base &&
            span->file_id == it->sources[n - 1].span.file_id &&
            span->pos == it->sources[n - 1].span.pos + it->iov[n - 1].iov_len) {
            it->sources[n - 1].crc =
                crc32c_combine(it->sources[n - 1].crc, it->sources[i].crc, it->iov[i].iov_len);
            it->iov[n - 1].iov_len += it->iov[i].iov_len;
            continue;
        }
        it->iov[n] = it->iov[i];
        it->sources[n++] = it->sources[i];
    }
    it->at = 0;
    it->iov_n = n;
}

static void unpin(struct conn *c, struct out_item *it)
{
    it->sources = must_calloc(it->iov_n, sizeof(*it->sources));
    it->kept_bytes = it->bytes + it->iov_n * (sizeof(*it->sources) + sizeof(*it->iov));
    for (const struct splice_bytes *b = it->splices; b; b = b->next) {
        uint32_t i = b->first_iov;
        for (const struct log_piece *p = b->pieces; p < b->pieces + b->n; p++) {
            if (!p->len)
                continue;
            SL_ASSERT(it->iov[i].iov_base == p->p);
            uint32_t sent = i == it->at ? (uint32_t)it->at_off : 0;
            it->sources[i] =
                (struct out_source){.topic_id = b->topic_id,
                                    .partition = b->partition,
                                    .span = log_span_of(p),
                                    .crc = i < it->at ? 0 : crc32c(0, p->p + sent, p->len - sent),
                                    .done = sent};
            it->iov[i++].iov_base = NULL;
            it->kept_bytes -= p->len;
        }
    }
    it->splices = NULL;
    merge_unsent(it);
    reactor_count(c->net->r, METRIC_RESPONSES_UNPINNED, 1);
    pace_release(c, it);
}

void pace_release(struct conn *c, struct out_item *it)
{
    if (!it->pins || !it->sources || it->zero_copies)
        return;
    it->pins = PINS_NONE;
    c->pace.pinning--;
    req_release(it->req);
    arena_count(&it->req->arena, it->kept_bytes);
}

// The kernel has no pointer from a send that has yet to return.
static void give_back(struct conn *c)
{
    c->pace.overdue = false;
    list_foreach(node, &c->out)
    {
        struct out_item *it = list_entry(node, struct out_item, node);
        if (it->pins && !it->sources)
            unpin(c, it);
    }
    if (window_is_large(c->pace.window)) {
        window_empty(c->pace.window);
        c->pace.window->next = WINDOW_MIN;
    }
}

// ---- the timer ---------------------------------------------------------------------------------------------------------
// From when it has to give back what it can; UINT64_MAX: there is nothing.
static uint64_t overdue_at(const struct conn *c)
{
    uint64_t at = window_is_large(c->pace.window) ? c->pace.window->since + AMPLE_NS : UINT64_MAX;
    list_foreach(node, &c->out)
    {
        const struct out_item *it = list_entry(node, struct out_item, node);
        uint64_t since = it->req->t[REQ_ANSWERED];
        uint64_t scarce = SL_MIN(SL_MAX(since, c->pace.moved_at) + PACE_STALL_NS, since + SCARCE_NS);
        if (it->pins && !it->sources)
            at = SL_MIN(at, it->pins == PINS_SCARCE ? scarce : since + AMPLE_NS);
    }
    return at;
}

// Zero-copy sends stay within the peer's receive window (out.c), so this is a host that is down or cut off. Only a reset makes the
// kernel let go.
static void reset_if_silent(struct conn *c, const struct list_node *items)
{
    uint64_t silent = reactor_now(c->net->r) - c->pace.acknowledged_at;
    list_foreach(node, items)
    {
        const struct out_item *it = list_entry(node, struct out_item, node);
        if (c->closing || !it->pins || !it->zero_copies ||
            silent < (it->pins == PINS_SCARCE ? SILENT_SCARCE_NS : SILENT_AMPLE_NS))
            continue;
        reactor_count(c->net->r, METRIC_PAUSED_CLOSED, 1);
        SL_LOG_EVERY(
            1000, SL_WARN, "net",
            "closing the connection of an unreachable client: its unacknowledged fetch response holds "
            "cache memory silent_ms=%llu bytes=%zu user=%s address=%s client=%s",
            (unsigned long long)(silent / MS), it->bytes, c->user, c->peer, it->req->client);
        conn_close(c, NULL);
        conn_abort_overdue(c, 0);
        return;
    }
}

static bool holds(const struct conn *c)
{
    return c->pace.pinning || window_is_large(c->pace.window);
}

static void look(struct timer *t)
{
    struct conn *c = SL_CONTAINER_OF(t, struct conn, pace.timer);
    uint64_t now = reactor_now(c->net->r), at = overdue_at(c);
    if (at <= now && c->sending && !c->wire.tls) {
        c->pace.overdue = true;
        io_cancel(c->wire.io, c->sending); // at each look: it misses a send that is just being continued
    } else if (at <= now) {
        give_back(c);
    }
    reset_if_silent(c, &c->leaving);
    reset_if_silent(c, &c->out);
    if (holds(c))
        timer_set(c->net->r, t, SL_MIN(at > now ? at : UINT64_MAX, now + PACE_STALL_NS));
}

void pace_check(struct conn *c)
{
    struct pace *p = &c->pace;
    if (sl_unlikely(p->overdue) && !c->sending) {
        p->overdue = false;
        if (overdue_at(c) <= reactor_now(c->net->r)) // the cancelled send has only now shown how far it came
            give_back(c);
    }
    // NOLINTNEXTLINE(misc-redundant-expression): both canaries are false outside of the simulator
    if (p->timer.armed || !holds(c) || SL_CANARY(PAUSED_PINS_CACHE) || SL_CANARY(PAUSED_PINS_TAIL))
        return;
    timer_init(&p->timer, look);
    timer_set(c->net->r, &p->timer, reactor_now(c->net->r) + PACE_STALL_NS);
}

void pace_sent(struct conn *c, uint32_t bytes)
{
    c->pace.room -= SL_MIN(c->pace.room, bytes);
    c->pace.moved += bytes;
    if (c->pace.moved < STRIDE)
        return;
    c->pace.moved = 0;
    c->pace.moved_at = reactor_now(c->net->r);
}

void pace_item_gone(struct conn *c, struct out_item *it)
{
    struct pace *p = &c->pace;
    if (it->sources && p->window && p->window->state == WINDOW_EMPTY)
        window_free(c);
    if (!it->pins)
        return;
    p->pinning--;
    if (p->fetch_max && !it->sources) // it kept up
        p->fetch_max = p->fetch_max < INT32_MAX / 2 ? p->fetch_max + p->fetch_max / 4 : 0;
    if (!holds(c))
        timer_cancel(c->net->r, &p->timer);
}

void pace_free(struct conn *c)
{
    window_free(c);
    timer_cancel(c->net->r, &c->pace.timer);
    c->pace = (struct pace){0};
}
