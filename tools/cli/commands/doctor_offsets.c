// `sluice doctor` looks for committed offsets beyond a partition's end, which a loss of records leaves. It
// sees the groups and topics that the user may describe, on the brokers that are up.
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"
#include "tools/cli/commands/group.h"
#include "tools/cli/commands/health.h"

#include <string.h>

enum { GROUPS_PER_REQUEST = 100 };

struct commit {
    const char *group;
    struct client_part part;
};

struct commits {
    struct cli *c;
    const struct checkup *k;
    struct commit *v; // those of one group and topic are adjacent, and share their names
    uint32_t n, cap;
};

static bool is_up(const struct checkup_node *n)
{
    return n && n->broker && !n->fenced && !n->no_response;
}

// A request for any other partition would wait for its leader.
static bool is_led(const struct checkup *k, struct kp_str topic, int32_t partition)
{
    const struct kp_metadata_response *m = &k->metadata;
    int32_t t = SL_LOWER_BOUND(int32_t, i, m->topics_n, kp_str_cmp(m->topics[i].name, topic) < 0);
    if (t == m->topics_n || !kp_str_eq(m->topics[t].name, topic))
        return false;
    for (int32_t i = 0; i < m->topics[t].partitions_n; i++)
        if (m->topics[t].partitions[i].partition_index == partition)
            return is_up(checkup_node(k, m->topics[t].partitions[i].leader_id));
    return false;
}

static void take_group(struct commits *all, const fetched_group *g)
{
    struct commit x = {.group = cli_text(all->c, g->group_id)};
    for (int32_t t = 0; t < g->topics_n; t++) {
        x.part.topic = cli_text(all->c, g->topics[t].name);
        for (int32_t i = 0; i < g->topics[t].partitions_n; i++) {
            x.part.partition = g->topics[t].partitions[i].partition_index;
            x.part.offset = g->topics[t].partitions[i].committed_offset;
            if (x.part.offset <= 0 || !is_led(all->k, g->topics[t].name, x.part.partition))
                continue;
            MUST_ROOM(all->v, all->n, all->cap);
            all->v[all->n++] = x;
        }
    }
}

static int ask_node(struct commits *all, int32_t node)
{
    struct cli *c = all->c;
    struct client_to to = {.route = CLIENT_NODE, .node = node, .no_retry = true};
    struct kp_str groups[GROUPS_PER_REQUEST];
    struct kp_list_groups_request list;
    struct kp_list_groups_response listed;
    kp_list_groups_request_init(&list);
    int rc = client_ask(c->client, to, KEY_LIST_GROUPS, &list, &listed, &c->arena);
    for (int32_t at = 0; !rc && at < listed.groups_n;) {
        struct kp_offset_fetch_response r;
        uint32_t n = 0;
        while (at < listed.groups_n && n < GROUPS_PER_REQUEST)
            groups[n++] = listed.groups[at++].group_id;
        rc = client_fetch_groups(c->client, to, groups, n, &r, &c->arena);
        if (rc == -EPROTONOSUPPORT)
            return 0;
        for (int32_t i = 0; i < r.groups_n; i++)
            take_group(all, &r.groups[i]);
    }
    return rc;
}

static int by_partition(const void *x, const void *y)
{
    const struct client_part *a = x, *b = y;
    int order = strcmp(a->topic, b->topic);
    return order ? order : (a->partition > b->partition) - (a->partition < b->partition);
}

// The ends are asked for after the offsets, so a consumer that keeps up is never ahead of them.
static int compare_with_ends(const struct commits *all)
{
    struct cli *c = all->c;
    struct client_part *ends = must_array(&c->arena, all->n, sizeof(*ends));
    struct group_part *parts = must_array(&c->arena, all->n, sizeof(*parts));
    uint32_t n = 0;
    for (uint32_t i = 0; i < all->n; i++) {
        ends[i] = all->v[i].part;
        ends[i].time = CLIENT_LATEST;
    }
    sl_sort(ends, all->n, sizeof(*ends), by_partition);
    for (uint32_t i = 0; i < all->n; i++)
        if (!n || by_partition(&ends[n - 1], &ends[i]))
            ends[n++] = ends[i];
    int rc = client_peek_offsets(c->client, ends, n);
    for (uint32_t i = 0, first = 0; i < all->n && !rc; i++) {
        const struct client_part *p = &all->v[i].part,
                                 *end = bsearch(p, ends, n, sizeof(*ends), by_partition);
        parts[i] = (struct group_part){.topic = p->topic,
                                       .partition = p->partition,
                                       .committed = p->offset,
                                       .end = end->error ? -1 : end->offset};
        if (i + 1 < all->n && all->v[i + 1].part.topic == p->topic)
            continue;
        const char *text = group_beyond_end(c, all->v[i].group, parts + first, i + 1 - first);
        if (text)
            doctor_row(c, "group offsets", "cluster", CHECKUP_DEGRADED, text);
        first = i + 1;
    }
    return rc;
}

void doctor_offsets(struct cli *c, const struct checkup *k)
{
    struct commits all = {.c = c, .k = k};
    int rc = 0;
    for (uint32_t i = 0; i < k->nodes_n && !rc; i++)
        rc = is_up(&k->nodes[i]) ? ask_node(&all, k->nodes[i].id) : 0;
    if (rc || (all.n && compare_with_ends(&all)))
        doctor_row(c, "group offsets", "cluster", CHECKUP_UNKNOWN,
                   checkup_text(k, "%s", client_error(c->client)));
    free(all.v);
}
