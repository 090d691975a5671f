#include "engine/client/link_private.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/client/link_large.h"
#include "engine/client/security_private.h"
#include "engine/base/bytes.h"
#include "engine/base/log.h"
#include "engine/io/fiber.h"
#include "proto/gen/request_header.h"
#include "proto/gen/response_header.h"

enum { IN_FIRST = 256 << 10, ANSWER_MAX = 1 << 30 };

static void send_more(struct link *l);
static void receive_more(struct link *l);

// ---- the end of a connection --------------------------------------------------------------------------------------
static void wake(struct link *l)
{
    if (l->waiter && l->waiter != fiber_current())
        fiber_wake(l->waiter);
}

static void close_done(struct io_op *op, int32_t res)
{
    struct link *l = SL_CONTAINER_OF(op, struct link, close_op);
    (void)res;
    l->sock = -1;
    free(l->in);
    l->in = NULL;
    link_tls_free(l->tls);
    l->tls = NULL;
    l->ended = true;
    wake(l);
}

// Ends what can be ended: calls whose bytes the kernel still has wait for it.
static void fail_calls(struct link *l)
{
    if (l->sending)
        return;
    struct list_node *n;
    while ((n = list_pop_front(&l->calls)) || (n = list_pop_front(&l->parked))) {
        struct link_call *c = list_entry(n, struct link_call, node);
        l->calls_n--;
        c->done(c, l->why, NULL, 0);
    }
    l->at = NULL;
    link_login_free(l);
}

static void maybe_close(struct link *l)
{
    if (!l->broken || l->connecting || l->sending || l->receiving || l->held || l->closing)
        return;
    l->closing = true;
    if (l->sock < 0) {
        close_done(&l->close_op, 0);
        return;
    }
    l->close_op = (struct io_op){.done = close_done};
    io_close_sock(reactor_io(l->r), &l->close_op, l->sock);
}

static void break_now(struct link *l, int why)
{
    if (!l->broken) {
        l->broken = l->met = true;
        l->why = why;
        wake(l);
        if (l->sock >= 0)
            io_shutdown(reactor_io(l->r), l->sock);
        else if (l->prepared)
            l->prepared = l->connecting = false;
        else if (l->connecting)
            io_cancel(reactor_io(l->r), &l->connect_op);
        if (l->on_broken)
            l->on_broken(l);
    }
    fail_calls(l);
    maybe_close(l);
}

void link_close(struct link *l)
{
    break_now(l, -ECANCELED);
}

void link_fail(struct link *l, int why)
{
    break_now(l, why);
}

void link_refuse(struct link *l, int why, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(l->said, sizeof(l->said), fmt, ap);
    va_end(ap);
    if (l->security->listener && why != -ECONNRESET)
        SL_LOG_EVERY(5000, SL_ERROR, "login", "connecting to listener %s of %s:%u: %s", l->security->listener,
                     l->host, l->port, l->said);
    break_now(l, why);
}

void link_end(struct link *l)
{
    link_close(l);
    if (l->ended)
        return;
    l->waiter = fiber_current();
    fiber_park_until(&l->ended);
}

bool link_closed(const struct link *l)
{
    return l->ended;
}

// ---- sending ------------------------------------------------------------------------------------------------------
static struct link_call *call_next(struct link *l, struct link_call *c)
{
    return c->node.next == &l->calls ? NULL : list_entry(c->node.next, struct link_call, node);
}

static uint32_t gather(struct link *l)
{
    uint32_t n = 0;
    size_t bytes = 0, off = l->at_off;
    uint32_t i = l->at_iov;
    for (struct link_call *c = l->at; c && n < LINK_IOV && bytes < LINK_SEND_BYTES; c = call_next(l, c)) {
        c->in_send = true;
        for (; i < c->iov_n && n < LINK_IOV; i++) {
            l->iov[n].iov_base = (uint8_t *)c->iov[i].iov_base + off;
            l->iov[n].iov_len = c->iov[i].iov_len - off;
            bytes += l->iov[n++].iov_len;
            off = 0;
        }
        i = 0;
    }
    return n;
}

static void call_sent(struct link *l, struct link_call *c)
{
    c->in_send = false;
    if (!c->no_answer)
        return;
    list_remove(&c->node);
    l->calls_n--;
    c->done(c, 0, NULL, 0);
}

static void advance(struct link *l, size_t n)
{
    while (n && l->at) {
        struct link_call *c = l->at;
        size_t left = c->iov[l->at_iov].iov_len - l->at_off, k = SL_MIN(n, left);
        l->at_off += k;
        n -= k;
        if (k < left)
            break;
        l->at_off = 0;
        if (++l->at_iov < c->iov_n)
            continue;
        l->at_iov = 0;
        l->at = call_next(l, c);
        call_sent(l, c);
    }
    SL_ASSERT(n == 0);
}

// What `n` sealed bytes that have left stand for. Calls count as sent a little early, which does no harm: TLS has copied them.
static size_t sent_in_plaintext(struct link *l, size_t n)
{
    link_tls_sent(l->tls, n);
    size_t plain = l->sealed && link_tls_sealed(l->tls).iov_len ? SL_MIN(n, l->sealed - 1) : l->sealed;
    l->sealed -= plain;
    return plain;
}

static void send_done(struct io_op *op, int32_t res)
{
    struct link *l = SL_CONTAINER_OF(op, struct link, send_op);
    if (l->broken || (res <= 0 && res != -EAGAIN && res != -EINTR)) {
        l->sending = false;
        break_now(l, res < 0 ? res : -ECONNRESET);
        return;
    }
    if (res > 0) {
        l->bytes_out += (uint64_t)res;
        advance(l, l->tls ? sent_in_plaintext(l, (size_t)res)
                          : (size_t)res); // may queue calls: they leave below
    }
    l->sending = false;
    if (l->broken) {
        break_now(l, l->why);
        return;
    }
    send_more(l);
    receive_more(l); // an answer may have been faster than this completion
}

static uint32_t gather_sealed(struct link *l)
{
    if (l->at && !l->sealed && link_tls_ready(l->tls))
        l->sealed = link_tls_seal(l->tls, l->iov, gather(l));
    l->iov[0] = link_tls_sealed(l->tls);
    return l->iov[0].iov_len > 0;
}

static void send_more(struct link *l)
{
    if (l->sending || l->broken || l->connecting)
        return;
    uint32_t n = l->tls ? gather_sealed(l) : gather(l);
    if (!n)
        return;
    l->sending = true;
    l->send_op = (struct io_op){.done = send_done};
    io_send(reactor_io(l->r), &l->send_op, l->sock, l->iov, n, 0);
}

uint32_t link_head(struct link *l, struct link_call *c, int16_t api, int16_t version, uint32_t body,
                   uint8_t *out)
{
    struct kp_request_header h = {.request_api_key = api,
                                  .request_api_version = version,
                                  .correlation_id = l->next_correlation,
                                  .client_id = kp_str_of(l->client_id)};
    struct kp_writer w = {.buf = out + 4, .cap = LINK_HEAD_MAX - 4};
    int rc = kp_request_header_encode(&h, kp_request_header_version(api, version), &w);
    SL_ASSERT(rc == 0);
    c->api = api;
    c->version = version;
    c->correlation = l->next_correlation;
    l->next_correlation = c->correlation == INT32_MAX ? 1 : c->correlation + 1;
    be32_store(out, (uint32_t)w.len + body);
    return 4 + (uint32_t)w.len;
}

void link_encode(struct link *l, struct link_call *c, struct link_request *q, int16_t api, int16_t version,
                 const void *msg)
{
    const struct kp_message *m = kp_message_find(KP_KIND_REQUEST, api);
    int64_t n = m->size(msg, version);
    SL_ASSERT(n >= 0);
    if (q->cap < LINK_HEAD_MAX + (size_t)n) {
        free(q->buf);
        q->cap = LINK_HEAD_MAX + (size_t)n * (q->cap ? 2 : 1); // most are used only once
        q->buf = malloc(q->cap);
        SL_ASSERT(q->buf);
    }
    uint32_t head = link_head(l, c, api, version, (uint32_t)n, q->buf);
    struct kp_writer w = {.buf = q->buf + head, .cap = (size_t)n};
    int rc = m->encode(msg, version, &w);
    SL_ASSERT(rc == 0 && w.len == (size_t)n);
    q->iov = (struct iovec){q->buf, head + w.len};
    c->iov = &q->iov;
    c->iov_n = 1;
    c->bytes = (uint32_t)q->iov.iov_len;
}

void link_request_free(struct link_request *q)
{
    free(q->buf);
    *q = (struct link_request){0};
}

static void enqueue(struct link *l, struct link_call *c)
{
    c->in_send = false;
    list_push_back(&l->calls, &c->node);
    if (!l->at) {
        l->at = c;
        l->at_iov = 0;
        l->at_off = 0;
    }
}

void link_send_now(struct link *l, struct link_call *c)
{
    enqueue(l, c);
    l->calls_n++;
    if (l->broken)
        fail_calls(l);
    else
        send_more(l);
}

void link_send(struct link *l, struct link_call *c)
{
    SL_ASSERT(c->iov_n > 0 && c->done);
    c->t_send = reactor_now(l->r);
    if (l->login_again && c->t_send >= l->login_again && !l->broken)
        link_login_begin(l);
    if (l->login) {
        list_push_back(&l->parked, &c->node);
        l->calls_n++;
    } else {
        link_send_now(l, c);
    }
}

// The link knows such a call by this function.
static void large_done(struct link_call *c, int rc, const uint8_t *body, uint32_t n)
{
    SL_CONTAINER_OF(c, struct link_large_call, call)->done(c, rc, body, n);
}

void link_send_large(struct link *l, struct link_large_call *c)
{
    c->call.done = large_done;
    c->announced = 0;
    link_send(l, &c->call);
}

// Who waits for the connection goes on when nothing stands before its calls any more.
static void maybe_met(struct link *l)
{
    if (l->met || l->login || (l->tls && !link_tls_ready(l->tls)))
        return;
    l->met = true;
    wake(l);
}

void link_logged_in(struct link *l)
{
    struct list_node *n;
    while ((n = list_pop_front(&l->parked)))
        enqueue(l, list_entry(n, struct link_call, node));
    maybe_met(l);
    send_more(l);
}

// ---- receiving ----------------------------------------------------------------------------------------------------
// Bytes of the answer's header: correlation id and, in flexible versions, a tag section, which is empty as a rule. 0: it is not
// the call's.
static uint32_t answer_head(const struct link_call *c, const uint8_t *p, uint32_t n)
{
    int16_t version = kp_response_header_version(c->api, c->version);
    if (n < 4 || be32_load(p) != (uint32_t)c->correlation)
        return 0;
    if (version == 0)
        return 4;
    if (n > 4 && p[4] == 0)
        return 5;
    struct kp_response_header h;
    struct arena none;
    arena_init(&none, ARENA_CHUNK_FIRST);
    int64_t used = kp_response_header_decode(&h, p, n, version, &none);
    arena_free(&none);
    return used < 0 ? 0 : (uint32_t)used;
}

// Takes whole answers. False: the connection broke.
static bool take_all(struct link *l)
{
    while (!l->held && !l->broken && l->in_len - l->in_at >= 4) {
        uint32_t n = be32_load(l->in + l->in_at);
        struct list_node *first = list_first(&l->calls);
        if (!first || n < 4 || n > ANSWER_MAX)
            return false;
        struct link_call *c = list_entry(first, struct link_call, node);
        if (l->in_len - l->in_at - 4 < n || c->in_send)
            return true;
        const uint8_t *p = l->in + l->in_at + 4;
        uint32_t head = answer_head(c, p, n);
        if (!head)
            return false;
        l->in_at += 4 + n;
        list_remove(&c->node);
        l->calls_n--;
        c->done(c, 0, p + head, n - head);
    }
    return true;
}

// The call of the response in assembly, if that is above its ordinary size.
static struct link_large_call *large_call(struct link *l)
{
    struct list_node *first = list_first(&l->calls);
    if (!first || list_entry(first, struct link_call, node)->done != large_done || l->in_len - l->in_at < 4)
        return NULL;
    struct link_large_call *c = list_entry(first, struct link_large_call, call.node);
    return be32_load(l->in + l->in_at) > c->ordinary ? c : NULL;
}

// Room for the answer in assembly, from the buffer's start. It doubles when it is full: a length that no bytes follow costs
// nothing. An announced one gets all `at_once`, because a copy would need almost twice the memory.
static bool make_room(struct link *l, bool at_once)
{
    uint32_t have = l->in_len - l->in_at, need = IN_FIRST;
    if (have >= 4)
        need = SL_MAX(need, be32_load(l->in + l->in_at) + 4);
    if (l->in_at) {
        memmove(l->in, l->in + l->in_at, have);
        l->in_at = 0;
        l->in_len = have;
    }
    if (l->in_cap >= need || (have < l->in_cap && !at_once))
        return true;
    uint32_t cap = at_once ? need : SL_MIN(need, SL_MAX(l->in_cap * 2, (uint32_t)IN_FIRST));
    uint8_t *p = realloc(l->in, cap);
    if (!p)
        return false;
    l->in = p;
    l->in_cap = cap;
    return true;
}

static void recv_done(struct io_op *op, int32_t res)
{
    struct link *l = SL_CONTAINER_OF(op, struct link, recv_op);
    l->receiving = false;
    if (l->broken || (res <= 0 && res != -EAGAIN && res != -EINTR)) {
        break_now(l, res < 0 ? res : -ECONNRESET);
        return;
    }
    if (res > 0 && l->tls)
        link_tls_received(l->tls, (size_t)res);
    else if (res > 0)
        l->in_len += (uint32_t)res;
    l->bytes_in += (uint64_t)SL_MAX(res, 0);
    receive_more(l);
}

// Takes the answers that are here. True: more bytes are wanted, and there is room for them.
static bool wants_more(struct link *l)
{
    if (l->receiving || l->connecting)
        return false;
    if (!l->broken && !take_all(l)) {
        break_now(l, -EBADMSG);
        return false;
    }
    if (l->broken) {
        maybe_close(l);
        return false;
    }
    if (l->held)
        return false;
    struct list_node *first = list_first(&l->calls);
    // A whole answer waits for the completion of its own request's send.
    if (first && list_entry(first, struct link_call, node)->in_send && l->in_len > l->in_at)
        return false;
    struct link_large_call *large = large_call(l);
    if (large && !large->announced) {
        large->announced = be32_load(l->in + l->in_at);
        link_hold(l);
        large->announce(large);
        return false;
    }
    if (make_room(l, large != NULL))
        return true;
    break_now(l, -ENOMEM);
    return false;
}

// False: TLS needs more bytes.
static bool open_sealed(struct link *l)
{
    char why[LINK_SAID_MAX] = "";
    int32_t n = link_tls_open(l->tls, l->in + l->in_len, l->in_cap - l->in_len, why, sizeof(why));
    if (n < 0) {
        link_refuse(l, n, "%s", why);
        return true;
    }
    l->in_len += (uint32_t)n;
    maybe_met(l);
    send_more(l); // the handshake's next flight, or the calls that waited for its end
    return n > 0;
}

static void receive_more(struct link *l)
{
    do {
        if (!wants_more(l))
            return;
    } while (l->tls && open_sealed(l));
    struct iovec room =
        l->tls ? link_tls_room(l->tls) : (struct iovec){l->in + l->in_len, l->in_cap - l->in_len};
    l->receiving = true;
    l->recv_op = (struct io_op){.done = recv_done};
    io_recv(reactor_io(l->r), &l->recv_op, l->sock, room.iov_base, (uint32_t)room.iov_len);
}

void link_hold(struct link *l)
{
    SL_ASSERT(!l->held);
    l->held = true;
}

void link_resume(struct link *l)
{
    SL_ASSERT(l->held);
    l->held = false;
    receive_more(l);
}

// A link that is held has no receive in flight.
void link_resume_and_free(struct link *l)
{
    SL_ASSERT(l->held && !l->receiving);
    if (l->in_at == l->in_len) {
        free(l->in);
        l->in = NULL;
        l->in_at = l->in_len = l->in_cap = 0;
    }
    link_resume(l);
}

// ---- connecting ---------------------------------------------------------------------------------------------------
const char *link_strerror(int rc)
{
    if (rc == -EREMCHG)
        return "its address leads to another node";
    return rc == -ENXIO ? "the host name does not resolve" : strerror(-rc);
}

static void connect_done(struct io_op *op, int32_t res);

static void connect_now(struct link *l)
{
    l->connect_op = (struct io_op){.done = connect_done};
    io_connect(reactor_io(l->r), &l->connect_op, l->address[0] ? l->address : l->host, l->port);
}

// True: the name's next address is being tried.
static bool try_next_address(struct link *l, int32_t res)
{
    if (!l->address[0] || (res < 0 && sys_name_cached(l->host, l->address) <= 0))
        return false;
    // An address that stayed silent until the caller gave up must not be the first of the next link.
    if (res >= 0 || l->broken)
        sys_name_prefer(l->host, l->address);
    if (res >= 0 || l->broken || !l->untried--)
        return false;
    l->refused |= res == -ECONNREFUSED;
    connect_now(l);
    return true;
}

static void connect_done(struct io_op *op, int32_t res)
{
    struct link *l = SL_CONTAINER_OF(op, struct link, connect_op);
    if (try_next_address(l, res))
        return;
    if (l->refused && (res == -ENETUNREACH || res == -EADDRNOTAVAIL || res == -EAFNOSUPPORT))
        res = -ECONNREFUSED; // says more than that this machine lacks the last address's family
    l->connecting = false;
    if (res >= 0)
        l->sock = res;
    if (res < 0 || l->broken) {
        break_now(l, res < 0 ? res : -ECANCELED);
        return;
    }
    if (l->keep_alive_ms)
        io_keep_alive(reactor_io(l->r), l->sock, l->keep_alive_ms);
    maybe_met(l);
    send_more(l);
    receive_more(l);
}

int link_wait(struct link *l)
{
    l->waiter = fiber_current();
    if (!l->met)
        fiber_park_until(&l->met);
    l->waiter = NULL;
    return l->broken ? l->why : 0;
}

void link_prepare(struct link *l, struct reactor *r, const char *client_id, const char *host, uint16_t port)
{
    SL_ASSERT(strlen(client_id) <= LINK_ID_MAX);
    *l = (struct link){
        .r = r, .sock = -1, .port = port, .connecting = true, .next_correlation = 1, .client_id = client_id};
    snprintf(l->host, sizeof(l->host), "%s", host);
    list_init(&l->calls);
    list_init(&l->parked);
    l->untried = sys_name_cached(l->host, l->address) - 1;
    l->prepared = true;
}

static void count_from_now(struct link *l, struct list_node *calls)
{
    list_foreach(n, calls)
    {
        list_entry(n, struct link_call, node)->t_send = reactor_now(l->r);
    }
}

void link_connect(struct link *l)
{
    if (!l->prepared)
        return;
    l->prepared = false;
    count_from_now(l, &l->calls);
    count_from_now(l, &l->parked);
    connect_now(l);
}

void link_open(struct link *l, struct reactor *r, const char *client_id, const char *host, uint16_t port)
{
    link_prepare(l, r, client_id, host, port);
    link_connect(l);
}

void link_secure(struct link *l, struct link_security *security, const char *name)
{
    if (!security)
        return;
    SL_ASSERT(security->finished && l->connecting && !l->calls_n);
    l->security = security;
    snprintf(l->name, sizeof(l->name), "%s", name ? name : l->host);
    if (security->tls && !(l->tls = link_tls_new(security, l->name)))
        link_refuse(l, -EKEYREJECTED, "no certificate can be for this name");
    else if (security->sasl)
        link_login_begin(l);
}

void link_prepare_again(struct link *l, const char *host, uint16_t port)
{
    struct link_security *security = l->security;
    void *owner = l->owner;
    void (*on_broken)(struct link *) = l->on_broken;
    int32_t node_id = l->node_id;
    uint64_t out = l->bytes_out, in = l->bytes_in;
    SL_ASSERT(link_closed(l));
    link_prepare(l, l->r, l->client_id, host, port);
    link_secure(l, security, NULL);
    l->owner = owner;
    l->on_broken = on_broken;
    l->node_id = node_id;
    l->bytes_out = out;
    l->bytes_in = in;
}
