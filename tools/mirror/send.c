// This file sends the copier's batches to the target's leaders, and handles the responses. It uses AppendAt, which appends a batch only
// if the log ends at the expected offset. A *load* is the batches for one partition; a *flight* is a request that awaits its response.
//
// Loads are grouped by leader, and split into requests of limited size, which are pipelined. An acknowledgement advances the partition's
// `copied_end`. After a partition was reset, its second append waits until the first is acknowledged.
//
// Nothing is resent here. Any error, conflict or timeout fails the partition, which then reads the target's log end again (positions.c).
// Loads and responses of a partition that was reset meanwhile are dropped.
#include "engine/base/canary.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/pipeline.h"
#include "tools/mirror/copier_private.h"
#include "proto/gen/append_at_response.h"
#include "proto/gen/keys.h"

// A broker keeps a request of up to 2 MiB in its pool, and maps new pages for a larger one, which costs more than the append. So a
// full fetch response is sent as several requests.
enum { TOPICS_AGAIN_MS = 1000, REQUESTS_PER_FETCH = 4 };

// A request that awaits its response.
struct flight {
    struct mirror *m;
    struct ask ask;
    struct idle_limit limit;
    struct kp_append_at_response response;
    uint64_t bytes; // of its batches
    uint32_t loads_n;
    struct load loads[]; // their `batches` are valid only until the request is sent
};

static void take_partition(struct mirror *m, const struct load *l,
                           const struct kp_append_at_response_partition *r)
{
    struct part *p = l->probe.part;
    if (!r->error_code) {
        m->records += l->records;
        m->bytes += l->bytes;
    }
    if (!mirror_probe_valid(&l->probe))
        return;
    if (!r->error_code) {
        p->first_append = FIRST_ACKNOWLEDGED;
        mirror_part_copied(p, l->probe.offset);
    } else if (r->error_code == KERR_OFFSET_OUT_OF_RANGE && SL_CANARY(MIRROR_TRUSTS_CONFLICT)) {
        p->first_append = FIRST_ACKNOWLEDGED;
        p->next = p->sent_end = r->end_offset;
        mirror_part_copied(p, r->end_offset);
    } else if (r->error_code == KERR_OFFSET_OUT_OF_RANGE) {
        // The end that a conflict reports may not be committed, so it is not used.
        mirror_part_fail(m, p, "the target's log does not end where expected: its replicas may be behind");
    } else {
        mirror_part_refused(m, p, "appending to the target", r->error_code, r->error_message);
        if (r->error_code == KERR_POLICY_VIOLATION) // the topic was probably promoted
            mirror_wake(m, &m->topics_alarm, TOPICS_AGAIN_MS);
    }
}

// Called when a request has got its response, or has failed.
static void landed(struct ask *ask)
{
    struct flight *f = SL_CONTAINER_OF(ask, struct flight, ask);
    struct mirror *m = f->m;
    uint32_t at = 0;
    // The response has the request's order.
    for (int32_t t = 0; !ask->err && t < f->response.topics_n; t++) {
        const struct kp_append_at_response_topic *topic = &f->response.topics[t];
        for (int32_t i = 0; i < topic->partitions_n && at < f->loads_n; i++)
            if (topic->partitions[i].index == f->loads[at].probe.part->index)
                take_partition(m, &f->loads[at++], &topic->partitions[i]);
    }
    for (; at < f->loads_n; at++)
        if (mirror_probe_valid(&f->loads[at].probe))
            mirror_part_fail(m, f->loads[at].probe.part, "target: appending at broker %d: %s",
                             f->loads[at].node, link_strerror(ask->err ? ask->err : -EBADMSG));
    m->flying--;
    m->flying_bytes -= f->bytes;
    fiber_cond_broadcast(&m->work);
    idle_limit_end(&f->limit);
    ask_free(ask);
    free(f);
}

static void build(const struct flight *f, struct arena *a, struct kp_append_at_request *req)
{
    struct kp_append_at_request_partition *parts = must_array(a, f->loads_n, sizeof(*parts));
    *req = (struct kp_append_at_request){.timeout_ms = (int32_t)(f->m->append_timeout_ms / 2),
                                         .topics = must_array(a, f->loads_n, sizeof(*req->topics))};
    for (uint32_t i = 0; i < f->loads_n; i++) {
        const struct load *l = &f->loads[i];
        const struct topic *t = l->probe.part->topic;
        if (!i || t != l[-1].probe.part->topic)
            req->topics[req->topics_n++] =
                (struct kp_append_at_request_topic){.topic_id = t->id[SIDE_TARGET],
                                                    .mirror = kp_str_of(f->m->s.cfg.name),
                                                    .partitions = &parts[i]};
        req->topics[req->topics_n - 1].partitions_n++;
        parts[i] = (struct kp_append_at_request_partition){
            .index = l->probe.part->index, .batches = l->batches, .batches_n = (int32_t)l->batches_n};
    }
}

// Moves the first batches of `l` to the flight, while they fit into `most` bytes. A flight takes its first batch in any case.
static void board(struct flight *f, struct load *l, uint64_t most)
{
    struct load part = {.probe = l->probe, .node = l->node, .batches = l->batches};
    for (; l->batches_n; l->batches++, l->batches_n--, part.batches_n++) {
        struct kp_records batch = l->batches->records;
        if (batch.n < 0)
            continue;
        if (f->bytes && f->bytes + (uint64_t)batch.n > most) {
            part.probe.offset = l->batches->expected_end;
            break;
        }
        f->bytes += (uint64_t)batch.n;
        part.bytes += (uint64_t)batch.n;
        part.records += (uint64_t)batch_record_count(batch.p);
    }
    if (!part.batches_n)
        return;
    f->loads[f->loads_n++] = part;
    if (l->probe.part->first_append == FIRST_UNSENT)
        l->probe.part->first_append = FIRST_FLYING;
}

// Whether a load must wait for the response to its partition's first append. Above its high watermark the target may have records that
// were not compared, and that the source has lost since. The first append then conflicts, but a second one behind it could fit by chance,
// and would join two histories.
static bool must_wait(const struct load *l)
{
    return mirror_probe_valid(&l->probe) && l->probe.part->first_append == FIRST_FLYING;
}

// Sends at most one request. Returns how many of the loads are finished: sent completely, or dropped.
static uint32_t send_some(struct mirror *m, struct link *link, int16_t version, struct load *loads,
                          uint32_t n, struct arena *a)
{
    struct kp_append_at_request req;
    struct flight *f = must_calloc(1, sizeof(*f) + n * sizeof(*loads));
    uint32_t done = 0;
    for (; done < n && !must_wait(&loads[done]); done++) {
        // While the link connected, a partition may have failed, or become one of another topic.
        if (!mirror_probe_valid(&loads[done].probe))
            continue;
        board(f, &loads[done], m->nearby_bytes / REQUESTS_PER_FETCH);
        if (loads[done].batches_n)
            break;
    }
    if (!f->loads_n) {
        free(f);
        return done;
    }
    f->m = m;
    f->ask = (struct ask){.done = landed, .resp = &f->response, .api = KEY_APPEND_AT, .version = version};
    build(f, a, &req);
    m->flying++;
    m->flying_bytes += f->bytes;
    idle_limit_begin(&f->limit, link, m->append_timeout_ms);
    ask_send(link, &f->ask, &req);
    return done;
}

// Sends loads that all have the same leader.
static void send_to(struct mirror *m, struct load *loads, uint32_t n, struct arena *a)
{
    struct client *c = m->cluster[SIDE_TARGET].data;
    for (uint32_t i = 0; i < n && !m->stopping;) {
        struct link *link;
        if (must_wait(&loads[i])) {
            fiber_cond_wait(&m->work, UINT64_MAX); // every append ends, at the latest by its timeout
            continue;
        }
        int version = client_connect(c, loads->node, KEY_APPEND_AT, &link);
        if (version >= 0)
            i += send_some(m, link, (int16_t)version, loads + i, n - i, a);
        for (; version < 0 && i < n; i++)
            if (mirror_probe_valid(&loads[i].probe))
                mirror_part_fail(m, loads[i].probe.part, "target: %s", client_error(c));
    }
}

static int compare_loads(const void *x, const void *y)
{
    const struct load *a = x, *b = y;
    const struct part *p = a->probe.part, *q = b->probe.part;
    if (a->node != b->node)
        return a->node < b->node ? -1 : 1;
    return p->topic != q->topic ? strcmp(p->topic->name, q->topic->name) : p->index - q->index;
}

void mirror_send(struct mirror *m, struct load *loads, uint32_t n, struct arena *a)
{
    sl_sort(loads, n, sizeof(*loads), compare_loads);
    for (uint32_t i = 0, k = 0; i < n; i = k) {
        while (k < n && loads[k].node == loads[i].node)
            k++;
        send_to(m, loads + i, k - i, a);
    }
}
