// This file warns of partitions that refuse writes while they are reassigned.
//
// A partition needs min.insync.replicas replicas in sync, or all if it has fewer. Replicas that are being added count among all. So one
// that has fewer replicas than the setting refuses acks=all from the start of its move until enough of the copies have caught up.
#include "tools/cli/commands/rebalance.h"

#include "engine/base/must.h"
#include "proto/checkup.h"
#include "tools/cli/commands/preview.h"

enum { TOPICS_NAMED = 10 }; // those that get a line each

#define MIN_ISR "min.insync.replicas"

struct paused {
    uint32_t topics, partitions;
    uint32_t unknown; // partitions with one replica, whose setting could not be read
};

// Returns how many replicas it has before the planned move; 0: that move adds none.
static int32_t replicas_before_copy(struct rebalance *r, const struct layout_part *p)
{
    if (!p->chosen)
        return 0;
    struct id_list before = rebalance_settled(r, p);
    for (int32_t i = 0; i < p->target.n; i++)
        if (!id_list_has(before, p->target.v[i]))
            return before.n;
    return 0;
}

static void check_topic(struct rebalance *r, const config_list *configs, struct paused *all)
{
    struct layout *l = &r->layout;
    const struct layout_part *first = layout_part(l, configs->resource_name, 0);
    const char *text = preview_value(l->c, configs, MIN_ISR);
    long min_isr = text ? strtol(text, NULL, 10) : 0;
    int32_t fewest = INT32_MAX;
    uint32_t n = 0;
    for (const struct layout_part *p = first; p && p < l->parts + l->parts_n && p->topic == first->topic;
         p++) {
        int32_t before = replicas_before_copy(r, p);
        all->unknown += before == 1 && !text;
        if (!before || before >= min_isr)
            continue;
        fewest = SL_MIN(fewest, before);
        n++;
    }
    all->partitions += n;
    if (n && ++all->topics <= TOPICS_NAMED)
        cli_warn("partitions of %s that refuse writes with acks=all until their new replicas are in sync: "
                 "%u. They have fewer replicas "
                 "than " MIN_ISR "=%ld; to keep them writable, run `sluice topic alter %s " MIN_ISR
                 "=%d` first, and undo that afterwards",
                 first->topic, n, min_isr, first->topic, fewest);
}

// False: reported.
static bool check_topics(struct rebalance *r, struct paused *all)
{
    struct layout *l = &r->layout;
    const char *const *keys =
        CONFIG_KEYS(KP_HEALTH, MIN_ISR); // the first spares the permission DescribeConfigs
    config_list *topics = NULL;
    uint32_t n = 0, cap = 0;
    int rc;
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        if ((n && topics[n - 1].resource_name.p == p->topic) || !replicas_before_copy(r, p))
            continue;
        MUST_ROOM(topics, n, cap);
        topics[n++].resource_name = kp_str_of(p->topic);
    }
    do
        rc = client_describe_topics(l->c->client, l->via, keys, topics, n, &l->arena);
    while (layout_ask_again(l, rc));
    for (uint32_t i = 0; !rc && i < n; i++)
        check_topic(r, &topics[i], all);
    free(topics);
    return !rc;
}

bool rebalance_confirm_writes(struct rebalance *r)
{
    struct cli *c = r->layout.c;
    struct paused all = {0};
    if (!check_topics(r, &all))
        return false;
    if (all.topics > TOPICS_NAMED)
        cli_warn("in all, %u partitions of %u topics refuse writes meanwhile", all.partitions, all.topics);
    if (all.unknown)
        cli_warn(
            "partitions with one replica that may refuse writes while they are copied, since their " MIN_ISR
            " could not be read: %u",
            all.unknown);
    return !all.partitions || cli_flag(c, "dry-run") ||
           cli_sure_on_terminal(c, "Their producers get NOT_ENOUGH_REPLICAS meanwhile.");
}
