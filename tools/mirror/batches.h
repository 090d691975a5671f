// A walk goes through the batches of a read_committed fetch, and prepares those that are copied. Pure.
#ifndef SLUICE_TOOLS_MIRROR_BATCHES_H
#define SLUICE_TOOLS_MIRROR_BATCHES_H

#include "engine/batch/compress.h"
#include "engine/batch/record.h"
#include "proto/gen/fetch_response.h"

// Memory that is kept from one batch to the next. Zeros to begin with.
struct mirror_scratch {
    struct decompress_ctx unpack;
    struct compress_ctx pack;
    uint8_t *plain;
    size_t plain_cap;
};
void mirror_scratch_free(struct mirror_scratch *s);

struct mirror_walk {
    // Set by the caller, with zeros elsewhere. The walk changes the response's records and its list of aborted transactions.
    struct kp_fetch_response_partition_data *response;
    struct mirror_scratch *scratch;
    struct arena *arena; // for batches that are rewritten
    // The current batch, in format 2.
    uint8_t *batch;
    struct batch_info info;
    bool hidden; // it is a marker, or aborted
    size_t at;
};

// Goes to the next whole batch. 1; 0 at the end; or -EBADMSG. Of a batch that is copied, the target checks the CRC.
int mirror_walk_next(struct mirror_walk *w);

// The header of the batch after the current one, of which the response may have only a part. False: it has none.
bool mirror_walk_peek(const struct mirror_walk *w, struct batch_info *out);

// Whether a read_committed consumer gets records from the current batch.
static inline bool mirror_walk_visible(const struct mirror_walk *w)
{
    return !w->hidden && w->info.record_count > 0;
}

// Checks and decompresses the current batch. The records are valid until the scratch is used again. 0 or -errno.
int mirror_walk_records(struct mirror_walk *w, struct record_iter *it);
// A hash of the timestamp, key, value and headers of one of those.
uint64_t mirror_record_hash(const struct batch_info *b, const struct record *r);

// Replaces the current batch by its part from offset `from` on, which may have no records. 0 or -errno.
int mirror_walk_trim(struct mirror_walk *w, int64_t from);

// Clears producer id, epoch, sequence and the transactional bit. The CRC changes by what the header changes, so it goes on protecting
// the records, which are not read.
void mirror_batch_detach(uint8_t *batch);

#endif
