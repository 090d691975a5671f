// A Bloom filter that remembers for a few minutes which producers' batches a shard has refused (refused_ids.h).
//
// Time is divided into periods of two minutes. A key is added to the *generation*, the bit array, of the present period, and looked up
// in both that one and the previous. A generation is cleared when it is reused, two or more periods later. The filter is allocated with
// its first key, and freed when both generations have expired.
#include "engine/shard/produce/refused_ids.h"

#include "engine/base/hash.h"
#include "engine/base/must.h"

#include <string.h>

enum { BITS = 1 << 20, PROBES = 4 }; // bits of a generation, and bits that each key sets

struct generation {
    uint64_t ends;           // the number of the first period in which it no longer counts
    int64_t lowest, highest; // the range of its producer ids
    uint8_t bits[BITS / 8];
};

struct refused_ids {
    struct generation of[2]; // even and odd periods
};

// Whether the generation has not expired yet.
static bool counts(const struct generation *g, uint64_t now)
{
    return now / REFUSED_IDS_PERIOD_NS < g->ends;
}

static uint64_t bit_of(const struct generation *g, int64_t producer_id, uint64_t detail, uint64_t probe)
{
    return sl_hash_pair(sl_hash_pair((uint64_t)producer_id, detail), g->ends * PROBES + probe) % BITS;
}

void refused_ids_add(struct refused_ids **f, int64_t producer_id, uint64_t detail, uint64_t now)
{
    uint64_t period = now / REFUSED_IDS_PERIOD_NS;
    if (!*f)
        *f = must_calloc(1, sizeof(**f));
    struct generation *g = &(*f)->of[period % 2];
    if (!counts(g, now)) {
        memset(g->bits, 0, sizeof(g->bits));
        g->ends = period + 2;
        g->lowest = g->highest = producer_id;
    }
    g->lowest = SL_MIN(g->lowest, producer_id);
    g->highest = SL_MAX(g->highest, producer_id);
    for (uint64_t probe = 0; probe < PROBES; probe++) {
        uint64_t bit = bit_of(g, producer_id, detail, probe);
        g->bits[bit / 8] |= (uint8_t)(1U << bit % 8);
    }
}

static bool has(const struct generation *g, int64_t producer_id, uint64_t detail, uint64_t now)
{
    bool found = counts(g, now) && producer_id >= g->lowest && producer_id <= g->highest;
    for (uint64_t probe = 0; found && probe < PROBES; probe++) {
        uint64_t bit = bit_of(g, producer_id, detail, probe);
        found = g->bits[bit / 8] >> bit % 8 & 1;
    }
    return found;
}

bool refused_ids_has(const struct refused_ids *f, int64_t producer_id, uint64_t detail, uint64_t now)
{
    return f && (has(&f->of[0], producer_id, detail, now) || has(&f->of[1], producer_id, detail, now));
}

void refused_ids_trim(struct refused_ids **f, uint64_t now)
{
    if (!*f || counts(&(*f)->of[0], now) || counts(&(*f)->of[1], now))
        return;
    free(*f);
    *f = NULL;
}
