// Maintains a log's *first dirty offset*, below which compaction is done, and makes its *summary*: that offset and the total size of its
// closed segments. The journal stores the summary in checkpoints and in *fences*, the entries that precede a removal or replacement of
// segments. So startup need not read closed segments after a crash. The contracts are in summary.h.
//
// At startup log_apply_summary adds up the segments that were found. They may have the noted size, or the size after the *swap*
// (compaction's replacement of segments) that was under way. With any other size it warns, notes the missing bytes for the repair, and
// resets the first dirty offset, so that compaction starts over.
#include "engine/log/summary.h"

#include "engine/log/log_private.h"

void log_note_compaction(struct log *l)
{
    l->was_compacted = true;
}

bool log_raise_first_dirty(struct log *l, int64_t offset, uint64_t rewrites)
{
    if (rewrites != l->rewrites)
        return false;
    if (offset <= l->first_dirty)
        return true;
    l->first_dirty = offset;
    l->was_compacted = true;
    log_journal_summary(l);
    return true;
}

void log_lower_first_dirty(struct log *l, int64_t offset)
{
    l->first_dirty = SL_MIN(l->first_dirty, offset);
    l->rewrites++;
}

int64_t log_first_dirty(const struct log *l)
{
    return SL_MAX(l->first_dirty, (int64_t)l->was_compacted);
}

void log_set_first_dirty(struct log *l, int64_t offset)
{
    l->rewrites += offset < l->first_dirty;
    l->first_dirty = SL_MAX(offset, (int64_t)0);
    l->was_compacted = offset > 0;
}

void log_restore_first_dirty(struct log *l, int64_t offset)
{
    const struct segment *s = log_active(l);
    log_set_first_dirty(l, offset <= (s ? s->base_offset : l->appended.offset) ? offset : 1);
}

// Returns the total size of the segments that begin in [from, upto) and reach beyond the log start `start`.
static int64_t bytes_of(const struct log *l, int64_t start, int64_t from, int64_t upto)
{
    int64_t bytes = 0;
    uint32_t i = 0;
    (void)log_segment_for(l, SL_MAX(start, from), &i);
    for (; i < l->segments_n && l->segments[i]->base_offset < upto; i++)
        if (l->segments[i]->base_offset >= from)
            bytes += l->segments[i]->size;
    return bytes;
}

// Compaction replaces segments, so in a compacted log the loss is not tied to one segment. The operator can give up a loss that no repair
// is working on (sluice.damage.give.up).
bool log_awaits_missing_records(const struct log *l)
{
    const struct offset_range *g = &l->cfg.give_up;
    bool is_lost = l->cfg.compacted && l->bytes_missing;
    for (uint32_t i = 0; i < l->segments_n; i++) {
        const struct segment *s = l->segments[i];
        if (s->damage.lacks_end)
            return true;
        is_lost |= s->lacks_end && (i + 1 == l->segments_n || l->segments[i + 1]->base_offset > l->log_start);
    }
    return is_lost && !(g->partition == l->partition && g->from < g->upto);
}

int64_t log_missing_bytes(const struct log *l)
{
    return l->bytes_missing && log_awaits_missing_records(l) && !SL_CANARY(LOSS_FORGOTTEN) ? l->bytes_missing
                                                                                           : 0;
}

void log_note_repaired(struct log *l)
{
    if (!l->bytes_missing || log_awaits_missing_records(l))
        return;
    l->bytes_missing = 0;
    log_journal_summary(l);
}

struct log_summary log_summarize(const struct log *l, int64_t start, const struct segment *active)
{
    const struct log_swap *w = &l->swap;
    int64_t closed_end = active ? active->base_offset : 0;
    int64_t first_dirty = SL_CANARY(DIRTY_BEFORE_SWAP) ? SL_MAX(l->first_dirty, w->next) : l->first_dirty;
    if (!SL_CANARY(CUT_ENTRY_KEEPS_DIRTY))
        first_dirty = SL_MIN(first_dirty, closed_end);
    struct log_summary s = {.first_dirty = SL_MAX(first_dirty, (int64_t)l->was_compacted)};
    int64_t missing = log_missing_bytes(l);
    if (!active ||
        (!missing && log_awaits_missing_records(l))) // the next start has to look for the gap again
        return s;
    s.end = SL_MIN(closed_end, l->segments[SL_MIN(l->finished_n, l->segments_n - 1)]->base_offset);
    s.bytes = bytes_of(l, start, 0, s.end) + missing;
    if (start < w->next && w->next <= s.end && !SL_CANARY(SWAP_NOT_SUMMARIZED))
        s.growth = (int32_t)(w->size - bytes_of(l, start, w->base, w->next));
    return s;
}

// A log that is being deleted gets no further fence, because that could outlive the deletion's fence in the journal.
void log_journal_summary(struct log *l)
{
    if (!l->env->failed && !gate_is_closed(&l->gate) && !gate_is_taken(&l->gate) &&
        journal_room(l->env->journal, 0))
        (void)log_add_fence(l, SL_MAX(l->log_start, l->floor), 0);
}

void log_apply_summary(struct log *l, const struct log_summary *s, int64_t start)
{
    int64_t found = bytes_of(l, start, 0, s->end), excess = found - s->bytes;
    if (!excess || excess == s->growth || SL_CANARY(SUMMARY_BELIEVED)) {
        l->sized_end = s->end;
        log_restore_first_dirty(l, s->first_dirty);
        return;
    }
    sl_log(SL_WARN, "log",
           "closed segments do not have the size that the journal noted partition=%s-%d bytes=%lld "
           "expected=%lld",
           l->topic, l->partition, (long long)found, (long long)s->bytes);
    l->bytes_missing = SL_MAX(SL_MAX(s->growth, 0) - excess, 0);
    log_set_first_dirty(l, s->first_dirty > 0); // the segments may be older, less compacted copies
}
