// A connection has one fetch under way, so it is idle for one round trip after each response. These functions size the fetches so that
// this is a small part of the time, and so that a response still arrives within seconds on a slow link. Pure.
#ifndef SLUICE_TOOLS_MIRROR_FETCH_SIZE_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_FETCH_SIZE_PRIVATE_H

#include <stdint.h>

enum {
    MIRROR_FETCH_FIRST = 256 << 10, // on a new connection
    MIRROR_FETCH_NEARBY = 4 << 20,  // enough for a broker in the same data centre
    MIRROR_FETCH_MAX = 64 << 20,    // the default of fetch.max.bytes
};

struct fetch_size {
    uint64_t round_trip_ns; // the shortest response time on this connection
    uint64_t bytes;         // size of the next fetch, before the caller's limits
};

// Updates the size after a fetch for `asked` bytes has returned `got` bytes in `ns`.
void mirror_fetch_size_learn(struct fetch_size *s, uint64_t asked, uint64_t got, uint64_t ns);

#endif
