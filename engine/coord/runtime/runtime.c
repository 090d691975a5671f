// See runtime.h. Operations, batches and their answers; loading is load.c's.
#include "engine/coord/runtime/runtime_private.h"

#include "engine/base/canary.h"
#include "proto/gen/keys.h"
#include "engine/base/log.h"

#include <stdlib.h>
#include <string.h>

enum { RELOAD_PAUSE_MS = 500, WATCH_MS = 100, HELD_BATCHES_MAX = 64, NOTICEABLE_NS = 1000000 };

static void crt_free(struct crt_part *p);

// ---- messages to the shard ---------------------------------------------------------------------------------------------
void crt_busy(struct crt *rt)
{
    rt->in_flight++;
}

void crt_idle(struct crt *rt)
{
    SL_ASSERT(rt->in_flight > 0);
    if (!--rt->in_flight && rt->idle)
        rt->idle(rt);
}

void crt_ref(struct crt_part *p)
{
    p->refs++;
    crt_busy(p->rt);
}

void crt_unref(struct crt_part *p)
{
    struct crt *rt = p->rt;
    SL_ASSERT(p->refs > 0);
    p->refs--;
    if (p->dropped && !p->refs)
        crt_free(p);
    crt_idle(rt);
}

bool crt_trim(struct crt_part *p, int64_t offset)
{
    if (p->trim.n || p->rt->stopping)
        return false;
    p->trim_part = (struct shard_trim_part){
        .topic_id = p->key.topic_id, .partition = p->key.partition, .offset = offset};
    p->trim = (struct shard_trim){.parts = &p->trim_part, .n = 1, .owner = p};
    crt_ref(p);
    reactor_request(p->rt->r, p->to, SHARD_DELETE_RECORDS, SVC_COORD)->u[0] = (uint64_t)(uintptr_t)&p->trim;
    return true;
}

void crt_on_reply(struct crt *rt, const struct spsc_msg *m)
{
    struct crt_part *p;
    SL_ASSERT(m->op == SHARD_APPEND || m->op == SHARD_FETCH || m->op == SHARD_DELETE_RECORDS);
    if (m->op == SHARD_DELETE_RECORDS) {
        p = ((struct shard_trim *)(uintptr_t)m->u[0])->owner;
        p->trim.n = 0;
    } else if (m->op == SHARD_APPEND) {
        p = ((struct shard_append *)(uintptr_t)m->u[0])->owner;
        crt_appended(p);
    } else {
        p = ((struct shard_fetch *)(uintptr_t)m->u[0])->owner;
        load_slice_came(p);
    }
    crt_unref(p);
}

// ---- batches -------------------------------------------------------------------------------------------------------------
static void watch(struct crt_part *p)
{
    if (p->leader_epoch >= 0 && !p->watch.armed)
        timer_set(p->rt->r, &p->watch, reactor_now(p->rt->r) + WATCH_MS * 1000000ull);
}

static struct crt_batch *batch_open(struct crt_part *p)
{
    struct crt_batch *b = calloc(1, sizeof(*b));
    if (!b)
        sl_panic("coordinator: out of memory for a batch");
    b->number = p->next++;
    b->since = reactor_now(p->rt->r);
    watch(p);
    list_init(&b->waiters);
    list_push_back(&p->batches, &b->node);
    return b;
}

static void batch_free(struct crt_part *p, struct crt_batch *b)
{
    p->ctx.backlog -= b->bytes;
    SL_ASSERT(list_empty(&b->waiters));
    list_remove(&b->node);
    batch_builder_destroy(&b->b);
    free(b);
}

static void want_to_send(struct crt_part *p)
{
    if (!p->in_flight && !p->held && !list_linked(&p->ready_node))
        list_push_back(&p->rt->ready, &p->ready_node);
}

// The batch that takes `bytes` of records more: the last one, unless it is in flight, a transaction's, or full.
static struct crt_batch *batch_for(struct crt_part *p, size_t bytes)
{
    struct list_node *last = list_last(&p->batches);
    struct crt_batch *b = last ? list_entry(last, struct crt_batch, node) : NULL;
    bool closed = b && (b->number <= p->sent || b->txn.kind);
    if (b && !closed && (!b->b.count || batch_builder_size(&b->b) + bytes <= p->ctx.batch_limit))
        return b;
    return batch_open(p);
}

static void batch_add(struct crt_part *p, struct crt_batch *b, const struct coord_record *r)
{
    size_t before = b->b.len;
    coord_record_append(&p->ctx, r, &b->b);
    b->bytes += b->b.len - before;
    p->ctx.backlog += b->b.len - before;
    if (r->mark)
        *r->mark = b->number;
}

// The batch of an operation that writes for a transaction, or ends one.
static struct crt_batch *batch_txn(struct crt_part *p, const struct coord_txn *t)
{
    struct crt_batch *b = batch_open(p);
    SL_ASSERT(!p->ctx.sink.split && t->producer_id >= 0 && (t->kind == COORD_TXN_RECORDS || !p->ctx.sink.n));
    b->txn = *t;
    if (t->kind != COORD_TXN_RECORDS &&
        batch_builder_end_txn(&b->b, p->ctx.wall_ms, t->kind == COORD_TXN_COMMIT, t->coordinator_epoch))
        sl_panic("coordinator: out of memory for a marker");
    return b;
}

// Puts the operation's records into batches; the number of the last one.
static uint64_t op_commit(struct crt_part *p)
{
    struct coord_sink *s = &p->ctx.sink;
    struct crt_batch *b = s->txn.kind ? batch_txn(p, &s->txn) : s->split ? NULL : batch_for(p, s->bytes);
    SL_ASSERT(s->split || s->bytes <= p->ctx.batch_limit || p->ctx.codec != BATCH_CODEC_NONE);
    for (uint32_t i = 0; i < s->n; i++) {
        if (s->split)
            b = batch_for(p, (size_t)s->v[i].key.n + (size_t)SL_MAX(s->v[i].value.n, 0) + 32);
        batch_add(p, b, &s->v[i]);
    }
    want_to_send(p);
    return b->number;
}

static void answer_now(struct crt_part *p, struct coord_req *q)
{
    if (q->home)
        q->home(q);
    else
        p->rt->reply(p->rt, q);
}

static void answer_later(struct crt_part *p, struct coord_req *q, uint64_t number)
{
    list_foreach(n, &p->batches)
    {
        struct crt_batch *b = list_entry(n, struct crt_batch, node);
        if (b->number >= number) {
            q->wait = b->number;
            list_push_back(&b->waiters, &q->node);
            return;
        }
    }
    SL_ASSERT(!"a batch that is not durable and not there");
}

// ---- operations ----------------------------------------------------------------------------------------------------------
static void op_begin(struct crt_part *p)
{
    coord_ctx_begin_on(&p->ctx, p->rt->r);
}

static void arm_timer(struct crt_part *p)
{
    uint64_t at = coord_timer_next(&p->ctx);
    if (at == UINT64_MAX || p->state != CRT_ACTIVE)
        timer_cancel(p->rt->r, &p->timer);
    else if (!p->timer.armed || p->timer.node.key != at)
        timer_set(p->rt->r, &p->timer, at);
}

static void op_end(struct crt_part *p)
{
    struct coord_ctx *x = &p->ctx;
    struct list_node *n;
    uint64_t number = 0;
    if (x->sink.n || x->sink.txn.kind > COORD_TXN_RECORDS) {
        number = op_commit(p);
        coord_see(x, number);
        if (x->forgot && number > x->gone)
            x->gone = number;
    }
    while ((n = list_pop_front(&x->answered))) {
        struct coord_req *q = list_entry(n, struct coord_req, node);
        q->wrote = number;
        bool early = SL_CANARY(COORD_ANSWERS_EARLY) || (SL_CANARY(TXN_LISTED_LATE) && q->api == 24);
        if (x->touch <= p->durable || early)
            answer_now(p, q);
        else
            answer_later(p, q, x->touch);
    }
    coord_emit_undo(x);
    arm_timer(p);
}

bool coord_api_reads(int16_t api)
{
    return api == KEY_OFFSET_FETCH || api == KEY_DESCRIBE_GROUPS || api == KEY_LIST_GROUPS ||
           api == KEY_DESCRIBE_TRANSACTIONS || api == KEY_LIST_TRANSACTIONS ||
           api == KEY_CONSUMER_GROUP_DESCRIBE || api == KEY_SHARE_GROUP_DESCRIBE ||
           api == KEY_STREAMS_GROUP_DESCRIBE || api == KEY_DESCRIBE_SHARE_GROUP_OFFSETS;
}

struct reading {
    struct crt_part *p;
    struct coord_req *q;
};

static void reading_run(void *arg)
{
    const struct reading *x = arg;
    x->p->ops->request(x->p->co, x->q);
}

// Two bytes name a group once more, and its description may have megabytes. After one failure the chain's rest is not tried.
static void serve_read(struct crt_part *p, struct coord_req *q)
{
    struct arena *a = req_arena(q);
    q->no_room = a->refused || !arena_try(a, reading_run, &(struct reading){p, q});
    if (!q->no_room)
        return;
    q->out = NULL;
    q->message = NULL;
    coord_answer_error(&p->ctx, q, KERR_COORDINATOR_NOT_AVAILABLE);
}

void crt_request(struct crt_part *p, struct coord_req *q)
{
    if (p->state != CRT_ACTIVE) {
        q->error = KERR_COORDINATOR_LOAD_IN_PROGRESS;
        q->answered = true;
        answer_now(p, q);
        return;
    }
    op_begin(p);
    if (coord_api_reads(q->api))
        serve_read(p, q);
    else
        p->ops->request(p->co, q);
    op_end(p);
}

void crt_call(struct crt_part *p, void (*fn)(void *co, void *arg), void *arg)
{
    if (p->state != CRT_ACTIVE)
        return;
    op_begin(p);
    fn(p->co, arg);
    op_end(p);
}

void crt_let_go(struct crt_part *p, int16_t error)
{
    p->ctx.letting_go = true;
    if (p->state != CRT_ACTIVE)
        return;
    op_begin(p);
    p->ops->let_go(p->co, error);
    op_end(p);
}

void crt_image(struct crt_part *p)
{
    if (p->state != CRT_ACTIVE || !p->ops->image)
        return;
    op_begin(p);
    p->ops->image(p->co);
    op_end(p);
}

static void timer_fired(struct timer *t)
{
    struct crt_part *p = SL_CONTAINER_OF(t, struct crt_part, timer);
    struct coord_timer *due;
    if (p->state == CRT_FAILED)
        load_begin(p);
    else if (p->state == CRT_LOADING)
        load_again(p);
    while (p->state == CRT_ACTIVE) {
        op_begin(p);
        due = coord_timer_due(&p->ctx);
        if (due)
            due->fire(due, p->co);
        op_end(p);
        if (!due || reactor_turn_spent(p->rt->r))
            break;
    }
}

void crt_loaded(struct crt_part *p)
{
    p->state = CRT_ACTIVE;
    p->durable_offset = p->load_at;
    op_begin(p);
    p->ops->loaded(p->co);
    op_end(p);
}

// ---- appends -------------------------------------------------------------------------------------------------------------
static void batch_finish(struct crt_batch *b, struct crt_part *p, struct shard_append_part *ap)
{
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    const struct coord_txn *t = &b->txn;
    const uint8_t *bytes;
    size_t n;
    if (t->kind) {
        o.producer_id = t->producer_id;
        o.producer_epoch = t->epoch;
        o.transactional = true;
        o.control = t->kind != COORD_TXN_RECORDS;
    }
    o.codec = (uint8_t)(o.control ? BATCH_CODEC_NONE : p->ctx.codec);
    int rc = batch_builder_finish(&b->b, &o, &p->rt->writes.compress, &bytes, &n);
    if (rc)
        sl_panic("coordinator: a batch cannot be built: %s", strerror(-rc));
    *ap = (struct shard_append_part){.topic_id = p->key.topic_id,
                                     .partition = p->key.partition,
                                     .records = (uint8_t *)(uintptr_t)bytes,
                                     .bytes = (int32_t)n,
                                     .txn_version = t->version,
                                     .txn_ticket = t->ticket};
}

// All that are there, up to a batch's limit of bytes.
static void send_batches(struct crt_part *p)
{
    size_t bytes = 0;
    SL_ASSERT(!p->in_flight);
    p->append = (struct shard_append){.parts = p->append_parts,
                                      .acks = -1,
                                      .api_version = 13,
                                      .internal = true,
                                      .in_order = true,
                                      .fenced = p->leader_epoch >= 0,
                                      .leader_epoch = p->leader_epoch,
                                      .owner = p};
    list_foreach(node, &p->batches)
    {
        struct crt_batch *b = list_entry(node, struct crt_batch, node);
        SL_ASSERT(b->b.count > 0);
        bytes += batch_builder_size(&b->b);
        if (p->append.n == CRT_BATCHES || (p->append.n && bytes > p->ctx.batch_limit))
            break;
        batch_finish(b, p, &p->append_parts[p->append.n++]);
        p->sent = b->number;
    }
    p->in_flight = true;
    crt_ref(p);
    reactor_request(p->rt->r, p->to, SHARD_APPEND, SVC_COORD)->u[0] = (uint64_t)(uintptr_t)&p->append;
}

bool crt_flush(struct crt *rt)
{
    bool did = false;
    struct list_node *n;
    while ((n = list_first(&rt->ready))) {
        struct crt_part *p = list_entry(n, struct crt_part, ready_node);
        if (!p->in_flight && !list_empty(&p->batches))
            send_batches(p);
        list_remove(n);
        did = true;
    }
    return did;
}

// `own`: the error is for those only who wrote the batch.
static void release_waiters(struct crt_part *p, struct crt_batch *b, int16_t error, bool own)
{
    struct list_node *n;
    while ((n = list_pop_front(&b->waiters))) {
        struct coord_req *q = list_entry(n, struct coord_req, node);
        q->fenced_by = b->fenced_by;
        if (error && (!own || q->wrote == b->number)) {
            q->error = error;
            q->message = NULL;
            q->out = NULL;
        }
        answer_now(p, q);
    }
}

// Upstream's mapping of append errors for clients (CoordinatorOperationExceptionHelper).
static int16_t append_error(int16_t e)
{
    switch (e) {
    case KERR_UNKNOWN_TOPIC_OR_PARTITION:
    case KERR_NOT_ENOUGH_REPLICAS:
    case KERR_REQUEST_TIMED_OUT:
        return KERR_COORDINATOR_NOT_AVAILABLE;
    case KERR_NOT_LEADER_OR_FOLLOWER:
    case KERR_KAFKA_STORAGE_ERROR:
        return KERR_NOT_COORDINATOR;
    case KERR_MESSAGE_TOO_LARGE:
    case KERR_RECORD_LIST_TOO_LARGE:
        return KERR_UNKNOWN_SERVER_ERROR;
    default:
        return e;
    }
}

// Throws away what is in memory; all who wait or are parked are answered.
static void unload(struct crt_part *p, int16_t error)
{
    struct list_node *n;
    if (p->co) {
        coord_ctx_begin_on(&p->ctx, p->rt->r);
        if (p->state == CRT_ACTIVE)
            p->ops->let_go(p->co, error);
        coord_emit_undo(&p->ctx);
        while ((n = list_pop_front(&p->ctx.answered)))
            answer_now(p, list_entry(n, struct coord_req, node));
        p->ops->destroy(p->co);
        p->co = NULL;
    }
    SL_ASSERT(heap_empty(&p->ctx.timers));
    while ((n = list_first(&p->batches))) {
        struct crt_batch *b = list_entry(n, struct crt_batch, node);
        release_waiters(p, b, error, false);
        if (p->in_flight && b->number <= p->sent) { // the shard may still read it
            list_remove(n);
            list_push_back(&p->lent, n);
        } else {
            batch_free(p, b);
        }
    }
    list_remove(&p->ready_node);
    timer_cancel(p->rt->r, &p->timer);
    timer_cancel(p->rt->r, &p->watch);
    p->held = false;
    p->state = CRT_FAILED;
}

void crt_fail(struct crt_part *p, int16_t error)
{
    unload(p, append_error(error));
    if (!p->dropped && !p->rt->stopping)
        timer_set(p->rt->r, &p->timer, reactor_now(p->rt->r) + RELOAD_PAUSE_MS * 1000000ull);
}

// Clients stop waiting for a batch. What the coordinator does once it is committed still waits.
static void give_up(struct crt_part *p, struct crt_batch *b)
{
    list_foreach_safe(n, &b->waiters)
    {
        struct coord_req *q = list_entry(n, struct coord_req, node);
        if (q->home)
            continue;
        list_remove(n);
        q->error = KERR_COORDINATOR_NOT_AVAILABLE;
        q->message = NULL;
        q->out = NULL;
        answer_now(p, q);
    }
}

static void watch_fired(struct timer *t)
{
    struct crt_part *p = SL_CONTAINER_OF(t, struct crt_part, watch);
    struct crt *rt = p->rt;
    uint32_t n = 0;
    list_foreach(node, &p->batches)
    {
        struct crt_batch *b = list_entry(node, struct crt_batch, node);
        if (p->held || p->too_few || p->ctx.letting_go || reactor_now(rt->r) - b->since >= rt->patience_ns)
            give_up(p, b);
        n++;
    }
    if (p->held && (rt->stopping || n > HELD_BATCHES_MAX)) {
        crt_busy(rt);
        crt_fail(p, KERR_NOT_ENOUGH_REPLICAS);
        crt_idle(rt); // a stop may have waited for these batches
    } else if (n) {
        p->held &= p->too_few;
        want_to_send(p);
        watch(p);
    }
}

// What the log says of a producer, not of its own state. COORDINATOR_NOT_AVAILABLE: it has too many aborted transactions for another.
static bool is_refusal(const struct crt_batch *b, int16_t e)
{
    return b->txn.kind && (e == KERR_INVALID_PRODUCER_EPOCH || e == KERR_INVALID_TXN_STATE ||
                           e == KERR_TRANSACTION_COORDINATOR_FENCED || e == KERR_COORDINATOR_NOT_AVAILABLE);
}

static void lent_free(struct crt_part *p)
{
    struct list_node *n;
    while ((n = list_first(&p->lent)))
        batch_free(p, list_entry(n, struct crt_batch, node));
}

// The first batch is in the log, or was refused for its producer.
static void batch_ended(struct crt_part *p, struct crt_batch *b, int16_t error)
{
    p->durable = b->number;
    if (b->txn.kind) {
        op_begin(p);
        if (error && b->txn.kind == COORD_TXN_RECORDS)
            p->ops->refused(p->co, &b->txn);
        else if (!error && b->txn.kind != COORD_TXN_RECORDS)
            p->ops->replay_end(p->co, &b->txn);
        op_end(p);
    }
    release_waiters(p, b, error, true);
    batch_free(p, b);
}

// Later batches have waited behind this append.
static void note_replicating(struct crt_part *p)
{
    const struct shard_append *a = &p->append;
    uint64_t written = SL_MAX(SL_MAX(a->t_taken, a->t_appended), a->t_durable),
             ns = a->t_replicated - written;
    if (sl_likely(a->t_replicated < written + NOTICEABLE_NS))
        return;
    list_foreach(node, &p->batches)
    {
        list_foreach(waiter, &list_entry(node, struct crt_batch, node)->waiters)
        {
            struct coord_req *q = list_entry(waiter, struct coord_req, node);
            if (ns > q->replicating_ns)
                q->follower = a->follower;
            q->replicating_ns += ns;
        }
    }
}

void crt_appended(struct crt_part *p)
{
    SL_ASSERT(p->in_flight);
    p->in_flight = false;
    lent_free(p);
    if (p->dropped || p->state != CRT_ACTIVE)
        return;
    note_replicating(p);
    for (uint32_t i = 0; i < p->append.n; i++) {
        const struct shard_append_part *ap = &p->append_parts[i];
        struct crt_batch *b = list_entry(list_first(&p->batches), struct crt_batch, node);
        p->held = ap->error == KERR_NOT_ENOUGH_REPLICAS && p->leader_epoch >= 0;
        if (p->held)
            return;
        if (ap->error && (!is_refusal(b, ap->error) || SL_CANARY(TXN_REFUSAL_UNLOADS))) {
            sl_log(ap->error == KERR_NOT_LEADER_OR_FOLLOWER ? SL_DEBUG : SL_ERROR, "coord",
                   "%s: partition=%d append failed: %s %s; loading again", p->ops->name, p->key.partition,
                   kerr_name(ap->error), ap->error_text);
            crt_fail(p, ap->error);
            return;
        }
        b->fenced_by = ap->fenced_by;
        if (!ap->error)
            p->durable_offset = ap->base_offset + b->b.count;
        batch_ended(p, b, ap->error);
    }
    if (!list_empty(&p->batches))
        want_to_send(p);
}

// ---- parts ---------------------------------------------------------------------------------------------------------------
static void random_bytes(void *arg, void *buf, size_t n)
{
    io_random(reactor_io(arg), buf, n);
}

struct crt_part *crt_part_find(struct crt *rt, const struct sl_uuid *topic_id, int32_t partition)
{
    struct crt_key k = {*topic_id, partition};
    struct crt_part *p = NULL;
    HASH_FIND(hh, rt->parts, &k, sizeof(k), p);
    return p;
}

struct crt_part *crt_part_add(struct crt *rt, const struct sl_uuid *topic_id, int32_t partition,
                              int32_t leader_epoch, const struct crt_ops *ops, void *arg, size_t batch_limit)
{
    struct crt_part *p = calloc(1, sizeof(*p));
    if (!p)
        sl_panic("coordinator: out of memory for a partition");
    p->key = (struct crt_key){*topic_id, partition};
    p->rt = rt;
    p->ops = ops;
    p->arg = arg;
    p->to = reactor_id(rt->r);
    p->next = 1;
    list_init(&p->batches);
    list_init(&p->lent);
    list_init(&p->ready_node);
    list_init(&p->load_go.node);
    timer_init(&p->timer, timer_fired);
    timer_init(&p->watch, watch_fired);
    p->leader_epoch = leader_epoch;
    coord_ctx_init(&p->ctx, batch_limit);
    p->ctx.writes = &rt->writes;
    p->ctx.random = random_bytes;
    p->ctx.random_arg = rt->r;
    HASH_ADD(hh, rt->parts, key, sizeof(p->key), p);
    load_begin(p);
    return p;
}

static void crt_free(struct crt_part *p)
{
    SL_ASSERT(!p->co && !p->refs && list_empty(&p->batches));
    timer_cancel(p->rt->r, &p->timer);
    timer_cancel(p->rt->r, &p->watch);
    ready_cancel(p->rt->r, &p->load_go);
    coord_ctx_destroy(&p->ctx);
    free(p->load_buf);
    free(p);
}

void crt_part_drop(struct crt_part *p)
{
    struct crt *rt = p->rt;
    SL_ASSERT(!p->dropped);
    HASH_DEL(rt->parts, p);
    p->dropped = true;
    load_cancel(p);
    unload(p, KERR_NOT_COORDINATOR);
    if (!p->refs)
        crt_free(p);
}

void crt_init(struct crt *rt, struct reactor *r)
{
    memset(rt, 0, sizeof(*rt));
    rt->r = r;
    list_init(&rt->ready);
}

// A simulated kill: messages under way never come home.
void crt_destroy(struct crt *rt)
{
    struct crt_part *p, *tmp;
    HASH_ITER(hh, rt->parts, p, tmp)
    {
        struct list_node *n;
        HASH_DEL(rt->parts, p);
        if (p->co)
            p->ops->destroy(p->co);
        p->co = NULL;
        while ((n = list_first(&p->batches))) {
            struct crt_batch *b = list_entry(n, struct crt_batch, node);
            list_init(&b->waiters); // the requests are their senders'
            batch_free(p, b);
        }
        lent_free(p);
        p->refs = 0;
        crt_free(p);
    }
    decompress_ctx_destroy(&rt->decompress);
    compress_ctx_destroy(&rt->writes.compress);
}
