// The scrubber's check of a segment's offset index and time index (scrub.h). It reads the files themselves, not the index cache.
//
// scrub.c calls scrub_indexes_on_batch for each valid batch, in order. Each index has a cursor, and its next entry must either describe
// that batch exactly or belong to a later one. The files of a *finished* (sealed and synced) segment must also be complete. Of any other
// segment, only the entries that count as written are compared.
//
// An index with a wrong entry or a read error is noted as damaged, and is not compared any further. At the segment's end both indexes are
// then removed and rebuilt from the batches, and the damaged file is reported. An I/O error in that write takes the log directory
// offline. An *interruption*, such as a shutdown or a read that finds no memory, is returned, and the step is repeated later.
#include "engine/log/scrub/scrub_private.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/path_sizes.h"

// scrub_position.index_damaged has the bit 1 << kind for each damaged file. This further bit asks for a rebuild without a report of
// damage.
enum { INEXACT = 1 << INDEX_KINDS };

static const uint32_t ENTRY_BYTES[INDEX_KINDS] = {OFFSET_INDEX_ENTRY_SIZE, TIME_INDEX_ENTRY_SIZE};

static void path_of(const struct segment *s, enum index_kind kind, char path[SL_PATH_BYTES])
{
    segment_path(s, kind == INDEX_OF_TIMES ? SEG_TIMEINDEX : SEG_INDEX, path, SL_PATH_BYTES);
}

// Notes that the index is damaged, and ends its comparison. Returns 0, which for next_entry means that there is no further entry.
static int set_damaged(struct log_scrub *x, enum index_kind kind)
{
    x->at.index_damaged |= 1 << kind;
    x->at.index[kind].matched = -1;
    return 0;
}

// Reads the piece of the index file that includes the byte position `pos`.
static int read_piece(struct segment *s, enum index_kind kind, uint64_t pos, struct index_piece *piece)
{
    char path[SL_PATH_BYTES];
    uint8_t *p = NULL;
    uint64_t written = (uint64_t)s->index.tables.of[kind].written * ENTRY_BYTES[kind];
    piece->pos = pos - pos % SCRUB_INDEX_BYTES;
    piece->final = s->finished;
    path_of(s, kind, path);
    int n = scrub_read(log_of(s->log), fio_open(path, IO_RDONLY | IO_DIRECT, 0), piece->pos,
                       SCRUB_INDEX_BYTES, &p);
    piece->valid = n >= 0;
    if (piece->valid) {
        piece->n = piece->final ? (uint32_t)n : (uint32_t)SL_MIN((uint64_t)n, written - piece->pos);
        memcpy(piece->bytes, p, piece->n);
    }
    free(p);
    return SL_MIN(n, 0);
}

static bool is_compared(const struct log_scrub *x, const struct segment *s, enum index_kind kind)
{
    int64_t matched = x->at.index[kind].matched;
    if (matched < 0 || s->index.rebuilds != x->rebuilds) // a reader has found the damage first
        return false;
    return s->finished || matched < s->index.tables.of[kind].written;
}

// Returns 1 with the first entry that has not been matched, 0 if there is none, or the error of an interruption.
static int next_entry(struct log_scrub *x, struct segment *s, enum index_kind kind, struct index_entry *e)
{
    struct index_piece *piece = &x->pieces[kind];
    if (!is_compared(x, s, kind)) {
        x->at.index[kind].matched = -1;
        return 0;
    }
    uint64_t pos = (uint64_t)x->at.index[kind].matched * ENTRY_BYTES[kind];
    if (!piece->valid || pos >= piece->pos + (piece->final ? SCRUB_INDEX_BYTES : piece->n)) {
        int rc = read_piece(s, kind, pos, piece);
        if (rc)
            return scrub_is_interrupted(rc) ? rc : set_damaged(x, kind);
    }
    uint64_t end = piece->pos + piece->n;
    if (pos + ENTRY_BYTES[kind] > end)
        return piece->final && pos == end ? 0 : set_damaged(x, kind);
    const uint8_t *p = piece->bytes + (pos - piece->pos);
    if (kind == INDEX_OF_TIMES)
        *e = (struct index_entry){.offset = be32_load(p + 8), .value = (int64_t)be64_load(p)};
    else
        *e = (struct index_entry){.offset = be32_load(p), .value = be32_load(p + 4)};
    return 1;
}

// Compares the index's next entry with the batch x->batch, and advances the cursor if they match. An entry's value is a byte position in
// the offset index, and the newest timestamp so far in the time index.
static int match_entry(struct log_scrub *x, struct segment *s, enum index_kind kind)
{
    struct index_entry e = {0};
    int rc = next_entry(x, s, kind, &e);
    if (rc <= 0)
        return rc;
    int64_t last = batch_info_last_offset(&x->batch) - s->base_offset;
    int64_t value = kind == INDEX_OF_TIMES ? x->at.newest_ms : x->at.pos;
    if (e.offset > last && e.value > value) // the entry belongs to a later batch
        return 0;
    // Kafka may write one entry for several batches that it appends together. Readers here would have to rebuild such an index.
    if (kind == INDEX_OF_OFFSETS && e.value == value && e.offset > last &&
        e.offset < segment_end_offset(s) - s->base_offset) {
        x->at.index_damaged |= INEXACT;
        e.offset = last;
    }
    // Some releases of Kafka name the newest record in a time entry, not its batch's last one.
    bool names_batch = kind == INDEX_OF_TIMES ? e.offset <= last : e.offset == last;
    if (!names_batch || e.value != value || value <= x->at.index[kind].value)
        return set_damaged(x, kind);
    x->at.index[kind].matched++;
    x->at.index[kind].value = value;
    return 0;
}

int scrub_indexes_on_batch(struct log_scrub *x, struct segment *s)
{
    // Only loading the index shows which entries count as written. If the load fails, no entry does.
    if (!s->finished && x->at.index[INDEX_OF_OFFSETS].matched >= 0)
        (void)segment_load_index(s);
    int rc = match_entry(x, s, INDEX_OF_OFFSETS);
    return rc ? rc : match_entry(x, s, INDEX_OF_TIMES);
}

// ---- the segment's end --------------------------------------------------------------------------------------------------------
// Returns whether the index is still being compared, and segment.index.bytes had room for another entry.
static bool could_have_more(const struct log_scrub *x, const struct segment *s, enum index_kind kind)
{
    int64_t matched = x->at.index[kind].matched;
    return matched >= 0 && (matched + 1) * ENTRY_BYTES[kind] <= s->log->cfg.segment_index_bytes;
}

// After a finished segment's last batch, no entry may be left over, and the time index must end with the newest timestamp unless it is
// full.
static int check_ends(struct log_scrub *x, struct segment *s)
{
    for (enum index_kind k = 0; k < INDEX_KINDS; k++) {
        struct index_entry e;
        int rc = next_entry(x, s, k, &e);
        if (rc < 0)
            return rc;
        if (rc)
            set_damaged(x, k);
    }
    if (could_have_more(x, s, INDEX_OF_TIMES) && x->at.index[INDEX_OF_TIMES].value < x->at.newest_ms)
        set_damaged(x, INDEX_OF_TIMES);
    return 0;
}

// Returns whether the offset index ends more than one interval before the last batch. That causes a rebuild, but is not reported as
// damage: index.interval.bytes may have been larger.
static bool ends_early(const struct log_scrub *x, const struct segment *s)
{
    int64_t last_batch = x->at.pos - x->batch.size;
    return could_have_more(x, s, INDEX_OF_OFFSETS) &&
           x->at.index[INDEX_OF_OFFSETS].value < last_batch - s->log->cfg.index_interval_bytes;
}

// An unfinished segment gets its files with the next checkpoint.
static int write_rebuilt(struct segment *s)
{
    int rc = s->finished ? segment_repair_indexes(s) : 0;
    return rc ? rc : fio_sync_dir(s->log->dir);
}

// Runs `change` under io_lock. Returns -ECANCELED if the segment has left the log or the directory has failed.
static int change_files(struct segment *s, int (*change)(struct segment *s))
{
    struct log *l = log_of(s->log);
    fiber_lock(&l->io_lock);
    int rc = scrub_segment_left(s) || l->env->failed ? -ECANCELED : change(s);
    if (rc == -EIO)
        log_broken(l, rc);
    fiber_unlock(&l->io_lock);
    return rc;
}

int scrub_indexes_replace(struct segment *s, int64_t damaged)
{
    int rc = change_files(s, segment_remove_indexes);
    if (!rc)
        rc = segment_rebuild_index_yielding(s);
    if (!rc)
        rc = change_files(s, write_rebuilt);
    if (rc == -ECANCELED)
        return rc;
    for (enum index_kind k = 0; k < INDEX_KINDS; k++) {
        char path[SL_PATH_BYTES];
        path_of(s, k, path);
        if (damaged & 1 << k)
            scrub_report(log_of(s->log), path, rc);
    }
    return 0;
}

// On a full disk a segment below the log start is finished without its indexes. Nothing reads it any more, so that is no damage.
static bool is_below_start(struct segment *s)
{
    const struct log *l = log_of(s->log);
    int64_t end = log_segment_end(l, s);
    return end >= 0 && end <= l->log_start;
}

int scrub_indexes_end(struct log_scrub *x, struct segment *s)
{
    bool whole = s->finished && s->size && x->at.pos == s->size;
    int rc = whole ? check_ends(x, s) : 0;
    if (rc || is_below_start(s) || !(x->at.index_damaged || (whole && ends_early(x, s))))
        return rc;
    // The segment's newest timestamp may come from a damaged entry. A rebuild never lowers it, because a rebuild checks no CRC. This pass
    // has checked every batch, so it may.
    if (whole && !x->resumed)
        s->max_timestamp = SL_MIN(s->max_timestamp, x->at.newest_ms);
    rc = scrub_indexes_replace(s, s->index.removed ? 0 : x->at.index_damaged);
    if (!rc)
        x->at.index_damaged = 0;
    return rc;
}
