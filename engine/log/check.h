// Validates batches that are stored in a segment. Fetches, compaction, moves, the scrubber and the repair share this check.
//
// A batch must have a sound header and a matching CRC. The CRC covers neither the base offset nor the leader epoch. So offsets must also
// rise and stay within their segment, and the epoch must be the one that the log's epoch cache has for them. The functions only report
// damage; the caller acts on it. They run on the log's reactor, and only batch_check_overlap may suspend.
#ifndef SLUICE_ENGINE_LOG_CHECK_H
#define SLUICE_ENGINE_LOG_CHECK_H

#include "engine/log/segment/segment.h"

// Returns the base offset of the next segment, or the log end offset if `s` is the last.
int64_t segment_end_offset(const struct segment *s);
// Whether the batch lies within the offsets [next, end).
bool batch_is_within(const struct batch_info *b, int64_t next, int64_t end);
// Returns false if the log of `s` has another leader epoch for the batch's offsets. Either the batch or the log may be wrong.
bool batch_epoch_matches(const struct segment *s, const struct batch_info *b);

// A check of consecutive bytes of one segment, which may come in pieces of any size.
struct batch_check {
    uint32_t pos; // the byte position after the last batch that was whole and valid
    int64_t next; // the offset after that batch
    // That batch's size if it followed a gap of offsets, or else 0. Compaction leaves gaps, but so does a base offset that has become too
    // high. Only the next header shows the difference, and sets this field to 0 if the gap is real.
    uint32_t unconfirmed;
    uint32_t got, crc;               // the bytes of the batch at `pos` so far, and their CRC
    struct batch_info batch;         // that batch's header; its size is 0 until the header is complete
    uint8_t head[BATCH_HEADER_SIZE]; // collects a header that is split between two pieces
};
// Begins with the batch at `pos`. `next` is the lowest base offset that it may have.
struct batch_check batch_check_at(const struct segment *s, uint32_t pos, int64_t next);
// Checks the next `n` bytes. Returns false if the batch at c->pos is damaged, or the unconfirmed batch before it. The check is then over.
bool batch_check_feed(struct batch_check *c, const struct segment *s, const uint8_t *p, uint32_t n);
// Returns -EBADMSG if the batch at `pos` begins below the offset `next`. A damaged header gives 0, since the reader of that batch will
// find it. With `reads` the function runs in a fiber. Without, it returns -EAGAIN if the header is not in memory. Defined in log_cold.c.
int batch_check_overlap(struct segment *s, uint32_t pos, int64_t next, bool reads);

#endif
