// Assembly of frames: a 4-byte length, then that many bytes; and the memory they lie in.
//
// A length prefix alone reserves little: room is made for four times what has really arrived, or for as much
// as the connection has completed before, whichever is more. Frames up to 2 MiB come from the service's pool;
// larger ones are mapped one by one, their pages touched as bytes arrive, and have a limit of their own.
//
// Part of the pool is kept for small frames, and those wait in a line of their own. While anyone waits, a connection that
// begins a frame receives its first bytes into itself (conn.c) and asks for memory once its length is known: so
// those who wait for large frames keep neither memory nor provided buffers that small requests need.
//
// A frame that fills most of the assembly buffer takes it along; what was received behind it moves to a new
// one. A frame that is small beside what follows it is copied out instead, so that each byte is copied once
// or twice, not more.
//
// Who finds no memory waits on net->mem_waiters, first come, first served: nobody behind the first is tried
// before it. So that parts of frames which use up all memory cannot wait for each other, and frames larger
// than the limits still come in, the first in line gets the grant, if nobody has it: it may exceed the limits
// until its frame is answered (or it stalls: net.c). Every service has a grant, so the large frames of all of them together have a
// limit of their own, which only a frame that is alone may exceed. Who stalls with a part of that is closed for the waiters
// of any service.
//
// Senders that are not known to be fast (sender.h) leave some of this memory free, and wait in lines of their own.
// So neither their buffers nor their places in a line hold up the fast ones. Beyond their part they use the broker's spare memory.
//
// Those who hold the pool may be waiting for requests that have yet to be read: a follower's fetch, a vote, a heartbeat. So nobody
// waits before the frame's API key is known, and a request without records that can start at once does not depend on the pool.
// If it is small, it gets memory of its own. Larger ones of replication and the quorum have a reserve.
#include "net/login/login.h"
#include "net/net_private.h"

#include "net/cluster/cluster.h"
#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/must.h"
#include "engine/base/lender.h"
#include "proto/gen/keys.h"
#include "proto/gen/request_header.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

enum { FRAME_MIN = 4096, FRAME_TRUST = 64 << 10, FRAME_SMALL = 32 << 10, RESERVE_PART = 4 };

// ---- memory ------------------------------------------------------------------------------------------------------------
static bool is_large(uint64_t want)
{
    return want > BUF_POOL_SLAB;
}

static uint8_t *map(uint64_t *counter, uint64_t cap)
{
    void *p = mmap(NULL, cap, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (p == MAP_FAILED)
        return NULL;
    *counter += cap;
    return p;
}

// By the length of the frame, not by what it asks for now.
static enum frame_class class_of(uint32_t want, uint32_t need)
{
    if (is_large(want))
        return FRAME_IS_LARGE;
    return SL_MAX(want, need) > FRAME_SMALL ? FRAME_IS_BIG : FRAME_IS_SMALL;
}

// What the pool has borrowed, and could still borrow while it leaves `kept` bytes to others.
static uint64_t loans(const struct net *n, uint64_t kept)
{
    struct buf_pool_stats st;
    if (!n->cfg.frame_lender)
        return 0;
    buf_pool_get_stats(n->frames, &st);
    uint64_t left = lender_left(n->cfg.frame_lender);
    return SL_MIN(st.borrowed + SL_ALIGN_DOWN(left - SL_MIN(left, kept), BUF_POOL_SLAB), st.most - st.limit);
}

static uint8_t *pool_alloc(struct net *n, size_t size, enum frame_class k)
{
    if (k == FRAME_IS_BIG && n->big_bytes + size > n->big_limit &&
        n->big_bytes + size > n->big_limit + loans(n, 0))
        return NULL;
    uint8_t *p = buf_pool_alloc(n->frames, size);
    if (p && k == FRAME_IS_BIG)
        n->big_bytes += size;
    return p;
}

// Only a whole frame counts, so nobody holds some of this while it waits for more.
static bool oversized_take(struct net *n, struct frame_mem *m, uint32_t want)
{
    struct net_budget *b = n->cfg.budget;
    if (!b || want <= 2 * BUF_POOL_SLAB)
        return true;
    uint64_t others = __atomic_fetch_add(&b->oversized, m->cap, __ATOMIC_RELAXED);
    m->oversized = !others || others + m->cap <= b->oversized_max;
    if (!m->oversized)
        __atomic_fetch_sub(&b->oversized, m->cap, __ATOMIC_RELAXED);
    return m->oversized;
}

static void oversized_give(struct net *n, const struct frame_mem *m)
{
    if (m->oversized)
        __atomic_fetch_sub(&n->cfg.budget->oversized, m->cap, __ATOMIC_RELAXED);
}

static uint32_t line_of(enum sender_speed speed, enum frame_class kind)
{
    SL_ASSERT(kind < FRAME_CLASSES);
    return kind == FRAME_IS_RESERVED ? kind : speed * FRAME_CLASSES + kind;
}

// A frame that is under way goes before those that have yet to begin, or the memory would fill up with halves of frames.
static bool goes_first(const struct conn *c, enum sender_speed speed)
{
    return speed != SENDER_FAST && ((c->in_cap >= FRAME_TRUST && c->in_len > c->in_at) || sender_on_trial(c));
}

// While others wait for such memory, whoever comes now waits behind them.
static bool has_turn(const struct conn *c, enum sender_speed speed, enum frame_class kind)
{
    const struct net *n = c->net;
    if (!n->mem_waiting || c->granted || n->mem_serving)
        return true;
    return list_empty(&n->mem_waiters[line_of(SENDER_FAST, kind)]) &&
           (list_empty(&n->mem_waiters[line_of(speed, kind)]) || goes_first(c, speed));
}

// Slow senders leave room for new ones to show their speed, and large frames for small ones. `m` would replace the assembly buffer.
static bool within_part(const struct conn *c, enum sender_speed speed, const struct frame_mem *m)
{
    static const uint8_t EIGHTHS[SENDER_SPEEDS][2] = {[SENDER_UNKNOWN] = {5, 7}, [SENDER_SLOW] = {3, 6}};
    if (speed == SENDER_FAST)
        return true;
    bool large = m->kind == FRAME_IS_LARGE;
    uint32_t eighths =
        EIGHTHS[speed][m->kind == FRAME_IS_SMALL] + (speed == SENDER_SLOW && sender_on_trial(c));
    uint64_t own = c->mem.limited && (c->mem.kind == FRAME_IS_LARGE) == large ? c->mem.cap : 0;
    return c->net->limited_bytes[large] - own + m->cap <= c->net->cfg.frame_pool_bytes / 8 * eighths;
}

// Beyond their part they use what is free, loans included, but leave a few batches for faster senders, whose frames are soon free
// again. Only whole slabs count for that: the gaps between long-lived buffers may all be too small.
static bool leaves_room(const struct net *n, enum sender_speed speed, const struct frame_mem *m)
{
    struct buf_pool_stats st;
    if (m->kind == FRAME_IS_LARGE)
        return false;
    uint64_t room = (speed == SENDER_SLOW ? 2 : 1) * BUF_POOL_SLAB;
    uint64_t loan = loans(n, room * (n->cfg.placement->nets - 1)); // the other services need theirs too
    buf_pool_get_stats(n->frames, &st);
    uint64_t whole = st.limit + loan - st.reserved + (st.slabs_free + st.slabs_pending) * BUF_POOL_SLAB;
    return whole >= room + (buf_pool_has_gap(n->frames, m->cap) ? 0 : BUF_POOL_SLAB) &&
           n->big_bytes + m->cap + room <= n->big_limit + loan;
}

// Only where slow senders cause the shortage. If the disks do, more memory would only make the queue before them longer.
static void spare_alloc(struct net *n, enum sender_speed speed, struct frame_mem *m)
{
    struct lender *spare = n->cfg.budget ? &n->cfg.budget->spare : NULL;
    bool crowded = n->limited_bytes[m->kind == FRAME_IS_LARGE] + m->cap > n->cfg.frame_pool_bytes / 4;
    if (!spare || !senders_are_late(n) || (speed != SENDER_SLOW && !crowded) ||
        (speed == SENDER_SLOW && lender_left(spare) < spare->limit / 4 + m->cap) ||
        !lender_take(spare, m->cap))
        return;
    m->p = malloc(m->cap);
    if (m->p)
        m->kind = FRAME_IS_SPARE;
    else
        lender_give(spare, m->cap);
}

// `need`: the frame's length, 0 if it is not known. Bytes that have arrived already are asked for as SENDER_FAST.
static bool frame_alloc(struct conn *c, enum sender_speed speed, uint32_t want, uint32_t need,
                        struct frame_mem *m)
{
    struct net *n = c->net;
    size_t size = buf_pool_size(SL_MAX(want, (uint32_t)FRAME_MIN));
    *m = (struct frame_mem){.cap = (uint32_t)size, .kind = class_of(want, need)};
    if (!has_turn(c, speed, m->kind))
        return false;
    bool within = within_part(c, speed, m) || leaves_room(n, speed, m);
    if (within && m->kind != FRAME_IS_LARGE)
        m->p = pool_alloc(n, size, m->kind);
    else if (within && n->large_bytes + size <= n->large_limit)
        m->p = map(&n->large_bytes, size);
    if (!m->p && need)
        spare_alloc(n, speed, m);
    if (m->p || !c->granted)
        return m->p;
    m->cap = (uint32_t)SL_MAX(size, BUF_POOL_SLAB + FRAME_MIN);
    m->kind = FRAME_IS_LARGE;
    m->p = oversized_take(n, m, want) ? map(&n->large_bytes, m->cap) : NULL;
    if (!m->p)
        oversized_give(n, m);
    return m->p;
}

// Where the frame in assembly may lie outside of the pool: FRAME_IS_PRIVATE or FRAME_IS_RESERVED. FRAME_CLASSES: nowhere.
static enum frame_class bypass_of(const struct conn *c)
{
    uint32_t need = frame_need(c);
    if (c->requests_n || c->out_n >= CONN_REQUESTS_MAX || c->out_bytes >= OUT_START_MAX || c->throttled ||
        c->in_len - c->in_at < CONN_TYPE_BYTES || is_large(need) || SL_CANARY(FETCH_BEHIND_PRODUCE))
        return FRAME_CLASSES;
    uint16_t key = be16_load(c->in + c->in_at + 4);
    if (key == KEY_PRODUCE || key == KEY_APPEND_AT)
        return FRAME_CLASSES;
    if (need <= FRAME_SMALL)
        return FRAME_IS_PRIVATE;
    bool replication =
        key == KEY_FETCH || key == KEY_OFFSET_FOR_LEADER_EPOCH || api_between_nodes(c, (int16_t)key);
    return replication && !c->logs_in ? FRAME_IS_RESERVED : FRAME_CLASSES;
}

// For all of the frame in assembly, so that nobody holds some of the reserve while it waits for more. On failure `m->kind` is
// the queue to wait in.
static bool bypass_alloc(struct conn *c, struct frame_mem *m)
{
    struct net *n = c->net;
    enum frame_class kind = bypass_of(c);
    if (kind == FRAME_CLASSES)
        return false;
    *m = (struct frame_mem){.cap = frame_need(c), .kind = kind};
    if (kind == FRAME_IS_PRIVATE)
        m->p = must_have(malloc(m->cap));
    else if ((n->mem_serving || list_empty(&n->mem_waiters[kind])) &&
             (!n->reserved_bytes || n->reserved_bytes + m->cap <= n->cfg.frame_pool_bytes / RESERVE_PART))
        m->p = map(&n->reserved_bytes, m->cap);
    return m->p;
}

static void join_line(struct conn *c, bool first)
{
    struct list_node *line = &c->net->mem_waiters[c->mem_line], *head = list_first(line);
    SL_ASSERT(!list_linked(&c->mem_wait));
    // Who has the grant stays first, for the others may be waiting for that.
    if (c->granted || (first && !(head && list_entry(head, struct conn, mem_wait)->granted)))
        list_push_front(line, &c->mem_wait);
    else
        list_push_back(line, &c->mem_wait);
    c->net->mem_waiting++;
}

void frame_leave_line(struct conn *c)
{
    c->net->mem_waiting -= list_linked(&c->mem_wait);
    list_remove(&c->mem_wait);
}

bool frame_waits(struct conn *c)
{
    if (list_linked(&c->mem_wait) && c->mem_line != FRAME_IS_RESERVED && bypass_of(c) != FRAME_CLASSES)
        frame_leave_line(c);
    return list_linked(&c->mem_wait);
}

bool frame_scarce(const struct net *n)
{
    return n->big_bytes > n->big_limit / 2 || frame_pressed(n);
}

bool frame_pressed(const struct net *n)
{
    return n->mem_waiting;
}

bool frame_awaited(const struct net *n, enum frame_class kind)
{
    for (enum sender_speed speed = 0; speed < SENDER_SPEEDS && n->mem_waiting; speed++)
        if (!list_empty(&n->mem_waiters[line_of(speed, kind)]))
            return true;
    return false;
}

static void waiters_wake(struct net *n)
{
    if (frame_pressed(n))
        ready_push(n->r, &n->mem_go);
}

void frame_free(struct net *n, const struct frame_mem *m)
{
    if (m->kind == FRAME_IN_HEAD)
        return;
    if (m->kind == FRAME_IS_PRIVATE) {
        free(m->p);
        return;
    }
    if (m->kind == FRAME_IS_SPARE) {
        free(m->p);
        lender_give(&n->cfg.budget->spare, m->cap);
    } else if (m->kind == FRAME_IS_LARGE || m->kind == FRAME_IS_RESERVED) {
        munmap(m->p, m->cap);
        *(m->kind == FRAME_IS_LARGE ? &n->large_bytes : &n->reserved_bytes) -= m->cap;
        oversized_give(n, m);
    } else {
        buf_pool_free(n->frames, m->p, m->cap);
        n->big_bytes -= m->kind == FRAME_IS_BIG ? m->cap : 0;
    }
    waiters_wake(n);
}

void frame_limit(struct conn *c)
{
    if (!c->in || c->mem.limited || c->mem.kind > FRAME_IS_LARGE)
        return;
    c->mem.limited = true;
    c->net->limited_bytes[c->mem.kind == FRAME_IS_LARGE] += c->mem.cap;
}

// The assembly moves to `m`, with what of it is there already.
static void assembly_set(struct conn *c, const struct frame_mem *m, uint32_t len)
{
    if (c->mem.limited) {
        c->net->limited_bytes[c->mem.kind == FRAME_IS_LARGE] -= c->mem.cap;
        waiters_wake(c->net);
    }
    c->mem = *m;
    c->in = m->p;
    c->in_cap = m->cap;
    c->in_at = 0;
    c->in_len = len;
}

void frame_drop(struct conn *c)
{
    if (c->in)
        frame_free(c->net, &c->mem);
    assembly_set(c, &(struct frame_mem){0}, 0);
}

static struct frame_mem head_of(struct conn *c)
{
    return (struct frame_mem){.p = c->head, .cap = sizeof(c->head), .kind = FRAME_IN_HEAD};
}

void frame_use_head(struct conn *c)
{
    SL_ASSERT(!c->in);
    struct frame_mem head = head_of(c);
    assembly_set(c, &head, 0);
}

void frame_grant_end(struct net *n, bool *granted)
{
    if (!*granted)
        return;
    *granted = n->granted = false;
    waiters_wake(n);
}

static int frame_wait(struct conn *c, enum sender_speed speed, enum frame_class kind)
{
    c->mem_since = reactor_now(c->net->r);
    c->mem_line = line_of(speed, kind);
    c->sender.paused = true;
    join_line(c, goes_first(c, speed));
    net_tick_soon(c->net);
    if (!c->net->mem_serving) // or it would be tried again in every turn
        waiters_wake(c->net); // the grant may be free
    return -ENOMEM;
}

// True if it need not wait any more.
static bool serve_one(struct conn *c)
{
    uint64_t since = c->mem_since, now = reactor_now(c->net->r);
    uint32_t line = c->mem_line;
    if (line / FRAME_CLASSES != SENDER_FAST && senders_are_late(c->net))
        c->sender.queued_at = now;
    frame_leave_line(c);
    conn_read_more(c);
    if (list_linked(&c->mem_wait) && c->mem_line == line && !c->net->granted) {
        frame_leave_line(c);
        c->granted = c->net->granted = true;
        c->frame_since = now; // from now on it has no excuse
        conn_read_more(c);
    }
    conn_wake(c); // it may have been the last thing that an ended connection waited for
    if (!list_linked(&c->mem_wait)) {
        c->frame_since = SL_MIN(c->frame_since + (now - since), now); // the wait does not count against it
        c->sender.progress_at = SL_MIN(c->sender.progress_at + (now - since), now);
        return true;
    }
    if (c->mem_line != line) { // it waits for other memory now, and must not hold up this queue
        waiters_wake(c->net);
        return true;
    }
    frame_leave_line(c); // still short: it keeps its place
    join_line(c, true);
    c->mem_since = since;
    return false;
}

void frame_serve_waiters(struct ready *w)
{
    struct net *n = SL_CONTAINER_OF(w, struct net, mem_go);
    n->mem_serving = true;
    n->mem_turn++; // the grant goes to each line in turn
    for (uint32_t i = 0; i < FRAME_LINES; i++) {
        struct list_node *node, *waiters = &n->mem_waiters[(i + n->mem_turn) % FRAME_LINES];
        while ((node = list_first(waiters)) && serve_one(list_entry(node, struct conn, mem_wait)))
            ;
    }
    n->mem_serving = false;
}

int frame_reserve(struct conn *c, uint32_t want, uint32_t need)
{
    uint32_t have = c->in_len - c->in_at;
    struct frame_mem m;
    SL_ASSERT(want >= have && !conn_fills_assembly(c));
    if (c->in_cap - c->in_at >= want)
        return 0;
    if (c->in_cap >= want) {
        memmove(c->in, c->in + c->in_at, have);
        c->in_at = 0;
        c->in_len = have;
        return 0;
    }
    if (have < need && c->in_cap - c->in_at >= need) // what follows this frame gets its memory later
        return 0;
    (void)sender_check(c);
    if (c->sender.late && have < need && c->in_len < c->in_cap) // it fills what it has first
        return 0;
    enum sender_speed speed = sender_speed(c, need ? need : want);
    if (!frame_alloc(c, speed, want, need, &m)) {
        if (have < CONN_TYPE_BYTES)
            m = head_of(c);
        else if (have >= need || !bypass_alloc(c, &m))
            return frame_wait(c, speed, m.kind);
    }
    if (have)
        memmove(m.p, c->in + c->in_at, have);
    frame_drop(c);
    assembly_set(c, &m, have);
    if (speed != SENDER_FAST)
        frame_limit(c);
    return 0;
}

uint32_t frame_want(const struct conn *c, uint32_t need, uint32_t have)
{
    uint64_t want = SL_MAX(SL_MAX((uint64_t)have * 4, (uint64_t)FRAME_TRUST), (uint64_t)c->trust);
    return want > BUF_POOL_SLAB ? need : SL_MIN(need, (uint32_t)want);
}

// Of the frame that begins at p: a length out of range counts as its prefix alone, and is refused when its
// turn comes.
uint32_t frame_need_at(const struct conn *c, const uint8_t *p)
{
    uint32_t n = be32_load(p);
    return n > c->net->frame_max ? 4 : n + 4;
}

uint32_t frame_need(const struct conn *c)
{
    return c->in_len - c->in_at < 4 ? 0 : frame_need_at(c, c->in + c->in_at);
}

// ---- requests ----------------------------------------------------------------------------------------------------------
// Every version of the header begins with the fields of version 1, so the client can be named.
static int unsupported(struct req *r, const uint8_t *p, uint32_t n, const char *why)
{
    int32_t id_len = n >= 10 ? (int16_t)be16_load(p + 8) : -1;
    if (id_len > 0 && (uint32_t)id_len <= n - 10)
        r->client_id = (struct kp_str){.p = (const char *)p + 10, .n = id_len};
    req_note_unsupported(r, why);
    return -EPROTONOSUPPORT;
}

static int parse_header(struct req *r, const uint8_t *p, uint32_t n)
{
    struct kp_request_header h;
    if (n < 8)
        return -EBADMSG;
    r->key = (int16_t)be16_load(p);
    r->version = (int16_t)be16_load(p + 2);
    r->correlation_id = (int32_t)be32_load(p + 4);
    r->api = api_find(r->key);
    if (!r->api || !api_served(r->conn, r->key))
        return unsupported(r, p, n, "this listener does not serve the API, closing the connection");
    if (api_too_early(r->conn, r->key))
        return -EAGAIN;
    bool known = r->version >= r->api->min && r->version <= r->api->max;
    if (!known && r->key != KEY_API_VERSIONS)
        return unsupported(r, p, n, "this version of the API is not served, closing the connection");
    if (!known) { // ApiVersions of the future: its body is not looked at
        r->client_id = KP_STR_NULL;
        r->body = p + n;
        return 0;
    }
    int64_t k = kp_request_header_decode(&h, p, n, kp_request_header_version(r->key, r->version), &r->arena);
    if (k < 0)
        return (int)k;
    r->client_id = h.client_id;
    census_copy_client(r);
    r->body = p + k;
    r->body_len = n - (size_t)k;
    return 0;
}

static int take_bare(struct req *r, const uint8_t *p, uint32_t n)
{
    r->api = &api_sasl_authenticate;
    r->key = r->api->key;
    r->body = p;
    r->body_len = n;
    return 0;
}

// Commits behind another API, such as JoinGroup, may wait for minutes. If they counted, no other connection's would overlap meanwhile.
static bool has_only_overlapping(const struct conn *c)
{
    const struct list_node *started = list_first(&c->requests); // if it overlaps, all started ones do
    if (started && !list_entry(started, struct req, node)->api->overlaps)
        return false;
    list_foreach(node, &c->backlog)
    {
        if (!list_entry(node, struct req, node)->api->overlaps)
            return false;
    }
    return true;
}

// A request of the frame of `size` bytes at `at` in a buffer that becomes its own. False: the connection
// ends.
static bool request_make(struct conn *c, const struct frame_mem *m, uint32_t at, uint32_t size)
{
    struct net *n = c->net;
    struct req *r = obj_pool_zalloc(&n->reqs);
    if (!r)
        sl_panic("out of memory for a request");
    r->conn = c;
    r->net = n;
    r->frame = *m;
    r->t_received = r->t[REQ_RECEIVED] = reactor_now(n->r);
    r->frame_len = size;
    list_init(&r->node);
    arena_init(&r->arena, REQ_ARENA_LIMIT);
    r->arena.budget = n->cfg.budget ? &n->cfg.budget->requests : NULL;
    if (m->kind == FRAME_IS_PRIVATE)
        frame_grant_end(n, &c->granted);
    r->granted = c->granted; // until it is answered
    c->granted = false;
    c->frame_bytes += m->cap;
    c->last_frame = c->logs_in ? 0 : size; // nothing is reserved ahead for a stranger
    c->trust = SL_MAX(c->trust, c->last_frame);
    c->small_frames = size <= CONN_SMALL_FRAME ? (uint8_t)SL_MIN(c->small_frames + 1, UINT8_MAX) : 0;
    int rc = (c->logs_in && login_is_bare(c) ? take_bare : parse_header)(r, m->p + at + 4, size - 4);
    if (rc) {
        req_free(r);
        conn_end(c,
                 rc == -EPROTONOSUPPORT ? "an API or version that is not served"
                 : rc == -EAGAIN        ? "the broker is still starting"
                                        : "a malformed request header",
                 false);
        return false;
    }
    if (r->api->overlaps && c->requests_n && has_only_overlapping(c)) {
        r->overlapped.frames = m->cap;
        n->overlapped.frames += m->cap;
    }
    list_push_back(&c->backlog, &r->node);
    c->requests_n++;
    conn_wake(c);
    return true;
}

// Memory for what was received behind the first `size` bytes of the assembly.
static bool rest_alloc(struct conn *c, uint32_t size, struct frame_mem *m)
{
    uint32_t rest = c->in_len - c->in_at - size;
    uint32_t need = rest < 4 ? 0 : frame_need_at(c, c->in + c->in_at + size);
    uint32_t want = need > rest && sender_speed(c, need) == SENDER_FAST ? frame_want(c, need, rest) : rest;
    if (c->mem.oversized) // room for all of the next one would have to wait for this one
        want = SL_MAX(SL_MIN(want, (uint32_t)BUF_POOL_SLAB), rest);
    return !rest || frame_alloc(c, SENDER_FAST, want, need, m);
}

// The first `size` bytes of the assembly are a frame. False: it waits for memory, or the connection ends.
static bool frame_take(struct conn *c, uint32_t size)
{
    struct net *n = c->net;
    uint32_t rest = c->in_len - c->in_at - size, at = c->in_at;
    // It may wait for long, as a fetch or a commit does, and then holds nothing that others need.
    bool leaves_pool = c->mem.kind != FRAME_IS_PRIVATE && bypass_of(c) == FRAME_IS_PRIVATE;
    // The frame takes the buffer, and the rest moves; or the frame moves.
    bool move = size >= rest && buf_pool_size(size) * 2 > c->in_cap && c->mem.kind != FRAME_IN_HEAD;
    struct frame_mem other = {0};
    if (leaves_pool ||
        !(move ? rest_alloc(c, size, &other) : frame_alloc(c, SENDER_FAST, size, size, &other))) {
        move = !bypass_alloc(c, &other);
        if (move && (rest || c->mem.kind == FRAME_IN_HEAD)) {
            frame_wait(c, SENDER_FAST, other.kind);
            return false;
        }
        if (move) // its buffer is too large for it, but waiting would keep that for longer
            other = (struct frame_mem){0};
    }
    sender_completed(c, size);
    c->frame_since = reactor_now(n->r);
    if (c->mem_since)
        n->mem_moved_at[c->mem_line] = c->frame_since;
    c->mem_since = 0;
    if (!move) {
        memcpy(other.p, c->in + at, size);
        if (c->logs_in) // it may hold a password, and the buffer serves others next
            explicit_bzero(c->in + at, size);
        c->in_at += size;
        if (!rest && c->mode == CONN_MULTI)
            frame_drop(c);
        return request_make(c, &other, 0, size);
    }
    struct frame_mem taken = c->mem;
    if (rest)
        memcpy(other.p, taken.p + at + size, rest);
    assembly_set(c, &other, rest);
    if (rest && sender_speed(c, frame_need(c)) != SENDER_FAST)
        frame_limit(c);
    return request_make(c, &taken, at, size);
}

bool frame_take_all(struct conn *c)
{
    if (c->login && !login_may_receive(c))
        return false;
    while (c->in_len - c->in_at >= 4 && conn_may_take(c)) {
        uint32_t n = be32_load(c->in + c->in_at);
        if (n > c->net->frame_max) {
            bool tls = !c->wire.tls && n >> 8 == 0x160301; // the head of a first TLS record
            conn_end(c,
                     tls ? "it speaks TLS on a PLAINTEXT listener: it needs one that speaks SSL, or "
                           "security.protocol=PLAINTEXT or SASL_PLAINTEXT"
                         : "a frame length out of range (socket.request.max.bytes, by default at most a "
                           "quarter of the memory limit)",
                     false);
            return false;
        }
        if (c->in_len - c->in_at < n + 4)
            return true;
        if (!frame_take(c, n + 4))
            return false;
    }
    return true;
}
