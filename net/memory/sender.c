// See sender.h. Speed has to be shown again every second or two. So all fast senders behind one link can reserve no more memory
// than that link fills in such a time, however many they are.
#include "net/memory/sender.h"

#include "engine/base/time_units.h"
#include "net/net_private.h"

#define LATE_NS   (200 * MS)
#define RECENT_NS (2 * SECOND)
enum { WINDOW_SHIFT = 30, PROGRESS_BYTES = 16 << 10 };

static uint64_t delivered_before(const struct sender *s, uint64_t at)
{
    uint64_t window = at >> WINDOW_SHIFT;
    return (window <= s->window + 1 ? s->delivered[0] : 0) + (window <= s->window ? s->delivered[1] : 0);
}

static uint64_t frame_began(const struct conn *c)
{
    return c->in_len > c->in_at ? c->frame_since : reactor_now(c->net->r);
}

bool sender_on_trial(const struct conn *c)
{
    return frame_began(c) < c->sender.trial_until;
}

enum sender_speed sender_speed(const struct conn *c, uint32_t bytes)
{
    const struct sender *s = &c->sender;
    if (!s->late && delivered_before(s, frame_began(c)) >= bytes)
        return SENDER_FAST;
    bool passed = s->trial_until && !sender_on_trial(c);
    return s->slow_bytes && bytes >= s->slow_bytes / 2 && !passed ? SENDER_SLOW : SENDER_UNKNOWN;
}

bool sender_check(struct conn *c)
{
    struct sender *s = &c->sender;
    uint64_t now = reactor_now(c->net->r);
    uint32_t have = c->in_len - c->in_at;
    bool was_late = s->late;
    if (!was_late && (!have || now - SL_MAX(c->frame_since, s->resumed_at) < LATE_NS))
        return false;
    c->net->late_at = now;
    if (!was_late) {
        // One late frame of a fast sender may be a lost packet, or a pause for garbage collection.
        if (sender_speed(c, frame_need(c)) != SENDER_FAST)
            s->slow_bytes = frame_need(c);
        s->late = true;
        s->trial_until = 0;
        s->progress = 0;
    } else if (!s->progress) { // only now are the bytes known that the interrupted receive had
        s->progress = have;
    } else if (have >= s->progress + PROGRESS_BYTES) {
        s->progress = have;
        s->progress_at = c->net->late_progress_at = now;
    }
    return !was_late;
}

void sender_completed(struct conn *c, uint32_t bytes)
{
    struct sender *s = &c->sender;
    uint64_t now = reactor_now(c->net->r), window = now >> WINDOW_SHIFT;
    (void)sender_check(c);
    if (s->late) {
        s->late = false;
        return;
    }
    if (s->queued_at && now - s->queued_at < LATE_NS) {
        s->trial_until = s->queued_at + LATE_NS;
        return;
    }
    if (bytes >= s->slow_bytes / 2)
        s->slow_bytes = 0;
    if (window != s->window) {
        s->delivered[1] = window == s->window + 1 ? s->delivered[0] : 0;
        s->delivered[0] = 0;
        s->window = window;
    }
    s->delivered[0] += bytes;
}

bool senders_are_late(const struct net *n)
{
    return n->late_at && reactor_now(n->r) - n->late_at < RECENT_NS;
}
