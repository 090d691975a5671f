// Erases deleted records from the journal (S4). A recycled journal file keeps its old commit groups until new ones overwrite them, which on
// a quiet shard takes months. So journal_erase requests that all groups up to some *generation* (one use of one journal file) go. A timer
// then has them overwritten with zeros, as far as appends have not overwritten them in time:
//
//   - After half of erase_ms, it erases free files, and files that become free. Under load that is at most the end of a file, which an
//     earlier use has reached and the last use has not. Such leftovers are called *stale*.
//   - After erase_ms, the journal also leaves its current file, if that has such groups, and asks for the checkpoint that frees the files
//     in use.
//
// The background fiber in journal_file.c writes the zeros. That is safe because replay needs nothing of a free file (S4), and the next file
// begins each log with the start of its block (S5). Erasing stops if the journal fails. Requests are not stored: after a crash the next
// start removes all files of the last run anyway.
#include "engine/log/journal/journal_private.h"

#include "engine/base/canary.h"
#include "engine/base/time_units.h"

// The timer runs at most so many times in erase_ms.
enum { LOOKS = 180 };

static uint64_t patience_ns(const struct journal *j)
{
    return (j->cfg.erase_ms ? j->cfg.erase_ms : JOURNAL_ERASE_MS) * MS;
}

// Whether there is a request, and it is at least `ns` old.
static bool has_waited(const struct journal *j, uint64_t ns)
{
    return j->eraser.first.generation && reactor_now(j->r) >= j->eraser.first.since + ns;
}

// ---- what the files have --------------------------------------------------------------------------------------------
// Returns where the groups of the file's last use end, in bytes; 0 if it has none.
static uint64_t end_of(const struct journal *j, const struct jfile *f)
{
    return f == j->cur ? j->cursor + j->open->count : f->end; // the file's first group may still be open
}

// Whether the file's last use has left groups of `generation` or an earlier one.
static bool last_use_has(const struct journal *j, const struct jfile *f, uint64_t generation)
{
    return end_of(j, f) && f->generation <= generation;
}

// Whether the file may have groups of `generation` or an earlier one, from its last use or stale.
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

// Whether the current file has a durable group. Until then nothing is erased, because replay may take the first sequence number from the
// end of the previous file.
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

// After erase_ms, returns the newest generation of a full file that has to be erased, but still awaits its checkpoint. Otherwise 0.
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

// Whether the background fiber already has a recycled file to erase, fill or grow.
static bool prepares_one_again(const struct journal *j)
{
    for (const struct jfile *f = j->files; f < j->files + j->files_n; f++)
        if (f->state == JF_GROW)
            return true;
    return false;
}

// Takes the next step for the request under way. Only one free file is erased at a time, so that appends find the others. Free files are
// erased before the current file is left, because the journal might otherwise go on to one that still has to be erased.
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

// Arms the timer, if there is a request.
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

// Requests that come while one is under way are merged into `later`, whose time counts from the first of them. If they extended the request
// under way, they could keep it from ever ending.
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
