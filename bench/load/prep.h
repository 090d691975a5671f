// Batches made ahead of time, and cheap ways to make them right at the last moment.
//
// A prep holds the encoded records of one full batch. All records have the batch's own time stamp (delta 0) and
// consecutive offsets, so the first n of them are the records of a batch of n, and several requests may send
// the same bytes. The CRC of every such prefix is known; what changes per batch lies in the 40 header bytes
// that the CRC covers, so its CRC is one combine of two (crc32c_combine): no pass over the records.
//
// Stamped records carry in the first bytes of their value, big-endian:
//   0  4  magic "SLB1"
//   4  4  producer
//   8  8  sequence: counts the records of this producer and partition, from 0 or, with --at, from a number of the run
//  16  8  intended time: microseconds since the epoch, by the generator's clock
// These differ per record, so stamped batches are copied and their CRC computed in full. For compressed batches, see pool.h.
//
// Where a few prepared batches cannot hold what was asked for, as with keys or payloads from a file, each batch has a prep of its own
// that grows record by record. The stamp of a payload or of JSON is the value of the header PREP_STAMP_HEADER, so the value stays intact.
//
// A key is a number, in decimal digits if the shortest key has enough of them. The number decides its size, and its partition: the
// remainder of its division by the topic's partitions.
#ifndef SLUICE_BENCH_LOAD_PREP_H
#define SLUICE_BENCH_LOAD_PREP_H

#include "bench/load/payloads.h"
#include "engine/base/rand.h"
#include "engine/batch/record.h"

enum { PREP_STAMP_SIZE = 24, PREP_SIZES_MAX = 32 };
#define PREP_STAMP_MAGIC  0x534c4231u
#define PREP_STAMP_HEADER "sluice-bench"

// A distribution of sizes: classes with cumulative weights, each uniform from lo to hi.
struct prep_sizes {
    uint32_t n;
    uint32_t lo[PREP_SIZES_MAX], hi[PREP_SIZES_MAX];
    double upto[PREP_SIZES_MAX]; // cumulative share, the last is 1
    double mean;
    uint32_t smallest, largest;
};

struct prep {
    uint32_t max_n;                 // records of a full batch, >= 1; while it grows, one more than it has
    uint8_t *records;               // their encoded bytes
    uint32_t *ends;                 // ends[n]: bytes of the first n; ends[0] = 0
    uint32_t *crcs;                 // crcs[n]: CRC-32C of those bytes, unless it grows
    uint64_t *payload;              // payload[n]: key and value bytes of the first n
    uint32_t *value;                // value[i]: where record i's value begins, or its stamp header's
    struct batch_builder builder;   // owns `records`
    uint32_t cap;                   // of the arrays
    uint32_t partition, partitions; // whose keys it gets, of how many in the topic
};

struct prep_spec {
    struct prep_sizes values, keys;
    uint64_t key_space;
    uint32_t batch_bytes;
    uint32_t compressible; // per cent
    uint64_t seed;
    const struct payloads *payloads; // NULL: values are generated
    bool json;                       // they are those of events.h
    bool stamp_header;
    bool
        keys_repeat; // several partitions have the same key, because a transaction has more partitions than there are keys
    bool repeat;  // all generated values of one size are the same
    bool growing; // each batch has a prep of its own
};

// Where a producer's next record comes from.
struct prep_feed {
    const struct prep_spec *spec;
    struct sl_rand rand;
    uint32_t next;        // among the payloads
    uint32_t value_bytes; // of the next generated value; it stays until a batch has room for it
    uint32_t key_bits;    // of each byte of a key; 0: decimal digits
    uint64_t phase;
    uint8_t *scratch;
};

// What the header of one batch says.
struct prep_header {
    int64_t time_ms;
    int64_t producer_id;
    int32_t sequence;
    int16_t epoch;
    uint16_t attributes;
};

struct prep_stamp {
    uint32_t producer;
    uint64_t sequence;
    uint64_t time_us;
};

SL_EXTERN_C_BEGIN

// "N", "N-M", or "N:w,N-M:w,...". Sizes from 0 to 16 MiB. 0 or -EINVAL.
int prep_parse_sizes(const char *text, struct prep_sizes *out);

// How many different keys of that size there are, up to 2^32.
uint64_t prep_keys_that_fit(uint32_t bytes);
// How many partitions of a topic can get records: with keys, only the first ones, whose share is not empty.
uint32_t prep_partitions_used(const struct prep_spec *spec, uint32_t partitions);

// A full batch.
struct prep *prep_make(const struct prep_spec *spec);
void prep_free(struct prep *p);

// The feed of producer `index` of `n`, which begin at evenly spaced payloads. `spec` must outlive it.
void prep_feed_init(struct prep_feed *f, const struct prep_spec *spec, uint32_t index, uint32_t n);
void prep_feed_destroy(struct prep_feed *f);
// A feed of other records, which `number` decides. Consecutive numbers begin at evenly spread sizes and payloads.
// It borrows the memory of `f`, and is not destroyed.
struct prep_feed prep_feed_branch(const struct prep_feed *f, uint64_t number);
// Empties a prep and returns it; for NULL, a new one. `partition` is below prep_partitions_used.
struct prep *prep_reset(struct prep *p, uint32_t partition, uint32_t partitions);
// Appends records until it has `n` or is full, and returns whether it has `n`. The first one always fits.
bool prep_fill(struct prep *p, struct prep_feed *f, uint64_t n);

// The header, CRC included, of a batch of the first n records (1..max_n), which follow it unchanged. Not for a prep that grows.
void prep_header_plain(const struct prep *p, uint32_t n, const struct prep_header *h, uint8_t *out);

// The header of a batch of n records whose `len` bytes after the header are at `body`.
void prep_header_over(uint32_t n, const struct prep_header *h, const uint8_t *body, uint32_t len,
                      uint8_t *out);

// The same for a body whose CRC-32C is known.
void prep_header_known(uint32_t n, const struct prep_header *h, uint32_t body_crc, uint32_t len,
                       uint8_t *out);

void prep_stamp_write(uint8_t *value, const struct prep_stamp *s);
// False: the value carries none.
bool prep_stamp_read(struct record_bytes value, struct prep_stamp *s);
// The same for a record, whose stamp may be in its first header.
bool prep_stamp_find(const struct record *r, struct prep_stamp *s);

SL_EXTERN_C_END

#endif
