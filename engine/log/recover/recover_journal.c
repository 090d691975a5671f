// Recovery of a log of ours: the checkpoint says how it was, the journal's entries what came after. Bytes of entries are
// laid over the segment blocks; entries behind the checkpoint's end also move the end, the producer state, the epochs and
// the index. Every file written is synced, and sealed ones are cut to their length again (S4, S9). Direct batches are looked at
// in the file: with their CRC where they are not confirmed, and where one does not hold, the log ends, unless the cache ring
// has it; else their header (direct.h).
#include "engine/log/recover/recover.h"

#include "engine/base/canary.h"
#include "engine/base/point.h"
#include "engine/base/sort.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// The header of a headless batch costs a read: of those that are confirmed, one in so many is looked at. Smaller ones than
// SAMPLE_UNIT count by their bytes.
enum { HEADLESS_SAMPLE = 64, SAMPLE_UNIT = 8 << 10 };
enum { LAID = 1 }; // a direct batch was written whole, so its edges need not be

static int broken(struct journal_recovery *r, const struct jentry *e, const char *what)
{
    return sl_fail(r->err, r->cap, -EUCLEAN,
                   "journal entry of %s-%d (segment %lld, position %u, offset %lld) %s: the journal and the "
                   "log do not fit together",
                   r->l->topic, r->l->partition, (long long)e->segment_base, e->position,
                   (long long)e->base_offset, what);
}

static struct segment *find_segment(struct log *l, int64_t base)
{
    struct segment *s = log_segment_for(l, base, NULL);
    return s && s->base_offset == base ? s : NULL;
}

static uint64_t file_size(const struct recover_dir *d, int64_t base)
{
    uint32_t at = SL_LOWER_BOUND(uint32_t, i, d->logs.n, d->logs.v[i] < base);
    return at < d->logs.n && d->logs.v[at] == base ? d->sizes[at] : 0;
}

// The segments that the checkpoint or a fence knows: those below the checkpoint's active one, or settled, were finished. The
// active one may be shorter in the file than the checkpoint says: what was allocated after the sync is durable only as
// entries, which are laid first.
static int load_segments(struct journal_recovery *r, const struct ckpt_log *c)
{
    struct log *l = r->l;
    int rc = 0;
    for (uint32_t i = 0; i < r->dir->logs.n && !rc; i++) {
        int64_t base = r->dir->logs.v[i];
        bool settled = base < r->ckpt_segment || base < r->settled,
             active = !settled && base == r->ckpt_segment;
        if (!settled && !active)
            break;
        struct segment *s =
            recover_add_segment(l, base, settled ? (uint32_t)r->dir->sizes[i] : c->end_position, &rc);
        if (s)
            s->index.trust = active ? INDEX_UNSYNCED : INDEX_DOUBTED;
        if (s && active) {
            s->allocated = (uint32_t)SL_MIN(r->dir->sizes[i], (uint64_t)UINT32_MAX);
            s->touched = true;
            s->max_timestamp = c->max_timestamp;
            s->max_timestamp_offset = c->max_timestamp_offset;
        }
    }
    return rc;
}

static int load_checkpoint(struct journal_recovery *r, const struct ckpt_log *c)
{
    struct log *l = r->l;
    int rc = 0;
    if (c->end_position && !find_segment(l, c->segment_base) && c->segment_base >= r->settled)
        return sl_fail(r->err, r->cap, -EUCLEAN,
                       "%s/%020lld.log is missing, %u bytes of it were checkpointed", l->dir,
                       (long long)c->segment_base, c->end_position);
    l->incarnation = SL_MAX(l->incarnation, c->incarnation);
    // No fence vouches for the checkpoint's start, so log_choose_start needs the epochs as they are.
    l->start_inferred = l->log_start < c->log_start && (l->tier || l->cfg.tiered || l->cfg.copy_disabled);
    l->log_start = SL_MAX(l->log_start, c->log_start);
    l->leader_epoch = c->leader_epoch;
    r->end = r->ckpt_end = c->end_offset;
    if (c->producers_len)
        rc = producer_state_snapshot_load(&l->producers, c->producers, c->producers_len, c->end_offset, 0,
                                          INT64_MAX);
    if (!rc && c->epochs_len)
        rc = epoch_cache_load(&l->epochs, c->epochs, c->epochs_len);
    if (rc && !r->err[0])
        snprintf(r->err, r->cap, "the checkpoint of %s-%d cannot be read", l->topic, l->partition);
    return rc;
}

// A segment that entries name and that the checkpoint did not know: its file was made by a roll.
static struct segment *new_segment(struct journal_recovery *r, const struct jentry *e, int *rc)
{
    struct segment *last = log_active(r->l);
    if (last && e->segment_base <= last->base_offset) {
        *rc = broken(r, e, "names a segment that is not the next one");
        return NULL;
    }
    struct segment *s = recover_add_segment(r->l, e->segment_base, 0, rc);
    if (s)
        s->allocated = (uint32_t)SL_MIN(file_size(r->dir, e->segment_base), (uint64_t)UINT32_MAX);
    return s;
}

// What is known of a direct batch without its records. It is not a control batch.
static void info_of(const struct jentry *e, struct batch_info *b)
{
    *b = (struct batch_info){.base_offset = e->base_offset,
                             .base_timestamp = e->max_timestamp,
                             .max_timestamp = e->max_timestamp,
                             .producer_id = e->producer_id,
                             .size = e->bytes,
                             .leader_epoch = e->leader_epoch,
                             .crc = e->crc,
                             .last_offset_delta = (int32_t)(e->last_offset - e->base_offset),
                             .base_sequence = e->base_sequence,
                             .record_count = e->record_count,
                             .attributes = e->attributes,
                             .producer_epoch = e->producer_epoch,
                             .magic = BATCH_MAGIC_V2};
}

// What a batch says of producers and epochs, and where the log ends.
static int recover_state(struct journal_recovery *r, const struct store_entry *se, struct batch_info *b)
{
    struct log *l = r->l;
    const struct jentry *e = &se->e;
    bool direct = !(e->flags & JE_INLINE);
    struct producer_completed done = {.first_offset = -1};
    if (e->base_offset < r->end)
        return broken(r, e, "does not continue the log");
    if (direct)
        info_of(e, b);
    else if (batch_parse(se->payload, e->bytes, b) || b->base_offset != e->base_offset)
        return broken(r, e, "holds no batch");
    int rc = direct ? producer_state_apply(&l->producers, b)
                    : producer_state_apply_batch(&l->producers, se->payload, e->bytes, &done);
    if (!rc)
        log_aborted_add(l, &done);
    // A lower one follows an epoch in which this replica led without a batch.
    if (!rc && b->leader_epoch >= 0 && b->leader_epoch != epoch_cache_latest(&l->epochs))
        rc = SL_MIN(epoch_cache_assign(&l->epochs, b->leader_epoch, b->base_offset), 0);
    if (rc)
        return rc;
    l->leader_epoch = SL_MAX(l->leader_epoch, b->leader_epoch);
    r->end = e->last_offset + 1;
    return 0;
}

static int apply_batch(struct journal_recovery *r, struct segment *s, const struct store_entry *se)
{
    struct log *l = r->l;
    const struct jentry *e = &se->e;
    struct batch_info b;
    if (e->position != s->size)
        return broken(r, e, "does not continue the log");
    int rc = recover_state(r, se, &b);
    if (rc)
        return rc;
    s->size += e->bytes;
    if (s->index.loaded)
        log_index_batch(l, s, e->position, &b);
    if (b.max_timestamp > s->max_timestamp) {
        s->max_timestamp = b.max_timestamp;
        s->max_timestamp_offset = e->last_offset;
    }
    return 0;
}

static bool is_confirmed(const struct journal_recovery *r, const struct jentry *e)
{
    return e->last_offset < SL_MAX(r->confirmed, r->ckpt_end);
}

static int lay(struct journal_recovery *r, struct segment *s, const struct store_entry *se)
{
    const struct jentry *e = &se->e;
    uint32_t head, tail;
    if (e->flags & JE_INLINE)
        return layer_put(&r->layer, s, e->position, se->payload, e->bytes);
    if (!jentry_held_edges(e, &head, &tail))
        return 0;
    if (e->flags & JE_HEADLESS && is_confirmed(r, e) && !SL_CANARY(REPLAY_REWRITES_HEAD))
        layer_skip_block(&r->layer, s, e->position);
    int rc = head ? layer_put(&r->layer, s, e->position, se->payload, head) : 0;
    return rc || !tail ? rc
                       : layer_put(&r->layer, s, e->position + e->bytes - tail, se->payload + head, tail);
}

static bool is_sampled(struct journal_recovery *r, const struct jentry *e)
{
    bool sampled = !r->sample_in;
    if (sampled)
        r->sample_in = HEADLESS_SAMPLE * SAMPLE_UNIT;
    r->sample_in -= SL_MIN(SL_MIN(e->bytes, (uint32_t)SAMPLE_UNIT), r->sample_in);
    return sampled;
}

// The process was killed before the batch's range was written. Then nothing from that range on was durable, so all that was acknowledged
// in the blocks which this rewrites is in the journal or in the ring (S5, S20). LAID; -EBADMSG: the ring does not have it.
static int lay_from_ring(struct journal_recovery *r, struct segment *s, const struct jentry *e)
{
    uint8_t *batch = NULL;
    struct store *store = r->l->env->store;
    int rc = store && !SL_CANARY(RING_TORN_KEPT) ? store_read_cached(store, e, &batch) : -ENOENT;
    if (rc)
        return rc == -ENOENT ? -EBADMSG : rc;
    SL_POINT("torn-batch-from-ring");
    rc = layer_put(&r->layer, s, e->position, batch, e->bytes);
    free(batch);
    return rc ? rc : LAID;
}

// A batch in the file alone: LAID; 0, also where the log ends before it.
static int check_direct(struct journal_recovery *r, struct segment *s, const struct store_entry *se)
{
    const struct jentry *e = &se->e;
    bool confirmed = is_confirmed(r, e);
    if (!(e->flags & JE_EDGES) || (e->attributes & BATCH_ATTR_CONTROL))
        return broken(r, e, "is of a kind that is not known");
    if (confirmed && e->flags & JE_HEADLESS && !is_sampled(r, e))
        return 0;
    int rc = direct_check(&r->window, s, se, !confirmed);
    if (rc == -EIO)
        return recover_unreadable(s, e->position, rc, r->err, r->cap);
    if (rc == -EBADMSG && !confirmed)
        rc = lay_from_ring(r, s, e);
    if (rc != -EBADMSG)
        return rc;
    if (confirmed)
        return sl_fail(r->err, r->cap, -EUCLEAN,
                       "%s/%020lld.log does not hold at position %u the batch of offset %lld, which was "
                       "synced there: the file is damaged",
                       r->l->dir, (long long)e->segment_base, e->position, (long long)e->base_offset);
    sl_log(SL_WARN, "log",
           "%s-%d ends at offset %lld: what follows was not written whole and never acknowledged",
           r->l->topic, r->l->partition, (long long)e->base_offset);
    r->cut = true;
    if (r->end < r->l->log_start && s->base_offset <= r->l->log_start && !SL_CANARY(TORN_SEGMENT_KEPT))
        r->l->torn_segment = s->base_offset;
    return 0;
}

// A batch below the log start was committed, and counts for producers and epochs even if its bytes are lost.
static int pass_torn(struct journal_recovery *r, const struct store_entry *se)
{
    bool counts = se->e.type == JE_BATCH && se->e.last_offset < r->l->log_start;
    return counts ? recover_state(r, se, &(struct batch_info){0}) : 0;
}

static int replay_entry(struct journal_recovery *r, const struct store_entry *se)
{
    const struct jentry *e = &se->e;
    int rc = 0;
    if (r->cut)
        return pass_torn(r, se);
    if (e->type != JE_BATCH && e->type != JE_PREFIX)
        return 0;
    bool behind = e->type == JE_BATCH && e->last_offset >= r->ckpt_end;
    if (se->state_only || e->segment_base < r->settled)
        return behind ? recover_state(r, se, &(struct batch_info){0}) : 0;
    // Finished segments have all their bytes and end where their file ends. Laying blocks there would make it longer, and a
    // crash before it is cut again would leave it so.
    if (e->segment_base < r->ckpt_segment)
        return behind ? broken(r, e, "lies in a segment that was finished") : 0;
    struct segment *s = find_segment(r->l, e->segment_base);
    if (!s)
        s = new_segment(r, e, &rc);
    if (!s)
        return rc;
    if (behind && !(e->flags & JE_INLINE))
        rc = check_direct(r, s, se);
    if (rc < 0 || r->cut)
        return rc ? rc : pass_torn(r, se);
    SL_POINT_IF(se->payload, "entry-replaying");
    rc = se->payload && rc != LAID ? lay(r, s, se) : 0;
    s->touched = true;
    return rc || !behind ? rc : apply_batch(r, s, se);
}

static int check_length(struct journal_recovery *r, const struct segment *s)
{
    if (s->allocated >= s->size)
        return 0;
    return sl_fail(
        r->err, r->cap, -EUCLEAN,
        "%s/%020lld.log is %u bytes long, and neither it nor the journal has the %u bytes that it held",
        r->l->dir, (long long)s->base_offset, s->allocated, s->size);
}

// If it has a file that was opened for its entries.
static int sync_active(const struct journal_recovery *r, struct segment *s)
{
    int rc = r->paused || s->evicted ? segment_try_open(s) : 0;
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    return s->file >= 0 ? fio_fsync(s->file, false) : 0;
}

// Bytes that are only readable are not durable: everything laid is synced before the log serves (S4), here or by the bulk. All
// segments but the last are finished: the next checkpoint will say so. A log without entries is as it was when its checkpoint was written,
// and that was synced before; but a segment of which the checkpoint has no byte may be a roll that was cut short, whose name
// is not durable.
static int sync_touched(struct journal_recovery *r)
{
    struct log *l = r->l;
    int rc = 0;
    for (uint32_t i = 0; i < l->segments_n && !rc; i++) {
        struct segment *s = l->segments[i];
        segment_set_on_disk(s, s->size);
        if (!s->touched)
            continue;
        rc = check_length(r, s);
        if (!r->changed)
            continue;
        if (!rc && i + 1 < l->segments_n) {
            rc = segment_cut(s, r->sync);
            if (!rc)
                rc = segment_put_indexes(s, r->sync);
        } else if (!rc && r->sync && !SL_CANARY(NO_SYNC_ON_RECOVERY)) {
            rc = sync_active(r, s);
        }
    }
    return rc || !r->changed || !r->sync ? rc : fio_sync_dir(l->dir);
}

// Settled segments' index files were synced, but not the directory for their names' sake: a power cut may take one of the two
// or both. This log does without (segment_load_index), but upstream believes an index that has no time index beside it, and
// then finds no time in that segment.
static int restore_indexes(struct journal_recovery *r)
{
    struct log *l = r->l;
    bool restored = false;
    int rc = 0;
    for (uint32_t i = 0; i + 1 < l->segments_n && !rc; i++) {
        struct segment *s = l->segments[i];
        if (s->touched || recover_has_indexes(r->dir, s->base_offset))
            continue;
        sl_log(SL_INFO, "log", "a closed segment lacks an index, and is read partition=%s-%d segment=%lld",
               l->topic, l->partition, (long long)s->base_offset);
        rc = segment_put_indexes(s, r->sync);
        if (!rc)
            rc = segment_close(s);
        restored = true;
    }
    return rc || !restored || !r->sync ? rc : fio_sync_dir(l->dir);
}

// The index of a removed segment stays, so that the next start finds the loss too.
static int remove_orphans(struct journal_recovery *r, const struct offsets *bases, const char *suffix)
{
    int rc = 0;
    for (uint32_t i = 0; i < bases->n && !rc; i++)
        if (!find_segment(r->l, bases->v[i]) && bases->v[i] != r->l->torn_segment &&
            !(bases == &r->dir->indexes && log_note_lone_index(r->l, bases->v[i]))) {
            r->changed = true;
            rc = recover_unlink(r->l, bases->v[i], suffix);
        }
    return rc;
}

// Files of segments that no durable entry names: a roll whose first append was never acknowledged, what lies below the
// start, or what was cut off.
static int remove_stale(struct journal_recovery *r)
{
    int64_t first = r->l->segments_n ? r->l->segments[0]->base_offset : r->end;
    if (!r->l->segments_n && r->l->clustered) // it may have begun anew where it had other producers
        first = INT64_MAX;
    int rc = remove_orphans(r, &r->dir->logs, "log");
    rc = rc ? rc : remove_orphans(r, &r->dir->indexes, "index");
    rc = rc ? rc : remove_orphans(r, &r->dir->timeindexes, "timeindex");
    rc = rc ? rc : remove_orphans(r, &r->dir->txnindexes, "txnindex");
    for (uint32_t i = 0; i < r->dir->snapshots.n && !rc; i++) {
        if (r->dir->snapshots.v[i] <= r->end && r->dir->snapshots.v[i] >= first)
            continue;
        r->changed = true;
        rc = recover_unlink(r->l, r->dir->snapshots.v[i], "snapshot");
    }
    return rc;
}

// Before the segments below the start go: what is left is what the log is.
static void begin_at(struct journal_recovery *r)
{
    struct log *l = r->l;
    // With write caching, and on a follower, the fence may have outlived the records that it deletes: the log goes on behind them.
    r->end = SL_MAX(r->end, l->log_start);
    if (!l->start_inferred)
        log_trim_epochs(l);
    producer_state_on_log_start(&l->producers, l->log_start);
    recover_drop_below_start(l);
    // Nothing of the last segment counts, and it need not be whole: entries of settled segments lay no bytes, or it is torn.
    struct segment *s = log_active(l);
    if (s && (s->base_offset < r->settled || l->torn_segment >= 0) && r->end == l->log_start)
        while (l->segments_n)
            segment_retire(l->segments[--l->segments_n]);
}

// The segment that the log starts in. Those below it hold nothing but deleted records: they may be gone already, removed by
// retention or by a start that did not get to its end, and need not be whole. INT64_MAX: all that there was is deleted.
static int64_t first_needed(const struct recover_dir *d, const struct store_log *sl)
{
    int64_t floor = store_log_start(sl), base = sl->has_live_batch ? sl->start_segment : INT64_MIN;
    bool checkpointed = sl->has_checkpoint && sl->ckpt.end_offset > floor;
    if (floor <= 0)
        return INT64_MIN;
    if (checkpointed && sl->ckpt.segment_base <= floor)
        base = SL_MAX(base, sl->ckpt.segment_base);
    for (uint32_t i = 0; i < d->logs.n; i++)
        base = d->logs.v[i] <= floor ? SL_MAX(base, d->logs.v[i]) : base;
    return checkpointed || sl->has_live_batch ? base : INT64_MAX;
}

int recover_journal_begin(struct journal_recovery *r, const struct log_left *left)
{
    const struct store_log *sl = left->sl;
    struct log *l = r->l;
    r->ckpt_segment = sl->has_checkpoint ? sl->ckpt.segment_base : INT64_MIN;
    r->settled = SL_MAX(sl->settled, first_needed(r->dir, sl));
    r->confirmed = sl->confirmed;
    r->changed = store_log_has_entries(sl);
    r->sync = !left->bulk;
    l->log_start = sl->floor;
    l->incarnation = sl->incarnation;
    int rc = load_segments(r, &sl->ckpt);
    r->changed |= l->segments_n && !sl->ckpt.end_position;
    return rc || !sl->has_checkpoint ? rc : load_checkpoint(r, &sl->ckpt);
}

int recover_journal_entries(struct journal_recovery *r, const struct store_log *sl)
{
    int rc = layer_resume(&r->layer);
    for (uint32_t i = 0; i < sl->entries_n && !rc; i++)
        rc = replay_entry(r, &sl->entries[i]);
    direct_window_free(&r->window);
    return rc;
}

// All streamed logs are under way at a time: more than there may be open files.
int recover_journal_pause(struct journal_recovery *r)
{
    int rc = layer_pause(&r->layer);
    r->paused = true;
    for (uint32_t i = 0; i < r->l->segments_n && !rc; i++)
        rc = segment_close(r->l->segments[i]);
    return rc;
}

int recover_journal_end(struct journal_recovery *r)
{
    int rc = layer_resume(&r->layer);
    rc = rc ? rc : layer_flush(&r->layer);
    layer_free(&r->layer);
    if (!rc)
        begin_at(r);
    rc = rc ? rc : remove_stale(r);
    rc = rc ? rc : sync_touched(r);
    rc = rc ? rc : restore_indexes(r);
    if (rc)
        return rc;
    recover_set_end(r->l, r->end);
    // The first segments may have been removed.
    r->l->log_start = SL_MAX(r->l->log_start, r->l->segments_n ? r->l->segments[0]->base_offset : r->end);
    return 0;
}
