// Requests of the controller's fibers to shards: appends, opening and deleting partitions.
#include "engine/meta/meta_private.h"

#include "engine/base/must.h"
#include "engine/meta/capacity.h"
#include "proto/gen/abort_transaction_record.h"
#include "proto/gen/begin_transaction_record.h"
#include "proto/gen/end_transaction_record.h"

#include <errno.h>
#include <stdlib.h>

void call_shard(struct meta *m, uint32_t shard, uint16_t op, void *req, struct meta_wait *w)
{
    uint32_t to = m->placement.shard_reactor[shard];
    w->fiber = fiber_current();
    w->pending++;
    reactor_request(m->r, to, op, SVC_META)->u[0] = (uint64_t)(uintptr_t)req;
}

void call_done(struct meta_wait *w)
{
    SL_ASSERT(w->pending > 0);
    w->pending--;
    fiber_wake(w->fiber);
}

void call_wait(struct meta_wait *w, uint32_t most)
{
    while (w->pending > most)
        fiber_park();
}

int16_t meta_error_of(int rc)
{
    if (rc == -ENOLINK)
        return KERR_NOT_CONTROLLER;
    return rc == 0 ? KERR_NONE : KERR_KAFKA_STORAGE_ERROR; // also for lack of memory: clients retry that
}

// ---- appends ----------------------------------------------------------------------------------------------
// Where the batch that starts at `from` ends: at least one record, and at most batch_limit bytes.
static uint32_t slice_end(const struct meta *m, const struct recs *rs, uint32_t from)
{
    size_t bytes = BATCH_HEADER_SIZE;
    uint32_t i = from;
    for (; i < rs->n; i++) {
        bytes += rs->v[i].n + 24; // a record's own fields
        if (bytes > m->batch_limit && i > from)
            break;
    }
    return i;
}

static int wrap(struct meta *m, struct recs *rs)
{
    struct kp_begin_transaction_record begin;
    struct kp_end_transaction_record end;
    if (state_feature(m, "metadata.version") < MV_TRANSACTIONS)
        return 0;
    kp_begin_transaction_record_init(&begin);
    kp_end_transaction_record_init(&end);
    recs_add(rs, REC_BEGIN_TRANSACTION, 0, &begin);
    recs_add(rs, REC_END_TRANSACTION, 0, &end);
    if (rs->rc)
        return rs->rc;
    struct raft_record first = rs->v[rs->n - 2];
    memmove(&rs->v[1], &rs->v[0], (rs->n - 2) * sizeof(*rs->v));
    rs->v[0] = first;
    return 0;
}

// A transaction that was begun and not ended, by the last life or by an append that was refused half-way, is void.
int meta_abort_open(struct meta *m)
{
    struct kp_abort_transaction_record a = {.reason = KP_STR_LIT("Controller failover")};
    struct recs rs;
    recs_init(&rs);
    recs_add(&rs, REC_ABORT_TRANSACTION, 0, &a);
    int rc = rs.rc ? rs.rc : m->backend->append(m, rs.v, rs.n);
    recs_free(&rs);
    return rc;
}

int meta_append(struct meta *m, struct recs *rs, bool atomic)
{
    int rc = rs->rc;
    capacity_take(m, rs);
    if (!rc && m->in_txn && rs->n)
        rc = meta_abort_open(m);
    if (!rc && atomic && rs->n && slice_end(m, rs, 0) < rs->n)
        rc = wrap(m, rs);
    for (uint32_t i = 0, to; i < rs->n && !rc; i = to) {
        to = slice_end(m, rs, i);
        rc = m->backend->append(m, &rs->v[i], to - i);
    }
    return rc;
}

// ---- partitions -------------------------------------------------------------------------------------------
// Partitions of one topic: those of shard s are from ids[begin[s]] to before ids[begin[s + 1]].
struct by_shard {
    int32_t *ids; // the caller frees them
    uint32_t begin[REACTOR_MAX + 1];
};

static struct by_shard sort_by_shard(const struct meta *m, const struct sl_uuid *topic, const int32_t *ids,
                                     uint32_t n)
{
    uint32_t shards = m->placement.shards;
    struct by_shard by = {.ids = must_calloc(n + 1, sizeof(*ids))};
    for (uint32_t i = 0; i < n; i++)
        by.begin[shard_of(topic, ids[i], shards)]++;
    for (uint32_t s = 0; s < shards; s++)
        by.begin[s + 1] += by.begin[s];
    while (n--)
        by.ids[--by.begin[shard_of(topic, ids[n], shards)]] = ids[n];
    return by;
}

// One topic's partitions in one shard, with one leader epoch.
struct open_req {
    struct shard_open o;
    struct open_req *next;
    int16_t *error; // where a failure goes; the first one stays
    int32_t *ids;
};

void meta_open_wait(struct meta_open *run)
{
    struct open_req *q;
    call_wait(&run->w, 0);
    while ((q = run->all)) {
        run->all = q->next;
        if (q->o.error && !*q->error)
            *q->error = q->o.error;
        free(q);
    }
}

static void open_in_shard(struct meta_open *run, uint32_t shard, const struct meta_topic *t,
                          const int32_t *ids, uint32_t n, int dir, int16_t *error)
{
    struct open_req *q = malloc(sizeof(*q) + n * sizeof(int32_t));
    if (!q)
        sl_panic("meta: out of memory for opening partitions");
    q->ids = (int32_t *)(q + 1);
    memcpy(q->ids, ids, n * sizeof(int32_t));
    q->o = (struct shard_open){.dir = (uint32_t)dir,
                               .topic = t->name,
                               .topic_id = t->id,
                               .partitions = q->ids,
                               .n = n,
                               .leader_epoch = t->partitions[ids[0]].leader_epoch,
                               .is_late = run->is_late,
                               .owner = &run->w};
    meta_log_config(run->m->settings->config, t, ids[0], &q->o.config);
    q->error = error;
    q->next = run->all;
    run->all = q;
    call_shard(run->m, shard, run->configure ? SHARD_CONFIG : SHARD_OPEN, &q->o, &run->w);
}

void meta_open_parts(struct meta_open *run, const struct meta_topic *t, const int32_t *ids, uint32_t n,
                     int dir, int16_t *error)
{
    struct by_shard by = sort_by_shard(run->m, &t->id, ids, n);
    for (uint32_t s = 0; s < run->m->placement.shards; s++)
        if (by.begin[s] < by.begin[s + 1])
            open_in_shard(run, s, t, by.ids + by.begin[s], by.begin[s + 1] - by.begin[s], dir, error);
    free(by.ids);
}

// One topic's partitions in one shard.
struct drop_req {
    struct shard_delete d;
    struct drop_req *next;
    int16_t *error;
    int32_t ids[];
};

static void drop_in_shard(struct meta_drop *run, uint32_t shard, const struct sl_uuid *id, const int32_t *ids,
                          uint32_t n, bool stray, int16_t *error)
{
    struct drop_req *q = malloc(sizeof(*q) + n * sizeof(*ids));
    if (!q)
        sl_panic("meta: out of memory for deleting partitions");
    memcpy(q->ids, ids, n * sizeof(*ids));
    q->d = (struct shard_delete){.topic_id = *id,
                                 .partitions = q->ids,
                                 .n = n,
                                 .spared = run->spared,
                                 .stray = stray,
                                 .topic_deleted = run->topic_deleted,
                                 .topic_partitions = run->topic_partitions,
                                 .sole = run->sole,
                                 .owner = &run->w};
    q->error = error;
    q->next = run->all;
    run->all = q;
    call_shard(run->m, shard, SHARD_DELETE, &q->d, &run->w);
}

void meta_drop_parts(struct meta_drop *run, const struct sl_uuid *id, const int32_t *ids, uint32_t n,
                     bool stray, int16_t *error)
{
    struct by_shard by = sort_by_shard(run->m, id, ids, n);
    for (uint32_t s = 0; s < run->m->placement.shards; s++)
        if (by.begin[s] < by.begin[s + 1])
            drop_in_shard(run, s, id, by.ids + by.begin[s], by.begin[s + 1] - by.begin[s], stray, error);
    free(by.ids);
    call_wait(&run->w, OPEN_WINDOW);
}

void meta_drop_wait(struct meta_drop *run)
{
    struct drop_req *q;
    call_wait(&run->w, 0);
    while ((q = run->all)) {
        run->all = q->next;
        if (q->d.error && !*q->error)
            *q->error = q->d.error;
        free(q);
    }
}
