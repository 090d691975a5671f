// See scrub_metadata.h.
#include "tools/broker/scrub_metadata.h"

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/meta/scrub.h"
#include "tools/broker/broker_private.h"

enum {
    LOOK_MS = 5000, // at the setting
    PASS_GAP_MIN_MS = 500,
    READ_BYTES = 64 << 10,
    READS_PER_INTERVAL = 1 << 20, // so a pass can take 32 GiB
};

int64_t broker_scrub_interval_ms(void *broker, struct reactor *r)
{
    const struct broker *b = broker;
    const struct meta_image *img = meta_image_get(r);
    return cfg_int(img ? img->config : b->cfg, CFG_SLUICE_SCRUB_INTERVAL_MS);
}

static uint64_t interval_ns(const struct metadata_scrubber *x)
{
    return (uint64_t)broker_scrub_interval_ms(x->b, x->r) * MS;
}

// Fiber. False: the pass has to end.
static bool pause_for(struct metadata_scrubber *x, uint64_t ns)
{
    if (!x->stopping) {
        timer_set(x->r, &x->timer, reactor_now(x->r) + SL_MIN(ns, LOOK_MS * MS));
        while (x->timer.armed)
            fiber_park();
    }
    return !x->stopping && interval_ns(x);
}

static bool after_read(void *arg, size_t bytes)
{
    struct metadata_scrubber *x = arg;
    reactor_count(x->r, METRIC_DISK_BYTES_SCRUB, bytes);
    reactor_count(x->r, METRIC_DISK_REQUESTS_SCRUB, 1);
    return pause_for(x, interval_ns(x) / READS_PER_INTERVAL * SL_MAX(bytes / READ_BYTES, (size_t)1));
}

static void pass_fiber(void *arg)
{
    struct metadata_scrubber *x = arg;
    if (!x->stopping)
        meta_scrub(x->b->meta, &(struct raft_pace){after_read, x});
    x->fiber = NULL;
    if (x->stopping)
        reactor_service_stopped(x->r, &x->svc);
    else
        timer_set(x->r, &x->timer, reactor_now(x->r) + PASS_GAP_MIN_MS * MS);
}

static void on_timer(struct timer *t)
{
    struct metadata_scrubber *x = SL_CONTAINER_OF(t, struct metadata_scrubber, timer);
    meta_scrub_tick(x->b->meta);
    if (x->fiber) {
        fiber_wake(x->fiber);
        return;
    }
    uint64_t now = reactor_now(x->r), interval = interval_ns(x);
    uint64_t due = interval ? x->began_at + interval / 2 : UINT64_MAX;
    if (due > now) {
        timer_set(x->r, t, SL_MIN(due, now + LOOK_MS * MS));
        return;
    }
    x->began_at = now;
    x->fiber = must_have(fiber_spawn(x->r, pass_fiber, x, 0));
}

static void on_stop(struct service *svc)
{
    struct metadata_scrubber *x = SL_CONTAINER_OF(svc, struct metadata_scrubber, svc);
    x->stopping = true;
    timer_cancel(x->r, &x->timer);
    if (x->fiber)
        fiber_wake(x->fiber);
    else
        reactor_service_stopped(x->r, svc);
}

void metadata_scrubber_start(struct metadata_scrubber *x, struct broker *b, struct reactor *r)
{
    *x = (struct metadata_scrubber){.svc = {.kind = SVC_SYS, .name = "metadata scrubber", .on_stop = on_stop},
                                    .b = b,
                                    .r = r,
                                    .began_at = io_now_ns(reactor_io(r))};
    reactor_add_service(r, &x->svc);
    timer_init(&x->timer, on_timer);
    timer_set(r, &x->timer, x->began_at + PASS_GAP_MIN_MS * MS);
}
