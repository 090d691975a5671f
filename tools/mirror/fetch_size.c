// This file adapts the size of fetches to the link. See fetch_size_private.h.
#include "tools/mirror/fetch_size_private.h"

#include "engine/base/err.h"

enum {
    LEAST_BYTES = 16 << 10,
    NEARBY_NS = 4000000,  // so much of a round trip may be the broker's own time
    ROUND_TRIPS = 16,     // that a fetch should last
    SLOW_NS = 2000000000, // it should not last longer than this and half of those round trips
};

void mirror_fetch_size_learn(struct fetch_size *s, uint64_t asked, uint64_t got, uint64_t ns)
{
    s->round_trip_ns = SL_MIN(s->round_trip_ns, ns);
    if (!got)
        return;
    double rate = (double)got / (double)(ns + 1);
    double wanted_ns = ROUND_TRIPS * SL_MAX((double)s->round_trip_ns - NEARBY_NS, 0.0);
    double longest_ns = SLOW_NS + wanted_ns / 2;
    double wanted = SL_MAX(rate * wanted_ns, (double)MIRROR_FETCH_NEARBY);
    uint64_t bytes = (uint64_t)SL_MIN(wanted, rate * longest_ns);
    // A short response that came in time says only that the source had no more.
    if (bytes > s->bytes || got > asked / 2 || (double)ns > longest_ns)
        s->bytes = SL_MAX(bytes, (uint64_t)LEAST_BYTES);
}
