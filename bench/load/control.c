// Everything before the load: versions, topics, leaders, offsets, producer ids. A fiber, one request at a time.
#include "bench/load/run.h"
#include "engine/client/parts.h"

#include <errno.h>
#include <stdlib.h>

#include "bench/load/about.h"
#include "bench/load/existing.h"
#include "bench/load/load.h"
#include "bench/load/replay/replay.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber.h"
#include "proto/checkup.h"
#include "proto/gen/all.h"
#include "proto/gen/keys.h"

struct control {
    struct run *run;
    struct client *client;
    struct arena arena;         // of the last answer
    const struct topic *newest; // the last one that was missing
    bool knows_created;         // without a replay, all topics that it creates are alike:
    enum existing_sync created_sync;
    bool lacks_caching; // the cluster has refused a recorded write.caching
};

enum { TXN_TIMEOUT_MS = 60000, TXN_TIMEOUT_MAX_MS = 900000 };

static const struct client_to ANY = {.route = CLIENT_ANY};

#define fail(c, ...) sl_fail((c)->run->error, sizeof((c)->run->error), -EIO, __VA_ARGS__)

// The answer lives until the next call.
static int ask(struct control *c, struct client_to to, int16_t api, const void *req, void *resp)
{
    arena_reset(&c->arena);
    int rc = client_ask(c->client, to, api, req, resp, &c->arena);
    return rc ? fail(c, "%s: %s", kp_api_find(api)->name, client_error(c->client)) : 0;
}

// For a loop that waits for the cluster. False: 30 s are over, or the run was interrupted.
static bool pause_before(int tries)
{
    if (tries)
        fiber_sleep(100 * MS);
    return tries < 300 && !load_interrupted();
}

// ---- topics -------------------------------------------------------------------------------------------------------
static void topics_name(struct run *run)
{
    const struct plan *p = run->plan;
    struct cluster *cl = &run->cluster;
    cl->topics_n = (uint32_t)p->topics;
    cl->topics = calloc(cl->topics_n, sizeof(*cl->topics));
    SL_ASSERT(cl->topics);
    for (uint32_t i = 0; i < cl->topics_n; i++) {
        plan_topic_name(p, i, cl->topics[i].name, sizeof(cl->topics[i].name));
        cl->topics[i].compacted = run->replay && run->replay->topics[i].recorded->policy & RECORDING_COMPACT;
    }
}

static int32_t configs_parse(char *text, new_topic_config *out, int32_t cap)
{
    char *save = NULL;
    int32_t n = 0;
    for (char *one = strtok_r(text, ",", &save); one && n < cap; one = strtok_r(NULL, ",", &save)) {
        char *eq = strchr(one, '=');
        if (!eq)
            return -1;
        *eq = 0;
        out[n].name = kp_str_of(one);
        out[n++].value = kp_str_of(eq + 1);
    }
    return n;
}

// Returns the length of the topic's settings, as snprintf does.
static size_t topic_specify(const struct run *run, uint32_t index, new_topic *topic, char *settings,
                            size_t cap, bool caching)
{
    const struct plan *p = run->plan;
    struct sbuf text;
    sbuf_init(&text);
    topic->num_partitions =
        run->replay ? (int32_t)run->replay->topics[index].partitions : (int32_t)p->partitions;
    topic->replication_factor =
        (int16_t)(run->replay ? replay_replicas(run->replay, p, index) : p->replication);
    if (run->replay)
        replay_topic_config(run->replay, p, index, caching, &text);
    int n = snprintf(settings, cap, "%s", run->replay ? sbuf_cstr(&text) : p->topic_config);
    sbuf_free(&text);
    return (size_t)n;
}

// NOLINTNEXTLINE(misc-no-recursion): once
static int topic_create(struct control *c, struct topic *t, bool *created)
{
    const struct plan *p = c->run->plan;
    new_topic_config configs[32] = {0};
    new_topic topic = {.name = kp_str_of(t->name), .configs = configs};
    created_topic result;
    char copy[2048];
    if (topic_specify(c->run, (uint32_t)(t - c->run->cluster.topics), &topic, copy, sizeof(copy),
                      !c->lacks_caching) >= sizeof(copy))
        return fail(c, "topic.config is too long");
    topic.configs_n = configs_parse(copy, configs, SL_ARRAY_LEN(configs));
    if (topic.configs_n < 0)
        return fail(c, "topic.config=%s: must be key=value,...", p->topic_config);
    arena_reset(&c->arena);
    int rc = client_create_topic(c->client, topic, (int32_t)p->timeout_ms, false, &result, &c->arena);
    c->run->created |= rc != 0;
    if (rc)
        return fail(c, "CreateTopics: %s", client_error(c->client));
    int16_t e = result.error_code;
    // Kafka has no such key, and behaves as if it were set.
    if (e == KERR_INVALID_CONFIG && !c->lacks_caching && c->run->replay &&
        c->run->replay->topics[t - c->run->cluster.topics].recorded->write_caching) {
        c->lacks_caching = true;
        return topic_create(c, t, created);
    }
    *created = !e;
    c->run->created |= !e || e == KERR_TOPIC_ALREADY_EXISTS || kerr_retriable(e);
    if (e && e != KERR_TOPIC_ALREADY_EXISTS)
        return fail(c, "topic %s cannot be made: %s %.*s", t->name, kerr_name(e),
                    SL_MAX(result.error_message.n, 0),
                    result.error_message.n > 0 ? result.error_message.p : "");
    return 0;
}

static void nodes_take(struct run *run, const struct kp_metadata_response *m)
{
    struct cluster *cl = &run->cluster;
    snprintf(cl->id, sizeof(cl->id), "%.*s", SL_MAX(m->cluster_id.n, 0),
             m->cluster_id.n > 0 ? m->cluster_id.p : "");
    free(cl->nodes);
    cl->nodes_n = (uint32_t)m->brokers_n;
    cl->nodes = calloc(cl->nodes_n + 1, sizeof(*cl->nodes));
    SL_ASSERT(cl->nodes);
    for (uint32_t i = 0; i < cl->nodes_n; i++) {
        cl->nodes[i] = (struct node){.id = m->brokers[i].node_id, .port = (uint16_t)m->brokers[i].port};
        snprintf(cl->nodes[i].host, sizeof(cl->nodes[i].host), "%.*s", m->brokers[i].host.n,
                 m->brokers[i].host.p);
    }
}

// The topic's state: 0 when all its partitions have leaders, 1 when not yet, -ENOENT: no such topic.
static int topic_ask(struct control *c, struct client_to to, const struct topic *t,
                     struct kp_metadata_response *resp)
{
    struct kp_metadata_request_metadata_request_topic one = {.name = kp_str_of(t->name)};
    struct kp_metadata_request req = {.topics = &one, .topics_n = 1};
    int rc = ask(c, to, KEY_METADATA, &req, resp);
    if (rc)
        return rc;
    if (resp->topics_n != 1)
        return fail(c, "topic %s: no metadata", t->name);
    int16_t e = resp->topics[0].error_code;
    if (e == KERR_UNKNOWN_TOPIC_OR_PARTITION)
        return -ENOENT;
    if (e)
        return e == KERR_LEADER_NOT_AVAILABLE ? 1 : fail(c, "topic %s: %s", t->name, kerr_name(e));
    for (int32_t i = 0; i < resp->topics[0].partitions_n; i++)
        if (resp->topics[0].partitions[i].leader_id < 0)
            return 1;
    return resp->topics[0].partitions_n > 0 ? 0 : 1;
}

static int topic_await(struct control *c, struct client_to to, const struct topic *t,
                       struct kp_metadata_response *resp)
{
    for (int tries = 0; pause_before(tries); tries++) {
        int rc = topic_ask(c, to, t, resp);
        if (rc != 1 && rc != -ENOENT)
            return rc;
    }
    return fail(c, "topic %s: partitions have no leader after 30 s", t->name);
}

static int topic_take(struct control *c, uint32_t index, const struct kp_metadata_response *m)
{
    struct cluster *cl = &c->run->cluster;
    struct topic *t = &cl->topics[index];
    uint32_t n = (uint32_t)m->topics[0].partitions_n;
    struct part *parts = realloc(cl->parts, (cl->parts_n + n) * sizeof(*parts));
    SL_ASSERT(parts);
    cl->parts = parts;
    t->id = m->topics[0].topic_id;
    t->first_part = cl->parts_n;
    t->parts_n = n;
    for (uint32_t i = 0; i < n; i++)
        parts[cl->parts_n + i] = (struct part){.topic = index, .index = -1};
    for (uint32_t i = 0; i < n; i++) {
        int32_t k = m->topics[0].partitions[i].partition_index;
        if (k < 0 || (uint32_t)k >= n)
            return fail(c, "topic %s: partition %d of %u", t->name, k, n);
        parts[cl->parts_n + (uint32_t)k].index = k;
        parts[cl->parts_n + (uint32_t)k].leader = m->topics[0].partitions[i].leader_id;
    }
    cl->parts_n += n;
    return 0;
}

// False, with the reason in *why, if the cluster does not show the topic's settings.
static bool configs_ask(struct control *c, const struct topic *t, config_list *found, const char **why)
{
    struct config_query query = {.to = ANY, .type = RESOURCE_TOPIC, .name = t->name};
    found->error_code = KERR_UNKNOWN_TOPIC_OR_PARTITION;
    for (int tries = 0; found->error_code == KERR_UNKNOWN_TOPIC_OR_PARTITION && pause_before(tries);
         tries++) {
        arena_reset(&c->arena);
        if (client_describe_configs(c->client, query, found, &c->arena)) {
            *why = client_error(c->client);
            return false;
        }
    }
    *why = kerr_name(found->error_code);
    return !found->error_code;
}

// Sluice says whether something keeps write.caching from applying to a topic.
static bool caching_is_void(struct control *c, const struct topic *t)
{
    struct config_query query = {
        .to = ANY, .type = RESOURCE_TOPIC, .name = t->name, .keys = CONFIG_KEYS(KP_HEALTH)};
    config_list report;
    return !client_describe_configs(c->client, query, &report, &c->arena) &&
           config_list_value(&report, KP_UNCACHED).n > 0;
}

// Of the load's writes to a topic. Where write.caching is known, transactions are synced in spite of it.
static enum existing_sync topic_sync(struct control *c, uint32_t index, const config_list *found)
{
    const struct run *run = c->run;
    const struct replay_topic *played = run->replay ? &run->replay->topics[index] : NULL;
    enum existing_sync sync = existing_sync(found);
    if (run->plan->acks == PLAN_ACKS_NONE)
        return SYNC_NO;
    if (sync != SYNC_NO || config_list_value(found, "write.caching").n < 0)
        return sync;
    if (run->plan->transactors || caching_is_void(c, &run->cluster.topics[index]))
        return SYNC_YES;
    return !played || !played->has_transactions ? SYNC_NO : played->has_others ? SYNC_PARTLY : SYNC_YES;
}

static int topic_configs(struct control *c, uint32_t index, bool created)
{
    struct run *run = c->run;
    const struct topic *t = &run->cluster.topics[index];
    bool check = !created && run->plan->topic_config[0];
    const char *why = NULL;
    config_list found;
    if (created && c->knows_created) {
        existing_syncs_add(&run->cluster.syncs, t->name, c->created_sync);
        return 0;
    }
    bool shown = configs_ask(c, t, &found, &why);
    if (!shown && check)
        return fail(c,
                    "topic %s exists, and its settings cannot be read (%s): remove topic.config, or "
                    "choose another topic=NAME",
                    t->name, why);
    if (shown && index == 0) {
        struct sbuf text;
        sbuf_init(&text);
        existing_settings(&found, &text);
        snprintf(run->cluster.settings, sizeof(run->cluster.settings), "%s", sbuf_cstr(&text));
        sbuf_free(&text);
    }
    run->cluster.facts.compacted |= shown && existing_compacts(&found);
    run->cluster.facts.append_time |= shown && existing_replaces_timestamps(&found);
    enum existing_sync sync = shown ? topic_sync(c, index, &found) : SYNC_UNKNOWN;
    existing_syncs_add(&run->cluster.syncs, t->name, sync);
    if (created && !run->replay) {
        c->knows_created = true;
        c->created_sync = sync;
    }
    return check ? existing_check_configs(run->plan, t->name, &found, run->error, sizeof(run->error)) : 0;
}

static int topic_check(struct control *c, uint32_t index, const struct kp_metadata_response *m, bool created)
{
    struct run *run = c->run;
    struct cluster *cl = &run->cluster;
    uint32_t replicas = UINT32_MAX;
    for (int32_t i = 0; i < m->topics[0].partitions_n; i++)
        replicas = SL_MIN(replicas, (uint32_t)m->topics[0].partitions[i].replica_nodes_n);
    cl->replicas = index ? SL_MIN(cl->replicas, replicas) : replicas;
    int rc = existing_check_size(run->plan, cl->topics[index].name, cl->topics[index].parts_n, replicas,
                                 run->error, sizeof(run->error));
    return rc ? rc : topic_configs(c, index, created);
}

// A dry run of a creation says it, and needs no rights on the cluster. An application's own topic is none of the benchmark's business.
static void learn_default_replicas(struct control *c, bool created)
{
    const struct plan *p = c->run->plan;
    char name[256];
    created_topic r;
    if (c->run->replay || plan_given(p, "replication") || c->run->cluster.nodes_n < 2 ||
        (!created && (plan_given(p, "topic") || !plan_writes(p))))
        return;
    snprintf(name, sizeof(name), "%.200s-dry-run", p->topic);
    new_topic t = {.name = kp_str_of(name), .num_partitions = 1, .replication_factor = -1};
    if (!client_create_topic(c->client, t, (int32_t)p->timeout_ms, true, &r, &c->arena) && !r.error_code)
        c->run->cluster.default_replicas = (uint32_t)SL_MAX(r.replication_factor, (int16_t)0);
}

static int topic_prepare(struct control *c, uint32_t index)
{
    struct topic *t = &c->run->cluster.topics[index];
    struct kp_metadata_response resp;
    bool created = false;
    int rc = topic_ask(c, ANY, t, &resp);
    if (rc == -ENOENT) {
        if (!c->run->plan->create)
            return fail(c, "topic %s does not exist on %s (create=0)", t->name, c->run->plan->brokers);
        rc = topic_create(c, t, &created);
        c->newest = t;
        rc = rc ? rc : 1;
    }
    if (rc == 1)
        rc = topic_await(c, ANY, t, &resp);
    if (rc)
        return rc;
    nodes_take(c->run, &resp);
    rc = topic_take(c, index, &resp);
    rc = rc ? rc : topic_check(c, index, &resp, created);
    if (!rc && !index)
        learn_default_replicas(c, created);
    return rc;
}

// Each broker learns of a new topic in its own time, and of topics in the order of their creation.
static int brokers_await(struct control *c)
{
    const struct cluster *cl = &c->run->cluster;
    struct kp_metadata_response resp;
    int rc = 0;
    for (uint32_t i = 0; c->newest && i < cl->nodes_n && !rc; i++)
        rc = topic_await(c, (struct client_to){.route = CLIENT_NODE, .node = cl->nodes[i].id}, c->newest,
                         &resp);
    return rc;
}

// ---- leaders, offsets, producer ids -------------------------------------------------------------------------------
// What all brokers serve.
static int learn_versions(struct control *c)
{
    struct cluster *cl = &c->run->cluster;
    for (int16_t k = 0; k < RUN_KEYS; k++)
        cl->versions[k] = kp_api_find(k) ? INT16_MAX : -1;
    for (uint32_t i = 0; i < cl->nodes_n; i++) {
        struct client_to node = {.route = CLIENT_NODE, .node = cl->nodes[i].id};
        for (int16_t k = 0; k < RUN_KEYS; k++) {
            int v = cl->versions[k] < 0 ? -1 : client_version(c->client, node, k);
            if (v < -1 && v != -EPROTONOSUPPORT)
                return fail(c, "%s", client_error(c->client));
            cl->versions[k] = SL_MIN(cl->versions[k], (int16_t)SL_MAX(v, -1));
        }
    }
    cl->produce_version = cl->versions[KEY_PRODUCE];
    cl->fetch_version = cl->versions[KEY_FETCH];
    if (cl->produce_version < 0 || cl->fetch_version < 0)
        return fail(c, "the brokers serve no version of Produce or Fetch that we know");
    return 0;
}

// A leader that has just been named may not have opened its partition yet.
static int offsets_ask(struct control *c, struct client_part *parts, uint32_t n, int64_t time)
{
    bool unknown = true;
    for (int tries = 0; unknown && pause_before(tries); tries++) {
        for (uint32_t i = 0; i < n; i++)
            parts[i].time = time;
        if (client_list_offsets(c->client, parts, n, false))
            return fail(c, "ListOffsets: %s", client_error(c->client));
        unknown = false;
        for (uint32_t i = 0; i < n; i++)
            unknown |= parts[i].error == KERR_UNKNOWN_TOPIC_OR_PARTITION;
    }
    return 0;
}

static int learn_offsets(struct control *c)
{
    struct cluster *cl = &c->run->cluster;
    struct client_part *parts = calloc(cl->parts_n + 1, sizeof(*parts));
    int rc = 0;
    SL_ASSERT(parts);
    for (int end = 0; end < 2 && !rc; end++) {
        for (uint32_t i = 0; i < cl->parts_n; i++)
            parts[i] = (struct client_part){.topic = cl->topics[cl->parts[i].topic].name,
                                            .partition = cl->parts[i].index};
        rc = offsets_ask(c, parts, cl->parts_n, end ? CLIENT_LATEST : CLIENT_EARLIEST);
        for (uint32_t i = 0; i < cl->parts_n && !rc; i++) {
            if (parts[i].error)
                rc = fail(c, "offsets of %s-%d: %s", parts[i].topic, parts[i].partition,
                          kerr_name(parts[i].error));
            *(end ? &cl->parts[i].end : &cl->parts[i].begin) = parts[i].offset;
        }
    }
    free(parts);
    return rc;
}

// Each partition gets a share in proportion to what it holds.
static int divide_backlog(struct control *c)
{
    struct cluster *cl = &c->run->cluster;
    int64_t left = c->run->plan->backlog, stored = 0;
    for (uint32_t i = 0; i < cl->parts_n; i++)
        stored += cl->parts[i].end - cl->parts[i].begin;
    if (left && stored < left)
        return fail(c, "backlog=%lld, but topic %s holds %lld records: produce more first", (long long)left,
                    c->run->plan->topic, (long long)stored);
    for (uint32_t i = 0; i < cl->parts_n && stored > 0; i++) {
        int64_t own = cl->parts[i].end - cl->parts[i].begin;
        cl->parts[i].backlog = (int64_t)((__int128_t)left * own / stored);
        left -= cl->parts[i].backlog;
        stored -= own;
    }
    return 0;
}

// A transaction may take twice as long as the longest recorded one, and a minute more, as far as brokers allow by default.
static int32_t txn_timeout_ms(const struct run *run)
{
    double longest_ms = run->replay ? (double)run->replay->longest_txn_us / 1e3 / run->plan->speed : 0;
    return (int32_t)SL_MIN(TXN_TIMEOUT_MS + 2 * longest_ms, (double)TXN_TIMEOUT_MAX_MS);
}

static int producer_id(struct control *c, uint32_t index, bool transactional)
{
    char id[REPLAY_ID_MAX];
    replay_transactional_id(c->run->plan, index, id);
    struct kp_init_producer_id_request req = {.transactional_id = transactional ? kp_str_of(id) : KP_STR_NULL,
                                              .transaction_timeout_ms = txn_timeout_ms(c->run),
                                              .producer_id = -1,
                                              .producer_epoch = -1};
    struct kp_init_producer_id_response resp;
    for (int tries = 0;; tries++) {
        int rc = ask(c, transactional ? (struct client_to){.route = CLIENT_TXN, .key = id} : ANY,
                     KEY_INIT_PRODUCER_ID, &req, &resp);
        if (rc)
            return rc;
        if (!resp.error_code)
            break;
        if (tries == 100 || load_interrupted())
            return fail(c, "InitProducerId: %s", kerr_name(resp.error_code));
        fiber_sleep(100 * MS);
    }
    c->run->cluster.producers[index].id = resp.producer_id;
    c->run->cluster.producers[index].epoch = resp.producer_epoch;
    return 0;
}

static int producer_ids(struct control *c)
{
    const struct plan *p = c->run->plan;
    struct cluster *cl = &c->run->cluster;
    int rc = 0;
    cl->producers = calloc((size_t)p->producers + 1, sizeof(*cl->producers));
    SL_ASSERT(cl->producers);
    for (uint32_t i = 0; i < (uint32_t)p->producers && !rc; i++) {
        uint32_t flags = c->run->replay ? replay_producer_of(c->run->replay, i)->flags : RECORDING_HAS_ID;
        cl->producers[i].id = cl->producers[i].epoch = -1;
        if (p->idempotence && flags & RECORDING_HAS_ID && plan_runs(p, i))
            rc = producer_id(c, i, flags & RECORDING_TRANSACTIONAL);
    }
    return rc;
}

// ---- coordinators ---------------------------------------------------------------------------------------------------
enum { FIND_AT_ONCE = 500 };

// Of the groups from `at` on. 1: not all of them are there yet.
static int coordinators_ask(struct control *c, uint32_t at, uint32_t n)
{
    struct cluster *cl = &c->run->cluster;
    struct kp_str keys[FIND_AT_ONCE];
    struct kp_find_coordinator_request req;
    struct kp_find_coordinator_response resp;
    if (cl->versions[KEY_FIND_COORDINATOR] < 4)
        return fail(c, "the brokers serve no FindCoordinator for many groups at once");
    for (uint32_t i = 0; i < n; i++)
        keys[i] = kp_str_of(cl->groups[at + i].name);
    kp_find_coordinator_request_init(&req);
    req.coordinator_keys = keys;
    req.coordinator_keys_n = (int32_t)n;
    int rc = ask(c, ANY, KEY_FIND_COORDINATOR, &req, &resp);
    if (rc)
        return rc;
    for (int32_t i = 0; i < resp.coordinators_n; i++) {
        uint32_t node = 0, g = at;
        if (kerr_retriable(resp.coordinators[i].error_code))
            return 1;
        if (resp.coordinators[i].error_code)
            return fail(c, "FindCoordinator: %s", kerr_name(resp.coordinators[i].error_code));
        while (node < cl->nodes_n && cl->nodes[node].id != resp.coordinators[i].node_id)
            node++;
        while (g < at + n && !kp_str_eq(resp.coordinators[i].key, kp_str_of(cl->groups[g].name)))
            g++;
        if (node == cl->nodes_n || g == at + n)
            return fail(c, "FindCoordinator names a node or a group that nobody knows");
        cl->groups[g].node = node;
    }
    return 0;
}

static int coordinators(struct control *c)
{
    const struct plan *p = c->run->plan;
    struct cluster *cl = &c->run->cluster;
    uint32_t n = p->committers ? (uint32_t)p->groups : 0;
    cl->groups = calloc(n + 1, sizeof(*cl->groups));
    SL_ASSERT(cl->groups);
    for (uint32_t i = 0; i < n; i++)
        committer_group(p, i, cl->groups[i].name, sizeof(cl->groups[i].name));
    for (uint32_t at = 0; at < n; at += FIND_AT_ONCE) {
        int rc = 1;
        for (int tries = 0; rc == 1 && tries < 300; tries++) {
            rc = coordinators_ask(c, at, SL_MIN(n - at, (uint32_t)FIND_AT_ONCE));
            if (rc == 1)
                fiber_sleep(100 * MS);
        }
        if (rc)
            return rc == 1 ? fail(c, "groups have no coordinator after 30 s") : rc;
    }
    return 0;
}

// ---- groups of consumers ----------------------------------------------------------------------------------------------
// Where the group begins: what it has committed.
static int group_ask(struct control *c, const char *group, struct cover *parts)
{
    struct cluster *cl = &c->run->cluster;
    struct client_to to = {.route = CLIENT_GROUP, .key = group};
    fetched_group found;
    if (cl->versions[KEY_OFFSET_FETCH] < 8) // its members need that
        return fail(c, "the brokers serve no OffsetFetch of version 8");
    arena_reset(&c->arena);
    if (client_fetch_offsets(c->client, to, kp_str_of(group), &found, &c->arena))
        return fail(c, "OffsetFetch: %s", client_error(c->client));
    if (found.error_code)
        return fail(c, "OffsetFetch of %s: %s", group, kerr_name(found.error_code));
    for (int32_t i = 0; i < found.topics_n; i++) {
        const fetched_topic *t = &found.topics[i];
        for (uint32_t k = 0; k < cl->topics_n; k++) {
            if (!kp_str_eq(t->name, kp_str_of(cl->topics[k].name)))
                continue;
            for (int32_t j = 0; j < t->partitions_n; j++)
                if ((uint32_t)t->partitions[j].partition_index < cl->topics[k].parts_n &&
                    t->partitions[j].committed_offset >= 0)
                    parts[cl->topics[k].first_part + (uint32_t)t->partitions[j].partition_index].start =
                        t->partitions[j].committed_offset;
        }
    }
    return 0;
}

static struct subscription subscription_of(const struct run *run, uint32_t index)
{
    const struct plan *p = run->plan;
    const struct recording_group *g = run->replay ? &run->replay->groups[index] : NULL;
    if (g)
        return (struct subscription){.members = g->members,
                                     .kip848 = g->kip848,
                                     .commit_ms = g->commit_ms,
                                     .topics = g->topics,
                                     .topics_n = g->topics_n};
    uint32_t n = plan_groups_per_subscription(p), k = index % n, topics = run->cluster.topics_n;
    return (struct subscription){.members = (uint32_t)p->consumers / n + (k < p->consumers % n),
                                 .kip848 = p->group_protocol == PLAN_CONSUMER,
                                 .commit_ms = (uint32_t)p->commit_ms,
                                 .topics = run->cluster.topic_numbers + k * topics / n,
                                 .topics_n = (k + 1) * topics / n - k * topics / n};
}

// What the group does not subscribe to counts as read.
static int group_begin(struct control *c, struct subscription *s)
{
    const struct cluster *cl = &c->run->cluster;
    if (s->kip848 && cl->versions[KEY_CONSUMER_GROUP_HEARTBEAT] < 0)
        return fail(c, "the brokers serve no ConsumerGroupHeartbeat (group.protocol=consumer)");
    s->covers = must_calloc(cl->parts_n, sizeof(*s->covers));
    for (uint32_t i = 0; i < cl->parts_n; i++)
        s->covers[i].start = INT64_MAX;
    for (uint32_t k = 0; k < s->topics_n; k++) {
        const struct topic *t = &cl->topics[s->topics[k]];
        for (uint32_t i = t->first_part; i < t->first_part + t->parts_n; i++)
            s->covers[i].start = c->run->plan->from == 1 ? cl->parts[i].begin : cl->parts[i].end;
    }
    int rc = group_ask(c, s->group, s->covers);
    for (uint32_t i = 0; i < cl->parts_n; i++)
        s->covers[i].upto = s->covers[i].start;
    return rc;
}

static int groups_begin(struct control *c)
{
    const struct plan *p = c->run->plan;
    struct cluster *cl = &c->run->cluster;
    int rc = 0;
    if (!plan_has_groups(p))
        return 0;
    cl->subscriptions_n = c->run->replay ? c->run->replay->groups_n
                                         : (uint32_t)p->subscriptions * plan_groups_per_subscription(p);
    cl->subscriptions = must_calloc(cl->subscriptions_n, sizeof(*cl->subscriptions));
    cl->acked_end = must_calloc(cl->parts_n, sizeof(*cl->acked_end));
    for (uint32_t i = 0; i < cl->subscriptions_n && !rc; i++) {
        struct subscription *s = &cl->subscriptions[i];
        *s = subscription_of(c->run, i);
        s->first = i ? s[-1].first + s[-1].members : 0;
        member_group(p, i, s->group, sizeof(s->group));
        rc = group_begin(c, s);
    }
    size_t n = strlen(c->run->error);
    if (rc && plan_has_own_groups(p))
        snprintf(c->run->error + n, sizeof(c->run->error) - n, "; own.groups=0 reads without groups");
    return rc;
}

static int by_topic_id(const void *a, const void *b)
{
    return memcmp(&(*(const struct topic *const *)a)->id, &(*(const struct topic *const *)b)->id,
                  sizeof(struct kp_uuid));
}

static void topics_index(struct cluster *cl)
{
    cl->by_id = must_calloc(cl->topics_n, sizeof(struct topic *));
    cl->topic_numbers = must_calloc(cl->topics_n, sizeof(*cl->topic_numbers));
    for (uint32_t i = 0; i < cl->topics_n; i++) {
        cl->by_id[i] = &cl->topics[i];
        cl->topic_numbers[i] = i;
    }
    sl_sort(cl->by_id, cl->topics_n, sizeof(struct topic *), by_topic_id);
}

static int control_run(struct control *c)
{
    struct cluster *cl = &c->run->cluster;
    int rc = 0;
    topics_name(c->run);
    for (uint32_t i = 0; i < c->run->cluster.topics_n && !rc; i++)
        rc = topic_prepare(c, i);
    topics_index(cl);
    rc = rc ? rc : brokers_await(c);
    rc = rc ? rc : learn_versions(c);
    if (!rc)
        about_product(c->client, cl->parts[0].leader, &c->arena, cl->product, sizeof(cl->product));
    rc = rc ? rc : learn_offsets(c);
    rc = rc ? rc : divide_backlog(c);
    rc = rc ? rc : coordinators(c);
    rc = rc ? rc : groups_begin(c);
    return rc ? rc : producer_ids(c);
}

void control_fiber(void *arg)
{
    struct run *run = arg;
    struct control c = {.run = run};
    struct client_config cfg = {.brokers = run->plan->brokers,
                                .id = LOAD_CLIENT_ID,
                                .security = run->security,
                                .resolve = client_resolve};
    char err[256];
    arena_init(&c.arena, 0);
    c.client = client_create(reactor_current(), &cfg, err, sizeof(err));
    int rc = c.client ? control_run(&c) : fail(&c, "brokers=%s: %s", run->plan->brokers, err);
    SL_ASSERT(!rc == !run->error[0]);
    if (c.client)
        client_destroy(c.client);
    arena_free(&c.arena);
    run->ready = true;
}

void cluster_free(struct cluster *c)
{
    free(c->topics);
    free(c->by_id);
    free(c->topic_numbers);
    free(c->parts);
    free(c->nodes);
    free(c->producers);
    free(c->groups);
    for (uint32_t i = 0; i < c->subscriptions_n; i++)
        free(c->subscriptions[i].covers);
    free(c->subscriptions);
    free(c->acked_end);
}
