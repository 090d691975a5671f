#include "engine/base/steady_clock.h"

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/sort.h"

#include <stdlib.h>

enum { FORMAT = 1, AT_FORMAT = 4, AT_TIME = 8, AT_LEAP = 16, AT_WAITED = 24 };
enum { TICK_MAX_MS = 10000 }; // a process that was paused has not watched the clock meanwhile

static int64_t offset_of(struct clock_reading now)
{
    return now.wall - now.monotonic;
}

static bool agree(const struct steady_clock *c, int64_t a, int64_t b)
{
    return llabs(a - b) <= c->tolerance;
}

static void move_to(struct steady_clock *c, int64_t offset)
{
    c->offset = offset;
    c->leap = c->waited = 0;
}

// ---- the start --------------------------------------------------------------------------------------------------------------
void steady_init(struct steady_clock *c, struct clock_reading now, int64_t tolerance, int64_t max_wait)
{
    *c = (struct steady_clock){
        .tolerance = tolerance, .max_wait = max_wait, .offset = offset_of(now), .ticked_at = now.monotonic};
}

static bool load_time(const uint8_t *p, int64_t *out)
{
    *out = (int64_t)be64_load(p);
    return *out >= -STEADY_TIME_MAX && *out <= STEADY_TIME_MAX;
}

// Downtime looks like a leap, so it is treated as one.
bool steady_resume(struct steady_clock *c, const uint8_t *file, size_t n)
{
    int64_t time = 0, leap = 0, waited = 0;
    if (n != STEADY_FILE_BYTES || be32_load(file) != crc32c(0, file + AT_FORMAT, n - AT_FORMAT) ||
        be32_load(file + AT_FORMAT) != FORMAT || !load_time(file + AT_TIME, &time) ||
        !load_time(file + AT_LEAP, &leap) || !load_time(file + AT_WAITED, &waited) || waited < 0)
        return false;
    int64_t gap = c->ticked_at + c->offset - time;
    if ((gap >= -c->tolerance && gap <= c->tolerance + STEADY_SAVE_MS) || SL_CANARY(CLOCK_TRUSTED_AT_START))
        return true;
    c->offset -= gap;
    c->downtime = SL_MAX(gap, INT64_C(0));
    c->leap = leap;
    c->waited = waited;
    return true;
}

void steady_encode(const struct steady_clock *c, uint8_t file[STEADY_FILE_BYTES])
{
    be32_store(file + AT_FORMAT, FORMAT);
    be64_store(file + AT_TIME, (uint64_t)(c->ticked_at + c->offset));
    be64_store(file + AT_LEAP, (uint64_t)c->leap);
    be64_store(file + AT_WAITED, (uint64_t)c->waited);
    be32_store(file, crc32c(0, file + AT_FORMAT, STEADY_FILE_BYTES - AT_FORMAT));
}

void steady_await_check(struct steady_clock *c)
{
    if (!SL_CANARY(CLOCK_UNCHECKED_EXPIRES))
        c->unchecked_until = c->ticked_at + SL_MIN(c->max_wait, (int64_t)STEADY_UNCHECKED_MS);
}

// ---- other nodes ------------------------------------------------------------------------------------------------------------
void steady_compare(struct steady_clock *c, const struct clock_peer *peers, uint32_t n, uint32_t asked)
{
    SL_ASSERT(n <= asked && asked <= STEADY_PEERS_MAX);
    c->unchecked_until = 0;
    c->peers_outdated = asked && !n; // as when it becomes the active controller among Kafka's nodes
    if (c->peers_outdated)
        return;
    for (uint32_t i = 0; i < n; i++)
        c->peers[i] = peers[i];
    c->peers_n = SL_CANARY(CLOCK_IGNORES_PEERS) ? 0 : n;
    c->asked = asked;
}

// By their steady clocks: one bad time server makes all wall clocks leap together.
static bool is_confirmed(const struct steady_clock *c, int64_t wall)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->peers_n; i++)
        n += agree(c, c->peers[i].steady, wall);
    return 2 * n > c->asked;
}

static bool is_outvoted(const struct steady_clock *c, int64_t wall)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < c->peers_n; i++)
        n += !agree(c, c->peers[i].wall, wall);
    return 2 * n > c->peers_n;
}

// It spans this node's steady clock and the median of all. Of an even number either middle one may be right.
struct clock_range steady_range(const struct steady_clock *c)
{
    int64_t all[STEADY_PEERS_MAX + 1] = {c->offset};
    uint32_t n = 1;
    for (uint32_t i = 0; i < c->peers_n; i++)
        all[n++] = c->peers[i].steady;
    sl_sort(all, n, sizeof(*all), sl_compare_i64);
    return (struct clock_range){.earliest = SL_MIN(c->offset, all[(n - 1) / 2]),
                                .latest = SL_MAX(c->offset, all[n / 2]),
                                .tolerance = c->tolerance,
                                .unchecked = c->unchecked_until != 0};
}

// ---- leaps ------------------------------------------------------------------------------------------------------------------
int64_t steady_wait_left(const struct steady_clock *c)
{
    int64_t wait = SL_MIN((int64_t)llabs(c->leap) / STEADY_WAIT_DIVISOR, c->max_wait);
    return SL_MAX(wait - c->waited, INT64_C(0));
}

// Only the part that has lasted all the time takes effect, so a second leap gains nothing from the wait for the first.
static void await_leap(struct steady_clock *c, int64_t leap, int64_t passed)
{
    bool lasts = c->leap && (c->leap > 0) == (leap > 0);
    c->waited = lasts ? c->waited + passed : 0;
    if (!lasts || llabs(leap) < llabs(c->leap))
        c->leap = leap;
    if (!steady_wait_left(c) && !SL_CANARY(CLOCK_LEAP_NEVER_ENDS))
        move_to(c, c->offset + c->leap);
}

void steady_tick(struct steady_clock *c, struct clock_reading now)
{
    int64_t passed = SL_MIN(now.monotonic - c->ticked_at, (int64_t)TICK_MAX_MS), wall = offset_of(now);
    int64_t leap = wall - c->offset, step = SL_MIN((int64_t)llabs(leap), passed / STEADY_WAIT_DIVISOR);
    c->ticked_at = now.monotonic;
    if (now.monotonic >= c->unchecked_until)
        c->unchecked_until = 0;
    if (agree(c, wall, c->offset)) // gradually, so that many small steps add up to a leap
        move_to(c, c->offset + (leap < 0 ? -step : step));
    else if (is_confirmed(c, wall) || SL_CANARY(CLOCK_FOLLOWS_LEAP))
        move_to(c, wall);
    else
        await_leap(c, leap, passed);
    if (steady_state(c, now) == CLOCK_TRUSTED)
        c->downtime = 0;
}

void steady_accept(struct steady_clock *c, struct clock_reading now, int64_t time)
{
    if (!agree(c, now.wall, time))
        return;
    move_to(c, offset_of(now));
    if (c->peers_outdated)
        c->peers_n = 0;
    c->unchecked_until = 0;
}

enum clock_state steady_state(const struct steady_clock *c, struct clock_reading now)
{
    int64_t difference = clock_range_difference(steady_range(c), now);
    if (c->unchecked_until)
        return CLOCK_UNCHECKED;
    if (!difference)
        return CLOCK_TRUSTED;
    if (is_outvoted(c, offset_of(now)))
        return CLOCK_DISAGREES;
    // The other nodes of a cluster have stopped and started at somewhat different times.
    return difference > 0 && difference <= 2 * c->downtime ? CLOCK_RESUMED : CLOCK_LEAPED;
}

// ---- times ------------------------------------------------------------------------------------------------------------------
int64_t clock_range_expiry(struct clock_range r, struct clock_reading now)
{
    if (r.unchecked)
        return 0;
    return offset_of(now) - r.earliest > r.tolerance ? now.monotonic + r.earliest : now.wall;
}

int64_t clock_range_stamp(struct clock_range r, struct clock_reading now)
{
    bool behind = r.latest - offset_of(now) > r.tolerance && !SL_CANARY(CLOCK_STAMPS_BEHIND);
    return behind ? now.monotonic + r.latest : now.wall;
}

int64_t clock_range_difference(struct clock_range r, struct clock_reading now)
{
    int64_t ahead = offset_of(now) - r.earliest, behind = r.latest - offset_of(now);
    if (ahead > r.tolerance)
        return ahead;
    return behind > r.tolerance ? -behind : 0;
}
