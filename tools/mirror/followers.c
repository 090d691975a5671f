// With client.rack, this fiber of the copier asks the source's leaders from which replica each partition should be fetched (KIP-392). It
// sends each leader a minimal fetch with the rack, and notes the preferred replica. The partition's lane, the fiber that fetches it, then
// passes it to a lane of that follower.
//
// A follower that has fallen behind looks like a source without new records. So a leader is asked again every second. Its response has
// the ends by which the lag is measured, and names no follower that has left the in-sync replicas. Only the leader is compared with the
// copy, and only the leader is believed about offsets that are missing.
//
// If a leader fails or names no follower, a partition that had a follower is reset: it finds its position again, and returns to its
// leader. The leader is then not asked about that partition for cfg.topics_ms.
#include "engine/base/kerr.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/client/pipeline.h"
#include "tools/mirror/copier_private.h"
#include "proto/gen/keys.h"

enum { INTERVAL_MS = 1000, TOPIC_IDS_VERSION = 13 };

// The request to one leader.
struct leader_query {
    struct mirror *m;
    struct arena *arena;
    int32_t node;         // the leader's broker id
    struct probes probes; // its partitions; `error` stays set unless the leader names a follower
    uint32_t cap;         // capacity of `probes.v`
};

void mirror_follower_leave(struct mirror *m, struct part *p)
{
    p->follower = (struct follower){.ask_ns = reactor_now(m->s.r) + m->s.cfg.topics_ms * MS};
}

int64_t mirror_follower_correct(const struct part *p, struct kp_fetch_response_partition_data *response)
{
    int64_t stable = SL_MAX(p->follower.leader_stable, p->next),
            end = SL_MAX(p->follower.leader_end, p->next);
    response->last_stable_offset = SL_MAX(response->last_stable_offset, stable);
    response->high_watermark = SL_MAX(response->high_watermark, end);
    return p->follower.asked_ms;
}

static void take_partition(struct leader_query *q, struct probe *probe,
                           const struct kp_fetch_response_partition_data *r, int64_t asked_ms)
{
    struct part *p = probe->part;
    int32_t node = r->preferred_read_replica;
    if (r->error_code || node < 0 || node == q->node || r->high_watermark < 0)
        return;
    if (!p->follower.chosen)
        sl_log(SL_INFO, "mirror", "fetching from a follower partition=%s-%d broker=%d", p->topic->name,
               p->index, node);
    p->follower = (struct follower){.chosen = true,
                                    .node = node,
                                    .asked_ms = asked_ms,
                                    .leader_stable = r->last_stable_offset,
                                    .leader_end = r->high_watermark};
    probe->error = 0;
}

static void ask_leader(void *item)
{
    struct leader_query *q = item;
    struct mirror *m = q->m;
    struct client_to to = {
        .route = CLIENT_NODE, .node = q->node, .below = TOPIC_IDS_VERSION, .no_retry = true};
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    int64_t asked_ms = reactor_wall_ms(m->s.r);
    mirror_probes_fetch(&q->probes, 1, q->arena, &req);
    req.rack_id = kp_str_of(m->s.cfg.rack);
    int rc = client_ask(m->s.source, to, KEY_FETCH, &req, &resp, q->arena);
    for (int32_t t = 0; !rc && t < resp.responses_n; t++) {
        const struct kp_fetch_response_fetchable_topic_response *topic = &resp.responses[t];
        for (int32_t i = 0; i < topic->partitions_n; i++) {
            struct probe *probe =
                mirror_probes_find(&q->probes, topic->topic, NULL, topic->partitions[i].partition_index);
            if (probe && mirror_probe_valid(probe))
                take_partition(q, probe, &topic->partitions[i], asked_ms);
        }
    }
    for (const struct probe *probe = q->probes.v; probe < q->probes.v + q->probes.n; probe++) {
        if (!probe->error || !mirror_probe_valid(probe))
            continue;
        if (probe->part->follower.chosen) // the fetch from the follower may never return
            mirror_part_reset(m, probe->part);
        else
            mirror_follower_leave(m, probe->part);
    }
    free(q->probes.v);
}

static int ask_leaders(struct mirror *m, struct arena *a)
{
    // The leader of every partition that is being copied has a lane, so there are no more leaders than lanes.
    struct leader_query *queries = must_array(a, m->lanes_n, sizeof(*queries));
    uint32_t n = 0;
    for (const struct topic *t = m->topics; t; t = t->hh.next) {
        for (int32_t i = 0; t->active && i < t->parts_n; i++) {
            struct part *p = t->parts[i];
            struct leader_query *q = queries;
            if (p->step != PART_COPYING || reactor_now(m->s.r) < p->follower.ask_ns)
                continue;
            while (q < queries + n && q->node != p->leader[SIDE_SOURCE].node)
                q++;
            SL_ASSERT(q < queries + m->lanes_n);
            if (q == queries + n)
                queries[n++] = (struct leader_query){.m = m, .arena = a, .node = p->leader[SIDE_SOURCE].node};
            MUST_ROOM(q->probes.v, q->probes.n, q->cap);
            q->probes.v[q->probes.n++] = (struct probe){
                .part = p, .attempt = p->attempt, .offset = p->next, .error = KERR_REPLICA_NOT_AVAILABLE};
        }
    }
    client_each_at_once(ask_leader, queries, n, sizeof(*queries));
    return 0;
}

void mirror_followers_fiber(void *arg)
{
    struct mirror *m = arg;
    struct trouble none = {0}; // a partition whose leader fails returns to its lane, which reports that
    if (m->s.cfg.rack)
        mirror_repeat(m, &m->followers_alarm, SL_MIN(m->s.cfg.report_ms, (uint32_t)INTERVAL_MS), ask_leaders,
                      &none);
    else
        fiber_wait_done(&m->fibers);
}
