// This file decides what a fetch response of the source means for one partition of the copier: whether the two logs still agree, and
// which batches are appended to the target.
//
// A partition begins in PART_COMPARING, with a fetch from the copy's last record. The source must have the same record there, and no
// other up to the copy's end. In PART_COPYING, each batch that a read_committed consumer would see is then added to the *load*, the list
// that send.c appends. Markers and aborted batches are dropped; the target covers their offsets with *fillers*, markers of its own.
//
// The partition is *halted* (stopped, with a saved reason) as
// - diverged, if the source has other records than the copy, or ends before it;
// - damaged, if a batch overlaps the previous one;
// - stale, if compaction may have removed tombstones before they were copied.
//
// A corrupt batch or an implausible gap only fails the partition, which is tried again after a pause. Offsets that the source has deleted
// before they were copied are skipped. They count as missed, unless the copy begins after them or topics.purge lists the topic.
#include <inttypes.h>

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/point.h"
#include "tools/mirror/copier_private.h"

// The work on one partition's response.
struct following {
    struct mirror *m;
    struct part *p;
    struct mirror_walk walk; // iterates over the response's batches
    struct load *load;       // receives the batches to append
    int64_t now_ms;          // on the wall clock
    bool overdue; // the copy has lagged for longer than delete.retention.ms, so it may miss a tombstone
    bool begun;   // a batch of this response was taken
    bool held;    // the rest of this response is left to the next fetch
};

// Unless their comment says otherwise, the steps below that return a bool return false after they have reset, failed or halted the
// partition.
static bool unreadable(struct following *f)
{
    mirror_part_fail(f->m, f->p,
                     "the source's batch at offset %" PRId64 " is corrupt, or cannot be decompressed",
                     f->p->next);
    return false;
}

// ---- comparing -------------------------------------------------------------------------------------------------------
bool mirror_compares(void)
{
    if (SL_CANARY(MIRROR_NO_PIN)) // the comparison would notice most recreated topics, and hide that canary
        return false;
    return !SL_CANARY(MIRROR_NO_COMPARE);
}

static bool diverged(struct following *f, int64_t offset)
{
    mirror_part_halt(
        f->m, f->p, MIRROR_DIVERGED,
        "the source differs from the copy at offset %" PRId64 ", so it was truncated or replaced", offset);
    return false;
}

// Whether the copy must have a record that the source has. Old tombstones, and what they deleted, may be compacted away in the copy.
static bool must_be_copied(const struct following *f, int64_t offset)
{
    const struct topic *t = f->p->topic;
    return offset >= f->p->skipped_to && offset >= f->walk.response->log_start_offset &&
           !(t->compacted && f->walk.info.max_timestamp < f->now_ms - t->delete_retention_ms);
}

// Compares the current batch with the end of the copy: its last record, and no record after that.
static bool compare(struct following *f)
{
    struct part *p = f->p;
    const struct batch_info *b = &f->walk.info;
    struct record_iter it;
    struct record r;
    if (!mirror_walk_visible(&f->walk))
        return b->record_count <= 0 || !batch_info_holds(b, p->tail.offset) || diverged(f, p->tail.offset);
    int rc = mirror_walk_records(&f->walk, &it);
    while (rc >= 0 && (rc = record_iter_next(&it, &r)) == 1) {
        int64_t offset = b->base_offset + r.offset_delta;
        if (offset < p->next || offset >= p->sent_end)
            continue;
        if (offset == p->tail.offset ? mirror_record_hash(b, &r) != p->tail.hash : must_be_copied(f, offset))
            return diverged(f, offset);
        p->tail.matched |= offset == p->tail.offset;
    }
    return !rc || unreadable(f);
}

// Switches to PART_COPYING, unless the partition was halted. A deposed leader can seem truncated, so a partition that has diverged
// continues if the source shows the copy's last record again.
static bool end_comparison(struct following *f)
{
    struct part *p = f->p;
    if (p->halt.problem && (p->halt.problem != MIRROR_DIVERGED || !p->tail.matched)) {
        mirror_part_halt(f->m, p, p->halt.problem, "it had stopped before");
        return false;
    }
    if (p->halt.problem) {
        sl_log(SL_INFO, "mirror", "the source agrees with the copy again partition=%s-%d", p->topic->name,
               p->index);
        mirror_trouble_set(&p->halt, MIRROR_OK, NULL);
        p->halt_unsaved = true;
    }
    p->step = PART_COPYING;
    return true;
}

// ---- offsets ---------------------------------------------------------------------------------------------------------
// No CRC covers a base offset. If corruption has lowered one, the batch overlaps the previous batch. The partition then stops for good,
// because a fetch that begins at the batch's true offset would pass over it.
static bool check_overlap(struct following *f)
{
    struct part *p = f->p;
    const struct batch_info *b = &f->walk.info;
    if (b->base_offset >= p->batch_end || (!f->begun && batch_info_last_offset(b) < p->next))
        return true;
    mirror_part_halt(f->m, p, MIRROR_DAMAGED,
                     "the source's batch after offset %" PRId64 " has base offset %" PRId64
                     ", so its log is damaged",
                     p->batch_end - 1, b->base_offset);
    return false;
}

// Checks a batch that follows a gap, since a base offset that corruption has raised looks the same. Such a batch ends beyond the log, or
// overlaps the next batch, or is not what a fetch of its last offset returns. If the response has no next batch, this one becomes the
// `suspect`, and waits for that fetch. At a bad batch the partition fails and is tried again, since another replica may be sound.
static bool check_gap(struct following *f)
{
    struct part *p = f->p;
    const struct batch_info *b = &f->walk.info, suspect = p->suspect;
    struct batch_info next;
    int64_t last = batch_info_last_offset(b);
    bool followed = mirror_walk_peek(&f->walk, &next);
    bool sound = last < f->walk.response->high_watermark && (!followed || next.base_offset > last) &&
                 (!suspect.size || (suspect.base_offset == b->base_offset && suspect.crc == b->crc));
    p->suspect.size = 0;
    if (!sound && !f->load->batches_n && p->next == p->sent_end) {
        mirror_part_fail(f->m, p,
                         "the base offset of the source's batch after offset %" PRId64
                         " contradicts the rest of its log, which seems damaged",
                         p->next - 1);
        return false;
    }
    if (sound && !followed && !suspect.size)
        p->suspect = *b;
    f->held = !sound || p->suspect.size;
    return true;
}

// Checks a gap in a topic that is not compacted. The topic may have been compacted once, and then the copy should have that gap too. But
// a gap at the beginning of a response may hide a batch whose offset was lowered. So, once its appends are acknowledged, the partition
// begins again at its last record, which would show the overlap. That happens once for each gap.
static bool check_unseen(struct following *f)
{
    struct part *p = f->p;
    if (f->begun || p->next <= p->reread_at || SL_CANARY(MIRROR_TRUSTS_OFFSETS))
        return true;
    f->held = p->copied_end < p->sent_end;
    if (f->held)
        return true;
    p->reread_at = p->next;
    mirror_part_reset(f->m, p);
    return false;
}

// Counts and logs the offsets from `from` to `until` as missed, except those that were skipped before.
static void count_missed(struct mirror *m, struct part *p, int64_t from, int64_t until)
{
    int64_t missed = until - SL_MAX(from, p->skipped_to);
    if (missed <= 0)
        return;
    p->skipped_to = until;
    p->missed += SL_CANARY(MIRROR_MISSED_UNSEEN) ? 0 : missed;
    sl_log(SL_ERROR, "mirror",
           "the source lost records before they were copied partition=%s-%d offset=%" PRId64
           " count=%" PRId64,
           p->topic->name, p->index, until - missed, missed);
    mirror_wake(m, &m->report_alarm, 0);
}

// ---- copying ---------------------------------------------------------------------------------------------------------
// Adds an AppendAt entry to the load: a batch, or without records a skip to `skip_to`. `end` is the target's log end after that entry.
static void add(struct following *f, struct kp_records records, int64_t skip_to, int64_t end)
{
    struct load *l = f->load;
    MUST_ARENA_ROOM(f->walk.arena, l->batches, l->batches_n, l->batches_cap);
    l->batches[l->batches_n++] = (struct kp_append_at_request_batch){
        .expected_end = f->p->sent_end, .records = records, .skip_to = skip_to};
    f->p->sent_end = end;
}

// Checks the current batch, trims what the copy has already, and adds it to the load unless it is a marker or aborted.
static bool copy(struct following *f)
{
    struct part *p = f->p;
    const struct batch_info *b = &f->walk.info;
    int64_t end = batch_info_last_offset(b) + 1;
    if ((b->base_offset > p->next || p->suspect.size) && !SL_CANARY(MIRROR_TRUSTS_OFFSETS) && !check_gap(f))
        return false;
    if (!f->held && b->base_offset > p->next && !p->topic->compacted && !check_unseen(f))
        return false;
    if (f->held)
        return true;
    // Only where compaction has removed something can a tombstone be missing.
    if (f->overdue && (b->base_offset > p->next ||
                       (!batch_info_is_control(b) && b->record_count <= b->last_offset_delta))) {
        mirror_part_halt(f->m, p, MIRROR_STALE,
                         "it has not caught up for %" PRId64
                         " s, longer than delete.retention.ms, and the source was "
                         "compacted at offset %" PRId64 ", so deleted keys may remain in the copy; raise "
                         "delete.retention.ms at the source before a restart",
                         (f->now_ms - p->caught_up_ms) / 1000, p->next);
        return false;
    }
    if (mirror_walk_visible(&f->walk) && b->base_offset < p->next) {
        if (SL_CANARY(MIRROR_NO_TRIM))
            f->walk.hidden = true;
        else if (mirror_walk_trim(&f->walk, p->next))
            return unreadable(f);
    }
    if (mirror_walk_visible(&f->walk)) {
        mirror_batch_detach(f->walk.batch);
        add(f, (struct kp_records){.p = f->walk.batch, .n = (int32_t)b->size}, -1, end);
    }
    p->next = end;
    return true;
}

static bool take_batch(struct following *f)
{
    struct part *p = f->p;
    int64_t end = batch_info_last_offset(&f->walk.info) + 1;
    if (!check_overlap(f))
        return false;
    if (end <= p->next)
        return true;
    if (p->step == PART_COMPARING) {
        if (f->walk.info.base_offset < p->sent_end && !compare(f))
            return false;
        p->next = SL_MIN(end, p->sent_end);
        if (p->next == p->sent_end && !end_comparison(f))
            return false;
    }
    if (end > p->next && !copy(f))
        return false;
    f->begun = true;
    if (!f->held)
        p->batch_end = end;
    return true;
}

static bool take_batches(struct following *f)
{
    struct part *p = f->p;
    int rc = 0;
    if (p->step == PART_COMPARING && p->next >= p->sent_end && !end_comparison(f))
        return false;
    while (!f->held && (rc = mirror_walk_next(&f->walk)) == 1)
        if (!take_batch(f))
            return false;
    // What precedes a corrupt batch is copied first. The next fetch begins with it.
    if (rc < 0 && !f->load->batches_n)
        return unreadable(f);
    // Without a filler, a committed offset could lie beyond the end of the copy.
    if (p->step == PART_COPYING && p->next > p->sent_end && !SL_CANARY(MIRROR_NO_FILLER))
        add(f, (struct kp_records){.n = -1}, p->next, p->next);
    return true;
}

void mirror_follow(struct mirror *m, struct part *p, struct kp_fetch_response_partition_data *response,
                   int64_t asked_ms, struct arena *a, struct load *out)
{
    struct following f = {.m = m,
                          .p = p,
                          .walk = {.response = response, .scratch = &m->scratch, .arena = a},
                          .load = out,
                          .now_ms = reactor_wall_ms(m->s.r)};
    int64_t stable =
        response->last_stable_offset >= 0 ? response->last_stable_offset : response->high_watermark;
    if (!p->sent_end && stable > 0) // nothing is copied yet, so nothing can be stale
        p->caught_up_ms = asked_ms;
    f.overdue = p->topic->compacted && p->sent_end &&
                f.now_ms - SL_MAX(p->caught_up_ms, p->stable_ms) > p->topic->delete_retention_ms &&
                !SL_CANARY(MIRROR_NEVER_STALE);
    p->source_start = response->log_start_offset;
    mirror_part_seen(p, asked_ms, stable, response->high_watermark);
    p->skipped_to = SL_MAX(p->skipped_to, INT64_C(0));
    *out = (struct load){.probe = {.part = p, .attempt = p->attempt}, .node = p->leader[SIDE_TARGET].node};
    if (!take_batches(&f))
        out->batches_n = 0;
    else if (p->step == PART_COPYING && stable >= p->next)
        mirror_part_sample(p, asked_ms, p->source_end);
    out->probe.offset = p->sent_end;
}

// ---- offsets that the source has not got -----------------------------------------------------------------------------
// Continues at the source's log start `start`. If that leaves offsets out, the partition first waits for a report to save the fact.
static void skip_to(struct mirror *m, struct part *p, int64_t start)
{
    p->next = p->source_start = start;
    p->batch_end = p->suspect.size = 0;
    if (start <= SL_MAX(p->sent_end, p->skipped_to))
        return;
    if (!p->topic->purged && (p->sent_end > 0 || p->skipped_to >= 0)) // otherwise the copy begins here
        count_missed(m, p, p->sent_end, start);
    SL_POINT("mirror-skipping");
    p->skipped_to = start;
    // Once the target has filled these offsets, only the report tells a later copier to trim them, or that they were missed.
    p->skip_unsaved = !SL_CANARY(MIRROR_SKIP_UNSAVED);
    mirror_part_reset(m, p);
    mirror_wake(m, &m->report_alarm, 0);
}

// A new leader refuses ListOffsets until its high watermark is at least that of the old one (KIP-207), so a lower end is a loss.
void mirror_follow_range(struct mirror *m, struct part *p, int64_t start, int64_t end)
{
    if (end < p->sent_end && mirror_compares()) {
        p->source_end = end;
        mirror_part_halt(m, p, MIRROR_DIVERGED,
                         "the source ends at offset %" PRId64 " and the copy at %" PRId64
                         ", so the source was truncated",
                         end, p->sent_end);
    } else if (start <= p->next) {
        mirror_part_fail(m, p, "the source does not serve offset %" PRId64 " yet", p->next);
    } else if (p->halt.problem && start > p->tail.offset) {
        mirror_part_halt(m, p, p->halt.problem, "it had stopped before");
    } else if (p->step == PART_COPYING) {
        // Only the target knows what is missing: another copier may be ahead, or appends may fail.
        mirror_part_reset(m, p);
    } else {
        p->source_end = SL_MAX(p->source_end, start);
        skip_to(m, p, start);
    }
}
