#include "bench/load/replay/player.h"

#include <math.h>

#include "bench/load/replay/transactions.h"
#include "engine/base/hash.h"
#include "engine/base/heap.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"

enum {
    BACKLOG_MAX = 200000, // batches without a response; beyond it the file waits, and the due times stand
    SENDS_PER_TURN = 256,
    SLICE_NS = 20 * US,
    BLOCKED_NS = MS,
};

// How one copy plays a recorded producer. Every worker follows all of them, so that all make the same choices.
struct role {
    uint32_t turn; // which of the generator's producers has the current send
    float credit;  // a fractional copy plays a send or a transaction when this reaches 1
    bool within, left_out;
};

struct copy {
    struct heap_node node; // by `due`
    uint64_t due;          // of `next`
    uint32_t first;        // of the generator's producers
    double share;
    int64_t zero_us; // where the file's start is in the current pass, since the run's begin, at a speed of 1
    struct recording_event next;
    struct recording_cursor cursor;
};

// Of a partition whose bodies are made one by one.
struct fresh {
    struct body_keys keys;
    int64_t owed; // bytes by which its compressed bodies were too small so far
};

struct player {
    struct worker *w;
    const struct replay *replay;
    struct copy *copies;
    struct heap due;
    struct role *roles;                 // by the generator's producer that is the first for it
    struct transactions **transactions; // as w->producers; NULL: it has none
    struct fresh *fresh;
    struct body_maker maker;
    struct timer timer;
    uint64_t blocked_until; // batches that were due before it waited for the broker, not for the generator
    bool blocked, stopped, dead;
};

static uint64_t now_ns(const struct player *p)
{
    return io_now_ns(reactor_io(p->w->r));
}

// ---- bodies ---------------------------------------------------------------------------------------------------------
struct body player_body(struct player *p, const struct due_batch *batch, uint32_t place)
{
    const struct replay_topic *topic = &p->replay->topics[p->w->run->cluster.parts[place].topic];
    struct fresh *f = &p->fresh[place];
    struct body_spec spec = {topic->recorded, batch->records, batch->bytes - BATCH_HEADER_SIZE, batch->codec,
                             topic->recorded->policy & RECORDING_COMPACT ? &f->keys : NULL};
    // There is no time to try twice, so the next body makes up for this one's error.
    int64_t letters = SL_MIN(spec.bytes * INT64_C(7) / 10 + f->owed, 2 * (int64_t)spec.bytes);
    struct body body = body_make(&p->maker, &spec, (uint64_t)SL_MAX(letters, INT64_C(0)));
    if (spec.codec)
        f->owed = SL_MAX(SL_MIN(f->owed + spec.bytes - body.size, (int64_t)topic->largest),
                         -(int64_t)topic->largest);
    return body;
}

// ---- playing --------------------------------------------------------------------------------------------------------
// Reads the copy's next event, and returns whether that is due before the end.
static bool advance(struct player *p, struct copy *c)
{
    const struct run *run = p->w->run;
    int rc = recording_next(&c->cursor, &c->next);
    if (rc == 0) {
        c->zero_us += p->replay->file->length_ms * INT64_C(1000);
        recording_seek(&c->cursor, p->replay->file, 0);
        rc = recording_next(&c->cursor, &c->next);
    }
    if (rc != 1) {
        stats_error(&p->w->now, "the recording has changed or cannot be read");
        p->dead = true;
        return false;
    }
    c->due =
        run->t_begin + (uint64_t)((double)(c->zero_us + (int64_t)c->next.time_us) * 1e3 / run->plan->speed);
    return c->due < run->t_end;
}

// The generator's producer that plays the copy's event, or UINT32_MAX.
static uint32_t choose_producer(struct player *p, const struct copy *c,
                                const struct replay_producer *recorded)
{
    struct role *role = &p->roles[c->first + recorded->first];
    bool ends = c->next.kind != RECORDING_BATCH, transactional = recorded->flags & RECORDING_TRANSACTIONAL;
    if (ends && !(transactional && role->within))
        return UINT32_MAX;
    if (!role->within) {
        role->turn = (role->turn + 1) % recorded->width;
        role->credit += (float)c->share;
        role->left_out = role->credit < 1;
        role->credit -= role->left_out ? 0 : 1;
    }
    role->within = transactional ? !ends : c->next.more;
    return role->left_out ? UINT32_MAX : c->first + recorded->first + role->turn;
}

static struct due_batch batch_due(struct player *p, const struct copy *c, uint64_t now)
{
    const struct recording_event *e = &c->next;
    const struct class_body *class = classes_find(p->replay->classes, e);
    struct due_batch batch = {
        c->due, p->replay->slots[e->stream], class ? class->records : e->records, e->bytes, e->codec, class};
    p->w->backlog++;
    p->w->now.made += batch.records;
    if (c->due >= p->blocked_until)
        hist_record_n(&p->w->now.late, (now - c->due) / 1000, batch.records);
    return batch;
}

static void play(struct player *p, const struct copy *c, uint64_t now)
{
    const struct recording_event *e = &c->next;
    const struct replay_producer *recorded =
        &p->replay->producers[p->replay->file->streams[e->stream].producer];
    uint32_t index = recorded->width ? choose_producer(p, c, recorded) : UINT32_MAX;
    uint32_t threads = (uint32_t)p->w->run->plan->threads;
    if (index == UINT32_MAX || index % threads != reactor_id(p->w->r))
        return;
    struct producer *producer = p->w->producers[index / threads];
    struct transactions *transactions = p->transactions[index / threads];
    if (e->kind != RECORDING_BATCH) {
        transactions_end(transactions, e->kind == RECORDING_COMMIT);
    } else if (p->replay->slots[e->stream] != UINT32_MAX) {
        struct due_batch batch = batch_due(p, c, now);
        if (transactions)
            transactions_add(transactions, &batch);
        else
            producer_add(producer, &batch);
    }
    if (!e->more && !transactions)
        producer_flush(producer);
}

static void stop(struct player *p)
{
    p->stopped = true;
    for (uint32_t i = 0; i < p->w->producers_n; i++) {
        if (p->transactions[i])
            transactions_finish(p->transactions[i]);
        else
            producer_set_rate(p->w->producers[i], 0);
    }
}

static void play_send(struct player *p, uint64_t now)
{
    struct copy *c = SL_CONTAINER_OF(heap_pop(&p->due), struct copy, node);
    for (bool more = true; more;) {
        play(p, c, now);
        more = c->next.more;
        if (!advance(p, c))
            return;
    }
    heap_push(&p->due, &c->node, c->due);
}

static void on_timer(struct timer *t)
{
    struct player *p = SL_CONTAINER_OF(t, struct player, timer);
    uint64_t now = now_ns(p);
    if (p->blocked)
        p->blocked_until = now;
    for (int i = 0; i < SENDS_PER_TURN && !heap_empty(&p->due) && !p->dead; i++, now = now_ns(p)) {
        p->blocked = p->w->backlog >= BACKLOG_MAX;
        if (p->blocked || heap_min(&p->due)->key > now) {
            timer_set(p->w->r, t, SL_MAX(heap_min(&p->due)->key, now + (p->blocked ? BLOCKED_NS : SLICE_NS)));
            return;
        }
        play_send(p, now);
    }
    if (heap_empty(&p->due) || p->dead)
        stop(p);
    else
        timer_set(p->w->r, t, now);
}

// ---- beginning and ending -------------------------------------------------------------------------------------------
static void create_producers(struct player *p)
{
    struct worker *w = p->w;
    const struct plan *plan = w->run->plan;
    for (uint32_t i = reactor_id(w->r); i < (uint32_t)plan->producers; i += (uint32_t)plan->threads) {
        struct producer *producer = producer_create(w, i);
        if (replay_producer_of(p->replay, i)->flags & RECORDING_TRANSACTIONAL)
            p->transactions[w->producers_n] = transactions_create(w, producer, i);
        w->producers[w->producers_n++] = producer;
    }
}

struct player *player_create(struct worker *w)
{
    const struct run *run = w->run;
    struct player *p = must_calloc(1, sizeof(*p));
    uint32_t producers = (uint32_t)run->plan->producers;
    p->w = w;
    p->replay = run->replay;
    p->copies = must_calloc(producers / p->replay->producers_n, sizeof(*p->copies));
    p->roles = must_calloc(producers, sizeof(*p->roles));
    p->transactions = must_calloc(producers, sizeof(struct transactions *));
    p->fresh = must_calloc(run->cluster.parts_n, sizeof(*p->fresh));
    sl_rand_seed(&p->maker.rand, sl_hash_pair((uint64_t)run->plan->seed, reactor_id(w->r)));
    // Producers begin with different credits, so that a fractional copy does not leave them all out at first.
    for (uint32_t i = 0; i < producers; i++)
        p->roles[i].credit = (float)(sl_hash_u64(i + 1) % 1024) / 1024;
    for (uint32_t i = 0; i < run->cluster.parts_n; i++)
        p->fresh[i].keys.space = sl_hash_pair((uint64_t)run->cluster.parts[i].end,
                                              (uint64_t)i * RUN_THREADS_MAX + reactor_id(w->r));
    heap_init(&p->due);
    timer_init(&p->timer, on_timer);
    create_producers(p);
    return p;
}

// Steps of the golden ratio spread any number of copies evenly over the file.
void player_begin(struct player *p)
{
    const struct recording *file = p->replay->file;
    double scale = p->w->run->plan->scale;
    for (uint32_t i = 0; i < (uint32_t)ceil(scale); i++) {
        struct copy *c = &p->copies[i];
        uint64_t from_us = (uint64_t)(fmod(i * 0.6180339887, 1) * file->length_ms * 1e3);
        c->first = i * p->replay->producers_n;
        c->share = fmin(scale - i, 1);
        c->zero_us = -(int64_t)from_us;
        recording_seek(&c->cursor, file, from_us);
        if (advance(p, c))
            heap_push(&p->due, &c->node, c->due);
    }
    for (uint32_t i = 0; i < p->w->producers_n; i++)
        if (p->transactions[i])
            transactions_begin(p->transactions[i]);
    timer_set(p->w->r, &p->timer, p->w->run->t_begin);
}

static bool any_transactions(const struct player *p, enum transactions_state state)
{
    for (uint32_t i = 0; i < p->w->producers_n; i++)
        if (p->transactions[i] && transactions_state(p->transactions[i]) == state)
            return true;
    return false;
}

bool player_ended(const struct player *p)
{
    return !any_transactions(p, TRANSACTIONS_RUNNING);
}

bool player_done(const struct player *p)
{
    return p->stopped && player_ended(p);
}

bool player_dead(const struct player *p)
{
    return p->dead || any_transactions(p, TRANSACTIONS_FAILED);
}

void player_end(struct player *p)
{
    p->stopped = true;
    timer_cancel(p->w->r, &p->timer);
    for (uint32_t i = 0; i < p->w->producers_n; i++)
        if (p->transactions[i])
            transactions_cancel(p->transactions[i]);
}

void player_destroy(struct player *p)
{
    for (uint32_t i = 0; i < p->w->producers_n; i++)
        transactions_destroy(p->transactions[i]);
    body_maker_destroy(&p->maker);
    free(p->copies);
    free(p->roles);
    free(p->transactions);
    free(p->fresh);
    free(p);
}
