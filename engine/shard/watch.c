// One-shot watches: a fetch that found too little leaves its key here and is told when there is more.
//
// A watch links to every part of the fetch. It fires when the bytes that became visible on them reach its need, when a part has
// more than one read can return, or when a part's state changes. Fired keys are gathered per reactor and sent in one message,
// two in flight per reactor. What fires while both are waits for an acknowledgement, and only that of the second is sent so that
// it wakes us: there is nothing to be sent while at most one is in flight.
//
// A watch that pushes keeps the request as well. Once its notice can leave, what has news among its parts is read here, as
// late as that, so that one response carries all that came meanwhile; the notice brings it. What is not worth a response after
// all sends nothing: the watch waits on. So it does behind a push of all that there is, for the next request to resume it.
//
// A tracking watch becomes idle where another would end. It stays linked to each part until that changes, so that the next request too
// visits only those (watch_track_private.h).
//
// The same messages report changes of partitions that followers' sessions have parked (leader_park).
#include "engine/shard/watch.h"

#include "engine/base/hash.h"
#include "engine/base/vec.h"
#include "engine/log/clean/repair.h"
#include "engine/log/segment/segment.h"
#include "engine/shard/shard_private.h"
#include "engine/shard/fetch/watch_track_private.h"

#include <stdlib.h>
#include <string.h>

// Watches after which a flush asks whether its turn is spent.
enum { WATCHES_A_LOOK = 16 };

static struct watch *watch_find(struct shard *s, uint32_t from, uint64_t key)
{
    struct watch_key id = {.key = key, .from = from};
    struct watch *w = NULL;
    HASH_FIND(hh, s->row->watches, &id, sizeof(id), w);
    return w;
}

static void push_free(struct shard *s, struct shard_fetch *f)
{
    if (f && f->pins)
        fetch_release(s, f->pins);
    free(f);
}

static void watch_unlink(struct watch *w)
{
    for (uint32_t i = 0; i < w->n; i++)
        list_remove(&w->nodes[i].node);
}

static void watch_release_pins(struct shard *s, struct watch *w)
{
    if (w->f->pins)
        fetch_release(s, w->f->pins);
    w->f->pins = NULL;
}

static void watch_idle(struct shard *s, struct watch *w)
{
    if (w->state == WATCH_IDLE)
        return;
    w->state = WATCH_IDLE;
    list_remove(&w->fired_node);
    s->row->watches_n--;
    reactor_count(s->r, METRIC_USED_WAITING_FETCHES, UINT64_MAX); // -1
}

static void watch_destroy(struct shard *s, struct watch *w)
{
    push_free(s, w->f);
    if (w->track) // free(NULL) takes jemalloc's slow path
        free(w->track);
    free(w);
}

static void watch_free(struct shard *s, struct watch *w)
{
    bool reading = w->state == WATCH_READING;
    if (w->track)
        watch_track_count_fetches(w);
    watch_unlink(w);
    watch_idle(s, w);
    HASH_DEL(s->row->watches, w);
    if (reading)
        w->state = WATCH_DROPPED; // freed when its read ends
    else
        watch_destroy(s, w);
}

static void count_change(const struct watch *w)
{
    if (!SL_CANARY(FETCH_CHANGE_UNCOUNTED))
        __atomic_store_n(w->changes, *w->changes + 1, __ATOMIC_RELEASE);
}

// With a request it stays linked, to learn what else is to be read.
static void watch_fire(struct shard *s, struct watch *w)
{
    if (w->state != WATCH_WAITS)
        return;
    count_change(w);
    w->state = WATCH_FIRED;
    if (!w->f)
        watch_unlink(w);
    list_push_back(&s->row->fired[w->id.from].fired, &w->fired_node);
}

// Over the limit the key fires at once: the client polls, which is slower and never wrong.
static void watch_fire_bare(struct shard *s, struct watch *w)
{
    if (w->track) {
        w->f->push = false;
    } else {
        push_free(s, w->f);
        w->f = NULL;
    }
    watch_fire(s, w);
}

void watch_drop(struct shard *s, uint32_t from, uint64_t key)
{
    struct watch *w = watch_find(s, from, key);
    if (w)
        watch_free(s, w);
}

// What arrived while other parts were read from disk was not counted by anyone.
static bool watch_missed(const struct watch *w, const struct part *p, const struct shard_fetch_part *fp)
{
    struct log_ends e;
    if (!p || tier_arrivals(p->log) != fp->arrivals)
        return true;
    log_get_ends(p->log, &e);
    if (w->follower && e.appended_end > fp->log_end)
        return true;
    if (w->follower)
        return e.leader_epoch != fp->leader_epoch;
    return e.high_watermark > fp->high_watermark || e.last_stable > fp->last_stable ||
           e.leader_epoch != fp->leader_epoch;
}

// A part that has stayed linked, and has no news, is not looked up. Returns whether any has changed since the result in `f`.
static bool watch_link(struct shard *s, struct watch *w, const struct shard_fetch *f)
{
    bool missed = false;
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        struct watch_node *n = &w->nodes[i];
        if (list_linked(&n->node) && !n->news && !w->all)
            continue;
        struct part *p = n->part = watch_part(s, n, &f->parts[i]);
        if (watch_missed(w, p, &f->parts[i])) {
            missed = true;
            watch_track_mark(n);
        }
        n->offset = f->parts[i].fetch_offset;
        n->room = (int64_t)f->parts[i].max_bytes - f->parts[i].bytes;
        n->news = false;
        list_remove(&n->node);
        if (p)
            list_push_back(&p->watches, &n->node);
    }
    return missed || (w->track && w->track->signalled);
}

bool watch_may_resume(const struct shard_fetch *f)
{
    if (!f->push || f->who.follower || f->watch_bytes != 1)
        return false;
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        const struct shard_fetch_part *p = &f->parts[i];
        if (shard_fetch_urgent(p) ||
            p->next_offset < (f->read_committed ? p->last_stable : p->high_watermark))
            return false;
    }
    return true;
}

// Before the watch is armed, which may fire it.
static void offer_resume(const struct watch *w, struct shard_fetch *f)
{
    f->changes = w->changes;
    f->changes_seen = *w->changes;
}

// Waits for what follows the result in `f`. If its reader is being delayed, only for so much as ends the delay.
static void watch_arm(struct shard *s, struct watch *w, const struct shard_fetch *f)
{
    if (w->state == WATCH_IDLE) {
        s->row->watches_n++;
        reactor_count(s->r, METRIC_USED_WAITING_FETCHES, 1);
    }
    w->state = WATCH_WAITS;
    w->need = f->not_before ? FETCH_SMALL_BYTES : (int64_t)f->watch_bytes - (int64_t)f->total;
    w->delays = f->not_before != 0;
    w->bare |= w->delays;
    bool missed = watch_link(s, w, f);
    w->all = missed || f->total > 0 || w->track;
    if (s->row->watches_n > s->cfg.max_watches)
        watch_fire_bare(s, w);
    else if (missed)
        watch_fire(s, w);
}

static struct shard_fetch *request_copy(struct shard *s, const struct shard_fetch *f)
{
    size_t parts = (size_t)f->n * sizeof(f->parts[0]);
    struct shard_fetch *q = malloc(sizeof(*q) + parts);
    if (!q)
        sl_panic("shard %u: out of memory for a watch", s->cfg.shard);
    *q = *f;
    q->parts = (struct shard_fetch_part *)(q + 1);
    memcpy(q->parts, f->parts, parts);
    q->pins = NULL;
    q->owner = NULL;
    return q;
}

static struct watch *watch_create(struct shard *s, const struct shard_fetch *f)
{
    struct watch *w = calloc(1, sizeof(*w) + (size_t)f->n * sizeof(w->nodes[0]));
    if (!w)
        sl_panic("shard %u: out of memory for a watch", s->cfg.shard);
    w->id = (struct watch_key){.key = f->track_key ? f->track_key : f->watch_key, .from = f->from.reactor};
    w->changes =
        &s->row->changes[sl_hash_u64(w->id.key * REACTOR_MAX + w->id.from) % SL_ARRAY_LEN(s->row->changes)];
    w->n = f->n;
    w->follower = f->who.follower;
    w->read_committed = f->read_committed && !w->follower;
    list_init(&w->fired_node);
    for (uint32_t i = 0; i < w->n; i++) {
        list_init(&w->nodes[i].node);
        w->nodes[i].w = w;
    }
    HASH_ADD(hh, s->row->watches, id, sizeof(w->id), w);
    if (reactor_metrics(s->r))
        metric_set(reactor_metrics(s->r), METRIC_MAX_WAITING_FETCHES, s->cfg.max_watches);
    return w;
}

void watch_report_change(struct part *p, uint32_t reactor, int32_t session)
{
    struct shard_changes *c = &p->s->row->fired[reactor].changed;
    if (SL_CANARY(CHANGE_NOT_REPORTED))
        return;
    if (!VEC_ROOM(c->at, c->n, c->cap))
        sl_panic("shard %u: out of memory for changed partitions", p->s->cfg.shard);
    c->at[c->n++] = (struct shard_change){p->key.topic_id, p->key.partition, session};
}

// Whether a read might leave records out now: it ends at the partition's limit, and with its segment.
static bool may_have_backlog(const struct part *p, const struct watch_node *n)
{
    struct log_ends e;
    if (n->room < 0)
        return true;
    log_get_ends(p->log, &e);
    int64_t end = n->w->follower ? e.appended_end : n->w->read_committed ? e.last_stable : e.high_watermark;
    const struct segment *last = log_segment_at(p->log, end - 1);
    return last && last->base_offset > n->offset;
}

static void tell(struct part *p, int64_t for_consumers, int64_t stable, int64_t for_followers)
{
    if (p->replica)
        leader_unpark(p);
    list_foreach_safe(node, &p->watches)
    {
        struct watch_node *n = list_entry(node, struct watch_node, node);
        struct watch *w = n->w;
        n->news |= w->follower || for_consumers;
        if (for_consumers)
            watch_track_mark(n);
        if (w->state == WATCH_IDLE) {
            if (for_consumers) // noted, so a paused consumer costs no further append anything
                list_remove(node);
            continue;
        }
        if (for_consumers)
            count_change(w);
        int64_t bytes = w->follower ? for_followers : w->read_committed ? stable : for_consumers;
        w->need -= bytes;
        n->room -= bytes;
        if (w->need > 0 && bytes && may_have_backlog(p, n))
            w->need = 0;
        if (w->need <= 0)
            watch_fire(p->s, w);
    }
}

void watch_arrived(struct part *p, int64_t bytes, int64_t stable_bytes)
{
    tell(p, bytes, stable_bytes, 0);
}

void watch_appended(struct part *p, int64_t bytes)
{
    tell(p, 0, 0, bytes);
}

bool watch_has_reader(const struct part *p)
{
    for (struct list_node *node = p->watches.next; node != &p->watches; node = node->next)
        if (list_entry(node, struct watch_node, node)->w->state != WATCH_IDLE)
            return true;
    return false;
}

// The part may go: nothing stays linked to it.
void watch_fire_part(struct part *p)
{
    struct list_node *node;
    if (p->replica)
        leader_unpark(p);
    while ((node = list_pop_front(&p->watches))) {
        struct watch_node *n = list_entry(node, struct watch_node, node);
        n->news = true;
        watch_track_mark(n);
        watch_fire(p->s, n->w);
    }
}

void watch_on_stable_moved(struct log_home *home)
{
    struct part *p = log_user(log_of_home(home));
    if (p)
        watch_fire_part(p);
}

void watch_read_done(struct shard *s, struct watch *w)
{
    struct shard_fetch *f = w->f;
    if (w->state == WATCH_DROPPED) {
        watch_destroy(s, w);
        return;
    }
    SL_ASSERT(w->state == WATCH_READING);
    if (!f->watched) {
        w->state = WATCH_READ;
        list_push_back(&s->row->fired[w->id.from].fired, &w->fired_node);
        return;
    }
    watch_release_pins(s, w);
    if (w->track) // the sender has not seen these results
        bitmap_add(w->track->changed, f->visited, f->n);
    watch_arm(s, w, f);
}

void watch_ack(struct shard *s, uint32_t from, struct shard_fired *f)
{
    struct fired_box *b = &s->row->fired[from];
    uint32_t i = f == &b->out[1];
    SL_ASSERT(f == &b->out[i] && b->in_flight[i]);
    for (uint32_t k = 0; k < f->n; k++)
        push_free(s, f->keys[k].push);
    f->n = f->changed.n = 0;
    b->in_flight[i] = false;
}

void watch_settle(struct shard *s, struct asker from, const struct spsc_msg *m)
{
    if (m->u[0])
        fetch_release(s, (struct shard_pins *)(uintptr_t)m->u[0]);
    if (m->u[1])
        watch_drop(s, from.reactor, m->u[1]);
    struct watch *w = m->u[3] ? watch_find(s, from.reactor, m->u[3]) : NULL;
    if (w)
        w->bare = false;
}

void watch_begin_request(struct shard *s, struct shard_fetch *f)
{
    struct watch *w = watch_find(s, f->from.reactor, f->track_key);
    bool continued = f->pass >= SHARD_READ_DISK; // it cannot visit further parts
    SL_ASSERT(f->visited && !f->who.follower);
    if (w &&
        (!w->track || w->state == WATCH_READING || (continued && bitmap_count(w->track->pushed, w->n)))) {
        watch_free(s, w);
        w = NULL;
    }
    if (!w) {
        w = watch_create(s, f);
        w->f = request_copy(s, f);
        w->all = true; // of those that it visits
        watch_track_start(w);
    }
    watch_idle(s, w);
    watch_release_pins(s, w);
    w->bare = false;
    if (!continued)
        watch_track_begin_request(s, w, f);
}

void watch_replace(struct shard *s, struct shard_fetch *f)
{
    f->changes = NULL;
    struct watch *w;
    if (f->track_key) {
        w = watch_find(s, f->from.reactor, f->track_key);
        SL_ASSERT(w && w->track);
        watch_track_end_request(w, f);
    } else {
        watch_drop(s, f->from.reactor, f->watch_key);
        if (!f->watched && !f->not_before)
            return;
        w = watch_create(s, f);
        w->f = f->watched && f->push ? request_copy(s, f) : NULL;
    }
    if (f->watched && watch_may_resume(f))
        offer_resume(w, f);
    if (f->watched || f->not_before)
        watch_arm(s, w, f);
    else
        (void)watch_link(s, w, f);
}

static void wait_behind_push(struct shard *s, struct watch *w, struct shard_fetch *pushed)
{
    offer_resume(w, pushed);
    struct shard_fetch *f = w->f = w->track ? w->f : request_copy(s, pushed);
    shard_fetch_advance(f);
    shard_fetch_forget_records(f);
    w->bare = true;
    watch_arm(s, w, f);
}

static void fired_add(struct shard *s, struct shard_fired *f, struct watch *w)
{
    if (!VEC_ROOM(f->keys, f->n, f->cap))
        sl_panic("shard %u: out of memory for fired watches", s->cfg.shard);
    struct shard_fired_key *k = &f->keys[f->n++];
    *k = (struct shard_fired_key){.key = w->id.key};
    if (w->state == WATCH_READ && w->track) {
        watch_track_end_push(w, k);
    } else if (w->state == WATCH_READ) {
        k->push = w->f;
        w->f = NULL;
    }
    k->ends_delay = k->push ? !k->push->not_before : w->delays;
    if (k->push && k->push->not_before)
        watch_arm(s, w, w->track ? w->f : k->push);
    else if (k->push && watch_may_resume(k->push))
        wait_behind_push(s, w, k->push);
    else if (w->track)
        watch_idle(s, w);
    else
        watch_free(s, w);
}

// Those that are read at once come back to the end of the list; the others when the disk has responded.
static bool fired_gather(struct shard *s, struct fired_box *b, struct shard_fired *f)
{
    struct list_node *n;
    for (uint32_t done = 1; (n = list_pop_front(&b->fired)); done++) {
        struct watch *w = list_entry(n, struct watch, fired_node);
        if (w->f && w->f->push && !w->bare && w->state == WATCH_FIRED) {
            w->state = WATCH_READING;
            if (w->track)
                watch_track_begin_push(s, w);
            fetch_watched(s, w);
        } else {
            fired_add(s, f, w);
        }
        if (done % WATCHES_A_LOOK == 0 && reactor_turn_spent(s->r))
            break;
    }
    return !list_empty(&b->fired);
}

static bool fired_send(struct shard *s, uint32_t to)
{
    struct fired_box *b = &s->row->fired[to];
    uint32_t i = b->in_flight[0];
    if ((list_empty(&b->fired) && !b->changed.n) || b->in_flight[i])
        return false;
    struct shard_fired *f = &b->out[i];
    bool left = fired_gather(s, b, f);
    struct shard_changes empty = f->changed;
    f->changed = b->changed;
    b->changed = empty;
    if (!f->n && !f->changed.n)
        return left;
    f->urgent = b->in_flight[!i];
    b->in_flight[i] = true;
    reactor_send(s->r, to, SHARD_FIRED)->u[0] = (uint64_t)(uintptr_t)f;
    return true;
}

bool watch_flush(struct shard *s)
{
    bool any = false;
    uint32_t n = reactor_group_size(reactor_get_group(s->r));
    for (uint32_t i = 0; i < n; i++)
        any |= fired_send(s, i);
    return any;
}

void watch_destroy_all(struct shard *s)
{
    struct watch *w, *tmp;
    HASH_ITER(hh, s->row->watches, w, tmp)
    {
        watch_free(s, w);
    }
    for (uint32_t i = 0; i < 2 * REACTOR_MAX; i++) {
        struct shard_fired *f = &s->row->fired[i / 2].out[i % 2];
        for (uint32_t k = 0; k < f->n; k++)
            push_free(s, f->keys[k].push);
        free(f->keys);
        free(f->changed.at);
    }
    for (uint32_t i = 0; i < REACTOR_MAX; i++)
        free(s->row->fired[i].changed.at);
}
