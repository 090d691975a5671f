// Advances a log's start offset, and voids a deleted log, by way of the journal. The contracts are in log.h and log_private.h.
//
// After a crash, replay would write the journal's old entries back into segments that were removed or replaced. A *fence* prevents that.
// It is a journal entry after which the log's earlier entries write no bytes below an offset, the *floor*; a floor of INT64_MAX voids the
// whole log. Whatever removes records makes a fence durable first, and only then touches files (S3). For the log start:
// 1. log_fence_start adds the fence, and returns the sequence number of its commit group (the journal write that carries it).
// 2. log_start_fenced waits until that group is durable, and then moves the start in memory. Retention removes the segments later.
//
// On a full disk the journal may have no room, and the wait ends with -ETIMEDOUT. The fence stays queued, and log_settle_start applies it
// once it is durable. A deletion goes on after 5 s even so. A wait also ends if the directory fails, and step 2 if the log closes or the
// shard stops.
#include "engine/log/log_private.h"

#include "engine/base/canary.h"
#include "engine/base/point.h"

#include <errno.h>

struct jentry log_entry(const struct log *l, enum jentry_type type)
{
    return (struct jentry){.type = (uint8_t)type,
                           .topic_id = l->topic_id,
                           .partition = l->partition,
                           .incarnation = l->incarnation,
                           .producer_id = -1,
                           .base_sequence = -1,
                           .producer_epoch = -1,
                           .max_timestamp = -1,
                           .leader_epoch = l->leader_epoch};
}

// Batches that write caching keeps in memory are journalled first, since replay must not meet a hole (S12). The fence also carries the
// sizes of the closed segments (summary.h).
uint64_t log_add_fence(struct log *l, int64_t floor, int64_t settled)
{
    log_flush(l);
    l->incarnation++;
    struct jentry e = log_entry(l, JE_FENCE);
    e.segment_base = settled;
    e.base_offset = floor;
    e.last_offset = INT64_MAX; // nothing is removed from the log's end
    const struct log_summary summary = log_summarize(l, floor, log_active(l));
    jentry_set_summary(&e, &summary);
    if (floor == INT64_MAX) // the log is deleted, or has moved
        journal_erase(l->env->journal, UINT64_MAX);
    return journal_add(l->env->journal, &e, NULL, 0);
}

int log_fence_start(struct log *l, int64_t offset, uint64_t *sequence)
{
    if (offset < 0 || offset > l->visible.offset)
        return -ERANGE;
    *sequence = offset <= l->log_start ? 0 : l->floor_sequence;
    if (l->env->failed)
        return l->env->failed;
    if (offset <= SL_MAX(l->log_start, l->floor))
        return 1;
    const struct segment *s = log_segment_for(l, offset, NULL);
    l->floor = offset;
    l->floor_sequence = *sequence = log_add_fence(l, offset, s ? s->base_offset : offset);
    return 0;
}

void log_report_start(struct log *l)
{
    if (l->env->stable_moved && (l->producers.ongoing.count || l->producers.unreplicated.count))
        l->env->stable_moved(&l->home);
}

void log_move_start(struct log *l, int64_t offset)
{
    if (offset <= l->log_start)
        return;
    SL_ASSERT(offset <= l->visible.offset);
    l->log_start = offset;
    log_report_start(l);
    log_trim_epochs(l);
    producer_state_on_log_start(&l->producers, offset);
    log_aborted_cut_start(l, offset);
}

void log_settle_start(struct log *l)
{
    if (l->floor > l->log_start && journal_durable_sequence(l->env->journal) >= l->floor_sequence)
        log_move_start(l, l->floor);
}

int log_env_await_room(struct log_env *env, uint32_t bytes, uint64_t ns)
{
    uint64_t until = reactor_now(env->r) + ns;
    while (!env->failed && !journal_room(env->journal, bytes))
        if (!log_env_wait(env, until))
            return -EAGAIN;
    return env->failed;
}

// Returns the result of a wait for the commit group `sequence`, or -ETIMEDOUT while the wait has to go on. With `gives_up` the wait also
// ends when the log closes or the shard stops.
static int journal_outcome(const struct log *l, uint64_t sequence, bool gives_up)
{
    if (l->env->failed || journal_durable_sequence(l->env->journal) >= sequence)
        return l->env->failed;
    return gives_up && (gate_is_closed(&l->gate) || l->env->stopping) ? -ECANCELED : -ETIMEDOUT;
}

static int wait_journal(struct log *l, uint64_t sequence, uint64_t until, bool gives_up)
{
    FIBER_AWAIT(&l->env->changed, until, journal_outcome(l, sequence, gives_up) != -ETIMEDOUT);
    return journal_outcome(l, sequence, gives_up);
}

int log_wait_journal(struct log *l, uint64_t sequence)
{
    return wait_journal(l, sequence, UINT64_MAX, false);
}

int log_fence_wait(struct log *l, uint64_t sequence, uint64_t until)
{
    SL_POINT("fence-added");
    return wait_journal(l, SL_CANARY(FENCE_LATE) ? 0 : sequence, until, true);
}

int log_start_fenced(struct log *l, int64_t offset, uint64_t sequence, uint64_t until)
{
    int rc = log_fence_wait(l, sequence, until);
    SL_POINT_IF(!rc && l->durable.offset < offset && !list_empty(&l->directs), "start-passes-durable-end");
    if (!rc)
        log_move_start(l, offset);
    return rc;
}

// This does not wait for the fence. A checkpoint leaves out a log that is being closed, and makes the fence durable first.
void log_void(struct log *l)
{
    (void)log_add_fence(l, INT64_MAX, 0);
}

// Once the fence is durable, recovery takes the log for void, whatever its files hold. On a full disk the journal may have no room for
// the fence, and the deletion is what makes space, so the wait is limited. That is safe: the topic's deletion record is durable already,
// and the entries of an unknown topic are void as well.
int log_fence_all(struct log *l)
{
    uint64_t until = reactor_now(l->env->r) + LOG_FENCE_WAIT_NS;
    l->last_sequence = log_add_fence(l, INT64_MAX, 0); // floor: nothing of the log remains
    if (!SL_CANARY(FENCE_LATE) && wait_journal(l, l->last_sequence, until, false) && !l->env->failed)
        sl_log(SL_WARN, "log", "%s-%d is deleted before its fence is durable: the journal is full", l->topic,
               l->partition);
    return l->env->failed;
}

// A log_mark is one of the log's ends, with its segment and position. A mark at the end of `gone` moves to the beginning of `next`.
static void mark_move(struct log_mark *m, const struct segment *gone, struct segment *next)
{
    if (m->seg == gone) {
        SL_ASSERT(m->offset == next->base_offset);
        *m = (struct log_mark){.offset = m->offset, .seg = next};
    }
}

void log_move_marks(struct log *l, const struct segment *gone, struct segment *next)
{
    mark_move(&l->appended, gone, next);
    mark_move(&l->durable, gone, next);
    mark_move(&l->visible, gone, next);
}
