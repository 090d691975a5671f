// This file builds the Fetch and ListOffsets requests that the copier sends to a broker about several partitions, and matches the
// responses to those partitions. A *probe* is one partition's entry in such a request. It notes the partition's `attempt`, so a response
// that arrives after the partition was reset can be recognized and ignored. copier_private.h has the interface.
//
// ListOffsets is sent once. A partition that its response omits, or that has an impossible offset, gets an error code in its probe.
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "tools/mirror/copier_private.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"

enum { PARTITION_BYTES = 1 << 20, READ_COMMITTED = 1 };

struct probes mirror_probes_copy(const struct probes *of, struct arena *a)
{
    struct probes copy = {.side = of->side, .v = must_array(a, of->n, sizeof(*of->v)), .n = of->n};
    memcpy(copy.v, of->v, of->n * sizeof(*of->v));
    return copy;
}

struct probe *mirror_probes_find(struct probes *probes, struct kp_str name, const struct sl_uuid *id,
                                 int32_t index)
{
    for (uint32_t i = 0; i < probes->n; i++) {
        struct probe *p = &probes->v[(probes->cursor + i) % probes->n];
        const struct topic *t = p->part->topic;
        if (p->part->index != index ||
            !(name.n > 0 ? kp_str_eq(name, kp_str_of(t->name)) : id && sl_uuid_eq(id, &t->id[probes->side])))
            continue;
        probes->cursor = (uint32_t)(p - probes->v) + 1;
        return p;
    }
    return NULL;
}

void mirror_probes_fail(struct mirror *m, const struct probes *probes, const char *why)
{
    for (uint32_t i = 0; i < probes->n; i++)
        if (mirror_probe_valid(&probes->v[i]))
            mirror_part_fail(m, probes->v[i].part, "%s", why);
}

static bool begins_topic(const struct probes *probes, uint32_t i)
{
    return !i || probes->v[i].part->topic != probes->v[i - 1].part->topic;
}

// The leader epoch makes a broker refuse the request after any election, also one that it has won itself.
void mirror_probes_fetch(const struct probes *probes, uint32_t bytes, struct arena *a,
                         struct kp_fetch_request *out)
{
    struct kp_fetch_request_fetch_partition *parts = must_array(a, probes->n, sizeof(*parts));
    uint32_t each = SL_MAX(bytes / SL_MAX(probes->n, 1u), SL_MIN(bytes, (uint32_t)PARTITION_BYTES));
    if (bytes > MIRROR_FETCH_NEARBY) // a round trip is costly, and the backlog may be in a single partition
        each = bytes;
    kp_fetch_request_init(out);
    out->max_bytes = (int32_t)bytes;
    out->isolation_level = READ_COMMITTED;
    out->topics = must_array(a, probes->n, sizeof(*out->topics));
    for (uint32_t i = 0; i < probes->n; i++) {
        const struct part *p = probes->v[i].part;
        if (begins_topic(probes, i))
            out->topics[out->topics_n++] =
                (struct kp_fetch_request_fetch_topic){.topic = kp_str_of(p->topic->name),
                                                      .topic_id = p->topic->id[probes->side],
                                                      .partitions = &parts[i]};
        out->topics[out->topics_n - 1].partitions_n++;
        kp_fetch_request_fetch_partition_init(&parts[i]);
        parts[i].partition = p->index;
        parts[i].current_leader_epoch = p->leader[probes->side].epoch;
        parts[i].fetch_offset = probes->v[i].offset;
        // A suspect batch is one after a gap, which follow.c checks against the next batch. So that next batch has to begin within the
        // response.
        uint64_t wanted = p->suspect.size ? UINT64_C(2) * p->suspect.size + bytes : each;
        parts[i].partition_max_bytes = (int32_t)SL_MIN(wanted, (uint64_t)INT32_MAX);
        out->max_bytes = SL_MAX(out->max_bytes, parts[i].partition_max_bytes);
    }
}

static void take_offsets(struct probes *probes, const struct kp_list_offsets_response *resp)
{
    for (int32_t t = 0; t < resp->topics_n; t++) {
        for (int32_t i = 0; i < resp->topics[t].partitions_n; i++) {
            const struct kp_list_offsets_response_list_offsets_partition_response *r =
                &resp->topics[t].partitions[i];
            struct probe *p = mirror_probes_find(probes, resp->topics[t].name, NULL, r->partition_index);
            if (!p)
                continue;
            p->offset = r->offset;
            p->error = r->error_code;
            if (!p->error && (p->offset < 0 || p->offset > MIRROR_OFFSET_MAX))
                p->error = KERR_OFFSET_NOT_AVAILABLE;
        }
    }
}

int mirror_probes_list(struct mirror *m, int32_t node, struct probes *probes, int64_t time, struct arena *a)
{
    struct kp_list_offsets_request_list_offsets_partition *parts = must_array(a, probes->n, sizeof(*parts));
    struct kp_list_offsets_request req = {.replica_id = -1,
                                          .topics = must_array(a, probes->n, sizeof(*req.topics))};
    struct kp_list_offsets_response resp;
    for (uint32_t i = 0; i < probes->n; i++) {
        const struct part *p = probes->v[i].part;
        if (begins_topic(probes, i))
            req.topics[req.topics_n++] = (struct kp_list_offsets_request_list_offsets_topic){
                .name = kp_str_of(p->topic->name), .partitions = &parts[i]};
        req.topics[req.topics_n - 1].partitions_n++;
        parts[i] = (struct kp_list_offsets_request_list_offsets_partition){.partition_index = p->index,
                                                                           .current_leader_epoch =
                                                                               p->leader[probes->side].epoch,
                                                                           .timestamp = time};
        probes->v[i].error = KERR_REQUEST_TIMED_OUT; // unless the response names it
    }
    struct client_to to = {.route = CLIENT_NODE, .node = node, .no_retry = true};
    int rc = client_ask(m->cluster[probes->side].control, to, KEY_LIST_OFFSETS, &req, &resp, a);
    if (!rc)
        take_offsets(probes, &resp);
    return probes->side == SIDE_SOURCE ? mirror_of_source(&m->s, rc) : mirror_of_target(&m->s, rc);
}
