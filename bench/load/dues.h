// The due times of records that carry no stamp, from a run's producers to its consumers.
//
// The timestamp of such a batch is the due time of its first record, rounded down to a millisecond. This table has the exact time of
// each record, for about the last million records. A consumer that misses a batch here takes its timestamp, which can only raise the
// latency. Any thread may call the functions; none blocks.
#ifndef SLUICE_BENCH_LOAD_DUES_H
#define SLUICE_BENCH_LOAD_DUES_H

#include "engine/base/err.h"

enum { DUES_WORDS = 1 << 20, DUES_BATCH_MAX = 1 << 16 };

struct dues;

struct dues *dues_new(void);
void dues_free(struct dues *d); // NULL is allowed

// What tells a batch from all others, by its header and its partition's place in the cluster. A broker does not change it, unless it
// rebuilds a batch without a producer id, or with LogAppendTime.
uint64_t dues_key(const uint8_t *header, uint32_t part);

// Notes the n >= 1 times of a batch, before it is sent. A single time stands for all of its records.
// A batch of over DUES_BATCH_MAX times is not noted, and of two batches with one key neither is found any more.
void dues_note(struct dues *d, uint64_t key, const uint64_t *times, uint32_t n);

// Notes a producer id of this run, or -1, before its first batch is sent.
void dues_note_producer(struct dues *d, int64_t id);
// Whether the id was noted. For each noted one, another id in a million is mistaken for it.
bool dues_has_producer(const struct dues *d, int64_t id);

// Copies the times of a batch to `times`, which has room for DUES_BATCH_MAX. Returns their number, or 0 if they are not known.
uint32_t dues_find(const struct dues *d, uint64_t key, uint64_t *times);

#endif
