// A replica that is out of the ISR and below its leader's high watermark is *behind*. Such replicas have a fetcher of their own, so
// that those in sync wait neither for the leader's reads of old records nor for this disk, which takes them as background work
// (engine/shard/replication/catch_up.h). A replica joins the ISR from the ordinary fetcher.
#include "engine/repl/repl_private.h"

#include "proto/gen/fetch_request.h"

enum {
    PATIENCE_ROUNDS = 4,
    NEEDED_MS = 400, // longer than it takes to get a response, or to write a partition of it
};

static bool is_behind(const struct followed *t, int64_t offset)
{
    return !t->in_sync && offset < t->committed && !SL_CANARY(CATCH_UP_SHARES_FETCH);
}

static uint64_t *needed_until(const struct fetcher *f)
{
    return &f->x->needed_until[f->lane % SLOW_DISK_GROUPS];
}

// One whose distance is not known may have none, so it does not wait.
uint64_t catch_up_due_at(struct followed *t)
{
    bool yields =
        t->f->catches_up && !t->needed && t->committed != INT64_MAX && t->sent.offset < t->committed;
    if (!yields || *needed_until(t->f) <= reactor_now(t->f->x->r) || SL_CANARY(CATCH_UP_IN_ANY_ORDER))
        return 0;
    t->yielded = true;
    return *needed_until(t->f);
}

// A switch costs round trips, for a new or cold connection, and more than a response may arrive meanwhile. So a replica that has
// come over stays while it gains. Otherwise a distant one would go back and forth for ever.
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

// What has arrived since the last response becomes one commit of the ordinary fetcher. So that response must be recent.
bool catch_up_must_switch(struct followed *t, int64_t offset)
{
    uint32_t received = t->received;
    if (received && offset > t->sent.offset)
        t->f->offset_bytes = t->offset_bytes = received / (double)(offset - t->sent.offset);
    t->received = 0;
    if (!t->f->catches_up)
        return falls_behind(t, offset, received);
    bool recent = t->in_session || t->throttled; // under a throttle it may never be asked twice in a row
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

// An operator's throttle stays an upper bound, so nothing is owed under it, nor for the time that others went first.
bool catch_up_on_response(struct followed *t, uint32_t bytes, int64_t high_watermark)
{
    struct fetcher *f = t->f;
    double offsets = high_watermark > t->committed ? (double)high_watermark - (double)t->committed : 0;
    t->committed = high_watermark;
    catch_up_set(t->part, f->catches_up);
    if (f->catches_up && !is_behind(t, t->sent.offset)) // a leader may be waiting for these records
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

// A disk with the largest window is not held back any more, and still does not gain. Its leader may then judge it by its rounds.
void catch_up_fill(const struct fetcher *f, struct kp_fetch_request *m)
{
    if (!f->catches_up)
        return;
    if (f->disk_bound)
        m->max_bytes = (int32_t)SL_MIN((int64_t)m->max_bytes, CATCH_UP_RESPONSE_BYTES + (int64_t)f->window);
    if (f->window < CATCH_UP_WINDOW_MAX)
        m->rack_id = kp_str_of(CATCH_UP_RACK);
}
