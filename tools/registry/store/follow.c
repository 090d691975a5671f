// This file has the fiber that follows the topic. It works in rounds: one asks the leader for the end of the topic, and reads up to there.
// A round begins when a request wants one, and otherwise once a second.
//
// The end comes from ListOffsets, because a new leader refuses that until its high watermark has caught up, unlike a fetch (R4).
#include "tools/registry/store/registry_private.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/parts.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"
#include "proto/gen/offset_for_leader_epoch_request.h"
#include "proto/gen/offset_for_leader_epoch_response.h"

#define IDLE_NS     SECOND
#define INSPECT_NS  (5 * SECOND)
#define PATIENCE_NS (10 * SECOND) // covers a leader's election
#define RETRY_NS    (10 * MS)
#define RETRY_MAX   (320 * MS)
enum { STACK = 256 << 10, FETCH_BYTES = 512 << 10, FETCH_WAIT_MS = 200 };

// ---- requests to the leader ------------------------------------------------------------------------------------------
static int ask_leader(struct registry *g, int16_t api, const void *req, void *resp, struct arena *a)
{
    struct client_to to = {.route = CLIENT_NODE, .node = g->topic.leader, .no_retry = true};
    return client_ask(g->reader, to, api, req, resp, a);
}

static int failed(struct registry *g, int16_t error)
{
    return registry_topic_error(g->reader, "reading", g->cfg.topic, error, KP_STR_NULL);
}

static int list_offset(struct registry *g, int64_t time, int64_t *out, struct arena *a)
{
    struct kp_list_offsets_request_list_offsets_partition part = {
        .current_leader_epoch = g->topic.leader_epoch, .timestamp = time};
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = kp_str_of(g->cfg.topic), .partitions = &part, .partitions_n = 1};
    struct kp_list_offsets_request req = {.replica_id = -1, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response resp;
    int rc = ask_leader(g, KEY_LIST_OFFSETS, &req, &resp, a);
    if (rc || resp.topics_n != 1 || resp.topics->partitions_n != 1)
        return rc ? rc : failed(g, KERR_UNKNOWN_SERVER_ERROR);
    *out = resp.topics->partitions->offset;
    return failed(g, resp.topics->partitions->error_code);
}

// Where the epoch of the last batch read ends in the leader's log.
static int epoch_end(struct registry *g, int64_t *out, struct arena *a)
{
    struct kp_offset_for_leader_epoch_request_offset_for_leader_partition part = {
        .current_leader_epoch = g->topic.leader_epoch, .leader_epoch = g->batch_epoch};
    struct kp_offset_for_leader_epoch_request_offset_for_leader_topic topic = {
        .topic = kp_str_of(g->cfg.topic), .partitions = &part, .partitions_n = 1};
    struct kp_offset_for_leader_epoch_request req = {.replica_id = -1, .topics = &topic, .topics_n = 1};
    struct kp_offset_for_leader_epoch_response resp;
    int rc = ask_leader(g, KEY_OFFSET_FOR_LEADER_EPOCH, &req, &resp, a);
    if (rc || resp.topics_n != 1 || resp.topics->partitions_n != 1)
        return rc ? rc : failed(g, KERR_UNKNOWN_SERVER_ERROR);
    const struct kp_offset_for_leader_epoch_response_epoch_end_offset *end = resp.topics->partitions;
    // A leader that names an older epoch never had the batch.
    *out = end->end_offset < 0 ? INT64_MAX : end->leader_epoch < g->batch_epoch ? 0 : end->end_offset;
    return failed(g, end->error_code);
}

// The topic of another registry may have lost its first records to retention.
static int skip_to_start(struct registry *g, struct arena *a)
{
    int64_t start;
    int rc = list_offset(g, CLIENT_EARLIEST, &start, a);
    if (rc || start <= g->offset)
        return rc ? rc : failed(g, KERR_OFFSET_OUT_OF_RANGE);
    g->offset = start;
    return 0;
}

static int fetch(struct registry *g, struct arena *a)
{
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic topic = {
        .topic = kp_str_of(g->cfg.topic), .topic_id = g->topic.id, .partitions = &part, .partitions_n = 1};
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    kp_fetch_request_fetch_partition_init(&part);
    kp_fetch_request_init(&req);
    part.current_leader_epoch = g->topic.leader_epoch;
    part.fetch_offset = g->offset;
    req.max_bytes = part.partition_max_bytes = FETCH_BYTES;
    req.max_wait_ms = FETCH_WAIT_MS;
    req.min_bytes = 1;
    req.topics = &topic;
    req.topics_n = 1;
    int rc = ask_leader(g, KEY_FETCH, &req, &resp, a);
    if (rc || resp.responses_n != 1 || resp.responses->partitions_n != 1)
        return rc ? rc : failed(g, resp.error_code ? resp.error_code : KERR_THROTTLING_QUOTA_EXCEEDED);
    const struct kp_fetch_response_partition_data *got = resp.responses->partitions;
    if (got->error_code)
        return got->error_code == KERR_OFFSET_OUT_OF_RANGE ? skip_to_start(g, a) : failed(g, got->error_code);
    rc = registry_batches_apply(g, got->records.p, (size_t)SL_MAX(got->records.n, 0));
    return rc || g->offset > part.fetch_offset ? rc : failed(g, KERR_OFFSET_NOT_AVAILABLE);
}

// ---- a round ---------------------------------------------------------------------------------------------------------
// R8. The store stays as it is, since records that were written with its ids still need them.
static int lose(struct registry *g, const char *how)
{
    g->lost = true;
    return client_fail(g->reader, -ESTALE,
                       "topic %s was %s. This registry serves what it had read and refuses changes: save "
                       "that with `sluice registry "
                       "export` before you restart it",
                       g->cfg.topic, how);
}

static void note_read_only(const struct registry *g, const struct registry_topic *t)
{
    if (strcmp(t->read_only, g->topic.read_only) == 0)
        return;
    if (*t->read_only)
        sl_log(SL_WARN, "registry", "read-only: %s", t->read_only);
    else
        sl_log(SL_INFO, "registry", "changes are allowed again topic=%s", g->cfg.topic);
}

static int inspect(struct registry *g)
{
    struct registry_topic t = {0};
    uint64_t began = reactor_now(g->r);
    int rc = registry_topic_find(g, &t);
    if (rc)
        return rc;
    bool same = t.exists && sl_uuid_eq(&t.id, &g->topic.id);
    if (g->offset && !same)
        return lose(g, t.exists ? "deleted and created again" : "deleted");
    if (same && t.leader_epoch < g->topic.leader_epoch)
        return client_fail(g->reader, -EAGAIN, "the leader epoch of topic %s has gone back from %d to %d",
                           g->cfg.topic, g->topic.leader_epoch, t.leader_epoch);
    rc = t.exists ? registry_topic_inspect(g, &t) : 0;
    if (rc)
        return rc;
    note_read_only(g, &t);
    g->topic = t;
    g->inspected = began;
    return 0;
}

static int check_history(struct registry *g, int64_t end, struct arena *a)
{
    int64_t shared = end;
    bool new_leader = g->batch_epoch >= 0 && g->batch_epoch != g->topic.leader_epoch &&
                      g->read_epoch != g->topic.leader_epoch;
    int rc = new_leader ? epoch_end(g, &shared, a) : 0;
    if (rc || SL_MIN(shared, end) >= g->offset)
        return rc;
    // ListOffsets goes by name, and may have found a new topic.
    rc = inspect(g);
    g->truncated = !rc;
    return rc ? rc : lose(g, "truncated");
}

// Since the store was last complete, compaction may have removed a tombstone, and with it the only sign of a deletion.
static bool is_stale(const struct registry *g)
{
    return (reactor_now(g->r) - g->complete) / MS >= (uint64_t)g->topic.tombstone_ms;
}

static void load_again(struct registry *g)
{
    sl_log(SL_INFO, "registry",
           "loading again, since the last read is older than delete.retention.ms topic=%s", g->cfg.topic);
    registry_store_clear(&g->store);
    g->loaded = false;
    g->offset = 0;
}

// The age is checked after each fetch, since the process may be paused at any point. A round loads again once at most, so that it ends
// however short delete.retention.ms is.
static int read_to_end(struct registry *g, struct arena *a)
{
    int64_t end;
    bool reloaded = false;
    int rc = list_offset(g, CLIENT_LATEST, &end, a);
    if (!rc)
        rc = check_history(g, end, a);
    while (!rc && g->offset < end) {
        bool continues = g->offset > 0;
        if (!continues)
            g->complete = reactor_now(g->r);
        arena_reset(a);
        rc = fetch(g, a);
        if (rc)
            break;
        g->stuck_since = reactor_now(g->r);
        if (continues && !reloaded && is_stale(g)) {
            load_again(g);
            reloaded = true;
        }
    }
    return rc;
}

static int run_round(struct registry *g, bool inspects)
{
    struct arena a;
    if (g->truncated)
        return lose(g, "truncated");
    inspects |= g->failures || !g->topic.exists || reactor_now(g->r) - g->inspected >= INSPECT_NS;
    int rc = inspects ? inspect(g) : 0;
    if (rc || !g->topic.exists)
        return rc;
    arena_init(&a, 0);
    rc = read_to_end(g, &a);
    arena_free(&a);
    return rc;
}

static void note_success(struct registry *g, uint64_t began)
{
    const struct registry_store *s = &g->store;
    if (!g->loaded)
        sl_log(SL_INFO, "registry", "loaded topic=%s versions=%llu offset=%lld", g->cfg.topic,
               (unsigned long long)s->versions, (long long)g->offset);
    if (!g->loaded && s->unreadable + s->ignored + s->ambiguous)
        sl_log(SL_WARN, "registry",
               "some records were skipped or contradict others unreadable=%llu ignored=%llu ambiguous=%llu",
               (unsigned long long)s->unreadable, (unsigned long long)s->ignored,
               (unsigned long long)s->ambiguous);
    g->succeeded = g->begun;
    g->complete = SL_MAX(g->complete, began);
    g->read_epoch = g->topic.leader_epoch;
    g->loaded = true;
    g->lost = false;
    g->failures = 0;
    g->stuck_since = 0;
    g->unreadable[0] = 0;
}

static void note_failure(struct registry *g, int rc)
{
    bool lasts = g->lost || rc == -EPROTO || rc == -EACCES || rc == -ENOSPC;
    if (lasts)
        g->refused = g->begun;
    (void)snprintf(g->unreadable, sizeof(g->unreadable), "%s", client_error(g->reader));
    g->failures++;
    if (!g->stopping && (lasts || reactor_now(g->r) - g->stuck_since >= PATIENCE_NS))
        SL_LOG_EVERY(30000, SL_ERROR, "registry", "cannot read the schemas: %s", g->unreadable);
}

static void follow(void *arg)
{
    struct registry *g = arg;
    while (!g->stopping) {
        uint64_t began = reactor_now(g->r);
        bool inspects = g->inspect_wanted;
        g->inspect_wanted = false;
        g->begun++;
        g->stuck_since = g->stuck_since ? g->stuck_since : SL_MAX(began, UINT64_C(1));
        int rc = run_round(g, inspects);
        if (rc)
            note_failure(g, rc);
        else
            note_success(g, began);
        fiber_cond_broadcast(&g->changed);
        uint64_t pause = g->failures ? backoff_nth(g->failures - 1, RETRY_NS, RETRY_MAX) : IDLE_NS;
        (void)FIBER_AWAIT(&g->changed, reactor_now(g->r) + pause,
                          g->stopping || (!g->failures && g->wanted > g->begun));
    }
    fiber_wait_done(&g->running);
}

// ---- waiting for a round ---------------------------------------------------------------------------------------------
// A round that is under way may have asked for the end too early.
static uint64_t want_round(struct registry *g)
{
    if (g->wanted <= g->begun) {
        g->wanted = g->begun + 1;
        fiber_cond_broadcast(&g->changed);
    }
    return g->wanted;
}

static bool await_round(struct registry *g, uint64_t round, uint64_t deadline)
{
    return FIBER_AWAIT(&g->changed, deadline,
                       g->succeeded >= round || g->refused >= round || g->lost || g->stopping);
}

bool registry_catch_up_until(struct registry *g, uint64_t deadline, bool inspect)
{
    uint64_t round = want_round(g);
    g->inspect_wanted |= inspect;
    (void)await_round(g, round, deadline);
    return g->succeeded >= round;
}

bool registry_catch_up(struct registry *g)
{
    if (SL_CANARY(REGISTRY_READS_STALE) && g->loaded)
        return true;
    uint64_t round = want_round(g);
    for (;;) {
        uint64_t now = reactor_now(g->r), deadline = (g->stuck_since ? g->stuck_since : now) + PATIENCE_NS;
        if (now >= deadline || await_round(g, round, deadline))
            return g->succeeded >= round && g->loaded;
    }
}

// ---- starting and stopping -------------------------------------------------------------------------------------------
struct registry *registry_start(struct reactor *r, const struct registry_config *cfg, char *err, size_t cap)
{
    struct registry *g = must_calloc(1, sizeof(*g));
    *g = (struct registry){.r = r, .cfg = *cfg, .batch_epoch = -1, .read_epoch = -1, .doubt.offset = -1};
    g->cfg.client.timeout_ms = REQUEST_MS;
    g->reader = client_create(r, &g->cfg.client, err, cap);
    if (!g->reader) {
        free(g);
        return NULL;
    }
    g->cfg.client.timeout_ms = REQUEST_MS + 1000; // the broker's own timeout of an append comes first
    g->writer = must_have(client_create(r, &g->cfg.client, err, cap));
    (void)snprintf(g->unreadable, sizeof(g->unreadable), "topic %s is being loaded", cfg->topic);
    fiber_cond_init(&g->changed);
    fiber_mutex_init(&g->writing);
    fiber_wait_add(&g->running, 1);
    must_have(fiber_spawn(r, follow, g, STACK));
    return g;
}

void registry_give_up(struct registry *g)
{
    g->stopping = true;
    client_give_up(g->reader);
    client_give_up(g->writer);
    fiber_cond_broadcast(&g->changed);
}

void registry_stop(struct registry *g)
{
    if (!g)
        return;
    registry_give_up(g);
    fiber_wait(&g->running);
    client_destroy(g->reader);
    client_destroy(g->writer);
    registry_store_free(&g->store);
    fiber_cond_destroy(&g->changed);
    free(g);
}

const struct registry_store *registry_store(const struct registry *g)
{
    return &g->store;
}

struct registry_status registry_status(const struct registry *g)
{
    const char *read_only = g->lost ? g->unreadable : g->topic.read_only;
    return (struct registry_status){.loaded = g->loaded,
                                    .lost = g->lost,
                                    .exists = g->topic.exists,
                                    .owned = g->topic.owned,
                                    .unreadable = *g->unreadable ? g->unreadable : NULL,
                                    .read_only = *read_only ? read_only : NULL,
                                    .cluster_id = g->cluster_id,
                                    .offset = g->offset,
                                    .leader_epoch = g->read_epoch,
                                    .changes = g->changes,
                                    .conflicts = g->conflicts};
}
