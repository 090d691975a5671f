// Slows producers down during a long checkpoint, so that the journal does not fill up and stop them all; checkpoint_pace.h says why.
//
// When a checkpoint begins, this counts the segment files that it has to sync. Each withholds a share of the journal's remaining space,
// and releases it when it is done. An append that would use withheld space waits. At each tick after some progress the waiting appends
// are tried again, with another partition in front each time. They fail only if their time limit passes without progress.
#include "engine/shard/background/checkpoint_pace.h"

#include "engine/log/journal/journal_left.h"
#include "engine/shard/shard_private.h"

// This many files together withhold half a journal file, and more files share that half. So a few withhold next to nothing.
enum { MANY_FILES = 4096 };

uint32_t checkpoint_pace_files(const struct log *l)
{
    struct log_segments segments;
    log_get_segments(l, &segments);
    return segments.n - segments.finished;
}

void checkpoint_pace_begin(struct shard *s)
{
    uint32_t files = 0;
    for (struct part *p = s->parts; p; p = p->hh.next)
        files += checkpoint_pace_files(p->log);
    uint64_t share = s->cfg.journal.file_bytes / 2 / SL_MAX(files, (uint32_t)MANY_FILES);
    s->pace = (struct checkpoint_pace){.steps = s->pace.steps, .files = files, .share = (uint32_t)share};
}

void checkpoint_pace_advance(struct shard *s, uint32_t files)
{
    if (!s->pace.files)
        return;
    s->pace.files -= SL_MIN(files, s->pace.files);
    s->pace.steps++;
    s->pace.advanced = true;
}

// Resumes the appends that were held here. The journal does not know of them, and would not resume them.
void checkpoint_pace_end(struct shard *s)
{
    bool held = s->pace.holds_appends;
    s->pace = (struct checkpoint_pace){.steps = s->pace.steps};
    if (held)
        append_on_room(s);
}

bool checkpoint_pace_holds(struct shard *s, uint32_t bytes)
{
    uint64_t withheld = (uint64_t)s->pace.files * s->pace.share;
    if (!withheld || journal_bytes_left(s->journal) >= withheld + bytes)
        return false;
    s->pace.holds_appends = true;
    background_start(s);
    return true;
}

void checkpoint_pace_resume(struct shard *s)
{
    struct list_node *held = &s->holds[HOLD_JOURNAL];
    // A journal file can also become free without a checkpoint, when one is added or has grown.
    if (!s->pace.holds_appends || (!s->pace.advanced && journal_is_short(s->journal)))
        return;
    s->pace.holds_appends = s->pace.advanced = s->journal_stays_full = false;
    append_on_room(s);
    // Rotate the partitions, or one with an endless queue would take all the space that is released.
    struct list_node *first = list_pop_front(held);
    if (first)
        list_push_back(held, first);
}
