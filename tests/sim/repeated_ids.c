// See repeated_ids.h.
#include "tests/sim/repeated_ids.h"

#include <stdlib.h>

#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/batch/record.h"
#include "tests/sim/steer.h"
#include "tests/sim/traffic_private.h"

bool repeated_ids_due(struct run *r)
{
    enum { SALT = 0x1d5 };
    return CHOICE("repeated-ids", sl_hash_pair(r->seed, SALT) % 4 == 0) && run_chance(r, 1, 6);
}

static bool may_have_lost_records(const struct run *r, const struct mpart *p)
{
    const struct mtopic *t = p->topic;
    bool expires = r->k.retention_bytes && (!t->keyed || t->policy.deletes);
    return (t->keyed || r->k.front || r->tiered) &&
           (t->policy.compacted || expires || p->start_asked > 0 || r->tiered);
}

bool repeated_ids_explain(const struct model *m, const struct attempt *a, int16_t error)
{
    uint32_t later = 0;
    if (error != KERR_OUT_OF_ORDER_SEQUENCE_NUMBER || !may_have_lost_records(m->r, a->part))
        return false;
    for (uint32_t k = a->id + 1; k <= m->attempts_n; k++)
        later += m->attempts[k]->part == a->part && m->attempts[k]->producer == a->producer;
    return later >= (a->life == m->r->life_no ? MODEL_INFLIGHT : 1);
}

// An acknowledged batch before the last five.
static const struct attempt *draw_original(struct run *r, const struct mproducer *owner,
                                           const struct mpart *p)
{
    const struct attempt *original = NULL;
    uint32_t later = 0, distance = MODEL_INFLIGHT + (uint32_t)run_skewed(r, 0, 200);
    for (uint32_t k = r->model->attempts_n; k && later <= distance; k--) {
        const struct attempt *a = r->model->attempts[k];
        if (a->producer != owner || a->part != p || a->state != ATTEMPT_ACKED)
            continue;
        if (later++ >= MODEL_INFLIGHT)
            original = a;
    }
    return original;
}

static uint8_t *with_other_records(struct run *r, const struct attempt *original, size_t *size)
{
    struct batch_options o = {
        .producer_id = original->pid, .base_sequence = original->sequence, .leader_epoch = -1};
    struct batch_builder b = {0};
    const uint8_t *bytes;
    for (uint32_t i = 0; i < original->records; i++)
        SL_ASSERT(!batch_builder_append(&b, sim_wall_ms(r->w), record_bytes_text("second"),
                                        record_bytes_text("producer"), NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &o, NULL, &bytes, size));
    uint8_t *copy = memcpy(must_have(malloc(*size)), bytes, *size);
    batch_builder_destroy(&b);
    return copy;
}

void repeated_ids_step(struct traffic *t, const struct mproducer *owner)
{
    struct run *r = traffic_life(t)->r;
    struct mpart *p = owner->idempotent && repeated_ids_due(r) ? traffic_pick(t) : NULL;
    const struct attempt *original = p ? draw_original(r, owner, p) : NULL;
    int64_t offset;
    size_t size;
    if (!original)
        return;
    uint8_t *batch = with_other_records(r, original, &size);
    int32_t error = traffic_append(t, p, batch, (uint32_t)size, false, &offset);
    if (!error || error == KERR_DUPLICATE_SEQUENCE_NUMBER)
        run_fail(r, "%s-%d: new records with the producer id and sequence of batch %u were acknowledged",
                 p->topic->name, p->n, original->id);
}
