// This file looks up promoted topics in the loaded state topic; promote.c performs the promotion. A promotion leaves a *cut*, the offsets
// at which the copied records end. Later, fetch-late and failback add *spans*, which map the records that they have copied.
//
// A topic counts as promoted if it has a cut that is final, or a cut and no sluice.mirror setting any more. If the promoted topic was
// deleted on the target, its cut still counts for as long as the source has the same topic, so that the copier does not mirror it again.
// Spans are loaded up to the first one that is malformed or does not continue the previous one. Nothing here sends a request.
#include "tools/mirror/session_private.h"

// Finds the id of the last copy that had this name. Older copiers wrote no record copy/TOPIC, and left the id only in the topic's report.
static bool last_copy(const struct session *s, const char *topic, struct arena *a, struct sl_uuid *id)
{
    struct mirror_progress progress;
    if (mirror_copy_read(a, mirror_state_get(&s->state, arena_text(a, "copy/%s", topic)), id))
        return true;
    bool reported = mirror_progress_read(
        a, mirror_state_get(&s->state, arena_text(a, "progress/%s/%s", s->cfg.name, topic)), &progress);
    *id = progress.id;
    return reported;
}

static bool read_cut(const struct session *s, struct arena *a, struct mirror_promotion *p)
{
    return mirror_cut_read(a, mirror_state_get(&s->state, mirror_key(a, "cut", &p->id, NULL)), &p->cut);
}

bool mirror_promotion_of(const struct session *s, const struct catalog *all, const struct catalog_topic *t,
                         struct arena *a, struct mirror_promotion *out)
{
    struct mirror_pin pin;
    *out = (struct mirror_promotion){0};
    if (t->target) {
        out->id = t->target->topic_id;
        if (read_cut(s, a, out))
            return out->cut.promoted || !t->mirrored;
    }
    // A cut that is not marked as promoted counts too: the command may have died after it opened the topic.
    out->deleted =
        !t->mirrored && last_copy(s, t->name, a, &out->id) && read_cut(s, a, out) &&
        !(mirror_pin_of(s, &out->id, a, &pin) && mirror_pin_broken(&pin, &all->source, t->source, a));
    return out->deleted;
}

const char *mirror_span_key(struct arena *a, const struct sl_uuid *id, int32_t partition,
                            enum mirror_direction d, uint32_t index)
{
    return mirror_key(a, d == MIRROR_FETCHED ? "fetched" : "returned", id,
                      arena_text(a, "%d/%u", partition, index));
}

bool mirror_spans_load(const struct session *s, const struct mirror_promotion *p, int32_t partition,
                       struct arena *a, struct mirror_spans out[MIRROR_DIRECTIONS])
{
    bool sound = true;
    for (enum mirror_direction d = MIRROR_FETCHED; d < MIRROR_DIRECTIONS; d++) {
        struct mirror_spans *spans = &out[d];
        struct mirror_span span;
        const char *value;
        *spans = (struct mirror_spans){.cut = partition < p->cut.ends_n ? p->cut.ends[partition] : 0};
        while (sound &&
               (value = mirror_state_get(&s->state, mirror_span_key(a, &p->id, partition, d, spans->n)))) {
            sound = mirror_span_read(a, value, &span) && !mirror_spans_pending(spans) &&
                    span.from == mirror_spans_position(spans);
            if (sound)
                mirror_spans_add(spans, span, a);
        }
    }
    return sound;
}

int64_t mirror_late_offsets(const struct session *s, const struct mirror_promotion *p, int32_t partition,
                            int64_t source_end, struct arena *a)
{
    struct mirror_spans both[MIRROR_DIRECTIONS];
    (void)mirror_spans_load(s, p, partition, a, both); // with fewer spans the count is only higher
    int64_t from = mirror_spans_position(&both[MIRROR_FETCHED]), late = source_end - from;
    for (uint32_t i = 0; i < both[MIRROR_RETURNED].n; i++) {
        const struct mirror_span *span = &both[MIRROR_RETURNED].v[i];
        late -= SL_MAX(span->at + span->count - SL_MAX(span->at, from), INT64_C(0));
    }
    return SL_MAX(late, INT64_C(0));
}
