// This file warns of partitions that refuse writes while they are reassigned.
//
// A partition needs min.insync.replicas replicas in sync, or all if it has fewer. Replicas that are being added count among all. So one
// that has fewer replicas than the setting refuses acks=all from the start of its move until enough of the copies have caught up.
#include "tools/cli/commands/rebalance.h"

#include "engine/base/must.h"
#include "proto/checkup.h"
#include "proto/gen/describe_configs_request.h"
#include "tools/cli/commands/preview.h"

enum { SLICE = 500, TOPICS_NAMED = 10 }; // topics of one DescribeConfigs, and those that get a line each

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
    struct kp_str keys[] = {KP_STR_LIT(KP_HEALTH),
                            KP_STR_LIT(MIN_ISR)}; // the first spares the permission DescribeConfigs
    struct kp_describe_configs_request req = {.resources =
                                                  must_array(&l->arena, SLICE, sizeof(*req.resources))};
    const char *last = NULL;
    for (const struct layout_part *p = l->parts; p < l->parts + l->parts_n;) {
        struct kp_describe_configs_response resp;
        for (req.resources_n = 0; p < l->parts + l->parts_n && req.resources_n < SLICE; p++) {
            if (p->topic == last || !replicas_before_copy(r, p))
                continue;
            last = p->topic;
            req.resources[req.resources_n++] = (struct kp_describe_configs_request_describe_configs_resource){
                RESOURCE_TOPIC, kp_str_of(last), keys, SL_ARRAY_LEN(keys)};
        }
        if (!req.resources_n)
            break;
        if (!layout_ask(l, KEY_DESCRIBE_CONFIGS, &req, &resp))
            return false;
        for (int32_t i = 0; i < resp.results_n; i++)
            check_topic(r, &resp.results[i], all);
    }
    return true;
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
