// Initializes and reads the broker's shared health state (health.h), and notes when other brokers were last heard. The detectors are
// elsewhere: they write the state's atomic fields, so nothing here takes a lock.
//
// health_describe picks the worst problem. A stalled disk, a suspended broker (fenced or isolated without its metadata showing it) or
// stuck requests make the broker unready. A full disk, followers that cannot reach it, or a controller that is not a voter yet only
// degrade it.
#include "engine/shard/health/health.h"

#include "engine/shard/health/resources.h"

#include <stdio.h>

// Shorter session timeouts count as this, so that a stall lasts several ticks of disk_watch.c.
enum { SESSION_MIN_MS = 1500 };
// The time of a fetch is stored at most this often, because every reactor notes fetches and they share the cache line.
static const uint64_t FETCH_GRAIN_NS = 50ull * 1000 * 1000;

void health_init(struct health *h, struct reactor_group *g, int64_t session_ms)
{
    uint64_t ms = (uint64_t)SL_MIN(SL_MAX(session_ms, (int64_t)SESSION_MIN_MS), (int64_t)INT32_MAX);
    *h = (struct health){.group = g,
                         .stall_ns = ms * 2000000 / 3,
                         .slow_lock = PTHREAD_MUTEX_INITIALIZER,
                         .recent.lock = PTHREAD_MUTEX_INITIALIZER};
}

void health_changed(struct health *h)
{
    h->version++;
    for (uint32_t i = 0; i < reactor_group_size(h->group); i++)
        io_doorbell(NULL, reactor_io(reactor_group_get(h->group, i)));
}

void health_note_fetch(struct health *h, int32_t broker, int32_t max_wait_ms, uint64_t now)
{
    if (h && h->fetched_at[health_follower(broker)] + FETCH_GRAIN_NS < now)
        h->fetched_at[health_follower(broker)] = now;
    if (h && max_wait_ms > HEALTH_USUAL_WAIT_MS && !h->waits_long[health_follower(broker)])
        h->waits_long[health_follower(broker)] = true;
}

void health_note_response(struct health *h, int32_t broker, uint64_t now)
{
    if (h && h->responded_at[health_follower(broker)] + FETCH_GRAIN_NS < now)
        h->responded_at[health_follower(broker)] = now;
}

bool health_suspended(const struct health *h)
{
    return h && h->membership != MEMBERSHIP_BY_IMAGE;
}

static uint64_t age(uint64_t since, uint64_t now)
{
    return since && since < now ? now - since : 0;
}

uint64_t health_oldest_write(const struct health *h, uint64_t now)
{
    uint64_t oldest = age(h->metadata_waiting_since, now);
    for (uint32_t i = 0; i < SHARD_DIRS_MAX; i++)
        for (uint32_t k = 0; h->dirs[i].path && k < REACTOR_MAX; k++)
            oldest = SL_MAX(oldest, age(h->dirs[i].waiting_since[k], now));
    return oldest;
}

uint32_t health_count_dirs(const struct health *h, enum dir_state state)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < SHARD_DIRS_MAX; i++)
        n += h->dirs[i].path && h->dirs[i].state == state;
    return n;
}

static bool describe_dir(const struct health *h, enum dir_state state, bool paths, char *text)
{
    for (const struct dir_health *d = h->dirs; d < h->dirs + SHARD_DIRS_MAX; d++)
        if (d->state == state) {
            snprintf(text, HEALTH_TEXT_MAX, "log directory %s%sis %s", paths ? d->path : "", paths ? " " : "",
                     state == DIR_FULL ? "full" : "stalled: writes do not complete");
            return true;
        }
    return false;
}

static bool describe_if(bool so, const char *what, char *text)
{
    if (so)
        snprintf(text, HEALTH_TEXT_MAX, "%s", what);
    return so;
}

static bool describe_stuck(const struct health *h, char *text)
{
    uint32_t stuck = 0;
    for (uint32_t i = 0; i < REACTOR_MAX; i++)
        stuck |= h->stuck[i];
    if (stuck)
        snprintf(text, HEALTH_TEXT_MAX, "requests are stuck, waiting without progress for the resource %s",
                 resource_name(__builtin_ctz(stuck)));
    return stuck;
}

enum health_verdict health_describe(const struct health *h, bool paths, char text[HEALTH_TEXT_MAX])
{
    text[0] = 0;
    if (!h)
        return HEALTH_GOOD;
    enum membership membership = h->membership;
    if (describe_dir(h, DIR_STALLED, paths, text) ||
        describe_if(h->metadata_stalled, "the metadata log is stalled: writes do not complete", text) ||
        describe_if(membership == MEMBERSHIP_FENCED, "the broker is fenced and its metadata is stale",
                    text) ||
        describe_if(membership == MEMBERSHIP_ISOLATED, "the broker reaches no controller and no other broker",
                    text) ||
        describe_stuck(h, text))
        return HEALTH_UNREADY;
    if (describe_dir(h, DIR_FULL, paths, text) ||
        describe_if(h->unreachable, "followers cannot reach this broker", text) ||
        describe_if(h->joining, HEALTH_JOINING, text))
        return HEALTH_DEGRADED;
    return HEALTH_GOOD;
}
