// The disk policy says when a disk is busy, and what the journal, direct writes and write-back do about it. Their thresholds stand here
// and nowhere else. disk.h and write_path.h keep the measurements; docs/internals/write-path.md has the reasons.
//
// Pure functions: no state, no I/O, no clock. Any thread. Times are ns, and sizes are bytes.
#ifndef SLUICE_ENGINE_IO_POLICY_H
#define SLUICE_ENGINE_IO_POLICY_H

#include <stdbool.h>
#include <stdint.h>

enum {
    DISK_REQUEST_BYTES = 256 << 10, // a larger transfer counts as several requests
    POLICY_SMALL_COMMIT = 64 << 10, // below this, a commit's time is mostly the round trip
    POLICY_NOISE_NS = 200 * 1000,   // a smaller difference of two times means nothing
    POLICY_RANGE_MAX = 4 << 20,     // of a direct write
    // A little more than a commit of the file system's journal on a network volume.
    POLICY_SYNC_TICK_NS = 3 * 1000 * 1000,
    // Unspent credit up to which write-back yields to commits while their demand is too high.
    POLICY_YIELDED_BYTES = 8 << 20,
};

// ---- a busy disk --------------------------------------------------------------------------------------------------------
// How commits that take `mean_ns` compare with a small one on the idle disk.
enum disk_queue {
    QUEUE_NONE,
    QUEUE_SHORT, // commits stop overlapping
    QUEUE_SLOW,  // they may count as waiting for the disk
};
enum disk_queue policy_queue(uint64_t mean_ns, uint64_t usual_ns);
// Whether a disk was busy for clearly longer than `requests` would usually take one after the other.
bool policy_exceeds_serial(uint64_t busy_ns, uint64_t requests, uint64_t usual_ns);
// Whether a disk whose commits take `mean_ns` has no time for the zeros of a journal file.
bool policy_is_too_busy_for_zeros(uint64_t mean_ns, uint64_t usual_ns);
// Whether the `commits` of a period of `ns`, of `bytes` and `commit_ns` in all, queued for the disk. `slow`: they were QUEUE_SLOW.
bool policy_commits_wait(uint64_t commits, uint64_t bytes, uint64_t commit_ns, uint64_t ns, bool slow);
// Whether commits that queued for `queued_ns` of `ns` show a saturated disk.
bool policy_is_saturated(uint64_t queued_ns, uint64_t ns);
// The same for the gauges, of commits that were slow for `slow_ns` and in flight for `commit_ns`.
bool policy_is_at_limit(uint64_t slow_ns, uint64_t commit_ns, uint64_t ns);
// Whether a rate is about the one that the operator has stated; 0: none.
bool policy_is_near_stated(uint64_t rate, uint64_t stated);
// Whether a demand is well above a capacity, both in bytes a second.
bool policy_exceeds(double demand, double capacity);
// Whether a synced write may block the thread that submits it. The last commit began at `began` and ended at `ended`.
bool policy_write_may_block(uint64_t began, uint64_t ended, uint64_t now);
// Whether a shard has so many direct writes open that it pays to save requests.
bool policy_is_crowded(uint32_t ranges);

// ---- direct writes ------------------------------------------------------------------------------------------------------
// The backlog of a log, in bytes that are not durable, from which its batches go direct; UINT64_MAX: none do.
// `direct`: the disk's path. `usual`: the mean backlog of the shard's logs. `committing`: the bytes of its commits in flight.
uint64_t policy_backlog_needed(bool direct, uint64_t usual, uint64_t committing);
// For how long a group may stay open whose batches wait for direct writes that take `range_ns`.
uint32_t policy_slack_ns(uint64_t range_ns);

// A direct write that has not started.
struct policy_range {
    uint32_t bytes;
    uint64_t backlog, range_ns; // of its log: moving averages
    bool crowded;
    bool has_slack;     // its groups do
    bool group_is_open; // that of its last batch
    bool can_grow;      // it is its log's newest, and behind another
};
bool policy_range_may_start(const struct policy_range *x);
// Whether it is synced at the next tick, instead of by its write.
bool policy_range_syncs_later(uint32_t bytes, bool crowded, uint64_t usual_ns);
// Whether one more may start beside `flying` of `bytes` in all, where `most` are configured.
bool policy_has_slot(uint32_t flying, uint64_t bytes, uint32_t most);

// ---- write-back ---------------------------------------------------------------------------------------------------------
// Bytes of credit for a byte of journal: for the oldest log, which is `age` spans old, and for ripe ones.
// `returning`: direct writes ended less than a span ago.
double policy_oldest_rate(double age, bool returning);
double policy_ripe_rate(bool returning);
// Whether appends wait for write-back that has this unspent credit. `max_group`: the largest commit group.
bool policy_is_behind(uint64_t credit, uint32_t max_group);
// The bytes that write-back may have in flight while it yields to commits, if it wants `wanted` and background work may have `depth`.
// `direct`: the disk's path.
uint64_t policy_yielding_window(uint64_t wanted, uint64_t depth, bool direct);

#endif
