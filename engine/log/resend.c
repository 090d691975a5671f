// Finds the original of a batch that an idempotent producer has resent, when the producer state no longer lists it (resend.h). In a
// fiber:
// 1. `locate` looks for the producer's batch with the same epoch and sequence number. Headers can only be read forwards, so it goes back
//    through a segment in growing steps of offsets. Between segments, the producer snapshot says where the producer's previous batch is.
//    The search ends at the original, or once it has met an earlier batch of the producer.
// 2. `verify` compares the stored batch with the resent one: by CRC, and if that differs, record by record.
//
// Both steps yield to other work. They end with -ECANCELED if the shard stops, the log closes or a truncation waits. A missing or damaged
// snapshot only makes the search read more. A damaged stored batch gives -EBADMSG, and its segment is reported for repair.
#include "engine/log/resend.h"

#include "engine/base/crc32c.h"
#include "engine/batch/compare.h"
#include "engine/log/log_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// Offsets that the first step backwards covers; each further step covers four times as many.
enum { FIRST_SPAN = 256 };
enum { PIECE_BYTES = 256 << 10 }; // bytes of a batch that are read or summed between two pauses

struct search {
    struct log *l;
    const struct batch_info *resent;
    struct producer_duplicate *original; // receives the offsets and the timestamp of the match
    int64_t before;                      // the original lies below this offset
    bool nearer;                         // this segment or its snapshot had a later batch of the producer
    bool over, found;                    // the search has ended; it has ended at the original
};

static int pause_search(void *log)
{
    struct log *l = log;
    if (reactor_turn_spent(l->env->r))
        fiber_yield();
    return l->env->stopping || gate_is_closed(&l->gate) || log_is_claimed(l, LOG_OP_TRUNCATE) ? -ECANCELED
                                                                                              : 0;
}

// ---- the batch with the same sequences ----------------------------------------------------------------------------------------
// Compares a stored batch of the producer with the resent one. The result is negative if the stored batch is earlier or of another epoch,
// 0 for the same sequence number, and positive if it is later. Sequence numbers wrap around.
static int compare(const struct search *x, int16_t epoch, int32_t base_sequence)
{
    if (epoch != x->resent->producer_epoch)
        return -1;
    int32_t ahead = batch_sequence_sub(base_sequence, x->resent->base_sequence);
    return ahead > INT32_MAX / 2 ? -1 : ahead;
}

// Ends the search at the batch with the same first sequence number. That is the original only if it spans as many offsets.
static void take(struct search *x, const struct producer_duplicate *batch)
{
    x->over = true;
    x->found = batch->last_offset - batch->base_offset == x->resent->last_offset_delta;
    *x->original = *batch;
}

// Looks at one header, in the order of the log. Returns true if the step ends here. After an earlier batch of the producer the step goes
// on, since the original may follow, but no further step is needed.
static bool visit(struct search *x, const struct batch_info *b)
{
    if (b->base_offset >= x->before)
        return true;
    if (b->producer_id != x->resent->producer_id || batch_info_is_control(b))
        return false;
    int order = compare(x, b->producer_epoch, b->base_sequence);
    if (order < 0) {
        x->over = true;
        return false;
    }
    x->nearer |= order > 0;
    if (!order)
        take(x, &(struct producer_duplicate){b->base_offset, batch_info_last_offset(b), b->max_timestamp});
    return true;
}

// Reads the headers of [from, x->before) in `s`.
static int step_back(struct search *x, struct segment *s, int64_t from)
{
    struct segment_scan scan = {.seg = s};
    struct batch_info b = {0};
    uint32_t pos = 0;
    int rc = from > s->base_offset ? log_find_batch(s, from, &pos, &b) : 0;
    for (; !rc && pos < s->size; pos += b.size) {
        rc = pause_search(x->l);
        if (!rc)
            rc = segment_scan_header(&scan, pos, &b);
        if (rc || visit(x, &b))
            break;
    }
    free(scan.buf);
    x->before = from;
    return rc == -ENOENT ? 0 : rc;
}

// The snapshot at x->before has the producer's last batch below that offset. Without a usable snapshot the search just goes on.
static int follow_snapshot(struct search *x)
{
    struct producer_state state;
    struct producer_duplicate last;
    int32_t sequence;
    producer_state_init(&state, 0);
    int rc = log_read_snapshot(x->l, x->before, &state);
    const struct producer_entry *e = rc ? NULL : producer_state_find(&state, x->resent->producer_id);
    int order = e && producer_entry_oldest(e, &last, &sequence) ? compare(x, e->epoch, sequence) : -1;
    producer_state_destroy(&state);
    if (rc)
        return rc == -ENOENT || rc == -EBADMSG ? 0 : rc;
    if (order < 0) {
        x->over = true;
    } else if (order == 0) {
        take(x, &last);
    } else {
        x->before = SL_MIN(x->before, last.base_offset);
        x->nearer = true;
    }
    return 0;
}

static int search_segment(struct search *x, struct segment *s)
{
    int rc = 0;
    x->nearer = false;
    segment_hold(s);
    for (int64_t span = FIRST_SPAN; !rc && !x->over && x->before > s->base_offset;
         span = SL_MIN(span, INT64_MAX / 4) * 4)
        rc = step_back(x, s, SL_MAX(x->before - span, s->base_offset));
    segment_release(s);
    return rc || x->over || !x->before ? rc : follow_snapshot(x);
}

// Returns an enum resend_result or -errno. Here RESEND_FOUND says only that *original has the same sequence numbers.
static int locate(struct log *l, struct resent_batch *resent, struct producer_duplicate *original)
{
    struct search x = {.l = l, .resent = &resent->info, .original = original, .before = resent->before};
    int rc = 0;
    x.before = resent->so_far.before ? resent->so_far.before : x.before;
    // Segments that are read only because a snapshot is missing do not count, so the last five batches are always reached.
    for (uint32_t n = resent->so_far.segments, read = 0; !rc && !x.over && x.before > 0; n += x.nearer) {
        struct segment *s = log_segment_for(l, x.before - 1, NULL);
        if (!s || n == RESEND_SEGMENTS_MAX)
            return s ? RESEND_TOO_FAR : RESEND_NOT_STORED;
        if (read++ == RESEND_SEGMENTS_MAX) {
            resent->so_far.before = x.before;
            resent->so_far.segments = n;
            return RESEND_UNFINISHED;
        }
        rc = search_segment(&x, s);
    }
    return rc ? rc : x.found ? RESEND_FOUND : RESEND_NOT_STORED;
}

// ---- its contents -------------------------------------------------------------------------------------------------------------
// The candidate for the original: its segment, byte position and header.
struct stored {
    struct segment *segment;
    uint32_t pos;
    struct batch_info info;
};

// Computes the CRC that the resent batch would have with the stored batch's timestamps. So a batch that got LogAppendTime is matched
// without reading its records, whatever its size.
static int crc_as_stored(struct log *l, const struct resent_batch *resent, const struct batch_info *stored,
                         uint32_t *crc)
{
    uint8_t header[BATCH_HEADER_SIZE];
    uint32_t size = resent->info.size;
    int rc = 0;
    memcpy(header, resent->bytes, sizeof(header));
    batch_set_attributes(
        header, (uint16_t)(resent->info.attributes | (stored->attributes & BATCH_ATTR_LOG_APPEND_TIME)));
    batch_set_base_timestamp(header, stored->base_timestamp);
    batch_set_max_timestamp(header, stored->max_timestamp);
    *crc = crc32c(0, header + BATCH_ATTRIBUTES, sizeof(header) - BATCH_ATTRIBUTES);
    for (uint32_t at = sizeof(header); !rc && at < size; at += PIECE_BYTES) {
        *crc = crc32c(*crc, resent->bytes + at, SL_MIN(size - at, (uint32_t)PIECE_BYTES));
        rc = pause_search(l);
    }
    return rc;
}

// Reads the whole stored batch and checks its CRC, because a damaged batch must not pass for another producer's.
static int read_stored(struct log *l, const struct stored *b, uint8_t *out)
{
    uint32_t crc = 0;
    for (uint32_t at = 0; at < b->info.size; at += PIECE_BYTES) {
        uint32_t n = SL_MIN(b->info.size - at, (uint32_t)PIECE_BYTES), skip = at ? 0 : BATCH_ATTRIBUTES;
        int rc = pause_search(l);
        if (!rc)
            rc = segment_read_bytes(b->segment, b->pos + at, out + at, n);
        if (rc)
            return rc;
        crc = crc32c(crc, out + at + skip, n - skip);
    }
    return crc == b->info.crc && batch_size(out) == b->info.size ? 0 : segment_suspect(b->segment);
}

static int compare_records(struct log *l, const struct resent_batch *resent, const struct stored *b)
{
    static const int RESULTS[] = {
        [BATCH_DIFFERS] = RESEND_DIFFERS, [BATCH_SUBSET] = RESEND_NOT_STORED, [BATCH_EQUAL] = RESEND_FOUND};
    if (resent->memory_max && b->info.size > resent->memory_max / 2)
        return RESEND_TOO_LARGE;
    uint8_t *bytes = malloc(b->info.size);
    int rc = bytes ? read_stored(l, b, bytes) : -ENOMEM;
    if (!rc)
        rc = batch_compare(&(struct batch_comparison){.stored = bytes,
                                                      .sent = resent->bytes,
                                                      .memory_max = resent->memory_max / 4,
                                                      .pause = pause_search,
                                                      .arg = l});
    free(bytes);
    if (rc == -EFBIG)
        return RESEND_TOO_LARGE;
    return rc < 0 ? rc : RESULTS[rc];
}

static int compare_stored(struct log *l, const struct resent_batch *resent, const struct stored *b)
{
    uint32_t crc;
    if (batch_info_is_transactional(&b->info) != batch_info_is_transactional(&resent->info))
        return RESEND_DIFFERS;
    int rc = crc_as_stored(l, resent, &b->info, &crc);
    if (rc)
        return rc;
    return crc == b->info.crc && resent->info.size == b->info.size ? RESEND_FOUND
                                                                   : compare_records(l, resent, b);
}

// Compares the batch at `base_offset` with the resent one. That batch may be gone, if only a snapshot has named it.
static int verify(struct log *l, const struct resent_batch *resent, int64_t base_offset)
{
    struct stored b = {.segment = log_segment_for(l, base_offset, NULL)};
    if (!b.segment)
        return RESEND_NOT_STORED;
    segment_hold(b.segment);
    int rc = log_find_batch(b.segment, base_offset, &b.pos, &b.info);
    if (!rc && b.info.base_offset == base_offset && b.info.producer_id == resent->info.producer_id)
        rc = compare_stored(l, resent, &b);
    else if (!rc || rc == -ENOENT)
        rc = RESEND_NOT_STORED;
    segment_release(b.segment);
    return rc;
}

int log_find_resent(struct log *l, struct resent_batch *resent, struct producer_duplicate *original)
{
    if (!gate_enter(&l->gate))
        return -ECANCELED;
    int rc = locate(l, resent, original);
    if (rc == RESEND_FOUND && !SL_CANARY(RESEND_NOT_COMPARED))
        rc = verify(l, resent, original->base_offset);
    gate_leave(&l->gate);
    return rc;
}
