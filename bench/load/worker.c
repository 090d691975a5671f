// A worker: the producers and consumers of one reactor, and the conductor's messages.
#include "bench/load/redial.h"
#include "bench/load/run.h"

#include <stdlib.h>
#include <string.h>

#include "bench/load/replay/player.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"

enum { WATCH_NS = 100 * MS };

static uint64_t worker_state(const struct worker *w)
{
    uint64_t state = WORKER_PRODUCED | WORKER_CONSUMED | WORKER_LEFT;
    if (!w->player || player_ended(w->player))
        state |= WORKER_ENDED;
    if (w->player && !player_done(w->player))
        state &= ~(uint64_t)WORKER_PRODUCED;
    if (w->player && player_dead(w->player))
        state |= WORKER_DEAD;
    for (uint32_t i = 0; i < w->producers_n; i++) {
        if (!producer_done(w->producers[i]))
            state &= ~(uint64_t)WORKER_PRODUCED;
        if (producer_dead(w->producers[i]))
            state |= WORKER_DEAD;
    }
    for (uint32_t i = 0; i < w->consumers_n; i++) {
        if (!consumer_done(w->consumers[i]))
            state &= ~(uint64_t)WORKER_CONSUMED;
        if (consumer_dead(w->consumers[i]))
            state |= WORKER_DEAD;
        if (!consumer_left(w->consumers[i]))
            state &= ~(uint64_t)WORKER_LEFT;
    }
    for (uint32_t i = 0; i < w->committers_n; i++) {
        if (!committer_done(w->committers[i]))
            state &= ~(uint64_t)WORKER_PRODUCED;
        if (committer_dead(w->committers[i]))
            state |= WORKER_DEAD;
    }
    for (uint32_t i = 0; i < w->transactors_n; i++) {
        if (!transactor_done(w->transactors[i]))
            state &= ~(uint64_t)WORKER_PRODUCED;
        if (transactor_dead(w->transactors[i]))
            state |= WORKER_DEAD;
    }
    return state;
}

static bool all_produced(const struct worker *w)
{
    for (uint32_t i = 0; i < w->producers_n; i++)
        if (!producer_done(w->producers[i]))
            return false;
    for (uint32_t i = 0; i < w->committers_n; i++)
        if (!committer_done(w->committers[i]))
            return false;
    for (uint32_t i = 0; i < w->transactors_n; i++)
        if (!transactor_done(w->transactors[i]))
            return false;
    return true;
}

static void report(struct worker *w, struct stats *out)
{
    w->now.t = io_now_ns(reactor_io(w->r));
    if (w->acked_at && !all_produced(w)) // an outage that goes on
        w->now.ack_gap = SL_MAX(w->now.ack_gap, w->now.t - w->acked_at);
    for (uint32_t i = 0; i < w->consumers_n; i++)
        consumer_report(w->consumers[i], &w->now);
    *out = w->now;
    stats_init(&w->now);
}

static void watch(struct timer *t)
{
    struct worker *w = SL_CONTAINER_OF(t, struct worker, watch);
    for (uint32_t i = 0; i < w->producers_n; i++)
        producer_watch(w->producers[i]);
    for (uint32_t i = 0; i < w->consumers_n; i++)
        consumer_watch(w->consumers[i]);
    view_watch(w->view);
    if (w->index == 0)
        effects_note_leaders(w->run, w->view);
    timer_set(w->r, t, reactor_now(w->r) + WATCH_NS);
}

static uint64_t join(struct worker *w)
{
    uint64_t state = WORKER_JOINED;
    for (uint32_t i = 0; i < w->consumers_n; i++)
        if (!consumer_join(w->consumers[i]))
            state = 0;
    return w->now.errors ? WORKER_DEAD : state;
}

static void begin(struct worker *w)
{
    w->outstanding = w->run->outstanding[w->index];
    w->now.idle_ns = w->now.idle_max_ns = w->now.rebalances = w->now.revoked =
        0; // groups have formed before the load
    if (w->run->effects) {
        w->timeline = w->run->effects->timelines[w->index];
        timer_set(w->r, &w->watch, reactor_now(w->r) + WATCH_NS);
    }
    for (uint32_t i = 0; i < w->consumers_n; i++)
        consumer_begin(w->consumers[i]);
    for (uint32_t i = 0; i < w->producers_n; i++)
        producer_begin(w->producers[i]);
    for (uint32_t i = 0; i < w->committers_n; i++)
        committer_begin(w->committers[i]);
    for (uint32_t i = 0; i < w->transactors_n; i++)
        transactor_begin(w->transactors[i]);
    if (w->player)
        player_begin(w->player);
}

static void end(struct worker *w)
{
    if (w->player)
        player_end(w->player);
    for (uint32_t i = 0; i < w->consumers_n; i++)
        consumer_end(w->consumers[i]);
    for (uint32_t i = 0; i < w->producers_n; i++)
        producer_end(w->producers[i]);
    for (uint32_t i = 0; i < w->committers_n; i++)
        committer_end(w->committers[i]);
    view_end(w->view);
    timer_cancel(w->r, &w->watch);
    w->timeline = NULL;
    w->outstanding = NULL;
}

static void on_msg(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct worker *w = SL_CONTAINER_OF(svc, struct worker, svc);
    uint64_t state = 0;
    double rate;
    if (m->flags & MSG_REPLY) {
        conduct_reply(svc, m);
        return;
    }
    switch (m->op) {
    case OP_JOIN:
        state = join(w);
        break;
    case OP_USE:
        *(struct thread_use *)(uintptr_t)m->u[0] = checks_thread_use(io_now_ns(reactor_io(w->r)));
        break;
    case OP_BEGIN:
        begin(w);
        break;
    case OP_REPORT:
        report(w, (struct stats *)(uintptr_t)m->u[0]);
        state = worker_state(w);
        break;
    case OP_RATE:
        memcpy(&rate, &m->u[0], sizeof(rate));
        for (uint32_t i = 0; i < w->producers_n; i++)
            producer_set_rate(w->producers[i], rate);
        for (uint32_t i = 0; i < w->committers_n; i++)
            committer_stop(w->committers[i]); // theirs is never changed
        for (uint32_t i = 0; i < w->transactors_n; i++)
            transactor_stop(w->transactors[i]);
        break;
    case OP_LEAVE:
        for (uint32_t i = 0; i < w->consumers_n; i++)
            consumer_leave(w->consumers[i]);
        break;
    case OP_END:
        end(w);
        break;
    default:
        sl_panic("worker: message %#x", m->op);
    }
    struct spsc_msg *a = reactor_reply(w->r, from, m->op, SVC_LOAD);
    a->u[0] = m->u[0];
    a->u[1] = state;
}

static bool on_flush(struct service *svc)
{
    return redial_connect_some(SL_CONTAINER_OF(svc, struct worker, svc));
}

// Clients are dealt out to the generators, and then to their threads. A group stays with one generator, which checks what it has read.
static void create_clients(struct worker *w, uint32_t reactor)
{
    const struct plan *p = w->run->plan;
    uint32_t first = (uint32_t)(p->generator + reactor * p->generators),
             step = (uint32_t)(p->threads * p->generators);
    const struct cluster *cl = &w->run->cluster;
    uint32_t readers = 0;
    for (uint32_t i = first; !w->run->replay && i < p->producers; i += step)
        w->producers[w->producers_n++] = producer_create(w, i);
    for (uint32_t i = first; i < p->committers; i += step)
        w->committers[w->committers_n++] = committer_create(w, i);
    for (uint32_t i = first; i < p->transactors; i += step)
        w->transactors[w->transactors_n++] = transactor_create(w, i);
    for (uint32_t i = 0, group = 0; i < p->consumers * p->subscriptions; i++) {
        group += group + 1 < cl->subscriptions_n && i >= cl->subscriptions[group + 1].first;
        if (plan_runs(p, plan_has_groups(p) ? group : i) && readers++ % p->threads == reactor)
            w->consumers[w->consumers_n++] = consumer_create(w, i, false);
    }
    for (uint32_t i = 0; i < p->catchup; i++)
        if (plan_runs(p, i) && readers++ % p->threads == reactor)
            w->consumers[w->consumers_n++] = consumer_create(w, i, true);
}

struct worker *worker_create(struct run *run, uint32_t reactor)
{
    const struct plan *p = run->plan;
    struct worker *w = calloc(1, sizeof(*w));
    uint32_t all = (uint32_t)(p->consumers * p->subscriptions + p->catchup);
    SL_ASSERT(w);
    w->run = run;
    w->r = reactor_group_get(run->group, reactor);
    w->svc = (struct service){.kind = SVC_LOAD, .name = "load", .on_msg = on_msg, .on_flush = on_flush};
    w->index = reactor;
    timer_init(&w->watch, watch);
    list_init(&w->to_connect);
    list_init(&w->connecting);
    stats_init(&w->now);
    arena_init(&w->arena, 0);
    w->view = view_create(w);
    w->dues = run->dues ? must_calloc(DUES_BATCH_MAX, sizeof(*w->dues)) : NULL;
    w->producers = calloc((size_t)p->producers + 1, sizeof(struct producer *));
    w->consumers = calloc((size_t)all + 1, sizeof(struct consumer *));
    w->committers = calloc((size_t)p->committers + 1, sizeof(struct committer *));
    w->transactors = calloc((size_t)p->transactors + 1, sizeof(struct transactor *));
    SL_ASSERT(w->producers && w->consumers && w->committers && w->transactors);
    if (run->replay)
        w->player = player_create(w);
    create_clients(w, reactor);
    reactor_add_service(w->r, &w->svc);
    return w;
}

void worker_destroy(struct worker *w)
{
    if (w->player)
        player_destroy(w->player);
    for (uint32_t i = 0; i < w->producers_n; i++)
        producer_destroy(w->producers[i]);
    for (uint32_t i = 0; i < w->consumers_n; i++)
        consumer_destroy(w->consumers[i]);
    for (uint32_t i = 0; i < w->committers_n; i++)
        committer_destroy(w->committers[i]);
    for (uint32_t i = 0; i < w->transactors_n; i++)
        transactor_destroy(w->transactors[i]);
    view_destroy(w->view);
    free(w->dues);
    free(w->committers);
    free(w->transactors);
    free(w->producers);
    free(w->consumers);
    arena_free(&w->arena);
    compress_ctx_destroy(&w->pack);
    decompress_ctx_destroy(&w->unpack);
    free(w);
}
