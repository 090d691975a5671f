// A recycled file keeps its groups until new ones overwrite them, which on a quiet shard takes months. So the groups that may have
// removed records are overwritten with zeros, as far as appends have not done that in time:
//
//   after half of erase_ms   those in free files, and in files that become free. Under load that is at most the end of a file, which
//                            an earlier use has reached and the last one has not
//   after erase_ms           the journal leaves its current file, if that has any, and asks for the checkpoint that frees the others
//
// Replay needs nothing of a free file (S4), and the next file begins each log with the start of its block (S5). Nothing is stored: a
// start removes all files of the last run.
#include "engine/log/journal/journal_private.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

enum { LOOKS = 180 }; // in erase_ms

static uint64_t patience_ns(const struct journal *j)
{
    return (j->cfg.erase_ms ? j->cfg.erase_ms : JOURNAL_ERASE_MS) * MS;
}

static bool has_waited(const struct journal *j, uint64_t ns)
{
    return j->eraser.first.generation && reactor_now(j->r) >= j->eraser.first.since + ns;
}

// ---- what the files have --------------------------------------------------------------------------------------------
static uint64_t end_of(const struct journal *j, const struct jfile *f)
{
    return f == j->cur ? j->cursor + j->open->count : f->end; // the open group may be its first
}

static bool last_use_has(const struct journal *j, const struct jfile *f, uint64_t generation)
{
    return end_of(j, f) && f->generation <= generation;
}

static bool file_has(const struct journal *j, const struct jfile *f, uint64_t generation)
{
    return last_use_has(j, f, generation) ||
           (f->stale_end > end_of(j, f) && f->stale_generation <= generation);
}

static bool journal_has(const struct journal *j, uint64_t generation)
{
    for (const struct jfile *f = j->files; f < j->files + j->files_n; f++)
        if (file_has(j, f, generation))
            return true;
    return false;
}

void jfile_forget_use(struct jfile *f)
{
    if (f->stale_end <= f->end) {
        f->stale_end = f->end;
        f->stale_generation = f->generation;
    }
    f->end = 0;
}

// Until the current file has a durable group, replay may take the first sequence from the end of the file before it.
static bool has_begun(const struct journal *j)
{
    return j->durable >= j->first_sequence;
}

bool jfile_erase_is_due(struct journal *j, struct jfile *f)
{
    uint64_t generation = j->eraser.first.generation;
    if (!has_waited(j, patience_ns(j) / 2) || j->ending || !has_begun(j) || !file_has(j, f, generation))
        return false;
    if (last_use_has(j, f, generation))
        jfile_forget_use(f);
    return true;
}

static uint64_t newest_overdue(const struct journal *j)
{
    uint64_t newest = 0;
    if (!has_waited(j, patience_ns(j)))
        return 0;
    for (const struct jfile *f = j->files; f < j->files + j->files_n; f++)
        if (f->state == JF_USED && f->full_told && file_has(j, f, j->eraser.first.generation))
            newest = SL_MAX(newest, f->generation);
    return newest;
}

uint64_t journal_erase_awaits(const struct journal *j)
{
    return SL_CANARY(JOURNAL_ERASES_EARLY) ? 0 : newest_overdue(j);
}

// ---- the steps ------------------------------------------------------------------------------------------------------
static struct jfile *free_file_to_erase(struct journal *j)
{
    list_foreach(n, &j->free_files)
    {
        struct jfile *f = list_entry(n, struct jfile, node);
        if (jfile_erase_is_due(j, f))
            return f;
    }
    return NULL;
}

static bool prepares_one_again(const struct journal *j)
{
    for (const struct jfile *f = j->files; f < j->files + j->files_n; f++)
        if (f->state == JF_GROW)
            return true;
    return false;
}

// One free file at a time, so that appends find the others. They come before the current one is left, or the journal might go on to them.
static void step(struct journal *j)
{
    struct jfile *f = free_file_to_erase(j);
    if (f && !prepares_one_again(j))
        jfile_prepare_again(j, f);
    if (!f && has_begun(j) && has_waited(j, patience_ns(j)) &&
        file_has(j, j->cur, j->eraser.first.generation))
        journal_leave_file(j);
    if (!has_begun(j))
        journal_touch(j);
    uint64_t generation = j->failed ? 0 : newest_overdue(j);
    if (generation && SL_CANARY(JOURNAL_ERASES_EARLY))
        journal_recycle(j, generation);
    else if (generation)
        j->owner.full(j->owner.ctx, generation);
}

static void plan(struct journal *j)
{
    uint64_t next = reactor_now(j->r) + patience_ns(j) / LOOKS;
    if (j->eraser.first.generation && !j->eraser.timer.armed)
        timer_set(j->r, &j->eraser.timer, SL_MAX(j->eraser.first.since + patience_ns(j) / 2, next));
}

static void on_timer(struct timer *t)
{
    struct journal *j = SL_CONTAINER_OF(t, struct journal, eraser.timer);
    struct journal_eraser *e = &j->eraser;
    if (j->failed || j->ending)
        return;
    if (journal_has(j, e->first.generation)) {
        step(j);
    } else {
        e->first = e->later;
        e->later = (struct erasure){0};
    }
    plan(j);
}

void journal_erase_init(struct journal *j)
{
    timer_init(&j->eraser.timer, on_timer);
}

// Requests that come while one is under way wait together, from the first of them on. Otherwise they could keep it from ending.
void journal_erase(struct journal *j, uint64_t generation)
{
    struct erasure *e = j->eraser.first.generation ? &j->eraser.later : &j->eraser.first;
    if (j->closing || SL_CANARY(JOURNAL_KEEPS_REMOVED) || !journal_has(j, generation))
        return;
    if (!e->generation)
        e->since = reactor_now(j->r);
    e->generation = SL_MAX(e->generation, SL_MIN(generation, j->cur->generation));
    plan(j);
}
