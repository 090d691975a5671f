// See limit_watch.h.
#include "tools/broker/broker_private.h"

#include "engine/base/arena.h"
#include "engine/config/memory_plan.h"
#include "engine/meta/capacity.h"

static const uint64_t QUIET_NS = UINT64_C(600) * 1000 * 1000 * 1000;

static void configure(struct log_limits *logs, const struct config *cfg)
{
    const struct memory_plan plan = memory_plan_of(cfg);
    int64_t segments = cfg_int(cfg, CFG_SLUICE_SEGMENTS_MAX);
    int64_t aborted = cfg_int(cfg, CFG_SLUICE_ABORTED_TRANSACTIONS_MAX);
    logs->segments.max = segments ? (uint64_t)segments : plan.segments_max;
    logs->aborted.max = aborted ? (uint64_t)aborted : plan.aborted_max;
}

static void count_metadata(struct limit_watch *w, const struct meta_image *img, struct metrics *m)
{
    struct arena a;
    if (!img || img->version == w->counted_version)
        return;
    w->counted_version = img->version;
    arena_init(&a, 0);
    metric_set(m, METRIC_USED_METADATA, capacity_find(capacity_count(img, &a), img->node_id)->used);
    arena_free(&a);
}

// A limit that stays near is logged once, and one that comes and goes every ten minutes at most.
static void warn(struct limit_warning *said, const struct limit_gauge *g, uint64_t now)
{
    char text[LIMIT_TEXT_MAX];
    if (g->level < said->level && now >= said->quiet_until)
        said->level = g->level;
    if (g->level <= said->level)
        return;
    *said = (struct limit_warning){.level = g->level, .quiet_until = now + QUIET_NS};
    limit_gauge_print(g, text);
    sl_log(SL_WARN, "broker", "a limit is %s: %s", g->level == LIMIT_NEAR ? "near" : "reached", text);
}

void limit_watch_sample(struct broker *b, struct reactor *r)
{
    struct limit_watch *w = &b->limit_watch;
    const struct meta_image *img = meta_image_get(r);
    const struct config *cfg = img ? img->config : b->cfg;
    struct metrics *m = reactor_metrics(r);
    struct limit_gauge gauges[LIMIT_GAUGES_MAX];
    configure(&w->logs, cfg);
    if (!m || !b->metrics)
        return;
    count_metadata(w, img, m);
    metric_set(m, METRIC_MAX_METADATA, capacity_own_max(cfg));
    metric_set(m, METRIC_USED_SEGMENTS, w->logs.segments.used);
    metric_set(m, METRIC_MAX_SEGMENTS, w->logs.segments.max);
    metric_set(m, METRIC_USED_ABORTED, w->logs.aborted.used);
    metric_set(m, METRIC_MAX_ABORTED, w->logs.aborted.max);
    for (uint32_t i = 0, n = limit_gauges_read(b->metrics, b->reactors, gauges); i < n; i++)
        warn(&w->warnings[i], &gauges[i], reactor_now(r));
}
