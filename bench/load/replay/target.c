#include "bench/load/replay/target.h"

#include <errno.h>
#include <math.h>

#include "bench/load/load.h"
#include "bench/load/recording/recording.h"
#include "bench/load/run.h"
#include "engine/base/must.h"
#include "engine/base/kerr.h"
#include "engine/client/admin.h"
#include "engine/client/client.h"
#include "engine/client/program.h"
#include "proto/gen/delete_groups_request.h"
#include "proto/gen/delete_groups_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"
#include "proto/gen/metadata_response.h"

struct errand {
    const struct plan *plan;
    struct link_security *security;
    int (*work)(struct errand *e); // 0, or -errno with client_error
    struct target *target;
    uint32_t groups;
    target_group_name *name;
    struct client *client;
    struct arena arena;
    char err[1024];
};

static int errand_fiber(void *arg)
{
    struct errand *e = arg;
    struct client_config config = {.brokers = e->plan->brokers,
                                   .id = LOAD_CLIENT_ID,
                                   .timeout_ms = (uint32_t)e->plan->timeout_ms,
                                   .security = e->security,
                                   .resolve = client_resolve};
    e->client = client_create(reactor_current(), &config, e->err, sizeof(e->err));
    if (!e->client)
        return -EINVAL;
    arena_init(&e->arena, 0);
    int rc = e->work(e);
    if (rc)
        sl_fail(e->err, sizeof(e->err), rc, "%s", client_error(e->client));
    client_destroy(e->client);
    arena_free(&e->arena);
    return rc;
}

static double least_known(double a, double b)
{
    return a < 0 || b < 0 ? fmax(a, b) : fmin(a, b);
}

static bool look_the_same(const log_dir *a, const log_dir *b, double tolerance)
{
    return a->total_bytes == b->total_bytes &&
           fabs((double)a->usable_bytes - (double)b->usable_bytes) <= tolerance * (double)a->total_bytes;
}

// Directories on one file system each report all of it. Two disks that look the same count once too, which errs on the safe side.
static void take_free_bytes(struct target *t, const log_dirs *response)
{
    double sum = -1;
    for (int32_t i = 0; i < response->results_n && !response->error_code; i++) {
        const log_dir *dir = &response->results[i];
        bool counts = !dir->error_code && dir->usable_bytes >= 0;
        for (int32_t k = 0; k < i; k++)
            counts &= !look_the_same(dir, &response->results[k], 0.001);
        if (!counts)
            continue;
        sum = fmax(sum, 0) + (double)dir->usable_bytes;
        t->dir_free_bytes = least_known(t->dir_free_bytes, (double)dir->usable_bytes);
    }
    t->free_bytes = least_known(t->free_bytes, sum);
}

// Brokers are asked one after the other, so their figures for one file system differ more than those in one response.
static bool share_a_disk(const log_dirs *a, const log_dirs *b)
{
    for (int32_t i = 0; i < a->results_n; i++)
        for (int32_t k = 0; k < b->results_n; k++)
            if (a->results[i].usable_bytes >= 0 && look_the_same(&a->results[i], &b->results[k], 0.05))
                return true;
    return false;
}

static uint32_t most_neighbours(const log_dirs *responses, uint32_t n)
{
    uint32_t most = 0;
    for (uint32_t i = 0; i < n; i++) {
        uint32_t others = 0;
        for (uint32_t k = 0; k < n; k++)
            others += k != i && share_a_disk(&responses[i], &responses[k]);
        most = SL_MAX(most, others);
    }
    return most;
}

static int inspect(struct errand *e)
{
    struct kp_metadata_request_metadata_request_topic no_topic = {0};
    struct kp_metadata_response cluster;
    int rc = client_ask(e->client, (struct client_to){.route = CLIENT_ANY}, KEY_METADATA,
                        &(struct kp_metadata_request){.topics = &no_topic}, &cluster, &e->arena);
    if (rc)
        return rc;
    client_nodes_take(e->client, &cluster);
    *e->target = (struct target){
        .cluster = recording_cluster_hash(cluster.cluster_id.p, (size_t)SL_MAX(cluster.cluster_id.n, 0)),
        .brokers = (uint32_t)SL_MAX(cluster.brokers_n, 1),
        .free_bytes = -1,
        .dir_free_bytes = -1};
    log_dirs *dirs = must_array(&e->arena, e->target->brokers, sizeof(*dirs));
    uint32_t n = 0;
    for (int32_t i = 0; i < cluster.brokers_n; i++) {
        struct client_to broker = {.route = CLIENT_NODE, .node = cluster.brokers[i].node_id};
        if (!client_describe_log_dirs(e->client, broker, false, &dirs[n], &e->arena))
            take_free_bytes(e->target, &dirs[n++]);
    }
    e->target->neighbours = most_neighbours(dirs, n);
    return 0;
}

int target_inspect(const struct plan *plan, struct link_security *security, struct target *out, char *err,
                   size_t cap)
{
    struct errand e = {.plan = plan, .security = security, .work = inspect, .target = out};
    int rc = client_program(errand_fiber, &e, e.err, sizeof(e.err));
    return rc ? sl_fail(err, cap, rc, "%s", e.err) : 0;
}

double target_broker_bytes(const struct target *t, double bytes, double partition_bytes)
{
    return (bytes - partition_bytes) / t->brokers + partition_bytes;
}

bool target_has_room(const struct target *t, double bytes, double partition_bytes)
{
    return t->free_bytes < 0 || (target_broker_bytes(t, bytes, partition_bytes) <= 0.9 * t->free_bytes &&
                                 partition_bytes <= 0.9 * t->dir_free_bytes);
}

static int delete_groups(struct errand *e)
{
    for (uint32_t i = 0; i < e->groups; i++) {
        char name[256];
        e->name(e->plan, i, name, sizeof(name));
        struct kp_str id = kp_str_of(name);
        struct kp_delete_groups_response response;
        arena_reset(&e->arena);
        int rc =
            client_ask(e->client, (struct client_to){.route = CLIENT_GROUP, .key = name}, KEY_DELETE_GROUPS,
                       &(struct kp_delete_groups_request){&id, 1}, &response, &e->arena);
        if (rc)
            return rc;
        int16_t error = response.results_n == 1 ? response.results[0].error_code : KERR_UNKNOWN_SERVER_ERROR;
        if (error && error != KERR_GROUP_ID_NOT_FOUND)
            return client_fail(e->client, -EPROTO, "%s", kerr_name(error));
    }
    return 0;
}

bool target_delete_groups(const struct plan *plan, struct link_security *security, uint32_t groups,
                          target_group_name *name)
{
    struct errand e = {
        .plan = plan, .security = security, .work = delete_groups, .groups = groups, .name = name};
    char first[256];
    if (!groups || !client_program(errand_fiber, &e, e.err, sizeof(e.err)))
        return true;
    name(plan, 0, first, sizeof(first));
    load_say("groups such as %s are left on %s (%s): they expire when their topics are gone", first,
             plan->brokers, e.err);
    return false;
}
