// Recovery of a log from its files alone: after a clean stop (ours or upstream's) the length of each file is the truth and
// the producer snapshot at the end is the state; after an unclean stop of upstream every batch from the recovery point's
// segment on is checked and the log is cut at the first that does not hold, as upstream does. What holds and is only not
// understood is never cut: the start is refused.
#include "engine/log/recover/recover.h"

#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"
#include "engine/batch/legacy.h"
#include "engine/log/compacted_txns.h"
#include "engine/log/format/reuse_marker.h"
#include "engine/log/format/textfiles.h"
#include "engine/log/recover/reused.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct scan {
    struct log *l;
    const struct log_left *left;
    struct recover_dir *dir;
    int64_t end;
    int64_t snapshot; // the offset of the one that the producers come from
    bool has_gaps;    // in the batches since, where a marker may have been
    bool unclean;     // leader-epoch-checkpoint may be older than the batches
    int32_t epoch;    // the highest of the batches so far
    uint8_t *buf;
    size_t cap;
    struct segment_scan
        ahead; // of the segment that is walked; without a segment, each batch is read by itself
    char *err; // of err_cap: why it was refused, if that is more than its errno says
    size_t err_cap;
};

static bool lost_journal(const struct log *l)
{
    return l->env->store && store_lost_journal(l->env->store);
}

// What cannot be read cuts no log: unless the operator says so, it refuses the start.
static int taken(const struct scan *sc, int rc)
{
    return rc == -EIO && store_takes_unreadable(sc->l->env->store) ? -EBADMSG : rc;
}

bool recover_keeps_holes(const struct log *l)
{
    return lost_journal(l) && (l->cfg.compacted || l->cfg.provisional);
}

int recover_read_epochs(const char *dir, struct epoch_cache *out)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    snprintf(path, sizeof(path), "%s/leader-epoch-checkpoint", dir);
    int rc = fio_read_file(path, 16u << 20, &text, &n);
    rc = rc ? rc : epoch_cache_parse(out, (const char *)text, n);
    free(text);
    return rc;
}

// The newest snapshot at or below `upto` that can be read. Returns its offset, or the log's start with an empty state. One from
// before the start does not count (none was written since, on a full disk): of the batches behind it some are gone, so it
// would take the next one of a producer for out of order. Upstream leaves those out, too (ProducerStateManager).
// -EIO: the disk failed to read one, and the batches that would replace it are deleted.
static int64_t load_snapshot(struct scan *sc, int64_t upto)
{
    struct log *l = sc->l;
    char unread[SL_PATH_BYTES] = "";
    for (uint32_t i = sc->dir->snapshots.n; i-- > 0;) {
        char path[SL_PATH_BYTES];
        int64_t at = sc->dir->snapshots.v[i];
        if (at > upto || at < l->log_start)
            continue;
        text_segment_path(path, sizeof(path), l->dir, at, "snapshot");
        int rc = log_read_snapshot(l, at, &l->producers);
        if (!rc)
            return at;
        if (taken(sc, rc) == -EIO)
            memcpy(unread, path, sizeof(unread));
        sl_log(SL_WARN, "log", "%s cannot be read", path);
    }
    if (unread[0] && l->log_start > 0)
        return sl_fail(sc->err, sc->err_cap, -EIO, "cannot read %s: %s", unread, strerror(EIO));
    producer_state_clear(&l->producers, l->log_start);
    return l->log_start;
}

static int grow(struct scan *sc, size_t n)
{
    if (n <= sc->cap)
        return 0;
    free(sc->buf);
    sc->cap = SL_ALIGN_UP(n, (size_t)(1 << 20));
    sc->buf = malloc(sc->cap);
    return sc->buf ? 0 : -ENOMEM;
}

// The whole batch at `pos` into sc->buf, checked with its CRC. -EBADMSG: it does not hold.
static int read_batch(struct scan *sc, struct segment *s, uint32_t pos, struct batch_info *b)
{
    struct segment_scan *w = &sc->ahead;
    int rc = w->seg ? segment_scan_header(w, pos, b) : 0;
    if (rc == -EIO) // the unreadable sector may lie behind this batch
        w->seg = NULL;
    if (!w->seg)
        rc = segment_header_at(s, pos, b);
    if (!rc)
        rc = grow(sc, b->size);
    if (!rc && w->seg && (uint64_t)pos + b->size <= (uint64_t)w->pos + w->len)
        memcpy(sc->buf, w->buf + (pos - w->pos), b->size);
    else if (!rc)
        rc = segment_read_bytes(s, pos, sc->buf, b->size);
    if (!rc && !stored_crc_ok(sc->buf))
        rc = -EBADMSG;
    return taken(sc, rc);
}

// -EPROTONOSUPPORT: what lies at `pos` is whole, and of a format that is not read here. 0: it is damaged, or nothing.
static int check_format(struct scan *sc, struct segment *s, uint32_t pos)
{
    uint8_t head[LEGACY_HEADER_MAX];
    if (s->size - pos < sizeof(head))
        return 0;
    int rc = taken(sc, segment_read_bytes(s, pos, head, sizeof(head)));
    if (rc == -EBADMSG)
        return 0;
    uint32_t size = batch_size(head);
    if (rc || batch_magic(head) == BATCH_MAGIC_V2 || batch_length(head) < LEGACY_MIN_LENGTH_V0 ||
        size > s->size - pos || batch_base_offset(head) < sc->end ||
        batch_base_offset(head) - s->base_offset > INT32_MAX) // of no segment
        return rc;
    // Where Sluice was writing when it ended, an unknown format is a header that a torn sector cuts in two.
    if (batch_magic(head) > BATCH_MAGIC_V2 && (sc->left->kind == STORE_OURS || lost_journal(sc->l)))
        return 0;
    if (batch_magic(head) < BATCH_MAGIC_V2) {
        struct batch_info b;
        rc = grow(sc, size);
        rc = rc ? rc : segment_read_bytes(s, pos, sc->buf, size);
        if (rc || legacy_parse(sc->buf, size, &b) || !legacy_crc_ok(sc->buf))
            return rc;
    }
    return sl_fail(sc->err, sc->err_cap, -EPROTONOSUPPORT,
                   "%s/%020lld.log, position %u: records of message format %d, which this version does not "
                   "read; nothing was changed",
                   s->log->dir, (long long)s->base_offset, pos, batch_magic(head));
}

// The log is about to end at `pos`.
static int check_hole(struct scan *sc, struct segment *s, uint32_t pos)
{
    if (!sc->left->refuses_holes)
        return 0;
    return sl_fail(sc->err, sc->err_cap, -EUCLEAN, "%s/%020lld.log has no sound batch at position %u",
                   s->log->dir, (long long)s->base_offset, pos);
}

// The log may end at `pos`, where something does not hold: 0, unless that is whole and of another format, or a hole.
static int check_break(struct scan *sc, struct segment *s, uint32_t pos)
{
    int rc = s->reuse.marked ? 0 : check_format(sc, s, pos);
    return rc ? rc : check_hole(sc, s, pos);
}

// The file may be from before a truncation, and name epochs that the log no longer has. A batch's epoch lies outside of its CRC, so
// one that falls is not believed.
static int note_epoch(struct scan *sc, const struct batch_info *b)
{
    struct epoch_cache *epochs = &sc->l->epochs;
    int32_t latest = epoch_cache_latest(epochs);
    bool agrees = b->leader_epoch == latest &&
                  (latest < 0 || epochs->e[epochs->count - 1].start_offset <= b->base_offset);
    bool corrects = !agrees && sc->unclean && b->leader_epoch >= sc->epoch &&
                    b->leader_epoch != epoch_cache_for_offset(epochs, batch_info_last_offset(b));
    sc->epoch = SL_MAX(sc->epoch, b->leader_epoch);
    if (b->leader_epoch <= latest && !corrects)
        return 0;
    return SL_MIN(epoch_cache_assign(epochs, b->leader_epoch, b->base_offset), 0);
}

static int apply(struct scan *sc, const struct batch_info *b, int64_t from)
{
    struct producer_completed done = {.first_offset = -1};
    int rc = 0;
    sc->has_gaps |=
        b->base_offset > sc->l->producers.end_offset || (batch_info_is_control(b) && !b->record_count);
    if (b->base_offset >= from)
        rc = b->magic < BATCH_MAGIC_V2
                 ? producer_state_apply(&sc->l->producers, b) // it has no producer
                 : producer_state_apply_batch(&sc->l->producers, sc->buf, b->size, &done);
    if (!rc)
        log_aborted_add(sc->l, &done);
    return rc ? rc : note_epoch(sc, b);
}

// In a reused file a deleted batch may lie there, with a valid CRC (S19).
static bool continues(const struct scan *sc, const struct segment *s, uint32_t pos,
                      const struct batch_info *b)
{
    if (!s->reuse.marked)
        return b->base_offset >= sc->end;
    return reuse_batch_is_new(b, pos ? sc->end : s->base_offset, s->reuse.old_ms);
}

// Walks a segment from *pos, checking every batch and applying those from offset `from` on. *pos stays where a batch does not hold.
static int scan_segment(struct scan *sc, struct segment *s, uint32_t *pos, int64_t from)
{
    struct batch_info b;
    sc->ahead = (struct segment_scan){.seg = s, .buf = sc->ahead.buf};
    while (*pos < s->size) {
        int rc = read_batch(sc, s, *pos, &b);
        if (rc == -EBADMSG || (!rc && !continues(sc, s, *pos, &b)))
            return check_break(sc, s, *pos);
        if (!rc)
            rc = apply(sc, &b, from);
        if (rc)
            return rc;
        *pos += b.size;
        sc->end = b.base_offset + b.last_offset_delta + 1;
        if (b.max_timestamp > s->max_timestamp) {
            s->max_timestamp = b.max_timestamp;
            s->max_timestamp_offset = sc->end - 1;
        }
    }
    return 0;
}

static int drop_segments_behind(struct log *l, uint32_t keep)
{
    int rc = 0;
    while (l->segments_n > keep && !rc) {
        struct segment *s = l->segments[--l->segments_n];
        sl_log(SL_WARN, "log", "%s-%d: segment %lld does not continue the log and is removed", l->topic,
               l->partition, (long long)s->base_offset);
        rc = recover_unlink_segment(l, s->base_offset);
        segment_retire(s);
    }
    return rc;
}

// ---- clean ----------------------------------------------------------------------------------------------------------------
// The end of a clean segment: loading its index walks what lies behind the last entry, which is sound if that works.
static int clean_end(struct scan *sc, struct segment *s, bool *sound)
{
    struct batch_info b;
    int rc = taken(sc, segment_load_index(s));
    *sound = rc != -EBADMSG;
    sc->end = s->base_offset;
    if (rc)
        return *sound ? rc : 0;
    struct offset_position last;
    (void)segment_index_peek_position(s, s->size, &last);
    for (uint32_t pos = last.position; pos < s->size; pos += b.size) {
        rc = segment_header_at(s, pos, &b);
        if (rc)
            return rc;
        sc->end = b.base_offset + b.last_offset_delta + 1;
    }
    return 0;
}

// A batch of a synced segment does not match its CRC, and only its producer is wanted of it. Its header is taken as it is, as Kafka
// does; the batch is reported, and in a cluster repaired, when it is read. If a marker aborts, the transaction index has that already.
// Moves *pos behind the batch.
static int pass_damaged(struct scan *sc, struct segment *s, uint32_t *pos, int64_t limit)
{
    struct batch_info b;
    struct producer_completed done;
    int rc = segment_header_at(s, *pos, &b);
    if (rc == -EBADMSG || (!rc && (b.base_offset != sc->end || batch_info_last_offset(&b) >= limit)))
        return sl_fail(sc->err, sc->err_cap, -EUCLEAN,
                       "%s/%020lld.log is damaged at position %u, and no later producer snapshot can be read",
                       s->log->dir, (long long)s->base_offset, *pos);
    if (rc)
        return rc;
    sl_log(SL_WARN, "log",
           "producer state is rebuilt from a damaged batch partition=%s-%d segment=%lld position=%u",
           sc->l->topic, sc->l->partition, (long long)s->base_offset, *pos);
    *pos += b.size;
    sc->end = batch_info_last_offset(&b) + 1;
    if (!batch_info_is_control(&b))
        return producer_state_apply(&sc->l->producers, &b);
    const struct producer_marker m = {.producer_id = b.producer_id,
                                      .offset = b.base_offset,
                                      .timestamp = b.max_timestamp,
                                      .epoch = b.producer_epoch,
                                      .commit = true};
    return batch_info_has_producer(&b) && b.record_count
               ? producer_state_apply_marker(&sc->l->producers, &m, &done)
               : 0;
}

// The batches below `end` have been applied.
static int end_compacted_txns(struct scan *sc, int64_t end)
{
    struct producer_state *producers = &sc->l->producers;
    return sc->has_gaps || producers->end_offset < end
               ? log_end_compacted_txns(sc->l, producers, sc->snapshot, end)
               : 0;
}

// Loads the newest snapshot, and applies the later batches of segments that begin below `end`. After a clean shutdown there are
// none.
static int restore_producers(struct scan *sc, int64_t end)
{
    int64_t from = sc->snapshot = load_snapshot(sc, end);
    sc->has_gaps = false;
    if (from < 0 || from >= end)
        return (int)SL_MIN(from, 0);
    uint32_t i = 0, pos;
    struct batch_info b;
    struct segment *s = log_segment_for(sc->l, from, &i);
    for (; s && s->base_offset < end; s = ++i < sc->l->segments_n ? sc->l->segments[i] : NULL) {
        int rc = log_find_batch(s, from, &pos, &b);
        if (rc == -ENOENT)
            continue;
        sc->end = rc ? 0 : b.base_offset;
        int64_t limit = i + 1 < sc->l->segments_n ? sc->l->segments[i + 1]->base_offset : end;
        while (!rc && !(rc = scan_segment(sc, s, &pos, from)) && pos < s->size)
            rc = pass_damaged(sc, s, &pos, limit);
        if (rc)
            return rc;
    }
    return end_compacted_txns(sc, end);
}

// An empty last segment continues the one before it, as a roll leaves it; one whose name lies within that was a roll that
// failed.
static int clean_last(struct scan *sc, bool *sound)
{
    struct log *l = sc->l;
    struct segment *s = log_active(l);
    if (l->segments_n > 1 && !s->size) {
        int rc = clean_end(sc, l->segments[l->segments_n - 2], sound);
        if (rc || !*sound)
            return rc;
        bool follows_gap = sc->end < s->base_offset && recover_last_snapshot(sc->dir) == s->base_offset;
        if (sc->end != s->base_offset && !follows_gap && (rc = drop_segments_behind(l, l->segments_n - 1)))
            return rc;
    }
    return clean_end(sc, log_active(l), sound);
}

// Whether a log can keep the end that the shutdown noted, and with it all that is sound, and leave the rest to the repair.
// Missing records must have been committed, since no other replica may have the others.
static bool may_keep_end(const struct scan *sc)
{
    const struct log_expected *e = sc->left->repairable;
    return e && e->bytes > 0 && e->end == recover_last_snapshot(sc->dir) &&
           (log_outline(sc->l).bytes == e->bytes ||
            (log_outline(sc->l).bytes < e->bytes && e->committed && !sc->l->tier));
}

static int recover_clean(struct scan *sc, bool *sound)
{
    struct log *l = sc->l;
    const struct log_expected *e = sc->left->repairable;
    int rc = clean_last(sc, sound);
    // A read error may pass, and a standalone broker has no other copy: its start fails (S5).
    bool damaged = rc == -EBADMSG || (rc == -EIO && sc->left->clustered);
    if (may_keep_end(sc) && (rc ? damaged : !*sound || sc->end != e->end)) {
        *sound = log_active(l)->unverified = true;
        sc->end = e->end;
        rc = log_outline(l).bytes < e->bytes && log_active(l)->base_offset < e->end
                 ? recover_add_empty(l, e->end)
                 : 0;
    }
    *sound &= sc->end >= log_active(l)->base_offset;
    *sound &= l->tier || sc->end >= recover_last_snapshot(sc->dir); // later snapshots and epochs have to go
    if (rc || !*sound)
        return rc;
    int64_t end = sc->end;
    rc = restore_producers(sc, end);
    recover_set_end(l, end);
    return rc;
}

// ---- unclean --------------------------------------------------------------------------------------------------------------
// Cut, synced, with indexes made anew: what was only readable is durable from here on.
static int sync_segment(struct segment *s)
{
    int rc = recover_unlink(log_of(s->log), s->base_offset, "txnindex"); // log_aborted_recovered writes it
    if (!rc)
        rc = segment_cut(s, true);
    if (!rc)
        rc = segment_rebuild_index(s);
    return rc ? rc : segment_put_indexes(s, true);
}

// Snapshots and epochs of offsets that the log does not reach would be taken for true once it does.
static int drop_state_behind(struct scan *sc)
{
    (void)epoch_cache_truncate_end(&sc->l->epochs, sc->end);
    return recover_unlink_snapshots(sc->l, sc->dir, sc->end + 1, INT64_MAX);
}

// True if segment `i` was scanned and belongs to the log. One that overlaps what is before it does not; nor does an empty one
// that does not continue it: a roll, ahead of batches that are not there.
static bool belongs(const struct scan *sc, uint32_t i, uint32_t first, bool overlaps)
{
    const struct segment *s = sc->l->segments[i];
    return i == first || (!overlaps && (s->size || s->base_offset == sc->end));
}

// Segment `i` was scanned to its end. Without the journal, offsets that are missing after it were either compacted away or never
// written back. One that was never finished has no producer snapshot after it, and no indexes. A compacted one may lack either.
static bool lacks_its_end(const struct scan *sc, uint32_t i)
{
    const struct log *l = sc->l;
    return lost_journal(l) && !recover_keeps_holes(l) && i + 1 < l->segments_n &&
           l->segments[i + 1]->base_offset > sc->end &&
           !recover_has_indexes(sc->dir, l->segments[i]->base_offset) &&
           recover_last_snapshot(sc->dir) < l->segments[i + 1]->base_offset;
}

static int check_from(struct scan *sc, uint32_t first)
{
    struct log *l = sc->l;
    int64_t base = l->segments[first]->base_offset;
    int rc = restore_producers(sc, base);
    sc->end = base;
    log_aborted_cut_end(l, base); // what follows is read
    for (uint32_t i = first; i < l->segments_n && !rc; i++) {
        struct segment *s = l->segments[i];
        bool overlaps = s->base_offset < sc->end;
        uint32_t pos = 0;
        rc = belongs(sc, i, first, overlaps) ? end_compacted_txns(sc, s->base_offset) : 0;
        rc = rc || overlaps ? rc : scan_segment(sc, s, &pos, base);
        if (!rc && (!belongs(sc, i, first, overlaps) || lacks_its_end(sc, i)))
            rc = check_hole(sc, s, pos);
        bool whole = rc || overlaps || pos >= s->size;
        if (!whole)
            segment_set_on_disk(s, pos);
        if (!rc && !belongs(sc, i, first, overlaps)) {
            rc = drop_segments_behind(l, i);
            break;
        }
        if (!rc && (!whole || lacks_its_end(sc, i))) {
            bool is_followed = i + 1 < l->segments_n;
            sl_log(SL_WARN, "log", "%s-%d: cut at position %u of segment %lld, offset %lld", l->topic,
                   l->partition, s->size, (long long)s->base_offset, (long long)sc->end);
            rc = drop_segments_behind(l, i + 1);
            // Once this segment looks finished, nothing shows that the removed ones do not continue it.
            if (!rc && is_followed)
                rc = fio_sync_dir(l->dir);
        }
        if (!rc)
            rc = sync_segment(s);
    }
    rc = rc ? rc : end_compacted_txns(sc, sc->end);
    rc = rc ? rc : drop_state_behind(sc);
    return rc ? rc : fio_sync_dir(l->dir);
}

// Sluice writes leader-epoch-checkpoint at a clean shutdown, like the recovery point. Of the records that came later and have left the
// disk since, only the journal knew the epochs. A file that has the first local batch's epoch is right about all before it. Any other is
// forgotten, and a tiered log takes those epochs from a footer (T5).
static void forget_old_epochs(struct log *l, int64_t recovery_point)
{
    struct segment *s = l->segments[0];
    struct batch_info b;
    if (recovery_point >= s->base_offset || !l->epochs.count || SL_CANARY(TIER_OLD_EPOCHS_KEPT))
        return;
    if (!s->size || segment_header_at(s, 0, &b) ||
        b.leader_epoch != epoch_cache_for_offset(&l->epochs, b.base_offset))
        (void)epoch_cache_truncate_end(&l->epochs, 0);
}

static int recover_unclean(struct scan *sc, int64_t recovery_point)
{
    uint32_t first = 0;
    forget_old_epochs(sc->l, recovery_point);
    (void)log_segment_for(sc->l, recovery_point, &first);
    int rc = check_from(sc, first);
    int64_t end = sc->end;
    // The scan may have begun without a snapshot. Only an interrupted shutdown's then has the sequence numbers of deleted batches.
    if (!rc && sc->l->log_start && recover_last_snapshot(sc->dir) == end)
        rc = restore_producers(sc, end);
    if (!rc)
        recover_set_end(sc->l, end);
    return rc;
}

int64_t recover_epochs_crc(const struct log *l, int64_t end)
{
    uint32_t crc = 0;
    for (uint32_t i = 0; i < l->epochs.count && l->epochs.e[i].start_offset != end; i++) {
        const int64_t entry[] = {l->epochs.e[i].epoch, l->epochs.e[i].start_offset};
        crc = crc32c(crc, entry, sizeof(entry));
    }
    return crc;
}

// Batches carry their epochs. A replica, which needs them all, reads every header if the file is not what the shutdown wrote.
static int load_epochs(struct scan *sc)
{
    struct log *l = sc->l;
    const struct log_expected *e = sc->left->repairable;
    struct batch_info b;
    int rc = recover_read_epochs(l->dir, &l->epochs);
    bool is_noted = e && e->epochs_crc >= 0 && e->bytes == log_outline(l).bytes && !l->tier;
    if (is_noted && epoch_cache_latest(&l->epochs) != e->epoch)
        (void)epoch_cache_truncate_end(&l->epochs, e->end);
    if (is_noted ? !rc && e->epochs_crc == recover_epochs_crc(l, e->end) : rc != -EBADMSG)
        return rc == -ENOENT ? 0 : rc;
    sl_log(SL_WARN, "log", "%s/leader-epoch-checkpoint is damaged and left out", l->dir);
    (void)epoch_cache_truncate_end(&l->epochs, 0);
    rc = 0;
    for (uint32_t i = 0; is_noted && i < l->segments_n && (!rc || rc == -EBADMSG); i++) {
        sc->ahead = (struct segment_scan){.seg = l->segments[i], .buf = sc->ahead.buf};
        for (uint32_t pos = 0; pos < l->segments[i]->size; pos += b.size)
            if ((rc = segment_scan_header(&sc->ahead, pos, &b)) || (rc = note_epoch(sc, &b)))
                break;
    }
    return rc == -EBADMSG ? 0 : rc;
}

int recover_from_files(struct log *l, struct recover_dir *d, const struct log_left *left, char *err,
                       size_t cap)
{
    bool sound = false, clean = left->kind == STORE_CLEAN;
    struct scan sc = {.l = l, .left = left, .dir = d, .unclean = !clean, .err = err, .err_cap = cap};
    int64_t recovery_point = left->kind == STORE_OURS ? 0 : left->recovery_point;
    int rc = 0;
    for (uint32_t i = 0; i < d->logs.n && !rc; i++)
        recover_add_segment(l, d->logs.v[i], (uint32_t)SL_MIN(d->sizes[i], (uint64_t)INT32_MAX), &rc);
    rc = rc ? rc : reused_mark_segments(l, d);
    // No clean shutdown leaves a reused file unfinished: this log comes from elsewhere.
    for (uint32_t i = 0; i < l->segments_n; i++) {
        if (!l->segments[i]->reuse.marked)
            continue;
        recovery_point =
            clean ? l->segments[i]->base_offset : SL_MIN(recovery_point, l->segments[i]->base_offset);
        clean = false;
    }
    if (!rc && !l->segments_n && may_keep_end(&sc))
        rc = recover_add_empty(l, left->repairable->end);
    if (!rc && l->segments_n)
        l->log_start = l->segments[0]->base_offset;
    rc = rc ? rc : load_epochs(&sc);
    if (!rc && !l->segments_n) {
        recover_set_end(l, 0);
        rc = !l->tier && recover_last_snapshot(d) ? drop_state_behind(&sc) : 0;
    } else if (!rc && clean) {
        rc = recover_clean(&sc, &sound);
    }
    if (!rc && l->segments_n && !sound) {
        if (clean)
            sl_log(SL_WARN, "log", "%s-%d: the last segment does not end where it did: checking it", l->topic,
                   l->partition);
        rc = recover_unclean(&sc, clean ? log_active(l)->base_offset : recovery_point);
    }
    l->leader_epoch = SL_MAX(l->leader_epoch, epoch_cache_latest(&l->epochs));
    if (rc && !err[0])
        snprintf(err, cap, "reading %s: %s", l->dir, strerror(-rc));
    free(sc.buf);
    free(sc.ahead.buf);
    return rc;
}
