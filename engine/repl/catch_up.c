// Decides which follower replicas catch up as background work. A replica that is out of the ISR and below its leader's high watermark is
// *behind*. Such replicas have a *catch-up fetcher* of their own, so that replicas in sync wait neither for the leader's reads of old
// records nor for this disk's writes of them (engine/shard/replication/catch_up.h).
//
//   - A replica that reaches the high watermark switches to the ordinary fetcher, and joins the ISR from there.
//   - If it falls behind again before that, it switches back only after several rounds in which it does not gain on its leader.
//   - Partitions below min.insync.replicas are *needed*. While one makes progress, other replicas that are behind on its disk wait.
//   - The disk *owes* these replicas more bytes than arrive at their leaders, so that they always gain. This file estimates the arrivals.
//     The debt sets the disk's *window*, the bytes that they may have in flight.
#include "engine/repl/repl_private.h"

#include "proto/gen/fetch_request.h"

enum {
    PATIENCE_ROUNDS = 4, // rounds without gain after which a replica returns to the catch-up fetcher
    // Others wait so long after a needed partition's progress: longer than it takes to get a response, or to write a partition of it.
    NEEDED_MS = 400,
};

static bool is_behind(const struct followed *t, int64_t offset)
{
    return !t->in_sync && offset < t->committed && !SL_CANARY(CATCH_UP_SHARES_FETCH);
}

// Returns the time until which needed partitions go first on the fetcher's disk.
static uint64_t *needed_until(const struct fetcher *f)
{
    return &f->x->needed_until[f->lane % SLOW_DISK_GROUPS];
}

// A replica whose leader's high watermark is not known yet may not be behind at all, so it does not wait for needed partitions.
uint64_t catch_up_due_at(struct followed *t)
{
    bool yields =
        t->f->catches_up && !t->needed && t->committed != INT64_MAX && t->sent.offset < t->committed;
    if (!yields || *needed_until(t->f) <= reactor_now(t->f->x->r) || SL_CANARY(CATCH_UP_IN_ANY_ORDER))
        return 0;
    t->yielded = true;
    return *needed_until(t->f);
}

// Whether a replica of the ordinary fetcher has to go to the catch-up fetcher. A switch costs round trips, for a new or cold connection,
// and more than one response's worth of records may arrive meanwhile. So a replica that has just come over stays while it gains. Otherwise
// a distant one would go back and forth for ever.
static bool falls_behind(struct followed *t, int64_t offset, bool responded)
{
    if (!is_behind(t, offset)) {
        t->patience = t->in_sync ? 0 : t->patience;
        return false;
    }
    if (t->patience && responded) {
        t->patience = t->committed - offset < t->lag ? SL_MIN(t->patience + 1, (uint32_t)PATIENCE_ROUNDS)
                                                     : t->patience - 1;
        t->lag = t->committed - offset;
    }
    return !t->patience;
}

// Decides whether the replica changes its fetcher, and updates the estimate of bytes for each offset. After a switch to the ordinary
// fetcher, all that has arrived at the leader since the last response becomes one commit there. So a replica switches only if that response
// is recent.
bool catch_up_must_switch(struct followed *t, int64_t offset)
{
    uint32_t received = t->received;
    if (received && offset > t->sent.offset)
        t->f->offset_bytes = t->offset_bytes = received / (double)(offset - t->sent.offset);
    t->received = 0;
    if (!t->f->catches_up)
        return falls_behind(t, offset, received);
    bool recent = t->in_session || t->throttled; // a throttled one may never be in two requests in a row
    if (is_behind(t, offset) || !recent)
        return false;
    t->patience = PATIENCE_ROUNDS;
    t->lag = INT64_MAX;
    return true;
}

void catch_up_on_progress(const struct followed *t)
{
    if (t->f->catches_up && t->needed && t->received)
        *needed_until(t->f) = reactor_now(t->f->x->r) + NEEDED_MS * REPL_MS;
}

// Estimates the bytes that arrived at the leader from the rise of its high watermark, and adds them to the disk's debt. Nothing is owed
// under an operator's throttle, which stays an upper bound, nor for the time in which needed partitions went first.
bool catch_up_on_response(struct followed *t, uint32_t bytes, int64_t high_watermark)
{
    struct fetcher *f = t->f;
    double offsets = high_watermark > t->committed ? (double)high_watermark - (double)t->committed : 0;
    t->committed = high_watermark;
    catch_up_set(t->part, f->catches_up);
    // The leader may be waiting for a replica that has caught up, so its records must not be written as background work.
    if (f->catches_up && !is_behind(t, t->sent.offset))
        return false;
    t->received = bytes;
    if (!f->catches_up)
        return true;
    double offset_bytes = t->offset_bytes > 0 ? t->offset_bytes : f->offset_bytes;
    double arrived = t->throttled || t->yielded ? 0 : SL_MIN(offsets * offset_bytes, (double)INT32_MAX);
    t->yielded = false;
    f->window = catch_up_account(t->part, (uint64_t)arrived, bytes);
    catch_up_on_progress(t);
    return true;
}

// Limits the response while the disk is the bottleneck, and sets the RackId that asks the leader not to time this fetch. That is left out
// at the largest window: the disk is then not held back any more and still does not gain, so the leader may judge it as slow.
void catch_up_fill(const struct fetcher *f, struct kp_fetch_request *m)
{
    if (!f->catches_up)
        return;
    if (f->disk_bound)
        m->max_bytes = (int32_t)SL_MIN((int64_t)m->max_bytes, CATCH_UP_RESPONSE_BYTES + (int64_t)f->window);
    if (f->window < CATCH_UP_WINDOW_MAX)
        m->rack_id = kp_str_of(CATCH_UP_RACK);
}
