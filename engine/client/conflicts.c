// See conflicts.h.
#include "engine/client/conflicts.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/err.h"
#include "engine/base/hash.h"

uint64_t conflicts_hash_value(const struct record *r)
{
    return r->value.len < 0 ? 0 : sl_hash64(r->value.p, (size_t)r->value.len, 0) | 1;
}

enum conflict_kind conflicts_kind_of(uint64_t origin, uint64_t destination)
{
    SL_ASSERT(origin != destination);
    if (!origin)
        return CONFLICT_ORIGIN_LACKS;
    return destination ? CONFLICT_DIFFERS : CONFLICT_DELETED;
}

void conflicts_add_example(struct conflicts_of_kind *kind, const char *topic, int32_t partition,
                           struct record_bytes key)
{
    SL_ASSERT(key.len >= 0);
    if (kind->examples_n == CONFLICT_EXAMPLES)
        return;
    struct conflict_example *e = &kind->examples[kind->examples_n++];
    (void)snprintf(e->topic, sizeof(e->topic), "%s", topic);
    e->partition = partition;
    e->key_len = key.len;
    if (key.len)
        memcpy(e->key, key.p, SL_MIN((size_t)key.len, sizeof(e->key)));
}

uint64_t conflicts_count(const struct conflicts *all)
{
    uint64_t n = 0;
    for (int kind = 0; kind < CONFLICT_KINDS; kind++)
        n += all->of[kind].count;
    return n;
}
