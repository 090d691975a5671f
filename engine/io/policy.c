// See policy.h.
#include "engine/io/policy.h"

#include "engine/base/canary.h"
#include "engine/base/err.h"
#include "engine/base/time_units.h"

// ---- a busy disk --------------------------------------------------------------------------------------------------------
enum disk_queue policy_queue(uint64_t mean_ns, uint64_t usual_ns)
{
    if (mean_ns > 2 * usual_ns + POLICY_NOISE_NS)
        return QUEUE_SLOW;
    return mean_ns > usual_ns + usual_ns / 2 ? QUEUE_SHORT : QUEUE_NONE;
}

bool policy_exceeds_serial(uint64_t busy_ns, uint64_t requests, uint64_t usual_ns)
{
    return busy_ns > requests * (usual_ns + usual_ns / 2 + POLICY_NOISE_NS);
}

bool policy_is_too_busy_for_zeros(uint64_t mean_ns, uint64_t usual_ns)
{
    return mean_ns > 8 * usual_ns;
}

// Large commits need not look slow: if the load has no others, the usual time includes that of their bytes. Small and short ones that
// leave the disk a rest are slow for stalls, or for waits for a core. Between the others the disk may be busy with write-back.
bool policy_commits_wait(uint64_t commits, uint64_t bytes, uint64_t commit_ns, uint64_t ns, bool slow)
{
    bool large = bytes >= commits * 2 * POLICY_SMALL_COMMIT;
    if (commit_ns >= ns - ns / 8)
        return slow || large;
    return slow && (large || commit_ns > commits * 2 * MS);
}

bool policy_is_saturated(uint64_t queued_ns, uint64_t ns)
{
    return queued_ns >= ns / 2;
}

bool policy_is_at_limit(uint64_t slow_ns, uint64_t commit_ns, uint64_t ns)
{
    return slow_ns >= ns / 4 * 3 && commit_ns >= ns / 4 * 3;
}

bool policy_is_near_stated(uint64_t rate, uint64_t stated)
{
    return stated && rate >= stated - stated / 8;
}

bool policy_exceeds(double demand, double capacity)
{
    return demand > (1 + 1. / 16) * capacity;
}

// The disk may have become slow since the last group ended, and then the file system's own commit may be waiting for it.
bool policy_write_may_block(uint64_t began, uint64_t ended, uint64_t now)
{
    return ended > began + 8 * MS || now > ended + 50 * MS;
}

// With a few ranges open, producers wait for round trips. With many they wait for the disk's queue.
bool policy_is_crowded(uint32_t ranges)
{
    return ranges > 12;
}

// ---- direct writes ------------------------------------------------------------------------------------------------------
static const uint64_t SLACK_MAX_NS = 25 * MS;

// Requests are scarce, so they go to the logs with the largest backlogs. Below three blocks a log's edge in the journal and the file
// system's metadata cost as much as a direct write saves. Behind a long queue a backlog that fills whole requests costs neither time
// nor requests, so it needs no measurement.
uint64_t policy_backlog_needed(bool direct, uint64_t usual, uint64_t committing)
{
    const uint64_t least = 12 << 10, enough = 64 << 10, long_queue = 4 << 20;
    if (direct)
        return SL_MIN(SL_MAX(usual / 4, least), enough);
    return committing >= long_queue ? DISK_REQUEST_BYTES : UINT64_MAX;
}

// Each group ends the runs that it has, at the price of their edges. So a group that is waited for no sooner than a range stays open
// for as long as one takes. The upper limit is for a stall.
uint32_t policy_slack_ns(uint64_t range_ns)
{
    return (uint32_t)SL_MIN(range_ns, SLACK_MAX_NS);
}

bool policy_range_may_start(const struct policy_range *x)
{
    // Both the start of a range and the seal of a group end a run, at the price of its edge. If they coincide, that is paid once.
    if (x->crowded && x->group_is_open && x->bytes < DISK_REQUEST_BYTES / 2)
        return false;
    // Its group has left. If it waited, the next batch would tie it to the next group, and its producers would wait for both.
    // But slow ranges show a queue in the disk. Another one would lengthen it, and could no longer grow.
    bool keeps_up = x->range_ns <= SLACK_MAX_NS / 2 || SL_CANARY(SMALL_RANGES_QUEUE);
    if (x->crowded && !x->group_is_open && x->has_slack && keeps_up)
        return true;
    // A range that waits behind another of its log grows, which saves requests. But ranges in flight together share a commit of the
    // file system's journal, so a large one that has half of the log's backlog does not wait. While requests are plenty, a higher
    // limit would let the two halves of a small window take turns, at half the rate.
    uint64_t large = DISK_REQUEST_BYTES / (x->crowded ? 1 : 4);
    return !x->can_grow || x->bytes >= SL_MAX(x->backlog / 2, large);
}

// A separate sync costs a worker thread's time and half a tick. That pays for small ranges on a network volume, but not on a local disk.
bool policy_range_syncs_later(uint32_t bytes, bool crowded, uint64_t usual_ns)
{
    return crowded && bytes < DISK_REQUEST_BYTES && usual_ns >= POLICY_SYNC_TICK_NS / 4;
}

// Small ranges need many in flight to keep the disk busy. As many large ones would only wait in its queue, where they no longer grow.
bool policy_has_slot(uint32_t flying, uint64_t bytes, uint32_t most)
{
    return flying < (bytes < POLICY_RANGE_MAX ? most : (most + 1) / 2);
}

// ---- write-back ---------------------------------------------------------------------------------------------------------
// A load that returns from direct writes is no burst, and the gaps in front of those writes make all logs ripe at once. Write-back
// that began late, or hurried, would queue commits, which looks like the overload again. Half a byte for a byte over one span leaves
// the dirty bytes of the steady state.
static const double RETURN_RATE = 0.5;

double policy_oldest_rate(double age, bool returning)
{
    if (age > 1.75)
        return SL_MIN(1.5 + 10 * (age - 1.75), 8.0);
    return SL_MAX(SL_MIN((age - 0.7) / 0.3, 1.5), returning ? RETURN_RATE : 0);
}

double policy_ripe_rate(bool returning)
{
    return returning ? RETURN_RATE : 1.25;
}

bool policy_is_behind(uint64_t credit, uint32_t max_group)
{
    return credit > 4 * (uint64_t)max_group;
}

uint64_t policy_yielding_window(uint64_t wanted, uint64_t depth, bool direct)
{
    // Direct writes earn hardly any credit, so what is left from the journal's path does not grow. Each of them queues several times.
    uint64_t overdue = direct ? 0 : wanted - SL_MIN(wanted, (uint64_t)POLICY_YIELDED_BYTES / 2);
    return SL_MAX(depth > 2 * (uint64_t)DISK_REQUEST_BYTES ? SL_MIN(depth, wanted) : 0, overdue);
}
