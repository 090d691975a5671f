// Walks over a log's segments in small steps, and checks their batches as they are on disk, to find silent corruption (scrub.h).
//
// Each step reads one window of the present segment with O_DIRECT, validates its batches (engine/log/check.h), and compares the indexes
// with them (indexes.c). At a segment's end its *auxiliary* files, the indexes and the producer snapshot, are checked and replaced if
// need be (indexes.c, files.c). The last step checks the partition's own files. The log may change between steps, so the segment is
// looked up anew each time.
//
// A bad batch, a read error, or a short or missing file is reported to the caller as a damaged segment, and the pass goes on with the
// next one. A position that was saved before a restart may belong to another file, so after a mismatch there the segment is first checked
// again from its beginning. An *interruption* (a shutdown, an operation that takes the log, or a shortage) is returned, and the caller
// repeats the step.
#include "engine/log/scrub/scrub_private.h"

#include "engine/base/file_names.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"

#include <string.h>

uint64_t log_scrub_cost(const struct log *l, const struct scrub_position *at)
{
    uint64_t cost = SCRUB_FILES_COST;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        const struct segment *s = l->segments[i];
        if (s->base_offset >= at->segment)
            cost += (uint64_t)s->size + SCRUB_FILES_COST;
        if (s->base_offset == at->segment)
            cost -= SL_MIN((uint64_t)at->pos, (uint64_t)s->size);
    }
    return cost;
}

struct log_scrub *log_scrub_begin(const struct scrub_position *at, int64_t end)
{
    struct log_scrub *x = must_calloc(1, sizeof(*x));
    x->at = *at;
    x->end = end;
    x->resumed = at->pos > 0;
    return x;
}

// ---- from segment to segment --------------------------------------------------------------------------------------------------
// Makes `s` the present segment. The check starts at its first byte, unless the pass has just resumed at a saved position in `s`.
static void enter(struct log_scrub *x, const struct segment *s)
{
    x->resumed &= !x->entered && s->base_offset == x->at.segment && x->at.pos < s->flushed;
    if (!x->resumed)
        x->at = (struct scrub_position){.segment = s->base_offset,
                                        .next_offset = s->base_offset,
                                        .newest_ms = -1,
                                        .index[INDEX_OF_TIMES].value = -1};
    x->entered = true;
    x->file_id = s->file_id;
    x->rebuilds = s->index.rebuilds;
    x->check = batch_check_at(s, (uint32_t)x->at.pos, x->at.next_offset);
    x->fed = x->batch.size = 0;
    for (enum index_kind k = 0; k < INDEX_KINDS; k++)
        x->pieces[k].valid = false;
}

// Moves the position to the segment after `s`, or notes that all segments are done.
static void leave(const struct log *l, struct log_scrub *x, const struct segment *s)
{
    const struct segment *next = log_segment_behind(l, s->base_offset);
    x->segments_done = !next || next->base_offset > x->end;
    x->at = (struct scrub_position){.segment = x->segments_done ? x->end : next->base_offset};
    x->entered = x->resumed = x->restarted = false;
}

// Returns the segment to check, or NULL if none is left. A segment whose file was replaced is begun again, but only once: compaction may
// replace it again and again, and must not hold up the pass.
static struct segment *present_segment(const struct log *l, struct log_scrub *x)
{
    while (!x->segments_done && l->segments_n) {
        struct segment *holder = log_segment_for(l, x->at.segment, NULL);
        struct segment *s = holder ? holder : l->segments[0];
        if (x->entered && s->file_id == x->file_id)
            return s;
        bool replaced = x->entered && holder;
        if (!(replaced && x->restarted) && !(SL_CANARY(SCRUB_SKIPS_ACTIVE) && !s->finished)) {
            x->restarted = replaced;
            enter(x, s);
            return s;
        }
        leave(l, x, s);
    }
    return NULL;
}

// ---- batches ------------------------------------------------------------------------------------------------------------------
// Whether the file has nothing more for this pass. Write-back may have stopped anywhere in a batch.
static bool is_through(const struct log_scrub *x, const struct segment *s)
{
    uint32_t pos = (uint32_t)x->at.pos;
    if (x->fed)
        return pos + x->fed >= s->flushed;
    return x->at.next_offset >= x->end || pos >= s->flushed ||
           pos + segment_header_bytes(s, pos) > s->flushed;
}

// Checks the next `n` bytes of the file, at `p`. A header of which they have only a part is left for the next step.
static int check_bytes(struct log_scrub *x, struct segment *s, const uint8_t *p, uint32_t n)
{
    while (n && !is_through(x, s)) {
        uint32_t pos = (uint32_t)x->at.pos;
        if (!x->fed && n < segment_header_bytes(s, pos))
            break;
        if (!x->fed && segment_header_check(s, pos, p, &x->batch))
            return -EBADMSG;
        uint32_t take = SL_MIN(n, x->batch.size - x->fed);
        if (!batch_check_feed(&x->check, s, p, take))
            return -EBADMSG;
        p += take;
        n -= take;
        x->fed += take;
        if (x->fed < x->batch.size)
            break;
        x->fed = 0;
        x->at.newest_ms = SL_MAX(x->at.newest_ms, x->batch.max_timestamp);
        int rc = scrub_indexes_on_batch(x, s);
        if (rc || scrub_segment_left(s)) {
            x->check = batch_check_at(s, pos, x->at.next_offset);
            return rc;
        }
        x->at.pos += x->batch.size;
        x->at.next_offset = batch_info_last_offset(&x->batch) + 1;
    }
    return 0;
}

// Reads and checks up to `bytes` of the segment. Returns 0 or -errno; every error but an interruption means damage.
static int check_window(struct log *l, struct log_scrub *x, struct segment *s, uint32_t bytes)
{
    char path[SL_PATH_BYTES];
    uint8_t *p = NULL;
    uint32_t pos = (uint32_t)x->at.pos + x->fed, from = SL_ALIGN_DOWN(pos, (uint32_t)IO_BLOCK);
    uint32_t n = SL_MIN(bytes, s->flushed - from);
    segment_path(s, SEG_LOG, path, sizeof(path));
    int rc = scrub_read(l, fio_open(path, IO_RDONLY | IO_DIRECT, 0), from, n, &p);
    if (rc >= 0 && !scrub_segment_left(s))
        rc = (uint32_t)rc < n ? -EBADMSG : check_bytes(x, s, p + (pos - from), n - (pos - from));
    free(p);
    return SL_MIN(rc, 0);
}

static int check_auxiliary(struct log *l, struct log_scrub *x, struct segment *s, bool damaged)
{
    int rc = damaged ? 0 : scrub_indexes_end(x, s); // a repair writes new indexes
    if (!rc)
        rc = scrub_txnindex(l, s);
    return rc ? rc : scrub_snapshot(l, s->base_offset, !x->any_damaged);
}

static int step_in_segment(struct log *l, struct log_scrub *x, struct segment *s, uint32_t bytes,
                           struct scrub_step *out)
{
    int64_t began = x->at.pos + x->fed;
    int rc = is_through(x, s) ? 0 : check_window(l, x, s, bytes);
    if (scrub_is_interrupted(rc))
        return rc;
    if (scrub_segment_left(s))
        return 0;
    if (x->resumed && (rc || x->at.index_damaged)) {
        enter(x, s);
        return 0;
    }
    out->cost = (uint64_t)(x->at.pos + x->fed - began);
    if (!rc && !is_through(x, s))
        return 0;
    out->found = rc != 0;
    out->damage = (struct log_damage){.segment = s->base_offset};
    out->cost += SCRUB_FILES_COST;
    x->any_damaged |= out->found;
    rc = check_auxiliary(l, x, s, out->found);
    if (!rc || out->found)
        leave(l, x, s);
    return out->found ? 0 : rc;
}

static int step(struct log *l, struct log_scrub *x, uint32_t bytes, struct scrub_step *out)
{
    // While compaction holds this lock, its new segment is in the log before its files have their final names.
    fiber_lock(&l->io_lock);
    struct segment *s = present_segment(l, x);
    fiber_unlock(&l->io_lock);
    // A failure, a stop or the log's deletion may have left those renames unfinished.
    if (l->env->failed || l->env->stopping || gate_is_taken(&l->gate))
        return -ECANCELED;
    if (s) {
        segment_hold(s);
        int rc = step_in_segment(l, x, s, bytes, out);
        segment_release(s);
        return rc;
    }
    out->cost = SCRUB_FILES_COST;
    out->done = true;
    return scrub_partition_files(l);
}

int log_scrub_step(struct log *l, struct log_scrub *x, uint32_t bytes, struct scrub_step *out)
{
    SL_ASSERT(bytes >= 2 * IO_BLOCK && bytes % IO_BLOCK == 0);
    *out = (struct scrub_step){0};
    if (gate_is_taken(&l->gate))
        return -ECANCELED;
    gate_join(&l->gate);
    int rc = step(l, x, bytes, out);
    gate_leave(&l->gate);
    out->at = x->at;
    return rc;
}

// ---- one file ------------------------------------------------------------------------------------------------------------------
// Replaces the index or snapshot file that has the offset `base` and this suffix in its name.
static int replace_of_segment(struct log *l, int64_t base, const char *suffix)
{
    fiber_lock(&l->io_lock); // waits for compaction's renames, as `step` does
    struct segment *s = log_segment_for(l, base, NULL);
    fiber_unlock(&l->io_lock);
    bool is_base = s && s->base_offset == base;
    if (!strcmp(suffix, ".snapshot"))
        return scrub_snapshot(l, base, is_base);
    if (!is_base)
        return 0;
    enum index_kind kind = !strcmp(suffix, ".index") ? INDEX_OF_OFFSETS : INDEX_OF_TIMES;
    segment_hold(s);
    int rc = !strcmp(suffix, ".txnindex") ? scrub_txnindex(l, s) : scrub_indexes_replace(s, 1 << kind);
    segment_release(s);
    return rc;
}

int log_scrub_unreadable(struct log *l, const char *name)
{
    int64_t base = file_name_offset(name);
    if (gate_is_taken(&l->gate))
        return -ECANCELED;
    gate_join(&l->gate);
    int rc = base < 0 ? scrub_partition_files(l) : replace_of_segment(l, base, name + FILE_OFFSET_DIGITS);
    gate_leave(&l->gate);
    return rc;
}
