// Remembers for each connection at which partition its next fetch begins, so that all partitions get their turn when the shard cannot
// serve a whole request. fetch_cursor.h says when that is needed.
//
// A cursor names two partitions of the last request, and how far apart they were. It applies only if the next request has both at the
// same distance; otherwise the client has reordered them, and the fetch begins at the first. The cursors are in one hash table for all
// shards of the reactor (the *row*). Each new cursor evicts the oldest if that is stale or the table is full. Without memory no cursor
// is stored, which costs only fairness.
#include "engine/shard/fetch/fetch_cursor.h"

#include "engine/shard/shard_private.h"

#include <stdlib.h>

// Shards do not hear of closed connections, so a cursor is stale after this time: the default of max.poll.interval.ms.
static const uint64_t UNUSED_NS = 300ull * 1000 * 1000 * 1000;

// The table iterates in the order of insertion, which is that of `set_at`.
struct fetch_cursor {
    uint64_t key, set_at;         // from key_of; ns on the reactor's clock
    struct part_key served, next; // a partition that got records, and the first that got none
    uint32_t distance; // from `served` to `next`, in places of the request, wrapping around its end
    UT_hash_handle hh;
};

// A connection has two cursors, because the pass over memory and the passes over the disk stop at different partitions.
static uint64_t key_of(const struct shard_fetch *f)
{
    return f->who.connection * 2 + (f->pass >= SHARD_READ_DISK);
}

static struct fetch_cursor *find(struct shard *s, const struct shard_fetch *f)
{
    struct fetch_cursor *c = NULL;
    uint64_t key = key_of(f);
    if (f->n > 1)
        HASH_FIND(hh, s->row->cursors, &key, sizeof(key), c);
    return c;
}

static void drop(struct shard *s, struct fetch_cursor *c)
{
    HASH_DEL(s->row->cursors, c);
    free(c);
}

static bool is_part(const struct shard_fetch_part *fp, const struct part_key *key)
{
    return fp->partition == key->partition && sl_uuid_eq(&fp->topic_id, &key->topic_id);
}

uint32_t fetch_cursor_get(struct shard *s, const struct shard_fetch *f)
{
    const struct fetch_cursor *c = SL_CANARY(FETCH_NO_CURSOR) ? NULL : find(s, f);
    for (uint32_t i = 0; c && i < f->n; i++) {
        uint32_t next = (i + c->distance) % f->n;
        if (is_part(&f->parts[i], &c->served) && is_part(&f->parts[next], &c->next))
            return next;
    }
    return 0;
}

void fetch_cursor_drop(struct shard *s, const struct shard_fetch *f)
{
    struct fetch_cursor *c = find(s, f);
    if (c)
        drop(s, c);
}

void fetch_cursor_set(struct shard *s, const struct shard_fetch *f, uint32_t served, uint32_t next)
{
    uint64_t now = reactor_now(s->r);
    SL_ASSERT(served != next);
    fetch_cursor_drop(s, f);
    struct fetch_cursor *c = s->row->cursors;
    if (c && (now - c->set_at > UNUSED_NS || HASH_COUNT(c) >= s->cfg.max_watches))
        drop(s, c);
    c = f->who.connection ? malloc(sizeof(*c)) : NULL;
    if (!c)
        return;
    *c = (struct fetch_cursor){
        .key = key_of(f),
        .set_at = now,
        .served = {.topic_id = f->parts[served].topic_id, .partition = f->parts[served].partition},
        .next = {.topic_id = f->parts[next].topic_id, .partition = f->parts[next].partition},
        .distance = (next + f->n - served) % f->n};
    HASH_ADD(hh, s->row->cursors, key, sizeof(c->key), c);
}

void fetch_cursors_free(struct shard *s)
{
    struct fetch_cursor *c = s->row->cursors;
    HASH_CLEAR(hh, s->row->cursors);
    for (struct fetch_cursor *next; c; c = next) {
        next = c->hh.next;
        free(c);
    }
}
