// Works out which transaction markers lay in a segment's *holes*, the damaged offsets that no replica has. When those offsets are given
// up, the repair writes the markers anew; otherwise a producer's next marker would decide the wrong transaction. The contracts are in
// repair_private.h.
//
// The transaction index names every abort marker. So a transaction that it does not list, and that is no longer open, was committed. If
// no valid marker can have done that, a hole had the marker: after the producer's batch, and before its next aborted or open transaction
// began. Any lost offset in that interval gives the same result.
// 1. The plan reads all batches and holes between the sound producer snapshots on both sides of the segment.
// 2. Each abort marker that the index has in a hole is restored at its offset. Each transaction that may have ended in a hole adds a
//    *wish*, the interval in which its marker must lie.
// 3. marker_plan_finish gives each wish a free lost offset. Of the wishes with equal evidence, those whose intervals end first choose
//    first, which serves them all.
//
// Without a sound index the operator must state the outcome (in sluice.damage.give.up), for every transaction that may have ended in the
// hole. Until then the hole is not given up, and an error in the log has the command.
#include "engine/log/clean/repair_private.h"

#include "engine/base/vec.h"
#include "engine/batch/filler.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

// A transactional producer.
struct writer {
    UT_hash_handle hh;
    int64_t id;        // the producer id
    int64_t last;      // the last offset of its latest batch; -1: no transaction is open after that batch
    int64_t open_from; // the first offset of its transaction that is open at the plan's end; or INT64_MAX
    int16_t epoch;     // its producer epoch
    bool has_batch;    // `last` does not merely come from a snapshot
};

struct hole {
    int64_t from, upto; // the lost offsets
    int64_t named;      // the producer id in the damaged header, if that looks like a marker's; or -1
    bool only_data;     // the damaged header shows that the hole had no marker
};

// How certain it is that a transaction ended in a hole, the strongest evidence first.
enum evidence { MUST_HAVE_ENDED, NAMED_BY_HEADER, MAY_HAVE_ENDED };

// A marker of `writer`, with that producer epoch, that is wanted at an offset in [from, upto).
struct wish {
    const struct writer *writer;
    int64_t from, upto;
    int16_t epoch;
    enum evidence evidence;
};

struct marker_plan {
    struct log *l;
    struct segment *s;           // the segment that is being repaired
    int64_t end;                 // the offset up to which the plan reads the log
    bool index_is_sound;         // the transaction index is known to list every abort marker
    struct offset_range give_up; // sluice.damage.give.up when the plan began
    struct writer *writers;      // a hash table by producer id
    struct hole *holes;          // by offset
    struct wish *wishes;
    struct lost_marker *markers; // the result, by offset
    uint32_t holes_n, holes_cap, wishes_n, wishes_cap, markers_n, markers_cap;
};

static struct writer *find_writer(const struct marker_plan *m, int64_t id)
{
    struct writer *w = NULL;
    HASH_FIND(hh, m->writers, &id, sizeof(id), w);
    return w;
}

// Finds or adds the producer. Returns NULL if memory is short.
static struct writer *get_writer(struct marker_plan *m, int64_t id)
{
    struct writer *w = find_writer(m, id);
    if (w)
        return w;
    w = malloc(sizeof(*w));
    if (w) {
        *w = (struct writer){.id = id, .last = -1, .open_from = INT64_MAX};
        HASH_ADD(hh, m->writers, id, sizeof(w->id), w);
    }
    return w;
}

// Returns the index of the first marker at or after `offset`.
static uint32_t markers_from(const struct marker_plan *m, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, m->markers_n, m->markers[i].offset < offset);
}

// Returns the index of the first hole that ends after `offset`.
static uint32_t holes_from(const struct marker_plan *m, int64_t offset)
{
    return SL_LOWER_BOUND(uint32_t, i, m->holes_n, m->holes[i].upto <= offset);
}

static int add_marker(struct marker_plan *m, struct lost_marker marker)
{
    uint32_t at = markers_from(m, marker.offset);
    if (!VEC_ROOM(m->markers, m->markers_n, m->markers_cap))
        return -ENOMEM;
    memmove(m->markers + at + 1, m->markers + at, (m->markers_n++ - at) * sizeof(marker));
    m->markers[at] = marker;
    return 0;
}

// ---- batches and holes --------------------------------------------------------------------------------------------------------
// An index that was rebuilt without a missing segment joins a transaction that ended there to its producer's next one.
static bool may_be_joined(const struct marker_plan *m, const struct writer *w, const struct aborted_txn *t)
{
    return m->s->damage.lacks_end && t->first_offset <= w->last && t->last_offset >= segment_end_offset(m->s);
}

// Returns the first offset of the producer's first transaction that is aborted or still open, counting from the transaction of its latest
// batch. Returns INT64_MAX if there is none.
static int64_t first_uncommitted(const struct marker_plan *m, const struct writer *w)
{
    const struct aborted_list *list = &m->l->aborted;
    for (uint32_t i = aborted_list_from(list, w->last + 1); i < list->n; i++)
        if (list->v[i].producer_id == w->id && !may_be_joined(m, w, &list->v[i]))
            return SL_MIN(list->v[i].first_offset, w->open_from);
    return w->open_from;
}

// Adds a wish if the transaction of the producer's latest batch may have ended in a hole before its batch `next`. `next` is NULL at the
// plan's end. `next_aborts` says that `next` is an abort marker.
static int add_wish(struct marker_plan *m, const struct writer *w, const struct batch_info *next,
                    bool next_aborts)
{
    if (w->last < 0 || holes_from(m, w->last + 1) == m->holes_n)
        return 0;
    int64_t uncommitted = first_uncommitted(m, w);
    struct wish wish = {w, w->last + 1, SL_MIN(uncommitted, next ? next->base_offset : m->end), w->epoch,
                        MAY_HAVE_ENDED};
    bool ended = !next || !batch_info_is_transactional(next) || uncommitted <= next->base_offset;
    ended |= next_aborts && m->index_is_sound; // the index does not list a transaction without records
    // Compaction removes the marker of a transaction that a snapshot lists, once its batches are gone.
    if (ended && (w->has_batch || !log_was_compacted(m->l)))
        wish.evidence = MUST_HAVE_ENDED;
    for (uint32_t i = holes_from(m, wish.from); i < m->holes_n && m->holes[i].from < wish.upto; i++) {
        const struct hole *h = &m->holes[i];
        if (h->named == w->id && wish.evidence == MAY_HAVE_ENDED) {
            wish.evidence = NAMED_BY_HEADER;
            wish.from = h->from;
        }
    }
    // A transaction that only may have ended needs no marker if the index is sound: a later commit marker serves as well.
    if (wish.from >= wish.upto || (!ended && m->index_is_sound && wish.evidence == MAY_HAVE_ENDED))
        return 0;
    if (!VEC_ROOM(m->wishes, m->wishes_n, m->wishes_cap))
        return -ENOMEM;
    m->wishes[m->wishes_n++] = wish;
    return 0;
}

int marker_plan_add_batch(struct marker_plan *m, const uint8_t *p, const struct batch_info *b)
{
    if (b->magic < BATCH_MAGIC_V2 || !batch_info_has_producer(b))
        return 0;
    bool transactional = batch_info_is_transactional(b), control = batch_info_is_control(b);
    if (!b->record_count && !control) // compaction has left it for its sequence number
        return 0;
    struct writer *w = transactional ? get_writer(m, b->producer_id) : find_writer(m, b->producer_id);
    if (!w)
        return transactional ? -ENOMEM : 0;
    int rc = add_wish(m, w, b, control && record_control_of(p, b) == RECORD_CONTROL_ABORT);
    w->last = transactional && !control ? batch_info_last_offset(b) : -1;
    w->epoch = b->producer_epoch;
    w->has_batch = true;
    return rc;
}

int marker_plan_add_hole(struct marker_plan *m, struct damage_walk *w, const struct damaged_range *hole)
{
    const struct aborted_list *list = &m->l->aborted;
    struct hole h = {.from = hole->from, .upto = hole->upto, .named = -1};
    struct batch_info b;
    int rc = 0;
    if (hole->position < hole->end && !damage_walk_header(w, hole->position, &b) &&
        b.size == hole->end - hole->position && b.last_offset_delta == h.upto - h.from - 1) {
        h.named = batch_info_is_control(&b) ? b.producer_id : -1;
        h.only_data = !batch_info_is_control(&b) && b.size > FILLER_BYTES_MAX;
    }
    if (!VEC_ROOM(m->holes, m->holes_n, m->holes_cap))
        return -ENOMEM;
    m->holes[m->holes_n++] = h;
    for (uint32_t i = aborted_list_from(list, h.from); !rc && i < list->n && list->v[i].last_offset < h.upto;
         i++) {
        const struct writer *by = get_writer(m, list->v[i].producer_id);
        rc = by ? add_marker(m, (struct lost_marker){list->v[i].last_offset, by->id, by->epoch, false})
                : -ENOMEM;
    }
    return rc;
}

// ---- the log around the segment -----------------------------------------------------------------------------------------------
// Feeds the batches of a neighbouring segment to the plan. A damaged range there counts as a hole, and that segment is reported for a
// check.
static int add_segment(struct marker_plan *m, struct segment *s)
{
    struct damage_walk w;
    segment_hold(s);
    int rc = damage_walk_begin(&w, s);
    while (!rc && w.next < m->end) {
        struct damaged_range range;
        struct batch_info b;
        uint8_t *p = NULL;
        rc = damage_walk_next(&w, &p, &b, &range);
        if (!rc)
            break;
        if (rc > 0) {
            damage_walk_pass(&w, &b);
            rc = marker_plan_add_batch(m, p, &b);
        } else if (rc == -EBADMSG) {
            (void)segment_suspect(s);
            rc = marker_plan_add_hole(m, &w, &range);
            w.pos = range.end;
            w.next = range.upto;
        }
    }
    segment_release(s);
    free(w.buf);
    return rc;
}

static int add_segments(struct marker_plan *m, struct segment *s, int64_t upto)
{
    int rc = 0;
    for (; !rc && s && s->base_offset < upto; s = log_segment_behind(m->l, s->base_offset))
        rc = add_segment(m, s);
    return rc;
}

static bool is_unusable(int snapshot_result)
{
    return snapshot_result == -ENOENT || snapshot_result == -EBADMSG;
}

// Sets m->end to the next valid producer snapshot, or to the log's end, and notes which transactions are open there.
static int find_end(struct marker_plan *m, struct producer_state *snapshot)
{
    int rc = -ENOENT;
    for (const struct segment *s = log_segment_behind(m->l, m->s->base_offset); s && is_unusable(rc);
         s = log_segment_behind(m->l, m->end)) {
        m->end = s->base_offset;
        rc = log_read_snapshot(m->l, m->end, snapshot);
    }
    if (rc && !is_unusable(rc))
        return rc;
    const struct producer_txns *open = rc ? &m->l->producers.ongoing : &snapshot->ongoing;
    m->end = rc ? m->l->appended.offset : m->end;
    for (uint32_t i = 0; i < open->count; i++) {
        struct writer *w = get_writer(m, open->t[i].producer_id);
        if (!w)
            return -ENOMEM;
        w->open_from = open->t[i].first_offset;
    }
    return 0;
}

// Starts the plan at `offset`, with the open transactions of `snapshot`. The earlier batches are read only in a compacted log, to learn
// which of those transactions still have a batch.
static int begin_at(struct marker_plan *m, const struct producer_state *snapshot, int64_t offset)
{
    int rc =
        snapshot->ongoing.count && log_was_compacted(m->l) ? add_segments(m, m->l->segments[0], offset) : 0;
    m->holes_n = m->wishes_n = m->markers_n = 0;
    for (struct writer *w = m->writers; w; w = w->hh.next) {
        w->has_batch = w->last >= 0;
        w->last = -1;
    }
    for (uint32_t i = 0; i < snapshot->ongoing.count; i++) {
        struct writer *w = get_writer(m, snapshot->ongoing.t[i].producer_id);
        if (!w)
            return -ENOMEM;
        w->last = offset - 1;
        w->epoch = producer_state_find(snapshot, w->id)->epoch;
    }
    return rc;
}

// Begins the plan at the last valid snapshot, or at the log's beginning, and reads from there up to the segment. So the plans of two
// segments cover the same holes, or have none in common.
static int find_beginning(struct marker_plan *m, struct producer_state *snapshot)
{
    struct segment *s = m->s;
    int rc = log_read_snapshot(m->l, s->base_offset, snapshot);
    while (is_unusable(rc) && s != m->l->segments[0]) {
        s = log_segment_at(m->l, s->base_offset - 1);
        rc = log_read_snapshot(m->l, s->base_offset, snapshot);
    }
    if (!rc)
        rc = begin_at(m, snapshot, s->base_offset);
    else if (is_unusable(rc))
        rc = 0;
    return rc ? rc : add_segments(m, s, m->s->base_offset);
}

int marker_plan_begin(struct marker_plan **out, struct segment *s)
{
    struct log *l = log_of(s->log);
    struct marker_plan *m = *out = malloc(sizeof(*m));
    if (!m)
        return -ENOMEM;
    *m = (struct marker_plan){.l = l, .s = s, .give_up = l->cfg.give_up};
    // Missing segments may have taken their indexes along.
    m->index_is_sound = (!l->aborts_unread && !s->damage.lacks_end) || SL_CANARY(OUTCOME_GUESSED);
    struct producer_state snapshot;
    producer_state_init(&snapshot, 0);
    int rc = find_end(m, &snapshot);
    if (!rc)
        rc = find_beginning(m, &snapshot);
    producer_state_destroy(&snapshot);
    return rc;
}

// ---- the plan -----------------------------------------------------------------------------------------------------------------
// Orders wishes by the strength of their evidence, and then by the end of their interval.
static int by_urgency(const void *a, const void *b)
{
    const struct wish *x = a, *y = b;
    if (x->evidence != y->evidence)
        return x->evidence < y->evidence ? -1 : 1;
    if (x->upto != y->upto)
        return x->upto < y->upto ? -1 : 1;
    return (x->writer->id > y->writer->id) - (x->writer->id < y->writer->id);
}

// The first lost offset in [from, upto) that has no marker yet; -1: there is none.
static int64_t free_offset(const struct marker_plan *m, int64_t from, int64_t upto)
{
    for (uint32_t i = holes_from(m, from); i < m->holes_n; i++) {
        int64_t offset = SL_MAX(from, m->holes[i].from);
        for (uint32_t k = markers_from(m, offset); k < m->markers_n && m->markers[k].offset == offset; k++)
            offset++;
        if (!m->holes[i].only_data && offset < SL_MIN(upto, m->holes[i].upto))
            return offset;
    }
    return -1;
}

static bool knows_outcome(const struct marker_plan *m)
{
    return m->index_is_sound || (m->give_up.outcome != OUTCOME_UNSTATED && log_may_give_up(m->s));
}

int marker_plan_finish(struct marker_plan *m)
{
    bool commit = m->index_is_sound || m->give_up.outcome == OUTCOME_COMMIT;
    int rc = add_segments(m, log_segment_behind(m->l, m->s->base_offset), m->end);
    for (const struct writer *w = m->writers; w && !rc; w = w->hh.next)
        rc = add_wish(m, w, NULL, false);
    if (rc || !m->wishes_n || !knows_outcome(m) || SL_CANARY(COMMIT_NOT_RESTORED))
        return rc;
    qsort(m->wishes, m->wishes_n, sizeof(*m->wishes), by_urgency);
    for (const struct wish *w = m->wishes; w < m->wishes + m->wishes_n && !rc; w++) {
        int64_t offset = free_offset(m, w->from, w->upto);
        if (offset >= 0)
            rc = add_marker(m, (struct lost_marker){offset, w->writer->id, w->epoch, commit});
    }
    return rc;
}

bool marker_plan_has_hole(const struct marker_plan *m, int64_t from, int64_t upto)
{
    uint32_t i = holes_from(m, from);
    return i < m->holes_n && m->holes[i].from == from && m->holes[i].upto == upto &&
           !memcmp(&m->give_up, &m->l->cfg.give_up, sizeof(m->give_up));
}

bool marker_plan_needs_outcome(const struct marker_plan *m, int64_t from, int64_t upto)
{
    const struct log *l = m->l;
    bool needs = false;
    for (uint32_t i = 0; i < m->wishes_n && !knows_outcome(m); i++) {
        const struct wish *w = &m->wishes[i];
        if (free_offset(m, SL_MAX(from, w->from), SL_MIN(upto, w->upto)) < 0)
            continue;
        sl_log(SL_ERROR, "log",
               "damaged records are not given up yet: a transaction may have ended there, and the "
               "transaction index is lost "
               "partition=%s-%d producer_id=%lld; state its outcome, commit or abort: "
               "sluice topic alter %s sluice.damage.give.up=%d:%lld-%lld:OUTCOME",
               l->topic, l->partition, (long long)w->writer->id, l->topic, l->partition, (long long)from,
               (long long)upto - 1);
        needs = true;
    }
    return needs;
}

const struct lost_marker *marker_plan_next(const struct marker_plan *m, int64_t offset)
{
    uint32_t i = markers_from(m, offset);
    return i < m->markers_n ? &m->markers[i] : NULL;
}

void marker_plan_free(struct marker_plan *m)
{
    if (!m)
        return;
    struct writer *w = m->writers;
    HASH_CLEAR(hh, m->writers);
    while (w) {
        struct writer *next = w->hh.next;
        free(w);
        w = next;
    }
    free(m->holes);
    free(m->wishes);
    free(m->markers);
    free(m);
}
