#include "tools/broker/clock_watch.h"

#include "engine/base/file_names.h"
#include "engine/base/log.h"
#include "engine/io/expiry_clock.h"
#include "engine/io/fiber.h"
#include "engine/meta/meta.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { TICK_NS = 1000 * 1000 * 1000 };
enum { SAVE_SOON_MS = 30000 }; // after a failure, and so that short runs add up to the wait for a leap

// An older file only makes the next run more careful, so the directory needs no sync, and a failure stops nothing.
static void save(struct clock_watch *x, const struct steady_clock *c)
{
    uint8_t file[STEADY_FILE_BYTES];
    steady_encode(c, file);
    x->tried_ms = c->ticked_at + c->offset;
    int rc = fio_put_file(x->path, file, sizeof(file), true);
    if (rc && !x->failed)
        sl_log(SL_WARN, "clock", "the time could not be stored file=%s error=\"%s\"", x->path, strerror(-rc));
    x->failed = rc != 0;
}

void clock_watch_load(struct clock_watch *x, const struct config *cfg, const char *dir)
{
    struct reactor *r = reactor_current();
    struct steady_clock *c = expiry_clock_rules(r);
    uint8_t *file = NULL;
    size_t n = 0;
    (void)snprintf(x->path, sizeof(x->path), "%s/" CLOCK_FILE, dir);
    int rc = fio_read_file(x->path, STEADY_FILE_BYTES, &file, &n);
    steady_init(c, expiry_clock_read(r), cfg_int(cfg, CFG_SLUICE_CLOCK_TOLERANCE_MS),
                cfg_int(cfg, CFG_SLUICE_CLOCK_LEAP_MAX_WAIT_MS));
    if (!rc && !steady_resume(c, file, n))
        rc = -EBADMSG;
    free(file);
    if (!rc || rc == -ENOENT) {
        save(x, c);
        return;
    }
    sl_log(SL_WARN, "clock", "the last run's time cannot be read file=%s error=\"%s\"", x->path,
           strerror(-rc));
    steady_await_check(c);
}

static void save_fiber(void *arg)
{
    struct clock_watch *x = arg;
    save(x, expiry_clock_rules(x->r));
    x->saving = false;
    if (x->stopping)
        reactor_service_stopped(x->r, &x->svc);
}

static bool save_is_due(const struct clock_watch *x, const struct steady_clock *c)
{
    return !x->saving && !c->unchecked_until &&
           llabs(c->ticked_at + c->offset - x->tried_ms) >=
               (c->leap || x->failed ? SAVE_SOON_MS : STEADY_SAVE_MS);
}

static void apply_settings(struct reactor *r, const struct config *cfg)
{
    struct steady_clock *c = expiry_clock_rules(r);
    int64_t accepted = cfg_int(cfg, CFG_SLUICE_CLOCK_ACCEPTED_MS);
    c->tolerance = cfg_int(cfg, CFG_SLUICE_CLOCK_TOLERANCE_MS);
    c->max_wait = cfg_int(cfg, CFG_SLUICE_CLOCK_LEAP_MAX_WAIT_MS);
    if (accepted >= 0)
        steady_accept(c, expiry_clock_read(r), accepted);
}

static void tick(struct timer *t)
{
    struct clock_watch *x = SL_CONTAINER_OF(t, struct clock_watch, timer);
    const struct meta_image *img = meta_image_get(x->r);
    struct metrics *metrics = reactor_metrics(x->r);
    if (img)
        apply_settings(x->r, img->config);
    expiry_clock_publish(x->r);
    if (metrics) {
        struct clock_status s = expiry_clock_status(x->r);
        metric_set(metrics, METRIC_CLOCK_SUSPECT, s.suspect);
        metric_set(metrics, METRIC_CLOCK_DIFFERENCE, (uint64_t)llabs(s.difference_ms));
    }
    if (save_is_due(x, expiry_clock_rules(x->r)))
        x->saving = fiber_spawn(x->r, save_fiber, x, 0) != NULL;
    timer_set(x->r, t, reactor_now(x->r) + TICK_NS);
}

static void on_stop(struct service *svc)
{
    struct clock_watch *x = SL_CONTAINER_OF(svc, struct clock_watch, svc);
    x->stopping = true;
    timer_cancel(x->r, &x->timer);
    if (!x->saving)
        reactor_service_stopped(x->r, svc);
}

void clock_watch_start(struct clock_watch *x, struct reactor *r)
{
    x->svc = (struct service){.kind = SVC_CLOCK, .name = "clock", .on_stop = on_stop};
    x->r = r;
    expiry_clock_publish(reactor_current());
    reactor_add_service(r, &x->svc);
    timer_init(&x->timer, tick);
    timer_set(r, &x->timer, io_now_ns(reactor_io(r)));
}
