// Keeps a segment's *retained* extents: buffers with recent records that are on disk already, and stay in memory only to serve fetches.
// They come from the front of the segment's *tail*, the buffers that appends have filled. retained.h has the contract.
//
// Each segment has an array of them, sorted by position and without gaps, which reads search by bisection. The shard has a list of all of
// them by age, and evicts from its front. If the array cannot grow, the segment drops all its retained extents, and those records are read
// from disk again.
#include "engine/log/segment/retained.h"

#include "engine/base/vec.h"

#include <string.h>

// Drops the segment's oldest retained extent, and returns its bytes of memory.
static uint32_t drop_first(struct segment *s)
{
    struct retained *r = &s->retained;
    SL_ASSERT(r->first < r->n);
    struct extent *e = r->v[r->first++];
    uint32_t bytes = e->cap;
    s->log->env->retained_bytes -= bytes;
    list_remove(&e->lru);
    e->seg = NULL;
    extent_unref(e);
    if (r->first == r->n) {
        free(r->v);
        *r = (struct retained){0};
    }
    return bytes;
}

void retained_forget(struct segment *s)
{
    while (s->retained.n)
        (void)drop_first(s);
}

uint32_t retained_evict(struct log_env *env)
{
    struct list_node *n = list_first(&env->retained);
    return n ? drop_first(list_entry(n, struct extent, lru)->seg) : 0;
}

// NOLINTBEGIN(bugprone-sizeof-expression): the elements are pointers
// Makes room for one more extent, by reusing the dropped front of the array if that is more than half of it. Returns false without memory.
static bool make_room(struct retained *r)
{
    if (r->n == r->cap && r->first > r->n / 2) {
        r->n -= r->first;
        memmove(r->v, r->v + r->first, r->n * sizeof(*r->v));
        r->first = 0;
    }
    return VEC_ROOM(r->v, r->n, r->cap);
}
// NOLINTEND(bugprone-sizeof-expression)

void retained_add(struct segment *s, struct extent *e)
{
    struct retained *r = &s->retained;
    struct log_env *env = s->log->env;
    SL_ASSERT(!r->n || e->pos - r->v[r->n - 1]->pos <= r->v[r->n - 1]->len);
    if (!make_room(r)) {
        retained_forget(s); // without `e` there would be a gap before the tail
        e->seg = NULL;
        extent_unref(e);
        return;
    }
    r->v[r->n++] = e;
    list_push_back(&env->retained, &e->lru);
    env->retained_bytes += e->cap;
}

uint32_t retained_start(const struct segment *s)
{
    const struct retained *r = &s->retained;
    return r->n ? r->v[r->first]->pos : s->mem_start;
}

// Returns the extent that has `pos`. *end is lowered to where the next extent, or the tail, takes over.
static struct extent *find(const struct segment *s, uint32_t pos, uint32_t *end)
{
    const struct retained *r = &s->retained;
    uint32_t low = r->first, high = r->n;
    SL_ASSERT(low < high);
    while (high - low > 1) {
        uint32_t middle = low + (high - low) / 2;
        *(r->v[middle]->pos <= pos ? &low : &high) = middle;
    }
    struct extent *e = r->v[low];
    *end = SL_MIN(*end, high < r->n ? r->v[high]->pos : s->mem_start);
    SL_ASSERT(e->pos <= pos && pos < *end && *end <= e->pos + e->len);
    return e;
}

bool retained_peek(struct segment *s, uint32_t pos, void *dst, uint32_t n)
{
    uint8_t *to = dst;
    if (pos < retained_start(s))
        return false;
    for (uint32_t end; n && pos < s->mem_start; n -= end - pos, pos = end) {
        end = pos + n;
        const struct extent *e = find(s, pos, &end);
        to = mempcpy(to, e->mem + (pos - e->pos), end - pos);
    }
    return !n || segment_peek(s, pos, to, n);
}

uint32_t retained_pieces(struct segment *s, uint32_t pos, uint32_t n, struct log_piece *out)
{
    uint32_t k = 0;
    for (uint32_t end; n && pos < s->mem_start; n -= end - pos, pos = end, k++) {
        end = pos + n;
        struct extent *e = find(s, pos, &end);
        if (!out)
            continue;
        out[k] = (struct log_piece){.ext = extent_ref(e), .p = e->mem + (pos - e->pos), .len = end - pos};
    }
    if (!n)
        return k;
    return k + (out ? segment_pieces(s, pos, n, out + k, UINT32_MAX) : segment_count_pieces(s, pos, n));
}
