// Finds out which bytes and offsets of a segment are damaged. log_check_segment records them in segment.damage, and the repair uses the
// same *walk* to copy the valid batches (repair_private.h). Everything runs in a fiber, and no file is changed except an index that is
// rebuilt.
//
// The walk checks each batch's header, offsets, CRC and leader epoch. After a bad batch its length cannot be trusted, so find_end has to
// find where valid batches resume:
// 1. `step` tries the bad batch's length, and then the entries of the offset index, until a valid batch's offset is confirmed.
// 2. The index is sparse, so `narrow` looks for an earlier valid batch: by what is left of the damaged headers, or else byte by byte.
// If no valid batch is found, the damaged range extends to the end of the segment.
//
// Unreadable sectors and a short or missing file count as damage (-EBADMSG), with a cause for the operator. A shutdown, or a truncation,
// move or deletion that takes the log, ends the walk with -ECANCELED.
#include "engine/log/clean/repair_private.h"

#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/base/vec.h"
#include "engine/io/file_error.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

struct segment *log_segment_at(const struct log *l, int64_t offset)
{
    return log_segment_for(l, offset, NULL);
}

struct segment *log_doubted_segment(const struct log *l, int64_t after)
{
    uint32_t i = 0;
    (void)log_segment_for(l, after, &i);
    for (; i < l->segments_n; i++)
        if (l->segments[i]->base_offset > after && segment_is_doubted(l->segments[i]))
            return l->segments[i];
    return NULL;
}

struct log *log_of_home(struct log_home *home)
{
    return log_of(home);
}

void log_distrust_epochs(struct log *l)
{
    l->epochs_differ = true;
}

// ---- one batch ----------------------------------------------------------------------------------------------------------------
// Notes the cause, if this is the walk's first damage. Returns -EBADMSG.
static int damaged(struct damage_walk *w, const char *cause)
{
    if (!w->cause)
        w->cause = cause;
    return -EBADMSG;
}

static int read_window(struct damage_walk *w, uint32_t pos, uint32_t n)
{
    uint32_t on_disk = SL_MIN(pos + n, SL_MAX(w->from_file, w->s->mem_start));
    if (on_disk > pos && on_disk > w->file_bytes)
        return -EBADMSG;
    uint32_t k = pos < w->from_file ? SL_MIN(n, w->from_file - pos) : 0;
    int rc = compactor_grow(&w->buf, &w->buf_cap, n);
    if (!rc && k)
        rc = segment_read_file(w->s, pos, w->buf, k);
    return rc ? rc : segment_read_bytes(w->s, pos + k, w->buf + k, n - k);
}

int damage_walk_load(struct damage_walk *w, uint32_t pos, uint32_t need, uint8_t **p)
{
    const struct log *l = w->l;
    if (reactor_turn_spent(l->env->r))
        fiber_yield();
    if (gate_is_taken(&l->gate) || l->env->stopping || l->env->failed)
        return -ECANCELED;
    if (pos < w->buf_pos || pos + need > w->buf_pos + w->buf_n) {
        uint32_t n = SL_MIN(SL_MAX(need, (uint32_t)SEGMENT_SCAN_WINDOW), w->size - pos);
        int rc;
        while ((rc = read_window(w, pos, n)) == -EBADMSG &&
               n > need) // the bad sector may lie beyond what is needed
            n = SL_MAX(n / 8, need);
        w->buf_pos = pos;
        w->buf_n = rc ? 0 : n;
        if (rc)
            return rc == -EBADMSG ? damaged(w, "read error") : rc;
    }
    *p = w->buf + (pos - w->buf_pos);
    return 0;
}

int damage_walk_header(struct damage_walk *w, uint32_t pos, struct batch_info *b)
{
    uint8_t *p = NULL;
    uint32_t n = SL_MIN(w->size - pos, (uint32_t)BATCH_HEADER_SIZE);
    *b = (struct batch_info){0};
    int rc = n ? damage_walk_load(w, pos, n, &p) : -EBADMSG;
    if (rc)
        return rc;
    (void)stored_parse(p, n, b);
    return b->size && b->size <= w->size - pos ? 0 : damaged(w, "bad header");
}

// Checks the batch at `pos`, all but its leader epoch. Returns 0, with the batch at *p until the next load; -EBADMSG; or another -errno.
static int batch_at(struct damage_walk *w, uint32_t pos, uint8_t **p, struct batch_info *b)
{
    struct batch_info behind;
    int rc = damage_walk_header(w, pos, b);
    if (rc || !batch_is_within(b, w->next, w->end))
        return rc ? rc : damaged(w, "wrong offset");
    // A gap may be compaction's, or a base offset that has become too high: then the next batch overlaps.
    if (b->base_offset > w->next) {
        rc = damage_walk_header(w, pos + b->size, &behind);
        if (!rc && behind.base_offset <= batch_info_last_offset(b))
            return damaged(w, "wrong offset");
        if (rc && rc != -EBADMSG)
            return rc;
    }
    rc = damage_walk_load(w, pos, b->size, p);
    return !rc && !stored_crc_ok(*p) ? damaged(w, "wrong CRC") : rc;
}

bool damage_walk_finds(struct damage_walk *w, uint32_t pos, int64_t offset)
{
    struct batch_info b;
    uint8_t *p = NULL;
    return pos < w->size && !batch_at(w, pos, &p, &b) && b.base_offset == offset;
}

// Call it when the batch and the log disagree on the batch's leader epoch. If the neighbouring batches contradict the batch too, its
// epoch is corrected in the buffer. Otherwise leader-epoch-checkpoint may be what is wrong, and another replica has to decide: the result
// is -EBADMSG.
static int correct_epoch(struct damage_walk *w, uint8_t **p, struct batch_info *b)
{
    struct batch_info behind;
    if (!w->cause)
        w->cause = "wrong leader epoch";
    int rc = damage_walk_header(w, w->pos + b->size, &behind);
    if (rc && rc != -EBADMSG)
        return rc;
    int32_t highest = rc || behind.leader_epoch < 0 ? w->l->leader_epoch : behind.leader_epoch;
    if (b->leader_epoch >= w->epoch && b->leader_epoch <= highest) {
        w->doubts_epochs = true;
        return -EBADMSG;
    }
    rc = damage_walk_load(w, w->pos, b->size, p);
    if (rc)
        return rc;
    b->leader_epoch = epoch_cache_for_offset(&w->l->epochs, batch_info_last_offset(b));
    batch_set_leader_epoch(*p, b->leader_epoch);
    return 0;
}

// ---- where damage ends --------------------------------------------------------------------------------------------------------
// Returns whether the base offset of the valid batch `b` can be trusted. Damage may end inside that field, which the CRC does not cover.
// So the batch before, the batch after or the index has to confirm it.
static bool is_confirmed(struct damage_walk *w, const struct batch_info *before, uint32_t pos,
                         const struct batch_info *b)
{
    struct batch_info behind;
    struct offset_position entry;
    int64_t last = batch_info_last_offset(b);
    if (before && batch_is_within(before, w->next, b->base_offset))
        return true;
    if (segment_index_peek_position(w->s, pos + 1, &entry) && entry.position == pos && entry.offset == last)
        return true;
    return last + 1 == (damage_walk_header(w, pos + b->size, &behind) ? w->end : behind.base_offset);
}

// Moves *pos to the next valid batch, by the length in the header at *pos or else by the index. Returns 1 if that batch's offset is
// confirmed, 0 if it is not, -ENOENT if there is no such batch, or another -errno.
static int step(struct damage_walk *w, uint32_t *pos, struct batch_info *b)
{
    struct batch_info before;
    uint8_t *p = NULL;
    int rc = damage_walk_header(w, *pos, &before);
    if (!rc)
        rc = batch_at(w, *pos + before.size, &p, b);
    if (!rc) {
        *pos += before.size;
        return is_confirmed(w, &before, *pos, b);
    }
    while (rc == -EBADMSG) {
        if (segment_index_next_position(w->s, pos) || *pos >= w->size)
            return -ENOENT;
        rc = batch_at(w, *pos, &p, b);
    }
    return rc ? rc : is_confirmed(w, NULL, *pos, b);
}

// Finds the size of the range's first batch, whose length field is damaged. Returns the first size at which the batch's CRC matches and a
// batch with the offset `next` may begin, or 0 if there is none.
static uint32_t size_by_crc(struct damage_walk *w, const struct damaged_range *r, int64_t next)
{
    uint8_t *p = NULL;
    uint32_t pos = r->position, n = SL_MIN(r->end - pos, (uint32_t)SEGMENT_SCAN_WINDOW),
             summed = BATCH_ATTRIBUTES, crc = 0;
    if (damage_walk_load(w, pos, n, &p))
        return 0;
    for (uint32_t at = BATCH_HEADER_SIZE; at + BATCH_HEADER_SIZE <= n; at++) {
        int64_t offset = batch_base_offset(p + at); // 0 may be an erased header
        if (offset && offset != next && batch_magic(p + at) != BATCH_MAGIC_V2)
            continue;
        crc = crc32c(crc, p + summed, at - summed);
        summed = at;
        if (crc == batch_crc(p))
            return at;
    }
    return crc32c(crc, p + summed, n - summed) == batch_crc(p) ? n : 0;
}

// Returns the base offset in the header at `pos`; r->upto if the range ends at `pos`; or -1 if no header fits or can be read there.
static int64_t offset_at(struct damage_walk *w, const struct damaged_range *r, uint64_t pos, bool *has_magic)
{
    uint8_t *p = NULL;
    if (pos + BATCH_HEADER_SIZE > r->end || damage_walk_load(w, (uint32_t)pos, BATCH_HEADER_SIZE, &p))
        return pos == r->end ? r->upto : -1;
    *has_magic = batch_magic(p) == BATCH_MAGIC_V2;
    return batch_base_offset(p);
}

// Returns whether the header at `pos` is all zeros or unreadable.
static bool is_erased(struct damage_walk *w, uint32_t pos)
{
    static const uint8_t ZEROS[BATCH_HEADER_SIZE];
    uint8_t *p = NULL;
    int rc = pos + sizeof(ZEROS) > w->size ? -ERANGE : damage_walk_load(w, pos, sizeof(ZEROS), &p);
    return rc ? rc == -EBADMSG : !memcmp(p, ZEROS, sizeof(ZEROS));
}

// A partly damaged header can still be used, because it is redundant: both the last offset delta and the record count say how many
// offsets the batch has, and both its length and its CRC say where it ends.
bool damage_walk_skip(struct damage_walk *w, struct damaged_range *r)
{
    uint8_t *p = NULL;
    bool has_magic = false;
    if (r->position + BATCH_HEADER_SIZE > r->end || damage_walk_load(w, r->position, BATCH_HEADER_SIZE, &p))
        return false;
    int64_t span = (int64_t)batch_last_offset_delta(p) + 1, count = batch_record_count(p),
            left = r->upto - r->from;
    uint32_t size = batch_length(p) < BATCH_MIN_LENGTH ? 0 : batch_size(p);
    int64_t follows = size ? offset_at(w, r, (uint64_t)r->position + size, &has_magic) : -1;
    if (span <= 0 || span > left || (follows > r->from && follows - r->from == count))
        span = count;
    if (span <= 0 || span > left)
        return false;
    if (follows != r->from + span) {
        uint32_t proven = size_by_crc(w, r, r->from + span);
        if (!proven && !has_magic && (follows || !is_erased(w, r->position + size)))
            return false;
        size = proven ? proven : size;
    }
    r->position += size;
    r->from += span;
    return true;
}

// Follows the headers of `rest`. Returns whether they lead to its last byte and offset, to an erased header, or further than any record
// reaches. They are then real batches, and not part of a record's value.
static bool leads_to_end(struct damage_walk *w, struct damaged_range *rest)
{
    uint64_t far = rest->position + SL_MAX((uint64_t)w->l->cfg.max_message_bytes, UINT64_C(1) << 20);
    bool gaps = log_was_compacted(w->l);
    while (rest->position < rest->end && rest->position <= far) {
        struct batch_info b;
        if (gaps && !damage_walk_header(w, rest->position, &b) &&
            batch_is_within(&b, rest->from, rest->upto)) {
            rest->position += b.size;
            rest->from = batch_info_last_offset(&b) + 1;
        } else if (!damage_walk_skip(w, rest)) {
            return is_erased(w, rest->position);
        }
    }
    return rest->position < rest->end || (rest->position == rest->end && (rest->from == rest->upto || gaps));
}

// Searches the range byte by byte for a valid batch, and ends the range there. A record's value may hold batches too, but the rest of
// that record follows them, so they fail leads_to_end.
static int search_end(struct damage_walk *w, struct damaged_range *r)
{
    uint32_t end = (uint32_t)SL_MIN((uint64_t)r->end, w->file_bytes);
    for (uint32_t pos = r->position + BATCH_HEADER_SIZE; pos + BATCH_HEADER_SIZE <= end;) {
        uint8_t *p = NULL;
        int rc = damage_walk_load(w, pos, BATCH_HEADER_SIZE, &p);
        if (rc && rc != -EBADMSG)
            return rc;
        if (rc) {
            pos = SL_ALIGN_UP(pos + 1, (uint32_t)IO_BLOCK);
            continue;
        }
        uint32_t last = SL_MIN(w->buf_pos + w->buf_n, end) - BATCH_HEADER_SIZE;
        for (; pos < last && batch_magic(p) != BATCH_MAGIC_V2; p++)
            pos++;
        int64_t offset = batch_base_offset(p);
        struct damaged_range rest = {pos, r->end, offset, r->upto};
        if (offset > r->from && offset < r->upto && damage_walk_finds(w, pos, offset) &&
            leads_to_end(w, &rest)) {
            r->end = pos;
            r->upto = offset;
            break;
        }
        pos = SL_MAX(pos + 1, rest.position);
    }
    return 0;
}

// Shortens the range to its first valid batch. The index is sparse, so valid batches may lie before the one that the index has led to.
static int narrow(struct damage_walk *w, struct damaged_range *range)
{
    struct damaged_range rest = *range;
    if (w->doubts_epochs || SL_CANARY(DAMAGE_ENDS_AT_INDEX))
        return 0;
    while (damage_walk_skip(w, &rest)) {
        if (damage_walk_finds(w, rest.position, rest.from)) {
            range->end = rest.position;
            range->upto = rest.from;
            return 0;
        }
    }
    return rest.position == rest.end ? 0 : search_end(w, range);
}

// Sets the end of the damaged range that begins at w->pos. Returns -EBADMSG when it has done so, or another -errno.
static int find_end(struct damage_walk *w, struct damaged_range *range)
{
    const struct segment_damage *known = &w->s->damage;
    struct batch_info b = {0};
    uint32_t pos = w->pos;
    int rc = 0;
    while (!rc)
        rc = step(w, &pos, &b);
    if (rc < 0 && rc != -ENOENT)
        return rc;
    if (rc > 0) {
        range->end = pos;
        range->upto = b.base_offset;
    }
    // If the damage reached the log's end at an earlier check, only that check knows where the later appends begin.
    struct damaged_range last = known->ranges_n ? known->ranges[known->ranges_n - 1] : *range;
    if (last.position == w->pos && last.end < range->end && damage_walk_finds(w, last.end, last.upto))
        *range = last;
    rc = narrow(w, range);
    return rc ? rc : -EBADMSG;
}

// ---- the walk -----------------------------------------------------------------------------------------------------------------
// Notes a missing or short file as damage. It takes io_lock, under which files are renamed. A removed file that is still open can be
// read.
static int check_file(struct damage_walk *w)
{
    const struct segment *s = w->s;
    char path[SL_PATH_BYTES];
    struct io_stat st = {.size = UINT64_MAX};
    fiber_lock(&w->l->io_lock);
    uint32_t written = s->flushed;
    segment_path(s, SEG_LOG, path, sizeof(path));
    int rc = s->name == SEG_NAMED && w->size ? fio_stat(path, &st) : 0;
    fiber_unlock(&w->l->io_lock);
    if (io_is_shortage(rc))
        return rc;
    if (rc) {
        (void)damaged(w, rc == -ENOENT ? "missing file" : "read error");
        w->file_bytes = s->file < 0 ? 0 : UINT64_MAX;
    } else if (st.size < written) {
        (void)damaged(w, "short file");
        w->file_bytes = st.size;
    }
    return 0;
}

int damage_walk_begin(struct damage_walk *w, struct segment *s)
{
    SL_ASSERT(s->users);
    *w = (struct damage_walk){.l = log_of(s->log),
                              .s = s,
                              .size = s->size,
                              .next = s->base_offset,
                              .end = segment_end_offset(s),
                              .epoch = -1,
                              .file_bytes = UINT64_MAX};
    return check_file(w);
}

int damage_walk_next(struct damage_walk *w, uint8_t **p, struct batch_info *b, struct damaged_range *range)
{
    SL_ASSERT(w->pos <= w->size && w->next <= w->end);
    *range = (struct damaged_range){.position = w->pos, .end = w->size, .from = w->next, .upto = w->end};
    if (w->pos == w->size)
        return w->s->damage.lacks_end && w->next < w->end ? damaged(w, "missing records") : 0;
    int rc = batch_at(w, w->pos, p, b);
    if (!rc && !batch_epoch_matches(w->s, b))
        rc = correct_epoch(w, p, b);
    if (rc == -EBADMSG)
        return find_end(w, range);
    return rc ? rc : 1;
}

// ---- the check ----------------------------------------------------------------------------------------------------------------
// Walks the whole segment, and collects its damaged ranges in `out`. Adjacent ranges are merged.
static int list_ranges(struct damage_walk *w, struct segment_damage *out)
{
    struct damaged_range range;
    struct batch_info b = {0};
    uint8_t *p = NULL;
    uint32_t cap = 0;
    for (int rc; (rc = damage_walk_next(w, &p, &b, &range));) {
        if (rc > 0) {
            damage_walk_pass(w, &b);
            continue;
        }
        if (rc != -EBADMSG)
            return rc;
        if (!out->ranges_n || out->ranges[out->ranges_n - 1].end < range.position) {
            if (!VEC_ROOM(out->ranges, out->ranges_n, cap))
                return -ENOMEM;
            out->ranges[out->ranges_n++] = range;
        }
        out->ranges[out->ranges_n - 1].end = w->pos = range.end;
        out->ranges[out->ranges_n - 1].upto = w->next = range.upto;
    }
    return 0;
}

// Checks the segment, which the caller holds, and replaces s->damage. Written bytes are read from the file, even if memory has them.
static int check_held(struct segment *s)
{
    struct segment_damage *d = &s->damage, found = {0};
    struct damage_walk w;
    int rc = damage_walk_begin(&w, s);
    w.from_file = s->flushed;
    if (!rc)
        rc = list_ranges(&w, &found);
    if (!rc && !w.cause && d->unindexed) // a read error had ended the index early, and has passed
        rc = segment_rebuild_index(s);
    free(w.buf);
    if (rc) {
        free(found.ranges);
        return rc;
    }
    if (d->untrimmed)
        (void)damaged(&w, "read error");
    free(d->ranges);
    d->ranges = found.ranges;
    d->ranges_n = found.ranges_n;
    d->cause = w.cause;
    d->epochs_only = w.doubts_epochs;
    d->lacks_end &= d->ranges_n && d->ranges[d->ranges_n - 1].upto == w.end;
    d->no_copy &= w.cause != NULL;
    d->suspect = false;
    return w.cause != NULL;
}

int log_check_segment(struct segment *s)
{
    struct log *l = log_of(s->log);
    int64_t base = s->base_offset;
    uint64_t id = s->file_id;
    if (gate_is_taken(&l->gate) || !gate_enter(&l->gate))
        return -ECANCELED;
    segment_hold(s);
    int rc = check_held(s);
    segment_release(s);
    gate_leave(&l->gate);
    s = log_segment_at(l, base);
    return s && s->file_id == id ? rc : 0;
}
