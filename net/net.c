// The net service: flushing once a turn, idle connections, the stop.
#include "engine/coord/runtime/coord.h"
#include "net/auth/auth.h"
#include "net/fetch/session_ends.h"
#include "net/login/login.h"
#include "net/conversion.h"
#include "net/memory/detach.h"
#include "net/net_private.h"
#include "net/produce/rejections.h"
#include "net/produce/prevalidate.h"
#include "net/share/share.h"
#include "net/tls/renew.h"
#include "net/monitoring/traffic.h"
#include "net/produce/unacked.h"

#include "engine/base/canary.h"
#include "engine/base/lender.h"
#include "engine/base/time_units.h"
#include "net/cluster/cluster.h"

#include <stdlib.h>

#define TICK_NS          (1000 * MS)
#define TICK_PRESSED_NS  (100 * MS)  // while someone waits for frame memory
#define RELAX_NS         (1000 * MS) // an idle direct receive gives its buffer back...
#define RELAX_PRESSED_NS (100 * MS)  // ...sooner then
#define PRESSED_NS       (2000 * MS) // someone waits for so long: those who keep memory and do not move...
#define HOLD_MAX_NS      (10 * 1000 * MS)  // ...for so long are closed
#define REQUEST_MAX_NS   (30 * 1000 * MS)  // the default request.timeout.ms of clients
#define GRANT_QUIET_NS   (2000 * MS)       // and who has the grant is closed when nothing comes for so long
#define MEM_WAIT_MAX_NS  (20 * 1000 * MS)  // in a line that does not move
#define WANTED_NS        (1500 * MS)       // longer than a tick, so that every net service sees it
#define ABORT_NS         (1000 * MS)       // closing has so long to bring what was sent home...
#define ABORT_STOP_NS    (100 * MS)        // ...or so long at a stop
#define OUT_STALL_MAX_NS (600 * 1000 * MS) // a peer that reads nothing of its answers

enum { SLABS_AHEAD = 2, FRAME_LOANS = 8 }; // a service borrows at most so many times its own frame memory

// ---- each turn, each second ----------------------------------------------------------------------------------------------
static bool net_on_flush(struct service *svc)
{
    struct net *n = SL_CONTAINER_OF(svc, struct net, svc);
    struct list_node *node;
    bool any = n->offloaded.expected && offload_drain(&n->offloaded);
    if (any)
        net_maybe_stopped(n);
    any |= n->prevalidator && prevalidator_run(n->prevalidator);
    net_budget_flush(n);
    if (SL_CANARY_DETACH)
        detach_force_all(n);
    if (n->unacked_image)
        unacked_close_misdirected(n);
    any |= n->http && http_flush(n);
    while ((node = list_pop_front(&n->flush))) {
        struct conn *c = list_entry(node, struct conn, flush_node);
        c->flush_queued = false;
        out_flush(c);
        any = true;
    }
    return any;
}

static bool holds_oversized(const struct conn *c)
{
    list_foreach(node, &c->backlog)
    {
        const struct req *r = list_entry(node, struct req, node);
        if (r->frame.p && r->frame.oversized)
            return true;
    }
    return c->mem.oversized;
}

static bool is_starved(const struct net *n, uint32_t line, uint64_t now)
{
    list_foreach(node, &n->mem_waiters[line])
    {
        if (now - list_entry(node, struct conn, mem_wait)->mem_since >= PRESSED_NS)
            return true;
    }
    return false;
}

// The fastest senders that have waited long for memory of the pool; SENDER_SPEEDS: none has.
static enum sender_speed starved_senders(const struct net *n, uint64_t now)
{
    for (uint32_t i = 0; i < FRAME_LINES; i++)
        if (i != FRAME_IS_RESERVED && is_starved(n, i, now))
            return i / FRAME_CLASSES;
    // Replication's own reserve is no reason to close producers that make progress.
    return is_starved(n, FRAME_IS_RESERVED, now) ? SENDER_SLOW : SENDER_SPEEDS;
}

// The memory of oversized frames is the whole broker's.
static bool oversized_in_demand(const struct conn *c, uint64_t now)
{
    const struct net_budget *b = c->net->cfg.budget;
    uint64_t wanted = b ? __atomic_load_n(&b->oversized_wanted_at, __ATOMIC_RELAXED) : 0;
    return wanted && wanted + WANTED_NS > now && holds_oversized(c);
}

// Closing a sender wastes what its link has carried. So one that makes progress never gives way to other slow ones, and to new
// ones only once its client has probably given up.
static bool keeps_memory(const struct conn *c, uint64_t now, enum sender_speed starved)
{
    uint64_t age = now - c->frame_since, quiet = now - c->last_active;
    if (c->mem.kind == FRAME_IS_RESERVED && is_starved(c->net, FRAME_IS_RESERVED, now))
        starved = SENDER_FAST;
    if (oversized_in_demand(c, now))
        starved = SL_MIN(starved, (enum sender_speed)SENDER_UNKNOWN);
    if (starved == SENDER_SPEEDS || !list_empty(&c->requests))
        return false;
    if (c->granted && starved != SENDER_SLOW && SL_MIN(age, quiet) > GRANT_QUIET_NS)
        return true;
    if (age <= HOLD_MAX_NS) // one that was quiet because it waited for memory has a frame of just now
        return false;
    if (c->in_len == c->in_at)
        return !list_empty(&c->backlog) && quiet > HOLD_MAX_NS;
    return now - c->sender.progress_at > HOLD_MAX_NS || starved == SENDER_FAST ||
           (starved == SENDER_UNKNOWN && age > REQUEST_MAX_NS);
}

// The first in its line only: what it kept may serve the next.
static bool waits_in_vain(const struct conn *c, uint64_t now)
{
    const struct net *n = c->net;
    uint64_t moved_at = SL_MAX(n->mem_moved_at[c->mem_line], n->late_progress_at);
    return now - SL_MAX(c->mem_since, moved_at) > MEM_WAIT_MAX_NS &&
           list_first(&n->mem_waiters[c->mem_line]) == &c->mem_wait;
}

// Who has the grant and still waits, waits for the oversized frames of other services.
static void note_wanted(const struct conn *c, uint64_t now)
{
    struct net_budget *b = c->net->cfg.budget;
    if (b && c->granted && list_linked(&c->mem_wait) && now - c->mem_since >= PRESSED_NS)
        __atomic_store_n(&b->oversized_wanted_at, now, __ATOMIC_RELAXED);
}

// Why a connection is closed by the tick; false: it goes on.
static bool overdue(const struct conn *c, uint64_t now, enum sender_speed starved, const char **why)
{
    struct net *n = c->net;
    int64_t idle_ms = cfg_int(n->cfg.cfg, CFG_CONNECTIONS_MAX_IDLE_MS);
    uint64_t quiet = now - c->last_active;
    bool idle = idle_ms > 0 && quiet > (uint64_t)idle_ms * MS;
    *why = NULL;
    if (idle && list_empty(&c->requests))
        return true;
    *why = "its peer does not read";
    if (c->out_n && (idle || quiet > OUT_STALL_MAX_NS))
        return true;
    *why = "it waited too long for frame memory (sluice.pool.bytes)";
    if (list_linked(&c->mem_wait))
        return waits_in_vain(c, now);
    *why = "it kept frame memory that others need (sluice.pool.bytes)";
    return keeps_memory(c, now, starved);
}

// Each wait counts once, when it has become long.
static void report_waits(struct net *n, uint64_t now)
{
    uint32_t count = 0;
    if (now - n->waits_reported_at < TICK_NS)
        return;
    for (uint32_t i = 0; i < FRAME_LINES; i++)
        list_foreach(node, &n->mem_waiters[i])
        {
            uint64_t long_at = list_entry(node, struct conn, mem_wait)->mem_since + PRESSED_NS;
            count += long_at > n->waits_reported_at && long_at <= now;
        }
    if (!count)
        return;
    n->waits_reported_at = now;
    senders_report(n, count);
}

static void tick_in(struct net *n, uint64_t ns)
{
    n->tick_at = reactor_now(n->r) + ns;
    timer_set(n->r, &n->tick, n->tick_at);
}

static void net_tick(struct timer *t)
{
    struct net *n = SL_CONTAINER_OF(t, struct net, tick);
    uint64_t now = reactor_now(n->r);
    bool pressed = frame_pressed(n);
    enum sender_speed starved = starved_senders(n, now);
    report_waits(n, now);
    stages_configure(n, net_config(n));
    listeners_tick(n);
    http_tick(n);
    renew_tick(n);
    fetch_sessions_tick(n);
    share_tick(n);
    quota_tick(n);
    rejections_tick(n);
    gauges_tick(n);
    net_budget_tick(n);
    list_foreach_safe(node, &n->conns)
    {
        struct conn *c = list_entry(node, struct conn, node);
        const char *why;
        conn_abort_overdue(c, ABORT_NS);
        if (c->login && !c->closing)
            login_tick(c);
        if (pressed)
            detach_waiting(c, now);
        if (c->closing)
            continue;
        note_wanted(c, now);
        conn_watch_sender(c);
        if (overdue(c, now, starved, &why))
            conn_close(c, why);
        else if (now - c->last_active > (pressed ? RELAX_PRESSED_NS : RELAX_NS))
            conn_relax(c);
        if (c->eof && !c->closing && c->on_close) // it waits although its peer has gone
            c->on_close(c);
    }
    if (pressed) // the first in line may have left, or the kernel may have memory again
        ready_push(n->r, &n->mem_go);
    if (now - n->decayed_at >= BUF_POOL_DECAY_NS) {
        n->decayed_at = now;
        (void)buf_pool_decay(n->frames);
    }
    tick_in(n, frame_pressed(n) ? TICK_PRESSED_NS : TICK_NS);
}

void net_tick_start(struct net *n)
{
    tick_in(n, TICK_NS);
}

void net_tick_soon(struct net *n)
{
    if (!n->stopping && n->tick_at > reactor_now(n->r) + TICK_PRESSED_NS)
        tick_in(n, TICK_PRESSED_NS);
}

// ---- set-up and stop -----------------------------------------------------------------------------------------------------
void net_maybe_stopped(struct net *n)
{
    if (!n->stopping || n->stopped || n->conns_n || n->calls_n || !list_empty(&n->closes) || !http_stopped(n))
        return;
    if (!listeners_closed(n) || !quota_idle(n) || n->offloaded.expected)
        return;
    n->stopped = true;
    timer_cancel(n->r, &n->tick);
    reactor_service_stopped(n->r, &n->svc);
}

static void let_go_done(struct call *c)
{
    SL_ASSERT(c->net->stopping);
}

// Requests that wait for members of their group would hold up the stop.
static void net_let_go(struct net *n)
{
    for (uint32_t i = 0; i < reactor_group_size(reactor_get_group(n->r)); i++)
        if (reactor_service(reactor_group_get(reactor_get_group(n->r), i), SVC_COORD))
            call_begin(&n->let_go[i], n, i, COORD_LET_GO, &n->let_go[i], let_go_done);
}

// At a stop: what is left of the connections has had its time.
static void abort_all(struct timer *t)
{
    struct net *n = SL_CONTAINER_OF(t, struct net, tick);
    list_foreach(node, &n->conns) conn_abort_overdue(list_entry(node, struct conn, node), 0);
    if (!n->stopped)
        timer_set(n->r, t, reactor_now(n->r) + ABORT_STOP_NS);
}

static void peers_stopped(void *arg)
{
    struct net *n = arg;
    n->calls_n--;
    net_maybe_stopped(n);
}

static void stop_peers(struct net *n)
{
    n->calls_n++;
    peers_stop(n->peers, peers_stopped, n);
}

struct peers *net_peers(struct net *n)
{
    if (n->peers)
        return n->peers;
    n->peers = peers_create(n->r, n->cfg.cfg, meta_locate);
    if (!n->peers)
        sl_panic("out of memory for connections to other brokers");
    if (n->stopping)
        stop_peers(n);
    return n->peers;
}

static void net_on_stop(struct service *svc)
{
    struct net *n = SL_CONTAINER_OF(svc, struct net, svc);
    n->stopping = true;
    if (n->peers)
        stop_peers(n);
    timer_cancel(n->r, &n->tick);
    timer_init(&n->tick, abort_all);
    timer_set(n->r, &n->tick, reactor_now(n->r) + ABORT_STOP_NS);
    listeners_stop(n);
    list_foreach(node, &n->conns) conn_close(list_entry(node, struct conn, node), NULL);
    net_budget_stop(n);
    net_let_go(n);
    share_stop(n);
    http_stop(n);
    net_maybe_stopped(n);
}

static void left_to_the_tick(void *ctx) {}

struct net *net_create(struct reactor *r, const struct net_config *cfg)
{
    struct net *n = calloc(1, sizeof(*n));
    uint64_t loans =
        cfg->frame_lender ? SL_MIN(cfg->frame_lender->limit, FRAME_LOANS * cfg->frame_pool_bytes) : 0;
    struct buf_pool_config pc = {.limit = cfg->frame_pool_bytes,
                                 .most = cfg->frame_pool_bytes + loans,
                                 .lender = cfg->frame_lender,
                                 .on_surplus = loans ? left_to_the_tick : NULL,
                                 .max_large = BUF_POOL_SLAB,
                                 .keep_free = 8u << 20,
                                 .prefault = cfg->prefault,
                                 .ahead = SLABS_AHEAD};
    if (!n)
        return NULL;
    n->svc = (struct service){.kind = SVC_NET,
                              .name = "net",
                              .on_msg = net_on_msg,
                              .on_flush = net_on_flush,
                              .on_stop = net_on_stop};
    n->r = r;
    n->cfg = *cfg;
    n->frame_max = (uint32_t)cfg_int(cfg->cfg, CFG_SOCKET_REQUEST_MAX_BYTES);
    if (cfg->budget && cfg_value_from(cfg->cfg, CFG_SOCKET_REQUEST_MAX_BYTES) == CFG_FROM_DEFAULT)
        n->frame_max = (uint32_t)SL_MIN((uint64_t)n->frame_max, cfg->budget->oversized_max);
    n->zc_min = (uint64_t)cfg_int(cfg->cfg, CFG_SLUICE_ZERO_COPY_MIN_BYTES);
    stages_configure(n, cfg->cfg);
    n->large_limit = cfg->frame_pool_bytes;
    n->frame_share = n->pipelined_limit = cfg->frame_pool_bytes / 2;
    n->big_limit = cfg->frame_pool_bytes - cfg->frame_pool_bytes / 8;
    obj_pool_init(&n->reqs, sizeof(struct req), SIZE_MAX / sizeof(struct req));
    obj_pool_init(&n->sends, out_send_op_size(), SIZE_MAX / out_send_op_size());
    list_init(&n->conns);
    offload_inbox_init(&n->offloaded, reactor_io(r));
    list_init(&n->in_flight);
    list_init(&n->closes);
    list_init(&n->turned_away);
    for (uint32_t i = 0; i < FRAME_LINES; i++)
        list_init(&n->mem_waiters[i]);
    n->mem_go.run = frame_serve_waiters;
    list_init(&n->mem_go.node);
    list_init(&n->flush);
    list_init(&n->pids.waiting);
    timer_init(&n->tick, net_tick);
    net_budget_start(n);
    n->frames = buf_pool_create(&pc);
    if (!n->frames) {
        free(n);
        return NULL;
    }
    n->prevalidator = prevalidator_create(n);
    n->traffic = traffic_table_create(cfg->frame_pool_bytes, reactor_now(r));
    auth_create(n);
    return n;
}

struct service *net_service(struct net *n)
{
    return &n->svc;
}

// After an orderly stop there is no connection left. A torn-down simulation frees what was in flight when it
// died.
void net_destroy(struct net *n)
{
    if (!n)
        return;
    HASH_CLEAR(hh, n->calls); // whose memory goes with their requests
    HASH_CLEAR(hh, n->watches);
    peers_destroy(n->peers);
    free(n->enlisted);
    share_destroy(n);
    prevalidator_destroy(n->prevalidator);
    list_foreach_safe(node, &n->conns) conn_destroy(list_entry(node, struct conn, node));
    login_salter_destroy(n);
    out_destroy(n);
    http_destroy(n);
    conn_discards_destroy(n);
    ready_cancel(n->r, &n->mem_go);
    timer_cancel(n->r, &n->tick);
    net_budget_stop(n);
    fetch_sessions_destroy(n);
    conversions_destroy(n);
    auth_destroy(n);
    quota_destroy(n);
    rejections_destroy(n);
    traffic_destroy(n->traffic);
    SL_ASSERT(!n->mem_waiting && !n->limited_bytes[0] && !n->limited_bytes[1]);
    buf_pool_destroy(n->frames);
    obj_pool_destroy(&n->reqs);
    obj_pool_destroy(&n->sends);
    listeners_destroy(n);
    free(n);
}
