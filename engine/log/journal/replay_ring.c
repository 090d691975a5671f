// Recovers, at startup after a crash, the write.caching batches that only a shard's cache ring has (S20). The ring is a copy of each log's
// latest batches in the page cache, among stale ones that were not overwritten yet. After the shard's journal has been read:
//
//   1. A scan notes where the batches lie that may be needed: those beyond the journal's end, and those of *unconfirmed direct* writes,
//      which went straight to the segment and may have been interrupted by the kill.
//   2. If there are any, the ring is synced, because recovery is about to rely on it.
//   3. Batches beyond the journal's end are added to the replay as if the journal had them, for as long as each continues its log.
//   4. Batches of direct writes are read only later, if recovery finds their write torn (replay_ring_batch).
//
// After a power failure parts of the ring may be missing; a log then ends before its first missing batch. Unreadable blocks cost their
// batches and a warning. Any other failure to read or sync the ring fails the start. replay.h has the contract.
#include "engine/log/journal/replay_private.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/point.h"
#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "engine/base/vec.h"
#include "engine/batch/batch.h"
#include "engine/log/journal/cache_ring_read.h"

#include <errno.h>
#include <string.h>

struct ring_replay {
    struct replay *r;
    struct ring_reader rd;
    uint64_t first_generation;     // of the oldest journal file that the checkpoint still needs
    uint64_t entries, noted;       // ring entries that verify; those of them that may be needed
    uint64_t logs, batches, bytes; // totals of what was added to the replay, for the log line
};

static struct ring_reader reader_of(const struct replay_source *from, uint32_t shard)
{
    return (struct ring_reader){.dir = from->dir, .life = from->life, .shard = shard};
}

// Returns where the log ends so far, by its checkpoint or its last replayed batch, whichever is further.
static struct log_tail tail_of(const struct replay_log *l)
{
    const struct ckpt_log *c = &l->log.ckpt;
    if (l->log.has_checkpoint && c->end_offset >= l->tail.end)
        return (struct log_tail){c->end_offset, c->segment_base, c->end_position};
    return l->tail;
}

// ---- the scan -----------------------------------------------------------------------------------------------------------
// Whether the entry dates from before the checkpoint, or from before a *reset* of its log: a truncation, deletion or move. A checkpoint
// flushes every log, so an earlier batch is durable or gone. That also covers the resets in journal files that replay does not read.
static bool is_void(const struct ring_replay *x, const struct replay_log *l, const struct ring_entry *e)
{
    if (e->generation < x->first_generation && !SL_CANARY(RING_OLD_GENERATION))
        return true;
    return (l->gone || e->resets < l->reset) && !SL_CANARY(RING_RESET_IGNORED);
}

static bool may_be_needed(const struct replay_log *l, int64_t base_offset)
{
    int64_t confirmed = SL_MAX(l->log.confirmed, l->log.has_checkpoint ? l->log.ckpt.end_offset : 0);
    return base_offset >= tail_of(l).end || (base_offset >= confirmed && base_offset < l->direct_end);
}

// The scan's callback. It skips a log that the journal does not know: that log has lost its first batch, which never enters the ring, so
// nothing after that batch was acknowledged.
static int note_entry(void *arg, const struct ring_entry *e, uint32_t at)
{
    struct ring_replay *x = arg;
    struct replay_log *l = replay_lookup(x->r, &e->topic_id, e->partition);
    int64_t base_offset = batch_base_offset(e->batch);
    x->entries++;
    if (!l || l->shard != x->rd.shard || is_void(x, l, e) || !may_be_needed(l, base_offset))
        return 0;
    if (!VEC_ROOM(l->items, l->items_n, l->items_cap))
        return -ENOMEM;
    l->items[l->items_n++] = (struct ring_item){.base_offset = base_offset,
                                                .file = x->rd.number,
                                                .at = at,
                                                .size = ring_entry_size(e->head_bytes, e->bytes) & INT32_MAX};
    x->noted++;
    return ring_reader_need(&x->rd, at, l->items[l->items_n - 1].size);
}

// ---- entries ------------------------------------------------------------------------------------------------------------
static int read_item(struct ring_reader *rd, const struct ring_item *item, struct ring_entry *e)
{
    return ring_reader_get(rd, item->file, item->at, item->size, e);
}

// Calls `fn` with the entries that the journal would have had: the bytes before the batch in its 4 KiB block (S5), and the batch.
static int as_entries(const struct ring_entry *e, uint32_t shard, jentry_fn fn, void *arg)
{
    const struct jgroup g = {.shard = shard};
    struct batch_info b;
    SL_ASSERT(batch_parse(e->batch, e->bytes, &b) == 0);
    struct jentry batch = jentry_of_batch(&b);
    batch.flags = JE_INLINE;
    batch.topic_id = e->topic_id;
    batch.partition = e->partition;
    batch.incarnation = e->incarnation;
    batch.segment_base = e->segment_base;
    batch.position = e->position;
    struct jentry head = batch;
    head.type = JE_PREFIX;
    head.position -= e->head_bytes;
    head.bytes = e->head_bytes;
    head.base_offset = head.last_offset = e->previous_end;
    int rc = e->head_bytes ? fn(arg, &g, &head, e->head) : 0;
    return rc ? rc : fn(arg, &g, &batch, e->batch);
}

// Whether the batch begins exactly at the log's end. A gap in the offsets is normal after a power failure; a wrong position is logged.
static bool continues(const struct replay_log *l, const struct ring_entry *e)
{
    const struct log_tail tail = tail_of(l);
    SL_POINT_IF(e->previous_end != tail.end, "ring-has-gap");
    if (e->previous_end != tail.end)
        return SL_CANARY(RING_GAP_REPLAYED);
    // A segment's first batch never enters the ring, so position 0 is wrong too.
    if (e->segment_base == tail.segment && e->position == tail.position && e->position)
        return true;
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&e->topic_id, id);
    sl_log(SL_WARN, "replay",
           "a batch in the cache ring does not fit its log, which ends before it topic.id=%s partition=%d "
           "offset=%lld",
           id, e->partition, (long long)tail.end);
    return false;
}

// Adds the log's noted batches to the replay in the order of their offsets, up to the first that does not continue the log.
static int continue_log(struct ring_replay *x, struct replay_log *l)
{
    uint64_t journalled = l->total;
    int rc = 0;
    sl_sort(l->items, l->items_n, sizeof(*l->items), sl_compare_i64);
    for (uint32_t i = 0; i < l->items_n && !rc; i++) {
        struct ring_entry e;
        if (l->items[i].base_offset < tail_of(l).end)
            continue;
        rc = read_item(&x->rd, &l->items[i], &e);
        if (rc || !continues(l, &e))
            break;
        SL_POINT("batch-from-ring");
        l->items[i].taken = true;
        x->batches++;
        x->bytes += e.bytes;
        rc = as_entries(&e, l->shard, replay_add_entry, x->r);
    }
    l->from_ring = (uint32_t)(l->total - journalled);
    x->logs += l->from_ring > 0;
    return rc;
}

static int failed(const struct ring_reader *rd, int rc, const char *verb, char *err, size_t cap)
{
    return sl_fail(err, cap, rc, "cannot %s the cache ring %s: %s", verb, rd->path, strerror(-rc));
}

static int read_ring(struct ring_replay *x, size_t window, char *err, size_t cap)
{
    int rc = ring_reader_list(&x->rd);
    rc = rc ? rc : ring_reader_scan(&x->rd, window, note_entry, x);
    SL_POINT("ring-scanned");
    // Recovery rewrites blocks whose earlier bytes only the ring has, and a power failure may tear them (S5).
    int unsynced = !rc && x->noted && !SL_CANARY(RING_NOT_SYNCED) ? ring_reader_sync(&x->rd, window) : 0;
    if (unsynced)
        return failed(&x->rd, unsynced, "sync", err, cap);
    for (struct replay_log *l = replay_logs(x->r); l && x->noted && !rc; l = l->hh.next)
        if (l->shard == x->rd.shard)
            rc = continue_log(x, l);
    return rc ? failed(&x->rd, rc, "read", err, cap) : 0;
}

int replay_ring_read(struct replay *r, const struct replay_source *from, uint32_t shard, char *err,
                     size_t cap)
{
    struct ring_replay x = {
        .r = r, .rd = reader_of(from, shard), .first_generation = from->first_generations[shard]};
    struct io *io = reactor_io(fiber_reactor(fiber_current()));
    uint64_t began = io_now_ns(io);
    int rc = SL_CANARY(RING_NOT_REPLAYED) ? 0 : read_ring(&x, from->memory->read, err, cap);
    if (x.rd.unreadable)
        sl_log(SL_WARN, "replay",
               "unreadable blocks in the cache ring: records that were not synced may be lost dir=%s "
               "shard=%u blocks=%u",
               from->dir, shard, x.rd.unreadable);
    if (x.rd.rewritten)
        sl_log(SL_WARN, "replay",
               "a write-back of the cache ring had failed: its blocks were written again dir=%s shard=%u "
               "blocks=%u",
               from->dir, shard, x.rd.rewritten);
    if (!rc && x.rd.numbers_n)
        sl_log(
            SL_INFO, "replay",
            "cache ring read shard=%u files=%u entries=%llu replayed.partitions=%llu replayed.batches=%llu "
            "replayed.bytes=%llu ms=%llu",
            shard, x.rd.numbers_n, (unsigned long long)x.entries, (unsigned long long)x.logs,
            (unsigned long long)x.batches, (unsigned long long)x.bytes,
            (unsigned long long)((io_now_ns(io) - began) / MS));
    ring_reader_close(&x.rd);
    return rc;
}

// ---- later reads --------------------------------------------------------------------------------------------------------
int replay_ring_stream(struct replay *r, const struct replay_source *from, uint32_t shard, jentry_fn fn,
                       void *arg, char *err, size_t cap)
{
    struct ring_reader rd = reader_of(from, shard);
    int rc = 0;
    for (struct replay_log *l = replay_logs(r); l && !rc; l = l->hh.next) {
        // If `seen` is not `due`, this pass over the journal has ended early, and the caller fails.
        if (l->shard != shard || !replay_is_wanted(l) || l->seen != l->due)
            continue;
        l->due = l->total;
        for (uint32_t i = 0; i < l->items_n && !rc; i++) {
            struct ring_entry e;
            if (!l->items[i].taken)
                continue;
            rc = read_item(&rd, &l->items[i], &e);
            rc = rc ? failed(&rd, rc, "read", err, cap) : as_entries(&e, shard, fn, arg);
        }
    }
    ring_reader_close(&rd);
    return rc;
}

int replay_ring_batch(struct replay *r, const struct replay_source *from, const struct jentry *e,
                      uint8_t **batch)
{
    const struct replay_log *l = replay_lookup(r, &e->topic_id, e->partition);
    if (!l)
        return -ENOENT;
    uint32_t i = SL_LOWER_BOUND(uint32_t, k, l->items_n, l->items[k].base_offset < e->base_offset);
    if (i == l->items_n || l->items[i].base_offset != e->base_offset)
        return -ENOENT;
    struct ring_reader rd = reader_of(from, l->shard);
    struct ring_entry found;
    int rc = read_item(&rd, &l->items[i], &found);
    if (!rc && (found.segment_base != e->segment_base || found.position != e->position ||
                found.bytes != e->bytes || !jentry_header_ok(e, found.batch)))
        rc = -ENOENT;
    if (!rc) {
        *batch = memmove(rd.buf, found.batch, found.bytes);
        rd.buf = NULL;
    }
    ring_reader_close(&rd);
    return rc;
}
