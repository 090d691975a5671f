// This file waits for descriptors, memory and threads; see shortage.h.
#include "engine/io/shortage.h"

#include "engine/base/backoff.h"
#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/time_units.h"
#include "engine/io/fiber_watch.h"
#include "engine/io/reactor_private.h"

#include <string.h>

static const uint64_t PAUSE_NS = 10 * MS, PAUSE_MAX_NS = 160 * MS;
static const uint64_t PROGRAM_NS = 2500 * MS, BROKER_NS = 10000 * MS;
enum { QUIET_TRIES = 3 };

void shortage_set_starting(struct reactor *r)
{
    r->shortage.phase = SHORTAGE_STARTING;
}

void shortage_set_serving(struct reactor *r)
{
    r->shortage.phase = SHORTAGE_SERVING;
}

void shortage_set_relief(struct reactor *r, void (*relieve)(struct reactor *r))
{
    r->shortage.relieve = relieve;
}

int shortage_given_up(const struct reactor *r)
{
    return r->shortage.given_up;
}

int shortage_now(struct reactor *r)
{
    return reactor_now(r) - r->shortage.last_at <= 2 * PAUSE_MAX_NS ? r->shortage.last : 0;
}

const char *shortage_hint(int err)
{
    switch (-err) {
    case EDQUOT:
        return " (the quota of the user whom the broker runs as)";
    case EFBIG:
        return " (the limit on the size of files, ulimit -f)";
    case EMFILE:
        return " (the limit on open files, ulimit -n)";
    case ENFILE:
        return " (the limit on open files of all programs, sysctl fs.file-max)";
    case ENOMEM:
        return " (the limit on memory, or on threads: ulimit -u, pids.max)";
    default:
        return "";
    }
}

static bool gives_up(struct reactor *r, const struct shortage_wait *w, int err)
{
    uint64_t waited = reactor_now(r) - w->since;
    if (r->shortage.phase == SHORTAGE_PROGRAM || SL_CANARY(SHORTAGE_NOT_AWAITED))
        return waited >= PROGRAM_NS;
    bool serves = r->shortage.phase == SHORTAGE_SERVING && !reactor_group_stopping(r->group);
    if (!serves && waited >= BROKER_NS && !r->shortage.given_up) {
        r->shortage.given_up = err;
        sl_log(SL_ERROR, "io", "the %s gives up after %llu s: %s%s",
               r->shortage.phase == SHORTAGE_STARTING ? "start" : "clean stop",
               (unsigned long long)(waited / (1000 * MS)), strerror(-err), shortage_hint(err));
    }
    return r->shortage.given_up != 0;
}

bool shortage_wait(struct shortage_wait *w, int err)
{
    if (!shortage_is_awaited(err))
        return false;
    struct reactor *r = fiber_reactor(fiber_current());
    if (!w->tries)
        w->since = reactor_now(r);
    r->shortage.last = err;
    r->shortage.last_at = reactor_now(r);
    if (gives_up(r, w, err))
        return false;
    reactor_count(r, METRIC_SHORTAGES, 1);
    if (w->tries >= QUIET_TRIES)
        SL_LOG_EVERY(10000, SL_ERROR, "io", "file operations wait: %s%s", strerror(-err), shortage_hint(err));
    if (err != -ENOMEM && r->shortage.relieve)
        r->shortage.relieve(r);
    fiber_sleep_for_io(backoff_nth(w->tries, PAUSE_NS, PAUSE_MAX_NS), w->since);
    w->tries++;
    return true;
}
