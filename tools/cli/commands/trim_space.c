// See trim_space.h. Version 0 of ListOffsets lists where a replica's segments begin. Kafka 4 no longer has it.
#include "tools/cli/commands/trim_space.h"

#include <inttypes.h>

#include "engine/base/must.h"
#include "engine/shard/space/disk_space.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"
#include "tools/access/lookup.h"

enum { PATIENCE_MS = 5000, DEBUGGING_REPLICA = -2, BOUNDS_MAX = 1024 };

typedef struct kp_list_offsets_request_list_offsets_partition bounds_query;
typedef struct kp_list_offsets_response_list_offsets_partition_response bounds_list;

struct trimmed_replica {
    int32_t broker, partition;
    int64_t goal;
    int64_t bytes;     // -1: not known
    bool low, full;    // its disk
    const int64_t *at; // its end, and then where its segments begin, downwards to its start; NULL: not known
    int32_t at_n;
};

struct trim_space {
    struct cli *c;
    struct kp_str topic;
    struct trimmed_replica *replicas; // by broker
    uint32_t n;
};

// ---- asking the brokers ---------------------------------------------------------------------------------------------------
static struct client_to to_broker(int32_t id, int16_t below)
{
    return (struct client_to){
        .route = CLIENT_NODE, .node = id, .below = below, .no_retry = true, .timeout_ms = PATIENCE_MS};
}

// `v` has the replicas of one broker.
static struct trimmed_replica *find_replica(struct trimmed_replica *v, uint32_t n, int32_t partition)
{
    for (uint32_t i = 0; i < n; i++)
        if (v[i].partition == partition)
            return &v[i];
    return NULL;
}

static void read_segments(struct trim_space *s, struct trimmed_replica *v, uint32_t n)
{
    bounds_query *asked = must_array(&s->c->arena, n, sizeof(*asked));
    struct kp_list_offsets_request_list_offsets_topic topic = {
        .name = s->topic, .partitions = asked, .partitions_n = (int32_t)n};
    struct kp_list_offsets_request req = {.replica_id = DEBUGGING_REPLICA, .topics = &topic, .topics_n = 1};
    struct kp_list_offsets_response resp;
    for (uint32_t i = 0; i < n; i++)
        asked[i] = (bounds_query){.partition_index = v[i].partition,
                                  .current_leader_epoch = -1,
                                  .timestamp = CLIENT_LATEST,
                                  .max_num_offsets = BOUNDS_MAX};
    if (client_ask(s->c->client, to_broker(v->broker, 1), KEY_LIST_OFFSETS, &req, &resp, &s->c->arena) ||
        resp.topics_n != 1)
        return;
    for (int32_t i = 0; i < resp.topics->partitions_n; i++) {
        const bounds_list *b = &resp.topics->partitions[i];
        struct trimmed_replica *r = find_replica(v, n, b->partition_index);
        // A list of the largest length may lack the oldest segments.
        if (!r || b->error_code || b->old_style_offsets_n < 1 || b->old_style_offsets_n >= BOUNDS_MAX)
            continue;
        r->at = b->old_style_offsets;
        r->at_n = b->old_style_offsets_n;
    }
}

static void take_sizes(const log_dir *d, const log_dir_topic *t, struct trimmed_replica *v, uint32_t n)
{
    for (const log_dir_partition *p = t->partitions; p < t->partitions + t->partitions_n; p++) {
        struct trimmed_replica *r = find_replica(v, n, p->partition_index);
        if (!r || p->is_future_key)
            continue;
        r->bytes = p->partition_size;
        if (d->total_bytes <= 0 || d->usable_bytes < 0)
            continue;
        r->low = (uint64_t)d->usable_bytes < disk_watch_low_mark((uint64_t)d->total_bytes);
        r->full = (uint64_t)d->usable_bytes < disk_watch_full_mark((uint64_t)d->total_bytes);
    }
}

static void read_disks(struct trim_space *s, struct trimmed_replica *v, uint32_t n)
{
    log_dirs resp;
    if (client_describe_log_dirs(s->c->client, to_broker(v->broker, 0), true, &resp, &s->c->arena))
        return;
    for (const log_dir *d = resp.results; d < resp.results + resp.results_n; d++)
        for (int32_t t = 0; t < d->topics_n; t++)
            if (kp_str_eq(d->topics[t].name, s->topic))
                take_sizes(d, &d->topics[t], v, n);
}

static void read_broker(struct trim_space *s, int32_t broker,
                        const struct kp_metadata_response_metadata_response_topic *t, const int64_t *goals)
{
    struct trimmed_replica *v = s->replicas + s->n;
    uint32_t n = 0;
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct kp_metadata_response_metadata_response_partition *p = &t->partitions[i];
        if (goals[i] && id_list_has((struct id_list){p->replica_nodes, p->replica_nodes_n}, broker))
            v[n++] = (struct trimmed_replica){
                .broker = broker, .partition = p->partition_index, .goal = goals[i], .bytes = -1};
    }
    s->n += n;
    if (n)
        read_segments(s, v, n);
    if (n && v->at)
        read_disks(s, v, n);
}

// ---- the verdict ----------------------------------------------------------------------------------------------------------
// The index in `at` up to which the replica's files go; its last one if none does. The active segment goes only if space is short.
static int32_t freed_until(const struct trimmed_replica *r)
{
    int32_t i = r->low || r->at_n == 1 ? 0 : 1;
    while (i < r->at_n - 1 && r->at[i] > r->goal)
        i++;
    return i;
}

static int32_t freed_segments(const struct trimmed_replica *r)
{
    return r->at_n - 1 - freed_until(r);
}

// All records are taken to be equally large.
static int64_t freed_bytes(const struct trimmed_replica *r)
{
    double start = (double)r->at[r->at_n - 1], offsets = (double)r->at[0] - start;
    double share = offsets > 0 ? ((double)r->at[freed_until(r)] - start) / offsets : 0;
    return share > 0 && share < 1 ? (int64_t)((double)r->bytes * share) : share > 0 ? r->bytes : 0;
}

static int64_t first_segment_end(const struct trimmed_replica *r)
{
    return r->at[r->at_n - 2];
}

// If no full disk gains space, its replica that needs the fewest further records deleted. Otherwise NULL.
static const struct trimmed_replica *find_futile(const struct trim_space *s)
{
    const struct trimmed_replica *best = NULL;
    for (const struct trimmed_replica *r = s->replicas; r < s->replicas + s->n; r++) {
        if (!r->full)
            continue;
        if (!r->at || freed_segments(r))
            return NULL;
        if (r->at_n > 1 && (!best || first_segment_end(r) - r->goal < first_segment_end(best) - best->goal))
            best = r;
    }
    return best;
}

static void say_freed(const struct trim_space *s)
{
    char size[OUT_SIZE_MAX];
    int64_t segments = 0;
    double bytes = 0;
    bool sized = true;
    for (const struct trimmed_replica *r = s->replicas; r < s->replicas + s->n; r++) {
        if (!r->at)
            return;
        segments += freed_segments(r);
        bytes += (double)freed_bytes(r);
        sized &= r->bytes >= 0;
    }
    if (segments && sized)
        cli_note(s->c, "the trim frees about %s in %" PRId64 " segment%s, over all replicas",
                 out_size_text((int64_t)SL_MIN(bytes, 0x1p62), size), segments, segments == 1 ? "" : "s");
    else if (segments)
        cli_note(s->c, "the trim frees %" PRId64 " segment%s, over all replicas", segments,
                 segments == 1 ? "" : "s");
    else if (s->n && sized)
        cli_note(s->c, "the trim frees no disk space for now, because space returns by whole segments");
}

bool trim_space_check(struct cli *c, const struct kp_metadata_response *m, const struct client_part *goals,
                      uint32_t n)
{
    const struct kp_metadata_response_metadata_response_topic *t = m->topics;
    struct trim_space s = {.c = c, .topic = t->name};
    int64_t *by_place = must_array(&c->arena, (size_t)t->partitions_n, sizeof(*by_place));
    s.replicas = must_array(&c->arena, (size_t)t->partitions_n * (size_t)m->brokers_n, sizeof(*s.replicas));
    for (int32_t i = 0; i < t->partitions_n; i++)
        for (uint32_t k = 0; k < n; k++)
            if (goals[k].partition == t->partitions[i].partition_index)
                by_place[i] = goals[k].offset;
    for (int32_t i = 0; i < m->brokers_n; i++)
        read_broker(&s, m->brokers[i].node_id, t, by_place);
    const struct trimmed_replica *r = find_futile(&s);
    if (r)
        return !cli_error(
            c,
            "nothing was deleted: broker %d has a full disk, and this trim would free no space "
            "there, because space returns by whole segments. The first one of partition %d goes "
            "with `sluice topic trim %s --partition %d --before %" PRId64 "`; or free other space first",
            r->broker, r->partition, cli_text(c, s.topic), r->partition, first_segment_end(r));
    say_freed(&s);
    return true;
}
