// See overview_carry_counters in overview.h.
#include "net/monitoring/overview.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct overview_counted {
    struct sl_uuid id;           // first, for by_id
    struct shard_use sum, shown; // at the last look
};

static int by_id(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct sl_uuid));
}

// What the other partitions did in the interval in which one left is not counted.
static struct shard_use carried(const struct overview_counted *had, const struct shard_use *sum)
{
    struct shard_use u = had->shown;
#define GROW_(field) u.field += sum->field > had->sum.field ? sum->field - had->sum.field : 0
    GROW_(appends);
    GROW_(appends_failed);
    GROW_(bytes_rejected);
    GROW_(bytes_in);
    GROW_(records_in);
    GROW_(fetches);
    GROW_(fetches_failed);
    GROW_(bytes_out);
#undef GROW_
    return u;
}

int overview_carry_counters(struct overview_counters *c, struct overview *o)
{
    struct overview_counted *v = calloc(o->topics_n + 1, sizeof(*v));
    if (!v)
        return -ENOMEM;
    for (uint32_t i = 0; i < o->topics_n; i++) {
        struct overview_topic *t = &o->topics[i];
        const struct overview_counted *had = c->n ? bsearch(&t->id, c->v, c->n, sizeof(*v), by_id) : NULL;
        v[i] = (struct overview_counted){t->id, t->use, had ? carried(had, &t->use) : t->use};
        t->use = v[i].shown;
    }
    qsort(v, o->topics_n, sizeof(*v), by_id);
    free(c->v);
    *c = (struct overview_counters){v, o->topics_n};
    return 0;
}
