// A fetch response refers to its records in place. It *pins* the *extents*, the memory blocks that they lie in, until it is sent. Rule
// S13 requires that slow clients pin little. So this header has the accounting of pinned bytes, and the request by which a response
// that gave its pins back early gets its records again (net/memory/pace.c).
//
// An extent counts once and with its whole size, however many responses hold it and however little of it they deliver.
#ifndef SLUICE_ENGINE_SHARD_FETCH_PINS_H
#define SLUICE_ENGINE_SHARD_FETCH_PINS_H

#include "engine/shard/shard.h"

enum { SHARD_REREAD = MSG_OP(SVC_SHARD, 50) }; // u[0]: struct shard_reread *

// Asks the shard to copy bytes that an earlier fetch has returned. It takes no memory of the read cache, and waits only for the disk.
struct shard_reread {
    struct sl_uuid topic_id;
    int32_t partition;
    // Where the bytes are; the shard may change `near`, to make the next request cheaper.
    struct log_span span;
    uint8_t *to;    // the destination, lent until the reply
    uint32_t bytes; // in: above 0; out: how many were copied, at least one unless there is an error
    // out
    // 0; -EAGAIN: ask again later; -ESTALE: the file was removed, replaced or truncated; or another -errno.
    int err;
    bool missed;       // the bytes were no longer in memory
    struct asker from; // set by the shard: who gets the reply
};

// The rest is for the shard's own thread.

// Counts the pieces, of a log of `s`, as pinned by one more response. Returns true if responses now pin more than a quarter of the kind
// of memory that any of them lies in.
bool pins_count(struct shard *s, const struct log_piece *pieces, uint32_t n);
// Undoes pins_count, before the pieces are freed. `s` may be any shard of the same reactor.
void pins_uncount(struct shard *s, const struct log_piece *pieces, uint32_t n);
// Handles SHARD_REREAD, and replies at once or after the disk read.
void pins_reread(struct shard *s, struct asker from, struct shard_reread *q);

#endif
