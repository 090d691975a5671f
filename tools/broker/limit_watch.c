// See limit_watch.h.
#include "tools/broker/broker_private.h"

#include "engine/base/arena.h"
#include "engine/base/state_budget.h"
#include "engine/config/memory_plan.h"
#include "engine/meta/capacity.h"

static void configure(struct log_limits *logs, const struct config *cfg)
{
    const struct memory_plan plan = memory_plan_of(cfg);
    struct state_budget *state = memory_plan_state(cfg);
    int64_t segments = cfg_int(cfg, CFG_SLUICE_SEGMENTS_MAX);
    int64_t aborted = cfg_int(cfg, CFG_SLUICE_ABORTED_TRANSACTIONS_MAX);
    state_budget_set(state, STATE_SEGMENTS, logs->segments.used * STATE_SEGMENT_BYTES);
    state_budget_set(state, STATE_ABORTED, logs->aborted.used * STATE_ABORTED_BYTES);
    logs->segments.max = segments ? (uint64_t)segments : plan.segments_max;
    logs->aborted.max = aborted ? (uint64_t)aborted : plan.aborted_max;
    logs->aborted_lowered =
        state_budget_limit(aborted ? NULL : state, STATE_ABORTED, logs->aborted.max, STATE_ABORTED_BYTES);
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
    configure(&w->logs, cfg);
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
