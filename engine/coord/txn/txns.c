// See txns.h: the table of ids, their timers, and their life.
#include "engine/coord/txn/txns.h"

#include "engine/base/log.h"
#include "engine/coord/groups/group.h"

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
static void timer_fired(struct coord_timer *t, void *co);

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

// Of an id, beside its name: the allocator's part, too.
enum { ENTRY_COST = sizeof(struct txn_entry) + 64 };

struct txn_entry *txns_make(struct txns *ts, struct kp_str id, int64_t pid)
{
    struct txn_entry *e = txns_find(ts, id);
    if (e)
        return e;
    e = calloc(1, sizeof(*e));
    if (!e)
        sl_panic("coordinator: out of memory for a transactional id");
    e->of = ts;
    e->id = group_strdup(id);
    e->id_len = (uint32_t)id.n;
    e->timer.fire = timer_fired;
    e->wake.fire = txns_wake;
    list_init(&e->held);
    txn_new(&e->m, pid);
    HASH_ADD_KEYPTR(hh, ts->table, e->id, e->id_len, e);
    ts->env->memory += ENTRY_COST + e->id_len;
    return e;
}

static void entry_free(struct txn_entry *e)
{
    struct txns *ts = e->of;
    SL_ASSERT(list_empty(&e->held));
    coord_timer_cancel(ts->x, &e->timer);
    coord_timer_cancel(ts->x, &e->wake);
    if (e->finish)
        ts->env->finish_drop(e->finish);
    HASH_DEL(ts->table, e);
    ts->env->memory -= ENTRY_COST + e->id_len;
    txn_free(&e->m);
    free(e->id);
    free(e);
}

void txns_forget(struct txn_entry *e)
{
    coord_forget(e->of->x, &e->mark);
    entry_free(e);
}

// ---- time -------------------------------------------------------------------------------------------------------------------
// How long until `at`, but no longer than `most`: clocks may have gone back.
static int64_t until(const struct txns *ts, int64_t at, int64_t most)
{
    int64_t left = at - txns_now(ts);
    return left < 0 ? 0 : SL_MIN(left, most);
}

static void set_timer(struct txn_entry *e)
{
    struct txns *ts = e->of;
    const struct txn_meta *m = &e->m;
    int64_t keep = cfg_int(ts->env->cfg, CFG_TRANSACTIONAL_ID_EXPIRATION_MS);
    if (txn_undecided(m) || (m->state == TXN_ONGOING && m->timeout_ms == TXN_NO_TIMEOUT))
        coord_timer_cancel(ts->x, &e->timer);
    else if (m->state == TXN_ONGOING)
        coord_timer_set(ts->x, &e->timer, until(ts, m->start_ms + m->timeout_ms, m->timeout_ms));
    else
        coord_timer_set(ts->x, &e->timer, until(ts, m->updated_ms + keep, keep));
}

static int64_t take_spare(struct txns_env *env)
{
    return env->spare_n ? env->spare[--env->spare_n] : -1;
}

static void timer_fired(struct coord_timer *t, void *co)
{
    struct txn_entry *e = SL_CONTAINER_OF(t, struct txn_entry, timer);
    struct txns *ts = co;
    SL_ASSERT(!txn_undecided(&e->m));
    if (e->m.state == TXN_ONGOING) {
        sl_log(SL_INFO, "coord", "transactional.id=%s producer=%lld epoch=%d: aborted after %d ms", e->id,
               (long long)e->m.pid, e->m.epoch, e->m.timeout_ms);
        txn_fence(&e->m, txns_version(ts), take_spare(ts->env), txns_now(ts));
        txns_changed(e);
    } else {
        txns_emit_gone(e);
        txns_forget(e);
    }
}

// ---- changes ------------------------------------------------------------------------------------------------------------------
void txns_changed(struct txn_entry *e)
{
    struct txns *ts = e->of;
    if (e->m.state == TXN_ONGOING && !e->ticket) {
        ts->last_ticket = SL_MAX(ts->x->now_ns, ts->last_ticket + 1);
        e->ticket = ts->last_ticket;
    }
    txns_emit(e);
    set_timer(e);
    if (txn_undecided(&e->m))
        ts->env->finish(ts->env, e);
}

void txns_finished(struct txns *ts, struct txn_entry *e)
{
    e->finish = NULL;
    e->ticket = 0;
    txn_complete(&e->m, txns_now(ts));
    txns_changed(e);
    coord_timer_set(ts->x, &e->wake, 0);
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
        if (e->m.state == TXN_ONGOING || txn_undecided(&e->m))
            e->ticket = ts->last_ticket;
        set_timer(e);
        if (txn_undecided(&e->m))
            ts->env->finish(ts->env, e);
    }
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
    {
        list_init(&e->held); // a simulated kill: the requests are their senders'
        entry_free(e);
    }
    free(ts);
}

const struct crt_ops txns_ops = {
    .name = "transactions",
    .create = on_create,
    .replay = txns_replay,
    .loaded = on_loaded,
    .request = txns_request,
    .let_go = on_let_go,
    .destroy = on_destroy,
};
