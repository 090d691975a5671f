// A writer is an idempotent producer for one topic, so no record is lost or duplicated when a broker
// restarts. Fibers.
#ifndef SLUICE_ENGINE_CLIENT_WRITER_H
#define SLUICE_ENGINE_CLIENT_WRITER_H

#include "engine/client/client.h"
#include "engine/batch/compress.h"
#include "engine/batch/record.h"

struct writer_part; // writer.c's

struct writer {
    struct client *client;
    const char *topic;
    unsigned codec; // enum batch_codec
    int16_t acks;   // -1: all, 1, 0
    struct writer_part *parts;
    int32_t parts_n;
    const char *transactional_id; // NULL: no transactions
    int64_t producer_id;
    int16_t epoch;
    int32_t sticky;   // where records without a key go until the next flush
    uint64_t records; // acknowledged
    size_t waiting;   // bytes not yet sent
    struct compress_ctx pack;
    // May be set after writer_open. A record that the topic rejects is then reported here and skipped, and does not end the writer.
    void (*rejected)(const char *why);
    char reason[256]; // the broker's words for the last refusal by a policy, or of an invalid record
    // Where the last acknowledged batch begins. An offset of -1: the broker has not said so.
    int32_t last_partition;
    int64_t last_offset;
};

// Learns the topic and begins a producer. 0 or -errno with client_error, -ENOENT for an unknown topic; writer_close in any case.
int writer_open(struct writer *w, struct client *c, const char *topic, unsigned codec, int16_t acks);

// Adds a record; partition below 0: by the key, as Java's clients choose, or any. Sends when enough waits. 0 or -errno.
int writer_add(struct writer *w, int32_t partition, int64_t timestamp, struct record_bytes key,
               struct record_bytes value, const struct record_header *headers, size_t headers_n);

// Sends what waits, and learns of partitions that were added. 0 or -errno.
int writer_refresh(struct writer *w);

// Sends what waits; all of it is acknowledged when this returns 0.
int writer_flush(struct writer *w);

// After writer_open with acks -1: what is written from now on belongs to transactions, which begin by themselves and may last a
// minute. Fences earlier producers of `id`, which lives as long as the writer. 0 or -errno with client_error.
int writer_init_transactions(struct writer *w, const char *id);
// Sends what waits, and commits the open transaction if there is one. As above.
int writer_commit(struct writer *w);

void writer_close(struct writer *w); // does not send

// The partition of a key among n: murmur2, as Java's clients have it.
int32_t writer_partition(const uint8_t *key, size_t len, int32_t n);

#endif
