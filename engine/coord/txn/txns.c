// This file keeps the table of transactional ids and their timers; see txns.h.
#include "engine/coord/txn/txns.h"

#include "engine/base/log.h"

#include <stdlib.h>
#include <string.h>

int64_t txns_now(const struct txns *ts)
{
    return ts->x->wall_ms;
}

int8_t txns_version(const struct txns *ts)
{
    const struct coord_topics *t = ts->env->topics;
    return t->feature ? (int8_t)t->feature(ts->env->r, "transaction.version") : 0;
}

// ---- the table --------------------------------------------------------------------------------------------------------
struct txn_entry *txns_find(struct txns *ts, struct kp_str id)
{
    struct txn_entry *e = NULL;
    HASH_FIND(hh, ts->table, id.p, (unsigned)SL_MAX(id.n, 0), e);
    if (e)
        coord_see(ts->x, e->mark);
    else
        coord_see_gone(ts->x);
    return e;
}

uint64_t txns_cost(struct kp_str id)
{
    enum { OVERHEAD = 24 }; // the allocator's and the table's
    return sizeof(struct txn_entry) + OVERHEAD + (uint64_t)id.n;
}

struct txn_entry *txns_make(struct txns *ts, struct kp_str id, int64_t pid)
{
    struct txn_entry *e = txns_find(ts, id);
    if (e)
        return e;
    e = calloc(1, sizeof(*e) + (size_t)id.n + 1);
    if (!e)
        sl_panic("coordinator: out of memory for a transactional id");
    e->of = ts;
    if (id.n)
        memcpy(e->id, id.p, (size_t)id.n);
    list_init(&e->idle);
    txn_new(&e->m, pid);
    HASH_ADD_KEYPTR(hh, ts->table, e->id, (unsigned)id.n, e);
    ts->env->memory += txns_cost(id);
    ts->env->count++;
    return e;
}

static void work_free(struct txn_entry *e)
{
    struct txn_work *w = e->work;
    if (!w)
        return;
    coord_timer_cancel(e->of->x, &w->timeout);
    coord_timer_cancel(e->of->x, &w->wake);
    if (w->finish)
        e->of->env->finish_drop(w->finish);
    free(w);
    e->work = NULL;
}

static void entry_free(struct txn_entry *e)
{
    struct txns *ts = e->of;
    work_free(e);
    list_remove(&e->idle);
    ts->env->memory -= txns_cost(txn_id(e));
    ts->env->count--;
    HASH_DEL(ts->table, e);
    txn_free(&e->m);
    free(e);
}

void txns_forget(struct txn_entry *e)
{
    SL_ASSERT(!e->work);
    coord_forget(e->of->x, &e->mark);
    entry_free(e);
}

// ---- transactions -----------------------------------------------------------------------------------------------------------
static bool in_transaction(const struct txn_entry *e)
{
    return e->m.state == TXN_ONGOING || txn_undecided(&e->m);
}

static void timed_out(struct coord_timer *t, void *co)
{
    struct txn_entry *e = SL_CONTAINER_OF(t, struct txn_work, timeout)->e;
    sl_log(SL_INFO, "coord", "transactional.id=%s producer=%lld epoch=%d: aborted after %d ms", e->id,
           (long long)e->m.pid, e->m.epoch, e->m.timeout_ms);
    txn_fence(&e->m, txns_version(co), txns_now(co));
    txns_changed(e);
}

static void work_make(struct txn_entry *e)
{
    struct txn_work *w = e->work = calloc(1, sizeof(*w));
    if (!w)
        sl_panic("coordinator: out of memory for a transaction");
    w->e = e;
    w->timeout.fire = timed_out;
    w->wake.fire = txns_wake;
    list_init(&w->held);
    list_remove(&e->idle);
}

// The timeout or the markers of the entry's transaction. No longer than the whole timeout: clocks may have gone back.
static void drive(struct txn_entry *e)
{
    struct txns *ts = e->of;
    const struct txn_meta *m = &e->m;
    if (m->state == TXN_ONGOING && m->timeout_ms != TXN_NO_TIMEOUT)
        coord_timer_set(ts->x, &e->work->timeout,
                        SL_MIN(m->start_ms + m->timeout_ms - ts->x->expiry_ms, (int64_t)m->timeout_ms));
    else
        coord_timer_cancel(ts->x, &e->work->timeout);
    if (txn_undecided(m))
        ts->env->finish(ts->env, e);
}

void txns_settle(struct txn_entry *e)
{
    if (in_transaction(e) || (e->work && !list_empty(&e->work->held)))
        return;
    work_free(e);
    txns_idle(e, 0);
    if (!e->of->expiry.armed)
        txns_expiry_arm(e->of);
}

void txns_changed(struct txn_entry *e)
{
    struct txns *ts = e->of;
    if (in_transaction(e) && !e->work)
        work_make(e);
    if (e->m.state == TXN_ONGOING && !e->work->ticket) {
        ts->last_ticket = SL_MAX(ts->x->now_ns, ts->last_ticket + 1);
        e->work->ticket = ts->last_ticket;
    }
    txns_emit(e);
    if (e->work)
        drive(e);
    else
        txns_settle(e);
}

void txns_finished(struct txns *ts, struct txn_entry *e)
{
    e->work->finish = NULL;
    e->work->ticket = 0;
    txn_complete(&e->m, txns_now(ts));
    txns_changed(e);
    coord_timer_set(ts->x, &e->work->wake, 0); // which settles it
}

// ---- life -----------------------------------------------------------------------------------------------------------------------
static void *on_create(struct crt_part *p, struct coord_ctx *x, void *arg)
{
    struct txns *ts = calloc(1, sizeof(*ts));
    if (!ts)
        sl_panic("coordinator: out of memory for a partition of transactions");
    ts->x = x;
    ts->env = arg;
    ts->part = p;
    ts->next = ts->env->partitions;
    ts->env->partitions = ts;
    ts->env->partitions_n++;
    ts->expiry.fire = txns_expire;
    for (int k = 0; k < TXN_IDLE_KINDS; k++)
        list_init(&ts->idle[k]);
    return ts;
}

// What is undecided has its markers sent again: nobody knows which partitions have them. A transaction that was open goes on.
static void on_loaded(void *co)
{
    struct txns *ts = co;
    struct txn_entry *e, *tmp;
    const struct coord_topics *t = ts->env->topics;
    if (ts->part && t->leader_epoch)
        ts->coordinator_epoch = t->leader_epoch(ts->env->r, &ts->part->key.topic_id, ts->part->key.partition);
    if (ts->part && ts->part->leader_epoch >= 0) // the image may show its successor's already
        ts->coordinator_epoch = ts->part->leader_epoch;
    ts->last_ticket = ts->x->now_ns;
    HASH_ITER(hh, ts->table, e, tmp)
    {
        if (!in_transaction(e))
            continue;
        work_make(e);
        e->work->ticket = ts->last_ticket;
        drive(e);
    }
    txns_expiry_arm(ts);
}

// transactional.id.expiration.ms may have changed.
static void on_image(void *co)
{
    txns_expiry_arm(co);
}

static void on_let_go(void *co, int16_t error)
{
    struct txns *ts = co;
    struct txn_entry *e, *tmp;
    HASH_ITER(hh, ts->table, e, tmp)
    txns_let_go_held(e, error);
}

static void on_destroy(void *co)
{
    struct txns *ts = co;
    struct txn_entry *e, *tmp;
    HASH_ITER(hh, ts->table, e, tmp)
    entry_free(e); // held requests are left after a simulated kill only, and are their senders'
    coord_timer_cancel(ts->x, &ts->expiry);
    struct txns **at = &ts->env->partitions;
    while (*at != ts)
        at = &(*at)->next;
    *at = ts->next;
    ts->env->partitions_n--;
    free(ts);
}

const struct crt_ops txns_ops = {
    .name = "transactions",
    .create = on_create,
    .replay = txns_replay,
    .loaded = on_loaded,
    .request = txns_request,
    .let_go = on_let_go,
    .image = on_image,
    .destroy = on_destroy,
};
