// See limit_watch.h.
#include "tools/broker/broker_private.h"

#include "engine/base/arena.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"
#include "engine/meta/capacity.h"

#include <string.h>

enum {
    ABORTED_PRICE = 2 * STATE_AT_COST, // a follower may have twice the limit
    LOADED_PRODUCER_BYTES = 232,       // an entry with its hash slots and one copy
};
// Entries by which the leaders of a cluster may together overshoot a small limit, before they see each other's.
static const uint64_t PRODUCERS_IN_FLIGHT = 4096;

// Only a coordinator has its state in memory, and this broker may come to lead every partition of which it has a replica.
// Returns the price of `kind`.
static uint32_t prepare_takeover(const struct meta_image *img, enum state_kind kind, const char *topic)
{
    const struct meta_topic *t = meta_find_topic(img, topic, strlen(topic));
    uint32_t held = 0, factor = 1;
    for (uint32_t i = 0; t && i < t->partitions_n; i++) {
        const struct meta_partition *p = &t->partitions[i];
        for (uint32_t k = 0; k < p->replicas_n; k++)
            held += p->replicas[k] == img->node_id;
        factor = SL_MAX(factor, (uint32_t)p->replicas_n);
    }
    state_budget_set_replicas(memory_plan_state(img->config), kind, held);
    return factor * STATE_AT_COST;
}

static void lend(const struct meta_image *img)
{
    const struct config *cfg = img->config;
    uint32_t groups_price = prepare_takeover(img, STATE_GROUPS, "__consumer_offsets");
    uint32_t ids_price = prepare_takeover(img, STATE_TRANSACTIONAL_IDS, "__transaction_state");
    const struct {
        enum state_kind kind;
        uint32_t price;
        int64_t key;
    } loans[] = {
        {STATE_PRODUCERS, STATE_AT_COST, cfg_int(cfg, CFG_SLUICE_PRODUCER_ENTRIES_MAX)},
        {STATE_ABORTED, ABORTED_PRICE, cfg_int(cfg, CFG_SLUICE_ABORTED_TRANSACTIONS_MAX)},
        {STATE_GROUPS, groups_price, cfg_int(cfg, CFG_SLUICE_GROUPS_MAX_BYTES)},
        {STATE_TRANSACTIONAL_IDS, ids_price, cfg_int(cfg, CFG_SLUICE_TRANSACTIONAL_IDS_MAX_BYTES)},
        {STATE_SHARE_PARTITIONS, STATE_AT_COST, 0},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(loans); i++)
        state_budget_lend(memory_plan_state(cfg), loans[i].kind, loans[i].key ? 0 : loans[i].price);
}

static uint64_t followed_for(uint64_t entries)
{
    return entries + SL_MAX(entries / 2, PRODUCERS_IN_FLIGHT);
}

// Followers and starts go by the most that a leader can admit, whatever else this broker holds. A start may also use the memory of recent
// records.
static struct producer_limits producer_limits_of(const struct config *cfg)
{
    const struct memory_plan plan = memory_plan_of(cfg);
    uint64_t key = (uint64_t)cfg_int(cfg, CFG_SLUICE_PRODUCER_ENTRIES_MAX),
             entries = key ? key : plan.producer_entries;
    uint64_t ceiling = state_budget_ceiling(memory_plan_state(cfg), STATE_PRODUCERS, entries,
                                            STATE_PRODUCER_BYTES, STATE_AT_COST);
    uint64_t loaded =
        SL_MAX(followed_for(ceiling), followed_for(entries) + plan.recent / LOADED_PRODUCER_BYTES);
    return (struct producer_limits){entries, followed_for(key ? key : ceiling), loaded + entries / 4};
}

static void configure_logs(struct log_limits *logs, const struct config *cfg)
{
    const struct memory_plan plan = memory_plan_of(cfg);
    struct state_budget *state = memory_plan_state(cfg);
    int64_t segments = cfg_int(cfg, CFG_SLUICE_SEGMENTS_MAX);
    int64_t aborted = cfg_int(cfg, CFG_SLUICE_ABORTED_TRANSACTIONS_MAX);
    state_budget_set(state, STATE_SEGMENTS, logs->segments.used * STATE_SEGMENT_BYTES);
    state_budget_set(state, STATE_ABORTED, logs->aborted.used * STATE_ABORTED_BYTES);
    logs->segments.max = segments ? (uint64_t)segments : plan.segments_max;
    logs->aborted.max = aborted ? (uint64_t)aborted
                                : state_budget_ceiling(state, STATE_ABORTED, plan.aborted_max,
                                                       STATE_ABORTED_BYTES, ABORTED_PRICE);
    logs->aborted_lowered =
        aborted ? (uint64_t)aborted
                : state_budget_limit(state, STATE_ABORTED, plan.aborted_max, STATE_ABORTED_BYTES);
}

void limit_watch_init(struct broker *b)
{
    producer_budget_init(&b->producers, producer_limits_of(b->cfg), reactor_wall_ms(reactor_current()));
    b->producers.state = memory_plan_state(b->cfg);
}

void limit_watch_configure(struct broker *b, const struct meta_image *img)
{
    lend(img);
    configure_logs(&b->limit_watch.logs, img->config);
    b->producers.is_default = !cfg_int(img->config, CFG_SLUICE_PRODUCER_ENTRIES_MAX);
    producer_budget_set_limits(&b->producers, producer_limits_of(img->config));
}

static void count_metadata(struct limit_watch *w, const struct meta_image *img)
{
    struct arena a;
    if (!img || img->version == w->counted_version)
        return;
    w->counted_version = img->version;
    arena_init(&a, 0);
    w->metadata = capacity_find(capacity_count(img, &a), img->node_id)->used;
    arena_free(&a);
}

void limit_watch_sample(struct broker *b, struct reactor *r)
{
    struct limit_watch *w = &b->limit_watch;
    const struct meta_image *img = meta_image_get(r);
    const struct config *cfg = img ? img->config : b->cfg;
    struct metrics *m = reactor_metrics(r);
    struct limit_gauge gauges[LIMIT_GAUGES_MAX];
    count_metadata(w, img);
    state_budget_set(memory_plan_state(cfg), STATE_METADATA, w->metadata);
    if (img)
        limit_watch_configure(b, img);
    for (uint32_t i = 0; i < b->dirs_n; i++)
        disk_set_budget(&b->dirs[i].disk, (uint64_t)cfg_int(cfg, CFG_SLUICE_DISK_LATENCY_BUDGET_US) * 1000);
    if (!m || !b->metrics)
        return;
    metric_set(m, METRIC_USED_METADATA, w->metadata);
    metric_set(m, METRIC_MAX_METADATA, capacity_own_max(cfg));
    metric_set(m, METRIC_USED_SEGMENTS, w->logs.segments.used);
    metric_set(m, METRIC_MAX_SEGMENTS, w->logs.segments.max);
    metric_set(m, METRIC_USED_ABORTED, w->logs.aborted.used);
    metric_set(m, METRIC_MAX_ABORTED, w->logs.aborted_lowered);
    for (uint32_t i = 0, n = limit_gauges_read(b->metrics, b->reactors, gauges); i < n; i++)
        limit_gauge_warn(&gauges[i], "broker", &w->warnings[i], reactor_now(r));
    const struct limit_gauge state = limit_gauge_of_state(memory_plan_state(cfg));
    limit_gauge_warn(&state, "broker", &w->state_warning, reactor_now(r));
}
