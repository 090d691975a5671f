// The walk over a segment that may be damaged, which its check (repair_check.c) and its repair (repair.c) share. Fibers only.
#ifndef SLUICE_ENGINE_LOG_CLEAN_REPAIR_PRIVATE_H
#define SLUICE_ENGINE_LOG_CLEAN_REPAIR_PRIVATE_H

#include "engine/log/check.h"
#include "engine/log/clean/compact_private.h"
#include "engine/log/clean/repair.h"

struct damage_walk {
    struct log *l;
    struct segment *s;
    uint32_t pos, size;  // the next batch; where the walk ends
    int64_t next, end;   // the offsets that are left
    int32_t epoch;       // of the last batch; -1: unknown
    uint32_t from_file;  // bytes below are read from the file, even if memory has them
    uint64_t file_bytes; // reads beyond are not tried
    const char *cause;   // of the first damage
    bool doubts_epochs;  // a batch counted as damaged for a leader epoch that may be right after all
    uint8_t *buf;        // [buf_pos, buf_pos + buf_n) of the segment
    size_t buf_cap;
    uint32_t buf_pos, buf_n;
};

// The caller holds the segment, and frees w->buf at the end. 0 or -errno.
int damage_walk_begin(struct damage_walk *w, struct segment *s);
// 1: the next batch is valid, and at *p until the next call. 0: the end. -EBADMSG: *range is damaged or missing. The caller moves on
// in either case. Or another -errno.
int damage_walk_next(struct damage_walk *w, uint8_t **p, struct batch_info *b, struct damaged_range *range);
// Whether a valid batch with that base offset lies at `pos`.
bool damage_walk_finds(struct damage_walk *w, uint32_t pos, int64_t offset);

static inline void damage_walk_pass(struct damage_walk *w, const struct batch_info *b)
{
    w->pos += b->size;
    w->next = batch_info_last_offset(b) + 1;
    w->epoch = b->leader_epoch;
}

#endif
