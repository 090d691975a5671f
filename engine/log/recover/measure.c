// Measures at startup what a log's files hold: its start, end and size, and any gap of offsets between two segments. judge.c compares the
// result with what is expected, to notice lost records. The contracts are in judge.h.
//
// A log with the expected size and end is not read. Otherwise, unless the topic is known to be compacted, the last batch headers of each
// segment that the journal does not account for are read. A segment that ends before the next one begins gets `lacks_end`, and
// log_next_finding later hands it to the repair.
//
// Compaction leaves gaps too. So in a compacted log a loss shows only in the size, or in a *lone index*, an index file without its
// segment. A file that cannot be read has an unknown end (-1), which never counts as a gap.
#include "engine/log/recover/judge.h"

#include "engine/base/path_sizes.h"
#include "engine/batch/filler.h"
#include "engine/log/clean/repair.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/recover.h"
#include "engine/log/recover/reused.h"

#include <stdlib.h>

// The position in the last entry of a segment's index; 0 if there is none.
static uint64_t last_indexed(const char *dir, int64_t base)
{
    char path[SL_PATH_BYTES];
    uint8_t position[4];
    struct io_stat st;
    text_segment_path(path, sizeof(path), dir, base, "index");
    io_file f = fio_stat(path, &st) || st.size < OFFSET_INDEX_ENTRY_SIZE ? -1 : fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return 0;
    int n = fio_read(f, position, sizeof(position), st.size - sizeof(position));
    (void)fio_close(f);
    return n == (int)sizeof(position) ? be32_load(position) : 0;
}

// Follows the batch headers from `position`, and sets *end to the offset after the last whole batch. *Fillers*, batches that only stand
// in for lost offsets, count only `with_fillers`. *end becomes -1 after damage or an old message format, which prove nothing here, and
// the result is then true. Otherwise it says whether the headers lead exactly to the end of the file.
static bool walk(io_file f, uint64_t position, uint64_t size, bool with_fillers, int64_t *end)
{
    uint8_t header[BATCH_HEADER_SIZE];
    while (position + sizeof(header) <= size) {
        if (fio_read(f, header, sizeof(header), position) != (int)sizeof(header) ||
            batch_magic(header) != BATCH_MAGIC_V2 ||
            batch_length(header) < BATCH_HEADER_SIZE - BATCH_LOG_OVERHEAD) {
            *end = -1;
            return true;
        }
        position += batch_size(header);
        bool is_filler = batch_producer_id(header) == FILLER_PRODUCER_ID;
        if (position <= size && (with_fillers || !is_filler))
            *end = (int64_t)(be64_load(header) + (uint64_t)batch_last_offset_delta(header) + 1);
        if (position == size)
            return true;
    }
    return false;
}

// Returns the offset after the last batch of the segment `base`, whose file has `size` bytes, or -1 if that is not known.
static int64_t end_of(const char *dir, int64_t base, uint64_t size, bool with_fillers)
{
    char path[SL_PATH_BYTES];
    int64_t end = base;
    text_segment_path(path, sizeof(path), dir, base, "log");
    io_file f = SL_CANARY(COPY_GAP_UNNOTICED) ? -1 : fio_open(path, IO_RDONLY, 0);
    if (f < 0)
        return -1;
    // The walk is repeated from the first byte if the file was truncated, the index is wrong, or only fillers follow its last entry.
    if (!walk(f, last_indexed(dir, base), size, with_fillers, &end) || (!with_fillers && end == base))
        (void)walk(f, 0, size, with_fillers, &end);
    (void)fio_close(f);
    return end < base ? -1 : end;
}

int64_t recover_end_of(const char *dir, int64_t base, uint64_t size)
{
    return end_of(dir, base, size, true);
}

int64_t recover_end_of_records(const char *dir, int64_t base, uint64_t size)
{
    return end_of(dir, base, size, false);
}

// Returns whether offsets above the log start are missing between `end` and `next`. `f` keeps the first such gap.
static bool note_gap(struct log_found *f, int64_t end, int64_t next)
{
    bool is_gap = end >= 0 && SL_MAX(end, f->start) < next && !SL_CANARY(HOLE_IN_PLACE_LEADS);
    if (is_gap && !f->gap_upto) {
        f->gap_from = SL_MAX(end, f->start);
        f->gap_upto = next;
    }
    return is_gap;
}

struct log_found log_outline(const struct log *l)
{
    struct log_found f = {.exists = true,
                          .lacks_bytes = l->bytes_missing > 0,
                          .start = l->log_start,
                          .end = l->appended.offset,
                          .epoch = epoch_cache_latest(&l->epochs),
                          .first_dirty = log_first_dirty(l),
                          .epochs_start = l->epochs.count && !l->tier ? l->epochs.e[0].start_offset : 0,
                          .compaction = l->cfg.provisional ? LOG_POLICY_UNKNOWN : LOG_NOT_COMPACTED};
    if (l->cfg.compacted || l->was_compacted)
        f.compaction = LOG_COMPACTED;
    for (uint32_t i = 0; i < l->segments_n; i++) // a later start does not find those below the log start
        if (i + 1 == l->segments_n || l->segments[i + 1]->base_offset > l->log_start)
            f.bytes += l->segments[i]->size;
    return f;
}

// Returns whether offsets are missing among the segment's first batches too, which shows that it was compacted. A log may not know that
// otherwise, as after a crash of an earlier release.
static bool is_sparse(struct segment *s)
{
    struct segment_scan scan = {.seg = s};
    struct batch_info b;
    int64_t next = s->base_offset;
    bool sparse = false;
    for (uint32_t pos = 0; !sparse && pos < SL_MIN(s->size, (uint32_t)SEGMENT_SCAN_WINDOW / 2) &&
                           !segment_scan_header(&scan, pos, &b);
         pos += b.size) {
        next += batch_info_is_control(&b) ? b.last_offset_delta + INT64_C(1) : b.record_count;
        sparse = batch_info_last_offset(&b) >= next;
    }
    free(scan.buf);
    (void)segment_close(s);
    return sparse;
}

bool log_note_lone_index(struct log *l, int64_t base)
{
    struct segment *s = log_segment_at(l, base);
    if (!s || s == log_active(l) || s->touched || base <= SL_MAX(s->base_offset, l->log_start))
        return false;
    int64_t end = recover_end_of(l->dir, s->base_offset, s->size);
    if (end < 0 || end > base)
        return false;
    s->lacks_end = true;
    return true;
}

// The gaps that log_note_lone_index has found come first, since the others may be compaction's.
static void note_certain_gap(const struct log *l, struct log_found *f)
{
    for (uint32_t i = 0; i + 1 < l->segments_n && !f->has_lone_index; i++) {
        const struct segment *s = l->segments[i];
        f->has_lone_index = s->lacks_end && note_gap(f, recover_end_of(l->dir, s->base_offset, s->size),
                                                     log_segment_end(l, s));
        f->lone_index = f->gap_from;
    }
}

// Returns whether the segment's end need not be read. The journal accounts for every byte of a segment that the replay has written to,
// and for the total size of the segments below sized_end (summary.h). A segment that begins below the log start is read anyway: in that
// total it could stand in for its missing successor.
static bool is_accounted_for(const struct log *l, const struct segment *s)
{
    return s->touched || (!s->lacks_end && s->base_offset >= l->log_start && s->base_offset < l->sized_end);
}

static void report_reads(const struct log *l)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i + 1 < l->segments_n; i++)
        n += !is_accounted_for(l, l->segments[i]);
    if (n > 1)
        sl_log(SL_INFO, "log",
               "the size of closed segments is not known or has changed, so their ends are read "
               "partition=%s-%d segments=%u",
               l->topic, l->partition, n);
}

// Picks the gap that is the loss in a log that was compacted. Compaction leaves its gaps below the first dirty offset, so the loss is the
// only gap beyond that offset, or the only gap of all. Otherwise gap_is_unsure is set.
static void choose_gap(const struct log *l, int64_t first_dirty, struct log_found *f)
{
    const struct segment *last = NULL;
    uint32_t gaps = 0, dirty = 0;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        if (!l->segments[i]->lacks_end)
            continue;
        last = l->segments[i];
        gaps++;
        dirty += log_segment_end(l, last) > first_dirty;
    }
    int64_t from = gaps > 1 && dirty == 1 ? recover_end_of(l->dir, last->base_offset, last->size) : -1;
    f->gap_is_unsure = gaps > 1 && from < 0;
    if (from < 0)
        return;
    f->gap_upto = log_segment_end(l, last);
    f->gap_from = SL_MIN(from, f->gap_upto - 1);
}

struct log_found log_measure(struct log *l, const struct log_expected *e)
{
    struct log_found f = log_outline(l);
    struct recover_dir d = {0};
    if (f.bytes == e->bytes && f.end == e->end)
        return f;
    if (store_kind(l->env->store) == STORE_CLEAN && !recover_list(l->dir, &d))
        f.has_lone_index = recover_find_lone_index(&d, &f.lone_index);
    recover_dir_free(&d);
    note_certain_gap(l, &f);
    bool is_located = f.gap_upto > 0;
    if (!l->cfg.compacted)
        report_reads(l);
    // The last run may have ended while a gap waited for its repair, and nothing else would show that again.
    if (e->by_journal && !l->sized_end && l->cfg.provisional)
        f.compaction = LOG_POLICY_UNKNOWN;
    for (uint32_t i = 0; i < l->segments_n && !l->cfg.compacted; i++) {
        struct segment *s = l->segments[i];
        int64_t next = i + 1 < l->segments_n ? l->segments[i + 1]->base_offset : f.end;
        s->lacks_end =
            !is_accounted_for(l, s) && note_gap(&f, recover_end_of(l->dir, s->base_offset, s->size), next);
        if ((s->lacks_end || (i && l->segments[i - 1]->lacks_end)) && f.compaction != LOG_COMPACTED &&
            is_sparse(s))
            f.compaction = LOG_COMPACTED;
    }
    bool was_compacted = l->was_compacted || f.compaction == LOG_COMPACTED;
    if (was_compacted && !is_located)
        choose_gap(l, e->first_dirty, &f);
    // Gaps and missing bytes are remembered only if they may be a loss. On a cluster node, whose topic settings are still provisional,
    // that is any finding that needs action. A standalone broker remembers only LOG_GAP, so that each startup reports it again.
    enum log_finding finding = log_compare(e, &f).finding;
    enum log_verdict verdict = log_verdict_of(finding, LOG_REPLICA, e->by_journal);
    bool stays_known = l->cfg.provisional ? verdict != LOG_SERVE : finding == LOG_GAP;
    int64_t missing = SL_MAX(l->bytes_missing, e->bytes - f.bytes);
    l->bytes_missing = stays_known && verdict == LOG_REPAIR && (was_compacted || finding == LOG_GAP)
                           ? SL_MAX(missing, 1)
                           : 0;
    for (uint32_t i = 0; i < l->segments_n; i++)
        l->segments[i]->lacks_end &= stays_known;
    return f;
}

// Returns the size of segment `i`. If it overwrites the file of a deleted segment, the old bytes behind its end do not count (S19). Such
// a file without a new batch still does not count as empty, since its first batch may be damaged.
static int64_t bytes_of(const char *dir, const struct recover_dir *d, uint32_t i)
{
    int64_t length = (int64_t)d->sizes[i];
    int64_t end =
        recover_is_marked(d, d->logs.v[i]) ? reused_measure(dir, d->logs.v[i], d->sizes[i]) : length;
    if (end < 0)
        return length;
    return end ? end : SL_MIN(length, (int64_t)IO_BLOCK);
}

struct log_found log_measure_files(const char *dir, bool compacted)
{
    struct recover_dir d = {0};
    struct epoch_cache epochs = {0};
    struct log_found f = {.exists = !recover_list(dir, &d),
                          .compaction = compacted ? LOG_COMPACTED : LOG_NOT_COMPACTED};
    f.epoch = recover_read_epochs(dir, &epochs) ? -1 : epoch_cache_latest(&epochs);
    f.snapshot_end = recover_last_snapshot(&d);
    f.has_lone_index = recover_find_lone_index(&d, &f.lone_index);
    f.start = f.end = d.logs.n ? d.logs.v[0] : 0;
    for (uint32_t i = 0; f.exists && i < d.logs.n; i++) {
        (void)note_gap(&f, f.end, d.logs.v[i]);
        f.end = recover_end_of(dir, d.logs.v[i], d.sizes[i]);
        f.bytes += bytes_of(dir, &d, i);
    }
    epoch_cache_destroy(&epochs);
    recover_dir_free(&d);
    return f;
}

bool log_next_finding(struct log *l, bool only_replica, uint32_t *i, struct log_damage *out)
{
    while (*i < l->segments_n) {
        struct segment *s = l->segments[(*i)++];
        *out = (struct log_damage){.segment = s->base_offset, .gap = s->lacks_end && !l->cfg.compacted};
        s->lacks_end = false;
        // The first segment is an empty stand-in. No bytes are removed, so the new start needs no journal entry (S3).
        if (only_replica && out->gap && !s->size && *i == 1)
            log_move_start(l, SL_MIN(log_segment_end(l, s), l->visible.offset));
        if (out->gap || s->unverified)
            return true;
    }
    return false;
}
