// A producer: batches per partition, requests per leader, as Kafka's own producer forms them: a request takes
// one batch of each partition that is ready, and at most `inflight` requests of a connection are unanswered.
//
// As fast as possible, every request is made of full batches when there is room for it. Paced, records come
// due by the clock, whatever the broker does: when `buffer.bytes` are unanswered nothing more is made, but the
// intended times stand, so that latency counts from when the record should have been sent.
//
// In a replay whole batches come due, from the player. They wait for the connection as paced ones do.
//
// After a lost connection or an answer that says to try again, a batch waits on its partition's `retry` list with the
// sequence it has. Such a partition is muted: nothing new of it is sent until what is in flight has come back; then its
// batches go again in their order, one at a time, to whoever leads it by then. Nothing of it is lost, and with
// idempotence nothing is there twice.
#include "bench/load/producer_private.h"

#include <errno.h>
#include <math.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "bench/load/replay/replay.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "proto/gen/produce_response.h"

enum { PACE_SLICE_NS = 20 * US, HOLD_NS = 50 * MS, INFLIGHT_UNORDERED = 1000, DRAWN_REQUESTS = 4 };
// Once a producer has compressed so many bytes, its requests leave before it makes more. Were it to fill its whole window first, it and
// the broker would work by turns, and neither would reach its limit.
enum { COMPRESSED_PER_TURN = 32 << 10 };

// Waking for each record was most of a fast paced load's CPU. Records that linger anyway are made and sent on a beat, which all producers
// share. It is a small part of linger.ms and of late.ms. Latencies and the lateness include the wait for it.
enum { BEATS_PER_LINGER = 25, BEATS_PER_LATE = 5, BEAT_MAX_NS = 200 * US, BEAT_RECORDS_MIN = 2 };

static void pump(struct producer *p);

// ---- answers ------------------------------------------------------------------------------------------------------
// Members of groups have to read up to here.
static void end_acked(_Atomic int64_t *end, int64_t next)
{
    int64_t seen = atomic_load_explicit(end, memory_order_relaxed);
    while (seen < next && !atomic_compare_exchange_weak(end, &seen, next))
        ;
}

static void batch_waited(const struct producer *p, const struct pbatch *b, uint64_t now, struct hist *into)
{
    uint64_t measure = p->w->run->t_measure;
    if (!p->paced || !b->prep) {
        if (!p->paced || b->made >= measure || now < measure)
            hist_record_n(into, (now - b->made) / 1000, b->n);
        return;
    }
    for (uint32_t i = 0; i < b->n; i++)
        if (b->due[i] >= measure || now < measure)
            hist_record(into, now > b->due[i] ? (now - b->due[i]) / 1000 : 0);
}

static void batch_acked(struct producer *p, const struct preq *q, const struct pbatch *b, uint64_t now)
{
    struct stats *s = &p->w->now;
    s->acked += b->n;
    s->acked_bytes += b->prep ? b->prep->payload[b->n] : BATCH_HEADER_SIZE + b->len;
    s->acked_wire += BATCH_HEADER_SIZE + b->len;
    s->batches++;
    s->pooled += b->pooled;
    s->t_last_ack = now;
    batch_waited(p, b, now, &s->ack);
}

static void batch_booked(struct producer *p, const struct pbatch *b, uint32_t part, int64_t offset,
                         uint64_t now)
{
    struct effects *e = p->w->run->effects;
    for (uint32_t i = 0; i < b->n; i++)
        timeline_record(p->w->timeline, TIMELINE_ACK, b->due[i] / US, now / US);
    timeline_wait(p->w->timeline, SL_MAX(b->part->acked_at, b->due[0]) / US, now / US, false);
    b->part->acked_at = now;
    ledger_acknowledged(e->ledger, &(struct ledger_batch){p->index, part, b->n, b->first_stamp, offset},
                        now / US);
    if (offset >= 0)
        atomic_store_explicit(&e->newest_offset[part], offset, memory_order_relaxed);
}

static struct pbatch *batch_find(const struct preq *q, const struct topic *topics, int16_t version,
                                 const struct kp_produce_response_topic_produce_response *t, int32_t index,
                                 uint32_t hint)
{
    for (uint32_t i = 0; i < q->n; i++) {
        struct pbatch *b = q->batches[(hint + i) % q->n];
        const struct topic *topic = &topics[b->part->part->topic];
        bool same =
            version >= 13 ? sl_uuid_eq(&topic->id, &t->topic_id) : kp_str_eq(kp_str_of(topic->name), t->name);
        if (same && b->part->part->index == index)
            return b;
    }
    return NULL;
}

// Whether a batch that got this error goes again. Behind one that was lost, those that were sent after it are out of order.
static bool goes_again(const struct producer *p, const struct pbatch *b, int16_t error)
{
    if (!p->plan->reconnect)
        return false;
    return error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER ? !list_empty(&b->part->retry) : kerr_retriable(error);
}

// With --at: whether the error says that the leader has lost batches that were acknowledged.
static bool sequence_lost(const struct producer *p, const struct pbatch *b, int16_t error)
{
    struct list_node *first = list_first(&b->part->retry);
    return (error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER || error == KERR_UNKNOWN_PRODUCER_ID) &&
           p->w->timeline && p->plan->reconnect && p->epoch + b->part->epochs < INT16_MAX - 1 &&
           (!first || list_entry(first, struct pbatch, node)->order > b->order);
}

static void batch_answered(struct preq *q, struct pbatch *b,
                           const struct kp_produce_response_partition_produce_response *a, uint64_t now)
{
    struct producer *p = q->lane->p;
    const struct cluster *cl = &p->w->run->cluster;
    uint32_t part = (uint32_t)(b->part->part - cl->parts);
    if (!a->error_code || (a->error_code == KERR_DUPLICATE_SEQUENCE_NUMBER && p->plan->reconnect)) {
        batch_acked(p, q, b, now);
        if (cl->acked_end && a->base_offset >= 0)
            end_acked(&cl->acked_end[part], a->base_offset + b->n);
        if (p->w->timeline)
            batch_booked(p, b, part, a->base_offset, now);
    } else if (b->part->renumber || sequence_lost(p, b, a->error_code)) {
        b->again = b->part->renumber = true;
        p->w->now.refused++;
        p->hold_until = now + HOLD_NS;
    } else if (goes_again(p, b, a->error_code)) {
        b->again = true;
        p->w->now.refused++;
        if (!view_hint(p->w->view, part, a->current_leader.leader_id, a->current_leader.leader_epoch,
                       q->lane->link.node_id))
            p->hold_until = now + HOLD_NS;
        view_want(p->w->view);
    } else {
        stats_error(&p->w->now, "%s-%d: %s", cl->topics[b->part->part->topic].name, a->index,
                    kerr_name(a->error_code));
    }
}

static void answer_take(struct preq *q, const struct kp_produce_response *m, uint64_t now)
{
    struct producer *p = q->lane->p;
    struct stats *s = &p->w->now;
    const struct topic *topics = p->w->run->cluster.topics;
    uint32_t k = 0;
    for (int32_t t = 0; t < m->responses_n; t++) {
        for (int32_t i = 0; i < m->responses[t].partition_responses_n; i++, k++) {
            const struct kp_produce_response_partition_produce_response *a =
                &m->responses[t].partition_responses[i];
            struct pbatch *b = batch_find(q, topics, q->call.version, &m->responses[t], a->index, k);
            if (!b)
                stats_error(s, "an answer names partition %d, which was not sent", a->index);
            else
                batch_answered(q, b, a, now);
        }
    }
    if (k != q->n)
        stats_error(s, "an answer of %u partitions to a request of %u", k, q->n);
}

// The connection is gone: whether the broker has the batches is not known.
static void req_lost(struct preq *q, int rc)
{
    struct producer *p = q->lane->p;
    if (p->plan->reconnect && !p->ended) {
        for (uint32_t i = 0; i < q->n; i++)
            q->batches[i]->again = true;
    } else if (!p->stopped || rc != -ECANCELED) {
        stats_error(&p->w->now, "produce: %s", strerror(-rc));
    }
}

static void part_ready(struct ppart *part);
static bool front_ready(const struct producer *p, const struct ppart *part);

// Nothing of a muted partition is in flight: it sends again, or goes on.
static void part_advance_durable(struct producer *p, struct ppart *part)
{
    if (!part->muted || part->inflight)
        return;
    if (!list_empty(&part->retry)) {
        if (!list_linked(&part->again))
            list_push_back(&part->lane->again, &part->again);
        return;
    }
    part->muted = false;
    if (front_ready(p, part))
        part_ready(part);
}

static void batch_again(struct pbatch *b)
{
    struct ppart *part = b->part;
    struct list_node *at = part->retry.prev;
    while (at != &part->retry && list_entry(at, struct pbatch, node)->order > b->order)
        at = at->prev;
    list_insert_before(at->next, &b->node);
    part->muted = true;
    list_remove(&part->ready);
    part->lane->p->w->now.retried++;
}

static void req_over(struct preq *q)
{
    struct producer *p = q->lane->p;
    for (uint32_t i = 0; i < q->n; i++) {
        struct pbatch *b = q->batches[i];
        struct ppart *part = b->part;
        part->inflight--;
        if (b->again)
            batch_again(b);
        else
            batch_put(p, b);
        if (part->muted)
            part_advance_durable(p, part);
    }
    list_push_front(&p->reqs_free, &q->node);
}

static void req_done(struct link_call *call, int rc, const uint8_t *body, uint32_t n)
{
    struct preq *q = SL_CONTAINER_OF(call, struct preq, call);
    struct lane *l = q->lane;
    struct producer *p = l->p;
    struct kp_produce_response m;
    uint64_t now = io_now_ns(reactor_io(p->w->r));
    l->inflight--;
    p->w->now.requests++;
    arena_reset(&p->w->arena);
    if (rc) {
        req_lost(q, rc);
    } else if (call->no_answer) {
        for (uint32_t i = 0; i < q->n; i++)
            batch_acked(p, q, q->batches[i], now);
    } else if (kp_produce_response_decode(&m, body, n, call->version, &p->w->arena) < 0) {
        stats_error(&p->w->now, "produce: an answer that cannot be read");
    } else {
        uint32_t records = 0;
        for (uint32_t i = 0; i < q->n; i++)
            records += q->batches[i]->n;
        hist_record_n(&p->w->now.service, (now - call->t_send) / 1000, records);
        stats_throttle(&p->w->now, m.throttle_time_ms);
        answer_take(q, &m, now);
    }
    req_over(q);
    if (rc)
        return;
    redial_works(&l->redial);
    if (p->w->now.t_last_ack == now)
        worker_acked(p->w, now);
    view_announce(p->w->view);
    pump(p);
}

// ---- making requests ----------------------------------------------------------------------------------------------
static void req_send(struct preq *q)
{
    struct lane *l = q->lane;
    for (uint32_t i = 0; i < q->n; i++) {
        q->batches[i]->again = false;
        q->batches[i]->part->inflight++;
    }
    req_make(q, reactor_wall_ms(l->p->w->r));
    q->call.done = req_done;
    q->call.no_answer = l->p->plan->acks == PLAN_ACKS_NONE;
    l->inflight++;
    link_send(&l->link, &q->call);
}

static void part_ready(struct ppart *part)
{
    if (!list_linked(&part->ready) && !part->muted)
        list_push_back(&part->lane->ready, &part->ready);
}

// Whether the front batch may go: it is not the one that still fills, or it may not wait. Its linger.ms can have
// ended while it stood behind another batch.
static bool front_ready(const struct producer *p, const struct ppart *part)
{
    struct list_node *first = list_first(&part->batches);
    if (!first)
        return part->owed > 0;
    const struct pbatch *b = list_entry(first, struct pbatch, node);
    return first != list_last(&part->batches) || !list_linked(&part->lingering) || b->n == b->prep->max_n ||
           p->stopped;
}

static struct preq *paced_request(struct lane *l)
{
    struct preq *q = NULL;
    uint32_t bytes = 0;
    struct list_node again, *n;
    list_init(&again);
    while ((n = list_first(&l->ready)) && (!q || q->n < l->p->request_batches)) {
        struct ppart *part = list_entry(n, struct ppart, ready);
        struct pbatch *b = list_entry(list_first(&part->batches), struct pbatch, node);
        uint32_t size = batch_held(b) + BATCH_HEADER_SIZE;
        if (q && bytes + size > l->p->plan->request_bytes)
            break;
        q = q ? q : req_get(l);
        bytes += size;
        list_remove(n);
        list_remove(&b->node);
        if (list_empty(&part->batches)) // else the one that fills goes on lingering
            list_remove(&part->lingering);
        q->batches[q->n++] = b;
        if (front_ready(l->p, part))
            list_push_back(&again, &part->ready);
    }
    list_splice_back(&l->ready, &again);
    return q;
}

// Draws far enough ahead to fill requests, as a buffer would, but not beyond the last record.
static void draw_ahead(struct producer *p)
{
    uint64_t ahead = DRAWN_REQUESTS * (uint64_t)SL_MIN(p->parts_n, REQ_BATCHES * p->lanes_n);
    if (p->limit)
        ahead = SL_MIN(ahead, 1 + (p->batch_records ? (p->limit - p->made) / p->batch_records : 0));
    for (; p->owed < ahead; p->owed++) {
        struct ppart *part = &p->parts[spread_next(&p->spread)];
        part->owed++;
        part_ready(part);
    }
}

// NULL if it would exceed `room` bytes; the next batch then gets its records.
static struct pbatch *full_batch(struct producer *p, struct ppart *part, int64_t room, uint64_t now)
{
    const struct prep_feed before = p->feed;
    struct pbatch *b = batch_get(p, part);
    uint64_t left = p->limit ? p->limit - p->made : UINT64_MAX;
    batch_fill(p, b, left);
    uint32_t n = (uint32_t)SL_MIN((uint64_t)b->prep->max_n, left);
    if (n == 0 || b->prep->ends[n] + BATCH_HEADER_SIZE > room) {
        p->feed = before;
        p->prep_turn--;
        if (b->series)
            pool_give_back(b->series);
        batch_put(p, b);
        return NULL;
    }
    b->n = n;
    b->made = now;
    p->made += n;
    p->held += b->prep->ends[n];
    p->w->now.made += n;
    outstanding_expect(p->w->outstanding, now / US, n);
    if (p->drawn) {
        part->owed--;
        p->owed--;
        p->batch_records = SL_MAX(p->batch_records, n);
        draw_ahead(p);
    }
    return b;
}

static struct preq *full_request(struct lane *l, uint64_t now)
{
    struct preq *q = NULL;
    int64_t room = l->p->plan->request_bytes;
    struct list_node taken, *n; // while they are linked here, a draw cannot put them into this request again
    list_init(&taken);
    while ((n = list_first(&l->ready)) && (!q || q->n < REQ_BATCHES)) {
        struct pbatch *b = full_batch(l->p, list_entry(n, struct ppart, ready), q ? room : INT64_MAX, now);
        if (!b)
            break;
        uint32_t size = batch_held(b) + BATCH_HEADER_SIZE;
        q = q ? q : req_get(l);
        q->batches[q->n++] = b;
        list_remove(n);
        list_push_back(&taken, n);
        room -= size;
        if (b->growing && !b->series && room < size) // the next one would probably be encoded in vain
            break;
    }
    while ((n = list_pop_front(&taken)))
        if (list_entry(n, struct ppart, ready)->owed)
            list_push_back(&l->ready, n);
    return q;
}

// One batch of each partition that sends again.
static struct preq *again_request(struct lane *l)
{
    struct preq *q = NULL;
    uint32_t bytes = 0;
    struct list_node *n;
    while ((n = list_first(&l->again)) && (!q || q->n < REQ_BATCHES)) {
        struct ppart *part = list_entry(n, struct ppart, again);
        struct pbatch *b = list_entry(list_first(&part->retry), struct pbatch, node);
        uint32_t size = BATCH_HEADER_SIZE + b->len;
        if (part->renumber)
            part_renumber(l->p, part);
        if (q && bytes + size > l->p->plan->request_bytes)
            break;
        q = q ? q : req_get(l);
        bytes += size;
        list_remove(n);
        list_remove(&b->node);
        q->batches[q->n++] = b;
    }
    return q;
}

static void lane_fill(struct lane *l, uint64_t now)
{
    struct producer *p = l->p;
    while (l->inflight < p->inflight_max && !l->link.broken && p->compressed < COMPRESSED_PER_TURN) {
        struct preq *q = NULL;
        if (__builtin_expect(!list_empty(&l->again), 0) && now >= p->hold_until)
            q = again_request(l);
        if (q) {
            req_send(q);
            continue;
        }
        if (p->paced)
            q = list_empty(&l->ready) ? NULL : paced_request(l);
        else if (!p->stopped)
            q = full_request(l, now);
        if (!q)
            return;
        req_send(q);
    }
}

// ---- paced records ------------------------------------------------------------------------------------------------
// Prepares one more record, if the batch has room for it.
static bool batch_extend(struct producer *p, struct pbatch *b)
{
    return batch_fill(p, b, b->n + 1);
}

// Whether the partition's last batch takes the next record.
static bool still_fills(struct producer *p, struct ppart *part)
{
    struct list_node *last = list_last(&part->batches);
    if (last && batch_extend(p, list_entry(last, struct pbatch, node)))
        return true;
    if (last)
        part_ready(part);
    return false;
}

// Java's producer moves on after batch.size bytes, but lets an open batch fill up to twice that (KIP-794).
static struct ppart *part_choose(struct producer *p)
{
    struct ppart *part = &p->parts[p->spread.last];
    uint64_t full = (uint64_t)p->plan->batch_bytes;
    if (p->spread.kind == PLAN_STICKY && still_fills(p, part))
        return part;
    if (p->spread.kind == PLAN_UNIFORM_STICKY &&
        (p->sticky_bytes < full || (p->sticky_bytes < 2 * full && still_fills(p, part))))
        return part;
    p->sticky_bytes = 0;
    return &p->parts[spread_next(&p->spread)];
}

static struct pbatch *open_batch(struct producer *p, struct ppart *part, uint64_t due, uint64_t now)
{
    struct list_node *last = list_last(&part->batches);
    struct pbatch *b = last ? list_entry(last, struct pbatch, node) : NULL;
    if (b && batch_extend(p, b))
        return b;
    b = batch_get(p, part);
    SL_ASSERT(batch_extend(p, b));
    list_push_back(&part->batches, &b->node);
    list_remove(&part->lingering);
    part->linger_at = SL_MAX(due, now - p->beat_ns) + p->linger_ns;
    if (p->linger_ns)
        list_push_back(&p->lingering, &part->lingering);
    return b;
}

static void record_add(struct producer *p, uint64_t due, uint64_t now)
{
    struct ppart *part = part_choose(p);
    struct pbatch *b = open_batch(p, part, due, now);
    uint32_t size = b->prep->ends[b->n + 1] - b->prep->ends[b->n];
    p->held += size;
    p->sticky_bytes += size;
    MUST_ROOM(b->due, b->n, b->n_cap);
    b->due[b->n++] = due;
    p->made++;
    p->w->now.made++;
    outstanding_expect(p->w->outstanding, due / US, 1);
    if (due >= p->blocked_until)
        hist_record(&p->w->now.late, (now - due) / 1000);
    if (front_ready(p, part))
        part_ready(part);
}

static void make_due(struct producer *p, uint64_t now)
{
    const struct run *run = p->w->run;
    if (p->stopped || run->replay)
        return;
    while (p->pace.next <= now) {
        if ((p->limit && p->made >= p->limit) || (run->t_end && p->pace.next >= run->t_end)) {
            p->stopped = true;
            break;
        }
        if (p->held >= (uint64_t)p->plan->buffer_bytes) {
            p->blocked = true;
            return;
        }
        if (p->blocked)
            p->blocked_until = now;
        p->blocked = false;
        record_add(p, p->pace.next, now);
        pace_advance(&p->pace);
    }
}

static void linger_expire(struct producer *p, uint64_t now)
{
    struct list_node *n;
    while ((n = list_first(&p->lingering))) {
        struct ppart *part = list_entry(n, struct ppart, lingering);
        if (part->linger_at > now && !p->stopped)
            break;
        list_remove(n);
        if (!list_empty(&part->batches))
            part_ready(part);
    }
}

static void set_timer(struct producer *p, uint64_t now)
{
    uint64_t at = UINT64_MAX;
    struct list_node *n = list_first(&p->lingering);
    if (p->paced && !p->stopped && !p->blocked && !p->w->run->replay)
        at = SL_MAX(p->pace.next, now + PACE_SLICE_NS);
    if (n)
        at = SL_MIN(at, list_entry(n, struct ppart, lingering)->linger_at);
    if (p->beat_ns && at != UINT64_MAX)
        at = (at + p->beat_ns - 1) / p->beat_ns * p->beat_ns;
    if (!p->paced && !p->stopped && p->w->run->t_end)
        at = p->w->run->t_end;
    if (p->hold_until > now)
        at = SL_MIN(at, p->hold_until);
    if (p->compressed >= COMPRESSED_PER_TURN)
        at = now;
    if (at != UINT64_MAX)
        timer_set(p->w->r, &p->timer, at);
}

static void pump(struct producer *p)
{
    uint64_t now = io_now_ns(reactor_io(p->w->r));
    const struct run *run = p->w->run;
    if (!p->begun || now < run->t_begin)
        return;
    if (p->paced) {
        make_due(p, now);
        linger_expire(p, now);
    } else if ((run->t_end && now >= run->t_end) || (p->limit && p->made >= p->limit)) {
        p->stopped = true;
    }
    uint64_t made;
    do { // what one lane draws can be for an earlier one
        made = p->made;
        for (uint32_t i = 0, first = p->lane_turn; i < p->lanes_n && p->compressed < COMPRESSED_PER_TURN;
             i++) {
            lane_fill(p->lanes[(first + i) % p->lanes_n], now);
            if (p->compressed >= COMPRESSED_PER_TURN)
                p->lane_turn = (first + i + 1) % p->lanes_n;
        }
    } while (p->drawn && p->made != made);
    set_timer(p, now);
}

static void on_timer(struct timer *t)
{
    struct producer *p = SL_CONTAINER_OF(t, struct producer, timer);
    p->compressed = 0;
    pump(p);
}

void producer_add(struct producer *p, const struct due_batch *batch)
{
    struct pbatch *b = must_have(malloc(sizeof(*b)));
    *b = (struct pbatch){
        .part = &p->parts[batch->slot], .replayed = *batch, .n = batch->records, .made = batch->due};
    p->held += batch_held(b);
    list_init(&b->node);
    list_push_back(&b->part->batches, &b->node);
    part_ready(b->part);
}

void producer_flush(struct producer *p)
{
    pump(p);
}

// ---- leaders --------------------------------------------------------------------------------------------------------
static void lane_up(struct redial *rd)
{
    pump(SL_CONTAINER_OF(rd, struct lane, redial)->p);
}

static void lane_lost(struct redial *rd)
{
    struct lane *l = SL_CONTAINER_OF(rd, struct lane, redial);
    if (!l->parts_n)
        return;
    l->p->dead = true;
    stats_error(&l->p->w->now, "produce: %s:%u does not come back", l->link.host, l->link.port);
}

static void on_broken(struct link *l)
{
    struct lane *lane = l->owner;
    if (!lane->p->plan->reconnect) {
        lane->p->dead = true;
        return;
    }
    view_want(lane->p->w->view);
    if (lane->parts_n)
        redial_start(&lane->redial);
}

static struct lane *lane_of(struct producer *p, int32_t leader)
{
    for (uint32_t i = 0; i < p->lanes_n; i++)
        if (p->lanes[i]->link.node_id == leader)
            return p->lanes[i];
    struct lane *l = calloc(1, sizeof(*l));
    p->lanes = realloc(p->lanes, (p->lanes_n + 1) * sizeof(struct lane *));
    SL_ASSERT(l && p->lanes);
    p->lanes[p->lanes_n++] = l;
    l->p = p;
    l->link.node_id = leader;
    list_init(&l->ready);
    list_init(&l->again);
    redial_init(&l->redial, p->w, &l->link, lane_up, lane_lost);
    return l;
}

// What is in flight comes home on the old connection before anything leaves on the new one.
static void part_move(struct producer *p, struct ppart *part, struct lane *to)
{
    struct lane *from = part->lane;
    from->parts_n--;
    list_remove(&part->ready);
    list_remove(&part->again);
    part->lane = to;
    if (!to->parts_n)
        redial_renew(&to->redial);
    to->parts_n++;
    part->muted |= part->inflight > 0;
    if (part->muted)
        part_advance_durable(p, part);
    else if (!list_empty(&part->batches) || part->owed)
        part_ready(part);
    if (!to->link.r)
        redial_open(&to->redial, to, on_broken);
    else if (to->link.broken)
        redial_start(&to->redial);
    // A broker that hangs still accepts connections. Java's producer sends it no batch before it has responded on a new one.
    if (part->inflight && from->redial.since && !from->link.broken)
        link_fail(&from->link, -ETIMEDOUT);
}

void producer_watch(struct producer *p)
{
    for (uint32_t i = 0; i < p->lanes_n; i++)
        redial_watch(&p->lanes[i]->redial, p->lanes[i]->parts_n > 0, 0);
}

void producer_moved(struct producer *p)
{
    const struct cluster *cl = &p->w->run->cluster;
    if (p->ended || p->dead)
        return;
    for (uint32_t i = 0; i < p->parts_n; i++) {
        int32_t leader = view_leader(p->w->view, (uint32_t)(p->parts[i].part - cl->parts));
        if (leader >= 0 && leader != p->parts[i].lane->link.node_id)
            part_move(p, &p->parts[i], lane_of(p, leader));
    }
    pump(p);
}

// ---- life ---------------------------------------------------------------------------------------------------------
// With as many producers as topics or more, each has one topic; with fewer, each has its share of them.
static bool is_mine(const struct producer *p, uint32_t topic)
{
    uint32_t topics = p->w->run->cluster.topics_n, producers = (uint32_t)p->plan->producers;
    return producers >= topics ? p->index % topics == topic : topic % producers == p->index;
}

static void parts_take(struct producer *p, const struct replay_producer *recorded)
{
    struct cluster *cl = &p->w->run->cluster;
    uint32_t candidates = recorded ? recorded->places_n : cl->parts_n;
    p->parts = must_calloc(candidates, sizeof(*p->parts));
    for (uint32_t n = 0; n < candidates; n++) {
        uint32_t i = recorded ? recorded->places[n] : n;
        uint32_t used = prep_partitions_used(&p->w->run->spec, cl->topics[cl->parts[i].topic].parts_n);
        if (!recorded && (!is_mine(p, cl->parts[i].topic) || (uint32_t)cl->parts[i].index >= used))
            continue;
        uint32_t k = p->parts_n++;
        p->parts[k].part = &cl->parts[i];
        p->parts[k].lane = lane_of(p, cl->parts[i].leader);
        list_init(&p->parts[k].batches);
        list_init(&p->parts[k].ready);
        list_init(&p->parts[k].lingering);
        list_init(&p->parts[k].retry);
        list_init(&p->parts[k].again);
        p->parts[k].lane->parts_n++;
    }
}

// With a sticky spread, each leader gets as much as it takes.
static void full_rate_begin(struct producer *p)
{
    p->drawn = p->spread.kind != PLAN_STICKY;
    if (p->drawn) {
        draw_ahead(p);
        return;
    }
    for (uint32_t i = 0; i < p->parts_n; i++) { // producers begin at different places
        struct ppart *part = &p->parts[(p->index + i) % p->parts_n];
        part->owed = 1;
        part_ready(part);
    }
}

// Without idempotence librdkafka does not limit the requests in flight.
static void follow_recorded(struct producer *p, const struct replay_producer *recorded)
{
    p->paced = true;
    if (!(recorded->flags & RECORDING_SINGLE))
        return;
    p->request_batches = 1;
    if (!(recorded->flags & RECORDING_HAS_ID) && !plan_given(p->plan, "inflight"))
        p->inflight_max = INFLIGHT_UNORDERED;
}

struct producer *producer_create(struct worker *w, uint32_t index)
{
    const struct plan *plan = w->run->plan;
    const struct replay_producer *recorded =
        w->run->replay ? replay_producer_of(w->run->replay, index) : NULL;
    struct producer *p = calloc(1, sizeof(*p));
    SL_ASSERT(p);
    p->w = w;
    p->plan = plan;
    p->index = index;
    p->id = w->run->cluster.producers[index].id;
    p->epoch = w->run->cluster.producers[index].epoch;
    p->version = w->run->cluster.produce_version;
    p->inflight_max = (uint32_t)plan->inflight;
    p->request_batches = REQ_BATCHES;
    p->prep_turn = index;
    p->pool = w->run->pools[w->index];
    p->linger_ns = (uint64_t)(plan->linger_ms * 1e6);
    p->paced = plan->rate > 0;
    p->limit = (uint64_t)(plan->records / plan->producers) + (index < plan->records % plan->producers);
    p->stopped = plan->records && !p->limit;
    if (w->run->spec.growing)
        prep_feed_init(&p->feed, &w->run->spec, index, (uint32_t)plan->producers);
    list_init(&p->lingering);
    list_init(&p->batches_free);
    list_init(&p->reqs_free);
    timer_init(&p->timer, on_timer);
    if (recorded)
        follow_recorded(p, recorded);
    parts_take(p, recorded);
    spread_init(&p->spread, plan, index, p->parts_n);
    if (!p->paced)
        full_rate_begin(p);
    return p;
}

// `rate`: of one producer.
static void beat_choose(struct producer *p, double rate)
{
    double ns = fmin(fmin((double)p->linger_ns / BEATS_PER_LINGER, p->plan->late_ms * MS / BEATS_PER_LATE),
                     BEAT_MAX_NS);
    p->beat_ns = rate * p->w->producers_n * ns / SECOND >= BEAT_RECORDS_MIN ? (uint64_t)ns : 0;
}

void producer_begin(struct producer *p)
{
    struct run *run = p->w->run;
    double rate = p->plan->rate / (double)p->plan->producers;
    for (uint32_t i = 0; run->effects && i < p->parts_n; i++)
        p->parts[i].stamp_sequence = run->effects->first_sequence;
    for (uint32_t i = 0; i < p->lanes_n; i++)
        redial_open(&p->lanes[i]->redial, p->lanes[i], on_broken);
    p->begun = true;
    if (rate > 0) { // producers take turns within one gap
        uint64_t shift = (uint64_t)(1e9 / p->plan->rate * p->index);
        pace_init(&p->pace, rate, run->t_begin + shift, p->plan->arrival == 1,
                  (uint64_t)p->plan->seed * 7919 + p->index);
        beat_choose(p, rate);
        pace_pauses(&p->pace, (uint64_t)(p->plan->pause_every_s * 1e9), (uint64_t)(p->plan->pause_s * 1e9));
    }
    timer_set(p->w->r, &p->timer, run->t_begin);
}

void producer_set_rate(struct producer *p, double rate)
{
    SL_ASSERT(p->paced);
    uint64_t now = io_now_ns(reactor_io(p->w->r)), end = p->w->run->t_end;
    if (rate > 0) {
        pace_set_rate(&p->pace, rate, now);
        beat_choose(p, rate);
    } else {
        p->load_end = end ? SL_MIN(end, now) : now;
        // With --at, what an outage has held up is still sent, so that one which ends within drain.s is measured in full.
        p->stopped |= !(p->blocked && p->w->timeline && now >= end);
    }
    pump(p);
}

bool producer_done(const struct producer *p)
{
    return p->dead || (p->stopped && p->held == 0);
}

bool producer_dead(const struct producer *p)
{
    return p->dead;
}

static void batch_abandoned(struct producer *p, const struct pbatch *b)
{
    uint64_t now = io_now_ns(reactor_io(p->w->r));
    batch_waited(p, b, now, &p->w->outstanding->unacknowledged);
    if (!p->w->timeline)
        return;
    for (uint32_t i = 0; i < b->n; i++)
        timeline_abandon(p->w->timeline, TIMELINE_ACK, b->due[i] / US, now / US, 1);
    timeline_wait(p->w->timeline, SL_MAX(b->part->acked_at, b->due[0]) / US, now / US, true);
}

static void batches_abandoned(struct producer *p, struct list_node *batches)
{
    list_foreach(n, batches)
    {
        batch_abandoned(p, list_entry(n, struct pbatch, node));
    }
}

static void calls_abandoned(struct producer *p, struct list_node *calls)
{
    list_foreach(n, calls)
    {
        struct link_call *call = list_entry(n, struct link_call, node);
        for (uint32_t i = 0; call->done == req_done && i < SL_CONTAINER_OF(call, struct preq, call)->n; i++)
            batch_abandoned(p, SL_CONTAINER_OF(call, struct preq, call)->batches[i]);
    }
}

// They count a slice of time at once, because the rate may be far above what any generator can make.
static void unsent_abandoned(struct producer *p)
{
    struct outstanding *o = p->w->outstanding;
    uint64_t now = io_now_ns(reactor_io(p->w->r)) / US, left = p->limit ? p->limit - p->made : UINT64_MAX;
    while (left && p->pace.next < p->load_end) {
        uint64_t due = p->pace.next / US, n = SL_MIN(left, 1 + (uint64_t)(PACE_SLICE_NS / p->pace.gap_ns));
        o->unsent += n;
        outstanding_expect(o, due, n);
        if (due >= o->measure)
            hist_record_n(&o->unacknowledged, now - due, n);
        if (p->w->timeline)
            timeline_abandon(p->w->timeline, TIMELINE_ACK, due, now, n);
        pace_skip(&p->pace, n);
        left -= n;
    }
}

// A wait that outlasts the run counts up to here.
static void producer_abandon(struct producer *p)
{
    for (uint32_t i = 0; i < p->parts_n; i++) {
        batches_abandoned(p, &p->parts[i].batches);
        batches_abandoned(p, &p->parts[i].retry);
    }
    for (uint32_t i = 0; i < p->lanes_n; i++) {
        if (!p->lanes[i]->link.r)
            continue;
        calls_abandoned(p, &p->lanes[i]->link.calls);
        calls_abandoned(p, &p->lanes[i]->link.parked);
    }
    if (p->blocked && !plan_is_ramp(p->plan))
        unsent_abandoned(p);
}

void producer_end(struct producer *p)
{
    producer_abandon(p);
    p->stopped = p->ended = true;
    timer_cancel(p->w->r, &p->timer);
    for (uint32_t i = 0; i < p->lanes_n; i++) {
        p->lanes[i]->link.on_broken = NULL;
        redial_cancel(&p->lanes[i]->redial);
        link_close(&p->lanes[i]->link);
    }
}

static void batches_free(struct list_node *list)
{
    struct list_node *n;
    while ((n = list_pop_front(list))) {
        struct pbatch *b = list_entry(n, struct pbatch, node);
        free(b->due);
        prep_free(b->growing);
        free(b->own);
        free(b);
    }
}

void producer_destroy(struct producer *p)
{
    struct list_node *n;
    for (uint32_t i = 0; i < p->parts_n; i++) {
        batches_free(&p->parts[i].batches);
        batches_free(&p->parts[i].retry);
    }
    batches_free(&p->batches_free);
    while ((n = list_pop_front(&p->reqs_free))) {
        struct preq *q = list_entry(n, struct preq, node);
        free(q->buf);
        free(q);
    }
    for (uint32_t i = 0; i < p->lanes_n; i++)
        free(p->lanes[i]);
    free(p->lanes);
    free(p->parts);
    spread_destroy(&p->spread);
    prep_feed_destroy(&p->feed);
    free(p);
}
