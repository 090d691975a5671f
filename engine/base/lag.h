// The command line, the console and the metrics share this definition of consumer lag. Pure.
//
// A group's lag is the sum over the partitions that it has committed an offset for or that are assigned to one of its members.
#ifndef SLUICE_ENGINE_BASE_LAG_H
#define SLUICE_ENGINE_BASE_LAG_H

#include "engine/base/err.h"

// The offsets that a group has yet to read in a partition that holds [begin, end). Deleted records do not count. Without a committed
// offset (below 0) all others do, because 0 would say that the group keeps up. `begin` below 0 is taken as 0; `end` below 0 gives -1.
static inline int64_t consumer_lag(int64_t committed, int64_t begin, int64_t end)
{
    int64_t from = committed > begin ? committed : begin;
    return end < 0 ? -1 : from < 0 ? end : from < end ? end - from : 0;
}

// The partition has lost records that the group had read. Its lag is 0, and it would skip new records up to its offset.
static inline bool consumer_is_beyond_end(int64_t committed, int64_t end)
{
    return end >= 0 && committed > end;
}

// A sum of lags. It is unknown (-1) if a part of it is.
static inline int64_t consumer_lag_add(int64_t sum, int64_t lag)
{
    return sum < 0 || lag < 0 ? -1 : sum + lag;
}

#endif
