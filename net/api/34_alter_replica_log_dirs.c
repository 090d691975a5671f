// AlterReplicaLogDirs (key 34), versions 0-2: starts moves of partitions between log directories, which the shards carry out. Asking
// for the directory where a partition is cancels its move. A replica that this broker does not have yet gets an error, and is later
// created in that directory (engine/meta/future_dirs.h).
//
// Deviations from Kafka 4.3: a target with too little space is refused at once. A move can be cancelled in a cordoned directory.
// Topics with the longest names can be moved too.
#include "net/api/common.h"

#include "engine/meta/future_dirs.h"
#include "engine/shard/background/move.h"
#include "proto/gen/alter_replica_log_dirs_request.h"
#include "proto/gen/alter_replica_log_dirs_response.h"

typedef struct kp_alter_replica_log_dirs_request_alter_replica_log_dir in_dir;
typedef struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic in_topic;
typedef struct kp_alter_replica_log_dirs_response_alter_replica_log_dir_topic_result out_topic;

static const struct meta_dir *find_dir(struct req *r, struct kp_str path)
{
    const struct meta_image *img = net_image(r->net);
    for (uint32_t i = 0; i < img->dirs_n && path.n > 0 && path.p[0] == '/'; i++)
        if (img->dirs[i].data && (kp_str_eq(path, kp_str_of(img->dirs[i].path)) ||
                                  kp_str_eq(path, api_path(r, img->dirs[i].path))))
            return &img->dirs[i];
    return NULL;
}

struct ask {
    struct shard_move q;
    int16_t **errors; // of each of its parts, in the response
    struct call call;
};
struct state {
    struct kp_alter_replica_log_dirs_request m;
    uint32_t topics_n, parts_n; // of the request
    struct meta_future_dirs future;
    struct call call;
    struct kp_alter_replica_log_dirs_response out;
    struct shard_move_part *parts; // those that are for the shards to decide
    int16_t **errors;
    uint32_t n, pending;
};

static bool has_several(const struct meta_image *img)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < img->dirs_n; i++)
        n += img->dirs[i].data;
    return n > 1;
}

static int16_t check(struct req *r, const struct meta_dir *d, const struct meta_topic *t, int32_t partition)
{
    const struct meta_image *img = net_image(r->net);
    if (!auth_may(r, ACL_ALTER, AUTH_CLUSTER))
        return KERR_CLUSTER_AUTHORIZATION_FAILED;
    if (!d)
        return KERR_LOG_DIR_NOT_FOUND;
    if (!d->online)
        return KERR_KAFKA_STORAGE_ERROR;
    if (!t || partition < 0 || (uint32_t)partition >= t->partitions_n)
        return KERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (meta_role_of(&t->partitions[partition], img->node_id) == META_ABSENT)
        return KERR_REPLICA_NOT_AVAILABLE;
    return meta_offline_here(img, &t->partitions[partition]) ? KERR_KAFKA_STORAGE_ERROR : KERR_NONE;
}

static void plan(struct req *r, const in_dir *in, const in_topic *topic, int32_t partition, int16_t *error)
{
    struct state *st = r->state;
    const struct meta_image *img = net_image(r->net);
    const struct meta_topic *t = api_topic(r, topic->name);
    const struct meta_dir *d = find_dir(r, in->path);
    *error = check(r, d, t, partition);
    if (*error || !has_several(img))
        return;
    st->errors[st->n] = error;
    st->parts[st->n++] = (struct shard_move_part){.topic_id = t->id,
                                                  .partition = partition,
                                                  .dir = (uint32_t)(d - img->dirs),
                                                  .cordoned = cfg_dir_cordoned(net_config(r->net), d->path)};
}

static void respond(struct req *r)
{
    struct state *st = r->state;
    REQ_RESPOND(r, &st->out, alter_replica_log_dirs_response);
}

static void moved(struct call *c)
{
    struct state *st = c->req->state;
    const struct ask *a = SL_CONTAINER_OF(c, struct ask, call);
    for (uint32_t i = 0; i < a->q.n; i++)
        *a->errors[i] = a->q.parts[i].error;
    if (--st->pending == 0)
        req_attempt(c->req, respond, true);
}

static void ask_shards(struct req *r, struct state *st)
{
    uint32_t shards = net_shards(r->net);
    uint32_t *counts = req_alloc_array(r, shards, sizeof(*counts));
    struct ask *asks = req_alloc_array(r, shards, sizeof(*asks));
    for (uint32_t i = 0; i < st->n; i++)
        counts[net_shard_of(r->net, &st->parts[i].topic_id, st->parts[i].partition)]++;
    for (uint32_t s = 0; s < shards; s++) {
        asks[s].q.parts = req_alloc_array(r, counts[s], sizeof(*asks[s].q.parts));
        asks[s].errors = req_alloc_array(r, counts[s], sizeof(*asks[s].errors));
        st->pending += counts[s] > 0;
    }
    for (uint32_t i = 0; i < st->n; i++) {
        struct ask *a = &asks[net_shard_of(r->net, &st->parts[i].topic_id, st->parts[i].partition)];
        a->errors[a->q.n] = st->errors[i];
        a->q.parts[a->q.n++] = st->parts[i];
    }
    for (uint32_t s = 0; s < shards; s++)
        if (asks[s].q.n)
            call_send(&asks[s].call, r, net_shard_reactor(r->net, s), SHARD_MOVE, &asks[s].q, moved);
}

// Topics of several directories are answered once each.
static out_topic *topic_of(struct req *r, struct api_set *seen,
                           struct kp_alter_replica_log_dirs_response *out, struct kp_str name, uint32_t most)
{
    uint32_t at = api_set_put(seen, name.p, (size_t)SL_MAX(name.n, 0), (uint32_t)out->results_n);
    out_topic *o = &out->results[at];
    if (at == (uint32_t)out->results_n) {
        out->results_n++;
        *o = (out_topic){.topic_name = name};
        o->partitions = req_alloc_array(r, most, sizeof(*o->partitions));
    }
    return o;
}

static void move_all(struct req *r)
{
    struct state *st = r->state;
    struct api_set seen;
    kp_alter_replica_log_dirs_response_init(&st->out);
    api_set_init(r, &seen, st->topics_n);
    st->out.results = req_alloc_array(r, st->topics_n, sizeof(*st->out.results));
    st->parts = req_alloc_array(r, st->parts_n, sizeof(*st->parts));
    st->errors = req_alloc_array(r, st->parts_n, sizeof(*st->errors));
    for (int32_t d = 0; d < st->m.dirs_n; d++)
        for (int32_t t = 0; t < st->m.dirs[d].topics_n; t++) {
            const in_topic *in = &st->m.dirs[d].topics[t];
            out_topic *o = topic_of(r, &seen, &st->out, in->name, st->parts_n);
            for (int32_t p = 0; p < in->partitions_n; p++) {
                o->partitions[o->partitions_n].partition_index = in->partitions[p];
                plan(r, &st->m.dirs[d], in, in->partitions[p], &o->partitions[o->partitions_n++].error_code);
            }
        }
    if (st->n)
        ask_shards(r, st);
    else
        respond(r);
}

// A replica that has been created meanwhile is moved like any other.
static void remembered(struct call *c)
{
    req_attempt(c->req, move_all, true);
}

static void find_future(struct req *r, struct state *st, const in_dir *in)
{
    const struct meta_image *img = net_image(r->net);
    const struct meta_dir *d = find_dir(r, in->path);
    for (int32_t t = 0; d && d->online && t < in->topics_n; t++)
        for (int32_t p = 0; p < in->topics[t].partitions_n; p++) {
            struct meta_future_dir x = {in->topics[t].name, in->topics[t].partitions[p],
                                        (uint32_t)(d - img->dirs)};
            if (future_dirs_has_replica(img, x.topic, x.partition))
                continue;
            if (!st->future.v)
                st->future.v = req_alloc_array(r, st->parts_n, sizeof(*st->future.v));
            st->future.v[st->future.n++] = x;
        }
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, alter_replica_log_dirs_request))
        return;
    if (!api_require_image(r))
        return;
    for (int32_t d = 0; d < st->m.dirs_n; d++)
        for (int32_t t = 0; t < st->m.dirs[d].topics_n; t++, st->topics_n++)
            st->parts_n += (uint32_t)SL_MAX(st->m.dirs[d].topics[t].partitions_n, 0);
    if ((uint64_t)st->topics_n * st->parts_n > API_PAIRS_MAX) {
        req_close(r, "too many topics and partitions");
        return;
    }
    if (st->parts_n && has_several(net_image(r->net)) && auth_may(r, ACL_ALTER, AUTH_CLUSTER))
        for (int32_t d = 0; d < st->m.dirs_n; d++)
            find_future(r, st, &st->m.dirs[d]);
    if (st->future.n)
        call_send(&st->call, r, net_controller_reactor(r->net), META_FUTURE_DIRS, &st->future, remembered);
    else
        move_all(r);
}

const struct api_handler api_alter_replica_log_dirs = {.key = 34, .min = 0, .max = 2, .start = start};
