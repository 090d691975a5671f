// This file warns of partitions that refuse writes while they are reassigned.
//
// A partition needs min.insync.replicas replicas in sync, or all if it has fewer. Replicas that are being added count among all. So one
// that has fewer replicas than the setting refuses acks=all from the start of its move until enough of the copies have caught up.
// A cancellation takes the added replicas away, also those that have stood in for original ones.
#include "tools/access/lookup.h"
#include "tools/cli/commands/rebalance.h"

#include "engine/base/must.h"
#include "proto/checkup.h"
#include "tools/cli/commands/overrides.h"

enum { TOPICS_NAMED = 10, PARTITIONS_NAMED = 20 }; // those that get a line each

#define MIN_ISR "min.insync.replicas"

struct paused {
    struct layout *l;
    struct rebalance *plan; // NULL for a cancellation
    uint32_t topics, partitions;
    uint32_t unknown; // partitions at risk, whose setting could not be read
};

typedef bool at_risk_fn(const struct paused *all, const struct layout_part *p);
typedef void check_fn(const config_list *configs, struct paused *all);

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

static bool is_copied(const struct paused *all, const struct layout_part *p)
{
    return replicas_before_copy(all->plan, p) > 0;
}

static void check_topic(const config_list *configs, struct paused *all)
{
    struct layout *l = all->l;
    const struct layout_part *first = layout_part(l, configs->resource_name, 0);
    const char *text = lookup_value(configs, MIN_ISR, &l->c->arena);
    long min_isr = text ? strtol(text, NULL, 10) : 0;
    int32_t fewest = INT32_MAX;
    uint32_t n = 0;
    for (const struct layout_part *p = first; p && p < l->parts + l->parts_n && p->topic == first->topic;
         p++) {
        int32_t before = replicas_before_copy(all->plan, p);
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

// Checks each topic that has a partition at risk. False: reported.
static bool check_topics(at_risk_fn *at_risk, check_fn *check, struct paused *all)
{
    struct layout *l = all->l;
    const char *const *keys =
        CONFIG_KEYS(KP_HEALTH, MIN_ISR); // the first spares the permission DescribeConfigs
    config_list *topics = NULL;
    uint32_t n = 0, cap = 0;
    int rc;
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n; p++) {
        if ((n && topics[n - 1].resource_name.p == p->topic) || !at_risk(all, p))
            continue;
        MUST_ROOM(topics, n, cap);
        topics[n++].resource_name = kp_str_of(p->topic);
    }
    do
        rc = client_describe_topics(l->c->client, l->via, keys, topics, n, &l->arena);
    while (layout_ask_again(l, rc));
    for (uint32_t i = 0; !rc && i < n; i++)
        check(&topics[i], all);
    free(topics);
    return !rc;
}

bool rebalance_confirm_writes(struct rebalance *r)
{
    struct cli *c = r->layout.c;
    struct paused all = {.l = &r->layout, .plan = r};
    if (!check_topics(is_copied, check_topic, &all))
        return false;
    if (all.topics > TOPICS_NAMED)
        cli_warn("in all, %u partitions of %u topics refuse writes meanwhile", all.partitions, all.topics);
    if (all.unknown)
        cli_warn(
            "partitions with one replica that may refuse writes while they are copied, since their " MIN_ISR
            " could not be read: %u",
            all.unknown);
    return !all.partitions || cli_flag(c, "dry-run") ||
           cli_sure(c, "Their producers get NOT_ENOUGH_REPLICAS meanwhile.");
}

// ---- a cancellation ---------------------------------------------------------------------------------------------------------
static int32_t originals_in_sync(const struct layout_part *p)
{
    int32_t n = 0;
    for (int32_t i = 0; i < p->isr.n; i++)
        n += !id_list_has(p->adding, p->isr.v[i]);
    return n;
}

static bool relies_on_added(const struct paused *all, const struct layout_part *p)
{
    (void)all;
    // Without any, the controller refuses the cancellation.
    return p->chosen && originals_in_sync(p) &&
           originals_in_sync(p) < SL_MIN(p->isr.n, p->replicas.n - p->adding.n);
}

static void check_cancelled_topic(const config_list *configs, struct paused *all)
{
    struct layout *l = all->l;
    const struct layout_part *first = layout_part(l, configs->resource_name, 0);
    const char *text = lookup_value(configs, MIN_ISR, &l->c->arena);
    long min_isr = text ? strtol(text, NULL, 10) : 0;
    for (const struct layout_part *p = first; p && p < l->parts + l->parts_n && p->topic == first->topic;
         p++) {
        if (!relies_on_added(all, p))
            continue;
        all->unknown += !text;
        if (originals_in_sync(p) < min_isr && ++all->partitions <= PARTITIONS_NAMED)
            cli_warn("%s-%d will refuse writes with acks=all: a cancellation leaves %d of its replicas in "
                     "sync, and it has " MIN_ISR
                     "=%ld. Start its original replicas first, or move it to brokers that run",
                     p->topic, p->index, originals_in_sync(p), min_isr);
    }
}

bool rebalance_confirm_cancel(struct layout *l)
{
    struct cli *c = l->c;
    struct paused all = {.l = l};
    if (!check_topics(relies_on_added, check_cancelled_topic, &all))
        return false;
    if (all.partitions > PARTITIONS_NAMED)
        cli_warn("in all, %u partitions will refuse writes", all.partitions);
    if (all.unknown)
        cli_warn("partitions that lose in-sync replicas and may refuse writes, since their " MIN_ISR
                 " could not be read: %u",
                 all.unknown);
    return !all.partitions || cli_flag(c, "dry-run") ||
           cli_sure(c, "Their producers get NOT_ENOUGH_REPLICAS until an original replica is back in sync.");
}
