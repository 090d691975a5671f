// Fetch responses pin extents until they are sent (S13). This header has their accounting, and the request by which a response that
// gave its pins back early gets its records again (net/memory/pace.c).
//
// An extent counts once and with its whole size, however many responses hold it and however little of it they deliver.
#ifndef SLUICE_ENGINE_SHARD_FETCH_PINS_H
#define SLUICE_ENGINE_SHARD_FETCH_PINS_H

#include "engine/shard/shard.h"

enum { SHARD_REREAD = MSG_OP(SVC_SHARD, 50) }; // u[0]: struct shard_reread *

// Copies bytes that a fetch has returned. It takes no memory of the read cache, and waits only for the disk.
struct shard_reread {
    struct sl_uuid topic_id;
    int32_t partition;
    struct log_span span; // the shard may change `near`, which makes the next request cheaper
    uint8_t *to;          // lent until the reply
    uint32_t bytes;       // in: above 0; out: how many were copied, at least one unless there is an error
    // out
    int err; // 0; -EAGAIN: ask again later; -ESTALE: their file was removed, replaced or truncated; another -errno
    bool missed; // they had left memory
    struct asker from;
};

// The rest is for the shard's own thread.

// A response holds these pieces of a log of `s` from now on. True: responses pin more than a quarter of the memory they lie in.
bool pins_count(struct shard *s, const struct log_piece *pieces, uint32_t n);
// Ends that, before the pieces are freed. `s`: any shard of the row.
void pins_uncount(struct shard *s, const struct log_piece *pieces, uint32_t n);
void pins_reread(struct shard *s, struct asker from, struct shard_reread *q);

#endif
