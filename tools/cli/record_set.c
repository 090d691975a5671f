// See record_set.h. Equal records are sorted by their place, and taken in that order.
#include "tools/cli/record_set.h"

#include <stdlib.h>
#include <xxhash.h>

#include "engine/base/sort.h"
#include "engine/base/vec.h"

static XXH128_hash_t chain(XXH128_hash_t before, struct record_bytes b)
{
    XXH128_hash_t own = XXH3_128bits(b.p, (size_t)SL_MAX(b.len, 0));
    const uint64_t words[] = {before.low64, before.high64, own.low64, own.high64, (uint64_t)b.len};
    return XXH3_128bits(words, sizeof(words));
}

struct record_hash record_hash_of(int32_t partition, int64_t timestamp, const struct record *r)
{
    XXH128_hash_t h = {(uint64_t)partition, (uint64_t)timestamp};
    struct record_header header;
    h = chain(chain(h, r->key), r->value);
    for (const uint8_t *at = r->headers; record_header_next(r, &at, &header);)
        h = chain(chain(h, header.key), header.value);
    return (struct record_hash){h.high64, h.low64};
}

static int compare(const void *a, const void *b)
{
    const struct record_hash *x = a, *y = b;
    if (x->high != y->high)
        return x->high < y->high ? -1 : 1;
    if (x->low != y->low)
        return x->low < y->low ? -1 : 1;
    return x->taken ? -1 : (x->place > y->place) - (x->place < y->place);
}

bool record_set_add(struct record_set *s, int32_t partition, int64_t timestamp, const struct record *r)
{
    if (s->n == INT32_MAX || !VEC_ROOM(s->v, s->n, s->cap))
        return false;
    s->v[s->n] = record_hash_of(partition, timestamp, r);
    s->v[s->n].place = s->n + 1;
    s->n++;
    s->sorted = false;
    return true;
}

uint32_t record_set_take(struct record_set *s, uint32_t after, int32_t partition, int64_t timestamp,
                         const struct record *r)
{
    if (!s->n)
        return 0;
    if (!s->sorted)
        qsort(s->v, s->n, sizeof(*s->v), compare);
    s->sorted = true;
    struct record_hash h = record_hash_of(partition, timestamp, r);
    h.place = after + 1;
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, s->n, compare(&s->v[i], &h) < 0);
    if (at == s->n || s->v[at].high != h.high || s->v[at].low != h.low)
        return 0;
    s->v[at].taken = true;
    return s->v[at].place;
}

void record_set_refill(struct record_set *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        s->v[i].taken = false;
}

void record_set_free(struct record_set *s)
{
    free(s->v);
    *s = (struct record_set){0};
}
