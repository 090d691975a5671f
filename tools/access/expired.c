// This file counts the records that a shorter retention expires. See retention_private.h.
#include "tools/access/retention_private.h"

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/client/parts.h"

enum bound { END, BEGIN, FIRST_KEPT, FIRST_LOCAL, BOUNDS };
enum { EARLIEST_LOCAL = -4 }; // a time of ListOffsets (KIP-405)

struct part {
    struct shortened *of;
    const char *topic;
    int32_t index, leader;
    int64_t offsets[BOUNDS]; // FIRST_KEPT is by time; -1: none is
    int64_t bytes;           // -1: not known
    bool failed;
};

struct count {
    struct client *client;
    struct arena *arena;
    struct part *parts; // by topic and index
    uint32_t n;
};

static void list_parts(struct count *k, struct shortened *topics, uint32_t n, int32_t broker)
{
    size_t most = 0;
    for (uint32_t t = 0; t < n; t++)
        most += (size_t)SL_MAX(topics[t].topic->partitions_n, 0);
    k->parts = must_array(k->arena, most, sizeof(*k->parts));
    for (struct shortened *t = topics; t < topics + n; t++) {
        const char *name =
            must_have(arena_strndup(k->arena, t->topic->name.p, (size_t)SL_MAX(t->topic->name.n, 0)));
        t->uncounted = t->topic->partitions_n <= 0;
        for (int32_t i = 0; i < t->topic->partitions_n; i++) {
            const struct kp_metadata_response_metadata_response_partition *p = &t->topic->partitions[i];
            if (broker < 0 || id_list_has((struct id_list){p->replica_nodes, p->replica_nodes_n}, broker))
                k->parts[k->n++] = (struct part){.of = t,
                                                 .topic = name,
                                                 .index = p->partition_index,
                                                 .leader = p->leader_id,
                                                 .bytes = -1,
                                                 .failed = p->leader_id < 0};
        }
    }
}

static bool needs(const struct part *p, enum bound bound)
{
    if (p->failed || bound == END || bound == BEGIN)
        return !p->failed;
    return p->offsets[END] > p->offsets[BEGIN] &&
           (bound == FIRST_KEPT ? p->of->lower.ms >= 0 : p->of->drops_remote);
}

static void read_offsets(struct count *k, enum bound bound)
{
    struct client_part *asked = must_array(k->arena, k->n, sizeof(*asked));
    int64_t now = reactor_wall_ms(reactor_current());
    uint32_t n = 0;
    for (const struct part *p = k->parts; p < k->parts + k->n; p++) {
        int64_t time = bound == END           ? CLIENT_LATEST
                       : bound == BEGIN       ? CLIENT_EARLIEST
                       : bound == FIRST_LOCAL ? EARLIEST_LOCAL
                                              : SL_MAX(now - SL_MAX(p->of->lower.ms, INT64_C(0)), INT64_C(0));
        if (needs(p, bound))
            asked[n++] = (struct client_part){.topic = p->topic, .partition = p->index, .time = time};
    }
    int rc = n ? client_list_offsets(k->client, asked, n, false) : 0;
    for (struct part *p = k->parts; p < k->parts + k->n; p++) {
        if (!needs(p, bound))
            continue;
        p->failed = rc || asked->error;
        p->offsets[bound] = asked++->offset;
    }
}

static int compare_part(const struct part *p, struct kp_str topic, int32_t index)
{
    int order = kp_str_cmp(p->of->topic->name, topic);
    return order ? order : sl_compare_i32(&p->index, &index);
}

static void take_sizes(struct count *k, int32_t leader, const log_dir_topic *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        int32_t index = t->partitions[i].partition_index;
        uint32_t at = SL_LOWER_BOUND(uint32_t, j, k->n, compare_part(&k->parts[j], t->name, index) < 0);
        if (at < k->n && !compare_part(&k->parts[at], t->name, index) && k->parts[at].leader == leader)
            k->parts[at].bytes = SL_MAX(k->parts[at].bytes, t->partitions[i].partition_size);
    }
}

static bool needs_size(const struct part *p)
{
    return !p->failed && p->of->lower.bytes >= 0 && p->offsets[END] > p->offsets[BEGIN];
}

static void read_sizes(struct count *k)
{
    struct id_list asked = {must_array(k->arena, k->n, sizeof(int32_t)), 0};
    for (const struct part *p = k->parts; p < k->parts + k->n; p++) {
        const struct client_to to = {.route = CLIENT_NODE, .node = p->leader, .no_retry = true};
        log_dirs resp;
        if (!needs_size(p) || id_list_has(asked, p->leader))
            continue;
        asked.v[asked.n++] = p->leader;
        if (client_describe_log_dirs(k->client, to, true, &resp, k->arena))
            continue;
        for (int32_t d = 0; d < resp.results_n; d++)
            for (int32_t t = 0; t < resp.results[d].topics_n; t++)
                take_sizes(k, p->leader, &resp.results[d].topics[t]);
    }
}

// By size, all records are taken to be equally large.
static void add_part(const struct part *p)
{
    struct shortened *t = p->of;
    int64_t records = p->offsets[END] - p->offsets[BEGIN], by_time = 0, by_size = 0;
    // The local size of a tiered partition is only a part of what retention.bytes counts.
    t->uncounted |= p->failed || (needs_size(p) && (p->bytes < 0 || t->tiered));
    if (p->failed || records <= 0)
        return;
    if (t->lower.ms >= 0)
        by_time = p->offsets[FIRST_KEPT] < 0 ? records : p->offsets[FIRST_KEPT] - p->offsets[BEGIN];
    if (t->lower.bytes >= 0 && p->bytes > t->lower.bytes && !t->tiered)
        by_size = (int64_t)((double)records * (double)(p->bytes - t->lower.bytes) / (double)p->bytes);
    if (t->drops_remote)
        t->remote += SL_MAX(p->offsets[FIRST_LOCAL] - p->offsets[BEGIN], INT64_C(0));
    t->records += records;
    t->expired += SL_MIN(SL_MAX(by_time, by_size), records);
}

void retention_count_expired(struct client *c, struct shortened *topics, uint32_t n, int32_t broker,
                             struct arena *a)
{
    struct count k = {.client = c, .arena = a};
    list_parts(&k, topics, n, broker);
    for (enum bound bound = 0; bound < BOUNDS; bound++)
        read_offsets(&k, bound);
    read_sizes(&k);
    for (uint32_t i = 0; i < k.n; i++)
        add_part(&k.parts[i]);
}
