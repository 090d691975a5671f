// A walk iterates over the batches of one partition in a read_committed fetch response. It tells which batches a consumer would not see
// (markers and aborted transactions), and prepares the others for being appended to a mirror topic. Pure.
#ifndef SLUICE_TOOLS_MIRROR_BATCHES_H
#define SLUICE_TOOLS_MIRROR_BATCHES_H

#include "engine/batch/compress.h"
#include "engine/batch/record.h"
#include "proto/gen/fetch_response.h"

// Buffers and codec contexts that are reused from one batch to the next. The caller zeroes the struct before its first use.
struct mirror_scratch {
    struct decompress_ctx unpack;
    struct compress_ctx pack;
    uint8_t *plain; // the decompressed records of the last batch
    size_t plain_cap;
};
void mirror_scratch_free(struct mirror_scratch *s);

struct mirror_walk {
    // The caller sets these three fields and zeroes the rest. The walk changes the response's records and its list of aborted
    // transactions.
    struct kp_fetch_response_partition_data *response;
    struct mirror_scratch *scratch;
    struct arena *arena; // for batches that are rewritten
    // The current batch, in format 2.
    uint8_t *batch;
    struct batch_info info;
    bool hidden; // the batch is a marker, or belongs to an aborted transaction
    size_t at;   // byte position of the next batch in the response's records
};

// Advances to the next whole batch. Returns 1, 0 at the end, or -EBADMSG for a corrupt batch. It checks the CRC only of batches that are
// not visible: the target checks those that are copied.
int mirror_walk_next(struct mirror_walk *w);

// Reads the header of the next batch, of which the response may have only a part. Returns false if there is no such header.
bool mirror_walk_peek(const struct mirror_walk *w, struct batch_info *out);

// Whether a read_committed consumer gets records from the current batch.
static inline bool mirror_walk_visible(const struct mirror_walk *w)
{
    return !w->hidden && w->info.record_count > 0;
}

// Checks the CRC of the current batch, and decompresses it. The records are valid until the scratch is used again. Returns 0 or -errno.
int mirror_walk_records(struct mirror_walk *w, struct record_iter *it);
// Returns a hash of a record's timestamp, key, value and headers. `b` is the record's batch.
uint64_t mirror_record_hash(const struct batch_info *b, const struct record *r);

// Replaces the current batch by its part from offset `from` on, which may have no records. Returns 0 or -errno.
int mirror_walk_trim(struct mirror_walk *w, int64_t from);

// Clears a batch's producer id, epoch, sequence and transactional bit, which mean nothing in the target. The CRC is adjusted for the
// header alone, so it goes on protecting the records, which are not read.
void mirror_batch_detach(uint8_t *batch);

#endif
