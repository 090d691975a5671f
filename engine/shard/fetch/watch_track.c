// Lets a consumer that keeps fetching many partitions visit only those that have changed. A *watch* is a fetch's registration at its
// partitions (engine/shard/watch.c). A tracking watch stays registered between requests, and has a bitmap of the changed partitions.
//
// Each read takes that bitmap as its list of partitions to visit. The read is either for a request, or for a *push*: records that the
// shard sends unasked when the watch fires. The sender may discard a push, so the next request visits its partitions again, and also
// those that had an error or records. watch_track_private.h has the invariant.
//
// Now and then a request asks for a full pass over all partitions, which logs an error if it finds a change that was missed. A failed
// allocation ends the process.
#include "engine/shard/fetch/watch_track_private.h"

#include <stdlib.h>

void watch_track_start(struct watch *w)
{
    struct watch_track *t = w->track = calloc(1, sizeof(*t) + 3 * bitmap_bytes(w->n));
    if (!t)
        sl_panic("out of memory for a watch");
    t->changed = t->words;
    t->pushed = t->changed + bitmap_words(w->n);
    w->f->visited = t->pushed + bitmap_words(w->n);
    bitmap_fill(t->changed, w->n);
    t->signalled = true;
}

// Moves the changed partitions into f->visited. The watch is linked to them before they are read, so that no change falls between the two.
static void take_changed(struct shard *s, struct watch *w, struct shard_fetch *f)
{
    bitmap_add(f->visited, w->track->changed, w->n);
    bitmap_clear(w->track->changed, w->n);
    w->track->signalled = false;
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        struct watch_node *n = &w->nodes[i];
        n->part = watch_part(s, n, &f->parts[i]);
        if (n->part && !list_linked(&n->node))
            list_push_back(&n->part->watches, &n->node);
    }
}

// Whether partition `i` was rightly skipped: it has nothing to read, and the sender's last result still holds. The log start is not
// compared, since it may move before the watch is signalled.
static bool is_up_to_date(const struct watch *w, uint32_t i, const struct shard_fetch_part *senders)
{
    struct log_ends e;
    if (!list_linked(&w->nodes[i].node) || senders->fetch_offset != w->f->parts[i].fetch_offset)
        return false;
    log_get_ends(w->nodes[i].part->log, &e);
    return e.high_watermark == senders->high_watermark && e.last_stable == senders->last_stable &&
           senders->fetch_offset >= (w->read_committed ? e.last_stable : e.high_watermark);
}

// For a full pass: adds all other partitions to f->visited, and logs any whose change was missed.
static void add_unchanged(const struct watch *w, struct shard_fetch *f)
{
    for (uint32_t i = 0; i < f->n; i++)
        if (!bitmap_has(f->visited, i) && !is_up_to_date(w, i, &f->parts[i]))
            SL_LOG_EVERY(10000, SL_ERROR, "shard",
                         "a fetch missed a change, and its consumer was delayed; please report this "
                         "partition=%d offset=%lld",
                         f->parts[i].partition, (long long)f->parts[i].fetch_offset);
    bitmap_fill(f->visited, f->n);
}

void watch_track_count_fetches(struct watch *w)
{
    for (uint32_t i = 0; w->track->fetches && i < w->n; i++)
        if (list_linked(&w->nodes[i].node))
            w->nodes[i].part->use.fetches += w->track->fetches;
    w->track->fetches = 0;
}

void watch_track_begin_request(struct shard *s, struct watch *w, struct shard_fetch *f)
{
    SL_ASSERT(w->state == WATCH_IDLE && w->n == f->n && w->read_committed == f->read_committed);
    if (!SL_CANARY(FETCH_PUSH_FORGOTTEN))
        bitmap_add(f->visited, w->track->pushed, w->n);
    bitmap_clear(w->track->pushed, w->n);
    take_changed(s, w, f);
    // For the metrics, a fetch that stops waiting counts for all its partitions, visited or not. A fetch that any byte would satisfy
    // comes here at its start or at its end, not at both.
    w->track->fetches += !f->watch_key || (f->watch_bytes == 1 && shard_fetch_next(f, 0) == f->n);
    if (!f->full_pass)
        return;
    add_unchanged(w, f);
    watch_track_count_fetches(w);
}

void watch_track_end_request(struct watch *w, const struct shard_fetch *f)
{
    struct shard_fetch own = *f;
    SL_ASSERT(w->state == WATCH_IDLE);
    own.parts = w->f->parts;
    own.visited = memcpy(w->f->visited, f->visited, bitmap_bytes(f->n));
    own.pins = NULL;
    own.owner = NULL;
    *w->f = own;
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        const struct shard_fetch_part *p = &f->parts[i];
        SL_ASSERT(p->partition == own.parts[i].partition);
        own.parts[i] = *p;
        if (shard_fetch_urgent(p) ||
            p->fetch_offset < (f->read_committed ? p->last_stable : p->high_watermark))
            bitmap_set(w->track->changed, i);
    }
}

void watch_track_begin_push(struct shard *s, struct watch *w)
{
    bitmap_clear(w->f->visited, w->n);
    take_changed(s, w, w->f);
    bitmap_add(w->track->pushed, w->f->visited, w->n);
}

void watch_track_end_push(struct watch *w, struct shard_fired_key *k)
{
    struct shard_fetch *f = w->f;
    size_t count = shard_fetch_visits(f);
    struct shard_fetch *response = malloc(sizeof(*f) + count * (sizeof(f->parts[0]) + sizeof(uint32_t)));
    if (!response)
        sl_panic("out of memory for a fetch");
    *response = *f;
    response->parts = (struct shard_fetch_part *)(response + 1);
    response->visited = NULL;
    response->n = 0;
    uint32_t *places = (uint32_t *)(response->parts + count);
    for (uint32_t i = 0; (i = shard_fetch_next(f, i)) < f->n; i++) {
        places[response->n] = i;
        response->parts[response->n++] = f->parts[i];
    }
    f->pins = NULL;
    k->push = response;
    k->places = places;
}
