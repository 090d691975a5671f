// This file adapts the size of the copier's fetches to the network. After each response it takes the measured rate, and chooses the size
// that would take 16 round trips to transfer, but at least MIRROR_FETCH_NEARBY, so that the connection is rarely idle. On a slow link it
// lowers the size until a response takes about 2 s plus 8 round trips. fetch_size_private.h has the interface.
#include "tools/mirror/fetch_size_private.h"

#include "engine/base/err.h"

enum {
    LEAST_BYTES = 16 << 10,
    NEARBY_NS = 4000000,  // this much of a round trip may be the broker's own time
    ROUND_TRIPS = 16,     // how many round trips a fetch should last
    SLOW_NS = 2000000000, // a fetch should not last longer than this plus half of ROUND_TRIPS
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
    // A small response that came in time shows only that the source had no more records, so it does not lower the size.
    if (bytes > s->bytes || got > asked / 2 || (double)ns > longest_ns)
        s->bytes = SL_MAX(bytes, (uint64_t)LEAST_BYTES);
}
