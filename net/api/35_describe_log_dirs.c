// DescribeLogDirs (key 35), versions 0-5: the log directories, their space, and the sizes of the partitions in them. Sizes
// come from the shards.
//
// Deviations from upstream 4.3: on request the remote store is one more directory (proto/remote_dir.h).
// The OffsetLag of a future replica is an estimate: its copy is counted in bytes.
// A cordon is shown below metadata.version 4.3-IV0 too: the broker obeys it, and so do `sluice drain` and `sluice spread`.
#include "net/api/common.h"

#include "engine/io/space.h"
#include "proto/gen/describe_log_dirs_request.h"
#include "proto/gen/describe_log_dirs_response.h"
#include "proto/remote_dir.h"

typedef struct kp_describe_log_dirs_response_describe_log_dirs_topic out_topic;
typedef struct kp_describe_log_dirs_response_describe_log_dirs_result out_dir;

struct ask {
    struct shard_describe q;
    uint32_t *at; // of each of its parts: which of all
    struct call call;
};
struct state {
    struct kp_describe_log_dirs_request m;
    struct shard_describe_part *parts; // of all shards, in order of topics
    struct kp_str *names;              // of each part
    uint32_t n;
    uint32_t pending;
};

static void add_part(struct state *st, const struct meta_topic *t, struct kp_str name, int32_t p)
{
    if (p < 0 || (uint32_t)p >= t->partitions_n)
        return;
    st->names[st->n] = name;
    st->parts[st->n++] = (struct shard_describe_part){.topic_id = t->id, .partition = p};
}

static bool is_here(const struct meta_image *img, const struct meta_partition *p)
{
    return meta_role_of(p, img->node_id) != META_ABSENT;
}

static void plan_all(struct req *r, struct state *st, const struct meta_image *img)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t p = 0; p < img->topics[i]->partitions_n; p++)
            n += is_here(img, &img->topics[i]->partitions[p]);
    st->parts = req_alloc_array(r, n, sizeof(*st->parts));
    st->names = req_alloc_array(r, n, sizeof(*st->names));
    for (uint32_t i = 0; i < img->topics_n; i++) {
        struct kp_str name = api_copy(r, img->topics[i]->name);
        for (uint32_t p = 0; p < img->topics[i]->partitions_n; p++)
            if (is_here(img, &img->topics[i]->partitions[p]))
                add_part(st, img->topics[i], name, (int32_t)p);
    }
}

static void plan_named(struct req *r, struct state *st)
{
    uint32_t n = 0;
    struct api_set seen;
    for (int32_t i = 0; i < st->m.topics_n; i++)
        n += (uint32_t)SL_MAX(st->m.topics[i].partitions_n, 0);
    st->parts = req_alloc_array(r, n, sizeof(*st->parts));
    st->names = req_alloc_array(r, n, sizeof(*st->names));
    struct api_part_key *keys = req_alloc_array(r, n, sizeof(*keys));
    api_set_init(r, &seen, n);
    uint32_t k = 0;
    for (int32_t i = 0; i < st->m.topics_n; i++) {
        const struct meta_topic *t = api_topic(r, st->m.topics[i].topic);
        for (int32_t p = 0; t && p < st->m.topics[i].partitions_n; p++, k++) {
            keys[k] = (struct api_part_key){t->id, st->m.topics[i].partitions[p]};
            if (api_set_put(&seen, &keys[k], sizeof(keys[k]), k) == k)
                add_part(st, t, api_copy(r, t->name), keys[k].partition);
        }
    }
}

static bool is_future_in(const struct shard_describe_part *p, uint32_t dir)
{
    return p->future.exists && p->future.dir == dir;
}

static bool is_in(const struct shard_describe_part *p, uint32_t dir)
{
    return !p->error && (p->dir == dir || is_future_in(p, dir));
}

static void topics_fill(struct req *r, struct state *st, uint32_t dir, out_dir *d)
{
    uint32_t here = 0;
    for (uint32_t i = 0; i < st->n; i++)
        here += is_in(&st->parts[i], dir);
    struct kp_describe_log_dirs_response_describe_log_dirs_partition *next =
        req_alloc_array(r, here, sizeof(*next));
    d->topics = req_alloc_array(r, here, sizeof(*d->topics));
    for (uint32_t i = 0; i < st->n; i++) {
        const struct shard_describe_part *p = &st->parts[i];
        if (!is_in(p, dir))
            continue;
        bool future = is_future_in(p, dir);
        out_topic *t = d->topics_n ? &d->topics[d->topics_n - 1] : NULL;
        if (!t || !kp_str_eq(t->name, st->names[i])) {
            t = &d->topics[d->topics_n++];
            *t = (out_topic){.name = st->names[i], .partitions = next};
        }
        t->partitions_n++;
        *next++ = (struct kp_describe_log_dirs_response_describe_log_dirs_partition){
            .partition_index = p->partition,
            .partition_size = (int64_t)(future ? p->future.size : p->size),
            .offset_lag = future ? p->future.lag : 0,
            .is_future_key = future};
    }
}

static bool wants_remote(const struct state *st)
{
    for (int32_t i = 0; i < st->m.topics_n; i++)
        if (kp_str_eq(st->m.topics[i].topic, KP_STR_LIT(KP_REMOTE_DIR)))
            return true;
    return false;
}

// False: no partition is tiered.
static bool remote_fill(struct req *r, const struct state *st, out_dir *d)
{
    struct state remote = {
        .parts = req_alloc_array(r, st->n, sizeof(*st->parts)), .names = st->names, .n = st->n};
    for (uint32_t i = 0; i < st->n; i++) {
        const struct meta_topic *t = meta_find_topic_id(net_image(r->net), &st->parts[i].topic_id);
        remote.parts[i] = st->parts[i];
        remote.parts[i].size = st->parts[i].remote_size;
        remote.parts[i].dir = !t || !t->config->remote_storage_enable;
    }
    kp_describe_log_dirs_response_describe_log_dirs_result_init(d);
    d->log_dir = KP_STR_LIT(KP_REMOTE_DIR);
    topics_fill(r, &remote, 0, d);
    return d->topics_n > 0;
}

static void respond(struct req *r)
{
    struct state *st = r->state;
    struct kp_describe_log_dirs_response out;
    const struct meta_image *img = net_image(r->net);
    kp_describe_log_dirs_response_init(&out);
    out.results = req_alloc_array(r, img->dirs_n + 1, sizeof(*out.results));
    for (uint32_t i = 0; i < img->dirs_n; i++) {
        const struct meta_dir *md = &img->dirs[i];
        uint64_t total, usable;
        if (!md->data)
            continue;
        out_dir *d = &out.results[out.results_n++];
        kp_describe_log_dirs_response_describe_log_dirs_result_init(d);
        d->log_dir = api_path(r, md->path);
        if (!md->online) {
            d->error_code = KERR_KAFKA_STORAGE_ERROR;
            continue;
        }
        if (r->version >= 4 && !io_space(md->path, &total, &usable)) {
            d->total_bytes = (int64_t)total;
            d->usable_bytes = (int64_t)usable;
        }
        d->is_cordoned = r->version >= 5 && cfg_dir_cordoned(net_config(r->net), md->path);
        topics_fill(r, st, i, d);
    }
    if (wants_remote(st) && remote_fill(r, st, &out.results[out.results_n]))
        out.results_n++;
    REQ_RESPOND(r, &out, describe_log_dirs_response);
}

static void described(struct call *c)
{
    struct state *st = c->req->state;
    const struct ask *a = SL_CONTAINER_OF(c, struct ask, call);
    for (uint32_t i = 0; i < a->q.n; i++)
        st->parts[a->at[i]] = a->q.parts[i];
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
        asks[s].at = req_alloc_array(r, counts[s], sizeof(*asks[s].at));
    }
    for (uint32_t i = 0; i < st->n; i++) {
        struct ask *a = &asks[net_shard_of(r->net, &st->parts[i].topic_id, st->parts[i].partition)];
        a->at[a->q.n] = i;
        a->q.parts[a->q.n++] = st->parts[i];
    }
    st->pending = 1;
    for (uint32_t s = 0; s < shards; s++) {
        if (!asks[s].q.n)
            continue;
        st->pending++;
        call_send(&asks[s].call, r, net_shard_reactor(r->net, s), SHARD_DESCRIBE, &asks[s].q, described);
    }
    if (--st->pending == 0)
        respond(r);
}

static void start(struct req *r)
{
    struct state *st = req_alloc(r, sizeof(*st));
    r->state = st;
    if (!REQ_DECODE(r, &st->m, describe_log_dirs_request))
        return;
    const struct meta_image *img = api_require_image(r);
    if (!img)
        return;
    if (st->m.topics_n < 0)
        plan_all(r, st, img);
    else
        plan_named(r, st);
    if (st->n)
        ask_shards(r, st);
    else
        respond(r);
}

const struct api_handler api_describe_log_dirs = {.key = 35, .min = 0, .max = 5, .start = start};
