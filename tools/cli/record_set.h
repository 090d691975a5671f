// A multiset of records, each kept as a 128-bit hash of its partition, timestamp, key, value and headers. Zeroed is empty. One thread.
#ifndef SLUICE_TOOLS_CLI_RECORD_SET_H
#define SLUICE_TOOLS_CLI_RECORD_SET_H

#include "engine/batch/record.h"

struct record_set {
    struct record_hash {
        uint64_t high, low;
        uint32_t place; // in the order of adding, from 1
        bool taken;
    } * v;
    uint32_t n, cap;
    bool sorted;
};

// Without a place.
struct record_hash record_hash_of(int32_t partition, int64_t timestamp, const struct record *r);

// False: there is no memory for it.
bool record_set_add(struct record_set *s, int32_t partition, int64_t timestamp, const struct record *r);
// Takes the first such record out whose place is above `after`, and returns that place. 0: none is left.
uint32_t record_set_take(struct record_set *s, uint32_t after, int32_t partition, int64_t timestamp,
                         const struct record *r);
// Puts back all that were taken.
void record_set_refill(struct record_set *s);
void record_set_free(struct record_set *s);

#endif
