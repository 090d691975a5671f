// See record_set.h. A hash's lowest bit is cleared when it is taken. Of equal ones the first is taken first, so the array stays sorted.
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

static struct record_hash hash_of(int32_t partition, int64_t timestamp, const struct record *r)
{
    XXH128_hash_t h = {(uint64_t)partition, (uint64_t)timestamp};
    struct record_header header;
    h = chain(chain(h, r->key), r->value);
    for (const uint8_t *at = r->headers; record_header_next(r, &at, &header);)
        h = chain(chain(h, header.key), header.value);
    return (struct record_hash){h.high64, h.low64 | 1};
}

static int compare(const void *a, const void *b)
{
    const struct record_hash *x = a, *y = b;
    if (x->high != y->high)
        return x->high < y->high ? -1 : 1;
    return (x->low > y->low) - (x->low < y->low);
}

bool record_set_add(struct record_set *s, int32_t partition, int64_t timestamp, const struct record *r)
{
    if (s->n == INT32_MAX || !VEC_ROOM(s->v, s->n, s->cap))
        return false;
    s->v[s->n++] = hash_of(partition, timestamp, r);
    s->sorted = false;
    return true;
}

bool record_set_take(struct record_set *s, int32_t partition, int64_t timestamp, const struct record *r)
{
    if (!s->n)
        return false;
    if (!s->sorted)
        qsort(s->v, s->n, sizeof(*s->v), compare);
    s->sorted = true;
    const struct record_hash h = hash_of(partition, timestamp, r);
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, s->n, compare(&s->v[i], &h) < 0);
    if (at == s->n || compare(&s->v[at], &h) != 0)
        return false;
    s->v[at].low--;
    return true;
}

void record_set_refill(struct record_set *s)
{
    for (uint32_t i = 0; i < s->n; i++)
        s->v[i].low |= 1;
}

void record_set_free(struct record_set *s)
{
    free(s->v);
    *s = (struct record_set){0};
}
