// A Bloom filter of the producers whose batches a shard has refused, in fixed memory however many they are. producer_limit.c uses it to
// keep a later batch from overtaking a refused one. It has two generations, so a key stays for one to two periods, and is never missed
// before that. A false positive ends with its generation, since each hashes differently.
//
// A flood of producers can saturate the bits. But producer ids are handed out in rising blocks, so each generation also keeps the range
// of its ids, and a producer from before the flood lies outside it.
//
// Times are monotonic ns. A filter belongs to one thread.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_REFUSED_IDS_H
#define SLUICE_ENGINE_SHARD_PRODUCE_REFUSED_IDS_H

#include <stdbool.h>
#include <stdint.h>

// Java's default delivery.timeout.ms, which is how long a batch can be on its way behind a refused one.
#define REFUSED_IDS_PERIOD_NS (UINT64_C(120) * 1000 * 1000 * 1000)

// A NULL pointer is an empty filter. Any other takes 256 KiB, for 1 % of false positives at 100,000 keys in a period. The owner frees it.
struct refused_ids;

// A key is a producer id and any `detail`. Panics on lack of memory.
void refused_ids_add(struct refused_ids **f, int64_t producer_id, uint64_t detail, uint64_t now);
bool refused_ids_has(const struct refused_ids *f, int64_t producer_id, uint64_t detail, uint64_t now);
// Frees the filter and sets *f to NULL if all its keys have expired.
void refused_ids_trim(struct refused_ids **f, uint64_t now);

#endif
