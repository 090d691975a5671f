// This file fetches the batches that replace a follower's damaged ones (engine/shard/damage.h). It takes one
// partition of a reactor at a time, over its own connection, so that the fetcher's other partitions do not
// wait.
#include "engine/repl/repl_private.h"

#include "engine/shard/damage_probe.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

struct repair {
    struct repair_source source;
    struct replicator *x;
    struct part *part; // until the source is cancelled
    struct peer peer;
    struct arena arena; // of one response
};

static int ask(struct repair *r, const struct followed *t, struct kp_fetch_request_fetch_partition *part,
               int16_t version, struct kp_fetch_response *response)
{
    struct kp_fetch_request_fetch_topic topic = {
        .topic_id = t->key.topic_id, .partitions = part, .partitions_n = 1};
    struct kp_fetch_request request;
    struct log_ends e;
    log_get_ends(replica_log(r->part), &e);
    part->partition = t->key.partition;
    part->current_leader_epoch = t->epoch;
    part->log_start_offset = e.log_start;
    kp_fetch_request_init(&request);
    request.topics = &topic;
    request.topics_n = 1;
    fetcher_identify(r->x, &request, version);
    arena_reset(&r->arena);
    return peer_ask(&r->peer, KEY_FETCH, &request, response, &r->arena,
                    (uint32_t)cfg_int(r->x->cfg, CFG_REPLICA_SOCKET_TIMEOUT_MS));
}

static int fetch_bytes(struct repair_source *source, int64_t offset, int32_t last_epoch, int32_t max_bytes,
                       const uint8_t **p, uint32_t *n)
{
    struct repair *r = SL_CONTAINER_OF(source, struct repair, source);
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_response m;
    if (source->cancelled)
        return -ECANCELED;
    const struct followed *t = *replica_user(r->part);
    int rc = fetcher_reach(r->x, &r->peer, t->f->leader);
    if (rc < 0 || source->cancelled)
        return source->cancelled ? -ECANCELED : rc;
    kp_fetch_request_fetch_partition_init(&part);
    part.fetch_offset = offset;
    part.last_fetched_epoch = last_epoch;
    part.partition_max_bytes = max_bytes;
    rc = ask(r, t, &part, (int16_t)rc, &m);
    if (rc || m.error_code || m.responses_n != 1 || m.responses[0].partitions_n != 1)
        return rc ? rc : -EPROTO;
    const struct kp_fetch_response_partition_data *in = m.responses[0].partitions;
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

static void repair_fiber(void *arg)
{
    struct repair *r = arg;
    struct replicator *x = r->x;
    if (!r->source.cancelled)
        damage_repair(r->part, &r->source);
    peer_end(&r->peer);
    arena_free(&r->arena);
    x->repair = NULL;
    free(r);
    repl_fiber_ends(x);
}

void repair_begin(struct replicator *x, struct part *p)
{
    struct repair *r = x->repair ? NULL : malloc(sizeof(*r));
    if (!r)
        return;
    *r = (struct repair){.source.fetch = fetch, .x = x, .part = p};
    peer_init(&r->peer, x->r, x->cfg, PEER_BROKER, "repair");
    arena_init(&r->arena, REPL_ARENA_MAX);
    x->repair = r;
    repl_spawn(x, repair_fiber, r);
}

void repair_cancel(struct replicator *x, const struct part *p)
{
    struct repair *r = x->repair;
    if (!r || r->source.cancelled || r->part != p)
        return;
    r->source.cancelled = true;
    peer_shut(&r->peer);
}
