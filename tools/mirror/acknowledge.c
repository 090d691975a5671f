// This file implements `sluice mirror acknowledge`. A copy has *missed* the offsets that the source deleted before they were copied. The
// command copies each partition's record missed/ in the state topic to acknowledged/. The copier then shows the problem `missed` only if
// the count rises further.
//
// It fails with -ENOENT if the target has no copy of that name. After a failed write the command can be repeated.
#include "tools/mirror/session_private.h"

static int acknowledge(struct state *state, const char *topic, struct arena *a, int64_t *offsets)
{
    struct state_changes changes = {.arena = a};
    struct kp_metadata_response m;
    int rc = mirror_metadata(state->client, (struct client_to){0},
                             &(struct mirror_names){.v = &topic, .n = 1}, &m, a);
    if (!rc)
        rc = mirror_state_load(state);
    if (rc)
        return rc;
    const mirror_topic_metadata *t = mirror_find_topic(&m, topic);
    if (!t || !mirror_state_get(state, mirror_key(a, "pin", &t->topic_id, NULL)))
        return client_fail(state->client, -ENOENT, "the target has no copy of topic %s", topic);
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const char *partition = arena_text(a, "%d", i);
        struct mirror_missed missed;
        if (!mirror_missed_read(a, mirror_state_get(state, mirror_key(a, "missed", &t->topic_id, partition)),
                                &missed))
            continue;
        *offsets = SL_MIN(*offsets + missed.count, MIRROR_OFFSET_MAX);
        mirror_state_set(state, &changes, mirror_key(a, "acknowledged", &t->topic_id, partition),
                         mirror_missed_write(a, &missed));
    }
    return mirror_state_write(state, &changes);
}

int mirror_acknowledge(struct client *target, const char *topic, int64_t *offsets)
{
    struct state state;
    struct arena a;
    *offsets = 0;
    arena_init(&a, 0);
    mirror_state_init(&state, target);
    int rc = acknowledge(&state, topic, &a, offsets);
    mirror_state_free(&state);
    arena_free(&a);
    return rc;
}
