// A standalone broker opens and deletes partitions in the request that creates or deletes them.
//
// Topics whose partitions a shard could not open, on a full disk say: they are tried again until they open or are deleted,
// so that a created topic serves as soon as there is space (rule S8), not with the next start only.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/base/vec.h"

#include <stdlib.h>

static const uint64_t RETRY_MIN_NS = 500ull * 1000 * 1000, RETRY_MAX_NS = 5000ull * 1000 * 1000;

// Those that go with partition i: of the same directory, epoch and number of replicas. Marks them, and returns how
// many they are.
static uint32_t open_group(const struct meta *m, const struct meta_topic *t, uint32_t i, int dir, bool *done,
                           int32_t *ids)
{
    const struct meta_partition *first = &t->partitions[i];
    uint32_t k = 0;
    for (uint32_t p = i; p < t->partitions_n; p++) {
        const struct meta_partition *mp = &t->partitions[p];
        if (done[p] || mp->leader_epoch != first->leader_epoch || mp->replicas_n != first->replicas_n ||
            meta_role_of(mp, m->id.node_id) == META_ABSENT || dirs_of(m, mp) != dir)
            continue;
        ids[k++] = (int32_t)p;
        done[p] = true;
    }
    return k;
}

// Groups a topic's partitions by directory and epoch; usually one request a shard. What is in no directory that is
// here stays closed.
void meta_open_topic(struct meta_open *run, const struct meta_topic *t, uint32_t from, int16_t *error)
{
    struct meta *m = run->m;
    uint32_t n = t->partitions_n;
    int32_t *ids = malloc((n + 1) * sizeof(*ids));
    bool *done = calloc(n + 1, sizeof(*done));
    if (!ids || !done)
        sl_panic("meta: out of memory for opening partitions");
    for (uint32_t i = from; i < n; i++) {
        int dir = dirs_of(m, &t->partitions[i]);
        if (done[i] || dir < 0 || meta_role_of(&t->partitions[i], m->id.node_id) == META_ABSENT)
            continue;
        meta_open_parts(run, t, ids, open_group(m, t, i, dir, done, ids), dir, error);
        call_wait(&run->w, OPEN_WINDOW);
    }
    free(ids);
    free(done);
}

void meta_open_all(struct meta *m)
{
    struct meta_open run = {.m = m};
    int16_t *errors = calloc(m->sorted_n + 1, sizeof(*errors));
    if (!errors)
        sl_panic("meta: out of memory for opening partitions");
    for (uint32_t i = 0; i < m->sorted_n; i++) {
        meta_open_topic(&run, m->sorted[i], 0, &errors[i]);
        if (i % 256 == 255)
            meta_open_wait(&run);
    }
    meta_open_wait(&run);
    for (uint32_t i = 0; i < m->sorted_n; i++) {
        if (!errors[i])
            continue;
        sl_log(SL_ERROR, "meta", "partitions could not be opened topic=%s error=%s; it is tried again",
               m->sorted[i]->name, kerr_name(errors[i]));
        meta_reopen_later(m, &m->sorted[i]->id);
    }
    free(errors);
}

// The partitions of topics whose settings changed work by the new ones before anybody reads of them.
void meta_configure_topics(struct meta *m)
{
    struct meta_open run = {.m = m, .configure = true};
    int16_t ignored = 0; // a partition that could not be opened has no settings
    for (uint32_t i = 0; i < m->reconfigured_n; i++) {
        struct topic_state *t = state_find_id(m, &m->reconfigured[i]);
        if (t)
            meta_open_topic(&run, t->frozen, 0, &ignored);
    }
    meta_open_wait(&run);
    m->reconfigured_n = 0;
}

void meta_drop_topic(struct meta_drop *run, const struct sl_uuid *id, uint32_t n, int16_t *error)
{
    int32_t *ids = malloc(((size_t)n + 1) * sizeof(*ids));
    if (!ids)
        sl_panic("meta: out of memory for deleting partitions");
    run->topic_deleted = true;
    run->topic_partitions = n;
    for (uint32_t p = 0; p < n; p++)
        ids[p] = (int32_t)p;
    meta_drop_parts(run, id, ids, n, false, error);
    free(ids);
}

static bool is_noted(const struct meta *m, const struct sl_uuid *id)
{
    for (uint32_t i = 0; i < m->standalone->unopened_n; i++)
        if (sl_uuid_eq(&m->standalone->unopened[i], id))
            return true;
    return false;
}

static void note(struct meta *m, const struct sl_uuid *id)
{
    if (!VEC_ROOM(m->standalone->unopened, m->standalone->unopened_n, m->standalone->unopened_cap))
        sl_panic("meta: out of memory for topics that wait to be opened");
    m->standalone->unopened[m->standalone->unopened_n++] = *id;
}

void meta_reopen_later(struct meta *m, const struct sl_uuid *id)
{
    if (!is_noted(m, id))
        note(m, id);
    m->standalone->reopen_delay = SL_MIN(SL_MAX(m->standalone->reopen_delay, RETRY_MIN_NS), RETRY_MAX_NS);
    if (!m->standalone->reopen.armed && !m->stopping)
        timer_set(m->r, &m->standalone->reopen, reactor_now(m->r) + m->standalone->reopen_delay);
}

static void on_due(struct timer *t)
{
    struct meta *m = SL_CONTAINER_OF(t, struct standalone, reopen)->m;
    m->standalone->reopen_due = true;
    m->standalone->dirs_waiting = false;
    meta_work(m);
}

void meta_reopen_init(struct meta *m)
{
    timer_init(&m->standalone->reopen, on_due);
}

// What opened is open for the topic's present partitions; the rest waits longer.
static void note_opened(struct meta *m, const struct sl_uuid *ids, const int16_t *errors, uint32_t n)
{
    uint32_t left = 0;
    for (uint32_t i = 0; i < n; i++) {
        const struct topic_state *s = state_find_id(m, &ids[i]);
        if (errors[i]) {
            note(m, &ids[i]);
            left++;
        } else if (s) {
            sl_log(SL_INFO, "meta", "partitions could be opened now topic=%s", s->name);
        }
    }
    m->standalone->reopen_delay = left ? m->standalone->reopen_delay * 2 : 0;
    if (left)
        meta_reopen_later(m, &m->standalone->unopened[0]);
}

void meta_reopen(struct meta *m)
{
    struct meta_open run = {.m = m, .is_late = true};
    struct sl_uuid *ids = m->standalone->unopened;
    uint32_t n = m->standalone->unopened_n;
    int16_t *errors = calloc(n + 1, sizeof(*errors));
    if (!errors)
        sl_panic("meta: out of memory for opening partitions");
    m->standalone->unopened = NULL;
    m->standalone->unopened_n = m->standalone->unopened_cap = 0;
    m->standalone->reopen_due = false;
    for (uint32_t i = 0; i < n && !m->stopping; i++) {
        const struct topic_state *s = state_find_id(m, &ids[i]);
        if (s && s->frozen)
            meta_open_topic(&run, s->frozen, 0, &errors[i]);
    }
    meta_open_wait(&run);
    if (!m->stopping)
        note_opened(m, ids, errors, n);
    free(errors);
    free(ids);
}
