#include "bench/load/compare/health.h"

#include <errno.h>
#include <string.h>

#include "bench/load/load.h"
#include "bench/load/run.h"
#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/client/client.h"
#include "engine/client/program.h"
#include "engine/io/fiber.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

enum { REQUEST_MS = 5000, RETRY_NS = 250 * MS, TOPIC_NAME_MAX = 256 };

typedef struct kp_metadata_response_metadata_response_topic found_topic;
typedef struct kp_metadata_response_metadata_response_partition found_partition;

// One look at the cluster. Its functions return 0, or -EAGAIN with `problem`.
struct look {
    const struct health_wait *wait;
    struct client *client;
    struct arena arena;
    char problem[HEALTH_PROBLEM_MAX];
};

#define unhealthy(l, ...) sl_fail((l)->problem, sizeof((l)->problem), -EAGAIN, __VA_ARGS__)

static const struct client_to ANY = {.route = CLIENT_ANY};

// Metadata omits fenced brokers. A cluster without KIP-1073 shows them only as replicas that are out of sync.
static int check_fenced(struct look *l)
{
    struct kp_describe_cluster_request request;
    struct kp_describe_cluster_response response;
    int32_t lowest = INT32_MAX;
    kp_describe_cluster_request_init(&request);
    request.include_fenced_brokers = true;
    if (client_version(l->client, ANY, KEY_DESCRIBE_CLUSTER) < 2 ||
        client_ask(l->client, ANY, KEY_DESCRIBE_CLUSTER, &request, &response, &l->arena))
        return 0;
    for (int32_t i = 0; i < response.brokers_n; i++)
        if (response.brokers[i].is_fenced)
            lowest = SL_MIN(lowest, response.brokers[i].broker_id);
    return lowest == INT32_MAX ? 0 : unhealthy(l, "broker %d is down", lowest);
}

static int check_replicas(struct look *l, const found_topic *t)
{
    // The run itself creates a missing topic, and reports any other error of it.
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const found_partition *p = &t->partitions[i];
        if (p->leader_id < 0)
            return unhealthy(l, "partitions have no leader");
        if (p->isr_nodes_n < p->replica_nodes_n)
            return unhealthy(l, "partitions are under-replicated");
    }
    return 0;
}

// Brokers take minutes to move leaders back, and until then a command would hit a broker that leads nothing.
static int check_leaders(struct look *l, const found_topic *t)
{
    struct kp_elect_leaders_request_topic_partitions moved = {
        .topic = t->name, .partitions = must_array(&l->arena, (size_t)t->partitions_n + 1, sizeof(int32_t))};
    struct kp_elect_leaders_request request = {
        .topic_partitions = &moved, .topic_partitions_n = 1, .timeout_ms = REQUEST_MS};
    struct kp_elect_leaders_response response;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const found_partition *p = &t->partitions[i];
        if (p->replica_nodes_n > 0 && p->leader_id != p->replica_nodes[0])
            moved.partitions[moved.partitions_n++] = p->partition_index;
    }
    if (!moved.partitions_n)
        return 0;
    if (!client_ask(l->client, (struct client_to){.route = CLIENT_CONTROLLER}, KEY_ELECT_LEADERS, &request,
                    &response, &l->arena) &&
        response.error_code)
        return unhealthy(l, "preferred leaders cannot be elected (%s)", kerr_name(response.error_code));
    return unhealthy(l, "partitions are not on their preferred leaders");
}

static int check_broker(struct look *l, int32_t id, const struct kp_metadata_request *request)
{
    struct client_to broker = {.route = CLIENT_NODE, .node = id, .no_retry = true};
    struct kp_metadata_response m;
    int rc = 0;
    if (client_ask(l->client, broker, KEY_METADATA, request, &m, &l->arena))
        return unhealthy(l, "broker %d is down", id);
    for (int32_t i = 0; i < m.topics_n && !rc; i++)
        rc = check_replicas(l, &m.topics[i]);
    for (int32_t i = 0; i < m.topics_n && !rc && l->wait->preferred; i++)
        rc = check_leaders(l, &m.topics[i]);
    return rc;
}

static int check_cluster(struct look *l)
{
    const struct plan *plan = l->wait->plan;
    struct kp_metadata_request request = {.topics_n = (int32_t)plan->topics};
    struct kp_metadata_response m;
    request.topics = must_array(&l->arena, (size_t)plan->topics, sizeof(*request.topics));
    for (uint32_t i = 0; i < plan->topics; i++) {
        char *name = must_array(&l->arena, TOPIC_NAME_MAX, 1);
        plan_topic_name(plan, i, name, TOPIC_NAME_MAX);
        request.topics[i] = (struct kp_metadata_request_metadata_request_topic){.name = kp_str_of(name)};
    }
    if (client_ask(l->client, ANY, KEY_METADATA, &request, &m, &l->arena))
        return unhealthy(l, "%s", client_error(l->client));
    client_nodes_take(l->client, &m);
    int rc = check_fenced(l);
    for (int32_t i = 0; i < m.brokers_n && !rc; i++)
        rc = check_broker(l, m.brokers[i].node_id, &request);
    return rc;
}

static int await(void *arg)
{
    struct health_wait *w = arg;
    struct reactor *r = reactor_current();
    const struct client_config config = {.brokers = w->plan->brokers,
                                         .id = LOAD_CLIENT_ID,
                                         .timeout_ms = REQUEST_MS,
                                         .security = w->security,
                                         .resolve = client_resolve};
    struct look l = {.wait = w, .client = client_create(r, &config, w->problem, HEALTH_PROBLEM_MAX)};
    uint64_t limit = reactor_now(r) + (uint64_t)(w->seconds * 1e9);
    if (!l.client)
        return 1;
    arena_init(&l.arena, 0);
    for (bool first = true; check_cluster(&l); first = false) {
        if (reactor_now(r) >= limit || load_interrupted() || (first && strcmp(l.problem, w->problem) == 0))
            break;
        if (first && w->label)
            load_say("%s: %s: waiting up to %g s (--settle)", w->label, l.problem, w->seconds);
        fiber_sleep(RETRY_NS);
        arena_reset(&l.arena);
        l.problem[0] = 0;
    }
    memcpy(w->problem, l.problem, sizeof(l.problem));
    client_destroy(l.client);
    arena_free(&l.arena);
    return l.problem[0] != 0;
}

bool health_await(struct health_wait *w)
{
    return client_program(await, w, w->problem, HEALTH_PROBLEM_MAX) == 0;
}
