// The buffer of kafka-producer-perf-test: records wait here in batches, by the rules of Java's producer for batch.size and
// buffer.memory, and for records without a key. So the test's latencies include the same queue as Kafka's. Pure; one thread.
#ifndef SLUICE_TOOLS_CLI_COMPAT_PERF_BUFFER_H
#define SLUICE_TOOLS_CLI_COMPAT_PERF_BUFFER_H

#include "engine/base/list.h"
#include "engine/base/rand.h"
#include "engine/batch/record.h"

struct perf_record {
    uint64_t at; // ns: when it was offered to the buffer
    int64_t number;
    int32_t bytes; // of its value
};

struct perf_batch {
    struct list_node node; // in its queue; the caller's between perf_buffer_take and perf_buffer_release
    int32_t partition;
    uint64_t opened; // ns
    int64_t memory;  // what it counts for in buffer.memory
    struct batch_builder encoded;
    struct perf_record *records; // encoded.count of them
    uint32_t records_cap;
};

struct perf_queue {
    struct list_node node; // on `waiting`, unless it is empty
    struct list_node batches;
    uint32_t n;
};

struct perf_buffer {
    int64_t batch_bytes, memory, used; // used: by batches that are not released
    struct perf_queue *queues;         // by partition
    int32_t parts_n, sticky;
    int64_t sticky_bytes;
    struct list_node waiting, spare;
    struct sl_rand rand;
};

void perf_buffer_init(struct perf_buffer *b, int32_t partitions, int64_t batch_bytes, int64_t memory);
// Batches that were taken must have been released.
void perf_buffer_destroy(struct perf_buffer *b);

// Copies a record. With a partition below 0 the buffer chooses one. 0; -EAGAIN until memory is released; or -EFBIG or -ENOMEM.
int perf_buffer_add(struct perf_buffer *b, int32_t partition, struct perf_record record, int64_t timestamp,
                    struct record_bytes key, struct record_bytes value);

// These three need a queue that is not empty. Its oldest batch; when that is to be sent, in ns, or 0 if it is full; and its removal,
// which also moves the queue to the end of `waiting`.
struct perf_batch *perf_queue_first(const struct perf_queue *q);
uint64_t perf_buffer_due(const struct perf_buffer *b, const struct perf_queue *q, uint64_t linger_ns);
struct perf_batch *perf_buffer_take(struct perf_buffer *b, struct perf_queue *q);

// Takes back a batch that is on no list.
void perf_buffer_release(struct perf_buffer *b, struct perf_batch *batch);

#endif
