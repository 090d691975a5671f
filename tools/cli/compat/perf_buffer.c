#include "tools/cli/compat/perf_buffer.h"

#include <errno.h>

#include "engine/base/must.h"

enum { RECORD_OVERHEAD = 9 };

void perf_buffer_init(struct perf_buffer *b, int32_t partitions, int64_t batch_bytes, int64_t memory)
{
    *b = (struct perf_buffer){.batch_bytes = batch_bytes, .memory = memory, .parts_n = partitions};
    b->queues = must_calloc((size_t)partitions, sizeof(*b->queues));
    for (int32_t i = 0; i < partitions; i++) {
        list_init(&b->queues[i].node);
        list_init(&b->queues[i].batches);
    }
    list_init(&b->waiting);
    list_init(&b->spare);
    sl_rand_seed(&b->rand, 0);
}

static void batch_free(struct perf_batch *batch)
{
    batch_builder_destroy(&batch->encoded);
    free(batch->records);
    free(batch);
}

void perf_buffer_destroy(struct perf_buffer *b)
{
    for (int32_t i = 0; i < b->parts_n; i++)
        list_splice_back(&b->spare, &b->queues[i].batches);
    list_foreach_safe(n, &b->spare)
    {
        batch_free(list_entry(n, struct perf_batch, node));
    }
    free(b->queues);
}

// The partition's last batch, if it has room for so many bytes; else NULL.
static struct perf_batch *with_room(const struct perf_buffer *b, int32_t partition, int64_t bytes)
{
    struct list_node *n = list_last(&b->queues[partition].batches);
    struct perf_batch *last = n ? list_entry(n, struct perf_batch, node) : NULL;
    return last && (int64_t)batch_builder_size(&last->encoded) + bytes <= b->batch_bytes ? last : NULL;
}

// A partition gets batch.size bytes, or up to twice that while a batch is open. The longer its queue, the rarer its turn (KIP-794).
static int32_t sticky_partition(struct perf_buffer *b, int64_t bytes)
{
    if (b->sticky_bytes < b->batch_bytes ||
        (b->sticky_bytes < 2 * b->batch_bytes && with_room(b, b->sticky, bytes)))
        return b->sticky;
    uint32_t longest = 0, shortest = UINT32_MAX;
    int32_t waiting = 0;
    list_foreach(n, &b->waiting)
    {
        longest = SL_MAX(longest, list_entry(n, struct perf_queue, node)->n);
        shortest = SL_MIN(shortest, list_entry(n, struct perf_queue, node)->n);
        waiting++;
    }
    shortest = waiting == b->parts_n ? shortest : 0;
    do
        b->sticky = b->sticky + 1 == b->parts_n ? 0 : b->sticky + 1;
    while (!sl_rand_chance(&b->rand, longest + 1 - b->queues[b->sticky].n, longest + 1 - shortest));
    b->sticky_bytes = 0;
    return b->sticky;
}

// A batch counts in full from its first record on. An empty buffer takes one of any size.
static struct perf_batch *batch_open(struct perf_buffer *b, int32_t partition, int64_t bytes, uint64_t now)
{
    struct perf_queue *q = &b->queues[partition];
    int64_t memory = SL_MAX(b->batch_bytes, BATCH_HEADER_SIZE + bytes);
    if (b->used && memory > b->memory - b->used)
        return NULL;
    struct list_node *n = list_pop_front(&b->spare);
    struct perf_batch *batch = n ? list_entry(n, struct perf_batch, node) : must_calloc(1, sizeof(*batch));
    batch->partition = partition;
    batch->opened = now;
    batch->memory = memory;
    b->used += memory;
    list_init(&batch->node);
    list_push_back(&q->batches, &batch->node);
    if (!q->n++)
        list_push_back(&b->waiting, &q->node);
    return batch;
}

int perf_buffer_add(struct perf_buffer *b, int32_t partition, struct perf_record record, int64_t timestamp,
                    struct record_bytes key, struct record_bytes value)
{
    int64_t bytes = (int64_t)SL_MAX(key.len, 0) + value.len + RECORD_OVERHEAD;
    partition = partition < 0 ? sticky_partition(b, bytes) : partition;
    struct perf_batch *batch = with_room(b, partition, bytes);
    batch = batch ? batch : batch_open(b, partition, bytes, record.at);
    if (!batch)
        return -EAGAIN;
    uint32_t n = (uint32_t)batch->encoded.count;
    MUST_ROOM(batch->records, n, batch->records_cap);
    batch->records[n] = record;
    b->sticky_bytes += bytes + (n ? 0 : BATCH_HEADER_SIZE);
    return batch_builder_append(&batch->encoded, timestamp, key, value, NULL, 0);
}

struct perf_batch *perf_queue_first(const struct perf_queue *q)
{
    SL_ASSERT(q->n > 0);
    return list_entry(q->batches.next, struct perf_batch, node);
}

uint64_t perf_buffer_due(const struct perf_buffer *b, const struct perf_queue *q, uint64_t linger_ns)
{
    const struct perf_batch *first = perf_queue_first(q);
    return q->n > 1 || !with_room(b, first->partition, 1) ? 0 : first->opened + linger_ns;
}

struct perf_batch *perf_buffer_take(struct perf_buffer *b, struct perf_queue *q)
{
    struct perf_batch *batch = perf_queue_first(q);
    list_remove(&batch->node);
    list_remove(&q->node);
    if (--q->n)
        list_push_back(&b->waiting, &q->node);
    return batch;
}

void perf_buffer_release(struct perf_buffer *b, struct perf_batch *batch)
{
    b->used -= batch->memory;
    if (batch->memory > b->batch_bytes) { // else each spare one would grow to the largest record
        batch_free(batch);
        return;
    }
    batch_builder_reset(&batch->encoded);
    list_push_front(&b->spare, &batch->node);
}
