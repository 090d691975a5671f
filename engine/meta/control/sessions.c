// Brokers' sessions exist only in the active controller's memory.
#include "engine/meta/control/control_private.h"

#include <stdlib.h>

#define STOOD_STILL_NS 1000000000ull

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
        // A controller that stops without a quorum appends its own broker's fencing, and commits that only when it is restarted.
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

// Time in which the controller stood still counts against nobody: it heard no heartbeat because it did not listen. A whole
// new term would let a controller that stalls every few seconds keep a dead broker for ever.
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
