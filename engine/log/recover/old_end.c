// A standalone broker's log that has lost its last records continues where it ended (judge.h). Otherwise new records would get
// offsets that groups have committed, and be skipped.
//
// The last lost offset gets a filler, in a segment of its own. Without a batch there, a consumer that reads to the end would wait
// before the gap until the next write. If the lost files are put back, the next start removes that segment.
// A crash at any step leaves a log that has its end, or that the next start finds short again.
#include "engine/log/recover/judge.h"

#include "engine/base/path_sizes.h"
#include "engine/batch/filler.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/recover.h"

#include <stdlib.h>

// Later snapshots know producers whose batches are gone, and an index without its segment would report the loss at every start.
static int drop_leftovers(struct log *l)
{
    struct recover_dir d = {0};
    int64_t last = l->segments_n ? log_active(l)->base_offset : -1;
    int rc = recover_list(l->dir, &d);
    rc = rc ? rc : recover_unlink_snapshots(l, &d, l->appended.offset + 1, INT64_MAX);
    for (uint32_t i = 0; i < d.indexes.n && !rc; i++)
        rc = d.indexes.v[i] > last ? recover_unlink_segment(l, d.indexes.v[i]) : 0;
    recover_dir_free(&d);
    return rc;
}

static int add_segment(struct log *l, int64_t base, const uint8_t *batch, uint32_t bytes)
{
    char path[SL_PATH_BYTES];
    if (log_active(l)->base_offset == base) // it is empty
        segment_retire(l->segments[--l->segments_n]);
    text_segment_path(path, sizeof(path), l->dir, base, "log");
    int rc = recover_unlink_segment(l, base); // its indexes may be left
    rc = rc ? rc : fio_write_file(path, batch, bytes);
    struct segment *s = rc ? NULL : recover_add_segment(l, base, bytes, &rc);
    rc = rc ? rc : segment_rebuild_index(s);
    rc = rc ? rc : segment_put_indexes(s, true);
    return rc ? rc : segment_close(s);
}

static int add_filler(struct log *l, int64_t offset)
{
    uint8_t batch[FILLER_BYTES_MAX];
    struct producer_completed done;
    uint32_t bytes = filler_make(batch, offset, 1, log_newest_time(l));
    int32_t epoch = epoch_cache_for_offset(&l->epochs, offset);
    batch_set_leader_epoch(batch, epoch);
    int rc = add_segment(l, offset, batch, bytes);
    return rc ? rc : producer_state_apply_batch(&l->producers, batch, bytes, &done);
}

bool log_may_continue(const struct log *l)
{
    const struct tier_state *tier = l->tier;
    bool asks_store = !l->segments_n && tier && (tier->file.remote || !tier->has_file);
    return !l->cfg.mirror && !asks_store;
}

// An empty segment keeps the log start. A higher one would delete the segments if they are put back.
static int keep_start(struct log *l, int64_t start)
{
    int rc = recover_add_empty(l, start);
    if (rc)
        return rc;
    recover_set_end(l, start);
    log_move_start(l, start);
    return 0;
}

int log_continue_at(struct log *l, int64_t start, int64_t end)
{
    SL_ASSERT(l->appended.offset < end);
    int rc = drop_leftovers(l);
    if (!rc && !l->segments_n)
        rc = keep_start(l, SL_MIN(SL_MAX(start, INT64_C(0)), end));
    if (!rc && l->appended.offset < end) {
        rc = add_filler(l, end - 1);
        rc = rc ? rc : recover_add_empty(l, end);
    }
    if (rc)
        return rc;
    l->producers.end_offset = end;
    recover_set_end(l, end);
    log_restore_high_watermark(l, end);
    return log_keep_producers(l);
}

static bool is_lone_filler(const struct log *l, const struct recover_dir *d, uint32_t i)
{
    char path[SL_PATH_BYTES];
    uint8_t *batch = NULL;
    struct batch_info b;
    size_t n = 0;
    if (d->sizes[i] > FILLER_BYTES_MAX || d->logs.v[i + 1] != d->logs.v[i] + 1)
        return false;
    text_segment_path(path, sizeof(path), l->dir, d->logs.v[i], "log");
    bool is = d->sizes[i] && !fio_read_file(path, FILLER_BYTES_MAX, &batch, &n) &&
              !batch_parse(batch, n, &b) && b.size == n && batch_info_is_filler(&b) &&
              batch_info_last_offset(&b) == d->logs.v[i];
    free(batch);
    return is;
}

int recover_drop_covered_fillers(struct log *l, const struct recover_dir *d, bool *dropped)
{
    int rc = 0;
    for (uint32_t i = 1; i + 1 < d->logs.n && !rc; i++) {
        int64_t base = d->logs.v[i];
        if (!is_lone_filler(l, d, i) || recover_is_marked(d, d->logs.v[i - 1]) ||
            recover_end_of(l->dir, d->logs.v[i - 1], d->sizes[i - 1]) != base + 1)
            continue;
        sl_log(SL_INFO, "log", "missing records are back partition=%s-%d to=%lld", l->topic, l->partition,
               (long long)base);
        *dropped = true;
        rc = recover_unlink(l, base, "index"); // left alone by a crash, it would look like a loss
        rc = rc ? rc : fio_sync_dir(l->dir);
        rc = rc ? rc : recover_unlink_segment(l, base);
        rc = rc ? rc : fio_sync_dir(l->dir);
    }
    return rc;
}
