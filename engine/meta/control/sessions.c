// The active controller's table of broker sessions. Each heartbeat extends a session to one *term*, broker.session.timeout.ms
// (brokers.c). After half a term without one the broker is *silent*, which makes elections cautious about it. After a whole term
// sessions_expired returns it, and control.c fences it.
//
// Sessions exist only in memory, so a new controller gives every unfenced broker a full term. Time in which the controller itself was
// paused does not count against a session.
#include "engine/meta/control/control_private.h"

#include <stdlib.h>

#define STOOD_STILL_NS 1000000000ull // a longer gap between two checks is a pause of the controller

struct session *session_of(struct sessions *s, int32_t id)
{
    for (uint32_t i = 0; i < s->n; i++)
        if (s->v[i].id == id)
            return &s->v[i];
    struct session *v = realloc(s->v, (s->n + 1) * sizeof(*v));
    if (!v)
        sl_panic("controller: out of memory for a broker's session");
    s->v = v;
    v[s->n] = (struct session){.id = id, .applied = -1};
    return &v[s->n++];
}

void sessions_begin(struct sessions *s, const struct meta_image *img, uint64_t term, uint64_t now)
{
    s->n = s->displaced_n = 0;
    losses_clear(s);
    asked_begin(s, img);
    s->term = term;
    s->looked = now;
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        // A node that stops without a quorum appends its own broker's fencing, and commits that only after its restart. So the
        // partitions that this broker led last wait one term for it.
        if (img->brokers[i].fenced && img->brokers[i].id == img->node_id)
            session_of(s, img->node_id)->expected_until = now + term;
        if (img->brokers[i].fenced)
            continue;
        struct session *x = session_of(s, img->brokers[i].id);
        x->deadline = now + term;
        x->serving_since = now;
        x->silent = true;
    }
}

void sessions_free(struct sessions *s)
{
    free(s->v);
    free(s->displaced);
    asked_clear(s);
    losses_clear(s);
    *s = (struct sessions){0};
}

// Extends the sessions by the time for which the controller was paused, and could not receive heartbeats. A whole new term would let a
// controller that stalls every few seconds keep a dead broker for ever.
static void excuse_pause(struct sessions *s, uint64_t now)
{
    uint64_t gap = now - s->looked;
    s->looked = now;
    for (uint32_t i = 0; i < s->n && gap >= STOOD_STILL_NS; i++)
        if (s->v[i].deadline)
            s->v[i].deadline = SL_MIN(s->v[i].deadline + gap, now + s->term);
}

void sessions_note_silence(struct sessions *s, uint64_t now)
{
    for (uint32_t i = 0; i < s->n; i++)
        s->v[i].silent |= s->v[i].deadline < now + s->term / 2;
}

int32_t sessions_expired(struct sessions *s, const struct meta_image *img, uint64_t now)
{
    uint64_t first = now;
    int32_t id = -1;
    sessions_note_silence(s, now); // a pause excuses a broker, but does not show that it is alive
    if (!SL_CANARY(FENCE_AFTER_PAUSE))
        excuse_pause(s, now);
    for (uint32_t i = 0; i < img->brokers_n; i++) {
        struct session *x = session_of(s, img->brokers[i].id);
        if (!img->brokers[i].fenced && x->deadline < first) {
            first = x->deadline;
            id = x->id;
        }
    }
    return id;
}
