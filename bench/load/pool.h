// A pool holds compressed batches that a producer sends again and again, each time under a new header.
//
// A *series* is the records of one full batch, which the seed alone decides. A batch is the first n records of a series, so linger.ms
// can end it anywhere. Each such length is compressed when it is first sent, and then kept.
// With keys, each partition number has series of its own. The series take turns until POOL_RECORDS_BYTES of records, or POOL_BATCHES
// batches, have been sent to all partitions together. Each partition's share has at least two series.
//
// One for each thread. Its memory is bounded: beyond POOL_MEMORY, batches are made and compressed as without a pool.
#ifndef SLUICE_BENCH_LOAD_POOL_H
#define SLUICE_BENCH_LOAD_POOL_H

#include "bench/load/plan.h"
#include "bench/load/prep.h"

enum { POOL_RECORDS_BYTES = 4 << 20, POOL_BATCHES = 8192, POOL_MEMORY = 128 << 20 };

struct pool;
struct pool_series;

// The compressed records of a batch, and their CRC-32C. They live as long as the pool.
struct pool_body {
    uint32_t len, crc;
    uint8_t bytes[];
};

// What the plan's keys do not say about a run.
struct pool_facts {
    bool commands;    // --at
    bool compacted;   // a topic keeps one record of each key
    bool append_time; // a topic replaces timestamps
    bool shared;      // the topics existed before the run, so others may write to them
    bool uneven;      // topics differ in their numbers of partitions
};

// Why a run cannot have a pool, as a static clause, or NULL if it has one.
const char *pool_obstacle(const struct plan *plan, const struct prep_spec *spec, struct pool_facts facts);

struct pool_config {
    const struct prep_spec *spec; // copied; its payloads must outlive the pool
    unsigned codec;
    uint32_t partitions; // of each topic
    uint32_t number;     // among the threads of all generators; each gets other records
    bool
        full_rate; // all batches are full: each series continues the one before it, and the first ones are compressed at once
    size_t memory; // bytes for records, and as many for bodies
};
struct pool *pool_new(const struct pool_config *config);
void pool_free(struct pool *p); // NULL is allowed

// The series for a partition's next batch. `partition` is below prep_partitions_used. NULL: there is no memory for it.
struct pool_series *pool_take(struct pool *p, uint32_t partition);
// Undoes the last pool_take, whose batch is not sent.
void pool_give_back(struct pool_series *s);

// As prep_fill.
bool pool_fill(struct pool *p, struct pool_series *s, uint64_t n);
// The records that it has so far. The prep stays in its place, but its arrays move when the series grows.
const struct prep *pool_records(const struct pool_series *s);

// The body of the first n records, which the series has. NULL: it is new, and there is no memory for it.
// Adds to *compressed the bytes that this call has compressed.
const struct pool_body *pool_body(struct pool *p, struct pool_series *s, uint32_t n, uint64_t *compressed);

#endif
