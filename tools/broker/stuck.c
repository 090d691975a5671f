// Each reactor samples its bounded resources once a second (engine/shard/health/resources.h), exports them as metrics, and reports those
// for which requests wait without progress. It samples its CPU time too, and one of them the limits (limit_watch.h).
#include "tools/broker/broker_private.h"

#include "engine/base/time_units.h"

#define SAMPLE_NS (1000 * MS)
enum { SHUTDOWN_SAMPLES = 5 }; // closing the connections may free what is stuck

SL_STATIC_ASSERT(METRIC_RESOURCE_USED_INTERNAL_REQUESTS - METRIC_RESOURCE_USED_REQUEST_MEMORY ==
                         BOUNDED_COUNT - 1 &&
                     METRIC_RESOURCE_WAIT_INTERNAL_REQUESTS - METRIC_RESOURCE_WAIT_REQUEST_MEMORY ==
                         BOUNDED_COUNT - 1,
                 "each resource has its metrics");

static bool report(struct stuck_monitor *m, enum bounded_resource which, const struct resource_sample *s)
{
    struct metrics *metrics = reactor_metrics(m->r);
    uint32_t id = reactor_id(m->r);
    unsigned long long wait_ms = s->waiting_since ? (reactor_now(m->r) - s->waiting_since) / MS : 0;
    bool was = m->b->health.stuck[id] >> which & 1, is = resource_is_stuck(&m->history[which], s);
    if (metrics) {
        metric_set(metrics, METRIC_RESOURCE_USED_REQUEST_MEMORY + which, s->used);
        metric_set(metrics, METRIC_RESOURCE_WAIT_REQUEST_MEMORY + which, wait_ms);
    }
    if (is && !was)
        sl_log(SL_ERROR, "broker",
               "requests are stuck, no progress for %d s resource=%s reactor=%u used=%llu wait_ms=%llu",
               RESOURCE_STUCK_SAMPLES, resource_name(which), id, (unsigned long long)s->used, wait_ms);
    else if (was && !is)
        sl_log(SL_INFO, "broker", "requests are no longer stuck resource=%s reactor=%u", resource_name(which),
               id);
    return is;
}

static void sample(struct timer *t)
{
    struct stuck_monitor *m = SL_CONTAINER_OF(t, struct stuck_monitor, timer);
    struct resource_sample all[BOUNDED_COUNT] = {0};
    uint32_t stuck = 0;
    if (reactor_stops(m->r, SVC_SHARD)) // no request is left, and writing everything back may take long
        return;
    if (m->net)
        net_sample_resources(m->net, all);
    resources_sample_shards(m->r, all);
    m->disk_full = all[BOUNDED_JOURNAL].excused;
    // A coordinator waits for disk space as long as it takes.
    for (uint32_t i = 0; i < m->b->reactors && !reactor_group_stopping(m->b->group); i++)
        all[BOUNDED_INTERNAL_REQUESTS].excused |= m->b->monitors[i].disk_full;
    for (enum bounded_resource i = 0; i < BOUNDED_COUNT; i++)
        stuck |= (uint32_t)report(m, i, &all[i]) << i;
    m->b->health.stuck[reactor_id(m->r)] = stuck;
    if (reactor_metrics(m->r)) {
        metric_set(reactor_metrics(m->r), METRIC_STUCK, stuck != 0);
        cpu_use_sample(&m->cpu, &m->b->placement, reactor_id(m->r), reactor_now(m->r),
                       io_cpu_ns(reactor_io(m->r)), reactor_metrics(m->r));
    }
    if (reactor_id(m->r) == m->b->placement.net_reactor[0]) {
        limit_watch_sample(m->b, m->r);
        caching_watch_sample(m->b, m->r);
        dirs_sample_disks(m->b, m->r);
    }
    if (stuck && reactor_group_stopping(m->b->group) && ++m->in_shutdown == SHUTDOWN_SAMPLES &&
        m->b->on_stuck_shutdown)
        m->b->on_stuck_shutdown();
    timer_set(m->r, t, reactor_now(m->r) + SAMPLE_NS);
}

void stuck_monitors_start(struct broker *b)
{
    uint64_t first = reactor_now(reactor_current()) + SAMPLE_NS;
    for (uint32_t i = 0; i < b->reactors; i++) {
        struct stuck_monitor *m = &b->monitors[i];
        *m = (struct stuck_monitor){.b = b, .r = reactor_group_get(b->group, i)};
        timer_init(&m->timer, sample);
        timer_set(m->r, &m->timer, first);
    }
    for (uint32_t i = 0; i < b->placement.nets; i++)
        b->monitors[b->placement.net_reactor[i]].net = b->nets[i];
    limit_watch_sample(b, reactor_group_get(b->group, b->placement.net_reactor[0]));
}

void broker_on_stuck_shutdown(struct broker *b, void (*fn)(void))
{
    b->on_stuck_shutdown = fn;
}
