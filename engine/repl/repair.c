// Fetches from other replicas the batches that replace a replica's corrupt ones. This file is only the network side, a repair_source;
// engine/shard/replication/damage.h decides when to repair, and engine/log/clean/repair.h rewrites the segment.
//
// A reactor repairs one partition at a time, in a fiber with its own connections, so that the fetchers' other partitions do not wait. A
// follower asks its leader with an ordinary Fetch (`fetch`). Any replica can also be asked for its copy under a special replica id
// (`fetch_copy`), which is the only way for a leader.
//
// Errors of the network and of the other replica are mapped to the results that repair_source defines, and the caller decides on retries.
// If the partition is closed or changes its role, the repair is cancelled and its connections are shut.
#include "engine/repl/repl_private.h"

#include "engine/base/must.h"
#include "engine/shard/replication/damage_probe.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

// How long another replica may wait for records that it has to get from the remote store.
enum { COPY_WAIT_MS = 100 };

struct repair {
    struct repair_source source; // the callbacks, and the partition's other replicas
    struct replicator *x;
    struct part *part;   // must not be used once source.cancelled is set
    struct arena arena;  // of one response
    struct peer peers[]; // a connection for each of source.replicas
};

static struct peer *peer_of(struct repair *r, int32_t broker)
{
    for (uint32_t i = 0; i < r->source.replicas_n; i++)
        if (r->source.replicas[i].broker == broker)
            return &r->peers[i];
    return NULL;
}

// Fiber. Sends a Fetch for one partition to `broker`. If `part` has no leader epoch, it asks as SHARD_REPAIR_READER, which followers serve
// too. Returns 0, with *in valid until the next call, or -errno.
static int ask(struct repair *r, int32_t broker, struct kp_fetch_request_fetch_partition *part,
               const struct kp_fetch_response_partition_data **in)
{
    struct kp_fetch_request request;
    struct kp_fetch_response m;
    struct log_ends e;
    struct peer *peer = peer_of(r, broker);
    int version = peer ? fetcher_reach(r->x, peer, broker) : -ECANCELED;
    if (version < 0 || r->source.cancelled)
        return r->source.cancelled ? -ECANCELED : version;
    struct log *l = replica_log(r->part);
    struct kp_fetch_request_fetch_topic topic = {
        .topic_id = *log_topic_id(l), .partitions = part, .partitions_n = 1};
    log_get_ends(l, &e);
    part->partition = log_partition(l);
    part->log_start_offset = e.log_start;
    kp_fetch_request_init(&request);
    request.topics = &topic;
    request.topics_n = 1;
    fetcher_identify(r->x, &request, (int16_t)version);
    if (part->current_leader_epoch < 0) {
        *(request.replica_id < 0 ? &request.replica_state.replica_id : &request.replica_id) =
            SHARD_REPAIR_READER;
        request.max_wait_ms = COPY_WAIT_MS;
        request.min_bytes = 1;
    }
    arena_reset(&r->arena);
    int rc = peer_ask(peer, KEY_FETCH, &request, &m, &r->arena,
                      (uint32_t)cfg_int(r->x->cfg, CFG_REPLICA_SOCKET_TIMEOUT_MS));
    if (rc || m.error_code || m.responses_n != 1 || m.responses[0].partitions_n != 1)
        return rc ? rc : -EPROTO;
    *in = m.responses[0].partitions;
    return 0;
}

// Fetches from the leader as a follower. Returns 0 with the batches in *p and *n; -ENODATA if the leader cannot supply them; -ESTALE if the
// logs diverge earlier; -ECANCELED if the leadership has changed; or another -errno.
static int fetch_bytes(struct repair_source *source, int64_t offset, int32_t last_epoch, int32_t max_bytes,
                       const uint8_t **p, uint32_t *n)
{
    struct repair *r = SL_CONTAINER_OF(source, struct repair, source);
    struct kp_fetch_request_fetch_partition part;
    const struct kp_fetch_response_partition_data *in = NULL;
    if (source->cancelled)
        return -ECANCELED;
    const struct followed *t = *replica_user(r->part);
    kp_fetch_request_fetch_partition_init(&part);
    part.fetch_offset = offset;
    part.last_fetched_epoch = last_epoch;
    part.partition_max_bytes = max_bytes;
    part.current_leader_epoch = t->epoch;
    int rc = ask(r, t->f->leader, &part, &in);
    if (rc)
        return rc;
    switch (in->error_code) {
    case KERR_NONE:
        *p = in->records.p;
        *n = (uint32_t)SL_MAX(in->records.n, 0);
        return in->diverging_epoch.end_offset >= 0 ? -ESTALE : 0;
    case KERR_NOT_LEADER_OR_FOLLOWER:
    case KERR_UNKNOWN_LEADER_EPOCH:
    case KERR_FENCED_LEADER_EPOCH: // one of the two has not seen the election yet
        return -ECANCELED;
    case KERR_OFFSET_OUT_OF_RANGE:
        source->log_start = SL_MAX(source->log_start, in->log_start_offset);
        return -ENODATA;
    default:
        return -ENODATA;
    }
}

// Implements repair_source.fetch. If the leader lacks the records, a *probe* follows: a fetch of DAMAGE_PROBE_BYTES at the next offset that
// this replica has. From that a leader with a gap learns that a follower has a part of it (damage_probe.h).
static int fetch(struct repair_source *source, int64_t offset, int32_t last_epoch, const uint8_t **p,
                 uint32_t *n)
{
    struct repair *r = SL_CONTAINER_OF(source, struct repair, source);
    int32_t max_bytes = (int32_t)cfg_int(r->x->cfg, CFG_REPLICA_FETCH_MAX_BYTES);
    int rc = fetch_bytes(source, offset, last_epoch, SL_MAX(max_bytes, DAMAGE_PROBE_BYTES + 1), p, n);
    if (rc == -ENODATA && !source->cancelled && damage_plan_probe(r->part, &offset, &last_epoch))
        (void)fetch_bytes(source, offset, last_epoch, DAMAGE_PROBE_BYTES, p, n);
    return rc;
}

// Implements repair_source.fetch_copy. Returns 0 with batches, or with out->lacks_until, the first offset that the replica may have.
// Returns -EAGAIN if its response proves nothing, or another -errno if there was none.
static int fetch_copy(struct repair_source *source, int32_t broker, int64_t offset, struct repair_copy *out)
{
    struct repair *r = SL_CONTAINER_OF(source, struct repair, source);
    struct kp_fetch_request_fetch_partition part;
    const struct kp_fetch_response_partition_data *in = NULL;
    const struct meta_broker *b =
        source->cancelled ? NULL : meta_find_broker(meta_image_get(r->x->r), broker);
    kp_fetch_request_fetch_partition_init(&part);
    part.fetch_offset = offset;
    part.partition_max_bytes = (int32_t)cfg_int(r->x->cfg, CFG_REPLICA_FETCH_MAX_BYTES);
    int rc = b && !b->fenced ? ask(r, broker, &part, &in) : -EHOSTDOWN;
    if (rc)
        return rc;
    switch (in->error_code) {
    case KERR_NONE: // without records, that replica's log ends at or before `offset`
        *out = (struct repair_copy){.p = in->records.p, .n = (uint32_t)SL_MAX(in->records.n, 0)};
        out->lacks_until = out->n ? 0 : INT64_MAX;
        return out->n || in->high_watermark <= offset ? 0 : -EAGAIN;
    case KERR_OFFSET_OUT_OF_RANGE:
        out->lacks_until = in->log_start_offset > offset ? in->log_start_offset : INT64_MAX;
        return 0;
    case KERR_KAFKA_STORAGE_ERROR: // its copy is corrupt too; the last stable offset says up to where
        *out = (struct repair_copy){.lacks_until = in->last_stable_offset, .damaged = true};
        return out->lacks_until > offset ? 0 : -EAGAIN;
    default:
        return -EAGAIN;
    }
}

static void repair_fiber(void *arg)
{
    struct repair *r = arg;
    struct replicator *x = r->x;
    if (!r->source.cancelled)
        damage_repair(r->part, &r->source);
    for (uint32_t i = 0; i < r->source.replicas_n; i++)
        peer_end(&r->peers[i]);
    arena_free(&r->arena);
    x->repair = NULL;
    free(r->source.replicas);
    free(r);
    if (!x->leaving)
        replica_each(x->shard, repair_if_leading, x);
    repl_fiber_ends(x);
}

void repair_begin(struct replicator *x, struct part *p)
{
    const struct meta_image *img = meta_image_get(x->r);
    const struct log *l = replica_log(p);
    const struct meta_topic *t = x->repair ? NULL : meta_find_topic_id(img, log_topic_id(l));
    if (!t || (uint32_t)log_partition(l) >= t->partitions_n)
        return;
    const struct meta_partition *mp = &t->partitions[log_partition(l)];
    struct repair *r = must_calloc(1, sizeof(*r) + mp->replicas_n * sizeof(r->peers[0]));
    r->x = x;
    r->part = p;
    r->source =
        (struct repair_source){.fetch = replica_leads(p) ? NULL : fetch,
                               .fetch_copy = fetch_copy,
                               .replicas = must_calloc(mp->replicas_n, sizeof(struct repair_replica))};
    for (uint32_t i = 0; i < mp->replicas_n; i++) {
        int32_t id = mp->replicas[i];
        if (id == img->node_id)
            continue;
        peer_init(&r->peers[r->source.replicas_n], x->r, x->cfg, PEER_BROKER, "repair");
        r->source.replicas[r->source.replicas_n++] = (struct repair_replica){
            .broker = id, .leads = id == mp->leader, .in_sync = meta_ids_have(mp->isr, mp->isr_n, id)};
    }
    arena_init(&r->arena, REPL_ARENA_MAX);
    x->repair = r;
    repl_spawn(x, repair_fiber, r);
}

void repair_if_leading(void *replicator, struct part *p)
{
    if (replica_leads(p) && damage_repair_due(p))
        repair_begin(replicator, p);
}

void repair_cancel(struct replicator *x, const struct part *p)
{
    struct repair *r = x->repair;
    if (!r || r->source.cancelled || r->part != p)
        return;
    r->source.cancelled = true;
    for (uint32_t i = 0; i < r->source.replicas_n; i++)
        peer_shut(&r->peers[i]);
}

void repair_end_leading(struct replicator *x, const struct part *p)
{
    if (x->repair && !x->repair->source.fetch)
        repair_cancel(x, p);
}
