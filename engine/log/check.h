// This is the check of stored batches that fetches, compaction, the scrubber and the repair share.
//
// The CRC covers neither a batch's base offset nor its leader epoch. So offsets must rise and stay within their segment, and the epoch
// must be the one that the log has for them. Only the last function may suspend. The log's reactor only.
#ifndef SLUICE_ENGINE_LOG_CHECK_H
#define SLUICE_ENGINE_LOG_CHECK_H

#include "engine/log/segment/segment.h"

// The offset at which the next segment begins, or else the log ends.
int64_t segment_end_offset(const struct segment *s);
// Whether the batch lies within the offsets [next, end).
bool batch_is_within(const struct batch_info *b, int64_t next, int64_t end);
// False: the log of `s` has another leader epoch for the batch. Either of the two may be wrong.
bool batch_epoch_matches(const struct segment *s, const struct batch_info *b);

// A check of consecutive bytes of one segment, which may come in pieces of any size.
struct batch_check {
    uint32_t pos; // after the last batch that was whole and valid
    int64_t next; // the offset after that batch
    // That batch's size if it followed a gap of offsets, or else 0. Compaction leaves gaps, but so does a base offset that has become too
    // high. Only the next header shows the difference, and resets this.
    uint32_t unconfirmed;
    uint32_t got, crc;       // of the batch at `pos` so far
    struct batch_info batch; // its size is 0 until the header is complete
    uint8_t head[BATCH_HEADER_SIZE];
};
// Begins with the batch at `pos`. `next` is the lowest base offset that it may have.
struct batch_check batch_check_at(const struct segment *s, uint32_t pos, int64_t next);
// Takes the next `n` bytes. False: the batch at c->pos is damaged, or the unconfirmed one before it; the check is over then.
bool batch_check_feed(struct batch_check *c, const struct segment *s, const uint8_t *p, uint32_t n);
// -EBADMSG if the batch at `pos` begins below `next`. If its header is damaged, that is its own reader's matter: 0. With `reads` it runs
// in a fiber; without, it returns -EAGAIN if the header is not in memory (log_cold.c).
int batch_check_overlap(struct segment *s, uint32_t pos, int64_t next, bool reads);

#endif
